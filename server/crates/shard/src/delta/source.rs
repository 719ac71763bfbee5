//! The source side of a delta resync: a pinned searcher, and the requests that the target makes of
//! it.

use super::messages::{
    DeltaBegin, DeltaDocument, DeltaPeer, DeltaRequest, DocumentChunk, LiveChunk, Tombstone,
    TombstoneChunk,
};
use super::{ADDRESS_WINDOW, ALL_OPERATIONS, ANSWER_BYTES, DOCUMENTS_ABOVE_MAX, SeqNoSet};
use crate::{IndexShard, Inner};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::{Error, Result, SeqNo, budget};
use tandem_index::searcher::{Found, ShardSearcher};
use tantivy::DocAddress;

/// A pinned state of a shard. Dropping it releases the pin; the lease stays.
pub struct DeltaSource {
    begin: DeltaBegin,
    searcher: ShardSearcher,
    live: SeqNoSet,
    above: SeqNoSet,
    /// The addresses of consecutive members of `above`, in their order.
    pub(super) window: Mutex<Vec<(SeqNo, DocAddress)>>,
    tombstones: Vec<Tombstone>,
    /// Keeps the history that the target will copy, and that its lease does not cover.
    _kept_from: Option<Arc<SeqNo>>,
}

/// Takes the next page of an ordered list: at least one item, and at most about one message.
fn page<T, U>(
    items: &[T],
    bytes: impl Fn(&U) -> usize,
    read: impl Fn(&T) -> Result<U>,
) -> Result<(Vec<U>, Option<&T>)> {
    let mut taken = Vec::new();
    let mut total = 0;
    for item in items {
        if total >= ANSWER_BYTES {
            return Ok((taken, Some(item)));
        }
        let item = read(item)?;
        total += bytes(&item);
        taken.push(item);
    }
    Ok((taken, None))
}

impl DeltaSource {
    /// Returns the description of the pinned state.
    pub fn begin(&self) -> &DeltaBegin {
        &self.begin
    }

    #[cfg(test)]
    pub(super) fn pinned(&self) -> &ShardSearcher {
        &self.searcher
    }

    /// See [`DeltaPeer::live`].
    pub fn live_from(&self, from: SeqNo) -> LiveChunk {
        let (bits, next) = self.live.encode(from, ANSWER_BYTES);
        LiveChunk { bits, next }
    }

    /// See [`DeltaPeer::documents`]. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn documents_from(&self, from: SeqNo) -> Result<DocumentChunk> {
        let Some(first) = self.above.iter_from(from).next() else {
            return Ok(DocumentChunk {
                documents: Vec::new(),
                next: None,
            });
        };
        let mut window = self.window.lock();
        if window
            .binary_search_by_key(&first, |(seq_no, _)| *seq_no)
            .is_err()
        {
            // Free the old window first.
            *window = Vec::new();
            *window = self.addresses_from(first)?;
        }
        let start = window.partition_point(|(seq_no, _)| *seq_no < first);
        let rest = window.get(start..).unwrap_or_default();
        let read = |(seq_no, address): &(SeqNo, DocAddress)| {
            document_at(&self.searcher, *seq_no, *address)
        };
        let (documents, _) = page(rest, DeltaDocument::bytes, read)?;
        let next = documents
            .last()
            .and_then(|last| self.above.iter_from(last.seq_no.next()).next());
        Ok(DocumentChunk { documents, next })
    }

    /// Returns the window of addresses that begins at `first`. Blocking.
    fn addresses_from(&self, first: SeqNo) -> Result<Vec<(SeqNo, DocAddress)>> {
        let last = self
            .above
            .iter_from(first)
            .take(ADDRESS_WINDOW)
            .last()
            .unwrap_or(first);
        let mut addresses = Vec::new();
        self.searcher.visit_live(first..=last, |seq_no, address| {
            addresses.push((seq_no, address));
            Ok(())
        })?;
        addresses.sort_unstable_by_key(|(seq_no, _)| *seq_no);
        Ok(addresses)
    }

    /// See [`DeltaPeer::fetch`]. Blocking.
    ///
    /// # Errors
    /// [`Error::ResourceNotFound`] for a document that is not live.
    pub fn fetch_live(&self, wanted: &SeqNoSet) -> Result<DocumentChunk> {
        let found = find_operations(&self.searcher, wanted)?;
        let wanted: Vec<SeqNo> = wanted.iter().collect();
        let read = |seq_no: &SeqNo| {
            let address = found.get(seq_no).copied();
            let address = address.ok_or_else(|| Error::ResourceNotFound {
                reason: format!("no live document of operation [{seq_no}]"),
            })?;
            document_at(&self.searcher, *seq_no, address)
        };
        let (documents, next) = page(&wanted, DeltaDocument::bytes, read)?;
        Ok(DocumentChunk {
            documents,
            next: next.copied(),
        })
    }

    /// See [`DeltaPeer::tombstones`].
    pub fn tombstones_from(&self, from: SeqNo) -> TombstoneChunk {
        let start = self
            .tombstones
            .partition_point(|tombstone| tombstone.seq_no < from);
        let mut rest = self.tombstones.get(start..).unwrap_or_default().iter();
        let mut bytes = 0;
        let within = |tombstone: &&Tombstone| {
            bytes += tombstone.bytes();
            bytes <= ANSWER_BYTES
        };
        let tombstones: Vec<Tombstone> = rest.clone().take_while(within).cloned().collect();
        let next = rest.nth(tombstones.len()).map(|tombstone| tombstone.seq_no);
        TombstoneChunk { tombstones, next }
    }
}

impl Inner {
    /// Pins the current state of this copy for a target. Blocking.
    fn pin(&self, request: &DeltaRequest, kept_from: Option<Arc<SeqNo>>) -> Result<DeltaSource> {
        // Load the searcher before reading the version map, so that any write in between is above
        // the searcher's checkpoint.
        let searcher = ShardSearcher::clone(&self.searcher.load());
        let checkpoint = searcher.checkpoint;
        let mut lineage = self.log.lineage();
        lineage.truncate(checkpoint);
        let shared = lineage
            .last_shared(checkpoint, &request.lineage, request.max_seq_no)
            .ok_or_else(|| Error::HistoryMismatch {
                seq_no: -1,
                detail: format!(
                    "[{}] and [{}] have no history in common",
                    lineage.history, request.lineage.history
                ),
            })?;
        let mut live = SeqNoSet::default();
        let mut above = SeqNoSet::default();
        let mut window = Vec::new();
        searcher.visit_live(ALL_OPERATIONS, |seq_no, address| {
            budget::tick();
            if seq_no <= shared {
                live.insert(seq_no);
            } else {
                above.insert(seq_no);
                if window.len() < ADDRESS_WINDOW {
                    window.push((seq_no, address));
                }
            }
            Ok(())
        })?;
        if request.is_replica && above.len() > DOCUMENTS_ABOVE_MAX {
            let reason = format!(
                "{} has more than [{DOCUMENTS_ABOVE_MAX}] documents above [{shared}]: copy its files",
                self.shard
            );
            return Err(Error::illegal_argument(reason));
        }
        // The scan is not in the order of sequence numbers, so a part of its result has gaps.
        if above.len() > window.len() as u64 {
            window.clear();
        }
        window.sort_unstable_by_key(|(seq_no, _)| *seq_no);
        let (mut tombstones, operation_id_max): (Vec<Tombstone>, u64) = {
            let sequencer = self.sequencer.lock();
            (
                Tombstone::all(&sequencer.versions, checkpoint),
                sequencer.operation_ids.highest(),
            )
        };
        tombstones.sort_unstable_by_key(|tombstone| tombstone.seq_no);
        let begin = DeltaBegin {
            shared,
            checkpoint,
            lineage,
            mapping_version: searcher.schema.mapping().version,
            operation_id_max,
            live_shared: live.len(),
            live_above: above.len(),
        };
        Ok(DeltaSource {
            begin,
            searcher,
            live,
            above,
            window: Mutex::new(window),
            tombstones,
            _kept_from: kept_from,
        })
    }
}

impl IndexShard {
    /// Pins the current state for the target that `request` describes, and takes a retention lease
    /// on the history above it.
    ///
    /// # Errors
    /// [`Error::HistoryMismatch`] if the two copies have no history in common;
    /// [`Error::IllegalArgument`] if they differ so much that a file copy is better.
    #[tandem_common::boxed]
    pub async fn begin_delta(&self, request: DeltaRequest) -> Result<Arc<DeltaSource>> {
        let inner = self.inner.clone();
        let lease = request.lease.clone();
        let whole_log = request.whole_log;
        let kept_from = (whole_log && !request.is_replica)
            .then(|| inner.keep_history_from(self.history().lowest_retained));
        self.refresh().await?;
        // Take the lease first, so that it covers the state that is pinned next. An existing lease
        // with this name advances to the pin, unless the target copies the translog.
        let from = if whole_log && request.is_replica {
            self.history().lowest_retained
        } else {
            inner.searcher.load().checkpoint.next()
        };
        match self.add_lease(&lease, from, &request.lease_source).await {
            Err(Error::RetentionLeaseAlreadyExists { .. }) => {}
            other => {
                other?;
            }
        }
        let source = request.lease_source.clone();
        let pinned =
            blocking::run_stoppable(Lane::Stores, move || inner.pin(&request, kept_from)).await?;
        if !whole_log {
            self.renew_lease(&lease, pinned.begin.checkpoint.next(), &source)
                .await?;
        }
        Ok(Arc::new(pinned))
    }
}

impl DeltaPeer for Arc<DeltaSource> {
    async fn live(&self, from: SeqNo) -> Result<LiveChunk> {
        Ok(self.live_from(from))
    }

    async fn documents(&self, from: SeqNo) -> Result<DocumentChunk> {
        let source = self.clone();
        blocking::run(move || source.documents_from(from)).await
    }

    async fn fetch(&self, wanted: SeqNoSet) -> Result<DocumentChunk> {
        let source = self.clone();
        blocking::run(move || source.fetch_live(&wanted)).await
    }

    async fn tombstones(&self, from: SeqNo) -> Result<TombstoneChunk> {
        Ok(self.tombstones_from(from))
    }
}

/// Returns the addresses of the live documents that the given operations wrote.
pub(crate) fn find_operations(
    searcher: &ShardSearcher,
    wanted: &SeqNoSet,
) -> Result<HashMap<SeqNo, DocAddress>> {
    let mut found = HashMap::new();
    let (Some(lowest), Some(highest)) = (wanted.iter().next(), wanted.iter().last()) else {
        return Ok(found);
    };
    searcher.visit_live(lowest..=highest, |seq_no, address| {
        if wanted.contains(seq_no) {
            found.insert(seq_no, address);
        }
        Ok(())
    })?;
    Ok(found)
}

/// Reads the whole document at an address.
pub(crate) fn document_at(
    searcher: &ShardSearcher,
    seq_no: SeqNo,
    address: DocAddress,
) -> Result<DeltaDocument> {
    let Found {
        op_term, version, ..
    } = searcher.found_at(address)?;
    let document = searcher.stored(address)?;
    let id = document
        .text(searcher.schema.id())
        .map(str::to_owned)
        .ok_or_else(|| not_whole(seq_no))?;
    let routing = document.text(searcher.schema.routing()).map(str::to_owned);
    let source = document.into_bytes(searcher.schema.source());
    Ok(DeltaDocument {
        id,
        routing,
        seq_no,
        op_term,
        version,
        source,
    })
}

pub(super) fn not_whole(seq_no: SeqNo) -> Error {
    Error::Corrupt {
        reason: format!("the document of operation [{seq_no}] is not whole"),
    }
}
