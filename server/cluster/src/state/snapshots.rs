//! Snapshots.

use serde::{Deserialize, Serialize};

/// Snapshots.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Snapshots {}
