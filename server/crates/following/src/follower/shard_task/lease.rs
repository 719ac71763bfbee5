//! Renews the retention lease by which the leader keeps the operations that this shard still lacks.

use super::ShardTask;
use crate::calls;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::clock::{self, Instant};
use tandem_shard::IndexShard;
use tandem_state::ReplicationEntry;
use tokio::sync::Notify;

/// The shortest time between two renewals while operations arrive.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);

impl ShardTask {
    /// Renews the lease whenever `renewal_due` is notified. Returns `Ok` once the task's epoch has
    /// ended.
    ///
    /// This runs beside the applying of batches and not between them, because writes on the leader
    /// may wait for each batch.
    #[tandem_common::boxed]
    pub(super) async fn keep_renewing_lease(
        &self,
        entry: &ReplicationEntry,
        shard: &IndexShard,
        first_renewal: Instant,
        renewal_due: &Notify,
    ) -> Result<()> {
        let mut renewed_at = first_renewal;
        loop {
            renewal_due.notified().await;
            let earliest = renewed_at + RENEWAL_INTERVAL;
            clock::sleep(earliest.saturating_duration_since(clock::now())).await;

            if self.running_entry().is_none() {
                return Ok(());
            }
            renewed_at = self.renew_lease(entry, shard).await?;
        }
    }

    /// Moves the lease to the shard's confirmed checkpoint, and returns when the leader answered.
    pub(super) async fn renew_lease(
        &self,
        entry: &ReplicationEntry,
        shard: &IndexShard,
    ) -> Result<Instant> {
        let state = self.services.cluster.state();
        let index = state.index(&self.index)?;

        // A delayed follower sends its lineage, so that a leader that has forked can hold the lease
        // at the fork.
        let lineage = state.holds_back(index).then(|| shard.history().lineage);
        let checkpoint = shard.confirmed_checkpoint();

        calls::renew_lease(
            &self.services,
            &state,
            entry,
            index,
            self.number,
            checkpoint,
            lineage.as_ref(),
        )
        .await?;
        Ok(clock::now())
    }
}
