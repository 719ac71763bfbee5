//! `match_phrase`: matches the words of a text at consecutive positions.

use super::field::word_query;
use super::graph_clauses::{Ending, FieldClauses};
use super::match_::{Analyzed, MatchOptions, analyzed, leaf_of, parse_text_query};
use super::multi_match::best_of;
use super::positional::PositionalQuery;
use super::similarity::by_similarity;
use super::synonym::synonym_query;
use super::text::scored;
use super::to_json::{object, of_field, zero_terms};
use super::{Built, Common, Query, QueryBuilder, QueryContext, nothing, unsupported};
use crate::term_queries::PhraseQuery;
use serde_json::Value;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, IndexOptions, LeafField};
use tantivy::Term;

#[derive(Clone, Debug)]
pub(super) struct MatchPhraseQuery {
    pub(super) field: String,
    pub(super) text: Value,
    pub(super) options: MatchOptions,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut options = MatchOptions::default();
    let known = [
        "query",
        "slop",
        "analyzer",
        "zero_terms_query",
        "boost",
        "_name",
    ];
    if let Some(Ok((_, first))) = body.fields().next() {
        for field in first.fields() {
            let (key, value) = field?;
            if !known.contains(&key) {
                return Err(unsupported("match_phrase", key, value));
            }
        }
    }
    let (field, text) = parse_text_query("match_phrase", body, &mut common, &mut options)?;
    common.query(
        "match_phrase",
        MatchPhraseQuery {
            field,
            text,
            options,
        },
    )
}

impl QueryBuilder for MatchPhraseQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        Ok(
            build_phrase(context, &self.field, &self.text, &self.options)?
                .unwrap_or_else(|| self.options.zero_terms_query()),
        )
    }

    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn has_fixed_terms(&self) -> bool {
        true
    }

    fn to_json(&self, boost: f32) -> Value {
        let fields = [
            ("query", Some(self.text.clone())),
            ("analyzer", self.options.analyzer.clone().map(Value::from)),
            ("slop", Some(self.options.slop.into())),
            ("zero_terms_query", zero_terms(&self.options)),
        ];
        of_field(&self.field, object(fields, boost))
    }
}

/// `None` for a text without terms.
pub(super) fn build_phrase(
    context: &QueryContext<'_>,
    field: &str,
    text: &Value,
    options: &MatchOptions,
) -> Result<Option<Built>> {
    let mut terms = match analyzed(context, "match_phrase", field, text, options)? {
        Analyzed::Done(built) => return Ok(Some(built)),
        Analyzed::NoTerms => return Ok(None),
        Analyzed::Graph(index_field, graph) => {
            let Some(leaf) = leaf_of(context, field) else {
                return Ok(Some(nothing()));
            };
            return FieldClauses {
                context,
                leaf,
                field: index_field,
                options,
            }
            .whole_phrase(&graph, Ending::Word)
            .map(Some);
        }
        Analyzed::Words(terms) => terms,
    };
    let Some(leaf) = leaf_of(context, field) else {
        return Ok(Some(nothing()));
    };
    if options.ignores_position_increments {
        for (position, stacked) in terms.chunk_by_mut(|a, b| a.0 == b.0).enumerate() {
            stacked.iter_mut().for_each(|term| term.0 = position);
        }
    }
    if let Some(shingles) = shingle_field(context, leaf, &terms, options) {
        return build_phrase(context, &shingles, text, options);
    }
    phrase_of_terms(context, field, leaf, terms, options).map(Some)
}

/// Builds a phrase query from one or more terms with their offsets. `field` is the name of `leaf`
/// in the request.
pub(super) fn phrase_of_terms(
    context: &QueryContext<'_>,
    field: &str,
    leaf: &LeafField,
    terms: Vec<(usize, Term)>,
    options: &MatchOptions,
) -> Result<Built> {
    context.count_leaves(1)?;
    let all: Vec<Term> = terms.iter().map(|(_, term)| term.clone()).collect();
    let positions = terms.chunk_by(|one, next| one.0 == next.0).count();
    if positions == 1 && terms.len() > 1 && terms[0].0 == 0 {
        return synonym_query(context, leaf, terms[0].1.field(), all);
    }
    let inner = if positions == 1 {
        // After a stop word Lucene sums the scores of stacked terms.
        best_of(
            all.iter()
                .map(|term| word_query(context, leaf, term))
                .collect(),
            1.0,
        )
        .unwrap_or_else(nothing)
    } else if leaf.options().index_options != IndexOptions::Positions {
        return without_positions(field, options);
    } else if options.slop == 0 && terms.windows(2).all(|pair| pair[0].0 + 1 == pair[1].0) {
        // A `PhraseQuery` does not show its offsets or its slop, so filters and score plans take
        // each for an exact phrase.
        by_similarity(
            context,
            leaf,
            &all,
            Box::new(PhraseQuery::new_with_offset(terms)),
        )
    } else {
        return Ok(Box::new(PositionalQuery::of_phrase(
            context,
            (leaf, all[0].field()),
            terms,
            options.slop,
        )?));
    };
    Ok(super::boosted(
        scored(context, leaf, &all, inner),
        if positions == 1 {
            leaf.term_boost()
        } else {
            1.0
        },
    ))
}

/// Returns the subfield of a `search_as_you_type` field with the longest shingles that fit an exact
/// phrase. Those are the rarest.
pub(super) fn shingle_field(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    terms: &[(usize, Term)],
    options: &MatchOptions,
) -> Option<String> {
    let is_exact = options.slop == 0
        && options.analyzer.is_none()
        && terms.windows(2).all(|pair| pair[0].0 + 1 == pair[1].0);
    if leaf.field_type != FieldType::SearchAsYouType || !is_exact {
        return None;
    }
    (2..=terms.len().min(4))
        .rev()
        .map(|size| format!("{}._{size}gram", leaf.path))
        .find(|name| leaf_of(context, name).is_some())
}

/// Refuses a phrase on a field without positions, unless the query is lenient.
pub(super) fn without_positions(field: &str, options: &MatchOptions) -> Result<Built> {
    let reason =
        format!("field:[{field}] was indexed without position data; cannot run PhraseQuery");
    if options.lenient {
        Ok(nothing())
    } else {
        Err(Error::IllegalState { reason })
    }
}
