//! The query catalogue: parses JSON into a query tree, and builds tantivy queries from the tree.
//!
//! - *What it is*: one file per query.
//! - *Types to know*: [`Query`], [`QueryContext`].
//! - **Invariants**: parsing a query needs no index, and building one needs no JSON. Scores are
//!   BM25 without the factor k1 + 1. Filters do not contribute to the score.
//! - *How it fails*: [`Error::Parsing`] for a malformed query, [`Error::QueryShard`] for a query
//!   that does not fit the mapping.
//! - *How it is tested*: against tables of OpenSearch 3.1's scores and hits in `search_tests.rs`.

pub(crate) mod automaton;
mod bool;
mod can_match;
mod catalogue;
pub(crate) mod combined_fields;
mod common_terms;
mod constant_score;
mod cross_fields;
mod derived;
mod dis_max;
mod excluded;
mod exists;
mod field;
mod flat_object;
mod fuzzy;
mod fuzzy_query;
mod geo;
mod glob;
mod graph_clauses;
mod highlight_leaves;
mod hybrid;
mod ids;
pub(crate) mod join;
mod knn;
mod listed;
mod match_;
mod match_all;
mod match_bool_prefix;
mod match_phrase;
mod match_phrase_prefix;
mod memory_index;
mod minimum_should_match;
mod more_like_this;
mod multi_match;
mod nested;
mod nulls;
mod original_json;
mod pattern;
mod percolate;
pub(crate) mod positional;
mod query_string;
mod query_syntax;
mod query_tokens;
mod range;
mod range_field;
mod regexp;
mod reuse;
mod rewrite;
pub(crate) mod scoring;
mod scripted_similarity;
mod shapes;
mod similarity;
mod simple_query_string;
mod simple_syntax;
mod synonym;
mod term;
mod terms;
mod terms_bitmap;
mod terms_lookup;
mod terms_set;
mod text;
mod to_json;
mod token_graph;
mod transparent;
mod wrapper;

pub(crate) use catalogue::QueryBuilder;
pub(crate) use excluded::Excluded;
pub(crate) use field::{ColumnType, column_type, normalized_by};
pub(crate) use fuzzy::Fuzziness;
pub(crate) use glob::Glob;
pub(crate) use highlight_leaves::{HighlightLeaf, SoughtKind};
pub(crate) use hybrid::HybridQuery;
pub use knn::KnnLimit;
pub(crate) use memory_index::MemoryIndex;
pub(crate) use nested::{Bits, around, without_nested};
pub(crate) use percolate::Percolations;
pub use percolate::StoredQueryCheck;
pub(crate) use shapes::touching;
pub(crate) use similarity::{Rescored, TermScoring, WITHOUT_K1_PLUS_1, norms};
pub(crate) use synonym::SynonymQuery;
pub(crate) use tandem_common::json::{failed_at, unknown_field, wrong_kind};
pub(crate) use text::FieldScored;
pub(crate) use transparent::{
    Accepts, Between, Boosted, ColumnPredicate, ColumnRanges, Constant, DisMax, Fitting, matching,
};

use super::expansions::Expansions;
use super::failure::Failure;
use super::resolved::{Lookup, Resolved};
use super::source::SearchSource;
use crate::term_queries::{TermQuery, TermSetQuery};
use catalogue::PARSERS;
use original_json::OriginalJson;
use serde::Deserialize;
use serde_json::Value;
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::json::{Location, Node, NodeValue, parse_tree};
use tandem_common::settings::catalogue::MAX_CLAUSE_COUNT;
use tandem_common::settings::nearest;
use tandem_common::{Error, Result, Settings, budget};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{DerivedFields, FieldType};
use tandem_script::Script;
use tantivy::Term;
use tantivy::query::{AllQuery, BooleanQuery, EmptyQuery, Query as IndexQuery};
use tantivy::schema::IndexRecordOption;

/// The maximum number of terms that one fuzzy term or one phrase expands to.
const EXPANSIONS_MAX: usize = 1_024;

/// How deep queries may nest, which bounds recursion.
const DEPTH_MAX: usize = 100;

/// A parsed query. It is serialized as the JSON that it was parsed from.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Value")]
pub struct Query {
    /// Its name in the query DSL. Without `skip`, serde would want to borrow it from the input.
    #[serde(skip)]
    type_name: &'static str,
    builder: Arc<dyn QueryBuilder>,
    boost: f32,
    name: Option<String>,
    /// The original JSON. Only the outermost query keeps it.
    json: Option<Arc<OriginalJson>>,
}

/// The context for building a query on one shard.
#[derive(Clone)]
pub(crate) struct QueryContext<'c> {
    pub(crate) shard: &'c ShardSearcher,
    /// The index settings.
    pub(crate) settings: &'c Settings,
    /// The value of `now` in date math.
    pub(crate) now_millis: i64,
    /// The path of the nested documents being queried; `None` for root documents.
    pub(crate) scope: Option<&'c str>,
    /// How many clauses a query may have.
    pub(crate) clauses_max: usize,
    /// The leaf clauses counted so far.
    pub(crate) leaves: Rc<Leaves>,
    pub(crate) automata: Rc<RefCell<automaton::Automata>>,
    pub(crate) expansions: Expansions,
    pub(crate) resolved: Arc<Resolved>,
    /// The derived fields that the search defines.
    pub(crate) derived: Arc<DerivedFields>,
    pub(crate) failure: Failure,
    /// The enclosing aggregation's node in the profile, if the search asks for one.
    pub(crate) profile: Option<Arc<super::query_phase::ProfileNode>>,
    /// Whether naming an unmapped field is recorded as a failure, as for a query that is being
    /// stored.
    pub(crate) refuses_unmapped: bool,
    /// The search, during its query phase.
    pub(crate) search: Option<&'c SearchSource>,
    /// Collects the statistics that the query is scored with, in the dfs phase.
    pub(crate) collected: Option<Rc<RefCell<super::Statistics>>>,
}

/// Counts the leaf clauses of a query.
#[derive(Default)]
pub(crate) struct Leaves {
    count: Cell<usize>,
    /// The terms already counted. A repeated term counts once.
    words: RefCell<HashSet<Term>>,
}

impl<'c> QueryContext<'c> {
    pub(crate) fn new(shard: &'c ShardSearcher, settings: &'c Settings, now_millis: i64) -> Self {
        QueryContext {
            shard,
            settings,
            now_millis,
            scope: None,
            clauses_max: MAX_CLAUSE_COUNT.default_value(),
            leaves: Rc::default(),
            automata: Rc::default(),
            expansions: Expansions::default(),
            resolved: Arc::default(),
            derived: Arc::default(),
            failure: Failure::default(),
            profile: None,
            refuses_unmapped: false,
            search: None,
            collected: None,
        }
    }

    /// Creates a context with the clause limit of `source`.
    pub(crate) fn of(
        shard: &'c ShardSearcher,
        settings: &'c Settings,
        now_millis: i64,
        source: &SearchSource,
    ) -> Self {
        QueryContext {
            clauses_max: source
                .clauses_max
                .unwrap_or_else(|| MAX_CLAUSE_COUNT.default_value()),
            // The source of a scroll outlives its request, so it must not hold expansions.
            expansions: if source.scroll.is_some() {
                Expansions::default()
            } else {
                source.expansions.clone()
            },
            resolved: Arc::clone(&source.resolved),
            derived: Arc::clone(&source.derived),
            ..Self::new(shard, settings, now_millis)
        }
    }

    /// Adds `count` leaf clauses, and fails once the whole query exceeds the clause limit.
    fn count_leaves(&self, count: usize) -> Result<()> {
        budget::tick();
        self.leaves.count.set(self.leaves.count.get() + count);
        if self.has_too_many_leaves() {
            Err(Error::TooManyNestedClauses {
                limit: self.clauses_max,
            })
        } else {
            Ok(())
        }
    }

    fn has_too_many_leaves(&self) -> bool {
        // Lucene checks before it increments, so it allows one clause more than the limit.
        self.leaves.count.get() > self.clauses_max + 1
    }

    /// Counts each term not seen before as a leaf clause.
    fn count_words<'t>(&self, words: impl Iterator<Item = &'t Term>) -> Result<()> {
        let mut known = self.leaves.words.borrow_mut();
        self.count_leaves(words.filter(|word| known.insert(Term::clone(word))).count())
    }

    /// Returns how many leaf clauses a query on `field` counts as: two if it can use either the
    /// index or doc values.
    fn leaves_of(&self, field: &str) -> usize {
        let Some((_, leaf)) = self.shard.schema.mapping().field(field) else {
            return 1;
        };
        let options = leaf.options();
        let is_term = leaf.field_type.is_text()
            || matches!(leaf.field_type, FieldType::Keyword | FieldType::Boolean);
        if options.index && options.doc_values && !is_term {
            2
        } else {
            1
        }
    }

    /// Returns the context for another query of the same search, whose clauses are counted on their
    /// own.
    pub(crate) fn separate(&self, scope: Option<&'c str>) -> Self {
        QueryContext {
            scope,
            leaves: Rc::default(),
            ..self.clone()
        }
    }

    /// Returns the number of clauses that have been built in this context.
    pub(crate) fn clause_count(&self) -> usize {
        self.leaves.count.get()
    }

    /// Fails with `reason` if `search.allow_expensive_queries` is false.
    pub(crate) fn check_expensive(&self, reason: &str) -> Result<()> {
        if self.resolved.refuses_expensive {
            Err(Error::named("exception", 400, reason))
        } else {
            Ok(())
        }
    }

    /// Fails if `count` exceeds the clause limit.
    fn check_clauses(&self, count: usize) -> Result<()> {
        if count > self.clauses_max {
            Err(Error::TooManyClauses {
                limit: self.clauses_max,
            })
        } else {
            Ok(())
        }
    }
}

/// A query ready to run.
pub(crate) type Built = Box<dyn IndexQuery>;

impl From<Query> for Value {
    fn from(query: Query) -> Value {
        query.to_json()
    }
}

impl TryFrom<Value> for Query {
    type Error = Error;

    fn try_from(json: Value) -> Result<Query> {
        Query::parse(&json)
    }
}

impl Query {
    /// The queries that run further queries which the request does not show, and so may use any
    /// stored script.
    pub const HIDING_OTHERS: [&str; 2] = ["wrapper", "percolate"];

    /// Matches every document with a score of 1.
    pub fn match_all() -> Query {
        Query::new("match_all", match_all::MatchAllQuery)
    }

    fn new(type_name: &'static str, builder: impl QueryBuilder) -> Query {
        Query {
            type_name,
            builder: Arc::new(builder),
            boost: 1.0,
            name: None,
            json: None,
        }
    }

    /// Parses a query from a JSON value.
    ///
    /// # Errors
    /// An unknown or malformed query.
    pub fn parse(value: &Value) -> Result<Query> {
        Self::read(&parse_tree(value.to_string().as_bytes())?)
    }

    /// Parses a query from a node of the request body.
    ///
    /// # Errors
    /// An unknown or malformed query, or invalid JSON.
    pub(crate) fn read(node: &Node<'_>) -> Result<Query> {
        let mut query = Self::parse_at(node, 0)?;
        query.json = Some(OriginalJson::shared(node.to_bytes()?));
        Ok(query)
    }

    fn parse_at(node: &Node<'_>, depth: usize) -> Result<Query> {
        budget::spend(4);
        if depth > DEPTH_MAX {
            return Err(Error::illegal_argument(format!(
                "The nested depth of the query exceeds the maximum nested depth for queries set in [{DEPTH_MAX}]"
            )));
        }
        if !node.is_object() {
            // OpenSearch's parser has already advanced one token, looking for the start of the
            // object.
            return Err(parsing_at(
                node.after(),
                "[_na] query malformed, must start with start_object",
            ));
        }
        let mut entries = node.fields();
        let Some(first) = entries.next() else {
            let (line, column) = node.close;
            return Err(Error::illegal_argument(format!(
                "query malformed, empty clause found at [{line}:{column}]"
            )));
        };
        let (name, body) = first?;
        if !body.is_object() {
            return Err(parsing_at(
                body.location,
                format!("[{name}] query malformed, no start_object after query name"),
            ));
        }
        let (_, parse) = PARSERS
            .iter()
            .find(|(known, _)| *known == name)
            .ok_or_else(|| unknown_query(name, body.location))?;
        let query = parse(&nulls::without_unset(name, body), depth)?;
        if let Some(next) = entries.next() {
            let reason =
                format!("[{name}] malformed query, expected [END_OBJECT] but found [FIELD_NAME]");
            return Err(parsing_at(next?.1.key_location, reason));
        }
        Ok(query)
    }

    pub(crate) fn is_match_all(&self) -> bool {
        self.downcast::<match_all::MatchAllQuery>().is_some()
    }

    /// Returns the query's `_name`, if any.
    pub fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    /// Returns the queries directly inside this one.
    pub(crate) fn children(&self) -> Vec<&Query> {
        self.builder.children()
    }

    /// Whether this is a joining query, whose inner queries match different documents than the
    /// query itself.
    pub(crate) fn is_join(&self) -> bool {
        self.builder.is_join()
    }

    /// Returns the field of a query that searches exactly one.
    pub(crate) fn field(&self) -> Option<&str> {
        self.builder.field()
    }

    /// Returns its builder, if that is a `T`.
    pub(crate) fn downcast<T: QueryBuilder>(&self) -> Option<&T> {
        (&*self.builder as &dyn Any).downcast_ref()
    }

    /// Calls `visitor` with this query and all queries inside it.
    pub fn visit<'q>(&'q self, visitor: &mut dyn FnMut(&'q Query)) {
        visitor(self);
        self.children()
            .into_iter()
            .for_each(|child| child.visit(visitor));
    }

    /// Returns the documents that this tree refers to.
    pub fn lookups(&self) -> Vec<Lookup> {
        let mut lookups = Vec::new();
        self.visit(&mut |query| lookups.extend(query.builder.lookups()));
        lookups
    }

    /// Returns the scripts of the queries in this tree.
    pub fn scripts(&self) -> Vec<&Script> {
        let mut scripts = Vec::new();
        self.visit(&mut |query| scripts.extend(query.builder.scripts()));
        scripts
    }

    /// Whether this tree, with the clauses of its span queries, has a query of one of these types.
    pub fn contains_any(&self, type_names: &[&str]) -> bool {
        let spans = self
            .downcast::<positional::SpanQuery>()
            .into_iter()
            .flat_map(|span| &span.clauses);
        type_names.contains(&self.type_name)
            || self
                .children()
                .into_iter()
                .chain(spans)
                .any(|inner| inner.contains_any(type_names))
    }

    /// Builds the tantivy query for one shard.
    pub(crate) fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        budget::spend(16);
        if self.boost.is_infinite() {
            return Err(Error::illegal_argument(
                "boost must be a positive float, got Infinity",
            ));
        }
        if let Some(built) = self.build_derived(context)? {
            return Ok(boosted(built, self.boost));
        }
        let built = Between::on_doc_values(self.build_or_reuse(context)?, context.shard);
        context.count_leaves(if built.is::<EmptyQuery>() {
            0
        } else {
            self.builder.leaves(context)
        })?;
        Ok(boosted(built, self.boost))
    }

    /// As [`Query::build`], with errors as a shard reports them.
    pub(crate) fn build_on_shard(&self, context: &QueryContext<'_>) -> Result<Built> {
        // Weights and filters clone the query, and its terms.
        budget::with_room_for_copies(2, || self.build(context)).map_err(|cause| match cause {
            // OpenSearch reports an unparsable date in a range before it creates the query, so that
            // error is not wrapped.
            Error::Parse { .. }
            | Error::Parsing { .. }
            | Error::QueryShard { .. }
            | Error::TooManyNestedClauses { .. } => cause,
            cause => context.failed_to_create(cause),
        })
    }
}

impl QueryContext<'_> {
    fn failed_to_create(&self, cause: Error) -> Error {
        self.query_shard(
            format!("failed to create query: {cause}"),
            Some(Box::new(cause)),
        )
    }

    pub(crate) fn query_shard(&self, reason: String, cause: Option<Box<Error>>) -> Error {
        let shard = &self.shard.shard;
        Error::QueryShard {
            reason,
            index: shard.index.clone(),
            uuid: shard.index_uuid.clone(),
            cause,
        }
    }
}

fn boosted(query: Built, boost: f32) -> Built {
    if boost == 1.0 {
        query
    } else {
        Boosted::of(query, boost)
    }
}

/// Every hit scores 1.
fn constant(query: Built) -> Built {
    Constant::of(query, 1.0)
}

fn nothing() -> Built {
    Box::new(EmptyQuery)
}

/// The matches of a larger set of terms are collected for the whole segment.
const SINGLE_TERMS_MAX: usize = 16;

/// Matches documents that have any of the terms. Small sets avoid `TermSetQuery`, which first
/// builds a bitset over the segment.
fn any_of(terms: impl IntoIterator<Item = Term>) -> Built {
    let mut terms: Vec<Term> = terms.into_iter().collect();
    if terms.len() > SINGLE_TERMS_MAX {
        return Box::new(TermSetQuery::new(terms));
    }
    let single = |term| Box::new(TermQuery::new(term, IndexRecordOption::Basic)) as Built;
    match terms.pop() {
        None => nothing(),
        Some(only) if terms.is_empty() => single(only),
        Some(last) => Box::new(BooleanQuery::union(
            terms.into_iter().chain([last]).map(single).collect(),
        )),
    }
}

fn everything() -> Built {
    Box::new(AllQuery)
}

/// The options that every query accepts: `boost` and `_name`.
struct Common {
    boost: f32,
    /// The query name and the location of `boost`, for queries whose errors report both.
    strict: Option<(String, Location)>,
    name: Option<String>,
}

impl Common {
    fn new() -> Self {
        Common {
            boost: 1.0,
            strict: None,
            name: None,
        }
    }

    /// Parses `boost` or `_name`. Returns false for any other key.
    fn take(&mut self, key: &str, value: &Node<'_>) -> Result<bool> {
        match key {
            "boost" => self.boost = number(value)? as f32,
            "_name" => self.name = Some(text(value)?),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// As [`Common::take`], for queries whose parse errors name the failing field.
    fn take_strictly(&mut self, query: &str, key: &str, value: &Node<'_>) -> Result<bool> {
        if (key == "boost" || key == "_name") && (value.is_object() || value.is_array()) {
            return Err(wrong_kind(query, key, value));
        }
        if key == "boost" {
            self.strict = Some((query.to_owned(), value.location));
        }
        self.take(key, value)
            .map_err(|cause| failed_field(query, key, value, cause))
    }

    /// Creates the query after all its fields have been parsed.
    ///
    /// # Errors
    /// A negative boost.
    fn query(self, type_name: &'static str, builder: impl QueryBuilder) -> Result<Query> {
        let query = Query::new(type_name, builder);
        if self.boost >= 0.0 {
            return Ok(Query {
                boost: self.boost,
                name: self.name,
                ..query
            });
        }
        let shown = to_json::to_json(&query);
        let cause = Error::illegal_argument(format!(
            "negative [boost] are not allowed in [{shown}], use a value between 0 and 1 to deboost"
        ));
        Err(match self.strict {
            None => cause,
            Some((query, location)) => {
                let failed = failed_at(&query, "boost", location, cause);
                // Except for `bool`, OpenSearch wraps the field error in a `parsing_exception`.
                if query == "bool" {
                    failed
                } else {
                    parsing_at_of(location, failed)
                }
            }
        })
    }
}

/// Returns a `parsing_exception` with a location.
pub(crate) fn parsing_at(location: Location, reason: impl Into<String>) -> Error {
    Error::Parsing {
        reason: reason.into(),
        position: Some(location),
        cause: None,
    }
}

/// Wraps the parse error of a field in a `parsing_exception`.
fn parsing_of(value: &Node<'_>, cause: Error) -> Error {
    parsing_at_of(value.location, cause)
}

fn parsing_at_of(location: Location, cause: Error) -> Error {
    Error::Parsing {
        reason: cause.to_string(),
        position: Some(location),
        cause: Some(Box::new(cause)),
    }
}

fn unknown_query(name: &str, location: Location) -> Error {
    let hint = nearest(PARSERS.iter().map(|(name, _)| *name), name)
        .map(|near| format!(" did you mean [{near}]?"))
        .unwrap_or_default();
    let (line, column) = location;
    let cause = Error::NamedObjectNotFound {
        reason: format!("[{line}:{column}] unknown field [{name}]"),
    };
    Error::Parsing {
        reason: format!("unknown query [{name}]{hint}"),
        position: Some(location),
        cause: Some(Box::new(cause)),
    }
}

/// Returns `[1:35] [bool] failed to parse field [must]`, with the location of the cause if it has
/// one.
fn failed_field(query: &str, key: &str, value: &Node<'_>, cause: Error) -> Error {
    failed_at(query, key, value.location, cause)
}

/// As `failed_field`, for an inner query. The default location is the end of that query.
fn failed_clause(query: &str, key: &str, clause: &Node<'_>, cause: Error) -> Error {
    let location = match clause.fields().next() {
        Some(Ok((_, body))) => body.close,
        _ => clause.close,
    };
    failed_at(query, key, location, cause)
}

fn unsupported(query: &str, key: &str, value: &Node<'_>) -> Error {
    parsing_at(
        value.location,
        format!("[{query}] query does not support [{key}]"),
    )
}

/// A scalar as text.
fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => match number.as_f64() {
            Some(float) if number.is_f64() => tandem_common::json::java_double(float),
            _ => number.to_string(),
        },
        other => other.to_string(),
    }
}

fn text(value: &Node<'_>) -> Result<String> {
    Ok(text_of(&value.to_value()?))
}

/// Parses an array of strings, or a single string.
fn texts(query: &str, key: &str, value: &Node<'_>) -> Result<Vec<String>> {
    if value.is_object() {
        return Err(unsupported(query, key, value));
    }
    if !value.is_array() {
        return Ok(vec![text(value)?]);
    }
    value.items().map(|item| text(item?)).collect()
}

fn number(value: &Node<'_>) -> Result<f64> {
    if let NodeValue::Number(text) = &value.value
        && let Ok(number) = text.parse::<f64>()
        && number.is_finite()
    {
        return Ok(number);
    }
    let value = value.to_value()?;
    match value.as_f64() {
        Some(number) => Ok(number),
        None => tandem_mapping::field_types::number_of_query(&text_of(&value)),
    }
}

fn flag(value: &Node<'_>) -> Result<bool> {
    value.flag()
}

fn flag_of(value: &Value) -> Result<bool> {
    match value {
        Value::Bool(flag) => Ok(*flag),
        other => match text_of(other).as_str() {
            "true" => Ok(true),
            "false" => Ok(false),
            text => Err(Error::illegal_argument(format!(
                "Failed to parse value [{text}] as only [true] or [false] are allowed."
            ))),
        },
    }
}

fn whole(value: &Node<'_>) -> Result<i64> {
    let number = number(value)?;
    Ok(number as i64)
}

/// Returns the single field of a query such as `{"term": {field: …}}`. Parses `boost` and `_name`
/// into `common`.
fn single_field<'b>(
    query: &str,
    body: &'b Node<'_>,
    common: &mut Common,
) -> Result<Option<(&'b str, &'b Node<'b>)>> {
    let mut found: Option<(&str, &Node<'_>)> = None;
    for field in body.fields() {
        let (key, value) = field?;
        // These two keys are query options, unless the value is an object: then they are field
        // names.
        if (key == "boost" || key == "_name") && !value.is_object() && common.take(key, value)? {
            continue;
        }
        if let Some((first, _)) = found {
            let reason = format!(
                "[{query}] query doesn't support multiple fields, found [{first}] and [{key}]"
            );
            return Err(parsing_at(value.location, reason));
        }
        found = Some((key, value));
    }
    Ok(found)
}
