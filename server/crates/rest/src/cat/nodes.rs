//! `_cat/nodes`: the nodes and their statistics.

use super::statistics::{self, Statistic};
use super::{App, Call, Cell, Column, TABLE, Table, id_cell, number, on_demand, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::root::VERSION;
use http::Method;
use std::sync::LazyLock;
use std::time::Duration;
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_common::{Action, Result};

/// The heap columns show the resident memory of the process.
const OF_NODE: &[Column] = &[
    on_demand(text("id", &["id", "nodeId"], "unique node id")),
    on_demand(text("pid", &["p"], "process id")),
    text("ip", &["i"], "ip address"),
    on_demand(text("port", &["po"], "bound transport port")),
    on_demand(text("http_address", &["http"], "bound http address")),
    on_demand(text("version", &["v"], "os version")),
    on_demand(text("type", &["t"], "os distribution type")),
    on_demand(text("build", &["b"], "os build hash")),
    on_demand(text("jdk", &["j"], "jdk version")),
    on_demand(number(
        "disk.total",
        &["dt", "diskTotal"],
        "total disk space",
    )),
    on_demand(number("disk.used", &["du", "diskUsed"], "used disk space")),
    on_demand(number(
        "disk.avail",
        &["d", "da", "disk", "diskAvail"],
        "available disk space",
    )),
    on_demand(number(
        "disk.used_percent",
        &["dup", "diskUsedPercent"],
        "used disk space percentage",
    )),
    on_demand(number("heap.current", &["hc", "heapCurrent"], "used heap")),
    number("heap.percent", &["hp", "heapPercent"], "used heap ratio"),
    on_demand(number(
        "heap.max",
        &["hm", "heapMax"],
        "max configured heap",
    )),
    on_demand(number(
        "ram.current",
        &["rc", "ramCurrent"],
        "used machine memory",
    )),
    number(
        "ram.percent",
        &["rp", "ramPercent"],
        "used machine memory ratio",
    ),
    on_demand(number("ram.max", &["rm", "ramMax"], "total machine memory")),
    on_demand(number(
        "file_desc.current",
        &["fdc", "fileDescriptorCurrent"],
        "used file descriptors",
    )),
    on_demand(number(
        "file_desc.percent",
        &["fdp", "fileDescriptorPercent"],
        "used file descriptor ratio",
    )),
    on_demand(number(
        "file_desc.max",
        &["fdm", "fileDescriptorMax"],
        "max file descriptors",
    )),
    number("cpu", &["cpu"], "recent cpu usage"),
    number("load_1m", &["l"], "1m load avg"),
    number("load_5m", &["l"], "5m load avg"),
    number("load_15m", &["l"], "15m load avg"),
    on_demand(number("uptime", &["u"], "node uptime")),
    text(
        "node.role",
        &["r", "role", "nodeRole"],
        "m:master eligible node, d:data node, i:ingest node, -:coordinating node only",
    ),
    text(
        "node.roles",
        &["rs", "all roles"],
        " -:coordinating node only",
    ),
    text(
        "cluster_manager",
        &["cm", "m", "master"],
        "*:current cluster manager",
    ),
    text("name", &["n"], "node name"),
];

/// The statistics of the shard copies on a node.
const STATISTICS: [&[Statistic]; 9] = [
    &statistics::CACHES,
    &statistics::CACHES_OF_NODE,
    &statistics::REQUEST_CACHE,
    &statistics::WORK,
    &statistics::SCRIPTS,
    &statistics::SEARCHES,
    &statistics::POINTS_OF_NODE,
    &statistics::SEGMENTS,
    &statistics::SUGGESTIONS,
];

static COLUMNS: LazyLock<Vec<Column>> = LazyLock::new(|| {
    OF_NODE
        .iter()
        .copied()
        .chain(STATISTICS.into_iter().flat_map(statistics::columns))
        .collect()
});

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let params: &[&[&str]] = &[TABLE, &["full_id"]];
    vec![Route::new(
        &[Method::GET],
        "/_cat/nodes",
        Action("cluster:monitor/nodes/info"),
        params,
        table,
    )]
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(&COLUMNS));
    }
    let indices = node_stats::all_indices(&app.services, &call.context).await?;
    let mut rows = Vec::new();
    for (node, stats) in node_stats::with_shards(&app.services, &call.context, "").await? {
        let stats = stats.as_ref().ok();
        let mut row = described(&call, &node, stats)?;
        row.extend(measured(stats));
        row.extend(named(&node));
        let done = stats
            .map(|stats| stats.shard_sums(&node.id, &indices))
            .unwrap_or_default();
        row.extend(
            STATISTICS
                .into_iter()
                .flat_map(|list| statistics::cells(list, Some(&done))),
        );
        let (compilations, evictions) = stats.map(|stats| stats.scripts).unwrap_or_default();
        for (column, cell) in COLUMNS.iter().zip(&mut row) {
            match column.name {
                "script.compilations" => *cell = count(compilations),
                "script.cache_evictions" => *cell = count(evictions),
                _ => {}
            }
        }
        rows.push(row);
    }
    Table::new(&COLUMNS, rows).answer(&call, &[])
}

/// The columns from `id` to `jdk`.
fn described(call: &Call, node: &NodeDescription, stats: Option<&NodeStats>) -> Result<Vec<Cell>> {
    let port = node
        .transport_address
        .rsplit_once(':')
        .map(|(_, port)| port);
    Ok(vec![
        id_cell(call, node.id.as_str())?,
        stats.map_or(Cell::None, |stats| {
            Cell::Number(i64::from(stats.process_id))
        }),
        Cell::Text(host_of(&node.transport_address)),
        port.into(),
        node.http_address.as_str().into(),
        VERSION.into(),
        "tar".into(),
        stats.map(|stats| stats.build.hash.as_str()).into(),
        stats.map(|stats| stats.build.version.as_str()).into(),
    ])
}

fn percent(part: u64, whole: u64) -> Cell {
    Cell::Number(
        i64::try_from(part.saturating_mul(100).checked_div(whole).unwrap_or(0)).unwrap_or(100),
    )
}

/// The columns from `disk.total` to `uptime`.
fn measured(stats: Option<&NodeStats>) -> Vec<Cell> {
    const COUNT: usize = 18;
    let Some(stats) = stats else {
        return std::iter::repeat_n(Cell::None, COUNT).collect();
    };
    let machine = &stats.machine;
    let disk = &stats.disk;
    let disk_used = disk.total.saturating_sub(disk.available);
    let ram_used = machine
        .memory_total
        .saturating_sub(machine.memory_available);
    let [one, five, fifteen] = machine
        .load_average
        .map(|load| Cell::Text(format!("{load:.2}")));
    let share = if disk.total == 0 {
        0.0
    } else {
        disk_used as f64 * 100.0 / disk.total as f64
    };
    let cells = vec![
        Cell::Bytes(disk.total),
        Cell::Bytes(disk_used),
        Cell::Bytes(disk.available),
        Cell::Text(format!("{share:.2}")),
        Cell::Bytes(machine.resident),
        percent(machine.resident, stats.memory_max),
        Cell::Bytes(stats.memory_max),
        Cell::Bytes(ram_used),
        percent(ram_used, machine.memory_total),
        Cell::Bytes(machine.memory_total),
        count(machine.open_files),
        percent(machine.open_files, machine.open_files_max),
        count(machine.open_files_max),
        Cell::Number(i64::from(machine.cpu_percent)),
        one,
        five,
        fifteen,
        Cell::Time(Duration::from_millis(stats.uptime_millis)),
    ];
    debug_assert_eq!(cells.len(), COUNT, "as many as are left out without stats");
    cells
}

/// The columns from `node.role` to `name`.
fn named(node: &NodeDescription) -> Vec<Cell> {
    vec![
        Cell::Text(abbreviated(&node.roles)),
        Cell::Text(if node.roles.is_empty() {
            "-".to_owned()
        } else {
            node.roles.join(",")
        }),
        if node.is_cluster_manager {
            "*".into()
        } else {
            "-".into()
        },
        node.name.as_str().into(),
    ]
}

fn count(number: u64) -> Cell {
    Cell::Number(i64::try_from(number).unwrap_or(i64::MAX))
}

/// One letter for each role, sorted, as old tools read it.
pub(crate) fn abbreviated(roles: &[String]) -> String {
    let mut letters: Vec<char> = roles
        .iter()
        .filter_map(|role| match role.as_str() {
            "cluster_manager" => Some('m'),
            "data" => Some('d'),
            "ingest" => Some('i'),
            "remote_cluster_client" => Some('r'),
            _ => None,
        })
        .collect();
    letters.sort_unstable();
    if letters.is_empty() {
        "-".to_owned()
    } else {
        letters.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cat::some_node;

    #[test]
    fn roles_are_abbreviated_to_sorted_letters() {
        let roles =
            ["cluster_manager", "data", "ingest", "remote_cluster_client"].map(str::to_owned);
        assert_eq!(abbreviated(&roles), "dimr");
        assert_eq!(abbreviated(&[]), "-");
    }

    #[test]
    fn a_node_with_and_without_stats_has_a_value_for_each_column() {
        let node = some_node();
        for stats in [None, Some(&NodeStats::default())] {
            let parts = [
                described(&Call::of("", ""), &node, stats).unwrap(),
                measured(stats),
                named(&node),
                STATISTICS
                    .into_iter()
                    .flat_map(|list| statistics::cells(list, None))
                    .collect(),
            ];
            assert_eq!(parts.concat().len(), COLUMNS.len());
        }
    }
}
