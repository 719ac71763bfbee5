//! Reads a translog file frame by frame, and verifies the checksum chain.

use super::checkpoint::{GenerationRange, generation_path};
use super::record::{self, Entry, FILE_HEADER, FRAME_HEADER, FileHeader, RECORD_BYTES_MAX};
use bytes::{Buf as _, Bytes};
use std::path::Path;
use tandem_common::env::fs::File;
use tandem_common::{Error, Result, planted};

/// Files are read in pieces of this size.
const CHUNK_BYTES: usize = 1 << 20;

/// The offset of a frame in a file, and the chained checksum before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) offset: u64,
    pub(super) chain: u32,
}

/// The result of reading the next frame.
pub(super) enum Next {
    Entry(Entry),
    /// The end, exactly after a frame.
    End,
    /// Bytes that are not a valid frame of this chain, with the reason.
    Broken(&'static str),
}

/// Reads the frames of one file in order.
pub(super) struct FrameReader {
    file: File,
    generation: u64,
    at: Position,
    end: u64,
    buffer: Bytes,
    chunk_bytes: usize,
}

impl FrameReader {
    /// Opens a file and checks its header against its entry in the checkpoint.
    pub(super) fn open(folder: &Path, range: &GenerationRange) -> Result<FrameReader> {
        let path = generation_path(folder, range.generation);
        let file = File::open_read(&path)?;
        let end = file.len()?;
        let mut bytes = [0; FILE_HEADER];
        if end < FILE_HEADER as u64 {
            return Err(corrupt(&path, end, "the file is too short"));
        }
        file.read_exact_at(&mut bytes, 0)?;

        let (header, chain) =
            FileHeader::decode(&bytes).ok_or_else(|| corrupt(&path, 0, "the header is damaged"))?;
        if header.generation != range.generation
            || header.first_seq_no != range.first_seq_no
            || header.previous_chain != range.previous_chain
        {
            return Err(corrupt(&path, 0, "the header is that of another file"));
        }

        let at = Position {
            offset: FILE_HEADER as u64,
            chain,
        };
        Ok(FrameReader {
            file,
            generation: range.generation,
            at,
            end,
            buffer: Bytes::new(),
            chunk_bytes: CHUNK_BYTES,
        })
    }

    /// Continues from a position that was read or written before.
    pub(super) fn seek(&mut self, position: Position) {
        self.at = position;
        self.buffer = Bytes::new();
    }

    /// Reads no further than `end`.
    pub(super) fn limit(&mut self, end: u64) {
        self.end = self.end.min(end);
    }

    /// Reads smaller pieces than usual, for a caller that needs only about this many bytes.
    pub(super) fn read_in_chunks_of(&mut self, bytes: usize) {
        self.chunk_bytes = bytes.min(CHUNK_BYTES);
    }

    /// Where the next frame starts.
    pub(super) fn position(&self) -> Position {
        self.at
    }

    /// The length of the file, or the limit.
    pub(super) fn end(&self) -> u64 {
        self.end
    }

    /// Buffers at least `needed` bytes. Returns false if the file ends first.
    fn fill(&mut self, needed: usize) -> Result<bool> {
        if self.buffer.len() >= needed {
            return Ok(true);
        }
        let left = usize::try_from(self.end.saturating_sub(self.at.offset)).unwrap_or(usize::MAX);
        if left < needed {
            return Ok(false);
        }
        let mut bytes = vec![0; needed.max(self.chunk_bytes).min(left)];
        self.file.read_exact_at(&mut bytes, self.at.offset)?;
        self.buffer = bytes.into();
        Ok(true)
    }

    /// The next frame.
    pub(super) fn next(&mut self) -> Result<Next> {
        if self.at.offset >= self.end {
            return Ok(Next::End);
        }

        if !self.fill(FRAME_HEADER)? {
            return Ok(Next::Broken("the frame header is cut off"));
        }
        let mut head = self.buffer.slice(..FRAME_HEADER);
        let length = head.get_u32_le() as usize;
        let crc = head.get_u32_le();
        if length == 0 || length > RECORD_BYTES_MAX {
            return Ok(Next::Broken("the record length is impossible"));
        }

        if !self.fill(FRAME_HEADER + length)? {
            return Ok(Next::Broken("the record is cut off"));
        }
        let payload = self.buffer.slice(FRAME_HEADER..FRAME_HEADER + length);
        let mut is_intact = record::chained(self.at.chain, &payload) == crc;
        planted!(LogChecksumSkipped, self.file.path(), is_intact = true);
        if !is_intact {
            return Ok(Next::Broken("the checksum does not match"));
        }

        let Some(entry) = record::decode(self.generation, payload) else {
            return Ok(Next::Broken("the record cannot be read"));
        };
        self.buffer.advance(FRAME_HEADER + length);
        self.at = Position {
            offset: self.at.offset + (FRAME_HEADER + length) as u64,
            chain: crc,
        };
        Ok(Next::Entry(entry))
    }

    /// Whether the bytes here are the zeros of preallocated space.
    pub(super) fn at_preallocated_space(&self) -> bool {
        self.buffer.iter().take(FRAME_HEADER).all(|byte| *byte == 0)
    }

    /// Returns the highest durable length recorded by any sync mark between here and the end of the
    /// file.
    pub(super) fn highest_mark_after(&self) -> Result<u64> {
        let mut highest = 0;
        let mut offset = self.at.offset;
        while offset < self.end {
            let left = usize::try_from(self.end - offset).unwrap_or(usize::MAX);
            let mut bytes = vec![0; left.min(CHUNK_BYTES + record::MARK_PAYLOAD)];
            self.file.read_exact_at(&mut bytes, offset)?;
            highest = record::find_marks(self.generation, &bytes)
                .map(|mark| mark.synced_length)
                .max()
                .unwrap_or(0)
                .max(highest);
            offset += CHUNK_BYTES as u64;
        }
        Ok(highest)
    }

    /// The error for corruption at the current position.
    pub(super) fn corrupt(&self, detail: &str) -> Error {
        corrupt(self.file.path(), self.at.offset, detail)
    }
}

pub(super) fn corrupt(path: &Path, offset: u64, detail: &str) -> Error {
    Error::Corrupt {
        reason: format!(
            "translog [{}] is damaged at offset [{offset}]: {detail}",
            path.display()
        ),
    }
}
