//! The moves from OpenSearch or Elasticsearch to this cluster.

use crate::lifecycle::{IndexAge, Progress};
use crate::streams::split_backing_name;
use crate::{ClusterState, IndexMetadata, write_aliases};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::security::User;
use tandem_common::{IndexUuid, feature_level, pattern};

/// The beginning of the id of an ingest pipeline of the old cluster whose description is a
/// [`FenceRecord`]. The rest is the start of its migration.
pub const FENCE_RECORD: &str = "tandem-fence-";

/// Where a migration stands.
///
/// ```text
/// start:    Following
/// cutover:  Following ► CatchingUp ► StoppingWrites ► Draining ► Promoting ► StartingPush ► Moved
///                           └──────────────┴─────────────┴─ failed ► Unblocking ► Following
/// rollback: Moved ► DrainingPush ► Restoring ► RolledBack;  failed ► Reopening ► Moved
/// finish:   Moved ► Finishing ► Finished;  in doubt ► Moved
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The old cluster takes the writes, and this one follows it.
    Following,
    /// A cut-over waits until little is left to copy.
    CatchingUp,
    /// A cut-over blocks writes in the old cluster.
    StoppingWrites,
    /// A cut-over waits for the last writes, and verifies the copy.
    Draining,
    /// A cut-over has failed, and lifts its blocks.
    Unblocking,
    /// A cut-over opens the indices for writes. From here on it cannot fail.
    Promoting,
    /// A cut-over lets the push begin.
    StartingPush,
    /// This cluster takes the writes.
    Moved,
    /// A rollback checks the old cluster, blocks writes here, and waits until the old cluster has
    /// them all.
    DrainingPush,
    /// A rollback has failed, and lifts its blocks.
    Reopening,
    /// A rollback opens the old indices. Only a person can call it off, because they may have taken
    /// writes.
    Restoring,
    /// The old cluster takes the writes again. The indices here are blocked, and fall behind.
    RolledBack,
    /// The pushes are being ended.
    Finishing,
    /// The old cluster is no longer needed.
    Finished,
}

impl Phase {
    /// Whether the migration stays in this phase until it is told to go on.
    pub fn is_settled(self) -> bool {
        matches!(
            self,
            Self::Following | Self::Moved | Self::RolledBack | Self::Finished
        )
    }

    /// Whether the old cluster is fenced, and will stay so until a request says otherwise.
    pub fn leads_here(self) -> bool {
        matches!(
            self,
            Self::Promoting
                | Self::StartingPush
                | Self::Moved
                | Self::Reopening
                | Self::Finishing
                | Self::Finished
        )
    }
}

/// The move from one old cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Migration {
    /// Rises with each change.
    pub revision: u64,
    /// Where it stands.
    pub phase: Phase,
    /// When the phase began, in epoch milliseconds.
    pub since_millis: i64,
    /// When it was last started, in epoch milliseconds.
    pub started_millis: i64,
    /// The names and patterns of its indices. One that begins with `-` excludes.
    pub patterns: Vec<String>,
    /// The same for its templates, pipelines, scripts and policies.
    pub definitions: Vec<String>,
    /// Its indices, by their name in both clusters.
    pub indices: BTreeMap<String, MigratedIndex>,
    /// Whether indices that the plan refuses are left behind, instead of stopping a cut-over.
    pub skips_refused: bool,
    /// Whether indices are moved even if their `_source` is filtered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_filtered_source: bool,
    /// How long writes may be stopped before a cut-over or a rollback is given up.
    pub drain_timeout: Duration,
    /// Whether the old cluster is kept current after the cut-over.
    pub pushes: bool,
    /// Whether the push keeps the documents' versions.
    pub keeps_versions: bool,
    /// The old cluster's policies, by id. They are stored at the promotion, so that none acts on a
    /// follower.
    pub policies: BTreeMap<String, Value>,
    /// The user who has asked for the cut-over. The policies run with this user's permissions.
    pub user: Option<User>,
    /// What the phase waits for.
    pub detail: Option<String>,
    /// Why the last cut-over or rollback failed.
    pub failure: Option<String>,
    /// What it knows of the old cluster. Empty below feature level 11.
    #[serde(default, skip_serializing_if = "Ledger::is_empty")]
    pub ledger: Ledger,
}

/// What a migration knows of the old cluster. Every step must be safe with an empty one, which is
/// what release 0.10 leaves.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ledger {
    /// The UUID of the old cluster.
    pub old_cluster: Option<String>,
    /// The old indices as the cut-over has blocked them, by their names here.
    pub cutover_marks: Option<BTreeMap<String, WriteMark>>,
    /// The old indices that were found without their fence and whose writes no push counts, by
    /// their names there.
    pub unfenced: BTreeSet<String>,
    /// The UUIDs of the old indices that are known to have the documents of the indices here, by
    /// name.
    pub old_uuids: BTreeMap<String, String>,
    /// The `index.history.uuid` of the old indices that had one at the cut-over, by UUID. A restore
    /// in place sets another.
    pub old_histories: Option<BTreeMap<String, String>>,
    /// The names of the old indices that were restored in place since, by UUID, for as long as they
    /// or their clones exist.
    pub restored: BTreeMap<String, String>,
    /// The dynamic settings and the analysis of each index here, as they were at the cut-over or
    /// were last sent.
    pub settings: BTreeMap<String, Map<String, Value>>,
    /// The definitions that were copied in either direction, by kind and name. Only these are ever
    /// deleted.
    pub copied: BTreeSet<(String, String)>,
    /// The digests of the definitions here, by kind and name, as they were at the cut-over or were
    /// last sent.
    pub digests: Option<BTreeMap<String, BTreeMap<String, String>>>,
    /// The old policies that the rollback under way has replaced, null for a new one, each with its
    /// former entry in `digests`.
    pub replaced_policies: BTreeMap<String, (Value, Option<String>)>,
    /// What the plan of the last start has refused: `name/uuid` for an index, and `kind [name]` for
    /// the rest.
    pub skipped: BTreeSet<String>,
    /// When the cut-over took the last definitions, in epoch milliseconds.
    pub cutover_millis: Option<i64>,
    /// The selected indices that the cut-over has left to the old cluster, by name, each with its
    /// UUID.
    pub left_behind: Option<BTreeMap<String, String>>,
    /// The indices here whose counterparts are being created, by name.
    pub creating: BTreeMap<String, IndexUuid>,
    /// The closed indices here that the rollback has opened, each with whether it had a write
    /// block.
    pub reopened: BTreeMap<String, bool>,
    /// The old indices that were closed or blocked because they were deleted here, by name, each
    /// with its UUID. A clone needs none. A rollback appends `/` and the version of its settings.
    pub closed: BTreeMap<String, String>,
    /// Those of them that could only be blocked, each as it was then.
    pub only_blocked: BTreeMap<String, WriteMark>,
    /// The selected indices that this cluster had of its own at the start. They do not go back, and
    /// all others do.
    pub own: Option<BTreeSet<IndexUuid>>,
    /// The aliases that the old indices have had since the start, and the names of deleted ones.
    /// The cut-over begins the list anew.
    pub aliases: BTreeSet<String>,
    /// The settings and definitions that the old cluster has refused, each with the reason.
    pub refused: BTreeMap<String, String>,
    /// The patterns of the migrations from the same connection that were finished before this one.
    pub waves: BTreeSet<String>,
    /// Those migrations, oldest first.
    pub finished: Vec<Wave>,
    /// Whether the rollback under way has done all but open the old cluster.
    pub is_ready_to_open: bool,
    /// Whether the old cluster is known to have no write that this one lacks, or a person does
    /// without knowing.
    pub is_ready_to_finish: bool,
}

impl Ledger {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// An old index at a time. It is the same later only if it has taken no write since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteMark {
    /// Its UUID.
    pub uuid: String,
    /// The `max_seq_no` of each primary that has answered.
    pub max_seq_nos: Vec<(u32, i64)>,
}

/// A finished migration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wave {
    /// Its start, which names its [`FenceRecord`].
    pub started_millis: i64,
    /// The names and patterns of its indices, with the exclusions.
    pub patterns: Vec<String>,
    /// The indices here that they select, and that were not part of it.
    pub own: BTreeSet<IndexUuid>,
}

/// What the fence of a migration has replaced. The old cluster keeps it, so that the fence can be
/// lifted without this one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FenceRecord {
    /// The indices, by their names there.
    pub indices: BTreeMap<String, FencedIndex>,
    /// Whether a [fence of new names](crate::name_fence) may stand. Only then does lifting need the
    /// cluster settings.
    pub fences_names: bool,
    /// Whether a person has begun to lift the fence. The migration then gives way.
    pub is_lifted: bool,
}

/// An index of a [`FenceRecord`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FencedIndex {
    /// Its UUID. Another index of the name is left alone.
    pub uuid: String,
    /// The settings that it gets back; null for one that was not set.
    pub settings: Map<String, Value>,
}

impl FenceRecord {
    /// Reads the record from its pipeline.
    pub fn from_pipeline(pipeline: &Value) -> Option<Self> {
        serde_json::from_str(pipeline["description"].as_str()?).ok()
    }

    /// Returns a pipeline that holds the record, and does nothing.
    pub fn to_pipeline(&self) -> Value {
        let description = serde_json::to_string(self).unwrap_or_default();
        Value::from_iter([
            ("description", Value::from(description)),
            ("processors", Value::Array(Vec::new())),
        ])
    }
}

/// Whether patterns select a name. A name with a leading dot belongs to the server, so only a
/// pattern with one selects it.
pub fn selects(patterns: &[String], name: &str) -> bool {
    let is_excluded = patterns
        .iter()
        .filter_map(|text| text.strip_prefix('-'))
        .any(|text| pattern::matches(text, name));
    !is_excluded
        && patterns.iter().any(|text| {
            pattern::matches(text, name) && (text.starts_with('.') || !name.starts_with('.'))
        })
}

/// As [`selects`], but a backing index goes by the name of its data stream.
pub fn selects_index(patterns: &[String], name: &str) -> bool {
    selects(
        patterns,
        split_backing_name(name).map_or(name, |(stream, _)| stream),
    )
}

impl ClusterState {
    /// Whether a migration gives this follower its aliases. It does so for all its indices at once.
    pub fn migration_places_aliases(&self, follower: &str) -> bool {
        let entry = self
            .replications
            .get(follower)
            .filter(|entry| entry.leader_name() == follower && !entry.is_in_group());
        let migration = entry.and_then(|entry| self.migrations.get(&entry.leader_alias));
        self.feature_level >= feature_level::MIGRATION_PATTERN
            && migration.is_some_and(|found| {
                !found.phase.leads_here()
                    && found.phase != Phase::RolledBack
                    && found.selects(follower)
            })
    }

    /// Turns the write aliases of moved indices on again that are about to be `restored`. A
    /// follower is never a write index, so a snapshot from before the cut-over has them off. An
    /// alias that has another write index keeps it.
    pub fn keep_moved_write_aliases(&self, restored: &mut [IndexMetadata]) {
        let staying = self
            .indices
            .values()
            .filter(|index| restored.iter().all(|other| other.name != index.name));
        let mut taken: BTreeSet<String> =
            staying.flat_map(|index| write_aliases::of(index)).collect();
        taken.extend(restored.iter().flat_map(write_aliases::of));
        // What is so now goes before what was so at the cut-over.
        let mut claims = Vec::new();
        let mut earlier_claims = Vec::new();
        for (number, index) in restored.iter().enumerate() {
            for migration in self
                .migrations
                .values()
                .filter(|migration| migration.has_moved(&index.name))
            {
                let present = self
                    .indices
                    .get(&index.name)
                    .map(|closed| write_aliases::of(closed))
                    .unwrap_or_default();
                claims.extend(present.into_iter().map(|alias| (number, alias)));
                let noted = migration
                    .indices
                    .get(&index.name)
                    .map(|noted| noted.write_aliases.clone())
                    .unwrap_or_default();
                earlier_claims.extend(noted.into_iter().map(|alias| (number, alias)));
            }
        }
        for (number, alias) in claims.into_iter().chain(earlier_claims) {
            if let Some(found) = restored[number]
                .aliases
                .get_mut(&alias)
                .filter(|found| found.is_write_index == Some(false))
                && taken.insert(alias)
            {
                found.is_write_index = Some(true);
            }
        }
    }
}

impl Migration {
    /// Whether its patterns select the name of an index.
    pub fn selects(&self, name: &str) -> bool {
        selects_index(&self.patterns, name)
    }

    /// Whether a person has agreed to go on without this subject of [`Ledger::skipped`]. A start
    /// below feature level 11 has left no list.
    pub fn skips(&self, subject: &str) -> bool {
        self.skips_refused && (self.ledger.own.is_none() || self.ledger.skipped.contains(subject))
    }

    /// Whether this migration or an earlier wave has given this cluster the writes to the name of
    /// an index.
    fn has_moved(&self, name: &str) -> bool {
        (self.phase.leads_here() && self.selects(name))
            || self
                .ledger
                .finished
                .iter()
                .any(|wave| selects_index(&wave.patterns, name))
    }

    /// Whether `index` is one of its indices, and not another of the same name.
    pub fn has(&self, index: &IndexMetadata) -> bool {
        self.indices
            .get(&index.name)
            .is_some_and(|noted| noted.uuid.as_ref() == Some(&index.uuid))
    }

    /// Whether a rollback has left `index` to fall behind its namesake in the old cluster.
    pub fn has_left(&self, index: &IndexMetadata) -> bool {
        self.phase == Phase::RolledBack && self.has(index)
    }
}

/// One index of a migration.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MigratedIndex {
    /// The index in this cluster, once it exists.
    pub uuid: Option<IndexUuid>,
    /// The settings of the old index that a cut-over changes, as they were before; null for one
    /// that was not set.
    pub former_settings: Map<String, Value>,
    /// The aliases that write to it in the old cluster.
    pub write_aliases: Vec<String>,
    /// The policy that manages it in the old cluster.
    pub policy: Option<String>,
    /// Its age there. From feature level 14 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age: Option<IndexAge>,
    /// How far it has come in that policy. From feature level 14 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_record_of_the_release_before_is_read_and_written_as_it_was() {
        let index = json!({"uuid": "u", "former_settings": {"index.blocks.write": null}, "write_aliases": [], "policy": null});
        let before = json!({
            "revision": 7, "phase": "restoring", "since_millis": 2, "started_millis": 1, "patterns": ["*"], "definitions": [],
            "indices": {"a": index}, "skips_refused": false, "drain_timeout": {"secs": 60, "nanos": 0}, "pushes": true,
            "keeps_versions": false, "policies": {}, "user": null, "detail": null, "failure": null,
        });
        let migration: Migration = serde_json::from_value(before.clone()).unwrap();
        assert!(
            !migration.ledger.is_ready_to_open,
            "its aliases may not have moved"
        );
        assert_eq!(serde_json::to_value(&migration).unwrap(), before);
    }
}
