//! The report of a promotion.

use super::{Reachability, SynchronousJson};
use crate::error::ErrorJson;
use crate::{Named, Nullable};
use serde::Deserialize;
use tandem_macros::response;

/// The report of a promotion.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PromotionJson {
    pub acknowledged: bool,
    pub promoted: usize,
    pub failed: usize,
    pub indices: Named<PromotedJson>,
    pub dry_run: Option<bool>,
    /// In a dry run: what else the leader has and this cluster will be without, in sentences.
    pub will_be_missing: Option<Vec<String>>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PromotedJson {
    pub promoted: bool,
    pub leader: Reachability,
    pub shards: Vec<PromotedShardJson>,
    pub lacks: Option<LacksJson>,
    pub synchronous: Option<SynchronousJson>,
    pub warning: Option<String>,
    pub error: Option<ErrorJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PromotedShardJson {
    pub shard_id: String,
    pub leader_checkpoint: i64,
    pub follower_checkpoint: i64,
    /// `null` if writes may be missing although the checkpoints do not show it.
    #[serde(deserialize_with = "Option::deserialize")]
    pub missing_operations: Nullable<i64>,
    pub missing_from_seq_no: Option<i64>,
}

/// The definitions that an index needs and this cluster does not have.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LacksJson {
    pub pipelines: Option<Vec<String>>,
    pub scripts: Option<Vec<String>>,
    pub search_pipelines: Option<Vec<String>>,
    pub policies: Option<Vec<String>>,
    pub template_for: Option<String>,
}

/// The report of the promotion of a group.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupPromotionJson {
    #[serde(flatten)]
    pub promotion: PromotionJson,
    pub group: String,
    pub not_promoted: Option<Named<String>>,
    pub way_back: Option<WayBackJson>,
}

/// What a promotion discards by going back to an earlier state.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct WayBackJson {
    #[serde(deserialize_with = "Option::deserialize")]
    pub moment: Nullable<u64>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub at: Nullable<String>,
    pub dropped_operations: u64,
    pub indices: Named<IndexCutJson>,
    pub not_opened: Vec<String>,
    pub warnings: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct IndexCutJson {
    pub dropped_operations: u64,
    #[serde(deserialize_with = "Option::deserialize")]
    pub saved_in: Nullable<String>,
    pub shards: Vec<ShardCutJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ShardCutJson {
    pub shard: usize,
    pub seq_no: i64,
    pub dropped_operations: u64,
    #[serde(deserialize_with = "Option::deserialize")]
    pub node: Nullable<String>,
}
