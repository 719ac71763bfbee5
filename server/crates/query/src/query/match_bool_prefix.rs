//! `match_bool_prefix`: matches the words of a text, and treats the last one as a prefix if nothing
//! follows it.

use super::field::{FieldTarget, term_query, word_query};
use super::fuzzy::fuzzy_query;
use super::graph_clauses::{Ending, FieldClauses};
use super::match_::{Analyzed, MatchOptions, analyzed, leaf_of, parse_text_query};
use super::pattern::{PatternKind, PatternQuery};
use super::text::{ends_with_token, scored};
use super::to_json::{object, of_field};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, constant, nothing, text_of, unsupported,
};
use crate::term_queries::TermQuery;
use serde_json::Value;
use tandem_common::Result;
use tandem_common::json::Node;
use tandem_mapping::field_types::TYPED_LENGTH_MAX;
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::query::{BooleanQuery, Occur};
use tantivy::schema::IndexRecordOption;

#[derive(Clone, Debug)]
pub(super) struct MatchBoolPrefixQuery {
    pub(super) field: String,
    pub(super) text: Value,
    pub(super) options: MatchOptions,
}

/// The options other than the query text.
const OPTIONS: [&str; 11] = [
    "query",
    "analyzer",
    "operator",
    "minimum_should_match",
    "fuzziness",
    "prefix_length",
    "max_expansions",
    "fuzzy_transpositions",
    "fuzzy_rewrite",
    "boost",
    "_name",
];

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let name = "match_bool_prefix";
    let mut common = Common::new();
    let mut options = MatchOptions::default();
    if let Some(Ok((_, first))) = body.fields().next() {
        for field in first.fields() {
            let (key, value) = field?;
            if !OPTIONS.contains(&key) {
                return Err(unsupported(name, key, value));
            }
        }
    }
    let (field, text) = parse_text_query(name, body, &mut common, &mut options)?;
    common.query(
        "match_bool_prefix",
        MatchBoolPrefixQuery {
            field,
            text,
            options,
        },
    )
}

impl QueryBuilder for MatchBoolPrefixQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        self.options.check_analyzer(context, "match_bool_prefix")?;
        Ok(
            build_bool_prefix(context, &self.field, &self.text, &self.options)?
                .unwrap_or_else(|| self.options.zero_terms_query()),
        )
    }

    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn to_json(&self, boost: f32) -> Value {
        let options = &self.options;
        let fields = [
            ("query", Some(self.text.clone())),
            ("analyzer", options.analyzer.clone().map(Value::from)),
            (
                "operator",
                Some(if options.all_words { "AND" } else { "OR" }.into()),
            ),
            (
                "minimum_should_match",
                options
                    .minimum_should_match
                    .as_ref()
                    .map(|minimum| minimum.0.clone().into()),
            ),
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
                "fuzzy_transpositions",
                Some(options.fuzzy.transpositions.into()),
            ),
        ];
        of_field(&self.field, object(fields, boost))
    }
}

/// `None` for a text without terms.
pub(super) fn build_bool_prefix(
    context: &QueryContext<'_>,
    field: &str,
    text: &Value,
    options: &MatchOptions,
) -> Result<Option<Built>> {
    let is_unfinished = leaf_of(context, field).is_none_or(|leaf| {
        ends_with_token(context, leaf, options.analyzer.as_deref(), &text_of(text))
    });
    with_ending(
        context,
        field,
        text,
        options,
        if is_unfinished {
            Ending::Prefix
        } else {
            Ending::Word
        },
    )
}

fn with_ending(
    context: &QueryContext<'_>,
    field: &str,
    text: &Value,
    options: &MatchOptions,
    ending: Ending,
) -> Result<Option<Built>> {
    let whole_prefix =
        |value: String| PatternQuery::new(field, value, PatternKind::Prefix).build(context);
    let leaf = match FieldTarget::find(context, field) {
        // A keyword is a single term, so the whole text is the prefix.
        FieldTarget::Leaf(_, leaf)
            if leaf.field_type.is_keyword()
                && leaf.field_type != FieldType::Join
                && !leaf.options().splits_queries =>
        {
            return whole_prefix(text_of(text)).map(Some);
        }
        FieldTarget::Leaf(_, leaf) => leaf,
        _ => return term_query(context, field, text).map(Some),
    };
    let mut terms = match analyzed(context, "match_bool_prefix", field, text, options)? {
        Analyzed::Done(built) => return Ok(Some(built)),
        Analyzed::NoTerms => return Ok(None),
        Analyzed::Graph(field, graph) => {
            return FieldClauses {
                context,
                leaf,
                field,
                options,
            }
            .bool_prefix(&graph, ending)
            .map(Some);
        }
        Analyzed::Words(terms) => terms,
    };
    context.count_words(terms.iter().map(|(_, term)| term))?;
    let last = if ending == Ending::Prefix {
        terms.pop()
    } else {
        None
    };
    let mut clauses: Vec<Built> = Vec::with_capacity(terms.len() + 1);
    for (_, term) in terms {
        let word = word_of(&term);
        let found = fuzzy_query(context, leaf, &term, &word, &options.fuzzy)?
            .unwrap_or_else(|| word_query(context, leaf, &term));
        let boost = if options.fuzzy.fuzziness.is_some() {
            1.0
        } else {
            leaf.term_boost()
        };
        clauses.push(super::boosted(scored(context, leaf, &[term], found), boost));
    }
    if let Some((_, last)) = last {
        let word = word_of(&last);
        clauses.push(match typed_prefix(context, leaf, &word) {
            Some(found) => found,
            None => whole_prefix(word)?,
        });
    }
    if clauses.len() < 2 {
        return Ok(clauses.pop());
    }
    let count = clauses.len();
    let occur = if options.all_words {
        Occur::Must
    } else {
        Occur::Should
    };
    let wanted = options
        .minimum_should_match
        .as_ref()
        .map_or(Ok(0), |minimum| minimum.of(count))?;
    if wanted > count {
        return Ok(Some(nothing()));
    }
    let wanted = if options.all_words { 0 } else { wanted.max(1) };
    let clauses = clauses.into_iter().map(|clause| (occur, clause)).collect();
    Ok(Some(Box::new(BooleanQuery::with_minimum_required_clauses(
        clauses, wanted,
    ))))
}

/// Builds a prefix of a query string under `analyze_wildcard`. Unlike [`build_bool_prefix`], it
/// always ends with prefixes.
pub(super) fn build_analyzed_prefix(
    context: &QueryContext<'_>,
    name: &str,
    text: &Value,
    options: &MatchOptions,
) -> Result<Option<Built>> {
    match (
        analyzed(context, "match_bool_prefix", name, text, options)?,
        leaf_of(context, name),
    ) {
        (Analyzed::Graph(field, graph), Some(leaf)) => FieldClauses {
            context,
            leaf,
            field,
            options,
        }
        .analyzed_prefix(&graph)
        .map(Some),
        _ => with_ending(context, name, text, options, Ending::Prefix),
    }
}

fn word_of(term: &Term) -> String {
    term.value().as_str().unwrap_or_default().to_owned()
}

/// Returns the term that `search_as_you_type` indexes for a prefix. Returns `None` for other field
/// types, and for a prefix that is too long to be indexed.
pub(super) fn typed_prefix_term<'c>(
    context: &QueryContext<'c>,
    leaf: &LeafField,
    word: &str,
) -> Option<(&'c LeafField, Term)> {
    let path = match leaf.field_type {
        FieldType::SearchAsYouType => format!("{}._index_prefix", leaf.path),
        FieldType::Shingle => format!("{}._index_prefix", leaf.path.rsplit_once('.')?.0),
        FieldType::Prefix => leaf.path.to_string(),
        _ => return None,
    };
    if !(1..=TYPED_LENGTH_MAX).contains(&word.encode_utf16().count()) {
        return None;
    }
    let (number, prefixes) = context.shard.schema.mapping().field(&path)?;
    let field = context.shard.schema.leaf_field(number)?;
    Some((prefixes, Term::from_field_text(field, word)))
}

/// The query for [`typed_prefix_term`].
pub(super) fn typed_prefix(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    word: &str,
) -> Option<Built> {
    let (_, term) = typed_prefix_term(context, leaf, word)?;
    if leaf.field_type == FieldType::Prefix {
        // A prefix subfield that is queried by its own name is scored like any text field.
        return Some(scored(
            context,
            leaf,
            std::slice::from_ref(&term),
            word_query(context, leaf, &term),
        ));
    }
    Some(constant(Box::new(TermQuery::new(
        term,
        IndexRecordOption::Basic,
    ))))
}
