//! Renders the response of `_reindex` and of the by-query calls.

use crate::framework::errors;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_action::reindex::{ByScrollResponse, Failure};
use tandem_common::units::format_time;

/// Returns the HTTP status: that of the worst failure.
pub(super) fn status(response: &ByScrollResponse) -> u16 {
    let each = response.failures.iter().map(|failure| match failure {
        Failure::Write { cause, .. } => cause.status(),
        Failure::Search(failure) => failure.reason.status(),
    });
    each.fold(if response.timed_out { 408 } else { 200 }, u16::max)
}

/// Renders a response as the task API keeps it.
pub(super) fn stored(response: &ByScrollResponse) -> Value {
    json(response, &[], true)
}

/// Renders a response without the counts in `omitted`.
pub(super) fn json(response: &ByScrollResponse, omitted: &[&str], is_human: bool) -> Value {
    let mut body = Map::new();
    body.insert(
        "took".into(),
        u64::try_from(response.took.as_millis())
            .unwrap_or(u64::MAX)
            .into(),
    );
    body.insert("timed_out".into(), response.timed_out.into());
    body.extend(counts(&response.status.to_fields(), omitted, is_human));
    body.insert(
        "failures".into(),
        response.failures.iter().map(failure).collect(),
    );
    body.into()
}

fn counts(status: &Map<String, Value>, omitted: &[&str], is_human: bool) -> Map<String, Value> {
    let mut shown = Map::new();
    for (name, value) in status
        .iter()
        .filter(|(name, _)| !omitted.contains(&name.as_str()))
    {
        if let (true, Some(base), Some(millis)) =
            (is_human, name.strip_suffix("_millis"), value.as_u64())
        {
            shown.insert(
                base.into(),
                if millis == 0 {
                    "0s".into()
                } else {
                    format_time(Duration::from_millis(millis)).into()
                },
            );
        }
        let slice = |slice: &Map<String, Value>| Value::Object(counts(slice, omitted, is_human));
        let slices = value.as_array().map(|slices| {
            slices
                .iter()
                .filter_map(Value::as_object)
                .map(slice)
                .collect::<Value>()
        });
        shown.insert(name.clone(), slices.unwrap_or_else(|| value.clone()));
    }
    shown
}

fn failure(failure: &Failure) -> Value {
    match failure {
        Failure::Write { index, id, cause } => {
            json!({"index": index, "id": id, "cause": errors::item(cause), "status": cause.status()})
        }
        Failure::Search(failure) => json!({
            "index": failure.index, "shard": failure.shard, "node": failure.node, "status": failure.reason.status(),
            "reason": errors::item(&failure.reason),
        }),
    }
}
