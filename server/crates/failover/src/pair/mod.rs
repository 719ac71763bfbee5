//! What an operator does with a pair: failover, switchover, maintenance and removal.
//!
//! Either cluster takes the request. If the work belongs in the other, it is relayed with the user,
//! and both check the permissions.

mod leader_change;
mod maintenance;
mod peer;
pub mod protect;
mod removal;
mod removal_steps;
mod serve;
mod unlink;

pub use crate::peers::pair::RunMode;
pub use serve::answer_operate;

use crate::group;
use std::sync::Arc;
use std::time::Duration;
use tandem_api::pair_operations::{
    FailoverRequest, PairOperation, RemovalRequest, SwitchoverRequest,
};
use tandem_api::problem::{Remedy, RemedyCommand};
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_following::promote::PROMOTE;
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// How long a request may take. A failover waits for a lease to expire, for the last writes, and
/// for the indices to open.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(900);

/// An operation on a pair.
#[derive(Debug)]
pub enum PairAction {
    /// The standby takes over, with or without the leader.
    Failover(FailoverRequest),
    /// The two clusters swap roles without data loss.
    Switchover(SwitchoverRequest),
    /// Suspends automatic failover for this long, or resumes it.
    Maintenance(Option<Duration>),
    /// Undoes the set-up.
    Remove(RemovalRequest),
}

/// Plans or runs an operation. It runs as a task of its own, because a client that disconnects must
/// not leave writes stopped.
///
/// # Errors
/// There is no pair; a permission is missing in either cluster; a cluster that is needed does not
/// answer; a step fails.
#[tandem_common::boxed]
pub async fn execute(
    services: &CcrServices,
    context: &Context,
    action: PairAction,
    mode: RunMode,
) -> Result<PairOperation> {
    let (sender, outcome) = tokio::sync::oneshot::channel();
    let context = Context {
        deadline: clock::now() + REQUEST_TIMEOUT,
        ..context.clone()
    };
    let services = services.clone();
    services.tasks.clone().spawn("pair-operation", async move {
        _ = sender.send(match action {
            PairAction::Failover(request) => {
                leader_change::failover(&services, &context, request, mode).await
            }
            PairAction::Switchover(request) => {
                leader_change::switchover(&services, &context, request, mode).await
            }
            PairAction::Maintenance(duration) => {
                maintenance::change(&services, &context, duration, mode).await
            }
            PairAction::Remove(request) => {
                removal::remove(&services, &context, request, mode).await
            }
        });
    });
    outcome
        .await
        .map_err(|_| Error::unreachable("the node has stopped during the operation"))?
}

/// Returns the committed state. Without a cluster manager it fails after the usual timeout, not
/// after that of the whole request.
async fn current_state(services: &CcrServices, context: &Context) -> Result<Arc<ClusterState>> {
    services
        .cluster
        .read_index(&Context::background(context.action))
        .await
}

/// Returns the group of the pair, if the user may move its leadership.
fn permitted_group<'a>(
    services: &CcrServices,
    context: &Context,
    state: &'a ClusterState,
) -> Result<&'a Group> {
    let reason = || {
        format!(
            "cluster [{}] is neither the leader nor the standby of a pair; `tandem protect` sets one up",
            state.cluster_name
        )
    };
    let group = state
        .standby_group()
        .ok_or_else(|| Error::ResourceNotFound { reason: reason() })?;
    group::require_whole(services, context, state, group, PROMOTE)?;
    Ok(group)
}

/// Returns advice with the commands to run at `cluster`, each without the leading `tandem`.
fn follow_up(advice: String, cluster: &str, uuid: &str, commands: &[String]) -> Remedy {
    let command = |words: &String| RemedyCommand {
        command: format!("tandem {words}"),
        cluster: Some(cluster.to_owned()),
        cluster_uuid: Some(uuid.to_owned()),
        cost: None,
    };
    Remedy {
        advice,
        commands: commands.iter().map(command).collect(),
    }
}
