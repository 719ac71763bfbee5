//! The persistent state of synchronous followers.

use serde::{Deserialize, Serialize};

/// The parts that follower clusters have in the writes of the indices that this cluster leads.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Synchronous {}
