//! The simulated clusters, and the events that drive them.

use super::super::{
    Contender, Decision, Held, Reply, Request, Situation, Step, Voter, may_acknowledge, may_serve,
};
use super::faults::{Disk, Fault};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_state::facts::Facts;
use tandem_state::groups::Peer;
use tandem_state::incarnation::Presence;
use tandem_state::lead::{Candidacy, Change, Leads, Mode, Record, Terms, Version};

/// The UUIDs of the clusters. The first two are the candidates.
pub(super) const NAMES: [&str; 4] = ["east", "west", "north", "south"];
/// The name of the group, and the id of its record.
pub(super) const GROUP: &str = "shop";
/// Times are in milliseconds of simulated time, without clock drift.
const LEASE: u64 = 6_000;
const TICK: u64 = 200;

/// The results of a run.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Outcome {
    pub(super) writes: u64,
    pub(super) successions: u64,
}

pub(super) struct Cluster {
    /// The durable state.
    pub(super) leads: Leads,
    pub(super) presence: Presence,
    pub(super) follows: bool,
    /// Whether every write waits for the other candidate.
    pub(super) is_complete: bool,
    /// How many of the acknowledged writes it has.
    pub(super) has: u64,
    /// The in-memory state of the cluster manager, and a term that changes whenever that state is
    /// lost.
    pub(super) voter: Voter,
    pub(super) contender: Contender,
    pub(super) term: u64,
    pub(super) is_busy: bool,
    pub(super) fenced: u64,
    pub(super) compared: Option<Version>,
    /// The lease of a data node, which outlives the cluster manager.
    pub(super) held: Option<Held>,
    /// The term in which it got its present disks.
    pub(super) disks_since: u64,
    pub(super) down_until: u64,
    pub(super) asleep_until: u64,
    /// The rate of its clock, in microseconds per simulated millisecond.
    rate: u64,
}

pub(super) enum Event {
    Tick,
    Arrive {
        from: usize,
        term: u64,
        request: Request,
        sent: Instant,
        deadline: u64,
    },
    Hear {
        term: u64,
        request: Request,
        reply: Option<Reply>,
        sent: Instant,
    },
    /// A step that was begun in this term takes effect, even if the term is over.
    Finish {
        term: u64,
        step: Step,
    },
    Acknowledge,
    Fault(Fault),
}

pub(super) struct World {
    random: Facts,
    origin: Instant,
    pub(super) time: u64,
    events: BTreeMap<(u64, u64), (usize, Event)>,
    posted: u64,
    pub(super) clusters: Vec<Cluster>,
    /// The time until which messages from one cluster to another are dropped or delayed.
    pub(super) cut_until: [[u64; 4]; 4],
    pub(super) slow_until: [[u64; 4]; 4],
    pub(super) loss_percent: u64,
    /// An earlier copy of the disks of one cluster.
    pub(super) copy: Option<Disk>,
    last_writer: usize,
    outcome: Outcome,
}

pub(super) fn terms(witness: usize, mode: Mode) -> Terms {
    Terms {
        mode,
        witness: peer(witness),
        lease: Duration::from_millis(LEASE),
        max_loss: Duration::ZERO,
        rejoin: true,
        roles: None,
        maintenance_until_millis: None,
    }
}

fn peer(cluster: usize) -> Peer {
    Peer {
        uuid: NAMES[cluster].into(),
        name: String::new(),
    }
}

impl World {
    /// Creates a world in which east has just been asked to switch failover on.
    pub(super) fn new(seed: u64) -> Self {
        let mut random = Facts::new(seed.wrapping_mul(0x2545_f491_4f6c_dd1d), 0);
        let mut cluster = |number: usize| Cluster {
            leads: Leads::default(),
            presence: Presence::default(),
            follows: number == 1,
            is_complete: false,
            has: 0,
            voter: Voter::new(random.number()),
            contender: Contender::default(),
            term: 0,
            is_busy: false,
            fenced: 0,
            compared: None,
            held: None,
            disks_since: 0,
            down_until: 0,
            asleep_until: 0,
            rate: [990, 1000, 1010][(random.number() % 3) as usize],
        };
        let clusters = vec![cluster(0), cluster(1), cluster(2), cluster(3)];
        let mut world = World {
            random,
            origin: clock::now(),
            time: 0,
            events: BTreeMap::new(),
            posted: 0,
            clusters,
            cut_until: [[0; 4]; 4],
            slow_until: [[0; 4]; 4],
            loss_percent: 0,
            copy: None,
            last_writer: 0,
            outcome: Outcome::default(),
        };
        (0..NAMES.len()).for_each(|at| world.begin_incarnation(at));
        let record = Arc::new(Record::first(
            GROUP.into(),
            GROUP.into(),
            peer(0),
            peer(1),
            terms(2, Mode::Automatic),
        ));
        for at in 0..2 {
            world.commit(at, &Change::Join(Arc::clone(&record)));
            world.post(at as u64 * TICK / 2, at, Event::Tick);
        }
        world.commit(0, &Change::Want(terms(2, Mode::Automatic)));
        world
    }

    /// Runs with random faults, heals everything, and asserts that the group has a leader again.
    pub(super) fn run_with_faults(mut self) -> Result<Outcome, String> {
        const FAULTS_END: u64 = 40_000;
        self.plan_faults(FAULTS_END);
        self.run_until(FAULTS_END, |_| false)?;
        self.heal();
        let writes = self.outcome.writes;
        if !self.run_until(FAULTS_END + 90_000, |world| {
            world.outcome.writes > writes + 2
        })? {
            return Err(format!(
                "nobody leads after all has healed: {:?}",
                [&self.clusters[0].leads, &self.clusters[1].leads]
            ));
        }
        Ok(self.outcome)
    }

    /// Takes east down permanently, and returns how long it takes until west acknowledges a write.
    pub(super) fn run_with_lost_leader(mut self) -> Result<u64, String> {
        let lost_at = 12_000 + self.below(1_000);
        self.run_until(lost_at, |_| false)?;
        self.clusters[0].down_until = u64::MAX;
        self.run_until(lost_at + 60_000, |world| world.last_writer == 1)?;
        Ok(self.time - lost_at)
    }

    /// Returns whether `is_done` came true before `end`.
    fn run_until(&mut self, end: u64, is_done: impl Fn(&World) -> bool) -> Result<bool, String> {
        while let Some(next) = self.events.first_entry().filter(|next| next.key().0 <= end) {
            let ((time, _), (at, event)) = next.remove_entry();
            self.time = time;
            self.handle(at, event)
                .map_err(|violation| format!("at {time} ms {violation}"))?;
            if is_done(self) {
                return Ok(true);
            }
        }
        self.time = end;
        Ok(false)
    }

    fn handle(&mut self, at: usize, event: Event) -> Result<(), String> {
        let is_down = self.time < self.clusters[at].down_until;
        let asleep_until = self.clusters[at].asleep_until;
        match event {
            Event::Fault(fault) => self.inject(at, fault),
            // What was begun on other disks has no effect on these.
            Event::Finish { term, .. } if term < self.clusters[at].disks_since => {}
            Event::Tick => {
                self.post(TICK, at, Event::Tick);
                if !is_down {
                    self.poll(at);
                    self.replicate(at);
                    return self.begin_write(at);
                }
            }
            Event::Arrive {
                from,
                term,
                request,
                sent,
                deadline,
            } if is_down => {
                self.post(
                    deadline.saturating_sub(self.time),
                    from,
                    Event::Hear {
                        term,
                        request,
                        reply: None,
                        sent,
                    },
                );
            }
            Event::Acknowledge if !is_down => return self.acknowledge(at),
            _ if is_down => {}
            Event::Acknowledge => {}
            event if self.time < asleep_until => self.post(asleep_until - self.time, at, event),
            Event::Arrive {
                from,
                term,
                request,
                sent,
                deadline,
            } => {
                let reply = self.vote(at, from, &request)?;
                let delay = self
                    .delay(at, from)
                    .filter(|delay| self.time + delay <= deadline);
                let hear = Event::Hear {
                    term,
                    request,
                    reply: delay.map(|_| reply),
                    sent,
                };
                self.post(
                    delay.unwrap_or(deadline.saturating_sub(self.time)),
                    from,
                    hear,
                );
            }
            Event::Hear {
                term,
                request,
                reply,
                sent,
            } if term == self.clusters[at].term => {
                let now = self.now(at);
                self.clusters[at]
                    .contender
                    .hear(&request, reply.as_ref(), sent, now);
                self.poll(at);
            }
            Event::Hear { .. } => {}
            Event::Finish { term, step } => self.finish(at, term, step),
        }
        Ok(())
    }

    /// Lets the cluster manager of a candidate act, and gives its data node the lease.
    fn poll(&mut self, at: usize) {
        let now = self.now(at);
        let time = self.time;
        let cluster = &mut self.clusters[at];
        let Some(candidacy) = cluster
            .leads
            .candidacy(NAMES[at], GROUP)
            .filter(|_| time >= cluster.asleep_until)
        else {
            return;
        };
        cluster.voter.observe(candidacy.record(), now);
        cluster.contender.introduce(Some(cluster.presence.clone()));
        let situation = Situation {
            follows: cluster.follows,
            is_fit: true,
            is_complete: cluster.is_complete,
            lag: None,
            is_free: cluster
                .voter
                .is_free_for(candidacy.me, candidacy.record(), now),
            fenced: cluster.fenced,
            is_copy: cluster.contender.is_copy(candidacy),
            hears_other: cluster.voter.has_heard(candidacy.vote, candidacy.other()),
            compared: cluster.compared,
            ..Situation::default()
        };
        if let Ok(epoch) = candidacy.open_epoch() {
            let unasked = candidacy.needs_no_grants().then(|| Held {
                epoch,
                until: now + candidacy.record().terms.lease,
            });
            cluster.held = cluster
                .held
                .max(unasked.or_else(|| cluster.contender.lease(candidacy.record())));
        }
        let term = cluster.term;
        let steps = cluster.contender.poll(candidacy, &situation, now);
        for step in steps {
            match step {
                Step::Send(request) => self.send(at, term, request, now),
                _ if self.clusters[at].is_busy => {}
                step => {
                    self.clusters[at].is_busy = true;
                    let longest = if self.loss_percent > 0 && self.below(8) == 0 {
                        2_000
                    } else {
                        50
                    };
                    let delay = self.below(longest);
                    self.post(delay, at, Event::Finish { term, step });
                }
            }
        }
    }

    fn send(&mut self, from: usize, term: u64, request: Request, sent: Instant) {
        let to = NAMES.iter().position(|name| *name == request.to).unwrap();
        match self.delay(from, to) {
            Some(delay) => self.post(
                delay,
                to,
                Event::Arrive {
                    from,
                    term,
                    request,
                    sent,
                    deadline: self.time + LEASE / 2,
                },
            ),
            None => self.post(
                LEASE / 2,
                from,
                Event::Hear {
                    term,
                    request,
                    reply: None,
                    sent,
                },
            ),
        }
    }

    fn vote(&mut self, at: usize, from: usize, request: &Request) -> Result<Reply, String> {
        let now = self.now(at);
        for _ in 0..8 {
            let cluster = &mut self.clusters[at];
            match cluster.voter.decide(
                cluster.leads.votes.get(GROUP),
                Some(&cluster.presence),
                NAMES[from],
                request,
                now,
                now,
            ) {
                Decision::Reply(reply) => return Ok(reply),
                Decision::Store(change) => self.commit(at, &change),
            }
        }
        Err(format!("{} does not reply to {request:?}", NAMES[at]))
    }

    fn finish(&mut self, at: usize, term: u64, step: Step) {
        let is_level = self.is_followed(at) && self.clusters[1 - at].has >= self.clusters[at].has;
        let level_under = self
            .candidacy(at)
            .filter(|candidacy| is_level && candidacy.is_settled())
            .map(|candidacy| candidacy.record().version());
        let cluster = &mut self.clusters[at];
        cluster.is_busy &= term != cluster.term;
        match step {
            Step::Commit(change) => self.commit(at, &change),
            Step::Compare => cluster.compared = level_under,
            Step::Fence(fence) => cluster.fenced = fence,
            Step::Promote if cluster.follows => {
                (cluster.follows, cluster.is_complete) = (false, false)
            }
            Step::Rejoin if !cluster.follows => {
                (cluster.follows, cluster.is_complete) = (true, false)
            }
            _ => {}
        }
        self.poll(at);
    }

    /// Applies a change as its command would. A rejected change is only stale, not a safety
    /// violation.
    pub(super) fn commit(&mut self, at: usize, change: &Change) {
        let cluster = &mut self.clusters[at];
        let in_sync = cluster
            .leads
            .record(GROUP)
            .map_or(0, |record| record.in_sync.len());
        if !matches!(change, Change::Propose(_, record) if record.in_sync.len() > in_sync && !cluster.is_complete)
        {
            cluster.presence.version +=
                u64::from(cluster.leads.apply(NAMES[at], GROUP, change).is_ok());
        }
    }

    /// Simulates replication: a follower catches up and becomes complete, or a leader stops waiting
    /// for it.
    fn replicate(&mut self, at: usize) {
        let other = 1 - at;
        if self.is_followed(at) && self.below(4) == 0 {
            self.clusters[other].has = self.clusters[other].has.max(self.clusters[at].has);
            self.clusters[at].is_complete = true;
        } else if !self.is_followed(at) && self.below(10) == 0 {
            self.clusters[at].is_complete = false;
        }
    }

    /// Whether the other candidate is following this one right now.
    fn is_followed(&self, at: usize) -> bool {
        let other = 1 - at;
        let time = self.time;
        let is_linked = time >= self.cut_until[at][other]
            && time >= self.cut_until[other][at]
            && time >= self.clusters[other].down_until;
        let counts = self
            .candidacy(at)
            .is_some_and(|candidacy| candidacy.counts(self.clusters[other].presence.mark().id));
        is_linked && counts && self.clusters[other].follows && !self.clusters[at].follows
    }

    fn begin_write(&mut self, at: usize) -> Result<(), String> {
        if self.serves(at) {
            self.require_only_leader(at)?;
            let longest = if self.loss_percent > 0 && self.below(4) == 0 {
                4_000
            } else {
                50
            };
            let wait = self.below(longest);
            self.post(wait, at, Event::Acknowledge);
        }
        Ok(())
    }

    fn acknowledge(&mut self, at: usize) -> Result<(), String> {
        let cluster = &self.clusters[at];
        let is_complete = cluster.is_complete;
        let passes = self.candidacy(at).is_some_and(|candidacy| {
            may_acknowledge(candidacy, cluster.held, self.now(at), is_complete).is_ok()
        });
        if !passes || cluster.follows || (is_complete && !self.is_followed(at)) {
            return Ok(());
        }
        if !self.serves(at) {
            return Err(format!(
                "{} acknowledges a write without the lead",
                NAMES[at]
            ));
        }
        self.require_only_leader(at)?;
        if cluster.has != self.outcome.writes {
            return Err(format!(
                "{} leads with {} of {} acknowledged writes",
                NAMES[at], cluster.has, self.outcome.writes
            ));
        }
        self.outcome.writes += 1;
        self.outcome.successions += u64::from(std::mem::replace(&mut self.last_writer, at) != at);
        self.clusters[at].has = self.outcome.writes;
        if is_complete {
            self.clusters[1 - at].has = self.outcome.writes;
        }
        Ok(())
    }

    fn require_only_leader(&self, at: usize) -> Result<(), String> {
        if self.serves(1 - at) {
            Err(format!(
                "{} takes writes while {} holds the lead",
                NAMES[at],
                NAMES[1 - at]
            ))
        } else {
            Ok(())
        }
    }

    fn serves(&self, at: usize) -> bool {
        self.candidacy(at).is_some_and(|candidacy| {
            may_serve(candidacy, self.clusters[at].held, self.now(at)).is_ok()
        })
    }

    pub(super) fn candidacy(&self, at: usize) -> Option<Candidacy<'_>> {
        self.clusters[at].leads.candidacy(NAMES[at], GROUP)
    }

    fn now(&self, at: usize) -> Instant {
        self.origin + Duration::from_micros(self.time * self.clusters[at].rate)
    }

    /// Returns how long a message takes, or `None` if it is lost.
    fn delay(&mut self, from: usize, to: usize) -> Option<u64> {
        if from == to {
            return Some(1);
        }
        if self.time < self.cut_until[from][to] || self.below(100) < self.loss_percent {
            return None;
        }
        Some(if self.time < self.slow_until[from][to] {
            500 + self.below(3_000)
        } else {
            1 + self.below(60)
        })
    }

    pub(super) fn post(&mut self, after: u64, at: usize, event: Event) {
        self.posted += 1;
        self.events
            .insert((self.time + after, self.posted), (at, event));
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.random.number() % bound
    }
}
