//! The services of a node, extended by its in-memory replication state.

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
use tandem_action::Services;
use tandem_common::{Error, Result, SessionId};
use tandem_indices::ShardKey;
use tandem_indices::history::deltas;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The services that cross-cluster replication uses. Dereferences to [`Services`], and is cheap to clone.
#[derive(Clone)]
pub struct CcrServices {
    node: Arc<Services>,
    /// The auto-follow rules that this node runs as the cluster manager.
    pub(crate) rules: Arc<RuleProgress>,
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
        let (value, next) = self.0.get_or_init(|| (Box::new(T::default()), Box::default()));
        value.downcast_ref().unwrap_or_else(|| next.get())
    }
}

impl CcrServices {
    /// Extends the services of a node.
    pub fn new(node: Services) -> Self {
        Self {
            node: Arc::new(node),
            rules: Arc::default(),
            bulk: Arc::default(),
            following: Arc::default(),
            memory: Arc::default(),
            progress: Arc::default(),
            delta_turns: Arc::default(),
        }
    }

    /// What this node keeps in memory under the type `T`. So a module owns its state, and no lower one has to name it.
    pub fn memory<T: Any + Default + Send + Sync>(&self) -> &T {
        self.memory.get()
    }

    /// The progress of the local copy of a follower shard, since that copy was opened.
    pub(crate) fn follow_progress(&self, key: &ShardKey) -> Option<Arc<FollowProgress>> {
        let session = self.indices.session(key)?;
        Some(Arc::clone(self.progress.lock().entry((key.clone(), session)).or_default()))
    }

    /// Waits until fewer shards of this node resync from a leader than one of its nodes serves at a time.
    pub(crate) async fn delta_turn(&self, leader_alias: &str) -> Result<OwnedSemaphorePermit> {
        let new = || Arc::new(Semaphore::new(deltas::PINNED_MAX));
        let turns = Arc::clone(self.delta_turns.lock().entry(leader_alias.to_owned()).or_insert_with(new));
        turns.acquire_owned().await.map_err(|_| Error::internal("delta resyncs have no turns any more"))
    }

    /// Drops the progress of copies that were closed.
    pub(crate) fn prune_progress(&self) {
        self.progress.lock().retain(|(key, session), _| self.indices.session(key) == Some(*session));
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
