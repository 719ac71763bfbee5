//! `_plugins/_ism`: lifecycle policies and the indices that they manage.

mod explain;
pub(crate) mod listing;
mod managed;
mod policies;

use crate::framework::routes::Route;

/// The path of a route under both prefixes.
macro_rules! paths {
    ($path:literal) => {
        [
            concat!("/_plugins/_ism", $path),
            concat!("/_opendistro/_ism", $path),
        ]
    };
}
use paths;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    [policies::routes(), managed::routes(), explain::routes()].concat()
}
