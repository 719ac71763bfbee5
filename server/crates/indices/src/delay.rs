//! Applies a follower's delay to the local copies: the ceiling on their global checkpoint, and the
//! truncation for a promotion to an earlier moment or for a fork of the leader.

use super::IndicesService;
use std::path::PathBuf;
use std::sync::Arc;
use tandem_common::settings::SettingScope;
use tandem_common::settings::catalogue::scope_of;
use tandem_common::{IndexUuid, SeqNo};
use tandem_shard::{Fork, IndexShard, Lineage};
use tandem_state::alter::final_name;
use tandem_state::delay::{Cut, LeaderFork};
use tandem_state::{ClusterState, IndexMetadata};

/// The limits of one shard in one cluster state. A shard that was never delayed has none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Limits {
    /// The ceiling of the global checkpoint while the shard follows.
    ceiling: Option<SeqNo>,
    cut: Option<Cut>,
    fork: Option<LeaderFork>,
}

impl Limits {
    pub(crate) fn of(state: &ClusterState, index: &IndexMetadata, shard: u32) -> Limits {
        let fork = state.leader_fork(&index.uuid, shard).cloned();
        Limits {
            ceiling: state.ceiling(index, shard),
            cut: state.cut(index, shard).cloned(),
            fork,
        }
    }

    /// Returns the ceiling that a store is opened with. It releases no operations: the reconciler
    /// raises it after it has given the shard the matching mapping.
    pub(crate) fn at_opening(&self) -> Option<SeqNo> {
        (self.ceiling.is_some() || self.cut.is_some()).then_some(SeqNo::NONE)
    }

    /// Returns the sequence number at which a copy must be truncated, unless it has already left
    /// its history there.
    pub(crate) fn pending_cut(&self, shard: &IndexShard) -> Option<SeqNo> {
        let promotion = self
            .cut
            .as_ref()
            .filter(|cut| cut.history != shard.history().history)
            .map(|cut| cut.seq_no);
        promotion.or_else(|| self.pending_fork(shard).map(|fork| fork.seq_no))
    }

    /// Returns the ceiling of an open copy, which releases nothing that is about to be truncated.
    pub(crate) fn ceiling(&self, shard: &IndexShard) -> Option<SeqNo> {
        self.ceiling
            .into_iter()
            .chain(self.pending_cut(shard))
            .min()
    }

    /// Returns the fork of the leader that a copy has yet to follow.
    pub(crate) fn pending_fork(&self, shard: &IndexShard) -> Option<&LeaderFork> {
        self.fork
            .as_ref()
            .filter(|fork| fork.left == shard.history().history)
    }
}

/// Returns the leader's history and forks. A copy keeps its own op terms.
pub(crate) fn lineage_of(fork: &LeaderFork) -> Lineage {
    let forks = fork
        .parents
        .iter()
        .map(|(parent, fork)| Fork {
            parent: parent.clone(),
            fork: *fork,
        })
        .collect();
    Lineage {
        forks,
        ..Lineage::new(fork.history.clone())
    }
}

/// Returns the indices whose ceilings may have changed.
pub(crate) fn changed_since(state: &ClusterState, before: &ClusterState) -> Vec<IndexUuid> {
    if Arc::ptr_eq(&state.delays, &before.delays) {
        return Vec::new();
    }
    state
        .delays
        .journals
        .keys()
        .chain(before.delays.journals.keys())
        .cloned()
        .collect()
}

/// Whether something has changed that a store reads only on opening: the index name or a static
/// setting. A group takes or releases metadata in a single command, so it cannot close and reopen
/// the index; and the stores of its closed indices stay open.
pub(crate) fn needs_reopening(given: &IndexMetadata, now: &IndexMetadata) -> bool {
    let is_static_change = |key: &str| {
        given.settings.get(key) != now.settings.get(key)
            && scope_of(key) == Some(SettingScope::IndexStatic)
    };
    let may_differ = !Arc::ptr_eq(&given.settings, &now.settings);
    // The switch of an online reindex renames two indices that go on serving.
    if now.has_retired_name() {
        return false;
    }
    final_name(&given.name) != final_name(&now.name)
        || (may_differ
            && given
                .settings
                .iter()
                .chain(now.settings.iter())
                .any(|(key, _)| is_static_change(key)))
}

impl IndicesService {
    /// Returns the file for the operations that a promotion or a fork discards. It is named after
    /// the new history, so a retry writes the same file.
    pub(crate) fn cut_file(&self, index: &IndexMetadata, shard: u32, limits: &Limits) -> PathBuf {
        let own = index
            .shards
            .get(shard as usize)
            .map_or("", |shard| shard.history.as_str());
        // The leader's history comes from another cluster and becomes part of a path.
        let history = limits.fork.as_ref().map_or_else(
            || own.to_owned(),
            |fork| fork.history.as_str().replace(['/', '\\'], "_"),
        );
        self.saved_folder(&index.name)
            .join(format!("shard-{shard}-{history}.ndjson"))
    }
}
