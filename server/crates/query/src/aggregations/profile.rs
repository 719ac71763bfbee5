//! Times the collectors of a search that asks for a `profile`.

use super::collector::{Batch, ByBucket, Collector, CollectorContext};
use super::partial::Partial;
use super::tree::Entry;
use crate::filter::SegmentContext;
use crate::query_phase::Timer;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tantivy::DocId;

impl Entry {
    /// Creates the aggregation's collector, with timers if the search is profiled.
    pub(super) fn collector<'s>(
        &'s self,
        mut building: CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        building.query.profile = building
            .query
            .profile
            .map(|parent| parent.add_child(&self.kind, &self.name));
        let create = || self.aggregation.collector(&self.subs, &building);
        let Some(node) = &building.query.profile else {
            return create();
        };
        Ok(Box::new(TimedCollector {
            inner: node.add_timer("initialize").time(1, create)?,
            open: node.add_timer("build_leaf_collector"),
            collect: node.add_timer("collect"),
            take: node.add_timer("build_aggregation"),
        }))
    }
}

struct TimedCollector<'s> {
    inner: Box<dyn Collector + 's>,
    open: Arc<Timer>,
    collect: Arc<Timer>,
    take: Arc<Timer>,
}

impl Collector for TimedCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.open.time(1, || self.inner.open(leaf))
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.collect
            .time(batch.docs.len(), || self.inner.collect(batch))
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        self.collect
            .time(docs.len(), || self.inner.collect_run(docs, owning))
    }

    fn metric(&mut self, name: &str) -> Result<Option<ByBucket<'_>>> {
        self.inner.metric(name)
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.take.time(1, || self.inner.take(owning))
    }
}
