//! A candidate is one of the two clusters that have the data of a group. While it holds the leader
//! lease, it renews the lease and revises the record. Otherwise it waits to stand for election.

use super::election::Election;
use super::handover::{Fault, Handover, StandbyFitness};
use super::introduction::Introduction;
use super::renewal::Renewals;
use super::{Ask, Clones, Held, Objection, Reply, Request, Standing};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::planted;
use tandem_state::incarnation::Presence;
use tandem_state::lead::{Candidacy, Change, Mode, Named, Phase, Record, Terms, Version};

/// How long the winner of an election may take to promote its indices before it releases the leader
/// lease.
const PROMOTION_LIMIT: Duration = Duration::from_secs(60);
/// How long a `_promote` claim lasts beyond the time for an election. It must expire, because the
/// requesting node may have died.
const CLAIM_LIMIT: Duration = Duration::from_secs(120);

/// What a candidate needs to know about its cluster, besides the stored election state.
#[derive(Clone, Copy, Debug, Default)]
pub struct Situation {
    /// Whether the group is followed here.
    pub follows: bool,
    /// Whether the indices could accept writes: on a follower, after a promotion; on a leader, on
    /// at least one shard.
    pub is_fit: bool,
    /// Whether the other candidate has every acknowledged write, and all further ones wait for it.
    pub is_complete: bool,
    /// An upper bound on this follower's lag; `None` if unknown.
    pub lag: Option<Duration>,
    /// Whether this cluster's own voter could vote for it.
    pub is_free: bool,
    /// The latest `Lead::fence` that is in effect: every node that can still acknowledge writes
    /// knows of it.
    pub fenced: u64,
    /// Whether this cluster may lack what the incarnation in the record has confirmed; see
    /// [`Contender::is_copy`].
    pub is_copy: bool,
    /// Whether this cluster's own voter has heard the incarnation of the other candidate that it
    /// has stored.
    pub hears_other: bool,
    /// The version of the record under which the other candidate was last seen to have caught up.
    pub compared: Option<Version>,
    /// Whether the maintenance window of the stored record is active, by this cluster's wall clock.
    pub is_in_maintenance: bool,
    /// Why this cluster cannot take all writes.
    pub fault: Option<Fault>,
    /// How fit this cluster is to take over.
    pub own_fitness: StandbyFitness,
    /// How fit the other cluster has just said it is.
    pub standby_fitness: Option<StandbyFitness>,
    /// Whether this cluster manager is about to resign, and the other nodes can elect a successor.
    pub is_manager_leaving: bool,
    /// Whether the leader has just announced a resignation of its cluster manager, or may only be
    /// overloaded.
    pub is_leader_busy: bool,
    /// Whether the other candidate has fallen silent in a switchover to it.
    pub is_switchover_deserted: bool,
}

/// An action for the caller. Except for `Send`, a step is returned repeatedly until the stored
/// state shows that it is done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Send a request, and pass its outcome to [`Contender::hear`].
    Send(Request),
    /// Commit a change.
    Commit(Change),
    /// Wait until all nodes know of this `Lead::fence`.
    Fence(u64),
    /// Promote the indices of the group.
    Promote,
    /// Follow the other candidate.
    Rejoin,
    /// Find out whether the other candidate has caught up, and say so in [`Situation::compared`].
    Compare,
}

/// The cluster manager's in-memory state as the candidate for one group.
#[derive(Debug, Default)]
pub struct Contender {
    renewals: Renewals,
    election: Election,
    introduction: Introduction,
    /// The highest epoch that any voter has voted in.
    highest_epoch: u64,
    /// The newest record that a voter has sent.
    newest: Option<Arc<Record>>,
    /// The epoch and phase of the record, and when they were first seen.
    phase: Option<(u64, Phase, Instant)>,
    handover: Handover,
    claimed_since: Option<Instant>,
}

impl Contender {
    /// Sets what the voters are told about this cluster.
    pub fn introduce(&mut self, own: Option<Presence>) {
        self.introduction.own = own;
    }

    /// Whether this cluster may lack what the incarnation that the record names for it has
    /// confirmed.
    pub fn is_copy(&self, candidacy: Candidacy<'_>) -> bool {
        planted!(CopiesTrusted, return false);
        self.own_and_named(candidacy)
            .is_some_and(|(own, named)| !own.continues(named.mark))
    }

    /// Whether the epoch was won in this cluster's name, by another copy or after its disks were
    /// copied. It must not act as the holder.
    pub fn is_stranger(&self, candidacy: Candidacy<'_>) -> bool {
        candidacy.is_holder()
            && (candidacy.lead.is_unvalidated
                || self
                    .own_and_named(candidacy)
                    .is_some_and(|(own, named)| own.has_missed(named.mark)))
    }

    /// Returns why a voter has refused the last request, if that was because of a copy.
    pub fn objection(&self, voter: &str) -> Option<Objection> {
        self.introduction.objection(voter)
    }

    /// Returns the clones that the voters report.
    pub fn clones(&self, record: &Record) -> BTreeSet<Clones> {
        record
            .voters()
            .flat_map(|voter| self.introduction.clones(&voter.uuid))
            .cloned()
            .collect()
    }

    /// Returns the steps to run now.
    pub fn poll(
        &mut self,
        candidacy: Candidacy<'_>,
        situation: &Situation,
        now: Instant,
    ) -> Vec<Step> {
        let mut steps = self.steps(candidacy, situation, now);
        let stands_as_in_sync = Standing::of(candidacy, situation) == Standing::InSync;
        let has_just_handed_over =
            situation.own_fitness != StandbyFitness::Unfit && self.handover.is_recent(now);
        let fitness = if has_just_handed_over {
            StandbyFitness::JustHandedOver
        } else {
            situation.own_fitness
        };
        for step in &mut steps {
            if let Step::Send(request) = step {
                request.caller = self.introduction.caller(&request.to, stands_as_in_sync);
                if let Some(caller) = &mut request.caller {
                    caller.fitness = fitness;
                    caller.is_manager_leaving = situation.is_manager_leaving;
                }
            }
        }
        steps
    }

    fn steps(
        &mut self,
        candidacy: Candidacy<'_>,
        situation: &Situation,
        now: Instant,
    ) -> Vec<Step> {
        let record = &candidacy.vote.record;
        self.note_times(candidacy, now);
        self.consider_handover(candidacy, situation, now);
        if let Some(newer) = self
            .newest
            .as_ref()
            .filter(|newest| newest.version() > record.version())
        {
            return vec![Step::Commit(Change::Learn(Arc::clone(newer)))];
        }
        let mut steps = Vec::from_iter(self.assure(candidacy));
        if self.is_stranger(candidacy) {
            // It only listens, until the other candidate has taken over.
            self.election.review(record, self.highest_epoch, now);
            steps.extend(
                self.election
                    .due(record, record.terms.heartbeat(), now)
                    .into_iter()
                    .map(Step::Send),
            );
            return steps;
        }
        if lasts(
            self.claimed_since,
            CLAIM_LIMIT + record.terms.lease * 2,
            now,
        ) {
            steps.push(Step::Commit(Change::Claim(false)));
        }
        if candidacy.is_holder() {
            steps.extend(self.hold(candidacy, situation, now));
            if !self.is_handing_over() {
                steps.extend(self.renewals.due(record, now).into_iter().map(Step::Send));
            }
        } else if record.terms.mode == Mode::Off
            && (situation.follows || !candidacy.lead.is_enforced)
        {
            return vec![Step::Commit(Change::Leave)];
        } else if record.phase == Phase::Open
            && record.terms.rejoin
            && candidacy.lead.is_enforced
            && !situation.follows
        {
            steps.push(Step::Rejoin);
        }
        self.elect(candidacy, situation, now, &mut steps);
        steps
    }

    /// Records the reply to a request that was sent at `sent`. `None` means that no reply arrived
    /// in time.
    pub fn hear(&mut self, request: &Request, reply: Option<&Reply>, sent: Instant, now: Instant) {
        match request.ask {
            Ask::Renew(_) => self.renewals.hear(request, reply, sent, now),
            Ask::PreVote | Ask::Vote(_) => self.election.hear(request, reply, sent),
        }
        self.introduction.hear(&request.to, reply);
        let Some(reply) = reply else { return };
        self.highest_epoch = self.highest_epoch.max(reply.epoch);
        if reply.newer.as_ref().map(|newer| newer.version())
            > self.newest.as_ref().map(|newest| newest.version())
        {
            self.newest.clone_from(&reply.newer);
        }
    }

    /// Returns the lease that the voters have granted in the record's epoch.
    pub fn lease(&self, record: &Record) -> Option<Held> {
        self.renewals.lease(record)
    }

    /// Whether a quorum would vote for this cluster now.
    pub fn could_win(&self, record: &Record, now: Instant) -> bool {
        self.election.has_quorum(record, now)
    }

    /// Whether this cluster lets its lease expire, so that the standby takes over.
    pub fn is_handing_over(&self) -> bool {
        self.handover.is_running()
    }

    fn consider_handover(&mut self, candidacy: Candidacy<'_>, situation: &Situation, now: Instant) {
        let record = candidacy.record();
        let is_in_sync = candidacy.is_settled()
            && record.in_sync.contains(candidacy.other())
            && situation.is_complete;
        let is_allowed = is_in_sync && record.is_automatic() && !situation.is_in_maintenance;
        let fault = if candidacy.open_epoch().is_ok() {
            situation.fault
        } else {
            None
        };
        let standby_fitness = if is_allowed {
            situation.standby_fitness
        } else {
            None
        };
        self.handover
            .update(fault, standby_fitness, record.terms.lease, now);
    }

    fn own_and_named(&self, candidacy: Candidacy<'_>) -> Option<(&Presence, Named)> {
        self.introduction
            .own
            .as_ref()
            .zip(candidacy.record().incarnations.get(candidacy.me).copied())
    }

    /// A candidate that may have forgotten a vote learns from the witness what the two have agreed,
    /// and the rest from its caller.
    fn assure(&self, candidacy: Candidacy<'_>) -> Option<Step> {
        let acquaintance = &candidacy.vote.acquaintance;
        let own = self.introduction.own.as_ref()?;
        let is_informed = acquaintance.is_unsure(own)
            && self
                .introduction
                .has_told_all(&candidacy.record().terms.witness.uuid);
        is_informed.then(|| Step::Commit(Change::Assure(acquaintance.assurance(own))))
    }

    /// Makes the record name this incarnation of this cluster.
    fn signed(&self, me: &str, mut record: Record) -> Record {
        if let Some(own) = &self.introduction.own {
            record.incarnations.insert(
                me.to_owned(),
                Named {
                    mark: own.mark(),
                    is_unproven: false,
                },
            );
        }
        record
    }

    fn is_cloned(&self, candidacy: Candidacy<'_>) -> bool {
        let record = candidacy.record();
        record
            .voters()
            .flat_map(|voter| self.introduction.clones(&voter.uuid))
            .any(|clones| clones.cluster == candidacy.other())
    }

    /// Returns the next revision, if the follower has a new incarnation or a clone. Unless it has
    /// only restarted, it leaves the in-sync set.
    fn with_follower(&self, candidacy: Candidacy<'_>, situation: &Situation) -> Option<Record> {
        let record = candidacy.record();
        let other = candidacy.other();
        let before = record.incarnations.get(other).copied();
        let known = if situation.hears_other {
            candidacy.vote.acquaintance.contenders.get(other)
        } else {
            None
        };
        let mut named = match known
            .filter(|known| before.is_none_or(|before| before.mark.id != known.id()))
        {
            Some(known) => {
                let is_unproven = before.map_or(known.presence.incarnations.copied > 0, |before| {
                    before.is_unproven || !known.inherits(before.mark)
                });
                Named {
                    mark: known.presence.mark(),
                    is_unproven,
                }
            }
            None => before?,
        };
        named.is_unproven |= self.is_cloned(candidacy);
        (Some(named) != before).then(|| {
            let mut next = record.revised();
            next.incarnations.insert(other.to_owned(), named);
            next.in_sync
                .retain(|successor| successor != other || !named.is_unproven);
            next
        })
    }

    /// Returns the next step towards adding a fully synchronous follower to the in-sync set.
    fn make_in_sync(&self, candidacy: Candidacy<'_>, situation: &Situation) -> Option<Step> {
        let record = candidacy.record();
        // Any copy would pass for an in-sync standby whose incarnation the record does not name.
        let is_unnamed = !record.incarnations.contains_key(candidacy.other())
            && self.introduction.may_name(candidacy.other());
        if is_unnamed || self.is_cloned(candidacy) {
            return None;
        }
        let mut next = Record {
            in_sync: record
                .contenders
                .iter()
                .map(|contender| contender.uuid.clone())
                .collect(),
            ..record.revised()
        };
        let was_unproven = next
            .incarnations
            .get_mut(candidacy.other())
            .is_some_and(|named| std::mem::take(&mut named.is_unproven));
        Some(
            if was_unproven && situation.compared != Some(record.version()) {
                Step::Compare
            } else {
                propose(record, next)
            },
        )
    }

    fn note_times(&mut self, candidacy: Candidacy<'_>, now: Instant) {
        let record = candidacy.record();
        if self
            .phase
            .is_none_or(|(epoch, phase, _)| (epoch, phase) != (record.epoch, record.phase))
        {
            self.phase = Some((record.epoch, record.phase, now));
        }
        self.claimed_since = candidacy
            .lead
            .is_claimed
            .then(|| self.claimed_since.unwrap_or(now));
        self.highest_epoch = self.highest_epoch.max(candidacy.vote.epoch);
    }

    fn phase_lasts(&self, duration: Duration, now: Instant) -> bool {
        lasts(self.phase.map(|(.., since)| since), duration, now)
    }

    /// Returns the holder's next step. The holder changes the record only after a quorum has stored
    /// the current version.
    fn hold(&self, candidacy: Candidacy<'_>, situation: &Situation, now: Instant) -> Option<Step> {
        let record = candidacy.record();
        let lead = candidacy.lead;
        let is_stored = self.renewals.have_stored(record);
        if is_stored && (!candidacy.is_settled() || lead.is_forced) {
            return Some(Step::Commit(Change::Settle(record.version())));
        }
        // After a vote in a higher epoch, any revision would be rejected, and proposing one would
        // starve the election's own commit.
        if candidacy.vote.epoch > record.epoch || !(is_stored || lead.is_forced) {
            return None;
        }
        match record.phase {
            Phase::Released => None,
            Phase::Open => self.lead(candidacy, situation),
            _ if !situation.follows => Some(propose(
                record,
                Record {
                    phase: Phase::Open,
                    in_sync: BTreeSet::from([candidacy.me.to_owned()]),
                    ..record.revised()
                },
            )),
            Phase::Taken if !self.phase_lasts(PROMOTION_LIMIT, now) => Some(Step::Promote),
            Phase::TakenByHand if lead.is_claimed => None,
            _ => Some(propose(
                record,
                Record {
                    phase: Phase::Released,
                    ..record.revised()
                },
            )),
        }
    }

    /// Returns the next step in the `Open` phase. Removing an in-sync standby has priority, because
    /// writes are blocked until that is stored.
    fn lead(&self, candidacy: Candidacy<'_>, situation: &Situation) -> Option<Step> {
        let record = candidacy.record();
        let lead = candidacy.lead;
        let is_in_sync = record.in_sync.contains(candidacy.other());
        let fence = (situation.fenced < lead.fence).then_some(Step::Fence(lead.fence));
        let wanted = lead
            .wanted
            .as_ref()
            .filter(|wanted| **wanted != record.terms);
        if record.terms.mode == Mode::Off {
            (!self.renewals.are_waiting()).then_some(Step::Commit(Change::Leave))
        } else if situation.follows {
            // A rejoin that an earlier cluster manager began has been committed late.
            Some(Step::Promote)
        } else if is_in_sync && !situation.is_complete {
            Some(propose(
                record,
                Record {
                    in_sync: BTreeSet::from([candidacy.me.to_owned()]),
                    ..record.revised()
                },
            ))
        } else if let Some(next) = self.with_follower(candidacy, situation) {
            Some(propose(record, next))
        } else if lead.is_yielding {
            fence.or_else(|| {
                Some(propose(
                    record,
                    self.signed(
                        candidacy.me,
                        Record {
                            phase: Phase::Released,
                            ..record.revised()
                        },
                    ),
                ))
            })
        } else if record.old_witness.is_some() {
            Some(propose(
                record,
                Record {
                    old_witness: None,
                    ..record.revised()
                },
            ))
        } else if let Some(terms) = wanted {
            let is_armed_now = terms.mode == Mode::Automatic && !record.is_automatic();
            if is_armed_now && fence.is_some() {
                fence
            } else {
                Some(propose(record, with_terms(record, terms)))
            }
        } else if !is_in_sync && situation.is_complete {
            self.make_in_sync(candidacy, situation)
        } else {
            None
        }
    }

    /// Runs the election. While the leader is healthy, a follower still sends a pre-vote at each
    /// heartbeat, to learn of newer records and unreachable voters, and to show the voters that it
    /// runs and how far it has come.
    fn elect(
        &mut self,
        candidacy: Candidacy<'_>,
        situation: &Situation,
        now: Instant,
        steps: &mut Vec<Step>,
    ) {
        let record = &candidacy.vote.record;
        self.election.review(record, self.highest_epoch, now);
        let is_needed = match record.phase {
            _ if !candidacy.is_holder() => situation.is_free,
            // After a release, give the other candidate time to win first.
            Phase::Released => {
                candidacy.lead.is_claimed
                    || situation.is_switchover_deserted
                    || self.phase_lasts(record.terms.lease * 2, now)
            }
            // A voter that has voted in a failed election no longer grants leases in this epoch.
            _ => self.highest_epoch > record.epoch && !self.is_handing_over(),
        };
        if candidacy.is_holder() && !is_needed {
            return;
        }
        let standing = Standing::of(candidacy, situation);
        // A cluster that still has the leader indices may take the leader lease back, as after a
        // switchover that was given up.
        let is_pause_excused = situation.is_in_maintenance
            || (situation.is_leader_busy
                && record.phase == Phase::Open
                && self.election.epoch().is_none());
        let is_suspended = is_pause_excused
            && situation.follows
            && matches!(standing, Standing::InSync | Standing::WithinMaxLoss);
        // A release can cross a change to `Observe`. The holder then has to take the leader lease
        // back.
        let stands = standing.may_stand()
            && !is_suspended
            && (record.is_automatic() || candidacy.is_holder());
        if stands && self.election.has_quorum(record, now) {
            match self.election.epoch() {
                None if is_needed => self
                    .election
                    .begin(Some((self.highest_epoch + 1, now + record.terms.lease))),
                Some(epoch)
                    if candidacy.vote.epoch == epoch
                        && candidacy.vote.candidate == candidacy.me =>
                {
                    steps.push(propose(
                        record,
                        self.signed(
                            candidacy.me,
                            standing.first_record(candidacy.me, record, epoch),
                        ),
                    ));
                }
                _ => {}
            }
        }
        let is_waiting = record
            .voters()
            .any(|voter| self.objection(&voter.uuid) == Some(Objection::Waiting));
        let interval = if is_needed || is_waiting {
            record.terms.retry_pause()
        } else {
            record.terms.heartbeat()
        };
        steps.extend(
            self.election
                .due(record, interval, now)
                .into_iter()
                .map(Step::Send),
        );
    }
}

fn propose(record: &Record, next: Record) -> Step {
    Step::Commit(Change::Propose(record.version(), Arc::new(next)))
}

/// Returns the next revision, with `terms`. If the witness changes, both the old and the new one
/// vote at first.
fn with_terms(record: &Record, terms: &Terms) -> Record {
    let old_witness =
        (terms.witness.uuid != record.terms.witness.uuid).then(|| record.terms.witness.clone());
    Record {
        terms: terms.clone(),
        old_witness,
        ..record.revised()
    }
}

fn lasts(since: Option<Instant>, duration: Duration, now: Instant) -> bool {
    since.is_some_and(|since| now >= since + duration)
}
