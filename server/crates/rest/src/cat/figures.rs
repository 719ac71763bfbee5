//! The statistics columns that several `_cat` tables share, each with the function that computes its value.
//!
//! Statistics of features that Tandem lacks are zero.

use super::{Cell, Column, number, on_demand};
use std::time::Duration;
use tandem_shard::{ShardStats, Total};

/// A column and its value.
pub(super) struct Figure {
    /// The column.
    pub(super) column: Column,
    /// Computes its value from the statistics of one or more shard copies.
    pub(super) value: fn(&ShardStats) -> Cell,
}

const fn figure(name: &'static str, aliases: &'static [&'static str], doc: &'static str, value: fn(&ShardStats) -> Cell) -> Figure {
    Figure { column: on_demand(number(name, aliases, doc)), value }
}

/// The columns of a list of figures.
pub(super) fn columns(figures: &[Figure]) -> Vec<Column> {
    figures.iter().map(|figure| figure.column).collect()
}

/// The values of a list of figures; empty cells if there are no statistics.
pub(super) fn cells<'a>(figures: &'a [Figure], stats: Option<&'a ShardStats>) -> impl Iterator<Item = Cell> + 'a {
    figures.iter().map(move |figure| stats.map_or(Cell::None, figure.value))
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
pub(super) const CACHES: [Figure; 5] = [
    figure("completion.size", &["cs", "completionSize"], "size of completion", |stats| Cell::Bytes(stats.completion.values().sum())),
    figure("fielddata.memory_size", &["fm", "fielddataMemory"], "used fielddata cache", |stats| {
        Cell::Bytes(stats.field_data.values().sum())
    }),
    figure("fielddata.evictions", &["fe", "fielddataEvictions"], "fielddata evictions", no_count),
    figure("query_cache.memory_size", &["qcm", "queryCacheMemory"], "used query cache", no_bytes),
    figure("query_cache.evictions", &["qce", "queryCacheEvictions"], "query cache evictions", no_count),
];

/// The caches that only nodes show.
pub(super) const CACHES_OF_NODE: [Figure; 2] = [
    figure("query_cache.hit_count", &["qchc", "queryCacheHitCount"], "query cache hit counts", no_count),
    figure("query_cache.miss_count", &["qcmc", "queryCacheMissCount"], "query cache miss counts", no_count),
];

/// The request cache.
pub(super) const REQUEST_CACHE: [Figure; 4] = [
    figure("request_cache.memory_size", &["rcm", "requestCacheMemory"], "used request cache", |stats| {
        Cell::Bytes(stats.request_cache.bytes)
    }),
    figure("request_cache.evictions", &["rce", "requestCacheEvictions"], "request cache evictions", |stats| {
        count(stats.request_cache.evictions)
    }),
    figure("request_cache.hit_count", &["rchc", "requestCacheHitCount"], "request cache hit counts", |stats| {
        count(stats.request_cache.hits)
    }),
    figure("request_cache.miss_count", &["rcmc", "requestCacheMissCount"], "request cache miss counts", |stats| {
        count(stats.request_cache.misses)
    }),
];

/// Flushes, gets, indexing, merges and refreshes.
pub(super) const WORK: [Figure; 28] = [
    figure("flush.total", &["ft", "flushTotal"], "number of flushes", |stats| count(stats.flush.count)),
    figure("flush.total_time", &["ftt", "flushTotalTime"], "time spent in flush", |stats| took(stats.flush)),
    figure("get.current", &["gc", "getCurrent"], "number of current get ops", |stats| count(stats.activity.gets)),
    figure("get.time", &["gti", "getTime"], "time spent in get", |stats| took(stats.get)),
    figure("get.total", &["gto", "getTotal"], "number of get ops", |stats| count(stats.get.count)),
    figure("get.exists_time", &["geti", "getExistsTime"], "time spent in successful gets", |stats| {
        Cell::Time(Duration::from_millis(stats.get.millis.saturating_sub(stats.activity.get_missing_millis)))
    }),
    figure("get.exists_total", &["geto", "getExistsTotal"], "number of successful gets", |stats| {
        count(stats.get.count.saturating_sub(stats.get_missing))
    }),
    figure("get.missing_time", &["gmti", "getMissingTime"], "time spent in failed gets", |stats| {
        Cell::Time(Duration::from_millis(stats.activity.get_missing_millis))
    }),
    figure("get.missing_total", &["gmto", "getMissingTotal"], "number of failed gets", |stats| count(stats.get_missing)),
    figure("indexing.delete_current", &["idc", "indexingDeleteCurrent"], "number of current deletions", |stats| {
        count(stats.activity.deleting)
    }),
    figure("indexing.delete_time", &["idti", "indexingDeleteTime"], "time spent in deletions", |stats| took(stats.delete)),
    figure("indexing.delete_total", &["idto", "indexingDeleteTotal"], "number of delete ops", |stats| count(stats.delete.count)),
    figure("indexing.index_current", &["iic", "indexingIndexCurrent"], "number of current indexing ops", |stats| {
        count(stats.activity.indexing)
    }),
    figure("indexing.index_time", &["iiti", "indexingIndexTime"], "time spent in indexing", |stats| took(stats.indexing)),
    figure("indexing.index_total", &["iito", "indexingIndexTotal"], "number of indexing ops", |stats| count(stats.indexing.count)),
    figure("indexing.index_failed", &["iif", "indexingIndexFailed"], "number of failed indexing ops", |stats| {
        count(stats.rejected_documents + stats.version_conflicts)
    }),
    figure("merges.current", &["mc", "mergesCurrent"], "number of current merges", |stats| count(stats.merges_running)),
    figure("merges.current_docs", &["mcd", "mergesCurrentDocs"], "number of current merging docs", no_count),
    figure("merges.current_size", &["mcs", "mergesCurrentSize"], "size of current merges", no_bytes),
    figure("merges.total", &["mt", "mergesTotal"], "number of completed merge ops", |stats| count(stats.merge.count)),
    figure("merges.total_docs", &["mtd", "mergesTotalDocs"], "docs merged", |stats| count(stats.merged_docs)),
    figure("merges.total_size", &["mts", "mergesTotalSize"], "size merged", no_bytes),
    figure("merges.total_time", &["mtt", "mergesTotalTime"], "time spent in merges", |stats| took(stats.merge)),
    figure("refresh.total", &["rto", "refreshTotal"], "total refreshes", |stats| count(stats.refresh.count)),
    figure("refresh.time", &["rti", "refreshTime"], "time spent in refreshes", |stats| took(stats.refresh)),
    figure("refresh.external_total", &["rto", "refreshTotal"], "total external refreshes", |stats| count(stats.refresh.count)),
    figure("refresh.external_time", &["rti", "refreshTime"], "time spent in external refreshes", |stats| took(stats.refresh)),
    figure("refresh.listeners", &["rli", "refreshListeners"], "number of pending refresh listeners", no_count),
];

/// Scripts, which only nodes show. They belong to no shard, so `_cat/nodes` fills in the first two.
pub(super) const SCRIPTS: [Figure; 3] = [
    figure("script.compilations", &["scrcc", "scriptCompilations"], "script compilations", no_count),
    figure("script.cache_evictions", &["scrce", "scriptCacheEvictions"], "script cache evictions", no_count),
    figure(
        "script.compilation_limit_triggered",
        &["scrclt", "scriptCacheCompilationLimitTriggered"],
        "script cache compilation limit triggered",
        no_count,
    ),
];

/// Searches.
pub(super) const SEARCHES: [Figure; 14] = [
    figure("search.fetch_current", &["sfc", "searchFetchCurrent"], "current fetch phase ops", |stats| count(stats.activity.fetches)),
    figure("search.fetch_time", &["sfti", "searchFetchTime"], "time spent in fetch phase", |stats| took(stats.fetch)),
    figure("search.fetch_total", &["sfto", "searchFetchTotal"], "total fetch ops", |stats| count(stats.fetch.count)),
    figure("search.open_contexts", &["so", "searchOpenContexts"], "open search contexts", |stats| {
        count(stats.scrolls.current + stats.points_in_time.current)
    }),
    figure("search.query_current", &["sqc", "searchQueryCurrent"], "current query phase ops", |stats| count(stats.activity.queries)),
    figure("search.query_time", &["sqti", "searchQueryTime"], "time spent in query phase", |stats| took(stats.query)),
    figure("search.query_total", &["sqto", "searchQueryTotal"], "total query phase ops", |stats| count(stats.query.count)),
    figure("search.concurrent_query_current", &["scqc", "searchConcurrentQueryCurrent"], "current concurrent query phase ops", no_count),
    figure("search.concurrent_query_time", &["scqti", "searchConcurrentQueryTime"], "time spent in concurrent query phase", no_time),
    figure("search.concurrent_query_total", &["scqto", "searchConcurrentQueryTotal"], "total concurrent query phase ops", no_count),
    figure("search.concurrent_avg_slice_count", &["casc", "searchConcurrentAvgSliceCount"], "average query concurrency", |_| "0.0".into()),
    figure("search.scroll_current", &["scc", "searchScrollCurrent"], "open scroll contexts", |stats| count(stats.scrolls.current)),
    figure("search.scroll_time", &["scti", "searchScrollTime"], "time scroll contexts held open", |stats| took(stats.scrolls.freed)),
    figure("search.scroll_total", &["scto", "searchScrollTotal"], "completed scroll contexts", |stats| count(stats.scrolls.freed.count)),
];

/// Points in time, as nodes and indices show them.
pub(super) const POINTS_OF_NODE: [Figure; 3] = [
    figure("search.point_in_time_current", &["scc", "searchPointInTimeCurrent"], "open point in time contexts", |stats| {
        count(stats.points_in_time.current)
    }),
    figure("search.point_in_time_time", &["scti", "searchPointInTimeTime"], "time point in time contexts held open", |stats| {
        took(stats.points_in_time.freed)
    }),
    figure("search.point_in_time_total", &["scto", "searchPointInTimeTotal"], "completed point in time contexts", |stats| {
        count(stats.points_in_time.freed.count)
    }),
];

/// Points in time as shards show them, and how often an idle shard was reactivated.
pub(super) const POINTS_OF_SHARD: [Figure; 4] = [
    figure("search.point_in_time_current", &["spc", "searchPointInTimeCurrent"], "open point in time contexts", |stats| {
        count(stats.points_in_time.current)
    }),
    figure("search.point_in_time_time", &["spti", "searchPointInTimeTime"], "time point in time contexts held open", |stats| {
        took(stats.points_in_time.freed)
    }),
    figure("search.point_in_time_total", &["spto", "searchPointInTimeTotal"], "completed point in time contexts", |stats| {
        count(stats.points_in_time.freed.count)
    }),
    figure(
        "search.search_idle_reactivate_count_total",
        &["ssirct", "searchSearchIdleReactivateCountTotal"],
        "number of times a shard reactivated",
        no_count,
    ),
];

/// Segments.
pub(super) const SEGMENTS: [Figure; 5] = [
    figure("segments.count", &["sc", "segmentsCount"], "number of segments", |stats| count(stats.segments)),
    figure("segments.memory", &["sm", "segmentsMemory"], "memory used by segments", no_bytes),
    figure("segments.index_writer_memory", &["siwm", "segmentsIndexWriterMemory"], "memory used by index writer", no_bytes),
    figure("segments.version_map_memory", &["svmm", "segmentsVersionMapMemory"], "memory used by version map", no_bytes),
    figure(
        "segments.fixed_bitset_memory",
        &["sfbm", "fixedBitsetMemory"],
        "memory used by fixed bit sets for nested object field types and type filters for types referred in _parent fields",
        no_bytes,
    ),
];

/// Suggestions.
pub(super) const SUGGESTIONS: [Figure; 3] = [
    figure("suggest.current", &["suc", "suggestCurrent"], "number of current suggest ops", no_count),
    figure("suggest.time", &["suti", "suggestTime"], "time spend in suggest", |stats| took(stats.activity.suggest)),
    figure("suggest.total", &["suto", "suggestTotal"], "number of suggest ops", |stats| count(stats.activity.suggest.count)),
];

/// The sequence numbers and checkpoints of a shard copy, which only shards show.
pub(super) const POSITIONS: [Figure; 3] = [
    figure("seq_no.max", &["sqm", "maxSeqNo"], "max sequence number", |stats| Cell::Number(stats.max_seq_no)),
    figure("seq_no.local_checkpoint", &["sql", "localCheckpoint"], "local checkpoint", |stats| Cell::Number(stats.local_checkpoint)),
    figure("seq_no.global_checkpoint", &["sqg", "globalCheckpoint"], "global checkpoint", |stats| Cell::Number(stats.global_checkpoint)),
];

/// Warmers.
pub(super) const WARMERS: [Figure; 3] = [
    figure("warmer.current", &["wc", "warmerCurrent"], "current warmer ops", no_count),
    figure("warmer.total", &["wto", "warmerTotal"], "total warmer ops", no_count),
    figure("warmer.total_time", &["wtt", "warmerTotalTime"], "time spent in warmers", no_time),
];

/// The memory that is counted for an index.
pub(super) const MEMORY: [Figure; 1] =
    [figure("memory.total", &["tm", "memoryTotal"], "total used memory", |stats| Cell::Bytes(stats.field_data.values().sum()))];
