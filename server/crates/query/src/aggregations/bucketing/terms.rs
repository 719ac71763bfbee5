//! `terms`: a bucket for each value of a field. The top buckets are returned.

use super::include::Include;
use super::included::Included;
use super::pruning::Pruning;
use super::thresholds::Thresholds;
use super::top_keywords;
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::{BucketTable, Counted};
use crate::aggregations::collector::{Batch, Collector, CollectorContext, Plan, each_list_of};
use crate::aggregations::format::Printer;
use crate::aggregations::keys::Keys;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::{Order, by_key};
use crate::aggregations::partial::{Bucket, Buckets, Partial};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use serde_json::Map;
use std::collections::HashSet;
use std::ops::Range;
use std::rc::Rc;
use tandem_common::json::Params;
use tandem_common::{Error, Result};
use tantivy::DocId;

/// Merging the buckets of slices pays for this many values, and for more if each has this many
/// documents.
const FEW_VALUES: u64 = 4_096;
const DOCUMENTS_PER_VALUE: u64 = 32;

/// The default `size`.
const SIZE_DEFAULT: i32 = 10;

/// Validates `collect_mode`, which has no effect on the result.
///
/// # Errors
/// An unknown mode.
pub(super) fn check_collect_mode(params: &Params<'_>) -> Result<()> {
    match params.text("collect_mode")?.as_deref() {
        None | Some("breadth_first" | "depth_first") => Ok(()),
        Some(other) => Err(params.refused(
            "collect_mode",
            Error::parse(format!("no [collect_mode] found for value [{other}]")),
        )),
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
        Ok(TermsAggregation {
            values,
            thresholds,
            order,
            include,
            shows_error,
            hint,
        })
    }
}

impl Aggregation for TermsAggregation {
    fn sees_all_documents(&self) -> bool {
        self.thresholds.min_doc_count == 0
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        self.order.check(subs)?;
        let field = self.values.resolve("terms", Accepts::Anything, building)?;
        let Some(field) = field else {
            return Ok(Box::new(Unmapped));
        };
        if let Some(hint) = self.hint.as_deref().filter(|hint| {
            field.kind == ValuesKind::Text && !["map", "global_ordinals"].contains(hint)
        }) {
            let reason = format!(
                "Unknown `execution_hint`: [{hint}], expected any of [map, global_ordinals]"
            );
            return Err(Error::illegal_argument(reason));
        }
        let include = self.include.resolve(&field, building)?;
        let is_plain = building.parent.is_none()
            && !building.has_weights
            && subs.entries.is_empty()
            && include.is_none()
            && self.order == Order::count_desc();
        let is_usual =
            self.thresholds.min_doc_count > 0 && self.thresholds.shard_min_doc_count <= 1;
        if is_plain && is_usual && top_keywords::fits(&field) {
            return Ok(top_keywords::collector(
                field,
                self.thresholds.shard_size,
                building,
            ));
        }
        let values = field.distinct_values(building.query.shard)?;
        let mut below = Subs::new(subs, &building.cut())?;
        let pruning = Pruning::plan(
            self.thresholds,
            values,
            (&self.order, subs, &mut below),
            building,
        )?;
        Ok(Box::new(TermsCollector {
            asked: self,
            tree: subs,
            subs: below,
            pruning,
            keys: Keys::new(field, building)?,
            included: Included::of(include),
            table: BucketTable::new(&building.memory),
            empty: HashSet::new(),
            has_few_values: values.is_some_and(|values| {
                values <= FEW_VALUES.max(building.query.shard.documents() / DOCUMENTS_PER_VALUE)
            }) && !self.thresholds.prunes_most_of(values),
            has_many_values: values.is_some_and(|values| {
                values >= building.query.shard.thresholds.partitioned_keys_min
            }) && self.thresholds.prunes_most_of(values),
            plan: Rc::clone(&building.plan),
        }))
    }

    fn prune(&self, partial: &mut Partial, subs: &Tree) {
        let Partial::Buckets(buckets) = partial else {
            return;
        };
        buckets
            .list
            .retain(|bucket| bucket.doc_count >= self.thresholds.shard_min_doc_count);
        let is_whole = buckets.list.len() < self.thresholds.shard_size;
        self.thresholds
            .truncate(buckets, is_whole, &self.order, subs);
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        let printer = buckets.format.printer();
        finish_terms(
            buckets,
            (&self.thresholds, &self.order),
            self.shows_error,
            subs,
            reducing,
            &|bucket| keyed_row(&printer, bucket),
        )
        .map(Body::Buckets)
    }
}

/// The final reduce of `terms` and `multi_terms`: keeps the top buckets and computes their error
/// bounds.
pub(super) fn finish_terms(
    mut buckets: Buckets,
    (thresholds, order): (&Thresholds, &Order),
    shows_error: bool,
    subs: &Tree,
    reducing: &Reducing,
    row_of: &dyn Fn(&Bucket) -> Row,
) -> Result<BucketList> {
    buckets
        .list
        .retain(|bucket| bucket.doc_count >= thresholds.min_doc_count);
    let others = order.apply(&mut buckets.list, thresholds.size, subs) + buckets.others;
    // A single shard result is exact: no other shard can add to the terms it omitted. OpenSearch
    // still reports an unknown error as such.
    let error = if buckets.lists <= 1 {
        buckets.error.map(|_| 0)
    } else {
        buckets.error
    };
    reducing.add_buckets(buckets.list.len())?;
    let mut rows = Vec::with_capacity(buckets.list.len());
    for bucket in buckets.list {
        let own = error.map(|error| {
            if buckets.lists <= 1 {
                0
            } else {
                error.saturating_sub(bucket.known_error)
            }
        });
        let mut row = row_of(&bucket);
        if shows_error {
            row.fields
                .insert("doc_count_error_upper_bound".to_owned(), shown_error(own));
        }
        row.subs = subs.finish(bucket.subs, reducing)?;
        rows.push(row);
    }
    let mut fields = Map::new();
    fields.insert("doc_count_error_upper_bound".to_owned(), shown_error(error));
    fields.insert("sum_other_doc_count".to_owned(), others.into());
    Ok(BucketList {
        typed: buckets.format.terms_type(),
        fields,
        rows,
        keyed: false,
        dates: None,
    })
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
    Row {
        name,
        key: bucket.key.clone(),
        doc_count: bucket.doc_count,
        fields,
        subs: Vec::new(),
    }
}

struct TermsCollector<'s> {
    asked: &'s TermsAggregation,
    tree: &'s Tree,
    subs: Subs<'s>,
    /// Set until the first result is taken.
    pruning: Option<Pruning<'s>>,
    keys: Keys,
    included: Included,
    table: BucketTable,
    /// With `min_doc_count: 0`, the codes of all included values in the shard.
    empty: HashSet<u64>,
    /// Whether it costs little to keep all buckets, as a slice must.
    has_few_values: bool,
    /// Whether most of the time goes into buckets that are pruned, which partitions share.
    has_many_values: bool,
    plan: Rc<Plan>,
}

impl TermsCollector<'_> {
    /// Records the included values of all documents in a segment, matching or not.
    fn record_all_values(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        each_list_of(leaf, &mut |docs| {
            self.included.read(&mut self.keys, &Batch::of(docs))?;
            self.empty.extend(&self.keys.read.values);
            Ok(())
        })
    }
}

impl Collector for TermsCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.keys.partition = self.plan.partition.get();
        self.keys.open(leaf)?;
        if let Some(lowest) = self.keys.lowest() {
            self.table.begin_at(lowest);
        }
        if self.asked.thresholds.min_doc_count == 0 {
            self.record_all_values(leaf)?;
        }
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.included.read(&mut self.keys, batch)?;
        self.table
            .collect_all(batch, &self.keys.read, &mut self.subs)
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        let known = if self.subs.is_empty() {
            self.keys.frequencies(&docs)?
        } else {
            None
        };
        let Some(known) = known else {
            return self.collect_lists(docs, owning);
        };
        for (code, documents) in known {
            if self.keys.partition.has(code) && self.included.has(&self.keys, code) {
                self.table.count_key(owning, code, documents)?;
            }
        }
        Ok(())
    }

    fn is_sliceable(&self) -> bool {
        self.has_few_values && self.asked.thresholds.min_doc_count > 0 && self.subs.are_sliceable()
    }

    fn is_partitionable(&self) -> bool {
        self.has_many_values
            && self.asked.thresholds.min_doc_count > 0
            && self.keys.are_partitionable()
            && self.subs.ignore_other_buckets()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        if let Some(pruning) = self.pruning.take() {
            pruning.run(&mut self.table, &mut self.subs, |a, b| {
                self.keys.compare(a, b)
            })?;
        }
        for code in &self.empty {
            self.table.ordinal(owning, *code)?;
        }
        let found = self.table.take(owning);
        let format = self.keys.format.clone();
        if self.plan.is_slice.get() {
            let make = |(code, ordinal, count): Counted| {
                self.subs.bucket(self.keys.key(code), (ordinal, count))
            };
            let mut list = found.into_iter().map(make).collect::<Result<Vec<_>>>()?;
            by_key(&mut list);
            return Ok(Partial::Buckets(Buckets {
                list,
                format,
                ..Buckets::default()
            }));
        }
        let keys = &self.keys;
        let below = (&self.asked.order, self.tree, &mut self.subs);
        let buckets = self.asked.thresholds.build(
            found,
            below,
            |code| keys.key(code),
            |a, b| keys.compare(a, b),
        )?;
        Ok(Partial::Buckets(Buckets {
            format,
            others: buckets.others + self.table.pruned(owning),
            ..buckets
        }))
    }
}
