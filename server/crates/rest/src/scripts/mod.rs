//! The APIs of scripts and search templates.

mod contexts;
mod execute;
mod stored;
mod templates;

use crate::framework::routes::Route;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    [
        stored::routes(),
        execute::routes(),
        contexts::routes(),
        templates::routes(),
    ]
    .concat()
}
