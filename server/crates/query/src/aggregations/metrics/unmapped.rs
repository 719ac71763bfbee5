//! The no-op collector for an unmapped field.

use crate::aggregations::collector::{Batch, Collector};
use crate::aggregations::partial::Partial;
use crate::filter::SegmentContext;
use tandem_common::Result;

pub(in crate::aggregations) struct Unmapped;

impl Collector for Unmapped {
    fn open(&mut self, _place: SegmentContext<'_>) -> Result<()> {
        Ok(())
    }

    fn collect(&mut self, _batch: &Batch<'_>) -> Result<()> {
        Ok(())
    }

    fn collect_run(&mut self, _docs: std::ops::Range<tantivy::DocId>, _owning: u32) -> Result<()> {
        Ok(())
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn take(&mut self, _owning: u32) -> Result<Partial> {
        Ok(Partial::Empty)
    }
}
