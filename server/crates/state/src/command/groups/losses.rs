//! The commands about what a failover has lost. They need feature level 14.

use crate::ClusterState;
use crate::lossy_rejoins::LostWriteCount;
use crate::lost_credentials::Revocation;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::IndexUuid;

/// Deals with what a failover has lost.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum LossCommand {
    /// On the new leader: repeats the revocations of the former one.
    Revoke(Vec<Revocation>),
    /// Stores the count for the rejoin of this time.
    Count(i64, LostWriteCount),
    /// The event was sent for the rejoins up to this time.
    Announce(i64),
    /// Nothing is pending any more of the rejoins up to this time.
    Settle(i64),
    /// A person does not want the lost writes in these retired indices. The indices stay.
    DiscardRetired(Vec<IndexUuid>),
}

impl LossCommand {
    pub(super) fn apply(&self, state: &mut ClusterState) {
        match self {
            LossCommand::Revoke(revocations) => {
                if state.noted_security().is_some() {
                    state.revoke(revocations);
                }
            }
            LossCommand::Count(at_millis, count) => {
                let mut rejoins = state.lossy_rejoins.iter_mut();
                if let Some(rejoin) = rejoins.find(|rejoin| rejoin.at_millis == *at_millis) {
                    rejoin.count = *count;
                }
            }
            LossCommand::Announce(until_millis) => {
                for rejoin in &mut state.lossy_rejoins {
                    rejoin.is_announced |= rejoin.at_millis <= *until_millis;
                }
            }
            LossCommand::Settle(until_millis) => {
                state
                    .lossy_rejoins
                    .retain(|rejoin| rejoin.at_millis > *until_millis);
            }
            LossCommand::DiscardRetired(uuids) => {
                for uuid in uuids {
                    if let Some(retired) = state.retired.get_mut(uuid) {
                        Arc::make_mut(retired).has_lost_writes = false;
                    }
                }
            }
        }
    }
}
