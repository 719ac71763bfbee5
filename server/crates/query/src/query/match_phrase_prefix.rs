//! `match_phrase_prefix`: a phrase whose last word is a prefix.

use super::automaton::AutomatonQuery;
use super::field::{FieldTarget, not_searchable};
use super::graph_clauses::{Ending, FieldClauses};
use super::match_::{Analyzed, MatchOptions, analyzed, leaf_of};
use super::match_phrase::{shingle_field, without_positions};
use super::pattern::{PatternKind, PatternQuery, read_value, terms_with_prefix};
use super::positional::{PositionalQuery, all_prefix_terms, indexed_prefix_phrase};
use super::rewrite::Rewrite;
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, constant, nothing, single_field, whole,
};
use serde_json::Value;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, IndexOptions, LeafField};
use tantivy::Term;
use tantivy::schema::Field;

const NAME: &str = "match_phrase_prefix";

#[derive(Debug)]
struct MatchPhrasePrefixQuery {
    field: String,
    text: Value,
    options: MatchOptions,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut options = MatchOptions::default();
    let missing = |what: &str| Error::illegal_argument(format!("[{NAME}] requires {what}"));
    let (field, body) =
        single_field(NAME, body, &mut common)?.ok_or_else(|| missing("fieldName"))?;
    let text = read_value(NAME, body, &["query"], &mut |key, value| match key {
        "max_expansions" if whole(value)? < 0 => Err(Error::illegal_argument(
            "No negative maxExpansions allowed.",
        )),
        "analyzer" | "slop" | "max_expansions" | "zero_terms_query" => options.take(key, value),
        _ => common.take(key, value),
    })?;
    common.query(
        NAME,
        MatchPhrasePrefixQuery {
            field: field.to_owned(),
            text: text.ok_or_else(|| missing("query value"))?.into(),
            options,
        },
    )
}

impl QueryBuilder for MatchPhrasePrefixQuery {
    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        self.options.check_analyzer(context, NAME)?;
        Ok(
            build_phrase_prefix(context, &self.field, &self.text, &self.options)?
                .unwrap_or_else(|| self.options.zero_terms_query()),
        )
    }
}

/// `None` for a text without terms.
pub(super) fn build_phrase_prefix(
    context: &QueryContext<'_>,
    name: &str,
    text: &Value,
    options: &MatchOptions,
) -> Result<Option<Built>> {
    let (leaf, field) = match FieldTarget::find(context, name) {
        FieldTarget::Leaf(number, leaf) if leaf.field_type.is_text() => (
            leaf,
            context
                .shard
                .schema
                .leaf_field(number)
                .ok_or_else(|| not_searchable(leaf))?,
        ),
        target if options.lenient || matches!(target, FieldTarget::Unmapped) => {
            return Ok(Some(nothing()));
        }
        _ => {
            let type_name = leaf_of(context, name).map_or(name, |leaf| leaf.field_type.name());
            let reason = format!(
                "Can only use phrase prefix queries on text fields - not on [{name}] which is of type [{type_name}]"
            );
            return Err(Error::illegal_argument(reason));
        }
    };
    let terms = match analyzed(context, NAME, name, text, options)? {
        Analyzed::Words(terms) => terms,
        Analyzed::Graph(_, graph) => {
            return FieldClauses {
                context,
                leaf,
                field,
                options,
            }
            .whole_phrase(&graph, Ending::Prefix)
            .map(Some);
        }
        Analyzed::Done(_) | Analyzed::NoTerms => return Ok(None),
    };
    if let Some(shingles) = shingle_field(context, leaf, &terms, options) {
        return build_phrase_prefix(context, &shingles, text, options);
    }
    phrase_prefix_of_terms(context, name, (leaf, field), terms, options).map(Some)
}

/// Builds a phrase query from terms with their offsets. The terms at the last offset are prefixes.
/// `name` is the name of `leaf` in the request.
pub(super) fn phrase_prefix_of_terms(
    context: &QueryContext<'_>,
    name: &str,
    (leaf, field): (&LeafField, Field),
    mut terms: Vec<(usize, Term)>,
    options: &MatchOptions,
) -> Result<Built> {
    context.count_leaves(1)?;
    let last_offset = terms.last().map_or(0, |(offset, _)| *offset);
    let last = terms.split_off(terms.partition_point(|(offset, _)| *offset < last_offset));
    if !terms.is_empty() && leaf.options().index_options != IndexOptions::Positions {
        return without_positions(name, options);
    }
    let prefixes = last
        .iter()
        .map(|(_, term)| term.value().as_str().unwrap_or_default().to_owned())
        .collect();
    PhrasePrefix {
        leaf,
        field,
        terms,
        last_offset,
        prefixes,
    }
    .build(context, options)
}

struct PhrasePrefix<'l> {
    leaf: &'l LeafField,
    field: Field,
    /// The complete words, with their offsets.
    terms: Vec<(usize, Term)>,
    last_offset: usize,
    /// The last word and its synonyms.
    prefixes: Vec<String>,
}

impl PhrasePrefix<'_> {
    fn build(self, context: &QueryContext<'_>, options: &MatchOptions) -> Result<Built> {
        let PhrasePrefix {
            leaf,
            field,
            mut terms,
            last_offset,
            mut prefixes,
        } = self;
        // OpenSearch checks such a field against the source, so `max_expansions` does not apply.
        let is_unlimited = leaf.field_type == FieldType::MatchOnlyText;
        if let [prefix] = prefixes.as_slice() {
            if is_unlimited && terms.is_empty() {
                let automaton = PatternQuery::new(&leaf.path, prefix.clone(), PatternKind::Prefix)
                    .automaton(context, "", prefix)?;
                return Ok(constant(Box::new(AutomatonQuery::new(
                    context, field, automaton,
                ))));
            }
            if options.slop == 0
                && leaf.field_type != FieldType::SearchAsYouType
                && leaf.options().index_options == IndexOptions::Positions
                && let Some(phrase) =
                    indexed_prefix_phrase(context, (leaf, field), &terms, (last_offset, prefix))?
            {
                return Ok(Box::new(phrase));
            }
        }
        let mut expansions = Vec::new();
        for prefix in &prefixes {
            let room = options
                .fuzzy
                .expansions_max
                .max(1)
                .saturating_sub(expansions.len());
            expansions.extend(if is_unlimited {
                all_prefix_terms(context, field, prefix)?
            } else {
                terms_with_prefix(context, field, prefix, room)?
            });
            expansions.sort();
            expansions.dedup();
        }
        if expansions.is_empty() {
            return Ok(nothing());
        }
        if terms.is_empty() {
            return Rewrite::ScoringBoolean.build(
                context,
                leaf,
                field,
                expansions.into_iter().map(|term| (1.0, term)).collect(),
            );
        }
        terms.extend(expansions.into_iter().map(|term| (last_offset, term)));
        let mut phrase = PositionalQuery::of_phrase(context, (leaf, field), terms, options.slop)?;
        phrase.prefix = prefixes.pop();
        Ok(Box::new(phrase))
    }
}
