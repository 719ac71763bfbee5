//! The followers of an index, as its leader sees them.

use super::AwaitedJson;
use crate::Named;
use serde::Deserialize;
use tandem_macros::response;

/// The followers of each leader index.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct FollowersJson {
    pub indices: Named<Vec<FollowerJson>>,
}

/// A follower, and the history that is retained for it.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct FollowerJson {
    pub follower_cluster: String,
    pub follower_cluster_uuid: String,
    pub follower_index: String,
    pub retained_operations: u64,
    pub retained_bytes: u64,
    pub shards: Vec<RetainedJson>,
    pub tandem: Option<OwnFollowerJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct OwnFollowerJson {
    pub synchronous: AwaitedJson,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RetainedJson {
    pub shard: u32,
    pub retaining_seq_no: i64,
    pub retained_operations: u64,
    pub retained_bytes: u64,
    pub renewed_millis_ago: u64,
    pub expires_in_millis: u64,
}
