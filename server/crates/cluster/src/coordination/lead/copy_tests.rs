//! Tests of what a voter makes of restarts, clones and old copies, in specific orders of messages.

use super::renewal::Renewals;
use super::{Ask, Caller, Clones, Decision, Objection, Remarks, Reply, Request, Voter};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_state::groups::Peer;
use tandem_state::incarnation::Presence;
use tandem_state::lead::{Change, Leads, Mode, Named, Record, Terms};

/// A running incarnation of a candidate.
#[derive(Clone)]
struct Running {
    uuid: &'static str,
    caller: Caller,
}

impl Running {
    fn first(uuid: &'static str) -> Self {
        Self {
            uuid,
            caller: Caller {
                presence: Presence::default(),
                nonce: None,
                voter: None,
                stands_as_in_sync: true,
                ..Caller::default()
            },
        }
        .started_as(1)
    }

    /// Returns the incarnation that starts from the disks as they are now.
    fn started_as(&self, id: u64) -> Self {
        let mut presence = Presence {
            address: format!("at-{id}"),
            ..self.caller.presence.clone()
        };
        Arc::make_mut(&mut presence.incarnations).begin(id, presence.version);
        Self {
            uuid: self.uuid,
            caller: Caller {
                presence,
                nonce: None,
                voter: None,
                stands_as_in_sync: true,
                ..Caller::default()
            },
        }
    }
}

struct Witness {
    leads: Leads,
    voter: Voter,
    own: Presence,
    record: Arc<Record>,
    now: Instant,
}

impl Witness {
    /// East leads with a lease of 6 s, and the first incarnation of west is in sync.
    fn new() -> Self {
        let peer = |uuid: &str| Peer {
            uuid: uuid.into(),
            name: uuid.into(),
        };
        let lease = Duration::from_secs(6);
        let terms = Terms {
            mode: Mode::Automatic,
            witness: peer("w"),
            lease,
            max_loss: Duration::ZERO,
            rejoin: true,
            roles: None,
            maintenance_until_millis: None,
        };
        let mut record = Record {
            terms: terms.clone(),
            ..Record::first(
                "id".into(),
                "shop".into(),
                peer("east"),
                peer("west"),
                terms,
            )
        };
        record.in_sync.insert("west".into());
        record.incarnations.insert(
            "west".into(),
            Named {
                mark: Running::first("west").caller.presence.mark(),
                is_unproven: false,
            },
        );
        let own = Running::first("w").caller.presence;
        Self {
            leads: Leads::default(),
            voter: Voter::new(7),
            own,
            record: Arc::new(record),
            now: clock::now(),
        }
    }

    /// Takes one pre-vote, a second after the last.
    fn hear(&mut self, from: &mut Running) -> Reply {
        self.now += Duration::from_secs(1);
        let caller = Some(Box::new(from.caller.clone()));
        let request = Request {
            to: "w".into(),
            record: Arc::clone(&self.record),
            ask: Ask::PreVote,
            caller,
        };
        loop {
            match self.voter.decide(
                self.leads.votes.get("id"),
                Some(&self.own),
                from.uuid,
                &request,
                self.now,
                self.now,
            ) {
                Decision::Store(change) => self.leads.apply("w", "id", &change).unwrap(),
                Decision::Reply(reply) => {
                    (from.caller.nonce, from.caller.voter) =
                        (Some(reply.remarks.nonce), reply.remarks.mark);
                    return reply;
                }
            }
        }
    }

    /// Takes pre-votes for more than a lease, from each in turn. Returns the last objection to
    /// each.
    fn hear_long<const N: usize>(&mut self, mut all: [&mut Running; N]) -> [Option<Objection>; N] {
        let mut round = || all.each_mut().map(|from| self.hear(from).remarks.objection);
        for _ in 0..7 {
            round();
        }
        round()
    }

    fn clones(&self) -> Vec<Clones> {
        Clones::known_to(&self.leads.votes["id"])
    }
}

#[test]
fn a_restart_is_no_clone_even_if_a_request_of_its_predecessor_arrives_late() {
    let mut witness = Witness::new();
    let mut before = Running::first("west");
    witness.hear_long([&mut before]);
    let mut after = before.started_as(2);
    assert_eq!(witness.hear_long([&mut after]), [None]);
    witness.now += Duration::from_secs(60);
    assert_eq!(
        witness.hear(&mut before.clone()).remarks.objection,
        Some(Objection::Waiting)
    );
    assert!(witness.hear(&mut after).is_granted && witness.clones().is_empty());
}

#[test]
fn a_follower_from_before_what_the_voter_has_heard_is_not_in_sync() {
    let mut witness = Witness::new();
    let mut real = Running::first("west");
    witness.hear_long([&mut real]);
    real.caller.presence.version += 1;
    witness.hear(&mut real);
    let mut copy = real.started_as(2);
    real.caller.presence.version += 1;
    witness.hear(&mut real);
    // The witness is killed, and starts again.
    witness.voter = Voter::new(99);
    assert_eq!(witness.hear_long([&mut copy]), [Some(Objection::Behind)]);
    assert_eq!(
        witness.hear_long([&mut copy.started_as(3)]),
        [Some(Objection::Behind)],
        "a restart does not help"
    );
}

#[test]
fn neither_of_two_running_followers_gets_a_vote_until_one_is_kept() {
    let mut witness = Witness::new();
    let mut real = Running::first("west");
    witness.hear_long([&mut real]);
    let mut clone = real.started_as(2);
    assert_eq!(
        witness.hear_long([&mut real, &mut clone]),
        [Some(Objection::Cloned), Some(Objection::Barred)]
    );
    assert_eq!(
        witness.clones(),
        [Clones {
            cluster: "west".into(),
            heard: "at-1".into(),
            barred: "at-2".into()
        }]
    );

    witness.voter = Voter::new(99);
    let mut real = real.started_as(3);
    let mut clone = clone.started_as(4);
    assert_eq!(
        witness.hear_long([&mut clone, &mut real]),
        [Some(Objection::Barred), Some(Objection::Cloned)],
        "all have restarted"
    );
    Arc::make_mut(&mut real.caller.presence.incarnations).kept_millis = 5;
    assert_eq!(
        witness.hear_long([&mut real, &mut clone]),
        [None, Some(Objection::Barred)]
    );
    assert!(witness.hear(&mut real).is_granted && witness.clones().is_empty());
}

#[test]
fn a_clone_that_is_kept_bars_its_original_and_is_not_in_sync_yet() {
    let mut witness = Witness::new();
    let mut real = Running::first("west");
    witness.hear_long([&mut real]);
    let mut clone = real.started_as(2);
    witness.hear_long([&mut real, &mut clone]);
    Arc::make_mut(&mut clone.caller.presence.incarnations).kept_millis = 5;
    assert_eq!(
        witness.hear_long([&mut clone, &mut real]),
        [Some(Objection::Behind), Some(Objection::Barred)]
    );
}

#[test]
fn a_witness_that_a_contender_has_known_further_along_votes_only_once_it_has_heard_both() {
    let mut witness = Witness::new();
    let mut east = Running::first("east");
    let mut west = Running::first("west");
    let copy = Running::first("w").started_as(2).caller.presence;
    witness.own.version += 1;
    witness.hear_long([&mut east, &mut west]);
    (witness.own, witness.voter) = (copy, Voter::new(99));
    assert_eq!(witness.hear_long([&mut west]), [Some(Objection::Unsure)]);
    assert_eq!(witness.hear_long([&mut east, &mut west]), [None, None]);
}

#[test]
fn a_leader_that_one_voter_bars_has_no_lease_until_it_is_kept() {
    let record = Witness::new().record;
    let now = clock::now();
    let mut east = Running::first("east");
    let mut renewals = Renewals::default();
    let reply = |objection: Option<Objection>| {
        let remarks = Remarks {
            objection,
            ..Remarks::default()
        };
        Reply {
            is_granted: objection.is_none(),
            ticket: 0,
            epoch: 1,
            newer: None,
            remarks,
        }
    };
    assert_eq!(renewals.due(&record, now).len(), 3);
    let mut leads_after = |from: &Running, to: &str, reply: Option<Reply>| {
        let caller = Some(Box::new(from.caller.clone()));
        let request = Request {
            to: to.into(),
            record: Arc::clone(&record),
            ask: Ask::Renew(0),
            caller,
        };
        renewals.hear(&request, reply.as_ref(), now, now);
        assert_eq!(
            renewals.have_stored(&record),
            renewals.lease(&record).is_some()
        );
        renewals.have_stored(&record)
    };
    assert!(!leads_after(&east, "east", Some(reply(None))));
    assert!(leads_after(&east, "west", Some(reply(None))));
    assert!(!leads_after(
        &east,
        "w",
        Some(reply(Some(Objection::Barred)))
    ));
    assert!(!leads_after(&east, "w", None), "silence lifts no bar");
    Arc::make_mut(&mut east.caller.presence.incarnations).kept_millis = 5;
    assert!(leads_after(&east, "w", None));
}

#[test]
fn a_witness_that_is_upgraded_last_learns_the_incarnations_of_the_record_that_it_has() {
    let mut witness = Witness::new();
    let mut west = Running::first("west");
    let stripped = Record {
        incarnations: BTreeMap::new(),
        ..Record::clone(&witness.record)
    };
    witness
        .leads
        .apply("w", "id", &Change::Learn(Arc::new(stripped)))
        .unwrap();
    witness.hear(&mut west);
    assert_eq!(witness.leads.votes["id"].record, witness.record);
}

#[test]
fn a_record_that_has_lost_its_incarnations_on_the_way_keeps_the_known_ones_until_the_holder_is_heard()
 {
    let mut witness = Witness::new();
    let mut east = Running::first("east");
    let mut west = Running::first("west");
    witness.hear(&mut west);
    let mut next = Record {
        incarnations: BTreeMap::new(),
        ..witness.record.revised()
    };
    witness
        .leads
        .apply("w", "id", &Change::Learn(Arc::new(next.clone())))
        .unwrap();
    let stored = Arc::clone(&witness.leads.votes["id"].record);
    assert_eq!(
        (stored.version(), &stored.incarnations),
        (next.version(), &witness.record.incarnations)
    );

    next.incarnations.insert(
        "west".into(),
        Named {
            mark: west.started_as(2).caller.presence.mark(),
            is_unproven: false,
        },
    );
    witness.record = Arc::new(next);
    witness.hear(&mut west);
    assert_eq!(witness.leads.votes["id"].record, stored);
    witness.hear(&mut east);
    assert_eq!(witness.leads.votes["id"].record, witness.record);
}

#[test]
fn a_voter_does_not_store_the_version_of_a_follower_that_has_only_stored_those_of_others() {
    let mut witness = Witness::new();
    let mut west = Running::first("west");
    let stored = |witness: &Witness| {
        witness.leads.votes["id"].acquaintance.contenders["west"]
            .presence
            .version
    };
    witness.hear(&mut west);
    (west.caller.presence.version, west.caller.presence.notes) = (1, 1);
    witness.hear_long([&mut west]);
    assert_eq!(stored(&witness), 0);
    west.caller.presence.version = 2;
    witness.hear(&mut west);
    assert_eq!(stored(&witness), 2);
}
