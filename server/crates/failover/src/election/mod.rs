//! Automatic failover: the tasks and calls around the protocol of [`tandem_cluster::lead`].
//!
//! The cluster manager is the voter (`voting`), and runs one task for each group that its cluster
//! may lead (`contend`). Any node can be called by another cluster (`serve`) or by a client
//! (`configure`, `promote`, `status`).

pub(crate) mod announcements;
mod ca_rotation;
mod calls;
mod configure;
mod contend;
mod copies;
pub(crate) mod dismissal;
mod leader_watch;
pub(crate) mod maintenance;
mod overload;
mod peer_condition;
mod promote;
pub(crate) mod reclaim;
mod reconnect_check;
mod rejoin_check;
mod release;
pub(crate) mod replaced_leader;
pub mod requests;
mod serve;
pub mod shutdown;
pub(crate) mod situation;
pub mod status;
mod voting;

pub use ca_rotation::{RotationRequest, rotate_ca};
pub use configure::{check, configure, reconfigure, switch_off};
pub(crate) use configure::{check_here, check_witness, is_among};
pub use copies::{describe_clones, keep, objection_type};
pub(crate) use promote::{claim, confirm};
pub(crate) use reconnect_check::check_reconnects;
pub(crate) use rejoin_check::check_rejoin;
pub(crate) use release::announce_resignation;
pub use serve::answer;
pub use status::{Leader, leader, status};
pub(crate) use status::{lease, report};
pub use tandem_cluster::lead::Clones;
pub use tandem_protection::election::{
    LeadStatus, Report, Takeover, accepted_in_sync, describe_objection,
};
pub use tandem_protection::fitness::is_ready;

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Reconciler, Result, Subject};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::lead::LeadCommand;
use tandem_state::lead::Change;

const ACTION: Action = Action("internal:replication/lead");

/// The latest report of each candidate's task and the time behind its `witness_answer_age`, by the
/// id of its record.
#[derive(Default)]
struct Reports(Mutex<BTreeMap<String, (Report, Option<clock::Instant>)>>);

impl Reports {
    fn get(&self, id: &str) -> Option<Report> {
        let (report, witness_asked) = self.0.lock().get(id).cloned()?;
        Some(Report {
            witness_answer_age: witness_asked
                .map(|asked| clock::lease_now().saturating_duration_since(asked)),
            ..report
        })
    }
}

/// Starts the task that runs the voter and the candidates whenever this node is the cluster
/// manager.
pub fn start(services: &CcrServices) {
    announcements::start(services);
    leader_watch::start(services);

    let services = services.clone();
    let mut contenders = Reconciler::restarting(&services.tasks, "lead");
    services.tasks.clone().spawn("leads", async move {
        let reconcile = |state: &ClusterState| {
            let term = if state.leads.votes.is_empty() {
                None
            } else {
                services.cluster.manager_term()
            };
            if let Some(term) = term {
                services.memory::<voting::Voters>().observe(&services, term);
            }
            let mut wanted = Vec::new();
            if term.is_some() {
                wanted.extend(
                    state
                        .leads
                        .groups
                        .iter()
                        .map(|(group, lead)| (lead.id.clone(), group.clone())),
                );
            }
            contenders.reconcile(wanted, |id, group| {
                run_contender(services.clone(), group, id.clone())
            });
            services
                .memory::<Reports>()
                .0
                .lock()
                .retain(|id, _| contenders.keys().any(|wanted| wanted == id));
            if state.leads.votes.is_empty() {
                Duration::from_secs(3600)
            } else {
                clock::until_tick()
            }
        };
        services.cluster.for_each_state(reconcile).await;
    });
}

async fn run_contender(services: CcrServices, group: String, id: String) {
    contend::run(&services, &group, &id).await;
    services.memory::<Reports>().0.lock().remove(&id);
}

fn background(limit: Duration) -> Context {
    Context::with_timeout(Subject::Node, ACTION, limit)
}

async fn commit(
    services: &CcrServices,
    context: &Context,
    id: &str,
    change: Change,
) -> Result<Arc<ClusterState>> {
    submit(
        &services.cluster,
        context,
        LeadCommand {
            id: id.to_owned(),
            change,
            witness_alias: None,
        },
    )
    .await
}

async fn submit(
    cluster: &ClusterService,
    context: &Context,
    command: LeadCommand,
) -> Result<Arc<ClusterState>> {
    cluster
        .submit(context, Command::Lead(Box::new(command)))
        .await
}
