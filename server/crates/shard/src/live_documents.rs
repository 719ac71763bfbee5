//! Pages through the live documents of a shard by sequence number. Nothing is pinned between pages,
//! so any copy can serve the next.

use crate::IndexShard;
use crate::delta::{DocumentChunk, document_at};
use tandem_common::{Error, Result, SeqNo, blocking};
use tandem_index::searcher::ShardSearcher;

impl IndexShard {
    /// Returns the documents that the operations `from..=last` wrote and that are still live, in
    /// that order: about `count_max` of them, and about `bytes_max`. A document that has changed
    /// since `last` may be left out.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if this copy has not applied `last` yet.
    #[tandem_common::boxed]
    pub async fn live_documents(
        &self,
        from: SeqNo,
        last: SeqNo,
        count_max: usize,
        bytes_max: usize,
    ) -> Result<DocumentChunk> {
        if self.searcher().checkpoint < last {
            self.refresh().await?;
        }
        let searcher = self.searcher();
        if searcher.checkpoint < last {
            return Err(Error::ShardNotReady {
                reason: format!("{} has not applied operation [{last}] yet", self.shard_id()),
            });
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
        blocking::run(move || searcher.count_live()).await
    }

    /// Returns the ids and versions of the deletes up to `last` that still have a tombstone, sorted
    /// by id.
    pub fn recent_deletes(&self, last: SeqNo) -> Vec<(String, i64)> {
        let mut deletes: Vec<_> = self
            .inner
            .sequencer
            .lock()
            .versions
            .deletions(last)
            .map(|(id, deleted)| (id.to_owned(), deleted.version))
            .collect();
        deletes.sort_unstable();
        deletes
    }

    /// Returns a version that no document of the last refresh exceeds.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn highest_version(&self) -> Result<i64> {
        self.searcher().highest_version()
    }
}

fn page(
    searcher: &ShardSearcher,
    from: SeqNo,
    last: SeqNo,
    count_max: usize,
    bytes_max: usize,
) -> Result<DocumentChunk> {
    // The window doubles, because most numbers of an old shard belong to no live document.
    let mut found = Vec::new();
    let mut start = from.0;
    let mut width = i64::try_from(count_max.max(1)).unwrap_or(i64::MAX);
    while start <= last.0 && found.len() < count_max {
        let end = last.0.min(start.saturating_add(width - 1));
        searcher.visit_live(SeqNo(start)..=SeqNo(end), |seq_no, address| {
            found.push((seq_no, address));
            Ok(())
        })?;
        (start, width) = (end + 1, width.saturating_mul(2));
    }
    found.sort_unstable();
    let mut chunk = DocumentChunk {
        documents: Vec::new(),
        next: (start <= last.0).then_some(SeqNo(start)),
    };
    let mut bytes = 0;
    for (seq_no, address) in found {
        let is_full = chunk.documents.len() >= count_max || bytes >= bytes_max;
        // A page never ends between documents that share a number.
        if is_full
            && chunk
                .documents
                .last()
                .is_some_and(|before| before.seq_no != seq_no)
        {
            chunk.next = Some(seq_no);
            break;
        }
        let document = document_at(searcher, seq_no, address)?;
        bytes += document.bytes();
        chunk.documents.push(document);
    }
    Ok(chunk)
}
