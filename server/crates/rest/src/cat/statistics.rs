//! The statistics columns that several `_cat` tables share, each with the function that computes
//! its value.
//!
//! Statistics of features that Tandem lacks are zero.

use super::{Cell, Column, number, on_demand};
use std::time::Duration;
use tandem_shard::{ShardStats, Total};

/// A column and its value.
pub(super) struct Statistic {
    /// The column.
    pub(super) column: Column,
    /// Computes its value from the statistics of one or more shard copies.
    pub(super) value: fn(&ShardStats) -> Cell,
}

const fn stat(
    name: &'static str,
    aliases: &'static [&'static str],
    doc: &'static str,
    value: fn(&ShardStats) -> Cell,
) -> Statistic {
    Statistic {
        column: on_demand(number(name, aliases, doc)),
        value,
    }
}

/// The columns of a list of statistics.
pub(super) fn columns(statistics: &[Statistic]) -> Vec<Column> {
    statistics
        .iter()
        .map(|statistic| statistic.column)
        .collect()
}

/// The values of a list of statistics; empty cells if there are no statistics.
pub(super) fn cells<'a>(
    statistics: &'a [Statistic],
    stats: Option<&'a ShardStats>,
) -> impl Iterator<Item = Cell> + 'a {
    statistics
        .iter()
        .map(move |statistic| stats.map_or(Cell::None, statistic.value))
}

/// A count as a value.
pub(super) fn count(number: u64) -> Cell {
    Cell::Number(i64::try_from(number).unwrap_or(i64::MAX))
}

fn took(total: Total) -> Cell {
    Cell::Time(Duration::from_millis(total.millis))
}

fn no_count(_: &ShardStats) -> Cell {
    Cell::Number(0)
}

fn no_bytes(_: &ShardStats) -> Cell {
    Cell::Bytes(0)
}

fn no_time(_: &ShardStats) -> Cell {
    Cell::Time(Duration::ZERO)
}

/// Cache sizes.
pub(super) const CACHES: [Statistic; 5] = [
    stat(
        "completion.size",
        &["cs", "completionSize"],
        "size of completion",
        |stats| Cell::Bytes(stats.completion.values().sum()),
    ),
    stat(
        "fielddata.memory_size",
        &["fm", "fielddataMemory"],
        "used fielddata cache",
        |stats| Cell::Bytes(stats.field_data.values().sum()),
    ),
    stat(
        "fielddata.evictions",
        &["fe", "fielddataEvictions"],
        "fielddata evictions",
        no_count,
    ),
    stat(
        "query_cache.memory_size",
        &["qcm", "queryCacheMemory"],
        "used query cache",
        |stats| Cell::Bytes(stats.segment_memory.filters),
    ),
    stat(
        "query_cache.evictions",
        &["qce", "queryCacheEvictions"],
        "query cache evictions",
        no_count,
    ),
];

/// The caches that only nodes show.
pub(super) const CACHES_OF_NODE: [Statistic; 2] = [
    stat(
        "query_cache.hit_count",
        &["qchc", "queryCacheHitCount"],
        "query cache hit counts",
        no_count,
    ),
    stat(
        "query_cache.miss_count",
        &["qcmc", "queryCacheMissCount"],
        "query cache miss counts",
        no_count,
    ),
];

/// The request cache.
pub(super) const REQUEST_CACHE: [Statistic; 4] = [
    stat(
        "request_cache.memory_size",
        &["rcm", "requestCacheMemory"],
        "used request cache",
        |stats| Cell::Bytes(stats.request_cache.bytes),
    ),
    stat(
        "request_cache.evictions",
        &["rce", "requestCacheEvictions"],
        "request cache evictions",
        |stats| count(stats.request_cache.evictions),
    ),
    stat(
        "request_cache.hit_count",
        &["rchc", "requestCacheHitCount"],
        "request cache hit counts",
        |stats| count(stats.request_cache.hits),
    ),
    stat(
        "request_cache.miss_count",
        &["rcmc", "requestCacheMissCount"],
        "request cache miss counts",
        |stats| count(stats.request_cache.misses),
    ),
];

/// Flushes, gets, indexing, merges and refreshes.
pub(super) const WORK: [Statistic; 28] = [
    stat(
        "flush.total",
        &["ft", "flushTotal"],
        "number of flushes",
        |stats| count(stats.flush.count),
    ),
    stat(
        "flush.total_time",
        &["ftt", "flushTotalTime"],
        "time spent in flush",
        |stats| took(stats.flush),
    ),
    stat(
        "get.current",
        &["gc", "getCurrent"],
        "number of current get ops",
        |stats| count(stats.activity.gets),
    ),
    stat(
        "get.time",
        &["gti", "getTime"],
        "time spent in get",
        |stats| took(stats.get),
    ),
    stat(
        "get.total",
        &["gto", "getTotal"],
        "number of get ops",
        |stats| count(stats.get.count),
    ),
    stat(
        "get.exists_time",
        &["geti", "getExistsTime"],
        "time spent in successful gets",
        |stats| {
            Cell::Time(Duration::from_millis(
                stats
                    .get
                    .millis
                    .saturating_sub(stats.activity.get_missing_millis),
            ))
        },
    ),
    stat(
        "get.exists_total",
        &["geto", "getExistsTotal"],
        "number of successful gets",
        |stats| count(stats.get.count.saturating_sub(stats.get_missing)),
    ),
    stat(
        "get.missing_time",
        &["gmti", "getMissingTime"],
        "time spent in failed gets",
        |stats| Cell::Time(Duration::from_millis(stats.activity.get_missing_millis)),
    ),
    stat(
        "get.missing_total",
        &["gmto", "getMissingTotal"],
        "number of failed gets",
        |stats| count(stats.get_missing),
    ),
    stat(
        "indexing.delete_current",
        &["idc", "indexingDeleteCurrent"],
        "number of current deletions",
        |stats| count(stats.activity.deleting),
    ),
    stat(
        "indexing.delete_time",
        &["idti", "indexingDeleteTime"],
        "time spent in deletions",
        |stats| took(stats.delete),
    ),
    stat(
        "indexing.delete_total",
        &["idto", "indexingDeleteTotal"],
        "number of delete ops",
        |stats| count(stats.delete.count),
    ),
    stat(
        "indexing.index_current",
        &["iic", "indexingIndexCurrent"],
        "number of current indexing ops",
        |stats| count(stats.activity.indexing),
    ),
    stat(
        "indexing.index_time",
        &["iiti", "indexingIndexTime"],
        "time spent in indexing",
        |stats| took(stats.indexing),
    ),
    stat(
        "indexing.index_total",
        &["iito", "indexingIndexTotal"],
        "number of indexing ops",
        |stats| count(stats.indexing.count),
    ),
    stat(
        "indexing.index_failed",
        &["iif", "indexingIndexFailed"],
        "number of failed indexing ops",
        |stats| count(stats.rejected_documents + stats.version_conflicts),
    ),
    stat(
        "merges.current",
        &["mc", "mergesCurrent"],
        "number of current merges",
        |stats| count(stats.merges_running),
    ),
    stat(
        "merges.current_docs",
        &["mcd", "mergesCurrentDocs"],
        "number of current merging docs",
        no_count,
    ),
    stat(
        "merges.current_size",
        &["mcs", "mergesCurrentSize"],
        "size of current merges",
        no_bytes,
    ),
    stat(
        "merges.total",
        &["mt", "mergesTotal"],
        "number of completed merge ops",
        |stats| count(stats.merge.count),
    ),
    stat(
        "merges.total_docs",
        &["mtd", "mergesTotalDocs"],
        "docs merged",
        |stats| count(stats.merged_docs),
    ),
    stat(
        "merges.total_size",
        &["mts", "mergesTotalSize"],
        "size merged",
        no_bytes,
    ),
    stat(
        "merges.total_time",
        &["mtt", "mergesTotalTime"],
        "time spent in merges",
        |stats| took(stats.merge),
    ),
    stat(
        "refresh.total",
        &["rto", "refreshTotal"],
        "total refreshes",
        |stats| count(stats.refresh.count),
    ),
    stat(
        "refresh.time",
        &["rti", "refreshTime"],
        "time spent in refreshes",
        |stats| took(stats.refresh),
    ),
    stat(
        "refresh.external_total",
        &["rto", "refreshTotal"],
        "total external refreshes",
        |stats| count(stats.refresh.count),
    ),
    stat(
        "refresh.external_time",
        &["rti", "refreshTime"],
        "time spent in external refreshes",
        |stats| took(stats.refresh),
    ),
    stat(
        "refresh.listeners",
        &["rli", "refreshListeners"],
        "number of pending refresh listeners",
        no_count,
    ),
];

/// Scripts, which only nodes show. They belong to no shard, so `_cat/nodes` fills in the first two.
pub(super) const SCRIPTS: [Statistic; 3] = [
    stat(
        "script.compilations",
        &["scrcc", "scriptCompilations"],
        "script compilations",
        no_count,
    ),
    stat(
        "script.cache_evictions",
        &["scrce", "scriptCacheEvictions"],
        "script cache evictions",
        no_count,
    ),
    stat(
        "script.compilation_limit_triggered",
        &["scrclt", "scriptCacheCompilationLimitTriggered"],
        "script cache compilation limit triggered",
        no_count,
    ),
];

/// Searches.
pub(super) const SEARCHES: [Statistic; 14] = [
    stat(
        "search.fetch_current",
        &["sfc", "searchFetchCurrent"],
        "current fetch phase ops",
        |stats| count(stats.activity.fetches),
    ),
    stat(
        "search.fetch_time",
        &["sfti", "searchFetchTime"],
        "time spent in fetch phase",
        |stats| took(stats.fetch),
    ),
    stat(
        "search.fetch_total",
        &["sfto", "searchFetchTotal"],
        "total fetch ops",
        |stats| count(stats.fetch.count),
    ),
    stat(
        "search.open_contexts",
        &["so", "searchOpenContexts"],
        "open search contexts",
        |stats| count(stats.scrolls.current + stats.points_in_time.current),
    ),
    stat(
        "search.query_current",
        &["sqc", "searchQueryCurrent"],
        "current query phase ops",
        |stats| count(stats.activity.queries),
    ),
    stat(
        "search.query_time",
        &["sqti", "searchQueryTime"],
        "time spent in query phase",
        |stats| took(stats.query),
    ),
    stat(
        "search.query_total",
        &["sqto", "searchQueryTotal"],
        "total query phase ops",
        |stats| count(stats.query.count),
    ),
    stat(
        "search.concurrent_query_current",
        &["scqc", "searchConcurrentQueryCurrent"],
        "current concurrent query phase ops",
        no_count,
    ),
    stat(
        "search.concurrent_query_time",
        &["scqti", "searchConcurrentQueryTime"],
        "time spent in concurrent query phase",
        no_time,
    ),
    stat(
        "search.concurrent_query_total",
        &["scqto", "searchConcurrentQueryTotal"],
        "total concurrent query phase ops",
        no_count,
    ),
    stat(
        "search.concurrent_avg_slice_count",
        &["casc", "searchConcurrentAvgSliceCount"],
        "average query concurrency",
        |_| "0.0".into(),
    ),
    stat(
        "search.scroll_current",
        &["scc", "searchScrollCurrent"],
        "open scroll contexts",
        |stats| count(stats.scrolls.current),
    ),
    stat(
        "search.scroll_time",
        &["scti", "searchScrollTime"],
        "time scroll contexts held open",
        |stats| took(stats.scrolls.freed),
    ),
    stat(
        "search.scroll_total",
        &["scto", "searchScrollTotal"],
        "completed scroll contexts",
        |stats| count(stats.scrolls.freed.count),
    ),
];

/// Points in time, as nodes and indices show them.
pub(super) const POINTS_OF_NODE: [Statistic; 3] = [
    stat(
        "search.point_in_time_current",
        &["scc", "searchPointInTimeCurrent"],
        "open point in time contexts",
        |stats| count(stats.points_in_time.current),
    ),
    stat(
        "search.point_in_time_time",
        &["scti", "searchPointInTimeTime"],
        "time point in time contexts held open",
        |stats| took(stats.points_in_time.freed),
    ),
    stat(
        "search.point_in_time_total",
        &["scto", "searchPointInTimeTotal"],
        "completed point in time contexts",
        |stats| count(stats.points_in_time.freed.count),
    ),
];

/// Points in time as shards show them, and how often an idle shard was reactivated.
pub(super) const POINTS_OF_SHARD: [Statistic; 4] = [
    stat(
        "search.point_in_time_current",
        &["spc", "searchPointInTimeCurrent"],
        "open point in time contexts",
        |stats| count(stats.points_in_time.current),
    ),
    stat(
        "search.point_in_time_time",
        &["spti", "searchPointInTimeTime"],
        "time point in time contexts held open",
        |stats| took(stats.points_in_time.freed),
    ),
    stat(
        "search.point_in_time_total",
        &["spto", "searchPointInTimeTotal"],
        "completed point in time contexts",
        |stats| count(stats.points_in_time.freed.count),
    ),
    stat(
        "search.search_idle_reactivate_count_total",
        &["ssirct", "searchSearchIdleReactivateCountTotal"],
        "number of times a shard reactivated",
        no_count,
    ),
];

/// Segments.
pub(super) const SEGMENTS: [Statistic; 5] = [
    stat(
        "segments.count",
        &["sc", "segmentsCount"],
        "number of segments",
        |stats| count(stats.segments),
    ),
    stat(
        "segments.memory",
        &["sm", "segmentsMemory"],
        "memory used by segments",
        |stats| Cell::Bytes(stats.segment_memory.without_filters()),
    ),
    stat(
        "segments.index_writer_memory",
        &["siwm", "segmentsIndexWriterMemory"],
        "memory used by index writer",
        no_bytes,
    ),
    stat(
        "segments.version_map_memory",
        &["svmm", "segmentsVersionMapMemory"],
        "memory used by version map",
        no_bytes,
    ),
    stat(
        "segments.fixed_bitset_memory",
        &["sfbm", "fixedBitsetMemory"],
        "memory used by fixed bit sets for nested object field types and type filters for types referred in _parent fields",
        no_bytes,
    ),
];

/// Suggestions.
pub(super) const SUGGESTIONS: [Statistic; 3] = [
    stat(
        "suggest.current",
        &["suc", "suggestCurrent"],
        "number of current suggest ops",
        no_count,
    ),
    stat(
        "suggest.time",
        &["suti", "suggestTime"],
        "time spend in suggest",
        |stats| took(stats.activity.suggest),
    ),
    stat(
        "suggest.total",
        &["suto", "suggestTotal"],
        "number of suggest ops",
        |stats| count(stats.activity.suggest.count),
    ),
];

/// The sequence numbers and checkpoints of a shard copy, which only shards show.
pub(super) const POSITIONS: [Statistic; 3] = [
    stat(
        "seq_no.max",
        &["sqm", "maxSeqNo"],
        "max sequence number",
        |stats| Cell::Number(stats.max_seq_no),
    ),
    stat(
        "seq_no.local_checkpoint",
        &["sql", "localCheckpoint"],
        "local checkpoint",
        |stats| Cell::Number(stats.local_checkpoint),
    ),
    stat(
        "seq_no.global_checkpoint",
        &["sqg", "globalCheckpoint"],
        "global checkpoint",
        |stats| Cell::Number(stats.global_checkpoint),
    ),
];

/// Warmers.
pub(super) const WARMERS: [Statistic; 3] = [
    stat(
        "warmer.current",
        &["wc", "warmerCurrent"],
        "current warmer ops",
        no_count,
    ),
    stat(
        "warmer.total",
        &["wto", "warmerTotal"],
        "total warmer ops",
        no_count,
    ),
    stat(
        "warmer.total_time",
        &["wtt", "warmerTotalTime"],
        "time spent in warmers",
        no_time,
    ),
];

/// The memory that is counted for an index.
pub(super) const MEMORY: [Statistic; 1] = [stat(
    "memory.total",
    &["tm", "memoryTotal"],
    "total used memory",
    |stats| Cell::Bytes(stats.field_data.values().sum()),
)];
