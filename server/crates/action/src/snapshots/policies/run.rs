//! Runs one execution of a workflow on the cluster manager. Each step is recorded, so another
//! manager can take over at any point.

use super::definition::Definition;
use super::notification::Notification;
use super::{CREATE, DELETE, RETRIES_MAX, next_time};
use crate::Services;
use crate::notifications::events::Event;
use crate::snapshots::get::{self, SnapshotInfo};
use crate::snapshots::{COMPLETION_LIMIT, SnapshotState, create, delete, jobs, with_time};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Result, Subject, log};
use tandem_security::access;
use tandem_security::audit::AuditedChange;
use tandem_state::ClusterState;
use tandem_state::command::snapshots::{PolicyCommand, SnapshotCommand};
use tandem_state::snapshot_policies::{Execution, ExecutionStatus, SnapshotPolicy, Workflow};

/// The pause after each failure. The first is short, because a cluster that has just started may
/// still be allocating its shards.
const RETRY_PAUSE_SECONDS: [u64; RETRIES_MAX as usize] = [2, 30, 120];
/// The longest sleep before the wall clock is read again. It may be set while a policy waits.
const SLEEP_MAX: Duration = Duration::from_secs(30);

/// What an attempt has come to. An error of the attempt itself is retried; these are final.
enum End {
    Done(String),
    /// No snapshot had to be deleted.
    Idle,
    Failed(String),
}

/// Waits until the workflow is due, unless an execution is open, and takes that one step further.
pub(in crate::snapshots) async fn run(
    services: &Services,
    name: &str,
    workflow: Workflow,
) -> Result<()> {
    let state = services.cluster.state();
    let policy = Arc::clone(state.snapshots.policy(name)?);
    let latest = state.snapshots.execution(name, workflow).cloned();
    let due = next_time(&state, name, workflow);
    drop(state);
    let definition = Definition::parse(&policy.definition)?;
    let record = |latest: Option<i64>, execution: Execution| {
        jobs::commit(
            services,
            SnapshotCommand::Policy(
                name.to_owned(),
                PolicyCommand::Record(workflow, latest, execution),
            ),
        )
    };
    let mut execution = match latest {
        Some(open) if open.end_millis.is_none() => open,
        latest => {
            let due = if policy.enabled_millis.is_some() {
                due
            } else {
                None
            };
            sleep_until(due.unwrap_or(i64::MAX)).await;
            let begun = begin(&definition, name, workflow);
            record(latest.map(|latest| latest.start_millis), begun.clone()).await?;
            begun
        }
    };
    let spent = Duration::from_millis(
        u64::try_from(clock::wall_millis() - execution.start_millis).unwrap_or(0),
    );
    let limit = definition
        .timing(workflow)
        .and_then(|timing| timing.time_limit)
        .map_or(COMPLETION_LIMIT, |limit| limit.saturating_sub(spent));
    let context = context_of(&policy);
    let outcome = match execution.snapshot.clone() {
        Some(snapshot) => {
            clock::timeout(
                limit,
                Box::pin(take(services, &context, &definition, name, &snapshot)),
            )
            .await
        }
        None => {
            clock::timeout(
                limit,
                Box::pin(expire(services, &context, &definition, name)),
            )
            .await
        }
    };
    let is_idle = matches!(outcome, Some(Ok(End::Idle)));
    let has_not_begun = matches!(outcome, Some(Err(_)));
    conclude(&mut execution, outcome);
    // A snapshot that has begun reports its own failure.
    if has_not_begun
        && execution.status == ExecutionStatus::Failed
        && let Some(snapshot) = &execution.snapshot
    {
        Event::snapshot_failed(
            &definition.repository,
            snapshot,
            execution.cause.as_deref().unwrap_or_default(),
        )
        .publish(services);
    }
    // Earlier releases have stored any `notification`. It is sent before the record, which may
    // cancel this job.
    if !is_idle && let Ok(Some(notification)) = Notification::of(&policy.definition) {
        notification.tell(services, context, name, workflow, &execution);
    }
    if execution.status != ExecutionStatus::Success {
        log::warn!(policy = name, ?workflow, status = ?execution.status, cause = execution.cause, "a snapshot policy did not succeed");
    }
    let pause = (1..)
        .zip(RETRY_PAUSE_SECONDS)
        .find(|(failures, _)| execution.end_millis.is_none() && *failures == execution.failures);
    record(Some(execution.start_millis), execution).await?;
    if let Some((_, seconds)) = pause {
        clock::sleep(Duration::from_secs(seconds)).await;
    }
    Ok(())
}

async fn sleep_until(millis: i64) {
    while let Ok(left @ 1..) = u64::try_from(millis.saturating_sub(clock::wall_millis())) {
        clock::sleep(Duration::from_millis(left).min(SLEEP_MAX)).await;
    }
}

fn context_of(policy: &SnapshotPolicy) -> Context {
    Context {
        subject: policy
            .user
            .clone()
            .map_or(Subject::Node, |user| Subject::User(Arc::new(user))),
        ..jobs::context()
    }
}

fn begin(definition: &Definition, name: &str, workflow: Workflow) -> Execution {
    let start_millis = clock::wall_millis();
    let snapshot =
        (workflow == Workflow::Creation).then(|| definition.snapshot_name(name, start_millis));
    let message = snapshot.as_ref().map_or_else(
        || "Snapshot deletion has been started.".to_owned(),
        |name| format!("Snapshot {name} creation has been started."),
    );
    Execution {
        status: ExecutionStatus::InProgress,
        start_millis,
        end_millis: None,
        snapshot,
        failures: 0,
        message,
        cause: None,
    }
}

/// `outcome` is `None` if the time limit has passed.
fn conclude(execution: &mut Execution, outcome: Option<Result<End>>) {
    let what = execution.snapshot.as_ref().map_or_else(
        || "Snapshot deletion".to_owned(),
        |name| format!("Snapshot {name} creation"),
    );
    (execution.status, execution.message, execution.cause) = match outcome {
        Some(Ok(End::Done(message))) => (ExecutionStatus::Success, message, None),
        Some(Ok(End::Idle)) => (
            ExecutionStatus::Success,
            "No snapshot has expired.".to_owned(),
            None,
        ),
        Some(Ok(End::Failed(cause))) => (
            ExecutionStatus::Failed,
            format!("{what} has failed."),
            Some(cause),
        ),
        Some(Err(error)) => {
            execution.failures += 1;
            let status = if execution.failures > RETRIES_MAX {
                ExecutionStatus::Failed
            } else {
                ExecutionStatus::Retrying
            };
            (
                status,
                format!("{what} has failed."),
                Some(error.to_string()),
            )
        }
        None => (
            ExecutionStatus::TimeLimitExceeded,
            format!("{what} has exceeded its time limit."),
            None,
        ),
    };
    execution.end_millis = (execution.status != ExecutionStatus::Retrying).then(clock::wall_millis);
}

/// Takes the snapshot, unless an earlier attempt has started it, and waits for its end.
async fn take(
    services: &Services,
    context: &Context,
    definition: &Definition,
    policy: &str,
    snapshot: &str,
) -> Result<End> {
    let repository = definition.repository.as_str();
    if look_up(services, context, repository, snapshot)
        .await?
        .is_none()
    {
        access::require_cluster(&services.access, context, &[CREATE])?;
        let request = definition.request(policy, snapshot, clock::wall_millis())?;
        create::execute(services, &with_time(context, context.timeout), request).await?;
    }
    let has_ended = |state: &ClusterState| {
        state
            .snapshots
            .running_in(repository)
            .all(|running| running.header.name != snapshot)
            .then_some(())
    };
    services
        .cluster
        .wait_for(&with_time(context, COMPLETION_LIMIT), has_ended)
        .await;
    let Some(info) = look_up(services, context, repository, snapshot).await? else {
        return Ok(End::Failed("it was aborted".to_owned()));
    };
    Ok(match info.state {
        SnapshotState::Success => End::Done(format!("Snapshot {snapshot} creation has finished.")),
        SnapshotState::Partial => End::Failed(format!(
            "the snapshot is partial: it lacks [{}] shards",
            info.failed_shards()
        )),
        SnapshotState::Failed | SnapshotState::InProgress => {
            End::Failed(info.reason.unwrap_or_else(|| "it has not ended".to_owned()))
        }
    })
}

async fn look_up(
    services: &Services,
    context: &Context,
    repository: &str,
    snapshot: &str,
) -> Result<Option<SnapshotInfo>> {
    Ok(get::execute(
        services,
        &with_time(context, context.timeout),
        repository,
        &[snapshot.to_owned()],
        true,
    )
    .await?
    .pop())
}

/// Deletes the snapshots that the policy no longer keeps.
async fn expire(
    services: &Services,
    context: &Context,
    definition: &Definition,
    policy: &str,
) -> Result<End> {
    let all = get::execute(services, context, &definition.repository, &[], true).await?;
    let expired = definition
        .deletion
        .as_ref()
        .map(|(_, kept)| kept.expired(policy, &all, clock::wall_millis()))
        .unwrap_or_default();
    if expired.is_empty() {
        return Ok(End::Idle);
    }
    access::require_cluster(&services.access, context, &[DELETE])?;
    let change =
        AuditedChange::by_policy(&services.cluster.state(), context, Action(DELETE), policy);
    change
        .trail()
        .add_subject("repository", &definition.repository);
    expired
        .iter()
        .for_each(|name| change.trail().add_subject("snapshot", name));
    let deleted = delete::execute(
        services,
        &with_time(context, context.timeout),
        &definition.repository,
        &expired,
    )
    .await;
    change.end_with(&deleted);
    deleted?;
    Ok(End::Done(format!(
        "Deletion of {} snapshot(s) has finished.",
        expired.len()
    )))
}
