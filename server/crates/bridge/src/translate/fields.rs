//! Visits the field definitions of a mapping.

use serde_json::{Map, Value};

/// Calls `visit` with the path and the definition of every object, field and multi-field, parents
/// first.
pub(super) fn each_field(
    mappings: &mut Value,
    mut visit: impl FnMut(&str, &mut Map<String, Value>),
) {
    let mut waiting = vec![(String::new(), mappings)];
    while let Some((path, node)) = waiting.pop() {
        let Value::Object(definition) = node else {
            continue;
        };
        if !path.is_empty() {
            visit(&path, definition);
        }
        let children = definition
            .iter_mut()
            .filter(|(key, _)| matches!(key.as_str(), "properties" | "fields"));
        for (name, child) in children
            .filter_map(|(_, children)| children.as_object_mut())
            .flat_map(|children| children.iter_mut().rev())
        {
            waiting.push((
                if path.is_empty() {
                    name.clone()
                } else {
                    format!("{path}.{name}")
                },
                child,
            ));
        }
    }
}

/// As [`each_field`], and also visits the `mapping` of each dynamic template. `visit` gets the
/// subject of a note instead of a path.
pub(super) fn each_definition(
    mappings: &mut Value,
    mut visit: impl FnMut(String, &mut Map<String, Value>),
) {
    each_field(mappings, |path, definition| {
        visit(format!("field [{path}]"), definition)
    });
    let templates = mappings
        .get_mut("dynamic_templates")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten();
    for (name, template) in templates.filter_map(Value::as_object_mut).flatten() {
        if let Some(Value::Object(definition)) = template.get_mut("mapping") {
            visit(format!("dynamic template [{name}]"), definition);
        }
    }
}

/// Whether a definition has this type.
pub(super) fn is_of_type(definition: &Map<String, Value>, name: &str) -> bool {
    definition.get("type").is_some_and(|found| found == name)
}
