//! Checkers: what a history of requests proves about the cluster that answered them.
//!
//! *What it is*: pure functions from a recorded history, and the state that was found afterwards, to violations. · *Types to
//! know*: [`Violation`], [`crate::history::Outcome`]. · **Invariants**: a checker never accuses on an unknown outcome; what it
//! reports is impossible whatever became of the requests without an answer. · *How it fails*: it does not; a history that
//! makes no sense is a violation. · *How it is tested*: hand-made bad histories, each with the one violation that it is made
//! for, beside good ones that look similar.

pub mod convergence;
pub mod leases;
pub mod loss;
pub mod metadata;
pub mod prefix;
pub mod regions;
pub mod register;
pub mod sessions;
pub mod set;

use std::fmt;

/// Which promise was broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Acknowledged and not there.
    Lost,
    /// Deleted, acknowledged, and there.
    Resurrected,
    /// There, and never written, or refused.
    Phantom,
    /// Applied more than once.
    AppliedTwice,
    /// Refused as a conflict, with nobody to be in conflict with.
    FalseConflict,
    /// One place in a log has two operations, or one operation two places.
    OrderForked,
    /// Acknowledged before another was sent, and sequenced behind it.
    OrderAgainstTime,
    /// A condition held of something else than what was named.
    ConditionBroken,
    /// A read returned what is not in the history.
    DirtyRead,
    /// A read returned less than what was known before it began.
    StaleRead,
    /// A session went back in time.
    WentBack,
    /// Copies of a shard, or nodes, do not agree.
    Diverged,
    /// A follower showed a state that its leader was never in.
    NotAPrefix,
    /// History that somebody still needs is not kept, or not on every copy.
    LeaseBroken,
    /// A lease or a task has outlived what it was for.
    LeftBehind,
    /// What a promotion says about what was lost is not so.
    LossMisreported,
    /// An index that follows another took a write, or refused it in another way than it should.
    NotReadOnly,
    /// Two clusters led one replication group at the same time.
    TwoLeaders,
    /// What goes on by itself once nothing is in the way did not.
    Stuck,
}

/// One broken promise, with what shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The promise.
    pub kind: Kind,
    /// What was seen.
    pub detail: String,
}

impl Violation {
    pub(crate) fn new(kind: Kind, detail: impl Into<String>) -> Self {
        Self { kind, detail: detail.into() }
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
