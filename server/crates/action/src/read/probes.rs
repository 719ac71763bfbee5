//! The searches with which the node's own work looks into an index. They see what is refreshed, and
//! no rule of a user applies to them.

use super::search::{self, SearchRequest};
use crate::Services;
use serde_json::Value;
use std::ops::RangeInclusive;
use std::time::Duration;
use tandem_common::{Action, Context, Error, Result, SeqNo, Subject};
use tandem_query::{Hit, SearchSource};
use tandem_state::resolve::IndexNames;

const SEARCH: Action = Action("indices:data/read/search");
const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns a document of `index` that has a value in `field`.
///
/// # Errors
/// A shard does not answer, or the field cannot be searched.
#[tandem_common::boxed]
pub async fn document_with_field(
    services: &Services,
    index: &str,
    field: &str,
) -> Result<Option<Hit>> {
    let query = object("exists", object("field", field));
    let body = Value::from_iter([("query", query), ("size", 1.into())]);
    Ok(hits(services, index, None, &body).await?.pop())
}

/// Returns those of the `ids` whose last write in a shard has one of these sequence numbers.
///
/// # Errors
/// The shard does not answer.
#[tandem_common::boxed]
pub async fn ids_written(
    services: &Services,
    index: &str,
    shard: u32,
    ids: &[String],
    seq_nos: RangeInclusive<SeqNo>,
) -> Result<Vec<String>> {
    let bounds = Value::from_iter([("gte", seq_nos.start().0), ("lte", seq_nos.end().0)]);
    let filters = vec![
        object("ids", object("values", ids)),
        object("range", object("_seq_no", bounds)),
    ];
    let query = object("bool", object("filter", filters));
    let body = Value::from_iter([
        ("query", query),
        ("size", ids.len().into()),
        ("_source", false.into()),
    ]);

    let found = hits(services, index, Some(format!("_shards:{shard}")), &body).await?;
    Ok(found.into_iter().map(|hit| hit.id).collect())
}

fn object(key: &str, value: impl Into<Value>) -> Value {
    Value::from_iter([(key, value)])
}

async fn hits(
    services: &Services,
    index: &str,
    preference: Option<String>,
    body: &Value,
) -> Result<Vec<Hit>> {
    let indices = IndexNames {
        names: vec![index.to_owned()],
        ..IndexNames::default()
    };
    let request = SearchRequest {
        preference,
        allow_partial_results: Some(false),
        pipeline: Some("_none".to_owned()),
        ..SearchRequest::new(indices, SearchSource::parse(body)?)
    };
    let response = search::execute(
        services,
        &Context::with_timeout(Subject::Node, SEARCH, TIMEOUT),
        request,
    )
    .await?;
    if response.timed_out {
        return Err(Error::Timeout {
            reason: format!("a search of [{index}] has timed out"),
        });
    }
    Ok(response.hits.into_iter().map(|(_, hit)| hit).collect())
}
