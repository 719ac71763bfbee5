//! The loop over the windows of a segment.

use super::candidates::{Candidates, WindowBits};
use super::clause::ClauseScorer;
use super::plan::ScorePlan;
use super::tree::{ScoreBuffers, ScoreTree};
use super::{Hits, NO_MATCH, WINDOW, slot};
use crate::deadline::Deadline;
use crate::filter::{Matches, NO_BLOCK, SegmentContext, blocks_in};
use crate::query::positional::Verifier;
use std::ops::Range;
use tandem_common::{Result, budget};
use tandem_index::columns::BLOCK;
use tantivy::{DocId, Score};

/// A candidate from the filter costs as much as this many postings of an essential clause.
const POSTINGS_PER_MATCH: u64 = 2;

/// Before a clause is probed, the candidates are checked against their bounds, unless there are
/// more than this many for each posting.
const CANDIDATES_PER_POSTING_MAX: u64 = 2;

/// Receives the competitive matches of a segment, in ascending order.
pub(crate) trait ScoreCollector {
    /// Returns the score that the documents in these blocks must exceed.
    fn threshold(&self, blocks: Range<usize>) -> Score;

    fn collect(&mut self, doc: DocId, score: Score) -> Result<()>;
}

/// The memory of a search, which all its segments use in turn.
pub(crate) struct Buffers {
    candidates: Candidates,
    /// For each document of the window, what the clauses that have been read add to its bound.
    sums: Box<[Score; WINDOW]>,
    /// By clause.
    hits: Vec<Hits>,
    scores: ScoreBuffers,
}

impl Buffers {
    pub(crate) fn new(plan: &ScorePlan<'_>) -> Self {
        let hits = vec![Hits::new(); plan.clauses.len()];
        Buffers {
            candidates: Candidates::default(),
            sums: Box::new([0.0; WINDOW]),
            hits,
            scores: ScoreBuffers::default(),
        }
    }

    fn clear(&mut self) {
        self.candidates.clear();
        if self.hits.iter().map(Vec::len).sum::<usize>() > WINDOW / 16 {
            self.sums.fill(0.0);
        } else {
            self.hits
                .iter()
                .flatten()
                .for_each(|(doc, _)| self.sums[slot(*doc)] = 0.0);
        }
        self.hits.iter_mut().for_each(Vec::clear);
    }

    /// Keeps the candidates whose sum is at least `needed`.
    fn prune(&mut self, needed: Score) {
        if needed > 0.0 {
            let sums = &*self.sums;
            self.candidates.retain(|doc| sums[slot(doc)] >= needed);
        }
    }

    fn keep_matches(&mut self, matches: &mut Matches<'_>) -> Result<()> {
        let found = self.candidates.among(matches)?;
        self.candidates.retain(|doc| found.contains(doc));
        Ok(())
    }
}

struct OpenClause<'p> {
    /// Its index in the plan, and that of its node.
    number: usize,
    node: usize,
    scorer: Box<dyn ClauseScorer + 'p>,
    cost: u64,
    /// It is opened when the first hit needs it.
    verifier: Option<Verifier>,
}

/// A score plan in one segment.
pub(crate) struct SegmentSearch<'p> {
    plan: &'p ScorePlan<'p>,
    leaf: SegmentContext<'p>,
    tree: ScoreTree<'p>,
    /// Those that add the most for their cost come first.
    clauses: Vec<OpenClause<'p>>,
    /// The bound of each clause of the plan in the current window.
    max_scores: Vec<Score>,
    /// At index `n`, the sum that a document needs from the first `n` clauses to be competitive.
    needed: Vec<Score>,
    /// Widens a bound by more than all rounding errors of a score.
    margin: Score,
    /// An estimate of the number of matches.
    matches: u32,
}

impl<'p> SegmentSearch<'p> {
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn open(
        plan: &'p ScorePlan<'p>,
        leaf: SegmentContext<'p>,
        matches: &Matches<'_>,
    ) -> Result<Self> {
        let matches = matches.estimate();
        let mut clauses = Vec::with_capacity(plan.clauses.len());
        if matches > 0 {
            for (number, (clause, node)) in plan.clauses.iter().enumerate() {
                budget::spend(16);
                if let Some(scorer) = clause.open(leaf, matches)? {
                    clauses.push(OpenClause {
                        number,
                        node: *node,
                        cost: scorer.cost().max(1).into(),
                        scorer,
                        verifier: None,
                    });
                }
            }
        }
        let value =
            |clause: &OpenClause<'_>| plan.clauses[clause.number].0.weight() / clause.cost as Score;
        clauses.sort_unstable_by(|one, other| value(other).total_cmp(&value(one)));
        Ok(SegmentSearch {
            plan,
            leaf,
            tree: ScoreTree::open(plan, leaf)?,
            max_scores: vec![NO_MATCH; plan.clauses.len()],
            needed: vec![0.0; clauses.len() + 1],
            clauses,
            margin: 1.0 + 4.0 * Score::EPSILON * (plan.nodes.len() + 4) as Score,
            matches,
        })
    }

    /// Passes the competitive `matches` among `docs` to the collector. `docs` consists of whole
    /// blocks.
    ///
    /// # Errors
    /// The index cannot be read, or a formula fails.
    pub(crate) fn run(
        mut self,
        docs: Range<DocId>,
        matches: &mut Matches<'_>,
        collector: &mut dyn ScoreCollector,
        buffers: &mut Buffers,
        deadline: &Deadline,
    ) -> Result<()> {
        let end = docs.end.min(self.leaf.segment.max_doc());
        let is_bounded_by_block = self.plan.is_bounded_by_block();
        let mut start = docs.start;
        // The threshold rises fastest at first, so the windows begin small.
        let mut length = if is_bounded_by_block || collector.threshold(0..0) == Score::NEG_INFINITY
        {
            BLOCK
        } else {
            WINDOW
        };
        while start < end && !deadline.ends() {
            let block = matches.next(start as usize / BLOCK);
            if block == NO_BLOCK || block * BLOCK >= end as usize {
                break;
            }
            let first = block * BLOCK;
            let window = first as DocId
                ..((first + length).min((first + 1).next_multiple_of(WINDOW)) as DocId).min(end);
            self.search_window(&window, matches, collector, buffers)?;
            start = window.end;
            if !is_bounded_by_block {
                length = WINDOW.min(length * 2);
            }
        }
        Ok(())
    }

    fn search_window(
        &mut self,
        window: &Range<DocId>,
        matches: &mut Matches<'_>,
        collector: &mut dyn ScoreCollector,
        buffers: &mut Buffers,
    ) -> Result<()> {
        let blocks = blocks_in(window);
        let threshold = collector.threshold(blocks.clone());
        for clause in &mut self.clauses {
            self.max_scores[clause.number] = clause.scorer.max_score(window);
        }
        if threshold >= 0.0 && !self.plan.hides_formula && self.tree.enter(&blocks) {
            if self.tree.max_score(&self.max_scores, self.margin) <= threshold {
                return Ok(());
            }
            self.compute_needed(threshold);
        } else {
            self.needed.fill(0.0);
        }
        buffers.clear();
        let counted = matches.counted_in(blocks.clone());
        if let Some(essential) = self.essential_clauses(window, counted) {
            self.scan(essential, window, buffers)?;
            // Matches that have been counted cost nothing to check.
            if counted.is_some() {
                buffers.keep_matches(matches)?;
            }
            self.probe(essential, window, buffers)?;
            if counted.is_none() {
                buffers.keep_matches(matches)?;
            }
        } else {
            for block in blocks {
                buffers
                    .candidates
                    .push_bits((block * BLOCK) as DocId, &matches.block(block)?);
            }
            self.probe(0, window, buffers)?;
        }
        if buffers.candidates.docs().is_empty() {
            return Ok(());
        }
        self.verify(buffers)?;
        let scores = self
            .tree
            .scores(&buffers.candidates, &buffers.hits, &mut buffers.scores)?;
        for (doc, score) in buffers.candidates.docs().iter().zip(&scores) {
            if *score > threshold || score.is_nan() {
                collector.collect(*doc, *score)?;
            }
        }
        buffers.scores.give_back(scores);
        Ok(())
    }

    fn compute_needed(&mut self, threshold: Score) {
        let threshold = f64::from(threshold / self.margin);
        let mut rest = self.tree.exclude_all();
        self.needed[self.clauses.len()] = (threshold - rest) as Score;
        for (at, clause) in self.clauses.iter().enumerate().rev() {
            let max_score = self.max_scores[clause.number];
            if max_score > 0.0 && rest < threshold {
                rest = self.tree.include(clause.node, max_score);
            }
            self.needed[at] = (threshold - rest) as Score;
        }
    }

    /// Scales a number of documents in the segment to a window.
    fn share_in(&self, window: &Range<DocId>, documents: u64) -> u64 {
        documents * window.len() as u64 / u64::from(self.leaf.segment.max_doc())
    }

    /// Returns how many clauses are essential, or `None` if the filter should propose the
    /// candidates. `counted` is its number of matches in the window, if that is known.
    fn essential_clauses(&self, window: &Range<DocId>, counted: Option<u32>) -> Option<usize> {
        let essential = self.needed.iter().position(|needed| *needed > 0.0)?;
        let present = self.clauses[..essential]
            .iter()
            .filter(|clause| self.max_scores[clause.number] != NO_MATCH);
        let postings = self.share_in(window, present.map(|clause| clause.cost).sum());
        let matches = counted.map_or_else(|| self.share_in(window, self.matches.into()), u64::from);
        (postings <= matches * POSTINGS_PER_MATCH).then_some(essential)
    }

    /// Reads the essential clauses, and makes candidates of the documents that get enough from
    /// them.
    fn scan(
        &mut self,
        essential: usize,
        window: &Range<DocId>,
        buffers: &mut Buffers,
    ) -> Result<()> {
        let needed = self.needed[essential];
        let sums = &mut *buffers.sums;
        let mut found = WindowBits::default();
        for clause in self.clauses[..essential]
            .iter_mut()
            .filter(|clause| self.max_scores[clause.number] != NO_MATCH)
        {
            let hits = &mut buffers.hits[clause.number];
            clause.scorer.scan(window, hits)?;
            budget::spend(1 + hits.len() / 16);
            let slope = self.tree.slope(clause.node);
            for &(doc, score) in &*hits {
                sums[slot(doc)] += (score * slope).max(0.0);
                if sums[slot(doc)] >= needed {
                    found.insert(doc);
                }
            }
        }
        buffers
            .candidates
            .push_bits(window.start - slot(window.start) as DocId, found.words());
        Ok(())
    }

    /// Reads the clauses from `first` on for the candidates, and drops those that fall behind.
    fn probe(&mut self, first: usize, window: &Range<DocId>, buffers: &mut Buffers) -> Result<()> {
        let mut postings = 0;
        for at in first..self.clauses.len() {
            if self.max_scores[self.clauses[at].number] == NO_MATCH {
                continue;
            }
            postings += 1 + self.share_in(window, self.clauses[at].cost);
            if at > first
                && buffers.candidates.docs().len() as u64 <= postings * CANDIDATES_PER_POSTING_MAX
            {
                buffers.prune(self.needed[at]);
                postings = 0;
            }
            if buffers.candidates.docs().is_empty() {
                return Ok(());
            }
            let clause = &mut self.clauses[at];
            let hits = &mut buffers.hits[clause.number];
            clause.scorer.probe(&buffers.candidates, hits)?;
            budget::spend(1 + hits.len() / 16);
            let slope = self.tree.slope(clause.node);
            for &(doc, score) in &*hits {
                buffers.sums[slot(doc)] += (score * slope).max(0.0);
            }
        }
        buffers.prune(self.needed[self.clauses.len()]);
        Ok(())
    }

    /// Replaces the estimates of two-phase clauses by their true scores.
    fn verify(
        &mut self,
        Buffers {
            candidates,
            sums,
            hits,
            ..
        }: &mut Buffers,
    ) -> Result<()> {
        for clause in &mut self.clauses {
            let hits = &mut hits[clause.number];
            if clause.verifier.is_none() && !hits.is_empty() {
                clause.verifier = self.plan.clauses[clause.number].0.verifier(self.leaf)?;
            }
            let Some(verify) = &mut clause.verifier else {
                continue;
            };
            hits.retain_mut(|(doc, score)| {
                // The sums are cleared by way of the hits, and this one may be gone by then.
                sums[slot(*doc)] = 0.0;
                *score = if candidates.contains(*doc) {
                    verify(*doc).unwrap_or(NO_MATCH)
                } else {
                    NO_MATCH
                };
                *score != NO_MATCH
            });
        }
        Ok(())
    }
}
