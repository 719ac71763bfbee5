//! The requests about replication groups that a node handles.

use super::progress::GroupProgress;
use super::{common, point_task, take};
use crate::group::GroupMemory;
use std::collections::BTreeMap;
use tandem_common::{PrimaryTerm, SeqNo};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The global checkpoint and the primary term of primaries, in their order. `hold` is the id of
    /// the consistent point for which to hold them.
    GetCheckpoints { shards: Vec<ShardKey>, hold: Option<u64> } -> Vec<(SeqNo, PrimaryTerm)>, "Group/Places" => "Group/Places" {
        services.indices.commit_early_writes(shards.clone(), context.remaining()).await?;
        take::checkpoints_here(services, &shards, hold)
    }
    /// Releases a hold before it expires.
    ReleaseHold(id: u64) -> (), "Group/Release" => "Group/Released" {
        services.memory::<GroupMemory>().holds.release(id);
        Ok(())
    }
    /// The confirmed checkpoints of those of the shards that are active as followers on the node.
    GetConfirmed(shards: Vec<ShardKey>) -> Vec<(ShardKey, SeqNo)>, "Group/Confirmed" => "Group/Confirmed" {
        Ok(common::confirmed_here(services, &shards))
    }
    /// The progress of each group, as the cluster manager has observed it.
    GetProgress -> BTreeMap<String, GroupProgress>, "Group/Progress" => "Group/Progress" { Ok(point_task::progress_here(services)) }
}
