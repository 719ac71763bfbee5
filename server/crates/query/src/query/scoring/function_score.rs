//! `function_score`: changes the scores of a query by functions of the document.

use super::combination::{BOOST_MODES, Combination, Modes, SCORE_MODES, Weighted};
use super::function::{self, FunctionBuilder};
use super::{FormulaQuery, constant_of, label};
use crate::query::bool::BoolQuery;
use crate::query::{Built, Common, Query, QueryBuilder, QueryContext, number, parsing_at, text};
use std::any::Any;
use std::sync::Arc;
use tandem_common::json::{Location, Node, NodeValue};
use tandem_common::{Error, Result};
use tandem_script::Script;
use tantivy::Score;

#[derive(Debug)]
struct FunctionScoreQuery {
    query: Query,
    entries: Vec<Entry>,
    modes: Modes,
    min_score: Option<Score>,
}

/// An item of `functions`. It has a function, a weight, or both.
#[derive(Debug, Default)]
struct Entry {
    function: Option<Box<dyn FunctionBuilder>>,
    weight: Option<f32>,
    filter: Option<Query>,
    name: Option<String>,
}

fn failed(location: Location, reason: &str) -> Error {
    parsing_at(
        location,
        format!("failed to parse [function_score] query. {reason}"),
    )
}

pub(in crate::query) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut query = FunctionScoreQuery {
        query: Query::match_all(),
        entries: Vec::new(),
        modes: Modes::default(),
        min_score: None,
    };
    let mut common = Common::new();
    let mut functions_key = None;
    for field in body.fields() {
        let (key, value) = field?;
        let mut check_first = || {
            functions_key.replace(key).map_or(Ok(()), |first| {
                Err(failed(value.location, &second_function(first, key)))
            })
        };
        match key {
            "query" if value.is_object() => query.query = Query::parse_at(value, depth + 1)?,
            "functions" if value.is_array() => {
                check_first()?;
                query.entries = value
                    .items()
                    .map(|item| parse_entry(item?, depth))
                    .collect::<Result<_>>()?;
            }
            _ if value.is_null() => {}
            _ if value.is_array() => {
                return Err(failed(
                    value.location,
                    &format!("array [{key}] is not supported"),
                ));
            }
            _ if value.is_object() => {
                check_first()?;
                query.entries.push(Entry {
                    function: Some(function::parse(key, value)?),
                    ..Entry::default()
                });
            }
            "weight" => {
                check_first()?;
                query.entries.push(Entry {
                    weight: Some(parse_weight(value)?),
                    ..Entry::default()
                });
            }
            "score_mode" => {
                query.modes.score =
                    constant_of(value, "FunctionScoreQuery.ScoreMode", &SCORE_MODES)?.1
            }
            "boost_mode" => {
                query.modes.boost = constant_of(value, "CombineFunction", &BOOST_MODES)?.1
            }
            "max_boost" => query.modes.max_boost = number(value)? as f32,
            "min_score" => query.min_score = Some(number(value)? as Score),
            _ if common.take(key, value)? => {}
            _ => {
                return Err(failed(
                    value.location,
                    &format!("field [{key}] is not supported"),
                ));
            }
        }
    }
    common.query("function_score", query)
}

fn second_function(first: &str, second: &str) -> String {
    let either = "you can either define [functions] array or a single function, not both.";
    match (first, second) {
        ("functions", _) => {
            format!("[{either} already found [functions] array, now encountering [{second}].]")
        }
        (_, "functions") => {
            format!("[{either} already found [{first}], now encountering [functions].]")
        }
        _ => format!(
            "already found function [{first}], now encountering [{second}]. use [functions] array if you want to define several functions."
        ),
    }
}

fn parse_entry(node: &Node<'_>, depth: usize) -> Result<Entry> {
    if !node.is_object() {
        let found = format!(
            "expected a [{}] while parsing functions but got a [function_score] instead",
            node.kind_name()
        );
        return Err(parsing_at(
            node.location,
            format!("failed to parse [START_OBJECT]. malformed query, {found}"),
        ));
    }
    let mut entry = Entry::default();
    let mut function_key = None;
    for field in node.fields() {
        let (key, value) = field?;
        match (key, value.is_object()) {
            ("filter", true) => entry.filter = Some(Query::parse_at(value, depth + 1)?),
            ("filter", false) if matches!(value.value, NodeValue::Array(_)) => {
                let filter = value
                    .items()
                    .map(|item| Query::parse_at(item?, depth + 2))
                    .collect::<Result<_>>()?;
                entry.filter = Some(Query::new(
                    "bool",
                    BoolQuery {
                        filter,
                        ..BoolQuery::default()
                    },
                ));
            }
            (_, true) => {
                if let Some(first) = function_key.replace(key) {
                    let reason = format!(
                        "failed to parse function_score functions. already found [{first}], now encountering [{key}]."
                    );
                    return Err(parsing_at(value.location, reason));
                }
                entry.function = Some(function::parse(key, value)?);
            }
            _ if value.is_null() => {}
            ("weight", _) => entry.weight = Some(parse_weight(value)?),
            ("_name", _) => entry.name = Some(text(value)?),
            _ => {
                return Err(failed(
                    value.location,
                    &format!("field [{key}] is not supported"),
                ));
            }
        }
    }
    if entry.function.is_none() && entry.weight.is_none() {
        return Err(failed(
            node.close,
            "an entry in functions list is missing a function.",
        ));
    }
    entry.filter.take_if(|filter| filter.is_match_all());
    Ok(entry)
}

fn parse_weight(value: &Node<'_>) -> Result<f32> {
    match number(value)? as f32 {
        weight if weight < 0.0 => Err(Error::illegal_argument(
            "[weight] cannot be negative for a filtering function",
        )),
        weight => Ok(weight),
    }
}

impl QueryBuilder for FunctionScoreQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let mut functions = Vec::new();
        let mut filters = Vec::new();
        for entry in &self.entries {
            functions.push(Weighted {
                function: entry
                    .function
                    .as_ref()
                    .map(|function| function.build(context))
                    .transpose()?,
                weight: entry.weight,
                label: label(entry.name.as_deref()),
                filter: entry.filter.as_ref().map(|_| filters.len()),
                filter_label: label(entry.filter.as_ref().and_then(Query::name)),
            });
            filters.extend(
                entry
                    .filter
                    .as_ref()
                    .map(|filter| filter.build(context))
                    .transpose()?,
            );
        }
        let formula = Combination::new(
            context.shard,
            functions,
            self.modes,
            label(self.query.name()),
        );
        Ok(FormulaQuery::of(
            context,
            self.query.build(context)?,
            filters,
            Arc::new(formula),
            self.min_score,
        ))
    }

    fn children(&self) -> Vec<&Query> {
        std::iter::once(&self.query)
            .chain(
                self.entries
                    .iter()
                    .filter_map(|entry| entry.filter.as_ref()),
            )
            .collect()
    }

    fn scripts(&self) -> Vec<&Script> {
        self.entries
            .iter()
            .filter_map(|entry| (entry.function.as_deref()? as &dyn Any).downcast_ref::<Script>())
            .collect()
    }
}
