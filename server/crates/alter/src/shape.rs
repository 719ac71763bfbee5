//! Derives the new index from the old one and the request, and says how they differ.

use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use tandem_action::admin::create_index;
use tandem_api::alter::AlterRequest;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    CREATION_DATE, NUMBER_OF_ROUTING_SHARDS, NUMBER_OF_SHARDS, PROVIDED_NAME, scope_of,
};
use tandem_common::settings::{SettingScope, SettingValue};
use tandem_common::{Error, Result, Settings};
use tandem_state::alter::{BLOCKS_PREFIX, staged_name};
use tandem_state::command::CreateIndex;
use tandem_state::{ClusterState, IndexMetadata};

const PROPERTIES: &str = "properties";
/// The settings that decide who replicates, manages and writes an index. Both indices must agree on
/// them.
const SHARED_SETTINGS: [&str; 5] = [
    BLOCKS_PREFIX,
    "index.alter.",
    "index.hidden",
    "index.plugins.",
    "index.opendistro.",
];
/// The settings that decide what a query matches.
const MATCHING_SETTINGS: [&str; 3] = ["index.analysis.", "index.mapping.", "index.query"];

fn is_copied(key: &str) -> bool {
    !key.starts_with(BLOCKS_PREFIX) && scope_of(key) != Some(SettingScope::IndexPrivate)
}

/// Returns the settings that a request changes.
pub(crate) fn asked_settings(request: &AlterRequest) -> Result<Settings> {
    let mut asked =
        Settings::from_json(&Value::Object(request.settings.clone().unwrap_or_default()))?
            .with_index_prefix();
    if let Some(shards) = request.shards {
        asked.set(NUMBER_OF_SHARDS.key, shards.to_string());
    }
    Ok(asked)
}

/// Returns the command that creates the staged index.
pub(crate) fn new_index(
    state: &ClusterState,
    old: &IndexMetadata,
    request: &AlterRequest,
) -> Result<CreateIndex> {
    let asked = asked_settings(request)?;
    let copied: Settings = old
        .settings
        .iter()
        .filter(|(key, _)| is_copied(key))
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect();
    let mut settings = copied.clone();
    if asked
        .get(NUMBER_OF_SHARDS.key)
        .is_some_and(|shards| Some(shards) != copied.get(NUMBER_OF_SHARDS.key))
    {
        settings.remove(NUMBER_OF_ROUTING_SHARDS.key);
    }
    settings.apply(&asked);
    if let Some(key) = changed_keys(&copied, &settings)
        .into_iter()
        .find(|key| SHARED_SETTINGS.iter().any(|shared| key.starts_with(shared)))
    {
        return Err(Error::illegal_argument(format!(
            "an alter does not change [{key}]; update the settings of the index instead"
        )));
    }
    let given: Settings = asked
        .iter()
        .filter(|(_, value)| **value != SettingValue::Null)
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect();
    let mappings = overlaid(
        old.mapping.to_json(),
        &request.mappings.clone().unwrap_or_default(),
    );
    let body = Value::from_iter([("mappings", mappings), ("settings", given.to_flat_json())]);
    let mut index = create_index::on_settings(
        state,
        &staged_name(&old.name, clock::wall_millis()),
        settings,
        &body,
    )?;
    // Lifecycle policies and rollovers go by these.
    index.creation_date = old.creation_date;
    index
        .settings
        .set(CREATION_DATE.key, old.creation_date.to_string())
        .set(PROVIDED_NAME.key, old.date_math_name().unwrap_or(&old.name));
    Ok(index)
}

/// Lays changes over the mapping of an index or an object. The depth is that of the old mapping.
pub(crate) fn overlaid(old: Value, changes: &Map<String, Value>) -> Value {
    let mut mapping = if let Value::Object(old) = old {
        old
    } else {
        Map::new()
    };
    for (key, change) in changes {
        match (mapping.get_mut(key), change) {
            (_, Value::Null) => {
                mapping.remove(key);
            }
            (Some(Value::Object(fields)), Value::Object(changed)) if key == PROPERTIES => {
                changed
                    .iter()
                    .for_each(|(name, field)| set_field(fields, name, field));
            }
            _ => {
                mapping.insert(key.clone(), change.clone());
            }
        }
    }
    Value::Object(mapping)
}

fn set_field(fields: &mut Map<String, Value>, name: &str, field: &Value) {
    if let Some((object, rest)) = name.split_once('.')
        && let Some(Value::Object(inner)) = fields
            .get_mut(object)
            .and_then(|object| object.get_mut(PROPERTIES))
    {
        return set_field(inner, rest, field);
    }
    let is_object = |field: &Value| {
        matches!(
            field.get("type").and_then(Value::as_str),
            None | Some("object" | "nested")
        )
    };
    match (fields.get_mut(name), field) {
        (_, Value::Null) => {
            fields.remove(name);
        }
        (Some(old), Value::Object(changes)) if is_object(old) && is_object(field) => {
            *old = overlaid(old.take(), changes)
        }
        _ => {
            fields.insert(name.to_owned(), field.clone());
        }
    }
}

/// Leaves out the fields that `present` has with another type, as when the pipeline has made them
/// first.
pub(crate) fn drop_retyped(wanted: &mut Value, present: &Value) {
    let Some(Value::Object(fields)) = wanted.get_mut(PROPERTIES) else {
        return;
    };
    fields.retain(|name, field| {
        let Some(known) = present[PROPERTIES].get(name) else {
            return true;
        };
        drop_retyped(field, known);
        let [one, other] = [&*field, known].map(|field| field["type"].as_str().unwrap_or("object"));
        one == other
    });
}

fn changed_keys<'a>(old: &'a Settings, new: &'a Settings) -> BTreeSet<&'a str> {
    old.iter()
        .chain(new.iter())
        .map(|(key, _)| key)
        .filter(|key| old.get(key) != new.get(key))
        .collect()
}

/// Returns the definition of each field and each other part of a mapping, by a label for people.
pub(crate) fn parts(mapping: Value) -> BTreeMap<String, Value> {
    let mut parts = BTreeMap::new();
    let mut pending = vec![(String::new(), mapping)];
    while let Some((path, definition)) = pending.pop() {
        let Value::Object(mut definition) = definition else {
            // A request removes a field by `null`.
            parts.extend(
                path.strip_prefix('.')
                    .map(|path| (format!("field [{path}]"), definition)),
            );
            continue;
        };
        if let Some(Value::Object(fields)) = definition.remove(PROPERTIES) {
            pending.extend(
                fields
                    .into_iter()
                    .map(|(name, field)| (format!("{path}.{name}"), field)),
            );
        }
        match path.strip_prefix('.') {
            Some(path) => {
                parts.insert(format!("field [{path}]"), Value::Object(definition));
            }
            None => parts.extend(
                definition
                    .into_iter()
                    .map(|(key, value)| (format!("mapping parameter [{key}]"), value)),
            ),
        }
    }
    parts
}

/// Returns the path in a label of [`parts`], if that is the label of a field.
pub(crate) fn field_of(label: &str) -> Option<&str> {
    label.strip_prefix("field [")?.strip_suffix(']')
}

/// Returns a sentence for each difference.
pub(crate) fn changes(old: &IndexMetadata, new: &CreateIndex) -> Vec<String> {
    let mut changes = changed_definitions(old, new);
    if old.mapping.token_rule() != new.mapping.token_rule() {
        changes.push("text gets the tokens of this release".to_owned());
    }
    if !old.mapping.compact_vectors() && new.mapping.compact_vectors() {
        changes.push("vectors get the format of this release".to_owned());
    }
    changes
}

/// Returns a sentence for each difference in the mapping and the settings.
pub(crate) fn changed_definitions(old: &IndexMetadata, new: &CreateIndex) -> Vec<String> {
    let mut before = parts(old.mapping.to_json());
    let mut after = parts(new.mapping.to_json());
    for (parts, settings) in [(&mut before, &*old.settings), (&mut after, &new.settings)] {
        parts.extend(
            settings
                .iter()
                .filter(|(key, _)| is_copied(key))
                .map(|(key, value)| (format!("setting [{key}]"), value.to_json())),
        );
    }
    let mut changes = Vec::new();
    for (label, now) in &after {
        match before.remove(label) {
            None => changes.push(format!("{label} is added as {now}")),
            Some(then) if then != *now => {
                changes.push(format!("{label} changes from {then} to {now}"))
            }
            Some(_) => {}
        }
    }
    changes.extend(before.keys().map(|label| format!("{label} is removed")));
    changes
}

/// Whether a query could match other documents in the new index, or a value could show under
/// another name.
pub(crate) fn changes_matching(old: &IndexMetadata, new: &CreateIndex) -> bool {
    old.mapping.to_json() != new.mapping.to_json()
        || old.mapping.token_rule() != new.mapping.token_rule()
        || changed_keys(&old.settings, &new.settings)
            .iter()
            .any(|key| {
                MATCHING_SETTINGS
                    .iter()
                    .any(|prefix| key.starts_with(prefix))
            })
}

/// Whether a role may have a document rule, a field rule or a mask on an index.
pub(crate) fn has_access_rules(state: &ClusterState, index: &IndexMetadata) -> bool {
    let Some(security) = &state.security else {
        return false;
    };
    let names: Vec<&str> = index
        .aliases
        .keys()
        .chain([&index.name])
        .map(String::as_str)
        .chain(index.backed_stream())
        .collect();
    security.may_restrict(&names) || state.may_inherit_rules(index)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_named_field_is_replaced_and_the_others_stay() {
        let long = json!({"type": "long"});
        let text = json!({"type": "text"});
        let old = json!({"dynamic": "strict", "properties": {
            "a": {"type": "keyword", "ignore_above": 9}, "b": long, "c": long, "o": {"properties": {"x": long, "y": long}}}});
        let changes = json!({"dynamic": null, "properties": {"a": text, "b": null, "o.x": text, "o": {"type": "nested"}}});
        let new = json!({"properties": {"a": text, "c": long, "o": {"type": "nested", "properties": {"x": text, "y": long}}}});
        assert_eq!(overlaid(old, changes.as_object().unwrap()), new);
    }
}
