//! The REST API.
//!
//! - *What it is*: the list of routes, the axum router built from it, and the listener.
//! - *Types to know*: [`Dispatcher`] (wraps the router: limits, body, parameters, panics, response), [`App`], [`Route`], `Call` (the extractor
//!   of every handler), `Answer`.
//! - **Invariants**: a handler parses, calls one action and renders. Every route declares its action and its parameters. Nothing here
//!   retries or knows where a shard is. No body is buffered beyond its limit.
//! - *How it fails*: with an error in OpenSearch's format (`errors`); a panic is a 500 for that request alone.
//! - *How it is tested*: parsing and rendering by unit tests, the router in process.

mod aliases;
mod allocation;
mod analyze;
mod body;
mod bulk;
mod call;
mod cat;
mod certificates;
mod cluster;
mod cluster_metrics;
mod cluster_state;
mod cluster_stats;
mod console;
mod dispatch;
mod document;
mod errors;
mod explain;
mod field_caps;
mod fields;
mod filter_path;
mod format;
mod get;
mod guard;
mod hosts;
mod index_features;
mod indices;
mod ingest;
mod knn;
mod lifecycle;
mod listen;
mod missing_plugins;
mod node_stats;
mod nodes;
mod notifications;
mod openapi;
mod pace;
mod params;
mod pipelines;
mod prometheus;
mod recovery;
mod reindex;
mod render;
mod replication;
mod request_target;
mod reroute_body;
mod respond;
mod root;
mod routes;
mod routing;
mod saved_objects;
mod scripts;
mod search;
mod security;
mod segments;
mod settings;
mod snapshots;
mod stats;
mod streams;
mod tasks;
mod templates;
mod term_vectors;
mod thread_pools;
mod unsent;
mod update;

pub(crate) use call::Call;
pub use dispatch::Dispatcher;
pub(crate) use hosts::Hosts;
pub use listen::serve;
pub use root::VERSION;
pub use routes::Route;

use tandem_node::ccr::CcrServices;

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

/// Every route, under the headings of `docs/api.md`.
pub fn families() -> Vec<(&'static str, Vec<Route>)> {
    vec![
        ("Documents", [document::routes(), get::routes(), update::routes(), bulk::routes(), term_vectors::routes()].concat()),
        ("Search", [search::routes(), explain::routes(), field_caps::routes(), pipelines::routes(), analyze::routes()].concat()),
        ("Vectors", knn::routes()),
        ("Scripts and search templates", scripts::routes()),
        ("Indices", [indices::routes(), aliases::routes(), settings::routes(), templates::routes()].concat()),
        ("Cluster", [root::routes(), cluster::routes(), allocation::routes(), cluster_state::routes(), routing::routes()].concat()),
        (
            "Monitoring",
            [
                stats::routes(),
                segments::routes(),
                recovery::routes(),
                cluster_stats::routes(),
                nodes::routes(),
                node_stats::routes(),
                tasks::routes(),
            ]
            .concat(),
        ),
        ("Ingest", ingest::routes()),
        ("Reindex and by-query", reindex::routes()),
        ("Data streams, rollover and resizing", streams::routes()),
        ("Index state management", lifecycle::routes()),
        ("Notifications", notifications::routes()),
        ("Snapshots", snapshots::routes()),
        ("Security", [security::routes(), certificates::routes()].concat()),
        ("Replication", replication::routes()),
        ("Cat", cat::routes()),
        ("Console", [console::routes(), saved_objects::routes(), openapi::routes()].concat()),
    ]
}

fn routes() -> Vec<Route> {
    families().into_iter().flat_map(|(_, routes)| routes).collect()
}
