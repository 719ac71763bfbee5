//! The format of both vector files: one section of 32-bit words per field, a table of contents in JSON, and the length of that table.

use serde::{Deserialize, Serialize};
use std::io::Write as _;
use std::ops::Range;
use tandem_mapping::field_types::SpaceType;
use tantivy::directory::error::OpenReadError;
use tantivy::directory::{FileSlice, OwnedBytes, TerminatingWrite as _, WritePtr};
use tantivy::index::SegmentComponent;
use tantivy::{Segment, TantivyError};

const _: () = assert!(cfg!(target_endian = "little"), "the words of vector files are read in place");

/// A section of this file has the vectors, then their doc ids.
pub(super) const VECTORS: &str = "vec";
/// A section of this file is a [`super::graph::Graph`].
pub(super) const GRAPHS: &str = "hnsw";
/// Sections start at a cache line.
const ALIGNMENT: usize = 64;

/// The parameters of a field. Files carry them, so that a merge needs no mapping.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct FieldInfo {
    pub(super) field: u32,
    /// The floats per vector.
    pub(super) width: usize,
    pub(super) space: SpaceType,
    pub(super) m: usize,
    pub(super) ef_construction: usize,
}

pub(super) fn component(extension: &str) -> SegmentComponent {
    SegmentComponent::Custom(extension.to_owned())
}

pub(super) struct SectionWriter {
    file: WritePtr,
    sections: Vec<(FieldInfo, Range<usize>)>,
    open: Range<usize>,
}

impl SectionWriter {
    pub(super) fn create(segment: &Segment, extension: &str) -> tantivy::Result<Self> {
        Ok(Self { file: segment.open_write(component(extension))?, sections: Vec::new(), open: 0..0 })
    }

    pub(super) fn write(&mut self, words: &[u32]) -> tantivy::Result<()> {
        self.open.end += size_of_val(words);
        Ok(self.file.write_all(bytemuck::cast_slice(words))?)
    }

    pub(super) fn end_section(&mut self, info: FieldInfo) -> tantivy::Result<()> {
        let next = self.open.end.next_multiple_of(ALIGNMENT);
        self.file.write_all(&[0; ALIGNMENT][..next - self.open.end])?;
        self.sections.push((info, std::mem::replace(&mut self.open, next..next)));
        Ok(())
    }

    pub(super) fn finish(mut self) -> tantivy::Result<()> {
        let table = serde_json::to_vec(&self.sections)?;
        self.file.write_all(&table)?;
        self.file.write_all(&(table.len() as u64).to_le_bytes())?;
        Ok(self.file.terminate()?)
    }
}

/// Returns the sections of a file, or none if it does not exist. Each can be cast to words.
pub(super) fn sections(file: Result<FileSlice, OpenReadError>) -> tantivy::Result<Vec<(FieldInfo, OwnedBytes)>> {
    let bytes = match file {
        Err(OpenReadError::FileDoesNotExist(_)) => return Ok(Vec::new()),
        file => file?.read_bytes()?,
    };
    split(&bytes).ok_or_else(|| TantivyError::InternalError("a vector file is damaged".to_owned()))
}

fn split(bytes: &OwnedBytes) -> Option<Vec<(FieldInfo, OwnedBytes)>> {
    let (front, length) = bytes.split_last_chunk()?;
    let table = &front[front.len().checked_sub(usize::try_from(u64::from_le_bytes(*length)).ok()?)?..];
    let section = |(info, range): (FieldInfo, Range<usize>)| {
        bytemuck::try_cast_slice::<u8, u32>(bytes.get(range.clone())?).ok()?;
        Some((info, bytes.slice(range)))
    };
    serde_json::from_slice::<Vec<_>>(table).ok()?.into_iter().map(section).collect()
}
