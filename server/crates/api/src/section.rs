//! Fields that a response has either all together or not at all.

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// A struct whose fields are flattened into another, and may be absent as a whole.
pub(crate) trait Section: DeserializeOwned {
    /// The section is present if any of these keys is.
    const KEYS: &'static [&'static str];
}

/// Reads a flattened `Option`. Serde by itself takes an incomplete section for an absent one, which
/// would hide a missing field.
pub(crate) fn optional<'de, D: Deserializer<'de>, T: Section>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let fields = Map::deserialize(deserializer)?;
    if !T::KEYS.iter().any(|key| fields.contains_key(*key)) {
        return Ok(None);
    }
    T::deserialize(Value::Object(fields))
        .map(Some)
        .map_err(D::Error::custom)
}

#[cfg(test)]
mod tests {
    use crate::replication::StatusJson;
    use serde_json::{from_value, json};

    #[test]
    fn a_missing_field_is_an_error_also_in_a_section_that_may_be_absent() {
        let status = json!({
            "status": "SYNCING", "reason": "", "leader_alias": "east", "leader_index": "a", "follower_index": "a",
            "tandem": {
                "lag": {"operations": 0, "bytes": 0, "seconds": 0.0}, "leader": "unreachable",
                "bootstrap": {"bytes_per_second": 0, "seconds_left": null},
                "last_failure": {"type": "exception", "reason": "refused", "at_millis": 1},
            },
        });
        assert_eq!(
            json!(from_value::<StatusJson>(status.clone()).unwrap()),
            status
        );
        for pointer in [
            "/status",
            "/leader_alias",
            "/tandem/leader",
            "/tandem/lag/seconds",
            "/tandem/bootstrap/seconds_left",
            "/tandem/last_failure/type",
        ] {
            let (parent, key) = pointer.rsplit_once('/').unwrap();
            let mut lacking = status.clone();
            lacking
                .pointer_mut(parent)
                .unwrap()
                .as_object_mut()
                .unwrap()
                .remove(key);
            assert!(
                from_value::<StatusJson>(lacking)
                    .unwrap_err()
                    .to_string()
                    .contains(key),
                "{pointer}"
            );
        }
        assert!(
            from_value::<StatusJson>(json!({"status": "LEADING", "of_a_later_release": 1}))
                .unwrap()
                .details
                .is_none()
        );
    }
}
