//! `_cat/pending_tasks`: changes of the cluster state that wait at the cluster manager.

use super::{App, Call, Cell, Column, TABLE, Table, number, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use std::time::Duration;
use tandem_action::monitor::pending_tasks;
use tandem_cluster::service::PendingChange;
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    number("insertOrder", &["o"], "task insertion order"),
    number("timeInQueue", &["t"], "how long task has been in queue"),
    text("priority", &["p"], "task priority"),
    text("source", &["s"], "task source"),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    vec![Route::new(
        &[Method::GET],
        "/_cat/pending_tasks",
        Action("cluster:monitor/task"),
        &[TABLE],
        table,
    )]
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let row = |change: PendingChange| {
        vec![
            Cell::Number(i64::try_from(change.order).unwrap_or(i64::MAX)),
            Cell::Time(Duration::from_millis(change.in_queue_millis)),
            Cell::Text(change.priority),
            Cell::Text(change.source),
        ]
    };
    let changes = pending_tasks::execute(&app.services, &call.context).await?;
    Table::new(COLUMNS, changes.into_iter().map(row).collect()).answer(&call, &[])
}
