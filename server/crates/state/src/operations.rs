//! The persistent state of switchovers, failbacks and rejoins.
//!
//! An [`Operation`] is a list of steps and a position in it. A switch has one in each cluster,
//! under the same id. The old leader's is the *handover*, and its fence is derived from its
//! position, so an operation that has ended cannot leave one behind.

use super::groups::{AloneAfter, Group, GroupOptions, Peer};
use super::lead::LEAD_BLOCK;
use super::{ClusterState, DeltaOutcome, FollowRule, UseRoles};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::error::BlockReason;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result, Subject};

/// The id of the block on indices outside groups while they are handed over.
pub const HANDOVER_BLOCK: u32 = 1002;

/// The operations of this cluster, and what it keeps for those of other clusters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Operations {
    /// The running operations and the latest that have ended, oldest first.
    pub all: Vec<Arc<Operation>>,
    /// The clusters that may take indices over once, by UUID.
    pub consents: BTreeMap<String, Consent>,
    /// The groups that other clusters follow, oldest first, each with the name of its cluster. A
    /// rebuilt cluster gets them back.
    pub definitions: Vec<(String, Arc<Definition>)>,
}

/// One operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Operation {
    /// The id; empty for a plan.
    pub id: String,
    /// What was asked for.
    pub kind: Kind,
    /// The indices that it acts on.
    pub scope: Scope,
    /// The other cluster.
    pub peer: Peer,
    /// The connection to it.
    pub alias: String,
    /// Its connection to this cluster, if the request named one.
    pub peer_alias: Option<String>,
    /// Whose permissions the steps run with.
    pub subject: Subject,
    /// How long writes may be stopped.
    pub drain_timeout: Duration,
    /// How long any other step may wait.
    pub catch_up_timeout: Duration,
    /// The steps, in order.
    pub steps: Vec<Step>,
    /// How many of them are done.
    pub position: usize,
    /// What the current step waits for.
    pub detail: String,
    /// What the operator should know before it runs.
    pub warnings: Vec<String>,
    /// What the steps have found.
    pub report: Report,
    /// How it ends. No step runs once this is set.
    pub outcome: Option<Outcome>,
    /// When it began, in epoch milliseconds.
    pub started_millis: i64,
    /// When it ended. That is after the other cluster was told the outcome, if it could be reached.
    pub ended_millis: Option<i64>,
}

/// The kind of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// This cluster, a follower, takes the lead.
    Switchover,
    /// It follows, and then takes the lead.
    Failback,
    /// It follows.
    Rejoin,
    /// It gives the lead to its follower.
    Handover,
}

/// One step. Each can be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// The leader puts this cluster in the place of the follower that was lost.
    ReplacePeer,
    /// This cluster starts to follow. In a handover, once the other is promoted.
    Follow,
    /// Waits until it is close behind.
    CatchUp,
    /// Waits until a synchronous group is complete and, with failover, this cluster is an in-sync standby.
    Protect,
    /// The leader takes no more writes.
    StopWrites,
    /// Waits until this cluster has all of them.
    Drain,
    /// The old leader waits for that. Until this step is done it may take writes again without
    /// asking.
    HandOver,
    /// This cluster is promoted. From here on the operation only goes forward.
    Promote,
    /// Waits for the rest of the handover.
    Reverse,
}

/// How an operation ends.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Outcome {
    /// All steps are done.
    Done,
    /// A step cannot be done.
    Failed(Error),
    /// An operator has cancelled it.
    Cancelled,
}

/// The indices of an operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Scope {
    /// A group.
    Group(Arc<Definition>),
    /// Indices outside groups.
    Indices(Arc<Pairs>),
}

/// What a cluster needs to follow a group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Definition {
    /// Its name, rule, options and promotions. Aliases in it are those of the cluster that it came
    /// from.
    pub group: Group,
    /// The witness, if it has failover.
    pub witness: Option<Peer>,
}

/// Indices outside groups, and how they are followed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Pairs {
    /// The indices.
    pub pairs: Vec<Pair>,
    /// The roles of new replications.
    pub roles: Option<UseRoles>,
    /// Whether the auto-follow rules between the two clusters change direction too.
    pub with_rules: bool,
}

/// An index in both clusters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pair {
    /// Its name in this cluster.
    pub here: String,
    /// Its name in the other.
    pub there: String,
    /// How it comes to follow.
    pub start: Start,
}

/// How an index comes to follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Start {
    /// It follows already.
    Following,
    /// It exists, and takes the leader's state.
    DeltaResync,
    /// It is copied.
    Bootstrap,
}

/// What the steps of an operation have found.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The delta resyncs that made shards follow, by index.
    pub resynced: BTreeMap<String, Vec<(u32, DeltaOutcome)>>,
    /// Outside groups, the write index of each alias. Followers do not have these flags.
    pub write_indices: BTreeMap<String, String>,
    /// Outside groups, the report of the promotion.
    pub promotion: Option<serde_json::Value>,
    /// Whether the old leader of a switchover had a full disk when it stopped its writes, so that
    /// it will not be in sync afterwards.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_leader_full: bool,
}

/// A user's consent to one handover.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Consent {
    /// The names or patterns of the indices.
    pub patterns: Vec<String>,
    /// The user, whose permissions the handover runs with.
    pub subject: Subject,
    /// When it expires, in epoch milliseconds.
    pub until_millis: i64,
}

impl Kind {
    /// Returns the name in the REST API.
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Switchover => "switchover",
            Kind::Failback => "failback",
            Kind::Rejoin => "rejoin",
            Kind::Handover => "handover",
        }
    }
}

impl Definition {
    /// Returns the definition of a group of `state`.
    pub fn of(state: &ClusterState, group: &Group) -> Self {
        let rule = FollowRule {
            paused: false,
            user: None,
            ..FollowRule::clone(&group.rule)
        };
        let witness = if group.options.failover.is_some() {
            state.leads.record(&group.name)
        } else {
            None
        };
        // The clusters tell each other `alone_after` by themselves. A copy of it here would only
        // grow stale.
        let options = GroupOptions {
            alone_after: AloneAfter::default(),
            ..group.options.clone()
        };
        let name = group.name.clone();
        let promotions = group.promotions;
        let group = Group {
            name,
            rule: Arc::new(rule),
            options,
            promotions,
            ..Group::default()
        };
        Self {
            group,
            witness: witness.map(|record| record.terms.witness.clone()),
        }
    }
}

impl Scope {
    /// The name of the group, if it is one.
    pub fn group(&self) -> Option<&str> {
        match self {
            Scope::Group(definition) => Some(&definition.group.name),
            Scope::Indices(_) => None,
        }
    }

    /// Returns the pattern of the group, or the names of the indices, as permissions are checked on
    /// them.
    pub fn names(&self) -> Vec<String> {
        match self {
            Scope::Group(definition) => vec![definition.group.local_pattern()],
            Scope::Indices(indices) => indices.pairs.iter().map(|pair| pair.here.clone()).collect(),
        }
    }

    /// The roles that followers run under.
    pub fn roles(&self) -> Option<&UseRoles> {
        match self {
            Scope::Group(definition) => definition.group.rule.roles.as_ref(),
            Scope::Indices(indices) => indices.roles.as_ref(),
        }
    }

    /// Whether it has the index `name` of the leader `state`, or would have a new index of that
    /// name.
    pub fn covers(&self, state: &ClusterState, name: &str) -> bool {
        match (self, state.indices.get(name)) {
            (Scope::Group(definition), Some(index)) => definition.group.covers(index),
            (Scope::Group(definition), None) => {
                definition.group.covers_name(name) && !state.is_drill_name(name)
            }
            (Scope::Indices(indices), _) => indices.pairs.iter().any(|pair| pair.here == name),
        }
    }

    /// Whether both act on one group or index.
    pub fn overlaps(&self, other: &Scope) -> bool {
        match (self, other) {
            (Scope::Indices(one), Scope::Indices(other)) => one
                .pairs
                .iter()
                .any(|one| other.pairs.iter().any(|pair| pair.here == one.here)),
            _ => self.group() == other.group(),
        }
    }
}

impl Operation {
    /// The step to run; `None` once the outcome is known.
    pub fn step(&self) -> Option<Step> {
        if self.outcome.is_some() {
            return None;
        }
        self.steps.get(self.position).copied()
    }

    /// Whether a step is done.
    pub fn has_done(&self, step: Step) -> bool {
        self.steps
            .iter()
            .take(self.position)
            .any(|done| *done == step)
    }

    /// Whether the promotion may be under way, so that neither cluster may give up by itself.
    pub fn is_committed(&self) -> bool {
        self.step()
            == Some(if self.kind == Kind::Handover {
                Step::Follow
            } else {
                Step::Promote
            })
    }

    /// Whether it stops the writes of this cluster.
    pub fn is_fence(&self) -> bool {
        self.kind == Kind::Handover && self.outcome.is_none() && !self.has_done(Step::Follow)
    }
}

impl Operations {
    /// Whether nothing is stored.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty() && self.consents.is_empty() && self.definitions.is_empty()
    }

    /// Looks up an operation.
    ///
    /// # Errors
    /// `resource_not_found_exception`.
    pub fn get(&self, id: &str) -> Result<&Arc<Operation>> {
        let missing = || Error::ResourceNotFound {
            reason: format!("replication operation [{id}] does not exist"),
        };
        self.all
            .iter()
            .find(|operation| operation.id == id)
            .ok_or_else(missing)
    }

    /// The operations that have not ended.
    pub fn running(&self) -> impl Iterator<Item = &Arc<Operation>> {
        self.all
            .iter()
            .filter(|operation| operation.ended_millis.is_none())
    }

    /// Refuses a second operation on the same indices.
    ///
    /// # Errors
    /// `operation_in_progress_exception`.
    pub fn refuse_overlap(&self, scope: &Scope) -> Result<()> {
        let Some(other) = self.running().find(|other| other.scope.overlaps(scope)) else {
            return Ok(());
        };
        let kind = other.kind.as_str();
        let id = &other.id;
        let reason = format!(
            "the {kind} [{id}] is running; wait for it, or cancel it with DELETE /_plugins/_replication/_operations/{id}"
        );
        Err(Error::named("operation_in_progress_exception", 409, reason))
    }

    /// Returns the group `name` as the cluster called `follower` has last defined it.
    pub fn definition(&self, follower: &str, name: &str) -> Option<&Arc<Definition>> {
        self.definitions
            .iter()
            .find(|(cluster, one)| cluster == follower && one.group.name == name)
            .map(|(_, one)| one)
    }
}

impl ClusterState {
    /// Refuses a write to, a change of, or the creation of an index that is being handed over.
    ///
    /// # Errors
    /// For a group the block [`LEAD_BLOCK`], as when its lead moves by votes; otherwise
    /// [`HANDOVER_BLOCK`].
    pub fn refuse_fenced(&self, name: &str) -> Result<()> {
        let fence = self
            .operations
            .all
            .iter()
            .find(|operation| operation.is_fence() && operation.scope.covers(self, name));
        let Some(fence) = fence else { return Ok(()) };
        if self
            .indices
            .get(name)
            .is_some_and(|index| !self.is_leader_index(index))
        {
            return Ok(());
        }
        let (id, status, status_name, what) = match fence.scope.group() {
            Some(group) => (LEAD_BLOCK, 503, "SERVICE_UNAVAILABLE", named_group(group)),
            None => (HANDOVER_BLOCK, 403, "FORBIDDEN", "index".to_owned()),
        };
        let description = format!(
            "{what} is being handed over to cluster [{}] by operation [{}]",
            fence.peer.name, fence.id
        );
        let blocks = vec![BlockReason {
            id,
            description,
            status_name: status_name.into(),
            leader: None,
        }];
        Err(Error::ClusterBlock {
            index: Some(name.to_owned()),
            blocks,
            status,
        })
    }
}
