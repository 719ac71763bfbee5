//! The `_cat` and `_list` APIs.
//!
//! - *What it is*: one file per table, and the rendering of tables.
//! - *Types to know*: `Table`, `Column`, `Cell`.
//! - **Invariants**: columns have OpenSearch's names, aliases and order. A table calls one action.
//! - *How it fails*: an unknown sort key is an error; an unknown column is left out.
//! - *How it is tested*: unit tests.

mod aliases;
mod allocation;
mod cluster_manager;
mod count;
mod fielddata;
mod health;
mod indices;
mod limits;
mod list;
mod nodeattrs;
mod nodes;
mod pending_tasks;
mod plugins;
mod recovery;
mod segment_replication;
mod segments;
mod shards;
mod statistics;
mod table;
mod tasks;
mod templates;
mod thread_pool;

use super::{App, Call};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
pub(crate) use nodes::abbreviated;
use std::collections::HashMap;
pub(crate) use table::{Cell, Column, TABLE, Table};
use tandem_action::monitor::nodes as nodes_action;
use tandem_action::monitor::nodes::host_of;
use tandem_common::env::clock;
use tandem_common::{Action, NodeId, Result};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let mut routes = vec![Route::new(
        &[Method::GET],
        "/_cat",
        Action("cluster:monitor/main"),
        &[],
        overview,
    )];
    routes.extend(indices::routes());
    routes.extend(health::routes());
    routes.extend(count::routes());
    routes.extend(shards::routes());
    routes.extend(nodes::routes());
    routes.extend(aliases::routes());
    routes.extend(segments::routes());
    routes.extend(templates::routes());
    for more in [
        allocation::routes,
        cluster_manager::routes,
        fielddata::routes,
        list::routes,
        nodeattrs::routes,
        pending_tasks::routes,
        plugins::routes,
        recovery::routes,
        segment_replication::routes,
        tasks::routes,
        thread_pool::routes,
    ] {
        routes.extend(more());
    }
    routes
}

/// Lists the `_cat` endpoints.
async fn overview(_app: App, _call: Call) -> Result<Response> {
    Ok(overview_of("=^.^=", "/_cat/"))
}

/// Lists the endpoints below `prefix`. The first line is `face`, an emoticon as in OpenSearch.
fn overview_of(face: &str, prefix: &str) -> Response {
    let mut paths: Vec<&str> = crate::routes()
        .iter()
        .map(|route| route.path)
        .filter(|path| path.starts_with(prefix))
        .collect();
    paths.sort_unstable();
    Response::text(format!("{face}\n{}\n", paths.join("\n")))
}

/// Returns the host of each node.
async fn hosts(app: &App, call: &Call) -> Result<HashMap<NodeId, String>> {
    let nodes = nodes_action::execute(&app.services, &call.context).await?;
    Ok(nodes
        .into_iter()
        .map(|node| (node.id, host_of(&node.transport_address)))
        .collect())
}

/// The id of a node: short unless `full_id` asks for all of it.
fn id_cell(call: &Call, id: &str) -> Result<Cell> {
    let full = call.params.bool("full_id", false)?;
    Ok(if full {
        id.into()
    } else {
        id.get(..4).unwrap_or(id).into()
    })
}

/// Whether the help page is asked for.
pub(crate) fn wants_help(call: &Call) -> Result<bool> {
    call.params.bool("help", false)
}

/// Returns the `epoch` and `timestamp` cells for the current time.
fn now_cells() -> [Cell; 2] {
    let seconds = clock::wall_millis().div_euclid(1000);
    [Cell::Number(seconds), Cell::Text(clock_text(seconds))]
}

/// Formats epoch seconds as `HH:MM:SS` in UTC.
pub(crate) fn clock_text(seconds: i64) -> String {
    let day = seconds.rem_euclid(86_400);
    format!("{:02}:{:02}:{:02}", day / 3600, day / 60 % 60, day % 60)
}

/// The first of the two columns that `now_cells` fills.
const EPOCH: Column = Column {
    name: "epoch",
    aliases: &["t", "time"],
    doc: "seconds since 1970-01-01 00:00:00",
    shown: true,
    right: false,
};
/// See [`EPOCH`].
const TIMESTAMP: Column = Column {
    name: "timestamp",
    aliases: &["ts", "hms", "hhmmss"],
    doc: "time in HH:MM:SS",
    shown: true,
    right: false,
};

/// A column of text.
pub(crate) const fn text(
    name: &'static str,
    aliases: &'static [&'static str],
    doc: &'static str,
) -> Column {
    Column {
        name,
        aliases,
        doc,
        shown: true,
        right: false,
    }
}

/// A column of numbers.
pub(crate) const fn number(
    name: &'static str,
    aliases: &'static [&'static str],
    doc: &'static str,
) -> Column {
    Column {
        name,
        aliases,
        doc,
        shown: true,
        right: true,
    }
}

/// A column that is shown only when it is asked for.
pub(crate) const fn on_demand(column: Column) -> Column {
    Column {
        shown: false,
        ..column
    }
}

/// A node for the tests of tables.
#[cfg(test)]
fn some_node() -> nodes_action::NodeDescription {
    nodes_action::NodeDescription {
        id: NodeId("node".into()),
        name: "n".into(),
        session: tandem_common::SessionId(1),
        roles: Vec::new(),
        attributes: Vec::new(),
        http_address: "h:1".into(),
        transport_address: "h:2".into(),
        is_cluster_manager: false,
    }
}
