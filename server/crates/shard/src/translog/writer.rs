//! Writes the newest translog file. The writer has one owner and runs on the blocking pool. No lock
//! of the write path is held while waiting for it.

use super::checkpoint::{GenerationRange, generation_path};
use super::reader::Position;
use super::record::{self, FileHeader, SyncMark};
use crate::operation::LoggedOperation;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs::{self, File};
use tandem_common::{Error, Result, SeqNo, planted};

/// The first preallocation of a file. It happens at the first write, so an empty index takes no
/// space.
const ROOM_BYTES_MIN: u64 = 64 << 10;

/// The maximum preallocation beyond what is needed. Below it, the preallocation doubles with the
/// file.
const ROOM_BYTES_MAX: u64 = 4 << 20;

/// The encoded bytes per write call, few enough to still be in the CPU cache when the file system
/// copies them.
const WRITE_BYTES: usize = 256 << 10;

/// The buffer capacity that is kept between batches. It is small because there may be many
/// translogs.
const BUFFER_KEPT_BYTES: usize = 16 << 10;

/// The newest file of the log.
pub(super) struct LogWriter {
    folder: PathBuf,
    file: File,
    range: GenerationRange,
    end: Position,
    synced_length: u64,
    /// The length of the file including preallocated space. A sync below it need not persist a new
    /// length.
    allocated: u64,
    last_indexed_offset: u64,
    broken: bool,
    /// Whether the copy is closed. Another instance may then own the file.
    closed: bool,
    buffer: Vec<u8>,
}

/// What one batch added to the file.
pub(super) struct Written {
    /// The range of the file after the batch.
    pub(super) range: GenerationRange,
    /// The new indexed positions, at which a read can start.
    pub(super) positions: Vec<(SeqNo, Position)>,
}

impl LogWriter {
    /// Durably creates an empty file.
    pub(super) fn begin(folder: &Path, range: GenerationRange) -> Result<LogWriter> {
        let header = FileHeader {
            generation: range.generation,
            first_seq_no: range.first_seq_no,
            previous_chain: range.previous_chain,
        };
        let mut file = File::create(&generation_path(folder, range.generation))?;
        file.write_all(&header.encode())?;
        file.sync_all()?;
        let end = Position {
            offset: range.length,
            chain: header.chain(),
        };
        planted!(
            LogNameNotSynced,
            folder,
            return Ok(Self::at(folder, file, range, end))
        );
        fs::sync_folder(folder)?;
        Ok(Self::at(folder, file, range, end))
    }

    /// Resumes writing a file that ends at `end` and is known to be durable up to `durable`.
    /// Anything after the end is truncated.
    pub(super) fn resume(
        folder: &Path,
        mut range: GenerationRange,
        end: Position,
        durable: u64,
    ) -> Result<LogWriter> {
        let file = File::open(&generation_path(folder, range.generation))?;
        if file.len()? != end.offset {
            file.set_len(end.offset)?;
        }

        // If an earlier sync of the tail failed, it may be only in the page cache, and no later
        // sync would write it. Writing it again makes the sync below cover it.
        let mut offset = durable;
        planted!(TailNotWrittenAgain, folder, offset = end.offset);
        while offset < end.offset {
            let left = usize::try_from(end.offset - offset).unwrap_or(usize::MAX);
            let mut bytes = vec![0; left.min(WRITE_BYTES)];
            file.read_exact_at(&mut bytes, offset)?;
            file.write_all_at(&bytes, offset)?;
            offset += bytes.len() as u64;
        }

        planted!(CutTooFar, folder, file.set_len(end.offset - 1)?);
        file.sync_all()?;
        range.length = end.offset;
        Ok(Self::at(folder, file, range, end))
    }

    fn at(folder: &Path, file: File, range: GenerationRange, end: Position) -> LogWriter {
        LogWriter {
            folder: folder.to_owned(),
            file,
            range,
            end,
            synced_length: end.offset,
            allocated: end.offset,
            last_indexed_offset: 0,
            broken: false,
            closed: false,
            buffer: Vec::new(),
        }
    }

    /// Returns the range of the file, with the length that is known to be durable.
    pub(super) fn durable_range(&self) -> GenerationRange {
        GenerationRange {
            length: self.synced_length,
            ..self.range
        }
    }

    /// Returns the length of the file.
    pub(super) fn length(&self) -> u64 {
        self.end.offset
    }

    /// Whether the file holds operations.
    pub(super) fn holds_operations(&self) -> bool {
        self.range.last_seq_no >= self.range.first_seq_no
    }

    /// Whether bytes were written that are not known to be durable.
    pub(super) fn needs_sync(&self) -> bool {
        self.synced_length < self.end.offset
    }

    /// Appends operations that directly follow the last one. Writes all of them or, on a full disk,
    /// none.
    ///
    /// # Errors
    /// [`Error::DiskFull`] leaves the file unchanged; any other error is permanent.
    pub(super) fn write(&mut self, operations: &[Arc<LoggedOperation>]) -> Result<Written> {
        self.all_or_nothing(|writer| writer.write_frames(operations))
    }

    fn write_frames(&mut self, operations: &[Arc<LoggedOperation>]) -> Result<Written> {
        let mut positions = Vec::new();
        for operation in operations {
            let offset = self.end.offset + self.buffer.len() as u64;
            if self.last_indexed_offset == 0
                || offset >= self.last_indexed_offset + super::POSITION_SPACING
            {
                positions.push((
                    operation.seq_no,
                    Position {
                        offset,
                        chain: self.end.chain,
                    },
                ));
                self.last_indexed_offset = offset;
            }
            self.end.chain = record::encode_operation(&mut self.buffer, self.end.chain, operation);
            self.range.last_seq_no = operation.seq_no;
            if self.buffer.len() >= WRITE_BYTES {
                self.write_buffer()?;
            }
        }

        self.write_buffer()?;
        self.buffer.shrink_to(BUFFER_KEPT_BYTES);
        self.range.length = self.end.offset;
        Ok(Written {
            range: self.range,
            positions,
        })
    }

    /// Appends a sync mark with the durable length and the global checkpoint. The mark is not
    /// synced, and is skipped on a full disk.
    pub(super) fn mark(&mut self, global_checkpoint: SeqNo) -> Result<()> {
        let mark = SyncMark {
            synced_length: self.synced_length,
            global_checkpoint,
        };
        let marked = self.all_or_nothing(|writer| {
            writer.end.chain = record::encode_mark(
                &mut writer.buffer,
                writer.end.chain,
                writer.range.generation,
                mark,
            );
            writer.write_buffer()
        });
        self.range.length = self.end.offset;
        match marked {
            Err(Error::DiskFull { .. }) => Ok(()),
            other => other,
        }
    }

    /// Rejects all later operations on the file.
    pub(super) fn close(&mut self) {
        self.closed = true;
    }

    /// Runs an operation on the file. Any error other than a full disk makes the writer unusable.
    pub(super) fn guarded<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        if self.closed {
            return Err(Error::ShardNotReady {
                reason: format!("the log [{}] is closed", self.file.path().display()),
            });
        }
        if self.broken {
            return Err(Error::Io {
                reason: format!(
                    "an earlier write or sync of [{}] failed",
                    self.file.path().display()
                ),
            });
        }

        // Only the outcome resets the flag, so a panic in between leaves the writer unusable.
        self.broken = true;
        let outcome = work(self);
        self.broken = !matches!(outcome, Ok(_) | Err(Error::DiskFull { .. }));
        outcome
    }

    /// Runs a write, and truncates the file to its previous length if the disk fills up.
    fn all_or_nothing<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let end = self.end;
        let range = self.range;
        let last_indexed_offset = self.last_indexed_offset;
        let outcome = work(self);
        if matches!(outcome, Err(Error::DiskFull { .. })) {
            self.buffer.clear();
            self.end = end;
            self.range = range;
            self.last_indexed_offset = last_indexed_offset;
            self.guarded(|writer| Ok(writer.file.set_len(end.offset)?))?;
            self.allocated = end.offset;
        }
        outcome
    }

    fn write_buffer(&mut self) -> Result<()> {
        self.guarded(|writer| {
            writer.preallocate(writer.end.offset + writer.buffer.len() as u64);
            Ok(writer
                .file
                .write_all_at(&writer.buffer, writer.end.offset)?)
        })?;
        self.end.offset += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Preallocates the file up to `length` and somewhat beyond.
    fn preallocate(&mut self, length: u64) {
        if length <= self.allocated {
            return;
        }
        let room = length + length.clamp(ROOM_BYTES_MIN, ROOM_BYTES_MAX);
        // If preallocation fails, on a full disk or one that does not support it, writes extend the
        // file as usual.
        self.allocated = if self.file.allocate(room).is_ok() {
            room
        } else {
            length
        };
    }

    /// Releases the unused preallocated space. No data is cut, so this need not be durable.
    pub(super) fn trim(&mut self) -> Result<()> {
        if self.allocated > self.end.offset && !self.broken && !self.closed {
            self.file.set_len(self.end.offset)?;
            self.allocated = self.end.offset;
        }
        Ok(())
    }

    /// Makes all written data durable. After a failure, all later writes and syncs are rejected.
    pub(super) fn sync(&mut self) -> Result<()> {
        self.guarded(|writer| {
            planted!(SyncSkipped, &writer.folder, return Ok(()));
            let synced = writer.file.sync_data();
            planted!(SyncRetried, &writer.folder, {
                if synced.is_err() {
                    return Ok(File::open_read(writer.file.path())?.sync_data()?);
                }
            });
            Ok(synced?)
        })?;
        self.synced_length = self.end.offset;
        Ok(())
    }

    /// Syncs this file and starts the next generation. Returns this file's range and the next
    /// writer. This file stays writable, in case the next one is not recorded.
    pub(super) fn begin_next(&mut self) -> Result<(GenerationRange, LogWriter)> {
        if self.needs_sync() {
            self.sync()?;
        }
        self.trim()?;
        let ended = self.durable_range();
        let mut number = ended.generation + 1;
        planted!(NameReused, &self.folder, number = ended.generation);
        let next = GenerationRange::empty(number, ended.last_seq_no.next(), self.end.chain);
        Ok((
            ended,
            self.guarded(|writer| LogWriter::begin(&writer.folder, next))?,
        ))
    }
}
