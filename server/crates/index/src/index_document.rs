//! A document that is being indexed. tantivy reads its values in place, so they are never copied
//! into tantivy's own document type.

use bytes::Bytes;
use std::iter::Empty;
use std::net::Ipv6Addr;
use std::sync::Arc;
use tantivy::schema::Field;
use tantivy::schema::document::{Document, ReferenceValue, ReferenceValueLeaf, Value};
use tantivy::tokenizer::PreTokenizedString;

/// The document type of the index. It is one pointer, because tantivy's writer allocates a queue
/// for thousands of them at every commit.
#[derive(Debug)]
pub struct IndexDocument(Box<Content>);

#[derive(Debug)]
struct Content {
    /// Sorted by field. A field may occur several times.
    values: Vec<(Field, IndexValue)>,
    /// The document as it was sent. Nested objects have none of their own.
    source: Option<(Field, Bytes)>,
    overlaps: Overlaps,
}

/// Whether tokens at the position of another add to the length of a field.
#[derive(Clone, Debug)]
pub(crate) enum Overlaps {
    Counted,
    Discounted,
    /// Only in these fields.
    CountedIn(Arc<[Field]>),
}

/// One value of a field.
#[derive(Clone, Debug)]
pub enum IndexValue {
    /// One term.
    Text(String),
    /// A string that many documents share.
    Shared(Arc<str>),
    /// A signed integer or a date.
    Long(i64),
    /// An unsigned integer.
    Unsigned(u64),
    /// A floating-point number.
    Double(f64),
    /// A boolean.
    Bool(bool),
    /// An address; IPv4 is mapped to IPv6.
    Ip(Ipv6Addr),
    /// The tokens of an analyzed text. In a field with frequencies but no positions, the position
    /// length of a token is its frequency.
    Words(Box<PreTokenizedString>),
    /// Follows the values of a multi-valued text field: the position gap between them. Only our own
    /// segment writer obeys it.
    PositionGap(usize),
}

impl IndexDocument {
    /// Sorts the values by field, preserving the order within each field.
    pub fn new(mut values: Vec<(Field, IndexValue)>, source: Option<(Field, Bytes)>) -> Self {
        // tantivy sorts the values too, which is cheap if they are already sorted.
        values.sort_by_key(|(field, _)| *field);
        IndexDocument(Box::new(Content {
            values,
            source,
            overlaps: Overlaps::Counted,
        }))
    }

    pub(crate) fn insert(&mut self, field: Field, value: IndexValue) {
        let position = self.0.values.partition_point(|(other, _)| *other <= field);
        self.0.values.insert(position, (field, value));
    }

    pub(crate) fn set_source(&mut self, field: Field, source: Bytes) {
        self.0.source = Some((field, source));
    }

    pub(crate) fn with_overlaps(mut self, overlaps: Overlaps) -> Self {
        self.0.overlaps = overlaps;
        self
    }

    pub(crate) fn counts_overlaps(&self, field: Field) -> bool {
        match &self.0.overlaps {
            Overlaps::Counted => true,
            Overlaps::Discounted => false,
            Overlaps::CountedIn(fields) => fields.contains(&field),
        }
    }

    /// Removes the values of a field.
    pub fn remove(&mut self, field: Field) {
        self.0.values.retain(|(of, _)| *of != field);
    }

    /// Returns the fields in order, each with its values. Excludes the source.
    pub fn fields(&self) -> impl Iterator<Item = (Field, &[(Field, IndexValue)])> {
        let of_one = self
            .0
            .values
            .chunk_by(|(field, _), (next, _)| field == next);
        of_one.filter_map(|values| Some((values.first()?.0, values)))
    }
}

/// A value in the form that tantivy reads.
#[derive(Clone, Copy, Debug)]
pub enum ValueRef<'a> {
    #[doc(hidden)]
    Value(Borrowed<'a>),
    #[doc(hidden)]
    Source(&'a [u8]),
}

/// A value borrowed from a document.
#[derive(Clone, Copy, Debug)]
pub struct Borrowed<'a>(&'a IndexValue);

impl<'a> Value<'a> for ValueRef<'a> {
    type ArrayIter = Empty<Self>;
    type ObjectIter = Empty<(&'a str, Self)>;

    fn as_value(&self) -> ReferenceValue<'a, Self> {
        ReferenceValue::Leaf(match *self {
            ValueRef::Value(Borrowed(value)) => match value {
                IndexValue::Text(text) => ReferenceValueLeaf::Str(text),
                IndexValue::Shared(text) => ReferenceValueLeaf::Str(text),
                IndexValue::Long(value) => ReferenceValueLeaf::I64(*value),
                IndexValue::Unsigned(value) => ReferenceValueLeaf::U64(*value),
                IndexValue::Double(value) => ReferenceValueLeaf::F64(*value),
                IndexValue::Bool(value) => ReferenceValueLeaf::Bool(*value),
                IndexValue::Ip(value) => ReferenceValueLeaf::IpAddr(*value),
                IndexValue::PositionGap(_) => ReferenceValueLeaf::Null,
                IndexValue::Words(words) => ReferenceValueLeaf::PreTokStr(words.clone()),
            },
            // tantivy stores a string in one write, but bytes one at a time. Both read back the
            // same.
            ValueRef::Source(source) => match std::str::from_utf8(source) {
                Ok(text) => ReferenceValueLeaf::Str(text),
                Err(_) => ReferenceValueLeaf::Bytes(source),
            },
        })
    }
}

/// The values of a document, the source first.
#[derive(Debug)]
pub struct Values<'a> {
    source: Option<&'a (Field, Bytes)>,
    values: std::slice::Iter<'a, (Field, IndexValue)>,
}

impl<'a> Iterator for Values<'a> {
    type Item = (Field, ValueRef<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        if let Some((field, source)) = self.source.take() {
            return Some((*field, ValueRef::Source(source)));
        }
        self.values
            .next()
            .map(|(field, value)| (*field, ValueRef::Value(Borrowed(value))))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let count = self.values.len() + usize::from(self.source.is_some());
        (count, Some(count))
    }
}

impl Document for IndexDocument {
    type Value<'a> = ValueRef<'a>;
    type FieldsValuesIter<'a> = Values<'a>;

    fn iter_fields_and_values(&self) -> Values<'_> {
        Values {
            source: self.0.source.as_ref(),
            values: self.0.values.iter(),
        }
    }
}
