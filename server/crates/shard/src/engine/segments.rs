//! The segments of the current commit, and the merges among them.
//!
//! The engine commits new segments and deletes, and the merge threads replace segments. Both go
//! through one lock, under which the list here and `meta.json` change together. What is not
//! committed yet stays with the engine, so a merge can end at any time: the documents that were
//! deleted while it ran are deleted in its result by their doc ids, without a lookup.

use super::merge::MergePolicy;
use super::merging::Merge;
use super::open_segment::WrittenSegment;
use super::writers::Writers;
use super::{CommitPayload, failed};
use crate::store::directory::NrtDirectory;
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use tandem_common::{Result, ShardId, log};
use tantivy::directory::TerminatingWrite as _;
use tantivy::fastfield::{AliveBitSet, write_alive_bitset};
use tantivy::index::{SegmentComponent, SegmentId, SegmentMeta};
use tantivy::{BitSet, DocId, Index, Opstamp, Segment};

/// The committed segments of an index, during one epoch of its directory.
pub(super) struct Segments {
    pub(super) shard: ShardId,
    pub(super) directory: NrtDirectory,
    pub(super) graph_threshold: Arc<AtomicUsize>,
    pub(super) state: Mutex<State>,
}

pub(super) struct State {
    /// It has the current schema and codec.
    pub(super) index: Index,
    /// Whether the segments may have vector files.
    pub(super) has_vectors: bool,
    /// Oldest first, as far as that is known.
    pub(super) committed: Vec<SegmentMeta>,
    /// It rises with each commit, and is part of the names of the delete files that the commit
    /// writes.
    pub(super) opstamp: Opstamp,
    /// The merges that are waiting or running, and are not abandoned.
    pub(super) merges: Vec<Arc<Merge>>,
    pub(super) policy: MergePolicy,
    pub(super) writers: Writers,
    /// The most segments that one commit has added, since the merges last caught up.
    pub(super) added_at_once: usize,
    pub(super) is_closed: bool,
}

impl Segments {
    /// Opens the current commit of `index`, which is in `directory`.
    pub(super) fn open(
        shard: &ShardId,
        directory: &NrtDirectory,
        index: &Index,
        graph_threshold: &Arc<AtomicUsize>,
        writers: &Writers,
    ) -> Result<Arc<Self>> {
        let meta = index.load_metas().map_err(failed)?;
        let state = State {
            index: index.clone(),
            has_vectors: !meta.persisted_custom_extensions.is_empty(),
            opstamp: meta
                .segments
                .iter()
                .filter_map(SegmentMeta::delete_opstamp)
                .fold(meta.opstamp, Opstamp::max),
            committed: meta.segments,
            merges: Vec::new(),
            policy: MergePolicy::new(shard, directory.root(), index),
            writers: writers.clone(),
            added_at_once: 1,
            is_closed: false,
        };
        let shard = shard.clone();
        let directory = directory.clone();
        let graph_threshold = Arc::clone(graph_threshold);
        Ok(Arc::new(Self {
            shard,
            directory,
            graph_threshold,
            state: Mutex::new(state),
        }))
    }

    /// Commits the `added` segments, and the deletes that `find_deleted` returns for each of the
    /// segments before them. Starts the merges that are then due.
    pub(super) fn commit(
        self: &Arc<Self>,
        added: Vec<WrittenSegment>,
        payload: &CommitPayload,
        find_deleted: impl FnOnce(&[SegmentMeta]) -> Result<Vec<Vec<DocId>>>,
    ) -> Result<()> {
        let mut state = self.state.lock();
        state.opstamp += 1;
        let mut next = Vec::with_capacity(state.committed.len() + added.len());
        for (segment, deleted) in state.committed.iter().zip(find_deleted(&state.committed)?) {
            next.extend(state.with_deletes(segment, deleted).map_err(failed)?);
        }

        let added_ids: Vec<SegmentId> = added.iter().map(|segment| segment.meta.id()).collect();
        for segment in &added {
            next.extend(
                state
                    .with_deletes(&segment.meta, segment.deleted())
                    .map_err(failed)?,
            );
        }
        state.added_at_once = state.added_at_once.max(added.len());

        self.publish(&mut state, next, Some(payload.to_text()?))?;
        // A new segment whose documents are all deleted is in no commit.
        self.collect_garbage(&state, &added_ids);
        drop(state);
        self.start_merges()
    }

    /// Makes `next` the current commit. Without a payload, that of the commit before stays.
    pub(super) fn publish(
        &self,
        state: &mut State,
        next: Vec<SegmentMeta>,
        payload: Option<String>,
    ) -> Result<()> {
        // Searches and lookups take the largest segments first.
        let mut by_size: Vec<&SegmentMeta> = next.iter().collect();
        by_size.sort_by_key(|segment| Reverse(segment.max_doc()));
        let fields = [
            (
                "index_settings",
                serde_json::to_value(state.index.settings()).map_err(failed)?,
            ),
            ("segments", serde_json::to_value(by_size).map_err(failed)?),
            ("opstamp", state.opstamp.into()),
        ];
        self.directory.commit(
            fields
                .into_iter()
                .chain(payload.map(|payload| ("payload", payload.into()))),
        )?;
        state.committed = next;
        Ok(())
    }

    /// Deletes the files that nothing needs any more, including the uncommitted ones of the
    /// `discarded` segments.
    pub(super) fn collect_garbage(&self, state: &State, discarded: &[SegmentId]) {
        let pinned = state
            .merges
            .iter()
            .flat_map(|merge| &merge.sources)
            .map(SegmentId::uuid_string)
            .collect();
        let discarded: Vec<String> = discarded.iter().map(SegmentId::uuid_string).collect();
        if let Err(error) = self.directory.collect_garbage(&discarded, pinned) {
            log::warn!(shard = %self.shard, %error, "cannot delete the files of old segments");
        }
        // tantivy lists the files that it has created, and writes that list anew for each further
        // one. This only empties the list.
        drop(
            state
                .index
                .clone()
                .directory_mut()
                .garbage_collect(HashSet::new),
        );
    }

    /// Abandons all merges. No segment changes afterwards.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        state.is_closed = true;
        state.merges.drain(..).for_each(|merge| merge.io.abandon());
        self.directory.merges().limit_writes(None);
    }
}

impl State {
    /// Returns `segment` without the `deleted` documents, or `None` if it has no others. Writes a
    /// new delete file if that changes.
    pub(super) fn with_deletes(
        &self,
        segment: &SegmentMeta,
        deleted: impl IntoIterator<Item = DocId>,
    ) -> tantivy::Result<Option<SegmentMeta>> {
        let mut deleted = deleted.into_iter().peekable();
        if deleted.peek().is_none() {
            return Ok((segment.num_docs() > 0).then(|| segment.clone()));
        }
        let opened = self.index.segment(segment.clone());
        let mut alive = BitSet::with_max_value_and_full(segment.max_doc());
        if let Some(before) = read_alive(&opened)? {
            alive.intersect_update(before.bitset());
        }
        deleted.for_each(|doc| alive.remove(doc));

        let live_docs = alive.len() as DocId;
        if live_docs == 0 {
            return Ok(None);
        }
        if live_docs == segment.num_docs() {
            return Ok(Some(segment.clone()));
        }
        let changed = opened.with_delete_meta(segment.max_doc() - live_docs, self.opstamp);
        let mut file = changed.open_write(SegmentComponent::Delete)?;
        write_alive_bitset(&alive, &mut file)?;
        file.terminate()?;
        Ok(Some(changed.meta().clone()))
    }
}

/// Returns the live documents of a segment, unless all are live.
pub(super) fn read_alive(segment: &Segment) -> tantivy::Result<Option<AliveBitSet>> {
    if !segment.meta().has_deletes() {
        return Ok(None);
    }
    Ok(Some(AliveBitSet::open(
        segment.open_read(SegmentComponent::Delete)?.read_bytes()?,
    )))
}
