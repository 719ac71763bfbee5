//! Points, rectangles and edges in the plane.

/// A point. On earth, `x` is the longitude and `y` the latitude.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Point {
    /// Grows to the right.
    pub x: f64,
    /// Grows upwards.
    pub y: f64,
}

/// An axis-aligned rectangle, including its boundary.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Bounds {
    /// The bottom left corner.
    pub min: Point,
    /// The top right corner.
    pub max: Point,
}

impl Bounds {
    /// The empty rectangle.
    pub const EMPTY: Bounds = Bounds {
        min: Point {
            x: f64::MAX,
            y: f64::MAX,
        },
        max: Point {
            x: f64::MIN,
            y: f64::MIN,
        },
    };

    /// The bounding box of points.
    #[inline]
    pub fn of(points: &[Point]) -> Bounds {
        points.iter().fold(Bounds::EMPTY, |bounds, point| {
            bounds.union(Bounds {
                min: *point,
                max: *point,
            })
        })
    }

    /// The bounding box of both.
    #[inline]
    pub fn union(self, other: Bounds) -> Bounds {
        Bounds {
            min: Point {
                x: self.min.x.min(other.min.x),
                y: self.min.y.min(other.min.y),
            },
            max: Point {
                x: self.max.x.max(other.max.x),
                y: self.max.y.max(other.max.y),
            },
        }
    }

    /// Whether they share a point.
    #[inline]
    pub fn intersects(self, other: Bounds) -> bool {
        self.min.x <= other.max.x
            && other.min.x <= self.max.x
            && self.min.y <= other.max.y
            && other.min.y <= self.max.y
    }

    /// Whether `other` lies entirely inside this rectangle.
    #[inline]
    pub fn covers(self, other: Bounds) -> bool {
        self.min.x <= other.min.x
            && other.max.x <= self.max.x
            && self.min.y <= other.min.y
            && other.max.y <= self.max.y
    }

    /// Its corners as a closed ring.
    #[inline]
    pub fn ring(self) -> [Point; 5] {
        let Bounds { min, max } = self;
        [
            min,
            Point { x: max.x, y: min.y },
            max,
            Point { x: min.x, y: max.y },
            min,
        ]
    }
}

/// A straight line between two points, which may be equal.
#[derive(Clone, Copy, Debug)]
pub struct Edge(pub Point, pub Point);

impl Edge {
    /// The edges of a line or ring.
    pub fn along(points: &[Point]) -> impl Iterator<Item = Edge> {
        points.windows(2).map(|pair| Edge(pair[0], pair[1]))
    }

    /// Its bounding box.
    #[inline]
    pub fn bounds(self) -> Bounds {
        Bounds::of(&[self.0, self.1])
    }

    /// Positive for a point to its left, negative to its right, and zero in line with it.
    #[inline]
    pub fn side(self, point: Point) -> f64 {
        (self.1.x - self.0.x) * (point.y - self.0.y) - (self.1.y - self.0.y) * (point.x - self.0.x)
    }

    /// The point at a fraction of its length, from 0 to 1.
    #[inline]
    pub fn at(self, share: f64) -> Point {
        Point {
            x: self.0.x + share * (self.1.x - self.0.x),
            y: self.0.y + share * (self.1.y - self.0.y),
        }
    }

    /// The position of the edge's closest point to a given point, as a fraction of its length.
    #[inline]
    pub fn nearest(self, point: Point) -> f64 {
        let x = self.1.x - self.0.x;
        let y = self.1.y - self.0.y;
        let square = x * x + y * y;
        if square == 0.0 {
            0.0
        } else {
            (((point.x - self.0.x) * x + (point.y - self.0.y) * y) / square).clamp(0.0, 1.0)
        }
    }

    /// Whether they share a point.
    #[inline]
    pub fn meets(self, other: Edge) -> bool {
        self.bounds().intersects(other.bounds())
            && self.side(other.0) * self.side(other.1) <= 0.0
            && other.side(self.0) * other.side(self.1) <= 0.0
    }

    /// Whether the edges properly cross: each has its endpoints on opposite sides of the other.
    #[inline]
    pub fn crosses(self, other: Edge) -> bool {
        self.side(other.0) * self.side(other.1) < 0.0
            && other.side(self.0) * other.side(self.1) < 0.0
    }

    /// The edge's contribution to the winding number of a ring around a point: 1 if it passes
    /// upwards to the right of the point, -1 if downwards.
    #[inline]
    pub fn winding(self, point: Point) -> i32 {
        match (self.0.y > point.y, self.1.y > point.y) {
            (false, true) => i32::from(self.side(point) > 0.0),
            (true, false) => -i32::from(self.side(point) < 0.0),
            _ => 0,
        }
    }
}
