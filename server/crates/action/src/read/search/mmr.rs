//! Applies `ext.mmr` to the candidates that a search has found.

use super::SearchResponse;
use crate::Services;
use tandem_common::Result;
use tandem_common::blocking::{self, Lane};
use tandem_query::MmrReranker;

#[tandem_common::boxed]
pub(super) async fn rerank(
    services: &Services,
    reranker: MmrReranker,
    response: SearchResponse,
) -> Result<SearchResponse> {
    let mut reranker = reranker;
    let mut response = response;
    let candidates = std::mem::take(&mut response.hits);
    let state = services.cluster.state();
    for (name, _) in &candidates {
        if let Some(index) = state.indices.get(name.as_str()) {
            reranker.read_mapping(&index.mapping)?;
        }
    }
    response.hits =
        blocking::run_stoppable(Lane::Requests, move || reranker.rerank(candidates)).await?;
    response.max_score = response
        .hits
        .iter()
        .filter_map(|(_, hit)| hit.score)
        .reduce(f32::max);
    Ok(response)
}
