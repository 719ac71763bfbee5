//! Rolls a delayed follower back: the operations above a chosen sequence number are saved to a
//! file, and then truncated. A promotion to an earlier consistent point does that, and so does a
//! follower whose leader has forked from operations that it holds.
//!
//! The file is durable before the translog changes. After a crash at any step, repeating the call
//! completes the rollback. It either rewrites the same file, or finds no operations above the
//! sequence number and leaves the file unchanged.

use super::truncation::READ_STEP_BYTES;
use crate::delta::saved::SavedFile;
use crate::seqno::Lineage;
use crate::{IndexShard, Inner, Role};
use std::path::PathBuf;
use tandem_common::blocking::{self, Lane};
use tandem_common::{Checkpoint, Error, Result, SeqNo, log, planted};

impl Inner {
    /// Writes the operations above `last` to `file` and makes it durable. Writes nothing if there
    /// are no such operations. Blocking.
    pub(crate) fn save_above(&self, last: SeqNo, file: PathBuf) -> Result<()> {
        let end = self.log.max_seq_no();
        if end <= last {
            return Ok(());
        }

        let mut saved = SavedFile::begin(
            file,
            Checkpoint {
                history: self.log.lineage().history_at(last).clone(),
                seq_no: last,
            },
        )?;
        let mut next = last.next();
        while next <= end {
            let operations = self.log.read(next, end, READ_STEP_BYTES)?;
            let missing = || {
                Error::internal(format!(
                    "{} cannot read the held operation [{next}]",
                    self.shard
                ))
            };
            next = operations.last().ok_or_else(missing)?.seq_no.next();
            operations
                .iter()
                .try_for_each(|operation| saved.add_operation(operation))?;
        }

        let Some(path) = saved.finish()? else {
            return Ok(());
        };
        log::warn!(shard = %self.shard, operations = end.0 - last.0, file = %path.display(), "rolled-back operations were saved to a file");
        Ok(())
    }
}

impl IndexShard {
    /// Saves the operations above `cut_at` to `file`, then truncates them. Committed operations
    /// stay, even above `cut_at`.
    ///
    /// The copy is inactive afterwards. Until it is opened for writes, it takes no operations from
    /// its leader and further calls do nothing. Its next activation must use a term under which no
    /// replica has been matched. Otherwise that replica would keep the truncated operations.
    ///
    /// # Errors
    /// If the file cannot be written, the translog is unchanged and the call can be repeated. A
    /// failed truncation fails the shard.
    #[tandem_common::boxed]
    pub async fn cut_back(&self, cut_at: SeqNo, file: PathBuf) -> Result<()> {
        let inner = &self.inner;
        let _turn = inner.flush_turn.lock().await;
        inner.check()?;
        if inner.sequencer.lock().cut_back {
            return Ok(());
        }

        inner.step_down(Role::Inactive)?;
        inner.set_ceiling(Some(cut_at));
        let last = cut_at.max(inner.tracker.lock().global_checkpoint());
        if last > cut_at {
            log::warn!(shard = %inner.shard, place = cut_at.0, last = last.0, "operations above the rollback point are already applied");
        }

        planted!(CutBeforeSaved, inner.cut_log(last).await?);
        let owned = inner.clone();
        blocking::run_in(Lane::Stores, move || owned.save_above(last, file)).await?;
        inner.cut_log(last).await?;
        inner.sequencer.lock().cut_back = true;
        Ok(())
    }

    /// Moves a follower into the history of `leader`, which has forked from its own after `cut_at`.
    /// Saves the operations above `cut_at` to `file`, truncates them, and durably adopts the
    /// leader's history and forks. The translog is then a prefix of the leader's, and may end
    /// before `cut_at`.
    ///
    /// The copy is inactive afterwards. Its next activation must use a term under which no replica
    /// has been matched: the match is what truncates the replicas and tells them of the fork.
    ///
    /// # Errors
    /// [`Error::HistoryMismatch`] if operations above `cut_at` are committed. Then, and if the file
    /// cannot be written, the translog is unchanged. A failed truncation fails the shard.
    #[tandem_common::boxed]
    pub async fn follow_fork(&self, leader: &Lineage, cut_at: SeqNo, file: PathBuf) -> Result<()> {
        let inner = &self.inner;
        let _turn = inner.flush_turn.lock().await;
        inner.check()?;

        inner.step_down(Role::Inactive)?;
        let committed = {
            let mut tracker = inner.tracker.lock();
            // A ceiling that rises from now on releases nothing above the fork.
            tracker.unconfirm_above(cut_at);
            tracker.global_checkpoint()
        };
        if committed > cut_at {
            let detail = format!(
                "the leader has forked there, and the operations up to [{committed}] are applied"
            );
            return Err(Error::HistoryMismatch {
                seq_no: cut_at.0,
                detail,
            });
        }

        let owned = inner.clone();
        blocking::run(move || owned.save_above(cut_at, file)).await?;
        inner.cut_log(cut_at).await?;
        inner.log.follow(leader);
        inner.store_identity().await
    }
}
