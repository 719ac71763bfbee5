//! The geometries of `geo_shape`, `xy_shape` and `xy_point` fields and of the queries on them.
//!
//! - *What it is*: GeoJSON and WKT, and the flat form in which a geometry is indexed and compared.
//! - *Types to know*: [`Geometry`], as it was written; [`Shape`], its parts in the plane;
//!   [`Surface`].
//! - **Invariants**: coordinates are finite, rings are closed, and no part of a [`Shape`] crosses
//!   the dateline.
//! - *How it fails*: returns the cause; the caller adds the field.
//! - *How it is tested*: scenarios, and generated comparisons with OpenSearch.

mod flatten;
mod geojson;
mod plane;
mod shape;
mod wkt;

pub use plane::{Bounds, Edge, Point};
pub use shape::{PartKind, Shape, Surface};

use serde_json::Value;
use tandem_common::budget;
use tandem_common::error::{Error, Result};
use tandem_common::json::java_double;

/// How deeply geometry collections may nest.
const DEPTH_MAX: usize = 32;

/// A position as it was written. The height is only kept to be printed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Position {
    /// The longitude and latitude, or x and y.
    pub point: Point,
    z: Option<f64>,
}

/// A geometry as it was written. The first ring of a polygon is its shell, and the others are
/// holes.
#[derive(Clone, Debug, PartialEq)]
pub enum Geometry {
    /// One position, or none for `POINT EMPTY`.
    Point(Option<Position>),
    /// Several positions.
    MultiPoint(Vec<Position>),
    /// Straight edges from position to position.
    LineString(Vec<Position>),
    /// Several lines.
    MultiLineString(Vec<Vec<Position>>),
    /// The rings of a polygon.
    Polygon(Vec<Vec<Position>>),
    /// Several polygons.
    MultiPolygon(Vec<Vec<Vec<Position>>>),
    /// A rectangle. On earth, it crosses the dateline if `min.x` is greater than `max.x`.
    Envelope(Bounds),
    /// A center and a radius, in meters on earth. Only for queries.
    Circle(Point, f64),
    /// Any geometries.
    Collection(Vec<Geometry>),
}

/// The mapping parameters that say how geometries are read.
#[derive(Clone, Copy, Debug)]
pub struct GeometryOptions {
    /// Whether open rings are closed.
    pub coerce: bool,
    /// Whether heights are accepted.
    pub ignore_z: bool,
    /// Whether shells run clockwise.
    pub is_clockwise: bool,
    /// Whether the edges of a polygon may cross.
    pub accepts_crossings: bool,
}

impl GeometryOptions {
    /// For queries, and for values that were validated before.
    pub const LENIENT: Self = GeometryOptions {
        coerce: true,
        ignore_z: true,
        is_clockwise: false,
        accepts_crossings: true,
    };

    fn position(self, x: f64, y: f64, z: Option<f64>) -> Result<Position> {
        if !self.ignore_z
            && let Some(z) = z
        {
            return Err(Error::illegal_argument(format!(
                "found Z value [{}] but [ignore_z_value] parameter is [false]",
                java_double(z)
            )));
        }
        Ok(Position {
            point: finite(x, y)?,
            z,
        })
    }

    fn ring(self, positions: Vec<Position>) -> Result<Vec<Position>> {
        let mut ring = line(positions)?;
        let end = ring.len() - 1;
        let first = ring[0].point;
        let last = ring[end].point;
        if first != last {
            if !self.coerce {
                let [x0, x1, y0, y1] = [first.x, last.x, first.y, last.y].map(java_double);
                return Err(Error::illegal_argument(format!(
                    "first and last points of the linear ring must be the same (it must close itself): \
                     x[0]={x0} x[{end}]={x1} y[0]={y0} y[{end}]={y1}"
                )));
            }
            ring.push(ring[0]);
        }
        if ring.len() < 4 {
            Err(Error::illegal_argument(
                "at least 4 polygon points required",
            ))
        } else {
            Ok(ring)
        }
    }
}

impl Geometry {
    /// Reads a GeoJSON object or a WKT string.
    ///
    /// # Errors
    /// The value is neither.
    pub fn read(value: &Value, options: GeometryOptions) -> Result<Geometry> {
        match value {
            Value::Object(_) => geojson::read(value, options, 0),
            Value::String(text) => wkt::read(text, options),
            _ => Err(Error::parse(
                "shape must be an object consisting of type and coordinates",
            )),
        }
    }

    /// Reads an `xy_point`: `{"x": 1, "y": 2}`, `"1, 2"`, `[1, 2]`, WKT or GeoJSON.
    ///
    /// # Errors
    /// The value is none of these.
    pub fn read_xy_point(value: &Value, options: GeometryOptions) -> Result<Point> {
        let number = |value: &Value| {
            value
                .as_f64()
                .or_else(|| value.as_str()?.trim().parse().ok())
        };
        let numbers: Option<Vec<f64>> = match value {
            Value::Array(items) => items.iter().map(number).collect(),
            Value::String(text) if text.contains(',') => text
                .split(',')
                .inspect(|_| budget::tick())
                .map(|part| part.trim().parse().ok())
                .collect(),
            Value::Object(fields) if !fields.contains_key("type") => {
                if fields.keys().any(|key| key != "x" && key != "y") {
                    return Err(Error::parse(
                        "field must be either [x|y], or [type|coordinates]",
                    ));
                }
                [&value["x"], &value["y"]].into_iter().map(number).collect()
            }
            _ => match Geometry::read(value, options)? {
                Geometry::Point(Some(position)) => return Ok(position.point),
                other => {
                    return Err(Error::parse(format!(
                        "[xy_point] supports only points, but found [{}]",
                        other.name()
                    )));
                }
            },
        };
        match numbers.as_deref() {
            Some([x, y, z @ ..]) if z.len() <= 1 => {
                Ok(options.position(*x, *y, z.first().copied())?.point)
            }
            _ => Err(Error::parse(
                "[xy_point] must have 2 or 3 numeric coordinates",
            )),
        }
    }

    /// The GeoJSON name of its type.
    pub fn name(&self) -> &'static str {
        match self {
            Geometry::Point(_) => "Point",
            Geometry::MultiPoint(_) => "MultiPoint",
            Geometry::LineString(_) => "LineString",
            Geometry::MultiLineString(_) => "MultiLineString",
            Geometry::Polygon(_) => "Polygon",
            Geometry::MultiPolygon(_) => "MultiPolygon",
            Geometry::Envelope(_) => "Envelope",
            Geometry::Circle(..) => "Circle",
            Geometry::Collection(_) => "GeometryCollection",
        }
    }

    /// Itself, or the members of a collection at any depth.
    pub fn members(&self) -> Vec<&Geometry> {
        match self {
            Geometry::Collection(members) => members.iter().flat_map(Geometry::members).collect(),
            single => vec![single],
        }
    }
}

/// Whether an `orientation` means clockwise.
pub(crate) fn is_clockwise(orientation: &str) -> Result<bool> {
    match orientation.to_lowercase().as_str() {
        "right" | "counterclockwise" | "ccw" => Ok(false),
        "left" | "clockwise" | "cw" => Ok(true),
        other => Err(Error::illegal_argument(format!(
            "Unknown orientation [{other}]"
        ))),
    }
}

fn finite(x: f64, y: f64) -> Result<Point> {
    match [x, y]
        .into_iter()
        .find(|value| !(*value as f32).is_finite())
    {
        Some(value) => Err(Error::illegal_argument(format!(
            "invalid coordinate {}",
            java_double(value)
        ))),
        None => Ok(Point { x, y }),
    }
}

fn line(positions: Vec<Position>) -> Result<Vec<Position>> {
    if positions.len() < 2 {
        Err(Error::illegal_argument(
            "at least two points in the line is required",
        ))
    } else {
        Ok(positions)
    }
}

fn envelope(top_left: Point, bottom_right: Point) -> Result<Geometry> {
    if top_left.y < bottom_right.y {
        return Err(Error::illegal_argument("max y cannot be less than min x"));
    }
    Ok(Geometry::Envelope(Bounds {
        min: finite(top_left.x, bottom_right.y)?,
        max: finite(bottom_right.x, top_left.y)?,
    }))
}

fn circle(center: Point, radius: f64) -> Result<Geometry> {
    if !(0.0..f64::INFINITY).contains(&radius) {
        return Err(Error::illegal_argument(format!(
            "Circle radius [{}] cannot be negative",
            java_double(radius)
        )));
    }
    Ok(Geometry::Circle(center, radius))
}

fn check_depth(depth: usize) -> Result<()> {
    if depth > DEPTH_MAX {
        return Err(Error::illegal_argument(format!(
            "Geometry collection with a depth greater than {DEPTH_MAX} is not supported"
        )));
    }
    Ok(())
}
