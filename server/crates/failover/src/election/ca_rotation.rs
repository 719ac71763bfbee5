//! Replaces the generated CA. A step is taken only once all nodes have the one before, and the new
//! CA issues nothing until the other clusters have announced that they accept it.

use super::announcements::has_accepted;
use super::background;
use super::requests::{TakeRotationStep, ask_manager};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::certificates::{self, NodeCertificates};
use tandem_common::{Context, Error, NodeId, Result, log, poll_until, wait_until};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::ca_rotation::{CaRotation, RotationStep};
use tandem_state::command::Command;
use tandem_state::command::ca_rotation::RotateCa;
use tandem_state::lead::Mode;
use tandem_state::trust::trusted_clusters;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long the nodes, or the other clusters, may take to confirm a step.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(10);
const STEP_TIMEOUT: Duration = Duration::from_secs(50);

/// A step to take.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RotationRequest {
    /// The next step, or the last one again.
    pub step: RotationStep,
    /// Whether to switch although other clusters have not confirmed the new CA.
    #[serde(default)]
    pub force: bool,
}

/// Takes a step on all nodes, and returns the CAs that clients should trust from then on, in PEM.
///
/// # Errors
/// The cluster has no generated CA; the step is out of order; a node or another cluster has not
/// confirmed in time.
#[tandem_common::boxed]
pub async fn rotate_ca(services: &CcrServices, request: RotationRequest) -> Result<String> {
    ask_manager(
        services,
        &background(STEP_TIMEOUT),
        TakeRotationStep(request),
    )
    .await
}

/// On the cluster manager, which gets the announcements.
#[tandem_common::boxed]
pub(super) async fn take_step(
    services: &CcrServices,
    context: &Context,
    request: RotationRequest,
) -> Result<String> {
    let RotationRequest { step, force } = request;
    let Some(present) = services.cluster.tls().and_then(|tls| tls.authority()) else {
        return Err(Error::illegal_argument(
            "this cluster has no generated CA; certificates of your own are replaced in their files",
        ));
    };
    let state = services.cluster.read_index(context).await?;

    let stored = state.ca_rotation.as_deref();
    let due = stored.map_or(RotationStep::Start, |stored| stored.step.successor());
    let rotation = match stored {
        Some(stored) if stored.step == step => stored.clone(),
        _ if step != due => {
            return Err(Error::illegal_argument(format!(
                "the next step of the rotation is [{}]",
                due.as_str()
            )));
        }
        Some(stored) if step != RotationStep::Start => {
            await_nodes(
                services,
                context,
                &stored.authority()?.trusted_fingerprints(),
            )
            .await?;
            CaRotation {
                step,
                ..stored.clone()
            }
        }
        _ => {
            await_nodes(services, context, &present.trusted_fingerprints()).await?;
            CaRotation::start(&present)?
        }
    };

    // A repeated step commits nothing, and only waits for the nodes again.
    let authority = rotation.authority()?;
    if step == due {
        if step == RotationStep::Switch && !force {
            await_clusters(services, &state, authority.fingerprint()).await?;
        }
        services
            .cluster
            .submit(context, Command::RotateCa(RotateCa(Arc::new(rotation))))
            .await?;
        log::info!(
            step = step.as_str(),
            issuer = authority.fingerprint(),
            "the rotation of the CA has taken a step"
        );
    }

    await_nodes(services, context, &authority.trusted_fingerprints()).await?;
    Ok(authority.own().certificate.clone())
}

/// Waits until every node trusts exactly these CAs, and has a certificate from the first.
#[tandem_common::boxed]
async fn await_nodes(services: &CcrServices, context: &Context, cas: &[String]) -> Result<()> {
    poll_until(
        POLL_INTERVAL,
        CONFIRM_TIMEOUT,
        || check_nodes(services, context, cas),
        Result::is_ok,
    )
    .await
}

#[tandem_common::boxed]
async fn check_nodes(services: &CcrServices, context: &Context, cas: &[String]) -> Result<()> {
    let state = services.cluster.state();
    let ids: Vec<NodeId> = state.nodes.keys().cloned().collect();
    let outcomes = certificates::list(services, context, &ids).await?;
    let has_them = |found: &NodeCertificates| {
        found
            .transport
            .iter()
            .skip(1)
            .map(|ca| &ca.fingerprint)
            .eq(cas)
    };
    let behind = state
        .nodes
        .values()
        .zip(&outcomes)
        .filter(|(_, outcome)| !outcome.as_ref().is_ok_and(has_them));
    let names: Vec<&str> = behind.map(|(node, _)| node.name.as_str()).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "the nodes [{}] do not answer, or use other CAs than they should. See their logs and `tandem certs list`, and repeat the step",
        names.join(", ")
    )))
}

#[tandem_common::boxed]
async fn await_clusters(
    services: &CcrServices,
    state: &ClusterState,
    fingerprint: &str,
) -> Result<()> {
    let others = connected_clusters(state);
    wait_until(POLL_INTERVAL, CONFIRM_TIMEOUT, || {
        others
            .keys()
            .all(|uuid| has_accepted(services, uuid, fingerprint))
    })
    .await;
    let names: Vec<&str> = others
        .iter()
        .filter(|(uuid, _)| !has_accepted(services, uuid, fingerprint))
        .map(|(_, name)| name.as_str())
        .collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "the clusters [{}] have not confirmed the new CA, and would refuse this one. Those of a replication group confirm it once they \
         are reachable and upgraded. Give it to any others yourself, and then set [force]",
        names.join(", ")
    )))
}

/// Returns the names of the clusters that check this one's certificates, by UUID. Pure.
fn connected_clusters(state: &ClusterState) -> BTreeMap<String, String> {
    let mut all: BTreeMap<String, String> = trusted_clusters(state)
        .iter()
        .map(|(uuid, cluster)| (uuid.clone(), cluster.name.clone()))
        .collect();
    all.extend(
        state
            .groups
            .values()
            .map(|group| (group.peer.uuid.clone(), group.peer.name.clone())),
    );
    for vote in state
        .leads
        .votes
        .values()
        .filter(|vote| vote.record.terms.mode != Mode::Off)
    {
        all.extend(
            vote.record
                .voters()
                .map(|voter| (voter.uuid.clone(), voter.name.clone())),
        );
    }
    all.remove(&state.cluster_uuid);
    all
}
