//! `GET /_console/history`: a day of each node's main figures and events.

use crate::archive_restore::time::parse_time;
use crate::framework::routes::Route;
use crate::framework::typed::{ErrorJson, Json, node_error_json, response};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeMap;
use tandem_action::monitor::metric_history::{self, FIGURES, INTERVAL_MILLIS, NodeHistory};
use tandem_common::{Action, Result};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::typed(
        &[Method::GET],
        "/_console/history",
        Action("cluster:monitor/nodes/history"),
        &[&["from", "to"]],
        history,
    )]
}

/// The recent figures and events of the nodes.
#[response]
struct MetricHistoryJson {
    interval_millis: i64,
    nodes: Vec<NodeHistoryJson>,
    /// The nodes that did not answer.
    failures: Vec<ErrorJson>,
}

#[response]
struct NodeHistoryJson {
    id: String,
    name: String,
    /// The end of each sampled interval.
    times_millis: Vec<i64>,
    /// Each figure has a value or null for each of those times.
    figures: BTreeMap<String, Vec<Option<f32>>>,
    events: Vec<NodeHistoryEventJson>,
}

#[response]
struct NodeHistoryEventJson {
    time_millis: i64,
    kind: String,
    /// Some of the nodes, groups or indices that it is about.
    names: Vec<String>,
    /// The number of all of them.
    count: usize,
}

async fn history(app: App, call: Call) -> Result<Json<MetricHistoryJson>> {
    let from = call.params.text("from").map_or(Ok(0), parse_time)?;
    let to = call.params.text("to").map_or(Ok(i64::MAX), parse_time)?;
    let answers = metric_history::execute(&app.services, &call.context, from, to).await;
    let mut body = MetricHistoryJson {
        interval_millis: INTERVAL_MILLIS,
        nodes: Vec::new(),
        failures: Vec::new(),
    };
    for (node, answer) in answers {
        match answer {
            Ok(history) => body
                .nodes
                .push(node_json(node.id.to_string(), node.name, history)),
            Err(error) => body.failures.push(node_error_json(&node.id, &error)),
        }
    }
    Json::ok(&body)
}

fn node_json(id: String, name: String, history: NodeHistory) -> NodeHistoryJson {
    let NodeHistory { samples, events } = history;
    let column = |position: usize| {
        samples
            .values()
            .map(|values| values.get(position).copied().flatten())
            .collect::<Vec<_>>()
    };
    let figures = FIGURES
        .into_iter()
        .enumerate()
        .map(|(position, figure)| (figure.to_owned(), column(position)))
        .collect();
    let events = events.into_iter().map(|event| NodeHistoryEventJson {
        time_millis: event.time_millis,
        kind: event.kind,
        names: event.names,
        count: event.count,
    });
    NodeHistoryJson {
        id,
        name,
        times_millis: samples.into_keys().collect(),
        figures,
        events: events.collect(),
    }
}
