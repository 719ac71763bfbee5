//! The persistent state of automatic failover.

use serde::{Deserialize, Serialize};

/// The groups that this cluster leads under a lease, and its votes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Leads {}
