//! Search in an HNSW graph (Malkov and Yashunin, 2016).
//!
//! A graph is an array of 32-bit words in four parts: `2m` links per node for level 0; `m` links
//! per node for each higher level; for each node, the index of its first higher-level list (plus
//! one index for the end); and the entry point. A list of links ends at [`NO_LINK`].

use super::points::{Points, Probe};
use crate::verified::LazyBytes;
use prefetch_index::prefetch_index;
use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;
use std::sync::atomic::{self, AtomicU32};
use tandem_common::budget;

pub(super) const NO_LINK: u32 = u32::MAX;
/// The lists of a search begin with room for this many nodes, so that they rarely grow.
const NODES_EXPECTED: usize = 1_024;

/// A vector, by its ordinal in the segment, with its distance from the query. Nearer sorts first.
#[derive(Clone, Copy, Debug)]
pub struct Neighbor {
    /// Its distance from the query.
    pub distance: f32,
    /// Its ordinal among the vectors of the segment.
    pub ordinal: u32,
}

impl Neighbor {
    /// Returns a number with the order of [`f32::total_cmp`] and then of the ordinal. Heaps compare
    /// it without a branch.
    #[inline]
    fn sort_key(self) -> i64 {
        let bits = self.distance.to_bits() as i32;
        (i64::from(bits ^ ((bits >> 31) & i32::MAX)) << 32) | i64::from(self.ordinal)
    }
}

impl Ord for Neighbor {
    fn cmp(&self, other: &Self) -> Ordering {
        self.sort_key().cmp(&other.sort_key())
    }
}

impl PartialOrd for Neighbor {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Neighbor {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Neighbor {}

/// A link: plain in a file, atomic while threads build the graph.
pub(super) trait Link {
    fn target(&self) -> u32;
}

impl Link for u32 {
    fn target(&self) -> u32 {
        *self
    }
}

impl Link for AtomicU32 {
    fn target(&self) -> u32 {
        self.load(atomic::Ordering::Acquire)
    }
}

/// The nodes that the last search has reached.
pub(super) struct Visited {
    bits: Vec<u64>,
    nodes: Vec<u32>,
    /// Those of the last step.
    fresh: Vec<u32>,
    /// Those whose distance was measured.
    pub(super) measured: Vec<Neighbor>,
}

impl Visited {
    pub(super) fn new(count: usize) -> Self {
        Self {
            bits: vec![0; count.div_ceil(64)],
            nodes: Vec::with_capacity(NODES_EXPECTED),
            fresh: Vec::new(),
            measured: Vec::with_capacity(NODES_EXPECTED),
        }
    }

    /// Marks the nodes of a list of links, and leaves the new ones in `fresh`.
    fn step<L: Link>(&mut self, list: &[L]) {
        self.fresh.resize(list.len(), 0);
        let mut count = 0;
        for node in list
            .iter()
            .map(L::target)
            .take_while(|node| *node != NO_LINK)
        {
            let word = &mut self.bits[node as usize / 64];
            let bit = 1_u64 << (node % 64);
            // No branch, because whether a node is new cannot be predicted.
            self.fresh[count] = node;
            count += usize::from(*word & bit == 0);
            *word |= bit;
        }
        self.fresh.truncate(count);
        self.nodes.extend_from_slice(&self.fresh);
    }

    fn restart(&mut self, starts: &[Neighbor]) {
        self.nodes
            .drain(..)
            .for_each(|node| self.bits[node as usize / 64] = 0);
        starts.iter().for_each(|start| self.step(&[start.ordinal]));
        self.measured.clear();
        self.measured.extend_from_slice(starts);
    }
}

/// The parameters of a search on one level.
pub(super) struct Beam<'b> {
    pub(super) probe: &'b Probe<'b>,
    /// How many nodes to return.
    pub(super) ef: usize,
    /// Whether a node may be returned. The search passes through the others.
    pub(super) accepts: &'b dyn Fn(u32) -> bool,
    /// The maximum number of nodes to visit before the search gives up.
    pub(super) visits_max: usize,
}

pub(super) struct Graph<'g, L> {
    pub(super) points: Points<'g>,
    pub(super) links: &'g [L],
    pub(super) upper_starts: &'g [u32],
    /// The section of the file, unless all of it is verified.
    pub(super) lazy: Option<&'g LazyBytes>,
}

impl<'g> Graph<'g, u32> {
    /// Returns the graph in `section` with its entry point.
    pub(super) fn read(points: Points<'g>, section: &'g LazyBytes) -> Option<(Self, u32)> {
        let entry = u32::from_le_bytes(section.read_last().ok()?);
        let (_, words) = bytemuck::cast_slice(section.unverified()).split_last()?;
        let (links, upper_starts) = words.split_at(words.len().checked_sub(points.count() + 1)?);
        Some((
            Graph {
                points,
                links,
                upper_starts,
                lazy: (!section.is_verified()).then_some(section),
            },
            entry,
        ))
    }
}

impl<'g, L: Link> Graph<'g, L> {
    /// Whether some words of the graph are intact. If not, their node has no links, and the store
    /// voids the result.
    #[inline]
    fn verify(&self, first_word: usize, count: usize) -> bool {
        self.lazy.is_none_or(|lazy| {
            lazy.verify(first_word * size_of::<u32>()..(first_word + count) * size_of::<u32>())
                .is_ok()
        })
    }

    pub(super) fn top_level(&self, node: u32) -> usize {
        let node = node as usize;
        if self.verify(self.links.len() + node, 2) {
            (self.upper_starts[node + 1] - self.upper_starts[node]) as usize
        } else {
            0
        }
    }

    pub(super) fn list(&self, node: u32, level: usize) -> &'g [L] {
        let m = self.points.info.m;
        let count = self.upper_starts.len() - 1;
        let node = node as usize;
        let (first, length) = match level {
            0 => (node * 2 * m, 2 * m),
            _ if self.verify(self.links.len() + node, 1) => (
                (2 * count + self.upper_starts[node] as usize + level - 1) * m,
                m,
            ),
            _ => return &[],
        };
        if self.verify(first, length) {
            &self.links[first..][..length]
        } else {
            &[]
        }
    }

    pub(super) fn linked(&self, node: u32, level: usize) -> impl Iterator<Item = u32> {
        self.list(node, level)
            .iter()
            .map(L::target)
            .take_while(|target| *target != NO_LINK)
    }

    /// Returns for each node whether links lead to it from `entry`, on any level.
    pub(super) fn reachable(&self, entry: u32) -> Vec<bool> {
        let mut is_reached = vec![false; self.points.count()];
        is_reached[entry as usize] = true;
        let mut pending = vec![entry];
        while let Some(node) = pending.pop() {
            for level in 0..=self.top_level(node) {
                pending.extend(
                    self.linked(node, level).filter(|target| {
                        !std::mem::replace(&mut is_reached[*target as usize], true)
                    }),
                );
            }
        }
        is_reached
    }

    /// Returns the nearest nodes of a level, nearest first, or `None` if the search gives up.
    pub(super) fn search_level(
        &self,
        beam: &Beam<'_>,
        starts: &[Neighbor],
        level: usize,
        visited: &mut Visited,
    ) -> Option<Vec<Neighbor>> {
        visited.restart(starts);
        let expected = beam.ef.min(NODES_EXPECTED);
        let mut candidates: BinaryHeap<Reverse<Neighbor>> = BinaryHeap::with_capacity(4 * expected);
        candidates.extend(starts.iter().copied().map(Reverse));
        let mut nearest: BinaryHeap<Neighbor> = BinaryHeap::with_capacity(expected);
        nearest.extend(
            starts
                .iter()
                .copied()
                .filter(|start| (beam.accepts)(start.ordinal))
                .take(beam.ef),
        );
        let worst = |nearest: &BinaryHeap<Neighbor>| {
            if nearest.len() < beam.ef {
                None
            } else {
                nearest.peek().map(|worst| worst.distance)
            }
        };
        while let Some(Reverse(candidate)) = candidates.pop() {
            if worst(&nearest).is_some_and(|worst| candidate.distance > worst) {
                break;
            }
            if visited.nodes.len() > beam.visits_max {
                return None;
            }
            budget::check_slice();
            visited.step(self.list(candidate.ordinal, level));
            let known = visited.measured.len();
            beam.probe
                .measure(&mut visited.fresh, worst(&nearest), &mut visited.measured);
            for &neighbor in &visited.measured[known..] {
                if worst(&nearest).is_some_and(|worst| neighbor.distance >= worst) {
                    continue;
                }
                let list = self.list(neighbor.ordinal, level);
                prefetch_index(list, 0);
                prefetch_index(list, list.len() / 2);
                candidates.push(Reverse(neighbor));
                if !(beam.accepts)(neighbor.ordinal) {
                    continue;
                }
                if nearest.len() < beam.ef {
                    nearest.push(neighbor);
                } else if let Some(mut worst) = nearest.peek_mut() {
                    *worst = neighbor;
                }
            }
        }
        let mut nearest = nearest.into_vec();
        nearest.sort_unstable();
        Some(nearest)
    }

    /// Descends from the entry point, and returns the nodes from which to search `level`.
    pub(super) fn descend(
        &self,
        probe: &Probe<'_>,
        entry: u32,
        level: usize,
        visited: &mut Visited,
    ) -> Vec<Neighbor> {
        // A greedy descent, with one node, often ends in the wrong cluster.
        let beam = Beam {
            probe,
            ef: 4,
            accepts: &|_| true,
            visits_max: usize::MAX,
        };
        let levels = (level + 1..=self.top_level(entry)).rev();
        let mut starts = Vec::new();
        probe.measure(&mut vec![entry], None, &mut starts);
        levels.fold(starts, |starts, level| {
            self.search_level(&beam, &starts, level, visited)
                .unwrap_or(starts)
        })
    }
}
