//! `disable_objects`: below such an object a dot is a part of a name, so that `a` and `a.b` can
//! both be fields.

use super::definition::{NodeDefinition, plain_bool};
use super::merge::join;
use super::{Mapping, Node, ObjectNode};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::budget;
use tandem_common::error::{Error, Result};

pub(crate) const KEY: &str = "disable_objects";

/// Whether this value of the parameter turns it on.
pub(crate) fn is_on(value: Option<&Value>) -> bool {
    value.is_some_and(|value| plain_bool(value).unwrap_or(false))
}

/// The paths of the objects that have the parameter, in a mapping or in its update. The path of the
/// root is empty.
#[derive(Debug, Default)]
pub(crate) struct DottedScopes(BTreeSet<String>);

impl DottedScopes {
    pub(crate) fn new(known: &Mapping, update: &Value) -> Self {
        let mut scopes = Self::default();
        scopes.add_known(&known.root, "");
        scopes.add_declared(update, "");
        scopes
    }

    fn add_known(&mut self, object: &ObjectNode, path: &str) {
        if object.has_dotted_names() {
            self.0.insert(path.to_owned());
        }
        for (name, child) in &object.children {
            if let Node::Object(inner) = child {
                self.add_known(inner, &join(path, name));
            }
        }
    }

    fn add_declared(&mut self, definition: &Value, path: &str) {
        budget::tick();
        if is_on(definition.get(KEY)) {
            self.0.insert(path.to_owned());
            return;
        }
        for (name, child) in definition["properties"].as_object().into_iter().flatten() {
            self.add_declared(child, &join(path, name.trim_end_matches('.')));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the object at `path` is one of them, or below one.
    pub(crate) fn cover(&self, path: &str) -> bool {
        path.match_indices('.')
            .map(|(at, _)| at)
            .chain([0, path.len()])
            .any(|end| self.0.contains(&path[..end]))
    }
}

/// Inserts a field under its whole name. An object is replaced by its fields, so it can have no
/// options of its own.
pub(crate) fn place_flat(
    into: &mut BTreeMap<String, NodeDefinition>,
    parent: &str,
    name: &str,
    node: NodeDefinition,
) -> Result<()> {
    match node {
        NodeDefinition::Object(object)
            if object.nested.is_some()
                || object.dynamic.is_some()
                || object.enabled == Some(false) =>
        {
            let parent = if parent.is_empty() { "_doc" } else { parent };
            return Err(Error::mapper_parsing(format!(
                "Cannot add nested object field [{name}] when {KEY} is enabled for [{parent}]"
            )));
        }
        NodeDefinition::Object(object) => into.extend(
            object
                .children
                .into_iter()
                .map(|(inner, field)| (join(name, &inner), field)),
        ),
        field @ NodeDefinition::Field(_) => {
            into.insert(name.to_owned(), field);
        }
    }
    Ok(())
}

impl ObjectNode {
    pub(crate) fn has_dotted_names(&self) -> bool {
        self.disable_objects == Some(true)
    }

    /// Refuses an update that changes the parameter.
    pub(crate) fn check_disable_objects(&self, wanted: Option<bool>, path: &str) -> Result<()> {
        let present = self.has_dotted_names();
        match wanted {
            Some(wanted) if wanted != present => Err(Error::mapper_parsing(format!(
                "Cannot update parameter [{KEY}] from [{present}] to [{wanted}] for object mapping [{path}]. \
                 The {KEY} setting is immutable after index creation."
            ))),
            _ => Ok(()),
        }
    }
}

impl Mapping {
    /// Refuses a dotted name that is also the path of a multi-field.
    pub(crate) fn check_unique_paths(&self) -> Result<()> {
        let mut seen = BTreeSet::new();
        let repeated = self.leaves.iter().find(|leaf| !seen.insert(&*leaf.path));
        repeated.map_or(Ok(()), |leaf| {
            Err(Error::mapper_parsing(format!(
                "Field [{}] is defined more than once",
                leaf.path
            )))
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::{Mapping, MappingRules, ParseMode, compose};
    use serde_json::json;

    #[test]
    fn dotted_and_nested_sources_fill_the_same_fields_also_in_a_replay() {
        let rules = MappingRules::default();
        for body in [
            json!({"disable_objects": true}),
            json!({"properties": {"m": {"type": "object", "disable_objects": true}}}),
        ] {
            let empty = Mapping::parse(&body, &rules).unwrap();
            let source = br#"{"m": {"a": [1, {"b": 2}], "a.b": 3}, "m.a.b.c": "x"}"#;
            let update = empty
                .parse_document("1", source, ParseMode::Strict)
                .unwrap()
                .dynamic_update
                .unwrap();
            let mapping = empty
                .merge(
                    &update,
                    &MappingRules::of_command(&tandem_common::Settings::new()),
                )
                .unwrap();
            let parsed = mapping
                .parse_document("1", source, ParseMode::Replay(mapping.version))
                .unwrap();
            let numbers: Vec<u32> = parsed.values.iter().map(|(number, _)| *number).collect();
            assert_eq!(
                numbers,
                ["m.a", "m.a.b", "m.a.b", "m.a.b.c", "m.a.b.c.keyword"]
                    .map(|path| mapping.field(path).unwrap().0)
            );
            assert!(
                mapping
                    .parse_document("1", source, ParseMode::Replay(empty.version))
                    .unwrap()
                    .values
                    .is_empty()
            );
            assert_eq!(
                ["m.a.b", "m.a.b.c.keyword"].map(|path| mapping.multi_field_parent(path)),
                [None, Some("m.a.b.c")]
            );
            assert_eq!(
                Mapping::parse(&mapping.to_json(), &rules)
                    .unwrap()
                    .to_json(),
                mapping.to_json()
            );
            assert!(
                mapping
                    .parse_document("2", br#"{"m.a.b.c.keyword": 1}"#, ParseMode::Strict)
                    .is_err()
            );
        }
    }

    #[test]
    fn templates_keep_dotted_names() {
        let layer = json!({"properties": {"a": {"type": "long"}, "a.b": {"type": "long"}}, "disable_objects": true});
        let mut composed = serde_json::Map::new();
        for _ in 0..2 {
            compose::merge_over(&mut composed, layer.as_object().unwrap()).unwrap();
            assert_eq!(Some(&composed), layer.as_object());
        }
    }
}
