//! The body of a search request.

use super::aggregations::Aggregations;
use super::query::Query;
use super::shape::shape_of;
use super::sort::SortSpec;
use super::source_filter::SourceFilter;
use super::stored_fields::StoredFields;
use super::suggest::SuggestRequest;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_common::json::{self, Node, NodeValue};
use tandem_common::{Checkpoint, Error, Result, units};

/// The default of `track_total_hits`.
pub const TRACK_TOTAL_HITS_DEFAULT: u64 = 10_000;

/// The default of `size`.
const SIZE_DEFAULT: usize = 10;

/// How accurately hits are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrackTotalHits {
    /// Count all hits.
    Exact,
    /// Do not count. The response has no total.
    Off,
    /// Count up to this limit. Beyond it, the total is a lower bound.
    UpTo(u64),
}

/// A parsed search request. URL parameters may override its fields.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SearchSource {
    /// The query; `None` matches all documents.
    pub query: Option<Query>,
    /// The number of hits to skip.
    pub from: Option<usize>,
    /// The number of hits to return.
    pub size: Option<usize>,
    /// The sort criteria; empty to sort by score.
    pub sort: Vec<SortSpec>,
    /// The `_source` filter.
    pub source: SourceFilter,
    /// How accurately hits are counted; up to 10,000 if `None`.
    pub track_total_hits: Option<TrackTotalHits>,
    /// Documents with a lower score are excluded.
    pub min_score: Option<f32>,
    /// Whether hits include their version.
    pub version: bool,
    /// Whether hits include their sequence number and primary term.
    pub seq_no_primary_term: bool,
    /// Whether hits have scores although they are sorted by something else.
    pub track_scores: bool,
    /// The sort values after which hits begin.
    pub search_after: Option<Vec<Value>>,
    /// The timeout per shard.
    pub timeout: Option<Duration>,
    /// The maximum number of documents to collect per shard. 0 means no limit, and a negative value stops immediately.
    pub terminate_after: i64,
    /// The requested stored fields. If set, `_source` is omitted unless it is listed here or requested explicitly.
    pub stored_fields: Option<StoredFields>,
    /// Whether `_source` was requested explicitly.
    pub source_is_asked: bool,
    /// Whether hits include the scores of their matched named queries.
    pub named_queries_score: bool,
    /// Whether each shard reports the checkpoint of the searcher that it used.
    #[serde(rename = "published")]
    pub reports_checkpoint: bool,
    /// The checkpoints that must be searchable before the shards run the search.
    pub awaited: Option<Awaited>,
    /// The statistics groups that the search is counted in.
    pub stats_groups: Vec<String>,
    /// The fields whose doc values are returned, with their formats.
    pub docvalue_fields: Vec<(String, Option<String>)>,
    /// The maximum clause count of a query; the default if `None`.
    pub clauses_max: Option<usize>,
    /// The requested suggestions.
    pub suggest: Vec<SuggestRequest>,
    /// A filter that applies to hits but not to aggregations.
    #[serde(default)]
    pub post_filter: Option<Query>,
    /// The filter of the alias through which the index is searched. It applies even where the query is ignored.
    #[serde(default)]
    pub alias_filter: Option<Query>,
    /// Whether to use the request cache; `None` follows the index setting.
    #[serde(default)]
    pub request_cache: Option<bool>,
    /// The requested aggregations.
    #[serde(default)]
    pub aggregations: Option<Aggregations>,
    /// A hash of the request's structure, equal for searches that differ only in the values searched for.
    #[serde(default)]
    pub shape: u64,
}

/// The operations that must be visible to a search.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Awaited {
    /// The last required operation of each shard. Shards without an entry do not wait.
    pub checkpoints: Vec<Checkpoint>,
    /// How long to wait for the operations.
    pub timeout: Duration,
}

fn stats_groups(node: &Node<'_>) -> Result<Vec<String>> {
    if !node.is_array() {
        return Err(not_taken("stats", node));
    }
    node.items().map(|item| Ok(text_of(&item?.to_value()?))).collect()
}

/// Keys that OpenSearch supports and Tandem does not.
const UNSUPPORTED: [&str; 13] = [
    "highlight",
    "rescore",
    "collapse",
    "script_fields",
    "pit",
    "slice",
    "fields",
    "indices_boost",
    "derived",
    "ext",
    "search_pipeline",
    "explain",
    "profile",
];

fn unknown_key(key: &str, node: &Node<'_>) -> Error {
    at(node, format!("Unknown key for a {} in [{key}].", node.kind_name()))
}

pub(super) fn at(node: &Node<'_>, reason: String) -> Error {
    Error::Parsing { reason, position: Some(node.place), cause: None }
}

pub(super) fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Parses a 32-bit integer from a number or a string, truncating any fraction.
fn integer(node: &Node<'_>) -> Result<i32> {
    let value = node.to_value()?;
    let text = text_of(&value);
    let number: f64 = text.parse().map_err(|_| Error::NumberFormat { input: text.clone() })?;
    if !number.is_finite() {
        return Err(Error::NumberFormat { input: text });
    }
    let truncated = number.trunc();
    if (f64::from(i32::MIN)..=f64::from(i32::MAX)).contains(&truncated) {
        return Ok(truncated as i32);
    }
    match &node.value {
        NodeValue::Number(text) => {
            let (line, column) = node.after();
            let (least, most, place) = (i32::MIN, i32::MAX, json::location_text(line, column));
            Err(Error::InputCoercion { reason: format!("Numeric value ({text}) out of range of int ({least} - {most})\n at {place}") })
        }
        _ => Err(Error::illegal_argument(format!("Value [{text}] is out of range for an integer"))),
    }
}

/// Checks `from` or `size`.
///
/// # Errors
/// `[size] parameter cannot be negative, found [-1]`
fn not_negative(name: &str, number: i32) -> Result<usize> {
    usize::try_from(number).map_err(|_| Error::illegal_argument(format!("[{name}] parameter cannot be negative, found [{number}]")))
}

impl SearchSource {
    /// Parses the body of a search request.
    ///
    /// # Errors
    /// Invalid JSON, an unknown key, a malformed value or an unsupported feature, whichever comes first in the body.
    pub fn parse_text(body: &[u8]) -> Result<SearchSource> {
        let mut source = SearchSource { shape: shape_of(body), ..SearchSource::default() };
        if body.iter().all(u8::is_ascii_whitespace) {
            return Ok(source);
        }
        let (root, extra) = json::parse_partial(body);
        if let NodeValue::Broken(error) = root.value {
            return Err(*error);
        }
        if !root.is_object() {
            return Err(at(&root, format!("Expected [START_OBJECT] but found [{}]", root.kind_name())));
        }
        let late = source.take_fields(&root)?;
        match extra {
            None => late.map_or(Ok(source), Err),
            Some(Node { value: NodeValue::Broken(error), .. }) => Err(*error),
            Some(extra) => Err(at(&extra, format!("Unexpected token [{}] found after the main object.", extra.kind_name()))),
        }
    }

    /// As [`SearchSource::parse_text`], for a JSON value. `null` gives the default search.
    ///
    /// # Errors
    /// As `parse_text`.
    pub fn parse(body: &Value) -> Result<SearchSource> {
        if body.is_null() { Ok(SearchSource::default()) } else { Self::parse_text(body.to_string().as_bytes()) }
    }

    /// Parses and sets the query.
    ///
    /// # Errors
    /// An unknown or malformed query.
    pub fn parse_query(&mut self, node: &Node<'_>) -> Result<()> {
        self.query = Some(Query::read(node)?);
        Ok(())
    }

    /// Parses `fields` as keys of the body, overriding earlier values.
    ///
    /// # Errors
    /// An unknown key or a malformed value.
    pub fn merge(&mut self, fields: &Map<String, Value>) -> Result<()> {
        let text = serde_json::to_vec(fields).map_err(|error| Error::internal(error.to_string()))?;
        self.shape = self.shape.rotate_left(1) ^ shape_of(&text);
        self.take_fields(&json::parse_tree(&text)?)?.map_or(Ok(()), Err)
    }

    /// Parses the keys of `body`. May return a deferred error, to be reported only if there is no other error.
    fn take_fields(&mut self, body: &Node<'_>) -> Result<Option<Error>> {
        let mut late = None;
        for field in body.fields() {
            let (key, node) = field?;
            self.take(key, node, &mut late)?;
        }
        Ok(late)
    }

    fn take(&mut self, key: &str, node: &Node<'_>, late: &mut Option<Error>) -> Result<()> {
        let is_scalar = !node.is_object() && !node.is_array();
        match key {
            "query" if node.is_object() => self.query = Some(Query::read(node)?),
            "post_filter" if node.is_object() => self.post_filter = Some(Query::read(node)?),
            _ if node.is_null() => return Err(unknown_key(key, node)),
            "sort" => self.sort = SortSpec::read(node)?,
            "_source" => {
                self.source = SourceFilter::read(node)?;
                self.source_is_asked = !self.source.is_off();
            }
            "search_after" => self.search_after = Some(parse_search_after(node)?),
            "stored_fields" => self.stored_fields = Some(StoredFields::read(node)?),
            "docvalue_fields" => self.docvalue_fields = parse_docvalue_fields(node)?,
            _ if is_scalar => return self.take_scalar(key, node, late),
            "suggest" if node.is_object() => self.suggest = SuggestRequest::read(node)?,
            "stats" => self.stats_groups = stats_groups(node)?,
            "aggs" | "aggregations" if node.is_object() => {
                self.aggregations = Some(Aggregations::read(node)?).filter(|aggregations| !aggregations.is_empty());
            }
            "highlight" | "suggest" | "script_fields" | "ext" if matches!(&node.value, NodeValue::Object(fields) if fields.is_empty()) => {}
            _ => return Err(not_taken(key, node)),
        }
        Ok(())
    }

    fn take_scalar(&mut self, key: &str, node: &Node<'_>, late: &mut Option<Error>) -> Result<()> {
        let value = &node.to_value()?;
        match key {
            "from" => self.from = Some(not_negative("from", integer(node)?)?),
            "size" => self.size = Some(not_negative("size", integer(node)?)?),
            "track_total_hits" => self.take_track_total_hits(node, late)?,
            "min_score" => {
                let text = text_of(value);
                self.min_score = Some(text.parse().map_err(|_| Error::NumberFormat { input: text })?);
            }
            "version" => self.version = node.flag()?,
            "seq_no_primary_term" => self.seq_no_primary_term = node.flag()?,
            "track_scores" => self.track_scores = node.flag()?,
            "timeout" => self.timeout = units::parse_time(&text_of(value), "timeout")?,
            "terminate_after" => self.terminate_after = i64::from(integer(node)?),
            // Accepted, but without effect on the response.
            "include_named_queries_score" | "verbose_pipeline" => drop(node.flag()?),
            "explain" | "profile" if !node.flag()? => {}
            "explain" | "profile" => return Err(not_taken(key, node)),
            _ => return Err(unknown_key(key, node)),
        }
        Ok(())
    }

    /// Parses `track_total_hits`: true, false or a number.
    fn take_track_total_hits(&mut self, node: &Node<'_>, late: &mut Option<Error>) -> Result<()> {
        self.track_total_hits = Some(match text_of(&node.to_value()?).as_str() {
            "true" => TrackTotalHits::Exact,
            "false" => TrackTotalHits::Off,
            _ => match integer(node)? {
                -1 => TrackTotalHits::Off,
                number => match u64::try_from(number) {
                    Ok(limit) => TrackTotalHits::UpTo(limit),
                    Err(_) => {
                        let cause = Error::illegal_argument(format!("value must be >= 0, got {number}"));
                        *late = Some(Error::SearchPhaseFailed { phase: "fetch".to_owned(), cause: Box::new(cause) });
                        TrackTotalHits::Off
                    }
                },
            },
        });
        Ok(())
    }

    /// Rejects incompatible options. The check runs on the shards, so a search over no shards never fails it.
    pub(super) fn check(&self) -> Result<()> {
        let refused = |reason: &str| Err(Error::Search { reason: reason.to_owned() });
        if self.search_after.is_some() && self.from() > 0 {
            return refused("`from` parameter must be set to 0 when `search_after` is used.");
        }
        if self.stored_fields == Some(StoredFields::None) && self.source_is_asked {
            return refused("[stored_fields] cannot be disabled if [_source] is requested");
        }
        Ok(())
    }

    /// Whether hits include `_source`, whole or filtered.
    pub(super) fn shows_source(&self) -> bool {
        match &self.stored_fields {
            None => !self.source.is_off(),
            Some(StoredFields::None) => false,
            Some(fields) => self.source_is_asked || fields.has_source(),
        }
    }

    /// Returns the request cache key, or `None` if the search is not cacheable. A request that contains `now` is never cached.
    pub fn cache_key(&self, enabled: bool) -> Option<Vec<u8>> {
        let is_kept = self.size() == 0 && self.request_cache.unwrap_or(enabled) && self.suggest.is_empty();
        let key = is_kept.then(|| serde_json::to_vec(self).ok()).flatten()?;
        (!key.windows(3).any(|part| part == b"now")).then_some(key)
    }

    /// Whether the request has suggestions but no query, in which case no query is run.
    pub fn is_only_suggest(&self) -> bool {
        !self.suggest.is_empty() && self.query.is_none()
    }

    /// Returns the number of hits to skip.
    pub fn from(&self) -> usize {
        self.from.unwrap_or(0)
    }

    /// Returns the number of hits to return.
    pub fn size(&self) -> usize {
        self.size.unwrap_or(SIZE_DEFAULT)
    }

    /// Returns how accurately hits are counted.
    pub fn track_total_hits(&self) -> TrackTotalHits {
        self.track_total_hits.unwrap_or(TrackTotalHits::UpTo(TRACK_TOTAL_HITS_DEFAULT))
    }

    /// Whether hits are ordered by score alone, best first.
    pub(super) fn is_by_score(&self) -> bool {
        self.sort.len() < 2 && self.sort.iter().all(SortSpec::is_best_score_first)
    }

    /// Serializes to a body that another node can pass to [`SearchSource::parse`].
    pub fn to_json(&self) -> Value {
        let mut out = Map::new();
        let mut put = |key: &str, value: Option<Value>| {
            if let Some(value) = value {
                out.insert(key.to_owned(), value);
            }
        };
        put("query", self.query.as_ref().map(Query::to_json));
        put("post_filter", self.post_filter.as_ref().map(Query::to_json));
        put("from", self.from.map(Value::from));
        put("size", self.size.map(Value::from));
        put("sort", (!self.sort.is_empty()).then(|| self.sort.iter().map(SortSpec::to_json).collect()));
        put("_source", (self.source_is_asked || self.source.is_off()).then(|| self.source.to_json()));
        put(
            "track_total_hits",
            self.track_total_hits.map(|track| match track {
                TrackTotalHits::Exact => true.into(),
                TrackTotalHits::Off => false.into(),
                TrackTotalHits::UpTo(limit) => limit.into(),
            }),
        );
        put("suggest", (!self.suggest.is_empty()).then(|| self.suggest.iter().map(SuggestRequest::to_json).collect()));
        put("aggregations", self.aggregations.as_ref().map(Aggregations::to_json));
        put("min_score", self.min_score.map(|score| json!(score)));
        put("version", self.version.then(|| true.into()));
        put("seq_no_primary_term", self.seq_no_primary_term.then(|| true.into()));
        put("track_scores", self.track_scores.then(|| true.into()));
        put("search_after", self.search_after.clone().map(Value::from));
        put("timeout", self.timeout.map(|timeout| format!("{}ms", timeout.as_millis()).into()));
        put("terminate_after", (self.terminate_after != 0).then(|| self.terminate_after.into()));
        put("stored_fields", self.stored_fields.as_ref().map(StoredFields::to_json));
        let column = |(field, format): &(String, Option<String>)| match format {
            Some(format) => json!({"field": field, "format": format}),
            None => json!(field),
        };
        put("docvalue_fields", (!self.docvalue_fields.is_empty()).then(|| self.docvalue_fields.iter().map(column).collect()));
        out.into()
    }
}

/// Returns the error for a key that is unsupported, unknown, or has a value of the wrong type.
fn not_taken(key: &str, node: &Node<'_>) -> Error {
    if UNSUPPORTED.contains(&key) {
        return Error::illegal_argument(format!("[{key}] is not supported in a search"));
    }
    unknown_key(key, node)
}

fn parse_search_after(node: &Node<'_>) -> Result<Vec<Value>> {
    if !node.is_array() {
        return Err(unknown_key("search_after", node));
    }
    let mut values = Vec::new();
    for item in node.items() {
        let item = item?;
        if item.is_object() || item.is_array() {
            let reason = format!(
                "Expected [VALUE_STRING] or [VALUE_NUMBER] or [VALUE_BOOLEAN] or [VALUE_NULL] but found [{}] inside search_after.",
                item.kind_name()
            );
            return Err(at(item, reason));
        }
        values.push(item.to_value()?);
    }
    if values.is_empty() { Err(Error::illegal_argument("Values must contains at least one value.")) } else { Ok(values) }
}

fn parse_docvalue_fields(node: &Node<'_>) -> Result<Vec<(String, Option<String>)>> {
    if !node.is_array() {
        return Err(unknown_key("docvalue_fields", node));
    }
    let read = |item: &Node<'_>| {
        if !item.is_object() {
            return Ok((text_of(&item.to_value()?), None));
        }
        let (mut name, mut format) = (None, None);
        for field in item.fields() {
            let (key, value) = field?;
            match key {
                "field" => name = Some(text_of(&value.to_value()?)),
                "format" => format = Some(text_of(&value.to_value()?)),
                _ => {
                    let (line, column) = value.key_place;
                    let reason = format!("[{line}:{column}] [docvalues_field] unknown field [{key}]");
                    return Err(Error::XContentParse { reason, cause: None });
                }
            }
        }
        name.map(|name| (name, format)).ok_or_else(|| Error::illegal_argument("Required [field]"))
    };
    node.items().map(|item| read(item?)).collect()
}

#[cfg(test)]
#[path = "source_tests.rs"]
mod tests;
