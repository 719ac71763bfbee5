//! `_stats`: shard statistics and retention leases.

use crate::documents::document::CopiesJson;
use crate::framework::call::INDICES;
use crate::framework::params::did_you_mean;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::monitor::stats::{self, IndexStats, ShardCopy};
use tandem_action::monitor::stores;
use tandem_common::pattern::matches;
use tandem_common::settings::split_list;
use tandem_common::units::format_time;
use tandem_common::{Action, Error, Result};
use tandem_shard::{CommitStats, SearchTotals, ShardStats};
use tandem_state::resolve::IndicesOptions;

const STATS: &[&[&str]] = &[
    INDICES,
    &[
        "level",
        "groups",
        "fields",
        "fielddata_fields",
        "completion_fields",
        "include_segment_file_sizes",
        "include_unloaded_segments",
        "forbid_closed_indices",
    ],
];

/// The metrics in response order, each with its name in a request and its name in the response.
const METRICS: [(&str, &str); 16] = [
    ("docs", "docs"),
    ("store", "store"),
    ("indexing", "indexing"),
    ("get", "get"),
    ("search", "search"),
    ("merge", "merges"),
    ("refresh", "refresh"),
    ("flush", "flush"),
    ("warmer", "warmer"),
    ("query_cache", "query_cache"),
    ("fielddata", "fielddata"),
    ("completion", "completion"),
    ("segments", "segments"),
    ("translog", "translog"),
    ("request_cache", "request_cache"),
    ("recovery", "recovery"),
];

/// The statistics that a request selects.
pub(crate) struct StatsSelection {
    /// Indices into [`METRICS`].
    metrics: Vec<usize>,
    /// Patterns of search groups.
    groups: Vec<String>,
    /// Patterns of the fields whose fielddata size is listed separately.
    fielddata_fields: Vec<String>,
    /// Patterns of the fields whose completion size is listed separately.
    completion_fields: Vec<String>,
}

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("indices:monitor/stats");
    ["/_stats", "/_stats/{metric}", "/{index}/_stats", "/{index}/_stats/{metric}"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, STATS, index_stats))
        .collect()
}

fn asked(call: &Call) -> Result<StatsSelection> {
    asked_among(&split_list(call.value("metric")), call, &path_of(call), "metric")
}

/// Returns the metrics among `known` that a request names, in the order of `known`, or all if it names none. `path` and `kind`, the
/// request's term for a metric, are for error messages.
///
/// # Errors
/// A name is unknown, or `_all` is combined with other metrics.
pub(crate) fn chosen(known: &[&'static str], named: &[String], path: &str, kind: &str) -> Result<Vec<&'static str>> {
    let all = named.is_empty() || named.iter().any(|name| name == "_all");
    if all && named.len() > 1 {
        return Err(Error::illegal_argument(format!("request [{path}] contains _all and individual {kind}s [{}]", named.join(","))));
    }
    let mut unknown: Vec<&str> = named.iter().map(String::as_str).filter(|name| !all && !known.contains(name)).collect();
    if !unknown.is_empty() {
        unknown.sort_unstable();
        let named: Vec<String> = unknown.iter().map(|name| format!("[{name}]{}", did_you_mean(name, known.iter().copied()))).collect();
        let plural = if unknown.len() > 1 { "s" } else { "" };
        return Err(Error::illegal_argument(format!("request [{path}] contains unrecognized {kind}{plural}: {}", named.join(", "))));
    }
    Ok(known.iter().copied().filter(|metric| all || named.iter().any(|name| name == metric)).collect())
}

/// Reads the selected statistics from a list of metric names and the request parameters.
///
/// # Errors
/// As [`chosen`].
pub(crate) fn asked_among(named: &[String], call: &Call, path: &str, kind: &str) -> Result<StatsSelection> {
    let names = chosen(&METRICS.map(|(name, _)| name), named, path, kind)?;
    let metrics = (0..METRICS.len()).filter(|at| names.contains(&METRICS[*at].0)).collect();
    let fields = |own: &str| {
        let named = call.params.list(own);
        if named.is_empty() { call.params.list("fields") } else { named }
    };
    Ok(StatsSelection {
        metrics,
        groups: call.params.list("groups"),
        fielddata_fields: fields("fielddata_fields"),
        completion_fields: fields("completion_fields"),
    })
}

fn path_of(call: &Call) -> String {
    let prefix = if call.value("index").is_empty() { String::new() } else { format!("/{}", call.value("index")) };
    format!("{prefix}/_stats/{}", call.value("metric"))
}

async fn index_stats(app: App, call: Call) -> Result<Response> {
    let asked = asked(&call)?;
    let level = call.params.text("level").unwrap_or("indices").to_owned();
    if !["cluster", "indices", "shards"].contains(&level.as_str()) {
        return Err(Error::illegal_argument(format!(
            "level parameter must be one of [cluster] or [indices] or [shards] but was [{level}]"
        )));
    }
    let forbid_closed = call.params.bool("forbid_closed_indices", true)?;
    let with_unloaded = call.params.bool("include_unloaded_segments", false)?;
    let named = call.indices(IndicesOptions::default())?;
    let (shards, mut indices) = stats::execute(&app.services, &call.context, named, forbid_closed, with_unloaded).await?;
    if level == "shards" {
        stores::describe(&app.services, &call.context, &mut indices).await;
    }
    let copies = || indices.iter().flat_map(|index| &index.copies);
    let mut body = json!({"_shards": CopiesJson(&shards), "_all": totals(copies(), &asked)});
    if level != "cluster" {
        let shown = |index: &IndexStats| (index.index.clone(), index_json(index, &asked, level == "shards"));
        body["indices"] = Value::Object(indices.iter().map(shown).collect());
    }
    Response::ok(&body)
}

fn totals<'a>(copies: impl Iterator<Item = &'a ShardCopy> + Clone, asked: &StatsSelection) -> Value {
    let primaries = sum_json(copies.clone().filter(|copy| copy.primary), asked);
    json!({"primaries": primaries, "total": sum_json(copies, asked)})
}

/// The sum over copies.
pub(crate) fn sum_json<'a>(copies: impl Iterator<Item = &'a ShardCopy>, asked: &StatsSelection) -> Map<String, Value> {
    metrics_json(&stats::sum_of(copies).unwrap_or_default(), asked)
}

pub(super) fn metrics_json(stats: &ShardStats, asked: &StatsSelection) -> Map<String, Value> {
    asked.metrics.iter().map(|at| (METRICS[*at].1.to_owned(), metric_json(METRICS[*at].0, stats, asked))).collect()
}

/// Renders one metric in OpenSearch's format. Statistics of features that Tandem lacks are zero.
fn metric_json(metric: &str, stats: &ShardStats, asked: &StatsSelection) -> Value {
    match metric {
        "docs" if stats.set_aside_docs > 0 => {
            json!({"count": stats.docs, "deleted": stats.deleted_docs, "set_aside": stats.set_aside_docs})
        }
        "docs" => json!({"count": stats.docs, "deleted": stats.deleted_docs}),
        "store" => json!({"size_in_bytes": stats.store_bytes, "reserved_in_bytes": 0}),
        "indexing" => json!({
            "index_total": stats.indexing.count, "index_time_in_millis": stats.indexing.millis,
            "index_current": stats.activity.indexing,
            "index_failed": stats.rejected_documents + stats.version_conflicts,
            "delete_total": stats.delete.count, "delete_time_in_millis": stats.delete.millis, "delete_current": stats.activity.deleting,
            "noop_update_total": stats.noop_updates, "is_throttled": false, "throttle_time_in_millis": 0, "doc_status": {},
        }),
        "get" => get(stats),
        "search" => search(stats, &asked.groups),
        "merge" => json!({
            "current": stats.merges_running, "current_docs": 0, "current_size_in_bytes": 0,
            "total": stats.merge.count, "total_time_in_millis": stats.merge.millis, "total_docs": stats.merged_docs,
            "total_size_in_bytes": 0,
            "total_stopped_time_in_millis": 0, "total_throttled_time_in_millis": 0, "total_auto_throttle_in_bytes": 0,
            "unreferenced_file_cleanups_performed": 0,
        }),
        "refresh" => json!({
            "total": stats.refresh.count, "total_time_in_millis": stats.refresh.millis,
            "external_total": stats.refresh.count, "external_total_time_in_millis": stats.refresh.millis, "listeners": 0,
        }),
        "flush" => {
            json!({"total": stats.flush.count, "periodic": stats.periodic_flushes, "total_time_in_millis": stats.flush.millis})
        }
        "warmer" => json!({"current": 0, "total": 0, "total_time_in_millis": 0}),
        "query_cache" => json!({
            "memory_size_in_bytes": 0, "total_count": 0, "hit_count": 0, "miss_count": 0, "cache_size": 0, "cache_count": 0,
            "evictions": 0,
        }),
        "fielddata" => {
            let mut body = by_field("memory_size_in_bytes", &stats.field_data, &asked.fielddata_fields);
            body.insert("evictions".into(), 0.into());
            body.into()
        }
        "completion" => by_field("size_in_bytes", &stats.completion, &asked.completion_fields).into(),
        "segments" => segments(stats),
        "translog" => json!({
            "operations": stats.translog_operations, "size_in_bytes": stats.translog_bytes,
            "uncommitted_operations": stats.translog_operations, "uncommitted_size_in_bytes": stats.translog_bytes,
            "earliest_last_modified_age": 0,
            "remote_store": {"upload": {
                "total_uploads": {"started": 0, "failed": 0, "succeeded": 0},
                "total_upload_size": {"started_bytes": 0, "failed_bytes": 0, "succeeded_bytes": 0},
            }},
        }),
        "request_cache" => {
            let cache = stats.request_cache;
            json!({"memory_size_in_bytes": cache.bytes, "evictions": cache.evictions, "hit_count": cache.hits, "miss_count": cache.misses})
        }
        _ => json!({"current_as_source": 0, "current_as_target": 0, "throttle_time_in_millis": 0}),
    }
}

/// Renders a total size in bytes, and the sizes of the requested fields.
fn by_field(name: &str, bytes: &BTreeMap<String, u64>, patterns: &[String]) -> Map<String, Value> {
    let mut body = Map::from_iter([(name.to_owned(), bytes.values().sum::<u64>().into())]);
    let named = bytes.iter().filter(|(field, _)| patterns.iter().any(|pattern| matches(pattern, field)));
    let fields: Map<String, Value> = named.map(|(field, bytes)| (field.clone(), json!({ name: bytes }))).collect();
    if !patterns.is_empty() {
        body.insert("fields".into(), fields.into());
    }
    body
}

/// OpenSearch prints a zero duration in seconds.
fn readable_time(millis: u64) -> String {
    if millis == 0 { "0s".to_owned() } else { format_time(Duration::from_millis(millis)) }
}

fn get(stats: &ShardStats) -> Value {
    let (exists, missing_millis) = (stats.get.count.saturating_sub(stats.get_missing), stats.activity.get_missing_millis);
    json!({
        "total": stats.get.count, "getTime": readable_time(stats.get.millis), "time_in_millis": stats.get.millis,
        "exists_total": exists, "exists_time_in_millis": stats.get.millis.saturating_sub(missing_millis),
        "missing_total": stats.get_missing, "missing_time_in_millis": missing_millis, "current": stats.activity.gets,
    })
}

fn search(stats: &ShardStats, groups: &[String]) -> Value {
    let mut body = json!({"open_contexts": stats.scrolls.current + stats.points_in_time.current});
    let mut groups_json = Map::new();
    for (group, totals) in stats.search_groups.iter().filter(|(group, _)| groups.iter().any(|pattern| matches(pattern, group))) {
        groups_json.insert(group.clone(), Value::Object(search_totals(*totals)));
    }
    if let Value::Object(fields) = &mut body {
        fields.extend(search_totals(SearchTotals { query: stats.query, fetch: stats.fetch }));
        let activity = stats.activity;
        fields.insert("query_current".into(), activity.queries.into());
        fields.insert("fetch_current".into(), activity.fetches.into());
        fields.insert("suggest_total".into(), activity.suggest.count.into());
        fields.insert("suggest_time_in_millis".into(), activity.suggest.millis.into());
        for (kind, contexts) in [("scroll", stats.scrolls), ("point_in_time", stats.points_in_time)] {
            fields.insert(format!("{kind}_total"), contexts.freed.count.into());
            fields.insert(format!("{kind}_time_in_millis"), contexts.freed.millis.into());
            fields.insert(format!("{kind}_current"), contexts.current.into());
        }
        if !groups_json.is_empty() {
            fields.insert("groups".into(), Value::Object(groups_json));
        }
    }
    body
}

fn search_totals(totals: SearchTotals) -> Map<String, Value> {
    let numbers = [
        ("query_total", totals.query.count),
        ("query_time_in_millis", totals.query.millis),
        ("query_current", 0),
        ("concurrent_query_total", 0),
        ("concurrent_query_time_in_millis", 0),
        ("concurrent_query_current", 0),
    ];
    let mut fields: Map<String, Value> = numbers.into_iter().map(|(name, number)| (name.to_owned(), number.into())).collect();
    fields.insert("concurrent_avg_slice_count".into(), 0.0.into());
    let rest = [
        ("fetch_total", totals.fetch.count),
        ("fetch_time_in_millis", totals.fetch.millis),
        ("fetch_current", 0),
        ("scroll_total", 0),
        ("scroll_time_in_millis", 0),
        ("scroll_current", 0),
        ("point_in_time_total", 0),
        ("point_in_time_time_in_millis", 0),
        ("point_in_time_current", 0),
        ("suggest_total", 0),
        ("suggest_time_in_millis", 0),
        ("suggest_current", 0),
        ("search_idle_reactivate_count_total", 0),
    ];
    fields.extend(rest.into_iter().map(|(name, number)| (name.to_owned(), number.into())));
    fields
}

fn segments(stats: &ShardStats) -> Value {
    let transfer = |names: [&str; 3]| names.into_iter().map(|name| (name.to_owned(), Value::from(0))).collect::<Map<_, _>>();
    let sizes = || json!({"started_bytes": 0, "succeeded_bytes": 0, "failed_bytes": 0});
    let mut fields: Map<String, Value> = Map::from_iter([("count".to_owned(), stats.segments.into())]);
    for name in [
        "memory",
        "terms_memory",
        "stored_fields_memory",
        "term_vectors_memory",
        "norms_memory",
        "points_memory",
        "doc_values_memory",
        "index_writer_memory",
        "version_map_memory",
        "fixed_bit_set_memory",
    ] {
        fields.insert(format!("{name}_in_bytes"), 0.into());
    }
    fields.insert("max_unsafe_auto_id_timestamp".into(), (-1).into());
    fields.insert(
        "remote_store".into(),
        json!({
            "upload": {
                "total_upload_size": sizes(), "refresh_size_lag": {"total_bytes": 0, "max_bytes": 0},
                "max_refresh_time_lag_in_millis": 0, "total_time_spent_in_millis": 0, "pressure": {"total_rejections": 0},
            },
            "download": {"total_download_size": sizes(), "total_time_spent_in_millis": 0},
        }),
    );
    fields.insert("segment_replication".into(), transfer(["max_bytes_behind", "total_bytes_behind", "max_replication_lag"]).into());
    fields.insert("file_sizes".into(), json!({}));
    Value::Object(fields)
}

fn index_json(index: &IndexStats, asked: &StatsSelection, with_shards: bool) -> Value {
    let mut body = json!({"uuid": index.uuid});
    if let (Value::Object(fields), Value::Object(sums)) = (&mut body, totals(index.copies.iter(), asked)) {
        fields.extend(sums);
    }
    if with_shards {
        let mut shards: Map<String, Value> = Map::new();
        for copy in index.copies.iter().filter(|copy| copy.node.is_some()) {
            let list = shards.entry(copy.shard.to_string()).or_insert_with(|| json!([]));
            if let Value::Array(list) = list {
                list.push(copy_json(copy, asked));
            }
        }
        body["shards"] = Value::Object(shards);
    }
    body
}

/// Renders one shard copy with its routing, statistics and retention leases.
pub(crate) fn copy_json(copy: &ShardCopy, asked: &StatsSelection) -> Value {
    let mut body =
        json!({"routing": {"state": copy.state, "primary": copy.primary, "node": copy.node, "relocating_node": copy.relocating_to}});
    if let (Value::Object(fields), Some(stats)) = (&mut body, &copy.stats) {
        fields.extend(metrics_json(stats, asked));
        let seq_no = json!({
            "max_seq_no": stats.max_seq_no,
            "local_checkpoint": stats.local_checkpoint,
            "global_checkpoint": stats.global_checkpoint,
        });
        fields.insert("seq_no".into(), seq_no);
        let lease = |lease: &stats::LeaseDescription| json!({"id": lease.id, "retaining_seq_no": lease.retaining_seq_no, "timestamp": lease.timestamp, "source": lease.source});
        let leases: Vec<Value> = copy.leases.iter().map(lease).collect();
        // The history that is retained for followers and replicas. The `translog` section counts only what a restart would replay.
        let history = json!({"operations": stats.history_operations, "size_in_bytes": stats.history_bytes});
        fields.insert("tandem".into(), json!({"history": history}));
        fields.insert("retention_leases".into(), json!({"primary_term": copy.primary_term, "version": leases.len(), "leases": leases}));
    }
    if let Some(store) = &copy.store {
        if let Some(commit) = &store.commit {
            body["commit"] = commit_json(commit);
        }
        body["shard_path"] = json!({"state_path": store.data_path, "data_path": store.data_path, "is_custom_data_path": false});
    }
    body
}

fn commit_json(commit: &CommitStats) -> Value {
    let checkpoint = commit.checkpoint.to_string();
    json!({
        "id": format!("{:08x}", commit.id), "generation": commit.generation,
        "user_data": {"history_uuid": commit.history, "local_checkpoint": checkpoint, "max_seq_no": checkpoint},
        "num_docs": commit.docs,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::{IndexUuid, NodeId};
    use tandem_state::health::Health as HealthStatus;
    use tandem_state::{ShardRouting, Unassigned, UnassignedReason};

    #[test]
    fn shards_show_their_leases_and_totals_count_primaries_once() {
        let copy = |primary: bool| ShardCopy {
            shard: 0,
            primary,
            routing: ShardRouting::unassigned(primary, Unassigned::new(UnassignedReason::IndexCreated, 0)),
            state: "STARTED",
            relocating_to: None,
            node: Some(NodeId("n".into())),
            node_name: Some("n".into()),
            stats: Some(ShardStats { docs: 5, global_checkpoint: 4, ..ShardStats::default() }),
            leases: vec![stats::LeaseDescription { id: "replication:f".into(), retaining_seq_no: 3, timestamp: 1, source: "s".into() }],
            store: None,
            primary_term: 1,
        };
        let index = IndexStats {
            index: "i".into(),
            uuid: IndexUuid("u".into()),
            health: HealthStatus::Green,
            open: true,
            number_of_shards: 1,
            number_of_replicas: 1,
            creation_date: 0,
            copies: vec![copy(true), copy(false)],
        };
        let body = index_json(
            &index,
            &StatsSelection { metrics: vec![0], groups: Vec::new(), fielddata_fields: Vec::new(), completion_fields: Vec::new() },
            true,
        );
        assert_eq!((&body["primaries"]["docs"]["count"], &body["total"]["docs"]["count"]), (&json!(5), &json!(10)));
        assert_eq!(body["shards"]["0"][0]["retention_leases"]["leases"][0]["id"], "replication:f");
        assert_eq!(body["shards"]["0"].as_array().unwrap().len(), 2);
        assert!(body["primaries"].get("store").is_none());
    }
}
