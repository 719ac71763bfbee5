//! Workload groups. They are stored and listed; no search is limited by them.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A named share of the resources of each node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WorkloadGroup {
    /// The id under which its statistics are listed.
    pub id: String,
    /// `soft`, `enforced` or `monitor`.
    pub resiliency_mode: String,
    /// Its share of `cpu` and of `memory`, above 0 and up to 1.
    pub resource_limits: BTreeMap<String, f64>,
    /// Epoch milliseconds.
    pub updated_at: i64,
}
