//! Quantizes vectors to codes of 1, 8 or 16 bits an element, and estimates distances from the
//! codes.
//!
//! A code describes the *residual* of a vector: its difference from the segment's centroid, under a
//! fixed pseudo-random rotation. The rotation makes the elements about normally distributed, so
//! nothing is trained and the error of an estimate is known. For one bit this is RaBitQ (Gao and
//! Long, 2024). In every space, a distance is the sum of two offsets minus a multiple of the dot
//! product of the residuals.
//!
//! The rotation and the layout of a code are part of the file format.

use super::kernels::{
    QUERY_BITS, butterflies, dot, dot_i8, dot_i16, hamming, sum, weighted_hamming,
};
use super::space::wide_dot;
use std::f32::consts::PI;
use tandem_mapping::field_types::{Quantization, SpaceType};

const ROTATION_ROUNDS: usize = 2;
const HEADER_BYTES: usize = 16;
/// With a larger offset or squared norm, an estimate could overflow.
const MAGNITUDE_MAX: f32 = 1e30;
/// The norm of a 16-bit code. The dot product of two then fits into 32 bits.
const NORM_16_BITS: f32 = 32_000.0;
/// The step with which 16 levels represent a standard normal distribution best.
const QUERY_STEP: f32 = 0.335;
/// The middle of those levels, which stands for zero.
const QUERY_MIDDLE: f32 = 7.5;
/// The relative error of the arithmetic in floats.
const ROUNDING_ERROR: f32 = 1e-6;

/// The floats with which a code begins.
#[derive(Clone, Copy)]
struct Header {
    /// The part of a distance that depends on this vector alone.
    offset: f32,
    /// The norm of the residual.
    norm: f32,
    /// Converts the integers of the code to the elements of the residual.
    scale: f32,
    /// The standard error of an element.
    deviation: f32,
}

impl Header {
    #[inline]
    fn split(code: &[u8]) -> (Self, &[u8]) {
        let (header, elements) = code.split_at(HEADER_BYTES);
        let [offset, norm, scale, deviation] = bytemuck::pod_read_unaligned::<[f32; 4]>(header);
        (
            Self {
                offset,
                norm,
                scale,
                deviation,
            },
            elements,
        )
    }

    /// Scales `levels` so that dot products with them are unbiased estimates of those with
    /// `residual`.
    fn fit(&mut self, residual: &[f32], levels: &[f32]) {
        let scale = ratio(self.norm * self.norm, dot(residual, levels));
        self.scale = scale;
        self.deviation = (sum(residual, levels, |x, level| {
            (x - scale * level) * (x - scale * level)
        }) / residual.len() as f32)
            .sqrt();
    }
}

/// Divides, with zero as the result for a residual of zero.
fn ratio(dividend: f32, divisor: f32) -> f32 {
    let quotient = dividend / divisor;
    if quotient.is_finite() { quotient } else { 0.0 }
}

/// A query, quantized for the codes of one segment.
pub(super) struct QueryCode {
    header: Header,
    /// For codes of 8 and 16 bits: elements like theirs.
    elements: Vec<u8>,
    /// For codes of one bit: the bit planes of every 64 elements.
    planes: Vec<[u64; QUERY_BITS]>,
}

/// An approximate distance.
#[derive(Clone, Copy)]
pub(super) struct Estimate {
    pub(super) distance: f32,
    /// An upper bound of its standard error.
    pub(super) error: f32,
}

pub(super) struct Quantizer {
    space: SpaceType,
    quantization: Quantization,
    centroid: Vec<f32>,
    /// The number of elements of a code, with padding.
    length: usize,
    /// For each round of the rotation, a factor of random sign for each element.
    factors: Vec<f32>,
}

impl Quantizer {
    pub(super) fn new(space: SpaceType, quantization: Quantization, centroid: Vec<f32>) -> Self {
        let length = centroid
            .len()
            .next_multiple_of(if quantization == Quantization::Bits1 {
                64
            } else {
                4
            });
        let magnitude = 1.0 / ((1_u32 << length.ilog2()) as f32).sqrt();
        // Knuth's linear congruential generator. That of a library may change with its version.
        let mut state = 1_u64;
        let factor = |_| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            if state >> 63 == 0 {
                magnitude
            } else {
                -magnitude
            }
        };
        Self {
            space,
            quantization,
            centroid,
            length,
            factors: (0..ROTATION_ROUNDS * length).map(factor).collect(),
        }
    }

    /// Creates a quantizer around the mean of `sample`, which must not be empty.
    pub(super) fn from_sample(
        space: SpaceType,
        quantization: Quantization,
        sample: &[&[f32]],
    ) -> Self {
        let mut centroid = vec![0.0_f32; sample[0].len()];
        for vector in sample {
            let weight = normalization(space, vector) / sample.len() as f32;
            centroid
                .iter_mut()
                .zip(*vector)
                .for_each(|(mean, element)| *mean += weight * element);
        }
        Self::new(space, quantization, centroid)
    }

    pub(super) fn centroid(&self) -> &[f32] {
        &self.centroid
    }

    /// Returns the size of a code, which is a multiple of 4.
    pub(super) fn code_bytes(&self) -> usize {
        match self.quantization {
            Quantization::Bits1 => HEADER_BYTES + self.length / 8,
            Quantization::Bits8 => HEADER_BYTES + self.length,
            Quantization::Bits16 => HEADER_BYTES + self.length * 2,
        }
    }

    /// Returns the code of a vector, or `None` if its elements are too large.
    pub(super) fn encode(&self, vector: &[f32]) -> Option<Vec<u8>> {
        let (mut header, residual) = self.residual(vector)?;
        let elements: Vec<u8> = if self.quantization == Quantization::Bits1 {
            let signs: Vec<f32> = residual
                .iter()
                .map(|element| 1.0_f32.copysign(*element))
                .collect();
            header.fit(&residual, &signs);
            let bits: Vec<u8> = signs.iter().map(|sign| u8::from(*sign > 0.0)).collect();
            bits.as_chunks::<64>()
                .0
                .iter()
                .flat_map(|bits| bit_plane(bits, 0).to_le_bytes())
                .collect()
        } else {
            self.round(&mut header, &residual)
        };
        Some(
            [
                bytemuck::bytes_of(&[header.offset, header.norm, header.scale, header.deviation]),
                elements.as_slice(),
            ]
            .concat(),
        )
    }

    /// As [`Self::encode`], for a query.
    pub(super) fn encode_query(&self, vector: &[f32]) -> Option<QueryCode> {
        let (mut header, residual) = self.residual(vector)?;
        if self.quantization != Quantization::Bits1 {
            let elements = self.round(&mut header, &residual);
            return Some(QueryCode {
                header,
                elements,
                planes: Vec::new(),
            });
        }
        let factor = ratio((self.length as f32).sqrt(), QUERY_STEP * header.norm);
        let levels: Vec<u8> = residual
            .iter()
            .map(|x| (x * factor + QUERY_MIDDLE + 0.5).clamp(0.0, 2.0 * QUERY_MIDDLE) as u8)
            .collect();
        let centered: Vec<f32> = levels
            .iter()
            .map(|level| f32::from(*level) - QUERY_MIDDLE)
            .collect();
        header.fit(&residual, &centered);
        let planes = levels
            .as_chunks::<64>()
            .0
            .iter()
            .map(|levels| std::array::from_fn(|place| bit_plane(levels, place)))
            .collect();
        Some(QueryCode {
            header,
            elements: Vec::new(),
            planes,
        })
    }

    /// Returns the residual, and a header with its offset and norm.
    fn residual(&self, vector: &[f32]) -> Option<(Header, Vec<f32>)> {
        let factor = normalization(self.space, vector);
        let mut residual = Vec::with_capacity(self.length);
        residual.extend(
            vector
                .iter()
                .zip(&self.centroid)
                .map(|(element, mean)| factor * element - mean),
        );
        let squared_norm = dot(&residual, &residual);
        let offset = match self.space {
            SpaceType::InnerProduct => -sum(&self.centroid, &residual, |mean, element| {
                mean * (element + mean / 2.0)
            }),
            _ => squared_norm * self.product_weight() / 2.0,
        };
        residual.resize(self.length, 0.0);
        let mut mixed = vec![0.0; self.length];
        for factors in self.factors.chunks(self.length) {
            residual
                .iter_mut()
                .zip(factors)
                .for_each(|(element, factor)| *element *= factor);
            for _ in 0..self.length.ilog2() {
                butterflies(&residual, &mut mixed);
                std::mem::swap(&mut residual, &mut mixed);
            }
        }
        let header = Header {
            offset,
            norm: squared_norm.sqrt(),
            scale: 0.0,
            deviation: 0.0,
        };
        (squared_norm < MAGNITUDE_MAX && offset.abs() < MAGNITUDE_MAX).then_some((header, residual))
    }

    /// Rounds to 8 or 16 bits. The scale preserves the norm, so that the error of a small Euclidean
    /// distance is small too.
    fn round(&self, header: &mut Header, residual: &[f32]) -> Vec<u8> {
        let rounded = |factor: f32| {
            residual
                .iter()
                .map(move |element| element * factor + 0.5_f32.copysign(*element))
        };
        let elements: Vec<u8> = if self.quantization == Quantization::Bits8 {
            let largest = residual
                .iter()
                .map(|element| element.abs())
                .fold(0.0, f32::max);
            rounded(ratio(f32::from(i8::MAX), largest))
                .map(|element| element as i8 as u8)
                .collect()
        } else {
            rounded(ratio(NORM_16_BITS, header.norm))
                .flat_map(|element| (element as i16).to_le_bytes())
                .collect()
        };
        header.scale = ratio(header.norm, self.integer_dot(&elements, &elements).sqrt());
        header.deviation = header.scale / 2.0;
        elements
    }

    fn integer_dot(&self, a: &[u8], b: &[u8]) -> f32 {
        if self.quantization == Quantization::Bits8 {
            dot_i8(a, b) as f32
        } else {
            dot_i16(a, b) as f32
        }
    }

    fn product_weight(&self) -> f32 {
        if self.space == SpaceType::L2 {
            2.0
        } else {
            1.0
        }
    }

    #[inline]
    pub(super) fn estimate(&self, query: &QueryCode, code: &[u8]) -> Estimate {
        let (header, elements) = Header::split(code);
        let product = match self.quantization {
            Quantization::Bits1 => {
                QUERY_MIDDLE * self.length as u32 as f32
                    - weighted_hamming(&query.planes, elements) as f32
            }
            Quantization::Bits8 | Quantization::Bits16 => {
                self.integer_dot(&query.elements, elements)
            }
        };
        let query = query.header;
        let offset = query.offset + header.offset;
        Estimate {
            distance: offset - self.product_weight() * product * query.scale * header.scale,
            error: self.product_weight()
                * (query.norm * header.deviation + header.norm * query.deviation)
                + ROUNDING_ERROR * offset.abs(),
        }
    }

    /// Estimates the distance of two vectors from their codes alone.
    pub(super) fn between(&self, a: &[u8], b: &[u8]) -> f32 {
        let (a, a_elements) = Header::split(a);
        let (b, b_elements) = Header::split(b);
        let product = match self.quantization {
            // The share of the signs that differ is proportional to the angle.
            Quantization::Bits1 => {
                a.norm
                    * b.norm
                    * (PI * hamming(a_elements, b_elements) as f32 / self.length as f32).cos()
            }
            Quantization::Bits8 | Quantization::Bits16 => {
                a.scale * b.scale * self.integer_dot(a_elements, b_elements)
            }
        };
        a.offset + b.offset - self.product_weight() * product
    }
}

/// Returns the factor that gives a vector the length 1, if the space measures angles.
fn normalization(space: SpaceType, vector: &[f32]) -> f32 {
    if space != SpaceType::Cosine {
        return 1.0;
    }
    let squared_norm = dot(vector, vector);
    if squared_norm.is_normal() {
        squared_norm.sqrt().recip()
    } else {
        wide_dot(vector, vector).sqrt().recip() as f32
    }
}

/// Gathers the bit at `place` of each level.
fn bit_plane(levels: &[u8; 64], place: usize) -> u64 {
    levels
        .as_chunks::<8>()
        .0
        .iter()
        .rev()
        .fold(0, |plane, eight| {
            let bits = (u64::from_le_bytes(*eight) >> place) & 0x0101_0101_0101_0101;
            // The multiplication moves the lowest bit of each byte into the highest byte.
            (plane << 8) | (bits.wrapping_mul(0x0102_0408_1020_4080) >> 56)
        })
}
