//! What the cluster state keeps of the archive: its settings, its key and its timeline. How far it
//! has come is only in its repository, so that an interval costs no change of the state.
//! `docs/internals/archive.md` has the design.

use crate::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Error, IndexUuid, Result};

/// The archive of this cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Archive {
    /// `None` if it was never started. A standby has its leader's.
    pub config: Option<ArchiveConfig>,
    /// The closed indices whose stores are open until the archive has all of them.
    pub kept_open: BTreeSet<IndexUuid>,
    /// The outcome of the last check.
    pub last_check: Option<Check>,
    /// The last shortening of the retention in this cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shortening: Option<Shortening>,
}

/// A change to a shorter retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shortening {
    /// The retention before it.
    pub former: Duration,
    /// When it takes effect, in epoch milliseconds.
    pub effective_millis: i64,
}

/// Where and how a cluster archives.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ArchiveConfig {
    /// The name of the repository.
    pub repository: String,
    /// Whether it is started.
    pub is_on: bool,
    /// The time between two marks.
    pub interval: Duration,
    /// How far back a restore can go.
    pub retention: Duration,
    /// Nothing expires before this time, in epoch milliseconds, because the retention was
    /// shortened.
    pub kept_until_millis: i64,
    /// The time between two checks; `None` if they run only on request.
    pub check_every: Option<Duration>,
    /// The key that seals secrets, in base64.
    pub key: KeyText,
    /// Whether operations and bases are encrypted with the key too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub encrypt: bool,
    /// The timeline that was written last, by this cluster or by the one whose place it takes.
    pub timeline: Option<CurrentTimeline>,
}

/// The text of a key. It is never logged.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyText(pub String);

/// The timeline that was written last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CurrentTimeline {
    /// Its id.
    pub id: String,
    /// The cluster that writes it. Any other begins a new one.
    pub cluster_uuid: String,
    /// Why it must not be continued.
    pub ended: Option<Succession>,
}

/// Why a timeline comes after another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Succession {
    /// A standby has taken the lead over.
    Failover,
    /// The same cluster could not continue the other timeline, or was told not to.
    Renewal,
    /// The cluster is a restore or a copy of the other, which may live on.
    Copy,
}

/// The outcome of a check, which restores a sample and compares it with the live shards.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    /// When it ended, in epoch milliseconds.
    pub at_millis: i64,
    /// The number of the mark that it restored from.
    pub mark: u64,
    /// How many shards it compared.
    pub shards: u32,
    /// How many documents they had.
    pub documents: u64,
    /// How long it took.
    pub took_millis: u64,
    /// Why it failed.
    pub problem: Option<String>,
    /// The shards that have not passed. The next check takes them again.
    pub failed: Vec<(IndexUuid, u32)>,
}

impl Archive {
    /// Whether there has never been one.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the retention before the shortening that [`ArchiveConfig::kept_until_millis`] stands
    /// for, if this cluster knows it.
    pub fn former_retention(&self) -> Option<Duration> {
        let shortening = self.shortening?;
        (shortening.effective_millis == self.config.as_ref()?.kept_until_millis)
            .then_some(shortening.former)
    }

    /// Refuses to unregister the repository of an archive that is started.
    pub(crate) fn check_unregistering(&self, repository: &str) -> Result<()> {
        if self
            .config
            .as_ref()
            .is_some_and(|config| config.is_on && config.repository == repository)
        {
            return Err(Error::illegal_argument(format!(
                "repository [{repository}] holds the archive; stop the archive first"
            )));
        }
        Ok(())
    }
}

impl ClusterState {
    /// Returns the settings of the archive if this cluster writes it: it is started, and the
    /// cluster is no standby.
    pub fn written_archive(&self) -> Option<&ArchiveConfig> {
        self.archive
            .config
            .as_ref()
            .filter(|config| config.is_on && self.followed_standby_group().is_none())
    }

    /// Whether an index is deleted, and kept until the archive has its last writes.
    pub fn is_kept_for_archive(&self, index: &IndexUuid) -> bool {
        self.retired
            .get(index)
            .is_some_and(|retired| retired.awaits_archive)
    }

    /// Iterates over the indices that are [kept for the archive](Self::is_kept_for_archive).
    pub fn kept_for_archive(&self) -> impl Iterator<Item = &Arc<IndexMetadata>> {
        let kept = self
            .retired
            .iter()
            .filter(|(_, retired)| retired.awaits_archive);
        kept.filter_map(|(uuid, _)| self.index_by_uuid(uuid))
    }

    pub(crate) fn is_kept_open_for_archive(&self, index: &IndexUuid) -> bool {
        (self.archive.kept_open.contains(index) || self.is_kept_for_archive(index))
            && self.written_archive().is_some()
    }
}

impl fmt::Debug for KeyText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("<key>")
    }
}
