//! The hosts that a process has contacted before its first join, for log messages and client
//! errors.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, log};
use tokio::sync::watch;

/// How long nodes that start together have to find each other before a node counts as isolated.
const START_GRACE: Duration = Duration::from_secs(1);
/// How often to log that no cluster has been found yet.
const WARN_INTERVAL: Duration = Duration::from_secs(10);

/// The error of the last call to each address; `None` if the call succeeded.
type Outcomes = BTreeMap<String, Option<String>>;

pub(crate) struct Contacts {
    started: Instant,
    /// `None` once the process has joined.
    outcomes: watch::Sender<Option<Outcomes>>,
    /// When the last warning was logged, and what was awaited then.
    warned: Mutex<Option<(Instant, Option<String>)>>,
    /// What is missing for a new cluster to form, or for an old one to be joined.
    awaited: Mutex<Option<String>>,
    /// The Raft ids of this node and its seed hosts, while it is ready to bootstrap a cluster of
    /// just these.
    seed_nodes: Mutex<Vec<u64>>,
}

impl Contacts {
    pub(crate) fn new() -> Self {
        Self {
            started: clock::now(),
            outcomes: watch::Sender::new(Some(Outcomes::new())),
            warned: Mutex::default(),
            awaited: Mutex::default(),
            seed_nodes: Mutex::default(),
        }
    }

    pub(super) fn note(&self, address: String, failure: Option<&Error>) {
        self.outcomes.send_modify(|outcomes| {
            if let Some(outcomes) = outcomes {
                outcomes.insert(address, failure.map(Error::to_string));
            }
        });
    }

    pub(super) fn note_awaited(&self, awaited: Option<String>) {
        *self.awaited.lock() = awaited;
    }

    pub(super) fn note_seed_nodes(&self, ids: Vec<u64>) {
        *self.seed_nodes.lock() = ids;
    }

    pub(crate) fn seed_nodes(&self) -> Vec<u64> {
        self.seed_nodes.lock().clone()
    }

    pub(super) fn joined(&self) {
        self.outcomes.send_replace(None);
    }

    pub(crate) fn has_joined(&self) -> bool {
        self.outcomes.borrow().is_none()
    }

    /// Resolves once hosts were contacted and none of them is a responding node of this cluster.
    pub(crate) async fn isolated(&self) {
        clock::sleep((self.started + START_GRACE).saturating_duration_since(clock::now())).await;
        // The sender is a field of `self`: the wait cannot fail.
        let _ = self.outcomes.subscribe().wait_for(is_isolated).await;
    }

    /// Returns the error for a process that has not joined. It lists every host that was contacted.
    pub(crate) fn not_discovered(&self) -> Error {
        let outcomes = self.outcomes.borrow();
        let hosts = outcomes.iter().flatten().map(|(address, failure)| {
            failure
                .clone()
                .unwrap_or_else(|| format!("[{address}] answers"))
        });
        let reason: Vec<String> =
            std::iter::once("this node has not joined a cluster yet".to_owned())
                .chain(self.awaited.lock().clone())
                .chain(hosts)
                .collect();
        Error::ClusterManagerNotDiscovered {
            reason: reason.join("; "),
        }
    }

    /// Logs [`Self::not_discovered`]: immediately if no host responds or something else is awaited,
    /// and then periodically.
    pub(super) fn warn(&self) {
        let now = clock::now();
        let mut warned = self.warned.lock();
        let awaited = self.awaited.lock().clone();
        let has_changed = now >= self.started + START_GRACE
            && awaited.is_some()
            && warned.as_ref().is_none_or(|(_, told)| *told != awaited);
        let is_news = has_changed || (warned.is_none() && is_isolated(&self.outcomes.borrow()));
        if !self.has_joined()
            && (is_news
                || now >= warned.as_ref().map_or(self.started, |(at, _)| *at) + WARN_INTERVAL)
        {
            *warned = Some((now, awaited));
            log::warn!(reason = %self.not_discovered(), "cluster manager not discovered yet");
        }
    }
}

fn is_isolated(outcomes: &Option<Outcomes>) -> bool {
    outcomes
        .as_ref()
        .is_some_and(|outcomes| !outcomes.is_empty() && outcomes.values().all(Option::is_some))
}
