//! `_tasks`: the running tasks.

use super::nodes::attributes_json;
use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_action::monitor::tasks::{self, NodeTasks, Task, TaskId, TaskInfo, TasksRequest};
use tandem_common::{Action, Error, Result};

const GET: &[&[&str]] = &[&["wait_for_completion", "timeout"]];
const LIST: &[&[&str]] = &[&["nodes", "actions", "detailed", "parent_task_id", "wait_for_completion", "timeout", "group_by"]];
const CANCEL: &[&[&str]] = &[&["nodes", "actions", "parent_task_id", "task_id", "wait_for_completion", "timeout"]];

/// The default timeout of `wait_for_completion`.
const WAIT: Duration = Duration::from_secs(30);

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let cancel_action = Action("cluster:admin/tasks/cancel");
    vec![
        Route::new(&[Method::GET], "/_tasks", Action("cluster:monitor/tasks/lists"), LIST, list),
        Route::new(&[Method::GET], "/_tasks/{task_id}", Action("cluster:monitor/task/get"), GET, get),
        Route::new(&[Method::POST], "/_tasks/_cancel", cancel_action, CANCEL, cancel),
        Route::new(&[Method::POST], "/_tasks/{task_id}/_cancel", cancel_action, CANCEL, cancel),
    ]
}

fn wait(call: &Call) -> Result<Option<Duration>> {
    let asked = call.params.bool("wait_for_completion", false)?;
    Ok(if asked { Some(call.params.time("timeout")?.unwrap_or(WAIT)) } else { None })
}

/// Reads the task filter of a request.
pub(crate) fn request(call: &Call) -> Result<TasksRequest> {
    let parent = call.params.text("parent_task_id").filter(|text| *text != "-1").map(TaskId::parse).transpose()?;
    let nodes = call.params.text("nodes").unwrap_or_default().to_owned();
    Ok(TasksRequest { nodes, actions: call.params.list("actions"), parent, wait: wait(call)? })
}

async fn list(app: App, call: Call) -> Result<Response> {
    let detailed = call.params.bool("detailed", false)?;
    let group_by = call.params.text("group_by").unwrap_or("nodes");
    if !["nodes", "parents", "none"].contains(&group_by) {
        let reason = format!("[group_by] must be one of [nodes], [parents] or [none] but was [{group_by}]");
        return Err(Error::illegal_argument(reason));
    }
    let found = tasks::list(&app.services, &call.context, request(&call)?).await;
    let mut body = failures(&found);
    match group_by {
        "nodes" => drop(body.insert("nodes".into(), by_node(&found, detailed))),
        "parents" => drop(body.insert("tasks".into(), all(&found, detailed).collect::<Map<_, _>>().into())),
        _ => drop(body.insert("tasks".into(), all(&found, detailed).map(|(_, task)| task).collect())),
    }
    Response::ok(&Value::Object(body))
}

async fn get(app: App, call: Call) -> Result<Response> {
    let id = TaskId::parse(call.value("task_id"))?;
    let node = id.node.to_string();
    let found = tasks::get(&app.services, &call.context, &id, wait(&call)?).await?;
    let mut body = Map::new();
    body.insert("completed".into(), matches!(found, Task::Finished(_)).into());
    let info = match &found {
        Task::Running(info) => info,
        Task::Finished(finished) => &finished.info,
    };
    body.insert("task".into(), described(task_json(&node, info, false), info));
    if let Task::Finished(finished) = &found {
        match &finished.outcome {
            Ok(response) => drop(body.insert("response".into(), response.clone())),
            Err(error) => drop(body.insert("error".into(), errors::item(error))),
        }
    }
    Response::ok(&Value::Object(body))
}

async fn cancel(app: App, call: Call) -> Result<Response> {
    // In the path, or as a parameter.
    let asked = match call.value("task_id") {
        "" => call.params.text("task_id").unwrap_or_default(),
        id => id,
    };
    let found = match asked {
        "" => tasks::cancel(&app.services, &call.context, request(&call)?).await,
        id => vec![tasks::cancel_one(&app.services, &call.context, &TaskId::parse(id)?, wait(&call)?).await],
    };
    let mut body = failures(&found);
    body.insert("nodes".into(), by_node(&found, false));
    Response::ok(&Value::Object(body))
}

/// Renders the tasks of one node in detail, or its failure.
pub(crate) fn detailed_json(found: NodeTasks) -> Value {
    let found = [found];
    let mut body = failures(&found);
    body.insert("nodes".into(), by_node(&found, true));
    body.into()
}

/// Renders the failures by node, if there are any.
fn failures(found: &[NodeTasks]) -> Map<String, Value> {
    let failure = |node: &NodeTasks| {
        let id = node.node.as_ref().map_or_else(|id| id, |node| &node.id);
        Some(errors::failed_node(id, node.tasks.as_ref().err()?))
    };
    let failures: Vec<Value> = found.iter().filter_map(failure).collect();
    let mut body = Map::new();
    if !failures.is_empty() {
        body.insert("node_failures".into(), failures.into());
    }
    body
}

/// Returns the nodes that responded, each with its tasks.
pub(crate) fn told(found: &[NodeTasks]) -> impl Iterator<Item = (&NodeDescription, &[TaskInfo])> {
    found.iter().filter_map(|node| Some((node.node.as_ref().ok()?, node.tasks.as_deref().ok()?)))
}

/// Every task with its name.
fn all(found: &[NodeTasks], detailed: bool) -> impl Iterator<Item = (String, Value)> {
    told(found).flat_map(move |(node, tasks)| tasks_json(node, tasks, detailed))
}

fn tasks_json(node: &NodeDescription, tasks: &[TaskInfo], detailed: bool) -> impl Iterator<Item = (String, Value)> {
    let id = node.id.as_str();
    tasks.iter().map(move |task| (format!("{id}:{}", task.id), task_json(id, task, detailed)))
}

fn by_node(found: &[NodeTasks], detailed: bool) -> Value {
    let busy = told(found).filter(|(_, tasks)| !tasks.is_empty());
    let shown = busy.map(|(node, tasks)| {
        let mut shown = json!({
            "name": node.name,
            "transport_address": node.transport_address,
            "host": host_of(&node.transport_address),
            "ip": node.transport_address,
            "roles": node.roles,
        });
        if !node.attributes.is_empty() {
            shown["attributes"] = attributes_json(node).into();
        }
        shown["tasks"] = tasks_json(node, tasks, detailed).collect::<Map<_, _>>().into();
        (node.id.to_string(), shown)
    });
    shown.collect::<Map<_, _>>().into()
}

fn task_json(node: &str, task: &TaskInfo, detailed: bool) -> Value {
    let mut headers = Map::new();
    headers.extend(task.opaque_id.iter().map(|id| ("X-Opaque-Id".to_owned(), Value::from(id.as_str()))));
    let mut body = json!({
        "node": node,
        "id": task.id,
        "type": task.kind(),
        "action": task.action,
        "start_time_in_millis": task.start_millis,
        "running_time_in_nanos": u64::try_from(task.running.as_nanos()).unwrap_or(u64::MAX),
        "cancellable": task.cancellable,
        "cancelled": task.cancelled_millis.is_some(),
    });
    if let Some(parent) = task.parent_name() {
        body["parent_task_id"] = parent.into();
    }
    body["headers"] = headers.into();
    if let Some(millis) = task.cancelled_millis {
        body["cancellation_time_millis"] = millis.into();
    }
    if !detailed {
        return body;
    }
    let mut body = described(body, task);
    body["resource_stats"] = resources_json();
    body
}

/// Renders the resource usage of a task as zeros. Time and memory are not measured per request; OpenSearch also shows zeros until it has
/// measured them.
pub(crate) fn resources_json() -> Value {
    let nothing = || json!({"cpu_time_in_nanos": 0, "memory_in_bytes": 0});
    json!({
        "average": nothing(), "total": nothing(), "min": nothing(), "max": nothing(),
        "thread_info": {"thread_executions": 0, "active_threads": 0},
    })
}

/// Inserts the `status` and the `description` of a task after its `action`.
fn described(body: Value, task: &TaskInfo) -> Value {
    let Value::Object(fields) = body else { return body };
    let mut with = Map::new();
    for (name, value) in fields {
        let is_action = name == "action";
        with.insert(name, value);
        if is_action {
            with.extend(task.status.clone().map(|status| ("status".to_owned(), status)));
            with.insert("description".into(), task.description.as_str().into());
        }
    }
    with.into()
}

#[cfg(test)]
mod tests {
    use super::*;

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
            serde_json::to_string(&described(task_json("n", &task, false), &task)).unwrap(),
            r#"{"node":"n","id":7,"type":"transport","action":"indices:data/read/search","description":"indices[a]","start_time_in_millis":1,"running_time_in_nanos":5,"cancellable":true,"cancelled":false,"headers":{"X-Opaque-Id":"me"}}"#
        );
        assert!(task_json("n", &task, false).get("description").is_none());
        assert!(task_json("n", &task, true)["resource_stats"]["total"].is_object());
    }
}
