//! The records of online reindexes, and the names of the indices that they fill.
//!
//! The new index is *staged* until the switch: its name is that of the old one with a suffix.
//! Replication treats it by its final name, and no request of a client reaches it.

use crate::push::FeedPosition;
use crate::retired::RETIRED_PREFIX;
use crate::{ClusterState, IndexMetadata, IndexState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{ErrorKind, HistoryId, IndexUuid, PrimaryTerm, Result, Settings};

/// No other index has capitals in its name, so no client can imitate a staged one.
const STAGED_MARK: &str = ".ALTER.";
/// The prefix of the settings that the new index gets only at the switch.
pub const BLOCKS_PREFIX: &str = "index.blocks.";

/// One online reindex.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Alter {
    /// The old index.
    pub source: IndexUuid,
    /// The new index.
    pub target: IndexUuid,
    /// What was asked for.
    pub options: AlterOptions,
    /// Rises with each attempt and each step. Commands and copied batches of an earlier revision
    /// are refused.
    pub revision: u64,
    /// The current step, or the last one.
    pub step: AlterStep,
    /// How far the copy has come.
    pub progress: AlterProgress,
    /// What the step waits for.
    pub detail: String,
    /// Since when the step has waited for one thing or another, in epoch milliseconds. From feature
    /// level 13 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_since_millis: Option<i64>,
    /// Whether the writes of the old index wait for the switch.
    pub holds_writes: bool,
    /// How often they have.
    pub switch_attempts: u32,
    /// Why it retreats; `None` if it was cancelled.
    pub failure: Option<String>,
    /// Epoch milliseconds.
    pub started_millis: i64,
    /// `None` while it runs.
    pub ended_millis: Option<i64>,
    /// The settings of the old index when they were last carried over.
    pub(crate) source_settings: Arc<Settings>,
    /// Those of the shards of both indices.
    pub(crate) histories: Vec<HistoryId>,
    /// The primary term with which the new index began.
    pub(crate) first_primary_term: PrimaryTerm,
}

/// What a request has asked for, besides the new index itself.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AlterOptions {
    /// The changes of the mapping, as JSON.
    pub mappings: String,
    /// The ingest pipeline for what is copied.
    pub pipeline: Option<String>,
    /// The throttle.
    pub documents_per_second: Option<u32>,
    /// How long one attempt to switch may hold writes.
    pub max_hold: Duration,
    /// Whether the switch does not wait for the followers that do not take the new index.
    pub leaves_followers: bool,
    /// Whether it could weaken a document rule, a field rule or a mask, and no administrator has
    /// accepted that.
    pub may_weaken_rules: bool,
}

/// The steps of an online reindex.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlterStep {
    /// Waits for the new shards and their followers, and begins the feed.
    Prepare,
    /// Copies the documents.
    Copy,
    /// Catches up, and compares the indices.
    Verify,
    /// Holds the writes, and swaps the indices.
    Switch,
    /// Releases the feed, and deletes the new index.
    Retreat,
}

/// What the driver has done.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AlterProgress {
    /// For each old shard, up to where its changes are applied or refused.
    pub positions: Vec<FeedPosition>,
    /// The version of the old mapping whose fields the new index has.
    pub mapping_version: u64,
    /// The number of documents at the start.
    pub documents: u64,
    /// How many of them are copied.
    pub copied: u64,
    /// How many later operations are applied.
    pub changes: u64,
    /// The documents whose latest version the new index lacks.
    pub refused: Vec<Refusal>,
}

/// A document that the new index does not take.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Refusal {
    /// Its shard in the old index.
    pub shard: u32,
    /// Its id.
    pub id: String,
    /// Its routing.
    pub routing: Option<String>,
    /// The error.
    pub reason: String,
}

/// What an old index keeps of its switch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SwitchRecord {
    pub(crate) successor: IndexUuid,
    /// The version of the users and roles at that time.
    pub(crate) security_version: u64,
}

impl Alter {
    /// Whether it has not ended.
    pub fn is_running(&self) -> bool {
        self.ended_millis.is_none()
    }
}

/// Returns the name of a new index until its switch. Later ones sort after earlier ones.
pub fn staged_name(index: &str, now_millis: i64) -> String {
    format!("{index}{STAGED_MARK}{now_millis:011x}")
}

/// Splits a name into the final name and the suffix of a staged index, which is empty for any
/// other.
pub fn split_staged(name: &str) -> (&str, &str) {
    name.split_at(
        name.match_indices('.')
            .map(|(at, _)| at)
            .find(|at| name[*at..].starts_with(STAGED_MARK))
            .unwrap_or(name.len()),
    )
}

/// Returns the name that an index has after its switch.
pub fn final_name(name: &str) -> &str {
    split_staged(name).0
}

/// Whether this is the name of a staged index.
pub fn is_staged(name: &str) -> bool {
    !split_staged(name).1.is_empty()
}

impl IndexMetadata {
    /// Whether an online reindex is still filling it, here or in the leader cluster.
    pub fn is_staged(&self) -> bool {
        is_staged(&self.name)
    }

    /// Whether it is closed, and stored under the name of a retired index.
    pub fn has_retired_name(&self) -> bool {
        self.state == IndexState::Close && self.name.starts_with(RETIRED_PREFIX)
    }
}

impl ClusterState {
    /// Whether an index of this cluster, or one that it follows, is being altered.
    pub fn has_staged_indices(&self) -> bool {
        self.alters.values().any(|alter| alter.is_running())
            || self.replications.keys().any(|name| is_staged(name))
    }

    /// Whether the writes of an index wait for a switch.
    pub fn is_switching(&self, uuid: &IndexUuid) -> bool {
        self.alters
            .values()
            .any(|alter| alter.holds_writes && alter.source == *uuid)
    }

    /// Whether a switch has replaced this index.
    pub fn is_altered(&self, uuid: &IndexUuid) -> bool {
        self.retired
            .get(uuid)
            .is_some_and(|retired| retired.switch.is_some())
    }

    /// Refuses a request that was routed to an index before its switch.
    ///
    /// # Errors
    /// [`ErrorKind::IndexAltered`], on which the coordinating node starts over.
    pub fn refuse_altered(&self, uuid: &IndexUuid) -> Result<()> {
        if self.is_altered(uuid) {
            return Err(ErrorKind::IndexAltered
                .because("the index was altered while the request was under way; send it again"));
        }
        Ok(())
    }

    /// Returns the open index whose roles, blocks and settings apply to a scroll or a point in time
    /// on the index `uuid`. Around a switch, that is the one that has the name.
    pub fn index_of_reader(&self, uuid: &IndexUuid) -> Option<&Arc<IndexMetadata>> {
        let mut index = self.index_by_uuid(uuid)?;
        if index.is_staged() {
            index = self.indices.get(final_name(&index.name))?;
        }
        // Each switch leads to a newer index.
        while let Some(switch) = self
            .retired
            .get(&index.uuid)
            .and_then(|retired| retired.switch.as_ref())
        {
            index = self.index_by_uuid(&switch.successor)?;
        }
        let is_readable = index.state == IndexState::Open
            && (!self.is_altered(uuid) || self.kept_open.contains(uuid));
        is_readable.then_some(index)
    }

    /// Whether roles may have changed since a switch has replaced this index. Their rules may then
    /// be written for other fields.
    pub fn has_new_roles_since_switch(&self, uuid: &IndexUuid) -> bool {
        let switch = self
            .retired
            .get(uuid)
            .and_then(|retired| retired.switch.as_ref());
        switch
            .zip(self.security.as_ref())
            .is_some_and(|(switch, security)| switch.security_version != security.version)
    }

    /// Returns a synchronous follower of the old index that lacks writes of the new one.
    pub fn follower_awaited_by(&self, alter: &Alter) -> Option<&str> {
        let has_target = |key: &str| {
            self.synchronous
                .part(&alter.target, key)
                .is_some_and(|part| part.state == crate::synchronous::PartState::Complete)
        };
        self.synchronous
            .parts_of(&alter.source)
            .find(|(key, _)| !has_target(key))
            .map(|(key, part)| part.shown(key))
    }
}
