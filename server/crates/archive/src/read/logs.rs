//! Finds the blocks from which some shards are rebuilt at one mark. Its size depends on their
//! operations, and not on those of others.

use super::trace::traces;
use crate::format::{
    BlockLocation, Catalogue, Key, MarkId, ShardLog, ShardPosition, SpanLocation, TimelineStore,
    damaged,
};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::cache::Cache;
use tandem_common::{IndexUuid, Result, SeqNo};
use tandem_indices::ShardKey;
use tandem_repository::Cipher;

/// The way from the bases of some shards to one mark. They share it, so that each mark and each
/// block is read once.
pub struct Logs {
    pub(super) store: TimelineStore,
    /// Set if the timeline is encrypted.
    pub(super) cipher: Option<Cipher>,
    pub(super) blocks: Vec<BlockLocation>,
    pub(super) shards: BTreeMap<ShardKey, ShardWay>,
    /// The blocks that have been read.
    pub(super) fetched: Cache,
}

/// The way of one shard.
pub(super) struct ShardWay {
    pub(super) log: ShardLog,
    /// The last operation in the base.
    pub(super) start: SeqNo,
    pub(super) end: ShardPosition,
    /// Its spans in [`Logs::blocks`], oldest first. The first may begin within the base, and none
    /// goes beyond the next.
    pub(super) spans: Vec<SpanLocation>,
}

/// Returns the shards of `indices` at the mark `id`, which has this catalogue.
///
/// # Errors
/// The mark lacks one of the indices.
pub fn whole_shards(
    store: &TimelineStore,
    id: MarkId,
    catalogue: &Catalogue,
    indices: &BTreeSet<IndexUuid>,
) -> Result<BTreeSet<ShardKey>> {
    let mut shards = BTreeSet::new();
    for (uuid, position) in catalogue
        .positions
        .iter()
        .filter(|(uuid, _)| indices.contains(*uuid))
    {
        if let Some(lack) = &position.lacks {
            let name = catalogue
                .indices
                .get(uuid)
                .map_or(uuid.as_str(), |index| index.name.as_str());
            return Err(damaged(
                &id.key(&store.timeline),
                format!("lacks [{name}]: {}", lack.reason),
            ));
        }
        shards.extend((0..position.shards.len() as u32).map(|shard| (uuid.clone(), shard)));
    }
    Ok(shards)
}

impl Logs {
    /// Returns the stored size of its blocks.
    pub(crate) fn stored_bytes(&self) -> u64 {
        self.blocks.iter().map(|block| block.length).sum()
    }

    /// Traces `shards` from the mark `id`, which has this catalogue, back to their bases. `key` is
    /// given if the timeline is encrypted.
    ///
    /// # Errors
    /// A mark is missing or damaged, or a shard lacks its base or an operation.
    #[tandem_common::boxed]
    pub async fn read(
        store: &TimelineStore,
        id: MarkId,
        catalogue: &Catalogue,
        shards: &BTreeSet<ShardKey>,
        key: Option<Key>,
    ) -> Result<Logs> {
        let mut ways = BTreeMap::new();
        for (uuid, number, log, end) in catalogue.shards() {
            let shard = (uuid.clone(), number);
            if let Some(start) = log.base.checkpoint()
                && shards.contains(&shard)
            {
                ways.insert(
                    shard,
                    ShardWay {
                        log: log.clone(),
                        start,
                        end,
                        spans: Vec::new(),
                    },
                );
            }
        }
        let mut blocks = Vec::new();
        for mut trace in traces(store, id, catalogue, shards)? {
            while let Some(found) = trace.step().await? {
                for (position, mut span) in found.spans {
                    let range = &trace.ranges[position];
                    span.block += blocks.len() as u32;
                    if span.contains(range.last) {
                        span.count = (range.last.0 - span.first.0 + 1) as u32;
                    }
                    if let Some(way) = ways.get_mut(&range.shard) {
                        way.spans.push(span);
                    }
                }
                blocks.extend(found.blocks);
            }
        }
        for way in ways.values_mut() {
            way.spans
                .sort_unstable_by_key(|span| span.first.0.saturating_add(i64::from(span.count)));
            way.spans.shrink_to_fit();
        }
        Ok(Logs {
            store: store.clone(),
            cipher: key.map(|key| key.data_cipher()),
            blocks,
            shards: ways,
            fetched: Cache::default(),
        })
    }
}
