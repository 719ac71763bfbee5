//! Reads operations by sequence number, from the in-memory tail or from the file that holds them.

use super::checkpoint::GenerationRange;
use super::reader::{FrameReader, Next, Position};
use super::record::Entry;
use super::{POSITION_SPACING, Translog};
use crate::operation::LoggedOperation;
use std::sync::Arc;
use tandem_common::{Error, Result, SeqNo};

/// How many operations a read takes from the memory tail at once.
const TAIL_STEP: usize = 1024;

enum Source {
    None,
    Memory(Vec<Arc<LoggedOperation>>),
    File(GenerationRange, Option<Position>),
}

impl Translog {
    /// Reads the operations from `from` to `to`, up to about `bytes_max`, but at least one if there
    /// is any. Blocking.
    ///
    /// # Errors
    /// [`Error::HistoryNotAvailable`] if `from` is no longer retained; [`Error::Corrupt`].
    pub(crate) fn read(
        &self,
        from: SeqNo,
        to: SeqNo,
        bytes_max: usize,
    ) -> Result<Vec<Arc<LoggedOperation>>> {
        let mut found = Vec::new();
        let mut bytes = 0;
        let mut next = from;
        while next <= to && (found.is_empty() || bytes < bytes_max) {
            let source = self.source_of(next)?;
            let before = found.len();
            match source {
                Source::None => break,
                Source::Memory(operations) => {
                    for operation in operations {
                        if operation.seq_no > to
                            || (!found.is_empty() && bytes + operation.bytes() > bytes_max)
                        {
                            return Ok(found);
                        }
                        bytes += operation.bytes();
                        found.push(operation);
                    }
                }
                Source::File(range, position) => {
                    let mut is_full = false;
                    let read = self.read_file(
                        &range,
                        position,
                        (next, to),
                        bytes_max - bytes,
                        &mut |operation: LoggedOperation| {
                            is_full = !found.is_empty() && bytes + operation.bytes() > bytes_max;
                            if !is_full {
                                bytes += operation.bytes();
                                found.push(Arc::new(operation));
                            }
                            !is_full && bytes < bytes_max
                        },
                    );
                    if let Err(error) = read {
                        // The file may have been dropped between looking it up and opening it.
                        let lowest = self.lowest();
                        return Err(if next < lowest {
                            Error::HistoryNotAvailable {
                                from: next.0,
                                lowest: lowest.0,
                            }
                        } else {
                            error
                        });
                    }
                    if is_full || bytes >= bytes_max {
                        break;
                    }
                }
            }

            if found.len() == before {
                break;
            }
            next = found
                .last()
                .map_or(next, |operation| operation.seq_no.next());
        }

        Ok(found)
    }

    /// Like [`Self::read`] up to the end of the log, when `from` is in memory; never blocks.
    pub(crate) fn read_memory(
        &self,
        from: SeqNo,
        bytes_max: usize,
    ) -> Option<Vec<Arc<LoggedOperation>>> {
        let queue = self.queue.lock();
        let first = queue
            .tail
            .front()
            .map(|operation| operation.seq_no)
            .filter(|first| from >= *first)?;
        let skip = usize::try_from(from.0 - first.0).unwrap_or(usize::MAX);
        let mut found: Vec<Arc<LoggedOperation>> = Vec::new();
        let mut bytes = 0;
        // Copy at most `TAIL_STEP` operations, so that the lock is held briefly.
        for operation in queue.tail.iter().skip(skip).take(TAIL_STEP) {
            if !found.is_empty() && bytes + operation.bytes() > bytes_max {
                break;
            }
            bytes += operation.bytes();
            found.push(operation.clone());
        }
        Some(found)
    }

    fn source_of(&self, seq_no: SeqNo) -> Result<Source> {
        let queue = self.queue.lock();
        if seq_no > queue.max_seq_no {
            return Ok(Source::None);
        }

        if let Some(first) = queue.tail.front().map(|operation| operation.seq_no)
            && seq_no >= first
        {
            let skip = usize::try_from(seq_no.0 - first.0).unwrap_or(usize::MAX);
            // Copy at most `TAIL_STEP` operations at a time, so that the lock is held briefly.
            return Ok(Source::Memory(
                queue
                    .tail
                    .iter()
                    .skip(skip)
                    .take(TAIL_STEP)
                    .cloned()
                    .collect(),
            ));
        }

        let lowest = queue
            .generations
            .front()
            .map_or(SeqNo(0), |oldest| oldest.range.first_seq_no);
        let generation = queue
            .generations
            .iter()
            .rev()
            .find(|generation| generation.range.first_seq_no <= seq_no);
        let Some(generation) = generation else {
            return Err(Error::HistoryNotAvailable {
                from: seq_no.0,
                lowest: lowest.0,
            });
        };
        Ok(Source::File(
            generation.range,
            generation.position_before(seq_no),
        ))
    }

    /// Passes operations of one file to `take` until that returns false. About `bytes_wanted` are
    /// expected.
    ///
    /// Opening does not read older files, so their positions are unknown. They are recorded on the
    /// way, or every batch of a follower that catches up would read its file from the start.
    fn read_file(
        &self,
        range: &GenerationRange,
        position: Option<Position>,
        (from, to): (SeqNo, SeqNo),
        bytes_wanted: usize,
        take: &mut dyn FnMut(LoggedOperation) -> bool,
    ) -> Result<()> {
        let mut reader = FrameReader::open(&self.folder, range)?;
        reader.limit(range.length);
        reader.read_in_chunks_of(bytes_wanted.saturating_add(POSITION_SPACING as usize));
        if let Some(position) = position {
            reader.seek(position);
        }

        let mut passed = Vec::new();
        let mut last_indexed_offset = reader.position().offset;
        loop {
            let position = reader.position();
            let operation = match reader.next()? {
                Next::End => break,
                Next::Broken(detail) => return Err(reader.corrupt(detail)),
                Next::Entry(Entry::Mark(_)) => continue,
                Next::Entry(Entry::Operation(operation)) => operation,
            };
            if position.offset >= last_indexed_offset + POSITION_SPACING {
                passed.push((operation.seq_no, position));
                last_indexed_offset = position.offset;
            }
            if operation.seq_no > to || (operation.seq_no >= from && !take(operation)) {
                break;
            }
        }

        self.add_positions(range, passed);
        Ok(())
    }

    /// Adds the positions that lie beyond the known ones. The writer records those of the newest
    /// file, and a truncation changes `range`.
    fn add_positions(&self, range: &GenerationRange, passed: Vec<(SeqNo, Position)>) {
        let mut queue = self.queue.lock();
        let Some(generation) = queue
            .generations
            .iter_mut()
            .rev()
            .skip(1)
            .find(|generation| generation.range == *range)
        else {
            return;
        };
        let last = generation.positions.last().map(|(seq_no, _)| *seq_no);
        generation.positions.extend(
            passed
                .into_iter()
                .filter(|(seq_no, _)| Some(*seq_no) > last),
        );
    }
}
