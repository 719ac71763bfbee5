//! The geometry of a query, prepared for comparison with many shapes.

use super::Relation;
use super::box_tree::Overlap;
use super::circle::Circle;
use super::figure::Figure;
use tandem_common::Result;
use tandem_mapping::field_types::GeoPoint;
use tandem_mapping::geometry::{Bounds, Geometry, GeometryOptions, PartKind, Shape, Surface};

pub(super) struct Region {
    pub(super) surface: Surface,
    figure: Figure,
    circles: Vec<Circle>,
}

impl Region {
    pub(super) fn new(geometry: &Geometry, surface: Surface) -> Result<Self> {
        let mut exact = Shape::default();
        let mut circles = Vec::new();
        for member in geometry.members() {
            let Geometry::Circle(center, radius) = member else {
                member.flatten(surface, GeometryOptions::LENIENT, &mut exact)?;
                continue;
            };
            if surface == Surface::Earth {
                GeoPoint::from(*center).check("")?;
            }
            circles.push(Circle::new(*center, *radius, surface));
        }
        // The query is quantized like the index, so that a point matches itself. OpenSearch does
        // not quantize geographic lines and polygons.
        let mut shape = Shape::default();
        for (kind, points) in exact.parts() {
            let is_rounded = kind == PartKind::Point || surface == Surface::Plane;
            shape.push(
                kind,
                points.iter().map(|point| {
                    if is_rounded {
                        surface.decode(surface.encode(*point))
                    } else {
                        *point
                    }
                }),
            );
        }
        Ok(Region {
            surface,
            figure: Figure::new(shape),
            circles,
        })
    }

    /// Classifies the shapes within a bounding box: `Inside` if all match, `Outside` if none does.
    pub(super) fn judge(&self, bounds: Bounds, relation: Relation) -> Overlap {
        if relation == Relation::Contains {
            let needed = self
                .circles
                .iter()
                .fold(self.figure.bounds(), |all, circle| {
                    all.union(Bounds::of(&[circle.center]))
                });
            return if needed != Bounds::EMPTY && bounds.covers(needed) {
                Overlap::Partial
            } else {
                Overlap::Outside
            };
        }
        match self
            .circles
            .iter()
            .map(|circle| circle.overlap(bounds))
            .fold(self.figure.overlap(bounds), Overlap::max)
        {
            Overlap::Inside if relation == Relation::Disjoint => Overlap::Outside,
            Overlap::Outside if relation == Relation::Disjoint => Overlap::Inside,
            overlap => overlap,
        }
    }

    pub(super) fn matches(&self, shape: &Shape, relation: Relation) -> bool {
        let Region {
            figure, circles, ..
        } = self;
        match relation {
            Relation::Intersects => {
                figure.intersects(shape) || circles.iter().any(|circle| circle.intersects(shape))
            }
            Relation::Disjoint => !self.matches(shape, Relation::Intersects),
            Relation::Within => {
                shape.edges().all(|(_, edge)| {
                    figure.covers_edge(edge)
                        || circles.iter().any(|circle| circle.covers_edge(edge))
                }) && !figure.has_hole_in(shape)
            }
            Relation::Contains => {
                let outer = Figure::new(shape.clone());
                figure
                    .shape
                    .edges()
                    .all(|(_, edge)| outer.covers_edge(edge))
                    && !outer.has_hole_in(&figure.shape)
                    && circles.iter().all(|circle| circle.is_within(shape))
            }
        }
    }
}
