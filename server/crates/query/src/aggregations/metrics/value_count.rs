//! `value_count`: the number of values in a field of any type.

use super::moments::Moments;
use crate::aggregations::buckets::Counts;
use crate::aggregations::collector::{Batch, ByBucket, Collector, CollectorContext};
use crate::aggregations::partial::Partial;
use crate::aggregations::presence::Presence;
use crate::aggregations::values::ValuesField;
use crate::filter::SegmentContext;
use std::ops::Range;
use tandem_common::Result;
use tantivy::DocId;

/// Creates a collector that counts a field's values.
pub(super) fn collector<'s>(
    field: ValuesField,
    building: &CollectorContext<'s>,
) -> Result<Box<dyn Collector + 's>> {
    Ok(Box::new(ValueCount {
        presence: Presence::new(field, &building.memory),
        counts: Counts::default(),
    }))
}

struct ValueCount {
    presence: Presence,
    counts: Counts,
}

impl Collector for ValueCount {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.presence.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let counts = &mut self.counts;
        self.presence.each(batch, &mut |at, values| {
            counts.add(batch.owning.of(at), values)
        })
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        if self.presence.is_full() {
            self.counts.add(owning, u64::from(docs.end - docs.start));
            return Ok(());
        }
        self.collect_lists(docs, owning)
    }

    fn ignores_other_buckets(&self) -> bool {
        true
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn metric(&mut self, _name: &str) -> Result<Option<ByBucket<'_>>> {
        let counts = &self.counts;
        Ok(Some(Box::new(move |owning: u32| counts.of(owning) as f64)))
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        Ok(Partial::Moments(Moments {
            count: self.counts.of(owning),
            ..Moments::default()
        }))
    }
}
