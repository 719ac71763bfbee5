//! The graph that a merge keeps from one of its segments, instead of inserting those vectors again.

use super::graph::{Graph, NO_LINK};

/// The graph of a source segment, of which some nodes may be deleted.
pub(super) struct Base<'g> {
    pub(super) graph: Graph<'g, u32>,
    entry: u32,
    /// The new ordinal of its first live node.
    first: u32,
    /// The old ordinals of its live nodes, in order.
    live: Vec<u32>,
    /// The new ordinal of each node, or [`NO_LINK`].
    renumbered: Vec<u32>,
}

impl<'g> Base<'g> {
    /// Returns `None` if most nodes are deleted. A new graph is then as cheap as the repair, and
    /// better.
    pub(super) fn new(
        graph: Graph<'g, u32>,
        entry: u32,
        first: u32,
        live: Vec<u32>,
    ) -> Option<Self> {
        if 2 * live.len() < graph.points.count() {
            return None;
        }
        let mut renumbered = vec![NO_LINK; graph.points.count()];
        for (new, old) in (first..).zip(&live) {
            renumbered[*old as usize] = new;
        }
        Some(Self {
            graph,
            entry,
            first,
            live,
            renumbered,
        })
    }

    pub(super) fn live_count(&self) -> usize {
        self.live.len()
    }

    pub(super) fn has_deletes(&self) -> bool {
        self.live.len() < self.renumbered.len()
    }

    /// Returns the new and the old ordinal of each live node.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (u32, u32)> {
        (self.first..).zip(self.live.iter().copied())
    }

    pub(super) fn old_ordinal(&self, node: u32) -> Option<u32> {
        self.live
            .get(node.checked_sub(self.first)? as usize)
            .copied()
    }

    fn new_ordinal(&self, old: u32) -> Option<u32> {
        Some(self.renumbered[old as usize]).filter(|new| *new != NO_LINK)
    }

    /// Returns the new ordinal of the entry point, or of a highest node if it is deleted.
    pub(super) fn entry(&self) -> Option<u32> {
        self.new_ordinal(self.entry).or_else(|| {
            self.nodes()
                .max_by_key(|(_, old)| self.graph.top_level(*old))
                .map(|(new, _)| new)
        })
    }

    /// Returns the new ordinals of the live neighbors of an old node.
    pub(super) fn live_links(&self, old: u32, level: usize) -> impl Iterator<Item = u32> {
        self.graph
            .linked(old, level)
            .filter_map(move |target| self.new_ordinal(target))
    }

    /// Returns the old ordinals of the deleted neighbors of an old node.
    pub(super) fn lost_links(&self, old: u32, level: usize) -> impl Iterator<Item = u32> {
        self.graph
            .linked(old, level)
            .filter(move |target| self.new_ordinal(*target).is_none())
    }

    /// Returns the nodes that were reachable in the old graph, and are not in the new one.
    pub(super) fn cut_off(&self, is_reachable: &[bool]) -> Vec<u32> {
        let was_reachable = self.graph.reachable(self.entry);
        self.nodes()
            .filter(|(new, old)| was_reachable[*old as usize] && !is_reachable[*new as usize])
            .map(|(new, _)| new)
            .collect()
    }
}
