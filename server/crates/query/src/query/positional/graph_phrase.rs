//! Builds the exact phrase over a token graph without gaps as a span query, as OpenSearch does: the
//! IDFs of the terms of all paths add up.

use super::source::Operator;
use super::span_multi::indexed_prefix;
use super::spans::Spans;
use crate::query::pattern::terms_with_prefix;
use crate::query::token_graph::Part;
use crate::query::{Built, QueryContext, nothing};
use tandem_common::Result;
use tandem_mapping::LeafField;
use tantivy::Term;
use tantivy::schema::Field;

/// With `expansions_max`, the last words are prefixes, and each expands to at most that many terms.
pub(in crate::query) fn graph_phrase(
    context: &QueryContext<'_>,
    (leaf, field): (&LeafField, Field),
    parts: &[Part<'_>],
    expansions_max: Option<usize>,
) -> Result<Built> {
    if parts.is_empty() {
        return Ok(nothing());
    }
    let builder = Builder {
        context,
        leaf,
        field,
    };
    let mut clauses = Vec::with_capacity(parts.len());
    for (number, part) in parts.iter().enumerate() {
        let expansions_max = if number + 1 == parts.len() {
            expansions_max
        } else {
            None
        };
        let choices: Result<Vec<Spans>> = match part {
            Part::Stacked(words) => words
                .iter()
                .map(|word| builder.word(word, expansions_max))
                .collect(),
            Part::Paths(paths) => paths
                .iter()
                .map(|path| builder.path(path, expansions_max))
                .collect(),
        };
        clauses.push(either(choices?));
    }
    Ok(in_order(clauses)
        .into_query(context)?
        .map_or_else(nothing, |query| Box::new(query)))
}

struct Builder<'b> {
    context: &'b QueryContext<'b>,
    leaf: &'b LeafField,
    field: Field,
}

impl Builder<'_> {
    fn word(&self, word: &str, expansions_max: Option<usize>) -> Result<Spans> {
        let Builder {
            context,
            leaf,
            field,
        } = *self;
        context.count_leaves(1)?;
        let Some(limit) = expansions_max else {
            return Spans::of_terms(
                context,
                &leaf.path,
                vec![Term::from_field_text(field, word)],
            );
        };
        match indexed_prefix(context, (leaf, field), word)? {
            Some(spans) => Ok(spans),
            None => {
                let terms = terms_with_prefix(context, field, word, limit.max(1))?;
                context.count_leaves(terms.len().saturating_sub(1))?;
                Spans::of_terms(context, &leaf.path, terms)
            }
        }
    }

    fn path(&self, path: &[(usize, &str)], expansions_max: Option<usize>) -> Result<Spans> {
        let mut clauses = Vec::with_capacity(path.len());
        for (number, (_, word)) in path.iter().enumerate() {
            let expansions_max = if number + 1 == path.len() {
                expansions_max
            } else {
                None
            };
            clauses.push(self.word(word, expansions_max)?);
        }
        Ok(in_order(clauses))
    }
}

fn either(mut choices: Vec<Spans>) -> Spans {
    if choices.len() == 1 {
        return choices.remove(0);
    }
    let described = choices
        .iter()
        .map(|choice| choice.description.as_str())
        .collect::<Vec<_>>()
        .join(", ");
    Spans::combine(Operator::SpanOr, choices, format!("spanOr([{described}])"))
}

fn in_order(mut clauses: Vec<Spans>) -> Spans {
    if clauses.len() == 1 {
        return clauses.remove(0);
    }
    let described = clauses
        .iter()
        .map(|clause| clause.description.as_str())
        .collect::<Vec<_>>()
        .join(", ");
    let operator = Operator::SpanOrdered {
        gaps: vec![0; clauses.len() + 1],
        slop: 0,
    };
    Spans::combine(
        operator,
        clauses,
        format!("spanNear([{described}], 0, true)"),
    )
}
