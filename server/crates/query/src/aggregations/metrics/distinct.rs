//! `cardinality`: the number of distinct values. Practically exact up to a threshold, and a
//! HyperLogLog estimate above it.
//!
//! The hashes and their encoding are OpenSearch's, so low cardinalities match it exactly. Above the
//! threshold Ertl's estimator is used, which needs no bias tables and has a relative error of about
//! 1.04 / sqrt(2^precision).

use super::bucket_sketch::BucketSketch;
use super::seen_values::SeenValues;
use crate::aggregations::answer::{Body, Metric};
use crate::aggregations::collector::{Batch, ByBucket, Collector, CollectorContext, Plan};
use crate::aggregations::keys::Keys;
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use foldhash::fast::RandomState;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::json::Params;
use tandem_common::{Error, Result, budget};
use tandem_index::columns::BLOCK;
use tandem_index::searcher::ShardSearcher;
use tantivy::DocId;

/// The default `precision_threshold`.
const THRESHOLD_DEFAULT: i64 = 3_000;
/// The number of hash bits kept in the sparse representation.
const SPARSE_BITS: u32 = 25;
const PRECISION_MIN: u32 = 4;
const PRECISION_MAX: u32 = 18;

/// The cache key of the sketch of all values in a segment.
#[derive(PartialEq, Eq, Hash)]
struct SketchOf {
    column: String,
    precision: u8,
}

/// A HyperLogLog sketch of distinct values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Distinct {
    precision: u8,
    values: Hashes,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Hashes {
    /// Sparse: a set of hashes in OpenSearch's encoding.
    Few(HashSet<u32, RandomState>),
    /// Dense: for each hash prefix, the longest run of zeros after it, plus one.
    Registers(#[serde(with = "registers")] Vec<u8>),
}

/// Serializes the registers as bytes instead of a sequence of numbers.
mod registers {
    use serde::de::{Deserializer, Error, SeqAccess, Visitor};
    use serde::ser::Serializer;

    pub(super) fn serialize<S: Serializer>(
        registers: &[u8],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(registers)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<u8>, D::Error> {
        struct Bytes;
        impl<'de> Visitor<'de> for Bytes {
            type Value = Vec<u8>;

            fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str("bytes")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
                Ok(bytes.to_vec())
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Vec<u8>, A::Error> {
                let mut bytes = Vec::new();
                while let Some(byte) = items.next_element()? {
                    bytes.push(byte);
                }
                Ok(bytes)
            }
        }
        deserializer.deserialize_bytes(Bytes)
    }
}

fn precision_of(threshold: i64) -> u8 {
    let entries = (threshold.max(0) as f64 / 0.75).ceil() as u64;
    let bits = u64::BITS - entries.saturating_mul(4).leading_zeros();
    bits.clamp(PRECISION_MIN, PRECISION_MAX) as u8
}

/// Encodes a hash for the sparse set as its first 25 bits. If all of these after the first
/// `precision` are zero, the length of the following run of zeros is included.
pub(super) fn encoded(hash: u64, precision: u8) -> u32 {
    let first = hash >> (64 - SPARSE_BITS);
    let encoded = if first & ((1 << (SPARSE_BITS - u32::from(precision))) - 1) == 0 {
        let run = 1 + (hash << SPARSE_BITS).leading_zeros().min(64 - SPARSE_BITS);
        (first << 7) | u64::from(run << 1) | 1
    } else {
        first << 1
    };
    encoded as u32
}

/// Returns the register index and run length of an encoded hash.
fn register_of(encoded: u32, precision: u8) -> (usize, u8) {
    let precision = u32::from(precision);
    if encoded & 1 == 1 {
        let run = (encoded >> 1) & 0x3f;
        let index = encoded >> (7 + SPARSE_BITS - precision);
        (index as usize, (run + SPARSE_BITS - precision) as u8)
    } else {
        let first = encoded >> 1;
        let index = first >> (SPARSE_BITS - precision);
        let rest = first << (32 - SPARSE_BITS + precision);
        (index as usize, (rest.leading_zeros() + 1) as u8)
    }
}

/// Returns how many hashes the sparse set may have.
pub(super) fn sparse_capacity(precision: u8) -> usize {
    // OpenSearch stores four-byte hashes in the registers' memory, at a load factor of 3/4.
    ((1_usize << precision) / 4 * 3 / 4).max(3)
}

impl Distinct {
    pub(super) fn new(precision: u8) -> Self {
        Distinct {
            precision,
            values: Hashes::Few(HashSet::default()),
        }
    }

    fn bytes(&self) -> usize {
        match &self.values {
            Hashes::Few(few) => few.capacity() * 8,
            Hashes::Registers(registers) => registers.len(),
        }
    }

    /// Adds a hash. Returns whether the sparse set grew.
    #[inline]
    pub(super) fn add(&mut self, hash: u64) -> bool {
        if let Hashes::Registers(registers) = &mut self.values {
            // The same as through the encoding, without its branches.
            let run = (hash << self.precision)
                .leading_zeros()
                .min(64 - u32::from(self.precision))
                + 1;
            raise(
                registers,
                ((hash >> (64 - self.precision)) as usize, run as u8),
            );
            return false;
        }
        self.add_encoded(encoded(hash, self.precision))
    }

    pub(super) fn add_encoded(&mut self, encoded: u32) -> bool {
        let few_max = sparse_capacity(self.precision);
        match &mut self.values {
            Hashes::Few(few) => {
                let is_new = few.insert(encoded);
                if few.len() > few_max {
                    let mut registers = vec![0_u8; 1 << self.precision];
                    few.iter().for_each(|encoded| {
                        raise(&mut registers, register_of(*encoded, self.precision))
                    });
                    self.values = Hashes::Registers(registers);
                }
                is_new
            }
            Hashes::Registers(registers) => {
                raise(registers, register_of(encoded, self.precision));
                false
            }
        }
    }

    pub(in crate::aggregations) fn merge(&mut self, other: Distinct) {
        match other.values {
            Hashes::Few(few) => few.into_iter().for_each(|encoded| {
                self.add_encoded(encoded);
            }),
            Hashes::Registers(theirs) => match &mut self.values {
                Hashes::Registers(mine) => mine
                    .iter_mut()
                    .zip(theirs)
                    .for_each(|(mine, theirs)| *mine = (*mine).max(theirs)),
                Hashes::Few(few) => {
                    let few = std::mem::take(few);
                    self.values = Hashes::Registers(theirs);
                    few.into_iter().for_each(|encoded| {
                        self.add_encoded(encoded);
                    });
                }
            },
        }
    }

    /// Returns the estimated number of distinct values.
    pub(in crate::aggregations) fn count(&self) -> u64 {
        match &self.values {
            Hashes::Few(few) => {
                let room = f64::from(1_u32 << SPARSE_BITS);
                (room * (room / (room - few.len() as f64)).ln()).round() as u64
            }
            Hashes::Registers(registers) => estimate(registers, self.precision).round() as u64,
        }
    }
}

fn raise(registers: &mut [u8], (index, run): (usize, u8)) {
    if let Some(register) = registers.get_mut(index) {
        *register = (*register).max(run);
    }
}

/// Ertl's estimate ("New cardinality estimation algorithms for HyperLogLog sketches", 2017,
/// algorithm 6).
fn estimate(registers: &[u8], precision: u8) -> f64 {
    let longest = 64 - usize::from(precision);
    let mut histogram = vec![0_u32; longest + 2];
    for register in registers {
        if let Some(count) = histogram.get_mut(usize::from(*register).min(longest + 1)) {
            *count += 1;
        }
    }
    let size = registers.len() as f64;
    let share = |at: usize| f64::from(histogram.get(at).copied().unwrap_or(0)) / size;
    let mut sum = size * tau(1.0 - share(longest + 1));
    for at in (1..=longest).rev() {
        sum = 0.5 * (sum + size * share(at));
    }
    sum += size * sigma(share(0));
    size * size / (2.0 * std::f64::consts::LN_2) / sum
}

fn sigma(share: f64) -> f64 {
    if share == 1.0 {
        return f64::INFINITY;
    }
    let mut x = share;
    let mut y = 1.0;
    let mut z = share;
    loop {
        x *= x;
        let before = z;
        z += x * y;
        y += y;
        if z == before {
            return z;
        }
    }
}

fn tau(share: f64) -> f64 {
    if share == 0.0 || share == 1.0 {
        return 0.0;
    }
    let mut x = share;
    let mut y = 1.0;
    let mut z = 1.0 - share;
    loop {
        x = x.sqrt();
        let before = z;
        y *= 0.5;
        z -= (1.0 - x) * (1.0 - x) * y;
        if z == before {
            return z / 3.0;
        }
    }
}

/// `cardinality` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct CardinalityAggregation {
    values: ValuesParams,
    precision: u8,
    hint: Option<String>,
}

impl CardinalityAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let threshold = params.long("precision_threshold")?;
        // The hint has no effect on the result.
        let hint = params.constant("execution_hint")?;
        params.value("rehash")?;
        if let Some(threshold) = threshold.filter(|threshold| *threshold < 0) {
            let reason = format!(
                "[precisionThreshold] must be greater than or equal to 0. Found [{threshold}] in [{name}]"
            );
            return Err(params.refused("precision_threshold", Error::illegal_argument(reason)));
        }
        params.finish()?;
        values.check_field()?;
        Ok(CardinalityAggregation {
            hint,
            values,
            precision: precision_of(threshold.unwrap_or(THRESHOLD_DEFAULT)),
        })
    }
}

impl Aggregation for CardinalityAggregation {
    fn takes_subs(&self) -> bool {
        false
    }

    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        if let Some(hint) = self
            .hint
            .as_deref()
            .filter(|hint| !["direct", "ordinals"].contains(hint))
        {
            return Err(Error::illegal_argument(format!(
                "Unknown execution_hint: [{hint}], expected any of [direct, ordinals]"
            )));
        }
        let field = self
            .values
            .resolve("cardinality", Accepts::Anything, building)?;
        let Some(field) = field else {
            return Ok(Box::new(super::Unmapped));
        };
        let keys =
            Keys::without_global_ordinals(field, building.query.now_millis, &building.memory)?;
        let memory = Arc::clone(&building.memory);
        Ok(Box::new(CardinalityCollector {
            shard: building.query.shard,
            segment: 0,
            keys,
            seen: None,
            plan: Rc::clone(&building.plan),
            found: Vec::new(),
            hashes: Vec::new(),
            precision: self.precision,
            memory,
        }))
    }

    fn finish(&self, partial: Partial, _subs: &Tree, _reducing: &Reducing) -> Result<Body> {
        let count = if let Partial::Distinct(distinct) = partial {
            distinct.count()
        } else {
            0
        };
        let fields = [("value".to_owned(), count.into())].into_iter().collect();
        Ok(Body::Metric(Metric {
            typed: "cardinality",
            fields,
            numbers: vec![("value".into(), count as f64)],
        }))
    }

    fn sorts(&self) -> Sorts {
        Sorts::Number
    }

    fn number(&self, partial: &Partial, name: &str) -> Option<f64> {
        match partial {
            _ if name != "value" => None,
            Partial::Distinct(distinct) => Some(distinct.count() as f64),
            _ => Some(0.0),
        }
    }
}

struct CardinalityCollector<'s> {
    shard: &'s ShardSearcher,
    /// The ordinal of the current segment.
    segment: usize,
    keys: Keys,
    /// The values of the current segment that are not yet in `found`.
    seen: Option<SeenValues<'s>>,
    plan: Rc<Plan>,
    found: Vec<BucketSketch>,
    /// Caches the hashes of keywords and IP addresses by code.
    hashes: Vec<Option<u64>>,
    precision: u8,
    memory: Arc<Memory>,
}

impl CardinalityCollector<'_> {
    fn bucket(&mut self, owning: u32) -> &mut BucketSketch {
        if self.found.len() <= owning as usize {
            self.found
                .resize_with(owning as usize + 1, BucketSketch::default);
        }
        &mut self.found[owning as usize]
    }

    fn add_seen_values(&mut self) -> Result<()> {
        let (Some(seen), precision, mut added) = (self.seen.take(), self.precision, 0) else {
            return Ok(());
        };
        seen.hash(|owning, hash| added += usize::from(self.bucket(owning).add(hash, precision)))?;
        self.memory.take(8 * added)
    }

    fn hash(&mut self, code: u64) -> u64 {
        if !self.keys.has_small_codes() {
            return self.keys.hash(code);
        }
        let at = code as usize;
        if self.hashes.len() <= at {
            self.hashes.resize((at + 1).next_power_of_two(), None);
        }
        if let Some(Some(known)) = self.hashes.get(at) {
            return *known;
        }
        let hash = self.keys.hash(code);
        if let Some(slot) = self.hashes.get_mut(at) {
            *slot = Some(hash);
        }
        hash
    }
}

impl Collector for CardinalityCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.add_seen_values()?;
        self.segment = leaf.ord as usize;
        if let Some(column) = self.keys.raw_column() {
            self.seen = SeenValues::open(
                SegmentContext::at(self.shard, leaf.ord),
                column,
                self.plan.matches.get(),
            )?;
        }
        self.keys.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if self.seen.as_mut().is_some_and(|seen| seen.mark(batch)) {
            return Ok(());
        }
        self.keys.read(batch)?;
        let buckets = batch.owning.highest() as usize + 1;
        if self.found.len() < buckets {
            self.memory.grow(&mut self.found, buckets)?;
        }
        let precision = self.precision;
        let mut last = None;
        let mut added = 0;
        for index in 0..self.keys.read.at.len() {
            let (Some(at), Some(code)) = (
                self.keys.read.at.get(index).copied(),
                self.keys.read.values.get(index).copied(),
            ) else {
                break;
            };
            let owning = batch.owning.of(at as usize);
            // Consecutive documents often have the same value.
            if last == Some((owning, code)) {
                continue;
            }
            last = Some((owning, code));
            let hash = self.hash(code);
            added += usize::from(self.bucket(owning).add(hash, precision));
        }
        budget::spend(added);
        self.memory.take(8 * added)
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        let leaf = Some(SegmentContext::at(self.shard, self.segment as u32))
            .filter(|leaf| docs == (0..leaf.segment.max_doc()));
        let (Some(leaf), Some(name)) = (leaf, self.keys.plain_column()) else {
            for start in docs.clone().step_by(BLOCK) {
                if self
                    .seen
                    .as_ref()
                    .is_some_and(|seen| seen.is_complete(owning))
                {
                    break;
                }
                self.collect_lists(start..docs.end.min(start + BLOCK as DocId), owning)?;
            }
            return Ok(());
        };
        let key = SketchOf {
            column: name.to_owned(),
            precision: self.precision,
        };
        let all = leaf
            .view
            .derived
            .get(key, Distinct::bytes, || -> Result<Distinct> {
                let mut all = Distinct::new(self.precision);
                self.keys.hash_all(leaf, &mut |hash| {
                    all.add(hash);
                })?;
                Ok(all)
            })?;
        let precision = self.precision;
        let mut merged = self.bucket(owning).take(precision);
        merged.merge(Distinct::clone(&all));
        *self.bucket(owning) = BucketSketch::Full(merged);
        Ok(())
    }

    fn ignores_other_buckets(&self) -> bool {
        true
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn metric(&mut self, _name: &str) -> Result<Option<ByBucket<'_>>> {
        self.add_seen_values()?;
        let found = &self.found;
        Ok(Some(Box::new(move |owning: u32| {
            found.get(owning as usize).map_or(0, BucketSketch::count) as f64
        })))
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.add_seen_values()?;
        let found = self.found.get_mut(owning as usize);
        let precision = self.precision;
        Ok(Partial::Distinct(found.map_or_else(
            || Distinct::new(precision),
            |sketch| sketch.take(precision),
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::hash::mix64;

    fn of(range: Range<u64>) -> Distinct {
        let mut distinct = Distinct::new(precision_of(THRESHOLD_DEFAULT));
        range.for_each(|value| {
            distinct.add(mix64(value));
        });
        distinct
    }

    #[test]
    fn low_cardinalities_are_exact_and_high_ones_estimated() {
        for count in [0, 1, 100, 3_000] {
            assert_eq!(of(0..count).count(), count);
        }
        for count in [5_000, 20_000, 70_000, 1_000_000] {
            let error = of(0..count).count() as f64 / count as f64 - 1.0;
            assert!(error.abs() < 0.03, "{count}: {error}");
        }
    }

    #[test]
    fn sets_merge_in_any_order() {
        for (first, second) in [
            (0..100, 50..200),
            (0..100, 0..10_000),
            (0..9_000, 5_000..20_000),
        ] {
            let mut a = of(first.clone());
            let mut b = of(second.clone());
            a.merge(of(second.clone()));
            b.merge(of(first.clone()));
            assert_eq!(a.count(), b.count());
            assert_eq!(a.count(), of(first.start..second.end).count());
        }
    }
}
