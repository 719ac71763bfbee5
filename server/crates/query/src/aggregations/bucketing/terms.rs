//! `terms`: a bucket for each value of a field. The top buckets are returned.

use super::include::Include;
use super::top_keywords;
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext, Owning, Subs, each_list_of};
use crate::aggregations::format::Printer;
use crate::aggregations::keys::Keys;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::{Order, by_key};
use crate::aggregations::partial::{Bucket, Buckets, Partial};
use crate::aggregations::reading::has_repeats;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use serde_json::Map;
use std::collections::HashSet;
use std::ops::Range;
use tandem_common::json::Params;
use tandem_common::{Error, Result};
use tantivy::DocId;

/// The default `size`.
const SIZE_DEFAULT: i32 = 10;

/// Limits on the number of buckets and on their doc counts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Thresholds {
    pub(super) size: usize,
    /// How many buckets a shard returns. The default is usually enough to include the global top `size`.
    pub(super) shard_size: usize,
    pub(super) min_doc_count: u64,
    pub(super) shard_min_doc_count: u64,
}

impl Thresholds {
    /// Parses `size`, `shard_size`, `min_doc_count` and `shard_min_doc_count`.
    ///
    /// # Errors
    /// A size that is not positive, or a negative count.
    pub(super) fn read(name: &str, params: &Params<'_>, (size, min_doc_count): (i32, i64), by_key: bool) -> Result<Self> {
        let positive = |key: &'static str| -> Result<Option<i32>> {
            let Some(number) = params.int(key)? else { return Ok(None) };
            if number > 0 {
                return Ok(Some(number));
            }
            let cause = Error::illegal_argument(format!("[{}] must be greater than 0. Found [{number}] in [{name}]", camel(key)));
            Err(params.refused(key, cause))
        };
        let not_negative = |key: &'static str| -> Result<Option<i64>> {
            let Some(number) = params.long(key)? else { return Ok(None) };
            if number >= 0 {
                return Ok(Some(number));
            }
            let reason = format!("[{}] must be greater than or equal to 0. Found [{number}] in [{name}]", camel(key));
            let cause = Error::illegal_argument(reason);
            Err(params.refused(key, cause))
        };
        let size = positive("size")?.unwrap_or(size) as usize;
        let shard_size = positive("shard_size")?.map(|size| size as usize);
        let min_doc_count = not_negative("min_doc_count")?.unwrap_or(min_doc_count) as u64;
        let shard_min_doc_count = not_negative("shard_min_doc_count")?.unwrap_or(0) as u64;
        let usual = if by_key { size } else { size + size / 2 + 10 };
        Ok(Thresholds {
            size,
            shard_size: shard_size.unwrap_or(usual).max(size),
            min_doc_count,
            shard_min_doc_count: shard_min_doc_count.min(min_doc_count),
        })
    }
}

/// Converts a parameter name to the camel case of OpenSearch's error messages: `min_doc_count` becomes `minDocCount`.
fn camel(key: &str) -> String {
    let mut parts = key.split('_');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |name, part| name + &part[..1].to_uppercase() + &part[1..])
}

/// Validates `collect_mode`, which has no effect on the result.
///
/// # Errors
/// An unknown mode.
pub(super) fn check_collect_mode(params: &Params<'_>) -> Result<()> {
    match params.text("collect_mode")?.as_deref() {
        None | Some("breadth_first" | "depth_first") => Ok(()),
        Some(other) => Err(params.refused("collect_mode", Error::parse(format!("no [collect_mode] found for value [{other}]")))),
    }
}

/// `terms` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct TermsAggregation {
    values: ValuesParams,
    thresholds: Thresholds,
    order: Order,
    include: Include,
    shows_error: bool,
    /// `execution_hint`: validated, but has no effect on the result.
    hint: Option<String>,
}

impl TermsAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let order = Order::read(&params)?.unwrap_or_else(Order::count_desc);
        let thresholds = Thresholds::read(name, &params, (SIZE_DEFAULT, 1), order.is_key())?;
        let include = Include::read(&params)?;
        let shows_error = params.flag("show_term_doc_count_error")?.unwrap_or(false);
        check_collect_mode(&params)?;
        let hint = params.text("execution_hint")?;
        params.finish()?;
        values.check_field()?;
        Ok(TermsAggregation { values, thresholds, order, include, shows_error, hint })
    }
}

impl Aggregation for TermsAggregation {
    fn sees_all_documents(&self) -> bool {
        self.thresholds.min_doc_count == 0
    }

    fn collector<'s>(&'s self, subs: &'s Tree, building: &CollectorContext<'s>) -> Result<Box<dyn Collector + 's>> {
        self.order.check(subs)?;
        let field = self.values.resolve("terms", Accepts::Anything, building)?;
        let Some(field) = field else { return Ok(Box::new(Unmapped)) };
        if let Some(hint) = self.hint.as_deref().filter(|hint| field.kind == ValuesKind::Text && !["map", "global_ordinals"].contains(hint))
        {
            let reason = format!("Unknown `execution_hint`: [{hint}], expected any of [map, global_ordinals]");
            return Err(Error::illegal_argument(reason));
        }
        let include = self.include.resolve(&field, building)?;
        let is_plain = building.parent.is_none()
            && !building.has_weights
            && subs.entries.is_empty()
            && include.is_none()
            && self.order == Order::count_desc();
        let is_usual = self.thresholds.min_doc_count > 0 && self.thresholds.shard_min_doc_count <= 1;
        if is_plain && is_usual && top_keywords::fits(&field) {
            return Ok(top_keywords::collector(field, self.thresholds.shard_size, building));
        }
        Ok(Box::new(TermsCollector {
            asked: self,
            tree: subs,
            subs: Subs::new(subs, &building.cut())?,
            keys: Keys::new(field, building.query.now_millis, &building.memory)?,
            include,
            allowed: Vec::new(),
            table: BucketTable::new(&building.memory),
            chosen: Chosen::default(),
            ordinals: Vec::new(),
            empty: HashSet::new(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let buckets = if let Partial::Buckets(buckets) = partial { buckets } else { Buckets::default() };
        let printer = buckets.format.printer();
        finish_terms(buckets, (&self.thresholds, &self.order), self.shows_error, subs, reducing, &|bucket| keyed_row(&printer, bucket))
            .map(Body::Buckets)
    }
}

/// The final reduce of `terms` and `multi_terms`: keeps the top buckets and computes their error bounds.
pub(super) fn finish_terms(
    mut buckets: Buckets,
    (thresholds, order): (&Thresholds, &Order),
    shows_error: bool,
    subs: &Tree,
    reducing: &Reducing,
    row_of: &dyn Fn(&Bucket) -> Row,
) -> Result<BucketList> {
    buckets.list.retain(|bucket| bucket.doc_count >= thresholds.min_doc_count);
    let others = order.apply(&mut buckets.list, thresholds.size, subs) + buckets.others;
    // A single shard result is exact: no other shard can add to the terms it omitted. OpenSearch still reports an unknown error as such.
    let error = if buckets.lists <= 1 { buckets.error.map(|_| 0) } else { buckets.error };
    reducing.add_buckets(buckets.list.len())?;
    let mut rows = Vec::with_capacity(buckets.list.len());
    for bucket in buckets.list {
        let own = error.map(|error| if buckets.lists <= 1 { 0 } else { error.saturating_sub(bucket.known_error) });
        let mut row = row_of(&bucket);
        if shows_error {
            row.fields.insert("doc_count_error_upper_bound".to_owned(), shown_error(own));
        }
        row.subs = subs.finish(bucket.subs, reducing)?;
        rows.push(row);
    }
    let mut fields = Map::new();
    fields.insert("doc_count_error_upper_bound".to_owned(), shown_error(error));
    fields.insert("sum_other_doc_count".to_owned(), others.into());
    Ok(BucketList { typed: buckets.format.terms_type(), fields, rows, keyed: false, dates: None })
}

/// Renders `doc_count_error_upper_bound`, which is -1 if unknown.
pub(super) fn shown_error(error: Option<u64>) -> serde_json::Value {
    error.map_or_else(|| (-1).into(), Into::into)
}

/// Builds a response bucket with `key`, `doc_count` and, if the format has one, `key_as_string`.
pub(super) fn keyed_row(printer: &Printer, bucket: &Bucket) -> Row {
    let mut fields = Map::new();
    fields.insert("key".to_owned(), bucket.key.to_json());
    let text = printer.key(&bucket.key);
    let name = text.clone().unwrap_or_else(|| printer.text(&bucket.key));
    fields.extend(text.map(|text| ("key_as_string".to_owned(), text.into())));
    fields.insert("doc_count".to_owned(), bucket.doc_count.into());
    Row { name, key: bucket.key.clone(), doc_count: bucket.doc_count, fields, subs: Vec::new() }
}

struct TermsCollector<'s> {
    asked: &'s TermsAggregation,
    tree: &'s Tree,
    subs: Subs<'s>,
    keys: Keys,
    include: Option<Include>,
    /// Caches the `include`/`exclude` decision for keyword and IP codes: 0 is unchecked, 1 included, 2 excluded.
    allowed: Vec<u8>,
    table: BucketTable,
    chosen: Chosen,
    /// The bucket ordinal of each document in a single-valued batch.
    ordinals: Vec<u32>,
    /// With `min_doc_count: 0`, the codes of all included values in the shard.
    empty: HashSet<u64>,
}

impl TermsCollector<'_> {
    fn is_included(&mut self, code: u64) -> bool {
        let Some(include) = &self.include else { return true };
        if !self.keys.has_small_codes() {
            return include.has(&self.keys.key(code));
        }
        let at = code as usize;
        if self.allowed.len() <= at {
            self.allowed.resize((at + 1).next_power_of_two(), 0);
        }
        match self.allowed.get_mut(at) {
            Some(known @ 0) => {
                *known = if include.has(&self.keys.key(code)) { 1 } else { 2 };
                *known == 1
            }
            Some(known) => *known == 1,
            None => false,
        }
    }

    /// Collects a batch in which each document has exactly one value.
    fn collect_single(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.ordinals.clear();
        if let (Owning::One(owning), true) = (batch.owning, batch.weights.is_empty()) {
            self.table.count_all(owning, &self.keys.read.values, &mut self.ordinals)?;
            return self.subs.collect(&Batch { owning: Owning::Each(&self.ordinals), ..*batch });
        }
        let mut last = None;
        for (at, code) in self.keys.read.values.iter().enumerate() {
            let owning = batch.owning.of(at);
            let ordinal = match last {
                // Consecutive documents often have the same value.
                Some((of, before, ordinal)) if (of, before) == (owning, *code) => ordinal,
                _ => self.table.ordinal(owning, *code)?,
            };
            last = Some((owning, *code, ordinal));
            self.table.count(ordinal, batch.weight(at));
            self.ordinals.push(ordinal);
        }
        self.subs.collect(&Batch { owning: Owning::Each(&self.ordinals), ..*batch })
    }

    /// Records the included values of all documents in a segment, matching or not.
    fn record_all_values(&mut self, place: SegmentContext<'_>) -> Result<()> {
        each_list_of(place, &mut |docs| {
            self.keys.read(&Batch::of(docs))?;
            let codes = std::mem::take(&mut self.keys.read.values);
            for code in &codes {
                if self.is_included(*code) {
                    self.empty.insert(*code);
                }
            }
            Ok(())
        })
    }

    /// Returns the top `shard_size` buckets and the total doc count of the rest. Keeps all if the order depends on a sub-aggregation.
    fn first(&self, mut found: Vec<(u64, u32, u64)>) -> (Vec<(u64, u32, u64)>, u64) {
        let keep = self.asked.thresholds.shard_size;
        if found.len() <= keep || self.asked.order.has_paths() {
            return (found, 0);
        }
        let compare = |a: &(u64, u32, u64), b: &(u64, u32, u64)| self.asked.order.compare_plain(a.2, b.2, || self.keys.compare(a.0, b.0));
        found.select_nth_unstable_by(keep, compare);
        let others = found.iter().skip(keep).map(|(_, _, count)| count).sum();
        found.truncate(keep);
        (found, others)
    }
}

impl Collector for TermsCollector<'_> {
    fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.keys.open(place)?;
        if let Some(lowest) = self.keys.lowest() {
            self.table.begin_at(lowest);
        }
        if self.asked.thresholds.min_doc_count == 0 {
            self.record_all_values(place)?;
        }
        self.subs.open(place)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.keys.read(batch)?;
        self.chosen.clear();
        if self.include.is_none() && self.keys.read.at.len() == batch.docs.len() && !has_repeats(&self.keys.read.at) {
            return self.collect_single(batch);
        }
        let (places, codes) = (std::mem::take(&mut self.keys.read.at), std::mem::take(&mut self.keys.read.values));
        for (at, code) in places.iter().zip(&codes) {
            if self.include.is_some() && !self.is_included(*code) {
                continue;
            }
            let at = *at as usize;
            let ordinal = self.table.collect(batch, at, *code)?;
            if !self.subs.is_empty() {
                self.chosen.push(batch, at, ordinal);
            }
        }
        (self.keys.read.at, self.keys.read.values) = (places, codes);
        self.subs.collect(&self.chosen.batch())
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        let known = if self.subs.is_empty() { self.keys.frequencies(&docs)? } else { None };
        let Some(known) = known else { return self.collect_lists(docs, owning) };
        for (code, documents) in known {
            if self.is_included(code) {
                let ordinal = self.table.ordinal(owning, code)?;
                self.table.count(ordinal, documents);
            }
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        if self.asked.thresholds.min_doc_count == 0 {
            for code in std::mem::take(&mut self.empty) {
                self.table.ordinal(owning, code)?;
                self.empty.insert(code);
            }
        }
        let mut found = self.table.take(owning);
        found.retain(|(_, _, count)| *count >= self.asked.thresholds.shard_min_doc_count);
        let is_whole = found.len() < self.asked.thresholds.shard_size;
        let (found, mut others) = self.first(found);
        let make = |(code, ordinal, count): (u64, u32, u64)| self.subs.bucket(self.keys.key(code), (ordinal, count));
        let mut list = found.into_iter().map(make).collect::<Result<Vec<Bucket>>>()?;
        if self.asked.order.has_paths() {
            others = self.asked.order.apply(&mut list, self.asked.thresholds.shard_size, self.tree);
        }
        let error = self.asked.order.error_of(&list, is_whole);
        list.iter_mut().for_each(|bucket| bucket.known_error = error.unwrap_or(0));
        by_key(&mut list);
        Ok(Partial::Buckets(Buckets { list, format: self.keys.format.clone(), others, error, ..Buckets::default() }))
    }
}
