//! Evaluates the tree of a score plan in a segment: on the bounds of its clauses, and on their
//! scores.

use super::candidates::Candidates;
use super::plan::{Operator, PlanNode, ScorePlan};
use super::{Hits, NO_MATCH, WINDOW, slot};
use crate::filter::SegmentContext;
use crate::query::scoring::{FormulaBounds, LinearBound};
use crate::scripts::Evaluate;
use std::ops::Range;
use tandem_common::{Result, budget};
use tantivy::{DocId, Score};

/// A binary search in the hits of a clause costs as much as checking this many of them.
const HITS_PER_SEARCH: usize = 12;

/// The bound of a node if only some clauses match. It ignores which clauses are required, so a
/// further clause raises it by at most that clause's score times its `slope`.
#[derive(Clone, Copy, Default)]
struct PartialBound {
    value: f64,
    children_sum: f64,
    children_max: f64,
    /// How much the score of the root rises at most with that of this node.
    slope: f64,
}

struct OpenFormula {
    evaluate: Evaluate,
    bounds: Option<FormulaBounds>,
    /// In the current window, with the factor of the node.
    bound: LinearBound,
}

/// The memory for computing scores.
pub(super) struct ScoreBuffers {
    /// The index of each candidate, by its slot.
    indexes: Box<[u16; WINDOW]>,
    spare: Vec<Vec<Score>>,
}

impl Default for ScoreBuffers {
    fn default() -> Self {
        ScoreBuffers {
            indexes: Box::new([0; WINDOW]),
            spare: Vec::new(),
        }
    }
}

impl ScoreBuffers {
    fn take(&mut self, length: usize, value: Score) -> Vec<Score> {
        let mut scores = self.spare.pop().unwrap_or_default();
        scores.clear();
        scores.resize(length, value);
        scores
    }

    pub(super) fn give_back(&mut self, scores: Vec<Score>) {
        self.spare.push(scores);
    }

    /// Calls `visit` with the index and the score of each candidate that is among `hits`.
    #[inline]
    fn for_each_hit(
        &self,
        candidates: &Candidates,
        hits: &[(DocId, Score)],
        mut visit: impl FnMut(usize, Score),
    ) {
        if candidates.docs().len() * HITS_PER_SEARCH < hits.len() {
            for (index, doc) in candidates.docs().iter().enumerate() {
                if let Ok(at) = hits.binary_search_by_key(doc, |(doc, _)| *doc) {
                    visit(index, hits[at].1);
                }
            }
        } else {
            for (doc, score) in hits.iter().filter(|(doc, _)| candidates.contains(*doc)) {
                visit(usize::from(self.indexes[slot(*doc)]), *score);
            }
        }
    }
}

pub(super) struct ScoreTree<'p> {
    nodes: &'p [PlanNode<'p>],
    /// These three are by node.
    formulas: Vec<Option<OpenFormula>>,
    max_scores: Vec<Score>,
    partial: Vec<PartialBound>,
}

impl<'p> ScoreTree<'p> {
    pub(super) fn open(plan: &'p ScorePlan<'p>, leaf: SegmentContext<'_>) -> Result<Self> {
        let nodes = plan.nodes.as_slice();
        let mut formulas = Vec::with_capacity(nodes.len());
        for node in nodes {
            formulas.push(match &node.operator {
                Operator::Formula { query, filters, .. } => Some(OpenFormula {
                    evaluate: query.evaluator(leaf.segment, filters)?,
                    bounds: query.bounds(leaf.segment)?,
                    bound: LinearBound {
                        slope: 1.0,
                        offset: 0.0,
                    },
                }),
                _ => None,
            });
        }
        Ok(ScoreTree {
            nodes,
            formulas,
            max_scores: vec![NO_MATCH; nodes.len()],
            partial: vec![PartialBound::default(); nodes.len()],
        })
    }

    /// Moves to a window, and returns whether all formulas have a bound in it.
    pub(super) fn enter(&mut self, blocks: &Range<usize>) -> bool {
        for (node, formula) in self.nodes.iter().zip(&mut self.formulas) {
            if let (Operator::Formula { factor, .. }, Some(formula)) = (&node.operator, formula) {
                let Some(bound) = formula
                    .bounds
                    .as_ref()
                    .and_then(|bounds| bounds(blocks.clone()))
                else {
                    return false;
                };
                formula.bound = LinearBound {
                    slope: bound.slope * f64::from(*factor),
                    offset: bound.offset * f64::from(*factor),
                };
            }
        }
        true
    }

    /// Returns the bound of the root, given that of each clause. Sums round as those of scores do,
    /// so that a window of ties has exactly their score as its bound. Other operators are widened
    /// by `margin`.
    pub(super) fn max_score(&mut self, clauses: &[Score], margin: Score) -> Score {
        let mut bound = NO_MATCH;
        for (number, node) in self.nodes.iter().enumerate() {
            let children = node
                .children
                .iter()
                .map(|child| self.max_scores[*child])
                .filter(|bound| *bound != NO_MATCH);
            let (count, sum, max) = children.fold(
                (0_usize, 0.0_f32, 0.0_f32),
                |(count, sum, max), one: Score| (count + 1, sum + one.max(0.0), one.max(max)),
            );
            bound = match node.operator {
                Operator::Clause(clause) => clauses[clause],
                Operator::Same(score) => score,
                Operator::Sum { minimum } if count >= minimum => sum,
                Operator::Sum { .. } => NO_MATCH,
                _ if count == 0 => NO_MATCH,
                _ if sum == Score::INFINITY => sum,
                Operator::Max { tie_breaker: 0.0 } => max,
                _ => self.combine(number, f64::from(sum), f64::from(max)) as Score * margin,
            };
            self.max_scores[number] = bound;
        }
        bound
    }

    /// Returns the bound of a node from the sum and the maximum of those of its children.
    fn combine(&self, node: usize, sum: f64, max: f64) -> f64 {
        match (&self.nodes[node].operator, &self.formulas[node]) {
            (Operator::Same(score), _) => f64::from(score.max(0.0)),
            (Operator::Max { tie_breaker }, _) => max + (sum - max) * f64::from(*tie_breaker),
            (_, Some(formula)) => formula.bound.slope * sum + formula.bound.offset,
            _ => sum,
        }
    }

    /// Returns the bound of a document that matches no clause. [`ScoreTree::include`] goes on from
    /// there.
    pub(super) fn exclude_all(&mut self) -> f64 {
        self.partial.fill(PartialBound {
            slope: 1.0,
            ..PartialBound::default()
        });
        let mut value = 0.0;
        for (number, node) in self.nodes.iter().enumerate() {
            value = self.combine(
                number,
                self.partial[number].children_sum,
                self.partial[number].children_max,
            );
            self.partial[number].value = value;
            if let Some(parent) = node.parent {
                let parent = &mut self.partial[parent];
                parent.children_sum += value;
                parent.children_max = parent.children_max.max(value);
            }
        }
        for (number, node) in self.nodes.iter().enumerate().rev() {
            if let Some(parent) = node.parent {
                let own = self.formulas[parent]
                    .as_ref()
                    .map_or(1.0, |formula| formula.bound.slope);
                self.partial[number].slope = self.partial[parent].slope * own;
            }
        }
        value
    }

    /// Returns the bound of a document that may also match the clause of `node`.
    pub(super) fn include(&mut self, mut node: usize, max_score: Score) -> f64 {
        let mut value = f64::from(max_score.clamp(0.0, Score::MAX));
        while let Some(parent) = self.nodes[node].parent {
            let rise = value - std::mem::replace(&mut self.partial[node].value, value);
            let PartialBound {
                children_sum,
                children_max,
                ..
            } = &mut self.partial[parent];
            *children_sum += rise;
            *children_max = children_max.max(value);
            value = self.combine(
                parent,
                self.partial[parent].children_sum,
                self.partial[parent].children_max,
            );
            node = parent;
        }
        value
    }

    /// Returns how much the score of the root rises at most with that of `node`.
    pub(super) fn slope(&self, node: usize) -> Score {
        (self.partial[node].slope as Score).min(Score::MAX)
    }

    /// Returns the score of each candidate, given the hits of each clause.
    pub(super) fn scores(
        &mut self,
        candidates: &Candidates,
        hits: &[Hits],
        buffers: &mut ScoreBuffers,
    ) -> Result<Vec<Score>> {
        for (index, doc) in candidates.docs().iter().enumerate() {
            buffers.indexes[slot(*doc)] = index as u16;
        }
        self.node_scores(self.nodes.len() - 1, candidates, hits, buffers)
    }

    fn node_scores(
        &mut self,
        node: usize,
        candidates: &Candidates,
        hits: &[Hits],
        buffers: &mut ScoreBuffers,
    ) -> Result<Vec<Score>> {
        let length = candidates.docs().len();
        budget::spend(1 + length / 64);
        let nodes = self.nodes;
        let children = nodes[node].children.as_slice();
        let mut scores: Vec<Score>;
        match nodes[node].operator {
            Operator::Same(score) => scores = buffers.take(length, score),
            Operator::Clause(clause) => {
                scores = buffers.take(length, NO_MATCH);
                buffers.for_each_hit(candidates, &hits[clause], |index, score| {
                    scores[index] = score
                });
            }
            Operator::Sum { minimum } => {
                let mut counts = buffers.take(length, 0.0);
                let count =
                    |count: Score, score: Score| count + if score == NO_MATCH { 0.0 } else { 1.0 };
                scores =
                    self.sum_children(children, candidates, hits, buffers, (&mut counts, count))?;
                for (score, count) in scores.iter_mut().zip(&counts) {
                    *score = if *count >= minimum as Score {
                        *score
                    } else {
                        NO_MATCH
                    };
                }
                buffers.give_back(counts);
            }
            Operator::Max { tie_breaker } => {
                let mut maxima = buffers.take(length, NO_MATCH);
                scores = self.sum_children(
                    children,
                    candidates,
                    hits,
                    buffers,
                    (&mut maxima, Score::max),
                )?;
                for (score, max) in scores.iter_mut().zip(&maxima) {
                    *score = if *max == NO_MATCH {
                        NO_MATCH
                    } else {
                        max + (*score - max) * tie_breaker
                    };
                }
                buffers.give_back(maxima);
            }
            Operator::Formula { factor, .. } => {
                scores = self.node_scores(children[0], candidates, hits, buffers)?;
                let formula = self.formulas[node]
                    .as_mut()
                    .expect("each formula is opened with the tree");
                for (score, doc) in scores
                    .iter_mut()
                    .zip(candidates.docs())
                    .filter(|(score, _)| **score != NO_MATCH)
                {
                    budget::spend(4);
                    *score = (formula.evaluate)(*doc, *score)? as Score * factor;
                }
            }
        }
        Ok(scores)
    }

    /// Returns the sum of the children's scores for each candidate, and folds those scores into
    /// `folded` too.
    fn sum_children(
        &mut self,
        children: &[usize],
        candidates: &Candidates,
        hits: &[Hits],
        buffers: &mut ScoreBuffers,
        (folded, fold): (&mut Vec<Score>, impl Fn(Score, Score) -> Score),
    ) -> Result<Vec<Score>> {
        let mut sums = buffers.take(folded.len(), 0.0);
        for child in children {
            if let Operator::Clause(clause) = self.nodes[*child].operator {
                buffers.for_each_hit(candidates, &hits[clause], |index, score| {
                    sums[index] += score;
                    folded[index] = fold(folded[index], score);
                });
                continue;
            }
            let scores = self.node_scores(*child, candidates, hits, buffers)?;
            for ((sum, folded), score) in sums.iter_mut().zip(folded.iter_mut()).zip(&scores) {
                *sum += if *score == NO_MATCH { 0.0 } else { *score };
                *folded = fold(*folded, *score);
            }
            buffers.give_back(scores);
        }
        Ok(sums)
    }
}
