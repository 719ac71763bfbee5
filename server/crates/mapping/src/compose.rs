//! Merges the JSON of mappings before it is parsed, as templates require.
//!
//! Composable templates merge by structure: a field of a higher layer replaces one of the same
//! name, and objects are merged. Legacy templates merge as plain JSON: the lower layer fills in
//! what the higher one lacks.

use super::disable_objects;
use serde_json::{Map, Value};
use tandem_common::error::{Error, Result};

/// Merges `over` into `base`; `over` takes precedence. Both are mappings without a wrapper object.
///
/// # Errors
/// A field would replace an object.
pub fn merge_over(base: &mut Map<String, Value>, over: &Map<String, Value>) -> Result<()> {
    let keeps_dots = disable_objects::is_on(
        over.get(disable_objects::KEY)
            .or(base.get(disable_objects::KEY)),
    );
    for (key, value) in over {
        match (key.as_str(), base.get_mut(key), value) {
            ("properties", Some(Value::Object(base)), Value::Object(over)) => {
                let fields = if keeps_dots {
                    Value::Object(over.clone())
                } else {
                    expand_dotted_names(value)
                };
                lay_fields_over(base, fields)?;
            }
            ("_meta", Some(base), over) => fill_in_reverse(base, over),
            ("dynamic_templates", Some(Value::Array(base)), Value::Array(over)) => {
                for rule in over {
                    match base
                        .iter_mut()
                        .find(|known| name_of(known).is_some() && name_of(known) == name_of(rule))
                    {
                        Some(known) => *known = rule.clone(),
                        None => base.push(rule.clone()),
                    }
                }
            }
            _ => {
                let value = if key == "properties" && !keeps_dots {
                    expand_dotted_names(value)
                } else {
                    value.clone()
                };
                base.insert(key.clone(), value);
            }
        }
    }
    Ok(())
}

fn lay_fields_over(base: &mut Map<String, Value>, over: Value) -> Result<()> {
    let Value::Object(over) = over else {
        return Ok(());
    };
    for (name, field) in over {
        match (base.get_mut(&name), field) {
            (Some(Value::Object(known)), Value::Object(field)) if is_object_field(known) => {
                if !is_object_field(&field) {
                    return Err(Error::illegal_argument(format!(
                        "can't merge a non object mapping [{name}] with an object mapping [{name}]"
                    )));
                }
                merge_over(known, &field)?;
            }
            (_, field) => {
                base.insert(name, field);
            }
        }
    }
    Ok(())
}

fn is_object_field(field: &Map<String, Value>) -> bool {
    match field.get("type").and_then(Value::as_str) {
        Some(kind) => matches!(kind, "object" | "nested"),
        None => true,
    }
}

/// A name with more dots exceeds the maximum mapping depth. It is not expanded here, and the
/// mapping parser rejects it.
const DOTS_MAX: usize = 100;

/// Expands dotted field names: `a.b` becomes the field `b` in the object `a`.
fn expand_dotted_names(fields: &Value) -> Value {
    let Value::Object(fields) = fields else {
        return fields.clone();
    };
    let mut plain = Map::new();
    for (name, field) in fields {
        let name = name.trim_end_matches('.');
        let dotted = name
            .split_once('.')
            .filter(|(first, rest)| !first.is_empty() && !rest.is_empty());
        let dotted = if name.matches('.').count() <= DOTS_MAX {
            dotted
        } else {
            None
        };
        match dotted {
            Some((first, rest)) => {
                let mut inner = Map::new();
                inner.insert(rest.to_owned(), field.clone());
                let inner = expand_dotted_names(&Value::Object(inner));
                let object = plain
                    .entry(first.to_owned())
                    .or_insert_with(|| Value::Object(Map::new()));
                let mut wrapped = Map::new();
                wrapped.insert("properties".to_owned(), inner);
                fill_in(object, &Value::Object(wrapped));
            }
            None => {
                let object = plain.entry(name).or_insert(Value::Null);
                let mut field = field.clone();
                if object.is_object() {
                    fill_in(&mut field, object);
                }
                *object = field;
            }
        }
    }
    Value::Object(plain)
}

/// Merges `over` into `base` as plain JSON; `over` takes precedence.
fn fill_in_reverse(base: &mut Value, over: &Value) {
    let mut laid = over.clone();
    fill_in(&mut laid, base);
    *base = laid;
}

/// Adds the keys that only `defaults` has to `content`, at every depth. Lists of objects with one
/// key each are merged by that key.
pub fn fill_in(content: &mut Value, defaults: &Value) {
    match (content, defaults) {
        (Value::Object(content), Value::Object(defaults)) => {
            for (key, value) in defaults {
                match content.get_mut(key) {
                    Some(known) => fill_in(known, value),
                    None => {
                        content.insert(key.clone(), value.clone());
                    }
                }
            }
        }
        (Value::Array(content), Value::Array(defaults)) => {
            if content
                .iter()
                .chain(defaults)
                .all(|item| name_of(item).is_some())
            {
                for rule in defaults {
                    match content
                        .iter_mut()
                        .find(|known| name_of(known) == name_of(rule))
                    {
                        Some(known) => fill_in(known, rule),
                        None => content.push(rule.clone()),
                    }
                }
            } else {
                content.extend(
                    defaults
                        .iter()
                        .filter(|item| !content.contains(item))
                        .cloned()
                        .collect::<Vec<_>>(),
                );
            }
        }
        _ => {}
    }
}

/// The only key of an object that has one.
fn name_of(rule: &Value) -> Option<&String> {
    rule.as_object()
        .filter(|fields| fields.len() == 1)
        .and_then(|fields| fields.keys().next())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn laid(base: Value, over: Value) -> Result<Value> {
        let mut fields = base.as_object().cloned().unwrap_or_default();
        merge_over(&mut fields, over.as_object().unwrap())?;
        Ok(Value::Object(fields))
    }

    #[test]
    fn a_higher_field_replaces_a_lower_one_and_objects_merge() {
        let base = json!({"dynamic": "strict", "properties": {"a": {"type": "keyword", "ignore_above": 3}, "o": {"properties": {"x": {"type": "long"}}}}});
        let over = json!({"properties": {"a": {"type": "text"}, "o.y": {"type": "date"}}, "_meta": {"k": 1}});
        assert_eq!(
            laid(base.clone(), over).unwrap(),
            json!({"dynamic": "strict", "_meta": {"k": 1}, "properties": {
                "a": {"type": "text"},
                "o": {"properties": {"x": {"type": "long"}, "y": {"type": "date"}}}}})
        );
        let error = laid(base, json!({"properties": {"o": {"type": "keyword"}}})).unwrap_err();
        assert_eq!(
            error.to_string(),
            "can't merge a non object mapping [o] with an object mapping [o]"
        );
    }

    #[test]
    fn dynamic_templates_are_replaced_by_name() {
        let rule = |name: &str, kind: &str| json!({name: {"mapping": {"type": kind}}});
        let base = json!({"dynamic_templates": [rule("a", "text"), rule("b", "text")]});
        let over = json!({"dynamic_templates": [rule("b", "long"), rule("c", "long")]});
        assert_eq!(
            laid(base.clone(), over.clone()).unwrap()["dynamic_templates"],
            json!([rule("a", "text"), rule("b", "long"), rule("c", "long")])
        );
        let mut content = over;
        fill_in(&mut content, &base);
        assert_eq!(
            content["dynamic_templates"],
            json!([rule("b", "long"), rule("c", "long"), rule("a", "text")])
        );
    }

    #[test]
    fn plain_json_is_filled_in_at_every_depth() {
        let mut content = json!({"properties": {"a": {"type": "text"}}, "list": [1]});
        fill_in(
            &mut content,
            &json!({"properties": {"a": {"type": "keyword", "index": false}, "b": {"type": "ip"}}, "list": [1, 2]}),
        );
        assert_eq!(
            content,
            json!({"properties": {"a": {"type": "text", "index": false}, "b": {"type": "ip"}}, "list": [1, 2]})
        );
    }
}
