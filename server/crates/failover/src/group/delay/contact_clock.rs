//! The clock of a delayed follower. It counts only the time during which the leader was reachable,
//! measured between consecutive consistent points on the cluster manager's monotonic clock.
//!
//! So a wall clock jump releases no operations, and an outage of the leader or of the network does
//! not use up the delay.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::planted;
use tandem_following::CcrServices;
use tandem_state::groups::Group;

/// The maximum time that one consistent point adds to the clock. Consistent points are a second
/// apart while operations are held back.
const STEP_MAX: Duration = Duration::from_secs(2);

/// What this node keeps in memory about delayed followers.
#[derive(Default)]
pub struct DelayMemory {
    /// The id of the last consistent point that this node took for each group, and when.
    taken: Mutex<BTreeMap<String, (u64, Instant)>>,
}

impl DelayMemory {
    /// Records that the point after `last_id` is taken at `now`, and returns the time since
    /// `last_id`. Returns zero if another node took `last_id`, because that node may have counted
    /// the same interval.
    fn step(&self, group: &str, last_id: u64, now: Instant) -> Duration {
        match self
            .taken
            .lock()
            .insert(group.to_owned(), (last_id + 1, now))
        {
            Some((id, before)) if id == last_id => {
                now.saturating_duration_since(before).min(STEP_MAX)
            }
            _ => Duration::ZERO,
        }
    }
}

/// Returns the milliseconds that the next consistent point of `group` adds to its clock. Call it
/// once for each point, after the leader has answered.
pub fn contact_millis_since(services: &CcrServices, group: &Group) -> u64 {
    planted!(DelayByWallClock, {
        return group.points.newest().map_or(0, |newest| {
            u64::try_from(clock::wall_millis() - newest.at_millis).unwrap_or(0)
        });
    });
    let state = services.cluster.state();
    services
        .memory::<DelayMemory>()
        .taken
        .lock()
        .retain(|name, _| state.groups.contains_key(name));
    u64::try_from(
        services
            .memory::<DelayMemory>()
            .step(&group.name, group.points.last_id, clock::now())
            .as_millis(),
    )
    .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_time_between_points_of_this_node_counts_and_outages_do_not() {
        let memory = DelayMemory::default();
        let start = clock::now();
        let step = |last_id, seconds| {
            memory
                .step("g", last_id, start + Duration::from_secs(seconds))
                .as_secs()
        };
        assert_eq!(step(7, 0), 0, "a new cluster manager");
        assert_eq!(step(8, 1), 1);
        assert_eq!(step(9, 7200), 2, "two hours of silence");
        assert_eq!(step(11, 7201), 0, "another node has taken a moment");
        assert_eq!(step(11, 7202), 0, "the moment before was not committed");
        assert_eq!(step(12, 7203), 1);
    }
}
