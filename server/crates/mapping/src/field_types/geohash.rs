//! Geohashes: the names of the cells of a grid over the earth.

use super::geo_point::{GEOHASH_LENGTH_MAX, GEOHASH_LETTERS};
use super::{GeoPoint, geohash_size};
use crate::distance::meters;
use serde_json::Value;
use std::f64::consts::PI;
use tandem_common::error::{Error, Result};

const EQUATOR_METERS: f64 = 2.0 * PI * 6_378_137.0;
const POLE_TO_POLE_METERS: f64 = PI * 6_356_752.314_245;

/// Returns the cell of `point`, with `length` characters.
pub fn encode(point: GeoPoint, length: usize) -> String {
    let steps = point.encode();
    // The bits of longitude and latitude are interleaved, longitude first.
    let bits = (0..32).rev().fold(0, |bits: u64, bit| {
        bits << 2 | (steps >> bit & 1) << 1 | steps >> (32 + bit) & 1
    });
    (1..=length.min(GEOHASH_LENGTH_MAX))
        .filter_map(|letter| {
            GEOHASH_LETTERS
                .chars()
                .nth((bits >> (64 - 5 * letter) & 31) as usize)
        })
        .collect()
}

/// Returns the cell of `point` and its neighbors.
pub fn around(point: GeoPoint, length: usize) -> Vec<String> {
    let (height, width) = geohash_size(&encode(point, length)).unwrap_or_default();
    let latitudes = [-height, 0.0, height].map(|step| (point.latitude + step).clamp(-90.0, 90.0));
    let longitudes =
        [-width, 0.0, width].map(|step| (point.longitude + step + 180.0).rem_euclid(360.0) - 180.0);
    latitudes
        .into_iter()
        .flat_map(|latitude| {
            longitudes.map(|longitude| {
                encode(
                    GeoPoint {
                        latitude,
                        longitude,
                    },
                    length,
                )
            })
        })
        .collect()
}

/// Returns the length of the geohashes whose cells do not exceed a distance.
pub fn letters_within(meters: f64) -> i64 {
    if meters <= 0.0 {
        return 24;
    }
    let width = meters / (1.0 + POLE_TO_POLE_METERS / EQUATOR_METERS);
    let cells = (EQUATOR_METERS / width).ceil();
    if cells <= 1.0 {
        return 1;
    }
    let bits = cells.log2().ceil() as i64;
    let full = bits / 5;
    let left = bits % 5;
    2 * full + i64::from(left > 0) + i64::from(left > 3)
}

/// Reads the `precision` of a geo context: a length, or a distance such as `5km`.
///
/// # Errors
/// A length outside 1 to 12.
pub fn read_precision(value: &Value) -> Result<usize> {
    let length = match value {
        Value::String(text) => text
            .parse()
            .or_else(|_| meters(text, 1.0).map(letters_within))?,
        _ => value
            .as_i64()
            .unwrap_or_else(|| letters_within(value.as_f64().unwrap_or_default())),
    };
    let length = usize::try_from(length)
        .ok()
        .filter(|length| (1..=GEOHASH_LENGTH_MAX).contains(length));
    length.ok_or_else(|| Error::illegal_argument("precision must be between 1 and 12"))
}
