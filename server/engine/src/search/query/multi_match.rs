//! `multi_match`: a full-text query on several fields.

use super::field::FieldTarget;
use super::match_::{MatchOptions, build_match};
use super::match_bool_prefix::build_bool_prefix;
use super::match_phrase::build_phrase;
use super::text::fields_matching;
use super::{Built, Common, Kind, Query, QueryContext, boosted, nothing, number, parsing_at, text, texts, unsupported};
use serde_json::Value;
use tandem_common::json::Node;
use tandem_common::mapping::FieldType;
use tandem_common::settings::catalogue::QUERY_DEFAULT_FIELD;
use tandem_common::{Error, Result};
use tantivy::query::DisjunctionMaxQuery;

#[derive(Clone, Debug)]
pub(super) struct MultiMatchQuery {
    pub(super) text: Value,
    /// Names or patterns, with their boosts; empty for the default fields of the index.
    pub(super) fields: Vec<(String, f32)>,
    pub(super) kind: MultiMatchKind,
    pub(super) tie_breaker: Option<f32>,
    pub(super) options: MatchOptions,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MultiMatchKind {
    BestFields,
    MostFields,
    Phrase,
    BoolPrefix,
}

impl MultiMatchKind {
    pub(super) fn name(self) -> &'static str {
        match self {
            MultiMatchKind::BestFields => "best_fields",
            MultiMatchKind::MostFields => "most_fields",
            MultiMatchKind::Phrase => "phrase",
            MultiMatchKind::BoolPrefix => "bool_prefix",
        }
    }
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut refused = None;
    let mut query = MultiMatchQuery {
        text: Value::Null,
        fields: Vec::new(),
        kind: MultiMatchKind::BestFields,
        tie_breaker: None,
        options: MatchOptions::default(),
    };
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "query" => query.text = value.to_value()?,
            "fields" => {
                query.fields = texts("multi_match", key, value)?.iter().map(|field| field_and_boost(field)).collect::<Result<_>>()?;
            }
            "type" => {
                query.kind = match text(value)?.as_str() {
                    "best_fields" => MultiMatchKind::BestFields,
                    "most_fields" => MultiMatchKind::MostFields,
                    "phrase" => MultiMatchKind::Phrase,
                    "bool_prefix" => MultiMatchKind::BoolPrefix,
                    other @ ("cross_fields" | "phrase_prefix") => {
                        return Err(parsing_at(value.place, format!("[multi_match] type [{other}] is not supported")));
                    }
                    other => {
                        return Err(Error::parse(format!("failed to parse [multi_match] query type [{other}]. unknown type.")));
                    }
                }
            }
            "tie_breaker" => query.tie_breaker = Some(number(value)? as f32),
            _ if common.take(key, value)? => {}
            _ if query.options.take(key, value)? => {
                refused = refused.or(Some(key).filter(|key| ["slop", "cutoff_frequency"].contains(key)))
            }
            _ => return Err(unsupported("multi_match", key, value)),
        }
    }
    if query.text.is_null() {
        return Err(parsing_at(body.close, "No text specified for multi_match query"));
    }
    if let Some(key) = refused.filter(|_| query.kind == MultiMatchKind::BoolPrefix) {
        return Err(parsing_at(body.close, format!("[{key}] not allowed for type [bool_prefix]")));
    }
    common.query(Kind::MultiMatch(query))
}

pub(super) fn field_and_boost(text: &str) -> Result<(String, f32)> {
    match text.split_once('^') {
        None => Ok((text.to_owned(), 1.0)),
        Some((field, boost)) => {
            let parsed = boost.parse().map_err(|_| Error::NumberFormat { input: boost.to_owned() })?;
            Ok((field.to_owned(), parsed))
        }
    }
}

/// Returns `fields`, or `index.query.default_field` if none are given. An empty result means all fields.
pub(super) fn or_default_fields(context: &QueryContext<'_>, fields: &[(String, f32)]) -> Result<Vec<(String, f32)>> {
    if !fields.is_empty() {
        return Ok(fields.to_vec());
    }
    match QUERY_DEFAULT_FIELD.explicit(context.settings) {
        // An empty setting means no fields. The empty name matches none.
        Some(names) if names.is_empty() => Ok(vec![(String::new(), 1.0)]),
        Some(names) if names != ["*"] => names.iter().map(|name| field_and_boost(name)).collect(),
        _ => Ok(Vec::new()),
    }
}

/// Expands names and patterns to fields with boosts, and returns whether there was a pattern. Empty `fields` means all fields.
pub(super) fn expanded(context: &QueryContext<'_>, fields: &[(String, f32)]) -> Result<(Vec<(String, f32)>, bool)> {
    let mapping = context.shard.schema.mapping();
    let mut found: Vec<(String, f32)> = Vec::new();
    let mut has_patterns = fields.is_empty();
    if fields.is_empty() {
        let searchable = mapping
            .leaves()
            .iter()
            .filter(|leaf| !matches!(leaf.field_type, FieldType::Boolean | FieldType::Alias) && leaf.options().index);
        found.extend(searchable.map(|leaf| (leaf.path.to_string(), 1.0)));
    }
    for (name, boost) in fields {
        if name.contains('*') {
            has_patterns = true;
            found.extend(fields_matching(mapping, name).map(|leaf| (leaf.path.to_string(), *boost)));
        } else {
            found.push((name.clone(), *boost));
        }
    }
    if found.len() > context.clauses_max {
        let (count, limit) = (found.len(), context.clauses_max);
        return Err(Error::illegal_argument(format!("field expansion matches too many fields, limit: {limit}, got: {count}")));
    }
    Ok((found, has_patterns))
}

impl MultiMatchQuery {
    pub(super) fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let (fields, has_patterns) = expanded(context, &or_default_fields(context, &self.fields)?)?;
        let mut options = self.options.clone();
        // A pattern may match fields of unexpected types, which must not fail the query.
        options.lenient |= has_patterns;
        let mut built: Vec<Built> = Vec::new();
        for (field, boost) in &fields {
            let query = match self.kind {
                MultiMatchKind::Phrase => build_phrase(context, field, &self.text, &options)?,
                MultiMatchKind::BoolPrefix => build_bool_prefix(context, field, &self.text, &options)?,
                MultiMatchKind::BestFields | MultiMatchKind::MostFields => build_match(context, field, &self.text, &options)?,
            };
            built.push(boosted(query.unwrap_or_else(|| options.zero_terms_query()), *boost));
        }
        let adds_up = matches!(self.kind, MultiMatchKind::MostFields | MultiMatchKind::BoolPrefix);
        let tie_breaker = self.tie_breaker.unwrap_or(if adds_up { 1.0 } else { 0.0 });
        Ok(best_of(built, tie_breaker).unwrap_or_else(nothing))
    }
}

fn best_of(mut queries: Vec<Built>, tie_breaker: f32) -> Option<Built> {
    if queries.len() < 2 { queries.pop() } else { Some(Box::new(DisjunctionMaxQuery::with_tie_breaker(queries, tie_breaker))) }
}

/// Builds one query string clause for each mapped field, combined as a `dis_max` with `tie_breaker`. Returns `None` if the clause has no
/// terms in any field, so that it is left out of the query.
pub(super) fn over_fields(
    context: &QueryContext<'_>,
    fields: &[(String, f32)],
    tie_breaker: f32,
    build: impl Fn(&str) -> Result<Option<Built>>,
) -> Result<Option<Built>> {
    let mut mapped = fields.iter().filter(|(field, _)| is_mapped(context, field)).peekable();
    if mapped.peek().is_none() {
        return Ok(Some(nothing()));
    }
    let mut built = Vec::new();
    for (field, boost) in mapped {
        built.extend(build(field)?.map(|query| boosted(query, *boost)));
    }
    Ok(best_of(built, tie_breaker))
}

pub(super) fn is_mapped(context: &QueryContext<'_>, field: &str) -> bool {
    !matches!(FieldTarget::find(context, field), FieldTarget::Unmapped)
}
