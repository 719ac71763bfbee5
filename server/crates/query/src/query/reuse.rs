//! Uses a query in several places of a search without parsing or expanding it again.

use super::bool::BoolQuery;
use super::original_json::OriginalJson;
use super::{Built, Query, QueryBuilder, QueryContext};
use crate::expansions::ExpansionKey;
use std::sync::Arc;
use tandem_common::Result;

/// The assumed size of the hits of a vector search.
const NEIGHBORS_BYTES: usize = 32 << 10;

/// A query that has been built for the shard at hand.
#[derive(Debug)]
struct Prebuilt(Built);

impl QueryBuilder for Prebuilt {
    fn build(&self, _: &QueryContext<'_>) -> Result<Built> {
        Ok(self.0.box_clone())
    }
}

impl Query {
    /// Returns `query` restricted by `filter`, which does not affect scores.
    pub fn filtered(query: Option<&Query>, filter: &Query) -> Query {
        Query::conjunction(
            Some(query.cloned().unwrap_or_else(Query::match_all)),
            filter.clone(),
        )
    }

    /// Returns a `bool` of outermost queries. Without `must`, its hits score 0.
    pub(crate) fn conjunction(must: Option<Query>, filter: Query) -> Query {
        with_json(BoolQuery {
            must: must.into_iter().collect(),
            filter: vec![filter],
            ..BoolQuery::default()
        })
    }

    /// Returns a `bool` that sums the scores of outermost queries.
    pub(crate) fn disjunction(should: Vec<Query>) -> Query {
        with_json(BoolQuery {
            should,
            ..BoolQuery::default()
        })
    }

    /// Wraps a built query. The result is valid only on the same searcher, and has no JSON.
    pub(crate) fn prebuilt(built: Built) -> Query {
        Query::new("prebuilt", Prebuilt(built))
    }

    /// Like [`Query::filtered`], for use on the shard: the result has no JSON.
    pub(crate) fn post_filtered(self, filter: &Query) -> Query {
        Query::new(
            "bool",
            BoolQuery {
                must: vec![self],
                filter: vec![filter.clone()],
                ..BoolQuery::default()
            },
        )
    }

    /// Builds the query without its boost. `knn` searches while it is built, so the request keeps
    /// the result.
    pub(super) fn build_or_reuse(&self, context: &QueryContext<'_>) -> Result<Built> {
        if self.type_name != "knn" {
            return self.builder.build(context);
        }
        let address = Arc::as_ptr(&self.builder).addr();
        let key = ExpansionKey::Query {
            address,
            scope: context.scope.map(str::to_owned),
            now_millis: context.now_millis,
        };
        let mut incomplete = None;
        let search = || -> Result<(Built, Arc<dyn QueryBuilder>)> {
            let built = self.builder.build(context)?;
            // A script in the filter has failed. The caller reports that, and no later phase may
            // take these hits for valid.
            context
                .failure
                .check()
                .inspect_err(|_| incomplete = Some(built.box_clone()))?;
            Ok((built, Arc::clone(&self.builder)))
        };
        let kept = context
            .expansions
            .get(context.shard, key, |_| NEIGHBORS_BYTES, search);
        kept.map(|kept| kept.0.box_clone())
            .or_else(|error| incomplete.ok_or(error))
    }
}

fn with_json(query: BoolQuery) -> Query {
    let mut fields: Vec<Vec<u8>> = Vec::new();
    for (occur, clauses) in [
        ("must", &query.must),
        ("should", &query.should),
        ("filter", &query.filter),
    ] {
        if !clauses.is_empty() {
            let clauses: Vec<u8> = clauses
                .iter()
                .map(Query::to_text)
                .collect::<Vec<_>>()
                .join(&b',');
            fields.push(
                [
                    b"\"".as_slice(),
                    occur.as_bytes(),
                    b"\":[",
                    clauses.as_slice(),
                    b"]",
                ]
                .concat(),
            );
        }
    }
    let fields: Vec<u8> = fields.join(&b',');
    let text: Vec<u8> = [br#"{"bool":{"#.as_slice(), fields.as_slice(), b"}}"].concat();
    Query {
        json: Some(OriginalJson::shared(text.into())),
        ..Query::new("bool", query)
    }
}
