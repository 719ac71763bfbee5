//! The audit log.

use tandem_cluster::ClusterState;
use tandem_common::Context;

/// Records that a request was refused for lack of these actions. `indices` is the expression as the user wrote it.
pub fn missing_privileges(_state: &ClusterState, _context: &Context, _actions: &[&str], _indices: &[String]) {}

/// Records a refused TLS handshake or gRPC call.
pub fn refused_peer(_address: Option<std::net::IpAddr>, _reason: &str) {}
