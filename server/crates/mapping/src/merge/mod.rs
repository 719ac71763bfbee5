//! Merges mappings. An update can add fields and change a few parameters, but never removes
//! anything.

mod checks;

use super::definition::{Definition, FieldDefinition, NodeDefinition, ObjectDefinition};
use super::field_types::{
    COLLATION_TYPE, Relations, Update, declared_parameters, is_collated, parent_id_path,
};
use super::leaf::shown;
use super::{FieldNode, FieldType, LeafField, Mapping, MappingRules, Node, ObjectNode};
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::budget;
use tandem_common::error::{Error, Result};

impl Mapping {
    /// Reads the `mappings` of a new index. The version is 1, or 0 for an empty body.
    ///
    /// # Errors
    /// `mapper_parsing_exception` for a body of the wrong shape, `illegal_argument_exception` for
    /// one beyond a limit.
    pub fn parse(body: &Value, rules: &MappingRules) -> Result<Mapping> {
        let wrapped = |cause: Error| Error::MapperParsing {
            reason: format!("Failed to parse mapping [_doc]: {cause}"),
            cause: Some(Box::new(cause)),
        };
        if let Value::Object(fields) = body
            && fields.len() == 1
            && fields.contains_key("_doc")
        {
            return Err(Error::illegal_argument(
                "The mapping definition cannot be nested under a type",
            ));
        }
        let mut definition =
            Definition::parse(body, &Mapping::default(), rules).map_err(wrapped)?;
        let composite = definition.options.composite.take();
        let mut mapping = Mapping::default().merge_definition(definition, rules, true)?;
        composite
            .iter()
            .try_for_each(|composite| mapping.check_star_trees(composite))
            .map_err(wrapped)?;
        mapping.options.composite = composite;
        Ok(Mapping {
            value_defaults: rules.value_defaults,
            ..mapping
        })
    }

    /// Returns this mapping merged with `body`. The version is incremented if anything changed.
    ///
    /// # Errors
    /// `mapper_parsing_exception` for a malformed body, `illegal_argument_exception` for one that
    /// conflicts with the mapping or exceeds a limit.
    pub fn merge(&self, body: &Value, rules: &MappingRules) -> Result<Mapping> {
        let definition = Definition::parse(body, self, rules)?;
        self.merge_definition(definition, rules, false)
    }

    /// As [`Mapping::merge`], but the first mapping of an index may also set `_source` and
    /// `_routing`.
    ///
    /// # Errors
    /// As [`Mapping::merge`].
    pub fn merge_or_begin(&self, body: &Value, rules: &MappingRules) -> Result<Mapping> {
        let is_first = self.root.children.is_empty()
            && self
                .to_json()
                .as_object()
                .is_some_and(|mapping| mapping.is_empty());
        self.merge_definition(Definition::parse(body, self, rules)?, rules, is_first)
    }

    fn merge_definition(
        &self,
        definition: Definition,
        rules: &MappingRules,
        is_new: bool,
    ) -> Result<Mapping> {
        if definition.options.composite.is_some() {
            return Err(Error::illegal_argument(
                "Composite fields must be specified during index creation, addition of new composite fields during update is not supported",
            ));
        }
        if !is_new {
            self.root
                .check_disable_objects(definition.root.disable_objects, "_doc")?;
        }
        let mut merged = self.clone();
        let version = self.version + 1;
        let mut leaves = std::mem::take(&mut merged.leaves);
        merge_object(&mut merged.root, definition.root, "", version, &mut leaves)?;
        merged.leaves = leaves;
        if !definition.dotted.is_empty() {
            merged.check_unique_paths()?;
        }
        merged.add_parent_ids(version)?;
        merged.merge_options(
            &definition.options,
            (definition.mentions_source, definition.mentions_routing),
            is_new,
        )?;
        if is_new {
            merged.options.timestamp_field = definition.options.timestamp_field;
        } else if definition.mentions_timestamp {
            merged.refuse_other_timestamp(definition.options.timestamp_field.as_deref())?;
        }
        merged.check_limits(rules)?;
        merged.check_references()?;
        merged.check_derived()?;
        if merged != *self {
            merged.version = version;
        }
        Ok(merged)
    }

    /// Adds a keyword leaf for each new parent relation of the join field.
    fn add_parent_ids(&mut self, version: u64) -> Result<()> {
        let defined_twice = |path: &str| {
            Err(Error::mapper_parsing(format!(
                "Field [{path}] is defined more than once"
            )))
        };
        let mut joins = self
            .leaves
            .iter()
            .filter(|leaf| leaf.field_type == FieldType::Join);
        let Some(field) = joins.next() else {
            return Ok(());
        };
        if joins.next().is_some() {
            return defined_twice("_parent_join");
        }
        let mut added = Vec::new();
        for path in field
            .options()
            .relations
            .parents()
            .map(|parent| parent_id_path(&field.path, parent))
        {
            budget::spend(1 + self.leaves.len() / 16);
            if self.resolve_in_tree(&path).is_some() {
                return defined_twice(&path);
            }
            if self.resolve_field(&path).is_none() {
                added.push(LeafField::new(&path, version, FieldType::Keyword));
            }
        }
        self.leaves.append(&mut added);
        Ok(())
    }

    fn merge_options(
        &mut self,
        new: &super::RootOptions,
        (source, routing): (bool, bool),
        is_new: bool,
    ) -> Result<()> {
        let mut conflicts = Vec::new();
        let own = &mut self.options;
        if source {
            let changed = |list: &[String]| format!("[{}]", list.join(", "));
            if own.source_enabled.unwrap_or(true) != new.source_enabled.unwrap_or(true) {
                conflicts.push((
                    "_source",
                    "enabled",
                    own.source_enabled.unwrap_or(true).to_string(),
                    new.source_enabled.unwrap_or(true).to_string(),
                ));
            }
            for (name, before, after) in [
                ("includes", &own.source_includes, &new.source_includes),
                ("excludes", &own.source_excludes, &new.source_excludes),
            ] {
                if before != after {
                    conflicts.push(("_source", name, changed(before), changed(after)));
                }
            }
        }
        if routing && own.routing_required != new.routing_required {
            conflicts.push((
                "_routing",
                "required",
                own.routing_required.to_string(),
                new.routing_required.to_string(),
            ));
        }
        if !is_new && let Some((field, _, _, _)) = conflicts.first() {
            let lines: String = conflicts
                .iter()
                .filter(|(other, ..)| other == field)
                .map(|(_, name, before, after)| {
                    format!("\n\tCannot update parameter [{name}] from [{before}] to [{after}]")
                })
                .collect();
            return Err(Error::illegal_argument(format!(
                "Mapper for [{field}] conflicts with existing mapper:{lines}"
            )));
        }
        if source {
            own.source_enabled = new.source_enabled.or(own.source_enabled);
            own.source_includes.clone_from(&new.source_includes);
            own.source_excludes.clone_from(&new.source_excludes);
        }
        if routing {
            own.routing_required = new.routing_required;
        }
        own.field_names_enabled = new.field_names_enabled.or(own.field_names_enabled);
        own.derived.merge(&new.derived);
        own.meta = new.meta.clone().or(own.meta.take());
        own.dynamic_date_formats = new
            .dynamic_date_formats
            .clone()
            .or(own.dynamic_date_formats.take());
        own.date_detection = new.date_detection.or(own.date_detection);
        own.numeric_detection = new.numeric_detection.or(own.numeric_detection);
        own.dynamic_templates = new
            .dynamic_templates
            .clone()
            .or(own.dynamic_templates.take());
        Ok(())
    }
}

fn check_name(name: &str, rules: &MappingRules) -> Result<()> {
    let limit = rules.field_name_length_max;
    // A name never has more characters than bytes.
    if name.len() > limit && name.chars().count() > limit {
        return Err(Error::illegal_argument(format!(
            "Field name [{name}] is longer than the limit of [{limit}] characters"
        )));
    }
    Ok(())
}

pub(crate) fn join(parent: &str, name: &str) -> String {
    if parent.is_empty() {
        name.to_owned()
    } else {
        [parent, ".", name].concat()
    }
}

fn merge_object(
    object: &mut ObjectNode,
    definition: ObjectDefinition,
    path: &str,
    version: u64,
    leaves: &mut Vec<LeafField>,
) -> Result<()> {
    if let Some(dynamic) = definition.dynamic {
        object.dynamic = Some(dynamic);
    }
    if let Some(enabled) = definition.enabled {
        object.enabled = enabled;
    }
    object.disable_objects = definition.disable_objects.or(object.disable_objects);
    for (name, child) in definition.children {
        budget::spend(16);
        let path = join(path, &name);
        match (object.children.get_mut(&name), child) {
            (Some(Node::Object(known)), NodeDefinition::Object(new)) => {
                if !new.is_implied && new.nested != known.nested {
                    let before = known.nested.is_some();
                    let after = new.nested.is_some();
                    return Err(Error::illegal_argument(match (before, after) {
                        (true, false) => "cannot change object mapping from nested to non-nested",
                        (false, true) => "cannot change object mapping from non-nested to nested",
                        _ => {
                            "the [include_in_parent] parameter can't be updated on a nested object mapping"
                        }
                    }));
                }
                if new.enabled.is_some_and(|enabled| enabled != known.enabled) {
                    let reason = format!(
                        "the [enabled] parameter can't be updated for the object mapping [{path}]"
                    );
                    return Err(Error::illegal_argument(reason));
                }
                known.check_disable_objects(new.disable_objects, &path)?;
                merge_object(known, new, &path, version, leaves)?;
            }
            (Some(Node::Field(known)), NodeDefinition::Field(new)) => {
                merge_field(known, new, &path, version, leaves)?
            }
            (Some(_), _) => {
                return Err(Error::illegal_argument(format!(
                    "can't merge a non object mapping [{path}] with an object mapping"
                )));
            }
            (None, NodeDefinition::Object(new)) => {
                let mut added = ObjectNode {
                    since_version: version,
                    nested: new.nested,
                    ..ObjectNode::default()
                };
                merge_object(&mut added, new, &path, version, leaves)?;
                object.children.insert(name, Node::Object(added));
            }
            (None, NodeDefinition::Field(new)) => {
                let added = add_field(new, &path, version, leaves)?;
                object.children.insert(name, Node::Field(added));
            }
        }
    }
    object.children.sort_keys();
    Ok(())
}

fn add_field(
    definition: FieldDefinition,
    path: &str,
    version: u64,
    leaves: &mut Vec<LeafField>,
) -> Result<FieldNode> {
    let leaf =
        u32::try_from(leaves.len()).map_err(|_| Error::illegal_argument("too many fields"))?;
    let mut field = LeafField::new(path, version, definition.field_type);
    field.set_parameters(definition.parameters, definition.copy_to);
    let implied = field.implied();
    leaves.push(field);
    let mut fields = BTreeMap::new();
    for (name, field_type, parameters) in implied {
        let definition = FieldDefinition {
            field_type,
            parameters,
            copy_to: Vec::new(),
            fields: BTreeMap::new(),
        };
        let added = add_field(definition, &join(path, &name), version, leaves)?;
        fields.insert(name, added);
    }
    for (name, sub) in definition.fields {
        let added = add_field(sub, &join(path, &name), version, leaves)?;
        fields.insert(name, added);
    }
    Ok(FieldNode { leaf, fields })
}

fn merge_field(
    node: &mut FieldNode,
    new: FieldDefinition,
    path: &str,
    version: u64,
    leaves: &mut Vec<LeafField>,
) -> Result<()> {
    let number = usize::try_from(node.leaf).unwrap_or(usize::MAX);
    let Some(leaf) = leaves.get(number) else {
        return Err(Error::internal(format!(
            "the mapping has no leaf for [{path}]"
        )));
    };
    if leaf.field_type != new.field_type || leaf.is_collated() != is_collated(&new.parameters) {
        if leaf.field_type == FieldType::Alias {
            let reason = format!(
                "Cannot merge a field alias mapping [{path}] with a mapping that is not for a field alias."
            );
            return Err(Error::illegal_argument(reason));
        }
        let before = leaf.type_name();
        let after = if is_collated(&new.parameters) {
            COLLATION_TYPE
        } else {
            new.field_type.name()
        };
        let after = if new.field_type == FieldType::Alias {
            "FieldAliasMapper"
        } else {
            after
        };
        return Err(Error::illegal_argument(format!(
            "mapper [{path}] cannot be changed from type [{before}] to [{after}]"
        )));
    }
    // Sub-fields first, as a conflict in one is reported before those of the field.
    for (name, sub) in new.fields {
        let path = join(path, &name);
        match node.fields.get_mut(&name) {
            Some(known) => merge_field(known, sub, &path, version, leaves)?,
            None => {
                let added = add_field(sub, &path, version, leaves)?;
                node.fields.insert(name, added);
            }
        }
    }
    let Some(leaf) = leaves.get_mut(number) else {
        return Ok(());
    };
    if leaf.field_type == FieldType::Join {
        let list = leaf
            .options()
            .relations
            .conflicts(&Relations::of(&new.parameters), path)
            .join(", ");
        if !list.is_empty() {
            return Err(Error::illegal_argument(format!(
                "Mapper for [{path}] conflicts with existing mapping:\n[{list}]"
            )));
        }
    }
    let mut conflicts = String::new();
    for parameter in declared_parameters(leaf.field_type, &leaf.parameters) {
        let before = leaf.shown(parameter.name, parameter.kind);
        let after = shown(&new.parameters, parameter.name, parameter.kind);
        let allowed = match parameter.update {
            Update::Free => true,
            Update::Never => false,
            Update::ToFalse => after == "false",
        };
        if before != after && !allowed {
            conflicts.push_str(&format!(
                "\n\tCannot update parameter [{}] from [{before}] to [{after}]",
                parameter.name
            ));
        }
    }
    if !conflicts.is_empty() {
        if leaf.field_type.is_spatial() {
            let names = ["store", "doc_values"]
                .into_iter()
                .filter(|name| conflicts.contains(&format!("[{name}]")));
            let list: Vec<String> = names
                .map(|name| format!("mapper [{path}] has different [{name}] values"))
                .collect();
            let list = list.join(", ");
            return Err(Error::illegal_argument(format!(
                "Mapper for [{path}] conflicts with existing mapping:\n[{list}]"
            )));
        }
        return Err(Error::illegal_argument(format!(
            "Mapper for [{path}] conflicts with existing mapper:{conflicts}"
        )));
    }
    if leaf.parameters != new.parameters || leaf.copy_to != new.copy_to {
        leaf.set_parameters(new.parameters, new.copy_to);
        for (name, _, parameters) in leaf.implied() {
            let number = node
                .fields
                .get(&name)
                .and_then(|field| usize::try_from(field.leaf).ok());
            if let Some(implied) = number.and_then(|number| leaves.get_mut(number)) {
                implied.set_parameters(parameters, Vec::new());
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn rules() -> MappingRules {
        MappingRules::default()
    }

    fn base() -> Mapping {
        let body = json!({"properties": {
            "l": {"type": "long"}, "k": {"type": "keyword", "ignore_above": 10},
            "t": {"type": "text", "fields": {"r": {"type": "keyword"}}}, "d": {"type": "date"},
            "o": {"properties": {"x": {"type": "long"}}}, "od": {"type": "object", "enabled": false}
        }});
        Mapping::parse(&body, &rules()).unwrap()
    }

    #[test]
    fn added_fields_are_sorted_among_the_others() {
        let merged = base()
            .merge(
                &json!({"properties": {"a": {"type": "long"}, "m": {"type": "long"}}}),
                &rules(),
            )
            .unwrap();
        let read: Mapping = serde_json::from_str(&serde_json::to_string(&merged).unwrap()).unwrap();
        for mapping in [merged, read] {
            assert_eq!(
                mapping.root.children.keys().collect::<Vec<_>>(),
                ["a", "d", "k", "l", "m", "o", "od", "t"]
            );
        }
    }

    #[test]
    fn conflicting_updates_are_rejected() {
        let cases = [
            (
                json!({"properties": {"l": {"type": "integer"}}}),
                "mapper [l] cannot be changed from type [long] to [integer]",
            ),
            (
                json!({"properties": {"l": {"type": "long", "store": true, "index": false, "coerce": false}}}),
                "Mapper for [l] conflicts with existing mapper:\n\tCannot update parameter [index] from [true] to [false]\
                 \n\tCannot update parameter [store] from [false] to [true]",
            ),
            (
                json!({"properties": {"k": {"type": "keyword", "normalizer": "lowercase", "norms": true, "index": false}}}),
                "Mapper for [k] conflicts with existing mapper:\n\tCannot update parameter [index] from [true] to [false]\
                 \n\tCannot update parameter [norms] from [false] to [true]\
                 \n\tCannot update parameter [normalizer] from [default] to [lowercase]",
            ),
            (
                json!({"properties": {"l": {"type": "long", "null_value": 4}}}),
                "Mapper for [l] conflicts with existing mapper:\n\tCannot update parameter [null_value] from [null] to [4]",
            ),
            (
                json!({"properties": {"d": {"type": "date", "format": "yyyy", "locale": "fr", "ignore_malformed": true}}}),
                "Mapper for [d] conflicts with existing mapper:\n\tCannot update parameter [format] from \
                 [strict_date_optional_time||epoch_millis] to [yyyy]\n\tCannot update parameter [locale] from [] to [fr]",
            ),
            (
                json!({"properties": {"t": {"type": "text", "fields": {"r": {"type": "text"}}}}}),
                "mapper [t.r] cannot be changed from type [keyword] to [text]",
            ),
            (
                json!({"properties": {"t": {"type": "text", "analyzer": "simple"}}}),
                "Mapper for [t] conflicts with existing mapper:\n\tCannot update parameter [analyzer] from [default] to [simple]",
            ),
            (
                json!({"properties": {"k": {"properties": {"z": {"type": "long"}}}}}),
                "can't merge a non object mapping [k] with an object mapping",
            ),
            (
                json!({"properties": {"o": {"type": "long"}}}),
                "can't merge a non object mapping [o] with an object mapping",
            ),
            (
                json!({"_source": {"enabled": false}}),
                "Mapper for [_source] conflicts with existing mapper:\n\tCannot update parameter [enabled] from [true] to [false]",
            ),
            (
                json!({"properties": {"h": {"type": "nosuch"}}}),
                "No handler for type [nosuch] declared on field [h]",
            ),
            (
                json!({"properties": {"": {"type": "long"}}}),
                "name cannot be empty string",
            ),
            (
                json!({"foo": 1}),
                "Root mapping definition has unsupported parameters:  [foo : 1]",
            ),
            (
                json!({"properties": {"o": {"dynamic": "strict"}}}),
                "No type specified for field [o]",
            ),
        ];
        for (body, expected) in cases {
            assert_eq!(
                base().merge(&body, &rules()).unwrap_err().to_string(),
                expected,
                "{body}"
            );
        }
    }

    #[test]
    fn additions_raise_the_version_and_nothing_else_does() {
        let before = base();
        assert_eq!(before.version, 1);
        let same = before
            .merge(&json!({"properties": {"l": {"type": "long"}}}), &rules())
            .unwrap();
        assert_eq!(same, before);
        let after = before
            .merge(
                &json!({"properties": {"o.y": {"type": "boolean"}}}),
                &rules(),
            )
            .unwrap();
        assert_eq!(after.version, 2);
        assert_eq!(after.field("o.y").unwrap().1.since_version, 2);
        assert_eq!(after.field("l").unwrap().1.since_version, 1);
        // Leaf numbers do not change.
        assert_eq!(after.leaves()[..before.leaves().len()], before.leaves()[..]);
        assert_eq!(Mapping::parse(&json!({}), &rules()).unwrap().version, 0);
    }

    #[test]
    fn an_updatable_parameter_changes_and_is_parsed_again() {
        let before = base();
        assert_eq!(
            before.field("k").unwrap().1.options().ignore_above,
            Some(10)
        );
        let after = before
            .merge(
                &json!({"properties": {"k": {"type": "keyword", "ignore_above": 20}}}),
                &rules(),
            )
            .unwrap();
        assert_eq!(after.field("k").unwrap().1.options().ignore_above, Some(20));
        let norms = json!({"properties": {"t": {"type": "text", "norms": false}}});
        let after = after.merge(&norms, &rules()).unwrap();
        let back = after
            .merge(&json!({"properties": {"t": {"type": "text"}}}), &rules())
            .unwrap_err();
        assert!(
            back.to_string()
                .ends_with("Cannot update parameter [norms] from [false] to [true]")
        );
    }

    #[test]
    fn limits_are_enforced() {
        let few = MappingRules {
            total_fields_max: 3,
            ..rules()
        };
        let body = json!({"properties": {"a": {"type": "text", "fields": {"k": {"type": "keyword"}}}, "o": {"properties": {"z": {"type": "long"}}}}});
        assert_eq!(
            Mapping::parse(&body, &few).unwrap_err().to_string(),
            "Limit of total fields [3] has been exceeded"
        );
        assert!(
            Mapping::parse(
                &body,
                &MappingRules {
                    total_fields_max: 4,
                    ..rules()
                }
            )
            .is_ok()
        );
        let mut deep = json!({"type": "long"});
        for _ in 0..21 {
            deep = json!({"properties": {"a": deep}});
        }
        let error = Mapping::parse(&deep, &rules()).unwrap_err();
        let path = ["a"; 20].join(".");
        assert_eq!(
            error.to_string(),
            format!("Limit of mapping depth [20] has been exceeded due to object field [{path}]")
        );
    }

    #[test]
    fn the_error_for_a_bad_mapping_of_a_new_index_is_wrapped() {
        let error = Mapping::parse(
            &json!({"properties": {"a": {"type": "text", "foo": 1}}}),
            &rules(),
        )
        .unwrap_err();
        assert_eq!(
            error.to_string(),
            "Failed to parse mapping [_doc]: unknown parameter [foo] on mapper [a] of type [text]"
        );
        assert_eq!(
            error.cause().unwrap().to_string(),
            "unknown parameter [foo] on mapper [a] of type [text]"
        );
    }

    #[test]
    fn a_mapping_survives_serialization() {
        let before = base();
        let text = serde_json::to_string(&before).unwrap();
        let after: Mapping = serde_json::from_str(&text).unwrap();
        assert_eq!(after, before);
        assert_eq!(after.field("k").unwrap().1.options().ignore_above, Some(10));
    }
}
