//! Finds the parts of a mapping that nodes of an earlier release cannot read.

use super::{Dynamic, FieldType, disable_objects};
use serde_json::Value;
use tandem_common::settings::analysis::PLUGIN_ANALYZERS;

/// A longer path does not fit into the 64 kB of a term or of a column's name, together with the
/// suffixes that the index adds.
pub const PLAIN_PATH_BYTES_MAX: usize = 65_000;

/// The mapping parameters whose value is an integer.
const INTEGER_PARAMETERS: &[&str] = &[
    "dimension",
    "ignore_above",
    "max_input_length",
    "max_shingle_size",
    "position_increment_gap",
];

/// The parameters of fields that releases below feature level 12 refuse. OpenSearch 3.1 lacks them
/// too, so their defaults are not shown.
pub(crate) const LEVEL_12_PARAMETERS: [&str; 2] = ["skip_list", "engine"];

/// Names the first field type or parameter in the JSON of a mapping that needs feature level 3.
pub fn level_3_feature(body: &Value) -> Option<String> {
    use FieldType::{
        Completion, GeoShape, Join, KnnVector, Percolator, RankFeature, RankFeatures, XyPoint,
        XyShape,
    };
    find_in_fields(body, |definition| {
        match definition["type"].as_str().and_then(FieldType::from_name) {
            Some(
                new @ (KnnVector | Join | RankFeature | RankFeatures | Percolator | GeoShape
                | XyShape | XyPoint),
            ) => Some(format!("field type [{}]", new.name())),
            Some(Completion) if definition.get("contexts").is_some() => {
                Some("mapping parameter [contexts]".to_owned())
            }
            _ => None,
        }
    })
}

/// Whether a mapping parameter is `dynamic` in capitals, a `type` that is null, or an integer with
/// a fraction such as `256.0`.
pub fn is_loosely_written(key: &str, value: &Value) -> bool {
    match value {
        Value::String(text) => key == "dynamic" && text.contains(char::is_uppercase),
        Value::Number(number) => number.as_i64().is_none() && INTEGER_PARAMETERS.contains(&key),
        Value::Null => key == "type",
        _ => false,
    }
}

/// Names the first part of the JSON of a mapping that needs feature level 12. A dynamic template
/// counts only when it adds a field.
pub fn level_12_feature(body: &Value) -> Option<String> {
    let mut pending = vec![body.get("_doc").unwrap_or(body)];
    while let Some(definition) = pending.pop() {
        if let Some(name) = LEVEL_12_PARAMETERS
            .into_iter()
            .chain([disable_objects::KEY])
            .find(|name| definition.get(name).is_some())
        {
            return Some(format!("the mapping parameter [{name}]"));
        }
        if definition["type"] == FieldType::Version.name() {
            return Some("the field type [version]".to_owned());
        }
        if definition["dynamic"]
            .as_str()
            .is_some_and(|name| name.eq_ignore_ascii_case(Dynamic::FalseAllowTemplates.name()))
        {
            return Some("the value [false_allow_templates] of [dynamic]".to_owned());
        }
        pending.extend(
            ["properties", "fields"]
                .into_iter()
                .filter_map(|key| definition[key].as_object())
                .flat_map(|named| named.values()),
        );
    }
    None
}

/// Visits the definitions of all fields and dynamic templates.
fn find_in_fields(body: &Value, feature: impl Fn(&Value) -> Option<String>) -> Option<String> {
    let mut pending = vec![body];
    while let Some(definition) = pending.pop() {
        if let Some(found) = feature(definition) {
            return Some(found);
        }
        let templates = definition["dynamic_templates"]
            .as_array()
            .into_iter()
            .flatten();
        let by_name = [&definition["properties"], &definition["fields"]]
            .into_iter()
            .chain(templates);
        pending.extend(
            by_name
                .filter_map(Value::as_object)
                .flat_map(|named| named.values()),
        );
        pending.extend(
            ["_doc", "mapping"]
                .into_iter()
                .filter_map(|key| definition.get(key)),
        );
    }
    None
}

/// Returns the analyzers of plugins that the JSON of a mapping names. They may need dictionaries.
pub fn plugin_analyzers(body: &Value) -> Vec<&'static str> {
    let names = |definition: &Value, name: &str| {
        ["analyzer", "search_analyzer", "search_quote_analyzer"]
            .iter()
            .any(|key| definition[key] == name)
    };
    let is_named = |name: &&str| {
        find_in_fields(body, |definition| names(definition, name).then(String::new)).is_some()
    };
    PLUGIN_ANALYZERS.into_iter().filter(is_named).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Mapping, MappingRules};
    use serde_json::json;

    #[test]
    fn a_loosely_written_parameter_is_refused_in_a_command_as_earlier_releases_refuse_it() {
        for (field, is_loose) in [
            (json!({"type": "object", "dynamic": "STRICT"}), true),
            (json!({"type": "keyword", "ignore_above": 256.0}), true),
            (
                json!({"type": "scaled_float", "scaling_factor": 100.0}),
                false,
            ),
        ] {
            let body = json!({"properties": {"a": field}});
            assert!(
                Mapping::parse(&body, &MappingRules::default()).is_ok(),
                "{body}"
            );
            assert_eq!(
                Mapping::parse(
                    &body,
                    &MappingRules::of_command(&tandem_common::Settings::new())
                )
                .is_err(),
                is_loose,
                "{body}"
            );
        }
    }

    #[test]
    fn only_field_definitions_are_checked() {
        let new = json!({"type": "rank_feature"});
        for (body, is_found) in [
            (
                json!({"properties": {"a": {"properties": {"b": {"type": "float", "fields": {"c": new}}}}}}),
                true,
            ),
            (
                json!({"dynamic_templates": [{"t": {"match": "*", "mapping": new}}]}),
                true,
            ),
            (
                json!({"properties": {"a": {"type": "completion", "contexts": []}}}),
                true,
            ),
            (
                json!({"_meta": new, "properties": {"type": {"type": "completion", "meta": new}}}),
                false,
            ),
        ] {
            assert_eq!(level_3_feature(&body).is_some(), is_found, "{body}");
        }
    }
}
