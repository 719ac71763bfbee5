//! `range` and `date_range`: a bucket for each range. Ranges may overlap.

use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext, Owning, Subs};
use crate::aggregations::format::{Format, Printer, number};
use crate::aggregations::partial::{Bucket, Buckets, Key, Partial};
use crate::aggregations::reading::{Doubles, has_repeats};
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesField, ValuesParams};
use crate::filter::SegmentContext;
use crate::sort::keys::text_of;
use serde_json::{Map, Value};
use std::ops::Range;
use tandem_common::env::clock;
use tandem_common::json::{Node, Params, java_double};
use tandem_common::{Error, Result, budget};
use tandem_script::DecimalFormat;

/// A range as given in the request, `from` inclusive and `to` exclusive.
#[derive(Clone, Debug, PartialEq)]
struct Interval {
    name: Option<String>,
    from: Option<Value>,
    to: Option<Value>,
}

/// `range` or `date_range` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct RangeAggregation {
    name: String,
    kind: &'static str,
    values: ValuesParams,
    ranges: Vec<Interval>,
    keyed: bool,
}

impl RangeAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, kind: &'static str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let mut ranges = Vec::new();
        if let Some(node) = params.get("ranges")? {
            for item in params.list("ranges")?.unwrap_or_default() {
                ranges.push(read(&params, item).map_err(|cause| params.failed("ranges", node, cause))?);
            }
        }
        let keyed = params.flag("keyed")?.unwrap_or(false);
        params.finish()?;
        values.check_field()?;
        Ok(RangeAggregation { name: name.to_owned(), kind, values, ranges, keyed })
    }

    /// Returns an empty bucket per range, for when there is no shard result, as under an empty parent bucket.
    fn without_documents(&self, subs: &Tree) -> Result<Buckets> {
        let field = self.values.absent(self.kind == "date_range")?;
        let ranges = self.resolve(&field, clock::wall_millis())?.into_iter();
        let list = ranges.map(|range| Bucket { key: key_of(&range), doc_count: 0, known_error: 0, subs: subs.nothing() }).collect();
        Ok(Buckets { list, format: field.format, are_fixed: true, ..Buckets::default() })
    }

    /// Resolves the ranges to numbers, sorted by `from` and then by `to`.
    fn resolve(&self, field: &ValuesField, now_millis: i64) -> Result<Vec<(f64, f64, Option<String>)>> {
        let end = |value: &Option<Value>, open: f64| match (value, &field.format) {
            // Numeric bounds are also parsed with the date format.
            (Some(value @ Value::Number(_)), Format::Date { .. }) => {
                field.number_of(&text_of(value).into(), now_millis, self.values.zone.as_deref())
            }
            (Some(Value::String(text)), Format::Decimal { pattern, .. }) => DecimalFormat::new(pattern)?.read(text),
            (Some(value), _) => field.number_of(value, now_millis, self.values.zone.as_deref()),
            (None, _) => Ok(open),
        };
        let resolved =
            self.ranges.iter().map(|range| Ok((end(&range.from, f64::NEG_INFINITY)?, end(&range.to, f64::INFINITY)?, range.name.clone())));
        let mut resolved = resolved.collect::<Result<Vec<_>>>()?;
        resolved.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1)));
        Ok(resolved)
    }
}

fn read(params: &Params<'_>, node: &Node<'_>) -> Result<Interval> {
    let inner = params.inner(params.kind, node)?;
    let name = inner.scalar_or_null("key")?.map(|name| text_of(&name));
    let range = Interval { name, from: inner.scalar_or_null("from")?, to: inner.scalar_or_null("to")? };
    inner.finish()?;
    Ok(range)
}

impl Aggregation for RangeAggregation {
    fn fixed_buckets(&self) -> usize {
        self.ranges.len()
    }

    fn collector<'s>(&'s self, subs: &'s Tree, building: &CollectorContext<'s>) -> Result<Box<dyn Collector + 's>> {
        if self.ranges.is_empty() {
            return Err(Error::illegal_argument(format!("No [ranges] specified for the [{}] aggregation", self.name)));
        }
        let field = self.values.resolve(self.kind, Accepts::Numbers, building)?;
        let field = match field {
            Some(field) => field,
            None => self.values.absent(self.kind == "date_range")?,
        };
        let ranges = self.resolve(&field, building.query.now_millis)?;
        Ok(Box::new(RangeCollector {
            bounds: ranges.iter().map(|(from, to, _)| field.as_stored(*from)..field.as_stored(*to)).collect(),
            ranges,
            subs: Subs::new(subs, building)?,
            format: field.format.clone(),
            values: Doubles::new(field, building.query.now_millis)?,
            table: BucketTable::new(&building.memory),
            chosen: Chosen::default(),
            seen: Vec::new(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let buckets = if let Partial::Buckets(buckets) = partial { buckets } else { self.without_documents(subs)? };
        let printer = buckets.format.printer();
        reducing.add_buckets(buckets.list.len())?;
        let mut rows = Vec::with_capacity(buckets.list.len());
        for bucket in buckets.list {
            let mut row = range_row(&printer, &bucket.key, bucket.doc_count, self.keyed);
            row.subs = subs.finish(bucket.subs, reducing)?;
            rows.push(row);
        }
        let typed = if self.kind == "date_range" { "date_range" } else { "range" };
        Ok(Body::Buckets(BucketList { typed, fields: Map::new(), rows, keyed: self.keyed, dates: None }))
    }
}

/// Packs a range's bounds and name into a key.
fn key_of((from, to, name): &(f64, f64, Option<String>)) -> Key {
    Key::Several(vec![Key::Double(*from), Key::Double(*to), name.clone().map_or(Key::Null, Key::Text)])
}

/// Builds the response bucket of a range. `key` holds the range's bounds and name.
pub(super) fn range_row(printer: &Printer, key: &Key, doc_count: u64, keyed: bool) -> Row {
    let part = |at: usize| if let Key::Several(parts) = key { parts.get(at).cloned().unwrap_or(Key::Null) } else { Key::Null };
    let (from, to) = (part(0).number().unwrap_or(f64::NEG_INFINITY), part(1).number().unwrap_or(f64::INFINITY));
    let shown = |end: f64| if end.is_finite() { printer.number(end).unwrap_or_else(|| java_double(end)) } else { "*".to_owned() };
    let name = match part(2) {
        Key::Text(name) => name,
        _ => format!("{}-{}", shown(from), shown(to)),
    };
    let mut fields = Map::new();
    if !keyed {
        fields.insert("key".to_owned(), name.as_str().into());
    }
    for (end, value) in [("from", from), ("to", to)] {
        if value.is_finite() {
            fields.insert(end.to_owned(), number(value));
            fields.extend(printer.number(value).map(|text| (format!("{end}_as_string"), text.into())));
        }
    }
    fields.insert("doc_count".to_owned(), doc_count.into());
    Row { name, key: key.clone(), doc_count, fields, subs: Vec::new() }
}

struct RangeCollector<'s> {
    ranges: Vec<(f64, f64, Option<String>)>,
    /// The ranges in the precision of the field.
    bounds: Vec<Range<f64>>,
    subs: Subs<'s>,
    format: Format,
    values: Doubles,
    table: BucketTable,
    chosen: Chosen,
    /// For each range, the batch index of the last document it collected, plus one.
    seen: Vec<usize>,
}

impl Collector for RangeCollector<'_> {
    fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.values.open(place)?;
        self.subs.open(place)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.values.read(batch)?;
        let read = &self.values.read;
        if let (Owning::One(owning), true) = (batch.owning, self.subs.is_empty() && batch.weights.is_empty() && !has_repeats(&read.at)) {
            // A loop without branches for each range is several times faster than a decision for each value.
            for (number, Range { start, end }) in (0..).zip(&self.bounds) {
                budget::spend(read.values.len() / 64);
                let count = read.values.iter().map(|value| u64::from((value >= start) & (value < end))).sum();
                let ordinal = self.table.ordinal(owning, number)?;
                self.table.count(ordinal, count);
            }
            return Ok(());
        }
        self.chosen.clear();
        self.seen.clear();
        self.seen.resize(self.ranges.len(), 0);
        for (at, value) in self.values.read.at.iter().zip(&self.values.read.values) {
            let at = *at as usize;
            for (number, bounds) in self.bounds.iter().enumerate() {
                if !bounds.contains(value) {
                    continue;
                }
                // Several values of a document in one range count once.
                match self.seen.get_mut(number) {
                    Some(seen) if *seen == at + 1 => continue,
                    Some(seen) => *seen = at + 1,
                    None => {}
                }
                let ordinal = self.table.collect(batch, at, number as u64)?;
                if !self.subs.is_empty() {
                    self.chosen.push(batch, at, ordinal);
                }
            }
        }
        self.subs.collect(&self.chosen.batch())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let mut list = Vec::with_capacity(self.ranges.len());
        // Empty ranges are returned too.
        for number in 0..self.ranges.len() as u64 {
            self.table.ordinal(owning, number)?;
        }
        let mut found = self.table.take(owning);
        found.sort_unstable();
        for ((_, ordinal, count), range) in found.into_iter().zip(&self.ranges) {
            list.push(self.subs.bucket(key_of(range), (ordinal, count))?);
        }
        Ok(Partial::Buckets(Buckets { list, format: self.format.clone(), are_fixed: true, ..Buckets::default() }))
    }
}
