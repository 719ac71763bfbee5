//! The services of a node, extended by its sources and its in-memory replication state.

mod failover;
mod source;

pub use failover::{
    FailoverHooks, InSyncSet, PromotionSafety, StatusSections, SyncStateCache, SyncStateReports,
    SynchronousRules,
};
pub use source::{Sink, Source, StartRequest};

use super::bulk_tasks::BulkTasks;
use super::follow_progress::FollowProgress;
use super::rule_progress::RuleProgress;
use parking_lot::Mutex;
use std::any::Any;
use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tandem_action::Services;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, IndexUuid, Result, SessionId, Subject};
use tandem_indices::ShardKey;
use tandem_indices::history::deltas;
use tandem_shard::IndexShard;
use tandem_state::{ClusterState, ReplicationEntry};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// How long a shard-level request waits for the primary to become active.
const PRIMARY_WAIT: Duration = Duration::from_secs(10);

/// The services that cross-cluster replication uses. Dereferences to [`Services`], and is cheap to
/// clone.
#[derive(Clone)]
pub struct CcrServices {
    node: Arc<Services>,
    /// The kinds of leader. The first that serves a connection or a follower is its source.
    pub sources: &'static [&'static dyn Source],
    /// What failover adds to following.
    pub failover: &'static FailoverHooks,
    /// The auto-follow rules that this node runs as the cluster manager.
    pub rules: Arc<RuleProgress>,
    /// The bulk tasks that were started on this node.
    pub(crate) bulk: Arc<BulkTasks>,
    /// The number of shard tasks on this node.
    pub(crate) following: Arc<AtomicUsize>,
    memory: Arc<Slot>,
    progress: Arc<Mutex<ProgressByCopy>>,
    /// The turns of delta resyncs, by the alias of the leader.
    delta_turns: Arc<Mutex<BTreeMap<String, Arc<Semaphore>>>>,
}

type ProgressByCopy = BTreeMap<(ShardKey, SessionId), Arc<FollowProgress>>;

/// A list with one value of each type. It only grows, so reading it takes no lock.
#[derive(Default)]
struct Slot(OnceLock<(Box<dyn Any + Send + Sync>, Box<Slot>)>);

impl Slot {
    fn get<T: Any + Default + Send + Sync>(&self) -> &T {
        let (value, next) = self
            .0
            .get_or_init(|| (Box::new(T::default()), Box::default()));
        value.downcast_ref().unwrap_or_else(|| next.get())
    }
}

impl CcrServices {
    /// Extends the services of a node. The last of `sources` must serve every connection and
    /// follower.
    pub fn new(
        node: Services,
        sources: &'static [&'static dyn Source],
        failover: &'static FailoverHooks,
    ) -> Self {
        Self {
            node: Arc::new(node),
            sources,
            failover,
            rules: Arc::default(),
            bulk: Arc::default(),
            following: Arc::default(),
            memory: Arc::default(),
            progress: Arc::default(),
            delta_turns: Arc::default(),
        }
    }

    /// What this node keeps in memory under the type `T`. So a module owns its state, and no lower
    /// one has to name it.
    pub fn memory<T: Any + Default + Send + Sync>(&self) -> &T {
        self.memory.get()
    }

    /// The source behind a connection.
    pub fn source(&self, alias: &str) -> &'static dyn Source {
        *self
            .sources
            .iter()
            .find(|source| source.serves_connection(&self.settings, alias))
            .expect("the last source serves every connection")
    }

    /// The source of a follower.
    pub fn source_of(&self, entry: &ReplicationEntry) -> &'static dyn Source {
        *self
            .sources
            .iter()
            .find(|source| source.serves_follower(entry))
            .expect("the last source serves every follower")
    }

    /// Waits until the local primary of a shard is active, and returns it. This node may learn of
    /// the assignment later than the requester.
    ///
    /// # Errors
    /// The primary is not active in time, or the index is gone.
    pub async fn primary_here(&self, uuid: &IndexUuid, shard: u32) -> Result<Arc<IndexShard>> {
        let state = self.cluster.state();
        let index = state
            .index_by_uuid(uuid)
            .ok_or_else(|| Error::IndexNotFound {
                index: uuid.to_string(),
            })?;
        let context = Context::with_timeout(
            Subject::Node,
            Action("internal:replication/primary"),
            PRIMARY_WAIT,
        );
        self.indices.primary(&context, index, shard).await
    }

    /// Calls `look` now, and whenever the cluster state or a local copy has changed. It returns the
    /// least pause before the next call.
    pub async fn for_each_change(&self, mut look: impl FnMut(&ClusterState) -> Duration) {
        let mut states = self.cluster.watch();
        let mut copies = self.indices.changes();
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            copies.borrow_and_update();
            let pause = look(&state);
            if !pause.is_zero() {
                clock::sleep(pause).await;
            }
            tokio::select! {
                changed = states.changed() => if changed.is_err() { return },
                changed = copies.changed() => if changed.is_err() { return },
            }
        }
    }

    /// The progress of the local copy of a follower shard, since that copy was opened.
    pub fn follow_progress(&self, key: &ShardKey) -> Option<Arc<FollowProgress>> {
        let session = self.indices.session(key)?;
        Some(Arc::clone(
            self.progress
                .lock()
                .entry((key.clone(), session))
                .or_default(),
        ))
    }

    /// Waits until fewer shards of this node resync from a leader than one of its nodes serves at a
    /// time.
    pub(crate) async fn delta_turn(&self, leader_alias: &str) -> Result<OwnedSemaphorePermit> {
        let new = || Arc::new(Semaphore::new(deltas::PINNED_MAX));
        let turns = Arc::clone(
            self.delta_turns
                .lock()
                .entry(leader_alias.to_owned())
                .or_insert_with(new),
        );
        turns
            .acquire_owned()
            .await
            .map_err(|_| Error::internal("delta resyncs have no turns any more"))
    }

    /// Drops the progress of copies that were closed.
    pub(crate) fn prune_progress(&self) {
        self.progress
            .lock()
            .retain(|(key, session), _| self.indices.session(key) == Some(*session));
    }
}

impl Deref for CcrServices {
    type Target = Services;

    fn deref(&self) -> &Services {
        &self.node
    }
}

impl Borrow<Services> for CcrServices {
    fn borrow(&self) -> &Services {
        self
    }
}
