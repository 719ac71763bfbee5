//! `gauss`, `exp` and `linear`: functions that fall with the distance of a number, date or point
//! from an origin.

use super::function::{Function, FunctionBuilder, MaxValues, value_range};
use super::numeric::{Numeric, not_numeric};
use crate::explain::{Explainer, Explanation};
use crate::query::{QueryContext, parsing_at, text, text_of};
use crate::scripts::Evaluate;
use crate::sort::columns::pick_double;
use crate::sort::{SortMode, parse_mode};
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::json::{Node, java_double};
use tandem_common::units::parse_time;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::distance::{distance, meters};
use tandem_mapping::field_types::{GeoPoint, Rounding, number_of_query, parse_date_math};
use tandem_mapping::{FieldType, LeafField};
use tantivy::{Score, SegmentReader};

#[derive(Clone, Copy, Debug)]
pub(super) enum Shape {
    Gauss,
    Exp,
    Linear,
}

impl Shape {
    /// Returns the parameter of the curve that has fallen to `decay` at the distance `scale`.
    fn parameter(self, scale: f64, decay: f64) -> f64 {
        match self {
            Shape::Gauss => -0.5 * scale * scale / decay.ln(),
            Shape::Exp => -decay.ln() / scale,
            Shape::Linear => scale / (1.0 - decay),
        }
    }

    fn value(self, parameter: f64, distance: f64) -> f64 {
        match self {
            Shape::Gauss => (-0.5 * distance * distance / parameter).exp(),
            Shape::Exp => (-distance * parameter).exp(),
            Shape::Linear => ((parameter - distance) / parameter).max(0.0),
        }
    }

    fn describe(self, parameter: f64, distance: &str, name: &str) -> String {
        let parameter = java_double(parameter);
        match self {
            Shape::Gauss => format!("exp(-0.5*pow({distance},2.0)/{parameter}{name})"),
            Shape::Exp => format!("exp(- {distance} * {parameter}{name})"),
            Shape::Linear => format!("max(0.0, (({parameter} - {distance})/{parameter}{name})"),
        }
    }
}

#[derive(Debug)]
struct DecayBuilder {
    shape: Shape,
    field: String,
    /// The unparsed options. Their syntax depends on the type of the field.
    options: Map<String, Value>,
    mode: SortMode,
}

pub(super) fn parse(shape: Shape, body: &Node<'_>) -> Result<Box<dyn FunctionBuilder>> {
    let malformed = |location| parsing_at(location, "malformed score function score parameters.");
    let mut found = None;
    let mut mode = SortMode::Min;
    for field in body.fields() {
        let (key, value) = field?;
        match value.to_value()? {
            Value::Object(options) => found = Some((key.to_owned(), options)),
            _ if key == "multi_value_mode" => {
                let name = text(value)?;
                mode = parse_mode(&name)
                    .map_err(|_| Error::illegal_argument(format!("Illegal sort mode: {name}")))?;
            }
            _ => return Err(malformed(value.location)),
        }
    }
    let (field, options) = found.ok_or_else(|| malformed(body.close))?;
    Ok(Box::new(DecayBuilder {
        shape,
        field,
        options,
        mode,
    }))
}

impl FunctionBuilder for DecayBuilder {
    fn build(&self, context: &QueryContext<'_>) -> Result<Box<dyn Function>> {
        // OpenSearch parses the options on the shard, and reports their start as the position.
        let unusable = |reason: String| parsing_at((1, 0), reason);
        let (_, leaf) = context
            .shard
            .schema
            .mapping()
            .field(&self.field)
            .ok_or_else(|| unusable(format!("unknown field [{}]", self.field)))?;
        if !(leaf.field_type.is_number()
            || leaf.field_type.is_date()
            || leaf.field_type == FieldType::GeoPoint)
        {
            return Err(unusable(not_numeric(leaf)));
        }
        Ok(Box::new(
            self.resolve(leaf, context.now_millis)
                .map_err(|cause| context.failed_to_create(cause))?,
        ))
    }
}

impl DecayBuilder {
    fn resolve(&self, leaf: &LeafField, now_millis: i64) -> Result<Decay> {
        if let Some(key) = self
            .options
            .keys()
            .find(|key| !["origin", "scale", "offset", "decay"].contains(&key.as_str()))
        {
            return Err(Error::parse(format!("parameter [{key}] not supported!")));
        }
        let incomplete = || {
            Error::parse(match leaf.field_type {
                FieldType::GeoPoint => "[origin] and [scale] must be set for geo fields.",
                FieldType::Date | FieldType::DateNanos => "[scale] must be set for date fields.",
                _ => "both [scale] and [origin] must be set for numeric fields.",
            })
        };
        let origin = self.origin(leaf, now_millis)?.ok_or_else(incomplete)?;
        let scale = self.length(leaf, "scale")?.ok_or_else(incomplete)?;
        let offset = self.length(leaf, "offset")?.unwrap_or(0.0);
        let decay = self
            .options
            .get("decay")
            .map_or(Ok(0.5), |value| number_of_query(&text_of(value)))?;
        let check = |holds: bool, rule: &str| {
            if holds {
                Ok(())
            } else {
                Err(Error::illegal_argument(format!("function_score : {rule}")))
            }
        };
        check(scale > 0.0, "scale must be > 0.0.")?;
        check(
            decay > 0.0 && decay < 1.0,
            "decay must be in the range [0..1].",
        )?;
        check(offset >= 0.0, "offset must be > 0.0")?;
        let parameter = self.shape.parameter(scale, decay);
        Ok(Decay {
            path: Arc::clone(&leaf.path),
            shape: self.shape,
            parameter,
            origin,
            offset,
            mode: self.mode,
        })
    }

    fn origin(&self, leaf: &LeafField, now_millis: i64) -> Result<Option<Origin>> {
        let number = match (leaf.field_type, self.options.get("origin")) {
            (FieldType::GeoPoint, None) => {
                return Ok(Some(Origin::Point(GeoPoint {
                    latitude: 0.0,
                    longitude: 0.0,
                })));
            }
            (FieldType::GeoPoint, Some(value)) => {
                return Ok(Some(Origin::Point(GeoPoint::read(value, false)?)));
            }
            (FieldType::Date | FieldType::DateNanos, None) => now_millis as f64,
            (FieldType::Date | FieldType::DateNanos, Some(value)) => parse_date_math(
                &text_of(value),
                &leaf.options().date_format,
                now_millis,
                Rounding::Down,
                None,
            )? as f64,
            (_, None) => return Ok(None),
            (_, Some(value)) => number_of_query(&text_of(value))?,
        };
        Ok(Some(Origin::Number(number, Numeric::of(leaf)?)))
    }

    /// Parses a distance: in meters for points, in milliseconds for dates.
    fn length(&self, leaf: &LeafField, key: &str) -> Result<Option<f64>> {
        let Some(text) = self.options.get(key).map(text_of) else {
            return Ok(None);
        };
        Ok(Some(match leaf.field_type {
            FieldType::GeoPoint => meters(&text, 1.0)?,
            FieldType::Date | FieldType::DateNanos => {
                parse_time(&text, &format!("DecayFunctionParser.{key}"))?
                    .map_or(-1.0, |time| time.as_millis() as f64)
            }
            _ => number_of_query(&text)?,
        }))
    }
}

#[derive(Clone, Copy, Debug)]
enum Origin {
    Number(f64, Numeric),
    Point(GeoPoint),
}

impl Origin {
    fn distance(self, code: u64) -> f64 {
        match self {
            Origin::Number(origin, numeric) => (numeric.decode(code) - origin).abs(),
            Origin::Point(origin) => distance(origin, GeoPoint::decode(code)),
        }
    }

    fn describe_distance(self, code: u64) -> String {
        match self {
            Origin::Number(origin, numeric) => {
                format!(
                    "Math.abs({}(=doc value) - {}(=origin)))",
                    java_double(numeric.decode(code)),
                    java_double(origin)
                )
            }
            Origin::Point(origin) => format!(
                "arcDistance({}(=doc value),{origin}(=origin))",
                GeoPoint::decode(code)
            ),
        }
    }
}

#[derive(Debug)]
struct Decay {
    path: Arc<str>,
    shape: Shape,
    parameter: f64,
    origin: Origin,
    offset: f64,
    mode: SortMode,
}

impl Function for Decay {
    fn open(&self, shard: &ShardSearcher, segment: &SegmentReader) -> Result<Evaluate> {
        let Some(column) = shard.view(segment).numbers(segment, &self.path)? else {
            return Ok(Box::new(|_, _| Ok(1.0)));
        };
        let Decay {
            shape,
            parameter,
            origin,
            offset,
            mode,
            ..
        } = *self;
        Ok(Box::new(move |doc, _| {
            let distances = column
                .values(doc)
                .map(|code| (origin.distance(code) - offset).max(0.0));
            Ok(pick_double(distances, mode)
                .map_or(1.0, |distance| shape.value(parameter, distance)))
        }))
    }

    fn max_values(
        &self,
        shard: &ShardSearcher,
        segment: &SegmentReader,
    ) -> Result<Option<MaxValues>> {
        let column = shard.view(segment).numbers(segment, &self.path)?;
        let Decay {
            shape,
            parameter,
            origin,
            offset,
            ..
        } = *self;
        Ok(Some(Box::new(move |blocks| {
            let Origin::Number(origin, numeric) = origin else {
                return Some(1.0);
            };
            // A document without a value does not decay.
            let (Some((low, high)), true) = value_range(column.as_deref(), blocks) else {
                return Some(1.0);
            };
            let nearest = (numeric.decode(low) - origin).max(origin - numeric.decode(high));
            Some(shape.value(parameter, (nearest - offset).max(0.0)))
                .filter(|value| value.is_finite())
        })))
    }

    fn describe(&self) -> String {
        self.shape
            .describe(self.parameter, &format!("distance({})", self.path), "")
    }

    fn explain(
        &self,
        at: Explainer<'_>,
        value: Score,
        label: &str,
        _: &Explanation,
    ) -> Result<Explanation> {
        let column = at.shard.view(at.segment).numbers(at.segment, &self.path)?;
        let mut codes: Vec<u64> = column
            .iter()
            .flat_map(|column| column.values(at.doc))
            .collect();
        codes.sort_unstable();
        let each = |code: &u64| {
            format!(
                "Math.max({} - {}(=offset), 0)",
                self.origin.describe_distance(*code),
                java_double(self.offset)
            )
        };
        let list = if codes.is_empty() {
            "0.0".to_owned()
        } else {
            codes.iter().map(each).collect::<Vec<_>>().join(", ")
        };
        let mode = format!("{:?}", self.mode).to_uppercase();
        let distance = if matches!(self.origin, Origin::Point(_)) {
            format!("{mode} of: [{list}]")
        } else {
            format!("{mode}[{list}]")
        };
        let name = label
            .strip_suffix(')')
            .unwrap_or_default()
            .replacen('(', ", ", 1);
        let curve = Explanation::new(value, self.shape.describe(self.parameter, &distance, &name));
        Ok(Explanation::new(value, format!("Function for field {}:", self.path)).with([curve]))
    }
}
