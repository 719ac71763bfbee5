//! Finds the nearest vectors of a shard: in each segment by its graph or exactly, whichever is
//! cheaper.

use super::KnnQuery;
use super::filter::{VectorFilter, has};
use crate::filter::SegmentContext;
use crate::query::{Bits, QueryContext, around};
use crate::sort::keys::index_error;
use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::settings::catalogue::KNN_FILTERED_EXACT_THRESHOLD;
use tandem_common::{Result, budget};
use tandem_index::columns::{BlockBits, seq_no_of, set_bits};
use tandem_index::vectors::{Neighbor, SegmentVectors, Wanted, cut_after_ties, distance, score};
use tandem_mapping::field_types::SpaceType;
use tantivy::index::SegmentId;
use tantivy::schema::Field;
use tantivy::{DocId, Score};

/// An unfiltered graph search visits about this many vectors for each candidate that it keeps.
const VISITS_PER_CANDIDATE: usize = 10;

/// A search of a quantized graph rescores at most this many vectors for each candidate that it
/// keeps.
const RESCORED_PER_CANDIDATE: usize = 4;

/// This many copies of a vector among the hits, before a worse hit or the end of the radius, make
/// the search exact.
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
        // The doc id is rarely in the processor's cache.
        if self.filtered.is_none() && self.leaf.segment.alive_bitset().is_none() {
            return true;
        }
        let doc = self.vectors.docs()[ordinal as usize];
        self.filtered.as_ref().map_or_else(
            || !self.leaf.segment.is_deleted(doc),
            |blocks| has(blocks, doc),
        )
    }

    /// Returns the number of documents that match the filter, with a vector or without.
    fn matches(&self) -> Option<usize> {
        self.filtered.as_ref().map(|blocks| {
            blocks
                .as_flattened()
                .iter()
                .map(|word| word.count_ones() as usize)
                .sum()
        })
    }

    /// Yields the ordinals that it [accepts](Self::accepts). It goes through the vectors or the
    /// matches, whichever are fewer.
    fn accepted(&self) -> Box<dyn Iterator<Item = u32> + '_> {
        let count = self.vectors.docs().len();
        match &self.filtered {
            Some(blocks) if self.matches() < Some(count) => Box::new(
                set_bits(blocks.as_flattened())
                    .filter_map(|doc| self.vectors.ordinal_of(doc as DocId)),
            ),
            _ => Box::new((0..count as u32).filter(|ordinal| self.accepts(*ordinal))),
        }
    }

    /// Whether `found` has so many copies of one vector that the graph may not lead to all of them:
    /// it links only a few to each other. That does no harm if the copies fill the `limit`.
    fn has_duplicates(&self, found: &[Neighbor], limit: usize) -> bool {
        let found = &found[..limit.min(found.len())];
        found
            .chunk_by(|a, b| a.distance == b.distance)
            .filter(|tied| tied.len() >= DUPLICATES_MIN)
            .any(|tied| {
                let first = self.vectors.of_ordinal(tied[0].ordinal);
                let has_room = found.len() < limit
                    || found
                        .last()
                        .is_some_and(|last| last.distance > tied[0].distance);
                has_room
                    && tied
                        .iter()
                        .filter(|other| self.vectors.of_ordinal(other.ordinal) == first)
                        .count()
                        >= DUPLICATES_MIN
            })
    }

    /// Returns the accepted ordinals with the same root as `ordinal`.
    fn siblings(&self, ordinal: u32) -> Vec<u32> {
        let is_sibling = |other: &u32| self.root(*other) == self.root(ordinal);
        let before = (0..ordinal).rev();
        let after = ordinal..self.vectors.docs().len() as u32;
        before
            .take_while(is_sibling)
            .chain(after.take_while(is_sibling))
            .filter(|other| self.accepts(*other))
            .collect()
    }
}

impl<'n> Nearest<'n> {
    pub(super) fn find(&self) -> Result<Vec<(SegmentId, DocId, Score)>> {
        let mut segments = self.candidates()?;
        // The hits of the large segments spare the small ones most of their rescoring.
        segments.sort_by_key(|segment| Reverse(segment.vectors.docs().len()));
        let mut best: Vec<(Neighbor, i64, &Candidates<'_>)> = Vec::new();
        for segment in &segments {
            let seq_nos = segment.leaf.view.numbers(segment.leaf.segment, "_seq_no")?;
            let worst = best
                .get(self.limit.saturating_sub(1))
                .map_or(f32::INFINITY, |(worst, ..)| worst.distance);
            // Rounding can make a cosine distance negative, but no lower bound of one.
            let worst = if self.space == SpaceType::Cosine {
                worst.max(0.0)
            } else {
                worst
            };
            let is_competitive =
                |distance: f32| distance <= worst && self.is_within_radius(distance);
            let mut nearest = self
                .approximate(segment, &is_competitive)
                .unwrap_or_else(|| self.exact(segment, &is_competitive));
            cut_after_ties(&mut nearest, self.limit);
            best.extend(nearest.into_iter().map(|found| {
                (
                    found,
                    seq_no_of(seq_nos.as_deref(), segment.root(found.ordinal)),
                    segment,
                )
            }));
            best.sort_by(|(a, a_seq_no, _), (b, b_seq_no, _)| {
                a.distance
                    .total_cmp(&b.distance)
                    .then(a_seq_no.cmp(b_seq_no))
            });
            best.truncate(self.limit);
        }
        let mut hits = Vec::new();
        for (found, _, segment) in best {
            for ordinal in if self.query.expand_nested_docs {
                segment.siblings(found.ordinal)
            } else {
                vec![found.ordinal]
            } {
                budget::check_slice();
                let distance = distance(
                    self.space,
                    &self.query.vector,
                    &segment.vectors.of_ordinal(ordinal),
                );
                hits.push((
                    segment.leaf.segment.segment_id(),
                    segment.vectors.docs()[ordinal as usize],
                    score(self.space, distance),
                ));
            }
        }
        Ok(hits)
    }

    fn candidates(&self) -> Result<Vec<Candidates<'n>>> {
        let shard = self.context.shard;
        let filter = self
            .query
            .filter
            .as_ref()
            .map(|(filter, json)| VectorFilter::of(self.context, filter, json))
            .transpose()?;
        let nested = if self.context.scope.is_some() {
            shard.schema.nested()
        } else {
            None
        };
        let mut segments = Vec::new();
        for leaf in SegmentContext::all(shard) {
            let Some(vectors) = leaf.view.vectors(self.field)? else {
                continue;
            };
            let roots = nested
                .map(|nested| around(leaf.segment, nested.path, None))
                .transpose()
                .map_err(index_error)?;
            let filtered = filter
                .as_ref()
                .map(|filter| filter.matches(leaf, vectors.docs(), roots.as_ref()))
                .transpose()?;
            if filtered
                .as_ref()
                .is_none_or(|blocks| set_bits(blocks.as_flattened()).next().is_some())
            {
                segments.push(Candidates {
                    leaf,
                    vectors,
                    roots,
                    filtered,
                });
            }
        }
        Ok(segments)
    }

    fn is_within_radius(&self, distance: f32) -> bool {
        self.max_distance.is_none_or(|max| distance <= max)
            && self
                .query
                .min_score
                .is_none_or(|min| score(self.space, distance) >= min)
    }

    /// Searches the graph with growing `ef`, until it has enough root documents or leaves the
    /// radius. Returns `None` if an exact search is better.
    fn approximate(
        &self,
        segment: &Candidates<'_>,
        is_competitive: &dyn Fn(f32) -> bool,
    ) -> Option<Vec<Neighbor>> {
        let count = segment.vectors.docs().len();
        let mut ef = self.ef;
        let mut accepted = count;
        if let Some(matches) = segment.matches() {
            accepted = count.min(matches);
            // A graph search visits `count / accepted` times as many vectors as without the filter.
            let break_even = ef.saturating_mul(VISITS_PER_CANDIDATE * count).isqrt();
            if accepted
                <= usize::try_from(KNN_FILTERED_EXACT_THRESHOLD.get(self.context.settings))
                    .unwrap_or(break_even)
            {
                return None;
            }
        }
        let needs_one_search = self.query.k.is_some() && segment.roots.is_none();
        while ef < accepted {
            let count = if needs_one_search { self.limit } else { ef };
            let rescored_max = if self.query.skips_rescoring {
                count
            } else {
                RESCORED_PER_CANDIDATE * ef
            };
            let wanted = Wanted {
                count,
                is_competitive,
                rescored_max,
            };
            let mut found = segment.vectors.search(
                &self.query.vector,
                ef,
                &|ordinal| segment.accepts(ordinal),
                accepted,
                &wanted,
            )?;
            let is_wide_enough = needs_one_search
                || found
                    .get(ef / 2)
                    .is_none_or(|middle| !is_competitive(middle.distance));
            let mut roots = HashSet::new();
            found.retain(|found| {
                self.is_within_radius(found.distance)
                    && (segment.roots.is_none() || roots.insert(segment.root(found.ordinal)))
            });
            if is_wide_enough || found.len() >= self.limit {
                return (!segment.has_duplicates(&found, self.limit)).then_some(found);
            }
            ef *= 4;
        }
        None
    }

    /// Returns the nearest vector of each root, at least for the nearest roots that are
    /// competitive.
    fn exact(
        &self,
        segment: &Candidates<'_>,
        is_competitive: &dyn Fn(f32) -> bool,
    ) -> Vec<Neighbor> {
        let mut wanted = Wanted {
            count: self.limit,
            is_competitive,
            rescored_max: usize::MAX,
        };
        loop {
            let mut found =
                segment
                    .vectors
                    .scan(&self.query.vector, &mut segment.accepted(), &wanted);
            found.retain(|found| is_competitive(found.distance));
            if segment.roots.is_none() {
                return found;
            }
            found.sort_unstable_by_key(|found| found.ordinal);
            let families =
                found.chunk_by(|a, b| segment.root(a.ordinal) == segment.root(b.ordinal));
            let nearest: Vec<Neighbor> = families
                .filter_map(|family| family.iter().min().copied())
                .collect();
            // A quantized field returns only the wanted vectors, which may belong to too few roots.
            if nearest.len() >= self.limit
                || found.len() < wanted.count
                || !segment.vectors.is_quantized()
            {
                return nearest;
            }
            wanted.count *= 4;
        }
    }
}
