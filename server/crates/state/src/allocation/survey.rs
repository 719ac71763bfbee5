//! What one allocation keeps for the next, so that it need not look at the indices that have not
//! changed.
//!
//! It never changes a result: a node without it, such as one that has just read a snapshot, looks
//! at every index and decides the same. So it is no part of the stored state. It holds the maps
//! that it describes and finds the changes by itself, so no command has to report any.

use super::gate::Gate;
use super::moves::Moves;
use super::routing_nodes::RoutingNodes;
use crate::shared_map::SharedMap;
use crate::{ClusterState, IndexMetadata, IndexRouting};
use std::fmt;
use std::sync::Arc;
use tandem_common::IndexUuid;

/// A set of index names.
type Names = SharedMap<String, ()>;

/// Index names, each with all that its throttled copies wait for, if that is known.
type Waiting = SharedMap<String, Option<Arc<[Gate]>>>;

/// Index names, each with the moves that its copies could make, if they are known.
pub(super) type Movable = SharedMap<String, Option<Arc<Moves>>>;

/// The survey of the last allocation. All caches are equal.
#[derive(Clone, Default)]
pub struct AllocationCache(Option<Arc<Survey>>);

impl PartialEq for AllocationCache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl fmt::Debug for AllocationCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AllocationCache").finish_non_exhaustive()
    }
}

/// The counts of a state, and for each step of an allocation the indices that it has to look at. An
/// index enters all of these sets when it changes, and a step removes those for which it will have
/// nothing to do until then.
#[derive(Clone)]
pub(super) struct Survey {
    /// The nodes, their watermark levels and the settings. If one of them changes, nothing is known
    /// any more.
    basis: Arc<RoutingNodes>,
    indices: SharedMap<String, Arc<IndexMetadata>>,
    routing: SharedMap<IndexUuid, Arc<IndexRouting>>,
    /// Equals [`RoutingNodes::of`] the state.
    pub(super) counts: RoutingNodes,
    /// Those that may have a relocation target without a source.
    pub(super) unchecked: SharedMap<IndexUuid, ()>,
    /// Those that may have throttled copies.
    pub(super) waiting: Waiting,
    /// Those that may have a copy that cannot remain on its node, and has another to go to.
    pub(super) unsettled: Movable,
    /// Those that may have a copy that a rebalance could move.
    pub(super) movable: Movable,
    /// Those that may have two copies more on one node than on another.
    pub(super) uneven: Names,
}

impl Survey {
    /// Takes the survey out of a state, and brings it up to date.
    pub(super) fn take(state: &mut ClusterState) -> Self {
        let kept = state
            .allocation_cache
            .0
            .take()
            .filter(|kept| *kept.basis == RoutingNodes::without_copies(state));
        let Some(mut survey) = kept.map(Arc::unwrap_or_clone) else {
            return Self::of(state);
        };
        survey.update(state);
        survey
    }

    /// Leaves the survey to the next allocation.
    pub(super) fn keep(self, state: &mut ClusterState) {
        state.allocation_cache.0 = state.replicates_closed_indices().then(|| Arc::new(self));
    }

    fn of(state: &ClusterState) -> Self {
        let movable: Movable = all_unknown(state);
        Self {
            basis: Arc::new(RoutingNodes::without_copies(state)),
            indices: state.indices.clone(),
            routing: state.routing.clone(),
            counts: RoutingNodes::of(state),
            unchecked: state
                .routing
                .keys()
                .map(|uuid| (uuid.clone(), ()))
                .collect(),
            waiting: all_unknown(state),
            unsettled: movable.clone(),
            movable,
            uneven: state
                .indices
                .keys()
                .map(|name| (name.clone(), ()))
                .collect(),
        }
    }

    /// Takes note of the indices that have changed.
    pub(super) fn update(&mut self, state: &ClusterState) {
        // Below that feature level, the counts also depend on which indices are closed.
        if !state.replicates_closed_indices() {
            *self = Self::of(state);
            return;
        }
        self.counts.read_space(state);
        let indices = std::mem::replace(&mut self.indices, state.indices.clone());
        let routing = std::mem::replace(&mut self.routing, state.routing.clone());
        for name in state.indices.differing_keys(&indices) {
            self.note_change(state, name);
        }
        for uuid in state.routing.differing_keys(&routing) {
            for copies in routing
                .get(uuid)
                .into_iter()
                .flat_map(|before| &before.shards)
            {
                self.counts.count(copies, true, -1);
            }
            let Some(now) = state.routing.get(uuid) else {
                self.unchecked.remove(uuid);
                continue;
            };
            now.shards
                .iter()
                .for_each(|copies| self.counts.count(copies, true, 1));
            self.unchecked.insert(uuid.clone(), ());
            if let Some(index) = state.index_of_routing(uuid, now) {
                self.note_change(state, &index.name);
            }
        }
    }

    fn note_change(&mut self, state: &ClusterState, name: &str) {
        if state.indices.contains_key(name) {
            self.waiting.insert(name.to_owned(), None);
            self.unsettled.insert(name.to_owned(), None);
            self.movable.insert(name.to_owned(), None);
            self.uneven.insert(name.to_owned(), ());
        } else {
            self.waiting.remove(name);
            self.unsettled.remove(name);
            self.movable.remove(name);
            self.uneven.remove(name);
        }
    }
}

/// Lets go of the indices that a command has deleted or replaced, so that their mappings are freed
/// before the next allocation.
pub(crate) fn release_old_indices(state: &mut ClusterState) {
    let outdated = state
        .allocation_cache
        .0
        .take_if(|kept| !kept.indices.differing_keys(&state.indices).is_empty());
    if let Some(mut survey) = outdated.map(Arc::unwrap_or_clone) {
        survey.update(state);
        survey.keep(state);
    }
}

/// Returns every index, with nothing known of it.
pub(super) fn all_unknown<T: Clone>(state: &ClusterState) -> SharedMap<String, Option<T>> {
    state
        .indices
        .keys()
        .map(|name| (name.clone(), None))
        .collect()
}
