//! A shape with an index of its edges, for comparisons with other shapes.
//!
//! Shells and holes wind in opposite directions, so a point is in the area if its winding number is
//! not zero. That also holds where polygons overlap.

use super::box_tree::{BoxTree, Overlap};
use tandem_mapping::geometry::{Bounds, Edge, PartKind, Point, Shape};

/// The distance from an edge at which a hole is probed, as a fraction of the edge's length.
const PROBE_DISTANCE: f64 = 1e-6;

pub(super) struct Figure {
    pub(super) shape: Shape,
    edges: Vec<(PartKind, Edge)>,
    tree: BoxTree,
}

/// Whether a point is inside the area of a shape. The result is unspecified for a point on the
/// boundary.
pub(super) fn encloses(shape: &Shape, point: Point) -> bool {
    shape
        .edges()
        .filter(|(kind, _)| kind.is_ring())
        .map(|(_, edge)| edge.winding(point))
        .sum::<i32>()
        != 0
}

impl Figure {
    pub(super) fn new(shape: Shape) -> Self {
        let edges: Vec<(PartKind, Edge)> = shape.edges().collect();
        let tree = BoxTree::new(
            edges
                .iter()
                .map(|(_, edge)| edge.bounds())
                .zip(0..)
                .collect(),
        );
        Figure { shape, edges, tree }
    }

    pub(super) fn bounds(&self) -> Bounds {
        self.tree.bounds()
    }

    fn any_edge(&self, near: Bounds, mut test: impl FnMut(PartKind, Edge) -> bool) -> bool {
        self.tree.any(near, &mut |number| {
            let (kind, edge) = self.edges[number as usize];
            test(kind, edge)
        })
    }

    pub(super) fn covers_point(&self, point: Point) -> bool {
        let mut winding = 0;
        let is_on_edge = self.any_edge(
            Bounds {
                min: point,
                max: Point {
                    x: f64::MAX,
                    ..point
                },
            },
            |kind, edge| {
                winding += if kind.is_ring() {
                    edge.winding(point)
                } else {
                    0
                };
                edge.meets(Edge(point, point))
            },
        );
        is_on_edge || winding != 0
    }

    pub(super) fn overlap(&self, bounds: Bounds) -> Overlap {
        let corners = bounds.ring();
        let enters = |_, edge: Edge| {
            corners.iter().any(|corner| edge.side(*corner) <= 0.0)
                && corners.iter().any(|corner| edge.side(*corner) >= 0.0)
        };
        if self.any_edge(bounds, enters) {
            Overlap::Partial
        } else if self.covers_point(bounds.min) {
            Overlap::Inside
        } else {
            Overlap::Outside
        }
    }

    pub(super) fn intersects(&self, other: &Shape) -> bool {
        let bounds = other.bounds();
        other
            .parts()
            .any(|(_, points)| self.covers_point(points[0]))
            || other
                .edges()
                .any(|(_, edge)| self.any_edge(edge.bounds(), |_, own| own.meets(edge)))
            || self.shape.parts().any(|(_, points)| {
                bounds.covers(Bounds::of(&points[..1])) && encloses(other, points[0])
            })
    }

    /// Whether the figure covers all of `edge`. The edge is split where it touches the figure's
    /// edges, and one point of each piece is tested.
    pub(super) fn covers_edge(&self, edge: Edge) -> bool {
        if !self.covers_point(edge.0) || !self.covers_point(edge.1) {
            return false;
        }
        let mut contacts = Vec::new();
        let mut shared = Vec::new();
        self.any_edge(edge.bounds(), |_, own| {
            let from = own.side(edge.0);
            let to = own.side(edge.1);
            if own.meets(edge) && from == to {
                let ends = [edge.nearest(own.0), edge.nearest(own.1)];
                contacts.extend(ends);
                shared.push(ends[0].min(ends[1])..=ends[0].max(ends[1]));
            } else if own.meets(edge) {
                contacts.push(from / (from - to));
            }
            false
        });
        contacts.sort_by(f64::total_cmp);
        contacts.dedup_by(|next, last| *next - *last < PROBE_DISTANCE.powi(2));
        let mut middles = contacts
            .windows(2)
            .map(|pair| f64::midpoint(pair[0], pair[1]));
        middles.all(|middle| {
            self.covers_point(edge.at(middle))
                || shared.iter().any(|stretch| stretch.contains(&middle))
        })
    }

    /// Whether a hole of the figure lies inside `other`. The figure must cover the edges of
    /// `other`.
    pub(super) fn has_hole_in(&self, other: &Shape) -> bool {
        let holes = self
            .shape
            .parts()
            .filter(|(kind, _)| *kind == PartKind::Hole);
        holes
            .filter_map(|(_, ring)| Edge::along(ring).next())
            .any(|edge| {
                let middle = edge.at(0.5);
                let probe = Point {
                    x: middle.x + (edge.1.y - edge.0.y) * PROBE_DISTANCE,
                    y: middle.y - (edge.1.x - edge.0.x) * PROBE_DISTANCE,
                };
                encloses(other, probe) && !self.covers_point(probe)
            })
    }
}
