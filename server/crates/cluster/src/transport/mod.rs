//! gRPC clients for other nodes and for remote clusters.
//!
//! - *What it is*: [`Peers`] for the nodes of this cluster; [`RemoteClusters`] with one connection
//!   per alias.
//! - *Types to know*: [`HistoryCalls`], [`ShardCalls`], [`RemoteCluster`].
//! - **Invariants**: every call has a deadline. A caller is identified by its certificate with TLS,
//!   and by the request metadata without TLS. The gRPC status carries the typed error.
//! - *How it fails*: `connect_transport_exception` at once when a port is closed; the next call
//!   reconnects.
//! - *How it is tested*: with real clusters in `cluster-tests`.

mod bulk_window;
mod channels;
pub mod compression;
pub mod enrolment;
mod history_calls;
mod lanes;
mod link;
mod peers;
mod region_calls;
mod remote_cluster;
mod remote_probe;
mod remote_settings;
mod silence;
pub mod status;

pub use channels::{
    CONNECTION_WINDOW_BYTES, Identity, REMOTE_SILENCE_MAX, STREAM_WINDOW_BYTES, with_port,
};
pub use history_calls::HistoryCalls;
pub use link::Compression;
pub use peers::{Peers, ShardCalls};
pub use remote_cluster::{Contact, RemoteCluster, RemoteClusters};
pub use remote_settings::{RemoteMode, RemoteSettings, check_remotes, check_rest_remotes};

/// The maximum gRPC message size in either direction. One operation may hold a 100 MB document.
pub const MESSAGE_BYTES_MAX: usize = 256 << 20;
/// The metadata key for the caller's cluster UUID.
pub const CLUSTER_UUID_KEY: &str = "tandem-cluster-uuid";
/// The metadata key for the caller's cluster name.
pub const CLUSTER_NAME_KEY: &str = "tandem-cluster-name";
/// The metadata key by which a caller declares itself a member of the same cluster.
pub const MEMBER_KEY: &str = "tandem-member";
/// The metadata key that marks a call on behalf of a client's request. The called node gives such a
/// call a budget.
pub const BUDGETED_KEY: &str = "tandem-budgeted";
/// The same for a batch of a background task, which a busy node does not refuse.
pub const BATCH_KEY: &str = "tandem-batch";
/// The metadata key for the request's `X-Opaque-Id`.
pub const OPAQUE_ID_KEY: &str = "tandem-opaque-id";
