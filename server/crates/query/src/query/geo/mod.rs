//! `geo_distance`, `geo_bounding_box` and `geo_polygon`: points within a distance, a box or a
//! polygon.

mod parse;

pub(super) use parse::parse;

use super::field::FieldTarget;
use super::to_json::float;
use super::{Built, ColumnPredicate, QueryBuilder, QueryContext, constant, nothing, shapes};
use crate::distance_bounds::CircleBounds;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::json::java_double;
use tandem_common::{Error, Result};
use tandem_mapping::FieldType;
use tandem_mapping::distance::distance;
use tandem_mapping::field_types::GeoPoint;
use tandem_mapping::geometry::{Bounds, Geometry, Point};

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
    Box {
        top: f64,
        left: f64,
        bottom: f64,
        right: f64,
    },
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

impl GeoQuery {
    /// The field type that the error for a missing field names.
    fn wanted_type(&self) -> &'static str {
        if self.name == "geo_polygon" {
            "geo_point"
        } else {
            "geo"
        }
    }

    fn valid_shape(&self, context: &QueryContext<'_>) -> Result<Shape> {
        let is_wrong = |value: f64, limit: f64| !(-limit..=limit).contains(&value);
        let mut wrong = Vec::new();
        let mut first = None;
        let mut check = |what: &str, value: f64, limit: f64| {
            if is_wrong(value, limit) {
                let kind = if limit > 90.0 {
                    "longitude"
                } else {
                    "latitude"
                };
                let shown = java_double(value);
                first.get_or_insert_with(|| {
                    format!("invalid {kind} {shown}; must be between -{limit:.1} and {limit:.1}")
                });
                wrong.push(format!(
                    "[{}] {what} is invalid: {}",
                    self.name,
                    java_double(value)
                ));
            }
        };
        match &self.shape {
            Shape::Circle { center, .. } => {
                check("center point latitude", center.latitude, 90.0);
                check("center point longitude", center.longitude, 180.0);
            }
            Shape::Box {
                top,
                left,
                bottom,
                right,
            } => {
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
            (false, Validation::Coerce, Shape::Circle { center, meters }) => Ok(Shape::Circle {
                center: center.normalized(),
                meters: *meters,
            }),
            (
                false,
                Validation::Coerce,
                Shape::Box {
                    top,
                    left,
                    bottom,
                    right,
                },
            ) => {
                let upper = GeoPoint {
                    latitude: *top,
                    longitude: *left,
                }
                .normalized();
                let lower = GeoPoint {
                    latitude: *bottom,
                    longitude: *right,
                }
                .normalized();
                if upper.latitude < lower.latitude {
                    return Err(Error::illegal_argument("max y cannot be less than min x"));
                }
                // The edges of a box that goes round the world would meet.
                let is_whole = right > left && (right - left) % 360.0 == 0.0;
                let (left, right) = if is_whole {
                    (-180.0, 180.0)
                } else {
                    (upper.longitude, lower.longitude)
                };
                Ok(Shape::Box {
                    top: upper.latitude,
                    left,
                    bottom: lower.latitude,
                    right,
                })
            }
            (false, Validation::Coerce, Shape::Outline(points)) => Ok(Shape::Outline(
                points.iter().map(|point| point.normalized()).collect(),
            )),
            // Validation is skipped, but building the shape still fails.
            (false, Validation::IgnoreMalformed, _) => {
                Err(Error::illegal_argument(first.unwrap_or_default()))
            }
            _ => {
                let cause = Error::Validation { reasons: wrong };
                Err(context.query_shard(
                    "couldn't validate latitude/ longitude values".to_owned(),
                    Some(Box::new(cause)),
                ))
            }
        }
    }
}

impl QueryBuilder for GeoQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let field = &self.field;
        let name = self.name;
        let leaf = match FieldTarget::find(context, field) {
            FieldTarget::Leaf(_, leaf) => leaf,
            _ if self.ignore_unmapped => return Ok(nothing()),
            _ => {
                return Err(context.query_shard(
                    format!("failed to find {} field [{field}]", self.wanted_type()),
                    None,
                ));
            }
        };
        if leaf.field_type != FieldType::GeoPoint && name == "geo_polygon" {
            return Err(
                context.query_shard(format!("field [{field}] is not a geo_point field"), None)
            );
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
            Shape::Box {
                top,
                left,
                bottom,
                right,
            } => json!({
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
    /// Returns the geometry for a `geo_shape` field, or `None` for `geo_polygon`, which such a
    /// field does not support.
    fn geometry(&self) -> Option<Geometry> {
        match *self {
            Shape::Circle { center, meters } => Some(Geometry::Circle(center.into(), meters)),
            Shape::Box {
                top,
                left,
                bottom,
                right,
            } => Some(Geometry::Envelope(Bounds {
                min: Point { x: left, y: bottom },
                max: Point { x: right, y: top },
            })),
            Shape::Outline(_) => None,
        }
    }

    /// Returns boxes that together contain the shape, all between the same latitudes. They may
    /// reach beyond the valid coordinates.
    fn envelopes(&self) -> Vec<Bounds> {
        let envelope = |(left, right), (bottom, top)| Bounds {
            min: Point { x: left, y: bottom },
            max: Point { x: right, y: top },
        };
        match *self {
            Shape::Circle { center, meters } => {
                shapes::circle_envelopes(center.into(), meters + ROUNDING_METERS)
            }
            Shape::Box {
                top,
                left,
                bottom,
                right,
            } if left <= right => vec![envelope((left, right), (bottom, top))],
            Shape::Box {
                top,
                left,
                bottom,
                right,
            } => [(left, 180.0), (-180.0, right)]
                .map(|sides| envelope(sides, (bottom, top)))
                .into(),
            Shape::Outline(ref points) => {
                let ends = |of: fn(&GeoPoint) -> f64| {
                    points
                        .iter()
                        .map(of)
                        .fold((180.0, -180.0), |(low, high), at| {
                            (at.min(low), at.max(high))
                        })
                };
                vec![envelope(
                    ends(|point| point.longitude),
                    ends(|point| point.latitude),
                )]
            }
        }
    }

    /// Returns the query for the points of a column that the shape holds. Most others are ruled out
    /// by their latitude, which leads their encoding, or by an envelope.
    fn points_in(self, path: String) -> ColumnPredicate {
        let envelopes = self.envelopes();
        let key = format!("{self:?}");
        let (bottom, top) = envelopes.first().map_or((-90.0, 90.0), |envelope| {
            (envelope.min.y.max(-90.0), envelope.max.y.min(90.0))
        });
        let bounds = (
            GeoPoint {
                latitude: bottom,
                longitude: -180.0,
            }
            .encode(),
            GeoPoint {
                latitude: top,
                longitude: 180.0,
            }
            .encode(),
        );
        let encoded = |longitude: f64| {
            GeoPoint {
                latitude: 0.0,
                longitude: longitude.clamp(-180.0, 180.0),
            }
            .encode() as u32
        };
        let longitudes = envelopes
            .iter()
            .map(|envelope| (encoded(envelope.min.x), encoded(envelope.max.x)))
            .collect();
        let circle = if let Shape::Circle { center, meters } = self {
            Some(CircleBounds::new(center, meters))
        } else {
            None
        };
        let accepts = Arc::new(move |bits| {
            let point = GeoPoint::decode(bits);
            envelopes
                .iter()
                .any(|envelope| (envelope.min.x..=envelope.max.x).contains(&point.longitude))
                && circle
                    .as_ref()
                    .and_then(|circle| circle.contains(point))
                    .unwrap_or_else(|| self.holds(point))
        });
        ColumnPredicate {
            path,
            bounds,
            longitudes,
            accepts,
            key: Some(key),
        }
    }

    fn holds(&self, place: GeoPoint) -> bool {
        match self {
            Shape::Circle { center, meters } => distance(*center, place) <= *meters,
            Shape::Box {
                top,
                left,
                bottom,
                right,
            } => {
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
    use tandem_mapping::distance::meters;

    fn at(latitude: f64, longitude: f64) -> GeoPoint {
        GeoPoint {
            latitude,
            longitude,
        }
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
        let mut degrees =
            |limit: u64| (random.below(2 * limit / 15 + 1) * 15) as f64 - limit as f64;
        let points: Vec<GeoPoint> = (0..400).map(|_| at(degrees(90), degrees(180))).collect();
        for corners in points.chunks(4) {
            let [a, b, c, d] = *corners else {
                unreachable!()
            };
            let top = a.latitude.max(b.latitude);
            let bottom = a.latitude.min(b.latitude);
            let circle = Shape::Circle {
                center: a,
                meters: distance(a, b),
            };
            for shape in [
                circle,
                Shape::Box {
                    top,
                    left: c.longitude,
                    bottom,
                    right: d.longitude,
                },
                Shape::Outline(corners.to_vec()),
            ] {
                let ColumnPredicate {
                    bounds: (low, high),
                    accepts,
                    ..
                } = shape.clone().points_in(String::new());
                for bits in points.iter().map(|point| point.encode()) {
                    let point = GeoPoint::decode(bits);
                    assert_eq!(
                        (low..=high).contains(&bits) && accepts(bits),
                        shape.holds(point),
                        "{shape:?} {point:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn lengths_have_units() {
        for (text, unit, expected) in [
            ("1km", 1.0, 1000.0),
            ("100mi", 1.0, 160_934.4),
            ("5", 1000.0, 5000.0),
            ("2 NM", 1.0, 3704.0),
        ] {
            assert!(
                (meters(text, unit).unwrap() - expected).abs() < 1e-9,
                "{text}"
            );
        }
        assert_eq!(
            meters("abc", 1.0).unwrap_err().to_string(),
            "For input string: \"abc\""
        );
    }

    #[test]
    fn boxes_cross_the_date_line_and_polygons_are_closed() {
        let date_line = Shape::Box {
            top: 1.0,
            left: 179.0,
            bottom: -1.0,
            right: -179.0,
        };
        assert!(
            date_line.holds(at(0.0, 179.9))
                && date_line.holds(at(0.0, -179.9))
                && !date_line.holds(at(0.0, 0.0))
        );
        let square = Shape::Outline(vec![at(0.0, 0.0), at(0.0, 5.0), at(5.0, 5.0), at(5.0, 0.0)]);
        assert!(
            square.holds(at(1.0, 2.0))
                && square.holds(at(4.9, 4.9))
                && !square.holds(at(6.0, 1.0))
                && !square.holds(at(1.0, 5.5))
        );
    }
}
