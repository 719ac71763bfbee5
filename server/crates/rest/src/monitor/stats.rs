//! `_stats`: shard statistics and retention leases.

pub(super) mod metrics;

use crate::documents::document::CopiesJson;
use crate::framework::call::INDICES;
use crate::framework::params::did_you_mean;
use crate::framework::routes::Route;
use crate::framework::typed::{Json, Named, Nullable, response};
use crate::{App, Call};
use http::Method;
use metrics::MetricsJson;
use tandem_action::monitor::stats::{self, IndexStats, LeaseDescription, ShardCopy};
use tandem_action::monitor::stores;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_shard::{CommitStats, ShardStats};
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

/// The metrics that can be requested, in response order.
const METRICS: [&str; 16] = [
    "docs",
    "store",
    "indexing",
    "get",
    "search",
    "merge",
    "refresh",
    "flush",
    "warmer",
    "query_cache",
    "fielddata",
    "completion",
    "segments",
    "translog",
    "request_cache",
    "recovery",
];

/// The statistics that a request selects.
pub(crate) struct StatsSelection {
    /// Some of [`METRICS`].
    metrics: Vec<&'static str>,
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
    [
        "/_stats",
        "/_stats/{metric}",
        "/{index}/_stats",
        "/{index}/_stats/{metric}",
    ]
    .into_iter()
    .map(|path| Route::typed(&[Method::GET], path, action, STATS, index_stats))
    .collect()
}

fn asked(call: &Call) -> Result<StatsSelection> {
    asked_among(
        &split_list(call.value("metric")),
        call,
        &path_of(call),
        "metric",
    )
}

/// Returns the metrics among `known` that a request names, in the order of `known`, or all if it
/// names none. `path` and `kind`, the request's term for a metric, are for error messages.
///
/// # Errors
/// A name is unknown, or `_all` is combined with other metrics.
pub(crate) fn chosen(
    known: &[&'static str],
    named: &[String],
    path: &str,
    kind: &str,
) -> Result<Vec<&'static str>> {
    let all = named.is_empty() || named.iter().any(|name| name == "_all");
    if all && named.len() > 1 {
        return Err(Error::illegal_argument(format!(
            "request [{path}] contains _all and individual {kind}s [{}]",
            named.join(",")
        )));
    }
    let mut unknown: Vec<&str> = named
        .iter()
        .map(String::as_str)
        .filter(|name| !all && !known.contains(name))
        .collect();
    if !unknown.is_empty() {
        unknown.sort_unstable();
        let named: Vec<String> = unknown
            .iter()
            .map(|name| format!("[{name}]{}", did_you_mean(name, known.iter().copied())))
            .collect();
        let plural = if unknown.len() > 1 { "s" } else { "" };
        return Err(Error::illegal_argument(format!(
            "request [{path}] contains unrecognized {kind}{plural}: {}",
            named.join(", ")
        )));
    }
    Ok(known
        .iter()
        .copied()
        .filter(|metric| all || named.iter().any(|name| name == metric))
        .collect())
}

/// Reads the selected statistics from a list of metric names and the request parameters.
///
/// # Errors
/// As [`chosen`].
pub(crate) fn asked_among(
    named: &[String],
    call: &Call,
    path: &str,
    kind: &str,
) -> Result<StatsSelection> {
    let metrics = chosen(&METRICS, named, path, kind)?;
    let fields = |own: &str| {
        let named = call.params.list(own);
        if named.is_empty() {
            call.params.list("fields")
        } else {
            named
        }
    };
    Ok(StatsSelection {
        metrics,
        groups: call.params.list("groups"),
        fielddata_fields: fields("fielddata_fields"),
        completion_fields: fields("completion_fields"),
    })
}

fn path_of(call: &Call) -> String {
    let prefix = if call.value("index").is_empty() {
        String::new()
    } else {
        format!("/{}", call.value("index"))
    };
    format!("{prefix}/_stats/{}", call.value("metric"))
}

async fn index_stats(app: App, call: Call) -> Result<Json<StatsJson>> {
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
    let (shards, mut indices) = stats::execute(
        &app.services,
        &call.context,
        named,
        forbid_closed,
        with_unloaded,
    )
    .await?;
    if level == "shards" {
        stores::describe(&app.services, &call.context, &mut indices).await;
    }
    let each = indices.iter().map(|index| {
        (
            index.index.clone(),
            IndexStatsJson::of(index, &asked, level == "shards"),
        )
    });
    Json::ok(&StatsJson {
        _shards: CopiesJson::of(&shards),
        _all: TotalsJson::of(indices.iter().flat_map(|index| &index.copies), &asked),
        indices: (level != "cluster").then(|| each.collect()),
    })
}

/// The statistics of indices.
#[response]
struct StatsJson {
    _shards: CopiesJson,
    _all: TotalsJson,
    indices: Option<Named<IndexStatsJson>>,
}

#[response]
struct TotalsJson {
    primaries: MetricsJson,
    total: MetricsJson,
}

impl TotalsJson {
    fn of<'a>(copies: impl Iterator<Item = &'a ShardCopy> + Clone, asked: &StatsSelection) -> Self {
        Self {
            primaries: MetricsJson::sum(copies.clone().filter(|copy| copy.primary), asked),
            total: MetricsJson::sum(copies, asked),
        }
    }
}

#[response]
struct IndexStatsJson {
    uuid: String,
    #[serde(flatten)]
    totals: TotalsJson,
    shards: Option<Named<Vec<CopyStatsJson>>>,
}

impl IndexStatsJson {
    fn of(index: &IndexStats, asked: &StatsSelection, with_shards: bool) -> Self {
        let shards = with_shards.then(|| {
            let mut shards: Named<Vec<CopyStatsJson>> = Named::new();
            for copy in index.copies.iter().filter(|copy| copy.node.is_some()) {
                shards
                    .entry(copy.shard.to_string())
                    .or_default()
                    .push(CopyStatsJson::of(copy, asked));
            }
            shards
        });
        Self {
            uuid: index.uuid.to_string(),
            totals: TotalsJson::of(index.copies.iter(), asked),
            shards,
        }
    }
}

/// One shard copy with its routing and, if it has reported them, its statistics and retention
/// leases.
#[response]
pub(super) struct CopyStatsJson {
    routing: CopyRoutingJson,
    #[serde(flatten)]
    reported: Option<ReportedJson>,
    commit: Option<CommitJson>,
    shard_path: Option<ShardPathJson>,
}

#[response]
struct CopyRoutingJson {
    state: &'static str,
    primary: bool,
    node: Nullable<String>,
    relocating_node: Nullable<String>,
}

#[response]
struct ShardPathJson {
    state_path: String,
    data_path: String,
    is_custom_data_path: bool,
}

impl CopyStatsJson {
    pub(super) fn of(copy: &ShardCopy, asked: &StatsSelection) -> Self {
        let store = copy.store.as_ref();
        Self {
            routing: CopyRoutingJson {
                state: copy.state,
                primary: copy.primary,
                node: copy.node.as_ref().map(ToString::to_string),
                relocating_node: copy.relocating_to.as_ref().map(ToString::to_string),
            },
            reported: copy
                .stats
                .as_ref()
                .map(|stats| ReportedJson::of(copy, stats, asked)),
            commit: store
                .and_then(|store| store.commit.as_ref())
                .map(CommitJson::of),
            shard_path: store.map(|store| ShardPathJson {
                state_path: store.data_path.clone(),
                data_path: store.data_path.clone(),
                is_custom_data_path: false,
            }),
        }
    }
}

#[response]
struct ReportedJson {
    #[serde(flatten)]
    metrics: MetricsJson,
    seq_no: SeqNoJson,
    tandem: OwnCopyStatsJson,
    retention_leases: LeasesJson,
}

#[response]
struct SeqNoJson {
    max_seq_no: i64,
    local_checkpoint: i64,
    global_checkpoint: i64,
}

#[response]
struct OwnCopyStatsJson {
    history: HistoryJson,
}

/// The history that is retained for followers and replicas. The `translog` section counts only what
/// a restart would replay.
#[response]
struct HistoryJson {
    operations: u64,
    size_in_bytes: u64,
}

#[response]
struct LeasesJson {
    primary_term: u64,
    version: usize,
    leases: Vec<LeaseJson>,
}

#[response]
struct LeaseJson {
    id: String,
    retaining_seq_no: i64,
    timestamp: i64,
    source: String,
}

impl ReportedJson {
    fn of(copy: &ShardCopy, stats: &ShardStats, asked: &StatsSelection) -> Self {
        let ShardStats {
            max_seq_no,
            local_checkpoint,
            global_checkpoint,
            ..
        } = *stats;
        let lease = |LeaseDescription {
                         id,
                         retaining_seq_no,
                         timestamp,
                         source,
                     }: LeaseDescription| LeaseJson {
            id,
            retaining_seq_no,
            timestamp,
            source,
        };
        let leases: Vec<LeaseJson> = copy.leases.iter().cloned().map(lease).collect();
        Self {
            metrics: MetricsJson::of(stats, asked),
            seq_no: SeqNoJson {
                max_seq_no,
                local_checkpoint,
                global_checkpoint,
            },
            tandem: OwnCopyStatsJson {
                history: HistoryJson {
                    operations: stats.history_operations,
                    size_in_bytes: stats.history_bytes,
                },
            },
            retention_leases: LeasesJson {
                primary_term: copy.primary_term,
                version: leases.len(),
                leases,
            },
        }
    }
}

#[response]
struct CommitJson {
    id: String,
    generation: u64,
    user_data: CommitDataJson,
    num_docs: u64,
}

#[response]
struct CommitDataJson {
    history_uuid: String,
    local_checkpoint: String,
    max_seq_no: String,
}

impl CommitJson {
    fn of(commit: &CommitStats) -> Self {
        let checkpoint = commit.checkpoint.to_string();
        let user_data = CommitDataJson {
            history_uuid: commit.history.to_string(),
            local_checkpoint: checkpoint.clone(),
            max_seq_no: checkpoint,
        };
        Self {
            id: format!("{:08x}", commit.id),
            generation: commit.generation,
            user_data,
            num_docs: commit.docs,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::{IndexUuid, NodeId};
    use tandem_state::health::Health as HealthStatus;
    use tandem_state::{ShardRouting, Unassigned, UnassignedReason};

    #[test]
    fn shards_show_their_leases_and_totals_count_primaries_once() {
        let copy = |primary: bool| ShardCopy {
            shard: 0,
            primary,
            routing: ShardRouting::unassigned(
                primary,
                Unassigned::new(UnassignedReason::IndexCreated, 0),
            ),
            state: "STARTED",
            relocating_to: None,
            node: Some(NodeId("n".into())),
            node_name: Some("n".into()),
            stats: Some(ShardStats {
                docs: 5,
                global_checkpoint: 4,
                ..ShardStats::default()
            }),
            leases: vec![LeaseDescription {
                id: "replication:f".into(),
                retaining_seq_no: 3,
                timestamp: 1,
                source: "s".into(),
            }],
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
        let asked = StatsSelection {
            metrics: vec!["docs"],
            groups: Vec::new(),
            fielddata_fields: Vec::new(),
            completion_fields: Vec::new(),
        };
        let body = json!(IndexStatsJson::of(&index, &asked, true));
        assert_eq!(
            (
                &body["primaries"]["docs"]["count"],
                &body["total"]["docs"]["count"]
            ),
            (&json!(5), &json!(10))
        );
        assert_eq!(
            body["shards"]["0"][0]["retention_leases"]["leases"][0]["id"],
            "replication:f"
        );
        assert_eq!(body["shards"]["0"].as_array().unwrap().len(), 2);
        assert!(body["primaries"].get("store").is_none());
    }
}
