//! `range` and `date_range`: a bucket for each range. Ranges may overlap.

use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{
    Batch, Collector, CollectorContext, Owning, each_list, each_stretch,
};
use crate::aggregations::format::{Format, Printer, number};
use crate::aggregations::partial::{Bucket, Buckets, Key, Partial};
use crate::aggregations::reading::{Doubles, Read, has_repeats, whole_column};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesField, ValuesParams};
use crate::filter::SegmentContext;
use crate::sort::keys::text_of;
use serde_json::{Map, Value};
use std::ops::Range;
use tandem_common::env::clock;
use tandem_common::json::{Node, Params, java_double};
use tandem_common::{Error, Result, budget};
use tandem_index::searcher::ShardSearcher;
use tandem_script::DecimalFormat;
use tantivy::DocId;

/// The cache key of a segment's doc counts in ranges. The bounds are the bits of floats.
#[derive(PartialEq, Eq, Hash)]
struct CountsByRange {
    column: String,
    bounds: Vec<(u64, u64)>,
}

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
    pub(in crate::aggregations) fn read(
        name: &str,
        kind: &'static str,
        params: Params<'_>,
    ) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let mut ranges = Vec::new();
        if let Some(node) = params.get("ranges")? {
            for item in params
                .list("ranges")?
                .into_iter()
                .flatten()
                .filter(|item| !item.is_null())
            {
                ranges.push(
                    read(&params, item).map_err(|cause| params.failed("ranges", node, cause))?,
                );
            }
        }
        let keyed = params.flag("keyed")?.unwrap_or(false);
        params.finish()?;
        values.check_field()?;
        Ok(RangeAggregation {
            name: name.to_owned(),
            kind,
            values,
            ranges,
            keyed,
        })
    }

    /// Returns an empty bucket per range, for when there is no shard result, as under an empty
    /// parent bucket.
    fn without_documents(&self, subs: &Tree) -> Result<Buckets> {
        let field = self.values.absent(self.kind == "date_range")?;
        let ranges = self.resolve(&field, clock::wall_millis())?.into_iter();
        let list = ranges
            .map(|range| Bucket {
                key: key_of(&range),
                doc_count: 0,
                known_error: 0,
                subs: subs.nothing(),
            })
            .collect();
        Ok(Buckets {
            list,
            format: field.format,
            are_fixed: true,
            ..Buckets::default()
        })
    }

    /// Resolves the ranges to numbers, sorted by `from` and then by `to`.
    fn resolve(
        &self,
        field: &ValuesField,
        now_millis: i64,
    ) -> Result<Vec<(f64, f64, Option<String>)>> {
        let end = |value: &Option<Value>, open: f64| match (value, &field.format) {
            // Numeric bounds are also parsed with the date format.
            (Some(value @ Value::Number(_)), Format::Date { .. }) => field.number_of(
                &text_of(value).into(),
                now_millis,
                self.values.zone.as_deref(),
            ),
            (Some(Value::String(text)), Format::Decimal { pattern, .. }) => {
                DecimalFormat::new(pattern)?.read(text)
            }
            (Some(value), _) => field.number_of(value, now_millis, self.values.zone.as_deref()),
            (None, _) => Ok(open),
        };
        let resolved = self.ranges.iter().map(|range| {
            Ok((
                end(&range.from, f64::NEG_INFINITY)?,
                end(&range.to, f64::INFINITY)?,
                range.name.clone(),
            ))
        });
        let mut resolved = resolved.collect::<Result<Vec<_>>>()?;
        resolved.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1)));
        Ok(resolved)
    }
}

fn read(params: &Params<'_>, node: &Node<'_>) -> Result<Interval> {
    let inner = params.inner(params.kind, node)?;
    let name = inner.scalar_or_null("key")?.map(|name| text_of(&name));
    let range = Interval {
        name,
        from: inner.scalar_or_null("from")?,
        to: inner.scalar_or_null("to")?,
    };
    inner.finish()?;
    Ok(range)
}

impl Aggregation for RangeAggregation {
    fn fixed_buckets(&self) -> usize {
        self.ranges.len()
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        if self.ranges.is_empty() {
            return Err(Error::illegal_argument(format!(
                "No [ranges] specified for the [{}] aggregation",
                self.name
            )));
        }
        let field = self.values.resolve(self.kind, Accepts::Numbers, building)?;
        let field = match field {
            Some(field) => field,
            None => self.values.absent(self.kind == "date_range")?,
        };
        let ranges = self.resolve(&field, building.query.now_millis)?;
        let bounds: Vec<Range<f64>> = ranges
            .iter()
            .map(|(from, to, _)| field.as_stored(*from)..field.as_stored(*to))
            .collect();
        Ok(Box::new(RangeCollector {
            shard: building.query.shard,
            leaf: None,
            are_disjoint: bounds
                .iter()
                .flat_map(|range| [range.start, range.end])
                .is_sorted(),
            bounds,
            ranges,
            subs: Subs::new(subs, building)?,
            format: field.format.clone(),
            values: Doubles::new(field, building.query.now_millis)?,
            table: BucketTable::new(&building.memory),
            keys: Read::default(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            self.without_documents(subs)?
        };
        let printer = buckets.format.printer();
        reducing.add_buckets(buckets.list.len())?;
        let mut rows = Vec::with_capacity(buckets.list.len());
        for bucket in buckets.list {
            let mut row = range_row(&printer, &bucket.key, bucket.doc_count, self.keyed);
            row.subs = subs.finish(bucket.subs, reducing)?;
            rows.push(row);
        }
        let typed = if self.kind == "date_range" {
            "date_range"
        } else {
            "range"
        };
        Ok(Body::Buckets(BucketList {
            typed,
            fields: Map::new(),
            rows,
            keyed: self.keyed,
            dates: None,
        }))
    }
}

/// Packs a range's bounds and name into a key.
fn key_of((from, to, name): &(f64, f64, Option<String>)) -> Key {
    Key::Several(vec![
        Key::Double(*from),
        Key::Double(*to),
        name.clone().map_or(Key::Null, Key::Text),
    ])
}

/// Builds the response bucket of a range. `key` holds the range's bounds and name.
pub(super) fn range_row(printer: &Printer, key: &Key, doc_count: u64, keyed: bool) -> Row {
    let part = |at: usize| {
        if let Key::Several(parts) = key {
            parts.get(at).cloned().unwrap_or(Key::Null)
        } else {
            Key::Null
        }
    };
    let from = part(0).number().unwrap_or(f64::NEG_INFINITY);
    let to = part(1).number().unwrap_or(f64::INFINITY);
    let shown = |end: f64| {
        if end.is_finite() {
            printer.number(end).unwrap_or_else(|| java_double(end))
        } else {
            "*".to_owned()
        }
    };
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
            fields.extend(
                printer
                    .number(value)
                    .map(|text| (format!("{end}_as_string"), text.into())),
            );
        }
    }
    fields.insert("doc_count".to_owned(), doc_count.into());
    Row {
        name,
        key: key.clone(),
        doc_count,
        fields,
        subs: Vec::new(),
    }
}

/// Up to this many ranges, a pass over the values for each is faster than a binary search for each
/// value.
const PASSES_MAX: usize = 12;

struct RangeCollector<'s> {
    shard: &'s ShardSearcher,
    leaf: Option<SegmentContext<'s>>,
    ranges: Vec<(f64, f64, Option<String>)>,
    /// The ranges in the precision of the field.
    bounds: Vec<Range<f64>>,
    are_disjoint: bool,
    subs: Subs<'s>,
    format: Format,
    values: Doubles,
    /// The numbers of the ranges of a batch.
    keys: Read<u64>,
    table: BucketTable,
}

/// Counts the values in a range, without branches.
fn count_within(values: &[f64], Range { start, end }: &Range<f64>) -> u64 {
    budget::spend(values.len() / 64);
    values.iter().fold(0, |count, value| {
        count.wrapping_add(u64::from((value >= start) & (value < end)))
    })
}

impl RangeCollector<'_> {
    /// Sets `keys` to the ranges of the values that were read. Several values of a document in one
    /// range count once.
    fn find_ranges(&mut self) {
        let read = &mut self.values.read;
        let keys = &mut self.keys;
        let bounds = &self.bounds;
        if !self.are_disjoint {
            keys.at.clear();
            keys.values.clear();
            for (at, value) in read.at.iter().zip(&read.values) {
                budget::spend(1 + bounds.len() / 16);
                keys.values.extend(
                    (0..)
                        .zip(bounds)
                        .filter_map(|(number, range)| range.contains(value).then_some(number)),
                );
                keys.at.resize(keys.values.len(), *at);
            }
            keys.sort_each();
            return keys.dedup_each();
        }
        // The number of the last range that begins at or below each value; `u64::MAX` if there is
        // none.
        if bounds.len() > PASSES_MAX {
            keys.take_over(read, |value| {
                (bounds.partition_point(|range| range.start <= value) as u64).wrapping_sub(1)
            });
        } else {
            keys.take_over(read, |_| u64::MAX);
            for start in bounds.iter().map(|range| range.start) {
                keys.values
                    .iter_mut()
                    .zip(&read.values)
                    .for_each(|(key, value)| *key = key.wrapping_add(u64::from(start <= *value)));
            }
        }
        let is_inside = |number: u64, value: f64| {
            bounds
                .get(number as usize)
                .is_some_and(|range| value < range.end)
        };
        if !keys
            .values
            .iter()
            .zip(&read.values)
            .all(|(number, value)| is_inside(*number, *value))
        {
            keys.retain_at(|at, number| is_inside(number, read.values[at]));
        }
        keys.dedup_each();
    }

    /// Returns the ranges that hold all values of a block, if its bounds prove that no range holds
    /// only some.
    fn ranges_of_block(&mut self, block: usize) -> Option<Vec<u64>> {
        let (low, high) = self.values.block_bounds(block)?;
        let touching = || {
            (0..)
                .zip(&self.bounds)
                .filter(|(_, range)| range.start <= high && low < range.end)
        };
        budget::spend(self.bounds.len() / 16);
        touching()
            .all(|(_, range)| range.start <= low && high < range.end)
            .then(|| touching().map(|(number, _)| number).collect())
    }

    /// Counts the documents in each range.
    fn count_all(&mut self, docs: Range<DocId>) -> Result<Vec<u64>> {
        let mut counts = vec![0; self.bounds.len()];
        each_list(docs, &mut |docs| {
            self.values.read(&Batch::of(docs))?;
            self.find_ranges();
            self.keys
                .values
                .iter()
                .for_each(|number| counts[*number as usize] += 1);
            Ok(())
        })?;
        Ok(counts)
    }

    fn count(&mut self, owning: u32, number: u64, documents: u64) -> Result<()> {
        self.table.count_key(owning, number, documents)?;
        Ok(())
    }
}

impl Collector for RangeCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.leaf = Some(SegmentContext::at(self.shard, leaf.ord));
        self.values.open(leaf)?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.values.read(batch)?;
        let are_counts =
            self.subs.is_empty() && batch.weights.is_empty() && self.bounds.len() <= PASSES_MAX;
        if let (Owning::One(owning), true) = (
            batch.owning,
            are_counts && !has_repeats(&self.values.read.at),
        ) {
            return (0..self.bounds.len()).try_for_each(|number| {
                self.count(
                    owning,
                    number as u64,
                    count_within(&self.values.read.values, &self.bounds[number]),
                )
            });
        }
        self.find_ranges();
        self.table.collect_all(batch, &self.keys, &mut self.subs)
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        // The bounds of dates mostly move with the clock.
        if self.subs.is_empty()
            && !matches!(self.format, Format::Date { .. })
            && let Some(leaf) = self.leaf
            && let Some(column) = whole_column(self.values.field(), leaf, &docs)
        {
            let bounds = self
                .bounds
                .iter()
                .map(|range| (range.start.to_bits(), range.end.to_bits()))
                .collect();
            let key = CountsByRange {
                column: column.to_owned(),
                bounds,
            };
            let counts = leaf.view.derived.get(
                key,
                |counts: &Vec<u64>| size_of_val(&counts[..]),
                || self.count_all(docs),
            )?;
            return (0..)
                .zip(counts.iter())
                .try_for_each(|(number, count)| self.count(owning, number, *count));
        }
        each_stretch(
            self,
            docs,
            Self::ranges_of_block,
            |this, docs, ranges| match ranges {
                Some(ranges) => ranges.iter().try_for_each(|number| {
                    this.table
                        .collect_run(docs.clone(), (owning, *number), &mut this.subs)
                }),
                None => this.collect_lists(docs, owning),
            },
        )
    }

    fn is_sliceable(&self) -> bool {
        self.subs.are_sliceable()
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
        Ok(Partial::Buckets(Buckets {
            list,
            format: self.format.clone(),
            are_fixed: true,
            ..Buckets::default()
        }))
    }
}
