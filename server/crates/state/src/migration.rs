//! The moves from OpenSearch or Elasticsearch to this cluster.

use crate::IndexMetadata;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::IndexUuid;
use tandem_common::security::User;

/// Where a migration stands.
///
/// ```text
/// start:    Following
/// cutover:  Following ► CatchingUp ► StoppingWrites ► Draining ► Promoting ► StartingPush ► Moved
///                           └──────────────┴─────────────┴─ failed ► Unblocking ► Following
/// rollback: Moved ► DrainingPush ► Restoring ► RolledBack;  failed ► Reopening ► Moved
/// finish:   Moved ► Finishing ► Finished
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
    /// A rollback blocks writes here, and waits until the old cluster has them all.
    DrainingPush,
    /// A rollback has failed, and lifts its blocks.
    Reopening,
    /// A rollback gives the old indices their settings back.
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
        matches!(self, Self::Following | Self::Moved | Self::RolledBack | Self::Finished)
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
    /// The old cluster's policies, by id. They are stored at the promotion, so that none acts on a follower.
    pub policies: BTreeMap<String, Value>,
    /// The user who has asked for the cut-over. The policies run with this user's permissions.
    pub user: Option<User>,
    /// What the phase waits for.
    pub detail: Option<String>,
    /// Why the last cut-over or rollback failed.
    pub failure: Option<String>,
}

impl Migration {
    /// Whether `index` is one of its indices, and not another of the same name.
    pub fn has(&self, index: &IndexMetadata) -> bool {
        self.indices.get(&index.name).is_some_and(|noted| noted.uuid.as_ref() == Some(&index.uuid))
    }
}

/// One index of a migration.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MigratedIndex {
    /// The index in this cluster, once it exists.
    pub uuid: Option<IndexUuid>,
    /// The settings of the old index that a cut-over changes, as they were before; null for one that was not set.
    pub former_settings: Map<String, Value>,
    /// The aliases that write to it in the old cluster.
    pub write_aliases: Vec<String>,
    /// The policy that manages it in the old cluster.
    pub policy: Option<String>,
}
