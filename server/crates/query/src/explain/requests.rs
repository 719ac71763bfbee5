//! The shard-level part of `_explain` and `_validate/query`.

use super::{describe, explain};
use crate::query::{Built, QueryContext};
use crate::term_lookups::TermLookups;
use crate::{Query, SearchSource};
use serde_json::value::RawValue;
use tandem_common::{Error, Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::AllQuery;

/// Returns whether the query of `source` matches the document `id`, and the explanation; `None` if
/// there is no such document.
///
/// # Errors
/// A query that does not fit the mapping, or a script that fails.
pub fn explain_document(
    shard: &ShardSearcher,
    source: &SearchSource,
    id: &str,
    now_millis: i64,
    settings: &Settings,
) -> Result<Option<(bool, Box<RawValue>)>> {
    let Some(address) = shard.address_of(id)? else {
        return Ok(None);
    };
    let _lookups = TermLookups::begin(shard);
    let context = QueryContext::of(shard, settings, now_millis, source);
    let explanation = explain(
        &context,
        &*build(&context, source)?,
        address.segment_ord,
        address.doc_id,
    )?;
    Ok(Some((explanation.matched, explanation.to_json()?)))
}

/// Returns the query of `source` as it would run on this shard, in Lucene's notation.
///
/// # Errors
/// A query that does not fit the mapping.
pub fn describe_query(
    shard: &ShardSearcher,
    source: &SearchSource,
    now_millis: i64,
    settings: &Settings,
) -> Result<String> {
    let _lookups = TermLookups::begin(shard);
    let query = build(
        &QueryContext::of(shard, settings, now_millis, source),
        source,
    )?;
    let text = describe(shard, &*query);
    if query.is::<AllQuery>() {
        // OpenSearch prints this for a `match_all` that terminates early. It terminates early here
        // too.
        return Ok(format!(
            "ApproximateScoreQuery(originalQuery={text}, approximationQuery=Approximate({text}))"
        ));
    }
    Ok(text)
}

fn build(context: &QueryContext<'_>, source: &SearchSource) -> Result<Built> {
    source
        .query
        .as_ref()
        .unwrap_or(&Query::match_all())
        .build_on_shard(context)
        .map_err(|error| match error {
            // Unlike a search, these requests report an invalid date as a failure to create the
            // query.
            Error::Parse { .. } => context.query_shard(
                format!("failed to create query: {error}"),
                Some(Box::new(error)),
            ),
            error => error,
        })
}
