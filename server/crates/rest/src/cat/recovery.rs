//! `_cat/recovery`: the running and completed recoveries of shard copies.

use super::{App, Call, Cell, Column, TABLE, Table, on_demand, text, wants_help};
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::recovery::{percent_text, stage, took, translog_total};
use http::Method;
use std::time::Duration;
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_action::monitor::recovery::{self, ShardRecovery};
use tandem_common::units::iso_time;
use tandem_common::{Action, Result};
use tandem_state::resolve::IndicesOptions;

const COLUMNS: &[Column] = &[
    text("index", &["i", "idx"], "index name"),
    text("shard", &["s", "sh"], "shard name"),
    on_demand(text("start_time", &["start"], "recovery start time")),
    on_demand(text(
        "start_time_millis",
        &["start_millis"],
        "recovery start time in epoch milliseconds",
    )),
    on_demand(text("stop_time", &["stop"], "recovery stop time")),
    on_demand(text(
        "stop_time_millis",
        &["stop_millis"],
        "recovery stop time in epoch milliseconds",
    )),
    text("time", &["t", "ti"], "recovery time"),
    text("type", &["ty"], "recovery type"),
    text("stage", &["st"], "recovery stage"),
    text("source_host", &["shost"], "source host"),
    text("source_node", &["snode"], "source node name"),
    text("target_host", &["thost"], "target host"),
    text("target_node", &["tnode"], "target node name"),
    text("repository", &["rep"], "repository"),
    text("snapshot", &["snap"], "snapshot"),
    text("files", &["f"], "number of files to recover"),
    text("files_recovered", &["fr"], "files recovered"),
    text("files_percent", &["fp"], "percent of files recovered"),
    text("files_total", &["tf"], "total number of files"),
    text("bytes", &["b"], "number of bytes to recover"),
    text("bytes_recovered", &["br"], "bytes recovered"),
    text("bytes_percent", &["bp"], "percent of bytes recovered"),
    text("bytes_total", &["tb"], "total number of bytes"),
    text("translog_ops", &["to"], "number of translog ops to recover"),
    text("translog_ops_recovered", &["tor"], "translog ops recovered"),
    text(
        "translog_ops_percent",
        &["top"],
        "percent of translog ops recovered",
    ),
    on_demand(text(
        "bytes_per_second",
        &["bps"],
        "how many bytes came in a second, on average",
    )),
    on_demand(text(
        "time_left",
        &["tl"],
        "how long the rest takes at that rate",
    )),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("indices:monitor/recovery");
    let params: &[&[&str]] = &[TABLE, INDICES, &["active_only", "detailed", "index"]];
    ["/_cat/recovery", "/_cat/recovery/{index}"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, params, table))
        .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let options = IndicesOptions {
        expand_closed: true,
        ..IndicesOptions::default()
    };
    let active_only = call.params.bool("active_only", false)?;
    let mut rows = Vec::new();
    for (index, shards) in
        recovery::execute(&app.services, &call.context, call.indices(options)?).await?
    {
        rows.extend(
            shards
                .iter()
                .filter(|shard| !active_only || !shard.done)
                .map(|shard| row(&index, shard)),
        );
    }
    Table::new(COLUMNS, rows).answer(&call, &[])
}

fn row(index: &str, recovery: &ShardRecovery) -> Vec<Cell> {
    let numbers = &recovery.numbers;
    let count = |number: u64| Cell::Number(i64::try_from(number).unwrap_or(i64::MAX));
    let host = |node: Option<&NodeDescription>| {
        node.map_or("n/a".into(), |node| {
            Cell::Text(host_of(&node.transport_address))
        })
    };
    let name = |node: Option<&NodeDescription>| {
        node.map_or("n/a".into(), |node| node.name.as_str().into())
    };
    let repository = recovery.source.repository();
    let snapshot = recovery.source.snapshot().unwrap_or("n/a").into();
    let stopped = (numbers.end_time > 0).then_some(numbers.end_time);
    vec![
        index.into(),
        Cell::Number(i64::from(recovery.shard)),
        Cell::Text(iso_time(numbers.start_time)),
        Cell::Number(numbers.start_time),
        stopped.map_or(Cell::None, |at| Cell::Text(iso_time(at))),
        stopped.map_or(Cell::None, Cell::Number),
        Cell::Time(Duration::from_millis(
            u64::try_from(took(recovery)).unwrap_or(0),
        )),
        Cell::Text(recovery.source.as_str().to_lowercase()),
        Cell::Text(stage(recovery).to_lowercase()),
        host(recovery.from.as_ref()),
        name(recovery.from.as_ref()),
        host(Some(&recovery.target)),
        name(Some(&recovery.target)),
        repository.map_or("n/a".into(), Cell::Text),
        snapshot,
        count(numbers.files_total),
        count(numbers.files_recovered),
        Cell::Text(percent_text(numbers.files_recovered, numbers.files_total)),
        count(numbers.files_total),
        Cell::Bytes(numbers.bytes_total),
        Cell::Bytes(numbers.bytes_recovered),
        Cell::Text(percent_text(numbers.bytes_recovered, numbers.bytes_total)),
        Cell::Bytes(numbers.bytes_total),
        Cell::Number(translog_total(recovery).0),
        count(numbers.operations),
        translog_total(recovery).1.into(),
        Cell::Bytes(numbers.bytes_per_second()),
        numbers.time_left().map_or(Cell::None, Cell::Time),
    ]
}
