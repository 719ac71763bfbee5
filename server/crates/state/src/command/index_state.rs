//! Opens and closes indices.

use super::Facts;
use super::streams::refuse_sources_in_use;
use crate::allocation::{Scope, allocate};
use crate::{ClusterState, IndexState, Unassigned, UnassignedReason};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::settings::catalogue::VERIFIED_BEFORE_CLOSE;
use tandem_common::{Error, IndexUuid, Result};

/// Opens or closes indices.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SetIndexState {
    /// The indices.
    pub uuids: Vec<IndexUuid>,
    /// The new state.
    pub state: IndexState,
}

impl SetIndexState {
    fn check_closing(&self, state: &ClusterState) -> Result<()> {
        let names = self
            .uuids
            .iter()
            .filter_map(|uuid| state.index_by_uuid(uuid))
            .map(|index| index.name.as_str());
        let written: Vec<&str> = names
            .filter(|name| state.stream_writing_to(name).is_some())
            .collect();
        if !written.is_empty() {
            return Err(Error::illegal_argument(format!(
                "cannot close the following data stream write indices [{}]",
                written.join(",")
            )));
        }
        state.check_close_during_snapshots(&self.uuids)?;
        refuse_sources_in_use(state, &self.uuids, "closed")
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let changing = state
            .indices
            .values()
            .filter(|index| self.uuids.contains(&index.uuid) && index.state != self.state);
        if self.state == IndexState::Open {
            state.check_shards_limit(changing.map(|index| index.copies_configured()).sum())?;
        } else {
            self.check_closing(state)?;
        }
        let mut opened = Vec::new();
        let mut closed = Vec::new();
        for index in state
            .indices
            .matching_mut(|index| self.uuids.contains(&index.uuid) && index.state != self.state)
        {
            let index = Arc::make_mut(index);
            index.state = self.state;
            // Cancel relocations.
            for copies in state
                .routing
                .get_mut(&index.uuid)
                .into_iter()
                .flat_map(|routing| &mut Arc::make_mut(routing).shards)
            {
                copies.retain(|copy| !copy.is_target());
            }
            let settings = Arc::make_mut(&mut index.settings);
            index.settings_version += 1;
            if self.state == IndexState::Close {
                settings.set(VERIFIED_BEFORE_CLOSE.key, "true");
                closed.push(index.uuid.clone());
                continue;
            }
            settings.remove(VERIFIED_BEFORE_CLOSE.key);
            // A reopened store needs a new session and a new primary term.
            let routing = state
                .routing
                .get_mut(&index.uuid)
                .map(Arc::make_mut)
                .into_iter();
            for copy in routing
                .flat_map(|routing| routing.shards.iter_mut().flatten())
                .filter(|copy| copy.is_assigned())
            {
                copy.unassign(Unassigned::new(
                    UnassignedReason::IndexReopened,
                    facts.at_millis,
                ));
            }
            opened.push(index.uuid.clone());
        }
        for uuid in &self.uuids {
            let is_confirmed = |index| {
                state
                    .group_of_leader(index)
                    .is_some_and(|group| group.confirmed.is_some())
            };
            if self.state == IndexState::Open {
                state.kept_open.remove(uuid);
            } else if state
                .index_by_uuid(uuid)
                .map(Arc::as_ref)
                .is_some_and(is_confirmed)
            {
                state.kept_open.insert(uuid.clone());
            }
        }
        for uuid in &closed {
            super::kept_for_archive::keep_open(state, uuid);
        }
        // A replicated closed index restarts the relocations that were cancelled above.
        let changed = if state.replicates_closed_indices() {
            &self.uuids
        } else {
            &opened
        };
        changed
            .iter()
            .for_each(|uuid| allocate(state, facts, Scope::Index(uuid)));
        Ok(())
    }
}
