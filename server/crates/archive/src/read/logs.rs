//! Finds the objects from which some indices are rebuilt at one mark, and proves that their operations have no hole.

use super::READS_MAX;
use crate::format::{Base, Catalogue, Mark, MarkId, Pack, ShardLog, ShardPosition, Shelf, damaged};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::cache::Cache;
use tandem_common::{IndexUuid, Result, SeqNo, join_in_batches};
use tandem_indices::ShardKey;

/// The way from the bases of some indices to one mark. Their shards share it, so that each mark and each pack is read once.
pub struct Logs {
    pub(super) shelf: Shelf,
    /// The packs, with only the blocks that are needed.
    pub(super) packs: Vec<Pack>,
    pub(super) shards: BTreeMap<ShardKey, ShardWay>,
    /// The packs that have been read.
    pub(super) fetched: Cache,
}

/// The way of one shard.
pub(super) struct ShardWay {
    pub(super) log: ShardLog,
    /// The last operation in the base.
    pub(super) start: SeqNo,
    pub(super) end: ShardPosition,
    /// Its spans, in their order.
    pub(super) steps: Vec<Step>,
    /// The last operation in them.
    reached: SeqNo,
}

/// The place of a span in [`Logs::packs`].
#[derive(Clone, Copy)]
pub(super) struct Step {
    pub(super) pack: usize,
    pub(super) block: usize,
    pub(super) span: usize,
}

impl Logs {
    /// Reads the marks from the oldest base of `indices` up to the mark `id`, which has this catalogue.
    ///
    /// # Errors
    /// A mark is missing or damaged, or the mark lacks one of the indices.
    #[tandem_common::boxed]
    pub async fn read(shelf: &Shelf, id: MarkId, catalogue: &Catalogue, indices: &BTreeSet<IndexUuid>) -> Result<Logs> {
        let key = id.key(&shelf.timeline);
        let lacks = |(uuid, shard): &ShardKey, what: &str| {
            let name = catalogue.indices.get(uuid).map_or(uuid.as_str(), |index| index.name.as_str());
            damaged(&key, format!("lacks {what} of [{name}][{shard}]"))
        };
        let mut logs = Logs { shelf: shelf.clone(), packs: Vec::new(), shards: BTreeMap::new(), fetched: Cache::default() };
        for (uuid, shard, log, end) in catalogue.shards().filter(|(uuid, ..)| indices.contains(*uuid)) {
            let (key, is_whole) = ((uuid.clone(), shard), catalogue.positions.get(uuid).is_some_and(|position| position.lacks.is_none()));
            let start = log.base.checkpoint().filter(|start| is_whole && *start <= end.seq_no).ok_or_else(|| lacks(&key, "a base"))?;
            logs.shards.insert(key, ShardWay { log: log.clone(), start, end, steps: Vec::new(), reached: start });
        }
        let first = logs.shards.values().filter(|way| way.start < way.end.seq_no).map(|way| way.log.since).min();
        if let Some(first) = first {
            shelf.chain(first, id).await?.into_iter().for_each(|mark| logs.add(mark));
        }
        if let Some((key, way)) = logs.shards.iter().find(|(_, way)| way.reached < way.end.seq_no) {
            return Err(lacks(key, &format!("operation [{}]", way.reached.next())));
        }
        Ok(logs)
    }

    /// Takes the spans of the next mark that continue a shard.
    fn add(&mut self, mark: Mark) {
        for Pack { key, blocks: all } in mark.packs {
            let mut blocks = Vec::new();
            for block in all {
                let mut is_needed = false;
                for (place, span) in block.spans.iter().enumerate() {
                    let Some(way) = self.shards.get_mut(&(span.index.clone(), span.shard)) else { continue };
                    let is_next = span.first <= way.reached.next() && way.reached < span.last;
                    if is_next && mark.id.number >= way.log.since && way.reached < way.end.seq_no {
                        way.steps.push(Step { pack: self.packs.len(), block: blocks.len(), span: place });
                        (way.reached, is_needed) = (span.last, true);
                    }
                }
                blocks.extend(is_needed.then_some(block));
            }
            if !blocks.is_empty() {
                self.packs.push(Pack { key, blocks });
            }
        }
    }

    /// Iterates over the shards of an index, each as the size of its base and the number of operations after it.
    pub fn work_of(&self, index: &IndexUuid) -> impl Iterator<Item = (u64, u64)> {
        let ways = self.shards.range((index.clone(), 0)..=(index.clone(), u32::MAX)).map(|(_, way)| way);
        ways.map(|way| (way.log.base.files().map_or(0, |base| base.bytes), way.end.seq_no.0.abs_diff(way.start.0)))
    }

    /// Checks that every file and pack is there and long enough. Their contents are checked when they are read.
    ///
    /// # Errors
    /// `Error::Corrupt` with the key of the first that is not.
    #[tandem_common::boxed]
    pub async fn check_objects(&self) -> Result<()> {
        let mut reads = Vec::new();
        for way in self.shards.values() {
            if let Base::Stored(base) = &way.log.base {
                reads.push(self.shelf.base(base));
            }
        }
        let mut needed: Vec<(String, u64)> = self.packs.iter().map(|pack| (pack.key.clone(), range_of(pack).end)).collect();
        for record in join_in_batches(READS_MAX, reads).await {
            needed.extend(record?.files.into_iter().filter(|file| file.length > 0).map(|file| (file.key, file.length)));
        }
        let folders: BTreeSet<String> = needed.iter().filter_map(|(key, _)| Some(format!("{}/", key.rsplit_once('/')?.0))).collect();
        let listings: Vec<_> = folders.iter().map(|folder| self.shelf.repository.list(folder)).collect();
        let mut listed = BTreeMap::new();
        for listing in join_in_batches(READS_MAX, listings).await {
            listed.extend(listing?);
        }
        for (key, length) in needed {
            let found = listed.get(&key).copied();
            if found.is_some_and(|found| found >= length) {
                continue;
            }
            // A listing may lie, so the object has the last word.
            let last_byte = self.shelf.repository.get_range(&key, length.saturating_sub(1), 1).await;
            if !last_byte.is_ok_and(|byte| byte.len() == 1) {
                return Err(damaged(&key, if found.is_some() { "is cut short" } else { "is missing" }));
            }
        }
        Ok(())
    }
}

/// Returns the part of a pack that holds these blocks of it.
pub(super) fn range_of(pack: &Pack) -> std::ops::Range<u64> {
    let start = pack.blocks.first().map_or(0, |block| block.offset);
    start..pack.blocks.last().map_or(0, |block| block.offset.saturating_add(block.length)).max(start)
}
