//! The part of the cluster state that a snapshot holds besides its indices. Users, roles and
//! certificates are never part of it.

use crate::command::lifecycle::{Expected, LifecycleCommand};
use crate::definitions::{Definitions, Difference, Kind, Mismatch};
use crate::facts::Facts;
use crate::{ClusterState, Templates};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::script::StoredScripts;
use tandem_common::security::User;
use tandem_common::settings::catalogue::{
    ALLOWED_FOLLOWERS, ALLOWED_FORWARDERS, ALLOWED_REQUEST_FORWARDERS, MAY_HOLD_WRITES,
    STANDBY_ALLOWED_CLUSTERS, WITNESS_ALLOWED_CLUSTERS,
};
use tandem_common::{Result, Settings};

/// Whether a setting decides who gets in, or who gets the users. Those are neither saved nor
/// replaced.
fn is_of_security(key: &str) -> bool {
    key.starts_with("plugins.security.") || key == STANDBY_ALLOWED_CLUSTERS.key
}

/// Whether a setting is a connection to another cluster, or a consent to one.
pub(super) fn is_of_peers(key: &str) -> bool {
    let consents = [
        ALLOWED_FOLLOWERS.key,
        ALLOWED_FORWARDERS.key,
        ALLOWED_REQUEST_FORWARDERS.key,
        MAY_HOLD_WRITES.key,
        WITNESS_ALLOWED_CLUSTERS.key,
    ];
    key.starts_with("cluster.remote.") || key == "console.clusters" || consents.contains(&key)
}

/// The global state of a snapshot. It is a stored format: a new field needs a default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct GlobalState {
    persistent: Settings,
    templates: Templates,
    scripts: StoredScripts,
    search_pipelines: BTreeMap<String, Arc<Value>>,
    ingest_pipelines: BTreeMap<String, Arc<Value>>,
    policies: BTreeMap<String, Policy>,
}

/// A lifecycle policy. It keeps its user, so that a restore does not widen what the policy may do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Policy {
    definition: Value,
    user: Option<User>,
}

impl GlobalState {
    /// Extracts the global state of a cluster.
    pub fn of(state: &ClusterState) -> Self {
        let policies = state.lifecycle.policies.iter();
        Self {
            persistent: filtered(&state.persistent, &|key| !is_of_security(key)),
            templates: Templates::clone(&state.templates),
            scripts: StoredScripts::clone(&state.scripts),
            search_pipelines: state.search_pipelines.clone(),
            ingest_pipelines: state.ingest_pipelines.clone(),
            policies: policies
                .map(|(id, kept)| {
                    (
                        id.clone(),
                        Policy {
                            definition: kept.definition.clone(),
                            user: kept.user.clone(),
                        },
                    )
                })
                .collect(),
        }
    }

    /// Puts the connections and consents that a cluster has now in the place of the snapshot's,
    /// which are of another time or of the other cluster of a pair. A cluster that has none takes
    /// the snapshot's, as a rebuilt one needs to.
    ///
    /// This is done before the command is submitted, so that nodes of earlier releases apply it
    /// alike.
    #[must_use]
    pub fn keeping_peers_of(mut self, state: &ClusterState) -> Self {
        let own = filtered(&state.persistent, &is_of_peers);
        if !own.is_empty()
            || state
                .transient
                .iter()
                .chain(state.configured.iter())
                .any(|(key, _)| is_of_peers(key))
        {
            self.persistent = filtered(&self.persistent, &|key| !is_of_peers(key));
            self.persistent.apply(&own);
        }
        self
    }

    /// Restores it as OpenSearch does. Persistent settings are replaced. Legacy templates and
    /// policies are added by name. Every other kind is replaced as a whole, unless the snapshot has
    /// none of it.
    pub(super) fn restore(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let mut persistent = filtered(&state.persistent, &is_of_security);
        persistent.apply(&filtered(&self.persistent, &|key| !is_of_security(key)));
        state.persistent = persistent;
        // A synchronous standby confirms every restore, since this counts as a change of the
        // definitions.
        Arc::make_mut(&mut state.templates);
        let mut held = Definitions::of_templates(&self.templates);
        held.add(Kind::Script, &self.scripts);
        held.add(Kind::SearchPipeline, &self.search_pipelines);
        held.add(Kind::IngestPipeline, &self.ingest_pipelines);
        let is_replaced = |kind: Kind| match kind {
            Kind::LegacyTemplate => false,
            // Composable templates name their components, so the two are replaced together.
            Kind::ComponentTemplate => !self.templates.composable.is_empty(),
            _ => held.names().any(|(other, _)| other == kind),
        };
        for Difference {
            kind,
            name,
            mismatch,
        } in held.differences(&Definitions::of_cluster(state))
        {
            if mismatch != Mismatch::Extra || Kind::named(&kind).is_some_and(is_replaced) {
                held.change(&kind, &name).apply(state)?;
            }
        }
        for (id, Policy { definition, user }) in self.policies.clone() {
            LifecycleCommand::PutPolicy {
                id,
                definition,
                user,
                expected: Expected::Anything,
            }
            .apply(state, facts)?;
        }
        Ok(())
    }
}

fn filtered(settings: &Settings, keep: &dyn Fn(&str) -> bool) -> Settings {
    settings
        .iter()
        .filter(|(key, _)| keep(key))
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect()
}
