//! The requests about replication that a node handles.

use super::bridge::follower::{self, ShardProgress};
use super::bridge::{changes, migrate, push};
use super::bulk_tasks::BulkStatus;
use super::resync::{self, Compared, ShardPair};
use super::stats::{self, ReplicationStats};
use super::status::{self, ShardStatus};
use super::verify::{self, Depth, VerifiedShard};
use super::{CcrServices, activity, analysis, groups, lead, retired, synchronous};
use std::time::Duration;
use tandem_action::ask::Handler;
use tandem_common::Settings;
use tandem_indices::ShardKey;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The status of a follower shard, if its primary is on the node.
    GetShardStatus(index: String, shard: u32) -> Option<ShardStatus>, "Status" => "Status" {
        Ok(status::shard_status(services, &index, shard).await)
    }
    /// The node's replication statistics.
    GetStats -> ReplicationStats, "Figures" => "Figures" { Ok(stats::local(services)) }
    /// A fingerprint of the writes on the node.
    GetActivity -> u64, "Activity" => "Activity" { Ok(activity::of_node(services)) }
    /// Verifies that a follower shard has the same contents as its leader.
    VerifyShard(index: String, shard: u32) -> VerifiedShard, "Verify" => "Verified" { verify::verify_shard(services, &index, shard).await }
    /// The same for the follower of a REST leader.
    VerifyRestShard(index: String, shard: u32, depth: Depth) -> VerifiedShard, "VerifyRest" => "Verified" {
        follower::verify_shard(services, &index, shard, depth).await
    }
    /// The progress of such a shard, after it has drained for at most that time.
    GetRestProgress(index: String, shard: u32, drain_millis: u64) -> ShardProgress, "RestProgress" => "RestProgress" {
        follower::of_local_shard(services, &index, shard, Duration::from_millis(drain_millis)).await
    }
    /// Compares the history of a primary on the node with that of a leader shard.
    CompareHistory(pair: ShardPair) -> Compared, "CompareHistory" => "Compared" { resync::compare_here(services, &pair).await }
    /// Builds the analyzers of these index settings.
    CheckAnalysis(settings: Settings) -> (), "CheckAnalysis" => "Checked" { analysis::check_here(settings).await }
    /// The bytes of these shards on disk, in their order.
    GetSizes(shards: Vec<ShardKey>) -> Vec<u64>, "Sizes" => "Sizes" { retired::sizes_here(services, &shards).await }
    /// The status of a bulk task, if it is known.
    GetBulkStatus(id: u64) -> Option<BulkStatus>, "BulkStatus" => "BulkStatus" { Ok(services.bulk.status(id)) }
    /// Cancels a bulk task. Returns whether it was still running.
    CancelBulk(id: u64) -> bool, "BulkCancel" => "Cancelled" { Ok(services.bulk.cancel(id)) }
}

/// The handlers of the gRPC method `AskReplication`.
pub const ALL: &[&[Handler<CcrServices>]] = &[
    HANDLERS,
    lead::requests::HANDLERS,
    groups::requests::HANDLERS,
    synchronous::requests::HANDLERS,
    changes::HANDLERS,
    push::HANDLERS,
    migrate::HANDLERS,
];
