//! The inner loops of distances. Each is compiled for several instruction sets (AVX-512, AVX2,
//! NEON), and chosen at run time.
//!
//! All instruction sets give the same bits, so that all copies compute the same scores. That is why
//! floats are summed in a fixed number of lanes, and without fused multiply-add. Integer sums
//! cannot overflow; they wrap only because a check would prevent vectorization.

use pulp::{Arch, Simd, WithSimd};

/// The number of partial sums.
const LANES: usize = 16;
/// This many vectors are compared with a query at once, so that the waits for their memory overlap.
pub(super) const BATCH: usize = 4;
/// The bits of each element of a query that is compared with 1-bit codes.
pub(super) const QUERY_BITS: usize = 4;

/// Returns the sum of `term` over the elements of two vectors.
pub(super) fn sum(a: &[f32], b: &[f32], term: impl Fn(f32, f32) -> f32) -> f32 {
    let (a, a_rest) = a.as_chunks::<LANES>();
    let (b, b_rest) = b.as_chunks::<LANES>();
    let rest = a_rest
        .iter()
        .zip(b_rest)
        .fold(0.0, |sum, (x, y)| sum + term(*x, *y));
    if a.is_empty() {
        return rest;
    }
    let sums = Arch::new().dispatch(
        #[inline(always)]
        || {
            let mut sums = [0.0; LANES];
            for (a, b) in a.iter().zip(b) {
                for lane in 0..LANES {
                    sums[lane] += term(a[lane], b[lane]);
                }
            }
            sums
        },
    );
    add_lanes(&sums) + rest
}

fn add_lanes(sums: &[f32; LANES]) -> f32 {
    let quarter = |lane: usize| (sums[lane] + sums[lane + 4]) + (sums[lane + 8] + sums[lane + 12]);
    (quarter(0) + quarter(2)) + (quarter(1) + quarter(3))
}

pub(super) fn dot(a: &[f32], b: &[f32]) -> f32 {
    sum(a, b, |x, y| x * y)
}

/// Returns the dot product of `query` with each row, with the same bits as [`dot`].
pub(super) fn dots(query: &[f32], rows: [&[f32]; BATCH]) -> [f32; BATCH] {
    Batch::<false> { query, rows }.sums()
}

/// As [`dots`], for squared Euclidean distances.
pub(super) fn squared_distances(query: &[f32], rows: [&[f32]; BATCH]) -> [f32; BATCH] {
    Batch::<true> { query, rows }.sums()
}

#[derive(Clone, Copy)]
struct Batch<'v, const SUBTRACTS: bool> {
    query: &'v [f32],
    rows: [&'v [f32]; BATCH],
}

impl<const SUBTRACTS: bool> Batch<'_, SUBTRACTS> {
    fn sums(self) -> [f32; BATCH] {
        let lanes = Arch::new().dispatch(self);
        let summed = self.query.len() / LANES * LANES;
        std::array::from_fn(|row| {
            let rest = self.query[summed..].iter().zip(&self.rows[row][summed..]);
            add_lanes(&lanes[row])
                + rest.fold(0.0, |sum, (x, y)| {
                    sum + if SUBTRACTS { (x - y) * (x - y) } else { x * y }
                })
        })
    }

    #[inline(always)]
    fn accumulate<S: Simd>(
        simd: S,
        sums: &mut [f32; LANES],
        query: &[f32; LANES],
        row: &[f32; LANES],
    ) {
        let (sums, _) = S::as_mut_simd_f32s(sums);
        let (query, _) = S::as_simd_f32s(query);
        let (row, _) = S::as_simd_f32s(row);
        for ((sum, x), y) in sums.iter_mut().zip(query).zip(row) {
            let term = if SUBTRACTS {
                let difference = simd.sub_f32s(*x, *y);
                simd.mul_f32s(difference, difference)
            } else {
                simd.mul_f32s(*x, *y)
            };
            *sum = simd.add_f32s(*sum, term);
        }
    }
}

impl<const SUBTRACTS: bool> WithSimd for Batch<'_, SUBTRACTS> {
    type Output = [[f32; LANES]; BATCH];

    #[inline(always)]
    fn with_simd<S: Simd>(self, simd: S) -> Self::Output {
        let (query, _) = self.query.as_chunks::<LANES>();
        let [first, second, third, fourth] = self.rows.map(|row| row.as_chunks::<LANES>().0);
        let mut sums = [[0.0; LANES]; BATCH];
        for ((((query, first), second), third), fourth) in
            query.iter().zip(first).zip(second).zip(third).zip(fourth)
        {
            Self::accumulate(simd, &mut sums[0], query, first);
            Self::accumulate(simd, &mut sums[1], query, second);
            Self::accumulate(simd, &mut sums[2], query, third);
            Self::accumulate(simd, &mut sums[3], query, fourth);
        }
        sums
    }
}

/// Returns the sum of `term` over two vectors of signed bytes.
pub(super) fn sum_i8(a: &[u8], b: &[u8], term: impl Fn(i32, i32) -> i32) -> i32 {
    Arch::new().dispatch(
        #[inline(always)]
        || {
            let mut sum = 0_i32;
            for (x, y) in a.iter().zip(b) {
                sum = sum.wrapping_add(term(i32::from(*x as i8), i32::from(*y as i8)));
            }
            sum
        },
    )
}

pub(super) fn dot_i8(a: &[u8], b: &[u8]) -> i32 {
    sum_i8(a, b, i32::wrapping_mul)
}

/// Returns the dot product of two vectors of 16-bit integers. The product of their norms must fit
/// into the result.
pub(super) fn dot_i16(a: &[u8], b: &[u8]) -> i32 {
    Arch::new().dispatch(
        #[inline(always)]
        || {
            let mut sum = 0_i32;
            for (x, y) in a.as_chunks::<2>().0.iter().zip(b.as_chunks::<2>().0) {
                sum = sum.wrapping_add(
                    i32::from(i16::from_le_bytes(*x))
                        .wrapping_mul(i32::from(i16::from_le_bytes(*y))),
                );
            }
            sum
        },
    )
}

/// Counts the bits that differ.
pub(super) fn hamming(a: &[u8], b: &[u8]) -> u32 {
    let (a, a_rest) = a.as_chunks::<8>();
    let (b, b_rest) = b.as_chunks::<8>();
    let rest: u32 = a_rest
        .iter()
        .zip(b_rest)
        .map(|(x, y)| (x ^ y).count_ones())
        .sum();
    Arch::new().dispatch(
        #[inline(always)]
        move || {
            let mut sum = rest;
            for (x, y) in a.iter().zip(b) {
                sum = sum
                    .wrapping_add((u64::from_le_bytes(*x) ^ u64::from_le_bytes(*y)).count_ones());
            }
            sum
        },
    )
}

/// Returns the sum of the Hamming distances of `bits` from each bit plane of a query, weighted by
/// the place value of the plane.
pub(super) fn weighted_hamming(planes: &[[u64; QUERY_BITS]], bits: &[u8]) -> u32 {
    Arch::new().dispatch(
        #[inline(always)]
        move || {
            let mut sums = [0_u64; QUERY_BITS];
            for (planes, word) in planes.iter().zip(bits.as_chunks::<8>().0) {
                for (sum, plane) in sums.iter_mut().zip(planes) {
                    *sum = sum
                        .wrapping_add(u64::from((plane ^ u64::from_le_bytes(*word)).count_ones()));
                }
            }
            sums.iter()
                .rev()
                .fold(0_u64, |total, sum| (total << 1).wrapping_add(*sum)) as u32
        },
    )
}

/// One stage of a Walsh-Hadamard transform, in the form that works for any even length. It
/// multiplies the norm by the root of 2.
pub(super) fn butterflies(input: &[f32], output: &mut [f32]) {
    let (front, back) = input.split_at(input.len() / 2);
    Arch::new().dispatch(
        #[inline(always)]
        move || {
            for ((pair, x), y) in output
                .as_chunks_mut::<2>()
                .0
                .iter_mut()
                .zip(front)
                .zip(back)
            {
                *pair = [x + y, x - y];
            }
        },
    );
}
