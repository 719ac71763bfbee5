//! Settings that a node reads at its start, from its file, the environment and the command line.

use super::int;
use crate::settings::SettingKind::{Bool, Bytes, Int, List, Memory, OneOf, Text, Time, TimeWithin};
use std::time::Duration;

settings! {
    ALL in Node;
    /// A node joins only a cluster of this name.
    CLUSTER_NAME: String = "cluster.name", "tandem", Text;
    /// The name of the node. Default: the host name; on a data folder that has always had it,
    /// the start of the node id.
    NODE_NAME: String = "node.name", "", Text;
    /// How often the node probes a disk that seems healthy. OpenSearch's default is 60s.
    FS_HEALTH_INTERVAL: Option<Duration> = "monitor.fs.health.refresh_interval", "5s", Time;
    /// The roles of the node.
    NODE_ROLES: Vec<String> = "node.roles", "cluster_manager,data,ingest,remote_cluster_client", List;
    /// With false the node lacks the role cluster_manager. Not together with node.roles.
    NODE_MASTER: bool = "node.master", "true", Bool;
    /// With false the node lacks the role data. Not together with node.roles.
    NODE_DATA: bool = "node.data", "true", Bool;
    /// With false the node lacks the role ingest. Not together with node.roles.
    NODE_INGEST: bool = "node.ingest", "true", Bool;
    /// With false the node lacks the role remote_cluster_client. Not together with node.roles.
    NODE_REMOTE_CLIENT: bool = "node.remote_cluster_client", "true", Bool;
    /// The longest that a stopping node takes new requests after it has turned not ready, for load
    /// balancers to notice.
    SHUTDOWN_DELAY: Option<Duration> = "node.shutdown.delay", "5s", TimeWithin("0ms", "1h");
    /// How long after SIGTERM a node waits for requests in flight, and for replicas that recover
    /// from its only copy.
    SHUTDOWN_GRACE_PERIOD: Option<Duration> = "node.shutdown.grace_period", "20s", TimeWithin("0ms", "1h");
    /// UID:GID. A node started as root gives path.data to this user and runs as that user.
    RUN_AS: String = "node.run_as", "", Text;
    /// An attribute of the node, for allocation filters and awareness.
    NODE_ATTRIBUTES: String = "node.attr.*", "", Text;
    /// The data directory.
    DATA_PATH: String = "path.data", "./data", Text;
    /// The addresses, names or special values such as `_site_` of both ports; beyond loopback a new
    /// node is secured, unless it has --insecure.
    NETWORK_HOST: String = "network.host", "127.0.0.1", Text;
    /// The bind addresses of both ports, if other than network.host.
    NETWORK_BIND_HOST: String = "network.bind_host", "", Text;
    /// The address that other nodes and clients are told. Default: one of the bound addresses.
    NETWORK_PUBLISH_HOST: String = "network.publish_host", "", Text;
    /// The bind addresses of the REST port, if other than http.host.
    HTTP_BIND_HOST: String = "http.bind_host", "", Text;
    /// The address that clients are told.
    HTTP_PUBLISH_HOST: String = "http.publish_host", "", Text;
    /// The port that clients are told; -1 for the bound one.
    HTTP_PUBLISH_PORT: i64 = "http.publish_port", "-1", Int { min: -1, max: 65535 };
    /// The addresses of the REST port, if other than network.host.
    HTTP_HOST: String = "http.host", "", Text;
    /// The REST port: a number, a range such as 9200-9300 (the first free port), or 0 for any.
    HTTP_PORT: String = "http.port", "9200", Text;
    /// The largest request body, counted after decompression.
    MAX_CONTENT_LENGTH: i64 = "http.max_content_length", "100mb", Bytes;
    /// The CPU time for validating a mapping, template, pipeline or other change of over 256 kB; -1
    /// for no limit.
    MAX_VALIDATION_TIME: Option<Duration> = "http.max_validation_time", "4s", Time;
    /// The CPU time for a step whose work can multiply, such as loading the hits of a shard, beyond
    /// that for its data; -1 for no limit.
    MAX_STEP_CPU_TIME: Option<Duration> = "search.max_step_cpu_time", "5s", Time;
    /// The largest size of a request line with its headers.
    MAX_HEADER_SIZE: i64 = "http.max_header_size", "16kb", Bytes;
    /// Further host names or patterns under which the node answers. Unset, only a new open node on
    /// loopback refuses foreign names.
    HTTP_ALLOWED_HOSTS: Vec<String> = "http.allowed_hosts", "", List;
    /// Answers cross-origin requests from http.cors.allow-origin, and refuses those from other
    /// origins.
    CORS_ENABLED: bool = "http.cors.enabled", "false", Bool;
    /// The origins whose pages may call the REST API: a list, a regular expression between slashes,
    /// or an asterisk for all.
    CORS_ALLOW_ORIGIN: String = "http.cors.allow-origin", "", Text;
    /// The methods that pages of those origins may use.
    CORS_ALLOW_METHODS: String = "http.cors.allow-methods", "OPTIONS,HEAD,GET,POST,PUT,DELETE", Text;
    /// The headers that pages of those origins may send.
    CORS_ALLOW_HEADERS: String = "http.cors.allow-headers", "X-Requested-With,Content-Type,Content-Length", Text;
    /// Whether pages of those origins may use the cookies, passwords and certificates that the
    /// browser keeps.
    CORS_ALLOW_CREDENTIALS: bool = "http.cors.allow-credentials", "false", Bool;
    /// For how many seconds a browser may cache the response to a preflight request.
    CORS_MAX_AGE: i64 = "http.cors.max-age", "1728000", int(-1);
    /// The control endpoint of `tandem demo`, which sets this. The console then has buttons that
    /// add documents and stop clusters.
    CONSOLE_DEMO_URL: String = "console.demo_url", "", Text;
    /// The bind addresses of the transport port, if other than transport.host.
    TRANSPORT_BIND_HOST: String = "transport.bind_host", "", Text;
    /// The port that other nodes connect to; -1 for the bound one.
    TRANSPORT_PUBLISH_PORT: i64 = "transport.publish_port", "-1", Int { min: -1, max: 65535 };
    /// Compresses the calls of this node to others of its cluster with Zstandard: writes,
    /// recoveries and searches.
    TRANSPORT_COMPRESS: bool = "transport.compress", "false", Bool;
    /// The old name of transport.port.
    OLD_TRANSPORT_PORT: String = "transport.tcp.port", "", Text;
    /// The addresses of the transport port, if other than network.host.
    TRANSPORT_HOST: String = "transport.host", "", Text;
    /// The port for other nodes and clusters: a number, a range (the first free port), or 0 for
    /// any.
    TRANSPORT_PORT: String = "transport.port", "9300", Text;
    /// The address that other nodes connect to.
    PUBLISH_HOST: String = "transport.publish_host", "", Text;
    /// With single-node the node forms a cluster of its own at once.
    DISCOVERY_TYPE: String = "discovery.type", "", OneOf(&["", "single-node", "multi-node", "zen"]);
    /// The nodes to contact to find the cluster, as host or host:port.
    SEED_HOSTS: Vec<String> = "discovery.seed_hosts", "", List;
    /// The old name of discovery.seed_hosts.
    OLD_SEED_HOSTS: Vec<String> = "discovery.zen.ping.unicast.hosts", "", List;
    /// Lets a node join although its Raft log lacks entries that it once acknowledged.
    ACCEPT_OLD_METADATA: bool = "discovery.accept_old_metadata", "false", Bool;
    /// Makes a copied data folder a cluster of its own, without connections, policies or
    /// notifications. Any name; the same on each node.
    NEW_IDENTITY: String = "node.new_identity", "", Text;
    /// The nodes that bootstrap a new cluster, by node name, host name or address.
    INITIAL_CLUSTER_MANAGER_NODES: Vec<String> = "cluster.initial_cluster_manager_nodes", "", List;
    /// The old name of cluster.initial_cluster_manager_nodes.
    INITIAL_MASTER_NODES: Vec<String> = "cluster.initial_master_nodes", "", List;
    /// After how many entries of its Raft log the node stores a snapshot of the cluster state.
    RAFT_SNAPSHOT_ENTRIES: u32 = "cluster.raft.snapshot_entries", "1000", int(1);
    /// The processors for which all thread pools are sized, by default those that the process may
    /// use. A fraction is rounded up.
    NODE_PROCESSORS: String = "node.processors", "", Text;
    /// The earlier name of node.processors.
    PROCESSORS: String = "processors", "", Text;
    /// The memory for operations that are not yet refreshed, shared by all shards of the node.
    INDEX_BUFFER_SIZE: String = "indices.memory.index_buffer_size", "10%", Text;
    /// The memory that one request may hold on a node; beyond it the request gets 429.
    SINGLE_REQUEST_LIMIT: String = "indices.breaker.single_request.limit", "40%", Memory;
    /// The memory for the bodies of writes in flight; further writes get 429.
    INDEXING_PRESSURE_LIMIT: String = "indexing_pressure.memory.limit", "10%", Memory;
    /// With false the node is secured, with true it is open. Unset, that depends on its addresses
    /// and its data directory.
    SECURITY_DISABLED: bool = "plugins.security.disabled", "true", Bool;
    /// Tandem chooses the number of connections to a remote node.
    CONNECTIONS_PER_CLUSTER: u32 = "cluster.remote.connections_per_cluster", "3", int(1), NoEffect;
    /// A node does not wait for remote clusters when it starts.
    INITIAL_CONNECT_TIMEOUT: Option<Duration> = "cluster.remote.initial_connect_timeout", "30s", Time, NoEffect;
}
