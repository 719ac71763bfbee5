//! Creates the indices of a branch.

use super::in_phase;
use crate::command::{CreateIndex, Facts};
use crate::drills::{Contents, Phase};
use crate::{ClusterState, IndexOrigin};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::settings::catalogue::{
    BRANCH_PREFIX, INDEX_REBALANCE_ENABLE, SYNCHRONOUS_FOLLOWERS,
};
use tandem_common::{Error, PrimaryTerm, Result};

/// Creates all indices of a branch in one step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Branch {
    /// The drill.
    pub id: String,
    /// The indices, each with the origin [`IndexOrigin::Branch`]. They get the mappings that their
    /// sources have by now.
    pub indices: Vec<CreateIndex>,
    /// The highest op term of the consistent point.
    pub highest_op_term: PrimaryTerm,
    /// For the report.
    pub contents: Contents,
}

impl Branch {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let drill = in_phase(state, &self.id, Phase::Choosing)?;
        (drill.phase, drill.contents, drill.detail) =
            (Phase::Filling, Some(self.contents.clone()), String::new());
        state.check_shards_limit(state.branch_copies() + self.contents.shards)?;
        for index in &self.indices {
            let IndexOrigin::Branch { uuid, shards, .. } = &index.origin else {
                return Err(Error::internal("a branch without a source"));
            };
            let source = state.live_index(uuid);
            let gone = || Error::IllegalState {
                reason: format!("the source of [{}] or one of its nodes is gone", index.name),
            };
            if !shards
                .iter()
                .all(|(node, _)| state.nodes.contains_key(node))
            {
                return Err(gone());
            }
            let mapping = Arc::clone(&source.ok_or_else(gone)?.mapping);
            index.apply(state, facts)?;
            if let Some(created) = state.indices.get_mut(&index.name).map(Arc::make_mut) {
                created.mapping = mapping;
                // The documents keep their op terms, so the primary terms must be higher.
                created
                    .shards
                    .iter_mut()
                    .for_each(|shard| shard.primary_term = PrimaryTerm(self.highest_op_term.0 + 1));
            }
            state.adopt_backing_index(&index.name);
        }
        Ok(())
    }
}

/// Makes a new index under the prefix of a running drill part of its branch, before it is
/// allocated. Hard links need the node of the source, so such primaries are placed here, all at
/// once.
pub(in crate::command) fn adopt(
    state: &mut ClusterState,
    created: &CreateIndex,
    facts: &mut Facts,
) {
    let Some(prefix) = state
        .drill_over(&created.name)
        .map(|drill| drill.terms.prefix.clone())
    else {
        return;
    };
    if let Some(index) = state.indices.get_mut(&created.name).map(Arc::make_mut) {
        let settings = Arc::make_mut(&mut index.settings);
        settings
            .set(BRANCH_PREFIX.key, prefix)
            .set(INDEX_REBALANCE_ENABLE.key, "none")
            .remove(SYNCHRONOUS_FOLLOWERS.key);
    }
    if let (IndexOrigin::Branch { shards, .. }, Some(routing)) =
        (&created.origin, state.routing_mut(&created.uuid))
    {
        for (primary, (node, _)) in routing
            .shards
            .iter_mut()
            .filter_map(|copies| copies.first_mut())
            .zip(shards)
        {
            primary.assign(node.clone(), facts.allocation_id());
        }
    }
}

impl ClusterState {
    /// Returns how many shard copies the branches have.
    pub(super) fn branch_copies(&self) -> usize {
        self.branches().map(|index| index.copies_configured()).sum()
    }
}
