//! The value sources of aggregations: resolves their parameters against the mapping.

use super::collector::CollectorContext;
use super::format::Format;
use super::scripted::ValuesScript;
use crate::filter::SegmentContext;
use crate::query::{ColumnType, QueryContext, column_type};
use crate::scripts::Derived;
use crate::sort::keys::{has_words, no_columns};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::json::Params;
use tandem_common::{Error, Result};
use tandem_index::inverted::InvertedIndex;
use tandem_index::schema::name_in;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::{
    DateFormat, Rounding, number_of_query, parse_date_math, parse_ip, parse_zone, plain_integer,
    query_number,
};
use tandem_mapping::{FieldType, FieldValue, LeafField};
use tandem_script::{DecimalFormat, Script};
use tantivy::schema::Field;

/// The parameters that aggregations over values have in common.
#[derive(Clone, Debug, Default)]
pub(super) struct ValuesParams {
    pub(super) field: Option<String>,
    pub(super) script: Option<Script>,
    pub(super) missing: Option<Value>,
    pub(super) format: Option<String>,
    pub(super) zone: Option<String>,
    pub(super) value_type: Option<String>,
}

/// The aggregations over values that have no parameter `script`.
const WITHOUT_SCRIPTS: [&str; 5] = [
    "geo_bounds",
    "geo_distance",
    "geohash_grid",
    "geotile_grid",
    "ip_range",
];

/// The names that `value_type` may have.
const VALUE_TYPES: [&str; 14] = [
    "string",
    "long",
    "unsigned_long",
    "integer",
    "short",
    "byte",
    "double",
    "float",
    "number",
    "numeric",
    "date",
    "ip",
    "boolean",
    "geo_point",
];

/// The kinds of values that an aggregation supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Accepts {
    /// Numbers, dates and booleans.
    Numbers,
    /// Any field with doc values.
    Anything,
    /// Geo points.
    Points,
}

/// The type of a field's values.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ValuesKind {
    Long,
    Unsigned,
    Double,
    /// Integers that were multiplied by this scaling factor.
    Scaled(f64),
    /// Epoch milliseconds.
    Date,
    /// Nanoseconds, which aggregations see as milliseconds.
    Nanos,
    Boolean,
    Text,
    Ip,
    Point,
}

/// A field on a shard.
#[derive(Clone, Debug)]
pub(super) struct ValuesField {
    /// The name of its column; none for a field that no document of the shard has.
    pub(super) column: Option<String>,
    pub(super) kind: ValuesKind,
    /// The type of a `float` or `half_float` field, whose values have less precision than those of
    /// a request.
    pub(super) narrow_type: Option<FieldType>,
    pub(super) missing: Option<Value>,
    pub(super) format: Format,
    /// The format for dates in parameters such as bounds.
    pub(super) date_format: DateFormat,
    /// The value that all documents have, for `_index` and `constant_keyword` fields.
    pub(super) constant: Option<String>,
    /// A path in a flat object. Only its entries are read.
    pub(super) flat_path: Option<String>,
    /// A field without doc values, whose terms are loaded as fielddata.
    pub(super) words: Option<Field>,
    /// Whether numbers are treated as strings (`value_type: string`).
    pub(super) as_text: bool,
    /// The script that computes the values. Then there is no column.
    pub(super) script: Option<Arc<ValuesScript>>,
}

impl ValuesParams {
    /// Reads `field`, `script`, `missing`, `format`, `time_zone` and `value_type`.
    ///
    /// # Errors
    /// A value is malformed.
    pub(super) fn read(params: &Params<'_>) -> Result<Self> {
        let script = if WITHOUT_SCRIPTS.contains(&params.kind) {
            None
        } else {
            params.parsed("script", Script::parse)?
        };
        let value_type = params.text("value_type")?;
        if let Some(unknown) = value_type
            .as_deref()
            .filter(|name| !VALUE_TYPES.contains(name))
        {
            return Err(params.refused(
                "value_type",
                Error::illegal_argument(format!("Unknown value type [{unknown}]")),
            ));
        }
        // A number is an offset in hours. `+0530` does not count as a number.
        let zone = params
            .text_or_number("time_zone")?
            .map(|zone| plain_integer(&zone).into_owned());
        let zone = zone.map(|zone| match zone.parse::<i32>() {
            Ok(hours) if zone.len() <= "+18".len() => format!("{hours:+03}:00"),
            _ => zone,
        });
        let field = params.text("field")?;
        // OpenSearch reads the inner objects of `weighted_avg` and `multi_terms` with a parser that
        // allows `null`.
        let is_inner = matches!(params.kind, "weighted_avg" | "field_config");
        let missing = if is_inner {
            params.scalar_or_null("missing")?
        } else {
            params.value("missing")?
        };
        let format = params.text("format")?;
        Ok(ValuesParams {
            field,
            script,
            missing,
            format,
            zone,
            value_type,
        })
    }

    /// # Errors
    /// There is neither a field nor a script.
    pub(super) fn check_field(&self) -> Result<()> {
        match (&self.field, &self.script) {
            (Some(_), _) | (_, Some(_)) => Ok(()),
            (None, None) => Err(Error::illegal_argument(
                "Required one of fields [field, script], but none were specified. ",
            )),
        }
    }

    /// Resolves the field on a shard. Returns `None` if it is unmapped and there is no `missing`
    /// value.
    ///
    /// # Errors
    /// The aggregation does not support the type of the field.
    pub(super) fn resolve(
        &self,
        aggregation: &str,
        accepts: Accepts,
        building: &CollectorContext<'_>,
    ) -> Result<Option<ValuesField>> {
        if let (None, Some(script)) = (&self.field, &self.script) {
            return ValuesScript::alone(script, self.script_field(aggregation, accepts)?, building)
                .map(Some);
        }
        let field = match Derived::find(&building.query, self.field.as_deref().unwrap_or_default())?
        {
            Some(derived) => {
                let field =
                    self.resolve_field(aggregation, accepts, &derived.template.context())?;
                field
                    .map(|field| ValuesScript::of_derived(derived, field, building))
                    .transpose()?
            }
            None => self.resolve_field(aggregation, accepts, &building.query)?,
        };
        match (field, &self.script) {
            (Some(field), Some(script)) => {
                ValuesScript::on_values(script, field, building).map(Some)
            }
            (field, _) => Ok(field),
        }
    }

    /// The value type of a script without a field.
    fn script_field(&self, aggregation: &str, accepts: Accepts) -> Result<ValuesField> {
        let mut field = match (self.value_type.as_deref(), accepts) {
            (Some(name @ ("string" | "ip" | "geo_point")), Accepts::Numbers) => {
                return Err(Error::illegal_argument(format!(
                    "Script yielding [{name}] is not supported for aggregation [{aggregation}]"
                )));
            }
            (_, Accepts::Points) => ValuesField::of(ValuesKind::Point, Format::Text),
            (Some("number" | "numeric"), Accepts::Anything) => {
                ValuesField::of(ValuesKind::Long, Format::Long)
            }
            (Some("ip"), _) => ValuesField::of(ValuesKind::Text, Format::Text),
            _ => self.declared(aggregation, accepts),
        };
        field.missing.clone_from(&self.missing);
        self.apply_format(&mut field)?;
        Ok(field)
    }

    fn resolve_field(
        &self,
        aggregation: &str,
        accepts: Accepts,
        context: &QueryContext<'_>,
    ) -> Result<Option<ValuesField>> {
        let name = self.field.as_deref().unwrap_or_default();
        let mapping = context.shard.schema.mapping();
        let mut field = match mapping.field(name) {
            Some((_, leaf)) => of_leaf(name, leaf, context)?,
            None => match self.unmapped(name, (aggregation, accepts), context)? {
                Some(field) => field,
                None => return Ok(None),
            },
        };
        let is_range = mapping
            .field(name)
            .is_some_and(|(_, leaf)| leaf.field_type.is_range());
        let takes_ranges = ["value_count", "cardinality", "missing"].contains(&aggregation);
        let is_fit = match accepts {
            _ if is_range => takes_ranges,
            Accepts::Anything => {
                field.kind != ValuesKind::Point
                    || aggregation == "value_count"
                    || aggregation == "cardinality"
                    || aggregation == "missing"
            }
            Accepts::Numbers => !matches!(
                field.kind,
                ValuesKind::Text | ValuesKind::Ip | ValuesKind::Point
            ),
            Accepts::Points => field.kind == ValuesKind::Point,
        };
        if !is_fit {
            return Err(self.unsupported(aggregation, context));
        }
        if let (
            ValuesKind::Text,
            Some(
                "long" | "unsigned_long" | "integer" | "short" | "byte" | "double" | "float"
                | "number" | "numeric",
            ),
        ) = (field.kind, self.value_type.as_deref())
            && let Some((_, leaf)) = mapping.field(name)
        {
            let reason = format!(
                "Expected numeric type on field [{name}], but got [{}]",
                leaf.field_type.name()
            );
            return Err(Error::illegal_argument(reason));
        }
        if field.kind == ValuesKind::Long
            && field.format == Format::Long
            && self
                .missing
                .as_ref()
                .and_then(Value::as_f64)
                .is_some_and(|missing| missing.fract() != 0.0)
        {
            // The integers and the `missing` value must have one type, so both are read as doubles.
            (field.kind, field.format) = (ValuesKind::Scaled(1.0), Format::Double);
        }
        if is_range && aggregation == "cardinality" {
            // OpenSearch does not distinguish the values of a range field.
            field.column = None;
        }
        field.as_text = aggregation == "terms"
            && self.value_type.as_deref() == Some("string")
            && field.kind != ValuesKind::Text;
        field.missing = self.missing.clone();
        if let (Some(_), Format::Text | Format::Ip | Format::Boolean, Some((_, leaf))) =
            (&self.format, &field.format, mapping.field(name))
        {
            let reason = format!(
                "Field [{name}] of type [{}] does not support custom formats",
                leaf.field_type.name()
            );
            return Err(Error::illegal_argument(reason));
        }
        self.apply_format(&mut field)?;
        Ok(Some(field))
    }

    /// The error for a field type that the aggregation does not support.
    pub(super) fn unsupported(&self, aggregation: &str, context: &QueryContext<'_>) -> Error {
        let name = self.field.as_deref().unwrap_or_default();
        let mapping = context.shard.schema.mapping();
        let leaf = mapping
            .field(name)
            .map(|(_, leaf)| leaf)
            .or_else(|| mapping.flat_field(name).map(|(_, leaf, _)| leaf));
        let type_name = leaf.map_or("keyword", |leaf| leaf.field_type.name());
        Error::illegal_argument(format!(
            "Field [{name}] of type [{type_name}] is not supported for aggregation [{aggregation}]"
        ))
    }

    /// A field that is not in the mapping.
    fn unmapped(
        &self,
        name: &str,
        (aggregation, accepts): (&str, Accepts),
        context: &QueryContext<'_>,
    ) -> Result<Option<ValuesField>> {
        let plain = |column: Option<String>, kind, format| ValuesField {
            column,
            ..ValuesField::of(kind, format)
        };
        let index = &context.shard.shard.index;
        if let Some((_, leaf, path)) = context.shard.schema.mapping().flat_field(name) {
            let column = tandem_index::schema::entries_name(&leaf.path);
            return Ok(Some(ValuesField {
                flat_path: Some(path.to_owned()),
                ..plain(Some(column), ValuesKind::Text, Format::Text)
            }));
        }
        Ok(match (name, &self.missing) {
            ("_index", _) => Some(ValuesField {
                constant: Some(index.clone()),
                ..plain(None, ValuesKind::Text, Format::Text)
            }),
            ("_id", _) => {
                let words = context.shard.schema.tantivy().get_field("_id").ok();
                Some(ValuesField {
                    words,
                    ..plain(None, ValuesKind::Text, Format::Text)
                })
            }
            ("_seq_no" | "_version", _) => {
                Some(plain(Some(name.to_owned()), ValuesKind::Long, Format::Long))
            }
            (_, None) => None,
            (_, Some(_)) => Some(match context.resolved.partly_mapped.get(name) {
                // The value must have the same type in all indices, or their buckets cannot be
                // merged.
                Some(leaf) if self.value_type.is_none() => ValuesField {
                    column: None,
                    ..of_leaf(name, leaf, context)?
                },
                _ => self.declared(aggregation, accepts),
            }),
        })
    }

    /// Returns the value type that `value_type` declares, or else the aggregation's default.
    fn declared(&self, aggregation: &str, accepts: Accepts) -> ValuesField {
        let takes_dates =
            ["date_histogram", "date_range", "auto_date_histogram"].contains(&aggregation);
        let (kind, format) = match (self.value_type.as_deref(), accepts) {
            (Some("long" | "unsigned_long" | "integer" | "short" | "byte"), _) => {
                (ValuesKind::Long, Format::Long)
            }
            (Some("double" | "float" | "number" | "numeric"), _) => {
                (ValuesKind::Double, Format::Double)
            }
            (Some("date"), _) => (ValuesKind::Date, date_format_of(&DateFormat::default())),
            (Some("boolean"), _) => (ValuesKind::Boolean, Format::Boolean),
            (Some("ip"), _) => (ValuesKind::Ip, Format::Ip),
            (_, Accepts::Numbers) if takes_dates => {
                (ValuesKind::Date, date_format_of(&DateFormat::default()))
            }
            (_, Accepts::Numbers) => (ValuesKind::Double, Format::Double),
            (_, Accepts::Points) => (ValuesKind::Point, Format::Text),
            (_, Accepts::Anything) => (ValuesKind::Text, Format::Text),
        };
        ValuesField::of(kind, format)
    }

    /// Returns a placeholder for a field that no document has, for results that have a fixed shape
    /// even then.
    ///
    /// # Errors
    /// The format or the time zone is invalid.
    pub(super) fn absent(&self, is_date: bool) -> Result<ValuesField> {
        let (kind, format) = if is_date {
            (ValuesKind::Date, date_format_of(&DateFormat::default()))
        } else {
            (ValuesKind::Double, Format::Double)
        };
        let mut field = ValuesField::of(kind, format);
        self.apply_format(&mut field)?;
        Ok(field)
    }

    fn apply_format(&self, field: &mut ValuesField) -> Result<()> {
        if let Some(zone) = &self.zone {
            parse_zone(zone)?;
        }
        match (&mut field.format, &self.format) {
            (Format::Date { format, zone }, wanted) => {
                if let Some(wanted) = wanted {
                    field.date_format =
                        DateFormat::new(wanted)?.in_locale(field.date_format.locale());
                    *format = field.date_format.name_with_locale();
                }
                zone.clone_from(&self.zone);
            }
            (_, None) => {}
            (Format::Long | Format::Unsigned | Format::Double, Some(pattern)) => {
                DecimalFormat::new(pattern)?;
                let is_whole = matches!(field.kind, ValuesKind::Long | ValuesKind::Unsigned);
                field.format = Format::Decimal {
                    pattern: pattern.clone(),
                    is_whole,
                };
            }
            (
                Format::Unmapped
                | Format::Text
                | Format::Ip
                | Format::Boolean
                | Format::Decimal { .. }
                | Format::Several(_),
                Some(_),
            ) => {}
        }
        Ok(())
    }
}

fn date_format_of(format: &DateFormat) -> Format {
    Format::Date {
        format: format.name_with_locale(),
        zone: None,
    }
}

fn of_leaf(name: &str, leaf: &LeafField, context: &QueryContext<'_>) -> Result<ValuesField> {
    let words = match context.shard.schema.mapping().field(name) {
        Some((number, _)) if has_words(leaf) => context.shard.schema.leaf_field(number),
        _ => None,
    };
    if words.is_none()
        && let Some(refusal) = no_columns(name, leaf)
    {
        return Err(refusal);
    }
    let options = leaf.options();
    let date_format = options
        .print_format
        .as_ref()
        .unwrap_or(&options.date_format);
    let (kind, format) = match (leaf.field_type, column_type(leaf)) {
        (FieldType::Date, _) => (ValuesKind::Date, date_format_of(date_format)),
        (FieldType::DateNanos, _) => (ValuesKind::Nanos, date_format_of(date_format)),
        (FieldType::GeoPoint, _) => (ValuesKind::Point, Format::Text),
        (field_type, _) if field_type.is_range() => (ValuesKind::Long, Format::Long),
        (_, ColumnType::Long) => (ValuesKind::Long, Format::Long),
        (_, ColumnType::Unsigned) => (ValuesKind::Unsigned, Format::Unsigned),
        (_, ColumnType::Double) => (ValuesKind::Double, Format::Double),
        (_, ColumnType::Scaled) => (
            ValuesKind::Scaled(1.0 / options.scaling_factor),
            Format::Double,
        ),
        (_, ColumnType::Bool) => (ValuesKind::Boolean, Format::Boolean),
        (_, ColumnType::Ip) => (ValuesKind::Ip, Format::Ip),
        (_, ColumnType::Text) => (ValuesKind::Text, Format::Text),
    };
    let constant = (leaf.field_type == FieldType::ConstantKeyword).then(|| {
        options
            .constant
            .clone()
            .unwrap_or_else(|| context.shard.shard.index.clone())
    });
    let column = (constant.is_none() && words.is_none()).then(|| leaf.path.to_string());
    let narrow_type = Some(leaf.field_type)
        .filter(|field_type| matches!(field_type, FieldType::Float | FieldType::HalfFloat));
    Ok(ValuesField {
        column,
        narrow_type,
        date_format: DateFormat::clone(&options.date_format),
        constant,
        words,
        ..ValuesField::of(kind, format)
    })
}

impl ValuesField {
    /// Estimates the number of distinct values by that of the segment which has most. Returns
    /// `None` for values without a column.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn distinct_values(&self, shard: &ShardSearcher) -> Result<Option<u64>> {
        let (Some(name), None) = (self.column.as_deref(), &self.words) else {
            return Ok(self.constant.as_ref().map(|_| 1));
        };
        let mut most = 0;
        for leaf in SegmentContext::all(shard) {
            let Some(column) = leaf.view.numbers(leaf.segment, name)? else {
                continue;
            };
            // The range of term ordinals has no gaps, but that of numbers has.
            let index = if self.kind == ValuesKind::Text {
                None
            } else {
                self.inverted_index(leaf)?
            };
            let terms = index.map_or(column.rows() as usize, |index| index.num_terms());
            most = column
                .most()
                .saturating_sub(column.least())
                .saturating_add(1)
                .min(terms as u64)
                .max(most);
        }
        Ok(Some(most))
    }

    /// Returns a segment's inverted index of the column's values, if they are indexed.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn inverted_index(
        &self,
        leaf: SegmentContext<'_>,
    ) -> Result<Option<Arc<InvertedIndex>>> {
        let schema = leaf.segment.schema();
        let field = self
            .column
            .as_deref()
            .and_then(|name| schema.get_field(&name_in(schema, name)).ok());
        let field = field.filter(|field| schema.get_field_entry(*field).is_indexed());
        field.map(|field| leaf.inverted_index(field)).transpose()
    }

    /// Creates a field without a column, for which no document has a value.
    pub(super) fn of(kind: ValuesKind, format: Format) -> Self {
        ValuesField {
            column: None,
            kind,
            narrow_type: None,
            missing: None,
            format,
            date_format: DateFormat::default(),
            constant: None,
            flat_path: None,
            words: None,
            as_text: false,
            script: None,
        }
    }

    /// Returns what a document that was given `bound` reads as, so that it compares equal to the
    /// bound.
    pub(super) fn as_stored(&self, bound: f64) -> f64 {
        match (self.kind, self.narrow_type) {
            _ if self.script.is_some() || !bound.is_finite() => bound,
            (ValuesKind::Scaled(inverse), _) => {
                let stored = (bound / inverse).round() * inverse;
                if (stored - bound).abs() <= bound.abs() * 4.0 * f64::EPSILON {
                    stored
                } else {
                    bound
                }
            }
            (_, Some(field_type)) => match query_number(&bound.to_string(), field_type) {
                Ok(Some(FieldValue::Double(stored))) => stored,
                _ => bound,
            },
            _ => bound,
        }
    }

    /// Parses a numeric parameter, such as `missing` or a bound.
    ///
    /// # Errors
    /// The value is not valid for the field.
    pub(super) fn number_of(
        &self,
        value: &Value,
        now_millis: i64,
        zone: Option<&str>,
    ) -> Result<f64> {
        if let (ValuesKind::Date | ValuesKind::Nanos, Value::String(text)) = (self.kind, value) {
            let zone = zone.map(parse_zone).transpose()?;
            return parse_date_math(
                text,
                &self.date_format,
                now_millis,
                Rounding::Down,
                zone.as_ref(),
            )
            .map(|millis| millis as f64);
        }
        match value {
            Value::Bool(flag) => Ok(f64::from(u8::from(*flag))),
            Value::String(text) if self.kind == ValuesKind::Boolean => match text.as_str() {
                "true" => Ok(1.0),
                "false" => Ok(0.0),
                _ => Err(Error::illegal_argument(format!(
                    "Cannot parse boolean [{text}], expected either [true] or [false]"
                ))),
            },
            Value::String(text) => number_of_query(text),
            other => other.as_f64().ok_or_else(|| Error::NumberFormat {
                input: other.to_string(),
            }),
        }
    }
}

/// Parses an IP address in a parameter.
///
/// # Errors
/// The value is not an IP address.
pub(super) fn ip_of(value: &Value) -> Result<std::net::Ipv6Addr> {
    parse_ip(value.as_str().unwrap_or_default())
}
