//! Dynamic cluster settings of shard allocation and rebalancing.

use super::int;
use crate::settings::SettingKind::{Bool, List, OneOf, Text, Time};
use std::time::Duration;

settings! {
    ALL in ClusterDynamic;
    /// Which shard copies may be allocated.
    ALLOCATION_ENABLE: String = "cluster.routing.allocation.enable", "all", OneOf(&["all", "primaries", "new_primaries", "none"]);
    /// Which shard copies may be rebalanced.
    REBALANCE_ENABLE: String = "cluster.routing.rebalance.enable", "all", OneOf(&["all", "primaries", "replicas", "none"]);
    /// When rebalancing is allowed.
    ALLOW_REBALANCE: String =
        "cluster.routing.allocation.allow_rebalance", "indices_all_active", OneOf(&["always", "indices_primaries_active", "indices_all_active"]);
    /// Concurrent relocations for rebalancing; -1 for no limit.
    CONCURRENT_REBALANCE: i64 = "cluster.routing.allocation.cluster_concurrent_rebalance", "2", int(-1);
    /// The default for both incoming and outgoing recoveries of a node.
    CONCURRENT_RECOVERIES: usize = "cluster.routing.allocation.node_concurrent_recoveries", "2", int(0);
    /// Concurrent incoming recoveries of a node.
    INCOMING_RECOVERIES: usize = "cluster.routing.allocation.node_concurrent_incoming_recoveries", "", int(0);
    /// Concurrent outgoing recoveries of a node.
    OUTGOING_RECOVERIES: usize = "cluster.routing.allocation.node_concurrent_outgoing_recoveries", "", int(0);
    /// Primaries that a node opens concurrently. It restores or bootstraps as many again.
    INITIAL_PRIMARIES: usize = "cluster.routing.allocation.node_initial_primaries_recoveries", "4", int(0);
    /// Concurrent recoveries of the replicas of new indices, per node and direction.
    INITIAL_REPLICAS: usize = "cluster.routing.allocation.node_initial_replicas_recoveries", "4", int(0);
    /// The limit on shard copies on one node; -1 for none.
    TOTAL_SHARDS_PER_NODE: i64 = "cluster.routing.allocation.total_shards_per_node", "-1", int(-1);
    /// Node attributes across whose values the copies of a shard are spread.
    AWARENESS: Vec<String> = "cluster.routing.allocation.awareness.attributes", "", List;
    /// Refuses a number of replicas with which the copies cannot divide evenly among the forced
    /// awareness values.
    AWARENESS_BALANCE: bool = "cluster.routing.allocation.awareness.balance", "false", Bool;
    /// Forced awareness: ATTRIBUTE.values lists values that count even while no node has them.
    FORCED_AWARENESS: String = "cluster.routing.allocation.awareness.force.*", "", Text;
    /// Allocates shards only to nodes that match one of these attributes.
    ALLOCATION_INCLUDE: String = "cluster.routing.allocation.include.*", "", Text;
    /// Moves shards off nodes that match one of these attributes.
    ALLOCATION_EXCLUDE: String = "cluster.routing.allocation.exclude.*", "", Text;
    /// Allocates shards only to nodes that match all of these attributes.
    ALLOCATION_REQUIRE: String = "cluster.routing.allocation.require.*", "", Text;
    /// Enables the disk watermarks.
    DISK_THRESHOLD: bool = "cluster.routing.allocation.disk.threshold_enabled", "true", Bool;
    /// Low watermark: no shard is allocated to a node above it. The default also requires less free
    /// than 10gb or 15% of its data.
    DISK_LOW: String = "cluster.routing.allocation.disk.watermark.low", "85%", Text;
    /// High watermark: shards are relocated from a node above it. The default also requires less
    /// free than 5gb or 10% of its data.
    DISK_HIGH: String = "cluster.routing.allocation.disk.watermark.high", "90%", Text;
    /// Flood stage: indices with a shard on a node above it refuse writes. The default also
    /// requires less free than 2gb or 5% of its data.
    DISK_FLOOD: String = "cluster.routing.allocation.disk.watermark.flood_stage", "95%", Text;
    /// How often disk usage is checked.
    DISK_CHECK_INTERVAL: Option<Duration> = "cluster.info.update.interval", "30s", Time;
}
