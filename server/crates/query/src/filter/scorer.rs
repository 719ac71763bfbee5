//! A scorer for a range of doc values, for the queries that are run by tantivy: joins, phrases and
//! scoring functions with such a filter.
//!
//! It skips blocks by their bounds. In a block that may match it looks at single documents first,
//! and decodes the block only once it has been asked for many, or the block before it was. So a
//! rare clause beside it decodes none.

use super::Filter;
use super::column::{InColumn, SINGLE_MAX};
use super::matcher::{Matcher as _, NO_BLOCK};
use crate::query::Between;
use std::sync::Arc;
use tandem_common::budget;
use tandem_index::columns::{BLOCK, BlockBits, first_bits};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{EmptyScorer, Explanation, Scorer, Weight};
use tantivy::{DocId, DocSet, Score, SeekDangerResult, SegmentReader, TERMINATED, TantivyError};

/// An inclusive range of the raw doc values of a shard's column.
#[derive(Clone)]
pub(crate) struct ColumnRange {
    shard: Arc<ShardSearcher>,
    path: String,
    bounds: (u64, u64),
}

impl ColumnRange {
    /// Returns `None` unless the range is one of numbers that have doc values.
    pub(crate) fn of(shard: &ShardSearcher, between: &Between) -> Option<Self> {
        let Filter::Numbers(path, bounds) = Filter::between(shard, between)? else {
            return None;
        };
        Some(Self {
            shard: Arc::new(shard.clone()),
            path,
            bounds,
        })
    }
}

impl std::fmt::Debug for ColumnRange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ColumnRange({})", self.path)
    }
}

impl Weight for ColumnRange {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let column = self
            .shard
            .view(segment)
            .numbers(segment, &self.path)
            .map_err(|error| TantivyError::InternalError(error.to_string()))?;
        if self.bounds.0 > self.bounds.1 {
            return Ok(Box::new(EmptyScorer));
        }
        let Some(column) = column else {
            return Ok(Box::new(EmptyScorer));
        };
        let documents = segment.max_doc();
        let matcher = InColumn::new(column, self.bounds, documents);
        let mut scorer = ColumnScorer {
            matcher,
            documents,
            block: NO_BLOCK,
            bits: None,
            looks: 0,
            doc: 0,
            score: boost,
        };
        scorer.doc = scorer.find(0, TERMINATED);
        Ok(Box::new(scorer))
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        crate::explain::score_only(self, segment, doc)
    }
}

struct ColumnScorer {
    matcher: InColumn,
    documents: DocId,
    /// The last block that was found to be a candidate.
    block: usize,
    /// Its matches, once it has been decoded.
    bits: Option<BlockBits>,
    /// How many of its documents have been looked at.
    looks: u32,
    doc: DocId,
    score: Score,
}

impl ColumnScorer {
    /// Returns the first match in `from..=last`. Without one, it returns a document above `last`
    /// before which there is no match either.
    fn find(&mut self, mut from: DocId, last: DocId) -> DocId {
        while from < self.documents && from <= last {
            let block = from as usize / BLOCK;
            if block != self.block {
                let was_dense = self.looks >= 2 * SINGLE_MAX;
                (self.block, self.bits, self.looks) = (
                    self.matcher.next(block),
                    None,
                    if was_dense { SINGLE_MAX } else { 0 },
                );
                from = DocId::try_from(self.block.saturating_mul(BLOCK))
                    .map_or(TERMINATED, |first| first.max(from));
            } else if let Some(bits) = &self.bits {
                let word = bits[from as usize % BLOCK / 64] >> (from % 64);
                let next = if word == 0 {
                    (from | 63) + 1
                } else {
                    from + word.trailing_zeros()
                };
                self.looks += next.min(last) - from + 1;
                if word != 0 {
                    return next;
                }
                from = next;
            } else if self.looks < SINGLE_MAX {
                self.looks += 1;
                if self.matcher.matches(from) {
                    return from;
                }
                from += 1;
            } else {
                budget::spend(32);
                let mut bits = first_bits((self.documents as usize - block * BLOCK).min(BLOCK));
                self.matcher.select(block, &mut bits);
                self.bits = Some(bits);
            }
        }
        if from < self.documents {
            from
        } else {
            TERMINATED
        }
    }
}

impl DocSet for ColumnScorer {
    fn advance(&mut self) -> DocId {
        self.seek(self.doc.saturating_add(1))
    }

    fn seek(&mut self, target: DocId) -> DocId {
        if self.doc < target {
            self.doc = self.find(target, TERMINATED);
        }
        self.doc
    }

    fn seek_danger(&mut self, target: DocId) -> SeekDangerResult {
        let found = if self.doc < target {
            self.find(target, target)
        } else {
            self.doc
        };
        if found != target || found == TERMINATED {
            return SeekDangerResult::SeekLowerBound(found);
        }
        self.doc = found;
        SeekDangerResult::Found
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.matcher.most()
    }
}

impl Scorer for ColumnScorer {
    fn score(&mut self) -> Score {
        self.score
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fast_paths::{Random, shard};
    use std::ops::Bound;
    use tantivy::{Term, i64_to_u64};

    #[test]
    fn every_way_of_moving_finds_the_documents_with_a_value_in_the_range() {
        let random = &mut Random(3);
        let shard = shard(random, 4_000);
        for name in ["id", "size", "many"].repeat(20) {
            let field = shard.schema.tantivy().get_field(name).unwrap();
            let low = random.below(if name == "id" { 4_000 } else { 40 }) as i64;
            let high = low + *random.of(&[0, 10, 900]);
            let [lower, upper] =
                [low, high].map(|end| Bound::Included(Term::from_field_i64(field, end)));
            let range = ColumnRange::of(&shard, &Between::new(lower, upper)).unwrap();
            for segment in shard.searcher.segment_readers() {
                let Some((column, _)) = segment.fast_fields().u64_lenient(name).unwrap() else {
                    continue;
                };
                let matches = |doc: &DocId| {
                    column
                        .values_for_doc(*doc)
                        .any(|value| (i64_to_u64(low)..=i64_to_u64(high)).contains(&value))
                };
                let first_from = |from: DocId| {
                    (from..segment.max_doc())
                        .find(matches)
                        .unwrap_or(TERMINATED)
                };
                let mut scorer = range.scorer(segment, 1.0).unwrap();
                let stride = *random.of(&[2, 40, 700]);
                assert_eq!(scorer.doc(), first_from(0));
                while scorer.doc() != TERMINATED {
                    let before = scorer.doc();
                    let mut target = scorer.doc() + 1 + random.below(stride) as DocId;
                    match random.below(3) {
                        0 => assert_eq!(scorer.advance(), first_from(before + 1)),
                        1 => assert_eq!(scorer.seek(target), first_from(target)),
                        _ => {
                            let expected = first_from(target);
                            while target != TERMINATED
                                && let SeekDangerResult::SeekLowerBound(bound) =
                                    scorer.seek_danger(target)
                            {
                                assert!(target < bound && bound <= expected);
                                target = bound;
                            }
                            assert_eq!((target, scorer.seek(target)), (expected, expected));
                        }
                    }
                }
            }
        }
    }
}
