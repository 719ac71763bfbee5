//! Settings of logs.

use crate::settings::SettingKind::{Bool, Int, OneOf, Text, Time, TimeWithin};
use std::time::Duration;

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[OF_NODE, OF_CLUSTER, OF_INDEX];

settings! {
    OF_NODE in Node;
    /// The format of log lines. With auto: text on a terminal, JSON elsewhere.
    LOG_FORMAT: String = "log.format", "auto", OneOf(&["auto", "text", "json"]);
}

settings! {
    OF_CLUSTER in ClusterDynamic;
    /// The level of a logger: off, error, warn, info, debug or trace.
    LOGGER: String = "logger.*", "", Text;
    /// The most verbose level at which slow search requests are logged.
    SLOW_REQUEST_LEVEL: String = "cluster.search.request.slowlog.level", "TRACE", Text;
    /// A slower search request is logged at level warn; -1 for never.
    SLOW_REQUEST_WARN: Option<Duration> = "cluster.search.request.slowlog.threshold.warn", "-1", Time;
    /// A slower search request is logged at level info; -1 for never.
    SLOW_REQUEST_INFO: Option<Duration> = "cluster.search.request.slowlog.threshold.info", "-1", Time;
    /// A slower search request is logged at level debug; -1 for never.
    SLOW_REQUEST_DEBUG: Option<Duration> = "cluster.search.request.slowlog.threshold.debug", "-1", Time;
    /// A slower search request is logged at level trace; -1 for never.
    SLOW_REQUEST_TRACE: Option<Duration> = "cluster.search.request.slowlog.threshold.trace", "-1", Time;
    /// Whether each node records its slowest searches. With false it forgets them.
    TOP_QUERIES_ENABLED: bool = "search.insights.top_queries.latency.enabled", "true", Bool;
    /// How many searches a node keeps of each window.
    TOP_QUERIES_SIZE: usize = "search.insights.top_queries.latency.top_n_size", "10", Int { min: 1, max: 100 };
    /// The length of a window of the slowest searches.
    TOP_QUERIES_WINDOW: Option<Duration> = "search.insights.top_queries.latency.window_size", "5m", TimeWithin("1m", "1d");
}

settings! {
    OF_INDEX in IndexDynamic;
    /// The most verbose level at which slow query and fetch phases are logged.
    SLOW_SEARCH_LEVEL: String = "index.search.slowlog.level", "TRACE", Text;
    /// A slower query phase on a shard is logged at level warn; -1 for never.
    SLOW_QUERY_WARN: Option<Duration> = "index.search.slowlog.threshold.query.warn", "-1", Time;
    /// A slower query phase on a shard is logged at level info; -1 for never.
    SLOW_QUERY_INFO: Option<Duration> = "index.search.slowlog.threshold.query.info", "-1", Time;
    /// A slower query phase on a shard is logged at level debug; -1 for never.
    SLOW_QUERY_DEBUG: Option<Duration> = "index.search.slowlog.threshold.query.debug", "-1", Time;
    /// A slower query phase on a shard is logged at level trace; -1 for never.
    SLOW_QUERY_TRACE: Option<Duration> = "index.search.slowlog.threshold.query.trace", "-1", Time;
    /// A slower fetch phase on a shard is logged at level warn; -1 for never.
    SLOW_FETCH_WARN: Option<Duration> = "index.search.slowlog.threshold.fetch.warn", "-1", Time;
    /// A slower fetch phase on a shard is logged at level info; -1 for never.
    SLOW_FETCH_INFO: Option<Duration> = "index.search.slowlog.threshold.fetch.info", "-1", Time;
    /// A slower fetch phase on a shard is logged at level debug; -1 for never.
    SLOW_FETCH_DEBUG: Option<Duration> = "index.search.slowlog.threshold.fetch.debug", "-1", Time;
    /// A slower fetch phase on a shard is logged at level trace; -1 for never.
    SLOW_FETCH_TRACE: Option<Duration> = "index.search.slowlog.threshold.fetch.trace", "-1", Time;
    /// The most verbose level at which slow documents are logged.
    SLOW_INDEXING_LEVEL: String = "index.indexing.slowlog.level", "TRACE", Text;
    /// A document that takes longer to index is logged at level warn; -1 for never.
    SLOW_INDEXING_WARN: Option<Duration> = "index.indexing.slowlog.threshold.index.warn", "-1", Time;
    /// A document that takes longer to index is logged at level info; -1 for never.
    SLOW_INDEXING_INFO: Option<Duration> = "index.indexing.slowlog.threshold.index.info", "-1", Time;
    /// A document that takes longer to index is logged at level debug; -1 for never.
    SLOW_INDEXING_DEBUG: Option<Duration> = "index.indexing.slowlog.threshold.index.debug", "-1", Time;
    /// A document that takes longer to index is logged at level trace; -1 for never.
    SLOW_INDEXING_TRACE: Option<Duration> = "index.indexing.slowlog.threshold.index.trace", "-1", Time;
    /// How many characters of a slow document are logged; true for all, false for none.
    SLOW_INDEXING_SOURCE: String = "index.indexing.slowlog.source", "1000", Text;
    /// Whether a slow document is logged without the white space between its values.
    SLOW_INDEXING_REFORMAT: String = "index.indexing.slowlog.reformat", "true", Text;
}
