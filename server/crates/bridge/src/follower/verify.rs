//! Compares a follower with its REST leader while both take traffic.
//!
//! Only sealed numbers are compared, which documents can leave but never enter. So the follower's
//! count after a drain must lie between the leader's counts before and after it, and whatever the
//! leader shows later must be in a searcher of the follower from that time. Those are searches,
//! like the copy itself, so a `second_source` must agree too.

use super::cursor::Cursor;
use super::limits::LIMITS;
use super::page::Pager;
use super::round::count;
use super::second_source;
use super::sides::{Hit, Leader};
use super::store::LocalShard;
use crate::follower::Memory;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::{Error, ErrorClass, Result, blocking};
use tandem_following::CcrServices;
use tandem_following::verify::{Depth, Difference, VerifiedShard};
use tandem_index::searcher::ShardSearcher;

/// How long the follower may take to catch up.
const DRAIN_LIMIT: Duration = Duration::from_secs(60);
/// How often in a row a page is made smaller because the leader refuses it.
const REFUSALS_MAX: u32 = 12;

/// Compares a shard whose primary is on this node.
///
/// # Errors
/// The follower is paused or does not catch up; the leader does not answer, or its primary changes.
#[tandem_common::boxed]
pub(crate) async fn verify_shard(
    services: &CcrServices,
    index: &str,
    number: u32,
    depth: Depth,
) -> Result<VerifiedShard> {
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
    let mut difference = (leader_documents != follower_documents).then_some(Difference {
        from: 0,
        to: checkpoint,
        leader_documents,
        follower_documents,
    });
    if depth == Depth::Full {
        difference = first_difference(leader, node, searcher.clone(), checkpoint)
            .await?
            .or(difference);
    }
    if difference.is_none() {
        difference = second_source::difference(&local, &primary.node, searcher, checkpoint).await?;
    }
    if leader.primary().await? != primary {
        return Err(Error::UnavailableShards {
            reason: "the primary of the leader's shard has changed during the comparison".into(),
        });
    }
    Ok(VerifiedShard {
        shard: number,
        checkpoint,
        leader_documents,
        follower_documents,
        difference,
    })
}

/// Returns the number up to which the follower has everything.
async fn drain(local: &LocalShard) -> Result<i64> {
    let LocalShard { name, entry, .. } = local;
    if !entry.is_running() {
        return Err(Error::illegal_argument(format!(
            "index [{name}] cannot be verified while it is paused: {}",
            entry.reason
        )));
    }
    let position = local
        .services
        .memory::<Memory>()
        .position(&(entry.follower_uuid.clone(), local.shard.shard_id().shard));
    if !position.drain(DRAIN_LIMIT).await {
        return Err(Error::Timeout {
            reason: format!("index [{name}] has not caught up with its leader"),
        });
    }
    local
        .progress
        .failure()
        .map_or_else(|| Ok(position.get().swept), |(error, _)| Err(error))
}

/// Looks up each document of the leader up to `checkpoint`.
async fn first_difference(
    leader: &impl Leader,
    node: Option<&str>,
    searcher: ShardSearcher,
    checkpoint: i64,
) -> Result<Option<Difference>> {
    let mut cursor = Cursor::resume(BTreeSet::new(), LIMITS);
    let mut pager = Pager::new(LIMITS);
    let mut refusals = 0;
    cursor.note_refresh(checkpoint);
    while cursor.sealed() < checkpoint {
        let sealed = cursor.sealed();
        let batch = match pager.read(leader, node, &mut cursor, checkpoint).await {
            Err(error)
                if matches!(error.class(), ErrorClass::Invalid | ErrorClass::Overloaded)
                    && refusals < REFUSALS_MAX =>
            {
                refusals += 1;
                continue;
            }
            outcome => outcome?,
        };
        cursor.advance(&batch);
        if cursor.sealed() > sealed {
            refusals = 0;
        }
        let searcher = searcher.clone();
        let differing = blocking::run(move || {
            for Hit {
                seq_no,
                id,
                routing,
                version,
                source,
            } in batch
                .hits
                .into_iter()
                .filter(|hit| hit.seq_no <= checkpoint)
            {
                let ours = searcher.get(&id)?;
                if ours.as_ref().is_none_or(|ours| {
                    (&ours.routing, ours.version, &ours.source) != (&routing, version, &source)
                }) {
                    let follower_documents = ours.is_some().into();
                    return Ok(Some(Difference {
                        from: seq_no,
                        to: seq_no,
                        leader_documents: 1,
                        follower_documents,
                    }));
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
