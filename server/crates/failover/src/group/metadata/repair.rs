//! Gathers the evidence that an index with a lost shard should be retired and copied anew.

use crate::group::node_condition;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo};
use tandem_following::resync::Leader;
use tandem_following::{CcrServices, roles};
use tandem_protection::faults::{self, NodeCondition};
use tandem_proto::history as wire;
use tandem_shard::Lineage;
use tandem_state::command::{Command, Reroute};
use tandem_state::retired::RetiredReason;
use tandem_state::{ClusterState, IndexMetadata};

/// The timeout for asking a shard of the leader.
const ASK_LIMIT: Duration = Duration::from_secs(10);

/// The indices that were found failed while a disk was full or faulty. That may be all that was
/// wrong with them.
#[derive(Default)]
struct FailedOnBadDisk(Mutex<BTreeSet<IndexUuid>>);

/// Returns the reason for retiring `index`.
///
/// # Errors
/// Its nodes may still return, the disks here could not take a new copy, or a shard of the leader
/// does not answer.
#[tandem_common::boxed]
pub(super) async fn check(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    index: &IndexMetadata,
    leader: &Leader<'_>,
) -> Result<RetiredReason> {
    let not_yet = |why: &str| {
        Err(Error::ShardNotReady {
            reason: format!("[{}] has lost a shard, and {why}", index.name),
        })
    };
    if !faults::is_beyond_recovery(
        state,
        index,
        clock::wall_millis(),
        services.machine.uptime(),
    ) {
        return not_yet("waits for its nodes");
    }

    let nodes = node_condition::of_cluster(services).await;
    let has_room = state
        .nodes
        .values()
        .any(|node| node.is_data() && nodes.get(&node.id).is_none_or(|node| !node.is_low_on_disk));
    let on_bad_disk = &services.memory::<FailedOnBadDisk>().0;
    on_bad_disk
        .lock()
        .retain(|uuid| state.live_index(uuid).is_some());
    if !has_room || !nodes.values().all(NodeCondition::can_write) {
        on_bad_disk.lock().insert(index.uuid.clone());
        return not_yet("is repaired once the disks work and have room");
    }

    // The shard may have failed only because of the disk, so retry its allocation before giving up
    // the index.
    if on_bad_disk.lock().contains(&index.uuid) {
        services
            .cluster
            .submit(
                context,
                Command::Reroute(Reroute {
                    retry_failed: true,
                    ..Reroute::default()
                }),
            )
            .await?;
        on_bad_disk.lock().remove(&index.uuid);
        return not_yet("tries to open it once more");
    }

    // Retire the damaged index only if every shard of the leader answers, since the new copy has to
    // come from there.
    let remote = services.remotes.get(state, leader.alias)?;
    for (shard, metadata) in (0..).zip(&leader.index.shards) {
        let shard = wire::ShardRef {
            index: leader.index.name.clone(),
            index_uuid: leader.index.uuid.to_string(),
            shard,
            role: roles::leader_role(leader.roles),
        };
        let lineage = to_bytes(&Lineage::new(metadata.history.clone()))?;
        remote
            .compare_history(
                wire::CompareHistoryRequest {
                    shard: Some(shard),
                    lineage,
                    max_seq_no: SeqNo::NONE.0,
                },
                ASK_LIMIT,
            )
            .await?;
    }
    Ok(RetiredReason::Damaged)
}
