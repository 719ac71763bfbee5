//! `filters`: a bucket for each of several queries.

use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::filter::Filter;
use crate::aggregations::partial::{Buckets, Key, Partial};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::filter::SegmentContext;
use crate::query::{Query, parsing_at};
use serde_json::Map;
use tandem_common::json::{NodeValue, Params};
use tandem_common::{Error, Result};

/// The default `other_bucket_key`.
const OTHER_DEFAULT: &str = "_other_";

/// `filters` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct FiltersAggregation {
    /// Named filters are sorted by name. Anonymous filters keep the request order, and their
    /// buckets are returned as an array.
    filters: Vec<(String, Query)>,
    keyed: bool,
    other: Option<String>,
}

impl FiltersAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(params: Params<'_>) -> Result<Self> {
        let mut filters = Vec::new();
        let mut keyed = true;
        if let Some(node) = params.get("filters")? {
            if node.is_array() {
                keyed = false;
                for item in node.items() {
                    filters.push((String::new(), Query::read(item?)?));
                }
            } else {
                for field in node.fields() {
                    let (name, query) = field?;
                    filters.push((name.to_owned(), Query::read(query)?));
                }
                // OpenSearch returns named filters sorted by name.
                filters.sort_by(|(a, _), (b, _)| a.cmp(b));
            }
        }
        for field in params.node.fields() {
            let (key, value) = field?;
            match (key, &value.value) {
                ("filters", NodeValue::Object(_) | NodeValue::Array(_))
                | ("other_bucket_key", NodeValue::Text(_))
                | ("other_bucket", NodeValue::Bool(_)) => {}
                _ => {
                    let reason = format!(
                        "Unknown key for a {} in [{}]: [{key}].",
                        value.kind_name(),
                        params.name
                    );
                    return Err(parsing_at(value.location, reason));
                }
            }
        }
        let key = params.text("other_bucket_key")?;
        let other = params.flag("other_bucket")?.unwrap_or(key.is_some());
        if filters.is_empty() {
            return Err(Error::illegal_argument("[filters] cannot be empty."));
        }
        Ok(FiltersAggregation {
            filters,
            keyed,
            other: other.then(|| key.unwrap_or_else(|| OTHER_DEFAULT.to_owned())),
        })
    }

    fn names(&self) -> impl Iterator<Item = &String> {
        self.filters.iter().map(|(name, _)| name).chain(&self.other)
    }
}

impl Aggregation for FiltersAggregation {
    fn queries(&self) -> Vec<&Query> {
        self.filters.iter().map(|(_, query)| query).collect()
    }

    fn fixed_buckets(&self) -> usize {
        self.names().count()
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let filters = self
            .filters
            .iter()
            .map(|(_, query)| Filter::new(query, &building.query));
        Ok(Box::new(FiltersCollector {
            filters: filters.collect::<Result<_>>()?,
            has_other: self.other.is_some(),
            subs: Subs::new(subs, building)?,
            table: BucketTable::new(&building.memory),
            chosen: Chosen::default(),
            positions: Vec::new(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut found = if let Partial::Buckets(buckets) = partial {
            buckets.list.into_iter()
        } else {
            Vec::new().into_iter()
        }
        .peekable();
        let mut rows = Vec::with_capacity(self.filters.len());
        for (number, name) in (0..).zip(self.names()) {
            let (doc_count, partials) =
                match found.next_if(|bucket| bucket.key == Key::Long(number)) {
                    Some(bucket) => (bucket.doc_count, bucket.subs),
                    None => (0, subs.nothing()),
                };
            let fields = Map::from_iter([("doc_count".to_owned(), doc_count.into())]);
            let name = if self.keyed {
                name.clone()
            } else {
                number.to_string()
            };
            rows.push(Row {
                key: Key::Text(name.clone()),
                name,
                doc_count,
                fields,
                subs: subs.finish(partials, reducing)?,
            });
        }
        reducing.add_buckets(rows.len())?;
        Ok(Body::Buckets(BucketList {
            typed: "filters",
            fields: Map::new(),
            rows,
            keyed: self.keyed,
            dates: None,
        }))
    }
}

struct FiltersCollector<'s> {
    filters: Vec<Filter<'s>>,
    has_other: bool,
    subs: Subs<'s>,
    table: BucketTable,
    chosen: Chosen,
    positions: Vec<u32>,
}

impl Collector for FiltersCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.filters
            .iter_mut()
            .try_for_each(|filter| filter.open(leaf))?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        for number in 0..self.filters.len() + usize::from(self.has_other) {
            if let Some(filter) = self.filters.get_mut(number) {
                filter.select(batch, &mut self.positions)?;
            } else {
                let others = (0..)
                    .zip(batch.docs)
                    .filter(|(_, doc)| !self.filters.iter().any(|filter| filter.has(**doc)));
                self.positions = others.map(|(at, _)| at).collect();
            }
            if !self.positions.is_empty() {
                self.table.collect_together(
                    &self.chosen.select(batch, &self.positions),
                    number as u64,
                    &mut self.subs,
                )?;
            }
        }
        Ok(())
    }

    fn is_sliceable(&self) -> bool {
        self.filters.iter().all(Filter::is_sliceable) && self.subs.are_sliceable()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let mut found = self.table.take(owning);
        found.sort_unstable();
        let make = |(number, ordinal, count): (u64, u32, u64)| {
            self.subs.bucket(Key::Long(number as i64), (ordinal, count))
        };
        let list = found.into_iter().map(make).collect::<Result<_>>()?;
        Ok(Partial::Buckets(Buckets {
            list,
            ..Buckets::default()
        }))
    }
}
