//! A leaf field of a mapping: its type, its parameters as given, and the options parsed from them.

use super::FieldValue;
use super::definition::java_value;
use super::field_types::{
    COLLATION_TYPE, CompletionContext, DateFormat, FieldType, GeoPoint, Kind, Moment, Number,
    Relations, Rounding, VectorOptions, collation_normalizer, is_collated, number_from_text,
    parameters, parse_ip, prefix_analyzer, scaled, shingle_analyzer, unsigned_from_text,
};
use super::geometry::{Geometry, GeometryOptions, Surface};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::sync::{Arc, OnceLock};
use tandem_common::Interner;
use tandem_common::error::{Error, Result};

/// The options in use, by the type and the JSON of the parameters. They are large, and most fields
/// have the same few.
static OPTIONS: Interner<(FieldType, String), LeafOptions> = Interner::new();

/// A field or sub-field that holds values.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeafField {
    /// The full path, such as `title` or `title.keyword`.
    pub path: Arc<str>,
    /// The mapping version that added it.
    pub since_version: u64,
    /// The field type.
    pub field_type: FieldType,
    /// The parameters that differ from their defaults.
    pub(crate) parameters: Map<String, Value>,
    /// The targets of `copy_to`.
    pub copy_to: Vec<String>,
    /// Parsed from the parameters on first use.
    #[serde(skip)]
    options: OnceLock<Arc<LeafOptions>>,
}

impl PartialEq for LeafField {
    fn eq(&self, other: &Self) -> bool {
        self.path == other.path
            && self.since_version == other.since_version
            && self.field_type == other.field_type
            && self.parameters == other.parameters
            && self.copy_to == other.copy_to
    }
}

/// What the postings of a term contain (`index_options`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IndexOptions {
    /// Documents only.
    Documents,
    /// Documents and term frequencies.
    Frequencies,
    /// Documents, term frequencies and positions.
    Positions,
}

/// The parsed parameters of a leaf.
#[derive(Clone, Debug)]
pub struct LeafOptions {
    /// Whether it can be searched through its terms.
    pub index: bool,
    /// Whether it has doc values, for sorting and aggregations.
    pub doc_values: bool,
    /// Whether it is a stored field.
    pub store: bool,
    /// The name of its similarity; the index's default unless given.
    pub similarity: Option<String>,
    /// Whether the similarity is used for scoring (keyword).
    pub use_similarity: bool,
    /// What the postings contain.
    pub index_options: IndexOptions,
    /// `split_queries_on_whitespace` (keyword).
    pub splits_queries: bool,
    /// Whether field lengths affect scores (text).
    pub norms: bool,
    /// Keywords with more characters than this are not indexed.
    pub ignore_above: Option<usize>,
    /// Whether malformed values are ignored instead of rejected; the index setting applies unless
    /// given.
    pub ignore_malformed: Option<bool>,
    /// Whether strings are converted to numbers and fractions are truncated; the index setting
    /// applies unless given.
    pub coerce: Option<bool>,
    /// The value that is indexed instead of an explicit null.
    pub null_value: Option<FieldValue>,
    /// The format that dates are parsed with.
    pub date_format: Arc<DateFormat>,
    /// The format that dates are printed in, if it differs.
    pub print_format: Option<Arc<DateFormat>>,
    /// The index analyzer; `default` unless given.
    pub analyzer: String,
    /// The analyzer for query text.
    pub search_analyzer: String,
    /// The analyzer for phrases in queries, if it differs.
    pub search_quote_analyzer: Option<String>,
    /// `min_chars` and `max_chars` of `index_prefixes`.
    pub index_prefixes: Option<(usize, usize)>,
    /// The name of a keyword's normalizer.
    pub normalizer: Option<String>,
    /// The position gap between two values of a text field; that of its analyzer unless given.
    pub position_increment_gap: Option<usize>,
    /// The value of a `constant_keyword` field.
    pub constant: Option<String>,
    /// The factor by which a `scaled_float` is multiplied before it is rounded.
    pub scaling_factor: f64,
    /// `ignore_z_value`: whether the third coordinate of a point is ignored instead of rejected.
    pub ignore_z: bool,
    /// Whether the terms of a text field can be loaded as fielddata.
    pub fielddata: bool,
    /// Whether a `completion` field keeps separators between tokens.
    pub preserve_separators: bool,
    /// The length at which a completion input is truncated, in UTF-16 units.
    pub max_input_length: usize,
    /// `enable_position_increments`: whether a `token_count` includes the positions of removed
    /// tokens.
    pub counts_places: bool,
    /// The parameters of a `knn_vector`.
    pub vector: Option<VectorOptions>,
    /// The relations of a `join` field.
    pub relations: Relations,
    /// The contexts of a `completion` field.
    pub contexts: Vec<CompletionContext>,
    /// Whether a greater rank feature scores higher.
    pub positive_score_impact: bool,
    /// How shapes are read.
    pub geometry: GeometryOptions,
}

impl LeafField {
    pub(crate) fn new(path: &str, since_version: u64, field_type: FieldType) -> Self {
        LeafField {
            path: path.into(),
            since_version,
            field_type,
            parameters: Map::new(),
            copy_to: Vec::new(),
            options: OnceLock::new(),
        }
    }

    /// Returns the implicit sub-fields of a `search_as_you_type` field: their names, types and
    /// inherited parameters.
    pub(crate) fn implied(&self) -> Vec<(String, FieldType, Map<String, Value>)> {
        if self.field_type != FieldType::SearchAsYouType || !self.flag("index", true) {
            return Vec::new();
        }
        let taken = ["analyzer", "search_analyzer", "norms"];
        let size = self
            .parameters
            .get("max_shingle_size")
            .and_then(Value::as_u64)
            .unwrap_or(3);
        let parameters = |size: u64| {
            let mut own: Map<String, Value> = self
                .parameters
                .iter()
                .filter(|(name, _)| taken.contains(&name.as_str()))
                .map(|(name, value)| (name.clone(), value.clone()))
                .collect();
            own.insert("doc_values".to_owned(), false.into());
            own.insert("max_shingle_size".to_owned(), size.into());
            own
        };
        let shingles =
            (2..=size).map(|size| (format!("_{size}gram"), FieldType::Shingle, parameters(size)));
        shingles
            .chain([(
                "_index_prefix".to_owned(),
                FieldType::Prefix,
                parameters(size),
            )])
            .collect()
    }

    /// Replaces the parameters and discards the options parsed from the old ones.
    pub(crate) fn set_parameters(&mut self, parameters: Map<String, Value>, copy_to: Vec<String>) {
        self.parameters = parameters;
        self.copy_to = copy_to;
        self.options = OnceLock::new();
    }

    /// Whether segments hold its values, as terms, doc values or vectors.
    pub fn is_in_index(&self) -> bool {
        !matches!(
            self.field_type,
            FieldType::ConstantKeyword | FieldType::Alias
        ) && (self.options().index || self.options().doc_values)
    }

    /// Whether it is an `icu_collation_keyword`: a keyword whose terms are sort keys.
    pub fn is_collated(&self) -> bool {
        is_collated(&self.parameters)
    }

    /// The name of its type in a mapping.
    pub fn type_name(&self) -> &'static str {
        if self.is_collated() {
            COLLATION_TYPE
        } else {
            self.field_type.name()
        }
    }

    /// Refuses a query that needs the letters of its terms.
    ///
    /// # Errors
    /// Its terms are sort keys.
    pub fn check_spelled(&self, query: &str) -> Result<()> {
        let refusal = || {
            Error::illegal_argument(format!(
                "[{query}] queries are not supported on [{COLLATION_TYPE}] fields."
            ))
        };
        if self.is_collated() {
            Err(refusal())
        } else {
            Ok(())
        }
    }

    /// Returns the parsed parameters.
    pub fn options(&self) -> &LeafOptions {
        self.options.get_or_init(|| {
            let key = (
                self.field_type,
                Value::from(self.parameters.clone()).to_string(),
            );
            OPTIONS.get_or_insert_with(key, || self.read_options())
        })
    }

    /// Checks that its column, if it has one, holds values that sorts, aggregations and
    /// `docvalue_fields` can read.
    ///
    /// # Errors
    /// The type has an encoding of its own.
    pub fn check_field_data(&self) -> Result<()> {
        let path = &self.path;
        let name = self.field_type.name();
        Err(Error::illegal_argument(match self.field_type {
            FieldType::RankFeature | FieldType::RankFeatures => {
                format!("[{name}] fields do not support sorting, scripting or aggregating")
            }
            FieldType::KnnVector
            | FieldType::Percolator
            | FieldType::GeoShape
            | FieldType::XyShape
            | FieldType::XyPoint => {
                format!("Fielddata is not supported on field [{path}] of type [{name}]")
            }
            _ => return Ok(()),
        }))
    }

    /// Returns a boolean parameter or its default, or `without` if the type has no such parameter.
    fn flag(&self, name: &str, without: bool) -> bool {
        let default = match parameters(self.field_type)
            .iter()
            .find(|parameter| parameter.name == name)
            .map(|found| found.kind)
        {
            Some(Kind::Bool(default) | Kind::ExplicitBool(default)) => default,
            _ => without,
        };
        self.parameters
            .get(name)
            .and_then(Value::as_bool)
            .unwrap_or(default)
    }

    /// The path that an alias points to.
    pub(crate) fn alias_target(&self) -> Option<&str> {
        if self.field_type == FieldType::Alias {
            self.text("path")
        } else {
            None
        }
    }

    /// The value of a string parameter, unless it is the default.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).and_then(Value::as_str)
    }

    /// The factor for the scores of term queries. OpenSearch takes the parameter for other types
    /// too, and ignores it.
    pub fn term_boost(&self) -> f32 {
        use FieldType::{Boolean, Date, DateNanos, Keyword, Text};
        let applies = matches!(self.field_type, Text | Keyword | Boolean | Date | DateNanos)
            || self.field_type.is_range();
        self.parameters
            .get("boost")
            .and_then(Value::as_f64)
            .filter(|boost| applies && *boost >= 0.0)
            .map_or(1.0, |boost| boost as f32)
    }

    /// The result must not depend on the path, because other leaves share it.
    fn read_options(&self) -> LeafOptions {
        let field_type = self.field_type;
        // The format was validated when the mapping was parsed.
        let locale = self
            .text("locale")
            .and_then(|text| tandem_common::locale::Locale::parse(text).ok())
            .unwrap_or_default();
        let format = |name: &str| {
            Some(Arc::new(
                DateFormat::new(self.text(name)?).ok()?.in_locale(&locale),
            ))
        };
        let usual = if field_type == FieldType::Completion {
            "simple"
        } else {
            "default"
        };
        let analyzer = self.text("analyzer").unwrap_or(usual);
        let date_format =
            format("format").unwrap_or_else(|| Arc::new(DateFormat::default().in_locale(&locale)));
        let scaling_factor = self
            .parameters
            .get("scaling_factor")
            .and_then(Value::as_f64)
            .unwrap_or(1.0);
        let ignore_z = self.flag("ignore_z_value", true);
        let search_analyzer = self.text("search_analyzer").unwrap_or(analyzer).to_owned();
        let size = self
            .parameters
            .get("max_shingle_size")
            .and_then(Value::as_u64)
            .and_then(|size| usize::try_from(size).ok())
            .unwrap_or(3);
        let (analyzer, search_analyzer) = match field_type {
            FieldType::Shingle => (
                shingle_analyzer(analyzer, size),
                shingle_analyzer(&search_analyzer, size),
            ),
            FieldType::Prefix => (
                prefix_analyzer(analyzer, size),
                shingle_analyzer(&search_analyzer, size),
            ),
            _ => (analyzer.to_owned(), search_analyzer),
        };
        LeafOptions {
            index: self.flag("index", field_type != FieldType::Binary),
            doc_values: self.flag(
                "doc_values",
                matches!(field_type, FieldType::FlatObject | FieldType::Join),
            ),
            store: self.flag("store", false),
            similarity: self.text("similarity").map(str::to_owned),
            use_similarity: self.flag("use_similarity", false),
            index_options: match self.text("index_options") {
                Some("docs") => IndexOptions::Documents,
                Some("freqs") => IndexOptions::Frequencies,
                _ if field_type.is_keyword() => IndexOptions::Documents,
                _ => IndexOptions::Positions,
            },
            splits_queries: self.flag("split_queries_on_whitespace", false),
            norms: self.flag(
                "norms",
                matches!(field_type, FieldType::Text | FieldType::Shingle),
            ),
            ignore_above: self
                .parameters
                .get("ignore_above")
                .and_then(Value::as_i64)
                .map(|limit| usize::try_from(limit).unwrap_or(0)),
            ignore_malformed: self
                .parameters
                .get("ignore_malformed")
                .and_then(Value::as_bool),
            coerce: self.parameters.get("coerce").and_then(Value::as_bool),
            null_value: self
                .parameters
                .get("null_value")
                .and_then(|value| match field_type {
                    FieldType::ScaledFloat => value
                        .as_f64()
                        .map(|value| FieldValue::Long(scaled(value, scaling_factor))),
                    FieldType::GeoPoint => GeoPoint::read(value, ignore_z)
                        .ok()
                        .map(|point| FieldValue::Unsigned(point.encode())),
                    _ => null_value(field_type, value, &date_format),
                }),
            date_format,
            print_format: format("print_format"),
            search_quote_analyzer: self.text("search_quote_analyzer").map(str::to_owned),
            index_prefixes: self.parameters.get("index_prefixes").and_then(|lengths| {
                Some((
                    lengths["min_chars"].as_u64()? as usize,
                    lengths["max_chars"].as_u64()? as usize,
                ))
            }),
            search_analyzer,
            analyzer,
            position_increment_gap: self
                .parameters
                .get("position_increment_gap")
                .and_then(Value::as_i64)
                .map(|gap| usize::try_from(gap).unwrap_or(0)),
            normalizer: self
                .text("normalizer")
                .filter(|name| *name != "default")
                .map(str::to_owned)
                .or_else(|| collation_normalizer(&self.parameters)),
            constant: self.text("value").map(str::to_owned),
            scaling_factor,
            ignore_z,
            fielddata: self.flag("fielddata", false),
            preserve_separators: self.flag("preserve_separators", true),
            max_input_length: self
                .parameters
                .get("max_input_length")
                .and_then(Value::as_i64)
                .map_or(50, |length| usize::try_from(length).unwrap_or(0)),
            counts_places: self.flag("enable_position_increments", true),
            vector: (field_type == FieldType::KnnVector)
                .then(|| VectorOptions::read(&self.parameters, &self.path).ok())
                .flatten(),
            relations: Relations::of(&self.parameters),
            contexts: self
                .parameters
                .get("contexts")
                .and_then(|given| CompletionContext::read_all(given).ok())
                .unwrap_or_default(),
            positive_score_impact: self.flag("positive_score_impact", true),
            geometry: GeometryOptions {
                coerce: self.flag("coerce", false),
                ignore_z,
                is_clockwise: self.text("orientation") == Some("LEFT"),
                accepts_crossings: false,
            },
        }
    }

    /// The parameter's value, or its default, for the message of a merge conflict.
    pub(crate) fn shown(&self, name: &str, kind: Kind) -> String {
        shown(&self.parameters, name, kind)
    }
}

/// Parses `null_value`, if it is a valid value of the type.
fn null_value(field_type: FieldType, value: &Value, format: &DateFormat) -> Option<FieldValue> {
    let text = java_value(value);
    let moment = || format.parse_moment(&text, Rounding::Down, None).ok();
    match field_type {
        FieldType::Text | FieldType::Keyword | FieldType::Wildcard => Some(FieldValue::Text(text)),
        FieldType::Boolean => value.as_bool().map(FieldValue::Bool),
        FieldType::Date => moment().map(|moment| FieldValue::Long(moment.millis)),
        FieldType::DateNanos => moment()
            .and_then(|moment: Moment| moment.to_nanos().ok())
            .map(FieldValue::Long),
        FieldType::XyPoint => Geometry::read_xy_point(value, GeometryOptions::LENIENT)
            .ok()
            .map(|point| FieldValue::Unsigned(Surface::Plane.encode(point))),
        FieldType::Ip => parse_ip(&text).ok().map(FieldValue::Ip),
        FieldType::UnsignedLong => unsigned_from_text(&text).ok().map(FieldValue::Unsigned),
        field_type if field_type.is_number() => {
            number_from_text(&text, field_type)
                .ok()
                .map(|number| match number {
                    Number::Whole(value) => FieldValue::Long(value),
                    Number::Float(value) => FieldValue::Double(value),
                })
        }
        _ => None,
    }
}

/// Formats a parameter's value or default as Java does.
pub(crate) fn shown(parameters: &Map<String, Value>, name: &str, kind: Kind) -> String {
    match (parameters.get(name), kind) {
        (Some(Value::String(text)), _) => text.clone(),
        (Some(value), Kind::Prefixes) => {
            let length = |name: &str| value.get(name).and_then(Value::as_i64).unwrap_or_default();
            format!(
                "{{ min_chars={}, max_chars={} }}",
                length("min_chars"),
                length("max_chars")
            )
        }
        (Some(value), _) => value.to_string(),
        (None, Kind::Bool(default) | Kind::ExplicitBool(default)) => default.to_string(),
        (None, Kind::Int(default) | Kind::ExplicitInt(default)) => default.to_string(),
        (None, Kind::Float(default)) => tandem_common::json::java_double(default),
        (None, Kind::Word(words)) => words.first().copied().unwrap_or_default().to_owned(),
        (None, Kind::Text(default)) => default.unwrap_or("null").to_owned(),
        (None, Kind::Format) => super::field_types::DATE_FORMAT_DEFAULT.to_owned(),
        (None, Kind::Analyzer) if name == "search_analyzer" || name == "search_quote_analyzer" => {
            match parameters.get("analyzer") {
                Some(Value::String(text)) => text.clone(),
                _ => "default".to_owned(),
            }
        }
        (None, Kind::Analyzer | Kind::Normalizer) => "default".to_owned(),
        (
            None,
            Kind::NullValue
            | Kind::Structured
            | Kind::Frequencies
            | Kind::Prefixes
            | Kind::Similarity
            | Kind::Path
            | Kind::Positive,
        ) => "null".to_owned(),
        (None, Kind::Meta | Kind::Fields) => "{}".to_owned(),
    }
}
