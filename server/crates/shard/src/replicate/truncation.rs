//! Rollback of uncommitted operations: a copy truncates its translog where it diverges from a new
//! primary's.
//!
//! Operations above the global checkpoint are never indexed or exposed. A rollback therefore
//! affects only the translog and the state derived from it: versions, checkpoints and pending
//! responses.

use crate::engine::Version;
use crate::{IndexShard, Inner, Role, SELF};
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::{Result, SeqNo, blocking, log};

/// The batch size for scanning the translog for versions.
pub(super) const READ_STEP_BYTES: usize = 4 << 20;

impl IndexShard {
    /// Durably discards all operations above `last`, the last one that this copy shares with the
    /// primary. Pending writes of discarded operations fail. Whatever the outcome, this copy
    /// accepts no writes until it is activated again. Idempotent.
    ///
    /// # Errors
    /// [`tandem_common::Error::HistoryMismatch`] if `last` is below the global checkpoint.
    /// Committed operations are never rolled back, so such a copy must be rebuilt. Any other error
    /// fails the shard.
    #[tandem_common::boxed]
    pub async fn truncate_above(&self, last: SeqNo) -> Result<()> {
        let inner = &self.inner;
        let _turn = inner.flush_turn.lock().await;
        inner.check()?;
        inner.step_down(Role::Inactive)?;
        inner.cut_log(last).await
    }
}

impl Inner {
    /// See [`IndexShard::truncate_above`]. The end of the translog and the global checkpoint must
    /// not move concurrently.
    pub(crate) async fn cut_log(self: &Arc<Self>, last: SeqNo) -> Result<()> {
        let end = self.log.max_seq_no();
        if last >= end {
            return Ok(());
        }
        let owned = self.clone();
        let cut = blocking::run(move || owned.truncate(last)).await;
        match &cut {
            Err(error) if !matches!(error, tandem_common::Error::HistoryMismatch { .. }) => {
                self.fail(error.clone())
            }
            Err(_) => {}
            Ok(()) => {
                log::info!(shard = %self.shard, last = last.0, end = end.0, "translog truncated")
            }
        }
        cut
    }

    fn truncate(&self, last: SeqNo) -> Result<()> {
        self.tracker.lock().unconfirm_above(last);

        let mut documents = HashMap::new();
        // Held operations are not in the version map, so there is nothing to restore for them.
        let held_from = self.sequencer.lock().held_from;
        let entered = held_from.map_or_else(|| self.log.max_seq_no(), |from| SeqNo(from.0 - 1));
        self.visit_log(last.next(), entered, |id, _| {
            documents.insert(id.to_owned(), None);
        })?;

        self.log.truncate_above(last)?;

        // Each affected document returns to its last remaining version in the translog.
        let from = self
            .log
            .recent_from()
            .min(self.searcher.load().checkpoint.next())
            .max(self.log.lowest());
        if !documents.is_empty() {
            self.visit_log(from, last, |id, version| {
                if let Some(before) = documents.get_mut(id) {
                    *before = Some(version);
                }
            })?;
        }

        self.sequencer.lock().undo(last, &documents, clock::now());
        self.tracker.lock().cut(SELF, last);
        let cuts = self.log.cuts();
        self.progress.send_modify(|progress| {
            progress.cuts = cuts;
            progress.written = progress.written.min(last);
            progress.local = progress.local.min(last);
            progress.confirmed = progress.confirmed.min(last);
            progress.assert_ordered();
        });
        Ok(())
    }

    /// Calls `visit` with the document id and version of each operation in `from..=to`. Blocking.
    fn visit_log(
        &self,
        from: SeqNo,
        to: SeqNo,
        mut visit: impl FnMut(&str, Version),
    ) -> Result<()> {
        let mut next = from;
        while next <= to {
            let operations = self.log.read(next, to, READ_STEP_BYTES)?;
            let Some(end) = operations.last().map(|operation| operation.seq_no) else {
                break;
            };
            for operation in &operations {
                visit(&operation.id, Version::of(operation));
            }
            next = end.next();
        }
        Ok(())
    }
}
