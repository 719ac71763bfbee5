//! On a leader without a witness: stores what it has found out by asking its standby.

use super::stale;
use crate::ClusterState;
use crate::groups::PromotedStandby;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Stores the outcome of a question to the standby, and ends the hold on writes that began with the
/// start of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NoteStandby {
    /// The group.
    pub group: String,
    /// The UUID of the standby that was asked.
    pub standby: String,
    /// The promotions of the group, and the id of this cluster's incarnation, when it was asked.
    pub promotions: u64,
    /// See `promotions`.
    pub incarnation: u64,
    /// `None` if the standby was not promoted, or has not answered.
    pub promoted: Option<PromotedStandby>,
}

impl NoteStandby {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        // A question from before a restart must not end the hold that the restart has begun.
        let is_current = state.incarnations.current().id == self.incarnation;
        let group = state.group_mut(&self.group)?;
        if !is_current
            || group.is_followed()
            || group.peer.uuid != self.standby
            || group.promotions != self.promotions
        {
            return Err(stale(&self.group));
        }

        group.must_ask_standby = false;
        if !group.is_replaced()
            || matches!(self.promoted, Some(PromotedStandby::Successor(Some(_))))
        {
            group.promoted_standby = self.promoted;
        }
        Ok(())
    }
}
