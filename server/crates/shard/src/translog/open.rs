//! Creates a translog, or opens an existing one by reading its files.

use super::checkpoint::{self, Checkpoint, GenerationRange};
use super::reader::{self, FrameReader, Next, Position};
use super::record::Entry;
use super::writer::LogWriter;
use super::{Generation, POSITION_SPACING, Queue, REREAD_BYTES_MAX, Translog};
use crate::operation::LoggedOperation;
use crate::seqno::Lineage;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use tandem_common::env::clock;
use tandem_common::env::fs;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, log};

impl Translog {
    /// Creates an empty translog whose first operation will be `first_seq_no`.
    pub(crate) fn create(
        folder: &Path,
        first_seq_no: SeqNo,
        lineage: Lineage,
        highest_term: PrimaryTerm,
    ) -> Result<Translog> {
        fs::create_folders(folder)?;
        let range = GenerationRange::empty(1, first_seq_no, 0);
        let writer = LogWriter::begin(folder, range)?;
        let last = range.last_seq_no;
        let log = Self::assemble(
            folder,
            writer,
            vec![Generation {
                range,
                positions: Vec::new(),
                closed_at: clock::now(),
            }],
            lineage,
            last,
        );
        {
            let mut queue = log.queue.lock();
            queue.highest_term = highest_term;
            queue.global_checkpoint = last;
        }
        log.store_checkpoint()?;
        Ok(log)
    }

    fn assemble(
        folder: &Path,
        writer: LogWriter,
        generations: Vec<Generation>,
        lineage: Lineage,
        last: SeqNo,
    ) -> Translog {
        let queue = Queue {
            pending: Vec::new(),
            tail: VecDeque::new(),
            tail_bytes: 0,
            written: last,
            max_seq_no: last,
            generations: generations.into(),
            lineage,
            highest_term: PrimaryTerm(0),
            stored_term: PrimaryTerm(0),
            matched_term: None,
            global_checkpoint: SeqNo::NONE,
        };
        Translog {
            folder: folder.to_owned(),
            queue: Mutex::new(queue),
            writer: Mutex::new(writer),
            doomed: Mutex::default(),
            syncs: AtomicU64::new(0),
            cuts: AtomicU64::new(0),
        }
    }

    /// Whether a folder contains a translog.
    pub(crate) fn exists(folder: &Path) -> bool {
        fs::exists(&checkpoint::path(folder))
    }

    /// Hard-links a finished translog from `from` into `to`, which must not have one. Writes the
    /// checkpoint last, because a translog exists only once its checkpoint does. `from` can then be
    /// deleted. Blocking.
    pub(crate) fn move_files(from: &Path, to: &Path) -> Result<()> {
        let path = checkpoint::path(from);
        let checkpoint = checkpoint::read(from)?.ok_or_else(|| Error::Corrupt {
            reason: format!("[{}] is missing", path.display()),
        })?;
        fs::create_folders(to)?;
        for range in &checkpoint.generations {
            fs::hard_link(
                &checkpoint::generation_path(from, range.generation),
                &checkpoint::generation_path(to, range.generation),
            )?;
        }
        fs::sync_folder(to)?;
        checkpoint::write(to, &checkpoint)
    }

    /// Opens a translog. Truncates a torn tail, and fails on damage before it. Calls `visit`, in
    /// order, with the recent operations up to `applied` and with all later ones.
    ///
    /// # Errors
    /// [`Error::Corrupt`] with file and offset.
    pub(crate) fn open(
        folder: &Path,
        applied: SeqNo,
        mut visit: impl FnMut(LoggedOperation),
    ) -> Result<Translog> {
        let path = checkpoint::path(folder);
        let checkpoint = checkpoint::read(folder)?.ok_or_else(|| Error::Corrupt {
            reason: format!("[{}] is missing", path.display()),
        })?;
        Self::remove_unreferenced_files(folder, &checkpoint)?;

        let mut lineage = checkpoint.lineage.clone();
        let mut global = checkpoint.global_checkpoint;
        let mut generations: VecDeque<Generation> = VecDeque::new();
        let mut end = None;
        let mut durable = 0;
        let newer_bytes = |at: usize| {
            checkpoint
                .generations
                .iter()
                .skip(at)
                .map(|range| range.length)
                .sum::<u64>()
        };
        for (number, range) in checkpoint.generations.iter().enumerate() {
            let newest = number + 1 == checkpoint.generations.len();
            let mut generation = Generation {
                range: *range,
                positions: Vec::new(),
                closed_at: clock::now(),
            };
            // An older file that is fully indexed is read only if it is recent enough to restore
            // tombstones from.
            if newest || range.last_seq_no > applied || newer_bytes(number) <= REREAD_BYTES_MAX {
                let stop;
                (stop, durable) = Self::scan(
                    folder,
                    &mut generation,
                    newest,
                    &mut global,
                    &mut |operation: LoggedOperation| {
                        lineage.record_if_newer(&operation);
                        visit(operation);
                    },
                )?;
                end = Some(stop);
            }
            generations.push_back(generation);
        }

        let (Some(newest), Some(end)) = (generations.back_mut(), end) else {
            return Err(Error::Corrupt {
                reason: format!("[{}] names no file", path.display()),
            });
        };

        // The index holds only durable operations, so a translog that ends below it has lost some.
        let last = newest.range.last_seq_no;
        if last < applied {
            let detail = format!("the log ends at [{last}], below the index at [{applied}]");
            return Err(reader::corrupt(
                &checkpoint::generation_path(folder, newest.range.generation),
                end.offset,
                &detail,
            ));
        }
        lineage.truncate(last);

        let writer = LogWriter::resume(folder, newest.range, end, durable)?;
        let log = Self::assemble(folder, writer, generations.into(), lineage, last);
        {
            let mut queue = log.queue.lock();
            queue.highest_term = checkpoint.highest_term;
            queue.stored_term = checkpoint.highest_term;
            queue.matched_term = checkpoint.matched_term;
            queue.global_checkpoint = global.min(last);
        }
        Ok(log)
    }

    /// Deletes translog files that the checkpoint does not list. They were created or trimmed just
    /// before a crash.
    fn remove_unreferenced_files(folder: &Path, checkpoint: &Checkpoint) -> Result<()> {
        for name in fs::list(folder)? {
            let Some(generation) = checkpoint::generation_of(&name) else {
                continue;
            };
            if !checkpoint
                .generations
                .iter()
                .any(|range| range.generation == generation)
            {
                fs::remove_file(&folder.join(name))?;
            }
        }
        Ok(())
    }

    /// Reads one file to its end, or the newest file to its last valid frame. Returns the end
    /// position and the length that is known to be durable.
    fn scan(
        folder: &Path,
        generation: &mut Generation,
        newest: bool,
        global: &mut SeqNo,
        visit: &mut dyn FnMut(LoggedOperation),
    ) -> Result<(Position, u64)> {
        let mut reader = FrameReader::open(folder, &generation.range)?;
        let mut durable = generation.range.length;
        let mut expected = generation.range.first_seq_no;
        let recorded_last = generation.range.last_seq_no;
        if reader.end() < durable {
            return Err(reader::corrupt(
                &checkpoint::generation_path(folder, generation.range.generation),
                reader.end(),
                &format!("the file ends before its durable length [{durable}]"),
            ));
        }

        if !newest {
            // Any bytes past this length were discarded when the translog rolled.
            reader.limit(durable);
        }

        let broken =
            loop {
                let position = reader.position();
                match reader.next()? {
                    Next::End => break None,
                    Next::Broken(detail) => break Some(detail),
                    Next::Entry(Entry::Mark(mark)) => {
                        durable = durable.max(mark.synced_length);
                        *global = (*global).max(mark.global_checkpoint);
                    }
                    Next::Entry(Entry::Operation(operation)) => {
                        if operation.seq_no != expected {
                            return Err(reader.corrupt(&format!(
                                "expected operation [{expected}], found [{}]",
                                operation.seq_no
                            )));
                        }
                        if generation.positions.last().is_none_or(|(_, last)| {
                            position.offset >= last.offset + POSITION_SPACING
                        }) {
                            generation.positions.push((operation.seq_no, position));
                        }
                        expected = expected.next();
                        visit(operation);
                    }
                }
            };

        // A broken frame is a torn tail only in the newest file, beyond all that is known to be
        // synced. Anywhere else it is corruption.
        let position = reader.position();
        if let Some(detail) = broken {
            if position.offset < durable
                || !newest
                || reader.highest_mark_after()? > position.offset
            {
                return Err(reader.corrupt(detail));
            }
            if !reader.at_preallocated_space() {
                log::info!(
                    generation = generation.range.generation,
                    offset = position.offset,
                    detail,
                    "truncating a torn translog tail"
                );
            }
        }

        generation.range.last_seq_no = SeqNo(expected.0 - 1);
        generation.range.length = position.offset;
        if !newest && generation.range.last_seq_no != recorded_last {
            return Err(reader.corrupt(&format!("operations up to [{recorded_last}] are missing")));
        }
        Ok((position, durable))
    }
}
