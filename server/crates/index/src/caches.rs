//! What the searchers of a shard keep in the node's cache, by kind.
//!
//! Whatever is kept for a segment and grows with it belongs into one of these groups. That bounds
//! it, shows it in the statistics, and lets `_cache/clear` free it. The groups also reach the
//! segments that only a scroll still has, and the searchers of restricted users.

use crate::searcher::ShardSearcher;
use crate::verified::checksum_memory;
use serde::{Deserialize, Serialize};
use std::ops::AddAssign;
use tandem_common::cache::CacheGroup;
use tantivy::HasLen as _;

/// The caches of one shard. Fielddata is not among them, because it is listed and cleared by field.
#[derive(Default)]
pub(crate) struct ShardCaches {
    pub(crate) columns: CacheGroup,
    pub(crate) id_filters: CacheGroup,
    pub(crate) stored_blocks: CacheGroup,
    pub(crate) filters: CacheGroup,
    pub(crate) others: CacheGroup,
}

/// The memory that is kept for the segments of a shard, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SegmentMemory {
    /// Open columns, with their bounds.
    pub columns: u64,
    /// The filters that spare lookups of ids.
    pub id_filters: u64,
    /// Decompressed blocks of stored documents.
    pub stored_blocks: u64,
    /// The matches of recurring filters.
    pub filters: u64,
    /// All else in the cache: live documents, global ordinals, term lists, counts, restricted
    /// searchers.
    pub others: u64,
    /// The checksums of the blocks of the files. Only these are not in the cache.
    pub checksums: u64,
}

impl SegmentMemory {
    /// Returns the sum without the matches of filters, which OpenSearch shows apart as its query
    /// cache.
    pub fn without_filters(&self) -> u64 {
        self.columns + self.id_filters + self.stored_blocks + self.others + self.checksums
    }
}

impl AddAssign for SegmentMemory {
    fn add_assign(&mut self, other: Self) {
        self.columns += other.columns;
        self.id_filters += other.id_filters;
        self.stored_blocks += other.stored_blocks;
        self.filters += other.filters;
        self.others += other.others;
        self.checksums += other.checksums;
    }
}

impl ShardSearcher {
    /// Returns what all searchers of the shard keep in the cache, and the checksums of this one's
    /// files.
    pub fn segment_memory(&self) -> SegmentMemory {
        let ShardCaches {
            columns,
            id_filters,
            stored_blocks,
            filters,
            others,
        } = &*self.caches;
        let files = self.views().iter().flat_map(|view| view.files.iter());
        SegmentMemory {
            columns: columns.bytes(),
            id_filters: id_filters.bytes(),
            stored_blocks: stored_blocks.bytes(),
            filters: filters.bytes(),
            others: others.bytes(),
            checksums: files.map(|(_, file)| checksum_memory(file.len())).sum(),
        }
    }

    /// Drops the cached matches of filters, for all searchers of the shard.
    pub fn clear_filters(&self) {
        self.caches.filters.clear();
    }

    /// Drops all else that [`Self::segment_memory`] counts in the cache. Running searches keep what
    /// they hold until they end.
    pub fn clear_segment_memory(&self) {
        let ShardCaches {
            columns,
            id_filters,
            stored_blocks,
            filters: _,
            others,
        } = &*self.caches;
        [columns, id_filters, stored_blocks, others]
            .into_iter()
            .for_each(CacheGroup::clear);
    }
}
