//! Whole nodes as processes: what clients are answered, what crashes leave, how clusters follow each other.

#![allow(clippy::disallowed_methods, reason = "these tests stand outside of the server, with the real clock and real files")]

mod abuse;
mod ccr;
mod ccr_cluster;
mod closed;
mod counting;
mod crash;
mod delta;
mod demo;
mod failover;
mod flood;
mod full_disk;
mod hostile;
mod joining;
mod members;
mod process;
mod raft;
mod reader_contexts;
mod relocation;
mod replaced;
mod rolling;
mod scenarios;
mod stored;
mod tasks;
mod transport;
mod vectors;

/// The program under test.
const NODE: &str = env!("CARGO_BIN_EXE_node");
