//! How long a restore takes: by assumed rates in its plan, and by its own rate once it runs. Pure.

use std::time::Duration;
use tandem_state::archive_restores::RestoreWork;

/// What the estimate assumes: the bytes of bases that a node copies in a second, the operations
/// that a shard replays in a second, and how many shards of a node do so side by side.
const BYTES_PER_SECOND: u64 = 80 << 20;
const OPERATIONS_PER_SECOND: u64 = 10_000;
const SHARDS_PER_NODE: u64 = 2;
/// What each shard takes of its node's time, however small it is.
const MILLIS_PER_SHARD: u64 = 10;
/// The share of all bytes that must have been copied before their rate counts on its own.
const COPIED_SHARE_MIN: f64 = 0.02;

fn copy_millis(work: RestoreWork) -> f64 {
    work.bytes as f64 * 1e3 / BYTES_PER_SECOND as f64
}

fn replay_millis(work: RestoreWork) -> f64 {
    work.operations as f64 * 1e3 / OPERATIONS_PER_SECOND as f64
}

/// Returns the milliseconds of one node that some work takes at the assumed rates.
fn cost(work: RestoreWork) -> f64 {
    copy_millis(work)
        + replay_millis(work) / SHARDS_PER_NODE as f64
        + (u64::from(work.shards) * MILLIS_PER_SHARD) as f64
}

/// Estimates how long some shards take. No shard is shared between nodes.
pub(super) fn time_of(shards: &[RestoreWork], nodes: usize) -> Duration {
    let all: f64 = shards.iter().copied().map(cost).sum();
    let longest = shards
        .iter()
        .map(|shard| copy_millis(*shard) + replay_millis(*shard))
        .fold(0.0, f64::max);
    Duration::from_millis((all / nodes.max(1) as f64).max(longest) as u64)
}

/// The [`cost`] of some work, by kind.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Costs {
    pub(super) copying: f64,
    /// That of the replay, and of opening the shards.
    pub(super) other: f64,
}

impl Costs {
    pub(super) fn of(work: RestoreWork) -> Self {
        Self {
            copying: copy_millis(work),
            other: cost(work) - copy_millis(work),
        }
    }

    pub(super) fn add(&mut self, other: Self) {
        self.copying += other.copying;
        self.other += other.other;
    }

    fn total(self) -> f64 {
        self.copying + self.other
    }
}

/// Estimates how long the work `left` takes, if `done` has taken `elapsed`. Before anything is
/// done, the assumed rates count.
pub(super) fn time_left(done: Costs, left: Costs, elapsed: Duration, nodes: usize) -> Duration {
    let elapsed = elapsed.as_millis() as f64;
    let nodes = nodes.max(1) as f64;
    if done.total() <= 0.0 {
        return Duration::from_millis((left.total() / nodes) as u64);
    }
    let at_common_rate = left.total() * elapsed / done.total();

    // The link to a repository can be far slower than assumed, which a fast replay would hide in a
    // common rate. The first few bytes say nothing about it, because a slow replay of one shard may
    // have taken all the time so far.
    let has_sample = done.copying > COPIED_SHARE_MIN * (done.copying + left.copying);
    let spent_copying = (elapsed - done.other * SHARDS_PER_NODE as f64).max(0.0);
    let at_copy_rate = if has_sample {
        left.copying * spent_copying / done.copying
    } else {
        0.0
    };
    Duration::from_millis(at_common_rate.max(at_copy_rate) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_nodes_help_only_as_far_as_there_are_shards() {
        let shard = RestoreWork {
            shards: 1,
            bytes: BYTES_PER_SECOND,
            operations: 2 * OPERATIONS_PER_SECOND,
        };
        for (shards, nodes, seconds) in [(0, 1, 0), (1, 3, 3), (6, 1, 12), (6, 3, 4), (6, 12, 3)] {
            assert_eq!(
                time_of(&vec![shard; shards], nodes).as_secs(),
                seconds,
                "{shards} {nodes}"
            );
        }
    }

    fn copying(millis: f64) -> Costs {
        Costs {
            copying: millis,
            other: 0.0,
        }
    }

    #[test]
    fn a_fast_replay_does_not_hide_a_slow_link() {
        let done = Costs {
            copying: 10.0,
            other: 1_000.0,
        };
        assert_eq!(
            time_left(done, copying(200.0), Duration::from_secs(5), 1).as_secs(),
            60
        );
    }

    #[test]
    fn a_long_replay_at_the_start_is_not_taken_for_a_slow_link() {
        let done = Costs {
            copying: 100.0,
            other: 15_000.0,
        };
        assert!(
            time_left(done, copying(128_000.0), Duration::from_secs(40), 3)
                < Duration::from_secs(400)
        );
    }

    #[test]
    fn the_time_left_follows_the_rate_so_far() {
        for (done, elapsed, seconds) in [(0.0, 5, 3), (1_000.0, 1, 9), (1_000.0, 10, 90)] {
            assert_eq!(
                time_left(
                    copying(done),
                    copying(9_000.0),
                    Duration::from_secs(elapsed),
                    3
                )
                .as_secs(),
                seconds,
                "{done} in {elapsed}"
            );
        }
    }
}
