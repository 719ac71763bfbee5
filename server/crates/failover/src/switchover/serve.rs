//! Serves `Region.Operate`.

use super::{change, full_disk, handover, rebuilt, switch};
use crate::admin::prerequisites;
use crate::election::replaced_leader;
use crate::group::metadata::loading;
use crate::group::{force_merge, standby, synchronous};
use crate::observe::readiness::{self, preflights};
use crate::peers::calls::{self, Call, Replacement, Request as _, Status};
use crate::peers::pair::PairCall;
use crate::peers::{losses, split_brain};
use crate::recovery::{deleted, lost_writes};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::Arc;
use tandem_common::{Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_indices::history::guard::Follower;
use tandem_proto::region as wire;
use tandem_state::ClusterState;
use tandem_state::DiskFault;
use tandem_state::command::operations::Progress;
use tandem_state::definitions::Digests;
use tandem_state::groups::{Group, Peer};
use tandem_state::operations::{Kind, Operation, Outcome, Step};

/// The largest call that is read. A handover is stored, so this also bounds what a follower adds to
/// the cluster state.
const CALL_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Serves the operations on a pair. They build on this module, so they are handed in.
type PairHandler =
    for<'a> fn(&'a CcrServices, &'a Context, &'a Peer, PairCall) -> BoxFuture<'a, Result<Bytes>>;

/// Serves a call of another cluster.
///
/// # Errors
/// The call is meant for another cluster, the caller may not make it, or it fails.
#[tandem_common::boxed]
pub(crate) async fn answer_operate(
    services: &CcrServices,
    context: &Context,
    request: wire::OperateRequest,
    for_pair: PairHandler,
) -> Result<wire::OperateResponse> {
    let Subject::RemoteCluster { uuid, name } = &context.subject else {
        return Err(Error::illegal_argument(
            "the leader and the follower must be different clusters",
        ));
    };
    let caller = Peer {
        uuid: uuid.clone(),
        name: name.clone(),
    };

    // Lost writes are documents, which may be as large as any message.
    let has_documents = request.call.starts_with(b"{\"ReplayLost\":");
    let call = if has_documents || request.call.len() <= CALL_BYTES_MAX {
        serde_json::from_slice(&request.call).ok()
    } else {
        None
    };
    let call = call.ok_or_else(|| {
        Error::illegal_argument("a message about a replication operation cannot be read")
    })?;

    // Each cluster acts on what the other says, so nothing is answered from a stale state. But the
    // report that names a disk which holds up Raft cannot wait for Raft.
    let cluster = &services.cluster;
    let reports_outage = matches!(call, Call::GetSiteReport(..))
        && cluster.disk_fault().is_some_and(DiskFault::is_outage);
    let state = cluster
        .unless_withdrawn(async {
            if reports_outage {
                Ok(cluster.state())
            } else {
                cluster.read_index(context).await
            }
        })
        .await??;

    if request.cluster_uuid != state.cluster_uuid {
        let name = &state.cluster_name;
        let uuid = &state.cluster_uuid;
        return Err(Error::illegal_argument(format!(
            "the connection leads to cluster [{name}/{uuid}] now, not to [{}]",
            request.cluster_uuid
        )));
    }
    Ok(wire::OperateResponse {
        reply: answer(services, context, &state, &caller, call, for_pair).await?,
    })
}

async fn answer(
    services: &CcrServices,
    context: &Context,
    state: &Arc<ClusterState>,
    caller: &Peer,
    call: Call,
    for_pair: PairHandler,
) -> Result<Bytes> {
    match call {
        Call::GetDigests(role) => {
            Follower::of(&services.access, context, &role, &[])?.require_definitions()?;
            calls::GetDigests::reply(&Digests::of(state))
        }
        Call::GetTemplateDigests(role) => {
            Follower::of(&services.access, context, &role, &[])?.require_definitions()?;
            calls::GetTemplateDigests::reply(&Digests::without_node_filters(state))
        }
        Call::GetStandbyDigests(role) => {
            let group = standby_group(services, context, state, caller, &role)?;
            calls::GetStandbyDigests::reply(
                &standby::definitions(state, group).await?.without_contents(),
            )
        }
        Call::GetUnloadableFiles(role, paths) => {
            let group = standby_group(services, context, state, caller, &role)?;
            calls::GetUnloadableFiles::reply(
                &loading::unloadable_files(services, state, group, paths).await?,
            )
        }
        Call::GetNeeds(role) => {
            let group = standby_group(services, context, state, caller, &role)?;
            calls::GetNeeds::reply(
                &preflights::needs_of_standby(services, context, state, group).await?,
            )
        }
        Call::RunPreflights(role, asked) => calls::RunPreflights::reply(
            &preflights::run_for_follower(services, context, state, &role, &asked).await?,
        ),
        Call::GetReadiness(group) => {
            calls::GetReadiness::reply(&readiness::answer_leader(services, caller, &group).await?)
        }
        Call::GetSiteReport(group, purpose) => calls::GetSiteReport::reply(
            &crate::observe::pair_status::answer_peer(services, caller, &group, purpose).await?,
        ),
        Call::RestoreOnLeader(role, command, user) => {
            standby_group(services, context, state, caller, &role)?;
            calls::RestoreOnLeader::reply(
                &deleted::restore_for_standby(services, context, command, user).await?,
            )
        }
        Call::ReportLosses(role, revocations) => {
            let group = standby_group(services, context, state, caller, &role)?;
            calls::ReportLosses::reply(
                &losses::answer_former_leader(services, context, state, group, revocations).await?,
            )
        }
        Call::StandbyStops(group) => calls::StandbyStops::reply(
            &synchronous::requests::announce_shutdown(services, state, caller, &group).await?,
        ),
        Call::CompareSplits(report) => calls::CompareSplits::reply(
            &split_brain::answer(services, context, caller, report).await?,
        ),
        Call::ReplayLost(batch) => {
            calls::ReplayLost::reply(&lost_writes::answer(services, context, *batch).await?)
        }
        Call::Describe(group) => calls::Describe::reply(&rebuilt::describe(
            services, context, state, caller, &group,
        )?),
        Call::GetMissing(wanted) => calls::GetMissing::reply(
            &prerequisites::missing_on_leader(services, context, caller, &wanted).await?,
        ),
        Call::Remember(definition) => calls::Remember::reply(
            &rebuilt::remember(services, context, state, caller, definition).await?,
        ),
        Call::Replace(Replacement {
            group,
            credentials,
            is_dry_run,
        }) => {
            if rebuilt::check_replace(services, context, state, caller, &group, &credentials)
                .await?
                && !is_dry_run
            {
                rebuilt::replace(services, state, caller, &group).await?;
            }
            calls::Replace::reply(&())
        }
        Call::BeginHandover(asked) => {
            let id = asked.id.clone();
            let warning =
                full_disk::handover_warning(services, state, &asked.scope, &caller.name).await;
            // A repeated call finds the operation stored, and only returns its status.
            if state.operations.get(&id).is_err() {
                handover::begin(services, context, state, caller, *asked).await?;
            }
            calls::BeginHandover::reply(&match id.is_empty() {
                true => warning.map(|detail| Status {
                    outcome: None,
                    detail,
                    is_ready: false,
                    is_abandoned: false,
                    is_leader_full: true,
                }),
                false => Some(status(&services.cluster.state(), caller, &id)?),
            })
        }
        Call::GetStopped(id) => calls::GetStopped::reply(
            &handover::stopped(services, state, shared(state, caller, &id)?).await?,
        ),
        Call::Release(id) => {
            let operation = shared(state, caller, &id)
                .map_err(|error| handover::given_up(error.to_string()))?;
            match operation.step() {
                Some(Step::HandOver) => {
                    change(services, operation, Progress::Advance(None)).await?
                }
                Some(Step::StopWrites) => {
                    return Err(Error::illegal_argument("writes have not stopped yet"));
                }
                _ => {}
            }
            calls::Release::reply(&status(&services.cluster.state(), caller, &id)?)
        }
        Call::Abandon(id) => {
            if let Some(operation) = shared(state, caller, &id)
                .ok()
                .filter(|operation| operation.is_fence())
            {
                change(services, operation, Progress::Stop(Outcome::Cancelled)).await?;
            }
            calls::Abandon::reply(&())
        }
        Call::MergeOnStandby(merge) => calls::MergeOnStandby::reply(
            &force_merge::answer(services, state, caller, merge).await?,
        ),
        Call::GetForks(name) => {
            let group = state.standby_group().filter(|group| {
                group.name == name && !group.is_followed() && group.peer.uuid == caller.uuid
            });
            let group = group.ok_or_else(|| {
                Error::illegal_argument(format!(
                    "this cluster has not replaced cluster [{}]",
                    caller.name
                ))
            })?;
            calls::GetForks::reply(&replaced_leader::forks(services, state, group).await?)
        }
        Call::OperatePair(call) => for_pair(services, context, caller, *call).await,
        Call::GetStatus(id) => calls::GetStatus::reply(&status(state, caller, &id)?),
    }
}

/// Returns the group through which the caller is the standby of this cluster.
fn standby_group<'a>(
    services: &CcrServices,
    context: &Context,
    state: &'a ClusterState,
    caller: &Peer,
    role: &str,
) -> Result<&'a Group> {
    let group = state
        .standby_group()
        .filter(|group| !group.is_followed() && group.peer.uuid == caller.uuid);
    let group = group.ok_or_else(|| {
        Error::illegal_argument(format!(
            "cluster [{}] is not the leader's standby",
            caller.name
        ))
    })?;
    standby::check_caller(
        services,
        state,
        group,
        &Follower::of(&services.access, context, role, &[])?,
    )?;
    Ok(group)
}

/// Returns an operation that the caller is the other cluster of.
fn shared<'a>(state: &'a ClusterState, caller: &Peer, id: &str) -> Result<&'a Arc<Operation>> {
    let unknown = || Error::ResourceNotFound {
        reason: format!(
            "cluster [{}] does not know replication operation [{id}]",
            state.cluster_name
        ),
    };
    state
        .operations
        .get(id)
        .ok()
        .filter(|operation| operation.peer.uuid == caller.uuid)
        .ok_or_else(unknown)
}

fn status(state: &ClusterState, caller: &Peer, id: &str) -> Result<Status> {
    let operation = shared(state, caller, id)?;
    let is_ready = match operation.kind {
        Kind::Handover => operation.has_done(Step::StopWrites),
        _ => {
            operation.has_done(Step::Promote)
                || (operation.outcome.is_some() && switch::is_promoted(state, operation))
        }
    };
    let is_abandoned = operation.kind != Kind::Handover && switch::is_abandoned(state, operation);
    let is_leader_full = operation.report.is_leader_full;
    Ok(Status {
        outcome: operation.outcome.clone(),
        detail: operation.detail.clone(),
        is_ready,
        is_abandoned,
        is_leader_full,
    })
}
