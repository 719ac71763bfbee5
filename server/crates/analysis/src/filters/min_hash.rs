//! `min_hash`: the smallest hashes of all tokens, bucket by bucket.

use crate::chain::{End, Expander, ExpanderFactory, Queue};
use crate::token::{TokenKind, Word};
use std::collections::BTreeSet;
use tandem_common::budget;
use tandem_common::hash::murmur3_128;

/// The settings of the filter.
#[derive(Clone, Copy, Debug)]
pub(super) struct MinHash {
    pub(super) hashes: usize,
    pub(super) buckets: usize,
    pub(super) set_size: usize,
    /// `with_rotation`: an empty bucket takes the value of the next non-empty one.
    pub(super) rotates: bool,
}

/// The high and the low half, in the order in which they are compared.
type Hash = (u64, u64);

struct MinHashExpander {
    settings: MinHash,
    /// The buckets of each hash function.
    sets: Vec<Vec<BTreeSet<Hash>>>,
    any: bool,
    end: usize,
}

impl ExpanderFactory for MinHash {
    fn growth(&self, bytes: f64) -> f64 {
        (self.hashes as f64 * self.buckets as f64 * self.set_size as f64 / bytes).max(1.0)
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(MinHashExpander {
            settings: *self,
            sets: vec![vec![BTreeSet::new(); self.buckets]; self.hashes],
            any: false,
            end: 0,
        })
    }
}

impl Expander for MinHashExpander {
    fn push(&mut self, word: Word, _out: &mut Queue) {
        (self.any, self.end) = (true, word.end);
        let bytes: Vec<u8> = word
            .text
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect();
        let hash = murmur3_128(&bytes);
        let buckets = self.settings.buckets as u64;
        let bucket_size = (1_u64 << 32).div_ceil(buckets.max(1));
        for (number, sets) in self.sets.iter_mut().enumerate() {
            budget::tick();
            let own = murmur3_128(&u32::try_from(number).unwrap_or(0).to_be_bytes());
            let mix = |first: u64, second: u64| first.wrapping_mul(37).wrapping_add(second);
            let mixed = (mix(hash.0, own.0), mix(hash.1, own.1));
            let bucket = usize::try_from((mixed.0 >> 32) / bucket_size).unwrap_or(0);
            if let Some(set) = sets.get_mut(bucket) {
                set.insert(mixed);
                if set.len() > self.settings.set_size {
                    set.pop_last();
                }
            }
        }
    }

    fn finish(&mut self, out: &mut Queue, _end: &mut End) {
        if !self.any {
            return;
        }
        let many = self.settings.hashes > 1;
        let mut increment = 1;
        for (number, buckets) in self.sets.iter().enumerate() {
            for bucket in 0..buckets.len() {
                let own = buckets.get(bucket).filter(|set| !set.is_empty());
                let neighbour = || {
                    buckets
                        .iter()
                        .cycle()
                        .skip(bucket)
                        .take(buckets.len())
                        .inspect(|_| budget::tick())
                        .find(|set| !set.is_empty())
                };
                let set = match own {
                    Some(set) => Some(set),
                    None if self.settings.rotates => neighbour(),
                    None => None,
                };
                for hash in set.into_iter().flatten() {
                    budget::tick();
                    let text = text_of(*hash, many.then_some(number));
                    out.push_back(Word {
                        text,
                        increment,
                        end: self.end,
                        kind: TokenKind::MIN_HASH,
                        ..Word::default()
                    });
                    increment = 0;
                }
            }
        }
    }
}

/// Encodes the hash as UTF-16 units, prefixed with its index if there are several hashes.
fn text_of((high, low): Hash, number: Option<usize>) -> String {
    let mut units: Vec<u16> = Vec::new();
    let mut long = |value: u64, count: usize| {
        for shift in [48, 32, 16, 0].iter().take(count) {
            units.push(u16::try_from(value >> shift & 0xFFFF).unwrap_or(0));
        }
    };
    if let Some(number) = number {
        long((number as u64) << 32, 2);
    }
    long(high, 4);
    long(low, if number.is_some() { 2 } else { 4 });
    String::from_utf16_lossy(&units)
}
