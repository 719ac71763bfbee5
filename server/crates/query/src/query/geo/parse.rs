//! Reads the bodies of `geo_distance`, `geo_bounding_box` and `geo_polygon`.

use super::{GeoQuery, Shape, Validation};
use crate::query::{Common, Query, flag, number, parsing_at, text, unsupported};
use serde_json::Value;
use tandem_common::json::{Node, NodeValue, java_double};
use tandem_common::{Error, Result, budget};
use tandem_mapping::distance::{UNITS, meters};
use tandem_mapping::field_types::{GeoPoint, geohash_size, number_of_query};

/// The options that all three queries share.
struct Options {
    common: Common,
    field: Option<String>,
    validation: Validation,
    ignore_unmapped: bool,
}

impl Options {
    fn new() -> Self {
        Options {
            common: Common::new(),
            field: None,
            validation: Validation::Strict,
            ignore_unmapped: false,
        }
    }

    /// Reads a shared option. Returns false if the key is not one.
    fn take(&mut self, key: &str, value: &Node<'_>) -> Result<bool> {
        match key {
            "validation_method" => {
                self.validation = match text(value)?.to_uppercase().as_str() {
                    "STRICT" => Validation::Strict,
                    "COERCE" => Validation::Coerce,
                    "IGNORE_MALFORMED" => Validation::IgnoreMalformed,
                    _ => {
                        let shown = text(value)?;
                        let reason = format!(
                            "operator needs to be either [COERCE, IGNORE_MALFORMED, STRICT], but not [{shown}]"
                        );
                        return Err(Error::illegal_argument(reason));
                    }
                }
            }
            "ignore_unmapped" => self.ignore_unmapped = flag(value)?,
            _ => return self.common.take(key, value),
        }
        Ok(true)
    }

    fn set_field(&mut self, query: &str, key: &str, value: &Node<'_>) -> Result<()> {
        if self.field.as_deref().is_some_and(|field| field != key) {
            return Err(parsing_at(
                value.location,
                format!("failed to parse [{query}] query. unexpected field [{key}]"),
            ));
        }
        self.field = Some(key.to_owned());
        Ok(())
    }

    fn query(self, name: &'static str, shape: Shape) -> Result<Query> {
        let field = self.field.filter(|field| !field.is_empty());
        let field =
            field.ok_or_else(|| Error::illegal_argument("fieldName must not be null or empty"))?;
        let query = GeoQuery {
            name,
            field,
            shape,
            validation: self.validation,
            ignore_unmapped: self.ignore_unmapped,
        };
        self.common.query(name, query)
    }
}

pub(in crate::query) fn parse(name: &str, body: &Node<'_>) -> Result<Query> {
    match name {
        "geo_distance" => parse_distance(body),
        "geo_bounding_box" => parse_box(body),
        _ => parse_polygon(body),
    }
}

fn point(value: &Node<'_>) -> Result<GeoPoint> {
    GeoPoint::read(&value.to_value()?, true)
}

fn parse_distance(body: &Node<'_>) -> Result<Query> {
    let mut options = Options::new();
    let mut distance = None;
    let mut unit = 1.0;
    let mut center = GeoPoint {
        latitude: f64::NAN,
        longitude: f64::NAN,
    };
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "distance" => distance = Some(text(value)?),
            "unit" => {
                let name = text(value)?;
                let found = UNITS.iter().find(|(known, _)| *known == name);
                unit = found
                    .ok_or_else(|| {
                        Error::illegal_argument(format!("No distance unit match [{name}]"))
                    })?
                    .1;
            }
            "distance_type" => {
                let name = text(value)?;
                if !["plane", "arc"].contains(&name.to_lowercase().as_str()) {
                    return Err(Error::illegal_argument(format!(
                        "No geo distance for [{name}]"
                    )));
                }
            }
            _ if options.take(key, value)? => {}
            _ => match (&value.value, key.rsplit_once('.')) {
                (_, Some((field, "lat"))) => {
                    options.set_field("geo_distance", field, value)?;
                    center.latitude = number(value)?;
                }
                (_, Some((field, "lon"))) => {
                    options.set_field("geo_distance", field, value)?;
                    center.longitude = number(value)?;
                }
                (NodeValue::Object(_), _) => {
                    options.set_field("geo_distance", key, value)?;
                    read_center(key, value, &mut center)?;
                }
                _ => {
                    options.set_field("geo_distance", key, value)?;
                    // A single number is read as a string.
                    let value = if value.is_array() {
                        value.to_value()?
                    } else {
                        Value::from(text(value)?)
                    };
                    if value.as_array().is_some_and(|items| items.len() < 2) {
                        return Err(Error::parse(
                            "[geo_point] field type should have at least two dimensions",
                        ));
                    }
                    center = GeoPoint::read(&value, false)?;
                }
            },
        }
    }
    let distance = distance.ok_or_else(|| {
        parsing_at(
            body.close,
            "geo_distance requires 'distance' to be specified",
        )
    })?;
    let meters = meters(&distance, unit)?;
    if meters.is_nan() || meters <= 0.0 {
        return Err(Error::illegal_argument(
            "distance must be greater than zero",
        ));
    }
    options.query("geo_distance", Shape::Circle { center, meters })
}

/// Reads the center of a `geo_distance` query from an object. A missing coordinate is reported when
/// the query is built.
fn read_center(field: &str, object: &Node<'_>, center: &mut GeoPoint) -> Result<()> {
    for part in object.fields() {
        let (part, value) = part?;
        match part {
            _ if value.is_null() => {}
            "lat" => center.latitude = number(value)?,
            "lon" => center.longitude = number(value)?,
            "geohash" => *center = GeoPoint::read(&Value::from(text(value)?), false)?,
            _ => return Err(unsupported("geo_distance", field, value)),
        }
    }
    Ok(())
}

/// Reads a corner of a box. For a geohash, it is the same corner of the geohash cell.
fn corner(value: &Node<'_>, is_top: bool, is_right: bool) -> Result<(f64, f64)> {
    let at = point(value)?;
    let (height, width) = value.as_str().and_then(geohash_size).unwrap_or((0.0, 0.0));
    Ok((
        at.latitude + if is_top { height } else { 0.0 },
        at.longitude + if is_right { width } else { 0.0 },
    ))
}

fn parse_box(body: &Node<'_>) -> Result<Query> {
    let mut options = Options::new();
    let [mut top, mut left, mut bottom, mut right] = [f64::NAN; 4];
    for field in body.fields() {
        let (key, value) = field?;
        if value.is_object() {
            options.set_field("geo_bounding_box", key, value)?;
            for side in value.fields() {
                let (side, value) = side?;
                match side {
                    "top" => top = number(value)?,
                    "left" => left = number(value)?,
                    "bottom" => bottom = number(value)?,
                    "right" => right = number(value)?,
                    "top_left" | "topLeft" => (top, left) = corner(value, true, false)?,
                    "bottom_right" | "bottomRight" => (bottom, right) = corner(value, false, true)?,
                    "top_right" | "topRight" => (top, right) = corner(value, true, true)?,
                    "bottom_left" | "bottomLeft" => (bottom, left) = corner(value, false, false)?,
                    "wkt" => [left, right, top, bottom] = wkt_box(&text(value)?)?,
                    other => {
                        let reason = format!(
                            "failed to parse [geo_bounding_box] query. [failed to parse bounding box. unexpected field [{other}]]"
                        );
                        return Err(Error::parse(reason));
                    }
                }
            }
        } else if key == "type" {
            let name = text(value)?;
            if !["memory", "indexed"].contains(&name.to_lowercase().as_str()) {
                return Err(Error::illegal_argument(format!(
                    "no type can be parsed from ordinal {name}"
                )));
            }
        } else if !options.take(key, value)? {
            return Err(parsing_at(
                value.location,
                format!("failed to parse [geo_bounding_box] query. unexpected field [{key}]"),
            ));
        }
    }
    if options.field.is_none() {
        return Err(Error::parse(
            "failed to parse [geo_bounding_box] query. bounding box not provided",
        ));
    }
    let refuse = |reason: String| Err(Error::illegal_argument(reason));
    for (name, value) in [
        ("top latitude", top),
        ("left longitude", left),
        ("bottom latitude", bottom),
        ("right longitude", right),
    ] {
        if !value.is_finite() {
            return refuse(format!("{name} is invalid: {}", java_double(value)));
        }
    }
    if top < bottom {
        return refuse(format!(
            "top is below bottom corner: {} vs. {}",
            java_double(top),
            java_double(bottom)
        ));
    }
    if top == bottom {
        return refuse(format!(
            "top cannot be the same as bottom: {} == {}",
            java_double(top),
            java_double(bottom)
        ));
    }
    if left == right {
        return refuse(format!(
            "left cannot be the same as right: {} == {}",
            java_double(left),
            java_double(right)
        ));
    }
    options.query(
        "geo_bounding_box",
        Shape::Box {
            top,
            left,
            bottom,
            right,
        },
    )
}

/// `BBOX (left, right, top, bottom)`
fn wkt_box(text: &str) -> Result<[f64; 4]> {
    let failed = |detail: &str| {
        Error::parse(format!(
            "failed to parse [geo_bounding_box] query. [failed to parse WKT bounding box{detail}]"
        ))
    };
    let malformed = || failed("");
    let shape: String = text
        .trim()
        .chars()
        .take_while(|letter| letter.is_alphabetic())
        .collect::<String>()
        .to_uppercase();
    if !matches!(shape.as_str(), "BBOX" | "ENVELOPE") {
        return Err(failed(&format!(". [{shape}] found. expected [ENVELOPE]")));
    }
    let inner = text
        .trim()
        .strip_prefix("BBOX")
        .or_else(|| text.trim().strip_prefix("ENVELOPE"));
    let inner = inner
        .and_then(|rest| rest.trim().strip_prefix('(')?.strip_suffix(')'))
        .ok_or_else(malformed)?;
    let sides: Vec<f64> = inner
        .split(',')
        .inspect(|_| budget::tick())
        .map(|side| number_of_query(side.trim()))
        .collect::<Result<_>>()?;
    sides.try_into().map_err(|_| malformed())
}

fn parse_polygon(body: &Node<'_>) -> Result<Query> {
    let mut options = Options::new();
    let mut points = Vec::new();
    for field in body.fields() {
        let (key, value) = field?;
        if value.is_object() {
            options.set_field("geo_polygon", key, value)?;
            for entry in value.fields() {
                let (key, value) = entry?;
                if !value.is_array() {
                    let kind = value.kind_name();
                    return Err(parsing_at(
                        value.location,
                        format!(
                            "[geo_polygon] query does not support token type [{kind}] under [{key}]"
                        ),
                    ));
                }
                if key != "points" {
                    return Err(unsupported("geo_polygon", key, value));
                }
                for item in value.items() {
                    points.push(point(item?)?);
                }
            }
        } else if !options.take(key, value)? {
            return Err(unsupported("geo_polygon", key, value));
        }
    }
    if options.field.is_none() {
        return Err(Error::illegal_argument("fieldName must not be null"));
    }
    if points.is_empty() {
        return Err(Error::illegal_argument("polygon must not be null or empty"));
    }
    // A closed polygon repeats its first point, so it needs one more.
    let minimum = if points.first() == points.last() {
        4
    } else {
        3
    };
    if points.len() < minimum {
        return Err(Error::illegal_argument(
            "too few points defined for geo_polygon query",
        ));
    }
    options.query("geo_polygon", Shape::Outline(points))
}
