//! `indices:admin/cache/clear`: empties the request cache and the fielddata cache of every copy.

use super::{StreamQuestion, tell};
use crate::action::resolve::{self, Purpose};
use crate::action::{IndexNames, Services, ShardsHeader};
use serde::{Deserialize, Serialize};
use tandem_common::error::ShardFailure;
use tandem_common::{Context, Result};
use tandem_engine::shard::IndexShard;

/// The caches to clear.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caches {
    /// The shard request cache.
    pub request: bool,
    /// The fielddata of the fields that match these patterns, or of all if there is none.
    pub field_data: Option<Vec<String>>,
}

impl Caches {
    pub(super) fn clear(&self, shard: &IndexShard) {
        if self.request {
            shard.request_cache().clear();
        }
        if let Some(patterns) = &self.field_data {
            shard.searcher().clear_field_data(patterns);
        }
    }
}

/// Clears the caches of the started copies of the matching indices. The header counts copies.
///
/// # Errors
/// An index is missing or closed. Failures of single copies are reported in the header.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, indices: IndexNames, caches: Caches) -> Result<ShardsHeader> {
    let state = services.cluster.state();
    state.require_feature_level(4, "clearing caches")?;
    let found = resolve::indices(&state, &indices, Purpose::Open)?;
    let (mut total, mut copies, mut asked) = (0, Vec::new(), Vec::new());
    for index in &found {
        for (shard, routing) in (0u32..).zip(state.shards(&index.uuid)) {
            for copy in routing.iter().filter(|copy| !copy.is_target()) {
                total += 1;
                let Some(node) = copy.node.as_ref().filter(|_| copy.is_started()) else { continue };
                copies.push((&index.name, shard, node));
                asked.push(tell(
                    services,
                    context,
                    node,
                    StreamQuestion::ClearCache { uuid: index.uuid.clone(), shard, caches: caches.clone() },
                ));
            }
        }
    }
    let outcomes = futures::future::join_all(asked).await;
    let mut failures = Vec::new();
    for ((index, shard, node), outcome) in copies.iter().zip(outcomes) {
        if let Err(error) = outcome {
            failures.push(ShardFailure {
                shard: *shard,
                index: String::clone(index),
                node: Some(node.to_string()),
                reason: Box::new(error),
            });
        }
    }
    Ok(ShardsHeader { total, ..ShardsHeader::of(copies.len() - failures.len(), failures) })
}
