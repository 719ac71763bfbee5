//! Process tests: the responses of whole nodes, crash recovery, and replication between clusters.

#![allow(
    clippy::disallowed_methods,
    reason = "these tests stand outside of the server, with the real clock and real files"
)]

mod abuse;
mod access;
mod aggregations;
mod alter;
mod archive_writer;
mod ccr;
mod ccr_cluster;
mod cli;
mod closed;
mod compression;
mod console;
mod costs;
mod crash;
mod crowd;
mod damage;
mod delay;
mod delta;
mod demo;
mod derived_source;
mod disk_faults;
mod drill;
mod failover;
mod field_names;
mod flood;
mod forwarding;
mod fresh_reads;
mod full_disk;
mod groups;
mod hostile;
mod ingest;
mod joining;
mod languages;
mod lead;
mod lifecycle;
mod limits;
mod long_polls;
mod lost_fields;
mod lost_majority;
mod lost_writes;
mod mappings;
mod members;
mod metadata;
mod migration;
mod missing_copies;
mod nesting;
mod new_identity;
mod not_a_number;
mod notifications;
mod odd_inputs;
mod openapi;
mod pre_filter;
mod process;
mod protect;
mod raft;
mod reader_contexts;
mod reindex;
mod relocation;
mod replaced;
mod rest_leaders;
mod restrictions;
mod rolling;
mod scenarios;
mod search_results;
mod set_aside;
mod shard_sizes;
mod sign_in;
mod snapshots;
mod standby;
mod stop;
mod stored;
mod streams;
mod synchronous;
mod tasks;
mod threads;
mod tls;
mod transport;
mod vectors;

/// The program under test.
const NODE: &str = env!("CARGO_BIN_EXE_node");

/// The program of the tests that `scripts/check/arm.sh` also runs for another architecture.
fn portable_program() -> std::path::PathBuf {
    tandem_cluster_tests::emulation::emulated_program().unwrap_or_else(|| NODE.into())
}
