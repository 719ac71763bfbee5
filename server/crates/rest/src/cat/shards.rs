//! `_cat/shards`: every copy and where it is.

use super::statistics::{self, Statistic};
use super::{
    App, Call, Cell, Column, TABLE, Table, hosts, limits, number, on_demand, text, wants_help,
};
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;
use tandem_action::monitor::{nodes, stats, stores};
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Action, NodeId, Result};
use tandem_state::resolve::{IndexNames, IndicesOptions};

const OF_COPY: &[Column] = &[
    text("index", &["i", "idx"], "index name"),
    text("shard", &["s", "sh"], "shard name"),
    text(
        "prirep",
        &["p", "pr", "primaryOrReplica"],
        "primary or replica",
    ),
    text("state", &["st"], "shard state"),
    number("docs", &["d", "dc"], "number of docs in shard"),
    number(
        "store",
        &["sto"],
        "store size of shard (how much disk it uses)",
    ),
    text("ip", &[], "ip of node where it lives"),
    on_demand(text("id", &[], "unique id of node where it lives")),
    text("node", &["n"], "name of node where it lives"),
    on_demand(text("sync_id", &["sync_id"], "sync id")),
    on_demand(text(
        "unassigned.reason",
        &["ur"],
        "reason shard is unassigned",
    )),
    on_demand(text(
        "unassigned.at",
        &["ua"],
        "time shard became unassigned (UTC)",
    )),
    on_demand(number(
        "unassigned.for",
        &["uf"],
        "time has been unassigned",
    )),
    on_demand(text(
        "unassigned.details",
        &["ud"],
        "additional details as to why the shard became unassigned",
    )),
    on_demand(text("recoverysource.type", &["rs"], "recovery source type")),
];

/// The statistics of a shard copy.
const STATISTICS: [&[Statistic]; 7] = [
    &statistics::CACHES,
    &statistics::WORK,
    &statistics::SEARCHES,
    &statistics::POINTS_OF_SHARD,
    &statistics::SEGMENTS,
    &statistics::POSITIONS,
    &statistics::WARMERS,
];

const LAST: &[Column] = &[
    on_demand(number("path.data", &["pd", "dataPath"], "shard data path")),
    on_demand(number(
        "path.state",
        &["ps", "statsPath"],
        "shard state path",
    )),
    on_demand(number(
        "docs.deleted",
        &["dd", "docsDeleted"],
        "number of deleted docs in shard",
    )),
];

pub(super) static COLUMNS: LazyLock<Vec<Column>> = LazyLock::new(|| {
    let shared = STATISTICS.into_iter().flat_map(statistics::columns);
    OF_COPY
        .iter()
        .copied()
        .chain(shared)
        .chain(LAST.iter().copied())
        .collect()
});

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("indices:monitor/stats");
    let params: &[&[&str]] = &[TABLE, INDICES];
    ["/_cat/shards", "/_cat/shards/{index}"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, params, table))
        .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(&COLUMNS));
    }
    let named = named(&call)?;
    if let Some(refusal) = limits::OF_SHARDS.refusal(&app, &named)? {
        return Ok(refusal);
    }
    let (_, indices) = stats::execute(
        &app.services,
        &call.context,
        named,
        !call.value("index").is_empty(),
        false,
    )
    .await?;
    table_of(&app, &call, indices).await?.answer(&call, &[])
}

/// Returns the indices of a request. Without a name, all indices in the routing table are selected.
pub(super) fn named(call: &Call) -> Result<IndexNames> {
    let all = call.value("index").is_empty();
    call.indices(IndicesOptions {
        expand_hidden: all,
        expand_closed: all,
        ..IndicesOptions::default()
    })
}

/// Returns a row for each copy of the indices.
pub(super) async fn table_of(
    app: &App,
    call: &Call,
    mut indices: Vec<stats::IndexStats>,
) -> Result<Table> {
    // Paths are not among the default columns.
    if call.params.get("h").is_some() {
        stores::describe(&app.services, &call.context, &mut indices).await;
    }
    let hosts = hosts(app, call).await?;
    let names = nodes::execute(&app.services, &call.context)
        .await?
        .into_iter()
        .map(|node| (node.id, node.name))
        .collect();
    let now = clock::wall_millis();
    let rows = indices
        .iter()
        .flat_map(|index| {
            index
                .copies
                .iter()
                .map(|copy| row(&index.index, copy, &hosts, &names, now))
        })
        .collect();
    Ok(Table::new(&COLUMNS, rows))
}

fn row(
    index: &str,
    copy: &stats::ShardCopy,
    hosts: &HashMap<NodeId, String>,
    names: &HashMap<NodeId, String>,
    now: i64,
) -> Vec<Cell> {
    let stats = copy.stats.as_ref();
    let count = |value: Option<u64>| {
        value.map_or(Cell::None, |value| {
            Cell::Number(i64::try_from(value).unwrap_or(i64::MAX))
        })
    };
    let why = copy.routing.unassigned.as_ref();
    let since = |at: i64| {
        Cell::Time(Duration::from_millis(
            u64::try_from(now.saturating_sub(at)).unwrap_or(0),
        ))
    };
    let source = if copy.primary {
        "existing_store"
    } else {
        "peer"
    };
    let mut row = vec![
        index.into(),
        Cell::Number(i64::from(copy.shard)),
        if copy.primary { "p".into() } else { "r".into() },
        copy.state.into(),
        count(stats.map(|stats| stats.docs)),
        stats.map_or(Cell::None, |stats| Cell::Bytes(stats.index_bytes())),
        copy.node
            .as_ref()
            .and_then(|node| hosts.get(node))
            .map(String::as_str)
            .into(),
        copy.node.as_ref().map(NodeId::as_str).into(),
        node_cell(copy, hosts, names),
        Cell::None,
        why.map(|why| why.reason.as_str()).into(),
        why.map_or(Cell::None, |why| Cell::Text(iso_time(why.at_millis))),
        why.map_or(Cell::None, |why| since(why.at_millis)),
        why.map(|why| why.details.as_str())
            .filter(|details| !details.is_empty())
            .into(),
        if copy.routing.is_started() {
            Cell::None
        } else {
            source.into()
        },
    ];
    row.extend(
        STATISTICS
            .into_iter()
            .flat_map(|list| statistics::cells(list, stats)),
    );
    let path = copy.store.as_ref().map(|store| store.data_path.as_str());
    row.extend([
        path.into(),
        path.into(),
        count(stats.map(|stats| stats.deleted_docs)),
    ]);
    row
}

/// The node of a copy, and its relocation target.
fn node_cell(
    copy: &stats::ShardCopy,
    hosts: &HashMap<NodeId, String>,
    names: &HashMap<NodeId, String>,
) -> Cell {
    match (&copy.relocating_to, &copy.node_name) {
        (Some(to), Some(from)) => {
            let host = hosts.get(to).map_or("", String::as_str);
            let name = names.get(to).map_or("", String::as_str);
            Cell::Text(format!("{from} -> {host} {to} {name}"))
        }
        (_, name) => name.as_deref().into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::{ShardRouting, Unassigned, UnassignedReason};

    #[test]
    fn an_unassigned_copy_shows_its_reason_and_time() {
        let routing =
            ShardRouting::unassigned(false, Unassigned::new(UnassignedReason::NodeLeft, 1_000));
        let copy = stats::ShardCopy {
            shard: 0,
            primary: false,
            routing,
            state: "UNASSIGNED",
            relocating_to: None,
            node: None,
            node_name: None,
            stats: None,
            store: None,
            leases: Vec::new(),
            primary_term: 1,
        };
        let row = row("i", &copy, &HashMap::new(), &HashMap::new(), 3_000);
        assert_eq!(row.len(), COLUMNS.len());
        let value = |name: &str| {
            &row[COLUMNS
                .iter()
                .position(|column| column.name == name)
                .unwrap()]
        };
        assert_eq!(*value("unassigned.reason"), "NODE_LEFT".into());
        assert_eq!(*value("unassigned.for"), Cell::Time(Duration::from_secs(2)));
        assert_eq!(*value("recoverysource.type"), "peer".into());
        assert_eq!(*value("docs.deleted"), Cell::None);
    }
}
