//! `_cat/snapshots` and `_cat/repositories`: the snapshots of a repository, and the repositories.

use crate::cat::{Cell, Column, TABLE, Table, clock_text, number, on_demand, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use std::time::Duration;
use tandem_action::snapshots::get::{self, SnapshotInfo};
use tandem_action::snapshots::repositories;
use tandem_common::env::clock;
use tandem_common::{Action, Error, Result};

const REPOSITORY_COLUMNS: &[Column] = &[
    text("id", &["id", "repoId"], "unique repository id"),
    number("type", &["t", "type"], "repository type"),
];

const COLUMNS: &[Column] = &[
    text("id", &["id", "snapshot"], "unique snapshot"),
    number("status", &["s", "status"], "snapshot name"),
    text(
        "start_epoch",
        &["ste", "startEpoch"],
        "start time in seconds since 1970-01-01 00:00:00",
    ),
    text(
        "start_time",
        &["sti", "startTime"],
        "start time in HH:MM:SS",
    ),
    text(
        "end_epoch",
        &["ete", "endEpoch"],
        "end time in seconds since 1970-01-01 00:00:00",
    ),
    text("end_time", &["eti", "endTime"], "end time in HH:MM:SS"),
    number("duration", &["dur", "duration"], "duration"),
    number("indices", &["i", "indices"], "number of indices"),
    number(
        "successful_shards",
        &["ss", "successful_shards"],
        "number of successful shards",
    ),
    number(
        "failed_shards",
        &["fs", "failed_shards"],
        "number of failed shards",
    ),
    number(
        "total_shards",
        &["ts", "total_shards"],
        "number of total shards",
    ),
    on_demand(text("reason", &["r", "reason"], "reason for failures")),
];

/// The routes of these tables.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("cluster:admin/snapshot/get");
    let params: &[&[&str]] = &[TABLE, &["ignore_unavailable", "repository"]];
    vec![
        Route::new(
            &[Method::GET],
            "/_cat/repositories",
            Action("cluster:admin/repository/get"),
            &[TABLE],
            repository_table,
        ),
        Route::new(&[Method::GET], "/_cat/snapshots", action, params, table),
        Route::new(
            &[Method::GET],
            "/_cat/snapshots/{repository}",
            action,
            params,
            table,
        ),
    ]
}

async fn repository_table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(REPOSITORY_COLUMNS));
    }
    let found = repositories::get(&app.services.cluster.state(), &[])?;
    let rows = found
        .into_iter()
        .map(|(name, metadata)| vec![Cell::Text(name), Cell::Text(metadata.kind.clone())])
        .collect();
    Table::new(REPOSITORY_COLUMNS, rows).answer(&call, &[])
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let repository = Some(call.value("repository"))
        .filter(|name| !name.is_empty())
        .or_else(|| call.params.text("repository"));
    let repository = repository.ok_or_else(|| Error::invalid_request("repository is missing"))?;
    let found = get::execute(
        &app.services,
        &call.context,
        repository,
        &[],
        call.params.bool("ignore_unavailable", false)?,
    )
    .await?;
    Table::new(COLUMNS, found.iter().map(row).collect()).answer(&call, &[])
}

fn row(info: &SnapshotInfo) -> Vec<Cell> {
    let start = info.header.start_millis.div_euclid(1_000);
    let end = info.end_millis.unwrap_or(0).div_euclid(1_000);
    let millis = info
        .end_millis
        .unwrap_or_else(clock::wall_millis)
        .saturating_sub(info.header.start_millis);
    vec![
        info.header.name.as_str().into(),
        info.state.as_str().into(),
        Cell::Number(start),
        Cell::Text(clock_text(start)),
        Cell::Number(end),
        Cell::Text(clock_text(end)),
        Cell::Time(Duration::from_millis(u64::try_from(millis).unwrap_or(0))),
        Cell::Number(i64::try_from(info.indices.len()).unwrap_or(i64::MAX)),
        Cell::Number(info.successful_shards.into()),
        Cell::Number(info.failed_shards().into()),
        Cell::Number(info.shards.into()),
        info.reason.as_deref().into(),
    ]
}
