//! `_cat/segment_replication`: always empty. Tandem uses document replication, for which OpenSearch
//! shows no rows either.

use super::{App, Call, Column, TABLE, Table, text, wants_help};
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use tandem_action::monitor::listing::{self, Unit};
use tandem_common::{Action, Result};
use tandem_state::resolve::IndicesOptions;

const COLUMNS: &[Column] = &[
    text("shardId", &["s"], "index and shard"),
    text("target_node", &["tnode"], "name of the replica's node"),
    text("target_host", &["thost"], "host of the replica's node"),
    text(
        "checkpoints_behind",
        &["cpb"],
        "checkpoints that the replica lacks",
    ),
    text("bytes_behind", &["bb"], "bytes that the replica lacks"),
    text(
        "current_lag",
        &["clag"],
        "how long the replica has been behind",
    ),
    text(
        "last_completed_lag",
        &["lcl"],
        "how long the replica last took to catch up",
    ),
    text(
        "rejected_requests",
        &["rr"],
        "writes that were refused for the lag",
    ),
    text("stage", &[], "stage of the last copy"),
    text("time", &[], "how long it took"),
    text("files_fetched", &[], "files copied"),
    text("files_percent", &[], "share of the files copied"),
    text("bytes_fetched", &[], "bytes copied"),
    text("bytes_percent", &[], "share of the bytes copied"),
    text("start_time", &[], "when it began"),
    text("stop_time", &[], "when it ended"),
    text("files", &[], "files to copy"),
    text("files_total", &[], "files of the shard"),
    text("bytes", &[], "bytes to copy"),
    text("bytes_total", &[], "bytes of the shard"),
    text("replicating_stage_time_taken", &[], "time to begin"),
    text(
        "get_checkpoint_info_stage_time_taken",
        &[],
        "time to get the checkpoint",
    ),
    text("file_diff_stage_time_taken", &[], "time to compare files"),
    text("get_files_stage_time_taken", &[], "time to get files"),
    text(
        "finalize_replication_stage_time_taken",
        &[],
        "time to finish",
    ),
];

/// How many of the columns are shown without `detailed`.
const BRIEF: usize = 8;

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let params: &[&[&str]] = &[
        TABLE,
        INDICES,
        &["active_only", "detailed", "shards", "index", "timeout"],
    ];
    [
        "/_cat/segment_replication",
        "/_cat/segment_replication/{index}",
    ]
    .into_iter()
    .map(|path| {
        Route::new(
            &[Method::GET],
            path,
            Action("indices:monitor/segment_replication"),
            params,
            table,
        )
    })
    .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    let columns = if call.params.bool("detailed", false)? {
        COLUMNS
    } else {
        &COLUMNS[..BRIEF]
    };
    if wants_help(&call)? {
        return Ok(Table::help(columns));
    }
    // A missing index is an error.
    listing::count(
        &app.services,
        &call.indices(IndicesOptions::default())?,
        Unit::Index,
    )?;
    Table::new(columns, Vec::new()).answer(&call, &[])
}
