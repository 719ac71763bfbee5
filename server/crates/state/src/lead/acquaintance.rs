//! What a voter stores about the incarnations of the candidates, and about its own.

use crate::incarnation::{Incarnation, Mark, Presence};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// How many incarnations of one candidate stay barred.
const BARRED_MAX: usize = 16;

/// What a voter knows of the incarnations of a group's clusters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Acquaintance {
    /// The candidates other than this cluster, by UUID.
    pub contenders: BTreeMap<String, Known>,
    /// How often a candidate has shown that this cluster was rolled back.
    pub doubts: u64,
    /// The recovery watermark: up to it, this voter has verified that it lacks no vote.
    pub assured: Assurance,
}

/// The possible rollbacks that a voter has recovered from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assurance {
    /// The number of its incarnation.
    pub incarnation: u64,
    /// [`Acquaintance::doubts`].
    pub doubts: u64,
}

/// The incarnation of a candidate that a voter listens to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Known {
    /// Increases with each change, so that a late one is refused.
    pub serial: u64,
    /// What it has said about itself.
    pub presence: Presence,
    /// The id of the last incarnation that did not continue what this voter had heard before.
    pub gap: Option<u64>,
    /// The ids of incarnations that ran beside the one that was listened to, oldest first.
    pub barred: Vec<u64>,
    /// The address of the last of those, until an operator has chosen.
    pub clone: Option<String>,
}

/// The incarnation of a candidate that a record expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Named {
    /// A point that it has reached.
    pub mark: Mark,
    /// Whether it may lack writes that another incarnation has confirmed.
    pub is_unproven: bool,
}

impl Acquaintance {
    /// Whether there is nothing to store.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether this cluster may have forgotten a vote or a record.
    pub fn is_unsure(&self, own: &Presence) -> bool {
        own.incarnations.copied > self.assured.incarnation || self.doubts > self.assured.doubts
    }

    /// Returns the watermark that marks this voter as recovered.
    pub fn assurance(&self, own: &Presence) -> Assurance {
        Assurance {
            incarnation: own.mark().number,
            doubts: self.doubts,
        }
    }
}

impl Known {
    /// The id of the incarnation.
    pub fn id(&self) -> u64 {
        self.presence.mark().id
    }

    /// Whether `caller` is a barred incarnation, or has come from one by restarts.
    pub fn bars(&self, caller: &Presence) -> bool {
        let mut ancestors = caller.incarnations.latest.iter().rev().map(|one| one.id);
        ancestors
            .find(|id| *id == self.id() || self.barred.contains(id))
            .is_some_and(|id| id != self.id())
    }

    /// Whether it has all that the incarnation of `mark` has confirmed, as far as this voter can
    /// tell.
    pub fn inherits(&self, mark: Mark) -> bool {
        let is_unbroken = |later: &[Incarnation]| later.iter().all(|one| Some(one.id) != self.gap);
        self.presence.continues(mark) && self.presence.since(mark).is_some_and(is_unbroken)
    }

    /// Listens to `caller` from now on. `heard` is the last point that the present incarnation has
    /// told of.
    #[must_use]
    pub fn followed_by(&self, caller: &Presence, heard: Mark) -> Self {
        let gap = if caller.since(heard).is_some() {
            self.gap
        } else {
            Some(caller.mark().id)
        };
        Self {
            serial: self.serial + 1,
            presence: caller.clone(),
            gap,
            ..self.clone()
        }
    }

    /// Bars `caller`, which runs beside the present incarnation.
    #[must_use]
    pub fn barring(&self, caller: &Presence) -> Self {
        let mut next = Self {
            serial: self.serial + 1,
            clone: Some(caller.address.clone()),
            ..self.clone()
        };
        next.bar(caller.mark().id);
        next
    }

    /// Listens to `caller`, which an operator has chosen. `heard` is as in [`Self::followed_by`].
    #[must_use]
    pub fn keeping(&self, caller: &Presence, heard: Mark) -> Self {
        let mut next = Self {
            clone: None,
            ..self.followed_by(caller, heard)
        };
        let id = caller.mark().id;
        next.barred.retain(|barred| *barred != id);
        if self.bars(caller) {
            next.bar(self.id());
            next.gap = Some(id);
        }
        next
    }

    fn bar(&mut self, id: u64) {
        self.barred.push(id);
        self.barred
            .drain(..self.barred.len().saturating_sub(BARRED_MAX));
    }
}
