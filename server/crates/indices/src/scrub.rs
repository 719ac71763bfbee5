//! The background scrub. It verifies the segment files of one copy after another, and so finds
//! damage in data that nobody reads. A damaged copy fails, and allocation replaces it.

use super::{IndicesService, ShardKey, Slot};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{SCRUB_BYTES_PER_SECOND, SCRUB_INTERVAL};
use tandem_common::throttle::{Pacing, Throttle};
use tandem_common::{Settings, Tasks, log};

/// How long after its opening a copy is left alone, unless the interval is shorter.
const FIRST_DELAY: Duration = Duration::from_secs(60);
/// How often the copies are checked for a scrub that is due.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Starts the loop. `settings` are those of the node.
pub fn start(indices: &Arc<IndicesService>, tasks: &Tasks, settings: &Arc<Settings>) {
    let cluster = indices.cluster.clone();
    let indices = Arc::clone(indices);
    let settings = Arc::clone(settings);
    let current = move || (cluster.state(), Arc::clone(&settings));
    let of_rate = current.clone();
    let throttle = Throttle::new(Pacing::Deferred, move || {
        u64::try_from(SCRUB_BYTES_PER_SECOND.get(&of_rate())).unwrap_or(0)
    });
    tasks.spawn("scrub", async move {
        loop {
            clock::sleep(POLL_INTERVAL).await;
            for key in due(&indices, SCRUB_INTERVAL.get(&current())) {
                let Some(interval) = SCRUB_INTERVAL.get(&current()) else {
                    break;
                };
                scrub(&indices, &key, interval, &throttle).await;
            }
        }
    });
}

/// Returns the active copies whose scrub may be due. A copy that has just opened knows from its own
/// record whether it is.
fn due(indices: &IndicesService, interval: Option<Duration>) -> Vec<ShardKey> {
    let Some(interval) = interval else {
        return Vec::new();
    };
    let is_due = |slot: &Slot| match slot.scrubbed_millis {
        Some(last) => u128::from(clock::wall_millis().abs_diff(last)) >= interval.as_millis(),
        None => clock::now().saturating_duration_since(slot.created) >= interval.min(FIRST_DELAY),
    };
    indices
        .slots
        .lock()
        .iter()
        .filter(|(_, slot)| slot.active.is_some() && is_due(slot))
        .map(|(key, _)| key.clone())
        .collect()
}

/// Scrubs a copy if it is still open, and notes when its last scrub began.
async fn scrub(indices: &IndicesService, key: &ShardKey, interval: Duration, throttle: &Throttle) {
    let Some(shard) = indices
        .slots
        .lock()
        .get(key)
        .and_then(|slot| slot.shard.clone())
    else {
        return;
    };
    let began_millis = match shard.scrub(interval, throttle).await {
        Ok(began_millis) => {
            log::debug!(shard = %shard.shard_id(), "scrub completed");
            began_millis
        }
        Err(_) if shard.is_closed() || shard.failure().is_some() => return,
        Err(error) => {
            log::warn!(shard = %shard.shard_id(), %error, "scrub failed");
            clock::wall_millis()
        }
    };
    if let Some(slot) = indices.slots.lock().get_mut(key) {
        slot.scrubbed_millis = Some(began_millis);
    }
}
