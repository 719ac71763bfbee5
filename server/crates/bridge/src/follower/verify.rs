//! Compares a follower with its REST leader while both take traffic.
//!
//! Only sealed numbers are compared, which documents can leave but never enter. So the follower's count after a drain must lie between the
//! leader's counts before and after it, and whatever the leader shows later must be in a searcher of the follower from that time.

use super::cursor::Cursor;
use super::limits::LIMITS;
use super::round::count;
use super::sides::{Hit, Leader};
use super::store::LocalShard;
use crate::follower::Memory;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::{Error, Result, blocking};
use tandem_following::CcrServices;
use tandem_following::verify::{Depth, Difference, VerifiedShard};
use tandem_index::searcher::ShardSearcher;

/// How long the follower may take to catch up.
const DRAIN_LIMIT: Duration = Duration::from_secs(60);
/// The documents of one page, unless the leader refuses that many.
const PAGE: usize = 1_000;

/// Compares a shard whose primary is on this node.
///
/// # Errors
/// The follower is paused or does not catch up; the leader does not answer, or its primary changes.
#[tandem_common::boxed]
pub(crate) async fn verify_shard(services: &CcrServices, index: &str, number: u32, depth: Depth) -> Result<VerifiedShard> {
    let local = LocalShard::open(services, index, number)?;
    let leader = &local.leader;
    let checkpoint = drain(&local).await?;
    let primary = leader.primary().await?;
    leader.refresh(&primary.node).await?;
    let node = Some(primary.node.as_str());
    let before = leader.count(node, 0..=checkpoint).await?.complete()?;
    drain(&local).await?;
    let searcher = local.searcher().await?;
    let follower_documents = count(&local, 0..=checkpoint).await?;
    let after = leader.count(node, 0..=checkpoint).await?.complete()?;
    let leader_documents = follower_documents.min(before).max(after);
    let mut difference =
        (leader_documents != follower_documents).then_some(Difference { from: 0, to: checkpoint, leader_documents, follower_documents });
    if depth == Depth::Full {
        difference = first_difference(leader, node, searcher, checkpoint).await?.or(difference);
    }
    if leader.primary().await? != primary {
        return Err(Error::UnavailableShards { reason: "the primary of the leader's shard has changed during the comparison".into() });
    }
    Ok(VerifiedShard { shard: number, checkpoint, leader_documents, follower_documents, difference })
}

/// Returns the number up to which the follower has everything.
async fn drain(local: &LocalShard) -> Result<i64> {
    let LocalShard { name, entry, .. } = local;
    if !entry.is_running() {
        return Err(Error::illegal_argument(format!("index [{name}] cannot be verified while it is paused: {}", entry.reason)));
    }
    let position = local.services.memory::<Memory>().position(&(entry.follower_uuid.clone(), local.shard.shard_id().shard));
    if !position.drain(DRAIN_LIMIT).await {
        return Err(Error::Timeout { reason: format!("index [{name}] has not caught up with its leader") });
    }
    local.progress.failure().map_or_else(|| Ok(position.get().swept), |(error, _)| Err(error))
}

/// Looks up each document of the leader up to `checkpoint`.
async fn first_difference(
    leader: &impl Leader,
    node: Option<&str>,
    searcher: ShardSearcher,
    checkpoint: i64,
) -> Result<Option<Difference>> {
    let (mut cursor, mut size, mut may_shrink) = (Cursor::resume(BTreeSet::new(), LIMITS), PAGE, true);
    cursor.note_refresh(checkpoint);
    while cursor.sealed() < checkpoint {
        let (ranges, sealed) = (cursor.unseen(checkpoint, size), cursor.sealed());
        let hits = match leader.read(node, &ranges, size).await {
            Err(error) if matches!(error.status(), 400 | 429) && may_shrink && size > 2 => {
                size /= 2;
                continue;
            }
            outcome => outcome?.complete()?,
        };
        let batch = cursor.select(&ranges, size, hits);
        cursor.advance(&batch);
        if cursor.sealed() == sealed {
            // All hits of the page share one number.
            (size, may_shrink) = (size * 2, false);
        }
        let searcher = searcher.clone();
        let differing = blocking::run(move || {
            for Hit { seq_no, id, routing, version, source } in batch.hits.into_iter().filter(|hit| hit.seq_no <= checkpoint) {
                let ours = searcher.get(&id)?;
                if ours.as_ref().is_none_or(|ours| (&ours.routing, ours.version, &ours.source) != (&routing, version, &source)) {
                    let follower_documents = ours.is_some().into();
                    return Ok(Some(Difference { from: seq_no, to: seq_no, leader_documents: 1, follower_documents }));
                }
            }
            Ok(None)
        });
        if let Some(difference) = differing.await? {
            return Ok(Some(difference));
        }
    }
    Ok(None)
}
