//! Every setting that a node reads at start, with one sentence each.

use crate::settings::{Setting, SettingKind, SettingScope};

const fn node(key: &'static str, default: &'static str, kind: SettingKind, doc: &'static str) -> Setting {
    Setting { key, default, scope: SettingScope::Node, kind, doc }
}

const fn cluster(key: &'static str, default: &'static str, kind: SettingKind, doc: &'static str) -> Setting {
    Setting { key, default, scope: SettingScope::ClusterDynamic, kind, doc }
}

use SettingKind::{Bool, Bytes, List, Memory, OneOf, Text, Time};

/// A number of connections.
const CONNECTIONS: SettingKind = SettingKind::Int { min: 1, max: i32::MAX as i64 };

/// The settings of the file, the environment and the command line. A dynamic one that is set here is the value that
/// holds until the cluster says otherwise.
pub const NODE_SETTINGS: &[Setting] = &[
    node("cluster.name", "tandem", Text, "Nodes join only a cluster of this name."),
    node("node.name", "", Text, "What people call this node; the host's name, else the start of the node's id."),
    node("node.roles", "cluster_manager,data,ingest,remote_cluster_client", List, "What this node does in its cluster."),
    node("node.run_as", "", Text, "UID:GID. A node started as root gives path.data to this user and runs as that user."),
    node("node.attr.*", "", Text, "A label of this node that allocation rules may use."),
    node("path.data", "./data", Text, "Where everything is stored that must survive a restart."),
    node("path.repo", "", List, "Accepted for compatibility; there are no snapshots."),
    node("path.logs", "", Text, "Accepted for compatibility; logs go to standard error."),
    node("network.host", "127.0.0.1", Text, "The address for both ports; beyond loopback it needs --insecure."),
    node("http.host", "", Text, "The address of the REST port, if other than network.host."),
    node("http.port", "9200", Text, "The REST port; of a range such as 9200-9300 the first free one, 0 for any."),
    node("http.max_content_length", "100mb", Bytes, "The largest request body, counted after decompression."),
    node("http.max_header_size", "16kb", Bytes, "The largest head of a request."),
    node("http.cors.enabled", "false", Bool, "Accepted for compatibility; no CORS headers are sent."),
    node("http.cors.allow-origin", "", Text, "Accepted for compatibility; no CORS headers are sent."),
    node("transport.host", "", Text, "The address of the port for other nodes, if other than network.host."),
    node("transport.port", "9300", Text, "The port for other nodes and clusters; of a range the first free one, 0 for any."),
    node("transport.publish_host", "", Text, "The address that other nodes are told to use."),
    node("discovery.type", "", OneOf(&["", "single-node", "multi-node", "zen"]), "single-node forms a cluster of one at once."),
    node("discovery.seed_hosts", "", List, "Nodes to ask when this one looks for its cluster, as host or host:port."),
    node("discovery.accept_old_metadata", "false", Bool, "Whether a node joins although its disk has forgotten what it confirmed."),
    node("cluster.initial_cluster_manager_nodes", "", List, "The names of the nodes that form a new cluster together."),
    node("cluster.initial_master_nodes", "", List, "The old name of cluster.initial_cluster_manager_nodes."),
    cluster("cluster.remote.*.mode", "sniff", Text, "How a remote cluster is reached: sniff, by its nodes, or proxy, by one address."),
    cluster("cluster.remote.*.seeds", "", List, "Nodes of a remote cluster to connect to first, as host:port."),
    cluster("cluster.remote.*.node_connections", "3", CONNECTIONS, "Accepted; one connection carries all calls."),
    cluster("cluster.remote.*.proxy_address", "", Text, "The one address of a remote cluster in proxy mode."),
    cluster("cluster.remote.*.proxy_socket_connections", "18", CONNECTIONS, "Accepted; one connection carries all calls."),
    cluster("cluster.remote.*.server_name", "", Text, "Accepted; connections to other clusters are not encrypted."),
    cluster("cluster.remote.*.skip_unavailable", "false", Bool, "Accepted; searches do not reach other clusters."),
    cluster("cluster.remote.*.transport.ping_schedule", "-1", Time, "How often an idle connection is asked whether it lives."),
    cluster("cluster.remote.*.transport.compress", "false", Bool, "Whether the answers of a remote cluster travel compressed."),
    node("cluster.remote.connections_per_cluster", "3", CONNECTIONS, "Accepted; one connection carries all calls."),
    node("cluster.remote.initial_connect_timeout", "30s", Time, "Accepted; no start waits for other clusters."),
    node("cluster.remote.connect", "true", Bool, "Accepted; every node connects to other clusters when it needs them."),
    node("cluster.remote.node.attr", "", Text, "Accepted; any node of a remote cluster is talked to."),
    cluster("cluster.max_shards_per_node", "1000", Text, "How many shard copies the cluster may hold per data node."),
    cluster("cluster.routing.*", "", Text, "Rules for where shard copies go."),
    cluster("cluster.fault_detection.*", "", Text, "When a node that is silent counts as gone."),
    cluster("cluster.info.*", "", Text, "How often the disks are looked at."),
    cluster("cluster.no_cluster_manager_block", "metadata_write", Text, "What is refused without a cluster manager."),
    cluster("indices.recovery.*", "", Text, "How fast shard copies are made."),
    cluster("search.*", "", Text, "Limits of searches."),
    cluster("action.auto_create_index", "true", Text, "Whether a write to a missing index creates it: true, false or patterns."),
    cluster("action.destructive_requires_name", "false", Bool, "Whether deleting indices by wildcard is refused."),
    node("indices.memory.index_buffer_size", "10%", Text, "How much memory all that is not yet visible to searches may take."),
    node("indexing_pressure.memory.limit", "10%", Memory, "How much memory the bodies of writes in flight may take; more get 429."),
    cluster(
        "network.breaker.inflight_requests.limit",
        "25%",
        Memory,
        "How much memory all request bodies in flight may take; more get 429.",
    ),
    cluster("indices.breaker.request.limit", "30%", Memory, "How much memory aggregations may take together; more get 429."),
    node("bootstrap.memory_lock", "false", Bool, "Accepted for compatibility; nothing is locked."),
    cluster("plugins.replication.*", "", Text, "How cross-cluster replication reads and retries."),
    node("plugins.security.disabled", "true", Bool, "Must be true: there is no TLS and no authentication."),
    node("repositories.url.allowed_urls", "", List, "Accepted for compatibility."),
];
