//! Reader contexts: searchers kept open under an id, so that the fetch phase uses the same searcher as the query phase.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::rng;
use tandem_common::{Error, Result};
use tandem_engine::shard::{IndexShard, ShardSearcher};

/// How long an unused context stays valid.
const KEEP: Duration = Duration::from_secs(60);
/// The maximum number of open contexts. Matches the default of OpenSearch's `search.max_open_scroll_context`.
const KEPT_MAX: usize = 500;

/// The open reader contexts of this node.
#[derive(Default)]
pub struct ReaderContexts {
    kept: Mutex<BTreeMap<u64, Kept>>,
}

struct Kept {
    shard: Arc<IndexShard>,
    searcher: ShardSearcher,
    until: Instant,
}

impl ReaderContexts {
    /// Drops expired contexts, stores the searcher and returns its context id.
    ///
    /// # Errors
    /// Too many contexts are open.
    pub(super) fn keep(&self, shard: Arc<IndexShard>, searcher: ShardSearcher) -> Result<u64> {
        let now = clock::now();
        let mut kept = self.kept.lock();
        kept.retain(|_, kept| kept.until > now);
        if kept.len() >= KEPT_MAX {
            return Err(Error::Rejected {
                reason: format!("Trying to create too many reader contexts. Must be less than or equal to: [{KEPT_MAX}]"),
            });
        }
        let id = rng::next_u64();
        kept.insert(id, Kept { shard, searcher, until: now + KEEP });
        Ok(id)
    }

    /// Removes a context and returns its shard and searcher.
    ///
    /// # Errors
    /// The context is unknown or has expired.
    pub(super) fn take(&self, id: u64) -> Result<(Arc<IndexShard>, ShardSearcher)> {
        let found = self.kept.lock().remove(&id).filter(|kept| kept.until > clock::now());
        let found = found.ok_or_else(|| Error::ShardNotReady { reason: format!("No search context found for id [{id}]") })?;
        Ok((found.shard, found.searcher))
    }
}
