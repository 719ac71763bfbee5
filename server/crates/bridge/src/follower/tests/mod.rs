//! Runs rounds against a model leader, from seeds. Each planted bug of the rounds must be found by
//! them.

mod model;

use super::cursor::Cursor;
use super::limits::Limits;
use super::round::{Occasion, Rounds, Sweeping};
use super::sides::Leader as _;
use crate::retries::FOLLOWER;
use futures::FutureExt as _;
use model::{Model, World};
use std::cell::RefCell;
use tandem_common::Result;
use tandem_common::planted::{self, Bug};
use tandem_following::shard_loop::OnError;

const LOW_LIMITS: Limits = Limits {
    window: 24,
    ranges_max: 4,
    page_first: 4,
    page_growth: 2,
    page_max: 16,
    buckets_max: 16,
};
const SEEDS: u64 = 60;
/// The search for a planted bug ends with the first seed that finds it.
const PLANTED_SEEDS: u64 = 300;
const BUSY_ROUNDS: usize = 40;
const CALM_ROUNDS: usize = 300;

struct Run {
    model: Model,
    rounds: Rounds,
    has_more: bool,
}

impl Run {
    fn new(seed: u64) -> Self {
        let model = Model(RefCell::new(World::new(seed)));
        Self {
            rounds: resumed(&model),
            model,
            has_more: false,
        }
    }

    fn below(&self, bound: u64) -> u64 {
        self.model.0.borrow_mut().below(bound)
    }

    /// Runs a round. Only a fatal error is returned.
    fn round(&mut self, occasion: Occasion, sweeping: Sweeping) -> Result<()> {
        let occasion = if self.has_more && occasion == Occasion::Tick {
            Occasion::Sequel
        } else {
            occasion
        };
        let shared = if occasion == Occasion::Tick {
            self.model.poll().now_or_never().unwrap().ok()
        } else {
            None
        };
        let outcome = self
            .rounds
            .run((&self.model, &self.model), shared, (occasion, sweeping))
            .now_or_never()
            .unwrap();
        self.has_more = outcome.as_ref().is_ok_and(|outcome| outcome.has_more);
        self.model
            .0
            .borrow_mut()
            .check_through(self.rounds.checkpoint());
        outcome
            .err()
            .filter(|error| FOLLOWER.on_error(error) == OnError::Pause)
            .map_or(Ok(()), Err)
    }

    /// Follows under writes, faults, pauses and crashes.
    fn while_busy(&mut self) -> Result<()> {
        for _ in 0..BUSY_ROUNDS {
            match self.below(20) {
                0 => self.rounds = resumed(&self.model),
                1 => (0..40).for_each(|_| self.model.0.borrow_mut().work()),
                _ => {}
            }
            let occasion = if self.below(10) == 0 {
                Occasion::Drain
            } else {
                Occasion::Tick
            };
            self.round(
                occasion,
                if self.below(4) == 0 {
                    Sweeping::Deferred
                } else {
                    Sweeping::Allowed
                },
            )?;
        }
        let mut world = self.model.0.borrow_mut();
        world.is_calm = true;
        world.settle();
        Ok(())
    }

    /// Follows until the checkpoint is the leader's end.
    fn catch_up(&mut self) -> Result<()> {
        let occasion = if self.below(2) == 0 {
            Occasion::Drain
        } else {
            Occasion::Tick
        };
        let end = self.model.0.borrow().max_seq_no();
        for _ in 0..CALM_ROUNDS {
            self.round(occasion, Sweeping::Allowed)?;
            if self.rounds.checkpoint() == end {
                return Ok(());
            }
        }
        self.model
            .0
            .borrow_mut()
            .broken
            .get_or_insert_with(|| "it does not catch up".to_owned());
        Ok(())
    }
}

fn resumed(model: &Model) -> Rounds {
    Rounds::new(
        "0".to_owned(),
        Cursor::resume(
            model
                .0
                .borrow()
                .store
                .values()
                .map(|hit| hit.seq_no)
                .collect(),
            LOW_LIMITS,
        ),
    )
}

/// Returns what went wrong under a seed.
fn fault(seed: u64) -> Option<String> {
    let mut run = Run::new(seed);
    let paused = run
        .while_busy()
        .and_then(|()| run.catch_up())
        .err()
        .map(|error| format!("it pauses: {error}"));
    let broken = run.model.0.borrow_mut().broken.take();
    if let Some(fault) = broken.or(paused) {
        return Some(fault);
    }
    run.model.0.borrow_mut().restore();
    run.round(Occasion::Tick, Sweeping::Allowed)
        .is_ok()
        .then(|| "it goes on after a restore".to_owned())
}

#[test]
fn a_follower_keeps_its_promises_and_ends_equal_to_its_leader() {
    for seed in 0..SEEDS {
        assert_eq!(fault(seed), None, "seed {seed}");
    }
}

#[test]
fn an_idle_shard_needs_nothing_but_the_shared_poll() {
    let mut run = Run::new(1);
    run.while_busy().and_then(|()| run.catch_up()).unwrap();
    (0..3).for_each(|_| run.round(Occasion::Tick, Sweeping::Allowed).unwrap());
    let before = run.model.0.borrow().requests;
    (0..10).for_each(|_| run.round(Occasion::Tick, Sweeping::Allowed).unwrap());
    assert_eq!(run.model.0.borrow().requests - before, 10);
}

#[test]
fn a_poll_without_a_commit_is_no_evidence_of_a_restore() {
    let mut run = Run::new(1);
    run.while_busy().and_then(|()| run.catch_up()).unwrap();
    run.model.0.borrow_mut().hides_commit = true;
    assert_eq!(
        run.round(Occasion::Tick, Sweeping::Allowed)
            .err()
            .map(|error| error.to_string()),
        None,
        "the follower is paused"
    );
    run.model.0.borrow_mut().hides_commit = false;
    run.catch_up().unwrap();
}

/// `SourceRewritten` is found by the test of the parser, `VersionCompared` by the process tests.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "a release has no planted bugs")]
fn each_planted_bug_is_found() {
    let bugs = [
        Bug::GapsForgotten,
        Bug::SealedWithoutRefresh,
        Bug::AppliedAboveLeaderCheckpoint,
        Bug::LeaderTermNotChecked,
        Bug::DeleteNotConfirmed,
        Bug::EmptyAnswerTrusted,
        Bug::ReplicaRead,
        Bug::HistoryNotChecked,
        Bug::BootstrapPagedBySeqNo,
        Bug::SealedBeforeDurable,
        Bug::PromotedBeforeSweep,
    ];
    let unfound: Vec<Bug> = bugs
        .into_iter()
        .filter(|bug| {
            planted::with(*bug, || {
                (0..PLANTED_SEEDS).all(|seed| fault(seed).is_none())
            })
        })
        .collect();
    assert_eq!(unfound, []);
}
