//! What the status of a follower reports, in the form in which nodes send it.

use crate::synchronous::PartState;
use serde::{Deserialize, Serialize};
use tandem_common::units::iso_time;

/// How far a follower is behind, as far as it knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Lag {
    /// The number of missing operations.
    pub operations: i64,
    /// Their estimated size, in bytes.
    pub bytes: u64,
    /// Seconds since the oldest missing operation was acknowledged.
    pub seconds: f64,
}

/// Whether the leader's writes wait for a follower. The report of a promotion is stored and sent in
/// this form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SynchronousState {
    /// The name of a [`PartState`].
    pub state: String,
    /// Since when, as a date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// The same in epoch milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_millis: Option<i64>,
}

impl SynchronousState {
    /// Names a state.
    pub fn new(state: PartState, since_millis: Option<i64>) -> Self {
        Self {
            state: state.as_str().to_owned(),
            since: since_millis.map(iso_time),
            since_millis,
        }
    }
}
