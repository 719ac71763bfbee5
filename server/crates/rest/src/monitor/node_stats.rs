//! `_nodes/stats`: statistics per node.

mod activity;
pub(super) mod machine;

use super::absent;
use super::nodes::{NodeHeadJson, NodesJson, attributes_json, responses_json};
use super::stats::metrics::MetricsJson;
use super::stats::{self, CopyStatsJson, StatsSelection};
use super::thread_pools::{self, PoolStatsJson};
use crate::framework::routes::Route;
use crate::framework::typed::{EmptyJson, Json, Named, response};
use crate::{App, Call};
use activity::{
    BreakersJson, CachesJson, DiscoveryJson, HttpStatsJson, IndexingPressureJson, ResponseTimesJson,
};
use activity::{ScriptCacheJson, ScriptStatsJson, TransportStatsJson};
use http::Method;
use machine::{FsJson, JvmStatsJson, OsStatsJson, ProcessStatsJson, ResourceUsageJson};
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_action::monitor::nodes::NodeDescription;
use tandem_action::monitor::stats::{IndexStats, ShardCopy, sum_on};
use tandem_action::monitor::stores;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_ingest::reports::{IngestStatsJson, SearchPipelinesStatsJson};
use tandem_security::access;

const STATS: &[&[&str]] = &[
    &[
        "level",
        "groups",
        "types",
        "fields",
        "fielddata_fields",
        "completion_fields",
        "include_segment_file_sizes",
        "timeout",
    ],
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
    .map(|path| Route::typed(&[Method::GET], path, action, STATS, node_stats))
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
        let why = if all {
            "all stats requested"
        } else {
            "indices stats not requested"
        };
        let list = call.value("index_metric");
        return Err(Error::illegal_argument(format!(
            "request [{path}] contains index metrics [{list}] but {why}"
        )));
    }
    let asked = stats::asked_among(&parts, call, &path, "index metric")?;
    let level = match call.params.text("level") {
        None | Some("node") => Level::Node,
        Some("tier") if named == ["caches"] => Level::Node,
        Some("indices") => Level::Indices,
        Some("shards") => Level::Shards,
        Some(_) => {
            return Err(Error::illegal_argument(
                "Level provided is not supported by NodeIndicesStats",
            ));
        }
    };
    Ok(Wanted {
        metrics,
        asked,
        level,
    })
}

fn path_of(call: &Call) -> String {
    let mut path = "/_nodes".to_owned();
    for part in [
        call.value("node"),
        "stats",
        call.value("metric"),
        call.value("index_metric"),
    ] {
        if !part.is_empty() {
            path.push('/');
            path.push_str(part);
        }
    }
    path
}

async fn node_stats(app: App, call: Call) -> Result<Json<NodesJson<NodeStatsJson>>> {
    let wanted = wanted(&call)?;
    let services = &app.services;
    let context = &call.context;
    let filter = call.value("node");
    let needs_shards = wanted
        .metrics
        .iter()
        .any(|metric| ["indices", "caches", "breaker"].contains(metric));
    let (responses, mut indices) = if needs_shards {
        (
            node_stats::with_shards(services, context, filter).await?,
            node_stats::all_indices(services, context).await?,
        )
    } else {
        (
            node_stats::execute(services, context, filter).await?,
            Vec::new(),
        )
    };
    if wanted.level == Level::Shards {
        stores::describe(&app.services, &call.context, &mut indices).await;
    }
    let sees = |index: &str| access::sees(&app.services.access, &call.context, index);
    Json::ok(&responses_json(&app, &responses, |node, stats| {
        NodeStatsJson::of(node, stats, &indices, &wanted, &sees)
    }))
}

/// The statistics of a node, as far as the request selects them.
#[response]
struct NodeStatsJson {
    timestamp: i64,
    #[serde(flatten)]
    head: NodeHeadJson,
    attributes: Named<String>,
    indices: Option<NodeIndicesJson>,
    os: Option<OsStatsJson>,
    process: Option<ProcessStatsJson>,
    jvm: Option<JvmStatsJson>,
    thread_pool: Option<Named<PoolStatsJson>>,
    fs: Option<FsJson>,
    transport: Option<TransportStatsJson>,
    http: Option<HttpStatsJson>,
    breakers: Option<BreakersJson>,
    script: Option<ScriptStatsJson>,
    discovery: Option<DiscoveryJson>,
    ingest: Option<IngestStatsJson>,
    adaptive_selection: Option<Named<ResponseTimesJson>>,
    script_cache: Option<ScriptCacheJson>,
    indexing_pressure: Option<IndexingPressureJson>,
    shard_indexing_pressure: Option<absent::ShardPressureJson>,
    search_backpressure: Option<absent::SearchBackpressureJson>,
    cluster_manager_throttling: Option<absent::ManagerThrottlingJson>,
    weighted_routing: Option<absent::WeightedRoutingJson>,
    task_cancellation: Option<absent::TaskCancellationJson>,
    search_pipeline: Option<SearchPipelinesStatsJson>,
    resource_usage_stats: Option<Named<ResourceUsageJson>>,
    segment_replication_backpressure: Option<absent::SegmentBackpressureJson>,
    repositories: Option<Vec<EmptyJson>>,
    admission_control: Option<absent::AdmissionControlJson>,
    caches: Option<CachesJson>,
    remote_store: Option<absent::NodeRemoteStoreJson>,
}

impl NodeStatsJson {
    fn of(
        node: &NodeDescription,
        stats: &NodeStats,
        indices: &[IndexStats],
        wanted: &Wanted,
        sees: Sees<'_>,
    ) -> Self {
        let has = |metric: &'static str| wanted.metrics.contains(&metric);
        let response_times = stats
            .response_times
            .iter()
            .map(|(node, seen)| (node.clone(), ResponseTimesJson::of(seen)));
        Self {
            timestamp: stats.timestamp,
            head: NodeHeadJson::of(node),
            attributes: attributes_json(node),
            indices: has("indices")
                .then(|| NodeIndicesJson::of(node, stats, indices, wanted, sees)),
            os: has("os").then(|| OsStatsJson::of(stats)),
            process: has("process").then(|| ProcessStatsJson::of(stats)),
            jvm: has("jvm").then(|| JvmStatsJson::of(stats)),
            thread_pool: has("thread_pool").then(|| thread_pools::stats_json(stats)),
            fs: has("fs").then(|| FsJson::of(stats)),
            transport: has("transport").then(|| TransportStatsJson::of(stats)),
            http: has("http").then(|| HttpStatsJson::of(stats)),
            breakers: has("breaker").then(|| {
                BreakersJson::of(stats, sum_on(&node.id, indices).field_data.values().sum())
            }),
            script: has("script").then(|| ScriptStatsJson::of(stats)),
            discovery: has("discovery").then(|| DiscoveryJson::of(stats)),
            ingest: if has("ingest") {
                stats.ingest.clone()
            } else {
                None
            },
            adaptive_selection: has("adaptive_selection").then(|| response_times.collect()),
            script_cache: has("script_cache").then(|| ScriptCacheJson::of(stats)),
            indexing_pressure: has("indexing_pressure")
                .then(|| IndexingPressureJson::of(&stats.writes)),
            shard_indexing_pressure: has("shard_indexing_pressure").then(Default::default),
            search_backpressure: has("search_backpressure").then(Default::default),
            cluster_manager_throttling: has("cluster_manager_throttling").then(Default::default),
            weighted_routing: has("weighted_routing").then(Default::default),
            task_cancellation: has("task_cancellation").then(Default::default),
            search_pipeline: if has("search_pipeline") {
                stats.search_pipelines.clone()
            } else {
                None
            },
            resource_usage_stats: has("resource_usage_stats")
                .then(|| Named::from([(node.id.to_string(), ResourceUsageJson::of(stats))])),
            segment_replication_backpressure: has("segment_replication_backpressure")
                .then(Default::default),
            repositories: has("repositories").then(Vec::new),
            admission_control: has("admission_control").then(Default::default),
            caches: has("caches").then(|| CachesJson::of(&stats.shard_sums(&node.id, indices))),
            remote_store: has("remote_store").then(Default::default),
        }
    }
}

/// The shard copies of a node. By `level`, it lists their sums by index, or each copy under its
/// shard number.
#[response]
struct NodeIndicesJson {
    #[serde(flatten)]
    totals: MetricsJson,
    indices: Option<Named<MetricsJson>>,
    shards: Option<Named<Vec<Named<CopyStatsJson>>>>,
}

impl NodeIndicesJson {
    fn of(
        node: &NodeDescription,
        stats: &NodeStats,
        indices: &[IndexStats],
        wanted: &Wanted,
        sees: Sees<'_>,
    ) -> Self {
        let asked = &wanted.asked;
        let is_here = |copy: &&ShardCopy| copy.node.as_ref() == Some(&node.id);
        let is_shown = |index: &&IndexStats| {
            index.copies.iter().any(|copy| is_here(&copy)) && sees(&index.index)
        };
        let sum = |index: &IndexStats| {
            (
                index.index.clone(),
                MetricsJson::sum(index.copies.iter().filter(is_here), asked),
            )
        };
        let one = |copy: &ShardCopy| {
            Named::from([(copy.shard.to_string(), CopyStatsJson::of(copy, asked))])
        };
        let each = |index: &IndexStats| {
            (
                index.index.clone(),
                index
                    .copies
                    .iter()
                    .filter(is_here)
                    .map(one)
                    .collect::<Vec<_>>(),
            )
        };
        Self {
            totals: MetricsJson::of(&stats.shard_sums(&node.id, indices), asked)
                .with_requests(&stats.requests),
            indices: (wanted.level == Level::Indices)
                .then(|| indices.iter().filter(is_shown).map(sum).collect()),
            shards: (wanted.level == Level::Shards)
                .then(|| indices.iter().filter(is_shown).map(each).collect()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(metric: &str, index_metric: &str) -> Result<Wanted> {
        let values = [
            ("metric", metric.to_owned()),
            ("index_metric", index_metric.to_owned()),
        ];
        wanted(&Call {
            values: values.into(),
            ..Call::of("", "")
        })
    }

    #[test]
    fn metrics_are_checked_as_opensearch_does() {
        assert_eq!(
            asked("", "").map(|wanted| wanted.metrics.len()).unwrap(),
            METRICS.len()
        );
        assert_eq!(
            asked("jvm,http", "").map(|wanted| wanted.metrics).unwrap(),
            ["jvm", "http"]
        );
        for (metric, index_metric, reason) in [
            (
                "transprot",
                "",
                "request [/_nodes/stats/transprot] contains unrecognized metric: [transprot] -> did you mean [transport]?",
            ),
            (
                "_all,jvm",
                "",
                "request [/_nodes/stats/_all,jvm] contains _all and individual metrics [_all,jvm]",
            ),
            (
                "http",
                "docs",
                "request [/_nodes/stats/http/docs] contains index metrics [docs] but indices stats not requested",
            ),
            (
                "_all",
                "docs",
                "request [/_nodes/stats/_all/docs] contains index metrics [docs] but all stats requested",
            ),
            (
                "indices",
                "nope",
                "request [/_nodes/stats/indices/nope] contains unrecognized index metric: [nope]",
            ),
        ] {
            assert_eq!(
                asked(metric, index_metric)
                    .map(|_| ())
                    .unwrap_err()
                    .to_string(),
                reason
            );
        }
    }
}
