//! Builds an HNSW graph, on several threads if it is large.

use super::base::Base;
use super::graph::{Beam, Graph, Link as _, NO_LINK, Neighbor, Visited};
use super::kernels::BATCH;
use super::points::{Points, Probe};
use parking_lot::Mutex;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};

/// Each thread must have at least this many nodes to insert.
const NODES_PER_THREAD: usize = 5_000;
const THREADS_MAX: usize = 8;
/// The number of locks that the nodes share. Only writers of links take them.
const LOCKS: usize = 4_096;
/// Cancellation is checked once per this many nodes.
const NODES_PER_CHECK: usize = 256;
/// Pruning a full list of links frees at least this part of it, because otherwise every further
/// link would prune it again.
const HEADROOM_PART: usize = 8;
/// This many neighbors of a deleted node are tested for diversity, when one of them must replace
/// it.
const REPLACEMENTS_TESTED: usize = 8;

/// Returns the words of the graph, or `None` if `is_wanted` became false. There must be at least
/// one vector.
pub(super) fn build(
    points: Points<'_>,
    base: Option<&Base<'_>>,
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Option<Vec<u32>> {
    build_in_parts(points, base, NODES_PER_THREAD, is_wanted)
}

/// Like [`build`], with a further thread for every `nodes_per_thread` nodes.
pub(super) fn build_in_parts(
    points: Points<'_>,
    base: Option<&Base<'_>>,
    nodes_per_thread: usize,
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Option<Vec<u32>> {
    super::usage::GRAPH_BUILDS.count();
    let mut upper_starts = vec![0];
    let mut upper_lists = 0;
    let mut pending = Vec::new();
    for node in 0..points.count() as u32 {
        let kept =
            base.and_then(|base| base.old_ordinal(node).map(|old| base.graph.top_level(old)));
        upper_lists += kept.unwrap_or_else(|| random_level(node, points.info.m));
        upper_starts.push(upper_lists as u32);
        if kept.is_none() {
            pending.push(node);
        }
    }
    let link_count = (2 * points.count() + upper_lists) * points.info.m;
    // The spare capacity is for the other words, so that the links need not be copied.
    let mut links = Vec::with_capacity(link_count + upper_starts.len() + 1);
    links.resize_with(link_count, || AtomicU32::new(NO_LINK));
    let builder = Builder {
        graph: Graph {
            points,
            links: &links,
            upper_starts: &upper_starts,
            lazy: None,
        },
        entry: Mutex::new(
            base.and_then(Base::entry)
                .unwrap_or_else(|| pending.remove(0)),
        ),
        locks: (0..LOCKS).map(|_| Mutex::default()).collect(),
        nodes_per_thread,
        is_wanted,
    };
    if let Some(base) = base {
        builder.adopt(base);
    }
    builder.for_each(&pending, &|node, visited| builder.insert(node, visited));
    let entry = builder.entry.into_inner();
    let mut words: Vec<u32> = links.into_iter().map(AtomicU32::into_inner).collect();
    words.extend(upper_starts.into_iter().chain([entry]));
    is_wanted().then_some(words)
}

/// Draws the top level of a node. Each level has `1/m` of the nodes of the level below.
fn random_level(node: u32, m: usize) -> usize {
    let random = BuildHasherDefault::<DefaultHasher>::default().hash_one(node);
    (u64::MAX / random.max(1)).ilog(m as u64) as usize
}

fn store(list: &[AtomicU32], targets: impl Iterator<Item = u32>) {
    list.iter()
        .zip(targets.chain(std::iter::repeat(NO_LINK)))
        .for_each(|(link, target)| link.store(target, Ordering::Release));
}

struct Builder<'g> {
    graph: Graph<'g, AtomicU32>,
    entry: Mutex<u32>,
    locks: Vec<Mutex<()>>,
    nodes_per_thread: usize,
    is_wanted: &'g (dyn Fn() -> bool + Sync),
}

impl Builder<'_> {
    fn for_each(&self, nodes: &[u32], visit: &(dyn Fn(u32, &mut Visited) + Sync)) {
        let next = AtomicUsize::new(0);
        let work = || {
            let mut visited = Visited::new(self.graph.points.count());
            while let Some(chunk) = nodes
                .chunks(NODES_PER_CHECK)
                .nth(next.fetch_add(1, Ordering::Relaxed))
                && (self.is_wanted)()
            {
                chunk.iter().for_each(|node| visit(*node, &mut visited));
            }
        };
        let processors = tandem_common::blocking::allocated_processors();
        std::thread::scope(|scope| {
            for _ in 1..(nodes.len() / self.nodes_per_thread)
                .min(processors)
                .min(THREADS_MAX)
            {
                scope.spawn(work);
            }
            work();
        });
    }

    /// Copies the links of `base`, and repairs the graph around its deleted nodes.
    fn adopt(&self, base: &Base<'_>) {
        let mut damaged = Vec::new();
        let mut isolated = Vec::new();
        for (node, old) in base.nodes() {
            let levels = || 0..=base.graph.top_level(old);
            levels()
                .for_each(|level| store(self.graph.list(node, level), base.live_links(old, level)));
            if levels().any(|level| base.lost_links(old, level).next().is_some()) {
                damaged.push(node);
                if levels().any(|level| {
                    base.lost_links(old, level).count() > 2 * base.live_links(old, level).count()
                }) {
                    isolated.push(node);
                }
            }
        }
        if !base.has_deletes() {
            return;
        }
        self.for_each(&damaged, &|node, _| self.bypass_deleted(base, node));
        // Where a whole region is deleted, its nodes have no live neighbors to offer. Only a search
        // finds new ones.
        let entry = *self.entry.lock();
        isolated.extend(base.cut_off(&self.graph.reachable(entry)));
        isolated.sort_unstable();
        isolated.dedup();
        self.for_each(&isolated, &|node, visited| self.insert(node, visited));
    }

    /// Replaces each link to a deleted node by one to a neighbor of that node, so that the paths
    /// through it remain.
    fn bypass_deleted(&self, base: &Base<'_>, node: u32) {
        let Some(old) = base.old_ordinal(node) else {
            return;
        };
        let mut scratch = Vec::new();
        for level in 0..=self.graph.top_level(node) {
            for deleted in base.lost_links(old, level) {
                let linked: Vec<u32> = self.graph.linked(node, level).collect();
                let offered: Vec<u32> = base
                    .live_links(deleted, level)
                    .filter(|other| *other != node && !linked.contains(other))
                    .collect();
                let mut candidates = self.distances(node, &offered);
                candidates.sort_unstable();
                let diverse = candidates
                    .iter()
                    .take(REPLACEMENTS_TESTED)
                    .find(|other| self.is_diverse(**other, &linked, &mut scratch));
                if let Some(replacement) = diverse.or(candidates.first()) {
                    self.link(node, replacement.ordinal, level);
                    self.link(replacement.ordinal, node, level);
                }
            }
        }
    }

    /// Links a node with its nearest ones. It may have links already.
    fn insert(&self, node: u32, visited: &mut Visited) {
        let graph = &self.graph;
        let entry = *self.entry.lock();
        let top = graph.top_level(node).min(graph.top_level(entry));
        let probe = Probe::from_node(graph.points, node);
        let beam = Beam {
            probe: &probe,
            ef: graph.points.info.ef_construction,
            accepts: &|_| true,
            visits_max: usize::MAX,
        };
        let mut nearest = graph.descend(&probe, entry, top, visited);
        let mut selected = vec![Vec::new(); top + 1];
        for level in (0..=top).rev() {
            nearest = graph
                .search_level(&beam, &nearest, level, visited)
                .unwrap_or(nearest);
            selected[level] = if probe.needs_rescoring() {
                // The test for diversity compares distances, which must be estimated in the same
                // way.
                let ordinals: Vec<u32> = nearest.iter().map(|found| found.ordinal).collect();
                self.diverse(node, &self.distances(node, &ordinals), graph.points.info.m)
            } else {
                self.diverse(node, &nearest, graph.points.info.m)
            };
            selected[level]
                .iter()
                .for_each(|target| self.link(node, *target, level));
        }
        // Link to the node only now that it has its own links on all levels, because this makes it
        // reachable by other threads.
        for (level, targets) in selected.into_iter().enumerate() {
            targets
                .into_iter()
                .for_each(|target| self.link(target, node, level));
        }
        let mut entry = self.entry.lock();
        if graph.top_level(node) > graph.top_level(*entry) {
            *entry = node;
        }
    }

    fn link(&self, from: u32, to: u32, level: usize) {
        let _writing = self.locks[from as usize % LOCKS].lock();
        let list = self.graph.list(from, level);
        if let Some(slot) = list
            .iter()
            .find(|link| link.target() == to || link.target() == NO_LINK)
        {
            return slot.store(to, Ordering::Release);
        }
        let targets: Vec<u32> = self.graph.linked(from, level).chain([to]).collect();
        let mut candidates = self.distances(from, &targets);
        candidates.sort_unstable();
        store(
            list,
            self.diverse(from, &candidates, list.len() - list.len() / HEADROOM_PART)
                .into_iter(),
        );
    }

    fn distances(&self, node: u32, others: &[u32]) -> Vec<Neighbor> {
        let mut found = Vec::with_capacity(others.len());
        self.graph.points.prefetch_in_graph(others);
        self.graph.points.between(node, others, &mut found);
        found
    }

    /// Selects, nearest first, the candidates that are nearer to `origin` than to any selected one.
    /// Duplicates of `origin` get at most half of the links, or they would form an island.
    fn diverse(&self, origin: u32, candidates: &[Neighbor], limit: usize) -> Vec<u32> {
        let points = &self.graph.points;
        let mut selected = Vec::with_capacity(limit);
        let mut scratch = Vec::with_capacity(BATCH);
        for candidate in candidates
            .iter()
            .filter(|candidate| candidate.ordinal != origin)
        {
            let is_surplus = selected.len() >= limit / 2
                && points.in_graph(candidate.ordinal) == points.in_graph(origin);
            if !is_surplus && self.is_diverse(*candidate, &selected, &mut scratch) {
                selected.push(candidate.ordinal);
            }
            if selected.len() == limit {
                break;
            }
        }
        selected
    }

    /// Whether none of `selected` is nearer to a candidate than the node that would link to it.
    fn is_diverse(
        &self,
        candidate: Neighbor,
        selected: &[u32],
        scratch: &mut Vec<Neighbor>,
    ) -> bool {
        selected.chunks(BATCH).all(|batch| {
            scratch.clear();
            self.graph.points.between(candidate.ordinal, batch, scratch);
            scratch
                .iter()
                .all(|other| other.distance >= candidate.distance)
        })
    }
}
