//! Sort specifications, and the sort values of hits.

pub(crate) mod cast;
pub(crate) mod columns;
pub(crate) mod fields;
pub(crate) mod geo;
pub(crate) mod index_sort;
pub(crate) mod key_reader;
pub(crate) mod keys;
pub(crate) mod nested;
pub(crate) mod script;
pub(crate) mod search_after;
pub(crate) mod shard_doc;
pub(crate) mod shard_order;

use cast::NumericType;
use geo::GeoSort;
use nested::NestedSort;
use script::ScriptSort;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::cmp::Ordering;
use std::net::Ipv6Addr;
use tandem_common::json::{
    Location, Node, NodeValue, failed_exactly_at, java_double, located, unknown_field, wrong_kind,
};
use tandem_common::{Error, Result};
use tandem_mapping::field_types::print_ip;
use tandem_mapping::{FieldType, Mapping};

/// The sort direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SortOrder {
    /// Lowest first.
    Asc,
    /// Highest first.
    Desc,
}

/// Where documents without a value are sorted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Missing {
    First,
    Last,
    /// As if they had this value.
    Value(Value),
}

/// How a multi-valued field is reduced to one sort value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SortMode {
    Min,
    Max,
    Sum,
    Avg,
    Median,
}

/// One sort criterion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SortSpec {
    /// A field, `_score`, `_doc`, `_geo_distance` or `_script`.
    pub field: String,
    /// The sort direction.
    pub order: SortOrder,
    pub(crate) missing: Missing,
    pub(crate) mode: Option<SortMode>,
    pub(crate) unmapped_type: Option<String>,
    pub(crate) nested: Option<NestedSort>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) numeric_type: Option<NumericType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) computed: Option<Box<Computed>>,
}

/// A sort value that is not read from a field.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Computed {
    GeoDistance(GeoSort),
    Script(ScriptSort),
}

const OPTIONS: [&str; 7] = [
    "order",
    "missing",
    "mode",
    "unmapped_type",
    "numeric_type",
    "nested",
    "nested_path",
];

fn text_of(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

fn parse_order(text: &str) -> Result<SortOrder> {
    match text.to_uppercase().as_str() {
        "ASC" => Ok(SortOrder::Asc),
        "DESC" => Ok(SortOrder::Desc),
        other => Err(Error::illegal_argument(format!(
            "No enum constant org.opensearch.search.sort.SortOrder.{other}"
        ))),
    }
}

fn malformed() -> Error {
    Error::illegal_argument(
        "malformed sort format, within the sort array, an object, or an actual string are allowed",
    )
}

impl SortSpec {
    /// Orders by a field, `_score` (best first) or `_doc`.
    pub fn by(field: &str) -> Self {
        let order = if field == "_score" {
            SortOrder::Desc
        } else {
            SortOrder::Asc
        };
        SortSpec {
            field: field.to_owned(),
            order,
            missing: Missing::Last,
            mode: None,
            unmapped_type: None,
            nested: None,
            numeric_type: None,
            computed: None,
        }
    }

    /// Parses `sort` in a request body: a field name, an object, or an array of those.
    pub(crate) fn read(node: &Node<'_>) -> Result<Vec<SortSpec>> {
        let mut specs = Vec::new();
        if node.is_array() {
            for item in node.items() {
                let item = item?;
                if item.is_object() || item.as_str().is_some() {
                    Self::read_one(item, &mut specs)?;
                } else {
                    return Err(malformed());
                }
            }
        } else {
            Self::read_one(node, &mut specs)?;
        }
        Ok(specs)
    }

    fn read_one(node: &Node<'_>, specs: &mut Vec<SortSpec>) -> Result<()> {
        match &node.value {
            NodeValue::Object(_) => {
                for field in node.fields() {
                    let (field, options) = field?;
                    specs.push(Self::read_field(field, options)?);
                }
            }
            NodeValue::Array(_) => {
                return Err(malformed());
            }
            NodeValue::Text(field) => specs.push(Self::by(field)),
            _ => specs.push(Self::by(&text_of(&node.to_value()?))),
        }
        Ok(())
    }

    fn read_field(field: &str, options: &Node<'_>) -> Result<SortSpec> {
        let mut spec = Self::by(field);
        let parser = if field == "_score" {
            "_score"
        } else {
            "field_sort"
        };
        match field {
            "_geo_distance" if options.is_object() => return GeoSort::read(options),
            "_script" if options.is_object() => return ScriptSort::read(options),
            _ => {}
        }
        if let Some(order) = options.as_str() {
            spec.order = parse_order(order)?;
            return Ok(spec);
        }
        if !options.is_object() {
            // OpenSearch's parser has already advanced to the closing token of the sort.
            return Err(located(
                parser,
                options.after(),
                "Expected START_OBJECT but was: END_OBJECT",
                None,
            ));
        }
        for field in options.fields() {
            let (key, node) = field?;
            let value = node.to_value()?;
            let failed = |cause: Error| failed_exactly_at(parser, key, node.location, cause);
            match key {
                "missing" => {
                    spec.missing = match value.as_str() {
                        Some("_first") => Missing::First,
                        Some("_last") => Missing::Last,
                        None if value.is_null() => Missing::Last,
                        _ => Missing::Value(value.clone()),
                    }
                }
                "unmapped_type" => spec.unmapped_type = Some(text_of(&value)),
                "numeric_type" => {
                    spec.numeric_type = Some(NumericType::parse(&text_of(&value)).map_err(failed)?)
                }
                "nested" if !node.is_object() => return Err(wrong_kind(parser, key, node)),
                "nested" => {
                    let mut failed_at = node.location;
                    spec.nested = NestedSort::read(node, &mut failed_at).map_err(|cause| {
                        let location = if let Error::Parsing {
                            position: Some(location),
                            ..
                        } = &cause
                        {
                            *location
                        } else {
                            failed_at
                        };
                        failed_exactly_at(parser, key, location, cause)
                    })?;
                }
                _ if spec.take_shared(key, node).map_err(failed)? => {}
                _ => return Err(unknown_field(parser, key, node, &OPTIONS)),
            }
        }
        Ok(spec)
    }

    /// Parses an option that all kinds of sort have. Returns false for any other key.
    pub(crate) fn take_shared(&mut self, key: &str, node: &Node<'_>) -> Result<bool> {
        let text = || node.to_value().map(|value| text_of(&value));
        match key {
            "order" => self.order = parse_order(&text()?)?,
            "mode" => self.mode = Some(parse_mode(&text()?)?),
            "nested" if node.is_object() => {
                self.nested = NestedSort::read(node, &mut Location::default())?
            }
            "nested_path" => self.nested = Some(NestedSort::of_path(&text()?)),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Returns `mode`, or else the mode that selects the value which sorts first.
    pub(crate) fn effective_mode(&self) -> SortMode {
        self.mode.unwrap_or(if self.order == SortOrder::Asc {
            SortMode::Min
        } else {
            SortMode::Max
        })
    }

    /// Serializes to the JSON that [`SortSpec::read`] parses.
    pub fn to_json(&self) -> Value {
        let computed = self.computed.as_deref().map(|computed| match computed {
            Computed::GeoDistance(sort) => sort.to_json(),
            Computed::Script(sort) => sort.to_json(),
        });
        let mut options = if let Some(Value::Object(options)) = computed {
            options
        } else {
            Map::new()
        };
        options.insert(
            "order".to_owned(),
            if self.order == SortOrder::Asc {
                "asc"
            } else {
                "desc"
            }
            .into(),
        );
        match &self.missing {
            Missing::Last => {}
            Missing::First => {
                options.insert("missing".to_owned(), "_first".into());
            }
            Missing::Value(value) => {
                options.insert("missing".to_owned(), value.clone());
            }
        }
        if let Some(mode) = self.mode {
            options.insert("mode".to_owned(), format!("{mode:?}").to_lowercase().into());
        }
        if let Some(unmapped_type) = &self.unmapped_type {
            options.insert("unmapped_type".to_owned(), unmapped_type.clone().into());
        }
        if let Some(nested) = &self.nested {
            options.insert("nested".to_owned(), nested.to_json());
        }
        options.extend(
            self.numeric_type
                .map(|numeric_type| ("numeric_type".to_owned(), json!(numeric_type))),
        );
        json!({self.field.as_str(): options})
    }

    pub(crate) fn is_best_score_first(&self) -> bool {
        self.field == "_score" && self.order == SortOrder::Desc
    }

    /// Compares two sort values in the order of this criterion.
    pub(crate) fn compare(&self, a: &SortValue, b: &SortValue) -> Ordering {
        match (a, b) {
            (SortValue::Null, SortValue::Null) => Ordering::Equal,
            // Missing numbers are never null: they sort as the minimum or maximum of their type.
            (SortValue::Null, _) => {
                if self.missing == Missing::First {
                    Ordering::Less
                } else {
                    Ordering::Greater
                }
            }
            (_, SortValue::Null) => {
                if self.missing == Missing::First {
                    Ordering::Greater
                } else {
                    Ordering::Less
                }
            }
            _ => {
                let ordering = a.compare(b);
                if self.order == SortOrder::Asc {
                    ordering
                } else {
                    ordering.reverse()
                }
            }
        }
    }
}

/// Sorts a field as `double` if it has 32-bit floats in some indices and more precise numbers in
/// others. Otherwise a sort value would mean another number in each, and `search_after` would skip
/// or repeat hits.
pub fn widen_mixed_floats<'m>(
    specs: &mut [SortSpec],
    mappings: impl Iterator<Item = &'m Mapping> + Clone,
) {
    for spec in specs
        .iter_mut()
        .filter(|spec| spec.numeric_type.is_none() && spec.computed.is_none())
    {
        let mut has_floats = false;
        let mut has_precise = false;
        let mut has_others = false;
        for (_, leaf) in mappings
            .clone()
            .filter_map(|mapping| mapping.field(&spec.field))
        {
            match leaf.field_type {
                FieldType::Float | FieldType::HalfFloat => has_floats = true,
                FieldType::Double
                | FieldType::ScaledFloat
                | FieldType::Long
                | FieldType::Integer => has_precise = true,
                FieldType::Short | FieldType::Byte => {}
                _ => has_others = true,
            }
        }
        if has_floats && has_precise && !has_others {
            spec.numeric_type = Some(NumericType::Double);
        }
    }
}

/// Checks that the hits of indices with these mappings can be merged.
///
/// # Errors
/// A sort field is `unsigned_long` in only some indices. The value ranges differ, and so do the
/// placeholders for missing values.
pub fn check_sort_types<'m>(
    specs: &[SortSpec],
    mappings: impl Iterator<Item = &'m Mapping> + Clone,
) -> Result<()> {
    for spec in specs.iter().filter(|spec| spec.numeric_type.is_none()) {
        let unmapped = spec.unmapped_type.as_deref().and_then(FieldType::from_name);
        let types = mappings.clone().filter_map(|mapping| {
            mapping
                .field(&spec.field)
                .map(|(_, leaf)| leaf.field_type)
                .or(unmapped)
        });
        let mut are_unsigned = types.map(|field_type| field_type == FieldType::UnsignedLong);
        if are_unsigned
            .next()
            .is_some_and(|first| are_unsigned.any(|other| other != first))
        {
            return Err(Error::illegal_argument(
                "Can't do sort across indices, as a field has [unsigned_long] type in one index, and different type in another index!",
            ));
        }
    }
    Ok(())
}

pub(crate) fn parse_mode(text: &str) -> Result<SortMode> {
    Ok(match text.to_lowercase().as_str() {
        "min" => SortMode::Min,
        "max" => SortMode::Max,
        "sum" => SortMode::Sum,
        "avg" => SortMode::Avg,
        "median" => SortMode::Median,
        _ => {
            return Err(Error::illegal_argument(format!(
                "Unknown SortMode [{text}]"
            )));
        }
    })
}

/// A value that a hit is ordered by.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum SortValue {
    /// A missing non-numeric value.
    Null,
    /// An integer, a date in milliseconds, or a boolean as 0 or 1.
    Long(i64),
    /// A double. Serialized as its bits, because missing values are infinities, which JSON cannot
    /// represent.
    Double(#[serde(with = "bits64")] f64),
    /// A 32-bit float, or a score.
    Float(#[serde(with = "bits32")] f32),
    /// A string.
    Text(String),
    /// An `unsigned_long`.
    Unsigned(u64),
    /// An IP address.
    Ip(Ipv6Addr),
}

mod bits64 {
    use serde::{Deserialize, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(value: &f64, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(value.to_bits())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
        u64::deserialize(deserializer).map(f64::from_bits)
    }
}

mod bits32 {
    use serde::{Deserialize, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(value: &f32, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u32(value.to_bits())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f32, D::Error> {
        u32::deserialize(deserializer).map(f32::from_bits)
    }
}

impl SortValue {
    fn number(&self) -> Option<f64> {
        match self {
            SortValue::Long(value) => Some(*value as f64),
            SortValue::Double(value) => Some(*value),
            SortValue::Float(value) => Some(f64::from(*value)),
            SortValue::Unsigned(value) => Some(*value as f64),
            SortValue::Null | SortValue::Text(_) | SortValue::Ip(_) => None,
        }
    }

    fn compare(&self, other: &SortValue) -> Ordering {
        match (self, other) {
            (SortValue::Long(a), SortValue::Long(b)) => a.cmp(b),
            (SortValue::Text(a), SortValue::Text(b)) => a.cmp(b),
            (SortValue::Unsigned(a), SortValue::Unsigned(b)) => a.cmp(b),
            (SortValue::Ip(a), SortValue::Ip(b)) => a.cmp(b),
            // Indices may map a field to different types. Numbers still compare with each other,
            // and sort before strings.
            _ => match (self.number(), other.number()) {
                (Some(a), Some(b)) => a.total_cmp(&b),
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (None, None) => Ordering::Equal,
            },
        }
    }

    /// Returns the value as it appears in the `sort` array of a hit.
    pub fn to_json(&self) -> Value {
        let number = |value: f64, text: String| {
            if value.is_finite() {
                text.parse::<f64>().map_or(Value::Null, Value::from)
            } else {
                java_double(value).into()
            }
        };
        match self {
            SortValue::Null => Value::Null,
            SortValue::Long(value) => (*value).into(),
            SortValue::Double(value) => number(*value, value.to_string()),
            // Use the shortest decimal form of the `f32`, not of the widened `f64`.
            SortValue::Float(value) => number(f64::from(*value), value.to_string()),
            SortValue::Text(text) => text.as_str().into(),
            SortValue::Unsigned(value) => (*value).into(),
            SortValue::Ip(address) => print_ip(*address).into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_round_trip_and_render_as_in_opensearch() {
        for (value, printed) in [
            (SortValue::Null, json!(null)),
            (SortValue::Long(i64::MAX), json!(i64::MAX)),
            (SortValue::Double(f64::INFINITY), json!("Infinity")),
            (SortValue::Float(f32::NEG_INFINITY), json!("-Infinity")),
            (SortValue::Float(0.1), json!(0.1)),
            (SortValue::Text("a".to_owned()), json!("a")),
            (SortValue::Unsigned(u64::MAX), json!(u64::MAX)),
            (
                SortValue::Ip("::ffff:10.0.0.1".parse().unwrap()),
                json!("10.0.0.1"),
            ),
        ] {
            let text = serde_json::to_string(&value).unwrap();
            assert_eq!(serde_json::from_str::<SortValue>(&text).unwrap(), value);
            assert_eq!(value.to_json(), printed);
        }
    }

    #[test]
    fn missing_strings_sort_first_or_last_as_requested() {
        let mut spec = SortSpec::by("tag");
        let text = SortValue::Text("a".to_owned());
        for order in [SortOrder::Asc, SortOrder::Desc] {
            spec.order = order;
            spec.missing = Missing::Last;
            assert_eq!(spec.compare(&SortValue::Null, &text), Ordering::Greater);
            spec.missing = Missing::First;
            assert_eq!(spec.compare(&SortValue::Null, &text), Ordering::Less);
        }
    }
}
