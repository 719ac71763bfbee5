//! `parent_id`: the children of one parent.

use super::{Join, TOO_EXPENSIVE};
use crate::query::{
    Built, Common, Constant, Query, QueryBuilder, QueryContext, any_of, flag, nothing, text,
    unsupported,
};
use crate::sort::keys::index_error;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::BooleanQuery;
use tantivy::{Score, Term};

#[derive(Debug)]
struct ParentIdQuery {
    child: String,
    id: String,
    ignore_unmapped: bool,
}

pub(crate) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut child = None;
    let mut id = None;
    let mut ignore_unmapped = false;
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "type" => child = Some(text(value)?),
            "id" => id = Some(text(value)?),
            "ignore_unmapped" => ignore_unmapped = flag(value)?,
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported("parent_id", key, value)),
        }
    }
    let required =
        |key: &str| Error::illegal_argument(format!("[parent_id] requires '{key}' field"));
    common.query(
        "parent_id",
        ParentIdQuery {
            child: child.ok_or_else(|| required("type"))?,
            id: id.ok_or_else(|| required("id"))?,
            ignore_unmapped,
        },
    )
}

impl QueryBuilder for ParentIdQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        context.check_expensive(TOO_EXPENSIVE)?;
        let shard = context.shard;
        let reason = match Join::to_children(shard, &self.child) {
            Some(join) => {
                let term = join.id_term(&self.id);
                let score = term_score(shard, &join.id_column, &term)?;
                let children = BooleanQuery::intersection(vec![any_of([term]), join.targets()]);
                return Ok(Constant::of(Box::new(children), score));
            }
            None if self.ignore_unmapped => return Ok(nothing()),
            None if shard.schema.mapping().join_field().is_some() => {
                format!("[parent_id] no relation found for child [{}]", self.child)
            }
            None => format!(
                "[parent_id] no join field found for index [{}]",
                shard.shard.index
            ),
        };
        Err(context.query_shard(reason, None))
    }
}

/// Returns the BM25 score of a term in a field where each document has at most one.
fn term_score(shard: &ShardSearcher, column: &str, term: &Term) -> Result<Score> {
    const K1: f64 = 1.2;
    let documents = shard.column_counts(column)?.1 as f64;
    let matching = shard.doc_freq(term).map_err(index_error)? as f64;
    Ok((((documents - matching + 0.5) / (matching + 0.5)).ln_1p() / (1.0 + K1)) as Score)
}
