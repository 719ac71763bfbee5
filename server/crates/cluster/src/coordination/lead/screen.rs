//! Decides which incarnation of each candidate a voter listens to, and finds two that run at the
//! same time.
//!
//! A request alone proves nothing, because it may have been under way since before its sender died.
//! So every reply carries a nonce, which the next request repeats: that incarnation was alive after
//! the reply.

use super::{Caller, Objection};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::planted;
use tandem_state::incarnation::Mark;
use tandem_state::lead::{Change, Known, Vote};

/// How many incarnations of one candidate are remembered.
const SIGHTINGS_MAX: usize = 8;
/// How often at most the leader stores how far its follower has come. In between, only its memory
/// has that. A witness stores every step: its vote decides when the leader is lost, and its commits
/// hold up nothing else.
const STORE_INTERVAL: Duration = Duration::from_secs(10);

/// What a voter has heard since its cluster manager was elected.
#[derive(Debug)]
pub(super) struct Screen {
    /// The nonce before the first. It is random, so that those of an earlier cluster manager do not
    /// count.
    base: u64,
    /// Counts the requests. It serves as the time of everything below.
    count: u64,
    began: Option<Instant>,
    stored: Option<Instant>,
    /// By the UUID of the candidate.
    sightings: BTreeMap<String, Vec<Sighting>>,
}

#[derive(Clone, Copy, Debug)]
struct Sighting {
    mark: Mark,
    /// Its first and its last request.
    first: u64,
    last: u64,
    /// The last request after which it is known to have been alive; zero if none.
    alive: u64,
    at: Instant,
}

/// What a voter does about the sender of a request.
pub(super) enum Verdict {
    Listen,
    Store(Change),
    Refuse(Objection),
}

impl Screen {
    pub(super) fn new(base: u64) -> Self {
        Self {
            base,
            count: 0,
            began: None,
            stored: None,
            sightings: BTreeMap::new(),
        }
    }

    /// The nonce for a reply.
    pub(super) fn nonce(&self) -> u64 {
        self.base.wrapping_add(self.count)
    }

    /// Whether the request was made after a reply of this voter.
    pub(super) fn is_fresh(&self, caller: &Caller) -> bool {
        self.echoed(caller) > 0
    }

    /// Whether this incarnation of a candidate has called.
    pub(super) fn has_heard(&self, uuid: &str, id: u64) -> bool {
        self.sighting(uuid, id).is_some()
    }

    /// Judges a request of the candidate `uuid` to the voter `me`.
    pub(super) fn judge(
        &mut self,
        vote: &Vote,
        me: &str,
        uuid: &str,
        caller: &Caller,
        now: Instant,
    ) -> Verdict {
        let began = *self.began.get_or_insert(now);
        let this = self.note(uuid, caller, now);
        let presence = &caller.presence;
        let store = |known: Known| Verdict::Store(Change::Know(uuid.to_owned(), Box::new(known)));
        let Some(known) = vote.acquaintance.contenders.get(uuid) else {
            return store(Known {
                serial: 1,
                presence: presence.clone(),
                ..Known::default()
            });
        };
        let present = self.sighting(uuid, known.id());
        let stored = known.presence.mark();
        let heard = present
            .map(|present| present.mark)
            .filter(|mark| mark.version > stored.version)
            .unwrap_or(stored);
        if presence.incarnations.kept_millis > known.presence.incarnations.kept_millis
            && self.is_fresh(caller)
        {
            return store(known.keeping(presence, heard));
        }
        if known.bars(presence) {
            return Verdict::Refuse(Objection::Barred);
        }
        if this.mark.id == known.id() {
            // Only a follower's progress is stored, and not what it has gained by storing that of
            // others: that would never end.
            let has_waited = self
                .stored
                .is_none_or(|stored| now >= stored + STORE_INTERVAL);
            let is_due =
                uuid != vote.record.holder && (has_waited || !vote.record.is_contender(me));
            if is_due
                && presence.has_advanced(&known.presence)
                && presence.incarnations == known.presence.incarnations
            {
                self.stored = Some(now);
                return store(known.followed_by(presence, heard));
            }
            return Verdict::Listen;
        }
        planted!(CopiesTrusted, return Verdict::Listen);
        if present.is_some_and(|present| this.alive >= present.first && present.alive >= this.first)
        {
            return store(known.barring(presence));
        }
        let (last, at) = present.map_or((0, began), |present| (present.last, present.at));
        if this.alive > last && now >= at + vote.record.terms.silence() {
            return store(known.followed_by(presence, heard));
        }
        Verdict::Refuse(Objection::Waiting)
    }

    fn echoed(&self, caller: &Caller) -> u64 {
        caller
            .nonce
            .map(|nonce| nonce.wrapping_sub(self.base))
            .filter(|count| *count <= self.count)
            .unwrap_or(0)
    }

    fn sighting(&self, uuid: &str, id: u64) -> Option<Sighting> {
        self.sightings
            .get(uuid)?
            .iter()
            .find(|one| one.mark.id == id)
            .copied()
    }

    fn note(&mut self, uuid: &str, caller: &Caller, now: Instant) -> Sighting {
        let mark = caller.presence.mark();
        let alive = self.echoed(caller);
        self.count += 1;
        let mut this = Sighting {
            mark,
            first: self.count,
            last: self.count,
            alive,
            at: now,
        };
        if let Some(before) = self.sighting(uuid, mark.id) {
            (this.first, this.alive, this.mark.version) = (
                before.first,
                alive.max(before.alive),
                mark.version.max(before.mark.version),
            );
        }
        let sightings = self.sightings.entry(uuid.to_owned()).or_default();
        sightings.retain(|one| one.mark.id != mark.id);
        sightings.push(this);
        sightings.drain(..sightings.len().saturating_sub(SIGHTINGS_MAX));
        this
    }
}
