//! Merges segments into one, in the format of tantivy. The live documents keep their order, and
//! those of each source follow the one before.
//!
//! tantivy's merger opens a cursor of several kilobytes for each term in each segment, which is
//! most of its time where terms are ids. This one reads rare terms in place, and writes through the
//! same code as the [segment writer](crate::segment_writer). Everything is read through the
//! directory of the sources, which verifies it.

mod columns;
mod dictionaries;
mod heads;
mod postings;
mod stored;
#[cfg(test)]
mod tests;

use crate::vectors::VectorsPlugin;
use tantivy::fieldnorm::FieldNormsSerializer;
use tantivy::index::SegmentComponent;
use tantivy::{DocId, Segment, SegmentReader, TantivyError};

/// tantivy marks the end of postings with the next doc id.
const DOCS_MAX: u64 = i32::MAX as u64 - 1;

/// Writes the live documents of `sources` to the files of `target`, and returns their number. Its
/// schema must have all their fields. Without `vectors`, the sources must have no vector files.
///
/// # Errors
/// A file cannot be read or written, or the documents do not fit into one segment.
pub fn merge(
    sources: &[SegmentReader],
    target: &Segment,
    vectors: Option<&VectorsPlugin>,
) -> tantivy::Result<DocId> {
    let max_doc: u64 = sources
        .iter()
        .map(|source| u64::from(source.num_docs()))
        .sum();
    if max_doc > DOCS_MAX {
        return Err(TantivyError::InvalidArgument(format!(
            "a segment cannot have {max_doc} documents"
        )));
    }
    merge_norms(sources, target)?;
    postings::merge(sources, target)?;
    columns::merge(sources, target)?;
    stored::merge(sources, target)?;
    vectors.map_or(Ok(()), |vectors| vectors.merge_segments(sources, target))?;
    Ok(max_doc as DocId)
}

fn merge_norms(sources: &[SegmentReader], target: &Segment) -> tantivy::Result<()> {
    let mut file =
        FieldNormsSerializer::from_write(target.open_write(SegmentComponent::FieldNorms)?)?;
    let mut lengths = Vec::new();
    for (field, _) in target
        .schema()
        .fields()
        .filter(|(_, entry)| entry.is_indexed() && entry.has_fieldnorms())
    {
        lengths.clear();
        for source in sources {
            match source.fieldnorms_readers().get_field(field)? {
                Some(norms) if source.has_deletes() => {
                    lengths.extend(source.doc_ids_alive().map(|doc| norms.fieldnorm_id(doc)))
                }
                Some(norms) => {
                    lengths.extend((0..source.max_doc()).map(|doc| norms.fieldnorm_id(doc)))
                }
                // The source is older than the field.
                None => lengths.resize(lengths.len() + source.num_docs() as usize, 0),
            }
        }
        file.serialize_field(field, &lengths)?;
    }
    Ok(file.close()?)
}
