//! The REST API of cross-cluster replication.

mod autofollow;
mod bulk;
mod failover;
mod followers;
mod groups;
mod lead;
mod lifecycle;
pub(super) mod metrics;
mod operations;
mod readiness;
mod retired;
pub(super) mod state;
mod stats;

use super::routes::Route;

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    [
        lifecycle::routes(),
        bulk::routes(),
        failover::routes(),
        followers::routes(),
        metrics::routes(),
        autofollow::routes(),
        stats::routes(),
        groups::routes(),
        lead::routes(),
        retired::routes(),
        operations::routes(),
        readiness::routes(),
    ]
    .concat()
}
