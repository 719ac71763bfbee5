//! Tests of whole nodes: scenarios over HTTP here, faults and clusters under `tests/`.

#![allow(
    clippy::disallowed_methods,
    reason = "these tests stand outside of the server, with the real clock and real files"
)]

pub mod chaos;
pub mod checkers;
pub mod client;
pub mod cluster;
mod delay;
pub mod disk;
pub mod emulation;
pub mod history;
pub mod link;
pub mod network;
pub mod planted;
pub mod process;
pub mod random;
pub mod rolling;
pub mod scenarios;
pub mod varied;
pub mod workloads;
