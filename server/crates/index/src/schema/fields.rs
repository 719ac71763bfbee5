//! The index fields of each field type.

use super::NestedFields;
use super::names::{
    LATE_ROOT, NESTED_PATH, PRIMARY_TERM, ROOT, entries_name, escaped, is_unfit, suggestions_name,
    upper_name,
};
use std::collections::HashMap;
use tandem_analysis::{AnalyzerRegistry, VERSION_KEY_TOKENIZER};
use tandem_mapping::{FieldType, IndexOptions, LeafField};
use tantivy::schema::{
    Field, FieldEntry, FieldType as TypeOfField, IndexRecordOption, IpAddrOptions, NumericOptions,
    Schema, SchemaBuilder, TextFieldIndexing, TextOptions,
};

/// One unanalyzed term per value, without frequencies or norms.
fn raw_term() -> TextFieldIndexing {
    TextFieldIndexing::default()
        .set_tokenizer("raw")
        .set_fieldnorms(false)
        .set_index_option(IndexRecordOption::Basic)
}

pub(super) fn raw_text() -> TextOptions {
    TextOptions::default().set_indexing_options(raw_term())
}

/// Adds fields to a schema. A field keeps its number from the previous schema, or takes the next
/// free one.
pub(super) struct Appender {
    known: Schema,
    /// Exists from the first new field on.
    builder: Option<SchemaBuilder>,
    added: HashMap<String, Field>,
    /// Whether a field has its use in this schema, by its number.
    taken: Vec<bool>,
    /// The paths of the escaped fields.
    escaped: HashMap<Field, String>,
}

impl Appender {
    pub(super) fn new(previous: Option<&Schema>) -> Self {
        let known = previous
            .cloned()
            .unwrap_or_else(|| SchemaBuilder::default().build());
        Appender {
            taken: vec![false; known.num_fields()],
            known,
            builder: None,
            added: HashMap::new(),
            escaped: HashMap::new(),
        }
    }

    /// Returns the schema, and the paths of its escaped fields. Without new fields it shares the
    /// memory of the previous one.
    pub(super) fn build(self) -> (Schema, HashMap<Field, String>) {
        (
            self.builder.map_or(self.known, SchemaBuilder::build),
            self.escaped,
        )
    }

    fn find(&self, name: &str) -> Option<Field> {
        self.known
            .get_field(name)
            .ok()
            .or_else(|| self.added.get(name).copied())
    }

    fn has(&self, name: &str) -> bool {
        self.find(name).is_some()
    }

    /// Returns the field of exactly this name, and adds it if it is new.
    pub(super) fn field(&mut self, name: &str, field_type: TypeOfField) -> Field {
        if let Some(field) = self.find(name) {
            self.taken[field.field_id() as usize] = true;
            return field;
        }
        let builder = self.builder.get_or_insert_with(|| {
            let mut builder = SchemaBuilder::default();
            for (_, entry) in self.known.fields() {
                builder.add_field(entry.clone());
            }
            builder
        });
        let field = builder.add_field(entry(name, field_type));
        self.added.insert(name.to_owned(), field);
        self.taken.push(true);
        field
    }

    /// Returns the metadata fields of nested documents. Call it before any leaf is added.
    pub(super) fn nested(&mut self) -> NestedFields {
        let is_late = self.has(LATE_ROOT) || (self.has(ROOT) && !self.has(NESTED_PATH));
        let path = self.field(NESTED_PATH, TypeOfField::Str(raw_text()));
        NestedFields {
            path,
            root: self.field(
                if is_late { LATE_ROOT } else { ROOT },
                TypeOfField::Str(raw_text()),
            ),
        }
    }

    /// Returns a field for a leaf, or `None` if another has its name. Only earlier releases have
    /// accepted such a mapping.
    fn for_leaf(&mut self, name: &str, field_type: TypeOfField) -> Option<Field> {
        let is_escaped = match name {
            PRIMARY_TERM => true,
            ROOT => self.has(NESTED_PATH) && !self.has(LATE_ROOT),
            // An earlier release has added it under its path, and its terms are there.
            _ => is_unfit(name) && !self.has(name),
        };
        let escaped = is_escaped.then(|| escaped(name));
        let own = escaped.as_deref().unwrap_or(name);
        if self
            .find(own)
            .is_some_and(|field| self.taken[field.field_id() as usize])
        {
            return None;
        }
        let field = self.field(own, field_type);
        if is_escaped {
            self.escaped.insert(field, name.to_owned());
        }
        Some(field)
    }

    /// The field of a leaf, if it has one.
    pub(super) fn leaf(
        &mut self,
        leaf: &LeafField,
        has_room_for_norms: bool,
        analysis: &AnalyzerRegistry,
    ) -> Option<Field> {
        self.for_leaf(&leaf.path, type_of(leaf, has_room_for_norms, analysis)?)
    }

    /// The second field of a leaf that has two.
    pub(super) fn second(&mut self, leaf: &LeafField) -> Option<Field> {
        match leaf.field_type {
            FieldType::FlatObject => self.for_leaf(
                &entries_name(&leaf.path),
                TypeOfField::Str(raw_text().set_fast("raw")),
            ),
            FieldType::Completion => {
                self.for_leaf(&suggestions_name(&leaf.path), TypeOfField::Str(raw_text()))
            }
            FieldType::IpRange => self.for_leaf(&upper_name(&leaf.path), address(false, true)),
            field_type if field_type.is_range() => self.for_leaf(
                &upper_name(&leaf.path),
                TypeOfField::I64(numeric(false, true)),
            ),
            _ => None,
        }
    }
}

/// tantivy's constructor panics on a name that begins with `-`, for the sake of its query parser,
/// which nothing here uses. Its deserializer takes any name.
fn entry(name: &str, field_type: TypeOfField) -> FieldEntry {
    if !name.starts_with('-') {
        return FieldEntry::new(name.to_owned(), field_type);
    }
    let renamed =
        serde_json::to_value(FieldEntry::new("_".to_owned(), field_type)).and_then(|mut entry| {
            entry["name"] = name.into();
            serde_json::from_value(entry)
        });
    renamed.expect("every commit stores its schema as JSON")
}

fn numeric(index: bool, column: bool) -> NumericOptions {
    let numeric = NumericOptions::default();
    let numeric = if index {
        numeric.set_indexed()
    } else {
        numeric
    };
    if column { numeric.set_fast() } else { numeric }
}

fn address(index: bool, column: bool) -> TypeOfField {
    let options = IpAddrOptions::default();
    let options = if index {
        options.set_indexed()
    } else {
        options
    };
    TypeOfField::IpAddr(if column { options.set_fast() } else { options })
}

/// Returns how a leaf is indexed, if it is.
pub(super) fn type_of(
    leaf: &LeafField,
    has_room_for_norms: bool,
    analysis: &AnalyzerRegistry,
) -> Option<TypeOfField> {
    use TypeOfField::{Bool, F64, I64, Str, U64};
    let options = leaf.is_in_index().then(|| leaf.options())?;
    Some(match leaf.field_type {
        FieldType::Text
        | FieldType::MatchOnlyText
        | FieldType::SearchAsYouType
        | FieldType::Shingle
        | FieldType::Prefix => {
            // With positions, a term is as frequent as it has positions.
            let has_own_frequencies = options.index_options == IndexOptions::Frequencies
                && analysis.reads_frequencies(leaf);
            let record = if has_own_frequencies {
                IndexRecordOption::WithFreqs
            } else {
                IndexRecordOption::WithFreqsAndPositions
            };
            let indexing = TextFieldIndexing::default()
                .set_tokenizer(&AnalyzerRegistry::tokenizer_name(&options.analyzer))
                .set_fieldnorms(has_norms(leaf) && has_room_for_norms)
                .set_index_option(record);
            Str(TextOptions::default().set_indexing_options(indexing))
        }
        FieldType::Keyword | FieldType::Wildcard | FieldType::Completion | FieldType::Join => {
            let tokenizer = options
                .normalizer
                .as_deref()
                .map(AnalyzerRegistry::normalizer_tokenizer_name);
            let tokenizer = tokenizer.as_deref().unwrap_or("raw");
            let mut text = TextOptions::default();
            if options.index {
                text = text.set_indexing_options(raw_term().set_tokenizer(tokenizer));
            }
            if options.doc_values {
                text = text.set_fast(tokenizer);
            }
            Str(text)
        }
        // Ranges need the sort keys in the column, and all other queries need the terms.
        FieldType::Version => Str(raw_text().set_fast(VERSION_KEY_TOKENIZER)),
        FieldType::FlatObject => Str(raw_text()),
        // Vectors are kept in segment files of their own.
        FieldType::KnnVector => U64(numeric(false, false)),
        // A feature is a term, and its value the position.
        FieldType::RankFeatures => Str(TextOptions::default().set_indexing_options(
            raw_term().set_index_option(IndexRecordOption::WithFreqsAndPositions),
        )),
        FieldType::Binary => Str(TextOptions::default().set_fast("raw")),
        // tantivy cannot search booleans by their doc values.
        FieldType::Boolean => Bool(numeric(
            options.index || options.doc_values,
            options.doc_values,
        )),
        FieldType::Long
        | FieldType::Integer
        | FieldType::Short
        | FieldType::Byte
        | FieldType::TokenCount => I64(numeric(options.index, options.doc_values)),
        FieldType::UnsignedLong => U64(numeric(options.index, options.doc_values)),
        // Doc values can answer every query, so terms are indexed only if there are no doc values.
        FieldType::Date | FieldType::DateNanos | FieldType::ScaledFloat => {
            I64(numeric(!options.doc_values, options.doc_values))
        }
        FieldType::Double | FieldType::Float | FieldType::HalfFloat => {
            F64(numeric(!options.doc_values, options.doc_values))
        }
        FieldType::Ip => address(options.index, options.doc_values),
        // These are searched through their columns alone.
        FieldType::GeoPoint
        | FieldType::XyPoint
        | FieldType::GeoShape
        | FieldType::XyShape
        | FieldType::RankFeature
        | FieldType::Percolator => U64(numeric(false, true)),
        FieldType::IntegerRange
        | FieldType::LongRange
        | FieldType::FloatRange
        | FieldType::DoubleRange
        | FieldType::DateRange => I64(numeric(false, true)),
        FieldType::IpRange => address(false, true),
        FieldType::ConstantKeyword | FieldType::Alias => return None,
    })
}

/// Whether a leaf has norms.
pub(super) fn has_norms(leaf: &LeafField) -> bool {
    matches!(
        leaf.field_type,
        FieldType::Text | FieldType::SearchAsYouType | FieldType::Shingle
    ) && leaf.options().norms
}
