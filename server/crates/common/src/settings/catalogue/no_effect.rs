//! OpenSearch settings for features that Tandem does not have. They are stored, so that templates
//! and runbooks work unchanged.

use super::{int, long};
use crate::settings::SettingKind::{
    self, Bool, Bytes, Float, Int, List, OneOf, Text, Time, TimeWithin,
};

const ENFORCEMENT: SettingKind = OneOf(&["disabled", "monitor_only", "enforced"]);

not_obeyed! {
    NoEffect;
    "The balancer and the allocator cannot be tuned." {
        ClusterDynamic: "cluster.allocator.gateway.batch_size", "2000", Int { min: 1, max: 10000 };
        ClusterDynamic: "cluster.blocks.create_index.auto_release", "true", Bool;
        ClusterDynamic: "cluster.routing.allocation.balance.index", "0.55", Float;
        ClusterDynamic: "cluster.routing.allocation.balance.prefer_primary", "false", Bool;
        ClusterDynamic: "cluster.routing.allocation.balance.shard", "0.45", Float;
        ClusterDynamic: "cluster.routing.allocation.balance.threshold", "1.0", Float;
        ClusterDynamic: "cluster.routing.allocation.balanced_shards_allocator.allocator_timeout", "-1", Time;
        ClusterDynamic: "cluster.routing.allocation.balanced_shards_allocator.schedule_reroute.priority", "NORMAL", Text;
        ClusterDynamic: "cluster.routing.allocation.disk.include_relocations", "true", Bool;
        ClusterDynamic: "cluster.routing.allocation.disk.reroute_interval", "60s", Time;
        ClusterDynamic: "cluster.routing.allocation.disk.warm_threshold_enabled", "true", Bool;
        ClusterDynamic: "cluster.routing.allocation.move.primary_first", "false", Bool;
        ClusterDynamic: "cluster.routing.allocation.primary_constraint.threshold", "10", long(0);
        ClusterDynamic: "cluster.routing.allocation.rebalance.primary.buffer", "0.1", Float;
        ClusterDynamic: "cluster.routing.allocation.rebalance.primary.enable", "false", Bool;
        ClusterDynamic: "cluster.routing.allocation.remote_primary.ignore_throttle", "true", Bool;
        ClusterDynamic: "cluster.routing.allocation.shard_movement_strategy", "no_preference", Text;
        ClusterDynamic: "cluster.routing.allocation.shard_state.reroute.priority", "NORMAL", Text;
        ClusterDynamic: "cluster.routing.allocation.shards_batch_gateway_allocator.primary_allocator_timeout", "20s", Time;
        ClusterDynamic: "cluster.routing.allocation.shards_batch_gateway_allocator.replica_allocator_timeout", "20s", Time;
        ClusterDynamic: "cluster.routing.allocation.shards_batch_gateway_allocator.schedule_reroute.priority", "NORMAL", Text;
    }
    "Retention leases alone decide how much history is kept." {
        IndexDynamic: "index.plugins.replication.translog.retention_size", "512mb", Bytes;
        IndexDynamic: "index.soft_deletes.retention.operations", "0", long(0);
        IndexDynamic: "index.translog.retention.age", "-1", Time;
        IndexDynamic: "index.translog.retention.size", "-1", Bytes;
    }
    "A follower shard applies operations in order while its next pull is in flight." {
        ClusterDynamic: "plugins.replication.follower.concurrent_readers_per_shard", "2", int(1);
        ClusterDynamic: "plugins.replication.follower.concurrent_writers_per_shard", "2", int(1);
    }
    "Followers long-poll, so changes arrive at once." {
        ClusterDynamic: "plugins.replication.autofollow.fetch_poll_interval", "30s", TimeWithin("30s", "1h");
        ClusterDynamic: "plugins.replication.follower.metadata_sync_interval", "60s", TimeWithin("5s", "36500d");
        ClusterDynamic: "plugins.replication.follower.poll_interval", "50ms", TimeWithin("1ms", "1s");
    }
    "An expired lease is taken again while its history exists; otherwise the follower pauses." {
        ClusterDynamic: "plugins.replication.follower.retention_lease_max_failure_duration", "1h", TimeWithin("1s", "12h");
    }
    "Any node connects to any node of a remote cluster when it needs to." {
        Node: "cluster.remote.connect", "true", Bool;
        Node: "cluster.remote.node.attr", "", Text;
    }
    "There is no remote store and no segment replication." {
        ClusterDynamic: "cluster.filecache.remote_data_ratio", "0.0", Float;
        ClusterDynamic: "cluster.migration.direction", "NONE", Text;
        ClusterDynamic: "cluster.remote_state.download.serve_read_api.enabled", "true", Bool;
        ClusterDynamic: "cluster.remote_store.compatibility_mode", "STRICT", Text;
        ClusterDynamic: "cluster.remote_store.index.path.hash_algorithm", "FNV_1A_COMPOSITE_1", Text;
        ClusterDynamic: "cluster.remote_store.index.path.type", "HASHED_PREFIX", Text;
        ClusterDynamic: "cluster.remote_store.index.segment_metadata.retention.max_count", "10", int(-1);
        ClusterDynamic: "cluster.remote_store.index.translog.translog_metadata", "true", Bool;
        ClusterDynamic: "cluster.remote_store.index_metadata.path_hash_algo", "FNV_1A_BASE64", Text;
        ClusterDynamic: "cluster.remote_store.index_metadata.path_type", "HASHED_PREFIX", Text;
        ClusterDynamic: "cluster.remote_store.publication.enabled", "false", Bool;
        ClusterDynamic: "cluster.remote_store.routing_table.path_hash_algo", "FNV_1A_BASE64", Text;
        ClusterDynamic: "cluster.remote_store.routing_table.path_type", "HASHED_PREFIX", Text;
        ClusterDynamic: "cluster.remote_store.segment.transfer_timeout", "30m", Time;
        ClusterDynamic: "cluster.remote_store.state.checksum_validation.mode", "NONE", Text;
        ClusterDynamic: "cluster.remote_store.state.cleanup_interval", "5m", Time;
        ClusterDynamic: "cluster.remote_store.state.global_metadata.upload_timeout", "20000ms", Time;
        ClusterDynamic: "cluster.remote_store.state.index_metadata.upload_timeout", "20000ms", Time;
        ClusterDynamic: "cluster.remote_store.state.metadata_manifest.upload_timeout", "20000ms", Time;
        ClusterDynamic: "cluster.remote_store.state.read_timeout", "20000ms", Time;
        ClusterDynamic: "cluster.remote_store.translog.buffer_interval", "650ms", Time;
        ClusterDynamic: "cluster.remote_store.translog.max_readers", "1000", int(-1);
        ClusterDynamic: "cluster.remote_store.translog.transfer_timeout", "30s", Time;
        ClusterDynamic: "cluster.routing.search_replica.strict", "true", Bool;
        IndexStatic: "index.composite_store.type", "default", Text;
        IndexDynamic: "index.remote_store.translog.buffer_interval", "650ms", Time;
        IndexDynamic: "index.remote_store.translog.keep_extra_gen", "100", int(0);
        ClusterDynamic: "indices.publish_check_point.retry_timeout", "5m", Time;
        ClusterDynamic: "indices.recovery.internal_remote_upload_timeout", "1h", Time;
        ClusterDynamic: "indices.recovery.max_concurrent_remote_store_streams", "1", int(1);
        ClusterDynamic: "indices.replication.initial_retry_backoff_bound", "50ms", Time;
        ClusterDynamic: "indices.replication.max_bytes_per_sec", "-1", Bytes;
        ClusterDynamic: "indices.replication.retry_timeout", "60s", Time;
        ClusterDynamic: "remote_store.moving_average_window_size", "20", int(5);
        ClusterDynamic: "remote_store.segment.pressure.bytes_lag.variance_factor", "10.0", Float;
        ClusterDynamic: "remote_store.segment.pressure.consecutive_failures.limit", "5", int(1);
        ClusterDynamic: "remote_store.segment.pressure.enabled", "true", Bool;
        ClusterDynamic: "remote_store.segment.pressure.time_lag.variance_factor", "10.0", Float;
        ClusterDynamic: "segrep.pressure.checkpoint.limit", "30", int(1);
        ClusterDynamic: "segrep.pressure.enabled", "false", Bool;
        ClusterDynamic: "segrep.pressure.replica.stale.limit", "0.5", Float;
        ClusterDynamic: "segrep.pressure.time.limit", "5m", Time;
        ClusterDynamic: "segrep.replication.time.limit", "0m", Time;
    }
    "There are no star-tree indices." {
        IndexFinal: "index.composite_index", "false", Bool;
        IndexFinal: "index.composite_index.star_tree.default.max_leaf_docs", "10000", int(1);
        IndexFinal: "index.composite_index.star_tree.field.default.date_intervals", "minute,half-hour", List;
        IndexFinal: "index.composite_index.star_tree.field.default.metrics", "VALUE_COUNT,SUM", List;
        IndexFinal: "index.composite_index.star_tree.field.max_base_metrics", "100", Int { min: 4, max: 100 };
        IndexFinal: "index.composite_index.star_tree.field.max_date_intervals", "3", Int { min: 1, max: 3 };
        IndexFinal: "index.composite_index.star_tree.field.max_dimensions", "10", Int { min: 2, max: 10 };
        IndexFinal: "index.composite_index.star_tree.max_fields", "1", Int { min: 1, max: 1 };
        IndexDynamic: "index.search.star_tree_index.enabled", "true", Bool;
        ClusterDynamic: "indices.composite_index.star_tree.enabled", "true", Bool;
        ClusterDynamic: "indices.composite_index.translog.max_flush_threshold_size", "512mb", Bytes;
    }
    "The source is stored, and is returned as it was sent." {
        IndexFinal: "index.derived_source.enabled", "false", Bool;
        IndexDynamic: "index.derived_source.translog.enabled", "false", Bool;
    }
    "Merges cannot be tuned, but for index.merge.policy.max_merged_segment." {
        ClusterDynamic: "cluster.auto_force_merge.enabled", "false", Bool;
        ClusterDynamic: "cluster.default.index.max_merge_at_once", "30", int(2);
        IndexDynamic: "index.auto_force_merge.enabled", "true", Bool;
        IndexDynamic: "index.flush_after_merge", "512mb", Bytes;
        IndexDynamic: "index.merge_on_flush.enabled", "true", Bool;
        IndexDynamic: "index.merge_on_flush.max_full_flush_merge_wait_time", "10s", Time;
        IndexDynamic: "index.merge_on_flush.policy", "default", Text;
        ClusterDynamic: "node.auto_force_merge.cpu.threshold", "80.0", Float;
        ClusterDynamic: "node.auto_force_merge.disk.threshold", "90.0", Float;
        ClusterDynamic: "node.auto_force_merge.jvm.threshold", "75.0", Float;
        ClusterDynamic: "node.auto_force_merge.merge_delay", "10s", Time;
        ClusterDynamic: "node.auto_force_merge.scheduler.interval", "30m", Time;
        ClusterDynamic: "node.auto_force_merge.segment.count", "1", int(1);
        ClusterDynamic: "node.auto_force_merge.threads.concurrency_multiplier", "2", Int { min: 2, max: 5 };
        ClusterDynamic: "node.auto_force_merge.translog.age", "30m", Time;
        IndexDynamic: "index.merge.*", "", Text;
    }
    "Load is limited by circuit breakers and indexing pressure alone." {
        ClusterDynamic: "admission_control.cluster.admin.cpu_usage.limit", "95", long(-1);
        ClusterDynamic: "admission_control.indexing.cpu_usage.limit", "95", long(-1);
        ClusterDynamic: "admission_control.indexing.io_usage.limit", "95", long(-1);
        ClusterDynamic: "admission_control.search.cpu_usage.limit", "95", long(-1);
        ClusterDynamic: "admission_control.search.io_usage.limit", "95", long(-1);
        ClusterDynamic: "admission_control.transport.cpu_usage.mode_override", "disabled", ENFORCEMENT;
        ClusterDynamic: "admission_control.transport.io_usage.mode_override", "disabled", ENFORCEMENT;
        ClusterDynamic: "admission_control.transport.mode", "disabled", ENFORCEMENT;
        ClusterDynamic: "cluster.task.consumers.top_n.frequency", "60s", Time;
        ClusterDynamic: "cluster.task.consumers.top_n.size", "10", Int { min: 1, max: 100 };
        ClusterDynamic: "cluster_manager.throttling.retry.base.delay", "5s", Time;
        ClusterDynamic: "cluster_manager.throttling.retry.max.delay", "30s", Time;
        ClusterDynamic: "node.resource.tracker.global_cpu_usage.window_duration", "30s", Time;
        ClusterDynamic: "node.resource.tracker.global_io_usage.window_duration", "120s", Time;
        ClusterDynamic: "node.resource.tracker.global_jvmmp.window_duration", "30s", Time;
        ClusterDynamic: "search_backpressure.cancellation_burst", "10.0", Float;
        ClusterDynamic: "search_backpressure.cancellation_rate", "0.003", Float;
        ClusterDynamic: "search_backpressure.cancellation_ratio", "0.1", Float;
        ClusterDynamic: "search_backpressure.mode", "monitor_only", ENFORCEMENT;
        ClusterDynamic: "search_backpressure.node_duress.cpu_threshold", "0.9", Float;
        ClusterDynamic: "search_backpressure.node_duress.heap_threshold", "0.7", Float;
        ClusterDynamic: "search_backpressure.node_duress.num_successive_breaches", "3", int(1);
        ClusterDynamic: "search_backpressure.search_shard_task.cancellation_burst", "10.0", Float;
        ClusterDynamic: "search_backpressure.search_shard_task.cancellation_rate", "0.003", Float;
        ClusterDynamic: "search_backpressure.search_shard_task.cancellation_ratio", "0.1", Float;
        ClusterDynamic: "search_backpressure.search_shard_task.cpu_time_millis_threshold", "15000", long(0);
        ClusterDynamic: "search_backpressure.search_shard_task.elapsed_time_millis_threshold", "30000", long(0);
        ClusterDynamic: "search_backpressure.search_shard_task.heap_moving_average_window_size", "100", int(0);
        ClusterDynamic: "search_backpressure.search_shard_task.heap_percent_threshold", "0.005", Float;
        ClusterDynamic: "search_backpressure.search_shard_task.heap_variance", "2.0", Float;
        ClusterDynamic: "search_backpressure.search_shard_task.total_heap_percent_threshold", "0.05", Float;
        ClusterDynamic: "search_backpressure.search_task.cancellation_burst", "5.0", Float;
        ClusterDynamic: "search_backpressure.search_task.cancellation_rate", "0.003", Float;
        ClusterDynamic: "search_backpressure.search_task.cancellation_ratio", "0.1", Float;
        ClusterDynamic: "search_backpressure.search_task.cpu_time_millis_threshold", "30000", long(0);
        ClusterDynamic: "search_backpressure.search_task.elapsed_time_millis_threshold", "45000", long(0);
        ClusterDynamic: "search_backpressure.search_task.heap_moving_average_window_size", "100", int(0);
        ClusterDynamic: "search_backpressure.search_task.heap_percent_threshold", "0.02", Float;
        ClusterDynamic: "search_backpressure.search_task.heap_variance", "2.0", Float;
        ClusterDynamic: "search_backpressure.search_task.total_heap_percent_threshold", "0.05", Float;
        ClusterDynamic: "shard_indexing_pressure.cache_store.max_size", "200", Int { min: 100, max: 1000 };
        ClusterDynamic: "shard_indexing_pressure.enabled", "false", Bool;
        ClusterDynamic: "shard_indexing_pressure.enforced", "false", Bool;
        ClusterDynamic: "shard_indexing_pressure.operating_factor.lower", "0.75", Float;
        ClusterDynamic: "shard_indexing_pressure.operating_factor.optimal", "0.85", Float;
        ClusterDynamic: "shard_indexing_pressure.operating_factor.upper", "0.95", Float;
        ClusterDynamic: "shard_indexing_pressure.primary_parameter.node.soft_limit", "0.7", Float;
        ClusterDynamic: "shard_indexing_pressure.primary_parameter.shard.min_limit", "0.001", Float;
        ClusterDynamic: "shard_indexing_pressure.secondary_parameter.successful_request.elapsed_timeout", "300000ms", Time;
        ClusterDynamic: "shard_indexing_pressure.secondary_parameter.successful_request.max_outstanding_requests", "100", int(-1);
        ClusterDynamic: "shard_indexing_pressure.secondary_parameter.throughput.degradation_factor", "5.0", Float;
        ClusterDynamic: "shard_indexing_pressure.secondary_parameter.throughput.request_size_window", "2000", int(-1);
        ClusterDynamic: "task_cancellation.duration_millis", "10000", long(-1);
        ClusterDynamic: "task_cancellation.enabled", "true", Bool;
        ClusterDynamic: "task_resource_consumers.enabled", "false", Bool;
        ClusterDynamic: "task_resource_tracking.enabled", "true", Bool;
        ClusterDynamic: "wlm.workload_group.duress_streak", "3", int(3);
        ClusterDynamic: "wlm.workload_group.enforcement_interval", "1000", long(1000);
        ClusterDynamic: "wlm.workload_group.mode", "monitor_only", OneOf(&["disabled", "monitor_only", "enabled"]);
        ClusterDynamic: "wlm.workload_group.node.cpu_cancellation_threshold", "0.9", Float;
        ClusterDynamic: "wlm.workload_group.node.cpu_rejection_threshold", "0.8", Float;
        ClusterDynamic: "wlm.workload_group.node.memory_cancellation_threshold", "0.9", Float;
        ClusterDynamic: "wlm.workload_group.node.memory_rejection_threshold", "0.8", Float;
        ClusterDynamic: "cluster.thread_pool.*", "", Text;
        ClusterDynamic: "cluster_manager.throttling.thresholds.*", "", Text;
    }
    "Tandem lacks the feature that this configures." {
        ClusterDynamic: "cluster.application_templates.enabled", "false", Bool;
        ClusterDynamic: "cluster.ingest.system_pipeline_enabled", "true", Bool;
        ClusterDynamic: "cluster.persistent_tasks.allocation.enable", "all", Text;
        ClusterDynamic: "cluster.persistent_tasks.allocation.recheck_interval", "30s", Time;
        ClusterDynamic: "cluster.routing.ignore_weighted_routing", "false", Bool;
        ClusterDynamic: "cluster.routing.weighted.default_weight", "1.0", Float;
        ClusterDynamic: "cluster.routing.weighted.fail_open", "true", Bool;
        ClusterDynamic: "cluster.routing.weighted.strict", "true", Bool;
        ClusterDynamic: "cluster.snapshot.info.max_concurrent_fetches", "5", int(1);
        ClusterDynamic: "script.max_compilations_rate", "use-context", Text;
        ClusterDynamic: "script.context.*.cache_expire", "0ms", Text;
        ClusterDynamic: "script.context.*.cache_max_size", "100", Text;
        ClusterDynamic: "script.context.*.max_compilations_rate", "75/5m", Text;
    }
    "ext.mmr is always available." {
        ClusterDynamic: "cluster.search.enabled_system_generated_factories", "", List;
    }
    "Vectors and graphs are memory-mapped segment files, built on the node." {
        IndexDynamic: "index.knn.disk.vector.shard_level_rescoring_disabled", "false", Bool;
        IndexStatic: "index.knn.memory_optimized_search", "false", Bool;
        IndexDynamic: "index.knn.remote_index_build.*", "", Text;
        ClusterDynamic: "knn.algo_param.index_thread_qty", "1", int(1);
        ClusterDynamic: "knn.cache.item.expiry.*", "", Text;
        ClusterDynamic: "knn.circuit_breaker.*", "", Text;
        ClusterDynamic: "knn.faiss.*", "", Text;
        ClusterDynamic: "knn.memory.circuit_breaker.*", "", Text;
        ClusterDynamic: "knn.model.*", "", Text;
        ClusterDynamic: "knn.remote_index_build.*", "", Text;
    }
    "Recovery is tuned by indices.recovery.max_bytes_per_sec and the chunk settings of replication." {
        ClusterDynamic: "indices.recovery.chunk_size", "524272b", Bytes;
        ClusterDynamic: "indices.recovery.internal_action_long_timeout", "1800000ms", Time;
        ClusterDynamic: "indices.recovery.internal_action_retry_timeout", "1m", Time;
        ClusterDynamic: "indices.recovery.internal_action_timeout", "15m", Time;
        ClusterDynamic: "indices.recovery.max_concurrent_file_chunks", "2", Int { min: 1, max: 5 };
        ClusterDynamic: "indices.recovery.max_concurrent_operations", "1", Int { min: 1, max: 4 };
        ClusterDynamic: "indices.recovery.recovery_activity_timeout", "1800000ms", Time;
        ClusterDynamic: "indices.recovery.retry_delay_network", "5s", Time;
        ClusterDynamic: "indices.recovery.retry_delay_state_sync", "500ms", Time;
    }
    "This tunes internals of OpenSearch or Lucene that Tandem does not share." {
        ClusterDynamic: "cluster.follower_lag.timeout", "90000ms", Time;
        ClusterDynamic: "cluster.index.refresh.fixed_interval_scheduling.enabled", "false", Bool;
        ClusterDynamic: "cluster.index.refresh.shard_level.enabled", "false", Bool;
        ClusterDynamic: "cluster.info.update.timeout", "15s", Time;
        ClusterDynamic: "cluster.publish.timeout", "30000ms", Time;
        ClusterDynamic: "cluster.search.ignore_awareness_attributes", "true", Bool;
        IndexStatic: "index.check_pending_flush.enabled", "true", Bool;
        IndexDynamic: "index.compound_format", "0.1", Text;
        IndexStatic: "index.fielddata.cache", "node", Text;
        IndexStatic: "index.force_memory_term_dictionary", "false", Bool;
        IndexFinal: "index.format", "0", int(-1);
        IndexStatic: "index.load_fixed_bitset_filters_eagerly", "true", Bool;
        IndexDynamic: "index.max_refresh_listeners", "1000", int(0);
        IndexDynamic: "index.optimize_auto_generated_id", "true", Bool;
        IndexDynamic: "index.optimize_doc_id_lookup.fuzzy_set.enabled", "false", Bool;
        IndexDynamic: "index.optimize_doc_id_lookup.fuzzy_set.false_positive_probability", "0.2047", Float;
        IndexStatic: "index.queries.cache.enabled", "true", Bool;
        IndexStatic: "index.recovery.type", "", Text;
        IndexDynamic: "index.search.concurrent.max_slice_count", "1", int(0);
        IndexDynamic: "index.search.concurrent_segment_search.enabled", "false", Bool;
        IndexDynamic: "index.search.concurrent_segment_search.mode", "none", Text;
        IndexStatic: "index.store.fs.fs_lock", "native", Text;
        IndexStatic: "index.store.hybrid.nio.extensions",
            "segments_N,write.lock,si,cfe,fnm,fdx,fdt,pos,pay,nvm,dvm,tvx,tvd,liv,dii,vem", List;
        IndexStatic: "index.store.preload", "", List;
        IndexStatic: "index.store.stats_refresh_interval", "10s", Time;
        IndexStatic: "index.store.type", "", Text;
        IndexDynamic: "index.unreferenced_file_cleanup.enabled", "true", Bool;
        IndexStatic: "index.use_compound_file", "true", Bool;
        IndexDynamic: "index.warmer.enabled", "true", Bool;
        ClusterDynamic: "indices.mapping.dynamic_timeout", "30s", Time;
        ClusterDynamic: "indices.mapping.max_in_flight_updates", "10", Int { min: 1, max: 1000 };
        ClusterDynamic: "indices.requests.cache.cleanup.staleness_threshold", "0%", Text;
        ClusterDynamic: "indices.requests.cache.maximum_cacheable_size", "0", Int { min: 0, max: 10000 };
        ClusterDynamic: "search.aggregation_rewrite_filters.segment_threshold.docs_per_bucket", "1000", int(0);
        ClusterDynamic: "search.concurrent.max_slice_count", "1", int(0);
        ClusterDynamic: "search.concurrent_segment_search.enabled", "false", Bool;
        ClusterDynamic: "search.concurrent_segment_search.mode", "auto", Text;
        ClusterDynamic: "search.dynamic_pruning.cardinality_aggregation.max_allowed_cardinality", "100", int(0);
        ClusterDynamic: "search.keyword_index_or_doc_values_enabled", "false", Bool;
        ClusterDynamic: "search.low_level_cancellation", "true", Bool;
        ClusterDynamic: "search.max_aggregation_rewrite_filters", "3000", int(0);
        ClusterDynamic: "search.request_stats_enabled", "true", Bool;
    }
}
