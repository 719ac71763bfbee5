//! `multi_match`: a full-text query on several fields.

use super::cross_fields::build_cross_fields;
use super::dis_max::check_tie_breaker;
use super::field::FieldTarget;
use super::match_::{MatchOptions, build_match};
use super::match_bool_prefix::build_bool_prefix;
use super::match_phrase::build_phrase;
use super::match_phrase_prefix::build_phrase_prefix;
use super::to_json::{float, object, weighted, zero_terms};
use super::transparent::DisMax;
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, boosted, derived, nothing, number,
    parsing_at, text, texts, unsupported,
};
use serde_json::Value;
use std::collections::HashMap;
use tandem_common::json::{Node, java_double};
use tandem_common::settings::catalogue::QUERY_DEFAULT_FIELD;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField, Mapping};

#[derive(Clone, Debug)]
pub(super) struct MultiMatchQuery {
    pub(super) text: Value,
    /// Names or patterns, with their boosts; empty for the default fields of the index.
    pub(super) fields: Vec<(String, f32)>,
    pub(super) kind: MultiMatchKind,
    pub(super) tie_breaker: Option<f32>,
    pub(super) options: MatchOptions,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum MultiMatchKind {
    #[default]
    BestFields,
    MostFields,
    CrossFields,
    Phrase,
    PhrasePrefix,
    BoolPrefix,
}

impl MultiMatchKind {
    pub(super) fn read(value: &Node<'_>) -> Result<Self> {
        let name = text(value)?;
        let all = [
            Self::BestFields,
            Self::MostFields,
            Self::CrossFields,
            Self::Phrase,
            Self::PhrasePrefix,
            Self::BoolPrefix,
        ];
        let found = all.into_iter().find(|kind| kind.name() == name);
        found.ok_or_else(|| {
            Error::parse(format!(
                "failed to parse [multi_match] query type [{name}]. unknown type."
            ))
        })
    }

    pub(super) fn default_tie_breaker(self) -> f32 {
        if matches!(self, Self::MostFields | Self::BoolPrefix) {
            1.0
        } else {
            0.0
        }
    }

    /// Builds the query on one field. Returns `None` for a text without terms.
    pub(super) fn build(
        self,
        context: &QueryContext<'_>,
        field: &str,
        text: &Value,
        options: &MatchOptions,
    ) -> Result<Option<Built>> {
        match self {
            Self::BestFields | Self::MostFields | Self::CrossFields => {
                build_match(context, field, text, options)
            }
            Self::Phrase => build_phrase(context, field, text, options),
            Self::PhrasePrefix => build_phrase_prefix(context, field, text, options),
            Self::BoolPrefix => build_bool_prefix(context, field, text, options),
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            MultiMatchKind::BestFields => "best_fields",
            MultiMatchKind::MostFields => "most_fields",
            MultiMatchKind::CrossFields => "cross_fields",
            MultiMatchKind::Phrase => "phrase",
            MultiMatchKind::PhrasePrefix => "phrase_prefix",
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
                query.fields = texts("multi_match", key, value)?
                    .iter()
                    .map(|field| field_and_boost(field))
                    .collect::<Result<_>>()?;
                query.fields = once_each(std::mem::take(&mut query.fields), |_, later| later);
            }
            "type" => query.kind = MultiMatchKind::read(value)?,
            "tie_breaker" => query.tie_breaker = Some(number(value)? as f32),
            _ if common.take(key, value)? => {}
            _ if query.options.take(key, value)? => {
                // The Java client always sends the default slop.
                let is_refused =
                    key == "cutoff_frequency" || (key == "slop" && query.options.slop > 0);
                refused = refused.or(is_refused.then_some(key));
            }
            _ => return Err(unsupported("multi_match", key, value)),
        }
    }
    if query.text.is_null() {
        return Err(parsing_at(
            body.close,
            "No text specified for multi_match query",
        ));
    }
    if query.kind == MultiMatchKind::BoolPrefix
        && let Some(key) = refused
    {
        return Err(parsing_at(
            body.close,
            format!("[{key}] not allowed for type [bool_prefix]"),
        ));
    }
    if query.options.cutoff_frequency.is_some() && query.kind == MultiMatchKind::CrossFields {
        return Err(parsing_at(
            body.close,
            "[cutoff_frequency] is not supported for type [cross_fields]".to_owned(),
        ));
    }
    if query.options.fuzzy.fuzziness.is_some()
        && matches!(
            query.kind,
            MultiMatchKind::CrossFields | MultiMatchKind::Phrase | MultiMatchKind::PhrasePrefix
        )
    {
        return Err(parsing_at(
            body.close,
            format!("Fuzziness not allowed for type [{}]", query.kind.name()),
        ));
    }
    common.query("multi_match", query)
}

pub(super) fn field_and_boost(text: &str) -> Result<(String, f32)> {
    match text.split_once('^') {
        None => Ok((text.to_owned(), 1.0)),
        Some((field, boost)) => {
            let parsed: f32 = boost.parse().map_err(|_| Error::NumberFormat {
                input: boost.to_owned(),
            })?;
            if parsed < 0.0 {
                return Err(Error::illegal_argument(format!(
                    "negative [boost] are not allowed in [{text}], use a value between 0 and 1 to deboost"
                )));
            }
            if !parsed.is_finite() {
                return Err(Error::illegal_argument(format!(
                    "boost must be a positive float, got {}",
                    java_double(f64::from(parsed))
                )));
            }
            Ok((field.to_owned(), parsed))
        }
    }
}

/// Returns `fields`, or `index.query.default_field` if none are given. An empty result means all
/// fields.
pub(super) fn or_default_fields(
    context: &QueryContext<'_>,
    fields: &[(String, f32)],
) -> Result<Vec<(String, f32)>> {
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

/// Expands names and patterns to fields with boosts, and returns whether there was a pattern. Empty
/// `fields` means all fields. The boosts of all that match a field are multiplied. Of a name or
/// pattern that is given twice, the later one counts.
pub(super) fn expanded(
    context: &QueryContext<'_>,
    fields: &[(String, f32)],
) -> Result<(Vec<(String, f32)>, bool)> {
    let mapping = context.shard.schema.mapping();
    let mut found: Vec<(String, f32)> = Vec::new();
    let mut has_patterns = fields.is_empty();
    if fields.is_empty() {
        let searchable = mapping.leaves().iter().filter(|leaf| {
            !matches!(leaf.field_type, FieldType::Boolean | FieldType::Alias)
                && !leaf.field_type.has_dedicated_query()
                && (leaf.options().index
                    || (leaf.field_type == FieldType::Keyword && leaf.options().doc_values))
        });
        found.extend(searchable.map(|leaf| (leaf.path.to_string(), 1.0)));
    }
    for (name, boost) in once_each(fields.to_vec(), |_, later| later) {
        if name.contains('*') {
            has_patterns = true;
            found.extend(names_matching(mapping, &name).map(|found| (found.to_owned(), boost)));
        } else {
            found.push((name, boost));
        }
    }
    let found = once_each(found, |one, other| one * other);
    if found.len() > context.clauses_max {
        let count = found.len();
        let limit = context.clauses_max;
        return Err(Error::illegal_argument(format!(
            "field expansion matches too many fields, limit: {limit}, got: {count}"
        )));
    }
    Ok((found, has_patterns))
}

/// Returns the names that a pattern matches. As in OpenSearch, an alias is a field of its own,
/// unless the pattern matches its target too.
fn names_matching<'m>(mapping: &'m Mapping, pattern: &'m str) -> impl Iterator<Item = &'m str> {
    let is_matched = move |leaf: &LeafField| tandem_common::pattern::matches(pattern, &leaf.path);
    mapping
        .leaves()
        .iter()
        .filter(move |leaf| is_matched(leaf))
        .filter_map(move |leaf| {
            let target = mapping.resolve_alias(leaf)?;
            Some(if is_matched(target) {
                &*target.path
            } else {
                &*leaf.path
            })
        })
}

/// Keeps each name in its first place, with the boost that `combine` makes of all its boosts.
fn once_each(fields: Vec<(String, f32)>, combine: fn(f32, f32) -> f32) -> Vec<(String, f32)> {
    let mut places: HashMap<String, usize> = HashMap::new();
    let mut kept: Vec<(String, f32)> = Vec::new();
    for (name, boost) in fields {
        let place = *places.entry(name.clone()).or_insert(kept.len());
        match kept.get_mut(place) {
            Some((_, known)) => *known = combine(*known, boost),
            None => kept.push((name, boost)),
        }
    }
    kept
}

/// Returns the fields in which a quoted phrase is searched: those with the suffix, where they
/// exist. The boosts of two that become the same field are multiplied.
pub(super) fn with_quote_suffix(
    context: &QueryContext<'_>,
    fields: &[(String, f32)],
    suffix: Option<&str>,
) -> Vec<(String, f32)> {
    let quoted = |name: &String| {
        suffix
            .map(|suffix| format!("{name}{suffix}"))
            .filter(|quoted| is_mapped(context, quoted))
    };
    let fields = fields
        .iter()
        .map(|(name, boost)| (quoted(name).unwrap_or_else(|| name.clone()), *boost));
    once_each(fields.collect(), |one, other| one * other)
}

/// Whether any of the fields has a boost.
pub(super) fn has_boosts(fields: &[(String, f32)]) -> bool {
    fields.iter().any(|(_, boost)| *boost != 1.0)
}

impl QueryBuilder for MultiMatchQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        self.options.check_analyzer(context, "multi_match")?;
        let (fields, has_patterns) = expanded(context, &or_default_fields(context, &self.fields)?)?;
        let mut options = self.options.clone();
        // A pattern may match fields of unexpected types, which must not fail the query.
        options.lenient |= has_patterns;
        let tie_breaker = self.tie_breaker.unwrap_or(self.kind.default_tie_breaker());
        if self.tie_breaker.is_some()
            && fields
                .iter()
                .filter(|(field, _)| is_mapped(context, field))
                .count()
                > 1
        {
            check_tie_breaker(tie_breaker)?;
        }
        if self.kind == MultiMatchKind::CrossFields {
            return Ok(
                build_cross_fields(context, &fields, &self.text, &options, tie_breaker)?
                    .unwrap_or_else(nothing),
            );
        }
        if derived::names_derived(context, &fields) {
            let query = MultiMatchQuery {
                options,
                ..self.clone()
            };
            let built =
                derived::over_fields(context, &fields, tie_breaker, move |context, fields| {
                    MultiMatchQuery {
                        fields: fields.to_vec(),
                        ..query.clone()
                    }
                    .build(context)
                    .map(Some)
                });
            return Ok(built?.unwrap_or_else(nothing));
        }
        let mut built: Vec<Built> = Vec::new();
        for (field, boost) in &fields {
            let query = self.kind.build(context, field, &self.text, &options)?;
            built.push(boosted(
                query.unwrap_or_else(|| options.zero_terms_query()),
                *boost,
            ));
        }
        Ok(best_of(built, tie_breaker).unwrap_or_else(nothing))
    }

    fn has_fixed_terms(&self) -> bool {
        self.options.fuzzy.fuzziness.is_none() && !self.kind.name().ends_with("prefix")
    }

    fn to_json(&self, boost: f32) -> Value {
        let options = &self.options;
        let fields = [
            ("query", Some(self.text.clone())),
            ("fields", Some(weighted(&self.fields))),
            ("type", Some(self.kind.name().into())),
            (
                "operator",
                Some(if options.all_words { "AND" } else { "OR" }.into()),
            ),
            ("analyzer", options.analyzer.clone().map(Value::from)),
            ("slop", Some(options.slop.into())),
            (
                "fuzziness",
                options
                    .fuzzy
                    .fuzziness
                    .map(|fuzziness| fuzziness.shown().into()),
            ),
            ("prefix_length", Some(options.fuzzy.prefix_length.into())),
            ("max_expansions", Some(options.fuzzy.expansions_max.into())),
            (
                "minimum_should_match",
                options
                    .minimum_should_match
                    .as_ref()
                    .map(|minimum| minimum.0.clone().into()),
            ),
            ("tie_breaker", self.tie_breaker.map(float)),
            ("lenient", options.lenient.then(|| true.into())),
            ("zero_terms_query", zero_terms(options)),
            (
                "auto_generate_synonyms_phrase_query",
                Some((!options.splits_synonym_phrases).into()),
            ),
            (
                "fuzzy_transpositions",
                Some(options.fuzzy.transpositions.into()),
            ),
        ];
        object(fields, boost)
    }
}

pub(super) fn best_of(mut queries: Vec<Built>, tie_breaker: f32) -> Option<Built> {
    if queries.len() < 2 {
        queries.pop()
    } else {
        Some(DisMax::of(queries, tie_breaker))
    }
}

/// Builds one query string clause for each mapped field, combined as a `dis_max` with
/// `tie_breaker`. Returns `None` if the clause has no terms in any field, so that it is left out of
/// the query.
pub(super) fn over_fields(
    context: &QueryContext<'_>,
    fields: &[(String, f32)],
    tie_breaker: f32,
    build: impl Fn(&str) -> Result<Option<Built>>,
) -> Result<Option<Built>> {
    let mut mapped = fields
        .iter()
        .filter(|(field, _)| is_mapped(context, field))
        .peekable();
    // Beyond the clause limit the whole query fails in the end. A lenient one would first try each
    // of its words on each field.
    if mapped.peek().is_none() || context.has_too_many_leaves() {
        return Ok(Some(nothing()));
    }
    let mut built = Vec::new();
    for (field, boost) in mapped {
        built.extend(build(field)?.map(|query| boosted(query, *boost)));
    }
    if built.len() > 1 {
        check_tie_breaker(tie_breaker)?;
    }
    Ok(best_of(built, tie_breaker))
}

pub(super) fn is_mapped(context: &QueryContext<'_>, field: &str) -> bool {
    !matches!(FieldTarget::find(context, field), FieldTarget::Unmapped)
}
