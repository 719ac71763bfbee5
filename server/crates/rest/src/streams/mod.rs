//! Indices over time: data streams, rollover and resizing; index maintenance; workload management.

mod data_streams;
mod maintenance;
mod reshape;
mod workload;

pub(crate) use data_streams::stream_json;

use crate::framework::routes::Route;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    [
        data_streams::routes(),
        reshape::routes(),
        maintenance::routes(),
        workload::routes(),
    ]
    .concat()
}
