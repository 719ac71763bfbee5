//! Preflight checks: a cluster finds out whether it can do a piece of work, without doing it. A
//! follower and its leader run the same code, and readiness compares the outcomes.
//!
//! A preflight check stores nothing, sends no message and is counted in no statistics. Each has one
//! cause of failure if it can, so that a failure that both clusters have hides no other.

mod client_cas;
mod indices;
mod node;
#[cfg(test)]
mod not_compared;
pub(crate) mod remote_search;
mod settings;
mod stored;
mod write;

pub use indices::FileUsers;
pub use node::{destinations_of, of_snapshots, sign_in_files};
pub use tandem_ingest::preflight::databases_of;
pub use tandem_state::preflight::{About, Kind};

use crate::Services;
use crate::ask::{self, ask};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
use tandem_state::DiscoveryNode;
use tandem_state::preflight::Nodes;

/// How long a node may take for its preflight checks.
pub const NODE_LIMIT: Duration = Duration::from_secs(20);

/// One thing to try.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Preflight {
    /// What is tried.
    pub kind: Kind,
    /// The name of the index, definition, file, connection or setting; empty if the preflight check
    /// is about the cluster.
    pub subject: String,
    /// What the leader has there: the UUID of the cluster behind a connection, the value of a
    /// setting, or the UUID of a snapshot; for a remote search, its own UUID. A write that has
    /// failed has the id of its document here, and a failed `set_aside` its shard and count.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub wanted: String,
}

impl Preflight {
    /// Creates a preflight check that needs nothing of the leader.
    pub fn of(kind: Kind, subject: &str) -> Self {
        Self {
            kind,
            subject: subject.to_owned(),
            wanted: String::new(),
        }
    }
}

/// On how many of its nodes a preflight check has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Failing {
    /// On none.
    Nowhere,
    /// On some.
    Somewhere,
    /// On all.
    Everywhere,
}

/// The preflight checks that have failed, each with its extent and a reason.
pub type Failures = BTreeMap<Preflight, (Failing, String)>;

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Runs preflight checks once the node has this version of the cluster state. Returns those
    /// that fail, with the reasons.
    RunPreflights { version: u64, #[serde(rename = "trials")] preflights: Vec<Preflight> }
        -> Vec<(Preflight, String)>, "Trials/Run" => "Trials/Run" {
        node::run(services, context, version, preflights).await
    }
    /// The preflight checks that another node passes if its settings allow what those of this node
    /// allow.
    GetSettingPreflights -> Vec<Preflight>, "Trials/Settings" => "Trials/Settings" {
        Ok([settings::preflights(services), client_cas::preflights(services)].concat())
    }
}

/// Runs preflight checks, each on the nodes that would do its work.
///
/// # Errors
/// A node does not finish in time.
#[tandem_common::boxed]
pub async fn run(
    services: &Services,
    context: &Context,
    preflights: &[Preflight],
) -> Result<Failures> {
    let state = services.cluster.state();
    let here = services.cluster.local_node();
    let mut asked = Vec::new();
    for node in state.nodes.values() {
        let preflights = preflights
            .iter()
            .filter(|preflight| preflight.kind.nodes().has(node, here))
            .cloned()
            .collect();
        asked.push(ask_node(
            services,
            context,
            node,
            RunPreflights {
                version: state.version,
                preflights,
            },
        ));
    }
    let responses = tandem_common::join_all(asked).await;
    let mut failed: BTreeMap<Preflight, (usize, &str, String)> = BTreeMap::new();
    for (node, response) in state.nodes.values().zip(responses) {
        for (preflight, reason) in response? {
            failed
                .entry(preflight)
                .or_insert((0, node.name.as_str(), reason))
                .0 += 1;
        }
    }
    let mut failures = Failures::new();
    for (preflight, (count, node, reason)) in failed {
        let tried_on = state
            .nodes
            .values()
            .filter(|node| preflight.kind.nodes().has(node, here))
            .count();
        // Only the nodes that have a copy try these.
        let is_partial = count < tried_on
            && !matches!(
                preflight.kind,
                Kind::Write | Kind::FieldTypes | Kind::SetAside
            );
        let failure = if is_partial {
            (Failing::Somewhere, format!("on node [{node}]: {reason}"))
        } else {
            (Failing::Everywhere, reason)
        };
        failures.insert(preflight, failure);
    }
    Ok(failures)
}

/// Returns the preflight checks that another cluster passes if its settings allow what those of
/// this cluster's nodes allow.
///
/// # Errors
/// As [`run`].
#[tandem_common::boxed]
pub async fn of_settings(services: &Services, context: &Context) -> Result<BTreeSet<Preflight>> {
    let state = services.cluster.state();
    let mut asked = Vec::new();
    for node in state.nodes.values() {
        if Nodes::Serving.has(node, services.cluster.local_node()) {
            asked.push(ask_node(services, context, node, GetSettingPreflights));
        }
    }
    let mut preflights = BTreeSet::new();
    for response in tandem_common::join_all(asked).await {
        preflights.extend(response?);
    }
    Ok(preflights)
}

/// Bounds the local node too, and names the node in an error.
async fn ask_node<R>(
    services: &Services,
    context: &Context,
    node: &DiscoveryNode,
    request: R,
) -> Result<R::Response>
where
    R: ask::Request<Services = Services>,
{
    let response = clock::timeout(
        NODE_LIMIT,
        ask(services, context, &node.id, request, NODE_LIMIT),
    )
    .await;
    let response = response.unwrap_or_else(|| Err(node::too_slow()));
    response.map_err(|error| {
        Error::unreachable(format!(
            "node [{}] has not run its preflight checks: {error}",
            node.name
        ))
    })
}
