//! `_cat/allocation`: the shard count and disk usage of each node.

use super::{App, Call, Cell, Column, TABLE, Table, number, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use tandem_action::monitor::node_stats::{self, Disk};
use tandem_action::monitor::nodes::host_of;
use tandem_action::monitor::stats::ShardCopy;
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    number("shards", &["s"], "number of shards on node"),
    number(
        "disk.indices",
        &["di", "diskIndices"],
        "disk used by OpenSearch indices",
    ),
    number(
        "disk.used",
        &["du", "diskUsed"],
        "disk used (total, not just OpenSearch)",
    ),
    number("disk.avail", &["da", "diskAvail"], "disk available"),
    number(
        "disk.total",
        &["dt", "diskTotal"],
        "total capacity of all volumes",
    ),
    number("disk.percent", &["dp", "diskPercent"], "percent disk used"),
    text("host", &["h"], "host of node"),
    text("ip", &[], "ip of node"),
    text("node", &["n"], "name of node"),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/nodes/stats");
    ["/_cat/allocation", "/_cat/allocation/{node}"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, &[TABLE], table))
        .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let filter = if call.value("node").is_empty() {
        "data:true"
    } else {
        call.value("node")
    };
    let responses = node_stats::execute(&app.services, &call.context, filter).await?;
    let indices = node_stats::all_indices(&app.services, &call.context).await?;
    let copies: Vec<&ShardCopy> = indices.iter().flat_map(|index| &index.copies).collect();
    let mut rows = Vec::new();
    for (node, outcome) in &responses {
        let here = copies
            .iter()
            .filter(|copy| copy.node.as_ref() == Some(&node.id));
        let bytes = here
            .clone()
            .filter_map(|copy| copy.stats.as_ref())
            .map(|stats| stats.store_bytes)
            .sum();
        let mut row = vec![
            Cell::Number(i64::try_from(here.count()).unwrap_or(i64::MAX)),
            Cell::Bytes(bytes),
        ];
        row.extend(disk_cells(outcome.as_ref().ok().map(|stats| &stats.disk)));
        let host = host_of(&node.transport_address);
        row.extend([
            Cell::Text(host.clone()),
            Cell::Text(host),
            node.name.as_str().into(),
        ]);
        rows.push(row);
    }
    let homeless = copies.iter().filter(|copy| copy.node.is_none()).count();
    if homeless > 0 {
        let mut row = vec![Cell::Number(i64::try_from(homeless).unwrap_or(i64::MAX))];
        row.extend(std::iter::repeat_n(Cell::None, COLUMNS.len() - 2));
        row.push("UNASSIGNED".into());
        rows.push(row);
    }
    Table::new(COLUMNS, rows).answer(&call, &[])
}

/// Returns the used, available and total bytes, and the percentage used.
fn disk_cells(disk: Option<&Disk>) -> [Cell; 4] {
    let Some(disk) = disk.filter(|disk| disk.total > 0) else {
        return [Cell::None, Cell::None, Cell::None, Cell::None];
    };
    let used = disk.total.saturating_sub(disk.available);
    let percent = i64::try_from(used.saturating_mul(100) / disk.total).unwrap_or(100);
    [
        Cell::Bytes(used),
        Cell::Bytes(disk.available),
        Cell::Bytes(disk.total),
        Cell::Number(percent),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_usage_is_a_percentage_of_the_total() {
        let disk = Disk {
            path: "x".into(),
            total: 1000,
            available: 250,
        };
        assert_eq!(
            disk_cells(Some(&disk)),
            [
                Cell::Bytes(750),
                Cell::Bytes(250),
                Cell::Bytes(1000),
                Cell::Number(75)
            ]
        );
        assert_eq!(
            disk_cells(Some(&Disk::default())),
            [Cell::None, Cell::None, Cell::None, Cell::None]
        );
    }
}
