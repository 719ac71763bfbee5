//! Revokes clusters by their UUIDs. Removing the trust is not enough: allowlists go by names, and
//! clusters may share certificates or have none.

use crate::ClusterState;
use crate::trust::trusted_clusters;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Changes whether the cluster with a UUID is revoked.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Revocation {
    /// Ends its trust, and refuses all its calls.
    Revoke(String),
    /// Treats it like any other cluster again.
    Lift(String),
}

impl Revocation {
    pub(super) fn apply(&self, state: &mut ClusterState) {
        match self {
            // The nodes of this cluster call each other under these.
            Self::Revoke(uuid)
                if uuid.is_empty()
                    || *uuid == state.cluster_uuid
                    || *uuid == state.membership_id() => {}
            Self::Revoke(uuid) => {
                state.revoked_clusters.insert(uuid.clone());
                if trusted_clusters(state).contains_key(uuid)
                    && let Some(document) = &mut state.security
                {
                    Arc::make_mut(document).trust.clusters.remove(uuid);
                }
            }
            Self::Lift(uuid) => {
                state.revoked_clusters.remove(uuid);
            }
        }
    }
}
