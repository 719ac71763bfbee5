//! The API of replication groups.

use crate::rest::routes::Route;

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    Vec::new()
}
