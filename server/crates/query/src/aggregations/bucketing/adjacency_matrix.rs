//! `adjacency_matrix`: a bucket for each filter, and for each intersection of two.

use super::numbered::Numbered;
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::filter::Filter;
use crate::aggregations::partial::{Key, Partial};
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::filter::SegmentContext;
use crate::query::{Query, failed_at};
use serde_json::Map;
use tandem_common::json::Params;
use tandem_common::{Error, Result, budget};

/// `index.max_adjacency_matrix_filters`, which supports only its default.
const FILTERS_MAX: usize = 100;

/// `adjacency_matrix` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct AdjacencyMatrixAggregation {
    /// Sorted by name.
    filters: Vec<(String, Query)>,
    separator: String,
    /// `show_only_intersecting`
    only_pairs: bool,
}

impl AdjacencyMatrixAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let mut filters: Vec<(String, Query)> = Vec::new();
        if let Some(node) = params.get("filters")? {
            if !node.is_object() {
                let reason =
                    "[filters] doesn't support arrays. Use a single object with multiple fields.";
                return Err(params.failed("filters", node, Error::illegal_argument(reason)));
            }
            for field in node.fields() {
                let (key, value) = field?;
                let query = Query::read(value).map_err(|cause| {
                    let inner = failed_at("filters", key, value.location, cause);
                    params.failed("filters", node, inner)
                })?;
                filters.push((key.to_owned(), query));
            }
            filters.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
        let separator = params.text("separator")?.unwrap_or_else(|| "&".to_owned());
        let only_pairs = params.flag("show_only_intersecting")?.unwrap_or(false);
        params.finish()?;
        if filters.is_empty() {
            return Err(Error::illegal_argument(format!(
                "[{name}] is missing : filters parameter"
            )));
        }
        Ok(AdjacencyMatrixAggregation {
            filters,
            separator,
            only_pairs,
        })
    }

    /// Returns the key of a bucket: one filter name, or two joined by the separator.
    fn name(&self, number: usize) -> Option<String> {
        budget::tick();
        let (first, _) = self.filters.get(number / self.filters.len())?;
        let (second, _) = self.filters.get(number % self.filters.len())?;
        Some(if first == second {
            first.clone()
        } else {
            format!("{first}{}{second}", self.separator)
        })
    }
}

impl Aggregation for AdjacencyMatrixAggregation {
    fn queries(&self) -> Vec<&Query> {
        self.filters.iter().map(|(_, query)| query).collect()
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let count = self.filters.len();
        if count > FILTERS_MAX {
            return Err(Error::illegal_argument(format!(
                "Number of filters is too large, must be less than or equal to: [{FILTERS_MAX}] but was [{count}].This limit can be set by \
                 changing the [index.max_adjacency_matrix_filters] index level setting."
            )));
        }
        let filters = self
            .filters
            .iter()
            .map(|(_, query)| Filter::new(query, &building.query));
        Ok(Box::new(AdjacencyMatrixCollector {
            filters: filters.collect::<Result<_>>()?,
            only_pairs: self.only_pairs,
            // A document is put into each bucket once.
            buckets: Numbered::new(0, subs, building)?,
            matching: Vec::new(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let list = if let Partial::Buckets(buckets) = partial {
            buckets.list
        } else {
            Vec::new()
        };
        reducing.add_buckets(list.len())?;
        let mut rows = Vec::with_capacity(list.len());
        for bucket in list {
            let Key::Long(number) = bucket.key else {
                continue;
            };
            let Some(name) = usize::try_from(number)
                .ok()
                .and_then(|number| self.name(number))
            else {
                continue;
            };
            let fields = Map::from_iter([
                ("key".to_owned(), name.as_str().into()),
                ("doc_count".to_owned(), bucket.doc_count.into()),
            ]);
            let subs = subs.finish(bucket.subs, reducing)?;
            rows.push(Row {
                key: Key::Text(name.clone()),
                name,
                doc_count: bucket.doc_count,
                fields,
                subs,
            });
        }
        rows.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Body::Buckets(BucketList {
            typed: "adjacency_matrix",
            fields: Map::new(),
            rows,
            keyed: false,
            dates: None,
        }))
    }
}

struct AdjacencyMatrixCollector<'s> {
    filters: Vec<Filter<'s>>,
    only_pairs: bool,
    buckets: Numbered<'s>,
    /// The positions in `filters` that the current document matches.
    matching: Vec<usize>,
}

impl Collector for AdjacencyMatrixCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.filters
            .iter_mut()
            .try_for_each(|filter| filter.open(leaf))?;
        self.buckets.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.buckets.begin();
        self.filters
            .iter_mut()
            .try_for_each(|filter| filter.load(batch))?;
        for (at, doc) in batch.docs.iter().enumerate() {
            self.matching.clear();
            self.matching.extend(
                (0..)
                    .zip(&self.filters)
                    .filter(|(_, filter)| filter.has(*doc))
                    .map(|(number, _)| number),
            );
            for (position, first) in self.matching.iter().enumerate() {
                // The intersection of a filter with itself is its own bucket.
                for second in self.matching.iter().skip(if self.only_pairs {
                    position + 1
                } else {
                    position
                }) {
                    self.buckets
                        .put(batch, at, first * self.filters.len() + second)?;
                }
            }
        }
        self.buckets.end()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.buckets.take(owning)
    }
}
