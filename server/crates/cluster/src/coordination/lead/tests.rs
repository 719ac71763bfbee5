//! Tests of specific message orders, and of decisions that the simulation does not reach.

use super::{Ask, Contender, Decision, Remarks, Reply, Request, Situation, Standing, Step, Voter};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_state::groups::Peer;
use tandem_state::lead::{Change, Leads, Mode, Phase, Record, Terms, VOTES_MAX};

fn peer(uuid: &str) -> Peer {
    Peer {
        uuid: uuid.into(),
        name: uuid.into(),
    }
}

/// East leads with a lease of 16 s, which binds a voter for 17 s.
fn record() -> Record {
    let lease = Duration::from_secs(16);
    let terms = Terms {
        mode: Mode::Automatic,
        witness: peer("w"),
        lease,
        max_loss: Duration::ZERO,
        rejoin: true,
        roles: None,
        maintenance_until_millis: None,
    };
    Record {
        terms: terms.clone(),
        ..Record::first(
            "id".into(),
            "shop".into(),
            peer("east"),
            peer("west"),
            terms,
        )
    }
}

fn request(record: &Record, ask: Ask) -> Request {
    Request {
        to: "w".into(),
        record: Arc::new(record.clone()),
        ask,
        caller: None,
    }
}

struct Witness {
    leads: Leads,
    voter: Voter,
    origin: Instant,
}

impl Witness {
    /// Its first ticket is 7.
    fn new() -> Self {
        Self {
            leads: Leads::default(),
            voter: Voter::new(7),
            origin: clock::now(),
        }
    }

    fn ask(&mut self, second: u64, caller: &str, record: &Record, ask: Ask) -> Reply {
        let now = self.origin + Duration::from_secs(second);
        loop {
            match self.voter.decide(
                self.leads.votes.get("id"),
                None,
                caller,
                &request(record, ask),
                now,
                now,
            ) {
                Decision::Reply(reply) => return reply,
                Decision::Store(change) => self.leads.apply("w", "id", &change).unwrap(),
            }
        }
    }
}

#[test]
fn a_holder_that_receives_no_replies_does_not_block_the_voter() {
    let mut witness = Witness::new();
    let record = record();
    assert!(witness.ask(0, "east", &record, Ask::Renew(7)).is_granted);
    assert!(!witness.ask(10, "east", &record, Ask::Renew(7)).is_granted);
    assert!(!witness.ask(16, "west", &record, Ask::Vote(2)).is_granted);
    assert!(witness.ask(17, "west", &record, Ask::Vote(2)).is_granted);
    assert!(!witness.ask(17, "east", &record, Ask::Renew(8)).is_granted);
}

#[test]
fn a_new_cluster_manager_waits_a_whole_lease_unless_the_lead_is_released() {
    let mut witness = Witness::new();
    let record = record();
    witness.ask(0, "east", &record, Ask::Renew(7));
    witness.voter = Voter::new(9);
    assert!(!witness.ask(100, "west", &record, Ask::PreVote).is_granted);
    assert!(!witness.ask(116, "west", &record, Ask::Vote(2)).is_granted);
    assert!(
        witness
            .ask(
                116,
                "west",
                &Record {
                    phase: Phase::Released,
                    ..record.revised()
                },
                Ask::Vote(2)
            )
            .is_granted
    );
}

#[test]
fn an_old_record_neither_replaces_a_newer_one_nor_wins_a_vote() {
    let longer = Record {
        in_sync: ["east".to_owned(), "west".to_owned()].into(),
        ..record()
    };
    let mut witness = Witness::new();
    let shorter = record().revised();
    witness.ask(0, "east", &shorter, Ask::Renew(7));
    assert!(!witness.ask(1, "east", &longer, Ask::Renew(8)).is_granted);
    let reply = witness.ask(100, "west", &longer, Ask::Vote(2));
    assert_eq!(
        (reply.is_granted, reply.newer.as_deref()),
        (false, Some(&shorter))
    );
}

#[test]
fn a_voter_answers_only_the_contenders_of_the_record_that_it_has_stored() {
    let mut witness = Witness::new();
    let record = record();
    witness.ask(0, "east", &record, Ask::PreVote);
    let check = |me: &str, caller: &str, record: &Record| {
        Voter::check(
            me,
            witness.leads.votes.get("id"),
            caller,
            &request(record, Ask::PreVote),
        )
        .map_err(|error| error.status())
    };
    assert_eq!(check("w", "west", &record), Ok(()));
    assert_eq!(check("w", "north", &record), Err(403));
    assert_eq!(
        check(
            "w",
            "north",
            &Record {
                contenders: [peer("east"), peer("north")],
                ..record.revised()
            }
        ),
        Err(403)
    );
    assert_eq!(check("wiped", "west", &record), Err(400));
    assert_eq!(
        check(
            "w",
            "west",
            &Record {
                epoch: u64::MAX,
                ..record.clone()
            }
        ),
        Err(400)
    );
    assert_eq!(
        check(
            "w",
            "west",
            &Record {
                terms: Terms {
                    lease: Duration::MAX,
                    ..record.terms.clone()
                },
                ..record
            }
        ),
        Err(400)
    );
}

#[test]
fn while_the_witness_changes_one_contender_needs_both_witnesses() {
    let joint = Record {
        old_witness: Some(peer("old")),
        ..record()
    };
    let is_quorum = |voters: &[&str]| joint.is_quorum(&|voter| voters.contains(&voter));
    assert!(is_quorum(&["east", "west"]) && is_quorum(&["west", "old", "w"]));
    assert!(
        !is_quorum(&["east", "w"]) && !is_quorum(&["east", "old"]) && !is_quorum(&["old", "w"])
    );
}

#[test]
fn a_follower_that_is_not_in_sync_stands_only_within_max_loss_or_by_hand() {
    let standing = |max_loss: u64, lag: Option<u64>, claim: Change| {
        let mut leads = Leads::default();
        let mut record = record();
        record.terms.max_loss = Duration::from_secs(max_loss);
        leads
            .apply("west", "id", &Change::Join(Arc::new(record)))
            .unwrap();
        leads.apply("west", "id", &claim).unwrap();
        let situation = Situation {
            follows: true,
            is_fit: true,
            lag: lag.map(Duration::from_secs),
            ..Situation::default()
        };
        Standing::of(leads.candidacy("west", "shop").unwrap(), &situation)
    };
    assert_eq!(
        standing(0, Some(0), Change::Claim(false)),
        Standing::OutOfSync
    );
    assert_eq!(
        standing(30, Some(30), Change::Claim(false)),
        Standing::WithinMaxLoss
    );
    assert_eq!(
        standing(30, Some(31), Change::Claim(false)),
        Standing::OutOfSync
    );
    assert_eq!(
        standing(30, None, Change::Claim(false)),
        Standing::OutOfSync
    );
    assert_eq!(standing(0, None, Change::Claim(true)), Standing::ByHand);
}

#[test]
fn a_holder_that_has_voted_in_a_higher_epoch_proposes_no_revision() {
    let mut leads = Leads::default();
    let mut contender = Contender::default();
    let now = clock::now();
    leads
        .apply("east", "id", &Change::Join(Arc::new(record())))
        .unwrap();
    // The follower is complete, so the holder has a revision to propose once its record is granted.
    let situation = Situation {
        is_fit: true,
        is_complete: true,
        ..Situation::default()
    };
    for step in contender.poll(leads.candidacy("east", "shop").unwrap(), &situation, now) {
        if let Step::Send(request) = step {
            contender.hear(
                &request,
                Some(&Reply {
                    is_granted: true,
                    ticket: 1,
                    epoch: 1,
                    newer: None,
                    remarks: Remarks::default(),
                }),
                now,
                now,
            );
        }
    }
    let mut commits = |leads: &Leads| {
        contender
            .poll(leads.candidacy("east", "shop").unwrap(), &situation, now)
            .iter()
            .any(|step| matches!(step, Step::Commit(_)))
    };
    assert!(commits(&leads));
    leads
        .apply("east", "id", &Change::Promise(2, "east".into()))
        .unwrap();
    assert!(!commits(&leads));
}

#[test]
fn a_full_witness_makes_room_only_by_dropping_a_failover_that_is_off() {
    let mut leads = Leads::default();
    let mut learn = |number: usize, revision: u64, mode: Mode| {
        let mut record = Record {
            id: number.to_string(),
            revision,
            ..record()
        };
        record.terms.mode = mode;
        leads
            .apply("w", &number.to_string(), &Change::Learn(Arc::new(record)))
            .is_ok()
    };
    assert!((0..VOTES_MAX).all(|number| learn(number, 0, Mode::Automatic)));
    assert!(!learn(VOTES_MAX, 0, Mode::Automatic));
    assert!(learn(5, 1, Mode::Off) && learn(VOTES_MAX, 0, Mode::Automatic));
    assert!(leads.votes.len() == VOTES_MAX && !leads.votes.contains_key("5"));
}

/// Returns the steps of a candidate over a minute in which the standby is in sync and every voter
/// grants every request.
fn steps_with_willing_voters(me: &str, claim: &Change, situation: &Situation) -> Vec<Step> {
    let record = Record {
        in_sync: ["east".to_owned(), "west".to_owned()].into(),
        ..record()
    };
    let mut leads = Leads::default();
    leads
        .apply(me, "id", &Change::Join(Arc::new(record)))
        .unwrap();
    leads.apply(me, "id", claim).unwrap();
    let granted = Reply {
        is_granted: true,
        ticket: 1,
        epoch: 1,
        newer: None,
        remarks: Remarks::default(),
    };
    let origin = clock::now();
    let mut contender = Contender::default();
    let mut steps = Vec::new();
    for second in 0..60 {
        let now = origin + Duration::from_secs(second);
        for step in contender.poll(leads.candidacy(me, "shop").unwrap(), situation, now) {
            if let Step::Send(request) = &step {
                contender.hear(request, Some(&granted), now, now);
            }
            steps.push(step);
        }
    }
    steps
}

#[test]
fn during_maintenance_a_standby_stands_only_by_hand() {
    for (is_in_maintenance, is_claimed, stands) in [
        (false, false, true),
        (true, false, false),
        (true, true, true),
    ] {
        let situation = Situation {
            follows: true,
            is_fit: true,
            is_free: true,
            is_in_maintenance,
            ..Situation::default()
        };
        let steps = steps_with_willing_voters("west", &Change::Claim(is_claimed), &situation);
        assert_eq!(
            steps.iter().any(|step| matches!(
                step,
                Step::Send(Request {
                    ask: Ask::Vote(_),
                    ..
                })
            )),
            stands,
            "{situation:?}"
        );
    }
}

#[test]
fn a_standby_waits_for_a_leader_that_restarts_its_cluster_manager() {
    let situation = Situation {
        follows: true,
        is_fit: true,
        is_free: true,
        is_leader_busy: true,
        ..Situation::default()
    };
    let steps = steps_with_willing_voters("west", &Change::Claim(false), &situation);
    assert!(!steps.iter().any(|step| matches!(
        step,
        Step::Send(Request {
            ask: Ask::Vote(_),
            ..
        })
    )));
}

#[test]
fn a_faulty_leader_keeps_renewing_during_maintenance_and_without_an_in_sync_standby() {
    let renewals = |situation: Situation| {
        let steps = steps_with_willing_voters("east", &Change::Claim(false), &situation);
        steps
            .iter()
            .filter(|step| {
                matches!(
                    step,
                    Step::Send(Request {
                        ask: Ask::Renew(_),
                        ..
                    })
                )
            })
            .count()
    };
    let healthy = Situation {
        is_complete: true,
        standby_fitness: Some(super::StandbyFitness::Fit),
        ..Situation::default()
    };
    let faulty = Situation {
        fault: Some(super::Fault::ShardLost),
        ..healthy
    };
    assert!(renewals(faulty) < renewals(healthy));
    assert_eq!(
        renewals(Situation {
            is_in_maintenance: true,
            ..faulty
        }),
        renewals(healthy)
    );
    assert_eq!(
        renewals(Situation {
            is_complete: false,
            ..faulty
        }),
        renewals(healthy)
    );
}
