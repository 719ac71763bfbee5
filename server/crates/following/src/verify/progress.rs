//! The progress of a verification that runs as a background task.

use super::VerifiedShard;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tandem_action::task_manager::Progress;

/// How far the follower has come in reading one shard.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ShardProgress {
    /// The documents read.
    pub documents: u64,
    /// Their part of the shard, from 0 to 1.
    pub fraction: f64,
}

/// The `status` of the task.
#[derive(Debug, Default)]
pub struct VerifyProgress(Mutex<Counts>);

#[derive(Debug, Default)]
struct Counts {
    total: usize,
    equal: usize,
    different: usize,
    failed: usize,
    /// The documents of the shards that have been compared.
    documents: u64,
    running: BTreeMap<(String, u32), ShardProgress>,
}

impl VerifyProgress {
    pub(super) fn expect(&self, shards: usize) {
        self.0.lock().total = shards;
    }

    pub(super) fn advance(&self, index: &str, shard: u32, reached: ShardProgress) {
        self.0.lock().running.insert((index.to_owned(), shard), reached);
    }

    /// Notes the end of a shard; `None` if it was not compared.
    pub(super) fn finish(&self, index: &str, shard: u32, verified: Option<&VerifiedShard>) {
        let mut counts = self.0.lock();
        counts.running.remove(&(index.to_owned(), shard));
        counts.documents += verified.map_or(0, |verified| verified.follower_documents);
        match verified.map(|verified| verified.difference) {
            Some(None) => counts.equal += 1,
            Some(Some(_)) => counts.different += 1,
            None => counts.failed += 1,
        }
    }
}

impl Progress for VerifyProgress {
    fn status(&self, _cancelled: Option<&str>) -> Value {
        let Counts { total, equal, different, failed, documents, running } = &*self.0.lock();
        // A shard that the follower has read may still wait for the leader, or for a bisection.
        let shards_done = (equal + different + failed) as f64 + running.values().map(|shard| shard.fraction.min(0.99)).sum::<f64>();
        json!({
            "percent": (shards_done * 1000.0 / (*total).max(1) as f64).floor() / 10.0,
            "documents": documents + running.values().map(|shard| shard.documents).sum::<u64>(),
            "shards": {"total": total, "equal": equal, "different": different, "failed": failed},
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_counts_in_part_until_it_has_a_result() {
        let progress = VerifyProgress::default();
        progress.expect(2);
        progress.advance("a", 0, ShardProgress { documents: 50, fraction: 0.5 });
        progress.advance("a", 1, ShardProgress { documents: 100, fraction: 1.0 });
        assert_eq!((&progress.status(None)["percent"], &progress.status(None)["documents"]), (&json!(74.5), &json!(150)));

        let verified = VerifiedShard { shard: 1, checkpoint: 99, leader_documents: 100, follower_documents: 100, difference: None };
        progress.finish("a", 1, Some(&verified));
        progress.finish("a", 0, None);
        let shards = json!({"total": 2, "equal": 1, "different": 0, "failed": 1});
        assert_eq!(progress.status(None), json!({"percent": 100.0, "documents": 100, "shards": shards}));
    }
}
