//! Decides whether the outcomes of a shard bulk may be acknowledged.
//!
//! A primary or a cluster can be deposed during any wait, so the checks follow the last one.

use super::admission::require_in_sync_copies;
use super::{Outcome, Writer};
use crate::RefreshPolicy;
use crate::write::followers::FollowerWait;
use crate::write::{WriteResponse, WriteResult, refresh};
use tandem_common::{Error, Result, SeqNo, log};

impl Writer<'_> {
    /// Waits for the refresh and the followers, and only then decides whether the outcomes may be
    /// acknowledged.
    pub(super) async fn finish(
        mut self,
        policy: RefreshPolicy,
        followers: Option<FollowerWait<'_>>,
    ) -> Vec<Outcome> {
        self.refresh(policy).await;

        // A conflict or a missing document reveals stored state, so it needs the same confirmation
        // as a success.
        let needs_confirmation =
            |outcome: &Result<WriteResponse>| outcome.as_ref().err().is_none_or(reveals_documents);
        if !self
            .outcomes
            .iter()
            .any(|(_, outcome)| needs_confirmation(outcome))
        {
            return self.outcomes;
        }

        if let Err(error) = self.await_acknowledgeable(followers).await {
            for (_, outcome) in &mut self.outcomes {
                if needs_confirmation(outcome) {
                    *outcome = Err(error.clone());
                }
            }
        }
        self.outcomes
    }

    /// Waits until the synchronous followers have all that the outcomes depend on. Fails if they
    /// may not be acknowledged.
    async fn await_acknowledgeable(&self, followers: Option<FollowerWait<'_>>) -> Result<()> {
        // The index may have become synchronous since the write was admitted.
        let followers =
            followers.or_else(|| FollowerWait::of_write(self.services, self.context, &self.shard));
        if let Some(followers) = &followers {
            followers.confirmed(self.highest_dependency).await?;
        }

        // The checks come after the last wait, because this primary or this cluster may have been
        // deposed during it.
        self.services
            .cluster
            .wait_for_in_sync(self.context, &self.index.name)
            .await;
        if followers.is_some() {
            self.may_acknowledge()?;
        }
        self.services.cluster.check_lead(&self.index.name)?;
        Ok(())
    }

    /// Fails unless this copy is still the primary under which the write was admitted, with a valid
    /// node lease and enough in-sync copies.
    pub(super) fn may_acknowledge(&self) -> Result<()> {
        self.services.cluster.check_lease()?;
        if self.services.indices.is_replaced(
            &(self.index.uuid.clone(), self.shard_number),
            &self.shard,
            self.primary_term,
        ) {
            return Err(Error::ShardNotReady {
                reason: format!(
                    "[{}][{}] primary shard was replaced",
                    self.index.name, self.shard_number
                ),
            });
        }
        require_in_sync_copies(&self.shard, &self.index, self.shard_number)
    }

    /// Makes the writes searchable, as far as `policy` asks for it.
    async fn refresh(&mut self, policy: RefreshPolicy) {
        if self.highest_written == SeqNo::NONE {
            return;
        }

        // The checkpoint of the last operation covers the earlier ones, so only its response names
        // the history.
        let written = self
            .outcomes
            .iter_mut()
            .filter_map(|(_, outcome)| outcome.as_mut().ok());
        if let Some(last) = written.max_by_key(|response| response.seq_no) {
            last.history = Some(self.shard.history().lineage.history_at(last.seq_no).clone());
        }

        let cluster = &self.services.cluster;
        let refreshed = refresh::everywhere(
            cluster,
            self.context,
            &self.index,
            self.shard_number,
            &self.shard,
            self.highest_written,
            policy,
        )
        .await;
        match refreshed {
            Ok(()) if policy == RefreshPolicy::Immediate => {
                for response in self
                    .outcomes
                    .iter_mut()
                    .filter_map(|(_, outcome)| outcome.as_mut().ok())
                {
                    response.forced_refresh = response.result != WriteResult::Noop;
                }
            }
            Ok(()) => {}
            // The writes are durable; only their visibility is delayed.
            Err(error) => {
                log::warn!(index = self.index.name, shard = self.shard_number, %error, "refresh after a write failed")
            }
        }
    }
}

/// Whether an error reveals the state of stored documents. That state must then be as durable as an
/// acknowledged write.
pub(super) fn reveals_documents(error: &Error) -> bool {
    matches!(
        error,
        Error::VersionConflict { .. } | Error::DocumentMissing { .. }
    )
}
