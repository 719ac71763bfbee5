//! Tries a batch before it is proposed. A committed command that panics stops every node, and again after each restart.
//!
//! The cluster manager applies the batch to a copy of the state, with the seed and the time of its log entry. The copy is the state that
//! the batches in flight will leave. A command that travels in chunks is tried by its submitter instead.

use super::{Batch, Submission};
use std::sync::{Arc, Weak};
use tandem_common::blocking::{self, Lane};
use tandem_common::{Error, Result, log};
use tandem_state::ClusterState;
use tandem_state::command::{Command, Facts};
use tokio::sync::{Mutex, watch};

type Apply = fn(&Command, &mut ClusterState, &mut Facts) -> Result<()>;

/// The state that the latest batch will leave, while that batch is in flight.
#[derive(Default)]
pub(super) struct Trials(Mutex<Weak<ClusterState>>);

/// A batch that was tried.
pub(super) struct Tried {
    /// The batch without the commands that are refused.
    pub(super) batch: Batch,
    /// For each command of the original batch, why it is refused.
    pub(super) refusals: Vec<Option<Error>>,
    /// The state after the batch. Later trials start from it until it is dropped.
    pub(super) expected: Arc<ClusterState>,
}

impl Trials {
    /// Tries a batch. The caller must propose it at once, so that the log has the order of the trials.
    pub(super) async fn run(&self, batch: Batch, applied: &watch::Receiver<Arc<ClusterState>>) -> Result<Tried> {
        let mut latest = self.0.lock().await;
        let state = latest.upgrade().unwrap_or_else(|| Arc::clone(&applied.borrow()));
        let tried = blocking::run_in(Lane::Express, move || Ok(sift(&state, batch, Command::apply))).await?;
        *latest = Arc::downgrade(&tried.expected);
        Ok(tried)
    }
}

/// Takes the commands that panic out of a batch. They are tried one by one only if the whole fails, because each trial copies the state.
fn sift(state: &ClusterState, mut batch: Batch, apply: Apply) -> Tried {
    let mut facts = Facts::new(batch.seed, batch.at_millis);
    if let Ok((expected, _)) = after(state, facts.clone(), &batch.submissions, apply) {
        return Tried { refusals: vec![None; batch.submissions.len()], batch, expected: Arc::new(expected) };
    }
    let (mut expected, mut refusals) = (state.clone(), Vec::new());
    for submission in std::mem::take(&mut batch.submissions) {
        let outcome = after(&expected, facts.clone(), std::slice::from_ref(&submission), apply);
        if let Ok(next) = outcome {
            (expected, facts) = next;
            batch.submissions.push(submission);
            refusals.push(None);
        } else {
            let (_, change) = submission.command.source();
            log::error!(%change, "a change of the cluster state is refused, because applying it panics");
            refusals.push(Some(Error::internal(format!("the change [{change}] cannot be applied to the cluster state, and was not made"))));
        }
    }
    Tried { batch, refusals, expected: Arc::new(expected) }
}

/// Does to a copy of the state what the state machine would do. Fails only if that panics.
fn after(before: &ClusterState, mut facts: Facts, submissions: &[Submission], apply: Apply) -> Result<(ClusterState, Facts)> {
    blocking::here(move || {
        let mut state = before.clone();
        for submission in submissions {
            // The command's own errors are for the real state to decide.
            apply(&submission.command, &mut state, &mut facts).ok();
        }
        if before.tracks_metadata() {
            state.note_metadata_changes(before);
        }
        state.version += 1;
        Ok((state, facts))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::Settings;
    use tandem_state::command::Configure;

    fn batch(keys: &[&str]) -> Batch {
        let submission = |(id, key): (u64, &&str)| {
            let mut configured = Settings::new();
            configured.set(*key, "1");
            Submission { id, command: Command::Configure(Configure { configured }) }
        };
        Batch { submissions: (0..).zip(keys).map(submission).collect(), ..Batch::default() }
    }

    /// Appends the key of a command to the name of the cluster. Panics, after that change, if the name then has `xx`.
    fn fragile(command: &Command, state: &mut ClusterState, _: &mut Facts) -> Result<()> {
        let Command::Configure(command) = command else { return Ok(()) };
        state.cluster_name.extend(command.configured.iter().map(|(key, _)| key));
        assert!(!state.cluster_name.contains("xx"));
        if state.cluster_name.ends_with('e') { Err(Error::illegal_argument("its own error")) } else { Ok(()) }
    }

    #[test]
    fn only_a_command_that_panics_after_those_before_it_stays_out_of_the_log() {
        let tried = sift(&ClusterState::default(), batch(&["x", "x", "e", "x"]), fragile);
        assert_eq!(tried.refusals.iter().map(Option::is_some).collect::<Vec<_>>(), [false, true, false, false]);
        assert_eq!(tried.batch.submissions.iter().map(|submission| submission.id).collect::<Vec<_>>(), [0, 2, 3]);
        assert_eq!(tried.expected.cluster_name, "xex");
    }

    #[tokio::test]
    async fn a_trial_starts_from_the_batches_that_are_in_flight() {
        let (trials, (_publish, applied)) = (Trials::default(), watch::channel(Arc::new(ClusterState::default())));
        let first = trials.run(batch(&[]), &applied).await.unwrap();
        let second = trials.run(batch(&[]), &applied).await.unwrap();
        assert_eq!((first.expected.version, second.expected.version), (1, 2));
        drop((first, second));
        assert_eq!(trials.run(batch(&[]), &applied).await.unwrap().expected.version, 1);
    }
}
