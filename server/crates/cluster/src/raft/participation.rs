//! Limits what a restarted node may do in Raft.
//!
//! Raft is safe only if no node loses an entry that it acknowledged, which happens when a disk is
//! restored from a backup. So the node sends and answers nothing until the rollback check has
//! passed. An operator may admit it with a shorter log. Until it has caught up, it then does not
//! stand for election, and does not vote for a candidate whose log ends before the position that
//! the node had acknowledged. A node whose log was purged for a snapshot that it never stored needs
//! no operator, and does not vote at all until then.

use super::not_discovered;
use super::pacing::Pacing;
use openraft::LogId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::fmt::{self, Display};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::clock;
use tokio::sync::watch;

/// How long a message waits for this node to take part, since the node may have just started.
const ACTIVATION_TIMEOUT: Duration = Duration::from_millis(300);

/// A position in the log, in the order in which Raft compares logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct LogPosition {
    term: u64,
    leader: u64,
    index: u64,
}

impl From<LogId<u64>> for LogPosition {
    fn from(id: LogId<u64>) -> Self {
        Self {
            term: id.leader_id.term,
            leader: id.leader_id.node_id,
            index: id.index,
        }
    }
}

impl Display for LogPosition {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{} of term {}", self.index, self.term)
    }
}

/// A position that this node may have acknowledged, and that its log does not reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingEntries {
    /// An operator has admitted the node. It votes for candidates whose logs reach the position.
    Admitted(LogPosition),
    /// The node waits for a snapshot, and votes for nobody.
    AwaitingSnapshot(LogPosition),
}

/// Whether this node takes part, and under which limits.
pub(super) struct Participation {
    /// Whether the rollback check has passed.
    active: watch::Sender<bool>,
    /// Set until this node has caught up.
    missing: Mutex<Option<MissingEntries>>,
    /// The term in which this node leads without a quorum and therefore sends nothing.
    muted: Mutex<Option<u64>>,
    /// Set when the node is about to stop. It still votes and takes entries, but neither leads nor
    /// stands for election.
    resigned: AtomicBool,
    /// The same, for as long as its disk does not work.
    withdrawn: AtomicBool,
    pub(super) pacing: Mutex<Pacing>,
}

impl Participation {
    /// Creates the state of a node that neither sends nor answers.
    pub(super) fn silent() -> Self {
        Self {
            active: watch::channel(false).0,
            missing: Mutex::new(None),
            muted: Mutex::new(None),
            resigned: AtomicBool::new(false),
            withdrawn: AtomicBool::new(false),
            pacing: Mutex::new(Pacing::new()),
        }
    }

    /// Lets this node take part, within the limits that `missing` implies.
    pub(super) fn activate(&self, missing: Option<MissingEntries>) {
        *self.missing.lock() = missing;
        self.active.send_replace(true);
    }

    pub(super) fn is_active(&self) -> bool {
        *self.active.borrow()
    }

    /// Waits briefly for this node to take part.
    ///
    /// # Errors
    /// The wait times out.
    pub(super) async fn wait_until_active(&self) -> Result<()> {
        let mut active = self.active.subscribe();
        let waited =
            clock::timeout(ACTIVATION_TIMEOUT, active.wait_for(|is_active| *is_active)).await;
        if matches!(waited, Some(Ok(_))) {
            Ok(())
        } else {
            Err(not_discovered())
        }
    }

    pub(super) fn mute(&self, term: Option<u64>) {
        *self.muted.lock() = term;
    }

    pub(super) fn is_muted(&self, term: u64) -> bool {
        *self.muted.lock() == Some(term) || self.has_resigned()
    }

    pub(super) fn resign(&self) {
        self.resigned.store(true, Ordering::Relaxed);
    }

    pub(super) fn has_resigned(&self) -> bool {
        self.resigned.load(Ordering::Relaxed) || self.is_withdrawn()
    }

    pub(super) fn set_withdrawn(&self, is_withdrawn: bool) {
        self.withdrawn.store(is_withdrawn, Ordering::Relaxed);
    }

    pub(super) fn is_withdrawn(&self) -> bool {
        self.withdrawn.load(Ordering::Relaxed)
    }

    /// Whether this node may stand for election.
    pub(super) fn may_stand_for_election(&self) -> bool {
        self.is_active() && !self.is_missing_entries() && !self.has_resigned()
    }

    /// Whether the log still lacks entries that this node may have acknowledged.
    pub(super) fn is_missing_entries(&self) -> bool {
        self.missing.lock().is_some()
    }

    /// Whether this node may vote for a candidate whose log ends at `end`.
    pub(super) fn may_vote_for(&self, end: Option<LogPosition>) -> bool {
        match *self.missing.lock() {
            None => true,
            Some(MissingEntries::Admitted(acknowledged)) => end >= Some(acknowledged),
            Some(MissingEntries::AwaitingSnapshot(_)) => false,
        }
    }

    /// Records that the log now reaches `end`. Returns whether the node has just caught up.
    pub(super) fn note_log_end(&self, end: Option<LogPosition>) -> bool {
        let mut missing = self.missing.lock();
        let Some(
            MissingEntries::Admitted(acknowledged) | MissingEntries::AwaitingSnapshot(acknowledged),
        ) = *missing
        else {
            return false;
        };

        let has_caught_up = end >= Some(acknowledged);
        if has_caught_up {
            *missing = None;
        }
        has_caught_up
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rolled_back_node_rejects_candidates_behind_its_acknowledged_position() {
        let position = |term, index| {
            Some(LogPosition {
                term,
                leader: 1,
                index,
            })
        };
        let participation = Participation::silent();
        participation.activate(position(3, 20).map(MissingEntries::Admitted));
        assert!(
            !participation.may_vote_for(None)
                && !participation.may_vote_for(position(3, 19))
                && !participation.may_vote_for(position(2, 90))
        );
        assert!(
            participation.may_vote_for(position(3, 20))
                && participation.may_vote_for(position(4, 10))
        );
        assert!(!participation.note_log_end(position(3, 19)) && participation.is_missing_entries());
        assert!(
            participation.note_log_end(position(3, 20))
                && !participation.is_missing_entries()
                && participation.may_vote_for(None)
        );
    }
}
