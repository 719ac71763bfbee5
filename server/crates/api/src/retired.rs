//! The requests and responses of `_retired`.

use crate::replication::RetiredJson;
use serde::{Deserialize, Serialize};
use tandem_macros::response;

/// The indices that are retired, or those that a purge deletes.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RetiredListJson {
    pub retired: Vec<RetiredJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestoredIndexJson {
    pub acknowledged: bool,
    pub index: String,
}

/// The body of `_retired/{id}/_restore`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestoreRetiredRequest {
    /// By default the name that it had.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<String>,
    /// By default it gets its aliases only under the name that it had.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub include_aliases: Option<bool>,
}

/// The body of `_retired/_purge`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PurgeRetiredRequest {
    /// The names that the indices had, with wildcards and separated by commas.
    pub pattern: String,
    /// Limits the purge to the indices that a dry run has shown.
    pub ids: Option<Vec<String>>,
}
