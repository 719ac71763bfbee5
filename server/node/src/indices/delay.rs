//! What a delay means for the local copies: their ceilings, and the truncation that a promotion to an earlier moment asks for.

use super::IndicesService;
use std::path::PathBuf;
use std::sync::Arc;
use tandem_cluster::state::delay::Cut;
use tandem_cluster::{ClusterState, IndexMetadata};
use tandem_common::settings::SettingScope;
use tandem_common::settings::catalogue::scope_of;
use tandem_common::{IndexUuid, SeqNo};
use tandem_engine::shard::IndexShard;

/// The limits of one shard in one cluster state. A shard that was never delayed has none.
#[derive(Clone, Debug, Default)]
pub(super) struct Limits {
    /// The ceiling of the global checkpoint while the shard follows.
    pub(super) ceiling: Option<SeqNo>,
    cut: Option<Cut>,
}

impl Limits {
    pub(super) fn of(state: &ClusterState, index: &IndexMetadata, shard: u32) -> Limits {
        Limits { ceiling: state.ceiling(index, shard), cut: state.cut(index, shard).cloned() }
    }

    /// Returns the ceiling that a store is opened with. It releases nothing: the reconciler raises it, after it has handed over the mapping
    /// that belongs to it.
    pub(super) fn at_opening(&self) -> Option<SeqNo> {
        (self.ceiling.is_some() || self.cut.is_some()).then_some(SeqNo::NONE)
    }

    /// Returns the place where a copy has to be truncated, unless it has the history that forks there already.
    pub(super) fn pending_cut(&self, shard: &IndexShard) -> Option<SeqNo> {
        self.cut.as_ref().filter(|cut| cut.history != shard.history().history).map(|cut| cut.place)
    }
}

/// Returns the indices whose ceilings may have changed.
pub(super) fn changed_since(state: &ClusterState, before: &ClusterState) -> Vec<IndexUuid> {
    if Arc::ptr_eq(&state.delays, &before.delays) {
        return Vec::new();
    }
    state.delays.journals.keys().chain(before.delays.journals.keys()).cloned().collect()
}

/// Whether a release has changed what a store reads only when it is opened: the name of its index, or a static setting. A release is one
/// command, so it cannot close the index and open it again.
pub(super) fn needs_reopening(shard: &IndexShard, given: &IndexMetadata, now: &IndexMetadata) -> bool {
    let is_static_change = |key: &str| given.settings.get(key) != now.settings.get(key) && scope_of(key) == Some(SettingScope::IndexStatic);
    let may_differ = !Arc::ptr_eq(&given.settings, &now.settings) && shard.ceiling().is_some();
    given.name != now.name || (may_differ && given.settings.iter().chain(now.settings.iter()).any(|(key, _)| is_static_change(key)))
}

impl IndicesService {
    /// Returns the file for the operations that a promotion gives up. It is named after the new history, so a repetition writes the same.
    pub(super) fn cut_file(&self, index: &IndexMetadata, shard: u32) -> PathBuf {
        let history = index.shards.get(shard as usize).map_or("", |shard| shard.history.as_str());
        self.saved_folder(&index.name).join(format!("shard-{shard}-{history}.ndjson"))
    }
}
