//! Chaos tests of one cluster, with and without planted bugs. Each needs the whole machine, so this
//! target runs only when it is named: `scripts/check/chaos.sh`.

#![allow(
    clippy::disallowed_methods,
    reason = "these tests stand outside of the server, with the real clock and real files"
)]

mod planted;
mod rounds;
mod wide;

/// The program under test.
const NODE: &str = env!("CARGO_BIN_EXE_node");
