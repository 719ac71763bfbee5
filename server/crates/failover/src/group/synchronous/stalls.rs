//! Corrects how long the writes of a primary count as having waited for a follower, which decides
//! when they continue without it.

use super::together::inherited_limit;
use crate::group::node_condition;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_following::CcrServices;
use tandem_indices::history::confirmations::Link;
use tandem_state::{ClusterState, IndexMetadata};

/// The streams of a standby end within this time of its notice. One that lives longer belongs to
/// its next start.
const EXIT_TIME_MAX: Duration = Duration::from_secs(6);

/// When the standby of each group has last said that it shuts down.
#[derive(Default)]
struct ShutdownNotices(Mutex<BTreeMap<String, Instant>>);

/// When this node was last found unable to write to its disk.
#[derive(Default)]
struct LastOwnFault(Mutex<Option<Instant>>);

pub(super) fn record_shutdown(services: &CcrServices, group: String) {
    let state = services.cluster.state();
    let memory = services.memory::<ShutdownNotices>();
    let mut notices = memory.0.lock();
    notices.retain(|group, _| state.groups.contains_key(group));
    notices.insert(group, clock::now());
}

/// Returns the whole `alone_after` that an index inherits, if the follower cluster `key` has shut
/// down. Waiting for it is useless.
pub(super) fn after_shutdown(
    services: &CcrServices,
    state: &ClusterState,
    index: &IndexMetadata,
    key: &str,
    links: &[Link],
) -> Option<Duration> {
    let group = state
        .group_of_leader(index)
        .filter(|group| group.peer.uuid == key)?;
    let notice = *services
        .memory::<ShutdownNotices>()
        .0
        .lock()
        .get(&group.name)?;
    let last = links
        .iter()
        .filter(|link| link.follower.is_in(key))
        .max_by_key(|link| (link.is_open, link.heard))?;
    if last.is_open || last.heard >= notice + EXIT_TIME_MAX {
        return None;
    }
    inherited_limit(group, index)
}

/// Returns for how long the disk of this node has worked. A follower cannot be blamed for a longer
/// wait: it may have been unable to copy a new index, and it must stay in sync to take over.
pub(super) async fn since_own_fault(services: &CcrServices) -> Duration {
    let can_write = node_condition::local(services).await.can_write();
    let memory = services.memory::<LastOwnFault>();
    let mut last = memory.0.lock();
    if !can_write {
        *last = Some(clock::now());
    }
    last.map_or(Duration::MAX, |last| {
        clock::now().saturating_duration_since(last)
    })
}
