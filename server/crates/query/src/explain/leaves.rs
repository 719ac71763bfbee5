//! Queries on the terms or the values of a field.

use super::{Explain, Explainer, Explanation, describe, java_float};
use crate::query::{Between, ColumnRanges, Fitting};
use crate::term_queries::{PhraseQuery, TermQuery, TermSetQuery};
use std::ops::Bound;
use tandem_common::Result;
use tandem_common::json::java_double;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::FieldType;
use tandem_mapping::field_types::print_ip;
use tantivy::Term;
use tantivy::query::{AllQuery, BooleanQuery, EmptyQuery, ExistsQuery, Occur, Query as IndexQuery};
use tantivy::schema::Type;

const MATCH_NONE: &str = "User requested \"match_none\" query.";

fn field_of<'s>(shard: &'s ShardSearcher, term: &Term) -> &'s str {
    shard.schema.path(term.field())
}

fn value_of(shard: &ShardSearcher, term: &Term) -> String {
    let value = term.value();
    let field_type = shard
        .schema
        .mapping()
        .field(field_of(shard, term))
        .map(|(_, leaf)| leaf.field_type);
    let text = match (term.typ(), field_type) {
        (Type::I64, Some(FieldType::Integer | FieldType::Short | FieldType::Byte)) => value
            .as_i64()
            .map(|number| number.clamp(i32::MIN.into(), i32::MAX.into()).to_string()),
        (Type::I64, _) => value.as_i64().map(|number| number.to_string()),
        (Type::U64, _) => value.as_u64().map(|number| number.to_string()),
        (Type::F64, Some(FieldType::Double)) => value.as_f64().map(java_double),
        (Type::F64, _) => value.as_f64().map(|number| java_float(number as f32)),
        (Type::Bool, _) => value
            .as_bool()
            .map(|flag| if flag { "T" } else { "F" }.to_owned()),
        (Type::IpAddr, _) => value.as_ip_addr().map(print_ip),
        _ => value.as_str().map(str::to_owned),
    };
    text.unwrap_or_default()
}

pub(super) fn terms_of(query: &dyn IndexQuery) -> Vec<Term> {
    let mut terms = Vec::new();
    query.query_terms(&mut |term, _| terms.push(term.clone()));
    terms
}

fn describe_list(shard: &ShardSearcher, terms: &[Term], (open, close): (char, char)) -> String {
    let values: Vec<String> = terms.iter().map(|term| value_of(shard, term)).collect();
    format!(
        "{}:{open}{}{close}",
        terms.first().map_or("", |first| field_of(shard, first)),
        values.join(" ")
    )
}

fn describe_set(shard: &ShardSearcher, mut terms: Vec<Term>) -> String {
    terms.sort();
    terms.dedup();
    describe_list(
        shard,
        &terms,
        if terms.iter().all(|term| term.typ() == Type::Str) {
            ('(', ')')
        } else {
            ('{', '}')
        },
    )
}

/// Describes a union of unscored terms, which stands for a small `terms` query.
pub(super) fn term_set(shard: &ShardSearcher, query: &BooleanQuery) -> Option<String> {
    let is_set = query
        .clauses()
        .iter()
        .all(|(occur, clause)| *occur == Occur::Should && clause.is::<TermQuery>());
    (is_set && !query.clauses().is_empty()).then(|| describe_set(shard, terms_of(query)))
}

impl Explain for AllQuery {
    fn describe(&self, _: &ShardSearcher) -> String {
        "*:*".to_owned()
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        at.constant(self, &self.describe(at.shard))
    }
}

impl Explain for EmptyQuery {
    fn describe(&self, _: &ShardSearcher) -> String {
        format!("MatchNoDocsQuery(\"{MATCH_NONE}\")")
    }

    fn explain(&self, _: Explainer<'_>) -> Result<Explanation> {
        Ok(Explanation::miss(MATCH_NONE))
    }
}

impl Explain for TermQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        let field = field_of(shard, self.term());
        let value = value_of(shard, self.term());
        match self.term().typ() {
            Type::Str if field == "_field_names" => format!("FieldExistsQuery [field={value}]"),
            Type::Str | Type::Bool => format!("{field}:{value}"),
            _ => format!("{field}:[{value} TO {value}]"),
        }
    }
}

impl Explain for TermSetQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        describe_set(shard, terms_of(self))
    }
}

impl Explain for PhraseQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        describe_list(shard, &self.phrase_terms(), ('"', '"'))
    }
}

impl Explain for ExistsQuery {
    fn describe(&self, _: &ShardSearcher) -> String {
        // tantivy reveals the field only in the debug output.
        format!(
            "FieldExistsQuery [field={}]",
            format!("{self:?}").split('"').nth(1).unwrap_or_default()
        )
    }
}

impl Explain for Between {
    fn describe(&self, shard: &ShardSearcher) -> String {
        let mut field = "";
        let [lower, upper] = [&self.lower, &self.upper].map(|bound| match bound {
            Bound::Included(term) | Bound::Excluded(term) => {
                field = field_of(shard, term);
                value_of(shard, term)
            }
            Bound::Unbounded => "*".to_owned(),
        });
        let open = if matches!(self.lower, Bound::Excluded(_)) {
            '{'
        } else {
            '['
        };
        let close = if matches!(self.upper, Bound::Excluded(_)) {
            '}'
        } else {
            ']'
        };
        format!("{field}:{open}{lower} TO {upper}{close}")
    }
}

impl Explain for ColumnRanges {
    fn describe(&self, shard: &ShardSearcher) -> String {
        describe(shard, &*self.inner)
    }
}

impl Explain for Fitting {
    fn describe(&self, shard: &ShardSearcher) -> String {
        describe(shard, &*self.inner)
    }
}
