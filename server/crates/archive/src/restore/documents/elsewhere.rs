//! Finds the deleted ids that were written again to another index of their alias or data stream, as
//! after a rollover.
//!
//! Only the writes between the restore point and the start of the restore count. An id that two
//! indices had before stays in both, also if this restore brings it back to both.

use super::shard_positions;
use crate::format::Catalogue;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_action::read::probes;
use tandem_common::{Result, SeqNo};
use tandem_following::CcrServices;
use tandem_state::{ClusterState, IndexMetadata, IndexState, index_names};

/// The operations that a shard of another index has had since the restore point.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct LaterWrites {
    index: String,
    shard: u32,
    first: SeqNo,
    last: SeqNo,
}

/// Returns the other open indices of the aliases and the data stream of `index` whose writes go
/// elsewhere by now. Pure.
pub(super) fn siblings(state: &ClusterState, index: &IndexMetadata) -> Vec<Arc<IndexMetadata>> {
    let stream = state.data_stream_of(&index.name).map(|(stream, _)| stream);
    let mut found = BTreeMap::new();
    for target in stream.into_iter().chain(index.aliases.keys()) {
        if !index_names::write_index(state, target).is_ok_and(|written| written.uuid != index.uuid)
        {
            continue;
        }
        let is_member = |other: &&Arc<IndexMetadata>| {
            other.aliases.contains_key(target) || other.backed_stream() == Some(target.as_str())
        };
        for other in state.indices.values().filter(is_member) {
            if other.uuid != index.uuid && other.state == IndexState::Open && !other.is_staged() {
                found.insert(&other.name, Arc::clone(other));
            }
        }
    }
    found.into_values().collect()
}

/// Returns what the shards of these indices have taken between two catalogues. Of an index that one
/// of them lacks, all counts. Pure.
pub(super) fn later_writes(
    siblings: &[Arc<IndexMetadata>],
    before: &Catalogue,
    now: &Catalogue,
) -> Vec<LaterWrites> {
    let mut writes = Vec::new();
    for index in siblings {
        let starts = shard_positions(before, &index.uuid);
        let ends = shard_positions(now, &index.uuid);
        for shard in 0..index.number_of_shards() {
            let first = starts
                .get(shard as usize)
                .map_or(SeqNo(0), |(_, seq_no)| seq_no.next());
            let last = ends
                .get(shard as usize)
                .map_or(SeqNo(i64::MAX), |(_, seq_no)| *seq_no);
            if first <= last {
                writes.push(LaterWrites {
                    index: index.name.clone(),
                    shard,
                    first,
                    last,
                });
            }
        }
    }
    writes
}

/// Returns those of the `ids` that are among the later writes, and still exist.
#[tandem_common::boxed]
pub(super) async fn rewritten(
    services: &CcrServices,
    later: &[LaterWrites],
    ids: &[String],
) -> Result<BTreeSet<String>> {
    let mut found = BTreeSet::new();
    for writes in later {
        found.extend(
            probes::ids_written(
                services,
                &writes.index,
                writes.shard,
                ids,
                writes.first..=writes.last,
            )
            .await?,
        );
    }
    Ok(found)
}
