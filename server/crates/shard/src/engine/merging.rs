//! Runs the merges of an index: starts those that are due, puts their results in place, and slows
//! the writes while they fall behind.

use super::merge_threads::MergeClass;
use super::segments::{Segments, State, read_alive};
use super::{failed, merge};
use crate::store::directory::MergeIo;
use std::collections::HashSet;
use std::io::ErrorKind;
use std::sync::Arc;
use tandem_common::env::simulation;
use tandem_common::{Error, Result, blocking};
use tandem_index::segment_merger;
use tandem_index::vectors::VectorsPlugin;
use tantivy::fastfield::AliveBitSet;
use tantivy::index::{SegmentId, SegmentMeta};
use tantivy::{DocId, Index, Segment, SegmentReader, TantivyError};

/// Writes are slowed while a merge is under way and more segments than this could be merged. The
/// policy leaves about 40 in a large shard.
const SEGMENTS_UNSLOWED: usize = 46;

/// The bytes of writes a second at the first segment beyond that. Every two further segments halve
/// the rate, down to the minimum.
const SLOWED_RATE_MAX: u64 = 64 << 20;
const SLOWED_RATE_MIN: u64 = 256 << 10;

/// A merge that is waiting for a thread, or running.
pub(super) struct Merge {
    /// Oldest first.
    pub(super) sources: Vec<SegmentId>,
    /// About the size of its result.
    pub(super) bytes: u64,
    pub(super) class: MergeClass,
    pub(super) io: Arc<MergeIo>,
}

/// Why a merge has left its segments as they were.
#[derive(Debug)]
pub(crate) enum MergeFailure {
    /// The index was closed or rolled back, or a force merge has taken the segments.
    Abandoned,
    /// The disk cannot hold the result.
    NoRoom(Error),
    /// A file cannot be read or written.
    Disk(Error),
    /// The content of the segments is the cause.
    Content(Error),
}

impl From<TantivyError> for MergeFailure {
    fn from(error: TantivyError) -> Self {
        let is_disk = match &error {
            TantivyError::IoError(error) => error.kind() != ErrorKind::InvalidInput,
            TantivyError::OpenDirectoryError(_)
            | TantivyError::OpenReadError(_)
            | TantivyError::OpenWriteError(_) => true,
            TantivyError::DataCorruption(_) => true,
            _ => false,
        };
        if is_disk {
            MergeFailure::Disk(failed(error))
        } else {
            MergeFailure::Content(failed(error))
        }
    }
}

pub(crate) type MergeOutcome = std::result::Result<(), MergeFailure>;

/// A source as it was when its merge began.
struct Source {
    meta: SegmentMeta,
    alive: Option<AliveBitSet>,
}

impl Segments {
    /// Starts the merges that are due.
    ///
    /// # Errors
    /// Only in a simulation, where each merge runs at once: the disk has made one fail.
    pub(super) fn start_merges(self: &Arc<Self>) -> Result<()> {
        self.start_chosen(|state, idle| state.policy.choose(idle))
    }

    /// As [`Self::start_merges`], for the merge that a quiet shard makes once all others have
    /// ended.
    pub(super) fn start_quiet_merge(self: &Arc<Self>) -> Result<()> {
        self.start_chosen(|state, idle| {
            if state.merges.is_empty() {
                Vec::from_iter(state.policy.due_when_quiet(idle))
            } else {
                Vec::new()
            }
        })
    }

    fn start_chosen(
        self: &Arc<Self>,
        choose: impl FnOnce(&mut State, &[SegmentMeta]) -> Vec<Vec<SegmentId>>,
    ) -> Result<()> {
        let due: Vec<Arc<Merge>> = {
            let mut state = self.state.lock();
            if state.is_closed {
                return Ok(());
            }
            let State {
                policy, committed, ..
            } = &mut *state;
            policy.limits.prune(committed);
            let idle = state.idle_segments();
            let chosen = choose(&mut state, &idle);
            let due = chosen
                .into_iter()
                .map(|chosen| self.enlist(&mut state, &chosen, MergeClass::of_size))
                .collect();
            self.directory.merges().limit_writes(state.write_rate_max());
            due
        };

        for merge in due {
            if !simulation::is_active() {
                self.submit(merge, drop);
            } else if let Err(MergeFailure::Disk(error)) = self.run(&merge) {
                return Err(error);
            }
        }
        Ok(())
    }

    /// Whether a merge is under way, or is put off and should be looked at again.
    pub(super) fn has_merges_left(&self) -> bool {
        let mut state = self.state.lock();
        let idle = state.idle_segments();
        !state.merges.is_empty()
            || idle
                .iter()
                .any(|segment| state.policy.limits.awaits_room(segment))
            || !state.policy.due(&idle).is_empty()
    }

    /// Reserves the `chosen` segments for a merge.
    pub(super) fn enlist(
        &self,
        state: &mut State,
        chosen: &[SegmentId],
        class: impl FnOnce(u64) -> MergeClass,
    ) -> Arc<Merge> {
        let sources: Vec<SegmentMeta> = state
            .committed
            .iter()
            .filter(|segment| chosen.contains(&segment.id()))
            .cloned()
            .collect();
        let bytes = sources
            .iter()
            .map(|source| state.policy.limits.live_bytes(source))
            .sum();
        self.directory
            .merges()
            .add(merge::live_docs(&sources, chosen));
        self.directory
            .pin(chosen.iter().map(SegmentId::uuid_string));

        let sources = sources.iter().map(SegmentMeta::id).collect();
        let merge = Arc::new(Merge {
            sources,
            bytes,
            class: class(bytes),
            io: Arc::default(),
        });
        state.merges.push(Arc::clone(&merge));
        merge
    }

    /// Runs a merge on one of the node's merge threads, and gives `report` its outcome.
    pub(super) fn submit(
        self: &Arc<Self>,
        merge: Arc<Merge>,
        report: impl FnOnce(MergeOutcome) + Send + 'static,
    ) {
        let threads = self.state.lock().writers.merge_threads();
        // A merge that waits for long must not keep the files of a closed index open.
        let segments = Arc::downgrade(self);
        threads.submit(merge.class, move || {
            report(
                segments
                    .upgrade()
                    .map_or(Err(MergeFailure::Abandoned), |segments| {
                        segments.run(&merge)
                    }),
            )
        });
    }

    /// Runs a merge on this thread, cleans up after it, and starts those that are due next.
    pub(super) fn run(self: &Arc<Self>, merge: &Arc<Merge>) -> MergeOutcome {
        let index = self.state.lock().index.clone();
        let target = index.new_segment();
        let outcome =
            blocking::here(|| Ok(merge.io.enter(|| self.merge_into(merge, &index, &target))));
        let outcome = match outcome.unwrap_or_else(|panic| Err(MergeFailure::Content(panic))) {
            Err(_) if merge.io.is_abandoned() => Err(MergeFailure::Abandoned),
            Err(_) if merge.io.ran_out_of_space() => Err(MergeFailure::NoRoom(Error::DiskFull {
                reason: "a merge found no space on the disk".into(),
            })),
            other => other,
        };

        {
            let mut state = self.state.lock();
            state.merges.retain(|other| !Arc::ptr_eq(other, merge));
            match &outcome {
                Ok(()) | Err(MergeFailure::Abandoned) => {}
                Err(MergeFailure::NoRoom(error)) => {
                    state.policy.limits.note_no_room(&merge.sources, error)
                }
                Err(MergeFailure::Disk(error) | MergeFailure::Content(error)) => {
                    state.policy.limits.note_failure(&merge.sources, error)
                }
            }
            // The next opening cleans up after a closed index, whose folder may have a new owner
            // already.
            if !state.is_closed {
                self.collect_garbage(&state, &[target.id()]);
            }
        }

        let next = self.start_merges();
        outcome.and(next.map_err(MergeFailure::Disk))
    }

    fn merge_into(&self, merge: &Merge, index: &Index, target: &Segment) -> MergeOutcome {
        let (sources, has_vectors, threads) = {
            let state = self.state.lock();
            if merge.io.is_abandoned() {
                return Err(MergeFailure::Abandoned);
            }
            // A source whose documents were all deleted while the merge waited is gone.
            let present = state
                .committed
                .iter()
                .filter(|segment| merge.sources.contains(&segment.id()));
            let source = |meta: &SegmentMeta| {
                Ok(Source {
                    meta: meta.clone(),
                    alive: read_alive(&index.segment(meta.clone()))?,
                })
            };
            (
                present.map(source).collect::<tantivy::Result<Vec<_>>>()?,
                state.has_vectors,
                state.writers.merge_threads(),
            )
        };
        if sources.is_empty() {
            return Ok(());
        }
        let _room = threads
            .reserve_room(self.directory.root(), merge.bytes, &merge.io)
            .map_err(MergeFailure::NoRoom)?;
        let _running = self.directory.merges().begin();

        // Later commits may delete the delete file of a source, so its reader must not need that.
        let open = |source: &Source| {
            let without_deletes =
                index.segment(index.new_segment_meta(source.meta.id(), source.meta.max_doc()));
            SegmentReader::open_with_custom_alive_set(&without_deletes, source.alive.clone())
        };
        let readers = sources
            .iter()
            .map(open)
            .collect::<tantivy::Result<Vec<_>>>()?;
        let io = Arc::clone(&merge.io);
        let vectors = has_vectors
            .then(|| VectorsPlugin::new(move || !io.is_abandoned(), &self.graph_threshold));
        let max_doc = segment_merger::merge(&readers, target, vectors.as_ref())?;
        // Some readers give neutral values for a damaged block, and leave it to the store to void
        // the result.
        self.directory
            .damage()
            .unless_found(Ok(()))
            .map_err(MergeFailure::Disk)?;

        let merged = index.new_segment_meta(target.id(), max_doc);
        merged.untrack_temp_docstore();
        self.replace(merge, &sources, &merged)
    }

    /// Commits `merged` in place of its sources.
    fn replace(&self, merge: &Merge, sources: &[Source], merged: &SegmentMeta) -> MergeOutcome {
        let mut state = self.state.lock();
        if merge.io.is_abandoned() {
            return Err(MergeFailure::Abandoned);
        }
        state.opstamp += 1;
        let mut merged = state.with_deletes(merged, deleted_meanwhile(&state, sources)?)?;

        // It takes the place of its oldest source.
        let is_source = |segment: &SegmentMeta| merge.sources.contains(&segment.id());
        let next = state.committed.iter().filter_map(|segment| {
            if is_source(segment) {
                merged.take()
            } else {
                Some(segment.clone())
            }
        });
        let next = next.collect();
        self.publish(&mut state, next, None)
            .map_err(MergeFailure::Disk)
    }
}

/// Returns the documents of a merged segment that commits have deleted from its sources since the
/// merge began.
fn deleted_meanwhile(state: &State, sources: &[Source]) -> tantivy::Result<Vec<DocId>> {
    let mut deleted = Vec::new();
    let mut first_doc = 0;
    for Source { meta, alive } in sources {
        let new_docs = first_doc..first_doc + meta.num_docs();
        first_doc = new_docs.end;
        let Some(present) = state
            .committed
            .iter()
            .find(|segment| segment.id() == meta.id())
        else {
            deleted.extend(new_docs);
            continue;
        };
        if present.num_docs() < meta.num_docs()
            && let Some(alive_now) = read_alive(&state.index.segment(present.clone()))?
        {
            let old_docs = (0..meta.max_doc())
                .filter(|doc| alive.as_ref().is_none_or(|alive| alive.is_alive(*doc)));
            deleted.extend(
                old_docs
                    .zip(new_docs)
                    .filter(|(old, _)| alive_now.is_deleted(*old))
                    .map(|(_, new)| new),
            );
        }
    }
    Ok(deleted)
}

impl State {
    /// Returns the segments that are in no merge.
    fn idle_segments(&self) -> Vec<SegmentMeta> {
        let busy: HashSet<&SegmentId> = self
            .merges
            .iter()
            .flat_map(|merge| &merge.sources)
            .collect();
        self.committed
            .iter()
            .filter(|segment| !busy.contains(&segment.id()))
            .cloned()
            .collect()
    }

    /// Returns the bytes a second to which writes are limited, if merges have fallen behind.
    /// Waiting helps only while one is under way, so a merge that fails or has no room slows
    /// nothing. Neither does a force merge, which may take hours.
    fn write_rate_max(&mut self) -> Option<u64> {
        let (forced, background): (Vec<_>, Vec<_>) = self
            .merges
            .iter()
            .partition(|merge| merge.class == MergeClass::Forced);
        if background.is_empty() {
            self.added_at_once = 1;
            return None;
        }
        let is_forced = |segment: &SegmentMeta| {
            forced
                .iter()
                .any(|merge| merge.sources.contains(&segment.id()))
        };
        let mergeable = self
            .committed
            .iter()
            .filter(|segment| !is_forced(segment) && !self.policy.is_full_size(segment))
            .count();
        // Each commit of a parallel load adds a segment for each thread.
        let surplus =
            mergeable.checked_sub(SEGMENTS_UNSLOWED + 2 * (self.added_at_once - 1) + 1)?;
        Some(
            SLOWED_RATE_MAX
                .checked_shr(surplus as u32 / 2)
                .unwrap_or(0)
                .max(SLOWED_RATE_MIN),
        )
    }
}
