//! Runs `has_child` and `has_parent` in two passes.
//!
//! The first runs the inner query on all segments and adds up its matches by the global ordinal of
//! their parent id. The second visits the documents on the other side of the relation and looks
//! their ordinals up.

use super::{Join, ScoreMode, Scores};
use crate::explain::{Explain, describe};
use crate::fetch::score_at;
use crate::filter::{Filter, NO_BLOCK, Order, SegmentContext};
use crate::global_ordinals::{GlobalOrdinals, SegmentOrdinals};
use crate::query::Built;
use crate::sort::keys::index_error;
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock};
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, set_bits};
use tandem_index::schema::name_in;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{
    BooleanQuery, EmptyScorer, EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight,
};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError};

#[derive(Clone)]
pub(crate) struct JoinQuery {
    shard: ShardSearcher,
    join: Join,
    inner: Arc<dyn IndexQuery>,
    score_mode: ScoreMode,
    counts: RangeInclusive<u32>,
    /// Shared by all clones and weights, so that the first pass runs once.
    first_pass: Arc<OnceLock<Result<FirstPass>>>,
}

struct FirstPass {
    ordinals: Arc<GlobalOrdinals>,
    /// The score by global ordinal; `None` where too few or too many relatives match.
    scores: Arc<[Option<Score>]>,
}

impl std::fmt::Debug for JoinQuery {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("JoinQuery")
            .field("join", &self.join)
            .field("inner", &self.inner)
            .finish_non_exhaustive()
    }
}

impl JoinQuery {
    pub(super) fn new(
        shard: &ShardSearcher,
        join: Join,
        inner: Built,
        score_mode: ScoreMode,
        counts: RangeInclusive<u32>,
    ) -> Self {
        JoinQuery {
            shard: shard.clone(),
            join,
            inner: Arc::from(inner),
            score_mode,
            counts,
            first_pass: Arc::default(),
        }
    }

    fn run_first_pass(&self) -> Result<FirstPass> {
        let shard = &self.shard;
        let mode = self.score_mode;
        let ordinals = GlobalOrdinals::of(shard, &self.join.id_column)?;
        let mut sums = vec![Scores::default(); ordinals.count as usize];
        let filter = Filter::of(
            shard,
            &BooleanQuery::intersection(vec![self.inner.box_clone(), self.join.targets()]),
        )?;
        let weight = (mode != ScoreMode::None).then(|| {
            self.inner
                .weight(EnableScoring::enabled_from_searcher(&shard.searcher))
        });
        let weight = weight.transpose().map_err(index_error)?;
        for leaf in SegmentContext::all(shard) {
            let Some(ordinals) = ordinals.open(shard, leaf.segment)? else {
                continue;
            };
            let mut scorer = weight
                .as_ref()
                .map(|weight| weight.scorer(leaf.segment, 1.0))
                .transpose()
                .map_err(index_error)?;
            let mut matches = filter.open(leaf, Order::Ascending)?;
            let mut block = matches.next(0);
            while block != NO_BLOCK {
                for doc in set_bits(&matches.block(block)?).map(|at| (block * BLOCK + at) as DocId)
                {
                    if let Some(sum) = ordinals.of(doc).and_then(|ordinal| sums.get_mut(ordinal)) {
                        sum.add(mode, || {
                            scorer
                                .as_mut()
                                .and_then(|scorer| score_at(scorer, doc))
                                .unwrap_or(0.0)
                        });
                    }
                }
                block = matches.next(block + 1);
            }
        }
        let score = |sum: Scores| {
            self.counts.contains(&sum.count).then(|| {
                if mode == ScoreMode::None {
                    1.0
                } else {
                    sum.combined(mode)
                }
            })
        };
        Ok(FirstPass {
            ordinals,
            scores: sums.into_iter().map(score).collect(),
        })
    }

    fn second_pass(&self, segment: &SegmentReader, boost: Score) -> Result<Box<dyn Scorer>> {
        let FirstPass { ordinals, scores } = self
            .first_pass
            .get_or_init(|| self.run_first_pass())
            .as_ref()
            .map_err(Clone::clone)?;
        let Some(ordinals) = ordinals.open(&self.shard, segment)? else {
            return Ok(Box::new(EmptyScorer));
        };
        let weight = self
            .join
            .origins()
            .weight(EnableScoring::disabled_from_searcher(&self.shard.searcher));
        let candidates = weight
            .and_then(|weight| weight.scorer(segment, 1.0))
            .map_err(index_error)?;
        let mut scorer = JoinScorer {
            candidates,
            ordinals,
            scores: Arc::clone(scores),
            boost,
            score: 0.0,
        };
        scorer.settle(scorer.doc());
        Ok(Box::new(scorer))
    }
}

impl IndexQuery for JoinQuery {
    fn weight(&self, _scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Explain for JoinQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        format!(
            "JoinQuery({}, {})",
            self.join.id_column,
            describe(shard, &*self.inner)
        )
    }
}

impl Weight for JoinQuery {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        self.second_pass(reader, boost)
            .map_err(|error| TantivyError::InternalError(error.to_string()))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let score = score_at(&mut self.scorer(reader, 1.0)?, doc)
            .ok_or_else(|| TantivyError::InvalidArgument("Not a match".to_owned()))?;
        let mut id = String::new();
        if let Some(column) = reader
            .fast_fields()
            .str(&name_in(reader.schema(), &self.join.id_column))?
            && let Some(ordinal) = column.term_ords(doc).next()
        {
            column.ord_to_str(ordinal, &mut id)?;
        }
        Ok(Explanation::new_with_string(
            format!("A match, join value {id}"),
            score,
        ))
    }
}

struct JoinScorer {
    candidates: Box<dyn Scorer>,
    ordinals: SegmentOrdinals,
    scores: Arc<[Option<Score>]>,
    boost: Score,
    score: Score,
}

impl JoinScorer {
    /// Advances from the current candidate, `doc`, to the first that matches.
    fn settle(&mut self, mut doc: DocId) -> DocId {
        budget::tick();
        while doc != TERMINATED {
            if let Some(score) = self
                .ordinals
                .of(doc)
                .and_then(|ordinal| *self.scores.get(ordinal)?)
            {
                self.score = score * self.boost;
                break;
            }
            doc = self.candidates.advance();
        }
        doc
    }
}

impl DocSet for JoinScorer {
    fn advance(&mut self) -> DocId {
        let doc = self.candidates.advance();
        self.settle(doc)
    }

    fn seek(&mut self, target: DocId) -> DocId {
        let doc = if self.doc() < target {
            self.candidates.seek(target)
        } else {
            self.doc()
        };
        self.settle(doc)
    }

    fn doc(&self) -> DocId {
        self.candidates.doc()
    }

    fn size_hint(&self) -> u32 {
        self.candidates.size_hint()
    }
}

impl Scorer for JoinScorer {
    fn score(&mut self) -> Score {
        self.score
    }
}
