//! `significant_terms`: terms that are unusually frequent in a bucket, compared with the whole
//! index.

use super::background::Background;
use super::heuristic::{Frequencies, Heuristic};
use super::include::Include;
use super::included::Included;
use super::parameter_checks::{not_negative, positive, shard_size_of, whole};
use super::terms::keyed_row;
use crate::aggregations::answer::{Body, BucketList};
use crate::aggregations::buckets::{BucketTable, Counts};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::format::{Format, Printer, number};
use crate::aggregations::keys::Keys;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::by_key;
use crate::aggregations::partial::{Bucket, Buckets, Partial};
use crate::aggregations::ranking::{best_first, map_order};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use crate::query::Query;
use serde_json::Map;
use tandem_common::json::Params;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};

/// The parameters that `significant_terms` and `significant_text` have in common.
const COMMON: [&str; 14] = [
    "field",
    "size",
    "shard_size",
    "min_doc_count",
    "shard_min_doc_count",
    "background_filter",
    "include",
    "exclude",
    "jlh",
    "percentage",
    "mutual_information",
    "chi_square",
    "gnd",
    "script_heuristic",
];

/// The parameters and scoring shared by `significant_terms` and `significant_text`.
#[derive(Debug)]
pub(super) struct Significance {
    size: usize,
    shard_size: usize,
    min_doc_count: u64,
    shard_min_doc_count: u64,
    heuristic: Heuristic,
    /// `background_filter`
    pub(super) background: Option<Query>,
    pub(super) include: Include,
}

/// A candidate term with its foreground and background frequencies on a shard.
pub(super) struct Found {
    pub(super) code: u64,
    pub(super) ordinal: u32,
    pub(super) doc_count: u64,
    pub(super) background: u64,
}

impl Significance {
    /// Parses the shared parameters. `own` lists the other parameters that the caller accepts.
    ///
    /// # Errors
    /// Invalid or unknown parameters.
    pub(super) fn read(name: &str, params: &Params<'_>, own: &[&str]) -> Result<Self> {
        let mut heuristic = Heuristic::Jlh;
        for field in params.node.fields() {
            let (key, value) = field?;
            if !COMMON.contains(&key) && !own.contains(&key) {
                // OpenSearch treats any other key as the name of a heuristic.
                let (line, column) = value.location;
                let cause = Error::NamedObjectNotFound {
                    reason: format!("[{line}:{column}] unknown field [{key}]"),
                };
                let (line, column) = value.key_location;
                let reason = format!("[{line}:{column}] [{}] unknown field [{key}]", params.kind);
                return Err(Error::XContentParse {
                    reason,
                    cause: Some(Box::new(cause)),
                });
            }
            heuristic = Heuristic::read(key, value)?.unwrap_or(heuristic);
        }
        let size = positive(params, "size", "size", name)?.unwrap_or(10);
        let shard_size = whole(params, "shard_size", |size| {
            (size <= 0)
                .then(|| format!("[shardSize] must be greater than  0. Found [{size}] in [{name}]"))
        })?;
        let shard_size = shard_size.map_or_else(
            || shard_size_of(size).saturating_mul(2),
            |size| usize::try_from(size).unwrap_or(usize::MAX),
        );
        let background = match params.object("background_filter")? {
            Some(node) => Some(
                Query::read(node)
                    .map_err(|cause| params.failed("background_filter", node, cause))?,
            ),
            None => None,
        };
        Ok(Significance {
            size,
            shard_size: shard_size.max(size),
            min_doc_count: not_negative(params, "min_doc_count", "minDocCount", name)?.unwrap_or(3),
            shard_min_doc_count: not_negative(
                params,
                "shard_min_doc_count",
                "shardMinDocCount",
                name,
            )?
            .unwrap_or(0),
            heuristic,
            background,
            include: Include::read(params)?,
        })
    }

    /// Returns the `shard_size` most significant terms of a bucket of `subset` documents, against a
    /// background of `superset` documents.
    ///
    /// # Errors
    /// The background set is not a superset of the bucket.
    pub(super) fn first(
        &self,
        found: Vec<Found>,
        (subset, superset): (u64, u64),
        scripts: &StoredScripts,
    ) -> Result<Vec<Found>> {
        let mut scorer = self.heuristic.scorer(scripts);
        let mut scored = Vec::with_capacity(found.len());
        for value in found
            .into_iter()
            .filter(|value| value.doc_count >= self.shard_min_doc_count)
        {
            let score = scorer.score(Frequencies {
                subset_frequency: value.doc_count,
                subset_size: subset,
                superset_frequency: value.background,
                superset_size: superset,
            })?;
            scored.push((score, value));
        }
        Ok(best_first(scored, self.shard_size)
            .into_iter()
            .map(|(_, value)| value)
            .collect())
    }

    /// Builds the shard result. Each bucket's `known_error` holds its background frequency.
    pub(super) fn partial(
        mut list: Vec<Bucket>,
        format: Format,
        (subset, superset): (u64, u64),
    ) -> Partial {
        by_key(&mut list);
        Partial::Buckets(Buckets {
            list,
            format,
            totals: vec![subset, superset],
            ..Buckets::default()
        })
    }

    /// The final reduce: scores the merged terms and returns the top `size`.
    ///
    /// # Errors
    /// Too many buckets, or a sub-aggregation fails.
    pub(super) fn finish(
        &self,
        partial: Partial,
        subs: &Tree,
        reducing: &Reducing,
    ) -> Result<Body> {
        let buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        let total = |at: usize| buckets.totals.get(at).copied().unwrap_or(0);
        let subset_size = total(0);
        let superset_size = total(1);
        let mut fields = Map::new();
        if !buckets.totals.is_empty() {
            fields.insert("doc_count".to_owned(), subset_size.into());
            fields.insert("bg_count".to_owned(), superset_size.into());
        }
        let mut scorer = self.heuristic.scorer(&reducing.scripts);
        let printer = buckets.format.printer();
        let mut scored = Vec::with_capacity(buckets.list.len());
        for bucket in buckets.list {
            let frequencies = Frequencies {
                subset_frequency: bucket.doc_count,
                subset_size,
                superset_frequency: bucket.known_error,
                superset_size,
            };
            scored.push((
                scorer.score(frequencies)?,
                (printer.text(&bucket.key), bucket),
            ));
        }
        let count = scored.len();
        let mut scored = best_first(scored, count);
        map_order(&mut scored, |(_, (name, _))| name.as_str());
        scored
            .retain(|(score, (_, bucket))| *score > 0.0 && bucket.doc_count >= self.min_doc_count);
        let shown = best_first(scored, self.size.min(count));
        reducing.add_buckets(shown.len())?;
        let mut rows = Vec::with_capacity(shown.len());
        for (score, (_, bucket)) in shown {
            let mut row = keyed_row(&printer, &bucket);
            if matches!(printer, Printer::Boolean) {
                row.fields.insert(
                    "key_as_string".to_owned(),
                    bucket.key.number().is_some_and(|flag| flag != 0.0).into(),
                );
            }
            row.fields.insert("score".to_owned(), number(score));
            row.fields
                .insert("bg_count".to_owned(), bucket.known_error.into());
            row.subs = subs.finish(bucket.subs, reducing)?;
            rows.push(row);
        }
        let typed = if matches!(buckets.format, Format::Unmapped | Format::Text | Format::Ip) {
            "sigsterms"
        } else {
            "siglterms"
        };
        Ok(Body::Buckets(BucketList {
            typed,
            fields,
            rows,
            keyed: false,
            dates: None,
        }))
    }
}

/// `significant_terms` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct SignificantTermsAggregation {
    values: ValuesParams,
    significance: Significance,
}

impl SignificantTermsAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let own = [
            "missing",
            "format",
            "time_zone",
            "value_type",
            "execution_hint",
        ];
        let significance = Significance::read(name, &params, &own)?;
        values.check_field()?;
        Ok(SignificantTermsAggregation {
            values,
            significance,
        })
    }
}

impl Aggregation for SignificantTermsAggregation {
    fn queries(&self) -> Vec<&Query> {
        self.significance.background.iter().collect()
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let field = self
            .values
            .resolve("significant_terms", Accepts::Anything, building)?;
        let Some(field) = field else {
            return Ok(Box::new(Unmapped));
        };
        if matches!(field.kind, ValuesKind::Double | ValuesKind::Scaled(_)) {
            return Err(Error::illegal_argument(
                "No support for examining floating point numerics",
            ));
        }
        let name = self.values.field.as_deref().unwrap_or_default();
        Ok(Box::new(SignificantTermsCollector {
            asked: &self.significance,
            scripts: building.query.resolved.scripts.clone(),
            background: Background::new(
                name,
                self.significance.background.as_ref(),
                &building.query,
            )?,
            included: Included::new(&self.significance.include, &field, building)?,
            keys: Keys::new(field, building)?,
            subs: Subs::new(subs, &building.cut())?,
            table: BucketTable::new(&building.memory),
            counts: Counts::default(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        self.significance.finish(partial, subs, reducing)
    }
}

struct SignificantTermsCollector<'s> {
    asked: &'s Significance,
    scripts: StoredScripts,
    background: Background<'s>,
    included: Included,
    keys: Keys,
    subs: Subs<'s>,
    table: BucketTable,
    /// How many documents each owning bucket has.
    counts: Counts,
}

impl Collector for SignificantTermsCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.keys.open(leaf)?;
        if let Some(lowest) = self.keys.lowest() {
            self.table.begin_at(lowest);
        }
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.counts.add_batch(batch);
        self.included.read(&mut self.keys, batch)?;
        self.table
            .collect_all(batch, &self.keys.read, &mut self.subs)
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.background
            .count_values(self.table.keys(), &mut self.keys)?;
        let with_background = |(code, ordinal, doc_count)| Found {
            code,
            ordinal,
            doc_count,
            background: self.background.of(code),
        };
        let mut found: Vec<Found> = self
            .table
            .take(owning)
            .into_iter()
            .map(with_background)
            .collect();
        if self.keys.has_small_codes() {
            // Ties are broken in the order of global ordinals; numbers have none.
            found.sort_unstable_by(|a, b| self.keys.compare(a.code, b.code));
        }
        let sizes = (self.counts.of(owning), self.background.size());
        let mut list = Vec::new();
        for value in self.asked.first(found, sizes, &self.scripts)? {
            let known = self
                .subs
                .bucket(self.keys.key(value.code), (value.ordinal, value.doc_count))?;
            list.push(Bucket {
                known_error: value.background,
                ..known
            });
        }
        Ok(Significance::partial(list, self.keys.format.clone(), sizes))
    }
}
