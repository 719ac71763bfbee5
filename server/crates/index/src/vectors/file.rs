//! The format of both vector files: sections of 32-bit words, a table of contents in JSON, and the
//! length of that table.

use crate::verified::LazyBytes;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::io::Write as _;
use std::ops::Range;
use tandem_common::env::fs;
use tandem_mapping::field_types::{Quantization, SpaceType};
use tantivy::directory::error::OpenReadError;
use tantivy::directory::{FileSlice, TerminatingWrite as _, WritePtr};
use tantivy::index::SegmentComponent;
use tantivy::{Segment, TantivyError};

const _: () = assert!(
    cfg!(target_endian = "little"),
    "the words of vector files are read in place"
);

/// A field's first section in this file has the vectors, then their doc ids. A second one has their
/// centroid, then their codes.
pub(super) const VECTORS: &str = "vec";
/// A section of this file is a [`super::graph::Graph`].
pub(super) const GRAPHS: &str = "hnsw";
/// Sections start at a cache line.
const ALIGNMENT: usize = 64;

/// The parameters of a field. Files carry them, so that a merge needs no mapping.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct FieldInfo {
    pub(super) field: u32,
    /// The elements per vector.
    pub(super) width: usize,
    pub(super) space: SpaceType,
    pub(super) m: usize,
    pub(super) ef_construction: usize,
    #[serde(default)]
    pub(super) encoding: Encoding,
}

/// How the vectors of a field are stored. Releases below feature level 12 read only
/// [`Encoding::Floats`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Encoding {
    #[default]
    Floats,
    /// Floats, and 1-bit codes by which a graph search skips the vectors that are clearly too far.
    Screened,
    /// Codes, which are searched, and floats, which are read only for rescoring.
    Quantized(Quantization),
    /// One byte for each element. A row is padded with zeros to whole words.
    Bytes,
}

impl FieldInfo {
    /// Returns the size of a stored vector.
    pub(super) fn row_bytes(&self) -> usize {
        if self.encoding == Encoding::Bytes {
            self.width.next_multiple_of(size_of::<u32>())
        } else {
            self.width * size_of::<f32>()
        }
    }

    /// Returns a vector as it is stored.
    pub(super) fn to_row(self, vector: &[f32]) -> Cow<'_, [u8]> {
        if self.encoding != Encoding::Bytes {
            return Cow::Borrowed(bytemuck::cast_slice(vector));
        }
        let mut row: Vec<u8> = vector.iter().map(|element| *element as i8 as u8).collect();
        row.resize(self.row_bytes(), 0);
        Cow::Owned(row)
    }

    /// The inverse of [`Self::to_row`].
    pub(super) fn to_floats(self, row: &[u8]) -> Cow<'_, [f32]> {
        match self.encoding {
            Encoding::Bytes => Cow::Owned(
                row[..self.width]
                    .iter()
                    .map(|element| f32::from(*element as i8))
                    .collect(),
            ),
            _ => Cow::Borrowed(bytemuck::cast_slice(row)),
        }
    }

    /// Returns the precision of the codes, if the field can have any.
    pub(super) fn quantization(&self) -> Option<Quantization> {
        match self.encoding {
            Encoding::Floats | Encoding::Bytes => None,
            Encoding::Screened => Some(Quantization::Bits1),
            Encoding::Quantized(quantization) => Some(quantization),
        }
    }

    /// Whether distances follow from dot products. Only those can be estimated from codes.
    pub(super) fn is_dot_based(&self) -> bool {
        matches!(
            self.space,
            SpaceType::L2 | SpaceType::Cosine | SpaceType::InnerProduct
        )
    }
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
        Ok(Self {
            file: segment.open_write(component(extension))?,
            sections: Vec::new(),
            open: 0..0,
        })
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> tantivy::Result<()> {
        self.open.end += bytes.len();
        Ok(self.file.write_all(bytes)?)
    }

    pub(super) fn end_section(&mut self, info: FieldInfo) -> tantivy::Result<()> {
        let next = self.open.end.next_multiple_of(ALIGNMENT);
        self.file
            .write_all(&[0; ALIGNMENT][..next - self.open.end])?;
        self.sections
            .push((info, std::mem::replace(&mut self.open, next..next)));
        Ok(())
    }

    pub(super) fn finish(mut self) -> tantivy::Result<()> {
        let table = serde_json::to_vec(&self.sections)?;
        self.file.write_all(&table)?;
        self.file.write_all(&(table.len() as u64).to_le_bytes())?;
        Ok(self.file.terminate()?)
    }
}

/// Returns the sections of a file without reading them, or none if it does not exist. Each can be
/// cast to words.
pub(super) fn sections(
    file: Result<FileSlice, OpenReadError>,
) -> tantivy::Result<Vec<(FieldInfo, LazyBytes)>> {
    let bytes = match file {
        Err(OpenReadError::FileDoesNotExist(_)) => return Ok(Vec::new()),
        file => LazyBytes::open(&file?)?,
    };
    let damaged = || TantivyError::InternalError("a vector file is damaged".to_owned());
    let table_bytes =
        usize::try_from(u64::from_le_bytes(bytes.read_last()?)).map_err(|_| damaged())?;
    let table_end = bytes.len() - size_of::<u64>();
    let table = bytes.read(table_end.checked_sub(table_bytes).ok_or_else(damaged)?..table_end)?;

    let section = |(info, range): (FieldInfo, Range<usize>)| {
        bytemuck::try_cast_slice::<u8, u32>(bytes.unverified().get(range.clone())?).ok()?;
        Some((info, bytes.slice(range)))
    };
    serde_json::from_slice::<Vec<_>>(table)
        .ok()
        .and_then(|table| table.into_iter().map(section).collect())
        .ok_or_else(damaged)
}

/// As [`sections`], verified whole. A merge or a graph that is built must fail at damage, because
/// no store voids what it writes.
pub(super) fn verified_sections(
    file: Result<FileSlice, OpenReadError>,
) -> tantivy::Result<Vec<(FieldInfo, LazyBytes)>> {
    sections(file)?
        .into_iter()
        .map(|(info, section)| Ok((info, section.read_all()?.into())))
        .collect()
}

/// Items of equal size in a section.
#[derive(Clone, Copy)]
pub(super) struct Items<'v> {
    bytes: &'v [u8],
    /// Set unless all of them are verified.
    lazy: Option<&'v LazyBytes>,
}

impl<'v> Items<'v> {
    pub(super) fn new(section: &'v LazyBytes) -> Self {
        Items {
            bytes: section.unverified(),
            lazy: (!section.is_verified()).then_some(section),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Returns an item. A damaged one reads as zeros, until the store voids the result: its mapped
    /// bytes could raise SIGBUS.
    #[inline]
    pub(super) fn get(&self, ordinal: u32, item_bytes: usize) -> &'v [u8] {
        /// Aligned for floats, and longer than the vector of the most dimensions.
        static ZEROS: [u32; 1 << 14] = [0; 1 << 14];
        let start = ordinal as usize * item_bytes;
        if self
            .lazy
            .is_some_and(|lazy| lazy.verify(start..start + item_bytes).is_err())
        {
            return &bytemuck::cast_slice(&ZEROS)[..item_bytes];
        }
        &self.bytes[start..][..item_bytes]
    }

    /// Starts to read an item from the disk, and does not wait for it.
    pub(super) fn will_need(&self, ordinal: u32, item_bytes: usize) {
        let start = ordinal as usize * item_bytes;
        match self.lazy {
            Some(lazy) => lazy.will_need(start..start + item_bytes),
            None => fs::will_need(&self.bytes[start..][..item_bytes]),
        }
    }
}
