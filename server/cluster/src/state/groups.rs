//! The persistent state of replication groups.

use serde::{Deserialize, Serialize};

/// Indices that are followed and promoted as one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Group {}
