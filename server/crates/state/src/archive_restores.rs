//! The restores from an archive, and what stays off in a cluster that was restored as a whole.
//!
//! Such a restore is that of a snapshot whose primaries also replay operations, so the routing
//! table shows its progress.

use crate::archive::KeyText;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use tandem_common::wording::named_group_as;
use tandem_common::{IndexUuid, Settings};

/// The latest restores, and what they have left off.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ArchiveRestores {
    /// The latest restores, oldest first.
    pub latest: VecDeque<ArchiveRestore>,
    /// The mark to which the whole cluster was restored.
    pub restored_from: Option<ArchivePoint>,
    /// Whether that was encrypted. Then the archive of this cluster is too, by default.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_encrypted: bool,
    /// What stays off until the operator turns it on, because the original may be alive.
    pub off: BTreeSet<Switch>,
    /// The repositories that a restore has made read-only.
    pub read_only: BTreeSet<String>,
    /// The restored settings of connections and consents, which are not in effect yet.
    pub connections: Settings,
}

/// A mark of an archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchivePoint {
    /// The id of its timeline.
    pub timeline: String,
    /// Its number.
    pub mark: u64,
    /// Its time, in epoch milliseconds.
    pub at_millis: i64,
    /// What tells it from another attempt with that number.
    pub tag: u32,
    /// Whether it holds the whole catalogue.
    pub is_full: bool,
}

/// What the primaries of a restored index replay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replay {
    /// The mark that they reach.
    pub point: ArchivePoint,
    /// The UUID of the index in the archive.
    pub index: IndexUuid,
    /// What was written to the repository after this time, in epoch milliseconds, is not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ignore_after_millis: Option<i64>,
}

/// One restore from an archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveRestore {
    /// Its id.
    pub id: String,
    /// The name of the repository.
    pub repository: String,
    /// The mark that it restores.
    pub point: ArchivePoint,
    /// When it began, in epoch milliseconds.
    pub start_millis: i64,
    /// The indices that are not whole yet, each with its number of shards. Below feature level 13,
    /// all stay until all are whole.
    pub indices: BTreeMap<IndexUuid, u32>,
    /// The number of their shards.
    pub shards: u32,
    /// The indices that were closed at the mark. They are closed when the restore ends.
    pub closed: Vec<IndexUuid>,
    /// The key, if the timeline is encrypted. It is dropped once all indices are whole, and no
    /// response shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyText>,
    /// All its indices in the order of the plan, each with what it takes. Emptied once all are
    /// whole, and empty below feature level 13.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub work: Vec<(IndexUuid, RestoreWork)>,
    /// Identifies the request, so that a command that is repeated finds its restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_digest: Option<String>,
}

/// What it takes to restore an index or a shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreWork {
    /// The number of shards.
    pub shards: u32,
    /// The size of their bases.
    pub bytes: u64,
    /// The operations that they replay.
    pub operations: u64,
}

impl ArchiveRestore {
    /// Drops what was kept for the indices that were not whole yet.
    pub(crate) fn complete(&mut self) {
        self.indices.clear();
        self.work.clear();
        self.key = None;
    }
}

/// Something by which a restored cluster would act on the world, or delete its own data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Switch {
    /// Writing to repositories, and so archiving.
    Repositories,
    /// Lifecycle policies and snapshot policies.
    Policies,
    /// Notifications.
    Notifications,
    /// Connections to other clusters.
    Connections,
}

impl Switch {
    /// All switches.
    pub const ALL: [Switch; 4] = [
        Switch::Repositories,
        Switch::Policies,
        Switch::Notifications,
        Switch::Connections,
    ];

    /// Returns its name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Switch::Repositories => "repositories",
            Switch::Policies => "policies",
            Switch::Notifications => "notifications",
            Switch::Connections => "connections",
        }
    }
}

impl ArchiveRestores {
    /// Whether this cluster has never restored from an archive.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl crate::IndexMetadata {
    /// Whether it is being restored from an archive, or that has failed. It then takes neither
    /// searches nor writes.
    pub fn awaits_archive(&self) -> bool {
        matches!(&self.origin, crate::IndexOrigin::Snapshot(source) if source.replay.is_some())
    }
}

impl crate::ClusterState {
    /// Whether `index`, which may be from an earlier state, still [awaits the
    /// archive](crate::IndexMetadata::awaits_archive).
    pub fn still_awaits_archive(&self, index: &crate::IndexMetadata) -> bool {
        index.awaits_archive()
            && self
                .index_by_uuid(&index.uuid)
                .is_some_and(|now| now.awaits_archive())
    }

    /// Whether a restore of the whole cluster still keeps something off.
    pub fn keeps_off(&self, switch: Switch) -> bool {
        self.snapshots.archive_restores.off.contains(&switch)
    }

    /// Names an index or a replication group that rules out a restore of the whole cluster. Indices
    /// whose names begin with a dot do not, since the console makes one by itself.
    pub fn first_content(&self) -> Option<String> {
        let index = self
            .indices
            .keys()
            .find(|name| !name.starts_with('.'))
            .map(|name| format!("the index [{name}]"));
        let stream = || {
            self.data_streams
                .keys()
                .next()
                .map(|name| format!("the data stream [{name}]"))
        };
        index.or_else(stream).or_else(|| {
            self.groups
                .keys()
                .next()
                .map(|name| named_group_as("the replication group", name))
        })
    }
}
