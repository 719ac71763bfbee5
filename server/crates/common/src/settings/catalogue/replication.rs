//! Dynamic cluster settings of remote clusters and cross-cluster replication.

use super::int;
use crate::settings::SettingKind::{Bool, Bytes, BytesWithin, Int, List, Text, Time, TimeWithin};
use std::time::Duration;

settings! {
    ALL in ClusterDynamic;
    /// How a remote cluster is reached: sniff discovers its nodes, proxy uses one address, rest
    /// uses its REST API.
    REMOTE_MODE: String = "cluster.remote.*.mode", "sniff", Text;
    /// The seed nodes of a remote cluster in sniff mode, as host:port.
    REMOTE_SEEDS: Vec<String> = "cluster.remote.*.seeds", "", List;
    /// The address of a remote cluster in proxy mode.
    REMOTE_PROXY_ADDRESS: String = "cluster.remote.*.proxy_address", "", Text;
    /// The interval of keep-alive pings on an idle connection.
    REMOTE_PING_SCHEDULE: Option<Duration> = "cluster.remote.*.transport.ping_schedule", "-1", Time;
    /// Compresses the calls to a remote cluster with Zstandard.
    REMOTE_COMPRESS: bool = "cluster.remote.*.transport.compress", "true", Bool;
    /// Tandem chooses the number of connections to a remote node.
    REMOTE_NODE_CONNECTIONS: u32 = "cluster.remote.*.node_connections", "3", int(1), NoEffect;
    /// Tandem chooses the number of connections to a remote node.
    REMOTE_PROXY_CONNECTIONS: u32 = "cluster.remote.*.proxy_socket_connections", "18", int(1), NoEffect;
    /// The name that a TLS connection in proxy mode sends and checks, instead of the host of the
    /// proxy.
    REMOTE_SERVER_NAME: String = "cluster.remote.*.server_name", "", Text;
    /// Whether a cross-cluster search leaves this cluster out when it fails.
    REMOTE_SKIP_UNAVAILABLE: bool = "cluster.remote.*.skip_unavailable", "false", Bool;
    /// The maximum number of operations in one pull.
    OPS_BATCH_SIZE: u32 = "plugins.replication.follower.index.ops_batch_size", "50000", int(16);
    /// The size of a file chunk during bootstrap and recovery. A node uses at most 16 MB, or 1/256
    /// of its memory.
    RECOVERY_CHUNK_SIZE: i64 = "plugins.replication.follower.index.recovery.chunk_size", "10mb", BytesWithin("1mb", "1gb");
    /// File chunks in flight for one shard copy.
    CONCURRENT_FILE_CHUNKS: usize = "plugins.replication.follower.index.recovery.max_concurrent_file_chunks", "5", int(1);
    /// How fast a node reads stored documents to compare them with another copy, as for _verify; 0
    /// for no limit.
    VERIFY_BYTES_PER_SECOND: i64 = "plugins.replication.verify.max_bytes_per_sec", "64mb", Bytes;
    /// Refuses to start new replications.
    BLOCK_START: bool = "plugins.replication.follower.block.start", "false", Bool;
    /// Indices that a bulk request such as _bulk_start handles concurrently.
    BULK_BATCH_SIZE: usize = "plugins.replication.follower.bulk_batch_size", "10", Int { min: 1, max: 100 };
    /// The timeout of a bulk request such as _bulk_start, in minutes.
    BULK_POLL_MINUTES: u32 = "plugins.replication.follower.bulk_poll_timeout", "15", Int { min: 1, max: 30 };
    /// How often an auto-follow rule retries indices that failed to start.
    AUTOFOLLOW_RETRY: Option<Duration> = "plugins.replication.autofollow.retry_poll_interval", "1h", TimeWithin("1m", "4h");
    /// Replications that an auto-follow rule starts concurrently.
    AUTOFOLLOW_STARTS: usize = "plugins.replication.autofollow.concurrent_replication_jobs_trigger_size", "3", Int { min: 1, max: 100 };
    /// Deletes a follower index when its leader index is deleted.
    DELETE_WITH_LEADER: bool = "plugins.replication.replicate.delete_index", "false", Bool;
    /// How long the indices and metadata that replication deletes can be restored; -1 keeps them
    /// until they are purged.
    KEEP_DELETED: Option<Duration> = "plugins.replication.keep_deleted", "1d", Time;
    /// The clusters that may follow, by name, UUID or pattern; empty allows all.
    ALLOWED_FOLLOWERS: Vec<String> = "plugins.replication.leader.allowed_followers", "", List;
    /// Concurrent history reads by followers on a node, fixed at the first read; 0 means 1.5 per
    /// processor, plus one.
    HISTORY_READERS: usize = "plugins.replication.leader.thread_pool.size", "0", int(0);
    /// History reads that may wait; further ones are refused.
    HISTORY_QUEUE: usize = "plugins.replication.leader.thread_pool.queue_size", "1000", int(0);
}
