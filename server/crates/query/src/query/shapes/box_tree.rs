//! A static tree of numbered bounding boxes. Each node halves its boxes along its longer side.

use tandem_mapping::geometry::Bounds;

/// The maximum number of boxes in a leaf.
const LEAF_BOXES: usize = 16;

pub(super) type Entry = (Bounds, u32);

/// The relation of a bounding box to the searched region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Overlap {
    Outside,
    /// Partial overlap, or an unknown one.
    Partial,
    Inside,
}

pub(super) struct BoxTree {
    entries: Vec<Entry>,
    /// The bounds of each node. The children of node `n` are `2n + 1` and `2n + 2`.
    nodes: Vec<Bounds>,
}

impl BoxTree {
    pub(super) fn new(mut entries: Vec<Entry>) -> Self {
        entries.shrink_to_fit();
        let mut nodes =
            vec![Bounds::EMPTY; 2 * entries.len().div_ceil(LEAF_BOXES).next_power_of_two()];
        split(&mut entries, 0, &mut nodes);
        BoxTree { entries, nodes }
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(self.entries.as_slice()) + size_of_val(self.nodes.as_slice())
    }

    pub(super) fn bounds(&self) -> Bounds {
        self.nodes[0]
    }

    /// Whether `test` holds for the number of any box that intersects `bounds`.
    pub(super) fn any(&self, bounds: Bounds, test: &mut dyn FnMut(u32) -> bool) -> bool {
        self.any_below(0, &self.entries, bounds, test)
    }

    fn any_below(
        &self,
        node: usize,
        entries: &[Entry],
        bounds: Bounds,
        test: &mut dyn FnMut(u32) -> bool,
    ) -> bool {
        self.nodes[node].intersects(bounds)
            && match children(node, entries) {
                Some(children) => children
                    .into_iter()
                    .any(|(child, entries)| self.any_below(child, entries, bounds, test)),
                None => entries
                    .iter()
                    .any(|(own, number)| own.intersects(bounds) && test(*number)),
            }
    }

    /// Passes all entries to `take`, in groups that have the same overlap.
    pub(super) fn classify(
        &self,
        overlap: &dyn Fn(Bounds) -> Overlap,
        take: &mut dyn FnMut(Overlap, &[Entry]),
    ) {
        let mut pending = vec![(0, self.entries.as_slice())];
        while let Some((node, entries)) = pending.pop() {
            match (overlap(self.nodes[node]), children(node, entries)) {
                (Overlap::Partial, Some(children)) => pending.extend(children),
                (Overlap::Partial, None) => entries
                    .chunks(1)
                    .for_each(|single| take(overlap(single[0].0), single)),
                (decided, _) => take(decided, entries),
            }
        }
    }
}

fn children(node: usize, entries: &[Entry]) -> Option<[(usize, &[Entry]); 2]> {
    let (low, high) = entries.split_at(entries.len() / 2);
    (entries.len() > LEAF_BOXES).then_some([(2 * node + 1, low), (2 * node + 2, high)])
}

fn split(entries: &mut [Entry], node: usize, nodes: &mut [Bounds]) {
    let all = entries
        .iter()
        .fold(Bounds::EMPTY, |all, (bounds, _)| all.union(*bounds));
    nodes[node] = all;
    if entries.len() <= LEAF_BOXES {
        return;
    }
    let is_wide = all.max.x - all.min.x > all.max.y - all.min.y;
    let center = |(bounds, _): &Entry| {
        if is_wide {
            bounds.min.x + bounds.max.x
        } else {
            bounds.min.y + bounds.max.y
        }
    };
    let half = entries.len() / 2;
    entries.select_nth_unstable_by(half, |one, other| center(one).total_cmp(&center(other)));
    split(&mut entries[..half], 2 * node + 1, nodes);
    split(&mut entries[half..], 2 * node + 2, nodes);
}
