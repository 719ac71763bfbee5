//! Finds the nearest vectors of a shard: in each segment by its graph or exactly, whichever is cheaper.

use super::KnnQuery;
use super::filter::{VectorFilter, has};
use crate::filter::SegmentContext;
use crate::query::{Bits, QueryContext, around};
use crate::sort::keys::index_error;
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::settings::catalogue::KNN_FILTERED_EXACT_THRESHOLD;
use tandem_index::columns::{BlockBits, seq_no_of};
use tandem_index::vectors::{Neighbor, SegmentVectors, distance, score};
use tandem_mapping::field_types::SpaceType;
use tantivy::index::SegmentId;
use tantivy::schema::Field;
use tantivy::{DocId, Score};

/// An unfiltered graph search visits about this many vectors for each candidate that it keeps.
const VISITS_PER_CANDIDATE: usize = 10;

/// This many copies of a vector among the hits, before a worse hit or the end of the radius, make the search exact.
const DUPLICATES_MIN: usize = 8;

pub(super) struct Nearest<'n> {
    pub(super) query: &'n KnnQuery,
    pub(super) context: &'n QueryContext<'n>,
    pub(super) field: Field,
    pub(super) space: SpaceType,
    /// The number of root documents to find.
    pub(super) limit: usize,
    pub(super) ef: usize,
    pub(super) max_distance: Option<f32>,
}

/// The vectors of a segment that may match.
struct Candidates<'s> {
    leaf: SegmentContext<'s>,
    vectors: Arc<SegmentVectors>,
    /// The root documents, if the vectors are in nested documents.
    roots: Option<Bits>,
    /// The live documents that match the filter.
    filtered: Option<Vec<BlockBits>>,
}

impl Candidates<'_> {
    fn root(&self, ordinal: u32) -> DocId {
        let doc = self.vectors.docs()[ordinal as usize];
        self.roots.as_ref().map_or(doc, |roots| roots.next(doc))
    }

    fn accepts(&self, ordinal: u32) -> bool {
        let doc = self.vectors.docs()[ordinal as usize];
        self.filtered.as_ref().map_or_else(|| !self.leaf.segment.is_deleted(doc), |blocks| has(blocks, doc))
    }

    /// Whether `found` has so many copies of one vector that the graph may not lead to all of them: it links only a few to each other.
    /// That does no harm if the copies fill the `limit`.
    fn has_duplicates(&self, found: &[Neighbor], limit: usize) -> bool {
        let found = &found[..limit.min(found.len())];
        found.chunk_by(|a, b| a.distance == b.distance).filter(|tied| tied.len() >= DUPLICATES_MIN).any(|tied| {
            let first = self.vectors.of_ordinal(tied[0].ordinal);
            let has_room = found.len() < limit || found.last().is_some_and(|last| last.distance > tied[0].distance);
            has_room && tied.iter().filter(|other| self.vectors.of_ordinal(other.ordinal) == first).count() >= DUPLICATES_MIN
        })
    }

    /// Returns the accepted ordinals with the same root as `ordinal`.
    fn siblings(&self, ordinal: u32) -> Vec<u32> {
        let is_sibling = |other: &u32| self.root(*other) == self.root(ordinal);
        let (before, after) = ((0..ordinal).rev(), ordinal..self.vectors.docs().len() as u32);
        before.take_while(is_sibling).chain(after.take_while(is_sibling)).filter(|other| self.accepts(*other)).collect()
    }
}

impl<'n> Nearest<'n> {
    pub(super) fn find(&self) -> Result<Vec<(SegmentId, DocId, Score)>> {
        let segments = self.candidates()?;
        let mut best = Vec::new();
        for segment in &segments {
            let seq_nos = segment.leaf.view.numbers(segment.leaf.segment, "_seq_no")?;
            let mut nearest = self.approximate(segment).unwrap_or_else(|| self.exact(segment));
            cut_after_ties(&mut nearest, self.limit);
            best.extend(nearest.into_iter().map(|found| (found, seq_no_of(seq_nos.as_deref(), segment.root(found.ordinal)), segment)));
        }
        best.sort_by(|(a, a_seq_no, _), (b, b_seq_no, _)| a.distance.total_cmp(&b.distance).then(a_seq_no.cmp(b_seq_no)));
        let mut hits = Vec::new();
        for (found, _, segment) in best.into_iter().take(self.limit) {
            for ordinal in if self.query.expand_nested_docs { segment.siblings(found.ordinal) } else { vec![found.ordinal] } {
                let distance = distance(self.space, &self.query.vector, segment.vectors.of_ordinal(ordinal));
                hits.push((segment.leaf.segment.segment_id(), segment.vectors.docs()[ordinal as usize], score(self.space, distance)));
            }
        }
        Ok(hits)
    }

    fn candidates(&self) -> Result<Vec<Candidates<'n>>> {
        let shard = self.context.shard;
        let filter = self.query.filter.as_ref().map(|(filter, json)| VectorFilter::of(self.context, filter, json)).transpose()?;
        let nested = shard.schema.nested().filter(|_| self.context.scope.is_some());
        let mut segments = Vec::new();
        for leaf in SegmentContext::all(shard) {
            let Some(vectors) = leaf.view.vectors(self.field)? else { continue };
            let roots = nested.map(|nested| around(leaf.segment, nested.path, None)).transpose().map_err(index_error)?;
            let filtered = filter.as_ref().map(|filter| filter.matches(leaf, vectors.docs(), roots.as_ref())).transpose()?;
            segments.push(Candidates { leaf, vectors, roots, filtered });
        }
        Ok(segments)
    }

    fn is_within_radius(&self, found: &Neighbor) -> bool {
        self.max_distance.is_none_or(|max| found.distance <= max)
            && self.query.min_score.is_none_or(|min| score(self.space, found.distance) >= min)
    }

    /// Searches the graph with growing `ef`, until it has enough root documents or leaves the radius. Returns `None` if an exact search is
    /// better.
    fn approximate(&self, segment: &Candidates<'_>) -> Option<Vec<Neighbor>> {
        let (count, mut ef) = (segment.vectors.docs().len(), self.ef);
        let mut accepted = count;
        if let Some(blocks) = &segment.filtered {
            accepted = count.min(blocks.as_flattened().iter().map(|word| word.count_ones() as usize).sum());
            // A graph search visits `count / accepted` times as many vectors as without the filter.
            let break_even = ef.saturating_mul(VISITS_PER_CANDIDATE * count).isqrt();
            if accepted <= usize::try_from(KNN_FILTERED_EXACT_THRESHOLD.get(self.context.settings)).unwrap_or(break_even) {
                return None;
            }
        }
        while ef < accepted {
            let found = segment.vectors.search(&self.query.vector, ef, &|ordinal| segment.accepts(ordinal), accepted);
            let mut found = found.filter(|found| found.len() == ef)?;
            let has_left_radius = !self.is_within_radius(&found[ef / 2]);
            let mut roots = HashSet::new();
            found.retain(|found| self.is_within_radius(found) && (segment.roots.is_none() || roots.insert(segment.root(found.ordinal))));
            if has_left_radius || found.len() >= self.limit {
                return (!segment.has_duplicates(&found, self.limit)).then_some(found);
            }
            ef *= 4;
        }
        None
    }

    /// Returns the nearest vector of every root.
    fn exact(&self, segment: &Candidates<'_>) -> Vec<Neighbor> {
        let mut found = segment.vectors.scan(&self.query.vector, &|ordinal| segment.accepts(ordinal));
        found.retain(|found| self.is_within_radius(found));
        if segment.roots.is_none() {
            return found;
        }
        let families = found.chunk_by(|a, b| segment.root(a.ordinal) == segment.root(b.ordinal));
        families.filter_map(|family| family.iter().min().copied()).collect()
    }
}

/// Keeps the `limit` nearest neighbors, and any that tie with the last one.
fn cut_after_ties(found: &mut Vec<Neighbor>, limit: usize) {
    if found.len() > limit {
        let worst = found.select_nth_unstable(limit.saturating_sub(1)).1.distance;
        found.retain(|found| found.distance.total_cmp(&worst).is_le());
    }
}
