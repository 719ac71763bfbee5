//! Runs the search of a terms lookup by `query`, as the user.

use super::search::{self, SearchRequest};
use super::{contexts, permission, shards};
use crate::Services;
use bytes::Bytes;
use serde_json::Value;
use std::sync::Arc;
use tandem_common::settings::catalogue::{MAX_CLAUSE_COUNT, MAX_RESULT_WINDOW, MAX_TERMS_COUNT};
use tandem_common::{Context, Error, Result};
use tandem_query::{SearchSource, TrackTotalHits};
use tandem_security::access;
use tandem_state::resolve::{self, IndexNames, Purpose};

/// How deep lookups may nest. The filter of an alias may look up terms in that same alias.
const DEPTH_MAX: usize = 4;

/// Returns the sources of all hits as a JSON array. `depth` counts the lookups that wait for this
/// one.
///
/// # Errors
/// The search fails on any shard, or has more hits than it can return: a filter with a part of the
/// terms would be wrong.
#[tandem_common::boxed]
pub(super) async fn sources(
    services: &Services,
    context: &Context,
    index: &str,
    body: &Value,
    depth: usize,
) -> Result<Bytes> {
    if depth >= DEPTH_MAX {
        return Err(Error::illegal_argument(format!(
            "terms lookups by query can be nested at most [{DEPTH_MAX}] deep"
        )));
    }
    let indices = IndexNames {
        names: vec![index.to_owned()],
        ..IndexNames::default()
    };
    if contexts::names_remote(services, &indices) {
        return Err(Error::illegal_argument(format!(
            "terms cannot be looked up in [{index}], which is in another cluster"
        )));
    }
    // A search leaves forbidden indices out, and the terms would be incomplete.
    access::require_all(&services.access, context, &[permission::SEARCH], &indices)?;
    let mut request = SearchRequest::new(indices, SearchSource::parse(body)?);
    search::narrow(services, context, &mut request)?;
    let limit = hits_max(services, &request.indices)?;
    request.allow_partial_results = Some(false);
    request.source.size = Some(limit);
    request.source.track_total_hits = Some(TrackTotalHits::Exact);
    Arc::make_mut(&mut request.source.resolved).lookup_depth = depth + 1;
    let response = search::run(services, context, request).await?;
    let total = response.total.map_or(0, |total| total.value);
    if total > limit as u64 {
        let reason = format!(
            "Terms lookup subquery total hits [{total}] exceed fetch limit [{limit}]; filter may be incomplete."
        );
        return Err(Error::illegal_argument(reason));
    }
    if response.timed_out || (response.hits.len() as u64) < total {
        return Err(Error::Timeout {
            reason: format!("the terms lookup in [{index}] has not returned all of its hits"),
        });
    }
    let sources: Vec<&str> = response
        .hits
        .iter()
        .filter_map(|(_, hit)| Some(hit.source.as_ref()?.get()))
        .collect();
    Ok(format!("[{}]", sources.join(",")).into())
}

fn hits_max(services: &Services, names: &IndexNames) -> Result<usize> {
    let clauses_max =
        shards::clauses_max(services).unwrap_or_else(|| MAX_CLAUSE_COUNT.default_value());
    let indices = resolve::indices(&services.cluster.state(), names, Purpose::Open)?;
    Ok(indices
        .iter()
        .map(|index| {
            MAX_TERMS_COUNT
                .get(&index.settings)
                .min(MAX_RESULT_WINDOW.get(&index.settings))
        })
        .fold(clauses_max, usize::min))
}
