//! `_nodes`: node info, hot threads and usage. Clients use node info for sniffing.

mod secure_settings;
mod usage;

use super::thread_pools;
use crate::App;
use crate::framework::call::Call;
use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::indices::settings::shown;
use crate::root::VERSION;
use http::Method;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_action::monitor::hot_threads;
use tandem_action::monitor::node_stats::{self, NodeStats, NodeStatsResult};
use tandem_action::monitor::nodes::{self, NodeDescription, host_of};
use tandem_common::env::clock;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{CLUSTER_NAME, DATA_PATH};
use tandem_common::units::{format_time, iso_time};
use tandem_common::{Action, Result, SessionId, Settings};

const NODES: &[&[&str]] = &[&["flat_settings", "timeout"]];
const HOT_THREADS: &[&[&str]] = &[&["threads", "interval", "snapshots", "type", "doc_type", "ignore_idle_threads", "timeout"]];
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

/// The aggregations other than pipelines, grouped by the kinds of values that they take.
const AGGREGATIONS: &[(&[&str], &[&str])] = &[
    (
        &[
            "adjacency_matrix",
            "children",
            "composite",
            "filter",
            "filters",
            "global",
            "matrix_stats",
            "nested",
            "parent",
            "reverse_nested",
            "sampler",
            "scripted_metric",
            "significant_text",
            "top_hits",
        ],
        &["other"],
    ),
    (
        &[
            "auto_date_histogram",
            "avg",
            "date_range",
            "extended_stats",
            "max",
            "min",
            "percentile_ranks",
            "percentiles",
            "range",
            "stats",
            "sum",
        ],
        &["boolean", "date", "numeric"],
    ),
    (&["cardinality", "missing", "value_count"], &["boolean", "bytes", "date", "geopoint", "ip", "numeric", "range"]),
    (&["date_histogram", "histogram"], &["boolean", "date", "numeric", "range"]),
    (&["diversified_sampler"], &["boolean", "bytes", "date", "numeric"]),
    (&["geo_bounds", "geo_centroid", "geo_distance", "geohash_grid", "geotile_grid"], &["geopoint"]),
    (&["ip_range"], &["ip"]),
    (&["median_absolute_deviation", "variable_width_histogram", "weighted_avg"], &["numeric"]),
    (&["multi_terms"], &["boolean", "bytes", "date", "ip", "numeric", "other"]),
    (&["rare_terms", "significant_terms", "terms"], &["boolean", "bytes", "date", "ip", "numeric"]),
];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/nodes/info");
    let mut routes: Vec<Route> = ["/_nodes", "/_nodes/{first}", "/_nodes/{first}/{second}", "/_nodes/{first}/info/{second}"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, NODES, info))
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
        routes.push(Route::new(&[Method::GET], path, Action("cluster:monitor/nodes/hot_threads"), HOT_THREADS, hot_threads));
    }
    for path in ["/_nodes/usage", "/_nodes/{first}/usage", "/_nodes/usage/{metric}", "/_nodes/{first}/usage/{metric}"] {
        routes.push(Route::new(&[Method::GET], path, Action("cluster:monitor/nodes/usage"), &[&["timeout"]], usage::usage));
    }
    for path in ["/_nodes/reload_secure_settings", "/_nodes/{first}/reload_secure_settings"] {
        let action = Action("cluster:admin/nodes/reload_secure_settings");
        routes.push(Route::new(&[Method::POST], path, action, &[&["timeout"]], secure_settings::reload));
    }
    routes
}

async fn info(app: App, call: Call) -> Result<Response> {
    // A single segment is either a metric (`/_nodes/http`) or a node filter (`/_nodes/n1`).
    let (first, second) = (call.value("first"), call.value("second"));
    let is_metric = |text: &str| text.split(',').all(|part| METRICS.contains(&part) || part == "_all");
    let (filter, metrics) = match (first, second) {
        (first, "") if is_metric(first) => ("", first),
        (first, second) => (first, second),
    };
    let wanted = |metric: &str| metrics.is_empty() || metrics.split(',').any(|part| part == metric || part == "_all");
    let flat = call.params.bool("flat_settings", false)?;
    let responses = node_stats::execute(&app.services, &call.context, filter).await?;
    let content_bytes_max = app.content_bytes_max;
    Response::ok(&responses_json(&app, &responses, |node, stats| info_json(node, stats, content_bytes_max, flat, &wanted)))
}

/// Renders the responses of nodes, with the `_nodes` header.
pub(crate) fn responses_json(
    app: &App,
    responses: &[NodeStatsResult],
    mut shown: impl FnMut(&NodeDescription, &NodeStats) -> Value,
) -> Value {
    let described: Map<String, Value> =
        responses.iter().filter_map(|(node, stats)| stats.as_ref().ok().map(|stats| (node.id.to_string(), shown(node, stats)))).collect();
    json!({"_nodes": header_json(responses), "cluster_name": nodes::main(&app.services.cluster).cluster_name, "nodes": described})
}

/// Renders the `_nodes` header: the counts of nodes, and any failures.
pub(crate) fn header_json(responses: &[NodeStatsResult]) -> Value {
    let failure = |(node, stats): &NodeStatsResult| Some(errors::failed_node(&node.id, stats.as_ref().err()?));
    let failures: Vec<Value> = responses.iter().filter_map(failure).collect();
    let mut header = json!({"total": responses.len(), "successful": responses.len() - failures.len(), "failed": failures.len()});
    if !failures.is_empty() {
        header["failures"] = failures.into();
    }
    header
}

/// Renders the attributes of a node.
pub(crate) fn attributes_json(node: &NodeDescription) -> Map<String, Value> {
    node.attributes.iter().map(|(name, value)| (name.clone(), value.as_str().into())).collect()
}

fn info_json(node: &NodeDescription, stats: &NodeStats, content_bytes_max: usize, flat: bool, wanted: &dyn Fn(&str) -> bool) -> Value {
    let host = host_of(&node.transport_address);
    let mut body = json!({
        "name": node.name, "transport_address": node.transport_address, "host": host, "ip": host,
        "version": VERSION, "build_type": "tar", "build_hash": stats.build.hash,
    });
    if wanted("indices") {
        body["total_indexing_buffer_in_bytes"] = stats.index_buffer.into();
    }
    body["roles"] = node.roles.clone().into();
    body["attributes"] = attributes_json(node).into();
    let (started, processors) = (stats.timestamp - i64::try_from(stats.uptime_millis).unwrap_or(0), stats.processors);
    let parts: [(&str, Value); 11] = [
        ("settings", shown(&settings_of(node, stats), flat)),
        (
            "os",
            json!({
                "refresh_interval_in_millis": 1000, "name": "Linux", "pretty_name": "Linux", "arch": std::env::consts::ARCH,
                "version": stats.os_version, "available_processors": processors, "allocated_processors": processors,
            }),
        ),
        ("process", json!({"refresh_interval_in_millis": 1000, "id": stats.process_id, "mlockall": false})),
        (
            // There is no JVM, but clients read the memory limit and the process start time here.
            "jvm",
            json!({
                "pid": stats.process_id, "version": stats.build.version, "vm_name": "Tandem",
                "vm_version": stats.build.version, "vm_vendor": "Tandem", "bundled_jdk": false, "using_bundled_jdk": null,
                "start_time_in_millis": started,
                "mem": {
                    "heap_init_in_bytes": 0, "heap_max_in_bytes": stats.memory_max, "non_heap_init_in_bytes": 0,
                    "non_heap_max_in_bytes": 0, "direct_max_in_bytes": 0,
                },
                "gc_collectors": [], "memory_pools": [], "using_compressed_ordinary_object_pointers": "false", "input_arguments": [],
            }),
        ),
        ("thread_pool", thread_pools::info_json(stats)),
        ("transport", json!({"bound_address": [node.transport_address], "publish_address": node.transport_address, "profiles": {}})),
        (
            "http",
            json!({
                "bound_address": [node.http_address], "publish_address": node.http_address,
                "max_content_length_in_bytes": content_bytes_max,
            }),
        ),
        ("plugins", plugins_json()),
        ("ingest", tandem_ingest::processor_info()),
        ("aggregations", aggregations_json()),
        ("search_pipelines", tandem_ingest::search::processor_info()),
    ];
    for (metric, part) in parts.into_iter().filter(|(metric, _)| wanted(metric)) {
        body[metric] = part;
        if metric == "plugins" {
            body["modules"] = json!([]);
        }
    }
    body
}

fn aggregations_json() -> Value {
    AGGREGATIONS.iter().flat_map(|(names, types)| names.iter().map(move |name| (*name, json!({"types": types})))).collect()
}

/// Returns a node's configured settings, plus a few that clients expect.
fn settings_of(node: &NodeDescription, stats: &NodeStats) -> Settings {
    let mut settings = stats.settings.clone();
    for key in ["path.data", "path.repo"] {
        if let Some(paths) = settings.list(key) {
            settings.insert(key, SettingValue::List(paths));
        }
    }
    // A node keeps all its files in its data folder.
    let home = settings.list("path.data").and_then(|paths| paths.into_iter().next()).unwrap_or_else(|| DATA_PATH.default.to_owned());
    for key in ["path.home", "path.logs"] {
        if settings.get(key).is_none() {
            settings.set(key, home.as_str());
        }
    }
    settings.set("client.type", "node").set("node.name", node.name.as_str());
    if settings.get(CLUSTER_NAME.key).is_none() {
        settings.set(CLUSTER_NAME.key, CLUSTER_NAME.default);
    }
    settings.set("http.type.default", "netty4").set("transport.type.default", "netty4");
    settings
}

/// Returns the `ephemeral_id` of a node, which identifies one process.
pub(crate) fn ephemeral_id(session: SessionId) -> String {
    format!("{:016x}", session.0)
}

/// The OpenSearch plugins whose features are built in: (name, description, class).
const PLUGINS: [(&str, &str, &str); 10] = [
    ("opensearch-cross-cluster-replication", "Replication of indices between clusters, built in", "replication.ReplicationPlugin"),
    ("opensearch-index-management", "Index state management, built in", "indexmanagement.IndexManagementPlugin"),
    ("opensearch-knn", "Vector search, built in", "knn.plugin.KNNPlugin"),
    ("opensearch-notifications", "Notifications by webhook, built in", "notifications.NotificationPlugin"),
    ("opensearch-security", "TLS, users and roles, built in", "security.OpenSearchSecurityPlugin"),
    ("analysis-icu", "Unicode normalization, transforms, collation and word breaks, built in", "plugin.analysis.icu.AnalysisICUPlugin"),
    ("analysis-kuromoji", "Japanese analysis, built in", "plugin.analysis.kuromoji.AnalysisKuromojiPlugin"),
    ("analysis-nori", "Korean analysis, built in", "plugin.analysis.nori.AnalysisNoriPlugin"),
    ("analysis-phonetic", "Phonetic codes, built in", "plugin.analysis.AnalysisPhoneticPlugin"),
    ("analysis-smartcn", "Chinese analysis, built in", "plugin.analysis.smartcn.AnalysisSmartChinesePlugin"),
];

/// Returns the plugins that can be used. One whose dictionary this node lacks is left out, because applications choose analyzers by the list.
pub(crate) fn plugins() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    PLUGINS.into_iter().filter(|(name, ..)| tandem_analysis::is_plugin_usable(name))
}

/// Renders them as the `plugins` section of node info.
pub(crate) fn plugins_json() -> Value {
    let shown = |(name, description, class): (&str, &str, &str)| {
        json!({
            "name": name, "version": format!("{VERSION}.0"), "opensearch_version": VERSION, "java_version": "21",
            "description": description, "classname": format!("org.opensearch.{class}"), "custom_foldername": null,
            "extended_plugins": [], "has_native_controller": false, "optional_extended_plugins": [],
        })
    };
    plugins().map(shown).collect()
}

/// Only CPU time is measured, so any other `type` lists no threads.
async fn hot_threads(app: App, call: Call) -> Result<Response> {
    let interval = call.params.time("interval")?.unwrap_or(Duration::from_millis(500));
    let threads = call.params.int("threads")?.unwrap_or(3);
    let ignore_idle = call.params.bool("ignore_idle_threads", true)?;
    let of_processors = call.params.text("type").or_else(|| call.params.text("doc_type")).is_none_or(|kind| kind == "cpu");
    let (mut text, now, watched) = (String::new(), iso_time(clock::wall_millis()), format_time(interval));
    for (node, busy) in hot_threads::execute(&app.services, &call.context, call.value("first"), interval).await {
        let Ok(mut busy) = busy else { continue };
        let (host, labels) = (host_of(&node.transport_address), &node.attributes);
        let labels: Vec<String> = labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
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
            text.push_str(&format!("   {percent:.1}% ({} out of {watched}) cpu usage by thread '{name}'\n", format_time(*time)));
        }
        text.push('\n');
    }
    Ok(Response::text(text))
}

#[cfg(test)]
mod tests {
    use super::*;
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
        let shown = info_json(&node(), &NodeStats::default(), 100, false, &|metric| metric == "http");
        assert_eq!(
            shown["http"],
            json!({"bound_address": ["10.0.0.1:9200"], "publish_address": "10.0.0.1:9200", "max_content_length_in_bytes": 100})
        );
        assert_eq!((shown.get("transport"), shown.get("plugins"), shown.get("modules")), (None, None, None));
        let all = info_json(&node(), &NodeStats::default(), 100, true, &|_| true);
        assert!(METRICS.iter().filter(|metric| **metric != "indices").all(|metric| all.get(metric).is_some()));
        assert_eq!(all["settings"]["client.type"], "node");
        assert_eq!(all["plugins"][0]["name"], "opensearch-cross-cluster-replication");
    }

    #[test]
    fn an_unresponsive_node_is_listed_as_a_failure() {
        let responses = [(node(), Ok(NodeStats::default())), (node(), Err(Error::unreachable("gone")))];
        let header = header_json(&responses);
        assert_eq!((&header["total"], &header["successful"], &header["failed"]), (&json!(2), &json!(1), &json!(1)));
        assert_eq!(header["failures"][0]["caused_by"]["reason"], "gone");
    }
}
