//! The bridge to OpenSearch and Elasticsearch, over their REST API: following them, and keeping them current after a move.

mod backing;
pub mod changes;
mod connection;
pub mod follower;
pub mod migrate;
pub mod push;
pub mod translate;

pub use connection::{Body, Connection, ConnectionInfo, Reply, aliases, connection_info, encode, is_rest};
pub use reqwest::Method;
