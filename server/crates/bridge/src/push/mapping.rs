//! Sends the fields that a target lacks. Those that it has stay as they are, because they may be what ours were translated from.
//!
//! The options of the whole mapping, and the changed parameters of a field, are sent only to an index that the writes have moved from, and
//! only when it has every earlier document: `strict` would refuse one that was written before it.

use super::target::{Target, stops_other_writers};
use crate::{Connection, Method, encode, translate};
use serde_json::{Map, Value, json};
use tandem_common::{Result, Settings};
use tandem_mapping::{Mapping, MappingRules};
use tandem_state::push::Push;

/// The options of a whole mapping that an update can change.
const OPTIONS: [&str; 7] =
    ["dynamic", "_meta", "dynamic_templates", "dynamic_date_formats", "date_detection", "numeric_detection", "derived"];

/// The keys of a field that hold other fields, or that no update changes and that a server may fill in its own way.
const NOT_COMPARED: [&str; 4] = ["properties", "fields", "type", "method"];

/// Sends what the target needs to take the documents.
pub(super) async fn send_fields(connection: &Connection, push: &Push, mapping: &Mapping) -> Result<()> {
    let (target, here) = (Target::describe(connection, &push.target).await?, mapping.to_json());
    put_fields(connection, push, &here, &target).await?;
    let is_strict = |mappings: &Value| mappings["dynamic"].as_str().map(|dynamic| dynamic.starts_with("strict"));
    if (push.is_back || stops_other_writers(push)) && is_strict(&target.mappings) == Some(true) && is_strict(&here) == Some(false) {
        put(connection, push, &push.target, &Value::from_iter([("dynamic", here["dynamic"].clone())])).await?;
    }
    Ok(())
}

/// Sends the fields, their changes and the options to a target that has every document from before this mapping.
#[tandem_common::boxed]
pub(crate) async fn send_all(connection: &Connection, push: &Push, mapping: &Mapping) -> Result<()> {
    let (target, here) = (Target::describe(connection, &push.target).await?, mapping.to_json());
    put_fields(connection, push, &here, &target).await?;
    let mut options: Map<String, Value> = OPTIONS.iter().filter_map(|key| Some(((*key).to_owned(), here.get(*key)?.clone()))).collect();
    options.retain(|key, ours| target.mappings[key.as_str()] != *ours);
    let translated = translate::index(connection.version().await?, &target.settings, &target.mappings, true);
    options.retain(|key, ours| translated.mappings[key.as_str()] != *ours);
    if !options.is_empty() {
        put(connection, push, &push.target, &Value::Object(options)).await?;
    }
    let settings = Settings::from_json(&Value::Object(translated.settings))?;
    let copied = Mapping::parse(&translated.mappings, &MappingRules::from_settings(&settings))?.to_json();
    let fields = changed(&here["properties"], &copied["properties"], &target.mappings["properties"]);
    if fields.is_empty() { Ok(()) } else { put(connection, push, &push.target, &Value::from_iter([("properties", fields)])).await }
}

#[tandem_common::boxed]
async fn put_fields(connection: &Connection, push: &Push, here: &Value, target: &Target) -> Result<()> {
    let fields = lacking(&here["properties"], &target.mappings["properties"]);
    if fields.is_empty() {
        return Ok(());
    }
    put(connection, push, push.target_stream.as_ref().unwrap_or(&push.target), &json!({"properties": fields})).await
}

#[tandem_common::boxed]
async fn put(connection: &Connection, push: &Push, name: &str, update: &Value) -> Result<()> {
    let of_type = push.target_type.as_ref().map(|name| format!("/{}", encode(name))).unwrap_or_default();
    connection.json(Method::PUT, &format!("/{}/_mapping{of_type}", encode(name)), Some(update)).await.map(drop)
}

/// Returns the `properties` or `fields` that add to `there` what only `here` has. It recurses as deep as a mapping may be. Pure.
fn lacking(here: &Value, there: &Value) -> Map<String, Value> {
    let mut fields = Map::new();
    for (name, ours) in here.as_object().into_iter().flatten() {
        let Some(Value::Object(theirs)) = there.get(name) else {
            fields.insert(name.clone(), ours.clone());
            continue;
        };
        for children in ["properties", "fields"] {
            let added = lacking(&ours[children], &there[name][children]);
            if !added.is_empty() {
                // An update repeats the parameters of the field that it adds to.
                let mut update = theirs.clone();
                update.insert(children.into(), added.into());
                fields.insert(name.clone(), update.into());
            }
        }
    }
    fields
}

/// Returns the `properties` or `fields` that give those of `there` the parameters in which `here` differs from `copied`, which is what a
/// copy of `there` would have. So a translation is no change. It recurses as deep as a mapping may be. Pure.
fn changed(here: &Value, copied: &Value, there: &Value) -> Map<String, Value> {
    let mut fields = Map::new();
    for (name, theirs) in there.as_object().into_iter().flatten() {
        let (ours, before) = (&here[name], &copied[name]);
        let (Some(now), Some(then), Some(parameters)) = (ours.as_object(), before.as_object(), theirs.as_object()) else { continue };
        let mut update = parameters.clone();
        for key in now.keys().chain(then.keys()).filter(|key| !NOT_COMPARED.contains(&key.as_str()) && ours[*key] != before[*key]) {
            match now.get(key) {
                Some(value) => update.insert(key.clone(), value.clone()),
                None => update.shift_remove(key),
            };
        }
        let mut differs = update != *parameters;
        for children in ["properties", "fields"] {
            let inner = changed(&ours[children], &before[children], &theirs[children]);
            if !inner.is_empty() {
                update.insert(children.into(), inner.into());
                differs = true;
            }
        }
        if differs {
            fields.insert(name.clone(), update.into());
        }
    }
    fields
}

/// Sends only the fields that the target lacks, which is safe at any time.
#[tandem_common::boxed]
pub(crate) async fn send_new_fields(connection: &Connection, push: &Push, mapping: &Mapping) -> Result<()> {
    let (target, here) = (Target::describe(connection, &push.target).await?, mapping.to_json());
    put_fields(connection, push, &here, &target).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_parameter_is_sent_in_the_terms_of_the_target() {
        let mapping = |kind: &str, inner: Value| json!({"same": {"type": kind}, "a": {"properties": {"b": inner}}});
        let there = mapping("version", json!({"type": "version", "meta": {"unit": "x"}}));
        let copied = mapping("keyword", json!({"type": "keyword", "meta": {"unit": "x"}}));
        let here = mapping("keyword", json!({"type": "keyword", "ignore_above": 9}));
        let expected = json!({"a": {"properties": {"b": {"type": "version", "ignore_above": 9}}}});
        assert_eq!(Value::Object(changed(&here, &copied, &there)), expected);
        assert!(changed(&copied, &copied, &there).is_empty());
    }

    #[test]
    fn only_new_fields_are_sent() {
        let long = json!({"type": "long"});
        let here = json!({"labels": {"type": "flat_object"}, "a": long, "n": {"type": "nested", "properties": {"x": long, "y": long}}});
        let there = json!({"labels": {"type": "flattened"}, "n": {"type": "nested", "properties": {"x": long}}});
        assert_eq!(Value::Object(lacking(&here, &there)), json!({"a": long, "n": {"type": "nested", "properties": {"y": long}}}));
        assert!(lacking(&here, &here).is_empty());
    }
}
