//! The response of `GET _mapping/field`: each field with its explicit parameters, or with all
//! defaults too.

use super::definition::METADATA_FIELDS;
use super::feature_level::LEVEL_12_PARAMETERS;
use super::field_types::{DATE_FORMAT_DEFAULT, FieldType, Kind, Parameter, declared_parameters};
use super::{FieldNode, LeafField, Mapping, Node, ObjectNode};
use serde_json::{Map, Value, json};
use tandem_common::pattern;

/// The metadata fields that are listed in addition to `METADATA_FIELDS`.
const HIDDEN_FIELDS: [&str; 2] = ["_doc_count", "_feature"];

impl Mapping {
    /// Returns the full name and the mapping of each field that matches a path or a `*` pattern,
    /// including metadata fields.
    pub fn field_mappings(&self, patterns: &[String], with_defaults: bool) -> Map<String, Value> {
        let wanted = |name: &str| {
            patterns
                .iter()
                .any(|wanted| wanted == name || pattern::matches(wanted, name))
        };
        let mut found = Map::new();
        for name in METADATA_FIELDS
            .into_iter()
            .chain(HIDDEN_FIELDS)
            .filter(|name| wanted(name))
        {
            found.insert(
                name.to_owned(),
                json!({"full_name": name, "mapping": self.metadata_mapping(name, with_defaults)}),
            );
        }
        self.collect_fields(&self.root, &wanted, with_defaults, &mut found);
        found
    }

    fn metadata_mapping(&self, name: &str, with_defaults: bool) -> Value {
        match name {
            "_routing" if self.options.routing_required => json!({"_routing": {"required": true}}),
            "_source" if with_defaults => {
                let options = &self.options;
                json!({"_source": {
                    "enabled": self.source_enabled(),
                    "includes": options.source_includes,
                    "excludes": options.source_excludes,
                    "recovery_source_enabled": true,
                    "recovery_source_includes": [],
                    "recovery_source_excludes": [],
                }})
            }
            "_source" => match self.source_json() {
                said if said.is_empty() => json!({}),
                said => json!({"_source": said}),
            },
            _ => json!({}),
        }
    }

    fn collect_fields(
        &self,
        object: &ObjectNode,
        wanted: &dyn Fn(&str) -> bool,
        with_defaults: bool,
        found: &mut Map<String, Value>,
    ) {
        for (name, child) in &object.children {
            match child {
                Node::Object(inner) => self.collect_fields(inner, wanted, with_defaults, found),
                Node::Field(field) => self.collect_field(name, field, wanted, with_defaults, found),
            }
        }
    }

    fn collect_field(
        &self,
        name: &str,
        field: &FieldNode,
        wanted: &dyn Fn(&str) -> bool,
        with_defaults: bool,
        found: &mut Map<String, Value>,
    ) {
        let Some(leaf) = self.leaf(field.leaf) else {
            return;
        };
        if wanted(&leaf.path) {
            let mapping = if with_defaults {
                self.whole_field_json(field)
            } else {
                self.field_json(field)
            };
            // Implicit sub-fields are listed under their full paths.
            let name = if leaf.field_type.is_implied() {
                &*leaf.path
            } else {
                name
            };
            found.insert(
                leaf.path.to_string(),
                json!({"full_name": &*leaf.path, "mapping": {name: mapping}}),
            );
        }
        for (name, sub) in &field.fields {
            self.collect_field(name, sub, wanted, with_defaults, found);
        }
    }

    /// Renders a field with all parameters of its type, including defaults.
    fn whole_field_json(&self, field: &FieldNode) -> Value {
        let mut out = Map::new();
        let Some(leaf) = self.leaf(field.leaf) else {
            return out.into();
        };
        out.insert("type".to_owned(), leaf.type_name().into());
        // These types have parameters that are printed but cannot be set.
        if leaf.field_type.is_spatial() || leaf.field_type == FieldType::FlatObject {
            out.insert("boost".to_owned(), 1.0.into());
            out.insert("index".to_owned(), true.into());
        }
        if leaf.field_type == FieldType::FlatObject {
            out.extend(
                [
                    ("doc_values", json!(true)),
                    ("store", json!(false)),
                    ("meta", json!({})),
                ]
                .map(|(key, value)| (key.to_owned(), value)),
            );
        }
        for parameter in declared_parameters(leaf.field_type, &leaf.parameters) {
            if parameter.kind == Kind::Fields {
                let said = field.fields.iter().filter(|(_, sub)| !self.is_implied(sub));
                let subs: Map<String, Value> = said
                    .map(|(name, sub)| (name.clone(), self.whole_field_json(sub)))
                    .collect();
                if !subs.is_empty() {
                    out.insert("fields".to_owned(), subs.into());
                }
                if !leaf.copy_to.is_empty() {
                    out.insert("copy_to".to_owned(), json!(leaf.copy_to));
                }
            } else if !LEVEL_12_PARAMETERS.contains(&parameter.name)
                || leaf.parameters.contains_key(parameter.name)
            {
                out.insert(parameter.name.to_owned(), value_or_default(leaf, parameter));
            }
        }
        out.into()
    }
}

fn value_or_default(leaf: &LeafField, parameter: &Parameter) -> Value {
    if let Some(value) = leaf.parameters.get(parameter.name) {
        return value.clone();
    }
    match parameter.kind {
        Kind::Bool(default) | Kind::ExplicitBool(default) => default.into(),
        Kind::Int(default) | Kind::ExplicitInt(default) => default.into(),
        Kind::Float(default) => default.into(),
        Kind::Word(words) => words.first().copied().into(),
        Kind::Text(default) => default.into(),
        Kind::Format => DATE_FORMAT_DEFAULT.into(),
        // Search analyzers default to the index analyzer.
        Kind::Analyzer => leaf
            .parameters
            .get("analyzer")
            .cloned()
            .unwrap_or_else(|| "default".into()),
        Kind::Normalizer => "default".into(),
        Kind::Meta => json!({}),
        Kind::Frequencies => json!({"min": 0.0, "max": 2_147_483_647.0, "min_segment_size": 0}),
        Kind::Structured if parameter.name == "orientation" => "RIGHT".into(),
        Kind::Structured
        | Kind::NullValue
        | Kind::Positive
        | Kind::Prefixes
        | Kind::Similarity
        | Kind::Path
        | Kind::Fields => Value::Null,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MappingRules;

    fn mapping() -> Mapping {
        let body = json!({"_source": {"excludes": ["z"]}, "properties": {
            "t": {"type": "text", "fields": {"keyword": {"type": "keyword", "ignore_above": 256}}},
            "o": {"properties": {"t": {"type": "text"}, "n": {"type": "long", "coerce": false}}},
            "al": {"type": "alias", "path": "t"}
        }});
        Mapping::parse(&body, &MappingRules::default()).unwrap()
    }

    fn names(patterns: &[&str]) -> Vec<String> {
        let patterns: Vec<String> = patterns
            .iter()
            .map(|pattern| (*pattern).to_owned())
            .collect();
        mapping()
            .field_mappings(&patterns, false)
            .keys()
            .cloned()
            .collect()
    }

    #[test]
    fn fields_are_found_by_name_and_by_pattern() {
        assert_eq!(names(&["t"]), ["t"]);
        assert_eq!(names(&["t*"]), ["t", "t.keyword"]);
        assert_eq!(names(&["o.*", "al"]), ["al", "o.n", "o.t"]);
        assert_eq!(names(&["o"]), [""; 0]);
        assert_eq!(names(&["*"]).len(), 12 + 5);
        let found = mapping().field_mappings(&["o.n".to_owned(), "_source".to_owned()], false);
        assert_eq!(
            found["o.n"],
            json!({"full_name": "o.n", "mapping": {"n": {"type": "long", "coerce": false}}})
        );
        assert_eq!(
            found["_source"],
            json!({"full_name": "_source", "mapping": {"_source": {"excludes": ["z"]}}})
        );
    }

    #[test]
    fn defaults_are_listed_in_the_parameter_order_of_the_type() {
        let found = mapping().field_mappings(&["o.n".to_owned()], true);
        assert_eq!(
            found["o.n"]["mapping"]["n"].to_string(),
            r#"{"type":"long","index":true,"doc_values":true,"store":false,"ignore_malformed":false,"coerce":false,"null_value":null,"meta":{}}"#
        );
    }
}
