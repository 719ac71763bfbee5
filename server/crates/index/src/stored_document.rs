//! The stored fields of a document: its strings and its source.

use crate::vint::take_number;
use bytes::Bytes;
use tandem_common::{Error, PrimaryTerm, SeqNo};
use tantivy::schema::Field;

/// tantivy's codes for the types of stored values.
const TEXT: u8 = 0;
const BYTES: u8 = 4;

/// The stored values of a document, in insertion order.
#[derive(Debug, Default, PartialEq)]
pub struct StoredDocument(Vec<(Field, StoredValue)>);

#[derive(Debug, PartialEq)]
enum StoredValue {
    Text(String),
    Bytes(Vec<u8>),
}

impl StoredDocument {
    /// Reads the document at the start of `bytes`: the number of its values, and the field, type,
    /// length and bytes of each.
    pub(crate) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let values = (0..take_number(&mut bytes)?).map(|_| {
            let ([field @ .., kind], mut rest) = bytes.split_first_chunk::<5>()?;
            let length = take_number(&mut rest)?.try_into().ok()?;
            let content = rest.split_off(..length)?.to_vec();
            bytes = rest;
            let value = match *kind {
                TEXT => StoredValue::Text(String::from_utf8(content).ok()?),
                BYTES => StoredValue::Bytes(content),
                _ => return None,
            };
            Some((Field::from_field_id(u32::from_le_bytes(*field)), value))
        });
        values.collect::<Option<_>>().map(StoredDocument)
    }

    /// The string values of a field.
    pub fn texts(&self, field: Field) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(move |(of, _)| *of == field)
            .filter_map(|(_, value)| match value {
                StoredValue::Text(text) => Some(text.as_str()),
                StoredValue::Bytes(_) => None,
            })
    }

    /// The first string value of a field.
    pub fn text(&self, field: Field) -> Option<&str> {
        self.texts(field).next()
    }

    /// Takes the first string value of a field, leaving an empty string in its place.
    pub fn take_text(&mut self, field: Field) -> Option<String> {
        self.0.iter_mut().find_map(|(of, value)| match value {
            StoredValue::Text(text) if *of == field => Some(std::mem::take(text)),
            _ => None,
        })
    }

    /// Keeps only the string values of a field that `keeps` accepts.
    pub(crate) fn retain_texts(&mut self, field: Field, keeps: &dyn Fn(&str) -> bool) {
        self.0.retain(|(of, value)| {
            *of != field || matches!(value, StoredValue::Text(text) if keeps(text))
        });
    }

    /// The first value of a field as bytes, whatever its stored type.
    pub fn bytes(&self, field: Field) -> Option<&[u8]> {
        self.0
            .iter()
            .find(|(of, _)| *of == field)
            .map(|(_, value)| match value {
                StoredValue::Text(text) => text.as_bytes(),
                StoredValue::Bytes(bytes) => bytes.as_slice(),
            })
    }

    /// Replaces the values of a field.
    pub fn rewrite(
        &mut self,
        field: Field,
        rewritten: &dyn Fn(&[u8]) -> Result<Bytes, Error>,
    ) -> Result<(), Error> {
        for (_, value) in self.0.iter_mut().filter(|(of, _)| *of == field) {
            let bytes = match &*value {
                StoredValue::Text(text) => text.as_bytes(),
                StoredValue::Bytes(bytes) => bytes.as_slice(),
            };
            *value = StoredValue::Bytes(rewritten(bytes)?.into());
        }
        Ok(())
    }

    /// The first value of a field as bytes, whatever its stored type; empty if there is none.
    pub fn into_bytes(self, field: Field) -> Bytes {
        let first = self.0.into_iter().find(|(of, _)| *of == field);
        first.map_or_else(Bytes::new, |(_, value)| match value {
            StoredValue::Text(text) => text.into(),
            StoredValue::Bytes(bytes) => bytes.into(),
        })
    }
}

/// A document that was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GetResult {
    /// Its version.
    pub version: i64,
    /// The sequence number of the last operation on the document.
    pub seq_no: SeqNo,
    /// The op term of that operation.
    pub op_term: PrimaryTerm,
    /// Its routing, if one was given.
    pub routing: Option<String>,
    /// The document as it was sent.
    pub source: Bytes,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index_document::{IndexDocument, IndexValue};
    use tantivy::schema::{STORED, STRING, Schema};
    use tantivy::{Index, IndexWriter};

    #[test]
    fn stored_values_round_trip() {
        let mut builder = Schema::builder();
        let source = builder.add_bytes_field("source", STORED);
        let id = builder.add_text_field("id", STRING | STORED);
        let index = Index::create_in_ram(builder.build());
        let mut writer: IndexWriter<IndexDocument> =
            index.writer_with_num_threads(1, 15_000_000).unwrap();
        let text = |text: &str| (id, IndexValue::Text(text.to_owned()));
        writer
            .add_document(IndexDocument::new(
                vec![text("a"), text("b")],
                Some((source, Bytes::from_static(b"{\"n\":1}"))),
            ))
            .unwrap();
        writer
            .add_document(IndexDocument::new(
                vec![text("c")],
                Some((source, Bytes::from_static(b"\xff\x00"))),
            ))
            .unwrap();
        writer
            .add_document(IndexDocument::new(Vec::new(), None))
            .unwrap();
        writer.commit().unwrap();
        let searcher = index.reader().unwrap().searcher();
        let store = searcher.segment_reader(0).get_store_reader(0).unwrap();
        let stored =
            |doc: u32| StoredDocument::decode(&store.get_document_bytes(doc).unwrap()).unwrap();
        assert_eq!(stored(0).texts(id).collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(stored(1).text(id), Some("c"));
        assert_eq!(stored(0).into_bytes(source), "{\"n\":1}");
        // A source that is not valid UTF-8 is preserved byte for byte.
        assert_eq!(stored(1).into_bytes(source), b"\xff\x00".as_slice());
        assert_eq!(stored(2), StoredDocument::default());
        assert!(stored(2).into_bytes(source).is_empty());
    }
}
