//! `_nodes/stats`: statistics per node.

use super::nodes::{attributes_json, responses_json};
use super::stats::{self, StatsSelection};
use super::thread_pools;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::memory::OVERHEAD;
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_action::monitor::stats::{IndexStats, ShardCopy, sum_on};
use tandem_action::monitor::stores;
use tandem_action::monitor::volume::DeviceStats;
use tandem_action::read::replica_selection::ResponseStats;
use tandem_common::budget::MemoryUse;
use tandem_common::settings::split_list;
use tandem_common::units::format_bytes;
use tandem_common::{Action, Error, Result};
use tandem_security::access;
use tandem_shard::ShardStats;

const STATS: &[&[&str]] = &[
    &["level", "groups", "types", "fields", "fielddata_fields", "completion_fields", "include_segment_file_sizes", "timeout"],
    &["include_all", "top"],
];

/// The metrics that can be requested, in response order.
const METRICS: [&str; 28] = [
    "indices",
    "os",
    "process",
    "jvm",
    "thread_pool",
    "fs",
    "transport",
    "http",
    "breaker",
    "script",
    "discovery",
    "ingest",
    "adaptive_selection",
    "script_cache",
    "indexing_pressure",
    "shard_indexing_pressure",
    "search_backpressure",
    "cluster_manager_throttling",
    "weighted_routing",
    "file_cache",
    "task_cancellation",
    "search_pipeline",
    "resource_usage_stats",
    "segment_replication_backpressure",
    "repositories",
    "admission_control",
    "caches",
    "remote_store",
];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/nodes/stats");
    [
        "/_nodes/stats",
        "/_nodes/stats/{metric}",
        "/_nodes/stats/{metric}/{index_metric}",
        "/_nodes/{node}/stats",
        "/_nodes/{node}/stats/{metric}",
        "/_nodes/{node}/stats/{metric}/{index_metric}",
    ]
    .into_iter()
    .map(|path| Route::new(&[Method::GET], path, action, STATS, node_stats))
    .collect()
}

/// The metrics and the level of a request.
struct Wanted {
    metrics: Vec<&'static str>,
    /// The requested index metrics.
    asked: StatsSelection,
    level: Level,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    Node,
    Indices,
    Shards,
}

/// Whether the caller sees an index.
type Sees<'a> = &'a dyn Fn(&str) -> bool;

fn wanted(call: &Call) -> Result<Wanted> {
    let path = path_of(call);
    let named = split_list(call.value("metric"));
    let all = named.is_empty() || named.iter().any(|name| name == "_all");
    let mut parts = split_list(call.value("index_metric"));
    if named == ["caches"] && parts == ["request_cache"] {
        // It is the only cache of that metric.
        parts.clear();
    }
    let metrics = stats::chosen(&METRICS, &named, &path, "metric")?;
    if !parts.is_empty() && (all || !metrics.contains(&"indices")) {
        let why = if all { "all stats requested" } else { "indices stats not requested" };
        let list = call.value("index_metric");
        return Err(Error::illegal_argument(format!("request [{path}] contains index metrics [{list}] but {why}")));
    }
    let asked = stats::asked_among(&parts, call, &path, "index metric")?;
    let level = match call.params.text("level") {
        None | Some("node") => Level::Node,
        Some("tier") if named == ["caches"] => Level::Node,
        Some("indices") => Level::Indices,
        Some("shards") => Level::Shards,
        Some(_) => return Err(Error::illegal_argument("Level provided is not supported by NodeIndicesStats")),
    };
    Ok(Wanted { metrics, asked, level })
}

fn path_of(call: &Call) -> String {
    let mut path = "/_nodes".to_owned();
    for part in [call.value("node"), "stats", call.value("metric"), call.value("index_metric")] {
        if !part.is_empty() {
            path.push('/');
            path.push_str(part);
        }
    }
    path
}

async fn node_stats(app: App, call: Call) -> Result<Response> {
    let wanted = wanted(&call)?;
    let (services, context, filter) = (&app.services, &call.context, call.value("node"));
    let needs_shards = wanted.metrics.iter().any(|metric| ["indices", "caches", "breaker"].contains(metric));
    let (responses, mut indices) = if needs_shards {
        (node_stats::with_shards(services, context, filter).await?, node_stats::all_indices(services, context).await?)
    } else {
        (node_stats::execute(services, context, filter).await?, Vec::new())
    };
    if wanted.level == Level::Shards {
        stores::describe(&app.services, &call.context, &mut indices).await;
    }
    let sees = |index: &str| access::sees(&app.services.access, &call.context, index);
    Response::ok(&responses_json(&app, &responses, |node, stats| stats_json(node, stats, &indices, &wanted, &sees)))
}

fn stats_json(node: &NodeDescription, stats: &NodeStats, indices: &[IndexStats], wanted: &Wanted, sees: Sees<'_>) -> Value {
    let mut body = json!({
        "timestamp": stats.timestamp, "name": node.name, "transport_address": node.transport_address,
        "host": host_of(&node.transport_address), "ip": node.transport_address, "roles": node.roles,
    });
    body["attributes"] = attributes_json(node).into();
    for metric in &wanted.metrics {
        let (key, part) = match *metric {
            "indices" => ("indices", indices_json(node, stats, indices, wanted, sees)),
            "caches" => ("caches", caches_json(&stats.shard_sums(&node.id, indices))),
            "resource_usage_stats" => (*metric, json!({node.id.as_str(): resource_usage_json(stats)})),
            "breaker" => ("breakers", breakers_json(stats, sum_on(&node.id, indices).field_data.values().sum())),
            other => (other, metric_json(other, stats)),
        };
        if !part.is_null() {
            body[key] = part;
        }
    }
    body
}

fn indices_json(node: &NodeDescription, of_node: &NodeStats, indices: &[IndexStats], wanted: &Wanted, sees: Sees<'_>) -> Value {
    let here = |index: &IndexStats| -> Vec<ShardCopy> {
        index.copies.iter().filter(|copy| copy.node.as_ref() == Some(&node.id)).cloned().collect()
    };
    let mut held: Vec<(&str, Vec<ShardCopy>)> =
        indices.iter().map(|index| (index.index.as_str(), here(index))).filter(|(_, copies)| !copies.is_empty()).collect();
    let (mut body, requests) = (stats::metrics_json(&of_node.shard_sums(&node.id, indices), &wanted.asked), &of_node.requests);
    if let Some(indexing) = body.get_mut("indexing") {
        indexing["doc_status"] = requests.doc_status.iter().map(|(class, count)| (format!("{class}xx"), *count)).collect();
    }
    if let Some(search) = body.get_mut("search") {
        let millis = u64::try_from(requests.search_time.as_millis()).unwrap_or(u64::MAX);
        search["request"] = json!({"took": {"time_in_millis": millis, "current": requests.searches_running, "total": requests.searches}});
    }
    held.retain(|(name, _)| wanted.level != Level::Node && sees(name));
    match wanted.level {
        Level::Node => {}
        Level::Indices => {
            let shown =
                |(name, copies): &(&str, Vec<ShardCopy>)| ((*name).to_owned(), stats::sum_json(copies.iter(), &wanted.asked).into());
            body.insert("indices".into(), Value::Object(held.iter().map(shown).collect()));
        }
        Level::Shards => {
            let one = |copy: &ShardCopy| json!({copy.shard.to_string(): stats::copy_json(copy, &wanted.asked)});
            let shown = |(name, copies): &(&str, Vec<ShardCopy>)| ((*name).to_owned(), copies.iter().map(one).collect::<Value>());
            body.insert("shards".into(), Value::Object(held.iter().map(shown).collect()));
        }
    }
    Value::Object(body)
}

/// Returns `part` as a percentage of `whole`, from 0 to 100.
fn percent(part: u64, whole: u64) -> u64 {
    part.saturating_mul(100).checked_div(whole).unwrap_or(0).min(100)
}

/// Renders the `os.mem` section of node and cluster statistics.
pub(crate) fn memory_json(total: u64, free: u64) -> Value {
    let used = total.saturating_sub(free);
    let free_percent = percent(free, total);
    json!({
        "total_in_bytes": total, "free_in_bytes": free, "used_in_bytes": used, "free_percent": free_percent,
        "used_percent": 100 - free_percent,
    })
}

/// Renders one metric in OpenSearch's format, or null to omit it. Values that are not measured are zero.
fn metric_json(metric: &str, stats: &NodeStats) -> Value {
    let machine = &stats.machine;
    let now = stats.timestamp;
    let scripts = || json!({"compilations": stats.scripts.0, "cache_evictions": stats.scripts.1, "compilation_limit_triggered": 0});
    match metric {
        "os" => {
            let [one, five, fifteen] = machine.load_average;
            json!({
                "timestamp": now,
                "cpu": {"percent": machine.cpu_percent, "load_average": {"1m": one, "5m": five, "15m": fifteen}},
                "mem": memory_json(machine.memory_total, machine.memory_available),
                "swap": {
                    "total_in_bytes": machine.swap_total, "free_in_bytes": machine.swap_free,
                    "used_in_bytes": machine.swap_total.saturating_sub(machine.swap_free),
                },
            })
        }
        "process" => json!({
            "timestamp": now, "open_file_descriptors": machine.open_files, "max_file_descriptors": machine.open_files_max,
            "cpu": {"percent": machine.process_cpu_percent, "total_in_millis": machine.process_cpu_millis},
            "mem": {"total_virtual_in_bytes": machine.virtual_size},
            "tandem": {"memory_maps": machine.memory_maps.count, "max_memory_maps": machine.memory_maps.max},
        }),
        // The resident memory of the process is reported as the heap.
        "jvm" => json!({
            "timestamp": now, "uptime_in_millis": stats.uptime_millis,
            "mem": {
                "heap_used_in_bytes": machine.resident, "heap_used_percent": percent(machine.resident, stats.memory_max),
                "heap_committed_in_bytes": machine.resident, "heap_max_in_bytes": stats.memory_max,
                "non_heap_used_in_bytes": 0, "non_heap_committed_in_bytes": 0, "pools": {},
            },
            "threads": {"count": machine.threads, "peak_count": machine.threads},
            "gc": {"collectors": {
                "young": {"collection_count": 0, "collection_time_in_millis": 0},
                "old": {"collection_count": 0, "collection_time_in_millis": 0},
            }},
            "buffer_pools": {}, "classes": {"current_loaded_count": 0, "total_loaded_count": 0, "total_unloaded_count": 0},
        }),
        "thread_pool" => thread_pools::stats_json(stats),
        "fs" => fs_json(stats),
        "transport" => {
            let traffic = stats.traffic;
            json!({
                "server_open": traffic.accepted_open, "total_outbound_connections": traffic.connected, "rx_count": traffic.received.0,
                "rx_size_in_bytes": traffic.received.1, "tx_count": traffic.sent.0, "tx_size_in_bytes": traffic.sent.1,
            })
        }
        "http" => json!({"current_open": stats.connections_open, "total_opened": stats.connections_opened}),
        "script" => scripts(),
        "discovery" => json!({
            "cluster_state_queue": {"total": stats.pending_changes, "pending": stats.pending_changes, "committed": 0},
            "published_cluster_states": {"full_states": 0, "incompatible_diffs": 0, "compatible_diffs": 0},
            "cluster_state_stats": {"overall": {"update_count": stats.state_version, "total_time_in_millis": 0, "failed_count": 0}},
        }),
        "ingest" => stats.ingest.clone(),
        "search_pipeline" => stats.search_pipelines.clone(),
        "adaptive_selection" => stats.response_times.iter().map(|(node, seen)| (node.clone(), response_times_json(seen))).collect(),
        "script_cache" => json!({"sum": scripts(), "contexts": []}),
        "indexing_pressure" => indexing_pressure_json(&stats.writes),
        other => absent_feature_json(other),
    }
}

/// Renders the metric of a feature that Tandem lacks, as OpenSearch does when the feature is off.
fn absent_feature_json(metric: &str) -> Value {
    match metric {
        "shard_indexing_pressure" => json!({
            "stats": {}, "enabled": false, "enforced": false,
            "total_rejections_breakup_shadow_mode": {"node_limits": 0, "no_successful_request_limits": 0, "throughput_degradation_limits": 0},
        }),
        "search_backpressure" => {
            let none = json!({"resource_tracker_stats": {}, "cancellation_stats": {"cancellation_count": 0, "cancellation_limit_reached_count": 0}});
            json!({"search_task": none, "search_shard_task": none, "mode": "disabled"})
        }
        "cluster_manager_throttling" => json!({"stats": {"total_throttled_tasks": 0, "throttled_tasks_per_task_type": {}}}),
        "weighted_routing" => json!({"stats": {"fail_open_count": 0}}),
        "task_cancellation" => {
            let none = json!({"current_count_post_cancel": 0, "total_count_post_cancel": 0});
            json!({"search_task": none, "search_shard_task": none})
        }
        "segment_replication_backpressure" => json!({"total_rejected_requests": 0}),
        "repositories" => json!([]),
        "admission_control" => {
            let none = json!({"transport": {"rejection_count": {}}});
            json!({"global_io_usage": none, "global_cpu_usage": none})
        }
        "remote_store" => json!({"last_successful_fetch_of_pinned_timestamps": -1}),
        _ => Value::Null,
    }
}

fn fs_json(stats: &NodeStats) -> Value {
    let disk = &stats.disk;
    let sizes = json!({
        "total_in_bytes": disk.total, "free_in_bytes": disk.available, "available_in_bytes": disk.available, "cache_reserved_in_bytes": 0,
    });
    let mut data = sizes.clone();
    data["path"] = disk.path.as_str().into();
    if let Some(volume) = &stats.volume {
        data["mount"] = volume.mount.as_str().into();
        data["type"] = volume.kind.as_str().into();
    }
    let io_stats = stats.volume.as_ref().and_then(|volume| volume.device.as_ref()).map_or_else(|| json!({}), io_stats_json);
    json!({"timestamp": stats.timestamp, "total": sizes, "data": [data], "io_stats": io_stats})
}

fn io_stats_json(DeviceStats { name, read, write, busy_millis, queue_millis }: &DeviceStats) -> Value {
    let total = json!({
        "operations": read.operations.saturating_add(write.operations),
        "read_operations": read.operations, "write_operations": write.operations,
        "read_kilobytes": read.kilobytes, "write_kilobytes": write.kilobytes, "read_time": read.millis, "write_time": write.millis,
        "queue_size": queue_millis, "io_time_in_millis": busy_millis,
    });
    let mut device = total.clone();
    device["device_name"] = name.as_str().into();
    json!({"devices": [device], "total": total})
}

fn caches_json(stats: &ShardStats) -> Value {
    let cache = stats.request_cache;
    json!({"request_cache": {
        "size_in_bytes": cache.bytes, "evictions": cache.evictions, "hit_count": cache.hits, "miss_count": cache.misses,
    }})
}

fn resource_usage_json(stats: &NodeStats) -> Value {
    let memory = stats.machine.resident as f64 * 100.0 / stats.memory_max.max(1) as f64;
    json!({
        "timestamp": stats.timestamp, "cpu_utilization_percent": format!("{}.0", stats.machine.process_cpu_percent),
        "memory_utilization_percent": format!("{memory:.1}"),
    })
}

fn response_times_json(seen: &ResponseStats) -> Value {
    // The rank is shown in milliseconds for readability.
    let rank = format!("{:.1}", seen.rank() / 1e6);
    json!({"outgoing_searches": seen.under_way, "avg_response_time_ns": seen.response_nanos as u64, "rank": rank})
}

fn breakers_json(stats: &NodeStats, field_data: u64) -> Value {
    let breaker = |used: u64, limit: u64, overhead: f64, tripped: u64| {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        json!({
            "limit_size_in_bytes": limit, "limit_size": format_bytes(limit.unsigned_abs()), "estimated_size_in_bytes": used,
            "estimated_size": format_bytes(used), "overhead": overhead, "tripped": tripped,
        })
    };
    let (bodies, aggregations, resident) = (&stats.in_flight, &stats.aggregations, stats.machine.resident);
    json!({
        "request": breaker(aggregations.used, aggregations.limit, 1.0, aggregations.refused),
        "fielddata": breaker(field_data, stats.memory_max, 1.03, 0),
        "in_flight_requests": breaker(bodies.used, bodies.limit, OVERHEAD as f64, bodies.refused),
        "parent": breaker(resident, stats.memory_max, 1.0, 0),
    })
}

fn indexing_pressure_json(writes: &MemoryUse) -> Value {
    let bytes = |coordinating: u64| {
        Map::from_iter([
            ("combined_coordinating_and_primary_in_bytes".to_owned(), Value::from(coordinating)),
            ("coordinating_in_bytes".to_owned(), coordinating.into()),
            ("primary_in_bytes".to_owned(), 0.into()),
            ("replica_in_bytes".to_owned(), 0.into()),
            ("all_in_bytes".to_owned(), coordinating.into()),
        ])
    };
    let mut total = bytes(writes.taken);
    total.insert("coordinating_rejections".into(), writes.refused.into());
    total.insert("primary_rejections".into(), 0.into());
    total.insert("replica_rejections".into(), 0.into());
    json!({"memory": {
        "current": bytes(writes.used), "total": total, "limit_in_bytes": i64::try_from(writes.limit).unwrap_or(i64::MAX),
    }})
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(metric: &str, index_metric: &str) -> Result<Wanted> {
        let values = [("metric", metric.to_owned()), ("index_metric", index_metric.to_owned())];
        wanted(&Call { values: values.into(), ..Call::of("", "") })
    }

    #[test]
    fn metrics_are_checked_as_opensearch_does() {
        assert_eq!(asked("", "").map(|wanted| wanted.metrics.len()).unwrap(), METRICS.len());
        assert_eq!(asked("jvm,http", "").map(|wanted| wanted.metrics).unwrap(), ["jvm", "http"]);
        for (metric, index_metric, reason) in [
            ("transprot", "", "request [/_nodes/stats/transprot] contains unrecognized metric: [transprot] -> did you mean [transport]?"),
            ("_all,jvm", "", "request [/_nodes/stats/_all,jvm] contains _all and individual metrics [_all,jvm]"),
            ("http", "docs", "request [/_nodes/stats/http/docs] contains index metrics [docs] but indices stats not requested"),
            ("_all", "docs", "request [/_nodes/stats/_all/docs] contains index metrics [docs] but all stats requested"),
            ("indices", "nope", "request [/_nodes/stats/indices/nope] contains unrecognized index metric: [nope]"),
        ] {
            assert_eq!(asked(metric, index_metric).map(|_| ()).unwrap_err().to_string(), reason);
        }
    }

    #[test]
    fn a_percentage_of_zero_is_zero() {
        assert_eq!((percent(1, 0), percent(5, 10), percent(20, 10)), (0, 50, 100));
        assert_eq!(memory_json(0, 0)["free_percent"], 0);
    }
}
