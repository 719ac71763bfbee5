//! WorkloadGroup.

use serde::{Deserialize, Serialize};

/// WorkloadGroup.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WorkloadGroup {}
