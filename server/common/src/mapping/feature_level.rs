//! Finds the parts of a mapping that nodes of an earlier release cannot read.

use super::FieldType;
use serde_json::Value;

/// Names the first field type or parameter in the JSON of a mapping that needs feature level 3.
pub fn level_3_feature(body: &Value) -> Option<String> {
    use FieldType::{Completion, GeoShape, Join, KnnVector, Percolator, RankFeature, RankFeatures, XyPoint, XyShape};
    let mut pending = vec![body];
    while let Some(definition) = pending.pop() {
        match definition["type"].as_str().and_then(FieldType::from_name) {
            Some(new @ (KnnVector | Join | RankFeature | RankFeatures | Percolator | GeoShape | XyShape | XyPoint)) => {
                return Some(format!("field type [{}]", new.name()));
            }
            Some(Completion) if definition.get("contexts").is_some() => return Some("mapping parameter [contexts]".to_owned()),
            _ => {}
        }
        let templates = definition["dynamic_templates"].as_array().into_iter().flatten();
        let by_name = [&definition["properties"], &definition["fields"]].into_iter().chain(templates);
        pending.extend(by_name.filter_map(Value::as_object).flat_map(|named| named.values()));
        pending.extend(["_doc", "mapping"].into_iter().filter_map(|key| definition.get(key)));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_field_definitions_are_checked() {
        let new = json!({"type": "rank_feature"});
        for (body, is_found) in [
            (json!({"properties": {"a": {"properties": {"b": {"type": "float", "fields": {"c": new}}}}}}), true),
            (json!({"dynamic_templates": [{"t": {"match": "*", "mapping": new}}]}), true),
            (json!({"properties": {"a": {"type": "completion", "contexts": []}}}), true),
            (json!({"_meta": new, "properties": {"type": {"type": "completion", "meta": new}}}), false),
        ] {
            assert_eq!(level_3_feature(&body).is_some(), is_found, "{body}");
        }
    }
}
