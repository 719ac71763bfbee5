//! Renders templates as OpenSearch shows and takes them.

use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_state::{
    AliasMetadata, ComponentTemplate, IndexTemplate, LegacyTemplate, TemplateParts,
};

/// Renders aliases by name.
pub fn aliases_json(aliases: &BTreeMap<String, AliasMetadata>) -> Value {
    Value::Object(
        aliases
            .iter()
            .map(|(name, alias)| (name.clone(), alias.to_json()))
            .collect(),
    )
}

fn parts_json(parts: &TemplateParts) -> Value {
    let mut fields = Map::new();
    fields.extend(
        parts
            .settings
            .as_ref()
            .map(|settings| ("settings".to_owned(), settings.to_nested_json())),
    );
    fields.extend(
        parts
            .mappings
            .clone()
            .map(|mappings| ("mappings".to_owned(), mappings)),
    );
    fields.extend(
        parts
            .aliases
            .as_ref()
            .map(|aliases| ("aliases".to_owned(), aliases_json(aliases))),
    );
    Value::Object(fields)
}

/// Renders a component template.
pub fn component_json(template: &ComponentTemplate) -> Value {
    let mut fields = Map::new();
    fields.insert("template".into(), parts_json(&template.template));
    fields.extend(
        template
            .version
            .map(|version| ("version".to_owned(), version.into())),
    );
    fields.extend(template.meta.clone().map(|meta| ("_meta".to_owned(), meta)));
    Value::Object(fields)
}

/// Renders a composable index template.
pub fn composable_json(template: &IndexTemplate) -> Value {
    let mut fields = Map::new();
    fields.insert(
        "index_patterns".into(),
        template.index_patterns.clone().into(),
    );
    fields.extend(
        template
            .template
            .as_ref()
            .map(|parts| ("template".to_owned(), parts_json(parts))),
    );
    fields.extend(
        template
            .composed_of
            .clone()
            .map(|names| ("composed_of".to_owned(), names.into())),
    );
    fields.extend(
        template
            .priority
            .map(|priority| ("priority".to_owned(), priority.into())),
    );
    fields.extend(
        template
            .version
            .map(|version| ("version".to_owned(), version.into())),
    );
    fields.extend(template.meta.clone().map(|meta| ("_meta".to_owned(), meta)));
    if let Some(stream) = &template.data_stream {
        fields.insert(
            "data_stream".into(),
            json!({"timestamp_field": {"name": stream.timestamp_field}}),
        );
    }
    Value::Object(fields)
}

/// Renders a legacy template, with its `settings` in the form that the caller has chosen.
pub fn legacy_json(template: &LegacyTemplate, settings: Value) -> Value {
    let mut fields = Map::new();
    fields.insert("order".into(), template.order.into());
    fields.extend(
        template
            .version
            .map(|version| ("version".to_owned(), version.into())),
    );
    fields.insert(
        "index_patterns".into(),
        template.index_patterns.clone().into(),
    );
    fields.insert("settings".into(), settings);
    fields.insert("mappings".into(), template.mappings.clone());
    fields.insert("aliases".into(), aliases_json(&template.aliases));
    Value::Object(fields)
}
