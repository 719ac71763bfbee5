//! Runs one managed index until it has to wait.

use super::actions::{Attempt, Readiness};
use super::conditions::{Observed, Primaries};
use super::notification::{ERROR_TITLE, Notification};
use super::plan::{Plan, after_failure, enter, message, plan, since, status, with_status};
use super::policy::{Action, ActionKind, Policy, State};
use super::scheduler::delete_grace;
use super::write_index::{self, Prerequisite};
use super::{MANAGE, context_of, shrink, submit};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, IndexUuid, Result, log};
use tandem_following::CcrServices;
use tandem_state::command::lifecycle::LifecycleCommand;
use tandem_state::lifecycle::{ManagedIndex, Progress, StepStatus};
use tandem_state::{ClusterState, IndexMetadata, IndexOrigin};
use tokio::sync::Semaphore;

/// A run pauses after this many steps, in case the policy's transitions form a cycle.
const STEPS_MAX: usize = 100;
/// The current values of a waiting step are recorded only at every third check, because each update
/// is a Raft entry.
const CHECKS_PER_UPDATE: u32 = 3;
/// The maximum number of concurrent force merges. They are slow, and must not keep other indices
/// from running.
const FORCE_MERGES_MAX: usize = 2;

/// Why a run ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct RunEnd {
    /// The revision of the entry when it ended.
    pub(super) revision: u64,
    pub(super) since: Instant,
    /// The maximum time until the next run; `None` to wait until the entry changes.
    pub(super) at_most: Option<Duration>,
    /// The number of checks since the progress was last recorded.
    checks: u32,
    /// Since when this cluster manager has seen the index under its present policy.
    managed_since: Instant,
}

enum Next {
    GoOn,
    Wait(Option<Duration>),
}

pub(super) struct Runner<'a> {
    services: &'a CcrServices,
    force_merges: Semaphore,
}

/// One step of one index.
struct Turn<'a> {
    runner: &'a Runner<'a>,
    index: &'a IndexMetadata,
    managed: &'a ManagedIndex,
    rest: &'a mut RunEnd,
}

impl<'a> Runner<'a> {
    pub(super) fn new(services: &'a CcrServices) -> Self {
        Self {
            services,
            force_merges: Semaphore::new(FORCE_MERGES_MAX),
        }
    }

    pub(super) async fn run(&self, uuid: &IndexUuid, before: Option<RunEnd>) -> RunEnd {
        let checks = before.map_or(0, |before| before.checks.saturating_add(1));
        let managed_since = before.map_or_else(clock::now, |before| before.managed_since);
        let mut rest = RunEnd {
            revision: 0,
            since: clock::now(),
            at_most: Some(Duration::MAX),
            checks,
            managed_since,
        };
        for _ in 0..STEPS_MAX {
            let state = self.services.cluster.state();
            let Some((index, managed)) = state
                .index_by_uuid(uuid)
                .zip(state.lifecycle.managed.get(uuid))
            else {
                break;
            };
            if !runs_policy(&state, index) {
                break;
            }
            rest.revision = managed.revision;
            if managed.progress.state.is_none() || managed.change.is_some() {
                rest.managed_since = clock::now();
            }
            match Box::pin(
                Turn {
                    runner: self,
                    index,
                    managed,
                    rest: &mut rest,
                }
                .take(),
            )
            .await
            {
                Ok(Next::GoOn) => continue,
                Ok(Next::Wait(at_most)) => rest.at_most = at_most,
                Err(error) => {
                    log::debug!(index = index.name, %error, "a lifecycle step is repeated later")
                }
            }
            break;
        }
        RunEnd {
            since: clock::now(),
            ..rest
        }
    }
}

/// The policies of a standby's members run on its leader, and that of a restored index waits until
/// it is whole. A leader that was replaced runs none, since it may have the only copy of some
/// writes.
pub(super) fn runs_policy(state: &ClusterState, index: &IndexMetadata) -> bool {
    !state.is_standby_member(&index.name)
        && !matches!(index.origin, IndexOrigin::Snapshot(_))
        && state.check_not_replaced(&index.name).is_ok()
}

impl Turn<'_> {
    async fn take(mut self) -> Result<Next> {
        let managed = self.managed;
        let mut policy = Policy::parse(&managed.policy.definition)?;
        // The time that a deletion must wait does not count against its timeout.
        for action in policy
            .states
            .iter_mut()
            .flat_map(|state| &mut state.actions)
        {
            if let (ActionKind::Delete, Some(timeout)) = (&action.kind, &mut action.timeout) {
                *timeout = timeout.saturating_add(delete_grace(self.runner.services));
            }
        }
        let state = self.runner.services.cluster.state();
        if let Some(progress) = write_index::restarted(
            &state,
            self.index,
            &policy,
            &managed.progress,
            clock::wall_millis(),
        ) {
            return self.record(progress).await;
        }

        let requested = managed
            .change
            .as_ref()
            .map(|change| Policy::parse(&change.policy.definition))
            .transpose()?;
        let wanted = managed
            .change
            .as_ref()
            .and_then(|change| change.state.as_deref());
        match plan(
            &policy,
            requested.as_ref().map(|policy| (policy, wanted)),
            &managed.progress,
            clock::wall_millis(),
        ) {
            Plan::Idle => Ok(Next::Wait(None)),
            Plan::BackOff(wait) => Ok(Next::Wait(Some(wait))),
            Plan::Record(progress) => self.record(progress).await,
            Plan::ChangePolicy(progress) => self.advance(progress, Effect::ChangesPolicy).await,
            Plan::Attempt(action) => self.attempt(&policy, action).await,
            Plan::Transition(state) => self.transition(&policy, state).await,
        }
    }

    async fn record(&mut self, progress: Progress) -> Result<Next> {
        self.advance(progress, Effect::None).await
    }

    async fn advance(&mut self, progress: Progress, effect: Effect) -> Result<Next> {
        Box::pin(shrink::release(
            self.runner.services,
            &Context::background(MANAGE),
            self.index,
            &progress.info,
        ))
        .await?;
        let index = self.index.uuid.clone();
        let revision = self.rest.revision;
        let changes_policy = effect == Effect::ChangesPolicy;
        let command = LifecycleCommand::Advance {
            index,
            revision,
            progress: progress.clone(),
            changes_policy,
        };
        let after = submit(self.runner.services, &Context::background(MANAGE), command).await?;
        if progress.has_failed() && !self.managed.progress.has_failed() {
            self.tell_of_failure(&progress);
        }
        // The state may already include a later change, which must not be mistaken for this run's
        // update.
        let change = if changes_policy {
            None
        } else {
            self.managed.change.as_ref()
        };
        let entry = after
            .lifecycle
            .managed
            .get(&self.index.uuid)
            .filter(|entry| entry.progress == progress && entry.change.as_ref() == change);
        self.rest.revision = entry
            .ok_or_else(|| Error::internal("the managed index has changed"))?
            .revision;
        self.rest.checks = 0;
        Ok(Next::GoOn)
    }

    /// Sends the `error_notification` of the policy, if it has a valid one.
    fn tell_of_failure(&self, progress: &Progress) {
        let ManagedIndex { policy, user, .. } = self.managed;
        if let Ok(notification) = Notification::parse(
            &policy.definition["error_notification"],
            "ErrorNotification",
        ) {
            let message = notification.message(ERROR_TITLE, self.index, &policy.id, progress);
            notification
                .recipient
                .post(self.runner.services, context_of(user.as_ref()), message);
        }
    }

    async fn wait(
        &mut self,
        progress: &Progress,
        info: Value,
        due_in: Option<Duration>,
    ) -> Result<Next> {
        let is_news = status(progress) != Some(StepStatus::ConditionNotMet)
            || progress.info["message"] != info["message"];
        if is_news || (progress.info != info && self.rest.checks >= CHECKS_PER_UPDATE) {
            self.record(with_status(progress, StepStatus::ConditionNotMet, info))
                .await?;
        }
        Ok(Next::Wait(Some(due_in.unwrap_or(Duration::MAX))))
    }

    /// Returns for how much longer an action waits, if it is a deletion by a policy that the index
    /// has only just got.
    fn grace_left(&self, action: &Action) -> Option<Duration> {
        let (ActionKind::Delete, Some(current)) = (&action.kind, &self.managed.progress.action)
        else {
            return None;
        };
        // The start of the action also counts, because it outlasts a change of the cluster manager.
        let managed_for = clock::now().saturating_duration_since(self.rest.managed_since);
        let left = delete_grace(self.runner.services)
            .saturating_sub(managed_for.max(since(current.start_time, clock::wall_millis())));
        if left.is_zero() { None } else { Some(left) }
    }

    /// Records that an attempt begins to change something. Fails if the policy was removed
    /// meanwhile, or if this node is no longer the cluster manager and has not noticed.
    async fn record_start(&mut self, progress: &Progress) -> Result<Next> {
        self.record(with_status(
            progress,
            StepStatus::Starting,
            progress.info.clone(),
        ))
        .await
    }

    async fn attempt(&mut self, policy: &Policy, action: &Action) -> Result<Next> {
        let runner = self.runner;
        let index = self.index;
        let managed = self.managed;
        let context = context_of(managed.user.as_ref());
        let progress = managed.progress.clone();
        let mut attempt = Attempt {
            services: runner.services,
            context,
            index,
            policy_id: &managed.policy.id,
            action,
            progress,
            force_merges: &runner.force_merges,
            permit: None,
        };
        let outcome = match attempt.prerequisite(policy, managed) {
            Some(Prerequisite::Wait(text)) => Ok(attempt.waiting(text)),
            Some(Prerequisite::Rollover(target)) => {
                self.record_start(&attempt.progress).await?;
                attempt.roll_over_first(&target).await
            }
            None => {
                if let Some(left) = self.grace_left(action) {
                    let text = format!(
                        "Pending deletion; remove or change the policy to keep the index [index={}]",
                        index.name
                    );
                    return self
                        .wait(&managed.progress, message(&text), Some(left))
                        .await;
                }
                match attempt.readiness().await {
                    Ok(Readiness::Ready) => {
                        self.record_start(&attempt.progress).await?;
                        attempt.perform().await
                    }
                    other => other,
                }
            }
        };
        let index = &index.name;
        let progress = &attempt.progress;
        match outcome {
            Ok(Readiness::Ready) => Ok(Next::GoOn),
            Ok(Readiness::Waiting(info, due_in)) => self.wait(progress, info, due_in).await,
            Ok(Readiness::Done(text)) => {
                log::info!(
                    index,
                    policy = managed.policy.id,
                    action = action.name,
                    "a lifecycle action is done"
                );
                self.record(with_status(
                    progress,
                    StepStatus::Completed,
                    message(&format!("{text} [index={index}]")),
                ))
                .await
            }
            Ok(Readiness::Impossible(text)) => {
                self.fail(
                    action,
                    progress,
                    message(&format!("{text} [index={index}]")),
                )
                .await
            }
            Err(error) => {
                let info = json!({"message": format!("Failed to run action {} [index={index}]", action.name), "cause": error.to_string()});
                self.fail(action, progress, info).await
            }
        }
    }

    async fn fail(&mut self, action: &Action, progress: &Progress, info: Value) -> Result<Next> {
        log::warn!(index = self.index.name, policy = self.managed.policy.id, action = action.name, %info, "a lifecycle action failed");
        self.record(after_failure(progress, action, info, clock::wall_millis()))
            .await
    }

    async fn transition(&mut self, policy: &Policy, state: &State) -> Result<Next> {
        let index = self.index;
        let progress = &self.managed.progress;
        let conditions = || {
            state
                .transitions
                .iter()
                .filter_map(|transition| transition.condition.as_ref())
        };
        let primaries = match conditions().any(|condition| condition.measure.needs_statistics()) {
            true => {
                Primaries::fetch(self.runner.services, &Context::background(MANAGE), index).await
            }
            false => Primaries::default(),
        };
        let now_millis = clock::wall_millis();
        let written_until_millis =
            write_index::written_until_millis(&self.runner.services.cluster.state(), index, policy);
        let observed = Observed {
            index,
            now_millis,
            progress,
            written_until_millis,
            primaries,
        };
        let Some(due) = state.transitions.iter().find(|transition| {
            transition
                .condition
                .as_ref()
                .is_none_or(|condition| condition.holds(&observed))
        }) else {
            let due_in = conditions()
                .filter_map(|condition| condition.due_in(&observed))
                .min();
            return self
                .wait(
                    progress,
                    message(&format!(
                        "Evaluating transition conditions [index={}]",
                        index.name
                    )),
                    due_in,
                )
                .await;
        };
        log::info!(
            index = index.name,
            policy = self.managed.policy.id,
            state = due.to,
            "a managed index enters a state"
        );
        self.record(enter(
            progress,
            &due.to,
            format!("Transitioning to {} [index={}]", due.to, index.name),
            now_millis,
        ))
        .await
    }
}

/// What a step does besides recording its progress.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    None,
    ChangesPolicy,
}
