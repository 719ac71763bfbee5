//! The background scrub. It verifies the segment files of one copy after another, and so finds damage in data that nobody reads. A damaged
//! copy fails, and allocation replaces it.

use super::{IndicesService, ShardKey, Slot};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{SCRUB_BYTES_PER_SECOND, SCRUB_INTERVAL};
use tandem_common::throttle::{Pacing, Throttle};
use tandem_common::{Settings, Tasks, log};
use tandem_shard::IndexShard;

/// How long after its opening a copy is scrubbed for the first time, unless the interval is shorter.
const FIRST_DELAY: Duration = Duration::from_secs(60);
/// How often the copies are checked for a scrub that is due.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Starts the loop. `settings` are those of the node.
pub fn start(indices: &Arc<IndicesService>, tasks: &Tasks, settings: &Arc<Settings>) {
    let (indices, cluster, settings) = (Arc::clone(indices), indices.cluster.clone(), Arc::clone(settings));
    let current = move || (cluster.state(), Arc::clone(&settings));
    let of_rate = current.clone();
    let throttle = Throttle::new(Pacing::Deferred, move || u64::try_from(SCRUB_BYTES_PER_SECOND.get(&of_rate())).unwrap_or(0));
    tasks.spawn("scrub", async move {
        loop {
            clock::sleep(POLL_INTERVAL).await;
            for key in due(&indices, SCRUB_INTERVAL.get(&current())) {
                let Some(shard) = SCRUB_INTERVAL.get(&current()).and_then(|_| begin(&indices, &key)) else { continue };
                match shard.scrub(&throttle).await {
                    Ok(()) => log::debug!(shard = %shard.shard_id(), "scrub completed"),
                    Err(_) if shard.is_closed() || shard.failure().is_some() => {}
                    Err(error) => log::warn!(shard = %shard.shard_id(), %error, "scrub failed"),
                }
            }
        }
    });
}

/// Returns the active copies whose scrub is due.
fn due(indices: &IndicesService, interval: Option<Duration>) -> Vec<ShardKey> {
    let (Some(interval), now) = (interval, clock::now()) else { return Vec::new() };
    let is_due = |slot: &Slot| match slot.scrubbed {
        Some(last) => now.saturating_duration_since(last) >= interval,
        None => now.saturating_duration_since(slot.created) >= interval.min(FIRST_DELAY),
    };
    indices.slots.lock().iter().filter(|(_, slot)| slot.active.is_some() && is_due(slot)).map(|(key, _)| key.clone()).collect()
}

/// Notes that the scrub of a copy begins, and returns the copy if it is still open.
fn begin(indices: &IndicesService, key: &ShardKey) -> Option<Arc<IndexShard>> {
    let mut slots = indices.slots.lock();
    let slot = slots.get_mut(key)?;
    let shard = slot.shard.clone()?;
    slot.scrubbed = Some(clock::now());
    Some(shard)
}
