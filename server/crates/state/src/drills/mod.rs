//! Drills. Each has a *branch*: a writable copy of a followed group at one consistent point, under
//! a prefix. Its record outlives the branch as its report.

mod names;
mod report;

pub use names::{is_under, prefixed, unprefixed};
pub use report::{Activity, Assessment, Contents, Observed, PreflightResult};

use crate::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::settings::catalogue::BRANCH_PREFIX;
use tandem_common::{Error, Result, Subject};

/// The prefix of a drill whose request names none.
pub const DEFAULT_PREFIX: &str = "rehearsal-";

/// The drills of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Drills {
    /// Those that run and those that have ended, oldest first.
    pub all: Vec<Arc<Drill>>,
    /// The schedules, by group.
    pub schedules: BTreeMap<String, Schedule>,
    /// The prefixes of the leader of each group that forwards writes. A branch stays open when its
    /// cluster takes over.
    pub of_leaders: BTreeMap<String, BTreeSet<String>>,
}

/// What a request or a schedule asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// What the names of the branch begin with.
    pub prefix: String,
    /// How long the branch stays open.
    pub ttl: Duration,
    /// How long it may take to open.
    pub timeout: Duration,
    /// The pattern of the group, on which the permissions of the user were checked.
    pub pattern: String,
    /// That user; `None` without security.
    pub user: Option<String>,
    /// The users of the test application, who may change no definitions while the drill runs. Set
    /// only from level 14 on.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub test_users: BTreeSet<String>,
}

/// Drills that begin by themselves.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Schedule {
    /// When, in the format of a snapshot policy's schedule.
    pub definition: Value,
    /// The next time, in epoch milliseconds.
    pub next_millis: i64,
    /// The terms of each.
    pub terms: Terms,
}

/// One drill.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Drill {
    /// A random id.
    pub id: String,
    /// The group.
    pub group: String,
    /// The name of the cluster that led it.
    pub leader: String,
    /// What was asked for.
    pub terms: Terms,
    /// Whether a schedule began it.
    pub is_scheduled: bool,
    /// How far it is.
    pub phase: Phase,
    /// What it waits for, or why it ended early.
    pub detail: String,
    /// When it began, in epoch milliseconds.
    pub started_millis: i64,
    /// When all shards of the branch had started.
    pub opened_millis: Option<i64>,
    /// When it ended.
    pub ended_millis: Option<i64>,
    /// What the branch began with.
    pub contents: Option<Contents>,
    /// What was seen while it was open.
    pub observed: Observed,
}

/// How far a drill is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// A consistent point is being chosen.
    #[default]
    Choosing,
    /// The indices of the branch exist, and their shards are starting.
    Filling,
    /// The branch takes requests.
    Open,
    /// The branch is gone.
    Ended(Ending),
}

/// Why a drill has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ending {
    /// A request has ended it.
    Request,
    /// Its time to live has passed.
    Ttl,
    /// A disk needed the room.
    Disk,
    /// Other indices needed its share of the shard limit.
    ShardLimit,
    /// A real index or alias has got a name under its prefix.
    Collision,
    /// Its branch could not be opened.
    Failure,
}

impl Drill {
    /// Whether it has not ended.
    pub fn is_running(&self) -> bool {
        !matches!(self.phase, Phase::Ended(_))
    }

    /// Returns when its time to live passes, in epoch milliseconds, once it has opened.
    pub fn expires_millis(&self) -> Option<i64> {
        Some(
            self.opened_millis?
                .saturating_add(i64::try_from(self.terms.ttl.as_millis()).unwrap_or(i64::MAX)),
        )
    }
}

impl Drills {
    /// Whether there is no drill, no schedule and no prefix of a leader.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty() && self.schedules.is_empty() && self.of_leaders.is_empty()
    }

    /// Iterates over the prefixes of all drills, reports and schedules.
    pub fn prefixes(&self) -> impl Iterator<Item = &str> {
        let scheduled = self.schedules.values().map(|schedule| &schedule.terms);
        self.all
            .iter()
            .map(|one| &one.terms)
            .chain(scheduled)
            .map(|terms| terms.prefix.as_str())
    }

    /// Iterates over the drills that have not ended.
    pub fn running(&self) -> impl Iterator<Item = &Arc<Drill>> {
        self.all.iter().filter(|one| one.is_running())
    }

    /// Refuses a change of definitions by a test user. They belong to no branch, so the change would
    /// be real, whichever cluster leads.
    ///
    /// # Errors
    /// `forbidden`, if a running drill names the user.
    pub fn refuse_test_user(&self, subject: &Subject) -> Result<()> {
        let Subject::User(user) = subject else {
            return Ok(());
        };
        let name = &user.name;
        let Some(drill) = self
            .running()
            .find(|drill| drill.terms.test_users.contains(name))
        else {
            return Ok(());
        };
        Err(Error::Forbidden {
            reason: format!(
                "[FORBIDDEN] [{name}] is a test user of drill [{}], and cannot change templates, pipelines or other definitions: they \
                 belong to no branch",
                drill.id
            ),
        })
    }

    /// Returns a running drill whose application cannot be told from the real one.
    pub fn without_test_users(&self) -> Option<&Arc<Drill>> {
        self.running()
            .find(|drill| drill.terms.test_users.is_empty())
    }

    /// Looks up a drill.
    ///
    /// # Errors
    /// `resource_not_found_exception`.
    pub fn get(&self, id: &str) -> Result<&Arc<Drill>> {
        self.all
            .iter()
            .find(|one| one.id == id)
            .ok_or_else(|| Error::ResourceNotFound {
                reason: format!("no drill has the id [{id}]"),
            })
    }
}

impl IndexMetadata {
    /// Whether the index belongs to the branch of a drill. No group, rule, policy or snapshot takes
    /// it, and no other cluster sees it.
    pub fn is_branch(&self) -> bool {
        self.branch_prefix().is_some()
    }

    /// Returns the prefix of the branch that the index belongs to.
    pub fn branch_prefix(&self) -> Option<&str> {
        self.settings.text(BRANCH_PREFIX.key)
    }
}

impl ClusterState {
    /// Iterates over the indices of a drill's branch.
    pub fn branch_of<'a>(
        &'a self,
        drill: &'a Drill,
    ) -> impl Iterator<Item = &'a Arc<IndexMetadata>> {
        self.indices.values().filter(move |index| {
            drill.is_running() && index.branch_prefix() == Some(drill.terms.prefix.as_str())
        })
    }

    /// Iterates over the indices of all branches. Cheap if there are none.
    pub fn branches(&self) -> impl Iterator<Item = &Arc<IndexMetadata>> {
        self.drills
            .running()
            .flat_map(|drill| self.branch_of(drill))
    }

    /// Whether an index other than a branch has this name. A branch gives way to what replication
    /// brings.
    pub fn has_real_index(&self, name: &str) -> bool {
        self.indices
            .get(name)
            .is_some_and(|index| !index.is_branch())
    }
}
