//! Stored scripts. The cluster state holds them, and the engine compiles them.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A script or search template that requests refer to by its id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredScript {
    /// The language.
    pub lang: String,
    /// The source text.
    pub source: String,
    /// The compiler options, such as the `content_type` of a template.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, String>,
}

/// Stored scripts by id.
pub type StoredScripts = BTreeMap<String, StoredScript>;
