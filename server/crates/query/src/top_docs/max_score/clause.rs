//! The leaves of a score plan, and their scorers in a segment.

use super::candidates::Candidates;
use super::term::{Bm25, TermScorer};
use super::{Hits, NO_MATCH};
use crate::filter::{Filter, Matches, Order, SegmentContext, blocks_in};
use crate::index_error;
use crate::query::norms;
use crate::query::positional::{ExactPhrase, PositionalQuery, Verifier};
use crate::query::scoring::{FeatureQuery, MaxScores};
use std::ops::Range;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, set_bits};
use tantivy::query::{Scorer, Weight};
use tantivy::{DocId, Score, Term};

/// A document of a tantivy scorer costs as much as this many postings.
const LIBRARY_COST: u32 = 4;

/// Scores a clause in ascending windows. Each window is either scanned or probed, at most once.
pub(super) trait ClauseScorer {
    /// The work of scanning the whole segment, in postings.
    fn cost(&self) -> u32;

    /// Returns an upper bound on the scores in a window, or [`NO_MATCH`].
    fn max_score(&mut self, window: &Range<DocId>) -> Score;

    /// Fills `hits`, which is empty, with all matches in a window.
    fn scan(&mut self, window: &Range<DocId>, hits: &mut Hits) -> Result<()>;

    /// Fills `hits`, which is empty, with the matches among the candidates.
    fn probe(&mut self, candidates: &Candidates, hits: &mut Hits) -> Result<()>;
}

pub(super) enum Clause<'q> {
    Term(&'q Term, Bm25),
    ExactPhrase(Vec<Term>, Bm25),
    /// Any other phrase. `words` are the documents that have all its words.
    Phrase {
        query: &'q PositionalQuery,
        words: Box<Filter>,
        boost: Score,
    },
    Constant(Box<Filter>, Score),
    Feature {
        query: &'q FeatureQuery,
        boost: Score,
    },
    /// A query that tantivy runs. Its `max_score` is infinite if it is unknown.
    Library {
        weight: Box<dyn Weight>,
        boost: Score,
        max_score: Score,
    },
}

impl Clause<'_> {
    /// Returns an upper bound on its scores, except for a feature, where it is an estimate.
    pub(super) fn weight(&self) -> Score {
        match self {
            Clause::Term(_, bm25) | Clause::ExactPhrase(_, bm25) => bm25.weight,
            Clause::Phrase { query, boost, .. } => query.max_score(*boost),
            Clause::Constant(_, score)
            | Clause::Feature { boost: score, .. }
            | Clause::Library {
                max_score: score, ..
            } => *score,
        }
    }

    /// Returns `None` if the clause has no match in the segment. The whole query has at most about
    /// `matches` matches in it.
    pub(super) fn open<'s>(
        &self,
        leaf: SegmentContext<'s>,
        matches: u32,
    ) -> Result<Option<Box<dyn ClauseScorer + 's>>> {
        let scorer: Box<dyn ClauseScorer + 's> = match self {
            Clause::Term(term, bm25) => {
                let Some(scorer) = TermScorer::open(leaf, term, bm25, matches)? else {
                    return Ok(None);
                };
                scorer
            }
            Clause::ExactPhrase(terms, bm25) => {
                let mut words = Vec::with_capacity(terms.len());
                for term in terms {
                    let Some(scorer) = TermScorer::open(leaf, term, bm25, matches)? else {
                        return Ok(None);
                    };
                    words.push(scorer);
                }
                words.sort_by_key(|word| word.cost());
                let rarest = words.remove(0);
                Box::new(PhraseWords {
                    rarest,
                    others: words,
                    candidates: Candidates::default(),
                    previous: Hits::new(),
                })
            }
            Clause::Phrase { words: filter, .. } | Clause::Constant(filter, _) => {
                Box::new(ConstantScorer {
                    matches: filter.open(leaf, Order::Probing)?,
                    score: self.weight(),
                })
            }
            Clause::Feature { query, boost } => {
                let (scorer, max_scores) = query.estimator(leaf, *boost)?;
                Box::new(LibraryScorer { scorer, max_scores })
            }
            Clause::Library {
                weight,
                boost,
                max_score,
            } => {
                let max_score = *max_score;
                let scorer = weight.scorer(leaf.segment, *boost).map_err(index_error)?;
                Box::new(LibraryScorer {
                    scorer,
                    max_scores: Box::new(move |_| max_score),
                })
            }
        };
        Ok(Some(scorer))
    }

    /// Returns what computes the true matches and scores, if the scorer of this clause
    /// overestimates them.
    pub(super) fn verifier(&self, leaf: SegmentContext<'_>) -> Result<Option<Verifier>> {
        match self {
            Clause::ExactPhrase(terms, bm25) => {
                let mut phrase = ExactPhrase::open(leaf, terms)?;
                let norms = norms(leaf.segment, terms[0].field()).map_err(index_error)?;
                let bm25 = bm25.clone();
                Ok(Some(Box::new(move |doc| match phrase.frequency(doc) {
                    0 => None,
                    frequency => Some(bm25.score(frequency, norms.fieldnorm_id(doc))),
                })))
            }
            Clause::Phrase { query, boost, .. } => query.verifier(leaf.segment, *boost).map(Some),
            Clause::Feature { query, boost } => query.verifier(leaf.segment, *boost),
            Clause::Term(..) | Clause::Constant(..) | Clause::Library { .. } => Ok(None),
        }
    }
}

/// Overestimates an exact phrase without reading positions: it occurs at most as often as each of
/// its words.
struct PhraseWords {
    /// Each word is scored with the weight of the phrase.
    rarest: Box<dyn ClauseScorer>,
    others: Vec<Box<dyn ClauseScorer>>,
    candidates: Candidates,
    previous: Hits,
}

impl PhraseWords {
    /// Keeps the hits of the rarest word that have all other words, with the lowest score.
    fn intersect(&mut self, hits: &mut Hits) -> Result<()> {
        for word in &mut self.others {
            budget::spend(1 + hits.len() / 16);
            self.candidates.clear();
            hits.iter().for_each(|(doc, _)| self.candidates.push(*doc));
            std::mem::swap(hits, &mut self.previous);
            hits.clear();
            word.probe(&self.candidates, hits)?;
            let mut previous = self.previous.iter();
            for (doc, score) in &mut *hits {
                *score = previous
                    .find(|(other, _)| *other == *doc)
                    .map_or(*score, |(_, other)| other.min(*score));
            }
        }
        Ok(())
    }
}

impl ClauseScorer for PhraseWords {
    fn cost(&self) -> u32 {
        self.rarest.cost().saturating_mul(2)
    }

    fn max_score(&mut self, window: &Range<DocId>) -> Score {
        self.others
            .iter_mut()
            .map(|word| word.max_score(window))
            .fold(self.rarest.max_score(window), Score::min)
    }

    fn scan(&mut self, window: &Range<DocId>, hits: &mut Hits) -> Result<()> {
        self.rarest.scan(window, hits)?;
        self.intersect(hits)
    }

    fn probe(&mut self, candidates: &Candidates, hits: &mut Hits) -> Result<()> {
        self.rarest.probe(candidates, hits)?;
        self.intersect(hits)
    }
}

struct ConstantScorer<'s> {
    matches: Matches<'s>,
    score: Score,
}

impl ClauseScorer for ConstantScorer<'_> {
    fn cost(&self) -> u32 {
        self.matches.most()
    }

    fn max_score(&mut self, window: &Range<DocId>) -> Score {
        let blocks = blocks_in(window);
        if self.matches.next(blocks.start) < blocks.end {
            self.score
        } else {
            NO_MATCH
        }
    }

    fn scan(&mut self, window: &Range<DocId>, hits: &mut Hits) -> Result<()> {
        for block in blocks_in(window) {
            let bits = self.matches.block(block)?;
            set_bits(&bits).for_each(|at| hits.push(((block * BLOCK + at) as DocId, self.score)));
        }
        Ok(())
    }

    fn probe(&mut self, candidates: &Candidates, hits: &mut Hits) -> Result<()> {
        let found = candidates.among(&mut self.matches)?;
        hits.extend(
            candidates
                .docs()
                .iter()
                .filter(|doc| found.contains(**doc))
                .map(|doc| (*doc, self.score)),
        );
        Ok(())
    }
}

struct LibraryScorer {
    scorer: Box<dyn Scorer>,
    max_scores: MaxScores,
}

impl ClauseScorer for LibraryScorer {
    fn cost(&self) -> u32 {
        self.scorer.size_hint().saturating_mul(LIBRARY_COST)
    }

    fn max_score(&mut self, window: &Range<DocId>) -> Score {
        if self.scorer.doc() < window.end {
            (self.max_scores)(blocks_in(window))
        } else {
            NO_MATCH
        }
    }

    fn scan(&mut self, window: &Range<DocId>, hits: &mut Hits) -> Result<()> {
        let mut doc = if self.scorer.doc() < window.start {
            self.scorer.seek(window.start)
        } else {
            self.scorer.doc()
        };
        while doc < window.end {
            budget::tick();
            hits.push((doc, self.scorer.score()));
            doc = self.scorer.advance();
        }
        Ok(())
    }

    fn probe(&mut self, candidates: &Candidates, hits: &mut Hits) -> Result<()> {
        let mut reached = self.scorer.doc();
        for &doc in candidates.docs() {
            if reached < doc {
                budget::tick();
                reached = if reached + 1 == doc {
                    self.scorer.advance()
                } else {
                    self.scorer.seek(doc)
                };
            }
            if reached == doc {
                hits.push((doc, self.scorer.score()));
            }
        }
        Ok(())
    }
}
