//! The report of a check of the archive.

use crate::state_words::state_words;
use serde::Deserialize;
use tandem_macros::response;

/// What a check has found. The status is 200 whether or not it has passed.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveCheckJson {
    pub passed: bool,
    pub at: String,
    pub at_millis: i64,
    /// The mark whose definitions and objects were checked; 0 if none has passed that.
    pub mark: u64,
    /// How many shards were compared.
    pub shards: u32,
    pub documents: u64,
    pub took_millis: u64,
    /// The first reason why it has not passed.
    pub problem: Option<String>,
    pub sample: Vec<ArchiveCheckedShardJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveCheckedShardJson {
    pub index: String,
    pub shard: u32,
    /// `equal`, `different`, or `failed` if the shard was not restored.
    pub result: CheckResult,
    /// The operation at which both were compared.
    pub seq_no: Option<i64>,
    /// The documents of the live shard.
    pub documents: Option<u64>,
    pub reason: Option<String>,
}

state_words! {
    /// The outcome of the check of one shard.
    CheckResult {
        Equal = "equal",
        Different = "different",
        Failed = "failed",
    }
}
