//! Bulk start, stop, pause and resume. Each returns the id of a background task.
//!
//! Only the node that runs a task tracks it. The task id names that node, so any node can forward a
//! request for it. A task does not survive a restart, but its completed changes do. A cluster runs
//! one bulk task at a time.

use super::api::{self, StartRequest};
use super::bulk_tasks::{self, BulkTask};
use super::calls::CALL_LIMIT;
use super::resync::{self, Obstacle};
use super::{CcrServices, names, roles, stats, status};
pub use crate::bulk_tasks::BulkStatus;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_action::monitor::tasks::TaskId;
use tandem_cluster::ClusterService;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{BULK_BATCH_SIZE, BULK_POLL_MINUTES};
use tandem_common::{Action, Context, Error, Result, Subject, join_in_batches, log};
use tandem_proto::history as wire;
use tandem_security::access;
use tandem_state::resolve::IndexNames;
use tandem_state::{
    ClusterState, IndexMetadata, IndexState, ReplicationState, UseRoles, index_names,
};

/// The total time allowed for comparing existing indices with their leaders before the task starts.
const CHECK_LIMIT: Duration = Duration::from_secs(5);
/// How many indices are compared concurrently.
const CHECKS: usize = 32;
/// The timeout for one attempt on one index.
const ONE_LIMIT: Duration = Duration::from_secs(60);
/// The maximum retries per index after transient errors.
const RETRIES: usize = 3;
/// The delay between retries.
const RETRY_WAIT: Duration = Duration::from_secs(5);

/// The operation to apply to each index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verb {
    /// Start replication.
    Start,
    /// Stop replication, leaving a regular index.
    Stop,
    /// Pause replication.
    Pause,
    /// Resume replication.
    Resume,
}

impl Verb {
    fn operation_type(self) -> &'static str {
        match self {
            Verb::Start => "bulk_start_replication",
            Verb::Stop => "bulk_stop_replication",
            Verb::Pause => "bulk_pause_replication",
            Verb::Resume => "bulk_resume_replication",
        }
    }

    /// The permission that the operation needs on each index.
    fn index_action(self) -> &'static str {
        match self {
            Verb::Start => roles::START,
            Verb::Stop => "indices:admin/plugins/replication/index/stop",
            Verb::Pause => "indices:admin/plugins/replication/index/pause",
            Verb::Resume => "indices:admin/plugins/replication/index/resume",
        }
    }

    fn action(self) -> Action {
        Action(match self {
            Verb::Start => "cluster:admin/plugins/replication/bulk/start",
            Verb::Stop => "cluster:admin/plugins/replication/bulk/stop",
            Verb::Pause => "cluster:admin/plugins/replication/bulk/pause",
            Verb::Resume => "cluster:admin/plugins/replication/bulk/resume",
        })
    }
}

/// The body of a bulk replication request.
#[derive(Clone, Debug, Default)]
pub struct BulkRequest {
    /// The index name pattern.
    pub pattern: Option<String>,
    /// The alias of the leader cluster (start only).
    pub leader_alias: Option<String>,
    /// Patterns of indices to exclude.
    pub excludes: Vec<String>,
    /// Whether `use_roles` has only one of its two roles.
    pub half_roles: bool,
    /// The roles of `use_roles`, if it has both (start only).
    pub roles: Option<UseRoles>,
}

/// The operation that a bulk task applies to each index, and the requesting user.
struct Order {
    verb: Verb,
    /// The alias of the leader cluster (start only).
    alias: Option<String>,
    roles: Option<UseRoles>,
    subject: Subject,
}

/// Starts a bulk operation and returns its task id.
///
/// # Errors
/// The request is invalid or allowed only in part; the leader is unknown or unreachable; no index
/// matches or is eligible; another bulk task is running.
#[tandem_common::boxed]
pub async fn begin(
    services: &CcrServices,
    context: &Context,
    verb: Verb,
    request: BulkRequest,
) -> Result<TaskId> {
    let (asked, alias) = checked(verb, &request)?;
    let state = services.cluster.state();
    let roles = if verb == Verb::Start {
        roles::to_store(services, context, request.roles.clone())?
    } else {
        None
    };
    let names = match &alias {
        Some(alias) => leader_names(services, context, (alias, roles.as_ref()), &asked).await?,
        None => {
            let mut names = vec![asked.clone()];
            if asked.contains('*') {
                names.extend(
                    request
                        .excludes
                        .iter()
                        .map(|excluded| format!("-{excluded}")),
                );
            }
            let written = IndexNames {
                names,
                ..IndexNames::default()
            };
            access::require_all(&services.access, context, &[verb.index_action()], &written)?;
            local_names(&state, &asked)
        }
    };
    let names: Vec<String> = names
        .into_iter()
        .filter(|name| !request.excludes.iter().any(|one| names::matches(one, name)))
        .collect();
    roles::require_each(services, context, verb.index_action(), &names)?;
    let order = Order {
        verb,
        alias,
        roles,
        subject: context.subject.clone(),
    };
    if names.is_empty() {
        let location = if verb == Verb::Start {
            " on leader cluster"
        } else {
            ""
        };
        return Err(Error::ResourceNotFound {
            reason: format!("No indices found matching pattern: [{asked}]{location}"),
        });
    }
    let mut todo = Vec::new();
    let mut failed = Vec::new();
    for (name, why) in refusals(services, &state, &order, names).await {
        match why {
            Some(why) => failed.push((name, why)),
            None => todo.push(name),
        }
    }
    if todo.is_empty() {
        return Err(Error::illegal_argument(
            failed
                .into_iter()
                .map(|(_, why)| why)
                .collect::<Vec<_>>()
                .join("; "),
        ));
    }
    if stats::bulk_is_running(services, context).await {
        return Err(Error::AlreadyExists {
            reason: bulk_tasks::RUNNING_ALREADY.into(),
        });
    }
    let running = Context::background(verb.action());
    let status = BulkStatus {
        operation_type: verb.operation_type().into(),
        pattern: asked.clone(),
        start_time: clock::wall_millis(),
        pending: todo.len() as u64,
        failed,
        ..BulkStatus::default()
    };
    let task = services.bulk.begin(
        running.task,
        status,
        services.tasks.cancellation().child_token(),
    )?;
    let id = TaskId {
        node: services.cluster.local_node().id.clone(),
        id: running.task,
    };
    let services = services.clone();
    services
        .tasks
        .clone()
        .spawn("bulk-replication", async move {
            let listed = services.task_manager.begin(&running, true);
            services.task_manager.describe(running.task, || {
                format!("{} [{asked}]", verb.operation_type())
            });
            let stopping = services.tasks.cancellation();
            let cancelled = async {
                listed.cancelled().await;
                task.cancel();
                std::future::pending().await
            };
            tokio::select! {
                // After a cancellation, in-flight operations still finish, so that their real
                // outcome is counted.
                () = run(&services, &order, &todo, &task) => {}
                () = cancelled => {}
                () = stopping.cancelled() => {}
            }
            task.end();
        });
    Ok(id)
}

fn checked(verb: Verb, request: &BulkRequest) -> Result<(String, Option<String>)> {
    let asked = request.pattern.clone().unwrap_or_default();
    if let Some(reason) = names::bulk_pattern_violation(&asked) {
        return Err(Error::invalid_request(reason));
    }
    if request.half_roles {
        return Err(Error::invalid_request(
            "Need roles for leader_cluster_role and follower_cluster_role",
        ));
    }
    match (verb, &request.leader_alias) {
        (Verb::Start, alias) if alias.as_deref().unwrap_or_default().is_empty() => Err(
            Error::invalid_request("leader_alias is required for bulk start"),
        ),
        (Verb::Start, alias) => Ok((asked, alias.clone())),
        _ => Ok((asked, None)),
    }
}

async fn leader_names(
    services: &CcrServices,
    context: &Context,
    (alias, used): (&str, Option<&UseRoles>),
    asked: &str,
) -> Result<Vec<String>> {
    let request = wire::WatchIndicesRequest {
        role: roles::leader_role(used),
        user: roles::user_of(context)?,
        ..Default::default()
    };
    let open = services
        .source(alias)
        .list(services, alias, request, CALL_LIMIT)
        .await?
        .indices
        .into_iter()
        .filter(names::is_visible);
    Ok(open
        .map(|index| index.name)
        .filter(|name| names::matches(asked, name))
        .collect())
}

fn local_names(state: &ClusterState, asked: &str) -> Vec<String> {
    let is_visible =
        |index: &IndexMetadata| !index.is_hidden() || state.data_stream_of(&index.name).is_some();
    let open = state
        .indices
        .values()
        .filter(|index| index.state == IndexState::Open && is_visible(index) && !index.is_branch());
    open.map(|index| index.name.clone())
        .filter(|name| names::matches(asked, name))
        .collect()
}

/// Prechecks the indices. Returns each name with the reason to reject it, if any.
async fn refusals(
    services: &CcrServices,
    state: &ClusterState,
    order: &Order,
    names: Vec<String>,
) -> Vec<(String, Option<String>)> {
    let verb = order.verb;
    let alias = order.alias.as_deref();
    let used = order.roles.as_ref();
    let until = clock::now() + CHECK_LIMIT;
    let each = names.iter().map(|name| async move {
        match (refusal(state, verb, name), alias) {
            (None, _) if verb == Verb::Resume => (
                name.clone(),
                resume_obstacle(services, state, name, until).await,
            ),
            (None, Some(alias)) if state.indices.contains_key(name) => (
                name.clone(),
                resync_obstacle(services, (alias, used), name, until).await,
            ),
            (known, _) => (name.clone(), known),
        }
    });
    join_in_batches(CHECKS, each).await
}

/// Returns why a paused follower cannot resume. If the leader has not responded by `until`, returns
/// `None` and leaves it to the task.
async fn resume_obstacle(
    services: &CcrServices,
    state: &ClusterState,
    index: &str,
    until: Instant,
) -> Option<String> {
    let left = until.saturating_duration_since(clock::now());
    let context = Context::with_timeout(Subject::Node, Verb::Resume.action(), left);
    let error = clock::timeout(
        left,
        Box::pin(api::plan_resume(services, &context, state, index, false)),
    )
    .await?
    .err()?;
    match error {
        error if error == resync::history_gone(index) => Some(format!(
            "Retention lease doesn't exist. Replication can't be resumed for {index}"
        )),
        error if error.is_retryable() => None,
        error => Some(error.to_string()),
    }
}

/// Returns why an existing index cannot be delta-resynced. If that is not known by `until`, returns
/// `None` and leaves it to the task.
async fn resync_obstacle(
    services: &CcrServices,
    leader: (&str, Option<&UseRoles>),
    index: &str,
    until: Instant,
) -> Option<String> {
    let left = until.saturating_duration_since(clock::now());
    let context = Context::with_timeout(Subject::Node, Verb::Start.action(), left);
    match clock::timeout(
        left,
        Box::pin(resync::examine(services, &context, leader, index, index)),
    )
    .await?
    {
        Ok(Some(Obstacle::NameTaken)) => Some(name_taken(index)),
        Ok(obstacle) => Some(obstacle?.error(index).to_string()),
        Err(error) => (!error.is_retryable()).then(|| error.to_string()),
    }
}

/// The error for a name in use. OpenSearch's replication plugin spells it with an apostrophe in
/// bulk requests only.
fn name_taken(index: &str) -> String {
    format!("Can't use same index again for replication. Delete the index:{index}")
}

/// Returns why the cluster state rules out the operation for an index. Pure.
fn refusal(state: &ClusterState, verb: Verb, index: &str) -> Option<String> {
    let entry = state.replications.get(index);
    if entry.is_some_and(|entry| !entry.has_failed())
        && let Some(group) = state.group_of_follower(index)
    {
        let instead = match verb {
            Verb::Start => "_status",
            Verb::Stop => "_promote",
            Verb::Pause => "_pause",
            Verb::Resume => "_resume",
        };
        return Some(api::member_refusal(index, group, instead).to_string());
    }
    match (verb, entry.map(|entry| entry.plugin_state())) {
        (Verb::Start, None | Some(ReplicationState::Failed)) => None,
        (Verb::Start, Some(_)) => Some(name_taken(index)),
        (_, None) => Some(format!("No replication in progress for index:{index}")),
        (Verb::Pause, Some(ReplicationState::Paused)) => {
            Some(format!("Index {index} is already paused"))
        }
        (Verb::Resume, Some(ReplicationState::Running | ReplicationState::Failed)) => {
            Some(format!("Replication on Index {index} is already running"))
        }
        _ => None,
    }
}

async fn run(services: &CcrServices, order: &Order, todo: &[String], task: &BulkTask) {
    let state = services.cluster.state();
    let batch = BULK_BATCH_SIZE.get(&state).max(1);
    let minutes = u64::from(BULK_POLL_MINUTES.get(&state));
    let deadline = clock::now() + Duration::from_secs(60 * minutes);
    for names in todo.chunks(batch) {
        if task.is_cancelled() {
            return;
        }
        let each = names.iter().map(async |name| {
            if clock::now() >= deadline {
                return task.failed(
                    name,
                    format!("Timed out waiting for [{name}] after {minutes} minutes"),
                );
            }
            match apply_to_index(services, order, name, task).await {
                Ok(()) => task.succeeded(),
                // The cancellation prevented a retry, so the index counts as cancelled.
                Err(error) if error.is_retryable() && task.is_cancelled() => {}
                Err(error) => task.failed(name, error.to_string()),
            }
        });
        tandem_common::join_all(each).await;
    }
}

async fn apply_to_index(
    services: &CcrServices,
    order: &Order,
    index: &str,
    task: &BulkTask,
) -> Result<()> {
    let mut tries = 0;
    loop {
        let context = Context::with_timeout(order.subject.clone(), order.verb.action(), ONE_LIMIT);
        access::require_index(
            &services.access,
            &context,
            &[order.verb.index_action()],
            index,
        )?;
        let outcome = match order.verb {
            Verb::Start => {
                let request = StartRequest {
                    follower_index: index.to_owned(),
                    leader_alias: order.alias.clone(),
                    roles: order.roles.clone(),
                    leader_index: Some(index.to_owned()),
                    ..StartRequest::default()
                };
                api::start(services, &context, request).await
            }
            Verb::Stop => api::stop(services, &context, index).await,
            Verb::Pause => {
                api::pause(
                    &services.cluster,
                    &context,
                    index,
                    Some("bulk_pause".into()),
                )
                .await
            }
            Verb::Resume => api::resume(services, &context, index, false).await,
        };
        match outcome {
            Err(error) if error.is_retryable() && tries < RETRIES && !task.is_cancelled() => {
                tries += 1;
                log::info!(index, %error, "retrying a bulk replication task");
                clock::timeout(RETRY_WAIT, task.cancelled()).await;
            }
            other => return other,
        }
    }
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The status of a bulk task, if it is known.
    GetBulkStatus(id: u64) -> Option<BulkStatus>, "BulkStatus" => "BulkStatus" { Ok(services.bulk.status(id)) }
    /// Cancels a bulk task. Returns whether it was still running.
    CancelBulk(id: u64) -> bool, "BulkCancel" => "Cancelled" { Ok(services.bulk.cancel(id)) }
}

/// Returns the status of a bulk task on any node.
///
/// # Errors
/// `resource_not_found_exception`.
#[tandem_common::boxed]
pub async fn task_status(
    services: &CcrServices,
    context: &Context,
    id: &str,
) -> Result<BulkStatus> {
    let task = task_id(&services.cluster, id)?;
    let mut status = ask(
        services,
        context,
        &task.node,
        GetBulkStatus(task.id),
        STATS_TIMEOUT,
    )
    .await?
    .ok_or_else(|| unknown(id))?;
    let is_shown = roles::shown(services, context);
    status.failed.retain(|(index, _)| is_shown(index));
    Ok(status)
}

/// Cancels a bulk task. Its unprocessed indices count as cancelled.
///
/// # Errors
/// `resource_not_found_exception`.
#[tandem_common::boxed]
pub async fn cancel(services: &CcrServices, context: &Context, id: &str) -> Result<()> {
    let task = task_id(&services.cluster, id)?;
    if ask(
        services,
        context,
        &task.node,
        CancelBulk(task.id),
        STATS_TIMEOUT,
    )
    .await?
    {
        Ok(())
    } else {
        Err(unknown(id))
    }
}

fn task_id(cluster: &ClusterService, id: &str) -> Result<TaskId> {
    TaskId::parse(id)
        .ok()
        .filter(|task| cluster.state().nodes.contains_key(&task.node))
        .ok_or_else(|| unknown(id))
}

fn unknown(id: &str) -> Error {
    Error::ResourceNotFound {
        reason: format!("Task {id} not found or already completed"),
    }
}

/// Returns the replication status of every matching index, including non-followers. Sorted by the
/// number after the last `-`, then by name.
///
/// # Errors
/// The pattern is empty, starts with `_`, or is an invalid index name without a wildcard.
#[tandem_common::boxed]
pub async fn status_of(
    services: &CcrServices,
    context: &Context,
    asked: &str,
) -> Result<Vec<(String, status::ReplicationStatus)>> {
    if asked.is_empty() {
        return Err(Error::IndexNotFound {
            index: String::new(),
        });
    }
    if asked.starts_with('_') {
        return Err(Error::InvalidIndexName {
            name: asked.to_owned(),
            detail: "must not start with '_'.".into(),
        });
    }
    if !asked.contains('*') {
        index_names::validate(asked)?;
    }
    let mut found = local_names(&services.cluster.state(), asked);
    found.sort_by_key(|name| (trailing_number(name).unwrap_or(u64::MAX), name.clone()));
    status::of_each(services, context, found).await
}

fn trailing_number(name: &str) -> Option<u64> {
    name.rsplit_once('-')?.1.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_parameters_are_reported() {
        let request = |pattern: &str| BulkRequest {
            pattern: Some(pattern.into()),
            ..BulkRequest::default()
        };
        assert_eq!(
            checked(Verb::Stop, &BulkRequest::default())
                .unwrap_err()
                .to_string(),
            "Validation Failed: 1: pattern is required;"
        );
        assert!(
            checked(Verb::Start, &request("a*"))
                .unwrap_err()
                .to_string()
                .contains("leader_alias is required for bulk start")
        );
        assert!(checked(Verb::Pause, &request("a*")).is_ok());
        assert_eq!(
            refusal(&ClusterState::default(), Verb::Stop, "a").as_deref(),
            Some("No replication in progress for index:a")
        );
        assert_eq!(refusal(&ClusterState::default(), Verb::Start, "a"), None);
    }

    #[test]
    fn names_are_ordered_by_their_number() {
        assert_eq!(
            (
                trailing_number("a-12"),
                trailing_number("a-b"),
                trailing_number("a")
            ),
            (Some(12), None, None)
        );
    }
}
