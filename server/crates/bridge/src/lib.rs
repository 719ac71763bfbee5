//! The bridge to OpenSearch and Elasticsearch, over their REST API: following them, and keeping
//! them current after a move.
//!
//! - *What it is*: one more source and sink of following, and the workflow of a migration.
//! - *Types to know*: [`RestSource`], [`Connection`], [`push`], [`migrate`].
//! - **Invariants**: each document of a follower is in a state that it had on the leader. During a
//!   migration at most one side takes writes.
//! - *How it fails*: a server that is slow or answers in part only makes the lag grow. A lasting
//!   refusal pauses with the reason.
//! - *How it is tested*: a model test of the rounds, and the whole against a mock and a real server
//!   in `cluster-tests`.
#![warn(missing_docs)]

mod backing;
mod connection;
pub mod follower;
mod identity;
mod lenient;
pub mod migrate;
pub mod push;
pub mod requests;
mod retries;
mod source;
mod streams;
pub mod translate;

pub use connection::{
    Body, Connection, ConnectionInfo, Reply, aliases, connection_info, encode, is_rest,
};
pub use reqwest::Method;
pub use source::RestSource;

/// Starts the tasks of pushes and migrations.
pub fn start(services: &tandem_following::CcrServices) {
    push::start(services);
    migrate::start_driver(services);
}
