//! Geohash cells and map tiles: the grids that `geo_point` values are counted in.

use std::f64::consts::PI;
use tandem_common::json::{Node, NodeValue, long_of};
use tandem_common::{Error, Result};
use tandem_mapping::distance::meters;
use tandem_mapping::field_types::GeoPoint;
use tandem_mapping::field_types::geohash::letters_within;
use tandem_mapping::geometry::{Bounds, Point};

/// The characters of a geohash. Each encodes five bits.
const LETTERS: [char; 32] = [
    '0', '1', '2', '3', '4', '5', '6', '7', '8', '9', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'j', 'k',
    'm', 'n', 'p', 'q', 'r', 's', 't', 'u', 'v', 'w', 'x', 'y', 'z',
];

/// The limit on the cells of one shape.
const CELLS_MAX: usize = 65_536;

/// A grid with its precision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cells {
    /// Geohashes of this length.
    Geohash(u32),
    /// Map tiles of this zoom level.
    Tiles(u32),
}

impl Cells {
    /// Parses the `precision` of geohashes: a number of characters, or a maximum cell size as a
    /// distance.
    ///
    /// # Errors
    /// The value is neither, or is more than 12 characters.
    pub(super) fn geohash(precision: Option<&Node<'_>>) -> Result<Self> {
        let letters = match precision {
            None => 5,
            Some(node) => match (whole(node)?, &node.value) {
                (Some(letters), _) => letters,
                (None, NodeValue::Text(text)) => letters_within(meters(text, 1.0)?),
                (None, _) => 0,
            },
        };
        match u32::try_from(letters) {
            Ok(letters @ 1..=12) => Ok(Cells::Geohash(letters)),
            _ => Err(Error::illegal_argument(format!(
                "Invalid geohash aggregation precision of {letters}. Must be between 1 and 12."
            ))),
        }
    }

    /// Reads the `precision` of map tiles, which is a zoom level.
    ///
    /// # Errors
    /// The value is not a number, or is above 29.
    pub(super) fn tiles(precision: Option<&Node<'_>>) -> Result<Self> {
        let zoom = match precision {
            None => 7,
            Some(node) => whole(node)?.ok_or_else(|| Error::NumberFormat {
                input: node.as_str().unwrap_or_default().to_owned(),
            })?,
        };
        match u32::try_from(zoom) {
            Ok(zoom @ 0..=29) => Ok(Cells::Tiles(zoom)),
            _ => Err(Error::illegal_argument(format!(
                "Invalid geotile_grid precision of {zoom}. Must be between 0 and 29."
            ))),
        }
    }

    /// Returns the cell of a point, encoded as the number that OpenSearch uses to break ties.
    pub(super) fn of(self, point: GeoPoint) -> u64 {
        match self {
            Cells::Geohash(letters) => {
                let steps = point.encode();
                // The bits of longitude and latitude are interleaved, longitude first.
                let all = spread(steps & 0xffff_ffff) << 1 | spread(steps >> 32);
                all >> (64 - 5 * letters)
            }
            Cells::Tiles(zoom) => {
                let tiles = f64::from(1_u32 << zoom);
                let sine = point.latitude.to_radians().sin();
                let x = (point.longitude + 180.0) / 360.0 * tiles;
                let y = (0.5 - ((1.0 + sine) / (1.0 - sine)).ln() / (4.0 * PI)) * tiles;
                // Web Mercator does not reach the poles, and longitude 180 would be one tile too
                // far.
                let tile = |value: f64| value.floor().clamp(0.0, tiles - 1.0) as u64;
                tile(x) << 29 | tile(y)
            }
        }
    }

    /// Returns the cells whose boxes pass `touches`.
    ///
    /// # Errors
    /// There are too many.
    pub(super) fn touched(self, touches: &dyn Fn(Bounds) -> bool) -> Result<Vec<u64>> {
        let halvings = match self {
            Cells::Geohash(letters) => 5 * letters,
            Cells::Tiles(zoom) => 2 * zoom,
        };
        // A box is given by the shares of the grid's width and height from its south-west corner.
        let point = |x: f64, y: f64| match self {
            Cells::Geohash(_) => Point {
                x: x * 360.0 - 180.0,
                y: y * 180.0 - 90.0,
            },
            Cells::Tiles(_) => Point {
                x: x * 360.0 - 180.0,
                y: (PI * (2.0 * y - 1.0)).sinh().atan().to_degrees(),
            },
        };
        let mut pending = vec![(0, [0.0, 0.0], [1.0, 1.0])];
        let mut cells = Vec::new();
        while let Some((depth, low, high)) = pending.pop() {
            if !touches(Bounds {
                min: point(low[0], low[1]),
                max: point(high[0], high[1]),
            }) {
                continue;
            }
            if depth == halvings {
                cells.push(
                    self.of(point(
                        f64::midpoint(low[0], high[0]),
                        f64::midpoint(low[1], high[1]),
                    )
                    .into()),
                );
            } else {
                let axis = depth as usize % 2;
                let mut middle_high = high;
                let mut middle_low = low;
                middle_high[axis] = f64::midpoint(low[axis], high[axis]);
                middle_low[axis] = middle_high[axis];
                pending.extend([(depth + 1, low, middle_high), (depth + 1, middle_low, high)]);
            }
            if cells.len() > CELLS_MAX {
                return Err(Error::illegal_argument(format!(
                    "a shape touches more than [{CELLS_MAX}] cells: lower the [precision]"
                )));
            }
        }
        Ok(cells)
    }

    /// The key of a cell.
    pub(super) fn name(self, cell: u64) -> String {
        match self {
            Cells::Geohash(letters) => (0..letters)
                .rev()
                .filter_map(|at| LETTERS.get((cell >> (5 * at) & 31) as usize))
                .collect(),
            Cells::Tiles(zoom) => format!("{zoom}/{}/{}", cell >> 29, cell & ((1 << 29) - 1)),
        }
    }

    /// Reads a key such as `8/131/84`.
    ///
    /// # Errors
    /// The key is malformed.
    pub(super) fn tile(name: &str) -> Result<u64> {
        let parts: Vec<Option<u64>> = name.splitn(4, '/').map(|part| part.parse().ok()).collect();
        match parts.as_slice() {
            [Some(zoom), Some(x), Some(y)] if *zoom <= 29 && x >> zoom == 0 && y >> zoom == 0 => {
                Ok(x << 29 | y)
            }
            _ => Err(Error::illegal_argument(format!(
                "Invalid geotile_grid hash string of {name}. Must be three integers in a form \"zoom/x/y\"."
            ))),
        }
    }
}

/// Parses an integer, which may be a string. Fractions of numbers are truncated.
fn whole(node: &Node<'_>) -> Result<Option<i64>> {
    match &node.value {
        NodeValue::Number(_) => long_of(node).map(Some),
        NodeValue::Text(text) => Ok(text.parse::<i32>().ok().map(i64::from)),
        _ => Err(Error::illegal_argument("[precision] must be a number")),
    }
}

/// Spreads 32 bits over every second bit of a `u64`, for interleaving.
fn spread(bits: u64) -> u64 {
    let bits = (bits | bits << 16) & 0x0000_ffff_0000_ffff;
    let bits = (bits | bits << 8) & 0x00ff_00ff_00ff_00ff;
    let bits = (bits | bits << 4) & 0x0f0f_0f0f_0f0f_0f0f;
    let bits = (bits | bits << 2) & 0x3333_3333_3333_3333;
    (bits | bits << 1) & 0x5555_5555_5555_5555
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree;

    #[test]
    fn points_map_to_the_same_cells_as_in_opensearch() {
        for (latitude, longitude, geohash, tile) in [
            (52.374081, 4.912350, "u173z", "8/131/84"),
            (48.861111, 2.336389, "u09tv", "8/129/88"),
            (-33.86, 151.2, "r3gx2", "8/235/153"),
            (90.0, 180.0, "zzzzz", "8/255/0"),
            (0.0, 0.0, "s0000", "8/128/128"),
        ] {
            let point = GeoPoint::decode(
                GeoPoint {
                    latitude,
                    longitude,
                }
                .encode(),
            );
            let by_hash = Cells::Geohash(5);
            let by_tile = Cells::Tiles(8);
            assert_eq!(
                (
                    by_hash.name(by_hash.of(point)),
                    by_tile.name(by_tile.of(point))
                ),
                (geohash.to_owned(), tile.to_owned())
            );
            assert_eq!(Cells::tile(tile).unwrap(), by_tile.of(point));
        }
        assert!(
            Cells::tile("3/8/0").is_err()
                && Cells::tile("3/1").is_err()
                && Cells::tile("a/b/c").is_err()
        );
    }

    #[test]
    fn a_distance_selects_the_precision_whose_cells_fit_it() {
        for (json, cells) in [
            (r#""1m""#, Some(11)),
            (r#""10m""#, Some(9)),
            (r#""100m""#, Some(8)),
            (r#""1km""#, Some(7)),
            (r#""5km""#, Some(6)),
            (r#""50km""#, Some(5)),
            (r#""1000km""#, Some(3)),
            (r#""20000km""#, Some(1)),
            (r#""3""#, Some(3)),
            ("2.7", Some(2)),
            (r#""1mm""#, None),
            (r#""foo""#, None),
            ("0", None),
            ("13", None),
        ] {
            let read = Cells::geohash(Some(&parse_tree(json.as_bytes()).unwrap()));
            assert_eq!(read.ok(), cells.map(Cells::Geohash), "{json}");
        }
    }
}
