//! The sums over the shard copies of this node. Their counters include the copies that are gone, so
//! they never fall while the node runs.

use crate::Services;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{IndexUuid, Result, blocking, log};
use tandem_shard::{IndexShard, ShardStats};
use tandem_state::{ClusterState, IndexState};
use tokio::sync::Mutex;

/// The pause between two looks at the copies, so that many changes cost one.
const PAUSE: Duration = Duration::from_millis(20);
/// What each copy adds to that pause. A look visits all of them.
const PAUSE_PER_COPY: Duration = Duration::from_micros(100);
/// How often a copy that is on its way out is looked at.
const LEAVING_INTERVAL: Duration = Duration::from_millis(250);

/// The copies that count on this node.
#[derive(Default)]
pub struct ShardTotals(Arc<Mutex<Ledger>>);

#[derive(Default)]
struct Ledger {
    /// The copies of open indices, by their address.
    serving: BTreeMap<usize, Arc<IndexShard>>,
    /// The copies that no longer serve, but may still count something or serve again.
    leaving: BTreeMap<usize, Arc<IndexShard>>,
    /// The counters of the copies that are gone.
    gone: ShardStats,
}

impl Ledger {
    /// Blocking if a copy is gone.
    fn update(&mut self, serving: Vec<Arc<IndexShard>>) {
        let serving: BTreeMap<usize, _> = serving
            .into_iter()
            .map(|shard| (Arc::as_ptr(&shard).addr(), shard))
            .collect();
        let mut known = std::mem::replace(&mut self.serving, serving);
        known.append(&mut self.leaving);
        for (address, shard) in known
            .into_iter()
            .filter(|(address, _)| !self.serving.contains_key(address))
        {
            if shard.is_closed() || Arc::strong_count(&shard) == 1 {
                self.gone += &counters_of(&shard);
            } else {
                self.leaving.insert(address, shard);
            }
        }
    }

    /// Blocking.
    fn sum(&self) -> ShardStats {
        let mut sum = self.gone.clone();
        self.leaving
            .values()
            .for_each(|shard| sum += &counters_of(shard));
        self.serving
            .values()
            .for_each(|shard| sum += &shard.stats());
        sum
    }
}

/// Returns the statistics of a copy that only grow. Search groups are left out, because clients
/// choose their names.
fn counters_of(shard: &IndexShard) -> ShardStats {
    let all = shard.stats();
    let mut counters = ShardStats {
        indexing: all.indexing,
        delete: all.delete,
        version_conflicts: all.version_conflicts,
        rejected_documents: all.rejected_documents,
        noop_updates: all.noop_updates,
        refresh: all.refresh,
        flush: all.flush,
        periodic_flushes: all.periodic_flushes,
        merge: all.merge,
        merged_docs: all.merged_docs,
        get: all.get,
        get_missing: all.get_missing,
        query: all.query,
        fetch: all.fetch,
        request_cache: all.request_cache,
        ..ShardStats::default()
    };
    counters.request_cache.bytes = 0;
    (counters.scrolls.freed, counters.points_in_time.freed) =
        (all.scrolls.freed, all.points_in_time.freed);
    (
        counters.activity.suggest,
        counters.activity.get_missing_millis,
    ) = (all.activity.suggest, all.activity.get_missing_millis);
    counters
}

/// Brings the ledger up to date, and reads it.
async fn read<T: Send + 'static>(services: &Services, read: fn(&Ledger) -> T) -> Result<T> {
    let mut ledger = Arc::clone(&services.shard_totals.0).lock_owned().await;
    let state = services.cluster.state();
    let open: Vec<IndexUuid> = state
        .indices
        .values()
        .filter(|index| index.state == IndexState::Open)
        .map(|index| index.uuid.clone())
        .collect();
    let serving = services
        .indices
        .open_copies(&open)
        .into_iter()
        .map(|(_, shard)| shard)
        .collect();
    blocking::run(move || {
        ledger.update(serving);
        Ok(read(&ledger))
    })
    .await
}

/// Returns the sums.
pub(super) async fn sum(services: &Services) -> Result<ShardStats> {
    read(services, Ledger::sum).await
}

/// Whether other copies may serve in the state `now` than in `before`. Most changes of an index,
/// such as a new field, leave them alone.
fn may_serve_others(now: &ClusterState, before: &ClusterState) -> bool {
    let is_open = |state: &ClusterState, uuid: &IndexUuid| {
        state
            .index_by_uuid(uuid)
            .is_some_and(|index| index.state == IndexState::Open)
    };
    let is_placed_alike = |uuid: &IndexUuid| {
        now.routing
            .get(uuid)
            .zip(before.routing.get(uuid))
            .is_some_and(|(one, other)| one.is_placed_like(other))
    };
    now.changed_since(before)
        .iter()
        .any(|uuid| !is_placed_alike(uuid) || is_open(now, uuid) != is_open(before, uuid))
}

/// Starts the task that takes note of new copies, and lets go of those that are gone.
pub fn start(services: &Services) {
    let services = services.clone();
    services.tasks.clone().spawn("shard-totals", async move {
        let mut states = services.cluster.watch();
        let mut changes = services.indices.changes();
        loop {
            let mut seen = services.cluster.state();
            let looked = read(&services, |ledger| {
                (ledger.serving.len(), !ledger.leaving.is_empty())
            })
            .await;
            let (serving, is_any_leaving) = looked.unwrap_or_else(|error| {
                log::debug!(%error, "the copies of this node were not counted");
                (0, true)
            });
            clock::sleep(PAUSE + PAUSE_PER_COPY * u32::try_from(serving).unwrap_or(u32::MAX)).await;
            let is_news = |now: &Arc<ClusterState>| {
                let before = std::mem::replace(&mut seen, Arc::clone(now));
                may_serve_others(now, &before)
            };
            let news = async { states.wait_for(is_news).await.is_ok() };
            let is_running = tokio::select! {
                biased;
                is_running = news => is_running,
                changed = changes.changed() => changed.is_ok(),
                () = clock::sleep(LEAVING_INTERVAL), if is_any_leaving => true,
            };
            if !is_running {
                return;
            }
        }
    });
}
