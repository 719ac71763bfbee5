//! Compares one shard, on the node of its primary and while it takes writes.
//!
//! The digest of the primary is that of one checkpoint. The shard is then rebuilt in a scratch
//! folder, as a restore does, up to that very operation.

use super::newest::{Marks, config_of};
use super::{STEP_LIMIT, timed_out};
use crate::format::{Catalogue, Key, MarkId, TimelineStore};
use crate::read::logs::Logs;
use crate::scratch::{ScratchFolder, detached};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::{Error, HistoryId, Result, SeqNo};
use tandem_following::CcrServices;
use tandem_index::searcher::ShardSearcher;
use tandem_indices::ShardKey;
use tandem_indices::history::digests;
use tandem_indices::recovery::progress::RecoveryProgress;
use tandem_shard::IndexShard;
use tandem_shard::delta::{ALL_OPERATIONS, Digest};
use tokio::sync::Mutex;

/// The name of the scratch folder.
const SCRATCH: &str = "archive-check";
/// The free space must be this many times the size of the shard.
const SPACE_FACTOR: u64 = 4;

/// The digests of a shard at one operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compared {
    /// That operation.
    pub checkpoint: SeqNo,
    /// The digest of the primary.
    pub live: Digest,
    /// The digest of what the archive gives.
    pub restored: Digest,
}

impl Compared {
    /// Describes how the two differ, if they do.
    pub fn difference(&self) -> Option<String> {
        let at = self.checkpoint;
        let live = self.live.documents;
        let restored = self.restored.documents;
        (self.live != self.restored)
            .then(|| format!("at operation [{at}] the [{restored}] documents of the archive are not the [{live}] of the shard"))
    }
}

/// Held while the scratch folder is in use.
#[derive(Default)]
struct Scratch(Arc<Mutex<()>>);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Rebuilds a shard from the archive, and compares it with its primary on this node.
    CompareShard(key: ShardKey) -> Compared, "Archive/CompareShard" => "Archive/Compared" { in_scratch(services, key).await }
}

#[tandem_common::boxed]
async fn in_scratch(services: &CcrServices, key: ShardKey) -> Result<Compared> {
    let turn = Arc::clone(&services.memory::<Scratch>().0)
        .lock_owned()
        .await;
    let owned = services.clone();
    detached(services, "archive-check", async move {
        let _turn = turn;
        let folder = ScratchFolder::new(&owned, SCRATCH);
        folder.remove().await?;
        let compared = clock::timeout(STEP_LIMIT, compare(&owned, &key, &folder)).await;
        let removed = folder.remove().await;
        compared
            .unwrap_or_else(|| Err(timed_out()))
            .and_then(|compared| removed.map(|()| compared))
    })
    .await
}

#[tandem_common::boxed]
async fn compare(
    services: &CcrServices,
    key: &ShardKey,
    folder: &ScratchFolder,
) -> Result<Compared> {
    let primary = services.primary_here(&key.0, key.1).await?;
    folder
        .require_space(
            primary.stats().store_bytes.saturating_mul(SPACE_FACTOR),
            "its check",
        )
        .await?;
    primary.refresh().await?;
    let searcher = primary.searcher();
    let history = primary.history().history;
    drop(primary);
    let checkpoint = searcher.checkpoint;
    // The mark comes first: while a large shard is read, it may get a base above the checkpoint.
    let (store, id, catalogue) = covering(services, key, &history, checkpoint).await?;
    let live = digest_of(services, searcher).await?;
    let archive_key = Key::parse(&config_of(&services.cluster.state())?.key.0)?;
    let archive_key = store.describe().await?.is_encrypted.then_some(archive_key);
    let logs = Logs::read(
        &store,
        id,
        &catalogue,
        &BTreeSet::from([key.clone()]),
        archive_key,
    )
    .await?;
    let index = catalogue
        .indices
        .get(&key.0)
        .ok_or_else(|| Error::internal("a restore point has a shard without its index"))?;
    let open = folder.shard(services, index, key.1).await?;
    let rebuilt = logs
        .rebuild(key, Some(checkpoint), open, &RecoveryProgress::default())
        .await?;
    let restored = digest_at(services, &rebuilt, checkpoint).await;
    let closed = rebuilt.close().await;
    restored.and_then(|restored| {
        closed.map(|()| Compared {
            checkpoint,
            live,
            restored,
        })
    })
}

/// Waits for a mark that has a shard up to `checkpoint` in `history`.
#[tandem_common::boxed]
async fn covering(
    services: &CcrServices,
    key: &ShardKey,
    history: &HistoryId,
    checkpoint: SeqNo,
) -> Result<(TimelineStore, MarkId, Catalogue)> {
    let mut marks = Marks::new(services)?;
    loop {
        let (store, id, catalogue) = marks.next().await?;
        let (Some(position), Some(logs)) =
            (catalogue.positions.get(&key.0), catalogue.logs.get(&key.0))
        else {
            return Err(Error::IllegalState {
                reason: "the newest restore point does not have the index".into(),
            });
        };
        let is_in_history = logs
            .get(key.1 as usize)
            .is_some_and(|log| log.history == *history);
        let reaches = position
            .shards
            .get(key.1 as usize)
            .is_some_and(|last| last.seq_no >= checkpoint);
        match position.lacks.as_ref().map(|lack| lack.reason.clone()) {
            None if is_in_history && reaches => return Ok((store, id, catalogue)),
            lack => marks.object(lack.unwrap_or_else(|| {
                format!("the newest restore point does not have operation [{checkpoint}]")
            })),
        }
    }
}

async fn digest_at(
    services: &CcrServices,
    shard: &IndexShard,
    checkpoint: SeqNo,
) -> Result<Digest> {
    shard
        .refresh_at(checkpoint, clock::now() + STEP_LIMIT)
        .await?;
    digest_of(services, shard.searcher()).await
}

async fn digest_of(services: &CcrServices, searcher: ShardSearcher) -> Result<Digest> {
    digests::of_range(&services.indices, searcher, ALL_OPERATIONS, &|_| {}).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_many_documents_with_other_contents_are_a_difference() {
        let live = Digest {
            documents: 2,
            sum: u128::MAX,
        };
        let same = Compared {
            checkpoint: SeqNo(7),
            live,
            restored: live,
        };
        assert_eq!(same.difference(), None);
        assert!(
            Compared {
                restored: Digest { sum: 1, ..live },
                ..same
            }
            .difference()
            .unwrap()
            .contains("operation [7]")
        );
        assert_eq!(
            serde_json::from_str::<Compared>(&serde_json::to_string(&same).unwrap()).unwrap(),
            same
        );
    }
}
