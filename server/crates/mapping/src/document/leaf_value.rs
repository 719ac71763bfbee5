//! Parses one value of a leaf according to its type.

use super::Reader;
use crate::field_types::{
    FieldType, Number, RangeReader, Rounding, ValueError, pack_query, parse_ip, read_base64,
    read_bool, read_date, read_feature, read_features, read_flat_object, read_geo_point,
    read_number, read_range, read_scaled, read_text, read_unsigned, round_to_float, shown_range,
    version_sort_key,
};
use crate::geometry::{Geometry, Shape, Surface};
use crate::{FieldValue, LeafField, ParseMode};
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node as Json, NodeValue, java_double};

/// The maximum length of an indexed term, in bytes.
const TERM_BYTES_MAX: usize = 32_766;

impl Reader<'_> {
    /// Returns the value to show in an error. For a float that is out of range, that is the parsed
    /// value.
    pub(super) fn as_read<'v>(&self, leaf: &LeafField, value: &Json<'v>) -> Json<'v> {
        let infinite = |text: &str| match leaf.field_type {
            FieldType::RankFeature | FieldType::Float => text
                .parse()
                .is_ok_and(|number: f64| round_to_float(number).is_infinite()),
            FieldType::Double | FieldType::ScaledFloat => text.parse().is_ok_and(f64::is_infinite),
            _ => false,
        };
        match &value.value {
            NodeValue::Number(text) if infinite(text) => {
                let shown = if text.starts_with('-') {
                    "-Infinity"
                } else {
                    "Infinity"
                };
                Json {
                    value: NodeValue::Text(shown.into()),
                    ..value.clone()
                }
            }
            _ => value.clone(),
        }
    }

    fn xy_point(&self, value: &Json<'_>, leaf: &LeafField) -> Result<FieldValue> {
        let point = Geometry::read_xy_point(&value.to_value()?, leaf.options().geometry)?;
        Ok(match self.mode {
            ParseMode::Stored => FieldValue::Text(format!(
                "Point({},{})",
                java_double(point.x),
                java_double(point.y)
            )),
            _ => FieldValue::Unsigned(Surface::Plane.encode(point)),
        })
    }

    /// Parses a value. If it yields several values, they are added to the document directly instead
    /// of being returned.
    pub(super) fn read(
        &mut self,
        number: u32,
        leaf: &LeafField,
        value: &Json<'_>,
        array_depth: usize,
    ) -> Result<Option<FieldValue>, ValueError> {
        let options = leaf.options();
        let coerce = options.coerce.unwrap_or(self.mapping.value_defaults.coerce);
        let source = self.source;
        if value.is_absent()
            && !matches!(
                leaf.field_type,
                FieldType::Alias
                    | FieldType::ConstantKeyword
                    | FieldType::Join
                    | FieldType::RankFeatures
                    | FieldType::Percolator
            )
        {
            if leaf.field_type == FieldType::GeoPoint && array_depth > 0 {
                return Err(Error::parse("geo_point expected").into());
            }
            return Ok(options.null_value.clone());
        }
        if leaf.field_type.is_single_valued() {
            self.check_first_value(number, leaf)?;
        }
        Ok(match leaf.field_type {
            FieldType::Text
            | FieldType::MatchOnlyText
            | FieldType::SearchAsYouType
            | FieldType::Shingle
            | FieldType::Prefix
            | FieldType::TokenCount => {
                Some(FieldValue::Text(read_text(value, source)?.into_owned()))
            }
            FieldType::Keyword | FieldType::Wildcard => {
                let text = read_text(value, source)?;
                // Java counts UTF-16 units. A text never has fewer bytes than units, so the cheap
                // check comes first.
                if options
                    .ignore_above
                    .is_some_and(|limit| text.len() > limit && text.encode_utf16().count() > limit)
                {
                    return Ok(None);
                }
                Some(FieldValue::Text(text.into_owned()))
            }
            FieldType::Version => {
                let text = read_text(value, source)?;
                if is_immense(leaf, &text) {
                    return Err(immense_term(&leaf.path, &text).into());
                }
                version_sort_key(&text)?;
                Some(FieldValue::Text(text.into_owned()))
            }
            FieldType::Boolean => Some(FieldValue::Bool(read_bool(value, source)?)),
            FieldType::Date => Some(FieldValue::Long(read_date(
                value,
                &options.date_format,
                source,
            )?)),
            FieldType::DateNanos => {
                let text = read_text(value, source)?;
                Some(FieldValue::Long(
                    options
                        .date_format
                        .parse_moment(&text, Rounding::Down, None)?
                        .to_nanos()?,
                ))
            }
            FieldType::Long
            | FieldType::Integer
            | FieldType::Short
            | FieldType::Byte
            | FieldType::Double
            | FieldType::Float
            | FieldType::HalfFloat => {
                // Half floats are only rounded for the index.
                let is_kept_whole =
                    leaf.field_type == FieldType::HalfFloat && self.mode == ParseMode::Stored;
                let read_as = if is_kept_whole {
                    FieldType::Float
                } else {
                    leaf.field_type
                };
                // An empty string is treated like null.
                read_number(value, read_as, coerce, source)?
                    .map(number_value)
                    .or_else(|| options.null_value.clone())
            }
            FieldType::UnsignedLong => read_unsigned(value, coerce, source)?
                .map(FieldValue::Unsigned)
                .or_else(|| options.null_value.clone()),
            FieldType::ScaledFloat => read_scaled(value, options.scaling_factor, coerce, source)?
                .map(FieldValue::Long)
                .or_else(|| options.null_value.clone()),
            FieldType::Ip => Some(FieldValue::Ip(parse_ip(&read_text(value, source)?)?)),
            // A value that is neither stored nor has doc values is not validated.
            FieldType::Binary
                if !options.store
                    && !options.doc_values
                    && !matches!(value.value, NodeValue::Object(_)) =>
            {
                None
            }
            FieldType::Binary => Some(FieldValue::Text(read_base64(value, source)?)),
            FieldType::GeoPoint => {
                let point = read_geo_point(value, options.ignore_z, source)?;
                let point = if options.ignore_malformed == Some(true) {
                    point.normalized()
                } else {
                    point.check(&format!(" for {}", leaf.path))?;
                    point
                };
                Some(if self.mode == ParseMode::Stored {
                    FieldValue::Text(point.to_string())
                } else {
                    FieldValue::Unsigned(point.encode())
                })
            }
            FieldType::IntegerRange
            | FieldType::LongRange
            | FieldType::FloatRange
            | FieldType::DoubleRange
            | FieldType::DateRange
            | FieldType::IpRange => {
                let bound = leaf.field_type.bound_type().unwrap_or(leaf.field_type);
                let field = leaf.path.rsplit('.').next().unwrap_or_default();
                let reader = RangeReader {
                    bound,
                    field,
                    coerce,
                    format: &options.date_format,
                    source,
                };
                let bounds = read_range(value, reader)?;
                Some(if self.mode == ParseMode::Stored {
                    FieldValue::Text(shown_range(value, bounds, bound))
                } else {
                    FieldValue::Range(Box::new(bounds))
                })
            }
            FieldType::FlatObject => {
                let entries = read_flat_object(value, &leaf.path)?;
                self.out.values.extend(
                    entries
                        .into_iter()
                        .map(|entry| (number, FieldValue::Flat(entry))),
                );
                None
            }
            FieldType::Completion => {
                self.completion(number, leaf, value, array_depth)
                    .map_err(ValueError::grave)?;
                None
            }
            FieldType::KnnVector => self
                .vector(leaf, value)
                .map_err(|cause| ValueError::grave(cause).showing("null"))?,
            FieldType::Join => Some(self.relation(leaf, value)?),
            FieldType::RankFeature => Some(FieldValue::Unsigned(
                read_feature(value, &leaf.path, leaf, source)?.into(),
            )),
            FieldType::RankFeatures => Some(FieldValue::Words(read_features(value, leaf, source)?)),
            FieldType::Percolator => Some(FieldValue::Packed(pack_query(value)?)),
            FieldType::GeoShape => Some(read_shape(value, leaf, Surface::Earth)?),
            FieldType::XyShape => Some(read_shape(value, leaf, Surface::Plane)?),
            FieldType::XyPoint => Some(self.xy_point(value, leaf)?),
            FieldType::ConstantKeyword => {
                let constant = options.constant.as_deref().unwrap_or_default();
                let refused = |what: String| {
                    ValueError::grave(Error::illegal_argument(format!(
                        "constant keyword field [{}] {what}",
                        leaf.path
                    )))
                };
                if value.is_absent() {
                    return Err(refused("must have a value".to_owned()));
                }
                if read_text(value, source)? != constant {
                    return Err(refused(format!("must have a value of [{constant}]")));
                }
                None
            }
            FieldType::Alias => {
                return Err(ValueError::grave(Error::illegal_argument(format!(
                    "Cannot write to a field alias [{}].",
                    leaf.path
                ))));
            }
        })
    }
}

fn read_shape(value: &Json<'_>, leaf: &LeafField, surface: Surface) -> Result<FieldValue> {
    let options = leaf.options().geometry;
    let mut shape = Shape::default();
    Geometry::read(&value.to_value()?, options)?.flatten(surface, options, &mut shape)?;
    Ok(FieldValue::Packed(shape.encode(surface)))
}

pub(super) fn is_immense(leaf: &LeafField, text: &str) -> bool {
    text.len() > TERM_BYTES_MAX && (leaf.options().index || leaf.options().doc_values)
}

pub(super) fn immense_term(path: &str, text: &str) -> Error {
    let prefix: Vec<String> = text
        .bytes()
        .take(30)
        .map(|byte| byte.cast_signed().to_string())
        .collect();
    let original = format!(
        "bytes can be at most {TERM_BYTES_MAX} in length; got {}",
        text.len()
    );
    let reason = format!(
        "Document contains at least one immense term in field=\"{path}\" (whose UTF8 encoding is longer than the max length {TERM_BYTES_MAX}), all of which were skipped.  \
         Please correct the analyzer to not produce such terms.  The prefix of the first immense term is: '[{}]...', original message: {original}",
        prefix.join(", ")
    );
    Error::illegal_argument(reason)
}

fn number_value(number: Number) -> FieldValue {
    match number {
        Number::Whole(value) => FieldValue::Long(value),
        Number::Float(value) => FieldValue::Double(value),
    }
}
