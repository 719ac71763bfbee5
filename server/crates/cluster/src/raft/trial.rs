//! Tries a batch before it is proposed. A committed command that panics stops every node, and again
//! after each restart.
//!
//! The cluster manager applies the batch to a copy of the state machine, after the batches that are
//! in flight. Those are replayed whenever the state machine has moved or one of them has ended. One
//! that was applied meanwhile changes nothing, because its ids are known.

use super::Batch;
use super::state_machine::Applied;
use std::sync::{Arc, Weak};
use tandem_common::blocking::{self, Lane};
use tandem_common::{Error, Result, log};
use tokio::sync::{Mutex, watch};

type Apply = fn(&mut Applied, Batch);

/// Tries the batches of this node, one at a time.
pub(super) struct Trials {
    applied: watch::Receiver<Arc<Applied>>,
    latest: Mutex<Latest>,
}

/// What the latest trial has assumed.
#[derive(Default)]
struct Latest {
    applied: Weak<Applied>,
    /// Oldest first. The last one is its own.
    in_flight: Vec<Weak<Expected>>,
}

/// A batch in flight, and what it will leave.
pub(super) struct Expected {
    batch: Batch,
    after: Applied,
}

/// A batch that was tried.
pub(super) struct Tried {
    /// The batch without the commands that are refused.
    pub(super) batch: Batch,
    /// For each command of the original batch, why it is refused.
    pub(super) refusals: Vec<Option<Error>>,
    /// Later trials count the batch as in flight until this is dropped.
    pub(super) expected: Arc<Expected>,
}

impl Trials {
    pub(super) fn new(applied: watch::Receiver<Arc<Applied>>) -> Self {
        Self {
            applied,
            latest: Mutex::default(),
        }
    }

    /// Tries a batch. The caller must propose it at once, so that the log has the order of the
    /// trials.
    pub(super) async fn run(&self, batch: Batch) -> Result<Tried> {
        let mut latest = self.latest.lock().await;
        let earlier: Vec<Arc<Expected>> =
            latest.in_flight.iter().filter_map(Weak::upgrade).collect();
        // This is read second, so that it has every committed batch that is no longer in flight.
        let applied: Arc<Applied> = Arc::clone(&self.applied.borrow());
        let mut next = Latest {
            applied: Arc::downgrade(&applied),
            in_flight: earlier.iter().map(Arc::downgrade).collect(),
        };
        let is_unchanged =
            next.applied.ptr_eq(&latest.applied) && earlier.len() == latest.in_flight.len();

        let work = move || {
            Ok(match earlier.last() {
                None => remove_panicking_commands(&applied, batch, commit),
                Some(last) if is_unchanged => remove_panicking_commands(&last.after, batch, commit),
                Some(_) => {
                    let replayed = apply_to_copy(
                        &applied,
                        earlier.iter().map(|one| one.batch.clone()).collect(),
                        commit,
                    );
                    remove_panicking_commands(replayed.as_ref().unwrap_or(&*applied), batch, commit)
                }
            })
        };
        let tried = blocking::run_in(Lane::Express, work).await?;

        next.in_flight.push(Arc::downgrade(&tried.expected));
        *latest = next;
        Ok(tried)
    }
}

/// The commands' own errors are for the real state to decide.
fn commit(applied: &mut Applied, batch: Batch) {
    applied.apply_batch(batch);
}

/// Takes the commands that panic out of a batch. They are found by bisection, because each trial
/// copies the state.
fn remove_panicking_commands(before: &Applied, mut batch: Batch, apply: Apply) -> Tried {
    let mut refusals = vec![None; batch.submissions.len()];
    let mut original_positions: Vec<usize> = (0..batch.submissions.len()).collect();

    let resulting = loop {
        match apply_to_copy(before, vec![batch.clone()], apply) {
            Ok(resulting) => break resulting,
            Err(_) if original_positions.is_empty() => break before.clone(),
            Err(_) => {}
        }

        // The shortest prefix that panics ends with the command to refuse.
        let lengths: Vec<usize> = (1..original_positions.len()).collect();
        let fatal = lengths.partition_point(|length| {
            let mut start = batch.clone();
            start.submissions.truncate(*length);
            apply_to_copy(before, vec![start], apply).is_ok()
        });

        let refused = batch.submissions.remove(fatal);
        let (_, change) = refused.command.source();
        log::error!(%change, "a change of the cluster state is refused, because applying it panics");
        let reason = format!(
            "the change [{change}] cannot be applied to the cluster state, and was not made"
        );
        refusals[original_positions.remove(fatal)] = Some(Error::internal(reason));
    };

    Tried {
        expected: Arc::new(Expected {
            batch: batch.clone(),
            after: resulting,
        }),
        batch,
        refusals,
    }
}

/// Applies batches to a copy of the state machine. Fails only if that panics.
fn apply_to_copy(before: &Applied, batches: Vec<Batch>, apply: Apply) -> Result<Applied> {
    blocking::here(move || {
        let mut applied = before.clone();
        for batch in batches {
            apply(&mut applied, batch);
        }
        Ok(applied)
    })
}

#[cfg(test)]
mod tests {
    use super::super::Submission;
    use super::*;
    use tandem_common::Settings;
    use tandem_state::command::{Command, Configure};

    fn batch(first_id: u64, keys: &[&str]) -> Batch {
        let submission = |(id, key): (u64, &&str)| {
            let mut configured = Settings::new();
            configured.set(*key, "1");
            Submission {
                id,
                command: Command::Configure(Configure { configured }),
            }
        };
        Batch {
            submissions: (first_id..).zip(keys).map(submission).collect(),
            ..Batch::default()
        }
    }

    /// Appends the key of each command to the name of the cluster. Panics, after that change, if
    /// the name then has `xx`.
    fn fragile(applied: &mut Applied, batch: Batch) {
        for submission in batch.submissions {
            let Command::Configure(command) = submission.command else {
                continue;
            };
            applied
                .state
                .cluster_name
                .extend(command.configured.iter().map(|(key, _)| key));
            assert!(!applied.state.cluster_name.contains("xx"));
        }
    }

    #[test]
    fn only_a_command_that_panics_after_those_before_it_stays_out_of_the_log() {
        let tried = remove_panicking_commands(
            &Applied::default(),
            batch(0, &["x", "x", "e", "x", "x"]),
            fragile,
        );
        assert_eq!(
            tried
                .refusals
                .iter()
                .map(Option::is_some)
                .collect::<Vec<_>>(),
            [false, true, false, false, true]
        );
        assert_eq!(
            tried
                .batch
                .submissions
                .iter()
                .map(|submission| submission.id)
                .collect::<Vec<_>>(),
            [0, 2, 3]
        );
        assert_eq!(tried.expected.after.state.cluster_name, "xex");
    }

    #[tokio::test]
    async fn a_trial_starts_from_the_applied_state_and_the_batches_that_are_still_in_flight() {
        let (publish, applied) = watch::channel(Arc::new(Applied::default()));
        let trials = Trials::new(applied);
        let version = |tried: &Tried| tried.expected.after.state.version;
        let first = trials.run(batch(1, &["a"])).await.unwrap();
        let failed = trials.run(batch(2, &["b"])).await.unwrap();
        let resent = trials.run(batch(1, &["a"])).await.unwrap();
        assert_eq!([&first, &failed, &resent].map(version), [1, 2, 2]);
        drop(failed);
        let third = trials.run(batch(3, &["c"])).await.unwrap();
        assert_eq!(version(&third), 2);
        // A batch of an earlier cluster manager is applied, and the first one, whose proposer has
        // not heard of that yet.
        let moved = apply_to_copy(
            &Applied::default(),
            vec![batch(9, &["z"]), batch(1, &["a"])],
            commit,
        )
        .unwrap();
        publish.send_replace(Arc::new(moved));
        assert_eq!(version(&trials.run(batch(4, &["d"])).await.unwrap()), 4);
    }
}
