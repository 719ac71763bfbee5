//! `_cat/tasks`: the running tasks.

use super::{
    App, Call, Cell, Column, TABLE, Table, clock_text, id_cell, on_demand, text, wants_help,
};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::absent::TaskResourcesJson;
use crate::monitor::tasks;
use crate::root::VERSION;
use http::Method;
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_action::monitor::tasks::{TaskInfo, list};
use tandem_common::{Action, Result};

const COLUMNS: [Column; 17] = [
    on_demand(text("id", &[], "id of the task with the node")),
    text("action", &["ac"], "task action"),
    text("task_id", &["ti"], "unique task id"),
    text("parent_task_id", &["pti"], "parent task id"),
    text("type", &["ty"], "task type"),
    text("start_time", &["start"], "start time in ms"),
    text(
        "timestamp",
        &["ts", "hms", "hhmmss"],
        "start time in HH:MM:SS",
    ),
    on_demand(text("running_time_ns", &["time"], "running time ns")),
    text("running_time", &["time"], "running time"),
    on_demand(text("node_id", &["ni"], "unique node id")),
    text("ip", &["i"], "ip address"),
    on_demand(text("port", &["po"], "bound transport port")),
    text("node", &["n"], "node name"),
    on_demand(text("version", &["v"], "es version")),
    on_demand(text("x_opaque_id", &["x"], "X-Opaque-ID header")),
    text("description", &["desc"], "task action"),
    on_demand(text(
        "resource_stats",
        &[],
        "resource consumption info of the task",
    )),
];
/// The number of columns without `detailed`.
const BRIEF: usize = 15;

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let params: &[&[&str]] = &[
        TABLE,
        &["nodes", "actions", "detailed", "parent_task_id", "full_id"],
    ];
    vec![Route::new(
        &[Method::GET],
        "/_cat/tasks",
        Action("cluster:monitor/tasks/lists"),
        params,
        table,
    )]
}

async fn table(app: App, call: Call) -> Result<Response> {
    let shown = if call.params.bool("detailed", false)? {
        COLUMNS.len()
    } else {
        BRIEF
    };
    let columns = &COLUMNS[..shown];
    if wants_help(&call)? {
        return Ok(Table::help(columns));
    }
    let found = list(&app.services, &call.context, tasks::request(&call)?).await;
    let mut rows = Vec::new();
    for (node, tasks) in tasks::told(&found) {
        for task in tasks {
            let mut row = row(id_cell(&call, node.id.as_str())?, node, task);
            row.truncate(shown);
            rows.push(row);
        }
    }
    Table::new(columns, rows).answer(&call, &[])
}

fn row(node_id: Cell, node: &NodeDescription, task: &TaskInfo) -> Vec<Cell> {
    vec![
        Cell::Text(task.id.to_string()),
        task.action.as_str().into(),
        Cell::Text(format!("{}:{}", node.id, task.id)),
        task.parent_name().map_or_else(|| "-".into(), Cell::Text),
        task.kind().into(),
        Cell::Number(task.start_millis),
        Cell::Text(clock_text(task.start_millis.div_euclid(1000))),
        Cell::Text(task.running.as_nanos().to_string()),
        Cell::Time(task.running),
        node_id,
        Cell::Text(host_of(&node.transport_address)),
        node.transport_address
            .rsplit_once(':')
            .map(|(_, port)| port)
            .into(),
        node.name.as_str().into(),
        VERSION.into(),
        task.opaque_id.as_deref().unwrap_or("-").into(),
        task.description.as_str().into(),
        Cell::Text(serde_json::to_string_pretty(&TaskResourcesJson::default()).unwrap_or_default()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cat::some_node;
    use std::time::Duration;

    #[test]
    fn a_task_has_a_value_for_each_column() {
        let task = TaskInfo {
            id: 7,
            action: "indices:data/read/search".into(),
            description: "indices[a]".into(),
            start_millis: 3_723_004,
            running: Duration::from_millis(5),
            cancellable: true,
            cancelled_millis: None,
            opaque_id: None,
            parent: None,
            user: None,
            status: None,
        };
        let row = row("node".into(), &some_node(), &task);
        assert_eq!(row.len(), COLUMNS.len());
        assert_eq!(
            (&row[2], &row[6]),
            (&Cell::Text("node:7".into()), &Cell::Text("01:02:03".into()))
        );
    }
}
