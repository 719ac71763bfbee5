//! The `collapse` option of a search, and the searches that expand its groups.

use super::parse::{integer, one_or_many, read_object, string};
use super::{InnerHitsRequest, SearchSource};
use crate::Hit;
use crate::query::{HybridQuery, Query, parsing_at};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result};

/// Groups hits by the value of a field.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Collapse {
    pub(crate) field: String,
    pub(crate) inner_hits: Vec<InnerHitsRequest>,
    /// How many of the searches for inner hits may run at once.
    pub max_concurrent_group_searches: Option<usize>,
}

impl Collapse {
    pub(super) fn read(node: &Node<'_>) -> Result<Self> {
        let mut collapse = Collapse::default();
        read_object(
            "collapse",
            node,
            &["field", "inner_hits", "max_concurrent_group_searches"],
            &mut |key, value| {
                match key {
                    "field" => collapse.field = string(value)?,
                    "inner_hits" => {
                        collapse.inner_hits =
                            one_or_many(value, InnerHitsRequest::read_for_collapse)?
                    }
                    _ => match usize::try_from(integer(value)?) {
                        Ok(count @ 1..) => collapse.max_concurrent_group_searches = Some(count),
                        _ => {
                            return Err(Error::illegal_argument(
                                "maxConcurrentGroupRequests` must be positive",
                            ));
                        }
                    },
                }
                Ok(())
            },
        )?;
        if collapse.field.is_empty() {
            Err(Error::illegal_argument("field name is null or empty"))
        } else {
            Ok(collapse)
        }
    }

    /// Parses the `collapse` inside `inner_hits`, which has only a field.
    pub(super) fn read_second_level(node: &Node<'_>) -> Result<Self> {
        let invalid = |location| parsing_at(location, "Invalid token in the inner collapse");
        if let Some(second) = node.fields().nth(1) {
            return Err(invalid(second?.1.key_location));
        }
        let field = node
            .get("field")
            .and_then(Node::as_str)
            .ok_or_else(|| invalid(node.close))?;
        Ok(Collapse {
            field: field.to_owned(),
            ..Collapse::default()
        })
    }

    pub(super) fn to_json(&self) -> Value {
        let mut json = Map::from_iter([("field".to_owned(), self.field.as_str().into())]);
        if !self.inner_hits.is_empty() {
            json.insert(
                "inner_hits".to_owned(),
                self.inner_hits
                    .iter()
                    .map(InnerHitsRequest::to_json)
                    .collect(),
            );
        }
        json.extend(
            self.max_concurrent_group_searches
                .map(|count| ("max_concurrent_group_searches".to_owned(), count.into())),
        );
        json.into()
    }
}

impl SearchSource {
    /// Returns the searches for the `inner_hits` of a collapsed hit, each with its name.
    ///
    /// # Errors
    /// Inner hits without a name.
    pub fn group_searches(&self, hit: &Hit) -> Result<Vec<(String, SearchSource)>> {
        let Some(Collapse {
            field, inner_hits, ..
        }) = &self.collapse
        else {
            return Ok(Vec::new());
        };
        if inner_hits.is_empty() {
            return Ok(Vec::new());
        }
        // A hybrid query cannot be inside another, so a group is ranked by the sum of its
        // subqueries.
        let must = match HybridQuery::of(self).ok().flatten() {
            Some(hybrid) => Some(Query::disjunction(hybrid.subqueries(self))),
            None => self.query.clone(),
        };
        let group = match hit
            .fields
            .as_ref()
            .and_then(|fields| fields.get(field)?.get(0))
        {
            Some(value) => json!({"term": {field: {"value": value}}}),
            None => json!({"bool": {"must_not": {"exists": {"field": field}}}}),
        };
        let query = Query::conjunction(must, Query::parse(&group)?);
        let search = |request: &InnerHitsRequest| {
            let name = request
                .name
                .clone()
                .ok_or_else(|| Error::illegal_argument("Field name cannot be null"))?;
            let source = SearchSource {
                query: Some(query.clone()),
                post_filter: self.post_filter.clone(),
                named_queries_score: self.named_queries_score,
                clauses_max: self.clauses_max,
                resolved: Arc::clone(&self.resolved),
                expansions: self.expansions.clone(),
                shape: !self.shape,
                ..request.source.clone()
            };
            Ok((name, source))
        };
        inner_hits.iter().map(search).collect()
    }
}
