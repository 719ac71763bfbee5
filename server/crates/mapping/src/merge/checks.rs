//! Checks a merged mapping as a whole: the fields that it refers to, and its limits.

use super::check_name;
use super::join;
use crate::{FieldType, Mapping, MappingRules, Node, ObjectNode, Resolved};
use tandem_common::error::{Error, Result};

impl Mapping {
    /// Checks that aliases point to fields, and that no `copy_to` target is an object.
    pub(super) fn check_references(&self) -> Result<()> {
        for leaf in &self.leaves {
            if leaf.field_type == FieldType::Completion {
                leaf.options()
                    .contexts
                    .iter()
                    .try_for_each(|context| context.check_path(self))?;
            }
            if let Some(target) = leaf.alias_target() {
                let refuse = |what: &str| {
                    let reason = format!(
                        "Invalid [path] value [{target}] for field alias [{}]: an alias {what}",
                        leaf.path
                    );
                    Err(Error::mapper_parsing(reason))
                };
                if target == &*leaf.path {
                    return refuse("cannot refer to itself.");
                }
                let own = self.nested_scope(&leaf.path);
                let other = self.nested_scope(target);
                if own != other && self.leaves.iter().any(|leaf| *leaf.path == *target) {
                    let own = own.map_or("The alias is not nested".to_owned(), |own| {
                        format!("The alias's nested scope is [{own}]")
                    });
                    let other = match other {
                        Some(other) => format!("the target's nested scope is [{other}]"),
                        None => "the target is not nested".to_owned(),
                    };
                    let start = format!(
                        "Invalid [path] value [{target}] for field alias [{}]: an alias",
                        leaf.path
                    );
                    let reason = format!(
                        "{start} must have the same nested scope as its target. {own}, but {other}."
                    );
                    return Err(Error::illegal_argument(reason));
                }
                match self.leaves.iter().find(|leaf| *leaf.path == *target) {
                    None => return refuse("must refer to an existing field in the mappings."),
                    Some(found) if found.field_type == FieldType::Alias => {
                        return refuse("cannot refer to another alias.");
                    }
                    Some(_) => {}
                }
            }
            for target in &leaf.copy_to {
                let from = self.nested_scope(&leaf.path);
                let to = self.nested_scope(target);
                let is_around = |outer: &str| {
                    from.as_deref()
                        .is_some_and(|from| from == outer || from.starts_with(&format!("{outer}.")))
                };
                if let Some(to) = to.filter(|to| !is_around(to)) {
                    let from = from.unwrap_or_else(|| "null".to_owned());
                    return Err(Error::illegal_argument(format!(
                        "Illegal combination of [copy_to] and [nested] mappings: [copy_to] may only copy data to the current nested \
                         document or any of its parents, however one [copy_to] directive is trying to copy data from nested object \
                         [{from}] to [{to}]"
                    )));
                }
                if let Some(Resolved::Object) = self.resolve(target) {
                    return Err(Error::illegal_argument(format!(
                        "Cannot copy to field [{target}] since it is mapped as an object"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Counts fields, sub-fields and objects, and the depth of objects.
    pub(super) fn check_limits(&self, rules: &MappingRules) -> Result<()> {
        let mut counted = Counted::default();
        count_objects(&self.root, 1, "", rules, &mut counted);
        let Counted {
            objects,
            too_deep,
            too_long,
        } = counted;
        if self.leaves.len() + objects > rules.total_fields_max {
            return Err(Error::illegal_argument(format!(
                "Limit of total fields [{}] has been exceeded",
                rules.total_fields_max
            )));
        }
        if let Some(path) = too_deep {
            let limit = rules.depth_max;
            return Err(Error::illegal_argument(format!(
                "Limit of mapping depth [{limit}] has been exceeded due to object field [{path}]"
            )));
        }
        if let Some(name) = too_long {
            check_name(&name, rules)?;
        }
        let nested_max = rules.nested_fields_max;
        // Few mappings have more objects than the limit on nested ones, so the cheap check comes
        // first.
        if objects > nested_max && self.nested_paths().len() > nested_max {
            return Err(Error::illegal_argument(format!(
                "Limit of nested fields [{nested_max}] has been exceeded"
            )));
        }
        for leaf in &self.leaves {
            check_name(leaf.path.rsplit('.').next().unwrap_or_default(), rules)?;
        }
        Ok(())
    }
}

/// The counts that the limits are checked against.
#[derive(Default)]
struct Counted {
    objects: usize,
    /// The first object that is too deep.
    too_deep: Option<String>,
    /// The first name that is too long.
    too_long: Option<String>,
}

fn count_objects(
    object: &ObjectNode,
    depth: usize,
    path: &str,
    rules: &MappingRules,
    counted: &mut Counted,
) {
    if depth > rules.depth_max && counted.too_deep.is_none() {
        counted.too_deep = Some(path.to_owned());
    }
    for (name, child) in &object.children {
        if let Node::Object(inner) = child {
            counted.objects += 1;
            if counted.too_long.is_none() && check_name(name, rules).is_err() {
                counted.too_long = Some(name.clone());
            }
            count_objects(inner, depth + 1, &join(path, name), rules, counted);
        }
    }
}
