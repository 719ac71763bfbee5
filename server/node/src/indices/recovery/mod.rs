//! Making a copy of a shard from a copy elsewhere.
//!
//! *What it is*: [`bootstrap`], the side that pulls from another cluster; [`peer`], the one that pulls from the primary of this
//! cluster and says how; [`by_delta`], one of its ways; [`source`], the primary's side. · *Types to know*:
//! [`progress::RecoveryProgress`]. · **Invariants**: a copy is open to nobody before it is whole; files are known by length and
//! checksum, never by name alone. · *How it fails*: what may pass is tried again; the folder is emptied first. · *How it is tested*: two clusters in `cluster-tests`.

pub mod bootstrap;
mod by_delta;
mod copy;
pub mod pace;
pub mod peer;
pub mod progress;
pub mod source;
