//! `query_string` and the URL parameter `q`: Lucene's query syntax over one or several fields.

use super::automaton::RegexpOptions;
use super::cross_fields::build_cross_fields;
use super::excluded::excluded;
use super::field::FieldTarget;
use super::flat_object::takes_patterns;
use super::fuzzy::{Fuzziness, FuzzyOptions};
use super::fuzzy_query::FuzzyQuery;
use super::match_::{MatchOptions, is_and_operator, is_text, leaf_of, takes_analyzer};
use super::match_bool_prefix::build_analyzed_prefix;
use super::match_phrase::build_phrase;
use super::minimum_should_match::MinimumShouldMatch;
use super::multi_match::{
    MultiMatchKind, expanded, field_and_boost, has_boosts, is_mapped, or_default_fields,
    over_fields, with_quote_suffix,
};
use super::pattern::{PatternKind, PatternQuery};
use super::query_syntax::{Clause, Node, Occurs, Syntax, escaped, parse_syntax, prefix_of};
use super::range::RangeQuery;
use super::regexp::check_regexp_length;
use super::rewrite::Rewrite;
use super::text::{boolean_clauses, normalized_for};
use super::to_json::{float, object, weighted};
use super::transparent::{Boosted, Constant};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, boosted, everything, exists, flag, nothing,
    number, parsing_at, text as shown, texts, unsupported,
};
use serde_json::Value;
use tandem_common::settings::catalogue::QUERY_STRING_LENIENT;
use tandem_common::{Error, Result, json};
use tandem_mapping::FieldType;
use tandem_mapping::field_types::parse_zone;
use tantivy::query::{BooleanQuery, Occur};

/// The characters of fuzzy terms and patterns, whose expansion depends on the index.
pub(super) const EXPANDING: [char; 4] = ['~', '*', '?', '/'];

#[derive(Clone, Debug, Default)]
pub(super) struct QueryStringQuery {
    pub(super) text: String,
    /// Names or patterns, with their boosts; empty for the default fields of the index.
    pub(super) fields: Vec<(String, f32)>,
    /// Whether `fields` is the `default_field`, which counts as if each clause named it.
    has_default_field: bool,
    pub(super) all_words: bool,
    pub(super) lenient: Option<bool>,
    pub(super) analyzer: Option<String>,
    pub(super) phrase_slop: u32,
    pub(super) tie_breaker: f32,
    pub(super) minimum_should_match: Option<MinimumShouldMatch>,
    pub(super) escape: bool,
    pub(super) enable_position_increments: bool,
    pub(super) splits_synonym_phrases: bool,
    pub(super) fuzzy: FuzzyOptions,
    allow_leading_wildcard: bool,
    analyze_wildcard: bool,
    rewrite: Option<Rewrite>,
    pub(super) kind: MultiMatchKind,
    regexp: RegexpOptions,
    quote_analyzer: Option<String>,
    quote_field_suffix: Option<String>,
    time_zone: Option<String>,
}

pub(super) fn parse(body: &json::Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut text = None;
    let mut tie_breaker = None;
    let mut query = QueryStringQuery {
        enable_position_increments: true,
        allow_leading_wildcard: true,
        ..QueryStringQuery::default()
    };
    for field in body.fields() {
        let (key, value) = field?;
        if (value.is_object() || value.is_array()) && key != "fields" {
            return Err(unsupported("query_string", key, value));
        }
        match key {
            "query" => text = Some(shown(value)?),
            "default_field" => {
                (query.fields, query.has_default_field) = (vec![(shown(value)?, 1.0)], true)
            }
            "fields" => {
                if !value.is_array() {
                    return Err(unsupported("query_string", key, value));
                }
                query.fields = texts("query_string", key, value)?
                    .iter()
                    .map(|field| field_and_boost(field))
                    .collect::<Result<_>>()?;
            }
            "default_operator" => query.all_words = is_and_operator(value)?,
            "lenient" => query.lenient = Some(flag(value)?),
            "analyzer" => query.analyzer = Some(shown(value)?),
            "phrase_slop" => query.phrase_slop = u32::try_from(super::whole(value)?).unwrap_or(0),
            "tie_breaker" => tie_breaker = Some(number(value)? as f32),
            "type" => query.kind = MultiMatchKind::read(value)?,
            "quote_analyzer" => query.quote_analyzer = Some(shown(value)?),
            "quote_field_suffix" => query.quote_field_suffix = Some(shown(value)?),
            "time_zone" => drop(
                parse_zone(query.time_zone.insert(shown(value)?))
                    .map_err(|cause| Error::illegal_argument(cause.to_string()))?,
            ),
            "max_determinized_states" => {
                query.regexp.states_max = usize::try_from(super::whole(value)?).unwrap_or(0)
            }
            "minimum_should_match" => {
                query.minimum_should_match = Some(MinimumShouldMatch(shown(value)?))
            }
            "escape" => query.escape = flag(value)?,
            "enable_position_increments" => query.enable_position_increments = flag(value)?,
            "allow_leading_wildcard" => query.allow_leading_wildcard = flag(value)?,
            "analyze_wildcard" => query.analyze_wildcard = flag(value)?,
            "rewrite" => query.rewrite = Rewrite::read(value)?,
            "fuzzy_prefix_length" => {
                query.fuzzy.take("prefix_length", value)?;
            }
            "fuzzy_max_expansions" => {
                query.fuzzy.take("max_expansions", value)?;
            }
            "fuzziness" | "fuzzy_transpositions" | "fuzzy_rewrite" => {
                query.fuzzy.take(key, value)?;
            }
            "auto_generate_synonyms_phrase_query" => query.splits_synonym_phrases = !flag(value)?,
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported("query_string", key, value)),
        }
    }
    query.text = text
        .ok_or_else(|| parsing_at(body.close, "[query_string] must be provided with a [query]"))?;
    query.tie_breaker = tie_breaker.unwrap_or(query.kind.default_tie_breaker());
    common.query("query_string", query)
}

impl QueryBuilder for QueryStringQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        for (option, analyzer) in [
            ("analyzer", &self.analyzer),
            ("quote_analyzer", &self.quote_analyzer),
        ] {
            if let Some(name) = analyzer
                .as_ref()
                .filter(|name| context.shard.analysis.analyzer(name).is_none())
            {
                return Err(context
                    .query_shard(format!("[query_string] {option} [{name}] not found"), None));
            }
        }
        let text = self.text.as_str();
        if text.trim().is_empty() {
            return Ok(nothing());
        }
        let failed = |reason: String| {
            context.query_shard(
                format!("Failed to parse query [{}]", self.text),
                Some(Box::new(Error::QuerySyntax { reason })),
            )
        };
        let escaped = self.escape.then(|| escaped(text));
        let fields = or_default_fields(context, &self.fields)?;
        let every = fields.is_empty() || fields.iter().any(|(field, _)| field == "*");
        let default_field = if every {
            Some("*")
        } else if self.has_default_field {
            fields.first().map(|(field, _)| field.as_str())
        } else {
            None
        };
        let clauses = parse_syntax(
            escaped.as_deref().unwrap_or(text),
            self.all_words,
            default_field,
        )
        .map_err(|Syntax(detail)| failed(format!("Cannot parse '{text}': {detail}")))?;
        let lenient = self
            .lenient
            .unwrap_or_else(|| every || QUERY_STRING_LENIENT.get(context.settings));
        let fields = if every && !has_boosts(&fields) {
            Vec::new()
        } else {
            fields
        };
        let builder = Builder {
            context,
            query: self,
            lenient,
        };
        let built = builder
            .clauses(&clauses, &fields)
            .map_err(|error| match error {
                Error::TooManyClauses { .. } => failed(format!(
                    "Cannot parse '{}': too many boolean clauses",
                    self.text
                )),
                Error::QuerySyntax { reason } => {
                    failed(format!("Cannot parse '{}': {reason}", self.text))
                }
                error => error,
            })?;
        match (built, &self.minimum_should_match) {
            (None, _) => Ok(nothing()),
            (Some(built), None) => Ok(built),
            (Some(built), Some(minimum)) => with_minimum(built, minimum),
        }
    }

    fn has_fixed_terms(&self) -> bool {
        !self.text.contains(EXPANDING)
    }

    fn to_json(&self, boost: f32) -> Value {
        let fields = [
            ("query", Some(self.text.clone().into())),
            ("fields", Some(weighted(&self.fields))),
            ("type", Some("best_fields".into())),
            (
                "tie_breaker",
                (self.tie_breaker != 0.0).then(|| float(self.tie_breaker)),
            ),
            (
                "default_operator",
                Some(if self.all_words { "and" } else { "or" }.into()),
            ),
            ("analyzer", self.analyzer.clone().map(Value::from)),
            ("max_determinized_states", Some(10_000.into())),
            (
                "enable_position_increments",
                Some(self.enable_position_increments.into()),
            ),
            ("fuzziness", Some("AUTO".into())),
            ("fuzzy_prefix_length", Some(self.fuzzy.prefix_length.into())),
            (
                "fuzzy_max_expansions",
                Some(self.fuzzy.expansions_max.into()),
            ),
            ("phrase_slop", Some(self.phrase_slop.into())),
            (
                "minimum_should_match",
                self.minimum_should_match
                    .as_ref()
                    .map(|minimum| minimum.0.clone().into()),
            ),
            ("lenient", self.lenient.map(Value::from)),
            ("escape", Some(self.escape.into())),
            (
                "auto_generate_synonyms_phrase_query",
                Some((!self.splits_synonym_phrases).into()),
            ),
            (
                "fuzzy_transpositions",
                Some(self.fuzzy.transpositions.into()),
            ),
        ];
        object(fields, boost)
    }
}

/// Applies `minimum_should_match` to the outermost boolean query, looking through boost wrappers.
fn with_minimum(query: Built, minimum: &MinimumShouldMatch) -> Result<Built> {
    match query.downcast_ref::<Boosted>() {
        Some(outer) => Ok(boosted(
            with_minimum(outer.inner.box_clone(), minimum)?,
            outer.boost,
        )),
        None => minimum.apply(query),
    }
}

/// Reads what follows the `~` of a term. A number is rounded down, and counts as 2 at most.
fn fuzziness_of(text: &str) -> Result<Fuzziness> {
    match text.parse::<f32>() {
        Ok(edits) => Ok(Fuzziness::Edits((edits as u8).min(2))),
        Err(_) if text.eq_ignore_ascii_case("auto") => Ok(Fuzziness::AUTO),
        Err(_) => Err(Error::NumberFormat {
            input: text.to_uppercase(),
        }),
    }
}

struct Builder<'b> {
    context: &'b QueryContext<'b>,
    query: &'b QueryStringQuery,
    lenient: bool,
}

impl Builder<'_> {
    /// Returns `None` if no clause has terms.
    fn clauses(&self, clauses: &[Clause], fields: &[(String, f32)]) -> Result<Option<Built>> {
        self.context.check_clauses(clauses.len())?;
        let mut built = Vec::new();
        let mut starts_plain = false;
        for (number, clause) in clauses.iter().enumerate() {
            let query = self.node(&clause.node, fields)?;
            starts_plain |= number == 0 && query.is_some() && !clause.has_modifier;
            // Terms that were analyzed together count separately towards `minimum_should_match`.
            let is_counted = self.query.minimum_should_match.is_some()
                && matches!(&clause.node, Node::Words(text) if text.contains(' '));
            let counted_words = if is_counted {
                query.as_deref().and_then(boolean_clauses)
            } else {
                None
            };
            match counted_words {
                Some(words) => clause.add_to(&mut built, words.into_iter().map(|(_, word)| word)),
                None => clause.add_to(&mut built, query),
            }
        }
        if built.is_empty() || (built.len() == 1 && starts_plain) {
            return Ok(built.pop().map(|(_, only)| only));
        }
        if built.iter().all(|(occurs, _)| *occurs == Occurs::Not) {
            built.push((Occurs::Must, Constant::of(everything(), 0.0)));
        }
        let wanted = usize::from(built.iter().all(|(occurs, _)| *occurs != Occurs::Must));
        let built = built.into_iter().map(|(occurs, query)| match occurs {
            Occurs::May => (Occur::Should, query),
            Occurs::Must => (Occur::Must, query),
            Occurs::Not => (Occur::MustNot, excluded(query)),
        });
        Ok(Some(Box::new(BooleanQuery::with_minimum_required_clauses(
            built.collect(),
            wanted,
        ))))
    }

    fn node(&self, node: &Node, fields: &[(String, f32)]) -> Result<Option<Built>> {
        let is_leaf = !matches!(
            node,
            Node::All | Node::Group(_) | Node::In(..) | Node::Boosted(..) | Node::Exists(_)
        );
        let is_cross_fields =
            matches!(node, Node::Words(_)) && self.query.kind == MultiMatchKind::CrossFields;
        if is_leaf && !is_cross_fields && super::derived::names_derived(self.context, fields) {
            let query = self.query.clone();
            let node = node.clone();
            let lenient = self.lenient;
            return super::derived::over_fields(
                self.context,
                fields,
                self.query.tie_breaker,
                move |context, fields| {
                    Builder {
                        context,
                        query: &query,
                        lenient,
                    }
                    .node(&node, fields)
                },
            );
        }
        match node {
            Node::Exists(field) if self.context.derived_field(field).is_some() => {
                self.node(&Node::Pattern("*".to_owned()), &[(field.clone(), 1.0)])
            }
            Node::All => Ok(Some(super::constant(everything()))),
            Node::Group(clauses) => self.clauses(clauses, fields),
            Node::In(field, inner) => self.node(inner, &[(field.clone(), 1.0)]),
            Node::Boosted(inner, boost) => Ok(self
                .node(inner, fields)?
                .map(|query| boosted(query, *boost))),
            Node::Exists(field) => exists::ExistsQuery::of(field).build(self.context).map(Some),
            Node::Words(text) if self.query.kind == MultiMatchKind::CrossFields => {
                build_cross_fields(
                    self.context,
                    &self.resolve(fields)?,
                    &text.as_str().into(),
                    &self.options(),
                    self.query.tie_breaker,
                )
            }
            Node::Words(text) => self.over_fields(fields, |field| self.words(field, text)),
            Node::Fuzzy(text, given) => {
                let fuzziness = given
                    .as_deref()
                    .map(fuzziness_of)
                    .transpose()?
                    .or(self.query.fuzzy.fuzziness)
                    .or(Some(Fuzziness::AUTO));
                let options = FuzzyOptions {
                    fuzziness,
                    ..self.query.fuzzy
                };
                self.over_fields(fields, |field| {
                    FuzzyQuery::new(field, self.normalized(field, text), options)
                        .build(self.context)
                        .map(Some)
                })
            }
            Node::Phrase(text, slop) => {
                self.phrase(text, slop.unwrap_or(self.query.phrase_slop), fields)
            }
            Node::Regexp(pattern) => {
                check_regexp_length(self.context, pattern, "[query_string]")?;
                self.over_fields(fields, |field| {
                    if !takes_patterns(&FieldTarget::find(self.context, field)) {
                        return Ok(Some(nothing()));
                    }
                    self.multi_term(field, pattern, PatternKind::Regexp(self.query.regexp))
                })
            }
            Node::Pattern(pattern) => self.pattern(pattern, fields),
            Node::Range { lower, upper } => self.over_fields(fields, |field| {
                let bound = |bound: &Option<(String, bool)>| match bound {
                    Some((text, included)) if takes_analyzer(self.context, field) => {
                        (Some(self.normalized(field, text).into()), *included)
                    }
                    Some((text, included)) => (Some(Value::from(text.as_str())), *included),
                    None => (None, true),
                };
                self.range(field, bound(lower), bound(upper))
            }),
        }
    }

    fn words(&self, field: &str, text: &str) -> Result<Option<Built>> {
        if self.query.time_zone.is_some()
            && leaf_of(self.context, field).is_some_and(|leaf| {
                matches!(leaf.field_type, FieldType::Date | FieldType::DateNanos)
            })
        {
            return self.range(field, (Some(text.into()), true), (Some(text.into()), true));
        }
        self.query
            .kind
            .build(self.context, field, &text.into(), &self.options())
    }

    fn range(
        &self,
        field: &str,
        lower: (Option<Value>, bool),
        upper: (Option<Value>, bool),
    ) -> Result<Option<Built>> {
        RangeQuery {
            time_zone: self.query.time_zone.clone(),
            ..RangeQuery::between(field, lower, upper)
        }
        .build(self.context)
        .map(Some)
    }

    fn pattern(&self, pattern: &str, fields: &[(String, f32)]) -> Result<Option<Built>> {
        if pattern == "*" {
            let exists = |field: &str| exists::ExistsQuery::of(field).build(self.context).map(Some);
            return if fields.is_empty() {
                Ok(Some(super::constant(everything())))
            } else {
                self.over_fields(fields, exists)
            };
        }
        if !self.query.allow_leading_wildcard
            && pattern.starts_with(['*', '?'])
            && expanded(self.context, fields)?
                .0
                .iter()
                .any(|(field, _)| is_mapped(self.context, field))
        {
            return Err(Error::QuerySyntax {
                reason: "'*' or '?' not allowed as first character in WildcardQuery".to_owned(),
            });
        }
        let prefix = prefix_of(pattern);
        self.over_fields(fields, |field| match prefix.as_deref() {
            Some(prefix) if self.query.analyze_wildcard && is_text(self.context, field) => {
                build_analyzed_prefix(self.context, field, &prefix.into(), &self.options())
            }
            Some(prefix) => self.multi_term(field, prefix, PatternKind::Prefix),
            None => self.multi_term(field, pattern, PatternKind::Wildcard),
        })
    }

    fn multi_term(&self, field: &str, pattern: &str, kind: PatternKind) -> Result<Option<Built>> {
        // A prefix of a keyword is not analyzed.
        let is_literal = matches!(kind, PatternKind::Prefix) && !is_text(self.context, field);
        let pattern = if is_literal {
            pattern.to_owned()
        } else {
            kind.normalize(pattern, |text| self.normalized(field, text))
        };
        PatternQuery {
            rewrite: self.query.rewrite,
            ..PatternQuery::new(field, pattern, kind)
        }
        .build(self.context)
        .map(Some)
    }

    fn normalized(&self, field: &str, text: &str) -> String {
        normalized_for(self.context, field, self.query.analyzer.as_deref(), text)
    }

    fn phrase(&self, text: &str, slop: u32, fields: &[(String, f32)]) -> Result<Option<Built>> {
        let analyzer = self
            .query
            .quote_analyzer
            .as_ref()
            .or(self.query.analyzer.as_ref())
            .cloned();
        let options = MatchOptions {
            slop,
            analyzer,
            ..self.options()
        };
        let quoted = with_quote_suffix(
            self.context,
            &self.resolve(fields)?,
            self.query.quote_field_suffix.as_deref(),
        );
        self.over_resolved(fields, &quoted, |field| {
            build_phrase(self.context, field, &text.into(), &options)
        })
    }

    fn options(&self) -> MatchOptions {
        MatchOptions {
            all_words: self.query.all_words,
            analyzer: self.query.analyzer.clone(),
            lenient: self.lenient,
            ignores_position_increments: !self.query.enable_position_increments,
            splits_synonym_phrases: self.query.splits_synonym_phrases,
            ..MatchOptions::default()
        }
    }

    /// Expands the patterns among field names.
    fn resolve(&self, fields: &[(String, f32)]) -> Result<Vec<(String, f32)>> {
        let (mut found, _) = expanded(self.context, fields)?;
        let mapping = self.context.shard.schema.mapping();
        let is_implied = |name: &str| {
            mapping
                .field(name)
                .is_some_and(|(_, leaf)| leaf.field_type.is_implied())
        };
        // Implicit subfields are searched only when named explicitly.
        found
            .retain(|(name, _)| !is_implied(name) || fields.iter().any(|(asked, _)| asked == name));
        Ok(found)
    }

    /// Builds a query for each field and combines them as a `dis_max`.
    fn over_fields(
        &self,
        fields: &[(String, f32)],
        build: impl Fn(&str) -> Result<Option<Built>>,
    ) -> Result<Option<Built>> {
        self.over_resolved(fields, &self.resolve(fields)?, build)
    }

    /// Like [`Self::over_fields`], with the fields that the `named` ones stand for.
    fn over_resolved(
        &self,
        named: &[(String, f32)],
        resolved: &[(String, f32)],
        build: impl Fn(&str) -> Result<Option<Built>>,
    ) -> Result<Option<Built>> {
        let is_single = matches!(named, [(name, _)] if !name.contains('*'));
        over_fields(
            self.context,
            resolved,
            self.query.tie_breaker,
            |field| match build(field) {
                // A value that is invalid for the field matches nothing.
                Err(error)
                    if self.lenient || !(is_single || matches!(error, Error::Named { .. })) =>
                {
                    Ok(Some(nothing()))
                }
                built => built,
            },
        )
    }
}
