//! `histogram`: buckets numbers by fixed-width intervals.

use super::fill::{Bounds, fill, outside};
use super::range_histogram::{Intervals, Ranges};
use super::terms::keyed_row;
use crate::aggregations::answer::{Body, BucketList};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::format::Format;
use crate::aggregations::keys::{code_of_interval, interval_of_code};
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::{Order, by_key};
use crate::aggregations::partial::{Buckets, Key, Partial};
use crate::aggregations::reading::{Doubles, Read};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use crate::sort::keys::text_of;
use serde_json::{Map, Value};
use tandem_common::json::Params;
use tandem_common::{Error, Result};

/// `histogram` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct HistogramAggregation {
    /// The error message that each shard fails with, if `extended_bounds` exceeds `hard_bounds`.
    refusal: Option<String>,
    values: ValuesParams,
    interval: f64,
    offset: f64,
    min_doc_count: u64,
    extended: Option<(f64, f64)>,
    hard: Option<(f64, f64)>,
    order: Order,
    keyed: bool,
}

impl HistogramAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let interval = params.double("interval")?;
        if interval.is_some_and(|interval| interval <= 0.0) {
            let cause = Error::illegal_argument(format!(
                "[interval] must be >0 for histogram aggregation [{name}]"
            ));
            return Err(params.refused("interval", cause));
        }
        let interval = interval.unwrap_or(0.0);
        let offset = params.double("offset")?.unwrap_or(0.0);
        let min_doc_count = min_doc_count(name, &params)?;
        let numbers = |bounds: Bounds| {
            let number = |value: &Option<Value>, without: f64| {
                value.as_ref().and_then(Value::as_f64).unwrap_or(without)
            };
            (
                number(&bounds.min, f64::INFINITY),
                number(&bounds.max, f64::NEG_INFINITY),
            )
        };
        let read = |key| Bounds::read(&params, key).map(|bounds| bounds.map(Bounds::unquoted));
        let given = (read("extended_bounds")?, read("hard_bounds")?);
        for (key, bounds) in [("extended_bounds", &given.0), ("hard_bounds", &given.1)] {
            for end in bounds
                .iter()
                .flat_map(|bounds| [&bounds.min, &bounds.max])
                .flatten()
            {
                if end.as_f64().is_none() {
                    return Err(params.refused(
                        key,
                        Error::NumberFormat {
                            input: text_of(end),
                        },
                    ));
                }
            }
        }
        let extended = given.0.clone().map(numbers);
        if let Some((min, max)) =
            extended.filter(|(min, max)| min > max && min.is_finite() && max.is_finite())
        {
            let cause = Error::illegal_argument(format!(
                "max bound [{max:?}] must be greater than min bound [{min:?}]"
            ));
            return Err(params.refused("extended_bounds", cause));
        }
        let hard = given.1.clone().map(|bounds| {
            let number = |value: &Option<Value>, without: f64| {
                value.as_ref().and_then(Value::as_f64).unwrap_or(without)
            };
            (
                number(&bounds.min, f64::NEG_INFINITY),
                number(&bounds.max, f64::INFINITY),
            )
        });
        let order = Order::read(&params)?.unwrap_or_else(Order::key_asc);
        let keyed = params.flag("keyed")?.unwrap_or(false);
        params.finish()?;
        values.check_field()?;
        let refusal = match (&given, extended.zip(hard)) {
            ((Some(extended), Some(hard)), Some(((min, max), (least, greatest))))
                if min < least || max > greatest =>
            {
                Some(outside(hard, extended).to_string())
            }
            _ => None,
        };
        Ok(HistogramAggregation {
            refusal,
            values,
            interval,
            offset,
            min_doc_count,
            extended,
            hard,
            order,
            keyed,
        })
    }

    /// Returns the key of the interval that contains `value`.
    fn floor(&self, value: f64) -> f64 {
        ((value - self.offset) / self.interval).floor() * self.interval + self.offset
    }
}

/// Parses a histogram's `min_doc_count`, which defaults to 0.
///
/// # Errors
/// A negative value.
pub(super) fn min_doc_count(name: &str, params: &Params<'_>) -> Result<u64> {
    let count = params.long("min_doc_count")?.unwrap_or(0);
    u64::try_from(count).map_err(|_| {
        let reason = format!(
            "[minDocCount] must be greater than or equal to 0. Found [{count}] in [{name}]"
        );
        params.refused("min_doc_count", Error::illegal_argument(reason))
    })
}

impl Aggregation for HistogramAggregation {
    fn histogram_min_doc_count(&self) -> Option<u64> {
        Some(self.min_doc_count)
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        if self.interval <= 0.0 {
            return Err(Error::illegal_argument(format!(
                "interval must be positive, got: {:?}",
                self.interval
            )));
        }
        if let Some(reason) = &self.refusal {
            return Err(Error::illegal_argument(reason));
        }
        self.order.check(subs)?;
        if let Some(ranges) = Ranges::find(&self.values, &building.query)? {
            let intervals = Intervals::Numbers {
                interval: self.interval,
                offset: self.offset,
                hard: self.hard,
            };
            return ranges.collector(intervals, Vec::new(), subs, building);
        }
        let field = self
            .values
            .resolve("histogram", Accepts::Numbers, building)?;
        let field = match field {
            Some(field) => field,
            // `extended_bounds` yields empty buckets even for an unmapped field.
            None if self.extended.is_some() => self.values.absent(false)?,
            None => return Ok(Box::new(Unmapped)),
        };
        Ok(Box::new(HistogramCollector {
            asked: self,
            subs: Subs::new(subs, building)?,
            format: field.format.clone(),
            values: Doubles::new(field, building.query.now_millis)?,
            table: BucketTable::limited(building, self.min_doc_count),
            keys: Read::default(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        if self.min_doc_count == 0 {
            let ends = match self.extended {
                Some((min, max)) => {
                    let key =
                        |bound: f64| bound.is_finite().then(|| Key::Double(self.floor(bound)));
                    (key(min), key(max))
                }
                None => (None, None),
            };
            let next =
                |key: &Key| {
                    Key::Double(self.floor(
                        key.number().unwrap_or_default() + self.interval + self.interval / 2.0,
                    ))
                };
            buckets.list = fill(buckets.list, ends, next, subs, reducing)?;
        } else {
            buckets
                .list
                .retain(|bucket| bucket.doc_count >= self.min_doc_count);
        }
        finish_buckets(
            buckets,
            ("histogram", self.keyed),
            &self.order,
            subs,
            reducing,
        )
    }
}

/// Sorts histogram buckets and converts them to their response form.
pub(super) fn finish_buckets(
    mut buckets: Buckets,
    (typed, keyed): (&'static str, bool),
    order: &Order,
    subs: &Tree,
    reducing: &Reducing,
) -> Result<Body> {
    reducing.add_buckets(buckets.list.len())?;
    order.apply(&mut buckets.list, usize::MAX, subs);
    let printer = buckets.format.printer();
    let mut rows = Vec::with_capacity(buckets.list.len());
    for bucket in buckets.list {
        let mut row = keyed_row(&printer, &bucket);
        if let Some(text) = row.fields.shift_remove("key_as_string") {
            row.fields.shift_insert(0, "key_as_string".to_owned(), text);
        }
        row.subs = subs.finish(bucket.subs, reducing)?;
        rows.push(row);
    }
    Ok(Body::Buckets(BucketList {
        typed,
        fields: Map::new(),
        rows,
        keyed,
        dates: None,
    }))
}

struct HistogramCollector<'s> {
    asked: &'s HistogramAggregation,
    subs: Subs<'s>,
    format: Format,
    values: Doubles,
    table: BucketTable,
    /// The codes of the intervals of a batch.
    keys: Read<u64>,
}

impl Collector for HistogramCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.values.open(leaf)?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let HistogramAggregation {
            interval,
            offset,
            hard,
            ..
        } = self.asked;
        self.values.read(batch)?;
        self.keys.take_over(&mut self.values.read, |value| {
            code_of_interval((value - offset) / interval)
        });
        // Several values of a document in one interval count once.
        self.keys.dedup_each();
        if let Some((min, max)) = hard {
            self.keys
                .retain(|code| (*min..=*max).contains(&(interval_of_code(code) * interval)));
        }
        self.keys
            .values
            .first()
            .into_iter()
            .for_each(|code| self.table.begin_at(code.saturating_sub(1 << 10)));
        self.table.collect_all(batch, &self.keys, &mut self.subs)
    }

    fn is_sliceable(&self) -> bool {
        self.subs.are_sliceable()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self.table.take(owning);
        let mut list = Vec::with_capacity(found.len());
        for (code, ordinal, count) in found {
            let key = Key::Double(interval_of_code(code) * self.asked.interval + self.asked.offset);
            list.push(self.subs.bucket(key, (ordinal, count))?);
        }
        by_key(&mut list);
        Ok(Partial::Buckets(Buckets {
            list,
            format: self.format.clone(),
            ..Buckets::default()
        }))
    }
}
