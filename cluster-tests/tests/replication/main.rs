//! Two clusters, one of which follows the other, live through faults, and mistakes that are planted in them are found. Each of
//! these needs the machine for itself, and root for the networks, so they are a target of their own that only runs when it is
//! named: `scripts/chaos.sh --replication`.

#![allow(clippy::disallowed_methods, reason = "these tests stand outside of the server, with the real clock and real files")]

mod planted;
mod regions;
mod rounds;

/// The program under test.
const NODE: &str = env!("CARGO_BIN_EXE_node");
