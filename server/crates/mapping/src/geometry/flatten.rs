//! Turns a geometry into a shape: validates polygons, orients their rings, and cuts everything at
//! the dateline.

use super::{Bounds, Edge, Geometry, GeometryOptions, PartKind, Point, Position, Shape, Surface};
use crate::field_types::GeoPoint;
use tandem_common::error::{Error, Result};
use tandem_common::json::java_double;

/// The degrees of one turn around the earth.
const TURN: f64 = 360.0;
const DATELINE: f64 = 180.0;
/// Lines and polygons may reach this far east and west.
const LONGITUDE_MAX: f64 = 4.0 * TURN;
/// The budget for validating a polygon, in comparisons per edge. A polygon that exceeds it is
/// accepted.
const COMPARISONS_PER_EDGE: usize = 256;

impl Geometry {
    /// Adds the parts of this geometry to a shape.
    ///
    /// # Errors
    /// The geometry is a circle or an invalid polygon.
    pub fn flatten(
        &self,
        surface: Surface,
        options: GeometryOptions,
        shape: &mut Shape,
    ) -> Result<()> {
        let mut flat = Flattener {
            is_on_earth: surface == Surface::Earth,
            options,
            shape,
        };
        match self {
            Geometry::Point(position) => flat.points(position.as_slice()),
            Geometry::MultiPoint(positions) => flat.points(positions),
            Geometry::LineString(line) => flat.line(line)?,
            Geometry::MultiLineString(lines) => {
                lines.iter().try_for_each(|line| flat.line(line))?
            }
            Geometry::Polygon(rings) => flat.polygon(rings)?,
            Geometry::MultiPolygon(polygons) => {
                polygons.iter().try_for_each(|rings| flat.polygon(rings))?
            }
            Geometry::Envelope(bounds) => flat.envelope(*bounds)?,
            Geometry::Circle(..) => {
                return Err(Error::UnsupportedOperation {
                    reason: "circle geometry is not supported".to_owned(),
                });
            }
            Geometry::Collection(members) => members
                .iter()
                .try_for_each(|member| member.flatten(surface, options, shape))?,
        }
        Ok(())
    }
}

struct Flattener<'s> {
    is_on_earth: bool,
    options: GeometryOptions,
    shape: &'s mut Shape,
}

impl Flattener<'_> {
    fn points(&mut self, positions: &[Position]) {
        positions
            .iter()
            .for_each(|position| self.push(PartKind::Point, &[position.point], 0.0));
    }

    /// Adds a part that lies `shift` degrees too far east.
    fn push(&mut self, kind: PartKind, points: &[Point], shift: f64) {
        let is_on_earth = self.is_on_earth;
        let place = |point: &Point| {
            if is_on_earth {
                GeoPoint {
                    latitude: point.y,
                    longitude: point.x - shift,
                }
                .normalized()
                .into()
            } else {
                *point
            }
        };
        self.shape.push(kind, points.iter().map(place));
    }

    fn envelope(&mut self, bounds: Bounds) -> Result<()> {
        let Bounds { min, max } = bounds;
        if self.is_on_earth {
            [min, max]
                .into_iter()
                .try_for_each(|corner| check_range(corner, DATELINE, 90.0))?;
        }
        if min.x <= max.x {
            self.shape.push(PartKind::Shell, bounds.ring());
        } else if self.is_on_earth {
            self.shape.push(
                PartKind::Shell,
                Bounds {
                    min,
                    max: Point { x: DATELINE, ..max },
                }
                .ring(),
            );
            self.shape.push(
                PartKind::Shell,
                Bounds {
                    min: Point {
                        x: -DATELINE,
                        ..min
                    },
                    max,
                }
                .ring(),
            );
        } else {
            return Err(Error::illegal_argument("max x cannot be less than min x"));
        }
        Ok(())
    }

    /// Returns the central longitude (a multiple of 360) of each copy of the world that the points
    /// extend into. Returns `None` if they need no cut at the dateline.
    fn shifts(&self, points: &[Point]) -> Result<Option<Vec<f64>>> {
        let Bounds { min, max } = Bounds::of(points);
        if !self.is_on_earth || min.x >= max.x || (-DATELINE <= min.x && max.x <= DATELINE) {
            return Ok(None);
        }
        [min, max]
            .into_iter()
            .try_for_each(|corner| check_range(corner, LONGITUDE_MAX, f64::MAX))?;
        let turns =
            ((min.x + DATELINE) / TURN).floor() as i32..=((max.x - DATELINE) / TURN).ceil() as i32;
        Ok(Some(turns.map(|turn| f64::from(turn) * TURN).collect()))
    }

    fn line(&mut self, positions: &[Position]) -> Result<()> {
        let points = points_of(positions);
        let Some(shifts) = self.shifts(&points)? else {
            self.push(PartKind::Line, &points, 0.0);
            return Ok(());
        };
        for shift in shifts {
            Edge::along(&points)
                .filter_map(|edge| clip(edge, shift))
                .for_each(|ends| self.push(PartKind::Line, &ends, shift));
        }
        Ok(())
    }

    fn polygon(&mut self, rings: &[Vec<Position>]) -> Result<()> {
        let mut rings: Vec<Vec<Point>> = rings.iter().map(|ring| points_of(ring)).collect();
        let Some(shell) = rings.first() else {
            return Ok(());
        };
        // A shell that spans more than half of the earth against its orientation is taken to cross
        // the dateline.
        let bounds = Bounds::of(shell);
        let width = bounds.max.x - bounds.min.x;
        if self.is_on_earth
            && width > DATELINE
            && width != TURN
            && (turn_at_left_end(shell) < 0.0) != self.options.is_clockwise
        {
            rings
                .iter_mut()
                .flatten()
                .filter(|point| point.x < 0.0)
                .for_each(|point| point.x += TURN);
        }
        validate(&rings, self.options)?;
        for (at, ring) in rings.iter_mut().enumerate() {
            if (turn_at_left_end(ring) > 0.0) != (at == 0) {
                ring.reverse();
            }
        }
        let parts = || {
            std::iter::once(PartKind::Shell)
                .chain(std::iter::repeat(PartKind::Hole))
                .zip(&rings)
        };
        let Some(shifts) = self.shifts(&rings[0])? else {
            parts().for_each(|(kind, ring)| self.push(kind, ring, 0.0));
            return Ok(());
        };
        for shift in shifts {
            for (kind, ring) in parts() {
                let mut clipped: Vec<Point> = Edge::along(ring)
                    .filter_map(|edge| clip(edge, shift))
                    .flatten()
                    .collect();
                clipped.extend(clipped.first().copied());
                clipped.dedup();
                self.push(kind, &clipped, shift);
            }
        }
        Ok(())
    }
}

fn points_of(positions: &[Position]) -> Vec<Point> {
    positions.iter().map(|position| position.point).collect()
}

fn check_range(point: Point, longitude_max: f64, latitude_max: f64) -> Result<()> {
    for (name, value, limit) in [
        ("latitude", point.y, latitude_max),
        ("longitude", point.x, longitude_max),
    ] {
        if value.abs() > limit {
            return Err(Error::illegal_argument(format!(
                "invalid {name} {}; must be between -{limit:.1} and {limit:.1}",
                java_double(value)
            )));
        }
    }
    Ok(())
}

/// Clips an edge to the longitudes within 180 degrees of `middle`, and returns its new endpoints.
fn clip(edge: Edge, middle: f64) -> Option<[Point; 2]> {
    let west = middle - DATELINE;
    let east = middle + DATELINE;
    let bounds = edge.bounds();
    let clamp = |end: Point| {
        let x = end.x.clamp(west, east);
        if x == end.x {
            end
        } else {
            Point {
                x,
                y: edge.at((x - edge.0.x) / (edge.1.x - edge.0.x)).y,
            }
        }
    };
    (bounds.max.x >= west && bounds.min.x <= east).then(|| [edge.0, edge.1].map(clamp))
}

/// The index of a ring's leftmost point. On a tie, the lowest point wins.
fn left_end(ring: &[Point]) -> usize {
    (1..ring.len() - 1).fold(0, |best, at| {
        if (ring[at].x, ring[at].y) < (ring[best].x, ring[best].y) {
            at
        } else {
            best
        }
    })
}

/// Positive for a counterclockwise ring, negative for a clockwise one.
fn turn_at_left_end(ring: &[Point]) -> f64 {
    let at = left_end(ring);
    Edge(ring[at.checked_sub(1).unwrap_or(ring.len() - 2)], ring[at]).side(ring[at + 1])
}

fn validate(rings: &[Vec<Point>], options: GeometryOptions) -> Result<()> {
    let refuse = |reason: String| Err(Error::named("invalid_shape_exception", 400, reason));
    let shown = |point: Point| (java_double(point.x), java_double(point.y));
    let edges: Vec<Edge> = rings.iter().flat_map(|ring| Edge::along(ring)).collect();
    if let Some((x, y)) = edges
        .iter()
        .find(|edge| edge.0 == edge.1)
        .map(|edge| shown(edge.0))
    {
        return refuse(format!(
            "Provided shape has duplicate consecutive coordinates at: (POINT ({x} {y}))"
        ));
    }
    if let Some((x, y)) = rings
        .iter()
        .find(|ring| turn_at_left_end(ring) == 0.0)
        .map(|ring| shown(ring[left_end(ring)]))
    {
        return refuse(format!(
            "Cannot determine orientation: edges adjacent to ({x},{y}) coincide"
        ));
    }
    let is_in_shell = |point: &Point| {
        Edge::along(&rings[0])
            .map(|edge| edge.winding(*point))
            .sum::<i32>()
            != 0
    };
    // One point of a hole may lie on the shell.
    if rings[1..]
        .iter()
        .take(COMPARISONS_PER_EDGE)
        .any(|hole| !hole[..2].iter().any(is_in_shell))
    {
        return refuse("Invalid shape: Hole is not within polygon".to_owned());
    }
    if options.accepts_crossings {
        Ok(())
    } else {
        check_crossings(edges)
    }
}

fn check_crossings(mut edges: Vec<Edge>) -> Result<()> {
    edges.sort_unstable_by(|one, other| one.bounds().min.x.total_cmp(&other.bounds().min.x));
    for (at, edge) in edges.iter().enumerate() {
        let bounds = edge.bounds();
        let mut near = edges[at + 1..]
            .iter()
            .take(COMPARISONS_PER_EDGE)
            .take_while(|other| other.bounds().min.x <= bounds.max.x);
        if near.any(|other| bounds.intersects(other.bounds()) && edge.crosses(*other)) {
            return Err(Error::illegal_argument(
                "Unable to Tessellate shape. Possible malformed shape detected.",
            ));
        }
    }
    Ok(())
}
