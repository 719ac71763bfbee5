//! Decides what a managed index does next, and how an outcome changes its progress. Times are epoch
//! milliseconds.
//!
//! ```text
//! attached ──► enter state ──► action 0 ──► … ──► action n ──► transitions ──► completed, if there are none
//!                  ▲            │ ▲ retry                          │
//!                  │            ▼ │                                │
//!                  │           failed                              │
//!                  └───────────────────────────────────────────────┘
//! ```

use super::policy::{Action, ActionKind, Policy, State};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_state::lifecycle::{ActionProgress, Progress, Step, StepStatus};

pub(super) const TRANSITION: &str = "transition";
const TRANSITION_STEP: &str = "attempt_transition_step";

#[derive(Debug)]
pub(super) enum Plan<'a> {
    /// Nothing happens until somebody changes the entry.
    Idle,
    /// Wait this long before the next retry.
    BackOff(Duration),
    /// Record this progress.
    Record(Progress),
    /// The requested change of policy takes effect, with this progress.
    ChangePolicy(Progress),
    /// Attempt this action, which is the current one.
    Attempt(&'a Action),
    /// Evaluate the transitions of this state.
    Transition(&'a State),
}

/// Decides the next step. `change` is the requested new policy, with the state to enter.
pub(super) fn plan<'a>(
    policy: &'a Policy,
    change: Option<(&Policy, Option<&str>)>,
    progress: &Progress,
    now: i64,
) -> Plan<'a> {
    let state = progress
        .state
        .as_ref()
        .and_then(|(name, _)| policy.state(name));
    let position = next_position(progress);
    let action = state
        .zip(position)
        .and_then(|(state, position)| state.actions.get(position));
    if let Some((new, wanted)) = change {
        let same = state.and_then(|state| new.state(&state.name));
        let names = |state: &State| {
            state
                .actions
                .iter()
                .map(|action| action.name)
                .collect::<Vec<_>>()
        };
        if wanted.is_none() && same.is_some() && same.map(names) == state.map(names) {
            return Plan::ChangePolicy(Progress {
                completed: false,
                ..progress.clone()
            });
        }
        // A failed action would block the change for ever, and a deletion would leave no index to
        // change.
        if action.is_none_or(|action| matches!(action.kind, ActionKind::Delete))
            || progress.has_failed()
        {
            let entered = wanted
                .and_then(|name| new.state(name))
                .or(same)
                .map_or(&new.default_state, |state| &state.name);
            return Plan::ChangePolicy(enter(
                progress,
                entered,
                "Attempting to change policy".into(),
                now,
            ));
        }
    }
    if progress.completed || progress.has_failed() {
        return Plan::Idle;
    }
    let Some(state) = state else {
        return Plan::Record(enter(
            progress,
            &policy.default_state,
            "Successfully initialized policy".into(),
            now,
        ));
    };
    let current = progress.action.as_ref();
    match action {
        None if state.transitions.is_empty() => Plan::Record(Progress {
            completed: true,
            ..progress.clone()
        }),
        None if position.is_some() => {
            Plan::Record(begin(progress, TRANSITION, TRANSITION_STEP, None, now))
        }
        None => Plan::Transition(state),
        Some(action) => match current.filter(|current| current.position == position) {
            None => Plan::Record(begin(progress, action.name, action.step, position, now)),
            Some(current) => continue_action(action, current, progress, now),
        },
    }
}

/// The position of the action that runs or comes next; `None` once the index waits for a
/// transition.
fn next_position(progress: &Progress) -> Option<usize> {
    match &progress.action {
        None => Some(0),
        Some(action) => {
            Some(action.position? + usize::from(status(progress) == Some(StepStatus::Completed)))
        }
    }
}

pub(super) fn status(progress: &Progress) -> Option<StepStatus> {
    progress.step.as_ref().map(|step| step.step_status)
}

/// The time from `then` to `now`; zero if the clock went back.
pub(super) fn since(then: i64, now: i64) -> Duration {
    Duration::from_millis(u64::try_from(now.saturating_sub(then)).unwrap_or(0))
}

fn continue_action<'a>(
    action: &'a Action,
    current: &ActionProgress,
    progress: &Progress,
    now: i64,
) -> Plan<'a> {
    if action
        .timeout
        .is_some_and(|timeout| since(current.start_time, now) > timeout)
    {
        let timed_out = with_status(progress, StepStatus::TimedOut, message("Action timed out"));
        return Plan::Record(Progress {
            action: Some(ActionProgress {
                failed: true,
                ..current.clone()
            }),
            ..timed_out
        });
    }
    match action
        .retry
        .delay_before(current.consumed_retries)
        .saturating_sub(since(current.last_retry_time, now))
    {
        left if status(progress) == Some(StepStatus::Failed) && !left.is_zero() => {
            Plan::BackOff(left)
        }
        _ => Plan::Attempt(action),
    }
}

pub(super) fn message(text: &str) -> Value {
    json!({"message": text})
}

/// The progress at the start of a state.
pub(super) fn enter(progress: &Progress, state: &str, text: String, now: i64) -> Progress {
    Progress {
        state: Some((state.to_owned(), now)),
        action: None,
        step: None,
        info: json!({"message": text}),
        completed: false,
        ..progress.clone()
    }
}

fn begin(
    progress: &Progress,
    name: &str,
    step: &str,
    position: Option<usize>,
    now: i64,
) -> Progress {
    let is_first_rollover =
        name == "rollover" && progress.rolled_over.is_none() && progress.age_origin().is_none();
    Progress {
        action: Some(ActionProgress {
            name: name.to_owned(),
            position,
            start_time: now,
            ..ActionProgress::default()
        }),
        step: Some(Step {
            name: step.to_owned(),
            start_time: now,
            step_status: StepStatus::Starting,
        }),
        rolled_over: if is_first_rollover {
            Some(false)
        } else {
            progress.rolled_over
        },
        ..progress.clone()
    }
}

pub(super) fn with_status(progress: &Progress, step_status: StepStatus, info: Value) -> Progress {
    Progress {
        step: progress.step.clone().map(|step| Step {
            step_status,
            ..step
        }),
        info,
        ..progress.clone()
    }
}

/// The progress after a failed attempt.
pub(super) fn after_failure(
    progress: &Progress,
    action: &Action,
    info: Value,
    now: i64,
) -> Progress {
    let mut failed = with_status(progress, StepStatus::Failed, info);
    if let Some(current) = &mut failed.action {
        current.failed = u64::from(current.consumed_retries) >= action.retry.count;
        current.consumed_retries = current
            .consumed_retries
            .saturating_add((!current.failed).into());
        (current.last_retry_time, current.snapshot_name) = (now, None);
    }
    failed
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(actions: Value) -> Policy {
        let states = json!([{"name": "hot", "actions": actions, "transitions": [{"state_name": "cold"}]}, {"name": "cold"}]);
        Policy::parse(&json!({"description": "", "default_state": "hot", "states": states}))
            .unwrap()
    }

    /// Follows `Plan::Record` steps until the plan is of another kind.
    fn settle<'a>(policy: &'a Policy, progress: &mut Progress, now: i64) -> Plan<'a> {
        loop {
            match plan(policy, None, progress, now) {
                Plan::Record(next) => *progress = next,
                other => return other,
            }
        }
    }

    #[test]
    fn actions_run_in_order_and_then_the_transitions() {
        let policy = policy(json!([{"close": {}}, {"open": {}}]));
        let mut progress = Progress::default();
        for name in ["close", "open"] {
            assert!(
                matches!(settle(&policy, &mut progress, 0), Plan::Attempt(action) if action.name == name)
            );
            progress = with_status(&progress, StepStatus::Completed, Value::Null);
        }
        assert!(matches!(
            settle(&policy, &mut progress, 0),
            Plan::Transition(_)
        ));
        progress = enter(&progress, "cold", String::new(), 0);
        assert!(matches!(settle(&policy, &mut progress, 0), Plan::Idle) && progress.completed);
    }

    #[test]
    fn retries_back_off_and_end() {
        let policy = policy(json!([{"close": {}}]));
        let mut progress = Progress::default();
        let mut now = 0;
        for minutes in [Some(1), Some(2), Some(4), None] {
            let Plan::Attempt(action) = settle(&policy, &mut progress, now) else {
                panic!("no attempt at {now}")
            };
            progress = after_failure(&progress, action, Value::Null, now);
            match (settle(&policy, &mut progress, now), minutes) {
                (Plan::BackOff(wait), Some(minutes)) if wait.as_secs() == minutes * 60 => {
                    now += i64::try_from(wait.as_millis()).unwrap()
                }
                (Plan::Idle, None) => assert!(progress.has_failed()),
                other => panic!("{other:?}"),
            }
        }
    }

    #[test]
    fn an_action_times_out_while_it_waits() {
        let policy = policy(json!([{"timeout": "1s", "rollover": {"min_index_age": "7d"}}]));
        let mut progress = Progress::default();
        assert!(matches!(
            settle(&policy, &mut progress, 0),
            Plan::Attempt(_)
        ));
        assert!(matches!(settle(&policy, &mut progress, 1_001), Plan::Idle));
        assert_eq!(
            (status(&progress), progress.has_failed()),
            (Some(StepStatus::TimedOut), true)
        );
    }

    #[test]
    fn a_change_to_other_actions_waits_for_the_end_of_the_state() {
        let old = policy(json!([{"rollover": {"min_doc_count": 9}}]));
        let mut progress = Progress::default();
        let alike = policy(json!([{"rollover": {"min_doc_count": 1}}]));
        let other = policy(json!([]));
        settle(&old, &mut progress, 0);
        assert!(
            matches!(plan(&old, Some((&alike, None)), &progress, 1), Plan::ChangePolicy(kept) if kept == progress)
        );
        assert!(matches!(
            plan(&old, Some((&other, None)), &progress, 1),
            Plan::Attempt(_)
        ));
        let done = with_status(&progress, StepStatus::Completed, Value::Null);
        let changed = plan(&old, Some((&other, Some("cold"))), &done, 1);
        assert!(
            matches!(changed, Plan::ChangePolicy(next) if next.state == Some(("cold".into(), 1)))
        );
    }
}
