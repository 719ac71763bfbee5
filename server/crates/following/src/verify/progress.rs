//! The progress of a verification that runs as a background task.

use super::{ShardProgress, VerifiedShard};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_action::task_manager::Progress;

/// The `status` of the task.
#[derive(Debug, Default)]
pub struct VerifyProgress(Mutex<Counts>);

#[derive(Debug, Default)]
struct Counts {
    shards: ShardCounts,
    /// The documents of the shards that have been compared.
    documents: u64,
    running: BTreeMap<(String, u32), ShardProgress>,
}

#[derive(Clone, Copy, Debug, Default, Serialize)]
struct ShardCounts {
    total: usize,
    equal: usize,
    different: usize,
    failed: usize,
}

#[derive(Serialize)]
struct StatusJson {
    percent: f64,
    documents: u64,
    shards: ShardCounts,
}

impl VerifyProgress {
    pub(super) fn expect(&self, shards: usize) {
        self.0.lock().shards.total = shards;
    }

    pub(super) fn advance(&self, index: &str, shard: u32, reached: ShardProgress) {
        self.0
            .lock()
            .running
            .insert((index.to_owned(), shard), reached);
    }

    /// Notes the end of a shard; `None` if it was not compared.
    pub(super) fn finish(&self, index: &str, shard: u32, verified: Option<&VerifiedShard>) {
        let mut counts = self.0.lock();
        counts.running.remove(&(index.to_owned(), shard));
        counts.documents += verified.map_or(0, |verified| verified.follower_documents);
        match verified.map(|verified| verified.difference) {
            Some(None) => counts.shards.equal += 1,
            Some(Some(_)) => counts.shards.different += 1,
            None => counts.shards.failed += 1,
        }
    }
}

impl Progress for VerifyProgress {
    fn status(&self, _cancelled: Option<&str>) -> Value {
        let Counts {
            shards,
            documents,
            running,
        } = &*self.0.lock();
        // A shard that the follower has read may still wait for the leader, or for a bisection.
        let in_part: f64 = running.values().map(|shard| shard.fraction.min(0.99)).sum();
        let done = (shards.equal + shards.different + shards.failed) as f64 + in_part;
        let status = StatusJson {
            percent: (done * 1000.0 / shards.total.max(1) as f64).floor() / 10.0,
            documents: documents + running.values().map(|shard| shard.documents).sum::<u64>(),
            shards: *shards,
        };
        serde_json::to_value(status).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_shard_counts_in_part_until_it_has_a_result() {
        let progress = VerifyProgress::default();
        progress.expect(2);
        progress.advance(
            "a",
            0,
            ShardProgress {
                documents: 50,
                fraction: 0.5,
            },
        );
        progress.advance(
            "a",
            1,
            ShardProgress {
                documents: 100,
                fraction: 1.0,
            },
        );
        assert_eq!(
            (
                &progress.status(None)["percent"],
                &progress.status(None)["documents"]
            ),
            (&json!(74.5), &json!(150))
        );

        let verified = VerifiedShard {
            shard: 1,
            checkpoint: 99,
            leader_documents: 100,
            follower_documents: 100,
            difference: None,
        };
        progress.finish("a", 1, Some(&verified));
        progress.finish("a", 0, None);
        let shards = json!({"total": 2, "equal": 1, "different": 0, "failed": 1});
        assert_eq!(
            progress.status(None),
            json!({"percent": 100.0, "documents": 100, "shards": shards})
        );
    }
}
