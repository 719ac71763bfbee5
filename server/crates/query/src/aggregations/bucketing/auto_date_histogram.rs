//! `auto_date_histogram`: a date histogram that chooses its interval to stay within a target number
//! of buckets.
//!
//! A shard starts with the finest rounding and switches to coarser ones when its buckets become too
//! many or span too much time. Buckets of finer roundings are merged only when the shard builds its
//! result.

use super::fill::fill;
use super::histogram::finish_buckets;
use super::parameter_checks::whole;
use crate::aggregations::answer::{Body, DateKeys};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Collector, CollectorContext, each_stretch};
use crate::aggregations::date_intervals::DateIntervals;
use crate::aggregations::format::Format;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::{Order, by_key};
use crate::aggregations::partial::{Bucket, Buckets, Key, Partial};
use crate::aggregations::reading::{Longs, Read, whole_column};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use jiff::tz::TimeZone;
use std::collections::BTreeSet;
use std::ops::Range;
use tandem_common::json::Params;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::{DateInterval, DateRounding, parse_zone};
use tantivy::DocId;

/// The default target number of buckets.
const BUCKETS_DEFAULT: usize = 10;

/// A unit of time with the multiples of it that an interval may have.
#[derive(Clone, Copy, Debug)]
struct Unit {
    name: &'static str,
    short: &'static str,
    interval: DateInterval,
    /// The approximate duration.
    millis: i64,
    steps: &'static [usize],
}

const SECOND: i64 = 1_000;
const DAY: i64 = 86_400 * SECOND;

const UNITS: [Unit; 6] = [
    Unit {
        name: "second",
        short: "s",
        interval: DateInterval::Second,
        millis: SECOND,
        steps: &[1, 5, 10, 30],
    },
    Unit {
        name: "minute",
        short: "m",
        interval: DateInterval::Minute,
        millis: 60 * SECOND,
        steps: &[1, 5, 10, 30],
    },
    Unit {
        name: "hour",
        short: "h",
        interval: DateInterval::Hour,
        millis: 3_600 * SECOND,
        steps: &[1, 3, 12],
    },
    Unit {
        name: "day",
        short: "d",
        interval: DateInterval::Day,
        millis: DAY,
        steps: &[1, 7],
    },
    Unit {
        name: "month",
        short: "M",
        interval: DateInterval::Month,
        millis: 30 * DAY,
        steps: &[1, 3],
    },
    Unit {
        name: "year",
        short: "y",
        interval: DateInterval::Year,
        millis: 365 * DAY,
        steps: &[1, 5, 10, 20, 50, 100],
    },
];

impl Unit {
    fn longest_step(&self) -> usize {
        self.steps.last().copied().unwrap_or(1)
    }
}

/// `auto_date_histogram` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct AutoDateHistogramAggregation {
    values: ValuesParams,
    buckets: usize,
    /// The units that may be chosen, the finest first.
    units: Vec<(Unit, DateRounding)>,
}

impl AutoDateHistogramAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let buckets = whole(&params, "buckets", |count| {
            (count <= 0).then(|| format!("buckets must be greater than 0 for [{name}]"))
        })?;
        let finest = match params.text_or_null("minimum_interval")? {
            None => 0,
            Some(wanted) => UNITS.iter().position(|unit| unit.name == wanted).ok_or_else(|| {
                let reason = "minimum_interval must be one of [[hour, year, minute, day, month, second]]";
                params.refused("minimum_interval", Error::illegal_argument(reason))
            })?,
        };
        let zone = match &values.zone {
            Some(zone) => parse_zone(zone).map_err(|cause| params.refused("time_zone", cause))?,
            None => TimeZone::UTC,
        };
        params.finish()?;
        values.check_field()?;
        let units = UNITS
            .iter()
            .skip(finest)
            .map(|unit| (*unit, DateRounding::new(unit.interval, zone.clone(), 0)));
        let buckets = buckets
            .and_then(|count| usize::try_from(count).ok())
            .unwrap_or(BUCKETS_DEFAULT);
        Ok(AutoDateHistogramAggregation {
            values,
            buckets,
            units: units.collect(),
        })
    }

    fn last(&self) -> usize {
        self.units.len().saturating_sub(1)
    }

    /// Returns the maximum number of buckets of this unit that its longest step can merge down to
    /// the target count.
    fn buckets_max(&self, level: usize) -> usize {
        self.units.get(level).map_or(usize::MAX, |(unit, _)| {
            self.buckets.saturating_mul(unit.longest_step())
        })
    }

    fn round(&self, level: usize, millis: i64) -> i64 {
        self.units
            .get(level)
            .map_or(millis, |(_, rounding)| rounding.round(millis))
    }

    fn next(&self, level: usize, start: i64) -> i64 {
        self.units
            .get(level)
            .map_or(i64::MAX, |(_, rounding)| rounding.next(start))
    }

    /// Whether buckets from `first` to `last` span too much time for a unit.
    fn is_too_far(&self, level: usize, first: i64, last: i64) -> bool {
        let longest = |(unit, _): &(Unit, DateRounding)| {
            unit.millis.saturating_mul(self.buckets_max(level) as i64)
        };
        self.units
            .get(level)
            .is_some_and(|unit| last.saturating_sub(first) > longest(unit))
    }

    /// Rounds buckets, sorted by key, to a unit and merges those with equal keys.
    fn coarsen(&self, list: &mut Vec<Bucket>, level: usize, subs: &Tree) -> Result<()> {
        let mut joined: Vec<Bucket> = Vec::with_capacity(list.len());
        for mut bucket in std::mem::take(list) {
            if let Key::Long(start) = &mut bucket.key {
                *start = self.round(level, *start);
            }
            match joined.last_mut().filter(|last| last.key == bucket.key) {
                Some(last) => join(last, bucket, subs)?,
                None => joined.push(bucket),
            }
        }
        *list = joined;
        Ok(())
    }

    /// Returns the finest level from `level` on at which the buckets from `first` to `last`,
    /// including empty ones, fit `buckets_max`.
    fn fitting(&self, level: usize, first: i64, last: i64) -> usize {
        if level >= self.last() {
            return level;
        }
        let is_enough = |(at, (unit, _)): &(usize, &(Unit, DateRounding))| {
            (last.saturating_sub(first) / unit.millis)
                < i64::try_from(self.buckets_max(*at)).unwrap_or(i64::MAX)
        };
        // Estimate first: counting one-second buckets one by one is slow.
        let estimate = self
            .units
            .iter()
            .enumerate()
            .skip(level + 1)
            .find(is_enough)
            .map_or(level, |(at, _)| at - 1);
        let fits = |level: &usize| {
            let starts =
                std::iter::successors(Some(first), |start| Some(self.next(*level, *start)));
            starts
                .take(self.buckets_max(*level).saturating_add(1))
                .take_while(|start| *start < last)
                .count()
                <= self.buckets_max(*level)
        };
        (estimate..self.last())
            .find(fits)
            .unwrap_or_else(|| self.last())
    }

    /// Switches to coarser units until the bucket count fits `buckets_max`.
    fn reduce(&self, list: &mut Vec<Bucket>, level: &mut usize, subs: &Tree) -> Result<()> {
        while list.len() > self.buckets_max(*level) && *level < self.last() {
            *level += 1;
            self.coarsen(list, *level, subs)?;
        }
        Ok(())
    }
}

/// Merges the bucket `other` into `into`.
fn join(into: &mut Bucket, other: Bucket, subs: &Tree) -> Result<()> {
    into.doc_count += other.doc_count;
    subs.merge(&mut into.subs, other.subs)
}

/// Returns the rounding level of a partial result, which is stored in the `bounds` field.
fn level_of(buckets: &Buckets) -> usize {
    let level = buckets.bounds.first().copied().flatten();
    level
        .and_then(|level| usize::try_from(level).ok())
        .unwrap_or_default()
}

impl Aggregation for AutoDateHistogramAggregation {
    fn histogram_min_doc_count(&self) -> Option<u64> {
        Some(0)
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        // The longest step of any unit but the coarsest.
        let steps = self
            .units
            .iter()
            .rev()
            .skip(1)
            .map(|(unit, _)| unit.longest_step())
            .max()
            .unwrap_or(1);
        let limit = building.memory.buckets_max() / steps;
        if self.buckets > limit {
            return Err(Error::illegal_argument(format!(
                "buckets must be less than {limit}"
            )));
        }
        let field = self
            .values
            .resolve("auto_date_histogram", Accepts::Numbers, building)?;
        let Some(field) = field else {
            return Ok(Box::new(Unmapped));
        };
        Ok(Box::new(AutoDateHistogramCollector {
            asked: self,
            shard: building.query.shard,
            leaf: None,
            tree: subs,
            subs: Subs::new(subs, building)?,
            format: field.format.clone(),
            values: Longs::new(field, building.query.now_millis)?,
            table: BucketTable::new(&building.memory),
            intervals: self
                .units
                .iter()
                .map(|(_, rounding)| DateIntervals::new(rounding))
                .collect(),
            keys: Read::default(),
            spans: Vec::new(),
        }))
    }

    fn merge(&self, into: &mut Partial, mut other: Partial, subs: &Tree) -> Result<()> {
        if let (Partial::Buckets(buckets), Partial::Buckets(others)) = (&mut *into, &mut other) {
            let level = level_of(buckets).max(level_of(others));
            for either in [buckets, others] {
                self.coarsen(&mut either.list, level, subs)?;
                either.bounds = vec![Some(level as i64)];
            }
        }
        into.merge(other, subs)
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        let mut level = level_of(&buckets);
        let mut step = 1;
        let mut list = std::mem::take(&mut buckets.list);
        self.reduce(&mut list, &mut level, subs)?;
        if let (Some(Key::Long(first)), Some(Key::Long(last))) = (
            list.first().map(|first| &first.key),
            list.last().map(|last| &last.key),
        ) {
            level = self.fitting(level, *first, *last);
            self.coarsen(&mut list, level, subs)?;
            let next = |key: &Key| {
                if let Key::Long(start) = key {
                    Key::Long(self.next(level, *start))
                } else {
                    key.clone()
                }
            };
            list = fill(list, (None, None), next, subs, reducing)?;
            self.reduce(&mut list, &mut level, subs)?;
        }
        if list.len() > self.buckets {
            let steps = self
                .units
                .get(level)
                .map_or(&[][..], |(unit, _)| unit.steps);
            if let Some(fitting) = steps
                .iter()
                .find(|step| list.len().div_ceil(**step) <= self.buckets)
            {
                step = *fitting;
                let mut joined: Vec<Bucket> = Vec::with_capacity(self.buckets);
                for (at, bucket) in list.into_iter().enumerate() {
                    match joined.last_mut() {
                        Some(last) if at % step != 0 => join(last, bucket, subs)?,
                        _ => joined.push(bucket),
                    }
                }
                list = joined;
            }
        }
        buckets.list = list;
        let format = buckets.format.clone();
        let mut body = finish_buckets(
            buckets,
            ("auto_date_histogram", false),
            &Order::key_asc(),
            subs,
            reducing,
        )?;
        if let Body::Buckets(shown) = &mut body {
            shown.dates = self.units.get(level).map(|(_, rounding)| {
                Box::new(DateKeys {
                    rounding: rounding.clone(),
                    step,
                    format,
                })
            });
            let short = self.units.get(level).map_or("s", |(unit, _)| unit.short);
            shown
                .fields
                .insert("interval".to_owned(), format!("{step}{short}").into());
        }
        Ok(body)
    }
}

/// The current rounding of an owning bucket.
struct Span {
    level: usize,
    /// The bucket keys, rounded at `level`.
    starts: BTreeSet<i64>,
    first: i64,
    last: i64,
}

impl Default for Span {
    fn default() -> Self {
        Span {
            level: 0,
            starts: BTreeSet::new(),
            first: i64::MAX,
            last: i64::MIN,
        }
    }
}

struct AutoDateHistogramCollector<'s> {
    asked: &'s AutoDateHistogramAggregation,
    shard: &'s ShardSearcher,
    leaf: Option<SegmentContext<'s>>,
    tree: &'s Tree,
    subs: Subs<'s>,
    format: Format,
    values: Longs,
    table: BucketTable,
    /// Indexed by level.
    intervals: Vec<DateIntervals>,
    /// The keys of a batch. Each has the number of an interval, and its level in the lowest
    /// `LEVEL_BITS`.
    keys: Read<u64>,
    /// Indexed by owning bucket ordinal.
    spans: Vec<Span>,
}

const LEVEL_BITS: u32 = 3;
/// Up to this many owning buckets are asked whether a block is within one interval.
const OWNING_PER_BLOCK_MAX: u32 = u32::BITS;

fn key_of(level: usize, number: u32) -> u64 {
    u64::from(number) << LEVEL_BITS | level as u64
}

impl Span {
    /// Adds a bucket that begins at `start`, and coarsens the rounding as needed.
    fn add(&mut self, asked: &AutoDateHistogramAggregation, start: i64) {
        if !self.starts.insert(start) {
            return;
        }
        (self.first, self.last) = (self.first.min(start), self.last.max(start));
        while self.level < asked.last()
            && (self.starts.len() > asked.buckets_max(self.level)
                || asked.is_too_far(self.level, self.first, self.last))
        {
            self.level += 1;
            self.starts = self
                .starts
                .iter()
                .map(|start| asked.round(self.level, *start))
                .collect();
        }
    }
}

impl AutoDateHistogramCollector<'_> {
    fn start_of(&self, key: u64) -> i64 {
        self.intervals[key as usize % (1 << LEVEL_BITS)].start(key >> LEVEL_BITS)
    }

    fn level(&self, owning: u32) -> usize {
        self.spans.get(owning as usize).map_or(0, |span| span.level)
    }

    /// Returns the key of a date, first coarsening the owning bucket's rounding if a new bucket
    /// requires it.
    #[inline]
    fn key(&mut self, owning: u32, millis: i64) -> u64 {
        let level = self.level(owning);
        let key = key_of(level, self.intervals[level].number(millis));
        if self.table.has(owning, key) {
            key
        } else {
            self.new_key(owning, millis, key)
        }
    }

    fn new_key(&mut self, owning: u32, millis: i64, key: u64) -> u64 {
        let start = self.start_of(key);
        self.spans
            .resize_with(self.spans.len().max(owning as usize + 1), Span::default);
        self.spans[owning as usize].add(self.asked, start);
        let level = self.level(owning);
        key_of(level, self.intervals[level].number(millis))
    }

    /// Counts a whole segment from its cached counts. Returns whether it could.
    fn count_segment(&mut self, docs: &Range<DocId>, owning: u32) -> Result<bool> {
        let leaf = self.leaf.filter(|leaf| {
            self.subs.is_empty() && whole_column(self.values.field(), *leaf, docs).is_some()
        });
        let Some((leaf, (first, last))) = leaf.zip(self.values.bounds()) else {
            return Ok(false);
        };
        // The first and the last date settle the rounding, or nearly.
        self.key(owning, first);
        self.key(owning, last);
        let Some(counts) =
            self.intervals[self.level(owning)].of_segment(&mut self.values, leaf, docs)?
        else {
            return Ok(false);
        };
        for (start, documents) in counts.iter() {
            let key = self.key(owning, *start);
            self.table.count_key(owning, key, *documents)?;
        }
        Ok(true)
    }

    /// Returns the key of all documents of a block, if its bounds prove that they have the same,
    /// and its bucket exists.
    fn key_of_block(&mut self, owning: u32, block: usize) -> Option<u64> {
        let level = self.level(owning);
        let key = key_of(
            level,
            self.intervals[level].number_of_both(self.values.block_bounds(block)?)?,
        );
        self.table.has(owning, key).then_some(key)
    }
}

impl Collector for AutoDateHistogramCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.leaf = Some(SegmentContext::at(self.shard, leaf.ord));
        self.values.open(leaf)?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if let Some(block) = batch.block()
            && batch.owning.highest() < OWNING_PER_BLOCK_MAX
        {
            let mut owners = 0_u32;
            let mut keys = Vec::new();
            (0..batch.docs.len()).for_each(|at| owners |= 1_u32.wrapping_shl(batch.owning.of(at)));
            keys.extend(
                (0..OWNING_PER_BLOCK_MAX)
                    .filter(|owning| owners >> owning & 1 == 1)
                    .map(|owning| self.key_of_block(owning, block)),
            );
            keys.dedup();
            if let [Some(key)] = keys[..] {
                return self.table.collect_together(batch, key, &mut self.subs);
            }
        }
        self.values.read(batch)?;
        let read = std::mem::take(&mut self.values.read);
        let mut keys = std::mem::take(&mut self.keys);
        keys.at.clone_from(&read.at);
        keys.values.clear();
        keys.values.extend(
            read.at
                .iter()
                .zip(&read.values)
                .map(|(at, millis)| self.key(batch.owning.of(*at as usize), *millis)),
        );
        // Several values of a document in one interval count once.
        keys.dedup_each();
        self.table.collect_all(batch, &keys, &mut self.subs)?;
        (self.values.read, self.keys) = (read, keys);
        Ok(())
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        if self.count_segment(&docs, owning)? {
            return Ok(());
        }
        // A block without a key is a stretch of its own, because it may change the rounding.
        each_stretch(
            self,
            docs,
            |this, block| this.key_of_block(owning, block).ok_or(block),
            |this, docs, key| match key {
                Ok(key) => this.table.collect_run(docs, (owning, key), &mut this.subs),
                Err(_) => this.collect_lists(docs, owning),
            },
        )
    }

    fn is_sliceable(&self) -> bool {
        self.subs.are_sliceable()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self.table.take(owning);
        let mut list = Vec::with_capacity(found.len());
        for (key, ordinal, count) in found {
            list.push(
                self.subs
                    .bucket(Key::Long(self.start_of(key)), (ordinal, count))?,
            );
        }
        by_key(&mut list);
        let level = self.level(owning);
        self.asked.coarsen(&mut list, level, self.tree)?;
        Ok(Partial::Buckets(Buckets {
            list,
            format: self.format.clone(),
            bounds: vec![Some(level as i64)],
            ..Buckets::default()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::aggregations::Limits;
    use tandem_common::json::parse_tree;

    fn parse_aggregation(json: &str) -> AutoDateHistogramAggregation {
        AutoDateHistogramAggregation::read(
            "t",
            Params::new(
                "t",
                "auto_date_histogram",
                &parse_tree(json.as_bytes()).unwrap(),
            ),
        )
        .unwrap()
    }

    #[test]
    fn the_finest_interval_within_the_bucket_target_is_chosen() {
        let at = |text: &str| text.parse::<jiff::Timestamp>().unwrap().as_millisecond();
        let morning = at("2024-01-01T10:00:00Z");
        let noon = at("2024-01-01T12:20:00Z");
        for (buckets, moments, level, interval, count) in [
            (5, [morning, noon], 1, "30m", 5),
            (3, [morning, noon], 2, "1h", 3),
            (20, [morning, morning + 30_000], 0, "5s", 7),
            (10, [morning, at("2024-03-15T00:00:00Z")], 4, "1M", 3),
            (10, [morning, at("2026-05-05T00:00:00Z")], 4, "3M", 10),
            (1, [morning, at("2026-05-05T00:00:00Z")], 5, "5y", 1),
        ] {
            let asked = parse_aggregation(&format!(r#"{{"field":"day","buckets":{buckets}}}"#));
            let key = |millis: &i64| Bucket {
                key: Key::Long(asked.round(level, *millis)),
                doc_count: 1,
                known_error: 0,
                subs: Vec::new(),
            };
            let list = moments.iter().map(key).collect();
            let partial = Partial::Buckets(Buckets {
                list,
                bounds: vec![Some(level as i64)],
                ..Buckets::default()
            });
            let body = asked
                .finish(
                    partial,
                    &Tree::default(),
                    &Reducing::new(Limits::without_memory_limit()),
                )
                .unwrap();
            let Body::Buckets(shown) = body else {
                panic!("no buckets")
            };
            assert_eq!(
                (shown.fields["interval"].as_str(), shown.rows.len()),
                (Some(interval), count)
            );
        }
    }
}
