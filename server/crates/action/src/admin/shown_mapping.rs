//! A mapping as `GET _mapping` shows it. OpenSearch prints what a definition means in its index,
//! which is not always what was written.

use serde_json::{Map, Value};
use tandem_analysis::DEFAULT_SEARCH;
use tandem_common::settings::catalogue::INDEX_ANALYSIS;
use tandem_state::IndexMetadata;

pub(super) fn of(index: &IndexMetadata) -> Value {
    let has_default = index
        .settings
        .has_below(&INDEX_ANALYSIS.key_for(&format!("analyzer.{DEFAULT_SEARCH}")));
    let mut mapping = index.mapping.to_json();
    show_fields(&mut mapping, has_default.then_some(DEFAULT_SEARCH));
    let templates = mapping
        .get_mut("dynamic_templates")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten();
    templates
        .filter_map(Value::as_object_mut)
        .flat_map(Map::values_mut)
        .filter_map(Value::as_object_mut)
        .for_each(show_template);
    mapping
}

/// Leaves out a condition that always holds, unless it is the only one.
fn show_template(template: &mut Map<String, Value>) {
    let has_name = template.contains_key("match") || template.contains_key("path_match");
    template.retain(|key, value| !(has_name && key == "match_mapping_type" && *value == "*"));
}

fn show_fields(parent: &mut Value, default_search: Option<&str>) {
    for key in ["properties", "fields"] {
        for field in parent
            .get_mut(key)
            .and_then(Value::as_object_mut)
            .into_iter()
            .flat_map(Map::values_mut)
        {
            show_fields(field, default_search);
            let default_search = match field["type"].as_str() {
                Some("text" | "match_only_text" | "search_as_you_type") => default_search,
                Some("completion") => None,
                _ => continue,
            };
            field
                .as_object_mut()
                .into_iter()
                .for_each(|field| show_analyzers(field, default_search));
        }
    }
}

/// Shows the analyzers for indexing, searches and phrases up to the last that differs from the one
/// before it.
fn show_analyzers(field: &mut Map<String, Value>, default_search: Option<&str>) {
    let keys = [
        ("analyzer", None),
        ("search_analyzer", default_search),
        ("search_quote_analyzer", None),
    ];
    let mut names = vec![Value::from("default")];
    let mut shown = 0;
    for (at, (key, default)) in keys.into_iter().enumerate() {
        let name = field
            .get(key)
            .cloned()
            .or(default.map(Value::from))
            .unwrap_or_else(|| names[at].clone());
        if name != names[at] {
            shown = at + 1;
        }
        names.push(name);
    }
    for (at, ((key, _), name)) in keys.into_iter().zip(names.into_iter().skip(1)).enumerate() {
        if at < shown {
            field.insert(key.to_owned(), name);
        } else {
            field.shift_remove(key);
        }
    }
}
