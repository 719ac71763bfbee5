//! Switchover, failback and rejoin, each as one operation that is stored in the cluster state.
//!
//! A request is checked against both clusters and turned into steps (`plan`). The cluster manager runs them (`driver`), so an operation
//! outlives its client, a restart and an election. The cluster that is to lead runs `follow` and `switch`; it calls the leader (`calls`,
//! `serve`), which runs its own half of a switch (`handover`), or makes room for a rebuilt cluster (`rebuilt`).
//!
//! No acknowledged write is lost: the leader's fence holds from before the last write is counted until the leader follows. The leader
//! lifts it by itself only before it has agreed to the promotion, and afterwards only when it is told that none will happen.

mod api;
mod calls;
mod driver;
mod follow;
mod full_disk;
mod handover;
mod plan;
mod plan_indices;
mod rebuilt;
mod serve;
mod switch;

pub use api::{allow, cancel, get, list, submit_request};
pub(crate) use calls::{Call, call};
pub use plan::{OperationRequest, Selection};
pub(crate) use rebuilt::refuse_empty_leader;
pub use serve::answer_operate;

use super::CcrServices;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::REGION_UNSUPPORTED;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Context, Error, Result, feature_level};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::operations::{OperationCommand, Progress};
use tandem_state::operations::{Operation, Report};

/// How often a node checks whether it has become the cluster manager, while it has anything to do as one.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// The action of the steps.
pub(crate) const ACTION: Action = Action("indices:admin/plugins/replication/index/promote[operation]");
/// The permission to put a group, or to pause a rule.
const DEFINE: &str = "cluster:admin/plugins/replication/autofollow/update";

/// What the cluster manager keeps in memory about operations.
#[derive(Default)]
pub struct OperationMemory {
    /// The ids of the operations that have a task.
    running: Mutex<BTreeSet<String>>,
    /// By followed group: the epoch whose definition was last sent to its leader, and when to send it again if that has not succeeded.
    told: Mutex<BTreeMap<String, (u64, Option<Instant>)>>,
}

/// The result of one attempt at a step.
enum Attempt {
    /// With the new report, if the step has added to it.
    Done(Option<Report>),
    /// With what it waits for.
    Waiting(String),
}

/// Starts the task that runs the operations whenever this node is the cluster manager.
pub fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("operations", async move {
        let mut states = services.cluster.watch();
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            if services.cluster.is_manager() && state.feature_level >= feature_level::SWITCHOVER {
                driver::start_missing(&services, &state);
                rebuilt::leave_definitions(&services, &state);
            }
            let limit = if state.operations.running().next().is_some() { LOOK_INTERVAL } else { rebuilt::TELL_AGAIN };
            if let Some(Err(_)) = clock::timeout(limit, states.changed()).await {
                return;
            }
        }
    });
}

/// Fails until all nodes are upgraded, with the error type of a cluster whose release has no operations.
fn require_level(state: &ClusterState, feature: &str) -> Result<()> {
    state
        .require_feature_level(feature_level::SWITCHOVER, feature)
        .map_err(|error| Error::named(REGION_UNSUPPORTED, 400, error.to_string()))
}

async fn submit(cluster: &ClusterService, command: OperationCommand) -> Result<Arc<ClusterState>> {
    cluster.submit(&Context::background(ACTION), Command::Operation(Box::new(command))).await
}

/// Changes an operation, unless it has gone on since `seen`.
async fn change(services: &CcrServices, seen: &Operation, progress: Progress) -> Result<Arc<ClusterState>> {
    submit(&services.cluster, OperationCommand::Change(seen.id.clone(), seen.position, progress)).await
}
