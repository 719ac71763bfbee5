//! `_plugins/_ism`: lifecycle policies and the indices that they manage.

mod explain;
pub(super) mod listing;
mod managed;
mod policies;

use super::routes::Route;

/// The path of a route under both prefixes.
macro_rules! paths {
    ($path:literal) => {
        [concat!("/_plugins/_ism", $path), concat!("/_opendistro/_ism", $path)]
    };
}
use paths;

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    [policies::routes(), managed::routes(), explain::routes()].concat()
}
