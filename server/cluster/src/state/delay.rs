//! The persistent state of delayed followers.

use serde::{Deserialize, Serialize};

/// What the delayed groups hold back.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Delays {}
