//! `hybrid`: subqueries that are ranked separately. As a tantivy query it is their union, which
//! totals and aggregations count.

use super::original_json::OriginalJson;
use super::{Built, Common, Query, QueryBuilder, QueryContext, parsing_at, whole};
use crate::SearchSource;
use serde_json::{Value, json};
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tantivy::query::BooleanQuery;

const SUBQUERIES_MAX: usize = 5;

#[derive(Debug)]
pub(crate) struct HybridQuery {
    /// Each subquery, restricted by `filter`.
    subqueries: Vec<Query>,
    pub(crate) pagination_depth: Option<usize>,
}

pub(super) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut subqueries = Vec::new();
    let mut filter = None;
    let mut pagination_depth = None;
    // An alias filter or a post filter wraps the query; `HybridQuery::of` refuses other wrappers.
    if depth > 2 {
        return Err(not_top_level());
    }
    let subquery = |node: &Node<'_>| -> Result<Query> {
        let query = Query::parse_at(node, depth + 3)?;
        Ok(Query {
            json: Some(OriginalJson::shared(node.to_bytes()?)),
            ..query
        })
    };
    for field in body.fields() {
        match field? {
            ("queries", value) if value.is_array() => {
                subqueries = value
                    .items()
                    .map(|item| subquery(item?))
                    .collect::<Result<_>>()?
            }
            ("queries", value) => subqueries = vec![subquery(value)?],
            ("filter", value) => filter = Some(subquery(value)?.to_json()),
            ("pagination_depth", value) => {
                pagination_depth = Some(usize::try_from(whole(value)?).unwrap_or(0))
            }
            (key, value) if common.take(key, value)? && common.boost == 1.0 => {}
            (key, value) => {
                return Err(parsing_at(
                    value.location,
                    format!("[hybrid] query does not support [{key}]"),
                ));
            }
        }
    }
    if subqueries.is_empty() {
        return Err(parsing_at(
            body.close,
            "[hybrid] requires 'queries' field with at least one clause",
        ));
    }
    if subqueries.len() > SUBQUERIES_MAX {
        return Err(parsing_at(
            body.close,
            "Number of sub-queries exceeds maximum supported by [hybrid] query",
        ));
    }
    if pagination_depth == Some(0) {
        return Err(Error::illegal_argument(
            "pagination_depth should be greater than 0",
        ));
    }
    if let Some(filter) = &filter {
        for subquery in &mut subqueries {
            *subquery = Query::parse(&restricted(subquery.to_json(), filter))?;
        }
    }
    common.query(
        "hybrid",
        HybridQuery {
            subqueries,
            pagination_depth,
        },
    )
}

/// Adds a filter to a subquery.
fn restricted(mut subquery: Value, filter: &Value) -> Value {
    filter_neighbours(&mut subquery, filter);
    if subquery.get("knn").is_some() {
        subquery
    } else {
        json!({"bool": {"must": subquery, "filter": filter}})
    }
}

/// Pushes a filter into each `knn` query that gives hits to `query`, so that its `k` documents are
/// chosen among those that the filter lets through. Excluding clauses and joins of parents and
/// children are left alone: their matches are not the hits.
///
/// The recursion is as deep as the query, which has been parsed.
fn filter_neighbours(query: &mut Value, filter: &Value) {
    if let Value::Array(clauses) = query {
        return clauses
            .iter_mut()
            .for_each(|clause| filter_neighbours(clause, filter));
    }
    let Some((kind, body)) = query
        .as_object_mut()
        .and_then(|query| query.iter_mut().next())
    else {
        return;
    };
    let keys: &[&str] = match kind.as_str() {
        "bool" => &["must", "should", "filter"],
        "nested" | "function_score" | "script_score" => &["query"],
        "constant_score" => &["filter"],
        "dis_max" => &["queries"],
        "boosting" => &["positive"],
        "knn" => {
            if let Some(knn) = body
                .as_object_mut()
                .and_then(|fields| fields.values_mut().find_map(Value::as_object_mut))
            {
                let own = knn.get("filter").filter(|own| !own.is_null());
                let filters = json!({"bool": {"filter": own.into_iter().chain([filter]).collect::<Vec<_>>()}});
                knn.insert("filter".to_owned(), filters);
            }
            return;
        }
        _ => return,
    };
    for key in keys {
        body.get_mut(key)
            .into_iter()
            .for_each(|inner| filter_neighbours(inner, filter));
    }
}

fn not_top_level() -> Error {
    Error::illegal_argument(
        "hybrid query must be a top level query and cannot be wrapped into other queries",
    )
}

impl HybridQuery {
    /// Returns the hybrid query of a search, if it has one.
    ///
    /// # Errors
    /// It is inside another query.
    pub(crate) fn of(source: &SearchSource) -> Result<Option<&Self>> {
        let Some(query) = &source.query else {
            return Ok(None);
        };
        let top = if source.alias_filter.is_some() {
            query.children().first().copied().unwrap_or(query)
        } else {
            query
        };
        let mut is_wrapped = false;
        top.visit(&mut |inner| {
            is_wrapped |= !std::ptr::eq(inner, top) && inner.downcast::<Self>().is_some()
        });
        if is_wrapped {
            Err(not_top_level())
        } else {
            Ok(top.downcast())
        }
    }

    /// Returns the subqueries, each restricted by the alias filter of `source`.
    pub(crate) fn subqueries(&self, source: &SearchSource) -> Vec<Query> {
        let filtered = |query: &Query| {
            source
                .alias_filter
                .as_ref()
                .map_or_else(|| query.clone(), |by| Query::filtered(Some(query), by))
        };
        self.subqueries.iter().map(filtered).collect()
    }
}

impl QueryBuilder for HybridQuery {
    fn children(&self) -> Vec<&Query> {
        self.subqueries.iter().collect()
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        Ok(Box::new(BooleanQuery::union(
            self.subqueries
                .iter()
                .map(|query| query.build(context))
                .collect::<Result<_>>()?,
        )))
    }
}
