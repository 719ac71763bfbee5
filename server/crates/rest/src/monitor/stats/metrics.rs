//! The metrics of shard copies, as the statistics of indices, of nodes and of the cluster show
//! them.

use super::StatsSelection;
use crate::framework::typed::{Named, non_empty, response};
use crate::monitor::absent::{
    SegmentRemoteStoreJson, SegmentReplicationJson, TranslogRemoteStoreJson,
};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::monitor::request_stats::RequestStats;
use tandem_action::monitor::stats::{ShardCopy, sum_of};
use tandem_common::pattern::matches;
use tandem_common::units::format_time;
use tandem_shard::{SearchTotals, ShardStats};

/// The metrics that a request selects.
#[response]
pub(crate) struct MetricsJson {
    pub(crate) docs: Option<DocsJson>,
    pub(crate) store: Option<StoreJson>,
    indexing: Option<IndexingJson>,
    get: Option<GetStatsJson>,
    search: Option<SearchStatsJson>,
    merges: Option<MergesJson>,
    refresh: Option<RefreshJson>,
    flush: Option<FlushJson>,
    warmer: Option<WarmerJson>,
    pub(crate) query_cache: Option<QueryCacheJson>,
    pub(crate) fielddata: Option<FielddataJson>,
    pub(crate) completion: Option<CompletionJson>,
    pub(crate) segments: Option<SegmentTotalsJson>,
    translog: Option<TranslogJson>,
    request_cache: Option<RequestCacheJson>,
    recovery: Option<RecoveryTotalsJson>,
}

impl MetricsJson {
    /// The sum over copies.
    pub(crate) fn sum<'a>(
        copies: impl Iterator<Item = &'a ShardCopy>,
        asked: &StatsSelection,
    ) -> Self {
        Self::of(&sum_of(copies).unwrap_or_default(), asked)
    }

    pub(crate) fn of(stats: &ShardStats, asked: &StatsSelection) -> Self {
        let has = |metric: &'static str| asked.metrics.contains(&metric);
        let tandem = (stats.set_aside_docs > 0).then_some(OwnDocsJson {
            set_aside: stats.set_aside_docs,
        });
        Self {
            docs: has("docs").then_some(DocsJson {
                count: stats.docs,
                deleted: stats.deleted_docs,
                tandem,
            }),
            store: has("store").then_some(StoreJson {
                size_in_bytes: stats.index_bytes(),
                reserved_in_bytes: 0,
            }),
            indexing: has("indexing").then(|| IndexingJson::of(stats)),
            get: has("get").then(|| GetStatsJson::of(stats)),
            search: has("search").then(|| SearchStatsJson::of(stats, &asked.groups)),
            merges: has("merge").then(|| MergesJson::of(stats)),
            refresh: has("refresh").then(|| RefreshJson::of(stats)),
            flush: has("flush").then(|| FlushJson::of(stats)),
            warmer: has("warmer").then(WarmerJson::default),
            query_cache: has("query_cache").then(|| QueryCacheJson::of(stats)),
            fielddata: has("fielddata")
                .then(|| FielddataJson::of(&stats.field_data, &asked.fielddata_fields)),
            completion: has("completion")
                .then(|| CompletionJson::of(&stats.completion, &asked.completion_fields)),
            segments: has("segments").then(|| SegmentTotalsJson::of(stats)),
            translog: has("translog").then(|| TranslogJson::of(stats)),
            request_cache: has("request_cache").then(|| RequestCacheJson::of(stats)),
            recovery: has("recovery").then(RecoveryTotalsJson::default),
        }
    }

    /// Adds what a node counts of the requests that it coordinates.
    pub(crate) fn with_requests(mut self, requests: &RequestStats) -> Self {
        if let Some(indexing) = &mut self.indexing {
            indexing.doc_status = requests
                .doc_status
                .iter()
                .map(|(class, count)| (format!("{class}xx"), *count))
                .collect();
        }
        if let Some(search) = &mut self.search {
            let time_in_millis =
                u64::try_from(requests.search_time.as_millis()).unwrap_or(u64::MAX);
            let took = TookJson {
                time_in_millis,
                current: requests.searches_running,
                total: requests.searches,
            };
            search.request = Some(SearchRequestsJson { took });
        }
        self
    }
}

#[response]
pub(crate) struct DocsJson {
    count: u64,
    deleted: u64,
    tandem: Option<OwnDocsJson>,
}

#[response]
struct OwnDocsJson {
    set_aside: u64,
}

#[response]
pub(crate) struct StoreJson {
    size_in_bytes: u64,
    reserved_in_bytes: u64,
}

#[response]
#[derive(Default)]
struct IndexingJson {
    index_total: u64,
    index_time_in_millis: u64,
    index_current: u64,
    index_failed: u64,
    delete_total: u64,
    delete_time_in_millis: u64,
    delete_current: u64,
    noop_update_total: u64,
    is_throttled: bool,
    throttle_time_in_millis: u64,
    doc_status: Named<u64>,
}

impl IndexingJson {
    fn of(stats: &ShardStats) -> Self {
        Self {
            index_total: stats.indexing.count,
            index_time_in_millis: stats.indexing.millis,
            index_current: stats.activity.indexing,
            index_failed: stats.rejected_documents + stats.version_conflicts,
            delete_total: stats.delete.count,
            delete_time_in_millis: stats.delete.millis,
            delete_current: stats.activity.deleting,
            noop_update_total: stats.noop_updates,
            ..Self::default()
        }
    }
}

#[response]
struct GetStatsJson {
    total: u64,
    #[serde(rename = "getTime")]
    time: String,
    time_in_millis: u64,
    exists_total: u64,
    exists_time_in_millis: u64,
    missing_total: u64,
    missing_time_in_millis: u64,
    current: u64,
}

impl GetStatsJson {
    fn of(stats: &ShardStats) -> Self {
        let millis = stats.get.millis;
        let missing_millis = stats.activity.get_missing_millis;
        Self {
            total: stats.get.count,
            // OpenSearch prints a zero duration in seconds.
            time: if millis == 0 {
                "0s".to_owned()
            } else {
                format_time(Duration::from_millis(millis))
            },
            time_in_millis: millis,
            exists_total: stats.get.count.saturating_sub(stats.get_missing),
            exists_time_in_millis: millis.saturating_sub(missing_millis),
            missing_total: stats.get_missing,
            missing_time_in_millis: missing_millis,
            current: stats.activity.gets,
        }
    }
}

#[response]
struct SearchStatsJson {
    open_contexts: u64,
    #[serde(flatten)]
    totals: SearchTotalsJson,
    groups: Option<Named<SearchTotalsJson>>,
    request: Option<SearchRequestsJson>,
}

#[response]
struct SearchRequestsJson {
    took: TookJson,
}

#[response]
struct TookJson {
    time_in_millis: u64,
    current: u64,
    total: u64,
}

impl SearchStatsJson {
    fn of(stats: &ShardStats, patterns: &[String]) -> Self {
        let ShardStats {
            activity,
            scrolls,
            points_in_time,
            ..
        } = stats;
        let groups = stats
            .search_groups
            .iter()
            .filter(|(group, _)| patterns.iter().any(|pattern| matches(pattern, group)));
        let totals = SearchTotalsJson {
            query_current: activity.queries,
            fetch_current: activity.fetches,
            scroll_total: scrolls.freed.count,
            scroll_time_in_millis: scrolls.freed.millis,
            scroll_current: scrolls.current,
            point_in_time_total: points_in_time.freed.count,
            point_in_time_time_in_millis: points_in_time.freed.millis,
            point_in_time_current: points_in_time.current,
            suggest_total: activity.suggest.count,
            suggest_time_in_millis: activity.suggest.millis,
            ..SearchTotalsJson::of(SearchTotals {
                query: stats.query,
                fetch: stats.fetch,
            })
        };
        Self {
            open_contexts: scrolls.current + points_in_time.current,
            totals,
            groups: non_empty(
                groups.map(|(group, totals)| (group.clone(), SearchTotalsJson::of(*totals))),
            ),
            request: None,
        }
    }
}

#[response]
#[derive(Default)]
struct SearchTotalsJson {
    query_total: u64,
    query_time_in_millis: u64,
    query_current: u64,
    concurrent_query_total: u64,
    concurrent_query_time_in_millis: u64,
    concurrent_query_current: u64,
    concurrent_avg_slice_count: f64,
    fetch_total: u64,
    fetch_time_in_millis: u64,
    fetch_current: u64,
    scroll_total: u64,
    scroll_time_in_millis: u64,
    scroll_current: u64,
    point_in_time_total: u64,
    point_in_time_time_in_millis: u64,
    point_in_time_current: u64,
    suggest_total: u64,
    suggest_time_in_millis: u64,
    suggest_current: u64,
    search_idle_reactivate_count_total: u64,
}

impl SearchTotalsJson {
    fn of(SearchTotals { query, fetch }: SearchTotals) -> Self {
        Self {
            query_total: query.count,
            query_time_in_millis: query.millis,
            fetch_total: fetch.count,
            fetch_time_in_millis: fetch.millis,
            ..Self::default()
        }
    }
}

#[response]
#[derive(Default)]
struct MergesJson {
    current: u64,
    current_docs: u64,
    current_size_in_bytes: u64,
    total: u64,
    total_time_in_millis: u64,
    total_docs: u64,
    total_size_in_bytes: u64,
    total_stopped_time_in_millis: u64,
    total_throttled_time_in_millis: u64,
    total_auto_throttle_in_bytes: u64,
    unreferenced_file_cleanups_performed: u64,
}

impl MergesJson {
    fn of(stats: &ShardStats) -> Self {
        let total = stats.merge.count;
        let total_time_in_millis = stats.merge.millis;
        Self {
            current: stats.merges_running,
            total,
            total_time_in_millis,
            total_docs: stats.merged_docs,
            ..Self::default()
        }
    }
}

#[response]
struct RefreshJson {
    total: u64,
    total_time_in_millis: u64,
    external_total: u64,
    external_total_time_in_millis: u64,
    listeners: u64,
}

impl RefreshJson {
    fn of(stats: &ShardStats) -> Self {
        let total = stats.refresh.count;
        let millis = stats.refresh.millis;
        Self {
            total,
            total_time_in_millis: millis,
            external_total: total,
            external_total_time_in_millis: millis,
            listeners: 0,
        }
    }
}

#[response]
struct FlushJson {
    total: u64,
    periodic: u64,
    total_time_in_millis: u64,
}

impl FlushJson {
    fn of(stats: &ShardStats) -> Self {
        Self {
            total: stats.flush.count,
            periodic: stats.periodic_flushes,
            total_time_in_millis: stats.flush.millis,
        }
    }
}

#[response]
#[derive(Default)]
struct WarmerJson {
    current: u64,
    total: u64,
    total_time_in_millis: u64,
}

#[response]
#[derive(Default)]
pub(crate) struct QueryCacheJson {
    memory_size_in_bytes: u64,
    total_count: u64,
    hit_count: u64,
    miss_count: u64,
    cache_size: u64,
    cache_count: u64,
    evictions: u64,
}

impl QueryCacheJson {
    fn of(stats: &ShardStats) -> Self {
        Self {
            memory_size_in_bytes: stats.segment_memory.filters,
            ..Self::default()
        }
    }
}

#[response]
pub(crate) struct FielddataJson {
    memory_size_in_bytes: u64,
    fields: Option<Named<FielddataFieldJson>>,
    evictions: u64,
}

#[response]
struct FielddataFieldJson {
    memory_size_in_bytes: u64,
}

impl FielddataJson {
    fn of(bytes: &BTreeMap<String, u64>, patterns: &[String]) -> Self {
        let fields = by_field(bytes, patterns, |memory_size_in_bytes| FielddataFieldJson {
            memory_size_in_bytes,
        });
        Self {
            memory_size_in_bytes: bytes.values().sum(),
            fields,
            evictions: 0,
        }
    }
}

#[response]
pub(crate) struct CompletionJson {
    size_in_bytes: u64,
    fields: Option<Named<CompletionFieldJson>>,
}

#[response]
struct CompletionFieldJson {
    size_in_bytes: u64,
}

impl CompletionJson {
    fn of(bytes: &BTreeMap<String, u64>, patterns: &[String]) -> Self {
        Self {
            size_in_bytes: bytes.values().sum(),
            fields: by_field(bytes, patterns, |size_in_bytes| CompletionFieldJson {
                size_in_bytes,
            }),
        }
    }
}

/// Returns the sizes of the requested fields; `None` if none is requested.
fn by_field<T>(
    bytes: &BTreeMap<String, u64>,
    patterns: &[String],
    shown: fn(u64) -> T,
) -> Option<Named<T>> {
    let named = bytes
        .iter()
        .filter(|(field, _)| patterns.iter().any(|pattern| matches(pattern, field)));
    (!patterns.is_empty()).then(|| {
        named
            .map(|(field, bytes)| (field.clone(), shown(*bytes)))
            .collect()
    })
}

#[response]
#[derive(Default)]
pub(crate) struct SegmentTotalsJson {
    count: u64,
    memory_in_bytes: u64,
    terms_memory_in_bytes: u64,
    stored_fields_memory_in_bytes: u64,
    term_vectors_memory_in_bytes: u64,
    norms_memory_in_bytes: u64,
    points_memory_in_bytes: u64,
    doc_values_memory_in_bytes: u64,
    index_writer_memory_in_bytes: u64,
    version_map_memory_in_bytes: u64,
    fixed_bit_set_memory_in_bytes: u64,
    max_unsafe_auto_id_timestamp: i64,
    remote_store: SegmentRemoteStoreJson,
    segment_replication: SegmentReplicationJson,
    file_sizes: Named<u64>,
}

impl SegmentTotalsJson {
    fn of(stats: &ShardStats) -> Self {
        let memory = stats.segment_memory;
        Self {
            count: stats.segments,
            memory_in_bytes: memory.without_filters(),
            terms_memory_in_bytes: memory.id_filters,
            stored_fields_memory_in_bytes: memory.stored_blocks,
            doc_values_memory_in_bytes: memory.columns,
            max_unsafe_auto_id_timestamp: -1,
            ..Self::default()
        }
    }
}

/// What a restart would replay.
#[response]
struct TranslogJson {
    operations: u64,
    size_in_bytes: u64,
    uncommitted_operations: u64,
    uncommitted_size_in_bytes: u64,
    earliest_last_modified_age: u64,
    remote_store: TranslogRemoteStoreJson,
}

impl TranslogJson {
    fn of(stats: &ShardStats) -> Self {
        Self {
            operations: stats.translog_operations,
            size_in_bytes: stats.translog_bytes,
            uncommitted_operations: stats.translog_operations,
            uncommitted_size_in_bytes: stats.translog_bytes,
            earliest_last_modified_age: 0,
            remote_store: TranslogRemoteStoreJson::default(),
        }
    }
}

#[response]
struct RequestCacheJson {
    memory_size_in_bytes: u64,
    evictions: u64,
    hit_count: u64,
    miss_count: u64,
}

impl RequestCacheJson {
    fn of(stats: &ShardStats) -> Self {
        let cache = stats.request_cache;
        Self {
            memory_size_in_bytes: cache.bytes,
            evictions: cache.evictions,
            hit_count: cache.hits,
            miss_count: cache.misses,
        }
    }
}

#[response]
#[derive(Default)]
struct RecoveryTotalsJson {
    current_as_source: u64,
    current_as_target: u64,
    throttle_time_in_millis: u64,
}
