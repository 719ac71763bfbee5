//! Distances and scores of the space types.

use super::kernels::{dot, dot_i8, hamming, sum, sum_i8};
use tandem_mapping::field_types::SpaceType;

/// A vector that is compared with many others.
#[derive(Clone, Copy)]
pub struct Point<'v> {
    /// Its elements.
    pub floats: &'v [f32],
    /// Its [`squared_norm`], if that is known. It saves the cosine a dot product.
    pub squared_norm: Option<f32>,
}

impl<'v> Point<'v> {
    /// Computes the norm of a vector, for all its distances.
    pub fn with_norm(floats: &'v [f32]) -> Self {
        Point {
            floats,
            squared_norm: Some(squared_norm(floats)),
        }
    }

    /// Returns the distance from a vector of equal length. Lower is nearer, also for the inner
    /// product, which is negated.
    pub fn distance(self, space: SpaceType, other: Point<'_>) -> f32 {
        let a = self.floats;
        let b = other.floats;
        match space {
            SpaceType::L2 => sum(a, b, |x, y| (x - y) * (x - y)),
            SpaceType::L1 => sum(a, b, |x, y| (x - y).abs()),
            SpaceType::Linf => a
                .iter()
                .zip(b)
                .map(|(x, y)| (x - y).abs())
                .fold(0.0, f32::max),
            SpaceType::InnerProduct | SpaceType::Cosine => {
                self.distance_from_dot(space, other, dot(a, b))
            }
            SpaceType::Hamming => sum(a, b, |x, y| (x as i8 ^ y as i8).count_ones() as f32),
        }
    }

    /// Returns the distance by the inner product or the cosine, given the dot product.
    #[inline]
    pub(super) fn distance_from_dot(self, space: SpaceType, other: Point<'_>, product: f32) -> f32 {
        if space == SpaceType::InnerProduct {
            // If products of both signs overflow, the sum is NaN, whose place in a total order
            // depends on the architecture.
            return if product.is_nan() {
                f32::INFINITY
            } else {
                -product
            };
        }
        let own_norm = self
            .squared_norm
            .unwrap_or_else(|| squared_norm(self.floats));
        let other_norm = other
            .squared_norm
            .unwrap_or_else(|| squared_norm(other.floats));
        if own_norm.is_normal() && other_norm.is_normal() {
            cosine_distance(
                f64::from(product),
                f64::from(own_norm) * f64::from(other_norm),
            )
        } else {
            cosine_distance(
                wide_dot(self.floats, other.floats),
                wide_dot(self.floats, self.floats) * wide_dot(other.floats, other.floats),
            )
        }
    }
}

fn cosine_distance(product: f64, squared_lengths: f64) -> f32 {
    let lengths = squared_lengths.sqrt();
    if lengths.is_normal() {
        (1.0 - product / lengths) as f32
    } else {
        1.0
    }
}

/// As [`distance`], for vectors of signed bytes.
pub(super) fn byte_distance(space: SpaceType, a: &[u8], b: &[u8]) -> f32 {
    match space {
        SpaceType::L2 => sum_i8(a, b, |x, y| {
            x.wrapping_sub(y).wrapping_mul(x.wrapping_sub(y))
        }) as f32,
        SpaceType::L1 => sum_i8(a, b, |x, y| x.wrapping_sub(y).wrapping_abs()) as f32,
        SpaceType::Linf => f32::from(
            a.iter()
                .zip(b)
                .map(|(x, y)| (*x as i8).abs_diff(*y as i8))
                .fold(0, u8::max),
        ),
        SpaceType::InnerProduct => -(dot_i8(a, b) as f32),
        SpaceType::Cosine => cosine_distance(
            f64::from(dot_i8(a, b)),
            f64::from(dot_i8(a, a)) * f64::from(dot_i8(b, b)),
        ),
        SpaceType::Hamming => hamming(a, b) as f32,
    }
}

/// As [`Point::distance`], for vectors that are compared once.
pub fn distance(space: SpaceType, a: &[f32], b: &[f32]) -> f32 {
    Point {
        floats: a,
        squared_norm: None,
    }
    .distance(
        space,
        Point {
            floats: b,
            squared_norm: None,
        },
    )
}

/// Returns the dot product of a vector with itself.
pub fn squared_norm(floats: &[f32]) -> f32 {
    dot(floats, floats)
}

/// Converts a distance to OpenSearch's score.
pub fn score(space: SpaceType, distance: f32) -> f32 {
    match space {
        // Products of both signs have overflowed.
        _ if distance.is_nan() => 0.0,
        SpaceType::Cosine => ((2.0 - distance) / 2.0).clamp(0.0, 1.0),
        SpaceType::InnerProduct if distance < 0.0 => (1.0 - distance).min(f32::MAX),
        _ => 1.0 / (1.0 + distance),
    }
}

/// For elements whose squares are too large or too small for a float.
pub(super) fn wide_dot(a: &[f32], b: &[f32]) -> f64 {
    a.iter()
        .zip(b)
        .map(|(x, y)| f64::from(*x) * f64::from(*y))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cosine_does_not_depend_on_the_lengths() {
        for (element, expected) in [
            (1.0, 0.0),
            (1e20, 0.0),
            (-1e20, 2.0),
            (1e-30, 0.0),
            (f32::MAX, 0.0),
            (0.0, 1.0),
        ] {
            for query in [[1.0, 1.0], [1e20, 1e20]] {
                assert!(
                    (distance(SpaceType::Cosine, &query, &[element; 2]) - expected).abs() < 1e-6,
                    "{element} and {query:?}"
                );
            }
        }
    }
}
