//! The stored vectors of a field in a segment, and the distances from them.

use super::file::{Encoding, FieldInfo, Items};
use super::graph::Neighbor;
use super::kernels::{BATCH, dots, squared_distances};
use super::quantizer::{Estimate, Quantizer, QueryCode};
use super::space::{Point, byte_distance, squared_norm};
use prefetch_index::prefetch_index;
use std::borrow::Cow;
use std::sync::atomic::{AtomicU32, Ordering};
use tandem_mapping::field_types::SpaceType;

const CACHE_LINE_BYTES: usize = 64;
/// This much of a vector or code is prefetched as soon as a search reaches it.
const PREFETCHED_BYTES: usize = 256;
/// A graph search does not read a vector whose estimated distance is too large by this many
/// standard errors.
const SCREENING_MARGIN: f32 = 1.3;

/// The quantized form of the vectors.
#[derive(Clone, Copy)]
pub(super) struct Codes<'v> {
    quantizer: &'v Quantizer,
    code_bytes: usize,
    bytes: Items<'v>,
}

impl<'v> Codes<'v> {
    pub(super) fn new(quantizer: &'v Quantizer, bytes: Items<'v>) -> Self {
        Self {
            quantizer,
            code_bytes: quantizer.code_bytes(),
            bytes,
        }
    }

    fn get(&self, ordinal: u32) -> &'v [u8] {
        self.bytes.get(ordinal, self.code_bytes)
    }
}

/// The vectors of a field in a segment.
#[derive(Clone, Copy)]
pub(super) struct Points<'v> {
    pub(super) info: FieldInfo,
    /// One row of exact elements for each vector.
    pub(super) rows: Items<'v>,
    pub(super) codes: Option<Codes<'v>>,
    /// The bits of each vector's squared norm, or 0 until its first use. Empty if no norms are
    /// kept.
    pub(super) squared_norms: &'v [AtomicU32],
}

impl<'v> Points<'v> {
    pub(super) fn count(&self) -> usize {
        self.rows.len() / self.info.row_bytes()
    }

    pub(super) fn row(&self, ordinal: u32) -> &'v [u8] {
        self.rows.get(ordinal, self.info.row_bytes())
    }

    pub(super) fn will_need(&self, ordinal: u32) {
        self.rows.will_need(ordinal, self.info.row_bytes());
    }

    /// Returns a vector of floats with its norm.
    #[inline]
    pub(super) fn point(&self, ordinal: u32) -> Point<'v> {
        let floats: &[f32] = bytemuck::cast_slice(self.row(ordinal));
        // Threads that compute a norm at the same time store the same bits.
        let norm = |stored: &AtomicU32| match stored.load(Ordering::Relaxed) {
            0 => {
                let computed = squared_norm(floats);
                stored.store(computed.to_bits(), Ordering::Relaxed);
                computed
            }
            bits => f32::from_bits(bits),
        };
        Point {
            floats,
            squared_norm: self.squared_norms.get(ordinal as usize).map(norm),
        }
    }

    /// Returns the codes if they replace the exact vectors in the graph, because those are to stay
    /// on disk.
    pub(super) fn quantized(&self) -> Option<Codes<'v>> {
        if matches!(self.info.encoding, Encoding::Quantized(_)) {
            self.codes
        } else {
            None
        }
    }

    /// Returns what the graph knows of a vector: its code or its row.
    pub(super) fn in_graph(&self, ordinal: u32) -> &'v [u8] {
        self.quantized()
            .map_or_else(|| self.row(ordinal), |codes| codes.get(ordinal))
    }

    fn origin(&self, ordinal: u32) -> Origin<'v> {
        if self.info.encoding == Encoding::Bytes {
            Origin::Bytes(self.row(ordinal).into())
        } else {
            Origin::Floats(self.point(ordinal))
        }
    }

    /// Appends the distances of `others` from a node, as the graph measures them.
    pub(super) fn between(&self, node: u32, others: &[u32], found: &mut Vec<Neighbor>) {
        let Some(codes) = self.quantized() else {
            return self.exact(&self.origin(node), others, found);
        };
        let code = codes.get(node);
        found.extend(others.iter().map(|&ordinal| Neighbor {
            distance: codes.quantizer.between(code, codes.get(ordinal)),
            ordinal,
        }));
    }

    pub(super) fn prefetch_in_graph(&self, ordinals: &[u32]) {
        ordinals
            .iter()
            .for_each(|ordinal| prefetch(self.in_graph(*ordinal)));
    }

    fn exact(&self, origin: &Origin<'_>, ordinals: &[u32], found: &mut Vec<Neighbor>) {
        let space = self.info.space;
        match origin {
            Origin::Bytes(query) => {
                found.extend(ordinals.iter().map(|&ordinal| Neighbor {
                    distance: byte_distance(space, query, self.row(ordinal)),
                    ordinal,
                }));
            }
            Origin::Floats(query)
                if self.info.is_dot_based() && self.info.row_bytes() >= CACHE_LINE_BYTES =>
            {
                ordinals
                    .chunks(BATCH)
                    .for_each(|batch| self.exact_batch(*query, batch, found));
            }
            Origin::Floats(query) => {
                found.extend(ordinals.iter().map(|&ordinal| Neighbor {
                    distance: query.distance(space, self.point(ordinal)),
                    ordinal,
                }));
            }
        }
    }

    fn exact_batch(&self, query: Point<'_>, batch: &[u32], found: &mut Vec<Neighbor>) {
        let space = self.info.space;
        // A short batch repeats its last vector. That is free, because a single sum would wait for
        // each of its additions.
        let rows: [&[f32]; BATCH] = std::array::from_fn(|at| {
            bytemuck::cast_slice(self.row(batch[at.min(batch.len() - 1)]))
        });
        let sums = if space == SpaceType::L2 {
            squared_distances(query.floats, rows)
        } else {
            dots(query.floats, rows)
        };
        for (&ordinal, sum) in batch.iter().zip(sums) {
            let distance = if space == SpaceType::L2 {
                sum
            } else {
                query.distance_from_dot(space, self.point(ordinal), sum)
            };
            found.push(Neighbor { distance, ordinal });
        }
    }
}

#[inline]
fn prefetch(bytes: &[u8]) {
    prefetch_all(&bytes[..bytes.len().min(PREFETCHED_BYTES)]);
}

#[inline]
fn prefetch_all(bytes: &[u8]) {
    let length = bytes.len();
    (0..length.div_ceil(CACHE_LINE_BYTES))
        .for_each(|line| prefetch_index(bytes, line * CACHE_LINE_BYTES));
    prefetch_index(bytes, length - 1);
}

/// An exact vector with the same type of elements as the rows.
enum Origin<'v> {
    Floats(Point<'v>),
    Bytes(Cow<'v, [u8]>),
}

/// A query, prepared for the vectors of one segment.
pub(super) struct Probe<'v> {
    pub(super) points: Points<'v>,
    origin: Origin<'v>,
    coded: Option<(Codes<'v>, QueryCode)>,
}

impl<'v> Probe<'v> {
    pub(super) fn new(points: Points<'v>, query: &'v [f32]) -> Self {
        let is_bytes = points.info.encoding == Encoding::Bytes;
        Self::with_origin(
            points,
            if is_bytes {
                Origin::Bytes(points.info.to_row(query))
            } else {
                Origin::Floats(Point::with_norm(query))
            },
        )
    }

    /// Takes a stored vector as the query.
    pub(super) fn from_node(points: Points<'v>, node: u32) -> Self {
        Self::with_origin(points, points.origin(node))
    }

    fn with_origin(points: Points<'v>, origin: Origin<'v>) -> Self {
        let coded = match (points.codes, &origin) {
            (Some(codes), Origin::Floats(query)) => codes
                .quantizer
                .encode_query(query.floats)
                .map(|code| (codes, code)),
            _ => None,
        };
        Self {
            points,
            origin,
            coded,
        }
    }

    /// Whether [`Self::measure`] returns estimates.
    pub(super) fn needs_rescoring(&self) -> bool {
        self.coded.is_some() && self.points.quantized().is_some()
    }

    pub(super) fn estimate(&self, ordinal: u32) -> Option<Estimate> {
        self.coded
            .as_ref()
            .map(|(codes, query)| codes.quantizer.estimate(query, codes.get(ordinal)))
    }

    /// Appends the exact distances of `ordinals`.
    pub(super) fn exact(&self, ordinals: &[u32], found: &mut Vec<Neighbor>) {
        self.points.exact(&self.origin, ordinals, found);
    }

    /// Appends the distances of `ordinals`, as the graph measures them. May leave out, and remove,
    /// those that are farther than `bound`.
    pub(super) fn measure(
        &self,
        ordinals: &mut Vec<u32>,
        bound: Option<f32>,
        found: &mut Vec<Neighbor>,
    ) {
        if let Some((codes, query)) = &self.coded {
            let estimate = |ordinal: u32| codes.quantizer.estimate(query, codes.get(ordinal));
            ordinals
                .iter()
                .for_each(|ordinal| prefetch(codes.get(*ordinal)));
            if self.needs_rescoring() {
                for (at, &ordinal) in ordinals.iter().enumerate() {
                    if codes.code_bytes > PREFETCHED_BYTES
                        && let Some(next) = ordinals.get(at + 1)
                    {
                        prefetch_all(&codes.get(*next)[PREFETCHED_BYTES..]);
                    }
                    found.push(Neighbor {
                        distance: estimate(ordinal).distance,
                        ordinal,
                    });
                }
                return;
            }
            if let Some(bound) = bound {
                let mut kept = 0;
                for at in 0..ordinals.len() {
                    let ordinal = ordinals[at];
                    let Estimate { distance, error } = estimate(ordinal);
                    // No branch, because the outcome cannot be predicted.
                    ordinals[kept] = ordinal;
                    kept += usize::from(distance - SCREENING_MARGIN * error <= bound);
                }
                ordinals.truncate(kept);
            }
        }
        for ordinal in ordinals.iter() {
            prefetch(self.points.row(*ordinal));
            if !self.points.squared_norms.is_empty() {
                prefetch_index(self.points.squared_norms, *ordinal as usize);
            }
        }
        self.exact(ordinals, found);
    }
}
