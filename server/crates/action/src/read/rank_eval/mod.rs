//! `indices:data/read/rank_eval`: runs searches and measures their hits against rated documents.

mod body;
mod metric;

pub use metric::Evaluation;

use super::msearch;
use super::search::SearchRequest;
use crate::Services;
use bytes::Bytes;
use tandem_common::blocking::{self, Lane};
use tandem_common::{Context, Result, budget};
use tandem_query::Hit;

/// A ranking evaluation.
#[derive(Clone, Debug)]
pub struct RankEvalRequest {
    /// The indices and search type of every search. Its source is replaced.
    pub search: SearchRequest,
    /// The rated requests, the metric and the templates, as JSON.
    pub body: Bytes,
}

/// The outcome of an evaluation.
#[derive(Clone, Debug)]
pub struct RankEvalResponse {
    /// The mean score of the searches that succeeded; `None` if none did.
    pub score: Option<f64>,
    /// The outcome of each rated request, with its id.
    pub requests: Vec<(String, Result<RatedHits>)>,
}

/// The evaluated hits of one search.
#[derive(Clone, Debug)]
pub struct RatedHits {
    /// The metric's evaluation of the hits.
    pub evaluation: Evaluation,
    /// The index, the hit and its rating.
    pub hits: Vec<(String, Hit, Option<i32>)>,
}

/// Evaluates the rated requests. Searches that fail are reported in the response.
///
/// # Errors
/// The body is invalid.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: RankEvalRequest,
) -> Result<RankEvalResponse> {
    let RankEvalRequest { search, body } = request;
    let state = services.cluster.state();
    let spec =
        blocking::run_stoppable(Lane::Short, move || body::parse(&body, &state.scripts)).await?;
    let searches = spec
        .requests
        .iter()
        .inspect(|_| budget::tick())
        .map(|rated| {
            rated.source.clone().map(|source| SearchRequest {
                source,
                ..search.clone()
            })
        })
        .collect();
    let responses = msearch::execute(services, context, searches, Some(spec.concurrent_max)).await;
    let mut requests = Vec::new();
    for (rated, response) in spec.requests.into_iter().zip(responses) {
        let outcome = response.map(|found| {
            let ranked: Vec<_> = found
                .hits
                .iter()
                .map(|(index, hit)| rated.ratings.get(&(index.clone(), hit.id.clone())).copied())
                .collect();
            let evaluation = spec
                .metric
                .evaluate(&ranked, rated.ratings.into_values().collect());
            RatedHits {
                evaluation,
                hits: found
                    .hits
                    .into_iter()
                    .zip(ranked)
                    .map(|((index, hit), rating)| (index, hit, rating))
                    .collect(),
            }
        });
        requests.push((rated.id, outcome));
    }
    let scores: Vec<f64> = requests
        .iter()
        .filter_map(|(_, outcome)| Some(outcome.as_ref().ok()?.evaluation.score))
        .collect();
    Ok(RankEvalResponse {
        score: (!scores.is_empty()).then(|| scores.iter().sum::<f64>() / scores.len() as f64),
        requests,
    })
}
