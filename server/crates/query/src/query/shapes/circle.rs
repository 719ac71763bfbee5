//! The points within a distance of a center.

use super::box_tree::Overlap;
use super::figure::encloses;
use tandem_mapping::distance::{EARTH_RADIUS, distance};
use tandem_mapping::geometry::{Bounds, Edge, Point, Shape, Surface};

pub(super) struct Circle {
    pub(super) center: Point,
    radius: f64,
    surface: Surface,
    /// The center and its bounding box. A circle that crosses the dateline has a second entry,
    /// shifted by 360 degrees.
    images: Vec<(Point, Bounds)>,
}

/// Returns the bounding box of a circle on the earth, and a second one if it crosses the dateline.
pub(in crate::query) fn circle_envelopes(center: Point, radius: f64) -> Vec<Bounds> {
    Circle::new(center, radius, Surface::Earth)
        .images
        .into_iter()
        .map(|(_, bounds)| bounds)
        .collect()
}

impl Circle {
    pub(super) fn new(center: Point, radius: f64, surface: Surface) -> Self {
        let angle = radius / EARTH_RADIUS;
        let (reach_x, reach_y) = match surface {
            Surface::Plane => (radius, radius),
            // A circle that contains a pole spans all longitudes.
            Surface::Earth if center.y.abs() + angle.to_degrees() >= 90.0 => {
                (180.0, angle.to_degrees())
            }
            Surface::Earth => (
                (angle.sin() / center.y.to_radians().cos())
                    .min(1.0)
                    .asin()
                    .to_degrees(),
                angle.to_degrees(),
            ),
        };
        let image = |x: f64| {
            let corner = |sign: f64| Point {
                x: x + sign * reach_x,
                y: center.y + sign * reach_y,
            };
            (
                Point { x, ..center },
                Bounds {
                    min: corner(-1.0),
                    max: corner(1.0),
                },
            )
        };
        let mut images = vec![image(center.x)];
        if surface == Surface::Earth && center.x.abs() + reach_x > 180.0 {
            images.push(image(center.x - 360_f64.copysign(center.x)));
        }
        Circle {
            center,
            radius,
            surface,
            images,
        }
    }

    fn covers_point(&self, point: Point) -> bool {
        match self.surface {
            Surface::Earth => distance(self.center.into(), point.into()) <= self.radius,
            Surface::Plane => {
                (point.x - self.center.x).hypot(point.y - self.center.y) <= self.radius
            }
        }
    }

    pub(super) fn covers_edge(&self, edge: Edge) -> bool {
        self.covers_point(edge.0) && self.covers_point(edge.1)
    }

    /// As in OpenSearch, the nearest point of the edge is found in degrees, and only then measured
    /// on the sphere.
    fn meets(&self, edge: Edge) -> bool {
        let mut near = self
            .images
            .iter()
            .filter(|(_, bounds)| bounds.intersects(edge.bounds()));
        near.any(|(center, _)| {
            [edge.0, edge.1, edge.at(edge.nearest(*center))]
                .into_iter()
                .any(|point| self.covers_point(point))
        })
    }

    pub(super) fn overlap(&self, bounds: Bounds) -> Overlap {
        // The farthest point of a box is a corner, except on the far side of the earth.
        let is_near = |center: &Point| {
            self.surface == Surface::Plane
                || (bounds.max.x - center.x).max(center.x - bounds.min.x) < 90.0
        };
        match self.images.iter().find(|(_, own)| own.intersects(bounds)) {
            None => Overlap::Outside,
            Some((center, _))
                if is_near(center)
                    && bounds.ring()[1..]
                        .iter()
                        .all(|corner| self.covers_point(*corner)) =>
            {
                Overlap::Inside
            }
            Some(_) => Overlap::Partial,
        }
    }

    pub(super) fn intersects(&self, shape: &Shape) -> bool {
        shape.edges().any(|(_, edge)| self.meets(edge)) || encloses(shape, self.center)
    }

    pub(super) fn is_within(&self, shape: &Shape) -> bool {
        encloses(shape, self.center)
            && !shape
                .edges()
                .any(|(kind, edge)| kind.is_ring() && self.meets(edge))
    }
}
