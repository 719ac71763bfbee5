//! `_cat/indices`: the indices and how big they are.

use super::statistics::{self, Statistic};
use super::{App, Call, Cell, Column, TABLE, Table, limits, number, on_demand, text, wants_help};
use crate::framework::call::{INDICES, OPEN_AND_CLOSED};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use std::sync::LazyLock;
use tandem_action::monitor::stats::{self, IndexStats};
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, Result};

const OF_INDEX: &[Column] = &[
    text("health", &["h"], "current health status"),
    text("status", &["s"], "open/close status"),
    text("index", &["i", "idx"], "index name"),
    text("uuid", &["id", "uuid"], "index uuid"),
    number(
        "pri",
        &["p", "shards.primary", "shardsPrimary"],
        "number of primary shards",
    ),
    number(
        "rep",
        &["r", "shards.replica", "shardsReplica"],
        "number of replica shards",
    ),
    number("docs.count", &["dc", "docsCount"], "available docs"),
    number("docs.deleted", &["dd", "docsDeleted"], "deleted docs"),
    on_demand(text(
        "creation.date",
        &["cd"],
        "index creation date (millisecond value)",
    )),
    on_demand(text(
        "creation.date.string",
        &["cds"],
        "index creation date (as string)",
    )),
    number(
        "store.size",
        &["ss", "storeSize"],
        "store size of primaries & replicas",
    ),
    number("pri.store.size", &[], "store size of primaries"),
];

/// Each is shown for all copies and, as `pri.…`, for the primaries.
const STATISTICS: [&[Statistic]; 9] = [
    &statistics::CACHES,
    &statistics::REQUEST_CACHE,
    &statistics::WORK,
    &statistics::SEARCHES,
    &statistics::POINTS_OF_NODE,
    &statistics::SEGMENTS,
    &statistics::WARMERS,
    &statistics::SUGGESTIONS,
    &statistics::MEMORY,
];

static PRIMARY_NAMES: LazyLock<Vec<String>> = LazyLock::new(|| {
    STATISTICS
        .into_iter()
        .flatten()
        .map(|stat| format!("pri.{}", stat.column.name))
        .collect()
});

pub(super) static COLUMNS: LazyLock<Vec<Column>> = LazyLock::new(|| {
    let named = STATISTICS.into_iter().flatten().zip(&*PRIMARY_NAMES);
    let pairs = named.flat_map(|(stat, name)| {
        [
            stat.column,
            Column {
                name,
                aliases: &[],
                ..stat.column
            },
        ]
    });
    let throttled = on_demand(text(
        "search.throttled",
        &["sth"],
        "whether searches of the index are throttled",
    ));
    OF_INDEX
        .iter()
        .copied()
        .chain(pairs)
        .chain([throttled])
        .collect()
});

pub(super) const PARAMETERS: &[&str] = &["health", "pri", "include_unloaded_segments"];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("indices:monitor/stats");
    let params: &[&[&str]] = &[TABLE, INDICES, PARAMETERS];
    ["/_cat/indices", "/_cat/indices/{index}"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, params, table))
        .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(&COLUMNS));
    }
    let named = call.indices(OPEN_AND_CLOSED)?;
    if let Some(refusal) = limits::OF_INDICES.refusal(&app, &named)? {
        return Ok(refusal);
    }
    let (_, indices) = stats::execute(&app.services, &call.context, named, false, false).await?;
    table_of(&call, &indices)?.answer(&call, &[])
}

/// Returns the rows of the indices that match the `health` filter.
pub(super) fn table_of(call: &Call, indices: &[IndexStats]) -> Result<Table> {
    let health = call.params.text("health").map(str::to_ascii_lowercase);
    if let Some(unknown) = health
        .as_deref()
        .filter(|word| !["green", "yellow", "red"].contains(word))
    {
        return Err(Error::illegal_argument(format!(
            "unknown cluster health status [{unknown}]"
        )));
    }
    let wanted = |index: &&IndexStats| {
        health
            .as_deref()
            .is_none_or(|word| word == index.health.as_str())
    };
    let rows = indices.iter().filter(wanted).map(row).collect();
    Ok(Table::new(&COLUMNS, rows))
}

fn row(index: &IndexStats) -> Vec<Cell> {
    let total = stats::sum_of(&index.copies);
    let primaries = stats::sum_of(index.copies.iter().filter(|copy| copy.primary));
    let total = total.as_ref();
    let primaries = primaries.as_ref();
    let count = |number: u32| Cell::Number(i64::from(number));
    let mut row = vec![
        index.health.as_str().into(),
        if index.open {
            "open".into()
        } else {
            "close".into()
        },
        index.index.as_str().into(),
        index.uuid.as_str().into(),
        count(index.number_of_shards),
        count(index.number_of_replicas),
        primaries.map(|stats| statistics::count(stats.docs)).into(),
        primaries
            .map(|stats| statistics::count(stats.deleted_docs))
            .into(),
        Cell::Number(index.creation_date),
        Cell::Text(iso_time(index.creation_date)),
        total.map(|stats| Cell::Bytes(stats.index_bytes())).into(),
        primaries
            .map(|stats| Cell::Bytes(stats.index_bytes()))
            .into(),
    ];
    row.extend(
        STATISTICS
            .into_iter()
            .flatten()
            .flat_map(|stat| [total, primaries].map(|stats| stats.map_or(Cell::None, stat.value))),
    );
    row.push("false".into());
    row
}
