//! Incarnations tell a cluster from its copies, which have the same UUID.
//!
//! A cluster begins a new incarnation whenever it starts from its disks alone. A restart therefore
//! continues the last incarnation from its end, whereas a copy branches off at an earlier point.
//! See `docs/internals/leads.md`.

use crate::ClusterState;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// How many incarnations a cluster remembers.
const INCARNATIONS_MAX: usize = 16;
/// The longest address that another cluster may send.
const ADDRESS_BYTES_MAX: usize = 300;

/// The latest incarnations of a cluster. There are none below feature level 11.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Incarnations {
    /// Oldest first.
    pub latest: Vec<Incarnation>,
    /// The number of the last one that began on a copied data folder; zero if none did.
    pub copied: u64,
    /// When a person last chose this cluster over its copies, in epoch milliseconds; zero if never.
    pub kept_millis: i64,
}

/// The time from one start of a whole cluster to the next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incarnation {
    /// Random, and never zero.
    pub id: u64,
    /// Counts from 1.
    pub number: u64,
    /// The version of the cluster state at which its predecessor ended.
    pub since_version: u64,
}

/// A point that a cluster has reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The id of its incarnation.
    pub id: u64,
    /// The number of that.
    pub number: u64,
    /// The version of its cluster state.
    pub version: u64,
}

/// What a cluster tells the voters about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    /// Its incarnations.
    pub incarnations: Arc<Incarnations>,
    /// The version of its cluster state.
    pub version: u64,
    /// How often it has stored, as a voter, what it has heard of other clusters. That raises its
    /// version too.
    #[serde(default)]
    pub notes: u64,
    /// The REST address of its cluster manager, by which a person tells it from a copy.
    pub address: String,
}

impl Incarnations {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.latest.is_empty()
    }

    /// Returns the present incarnation. Its id is zero if there is none.
    pub fn current(&self) -> Incarnation {
        self.latest.last().copied().unwrap_or_default()
    }

    /// Begins the incarnation `id` at a version of the cluster state, unless it has begun.
    pub fn begin(&mut self, id: u64, since_version: u64) {
        let id = id.max(1);
        let current = self.current();
        if id != current.id {
            self.latest.push(Incarnation {
                id,
                number: current.number + 1,
                since_version,
            });
            self.latest
                .drain(..self.latest.len().saturating_sub(INCARNATIONS_MAX));
        }
    }
}

impl Presence {
    /// The point that the cluster is at.
    pub fn mark(&self) -> Mark {
        let Incarnation { id, number, .. } = self.incarnations.current();
        Mark {
            id,
            number,
            version: self.version,
        }
    }

    /// Returns the incarnations after that of `mark`, or `None` if the cluster is not known to have
    /// passed that point.
    pub fn since(&self, mark: Mark) -> Option<&[Incarnation]> {
        let latest = &self.incarnations.latest;
        let later = &latest[latest.iter().position(|one| one.id == mark.id)? + 1..];
        later
            .first()
            .is_none_or(|next| next.since_version >= mark.version)
            .then_some(later)
    }

    /// Whether the cluster is known to have branched off before `mark`.
    pub fn has_missed(&self, mark: Mark) -> bool {
        self.since(mark).is_none()
            && self
                .incarnations
                .latest
                .first()
                .is_some_and(|first| first.number <= mark.number)
    }

    /// Whether the cluster has passed `mark` and stayed on its own disks since. A copy may lack
    /// writes that no version tells of.
    pub fn continues(&self, mark: Mark) -> bool {
        self.since(mark).is_some() && self.incarnations.copied <= mark.number
    }

    /// Whether its version has risen since `before` by more than its [notes](Self::notes) explain.
    pub fn has_advanced(&self, before: &Presence) -> bool {
        self.version.saturating_sub(before.version) > self.notes.saturating_sub(before.notes)
    }

    /// Whether it is fit to be stored, as another cluster has sent it.
    pub fn is_valid(&self) -> bool {
        (1..=INCARNATIONS_MAX).contains(&self.incarnations.latest.len())
            && self.address.len() <= ADDRESS_BYTES_MAX
    }
}

impl ClusterState {
    /// Returns what this cluster tells the voters through the node at `address`; `None` below
    /// feature level 11.
    pub fn presence(&self, address: &str) -> Option<Presence> {
        let incarnations =
            Some(Arc::clone(&self.incarnations)).filter(|incarnations| !incarnations.is_empty())?;
        let notes = self
            .leads
            .votes
            .values()
            .flat_map(|vote| vote.acquaintance.contenders.values())
            .map(|known| known.serial)
            .sum();
        Some(Presence {
            incarnations,
            version: self.version,
            notes,
            address: address.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restarted(before: &Presence, id: u64) -> Presence {
        let mut after = before.clone();
        Arc::make_mut(&mut after.incarnations).begin(id, before.version);
        Presence {
            version: before.version + 1,
            ..after
        }
    }

    #[test]
    fn a_restart_continues_the_last_mark_and_an_older_copy_does_not() {
        let copy = restarted(&Presence::default(), 7);
        let later = Presence {
            version: 9,
            ..copy.clone()
        };
        assert!(restarted(&restarted(&later, 8), 9).continues(later.mark()));
        assert!(restarted(&copy, 8).has_missed(later.mark()));
        assert!(restarted(&later, 9).has_missed(restarted(&later, 8).mark()));
    }

    #[test]
    fn a_mark_that_is_too_old_to_check_is_neither_continued_nor_missed() {
        let first = restarted(&Presence::default(), 1);
        let last = (2..20).fold(first.clone(), |before, id| restarted(&before, id));
        assert!(last.is_valid() && !last.continues(first.mark()) && !last.has_missed(first.mark()));
    }
}
