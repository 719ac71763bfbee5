//! A witness stops trusting the clusters that it no longer votes for, because their pair was
//! removed or they were replaced.

use super::calls::{self, Call};
use super::configure::CHECK_LIMIT;
use super::{background, commit};
use crate::peers;
use crate::peers::{allowlists, revocation};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::certificates::trusted;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::settings::catalogue::WITNESS_ALLOWED_CLUSTERS;
use tandem_common::{Error, Result, Settings, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::{Command, UpdateClusterSettings};
use tandem_state::groups::Peer;
use tandem_state::lead::{Change, Mode, Record};
use tandem_state::trust::trusted_clusters;

/// How long the witness may take to say who it is.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the connection to a witness that has just answered.
pub(crate) async fn reach(services: &CcrServices, witness: &Peer) -> Result<Arc<RemoteCluster>> {
    peers::reach(services, witness, IDENTIFY_TIMEOUT).await
}

/// Tells the witness that this cluster has left. With `ended`, the record by which a quorum has
/// switched failover off, both have left.
pub(crate) async fn dismiss(
    services: &CcrServices,
    record: &Record,
    ended: Option<Arc<Record>>,
) -> Result<()> {
    let remote = reach(services, &record.terms.witness).await?;
    calls::call(
        &remote,
        &Call::Dismiss(record.id.clone(), ended),
        CHECK_LIMIT,
    )
    .await?;
    Ok(())
}

/// On the witness. A cluster stays trusted if it has a role here, or another group that this one
/// votes on.
#[tandem_common::boxed]
pub(super) async fn answer(
    services: &CcrServices,
    caller: &Peer,
    id: &str,
    ended: Option<Arc<Record>>,
) -> Result<()> {
    let context = background(CHECK_LIMIT);
    let mut state = services.cluster.read_index(&context).await?;
    let known = witnessed_record(&state, caller, id)?;
    if let Some(ended) =
        ended.filter(|ended| ended.terms.mode == Mode::Off && ended.continues(&known))
    {
        ended.check()?;
        state = commit(services, &context, id, Change::Learn(ended)).await?;
    }

    let needs_vote = |cluster: &Peer| {
        let mut active = state
            .leads
            .votes
            .values()
            .map(|vote| &vote.record)
            .filter(|record| record.terms.mode != Mode::Off);
        active.any(|record| {
            record.is_contender(&cluster.uuid) && (record.id != id || cluster.uuid != caller.uuid)
        })
    };

    // The caller comes last, so that it can repeat a call that fails half way.
    let leaving: Vec<&Peer> = [known.other(&caller.uuid), caller]
        .into_iter()
        .filter(|cluster| !needs_vote(cluster))
        .collect();
    let mut update = UpdateClusterSettings {
        persistent: Settings::new(),
        transient: Settings::new(),
    };
    if allowlists::withdraw(&state, &WITNESS_ALLOWED_CLUSTERS, &leaving, &mut update) {
        services
            .cluster
            .submit(&context, Command::UpdateClusterSettings(update))
            .await?;
    }

    for cluster in leaving {
        if trusted_clusters(&state)
            .get(&cluster.uuid)
            .is_some_and(|trusted| trusted.roles.is_empty())
        {
            trusted::remove(&services.cluster, &context, &cluster.uuid).await?;
            log::info!(
                cluster = cluster.name,
                "a cluster is no longer trusted, because its pair was removed"
            );
        }
    }
    Ok(())
}

/// Tells the witness that the other cluster of a record, which is switched off by now, was
/// replaced.
pub(crate) async fn revoke_replaced(services: &CcrServices, record: &Record) -> Result<()> {
    let remote = reach(services, &record.terms.witness).await?;
    calls::call(
        &remote,
        &Call::RevokeReplaced(record.id.clone()),
        CHECK_LIMIT,
    )
    .await?;
    Ok(())
}

/// On the witness. Another cluster cannot have a cluster revoked that still has a role, a group or
/// a vote here.
#[tandem_common::boxed]
pub(super) async fn answer_replaced(services: &CcrServices, caller: &Peer, id: &str) -> Result<()> {
    let context = background(CHECK_LIMIT);
    let state = services.cluster.read_index(&context).await?;
    let record = witnessed_record(&state, caller, id)?;
    let replaced = &record.other(&caller.uuid).uuid;
    if trusted_clusters(&state)
        .get(replaced)
        .is_some_and(|trusted| !trusted.roles.is_empty())
        || revocation::is_active_partner(&state, replaced)
    {
        return Err(Error::illegal_argument(format!(
            "cluster [{replaced}] still has a role, a group or a vote on this witness"
        )));
    }
    revocation::revoke(services, &context, replaced).await
}

fn witnessed_record(state: &ClusterState, caller: &Peer, id: &str) -> Result<Arc<Record>> {
    let is_witnessed = |record: &Arc<Record>| {
        record.is_contender(&caller.uuid) && !record.is_contender(&state.cluster_uuid)
    };
    let record = state
        .leads
        .votes
        .get(id)
        .map(|vote| Arc::clone(&vote.record))
        .filter(is_witnessed);
    record.ok_or_else(|| {
        Error::named(
            "security_exception",
            403,
            format!(
                "this cluster is not the witness of cluster [{}]",
                caller.name
            ),
        )
    })
}
