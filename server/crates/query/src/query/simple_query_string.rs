//! `simple_query_string`: the simplified query syntax over one or several fields, whose scores are
//! summed.

use super::excluded::excluded;
use super::fuzzy::{Fuzziness, FuzzyOptions};
use super::fuzzy_query::FuzzyQuery;
use super::match_::{MatchOptions, build_match, is_and_operator, is_text};
use super::match_bool_prefix::build_analyzed_prefix;
use super::match_phrase::build_phrase;
use super::minimum_should_match::MinimumShouldMatch;
use super::multi_match::{
    expanded, field_and_boost, has_boosts, or_default_fields, over_fields, with_quote_suffix,
};
use super::pattern::{PatternKind, PatternQuery};
use super::simple_syntax::{Flags, Join, Part, Token, parse_simple};
use super::text::{normalized_for, words};
use super::to_json::{object, weighted};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, constant, derived, everything, flag, nothing,
    parsing_at, text as shown, texts, unsupported,
};
use serde_json::Value;
use tandem_common::json::{Node, NodeValue};
use tandem_common::{Error, Result};
use tantivy::query::{BooleanQuery, Occur};

#[derive(Clone, Debug)]
pub(super) struct SimpleQueryStringQuery {
    pub(super) text: String,
    /// Names or patterns, with their boosts; empty for the default fields of the index.
    pub(super) fields: Vec<(String, f32)>,
    pub(super) flags: Flags,
    pub(super) all_words: bool,
    pub(super) lenient: Option<bool>,
    pub(super) analyzer: Option<String>,
    /// The suffix appended to field names for quoted phrases.
    pub(super) quote_field_suffix: Option<String>,
    pub(super) minimum_should_match: Option<MinimumShouldMatch>,
    pub(super) splits_synonym_phrases: bool,
    pub(super) fuzzy: FuzzyOptions,
    analyze_wildcard: bool,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let name = "simple_query_string";
    let mut common = Common::new();
    let mut text = None;
    let mut query = SimpleQueryStringQuery {
        text: String::new(),
        fields: Vec::new(),
        flags: Flags::ALL,
        all_words: false,
        lenient: None,
        analyzer: None,
        quote_field_suffix: None,
        minimum_should_match: None,
        splits_synonym_phrases: false,
        fuzzy: FuzzyOptions::default(),
        analyze_wildcard: false,
    };
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "fields" if value.is_array() => {
                query.fields = texts(name, key, value)?
                    .iter()
                    .map(|field| field_and_boost(field))
                    .collect::<Result<_>>()?;
            }
            _ if value.is_object() || value.is_array() => {
                return Err(unsupported(name, key, value));
            }
            "query" => text = Some(shown(value)?),
            "flags" => query.flags = read_flags(value)?,
            "default_operator" => query.all_words = is_and_operator(value)?,
            "lenient" => query.lenient = Some(flag(value)?),
            "analyzer" => query.analyzer = Some(shown(value)?),
            "quote_field_suffix" => query.quote_field_suffix = Some(shown(value)?),
            "minimum_should_match" => {
                query.minimum_should_match = Some(MinimumShouldMatch(shown(value)?))
            }
            "fuzzy_prefix_length" => {
                query.fuzzy.take("prefix_length", value)?;
            }
            "fuzzy_max_expansions" => {
                query.fuzzy.take("max_expansions", value)?;
            }
            "fuzzy_transpositions" => {
                query.fuzzy.take(key, value)?;
            }
            "analyze_wildcard" => query.analyze_wildcard = flag(value)?,
            "auto_generate_synonyms_phrase_query" => query.splits_synonym_phrases = !flag(value)?,
            _ if common.take(key, value)? => {}
            _ => {
                return Err(parsing_at(
                    value.location,
                    format!("[{name}] unsupported field [{key}]"),
                ));
            }
        }
    }
    query.text =
        text.ok_or_else(|| parsing_at(body.close, format!("[{name}] query text missing")))?;
    common.query("simple_query_string", query)
}

fn read_flags(value: &Node<'_>) -> Result<Flags> {
    if let NodeValue::Number(_) = value.value {
        return super::whole(value).map(Flags);
    }
    Flags::parse(&shown(value)?).map_err(|name| {
        Error::illegal_argument(format!("Unknown simple_query_string flag [{name}]"))
    })
}

impl QueryBuilder for SimpleQueryStringQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        if let Some(analyzer) = &self.analyzer {
            words(context, "simple_query_string", analyzer, "")?;
        }
        if self.text.trim() == "*" {
            return Ok(everything());
        }
        let usual = if self.all_words { Join::All } else { Join::Any };
        let fields = or_default_fields(context, &self.fields)?;
        let every = fields.is_empty() || fields.iter().any(|(field, _)| field == "*");
        let asked = if every && !has_boosts(&fields) {
            &[]
        } else {
            fields.as_slice()
        };
        let (fields, has_patterns) = expanded(context, asked)?;
        let builder = Builder {
            context,
            query: self,
            lenient: self.lenient.unwrap_or(every),
            has_patterns,
            fields,
        };
        let Some(part) = parse_simple(
            &self.text,
            self.flags,
            usual,
            context.clauses_max,
            &|token| builder.token(&token),
        )?
        else {
            return Ok(nothing());
        };
        let built = builder.part(part)?;
        match &self.minimum_should_match {
            Some(minimum) => minimum.apply(built),
            None => Ok(built),
        }
    }

    fn has_fixed_terms(&self) -> bool {
        !self.text.contains(super::query_string::EXPANDING)
    }

    fn to_json(&self, boost: f32) -> Value {
        let fields = [
            ("query", Some(self.text.clone().into())),
            (
                "fields",
                (!self.fields.is_empty()).then(|| weighted(&self.fields)),
            ),
            ("analyzer", self.analyzer.clone().map(Value::from)),
            ("flags", Some(self.flags.0.into())),
            (
                "default_operator",
                Some(if self.all_words { "and" } else { "or" }.into()),
            ),
            ("lenient", self.lenient.map(Value::from)),
            ("analyze_wildcard", Some(false.into())),
            (
                "quote_field_suffix",
                self.quote_field_suffix.clone().map(Value::from),
            ),
            (
                "minimum_should_match",
                self.minimum_should_match
                    .as_ref()
                    .map(|minimum| minimum.0.clone().into()),
            ),
            (
                "auto_generate_synonyms_phrase_query",
                Some((!self.splits_synonym_phrases).into()),
            ),
            ("fuzzy_prefix_length", Some(self.fuzzy.prefix_length.into())),
            (
                "fuzzy_max_expansions",
                Some(self.fuzzy.expansions_max.into()),
            ),
            (
                "fuzzy_transpositions",
                Some(self.fuzzy.transpositions.into()),
            ),
        ];
        object(fields, boost)
    }
}

struct Builder<'b> {
    context: &'b QueryContext<'b>,
    query: &'b SimpleQueryStringQuery,
    lenient: bool,
    has_patterns: bool,
    fields: Vec<(String, f32)>,
}

impl Builder<'_> {
    fn part(&self, part: Part<Built>) -> Result<Built> {
        let clauses = match part {
            Part::Leaf(built) => return Ok(built),
            Part::Not(inner) => vec![
                (Occur::MustNot, excluded(self.part(*inner)?)),
                (Occur::Should, constant(everything())),
            ],
            Part::Group(parts, _) => {
                let mut clauses = Vec::with_capacity(parts.len());
                for (join, part) in parts {
                    clauses.push((
                        if join == Join::All {
                            Occur::Must
                        } else {
                            Occur::Should
                        },
                        self.part(part)?,
                    ));
                }
                clauses
            }
        };
        let wanted = usize::from(clauses.iter().all(|(occur, _)| *occur != Occur::Must));
        Ok(Box::new(BooleanQuery::with_minimum_required_clauses(
            clauses, wanted,
        )))
    }

    fn token(&self, token: &Token) -> Result<Option<Built>> {
        if derived::names_derived(self.context, &self.fields) {
            let tie_breaker = if matches!(token, Token::Phrase(..)) {
                0.0
            } else {
                1.0
            };
            let query = self.query.clone();
            let token = token.clone();
            let lenient = self.lenient;
            let has_patterns = self.has_patterns;
            return derived::over_fields(
                self.context,
                &self.fields,
                tie_breaker,
                move |context, fields| {
                    Builder {
                        context,
                        query: &query,
                        lenient,
                        has_patterns,
                        fields: fields.to_vec(),
                    }
                    .token(&token)
                },
            );
        }
        match token {
            Token::Words(text) => self.over_fields(1.0, |field| {
                build_match(self.context, field, &text.as_str().into(), &self.options())
            }),
            Token::Phrase(text, slop) => {
                let options = MatchOptions {
                    slop: *slop,
                    ..self.options()
                };
                let fields = with_quote_suffix(
                    self.context,
                    &self.fields,
                    self.query.quote_field_suffix.as_deref(),
                );
                Builder { fields, ..*self }.over_fields(0.0, |field| {
                    build_phrase(self.context, field, &text.as_str().into(), &options)
                })
            }
            Token::Prefix(text) => self.over_fields(1.0, |field| {
                if self.query.analyze_wildcard && is_text(self.context, field) {
                    let built = build_analyzed_prefix(
                        self.context,
                        field,
                        &text.as_str().into(),
                        &self.options(),
                    )?;
                    return Ok(Some(built.unwrap_or_else(nothing)));
                }
                let value = self.normalized(field, text);
                PatternQuery::new(field, value, PatternKind::Prefix)
                    .build(self.context)
                    .map(Some)
            }),
            Token::Fuzzy(text, edits) => {
                self.over_fields(1.0, |field| self.fuzzy(field, text, *edits).map(Some))
            }
        }
    }

    fn options(&self) -> MatchOptions {
        MatchOptions {
            all_words: self.query.all_words,
            analyzer: self.query.analyzer.clone(),
            lenient: self.lenient || self.has_patterns,
            splits_synonym_phrases: self.query.splits_synonym_phrases,
            ..MatchOptions::default()
        }
    }

    fn normalized(&self, field: &str, text: &str) -> String {
        normalized_for(self.context, field, self.query.analyzer.as_deref(), text)
    }

    fn fuzzy(&self, field: &str, text: &str, edits: u8) -> Result<Built> {
        let options = FuzzyOptions {
            fuzziness: Some(Fuzziness::Edits(edits)),
            ..self.query.fuzzy
        };
        FuzzyQuery::new(field, self.normalized(field, text), options).build(self.context)
    }

    fn over_fields(
        &self,
        tie_breaker: f32,
        build: impl Fn(&str) -> Result<Option<Built>>,
    ) -> Result<Option<Built>> {
        over_fields(
            self.context,
            &self.fields,
            tie_breaker,
            |field| match build(field) {
                // A value that is invalid for the field matches nothing.
                Err(_) if self.lenient || self.has_patterns => Ok(Some(nothing())),
                built => built,
            },
        )
    }
}
