//! Keeps a record that cannot be indexed from failing the shard. Every copy and follower has the
//! record, and would fail alike.
//!
//! When indexing fails, the records since the last commit are tried in memory. If none of them
//! fails there, the error stands. Otherwise the index returns to that commit, and from then on
//! every batch is *screened* by such a trial. A record that fails it is *set aside*: indexed with
//! its metadata and source, but without its fields. Another release tries it again when it opens
//! the shard.

use super::indexing::APPLY_STEP_BYTES;
use crate::Inner;
use crate::delta::document_at;
use crate::engine::{Engine, RELEASE, Record};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tandem_common::{Error, Result, SeqNo, blocking, log};
use tandem_index::columns::seq_no_of;

impl Inner {
    /// Runs `work`, which applies or commits operations. If a record makes it fail, runs it again
    /// with that record set aside.
    pub(super) fn setting_aside(
        &self,
        engine: &mut Engine,
        work: impl Fn(&mut Engine) -> Result<()>,
    ) -> Result<()> {
        let Err(error) = blocking::here(|| work(engine)) else {
            return Ok(());
        };
        let may_be_record = matches!(error, Error::Internal { .. })
            && !self.screens()
            && !self.directory.has_disk_trouble();
        if !may_be_record || !self.has_unindexable(engine).unwrap_or(false) {
            return Err(error);
        }
        self.work.screens.store(true, Ordering::Release);
        let applied = engine.applied();
        engine.rewind()?;
        self.apply_up_to(engine, applied, usize::MAX)?;
        work(engine)
    }

    /// Whether records are tried before they are indexed.
    pub(crate) fn screens(&self) -> bool {
        self.work.screens.load(Ordering::Acquire)
    }

    /// Whether an uncommitted record, or one that was being applied, cannot be indexed.
    fn has_unindexable(&self, engine: &Engine) -> Result<bool> {
        let mut next = engine.committed()?.next();
        let last = engine.attempted().min(self.global());
        while next <= last {
            let operations = self.log.read(next, last, APPLY_STEP_BYTES)?;
            let Some(end) = operations.last() else { break };
            if engine.has_unindexable(
                &operations
                    .iter()
                    .filter_map(|operation| Record::of_operation(operation))
                    .collect::<Vec<_>>(),
            ) {
                return Ok(true);
            }
            next = end.seq_no.next();
        }
        Ok(false)
    }

    /// Indexes the documents again that other releases have set aside. If that fails, they stay as
    /// they are.
    pub(crate) async fn retry_set_aside(self: &Arc<Self>) -> Result<()> {
        if self
            .searcher
            .load()
            .set_aside_by_other_than(RELEASE)?
            .is_empty()
        {
            return Ok(());
        }
        self.with_engine(|inner, engine| {
            inner.refresh(engine)?;
            if let Err(error) = blocking::here(|| index_again(engine).and_then(|()| inner.refresh(engine))) {
                log::warn!(shard = %inner.shard, %error, "the documents that are set aside could not be tried again");
                engine.rewind()?;
            }
            Ok(())
        })
        .await
    }
}

/// All applied operations must have been refreshed.
fn index_again(engine: &mut Engine) -> Result<()> {
    let searcher = engine.searcher();
    let mut addresses = searcher
        .set_aside_by_other_than(RELEASE)?
        .into_iter()
        .peekable();
    while addresses.peek().is_some() {
        let mut documents = Vec::new();
        let mut bytes = 0;
        while let Some(address) = addresses.next_if(|_| bytes < APPLY_STEP_BYTES) {
            let segment = searcher.searcher.segment_reader(address.segment_ord);
            let seq_nos = searcher
                .view(segment)
                .numbers(segment, searcher.name(searcher.schema.seq_no()))?;
            let document = document_at(
                &searcher,
                SeqNo(seq_no_of(seq_nos.as_deref(), address.doc_id)),
                address,
            )?;
            bytes += document.bytes();
            documents.push((document, searcher.origin_at(address)?));
        }
        let version = engine.mapping_version();
        let records: Vec<_> = documents
            .iter()
            .map(|(document, origin)| Record::of_document(document, version, *origin))
            .collect();
        engine.screen(&records);
        records
            .iter()
            .try_for_each(|record| engine.replace_document(record))?;
    }
    Ok(())
}
