//! Settings of an index.

use super::{int, long};
use crate::settings::SettingKind::{
    Bool, Bytes, Int, LenientOneOf, List, OneOf, Replicas, Text, Time,
};
use std::time::Duration;

settings! {
    FINAL in IndexFinal;
    /// Builds graphs of the knn_vector fields, which the knn query needs.
    INDEX_KNN: bool = "index.knn", "false", Bool;
    /// Rounds the vectors in _source to 32-bit floats, so that their text is never stored. By
    /// default _source stays exactly as it was sent.
    KNN_DERIVED_SOURCE: bool = "index.knn.derived_source.enabled", "false", Bool;
    /// Refuses updates, deletes and index operations with an id.
    APPEND_ONLY: bool = "index.append_only.enabled", "false", Bool;
    /// The number of primary shards.
    NUMBER_OF_SHARDS: usize = "index.number_of_shards", "1", Int { min: 1, max: 1024 };
    /// The size of the hash space by which documents are routed.
    NUMBER_OF_ROUTING_SHARDS: u32 = "index.number_of_routing_shards", "", int(1);
    /// A routing value always maps to one shard.
    ROUTING_PARTITION_SIZE: usize = "index.routing_partition_size", "1", int(1), Warned;
    /// The index sort: the order of tied hits, and of a sort by _doc.
    INDEX_SORT: String = "index.sort.*", "", Text;
    /// Every value is refused: all data is stored under path.data.
    CUSTOM_DATA_PATH: String = "index.data_path", "", Text;
    /// Replicas always index documents themselves.
    REPLICATION_TYPE: String = "index.replication.type", "DOCUMENT", Text, Warned;
}

settings! {
    DYNAMIC in IndexDynamic;
    /// The number of replicas of each shard.
    NUMBER_OF_REPLICAS: u32 = "index.number_of_replicas", "1", int(0);
    /// Adapts the replicas to the number of data nodes, within a range such as 0-1 or 0-all.
    AUTO_EXPAND_REPLICAS: String = "index.auto_expand_replicas", "false", Replicas;
    /// The time between refreshes; -1 turns them off. Until it is set, it adapts: 20 to 100 ms
    /// while the shard is searched.
    REFRESH_INTERVAL: Option<Duration> = "index.refresh_interval", "1s", Time;
    /// After this long without a search a shard is search-idle and refreshes less often, unless
    /// index.refresh_interval is set.
    SEARCH_IDLE_AFTER: Option<Duration> = "index.search.idle.after", "30s", Time;
    /// The limit on from + size of a search.
    MAX_RESULT_WINDOW: usize = "index.max_result_window", "10000", int(1);
    /// The limit on from + size of top_hits.
    MAX_INNER_RESULT_WINDOW: usize = "index.max_inner_result_window", "100", int(1);
    /// The limit on docvalue_fields, after patterns are expanded.
    MAX_DOCVALUE_FIELDS: usize = "index.max_docvalue_fields_search", "100", int(0);
    /// The limit on the values of a terms query.
    MAX_TERMS_COUNT: usize = "index.max_terms_count", "65536", int(1);
    /// The limit on the length of a regular expression in include and exclude of an aggregation.
    MAX_REGEX_LENGTH: usize = "index.max_regex_length", "1000", int(1);
    /// The largest difference between max_gram and min_gram.
    MAX_NGRAM_DIFF: usize = "index.max_ngram_diff", "1", int(0);
    /// The largest difference between max_shingle_size and min_shingle_size.
    MAX_SHINGLE_DIFF: usize = "index.max_shingle_diff", "3", int(0);
    /// The limit on the tokens that _analyze produces.
    MAX_TOKEN_COUNT: usize = "index.analyze.max_token_count", "10000", int(1);
    /// How long the version of a deleted document is kept.
    GC_DELETES: Option<Duration> = "index.gc_deletes", "60s", Time;
    /// Merges in the background make no larger segment. A force merge ignores the limit.
    MAX_MERGED_SEGMENT: i64 = "index.merge.policy.max_merged_segment", "5gb", Bytes;
    /// Hides the index from wildcard expressions.
    INDEX_HIDDEN: bool = "index.hidden", "false", Bool;
    /// Copies that must be active before a write starts: a number, or all.
    WAIT_FOR_ACTIVE_SHARDS: String = "index.write.wait_for_active_shards", "1", Text;
    /// Copies that must be in sync when a write is acknowledged.
    MIN_IN_SYNC_COPIES: usize = "index.write.min_in_sync_copies", "1", int(1);
    /// With request a write is acknowledged after the translog is synced, with async before.
    TRANSLOG_DURABILITY: String = "index.translog.durability", "request", OneOf(&["request", "async"]);
    /// How often the translog is synced when durability is async.
    TRANSLOG_SYNC_INTERVAL: Option<Duration> = "index.translog.sync_interval", "5s", Time;
    /// A shard flushes when its uncommitted translog exceeds this size.
    FLUSH_THRESHOLD: i64 = "index.translog.flush_threshold_size", "512mb", Bytes;
    /// The translog starts a new generation at this size.
    GENERATION_THRESHOLD: i64 = "index.translog.generation_threshold_size", "64mb", Bytes;
    /// The limit on the history that retention leases hold in a shard; above it the lowest lease
    /// ends. With -1 only the disk limits it.
    RETENTION_MAX_BYTES: i64 = "index.soft_deletes.retention.max_bytes", "-1", Bytes;
    /// A retention lease expires when it is not renewed for this long.
    RETENTION_LEASE_PERIOD: Option<Duration> = "index.soft_deletes.retention_lease.period", "12h", Time;
    /// Blocks writes and metadata changes.
    BLOCKS_READ_ONLY: bool = "index.blocks.read_only", "false", Bool;
    /// Blocks writes and metadata changes, but lets the index be deleted.
    BLOCKS_READ_ONLY_ALLOW_DELETE: bool = "index.blocks.read_only_allow_delete", "false", Bool;
    /// Blocks reads.
    BLOCKS_READ: bool = "index.blocks.read", "false", Bool;
    /// Blocks writes of documents.
    BLOCKS_WRITE: bool = "index.blocks.write", "false", Bool;
    /// Blocks metadata requests.
    BLOCKS_METADATA: bool = "index.blocks.metadata", "false", Bool;
    /// The limit on the fields of the mapping.
    TOTAL_FIELDS_LIMIT: usize = "index.mapping.total_fields.limit", "1000", long(0);
    /// The limit on the depth of objects.
    MAPPING_DEPTH_LIMIT: usize = "index.mapping.depth.limit", "20", int(1);
    /// The limit on the nested fields of the mapping.
    NESTED_FIELDS_LIMIT: usize = "index.mapping.nested_fields.limit", "50", long(0);
    /// The limit on the nested objects of a document.
    NESTED_OBJECTS_LIMIT: usize = "index.mapping.nested_objects.limit", "10000", long(0);
    /// The limit on the characters of a field name.
    FIELD_NAME_LENGTH_LIMIT: usize = "index.mapping.field_name_length.limit", "50000", int(1);
    /// The default fields of a query; patterns and boosts work. Set it where an index has more than
    /// 1,024 fields.
    QUERY_DEFAULT_FIELD: Vec<String> = "index.query.default_field", "*", List;
    /// Caches the results of searches with size 0.
    REQUEST_CACHE_ENABLE: bool = "index.requests.cache.enable", "true", Bool;
    /// Which copies may be allocated: all, primaries, new_primaries or none. Overrides the cluster
    /// setting once it is set.
    INDEX_ALLOCATION_ENABLE: String = "index.routing.allocation.enable", "all", Text;
    /// Which copies may be rebalanced: all, primaries, replicas or none. Overrides the cluster
    /// setting once it is set.
    INDEX_REBALANCE_ENABLE: String = "index.routing.rebalance.enable", "all", Text;
    /// The limit on shard copies of the index on one node; -1 for none.
    INDEX_SHARDS_PER_NODE: i64 = "index.routing.allocation.total_shards_per_node", "-1", Text;
    /// Allocates shards only to nodes that match one of these attributes.
    INDEX_ALLOCATION_INCLUDE: String = "index.routing.allocation.include.*", "", Text;
    /// Moves shards off nodes that match one of these attributes.
    INDEX_ALLOCATION_EXCLUDE: String = "index.routing.allocation.exclude.*", "", Text;
    /// Allocates shards only to nodes that match all of these attributes.
    INDEX_ALLOCATION_REQUIRE: String = "index.routing.allocation.require.*", "", Text;
    /// How long the replicas of a lost node stay unassigned before they are rebuilt elsewhere.
    NODE_LEFT_DELAY: Option<Duration> = "index.unassigned.node_left.delayed_timeout", "1m", Time;
    /// The maximum number of consecutive failed attempts to allocate a copy.
    ALLOCATION_MAX_RETRIES: u32 = "index.allocation.max_retries", "5", int(0);
    /// Restores and a standby's first copy take indices with a higher priority first, after the
    /// write indices.
    INDEX_PRIORITY: u32 = "index.priority", "1", int(0);
    /// The longest text that is analyzed for highlighting, in characters.
    MAX_ANALYZED_OFFSET: usize = "index.highlight.max_analyzed_offset", "1000000", int(1);
    /// The limit on window_size in rescore.
    MAX_RESCORE_WINDOW: usize = "index.max_rescore_window", "10000", int(1);
    /// Allows searches to use derived fields.
    INDEX_DERIVED_FIELDS: bool = "index.query.derived_field.enabled", "true", Bool;
    /// The limit on the script_fields of a search.
    MAX_SCRIPT_FIELDS: usize = "index.max_script_fields", "32", int(0);
    /// The limit on the slices of a point in time.
    MAX_SLICES_PER_PIT: usize = "index.max_slices_per_pit", "1024", int(1);
    /// The limit on the slices of a scroll.
    MAX_SLICES_PER_SCROLL: usize = "index.max_slices_per_scroll", "1024", int(1);
    /// The default search pipeline.
    DEFAULT_SEARCH_PIPELINE: String = "index.search.default_pipeline", "_none", Text;
    /// The candidates that a knn query keeps while it searches a graph, unless the query or the
    /// mapping says otherwise.
    KNN_EF_SEARCH: usize = "index.knn.algo_param.ef_search", "100", int(2);
    /// A segment with fewer vectors is searched exactly; -1 for all segments.
    KNN_APPROXIMATE_THRESHOLD: i64 = "index.knn.advanced.approximate_threshold", "0", int(-1);
    /// A segment is searched exactly if the filter of a knn query leaves at most this many vectors;
    /// -1 decides by cost.
    KNN_FILTERED_EXACT_THRESHOLD: i64 = "index.knn.advanced.filtered_exact_search_threshold", "-1", int(-1);
    /// The maximum number of operations in one pull. Overrides the cluster setting once it is set.
    INDEX_OPS_BATCH_SIZE: u32 = "index.plugins.replication.follower.ops_batch_size", "50000", int(16);
    /// Retention leases alone decide how much history is kept.
    LEASE_PRUNING: bool = "index.plugins.replication.translog.retention_lease.pruning.enabled", "false", Bool, NoEffect;
}

settings! {
    STATIC in IndexStatic;
    /// How stored fields are compressed: default, lz4 and lucene_default use LZ4, the others
    /// Zstandard.
    CODEC: String = "index.codec", "default",
        LenientOneOf(&["default", "lz4", "lucene_default", "best_compression", "zlib", "zstd", "zstd_no_dict"]);
    /// The compression level of the codecs zstd and zstd_no_dict.
    CODEC_COMPRESSION_LEVEL: i64 = "index.codec.compression_level", "3", Int { min: 1, max: 6 };
    /// Verifies all segment files of a shard before it opens, unless it is false.
    CHECK_ON_STARTUP: String = "index.shard.check_on_startup", "false", LenientOneOf(&["false", "true", "checksum"]);
    /// The default of ignore_malformed for all fields.
    MAPPING_IGNORE_MALFORMED: bool = "index.mapping.ignore_malformed", "false", Bool;
    /// The default of coerce for all fields.
    MAPPING_COERCE: bool = "index.mapping.coerce", "true", Bool;
    /// The default of lenient in query_string.
    QUERY_STRING_LENIENT: bool = "index.query_string.lenient", "false", Bool;
    /// Lets percolator queries name unmapped fields, which count as text.
    PERCOLATE_UNMAPPED_AS_TEXT: bool = "index.percolator.map_unmapped_fields_as_text", "false", Bool;
    /// Analyzers, normalizers, tokenizers and filters.
    INDEX_ANALYSIS: String = "index.analysis.*", "", Text;
    /// Named similarities.
    INDEX_SIMILARITY: String = "index.similarity.*", "", Text;
}

settings! {
    PRIVATE in IndexPrivate;
    /// The leader of a follower index, as alias:index.
    LEADER_INDEX: String = "index.plugins.replication.follower.leader_index", "", Text;
    /// The prefix of the drill to whose branch the index belongs.
    BRANCH_PREFIX: String = "index.plugins.replication.rehearsal.prefix", "", Text;
    /// Set while the index is closed.
    VERIFIED_BEFORE_CLOSE: String = "index.verified_before_close", "", Text;
    /// When the index was created, in milliseconds since the epoch.
    CREATION_DATE: i64 = "index.creation_date", "", Text;
    /// The UUID of the index.
    INDEX_UUID: String = "index.uuid", "", Text;
    /// The name that the index was created with.
    PROVIDED_NAME: String = "index.provided_name", "", Text;
    /// The OpenSearch version id that the index was created with.
    INDEX_VERSION_CREATED: u32 = "index.version.created", "", Text;
}
