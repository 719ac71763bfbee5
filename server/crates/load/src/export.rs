//! The first line of what `tandem export` writes. It says how the documents below it were indexed,
//! so that nothing about them is guessed.

use super::mapping::is_object;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use tandem_common::budget;

/// How the line begins.
pub(crate) const MARK: &str = r#"{"tandem_export":"#;
/// The beginnings of the settings that a mapping may depend on, or that decide which documents can
/// stand beside each other.
const KEPT_SETTINGS: [&str; 12] = [
    "index.analysis.",
    "index.append_only.",
    "index.composite_index",
    "index.knn",
    "index.mapping.",
    "index.max_ngram_diff",
    "index.max_shingle_diff",
    "index.number_of_routing_shards",
    "index.number_of_shards",
    "index.routing_partition_size",
    "index.similarity.",
    "index.sort.",
];

/// What an export says about itself.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ExportHeader {
    /// How many lines follow.
    pub documents: u64,
    pub(crate) mappings: Map<String, Value>,
    pub(crate) settings: Map<String, Value>,
    /// Whether the user who exported it was not allowed to read the mapping.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_mapping: bool,
    /// The types of each field that has several in the indices.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) conflicts: BTreeMap<String, Vec<String>>,
}

#[derive(Deserialize)]
struct Line {
    tandem_export: ExportHeader,
}

impl ExportHeader {
    /// Adds an index by its mapping and its flat settings. Where indices differ in more than a
    /// type, the one that was added first decides.
    pub fn add_index(&mut self, mapping: &Value, settings: &Value) {
        self.note_conflicts(&mapping["properties"]);
        fill_in(&mut self.mappings, &mapping["properties"], &Value::Null);
        add_options(
            &mut self.mappings,
            mapping.as_object().unwrap_or(&Map::new()),
            &Value::Null,
        );
        for (key, value) in settings.as_object().into_iter().flatten() {
            if KEPT_SETTINGS.iter().any(|kept| key.starts_with(kept)) {
                self.settings.entry(key).or_insert_with(|| value.clone());
            }
        }
    }

    fn note_conflicts(&mut self, properties: &Value) {
        let known: BTreeMap<String, String> = leaves(self.properties(), "")
            .into_iter()
            .map(|(name, field_type)| (name, field_type.to_owned()))
            .collect();
        for (name, field_type) in leaves(properties, "") {
            let Some(first) = known.get(&name).filter(|first| *first != field_type) else {
                continue;
            };
            let types = self
                .conflicts
                .entry(name)
                .or_insert_with(|| vec![first.clone()]);
            if !types.iter().any(|listed| listed == field_type) {
                types.push(field_type.to_owned());
            }
        }
    }

    /// Returns the line, with its end.
    pub fn line(&self) -> String {
        format!(
            "{MARK}{}}}\n",
            serde_json::to_string(self).expect("its keys are strings")
        )
    }

    /// Reads the first line of a text.
    pub(crate) fn read(text: &str) -> Option<Self> {
        let line = text.lines().next().filter(|line| line.starts_with(MARK))?;
        serde_json::from_str::<Line>(line)
            .ok()
            .map(|line| line.tandem_export)
    }

    pub(crate) fn properties(&self) -> &Value {
        self.mappings.get("properties").unwrap_or(&Value::Null)
    }
}

/// Adds to `mapping` what stands beside the fields of `other`, such as `_routing`, unless it or
/// `known` has that.
pub(crate) fn add_options(
    mapping: &mut Map<String, Value>,
    other: &Map<String, Value>,
    known: &Value,
) {
    for (key, value) in other {
        // Only a template can make a data stream.
        if !matches!(key.as_str(), "properties" | "_data_stream_timestamp") && known[key].is_null()
        {
            mapping.entry(key).or_insert_with(|| value.clone());
        }
    }
}

/// Adds to `mapping` the `properties` that neither it nor the mapping `known` has. The JSON parser
/// has bounded the depth.
pub(crate) fn fill_in(mapping: &mut Map<String, Value>, properties: &Value, known: &Value) {
    let Some(properties) = properties.as_object() else {
        return;
    };
    let Value::Object(own) = mapping
        .entry("properties")
        .or_insert_with(|| Map::new().into())
    else {
        return;
    };
    let has_fields = |definition: &Value| {
        definition["type"].as_str().is_none_or(is_object) && definition["enabled"] != false
    };
    for (name, definition) in properties {
        budget::tick();
        let known = &known["properties"][name];
        let present = own.get(name);
        if known.is_null() && present.is_none() {
            own.insert(name.clone(), definition.clone());
        } else if definition["properties"].is_object()
            && has_fields(known)
            && present.is_none_or(has_fields)
        {
            let mut object = present
                .and_then(Value::as_object)
                .cloned()
                .unwrap_or_default();
            let kind = (if known.is_null() { definition } else { known }).get("type");
            if let Some(kind) = kind
                && !object.contains_key("type")
            {
                object.insert("type".to_owned(), kind.clone());
            }
            if !matches!(known["dynamic"].as_str(), Some("strict" | "false")) {
                fill_in(&mut object, &definition["properties"], known);
                own.insert(name.clone(), object.into());
            }
        }
    }
}

/// Returns the path and the type of each field that has none below it. The JSON parser has bounded
/// the depth.
pub(crate) fn leaves<'a>(properties: &'a Value, parent: &str) -> Vec<(String, &'a str)> {
    let of_field = |(name, definition): (&String, &'a Value)| match definition.get("properties") {
        Some(below) => leaves(below, &format!("{parent}{name}.")),
        None => vec![(
            format!("{parent}{name}"),
            definition["type"].as_str().unwrap_or("object"),
        )],
    };
    properties
        .as_object()
        .into_iter()
        .flatten()
        .flat_map(of_field)
        .collect()
}
