//! The APIs of scripts and search templates.

mod contexts;
mod execute;
mod stored;
mod templates;

use super::routes::Route;

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    [stored::routes(), execute::routes(), contexts::routes(), templates::routes()].concat()
}
