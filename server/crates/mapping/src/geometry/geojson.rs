//! GeoJSON, with OpenSearch's `envelope` and `circle`.

use super::{
    Geometry, GeometryOptions, Position, check_depth, circle, envelope, is_clockwise, line,
};
use crate::definition::java_value;
use crate::distance::meters;
use serde_json::{Value, json};
use tandem_common::error::{Error, Result};
use tandem_common::json::java_double;

pub(super) fn read(object: &Value, options: GeometryOptions, depth: usize) -> Result<Geometry> {
    check_depth(depth)?;
    let kind = object["type"]
        .as_str()
        .ok_or_else(|| Error::illegal_argument("Required [type]"))?;
    build(&kind.to_lowercase(), object, options, depth).map_err(|cause| Error::XContentParse {
        reason: "Failed to build [geojson] after last required field arrived".to_owned(),
        cause: Some(Box::new(cause)),
    })
}

fn build(kind: &str, object: &Value, options: GeometryOptions, depth: usize) -> Result<Geometry> {
    if kind == "geometrycollection" {
        let members = object
            .get("geometries")
            .ok_or_else(|| Error::parse("geometries not included"))?;
        return Ok(Geometry::Collection(list(members, &|member| {
            read(member, options, depth + 1)
        })?));
    }
    let is_reversed = object["orientation"]
        .as_str()
        .map_or(Ok(false), is_clockwise)?;
    let coordinates = object
        .get("coordinates")
        .ok_or_else(|| Error::parse("coordinates not included"))?;
    let positions = |value: &Value| list(value, &|item| position(item, options));
    let ring = |value: &Value| {
        let mut ring = options.ring(positions(value)?)?;
        if is_reversed {
            ring.reverse();
        }
        Ok(ring)
    };
    Ok(match kind {
        "point" => Geometry::Point(Some(position(coordinates, options)?)),
        "multipoint" => Geometry::MultiPoint(positions(coordinates)?),
        "linestring" => Geometry::LineString(line(positions(coordinates)?)?),
        "multilinestring" => {
            Geometry::MultiLineString(list(coordinates, &|item| line(positions(item)?))?)
        }
        "polygon" => Geometry::Polygon(list(coordinates, &ring)?),
        "multipolygon" => Geometry::MultiPolygon(list(coordinates, &|rings| list(rings, &ring))?),
        "envelope" | "bbox" => match positions(coordinates)?.as_slice() {
            [top_left, bottom_right] => envelope(top_left.point, bottom_right.point)?,
            other => {
                return Err(Error::parse(format!(
                    "invalid number of points [{}] provided for geo_shape [envelope] when expecting an array of 2 coordinates",
                    other.len()
                )));
            }
        },
        "circle" => {
            let radius = object
                .get("radius")
                .ok_or_else(|| Error::parse("radius is not specified"))?;
            circle(
                position(coordinates, options)?.point,
                meters(&java_value(radius), 1.0)?,
            )?
        }
        _ => {
            return Err(Error::illegal_argument(format!(
                "Unknown geometry type: {kind}"
            )));
        }
    })
}

fn list<T>(value: &Value, read_item: &dyn Fn(&Value) -> Result<T>) -> Result<Vec<T>> {
    match value {
        Value::Array(items) if items.is_empty() => Err(Error::illegal_argument(
            "the list of shapes cannot be null or empty",
        )),
        Value::Array(items) if !items[0].is_number() => items.iter().map(read_item).collect(),
        _ => Err(Error::parse("expected a list of points but got a point")),
    }
}

fn position(value: &Value, options: GeometryOptions) -> Result<Position> {
    let (Some(x), Some(y)) = (value[0].as_f64(), value[1].as_f64()) else {
        return Err(Error::parse("geo coordinates must be numbers"));
    };
    if value.get(3).is_some() {
        return Err(Error::parse(
            "geo coordinates greater than 3 dimensions are not supported",
        ));
    }
    options.position(x, y, value[2].as_f64())
}

impl Geometry {
    /// Prints it as GeoJSON.
    pub fn to_geojson(&self) -> Value {
        let position = |at: &Position| {
            [at.point.x, at.point.y]
                .into_iter()
                .chain(at.z)
                .collect::<Value>()
        };
        let line = |positions: &Vec<Position>| positions.iter().map(position).collect::<Value>();
        let lines = |lines: &Vec<Vec<Position>>| lines.iter().map(line).collect::<Value>();
        let coordinates = match self {
            Geometry::Point(point) => point.as_ref().map_or(json!([]), position),
            Geometry::MultiPoint(positions) | Geometry::LineString(positions) => line(positions),
            Geometry::MultiLineString(all) | Geometry::Polygon(all) => lines(all),
            Geometry::MultiPolygon(polygons) => polygons.iter().map(lines).collect(),
            Geometry::Envelope(bounds) => {
                json!([[bounds.min.x, bounds.max.y], [bounds.max.x, bounds.min.y]])
            }
            Geometry::Circle(center, radius) => {
                return json!({"type": self.name(), "radius": format!("{}m", java_double(*radius)), "coordinates": [center.x, center.y]});
            }
            Geometry::Collection(members) => {
                return json!({"type": self.name(), "geometries": members.iter().map(Geometry::to_geojson).collect::<Value>()});
            }
        };
        json!({"type": self.name(), "coordinates": coordinates})
    }
}
