//! Distances over the earth, and their units.

use crate::field_types::{GeoPoint, number_of_query};
use tandem_common::Result;

/// The mean radius of the earth, in meters.
pub const EARTH_RADIUS: f64 = 6_371_008.771_4;

/// The distance units and their lengths in meters. A name comes before any name that is its suffix.
pub const UNITS: [(&str, f64); 19] = [
    ("inch", 0.0254),
    ("in", 0.0254),
    ("yards", 0.9144),
    ("yd", 0.9144),
    ("feet", 0.3048),
    ("ft", 0.3048),
    ("nauticalmiles", 1852.0),
    ("nmi", 1852.0),
    ("NM", 1852.0),
    ("kilometers", 1000.0),
    ("km", 1000.0),
    ("millimeters", 0.001),
    ("mm", 0.001),
    ("centimeters", 0.01),
    ("cm", 0.01),
    ("miles", 1609.344),
    ("mi", 1609.344),
    ("meters", 1.0),
    ("m", 1.0),
];

/// Parses a distance with its unit into meters.
pub fn meters(text: &str, unit: f64) -> Result<f64> {
    let found = UNITS
        .iter()
        .find_map(|(name, size)| text.strip_suffix(name).map(|digits| (digits.trim(), *size)));
    let (digits, unit) = found.unwrap_or((text.trim(), unit));
    Ok(number_of_query(digits)? * unit)
}

/// The great-circle distance between two points, in meters.
pub fn distance(a: GeoPoint, b: GeoPoint) -> f64 {
    let half = |from: f64, to: f64| ((to - from).to_radians() / 2.0).sin().powi(2);
    let latitudes = a.latitude.to_radians().cos() * b.latitude.to_radians().cos();
    let h = half(a.latitude, b.latitude) + latitudes * half(a.longitude, b.longitude);
    2.0 * EARTH_RADIUS * h.sqrt().min(1.0).asin()
}

/// A quicker estimate of [`distance`], which is good for points near each other.
pub fn plane_distance(a: GeoPoint, b: GeoPoint) -> f64 {
    let x = (b.longitude - a.longitude).to_radians()
        * ((a.latitude + b.latitude) / 2.0).to_radians().cos();
    let y = (b.latitude - a.latitude).to_radians();
    (x * x + y * y).sqrt() * EARTH_RADIUS
}
