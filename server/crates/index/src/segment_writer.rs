//! Writes a segment in the format of tantivy.
//!
//! tantivy has its own segment writer, which takes any document and keeps the terms of all fields in one table. This one exploits the
//! structure of our documents, and that few of their terms repeat ([`FieldTerms`]). Doc values and stored fields are left to tantivy. Both
//! writers produce identical bytes, which a test checks, except that this one also marks texts without tokens, can leave overlapping
//! tokens out of a field's length, and takes term frequencies.

use super::field_terms::FieldTerms;
use crate::index_document::{IndexDocument, IndexValue};
use crate::schema::{FIELD_NAMES, wordless};
use tantivy::directory::TerminatingWrite as _;
use tantivy::fastfield::FastFieldsWriter;
use tantivy::fieldnorm::{FieldNormReaders, FieldNormsSerializer, FieldNormsWriter};
use tantivy::index::SegmentComponent;
use tantivy::postings::InvertedIndexSerializer;
use tantivy::schema::{Field, FieldType, IndexRecordOption, Schema};
use tantivy::store::StoreWriter;
use tantivy::tokenizer::{MAX_TOKEN_LEN, TextAnalyzer, Token, TokenStream as _};
use tantivy::{DocId, Segment, TantivyError, f64_to_u64, i64_to_u64};

/// The name of the tokenizer that leaves a text as it is.
const WHOLE: &str = "raw";

/// The position gap between two values of a field.
const POSITION_GAP: u32 = 1;

/// Writes the files of one segment.
pub struct SegmentWriter {
    segment: Segment,
    schema: Schema,
    /// The indexed fields that have occurred so far, by number.
    fields: Vec<Option<Box<SearchedField>>>,
    norms: FieldNormsWriter,
    columns: FastFieldsWriter,
    stored: StoreWriter,
    max_doc: DocId,
}

/// A field with terms.
struct SearchedField {
    terms: FieldTerms,
    /// The analyzer of its values. Without one, a value is a single term.
    analyzer: Option<TextAnalyzer>,
    has_norms: bool,
    is_text: bool,
}

/// The position state of a field in the current document.
#[derive(Default)]
struct Words {
    count: u32,
    /// How many of the tokens are at the position of the one before them.
    overlaps: u32,
    /// The position of the last token.
    last: Option<u32>,
    /// The position at which the next value begins.
    begin: u32,
    end: u32,
}

impl SearchedField {
    /// `None` for a field that is not indexed.
    fn begin(segment: &Segment, schema: &Schema, field: Field) -> tantivy::Result<Option<Self>> {
        let entry = schema.get_field_entry(field);
        if !entry.is_indexed() {
            return Ok(None);
        }
        let indexing = match entry.field_type() {
            FieldType::Str(options) => options.get_indexing_options(),
            _ => None,
        };
        let record = indexing.map_or(IndexRecordOption::Basic, |options| options.index_option());
        let analyzer = match indexing.map(|options| options.tokenizer()).filter(|name| *name != WHOLE) {
            Some(name) => Some(segment.index().tokenizers().get(name).ok_or_else(|| {
                TantivyError::SchemaError(format!("the field [{}] needs the tokenizer [{name}], which is not there", entry.name()))
            })?),
            None => None,
        };
        let is_text = record.has_freq() && analyzer.is_some();
        Ok(Some(SearchedField { terms: FieldTerms::new(record), analyzer, has_norms: entry.has_fieldnorms(), is_text }))
    }

    /// Indexes all values of a document in this field.
    fn add(&mut self, doc: DocId, values: &[(Field, IndexValue)]) -> Words {
        let mut words = Words::default();
        for (_, value) in values {
            match value {
                IndexValue::Text(text) => self.add_text(doc, text, &mut words),
                IndexValue::Shared(text) => self.add_text(doc, text, &mut words),
                IndexValue::Words(given) => {
                    given.tokens.iter().for_each(|token| add_word(&mut self.terms, doc, token, &mut words));
                    words.end_value();
                }
                IndexValue::Long(value) => self.add_number(doc, i64_to_u64(*value), &mut words),
                IndexValue::Unsigned(value) => self.add_number(doc, *value, &mut words),
                IndexValue::Double(value) => self.add_number(doc, f64_to_u64(*value), &mut words),
                IndexValue::Bool(value) => self.add_number(doc, u64::from(*value), &mut words),
                IndexValue::Ip(address) => {
                    self.terms.add(&address.octets(), doc, 0);
                    words.count += 1;
                }
            }
        }
        words
    }

    fn add_number(&mut self, doc: DocId, number: u64, words: &mut Words) {
        self.terms.add(&number.to_be_bytes(), doc, 0);
        words.count += 1;
    }

    fn add_text(&mut self, doc: DocId, text: &str, words: &mut Words) {
        let Self { terms, analyzer, .. } = self;
        match analyzer {
            Some(analyzer) => analyzer.token_stream(text).process(&mut |token| add_word(terms, doc, token, words)),
            None if text.len() <= MAX_TOKEN_LEN => {
                terms.add(text.as_bytes(), doc, words.begin);
                words.count += 1;
                words.end = words.begin + 1;
            }
            None => {}
        }
        words.end_value();
    }
}

impl Words {
    fn end_value(&mut self) {
        self.end += POSITION_GAP;
        self.begin = self.end;
    }
}

/// Tokens that are too long for tantivy are dropped, as its own writer does.
fn add_word(terms: &mut FieldTerms, doc: DocId, token: &Token, words: &mut Words) {
    if token.text.len() > MAX_TOKEN_LEN {
        return;
    }
    let position = words.begin + token.position as u32;
    words.overlaps += u32::from(words.last.replace(position) == Some(position));
    if terms.has_own_frequencies() {
        let frequency = token.position_length as u32;
        words.count = words.count.saturating_add(frequency);
        return terms.add_times(token.text.as_bytes(), doc, frequency);
    }
    words.end = words.end.max(position + token.position_length as u32);
    words.count += 1;
    terms.add(token.text.as_bytes(), doc, position);
}

impl SegmentWriter {
    /// Starts an empty segment.
    pub fn begin(segment: Segment) -> tantivy::Result<Self> {
        let (index, schema) = (segment.index(), segment.schema());
        let settings = index.settings();
        let stored = StoreWriter::new(
            segment.open_write(SegmentComponent::Store)?,
            settings.docstore_compression,
            settings.docstore_blocksize,
            settings.docstore_compress_dedicated_thread,
        )?;
        Ok(SegmentWriter {
            fields: std::iter::repeat_with(|| None).take(schema.num_fields()).collect(),
            norms: FieldNormsWriter::for_schema(&schema),
            columns: FastFieldsWriter::from_schema_and_tokenizer_manager(&schema, index.fast_field_tokenizer().clone())?,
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
            let Some(searched) = self.searched(field)? else { continue };
            let (words, has_norms, is_text) = (searched.add(doc, values), searched.has_norms, searched.is_text);
            let length = if words.overlaps == 0 || document.counts_overlaps(field) { words.count } else { words.count - words.overlaps };
            if has_norms {
                self.norms.record(doc, field, length);
            }
            if length == 0 && is_text {
                self.mark_wordless(field)?;
            }
        }
        self.columns.add_document(document)?;
        self.stored.store(document, &self.schema)?;
        self.max_doc += 1;
        Ok(())
    }

    fn searched(&mut self, field: Field) -> tantivy::Result<Option<&mut SearchedField>> {
        let position = &mut self.fields[field.field_id() as usize];
        if position.is_none() {
            *position = SearchedField::begin(&self.segment, &self.schema, field)?.map(Box::new);
        }
        Ok(position.as_deref_mut())
    }

    /// Records that the current document has a text in `field` of which the analyzer has left no token.
    fn mark_wordless(&mut self, field: Field) -> tantivy::Result<()> {
        let (Ok(names), doc, term) = (self.schema.get_field(FIELD_NAMES), self.max_doc, wordless(self.schema.get_field_name(field))) else {
            return Ok(());
        };
        if let Some(names) = self.searched(names)? {
            names.terms.add(term.as_bytes(), doc, 0);
        }
        Ok(())
    }

    /// How many documents it has.
    pub fn max_doc(&self) -> DocId {
        self.max_doc
    }

    /// How many bytes it takes.
    pub fn bytes(&self) -> usize {
        let terms: usize = self.fields.iter().flatten().map(|field| field.terms.bytes()).sum();
        terms + self.norms.mem_usage() + self.columns.mem_usage() + self.stored.mem_usage()
    }

    /// Writes the files and returns the segment.
    pub fn finish(mut self) -> tantivy::Result<Segment> {
        let segment = self.segment;
        self.norms.fill_up_to_max_doc(self.max_doc);
        self.norms.serialize(FieldNormsSerializer::from_write(segment.open_write(SegmentComponent::FieldNorms)?)?, None)?;
        // The postings serializer needs the norms.
        let norms = FieldNormReaders::open(segment.open_read(SegmentComponent::FieldNorms)?)?;
        let mut serializer = InvertedIndexSerializer::open(&segment)?;
        let searched = (0..).zip(self.fields).filter_map(|(number, field)| Some((number, field?)));
        for (number, searched) in searched.filter(|(_, field)| field.terms.occurrences() > 0) {
            let field = Field::from_field_id(number);
            let mut written = serializer.new_field(field, searched.terms.occurrences(), norms.get_field(field)?)?;
            searched.terms.write(&mut written)?;
            written.close()?;
        }
        serializer.close()?;
        let mut columns = segment.open_write(SegmentComponent::FastFields)?;
        self.columns.serialize(&mut columns, None)?;
        columns.terminate()?;
        self.stored.close()?;
        Ok(segment)
    }
}

/// Adds `documents` to the index of `writer` as one segment, written as a shard writes it. For tests that need no shard.
///
/// # Errors
/// The segment cannot be written.
pub fn add_segment(
    writer: &tantivy::IndexWriter<IndexDocument>,
    documents: impl IntoIterator<Item = IndexDocument>,
) -> tantivy::Result<()> {
    let mut written = SegmentWriter::begin(writer.new_segment())?;
    documents.into_iter().try_for_each(|document| written.add(&document))?;
    let max_doc = written.max_doc();
    writer.add_segment(writer.index().new_segment_meta(written.finish()?.id(), max_doc))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use tantivy::Index;
    use tantivy::indexer::AddOperation;
    use tantivy::schema::{FAST, INDEXED, IpAddrOptions, STORED, STRING, TextFieldIndexing, TextOptions};
    use tantivy::tokenizer::PreTokenizedString;

    /// A keyword field, a text field with norms, one without, and a field of each numeric type.
    fn schema() -> Schema {
        let mut builder = Schema::builder();
        builder.add_text_field("word", STRING | FAST | STORED);
        let text = |norms: bool| {
            let indexing = TextFieldIndexing::default().set_tokenizer("default").set_fieldnorms(norms);
            TextOptions::default().set_indexing_options(indexing.set_index_option(IndexRecordOption::WithFreqsAndPositions))
        };
        builder.add_text_field("text", text(true));
        builder.add_text_field("short", text(false));
        builder.add_i64_field("long", INDEXED | FAST);
        builder.add_u64_field("unsigned", INDEXED);
        builder.add_f64_field("double", INDEXED | FAST);
        builder.add_bool_field("bool", INDEXED | FAST);
        builder.add_ip_addr_field("ip", IpAddrOptions::default().set_indexed().set_fast());
        builder.add_i64_field("column", FAST);
        builder.build()
    }

    fn value() -> impl Strategy<Value = (u32, IndexValue)> {
        let text = || prop_oneof!["[ab ]{0,12}", "(the same beginning ){1,2}[a-c]{0,3}", Just("x".repeat(MAX_TOKEN_LEN + 1))];
        let words = prop::collection::vec(("[ab]{1,2}", 0..5_usize, 1..3_usize), 0..4).prop_map(|mut words| {
            words.sort_by_key(|(_, position, _)| *position);
            let token = |(text, position, position_length)| Token { text, position, position_length, ..Token::default() };
            IndexValue::Words(Box::new(PreTokenizedString { text: String::new(), tokens: words.into_iter().map(token).collect() }))
        });
        prop_oneof![
            4 => (0..3_u32, text()).prop_map(|(field, text)| (field, IndexValue::Text(text))),
            1 => (0..3_u32, text()).prop_map(|(field, text)| (field, IndexValue::Shared(text.into()))),
            1 => (1..3_u32, words),
            1 => (-3..3_i64).prop_map(|value| (3, IndexValue::Long(value))),
            1 => any::<u64>().prop_map(|value| (4, IndexValue::Unsigned(value))),
            1 => (-1.0..1.0).prop_map(|value| (5, IndexValue::Double(value))),
            1 => any::<bool>().prop_map(|value| (6, IndexValue::Bool(value))),
            1 => any::<u32>().prop_map(|value| (7, IndexValue::Ip(std::net::Ipv4Addr::from(value).to_ipv6_mapped()))),
            1 => any::<i64>().prop_map(|value| (8, IndexValue::Long(value))),
        ]
    }

    /// Every file of a segment.
    fn files(segment: &Segment) -> Vec<Vec<u8>> {
        use SegmentComponent::{FastFields, FieldNorms, Positions, Postings, Store, Terms};
        let read = |component| segment.open_read(component).unwrap().read_bytes().unwrap().to_vec();
        [FieldNorms, Terms, Postings, Positions, FastFields, Store].map(read).into()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(40))]

        #[test]
        #[ignore = "long: scripts/check.sh runs it"]
        fn the_output_is_identical_to_that_of_tantivy(
            documents in prop::collection::vec(prop::collection::vec(value(), 0..8), 1..300)
        ) {
            let document = |values: &Vec<(u32, IndexValue)>| {
                let values = values.iter().map(|(field, value)| (Field::from_field_id(*field), value.clone()));
                IndexDocument::new(values.collect(), None)
            };
            let index = Index::create_in_ram(schema());
            let (ours, theirs) = (index.new_segment(), index.new_segment());
            let mut writer = SegmentWriter::begin(ours).unwrap();
            let mut library = tantivy::indexer::SegmentWriter::for_segment(1_000_000, theirs.clone()).unwrap();
            for values in &documents {
                writer.add(&document(values)).unwrap();
                library.add_document(AddOperation { opstamp: 0, document: document(values) }).unwrap();
            }
            library.finalize().unwrap();
            let ours = writer.finish().unwrap();
            prop_assert!(files(&ours) == files(&theirs));
        }
    }
}
