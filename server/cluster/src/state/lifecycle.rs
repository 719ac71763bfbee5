//! Lifecycle.

use serde::{Deserialize, Serialize};

/// Lifecycle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Lifecycle {}
