//! The readiness of a follower cluster when its leader last answered. During an outage nothing else
//! knows what the leader had.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What was found about a leader or a group. The record of every promotion has one, so empty fields
/// are not stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastReadiness {
    /// When, in epoch milliseconds.
    pub at_millis: i64,
    /// The kind and the reason of each problem.
    #[serde(default, skip_serializing_if = "is_default")]
    pub problems: Vec<(String, String)>,
    /// How many operations were missing.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lag_operations: i64,
    /// The age of the oldest, in milliseconds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lag_millis: u64,
    /// The first of the leader's indices that were in no group and had no follower.
    #[serde(default, skip_serializing_if = "is_default")]
    pub not_covered: Vec<String>,
    /// The first of the indices that should have followed and did not, each with the reason.
    #[serde(default, skip_serializing_if = "is_default")]
    pub not_followed: BTreeMap<String, String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
