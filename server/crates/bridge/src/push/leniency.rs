//! Makes the mapping of a fenced target take every document that this index has taken.
//!
//! A push sends each field before its documents, so a field that the target lacks is one that this
//! index has kept unmapped. The target must neither refuse it nor guess its type. Nothing is
//! tightened here, because another shard may have older documents to send.

use serde_json::{Map, Value};
use tandem_mapping::FieldType;

/// Whether a mapping or one of its objects says how to treat unmapped fields. It recurses as deep
/// as a mapping may be. Pure.
pub(crate) fn sets_dynamic(object: &Value) -> bool {
    has_dynamic(object, |_| true)
}

fn has_dynamic(object: &Value, is_meant: fn(&str) -> bool) -> bool {
    object["dynamic"].as_str().is_some_and(is_meant)
        || object["properties"]
            .as_object()
            .into_iter()
            .flat_map(Map::values)
            .any(|child| has_dynamic(child, is_meant))
}

/// Whether a source has a field that `mapping` would now map or refuse, and has not: it was written
/// while `dynamic` was `false`. Pure.
pub(super) fn has_leftovers<'a>(mapping: &Value, sources: impl Iterator<Item = &'a str>) -> bool {
    let mut documents = sources.filter_map(|source| serde_json::from_str::<Value>(source).ok());
    has_dynamic(mapping, |dynamic| dynamic != "false")
        && documents.any(|document| is_left_over(mapping, None, &document))
}

/// `inherited` is the `dynamic` of the nearest object above `field` that sets it. It recurses as
/// deep as a document may be.
fn is_left_over(field: &Value, inherited: Option<&str>, value: &Value) -> bool {
    match value {
        Value::Array(items) => items
            .iter()
            .any(|item| is_left_over(field, inherited, item)),
        Value::Object(members) => members
            .iter()
            .any(|(path, value)| is_member_left_over(field, inherited, path, value)),
        _ => false,
    }
}

fn is_member_left_over<'a>(
    mut field: &'a Value,
    mut dynamic: Option<&'a str>,
    path: &str,
    value: &Value,
) -> bool {
    let mut rest = path;
    for name in path.split('.') {
        if !matches!(field["type"].as_str(), None | Some("object" | "nested"))
            || field["enabled"] == false
        {
            return false;
        }
        dynamic = field["dynamic"].as_str().or(dynamic);
        if field["disable_objects"] == true {
            return is_dotted_left_over(&field["properties"], dynamic, rest, value);
        }
        rest = rest.get(name.len() + 1..).unwrap_or_default();
        field = &field["properties"][name];
        if field.is_null() {
            return is_mapped_or_refused(dynamic, value);
        }
    }
    is_left_over(field, dynamic, value)
}

/// As [`is_member_left_over`], among the `fields` of an object with `disable_objects`.
fn is_dotted_left_over(fields: &Value, dynamic: Option<&str>, name: &str, value: &Value) -> bool {
    let field = &fields[name];
    match value {
        _ if field["type"]
            .as_str()
            .and_then(FieldType::from_name)
            .is_some_and(FieldType::takes_objects) =>
        {
            false
        }
        Value::Array(items) if !items.is_empty() => items
            .iter()
            .any(|item| is_dotted_left_over(fields, dynamic, name, item)),
        Value::Object(members) => members.iter().any(|(key, inner)| {
            is_dotted_left_over(fields, dynamic, &format!("{name}.{key}"), inner)
        }),
        _ => field.is_null() && is_mapped_or_refused(dynamic, value),
    }
}

/// Whether `dynamic` may map or refuse this value of an unmapped field.
fn is_mapped_or_refused(dynamic: Option<&str>, value: &Value) -> bool {
    match dynamic {
        None | Some("false") => false,
        // These add no field.
        Some("true") => {
            !value.is_null()
                && !value
                    .as_array()
                    .is_some_and(|items| items.iter().all(Value::is_null))
        }
        Some(_) => true,
    }
}

/// Returns the parameters and children that make the mapping or field `there` as lenient as `here`
/// is. With `has_leftovers`, no field is mapped or refused wherever `here` sets `dynamic`. It
/// recurses as deep as a mapping may be. Pure.
pub(super) fn loosened(here: &Value, there: &Value, has_leftovers: bool) -> Map<String, Value> {
    let mut update = Map::new();
    let dynamic = match here["dynamic"].as_str() {
        Some(ours) if has_leftovers || ours == "false" => Some("false"),
        Some("true") if there["dynamic"] != "false" => Some("true"),
        _ => None,
    };
    if let Some(dynamic) = dynamic.filter(|dynamic| there["dynamic"] != *dynamic) {
        update.insert("dynamic".into(), dynamic.into());
    }
    for key in ["ignore_malformed", "coerce"] {
        let is_lenient =
            here[key] == true || (key == "coerce" && here[key].is_null() && there[key] == false);
        if is_lenient && there[key] != true {
            update.insert(key.into(), true.into());
        }
    }
    for children in ["properties", "fields"] {
        let mut inner = Map::new();
        for (name, theirs) in there[children].as_object().into_iter().flatten() {
            let Some(ours) = here[children].get(name) else {
                continue;
            };
            let changes = loosened(ours, theirs, has_leftovers);
            if !changes.is_empty() {
                // An update repeats the parameters that it keeps.
                let mut field = theirs.as_object().cloned().unwrap_or_default();
                field.extend(changes);
                inner.insert(name.clone(), field.into());
            }
        }
        if !inner.is_empty() {
            update.insert(children.into(), inner.into());
        }
    }
    update
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn dotted_names_are_found_where_objects_are_disabled() {
        let flat = json!({"disable_objects": true, "properties": {"a": {"type": "long"}, "a.b": {"type": "long"}, "c.d": {"type": "long"}}});
        let mapping = json!({"dynamic": "strict", "properties": {"m": flat}});
        for (source, expected) in [
            (r#"{"m.c.d": 1, "m": {"a": [1, {"b": 2}]}}"#, false),
            (r#"{"m.a": {"x": 1}}"#, true),
        ] {
            assert_eq!(
                has_leftovers(&mapping, [source].into_iter()),
                expected,
                "{source}"
            );
        }
    }

    #[test]
    fn only_a_field_that_the_mapping_would_not_leave_unmapped_now_is_left_over() {
        let fields = json!({"n": {"type": "long"}, "at": {"type": "geo_point"}, "free": {"dynamic": "false"}, "open": {"dynamic": "true"}});
        let mapping = json!({"dynamic": "strict", "properties": fields});
        for (source, expected) in [
            (
                r#"{"n": 1, "at": {"lat": 1, "lon": 2}, "free.x": 1, "open": {"x": null}}"#,
                false,
            ),
            (r#"{"x": null}"#, true),
            (r#"{"open": [{"x": 1}]}"#, true),
            (r#"{"open.x": 1}"#, true),
        ] {
            assert_eq!(
                has_leftovers(&mapping, [source].into_iter()),
                expected,
                "{source}"
            );
        }
    }

    #[test]
    fn a_target_is_loosened_and_never_tightened() {
        let mapping = |dynamic: &str, n: Value| json!({"properties": {"o": {"dynamic": dynamic, "properties": {"n": n}}}});
        let strict = mapping("strict", json!({"type": "long"}));
        let loose = mapping("false", json!({"type": "long", "ignore_malformed": true}));
        assert_eq!(Value::Object(loosened(&loose, &strict, false)), loose);
        assert!(loosened(&strict, &loose, false).is_empty());
        assert_eq!(
            Value::Object(loosened(&strict, &strict, true)),
            mapping("false", json!({"type": "long"}))
        );
    }
}
