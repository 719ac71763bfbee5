//! Finds the parts of a mapping that nodes of an earlier release cannot read.

use super::{Dynamic, FieldType, LeafField, Mapping, Node, disable_objects};
use serde_json::Value;
use tandem_common::settings::analysis::PLUGIN_ANALYZERS;

/// A longer path does not fit into the 64 kB of a term or of a column's name, together with the suffixes that the index adds.
pub const PLAIN_PATH_BYTES_MAX: usize = 65_000;

/// The mapping parameters whose value is an integer.
const INTEGER_PARAMETERS: &[&str] = &["dimension", "ignore_above", "max_input_length", "max_shingle_size", "position_increment_gap"];

/// The parameters of fields that releases below feature level 12 refuse. OpenSearch 3.1 lacks them too, so their defaults are not shown.
pub(crate) const LEVEL_12_PARAMETERS: [&str; 2] = ["skip_list", "engine"];

/// Names the first field type or parameter in the JSON of a mapping that needs feature level 3.
pub fn level_3_feature(body: &Value) -> Option<String> {
    use FieldType::{Completion, GeoShape, Join, KnnVector, Percolator, RankFeature, RankFeatures, XyPoint, XyShape};
    find_in_fields(body, |definition| match definition["type"].as_str().and_then(FieldType::from_name) {
        Some(new @ (KnnVector | Join | RankFeature | RankFeatures | Percolator | GeoShape | XyShape | XyPoint)) => {
            Some(format!("field type [{}]", new.name()))
        }
        Some(Completion) if definition.get("contexts").is_some() => Some("mapping parameter [contexts]".to_owned()),
        _ => None,
    })
}

/// Whether a mapping parameter is `dynamic` in capitals, a `type` that is null, or an integer with a fraction such as `256.0`.
pub fn is_loosely_written(key: &str, value: &Value) -> bool {
    match value {
        Value::String(text) => key == "dynamic" && text.contains(char::is_uppercase),
        Value::Number(number) => number.as_i64().is_none() && INTEGER_PARAMETERS.contains(&key),
        Value::Null => key == "type",
        _ => false,
    }
}

/// Names the first part of the JSON of a mapping that releases below feature level 11 cannot parse: a field name that ends in a dot, or a
/// parameter that [`is_loosely_written`].
pub fn level_11_spelling(body: &Value) -> Option<String> {
    find_in_fields(body, |definition| {
        if let Some((key, value)) = definition.as_object()?.iter().find(|(key, value)| is_loosely_written(key, value)) {
            return Some(format!("the value [{value}] of [{key}]"));
        }
        let name = definition["properties"].as_object()?.keys().find(|name| name.ends_with('.'))?;
        Some(format!("the field name [{name}]"))
    })
}

/// Names the first field in the JSON of a template's mapping from which a release below feature level 11 could make no working index.
pub fn level_11_template_field(body: &Value) -> Option<String> {
    let root = body.get("_doc").unwrap_or(body);
    let mut names = root["properties"].as_object().into_iter().flat_map(|properties| properties.keys());
    let has_nested = || find_in_fields(root, |definition| (definition["type"] == "nested").then(String::new)).is_some();
    let fatal = names.find(|name| name.starts_with('-') || name.as_str() == "_primary_term" || (name.as_str() == "_root" && has_nested()));
    fatal.map(|name| format!("the field name [{name}]")).or_else(|| level_11_spelling(root))
}

/// Names the first part of the JSON of a mapping that needs feature level 12. A dynamic template counts only when it adds a field.
pub fn level_12_feature(body: &Value) -> Option<String> {
    let mut pending = vec![body.get("_doc").unwrap_or(body)];
    while let Some(definition) = pending.pop() {
        if let Some(name) = LEVEL_12_PARAMETERS.into_iter().chain([disable_objects::KEY]).find(|name| definition.get(name).is_some()) {
            return Some(format!("the mapping parameter [{name}]"));
        }
        if definition["type"] == FieldType::Version.name() {
            return Some("the field type [version]".to_owned());
        }
        if definition["dynamic"].as_str().is_some_and(|name| name.eq_ignore_ascii_case(Dynamic::FalseAllowTemplates.name())) {
            return Some("the value [false_allow_templates] of [dynamic]".to_owned());
        }
        pending.extend(["properties", "fields"].into_iter().filter_map(|key| definition[key].as_object()).flat_map(|named| named.values()));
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
        let templates = definition["dynamic_templates"].as_array().into_iter().flatten();
        let by_name = [&definition["properties"], &definition["fields"]].into_iter().chain(templates);
        pending.extend(by_name.filter_map(Value::as_object).flat_map(|named| named.values()));
        pending.extend(["_doc", "mapping"].into_iter().filter_map(|key| definition.get(key)));
    }
    None
}

/// Returns the analyzers of plugins that the JSON of a mapping names. They may need dictionaries.
pub fn plugin_analyzers(body: &Value) -> Vec<&'static str> {
    let names =
        |definition: &Value, name: &str| ["analyzer", "search_analyzer", "search_quote_analyzer"].iter().any(|key| definition[key] == name);
    let is_named = |name: &&str| find_in_fields(body, |definition| names(definition, name).then(String::new)).is_some();
    PLUGIN_ANALYZERS.into_iter().filter(is_named).collect()
}

impl Mapping {
    /// As [`level_12_feature`]. Every pull of an older follower asks this, so only a mapping that has such a part is rendered.
    pub fn level_12_feature(&self) -> Option<String> {
        let is_new = |leaf: &LeafField| {
            leaf.field_type == FieldType::Version || LEVEL_12_PARAMETERS.iter().any(|name| leaf.parameters.contains_key(*name))
        };
        let mut has_feature = self.leaves.iter().any(is_new);
        let mut pending = vec![&self.root];
        while let Some(object) = pending.pop() {
            has_feature |= object.disable_objects.is_some() || object.dynamic == Some(Dynamic::FalseAllowTemplates);
            pending.extend(object.children.values().filter_map(|child| if let Node::Object(inner) = child { Some(inner) } else { None }));
        }
        if has_feature { level_12_feature(&self.to_json()) } else { None }
    }

    /// Names the first field that needs feature level 11, unless it needs that in `known` already. Earlier releases cannot open an index
    /// with such a field, lose its doc values, or mistake it for a field of their own.
    pub fn level_11_field(&self, known: &Mapping) -> Option<String> {
        self.added_field(known, Self::needs_level_11)
    }

    /// As [`Self::level_11_fatal_field`], unless the field is fatal in `known` already.
    pub fn level_11_added_fatal_field(&self, known: &Mapping) -> Option<String> {
        self.added_field(known, Self::is_fatal_below_level_11)
    }

    fn added_field(&self, known: &Mapping, is_sought: fn(&Mapping, &LeafField) -> bool) -> Option<String> {
        let is_known = |leaf: &&LeafField| known.field(&leaf.path).is_some_and(|(_, same)| is_sought(known, same));
        let leaf = self.leaves.iter().filter(|leaf| is_sought(self, leaf)).find(|leaf| !is_known(leaf))?;
        Some(described(leaf))
    }

    /// Names the first field that can fail a shard below feature level 11. The other fields of that level only lose their doc values.
    pub fn level_11_fatal_field(&self) -> Option<String> {
        self.leaves.iter().find(|leaf| self.is_fatal_below_level_11(leaf)).map(described)
    }

    fn needs_level_11(&self, leaf: &LeafField) -> bool {
        let has_no_column = leaf.path.contains('\0') || leaf.path.len() > PLAIN_PATH_BYTES_MAX;
        (has_no_column && leaf.is_in_index()) || self.is_fatal_below_level_11(leaf)
    }

    /// tantivy panics on a name that begins with a dash, and on one that is added twice: as a leaf, and as a metadata field.
    fn is_fatal_below_level_11(&self, leaf: &LeafField) -> bool {
        let is_fatal = match &*leaf.path {
            "_primary_term" => true,
            "_root" => !self.nested_paths().is_empty(),
            path => path.starts_with('-'),
        };
        is_fatal && leaf.is_in_index()
    }
}

fn described(leaf: &LeafField) -> String {
    let start: String = leaf.path.chars().take(100).collect();
    format!("the field name [{}]", start.replace('\0', "\\0"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MappingRules;
    use serde_json::json;

    #[test]
    fn a_field_name_is_new_only_if_earlier_releases_mishandle_it() {
        let (long, nested) = (json!({"type": "long"}), json!({"type": "nested"}));
        for (properties, is_new) in [
            (json!({"-a": long}), true),
            (json!({"-a.b": long}), true),
            (json!({"a.b\0": long}), true),
            (json!({"a".repeat(40_000): {"properties": {"b".repeat(40_000): long}}}), true),
            (json!({"_primary_term": long}), true),
            (json!({"_root": long, "n": nested}), true),
            (json!({"_root": long, "a.-b": long, "a-": long, "a._primary_term": long}), false),
            (json!({"-a": {"type": "long", "index": false, "doc_values": false}, "-b": {"type": "object"}}), false),
        ] {
            let mapping = Mapping::parse(&json!({"properties": properties}), &MappingRules::default()).unwrap();
            assert_eq!(mapping.level_11_field(&Mapping::default()).is_some(), is_new, "{properties}");
            assert_eq!(mapping.level_11_field(&mapping), None);
        }
    }

    #[test]
    fn a_name_that_only_loses_its_doc_values_is_not_fatal() {
        for (name, is_fatal) in [("-a", true), ("_primary_term", true), ("a\0", false), ("_root", false), ("a.-b", false)] {
            let body = json!({"properties": {name: {"type": "long"}}});
            let mapping = Mapping::parse(&body, &MappingRules::default()).unwrap();
            assert_eq!(mapping.level_11_fatal_field().is_some(), is_fatal, "{name}");
            assert_eq!(level_11_template_field(&body).is_some(), is_fatal, "{name}");
        }
    }

    #[test]
    fn a_loosely_written_parameter_is_refused_in_a_command_as_earlier_releases_refuse_it() {
        for (field, is_loose) in [
            (json!({"type": "object", "dynamic": "STRICT"}), true),
            (json!({"type": "keyword", "ignore_above": 256.0}), true),
            (json!({"type": "scaled_float", "scaling_factor": 100.0}), false),
        ] {
            let body = json!({"properties": {"a": field}});
            assert!(Mapping::parse(&body, &MappingRules::default()).is_ok(), "{body}");
            assert_eq!(Mapping::parse(&body, &MappingRules::of_command(&tandem_common::Settings::new())).is_err(), is_loose, "{body}");
            assert_eq!(level_11_spelling(&body).is_some(), is_loose, "{body}");
        }
    }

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

    #[test]
    fn a_template_with_nested_objects_cannot_have_a_field_named_root() {
        let body = json!({"properties": {"_root": {"type": "long"}, "a": {"properties": {"n": {"type": "nested"}}}}});
        assert_eq!(level_11_template_field(&body).as_deref(), Some("the field name [_root]"));
    }
}
