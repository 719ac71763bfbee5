//! A voter: it grants leases to the holder, and votes for another cluster only after the last of
//! them has expired.
//!
//! Every reply is decided in one step from stored state. If a change must be stored first, the
//! caller commits it and calls again.

use super::screen::{Screen, Verdict};
use super::{Ask, Clones, Objection, Remarks, Reply, Request};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::wording::named_group_as;
use tandem_common::{Error, Result, planted};
use tandem_state::incarnation::Presence;
use tandem_state::lead::{COUNT_MAX, Change, Phase, Record, Vote};

/// The cluster manager's in-memory state as the voter of one group.
#[derive(Debug)]
pub struct Voter {
    /// The cluster that this voter is bound to, because its lease or election may still be running,
    /// and when the binding ends.
    bound: Option<(String, Instant)>,
    /// The holder, the lease and whether the mode was automatic, when the record was last observed.
    seen: Option<(String, Duration, bool)>,
    ticket: u64,
    screen: Screen,
    /// While this voter may have forgotten a vote: the candidates that have shown it their records
    /// since.
    informed_by: BTreeSet<String>,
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
        Self {
            bound: None,
            seen: None,
            ticket,
            screen: Screen::new(ticket),
            informed_by: BTreeSet::new(),
        }
    }

    /// Observes the stored record. The holder may have a lease that this voter does not know of:
    /// one granted by an earlier cluster manager, or one from a time when no grants were needed. So
    /// the first call binds the voter as a grant would, and so does every change of the holder, the
    /// lease or the mode.
    pub fn observe(&mut self, record: &Record, now: Instant) {
        let lease = record.terms.lease;
        let is_automatic = record.is_automatic();
        if self
            .seen
            .as_ref()
            .is_none_or(|seen| seen.0 != record.holder || (seen.1, seen.2) != (lease, is_automatic))
        {
            self.seen = Some((record.holder.clone(), lease, is_automatic));
            self.bind(&record.holder, record, now);
        }
    }

    /// Whether the voter could vote for `candidate`.
    pub fn is_free_for(&self, candidate: &str, record: &Record, now: Instant) -> bool {
        let is_void =
            |to: &str| to == candidate || (to == record.holder && record.phase == Phase::Released);
        self.bound
            .as_ref()
            .is_some_and(|(to, until)| is_void(to) || now >= *until)
    }

    /// Whether the incarnation of a candidate that `vote` has stored has called this cluster
    /// manager.
    pub fn has_heard(&self, vote: &Vote, contender: &str) -> bool {
        vote.acquaintance
            .contenders
            .get(contender)
            .is_some_and(|known| self.screen.has_heard(contender, known.id()))
    }

    /// Decides a request of the cluster `caller`, which has passed [`Self::check`]. `own` is `None`
    /// below feature level 11.
    ///
    /// A quorum of this cluster must have confirmed its manager between `arrived` and `now`.
    /// Bindings are compared with the earlier time and counted from the later one, so that a
    /// manager that was suspended in between errs on the safe side.
    pub fn decide(
        &mut self,
        vote: Option<&Vote>,
        own: Option<&Presence>,
        caller: &str,
        request: &Request,
        arrived: Instant,
        now: Instant,
    ) -> Decision {
        let learn = || Decision::Store(Change::Learn(Arc::clone(&request.record)));
        let Some(vote) = vote else { return learn() };
        // This cluster's own candidate is no copy of it.
        let screening = if caller == request.to { None } else { own };
        let may_amend =
            own.is_some() && (vote.record.incarnations.is_empty() || caller == vote.record.holder);
        let mut decision = match screening.map_or(Verdict::Listen, |own| {
            self.identify(vote, own, caller, request, now)
        }) {
            Verdict::Store(change) => Decision::Store(change),
            // A copy must not act on a newer record, nor teach this voter one of its own.
            Verdict::Refuse(objection) => self.refusal(vote, objection, None),
            Verdict::Listen if vote.record.version() < request.record.version() => learn(),
            Verdict::Listen if may_amend && request.record.amends(&vote.record) => learn(),
            Verdict::Listen => match screening.map_or(Verdict::Listen, |own| {
                self.weigh(vote, own, caller, request)
            }) {
                Verdict::Store(change) => Decision::Store(change),
                Verdict::Refuse(objection) => self.refusal(vote, objection, Some(request)),
                Verdict::Listen => self.vote(vote, caller, request, arrived, now),
            },
        };
        if let Decision::Reply(Reply { remarks, .. }) = &mut decision {
            (remarks.nonce, remarks.mark, remarks.clones) = (
                self.screen.nonce(),
                own.map(Presence::mark),
                Clones::known_to(vote),
            );
        }
        decision
    }

    /// Finds out whether the caller is the incarnation to listen to, and whether it has known this
    /// cluster further along than it is.
    fn identify(
        &mut self,
        vote: &Vote,
        own: &Presence,
        uuid: &str,
        request: &Request,
        now: Instant,
    ) -> Verdict {
        let Some(caller) = &request.caller else {
            // A cluster that has had an incarnation never loses it, so this is a copy from before
            // its upgrade.
            return if vote.acquaintance.contenders.contains_key(uuid) {
                Verdict::Refuse(Objection::Barred)
            } else {
                Verdict::Listen
            };
        };
        let newest = if request.record.version() > vote.record.version() {
            &request.record
        } else {
            &vote.record
        };
        if newest.is_automatic()
            && caller.voter.is_some_and(|mark| own.has_missed(mark))
            && !vote.acquaintance.is_unsure(own)
        {
            self.informed_by.clear();
            return Verdict::Store(Change::Doubt);
        }
        self.screen.judge(vote, &request.to, uuid, caller, now)
    }

    /// Finds what speaks against a request, once its record is stored.
    fn weigh(&mut self, vote: &Vote, own: &Presence, uuid: &str, request: &Request) -> Verdict {
        let record = &vote.record;
        let acquaintance = &vote.acquaintance;
        let mut is_unsure = acquaintance.is_unsure(own);
        planted!(CopyVotesAtOnce, is_unsure = false);
        if is_unsure {
            if request
                .caller
                .as_ref()
                .is_none_or(|caller| self.screen.is_fresh(caller))
            {
                self.informed_by.insert(uuid.to_owned());
            }
            // Every quorum has a candidate, so the two know all that a witness has agreed to. For a
            // candidate, see `Contender::poll`.
            let is_informed =
                self.informed_by.len() == record.contenders.len() || !record.is_automatic();
            return if is_informed {
                Verdict::Store(Change::Assure(acquaintance.assurance(own)))
            } else {
                Verdict::Refuse(Objection::Unsure)
            };
        }
        let Some((caller, known)) = request
            .caller
            .as_ref()
            .zip(acquaintance.contenders.get(uuid))
        else {
            return Verdict::Listen;
        };
        if known.clone.is_some() && uuid != record.holder {
            Verdict::Refuse(Objection::Cloned)
        } else if caller.stands_as_in_sync
            && record
                .incarnations
                .get(uuid)
                .is_some_and(|named| !known.inherits(named.mark))
        {
            Verdict::Refuse(Objection::Behind)
        } else {
            Verdict::Listen
        }
    }

    /// The reply has this voter's record if that is newer than the one of `request`.
    fn refusal(&self, vote: &Vote, objection: Objection, request: Option<&Request>) -> Decision {
        let newer = request
            .filter(|request| vote.record.version() > request.record.version())
            .map(|_| Arc::clone(&vote.record));
        let remarks = Remarks {
            objection: Some(objection),
            ..Remarks::default()
        };
        Decision::Reply(Reply {
            is_granted: false,
            ticket: self.ticket,
            epoch: vote.epoch,
            newer,
            remarks,
        })
    }

    fn vote(
        &mut self,
        vote: &Vote,
        caller: &str,
        request: &Request,
        arrived: Instant,
        now: Instant,
    ) -> Decision {
        let record = &vote.record;
        self.observe(record, now);
        let is_newer = record.version() > request.record.version();
        let mut is_free = self.is_free_for(caller, record, arrived);
        planted!(VoterForgetsItsWait, is_free = true);
        let is_granted = match request.ask {
            // Two copies of a holder can write different records of one version.
            Ask::Renew(_) if record.in_sync != request.record.in_sync => false,
            Ask::Renew(ticket) => {
                !is_newer
                    && vote.epoch == record.epoch
                    && record.holder == caller
                    && ticket == self.ticket
            }
            Ask::PreVote => is_free,
            // The candidate has to decide again with the newer record.
            Ask::Vote(_) if is_newer || !is_free => false,
            Ask::Vote(epoch) if epoch > vote.epoch => {
                return Decision::Store(Change::Promise(epoch, caller.to_owned()));
            }
            Ask::Vote(epoch) => {
                epoch == vote.epoch && epoch > record.epoch && vote.candidate == caller
            }
        };
        if is_granted && request.ask != Ask::PreVote {
            self.bind(caller, record, now);
        }
        if is_granted && matches!(request.ask, Ask::Renew(_)) {
            self.ticket = self.ticket.wrapping_add(1);
        }
        let newer = is_newer.then(|| Arc::clone(record));
        Decision::Reply(Reply {
            is_granted,
            ticket: self.ticket,
            epoch: vote.epoch,
            newer,
            remarks: Remarks::default(),
        })
    }

    /// Checks that the cluster `me` is a voter of the request's group, and that `caller` is one of
    /// its candidates.
    ///
    /// # Errors
    /// `security_exception` if the caller is not a candidate; `illegal_argument_exception` for an
    /// invalid request.
    pub fn check(me: &str, vote: Option<&Vote>, caller: &str, request: &Request) -> Result<()> {
        let record = &request.record;
        record.check()?;
        if request.to != me || !record.voters().any(|voter| voter.uuid == me) {
            return Err(Error::illegal_argument(format!(
                "cluster [{me}] is not the voter [{}] of {}",
                request.to,
                named_group_as("group", &record.group)
            )));
        }
        if matches!(request.ask, Ask::Vote(epoch) if epoch > COUNT_MAX) {
            return Err(Error::illegal_argument(
                "the epoch of the election is out of range",
            ));
        }
        if request
            .caller
            .as_ref()
            .is_some_and(|caller| !caller.presence.is_valid())
        {
            return Err(Error::illegal_argument(
                "the incarnations of the caller are invalid",
            ));
        }
        let is_same = vote.is_none_or(|vote| record.continues(&vote.record));
        if !is_same || !record.is_contender(caller) {
            let reason = format!(
                "cluster [{caller}] has no part in the failover of {}",
                named_group_as("group", &record.group)
            );
            return Err(Error::named("security_exception", 403, reason));
        }
        Ok(())
    }

    fn bind(&mut self, to: &str, record: &Record, now: Instant) {
        self.bound = Some((to.to_owned(), now + record.terms.binding()));
    }
}
