//! Which field types and analysis components the indices use, for `_cluster/stats`.

use crate::framework::typed::{Named, response};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use tandem_state::ClusterState;

/// How often each name occurs, and in how many indices.
#[derive(Default)]
struct Usage(BTreeMap<String, (usize, usize)>);

impl Usage {
    fn add_index<'a>(&mut self, names: impl Iterator<Item = &'a str>) {
        let mut names: Vec<&str> = names.collect();
        names.sort_unstable();
        for same in names.chunk_by(|one, other| one == other) {
            let (count, indices) = self.0.entry(same[0].to_owned()).or_default();
            *count += same.len();
            *indices += 1;
        }
    }

    fn into_json(self) -> Vec<FeatureUsageJson> {
        self.0
            .into_iter()
            .map(|(name, (count, index_count))| FeatureUsageJson {
                name,
                count,
                index_count,
            })
            .collect()
    }
}

#[response]
pub(super) struct FeatureUsageJson {
    name: String,
    count: usize,
    index_count: usize,
}

#[response]
pub(super) struct MappingsUsageJson {
    field_types: Vec<FeatureUsageJson>,
}

/// `indices.mappings`.
pub(super) fn mappings_json(state: &ClusterState) -> MappingsUsageJson {
    let mut types = Usage::default();
    for index in state.indices.values() {
        types.add_index(
            fields_of(&index.mapping.to_json())
                .into_iter()
                .map(|field| field["type"].as_str().unwrap_or("object")),
        );
    }
    MappingsUsageJson {
        field_types: types.into_json(),
    }
}

/// `indices.analysis`: the types of the components that indices define, and the built-in ones that
/// they refer to.
pub(super) fn analysis_json(state: &ClusterState) -> Named<Vec<FeatureUsageJson>> {
    let mut kinds = ["char_filter", "tokenizer", "filter", "analyzer"]
        .map(|kind| (kind, Usage::default(), Usage::default()));
    for index in state.indices.values() {
        let settings = index.settings.to_nested_json();
        let mapping = index.mapping.to_json();
        let analysis = &settings["index"]["analysis"];
        for (kind, types, built_in) in &mut kinds {
            let defined = &analysis[*kind];
            types.add_index(
                members(defined).map(|component| component["type"].as_str().unwrap_or("custom")),
            );
            let references: Vec<&Value> = match *kind {
                "analyzer" => fields_of(&mapping)
                    .into_iter()
                    .flat_map(analyzers_of)
                    .collect(),
                part => members(&analysis["analyzer"])
                    .map(|analyzer| &analyzer[part])
                    .collect(),
            };
            built_in.add_index(
                references
                    .into_iter()
                    .flat_map(names_in)
                    .filter(|name| defined.get(name).is_none()),
            );
        }
    }
    let shown = |(kind, types, built_in): (&str, Usage, Usage)| {
        [
            (format!("{kind}_types"), types.into_json()),
            (format!("built_in_{kind}s"), built_in.into_json()),
        ]
    };
    kinds.into_iter().flat_map(shown).collect()
}

fn members(object: &Value) -> impl Iterator<Item = &Value> {
    object.as_object().into_iter().flat_map(Map::values)
}

/// The fields of a mapping at every depth, multi-fields included.
fn fields_of(mapping: &Value) -> Vec<&Value> {
    let children = members(&mapping["properties"]).chain(members(&mapping["fields"]));
    children
        .flat_map(|field| fields_of(field).into_iter().chain([field]))
        .collect()
}

fn analyzers_of(field: &Value) -> [&Value; 3] {
    ["analyzer", "search_analyzer", "search_quote_analyzer"].map(|key| &field[key])
}

fn names_in(reference: &Value) -> impl Iterator<Item = &str> {
    reference
        .as_array()
        .map_or(std::slice::from_ref(reference), Vec::as_slice)
        .iter()
        .filter_map(Value::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn fields_are_counted_at_every_depth_and_indices_once() {
        let mapping = json!({"properties": {
            "a": {"type": "text", "fields": {"k": {"type": "keyword"}}}, "o": {"properties": {"b": {"type": "text"}}},
        }});
        let mut usage = Usage::default();
        usage.add_index(
            fields_of(&mapping)
                .into_iter()
                .filter_map(|field| field["type"].as_str()),
        );
        usage.add_index(["text"].into_iter());
        assert_eq!(
            usage.0,
            [("keyword".to_owned(), (1, 1)), ("text".to_owned(), (3, 2))].into()
        );
    }
}
