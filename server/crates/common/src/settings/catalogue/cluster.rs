//! Dynamic cluster settings, other than those of allocation and replication.

use super::int;
use crate::settings::SettingKind::{Bool, Bytes, List, Memory, OneOf, Text, Time};
use std::time::Duration;

settings! {
    ALL in ClusterDynamic;
    /// Whether a write to a missing index creates it: true, false, or patterns with + and -.
    AUTO_CREATE_INDEX: String = "action.auto_create_index", "true", Text;
    /// Refuses to delete indices by wildcard.
    DESTRUCTIVE_REQUIRES_NAME: bool = "action.destructive_requires_name", "false", Bool;
    /// The limit on open shard copies in the cluster, per data node.
    MAX_SHARDS_PER_NODE: usize = "cluster.max_shards_per_node", "1000", int(1);
    /// Whether each node checks its disk, and gives up its work while that is stalled, failing or
    /// completely full.
    FS_HEALTH_ENABLED: bool = "monitor.fs.health.enabled", "true", Bool;
    /// A disk that makes no progress for this long, at least 1s, is stalled. OpenSearch's default
    /// is 60s.
    FS_STALL_THRESHOLD: Option<Duration> = "monitor.fs.health.healthy_timeout_threshold", "5s", Time;
    /// A disk on which most syncs take this long is reported as slow. OpenSearch's default is 5s.
    FS_SLOW_THRESHOLD: Option<Duration> = "monitor.fs.health.slow_path_logging_threshold", "500ms", Time;
    /// After this long without a heartbeat from a node, the cluster manager probes it.
    FOLLOWER_CHECK_INTERVAL: Option<Duration> = "cluster.fault_detection.follower_check.interval", "1s", Time;
    /// The timeout of one probe of a node.
    FOLLOWER_CHECK_TIMEOUT: Option<Duration> = "cluster.fault_detection.follower_check.timeout", "450ms", Time;
    /// Failed probes after which a node is removed.
    FOLLOWER_CHECK_RETRIES: i64 = "cluster.fault_detection.follower_check.retry_count", "2", int(1);
    /// After this long without a heartbeat from the cluster manager, a node probes it.
    LEADER_CHECK_INTERVAL: Option<Duration> = "cluster.fault_detection.leader_check.interval", "1s", Time;
    /// The timeout of one probe of the cluster manager.
    LEADER_CHECK_TIMEOUT: Option<Duration> = "cluster.fault_detection.leader_check.timeout", "450ms", Time;
    /// Failed probes after which an election starts.
    LEADER_CHECK_RETRIES: i64 = "cluster.fault_detection.leader_check.retry_count", "2", int(1);
    /// Sends searches to the copies that respond fastest, instead of round robin.
    ADAPTIVE_REPLICA_SELECTION: bool = "cluster.routing.use_adaptive_replica_selection", "true", Bool;
    /// What is blocked without a cluster manager: writes, searches without preference=_local, and
    /// with the value all, every read.
    NO_CLUSTER_MANAGER_BLOCK: String = "cluster.no_cluster_manager_block", "metadata_write", OneOf(&["all", "write", "metadata_write"]);
    /// Blocks writes and metadata changes in the whole cluster.
    CLUSTER_READ_ONLY: bool = "cluster.blocks.read_only", "false", Bool;
    /// Blocks writes and metadata changes in the whole cluster, but lets indices be deleted.
    CLUSTER_READ_ONLY_ALLOW_DELETE: bool = "cluster.blocks.read_only_allow_delete", "false", Bool;
    /// The memory for the bodies of all requests in flight; further requests get 429.
    IN_FLIGHT_LIMIT: String = "network.breaker.inflight_requests.limit", "25%", Memory;
    /// The memory for all aggregations of a node; further ones get 429.
    REQUEST_BREAKER_LIMIT: String = "indices.breaker.request.limit", "30%", Memory;
    /// The heap size of a node above which requests that hold more than 1 MB get 429.
    TOTAL_BREAKER_LIMIT: String = "indices.breaker.total.limit", "70%", Memory;
    /// The limit on aggregation buckets in one response.
    MAX_BUCKETS: usize = "search.max_buckets", "65535", int(0);
    /// The default timeout of a search; -1 for no timeout.
    DEFAULT_SEARCH_TIMEOUT: Option<Duration> = "search.default_search_timeout", "-1", Time;
    /// The default of cancel_after_time_interval; -1 for never.
    CANCEL_SEARCH_AFTER: Option<Duration> = "search.cancel_after_time_interval", "-1", Time;
    /// The default of allow_partial_search_results.
    DEFAULT_ALLOW_PARTIAL_RESULTS: bool = "search.default_allow_partial_results", "true", Bool;
    /// The limit on the clauses of a query.
    MAX_CLAUSE_COUNT: usize = "indices.query.bool.max_clause_count", "1024", int(1);
    /// The limit on the shards of one search.
    SHARD_COUNT_LIMIT: i64 = "action.search.shard_count.limit", "9223372036854775807", super::long(1);
    /// Allows searches to use derived fields.
    DERIVED_FIELDS: bool = "search.derived_field.enabled", "true", Bool;
    /// Allows scripts, joins and queries that scan the term dictionary.
    ALLOW_EXPENSIVE_QUERIES: bool = "search.allow_expensive_queries", "true", Bool;
    /// How long a search context without a keep-alive of its own stays open.
    DEFAULT_KEEP_ALIVE: Option<Duration> = "search.default_keep_alive", "5m", Time;
    /// The longest keep-alive of a scroll.
    MAX_KEEP_ALIVE: Option<Duration> = "search.max_keep_alive", "24h", Time;
    /// The longest keep-alive of a point in time.
    PIT_MAX_KEEP_ALIVE: Option<Duration> = "point_in_time.max_keep_alive", "24h", Time;
    /// The limit on the scroll contexts of a node.
    MAX_OPEN_SCROLLS: usize = "search.max_open_scroll_context", "500", int(0);
    /// The limit on the point-in-time contexts of a node.
    MAX_OPEN_PITS: usize = "search.max_open_pit_context", "300", int(0);
    /// The default of phase_took in a search.
    PHASE_TOOK_ENABLED: bool = "search.phase_took_enabled", "false", Bool;
    /// The limit on the size of a stored script.
    SCRIPT_MAX_BYTES: usize = "script.max_size_in_bytes", "65535", int(0);
    /// The recovery bandwidth of a node. Unlimited until it is set.
    RECOVERY_BYTES_PER_SECOND: i64 = "indices.recovery.max_bytes_per_sec", "40mb", Bytes;
    /// How often the segment files of each shard copy are verified in the background; -1 for never.
    SCRUB_INTERVAL: Option<Duration> = "indices.scrub.interval", "7d", Time;
    /// How fast a node reads files to verify them in the background; 0 for no limit.
    SCRUB_BYTES_PER_SECOND: i64 = "indices.scrub.max_bytes_per_sec", "20mb", Bytes;
    /// URLs of nodes, of this cluster and of others, that the console may call, and whose consoles
    /// may call this cluster.
    CONSOLE_CLUSTERS: Vec<String> = "console.clusters", "", List;
    /// User-defined metadata, which is only stored and returned.
    USER_METADATA: String = "cluster.metadata.*", "", Text;
}
