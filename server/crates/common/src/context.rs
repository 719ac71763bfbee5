//! The context that every call carries: caller, deadline, task id and opaque id.

use crate::audit_trail::AuditTrail;
use crate::env::clock::{self, Instant};
use crate::security::User;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// An OpenSearch action name, such as `indices:data/write/bulk`. Every REST route and RPC declares
/// one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Action(pub &'static str);

impl Action {
    /// The action of a bulk, and of all that writes documents through one.
    pub const BULK: Self = Self("indices:data/write/bulk");
}

/// On whose behalf a call runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// Any client. Without security, everything is permitted.
    Everyone,
    /// A client that has signed in.
    User(Arc<User>),
    /// The node itself, for background tasks.
    Node,
    /// A follower cluster, with the identity that it claims.
    RemoteCluster {
        /// The cluster UUID.
        uuid: String,
        /// The cluster name.
        name: String,
    },
}

/// The context of one call. Cheap to clone; it is passed down unchanged.
#[derive(Clone, Debug)]
pub struct Context {
    /// The caller.
    pub subject: Subject,
    /// The action being run.
    pub action: Action,
    /// The caller's original timeout.
    pub timeout: Duration,
    /// When the timeout expires.
    pub deadline: Instant,
    /// The task id on this node.
    pub task: u64,
    /// The `X-Opaque-Id` of the request, if any.
    pub opaque_id: Option<String>,
    /// Warnings to return with the response.
    pub warnings: Warnings,
    /// The follower clusters that the request waits for, in addition to those that its indices
    /// require.
    pub followers: FollowerWaits,
    /// Whether no client would repeat the call if it failed, as for a batch of a reindex.
    pub is_unattended: bool,
    /// What the audit log will say about the request.
    pub audit: AuditTrail,
}

/// The parameters `wait_for_followers` and `consistency=replicated`. They apply to every write and
/// read that a request causes.
#[derive(Clone, Debug, Default)]
pub struct FollowerWaits {
    /// The clusters, by name or UUID, that must confirm a write before it is acknowledged.
    pub writes: Vec<String>,
    /// Whether a read waits until the operations that it returns are confirmed.
    pub reads: bool,
}

/// The warnings of one request, shared by the clones of its context.
#[derive(Clone, Debug, Default)]
pub struct Warnings(Arc<Mutex<BTreeSet<String>>>);

impl Warnings {
    /// Each warning becomes a header, and clients and proxies limit the size of headers.
    const MAX: usize = 16;

    /// Adds warnings; duplicates count once.
    pub fn extend(&self, warnings: impl IntoIterator<Item = String>) {
        self.0.lock().extend(warnings);
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Clears the warnings and returns at most `MAX` of them.
    pub fn take(&self) -> Vec<String> {
        std::mem::take(&mut *self.0.lock())
            .into_iter()
            .take(Self::MAX)
            .collect()
    }
}

/// The default timeout of a call (OpenSearch's default write timeout).
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);

/// The default timeout of a cluster state update (OpenSearch's default acknowledgement timeout).
pub const ACKNOWLEDGE_TIMEOUT: Duration = Duration::from_secs(30);

impl Context {
    /// Creates a context for a background task of this node.
    pub fn background(action: Action) -> Self {
        Self::with_timeout(Subject::Node, action, DEFAULT_TIMEOUT)
    }

    /// Creates a context for `subject` that expires after `timeout`.
    pub fn with_timeout(subject: Subject, action: Action, timeout: Duration) -> Self {
        Self {
            subject,
            action,
            timeout,
            deadline: clock::now() + timeout,
            task: next_task(),
            opaque_id: None,
            warnings: Warnings::default(),
            followers: FollowerWaits::default(),
            is_unattended: false,
            audit: AuditTrail::default(),
        }
    }

    /// Creates a context for the same subject and action that expires after `limit`.
    pub fn within(&self, limit: Duration) -> Self {
        Self {
            audit: self.audit.clone(),
            ..Self::with_timeout(self.subject.clone(), self.action, limit)
        }
    }

    /// The time left until the deadline; zero when it has passed.
    pub fn remaining(&self) -> Duration {
        self.deadline.saturating_duration_since(clock::now())
    }
}

/// Returns the next task id of this process.
fn next_task() -> u64 {
    use std::sync::atomic::{AtomicU64, Ordering};
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Ordering::Relaxed)
}
