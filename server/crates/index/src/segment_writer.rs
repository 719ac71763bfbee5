//! Writes a segment in the format of tantivy.
//!
//! tantivy has its own segment writer, which takes any document, keeps the terms of all fields in
//! one table, and its doc values in another. This one collects each field's values once, in
//! [`Numbers`] or [`Texts`], and derives both postings and column from them. Stored fields are left
//! to tantivy. Both writers produce identical bytes, which tests check, except that this one shares
//! other nodes of a term dictionary, and gives IP addresses other codes. It also marks texts
//! without tokens, can leave overlapping tokens out of a field's length, and takes term
//! frequencies.

pub(crate) mod addresses;
mod bit_packer;
pub(crate) mod column_file;
mod columns;
mod field_terms;
mod numbers;
pub(crate) mod postings;
mod term_dictionary;
mod texts;
pub(crate) mod transducer;

use crate::index_document::{IndexDocument, IndexValue};
use crate::schema::{FIELD_NAMES, wordless};
use columns::Columns;
use numbers::Numbers;
use postings::InvertedFiles;
use tantivy::directory::TerminatingWrite as _;
use tantivy::fieldnorm::{FieldNormsSerializer, FieldNormsWriter};
use tantivy::index::SegmentComponent;
use tantivy::schema::{Field, FieldEntry, FieldType, Schema, Type};
use tantivy::store::StoreWriter;
use tantivy::{DocId, Index, Segment, TantivyError, f64_to_u64, i64_to_u64};
use texts::{Texts, Words};

/// The highest position that a token can have.
pub(crate) const POSITION_MAX: usize = 0x7fff_ffff;

/// Writes the files of one segment.
pub struct SegmentWriter {
    segment: Segment,
    schema: Schema,
    /// The fields that have occurred so far, by number.
    fields: Vec<Option<OpenField>>,
    norms: FieldNormsWriter,
    stored: StoreWriter,
    max_doc: DocId,
}

struct OpenField {
    values: Values,
    has_norms: bool,
}

/// What the documents so far have in one field.
enum Values {
    /// The field has neither postings nor a column.
    Unused,
    Numbers(Type, Numbers<u64>),
    Addresses(Numbers<u128>),
    Texts(Box<Texts>),
}

impl Values {
    fn begin(index: &Index, entry: &FieldEntry) -> tantivy::Result<Self> {
        Ok(match entry.field_type() {
            _ if !entry.is_indexed() && !entry.is_fast() => Values::Unused,
            FieldType::Str(options) => {
                Values::Texts(Box::new(Texts::begin(index, entry.name(), options)?))
            }
            FieldType::IpAddr(_) => Values::Addresses(Numbers::default()),
            other => Values::Numbers(other.value_type(), Numbers::default()),
        })
    }

    /// Adds all values of a document in this field.
    ///
    /// After a rejoin under an earlier release, a field can have another type than its mapping.
    /// Such a value is left out, so that its document is found by its other fields. Returns `None`
    /// for another kind of number, which tantivy's own columns refuse too.
    fn add(&mut self, doc: DocId, values: &[(Field, IndexValue)]) -> Option<Words> {
        match self {
            Values::Unused => {}
            Values::Numbers(field_type, numbers) => {
                for (_, value) in values {
                    let is_number = || {
                        matches!(
                            value,
                            IndexValue::Long(_) | IndexValue::Unsigned(_) | IndexValue::Double(_)
                        )
                    };
                    match ordered_bits(*field_type, value) {
                        Some(bits) => numbers.add(doc, bits),
                        None if is_number() && *field_type != Type::Bool => return None,
                        None => {}
                    }
                }
            }
            Values::Addresses(addresses) => {
                for (_, value) in values {
                    let IndexValue::Ip(address) = value else {
                        continue;
                    };
                    addresses.add(doc, address.to_bits());
                }
            }
            Values::Texts(texts) => return Some(texts.add(doc, values)),
        }
        Some(Words::counted(values.len()))
    }

    fn bytes(&self) -> usize {
        match self {
            Values::Unused => 0,
            Values::Numbers(_, numbers) => numbers.bytes(),
            Values::Addresses(addresses) => addresses.bytes(),
            Values::Texts(texts) => texts.bytes(),
        }
    }
}

/// Maps a number of the given type to an unsigned one, in the same order.
fn ordered_bits(field_type: Type, value: &IndexValue) -> Option<u64> {
    match (field_type, value) {
        (Type::I64, IndexValue::Long(value)) => Some(i64_to_u64(*value)),
        (Type::U64, IndexValue::Unsigned(value)) => Some(*value),
        (Type::F64, IndexValue::Double(value)) => Some(f64_to_u64(*value)),
        (Type::Bool, IndexValue::Bool(value)) => Some(u64::from(*value)),
        _ => None,
    }
}

impl SegmentWriter {
    /// Starts an empty segment.
    pub fn begin(segment: Segment) -> tantivy::Result<Self> {
        let settings = segment.index().settings();
        let schema = segment.schema();
        let stored = StoreWriter::new(
            segment.open_write(SegmentComponent::Store)?,
            settings.docstore_compression,
            settings.docstore_blocksize,
            settings.docstore_compress_dedicated_thread,
        )?;
        Ok(SegmentWriter {
            fields: std::iter::repeat_with(|| None)
                .take(schema.num_fields())
                .collect(),
            norms: FieldNormsWriter::for_schema(&schema),
            stored,
            max_doc: 0,
            schema,
            segment,
        })
    }

    /// Appends a document.
    pub fn add(&mut self, document: &IndexDocument) -> tantivy::Result<()> {
        for (field, values) in document.fields() {
            let doc = self.max_doc;
            let open = self.open(field)?;
            let has_norms = open.has_norms;
            let is_text = matches!(&open.values, Values::Texts(texts) if texts.is_text());
            let Some(words) = open.values.add(doc, values) else {
                let name = self.schema.get_field_name(field);
                return Err(TantivyError::SchemaError(format!(
                    "the field [{name}] is indexed as another type than its mapping has"
                )));
            };
            let length = if words.overlaps == 0 || document.counts_overlaps(field) {
                words.count
            } else {
                words.count - words.overlaps
            };
            if has_norms {
                self.norms.record(doc, field, length);
            }
            if length == 0 && is_text {
                self.mark_wordless(field)?;
            }
        }
        self.stored.store(document, &self.schema)?;
        self.max_doc += 1;
        Ok(())
    }

    fn open(&mut self, field: Field) -> tantivy::Result<&mut OpenField> {
        Ok(match &mut self.fields[field.field_id() as usize] {
            Some(open) => open,
            vacant @ None => {
                let entry = self.schema.get_field_entry(field);
                let values = Values::begin(self.segment.index(), entry)?;
                vacant.insert(OpenField {
                    values,
                    has_norms: entry.is_indexed() && entry.has_fieldnorms(),
                })
            }
        })
    }

    /// Records that the current document has a text in `field` of which the analyzer has left no
    /// token.
    fn mark_wordless(&mut self, field: Field) -> tantivy::Result<()> {
        let (Ok(names), doc, term) = (
            self.schema.get_field(FIELD_NAMES),
            self.max_doc,
            wordless(self.schema.get_field_name(field)),
        ) else {
            return Ok(());
        };
        self.open(names)?
            .values
            .add(doc, &[(names, IndexValue::Text(term))]);
        Ok(())
    }

    /// How many documents it has.
    pub fn max_doc(&self) -> DocId {
        self.max_doc
    }

    /// How many bytes it takes.
    pub fn bytes(&self) -> usize {
        let values: usize = self
            .fields
            .iter()
            .flatten()
            .map(|field| field.values.bytes())
            .sum();
        values + self.norms.mem_usage() + self.stored.mem_usage()
    }

    /// Writes the files and returns the segment.
    pub fn finish(mut self) -> tantivy::Result<Segment> {
        let segment = self.segment;
        self.norms.fill_up_to_max_doc(self.max_doc);
        self.norms.serialize(
            FieldNormsSerializer::from_write(segment.open_write(SegmentComponent::FieldNorms)?)?,
            None,
        )?;
        let mut files = InvertedFiles::create(&segment)?;
        let mut columns = Columns::new(self.max_doc);
        for ((field, entry), open) in self.schema.fields().zip(self.fields) {
            match open.map_or(Values::Unused, |open| open.values) {
                Values::Unused => columns.add_empty(entry)?,
                Values::Numbers(_, numbers) => {
                    numbers.write((field, entry), &mut files, &mut columns)?
                }
                Values::Addresses(addresses) => {
                    addresses.write((field, entry), &mut files, &mut columns)?
                }
                Values::Texts(texts) => texts.write((field, entry), &mut files, &mut columns)?,
            }
        }
        files.close()?;
        let mut file = segment.open_write(SegmentComponent::FastFields)?;
        columns.write(&mut file)?;
        file.terminate()?;
        self.stored.close()?;
        Ok(segment)
    }
}

/// Adds `documents` to the index of `writer` as one segment, written as a shard writes it. For
/// tests that need no shard.
///
/// # Errors
/// The segment cannot be written.
pub fn add_segment(
    writer: &tantivy::IndexWriter<IndexDocument>,
    documents: impl IntoIterator<Item = IndexDocument>,
) -> tantivy::Result<()> {
    let mut written = SegmentWriter::begin(writer.new_segment())?;
    documents
        .into_iter()
        .try_for_each(|document| written.add(&document))?;
    let max_doc = written.max_doc();
    writer.add_segment(
        writer
            .index()
            .new_segment_meta(written.finish()?.id(), max_doc),
    )
}

#[cfg(test)]
pub(crate) mod tests;
