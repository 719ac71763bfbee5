//! `match_phrase`: the words of a text next to each other.

use super::field::word_query;
use super::match_::{Analyzed, MatchOptions, analyzed, leaf_of, parse_text_query};
use super::similarity::{by_similarity, sloppy_phrase};
use super::text::scored;
use super::{Built, Common, Kind, Query, QueryContext, nothing, unsupported};
use serde_json::Value;
use tandem_common::json::Node;
use tandem_common::mapping::{FieldType, IndexOptions};
use tandem_common::{Error, Result};
use tantivy::Term;
use tantivy::query::PhraseQuery;

#[derive(Clone, Debug)]
pub(super) struct MatchPhraseQuery {
    pub(super) field: String,
    pub(super) text: Value,
    pub(super) options: MatchOptions,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut options = MatchOptions::default();
    let known = ["query", "slop", "analyzer", "zero_terms_query", "boost", "_name"];
    if let Some(Ok((_, first))) = body.fields().next() {
        for field in first.fields() {
            let (key, value) = field?;
            if !known.contains(&key) {
                return Err(unsupported("match_phrase", key, value));
            }
        }
    }
    let (field, text) = parse_text_query("match_phrase", body, &mut common, &mut options)?;
    common.query(Kind::MatchPhrase(MatchPhraseQuery { field, text, options }))
}

impl MatchPhraseQuery {
    pub(super) fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        Ok(build_phrase(context, &self.field, &self.text, &self.options)?.unwrap_or_else(|| self.options.zero_terms_query()))
    }
}

/// `None` for a text without terms.
pub(super) fn build_phrase(context: &QueryContext<'_>, field: &str, text: &Value, options: &MatchOptions) -> Result<Option<Built>> {
    let mut terms = match analyzed(context, "match_phrase", field, text, options)? {
        Analyzed::Done(built) => return Ok(Some(built)),
        Analyzed::NoTerms => return Ok(None),
        Analyzed::Words(terms) => terms,
    };
    let Some(leaf) = leaf_of(context, field) else { return Ok(Some(nothing())) };
    if options.ignores_position_increments {
        for (position, stacked) in terms.chunk_by_mut(|a, b| a.0 == b.0).enumerate() {
            stacked.iter_mut().for_each(|term| term.0 = position);
        }
    }
    // Words next to each other stand in the index as runs, the longest of which are the rarest.
    if leaf.field_type == FieldType::SearchAsYouType && options.slop == 0 && options.analyzer.is_none() && terms.len() > 1 {
        let is_run = terms.windows(2).all(|pair| matches!(pair, [a, b] if b.0 == a.0 + 1));
        let runs = (2..=terms.len().min(4)).rev().map(|size| format!("{}._{size}gram", leaf.path));
        let longest = runs.into_iter().find(|name| context.shard.schema.mapping().field(name).is_some());
        if let Some(name) = longest.filter(|_| is_run) {
            return build_phrase(context, &name, text, options);
        }
    }
    context.count_leaves(1)?;
    let all: Vec<Term> = terms.iter().map(|(_, term)| term.clone()).collect();
    let inner: Built = if terms.len() == 1 {
        match terms.pop() {
            Some((_, term)) => word_query(context, leaf, &term),
            None => return Ok(Some(nothing())),
        }
    } else if leaf.options().index_options == IndexOptions::Positions {
        match options.slop {
            0 => by_similarity(context, leaf, &all, Box::new(PhraseQuery::new_with_offset(terms))),
            slop => sloppy_phrase(context, leaf, terms, slop),
        }
    } else if options.lenient {
        return Ok(Some(nothing()));
    } else {
        let reason = format!("field:[{field}] was indexed without position data; cannot run PhraseQuery");
        return Err(Error::IllegalState { reason });
    };
    Ok(Some(scored(context, leaf, &all, inner)))
}
