//! `nested`: a block join from matching nested documents to their parents.
//!
//! Nested documents directly precede their parent in the same segment, so the parent is the next
//! document of the requested level.

pub(crate) use super::join::{Bits, around};
use super::join::{ScoreMode, Scores, TOO_EXPENSIVE, is_below, level};
use super::to_json::{inner, object};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, any_of, excluded, matching, nothing, text,
    unsupported,
};
use crate::explain::{self, Explain, Explainer};
use crate::fetch::score_at;
use crate::sort::keys::index_error;
use crate::source::InnerHitsRequest;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::index::SegmentId;
use tantivy::query::{
    BooleanQuery, EmptyScorer, EnableScoring, Explanation, Occur, Query as IndexQuery, Scorer,
    Weight,
};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, Term};

#[derive(Clone, Debug)]
pub(super) struct NestedQuery {
    pub(super) path: String,
    pub(super) query: Box<Query>,
    pub(super) score_mode: ScoreMode,
    pub(super) ignore_unmapped: bool,
    pub(super) inner_hits: Option<Arc<InnerHitsRequest>>,
}

pub(super) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut inner_hits = None;
    let mut path = None;
    let mut query = None;
    let mut score_mode = ScoreMode::Avg;
    let mut ignore_unmapped = false;
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "query" if value.is_object() => query = Some(Query::parse_at(value, depth + 1)?),
            "path" => path = Some(text(value)?),
            "ignore_unmapped" => ignore_unmapped = super::flag(value)?,
            "score_mode" => score_mode = ScoreMode::parse(&text(value)?)?,
            "inner_hits" if value.is_object() => {
                inner_hits = Some(Arc::new(InnerHitsRequest::read(value)?))
            }
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported("nested", key, value)),
        }
    }
    let required =
        |field: &str| Error::illegal_argument(format!("[nested] requires '{field}' field"));
    let path = path.ok_or_else(|| required("path"))?;
    let query = Box::new(query.ok_or_else(|| required("query"))?);
    common.query(
        "nested",
        NestedQuery {
            path,
            query,
            score_mode,
            ignore_unmapped,
            inner_hits,
        },
    )
}

impl QueryBuilder for NestedQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        context.check_expensive(TOO_EXPENSIVE)?;
        let schema = &context.shard.schema;
        let path = &self.path;
        if !schema.mapping().is_nested(path) {
            if self.ignore_unmapped {
                return Ok(nothing());
            }
            let is_object = matches!(
                schema.mapping().resolve(path),
                Some(tandem_mapping::Resolved::Object)
            );
            let reason = if is_object {
                format!("[nested] nested object under path [{path}] is not of nested type")
            } else {
                format!("[nested] failed to find nested object under path [{path}]")
            };
            return Err(Error::IllegalState { reason });
        }
        if !is_below(path, context.scope) {
            return Ok(nothing());
        }
        let inner = self.query.build(&QueryContext {
            scope: Some(path),
            ..context.clone()
        })?;
        let mut levels = HashMap::new();
        for segment in context.shard.searcher.segment_readers() {
            let objects = level(context.shard, segment, Some(path))?;
            let around = level(context.shard, segment, context.scope)?;
            levels.insert(segment.segment_id(), Levels { objects, around });
        }
        Ok(Box::new(BlockJoinQuery {
            inner: Arc::from(inner),
            levels: Arc::new(levels),
            score_mode: self.score_mode,
        }))
    }

    fn children(&self) -> Vec<&Query> {
        vec![&self.query]
    }

    fn is_join(&self) -> bool {
        true
    }

    fn to_json(&self, boost: f32) -> Value {
        let fields = [
            ("query", Some(inner(&self.query))),
            ("path", Some(self.path.clone().into())),
            ("ignore_unmapped", Some(self.ignore_unmapped.into())),
            ("score_mode", Some(self.score_mode.name().into())),
        ];
        object(fields, boost)
    }
}

/// `query` without the documents of nested objects.
pub(crate) fn without_nested(context: &QueryContext<'_>, query: Built) -> Built {
    let schema = &context.shard.schema;
    let Some(fields) = schema.nested() else {
        return query;
    };
    if joins_to_roots(&*query) {
        return query;
    }
    let paths = schema.mapping().nested_paths();
    let nested = any_of(
        paths
            .iter()
            .map(|path| Term::from_field_text(fields.path, path)),
    );
    Box::new(BooleanQuery::new(vec![
        (Occur::Must, query),
        (Occur::MustNot, excluded::excluded(nested)),
    ]))
}

/// Whether an outermost query requires a block join, which matches only root documents.
fn joins_to_roots(query: &dyn IndexQuery) -> bool {
    let query = matching(query);
    let clauses = query
        .downcast_ref::<BooleanQuery>()
        .map(BooleanQuery::clauses)
        .unwrap_or_default();
    query.is::<BlockJoinQuery>()
        || clauses
            .iter()
            .any(|(occur, clause)| *occur == Occur::Must && joins_to_roots(&**clause))
}

/// The parents of the nested documents that `inner` matches.
#[derive(Clone, Debug)]
pub(crate) struct BlockJoinQuery {
    inner: Arc<dyn IndexQuery>,
    levels: Arc<HashMap<SegmentId, Levels>>,
    score_mode: ScoreMode,
}

/// The two levels of a segment that are joined.
#[derive(Clone, Debug)]
struct Levels {
    objects: Arc<Bits>,
    /// Outer nested objects, or the root documents.
    around: Arc<Bits>,
}

impl IndexQuery for BlockJoinQuery {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        let inner = self.inner.weight(scoring)?;
        Ok(Box::new(JoinWeight {
            inner,
            levels: Arc::clone(&self.levels),
            score_mode: self.score_mode,
        }))
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.inner.query_terms(visitor);
    }
}

impl Explain for BlockJoinQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        format!(
            "ToParentBlockJoinQuery ({})",
            explain::describe(shard, &*self.inner)
        )
    }

    fn explain(&self, at: Explainer<'_>) -> Result<explain::Explanation> {
        let Some((score, levels)) = at
            .score(self)?
            .zip(self.levels.get(&at.segment.segment_id()))
        else {
            return Ok(explain::Explanation::miss("Not a match"));
        };
        let first = levels.around.block_start(at.doc);
        let mode = self.score_mode;
        let mut scorer = self
            .inner
            .weight(at.scoring())
            .and_then(|weight| weight.scorer(at.segment, 1.0))
            .map_err(index_error)?;
        let matches: Vec<_> = levels
            .objects
            .within(first..at.doc)
            .filter_map(|doc| Some((doc, score_at(&mut scorer, doc)?)))
            .collect();
        let decisive = matches.iter().min_by(|(_, a), (_, b)| {
            if mode == ScoreMode::Min {
                a.total_cmp(b)
            } else {
                b.total_cmp(a)
            }
        });
        let detail = decisive
            .map(|(doc, _)| Explainer { doc: *doc, ..at }.explain(&*self.inner))
            .transpose()?;
        let count = matches.len();
        let last = at.doc.saturating_sub(1);
        let mode = if mode == ScoreMode::Sum {
            "Total".to_owned()
        } else {
            format!("{mode:?}")
        };
        let description = format!(
            "Score based on {count} child docs in range from {first} to {last}, using score mode {mode}"
        );
        Ok(explain::Explanation::new(score, description).with(detail))
    }
}

struct JoinWeight {
    inner: Box<dyn Weight>,
    levels: Arc<HashMap<SegmentId, Levels>>,
    score_mode: ScoreMode,
}

impl Weight for JoinWeight {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let inner = self.inner.scorer(reader, boost)?;
        let Some(Levels { objects, around }) = self.levels.get(&reader.segment_id()).cloned()
        else {
            return Ok(Box::new(EmptyScorer));
        };
        let mut scorer = JoinScorer {
            inner,
            objects,
            around,
            score_mode: self.score_mode,
            doc: 0,
            score: 0.0,
        };
        scorer.advance();
        Ok(Box::new(scorer))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        Ok(Explanation::new(
            "the nested documents that match",
            score_at(&mut self.scorer(reader, 1.0)?, doc).unwrap_or(0.0),
        ))
    }
}

struct JoinScorer {
    /// Positioned on the first match after `doc`.
    inner: Box<dyn Scorer>,
    objects: Arc<Bits>,
    around: Arc<Bits>,
    score_mode: ScoreMode,
    doc: DocId,
    score: Score,
}

impl DocSet for JoinScorer {
    fn advance(&mut self) -> DocId {
        budget::tick();
        let mut first = self.inner.doc();
        // Matches that are not nested documents of this path are skipped.
        while first != TERMINATED && !self.objects.has(first) {
            first = self.inner.advance();
        }
        if first == TERMINATED {
            self.doc = TERMINATED;
            return TERMINATED;
        }
        self.doc = self.around.next(first);
        let mut scores = Scores::default();
        let mut doc = first;
        while doc < self.doc {
            if self.objects.has(doc) {
                scores.add(self.score_mode, || self.inner.score());
            }
            doc = self.inner.advance();
        }
        self.score = scores.combined(self.score_mode);
        self.doc
    }

    fn seek(&mut self, target: DocId) -> DocId {
        let start = self.around.block_start(target);
        if self.inner.doc() < start {
            self.inner.seek(start);
        }
        while self.doc < target {
            self.advance();
        }
        self.doc
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.inner.size_hint()
    }

    fn cost(&self) -> u64 {
        self.inner.cost()
    }
}

impl Scorer for JoinScorer {
    fn score(&mut self) -> Score {
        self.score
    }
}
