//! Asks a cluster for the status of its pair.

use super::API;
use crate::client::{Client, decode};
use crate::protection::{Phase, ProtectionStatus};
use crate::replication::{ReplicationState, StatusJson};
use tandem_common::Result;

impl ProtectionStatus {
    /// Fetches the status; `None` from a server without this route, such as OpenSearch.
    ///
    /// # Errors
    /// The request fails.
    #[tandem_common::boxed]
    pub async fn fetch(client: &dyn Client) -> Result<Option<ProtectionStatus>> {
        let path = format!("{API}/_protection/_status");
        let body = client.fetch("GET", &path, None).await?;
        // Such a server takes `_protection` for the name of an index.
        if decode::<StatusJson>(&path, &body)
            .is_ok_and(|index| index.status == ReplicationState::NotInProgress)
        {
            return Ok(None);
        }
        decode(&path, &body).map(Some)
    }

    /// As [`Self::fetch`], and also `None` if the cluster is in no pair.
    ///
    /// # Errors
    /// The request fails.
    pub async fn fetch_if_paired(client: &dyn Client) -> Result<Option<Self>> {
        Ok(Self::fetch(client)
            .await?
            .filter(|status| status.group.is_some()))
    }

    /// Whether the pair is in a phase of its normal recovery, in which writes are taken or only
    /// paused.
    pub fn is_recovering(&self) -> bool {
        matches!(
            self.phase,
            Some(Phase::SwitchingOver | Phase::Rejoining | Phase::CatchingUp | Phase::FailedOver)
        ) && (self.phase == Some(Phase::SwitchingOver) || self.leader.takes_writes == Some(true))
    }

    /// Whether another cluster has taken over from `former`, and each time with every acknowledged
    /// write. Writes that `former` has set aside are then not called lost.
    pub fn was_succeeded_losslessly(&self, former: &str) -> bool {
        let mut successions = self
            .events
            .iter()
            .filter(|event| event.leader != former)
            .peekable();
        successions.peek().is_some() && successions.all(|event| event.lossless)
    }

    /// Whether this is the name of the pair's group.
    pub fn is_about(&self, group: &str) -> bool {
        self.group.as_deref() == Some(group)
    }
}
