//! The only access to sockets, files, time and randomness.
//!
//! - *What it is*: thin wrappers of tokio, std and rand, which a simulation can replace.
//! - *Types to know*: [`clock::Instant`], [`fs::File`].
//! - **Invariants**: no other module calls `std::fs`, opens a socket, reads the clock or draws
//!   random numbers; `clippy.toml` enforces it.
//! - *How it fails*: a file error names its file.
//! - *How it is tested*: through its users.
#![allow(clippy::disallowed_methods, reason = "this is the one place that may")]

pub mod clock;
pub mod disk;
pub mod disk_monitor;
pub mod fs;
pub mod heap;
pub mod machine;
pub mod memory;
pub mod mounts;
pub mod net;
pub mod resident;
pub mod rng;
pub mod simulation;
pub mod user;
