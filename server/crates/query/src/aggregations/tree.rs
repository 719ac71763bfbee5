//! The parsed `aggs` tree of a search request.

use super::answer::{AggregationResult, Body};
use super::catalogue;
use super::collector::{Collector, CollectorContext};
use super::memory::{Held, Limits, Memory};
use super::order::invalid_path;
use super::partial::{Partial, different_types};
use super::pipeline::{Pipeline, in_order};
use crate::query::{Query, parsing_at};
use crate::source::SearchSource;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt::Debug;
use std::sync::Arc;
use tandem_common::json::{Node, parse_tree};
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result, budget};
use tandem_script::{Runner, Script, ScriptContext};

/// How deep aggregations may nest, which bounds recursion.
const DEPTH_MAX: usize = 100;
/// The aggregations of one level. They find each other by a scan of their names.
const SIBLINGS_MAX: usize = 20_000;

/// Nested aggregations that are certain to make more buckets than this, and than
/// `search.max_buckets`, are refused before they collect. Below it they fail at the limit, with the
/// error that OpenSearch gives.
const FIXED_BUCKETS_MAX: usize = 1 << 20;
/// With more aggregations than this, the reduce may take too long for a network thread.
const QUICK_AGGREGATIONS_MAX: usize = 8;

/// How an aggregation can be used in a bucket `order`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sorts {
    /// A single-bucket aggregation: order by its doc count or by a sub-aggregation.
    Single,
    /// A single-value metric: order by its value.
    Number,
    /// A multi-value metric: order by one named value.
    Numbers,
    /// Cannot be used for ordering.
    Never,
}

/// One kind of aggregation with its parameters.
pub(crate) trait Aggregation: Debug + Send + Sync {
    /// Creates the collector for one shard.
    ///
    /// # Errors
    /// Parameters that do not fit the mapping.
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>>;

    /// Merges another shard's result into `into`.
    ///
    /// # Errors
    /// The results have incompatible types, as when a field is numeric in one index and a keyword
    /// in another.
    fn merge(&self, into: &mut Partial, other: Partial, subs: &Tree) -> Result<()> {
        into.merge(other, subs)
    }

    /// Turns the merged result of a shard's slices, which have kept all their buckets, or of its
    /// partitions into that of the shard.
    fn prune(&self, _partial: &mut Partial, _subs: &Tree) {}

    /// The final reduce: converts the merged result of all shards to its response form.
    ///
    /// # Errors
    /// Too many buckets, or a sub-aggregation fails.
    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body>;

    /// Returns the metric `name` from a partial result, to order buckets before the final reduce.
    /// `None` if there is no such metric.
    fn number(&self, _partial: &Partial, _name: &str) -> Option<f64> {
        None
    }

    /// Returns how this aggregation can be used in a bucket `order`.
    fn sorts(&self) -> Sorts {
        Sorts::Never
    }

    /// Whether the collector needs scores.
    fn needs_scores(&self) -> bool {
        false
    }

    /// Whether this aggregation collects all documents, regardless of the query.
    fn is_global(&self) -> bool {
        false
    }

    /// Whether its result depends on documents that do not match the query.
    fn sees_all_documents(&self) -> bool {
        self.is_global()
    }

    /// Returns the queries among its parameters.
    fn queries(&self) -> Vec<&Query> {
        Vec::new()
    }

    /// Returns the search whose hits it collects, if any.
    fn search(&self) -> Option<&SearchSource> {
        None
    }

    /// Whether this aggregation accepts sub-aggregations.
    fn takes_subs(&self) -> bool {
        true
    }

    /// Whether this is a multi-bucket aggregation.
    fn has_buckets(&self) -> bool {
        self.takes_subs() && self.sorts() != Sorts::Single
    }

    /// Returns how many buckets there are whatever the documents, such as one for each range; 1 if
    /// that depends on them.
    fn fixed_buckets(&self) -> usize {
        1
    }

    /// Returns `min_doc_count` if this is a histogram.
    fn histogram_min_doc_count(&self) -> Option<u64> {
        None
    }
}

/// Enforces the bucket and memory limits during the final reduce.
#[derive(Debug)]
pub(crate) struct Reducing {
    buckets: std::cell::Cell<usize>,
    /// The stored scripts that the request names.
    pub(super) scripts: StoredScripts,
    memory: Arc<Memory>,
}

/// Estimated memory per response bucket.
const ROW_BYTES: usize = 800;

/// Estimated memory per named metric value in the response.
const NUMBER_BYTES: usize = 240;

impl Reducing {
    /// Starts a reduce under `limits`.
    pub(crate) fn new(limits: Limits) -> Self {
        Reducing {
            buckets: std::cell::Cell::new(0),
            scripts: StoredScripts::new(),
            memory: Memory::new(limits),
        }
    }

    /// Compiles a script that runs in the final reduce.
    pub(super) fn runner(
        &self,
        script: &Script,
        context: &'static ScriptContext,
    ) -> Result<Runner> {
        Ok(script.compile(context, &self.scripts)?.runner())
    }

    /// Counts `count` response buckets against the limits.
    ///
    /// # Errors
    /// The bucket limit (`too_many_buckets_exception`) or the memory limit is exceeded.
    pub(crate) fn add_buckets(&self, count: usize) -> Result<()> {
        self.check_buckets(count)?;
        self.buckets.set(self.buckets.get().saturating_add(count));
        budget::grant(count, budget::Per::Result);
        self.take(count * ROW_BYTES)
    }

    /// Reserves memory for the response.
    ///
    /// # Errors
    /// The memory limit is exceeded.
    pub(crate) fn take(&self, bytes: usize) -> Result<()> {
        self.memory.take(bytes)
    }
}

impl Reducing {
    /// Checks that `count` more buckets are within the limit, before they are created.
    ///
    /// # Errors
    /// `too_many_buckets_exception`
    pub(super) fn check_buckets(&self, count: usize) -> Result<()> {
        budget::spend(8);
        let buckets = self.buckets.get().saturating_add(count);
        let limit = self.memory.buckets_max();
        if buckets > limit {
            Err(Error::TooManyBuckets { limit, buckets })
        } else {
            Ok(())
        }
    }
}

/// A named aggregation.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(super) name: String,
    /// The aggregation type, as written in the request.
    pub(super) kind: String,
    pub(super) aggregation: Box<dyn Aggregation>,
    pub(super) meta: Option<Value>,
    pub(super) subs: Tree,
}

/// A named pipeline aggregation.
#[derive(Debug)]
pub(crate) struct PipelineEntry {
    pub(super) name: String,
    pub(super) pipeline: Box<dyn Pipeline>,
    pub(super) meta: Option<Value>,
}

/// The aggregations at one level. Partial results are in the order of `entries`.
#[derive(Debug, Default)]
pub(crate) struct Tree {
    pub(super) entries: Vec<Entry>,
    /// In dependency order.
    pub(super) pipelines: Vec<PipelineEntry>,
}

/// The aggregations of a search request. Serialized as the JSON they were parsed from.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "Value", try_from = "Value")]
pub struct Aggregations {
    pub(super) tree: Arc<Tree>,
    json: Arc<Value>,
    has_scripts: bool,
}

impl From<Aggregations> for Value {
    fn from(aggregations: Aggregations) -> Value {
        Value::clone(&aggregations.json)
    }
}

impl TryFrom<Value> for Aggregations {
    type Error = Error;

    fn try_from(json: Value) -> Result<Aggregations> {
        Aggregations::read(&parse_tree(json.to_string().as_bytes())?)
    }
}

impl Aggregations {
    /// Parses the `aggs` of a search request.
    ///
    /// # Errors
    /// An unknown or invalid aggregation.
    pub(crate) fn read(node: &Node<'_>) -> Result<Self> {
        let tree = Tree::read(node, 0)?;
        tree.check(None)?;
        Ok(Aggregations {
            tree: Arc::new(tree),
            json: Arc::new(node.to_value()?),
            has_scripts: names_script(node),
        })
    }

    /// Whether the request has no aggregations.
    pub(crate) fn is_empty(&self) -> bool {
        self.tree.is_empty()
    }

    /// Returns the results for a shard without matches.
    pub(crate) fn nothing(&self) -> Vec<Partial> {
        self.tree.nothing()
    }

    /// Whether the reduce takes time in proportion to the results of the shards, and runs no
    /// script.
    pub fn reduces_quickly(&self) -> bool {
        self.tree.reduce_cost() <= QUICK_AGGREGATIONS_MAX
    }

    /// Whether any of them may run a script.
    pub fn has_scripts(&self) -> bool {
        self.has_scripts
    }

    /// Returns the fields that have a `missing` value, and maybe others.
    pub fn fields_with_missing(&self) -> Vec<&str> {
        let mut fields = Vec::new();
        let mut pending = vec![&*self.json];
        while let Some(value) = pending.pop() {
            budget::tick();
            if value.get("missing").is_some() {
                fields.extend(value["field"].as_str());
            }
            pending.extend(value.as_array().into_iter().flatten());
            pending.extend(
                value
                    .as_object()
                    .into_iter()
                    .flat_map(|object| object.values()),
            );
        }
        fields
    }

    /// Whether a shard without matches still contributes to the result.
    pub fn sees_all_documents(&self) -> bool {
        self.tree
            .entries
            .iter()
            .any(|entry| entry.aggregation.sees_all_documents())
    }

    /// Returns the aggregations of all levels.
    fn all(&self) -> impl Iterator<Item = &dyn Aggregation> {
        let mut left: Vec<&Entry> = self.tree.entries.iter().collect();
        std::iter::from_fn(move || {
            left.pop()
                .inspect(|entry| left.extend(&entry.subs.entries))
                .map(|entry| &*entry.aggregation as _)
        })
    }

    /// Calls `visitor` with each outermost query in them.
    pub fn visit_queries<'q>(&'q self, visitor: &mut dyn FnMut(&'q Query)) {
        self.all()
            .flat_map(Aggregation::queries)
            .for_each(&mut *visitor);
        self.searches()
            .for_each(|search| search.visit_queries(visitor));
    }

    /// Returns the searches of `top_hits`.
    pub fn searches(&self) -> impl Iterator<Item = &SearchSource> {
        self.all().filter_map(Aggregation::search)
    }

    /// Returns the original JSON.
    pub(crate) fn to_json(&self) -> Value {
        Value::clone(&self.json)
    }

    /// Merges shard results, which may come in any order.
    ///
    /// # Errors
    /// The results have incompatible types.
    pub fn merge(&self, results: impl IntoIterator<Item = Vec<Partial>>) -> Result<Vec<Partial>> {
        let mut results = results.into_iter();
        let mut all = results.next().unwrap_or_else(|| self.tree.nothing());
        for result in results {
            self.tree.merge(&mut all, result)?;
        }
        Ok(all)
    }

    /// Runs the final reduce. Returns the results and their memory reservation.
    ///
    /// # Errors
    /// The bucket limit or the memory limit is exceeded, or a pipeline aggregation has invalid
    /// input.
    pub fn reduce(
        &self,
        partials: Vec<Partial>,
        limits: Limits,
        scripts: &StoredScripts,
    ) -> Result<(Vec<AggregationResult>, Held)> {
        // Merging takes time for each shard's result, however few buckets remain.
        const BUCKETS_PER_PARTIAL: usize = 2_000;
        let reducing = Reducing {
            scripts: scripts.clone(),
            ..Reducing::new(limits)
        };
        let answers = budget::Step::new("the final reduction of the aggregations").run(|| {
            budget::grant(partials.len() * BUCKETS_PER_PARTIAL, budget::Per::Result);
            self.tree.finish(partials, &reducing)
        })?;
        Ok((answers, Held::new(reducing.memory)))
    }
}

impl Tree {
    fn read(node: &Node<'_>, depth: usize) -> Result<Tree> {
        if depth > DEPTH_MAX {
            return Err(Error::illegal_argument(format!(
                "aggregations are nested deeper than [{DEPTH_MAX}]"
            )));
        }
        let mut tree = Tree::default();
        for field in node.fields() {
            let (name, definition) = field?;
            check_name(name, definition)?;
            if tree.entries.len() + tree.pipelines.len() >= SIBLINGS_MAX {
                return Err(Error::illegal_argument(format!(
                    "there are more than [{SIBLINGS_MAX}] aggregations on one level"
                )));
            }
            tree.read_one(name, definition, depth)?;
        }
        let names: Vec<&str> = tree.entries.iter().map(|entry| &*entry.name).collect();
        tree.pipelines = in_order(std::mem::take(&mut tree.pipelines), &names)?;
        Ok(tree)
    }

    fn read_one(&mut self, name: &str, node: &Node<'_>, depth: usize) -> Result<()> {
        budget::spend(16);
        if !node.is_object() {
            let reason = format!(
                "Aggregation definition for [{name} starts with a [{}], expected a [START_OBJECT].",
                node.kind_name()
            );
            return Err(parsing_at(node.location, reason));
        }
        let mut found = None;
        let mut meta = None;
        let mut subs = None;
        for field in node.fields() {
            let (key, value) = field?;
            match key {
                "meta" if value.is_object() => meta = Some(value.to_value()?),
                "aggs" | "aggregations" if value.is_object() => {
                    if subs.is_some() {
                        let reason =
                            format!("Found two sub aggregation definitions under [{name}]");
                        return Err(parsing_at(value.location, reason));
                    }
                    subs = Some(Tree::read(value, depth + 1)?);
                }
                _ if value.is_object() => {
                    if let Some((first, _)) = &found {
                        let reason = format!(
                            "Found two aggregation type definitions in [{name}]: [{first}] and [{key}]"
                        );
                        return Err(parsing_at(value.location, reason));
                    }
                    found = Some((key.to_owned(), catalogue::read(name, key, value)?));
                }
                _ => {
                    let reason = format!(
                        "Expected [START_OBJECT] under [{key}], but got a [{}] in [{name}]",
                        value.kind_name()
                    );
                    return Err(parsing_at(value.location, reason));
                }
            }
        }
        let subs = subs.unwrap_or_default();
        match found {
            None => {
                let reason = format!("Missing definition for aggregation [{name}]");
                Err(parsing_at(node.close, reason))
            }
            Some((kind, catalogue::Read::Aggregation(aggregation))) => {
                self.entries.push(Entry {
                    name: name.to_owned(),
                    kind,
                    aggregation,
                    meta,
                    subs,
                });
                Ok(())
            }
            Some((_, catalogue::Read::Pipeline(pipeline))) => {
                if !subs.is_empty() {
                    return Err(Error::illegal_argument(format!(
                        "Aggregation [{name}] cannot define sub-aggregations"
                    )));
                }
                self.pipelines.push(PipelineEntry {
                    name: name.to_owned(),
                    pipeline,
                    meta,
                });
                Ok(())
            }
        }
    }

    /// Validates the nesting of aggregations and the paths of pipeline aggregations.
    fn check(&self, parent: Option<&Entry>) -> Result<()> {
        let mut reasons = Vec::new();
        for entry in &self.pipelines {
            reasons.extend(entry.pipeline.check(&entry.name, parent, self));
        }
        if !reasons.is_empty() {
            return Err(Error::ActionRequestValidation { reasons });
        }
        for entry in &self.entries {
            if !entry.subs.is_empty() && !entry.aggregation.takes_subs() {
                let reason = format!(
                    "Aggregator [{}] of type [{}] cannot accept sub-aggregations",
                    entry.name, entry.kind
                );
                return Err(Error::AggregationInitialization { reason });
            }
            entry.subs.check(Some(entry))?;
        }
        Ok(())
    }

    /// Counts the aggregations at all levels. One that may run a script counts as too many.
    fn reduce_cost(&self) -> usize {
        let cost = |entry: &Entry| {
            1 + if entry.kind == "scripted_metric" {
                QUICK_AGGREGATIONS_MAX
            } else {
                entry.subs.reduce_cost()
            }
        };
        self.entries.iter().map(cost).sum::<usize>() + self.pipelines.len() * QUICK_AGGREGATIONS_MAX
    }

    /// Refuses nested aggregations whose fixed buckets multiply beyond all bounds.
    pub(super) fn check_fixed_buckets(&self, buckets_max: usize) -> Result<()> {
        if self.fixed_buckets() <= buckets_max.max(FIXED_BUCKETS_MAX) {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "The filters and ranges of the nested aggregations multiply to more than [{buckets_max}] buckets. This limit can be set by \
             changing the [search.max_buckets] cluster level setting."
        )))
    }

    /// Returns the highest product of fixed buckets along a path of the tree.
    fn fixed_buckets(&self) -> usize {
        self.entries
            .iter()
            .map(|entry| {
                entry
                    .aggregation
                    .fixed_buckets()
                    .saturating_mul(entry.subs.fixed_buckets())
            })
            .max()
            .unwrap_or(1)
    }

    /// Whether this level has an aggregation or pipeline aggregation called `name`.
    pub(super) fn has(&self, name: &str) -> bool {
        budget::spend(1 + self.entries.len() / 4);
        self.entries.iter().any(|entry| entry.name == name)
            || self.pipelines.iter().any(|entry| entry.name == name)
    }

    /// Whether this level has no aggregations.
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.pipelines.is_empty()
    }

    /// Whether any aggregation in the tree needs scores.
    pub(super) fn needs_scores(&self) -> bool {
        self.entries
            .iter()
            .any(|entry| entry.aggregation.needs_scores() || entry.subs.needs_scores())
    }

    /// Returns an empty result for each aggregation.
    pub(super) fn nothing(&self) -> Vec<Partial> {
        self.entries.iter().map(|_| Partial::Empty).collect()
    }

    /// Merges the results of another shard or bucket into `into`.
    ///
    /// # Errors
    /// The results have incompatible types.
    pub(super) fn merge(&self, into: &mut [Partial], other: Vec<Partial>) -> Result<()> {
        for (entry, (into, other)) in self.entries.iter().zip(into.iter_mut().zip(other)) {
            budget::tick();
            match (&mut *into, other) {
                (Partial::Buckets(buckets), Partial::Empty) => buckets.lists += 1,
                (Partial::Empty, Partial::Buckets(mut buckets)) => {
                    buckets.lists += 1;
                    *into = Partial::Buckets(buckets);
                }
                (_, Partial::Empty) => {}
                (Partial::Empty, other) => *into = other,
                (mine, other) if !mine.fits(&other) => return Err(different_types(&entry.name)),
                (mine, other) => entry.aggregation.merge(mine, other, &entry.subs)?,
            }
        }
        Ok(())
    }

    /// Applies [`Aggregation::prune`] at all levels.
    pub(super) fn prune(&self, partials: &mut [Partial]) {
        for (entry, partial) in self.entries.iter().zip(partials) {
            budget::tick();
            entry.aggregation.prune(partial, &entry.subs);
            match partial {
                Partial::Single(single) => entry.subs.prune(&mut single.subs),
                Partial::Buckets(buckets) => {
                    buckets.lists = 1;
                    buckets
                        .list
                        .iter_mut()
                        .for_each(|bucket| entry.subs.prune(&mut bucket.subs));
                }
                _ => {}
            }
        }
    }

    /// Runs the final reduce for this level, including pipeline aggregations.
    ///
    /// # Errors
    /// Too many buckets, or a pipeline aggregation has invalid input.
    pub(super) fn finish(
        &self,
        partials: Vec<Partial>,
        reducing: &Reducing,
    ) -> Result<Vec<AggregationResult>> {
        // This is called for each bucket, also for one without sub-aggregations.
        budget::tick();
        let mut answers = Vec::with_capacity(self.entries.len() + self.pipelines.len());
        // A node returns no results for aggregations that it does not know. Treat those as empty.
        let partials = partials
            .into_iter()
            .chain(std::iter::repeat(Partial::Empty));
        for (entry, partial) in self.entries.iter().zip(partials) {
            budget::spend(8);
            let mut body = entry.aggregation.finish(partial, &entry.subs, reducing)?;
            if let Body::Metric(metric) = &body {
                reducing.take((metric.fields.len() + metric.numbers.len()) * NUMBER_BYTES)?;
            }
            if let Body::Buckets(buckets) = &mut body {
                for inner in &entry.subs.pipelines {
                    budget::spend(1 + buckets.rows.len());
                    inner
                        .pipeline
                        .within(&inner.name, inner.meta.as_ref(), buckets, reducing)?;
                }
            }
            answers.push(AggregationResult {
                name: entry.name.clone(),
                meta: entry.meta.clone(),
                body,
            });
        }
        for entry in &self.pipelines {
            budget::spend(64);
            if let Some(body) = entry.pipeline.beside(&entry.name, &answers)? {
                answers.push(AggregationResult {
                    name: entry.name.clone(),
                    meta: entry.meta.clone(),
                    body,
                });
            }
        }
        Ok(answers)
    }

    /// Resolves a path such as `sales>price.avg` against the partial results of one bucket.
    pub(super) fn number(&self, partials: &[Partial], path: &str) -> Option<f64> {
        let (first, rest) = path
            .split_once('>')
            .map_or((path, None), |(first, rest)| (first, Some(rest)));
        let (name, property) = match rest {
            Some(_) => (first, ""),
            None => self.split_step(first),
        };
        let (entry, partial) = self
            .entries
            .iter()
            .zip(partials)
            .find(|(entry, _)| entry.name == name)?;
        match (rest, partial) {
            (Some(rest), Partial::Single(single)) => entry.subs.number(&single.subs, rest),
            (Some(_), _) => None,
            (None, Partial::Single(single)) if property.is_empty() || property == "doc_count" => {
                Some(single.doc_count as f64)
            }
            (None, partial) => entry.aggregation.number(
                partial,
                if property.is_empty() {
                    "value"
                } else {
                    property
                },
            ),
        }
    }

    /// Returns the index of the aggregation at this level that `path` ends in, and the name of the
    /// metric as its collector knows it.
    pub(super) fn metric_at<'t>(&'t self, path: &'t str) -> Option<(usize, &'t str)> {
        let (name, property) = self.split_step(path);
        if path.contains('>') {
            return None;
        }
        let index = self.entries.iter().position(|entry| entry.name == name)?;
        Some((
            index,
            if property.is_empty() || property == "value" {
                self.entries[index].kind.as_str()
            } else {
                property
            },
        ))
    }

    /// Checks that buckets can be ordered by `path`.
    ///
    /// # Errors
    /// The path names an unknown aggregation or metric.
    pub(super) fn check_path(&self, path: &str) -> Result<()> {
        self.check_step(path)
            .map_err(|reason| invalid_path(path, &reason))
    }

    fn check_step(&self, path: &str) -> std::result::Result<(), String> {
        let refused = |reason: &str| Err(reason.to_owned());
        let (first, rest) = path
            .split_once('>')
            .map_or((path, None), |(first, rest)| (first, Some(rest)));
        let (name, property) = self.split_step(first);
        let Some(entry) = self.entries.iter().find(|entry| entry.name == name) else {
            return refused(&format!(
                "The provided aggregation [{name}] either does not exist, or is a pipeline aggregation and cannot be used to sort the buckets."
            ));
        };
        match (rest, entry.aggregation.sorts()) {
            (Some(rest), Sorts::Single) => entry.subs.check_step(rest),
            (None, Sorts::Single) if property.is_empty() || property == "doc_count" => Ok(()),
            (None, Sorts::Single) => refused(&format!(
                "Ordering on a single-bucket aggregation can only be done on its doc_count. Either drop the key (a la \"{name}\") or change it to \"doc_count\" (a la \"{name}.doc_count\") or \"key\"."
            )),
            (None, Sorts::Number) if property.is_empty() || property == "value" => Ok(()),
            (None, Sorts::Number) => refused(&format!(
                "Ordering on a single-value metrics aggregation can only be done on its value. Either drop the key (a la \"{name}\") or change it to \"value\" (a la \"{name}.value\")"
            )),
            (None, Sorts::Numbers) if property.is_empty() => refused(
                "When ordering on a multi-value metrics aggregation a metric name must be specified.",
            ),
            (None, Sorts::Numbers) => match entry.aggregation.number(&Partial::Empty, property) {
                Some(_) => Ok(()),
                None => refused(&format!(
                    "Unknown metric name [{property}] on multi-value metrics aggregation [{name}]"
                )),
            },
            _ => {
                let inner = rest
                    .map(|_| format!(" [{name}] is not single-bucket."))
                    .unwrap_or_default();
                refused(&format!(
                    "Buckets can only be sorted on a sub-aggregator path that is built out of zero or more single-bucket aggregations within the path \
                     and a final single-bucket or a metrics aggregation at the path end.{inner}"
                ))
            }
        }
    }

    /// Like [`Tree::split_property`], and also splits `price[avg]`.
    fn split_step<'p>(&self, step: &'p str) -> (&'p str, &'p str) {
        step.strip_suffix(']')
            .and_then(|inner| inner.split_once('['))
            .unwrap_or_else(|| self.split_property(step))
    }

    /// Splits `price.avg` into an aggregation name and a metric name, unless the whole text names
    /// an aggregation: names may contain dots.
    pub(super) fn split_property<'p>(&self, text: &'p str) -> (&'p str, &'p str) {
        if self.entries.iter().any(|entry| entry.name == text) {
            return (text, "");
        }
        text.split_once('.').unwrap_or((text, ""))
    }
}

/// Rejects a name that is empty or contains bucket path syntax: `[`, `]` or `>`.
fn check_name(name: &str, node: &Node<'_>) -> Result<()> {
    if !name.is_empty() && !name.contains(['[', ']', '>']) {
        return Ok(());
    }
    let reason = format!(
        "Invalid aggregation name [{name}]. Aggregation names can contain any character except '[', ']', and '>'"
    );
    Err(parsing_at(node.key_location, reason))
}

/// Whether a parameter at any depth is a script: `script`, `map_script` and their like.
fn names_script(node: &Node<'_>) -> bool {
    node.fields()
        .flatten()
        .any(|(key, value)| key.ends_with("script") || names_script(value))
        || node.items().flatten().any(names_script)
}
