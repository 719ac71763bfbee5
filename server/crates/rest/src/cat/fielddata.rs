//! `_cat/fielddata`: the memory that field data uses on each node, by field.

use super::{App, Call, Cell, Column, TABLE, Table, number, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use tandem_action::monitor::{node_stats, nodes, stats};
use tandem_common::pattern::matches;
use tandem_common::settings::split_list;
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    text("id", &[], "node id"),
    text("host", &["h"], "host name"),
    text("ip", &[], "ip address"),
    text("node", &["n"], "node name"),
    text("field", &["f"], "field name"),
    number("size", &["s"], "memory of its field data"),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let route = |path| {
        Route::new(
            &[Method::GET],
            path,
            Action("cluster:monitor/nodes/stats"),
            &[TABLE, &["fields"]],
            table,
        )
    };
    ["/_cat/fielddata", "/_cat/fielddata/{fields}"]
        .map(route)
        .into()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let patterns = [split_list(call.value("fields")), call.params.list("fields")].concat();
    let indices = node_stats::all_indices(&app.services, &call.context).await?;
    let mut rows = Vec::new();
    for node in nodes::execute(&app.services, &call.context).await? {
        let host = nodes::host_of(&node.transport_address);
        for (field, bytes) in stats::sum_on(&node.id, &indices).field_data {
            if patterns.is_empty() || patterns.iter().any(|pattern| matches(pattern, &field)) {
                let names = [node.id.as_str(), &host, &host, &node.name, &field].map(Cell::from);
                rows.push(names.into_iter().chain([Cell::Bytes(bytes)]).collect());
            }
        }
    }
    Table::new(COLUMNS, rows).answer(&call, &[])
}
