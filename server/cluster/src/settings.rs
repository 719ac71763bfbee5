//! The catalogues of cluster and index settings, and the check of a request against them.

mod time_bounds;

pub use time_bounds::check_time_bounds;

use tandem_common::settings::{SettingKind as Kind, SettingScope as Scope, SettingValue, find, near};
use tandem_common::{Error, Result, Setting, Settings};

const fn setting(key: &'static str, default: &'static str, scope: Scope, kind: Kind, doc: &'static str) -> Setting {
    Setting { key, default, scope, kind, doc }
}

const MANY: i64 = i32::MAX as i64;

const fn int(min: i64) -> Kind {
    Kind::Int { min, max: MANY }
}

const fn long(min: i64) -> Kind {
    Kind::Int { min, max: i64::MAX }
}

/// Settings of the whole cluster.
pub const CLUSTER_SETTINGS: &[Setting] = &[
    setting("action.auto_create_index", "true", Scope::ClusterDynamic, Kind::Text, "Whether a write makes a missing index, or patterns."),
    setting("action.destructive_requires_name", "false", Scope::ClusterDynamic, Kind::Bool, "Refuse wildcards in deletes."),
    setting("cluster.remote.*.mode", "sniff", Scope::ClusterDynamic, Kind::Text, "How a remote cluster is reached."),
    setting("cluster.remote.*.seeds", "", Scope::ClusterDynamic, Kind::List, "The addresses of a remote cluster, host:port."),
    setting("cluster.remote.*.node_connections", "3", Scope::ClusterDynamic, int(1), "Accepted; one connection carries all calls."),
    setting("cluster.remote.*.proxy_address", "", Scope::ClusterDynamic, Kind::Text, "The one address of a remote cluster in proxy mode."),
    setting(
        "cluster.remote.*.proxy_socket_connections",
        "18",
        Scope::ClusterDynamic,
        int(1),
        "Accepted; one connection carries all calls.",
    ),
    setting("cluster.remote.*.server_name", "", Scope::ClusterDynamic, Kind::Text, "Accepted; such connections are not encrypted."),
    setting(
        "cluster.remote.*.skip_unavailable",
        "false",
        Scope::ClusterDynamic,
        Kind::Bool,
        "Accepted; searches do not reach other clusters.",
    ),
    setting("cluster.remote.*.transport.ping_schedule", "-1", Scope::ClusterDynamic, Kind::Time, "How often an idle connection is tested."),
    setting("cluster.remote.*.transport.compress", "false", Scope::ClusterDynamic, Kind::Bool, "Whether answers travel compressed."),
    setting("cluster.max_shards_per_node", "1000", Scope::ClusterDynamic, int(1), "How many shards a data node takes."),
    setting(
        "cluster.fault_detection.follower_check.interval",
        "1s",
        Scope::ClusterDynamic,
        Kind::Time,
        "A node that the cluster manager has not heard of for this long is asked whether it is there.",
    ),
    setting("cluster.fault_detection.follower_check.timeout", "450ms", Scope::ClusterDynamic, Kind::Time, "How long it has to answer."),
    setting("cluster.fault_detection.follower_check.retry_count", "2", Scope::ClusterDynamic, int(1), "How often it is asked."),
    setting(
        "cluster.fault_detection.leader_check.interval",
        "1s",
        Scope::ClusterDynamic,
        Kind::Time,
        "A cluster manager that a node has not heard of for this long is asked whether it is there.",
    ),
    setting("cluster.fault_detection.leader_check.timeout", "450ms", Scope::ClusterDynamic, Kind::Time, "How long it has to answer."),
    setting("cluster.fault_detection.leader_check.retry_count", "2", Scope::ClusterDynamic, int(1), "How often it is asked."),
    setting(
        "cluster.routing.allocation.enable",
        "all",
        Scope::ClusterDynamic,
        Kind::OneOf(&["all", "primaries", "new_primaries", "none"]),
        "Which copies are allocated.",
    ),
    setting(
        "cluster.routing.rebalance.enable",
        "all",
        Scope::ClusterDynamic,
        Kind::OneOf(&["all", "primaries", "replicas", "none"]),
        "Which copies may move for the sake of balance.",
    ),
    setting(
        "cluster.routing.allocation.allow_rebalance",
        "indices_all_active",
        Scope::ClusterDynamic,
        Kind::OneOf(&["always", "indices_primaries_active", "indices_all_active"]),
        "When copies may move for the sake of balance.",
    ),
    setting(
        "cluster.routing.allocation.cluster_concurrent_rebalance",
        "2",
        Scope::ClusterDynamic,
        int(-1),
        "How many copies may be on the move for that at once; -1 for any number.",
    ),
    setting(
        "cluster.routing.allocation.node_concurrent_recoveries",
        "2",
        Scope::ClusterDynamic,
        int(0),
        "How many copies a node gets, and gives, at once.",
    ),
    setting(
        "cluster.routing.allocation.node_concurrent_incoming_recoveries",
        "",
        Scope::ClusterDynamic,
        int(0),
        "How many copies a node gets at once.",
    ),
    setting(
        "cluster.routing.allocation.node_concurrent_outgoing_recoveries",
        "",
        Scope::ClusterDynamic,
        int(0),
        "How many copies a node gives at once.",
    ),
    setting(
        "cluster.routing.allocation.node_initial_primaries_recoveries",
        "4",
        Scope::ClusterDynamic,
        int(0),
        "How many primaries a node opens at once.",
    ),
    setting(
        "cluster.routing.allocation.node_initial_replicas_recoveries",
        "4",
        Scope::ClusterDynamic,
        int(0),
        "How many replicas of new indices a node gets, and gives, at once.",
    ),
    setting(
        "cluster.routing.allocation.total_shards_per_node",
        "-1",
        Scope::ClusterDynamic,
        int(-1),
        "How many copies a node takes; -1 for any number.",
    ),
    setting(
        "cluster.routing.allocation.awareness.attributes",
        "",
        Scope::ClusterDynamic,
        Kind::List,
        "Attributes of nodes over whose values the copies of a shard are spread.",
    ),
    setting(
        "cluster.routing.allocation.awareness.force.*",
        "",
        Scope::ClusterDynamic,
        Kind::Text,
        "Values of such attributes that count although no node has them.",
    ),
    setting("cluster.routing.allocation.include.*", "", Scope::ClusterDynamic, Kind::Text, "Nodes that copies may be on."),
    setting("cluster.routing.allocation.exclude.*", "", Scope::ClusterDynamic, Kind::Text, "Nodes that copies must leave."),
    setting("cluster.routing.allocation.require.*", "", Scope::ClusterDynamic, Kind::Text, "What nodes with copies must have."),
    setting(
        "cluster.routing.allocation.disk.threshold_enabled",
        "true",
        Scope::ClusterDynamic,
        Kind::Bool,
        "Whether it matters how full disks are.",
    ),
    setting(
        "cluster.routing.allocation.disk.watermark.low",
        "85%",
        Scope::ClusterDynamic,
        Kind::Text,
        "A disk this full takes no more copies; when it is not set, one with 10gb free does.",
    ),
    setting(
        "cluster.routing.allocation.disk.watermark.high",
        "90%",
        Scope::ClusterDynamic,
        Kind::Text,
        "Copies move away from a disk this full; when it is not set, not from one with 5gb free.",
    ),
    setting(
        "cluster.routing.allocation.disk.watermark.flood_stage",
        "95%",
        Scope::ClusterDynamic,
        Kind::Text,
        "Indices on a disk this full take no writes; when it is not set, one with 2gb free is not.",
    ),
    setting(
        "cluster.routing.use_adaptive_replica_selection",
        "true",
        Scope::ClusterDynamic,
        Kind::Bool,
        "Search on the copies that answer soonest, instead of on each in turn.",
    ),
    setting("cluster.info.update.interval", "30s", Scope::ClusterDynamic, Kind::Time, "How often the disks are looked at."),
    setting(
        "cluster.no_cluster_manager_block",
        "metadata_write",
        Scope::ClusterDynamic,
        Kind::OneOf(&["all", "write", "metadata_write"]),
        "What is refused without a cluster manager.",
    ),
    setting("cluster.blocks.read_only", "false", Scope::ClusterDynamic, Kind::Bool, "Refuse every change."),
    setting(
        "cluster.blocks.read_only_allow_delete",
        "false",
        Scope::ClusterDynamic,
        Kind::Bool,
        "Refuse every change but that indices go.",
    ),
    setting("cluster.routing.allocation.balance.index", "0.55", Scope::ClusterDynamic, Kind::Float, "Accepted."),
    setting("cluster.routing.allocation.balance.shard", "0.45", Scope::ClusterDynamic, Kind::Float, "Accepted."),
    setting("cluster.routing.allocation.balance.threshold", "1.0", Scope::ClusterDynamic, Kind::Float, "Accepted."),
    setting("cluster.routing.allocation.balance.prefer_primary", "false", Scope::ClusterDynamic, Kind::Bool, "Accepted."),
    setting(
        "network.breaker.inflight_requests.limit",
        "25%",
        Scope::ClusterDynamic,
        Kind::Memory,
        "How much memory the bodies of requests in flight may take.",
    ),
    setting("indices.breaker.request.limit", "30%", Scope::ClusterDynamic, Kind::Memory, "How much memory aggregations may take together."),
    setting("search.max_buckets", "65535", Scope::ClusterDynamic, int(0), "How many buckets an answer may hold."),
    setting("search.default_search_timeout", "-1", Scope::ClusterDynamic, Kind::Time, "How long a search may take."),
    setting(
        "indices.recovery.max_bytes_per_sec",
        "40mb",
        Scope::ClusterDynamic,
        Kind::Bytes,
        "How fast copies are made, per node; when it is not set, as fast as it goes.",
    ),
    setting("indices.query.bool.max_clause_count", "1024", Scope::ClusterDynamic, int(1), "How many clauses a query may hold."),
    setting("logger.*", "", Scope::ClusterDynamic, Kind::Text, "The level of a logger."),
    setting("cluster.metadata.*", "", Scope::ClusterDynamic, Kind::Text, "Free for users."),
    setting("plugins.replication.follower.index.ops_batch_size", "50000", Scope::ClusterDynamic, int(16), "Operations a pull asks for."),
    setting(
        "plugins.replication.follower.concurrent_readers_per_shard",
        "2",
        Scope::ClusterDynamic,
        int(1),
        "Accepted; the next pull is under way while one is applied.",
    ),
    setting(
        "plugins.replication.follower.concurrent_writers_per_shard",
        "2",
        Scope::ClusterDynamic,
        int(1),
        "Accepted; operations are applied in order.",
    ),
    setting(
        "plugins.replication.follower.poll_interval",
        "50ms",
        Scope::ClusterDynamic,
        Kind::TimeWithin("1ms", "1s"),
        "Accepted; pulls wait for news instead of polling.",
    ),
    setting(
        "plugins.replication.follower.metadata_sync_interval",
        "60s",
        Scope::ClusterDynamic,
        Kind::TimeWithin("5s", "36500d"),
        "Accepted; changes of settings and aliases come at once.",
    ),
    setting(
        "plugins.replication.follower.index.recovery.chunk_size",
        "10mb",
        Scope::ClusterDynamic,
        Kind::BytesWithin("1mb", "1gb"),
        "Bytes of a file asked for at once.",
    ),
    setting(
        "plugins.replication.follower.index.recovery.max_concurrent_file_chunks",
        "5",
        Scope::ClusterDynamic,
        int(1),
        "Such pieces in flight.",
    ),
    setting(
        "plugins.replication.follower.retention_lease_max_failure_duration",
        "1h",
        Scope::ClusterDynamic,
        Kind::TimeWithin("1s", "12h"),
        "Accepted; a lease that is gone is taken anew while its history is there, else the index pauses.",
    ),
    setting("plugins.replication.follower.block.start", "false", Scope::ClusterDynamic, Kind::Bool, "Refuse new starts."),
    setting(
        "plugins.replication.follower.bulk_batch_size",
        "10",
        Scope::ClusterDynamic,
        Kind::Int { min: 1, max: 100 },
        "Indices a bulk verb takes at once.",
    ),
    setting(
        "plugins.replication.follower.bulk_poll_timeout",
        "15",
        Scope::ClusterDynamic,
        Kind::Int { min: 1, max: 30 },
        "Minutes a bulk verb waits.",
    ),
    setting(
        "plugins.replication.autofollow.fetch_poll_interval",
        "30s",
        Scope::ClusterDynamic,
        Kind::TimeWithin("30s", "1h"),
        "Accepted; rules hear of new indices at once.",
    ),
    setting(
        "plugins.replication.autofollow.retry_poll_interval",
        "1h",
        Scope::ClusterDynamic,
        Kind::TimeWithin("1m", "4h"),
        "How often failed indices are tried again.",
    ),
    setting(
        "plugins.replication.autofollow.concurrent_replication_jobs_trigger_size",
        "3",
        Scope::ClusterDynamic,
        Kind::Int { min: 1, max: 100 },
        "Starts of a rule at once.",
    ),
    setting(
        "plugins.replication.replicate.delete_index",
        "false",
        Scope::ClusterDynamic,
        Kind::Bool,
        "Delete the follower when the leader is deleted.",
    ),
    setting(
        "plugins.replication.leader.allowed_followers",
        "",
        Scope::ClusterDynamic,
        Kind::List,
        "The clusters that may follow, by name, UUID or pattern; all when it is empty.",
    ),
    setting(
        "plugins.replication.leader.thread_pool.size",
        "0",
        Scope::ClusterDynamic,
        int(0),
        "Followers that read history at once on a node, as it was when the first one did; 0 for 1.5 for each processor and one.",
    ),
    setting(
        "plugins.replication.leader.thread_pool.queue_size",
        "1000",
        Scope::ClusterDynamic,
        int(0),
        "Followers that may wait for that; more are refused.",
    ),
];

/// Settings of one index.
pub const INDEX_SETTINGS: &[Setting] = &[
    setting("index.number_of_shards", "1", Scope::IndexFinal, Kind::Int { min: 1, max: 1024 }, "How many shards."),
    setting("index.number_of_routing_shards", "", Scope::IndexFinal, int(1), "Over how many slots documents are routed."),
    setting("index.routing_partition_size", "1", Scope::IndexFinal, int(1), "Shards a routing value may go to."),
    setting("index.number_of_replicas", "1", Scope::IndexDynamic, int(0), "How many copies beside the primary."),
    setting("index.auto_expand_replicas", "false", Scope::IndexDynamic, Kind::Replicas, "Replicas by the number of nodes."),
    setting(
        "index.refresh_interval",
        "1s",
        Scope::IndexDynamic,
        Kind::Time,
        "How often writes become searchable; when it is not set, as soon as that is cheap.",
    ),
    setting("index.search.idle.after", "30s", Scope::IndexDynamic, Kind::Time, "How long after a search a shard still refreshes eagerly."),
    setting("index.max_result_window", "10000", Scope::IndexDynamic, int(1), "The highest from + size."),
    setting("index.max_inner_result_window", "100", Scope::IndexDynamic, int(1), "The same for inner hits."),
    setting("index.max_docvalue_fields_search", "100", Scope::IndexDynamic, int(0), "Fields asked for in docvalue_fields."),
    setting("index.max_script_fields", "32", Scope::IndexDynamic, int(0), "Script fields of a search."),
    setting("index.max_terms_count", "65536", Scope::IndexDynamic, int(1), "Terms of a terms query."),
    setting("index.max_regex_length", "1000", Scope::IndexDynamic, int(1), "Characters of a regular expression."),
    setting("index.max_ngram_diff", "1", Scope::IndexDynamic, int(0), "The widest difference of gram lengths."),
    setting("index.max_shingle_diff", "3", Scope::IndexDynamic, int(0), "The widest difference of shingle lengths."),
    setting("index.max_refresh_listeners", "1000", Scope::IndexDynamic, int(0), "Waiting wait_for requests."),
    setting("index.max_rescore_window", "10000", Scope::IndexDynamic, int(1), "The highest rescore window."),
    setting("index.analyze.max_token_count", "10000", Scope::IndexDynamic, int(1), "Tokens of an _analyze."),
    setting("index.highlight.max_analyzed_offset", "1000000", Scope::IndexDynamic, int(1), "Characters that are highlighted."),
    setting("index.gc_deletes", "60s", Scope::IndexDynamic, Kind::Time, "How long the version of a deleted document is remembered."),
    setting("index.hidden", "false", Scope::IndexDynamic, Kind::Bool, "Wildcards pass it over."),
    setting("index.default_pipeline", "_none", Scope::IndexDynamic, Kind::Text, "The pipeline of writes without one."),
    setting("index.final_pipeline", "_none", Scope::IndexDynamic, Kind::Text, "The pipeline of every write."),
    setting("index.priority", "1", Scope::IndexDynamic, int(0), "Which index recovers first."),
    setting("index.codec", "default", Scope::IndexStatic, Kind::Text, "How stored documents are compressed."),
    setting("index.sort.*", "", Scope::IndexFinal, Kind::Text, "The order of equal hits, and of a sort by _doc."),
    setting("index.shard.check_on_startup", "false", Scope::IndexStatic, Kind::Text, "Check files on open."),
    setting("index.store.type", "", Scope::IndexStatic, Kind::Text, "Accepted."),
    setting("index.data_path", "", Scope::IndexFinal, Kind::Text, "Refused: data is where path.data says."),
    setting("index.load_fixed_bitset_filters_eagerly", "true", Scope::IndexStatic, Kind::Bool, "Accepted."),
    setting("index.write.wait_for_active_shards", "1", Scope::IndexDynamic, Kind::Text, "Copies that must be active before a write."),
    setting(
        "index.write.min_in_sync_copies",
        "1",
        Scope::IndexDynamic,
        int(1),
        "Copies that must be in sync when a write is acknowledged.",
    ),
    setting(
        "index.translog.durability",
        "request",
        Scope::IndexDynamic,
        Kind::OneOf(&["request", "async"]),
        "Whether a write waits for the disk.",
    ),
    setting("index.translog.sync_interval", "5s", Scope::IndexDynamic, Kind::Time, "How often the log is synced under async."),
    setting("index.translog.flush_threshold_size", "512mb", Scope::IndexDynamic, Kind::Bytes, "The log that makes a flush."),
    setting("index.translog.generation_threshold_size", "64mb", Scope::IndexDynamic, Kind::Bytes, "The size of a log file."),
    setting("index.translog.retention.size", "-1", Scope::IndexDynamic, Kind::Bytes, "Accepted; leases hold history."),
    setting("index.translog.retention.age", "-1", Scope::IndexDynamic, Kind::Time, "Accepted; leases hold history."),
    setting("index.soft_deletes.enabled", "true", Scope::IndexFinal, Kind::OneOf(&["true"]), "Always on: the log keeps history."),
    setting("index.soft_deletes.retention.operations", "0", Scope::IndexDynamic, long(0), "Operations kept without a lease."),
    setting(
        "index.soft_deletes.retention.max_bytes",
        "-1",
        Scope::IndexDynamic,
        Kind::Bytes,
        "How much history of a shard leases may keep; beyond, the lowest lease ends. -1 for no bound but that of the disk.",
    ),
    setting("index.soft_deletes.retention_lease.period", "12h", Scope::IndexDynamic, Kind::Time, "How long an unrenewed lease lives."),
    setting("index.blocks.read_only", "false", Scope::IndexDynamic, Kind::Bool, "Refuse every change."),
    setting("index.blocks.read_only_allow_delete", "false", Scope::IndexDynamic, Kind::Bool, "Refuse every change but deletion."),
    setting("index.blocks.read", "false", Scope::IndexDynamic, Kind::Bool, "Refuse reads."),
    setting("index.blocks.write", "false", Scope::IndexDynamic, Kind::Bool, "Refuse writes of documents."),
    setting("index.blocks.metadata", "false", Scope::IndexDynamic, Kind::Bool, "Refuse metadata calls."),
    setting("index.mapping.total_fields.limit", "1000", Scope::IndexDynamic, long(0), "Fields of a mapping."),
    setting("index.mapping.depth.limit", "20", Scope::IndexDynamic, int(1), "Depth of a mapping."),
    setting("index.mapping.nested_fields.limit", "50", Scope::IndexDynamic, long(0), "Nested fields of a mapping."),
    setting("index.mapping.nested_objects.limit", "10000", Scope::IndexDynamic, long(0), "Nested objects of a document."),
    setting("index.mapping.field_name_length.limit", "50000", Scope::IndexDynamic, int(1), "Characters of a field's name."),
    setting("index.mapping.ignore_malformed", "false", Scope::IndexStatic, Kind::Bool, "Leave out values that do not fit."),
    setting("index.mapping.coerce", "true", Scope::IndexStatic, Kind::Bool, "Read numbers from texts."),
    setting("index.query.default_field", "*", Scope::IndexDynamic, Kind::List, "The fields of a query that names none."),
    setting("index.analysis.*", "", Scope::IndexStatic, Kind::Text, "Analyzers and their parts."),
    setting("index.similarity.*", "", Scope::IndexStatic, Kind::Text, "Similarities."),
    setting("index.merge.*", "", Scope::IndexDynamic, Kind::Text, "Accepted; merging is managed."),
    setting("index.search.slowlog.*", "", Scope::IndexDynamic, Kind::Text, "Accepted."),
    setting("index.indexing.slowlog.*", "", Scope::IndexDynamic, Kind::Text, "Accepted."),
    setting("index.requests.cache.enable", "true", Scope::IndexDynamic, Kind::Bool, "Whether results without hits are kept."),
    setting("index.queries.cache.enabled", "true", Scope::IndexStatic, Kind::Bool, "Accepted."),
    setting("index.warmer.enabled", "true", Scope::IndexDynamic, Kind::Bool, "Accepted."),
    setting("index.routing.allocation.*", "", Scope::IndexDynamic, Kind::Text, "Where copies may go."),
    setting("index.routing.rebalance.enable", "all", Scope::IndexDynamic, Kind::Text, "Which copies may move."),
    setting("index.unassigned.node_left.delayed_timeout", "1m", Scope::IndexDynamic, Kind::Time, "How long a lost node is waited for."),
    setting("index.allocation.max_retries", "5", Scope::IndexDynamic, int(0), "How often a failed copy is tried again."),
    setting("index.replication.type", "DOCUMENT", Scope::IndexFinal, Kind::Text, "Always DOCUMENT."),
    setting("index.plugins.replication.follower.ops_batch_size", "50000", Scope::IndexDynamic, int(16), "Operations a pull asks for."),
    setting("index.plugins.replication.follower.leader_index", "", Scope::IndexPrivate, Kind::Text, "What this index follows."),
    setting(
        "index.plugins.replication.translog.retention_lease.pruning.enabled",
        "false",
        Scope::IndexDynamic,
        Kind::Bool,
        "Accepted; leases hold history.",
    ),
    setting(
        "index.plugins.replication.translog.retention_size",
        "512mb",
        Scope::IndexDynamic,
        Kind::Bytes,
        "Accepted; it cuts no leased history.",
    ),
    setting("index.verified_before_close", "", Scope::IndexPrivate, Kind::Text, "Whether all was on disk when it was closed."),
    setting("index.creation_date", "", Scope::IndexPrivate, Kind::Text, "Milliseconds since 1970."),
    setting("index.uuid", "", Scope::IndexPrivate, Kind::Text, "The identity."),
    setting("index.provided_name", "", Scope::IndexPrivate, Kind::Text, "The name as given."),
    setting("index.version.created", "", Scope::IndexPrivate, Kind::Text, "The version that made it."),
];

fn unknown(key: &str, known: &[Setting]) -> String {
    match near(known.iter().map(|setting| setting.key), key).as_slice() {
        [candidate] => format!("unknown setting [{key}] did you mean [{candidate}]?"),
        several @ [_, _, ..] => format!("unknown setting [{key}] did you mean any of [{}]?", several.join(", ")),
        [] => format!(
            "unknown setting [{key}] please check that any required plugins are installed, or check the breaking changes documentation for removed settings"
        ),
    }
}

/// What the configuration of a node says of the settings that whichever node manages the cluster decides on. The others each node
/// reads from its own configuration.
pub(crate) fn decided_by_manager(configuration: &Settings) -> Settings {
    const FAMILIES: [&str; 7] = [
        "cluster.routing.",
        "cluster.max_shards_per_node",
        "cluster.fault_detection.",
        "cluster.info.",
        "cluster.no_cluster_manager_block",
        "plugins.replication.",
        "indices.recovery.",
    ];
    let decided = configuration.iter().filter(|(key, _)| FAMILIES.iter().any(|family| key.starts_with(family)));
    decided.map(|(key, value)| (key.to_owned(), value.clone())).collect()
}

/// Checks changes of cluster settings; `section` is `persistent` or `transient`.
///
/// # Errors
/// The error of the real system, with its words.
pub fn check_cluster(changes: &Settings, section: &str) -> Result<()> {
    for (key, value) in changes.iter() {
        let Some(setting) = find(CLUSTER_SETTINGS, key) else {
            if *value == SettingValue::Null && key.ends_with('*') {
                continue;
            }
            return Err(Error::Settings { reason: format!("{section} setting [{key}], not recognized") });
        };
        setting.check(key, value)?;
    }
    check_time_bounds(changes, None)
}

/// Looks up an index setting and checks a value for it.
fn checked(key: &str, value: &SettingValue) -> Result<&'static Setting> {
    let setting = find(INDEX_SETTINGS, key).ok_or_else(|| Error::Settings { reason: unknown(key, INDEX_SETTINGS) })?;
    setting.check(key, value).map(|()| setting)
}

/// Checks the settings of a new index (flat keys with `index.`).
///
/// # Errors
/// Unknown or private settings, bad values.
pub fn check_create(settings: &Settings) -> Result<()> {
    check_overrides(settings)?;
    let is_private = |key: &&str| find(INDEX_SETTINGS, key).is_some_and(|setting| setting.scope == Scope::IndexPrivate);
    let private = settings.iter().map(|(key, _)| key).filter(is_private);
    let private = private.map(|key| format!("private index setting [{key}] can not be set explicitly"));
    refused(data_path_violation(settings).into_iter().chain(private).collect())
}

/// Checks that an index does not ask for its data to be in a place of its own.
///
/// # Errors
/// It does.
pub fn check_data_path(settings: &Settings) -> Result<()> {
    refused(data_path_violation(settings).into_iter().collect())
}

fn data_path_violation(settings: &Settings) -> Option<String> {
    settings.text("index.data_path").map(|_| "path.shared_data must be set in order to use custom data paths".into())
}

fn refused(reasons: Vec<String>) -> Result<()> {
    if reasons.is_empty() { Ok(()) } else { Err(Error::Validation { reasons }) }
}

/// Checks settings that are to override a leader's: they must be known and their values allowed. Those that cannot change are
/// accepted, as OpenSearch does, and have no effect.
///
/// # Errors
/// Unknown settings, bad values.
pub fn check_overrides(settings: &Settings) -> Result<()> {
    Error::all(settings.iter().filter_map(|(key, value)| checked(key, value).err()))
}

/// Checks changes of an open index's settings (flat keys with `index.`).
///
/// # Errors
/// Unknown, private, final and static settings, bad values.
pub fn check_update(changes: &Settings, open_indices: Option<&str>, index: &str) -> Result<()> {
    let check = |(key, value)| {
        let reason = match checked(key, value)?.scope {
            Scope::IndexPrivate => format!("can not update private setting [{key}]; this setting is managed by OpenSearch"),
            Scope::IndexFinal if open_indices.is_none() => format!("final {index} setting [{key}], not updateable"),
            _ => return Ok(()),
        };
        Err(Error::Settings { reason })
    };
    Error::all(changes.iter().map(check).filter_map(Result::err))?;
    let is_fixed = |key: &&str| find(INDEX_SETTINGS, key).is_some_and(|s| matches!(s.scope, Scope::IndexFinal | Scope::IndexStatic));
    let fixed: Vec<&str> = changes.iter().map(|(key, _)| key).filter(is_fixed).collect();
    match open_indices {
        Some(indices) if !fixed.is_empty() => {
            Err(Error::illegal_argument(format!("Can't update non dynamic settings [[{}]] for open indices {indices}", fixed.join(", "))))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn no_setting_is_listed_twice_and_each_default_is_allowed() {
        for catalogue in [CLUSTER_SETTINGS, INDEX_SETTINGS] {
            for (position, setting) in catalogue.iter().enumerate() {
                assert!(!catalogue[..position].iter().any(|other| other.key == setting.key), "{}", setting.key);
                if !setting.default.is_empty() && setting.key != "index.replication.type" {
                    setting.check(setting.key, &SettingValue::One(setting.default.into())).unwrap();
                }
            }
        }
    }

    #[test]
    fn an_unknown_setting_is_refused_with_the_nearest_one() {
        let settings = Settings::from_json(&json!({"index.number_of_shard": 1})).unwrap();
        assert_eq!(
            check_create(&settings).unwrap_err().to_string(),
            "unknown setting [index.number_of_shard] did you mean [index.number_of_shards]?"
        );
    }

    #[test]
    fn all_that_is_wrong_with_settings_is_told() {
        let settings = |body| Settings::from_json(&body).unwrap();
        let reasons = |outcome: Result<()>| {
            let error = outcome.unwrap_err();
            let others: Vec<String> = error.suppressed().iter().map(ToString::to_string).collect();
            (error.to_string(), others)
        };
        let bad = || settings(json!({"index.number_of_replicas": "x", "index.refresh": 1, "index.uuid": "u"}));
        let (value, key) = ("Failed to parse value [x] for setting [index.number_of_replicas]", "unknown setting [index.refresh]");
        let private = "can not update private setting [index.uuid]; this setting is managed by OpenSearch";
        let (first, others) = reasons(check_update(&bad(), None, "i"));
        assert!(first == value && others[0].starts_with(key) && others[1] == private, "{first} {others:?}");
        assert_eq!(reasons(check_create(&bad())).1.len(), 1);
        let misplaced = settings(json!({"index.data_path": "/x", "index.uuid": "u"}));
        assert_eq!(
            reasons(check_create(&misplaced)).0,
            "Validation Failed: 1: path.shared_data must be set in order to use custom data paths;2: private index setting [index.uuid] can not be set explicitly;"
        );
        assert!(check_overrides(&misplaced).is_ok() && check_data_path(&misplaced).is_err());
    }
}
