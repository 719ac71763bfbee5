//! Removes the stale copies of this node: folders of shards that were rebuilt on other nodes while it was away, or after they failed here.
//!
//! The disk is listed once, at the start. From then on the reconciler notes each folder that it closes and leaves behind.

use super::reconcile::empty_slot;
use super::{IndicesService, ShardKey, Slot};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, fs};
use tandem_common::{Action, AllocationId, Context, HistoryId, IndexUuid, Result, SeqNo, Tasks, log};
use tandem_proto::shard as wire;
use tandem_shard::CommitStats;
use tandem_state::ClusterState;

/// How often the unused folders are compared with the cluster state.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How long another copy may take to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);
const ACTION: Action = Action("internal:index/shard/exists");

/// Starts the loop.
pub(crate) fn start(indices: &Arc<IndicesService>, tasks: &Tasks) {
    let indices = Arc::clone(indices);
    tasks.spawn("remove-stale-copies", async move {
        let folder = indices.folder.clone();
        match blocking::run(move || list(&folder)).await {
            Ok(found) => indices.unused.lock().extend(found),
            Err(error) => log::warn!(%error, "the stale shard copies were not listed"),
        }
        loop {
            let kept = sweep(&indices).await;
            indices.unused.lock().extend(kept);
            clock::sleep(POLL_INTERVAL).await;
        }
    });
}

/// Returns the shards that have a folder.
fn list(folder: &Path) -> Result<Vec<ShardKey>> {
    let mut found = Vec::new();
    for uuid in fs::list(folder)? {
        // The folder of a deleted index may vanish meanwhile.
        let names = fs::list(&folder.join(&uuid)).unwrap_or_default();
        found.extend(names.iter().filter_map(|name| name.parse::<u32>().ok()).map(|shard| (IndexUuid(uuid.clone()), shard)));
    }
    Ok(found)
}

/// Takes the unused folders and removes those that are stale. Returns the ones to look at again.
async fn sweep(indices: &IndicesService) -> BTreeSet<ShardKey> {
    let mut unused = std::mem::take(&mut *indices.unused.lock());
    let state = indices.cluster.state();
    // A folder that is in use again is noted anew when it is closed.
    unused.retain(|key| state.routing.contains_key(&key.0) && indices.session(key).is_none());
    let due: Vec<ShardKey> = unused.iter().filter(|key| history_elsewhere(indices, &state, key).is_some()).cloned().collect();
    // The cluster manager confirms that the state of this node is current.
    if due.is_empty() || indices.cluster.read_index(&Context::background(ACTION)).await.is_err() {
        return unused;
    }
    for key in due {
        let folder = indices.shard_folder(&key);
        let read = folder.clone();
        // A folder whose commit cannot be read is not known to be stale.
        let Ok(Some(commit)) = blocking::run(move || CommitStats::read(&read)).await else {
            unused.remove(&key);
            continue;
        };
        // After a forced primary, it may hold the last copy of acknowledged writes.
        if history_elsewhere(indices, &indices.cluster.state(), &key).is_some_and(|history| history != commit.history) {
            log::info!(folder = %folder.display(), "keeping a stale shard copy of another history");
            unused.remove(&key);
            continue;
        }
        if !is_served_elsewhere(indices, &key, SeqNo(commit.checkpoint)).await || !reserve(indices, &key, &commit.history) {
            continue;
        }
        log::info!(folder = %folder.display(), "removing a stale shard copy");
        // The folder of the index stays, because another of its shards may be arriving.
        if let Err(error) = blocking::run_in(Lane::Stores, move || Ok(fs::remove_folder(&folder)?)).await {
            log::warn!(index_uuid = %key.0, shard = key.1, %error, "a stale shard copy was not removed");
        }
        indices.slots.lock().remove(&key);
        indices.changed(&key);
        unused.remove(&key);
    }
    unused
}

/// Returns the history of a shard if all its copies have started on other nodes, none relocates, and no further copy is in sync. A folder
/// does not name its allocation id, so any further one could be that of this node.
fn history_elsewhere(indices: &IndicesService, state: &ClusterState, key: &ShardKey) -> Option<HistoryId> {
    let me = &indices.cluster.local_node().id;
    let shard = state.index_by_uuid(&key.0)?.shards.get(key.1 as usize)?;
    let copies = state.copies(&key.0, key.1);
    let started = copies.iter().all(|copy| copy.is_started() && !copy.is_target() && copy.node.as_ref() != Some(me));
    let in_sync = || shard.in_sync.iter().all(|id| copies.iter().any(|copy| copy.allocation_id.as_ref() == Some(id)));
    (started && !shard.in_sync.is_empty() && in_sync()).then(|| shard.history.clone())
}

/// Whether every copy of a shard answers that it has the operations up to `checkpoint`. The cluster state lists a dead node for a while.
async fn is_served_elsewhere(indices: &IndicesService, key: &ShardKey, checkpoint: SeqNo) -> bool {
    let state = indices.cluster.state();
    for copy in state.copies(&key.0, key.1) {
        let Some(node) = copy.node.as_ref().and_then(|node| state.nodes.get(node)) else { return false };
        let request = wire::RefreshRequest { index_uuid: key.0.to_string(), shard: key.1, at_least: checkpoint.0, wait: false };
        if indices.cluster.peers().shards(&node.transport_address).refresh(request, ANSWER_LIMIT).await.is_err() {
            return false;
        }
    }
    true
}

/// Takes the slot of a copy if it is still stale, so that a new allocation to this node waits for the removal.
fn reserve(indices: &IndicesService, key: &ShardKey, history: &HistoryId) -> bool {
    let mut slots = indices.slots.lock();
    let is_free = !slots.contains_key(key) && !indices.closing.load(Ordering::SeqCst);
    let is_stale = is_free && history_elsewhere(indices, &indices.cluster.state(), key).as_ref() == Some(history);
    if is_stale {
        slots.insert(key.clone(), Slot { busy: true, leaving: true, ..empty_slot(AllocationId(String::new())) });
    }
    is_stale
}
