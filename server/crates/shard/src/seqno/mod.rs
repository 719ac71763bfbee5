//! Sequence numbers: the checkpoints of copies, their lineage, and retention leases.
//!
//! - *What it is*: the pure bookkeeping of a shard's translog.
//! - *Types to know*: [`ReplicationTracker`], [`Lineage`], [`RetentionLeases`].
//! - **Invariants**: there is no clock, I/O or randomness; time is passed as an argument. The
//!   global checkpoint, the op terms along a translog, and the sequence number of a lease never
//!   decrease.
//! - *How it fails*: only lease operations can fail, with a [`tandem_common::Error`].
//! - *How it is tested*: table tests beside the code.

mod lineage;
mod replication_tracker;
mod retention_leases;

pub use lineage::{Fork, Lineage, TermStart};
pub use replication_tracker::ReplicationTracker;
pub use retention_leases::{RetentionLease, RetentionLeases};
