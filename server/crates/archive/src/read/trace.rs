//! Traces the operations of some shards back from a mark to their bases, and proves that they have
//! no hole. It keeps nothing of what it has passed, and reads a pack index in place of its marks.

use crate::format::{
    BlockLocation, Catalogue, MarkId, Pack, PackIndex, Rewind, SpanLocation, TimelineStore,
    damaged, keys,
};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{IndexUuid, Result, SeqNo, blocking};
use tandem_indices::ShardKey;

/// The search in one timeline.
pub(super) struct Trace {
    store: TimelineStore,
    /// The mark at which it begins.
    start: MarkId,
    next: Option<MarkId>,
    marks: Rewind<MarkPacks>,
    pub(super) ranges: Vec<LogRange>,
    /// The ranges that are not found yet, as positions in `ranges`, by the index and shard that
    /// they have in this timeline.
    open: BTreeMap<IndexUuid, BTreeMap<u32, usize>>,
    /// Reused for every pack index. Otherwise each thread that has decoded one would keep megabytes
    /// of freed memory.
    buffer: Vec<u8>,
}

/// The operations that a shard takes from one timeline.
pub(super) struct LogRange {
    /// The shard, as the restored mark knows it.
    pub(super) shard: ShardKey,
    /// The last operation.
    pub(super) last: SeqNo,
    /// The operation before the first.
    after: SeqNo,
    /// The last one that is not found yet.
    missing: SeqNo,
    /// The number of the first mark that may have any.
    since: u64,
    index_name: String,
    /// The UUID of the index in this timeline.
    index: IndexUuid,
}

/// What one step of a trace has found.
#[derive(Default)]
pub(super) struct Found {
    pub(super) blocks: Vec<BlockLocation>,
    /// The spans in these blocks, each with the position of its range. Those of one range are
    /// newest first.
    pub(super) spans: Vec<(usize, SpanLocation)>,
}

/// The part of a mark that a trace needs.
#[derive(Deserialize)]
struct MarkPacks {
    previous: Option<MarkId>,
    packs: Vec<Pack>,
}

/// Returns a trace for each timeline that has operations of `shards`. The mark `id` has this
/// catalogue.
///
/// # Errors
/// One of the shards has no base.
pub(super) fn traces(
    store: &TimelineStore,
    id: MarkId,
    catalogue: &Catalogue,
    shards: &BTreeSet<ShardKey>,
) -> Result<Vec<Trace>> {
    let mut by_mark = BTreeMap::<(&String, MarkId), Vec<LogRange>>::new();
    for (uuid, number, log, end) in catalogue.shards() {
        let shard = (uuid.clone(), number);
        if !shards.contains(&shard) {
            continue;
        }
        let name = catalogue
            .indices
            .get(uuid)
            .map_or(uuid.as_str(), |index| index.name.as_str());
        let base = log
            .base
            .checkpoint()
            .filter(|checkpoint| *checkpoint <= end.seq_no);
        let mut after = base.ok_or_else(|| {
            damaged(
                &id.key(&store.timeline),
                format!("lacks a base of [{name}][{number}]"),
            )
        })?;
        let inherited = log.inherited.iter().map(|part| {
            (
                &part.timeline,
                part.mark,
                &part.index,
                part.since,
                part.last,
            )
        });
        for (timeline, mark, index, since, last) in
            inherited.chain([(&store.timeline, id, uuid, log.since, end.seq_no)])
        {
            if last > after {
                let range = LogRange {
                    shard: shard.clone(),
                    last,
                    after,
                    missing: last,
                    since,
                    index_name: name.to_owned(),
                    index: index.clone(),
                };
                by_mark.entry((timeline, mark)).or_default().push(range);
                after = last;
            }
        }
    }
    Ok(by_mark
        .into_iter()
        .map(|((timeline, mark), ranges)| Trace::new(store.sibling(timeline), mark, ranges))
        .collect())
}

/// Returns the spans of one shard above `after` and up to `last`, newest first, for as far as they
/// have no hole. It goes back through the marks from `newest` to that with the number `since`.
#[tandem_common::boxed]
pub(super) async fn spans_back(
    store: &TimelineStore,
    (since, newest): (u64, MarkId),
    shard: ShardKey,
    after: SeqNo,
    mut last: SeqNo,
) -> Result<Vec<(BlockLocation, SpanLocation)>> {
    let index = shard.0.clone();
    let range = LogRange {
        shard,
        last,
        after,
        missing: last,
        since,
        index_name: index.to_string(),
        index,
    };
    let mut trace = Trace::new(store.clone(), newest, vec![range]);
    let mut spans = Vec::new();
    while trace.next.is_some_and(|id| id.number >= since)
        && let Some(found) = trace.step().await?
    {
        for (_, span) in found.spans {
            let count = (last.0 - span.first.0 + 1) as u32;
            last = SeqNo(span.first.0 - 1);
            spans.push((
                found.blocks[span.block as usize].clone(),
                SpanLocation { count, ..span },
            ));
        }
    }
    Ok(spans)
}

impl Trace {
    fn new(store: TimelineStore, start: MarkId, ranges: Vec<LogRange>) -> Self {
        let mut open = BTreeMap::<IndexUuid, BTreeMap<u32, usize>>::new();
        for (position, range) in ranges.iter().enumerate() {
            open.entry(range.index.clone())
                .or_default()
                .insert(range.shard.1, position);
        }
        let first = ranges
            .iter()
            .map(|range| range.since)
            .min()
            .unwrap_or(start.number);
        Self {
            marks: Rewind::new(store.clone(), first),
            store,
            start,
            next: Some(start),
            ranges,
            open,
            buffer: Vec::new(),
        }
    }

    /// Goes back by one mark, or by those of a pack index. Returns `None` once every operation is
    /// found.
    ///
    /// # Errors
    /// `Error::Corrupt`: a mark is missing or damaged, or no mark has an operation.
    #[tandem_common::boxed]
    pub(super) async fn step(&mut self) -> Result<Option<Found>> {
        let Some(range) = self.ranges.iter().find(|range| range.missing > range.after) else {
            return Ok(None);
        };
        let Some(id) = self.next.filter(|id| id.number >= range.since) else {
            let detail = format!(
                "lacks operation [{}] of [{}][{}]",
                range.missing, range.index_name, range.shard.1
            );
            return Err(damaged(&self.start.key(&self.store.timeline), detail));
        };
        let index = self.pack_index(id).await?;
        self.next = index.after.filter(|earlier| earlier.number < id.number);
        Ok(Some(self.select(&index)))
    }

    /// Returns the stored index that ends with a mark, or else one of that mark alone.
    async fn pack_index(&mut self, id: MarkId) -> Result<PackIndex> {
        if id.is_full
            && let Some(index) = self.stored_index(id).await?
        {
            return Ok(index);
        }
        let mark = self.marks.read(id).await?;
        let mut index = PackIndex::new(mark.previous);
        index.add(id.number, &mark.packs);
        Ok(index)
    }

    /// Reads what a pack index says of the traced indices; `None` if it is missing or damaged.
    async fn stored_index(&mut self, id: MarkId) -> Result<Option<PackIndex>> {
        let key = keys::pack_index(&self.store.timeline, id);
        let Some(bytes) = self.store.repository.get(&key).await? else {
            return Ok(None);
        };
        let indices: BTreeSet<IndexUuid> = self.open.keys().cloned().collect();
        let mut buffer = std::mem::take(&mut self.buffer);
        let (index, buffer) = blocking::run(move || {
            Ok((
                PackIndex::decode_only(&indices, &mut buffer, &key, &bytes),
                buffer,
            ))
        })
        .await?;
        self.buffer = buffer;
        Ok(index)
    }

    fn select(&mut self, index: &PackIndex) -> Found {
        let mut found = Found::default();
        let mut renumbered: Vec<Option<u32>> = vec![None; index.blocks.len()];
        for (uuid, spans) in &index.spans {
            let Some(open) = self.open.get_mut(uuid) else {
                continue;
            };
            for span in spans.iter().rev() {
                let Some(position) = open.get(&span.shard).copied() else {
                    continue;
                };
                let Some(location) = index.blocks.get(span.block as usize) else {
                    continue;
                };
                let range = &mut self.ranges[position];
                if location.mark < range.since || !span.contains(range.missing) {
                    continue;
                }
                range.missing = SeqNo(span.first.0.saturating_sub(1));
                if range.missing <= range.after {
                    open.remove(&span.shard);
                }
                let block = *renumbered[span.block as usize].get_or_insert_with(|| {
                    found.blocks.push(location.clone());
                    found.blocks.len() as u32 - 1
                });
                found
                    .spans
                    .push((position, SpanLocation { block, ..*span }));
            }
        }
        found
    }
}
