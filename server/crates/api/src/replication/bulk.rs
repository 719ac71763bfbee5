//! The tasks that change the replication of many indices.

use serde::Deserialize;
use tandem_macros::response;

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct BulkBegunJson {
    pub acknowledged: bool,
    pub task_id: String,
}

/// The progress of a bulk request.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct BulkTaskJson {
    pub operation_type: String,
    pub pattern: String,
    pub start_time: i64,
    pub num_success: u64,
    pub num_failed: usize,
    pub num_pending: u64,
    pub num_cancelled: u64,
    pub failed_indices: Vec<FailedIndexJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct FailedIndexJson {
    pub index: String,
    pub failure_reason: String,
}
