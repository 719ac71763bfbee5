//! An election: a pre-vote, which changes no state, followed by the vote for a new epoch.
//!
//! Both stages count only replies to the candidate's newest record. A voter that knows a newer
//! record returns it, and the election restarts. The winner has therefore checked its eligibility
//! against the newest record of a quorum. That record is at least as new as any in-sync set that a
//! write has relied on.

use super::{Ask, Reply, Request, Situation};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_state::lead::{Candidacy, Phase, Record, Version};

/// Whether a cluster may stand for election, and why.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// It holds the epoch and has not released it.
    Holder,
    /// It has every acknowledged write.
    #[serde(rename = "Heir")]
    InSync,
    /// It is behind by no more than `max_loss`.
    WithinMaxLoss,
    /// An operator has asked for its promotion.
    ByHand,
    /// It may lack acknowledged writes.
    #[serde(rename = "NoHeir")]
    OutOfSync,
    /// Its indices are not ready.
    Unfit,
}

impl Standing {
    /// Determines a cluster's eligibility from the newest record.
    pub fn of(candidacy: Candidacy<'_>, situation: &Situation) -> Self {
        let record = candidacy.record();
        let max_loss = record.terms.max_loss;
        if candidacy.is_holder() && record.phase != Phase::Released {
            Standing::Holder
        } else if candidacy.lead.is_claimed {
            Standing::ByHand
        } else if !situation.is_fit {
            Standing::Unfit
        } else if record.in_sync.contains(candidacy.me) && !situation.is_copy {
            Standing::InSync
        } else if situation.follows
            && !max_loss.is_zero()
            && situation.lag.is_some_and(|lag| lag <= max_loss)
        {
            Standing::WithinMaxLoss
        } else {
            Standing::OutOfSync
        }
    }

    /// Whether the cluster may stand.
    pub fn may_stand(self) -> bool {
        !matches!(self, Standing::OutOfSync | Standing::Unfit)
    }

    /// Returns the first record of the epoch that the cluster `me` has won.
    pub(super) fn first_record(self, me: &str, record: &Record, epoch: u64) -> Record {
        let phase = match self {
            Standing::Holder => record.phase,
            Standing::ByHand => Phase::TakenByHand,
            _ => Phase::Taken,
        };
        Record {
            epoch,
            revision: 0,
            holder: me.to_owned(),
            phase,
            ..record.clone()
        }
    }
}

/// The election that one candidate is running.
#[derive(Debug, Default)]
pub(super) struct Election {
    /// The version of the record that the replies refer to.
    version: Version,
    /// The epoch that is being voted on, and the deadline of the vote; `None` during the pre-vote.
    ballot: Option<(u64, Instant)>,
    links: BTreeMap<String, Link>,
}

#[derive(Debug, Default)]
struct Link {
    is_waiting: bool,
    asked: Option<Instant>,
    /// When the last request was sent, if it was granted.
    granted: Option<Instant>,
}

impl Election {
    /// Returns the requests that are due. A voter is asked once per `interval`.
    pub(super) fn due(
        &mut self,
        record: &Arc<Record>,
        interval: Duration,
        now: Instant,
    ) -> Vec<Request> {
        let ask = self.ask();
        let mut requests = Vec::new();
        for voter in record.voters() {
            let is_done = |link: &Link| {
                link.is_waiting
                    || (ask != Ask::PreVote && link.granted.is_some())
                    || link.asked.is_some_and(|asked| now < asked + interval)
            };
            if !self.links.get(&voter.uuid).is_some_and(is_done) {
                let link = self.links.entry(voter.uuid.clone()).or_default();
                (link.is_waiting, link.asked) = (true, Some(now));
                requests.push(Request {
                    to: voter.uuid.clone(),
                    record: Arc::clone(record),
                    ask,
                    caller: None,
                });
            }
        }
        requests
    }

    /// Records the outcome of a request that was sent at `sent`.
    pub(super) fn hear(&mut self, request: &Request, reply: Option<&Reply>, sent: Instant) {
        let is_current = request.ask == self.ask() && request.record.version() == self.version;
        let Some(link) = self.links.get_mut(&request.to) else {
            return;
        };
        link.is_waiting = false;
        if is_current {
            link.granted = reply
                .filter(|reply| reply.is_granted && reply.newer.is_none())
                .map(|_| sent);
        }
    }

    /// Goes back to the pre-vote if the record has changed, a voter has reached a higher epoch, or
    /// the vote takes too long.
    pub(super) fn review(&mut self, record: &Record, highest_epoch: u64, now: Instant) {
        if self.version != record.version()
            || self
                .ballot
                .is_some_and(|(epoch, until)| highest_epoch > epoch || now >= until)
        {
            self.version = record.version();
            self.begin(None);
        }
    }

    /// Whether a quorum has granted the current stage. A pre-vote counts only while it is recent.
    pub(super) fn has_quorum(&self, record: &Record, now: Instant) -> bool {
        let counts =
            |sent: Instant| self.ballot.is_some() || now < sent + record.terms.call_limit();
        record.is_quorum(&|voter| {
            self.links
                .get(voter)
                .and_then(|link| link.granted)
                .is_some_and(counts)
        })
    }

    /// The epoch that is being voted on.
    pub(super) fn epoch(&self) -> Option<u64> {
        self.ballot.map(|(epoch, _)| epoch)
    }

    /// Begins a stage: the vote on an epoch until a deadline, or the pre-vote.
    pub(super) fn begin(&mut self, ballot: Option<(u64, Instant)>) {
        self.ballot = ballot;
        self.links
            .values_mut()
            .for_each(|link| (link.asked, link.granted) = (None, None));
    }

    fn ask(&self) -> Ask {
        self.epoch().map_or(Ask::PreVote, Ask::Vote)
    }
}
