//! Derives the tantivy schema from a mapping, and builds tantivy documents from parsed documents.
//!
//! The schema is append-only: it depends on the mapping and on the schema before it, so that an
//! index can be reopened with more fields while its old segments stay as they are.
//!
//! Every leaf is a field of its own, [named](name_in) by its path. A text field has frequencies,
//! positions and norms. Keywords, integers and booleans have terms and doc values. Floats and dates
//! have only doc values, on which range and term queries are as fast. Some leaves have a second
//! field: the upper bounds of a range, the values of a flat object with their paths, and the
//! suggestions of a completion field, prefixed with their analyzed form. Its name is that of the
//! first plus `..` and a suffix. `exists` and the document count for scoring come from the doc
//! values of a leaf. For leaves without them, `_field_names` holds the path of every leaf in which
//! a document has a value.

mod analyze;
mod check;
mod fields;
mod fit;
mod in_memory;
mod names;

pub use analyze::count_words;
pub(crate) use names::name_among;
pub use names::{entries_name, name_in, upper_name};

use super::index_document::{IndexDocument, IndexValue, Overlaps};
use bytes::Bytes;
use fields::{Appender, has_norms, raw_text};
use smallvec::SmallVec;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::{PrimaryTerm, SeqNo};
use tandem_mapping::field_types::split_flat_entry;
use tandem_mapping::{
    FieldType, FieldValue, Mapping, ParsedDocument, PositionedToken, RangeBounds, Suggestion,
};
use tantivy::schema::{
    FAST, Field, FieldEntry, FieldType as TypeOfField, IndexRecordOption, STORED, Schema,
};
use tantivy::tokenizer::{PreTokenizedString, Token};

/// The maximum number of text fields with norms. Each costs a byte per document, whether or not the
/// document has the field.
const NORMED_FIELDS_MAX: usize = 256;

/// About how many values a document has beside those of its leaves.
const SYSTEM_VALUES: usize = 12;

/// The fields of one index. Field numbers are never reused.
pub struct ShardSchema {
    schema: Schema,
    mapping: Arc<Mapping>,
    /// The field of each leaf, by the leaf's number; `None` if it is neither searched nor sorted.
    leaf_fields: Vec<Option<Field>>,
    /// The second field of the leaves that have two, by the leaf's number.
    second_fields: HashMap<u32, Field>,
    /// The paths of the escaped fields.
    escaped: HashMap<Field, String>,
    /// Whether a leaf is named in `_field_names`, by the leaf's number.
    named_leaves: Vec<bool>,
    /// The numbers of the leaves whose values are computed from their tokens: token counts and
    /// suggestions.
    analyzed_values: Vec<u32>,
    /// The numbers of the leaves whose texts give their own term frequencies.
    with_frequencies: Vec<u32>,
    overlaps: Overlaps,
    id: Field,
    source: Field,
    seq_no: Field,
    op_term: Field,
    version: Field,
    routing: Field,
    field_names: Field,
    ignored: Field,
    /// `_doc_count`: how many documents this one counts as in aggregations, if given.
    doc_count: Field,
    nested: Option<NestedFields>,
    /// See [`Self::with_origins`].
    origin: Option<Field>,
}

/// The metadata fields of nested documents. Only indices with nested objects have them.
#[derive(Clone, Copy, Debug)]
pub struct NestedFields {
    /// `_nested_path`: the path of the object. Root documents do not have it.
    pub path: Field,
    /// `_root`: the id of the root document. Replacing that document deletes its nested documents
    /// by this term.
    pub root: Field,
}

/// The metadata of an operation that is indexed with its document.
#[derive(Clone, Debug)]
pub struct DocumentMeta<'a> {
    /// The document's id.
    pub id: &'a str,
    /// Its routing, if it was given.
    pub routing: Option<&'a str>,
    /// The sequence number of the operation.
    pub seq_no: SeqNo,
    /// The primary term under which it was first sequenced.
    pub op_term: PrimaryTerm,
    /// The document's version.
    pub version: i64,
    /// The document as it was sent.
    pub source: Bytes,
}

pub(crate) const FIELD_NAMES: &str = "_field_names";

/// The column of [`ShardSchema::with_origins`].
pub(crate) const ORIGIN: &str = "_seq_no..origin";

/// The `_ignored` term of a document that is set aside: none of its fields is indexed. No leaf has
/// this path.
pub(crate) const SET_ASIDE: &str = "_source";

/// The `_field_names` term of the documents that a release has set aside. No path begins with a
/// dot.
pub(crate) fn set_aside_by(release: &str) -> String {
    format!(".set aside by {release}")
}

/// The `_field_names` term for a text without tokens. The field exists, but does not count in the
/// statistics for scoring.
pub(crate) fn wordless(path: &str) -> String {
    format!("\u{0}{path}")
}

fn token_of(word: PositionedToken) -> Token {
    Token {
        text: word.text,
        position: word.position,
        position_length: word.length,
        ..Token::default()
    }
}

/// Whether every document with a value in the field has a doc value. A normalizer may produce no
/// token for a value.
fn is_counted(entry: &FieldEntry) -> bool {
    match entry.field_type() {
        TypeOfField::Str(options) => options.get_fast_field_tokenizer_name() == Some("raw"),
        other => other.is_fast(),
    }
}

impl ShardSchema {
    /// The schema for `mapping` in an index without analysis settings, keeping every field of
    /// `previous` at its number.
    pub fn derive(mapping: Arc<Mapping>, previous: Option<&Schema>) -> ShardSchema {
        Self::derive_with(mapping, previous, AnalyzerRegistry::built_in())
    }

    /// As [`Self::derive`], in an index with these analyzers and similarities.
    pub fn derive_with(
        mapping: Arc<Mapping>,
        previous: Option<&Schema>,
        analysis: &AnalyzerRegistry,
    ) -> ShardSchema {
        let mut fields = Appender::new(previous);
        let column = || TypeOfField::I64(FAST.into());
        let stored_text = || TypeOfField::Str(raw_text().set_stored());
        let id = fields.field("_id", stored_text());
        let source = fields.field("_source", TypeOfField::Bytes(STORED.into()));
        let seq_no = fields.field("_seq_no", column());
        let op_term = fields.field(names::PRIMARY_TERM, TypeOfField::U64(FAST.into()));
        let version = fields.field("_version", column());
        let routing = fields.field("_routing", stored_text());
        let field_names = fields.field(FIELD_NAMES, TypeOfField::Str(raw_text()));
        let ignored = fields.field("_ignored", stored_text());
        let doc_count = fields.field("_doc_count", column());
        let nested = (!mapping.nested_paths().is_empty()).then(|| fields.nested());
        let mut normed = 0;
        let mut second_fields = HashMap::new();
        let mut leaf_fields = Vec::with_capacity(mapping.leaves().len());
        let mut analyzed_values = Vec::new();
        let mut counting_overlaps = Vec::new();
        for (number, leaf) in (0..).zip(mapping.leaves()) {
            normed += usize::from(has_norms(leaf));
            let field = fields.leaf(leaf, normed <= NORMED_FIELDS_MAX, analysis);
            if field.is_some()
                && has_norms(leaf)
                && analysis
                    .similarities()
                    .counts_overlaps(leaf.options().similarity.as_deref())
            {
                counting_overlaps.extend(field);
            }
            leaf_fields.push(field);
            if field.is_some()
                && let Some(second) = fields.second(leaf)
            {
                second_fields.insert(number, second);
            }
            if matches!(
                leaf.field_type,
                FieldType::TokenCount | FieldType::Completion
            ) {
                analyzed_values.push(number);
            }
        }
        let (schema, escaped) = fields.build();
        let is_named = |field: &Option<Field>| {
            field.is_none_or(|field| !is_counted(schema.get_field_entry(field)))
        };
        let named_leaves = leaf_fields.iter().map(is_named).collect();
        let lacks_positions = |field: &Field| {
            schema
                .get_field_entry(*field)
                .field_type()
                .index_record_option()
                == Some(IndexRecordOption::WithFreqs)
        };
        let with_frequencies = (0..)
            .zip(&leaf_fields)
            .filter_map(|(number, field)| field.filter(lacks_positions).map(|_| number))
            .collect();
        let overlaps = match (mapping.discounts_overlaps(), counting_overlaps.is_empty()) {
            (false, _) => Overlaps::Counted,
            (true, true) => Overlaps::Discounted,
            (true, false) => Overlaps::CountedIn(counting_overlaps.into()),
        };
        ShardSchema {
            schema,
            mapping,
            leaf_fields,
            named_leaves,
            second_fields,
            escaped,
            analyzed_values,
            with_frequencies,
            overlaps,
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
            origin: previous.and_then(|previous| previous.get_field(ORIGIN).ok()),
        }
    }

    /// Adds a column for the sequence numbers that documents have on another server. Schemas
    /// derived from this one keep it.
    #[must_use]
    pub fn with_origins(self) -> Self {
        let mut fields = Appender::new(Some(&self.schema));
        let origin = Some(fields.field(ORIGIN, TypeOfField::I64(FAST.into())));
        Self {
            schema: fields.build().0,
            origin,
            ..self
        }
    }

    /// Gives the result of [`Self::documents`] its origin, if the index has that column.
    pub fn set_origin(&self, documents: &mut [IndexDocument], origin: Option<i64>) {
        if let (Some(field), Some(origin), Some(root)) = (self.origin, origin, documents.last_mut())
        {
            root.insert(field, IndexValue::Long(origin));
        }
    }

    /// The tantivy schema.
    pub fn tantivy(&self) -> &Schema {
        &self.schema
    }

    /// The mapping that it was derived from.
    pub fn mapping(&self) -> &Arc<Mapping> {
        &self.mapping
    }

    /// The field of a leaf, by the leaf's number; `None` if it is neither searched nor sorted.
    pub fn leaf_field(&self, leaf: u32) -> Option<Field> {
        self.leaf_fields
            .get(usize::try_from(leaf).ok()?)
            .copied()
            .flatten()
    }

    /// The second field of a leaf, by the leaf's number: the upper ends of a range, the entries of
    /// a flat object.
    pub fn second_field(&self, leaf: u32) -> Option<Field> {
        self.second_fields.get(&leaf).copied()
    }

    /// The name of a field as users know it.
    pub fn path(&self, field: Field) -> &str {
        self.escaped
            .get(&field)
            .map_or_else(|| self.schema.get_field_name(field), String::as_str)
    }

    /// `_id`: one unanalyzed term, stored.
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

    /// `_routing`: one unanalyzed term, stored.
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

    /// Whether the column of a leaf says which documents have a value in it; otherwise
    /// `_field_names` does.
    pub fn is_counted(&self, path: &str) -> bool {
        self.schema
            .get_field(&name_in(&self.schema, path))
            .is_ok_and(|field| is_counted(self.schema.get_field_entry(field)))
    }

    /// The `_field_names` terms for a path without doc values: one for a value, and one for a value
    /// without tokens.
    pub fn field_name_terms(&self, path: &str) -> (tantivy::Term, tantivy::Term) {
        let name = name_in(&self.schema, path);
        (
            tantivy::Term::from_field_text(self.field_names, &name),
            tantivy::Term::from_field_text(self.field_names, &wordless(&name)),
        )
    }

    /// The fields of nested documents, if the mapping has nested objects.
    pub fn nested(&self) -> Option<NestedFields> {
        self.nested
    }

    /// The index documents for a parsed document: those of its nested objects, then its own. They
    /// must stay together, in this order.
    pub fn documents(&self, parsed: ParsedDocument, meta: DocumentMeta<'_>) -> Vec<IndexDocument> {
        let mut documents = Vec::with_capacity(1 + parsed.nested.len());
        for nested in parsed.nested {
            let Some(fields) = self.nested else { break };
            let mut values = Vec::with_capacity(nested.values.len() + SYSTEM_VALUES);
            values.push((fields.path, IndexValue::Shared(nested.path)));
            values.push((fields.root, IndexValue::Text(meta.id.to_owned())));
            self.add_values(&mut values, nested.values);
            documents.push(IndexDocument::new(values, None).with_overlaps(self.overlaps.clone()));
        }
        let mut values = Vec::with_capacity(parsed.values.len() + SYSTEM_VALUES);
        values.push((self.id, IndexValue::Text(meta.id.to_owned())));
        values.push((self.seq_no, IndexValue::Long(meta.seq_no.0)));
        values.push((self.op_term, IndexValue::Unsigned(meta.op_term.0)));
        values.push((self.version, IndexValue::Long(meta.version)));
        values.extend(
            meta.routing
                .map(|routing| (self.routing, IndexValue::Text(routing.to_owned()))),
        );
        values.extend(
            parsed
                .ignored
                .into_iter()
                .map(|path| (self.ignored, IndexValue::Text(path))),
        );
        values.extend(
            parsed
                .doc_count
                .map(|count| (self.doc_count, IndexValue::Long(count))),
        );
        self.add_values(&mut values, parsed.values);
        documents.push(
            IndexDocument::new(values, Some((self.source, meta.source)))
                .with_overlaps(self.overlaps.clone()),
        );
        documents
    }

    /// As [`Self::documents`], for a document whose fields `release` cannot index. It has only its
    /// metadata and its source.
    pub fn set_aside(&self, meta: DocumentMeta<'_>, release: &str) -> Vec<IndexDocument> {
        let mut documents = self.documents(
            ParsedDocument {
                ignored: vec![SET_ASIDE.to_owned()],
                ..ParsedDocument::default()
            },
            meta,
        );
        documents.iter_mut().for_each(|root| {
            root.insert(self.field_names, IndexValue::Text(set_aside_by(release)))
        });
        documents
    }

    fn is_named(&self, leaf: u32) -> bool {
        usize::try_from(leaf)
            .ok()
            .and_then(|leaf| self.named_leaves.get(leaf).copied())
            .unwrap_or(true)
    }

    fn add_values(&self, document: &mut Vec<(Field, IndexValue)>, values: Vec<(u32, FieldValue)>) {
        let mut present: SmallVec<[u32; 32]> = SmallVec::new();
        for (number, value) in values {
            let Some(field) = self.leaf_field(number) else {
                continue;
            };
            let value = match value {
                FieldValue::Text(text) => IndexValue::Text(text),
                FieldValue::Long(value) => IndexValue::Long(value),
                FieldValue::Double(value) => IndexValue::Double(value),
                FieldValue::Bool(value) => IndexValue::Bool(value),
                FieldValue::Unsigned(value) => IndexValue::Unsigned(value),
                FieldValue::Ip(address) => IndexValue::Ip(address),
                FieldValue::PositionGap(gap) => IndexValue::PositionGap(gap),
                FieldValue::Words(words) => {
                    let tokens = words.into_iter().map(token_of).collect();
                    IndexValue::Words(Box::new(PreTokenizedString {
                        text: String::new(),
                        tokens,
                    }))
                }
                FieldValue::Suggestion(suggestion) => {
                    let Suggestion {
                        input,
                        mut entries,
                        contexts,
                        ..
                    } = *suggestion;
                    if !contexts.is_empty() {
                        entries = contexts
                            .iter()
                            .flat_map(|context| {
                                entries.iter().map(move |entry| format!("{context}{entry}"))
                            })
                            .collect();
                    }
                    if let Some(second) = self.second_field(number) {
                        document.extend(
                            entries
                                .into_iter()
                                .map(|entry| (second, IndexValue::Text(entry))),
                        );
                    }
                    IndexValue::Text(input)
                }
                FieldValue::Packed(words) => {
                    let Some((last, others)) = words.split_last() else {
                        continue;
                    };
                    document.extend(
                        others
                            .iter()
                            .map(|word| (field, IndexValue::Unsigned(*word))),
                    );
                    IndexValue::Unsigned(*last)
                }
                FieldValue::Flat(entry) => {
                    let value = split_flat_entry(&entry).1.to_owned();
                    document.extend(
                        self.second_field(number)
                            .map(|entries| (entries, IndexValue::Text(entry))),
                    );
                    IndexValue::Text(value)
                }
                FieldValue::Range(bounds) => {
                    let Some(upper) = self.second_field(number) else {
                        continue;
                    };
                    let (low, high) = match *bounds {
                        RangeBounds::Number(low, high) => {
                            (IndexValue::Long(low), IndexValue::Long(high))
                        }
                        RangeBounds::Ip(low, high) => (IndexValue::Ip(low), IndexValue::Ip(high)),
                    };
                    document.push((upper, high));
                    low
                }
            };
            document.push((field, value));
            if self.is_named(number) && !present.iter().rev().any(|known| *known == number) {
                present.push(number);
            }
        }
        for (leaf, field) in present
            .into_iter()
            .filter_map(|number| self.mapping.leaf(number).zip(self.leaf_field(number)))
        {
            let name = if self.escaped.contains_key(&field) {
                self.schema.get_field_name(field).into()
            } else {
                leaf.path.clone()
            };
            document.push((self.field_names, IndexValue::Shared(name)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_mapping::{MappingRules, ParseMode};
    use tantivy::collector::Count;
    use tantivy::query::TermQuery;
    use tantivy::{Index, IndexWriter, Term};

    fn mapping(body: &serde_json::Value) -> Arc<Mapping> {
        Arc::new(Mapping::parse(body, &MappingRules::default()).unwrap())
    }

    #[test]
    fn fields_keep_their_numbers() {
        let before =
            mapping(&json!({"properties": {"b": {"type": "text"}, "c": {"type": "long"}}}));
        let more = json!({"properties": {"a": {"type": "keyword", "normalizer": "lowercase"}, "d": {"type": "date"}}});
        let after = Arc::new(before.merge(&more, &MappingRules::default()).unwrap());
        let first = ShardSchema::derive(before, None);
        let second = ShardSchema::derive(after, Some(first.tantivy()));
        let names = |schema: &ShardSchema| {
            schema
                .tantivy()
                .fields()
                .map(|(_, entry)| entry.name().to_owned())
                .collect::<Vec<_>>()
        };
        assert_eq!(names(&second)[..names(&first).len()], names(&first));
        assert_eq!(names(&second)[names(&first).len()..], ["a", "d"]);
        for (field, entry) in first.tantivy().fields() {
            assert_eq!(second.tantivy().get_field_entry(field), entry);
        }
        // A schema that is read back from disk gives the same result.
        let text = serde_json::to_string(second.tantivy()).unwrap();
        let read: Schema = serde_json::from_str(&text).unwrap();
        assert_eq!(
            ShardSchema::derive(Arc::clone(second.mapping()), Some(&read)).tantivy(),
            second.tantivy()
        );
    }

    #[test]
    fn a_leaf_and_the_root_of_nested_documents_never_share_a_field_or_change_theirs() {
        let leaf = json!({"properties": {"_root": {"type": "long"}}});
        let nested = json!({"properties": {"n": {"type": "nested"}}});
        for (first, second) in [(&leaf, &nested), (&nested, &leaf)] {
            let before = ShardSchema::derive(mapping(first), None);
            let both = Arc::new(
                before
                    .mapping()
                    .merge(second, &MappingRules::default())
                    .unwrap(),
            );
            let after = ShardSchema::derive(Arc::clone(&both), Some(before.tantivy()));
            let fields = |schema: &ShardSchema| {
                (
                    schema.leaf_field(0),
                    schema.nested().map(|nested| nested.root),
                )
            };
            let (own, root) = fields(&after);
            assert!(own.is_some() && root.is_some() && own != root);
            assert!([(own, None), (None, root)].contains(&fields(&before)));
            assert_eq!(
                fields(&ShardSchema::derive(both, Some(after.tantivy()))),
                (own, root)
            );
            assert_eq!(
                after
                    .tantivy()
                    .get_field(&name_in(after.tantivy(), "_root"))
                    .ok(),
                own
            );
        }
    }

    #[test]
    fn a_field_that_an_earlier_release_has_named_keeps_its_terms() {
        let mut earlier = Schema::builder();
        let field = earlier.add_text_field("a\0", raw_text());
        let schema = ShardSchema::derive(
            mapping(&json!({"properties": {"a\0": {"type": "keyword"}}})),
            Some(&earlier.build()),
        );
        assert_eq!(schema.leaf_field(0), Some(field));
    }

    #[test]
    fn numbers_have_no_lengths() {
        let body = json!({"properties": {"l": {"type": "long"}, "f": {"type": "float"}, "b": {"type": "boolean"}, "k": {"type": "keyword"},
            "t": {"type": "text"}, "off": {"type": "long", "index": false, "doc_values": false}}});
        let schema = ShardSchema::derive(mapping(&body), None);
        for (_, entry) in schema.tantivy().fields() {
            assert_eq!(
                entry.has_fieldnorms(),
                entry.name() == "t",
                "{}",
                entry.name()
            );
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
        let mut writer: IndexWriter<IndexDocument> =
            index.writer_with_num_threads(1, 20_000_000).unwrap();
        for (id, source) in [
            ("1", r#"{"t":"a b","k":"x","n":"X"}"#),
            ("2", r#"{"t":"...","l":"z"}"#),
            ("3", r#"{"l":[1,2]}"#),
        ] {
            let parsed = schema
                .mapping()
                .parse_document(id, source.as_bytes(), ParseMode::Strict)
                .unwrap();
            let meta = DocumentMeta {
                id,
                routing: None,
                seq_no: SeqNo(0),
                op_term: PrimaryTerm(1),
                version: 1,
                source: source.into(),
            };
            crate::segment_writer::add_segment(&writer, schema.documents(parsed, meta)).unwrap();
        }
        writer.commit().unwrap();
        let searcher = index.reader().unwrap().searcher();
        let count = |term: Term| {
            searcher
                .search(&TermQuery::new(term, IndexRecordOption::Basic), &Count)
                .unwrap()
        };
        assert_eq!(count(schema.field_name_terms("t").0), 2);
        assert_eq!(count(schema.field_name_terms("t").1), 1);
        assert_eq!(count(schema.field_name_terms("l").0), 1);
        assert_eq!(count(schema.field_name_terms("k").0), 0);
        assert_eq!(count(schema.field_name_terms("n").0), 1);
        assert_eq!(
            ["t", "k", "n", "l"].map(|path| schema.is_counted(path)),
            [false, true, false, false]
        );
        assert_eq!(count(Term::from_field_text(schema.ignored(), "l")), 1);
        assert_eq!(count(Term::from_field_text(schema.id(), "2")), 1);
    }
}
