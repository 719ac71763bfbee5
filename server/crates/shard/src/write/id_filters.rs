//! Builds the [filters of ids](tandem_index::id_filter) that writes have paid for, in a task that
//! no write waits for.

use crate::Inner;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tandem_common::blocking::{self, Lane};
use tandem_common::{Result, log};

impl Inner {
    /// Records that this many ids are looked up in the segments, and starts to build the filters
    /// that this makes due.
    pub(crate) fn count_id_lookups(self: &Arc<Self>, count: usize) {
        if count == 0 {
            return;
        }
        let searcher = self.searcher.load();
        searcher.count_id_lookups(count);
        if searcher.is_id_filter_due()
            && !self.work.building_id_filters.swap(true, Ordering::AcqRel)
        {
            self.tasks
                .spawn("id-filters", Arc::clone(self).build_id_filters());
        }
    }

    async fn build_id_filters(self: Arc<Self>) {
        while !self.stopped() && self.searcher.load().is_id_filter_due() {
            // Lookups work without the filter, and the store reports damage itself.
            if let Err(error) = self.build_id_filter().await {
                log::debug!(shard = %self.shard, %error, "a filter of ids was not built");
                break;
            }
        }
        // A filter that has become due just now is begun after the next lookup.
        self.work
            .building_id_filters
            .store(false, Ordering::Release);
    }

    /// Runs one step of a build. The shards of a node take turns, so a large segment does not hold
    /// up the small ones of others.
    async fn in_turn<T: Send + 'static>(
        &self,
        step: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let _turn = self.buffer.id_filter_turns().acquire().await;
        blocking::run_in(Lane::Stores, step).await
    }

    /// Builds one filter, unless the shard stops or a merge replaces the segment meanwhile.
    async fn build_id_filter(&self) -> Result<()> {
        let searcher = self.searcher.load_full();
        let mut unfinished = self.in_turn(move || searcher.begin_id_filter()).await?;
        while let Some(build) = unfinished {
            if self.stopped() || !build.is_for(&self.searcher.load()) {
                break;
            }
            unfinished = self.in_turn(move || build.step()).await?;
        }
        Ok(())
    }
}
