//! Statistics of the requests that a node coordinates.

use super::latencies::Latencies;
use crate::vectors::VectorQueries;
use crate::write::WriteResult;
use crate::write::bulk::BulkItemResponse;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};

/// The counts since the node started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestStats {
    /// Writes of documents by the first digit of their status.
    pub doc_status: BTreeMap<u16, u64>,
    /// Searches in progress.
    pub searches_running: u64,
    /// Searches that have ended.
    pub searches: u64,
    /// The total time of the finished searches.
    pub search_time: Duration,
    /// The vector queries in them.
    #[serde(default)]
    pub vector_queries: VectorQueries,
}

/// The live counters behind [`RequestStats`].
#[derive(Debug, Default)]
pub struct RequestCounter {
    stats: Mutex<RequestStats>,
    pub(super) search_latencies: Latencies,
}

/// Counts a search as running until it is dropped.
pub struct RunningSearch<'a> {
    counter: &'a RequestCounter,
    began: Instant,
}

impl RequestCounter {
    pub(super) fn get(&self) -> RequestStats {
        self.stats.lock().clone()
    }

    pub(crate) fn count_writes(&self, items: &[BulkItemResponse]) {
        let mut stats = self.stats.lock();
        for item in items {
            let status = match &item.outcome {
                Ok(written) if written.result == WriteResult::NotFound => 404,
                Ok(_) => 200,
                Err(error) => error.status(),
            };
            *stats.doc_status.entry(status / 100).or_default() += 1;
        }
    }

    pub(crate) fn count_vector_queries(&self, add: &dyn Fn(&mut VectorQueries)) {
        add(&mut self.stats.lock().vector_queries);
    }

    /// Records the start of a search.
    pub fn begin_search(&self) -> RunningSearch<'_> {
        self.stats.lock().searches_running += 1;
        RunningSearch {
            counter: self,
            began: clock::now(),
        }
    }
}

impl Drop for RunningSearch<'_> {
    fn drop(&mut self) {
        let took = clock::now().saturating_duration_since(self.began);
        self.counter.search_latencies.add(took);
        let mut stats = self.counter.stats.lock();
        stats.searches_running -= 1;
        stats.searches += 1;
        stats.search_time += took;
    }
}
