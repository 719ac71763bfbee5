//! Trust.

use serde::{Deserialize, Serialize};

/// Join tokens, pairing codes and paired clusters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Trust {}
