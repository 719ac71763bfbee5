//! Chaos tests of two replicating clusters, with and without planted bugs. Each needs the whole
//! machine, and root for the network namespaces, so this target runs only when it is named:
//! `scripts/check/chaos.sh --replication`.

#![allow(
    clippy::disallowed_methods,
    reason = "these tests stand outside of the server, with the real clock and real files"
)]

mod model;
mod planted;
mod regions;
mod rounds;

/// The program under test.
const NODE: &str = env!("CARGO_BIN_EXE_node");
