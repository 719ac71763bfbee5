//! `_nodes/usage`: how often each action was called on a node.

use super::responses_json;
use crate::framework::respond::Response;
use crate::{App, Call};
use serde_json::json;
use std::collections::BTreeMap;
use tandem_action::monitor::node_stats;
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

pub(super) async fn usage(app: App, call: Call) -> Result<Response> {
    let responses = node_stats::execute(&app.services, &call.context, call.value("first")).await?;
    let wanted = |metric: &str| call.value("metric").split(',').any(|named| ["", "_all", metric].contains(&named));
    Response::ok(&responses_json(&app, &responses, |_, stats| {
        let since = stats.timestamp - i64::try_from(stats.uptime_millis).unwrap_or(0);
        let mut body = json!({"timestamp": stats.timestamp, "since": since});
        if wanted("rest_actions") {
            let mut counts: BTreeMap<String, u64> = BTreeMap::new();
            // Actions that end in `[c]` are persistent tasks.
            for (action, usage) in stats.usage.iter().filter(|(action, _)| !action.ends_with("[c]")) {
                *counts.entry(handler(action)).or_default() += usage.begun;
            }
            body["rest_actions"] = json!(counts);
        }
        if wanted("aggregations") {
            body["aggregations"] = json!({});
        }
        body
    }))
}

fn handler(action: &str) -> String {
    let known = HANDLERS.iter().find(|(known, _)| *known == action).map(|(_, name)| *name);
    let path = action.split_once(':').map_or(action, |(_, path)| path);
    let bare = ["data/read/", "data/write/", "admin/", "monitor/"].iter().find_map(|kind| path.strip_prefix(kind));
    format!("{}_action", known.or(bare).unwrap_or(path).replace('/', "_"))
}
