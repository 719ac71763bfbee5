//! `indices:admin/cache/clear`: empties the caches of every copy.

use crate::copies::tell_copies;
use crate::{Services, ShardsHeader};
use serde::{Deserialize, Serialize};
use tandem_common::{Context, IndexUuid, Result};
use tandem_shard::IndexShard;
use tandem_state::resolve::{self, IndexNames, Purpose};

/// The caches to clear.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caches {
    /// The shard request cache.
    pub request: bool,
    /// The fielddata of the fields that match these patterns, or of all if there is none.
    pub field_data: Option<Vec<String>>,
    /// The filter cache, which is OpenSearch's query cache.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub filters: bool,
    /// All else that is cached for segments.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub segments: bool,
}

impl Caches {
    pub(crate) fn clear(&self, shard: &IndexShard) {
        if self.request {
            shard.request_cache().clear();
        }
        if let Some(patterns) = &self.field_data {
            shard.searcher().clear_field_data(patterns);
        }
        if self.filters {
            shard.searcher().clear_filters();
        }
        if self.segments {
            shard.searcher().clear_segment_memory();
        }
    }
}

/// Clears the caches of the started copies of the matching indices. The header counts copies.
///
/// # Errors
/// An index is missing or closed. Failures of single copies are reported in the header.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    caches: Caches,
) -> Result<ShardsHeader> {
    let state = services.cluster.state();
    let found = resolve::indices(&state, &indices, Purpose::Open)?;
    Ok(
        tell_copies(services, context, &state, &found, &|uuid, shard| {
            ClearCache {
                uuid,
                shard,
                caches: caches.clone(),
            }
        })
        .await,
    )
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Clears caches of one copy.
    ClearCache { uuid: IndexUuid, shard: u32, caches: Caches } -> (), "Stream/ClearCache" => "Stream/Done" {
        caches.clear(&*services.indices.serving(context, &(uuid, shard)).await?);
        Ok(())
    }
}
