//! What must hold of the cluster state after every command. Builds with debug assertions check it,
//! for the parts that a command has changed.

use crate::lead::Leads;
use crate::shared_map::SharedMap;
use crate::{ClusterState, CopyState, IndexMetadata, IndexRouting, ShardRouting};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::IndexUuid;

/// The parts of a state that the next one is compared with. They are shared, so keeping them is
/// cheap.
pub(crate) struct Before {
    indices: SharedMap<String, Arc<IndexMetadata>>,
    routing: SharedMap<IndexUuid, Arc<IndexRouting>>,
    leads: Arc<Leads>,
    feature_level: u32,
}

impl Before {
    pub(crate) fn of(state: &ClusterState) -> Self {
        let ClusterState {
            indices,
            routing,
            leads,
            feature_level,
            ..
        } = state;
        Self {
            indices: indices.clone(),
            routing: routing.clone(),
            leads: Arc::clone(leads),
            feature_level: *feature_level,
        }
    }

    /// Returns the first invariant that `state` breaks.
    pub(crate) fn check(&self, state: &ClusterState) -> Result<(), String> {
        require(
            state.feature_level >= self.feature_level,
            "the feature level has fallen",
        )?;

        let mut changed: BTreeSet<&IndexUuid> = state
            .routing
            .differing_keys(&self.routing)
            .into_iter()
            .collect();
        for name in state.indices.differing_keys(&self.indices) {
            let Some(index) = state.indices.get(name) else {
                continue;
            };
            self.check_index(name, index)
                .map_err(|broken| format!("[{name}]: {broken}"))?;
            changed.insert(&index.uuid);
        }
        for uuid in changed {
            check_routing(state, uuid)
                .map_err(|broken| format!("[{uuid}]: {broken}: {:?}", state.routing.get(uuid)))?;
        }

        self.check_votes(state)?;
        for group in state.groups.values().filter(|group| group.is_followed()) {
            require(
                group.replacement_refusal().is_none(),
                "a follower refuses writes as a replaced leader",
            )?;
        }
        Ok(())
    }

    fn check_index(&self, name: &str, index: &IndexMetadata) -> Result<(), String> {
        require(index.name == name, "it is stored under another name")?;
        require(
            index.overridden_values.is_empty(),
            "it holds what only a message to a follower may",
        )?;

        let Some(before) = self
            .indices
            .get(name)
            .filter(|before| before.uuid == index.uuid)
        else {
            return Ok(());
        };
        let has_no_lower_term = before
            .shards
            .iter()
            .zip(&index.shards)
            .all(|(before, now)| before.primary_term <= now.primary_term);
        require(has_no_lower_term, "a primary term has fallen")
    }

    fn check_votes(&self, state: &ClusterState) -> Result<(), String> {
        for (id, vote) in &state.leads.votes {
            require(
                vote.epoch >= vote.record.epoch,
                "a voter has a record from after its last vote",
            )?;
            let Some(before) = self.leads.votes.get(id) else {
                continue;
            };
            require(
                vote.epoch >= before.epoch,
                "the epoch of a voter has fallen",
            )?;
            require(
                vote.record.version() >= before.record.version(),
                "a voter has gone back to an older record",
            )?;
        }
        require(
            state
                .leads
                .groups
                .values()
                .all(|lead| state.leads.votes.contains_key(&lead.id)),
            "a contender is no voter",
        )
    }
}

fn check_routing(state: &ClusterState, uuid: &IndexUuid) -> Result<(), String> {
    let Some(routing) = state.routing.get(uuid) else {
        return Ok(());
    };
    let index = state
        .index_by_uuid(uuid)
        .ok_or("shards are routed without an index")?;
    require(
        routing.shards.len() == index.shards.len(),
        "it has routes for another number of shards",
    )?;

    for (copies, shard) in routing.shards.iter().zip(&index.shards) {
        let count = |is_counted: fn(&ShardRouting) -> bool| {
            copies.iter().filter(|copy| is_counted(copy)).count()
        };
        require(
            count(|copy| copy.primary) == 1,
            "a shard has not exactly one primary",
        )?;
        require(
            count(|copy| !copy.is_target()) == 1 + index.number_of_replicas() as usize,
            "a shard has another number of copies",
        )?;

        let mut nodes = BTreeSet::new();
        for copy in copies {
            require(
                copy.node.is_some() == (copy.state != CopyState::Unassigned),
                "a copy is unassigned on a node, or assigned to none",
            )?;
            require(
                copy.node.as_ref().is_none_or(|node| nodes.insert(node)),
                "two copies of a shard are on one node",
            )?;
            require(
                copy.node
                    .as_ref()
                    .is_none_or(|node| state.nodes.contains_key(node)),
                "a copy is on a node that is no member",
            )?;
            let is_in_sync = copy
                .allocation_id
                .as_ref()
                .is_some_and(|id| shard.in_sync.contains(id));
            require(
                is_in_sync || !copy.is_started(),
                "a started copy is not in sync",
            )?;
        }
    }
    Ok(())
}

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    if holds {
        Ok(())
    } else {
        Err(otherwise.to_owned())
    }
}
