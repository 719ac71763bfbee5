//! Checkers: find consistency violations in a recorded history of requests.
//!
//! - *What it is*: pure functions from a recorded history and the final state to violations.
//! - *Types to know*: [`Violation`], [`crate::history::Outcome`].
//! - **Invariants**: a reported violation holds whether or not the requests with an unknown outcome
//!   were applied.
//! - *How it fails*: it does not; an inconsistent history is a violation.
//! - *How it is tested*: fixed bad histories that each cause one specific violation, next to
//!   similar good ones.

pub mod convergence;
pub mod crowd;
pub mod forecasts;
pub mod leases;
pub mod liveness;
pub mod loss;
pub mod metadata;
pub mod prefix;
pub mod regions;
pub mod register;
pub mod sessions;
pub mod set;

use std::fmt;

/// The guarantee that was violated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// An acknowledged write is missing.
    Lost,
    /// A document exists after its deletion was acknowledged.
    Resurrected,
    /// A document exists although it was never written or its write was rejected.
    Phantom,
    /// Applied more than once.
    AppliedTwice,
    /// A write was rejected as a conflict, but no conflicting write exists.
    FalseConflict,
    /// Two operations share a sequence number, or one operation has two.
    OrderForked,
    /// A write was acknowledged before another was sent, but has the higher sequence number.
    OrderAgainstTime,
    /// A conditional write succeeded although its condition was false.
    ConditionBroken,
    /// A read returned a value that is not in the history.
    DirtyRead,
    /// A read missed a write that was known before the read began.
    StaleRead,
    /// A session read an older state than it had read before.
    WentBack,
    /// Copies of a shard, or nodes, do not agree.
    Diverged,
    /// A follower showed a state that its leader was never in.
    NotAPrefix,
    /// A copy does not retain history that is still needed.
    LeaseBroken,
    /// A retention lease or a task remains although it is no longer needed.
    LeftBehind,
    /// A promotion or a status reported the wrong data loss.
    LossMisreported,
    /// A follower index accepted a write, or rejected it with the wrong error.
    NotReadOnly,
    /// Two clusters led one replication group at the same time.
    TwoLeaders,
    /// The system did not make progress after the faults were healed.
    Stuck,
    /// Writes paused for too long, although a healthy cluster and a quorum existed.
    Unavailable,
    /// The leader changed without need, or stayed although it could not serve.
    WrongFailoverCount,
    /// The standby has missed writes during a fault that a region covers with its own replicas.
    Unprotected,
    /// An answer contradicts what the request did, or reports a failure that no fault explains.
    WrongAnswer,
}

/// A violated guarantee, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The guarantee.
    pub kind: Kind,
    /// The evidence.
    pub detail: String,
}

impl Violation {
    pub(crate) fn new(kind: Kind, detail: impl Into<String>) -> Self {
        Self {
            kind,
            detail: detail.into(),
        }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.kind, self.detail)
    }
}

#[cfg(test)]
pub(crate) fn kinds(violations: &[Violation]) -> Vec<Kind> {
    let mut kinds: Vec<Kind> = violations.iter().map(|violation| violation.kind).collect();
    kinds.dedup();
    kinds
}
