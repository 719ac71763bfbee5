//! `date_histogram`: buckets dates by calendar or fixed intervals, in a time zone.

use super::composite::offset_millis;
use super::fill::{Bounds, fill, outside};
use super::histogram::{finish_buckets, min_doc_count};
use super::range_histogram::{Intervals, Ranges};
use crate::aggregations::answer::{Body, DateKeys};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Collector, CollectorContext, Owning, each_stretch};
use crate::aggregations::date_intervals::DateIntervals;
use crate::aggregations::format::Format;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::{Order, by_key};
use crate::aggregations::partial::{Buckets, Key, Partial};
use crate::aggregations::reading::{Longs, Read};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesField, ValuesParams};
use crate::filter::SegmentContext;
use jiff::tz::TimeZone;
use std::ops::Range;
use tandem_common::json::{Params, text_of};
use tandem_common::{Error, Result, units};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::{DateInterval, DateRounding, parse_zone, plain_integer};
use tantivy::DocId;

/// `date_histogram` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct DateHistogramAggregation {
    values: ValuesParams,
    name: String,
    rounding: std::result::Result<DateRounding, String>,
    min_doc_count: u64,
    extended: Option<Bounds>,
    hard: Option<Bounds>,
    order: Order,
    keyed: bool,
}

/// The names of the calendar intervals.
const CALENDAR: [(&[&str], DateInterval); 8] = [
    (&["second", "1s"], DateInterval::Second),
    (&["minute", "1m"], DateInterval::Minute),
    (&["hour", "1h"], DateInterval::Hour),
    (&["day", "1d"], DateInterval::Day),
    (&["week", "1w"], DateInterval::Week),
    (&["month", "1M"], DateInterval::Month),
    (&["quarter", "1q"], DateInterval::Quarter),
    (&["year", "1y"], DateInterval::Year),
];

pub(in crate::aggregations) fn calendar_interval(text: &str) -> Option<DateInterval> {
    CALENDAR
        .iter()
        .find(|(names, _)| names.contains(&text))
        .map(|(_, interval)| *interval)
}

/// An interval, or the error message that each shard fails with.
pub(super) type Interval = std::result::Result<DateInterval, String>;

const NO_INTERVAL: &str = "Invalid interval specified, must be non-null and non-empty";
const NO_TIME: &str = "Zero or negative time interval not supported";

/// Parses `calendar_interval`, `fixed_interval` or `interval`.
///
/// # Errors
/// An invalid interval, or more than one of these parameters.
pub(super) fn read_interval(params: &Params<'_>) -> Result<Interval> {
    let calendar = params.text("calendar_interval")?;
    let fixed = params.text("fixed_interval")?;
    let either = params
        .text_or_number("interval")?
        .map(|text| plain_integer(&text).into_owned());
    let mut given = Vec::new();
    for field in params.node.fields() {
        given.extend(
            ["calendar_interval", "fixed_interval", "interval"]
                .into_iter()
                .find(|key| field.as_ref().is_ok_and(|(name, _)| name == key)),
        );
    }
    if let [first, second, ..] = given.as_slice() {
        let reason = format!("Cannot use [{second}] with [{first}] configuration option.");
        return Err(params.refused(second, Error::illegal_argument(reason)));
    }
    let fixed_of = |text: &str, setting: &str| -> Result<Interval> {
        if text.starts_with('-') {
            return Ok(Err(NO_TIME.to_owned()));
        }
        let millis = units::parse_time(text, setting)?.map_or(0, |time| {
            i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
        });
        Ok(if millis > 0 {
            Ok(DateInterval::Fixed(millis))
        } else {
            Err(NO_TIME.to_owned())
        })
    };
    match (calendar, fixed, either) {
        (Some(text), ..) => {
            let reason = match text.as_str() {
                "" => "[interval] must not be null: [date_histogram]".to_owned(),
                text => format!(
                    "The supplied interval [{text}] could not be parsed as a calendar interval."
                ),
            };
            calendar_interval(&text)
                .map(Ok)
                .ok_or_else(|| params.refused("calendar_interval", Error::illegal_argument(reason)))
        }
        (_, Some(text), _) => fixed_of(&text, "date_histogram.fixedInterval")
            .map_err(|cause| params.refused("fixed_interval", cause)),
        (_, _, Some(text)) => match calendar_interval(&text) {
            Some(interval) => Ok(Ok(interval)),
            None => {
                let millis = if text.bytes().all(|byte| byte.is_ascii_digit()) {
                    "ms"
                } else {
                    ""
                };
                let read = fixed_of(&format!("{text}{millis}"), "date_histogram.interval");
                Ok(read.unwrap_or_else(|_| Err(format!("Unable to parse interval [{text}]"))))
            }
        },
        _ => Ok(Err(NO_INTERVAL.to_owned())),
    }
}

fn read_offset(params: &Params<'_>) -> Result<i64> {
    let Some(node) = params.get("offset")? else {
        return Ok(0);
    };
    offset_millis(&text_of(node)?).map_err(|cause| params.failed("offset", node, cause))
}

impl DateHistogramAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let interval = read_interval(&params)?;
        let offset = read_offset(&params)?;
        let zone = match &values.zone {
            Some(zone) => parse_zone(zone).map_err(|cause| params.refused("time_zone", cause))?,
            None => TimeZone::UTC,
        };
        let min_doc_count = min_doc_count(name, &params)?;
        let extended = Bounds::read(&params, "extended_bounds")?;
        let hard = Bounds::read(&params, "hard_bounds")?;
        let order = Order::read(&params)?.unwrap_or_else(Order::key_asc);
        let keyed = params.flag("keyed")?.unwrap_or(false);
        params.finish()?;
        values.check_field()?;
        let rounding = interval.map(|interval| DateRounding::new(interval, zone, offset));
        Ok(DateHistogramAggregation {
            name: name.to_owned(),
            values,
            rounding,
            min_doc_count,
            extended,
            hard,
            order,
            keyed,
        })
    }

    /// Converts bounds to epoch milliseconds. They are not yet rounded to the interval.
    fn resolve(
        &self,
        bounds: &Option<Bounds>,
        field: &ValuesField,
        now_millis: i64,
    ) -> Result<(Option<i64>, Option<i64>)> {
        let Some(bounds) = bounds else {
            return Ok((None, None));
        };
        let read = |value: &Option<serde_json::Value>| {
            let number = |value| {
                field
                    .number_of(value, now_millis, self.values.zone.as_deref())
                    .map(|millis| millis as i64)
            };
            value.as_ref().map(number).transpose()
        };
        Ok((read(&bounds.min)?, read(&bounds.max)?))
    }
}

/// A lower and an upper bound in milliseconds.
type Ends = (Option<i64>, Option<i64>);

impl DateHistogramAggregation {
    /// Resolves and validates `extended_bounds` and `hard_bounds`.
    fn bounds(&self, field: &ValuesField, now_millis: i64) -> Result<(Ends, Ends)> {
        let extended = self.resolve(&self.extended, field, now_millis)?;
        let hard = self.resolve(&self.hard, field, now_millis)?;
        for (kind, bounds) in [("extended_bounds", extended), ("hard_bounds", hard)] {
            if let (Some(min), Some(max)) = bounds
                && min > max
            {
                let reason = format!(
                    "[{kind}.min][{min}] cannot be greater than [{kind}.max][{max}] for histogram aggregation [{}]",
                    self.name
                );
                return Err(Error::illegal_argument(reason));
            }
        }
        let is_outside = extended
            .0
            .zip(hard.0)
            .is_some_and(|(min, least)| min < least)
            || extended
                .1
                .zip(hard.1)
                .is_some_and(|(max, greatest)| max > greatest);
        match (&self.extended, &self.hard) {
            (Some(extended), Some(hard)) if is_outside => Err(outside(hard, extended)),
            _ => Ok((extended, hard)),
        }
    }
}

impl Aggregation for DateHistogramAggregation {
    fn histogram_min_doc_count(&self) -> Option<u64> {
        Some(self.min_doc_count)
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let rounding = self.rounding.as_ref().map_err(Error::illegal_argument)?;
        self.order.check(subs)?;
        let now_millis = building.query.now_millis;
        if let Some(ranges) = Ranges::find(&self.values, &building.query)? {
            let (min, max) = self.resolve(&self.extended, &ranges.field, now_millis)?;
            let hard = self.resolve(&self.hard, &ranges.field, now_millis)?;
            return ranges.collector(
                Intervals::Dates { rounding, hard },
                vec![min, max],
                subs,
                building,
            );
        }
        let field = self
            .values
            .resolve("date_histogram", Accepts::Numbers, building)?;
        let field = match field {
            Some(field) => field,
            // `extended_bounds` yields empty buckets even for an unmapped field.
            None if self.extended.is_some() => self.values.absent(true)?,
            None => return Ok(Box::new(Unmapped)),
        };
        let (extended, hard) = self.bounds(&field, now_millis)?;
        let hard = (
            hard.0.map(|min| rounding.round(min)),
            hard.1.map(|max| rounding.round(max)),
        );
        Ok(Box::new(DateHistogramCollector {
            shard: building.query.shard,
            leaf: None,
            intervals: DateIntervals::new(rounding),
            subs: Subs::new(subs, building)?,
            format: field.format.clone(),
            values: Longs::new(field, now_millis)?,
            table: BucketTable::limited(building, self.min_doc_count),
            keys: Read::default(),
            extended,
            hard,
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        if let (0, Ok(rounding)) = (self.min_doc_count, &self.rounding) {
            let next = |key: &Key| match key {
                Key::Long(start) => Key::Long(rounding.next(*start)),
                other => other.clone(),
            };
            // The shards parsed the bounds, using the field's format.
            let end = |at: usize| {
                buckets
                    .bounds
                    .get(at)
                    .copied()
                    .flatten()
                    .map(|millis| Key::Long(rounding.round(millis)))
            };
            let ends = (end(0), end(1));
            buckets.list = fill(buckets.list, ends, next, subs, reducing)?;
        } else {
            buckets
                .list
                .retain(|bucket| bucket.doc_count >= self.min_doc_count);
        }
        let dates = self.rounding.clone().ok().map(|rounding| {
            Box::new(DateKeys {
                rounding,
                step: 1,
                format: buckets.format.clone(),
            })
        });
        let mut body = finish_buckets(
            buckets,
            ("date_histogram", self.keyed),
            &self.order,
            subs,
            reducing,
        )?;
        if let Body::Buckets(shown) = &mut body {
            shown.dates = dates;
        }
        Ok(body)
    }
}

struct DateHistogramCollector<'s> {
    shard: &'s ShardSearcher,
    leaf: Option<SegmentContext<'s>>,
    intervals: DateIntervals,
    subs: Subs<'s>,
    format: Format,
    values: Longs,
    /// The numbers of the intervals of a batch.
    keys: Read<u64>,
    table: BucketTable,
    extended: Ends,
    hard: Ends,
}

/// Whether the interval that begins at `start` is within the hard bounds.
fn is_within(hard: Ends, start: i64) -> bool {
    hard.0.is_none_or(|min| start >= min) && hard.1.is_none_or(|max| start < max)
}

impl DateHistogramCollector<'_> {
    fn count(&mut self, owning: u32, interval: u64, documents: u64) -> Result<()> {
        if is_within(self.hard, self.intervals.start(interval)) {
            self.table.count_key(owning, interval, documents)?;
        }
        Ok(())
    }

    /// Returns the interval that contains all documents of a block, if the block's bounds prove
    /// that there is one and it is collected.
    fn interval_of_block(&mut self, block: usize) -> Option<u64> {
        let number = self
            .intervals
            .number_of_both(self.values.block_bounds(block)?)?
            .into();
        is_within(self.hard, self.intervals.start(number)).then_some(number)
    }
}

impl Collector for DateHistogramCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.leaf = Some(SegmentContext::at(self.shard, leaf.ord));
        self.values.open(leaf)?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if let Some(interval) = batch
            .block()
            .and_then(|block| self.interval_of_block(block))
        {
            return self.table.collect_together(batch, interval, &mut self.subs);
        }
        self.values.read(batch)?;
        if let (Owning::One(owning), true) = (
            batch.owning,
            self.subs.is_empty() && batch.weights.is_empty(),
        ) && let Some(bounds) = batch
            .block()
            .and_then(|block| self.values.block_bounds(block))
            && let Some(counts) = self.intervals.count(&self.values.read.values, bounds)
        {
            return counts
                .into_iter()
                .try_for_each(|(number, documents)| self.count(owning, number.into(), documents));
        }
        self.keys.take_over(&mut self.values.read, |millis| {
            self.intervals.number(millis).into()
        });
        self.keys.dedup_each();
        if self.hard != (None, None) {
            self.keys
                .retain(|number| is_within(self.hard, self.intervals.start(number)));
        }
        self.table.collect_all(batch, &self.keys, &mut self.subs)
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        if self.subs.is_empty()
            && let Some(leaf) = self.leaf
            && let Some(counts) = self.intervals.of_segment(&mut self.values, leaf, &docs)?
        {
            return counts.iter().try_for_each(|(start, documents)| {
                let interval = self.intervals.number_of_start(*start).into();
                self.count(owning, interval, *documents)
            });
        }
        each_stretch(
            self,
            docs,
            Self::interval_of_block,
            |this, docs, interval| match interval {
                Some(interval) => this
                    .table
                    .collect_run(docs, (owning, interval), &mut this.subs),
                None => this.collect_lists(docs, owning),
            },
        )
    }

    fn is_sliceable(&self) -> bool {
        self.subs.are_sliceable()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self.table.take(owning);
        let mut list = Vec::with_capacity(found.len());
        for (number, ordinal, count) in found {
            list.push(
                self.subs
                    .bucket(Key::Long(self.intervals.start(number)), (ordinal, count))?,
            );
        }
        by_key(&mut list);
        let bounds = vec![self.extended.0, self.extended.1];
        Ok(Partial::Buckets(Buckets {
            list,
            format: self.format.clone(),
            bounds,
            ..Buckets::default()
        }))
    }
}
