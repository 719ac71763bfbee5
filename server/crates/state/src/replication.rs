//! The persistent state of cross-cluster replication.

use super::groups::Replacements;
use super::lineage::Contact;
use super::streams::{backing_index_name, split_backing_name};
use super::{AliasMetadata, IndexMetadata};
use crate::pause_cause::PauseCause;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::security::User;
use tandem_common::{IndexUuid, PrimaryTerm, Settings};

/// The replication of one follower index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReplicationEntry {
    /// Increases with each start, stop, pause and resume. Work begun under an older epoch is
    /// abandoned.
    pub epoch: u64,
    /// Running, paused or failed.
    pub(crate) state: ReplicationState,
    /// The reason for `state`.
    pub reason: String,
    /// The cause of a pause, if it was stored. Read it through [`Self::pause_cause`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) pause_cause: Option<PauseCause>,
    /// When replication stopped running, in epoch milliseconds; `None` while it runs.
    #[serde(default)]
    pub still_since_millis: Option<i64>,
    /// The alias of the remote cluster.
    pub leader_alias: String,
    /// The leader index.
    pub leader_index: String,
    /// The leader index UUID. Another index of the same name is not followed.
    pub leader_uuid: IndexUuid,
    /// The leader cluster UUID; empty if unknown.
    #[serde(default)]
    pub leader_cluster: String,
    /// The follower index UUID.
    pub follower_uuid: IndexUuid,
    /// Settings that override the leader's.
    pub overrides: Settings,
    /// The versions of the leader's metadata last applied to the follower.
    #[serde(default)]
    pub taken_over: LeaderVersions,
    /// The shards that need a delta resync, or completed one when they last started following.
    #[serde(default)]
    pub deltas: BTreeMap<u32, ShardDelta>,
    /// The roles that it runs under; `None` if it began without security.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<UseRoles>,
    /// The lifecycle policy that the leader index had when the replication began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_policy: Option<String>,
    /// The newest state of the leader cluster that it has taken metadata from. The members of a
    /// group have the group's position instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_position: Option<super::lineage::StatePosition>,
    /// When it last caught up with its leader.
    #[serde(default, skip_serializing_if = "Contact::is_unknown")]
    pub contact: Contact,
    /// Outside a group: the leader indices that take its place and are not complete here. It stays,
    /// with its aliases, until they are.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub replaced_by: Replacements,
    /// Outside a group: the aliases of the leader index, while a replacement gives the follower
    /// others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aliases_due: Option<BTreeMap<String, AliasMetadata>>,
    /// Those of `aliases_due` that another index keeps from the follower, each with that index: a
    /// stopped or paused source that has the alias, or an index of its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub aliases_withheld: BTreeMap<String, IndexUuid>,
    /// Present if the leader index was made with its documents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filled_from: Option<FilledFrom>,
    /// Present if the index takes its metadata with its group, and not by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken: Option<super::groups::TakenMetadata>,
    /// What the source has stated at the start. Read it through [`Self::has_own_history`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) own_history: bool,
    /// Present if the leader is followed over its REST API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest: Option<RestLeader>,
}

/// Where the first documents of a leader index came from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilledFrom {
    /// The leader index of this name, by a shrink, a split or a clone.
    Index(String),
    /// A snapshot.
    Snapshot,
}

impl FilledFrom {
    /// Returns where the documents of a leader index came from, unless it began empty.
    pub fn of(leader: &IndexMetadata) -> Option<Self> {
        let source = tandem_common::settings::catalogue::RESIZE_SOURCE_NAME.text(&leader.settings);
        if leader.is_restored() {
            Some(Self::Snapshot)
        } else {
            (!source.is_empty()).then(|| Self::Index(source.to_owned()))
        }
    }
}

/// A leader index behind a connection in `rest` mode, as it was when the copy began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestLeader {
    /// The `history_uuid` of each shard. A restore in place changes it and keeps the index UUID.
    pub histories: Vec<String>,
    /// The highest primary term of its shards.
    pub highest_term: PrimaryTerm,
    /// The name by which it is followed, if it is a backing index that has a date in its own or was
    /// renamed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undated_name: Option<String>,
    /// Whether it is followed even if its `_source` is filtered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_filtered_source: bool,
}

/// The `use_roles` of a replication.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UseRoles {
    /// The role that reads in the leader cluster.
    pub leader: String,
    /// The role that writes in this cluster.
    pub follower: String,
}

/// The delta resync state of a follower shard that shares history with its leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardDelta {
    /// A resync must complete before the shard replicates operations.
    Wanted {
        /// Identifies this resync request, so that the result of an earlier request is ignored.
        id: u64,
        /// Whether it must drop no operation of the shard, because neither a person nor a promotion
        /// has asked for it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_lossless: bool,
        /// Whether the index had its leader's mapping already, so that a shard with nothing to drop
        /// may keep its stores. From feature level 13.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        keeps_mapping: bool,
    },
    /// The resync has completed.
    Done(Box<DeltaOutcome>),
}

impl ShardDelta {
    /// Returns the id of the pending resync request, if any.
    pub fn wanted(&self) -> Option<u64> {
        match self {
            ShardDelta::Wanted { id, .. } => Some(*id),
            ShardDelta::Done(_) => None,
        }
    }
}

/// The result of a delta resync of one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeltaOutcome {
    /// The name of the node that ran the resync.
    pub node: String,
    /// The sequence number of the last operation that both sides shared.
    pub shared: i64,
    /// The leader checkpoint that the shard was brought to.
    pub checkpoint: i64,
    /// Document versions that the shard wrote after `shared` and the resync discarded.
    pub dropped: u64,
    /// Documents that the shard deleted after `shared` and the resync restored.
    pub brought_back: u64,
    /// Documents of the shared history that the leader has since deleted or overwritten.
    pub removed: u64,
    /// Documents of the shared history that the shard lacked.
    pub fetched: u64,
    /// Documents that the leader wrote after `shared`.
    pub added: u64,
    /// The approximate number of bytes received from the leader.
    pub bytes_moved: u64,
    /// The size of the shard's index in bytes.
    pub bytes_total: u64,
    /// The file on `node` that records the dropped and restored documents, if there were any.
    pub saved: Option<String>,
}

/// Versions of a leader index's metadata. Zero means none applied yet, so any leader version is
/// newer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderVersions {
    /// The settings version.
    pub settings: u64,
    /// The aliases version.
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
    /// Replication is running or starting.
    Running,
    /// Replication is paused. The write block stays.
    Paused,
    /// Replication could not start.
    Failed,
}

impl ReplicationState {
    /// Whether the state diagram allows the transition to `next`.
    pub fn can_become(self, next: ReplicationState) -> bool {
        use ReplicationState::{Failed, Paused, Running};
        matches!((self, next), (Running, Paused | Failed) | (Paused, Running))
    }

    /// Returns OpenSearch's name for the state.
    pub fn as_str(self) -> &'static str {
        match self {
            ReplicationState::Running => "RUNNING",
            ReplicationState::Paused => "PAUSED",
            ReplicationState::Failed => "FAILED",
        }
    }
}

impl super::ClusterState {
    /// Whether `index` is a follower that [has a history of its
    /// own](ReplicationEntry::has_own_history).
    pub fn follows_with_own_history(&self, index: &str) -> bool {
        self.replications
            .get(index)
            .is_some_and(|entry| entry.has_own_history())
    }
}

impl ReplicationEntry {
    /// Whether the follower numbers its operations itself, because it gets its leader's documents
    /// rather than its files and operations. Its shards then begin empty, each document keeps its
    /// origin, and its history cannot be compared with the leader's.
    pub fn has_own_history(&self) -> bool {
        // An entry from below level 11 does not state it. Of the sources of that time, only the one
        // that wrote `rest` had such followers.
        self.own_history || self.rest.is_some()
    }

    /// Whether it has paused itself because its leader has lost what it has. It may be the only
    /// copy of that.
    pub fn has_lost_history(&self) -> bool {
        self.pause_cause() == Some(PauseCause::HistoryLost)
    }

    /// Whether replication is neither paused nor failed.
    pub fn is_running(&self) -> bool {
        self.state == ReplicationState::Running
    }

    /// Whether a shard has a pending delta resync.
    pub fn is_resyncing(&self) -> bool {
        self.deltas.values().any(|delta| delta.wanted().is_some())
    }

    /// Whether the leader index is followed over REST even if its `_source` is filtered.
    pub fn accepts_filtered_source(&self) -> bool {
        self.rest
            .as_ref()
            .is_some_and(|rest| rest.accepts_filtered_source)
    }

    /// The name by which rules, groups and migrations know the leader index.
    pub fn leader_name(&self) -> &str {
        self.rest
            .as_ref()
            .and_then(|rest| rest.undated_name.as_deref())
            .unwrap_or(&self.leader_index)
    }

    /// Whether `index` is the follower index of this entry, compared by UUID.
    pub fn follows(&self, index: &IndexMetadata) -> bool {
        self.follower_uuid == index.uuid
    }
}

/// An auto-follow rule: matching indices of a remote cluster are followed as soon as they exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FollowRule {
    /// The rule name.
    pub name: String,
    /// The alias of the remote cluster.
    pub leader_alias: String,
    /// The pattern that leader index names must match.
    pub pattern: String,
    /// Patterns of leader index names to exclude.
    pub excludes: Vec<String>,
    /// The follower index name, with [`FollowRule::PLACEHOLDER`] for the leader index name.
    pub follower_pattern: Option<String>,
    /// Settings that override the leader's.
    pub settings: Settings,
    /// Names or patterns of the leader's templates to mirror in this cluster.
    #[serde(default)]
    pub templates: Vec<String>,
    /// Whether the rule is paused.
    #[serde(default)]
    pub paused: bool,
    /// The leader's other definitions to mirror.
    #[serde(default, skip_serializing_if = "Kept::is_empty")]
    pub kept: Kept,
    /// The roles of the rule and of the replications that it starts; `None` if it was made without
    /// security.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<UseRoles>,
    /// The user who created the rule, if it mirrors policies. The policies run with this user's
    /// permissions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<User>,
    /// Whether the rule has asked the leader to acknowledge writes only when this cluster has them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub synchronous: bool,
    /// Whether the rule also matches the indices of saved objects, whatever its patterns. That of a
    /// group with `standby` does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub saved_objects: bool,
    /// Whether the indices of a REST leader are followed even if their `_source` is filtered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_filtered_source: bool,
}

/// Names or patterns of the leader's definitions that a rule mirrors.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Kept {
    /// Ingest pipelines.
    pub pipelines: Vec<String>,
    /// Stored scripts.
    pub scripts: Vec<String>,
    /// Lifecycle policies.
    pub policies: Vec<String>,
}

impl Kept {
    /// Whether all lists are empty.
    pub fn is_empty(&self) -> bool {
        self.pipelines.is_empty() && self.scripts.is_empty() && self.policies.is_empty()
    }
}

impl FollowRule {
    /// The placeholder for the leader index name in `follower_pattern`.
    pub const PLACEHOLDER: &'static str = "{{leader_index}}";

    /// Returns the cluster state key of a rule: `leader_alias:name`.
    pub fn key_of(leader_alias: &str, name: &str) -> String {
        format!("{leader_alias}:{name}")
    }

    /// Returns the cluster state key of this rule.
    pub fn key(&self) -> String {
        Self::key_of(&self.leader_alias, &self.name)
    }

    /// Returns the follower name for a leader index, or `None` if the rule does not match. A
    /// backing index is matched and renamed by the name of its data stream.
    pub fn follower_of(&self, leader_index: &str) -> Option<String> {
        if self.takes_saved_objects(leader_index) {
            return Some(leader_index.to_owned());
        }
        let (leader_index, staged_suffix) = crate::alter::split_staged(leader_index);
        let backing = split_backing_name(leader_index);
        let name = backing.map_or(leader_index, |(stream, _)| stream);
        let matches = tandem_common::pattern::matches;
        if !matches(&self.pattern, name)
            || self
                .excludes
                .iter()
                .any(|text| matches(text, name) || matches(text, leader_index))
        {
            return None;
        }
        let renamed = self.renamed(name);
        Some(
            backing.map_or_else(
                || renamed.clone(),
                |(_, generation)| backing_index_name(&renamed, generation),
            ) + staged_suffix,
        )
    }

    /// Whether the rule matches an index because it holds saved objects. Such an index may be
    /// hidden, and begins with a dot.
    pub fn takes_saved_objects(&self, index: &str) -> bool {
        self.saved_objects && super::standby::holds_saved_objects(index)
    }

    /// Applies `follower_pattern` to a name or pattern of the leader.
    pub fn renamed(&self, name: &str) -> String {
        self.follower_pattern.as_ref().map_or_else(
            || name.to_owned(),
            |pattern| pattern.replace(Self::PLACEHOLDER, name),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn a_stored_entry_tells_whether_its_history_is_its_own_and_is_stored_again_without_more() {
        let rest = json!({"histories": ["h"], "highest_term": 1});
        for (key, value, expected) in [
            ("roles", Value::Null, false),
            ("rest", rest, true),
            ("own_history", json!(true), true),
        ] {
            let mut stored = json!({
                "epoch": 1, "state": "Running", "reason": "", "leader_alias": "east", "leader_index": "a", "leader_uuid": "l",
                "follower_uuid": "f", "overrides": Settings::new(),
            });
            stored[key] = value;
            let entry: ReplicationEntry = serde_json::from_str(&stored.to_string()).unwrap();
            assert_eq!(entry.has_own_history(), expected, "{key}");
            assert_eq!(json!(entry).get("own_history"), stored.get("own_history"));
        }
    }

    #[test]
    fn a_rule_matches_excludes_and_renames_indices() {
        let mut rule = FollowRule {
            name: "r".into(),
            leader_alias: "east".into(),
            pattern: "logs-*".into(),
            excludes: vec!["logs-test*".into()],
            ..FollowRule::default()
        };
        assert_eq!(rule.follower_of("logs-1").as_deref(), Some("logs-1"));
        assert_eq!(rule.follower_of("metrics-1"), None);
        assert_eq!(rule.follower_of("logs-test-1"), None);
        rule.follower_pattern = Some("east-{{leader_index}}-{{leader_index}}".into());
        assert_eq!(
            rule.follower_of("logs-$1").as_deref(),
            Some("east-logs-$1-logs-$1")
        );
        assert_eq!(
            rule.follower_of(".ds-logs-a-000002").as_deref(),
            Some(".ds-east-logs-a-logs-a-000002")
        );
        assert_eq!(rule.follower_of(".ds-logs-test-000002"), None);
    }
}
