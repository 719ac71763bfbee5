//! The catalogue of field types: their names, their parameters, and how each reads a value.
//!
//! *What it is*: one entry per type. · *Types to know*: [`FieldType`], [`Parameter`],
//! [`DateFormat`]. · **Invariants**: a parameter is listed once per type, in the order in which
//! OpenSearch prints it; how a parameter may be updated is defined only here. · *How it fails*: the
//! value readers return the cause; the caller adds the field and the document. · *How it is
//! tested*: beside the code.

mod binary;
mod collation;
mod completion;
mod completion_contexts;
mod date;
mod date_lenient;
pub mod date_math_names;
mod date_parts;
mod date_pattern;
mod date_printing;
mod date_rounding;
mod date_zones;
mod flat_object;
mod geo_point;
pub mod geohash;
mod ip;
mod join;
mod moment;
mod parameters;
mod percolator;
mod range;
mod rank_feature;
mod unsigned;
mod value_error;
mod values;
mod vector;
mod vector_mapping;
mod version;
mod whole_numbers;

pub(crate) use binary::read_base64;
pub use collation::{COLLATION_TYPE, collation_options};
pub(crate) use collation::{collation_normalizer, is_collated};
pub(crate) use completion::read_completion;
pub use completion::{completion_entry, completion_key, split_completion_entry};
pub(crate) use completion_contexts::read_contexts;
pub use completion_contexts::{CompletionContext, split_completion_context};
pub use date::{DATE_FORMAT_DEFAULT, DateFormat, Rounding, parse_zone};
pub use date_math_names::date_math_names;
pub use date_parts::{InvalidDate, Parts as DateParts};
pub use date_pattern::Pattern as DatePattern;
pub use date_printing::Zone as PrintedZone;
pub use date_rounding::{DateInterval, DateRounding};
pub(crate) use flat_object::read_flat_object;
pub use flat_object::{flat_entry, flat_path_bounds, split_flat_entry};
pub use geo_point::{GeoPoint, geohash_size};
pub(crate) use geo_point::{is_point_array, read_geo_point};
pub use ip::{parse_cidr, parse_ip, print_ip};
pub use join::{Relations, parent_id_path};
pub(crate) use join::{read_join, read_relations};
pub use moment::{Moment, parse_date_math};
pub(crate) use parameters::{
    Kind, Parameter, Update, accepted_and_dropped, declared_parameters, is_strict_about_parameters,
    parameters, takes_fields,
};
pub(crate) use percolator::pack_query;
pub use percolator::unpack_query;
pub use range::{RangeBounds, sortable_double, unsortable_double};
pub(crate) use range::{RangeReader, read_range, shown_range};
pub(crate) use rank_feature::{read_feature, read_features};
pub use unsigned::query_unsigned;
pub(crate) use unsigned::{read_unsigned, unsigned_from_text};
pub(crate) use value_error::ValueError;
pub(crate) use values::{
    Number, number_from_text, read_bool, read_date, read_number, read_scaled, read_text,
};
pub use values::{number_of_query, query_number, round_to_float, round_to_half_float, scaled};
pub use vector::{Quantization, SpaceType, VectorDataType, VectorEngine, VectorOptions};
pub(crate) use vector::{pack_vector, read_vector};
pub(crate) use vector_mapping::{complete_vector, read_method};
pub use version::version_sort_key;
pub use whole_numbers::{plain_integer, with_plain_integers};

use serde::{Deserialize, Serialize};

/// The longest edge n-gram that `search_as_you_type` indexes, in characters.
pub const TYPED_LENGTH_MAX: usize = 20;

/// The name of the analyzer that forms shingles of `size` tokens from the output of another.
pub fn shingle_analyzer(analyzer: &str, size: usize) -> String {
    format!("{analyzer}\u{0}shingle\u{0}{size}")
}

/// The name of the analyzer that emits the edge n-grams of those shingles.
pub fn prefix_analyzer(analyzer: &str, size: usize) -> String {
    format!("{analyzer}\u{0}prefix\u{0}{size}")
}

/// Splits such a name into the base analyzer, the shingle size, and whether it emits edge n-grams.
pub fn split_typed_analyzer(name: &str) -> Option<(&str, usize, bool)> {
    let (rest, size) = name.rsplit_once('\u{0}')?;
    let (analyzer, kind) = rest.rsplit_once('\u{0}')?;
    Some((analyzer, size.parse().ok()?, kind == "prefix"))
}

/// The type of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FieldType {
    /// Analyzed text.
    Text,
    /// An unanalyzed string.
    Keyword,
    /// 64 bits.
    Long,
    /// 32 bits.
    Integer,
    /// 16 bits.
    Short,
    /// 8 bits.
    Byte,
    /// An unsigned 64-bit integer.
    UnsignedLong,
    /// A 64-bit float.
    Double,
    /// A 32-bit float.
    Float,
    /// A 16-bit float.
    HalfFloat,
    /// A decimal that is stored as an integer, multiplied by its scaling factor.
    ScaledFloat,
    /// True or false.
    Boolean,
    /// An instant in epoch milliseconds.
    Date,
    /// An instant in epoch nanoseconds.
    DateNanos,
    /// An IPv4 or IPv6 address.
    Ip,
    /// A latitude and a longitude.
    GeoPoint,
    /// An object whose leaves are keywords under their paths.
    FlatObject,
    /// Bytes, written in base64.
    Binary,
    /// A keyword with the same value in every document.
    ConstantKeyword,
    /// Analyzed text without norms and frequencies.
    MatchOnlyText,
    /// An unanalyzed string for wildcard searches.
    Wildcard,
    /// A range of 32-bit integers.
    IntegerRange,
    /// A range of 64-bit integers.
    LongRange,
    /// A range of 32-bit floats.
    FloatRange,
    /// A range of 64-bit floats.
    DoubleRange,
    /// A range of dates.
    DateRange,
    /// A range of IP addresses.
    IpRange,
    /// The number of tokens in a text.
    TokenCount,
    /// The inputs of the completion suggester.
    Completion,
    /// Analyzed text with sub-fields for search as you type.
    SearchAsYouType,
    /// The implicit shingle sub-field of a `search_as_you_type` field.
    Shingle,
    /// The implicit edge n-gram sub-field of a `search_as_you_type` field.
    Prefix,
    /// An alias of another field. It has no values of its own.
    Alias,
    /// A dense vector.
    KnnVector,
    /// The relation of a document to its parent and children.
    Join,
    /// A positive number that only serves scoring.
    RankFeature,
    /// Rank features by name.
    RankFeatures,
    /// A stored query.
    Percolator,
    /// A geometry on earth.
    GeoShape,
    /// A geometry in the plane.
    XyShape,
    /// A point in the plane.
    XyPoint,
    /// A semantic version.
    Version,
}

impl FieldType {
    const ALL: [(&'static str, FieldType); 42] = [
        ("text", FieldType::Text),
        ("keyword", FieldType::Keyword),
        ("long", FieldType::Long),
        ("integer", FieldType::Integer),
        ("short", FieldType::Short),
        ("byte", FieldType::Byte),
        ("unsigned_long", FieldType::UnsignedLong),
        ("double", FieldType::Double),
        ("float", FieldType::Float),
        ("half_float", FieldType::HalfFloat),
        ("scaled_float", FieldType::ScaledFloat),
        ("boolean", FieldType::Boolean),
        ("date", FieldType::Date),
        ("date_nanos", FieldType::DateNanos),
        ("ip", FieldType::Ip),
        ("geo_point", FieldType::GeoPoint),
        ("flat_object", FieldType::FlatObject),
        ("binary", FieldType::Binary),
        ("constant_keyword", FieldType::ConstantKeyword),
        ("match_only_text", FieldType::MatchOnlyText),
        ("wildcard", FieldType::Wildcard),
        ("integer_range", FieldType::IntegerRange),
        ("long_range", FieldType::LongRange),
        ("float_range", FieldType::FloatRange),
        ("double_range", FieldType::DoubleRange),
        ("date_range", FieldType::DateRange),
        ("ip_range", FieldType::IpRange),
        ("token_count", FieldType::TokenCount),
        ("completion", FieldType::Completion),
        ("search_as_you_type", FieldType::SearchAsYouType),
        ("shingle", FieldType::Shingle),
        ("prefix", FieldType::Prefix),
        ("alias", FieldType::Alias),
        ("knn_vector", FieldType::KnnVector),
        ("join", FieldType::Join),
        ("rank_feature", FieldType::RankFeature),
        ("rank_features", FieldType::RankFeatures),
        ("percolator", FieldType::Percolator),
        ("geo_shape", FieldType::GeoShape),
        ("xy_shape", FieldType::XyShape),
        ("xy_point", FieldType::XyPoint),
        ("version", FieldType::Version),
    ];

    /// The type with this name, if there is one.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL
            .iter()
            .find(|(known, found)| *known == name && !found.is_implied())
            .map(|(_, found)| *found)
    }

    /// Whether it is an implicit sub-field, which a mapping cannot declare.
    pub fn is_implied(self) -> bool {
        matches!(self, FieldType::Shingle | FieldType::Prefix)
    }

    /// OpenSearch's name.
    pub fn name(self) -> &'static str {
        Self::ALL
            .iter()
            .find(|(_, known)| *known == self)
            .map_or("", |(name, _)| name)
    }

    /// Whether `index.mapping.ignore_malformed` is the default of its `ignore_malformed`.
    pub(crate) fn takes_index_wide_leniency(self) -> bool {
        let is_number =
            self.is_number() && !matches!(self, FieldType::ScaledFloat | FieldType::TokenCount);
        is_number
            || self.is_range()
            || matches!(
                self,
                FieldType::UnsignedLong | FieldType::Date | FieldType::DateNanos | FieldType::Ip
            )
    }

    /// long, integer, short, byte, token_count.
    pub fn is_whole_number(self) -> bool {
        matches!(
            self,
            FieldType::Long
                | FieldType::Integer
                | FieldType::Short
                | FieldType::Byte
                | FieldType::TokenCount
        )
    }

    /// double, float, half_float.
    pub fn is_float(self) -> bool {
        matches!(
            self,
            FieldType::Double | FieldType::Float | FieldType::HalfFloat
        )
    }

    /// Any numeric type. Dates and booleans do not count.
    pub fn is_number(self) -> bool {
        self.is_whole_number()
            || self.is_float()
            || matches!(self, FieldType::UnsignedLong | FieldType::ScaledFloat)
    }

    /// date, date_nanos.
    pub fn is_date(self) -> bool {
        matches!(self, FieldType::Date | FieldType::DateNanos)
    }

    /// Whether its values are analyzed into tokens.
    pub fn is_text(self) -> bool {
        matches!(
            self,
            FieldType::Text | FieldType::MatchOnlyText | FieldType::SearchAsYouType
        ) || self.is_implied()
    }

    /// Whether each value is indexed as one term.
    pub fn is_keyword(self) -> bool {
        matches!(
            self,
            FieldType::Keyword
                | FieldType::Wildcard
                | FieldType::Completion
                | FieldType::Join
                | FieldType::Version
        )
    }

    /// Points and shapes.
    pub fn is_spatial(self) -> bool {
        matches!(
            self,
            FieldType::GeoPoint | FieldType::GeoShape | FieldType::XyPoint | FieldType::XyShape
        )
    }

    /// Whether the type is searched only by a dedicated query, and not by `term`, `match` or
    /// `range`.
    pub fn has_dedicated_query(self) -> bool {
        self.is_spatial()
            || matches!(
                self,
                FieldType::KnnVector
                    | FieldType::RankFeature
                    | FieldType::RankFeatures
                    | FieldType::Percolator
            )
    }

    /// Whether a document has at most one value of it.
    pub(crate) fn is_single_valued(self) -> bool {
        matches!(
            self,
            FieldType::KnnVector
                | FieldType::Join
                | FieldType::RankFeature
                | FieldType::RankFeatures
                | FieldType::Percolator
        )
    }

    /// Whether a JSON object can be one of its values.
    pub fn takes_objects(self) -> bool {
        use FieldType::{Completion, FlatObject, Join, Percolator, RankFeatures};
        self.is_spatial()
            || self.is_range()
            || matches!(
                self,
                Completion | FlatObject | Join | Percolator | RankFeatures
            )
    }

    /// Whether it is a range type.
    pub fn is_range(self) -> bool {
        self.bound_type().is_some()
    }

    /// The type of the bounds of a range.
    pub fn bound_type(self) -> Option<FieldType> {
        match self {
            FieldType::IntegerRange => Some(FieldType::Integer),
            FieldType::LongRange => Some(FieldType::Long),
            FieldType::FloatRange => Some(FieldType::Float),
            FieldType::DoubleRange => Some(FieldType::Double),
            FieldType::DateRange => Some(FieldType::Date),
            FieldType::IpRange => Some(FieldType::Ip),
            _ => None,
        }
    }

    /// The lowest and highest value of an integer type.
    pub fn whole_range(self) -> Option<(i64, i64)> {
        match self {
            FieldType::Long => Some((i64::MIN, i64::MAX)),
            FieldType::Integer | FieldType::TokenCount => {
                Some((i64::from(i32::MIN), i64::from(i32::MAX)))
            }
            FieldType::Short => Some((i64::from(i16::MIN), i64::from(i16::MAX))),
            FieldType::Byte => Some((i64::from(i8::MIN), i64::from(i8::MAX))),
            _ => None,
        }
    }
}

/// Whether `Double.parseDouble` accepts the text.
pub(crate) fn is_double(text: &str) -> bool {
    values::java_parse_double(text).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_has_one_name() {
        for (name, field_type) in FieldType::ALL {
            assert_eq!(field_type.name(), name);
            // An implicit type cannot be declared.
            assert_eq!(
                FieldType::from_name(name),
                (!field_type.is_implied()).then_some(field_type)
            );
        }
        assert_eq!(FieldType::from_name("object"), None);
    }
}
