//! `histogram` and `date_histogram` over range fields: a document counts in every interval that one
//! of its ranges overlaps.

use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::keys::code_of_long;
use crate::aggregations::order::by_key;
use crate::aggregations::partial::{Buckets, Key, Partial};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::Tree;
use crate::aggregations::values::{ValuesField, ValuesParams};
use crate::filter::SegmentContext;
use crate::query::QueryContext;
use crate::sort::keys::index_error;
use tandem_common::{Error, Result};
use tandem_index::schema::{name_in, upper_name};
use tandem_mapping::FieldType;
use tandem_mapping::field_types::{DateRounding, unsortable_double};
use tantivy::columnar::Column;

/// A date range that extends more than this many milliseconds from the epoch is treated as
/// unbounded. The limit is past the year 9999.
const REACH: i64 = 400_000_000_000_000;

/// A range field.
pub(super) struct Ranges {
    /// Parses the histogram's bounds and formats its keys.
    pub(super) field: ValuesField,
    path: String,
    bound_type: FieldType,
}

/// The intervals of a histogram, with its `hard_bounds`.
pub(super) enum Intervals<'s> {
    Numbers {
        interval: f64,
        offset: f64,
        hard: Option<(f64, f64)>,
    },
    Dates {
        rounding: &'s DateRounding,
        hard: (Option<i64>, Option<i64>),
    },
}

impl Ranges {
    /// Returns the aggregation's field if it is a range field.
    ///
    /// # Errors
    /// `missing` is set, which range fields do not support.
    pub(super) fn find(values: &ValuesParams, context: &QueryContext<'_>) -> Result<Option<Self>> {
        let name = if values.script.is_none() {
            values.field.as_deref().unwrap_or_default()
        } else {
            ""
        };
        let bucket = context
            .shard
            .schema
            .mapping()
            .field(name)
            .map(|(_, bucket)| bucket);
        let Some((bucket, bound_type)) =
            bucket.and_then(|bucket| Some((bucket, bucket.field_type.bound_type()?)))
        else {
            return Ok(None);
        };
        if values.missing.is_some() {
            return Err(Error::illegal_argument(
                "Can't apply missing values on a range",
            ));
        }
        let is_date = bound_type == FieldType::Date;
        let own = || bucket.options().date_format.name().to_owned();
        let format = values.format.clone().or_else(|| is_date.then(own));
        let field = ValuesParams {
            format,
            ..values.clone()
        }
        .absent(is_date)?;
        Ok(Some(Ranges {
            field,
            path: bucket.path.to_string(),
            bound_type,
        }))
    }

    /// Creates the collector. `bounds` is passed through to the shard result.
    ///
    /// # Errors
    /// The range type does not support this kind of histogram.
    pub(super) fn collector<'s>(
        self,
        intervals: Intervals<'s>,
        bounds: Vec<Option<i64>>,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let refuse = |reason: &str| {
            Err(Error::illegal_argument(format!(
                "{reason} [{}_range]",
                self.bound_type.name()
            )))
        };
        match (&intervals, self.bound_type) {
            (_, FieldType::Ip) => {
                return refuse("Expected numeric range type but found non-numeric range");
            }
            (Intervals::Dates { .. }, found) if found != FieldType::Date => {
                return refuse("Expected date range type but found range type");
            }
            _ => {}
        }
        Ok(Box::new(RangeHistogramCollector {
            ranges: self,
            intervals,
            bounds,
            columns: None,
            subs: Subs::new(subs, building)?,
            table: BucketTable::new(&building.memory),
            chosen: Chosen::default(),
            limit: building.memory.buckets_max(),
        }))
    }

    /// Decodes a stored range bound.
    fn number(&self, end: i64) -> f64 {
        if self.bound_type.is_float() {
            unsortable_double(end)
        } else {
            end as f64
        }
    }
}

struct RangeHistogramCollector<'s> {
    ranges: Ranges,
    intervals: Intervals<'s>,
    bounds: Vec<Option<i64>>,
    /// The doc values of the lower and upper bounds, in matching order.
    columns: Option<(Column<i64>, Column<i64>)>,
    subs: Subs<'s>,
    table: BucketTable,
    chosen: Chosen,
    /// The maximum number of intervals that one range may overlap.
    limit: usize,
}

impl RangeHistogramCollector<'_> {
    /// Appends the intervals that a range overlaps to `touched`, in ascending order and without
    /// duplicates.
    fn touch(&self, (low, high): (i64, i64), touched: &mut Vec<i64>) -> Result<()> {
        let too_many = |buckets: usize| {
            Err(Error::TooManyBuckets {
                limit: self.limit,
                buckets,
            })
        };
        match &self.intervals {
            Intervals::Numbers {
                interval,
                offset,
                hard,
            } => {
                let (min, max) = hard.unwrap_or((f64::NEG_INFINITY, f64::INFINITY));
                let bucket = |value: f64| ((value - offset) / interval).floor();
                let first = bucket(self.ranges.number(low).max(min));
                let last = bucket(self.ranges.number(high).min(max));
                if last - first >= self.limit as f64 {
                    return too_many((last - first) as usize);
                }
                let first = touched.last().map_or(first as i64, |behind| {
                    (first as i64).max(behind.saturating_add(1))
                });
                touched.extend(first..=last as i64);
            }
            Intervals::Dates { rounding, hard } => {
                let low = hard.0.map_or(low, |min| low.max(min));
                let high = hard.1.map_or(high, |max| high.min(max));
                if low < -REACH || high > REACH {
                    return too_many(self.limit.saturating_add(1));
                }
                let mut start = rounding.round(low);
                let before = touched.len();
                while start <= high {
                    if touched.last().is_none_or(|last| *last < start) {
                        touched.push(start);
                    }
                    if touched.len() - before > self.limit {
                        return too_many(touched.len() - before);
                    }
                    start = rounding.next(start);
                }
            }
        }
        Ok(())
    }

    fn key(&self, code: u64) -> Key {
        let start = (code ^ (1 << 63)) as i64;
        match &self.intervals {
            Intervals::Numbers {
                interval, offset, ..
            } => Key::Double(start as f64 * interval + offset),
            Intervals::Dates { .. } => Key::Long(start),
        }
    }
}

impl Collector for RangeHistogramCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        let column = |name: &str| {
            leaf.segment
                .fast_fields()
                .column_opt(&name_in(leaf.segment.schema(), name))
                .map_err(index_error)
        };
        self.columns = column(&self.ranges.path)?.zip(column(&upper_name(&self.ranges.path))?);
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let Some((lower, upper)) = &self.columns else {
            return Ok(());
        };
        self.chosen.clear();
        let mut ranges = Vec::new();
        let mut touched = Vec::new();
        for (at, doc) in batch.docs.iter().enumerate() {
            ranges.clear();
            touched.clear();
            ranges.extend(lower.values_for_doc(*doc).zip(upper.values_for_doc(*doc)));
            ranges.sort_unstable();
            for range in &ranges {
                self.touch(*range, &mut touched)?;
            }
            for start in &touched {
                let ordinal = self.table.collect(batch, at, code_of_long(*start))?;
                if !self.subs.is_empty() {
                    self.chosen.push(batch, at, ordinal);
                }
            }
        }
        self.subs.collect(&self.chosen.batch())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self.table.take(owning);
        let mut list = Vec::with_capacity(found.len());
        for (code, ordinal, count) in found {
            list.push(self.subs.bucket(self.key(code), (ordinal, count))?);
        }
        by_key(&mut list);
        let format = self.ranges.field.format.clone();
        let bounds = self.bounds.clone();
        Ok(Partial::Buckets(Buckets {
            list,
            format,
            bounds,
            ..Buckets::default()
        }))
    }
}
