//! The state of `cardinality` in one bucket. Most of many buckets have a few values, and these need
//! no allocation.

use super::distinct::{Distinct, encoded, sparse_capacity};

/// This many encoded hashes take no more room than a [`Distinct`].
const INLINE: usize = 8;

pub(super) enum BucketSketch {
    /// The first `length` are distinct encoded hashes.
    Inline {
        hashes: [u32; INLINE],
        length: usize,
    },
    Full(Distinct),
}

impl Default for BucketSketch {
    fn default() -> Self {
        BucketSketch::Inline {
            hashes: [0; INLINE],
            length: 0,
        }
    }
}

impl BucketSketch {
    /// As [`Distinct::add`].
    #[inline]
    pub(super) fn add(&mut self, hash: u64, precision: u8) -> bool {
        let (hashes, length) = match self {
            BucketSketch::Full(distinct) => return distinct.add(hash),
            BucketSketch::Inline { hashes, length } => (hashes, length),
        };
        let new = encoded(hash, precision);
        if hashes[..*length].contains(&new) {
            return false;
        }
        // Beyond its sparse capacity a sketch estimates, and `count` must say the same.
        if *length < INLINE.min(sparse_capacity(precision)) {
            hashes[*length] = new;
            *length += 1;
        } else {
            let mut full = self.take(precision);
            full.add_encoded(new);
            *self = BucketSketch::Full(full);
        }
        true
    }

    /// As [`Distinct::count`].
    pub(super) fn count(&self) -> u64 {
        match self {
            BucketSketch::Inline { length, .. } => *length as u64,
            BucketSketch::Full(distinct) => distinct.count(),
        }
    }

    /// Returns the sketch, and leaves an empty one.
    pub(super) fn take(&mut self, precision: u8) -> Distinct {
        match std::mem::take(self) {
            BucketSketch::Full(distinct) => distinct,
            BucketSketch::Inline { hashes, length } => {
                let mut distinct = Distinct::new(precision);
                for hash in &hashes[..length] {
                    distinct.add_encoded(*hash);
                }
                distinct
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::hash::mix64;

    #[test]
    fn a_bucket_counts_as_a_sketch_does_at_every_size() {
        for precision in [4, 5, 14] {
            let mut bucket = BucketSketch::default();
            let mut distinct = Distinct::new(precision);
            for value in 0..60_u64 {
                assert_eq!(
                    bucket.add(mix64(value / 2), precision),
                    distinct.add(mix64(value / 2))
                );
                assert_eq!(
                    bucket.count(),
                    distinct.count(),
                    "{value} at the precision {precision}"
                );
            }
            assert_eq!(bucket.take(precision), distinct);
        }
    }
}
