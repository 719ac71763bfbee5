//! Buckets that the request defines, such as ranges and filters. Shards and the coordinating node
//! identify them by number.

use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Chosen, CollectorContext};
use crate::aggregations::partial::{Buckets, Key, Partial};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::Tree;
use crate::filter::SegmentContext;
use tandem_common::Result;

/// Collects documents into numbered buckets.
pub(super) struct Numbered<'s> {
    subs: Subs<'s>,
    table: BucketTable,
    chosen: Chosen,
    /// For each bucket, the batch index of the last document it collected, plus one.
    last: Vec<usize>,
}

impl<'s> Numbered<'s> {
    /// # Errors
    /// A sub-aggregation fails.
    pub(super) fn new(
        count: usize,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Self> {
        let table = BucketTable::new(&building.memory);
        Ok(Numbered {
            subs: Subs::new(subs, building)?,
            table,
            chosen: Chosen::default(),
            last: vec![0; count],
        })
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.subs.open(leaf)
    }

    /// Starts a new batch.
    pub(super) fn begin(&mut self) {
        self.chosen.clear();
        self.last.fill(0);
    }

    /// Adds the document at batch index `at` to bucket `number`. A document counts once per bucket,
    /// however many of its values match.
    ///
    /// # Errors
    /// The memory limit is exceeded.
    pub(super) fn put(&mut self, batch: &Batch<'_>, at: usize, number: usize) -> Result<()> {
        match self.last.get_mut(number) {
            Some(last) if *last == at + 1 => return Ok(()),
            Some(last) => *last = at + 1,
            None => {}
        }
        let ordinal = self.table.collect(batch, at, number as u64)?;
        if !self.subs.is_empty() {
            self.chosen.push(batch, at, ordinal);
        }
        Ok(())
    }

    /// Passes the documents collected from this batch to the sub-aggregations.
    ///
    /// # Errors
    /// A sub-aggregation fails.
    pub(super) fn end(&mut self) -> Result<()> {
        self.subs.collect(&self.chosen.batch())
    }

    /// Returns the non-empty buckets under an owning bucket.
    ///
    /// # Errors
    /// A sub-aggregation fails.
    pub(super) fn take(&mut self, owning: u32) -> Result<Partial> {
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

/// Expands a merged result into the doc count and sub-aggregation results of each of `count`
/// buckets, including empty ones.
pub(super) fn by_number(partial: Partial, count: usize, subs: &Tree) -> Vec<(u64, Vec<Partial>)> {
    let list = if let Partial::Buckets(buckets) = partial {
        buckets.list
    } else {
        Vec::new()
    };
    let mut found = list.into_iter().peekable();
    let each = (0..count as i64).map(|number| {
        match found.next_if(|bucket| bucket.key == Key::Long(number)) {
            Some(bucket) => (bucket.doc_count, bucket.subs),
            None => (0, subs.nothing()),
        }
    });
    each.collect()
}
