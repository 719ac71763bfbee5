//! `geo_distance`, `geo_bounding_box` and `geo_polygon`: points within a distance, a box or a polygon.

use super::field::FieldTarget;
use super::to_json::float;
use super::{
    Built, ColumnPredicate, Common, Query, QueryBuilder, QueryContext, constant, flag, nothing, number, parsing_at, shapes, text,
    unsupported,
};
use crate::distance_bounds::CircleBounds;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::json::{Node, NodeValue, java_double};
use tandem_common::{Error, Result, budget};
use tandem_mapping::FieldType;
use tandem_mapping::field_types::{GeoPoint, geohash_size, number_of_query};
use tandem_mapping::geometry::{Bounds, Geometry, Point};

use tandem_mapping::distance::{UNITS, distance, meters};

/// More than the rounding error of any distance.
const ROUNDING_METERS: f64 = 1.0;

#[derive(Clone, Debug)]
pub(super) struct GeoQuery {
    pub(super) name: &'static str,
    pub(super) field: String,
    pub(super) shape: Shape,
    pub(super) validation: Validation,
    pub(super) ignore_unmapped: bool,
}

/// The area to search.
#[derive(Clone, Debug)]
pub(super) enum Shape {
    /// A circle with a radius in meters.
    Circle { center: GeoPoint, meters: f64 },
    /// A bounding box. It crosses the date line if `left` is greater than `right`.
    Box { top: f64, left: f64, bottom: f64, right: f64 },
    /// A polygon with straight edges.
    Outline(Vec<GeoPoint>),
}

/// `validation_method`: how coordinates that are out of range are treated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Validation {
    Strict,
    /// They are wrapped into range.
    Coerce,
    IgnoreMalformed,
}

/// The options that all three queries share.
struct Options {
    common: Common,
    field: Option<String>,
    validation: Validation,
    ignore_unmapped: bool,
}

impl Options {
    fn new() -> Self {
        Options { common: Common::new(), field: None, validation: Validation::Strict, ignore_unmapped: false }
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
                        let reason = format!("operator needs to be either [COERCE, IGNORE_MALFORMED, STRICT], but not [{shown}]");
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
            return Err(parsing_at(value.location, format!("failed to parse [{query}] query. unexpected field [{key}]")));
        }
        self.field = Some(key.to_owned());
        Ok(())
    }

    fn query(self, name: &'static str, shape: Shape) -> Result<Query> {
        let field = self.field.filter(|field| !field.is_empty());
        let field = field.ok_or_else(|| Error::illegal_argument("fieldName must not be null or empty"))?;
        let query = GeoQuery { name, field, shape, validation: self.validation, ignore_unmapped: self.ignore_unmapped };
        self.common.query(name, query)
    }
}

pub(super) fn parse(name: &str, body: &Node<'_>) -> Result<Query> {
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
    let (mut distance, mut unit) = (None, 1.0);
    let mut center = GeoPoint { latitude: f64::NAN, longitude: f64::NAN };
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "distance" => distance = Some(text(value)?),
            "unit" => {
                let name = text(value)?;
                let found = UNITS.iter().find(|(known, _)| *known == name);
                unit = found.ok_or_else(|| Error::illegal_argument(format!("No distance unit match [{name}]")))?.1;
            }
            "distance_type" => {
                let name = text(value)?;
                if !["plane", "arc"].contains(&name.to_lowercase().as_str()) {
                    return Err(Error::illegal_argument(format!("No geo distance for [{name}]")));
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
                    let value = if value.is_array() { value.to_value()? } else { Value::from(text(value)?) };
                    if value.as_array().is_some_and(|items| items.len() < 2) {
                        return Err(Error::parse("[geo_point] field type should have at least two dimensions"));
                    }
                    center = GeoPoint::read(&value, false)?;
                }
            },
        }
    }
    let distance = distance.ok_or_else(|| parsing_at(body.close, "geo_distance requires 'distance' to be specified"))?;
    let meters = meters(&distance, unit)?;
    if meters.is_nan() || meters <= 0.0 {
        return Err(Error::illegal_argument("distance must be greater than zero"));
    }
    options.query("geo_distance", Shape::Circle { center, meters })
}

/// Reads the center of a `geo_distance` query from an object. A missing coordinate is reported when the query is built.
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
    Ok((at.latitude + if is_top { height } else { 0.0 }, at.longitude + if is_right { width } else { 0.0 }))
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
                        let reason =
                            format!("failed to parse [geo_bounding_box] query. [failed to parse bounding box. unexpected field [{other}]]");
                        return Err(Error::parse(reason));
                    }
                }
            }
        } else if key == "type" {
            let name = text(value)?;
            if !["memory", "indexed"].contains(&name.to_lowercase().as_str()) {
                return Err(Error::illegal_argument(format!("no type can be parsed from ordinal {name}")));
            }
        } else if !options.take(key, value)? {
            return Err(parsing_at(value.location, format!("failed to parse [geo_bounding_box] query. unexpected field [{key}]")));
        }
    }
    if options.field.is_none() {
        return Err(Error::parse("failed to parse [geo_bounding_box] query. bounding box not provided"));
    }
    let refuse = |reason: String| Err(Error::illegal_argument(reason));
    for (name, value) in [("top latitude", top), ("left longitude", left), ("bottom latitude", bottom), ("right longitude", right)] {
        if !value.is_finite() {
            return refuse(format!("{name} is invalid: {}", java_double(value)));
        }
    }
    if top < bottom {
        return refuse(format!("top is below bottom corner: {} vs. {}", java_double(top), java_double(bottom)));
    }
    if top == bottom {
        return refuse(format!("top cannot be the same as bottom: {} == {}", java_double(top), java_double(bottom)));
    }
    if left == right {
        return refuse(format!("left cannot be the same as right: {} == {}", java_double(left), java_double(right)));
    }
    options.query("geo_bounding_box", Shape::Box { top, left, bottom, right })
}

/// `BBOX (left, right, top, bottom)`
fn wkt_box(text: &str) -> Result<[f64; 4]> {
    let failed =
        |detail: &str| Error::parse(format!("failed to parse [geo_bounding_box] query. [failed to parse WKT bounding box{detail}]"));
    let malformed = || failed("");
    let shape: String = text.trim().chars().take_while(|letter| letter.is_alphabetic()).collect::<String>().to_uppercase();
    if !matches!(shape.as_str(), "BBOX" | "ENVELOPE") {
        return Err(failed(&format!(". [{shape}] found. expected [ENVELOPE]")));
    }
    let inner = text.trim().strip_prefix("BBOX").or_else(|| text.trim().strip_prefix("ENVELOPE"));
    let inner = inner.and_then(|rest| rest.trim().strip_prefix('(')?.strip_suffix(')')).ok_or_else(malformed)?;
    let sides: Vec<f64> = inner.split(',').inspect(|_| budget::tick()).map(|side| number_of_query(side.trim())).collect::<Result<_>>()?;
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
                        format!("[geo_polygon] query does not support token type [{kind}] under [{key}]"),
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
    let minimum = if points.first() == points.last() { 4 } else { 3 };
    if points.len() < minimum {
        return Err(Error::illegal_argument("too few points defined for geo_polygon query"));
    }
    options.query("geo_polygon", Shape::Outline(points))
}

impl GeoQuery {
    /// The field type that the error for a missing field names.
    fn wanted_type(&self) -> &'static str {
        if self.name == "geo_polygon" { "geo_point" } else { "geo" }
    }

    fn valid_shape(&self, context: &QueryContext<'_>) -> Result<Shape> {
        let is_wrong = |value: f64, limit: f64| !(-limit..=limit).contains(&value);
        let mut wrong = Vec::new();
        let mut first = None;
        let mut check = |what: &str, value: f64, limit: f64| {
            if is_wrong(value, limit) {
                let kind = if limit > 90.0 { "longitude" } else { "latitude" };
                let shown = java_double(value);
                first.get_or_insert_with(|| format!("invalid {kind} {shown}; must be between -{limit:.1} and {limit:.1}"));
                wrong.push(format!("[{}] {what} is invalid: {}", self.name, java_double(value)));
            }
        };
        match &self.shape {
            Shape::Circle { center, .. } => {
                check("center point latitude", center.latitude, 90.0);
                check("center point longitude", center.longitude, 180.0);
            }
            Shape::Box { top, left, bottom, right } => {
                check("top latitude", *top, 90.0);
                check("left longitude", *left, 180.0);
                check("bottom latitude", *bottom, 90.0);
                check("right longitude", *right, 180.0);
            }
            Shape::Outline(points) => points.iter().for_each(|point| {
                check("latitude", point.latitude, 90.0);
                check("longitude", point.longitude, 180.0);
            }),
        }
        match (wrong.is_empty(), self.validation, &self.shape) {
            (true, ..) => Ok(self.shape.clone()),
            (false, Validation::Coerce, Shape::Circle { center, meters }) => {
                Ok(Shape::Circle { center: center.normalized(), meters: *meters })
            }
            (false, Validation::Coerce, Shape::Box { top, left, bottom, right }) => {
                let upper = GeoPoint { latitude: *top, longitude: *left }.normalized();
                let lower = GeoPoint { latitude: *bottom, longitude: *right }.normalized();
                if upper.latitude < lower.latitude {
                    return Err(Error::illegal_argument("max y cannot be less than min x"));
                }
                // The edges of a box that goes round the world would meet.
                let is_whole = right > left && (right - left) % 360.0 == 0.0;
                let (left, right) = if is_whole { (-180.0, 180.0) } else { (upper.longitude, lower.longitude) };
                Ok(Shape::Box { top: upper.latitude, left, bottom: lower.latitude, right })
            }
            (false, Validation::Coerce, Shape::Outline(points)) => {
                Ok(Shape::Outline(points.iter().map(|point| point.normalized()).collect()))
            }
            // Validation is skipped, but building the shape still fails.
            (false, Validation::IgnoreMalformed, _) => Err(Error::illegal_argument(first.unwrap_or_default())),
            _ => {
                let cause = Error::Validation { reasons: wrong };
                Err(context.query_shard("couldn't validate latitude/ longitude values".to_owned(), Some(Box::new(cause))))
            }
        }
    }
}

impl QueryBuilder for GeoQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let (field, name) = (&self.field, self.name);
        let leaf = match FieldTarget::find(context, field) {
            FieldTarget::Leaf(_, leaf) => leaf,
            _ if self.ignore_unmapped => return Ok(nothing()),
            _ => return Err(context.query_shard(format!("failed to find {} field [{field}]", self.wanted_type()), None)),
        };
        if leaf.field_type != FieldType::GeoPoint && name == "geo_polygon" {
            return Err(context.query_shard(format!("field [{field}] is not a geo_point field"), None));
        }
        if !matches!(leaf.field_type, FieldType::GeoPoint | FieldType::GeoShape) {
            let type_name = leaf.field_type.name();
            let reason = format!(
                "type [{type_name}] for field [{field}] is not supported for [{name}] queries. Must be one of [geo_point] or [geo_shape]"
            );
            return Err(context.query_shard(reason, None));
        }
        let shape = self.valid_shape(context)?;
        if leaf.field_type == FieldType::GeoShape
            && let Some(geometry) = shape.geometry()
        {
            return shapes::intersecting(context, leaf, &geometry).map(constant);
        }
        Ok(constant(Box::new(shape.points_in(leaf.path.to_string()))))
    }

    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn leaves(&self, context: &QueryContext<'_>) -> usize {
        context.leaves_of(&self.field)
    }

    fn to_json(&self, boost: f32) -> Value {
        let pair = |point: &GeoPoint| json!([point.longitude, point.latitude]);
        let mut body = match &self.shape {
            Shape::Circle { center, meters } => json!({
                self.field.as_str(): pair(center), "distance": meters, "distance_type": "arc",
                "validation_method": "STRICT", "ignore_unmapped": self.ignore_unmapped,
            }),
            Shape::Box { top, left, bottom, right } => json!({
                self.field.as_str(): {"top_left": [left, top], "bottom_right": [right, bottom]},
                "validation_method": "STRICT", "type": "MEMORY", "ignore_unmapped": self.ignore_unmapped,
            }),
            Shape::Outline(points) => json!({
                self.field.as_str(): {"points": points.iter().map(pair).collect::<Vec<_>>()},
                "validation_method": "STRICT", "ignore_unmapped": self.ignore_unmapped,
            }),
        };
        body["boost"] = float(boost);
        body
    }
}

impl Shape {
    /// Returns the geometry for a `geo_shape` field, or `None` for `geo_polygon`, which such a field does not support.
    fn geometry(&self) -> Option<Geometry> {
        match *self {
            Shape::Circle { center, meters } => Some(Geometry::Circle(center.into(), meters)),
            Shape::Box { top, left, bottom, right } => {
                Some(Geometry::Envelope(Bounds { min: Point { x: left, y: bottom }, max: Point { x: right, y: top } }))
            }
            Shape::Outline(_) => None,
        }
    }

    /// Returns boxes that together contain the shape, all between the same latitudes. They may reach beyond the valid coordinates.
    fn envelopes(&self) -> Vec<Bounds> {
        let envelope = |(left, right), (bottom, top)| Bounds { min: Point { x: left, y: bottom }, max: Point { x: right, y: top } };
        match *self {
            Shape::Circle { center, meters } => shapes::circle_envelopes(center.into(), meters + ROUNDING_METERS),
            Shape::Box { top, left, bottom, right } if left <= right => vec![envelope((left, right), (bottom, top))],
            Shape::Box { top, left, bottom, right } => [(left, 180.0), (-180.0, right)].map(|sides| envelope(sides, (bottom, top))).into(),
            Shape::Outline(ref points) => {
                let ends =
                    |of: fn(&GeoPoint) -> f64| points.iter().map(of).fold((180.0, -180.0), |(low, high), at| (at.min(low), at.max(high)));
                vec![envelope(ends(|point| point.longitude), ends(|point| point.latitude))]
            }
        }
    }

    /// Returns the query for the points of a column that the shape holds. Most others are ruled out by their latitude, which leads their
    /// encoding, or by an envelope.
    fn points_in(self, path: String) -> ColumnPredicate {
        let (envelopes, key) = (self.envelopes(), format!("{self:?}"));
        let (bottom, top) = envelopes.first().map_or((-90.0, 90.0), |envelope| (envelope.min.y.max(-90.0), envelope.max.y.min(90.0)));
        let bounds = (GeoPoint { latitude: bottom, longitude: -180.0 }.encode(), GeoPoint { latitude: top, longitude: 180.0 }.encode());
        let encoded = |longitude: f64| GeoPoint { latitude: 0.0, longitude: longitude.clamp(-180.0, 180.0) }.encode() as u32;
        let longitudes = envelopes.iter().map(|envelope| (encoded(envelope.min.x), encoded(envelope.max.x))).collect();
        let circle = if let Shape::Circle { center, meters } = self { Some(CircleBounds::new(center, meters)) } else { None };
        let accepts = Arc::new(move |bits| {
            let point = GeoPoint::decode(bits);
            envelopes.iter().any(|envelope| (envelope.min.x..=envelope.max.x).contains(&point.longitude))
                && circle.as_ref().and_then(|circle| circle.contains(point)).unwrap_or_else(|| self.holds(point))
        });
        ColumnPredicate { path, bounds, longitudes, accepts, key: Some(key) }
    }

    fn holds(&self, place: GeoPoint) -> bool {
        match self {
            Shape::Circle { center, meters } => distance(*center, place) <= *meters,
            Shape::Box { top, left, bottom, right } => {
                let between = if left <= right {
                    (*left..=*right).contains(&place.longitude)
                } else {
                    place.longitude >= *left || place.longitude <= *right
                };
                between && (*bottom..=*top).contains(&place.latitude)
            }
            Shape::Outline(points) => is_within(points, place),
        }
    }
}

/// Whether a point is in a polygon, by the even-odd rule.
fn is_within(points: &[GeoPoint], place: GeoPoint) -> bool {
    let mut inside = false;
    let next = points.iter().cycle().skip(1);
    for (a, b) in points.iter().zip(next) {
        if (a.latitude > place.latitude) != (b.latitude > place.latitude) {
            let share = (place.latitude - a.latitude) / (b.latitude - a.latitude);
            inside ^= place.longitude < a.longitude + share * (b.longitude - a.longitude);
        }
    }
    inside
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(latitude: f64, longitude: f64) -> GeoPoint {
        GeoPoint { latitude, longitude }
    }

    #[test]
    fn distances_follow_great_circles() {
        assert!((distance(at(0.0, 0.0), at(1.0, 2.0)) - 248_629.652_7).abs() < 0.1);
        assert!((distance(at(0.0, 179.9), at(0.0, -179.9)) - 22_239.0).abs() < 1.0);
        assert!((distance(at(89.9, 0.0), at(90.0, 100.0)) - 11_119.5).abs() < 1.0);
    }

    #[test]
    fn no_point_of_a_shape_is_ruled_out_by_its_envelopes() {
        let random = &mut crate::tests::fast_paths::Random(1);
        let mut degrees = |limit: u64| (random.below(2 * limit / 15 + 1) * 15) as f64 - limit as f64;
        let points: Vec<GeoPoint> = (0..400).map(|_| at(degrees(90), degrees(180))).collect();
        for corners in points.chunks(4) {
            let [a, b, c, d] = *corners else { unreachable!() };
            let (top, bottom) = (a.latitude.max(b.latitude), a.latitude.min(b.latitude));
            let circle = Shape::Circle { center: a, meters: distance(a, b) };
            for shape in [circle, Shape::Box { top, left: c.longitude, bottom, right: d.longitude }, Shape::Outline(corners.to_vec())] {
                let ColumnPredicate { bounds: (low, high), accepts, .. } = shape.clone().points_in(String::new());
                for bits in points.iter().map(|point| point.encode()) {
                    let point = GeoPoint::decode(bits);
                    assert_eq!((low..=high).contains(&bits) && accepts(bits), shape.holds(point), "{shape:?} {point:?}");
                }
            }
        }
    }

    #[test]
    fn lengths_have_units() {
        for (text, unit, expected) in [("1km", 1.0, 1000.0), ("100mi", 1.0, 160_934.4), ("5", 1000.0, 5000.0), ("2 NM", 1.0, 3704.0)] {
            assert!((meters(text, unit).unwrap() - expected).abs() < 1e-9, "{text}");
        }
        assert_eq!(meters("abc", 1.0).unwrap_err().to_string(), "For input string: \"abc\"");
    }

    #[test]
    fn boxes_cross_the_date_line_and_polygons_are_closed() {
        let date_line = Shape::Box { top: 1.0, left: 179.0, bottom: -1.0, right: -179.0 };
        assert!(date_line.holds(at(0.0, 179.9)) && date_line.holds(at(0.0, -179.9)) && !date_line.holds(at(0.0, 0.0)));
        let square = Shape::Outline(vec![at(0.0, 0.0), at(0.0, 5.0), at(5.0, 5.0), at(5.0, 0.0)]);
        assert!(square.holds(at(1.0, 2.0)) && square.holds(at(4.9, 4.9)) && !square.holds(at(6.0, 1.0)) && !square.holds(at(1.0, 5.5)));
    }
}
