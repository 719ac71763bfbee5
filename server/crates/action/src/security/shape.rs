//! Checks the keys and types of a body of the security API, with OpenSearch's messages.

use super::Refusal;
use serde_json::{Value, json};

/// The largest entry, as JSON. Every node keeps all of them in memory.
const ENTRY_BYTES_MAX: usize = 1 << 20;
/// The maximum nesting depth of an entry. The Raft log cannot read back a value that is nested more
/// than about a hundred levels deep.
const DEPTH_MAX: usize = 16;

/// The type of a value. `null` counts as absent.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    Text,
    Texts,
    Flag,
    Integer,
    /// An object with any keys.
    Map,
    /// An object with these keys.
    Object(Fields),
    /// A list of objects with these keys.
    Objects(Fields),
}

pub(super) type Fields = &'static [(&'static str, Shape)];

/// Checks that `body` is an object with no other keys than `fields`, and with all of `mandatory`.
pub(super) fn check(
    body: &Value,
    fields: &[(&str, Shape)],
    mandatory: &[&str],
) -> Result<(), Refusal> {
    if is_deeper(body, DEPTH_MAX) {
        return Err(Refusal::body(format!(
            "An entry may be nested at most {DEPTH_MAX} times."
        )));
    }
    if body.to_string().len() > ENTRY_BYTES_MAX {
        return Err(Refusal::body(format!(
            "An entry may have at most {ENTRY_BYTES_MAX} bytes."
        )));
    }
    let object = body
        .as_object()
        .ok_or_else(|| Refusal::body("Could not parse content of request."))?;
    let unknown: Vec<&str> = object
        .keys()
        .map(String::as_str)
        .filter(|key| !fields.iter().any(|(name, _)| name == key))
        .collect();
    let missing: Vec<&str> = mandatory
        .iter()
        .copied()
        .filter(|key| body[*key].is_null())
        .collect();
    if !unknown.is_empty() || !missing.is_empty() {
        return Err(invalid(&[
            ("invalid_keys", unknown.as_slice()),
            ("missing_mandatory_keys", missing.as_slice()),
        ]));
    }
    let wrong = fields.iter().filter_map(|(name, shape)| {
        Some((
            (*name).to_owned(),
            json!(format!("{} expected", shape.type_mismatch(&body[*name])?)),
        ))
    });
    let wrong: Vec<(String, Value)> = wrong.collect();
    if !wrong.is_empty() {
        return Err(Refusal::Body("Wrong datatype".into(), wrong));
    }
    for (name, shape) in fields {
        let value = &body[*name];
        if items(value)
            .any(|item| item.is_null() || item.as_str().is_some_and(|text| text.trim().is_empty()))
        {
            return Err(Refusal::body(
                "`null` or blank values are not allowed as json array elements",
            ));
        }
        match shape {
            Shape::Object(inner) if !value.is_null() => check(value, inner, &[])?,
            Shape::Objects(inner) => items(value).try_for_each(|item| check(item, inner, &[]))?,
            _ => {}
        }
    }
    Ok(())
}

fn is_deeper(value: &Value, depth: usize) -> bool {
    let mut inner = items(value).chain(
        value
            .as_object()
            .into_iter()
            .flat_map(|fields| fields.values()),
    );
    inner.any(|inner| depth == 0 || is_deeper(inner, depth - 1))
}

/// Returns `Invalid configuration` with the lists of keys that are not empty.
pub(super) fn invalid(lists: &[(&str, &[&str])]) -> Refusal {
    let details = lists
        .iter()
        .filter(|(_, keys)| !keys.is_empty())
        .map(|(kind, keys)| ((*kind).to_owned(), json!({"keys": keys.join(",")})));
    Refusal::Body("Invalid configuration".into(), details.collect())
}

impl Shape {
    /// Returns the name of the expected type if `value` has a different one.
    fn type_mismatch(self, value: &Value) -> Option<&'static str> {
        let (fits, name) = match self {
            Shape::Text => (value.is_string(), "String"),
            Shape::Texts => (
                value.is_array() && items(value).all(|item| !item.is_array() && !item.is_object()),
                "Array",
            ),
            Shape::Flag => (value.is_boolean(), "Boolean"),
            Shape::Integer => (value.is_u64(), "Integer"),
            Shape::Map | Shape::Object(_) => (value.is_object(), "Object"),
            Shape::Objects(_) => (value.is_array(), "Array"),
        };
        (!fits && !value.is_null()).then_some(name)
    }
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Returns a value as text. YAML reads a name such as `1000` as a number.
pub(super) fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

pub(super) fn texts(list: &Value) -> Vec<String> {
    items(list).map(text).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_body_is_refused_with_the_messages_of_opensearch() {
        const FIELDS: Fields = &[
            ("names", Shape::Texts),
            ("rules", Shape::Objects(&[("dls", Shape::Text)])),
        ];
        for (body, expected) in [
            (json!({"names": ["a", 1], "rules": [{"dls": null}]}), ""),
            (
                json!({"a": 1, "b": 2}),
                r#"Invalid configuration, invalid_keys: "a,b", missing_mandatory_keys: "names""#,
            ),
            (
                json!({"names": "a"}),
                r#"Wrong datatype, names: "Array expected""#,
            ),
            (
                json!({"names": [" "]}),
                "`null` or blank values are not allowed as json array elements",
            ),
            (
                json!({"names": [], "rules": [{"dsl": "{}"}]}),
                r#"Invalid configuration, invalid_keys: "dsl""#,
            ),
            (
                (0..17).fold(json!(1), |inner, _| json!([inner])),
                "An entry may be nested at most 16 times.",
            ),
            (json!([]), "Could not parse content of request."),
        ] {
            assert_eq!(
                check(&body, FIELDS, &["names"])
                    .err()
                    .map(|refusal| refusal.to_string())
                    .unwrap_or_default(),
                expected
            );
        }
    }
}
