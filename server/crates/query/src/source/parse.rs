//! Parses the body of a search request.

use super::{Collapse, Mmr, PointInTime, Rescorer, SearchSource, Slice, TrackTotalHits};
use crate::highlight::Highlight;
use crate::query::{failed_at, parsing_at, unknown_field};
use crate::scripts::ScriptFields;
use crate::shape::shape_of;
use crate::{Aggregations, Query, SortSpec, SourceFilter, StoredFields, SuggestRequest};
use serde_json::{Map, Value};
use tandem_common::json::{self, Node, NodeValue};
use tandem_common::{Error, Result, units};

impl SearchSource {
    /// Parses the body of a search request.
    ///
    /// # Errors
    /// Invalid JSON, an unknown key, a malformed value or an unsupported feature, whichever comes
    /// first in the body.
    pub fn parse_text(body: &[u8]) -> Result<SearchSource> {
        let mut source = SearchSource {
            shape: shape_of(body),
            ..SearchSource::default()
        };
        if body.iter().all(u8::is_ascii_whitespace) {
            return Ok(source);
        }
        let (root, extra) = json::parse_partial(body);
        if let NodeValue::Broken(error) = root.value {
            return Err(*error);
        }
        if !root.is_object() {
            return Err(at(
                &root,
                format!("Expected [START_OBJECT] but found [{}]", root.kind_name()),
            ));
        }
        let late = source.take_fields(&root)?;
        match extra {
            None => late.map_or(Ok(source), Err),
            Some(Node {
                value: NodeValue::Broken(error),
                ..
            }) => Err(*error),
            Some(extra) => Err(at(
                &extra,
                format!(
                    "Unexpected token [{}] found after the main object.",
                    extra.kind_name()
                ),
            )),
        }
    }

    /// As [`SearchSource::parse_text`], for a JSON value. `null` gives the default search.
    ///
    /// # Errors
    /// As `parse_text`.
    pub fn parse(body: &Value) -> Result<SearchSource> {
        if body.is_null() {
            Ok(SearchSource::default())
        } else {
            Self::parse_text(body.to_string().as_bytes())
        }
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
        let text =
            serde_json::to_vec(fields).map_err(|error| Error::internal(error.to_string()))?;
        self.shape = self.shape.rotate_left(1) ^ shape_of(&text);
        self.take_fields(&json::parse_tree(&text)?)?
            .map_or(Ok(()), Err)
    }

    /// Parses the keys of `body`. May return a deferred error, to be reported only if there is no
    /// other error.
    fn take_fields(&mut self, body: &Node<'_>) -> Result<Option<Error>> {
        let mut late = None;
        for field in body.fields() {
            let (key, node) = field?;
            self.take(key, node, &mut late)?;
        }
        Ok(late)
    }

    pub(super) fn take(
        &mut self,
        key: &str,
        node: &Node<'_>,
        late: &mut Option<Error>,
    ) -> Result<()> {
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
            "docvalue_fields" => self.docvalue_fields = parse_fields(key, node)?,
            "fields" => self.fields = parse_fields(key, node)?,
            "search_pipeline" if !node.is_array() => self.search_pipeline = Some(node.to_value()?),
            _ if is_scalar => return self.take_scalar(key, node, late),
            "suggest" if node.is_object() => self.suggest = SuggestRequest::read(node)?,
            "highlight" if node.is_object() => self.highlight = Some(Highlight::read(node)?),
            "script_fields" if node.is_object() => self.script_fields = ScriptFields::read(node)?,
            "pit" if node.is_object() => self.pit = Some(PointInTime::read(node)?),
            "slice" if node.is_object() => self.slice = Some(Slice::read(node)?),
            "collapse" if node.is_object() => self.collapse = Some(Collapse::read(node)?),
            "rescore" => self.rescore = one_or_many(node, Rescorer::read)?,
            "indices_boost" => self.indices_boost = parse_indices_boost(node)?,
            "stats" => self.stats_groups = stats_groups(node)?,
            "aggs" | "aggregations" if node.is_object() => {
                self.aggregations =
                    Some(Aggregations::read(node)?).filter(|aggregations| !aggregations.is_empty());
            }
            "ext" if node.is_object() => self.mmr = Mmr::read_ext(node)?,
            "derived" => {
                self.derived = tandem_mapping::DerivedFields::parse(&node.to_value()?)?.into()
            }
            "ext" => {
                return Err(Error::XContentParse {
                    reason: "[ext] is not supported in a search".to_owned(),
                    cause: None,
                });
            }
            _ => return Err(unknown_key(key, node)),
        }
        Ok(())
    }

    fn take_scalar(&mut self, key: &str, node: &Node<'_>, late: &mut Option<Error>) -> Result<()> {
        let value = &node.to_value()?;
        match key {
            "from" => self.from = Some(not_negative("from", integer(node)?)?),
            "size" => self.size = Some(not_negative("size", integer(node)?)?),
            "track_total_hits" => self.take_track_total_hits(node, late)?,
            "min_score" => self.min_score = Some(float(node)?),
            "version" => self.version = node.flag()?,
            "seq_no_primary_term" => self.seq_no_primary_term = node.flag()?,
            "track_scores" => self.track_scores = node.flag()?,
            "timeout" => self.timeout = units::parse_time(&text_of(value), "timeout")?,
            "terminate_after" => self.terminate_after = i64::from(integer(node)?),
            // As in OpenSearch, only the URL parameter of this name changes the response.
            "include_named_queries_score" => {
                node.flag()?;
            }
            "verbose_pipeline" => self.verbose_pipeline = node.flag()?,
            "explain" => self.explain = node.flag()?,
            "profile" => self.profile = node.flag()?,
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
                        let cause =
                            Error::illegal_argument(format!("value must be >= 0, got {number}"));
                        *late = Some(Error::SearchPhaseFailed {
                            phase: "fetch".to_owned(),
                            cause: Box::new(cause),
                        });
                        TrackTotalHits::Off
                    }
                },
            },
        });
        Ok(())
    }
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
    if values.is_empty() {
        Err(Error::illegal_argument(
            "Values must contains at least one value.",
        ))
    } else {
        Ok(values)
    }
}

fn parse_fields(key: &str, node: &Node<'_>) -> Result<Vec<(String, Option<String>)>> {
    if !node.is_array() {
        return Err(unknown_key(key, node));
    }
    let read = |item: &Node<'_>| {
        if !item.is_object() {
            return Ok((text_of(&item.to_value()?), None));
        }
        let mut name = None;
        let mut format = None;
        for field in item.fields() {
            let (key, value) = field?;
            match key {
                "field" => name = Some(text_of(&value.to_value()?)),
                "format" => {
                    let text = string(value)?;
                    format = if value.is_null() { None } else { Some(text) };
                }
                _ => return Err(unknown_field("docvalues_field", key, value, &[])),
            }
        }
        name.map(|name| (name, format))
            .ok_or_else(|| Error::illegal_argument("Required [field]"))
    };
    node.items().map(|item| read(item?)).collect()
}

/// Parses a list of objects with one index each, or the deprecated single object.
fn parse_indices_boost(node: &Node<'_>) -> Result<Vec<(String, f32)>> {
    let boost = |(index, value): (&str, &Node<'_>)| match value.value {
        NodeValue::Number(_) => Ok((index.to_owned(), float(value)?)),
        NodeValue::Text(_) if node.is_object() => Ok((index.to_owned(), float(value)?)),
        _ => Err(at(
            value,
            format!(
                "Expected [VALUE_NUMBER] in [indices_boost] but found [{}]",
                value.kind_name()
            ),
        )),
    };
    if node.is_object() {
        return node.fields().map(|field| boost(field?)).collect();
    }
    let single = |item: &Node<'_>| {
        let mut fields = item.fields();
        match (fields.next(), fields.next()) {
            _ if !item.is_object() => Err(at(
                item,
                format!(
                    "Expected [START_OBJECT] in [null] but found [{}]",
                    item.kind_name()
                ),
            )),
            (None, _) => Err(parsing_at(
                item.close,
                "Expected [FIELD_NAME] in [indices_boost] but found [END_OBJECT]",
            )),
            (Some(only), None) => boost(only?),
            (_, Some(second)) => Err(parsing_at(
                second?.1.key_location,
                "Expected [END_OBJECT] in [indices_boost] but found [FIELD_NAME]",
            )),
        }
    };
    node.items().map(|item| single(item?)).collect()
}

/// Calls `take` with each field of the object `name`, which may have only the `known` keys. Errors
/// name the field.
pub(super) fn read_object(
    name: &str,
    node: &Node<'_>,
    known: &[&str],
    take: &mut dyn FnMut(&str, &Node<'_>) -> Result<()>,
) -> Result<()> {
    json::expect_object(name, node)?;
    for field in node.fields() {
        let (key, value) = field?;
        if !known.contains(&key) {
            return Err(unknown_field(name, key, value, known));
        }
        take(key, value).map_err(|cause| failed_at(name, key, value.close, cause))?;
    }
    Ok(())
}

pub(super) fn one_or_many<T>(node: &Node<'_>, read: fn(&Node<'_>) -> Result<T>) -> Result<Vec<T>> {
    if node.is_array() {
        node.items().map(|item| read(item?)).collect()
    } else {
        Ok(vec![read(node)?])
    }
}

pub(super) fn string(node: &Node<'_>) -> Result<String> {
    Ok(text_of(&node.to_value()?))
}

/// Parses a number. Infinities become the largest floats, because JSON could not carry them to
/// other nodes.
pub(super) fn float(node: &Node<'_>) -> Result<f32> {
    let input = string(node)?;
    let number = input.parse::<f32>().ok().filter(|number| !number.is_nan());
    number
        .map(|number| number.clamp(f32::MIN, f32::MAX))
        .ok_or(Error::NumberFormat { input })
}

fn stats_groups(node: &Node<'_>) -> Result<Vec<String>> {
    if !node.is_array() {
        return Err(unknown_key("stats", node));
    }
    node.items()
        .map(|item| Ok(text_of(&item?.to_value()?)))
        .collect()
}

fn unknown_key(key: &str, node: &Node<'_>) -> Error {
    at(
        node,
        format!("Unknown key for a {} in [{key}].", node.kind_name()),
    )
}

pub(crate) fn at(node: &Node<'_>, reason: String) -> Error {
    Error::Parsing {
        reason,
        position: Some(node.location),
        cause: None,
    }
}

pub(crate) fn text_of(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// Parses a 32-bit integer from a number or a string, truncating any fraction.
pub(super) fn integer(node: &Node<'_>) -> Result<i32> {
    let value = node.to_value()?;
    let text = text_of(&value);
    let number: f64 = text.parse().map_err(|_| Error::NumberFormat {
        input: text.clone(),
    })?;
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
            let least = i32::MIN;
            let most = i32::MAX;
            let location = json::location_text(line, column);
            Err(Error::InputCoercion {
                reason: format!(
                    "Numeric value ({text}) out of range of int ({least} - {most})\n at {location}"
                ),
            })
        }
        _ => Err(Error::illegal_argument(format!(
            "Value [{text}] is out of range for an integer"
        ))),
    }
}

/// Checks `from` or `size`.
///
/// # Errors
/// `[size] parameter cannot be negative, found [-1]`
pub(super) fn not_negative(name: &str, number: i32) -> Result<usize> {
    usize::try_from(number).map_err(|_| {
        Error::illegal_argument(format!(
            "[{name}] parameter cannot be negative, found [{number}]"
        ))
    })
}
