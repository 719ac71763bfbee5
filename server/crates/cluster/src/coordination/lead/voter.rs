//! A voter: it grants leases to the holder, and votes for another cluster only after the last of them has expired.
//!
//! Every reply is decided in one step from stored state. If a change must be stored first, the caller commits it and calls again.

use super::{Ask, Reply, Request};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::{Error, Result, planted};
use tandem_state::lead::{COUNT_MAX, Change, Phase, Record, Vote};

/// The cluster manager's in-memory state as the voter of one group.
#[derive(Debug)]
pub struct Voter {
    /// The cluster that this voter is bound to, because its lease or election may still be running, and when the binding ends.
    bound: Option<(String, Instant)>,
    /// The holder, the lease and whether the mode was automatic, when the record was last observed.
    seen: Option<(String, Duration, bool)>,
    ticket: u64,
}

/// What a voter does with a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Commit this change, confirm the cluster manager with a quorum, and decide again.
    Store(Change),
    /// Send this reply.
    Reply(Reply),
}

impl Voter {
    /// Creates the voter of a newly elected cluster manager. `ticket` is random.
    pub fn new(ticket: u64) -> Self {
        Self { bound: None, seen: None, ticket }
    }

    /// Observes the stored record. The holder may have a lease that this voter does not know of: one granted by an earlier cluster manager,
    /// or one from a time when no grants were needed. So the first call binds the voter as a grant would, and so does every change of the
    /// holder, the lease or the mode.
    pub fn observe(&mut self, record: &Record, now: Instant) {
        let (lease, is_automatic) = (record.terms.lease, record.is_automatic());
        if self.seen.as_ref().is_none_or(|seen| seen.0 != record.holder || (seen.1, seen.2) != (lease, is_automatic)) {
            self.seen = Some((record.holder.clone(), lease, is_automatic));
            self.bind(&record.holder, record, now);
        }
    }

    /// Whether the voter could vote for `candidate`.
    pub fn is_free_for(&self, candidate: &str, record: &Record, now: Instant) -> bool {
        let is_void = |to: &str| to == candidate || (to == record.holder && record.phase == Phase::Released);
        planted!(VoterForgetsItsWait, return true);
        self.bound.as_ref().is_some_and(|(to, until)| is_void(to) || now >= *until)
    }

    /// Decides a request of the cluster `caller`, which has passed [`Self::check`].
    ///
    /// A quorum of this cluster must have confirmed its manager between `arrived` and `now`. Bindings are compared with the earlier time
    /// and counted from the later one, so that a manager that was suspended in between errs on the safe side.
    pub fn decide(&mut self, vote: Option<&Vote>, caller: &str, request: &Request, arrived: Instant, now: Instant) -> Decision {
        let Some(vote) = vote.filter(|vote| vote.record.version() >= request.record.version()) else {
            return Decision::Store(Change::Learn(Arc::clone(&request.record)));
        };
        let record = &vote.record;
        self.observe(record, now);
        let is_newer = record.version() > request.record.version();
        let is_granted = match request.ask {
            Ask::Renew(ticket) => !is_newer && vote.epoch == record.epoch && record.holder == caller && ticket == self.ticket,
            Ask::PreVote => self.is_free_for(caller, record, arrived),
            // The candidate has to decide again with the newer record.
            Ask::Vote(_) if is_newer || !self.is_free_for(caller, record, arrived) => false,
            Ask::Vote(epoch) if epoch > vote.epoch => return Decision::Store(Change::Promise(epoch, caller.to_owned())),
            Ask::Vote(epoch) => epoch == vote.epoch && epoch > record.epoch && vote.candidate == caller,
        };
        if is_granted && request.ask != Ask::PreVote {
            self.bind(caller, record, now);
        }
        if is_granted && matches!(request.ask, Ask::Renew(_)) {
            self.ticket = self.ticket.wrapping_add(1);
        }
        Decision::Reply(Reply { is_granted, ticket: self.ticket, epoch: vote.epoch, newer: is_newer.then(|| Arc::clone(record)) })
    }

    /// Checks that the cluster `me` is a voter of the request's group, and that `caller` is one of its contenders.
    ///
    /// # Errors
    /// `security_exception` if the caller is not a contender; `illegal_argument_exception` for an invalid request.
    pub fn check(me: &str, vote: Option<&Vote>, caller: &str, request: &Request) -> Result<()> {
        let record = &request.record;
        record.check()?;
        if request.to != me || !record.voters().any(|voter| voter.uuid == me) {
            return Err(Error::illegal_argument(format!("cluster [{me}] is not the voter [{}] of group [{}]", request.to, record.group)));
        }
        if matches!(request.ask, Ask::Vote(epoch) if epoch > COUNT_MAX) {
            return Err(Error::illegal_argument("the epoch of the election is out of range"));
        }
        let is_same = vote.is_none_or(|vote| record.continues(&vote.record));
        if !is_same || !record.is_contender(caller) {
            let reason = format!("cluster [{caller}] has no part in the failover of group [{}]", record.group);
            return Err(Error::named("security_exception", 403, reason));
        }
        Ok(())
    }

    fn bind(&mut self, to: &str, record: &Record, now: Instant) {
        self.bound = Some((to.to_owned(), now + record.terms.binding()));
    }
}
