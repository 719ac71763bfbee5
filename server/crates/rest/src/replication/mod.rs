//! The REST API of cross-cluster replication.
//!
//! | module | subject |
//! |---|---|
//! | `plugin` | OpenSearch's API: one index follows another |
//! | `group` | indices that fail over as one: election, switchover, readiness and drills |
//! | `pair` | two clusters that `tandem protect` has joined |
//! | `recovery` | promotions, verification, lost writes, and retired or deleted indices |
//! | `migration` | data that moves from or to another product |

mod group;
pub(crate) mod metrics;
mod migration;
mod pair;
pub(crate) mod plugin;
mod recovery;
pub(crate) mod request;

use crate::framework::routes::Route;

/// Returns the routes of this module, in the order in which `docs/reference/api.md` lists them.
pub(crate) fn routes() -> Vec<Route> {
    [
        plugin::control::routes(),
        plugin::status::routes(),
        plugin::bulk::routes(),
        recovery::promote::routes(),
        recovery::verify::routes(),
        plugin::followers::routes(),
        metrics::routes(),
        plugin::autofollow::routes(),
        plugin::stats::routes(),
        group::routes(),
        group::lead::routes(),
        pair::protect::routes(),
        recovery::retired::routes(),
        recovery::deleted::routes(),
        recovery::lost_writes::routes(),
        group::operations::routes(),
        pair::operations::routes(),
        recovery::promotions::routes(),
        group::readiness::routes(),
        pair::status::routes(),
        group::drills::routes(),
        migration::changes::routes(),
        migration::push::routes(),
        migration::routes(),
    ]
    .concat()
}
