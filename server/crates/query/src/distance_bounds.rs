//! Bounds great-circle distances from one point without trigonometry. The bounds hold everywhere,
//! and are tight near that point.

use tandem_mapping::distance::EARTH_RADIUS;
use tandem_mapping::field_types::GeoPoint;

/// Far more than the rounding errors of a haversine or a cosine.
const MARGIN: f64 = 1e-9;

#[derive(Clone, Copy)]
pub(crate) struct DistanceBounds {
    origin: GeoPoint,
    /// Of the origin's latitude.
    sine: f64,
    cosine: f64,
}

impl DistanceBounds {
    pub(crate) fn new(origin: GeoPoint) -> Self {
        let (sine, cosine) = origin.latitude.to_radians().sin_cos();
        DistanceBounds {
            origin,
            sine,
            cosine,
        }
    }

    /// Returns a lower and an upper bound on the haversine of the angle to a point, from the Taylor
    /// series of its terms.
    #[inline]
    fn haversine(&self, point: GeoPoint) -> (f64, f64) {
        let north = (point.latitude - self.origin.latitude).to_radians();
        let east = (point.longitude - self.origin.longitude).to_radians();
        let above = |angle: f64| angle * angle / 4.0;
        let below = |angle: f64| (above(angle) * (1.0 - above(angle) * (1.0 / 3.0))).max(0.0);
        let cosine = self.cosine - self.sine * north;
        let error = north * north / 2.0 + MARGIN;
        let low = below(north) + self.cosine * (cosine - error).max(0.0) * below(east);
        let high = above(north) + self.cosine * (cosine + error) * above(east);
        (low * (1.0 - MARGIN), high * (1.0 + MARGIN))
    }

    /// Returns a lower bound on the distance to a point, in meters.
    pub(crate) fn at_least(&self, point: GeoPoint) -> f64 {
        2.0 * EARTH_RADIUS * self.haversine(point).0.sqrt()
    }
}

/// Decides for most points whether they are in a circle.
pub(crate) struct CircleBounds {
    center: DistanceBounds,
    /// Of the radius.
    haversine: f64,
}

impl CircleBounds {
    pub(crate) fn new(center: GeoPoint, meters: f64) -> Self {
        let half_angle = (meters / EARTH_RADIUS).min(std::f64::consts::PI) / 2.0;
        CircleBounds {
            center: DistanceBounds::new(center),
            haversine: half_angle.sin().powi(2),
        }
    }

    /// Returns `None` if only the exact distance can tell.
    #[inline]
    pub(crate) fn contains(&self, point: GeoPoint) -> Option<bool> {
        let (low, high) = self.center.haversine(point);
        if (low..=high).contains(&self.haversine) {
            None
        } else {
            Some(high < self.haversine)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fast_paths::Random;
    use tandem_mapping::distance::distance;

    #[test]
    fn the_bounds_agree_with_the_exact_distance() {
        let mut random = Random(1);
        let mut share = || random.below(201) as f64 / 100.0 - 1.0;
        for spread in [1e-7, 1e-3, 1.0, 30.0, 360.0_f64].repeat(2_000) {
            let origin = GeoPoint {
                latitude: share() * 90.0,
                longitude: share() * 180.0,
            };
            let latitude = (origin.latitude + share() * spread).clamp(-90.0, 90.0);
            let point = GeoPoint {
                latitude,
                longitude: (origin.longitude + share() * spread).clamp(-180.0, 180.0),
            };
            let meters = distance(origin, point);
            assert!(
                DistanceBounds::new(origin).at_least(point) <= meters,
                "{origin:?} {point:?}"
            );
            for radius in [meters * 0.99, meters, meters * 1.01, meters * 4.0] {
                assert_ne!(
                    CircleBounds::new(origin, radius).contains(point),
                    Some(meters > radius),
                    "{origin:?} {point:?}"
                );
            }
        }
    }
}
