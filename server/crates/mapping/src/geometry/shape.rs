//! A geometry as a flat list of parts, and its encoding in a column.
//!
//! Each part is one word with its kind and length, followed by one word per point. Encoded shapes
//! can be concatenated.

use super::{Bounds, Edge, Point};
use crate::FieldType;
use crate::field_types::GeoPoint;

/// The low bits of a part's first word, which hold its kind.
const KIND_BITS: u32 = 2;

/// The coordinate system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Surface {
    /// Degrees, indexed as for `geo_point`.
    Earth,
    /// Cartesian coordinates, indexed as 32-bit floats.
    Plane,
}

impl Surface {
    /// The surface of a spatial field type.
    pub fn of(field_type: FieldType) -> Option<Surface> {
        match field_type {
            FieldType::GeoPoint | FieldType::GeoShape => Some(Surface::Earth),
            FieldType::XyPoint | FieldType::XyShape => Some(Surface::Plane),
            _ => None,
        }
    }

    /// Encodes a point in 64 bits, with rounding.
    pub fn encode(self, point: Point) -> u64 {
        match self {
            Surface::Earth => GeoPoint {
                latitude: point.y,
                longitude: point.x,
            }
            .encode(),
            Surface::Plane => {
                u64::from((point.y as f32).to_bits()) << 32 | u64::from((point.x as f32).to_bits())
            }
        }
    }

    /// Reverses [`Surface::encode`].
    pub fn decode(self, bits: u64) -> Point {
        match self {
            Surface::Earth => GeoPoint::decode(bits).into(),
            Surface::Plane => Point {
                x: f32::from_bits(bits as u32).into(),
                y: f32::from_bits((bits >> 32) as u32).into(),
            },
        }
    }
}

impl From<GeoPoint> for Point {
    fn from(point: GeoPoint) -> Self {
        Point {
            x: point.longitude,
            y: point.latitude,
        }
    }
}

impl From<Point> for GeoPoint {
    fn from(point: Point) -> Self {
        GeoPoint {
            latitude: point.y,
            longitude: point.x,
        }
    }
}

/// The kind of a part. The discriminants are stored in the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartKind {
    /// A single point.
    Point = 0,
    /// A line.
    Line = 1,
    /// The outer ring of a polygon, counterclockwise.
    Shell = 2,
    /// A hole in the preceding shell, clockwise.
    Hole = 3,
}

impl PartKind {
    /// Whether it bounds an area, which then lies to its left.
    pub fn is_ring(self) -> bool {
        matches!(self, PartKind::Shell | PartKind::Hole)
    }
}

/// Points, lines and rings in the plane. No part is empty.
#[derive(Clone, Debug, Default)]
pub struct Shape {
    points: Vec<Point>,
    parts: Vec<(PartKind, std::ops::Range<usize>)>,
}

impl Shape {
    /// Removes all parts and keeps the memory.
    pub fn clear(&mut self) {
        self.points.clear();
        self.parts.clear();
    }

    /// Adds a part.
    pub fn push(&mut self, kind: PartKind, points: impl IntoIterator<Item = Point>) {
        let start = self.points.len();
        self.points.extend(points);
        if self.points.len() > start {
            self.parts.push((kind, start..self.points.len()));
        }
    }

    /// The parts with their points.
    pub fn parts(&self) -> impl Iterator<Item = (PartKind, &[Point])> {
        self.parts
            .iter()
            .map(|(kind, range)| (*kind, &self.points[range.clone()]))
    }

    /// The edges of all parts. A point is an edge without length.
    pub fn edges(&self) -> impl Iterator<Item = (PartKind, Edge)> {
        self.parts().flat_map(|(kind, points)| {
            let single = (points.len() == 1).then(|| Edge(points[0], points[0]));
            Edge::along(points)
                .chain(single)
                .map(move |edge| (kind, edge))
        })
    }

    /// Its bounding box.
    pub fn bounds(&self) -> Bounds {
        Bounds::of(&self.points)
    }

    /// Encodes it. An empty shape takes one word, so that the field exists.
    pub(crate) fn encode(&self, surface: Surface) -> Box<[u64]> {
        let mut words = Vec::with_capacity(self.points.len() + self.parts.len());
        for (kind, points) in self.parts() {
            words.push((points.len() as u64) << KIND_BITS | kind as u64);
            words.extend(points.iter().map(|point| surface.encode(*point)));
        }
        if words.is_empty() {
            Box::new([0])
        } else {
            words.into()
        }
    }

    /// Adds the parts of encoded shapes.
    pub fn decode(&mut self, mut words: impl Iterator<Item = u64>, surface: Surface) {
        const KINDS: [PartKind; 4] = [
            PartKind::Point,
            PartKind::Line,
            PartKind::Shell,
            PartKind::Hole,
        ];
        while let Some(head) = words.next() {
            let points = words
                .by_ref()
                .take((head >> KIND_BITS) as usize)
                .map(|bits| surface.decode(bits));
            self.push(KINDS[head as usize % KINDS.len()], points);
        }
    }
}
