//! `composite`: all combinations of the values of several sources, a page at a time.

use super::composite_page::{OrderedSource, PageBounds, RawKeys};
use super::date_histogram::read_interval;
use crate::Query;
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::cells::Cells;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext, Owning};
use crate::aggregations::combinations::{Combinations, Field, Part};
use crate::aggregations::date_intervals::{DateIntervals, NumberCounts};
use crate::aggregations::format::{Format, Printer};
use crate::aggregations::keys::Keys;
use crate::aggregations::order::by_key;
use crate::aggregations::partial::{Bucket, Buckets, Key, Partial};
use crate::aggregations::reading::{Doubles, Longs, Points};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::aggregations::values::{Accepts, ValuesField, ValuesKind, ValuesParams, ip_of};
use crate::filter::SegmentContext;
use crate::query::parsing_at;
use jiff::tz::TimeZone;
use serde_json::{Map, Value};
use std::cmp::Ordering;
use std::ops::Range;
use tandem_common::json::{Node, Params, text_of};
use tandem_common::{Error, Result, budget, units};
use tandem_index::columns::{BLOCK, group_blocks};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::{
    DateRounding, Rounding, parse_date_math, parse_zone, plain_integer,
};
use tantivy::DocId;

const SIZE_DEFAULT: i32 = 10;

/// Where the bucket of documents without a value sorts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MissingOrder {
    /// As the lowest value.
    Default,
    First,
    Last,
}

#[derive(Clone, Debug)]
enum SourceKind {
    Terms,
    Histogram(f64),
    /// The rounding, or the error message that each shard will fail with.
    Dates(std::result::Result<DateRounding, String>),
    Tiles(Cells),
}

#[derive(Clone, Debug)]
struct Source {
    name: String,
    values: ValuesParams,
    kind: SourceKind,
    descending: bool,
    missing_bucket: bool,
    missing_order: MissingOrder,
}

/// `composite` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct CompositeAggregation {
    sources: Vec<Source>,
    size: usize,
    after: Option<Map<String, Value>>,
}

impl CompositeAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let Some(node) = params.get("sources")? else {
            return Err(Error::illegal_argument("Required [sources]"));
        };
        let mut sources: Vec<Source> = Vec::new();
        for item in params.list("sources")?.unwrap_or_default() {
            let source = Source::read(&params, item)
                .map_err(|cause| params.failed("sources", node, cause))?;
            if sources.iter().any(|other| other.name == source.name) {
                let reason = format!(
                    "Composite source names must be unique, found duplicates: [{}]",
                    source.name
                );
                return Err(Error::illegal_argument(reason));
            }
            sources.push(source);
        }
        if sources.is_empty() {
            return Err(Error::illegal_argument(
                "Composite [sources] cannot be null or empty",
            ));
        }
        let size = params.int("size")?.unwrap_or(SIZE_DEFAULT);
        if size <= 0 {
            let cause = Error::illegal_argument(format!(
                "[size] must be greater than 0. Found [{size}] in [{name}]"
            ));
            return Err(params.refused("size", cause));
        }
        let after = match params.object("after")?.map(Node::to_value).transpose()? {
            Some(Value::Object(after)) => Some(after),
            _ => None,
        };
        params.finish()?;
        Ok(CompositeAggregation {
            sources,
            size: size as usize,
            after,
        })
    }

    /// Compares two keys in the order of the sources.
    fn compare(&self, a: &Key, b: &Key) -> Ordering {
        let (Key::Several(a), Key::Several(b)) = (a, b) else {
            return Ordering::Equal;
        };
        let each = self
            .sources
            .iter()
            .zip(a.iter().zip(b))
            .map(|(source, (a, b))| match (a, b, source.missing_order) {
                (Key::Null, Key::Null, _) => Ordering::Equal,
                (Key::Null, _, MissingOrder::First) | (_, Key::Null, MissingOrder::Last) => {
                    Ordering::Less
                }
                (_, Key::Null, MissingOrder::First) | (Key::Null, _, MissingOrder::Last) => {
                    Ordering::Greater
                }
                _ if source.descending => b.cmp(a),
                _ => a.cmp(b),
            });
        each.into_iter()
            .find(|ordering| ordering.is_ne())
            .unwrap_or(Ordering::Equal)
    }

    /// Keeps the `size` buckets that sort first, in no particular order.
    fn page(&self, list: &mut Vec<Bucket>) {
        if list.len() > self.size {
            list.select_nth_unstable_by(self.size, |a, b| self.compare(&a.key, &b.key));
            list.truncate(self.size);
        }
    }
}

impl Source {
    fn read(outer: &Params<'_>, node: &Node<'_>) -> Result<Self> {
        let mut fields = node.fields();
        let Some(first) = fields.next() else {
            return Err(parsing_at(node.close, "expected a source"));
        };
        let (name, definition) = first?;
        let Some(inner) = definition.fields().next() else {
            return Err(parsing_at(definition.close, "expected a source"));
        };
        let (kind, body) = inner?;
        if let Some(second) = fields.next() {
            let reason = "Failed to parse object: expecting token of type [START_OBJECT] but found [VALUE_STRING]";
            return Err(parsing_at(second?.1.location, reason));
        }
        let params = outer.inner(kind, body)?;
        let values = ValuesParams::read(&params)?;
        let kind = match kind {
            "terms" => SourceKind::Terms,
            "histogram" => match params.double("interval")? {
                Some(interval) if interval > 0.0 => SourceKind::Histogram(interval),
                Some(_) => {
                    let cause = Error::illegal_argument(
                        "[interval] must be greater than 0 for [histogram] source",
                    );
                    return Err(params.refused("interval", cause));
                }
                None => return Err(Error::illegal_argument("Required [interval]")),
            },
            "date_histogram" => {
                let interval = read_interval(&params)?;
                let zone = values
                    .zone
                    .as_deref()
                    .map(parse_zone)
                    .transpose()?
                    .unwrap_or(TimeZone::UTC);
                let offset = match params.get("offset")?.map(text_of).transpose()? {
                    None => 0,
                    Some(text) => offset_millis(&text)?,
                };
                SourceKind::Dates(
                    interval.map(|interval| DateRounding::new(interval, zone, offset)),
                )
            }
            "geotile_grid" => {
                let cells = Cells::tiles(params.get("precision")?);
                SourceKind::Tiles(cells.map_err(|cause| params.refused("precision", cause))?)
            }
            _ => {
                return Err(parsing_at(
                    body.location,
                    format!("invalid source type: {kind}"),
                ));
            }
        };
        let descending = match params
            .text("order")?
            .map(|order| order.to_lowercase())
            .as_deref()
        {
            None | Some("asc") => false,
            Some("desc") => true,
            Some(other) => {
                return Err(params.refused(
                    "order",
                    Error::illegal_argument(format!("Unknown sort order [{other}]")),
                ));
            }
        };
        let missing_bucket = params.flag("missing_bucket")?.unwrap_or(false);
        let missing_order = match params.constant("missing_order")?.as_deref() {
            None | Some("default") => MissingOrder::Default,
            Some("first") => MissingOrder::First,
            Some("last") => MissingOrder::Last,
            Some(other) => {
                return Err(params.refused(
                    "missing_order",
                    Error::illegal_argument(format!("Unknown missing order [{other}]")),
                ));
            }
        };
        params.finish()?;
        values.check_field()?;
        Ok(Source {
            name: name.to_owned(),
            values,
            kind,
            descending,
            missing_bucket,
            missing_order,
        })
    }

    /// Returns how the keys follow from the raw doc values, if they have their order.
    fn ordered(&self, field: &ValuesField) -> Option<OrderedSource> {
        let is_plain = field.missing.is_none()
            && field.flat_path.is_none()
            && field.constant.is_none()
            && !field.as_text;
        let is_fixed =
            |zone: &str| parse_zone(zone).is_ok_and(|zone| zone.to_fixed_offset().is_ok());
        let keys = match (&self.kind, field.kind) {
            (SourceKind::Terms, ValuesKind::Text) => RawKeys::Text,
            (SourceKind::Terms, ValuesKind::Long | ValuesKind::Date) => RawKeys::Long,
            (SourceKind::Dates(Ok(rounding)), ValuesKind::Long | ValuesKind::Date)
                if self.values.zone.as_deref().is_none_or(is_fixed) =>
            {
                RawKeys::Dates(rounding.clone())
            }
            _ => return None,
        };
        if !is_plain {
            return None;
        }
        Some(OrderedSource {
            column: field.column.clone()?,
            keys,
            descending: self.descending,
        })
    }

    /// Converts this source's `after` value to a key.
    fn after(&self, field: &ValuesField, value: &Value, now_millis: i64) -> Result<Key> {
        if value.is_null() && self.missing_bucket {
            return Ok(Key::Null);
        }
        if value.is_null() || value.is_array() || value.is_object() {
            let reason = format!(
                "Invalid value for [after.{}], expected comparable, got [{value}]",
                self.name
            );
            return Err(Error::illegal_argument(reason));
        }
        if let SourceKind::Tiles(_) = self.kind {
            return Cells::tile(value.as_str().unwrap_or_default()).map(Key::Unsigned);
        }
        if let SourceKind::Histogram(_) = self.kind {
            return field.number_of(value, now_millis, None).map(Key::Double);
        }
        Ok(match field.kind {
            ValuesKind::Text => match value {
                Value::String(text) => Key::Text(text.clone()),
                _ => {
                    return Err(Error::illegal_argument(
                        "invalid value, expected string, got Integer",
                    ));
                }
            },
            ValuesKind::Ip => Key::Ip(ip_of(value)?),
            ValuesKind::Double | ValuesKind::Scaled(_) => {
                Key::Double(field.number_of(value, now_millis, None)?)
            }
            ValuesKind::Unsigned | ValuesKind::Point => Key::Unsigned(
                match value.as_u64().or_else(|| value.as_str()?.parse().ok()) {
                    Some(number) => number,
                    None => field.number_of(value, now_millis, None)? as u64,
                },
            ),
            _ => match value.as_i64().or_else(|| {
                if field.kind == ValuesKind::Long {
                    value.as_str()?.parse().ok()
                } else {
                    None
                }
            }) {
                Some(number) => Key::Long(number),
                None => Key::Long(
                    field.number_of(value, now_millis, self.values.zone.as_deref())? as i64,
                ),
            },
        })
    }
}

/// Parses an offset: `+6h`, `-1d`, or milliseconds.
pub(super) fn offset_millis(text: &str) -> Result<i64> {
    if let Ok(millis) = plain_integer(text).parse() {
        return Ok(millis);
    }
    let (sign, size) = match text.strip_prefix('-') {
        Some(size) => (-1, size),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let time = units::parse_time(size, "DateHistogramAggregationBuilder.parseOffset")?;
    Ok(sign
        * time.map_or(0, |time| {
            i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
        }))
}

impl Aggregation for CompositeAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let now_millis = building.query.now_millis;
        if let Some(parent) = building
            .parent
            .filter(|parent| parent.aggregation.sorts() != Sorts::Single)
        {
            let reason = format!(
                "[composite] aggregation cannot be used with a parent aggregation of type: [{}]",
                parent.kind
            );
            return Err(Error::illegal_argument(reason));
        }
        if let Some(after) = self
            .after
            .as_ref()
            .filter(|after| after.len() != self.sources.len())
        {
            let reason = format!(
                "[after] has {} value(s) but [sources] has {}",
                after.len(),
                self.sources.len()
            );
            return Err(Error::illegal_argument(reason));
        }
        let limit = building.memory.buckets_max();
        if self.size > limit {
            return Err(Error::TooManyBuckets {
                limit,
                buckets: self.size,
            });
        }
        let mut fields = Vec::new();
        let mut formats = Vec::new();
        let mut after = Vec::new();
        let mut ordered = Vec::new();
        for source in &self.sources {
            if source.missing_order != MissingOrder::Default && !source.missing_bucket {
                return Err(Error::illegal_argument(
                    "missing_order require missing_bucket is true",
                ));
            }
            let accepts = match source.kind {
                SourceKind::Terms => Accepts::Anything,
                SourceKind::Tiles(_) => Accepts::Points,
                SourceKind::Histogram(_) | SourceKind::Dates(_) => Accepts::Numbers,
            };
            let kind = match source.kind {
                SourceKind::Terms => "composite",
                SourceKind::Tiles(_) => "geotile_grid",
                SourceKind::Histogram(_) => "histogram",
                SourceKind::Dates(_) => "date_histogram",
            };
            let field = source.values.resolve(kind, accepts, building)?;
            // Under several owning buckets, each has a page of its own.
            let ordered_source = if building.is_single {
                field.as_ref().and_then(|field| source.ordered(field))
            } else {
                None
            };
            ordered.push(ordered_source);
            let given = self
                .after
                .as_ref()
                .and_then(|after| after.get(&source.name));
            if let Some(after_all) = &self.after
                && !after_all.contains_key(&source.name)
            {
                return Err(Error::illegal_argument(format!(
                    "Missing value for [after.{}]",
                    source.name
                )));
            }
            let Some(field) = field else {
                formats.push(Format::Unmapped);
                after.push(match given {
                    None | Some(Value::Null) => Key::Null,
                    Some(value) => Key::Text(crate::sort::keys::text_of(value)),
                });
                fields.push(Field {
                    part: Part::Absent,
                    with_missing: source.missing_bucket,
                    with_repeats: true,
                });
                continue;
            };
            after.push(given.map_or(Ok(Key::Null), |value| {
                source.after(&field, value, now_millis)
            })?);
            // Date keys are numbers unless the request gives a format.
            formats.push(match (&source.values.format, &field.format) {
                (None, Format::Date { .. }) => Format::Long,
                _ => field.format.clone(),
            });
            let part = match &source.kind {
                SourceKind::Terms => Part::Values(Box::new(Keys::new(field, building)?)),
                SourceKind::Histogram(interval) => {
                    Part::Histogram(Doubles::new(field, now_millis)?, *interval)
                }
                SourceKind::Dates(rounding) => Part::Dates(
                    Longs::new(field, now_millis)?,
                    DateIntervals::new(rounding.as_ref().map_err(Error::illegal_argument)?),
                ),
                SourceKind::Tiles(cells) => Part::Tiles(Points::new(field)?, *cells),
            };
            // Without a query OpenSearch reads the first source from the index, where a document is
            // listed once for each key.
            let is_from_index = fields.is_empty()
                && building
                    .query
                    .search
                    .is_some_and(|search| search.query.as_ref().is_none_or(Query::is_match_all))
                && matches!(source.kind, SourceKind::Terms | SourceKind::Dates(_))
                && !source.missing_bucket
                && source.values.script.is_none();
            fields.push(Field {
                part,
                with_missing: source.missing_bucket,
                with_repeats: !is_from_index,
            });
        }
        let after = self.after.as_ref().map(|_| Key::Several(after));
        Ok(Box::new(CompositeCollector {
            asked: self,
            shard: building.query.shard,
            leaf: None,
            combinations: Combinations::new(fields, &building.memory),
            format: Format::Several(formats),
            bounds: PageBounds::new(ordered, after.as_ref()),
            after,
            best: Vec::new(),
            ranked: 0,
            on_page: Chosen::default(),
            subs: Subs::new(subs, &building.cut())?,
            table: BucketTable::new(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        self.page(&mut buckets.list);
        buckets.list.sort_by(|a, b| self.compare(&a.key, &b.key));
        reducing.add_buckets(buckets.list.len())?;
        let printers = buckets.format.printers(self.sources.len());
        if self.after.is_some() {
            buckets
                .list
                .iter()
                .try_for_each(|bucket| check_readable(&printers, &bucket.key))?;
        }
        let mut fields = Map::new();
        if let Some(last) = buckets.list.last() {
            fields.insert("after_key".to_owned(), self.shown(&printers, &last.key));
        }
        let mut rows = Vec::with_capacity(buckets.list.len());
        for bucket in buckets.list {
            let mut shown = Map::new();
            shown.insert("key".to_owned(), self.shown(&printers, &bucket.key));
            shown.insert("doc_count".to_owned(), bucket.doc_count.into());
            let subs = subs.finish(bucket.subs, reducing)?;
            rows.push(Row {
                name: String::new(),
                key: bucket.key,
                doc_count: bucket.doc_count,
                fields: shown,
                subs,
            });
        }
        Ok(Body::Buckets(BucketList {
            typed: "composite",
            fields,
            rows,
            keyed: false,
            dates: None,
        }))
    }
}

impl CompositeAggregation {
    fn shown(&self, printers: &[Printer], key: &Key) -> Value {
        let keys = if let Key::Several(keys) = key {
            keys.as_slice()
        } else {
            &[]
        };
        let shown = self.sources.iter().zip(keys.iter().zip(printers));
        let shown = shown.map(|(source, (key, printer))| {
            if let (SourceKind::Tiles(cells), Key::Unsigned(cell)) = (&source.kind, key) {
                return (source.name.clone(), cells.name(*cell).into());
            }
            let value = match printer {
                // Boolean keys are rendered as JSON booleans.
                Printer::Boolean => key
                    .number()
                    .map_or(Value::Null, |number| (number != 0.0).into()),
                _ => printer.key(key).map_or_else(|| key.to_json(), Value::from),
            };
            (source.name.clone(), value)
        });
        Value::Object(shown.collect())
    }
}

/// Fails if a date in `key` would not be the same date as `after`. The next page would then repeat
/// or skip buckets, and might never end.
fn check_readable(printers: &[Printer], key: &Key) -> Result<()> {
    let Key::Several(parts) = key else {
        return Ok(());
    };
    for (printer, part) in printers.iter().zip(parts) {
        if let (Printer::Date(format, zone), Key::Long(millis)) = (printer, part) {
            let text = format.print_in(*millis, zone);
            if parse_date_math(&text, format, 0, Rounding::Down, Some(zone)).ok() != Some(*millis) {
                return Err(Error::illegal_argument(format!(
                    "Format [{}] prints the key [{millis}] as [{text}], which does not read back as that key, so [after] cannot page with it",
                    format.name()
                )));
            }
        }
    }
    Ok(())
}

struct CompositeCollector<'s> {
    asked: &'s CompositeAggregation,
    shard: &'s ShardSearcher,
    leaf: Option<SegmentContext<'s>>,
    combinations: Combinations,
    format: Format,
    after: Option<Key>,
    bounds: PageBounds,
    /// The keys that may be on the page, among the first `ranked` combinations.
    best: Vec<Key>,
    ranked: u64,
    on_page: Chosen,
    subs: Subs<'s>,
    table: BucketTable,
}

impl CompositeCollector<'_> {
    fn add_counts(&mut self, owning: u32, counts: NumberCounts) -> Result<()> {
        for (number, documents) in counts {
            self.table.count_key(owning, number.into(), documents)?;
        }
        self.narrow()
    }

    /// Moves the end of the page forward, when the page is first full and then whenever a quarter
    /// more keys have come.
    fn narrow(&mut self) -> Result<()> {
        let asked = self.asked;
        let had = self.best.len();
        let new =
            (self.ranked..self.combinations.count()).map(|number| self.combinations.key(number));
        self.best.extend(new.filter(|key| {
            self.after
                .as_ref()
                .is_none_or(|after| asked.compare(after, key).is_lt())
        }));
        self.ranked = self.combinations.count();
        if self.best.len() < asked.size
            || (had >= asked.size && self.best.len() <= asked.size + asked.size / 4)
        {
            return Ok(());
        }
        self.bounds.end_at(
            self.best
                .select_nth_unstable_by(asked.size - 1, |a, b| asked.compare(a, b))
                .1,
        )?;
        self.best.truncate(asked.size);
        Ok(())
    }
}

impl Collector for CompositeCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.leaf = Some(SegmentContext::at(self.shard, leaf.ord));
        self.combinations.open(leaf)?;
        self.bounds.open(leaf)?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if let (Owning::One(owning), true) = (
            batch.owning,
            self.subs.is_empty() && batch.weights.is_empty(),
        ) && let Some(block) = batch
            .block()
            .filter(|block| !self.bounds.excludes_block(*block))
            && let Some(counts) = self.combinations.count_block(batch, block)?
        {
            return self.add_counts(owning, counts);
        }
        let batch = &match self.bounds.excluded(batch.docs) {
            None => *batch,
            Some(excluded) => {
                let positions: Vec<u32> = (0..)
                    .zip(excluded)
                    .filter_map(|(at, is_excluded)| (!is_excluded).then_some(at))
                    .collect();
                self.on_page.select(batch, &positions)
            }
        };
        if batch.docs.is_empty() {
            return Ok(());
        }
        self.combinations.read(batch)?;
        self.table
            .collect_all(batch, &self.combinations.read, &mut self.subs)?;
        self.narrow()
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        if self.subs.is_empty()
            && let Some(leaf) = self.leaf
            && let Some(counts) = self.combinations.count_segment(leaf, &docs)?
        {
            return self.add_counts(owning, counts);
        }
        let group = self
            .leaf
            .map_or(1, |leaf| group_blocks(leaf.segment.max_doc()));
        let mut from = docs.start;
        while from < docs.end {
            budget::tick();
            let block = from as usize / BLOCK;
            let is_group = block.is_multiple_of(group)
                && self
                    .bounds
                    .has_one_key(|column| column.group_bounds(block / group));
            let run = from..docs
                .end
                .min(((block + if is_group { group } else { 1 }) * BLOCK) as DocId);
            from = run.end;
            if self.bounds.excludes_block(block) {
                continue;
            }
            if !is_group
                && !self
                    .bounds
                    .has_one_key(|column| column.document_bounds(block))
            {
                self.collect_lists(run, owning)?;
                continue;
            }
            self.combinations.read(&Batch::of(&[run.start]))?;
            for number in &self.combinations.read.values {
                self.table
                    .collect_run(run.clone(), (owning, *number), &mut self.subs)?;
            }
            self.narrow()?;
        }
        Ok(())
    }

    /// A key on the page of all documents is on the page of each slice that has it. Other sources
    /// than dates may have too many keys to keep for each slice.
    fn is_sliceable(&self) -> bool {
        self.asked
            .sources
            .iter()
            .all(|source| matches!(source.kind, SourceKind::Dates(_)))
            && self.subs.are_sliceable()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self
            .table
            .take(owning)
            .into_iter()
            .map(|(number, ordinal, count)| (self.combinations.key(number), ordinal, count));
        let is_behind = |key: &Key| {
            self.after
                .as_ref()
                .is_none_or(|after| self.asked.compare(after, key).is_lt())
        };
        let mut found: Vec<(Key, u32, u64)> = found.filter(|(key, ..)| is_behind(key)).collect();
        if found.len() > self.asked.size {
            found.select_nth_unstable_by(self.asked.size, |(a, ..), (b, ..)| {
                self.asked.compare(a, b)
            });
            found.truncate(self.asked.size);
        }
        let make = |(key, ordinal, count)| self.subs.bucket(key, (ordinal, count));
        let mut list = found
            .into_iter()
            .map(make)
            .collect::<Result<Vec<Bucket>>>()?;
        by_key(&mut list);
        Ok(Partial::Buckets(Buckets {
            list,
            format: self.format.clone(),
            ..Buckets::default()
        }))
    }
}
