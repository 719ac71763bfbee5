//! What groups and single followers share about an index that replaces another: what the source
//! loses, and when the copy is complete.

use crate::CcrServices;
use crate::drain::LOOK_INTERVAL;
use crate::promote::{Promoted, observe};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::{Context, IndexUuid, join_in_batches, poll_until};
use tandem_state::groups::{Replacement, Replacements, Source};
use tandem_state::{IndexMetadata, IndexState};

/// How long a plan waits for a copy to catch up. An ordinary swap of aliases then arrives in one
/// step.
const CATCH_UP_WAIT: Duration = Duration::from_millis(500);
/// How many copies are compared with their leader indices at once.
const AT_ONCE: usize = 64;

/// By shard id.
type Checkpoints = BTreeMap<String, i64>;

/// Returns a follower as the source of a replacement.
pub fn source(index: &IndexMetadata) -> (IndexUuid, Source) {
    let is_closed = index.state == IndexState::Close;
    (
        index.uuid.clone(),
        Source {
            index: index.name.clone(),
            aliases: index.aliases.clone(),
            is_closed,
            removed: BTreeSet::new(),
        },
    )
}

/// Returns the aliases of a follower that its leader index has lost. A rollover does not count: its
/// new index replaces nothing.
pub fn lost_aliases<'a>(index: &'a IndexMetadata, leader: &IndexMetadata) -> Vec<&'a String> {
    let is_rolled_over =
        |alias: &String| leader.rollover_info.get(alias) != index.rollover_info.get(alias);
    index
        .aliases
        .keys()
        .filter(|alias| !leader.aliases.contains_key(*alias) && !is_rolled_over(alias))
        .collect()
}

/// Of the replacements whose files are copied, returns those that still lack operations.
#[tandem_common::boxed]
pub async fn lagging(
    services: &CcrServices,
    context: &Context,
    copied: &[(IndexUuid, Replacement)],
) -> Replacements {
    let lags = join_in_batches(
        AT_ONCE,
        copied
            .iter()
            .map(|(_, one)| lag(services, context, &one.index, one.awaited.clone())),
    )
    .await;
    let unfinished = copied
        .iter()
        .zip(lags)
        .filter(|(_, awaited)| awaited.is_some());
    unfinished
        .map(|((leader, one), awaited)| {
            (
                leader.clone(),
                Replacement {
                    awaited,
                    ..one.clone()
                },
            )
        })
        .collect()
}

/// Returns the checkpoints that a follower has yet to reach, or `None` if it has reached them. They
/// are `awaited` from an earlier call, or else the leader's present ones; empty if the leader does
/// not report them.
pub(super) async fn lag(
    services: &CcrServices,
    context: &Context,
    index: &str,
    awaited: Option<Checkpoints>,
) -> Option<Checkpoints> {
    let poll = || observe(services, context, index);
    let awaited = match awaited.filter(|awaited| !awaited.is_empty()) {
        Some(awaited) => awaited,
        None => {
            let seen = poll_until(LOOK_INTERVAL, CATCH_UP_WAIT, poll, |seen: &Promoted| {
                seen.leader_answered
            })
            .await;
            let shards = services
                .cluster
                .state()
                .indices
                .get(index)
                .map(|index| index.shards.len());
            if !seen.leader_answered || shards != Some(seen.shards.len()) {
                return Some(Checkpoints::new());
            }
            seen.shards
                .into_iter()
                .map(|shard| (shard.shard_id, shard.leader_checkpoint))
                .collect()
        }
    };

    let has_reached = |seen: &Promoted| {
        awaited.iter().all(|(id, checkpoint)| {
            seen.shards
                .iter()
                .any(|shard| shard.shard_id == *id && shard.follower_checkpoint >= *checkpoint)
        })
    };
    let seen = poll_until(LOOK_INTERVAL, CATCH_UP_WAIT, poll, has_reached).await;
    (!has_reached(&seen)).then_some(awaited)
}
