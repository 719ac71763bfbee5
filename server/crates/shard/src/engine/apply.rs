//! Applies operations to the index by adding and deleting documents.

use super::lane::{Indexer, Lane};
use super::writers::Helpers;
use super::{CommitPayload, Engine};
use crate::delta::DeltaDocument;
use crate::operation::{LoggedKind, LoggedOperation};
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::{Error, Result, SeqNo, planted};
use tandem_index::schema::DocumentMeta;
use tandem_mapping::ParsedDocument;

/// A batch is searched for superseded operations only if this many of its operations replace a
/// document.
const REPLACEMENTS_MIN: usize = 16;

/// Returns for each operation whether a later one of the batch is known to replace or delete its
/// document.
fn find_superseded(operations: &[Arc<LoggedOperation>]) -> Vec<bool> {
    let mut superseded = vec![false; operations.len()];
    if operations
        .iter()
        .filter(|operation| !operation.fresh)
        .count()
        >= REPLACEMENTS_MIN
    {
        let mut replaced: HashSet<&str, foldhash::fast::RandomState> = HashSet::default();
        for (operation, is_superseded) in operations.iter().zip(&mut superseded).rev() {
            let id = operation.id.as_str();
            *is_superseded = if operation.fresh {
                replaced.contains(id)
            } else {
                !replaced.insert(id)
            };
        }
    }
    superseded
}

/// A document to index.
pub(crate) struct Record<'a> {
    pub(super) meta: DocumentMeta<'a>,
    pub(super) mapping_version: u64,
    pub(super) origin: Option<i64>,
}

impl<'a> Record<'a> {
    /// Returns `None` for a delete.
    pub(crate) fn of_operation(operation: &'a LoggedOperation) -> Option<Self> {
        let LoggedKind::Index { source } = &operation.kind else {
            return None;
        };
        let LoggedOperation {
            seq_no,
            op_term,
            version,
            mapping_version,
            ..
        } = *operation;
        let meta = DocumentMeta {
            id: &operation.id,
            routing: operation.routing.as_deref(),
            seq_no,
            op_term,
            version,
            source: source.clone(),
        };
        Some(Record {
            meta,
            mapping_version,
            origin: operation.origin(),
        })
    }

    pub(crate) fn of_document(
        document: &'a DeltaDocument,
        mapping_version: u64,
        origin: Option<i64>,
    ) -> Self {
        let DeltaDocument {
            seq_no,
            op_term,
            version,
            ..
        } = *document;
        let routing = document.routing.as_deref();
        let source = document.source.clone();
        Record {
            meta: DocumentMeta {
                id: &document.id,
                routing,
                seq_no,
                op_term,
                version,
                source,
            },
            mapping_version,
            origin,
        }
    }
}

/// What an operation does to the index.
struct Change<'a> {
    /// The id whose documents it deletes first.
    removed: Option<&'a str>,
    /// The operation, if its document is to be indexed.
    added: Option<&'a LoggedOperation>,
}

/// Cuts a batch into at most `count` runs, whose documents have about the same size. Returns the
/// length of each.
fn cut_into_runs(changes: &[Change<'_>], count: usize) -> Vec<usize> {
    let bytes_of = |change: &Change<'_>| change.added.map_or(0, LoggedOperation::bytes);
    let total: usize = changes.iter().map(bytes_of).sum();
    let mut lengths = vec![0];
    let mut before = 0;
    for change in changes {
        if change.added.is_some() && before * count >= total * lengths.len() {
            lengths.push(0);
        }
        before += bytes_of(change);
        lengths
            .last_mut()
            .into_iter()
            .for_each(|length| *length += 1);
    }
    lengths
}

impl Engine {
    /// Applies the next operations in sequence, on this thread and on `helpers`. `parsed` has the
    /// document of each that the primary has kept. The other sources are parsed again. A malformed
    /// document never causes an error.
    pub(crate) fn apply(
        &mut self,
        operations: &[Arc<LoggedOperation>],
        mut parsed: Vec<Option<ParsedDocument>>,
        helpers: &Helpers,
        payload: impl FnOnce(SeqNo) -> CommitPayload,
    ) -> Result<()> {
        let mut last = self.applied;
        for operation in operations {
            if operation.seq_no != last.next() {
                return Err(Error::internal(format!(
                    "operation [{}] does not follow [{last}]",
                    operation.seq_no
                )));
            }
            last = operation.seq_no;
        }

        self.begin()?;
        self.attempted = last;

        let is_superseded = find_superseded(operations);
        let changes: Vec<_> = operations
            .iter()
            .zip(is_superseded)
            .map(|(operation, is_superseded)| self.change(operation, is_superseded))
            .collect();
        self.removal.ids.extend(
            changes
                .iter()
                .filter_map(|change| change.removed)
                .map(Box::from),
        );
        parsed.resize_with(changes.len(), || None);
        self.fill_lanes(&changes, &mut parsed, helpers)?;

        self.unindexable.clear();
        self.applied = last;
        self.operation_id_max = operations
            .iter()
            .map(|operation| operation.operation_id)
            .fold(self.operation_id_max, u64::max);
        self.changed();
        if self.lanes.iter().any(Lane::has_written) {
            self.commit_with(helpers, payload)
        } else {
            Ok(())
        }
    }

    /// The document of a superseded operation is left out. The one that supersedes it is in the
    /// same batch, and so in the same commit.
    fn change<'a>(&self, operation: &'a LoggedOperation, is_superseded: bool) -> Change<'a> {
        let mut added = (!is_superseded && matches!(operation.kind, LoggedKind::Index { .. }))
            .then_some(operation);
        let mut replaces = !operation.fresh;
        planted!(
            DeletionLost,
            self.directory.root(),
            replaces &= added.is_some()
        );
        planted!(
            ReplicatedDocumentLost,
            added = if operation.seq_no.0 % 50 == 49 {
                None
            } else {
                added
            }
        );
        Change {
            removed: replaces.then_some(&operation.id),
            added,
        }
    }

    fn fill_lanes(
        &mut self,
        changes: &[Change<'_>],
        parsed: &mut [Option<ParsedDocument>],
        helpers: &Helpers,
    ) -> Result<()> {
        let runs = cut_into_runs(changes, helpers.threads());
        let mut lanes = std::mem::take(&mut self.lanes);
        lanes.resize_with(lanes.len().max(runs.len()), Lane::default);

        // A lane without a run still gets the deletes.
        let mut rest = parsed;
        let mut start = 0;
        let work = lanes
            .iter_mut()
            .zip(runs.into_iter().chain(std::iter::repeat(0)))
            .map(|(lane, length)| {
                let (mine, behind) = std::mem::take(&mut rest).split_at_mut(length);
                rest = behind;
                start += length;
                (lane, start - length, mine)
            });

        let indexer = self.indexer();
        let outcomes = helpers.map(
            work,
            |(lane, start, parsed): (&mut Lane, usize, &mut [Option<ParsedDocument>])| {
                for (at, change) in changes.iter().enumerate() {
                    change.removed.into_iter().for_each(|id| lane.remove(id));
                    if let Some(document) = at
                        .checked_sub(start)
                        .and_then(|in_run| parsed.get_mut(in_run))
                        && let Some(record) = change.added.and_then(Record::of_operation)
                    {
                        lane.add(&indexer, &record, document.take())?;
                    }
                }
                Ok(())
            },
        );

        lanes.retain(|lane| !lane.is_empty());
        self.lanes = lanes;
        outcomes.into_iter().collect()
    }

    pub(super) fn indexer(&self) -> Indexer<'_> {
        Indexer {
            index: &self.index,
            directory: &self.directory,
            schema: &self.schema,
            analysis: &self.analysis,
            writers: &self.writers,
            graph_threshold: &self.graph_threshold,
            unindexable: &self.unindexable,
            release: self.release,
            replay_end: self.replay_end,
        }
    }

    /// Returns how many segments are open.
    pub(crate) fn open_segments(&self) -> usize {
        self.lanes.len()
    }

    /// Returns the memory that the open segments take.
    pub(crate) fn open_segment_bytes(&self) -> usize {
        self.lanes.iter().map(Lane::bytes).sum()
    }

    /// Whether documents may have nested objects.
    pub(crate) fn has_nested(&self) -> bool {
        self.schema.nested().is_some()
    }

    /// Deletes the document with this sequence number, outside translog order, for a delta resync.
    /// `id` is needed only if documents may have nested objects. The resync must not have inserted
    /// a document with that id yet.
    pub(crate) fn remove_operation(&mut self, seq_no: SeqNo, id: Option<&str>) -> Result<()> {
        if !self.lanes.is_empty() {
            // Deletes by sequence number do not apply to an open segment.
            self.commit_in_place()?;
        }
        self.begin()?;
        self.removal.operations.insert(seq_no);
        if let (Some(_), Some(id)) = (self.schema.nested(), id) {
            self.removal.roots.push(id.into());
        }
        self.changed();
        Ok(())
    }

    /// Adds a document from another copy, outside translog order, for a delta resync. The index
    /// must hold no version of the document.
    pub(crate) fn insert_document(&mut self, record: &Record<'_>) -> Result<()> {
        self.begin()?;
        let mut lane = self.lanes.pop().unwrap_or_default();
        lane.add(&self.indexer(), record, None)?;
        let is_full = lane.has_written();
        self.lanes.push(lane);
        self.unindexable.remove(&record.meta.seq_no);
        self.changed();
        if is_full {
            self.commit_in_place()
        } else {
            Ok(())
        }
    }

    /// Indexes a live document again, outside translog order. All applied operations must have been
    /// committed.
    pub(crate) fn replace_document(&mut self, record: &Record<'_>) -> Result<()> {
        self.lanes
            .iter_mut()
            .for_each(|lane| lane.remove(record.meta.id));
        self.removal.ids.push(record.meta.id.into());
        self.insert_document(record)
    }

    /// Commits changes from outside translog order, under the payload of the last commit.
    fn commit_in_place(&mut self) -> Result<()> {
        let payload = CommitPayload::of_meta(&self.directory.meta().unwrap_or_default())?;
        self.commit(|_| payload)
    }
}
