//! `cluster:monitor/task/get`, `cluster:monitor/tasks/lists`, `cluster:admin/tasks/cancel`: the
//! task management API.
//!
//! Each node tracks its own tasks. Requests have no child tasks; only persistent tasks have a
//! parent. Descriptions and results contain index names and queries, so they are shown only to the
//! task's user and to users who may see every index.

use super::nodes::{self, NodeDescription};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use crate::task_manager::{BY_USER, CLUSTER};
pub use crate::task_manager::{Finished, Task, TaskFilter, TaskInfo};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Context, Error, NodeId, Result, Subject};
use tandem_security::access;

/// A task id: `node:number`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskId {
    /// The node that runs the task.
    pub node: NodeId,
    /// The task number on that node.
    pub id: u64,
}

impl TaskId {
    /// Parses `node:number`.
    ///
    /// # Errors
    /// `malformed task id x`
    pub fn parse(text: &str) -> Result<TaskId> {
        let malformed = |cause| Error::IllegalArgument {
            reason: format!("malformed task id {text}"),
            cause,
        };
        let (node, number) = text
            .rsplit_once(':')
            .filter(|(node, _)| !node.is_empty())
            .ok_or_else(|| malformed(None))?;
        let id = number.parse().map_err(|_| {
            malformed(Some(Box::new(Error::NumberFormat {
                input: number.to_owned(),
            })))
        })?;
        Ok(TaskId {
            node: NodeId(node.to_owned()),
            id,
        })
    }
}

/// A request to list or cancel tasks.
#[derive(Clone, Debug, Default)]
pub struct TasksRequest {
    /// A node filter for [`nodes::pick`]; empty for all nodes.
    pub nodes: String,
    /// Patterns of actions; empty for all.
    pub actions: Vec<String>,
    /// Selects only the children of this task.
    pub parent: Option<TaskId>,
    /// How long to wait for the tasks to complete; `None` not to wait.
    pub wait: Option<Duration>,
}

/// The tasks of one node.
#[derive(Clone, Debug)]
pub struct NodeTasks {
    /// The node, or only its id if it is not in the cluster.
    pub node: Result<NodeDescription, NodeId>,
    /// The tasks sorted by number, or the node's error.
    pub tasks: Result<Vec<TaskInfo>>,
}

/// A node-level request to list or cancel tasks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeTasksRequest {
    /// Selects the tasks.
    pub filter: TaskFilter,
    /// Whether to cancel the cancellable ones.
    pub cancel: bool,
    /// How long to wait for the tasks to complete; `None` not to wait.
    pub wait: Option<Duration>,
    /// The task that sends this request. It is excluded from the wait, or it would wait for itself.
    pub asker: (NodeId, u64),
}

/// Lists the running tasks of the selected nodes.
#[tandem_common::boxed]
pub async fn list(services: &Services, context: &Context, request: TasksRequest) -> Vec<NodeTasks> {
    send_to_nodes(services, context, request, false).await
}

/// Cancels the tasks that can be cancelled.
#[tandem_common::boxed]
pub async fn cancel(
    services: &Services,
    context: &Context,
    request: TasksRequest,
) -> Vec<NodeTasks> {
    send_to_nodes(services, context, request, true).await
}

async fn send_to_nodes(
    services: &Services,
    context: &Context,
    request: TasksRequest,
    cancel: bool,
) -> Vec<NodeTasks> {
    if request
        .parent
        .as_ref()
        .is_some_and(|parent| parent.node.as_str() != CLUSTER)
    {
        return Vec::new();
    }
    let filter = TaskFilter {
        id: None,
        actions: request.actions,
        parent: request.parent.map(|parent| parent.id),
    };
    let order = NodeTasksRequest {
        filter,
        cancel,
        wait: request.wait,
        asker: asker(&services.cluster, context),
    };
    let asked = nodes::pick(&services.cluster, &request.nodes)
        .into_iter()
        .map(async |node| {
            let tasks = send_to_node(services, context, &node.id, &order).await;
            NodeTasks {
                node: Ok(node),
                tasks,
            }
        });
    tandem_common::join_all(asked).await
}

/// Cancels one task.
#[tandem_common::boxed]
pub async fn cancel_one(
    services: &Services,
    context: &Context,
    task: &TaskId,
    wait: Option<Duration>,
) -> NodeTasks {
    let Some(node) = nodes::all(&services.cluster)
        .into_iter()
        .find(|node| node.id == task.node)
    else {
        let failure = Error::NoSuchNode {
            node: task.node.to_string(),
        };
        return NodeTasks {
            node: Err(task.node.clone()),
            tasks: Err(failure),
        };
    };
    let filter = TaskFilter {
        id: Some(task.id),
        ..TaskFilter::default()
    };
    let order = NodeTasksRequest {
        filter,
        cancel: true,
        wait,
        asker: asker(&services.cluster, context),
    };
    let tasks = send_to_node(services, context, &node.id, &order).await;
    NodeTasks {
        node: Ok(node),
        tasks,
    }
}

fn asker(cluster: &ClusterService, context: &Context) -> (NodeId, u64) {
    (cluster.local_node().id.clone(), context.task)
}

async fn send_to_node(
    services: &Services,
    context: &Context,
    node: &NodeId,
    order: &NodeTasksRequest,
) -> Result<Vec<TaskInfo>> {
    let limit = STATS_TIMEOUT + order.wait.unwrap_or_default();
    let tasks = ask(services, context, node, ListTasks(order.clone()), limit).await?;
    Ok(tasks
        .into_iter()
        .map(|task| as_seen(services, context, task))
        .collect())
}

fn may_see(services: &Services, context: &Context, task: &TaskInfo) -> bool {
    matches!(&context.subject, Subject::User(user) if task.user.as_ref() == Some(&user.name))
        || access::sees_all(&services.access, context)
}

/// Removes the description of a task unless the caller may see it.
pub(crate) fn as_seen(services: &Services, context: &Context, task: TaskInfo) -> TaskInfo {
    if may_see(services, context, &task) {
        task
    } else {
        TaskInfo {
            description: String::new(),
            ..task
        }
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Lists or cancels the node's tasks.
    ListTasks(request: NodeTasksRequest) -> Vec<TaskInfo>, "Tasks" => "Tasks" { handle_local(services, request).await }
    /// Gets one running or completed task, optionally waiting this long for it to complete.
    GetTask(id: u64, wait: Option<Duration>) -> Task, "Task" => "Task" { find(services, id, wait).await }
}

/// Lists or cancels the matching tasks of this node.
///
/// # Errors
/// A task to cancel by id is missing or not cancellable; a list request times out waiting for
/// completion.
async fn handle_local(services: &Services, order: NodeTasksRequest) -> Result<Vec<TaskInfo>> {
    let manager = &services.task_manager;
    let local = &services.cluster.local_node().id;
    let mut tasks = manager.list(&order.filter);
    if order.cancel {
        if let Some(id) = order.filter.id {
            match tasks.first() {
                None => {
                    return Err(Error::ResourceNotFound {
                        reason: format!("task [{local}:{id}] is not found"),
                    });
                }
                Some(task) if !task.cancellable => {
                    return Err(Error::illegal_argument(format!(
                        "task [{local}:{id}] doesn't support cancellation"
                    )));
                }
                Some(_) => {}
            }
        }
        tasks = manager.cancel(&order.filter, BY_USER);
    }
    if let Some(wait) = order.wait {
        let is_asker = |task: &TaskInfo| order.asker.0 == *local && order.asker.1 == task.id;
        let others: Vec<u64> = tasks
            .iter()
            .filter(|task| !is_asker(task))
            .map(|task| task.id)
            .collect();
        if !manager.wait(&others, clock::now() + wait).await && !order.cancel {
            return Err(Error::Timeout {
                reason: "Timed out waiting for completion of tasks".to_owned(),
            });
        }
    }
    Ok(tasks)
}

/// Returns a running or completed task. With `wait`, first waits up to that long for it to
/// complete.
///
/// # Errors
/// `resource_not_found_exception` if the task is unknown or its node is not in the cluster.
#[tandem_common::boxed]
pub async fn get(
    services: &Services,
    context: &Context,
    task: &TaskId,
    wait: Option<Duration>,
) -> Result<Task> {
    let node = &task.node;
    let id = task.id;
    if !services.cluster.state().nodes.contains_key(node) {
        let reason = format!(
            "task [{node}:{id}] belongs to the node [{node}] which isn't part of the cluster and there is no record of the task"
        );
        return Err(Error::ResourceNotFound { reason });
    }
    match ask(
        services,
        context,
        node,
        GetTask(id, wait),
        STATS_TIMEOUT + wait.unwrap_or_default(),
    )
    .await?
    {
        Task::Running(info) => Ok(Task::Running(as_seen(services, context, info))),
        Task::Finished(finished) if may_see(services, context, &finished.info) => {
            Ok(Task::Finished(finished))
        }
        // Without its result, a task that failed would look like one that succeeded.
        Task::Finished(_) => Err(access::refusal(
            &services.access,
            context,
            &[context.action.0],
            &[],
        )),
    }
}

/// Returns a running or completed task of this node. With `wait`, first waits up to that long for
/// it to complete.
///
/// # Errors
/// The wait times out; `resource_not_found_exception` if the task is unknown.
async fn find(services: &Services, id: u64, wait: Option<Duration>) -> Result<Task> {
    let name = format!("{}:{id}", services.cluster.local_node().id);
    if let Some(wait) = wait
        && !services.task_manager.wait(&[id], clock::now() + wait).await
    {
        return Err(Error::Timeout {
            reason: format!("Timed out waiting for completion of task [{name}]"),
        });
    }
    let missing = || Error::ResourceNotFound {
        reason: format!("task [{name}] isn't running and hasn't stored its results"),
    };
    services.task_manager.find(id).await?.ok_or_else(missing)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_named_by_its_node_and_its_number() {
        assert_eq!(
            TaskId::parse("a:b:7").unwrap(),
            TaskId {
                node: NodeId("a:b".into()),
                id: 7
            }
        );
        for (text, has_cause) in [("abc", false), (":1", false), ("n:x", true)] {
            let error = TaskId::parse(text).unwrap_err();
            assert_eq!(
                (error.to_string(), error.cause().is_some()),
                (format!("malformed task id {text}"), has_cause)
            );
        }
    }
}
