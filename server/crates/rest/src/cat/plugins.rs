//! `_cat/plugins`: the built-in features that are plugins in OpenSearch.

use super::{App, Call, Cell, Column, TABLE, Table, on_demand, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::nodes::plugins;
use crate::root::VERSION;
use http::Method;
use tandem_action::monitor::nodes;
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    on_demand(text("id", &[], "unique node id")),
    text("name", &["n"], "node name"),
    text("component", &["c"], "component"),
    text("version", &["v"], "component version"),
    on_demand(text("description", &["d"], "plugin details")),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    vec![Route::new(
        &[Method::GET],
        "/_cat/plugins",
        Action("cluster:monitor/nodes/info"),
        &[TABLE],
        table,
    )]
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let mut rows = Vec::new();
    for node in nodes::pick(&app.services.cluster, "") {
        for (name, description, _) in plugins() {
            let version = Cell::Text(format!("{VERSION}.0"));
            rows.push(vec![
                node.id.as_str().into(),
                node.name.as_str().into(),
                name.into(),
                version,
                description.into(),
            ]);
        }
    }
    Table::new(COLUMNS, rows).answer(&call, &[])
}
