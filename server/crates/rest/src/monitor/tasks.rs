//! `_tasks`: the running tasks.

use super::absent::TaskResourcesJson;
use super::nodes::{NodeHeadJson, attributes_json};
use crate::framework::routes::Route;
use crate::framework::typed::{
    ErrorJson, Json, Named, error_json, node_error_json, non_empty, response,
};
use crate::{App, Call};
use http::Method;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use std::time::Duration;
use tandem_action::monitor::nodes::NodeDescription;
use tandem_action::monitor::tasks::{self, NodeTasks, Task, TaskId, TaskInfo, TasksRequest};
use tandem_common::{Action, Error, Result};

const GET: &[&[&str]] = &[&["wait_for_completion", "timeout"]];
const LIST: &[&[&str]] = &[&[
    "nodes",
    "actions",
    "detailed",
    "parent_task_id",
    "wait_for_completion",
    "timeout",
    "group_by",
]];
const CANCEL: &[&[&str]] = &[&[
    "nodes",
    "actions",
    "parent_task_id",
    "task_id",
    "wait_for_completion",
    "timeout",
]];

/// The default timeout of `wait_for_completion`.
const WAIT: Duration = Duration::from_secs(30);

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let cancel_action = Action("cluster:admin/tasks/cancel");
    vec![
        Route::typed(
            &[Method::GET],
            "/_tasks",
            Action("cluster:monitor/tasks/lists"),
            LIST,
            list,
        ),
        Route::typed(
            &[Method::GET],
            "/_tasks/{task_id}",
            Action("cluster:monitor/task/get"),
            GET,
            get,
        ),
        Route::typed(
            &[Method::POST],
            "/_tasks/_cancel",
            cancel_action,
            CANCEL,
            cancel,
        ),
        Route::typed(
            &[Method::POST],
            "/_tasks/{task_id}/_cancel",
            cancel_action,
            CANCEL,
            cancel,
        ),
    ]
}

fn wait(call: &Call) -> Result<Option<Duration>> {
    let asked = call.params.bool("wait_for_completion", false)?;
    Ok(if asked {
        Some(call.params.time("timeout")?.unwrap_or(WAIT))
    } else {
        None
    })
}

/// Reads the task filter of a request.
pub(crate) fn request(call: &Call) -> Result<TasksRequest> {
    let parent = call
        .params
        .text("parent_task_id")
        .filter(|text| *text != "-1")
        .map(TaskId::parse)
        .transpose()?;
    let nodes = call.params.text("nodes").unwrap_or_default().to_owned();
    Ok(TasksRequest {
        nodes,
        actions: call.params.list("actions"),
        parent,
        wait: wait(call)?,
    })
}

async fn list(app: App, call: Call) -> Result<Json<TasksJson>> {
    let detailed = call.params.bool("detailed", false)?;
    let group_by = call.params.text("group_by").unwrap_or("nodes");
    if !["nodes", "parents", "none"].contains(&group_by) {
        let reason =
            format!("[group_by] must be one of [nodes], [parents] or [none] but was [{group_by}]");
        return Err(Error::illegal_argument(reason));
    }
    let found = tasks::list(&app.services, &call.context, request(&call)?).await;
    let all = told(&found).flat_map(|(node, tasks)| tasks_json(node, tasks, detailed));
    let tasks = match group_by {
        "nodes" => return Json::ok(&by_node(&found, detailed)),
        "parents" => TaskListJson::Named(all.collect()),
        _ => TaskListJson::Listed(all.map(|(_, task)| task).collect()),
    };
    Json::ok(&TasksJson {
        node_failures: failures(&found),
        nodes: None,
        tasks: Some(tasks),
    })
}

async fn get(app: App, call: Call) -> Result<Json<TaskResultJson>> {
    let id = TaskId::parse(call.value("task_id"))?;
    let node = id.node.to_string();
    let found = tasks::get(&app.services, &call.context, &id, wait(&call)?).await?;
    let (info, outcome) = match &found {
        Task::Running(info) => (info, None),
        Task::Finished(finished) => (&finished.info, Some(finished.outcome.as_ref())),
    };
    Json::ok(&TaskResultJson {
        completed: outcome.is_some(),
        task: TaskJson::of(&node, info).described(info),
        response: outcome.and_then(|outcome| outcome.ok()).cloned(),
        error: outcome.and_then(|outcome| outcome.err()).map(error_json),
    })
}

async fn cancel(app: App, call: Call) -> Result<Json<TasksJson>> {
    // In the path, or as a parameter.
    let asked = match call.value("task_id") {
        "" => call.params.text("task_id").unwrap_or_default(),
        id => id,
    };
    let found = match asked {
        "" => tasks::cancel(&app.services, &call.context, request(&call)?).await,
        id => vec![
            tasks::cancel_one(
                &app.services,
                &call.context,
                &TaskId::parse(id)?,
                wait(&call)?,
            )
            .await,
        ],
    };
    Json::ok(&by_node(&found, false))
}

/// Tasks, under `nodes` or under `tasks` as `group_by` says.
#[response]
pub(crate) struct TasksJson {
    node_failures: Option<Vec<ErrorJson>>,
    nodes: Option<Named<NodeTasksJson>>,
    tasks: Option<TaskListJson>,
}

#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum TaskListJson {
    Named(Named<TaskJson>),
    Listed(Vec<TaskJson>),
}

#[response]
struct NodeTasksJson {
    #[serde(flatten)]
    head: NodeHeadJson,
    attributes: Option<Named<String>>,
    tasks: Named<TaskJson>,
}

/// A task and, once it is completed, its `response` or its `error`.
#[response]
struct TaskResultJson {
    completed: bool,
    task: TaskJson,
    response: Option<Value>,
    error: Option<ErrorJson>,
}

/// Renders the tasks of one node in detail, or its failure.
pub(crate) fn detailed_json(found: NodeTasks) -> TasksJson {
    by_node(&[found], true)
}

/// Renders the failures by node, if there are any.
fn failures(found: &[NodeTasks]) -> Option<Vec<ErrorJson>> {
    let failure = |node: &NodeTasks| {
        let id = node.node.as_ref().map_or_else(|id| id, |node| &node.id);
        Some(node_error_json(id, node.tasks.as_ref().err()?))
    };
    non_empty(found.iter().filter_map(failure))
}

/// Returns the nodes that responded, each with its tasks.
pub(crate) fn told(found: &[NodeTasks]) -> impl Iterator<Item = (&NodeDescription, &[TaskInfo])> {
    found
        .iter()
        .filter_map(|node| Some((node.node.as_ref().ok()?, node.tasks.as_deref().ok()?)))
}

/// Returns the tasks of a node, each with its name.
fn tasks_json(
    node: &NodeDescription,
    tasks: &[TaskInfo],
    detailed: bool,
) -> impl Iterator<Item = (String, TaskJson)> {
    let id = node.id.as_str();
    tasks.iter().map(move |task| {
        let shown = TaskJson::of(id, task);
        (
            format!("{id}:{}", task.id),
            if detailed {
                shown.detailed(task)
            } else {
                shown
            },
        )
    })
}

fn by_node(found: &[NodeTasks], detailed: bool) -> TasksJson {
    let busy = told(found).filter(|(_, tasks)| !tasks.is_empty());
    let nodes = busy.map(|(node, tasks)| {
        let attributes = non_empty(attributes_json(node));
        let tasks = tasks_json(node, tasks, detailed).collect();
        (
            node.id.to_string(),
            NodeTasksJson {
                head: NodeHeadJson::of(node),
                attributes,
                tasks,
            },
        )
    });
    TasksJson {
        node_failures: failures(found),
        nodes: Some(nodes.collect()),
        tasks: None,
    }
}

#[response]
struct TaskJson {
    node: String,
    id: u64,
    r#type: &'static str,
    action: String,
    status: Option<Value>,
    description: Option<String>,
    start_time_in_millis: i64,
    running_time_in_nanos: u64,
    cancellable: bool,
    cancelled: bool,
    parent_task_id: Option<String>,
    headers: TaskHeadersJson,
    cancellation_time_millis: Option<i64>,
    resource_stats: Option<TaskResourcesJson>,
}

#[response]
struct TaskHeadersJson {
    #[serde(rename = "X-Opaque-Id")]
    opaque_id: Option<String>,
}

impl TaskJson {
    fn of(node: &str, task: &TaskInfo) -> Self {
        Self {
            node: node.to_owned(),
            id: task.id,
            r#type: task.kind(),
            action: task.action.clone(),
            status: None,
            description: None,
            start_time_in_millis: task.start_millis,
            running_time_in_nanos: u64::try_from(task.running.as_nanos()).unwrap_or(u64::MAX),
            cancellable: task.cancellable,
            cancelled: task.cancelled_millis.is_some(),
            parent_task_id: task.parent_name(),
            headers: TaskHeadersJson {
                opaque_id: task.opaque_id.clone(),
            },
            cancellation_time_millis: task.cancelled_millis,
            resource_stats: None,
        }
    }

    fn described(self, task: &TaskInfo) -> Self {
        Self {
            status: task.status.clone(),
            description: Some(task.description.clone()),
            ..self
        }
    }

    fn detailed(self, task: &TaskInfo) -> Self {
        Self {
            resource_stats: Some(TaskResourcesJson::default()),
            ..self.described(task)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_task_shows_its_description_only_when_it_is_asked_for() {
        let task = TaskInfo {
            id: 7,
            action: "indices:data/read/search".into(),
            description: "indices[a]".into(),
            start_millis: 1,
            running: Duration::from_nanos(5),
            cancellable: true,
            cancelled_millis: None,
            opaque_id: Some("me".into()),
            parent: None,
            user: None,
            status: None,
        };
        assert_eq!(
            serde_json::to_string(&TaskJson::of("n", &task).described(&task)).unwrap(),
            r#"{"node":"n","id":7,"type":"transport","action":"indices:data/read/search","description":"indices[a]","start_time_in_millis":1,"running_time_in_nanos":5,"cancellable":true,"cancelled":false,"headers":{"X-Opaque-Id":"me"}}"#
        );
        assert!(TaskJson::of("n", &task).description.is_none());
        assert!(
            json!(TaskJson::of("n", &task).detailed(&task))["resource_stats"]["total"].is_object()
        );
    }
}
