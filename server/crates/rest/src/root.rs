//! `GET /`, and the liveness and readiness probes.

use super::{App, Call};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use serde_json::json;
use tandem_action::monitor::nodes;
use tandem_cluster::DiskHealth;
use tandem_common::{Action, Result, build};

/// The OpenSearch version that Tandem is compatible with. Clients use it to decide which requests
/// they may send.
pub const VERSION: &str = "3.1.0";
/// The Lucene version that OpenSearch of that version reports.
pub(crate) const LUCENE_VERSION: &str = "10.2.1";
/// The value of the version header that OpenSearch sends with every response.
pub(crate) const VERSION_HEADER: &str = "OpenSearch/3.1.0 (opensearch)";
/// When 3.1.0 was built; clients parse it as a date.
const BUILD_DATE: &str = "2025-06-21T08:05:43.345081313Z";

const READ: &[Method] = &[Method::HEAD, Method::GET];

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let main = Action("cluster:monitor/main");
    vec![
        Route::new(READ, "/", main, &[], root),
        Route::new(READ, "/_health/live", main, &[], live),
        Route::new(
            READ,
            "/_health/ready",
            Action("cluster:monitor/health"),
            &[],
            ready,
        ),
    ]
}

async fn root(app: App, _call: Call) -> Result<Response> {
    let cluster = nodes::main(&app.services.cluster);
    let response = Response::ok(&json!({
        "name": cluster.node_name,
        "cluster_name": cluster.cluster_name,
        "cluster_uuid": cluster.cluster_uuid,
        "version": {
            "distribution": "opensearch",
            "number": VERSION,
            "build_type": "tar",
            "build_hash": build::commit(),
            "build_date": BUILD_DATE,
            "build_snapshot": false,
            "lucene_version": LUCENE_VERSION,
            "minimum_wire_compatibility_version": "2.19.0",
            "minimum_index_compatibility_version": "2.0.0",
        },
        "tagline": "The OpenSearch Project: https://opensearch.org/",
    }))?;
    Ok(response.pretty_by_default())
}

/// A node is live if it responds at all.
async fn live(_app: App, _call: Call) -> Result<Response> {
    Response::ok(&json!({"status": "ok"}))
}

/// A node is ready once it has joined the cluster and knows the cluster manager. Before that it
/// cannot serve requests. It is not ready again from when it is told to stop.
async fn ready(app: App, _call: Call) -> Result<Response> {
    let cluster = &app.services.cluster;
    let (status, word) = if app.services.drain.probe() {
        (503, "stopping")
    } else if cluster.is_unready_for_stall() {
        (503, "disk stalled")
    } else if cluster.disk_health() == DiskHealth::Failing {
        (503, "disk failing")
    } else if cluster.is_member() && cluster.has_manager_or_lease() {
        (200, "ok")
    } else {
        (503, "no cluster manager")
    };
    Response::json(status, &json!({"status": word}))
}
