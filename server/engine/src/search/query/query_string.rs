//! `query_string` and the URL parameter `q`: Lucene's query syntax over one or several fields.

use super::excluded::excluded;
use super::fuzzy::{Fuzziness, FuzzyOptions};
use super::match_::{MatchOptions, build_match, is_and_operator, is_text};
use super::match_bool_prefix::build_bool_prefix;
use super::match_phrase::build_phrase;
use super::minimum_should_match::MinimumShouldMatch;
use super::multi_match::{expanded, field_and_boost, is_mapped, or_default_fields, over_fields};
use super::pattern::{PatternKind, PatternQuery};
use super::query_syntax::{Clause, Node, Occurs, Syntax, escaped, parse_syntax, prefix_of};
use super::range::RangeQuery;
use super::rewrite::Rewrite;
use super::text::boolean_clauses;
use super::transparent::{Boosted, Constant};
use super::{
    Built, Common, Kind, Query, QueryContext, boosted, everything, exists, flag, nothing, number, parsing_at, text as shown, texts,
    unsupported,
};
use serde_json::Value;
use tandem_common::json;
use tandem_common::settings::catalogue::QUERY_STRING_LENIENT;
use tandem_common::{Error, Result};
use tantivy::query::{BooleanQuery, Occur};

#[derive(Clone, Debug)]
pub(super) struct QueryStringQuery {
    pub(super) text: String,
    /// Names or patterns, with their boosts; empty for the default fields of the index.
    pub(super) fields: Vec<(String, f32)>,
    pub(super) all_words: bool,
    pub(super) lenient: Option<bool>,
    pub(super) analyzer: Option<String>,
    pub(super) phrase_slop: u32,
    pub(super) tie_breaker: f32,
    pub(super) minimum_should_match: Option<MinimumShouldMatch>,
    pub(super) escape: bool,
    pub(super) enable_position_increments: bool,
    pub(super) fuzzy: FuzzyOptions,
    allow_leading_wildcard: bool,
    analyze_wildcard: bool,
    rewrite: Option<Rewrite>,
}

pub(super) fn parse(body: &json::Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut text = None;
    let mut query = QueryStringQuery {
        text: String::new(),
        fields: Vec::new(),
        all_words: false,
        lenient: None,
        analyzer: None,
        phrase_slop: 0,
        tie_breaker: 0.0,
        minimum_should_match: None,
        escape: false,
        enable_position_increments: true,
        fuzzy: FuzzyOptions::default(),
        allow_leading_wildcard: true,
        analyze_wildcard: false,
        rewrite: None,
    };
    for field in body.fields() {
        let (key, value) = field?;
        if (value.is_object() || value.is_array()) && key != "fields" {
            return Err(unsupported("query_string", key, value));
        }
        match key {
            "query" => text = Some(shown(value)?),
            "default_field" => query.fields = vec![(shown(value)?, 1.0)],
            "fields" => {
                if !value.is_array() {
                    return Err(unsupported("query_string", key, value));
                }
                query.fields = texts("query_string", key, value)?.iter().map(|field| field_and_boost(field)).collect::<Result<_>>()?;
            }
            "default_operator" => query.all_words = is_and_operator(value)?,
            "lenient" => query.lenient = Some(flag(value)?),
            "analyzer" => query.analyzer = Some(shown(value)?),
            "phrase_slop" => query.phrase_slop = u32::try_from(super::whole(value)?).unwrap_or(0),
            "tie_breaker" => query.tie_breaker = number(value)? as f32,
            "minimum_should_match" => query.minimum_should_match = Some(MinimumShouldMatch(shown(value)?)),
            "escape" => query.escape = flag(value)?,
            "enable_position_increments" => query.enable_position_increments = flag(value)?,
            "allow_leading_wildcard" => query.allow_leading_wildcard = flag(value)?,
            "analyze_wildcard" => query.analyze_wildcard = flag(value)?,
            "rewrite" => query.rewrite = Rewrite::read(value)?,
            "fuzzy_prefix_length" => drop(query.fuzzy.take("prefix_length", value)?),
            "fuzzy_max_expansions" => drop(query.fuzzy.take("max_expansions", value)?),
            "fuzzy_transpositions" | "fuzzy_rewrite" => drop(query.fuzzy.take(key, value)?),
            // Without effect: automata are bounded by memory, and synonyms are searched term by term.
            "max_determinized_states" | "auto_generate_synonyms_phrase_query" => {}
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported("query_string", key, value)),
        }
    }
    query.text = text.ok_or_else(|| parsing_at(body.close, "[query_string] must be provided with a [query]"))?;
    common.query(Kind::QueryString(query))
}

impl QueryStringQuery {
    pub(super) fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let text = self.text.trim();
        if text.is_empty() {
            return Ok(nothing());
        }
        let failed = |reason: String| {
            context.query_shard(format!("Failed to parse query [{}]", self.text), Some(Box::new(Error::QuerySyntax { reason })))
        };
        let escaped = self.escape.then(|| escaped(text));
        let clauses = parse_syntax(escaped.as_deref().unwrap_or(text), self.all_words).map_err(|Syntax(detail)| failed(detail))?;
        let fields = or_default_fields(context, &self.fields)?;
        let every = fields.is_empty() || fields.iter().any(|(field, _)| field == "*");
        let lenient = self.lenient.unwrap_or_else(|| every || QUERY_STRING_LENIENT.get(context.settings));
        let fields = if every { Vec::new() } else { fields };
        let builder = Builder { context, query: self, lenient };
        let built = builder.clauses(&clauses, &fields).map_err(|error| match error {
            Error::TooManyClauses { .. } => failed(format!("Cannot parse '{}': too many boolean clauses", self.text)),
            Error::QuerySyntax { reason } => failed(format!("Cannot parse '{}': {reason}", self.text)),
            error => error,
        })?;
        match (built, &self.minimum_should_match) {
            (None, _) => Ok(nothing()),
            (Some(built), None) => Ok(built),
            (Some(built), Some(minimum)) => with_minimum(built, minimum),
        }
    }
}

/// Applies `minimum_should_match` to the outermost boolean query, looking through boost wrappers.
fn with_minimum(query: Built, minimum: &MinimumShouldMatch) -> Result<Built> {
    match query.downcast_ref::<Boosted>() {
        Some(outer) => Ok(boosted(with_minimum(outer.inner.box_clone(), minimum)?, outer.boost)),
        None => minimum.apply(query),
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
            let is_counted = self.query.minimum_should_match.is_some() && matches!(&clause.node, Node::Words(text) if text.contains(' '));
            match query.as_deref().filter(|_| is_counted).and_then(boolean_clauses) {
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
        Ok(Some(Box::new(BooleanQuery::with_minimum_required_clauses(built.collect(), wanted))))
    }

    fn node(&self, node: &Node, fields: &[(String, f32)]) -> Result<Option<Built>> {
        match node {
            Node::All => Ok(Some(everything())),
            Node::Group(clauses) => self.clauses(clauses, fields),
            Node::In(field, inner) => self.node(inner, &[(field.clone(), 1.0)]),
            Node::Boosted(inner, boost) => Ok(self.node(inner, fields)?.map(|query| boosted(query, *boost))),
            Node::Exists(field) => Ok(Some(exists::ExistsQuery::of(field).build(self.context))),
            Node::Words(text) => self.over_fields(fields, |field| build_match(self.context, field, &text.as_str().into(), &self.options())),
            Node::Fuzzy(text, edits) => {
                let mut options = self.options();
                options.fuzzy.fuzziness = Some(edits.map_or(Fuzziness::AUTO, Fuzziness::Edits));
                // A stop word is removed by analysis, but can still have fuzzy matches.
                let unanalyzed = MatchOptions { analyzer: Some("keyword".to_owned()), ..options.clone() };
                self.over_fields(fields, |field| match build_match(self.context, field, &text.as_str().into(), &options)? {
                    None => build_match(self.context, field, &text.to_lowercase().into(), &unanalyzed),
                    built => Ok(built),
                })
            }
            Node::Phrase(text, slop) => {
                let mut options = self.options();
                options.slop = slop.unwrap_or(self.query.phrase_slop);
                self.over_fields(fields, |field| build_phrase(self.context, field, &text.as_str().into(), &options))
            }
            Node::Pattern(pattern) => self.pattern(pattern, fields),
            Node::Range { lower, upper } => self.over_fields(fields, |field| {
                let bound = |bound: &Option<(String, bool)>| match bound {
                    Some((text, included)) => (Some(Value::from(text.as_str())), *included),
                    None => (None, true),
                };
                RangeQuery::between(field, bound(lower), bound(upper)).build(self.context).map(Some)
            }),
        }
    }

    fn pattern(&self, pattern: &str, fields: &[(String, f32)]) -> Result<Option<Built>> {
        if pattern == "*" {
            let exists = |field: &str| Ok(Some(exists::ExistsQuery::of(field).build(self.context)));
            return if fields.is_empty() { Ok(Some(super::constant(everything()))) } else { self.over_fields(fields, exists) };
        }
        if !self.query.allow_leading_wildcard
            && pattern.starts_with(['*', '?'])
            && expanded(self.context, fields)?.0.iter().any(|(field, _)| is_mapped(self.context, field))
        {
            return Err(Error::QuerySyntax { reason: "'*' or '?' not allowed as first character in WildcardQuery".to_owned() });
        }
        let analyzed_prefix = prefix_of(pattern).filter(|_| self.query.analyze_wildcard).map(Value::from);
        self.over_fields(fields, |field| {
            let value = match &analyzed_prefix {
                _ if !is_text(self.context, field) => pattern.to_owned(),
                Some(prefix) => return build_bool_prefix(self.context, field, prefix, &self.options()),
                // Terms of text fields are assumed to be lowercase, so lowercase the pattern too.
                None => pattern.to_lowercase(),
            };
            let query = PatternQuery { rewrite: self.query.rewrite, ..PatternQuery::new(field, value, PatternKind::Wildcard) };
            query.build(self.context).map(Some)
        })
    }

    fn options(&self) -> MatchOptions {
        MatchOptions {
            all_words: self.query.all_words,
            analyzer: self.query.analyzer.clone(),
            lenient: self.lenient,
            ignores_position_increments: !self.query.enable_position_increments,
            fuzzy: self.query.fuzzy,
            ..MatchOptions::default()
        }
    }

    /// Builds a query for each field and combines them as a `dis_max`.
    fn over_fields(&self, fields: &[(String, f32)], build: impl Fn(&str) -> Result<Option<Built>>) -> Result<Option<Built>> {
        let (mut found, _) = expanded(self.context, fields)?;
        let mapping = self.context.shard.schema.mapping();
        let is_implied = |name: &str| mapping.field(name).is_some_and(|(_, leaf)| leaf.field_type.is_implied());
        // Implicit subfields are searched only when named explicitly.
        found.retain(|(name, _)| !is_implied(name) || fields.iter().any(|(asked, _)| asked == name));
        let is_single = matches!(fields, [(name, _)] if !name.contains('*'));
        over_fields(self.context, &found, self.query.tie_breaker, |field| match build(field) {
            // A value that is invalid for the field matches nothing.
            Err(_) if self.lenient || !is_single => Ok(Some(nothing())),
            built => built,
        })
    }
}
