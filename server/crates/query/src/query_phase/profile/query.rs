//! Times a query and its clauses. A wrapped query is opaque, so it runs on tantivy's scorers and
//! none of the shortcuts applies.

use super::{ProfileNode, Timer};
use crate::explain::{describe, type_name};
use crate::query::{Boosted, Built, Constant, DisMax, matching};
use std::sync::Arc;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{
    AllQuery, BooleanQuery, EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight,
};
use tantivy::{DocId, DocSet, Score, SegmentReader};

/// Clauses below this depth count as part of their parent, so that the profile stays within the
/// nesting limit of JSON parsers.
const DEPTH_MAX: usize = 40;
/// So do those of a query whose description takes more bytes than this, counted once for each level
/// that repeats it.
const PATH_BYTES_MAX: usize = 8 << 20;

/// Returns `query` with timers, which report to a new child of `parent`.
pub(crate) fn profiled(
    shard: &ShardSearcher,
    query: &dyn IndexQuery,
    parent: &ProfileNode,
    depth: usize,
) -> Built {
    let is_wrapper = query.is::<Constant>() || query.is::<Boosted>();
    let description = describe(shard, query);
    let is_last = depth == DEPTH_MAX || (depth + 1) * description.len() > PATH_BYTES_MAX;
    let node = parent.add_child(
        &type_name(if is_wrapper { query } else { matching(query) }),
        &description,
    );
    // tantivy scores a clause differently if it can see that it matches everything.
    let clause = |inner: &dyn IndexQuery| match inner.is::<AllQuery>() || is_last {
        true => inner.box_clone(),
        false => profiled(shard, inner, &node, depth + 1),
    };
    let inner = with_clauses(query, &clause);
    let timers = Timers {
        create_weight: node.add_timer("create_weight"),
        build_scorer: node.add_timer("build_scorer"),
        next_doc: node.add_timer("next_doc"),
        advance: node.add_timer("advance"),
        score: node.add_timer("score"),
    };
    Box::new(Timed { inner, timers })
}

/// Returns a copy of `query` in which each direct clause is replaced.
fn with_clauses(
    query: &dyn IndexQuery,
    replace: &dyn Fn(&dyn IndexQuery) -> Built,
) -> Arc<dyn IndexQuery> {
    if let Some(boolean) = query.downcast_ref::<BooleanQuery>() {
        let clauses = boolean
            .clauses()
            .iter()
            .map(|(occur, clause)| (*occur, replace(&**clause)))
            .collect();
        Arc::new(BooleanQuery::with_minimum_required_clauses(
            clauses,
            boolean.get_minimum_number_should_match(),
        ))
    } else if let Some(constant) = query.downcast_ref::<Constant>() {
        Arc::new(Constant {
            inner: replace(&*constant.inner).into(),
            ..*constant
        })
    } else if let Some(boosted) = query.downcast_ref::<Boosted>() {
        Arc::new(Boosted {
            inner: replace(&*boosted.inner).into(),
            ..*boosted
        })
    } else if let Some(dis_max) = query.downcast_ref::<DisMax>() {
        Arc::new(DisMax {
            clauses: dis_max
                .clauses
                .iter()
                .map(|clause| replace(&**clause).into())
                .collect(),
            ..*dis_max
        })
    } else {
        query.box_clone().into()
    }
}

#[derive(Clone, Debug)]
struct Timers {
    create_weight: Arc<Timer>,
    build_scorer: Arc<Timer>,
    next_doc: Arc<Timer>,
    advance: Arc<Timer>,
    score: Arc<Timer>,
}

/// A query, its weight or its scorer.
#[derive(Clone, Debug)]
struct Timed<T> {
    inner: T,
    timers: Timers,
}

impl IndexQuery for Timed<Arc<dyn IndexQuery>> {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        let inner = self
            .timers
            .create_weight
            .time(1, || self.inner.weight(scoring))?;
        Ok(Box::new(Timed {
            inner,
            timers: self.timers.clone(),
        }))
    }
}

impl Weight for Timed<Box<dyn Weight>> {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let inner = self
            .timers
            .build_scorer
            .time(1, || self.inner.scorer(reader, boost))?;
        Ok(Box::new(Timed {
            inner,
            timers: self.timers.clone(),
        }))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        self.inner.explain(reader, doc)
    }
}

impl DocSet for Timed<Box<dyn Scorer>> {
    fn advance(&mut self) -> DocId {
        self.timers.next_doc.time(1, || self.inner.advance())
    }

    fn seek(&mut self, target: DocId) -> DocId {
        self.timers.advance.time(1, || self.inner.seek(target))
    }

    fn doc(&self) -> DocId {
        self.inner.doc()
    }

    fn size_hint(&self) -> u32 {
        self.inner.size_hint()
    }

    fn cost(&self) -> u64 {
        self.inner.cost()
    }
}

impl Scorer for Timed<Box<dyn Scorer>> {
    fn score(&mut self) -> Score {
        self.timers.score.time(1, || self.inner.score())
    }
}
