//! Runs the voting protocol. Each round begins with empty memory, as under a new cluster manager.

use super::world::{GROUP, NOW_MILLIS, PAIR, Site, WITNESS, World, identity, other};
use crate::election::situation::from_state;
use crate::observe::readiness::LAG_MAX;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::lead::{
    Ask, Contender, Decision, Held, Reply, Request, Situation, Step, Voter,
};
use tandem_common::env::clock::{self, Instant};
use tandem_state::command::Command;
use tandem_state::command::lead::LeadCommand;
use tandem_state::lead::{Change, Mode, Phase, Record, Terms};

const RECORD: &str = "record";
/// Longer than a round, so that a lease ends only between two.
const LEASE: Duration = Duration::from_secs(60);
/// Enough for a pre-vote, a vote and its commit.
const POLLS: u32 = 5;

impl World {
    pub(super) fn enable_failover(&mut self) {
        let is_synchronous = self.group(1).unwrap().options.synchronous;
        let terms = Terms {
            mode: Mode::Automatic,
            witness: identity(WITNESS),
            lease: LEASE,
            max_loss: if is_synchronous {
                Duration::ZERO
            } else {
                LAG_MAX
            },
            rejoin: true,
            roles: None,
            maintenance_until_millis: None,
        };
        let record = Arc::new(Record::first(
            RECORD.into(),
            GROUP.into(),
            identity(0),
            identity(1),
            terms.clone(),
        ));
        for site in PAIR {
            self.change_lead(site, Change::Join(Arc::clone(&record)))
                .unwrap();
        }
        self.change_lead(0, Change::Want(terms)).unwrap();
        while self.vote(0).is_some() {}
    }

    pub(super) fn change_lead(&mut self, site: Site, change: Change) -> Option<()> {
        self.commit(
            site,
            &Command::Lead(Box::new(LeadCommand {
                id: RECORD.into(),
                change,
                witness_alias: None,
            })),
        )
        .ok()
    }

    pub(super) fn record(&self, site: Site) -> Option<&Arc<Record>> {
        Some(&self.sites[site].leads.votes.get(RECORD)?.record)
    }

    pub(super) fn held_lease(&self, site: Site) -> Option<Held> {
        self.leases[site].map(|epoch| Held {
            epoch,
            until: clock::now() + LEASE,
        })
    }

    /// Runs the candidate of `site` until it has committed one change. A lease that it cannot renew
    /// expires.
    pub(super) fn vote(&mut self, site: Site) -> Option<()> {
        let before = (
            self.sites.each_ref().map(|state| state.version),
            self.leases,
        );
        let candidacy = self.sites[site].candidacy(GROUP)?;
        if candidacy.is_holder()
            && candidacy.is_settled()
            && candidacy.record().phase == Phase::TakenByHand
            && self.followed_group(site).is_some()
        {
            return self.promote(site, None);
        }
        let began = clock::now();
        let mut voters = [Voter::new(0), Voter::new(0), Voter::new(0)];
        for (position, voter) in voters.iter_mut().enumerate() {
            self.record(position)
                .inspect(|record| voter.observe(record, began));
        }
        // The voters stay bound for as long as the other cluster has a lease.
        let mut now = if self.leases[other(site)].is_some() {
            began
        } else {
            began + LEASE * 2
        };
        let mut candidate = Contender::default();
        let mut state = self.sites[site].clone();
        let situation = from_state(
            &state,
            GROUP,
            NOW_MILLIS,
            Situation {
                fenced: u64::MAX,
                lag: Some(Duration::ZERO),
                ..Situation::default()
            },
        );
        'round: for _ in 0..POLLS {
            now += Duration::from_secs(1);
            state.leads = Arc::clone(&self.sites[site].leads);
            let Some(candidacy) = state.candidacy(GROUP) else {
                break;
            };
            let is_free = voters[site].is_free_for(candidacy.me, candidacy.record(), now);
            for step in candidate.poll(
                candidacy,
                &Situation {
                    is_free,
                    ..situation
                },
                now,
            ) {
                let change = match step {
                    Step::Send(request) => {
                        let reply = self.ask_voter(site, &mut voters, &request, now);
                        candidate.hear(&request, reply.as_ref(), now, now);
                        None
                    }
                    Step::Commit(change) => self.change_lead(site, change),
                    Step::Promote => self.fail_over(site),
                    Step::Rejoin => self.rejoin(site),
                    Step::Fence(_) | Step::Compare => None,
                };
                if change.is_some() {
                    break 'round;
                }
            }
        }
        let is_unchanged = self.sites[site].version == before.0[site];
        self.leases[site] = self.sites[site]
            .candidacy(GROUP)
            .filter(|candidacy| candidacy.is_holder())
            .and_then(|candidacy| {
                let granted = candidate.lease(candidacy.record()).map(|lease| lease.epoch);
                // A round that has ended early has reached a quorum, or had no need to.
                if is_unchanged && !candidacy.needs_no_grants() {
                    granted
                } else {
                    Some(candidacy.record().epoch)
                }
            });
        ((
            self.sites.each_ref().map(|state| state.version),
            self.leases,
        ) != before)
            .then_some(())
    }

    fn ask_voter(
        &mut self,
        from: Site,
        voters: &mut [Voter; 3],
        request: &Request,
        now: Instant,
    ) -> Option<Reply> {
        let to = self
            .sites
            .iter()
            .position(|state| state.cluster_uuid == request.to)
            .filter(|to| self.reaches(from, *to))?;
        // A voter would remember that it has just elected the other cluster.
        let rival = self.record(other(from)).filter(|record| {
            record.phase != Phase::Released && record.epoch > request.record.epoch
        });
        if matches!(request.ask, Ask::Vote(_))
            && rival.is_some()
            && self.leases[other(from)].is_some()
        {
            return None;
        }
        loop {
            match voters[to].decide(
                self.sites[to].leads.votes.get(RECORD),
                None,
                &self.sites[from].cluster_uuid,
                request,
                now,
                now,
            ) {
                Decision::Store(change) => self.change_lead(to, change)?,
                Decision::Reply(reply) => return Some(reply),
            }
        }
    }

    fn fail_over(&mut self, site: Site) -> Option<()> {
        let may_lose = self.is_forced || !self.record(site)?.terms.max_loss.is_zero();
        if !may_lose && !self.missing_writes(site).is_empty() {
            self.failure = Some("an automatic failover loses an acknowledged write".into());
        }
        self.promote(site, None)
    }
}
