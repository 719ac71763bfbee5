//! Stores what another cluster has announced about itself.

use super::{Facts, UpdateClusterSettings};
use crate::ClusterState;
use crate::known_remotes::KnownRemote;
use crate::trust::trusted_clusters;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::Result;

/// Changes the addresses and the CAs of another cluster in one step.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct UpdateRemotes {
    /// The entries to store or drop, by alias.
    pub known: BTreeMap<String, Option<KnownRemote>>,
    /// The CAs that connections are pinned to.
    pub pins: Option<UpdateClusterSettings>,
    /// The UUID of a cluster and its CAs, in PEM. A cluster that is no longer trusted stays so.
    pub trusted_cas: Option<(String, String)>,
}

impl UpdateRemotes {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if let Some(pins) = &self.pins {
            pins.apply(state, facts)?;
        }
        for (alias, known) in &self.known {
            match known {
                Some(known) => state
                    .known_remotes
                    .insert(alias.clone(), Arc::new(known.clone())),
                None => state.known_remotes.remove(alias),
            };
        }
        if let Some((uuid, cas)) = &self.trusted_cas
            && trusted_clusters(state).contains_key(uuid)
            && let Some(document) = &mut state.security
            && let Some(cluster) = Arc::make_mut(document).trust.clusters.get_mut(uuid)
        {
            cluster.certificates.trusted_cas.clone_from(cas);
        }
        Ok(())
    }
}
