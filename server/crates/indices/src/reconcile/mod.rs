//! The loop that reconciles the local shard copies with the cluster state.
//!
//! A new cluster state or a finished step wakes the loop. It compares the desired copies with the
//! actual ones, and the pure function `next_step` picks the next step for each. Changed indices are
//! checked at once, and all indices only once a second: a node may have thousands of copies, and
//! one of them is nearly always changing. While nothing changes and no copy fails, even that pass
//! is rare.
//!
//! Each step runs in its own task. Meanwhile its slot is busy and gets no other step. Steps are
//! idempotent: reports carry the allocation id and the session, and activation is keyed by primary
//! term. This order makes a restart safe: open the store, report it, and activate it only under the
//! term that results from the report.

mod job;
mod step;

pub(crate) use job::{fail_copy, open_shard};

use crate::delay::{self, Limits};
use crate::{IndicesService, Role, ShardKey, Slot, copies, slots_of};
use job::Job;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use step::{Desired, SlotView, Step, next_step};
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, fs};
use tandem_common::tasks::CancellationToken;
use tandem_common::{AllocationId, IndexUuid, SessionId, Tasks, log};
use tandem_state::{ClusterState, CopyState, IndexMetadata, IndexState, UnassignedReason};

/// The interval between passes over all copies.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// The same interval if nothing has changed since the last such pass. Only time makes a step due
/// then, as for an abandoned retention lease.
const IDLE_LOOK_INTERVAL: Duration = Duration::from_secs(30);

/// The copies that a reconcile pass covers.
pub(crate) enum Scope {
    /// Every copy.
    All,
    /// The copies of some indices.
    Indices(BTreeSet<IndexUuid>),
}

impl Scope {
    pub(crate) fn has(&self, index: &IndexUuid) -> bool {
        match self {
            Scope::All => true,
            Scope::Indices(indices) => indices.contains(index),
        }
    }

    /// Returns the slots that it covers, without visiting the others.
    pub(crate) fn slots<'a>(
        &'a self,
        slots: &'a BTreeMap<ShardKey, Slot>,
    ) -> Vec<(&'a ShardKey, &'a Slot)> {
        match self {
            Scope::All => slots.iter().collect(),
            Scope::Indices(uuids) => slots_of(slots, uuids).collect(),
        }
    }

    fn indices<'a>(&self, state: &'a ClusterState) -> Vec<&'a Arc<IndexMetadata>> {
        match self {
            Scope::All => state.indices.values().collect(),
            Scope::Indices(uuids) => uuids
                .iter()
                .filter(|uuid| state.routing.contains_key(uuid))
                .filter_map(|uuid| state.index_by_uuid(uuid))
                .collect(),
        }
    }
}

/// Starts the loop.
pub fn start(indices: &Arc<IndicesService>, tasks: &Tasks) {
    let indices = Arc::clone(indices);
    tasks.spawn("reconcile-shards", async move {
        let mut states = indices.cluster.watch();
        let mut changes = indices.changes.subscribe();
        let mut before: Option<Arc<ClusterState>> = None;
        let mut looked = clock::now();
        let mut seen = None;
        let mut deleted = BTreeSet::new();
        if let Err(error) = indices.find_set_aside().await {
            log::warn!(%error, "the data that restores have replaced was not found");
        }
        loop {
            let state = states.borrow_and_update().clone();
            let present = Some((
                state.version,
                *changes.borrow_and_update(),
                indices.events().failures(),
            ));
            let mut touched = std::mem::take(&mut *indices.touched.lock());
            if let Some(before) = before
                .as_ref()
                .filter(|before| !Arc::ptr_eq(&state, before))
            {
                let changed = state.changed_since(before);
                deleted.extend(
                    changed
                        .iter()
                        .filter(|uuid| !state.routing.contains_key(uuid))
                        .cloned(),
                );
                touched.extend(changed);
                touched.extend(delay::changed_since(&state, before));
            }
            let now = clock::now();
            let interval = if present == seen {
                IDLE_LOOK_INTERVAL
            } else {
                LOOK_INTERVAL
            };
            let scope = if before.is_some() && now.saturating_duration_since(looked) < interval {
                Scope::Indices(touched)
            } else {
                looked = now;
                seen = present;
                Scope::All
            };
            if !matches!(&scope, Scope::Indices(touched) if touched.is_empty()) {
                reconcile(&indices, &state, &scope);
                copies::reconcile(&indices, &state, &scope);
            }
            deleted.retain(|uuid| !remove_deleted(&indices, uuid));
            indices.remove_replaced(&state);
            before = Some(state);
            indices.deltas.expire();
            indices.pinned.expire();
            indices.searchers.expire();
            indices.release_branch_points();
            tokio::select! {
                changed = states.changed() => if changed.is_err() { return },
                changed = changes.changed() => if changed.is_err() { return },
                // Polling detects a copy that fails while there are no writes.
                () = clock::sleep(LOOK_INTERVAL) => {}
            }
        }
    });
}

/// Removes the folder of a deleted index once none of its stores is open. No step does this for
/// closed or failed copies. Returns whether the removal has started.
fn remove_deleted(indices: &IndicesService, uuid: &IndexUuid) -> bool {
    if indices
        .slots
        .lock()
        .range((uuid.clone(), 0)..=(uuid.clone(), u32::MAX))
        .next()
        .is_some()
    {
        return false;
    }
    let folder = indices.folder.join(uuid.as_str());
    indices.tasks.spawn("remove-index", async move {
        if let Err(error) =
            blocking::run_in(Lane::Stores, move || Ok(fs::remove_folder(&folder)?)).await
        {
            log::warn!(%error, "the data of a deleted index was not removed");
        }
    });
    true
}

fn desired_copies(
    indices: &IndicesService,
    cluster: &ClusterState,
    scope: &Scope,
) -> BTreeMap<ShardKey, Desired> {
    let me = &indices.cluster.local_node().id;
    let mut desired = BTreeMap::new();
    for index in scope.indices(cluster) {
        let Some(routing) = cluster.routing.get(&index.uuid) else {
            continue;
        };
        let follows = cluster
            .replications
            .get(&index.name)
            .is_some_and(|entry| entry.follows(index));
        for (shard, copies) in (0u32..).zip(&routing.shards) {
            let mine = copies
                .iter()
                .find(|copy| copy.node.as_ref() == Some(me) && copy.state != CopyState::Unassigned);
            let Some(mine) = mine else { continue };
            if !cluster.needs_open_stores(index, shard) {
                continue;
            }
            let Some(id) = mine.allocation_id.clone() else {
                continue;
            };
            let role = match (mine.primary, follows) {
                (false, _) => Role::Replica,
                (true, true) => Role::Follower,
                (true, false) => Role::Primary,
            };
            let mut others_in_sync = index
                .shards
                .get(shard as usize)
                .map(|shard| shard.in_sync.clone())
                .unwrap_or_default();
            others_in_sync.remove(&id);
            let index = Arc::clone(index);
            let session = mine.session;
            let forced_empty = mine
                .unassigned
                .as_ref()
                .is_some_and(|why| why.reason == UnassignedReason::ForcedEmptyPrimary);
            let key = (index.uuid.clone(), shard);
            let limits = Limits::of(cluster, &index, shard);
            desired.insert(
                key,
                Desired {
                    index,
                    shard,
                    allocation_id: id,
                    session,
                    role,
                    others_in_sync,
                    forced_empty,
                    limits,
                },
            );
        }
    }
    desired
}

fn reconcile(indices: &Arc<IndicesService>, cluster: &ClusterState, scope: &Scope) {
    let desired = desired_copies(indices, cluster, scope);
    let mut slots = indices.slots.lock();
    if indices.closing.load(Ordering::SeqCst) {
        return;
    }
    let here = scope.slots(&slots).into_iter().map(|(key, _)| key);
    let keys: BTreeSet<ShardKey> = desired.keys().chain(here).cloned().collect();
    for key in keys {
        let wanted = desired.get(&key);
        if let Some(slot) = slots.get_mut(&key) {
            slot.index_was_closed |=
                wanted.is_some_and(|wanted| wanted.index.state == IndexState::Close);
            apply_metadata(slot, wanted);
            if slot.busy {
                if wanted.is_none_or(|wanted| wanted.allocation_id != slot.allocation_id) {
                    slot.cancelled.cancel();
                }
                continue;
            }
        }
        let view = slots.get(&key).map(|slot| SlotView {
            allocation_id: &slot.allocation_id,
            session: slot.session,
            open: slot.shard.is_some(),
            active: slot.active,
            failed: slot
                .shard
                .as_ref()
                .is_some_and(|shard| shard.failure().is_some()),
            // The files of analyzers may have changed while the index was closed.
            must_reopen: slot.is_outdated
                || (slot.index_was_closed
                    && wanted.is_some_and(|wanted| wanted.index.state == IndexState::Open)),
        });
        let step = next_step(wanted, view.as_ref());
        if step == Step::Nothing {
            continue;
        }
        let slot = match (slots.get_mut(&key), wanted) {
            (Some(slot), _) => slot,
            (None, Some(wanted)) => slots.entry(key.clone()).or_insert_with(|| new_slot(wanted)),
            (None, None) => continue,
        };
        slot.busy = true;
        slot.leaving = matches!(step, Step::Close | Step::Fail);
        let replaced = cluster.snapshots.replaced.get(&key.0);
        let replaced_copy = replaced
            .and_then(|replaced| replaced.copy_on(&indices.cluster.local_node().id, key.1))
            .cloned();
        let is_unwanted = wanted.is_none()
            && replaced_copy.is_none()
            && has_moved(cluster, &key, &slot.allocation_id);
        let gone = cluster.index_by_uuid(&key.0).is_none() || is_unwanted;
        let job = Job {
            indices: Arc::clone(indices),
            key,
            desired: wanted.cloned(),
            shard: slot.shard.clone(),
            session: slot.session,
            cancelled: slot.cancelled.clone(),
            gone,
            replaced_copy,
        };
        indices.tasks.spawn("shard-step", job.run(step));
    }
}

/// Returns whether a copy's data can be deleted: the copy is no longer in sync, and all required
/// copies have started elsewhere.
fn has_moved(cluster: &ClusterState, key: &ShardKey, id: &AllocationId) -> bool {
    let index = cluster.index_by_uuid(&key.0);
    let shard = index.and_then(|index| index.shards.get(key.1 as usize));
    let copies = cluster.copies(&key.0, key.1);
    let counts = shard.is_none_or(|shard| shard.in_sync.contains(id));
    !counts
        && !copies.is_empty()
        && copies
            .iter()
            .all(|copy| copy.is_started() || copy.is_target())
}

fn new_slot(desired: &Desired) -> Slot {
    Slot {
        allocation_id: desired.allocation_id.clone(),
        session: SessionId::random(),
        shard: None,
        active: None,
        busy: false,
        leaving: false,
        cancelled: CancellationToken::new(),
        recovery: Arc::default(),
        given: None,
        index_was_closed: desired.index.state == IndexState::Close,
        is_outdated: false,
        is_cut_back: false,
        lacked_room_to_lead: false,
        created: clock::now(),
        scrubbed_millis: None,
    }
}

/// Applies a new mapping and new settings to an open shard, and then the ceiling of its global
/// checkpoint. The order matters, because the operations that a higher ceiling releases may need
/// the new mapping.
fn apply_metadata(slot: &mut Slot, desired: Option<&Desired>) {
    let (Some(shard), Some(desired)) = (&slot.shard, desired) else {
        return;
    };
    let same = slot
        .given
        .as_ref()
        .is_some_and(|given| Arc::ptr_eq(given, &desired.index));
    if !same {
        if slot
            .given
            .as_ref()
            .is_some_and(|given| delay::needs_reopening(given, &desired.index))
        {
            slot.is_outdated = true;
            return;
        }
        shard.set_mapping(Arc::clone(&desired.index.mapping));
        shard.set_settings(Arc::clone(&desired.index.settings));
        slot.given = Some(Arc::clone(&desired.index));
    }
    slot.is_cut_back &= desired.limits.pending_cut(shard).is_some();
    shard.set_ceiling(desired.limits.ceiling(shard));
}
