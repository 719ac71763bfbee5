//! `date_histogram`: buckets dates by calendar or fixed intervals, in a time zone.

use super::composite::offset_millis;
use super::fill::{Bounds, fill, outside};
use super::histogram::{finish_buckets, min_doc_count};
use super::range_histogram::{Intervals, Ranges};
use crate::aggregations::answer::{Body, DateKeys};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext, Owning, Subs};
use crate::aggregations::format::Format;
use crate::aggregations::keys::code_of_long;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::{Order, by_key};
use crate::aggregations::partial::{Buckets, Key, Partial};
use crate::aggregations::reading::{Longs, has_repeats};
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesField, ValuesParams};
use crate::filter::SegmentContext;
use crate::matches::BLOCK;
use jiff::tz::TimeZone;
use std::ops::Range;
use tandem_common::json::{Params, text_of};
use tandem_common::{Error, Result, units};
use tandem_mapping::field_types::{DateInterval, DateRounding, parse_zone};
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

/// A batch that spans at most this many intervals is counted with one pass per interval.
const INTERVALS_MAX: i64 = 16;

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
    CALENDAR.iter().find(|(names, _)| names.contains(&text)).map(|(_, interval)| *interval)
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
    let either = params.text_or_number("interval")?;
    let mut given = Vec::new();
    for field in params.node.fields() {
        given.extend(
            ["calendar_interval", "fixed_interval", "interval"].into_iter().find(|key| field.as_ref().is_ok_and(|(name, _)| name == key)),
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
        let millis = units::parse_time(text, setting)?.map_or(0, |time| i64::try_from(time.as_millis()).unwrap_or(i64::MAX));
        Ok(if millis > 0 { Ok(DateInterval::Fixed(millis)) } else { Err(NO_TIME.to_owned()) })
    };
    match (calendar, fixed, either) {
        (Some(text), ..) => {
            let reason = match text.as_str() {
                "" => "[interval] must not be null: [date_histogram]".to_owned(),
                text => format!("The supplied interval [{text}] could not be parsed as a calendar interval."),
            };
            calendar_interval(&text).map(Ok).ok_or_else(|| params.refused("calendar_interval", Error::illegal_argument(reason)))
        }
        (_, Some(text), _) => fixed_of(&text, "date_histogram.fixedInterval").map_err(|cause| params.refused("fixed_interval", cause)),
        (_, _, Some(text)) => match calendar_interval(&text) {
            Some(interval) => Ok(Ok(interval)),
            None => {
                let millis = if text.bytes().all(|byte| byte.is_ascii_digit()) { "ms" } else { "" };
                let read = fixed_of(&format!("{text}{millis}"), "date_histogram.interval");
                Ok(read.unwrap_or_else(|_| Err(format!("Unable to parse interval [{text}]"))))
            }
        },
        _ => Ok(Err(NO_INTERVAL.to_owned())),
    }
}

fn read_offset(params: &Params<'_>) -> Result<i64> {
    let Some(node) = params.get("offset")? else { return Ok(0) };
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
        Ok(DateHistogramAggregation { name: name.to_owned(), values, rounding, min_doc_count, extended, hard, order, keyed })
    }

    /// Converts bounds to epoch milliseconds. They are not yet rounded to the interval.
    fn resolve(&self, bounds: &Option<Bounds>, field: &ValuesField, now_millis: i64) -> Result<(Option<i64>, Option<i64>)> {
        let Some(bounds) = bounds else { return Ok((None, None)) };
        let read = |value: &Option<serde_json::Value>| {
            let number = |value| field.number_of(value, now_millis, self.values.zone.as_deref()).map(|millis| millis as i64);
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
        let (extended, hard) = (self.resolve(&self.extended, field, now_millis)?, self.resolve(&self.hard, field, now_millis)?);
        for (kind, bounds) in [("extended_bounds", extended), ("hard_bounds", hard)] {
            if let (Some(min), Some(max)) = bounds
                && min > max
            {
                let reason =
                    format!("[{kind}.min][{min}] cannot be greater than [{kind}.max][{max}] for histogram aggregation [{}]", self.name);
                return Err(Error::illegal_argument(reason));
            }
        }
        let is_outside = extended.0.zip(hard.0).is_some_and(|(min, least)| min < least)
            || extended.1.zip(hard.1).is_some_and(|(max, greatest)| max > greatest);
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

    fn collector<'s>(&'s self, subs: &'s Tree, building: &CollectorContext<'s>) -> Result<Box<dyn Collector + 's>> {
        let rounding = self.rounding.as_ref().map_err(Error::illegal_argument)?;
        self.order.check(subs)?;
        let now_millis = building.query.now_millis;
        if let Some(ranges) = Ranges::find(&self.values, &building.query)? {
            let (min, max) = self.resolve(&self.extended, &ranges.field, now_millis)?;
            let hard = self.resolve(&self.hard, &ranges.field, now_millis)?;
            return ranges.collector(Intervals::Dates { rounding, hard }, vec![min, max], subs, building);
        }
        let field = self.values.resolve("date_histogram", Accepts::Numbers, building)?;
        let field = match field {
            Some(field) => field,
            // `extended_bounds` yields empty buckets even for an unmapped field.
            None if self.extended.is_some() => self.values.absent(true)?,
            None => return Ok(Box::new(Unmapped)),
        };
        let (extended, hard) = self.bounds(&field, now_millis)?;
        let hard = (hard.0.map(|min| rounding.round(min)), hard.1.map(|max| rounding.round(max)));
        Ok(Box::new(DateHistogramCollector {
            rounding,
            subs: Subs::new(subs, building)?,
            format: field.format.clone(),
            values: Longs::new(field, now_millis)?,
            table: BucketTable::limited(building, self.min_doc_count),
            chosen: Chosen::default(),
            interval: (0, 0),
            extended,
            hard,
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut buckets = if let Partial::Buckets(buckets) = partial { buckets } else { Buckets::default() };
        if let (0, Ok(rounding)) = (self.min_doc_count, &self.rounding) {
            let next = |key: &Key| match key {
                Key::Long(start) => Key::Long(rounding.next(*start)),
                other => other.clone(),
            };
            // The shards parsed the bounds, using the field's format.
            let end = |at: usize| buckets.bounds.get(at).copied().flatten().map(|millis| Key::Long(rounding.round(millis)));
            let ends = (end(0), end(1));
            buckets.list = fill(buckets.list, ends, next, subs, reducing)?;
        } else {
            buckets.list.retain(|bucket| bucket.doc_count >= self.min_doc_count);
        }
        let dates = self.rounding.clone().ok().map(|rounding| Box::new(DateKeys { rounding, step: 1, format: buckets.format.clone() }));
        let mut body = finish_buckets(buckets, ("date_histogram", self.keyed), &self.order, subs, reducing)?;
        if let Body::Buckets(shown) = &mut body {
            shown.dates = dates;
        }
        Ok(body)
    }
}

struct DateHistogramCollector<'s> {
    rounding: &'s DateRounding,
    subs: Subs<'s>,
    format: Format,
    values: Longs,
    table: BucketTable,
    chosen: Chosen,
    /// The most recently used interval. Its end is exclusive.
    interval: (i64, i64),
    extended: (Option<i64>, Option<i64>),
    hard: (Option<i64>, Option<i64>),
}

impl DateHistogramCollector<'_> {
    /// Returns the start of the interval that contains `millis`.
    fn start(&mut self, millis: i64) -> i64 {
        if !(self.interval.0..self.interval.1).contains(&millis) {
            let start = self.rounding.round(millis);
            self.interval = (start, self.rounding.next(start));
        }
        self.interval.0
    }

    /// Returns the start of the interval that contains all documents in the block of `doc`, if the block's bounds prove there is one.
    fn start_of_block(&mut self, doc: DocId) -> Option<i64> {
        let (low, high) = self.values.block_bounds(doc as usize / BLOCK)?;
        let start = self.start(low);
        (high < self.interval.1).then_some(start)
    }

    /// Counts the batch's values with one pass per interval. `low` is their minimum.
    fn count_intervals(&mut self, owning: u32, low: i64) -> Result<bool> {
        let (mut start, mut counted) = (self.start(low), 0);
        while counted < self.values.read.values.len() {
            let end = self.interval.1;
            let below: u32 = self.values.read.values.iter().map(|value| u32::from(*value < end)).sum();
            let documents = below as usize - counted;
            if documents > 0 && self.is_within(start) {
                let ordinal = self.table.ordinal(owning, code_of_long(start))?;
                self.table.count(ordinal, documents as u64);
            }
            counted = below as usize;
            start = self.start(end);
        }
        Ok(true)
    }

    fn is_within(&self, start: i64) -> bool {
        self.hard.0.is_none_or(|min| start >= min) && self.hard.1.is_none_or(|max| start < max)
    }

    /// Fast path for a batch that falls in one interval, or in a few if only doc counts are needed. Returns whether it applied.
    fn collect_together(&mut self, batch: &Batch<'_>) -> Result<bool> {
        let Owning::One(owning) = batch.owning else { return Ok(false) };
        let values = &self.values.read.values;
        // The fast path needs exactly one value per document.
        if values.len() != batch.docs.len() || values.is_empty() || has_repeats(&self.values.read.at) {
            return Ok(false);
        }
        let (low, high) = values.iter().fold((i64::MAX, i64::MIN), |(low, high), value| (low.min(*value), high.max(*value)));
        let start = self.start(low);
        if high >= self.interval.1 {
            let length = self.interval.1.saturating_sub(start);
            let are_few = high < i64::MAX && high.saturating_sub(start) / length.max(1) < INTERVALS_MAX;
            return if are_few && self.subs.is_empty() && batch.weights.is_empty() { self.count_intervals(owning, low) } else { Ok(false) };
        }
        if self.is_within(start) {
            let ordinal = self.table.ordinal(owning, code_of_long(start))?;
            self.table.count(ordinal, (0..batch.docs.len()).map(|at| batch.weight(at)).sum());
            self.subs.collect(&Batch { owning: Owning::One(ordinal), ..*batch })?;
        }
        Ok(true)
    }
}

impl Collector for DateHistogramCollector<'_> {
    fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.values.open(place)?;
        self.subs.open(place)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.values.read(batch)?;
        if self.collect_together(batch)? {
            return Ok(());
        }
        self.chosen.clear();
        let read = std::mem::take(&mut self.values.read);
        let (mut last, mut known) = (None, None);
        for (at, value) in read.at.iter().zip(&read.values) {
            let start = self.start(*value);
            if last == Some((*at, start)) {
                continue;
            }
            last = Some((*at, start));
            if !self.is_within(start) {
                continue;
            }
            let at = *at as usize;
            let owning = batch.owning.of(at);
            let ordinal = match known {
                Some((of, from, ordinal)) if (of, from) == (owning, start) => ordinal,
                _ => self.table.ordinal(owning, code_of_long(start))?,
            };
            known = Some((owning, start, ordinal));
            self.table.count(ordinal, batch.weight(at));
            if !self.subs.is_empty() {
                self.chosen.push(batch, at, ordinal);
            }
        }
        self.values.read = read;
        self.subs.collect(&self.chosen.batch())
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        let border = |doc: DocId| (doc / BLOCK as DocId + 1).saturating_mul(BLOCK as DocId).min(docs.end);
        let mut next = docs.start;
        while next < docs.end {
            let (start, mut end) = (self.start_of_block(next), border(next));
            while end < docs.end && start.is_some() && self.start_of_block(end) == start {
                end = border(end);
            }
            match start {
                // The documents share one interval, so their values need not be read.
                Some(start) if self.is_within(start) => {
                    let ordinal = self.table.ordinal(owning, code_of_long(start))?;
                    self.table.count(ordinal, u64::from(end - next));
                    self.subs.collect_run(next..end, ordinal)?;
                }
                Some(_) => {}
                None => self.collect_lists(next..end, owning)?,
            }
            next = end;
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self.table.take(owning);
        let mut list = Vec::with_capacity(found.len());
        for (code, ordinal, count) in found {
            let key = Key::Long((code ^ (1 << 63)) as i64);
            list.push(self.subs.bucket(key, (ordinal, count))?);
        }
        by_key(&mut list);
        let bounds = vec![self.extended.0, self.extended.1];
        Ok(Partial::Buckets(Buckets { list, format: self.format.clone(), bounds, ..Buckets::default() }))
    }
}
