//! Pages through the live documents of a shard by sequence number. Nothing is pinned between pages, so any copy can serve the next.

use crate::IndexShard;
use crate::delta::{DocumentChunk, document_at};
use tandem_common::{Error, Result, SeqNo, blocking};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocAddress;

impl IndexShard {
    /// Returns the documents that the operations `from..=last` wrote and that are still live, in that order: about `count_max` of them,
    /// and about `bytes_max`. A document that has changed since `last` may be left out.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if this copy has not applied `last` yet.
    #[tandem_common::boxed]
    pub async fn live_documents(&self, from: SeqNo, last: SeqNo, count_max: usize, bytes_max: usize) -> Result<DocumentChunk> {
        if self.searcher().checkpoint < last {
            self.refresh().await?;
        }
        let searcher = self.searcher();
        if searcher.checkpoint < last {
            return Err(Error::ShardNotReady { reason: format!("{} has not applied operation [{last}] yet", self.shard_id()) });
        }
        blocking::run(move || page(&searcher, from, last, count_max, bytes_max)).await
    }

    /// Counts the documents of the last refresh, without the nested ones.
    ///
    /// # Errors
    /// The index cannot be read.
    #[tandem_common::boxed]
    pub async fn count_documents(&self) -> Result<u64> {
        let searcher = self.searcher();
        blocking::run(move || count(&searcher)).await
    }

    /// Returns the ids and versions of the deletes up to `last` that still have a tombstone, sorted by id.
    pub fn recent_deletes(&self, last: SeqNo) -> Vec<(String, i64)> {
        let mut deletes: Vec<_> =
            self.inner.sequencer.lock().versions.deletions(last).map(|(id, deleted)| (id.to_owned(), deleted.version)).collect();
        deletes.sort_unstable();
        deletes
    }

    /// Returns a version that no document of the last refresh exceeds.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn highest_version(&self) -> Result<i64> {
        let searcher = self.searcher();
        searcher.searcher.segment_readers().iter().try_fold(0, |highest: i64, segment| {
            Ok(highest.max(segment.fast_fields().i64(searcher.name(searcher.schema.version())).map_err(failed)?.max_value()))
        })
    }
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("cannot read the index: {error}"))
}

fn count(searcher: &ShardSearcher) -> Result<u64> {
    let mut count = 0;
    for segment in searcher.searcher.segment_readers() {
        // Nested documents have no version of their own.
        let versions = segment.fast_fields().i64(searcher.name(searcher.schema.version())).map_err(failed)?;
        count += if versions.get_cardinality().is_full() {
            u64::from(segment.num_docs())
        } else {
            segment.doc_ids_alive().filter(|doc| versions.first(*doc).is_some()).count() as u64
        };
    }
    Ok(count)
}

fn page(searcher: &ShardSearcher, from: SeqNo, last: SeqNo, count_max: usize, bytes_max: usize) -> Result<DocumentChunk> {
    // The window doubles, because most numbers of an old shard belong to no live document.
    let (mut found, mut start, mut width) = (Vec::new(), from.0, i64::try_from(count_max.max(1)).unwrap_or(i64::MAX));
    while start <= last.0 && found.len() < count_max {
        let end = last.0.min(start.saturating_add(width - 1));
        collect(searcher, start, end, &mut found)?;
        (start, width) = (end + 1, width.saturating_mul(2));
    }
    found.sort_unstable();
    let mut chunk = DocumentChunk { documents: Vec::new(), next: (start <= last.0).then_some(SeqNo(start)) };
    let mut bytes = 0;
    for (seq_no, address) in found {
        let is_full = chunk.documents.len() >= count_max || bytes >= bytes_max;
        // A page never ends between documents that share a number.
        if is_full && chunk.documents.last().is_some_and(|before| before.seq_no != seq_no) {
            chunk.next = Some(seq_no);
            break;
        }
        let document = document_at(searcher, seq_no, address)?;
        bytes += document.bytes();
        chunk.documents.push(document);
    }
    Ok(chunk)
}

fn collect(searcher: &ShardSearcher, start: i64, end: i64, found: &mut Vec<(SeqNo, DocAddress)>) -> Result<()> {
    let mut within = Vec::new();
    for (ordinal, segment) in (0..).zip(searcher.searcher.segment_readers()) {
        let seq_nos = segment.fast_fields().i64(searcher.name(searcher.schema.seq_no())).map_err(failed)?;
        if seq_nos.max_value() < start || seq_nos.min_value() > end {
            continue;
        }
        let versions = segment.fast_fields().i64(searcher.name(searcher.schema.version())).map_err(failed)?;
        within.clear();
        seq_nos.get_docids_for_value_range(start..=end, 0..segment.max_doc(), &mut within);
        // Nested documents have no version of their own.
        let live = within.iter().filter(|doc| !segment.is_deleted(**doc) && versions.first(**doc).is_some());
        found.extend(live.filter_map(|doc| Some((SeqNo(seq_nos.first(*doc)?), DocAddress::new(ordinal, *doc)))));
    }
    Ok(())
}
