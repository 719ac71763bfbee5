//! Decides how well the data are protected. Every route, metric, alert, command and page prints
//! what is decided here.
//!
//! - *What it is*: pure functions. [`assess`] turns the committed state and timed [`Observations`]
//!   into the [`Assessment`] of a group, and [`pair::combine`] joins those of two clusters. A route
//!   that needs only one part, such as the health check of a load balancer, calls the function
//!   behind that part.
//! - *Types to know*: [`Assessment`], [`Observations`], [`site::SiteReport`].
//! - **Invariants**: a good verdict needs evidence. Leases, votes and acknowledgements never read
//!   an assessment. It calls the code that they decide by, so "unknown" cannot hold back a
//!   failover.
//! - *How it fails*: it does not. An observation that is missing or old gives "unknown".
//! - *How it is tested*: by tables, and by the model checker in `failover`, which compares each
//!   verdict with what is true.

pub mod activity;
pub mod coverage;
pub mod data_loss;
mod disks;
pub mod election;
mod events;
pub mod faults;
pub mod findings;
pub mod fitness;
mod former_leader;
mod headline;
pub mod labels;
pub mod leadership;
pub mod lost_writes;
mod merge;
pub mod observations;
pub mod pair;
mod placement;
pub mod preflight;
pub mod problems;
pub mod replica;
pub mod site;
mod split_aliases;
pub mod sync;

pub use events::was_promoted_losslessly;

use election::{LeadStatus, Takeover};
use findings::Findings;
use leadership::Leadership;
use observations::Observations;
use replica::Replicas;
use sync::GroupSynchronous;
use tandem_api::problem::{Problem, Severity};
use tandem_api::protection::{DataLoss, GroupProtection, Health};
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// How a group stands, as one of its two clusters can tell.
#[derive(Clone, Debug)]
pub struct Assessment {
    pub leadership: Leadership,
    /// Whether a block on the whole cluster refuses writes.
    is_read_only: bool,
    /// On the follower: the state of each index.
    pub replicas: Replicas,
    pub sync: Option<GroupSynchronous>,
    /// The view of the voters, if the group has failover.
    pub election: Option<LeadStatus>,
    /// On the follower: whether it would take over by itself.
    pub failover: Takeover,
    /// What would be lost if the leader were lost now.
    pub data_loss: DataLoss,
    /// On the follower: what would be missing after a promotion.
    pub readiness: Option<Findings>,
    /// What is wrong with replication and failover.
    pub problems: Vec<Problem>,
}

/// Assesses a group, on either side.
pub fn assess(state: &ClusterState, group: &Group, seen: &Observations<'_>) -> Assessment {
    let leadership = leadership::assess(state, group, seen.lease);
    let election = election::assess(
        state,
        group,
        seen.lease,
        seen.election.clone(),
        seen.now_millis,
    );
    let failover = election::outlook(election.as_ref());
    let sync = sync::assess(state, group, &seen.links);

    let mut replicas = Replicas::default();
    let mut readiness = None;
    let data_loss = if group.is_followed() {
        replicas = replica::assess_members(
            state,
            group,
            seen.leader_indices(group),
            &seen.streams,
            seen.lag_max,
        );
        replica::add_split_aliases(&mut replicas, state, group, seen.leader_indices(group));
        readiness = Some(findings::for_group(
            state,
            group,
            seen,
            &replicas,
            sync.as_ref(),
            &failover,
        ));
        data_loss::on_follower(state, group, seen, &replicas, &failover)
    } else {
        data_loss::on_leader(state, group, leadership, &seen.links)
    };

    let is_read_only = !state.global_blocks().is_empty();
    let mut assessment = Assessment {
        leadership,
        is_read_only,
        replicas,
        sync,
        election,
        failover,
        data_loss,
        readiness,
        problems: Vec::new(),
    };
    assessment.problems = problems::find(state, group, seen, &assessment);
    assessment
}

impl Assessment {
    /// Whether this cluster acknowledges writes itself.
    pub fn takes_writes(&self) -> bool {
        self.leadership == Leadership::Leading
            && !self.is_read_only
            && !self
                .sync
                .as_ref()
                .is_some_and(|sync| sync.blocks_all_writes)
    }

    /// Returns `tandem.protection` of the group's status.
    pub fn summary(&self) -> GroupProtection {
        let health = match self.problems.iter().map(|problem| problem.severity).max() {
            None | Some(Severity::Note) => Health::Ok,
            Some(_)
                if self
                    .problems
                    .iter()
                    .all(|problem| problem.kind.traits().ends_by_itself) =>
            {
                Health::Pending
            }
            Some(Severity::Warning) => Health::Warning,
            Some(Severity::Unknown) => Health::Unknown,
            Some(Severity::Critical) => Health::Critical,
        };
        GroupProtection {
            health,
            takes_writes: self.takes_writes(),
            data_loss: self.data_loss.clone(),
            problems: self.problems.clone(),
        }
    }
}
