//! `nested` and `reverse_nested`: join from parent documents to their nested documents, and back.

use super::single::finish_single;
use crate::aggregations::answer::Body;
use crate::aggregations::buckets::Counts;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::partial::{Partial, Single};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::filter::SegmentContext;
use crate::query::join::{Bits, level};
use crate::query::{QueryContext, parsing_at};
use foldhash::fast::RandomState;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::json::{NodeValue, Params};
use tandem_common::{Error, Result};
use tantivy::DocId;

/// `nested` or `reverse_nested` with its path.
#[derive(Debug)]
pub(in crate::aggregations) enum NestedAggregation {
    /// `nested`: joins to the nested documents at this path.
    Inner(String),
    /// `reverse_nested`: the aggregation's name and the ancestor path to join to, or `None` for
    /// root documents.
    Outer(String, Option<String>),
}

impl NestedAggregation {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// `nested` without a `path`, or an unexpected parameter.
    pub(in crate::aggregations) fn read(
        name: &str,
        kind: &str,
        params: Params<'_>,
    ) -> Result<Self> {
        let mut path = None;
        for field in params.node.fields() {
            let (key, value) = field?;
            match (key, &value.value) {
                ("path", NodeValue::Text(text)) => path = Some(text.to_string()),
                _ => {
                    return Err(parsing_at(
                        value.location,
                        format!("Unexpected token {} in [{name}].", value.kind_name()),
                    ));
                }
            }
        }
        if kind == "reverse_nested" {
            return Ok(NestedAggregation::Outer(name.to_owned(), path));
        }
        let missing = || {
            parsing_at(
                params.close(),
                format!("Missing [path] field for nested aggregation [{name}]"),
            )
        };
        Ok(NestedAggregation::Inner(path.ok_or_else(missing)?))
    }
}

impl Aggregation for NestedAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let schema = &building.query.shard.schema;
        let path = match self {
            NestedAggregation::Outer(name, _) if building.query.scope.is_none() => {
                let reason = format!(
                    "Reverse nested aggregation [{name}] can only be used inside a [nested] aggregation"
                );
                return Err(Error::illegal_argument(reason));
            }
            NestedAggregation::Outer(_, None) => return self.level(None, subs, building),
            NestedAggregation::Inner(path) | NestedAggregation::Outer(_, Some(path)) => path,
        };
        if !schema.mapping().is_nested(path) {
            return match schema.mapping().resolve(path) {
                None => Ok(Box::new(Unmapped)),
                Some(_) if schema.mapping().field(path).is_some() => Ok(Box::new(Unmapped)),
                Some(_) => Err(Error::AggregationExecution {
                    reason: format!("[nested] nested path [{path}] is not nested"),
                    cause: None,
                }),
            };
        }
        self.level(Some(path), subs, building)
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let typed = if matches!(self, NestedAggregation::Inner(_)) {
            "nested"
        } else {
            "reverse_nested"
        };
        finish_single(typed, partial, subs, reducing)
    }

    fn sorts(&self) -> Sorts {
        Sorts::Single
    }
}

impl NestedAggregation {
    fn level<'s>(
        &'s self,
        path: Option<&'s str>,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        if building.query.shard.schema.nested().is_none() {
            return Ok(Box::new(Unmapped));
        }
        let inner = CollectorContext {
            query: QueryContext {
                scope: path,
                ..building.query.clone()
            },
            ..building.clone()
        };
        Ok(Box::new(NestedCollector {
            is_outer: matches!(self, NestedAggregation::Outer(..)),
            wanted: path,
            from: building.query.scope,
            objects: Arc::new(Bits::new(0, false)),
            documents: Arc::new(Bits::new(0, false)),
            last: HashMap::default(),
            subs: Subs::new(subs, &inner)?,
            counts: Counts::default(),
            chosen: Chosen::default(),
        }))
    }
}

struct NestedCollector<'s> {
    is_outer: bool,
    /// The path of the level to join to; `None` for root documents.
    wanted: Option<&'s str>,
    /// The path of the incoming documents; `None` for root documents.
    from: Option<&'s str>,
    objects: Arc<Bits>,
    documents: Arc<Bits>,
    /// The last parent collected in each bucket, so that a parent with several children counts
    /// once.
    last: HashMap<u32, DocId, RandomState>,
    subs: Subs<'s>,
    counts: Counts,
    chosen: Chosen,
}

impl Collector for NestedCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.objects = level(leaf.shard, leaf.segment, self.wanted)?;
        self.documents = level(leaf.shard, leaf.segment, self.from)?;
        self.last.clear();
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.chosen.clear();
        for (at, doc) in batch.docs.iter().enumerate() {
            let owning = batch.owning.of(at);
            let score = batch.scores.get(at).copied();
            if self.is_outer {
                let outer = self.objects.next(*doc);
                if self.last.insert(owning, outer) != Some(outer) {
                    self.chosen.push_doc(outer, owning, score);
                }
                continue;
            }
            // Nested documents are stored between the previous parent and their own.
            for inner in
                (self.documents.block_start(*doc)..*doc).filter(|inner| self.objects.has(*inner))
            {
                self.chosen.push_doc(inner, owning, score);
            }
        }
        self.counts.add_batch(&self.chosen.batch());
        self.subs.collect(&self.chosen.batch())
    }

    fn is_sliceable(&self) -> bool {
        self.subs.are_sliceable()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        Ok(Partial::Single(Single {
            doc_count: self.counts.of(owning),
            subs: self.subs.take(owning)?,
        }))
    }
}
