//! OpenSearch settings that are stored but ignored, although a user would notice the missing
//! effect. Setting one returns a warning.

use super::int;
use crate::settings::SettingKind::{Bool, Float, List, Memory, Text, Time};

not_obeyed! {
    Warned;
    "There are no tracers, and only searches and writes have slow logs." {
        ClusterDynamic: "cluster.service.slow_cluster_manager_task_logging_threshold", "10s", Time;
        ClusterDynamic: "cluster.service.slow_task_logging_threshold", "30s", Time;
        ClusterDynamic: "gateway.slow_write_logging_threshold", "10s", Time;
        ClusterDynamic: "http.tracer.exclude", "", List;
        ClusterDynamic: "http.tracer.include", "", List;
        ClusterDynamic: "transport.slow_operation_logging_threshold", "5s", Time;
        ClusterDynamic: "transport.tracer.exclude", "internal:coordination/fault_detection/*,cluster:monitor/nodes/liveness", List;
        ClusterDynamic: "transport.tracer.include", "", List;
    }
    "The slow logs have no such setting." {
        IndexDynamic: "index.indexing.slowlog.*", "", Text;
        IndexDynamic: "index.search.slowlog.*", "", Text;
    }
    "Logs go to standard error." {
        Node: "path.logs", "", Text;
    }
    "Memory is not locked." {
        Node: "bootstrap.memory_lock", "false", Bool;
    }
    "Set index.refresh_interval in an index template." {
        ClusterDynamic: "cluster.default.index.refresh_interval", "1s", Time;
        ClusterDynamic: "cluster.minimum.index.refresh_interval", "0ms", Time;
    }
    "Allocation does not have this rule." {
        ClusterDynamic: "cluster.ignore_dot_indexes", "false", Bool;
        ClusterDynamic: "cluster.routing.allocation.cluster_concurrent_recoveries", "-1", int(-1);
        ClusterDynamic: "cluster.routing.allocation.load_awareness.allow_unassigned_primaries", "true", Bool;
        ClusterDynamic: "cluster.routing.allocation.load_awareness.flat_skew", "2", int(2);
        ClusterDynamic: "cluster.routing.allocation.load_awareness.provisioned_capacity", "-1", int(-1);
        ClusterDynamic: "cluster.routing.allocation.load_awareness.skew_factor", "50.0", Float;
        ClusterDynamic: "cluster.routing.allocation.total_primary_shards_per_node", "-1", int(-1);
        ClusterDynamic: "cluster.routing.allocation.total_shards_limit", "-1", int(-1);
        IndexDynamic: "index.routing.allocation.total_primary_shards_per_node", "-1", Text;
        IndexDynamic: "index.routing.allocation.*", "", Text;
    }
    "This limit is not enforced." {
        IndexDynamic: "index.query.max_nested_depth", "20", int(1);
    }
    "Only the limits of the total, request and in-flight circuit breakers can be set." {
        ClusterDynamic: "indices.breaker.fielddata.limit", "40%", Memory;
        ClusterDynamic: "indices.breaker.fielddata.overhead", "1.03", Float;
        ClusterDynamic: "indices.breaker.request.overhead", "1.0", Float;
        ClusterDynamic: "network.breaker.inflight_requests.overhead", "2.0", Float;
        ClusterDynamic: "breaker.*.limit", "100%", Text;
        ClusterDynamic: "breaker.*.overhead", "2.0", Text;
    }
}
