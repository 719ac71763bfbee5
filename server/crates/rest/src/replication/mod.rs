//! The REST API of cross-cluster replication.

mod autofollow;
mod bulk;
mod changes;
mod control;
mod deleted;
mod failover;
mod followers;
mod groups;
mod lead;
mod lost_writes;
pub(crate) mod metrics;
mod migration;
mod operations;
mod pair_operations;
mod pair_status;
mod promotions;
mod protect;
mod push;
mod readiness;
mod rehearsals;
pub(crate) mod request;
mod retired;
mod retired_metrics;
mod sections;
pub(crate) mod state;
mod stats;
mod status;
mod verify;

use crate::framework::routes::Route;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    [
        control::routes(),
        status::routes(),
        bulk::routes(),
        failover::routes(),
        verify::routes(),
        followers::routes(),
        metrics::routes(),
        autofollow::routes(),
        stats::routes(),
        groups::routes(),
        lead::routes(),
        protect::routes(),
        retired::routes(),
        deleted::routes(),
        lost_writes::routes(),
        operations::routes(),
        pair_operations::routes(),
        promotions::routes(),
        readiness::routes(),
        pair_status::routes(),
        rehearsals::routes(),
        changes::routes(),
        push::routes(),
        migration::routes(),
    ]
    .concat()
}
