//! The answer to the routes of the plugins that Tandem does not have.

use crate::framework::respond::Response;
use serde_json::json;
use tandem_common::Result;

/// The first segment of a route below `_plugins`, the plugin that has it in OpenSearch, and what is
/// missing.
const MISSING: [(&str, &str, &str); 9] = [
    ("_sql", "opensearch-sql", "SQL"),
    ("_ppl", "opensearch-sql", "PPL"),
    ("_async_query", "opensearch-sql", "asynchronous SQL and PPL"),
    (
        "_query",
        "opensearch-sql",
        "the data sources and settings of SQL and PPL",
    ),
    ("_ml", "opensearch-ml", "machine learning"),
    ("_alerting", "opensearch-alerting", "alerting"),
    ("_rollup", "opensearch-index-management", "rollups"),
    ("_transform", "opensearch-index-management", "transforms"),
    (
        "_im",
        "opensearch-index-management",
        "notifications of long-running operations",
    ),
];

/// Returns the answer if `path` belongs to such a plugin. `no_handler` is OpenSearch's text. Its
/// error is a string, which Grafana cannot decode; this one is an object with the `details` that
/// the SQL plugin's errors have.
pub(crate) fn answer(path: &str, no_handler: &str) -> Option<Result<Response>> {
    let first = path
        .strip_prefix("/_plugins/")
        .or_else(|| path.strip_prefix("/_opendistro/"))?
        .split('/')
        .next()?;
    let (_, plugin, feature) = MISSING.iter().find(|(segment, ..)| *segment == first)?;
    let details =
        format!("Tandem does not have {feature}, for which OpenSearch has the plugin [{plugin}]");
    let kind = "missing_plugin_exception";
    let reason = format!("{no_handler}: {details}");
    let error = json!({"root_cause": [{"type": kind, "reason": reason}], "type": kind, "reason": reason, "details": details, "plugin": plugin});
    Some(Response::json(400, &json!({"error": error, "status": 400})))
}
