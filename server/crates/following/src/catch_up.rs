//! Lets followers get what their leaders have acknowledged, before a stop opens them.
//!
//! The goal is where the leader was when it first answered, so a leader that goes on taking writes
//! does not hold up a stop. Unlike a promotion, a stop cannot report a loss, and so fails instead.

use crate::drain::Drain;
use crate::inquiry::describe_leader;
use crate::status::{self, ShardStatus};
use crate::{CcrServices, leader};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::units::format_time;
use tandem_common::{Context, Error, Result, Subject, join_in_batches};
use tandem_proto::history::DescribeIndexResponse;
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// How long a stop waits, as a promotion does by default.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// A leader is silent if it has not answered for this long. One late answer may be due to the very
/// backlog that fills the link.
pub const SILENCE_TIMEOUT: Duration = Duration::from_secs(3);
/// How many indices are observed at once.
const AT_ONCE: usize = 64;

/// Waits until these followers have what they can still get.
///
/// # Errors
/// One of them is still behind at the bound.
#[tandem_common::boxed]
pub(crate) async fn before_stop(
    services: &CcrServices,
    context: &Context,
    indices: &[String],
) -> Result<()> {
    // The rest of the request's time is for opening the indices.
    let limit = CATCH_UP_TIMEOUT.min(context.timeout / 2);
    let drain = Drain::within(limit);
    let waits = indices
        .iter()
        .map(|index| is_left_behind(services, context, index, drain));
    let outcomes = join_in_batches(AT_ONCE, waits).await;
    let Some(position) = outcomes.iter().position(|is_behind| *is_behind) else {
        return Ok(());
    };

    // Not `Error::Timeout`, after which callers try again.
    let reason = format!(
        "index [{}] has not caught up with its leader within [{}], and goes on following. Try again, or pause it first: a paused \
         follower stops at once, without the operations that it lacks",
        indices[position],
        format_time(limit)
    );
    Err(Error::named("timeout_exception", 504, reason))
}

/// Lets one follower catch up. Returns whether opening it now would lose operations.
#[tandem_common::boxed]
async fn is_left_behind(
    services: &CcrServices,
    context: &Context,
    index: &str,
    drain: Drain,
) -> bool {
    let state = services.cluster.state();
    let Some((entry, _)) = receiving(&state, index) else {
        return false;
    };
    // The stop of a member is refused, unless it clears a copy that is of no use.
    if state.group_of_follower(index).is_some() && !matches!(context.subject, Subject::Node) {
        return false;
    }
    let source = services.source_of(entry);
    if source.catch_up(services, context, index, drain).await {
        return false;
    }

    // A bootstrap cannot be paused, so only a stop ends it. That opens nothing: the copy is dropped.
    let now = services.cluster.state();
    receiving(&now, index).is_some_and(|(_, follower)| follower.all_shards_have_started())
}

/// Returns a follower that applies its leader's operations as they come: it is neither paused,
/// delayed nor closed. Pure.
pub fn receiving<'a>(
    state: &'a ClusterState,
    index: &str,
) -> Option<(&'a ReplicationEntry, &'a IndexMetadata)> {
    let entry = state.replications.get(index)?;
    let follower = state.index_by_uuid(&entry.follower_uuid)?;
    if !entry.is_running()
        || entry.is_marked_deleted()
        || state.holds_back(follower)
        || !state.is_replicable(follower)
    {
        return None;
    }
    Some((entry, follower))
}

/// [`Source::catch_up`](crate::Source::catch_up) for the follower of a Tandem cluster.
#[tandem_common::boxed]
pub(crate) async fn with_native_leader(
    services: &CcrServices,
    context: &Context,
    index: &str,
    drain: Drain,
) -> bool {
    let mut goals = Goals::default();
    let mut last_heard = clock::now();
    loop {
        let state = services.cluster.state();
        let Some((entry, follower)) = receiving(&state, index) else {
            return true;
        };
        if services.remotes.get(&state, &entry.leader_alias).is_err() {
            return true;
        }
        let (shards, described) = tokio::join!(
            status::of_shards(services, context, &state, follower),
            describe_leader(services, &state, entry),
        );
        let seen = goals.observe(&shards);
        if seen.reached == follower.shards.len() {
            return true;
        }

        let may_get_more = match described {
            Some(Ok(response)) if has_followed_index(entry, &response) => {
                last_heard = clock::now();
                true
            }
            None | Some(Err(Error::Timeout { .. })) => {
                if seen.is_receiving {
                    last_heard = clock::now();
                }
                last_heard.elapsed() < SILENCE_TIMEOUT
            }
            // The leader is down, or its index is gone. Other shards may answer.
            Some(_) => seen.is_receiving,
        };
        if !may_get_more {
            return true;
        }
        if !drain.goes_on(true).await {
            return false;
        }
    }
}

/// Whether the leader still has the followed index. A primary that it lacks may be back in seconds.
fn has_followed_index(entry: &ReplicationEntry, response: &DescribeIndexResponse) -> bool {
    leader::metadata_of(response).is_ok_and(|index| {
        index.uuid == entry.leader_uuid && index.state == tandem_state::IndexState::Open
    })
}

/// How far the shards of a follower have to come, and have come, by their ids.
#[derive(Default)]
struct Goals {
    wanted: BTreeMap<String, i64>,
    applied: BTreeMap<String, i64>,
}

/// What one look at the shards shows.
#[derive(Debug, Default, PartialEq)]
struct Observation {
    /// How many are at their goal.
    reached: usize,
    /// Whether one of the others has an answer of its leader, or has got further.
    is_receiving: bool,
}

impl Goals {
    fn observe(&mut self, shards: &[ShardStatus]) -> Observation {
        let mut seen = Observation::default();
        for shard in shards {
            let ShardStatus::Syncing {
                shard_id,
                details,
                leader,
                ..
            } = shard
            else {
                continue;
            };
            if leader.is_reachable {
                self.wanted
                    .entry(shard_id.clone())
                    .or_insert(details.leader_checkpoint);
            }
            let applied = details.follower_checkpoint;
            let before = self.applied.insert(shard_id.clone(), applied);
            let goal = self.wanted.get(shard_id);
            if goal.is_some_and(|goal| applied >= *goal) {
                seen.reached += 1;
            } else if leader.is_reachable || before.is_some_and(|before| before < applied) {
                seen.is_receiving = true;
            }
        }
        seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::{Lag, LeaderContact, SyncingDetails};

    #[test]
    fn the_goal_of_a_shard_is_the_first_checkpoint_that_its_leader_tells() {
        let mut goals = Goals::default();
        for (is_reachable, leader_checkpoint, follower_checkpoint, reached, is_receiving) in [
            (false, 3, 3, 0, false),
            (false, 4, 4, 0, true),
            (true, 9, 4, 0, true),
            (false, 9, 4, 0, false),
            (true, 20, 9, 1, false),
        ] {
            let shard = ShardStatus::Syncing {
                shard_id: "[f][0]".into(),
                details: SyncingDetails {
                    leader_checkpoint,
                    follower_checkpoint,
                    seq_no: follower_checkpoint + 1,
                },
                lag: Lag::default(),
                leader: LeaderContact {
                    is_reachable,
                    ..LeaderContact::default()
                },
            };
            let expected = Observation {
                reached,
                is_receiving,
            };
            assert_eq!(goals.observe(&[shard]), expected);
        }
    }
}
