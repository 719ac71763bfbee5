//! Expands multi-term queries to spans.
//!
//! Unlike OpenSearch, Tandem writes no prefix field for `index_prefixes`. A prefix that the option
//! covers expands to all matching terms instead, and is scored as one term.

use super::query::PositionalQuery;
use super::source::Operator;
use super::spans::{Spans, searchable};
use crate::index_error;
use crate::query::fuzzy::near_terms;
use crate::query::fuzzy_query::FuzzyQuery;
use crate::query::match_bool_prefix::typed_prefix_term;
use crate::query::pattern::{PatternKind, PatternQuery, terms_between, terms_with_prefix};
use crate::query::regexp::{RegexpQuery, check_regexp_length};
use crate::query::rewrite::Rewrite;
use crate::query::{Between, Query, QueryBuilder, QueryContext, any_of, matching};
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::query::EnableScoring;
use tantivy::schema::Field;

/// How many terms a prefix without `max_expansions` may expand to. Each takes about two kilobytes.
const PREFIX_TERMS_MAX: usize = 65_536;

fn pattern_of(query: &Query) -> Option<&PatternQuery> {
    query
        .downcast::<PatternQuery>()
        .or_else(|| query.downcast().map(|RegexpQuery(pattern)| pattern))
}

/// Returns the field of a query that `span_multi` accepts.
pub(super) fn field_of_multi_term(query: &Query) -> Option<&str> {
    if !matches!(
        query.type_name,
        "range" | "fuzzy" | "prefix" | "wildcard" | "regexp"
    ) {
        return None;
    }
    query.field()
}

pub(super) fn expand(context: &QueryContext<'_>, name: &str, query: &Query) -> Result<Spans> {
    let Some((leaf, field)) = searchable(context, name)? else {
        return Spans::of_terms(context, name, Vec::new());
    };
    let limit = context.clauses_max + 1;
    let (mut terms, rewrite) = match (pattern_of(query), query.downcast::<FuzzyQuery>()) {
        (Some(prefix), _) if prefix.kind == PatternKind::Prefix => {
            if !leaf.field_type.is_text() {
                let type_name = leaf.field_type.name();
                let reason = format!(
                    "Can only use span prefix queries on text fields - not on [{name}] which is of type [{type_name}]"
                );
                return Err(Error::illegal_argument(reason));
            }
            if let Some(spans) = indexed_prefix(context, (leaf, field), &prefix.value)? {
                return Ok(spans);
            }
            (
                terms_with_prefix(context, field, &prefix.value, limit)?,
                prefix.rewrite,
            )
        }
        (Some(pattern), _) => {
            if matches!(pattern.kind, PatternKind::Regexp(_)) {
                check_regexp_length(context, &pattern.value, "Regexp Query request")?;
            }
            // This checks the field type and `search.allow_expensive_queries`.
            PatternQuery {
                rewrite: None,
                ..pattern.clone()
            }
            .build(context)?;
            (pattern.terms(context, field, limit)?, pattern.rewrite)
        }
        (_, Some(fuzzy)) => {
            fuzzy.resolve(context)?;
            (
                near_terms(context, field, &fuzzy.value, &fuzzy.options)?
                    .iter()
                    .map(|near| near.term.clone())
                    .collect(),
                Some(fuzzy.options.rewrite_method()),
            )
        }
        _ => match matching(&*query.build(context)?).downcast_ref::<Between>() {
            Some(range) if leaf.field_type.is_text() || leaf.field_type == FieldType::Keyword => {
                (terms_between(context, field, range, limit)?, None)
            }
            _ => {
                return Err(Error::UnsupportedOperation {
                    reason: "unsupported inner query, should be a multi-term query".to_owned(),
                });
            }
        },
    };
    if let Some(
        Rewrite::TopTerms(size) | Rewrite::TopTermsBoost(size) | Rewrite::TopTermsBlended(size),
    ) = rewrite
    {
        terms.truncate(size.min(context.clauses_max));
    }
    if terms.len() > context.clauses_max {
        let reason = format!(
            "[{name} ] exceeds maxClauseCount [ Boolean maxClauseCount is set to {}]",
            context.clauses_max
        );
        context
            .failure
            .record(Error::named("runtime_exception", 500, reason));
        terms.clear();
    }
    context.count_leaves(terms.len())?;
    Spans::of_terms(context, name, terms)
}

/// Whether `index_prefixes` of the field covers `prefix`.
fn has_indexed_prefix(leaf: &LeafField, prefix: &str) -> bool {
    leaf.options()
        .index_prefixes
        .is_some_and(|(least, most)| (least..=most).contains(&prefix.encode_utf16().count()))
}

/// Returns all terms with a prefix, for the cases in which OpenSearch applies no `max_expansions`.
pub(in crate::query) fn all_prefix_terms(
    context: &QueryContext<'_>,
    field: Field,
    prefix: &str,
) -> Result<Vec<Term>> {
    let terms = terms_with_prefix(context, field, prefix, PREFIX_TERMS_MAX + 1)?;
    if terms.len() > PREFIX_TERMS_MAX {
        return Err(Error::TooManyClauses {
            limit: PREFIX_TERMS_MAX,
        });
    }
    // This bounds the memory of a query with many such prefixes.
    context.count_leaves(1 + terms.len() / 256)?;
    Ok(terms)
}

/// Returns the spans of a prefix that `search_as_you_type` or `index_prefixes` covers.
pub(super) fn indexed_prefix(
    context: &QueryContext<'_>,
    (leaf, field): (&LeafField, Field),
    prefix: &str,
) -> Result<Option<Spans>> {
    if let Some((prefixes, term)) = typed_prefix_term(context, leaf, prefix) {
        return Ok(Some(
            Spans::of_terms(context, &prefixes.path, vec![term])?.masked(context, &leaf.path),
        ));
    }
    if !has_indexed_prefix(leaf, prefix) {
        return Ok(None);
    }
    let mut spans = Spans::of_terms(
        context,
        &leaf.path,
        all_prefix_terms(context, field, prefix)?,
    )?;
    let searcher = &context.shard.searcher;
    let weight = any_of(std::mem::take(&mut spans.scoring_terms))
        .weight(EnableScoring::disabled_from_searcher(searcher))
        .map_err(index_error)?;
    let mut documents = 0;
    for segment in searcher.segment_readers() {
        let mut scorer = weight.scorer(segment, 1.0).map_err(index_error)?;
        documents += u64::from(match segment.alive_bitset() {
            Some(visible) if context.shard.hides_documents() => scorer.count(visible),
            _ => scorer.count_including_deleted(),
        });
    }
    spans.scoring_prefixes.insert((
        Term::from_field_text(field, &format!("{prefix}*")),
        documents,
    ));
    spans.description = format!("{}._index_prefix:{prefix}", leaf.path);
    Ok(Some(spans.masked(context, &leaf.path)))
}

/// Returns the exact phrase of `terms` and a last `prefix`, if the field indexes that prefix.
pub(in crate::query) fn indexed_prefix_phrase(
    context: &QueryContext<'_>,
    (leaf, field): (&LeafField, Field),
    terms: &[(usize, Term)],
    (last_offset, prefix): (usize, &str),
) -> Result<Option<PositionalQuery>> {
    let Some(last) = indexed_prefix(context, (leaf, field), prefix)? else {
        return Ok(None);
    };
    if terms.is_empty() {
        return last.into_query(context);
    }
    let mut offsets = Vec::new();
    let mut slots = Vec::new();
    for stacked in terms.chunk_by(|one, next| one.0 == next.0) {
        offsets.push(stacked[0].0);
        slots.push(Spans::of_terms(
            context,
            &leaf.path,
            stacked.iter().map(|(_, term)| term.clone()).collect(),
        )?);
    }
    offsets.push(last_offset);
    slots.push(last);
    let described = slots
        .iter()
        .map(|slot| slot.description.as_str())
        .collect::<Vec<_>>()
        .join(", ");
    Spans::combine(
        Operator::Phrase { offsets, slop: 0 },
        slots,
        format!("spanNear([{described}], 0, true)"),
    )
    .into_query(context)
}
