//! Restores the deleted documents of one shard, on the node of its primary.
//!
//! It takes a bounded number of deletes at a time, and reads all operations since the restore point
//! to see which of their ids were touched again. It goes on reading before each batch, and the
//! primary refuses a document whose id has had an even later operation.

use super::candidates::{Candidate, Candidates, SourceLocation};
use super::elsewhere::{self, LaterWrites};
use super::{ACTION, DocumentCounts};
use crate::format::{Key, MarkId, TimelineStore};
use crate::read::logs::Logs;
use crate::read::operations::{OperationReader, SourceTimeline};
use crate::read::refusal;
use crate::restore::shards::decryption_key;
use crate::scratch::{ScratchFolder, detached};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::write::replay::{self, ConditionalWrite, ReplayRequest};
use tandem_common::env::{clock, memory};
use tandem_common::{
    Context, Error, ErrorClass, HistoryId, IndexUuid, Result, SeqNo, Subject, blocking,
};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_indices::recovery::progress::RecoveryProgress;
use tandem_shard::{IndexShard, LoggedKind, LoggedOperation};
use tandem_state::IndexMetadata;
use tandem_state::archive::KeyText;
use tokio::sync::Mutex;

/// The deletes that are decided at a time may take this part of the node's memory. Each further
/// pass reads all operations again, with the documents that earlier passes have restored, so a
/// large shard needs few passes.
const MEMORY_PART: u64 = 16;
/// A batch of writes ends at one of these bounds.
const BATCH_DOCUMENTS_MAX: usize = 1_000;
const BATCH_BYTES_MAX: usize = 4 << 20;
/// How long a batch may take, with its retries while the node rejects writes.
const BATCH_TIMEOUT: Duration = Duration::from_secs(600);
const REJECTED_PAUSE: Duration = Duration::from_millis(500);
/// The free space must be this many times the size of the base, for the replayed operations and
/// their merges.
const SPACE_FACTOR: u64 = 2;
/// The same for the packs above the base, which are compressed, and become both a translog and
/// segments.
const LOG_SPACE_FACTOR: u64 = 8;
const SCRATCH: &str = "archive-documents";

/// The deletes of one shard that are to be undone.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShardOrder {
    /// The live shard.
    pub(super) shard: ShardKey,
    pub(super) repository: String,
    /// The timeline of the restore point, and the later ones.
    pub(super) timelines: Vec<String>,
    /// The restore point before the request.
    pub(super) before: MarkId,
    /// The UUID that the index has there.
    pub(super) archived_index: IndexUuid,
    /// The history of the shard and its last operation, at that restore point and after the
    /// request.
    pub(super) start: (HistoryId, SeqNo),
    pub(super) end: (HistoryId, SeqNo),
    /// The key for timelines that the cluster's own does not open.
    pub(super) key: Option<KeyText>,
    /// Where its ids may have been written again. From feature level 14 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) elsewhere: Vec<LaterWrites>,
    pub(super) may_add_fields: bool,
    pub(super) is_dry_run: bool,
}

/// Lets a node restore one shard at a time, which bounds its memory and disk space.
#[derive(Default)]
struct Turn(Arc<Mutex<()>>);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Restores or counts the deleted documents of a primary on this node.
    RestoreDocuments(order: ShardOrder) -> DocumentCounts, "Archive/RestoreDocuments" => "Archive/RestoredDocuments" {
        if order.is_dry_run {
            return execute(services.clone(), order).await;
        }
        detached(services, "archive-documents", execute(services.clone(), order)).await
    }
}

#[tandem_common::boxed]
async fn execute(services: CcrServices, order: ShardOrder) -> Result<DocumentCounts> {
    let _turn = Arc::clone(&services.memory::<Turn>().0).lock_owned().await;
    let scratch = ScratchFolder::new(&services, SCRATCH);
    let mut restore = ShardRestore::open(&services, &order, &scratch).await?;
    // A dry run may be dropped at any point, so it leaves the folder alone.
    if order.is_dry_run {
        return restore.run().await.map(|()| restore.counts);
    }

    scratch.remove().await?;
    let outcome = restore.run().await;

    let closed = match restore.rebuilt.take() {
        Some(rebuilt) => rebuilt.close().await,
        None => Ok(()),
    };
    let removed = scratch.remove().await;
    outcome.and(closed).and(removed).map(|()| restore.counts)
}

struct ShardRestore<'a> {
    services: &'a CcrServices,
    order: &'a ShardOrder,
    scratch: &'a ScratchFolder,
    primary: Arc<IndexShard>,
    reader: OperationReader,
    /// The timeline of the restore point, and its key.
    store: TimelineStore,
    key: Option<Key>,
    /// The shard at the restore point, once a document is needed from it.
    rebuilt: Option<Arc<IndexShard>>,
    /// The last operation that the present candidates have observed.
    observed: SeqNo,
    counts: DocumentCounts,
}

impl<'a> ShardRestore<'a> {
    async fn open(
        services: &'a CcrServices,
        order: &'a ShardOrder,
        scratch: &'a ScratchFolder,
    ) -> Result<ShardRestore<'a>> {
        let state = services.cluster.state();
        let primary = services.primary_here(&order.shard.0, order.shard.1).await?;
        let repository = services.repositories.get(&state, &order.repository).await?;
        let given = order
            .key
            .as_ref()
            .map(|text| Key::parse(&text.0))
            .transpose()?;

        let mut timelines = Vec::new();
        for timeline in &order.timelines {
            let store = TimelineStore {
                repository: Arc::clone(&repository),
                timeline: timeline.clone(),
            };
            let key = match decryption_key(&store, &state, None).await {
                Err(_) if given.is_some() => decryption_key(&store, &state, given.clone()).await?,
                own => own?,
            };
            let first_mark = if timelines.is_empty() {
                order.before.number + 1
            } else {
                0
            };
            timelines.push(SourceTimeline {
                store,
                key,
                first_mark,
            });
        }
        let first = timelines
            .first()
            .ok_or_else(|| Error::internal("a restore of documents has no timeline"))?;
        let store = first.store.clone();
        let key = first.key.clone();

        let observed = order.start.1;
        let reader = OperationReader::open(Arc::clone(&primary), timelines, observed).await?;
        Ok(Self {
            services,
            order,
            scratch,
            primary,
            reader,
            store,
            key,
            rebuilt: None,
            observed,
            counts: DocumentCounts::default(),
        })
    }

    #[tandem_common::boxed]
    async fn run(&mut self) -> Result<()> {
        let end = self.last_surviving_operation()?;
        let mut done = self.order.start.1;
        let mut needs_copy = false;
        while done < end {
            let (mut candidates, last) = self.next_candidates(done, end).await?;
            done = last;
            if candidates.count() == 0 {
                continue;
            }

            self.observed = self.order.start.1;
            self.catch_up(&mut candidates).await?;
            let untouched = candidates.count_untouched();
            self.counts.skipped += candidates.count() - untouched;
            if self.order.is_dry_run {
                self.counts.restored += untouched;
                needs_copy |= candidates.needs_restore_point();
            } else if untouched > 0 {
                self.restore(&mut candidates, last).await?;
                self.primary.refresh().await?;
            }
        }
        if needs_copy {
            self.plan_rebuild().await?;
        }
        Ok(())
    }

    /// Returns the last operation of the request that the live shard has. Deletes that a failover
    /// has lost need no undoing.
    fn last_surviving_operation(&self) -> Result<SeqNo> {
        let lineage = self.primary.history().lineage;
        let shared_until = |history: &HistoryId| {
            if *history == lineage.history {
                return Ok(SeqNo(i64::MAX));
            }
            let fork = lineage.forks.iter().find(|fork| fork.parent == *history);
            fork.map(|fork| fork.fork)
                .ok_or_else(|| super::replaced(&self.primary.shard_id().index))
        };
        let ShardOrder { start, end, .. } = self.order;
        if shared_until(&start.0)? < start.1 {
            return Ok(start.1);
        }
        Ok(end.1.min(shared_until(&end.0)?))
    }

    /// Collects the deletes above `after`, and returns them with the last operation that it has
    /// looked at.
    #[tandem_common::boxed]
    async fn next_candidates(&mut self, after: SeqNo, end: SeqNo) -> Result<(Candidates, SeqNo)> {
        let candidates_max = (memory::total() / MEMORY_PART) as usize / size_of::<Candidate>();
        let mut deletes = Vec::with_capacity(candidates_max.min((end.0 - after.0) as usize));
        let mut last = after;
        while last < end && deletes.len() < candidates_max {
            for operation in self.reader.read(last.next()).await? {
                if operation.seq_no > end || deletes.len() >= candidates_max {
                    break;
                }
                last = operation.seq_no;
                if operation.kind == LoggedKind::Delete {
                    deletes.push(Candidate::new(&operation));
                }
            }
        }
        Ok((
            blocking::run(move || Ok(Candidates::new(deletes))).await?,
            last,
        ))
    }

    /// Shows the candidates all that the primary has acknowledged. That may take long, so it
    /// repeats until little was left.
    #[tandem_common::boxed]
    async fn catch_up(&mut self, candidates: &mut Candidates) -> Result<()> {
        let mut earlier_reads = usize::MAX;
        loop {
            let checkpoint = self.primary.history().global_checkpoint;
            let mut reads = 0;
            while self.observed < checkpoint {
                for operation in self.reader.read(self.observed.next()).await? {
                    candidates.observe(&operation);
                    self.observed = operation.seq_no;
                }
                reads += 1;
            }
            if reads <= 1 || self.order.is_dry_run {
                return Ok(());
            }
            if reads >= earlier_reads {
                return Err(refusal(format!(
                    "{} takes writes faster than they can be read; try again later",
                    self.primary.shard_id()
                )));
            }
            earlier_reads = reads;
        }
    }

    /// Writes the untouched candidates, whose deletes end with the operation `last`.
    #[tandem_common::boxed]
    async fn restore(&mut self, candidates: &mut Candidates, last: SeqNo) -> Result<()> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        let mut next = self.order.start.1.next();
        while next <= last {
            for operation in self.reader.read(next).await? {
                next = operation.seq_no.next();
                let Some(location) = candidates.source_for(&operation) else {
                    continue;
                };
                let Some(write) = self.document(operation, location).await? else {
                    continue;
                };
                bytes += write.source.as_ref().map_or(0, |source| source.len());
                batch.push(write);
                if batch.len() >= BATCH_DOCUMENTS_MAX || bytes >= BATCH_BYTES_MAX {
                    self.write(std::mem::take(&mut batch), candidates).await?;
                    bytes = 0;
                }
            }
        }
        self.write(batch, candidates).await
    }

    /// Returns `None` if the delete has found no document.
    async fn document(
        &mut self,
        operation: LoggedOperation,
        location: SourceLocation,
    ) -> Result<Option<ConditionalWrite>> {
        let LoggedOperation {
            id,
            routing,
            kind,
            version,
            ..
        } = operation;
        if let (SourceLocation::Operation, LoggedKind::Index { source }) = (location, kind) {
            return Ok(Some(ConditionalWrite {
                id,
                routing,
                source: Some(source),
                replaces: None,
                version: Some(version),
            }));
        }
        let rebuilt = match self.rebuilt.clone() {
            Some(rebuilt) => rebuilt,
            None => self.rebuild().await?,
        };
        let found = rebuilt
            .get(&id, false, clock::now() + BATCH_TIMEOUT)
            .await?;
        Ok(found.map(|found| ConditionalWrite {
            id,
            routing: found.routing,
            source: Some(found.source),
            replaces: None,
            version: Some(found.version),
        }))
    }

    /// Returns the index at the restore point and the way to its shard, if the disk has room for
    /// that.
    #[tandem_common::boxed]
    async fn plan_rebuild(&self) -> Result<(Arc<IndexMetadata>, Logs)> {
        let ShardOrder {
            before,
            archived_index,
            ..
        } = self.order;
        let number = self.order.shard.1;
        let (_, catalogue) = self.store.open(*before).await?;
        let index = catalogue
            .indices
            .get(archived_index)
            .ok_or_else(|| Error::internal("a restore point has lost an index"))?;
        let shards = BTreeSet::from([(archived_index.clone(), number)]);
        let logs = Logs::read(&self.store, *before, &catalogue, &shards, self.key.clone()).await?;

        let log = catalogue
            .logs
            .get(archived_index)
            .and_then(|logs| logs.get(number as usize));
        let base_bytes = log
            .and_then(|log| log.base.files())
            .map_or(0, |base| base.bytes);
        let needed = base_bytes
            .saturating_mul(SPACE_FACTOR)
            .saturating_add(logs.stored_bytes().saturating_mul(LOG_SPACE_FACTOR));
        self.scratch
            .require_space_below_flood_stage(self.services, needed, "a temporary copy of the shard")
            .await?;
        Ok((Arc::clone(index), logs))
    }

    #[tandem_common::boxed]
    async fn rebuild(&mut self) -> Result<Arc<IndexShard>> {
        let ShardOrder {
            archived_index,
            start,
            ..
        } = self.order;
        let number = self.order.shard.1;
        let shard = (archived_index.clone(), number);
        let (index, logs) = self.plan_rebuild().await?;
        let open = self.scratch.shard(self.services, &index, number).await?;
        let rebuilt = logs
            .rebuild(&shard, None, open, &RecoveryProgress::default())
            .await?;
        self.rebuilt = Some(Arc::clone(&rebuilt));
        rebuilt
            .refresh_at(start.1, clock::now() + BATCH_TIMEOUT)
            .await?;
        Ok(rebuilt)
    }

    #[tandem_common::boxed]
    async fn write(
        &mut self,
        mut writes: Vec<ConditionalWrite>,
        candidates: &mut Candidates,
    ) -> Result<()> {
        if !writes.is_empty() && !self.order.elsewhere.is_empty() {
            let ids: Vec<String> = writes.iter().map(|write| write.id.clone()).collect();
            let rewritten =
                elsewhere::rewritten(self.services, &self.order.elsewhere, &ids).await?;
            writes.retain(|write| !rewritten.contains(&write.id));
            self.counts.skipped += (ids.len() - writes.len()) as u64;
        }

        let mut deadline = None;
        while !writes.is_empty() {
            self.catch_up(candidates).await?;
            let count = writes.len();
            writes.retain(|write| candidates.is_untouched(&write.id));
            self.counts.skipped += (count - writes.len()) as u64;

            let deadline = *deadline.get_or_insert_with(|| clock::now() + BATCH_TIMEOUT);
            let may_retry =
                |error: &Error| matches!(error, Error::Rejected { .. }) && clock::now() < deadline;
            let outcomes = match self.send(writes.clone()).await {
                Err(error) if may_retry(&error) => vec![Err(error); writes.len()],
                outcomes => outcomes?,
            };
            for (write, outcome) in std::mem::take(&mut writes).into_iter().zip(outcomes) {
                match outcome {
                    Ok(()) => self.counts.restored += 1,
                    Err(Error::VersionConflict { .. }) => self.counts.skipped += 1,
                    Err(error) if may_retry(&error) => writes.push(write),
                    // Its reason may quote the document, which the caller need not be allowed to
                    // read.
                    Err(error) if error.class() == ErrorClass::Invalid => {
                        self.counts.failed += 1;
                        self.counts
                            .failure_type
                            .get_or_insert_with(|| error.type_name().to_owned());
                    }
                    Err(error) => return Err(error),
                }
            }
            if !writes.is_empty() {
                clock::sleep(REJECTED_PAUSE).await;
            }
        }
        Ok(())
    }

    async fn send(&self, writes: Vec<ConditionalWrite>) -> Result<Vec<Result<()>>> {
        let (uuid, shard) = &self.order.shard;
        let state = self.services.cluster.state();
        let index = state
            .index_by_uuid(uuid)
            .ok_or_else(|| super::replaced(&self.primary.shard_id().index))?;
        if state.primary_node(uuid, *shard) != Some(&self.services.cluster.local_node().id) {
            return Err(Error::UnavailableShards {
                reason: "its primary has moved".to_owned(),
            });
        }
        let request = ReplayRequest {
            index: Arc::clone(index),
            shard: *shard,
            writes,
            may_add_fields: self.order.may_add_fields,
        };
        let context = Context::with_timeout(Subject::Node, ACTION, BATCH_TIMEOUT);
        replay::recreate(self.services, &context, request, self.observed).await
    }
}
