//! `_segments`: the segments of each shard.

use crate::documents::document::CopiesJson;
use crate::framework::call::INDICES;
use crate::framework::routes::Route;
use crate::framework::typed::{EmptyJson, Json, Named, response};
use crate::root::LUCENE_VERSION;
use crate::{App, Call};
use http::Method;
use tandem_action::monitor::segments::{self, ShardSegments};
use tandem_common::{Action, Result};
use tandem_shard::SegmentStats;
use tandem_state::resolve::IndicesOptions;

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let params: &[&[&str]] = &[INDICES, &["verbose"]];
    let action = Action("indices:monitor/segments");
    ["/_segments", "/{index}/_segments"]
        .into_iter()
        .map(|path| Route::typed(&[Method::GET], path, action, params, index_segments))
        .collect()
}

/// OpenSearch's name of a segment: its number in base 36.
pub(crate) fn name_of(segment: &SegmentStats) -> String {
    let mut digits = Vec::new();
    let mut rest = segment.generation;
    loop {
        digits.push(b"0123456789abcdefghijklmnopqrstuvwxyz"[(rest % 36) as usize]);
        rest /= 36;
        if rest == 0 {
            break;
        }
    }
    let name: String = digits
        .iter()
        .rev()
        .map(|digit| char::from(*digit))
        .collect();
    format!("_{name}")
}

async fn index_segments(app: App, call: Call) -> Result<Json<SegmentsJson>> {
    let indices = call.indices(IndicesOptions::default())?;
    let (header, found) = segments::execute(&app.services, &call.context, indices).await?;
    let mut indices: Named<IndexSegmentsJson> = Named::new();
    for shard in &found {
        let index = indices.entry(shard.index.clone()).or_default();
        index
            .shards
            .entry(shard.shard.to_string())
            .or_default()
            .push(CopySegmentsJson::of(shard));
    }
    Json::ok(&SegmentsJson {
        _shards: CopiesJson::of(&header),
        indices,
    })
}

/// The segments of each shard copy.
#[response]
struct SegmentsJson {
    _shards: CopiesJson,
    indices: Named<IndexSegmentsJson>,
}

#[response]
#[derive(Default)]
struct IndexSegmentsJson {
    shards: Named<Vec<CopySegmentsJson>>,
}

#[response]
struct CopySegmentsJson {
    routing: SegmentsRoutingJson,
    num_committed_segments: usize,
    num_search_segments: usize,
    segments: Named<SegmentJson>,
}

#[response]
struct SegmentsRoutingJson {
    state: &'static str,
    primary: bool,
    node: String,
}

#[response]
struct SegmentJson {
    generation: u64,
    num_docs: u64,
    deleted_docs: u64,
    size_in_bytes: u64,
    memory_in_bytes: u64,
    committed: bool,
    search: bool,
    version: &'static str,
    compound: bool,
    attributes: EmptyJson,
}

impl CopySegmentsJson {
    fn of(shard: &ShardSegments) -> Self {
        let one = |segment: &SegmentStats| SegmentJson {
            generation: segment.generation,
            num_docs: segment.docs,
            deleted_docs: segment.deleted_docs,
            size_in_bytes: segment.bytes,
            memory_in_bytes: 0,
            committed: segment.committed,
            search: true,
            version: LUCENE_VERSION,
            compound: false,
            attributes: EmptyJson {},
        };
        Self {
            routing: SegmentsRoutingJson {
                state: "STARTED",
                primary: shard.primary,
                node: shard.node.to_string(),
            },
            num_committed_segments: shard
                .segments
                .iter()
                .filter(|segment| segment.committed)
                .count(),
            num_search_segments: shard.segments.len(),
            segments: shard
                .segments
                .iter()
                .map(|segment| (name_of(segment), one(segment)))
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_are_named_by_their_number_in_base_36() {
        let named = |generation| {
            name_of(&SegmentStats {
                generation,
                docs: 0,
                deleted_docs: 0,
                bytes: 0,
                committed: false,
            })
        };
        assert_eq!(
            [named(0), named(35), named(36), named(1296)],
            ["_0", "_z", "_10", "_100"]
        );
    }
}
