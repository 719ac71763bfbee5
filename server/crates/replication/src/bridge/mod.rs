//! The bridge to OpenSearch and Elasticsearch, over their REST API: following them, and keeping them current after a move.

mod backing;
mod connection;
pub mod follower;
pub mod migrate;
pub mod push;
pub mod requests;
mod retries;
mod source;
pub mod translate;

pub use connection::{Body, Connection, ConnectionInfo, Reply, aliases, connection_info, encode, is_rest};
pub use reqwest::Method;
pub use source::RestSource;

/// Starts the tasks of pushes and migrations.
pub fn start(services: &crate::CcrServices) {
    push::start(services);
    migrate::start_driver(services);
}
