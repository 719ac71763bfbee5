//! `_nodes/usage`: how often each action was called on a node.

use super::{NodesJson, responses_json};
use crate::framework::typed::{EmptyJson, Json, response};
use crate::{App, Call};
use std::collections::BTreeMap;
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_common::Result;

/// OpenSearch's handler names that cannot be derived from the action name.
const HANDLERS: &[(&str, &str)] = &[
    ("indices:data/write/index", "document_index"),
    ("indices:data/write/update", "document_update"),
    ("indices:data/write/delete", "document_delete"),
    ("indices:data/read/get", "document_get"),
    ("indices:data/read/mget", "document_mget"),
    ("indices:data/read/scroll", "search_scroll"),
    ("indices:data/read/scroll/clear", "clear_scroll"),
    ("indices:data/write/update/byquery", "update_by_query"),
    ("indices:data/write/delete/byquery", "delete_by_query"),
    ("indices:admin/create", "create_index"),
    ("indices:admin/delete", "delete_index"),
    ("indices:admin/get", "get_indices"),
    ("indices:admin/mapping/put", "put_mapping"),
    ("indices:admin/mappings/get", "get_mapping"),
    ("indices:admin/settings/update", "update_settings"),
    ("indices:monitor/settings/get", "get_settings"),
    ("indices:monitor/stats", "indices_stats"),
    ("cluster:monitor/health", "cluster_health"),
    ("cluster:monitor/state", "cluster_state"),
    ("cluster:monitor/stats", "cluster_stats"),
    ("cluster:monitor/settings", "cluster_get_settings"),
    ("cluster:admin/settings/update", "cluster_update_settings"),
    ("cluster:monitor/task/get", "get_task"),
    ("cluster:monitor/tasks/lists", "list_tasks"),
    ("cluster:admin/tasks/cancel", "cancel_tasks"),
    ("cluster:admin/reindex/rethrottle", "rethrottle"),
];

/// How often each action was called on a node.
#[response]
pub(super) struct NodeUsageJson {
    timestamp: i64,
    since: i64,
    rest_actions: Option<BTreeMap<String, u64>>,
    aggregations: Option<EmptyJson>,
}

pub(super) async fn usage(app: App, call: Call) -> Result<Json<NodesJson<NodeUsageJson>>> {
    let responses = node_stats::execute(&app.services, &call.context, call.value("first")).await?;
    let wanted = |metric: &str| {
        call.value("metric")
            .split(',')
            .any(|named| ["", "_all", metric].contains(&named))
    };
    Json::ok(&responses_json(&app, &responses, |_, stats| {
        NodeUsageJson {
            timestamp: stats.timestamp,
            since: stats.timestamp - i64::try_from(stats.uptime_millis).unwrap_or(0),
            rest_actions: wanted("rest_actions").then(|| counts(stats)),
            aggregations: wanted("aggregations").then_some(EmptyJson {}),
        }
    }))
}

fn counts(stats: &NodeStats) -> BTreeMap<String, u64> {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    // Actions that end in `[c]` are persistent tasks.
    for (action, usage) in stats
        .usage
        .iter()
        .filter(|(action, _)| !action.ends_with("[c]"))
    {
        *counts.entry(handler(action)).or_default() += usage.begun;
    }
    counts
}

fn handler(action: &str) -> String {
    let known = HANDLERS
        .iter()
        .find(|(known, _)| *known == action)
        .map(|(_, name)| *name);
    let path = action.split_once(':').map_or(action, |(_, path)| path);
    let bare = ["data/read/", "data/write/", "admin/", "monitor/"]
        .iter()
        .find_map(|kind| path.strip_prefix(kind));
    format!(
        "{}_action",
        known.or(bare).unwrap_or(path).replace('/', "_")
    )
}
