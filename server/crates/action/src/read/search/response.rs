//! A search response.

use super::SuggestionEntry;
use crate::ShardsHeader;
use crate::read::contexts::Clusters;
use serde_json::Value;
use std::time::Duration;
use tandem_common::{Checkpoint, NodeId};
use tandem_query::{AggregationAnswer, HeldMemory, Hit, TotalRelation};

/// How many documents match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TotalHits {
    /// The number.
    pub value: u64,
    /// Whether it is exact.
    pub relation: TotalRelation,
}

/// A search response.
#[derive(Clone, Debug, Default)]
pub struct SearchResponse {
    /// How long it took.
    pub took: Duration,
    /// Whether the search timed out.
    pub timed_out: bool,
    /// Whether `terminate_after` ended the search early; `None` if it was not set.
    pub terminated_early: Option<bool>,
    /// The `_shards` section.
    pub shards: ShardsHeader,
    /// The total hits; `None` if not tracked.
    pub total: Option<TotalHits>,
    /// The best score.
    pub max_score: Option<f32>,
    /// (index, hit), best first.
    pub hits: Vec<(String, Hit)>,
    /// The suggester results.
    pub suggestions: Vec<SuggestionEntry>,
    /// The aggregation results, if any.
    pub aggregations: Option<Vec<AggregationAnswer>>,
    /// The memory reserved for the aggregation results until they are sent.
    pub held: HeldMemory,
    /// (index, shard, checkpoint) of each shard that responded, if requested.
    pub checkpoints: Vec<(String, u32, Checkpoint)>,
    /// The id for the next page of a scroll.
    pub scroll_id: Option<String>,
    /// The id of the point in time that was searched.
    pub pit_id: Option<String>,
    /// Set if the search names another cluster.
    pub clusters: Option<Clusters>,
    /// The profile of each shard, if requested.
    pub profiles: Vec<ShardProfile>,
    /// How long each phase took.
    pub phase_took: PhaseTook,
    /// The number of batches of `batched_reduce_size` that the shard results make.
    pub reduce_phases: usize,
    /// Whether the hits have the scores of their named queries.
    pub named_queries_score: bool,
    /// What each processor of the search pipeline did, if requested.
    pub processor_results: Vec<Value>,
}

/// How long each phase took.
#[derive(Clone, Copy, Debug, Default)]
pub struct PhaseTook {
    /// Collecting term statistics, if that was done.
    pub dfs: Option<Duration>,
    /// The query phase.
    pub query: Duration,
    /// Reducing and fetching.
    pub fetch: Duration,
    /// Finding the inner hits of collapsed groups.
    pub expand: Duration,
}

/// The profile of one shard.
#[derive(Clone, Debug)]
pub struct ShardProfile {
    /// The node that searched it.
    pub node: NodeId,
    /// The index name.
    pub index: String,
    /// The shard number.
    pub shard: u32,
    /// Its `searches` and `aggregations`.
    pub profile: Value,
}
