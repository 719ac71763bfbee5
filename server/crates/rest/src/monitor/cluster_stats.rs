//! `_cluster/stats`: statistics summed over the cluster.

use super::node_stats::memory_json;
use super::nodes::header_json;
use super::{index_features, stats};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::root::VERSION;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_action::monitor::health::{self, HealthRequest};
use tandem_action::monitor::node_stats::{self, NodeStats, NodeStatsResult};
use tandem_action::monitor::nodes;
use tandem_action::monitor::stats::{IndexStats, ShardCopy};
use tandem_common::env::clock;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_state::ClusterState;

/// The parts of `_stats` that are shown, in their order.
const PARTS: [&str; 6] = ["docs", "store", "fielddata", "query_cache", "completion", "segments"];
/// The metrics that can be requested. All but the first are sections of `nodes`.
const METRICS: [&str; 10] =
    ["indices", "os", "process", "jvm", "fs", "plugins", "network_types", "discovery_types", "packaging_types", "ingest"];
/// Every role that is counted.
const ROLES: [&str; 6] = ["cluster_manager", "data", "ingest", "remote_cluster_client", "search", "warm"];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/stats");
    [
        "/_cluster/stats",
        "/_cluster/stats/nodes/{node}",
        "/_cluster/stats/{metric}/nodes/{node}",
        "/_cluster/stats/{metric}/{index_metric}/nodes/{node}",
    ]
    .into_iter()
    .map(|path| Route::new(&[Method::GET], path, action, &[&["flat_settings", "timeout"]], cluster_stats))
    .collect()
}

async fn cluster_stats(app: App, call: Call) -> Result<Response> {
    let (metrics, index_metrics) = wanted(&call)?;
    let responses = node_stats::execute(&app.services, &call.context, call.value("node")).await?;
    let indices = node_stats::all_indices(&app.services, &call.context).await?;
    let health = health::execute(&app.services, &call.context, HealthRequest::default()).await?;
    let (cluster, state) = (nodes::main(&app.services.cluster), app.services.cluster.state());
    let mut body = json!({
        "_nodes": header_json(&responses), "cluster_name": cluster.cluster_name, "cluster_uuid": cluster.cluster_uuid,
        "timestamp": clock::wall_millis(), "status": health.status.as_str(),
    });
    if metrics.contains(&"indices") {
        body["indices"] = only(indices_json(&call, &responses, &indices, &state), &index_metrics);
    }
    if metrics != ["indices"] {
        body["nodes"] = only(nodes_json(&responses, &state), &metrics);
    }
    Response::ok(&body)
}

/// The metrics and the index metrics that a request asks for.
fn wanted(call: &Call) -> Result<(Vec<&'static str>, Vec<&'static str>)> {
    let (metric, index_metric) = (call.value("metric"), call.value("index_metric"));
    let path = format!("/_cluster/stats/{metric}/{index_metric}/nodes/{}", call.value("node")).replace("//", "/");
    let metrics = stats::chosen(&METRICS, &split_list(metric), &path, "metric")?;
    if !index_metric.is_empty() && !metrics.contains(&"indices") {
        return Err(Error::illegal_argument(format!(
            "request [{path}] contains index metrics [{index_metric}] but indices stats not requested"
        )));
    }
    let known = [PARTS.as_slice(), &["shards", "mappings", "analysis"]].concat();
    Ok((metrics, stats::chosen(&known, &split_list(index_metric), &path, "index metric")?))
}

/// Filters a section to `metrics`, always keeping `count` and `versions`.
fn only(mut section: Value, metrics: &[&str]) -> Value {
    if let Value::Object(fields) = &mut section {
        fields.retain(|name, _| name == "count" || name == "versions" || metrics.contains(&name.as_str()));
    }
    section
}

/// Renders the minimum, maximum and average. With `whole`, the first two are integers.
fn min_max_avg(values: &[f64], whole: bool) -> Value {
    let number = |value: f64| if whole { json!(value as i64) } else { json!(value) };
    let (low, high) = (values.iter().copied().fold(f64::INFINITY, f64::min), values.iter().copied().fold(0.0, f64::max));
    json!({"min": number(low), "max": number(high), "avg": values.iter().sum::<f64>() / values.len() as f64})
}

fn indices_json(call: &Call, responses: &[NodeStatsResult], indices: &[IndexStats], state: &ClusterState) -> Value {
    let on_these = |copy: &&ShardCopy| copy.stats.is_some() && responses.iter().any(|(node, _)| copy.node.as_ref() == Some(&node.id));
    let held: Vec<Vec<&ShardCopy>> =
        indices.iter().map(|index| index.copies.iter().filter(on_these).collect::<Vec<_>>()).filter(|copies| !copies.is_empty()).collect();
    let mut body = Map::from_iter([("count".to_owned(), held.len().into()), ("shards".to_owned(), shards_json(&held))]);
    if let Ok(asked) = stats::asked_among(&PARTS.map(str::to_owned), call, "/_cluster/stats", "metric") {
        let mut sums = stats::sum_json(held.iter().flatten().copied(), &asked);
        body.extend(PARTS.iter().filter_map(|part| sums.remove(*part).map(|sum| ((*part).to_owned(), sum))));
    }
    body.insert("mappings".into(), index_features::mappings_json(state));
    body.insert("analysis".into(), index_features::analysis_json(state));
    Value::Object(body)
}

fn shards_json(held: &[Vec<&ShardCopy>]) -> Value {
    if held.is_empty() {
        return json!({});
    }
    let copies: Vec<f64> = held.iter().map(|copies| copies.len() as f64).collect();
    let primaries: Vec<f64> = held.iter().map(|copies| copies.iter().filter(|copy| copy.primary).count() as f64).collect();
    let replication: Vec<f64> =
        copies.iter().zip(&primaries).map(|(all, primary)| if *primary > 0.0 { (all - primary) / primary } else { 0.0 }).collect();
    let (all, primary) = (copies.iter().sum::<f64>(), primaries.iter().sum::<f64>());
    json!({
        "total": all as i64, "primaries": primary as i64,
        "replication": if primary > 0.0 { (all - primary) / primary } else { 0.0 },
        "index": {
            "shards": min_max_avg(&copies, true),
            "primaries": min_max_avg(&primaries, true),
            "replication": min_max_avg(&replication, false),
        },
    })
}

fn nodes_json(responses: &[NodeStatsResult], state: &ClusterState) -> Value {
    let known: Vec<&NodeStats> = responses.iter().filter_map(|(_, stats)| stats.as_ref().ok()).collect();
    let sum = |value: &dyn Fn(&NodeStats) -> u64| known.iter().map(|stats| value(stats)).sum::<u64>();
    let with_role = |role: &str| responses.iter().filter(|(node, _)| node.roles.iter().any(|own| own == role)).count();
    let mut count = Map::from_iter([("total".to_owned(), json!(responses.len()))]);
    count.extend(ROLES.into_iter().map(|role| (role.to_owned(), json!(with_role(role)))));
    count.insert("master".into(), with_role("cluster_manager").into());
    count.insert("coordinating_only".into(), responses.iter().filter(|(node, _)| node.roles.is_empty()).count().into());
    let processors = sum(&|stats| u64::from(stats.processors));
    let files: Vec<u64> = known.iter().map(|stats| stats.machine.open_files).collect();
    let (files_all, nodes) = (files.iter().sum::<u64>(), known.len());
    let mut by_version = BTreeMap::<&str, usize>::new();
    known.iter().for_each(|stats| *by_version.entry(&stats.build.version).or_default() += 1);
    let versions = by_version.into_iter().map(|(version, count)| {
        json!({
            "version": version, "vm_name": "Tandem", "vm_version": version, "vm_vendor": "Tandem", "bundled_jdk": false,
            "using_bundled_jdk": false, "count": count,
        })
    });
    json!({
        "count": count, "versions": [VERSION],
        "os": {
            "available_processors": processors, "allocated_processors": processors,
            "names": [{"name": "Linux", "count": nodes}], "pretty_names": [{"pretty_name": "Linux", "count": nodes}],
            "mem": memory_json(sum(&|stats| stats.machine.memory_total), sum(&|stats| stats.machine.memory_available)),
        },
        "process": {
            "cpu": {"percent": sum(&|stats| u64::from(stats.machine.process_cpu_percent))},
            "open_file_descriptors": {
                "min": files.iter().min(), "max": files.iter().max(), "avg": files_all.checked_div(files.len() as u64).unwrap_or(0),
            },
        },
        "jvm": {
            "max_uptime_in_millis": known.iter().map(|stats| stats.uptime_millis).max().unwrap_or(0),
            "versions": versions.collect::<Vec<_>>(),
            "mem": {
                "heap_used_in_bytes": sum(&|stats| stats.machine.resident),
                "heap_max_in_bytes": sum(&|stats| stats.memory_max),
            },
            "threads": sum(&|stats| stats.machine.threads),
        },
        "fs": {
            "total_in_bytes": sum(&|stats| stats.disk.total), "free_in_bytes": sum(&|stats| stats.disk.available),
            "available_in_bytes": sum(&|stats| stats.disk.available), "cache_reserved_in_bytes": 0,
        },
        "plugins": super::nodes::plugins_json(),
        "network_types": {"transport_types": {"netty4": nodes}, "http_types": {"netty4": nodes}},
        "discovery_types": {if responses.len() == 1 { "single-node" } else { "zen" }: nodes},
        "packaging_types": [{"type": "tar", "count": nodes}],
        "ingest": {"number_of_pipelines": state.ingest_pipelines.len(), "processor_stats": processors_json(&known)},
    })
}

/// Sums the statistics of ingest processors by their type.
fn processors_json(nodes: &[&NodeStats]) -> Value {
    let pipelines = nodes.iter().filter_map(|stats| stats.ingest["pipelines"].as_object()).flat_map(Map::values);
    let entries = pipelines.filter_map(|pipeline| pipeline["processors"].as_array()).flatten();
    let mut sums: BTreeMap<&str, BTreeMap<&str, u64>> = BTreeMap::new();
    for processor in entries.filter_map(Value::as_object).flat_map(Map::values) {
        let sum = sums.entry(processor["type"].as_str().unwrap_or_default()).or_default();
        for name in ["count", "failed", "current", "time_in_millis"] {
            *sum.entry(name).or_default() += processor["stats"][name].as_u64().unwrap_or(0);
        }
    }
    json!(sums)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minimum_maximum_and_average_are_rendered() {
        assert_eq!(min_max_avg(&[1.0, 2.0], true), json!({"min": 1, "max": 2, "avg": 1.5}));
        assert_eq!(shards_json(&[]), json!({}));
    }
}
