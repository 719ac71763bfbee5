//! Finds the top docs of a query whose clauses each add a constant to the score, such as keywords
//! and ranges in a disjunction.
//!
//! The clauses are matched by blocks. As in MaxScore, a clause becomes required once the others
//! together cannot reach the minimum competitive score, and then skips blocks for all.

use super::collect::Best;
use super::constant::same_score;
use crate::deadline::Deadline;
use crate::filter::{Filter, Matches, NO_BLOCK, Order, Segment};
use crate::query::{Boosted, FieldScored};
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits, Run, first_bits, seq_no_of, set_bits};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{AllQuery, BooleanQuery, Occur, Query as IndexQuery};
use tantivy::{DocId, Score, u64_to_i64};

/// With more clauses, tantivy's union is faster.
const CLAUSES_MAX: usize = 16;

pub(crate) struct ConstantClauses {
    /// The score that every match has.
    base: Score,
    /// The optional clauses, and what each adds.
    filters: Vec<Filter>,
    scores: Vec<Score>,
}

/// The clauses of a query, while it is taken apart.
#[derive(Default)]
struct Clauses<'q> {
    base: Score,
    optional: Vec<(&'q dyn IndexQuery, Score)>,
}

impl<'q> Clauses<'q> {
    /// Adds a query that all matches have, or only some. Returns `None` if its score is no sum of
    /// constants.
    fn add(&mut self, query: &'q dyn IndexQuery, occur: Occur, boost: Score) -> Option<()> {
        if let Some(score) = same_score(query) {
            match occur {
                Occur::Should => self.optional.push((query, score * boost)),
                _ => self.base += score * boost,
            }
            // tantivy leaves a bare match-all clause out of the score.
            let is_usable = score * boost >= 0.0
                && self.optional.len() <= CLAUSES_MAX
                && !query.is::<AllQuery>();
            return if is_usable { Some(()) } else { None };
        }
        if let Some(boosted) = query.downcast_ref::<Boosted>() {
            return self.add(&*boosted.inner, occur, boost * boosted.boost);
        }
        if let Some(scored) = query.downcast_ref::<FieldScored>() {
            return self.add(&*scored.inner, occur, boost);
        }
        let boolean = query.downcast_ref::<BooleanQuery>()?;
        let is_union = boolean.get_minimum_number_should_match() <= 1
            && boolean
                .clauses()
                .iter()
                .all(|(own, _)| *own == Occur::Should);
        // The clauses of an optional conjunction score only together.
        if occur != Occur::Must && !is_union {
            return None;
        }
        boolean
            .clauses()
            .iter()
            .filter(|(own, _)| *own != Occur::MustNot)
            .try_for_each(|(own, clause)| self.add(&**clause, *own, boost))
    }
}

/// What a document needs to exceed the minimum competitive score.
struct Needed {
    wanted: Score,
    /// The clauses that it must match, the rarest first.
    required: Vec<usize>,
    /// A lower bound on how many clauses it must match: 0, 1 or 2.
    clauses: usize,
}

impl ConstantClauses {
    /// Returns `None` unless `query` is of this kind.
    ///
    /// # Errors
    /// A clause does not fit the index.
    pub(crate) fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<Option<Self>> {
        let mut clauses = Clauses::default();
        if clauses.add(query, Occur::Must, 1.0).is_none() {
            return Ok(None);
        }
        let filters = clauses
            .optional
            .iter()
            .map(|(query, _)| Filter::of(shard, *query))
            .collect::<Result<_>>()?;
        Ok(Some(ConstantClauses {
            base: clauses.base,
            filters,
            scores: clauses.optional.iter().map(|(_, score)| *score).collect(),
        }))
    }

    /// Returns the score of a document that matches the clauses for which `has` holds. Bounds are
    /// added up in the same order as scores, so that rounding cannot put a score above its bound.
    #[inline]
    fn score(&self, has: impl Fn(usize) -> bool) -> Score {
        self.scores
            .iter()
            .enumerate()
            .fold(self.base, |sum, (clause, score)| {
                sum + if has(clause) { *score } else { 0.0 }
            })
    }

    /// Returns `None` if no document can exceed `wanted`.
    fn needed(&self, wanted: Score, clauses: &[Matches<'_>]) -> Option<Needed> {
        let can_match = |clause: usize| clauses[clause].most() > 0;
        let can_reach = self.score(can_match) > wanted;
        if !can_reach {
            return None;
        }
        let all = || 0..clauses.len();
        let mut required: Vec<usize> = all()
            .filter(|one| self.score(|other| other != *one && can_match(other)) <= wanted)
            .collect();
        required.sort_by_key(|clause| clauses[*clause].most());
        let one_is_enough = all().any(|one| self.score(|other| other == one) > wanted);
        Some(Needed {
            wanted,
            required,
            clauses: usize::from(self.base <= wanted)
                + usize::from(!one_is_enough && self.base <= wanted),
        })
    }

    /// Returns the best `limit` of the matches in `segments`.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn find(
        &self,
        segments: &mut [Segment<'_>],
        limit: usize,
        deadline: &Deadline,
    ) -> Result<Best> {
        let mut ordered = Vec::with_capacity(segments.len());
        for segment in segments {
            let leaf = segment.leaf;
            ordered.push((leaf.view.runs(leaf.segment)?, segment));
        }
        // Ties go to the oldest documents, so the sooner these are known, the more is skipped.
        ordered
            .sort_by_key(|(runs, _)| runs.and_then(|runs| runs.iter().map(|run| run.seq_no).min()));
        let mut best = Best::new(limit);
        for (runs, segment) in ordered.into_iter().take_while(|_| !deadline.was_over()) {
            deadline.attempt(|| self.find_in(segment, runs, &mut best, deadline))?;
        }
        Ok(best)
    }

    fn find_in(
        &self,
        segment: &mut Segment<'_>,
        runs: Option<&[Run]>,
        best: &mut Best,
        deadline: &Deadline,
    ) -> Result<()> {
        let leaf = segment.leaf;
        let whole = [Run {
            start: 0,
            end: leaf.segment.max_doc(),
            seq_no: i64::MIN,
        }];
        let lowest = runs
            .unwrap_or(&whole)
            .iter()
            .map(|run| run.seq_no)
            .min()
            .unwrap_or(i64::MIN);
        if self.score(|_| true) <= best.score_wanted(lowest) {
            return Ok(());
        }
        let mut clauses = self
            .filters
            .iter()
            .map(|filter| filter.open(leaf, Order::Sliced))
            .collect::<Result<Vec<_>>>()?;
        let matches = segment.matches()?;
        let seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
        let mut found = vec![[0; BLOCK / 64]; clauses.len()];
        for run in runs.unwrap_or(&whole) {
            let mut from = run.start as usize;
            let mut younger = run.seq_no;
            let mut needed = self.needed(best.score_wanted(younger), &clauses);
            while let Some(need) = needed.as_ref()
                && !deadline.ends()
            {
                let block = need.next(from / BLOCK, &mut clauses, matches);
                if block == NO_BLOCK || from.max(block * BLOCK) >= run.end as usize {
                    break;
                }
                let first = block * BLOCK;
                let end = ((block + 1) * BLOCK).min(run.end as usize);
                let before = first_bits(from.saturating_sub(first));
                let mut bits = first_bits(end - first);
                bits.iter_mut()
                    .zip(before)
                    .for_each(|(bits, before)| *bits &= !before);
                from = end;
                if !need.narrow(block, &mut bits, &mut clauses, &mut found)? {
                    continue;
                }
                for at in set_bits(&matches.among(block, bits)?) {
                    let doc = (first + at) as DocId;
                    let score = self.score(|clause| found[clause][at / 64] >> (at % 64) & 1 == 1);
                    if score > need.wanted {
                        best.offer_scored(
                            seq_no_of(seq_nos.as_deref(), doc),
                            (leaf.ord, doc, score),
                        );
                    }
                }
                // The documents that follow in a run are younger than the last of this block.
                let last = if runs.is_some() {
                    seq_nos
                        .as_ref()
                        .and_then(|numbers| numbers.first(end as DocId - 1))
                } else {
                    None
                };
                younger = last.map_or(younger, |last| u64_to_i64(last).saturating_add(1));
                if best.score_wanted(younger) != need.wanted {
                    needed = self.needed(best.score_wanted(younger), &clauses);
                }
            }
        }
        Ok(())
    }
}

impl Needed {
    /// Returns the first block from `block` on that may have a competitive match.
    fn next(&self, block: usize, clauses: &mut [Matches<'_>], matches: &mut Matches<'_>) -> usize {
        let block = self.required.iter().fold(block, |block, clause| {
            if block == NO_BLOCK {
                block
            } else {
                clauses[*clause].next(block)
            }
        });
        match block {
            NO_BLOCK => NO_BLOCK,
            _ if self.required.is_empty() && self.clauses > 0 => {
                let any = clauses
                    .iter_mut()
                    .map(|clause| clause.next(block))
                    .min()
                    .unwrap_or(NO_BLOCK);
                if any == NO_BLOCK {
                    any
                } else {
                    matches.next(any)
                }
            }
            // Several required clauses leave so few candidates that the filter is asked only where
            // it skips for free.
            _ if self.required.len() > 1 && !matches.rules_out(block..block + 1) => block,
            _ => matches.next(block),
        }
    }

    /// Keeps the candidates in `bits` that match enough clauses, and returns whether any is left.
    /// If so, `found` has their clauses.
    fn narrow(
        &self,
        block: usize,
        bits: &mut BlockBits,
        clauses: &mut [Matches<'_>],
        found: &mut [BlockBits],
    ) -> Result<bool> {
        const NONE: BlockBits = [0; BLOCK / 64];
        for clause in &self.required {
            *bits = clauses[*clause].among(block, *bits)?;
            if *bits == NONE {
                return Ok(false);
            }
        }
        // The candidates with at least no clause, one and two.
        let mut with = [*bits, NONE, NONE];
        for (number, (clause, found)) in clauses.iter_mut().zip(found).enumerate() {
            *found = if self.required.contains(&number) {
                *bits
            } else {
                clause.among(block, *bits)?
            };
            for (at, word) in found.iter().enumerate() {
                with[2][at] |= with[1][at] & word;
                with[1][at] |= word;
            }
        }
        *bits = with[self.clauses];
        Ok(*bits != NONE)
    }
}
