//! Recovery: building a shard copy from another one.
//!
//! - *What it is*: [`bootstrap`] copies from a leader cluster. [`peer`] recovers a replica from its
//!   primary, by operations, [`by_delta`] or by files. [`source`] is the primary's side.
//!   [`restore`] copies from a repository, and [`resize`] from another index.
//! - *Types to know*: [`progress::RecoveryProgress`].
//! - **Invariants**: a copy serves nothing before it is complete. Files are identified by length
//!   and checksum, never by name alone. No copy of files begins without the `room` for it.
//! - *How it fails*: transient errors are retried, and a copy of files goes on from what has
//!   arrived.
//! - *How it is tested*: with real clusters in `cluster-tests`.

pub mod bootstrap;
pub(crate) mod branch;
mod by_delta;
mod copy;
pub mod leased_log;
pub mod pace;
pub mod peer;
pub mod progress;
pub mod resize;
pub mod restore;
pub(crate) mod room;
pub(crate) mod set_aside;
pub mod source;
