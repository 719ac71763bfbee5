//! `_nodes`: node info, hot threads and usage. Clients use node info for sniffing.

mod info;
mod secure_settings;
mod usage;

use crate::App;
use crate::framework::call::Call;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::framework::typed::{
    ErrorJson, Json, Named, Nullable, node_error_json, non_empty, response,
};
use crate::root::VERSION;
use http::Method;
use info::NodeInfoJson;
use std::time::Duration;
use tandem_action::monitor::hot_threads;
use tandem_action::monitor::node_stats::{self, NodeStats, NodeStatsResult};
use tandem_action::monitor::nodes::{self, NodeDescription, host_of};
use tandem_common::env::clock;
use tandem_common::units::{format_time, iso_time};
use tandem_common::{Action, Result, SessionId};

const NODES: &[&[&str]] = &[&["flat_settings", "timeout"]];
const HOT_THREADS: &[&[&str]] = &[&[
    "threads",
    "interval",
    "snapshots",
    "type",
    "doc_type",
    "ignore_idle_threads",
    "timeout",
]];
/// The node info metrics that can be requested.
const METRICS: [&str; 12] = [
    "settings",
    "os",
    "process",
    "jvm",
    "thread_pool",
    "transport",
    "http",
    "plugins",
    "ingest",
    "aggregations",
    "indices",
    "search_pipelines",
];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/nodes/info");
    let mut routes: Vec<Route> = [
        "/_nodes",
        "/_nodes/{first}",
        "/_nodes/{first}/{second}",
        "/_nodes/{first}/info/{second}",
    ]
    .into_iter()
    .map(|path| Route::typed(&[Method::GET], path, action, NODES, info))
    .collect();
    for path in [
        "/_nodes/hot_threads",
        "/_nodes/hotthreads",
        "/_nodes/{first}/hot_threads",
        "/_nodes/{first}/hotthreads",
        "/_cluster/nodes/hot_threads",
        "/_cluster/nodes/hotthreads",
        "/_cluster/nodes/{first}/hot_threads",
        "/_cluster/nodes/{first}/hotthreads",
    ] {
        routes.push(Route::new(
            &[Method::GET],
            path,
            Action("cluster:monitor/nodes/hot_threads"),
            HOT_THREADS,
            hot_threads,
        ));
    }
    for path in [
        "/_nodes/usage",
        "/_nodes/{first}/usage",
        "/_nodes/usage/{metric}",
        "/_nodes/{first}/usage/{metric}",
    ] {
        routes.push(Route::typed(
            &[Method::GET],
            path,
            Action("cluster:monitor/nodes/usage"),
            &[&["timeout"]],
            usage::usage,
        ));
    }
    for path in [
        "/_nodes/reload_secure_settings",
        "/_nodes/{first}/reload_secure_settings",
    ] {
        let action = Action("cluster:admin/nodes/reload_secure_settings");
        routes.push(Route::typed(
            &[Method::POST],
            path,
            action,
            &[&["timeout"]],
            secure_settings::reload,
        ));
    }
    routes
}

async fn info(app: App, call: Call) -> Result<Json<NodesJson<NodeInfoJson>>> {
    // A single segment is either a metric (`/_nodes/http`) or a node filter (`/_nodes/n1`).
    let first = call.value("first");
    let second = call.value("second");
    let is_metric = |text: &str| {
        text.split(',')
            .all(|part| METRICS.contains(&part) || part == "_all")
    };
    let (filter, metrics) = match (first, second) {
        (first, "") if is_metric(first) => ("", first),
        (first, second) => (first, second),
    };
    let wanted = |metric: &str| {
        metrics.is_empty()
            || metrics
                .split(',')
                .any(|part| part == metric || part == "_all")
    };
    let flat = call.params.bool("flat_settings", false)?;
    let responses = node_stats::execute(&app.services, &call.context, filter).await?;
    let content_bytes_max = app.content_bytes_max;
    Json::ok(&responses_json(&app, &responses, |node, stats| {
        NodeInfoJson::of(node, stats, content_bytes_max, flat, &wanted)
    }))
}

/// What each node has answered, by its id.
#[response]
#[schemars(inline)]
pub(crate) struct NodesJson<T> {
    _nodes: NodesHeaderJson,
    cluster_name: String,
    nodes: Named<T>,
}

/// Renders the responses of nodes, with the `_nodes` header.
pub(crate) fn responses_json<T>(
    app: &App,
    responses: &[NodeStatsResult],
    mut shown: impl FnMut(&NodeDescription, &NodeStats) -> T,
) -> NodesJson<T> {
    let described: Named<T> = responses
        .iter()
        .filter_map(|(node, stats)| {
            stats
                .as_ref()
                .ok()
                .map(|stats| (node.id.to_string(), shown(node, stats)))
        })
        .collect();
    NodesJson {
        _nodes: header_json(responses),
        cluster_name: nodes::main(&app.services.cluster).cluster_name,
        nodes: described,
    }
}

/// The counts of the nodes that were asked, and any failures.
#[response]
pub(crate) struct NodesHeaderJson {
    total: usize,
    successful: usize,
    failed: usize,
    failures: Option<Vec<ErrorJson>>,
}

/// Renders the `_nodes` header.
pub(crate) fn header_json(responses: &[NodeStatsResult]) -> NodesHeaderJson {
    let failure =
        |(node, stats): &NodeStatsResult| Some(node_error_json(&node.id, stats.as_ref().err()?));
    let failures: Vec<ErrorJson> = responses.iter().filter_map(failure).collect();
    let total = responses.len();
    let failed = failures.len();
    NodesHeaderJson {
        total,
        successful: total - failed,
        failed,
        failures: non_empty(failures),
    }
}

/// A node, as its statistics and its tasks introduce it.
#[response]
pub(super) struct NodeHeadJson {
    name: String,
    transport_address: String,
    host: String,
    ip: String,
    roles: Vec<String>,
}

impl NodeHeadJson {
    pub(super) fn of(node: &NodeDescription) -> Self {
        let address = &node.transport_address;
        Self {
            name: node.name.clone(),
            transport_address: address.clone(),
            host: host_of(address),
            ip: address.clone(),
            roles: node.roles.clone(),
        }
    }
}

/// Renders the attributes of a node.
pub(super) fn attributes_json(node: &NodeDescription) -> Named<String> {
    node.attributes.iter().cloned().collect()
}

/// Returns the `ephemeral_id` of a node, which identifies one process.
pub(crate) fn ephemeral_id(session: SessionId) -> String {
    format!("{:016x}", session.0)
}

/// The OpenSearch plugins whose features are built in: (name, description, class).
const PLUGINS: [(&str, &str, &str); 10] = [
    (
        "opensearch-cross-cluster-replication",
        "Replication of indices between clusters, built in",
        "replication.ReplicationPlugin",
    ),
    (
        "opensearch-index-management",
        "Index state management, built in",
        "indexmanagement.IndexManagementPlugin",
    ),
    (
        "opensearch-knn",
        "Vector search, built in",
        "knn.plugin.KNNPlugin",
    ),
    (
        "opensearch-notifications",
        "Notifications by webhook, built in",
        "notifications.NotificationPlugin",
    ),
    (
        "opensearch-security",
        "TLS, users and roles, built in",
        "security.OpenSearchSecurityPlugin",
    ),
    (
        "analysis-icu",
        "Unicode normalization, transforms, collation and word breaks, built in",
        "plugin.analysis.icu.AnalysisICUPlugin",
    ),
    (
        "analysis-kuromoji",
        "Japanese analysis, built in",
        "plugin.analysis.kuromoji.AnalysisKuromojiPlugin",
    ),
    (
        "analysis-nori",
        "Korean analysis, built in",
        "plugin.analysis.nori.AnalysisNoriPlugin",
    ),
    (
        "analysis-phonetic",
        "Phonetic codes, built in",
        "plugin.analysis.AnalysisPhoneticPlugin",
    ),
    (
        "analysis-smartcn",
        "Chinese analysis, built in",
        "plugin.analysis.smartcn.AnalysisSmartChinesePlugin",
    ),
];

/// Returns the plugins that can be used. One whose dictionary this node lacks is left out, because
/// applications choose analyzers by the list.
pub(crate) fn plugins() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    PLUGINS
        .into_iter()
        .filter(|(name, ..)| tandem_analysis::is_plugin_usable(name))
}

#[response]
#[derive(Default)]
pub(super) struct PluginJson {
    name: &'static str,
    version: String,
    opensearch_version: &'static str,
    java_version: &'static str,
    description: &'static str,
    classname: String,
    custom_foldername: Nullable<String>,
    extended_plugins: Vec<String>,
    has_native_controller: bool,
    optional_extended_plugins: Vec<String>,
}

/// Renders the `plugins` section of node info and cluster statistics.
pub(super) fn plugins_json() -> Vec<PluginJson> {
    let shown =
        |(name, description, class): (&'static str, &'static str, &'static str)| PluginJson {
            name,
            version: format!("{VERSION}.0"),
            opensearch_version: VERSION,
            java_version: "21",
            description,
            classname: format!("org.opensearch.{class}"),
            ..PluginJson::default()
        };
    plugins().map(shown).collect()
}

/// Only CPU time is measured, so any other `type` lists no threads.
async fn hot_threads(app: App, call: Call) -> Result<Response> {
    let interval = call
        .params
        .time("interval")?
        .unwrap_or(Duration::from_millis(500));
    let threads = call.params.int("threads")?.unwrap_or(3);
    let ignore_idle = call.params.bool("ignore_idle_threads", true)?;
    let of_processors = call
        .params
        .text("type")
        .or_else(|| call.params.text("doc_type"))
        .is_none_or(|kind| kind == "cpu");
    let mut text = String::new();
    let now = iso_time(clock::wall_millis());
    let watched = format_time(interval);
    for (node, busy) in
        hot_threads::execute(&app.services, &call.context, call.value("first"), interval).await
    {
        let Ok(mut busy) = busy else { continue };
        let host = host_of(&node.transport_address);
        let labels = &node.attributes;
        let labels: Vec<String> = labels
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        text.push_str(&format!(
            "::: {{{}}}{{{}}}{{{}}}{{{host}}}{{{}}}{{{}}}{{{}}}\n   Hot threads at {now}, interval={watched}, busiestThreads={threads}, ignoreIdleThreads={ignore_idle}:\n   \n",
            node.name,
            node.id,
            ephemeral_id(node.session),
            node.transport_address,
            crate::cat::abbreviated(&node.roles),
            labels.join(", ")
        ));
        busy.retain(|(_, time)| of_processors && !(ignore_idle && time.is_zero()));
        for (name, time) in busy.iter().take(usize::try_from(threads).unwrap_or(0)) {
            let percent = 100.0 * time.as_secs_f64() / interval.as_secs_f64().max(f64::EPSILON);
            text.push_str(&format!(
                "   {percent:.1}% ({} out of {watched}) cpu usage by thread '{name}'\n",
                format_time(*time)
            ));
        }
        text.push('\n');
    }
    Ok(Response::text(text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::{Error, NodeId};

    pub(crate) fn node() -> NodeDescription {
        NodeDescription {
            id: NodeId("id1".into()),
            name: "n1".into(),
            session: SessionId::random(),
            roles: vec!["data".into()],
            attributes: Vec::new(),
            http_address: "10.0.0.1:9200".into(),
            transport_address: "10.0.0.1:9300".into(),
            is_cluster_manager: false,
        }
    }

    #[test]
    fn only_the_requested_metrics_are_shown() {
        let shown = json!(NodeInfoJson::of(
            &node(),
            &NodeStats::default(),
            100,
            false,
            &|metric| metric == "http"
        ));
        assert_eq!(
            shown["http"],
            json!({"bound_address": ["10.0.0.1:9200"], "publish_address": "10.0.0.1:9200", "max_content_length_in_bytes": 100})
        );
        assert_eq!(
            (
                shown.get("transport"),
                shown.get("plugins"),
                shown.get("modules")
            ),
            (None, None, None)
        );
        let all = json!(NodeInfoJson::of(
            &node(),
            &NodeStats::default(),
            100,
            true,
            &|_| true
        ));
        assert!(
            METRICS
                .iter()
                .filter(|metric| **metric != "indices")
                .all(|metric| all.get(metric).is_some())
        );
        assert_eq!(all["settings"]["client.type"], "node");
        assert_eq!(
            all["plugins"][0]["name"],
            "opensearch-cross-cluster-replication"
        );
    }

    #[test]
    fn an_unresponsive_node_is_listed_as_a_failure() {
        let responses = [
            (node(), Ok(NodeStats::default())),
            (node(), Err(Error::unreachable("gone"))),
        ];
        let header = json!(header_json(&responses));
        assert_eq!(
            (&header["total"], &header["successful"], &header["failed"]),
            (&json!(2), &json!(1), &json!(1))
        );
        assert_eq!(header["failures"][0]["caused_by"]["reason"], "gone");
    }
}
