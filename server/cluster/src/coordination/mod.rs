//! How processes become one cluster and stay it: finding each other, beginning, joining, noticing who is gone, leases.
//!
//! *What it is*: the background duties of [`crate::ClusterService`]. · *Types to know*: [`formation`] and [`voters`], which
//! decide and are pure; [`lease::Lease`]. · **Invariants**: a cluster begins once, by the one node that the configuration
//! names first, and only while no other knows of a cluster; a node never joins a cluster that its data does not belong to;
//! who votes changes one agreed step at a time. · *How it fails*: it is tried again; whoever waits for a cluster manager is
//! told that there is none. · *How it is tested*: the decisions as tables, the rest with several processes.

pub(crate) mod contacts;
pub(crate) mod discovery;
pub(crate) mod duties;
pub(crate) mod fault_detection;
pub(crate) mod formation;
pub(crate) mod lease;
pub(crate) mod quorum;
mod rollback_check;
pub(crate) mod voters;
