//! Index state management: the stored policies, and the progress of each managed index.

use crate::streams::RolloverInfo;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tandem_common::IndexUuid;
use tandem_common::security::User;

/// The policies and the indices that they manage.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Lifecycle {
    /// The policies, by id.
    pub policies: BTreeMap<String, Arc<StoredPolicy>>,
    /// The managed indices. An entry may outlive its index until the next lifecycle command.
    pub managed: BTreeMap<IndexUuid, Arc<ManagedIndex>>,
    /// Indices whose policy was removed. No template attaches another.
    pub removed: BTreeSet<IndexUuid>,
    /// The leader indices whose followers a policy deleted, oldest first.
    pub deleted_leaders: VecDeque<IndexUuid>,
    /// The next sequence number of a policy or revision of a managed index.
    pub next_seq_no: u64,
}

impl Lifecycle {
    /// Keeps the numbers that this cluster gives out after a promotion above one that it has taken
    /// from its leader.
    pub(crate) fn count_on_from(&mut self, taken: Option<u64>) {
        self.next_seq_no = self
            .next_seq_no
            .max(taken.map_or(0, |taken| taken.saturating_add(1)));
    }

    /// Whether a policy deleted the follower of this leader index, so that no auto-follow rule may
    /// fetch it again.
    pub fn was_deleted(&self, leader_index: &IndexUuid) -> bool {
        self.deleted_leaders.contains(leader_index)
    }
}

/// One version of a policy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredPolicy {
    /// Its id.
    pub id: String,
    /// 1 when it is created; incremented by each update.
    pub version: u64,
    /// The sequence number of its last change.
    pub seq_no: u64,
    /// The policy with its defaults filled in, as `GET` returns it.
    pub definition: Value,
    /// The user who stored it. Indices that get it from a template are managed with this user's
    /// permissions.
    pub user: Option<User>,
}

/// An index with a policy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ManagedIndex {
    /// Changes with every update of this entry. An update names the revision that it is based on.
    pub revision: u64,
    /// The policy as it was when it was attached.
    pub policy: Arc<StoredPolicy>,
    /// The user whose permissions its actions run with; `None` if the policy was attached without
    /// security.
    pub user: Option<User>,
    /// A requested change of policy that has not taken effect yet.
    pub change: Option<PolicyChange>,
    /// Whether the policy was added to a whole data stream, so that the next backing index gets it
    /// too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inherited: bool,
    /// Its progress through the policy.
    pub progress: Progress,
}

/// A requested change of policy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PolicyChange {
    /// The new policy.
    pub policy: Arc<StoredPolicy>,
    /// The state to enter.
    pub state: Option<String>,
    /// The user who requested it.
    pub user: Option<User>,
}

/// The times from which a policy counts the ages of an index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IndexAge {
    /// Epoch milliseconds.
    pub creation_date: i64,
    /// Its rollovers, by alias or data stream.
    pub rollover_info: BTreeMap<String, RolloverInfo>,
}

/// The position of an index in its policy. Times are epoch milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    /// The current state and when it was entered; `None` before the first run.
    pub state: Option<(String, i64)>,
    /// The current or last action of that state.
    pub action: Option<ActionProgress>,
    /// The current or last step of that action.
    pub step: Option<Step>,
    /// The `info` of the explain API.
    pub info: Value,
    /// Whether the index has finished a state that has no transitions.
    pub completed: bool,
    /// Whether a rollover action has rolled the index over; `None` before such an action.
    pub rolled_over: Option<bool>,
    /// When the action found that the index had been rolled over. A follower has no other record of
    /// that. Without `rolled_over`, it is the [origin of the age](Self::age_origin). That has no
    /// field of its own, because a standby of 0.13 must carry it.
    pub rolled_over_at: Option<i64>,
    /// The index that the rollover created.
    pub rolled_over_index_name: Option<String>,
}

/// The time of a rollover that is still to come.
const NOT_YET: i64 = i64::MAX;

impl Progress {
    /// Whether the policy was about to end the writes to a write index, and has not seen its
    /// rollover yet.
    pub fn awaits_rollover(&self) -> bool {
        self.rolled_over.is_none() && self.rolled_over_at == Some(NOT_YET)
    }

    /// Notes that the index [awaits its rollover](Self::awaits_rollover).
    pub fn await_rollover(&mut self) {
        self.count_age_from(NOT_YET);
    }

    /// Returns the time of that rollover, from which the age of the index counts instead of its
    /// creation.
    pub fn age_origin(&self) -> Option<i64> {
        if self.rolled_over.is_some() || self.awaits_rollover() {
            None
        } else {
            self.rolled_over_at
        }
    }

    /// Sets the [origin of the age](Self::age_origin).
    pub fn count_age_from(&mut self, millis: i64) {
        self.rolled_over = None;
        self.rolled_over_at = Some(millis);
    }

    /// Whether an action has failed permanently. Only `_plugins/_ism/retry` restarts it.
    pub fn has_failed(&self) -> bool {
        self.action.as_ref().is_some_and(|action| action.failed)
    }
}

/// The progress of one action.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ActionProgress {
    /// The type of the action, or `transition`.
    pub name: String,
    /// Its position in the state; `None` while the index waits for a transition.
    pub position: Option<usize>,
    /// When it began.
    pub start_time: i64,
    /// Whether it has used up its retries or timed out.
    pub failed: bool,
    /// How often it was retried.
    pub consumed_retries: u32,
    /// When it last failed; 0 if never.
    pub last_retry_time: i64,
    /// The name of the snapshot that a snapshot action is taking.
    pub snapshot_name: Option<String>,
}

/// A step of an action.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    /// OpenSearch's name for it.
    pub name: String,
    /// When it began.
    pub start_time: i64,
    /// Its status.
    pub step_status: StepStatus,
}

/// The status of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepStatus {
    /// It is running.
    Starting,
    /// It waits for a condition.
    ConditionNotMet,
    /// Its last attempt failed.
    Failed,
    /// It is done, and so is its action.
    Completed,
    /// Its action's `timeout` has passed.
    TimedOut,
}
