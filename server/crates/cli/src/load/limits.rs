//! The limits that a load can reach, each with its way out.

use super::destination;
use crate::api::Api;
use crate::words::quoted;
use serde_json::Value;
use tandem_common::env::heap;
use tandem_common::settings::catalogue::TOTAL_FIELDS_LIMIT;
use tandem_common::units::{format_bytes, parse_bytes};
use tandem_load::Plan;

pub(super) fn parse_memory(text: &str) -> Result<u64, String> {
    let bytes = parse_bytes(text, "max-memory")
        .ok()
        .filter(|bytes| *bytes > 0);
    bytes
        .map(i64::unsigned_abs)
        .ok_or_else(|| "give a size such as 4gb".to_owned())
}

/// Bounds the memory of the command while it first reads `file`.
pub(super) fn bound_survey(bytes: u64, file: &str) {
    let message = format!(
        "tandem: {}: reading it takes more than {} of memory, so nothing was loaded. If it is a workbook, delete the cells far from the \
         table, or save it as CSV. --max-memory raises the limit.",
        file.replace(char::is_control, " "),
        format_bytes(bytes)
    );
    heap::exit_above(bytes, message);
}

/// Bounds the memory of the command while it sends rows.
pub(super) fn bound_load(bytes: u64) {
    let message = format!(
        "tandem: the load takes more than {} of memory, and may have stored some rows. Run it again with a higher --max-memory, which \
         leaves those out.",
        format_bytes(bytes)
    );
    heap::exit_above(bytes, message);
}

/// Whether the server has refused something for the number of fields. As in OpenSearch, only the
/// text says so.
pub(super) fn is_field_limit(reason: &str) -> bool {
    reason.contains("Limit of total fields [")
}

/// Returns the command that makes room for the fields of the plan. `index` is a path segment.
pub(super) async fn field_limit_advice(api: &Api, index: &str, plan: &Plan) -> String {
    let existing = destination::existing_mapping(api, index)
        .await
        .ok()
        .flatten();
    let limit = plan.sufficient_field_limit(existing.as_ref().unwrap_or(&Value::Null));
    let mut settings = if existing.is_some() {
        serde_json::Map::new()
    } else {
        plan.settings.clone()
    };
    settings.insert(TOTAL_FIELDS_LIMIT.key.to_owned(), limit.into());
    let path = if existing.is_some() {
        format!("/{index}/_settings")
    } else {
        format!("/{index}")
    };
    let body = Value::from_iter([("settings", settings)]).to_string();
    let command = api.command(&format!(
        "req PUT {} --body {}",
        quoted(&path),
        quoted(&body)
    ));
    format!(
        "Store a wide object as one field with --type FIELD=flat_object, or raise the limit and load again: {command}"
    )
}
