//! The feed of one shard, on its primary.
//!
//! A snapshot pins nothing. It lists the documents that are still live among the operations before
//! its beginning. One that changes meanwhile drops out of it, and is among the operations that
//! follow. So it goes on after a failover like any other position.

use super::{Change, LEASE_PREFIX, Start};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, ErrorKind, Result, SeqNo, planted};
use tandem_shard::{IndexShard, Lineage, LoggedKind};
use tandem_state::push::FeedPosition;

/// The `source` of a lease. During a snapshot, [`SNAPSHOT_SOURCE`] and the place in it.
const SOURCE: &str = "changes";
const SNAPSHOT_SOURCE: &str = "changes, snapshot from ";
/// The most consumers of one index.
const CONSUMERS_MAX: usize = 100;
/// A lease that has not moved is renewed at this age. Each renewal syncs a file.
const RENEW_AFTER_MILLIS: i64 = 10_000;
/// How long a read waits for the sync of acknowledged writes. After that they count as pending.
const SYNC_WAIT: Duration = Duration::from_secs(1);
/// How long a new reader waits for that sync, before it is refused.
const BEGIN_SYNC_LIMIT: Duration = Duration::from_secs(30);

/// The bounds of a page. Its first change is returned whatever its size.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Limits {
    /// The most changes.
    pub count: usize,
    /// The most bytes.
    pub bytes: usize,
}

/// Some changes of a shard.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Page {
    /// In the order of the feed.
    pub changes: Vec<Change>,
    /// The position after them.
    pub next: FeedPosition,
    /// At most this many are left.
    pub pending: u64,
}

pub(super) fn gone(reason: String) -> Error {
    ErrorKind::ChangesGone.because(reason)
}

/// Returns the position before the operation `next`. Pure.
pub fn position_at(lineage: &Lineage, next: SeqNo) -> FeedPosition {
    let before = SeqNo(next.0 - 1);
    let history = crc32fast::hash(lineage.history_at(before).as_str().as_bytes());
    FeedPosition {
        next: next.0,
        op_term: lineage.op_term_at(before).map_or(0, |op_term| op_term.0),
        history,
        snapshot: None,
    }
}

/// Returns how many changes can lie between a position and the global checkpoint. Pure.
pub fn pending(position: FeedPosition, global_checkpoint: SeqNo) -> u64 {
    u64::try_from(global_checkpoint.0 + 1 - position.snapshot.unwrap_or(position.next)).unwrap_or(0)
}

pub(super) async fn begin(
    shard: &IndexShard,
    start: Start,
    lease: Option<&str>,
) -> Result<FeedPosition> {
    if let Some(position) = lease.and_then(|lease| leased(shard, lease)) {
        return Ok(position);
    }
    if shard.acknowledged_unsynced().is_some() {
        shard
            .commit_early_writes(clock::now() + BEGIN_SYNC_LIMIT)
            .await?;
    }
    let history = shard.history();
    let now = position_at(&history.lineage, history.global_checkpoint.next());
    let position = FeedPosition {
        snapshot: (start == Start::Snapshot && now.next > 0).then_some(0),
        ..now
    };
    if let Some(lease) = lease {
        retain(shard, lease, position).await?;
    }
    Ok(position)
}

/// Returns the position that a lease retains.
pub fn leased(shard: &IndexShard, id: &str) -> Option<FeedPosition> {
    let lease = shard.leases().into_iter().find(|lease| lease.id == id)?;
    let snapshot = lease
        .source
        .strip_prefix(SNAPSHOT_SOURCE)
        .and_then(|from| from.parse().ok());
    Some(FeedPosition {
        snapshot,
        ..position_at(&shard.history().lineage, lease.retaining_seq_no)
    })
}

/// Moves a lease forward to a position, or adds it there.
pub async fn retain(shard: &IndexShard, id: &str, position: FeedPosition) -> Result<()> {
    let retaining = SeqNo(position.next);
    let leases = shard.leases();
    let source = position.snapshot.map_or_else(
        || SOURCE.to_owned(),
        |from| format!("{SNAPSHOT_SOURCE}{from}"),
    );
    let changed = match leases.iter().find(|lease| lease.id == id) {
        Some(lease)
            if lease.retaining_seq_no == retaining
                && lease.source == source
                && clock::wall_millis() - lease.timestamp < RENEW_AFTER_MILLIS =>
        {
            return Ok(());
        }
        Some(_) => shard.renew_lease(id, retaining, &source).await,
        None if id.starts_with(LEASE_PREFIX)
            && leases
                .iter()
                .filter(|lease| lease.id.starts_with(LEASE_PREFIX))
                .count()
                >= CONSUMERS_MAX =>
        {
            return Err(Error::illegal_argument(format!(
                "an index may have at most [{CONSUMERS_MAX}] consumers"
            )));
        }
        None => shard.add_lease(id, retaining, &source).await,
    };
    match changed {
        // Another request of the same consumer was first, or this one repeats an old token.
        Ok(_)
        | Err(Error::RetentionLeaseInvalid { .. } | Error::RetentionLeaseAlreadyExists { .. }) => {
            Ok(())
        }
        Err(error) => Err(explained(shard, error)),
    }
}

fn explained(shard: &IndexShard, error: Error) -> Error {
    if matches!(error, Error::HistoryNotAvailable { .. }) {
        gone(format!("{}: {error}", shard.shard_id()))
    } else {
        error
    }
}

/// Checks that the shard has the operation that the reader saw last, and so all that it saw.
pub fn check(shard: &IndexShard, position: FeedPosition) -> Result<()> {
    let history = shard.history();
    let last = SeqNo(position.next - 1);
    let mut is_same = FeedPosition {
        snapshot: None,
        ..position
    } == position_at(&history.lineage, SeqNo(position.next));
    planted!(TokenTermIgnored, is_same = true);
    if last > history.max_seq_no || !is_same {
        return Err(gone(format!(
            "{} does not have the operation [{last}] that was read last: it is another index, or was restored or promoted without it",
            shard.shard_id()
        )));
    }
    if last > history.global_checkpoint {
        // A new primary has all that the old one committed, and learns so when its replicas answer.
        return Err(Error::ShardNotReady {
            reason: format!(
                "the global checkpoint of {} has not reached [{last}] yet",
                shard.shard_id()
            ),
        });
    }
    Ok(())
}

/// As [`read`], for a client that takes `pending: 0` to mean that it has every acknowledged write.
/// Under `async` durability those may be above the global checkpoint.
pub(super) async fn read_acknowledged(
    shard: &IndexShard,
    from: FeedPosition,
    limits: Limits,
) -> Result<Page> {
    let next = SeqNo(from.next);
    let unsynced = shard.acknowledged_unsynced();
    if unsynced.is_some_and(|last| last >= next) && shard.history().global_checkpoint < next {
        shard.wait_global_checkpoint(next, SYNC_WAIT).await;
    }
    let mut page = read(shard, from, limits).await?;
    page.pending = page
        .pending
        .max(unsynced.map_or(0, |last| pending(page.next, last)));
    Ok(page)
}

/// Reads from a position that has been checked.
pub async fn read(shard: &IndexShard, from: FeedPosition, limits: Limits) -> Result<Page> {
    let mut changes = Vec::new();
    let mut next = from;
    if let Some(first) = from.snapshot {
        let chunk = shard
            .live_documents(
                SeqNo(first),
                SeqNo(from.next - 1),
                limits.count,
                limits.bytes,
            )
            .await?;
        next.snapshot = chunk.next.map(|seq_no| seq_no.0);
        for document in chunk.documents {
            let seq_no = document.seq_no.0;
            let source = Some(text(&document.source));
            let after = FeedPosition {
                snapshot: Some(seq_no + 1).filter(|rest| *rest < from.next),
                ..from
            };
            changes.push(Change {
                id: document.id,
                routing: document.routing,
                version: document.version,
                seq_no,
                source,
                after,
            });
        }
    }
    if next.snapshot.is_none()
        && changes.is_empty()
        && shard.history().global_checkpoint >= SeqNo(from.next)
    {
        // The translog is read by size, and a kilobyte is more than most operations have.
        let bytes = limits
            .bytes
            .min(limits.count.saturating_mul(1 << 10).max(64 << 10));
        let operations = shard
            .operations(SeqNo(from.next), bytes)
            .await
            .map_err(|error| explained(shard, error))?;
        let lineage = shard.history().lineage;
        for operation in operations.into_iter().take(limits.count) {
            next = position_at(&lineage, operation.seq_no.next());
            let source = match &operation.kind {
                LoggedKind::Index { source } => Some(text(source)),
                LoggedKind::Delete => None,
            };
            let seq_no = operation.seq_no.0;
            let version = operation.version;
            changes.push(Change {
                id: operation.id,
                routing: operation.routing,
                version,
                seq_no,
                source,
                after: next,
            });
        }
    }
    Ok(Page {
        changes,
        next,
        pending: pending(next, shard.history().global_checkpoint),
    })
}

fn text(source: &Bytes) -> String {
    String::from_utf8_lossy(source).into_owned()
}
