//! `_cat/segments` and `_cat/pit_segments`: the segments of each shard copy, now or at a point in
//! time.

use super::{
    App, Call, Cell, Column, TABLE, Table, hosts, limits, number, on_demand, text, wants_help,
};
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::segments::name_of;
use crate::root::LUCENE_VERSION;
use crate::search::pit_ids;
use http::Method;
use std::collections::HashMap;
use tandem_action::monitor::segments::{self, ShardSegments};
use tandem_action::read::point_in_time;
use tandem_common::{Action, NodeId, Result};
use tandem_shard::SegmentStats;
use tandem_state::resolve::IndicesOptions;

const COLUMNS: &[Column] = &[
    text("index", &["i", "idx"], "index name"),
    text("shard", &["s", "sh"], "shard name"),
    text(
        "prirep",
        &["p", "pr", "primaryOrReplica"],
        "primary or replica",
    ),
    text("ip", &[], "ip of node where it lives"),
    on_demand(text("id", &[], "unique id of node where it lives")),
    text("segment", &["seg"], "segment name"),
    number("generation", &["g", "gen"], "segment generation"),
    number(
        "docs.count",
        &["dc", "docsCount"],
        "number of docs in segment",
    ),
    number(
        "docs.deleted",
        &["dd", "docsDeleted"],
        "number of deleted docs in segment",
    ),
    number("size", &["si"], "segment size in bytes"),
    number(
        "size.memory",
        &["sm", "sizeMemory"],
        "segment memory in bytes",
    ),
    text("committed", &["ic", "isCommitted"], "is segment committed"),
    text("searchable", &["is", "isSearchable"], "is segment searched"),
    text("version", &["v", "ver"], "version"),
    text("compound", &["ico", "isCompound"], "is segment compound"),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("indices:monitor/segments");
    let params: &[&[&str]] = &[TABLE, INDICES];
    let of_pits = Action("indices:monitor/point_in_time/segments");
    vec![
        Route::new(&[Method::GET], "/_cat/segments", action, params, table),
        Route::new(
            &[Method::GET],
            "/_cat/segments/{index}",
            action,
            params,
            table,
        ),
        Route::new(
            &[Method::GET],
            "/_cat/pit_segments",
            of_pits,
            &[TABLE],
            |app, call| pit_table(app, call, None),
        ),
        Route::new(
            &[Method::GET],
            "/_cat/pit_segments/_all",
            of_pits,
            &[TABLE],
            |app, call| pit_table(app, call, Some("_all")),
        ),
    ]
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let named = call.indices(IndicesOptions::default())?;
    if let Some(refusal) = limits::OF_SEGMENTS.refusal(&app, &named)? {
        return Ok(refusal);
    }
    let (_, found) = segments::execute(&app.services, &call.context, named).await?;
    render(&app, &call, &found).await
}

async fn pit_table(app: App, call: Call, in_path: Option<&str>) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let found =
        point_in_time::segments(&app.services, &call.context, pit_ids(&call, in_path)?).await?;
    render(&app, &call, &found).await
}

async fn render(app: &App, call: &Call, found: &[ShardSegments]) -> Result<Response> {
    let hosts = hosts(app, call).await?;
    let rows = found
        .iter()
        .flat_map(|shard| {
            shard
                .segments
                .iter()
                .map(|segment| row(shard, segment, &hosts))
        })
        .collect();
    Table::new(COLUMNS, rows).answer(call, &[])
}

fn row(
    shard: &ShardSegments,
    segment: &SegmentStats,
    hosts: &HashMap<NodeId, String>,
) -> Vec<Cell> {
    let count = |number: u64| Cell::Number(i64::try_from(number).unwrap_or(i64::MAX));
    let flag = |flag: bool| Cell::from(if flag { "true" } else { "false" });
    vec![
        shard.index.as_str().into(),
        Cell::Number(i64::from(shard.shard)),
        if shard.primary {
            "p".into()
        } else {
            "r".into()
        },
        hosts.get(&shard.node).map(String::as_str).into(),
        shard.node.as_str().into(),
        Cell::Text(name_of(segment)),
        count(segment.generation),
        count(segment.docs),
        count(segment.deleted_docs),
        Cell::Bytes(segment.bytes),
        Cell::Number(0),
        flag(segment.committed),
        flag(true),
        LUCENE_VERSION.into(),
        flag(false),
    ]
}
