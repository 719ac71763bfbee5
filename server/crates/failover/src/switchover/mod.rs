//! Switchover, failback and rejoin, each as one operation that is stored in the cluster state.
//!
//! A request is checked against both clusters and turned into steps (`plan`), which run as a
//! workflow (`steps`). The cluster that is to lead runs `follow` and `switch`; it calls the leader
//! (`serve`), which runs its own half of a switch (`handover`), or makes room for a rebuilt cluster
//! (`rebuilt`).
//!
//! No acknowledged write is lost: the leader's fence holds from before the last write is counted
//! until the leader follows. The leader lifts it by itself only before it has agreed to the
//! promotion, and afterwards only when it is told that none will happen.

mod api;
mod follow;
mod full_disk;
mod handover;
mod left_out;
pub(crate) mod operator;
mod plan;
mod plan_indices;
pub(crate) mod rebuilt;
mod serve;
mod steps;
mod switch;

pub use api::{allow, cancel, get, list, remembered_groups, submit_request};
pub use plan::{OperationRequest, Selection, Submitted};
pub(crate) use rebuilt::replacement_blocker;
pub(crate) use serve::answer_operate;

use std::sync::Arc;
use tandem_action::workflow;
use tandem_cluster::ClusterService;
use tandem_common::{Action, Context, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::operations::{OperationCommand, Progress};
use tandem_state::operations::{Operation, Report};

/// The action of the steps.
const ACTION: Action = Action("indices:admin/plugins/replication/index/promote[operation]");
/// The permission to put a group, or to pause a rule.
const DEFINE: &str = "cluster:admin/plugins/replication/autofollow/update";

/// A step that is done has the new report, if it has added to it.
type Attempt = workflow::Attempt<Option<Report>>;

/// Starts the background tasks.
pub fn start(services: &CcrServices) {
    workflow::start(steps::Operations(services.clone()));
    rebuilt::start(services);
}

async fn submit(cluster: &ClusterService, command: OperationCommand) -> Result<Arc<ClusterState>> {
    cluster
        .submit(
            &Context::background(ACTION),
            Command::Operation(Box::new(command)),
        )
        .await
}

/// Changes an operation, unless it has advanced since `seen`.
async fn change(services: &CcrServices, seen: &Operation, progress: Progress) -> Result<()> {
    submit(
        &services.cluster,
        OperationCommand::Change(seen.id.clone(), seen.position, progress),
    )
    .await?;
    Ok(())
}
