//! `_rank_eval`: the quality of rankings, measured against rated documents.

use super::{GET_OR_POST, request};
use crate::framework::call::INDICES;
use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use bytes::Bytes;
use serde_json::{Value, json};
use tandem_action::read::rank_eval::{self, RankEvalRequest, RatedHits};
use tandem_common::{Action, Result, budget};

const PARAMS: &[&[&str]] = &[INDICES, &["search_type"]];

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let route = |path| {
        Route::new(
            GET_OR_POST,
            path,
            Action("indices:data/read/rank_eval"),
            PARAMS,
            evaluate,
        )
    };
    vec![route("/_rank_eval"), route("/{index}/_rank_eval")]
}

async fn evaluate(app: App, call: Call) -> Result<Response> {
    let body = call.required_body()?;
    let call = Call {
        body: Bytes::new(),
        ..call
    };
    let response = rank_eval::execute(
        &app.services,
        &call.context,
        RankEvalRequest {
            search: request::parse(&call)?,
            body,
        },
    )
    .await?;
    let mut shown = json!({"metric_score": response.score.map_or(json!("NaN"), Value::from), "details": {}, "failures": {}});
    for (id, outcome) in response.requests {
        match outcome {
            Ok(rated) => shown["details"][id] = details_json(&rated),
            Err(error) => {
                shown["failures"][id] = json!({"error": errors::body(&error, false)["error"]})
            }
        }
    }
    Response::ok(&shown)
}

fn details_json(rated: &RatedHits) -> Value {
    let mut unrated = Vec::new();
    let mut hits = Vec::new();
    for (index, hit, rating) in &rated.hits {
        budget::tick();
        let mut shown = json!({"_index": index, "_id": hit.id});
        if rating.is_none() {
            unrated.push(shown.clone());
        }
        // Widening through the decimal text keeps the digits that a search shows.
        shown["_score"] = hit
            .score
            .and_then(|score| score.to_string().parse::<f64>().ok())
            .into();
        if let Some(source) = hit
            .source
            .as_ref()
            .and_then(|source| tandem_common::json::parse(source.get().as_bytes()).ok())
        {
            shown["_source"] = source;
        }
        if let Some(fields) = &hit.fields {
            shown["fields"] = json!(fields);
        }
        if !hit.sort.is_empty() {
            shown["sort"] = json!(hit.sort);
        }
        hits.push(json!({"hit": shown, "rating": rating}));
    }
    json!({"metric_score": rated.evaluation.score, "unrated_docs": unrated, "hits": hits, "metric_details": rated.evaluation.details})
}
