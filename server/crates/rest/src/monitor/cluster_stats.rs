//! `_cluster/stats`: statistics summed over the cluster.

mod node_totals;

use super::index_features::{self, FeatureUsageJson, MappingsUsageJson};
use super::nodes::{NodesHeaderJson, header_json};
use super::stats::metrics::{
    CompletionJson, DocsJson, FielddataJson, MetricsJson, QueryCacheJson, SegmentTotalsJson,
    StoreJson,
};
use super::stats::{self, StatsSelection};
use crate::framework::routes::Route;
use crate::framework::typed::{Json, Named, response};
use crate::{App, Call};
use http::Method;
use node_totals::NodeTotalsJson;
use tandem_action::monitor::health::{self, HealthRequest};
use tandem_action::monitor::node_stats::{self, NodeStatsResult};
use tandem_action::monitor::nodes;
use tandem_action::monitor::stats::{IndexStats, ShardCopy};
use tandem_common::env::clock;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_state::ClusterState;

/// The parts of `_stats` that are shown.
const PARTS: [&str; 6] = [
    "docs",
    "store",
    "fielddata",
    "query_cache",
    "completion",
    "segments",
];
/// The metrics that can be requested. All but the first are sections of `nodes`.
const METRICS: [&str; 10] = [
    "indices",
    "os",
    "process",
    "jvm",
    "fs",
    "plugins",
    "network_types",
    "discovery_types",
    "packaging_types",
    "ingest",
];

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
    .map(|path| {
        Route::typed(
            &[Method::GET],
            path,
            action,
            &[&["flat_settings", "timeout"]],
            cluster_stats,
        )
    })
    .collect()
}

async fn cluster_stats(app: App, call: Call) -> Result<Json<ClusterStatsJson>> {
    let (metrics, index_metrics) = wanted(&call)?;
    let responses = node_stats::execute(&app.services, &call.context, call.value("node")).await?;
    let indices = node_stats::all_indices(&app.services, &call.context).await?;
    let health = health::execute(&app.services, &call.context, HealthRequest::default()).await?;
    let cluster = nodes::main(&app.services.cluster);
    let state = app.services.cluster.state();
    let parts = stats::asked_among(
        &PARTS.map(str::to_owned),
        &call,
        "/_cluster/stats",
        "metric",
    )?;
    Json::ok(&ClusterStatsJson {
        _nodes: header_json(&responses),
        cluster_name: cluster.cluster_name,
        cluster_uuid: cluster.cluster_uuid,
        timestamp: clock::wall_millis(),
        status: health.status.as_str(),
        indices: metrics.contains(&"indices").then(|| {
            IndexTotalsJson::of(&held(&responses, &indices), &state, &parts, &index_metrics)
        }),
        nodes: (metrics != ["indices"]).then(|| NodeTotalsJson::of(&responses, &state, &metrics)),
    })
}

/// The metrics and the index metrics that a request asks for.
fn wanted(call: &Call) -> Result<(Vec<&'static str>, Vec<&'static str>)> {
    let metric = call.value("metric");
    let index_metric = call.value("index_metric");
    let path = format!(
        "/_cluster/stats/{metric}/{index_metric}/nodes/{}",
        call.value("node")
    )
    .replace("//", "/");
    let metrics = stats::chosen(&METRICS, &split_list(metric), &path, "metric")?;
    if !index_metric.is_empty() && !metrics.contains(&"indices") {
        return Err(Error::illegal_argument(format!(
            "request [{path}] contains index metrics [{index_metric}] but indices stats not requested"
        )));
    }
    let known = [PARTS.as_slice(), &["shards", "mappings", "analysis"]].concat();
    Ok((
        metrics,
        stats::chosen(&known, &split_list(index_metric), &path, "index metric")?,
    ))
}

/// The statistics of a cluster, as far as the request selects them.
#[response]
struct ClusterStatsJson {
    _nodes: NodesHeaderJson,
    cluster_name: String,
    cluster_uuid: String,
    timestamp: i64,
    status: &'static str,
    indices: Option<IndexTotalsJson>,
    nodes: Option<NodeTotalsJson>,
}

#[response]
struct IndexTotalsJson {
    count: usize,
    shards: Option<ShardTotalsJson>,
    docs: Option<DocsJson>,
    store: Option<StoreJson>,
    fielddata: Option<FielddataJson>,
    query_cache: Option<QueryCacheJson>,
    completion: Option<CompletionJson>,
    segments: Option<SegmentTotalsJson>,
    mappings: Option<MappingsUsageJson>,
    analysis: Option<Named<Vec<FeatureUsageJson>>>,
}

/// Returns the copies on the nodes that were asked, for each index that has any.
fn held<'a>(responses: &[NodeStatsResult], indices: &'a [IndexStats]) -> Vec<Vec<&'a ShardCopy>> {
    let on_these = |copy: &&ShardCopy| {
        copy.stats.is_some()
            && responses
                .iter()
                .any(|(node, _)| copy.node.as_ref() == Some(&node.id))
    };
    indices
        .iter()
        .map(|index| index.copies.iter().filter(on_these).collect::<Vec<_>>())
        .filter(|copies| !copies.is_empty())
        .collect()
}

impl IndexTotalsJson {
    fn of(
        held: &[Vec<&ShardCopy>],
        state: &ClusterState,
        parts: &StatsSelection,
        metrics: &[&'static str],
    ) -> Self {
        let has = |metric: &'static str| metrics.contains(&metric);
        let sums = MetricsJson::sum(held.iter().flatten().copied(), parts);
        Self {
            count: held.len(),
            shards: has("shards").then(|| ShardTotalsJson::of(held)),
            docs: if has("docs") { sums.docs } else { None },
            store: if has("store") { sums.store } else { None },
            fielddata: if has("fielddata") {
                sums.fielddata
            } else {
                None
            },
            query_cache: if has("query_cache") {
                sums.query_cache
            } else {
                None
            },
            completion: if has("completion") {
                sums.completion
            } else {
                None
            },
            segments: if has("segments") { sums.segments } else { None },
            mappings: has("mappings").then(|| index_features::mappings_json(state)),
            analysis: has("analysis").then(|| index_features::analysis_json(state)),
        }
    }
}

/// Empty in a cluster without shards.
#[response]
#[derive(Default)]
struct ShardTotalsJson {
    total: Option<i64>,
    primaries: Option<i64>,
    replication: Option<f64>,
    index: Option<ShardsPerIndexJson>,
}

#[response]
struct ShardsPerIndexJson {
    shards: SpreadJson<i64>,
    primaries: SpreadJson<i64>,
    replication: SpreadJson<f64>,
}

impl ShardTotalsJson {
    fn of(held: &[Vec<&ShardCopy>]) -> Self {
        if held.is_empty() {
            return Self::default();
        }
        let replication = |all: f64, primary: f64| {
            if primary > 0.0 {
                (all - primary) / primary
            } else {
                0.0
            }
        };
        let copies: Vec<f64> = held.iter().map(|copies| copies.len() as f64).collect();
        let primaries: Vec<f64> = held
            .iter()
            .map(|copies| copies.iter().filter(|copy| copy.primary).count() as f64)
            .collect();
        let each: Vec<f64> = copies
            .iter()
            .zip(&primaries)
            .map(|(all, primary)| replication(*all, *primary))
            .collect();
        let all = copies.iter().sum::<f64>();
        let primary = primaries.iter().sum::<f64>();
        let index = ShardsPerIndexJson {
            shards: spread(&copies).whole(),
            primaries: spread(&primaries).whole(),
            replication: spread(&each),
        };
        Self {
            total: Some(all as i64),
            primaries: Some(primary as i64),
            replication: Some(replication(all, primary)),
            index: Some(index),
        }
    }
}

#[response]
#[schemars(inline)]
struct SpreadJson<T> {
    min: T,
    max: T,
    avg: f64,
}

fn spread(values: &[f64]) -> SpreadJson<f64> {
    let min = values.iter().copied().fold(f64::INFINITY, f64::min);
    let max = values.iter().copied().fold(0.0, f64::max);
    SpreadJson {
        min,
        max,
        avg: values.iter().sum::<f64>() / values.len() as f64,
    }
}

impl SpreadJson<f64> {
    /// Shows the minimum and the maximum as integers.
    fn whole(self) -> SpreadJson<i64> {
        SpreadJson {
            min: self.min as i64,
            max: self.max as i64,
            avg: self.avg,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn minimum_maximum_and_average_are_rendered() {
        assert_eq!(
            json!(spread(&[1.0, 2.0]).whole()),
            json!({"min": 1, "max": 2, "avg": 1.5})
        );
        assert_eq!(json!(ShardTotalsJson::of(&[])), json!({}));
    }
}
