//! `indices:data/read/msearch`: several searches in one request.

use super::search::{self, SearchRequest, SearchResponse};
use crate::Services;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Context, Result};

/// The default of `max_concurrent_searches`, per node of the cluster.
const CONCURRENT_PER_NODE: usize = 8;
/// The limit of `max_concurrent_searches`.
const CONCURRENT_MAX: usize = 256;

/// Returns how many searches run at once, given the number that the request asks for.
pub(super) fn concurrency(cluster: &ClusterService, asked: Option<usize>) -> usize {
    asked
        .unwrap_or_else(|| cluster.state().nodes.len() * CONCURRENT_PER_NODE)
        .clamp(1, CONCURRENT_MAX)
}

/// Yields the outcome of each search in the order of `requests`. Each has the full timeout, from
/// its own start.
pub fn stream<'a>(
    services: &'a Services,
    context: &'a Context,
    requests: Vec<Result<SearchRequest>>,
    max_concurrent: Option<usize>,
) -> BoxStream<'a, Result<SearchResponse>> {
    if requests.len() > 1 {
        services.light_searches.expect_overlap();
    }
    let searches = futures::stream::iter(requests).map(move |request| async move {
        // Light searches run inline, and many in a row would occupy a network thread.
        tokio::task::yield_now().await;
        let _counted = services.requests.begin_search();
        search::execute(
            services,
            &Context {
                deadline: clock::now() + context.timeout,
                ..context.clone()
            },
            request?,
        )
        .await
    });
    searches
        .buffered(concurrency(&services.cluster, max_concurrent))
        .boxed()
}

/// Collects [`stream`].
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    requests: Vec<Result<SearchRequest>>,
    max_concurrent: Option<usize>,
) -> Vec<Result<SearchResponse>> {
    stream(services, context, requests, max_concurrent)
        .collect()
        .await
}
