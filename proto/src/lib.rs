//! The messages and services between nodes and clusters. The `.proto` files are their source and
//! their documentation.
//!
//! `src/generated` is committed, so that a build needs no compiler for them. `tests/generated.rs`
//! writes and checks it.
//!
//! tonic's own stubs instantiate its whole call path for each method, on both sides. Here a unary
//! call goes through tonic with its messages type-erased, so that path is compiled once.

mod client;
mod codec;
mod server;
mod service;

pub use client::Transport;
pub use server::{Dispatch, ResponseStream, Server};

pub mod history {
    include!("generated/tandem.history.rs");
}

pub mod cluster {
    include!("generated/tandem.cluster.rs");
}

pub mod shard {
    include!("generated/tandem.shard.rs");
}

pub mod region {
    include!("generated/tandem.region.rs");
}
