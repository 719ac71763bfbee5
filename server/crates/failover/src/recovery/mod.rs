//! What a cluster keeps when replication would destroy it: the writes that a failover left behind,
//! and what its leader has deleted.

pub mod deleted;
pub mod lost_writes;
