//! `terms_set`: matches documents with a minimum number of the given terms. A field of the document
//! or a script gives the minimum.

use super::field::{FieldTarget, term_query};
use super::scoring::{Formula, FormulaQuery, Numeric};
use super::to_json::{object, of_field};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, nothing, parsing_at, text, unsupported,
};
use crate::explain::{Explainer, Explanation, describe, reaches};
use crate::scripts::{Evaluate, ShardScript};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_script::{Script, contexts};
use tantivy::SegmentReader;
use tantivy::query::{BooleanQuery, Scorer};

#[derive(Clone, Debug)]
pub(super) struct TermsSetQuery {
    pub(super) field: String,
    pub(super) values: Vec<Value>,
    /// `minimum_should_match_field`.
    pub(super) minimum: Option<String>,
    /// `minimum_should_match_script`.
    script: Option<Box<Script>>,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let name = "terms_set";
    let unknown = |at, token: &str| parsing_at(at, format!("[{name}] unknown token [{token}]"));
    let mut common = Common::new();
    let mut fields = body.fields();
    let Some(first) = fields.next() else {
        return Err(unknown(body.close, "END_OBJECT"));
    };
    let (field, options) = first?;
    if !options.is_object() {
        return Err(unknown(options.location, options.kind_name()));
    }
    let mut query = TermsSetQuery {
        field: field.to_owned(),
        values: Vec::new(),
        minimum: None,
        script: None,
    };
    for option in options.fields() {
        let (key, value) = option?;
        match key {
            "terms" if value.is_array() => {
                for item in value.items() {
                    let item = item?;
                    if item.is_null() {
                        return Err(parsing_at(
                            item.location,
                            "No value specified for terms query",
                        ));
                    }
                    query.values.push(item.to_value()?);
                }
            }
            "minimum_should_match_field" if !value.is_object() && !value.is_array() => {
                query.minimum = Some(text(value)?)
            }
            "minimum_should_match_script" if value.is_object() => {
                query.script = Some(Box::new(Script::parse(value)?))
            }
            _ if !value.is_object() && !value.is_array() && common.take(key, value)? => {}
            _ => return Err(unsupported(name, key, value)),
        }
    }
    if let Some(next) = fields.next() {
        return Err(unknown(next?.1.key_location, "FIELD_NAME"));
    }
    if query.minimum.is_some() && query.script.is_some() {
        return Err(Error::illegal_argument(
            "A field has already been specified. Cannot specify both a field and script",
        ));
    }
    common.query("terms_set", query)
}

impl TermsSetQuery {
    fn minimum(&self, context: &QueryContext<'_>) -> Result<Minimum> {
        match (&self.minimum, &self.script) {
            (Some(field), _) => match FieldTarget::find(context, field) {
                FieldTarget::Leaf(_, leaf) => Ok(Minimum::Field {
                    shard: context.shard.clone(),
                    path: Arc::clone(&leaf.path),
                    numeric: Numeric::of(leaf)?,
                }),
                _ => Err(context.query_shard(
                    format!("failed to find minimum_should_match field [{field}]"),
                    None,
                )),
            },
            (None, Some(script)) => {
                let mut counted = script.clone();
                counted
                    .params
                    .insert("num_terms".to_owned(), self.values.len().into());
                Ok(Minimum::Script {
                    compiled: ShardScript::compile(context, &counted, &contexts::TERMS_SET)?,
                    script: script.clone(),
                })
            }
            (None, None) => Err(Error::IllegalState {
                reason: "No minimum should match has been specified".into(),
            }),
        }
    }
}

impl QueryBuilder for TermsSetQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        if self.values.is_empty() {
            return Ok(nothing());
        }
        context.check_clauses(self.values.len())?;
        let minimum = Arc::new(self.minimum(context)?);
        let clauses = self
            .values
            .iter()
            .map(|value| term_query(context, &self.field, value))
            .collect::<Result<Vec<_>>>()?;
        let any = BooleanQuery::union(clauses.iter().map(|clause| clause.box_clone()).collect());
        Ok(FormulaQuery::of(
            context,
            Box::new(any),
            clauses,
            minimum,
            Some(0.0),
        ))
    }

    fn to_json(&self, boost: f32) -> Value {
        let fields = [
            ("terms", Some(self.values.clone().into())),
            (
                "minimum_should_match_field",
                self.minimum.clone().map(Value::from),
            ),
        ];
        of_field(&self.field, object(fields, boost))
    }

    fn scripts(&self) -> Vec<&Script> {
        self.script.as_deref().into_iter().collect()
    }
}

/// Where the required number of matching terms comes from. As a formula, it gives documents with
/// too few a negative score.
#[derive(Debug)]
enum Minimum {
    Field {
        shard: ShardSearcher,
        path: Arc<str>,
        numeric: Numeric,
    },
    Script {
        compiled: ShardScript,
        script: Box<Script>,
    },
}

impl Minimum {
    /// The lowest value of a multi-valued field counts. A document without a value never matches.
    fn required(&self, segment: &SegmentReader) -> Result<Evaluate> {
        match self {
            Minimum::Field {
                shard,
                path,
                numeric,
            } => {
                let column = shard.view(segment).numbers(segment, path)?;
                let numeric = *numeric;
                let lowest = move |doc| column.as_ref()?.values(doc).min();
                Ok(Box::new(move |doc, _| {
                    Ok(lowest(doc).map_or(f64::INFINITY, |code| numeric.decode(code)))
                }))
            }
            Minimum::Script { compiled, .. } => {
                let mut script = compiled.open(segment);
                Ok(Box::new(move |doc, score| {
                    Ok(script.run(doc, score)?.as_f64().unwrap_or(f64::INFINITY))
                }))
            }
        }
    }
}

impl Formula for Minimum {
    fn needs_score(&self) -> bool {
        true
    }

    fn boosts_inner(&self) -> bool {
        true
    }

    fn open(&self, segment: &SegmentReader, mut terms: Vec<Box<dyn Scorer>>) -> Result<Evaluate> {
        let mut required = self.required(segment)?;
        Ok(Box::new(move |doc, score| {
            let matches: i64 = terms
                .iter_mut()
                .map(|term| i64::from(reaches(term, doc)))
                .sum();
            Ok(if matches >= required(doc, score)? as i64 {
                score.into()
            } else {
                -1.0
            })
        }))
    }

    fn describe(&self, query: &FormulaQuery, shard: &ShardSearcher) -> String {
        let mut terms: Vec<String> = query
            .filters
            .iter()
            .map(|term| describe(shard, &**term))
            .collect();
        terms.sort();
        let minimum = match self {
            Minimum::Field { path, .. } => format!("long({path})"),
            Minimum::Script { script, .. } => format!("script({script})"),
        };
        format!(
            "CoveringQuery(queries=[{}], minimumNumberMatch={minimum})",
            terms.join(", ")
        )
    }

    fn explain(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        inner: Explanation,
    ) -> Result<Explanation> {
        let terms = query
            .filters
            .iter()
            .map(|term| at.explain(&**term))
            .collect::<Result<Vec<_>>>()?;
        let matches = terms.iter().filter(|term| term.matched).count() as i64;
        let required = (self.required(at.segment)?(at.doc, 0.0)? as i64).max(1);
        let counts = format!("{matches} matches for {required} required matches");
        let summary = if matches >= required {
            Explanation::new(inner.value(), format!("{counts}, sum of:"))
        } else {
            Explanation::miss(counts)
        };
        Ok(summary.with(terms))
    }
}
