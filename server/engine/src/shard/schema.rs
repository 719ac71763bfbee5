//! From a mapping to the fields of the index, and from a parsed document to an index document.
//!
//! The schema is append-only: it depends on the mapping and on the schema before it, so that an index can be reopened
//! with more fields while its old segments stay as they are.
//!
//! Every leaf is a field of its own, named by its path. Text has frequencies, positions and lengths; a keyword is one term and
//! a column; whole numbers and booleans are terms and a column; floats and dates are a column alone, which ranges and terms
//! search as quickly. Ranges have two columns, one for each end, flat objects two fields: the values, and the values with
//! their paths; what may be suggested stands a second time, behind what its analyzer made of it. The second is named after the
//! first with `..` and a word: no path of a mapping has an empty part. `exists` and the number of documents that scores are
//! computed with come from the column of a leaf. For leaves without one, `_field_names` holds the path of every leaf that a
//! document has a value in.

mod analyze;
mod fields;
mod in_memory;

pub(crate) use analyze::count_words;

use super::index_document::{IndexDocument, IndexValue};
use bytes::Bytes;
use fields::{Appender, has_norms, raw_text};
use smallvec::SmallVec;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::mapping::field_types::split_flat_entry;
use tandem_common::mapping::{FieldType, FieldValue, Mapping, ParsedDocument, PlacedWord, RangeBounds, Suggestion};
use tandem_common::{PrimaryTerm, SeqNo};
use tantivy::schema::{FAST, Field, FieldEntry, FieldType as TypeOfField, NumericOptions, STORED, Schema};
use tantivy::tokenizer::{PreTokenizedString, Token};

/// How many text fields keep lengths: each costs a byte per document, whether or not a document has the field.
const NORMED_FIELDS_MAX: usize = 256;

/// About how many values a document has beside those of its leaves.
const SYSTEM_VALUES: usize = 12;

/// The fields of one index. Field numbers are never used again.
pub struct ShardSchema {
    schema: Schema,
    mapping: Arc<Mapping>,
    /// The field of each leaf, by the leaf's number; `None` if it is neither searched nor sorted.
    leaf_fields: Vec<Option<Field>>,
    /// The second field of the leaves that have two, by the leaf's number.
    second_fields: HashMap<u32, Field>,
    /// Whether a leaf is named in `_field_names`, by the leaf's number.
    named_leaves: Vec<bool>,
    /// The leaves whose values are made of words, by number.
    analyzed_values: Vec<u32>,
    id: Field,
    source: Field,
    seq_no: Field,
    op_term: Field,
    version: Field,
    routing: Field,
    field_names: Field,
    ignored: Field,
    /// `_doc_count`: for how many documents one stands in aggregations, where it says so.
    doc_count: Field,
    nested: Option<NestedFields>,
}

/// What the documents of nested objects have; only indices that have such objects have these fields.
#[derive(Clone, Copy, Debug)]
pub struct NestedFields {
    /// `_nested_path`: the path of the object. Documents without it are those that clients know.
    pub path: Field,
    /// `_root`: the id of the outermost document around it, which goes with it when that is replaced.
    pub root: Field,
}

/// What the index keeps of an operation beside its fields.
#[derive(Clone, Debug)]
pub struct DocumentMeta<'a> {
    /// The document's id.
    pub id: &'a str,
    /// Its routing, if it was given.
    pub routing: Option<&'a str>,
    /// The position of the operation in the log.
    pub seq_no: SeqNo,
    /// The term under which it was sequenced.
    pub op_term: PrimaryTerm,
    /// The document's version.
    pub version: i64,
    /// The document as it was sent.
    pub source: Bytes,
}

/// The term in `_field_names` of a text without a single word: it exists, and does not count for scores.
fn wordless(path: &str) -> String {
    format!("\u{0}{path}")
}

/// The name of the column of upper ends of a range.
pub(crate) fn upper_name(path: &str) -> String {
    format!("{path}..upper")
}

/// The name of the field of a flat object's values with their paths.
pub(crate) fn entries_name(path: &str) -> String {
    format!("{path}..entries")
}

/// The name of the field of what may be suggested, by what it is found by.
pub(crate) fn suggestions_name(path: &str) -> String {
    format!("{path}..suggestions")
}

fn token_of(word: PlacedWord) -> Token {
    Token { text: word.text, position: word.position, position_length: word.length, ..Token::default() }
}

/// Whether the column of a field has a value for every document that has one. A normalizer may make nothing of a text.
fn is_counted(entry: &FieldEntry) -> bool {
    match entry.field_type() {
        TypeOfField::Str(options) => options.get_fast_field_tokenizer_name() == Some("raw"),
        other => other.is_fast(),
    }
}

impl ShardSchema {
    /// The schema for `mapping`, keeping every field of `previous` at its number.
    pub fn derive(mapping: Arc<Mapping>, previous: Option<&Schema>) -> ShardSchema {
        let mut fields = Appender::new(previous);
        let column = NumericOptions::default().set_fast();
        let id = fields.text("_id", raw_text().set_stored());
        let source = fields.field(FieldEntry::new_bytes("_source".to_owned(), STORED.into()));
        let seq_no = fields.number("_seq_no", FieldEntry::new_i64, column.clone());
        let op_term = fields.field(FieldEntry::new_u64("_primary_term".to_owned(), FAST.into()));
        let version = fields.number("_version", FieldEntry::new_i64, column.clone());
        let routing = fields.text("_routing", raw_text().set_stored());
        let field_names = fields.text("_field_names", raw_text());
        let ignored = fields.text("_ignored", raw_text().set_stored());
        let doc_count = fields.number("_doc_count", FieldEntry::new_i64, column);
        let nested = (!mapping.nested_paths().is_empty())
            .then(|| NestedFields { path: fields.text("_nested_path", raw_text()), root: fields.text("_root", raw_text()) });
        let mut normed = 0;
        let mut second_fields = HashMap::new();
        let mut leaf_fields = Vec::with_capacity(mapping.leaves().len());
        let mut analyzed_values = Vec::new();
        for (number, leaf) in (0..).zip(mapping.leaves()) {
            normed += usize::from(has_norms(leaf));
            let field = fields.leaf(leaf, normed <= NORMED_FIELDS_MAX);
            leaf_fields.push(field);
            if field.is_some()
                && let Some(second) = fields.second(leaf)
            {
                second_fields.insert(number, second);
            }
            if matches!(leaf.field_type, FieldType::TokenCount | FieldType::Completion) {
                analyzed_values.push(number);
            }
        }
        let schema = fields.builder.build();
        let is_named = |field: &Option<Field>| field.is_none_or(|field| !is_counted(schema.get_field_entry(field)));
        let named_leaves = leaf_fields.iter().map(is_named).collect();
        ShardSchema {
            schema,
            mapping,
            leaf_fields,
            named_leaves,
            second_fields,
            analyzed_values,
            id,
            source,
            seq_no,
            op_term,
            version,
            routing,
            field_names,
            ignored,
            doc_count,
            nested,
        }
    }

    /// The index library's schema.
    pub fn tantivy(&self) -> &Schema {
        &self.schema
    }

    /// The mapping behind it.
    pub fn mapping(&self) -> &Arc<Mapping> {
        &self.mapping
    }

    /// The field of a leaf, by the leaf's number; `None` if it is neither searched nor sorted.
    pub fn leaf_field(&self, leaf: u32) -> Option<Field> {
        self.leaf_fields.get(usize::try_from(leaf).ok()?).copied().flatten()
    }

    /// The second field of a leaf, by the leaf's number: the upper ends of a range, the entries of a flat object.
    pub fn second_field(&self, leaf: u32) -> Option<Field> {
        self.second_fields.get(&leaf).copied()
    }

    /// `_id`: one untouched term, stored.
    pub fn id(&self) -> Field {
        self.id
    }

    /// `_source`: stored bytes.
    pub fn source(&self) -> Field {
        self.source
    }

    /// `_seq_no`: a fast `i64`.
    pub fn seq_no(&self) -> Field {
        self.seq_no
    }

    /// `_primary_term` of the operation: a fast `u64`.
    pub fn op_term(&self) -> Field {
        self.op_term
    }

    /// `_version`: a fast `i64`.
    pub fn version(&self) -> Field {
        self.version
    }

    /// `_routing`: one untouched term, stored.
    pub fn routing(&self) -> Field {
        self.routing
    }

    /// `_field_names`: the paths without a column that a document has values in.
    pub fn field_names(&self) -> Field {
        self.field_names
    }

    /// `_ignored`: the paths whose values were left out, stored.
    pub fn ignored(&self) -> Field {
        self.ignored
    }

    /// Whether the column of a leaf says which documents have a value in it; otherwise `_field_names` does.
    pub fn is_counted(&self, path: &str) -> bool {
        self.schema.get_field(path).is_ok_and(|field| is_counted(self.schema.get_field_entry(field)))
    }

    /// The terms of `_field_names` for a path without a column: that it exists, and that it exists without a word.
    pub fn field_name_terms(&self, path: &str) -> (tantivy::Term, tantivy::Term) {
        (tantivy::Term::from_field_text(self.field_names, path), tantivy::Term::from_field_text(self.field_names, &wordless(path)))
    }

    /// What nested documents have, if there can be any.
    pub fn nested(&self) -> Option<NestedFields> {
        self.nested
    }

    /// The index documents for a parsed document: those of its nested objects, then its own. They must stay together, in
    /// this order.
    pub fn documents(&self, parsed: ParsedDocument, meta: DocumentMeta<'_>) -> Vec<IndexDocument> {
        let mut documents = Vec::with_capacity(1 + parsed.nested.len());
        for nested in parsed.nested {
            let Some(fields) = self.nested else { break };
            let mut values = Vec::with_capacity(nested.values.len() + SYSTEM_VALUES);
            values.push((fields.path, IndexValue::Shared(nested.path)));
            values.push((fields.root, IndexValue::Text(meta.id.to_owned())));
            self.add_values(&mut values, nested.values);
            documents.push(IndexDocument::new(values, None));
        }
        let mut values = Vec::with_capacity(parsed.values.len() + SYSTEM_VALUES);
        values.push((self.id, IndexValue::Text(meta.id.to_owned())));
        values.push((self.seq_no, IndexValue::Long(meta.seq_no.0)));
        values.push((self.op_term, IndexValue::Unsigned(meta.op_term.0)));
        values.push((self.version, IndexValue::Long(meta.version)));
        values.extend(meta.routing.map(|routing| (self.routing, IndexValue::Text(routing.to_owned()))));
        values.extend(parsed.ignored.into_iter().map(|path| (self.ignored, IndexValue::Text(path))));
        values.extend(parsed.doc_count.map(|count| (self.doc_count, IndexValue::Long(count))));
        self.add_values(&mut values, parsed.values);
        documents.push(IndexDocument::new(values, Some((self.source, meta.source))));
        documents
    }

    fn is_named(&self, leaf: u32) -> bool {
        usize::try_from(leaf).ok().and_then(|leaf| self.named_leaves.get(leaf).copied()).unwrap_or(true)
    }

    fn add_values(&self, document: &mut Vec<(Field, IndexValue)>, values: Vec<(u32, FieldValue)>) {
        let mut present: SmallVec<[(u32, bool); 32]> = SmallVec::new();
        for (number, value) in values {
            let Some(field) = self.leaf_field(number) else { continue };
            let mut has_words = true;
            let value = match value {
                FieldValue::Text(text) => {
                    has_words = text.contains(|letter: char| letter.is_alphanumeric() || !letter.is_ascii());
                    IndexValue::Text(text)
                }
                FieldValue::Long(value) => IndexValue::Long(value),
                FieldValue::Double(value) => IndexValue::Double(value),
                FieldValue::Bool(value) => IndexValue::Bool(value),
                FieldValue::Unsigned(value) => IndexValue::Unsigned(value),
                FieldValue::Ip(address) => IndexValue::Ip(address),
                FieldValue::Words(words) => {
                    has_words = !words.is_empty();
                    let tokens = words.into_iter().map(token_of).collect();
                    IndexValue::Words(Box::new(PreTokenizedString { text: String::new(), tokens }))
                }
                FieldValue::Suggestion(suggestion) => {
                    let Suggestion { input, mut entries, contexts, .. } = *suggestion;
                    if !contexts.is_empty() {
                        entries =
                            contexts.iter().flat_map(|context| entries.iter().map(move |entry| format!("{context}{entry}"))).collect();
                    }
                    if let Some(second) = self.second_field(number) {
                        document.extend(entries.into_iter().map(|entry| (second, IndexValue::Text(entry))));
                    }
                    IndexValue::Text(input)
                }
                FieldValue::Packed(words) => {
                    let Some((last, others)) = words.split_last() else { continue };
                    document.extend(others.iter().map(|word| (field, IndexValue::Unsigned(*word))));
                    IndexValue::Unsigned(*last)
                }
                FieldValue::Flat(entry) => {
                    let value = split_flat_entry(&entry).1.to_owned();
                    document.extend(self.second_field(number).map(|entries| (entries, IndexValue::Text(entry))));
                    IndexValue::Text(value)
                }
                FieldValue::Range(bounds) => {
                    let Some(upper) = self.second_field(number) else { continue };
                    let (low, high) = match *bounds {
                        RangeBounds::Number(low, high) => (IndexValue::Long(low), IndexValue::Long(high)),
                        RangeBounds::Ip(low, high) => (IndexValue::Ip(low), IndexValue::Ip(high)),
                    };
                    document.push((upper, high));
                    low
                }
            };
            document.push((field, value));
            if !self.is_named(number) {
                continue;
            }
            match present.iter_mut().rfind(|(known, _)| *known == number) {
                Some((_, known)) => *known |= has_words,
                None => present.push((number, has_words)),
            }
        }
        for (number, has_words) in present {
            let Some(leaf) = self.mapping.leaf(number) else { continue };
            document.push((self.field_names, IndexValue::Shared(leaf.path.clone())));
            if !has_words && leaf.field_type.is_text() {
                document.push((self.field_names, IndexValue::Text(wordless(&leaf.path))));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::AnalyzerRegistry;
    use serde_json::json;
    use tandem_common::mapping::{MappingRules, ParseMode};
    use tantivy::collector::Count;
    use tantivy::query::TermQuery;
    use tantivy::schema::IndexRecordOption;
    use tantivy::{Index, IndexWriter, Term};

    fn mapping(body: &serde_json::Value) -> Arc<Mapping> {
        Arc::new(Mapping::parse(body, &MappingRules::default()).unwrap())
    }

    #[test]
    fn fields_keep_their_numbers() {
        let before = mapping(&json!({"properties": {"b": {"type": "text"}, "c": {"type": "long"}}}));
        let more = json!({"properties": {"a": {"type": "keyword", "normalizer": "lowercase"}, "d": {"type": "date"}}});
        let after = Arc::new(before.merge(&more, &MappingRules::default()).unwrap());
        let first = ShardSchema::derive(before, None);
        let second = ShardSchema::derive(after, Some(first.tantivy()));
        let names = |schema: &ShardSchema| schema.tantivy().fields().map(|(_, entry)| entry.name().to_owned()).collect::<Vec<_>>();
        assert_eq!(names(&second)[..names(&first).len()], names(&first));
        assert_eq!(names(&second)[names(&first).len()..], ["a", "d"]);
        for (field, entry) in first.tantivy().fields() {
            assert_eq!(second.tantivy().get_field_entry(field), entry);
        }
        // A schema read back from disk leads to the same.
        let text = serde_json::to_string(second.tantivy()).unwrap();
        let read: Schema = serde_json::from_str(&text).unwrap();
        assert_eq!(ShardSchema::derive(Arc::clone(second.mapping()), Some(&read)).tantivy(), second.tantivy());
    }

    #[test]
    fn numbers_have_no_lengths() {
        let body = json!({"properties": {"l": {"type": "long"}, "f": {"type": "float"}, "b": {"type": "boolean"}, "k": {"type": "keyword"},
            "t": {"type": "text"}, "off": {"type": "long", "index": false, "doc_values": false}}});
        let schema = ShardSchema::derive(mapping(&body), None);
        for (_, entry) in schema.tantivy().fields() {
            assert_eq!(entry.has_fieldnorms(), entry.name() == "t", "{}", entry.name());
        }
        assert!(schema.tantivy().get_field("off").is_err());
    }

    #[test]
    fn documents_say_which_fields_without_a_column_they_have() {
        let body = json!({"properties": {"t": {"type": "text"}, "k": {"type": "keyword"},
            "n": {"type": "keyword", "normalizer": "lowercase"}, "l": {"type": "long", "ignore_malformed": true, "doc_values": false}}});
        let schema = ShardSchema::derive(mapping(&body), None);
        let index = Index::create_in_ram(schema.tantivy().clone());
        AnalyzerRegistry::default().register(index.tokenizers());
        AnalyzerRegistry::default().register(index.fast_field_tokenizer());
        let mut writer: IndexWriter<IndexDocument> = index.writer_with_num_threads(1, 20_000_000).unwrap();
        for (id, source) in [("1", r#"{"t":"a b","k":"x","n":"X"}"#), ("2", r#"{"t":"...","l":"z"}"#), ("3", r#"{"l":[1,2]}"#)] {
            let parsed = schema.mapping().parse_document(id, source.as_bytes(), ParseMode::Strict).unwrap();
            let meta = DocumentMeta { id, routing: None, seq_no: SeqNo(0), op_term: PrimaryTerm(1), version: 1, source: source.into() };
            for document in schema.documents(parsed, meta) {
                writer.add_document(document).unwrap();
            }
        }
        writer.commit().unwrap();
        let searcher = index.reader().unwrap().searcher();
        let count = |term: Term| searcher.search(&TermQuery::new(term, IndexRecordOption::Basic), &Count).unwrap();
        assert_eq!(count(schema.field_name_terms("t").0), 2);
        assert_eq!(count(schema.field_name_terms("t").1), 1);
        assert_eq!(count(schema.field_name_terms("l").0), 1);
        assert_eq!(count(schema.field_name_terms("k").0), 0);
        assert_eq!(count(schema.field_name_terms("n").0), 1);
        assert_eq!(["t", "k", "n", "l"].map(|path| schema.is_counted(path)), [false, true, false, false]);
        assert_eq!(count(Term::from_field_text(schema.ignored(), "l")), 1);
        assert_eq!(count(Term::from_field_text(schema.id(), "2")), 1);
    }
}
