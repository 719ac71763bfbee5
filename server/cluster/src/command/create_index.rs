//! A new index: metadata, routing, and nodes for its primaries.

use super::{Facts, replicas};
use crate::allocation::{Scope, allocate};
use crate::index_names;
use crate::state::{AliasMetadata, ClusterState, IndexMetadata, IndexOrigin, IndexRouting, IndexState, ShardMetadata, ShardRouting};
use crate::state::{Unassigned, UnassignedReason};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::mapping::Mapping;
use tandem_common::{Error, HistoryId, IndexUuid, PrimaryTerm, Result, Settings};

/// Creates an index. Everything was validated by the submitter; only what depends on the state is checked here.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CreateIndex {
    /// Its name.
    pub name: String,
    /// Its identity, made by the submitter.
    pub uuid: IndexUuid,
    /// Epoch milliseconds.
    pub creation_date: i64,
    /// Its settings, complete.
    pub settings: Settings,
    /// Its mapping.
    pub mapping: Mapping,
    /// Its aliases.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// Where its first documents come from.
    pub origin: IndexOrigin,
    /// One history for each shard; their number is the number of shards.
    pub histories: Vec<HistoryId>,
}

impl CreateIndex {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        index_names::refuse_taken(state, &self.name)?;
        if let Some(alias) = self.aliases.keys().find(|alias| state.data_streams.contains_key(*alias)) {
            return Err(index_names::name_clash(alias));
        }
        if let Some(index) = self.aliases.keys().find_map(|alias| state.indices.get(alias)) {
            return Err(Error::AliasIsIndex { name: index.name.clone(), uuid: index.uuid.clone() });
        }
        let shard =
            |history: &HistoryId| ShardMetadata { primary_term: PrimaryTerm(0), in_sync: BTreeSet::new(), history: history.clone() };
        let mut index = IndexMetadata {
            name: self.name.clone(),
            uuid: self.uuid.clone(),
            creation_date: self.creation_date,
            state: IndexState::Open,
            settings: Arc::new(self.settings.clone()),
            settings_version: 1,
            mapping: Arc::new(self.mapping.clone()),
            aliases: self.aliases.clone(),
            aliases_version: 1,
            rollover_info: BTreeMap::new(),
            origin: self.origin.clone(),
            shards: self.histories.iter().map(shard).collect(),
        };
        replicas::expand(&mut index, state.data_nodes());
        state.check_shards_limit(index.copies_configured())?;
        let replicas = index.number_of_replicas() as usize;
        let why = Unassigned::new(UnassignedReason::IndexCreated, facts.at_millis);
        let copies = || (0..=replicas).map(|copy| ShardRouting::unassigned(copy == 0, why.clone())).collect();
        let routing = IndexRouting { index: self.name.clone(), shards: self.histories.iter().map(|_| copies()).collect() };
        state.routing.insert(self.uuid.clone(), Arc::new(routing));
        state.indices.insert(self.name.clone(), Arc::new(index));
        if matches!(self.origin, IndexOrigin::Leader { .. }) {
            state.adopt_backing_index(&self.name);
        }
        allocate(state, facts, Scope::Index(&self.uuid));
        super::synchronous::index_created(state, &self.name, facts);
        Ok(())
    }
}
