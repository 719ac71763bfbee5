//! Reads and extends a mapping.

use super::document::DEPTH_MAX;
use serde_json::{Value, json};

pub(crate) const WHOLE_TYPES: [&str; 4] = ["long", "integer", "short", "byte"];
pub(crate) const FRACTION_TYPES: [&str; 4] = ["double", "float", "half_float", "scaled_float"];

/// Stands for the type of a field that is stored, and not indexed.
pub(crate) const UNINDEXED: &str = "not indexed";

/// The paths of a field's parents, and its own.
pub(crate) fn prefixes(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('.')
        .take(DEPTH_MAX)
        .map(|(at, _)| &name[..at])
        .chain([name])
}

pub(crate) fn is_object(field_type: &str) -> bool {
    matches!(field_type, "object" | "nested")
}

/// Returns the definition of a field, or that of a parent which takes all that is below it, such as
/// a `geo_point`.
pub(crate) fn definition_of<'a>(mapping: &'a Value, name: &str) -> &'a Value {
    let is_leaf = |definition: &Value| {
        definition["type"]
            .as_str()
            .is_some_and(|known| !is_object(known))
            || definition["enabled"] == false
    };
    name.split('.').fold(mapping, |parent, part| {
        if is_leaf(parent) {
            parent
        } else {
            &parent["properties"][part]
        }
    })
}

/// Repeats in `added` which of its objects are nested in `existing`, since an update of a mapping
/// is refused otherwise.
pub(crate) fn repeat_nesting(added: &mut Value, existing: &Value) {
    for (name, definition) in added
        .get_mut("properties")
        .and_then(Value::as_object_mut)
        .into_iter()
        .flatten()
    {
        let known = &existing["properties"][name];
        if known["type"] == "nested"
            && let Some(definition) = definition.as_object_mut()
        {
            let keys = ["type", "include_in_parent", "include_in_root"];
            definition.extend(
                keys.into_iter()
                    .filter_map(|key| Some((key.to_owned(), known.get(key)?.clone()))),
            );
        }
        if !known.is_null() {
            repeat_nesting(definition, known);
        }
    }
}

/// Adds a field, unless its name is invalid or it contradicts an earlier one. The server then
/// refuses the rows that have it.
pub(crate) fn define(mapping: &mut Value, name: &str, field_type: &str) {
    if name
        .split('.')
        .enumerate()
        .any(|(depth, part)| depth == DEPTH_MAX || part.trim().is_empty())
    {
        return;
    }
    let mut definition = mapping;
    for part in name.split('.') {
        if definition["type"]
            .as_str()
            .is_some_and(|known| !is_object(known))
        {
            return;
        }
        definition = &mut definition["properties"][part];
    }
    if definition.is_null() || is_object(field_type) {
        definition["type"] = if field_type == UNINDEXED {
            "object"
        } else {
            field_type
        }
        .into();
        match field_type {
            "text" => {
                definition["fields"] = json!({"keyword": {"type": "keyword", "ignore_above": 256}})
            }
            // Maps often have a polygon that crosses itself.
            "geo_shape" => definition["ignore_malformed"] = true.into(),
            UNINDEXED => definition["enabled"] = false.into(),
            _ => {}
        }
    }
}

/// Adds a field with its whole definition. The caller has checked that the index would take it.
pub(crate) fn insert(mapping: &mut Value, name: &str, definition: &Value) {
    let place = name
        .split('.')
        .fold(mapping, |parent, part| &mut parent["properties"][part]);
    place.clone_from(definition);
}
