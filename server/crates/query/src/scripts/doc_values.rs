//! `doc['field']`: the values of one field in one segment.

use super::terms::Uninverted;
use crate::dictionary::Dictionary;
use crate::query::{ColumnType, column_type};
use crate::sort::columns::Entries;
use crate::sort::keys::{has_words, no_columns};
use base64::Engine as _;
use std::net::Ipv6Addr;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_index::columns::{FirstValues, NumberColumn};
use tandem_index::schema::entries_name;
use tandem_index::searcher::ShardSearcher;
use tandem_index::vectors::{Point, SegmentVectors};
use tandem_mapping::field_types::{GeoPoint, print_ip, split_flat_entry};
use tandem_mapping::{FieldType, LeafField};
use tandem_script::{Number, Numbers, Value};
use tantivy::columnar::Cardinality;
use tantivy::schema::Field;
use tantivy::{DocId, SegmentReader, TERMINATED, u64_to_f64, u64_to_i64};

pub(super) struct DocValues {
    source: Source,
    decoder: Decoder,
    /// The sorted codes of the document `loaded`.
    codes: Vec<u64>,
    loaded: DocId,
    /// The last vector of bytes, as floats.
    floats: Vec<f32>,
}

/// Where the codes of a document come from.
enum Source {
    Empty,
    Constant,
    /// A column with at most one value for each document.
    Single(FirstValues),
    Multiple(Arc<NumberColumn>),
    Uninverted(Arc<Uninverted>),
    Vectors(Arc<SegmentVectors>),
}

/// How a code is decoded to a value.
enum Decoder {
    Constant(Value),
    Long,
    Double,
    Plain(fn(u64) -> Value),
    Scaled { inverse: f64 },
    Point,
    Ip,
    Text(Dictionary),
    Binary(Dictionary),
    Flat(Dictionary, Entries),
}

/// Whether `doc` has the key `name`.
pub(super) fn is_mapped(shard: &ShardSearcher, name: &str) -> bool {
    let mapping = shard.schema.mapping();
    matches!(name, "_id" | "_index" | "_seq_no" | "_version")
        || mapping.field(name).is_some()
        || mapping.flat_field(name).is_some()
}

pub(super) fn decode_base64(text: &str) -> Option<Vec<u8>> {
    base64::engine::general_purpose::STANDARD_NO_PAD
        .decode(text.trim_end_matches('='))
        .ok()
}

impl DocValues {
    /// # Errors
    /// The field is not mapped, or has neither doc values nor fielddata.
    pub(super) fn open(shard: &ShardSearcher, segment: &SegmentReader, name: &str) -> Result<Self> {
        let mapping = shard.schema.mapping();
        match (name, mapping.field(name), mapping.flat_field(name)) {
            ("_id", ..) => Self::uninverted(shard, segment, shard.schema.id()),
            ("_index", ..) => Ok(Self::constant(&shard.shard.index)),
            ("_seq_no" | "_version", ..) => Self::column(shard, segment, name, Decoder::Long),
            (_, Some((number, leaf)), _) => {
                Self::of_leaf(shard, segment, leaf, shard.schema.leaf_field(number))
            }
            (_, _, Some((_, leaf, path))) => {
                let name = entries_name(&leaf.path);
                let texts = shard.view(segment).texts(segment, &name)?;
                let entries = Entries::find(texts.as_ref(), path)?;
                Self::column(
                    shard,
                    segment,
                    &name,
                    Decoder::Flat(Dictionary::of_column(texts), entries),
                )
            }
            _ => Err(Error::illegal_argument(format!(
                "No field found for [{name}] in mapping"
            ))),
        }
    }

    fn of_leaf(
        shard: &ShardSearcher,
        segment: &SegmentReader,
        leaf: &LeafField,
        field: Option<Field>,
    ) -> Result<Self> {
        let view = shard.view(segment);
        match (leaf.field_type, field) {
            (FieldType::ConstantKeyword, _) => {
                return Ok(Self::constant(
                    leaf.options().constant.as_deref().unwrap_or_default(),
                ));
            }
            (FieldType::KnnVector, Some(field)) => {
                return Ok(Self::new(
                    view.vectors(field)?.map_or(Source::Empty, Source::Vectors),
                    Decoder::Long,
                ));
            }
            (_, Some(field)) if has_words(leaf) => return Self::uninverted(shard, segment, field),
            (range, _) if range.is_range() => {
                return Err(Error::illegal_argument(format!(
                    "[{}] fields do not support scripting",
                    range.name()
                )));
            }
            _ => no_columns(&leaf.path, leaf).map_or(Ok(()), Err)?,
        }
        let dictionary = || view.texts(segment, &leaf.path).map(Dictionary::of_column);
        let decoder = match (leaf.field_type, column_type(leaf)) {
            (FieldType::Date, _) => Decoder::Plain(|code| Value::date_millis(u64_to_i64(code))),
            (FieldType::DateNanos, _) => Decoder::Plain(|code| Value::date_nanos(u64_to_i64(code))),
            (FieldType::GeoPoint, _) => Decoder::Point,
            (FieldType::Binary, _) => Decoder::Binary(dictionary()?),
            (_, ColumnType::Long) => Decoder::Long,
            (_, ColumnType::Unsigned) => Decoder::Plain(Value::unsigned),
            (_, ColumnType::Double) => Decoder::Double,
            (_, ColumnType::Bool) => Decoder::Plain(|code| Value::Bool(code > 0)),
            (_, ColumnType::Scaled) => Decoder::Scaled {
                inverse: 1.0 / leaf.options().scaling_factor,
            },
            (_, ColumnType::Ip) => Decoder::Ip,
            (_, ColumnType::Text) => Decoder::Text(dictionary()?),
        };
        Self::column(shard, segment, &leaf.path, decoder)
    }

    fn new(source: Source, decoder: Decoder) -> Self {
        DocValues {
            source,
            decoder,
            codes: Vec::new(),
            loaded: TERMINATED,
            floats: Vec::new(),
        }
    }

    fn constant(text: &str) -> Self {
        Self::new(Source::Constant, Decoder::Constant(text.into()))
    }

    fn column(
        shard: &ShardSearcher,
        segment: &SegmentReader,
        path: &str,
        decoder: Decoder,
    ) -> Result<Self> {
        let source = match shard.view(segment).numbers(segment, path)? {
            None => Source::Empty,
            Some(column)
                if column.cardinality() == Cardinality::Multivalued
                    || matches!(decoder, Decoder::Flat(..)) =>
            {
                Source::Multiple(column)
            }
            Some(column) => Source::Single(FirstValues::new(column)),
        };
        Ok(Self::new(source, decoder))
    }

    fn uninverted(shard: &ShardSearcher, segment: &SegmentReader, field: Field) -> Result<Self> {
        Ok(Self::new(
            Source::Uninverted(Uninverted::of(shard, segment, field)?),
            Decoder::Text(Dictionary::of_index(segment, field)?),
        ))
    }

    #[inline]
    pub(super) fn count(&mut self, doc: DocId) -> usize {
        match &mut self.source {
            Source::Single(values) => usize::from(values.get(doc).is_some()),
            Source::Vectors(vectors) => usize::from(vectors.of_doc(doc).is_some()),
            _ => self.load(doc).len(),
        }
    }

    #[inline]
    fn code(&mut self, doc: DocId, index: usize) -> Option<u64> {
        match (&mut self.source, index) {
            (Source::Single(values), 0) => values.get(doc),
            _ => self.load(doc).get(index).copied(),
        }
    }

    /// Returns the first value of a numeric or boolean field.
    #[inline]
    pub(super) fn number(&mut self, doc: DocId) -> Option<Number> {
        match self.decoder {
            Decoder::Long => Number::long(u64_to_i64(self.code(doc, 0)?)),
            Decoder::Double => Number::double(u64_to_f64(self.code(doc, 0)?)),
            _ => Number::of(&self.value(doc, 0)?),
        }
    }

    /// Returns [`Self::number`] of each document. The usual kinds of column have loops of their
    /// own.
    pub(super) fn numbers(&mut self, docs: impl Iterator<Item = DocId>) -> Numbers {
        match (&mut self.source, &self.decoder) {
            (Source::Single(values), Decoder::Long) => docs
                .map(|doc| Number::long(u64_to_i64(values.get(doc)?)))
                .collect(),
            (Source::Single(values), Decoder::Double) => docs
                .map(|doc| Number::double(u64_to_f64(values.get(doc)?)))
                .collect(),
            _ => docs.map(|doc| self.number(doc)).collect(),
        }
    }

    /// Returns the first value of a `geo_point` field.
    #[inline]
    pub(super) fn point(&mut self, doc: DocId) -> Option<GeoPoint> {
        if matches!(self.decoder, Decoder::Point) {
            self.code(doc, 0).map(GeoPoint::decode)
        } else {
            None
        }
    }

    pub(super) fn value(&mut self, doc: DocId, index: usize) -> Option<Value> {
        if let (Source::Vectors(vectors), 0) = (&self.source, index) {
            return Value::list(
                vectors
                    .of_doc(doc)?
                    .iter()
                    .copied()
                    .map(Value::Float)
                    .collect(),
            )
            .ok();
        }
        let code = self.code(doc, index)?;
        Some(match &mut self.decoder {
            Decoder::Long => Value::Long(u64_to_i64(code)),
            Decoder::Double => Value::Double(u64_to_f64(code)),
            Decoder::Plain(decode) => decode(code),
            Decoder::Point => {
                let point = GeoPoint::decode(code);
                Value::Point(point.latitude, point.longitude)
            }
            Decoder::Constant(value) => value.clone(),
            Decoder::Scaled { inverse } => Value::Double(u64_to_i64(code) as f64 * *inverse),
            Decoder::Text(dictionary) => Value::Text(dictionary.term(code)?),
            Decoder::Binary(dictionary) => Value::bytes(&decode_base64(&dictionary.term(code)?)?),
            Decoder::Flat(dictionary, _) => split_flat_entry(&dictionary.term(code)?).1.into(),
            Decoder::Ip => {
                let column = match &self.source {
                    Source::Single(values) => values.column(),
                    Source::Multiple(column) => column,
                    _ => return None,
                };
                print_ip(Ipv6Addr::from_bits(
                    column.addresses()?.address_of(code as u32),
                ))
                .into()
            }
        })
    }

    pub(super) fn vector(&mut self, doc: DocId) -> Option<&[f32]> {
        self.vector_with_norm(doc).map(|point| point.floats)
    }

    /// Like [`Self::vector`], with the stored norm.
    pub(super) fn vector_with_norm(&mut self, doc: DocId) -> Option<Point<'_>> {
        if let Source::Vectors(vectors) = &self.source {
            vectors.point_of_doc(doc, &mut self.floats)
        } else {
            None
        }
    }

    /// Returns the first value of a `binary` field.
    pub(super) fn bytes(&mut self, doc: DocId) -> Option<Vec<u8>> {
        let code = *self.load(doc).first()?;
        if let Decoder::Binary(dictionary) = &mut self.decoder {
            decode_base64(&dictionary.term(code)?)
        } else {
            None
        }
    }

    fn load(&mut self, doc: DocId) -> &[u64] {
        if std::mem::replace(&mut self.loaded, doc) == doc {
            return &self.codes;
        }
        self.codes.clear();
        match &self.source {
            Source::Empty | Source::Vectors(_) => {}
            Source::Constant => self.codes.push(0),
            Source::Single(values) => self.codes.extend(values.column().first(doc)),
            Source::Multiple(column) => self.codes.extend(column.values(doc)),
            Source::Uninverted(terms) => self.codes.extend(terms.ordinals(doc)),
        }
        if let Decoder::Flat(_, entries) = &self.decoder {
            self.codes.retain(|code| entries.has(*code));
        }
        self.codes.sort_unstable();
        // Numbers keep their duplicates.
        if !matches!(
            self.decoder,
            Decoder::Long
                | Decoder::Double
                | Decoder::Plain(_)
                | Decoder::Scaled { .. }
                | Decoder::Point
        ) {
            self.codes.dedup();
        }
        &self.codes
    }
}
