//! What follows what: the durable part of cross-cluster replication.

use super::IndexMetadata;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::{IndexUuid, Settings};

/// One follower index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReplicationEntry {
    /// Rises with each start, stop, pause and resume: what an older epoch began is not finished.
    pub epoch: u64,
    /// Whether it runs.
    pub state: ReplicationState,
    /// Why it is in this state.
    pub reason: String,
    /// When it began to hold still, in milliseconds since 1970; `None` while it runs.
    #[serde(default)]
    pub still_since_millis: Option<i64>,
    /// The connection.
    pub leader_alias: String,
    /// The leader index.
    pub leader_index: String,
    /// The leader index's identity: another index of the same name is not followed.
    pub leader_uuid: IndexUuid,
    /// The identity of the cluster that has it; empty when it was not known.
    #[serde(default)]
    pub leader_cluster: String,
    /// The follower index's identity.
    pub follower_uuid: IndexUuid,
    /// Settings that override the leader's.
    pub overrides: Settings,
    /// What of the leader's metadata was last taken over.
    #[serde(default)]
    pub taken_over: LeaderVersions,
    /// The shards that come to the leader's state by what differs, or came to it that way when they last began.
    #[serde(default)]
    pub deltas: BTreeMap<u32, ShardDelta>,
}

/// A shard that shares history with its leader's and comes to its state by what differs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardDelta {
    /// It is to be done before the shard follows by operations.
    Wanted {
        /// Names this wish, so that what was done for an earlier one does not count.
        id: u64,
    },
    /// It is done.
    Done(Box<DeltaOutcome>),
}

impl ShardDelta {
    /// Which wish waits to be fulfilled.
    pub fn wanted(&self) -> Option<u64> {
        match self {
            ShardDelta::Wanted { id } => Some(*id),
            ShardDelta::Done(_) => None,
        }
    }
}

/// What a delta did to a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeltaOutcome {
    /// The name of the node on which it was done.
    pub node: String,
    /// The last operation that both sides shared.
    pub shared: i64,
    /// The state of the leader that the shard came to.
    pub checkpoint: i64,
    /// Document states above the shared history that the shard gave up.
    pub dropped: u64,
    /// Documents that it had deleted above the shared history and has again.
    pub brought_back: u64,
    /// Documents of the shared history that the leader has deleted or written again since.
    pub removed: u64,
    /// Documents of the shared history that it lacked.
    pub fetched: u64,
    /// Documents from above the shared history.
    pub added: u64,
    /// About how many bytes came from the leader.
    pub bytes_moved: u64,
    /// How many bytes the index of the shard takes.
    pub bytes_total: u64,
    /// The file on that node with every document that was dropped or brought back, if there was one.
    pub saved: Option<String>,
}

/// Versions of a leader index's metadata; zero for nothing yet, so that everything there is is news.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderVersions {
    /// Of its settings.
    pub settings: u64,
    /// Of its aliases.
    pub aliases: u64,
}

/// The overall state of a follower index.
///
/// ```text
/// absent ──start──► Running ◄──resume── Paused
///   ▲                 │ │ └────pause──────►│
///   │                 │ └─cannot begin─► Failed
///   └──────────────stop (from any)──────────┘
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplicationState {
    /// It follows, or is about to.
    Running,
    /// It is paused; the write block stays.
    Paused,
    /// It could not begin.
    Failed,
}

impl ReplicationState {
    /// Whether the drawing allows the step.
    pub fn can_become(self, next: ReplicationState) -> bool {
        use ReplicationState::{Failed, Paused, Running};
        matches!((self, next), (Running, Paused | Failed) | (Paused, Running))
    }

    /// OpenSearch's word.
    pub fn as_str(self) -> &'static str {
        match self {
            ReplicationState::Running => "RUNNING",
            ReplicationState::Paused => "PAUSED",
            ReplicationState::Failed => "FAILED",
        }
    }
}

impl ReplicationEntry {
    /// Whether `index` is the index that this entry made or took over.
    pub fn follows(&self, index: &IndexMetadata) -> bool {
        self.follower_uuid == index.uuid
    }
}

/// A rule: which indices of another cluster are followed as soon as they are there.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FollowRule {
    /// Its name.
    pub name: String,
    /// The connection.
    pub leader_alias: String,
    /// What the names of leader indices match.
    pub pattern: String,
    /// What they must not match.
    pub excludes: Vec<String>,
    /// The name of the follower, with [`FollowRule::PLACEHOLDER`] for that of its leader.
    pub follower_pattern: Option<String>,
    /// Settings that override the leader's.
    pub settings: Settings,
    /// The names or patterns of the leader's templates that are kept here as they are there.
    #[serde(default)]
    pub templates: Vec<String>,
    /// Whether it stands still.
    #[serde(default)]
    pub paused: bool,
}

impl FollowRule {
    /// What stands for the leader's name.
    pub const PLACEHOLDER: &'static str = "{{leader_index}}";

    /// Names a rule of a connection.
    pub fn key_of(leader_alias: &str, name: &str) -> String {
        format!("{leader_alias}:{name}")
    }

    /// Names this rule.
    pub fn key(&self) -> String {
        Self::key_of(&self.leader_alias, &self.name)
    }

    /// What a leader index is called where it is followed; `None` when the rule does not take it.
    pub fn follower_of(&self, leader_index: &str) -> Option<String> {
        let matches = |text: &String| tandem_common::pattern::matches(text, leader_index);
        if !matches(&self.pattern) || self.excludes.iter().any(matches) {
            return None;
        }
        Some(match &self.follower_pattern {
            Some(pattern) => pattern.replace(Self::PLACEHOLDER, leader_index),
            None => leader_index.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_takes_what_matches_and_is_not_excluded_and_may_rename_it() {
        let mut rule = FollowRule {
            name: "r".into(),
            leader_alias: "east".into(),
            pattern: "logs-*".into(),
            excludes: vec!["logs-test*".into()],
            follower_pattern: None,
            settings: Settings::new(),
            templates: Vec::new(),
            paused: false,
        };
        assert_eq!(rule.follower_of("logs-1").as_deref(), Some("logs-1"));
        assert_eq!(rule.follower_of("metrics-1"), None);
        assert_eq!(rule.follower_of("logs-test-1"), None);
        rule.follower_pattern = Some("east-{{leader_index}}-{{leader_index}}".into());
        assert_eq!(rule.follower_of("logs-$1").as_deref(), Some("east-logs-$1-logs-$1"));
    }
}
