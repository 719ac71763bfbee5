//! `multi_terms`: a bucket for each combination of the values of several fields.

use super::pruning::Pruning;
use super::terms::{check_collect_mode, finish_terms};
use super::thresholds::Thresholds;
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Collector, CollectorContext, each_list_of};
use crate::aggregations::combinations::{Combinations, Field, Part};
use crate::aggregations::format::{Format, Printer};
use crate::aggregations::keys::Keys;
use crate::aggregations::order::Order;
use crate::aggregations::partial::{Bucket, Buckets, Key, Partial};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use serde_json::{Map, Value};
use std::collections::HashSet;
use tandem_common::json::Params;
use tandem_common::{Error, Result, budget};

/// `multi_terms` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct MultiTermsAggregation {
    terms: Vec<ValuesParams>,
    thresholds: Thresholds,
    order: Order,
    shows_error: bool,
}

impl MultiTermsAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let mut terms = Vec::new();
        for node in params.list("terms")?.unwrap_or_default() {
            let inner = params
                .inner("field_config", node)
                .map_err(|cause| params.failed("terms", node, cause))?;
            let read =
                ValuesParams::read(&inner).and_then(|values| inner.check_known().map(|()| values));
            let values = read.map_err(|cause| params.failed("terms", node, cause))?;
            if values.check_field().is_err() {
                let reason =
                    "[field] and [script] cannot both be null.  Please specify one or the other.";
                return Err(params.failed("terms", node, Error::illegal_argument(reason)));
            }
            terms.push(values);
        }
        if terms.len() < 2 {
            let instead = if terms.is_empty() {
                ""
            } else {
                " Use terms aggregation for single term aggregation"
            };
            let reason = format!(
                "multi term aggregation must has at least 2 terms. Found [{}] in [{name}]{instead}",
                terms.len()
            );
            return Err(params.refused("terms", Error::illegal_argument(reason)));
        }
        let order = Order::read(&params)?.unwrap_or_else(Order::count_desc);
        let thresholds = Thresholds::read(name, &params, (10, 1), order.is_key())?;
        let shows_error = params.flag("show_term_doc_count_error")?.unwrap_or(false);
        check_collect_mode(&params)?;
        params.finish()?;
        Ok(MultiTermsAggregation {
            terms,
            thresholds,
            order,
            shows_error,
        })
    }
}

impl Aggregation for MultiTermsAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        self.order.check(subs)?;
        let mut fields = Vec::new();
        let mut formats = Vec::new();
        let mut combinations = Some(1_u64);
        for values in &self.terms {
            let field = values.resolve("multi_terms", Accepts::Anything, building)?;
            formats.push(
                field
                    .as_ref()
                    .map_or(Format::Unmapped, |field| field.format.clone()),
            );
            let distinct = field
                .as_ref()
                .map(|field| field.distinct_values(building.query.shard))
                .transpose()?
                .flatten();
            combinations = combinations
                .zip(distinct)
                .map(|(so_far, distinct)| so_far.saturating_mul(distinct));
            let part = match field {
                Some(field) => Part::Values(Box::new(Keys::new(field, building)?)),
                None => Part::Absent,
            };
            fields.push(Field {
                part,
                with_missing: false,
                with_repeats: false,
            });
        }
        let mut below = Subs::new(subs, &building.cut())?;
        let pruning = Pruning::plan(
            self.thresholds,
            combinations,
            (&self.order, subs, &mut below),
            building,
        )?;
        let are_many = combinations
            .is_some_and(|count| count >= building.query.shard.thresholds.hashed_combinations_min);
        Ok(Box::new(MultiTermsCollector {
            asked: self,
            tree: subs,
            combinations: if are_many {
                Combinations::many(fields, &building.memory)
            } else {
                Combinations::new(fields, &building.memory)
            },
            format: Format::Several(formats),
            subs: below,
            pruning,
            table: BucketTable::new(&building.memory),
            empty: HashSet::new(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        let printers = buckets.format.printers(self.terms.len());
        let list = finish_terms(
            buckets,
            (&self.thresholds, &self.order),
            self.shows_error,
            subs,
            reducing,
            &|bucket| row(&printers, bucket),
        )?;
        Ok(Body::Buckets(BucketList {
            typed: "multi_terms",
            ..list
        }))
    }
}

fn row(printers: &[Printer], bucket: &Bucket) -> Row {
    budget::tick();
    let keys = if let Key::Several(keys) = &bucket.key {
        keys.as_slice()
    } else {
        &[]
    };
    let pairs = || keys.iter().zip(printers);
    let shown = |(key, printer): (&Key, &Printer)| match printer {
        // Booleans are rendered as JSON booleans, not strings.
        Printer::Boolean => key
            .number()
            .map_or(Value::Null, |number| (number != 0.0).into()),
        _ => printer.key(key).map_or_else(|| key.to_json(), Value::from),
    };
    let shown: Value = pairs().map(shown).collect();
    let name = pairs()
        .map(|(key, printer)| printer.text(key))
        .collect::<Vec<_>>()
        .join("|");
    let mut fields = Map::new();
    fields.insert("key".to_owned(), shown);
    fields.insert("key_as_string".to_owned(), name.as_str().into());
    fields.insert("doc_count".to_owned(), bucket.doc_count.into());
    Row {
        name,
        key: bucket.key.clone(),
        doc_count: bucket.doc_count,
        fields,
        subs: Vec::new(),
    }
}

struct MultiTermsCollector<'s> {
    asked: &'s MultiTermsAggregation,
    tree: &'s Tree,
    combinations: Combinations,
    format: Format,
    subs: Subs<'s>,
    /// Set until the first result is taken.
    pruning: Option<Pruning<'s>>,
    table: BucketTable,
    /// With `min_doc_count: 0`, the combinations of all documents in the shard, matching or not.
    empty: HashSet<u64>,
}

impl Collector for MultiTermsCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.combinations.open(leaf)?;
        if self.asked.thresholds.min_doc_count == 0 {
            each_list_of(leaf, &mut |docs| {
                self.combinations.read(&Batch::of(docs))?;
                self.empty.extend(&self.combinations.read.values);
                Ok(())
            })?;
        }
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.combinations.read(batch)?;
        self.table
            .collect_all(batch, &self.combinations.read, &mut self.subs)
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        if let Some(pruning) = self.pruning.take() {
            pruning.run(&mut self.table, &mut self.subs, |a, b| {
                self.combinations.compare(a, b)
            })?;
        }
        for number in &self.empty {
            self.table.ordinal(owning, *number)?;
        }
        let found = self.table.take(owning);
        let keys = &self.combinations;
        let below = (&self.asked.order, self.tree, &mut self.subs);
        let buckets = self.asked.thresholds.build(
            found,
            below,
            |number| keys.key(number),
            |a, b| keys.compare(a, b),
        )?;
        Ok(Partial::Buckets(Buckets {
            format: self.format.clone(),
            others: buckets.others + self.table.pruned(owning),
            ..buckets
        }))
    }
}
