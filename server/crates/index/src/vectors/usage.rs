//! Which vectors are open for searches, and how they have been used.

use crate::searcher::ShardSearcher;
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::Result;

/// A count of this process.
pub(crate) struct Counter(AtomicU64);

/// Searches that have found the vectors of a segment open.
pub(crate) static HITS: Counter = Counter(AtomicU64::new(0));
/// Openings of the vectors of a segment.
pub(crate) static LOADS: Counter = Counter(AtomicU64::new(0));
/// Openings that have failed.
pub(crate) static FAILED_LOADS: Counter = Counter(AtomicU64::new(0));
pub(super) static GRAPH_SEARCHES: Counter = Counter(AtomicU64::new(0));
pub(super) static GRAPH_BUILDS: Counter = Counter(AtomicU64::new(0));

impl Counter {
    pub(crate) fn count(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The counts since the process started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VectorCounts {
    /// How often the vectors of a segment were needed and open.
    pub hits: u64,
    /// How often they were opened.
    pub loads: u64,
    /// How often that has failed.
    pub failed_loads: u64,
    /// The searches of one graph.
    pub graph_searches: u64,
    /// The graphs that were begun.
    pub graph_builds: u64,
}

impl VectorCounts {
    /// Reads the counters.
    pub fn of_process() -> Self {
        Self {
            hits: HITS.get(),
            loads: LOADS.get(),
            failed_loads: FAILED_LOADS.get(),
            graph_searches: GRAPH_SEARCHES.get(),
            graph_builds: GRAPH_BUILDS.get(),
        }
    }
}

impl ShardSearcher {
    /// Opens the vectors and graphs of all segments, and reads them into the page cache. Blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn warm_vectors(&self) -> Result<()> {
        for view in self.views() {
            view.all_vectors()?
                .iter()
                .try_for_each(|vectors| vectors.warm())?;
        }
        Ok(())
    }

    /// Closes the vectors of all segments. The next search opens them again.
    pub fn close_vectors(&self) {
        self.views().iter().for_each(|view| view.close_vectors());
    }

    /// Returns the size in bytes of each open field of each segment.
    pub fn open_vector_bytes(&self) -> Vec<u64> {
        let open: Vec<_> = self
            .views()
            .iter()
            .filter_map(|view| view.open_vectors())
            .collect();
        open.iter()
            .flat_map(|fields| fields.iter())
            .map(|vectors| vectors.bytes())
            .collect()
    }
}
