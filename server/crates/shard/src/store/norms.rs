//! Field norms of segments that are older than some of the fields.
//!
//! The schema only grows. A segment written before a text field existed has no norms for it, and
//! tantivy then refuses to merge the segment with newer ones. Its norms file is therefore read as
//! if it had zeros for that field. The file on disk is unchanged, and the zeros take memory only
//! while they are read.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use tandem_index::vint::{put_number, take_number};
use tantivy::HasLen;
use tantivy::directory::{FileHandle, FileSlice, OwnedBytes};

/// Returns the norms file of a segment, padded with zeros for each `normed` field that it lacks.
pub(crate) fn padded(
    path: &Path,
    file: Arc<dyn FileHandle>,
    normed: &[u32],
    meta: &[u8],
) -> io::Result<Arc<dyn FileHandle>> {
    let damaged = || {
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("field norms [{}] are damaged", path.display()),
        )
    };
    let parts = Parts::read(&*file).ok_or_else(damaged)?;
    let missing: Vec<u32> = normed
        .iter()
        .copied()
        .filter(|field| !parts.fields.iter().any(|(present, _)| present == field))
        .collect();
    if missing.is_empty() {
        return Ok(file);
    }
    // A segment that is in no commit yet was written with the current schema and needs no padding.
    let stem = path
        .file_stem()
        .map(|stem| stem.to_string_lossy().into_owned())
        .unwrap_or_default();
    let segments = super::directory::segments_of(meta).map_err(io::Error::other)?;
    let Some(segment) = segments.iter().find(|segment| segment.stem() == stem) else {
        return Ok(file);
    };
    let max_doc = segment.max_doc as usize;
    let front = FileSlice::new(file).slice_to(parts.data_end);
    let tail = parts.tail_with(&missing, max_doc);
    Ok(Arc::new(PaddedNorms {
        front,
        zeros: max_doc * missing.len(),
        tail: OwnedBytes::new(tail),
    }))
}

/// The layout of a tantivy composite file: per-field data, table of contents, footer.
struct Parts {
    data_end: usize,
    /// (field, start offset), in file order.
    fields: Vec<(u32, u64)>,
    footer: OwnedBytes,
}

impl Parts {
    fn read(file: &dyn FileHandle) -> Option<Parts> {
        // The footer and the table are each followed by their length.
        let part_before = |length_at: usize| {
            let length = u32::from_le_bytes(
                *file
                    .read_bytes(length_at..length_at + 4)
                    .ok()?
                    .first_chunk()?,
            );
            Some(length_at.checked_sub(length as usize)?..length_at)
        };
        let footer_start = part_before(file.len().checked_sub(8)?)?.start;
        let table = part_before(footer_start.checked_sub(4)?)?;
        let data_end = table.start;
        let table = file.read_bytes(table).ok()?;
        let mut table = table.as_slice();
        let count = take_number(&mut table)?;
        let mut fields = Vec::new();
        let mut offset = 0u64;
        for _ in 0..count {
            offset = offset.checked_add(take_number(&mut table)?)?;
            let (field, rest) = table.split_first_chunk::<4>()?;
            table = rest;
            // The index within the field; norms have one array per field.
            take_number(&mut table)?;
            fields.push((u32::from_le_bytes(*field), offset));
        }
        Some(Parts {
            data_end,
            fields,
            footer: file.read_bytes(footer_start..file.len()).ok()?,
        })
    }

    /// Returns the table of contents with the missing fields appended, followed by the unchanged
    /// footer.
    fn tail_with(&self, missing: &[u32], max_doc: usize) -> Vec<u8> {
        let mut all = self.fields.clone();
        all.extend(
            missing
                .iter()
                .enumerate()
                .map(|(at, field)| (*field, (self.data_end + at * max_doc) as u64)),
        );
        let mut table = Vec::new();
        put_number(&mut table, all.len() as u64);
        let mut before = 0;
        for (field, offset) in all {
            put_number(&mut table, offset - before);
            table.extend_from_slice(&field.to_le_bytes());
            put_number(&mut table, 0);
            before = offset;
        }
        let length = u32::try_from(table.len()).unwrap_or(u32::MAX);
        table.extend_from_slice(&length.to_le_bytes());
        table.extend_from_slice(&self.footer);
        table
    }
}

/// A virtual file: the original data, then zeros, then a table of contents that covers both.
#[derive(Debug)]
struct PaddedNorms {
    front: FileSlice,
    zeros: usize,
    tail: OwnedBytes,
}

impl HasLen for PaddedNorms {
    fn len(&self) -> usize {
        self.front.len() + self.zeros + self.tail.len()
    }
}

impl FileHandle for PaddedNorms {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        let zeros_end = self.front.len() + self.zeros;
        if range.start > range.end || range.end > self.len() {
            return Err(io::Error::new(
                io::ErrorKind::UnexpectedEof,
                "field norms are read beyond their end",
            ));
        }
        if range.end <= self.front.len() {
            return self.front.read_bytes_slice(range);
        }
        if range.start >= zeros_end {
            return Ok(self
                .tail
                .slice(range.start - zeros_end..range.end - zeros_end));
        }
        let mut bytes = vec![0; range.len()];
        let mut copy = |part: &OwnedBytes, at: usize| {
            let start = range.start.max(at);
            let end = range.end.min(at + part.len());
            if start < end
                && let (Some(to), Some(from)) = (
                    bytes.get_mut(start - range.start..end - range.start),
                    part.get(start - at..end - at),
                )
            {
                to.copy_from_slice(from);
            }
        };
        if range.start < self.front.len() {
            copy(
                &self.front.slice_from(range.start).read_bytes()?,
                range.start,
            );
        }
        copy(&self.tail, zeros_end);
        Ok(OwnedBytes::new(bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn arbitrary_bytes_never_panic_the_reader(bytes in proptest::collection::vec(any::<u8>(), 0..80)) {
            let _ = Parts::read(&OwnedBytes::new(bytes));
        }
    }

    #[test]
    fn a_read_across_all_parts_gives_the_bytes_in_order() {
        let norms = PaddedNorms {
            front: FileSlice::from(vec![1, 2, 3]),
            zeros: 2,
            tail: OwnedBytes::new(vec![4, 5]),
        };
        assert_eq!(norms.len(), 7);
        for start in 0..7 {
            for end in start..=7 {
                let expected = [1, 2, 3, 0, 0, 4, 5].get(start..end).unwrap().to_vec();
                assert_eq!(
                    norms.read_bytes(start..end).unwrap().as_slice(),
                    expected,
                    "{start}..{end}"
                );
            }
        }
        assert!(norms.read_bytes(3..8).is_err());
    }
}
