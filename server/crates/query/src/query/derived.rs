//! Queries on derived fields. The values of a window of documents are indexed in memory, and the
//! query runs on that index.

use super::dis_max::DisMaxQuery;
use super::match_all::MatchNoneQuery;
use super::multi_match::best_of;
use super::scoring::{Formula, FormulaQuery};
use super::{Built, MemoryIndex, Query, QueryContext, constant, everything, nothing};
use crate::explain::{Explainer, Explanation};
use crate::failure::Failure;
use crate::scripts::{Derived, Evaluate, SegmentScript, without_values};
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::Scorer;
use tantivy::{DocId, Score, SegmentReader};

/// How many documents share one index in memory.
const WINDOW: DocId = 1_024;
/// A window ends early once its values take this much.
const WINDOW_BYTES_MAX: usize = 8 << 20;

/// Builds a query for an index in which the derived field is an ordinary one.
type Build = Arc<dyn Fn(&QueryContext<'_>) -> Result<Built> + Send + Sync>;

impl Query {
    /// Builds this query, without its boost, if it names a derived field.
    pub(super) fn build_derived(&self, context: &QueryContext<'_>) -> Result<Option<Built>> {
        let Some(derived) = self
            .field()
            .map(|field| Derived::find(context, field))
            .transpose()?
            .flatten()
        else {
            return Ok(None);
        };
        let query = Query {
            boost: 1.0,
            ..self.clone()
        };
        matching(context, derived, move |context| {
            query.build(context).map(Some)
        })
    }

    /// Returns the parts of this query that can match in a derived field, to highlight them.
    pub(crate) fn parts_on(&self, field: &str) -> Query {
        let mut queries = Vec::new();
        self.visit(&mut |query| {
            let has_several = matches!(
                query.type_name,
                "multi_match" | "query_string" | "simple_query_string"
            );
            if has_several || query.field() == Some(field) {
                queries.push(query.clone());
            }
        });
        match queries.is_empty() {
            true => Query::new("match_none", MatchNoneQuery),
            false => Query::new(
                "dis_max",
                DisMaxQuery {
                    queries,
                    tie_breaker: 0.0,
                },
            ),
        }
    }
}

pub(super) fn names_derived(context: &QueryContext<'_>, fields: &[(String, f32)]) -> bool {
    fields
        .iter()
        .any(|(name, _)| context.derived_field(name).is_some())
}

/// Builds the `dis_max` of a clause over `fields`: `build` is called once for each derived field,
/// and once for all others. Returns `None` if the clause has no terms in any field.
pub(super) fn over_fields(
    context: &QueryContext<'_>,
    fields: &[(String, f32)],
    tie_breaker: f32,
    build: impl Fn(&QueryContext<'_>, &[(String, f32)]) -> Result<Option<Built>> + Send + Sync + 'static,
) -> Result<Option<Built>> {
    let build = Arc::new(build);
    let mut clauses = Vec::new();
    let mut mapped = Vec::new();
    for field in fields {
        match Derived::find(context, &field.0)? {
            Some(derived) => {
                let build = Arc::clone(&build);
                let only = [field.clone()];
                let query = matching(context, derived, move |context| build(context, &only))?;
                clauses.extend(query.map(|query| super::boosted(query, field.1)));
            }
            None => mapped.push(field.clone()),
        }
    }
    if !mapped.is_empty() {
        clauses.extend(build(context, &mapped)?);
    }
    Ok(best_of(clauses, tie_breaker))
}

/// Matches the documents whose derived values match the query of `build`. Returns `None` if that
/// does.
pub(super) fn matching(
    context: &QueryContext<'_>,
    derived: Derived,
    build: impl Fn(&QueryContext<'_>) -> Result<Option<Built>> + Send + Sync + 'static,
) -> Result<Option<Built>> {
    context.count_leaves(1)?;
    // An invalid query fails even if no document is tested.
    if build(&derived.template.context())?.is_none() {
        return Ok(None);
    }
    let build: Build = Arc::new(move |context| Ok(build(context)?.unwrap_or_else(nothing)));
    let test = Test {
        derived: Arc::new(derived),
        build,
        failure: context.failure.clone(),
    };
    Ok(Some(constant(FormulaQuery::of(
        context,
        everything(),
        Vec::new(),
        Arc::new(test),
        Some(1.0),
    ))))
}

/// A formula that yields 1 if the derived values match, and 0 otherwise.
#[derive(Clone)]
struct Test {
    derived: Arc<Derived>,
    build: Build,
    failure: Failure,
}

impl std::fmt::Debug for Test {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "DerivedFieldQuery({:?})", self.derived)
    }
}

impl Test {
    /// Tests the documents from `first` on. The error of one is kept for it, since another clause
    /// may exclude that document.
    fn window(
        &self,
        script: &mut SegmentScript,
        segment: &SegmentReader,
        first: DocId,
    ) -> Result<Vec<Result<bool>>> {
        let mut outcomes = Vec::new();
        let mut sources = Vec::new();
        let mut bytes = 0;
        for doc in first..segment.max_doc().min(first.saturating_add(WINDOW)) {
            if self.failure.is_recorded() {
                return self.failure.check().map(|()| Vec::new());
            }
            let source = match segment.is_deleted(doc) {
                true => Ok(without_values()),
                false => self.derived.read(script, doc).map(|(source, _)| source),
            };
            if let (Err(error), true) = (&source, doc == first) {
                return Err(error.clone());
            }
            sources.push(source.clone().unwrap_or_else(|_| without_values()));
            bytes += source.as_ref().map_or(0, bytes::Bytes::len);
            outcomes.push(source.map(|_| false));
            if bytes > WINDOW_BYTES_MAX {
                break;
            }
        }
        let template = &self.derived.template;
        for (slot, _) in MemoryIndex::new(
            &template.context(),
            Arc::clone(&template.index.schema),
            sources,
        )?
        .search(&*self.build)?
        {
            if let Some(Ok(matches)) = outcomes.get_mut(slot) {
                *matches = true;
            }
        }
        Ok(outcomes)
    }
}

impl Formula for Test {
    fn needs_score(&self) -> bool {
        false
    }

    fn open(&self, segment: &SegmentReader, _: Vec<Box<dyn Scorer>>) -> Result<Evaluate> {
        let (test, segment, mut script) =
            (self.clone(), segment.clone(), self.derived.open(segment));
        let mut first: DocId = 0;
        let mut outcomes: Vec<Result<bool>> = Vec::new();
        Ok(Box::new(move |doc, _| {
            if doc < first || (doc - first) as usize >= outcomes.len() {
                (first, outcomes) = (doc, test.window(&mut script, &segment, doc)?);
            }
            outcomes
                .get((doc - first) as usize)
                .cloned()
                .unwrap_or(Ok(false))
                .map(f64::from)
        }))
    }

    fn describe(&self, _: &FormulaQuery, _: &ShardSearcher) -> String {
        format!("DerivedFieldQuery({})", self.derived.name)
    }

    fn explain(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        _: Explanation,
    ) -> Result<Explanation> {
        let matches = self.open(at.segment, Vec::new())?(at.doc, 0.0)?;
        Ok(Explanation::new(
            matches as Score,
            self.describe(query, at.shard),
        ))
    }
}
