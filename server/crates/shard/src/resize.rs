//! Turns the store of one index into that of a shrunk, split or cloned one.
//!
//! The new store starts as the files of one source shard, on a fork of its history. A split then
//! deletes the documents of the other target shards, and a shrink appends those of the other source
//! shards with their versions. Both go through the translog as replicated operations, because the
//! documents were already validated when they were first written.

use super::delta::{DeltaDocument, document_at};
use super::engine::CommitPayload;
use super::operation::{LoggedKind, LoggedOperation};
use super::store::open::{OpenedStore, index_folder};
use super::{IndexShard, OpenShard};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocAddress;

/// About how many bytes of documents are read for one batch of operations.
const BATCH_BYTES: usize = 2 << 20;
/// How long one batch may wait for the disk and for room in the indexing buffer.
const BATCH_WAIT: Duration = Duration::from_secs(300);
/// The pause before a batch is offered again to a full indexing buffer.
const FULL_PAUSE: Duration = Duration::from_millis(20);

/// Whether the document with this id and routing belongs to the new shard.
type Belongs = Arc<dyn Fn(&str, Option<&str>) -> bool + Send + Sync>;

/// How the documents that are read are processed.
#[derive(Clone)]
enum Treatment {
    /// Reads the shard's own documents, and deletes those that do not belong to it.
    Sift(Belongs),
    /// Adds the documents to the shard. The searcher holds the shard's existing documents, to
    /// detect duplicate ids.
    Add(Box<ShardSearcher>),
}

impl Treatment {
    /// Returns the operation for a document, if it needs one. The caller assigns its sequence
    /// number. Blocking.
    fn operation(&self, document: DeltaDocument) -> Result<Option<LoggedOperation>> {
        let DeltaDocument {
            id,
            routing,
            seq_no,
            op_term,
            version,
            source,
        } = document;
        let (kind, fresh) = match self {
            Treatment::Sift(belongs) if belongs(&id, routing.as_deref()) => return Ok(None),
            Treatment::Sift(_) => (LoggedKind::Delete, false),
            Treatment::Add(present) if present.find(&id)?.is_some() => {
                return Err(Error::illegal_argument(format!(
                    "{} would hold two documents with the id [{id}], which differ in their routing; delete one of them from the source",
                    present.shard
                )));
            }
            Treatment::Add(_) => (LoggedKind::Index { source }, true),
        };
        Ok(Some(LoggedOperation {
            seq_no,
            op_term,
            mapping_version: 0,
            operation_id: 0,
            version,
            id,
            routing,
            fresh,
            kind,
        }))
    }
}

/// Reads one batch of live documents starting at `from`. Returns their operations, and the start of
/// the next batch if any. Blocking.
fn resize_batch(
    searcher: &ShardSearcher,
    from: DocAddress,
    treatment: &Treatment,
) -> Result<(Vec<LoggedOperation>, Option<DocAddress>)> {
    let mut operations = Vec::new();
    let mut bytes = 0;
    for (ordinal, segment) in (0u32..)
        .zip(searcher.searcher.segment_readers())
        .skip(from.segment_ord as usize)
    {
        let versions = segment
            .fast_fields()
            .i64(searcher.name(searcher.schema.version()));
        let versions =
            versions.map_err(|error| Error::internal(format!("cannot read the index: {error}")))?;
        let first = if ordinal == from.segment_ord {
            from.doc_id
        } else {
            0
        };
        // Nested documents have no version. They are added and deleted with their root.
        for doc in (first..segment.max_doc())
            .filter(|doc| !segment.is_deleted(*doc) && versions.first(*doc).is_some())
        {
            let address = DocAddress::new(ordinal, doc);
            if bytes >= BATCH_BYTES {
                return Ok((operations, Some(address)));
            }
            let document = document_at(searcher, SeqNo::NONE, address)?;
            bytes += document.bytes();
            operations.extend(treatment.operation(document)?);
        }
    }
    Ok((operations, None))
}

impl IndexShard {
    /// Flushes, and creates a store on this node from hard links to the files of the commit.
    ///
    /// # Errors
    /// The error of a failed shard; a file cannot be linked, as on another file system.
    #[tandem_common::boxed]
    pub async fn link_store(&self, open: OpenShard) -> Result<Arc<IndexShard>> {
        self.flush().await?;
        let files = self.inner.lease_files().await?;
        let source = self.inner.base.clone();
        blocking::run_in(Lane::Stores, move || {
            let payload = CommitPayload::of_meta(files.commit.meta())?;
            files.link_into(&index_folder(&open.path))?;
            let store = OpenedStore::adopt(&open, payload.checkpoint, &payload.lineage, || Ok(()))?;
            crate::store::scrub::inherit(&source, &open.path);
            Ok(store.assemble(open))
        })
        .await
    }

    /// Forks the history of a store that was created from another index's files, in preparation for
    /// [`Self::keep_only`] and [`Self::absorb`].
    ///
    /// # Errors
    /// [`Error::IllegalState`] if the files have operations of `primary_term` or a later one.
    #[tandem_common::boxed]
    pub async fn begin_resize(&self, history: HistoryId, primary_term: PrimaryTerm) -> Result<()> {
        let inner = &self.inner;
        if inner
            .log
            .lineage()
            .last_op_term()
            .is_some_and(|last| last >= primary_term)
        {
            return Err(Error::IllegalState {
                reason: format!(
                    "the source of {} was written to during the resize",
                    inner.shard
                ),
            });
        }
        inner.log.fork(history, inner.log.max_seq_no());
        inner.store_identity().await?;
        self.activate_follower(primary_term, &BTreeSet::new()).await
    }

    /// Deletes the documents for whose id and routing `belongs` is false. Returns their number.
    ///
    /// # Errors
    /// The store cannot be read or written.
    #[tandem_common::boxed]
    pub async fn keep_only(&self, belongs: Belongs) -> Result<u64> {
        self.append_all(self.searcher(), Treatment::Sift(belongs))
            .await
    }

    /// Adds the documents of another shard with their ids, routings and versions. Returns their
    /// number.
    ///
    /// # Errors
    /// [`Error::IllegalArgument`] for an id that both shards have; a store cannot be read or
    /// written.
    #[tandem_common::boxed]
    pub async fn absorb(&self, other: ShardSearcher) -> Result<u64> {
        self.refresh().await?;
        self.append_all(other, Treatment::Add(Box::new(self.searcher())))
            .await
    }

    async fn append_all(&self, searcher: ShardSearcher, treatment: Treatment) -> Result<u64> {
        let op_term = self.primary_term().ok_or_else(|| self.inner.closed())?;
        let mut next = Some(DocAddress::new(0, 0));
        let mut count = 0;
        while let Some(from) = next {
            let searcher = searcher.clone();
            let treatment = treatment.clone();
            let (mut operations, rest) = blocking::run_in(Lane::Stores, move || {
                resize_batch(&searcher, from, &treatment)
            })
            .await?;
            let mut seq_no = self.inner.log.max_seq_no();
            let mapping_version = self.mapping().version;
            for operation in &mut operations {
                seq_no = seq_no.next();
                (
                    operation.seq_no,
                    operation.op_term,
                    operation.mapping_version,
                ) = (seq_no, op_term, mapping_version);
            }
            self.append_batch(&operations).await?;
            count += operations.len() as u64;
            next = rest;
        }
        Ok(count)
    }

    pub(crate) async fn append_batch(&self, operations: &[LoggedOperation]) -> Result<()> {
        let deadline = clock::now() + BATCH_WAIT;
        loop {
            match self.append_replicated(operations.to_vec(), deadline).await {
                Err(Error::Rejected { .. }) if clock::now() < deadline => {
                    self.refresh().await?;
                    clock::sleep(FULL_PAUSE).await;
                }
                Err(error) => return Err(error),
                Ok(_) => return Ok(()),
            }
        }
    }
}
