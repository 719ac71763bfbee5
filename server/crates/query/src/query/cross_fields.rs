//! The type `cross_fields` of `multi_match` and `query_string`: each word may be in any of the
//! fields that share an analyzer.

use super::derived::matching;
use super::field::{term_query, word_query};
use super::graph_clauses::FieldClauses;
use super::match_::{MatchOptions, build_match, leaf_of};
use super::multi_match::{best_of, is_mapped};
use super::positional::has_positions;
use super::similarity::is_constant;
use super::text::{field_counts, with_frequency, words};
use super::token_graph::{Clauses, TokenGraph};
use super::{Built, QueryContext, boosted, nothing, text_of};
use crate::index_error;
use crate::scripts::Derived;
use crate::term_lookups::doc_freq;
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use tandem_common::Result;
use tantivy::Term;

/// What the fields of a group have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Analysis<'a> {
    Analyzer(&'a str),
    /// The text stays one value, with this normalizer.
    Whole(Option<&'a str>),
}

/// `None` for a text without terms in any field.
pub(super) fn build_cross_fields(
    context: &QueryContext<'_>,
    fields: &[(String, f32)],
    text: &Value,
    options: &MatchOptions,
    tie_breaker: f32,
) -> Result<Option<Built>> {
    let mut groups: BTreeMap<Analysis<'_>, Vec<(&str, f32)>> = BTreeMap::new();
    let derived = fields
        .iter()
        .map(|(name, _)| Derived::find(context, name))
        .collect::<Result<Vec<_>>>()?;
    let templates: Vec<Option<QueryContext<'_>>> = derived
        .iter()
        .map(|derived| Some(derived.as_ref()?.template.context()))
        .collect();
    for ((name, boost), template) in fields.iter().zip(&templates) {
        let leaf = match template {
            Some(template) => leaf_of(template, name),
            None if is_mapped(context, name) => leaf_of(context, name),
            None => continue,
        };
        let analysis = match (&options.analyzer, leaf) {
            (Some(analyzer), _) => Analysis::Analyzer(analyzer),
            (_, Some(leaf)) if leaf.field_type.is_text() => {
                Analysis::Analyzer(context.shard.analysis.search_analyzer(leaf))
            }
            (_, leaf) => {
                Analysis::Whole(leaf.and_then(|leaf| leaf.options().normalizer.as_deref()))
            }
        };
        groups.entry(analysis).or_default().push((name, *boost));
    }
    if groups.is_empty() {
        return Ok(Some(nothing()));
    }
    let mut built = Vec::new();
    for (analysis, fields) in groups {
        let mut clauses = Vec::new();
        let query = if let (Analysis::Analyzer(analyzer), 2..) = (analysis, fields.len()) {
            let group = Group {
                context,
                fields: &fields,
                options,
                tie_breaker,
            };
            let text = text_of(text);
            let found = words(context, "multi_match", analyzer, &text)?;
            if let Some(graph) = TokenGraph::of(context, analyzer, &text, &found) {
                Some(graph.build(context, &group, options)?)
            } else {
                for word in &found {
                    clauses.push(group.word(&[word.text.as_str()])?);
                }
                options.combine(clauses)?
            }
        } else {
            for (field, boost) in fields {
                let query = match Derived::find(context, field)? {
                    Some(derived) => {
                        let field = field.to_owned();
                        let text = text.clone();
                        let options = options.clone();
                        matching(context, derived, move |context| {
                            build_match(context, &field, &text, &options)
                        })?
                    }
                    None => build_match(context, field, text, options)?,
                };
                clauses.extend(query.map(|query| boosted(query, boost)));
            }
            best_of(clauses, tie_breaker)
        };
        if let Some(query) = query {
            built.push(query);
        } else if options.zero_terms_all {
            built.push(options.zero_terms_query());
        }
    }
    Ok(best_of(built, tie_breaker))
}

/// Boosted fields that share an analyzer.
struct Group<'g> {
    context: &'g QueryContext<'g>,
    fields: &'g [(&'g str, f32)],
    options: &'g MatchOptions,
    tie_breaker: f32,
}

impl Clauses for Group<'_> {
    fn word(&self, stacked: &[&str]) -> Result<Built> {
        let pairs = self
            .fields
            .iter()
            .flat_map(|(field, boost)| stacked.iter().map(move |word| (*field, *boost, *word)));
        blended(self.context, pairs, self.options, self.tie_breaker)
    }

    fn wants_phrases(&self) -> bool {
        let mut leaves = self
            .fields
            .iter()
            .filter_map(|(name, _)| leaf_of(self.context, name));
        !self.options.splits_synonym_phrases && leaves.all(has_positions)
    }

    /// A phrase must be in one field, and is not blended.
    fn phrase(&self, path: &[(usize, &str)]) -> Result<Built> {
        let Group {
            context,
            fields,
            options,
            tie_breaker,
        } = *self;
        let schema = &context.shard.schema;
        let mut phrases = Vec::new();
        for (name, boost) in fields {
            let Some((number, leaf)) = schema.mapping().field(name) else {
                continue;
            };
            let Some(field) = schema.leaf_field(number) else {
                continue;
            };
            phrases.push(boosted(
                FieldClauses {
                    context,
                    leaf,
                    field,
                    options,
                }
                .phrase(path)?,
                *boost,
            ));
        }
        Ok(best_of(phrases, tie_breaker).unwrap_or_else(nothing))
    }
}

/// Builds the `dis_max` of words in boosted fields. All are scored with about the highest document
/// frequency, so that a word does not count more in a field where it is unusual.
fn blended<'w>(
    context: &QueryContext<'_>,
    words: impl Iterator<Item = (&'w str, f32, &'w str)>,
    options: &MatchOptions,
    tie_breaker: f32,
) -> Result<Built> {
    let schema = &context.shard.schema;
    let mut terms = Vec::new();
    let mut clauses = Vec::new();
    let mut unblended = Vec::new();
    for (name, boost, word) in words {
        if let Some(derived) = Derived::find(context, name)? {
            let name = name.to_owned();
            let word = Value::from(word);
            let query = matching(context, derived, move |context| {
                term_query(context, &name, &word).map(Some)
            })?;
            unblended.extend(query.map(|query| boosted(query, boost)));
            continue;
        }
        context.count_leaves(1)?;
        let scored = schema
            .mapping()
            .field(name)
            .filter(|(_, leaf)| leaf.field_type.is_text() && !is_constant(context, leaf));
        if let Some((leaf, field)) =
            scored.and_then(|(number, leaf)| Some((leaf, schema.leaf_field(number)?)))
        {
            let term = Term::from_field_text(field, word);
            let boost = boost * leaf.term_boost();
            terms.push((
                doc_freq(context.shard, &term).map_err(index_error)?,
                field_counts(context, leaf, field),
                leaf,
                term,
                boost,
            ));
            continue;
        }
        match term_query(context, name, &word.into()) {
            Err(_) if options.lenient => {}
            query => unblended.push(boosted(query?, boost)),
        }
    }
    terms.sort_by_key(|(frequency, ..)| Reverse(*frequency));
    let highest = terms.first().map_or(0, |(frequency, ..)| *frequency);
    let fewest_tokens = terms
        .iter()
        .filter(|(frequency, ..)| *frequency > 0)
        .map(|(_, counts, ..)| counts.occurrences)
        .min()
        .unwrap_or(0);
    // Add one to the blended frequency for each step down in true frequency, so that the field
    // where the word is most frequent wins.
    for (rank, equals) in (0..).zip(terms.chunk_by(|one, next| one.0 == next.0)) {
        for (frequency, counts, leaf, term, boost) in equals {
            let blended = if *frequency == 0 {
                0
            } else {
                (highest.min(fewest_tokens) + rank).min(counts.documents)
            };
            clauses.push(boosted(
                with_frequency(
                    context,
                    (term.field(), *counts),
                    [term],
                    blended,
                    word_query(context, leaf, term),
                ),
                *boost,
            ));
        }
    }
    unblended.extend(if clauses.len() > 1 {
        Some(super::DisMax::blended(clauses, tie_breaker))
    } else {
        clauses.pop()
    });
    Ok(best_of(unblended, tie_breaker).unwrap_or_else(nothing))
}
