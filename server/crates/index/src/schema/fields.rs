//! The index fields of each field type.

use super::{entries_name, suggestions_name, upper_name};
use tandem_analysis::AnalyzerRegistry;
use tandem_mapping::{FieldType, IndexOptions, LeafField};
use tantivy::schema::{
    Field, FieldEntry, IndexRecordOption, IpAddrOptions, NumericOptions, Schema, SchemaBuilder, TextFieldIndexing, TextOptions,
};

/// One unanalyzed term per value, without frequencies or norms.
fn raw_term() -> TextFieldIndexing {
    TextFieldIndexing::default().set_tokenizer("raw").set_fieldnorms(false).set_index_option(IndexRecordOption::Basic)
}

pub(super) fn raw_text() -> TextOptions {
    TextOptions::default().set_indexing_options(raw_term())
}

/// Adds fields to a schema. A field keeps its number from the previous schema, or takes the next free one.
pub(super) struct Appender {
    known: Schema,
    /// Exists from the first new field on.
    builder: Option<SchemaBuilder>,
}

impl Appender {
    pub(super) fn new(previous: Option<&Schema>) -> Self {
        Appender { known: previous.cloned().unwrap_or_else(|| SchemaBuilder::default().build()), builder: None }
    }

    /// Returns the schema. Without new fields it shares the memory of the previous one.
    pub(super) fn build(self) -> Schema {
        self.builder.map_or(self.known, SchemaBuilder::build)
    }

    pub(super) fn field(&mut self, entry: FieldEntry) -> Field {
        if let Ok(field) = self.known.get_field(entry.name()) {
            return field;
        }
        let builder = self.builder.get_or_insert_with(|| {
            let mut builder = SchemaBuilder::default();
            for (_, entry) in self.known.fields() {
                builder.add_field(entry.clone());
            }
            builder
        });
        builder.add_field(entry)
    }

    pub(super) fn number(&mut self, name: &str, entry: fn(String, NumericOptions) -> FieldEntry, options: NumericOptions) -> Field {
        self.field(entry(name.to_owned(), options))
    }

    pub(super) fn text(&mut self, name: &str, options: TextOptions) -> Field {
        self.field(FieldEntry::new_text(name.to_owned(), options))
    }

    fn address(&mut self, name: &str, index: bool, column: bool) -> Field {
        let options = IpAddrOptions::default();
        let options = if index { options.set_indexed() } else { options };
        let options = if column { options.set_fast() } else { options };
        self.field(FieldEntry::new_ip_addr(name.to_owned(), options))
    }

    pub(super) fn leaf(&mut self, leaf: &LeafField, has_room_for_norms: bool, analysis: &AnalyzerRegistry) -> Option<Field> {
        let options = leaf.options();
        let numeric = |index: bool, column: bool| {
            let numeric = NumericOptions::default();
            let numeric = if index { numeric.set_indexed() } else { numeric };
            if column { numeric.set_fast() } else { numeric }
        };
        if !options.index && !options.doc_values {
            return None;
        }
        Some(match leaf.field_type {
            FieldType::Text | FieldType::MatchOnlyText | FieldType::SearchAsYouType | FieldType::Shingle | FieldType::Prefix => {
                // With positions, a term is as frequent as it has positions.
                let has_own_frequencies = options.index_options == IndexOptions::Frequencies && analysis.reads_frequencies(leaf);
                let record = if has_own_frequencies { IndexRecordOption::WithFreqs } else { IndexRecordOption::WithFreqsAndPositions };
                let indexing = TextFieldIndexing::default()
                    .set_tokenizer(&AnalyzerRegistry::tokenizer_name(&options.analyzer))
                    .set_fieldnorms(has_norms(leaf) && has_room_for_norms)
                    .set_index_option(record);
                self.text(&leaf.path, TextOptions::default().set_indexing_options(indexing))
            }
            FieldType::Keyword | FieldType::Wildcard | FieldType::Completion | FieldType::Join => {
                let tokenizer = options.normalizer.as_deref().map(AnalyzerRegistry::normalizer_tokenizer_name);
                let tokenizer = tokenizer.as_deref().unwrap_or("raw");
                let mut text = TextOptions::default();
                if options.index {
                    text = text.set_indexing_options(raw_term().set_tokenizer(tokenizer));
                }
                if options.doc_values {
                    text = text.set_fast(tokenizer);
                }
                self.text(&leaf.path, text)
            }
            FieldType::FlatObject => self.text(&leaf.path, raw_text()),
            // Vectors are kept in segment files of their own.
            FieldType::KnnVector => self.number(&leaf.path, FieldEntry::new_u64, numeric(false, false)),
            // A feature is a term, and its value the position.
            FieldType::RankFeatures => {
                let indexing = raw_term().set_index_option(IndexRecordOption::WithFreqsAndPositions);
                self.text(&leaf.path, TextOptions::default().set_indexing_options(indexing))
            }
            FieldType::Binary => self.text(&leaf.path, TextOptions::default().set_fast("raw")),
            // tantivy cannot search booleans by their doc values.
            FieldType::Boolean => {
                self.number(&leaf.path, FieldEntry::new_bool, numeric(options.index || options.doc_values, options.doc_values))
            }
            FieldType::Long | FieldType::Integer | FieldType::Short | FieldType::Byte | FieldType::TokenCount => {
                self.number(&leaf.path, FieldEntry::new_i64, numeric(options.index, options.doc_values))
            }
            FieldType::UnsignedLong => self.number(&leaf.path, FieldEntry::new_u64, numeric(options.index, options.doc_values)),
            // Doc values can answer every query, so terms are indexed only if there are no doc values.
            FieldType::Date | FieldType::DateNanos | FieldType::ScaledFloat => {
                self.number(&leaf.path, FieldEntry::new_i64, numeric(!options.doc_values, options.doc_values))
            }
            FieldType::Double | FieldType::Float | FieldType::HalfFloat => {
                self.number(&leaf.path, FieldEntry::new_f64, numeric(!options.doc_values, options.doc_values))
            }
            FieldType::Ip => self.address(&leaf.path, options.index, options.doc_values),
            // These are searched through their columns alone.
            FieldType::GeoPoint
            | FieldType::XyPoint
            | FieldType::GeoShape
            | FieldType::XyShape
            | FieldType::RankFeature
            | FieldType::Percolator => self.number(&leaf.path, FieldEntry::new_u64, numeric(false, true)),
            FieldType::IntegerRange | FieldType::LongRange | FieldType::FloatRange | FieldType::DoubleRange | FieldType::DateRange => {
                self.number(&leaf.path, FieldEntry::new_i64, numeric(false, true))
            }
            FieldType::IpRange => self.address(&leaf.path, false, true),
            FieldType::ConstantKeyword | FieldType::Alias => return None,
        })
    }

    /// The second field of a leaf that has two.
    pub(super) fn second(&mut self, leaf: &LeafField) -> Option<Field> {
        match leaf.field_type {
            FieldType::FlatObject => Some(self.text(&entries_name(&leaf.path), raw_text().set_fast("raw"))),
            FieldType::Completion => Some(self.text(&suggestions_name(&leaf.path), raw_text())),
            FieldType::IpRange => Some(self.address(&upper_name(&leaf.path), false, true)),
            field_type if field_type.is_range() => {
                Some(self.number(&upper_name(&leaf.path), FieldEntry::new_i64, NumericOptions::default().set_fast()))
            }
            _ => None,
        }
    }
}

/// Whether a leaf has norms.
pub(super) fn has_norms(leaf: &LeafField) -> bool {
    matches!(leaf.field_type, FieldType::Text | FieldType::SearchAsYouType | FieldType::Shingle) && leaf.options().norms
}
