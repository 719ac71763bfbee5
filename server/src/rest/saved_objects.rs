//! Requests and searches that a user of the console has saved.

use crate::rest::routes::Route;

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    Vec::new()
}
