//! Reduces the reports of a follower index to what the assessment needs.

use tandem_following::stats::FollowerStats;
use tandem_following::status::{FollowerState, Lag, ReplicationStatus, ShardStatus};
use tandem_protection::observations::Stream;

/// Returns what the shards have just said.
pub(crate) fn from_status(status: &ReplicationStatus) -> Stream {
    let Some(details) = &status.details else {
        return Stream::default();
    };
    let is_copying = status.status == FollowerState::Bootstrapping;
    let mut stream = Stream {
        shards: details.shards.len(),
        is_copying,
        lag: details.lag,
        ..Stream::default()
    };
    for shard in &details.shards {
        match shard {
            ShardStatus::Bootstrapping {
                details, failure, ..
            } => {
                stream.copied_shards += details.bytes_percent / 100.0;
                stream.copy_failure = stream.copy_failure.or_else(|| failure.clone());
            }
            ShardStatus::Syncing { leader, .. } => {
                stream.copied_shards += 1.0;
                stream.is_disconnected |= !leader.is_reachable;
            }
        }
    }
    stream
}

/// Returns what the shards last heard from their leaders.
pub(crate) fn from_stats(stats: &FollowerStats) -> Stream {
    let operations = stats.leader_checkpoint - stats.follower_checkpoint;
    let lag = Some(Lag {
        operations,
        bytes: stats.bytes_behind,
        seconds: stats.seconds_behind,
    });
    Stream {
        shards: stats.shards as usize,
        copied_shards: stats.shards as f64,
        is_disconnected: stats.unheard > 0,
        lag,
        ..Stream::default()
    }
}
