//! `GET /_insights/top_queries`: the slowest searches.

use crate::archive_restore::time::parse_time;
use crate::framework::routes::Route;
use crate::framework::typed::{ErrorJson, Json, node_error_json, non_empty, response};
use crate::{App, Call};
use http::Method;
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use tandem_action::monitor::top_queries::{self, TopQueriesFilter, TopQuery};
use tandem_common::{Action, Error, NodeId, Result};

/// It shows the queries of all users, so it is not below `cluster:monitor/`.
const ACTION: Action = Action("cluster:admin/opensearch/insights/top_queries");
const PARAMETERS: &[&[&str]] = &[&["from", "id", "to", "type", "verbose"]];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::GET],
            "/_insights/top_queries",
            ACTION,
            PARAMETERS,
            list,
        ),
        Route::typed(
            &[Method::GET],
            "/_insights/top_queries/{node}",
            ACTION,
            PARAMETERS,
            list,
        ),
    ]
}

/// The slowest searches, the slowest first.
#[response]
struct TopQueriesJson {
    top_queries: Vec<TopQueryJson>,
    tandem: Option<TopQueriesFailuresJson>,
}

#[response]
struct TopQueriesFailuresJson {
    /// The nodes that did not answer.
    failures: Vec<ErrorJson>,
}

#[response]
struct TopQueryJson {
    timestamp: i64,
    id: String,
    node_id: String,
    indices: Vec<String>,
    search_type: &'static str,
    total_shards: u32,
    group_by: &'static str,
    labels: BTreeMap<String, String>,
    source: Option<Value>,
    phase_latency_map: Option<TopQueryPhasesJson>,
    measurements: TopQueryMeasurementsJson,
    tandem: TopQueryDetailsJson,
}

#[response]
struct TopQueryPhasesJson {
    query: u64,
    fetch: u64,
    expand: u64,
}

#[response]
struct TopQueryMeasurementsJson {
    latency: TopQueryLatencyJson,
}

#[response]
struct TopQueryLatencyJson {
    /// Milliseconds.
    number: u64,
    count: u32,
    #[serde(rename = "aggregationType")]
    aggregation_type: &'static str,
}

#[response]
struct TopQueryDetailsJson {
    user: Option<String>,
    /// The beginning of a body that is too large for `source`.
    source_excerpt: Option<String>,
}

async fn list(app: App, call: Call) -> Result<Json<TopQueriesJson>> {
    let metric = call
        .params
        .text("type")
        .unwrap_or("latency")
        .to_ascii_lowercase();
    if !["latency", "cpu", "memory"].contains(&metric.as_str()) {
        return Err(Error::illegal_argument(format!(
            "request [/_insights/top_queries] contains invalid metric type [{metric}]"
        )));
    }
    if metric != "latency" {
        return Err(Error::illegal_argument(format!(
            "top queries by [{metric}] are not recorded; use the type [latency]"
        )));
    }
    let is_verbose = call.params.bool("verbose", true)?;
    let filter = TopQueriesFilter {
        from: call.params.text("from").map(parse_time).transpose()?,
        to: call.params.text("to").map(parse_time).transpose()?,
        id: call.params.owned("id"),
    };
    let answers =
        top_queries::execute(&app.services, &call.context, call.value("node"), &filter).await;
    let mut found = Vec::new();
    let mut failures = Vec::new();
    for (node, answer) in answers {
        match answer {
            Ok(queries) => found.extend(queries.iter().map(|query| query_json(&node.id, query))),
            Err(error) => failures.push(node_error_json(&node.id, &error)),
        }
    }
    found.sort_by_key(|query: &TopQueryJson| Reverse(query.measurements.latency.number));
    if !is_verbose {
        for query in &mut found {
            query.source = None;
            query.phase_latency_map = None;
            query.tandem.source_excerpt = None;
        }
    }
    Json::ok(&TopQueriesJson {
        top_queries: found,
        tandem: non_empty(failures).map(|failures| TopQueriesFailuresJson { failures }),
    })
}

fn query_json(node: &NodeId, recorded: &TopQuery) -> TopQueryJson {
    let source: Option<Value> = serde_json::from_str(&recorded.source).ok();
    let source_excerpt = source.is_none().then(|| recorded.source.clone());
    let [query, fetch, expand] = recorded.phases.map(|took| took.as_millis() as u64);
    let latency = TopQueryLatencyJson {
        number: recorded.took.as_millis() as u64,
        count: 1,
        aggregation_type: "NONE",
    };
    TopQueryJson {
        timestamp: recorded.timestamp,
        id: recorded.id.clone(),
        node_id: node.to_string(),
        indices: recorded
            .indices
            .split_terminator(',')
            .map(str::to_owned)
            .collect(),
        search_type: if recorded.is_dfs {
            "dfs_query_then_fetch"
        } else {
            "query_then_fetch"
        },
        total_shards: recorded.total_shards,
        group_by: "NONE",
        labels: recorded
            .opaque_id
            .iter()
            .map(|id| ("X-Opaque-Id".to_owned(), id.clone()))
            .collect(),
        source,
        phase_latency_map: Some(TopQueryPhasesJson {
            query,
            fetch,
            expand,
        }),
        measurements: TopQueryMeasurementsJson { latency },
        tandem: TopQueryDetailsJson {
            user: recorded.user.clone(),
            source_excerpt,
        },
    }
}
