//! Turns the shorthand of `schemas.yaml`, and the catalogue of settings, into JSON Schema.

use serde_json::{Map, Value, json};
use tandem_common::settings::{Definition, Effect, SettingKind, SettingScope, catalogue};

const TIME_PATTERN: &str = "^(-1|0|[0-9]+(nanos|micros|ms|s|m|h|d))$";

/// Returns all named schemas.
pub(super) fn named(shorthands: &Value) -> Map<String, Value> {
    let mut schemas: Map<String, Value> = entries(shorthands)
        .map(|(name, shorthand)| (name.clone(), expand(shorthand)))
        .collect();
    let of_index = |scope: SettingScope| scope.is_index() && scope != SettingScope::IndexPrivate;
    schemas.insert("IndexSettings".into(), settings(&of_index));
    schemas.insert(
        "ClusterSettings".into(),
        settings(&|scope| scope == SettingScope::ClusterDynamic),
    );
    schemas
}

/// Returns the entries of an object; none for any other value.
pub(super) fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// Expands one type.
pub(super) fn expand(shorthand: &Value) -> Value {
    match shorthand {
        Value::String(text) => of_text(text),
        Value::Array(items) => {
            json!({"type": "array", "items": items.first().map_or_else(|| json!({}), expand)})
        }
        _ => of_object(shorthand),
    }
}

/// Expands a type that is written as text.
pub(super) fn of_text(text: &str) -> Value {
    if let Some(words) = text.strip_prefix('=') {
        return json!({"type": "string", "enum": words.split_whitespace().collect::<Vec<_>>()});
    }
    match text {
        _ if text.contains('|') => {
            json!({"anyOf": text.split('|').map(of_text).collect::<Vec<_>>()})
        }
        "any" => json!({}),
        "string" | "integer" | "number" | "boolean" | "object" => json!({"type": text}),
        "time" => json!({"type": "string", "pattern": TIME_PATTERN, "examples": ["30s"]}),
        "index" | "field" => json!({"type": "string", "x-names": text}),
        name => reference("schemas", name),
    }
}

/// Returns a reference to a component.
pub(super) fn reference(section: &str, name: &str) -> Value {
    json!({"$ref": format!("#/components/{section}/{name}")})
}

fn of_object(shorthand: &Value) -> Value {
    let mut schema = json!({"type": "object"});
    let mut required = Vec::new();
    for (key, value) in entries(shorthand) {
        match key.as_str() {
            "$or" => {}
            "$one" => {
                schema["minProperties"] = json!(1);
                schema["maxProperties"] = json!(1);
            }
            "$name" => schema["additionalProperties"] = expand(value),
            "$field" => {
                schema["additionalProperties"] = expand(value);
                schema["propertyNames"] = of_text("field");
            }
            key => {
                required.extend(key.strip_suffix('!'));
                schema["properties"][key.trim_end_matches('!')] = expand(value);
            }
        }
    }
    if !required.is_empty() {
        schema["required"] = json!(required);
    }
    match shorthand.get("$or") {
        Some(short) => json!({"anyOf": [expand(short), schema]}),
        None => schema,
    }
}

/// Describes the settings that have an effect, by their flat keys.
fn settings(is_wanted: &dyn Fn(SettingScope) -> bool) -> Value {
    let mut schema = json!({"type": "object"});
    for setting in catalogue::all()
        .filter(|setting| setting.effect == Effect::Obeyed && is_wanted(setting.scope))
    {
        // A `*` stands for a name that the user chooses.
        if setting.key.contains('*') {
            let pattern = format!("^{}$", setting.key.replace('.', "\\.").replace('*', ".+"));
            schema["patternProperties"][pattern.as_str()] = of_setting(setting);
        } else {
            schema["properties"][setting.key] = of_setting(setting);
        }
    }
    schema
}

fn of_setting(setting: &Definition) -> Value {
    let mut schema = match setting.kind {
        SettingKind::Bool => of_text("boolean"),
        SettingKind::Int { min, max } => json!({"type": "integer", "minimum": min, "maximum": max}),
        SettingKind::Float => of_text("number"),
        SettingKind::Time | SettingKind::TimeWithin(..) => of_text("time"),
        SettingKind::List => json!({"type": "array", "items": {"type": "string"}}),
        SettingKind::OneOf(words) => json!({"type": "string", "enum": words}),
        SettingKind::Text
        | SettingKind::LenientOneOf(_)
        | SettingKind::Bytes
        | SettingKind::BytesWithin(..)
        | SettingKind::Memory
        | SettingKind::Replicas => of_text("string"),
    };
    // Null resets a setting.
    schema["type"] = json!([schema["type"], "null"]);
    if let Some(words) = schema.get_mut("enum").and_then(Value::as_array_mut) {
        words.push(Value::Null);
    }
    schema["description"] = json!(setting.doc);
    schema
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_has_required_keys_free_keys_and_a_short_form() {
        let object = json!({
            "type": "object",
            "properties": {"order": {"type": "string", "enum": ["asc", "desc"]}},
            "required": ["order"],
            "additionalProperties": {"type": "array", "items": {"$ref": "#/components/schemas/Query"}},
            "propertyNames": {"type": "string", "x-names": "field"},
        });
        let expanded =
            expand(&json!({"$or": "boolean", "order!": "= asc desc", "$field": ["Query"]}));
        assert_eq!(expanded, json!({"anyOf": [{"type": "boolean"}, object]}));
    }
}
