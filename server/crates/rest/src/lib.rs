//! The REST API.
//!
//! - *What it is*: the list of routes, the axum router built from it, and the listener.
//! - *Types to know*: [`Dispatcher`] (wraps the router: limits, body, parameters, panics,
//!   response), [`App`], [`Route`], `Call` (the extractor of every handler), `Response`, and
//!   `Json<T>` for a response whose schema is derived from its type.
//! - **Invariants**: a handler parses, calls one action and renders. Every route declares its
//!   action and its parameters. Nothing here retries or knows where a shard is. No body is buffered
//!   beyond its limit.
//! - *How it fails*: with an error in OpenSearch's format (`errors`); a panic is a 500 for that
//!   request alone.
//! - *How it is tested*: parsing and rendering by unit tests, the router in process.
#![warn(missing_docs)]

mod alter;
mod archive;
mod archive_check;
mod archive_cleanup;
mod archive_restore;
mod cat;
mod certificates;
mod cluster;
pub mod connections;
mod console;
mod doctor;
mod documents;
mod forwarding;
mod framework;
mod guard;
mod indices;
mod ingest;
mod lifecycle;
mod missing_plugins;
mod monitor;
mod notifications;
mod openapi;
mod reindex;
mod replication;
mod root;
mod scripts;
mod search;
mod security;
mod snapshots;
mod streams;

pub(crate) use framework::call::Call;
pub use framework::dispatch::Dispatcher;
pub use framework::hosts::Hosts;
pub use framework::listen::serve;
pub use framework::routes::Route;
pub use root::VERSION;

use tandem_following::CcrServices;

/// The state shared by all handlers. Cheap to clone.
#[derive(Clone)]
pub struct App {
    /// The node.
    pub services: CcrServices,
    /// The largest body of a request, in bytes after decompression.
    pub content_bytes_max: usize,
    /// The maximum size of a request's headers, in bytes.
    pub head_bytes_max: usize,
}

/// Every route, under the headings of `docs/reference/api.md`.
pub fn families() -> Vec<(&'static str, Vec<Route>)> {
    vec![
        (
            "Documents",
            [
                documents::document::routes(),
                documents::get::routes(),
                documents::update::routes(),
                documents::bulk::routes(),
                documents::term_vectors::routes(),
            ]
            .concat(),
        ),
        (
            "Search",
            [
                search::routes(),
                search::explain::routes(),
                search::field_caps::routes(),
                search::pipelines::routes(),
                search::analyze::routes(),
            ]
            .concat(),
        ),
        ("Vectors", search::knn::routes()),
        ("Scripts and search templates", scripts::routes()),
        (
            "Indices",
            [
                indices::routes(),
                indices::aliases::routes(),
                indices::settings::routes(),
                indices::templates::routes(),
            ]
            .concat(),
        ),
        (
            "Cluster",
            [
                root::routes(),
                cluster::routes(),
                cluster::allocation::routes(),
                cluster::cluster_state::routes(),
                cluster::routing::routes(),
            ]
            .concat(),
        ),
        (
            "Monitoring",
            [
                monitor::stats::routes(),
                monitor::segments::routes(),
                monitor::recovery::routes(),
                monitor::cluster_stats::routes(),
                monitor::nodes::routes(),
                monitor::node_stats::routes(),
                monitor::tasks::routes(),
                monitor::history::routes(),
                monitor::top_queries::routes(),
            ]
            .concat(),
        ),
        ("Ingest", ingest::routes()),
        ("Reindex and by-query", reindex::routes()),
        ("Data streams, rollover and resizing", streams::routes()),
        ("Index state management", lifecycle::routes()),
        ("Notifications", notifications::routes()),
        ("Snapshots", snapshots::routes()),
        ("Online reindex", alter::routes()),
        (
            "Archive",
            [
                archive::routes(),
                archive_check::routes(),
                archive_cleanup::routes(),
            ]
            .concat(),
        ),
        ("Restore to a time", archive_restore::routes()),
        (
            "Security",
            [security::routes(), certificates::routes()].concat(),
        ),
        ("Replication", replication::routes()),
        ("Cat", cat::routes()),
        (
            "Console",
            [
                console::routes(),
                console::saved_objects::routes(),
                openapi::routes(),
            ]
            .concat(),
        ),
    ]
}

fn routes() -> Vec<Route> {
    families()
        .into_iter()
        .flat_map(|(_, routes)| routes)
        .collect()
}
