//! The REST API of cross-cluster replication.

mod autofollow;
mod bulk;
mod changes;
mod deleted;
mod failover;
mod followers;
mod groups;
mod lead;
mod lifecycle;
pub(crate) mod metrics;
mod migration;
mod operations;
mod push;
mod readiness;
mod retired;
pub(crate) mod state;
mod stats;

use crate::framework::routes::Route;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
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
        deleted::routes(),
        operations::routes(),
        readiness::routes(),
        changes::routes(),
        push::routes(),
        migration::routes(),
    ]
    .concat()
}
