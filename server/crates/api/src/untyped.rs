//! Reads the responses that have no type here, such as those of OpenSearch's own routes. A missing
//! or mistyped value counts as empty, so nothing about replication or the archive is read this way.

use serde_json::Value;

/// The string, or an empty one.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The number, or 0. Also parses strings, because `_cat` returns its numbers as strings.
pub fn number(value: &Value) -> u64 {
    value
        .as_u64()
        .or_else(|| value.as_str()?.parse().ok())
        .unwrap_or(0)
}

/// The items of an array.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// The strings of an array.
pub fn texts(value: &Value) -> Vec<&str> {
    items(value).iter().filter_map(Value::as_str).collect()
}

/// The fields of an object.
pub fn entries(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, value)| (name.as_str(), value))
}

/// Returns the reason of an error object, followed by the reason of its cause unless that is
/// already included.
pub fn reason(error: &Value) -> String {
    let own = error.as_str().unwrap_or_else(|| text(&error["reason"]));
    let cause = text(&error["caused_by"]["reason"]);
    if error["type"] == "connect_transport_exception" && !cause.is_empty() {
        // This error's own reason holds only the address and the name of a Java class, so use the
        // cause.
        return cause.replace(": /", ": ");
    }
    if own.contains(cause) {
        own.to_owned()
    } else {
        format!("{own}: {cause}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_reason_names_its_cause_once() {
        assert_eq!(reason(&json!("no handler")), "no handler");
        assert_eq!(
            reason(&json!({"reason": "failed", "caused_by": {"reason": "disk"}})),
            "failed: disk"
        );
        assert_eq!(
            reason(&json!({"reason": "failed: disk", "caused_by": {"reason": "disk"}})),
            "failed: disk"
        );
        let refused = json!({"type": "connect_transport_exception", "reason": "[][a:1] x", "caused_by": {"reason": "Refused: /a:1"}});
        assert_eq!(reason(&refused), "Refused: a:1");
    }
}
