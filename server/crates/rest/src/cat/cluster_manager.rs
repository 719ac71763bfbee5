//! `_cat/cluster_manager`, also under its old name: the elected cluster manager.

use super::{App, Call, Cell, Column, TABLE, Table, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use tandem_action::monitor::nodes::{self, host_of};
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    text("id", &[], "node id"),
    text("host", &["h"], "host name"),
    text("ip", &[], "ip address "),
    text("node", &["n"], "node name"),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/state");
    ["/_cat/cluster_manager", "/_cat/master"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, &[TABLE], table))
        .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let row = match nodes::pick(&app.services.cluster, "_cluster_manager").first() {
        Some(node) => {
            let host = host_of(&node.transport_address);
            vec![
                node.id.as_str().into(),
                Cell::Text(host.clone()),
                Cell::Text(host),
                node.name.as_str().into(),
            ]
        }
        None => vec!["-".into(), "-".into(), "-".into(), "-".into()],
    };
    Table::new(COLUMNS, vec![row]).answer(&call, &[])
}
