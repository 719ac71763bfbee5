//! Keeps the text of vectors out of the doc store and off the network, by printing it again from
//! the floats.
//!
//! - *What it is*: a lossless compression of `_source`. In a segment, a packed source points into
//!   the vector file. In a message to another node, it holds the floats.
//! - **Invariants**: a vector is cut out only after its text has been restored from the floats,
//!   byte for byte. So the translog, digests and the archive never depend on whether a copy packs.
//!   Only [`round_vectors`] changes a document, before it is sequenced.
//! - *How it fails*: a vector that is missing, or whose text has another checksum, is
//!   `Error::Corrupt`.
//! - *How it is tested*: against the output of clients in `tests.rs`; merges, followers and resyncs
//!   by the cluster tests.

mod arrays;
mod notation;
mod packed;
#[cfg(test)]
mod tests;

pub use packed::is_packed;

use crate::columns::SegmentView;
use crate::index_document::{IndexDocument, IndexValue};
use crate::schema::ShardSchema;
use crate::vint::{put_number, take_number};
use arrays::VectorArray;
use bytes::Bytes;
use notation::{Notation, Style};
use packed::{Packer, damaged};
use std::collections::BTreeMap;
use tandem_common::{Result, budget};
use tandem_mapping::Mapping;
use tandem_mapping::field_types::VectorDataType;
use tantivy::DocId;
use tantivy::schema::Field;

/// Cuts the vectors out of the source that the result of [`ShardSchema::documents`] stores, if the
/// index has compact vectors.
///
/// The reference to a vector is its field, and how far its document precedes the root. Merges
/// change neither.
pub fn pack_stored(schema: &ShardSchema, source: &[u8], documents: &mut [IndexDocument]) {
    if !schema.mapping().compact_vectors() {
        return;
    }
    let mut packer = Packer::new(source);
    // The nested documents of one path are in the order of the source.
    let mut unvisited = BTreeMap::new();
    for array in arrays::find(schema.mapping(), source) {
        let Some(field) = schema.leaf_field(array.leaf) else {
            continue;
        };
        let candidates = unvisited.entry(field).or_insert(0..documents.len());
        let Some(floats) =
            candidates.find_map(|position| indexed_floats(&documents[position], field, &array))
        else {
            continue;
        };
        let mut reference = Vec::new();
        put_number(&mut reference, field.field_id().into());
        put_number(&mut reference, (documents.len() - candidates.start) as u64);
        packer.cut(&array, &floats, &reference);
    }
    if let Some((packed, root)) = packer.finish().zip(documents.last_mut()) {
        root.set_source(schema.source(), packed.into());
    }
}

/// Returns the vector of a document as the vector file will return it.
fn indexed_floats(
    document: &IndexDocument,
    field: Field,
    array: &VectorArray<'_>,
) -> Option<Vec<f32>> {
    let (_, values) = document.fields().find(|(other, _)| *other == field)?;
    let mut floats = Vec::with_capacity(2 * values.len());
    for (_, value) in values {
        let IndexValue::Unsigned(pair) = value else {
            return None;
        };
        floats.extend([*pair as u32, (*pair >> 32) as u32].map(f32::from_bits));
    }
    floats.truncate(array.numbers.len());
    // A byte has no negative zero, so the file may return either.
    if array.data_type != VectorDataType::Float
        && floats
            .iter()
            .any(|float| f32::from(*float as i8).to_bits() != float.to_bits())
    {
        floats.clear();
    }
    Some(floats)
}

/// Restores the packed source of the document `root`. The vectors of a field that is not wanted
/// become empty arrays, and are not read.
pub(crate) fn unpack_stored(
    source: &[u8],
    view: &SegmentView,
    root: DocId,
    is_wanted: &dyn Fn(Field) -> bool,
) -> Result<Vec<u8>> {
    packed::unpack(source, &|mut reference, layout, text| {
        let mut next_number = || {
            take_number(&mut reference)
                .and_then(|number| u32::try_from(number).ok())
                .ok_or_else(damaged)
        };
        let field = Field::from_field_id(next_number()?);
        let doc = root.checked_sub(next_number()?).ok_or_else(damaged)?;
        if !is_wanted(field) {
            return Ok(());
        }
        view.read_vector(field, doc)?
            .and_then(|floats| packed::print(layout, &floats, text))
            .ok_or_else(damaged)
    })
}

/// Replaces the text of float vectors by the floats, for a message. Returns `None` if the source
/// stays as it is.
pub fn pack_inline(mapping: &Mapping, source: &[u8]) -> Option<Bytes> {
    let mut packer = Packer::new(source);
    for array in arrays::find(mapping, source)
        .iter()
        .filter(|array| array.data_type == VectorDataType::Float)
    {
        if let Some(floats) = array.parse() {
            packer.cut(array, &floats, bytemuck::cast_slice(&floats));
        }
    }
    packer.finish().map(Bytes::from)
}

/// Restores the result of [`pack_inline`].
///
/// # Errors
/// It is damaged.
pub fn unpack_inline(source: &[u8]) -> Result<Bytes> {
    let restored = packed::unpack(source, &|reference, layout, text| {
        let floats: Vec<f32> = reference
            .as_chunks::<4>()
            .0
            .iter()
            .map(|bytes| f32::from_le_bytes(*bytes))
            .collect();
        packed::print(layout, &floats, text).ok_or_else(damaged)
    });
    restored.map(Bytes::from)
}

/// Rewrites vectors as OpenSearch's derived source returns them, after which they can be packed.
/// Returns `None` if there are none.
pub fn round_vectors(mapping: &Mapping, source: &[u8]) -> Option<Bytes> {
    let mut rounded = Vec::with_capacity(source.len());
    let mut done = 0;
    for array in arrays::find(mapping, source) {
        budget::tick();
        let Some(floats) = array.parse() else {
            continue;
        };
        let notation = if array.data_type == VectorDataType::Float {
            Notation::Java
        } else {
            Notation::JavaScript
        };
        let style = Style {
            notation,
            is_widened: false,
        };
        rounded.extend_from_slice(source.get(done..array.range.start)?);
        for float in floats {
            style.print(float, &mut rounded);
            rounded.push(b',');
        }
        rounded.pop();
        done = array.range.end;
    }
    if done == 0 {
        return None;
    }
    rounded.extend_from_slice(source.get(done..)?);
    Some(rounded.into())
}
