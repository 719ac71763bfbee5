//! The field capabilities of one mapping, as `_field_caps` reports them.

use super::{FieldType, LeafField, Mapping, Resolved};
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::pattern;

/// The metadata fields: name, searchable, aggregatable.
const METADATA: [(&str, bool, bool); 12] = [
    ("_data_stream_timestamp", false, false),
    ("_doc_count", false, false),
    ("_feature", false, false),
    ("_field_names", true, false),
    ("_id", true, true),
    ("_ignored", true, false),
    ("_index", true, true),
    ("_nested_path", true, false),
    ("_routing", true, false),
    ("_seq_no", true, true),
    ("_source", false, false),
    ("_version", false, false),
];

/// The capabilities of a field in one index.
#[derive(Clone, Debug, Default)]
pub struct FieldCapability {
    /// The name of its type.
    pub type_name: &'static str,
    /// Whether it is indexed.
    pub searchable: bool,
    /// Whether it can be aggregated.
    pub aggregatable: bool,
    /// Its `meta` parameter.
    pub meta: BTreeMap<String, String>,
}

impl Mapping {
    /// Describes the fields that match any of the patterns, and the objects that contain them.
    pub fn capabilities(&self, patterns: &[String]) -> BTreeMap<String, FieldCapability> {
        let is_wanted = |name: &str| patterns.iter().any(|wanted| pattern::matches(wanted, name));
        let mut found = BTreeMap::new();
        for (name, searchable, aggregatable) in
            METADATA.into_iter().filter(|(name, ..)| is_wanted(name))
        {
            let type_name = if name == "_doc_count" { "long" } else { name };
            found.insert(
                name.to_owned(),
                FieldCapability {
                    type_name,
                    searchable,
                    aggregatable,
                    meta: BTreeMap::new(),
                },
            );
        }
        let join = self
            .leaves
            .iter()
            .find(|leaf| leaf.field_type == FieldType::Join);
        if join.is_some() && is_wanted("_parent_join") {
            found.insert(
                "_parent_join".to_owned(),
                FieldCapability {
                    type_name: "parent_join",
                    ..FieldCapability::default()
                },
            );
        }
        let mapped = self
            .leaves
            .iter()
            .filter(|leaf| is_wanted(&leaf.path))
            .filter_map(|leaf| Some((&*leaf.path, self.resolve_alias(leaf)?)));
        let flat = patterns
            .iter()
            .filter(|path| !path.contains('*'))
            .filter_map(|path| Some((path.as_str(), self.flat_field(path)?.1)));
        for (path, leaf) in mapped.chain(flat) {
            let is_parent_id = join.is_some_and(|join| {
                path.strip_prefix(&*join.path)
                    .is_some_and(|rest| rest.starts_with('#'))
            });
            let own = capability(leaf);
            found.insert(
                path.to_owned(),
                if is_parent_id {
                    FieldCapability {
                        type_name: "parent",
                        ..own
                    }
                } else {
                    own
                },
            );
            // For an alias, OpenSearch lists the objects that contain its target.
            let path = if self.flat_field(path).is_some() {
                path
            } else {
                &leaf.path
            };
            let parents = path.match_indices('.').map(|(at, _)| &path[..at]);
            for object in
                parents.filter(|parent| matches!(self.resolve(parent), Some(Resolved::Object)))
            {
                let type_name = if self.is_nested(object) {
                    "nested"
                } else {
                    "object"
                };
                found.insert(
                    object.to_owned(),
                    FieldCapability {
                        type_name,
                        ..FieldCapability::default()
                    },
                );
            }
        }
        found
    }
}

fn capability(leaf: &LeafField) -> FieldCapability {
    let options = leaf.options();
    let type_name = match leaf.field_type {
        FieldType::TokenCount => FieldType::Integer.name(),
        FieldType::Shingle => FieldType::SearchAsYouType.name(),
        _ => leaf.type_name(),
    };
    let (searchable, aggregatable) = match leaf.field_type {
        FieldType::ConstantKeyword | FieldType::Join => (true, true),
        FieldType::FlatObject | FieldType::RankFeature => (true, false),
        FieldType::Percolator | FieldType::RankFeatures => (false, false),
        _ => (options.index, options.doc_values || options.fielddata),
    };
    let meta = leaf
        .parameters
        .get("meta")
        .and_then(Value::as_object)
        .into_iter()
        .flatten();
    let meta = meta
        .filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned())))
        .collect();
    FieldCapability {
        type_name,
        searchable,
        aggregatable,
        meta,
    }
}
