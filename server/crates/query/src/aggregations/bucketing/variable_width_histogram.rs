//! `variable_width_histogram`: numbers in buckets whose bounds follow the clusters of the data.

use super::parameter_checks::whole;
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::clusters::Clusters;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::format::{Format, Printer, number};
use crate::aggregations::memory::Memory;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::by_key;
use crate::aggregations::partial::{Bucket, Buckets, Key, Partial};
use crate::aggregations::reading::Doubles;
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use serde_json::Map;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::json::Params;
use tandem_common::{Error, Result};

/// The default `buckets`.
const BUCKETS_DEFAULT: i64 = 10;
/// The cap on the default `initial_buffer`.
const BUFFER_MAX: i64 = 50_000;

/// `variable_width_histogram` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct VariableWidthHistogramAggregation {
    name: String,
    values: ValuesParams,
    buckets: i64,
    /// The maximum number of clusters per shard.
    shard_size: i64,
    initial_buffer: i64,
}

impl VariableWidthHistogramAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let above = |key: &'static str, least: i64| {
            whole(&params, key, |count| {
                (count <= least)
                    .then(|| format!("{key} must be greater than [{least}] for [{name}]"))
            })
        };
        let buckets = above("buckets", 0)?.unwrap_or(BUCKETS_DEFAULT);
        let shard_size = above("shard_size", 1)?.unwrap_or_else(|| buckets.saturating_mul(50));
        let initial_buffer = above("initial_buffer", 0)?
            .unwrap_or_else(|| shard_size.saturating_mul(10).min(BUFFER_MAX));
        params.finish()?;
        values.check_field()?;
        Ok(VariableWidthHistogramAggregation {
            name: name.to_owned(),
            values,
            buckets,
            shard_size,
            initial_buffer,
        })
    }

    /// Checks that `buckets`, `shard_size` and `initial_buffer` are consistent.
    fn check_sizes(&self, buckets_max: usize) -> Result<()> {
        let name = &self.name;
        let buckets = self.buckets;
        let buffer = self.initial_buffer;
        let groups = self.shard_size.saturating_mul(3) / 4;
        let refuse = |reason: String| Err(Error::illegal_argument(reason));
        match () {
            () if usize::try_from(buckets).is_ok_and(|buckets| buckets > buckets_max) => {
                refuse(format!("buckets must be less than {buckets_max}"))
            }
            () if buffer < buckets => refuse(format!(
                "initial_buffer must be at least buckets but was [{buffer}<{buckets}] for [{name}]"
            )),
            () if groups < buckets => refuse(format!(
                "3/4 of shard_size must be at least buckets but was [{groups}<{buckets}] for [{name}]"
            )),
            () => Ok(()),
        }
    }
}

/// Packs a cluster's centroid, minimum and maximum into a key.
fn key_of(centroid: f64, min: f64, max: f64) -> Key {
    Key::Several(vec![
        Key::Double(centroid),
        Key::Double(min),
        Key::Double(max),
    ])
}

fn parts_of(key: &Key) -> (f64, f64, f64) {
    let part = |at: usize| {
        if let Key::Several(parts) = key {
            parts.get(at).and_then(Key::number)
        } else {
            None
        }
    };
    (
        part(0).unwrap_or_default(),
        part(1).unwrap_or_default(),
        part(2).unwrap_or_default(),
    )
}

/// Merges neighboring buckets.
fn join(buckets: Vec<Bucket>, subs: &Tree) -> Result<Bucket> {
    let mut sum = 0.0;
    let mut min = f64::INFINITY;
    let mut max = f64::NEG_INFINITY;
    let mut joined = Bucket {
        key: Key::Null,
        doc_count: 0,
        known_error: 0,
        subs: subs.nothing(),
    };
    for bucket in buckets.into_iter().rev() {
        let (centroid, low, high) = parts_of(&bucket.key);
        sum += centroid * bucket.doc_count as f64;
        (min, max) = (min.min(low), max.max(high));
        joined.doc_count += bucket.doc_count;
        subs.merge(&mut joined.subs, bucket.subs)?;
    }
    joined.key = key_of(sum / joined.doc_count as f64, min, max);
    Ok(joined)
}

/// Merges each bucket whose index satisfies `belongs` into its predecessor.
fn join_runs(
    list: Vec<Bucket>,
    belongs: impl Fn(usize) -> bool,
    subs: &Tree,
) -> Result<Vec<Bucket>> {
    let mut runs: Vec<Vec<Bucket>> = Vec::new();
    for (at, bucket) in list.into_iter().enumerate() {
        match runs.last_mut() {
            Some(run) if belongs(at) => run.push(bucket),
            _ => runs.push(vec![bucket]),
        }
    }
    // A run of one bucket is left unchanged.
    let one = |mut run: Vec<Bucket>| match run.pop() {
        Some(only) if run.is_empty() => Ok(only),
        last => join(run.into_iter().chain(last).collect(), subs),
    };
    runs.into_iter().map(one).collect()
}

/// Returns which buckets to merge into their predecessors. The pair with the nearest centroids is
/// merged until `wanted` buckets remain.
fn nearest(list: &[Bucket], wanted: usize) -> Vec<bool> {
    /// Adjacent buckets that will be merged.
    #[derive(Clone, Copy)]
    struct Run {
        centroid: f64,
        count: f64,
        before: usize,
        behind: usize,
    }
    let run = |(at, bucket): (usize, &Bucket)| Run {
        centroid: parts_of(&bucket.key).0,
        count: bucket.doc_count as f64,
        before: at.wrapping_sub(1),
        behind: at + 1,
    };
    let mut runs: Vec<Run> = list.iter().enumerate().map(run).collect();
    let mut joins = vec![false; list.len()];
    // Distances are non-negative, so their bit patterns sort in numeric order.
    let distance = |runs: &[Run], at: usize| {
        let run = runs.get(at)?;
        Some((
            (runs.get(run.behind)?.centroid - run.centroid)
                .max(0.0)
                .to_bits(),
            at,
        ))
    };
    let mut distances: BTreeSet<(u64, usize)> = (0..runs.len())
        .filter_map(|at| distance(&runs, at))
        .collect();
    let mut count = runs.len();
    while count > wanted
        && let Some(closest) = distances.pop_first()
    {
        let at = closest.1;
        let (Some(first), Some(second)) = (
            runs.get(at).copied(),
            runs.get(at).and_then(|run| runs.get(run.behind)).copied(),
        ) else {
            break;
        };
        for changed in [first.before, first.behind] {
            if let Some(known) = distance(&runs, changed) {
                distances.remove(&known);
            }
        }
        let documents = first.count + second.count;
        let centroid = (first.centroid * first.count + second.centroid * second.count) / documents;
        if let Some(joined) = joins.get_mut(first.behind) {
            *joined = true;
        }
        if let Some(run) = runs.get_mut(at) {
            *run = Run {
                centroid,
                count: documents,
                before: first.before,
                behind: second.behind,
            };
        }
        if let Some(next) = runs.get_mut(second.behind) {
            next.before = at;
        }
        distances.extend(
            [first.before, at]
                .into_iter()
                .filter_map(|changed| distance(&runs, changed)),
        );
        count -= 1;
    }
    joins
}

impl Aggregation for VariableWidthHistogramAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        if !building.is_single {
            let reason = "[variable_width_histogram] cannot be nested inside an aggregation that collects more than a single bucket.";
            return Err(Error::illegal_argument(reason));
        }
        self.check_sizes(building.memory.buckets_max())?;
        let field = self
            .values
            .resolve("variable_width_histogram", Accepts::Numbers, building)?;
        let Some(field) = field else {
            return Ok(Box::new(Unmapped));
        };
        if matches!(
            field.kind,
            ValuesKind::Date | ValuesKind::Nanos | ValuesKind::Boolean
        ) {
            return Err(self
                .values
                .unsupported("variable_width_histogram", &building.query));
        }
        Ok(Box::new(VariableWidthCollector {
            asked: self,
            tree: subs,
            subs: Subs::new(subs, building)?,
            format: field.format.clone(),
            values: Doubles::new(field, building.query.now_millis)?,
            clusters: Vec::new(),
            next: 0,
            chosen: Chosen::default(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        let centroids: Vec<f64> = buckets
            .list
            .iter()
            .map(|bucket| parts_of(&bucket.key).0)
            .collect();
        let list = join_runs(
            buckets.list,
            |at| at > 0 && centroids.get(at) == centroids.get(at - 1),
            subs,
        )?;
        let joins = nearest(&list, usize::try_from(self.buckets).unwrap_or(usize::MAX));
        let list = join_runs(list, |at| joins.get(at) == Some(&true), subs)?;
        let lows: Vec<f64> = list.iter().map(|bucket| parts_of(&bucket.key).1).collect();
        let list = join_runs(list, |at| at > 0 && lows.get(at) == lows.get(at - 1), subs)?;
        reducing.add_buckets(list.len())?;
        let mut parts: Vec<(f64, f64, f64)> =
            list.iter().map(|bucket| parts_of(&bucket.key)).collect();
        // Split each overlap between buckets at its midpoint.
        for at in 1..parts.len() {
            if let Some([before, this]) = parts.get_mut(at - 1..=at)
                && this.1 < before.2
            {
                this.1 = f64::midpoint(before.2, this.1);
                before.2 = this.1;
            }
        }
        let printer = buckets.format.printer();
        let mut rows = Vec::with_capacity(list.len());
        for (bucket, parts) in list.into_iter().zip(parts) {
            let mut row = row(&printer, parts, bucket.doc_count);
            row.subs = subs.finish(bucket.subs, reducing)?;
            rows.push(row);
        }
        Ok(Body::Buckets(BucketList {
            typed: "variable_width_histogram",
            fields: Map::new(),
            rows,
            keyed: false,
            dates: None,
        }))
    }
}

fn row(printer: &Printer, (centroid, min, max): (f64, f64, f64), doc_count: u64) -> Row {
    let mut fields = Map::new();
    for (name, value) in [("min", min), ("key", centroid), ("max", max)] {
        fields.insert(name.to_owned(), number(value));
        fields.extend(
            printer
                .number(value)
                .map(|text| (format!("{name}_as_string"), text.into())),
        );
    }
    fields.insert("doc_count".to_owned(), doc_count.into());
    let key = Key::Double(centroid);
    Row {
        name: printer.text(&key),
        key,
        doc_count,
        fields,
        subs: Vec::new(),
    }
}

struct VariableWidthCollector<'s> {
    asked: &'s VariableWidthHistogramAggregation,
    tree: &'s Tree,
    subs: Subs<'s>,
    format: Format,
    values: Doubles,
    /// Indexed by owning bucket.
    clusters: Vec<Option<Clusters>>,
    /// The next unused bucket ordinal.
    next: u32,
    chosen: Chosen,
    memory: Arc<Memory>,
}

impl Collector for VariableWidthCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.values.open(leaf)?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let size = |number: i64| usize::try_from(number).unwrap_or(usize::MAX);
        let limit = size(self.asked.shard_size);
        let buffer = size(self.asked.initial_buffer);
        self.values.read(batch)?;
        self.chosen.clear();
        for (at, value) in self.values.read.at.iter().zip(&self.values.read.values) {
            let at = *at as usize;
            let owning = batch.owning.of(at) as usize;
            if self.clusters.len() <= owning {
                self.clusters.resize_with(owning + 1, || None);
            }
            let Some(clusters) = self.clusters.get_mut(owning) else {
                continue;
            };
            let ordinal = clusters
                .get_or_insert_with(|| Clusters::new(limit, buffer))
                .add(*value, self.next);
            if ordinal == self.next {
                // A new cluster.
                self.memory.take(64)?;
                self.next += 1;
            }
            if !self.subs.is_empty() {
                self.chosen.push(batch, at, ordinal);
            }
        }
        self.subs.collect(&self.chosen.batch())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let clusters = self
            .clusters
            .get_mut(owning as usize)
            .and_then(Option::take);
        let mut list = Vec::new();
        for cluster in clusters.map(Clusters::finish).unwrap_or_default() {
            let mut subs = self.tree.nothing();
            for ordinal in &cluster.ordinals {
                self.tree.merge(&mut subs, self.subs.take(*ordinal)?)?;
            }
            let key = key_of(cluster.centroid, cluster.min, cluster.max);
            list.push(Bucket {
                key,
                doc_count: cluster.count,
                known_error: 0,
                subs,
            });
        }
        by_key(&mut list);
        Ok(Partial::Buckets(Buckets {
            list,
            format: self.format.clone(),
            ..Buckets::default()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_buckets_are_merged_first() {
        let bucket = |centroid: f64| Bucket {
            key: key_of(centroid, centroid, centroid),
            doc_count: 1,
            known_error: 0,
            subs: Vec::new(),
        };
        let list: Vec<Bucket> = [1.0, 2.0, 3.0, 50.0, 52.0, 100.0]
            .into_iter()
            .map(bucket)
            .collect();
        for (wanted, joins) in [
            (6, [false, false, false, false, false, false]),
            (5, [false, true, false, false, false, false]),
            (3, [false, true, true, false, true, false]),
            (2, [false, true, true, true, true, false]),
            (1, [false, true, true, true, true, true]),
        ] {
            assert_eq!(nearest(&list, wanted), joins, "{wanted}");
        }
        let joins = nearest(&list, 2);
        let joined = join_runs(list, |at| joins.get(at) == Some(&true), &Tree::default()).unwrap();
        assert_eq!(
            joined
                .iter()
                .map(|bucket| parts_of(&bucket.key))
                .collect::<Vec<_>>(),
            [(21.6, 1.0, 52.0), (100.0, 100.0, 100.0)]
        );
    }
}
