//! `_cat/nodeattrs`: the custom attributes of nodes.

use super::{App, Call, Cell, Column, TABLE, Table, number, on_demand, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use tandem_action::monitor::node_stats;
use tandem_action::monitor::nodes::host_of;
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    text("node", &["name"], "node name"),
    on_demand(text("id", &["id", "nodeId"], "unique node id")),
    on_demand(number("pid", &["p"], "process id")),
    text("host", &["h"], "host name"),
    text("ip", &["i"], "ip address"),
    on_demand(number("port", &["po"], "bound transport port")),
    text("attr", &["attr.name"], "attribute description"),
    text("value", &["attr.value"], "attribute value"),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    vec![Route::new(
        &[Method::GET],
        "/_cat/nodeattrs",
        Action("cluster:monitor/nodes/info"),
        &[TABLE, &["full_id"]],
        table,
    )]
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let mut rows = Vec::new();
    for (node, stats) in node_stats::execute(&app.services, &call.context, "").await? {
        let host = host_of(&node.transport_address);
        let port = node
            .transport_address
            .rsplit_once(':')
            .map(|(_, port)| port);
        for (name, value) in &node.attributes {
            rows.push(vec![
                node.name.as_str().into(),
                super::id_cell(&call, node.id.as_str())?,
                stats.as_ref().map_or(Cell::None, |stats| {
                    Cell::Number(i64::from(stats.process_id))
                }),
                Cell::Text(host.clone()),
                Cell::Text(host.clone()),
                port.into(),
                name.as_str().into(),
                value.as_str().into(),
            ]);
        }
    }
    Table::new(COLUMNS, rows).answer(&call, &[])
}
