//! `aggs` of a search: what was asked for, as a tree.

use super::answer::{AggregationResult, Body};
use super::catalogue;
use super::collector::{Building, Collector};
use super::memory::{Held, Limits, Memory};
use super::order::invalid_path;
use super::partial::{Partial, different_types};
use super::pipeline::{Pipeline, in_order};
use crate::search::query::parsing_at;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt::Debug;
use std::sync::Arc;
use tandem_common::json::{Node, parse_tree};
use tandem_common::{Error, Result};

/// How deep aggregations may nest, which bounds recursion.
const DEPTH_MAX: usize = 100;

/// In which way buckets can be ordered by an aggregation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::search) enum Sorts {
    /// By the documents of its only bucket, or something below it.
    Single,
    /// By its number.
    Number,
    /// By one of its numbers.
    Numbers,
    /// Not at all.
    Never,
}

/// One kind of aggregation with its parameters.
pub(in crate::search) trait Aggregation: Debug + Send + Sync {
    /// Collects on a shard.
    ///
    /// # Errors
    /// Parameters that do not fit the mapping.
    fn collector<'s>(&'s self, subs: &'s Tree, building: &Building<'s>) -> Result<Box<dyn Collector + 's>>;

    /// Adds what another shard found.
    ///
    /// # Errors
    /// Results of different kinds, as of a field that is a number in one index and a keyword in another.
    fn merge(&self, into: &mut Partial, other: Partial, subs: &Tree) -> Result<()> {
        into.merge(other, subs)
    }

    /// What all shards found, as it is shown.
    ///
    /// # Errors
    /// Too many buckets, and what a sub-aggregation says.
    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body>;

    /// A number that buckets can be ordered by before all shards have answered: `None` where it has none of this name.
    fn number(&self, _partial: &Partial, _name: &str) -> Option<f64> {
        None
    }

    /// In which way buckets can be ordered by it.
    fn sorts(&self) -> Sorts {
        Sorts::Never
    }

    /// Whether documents need scores.
    fn needs_scores(&self) -> bool {
        false
    }

    /// Whether it looks at all documents, whatever the query is.
    fn is_global(&self) -> bool {
        false
    }

    /// Whether other aggregations may stand in it.
    fn takes_subs(&self) -> bool {
        true
    }

    /// Whether it has any number of buckets.
    fn has_buckets(&self) -> bool {
        self.takes_subs() && self.sorts() != Sorts::Single
    }

    /// The least number of documents of its buckets, for histograms.
    fn histogram_min_doc_count(&self) -> Option<u64> {
        None
    }
}

/// What a reduction has to keep to.
#[derive(Debug)]
pub(in crate::search) struct Reducing {
    buckets: std::cell::Cell<usize>,
    memory: Arc<Memory>,
}

/// About what a bucket takes as it is shown.
const ROW_BYTES: usize = 800;

/// About what a number with its name takes there.
const NUMBER_BYTES: usize = 240;

impl Reducing {
    /// A reduction within limits.
    pub(in crate::search) fn new(limits: Limits) -> Self {
        Reducing { buckets: std::cell::Cell::new(0), memory: Memory::new(limits) }
    }

    /// Counts buckets of the answer.
    ///
    /// # Errors
    /// `too_many_buckets_exception`, and more memory than is allowed.
    pub(in crate::search) fn add_buckets(&self, count: usize) -> Result<()> {
        self.check_buckets(count)?;
        self.buckets.set(self.buckets.get().saturating_add(count));
        self.take(count * ROW_BYTES)
    }

    /// Takes memory for what is shown.
    ///
    /// # Errors
    /// More than is allowed.
    pub(in crate::search) fn take(&self, bytes: usize) -> Result<()> {
        self.memory.take(bytes)
    }
}

impl Reducing {
    /// Refuses a list of so many buckets before they are made.
    ///
    /// # Errors
    /// `too_many_buckets_exception`
    pub(super) fn check_buckets(&self, count: usize) -> Result<()> {
        let buckets = self.buckets.get().saturating_add(count);
        let limit = self.memory.buckets_max();
        if buckets > limit { Err(Error::TooManyBuckets { limit, buckets }) } else { Ok(()) }
    }
}

/// An aggregation under its name.
#[derive(Debug)]
pub(in crate::search) struct Entry {
    pub(super) name: String,
    /// What the request calls its type.
    pub(super) kind: String,
    pub(super) aggregation: Box<dyn Aggregation>,
    pub(super) meta: Option<Value>,
    pub(super) subs: Tree,
}

/// A pipeline aggregation under its name.
#[derive(Debug)]
pub(in crate::search) struct PipelineEntry {
    pub(super) name: String,
    pub(super) pipeline: Box<dyn Pipeline>,
    pub(super) meta: Option<Value>,
}

/// Aggregations of one level. Partial results stand in the order of `entries`.
#[derive(Debug, Default)]
pub(in crate::search) struct Tree {
    pub(super) entries: Vec<Entry>,
    /// Each behind those whose results it reads.
    pub(super) pipelines: Vec<PipelineEntry>,
}

/// What a search wants to know of all its matches. It travels as the JSON that it was read from.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "Value", try_from = "Value")]
pub struct Aggregations {
    pub(super) tree: Arc<Tree>,
    json: Arc<Value>,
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
    /// Reads `aggs` of a search.
    ///
    /// # Errors
    /// An aggregation that does not exist or has the wrong shape.
    pub(in crate::search) fn read(node: &Node<'_>) -> Result<Self> {
        let tree = Tree::read(node, 0)?;
        tree.check(None)?;
        Ok(Aggregations { tree: Arc::new(tree), json: Arc::new(node.to_value()?) })
    }

    /// Whether nothing was asked for.
    pub(in crate::search) fn is_empty(&self) -> bool {
        self.tree.is_empty()
    }

    /// The JSON that it was read from.
    pub fn to_json(&self) -> Value {
        Value::clone(&self.json)
    }

    /// Merges what shards found, in any order.
    ///
    /// # Errors
    /// Results of different kinds.
    pub fn merge(&self, results: impl IntoIterator<Item = Vec<Partial>>) -> Result<Vec<Partial>> {
        let mut results = results.into_iter();
        let mut all = results.next().unwrap_or_else(|| self.tree.nothing());
        for result in results {
            self.tree.merge(&mut all, result)?;
        }
        Ok(all)
    }

    /// What all shards found, as it is shown, and the memory that it takes.
    ///
    /// # Errors
    /// More buckets or memory than are allowed; a pipeline aggregation that does not fit what it reads.
    pub fn finish(&self, partials: Vec<Partial>, limits: Limits) -> Result<(Vec<AggregationResult>, Held)> {
        let reducing = Reducing::new(limits);
        let answers = self.tree.finish(partials, &reducing)?;
        Ok((answers, Held::new(reducing.memory)))
    }
}

impl Tree {
    fn read(node: &Node<'_>, depth: usize) -> Result<Tree> {
        if depth > DEPTH_MAX {
            return Err(Error::illegal_argument(format!("aggregations are nested deeper than [{DEPTH_MAX}]")));
        }
        let mut tree = Tree::default();
        for field in node.fields() {
            let (name, definition) = field?;
            check_name(name, definition)?;
            tree.read_one(name, definition, depth)?;
        }
        let names: Vec<&str> = tree.entries.iter().map(|entry| &*entry.name).collect();
        tree.pipelines = in_order(std::mem::take(&mut tree.pipelines), &names)?;
        Ok(tree)
    }

    fn read_one(&mut self, name: &str, node: &Node<'_>, depth: usize) -> Result<()> {
        if !node.is_object() {
            let reason = format!("Aggregation definition for [{name} starts with a [{}], expected a [START_OBJECT].", node.kind_name());
            return Err(parsing_at(node.place, reason));
        }
        let (mut found, mut meta, mut subs) = (None, None, None);
        for field in node.fields() {
            let (key, value) = field?;
            match key {
                "meta" if value.is_object() => meta = Some(value.to_value()?),
                "aggs" | "aggregations" if value.is_object() => {
                    if subs.is_some() {
                        let reason = format!("Found two sub aggregation definitions under [{name}]");
                        return Err(parsing_at(value.place, reason));
                    }
                    subs = Some(Tree::read(value, depth + 1)?);
                }
                _ if value.is_object() => {
                    if let Some((first, _)) = &found {
                        let reason = format!("Found two aggregation type definitions in [{name}]: [{first}] and [{key}]");
                        return Err(parsing_at(value.place, reason));
                    }
                    found = Some((key.to_owned(), catalogue::read(name, key, value)?));
                }
                _ => {
                    let reason = format!("Expected [START_OBJECT] under [{key}], but got a [{}] in [{name}]", value.kind_name());
                    return Err(parsing_at(value.place, reason));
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
                self.entries.push(Entry { name: name.to_owned(), kind, aggregation, meta, subs });
                Ok(())
            }
            Some((_, catalogue::Read::Pipeline(pipeline))) => {
                if !subs.is_empty() {
                    return Err(Error::illegal_argument(format!("Aggregation [{name}] cannot define sub-aggregations")));
                }
                self.pipelines.push(PipelineEntry { name: name.to_owned(), pipeline, meta });
                Ok(())
            }
        }
    }

    /// Whether the aggregations fit those that they stand in and look at.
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
                let reason = format!("Aggregator [{}] of type [{}] cannot accept sub-aggregations", entry.name, entry.kind);
                return Err(Error::AggregationInitialization { reason });
            }
            entry.subs.check(Some(entry))?;
        }
        Ok(())
    }

    /// Whether there is an aggregation of this name, or a pipeline aggregation.
    pub(super) fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|entry| entry.name == name) || self.pipelines.iter().any(|entry| entry.name == name)
    }

    /// Whether nothing was asked for.
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.pipelines.is_empty()
    }

    /// Whether any of them needs scores.
    pub(super) fn needs_scores(&self) -> bool {
        self.entries.iter().any(|entry| entry.aggregation.needs_scores() || entry.subs.needs_scores())
    }

    /// What a shard finds that has no matches.
    pub(super) fn nothing(&self) -> Vec<Partial> {
        self.entries.iter().map(|_| Partial::Empty).collect()
    }

    /// Adds the results of another shard or bucket.
    ///
    /// # Errors
    /// Results of different kinds.
    pub(super) fn merge(&self, into: &mut [Partial], other: Vec<Partial>) -> Result<()> {
        for (entry, (into, other)) in self.entries.iter().zip(into.iter_mut().zip(other)) {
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

    /// What was found, as it is shown.
    ///
    /// # Errors
    /// Too many buckets; a pipeline aggregation that does not fit what it reads.
    pub(super) fn finish(&self, partials: Vec<Partial>, reducing: &Reducing) -> Result<Vec<AggregationResult>> {
        let mut answers = Vec::with_capacity(self.entries.len() + self.pipelines.len());
        // A node that knows fewer aggregations than were asked for has none of their results.
        let partials = partials.into_iter().chain(std::iter::repeat(Partial::Empty));
        for (entry, partial) in self.entries.iter().zip(partials) {
            let mut body = entry.aggregation.finish(partial, &entry.subs, reducing)?;
            if let Body::Metric(metric) = &body {
                reducing.take((metric.fields.len() + metric.numbers.len()) * NUMBER_BYTES)?;
            }
            if let Body::Buckets(buckets) = &mut body {
                for inner in &entry.subs.pipelines {
                    inner.pipeline.within(&inner.name, inner.meta.as_ref(), buckets)?;
                }
            }
            answers.push(AggregationResult { name: entry.name.clone(), meta: entry.meta.clone(), body });
        }
        for entry in &self.pipelines {
            if let Some(body) = entry.pipeline.beside(&entry.name, &answers)? {
                answers.push(AggregationResult { name: entry.name.clone(), meta: entry.meta.clone(), body });
            }
        }
        Ok(answers)
    }

    /// The number that a path such as `sales>price.avg` leads to in the partial results of one bucket.
    pub(super) fn number(&self, partials: &[Partial], path: &str) -> Option<f64> {
        let (first, rest) = path.split_once('>').map_or((path, None), |(first, rest)| (first, Some(rest)));
        let (name, property) = match rest {
            Some(_) => (first, ""),
            None => match first.strip_suffix(']').and_then(|inner| inner.split_once('[')) {
                Some((name, property)) => (name, property),
                None => self.split_property(first),
            },
        };
        let (entry, partial) = self.entries.iter().zip(partials).find(|(entry, _)| entry.name == name)?;
        match (rest, partial) {
            (Some(rest), Partial::Single(single)) => entry.subs.number(&single.subs, rest),
            (Some(_), _) => None,
            (None, Partial::Single(single)) if property.is_empty() || property == "doc_count" => Some(single.doc_count as f64),
            (None, partial) => entry.aggregation.number(partial, if property.is_empty() { "value" } else { property }),
        }
    }

    /// Whether buckets can be ordered by what a path leads to.
    ///
    /// # Errors
    /// An aggregation that is not there, or has no such number.
    pub(super) fn check_path(&self, path: &str) -> Result<()> {
        self.check_step(path).map_err(|reason| invalid_path(path, &reason))
    }

    fn check_step(&self, path: &str) -> std::result::Result<(), String> {
        let refused = |reason: &str| Err(reason.to_owned());
        let (first, rest) = path.split_once('>').map_or((path, None), |(first, rest)| (first, Some(rest)));
        let (name, property) = match first.strip_suffix(']').and_then(|inner| inner.split_once('[')) {
            Some((name, property)) => (name, property),
            None => self.split_property(first),
        };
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
            (None, Sorts::Numbers) if property.is_empty() => {
                refused("When ordering on a multi-value metrics aggregation a metric name must be specified.")
            }
            (None, Sorts::Numbers) => match entry.aggregation.number(&Partial::Empty, property) {
                Some(_) => Ok(()),
                None => refused(&format!("Unknown metric name [{property}] on multi-value metrics aggregation [{name}]")),
            },
            _ => {
                let inner = rest.map(|_| format!(" [{name}] is not single-bucket.")).unwrap_or_default();
                refused(&format!(
                    "Buckets can only be sorted on a sub-aggregator path that is built out of zero or more single-bucket aggregations within the path \
                     and a final single-bucket or a metrics aggregation at the path end.{inner}"
                ))
            }
        }
    }

    /// `price.avg` as the name of an aggregation and one of its numbers; names may have dots themselves.
    pub(super) fn split_property<'p>(&self, text: &'p str) -> (&'p str, &'p str) {
        if self.entries.iter().any(|entry| entry.name == text) {
            return (text, "");
        }
        text.split_once('.').unwrap_or((text, ""))
    }
}

/// Names take letters, digits, blanks and most signs, but none of a path.
fn check_name(name: &str, node: &Node<'_>) -> Result<()> {
    if !name.is_empty() && !name.contains(['[', ']', '>']) {
        return Ok(());
    }
    let reason = format!("Invalid aggregation name [{name}]. Aggregation names can contain any character except '[', ']', and '>'");
    Err(parsing_at(node.key_place, reason))
}
