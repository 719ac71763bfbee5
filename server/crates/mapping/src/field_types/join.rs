//! `join` fields: the relations between parent and child documents.
//!
//! The field holds the name of a document's relation. Each parent relation has a keyword leaf of
//! its own outside the mapping tree, at [`parent_id_path`]. It holds the parent's id, both in the
//! parent and in its children.

use crate::definition::{java_class, java_value, word_list};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::budget;
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node, NodeValue};

/// The path of the leaf that joins a parent relation with its children.
pub fn parent_id_path(field: &str, parent: &str) -> String {
    format!("{field}#{parent}")
}

/// The `relations` of a join field.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Relations {
    parents: BTreeSet<Arc<str>>,
    parent_by_child: BTreeMap<String, Arc<str>>,
}

impl Relations {
    /// Reads them from the validated parameters of a field.
    pub(crate) fn of(parameters: &Map<String, Value>) -> Self {
        let mut relations = Relations::default();
        for (parent, children) in parameters
            .get("relations")
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
        {
            let parent = Arc::<str>::from(parent.as_str());
            relations.parents.insert(Arc::clone(&parent));
            relations.parent_by_child.extend(
                word_list(children)
                    .into_iter()
                    .map(|child| (child, Arc::clone(&parent))),
            );
        }
        relations
    }

    /// The parent relation of a child relation.
    pub fn parent_of(&self, child: &str) -> Option<&str> {
        self.parent_by_child.get(child).map(|parent| &**parent)
    }

    /// Whether the relation has child relations.
    pub fn is_parent(&self, name: &str) -> bool {
        self.parents.contains(name)
    }

    /// The parent relations.
    pub fn parents(&self) -> impl Iterator<Item = &str> {
        self.parents.iter().map(|parent| &**parent)
    }

    /// The child relations of a parent relation.
    pub fn children_of<'a>(&'a self, parent: &'a str) -> impl Iterator<Item = &'a str> {
        self.parent_by_child
            .iter()
            .filter(move |(_, known)| &***known == parent)
            .map(|(child, _)| child.as_str())
    }

    /// Returns the conflicts that forbid updating these relations to `new`. Existing documents
    /// would lack the parent ids for such a change.
    pub(crate) fn conflicts(&self, new: &Relations, field: &str) -> Vec<String> {
        let mut conflicts = Vec::new();
        for parent in self.parents() {
            if !new.is_parent(parent) {
                conflicts.push(format!(
                    "cannot remove parent [{parent}] in join field [{field}]"
                ));
                continue;
            }
            let removed = self
                .children_of(parent)
                .filter(|child| new.parent_of(child) != Some(parent));
            conflicts.extend(
                removed
                    .inspect(|_| budget::tick())
                    .map(|child| format!("cannot remove child [{child}] in join field [{field}]")),
            );
            if self.parent_of(parent).is_none() && new.parent_of(parent).is_some() {
                conflicts.push(format!(
                    "cannot create child [{parent}] from an existing parent"
                ));
            }
        }
        let promoted = new
            .parents()
            .filter(|parent| !self.is_parent(parent) && self.parent_of(parent).is_some());
        conflicts.extend(
            promoted
                .map(|parent| format!("cannot create parent [{parent}] from an existing child")),
        );
        conflicts
    }
}

/// Validates `relations` and returns its printed form.
pub(crate) fn read_relations(value: &Value, field: &str) -> Result<Value> {
    let Value::Object(relations) = value else {
        return Err(Error::parse(format!(
            "relations should be a hash but was of type: class java.lang.{}",
            java_class(value)
        )));
    };
    let mut printed = Map::new();
    let mut seen = BTreeSet::new();
    for (parent, children) in relations {
        let children: BTreeSet<String> = word_list(children).into_iter().collect();
        if let Some(child) = children.iter().find(|child| !seen.insert((*child).clone())) {
            return Err(Error::illegal_argument(format!(
                "invalid definition for join field [{field}]:\n[[{child}] cannot have multiple parents]"
            )));
        }
        printed.insert(
            parent.clone(),
            if children.len() == 1 {
                children.into_iter().next().into()
            } else {
                children.into_iter().collect()
            },
        );
    }
    Ok(printed.into())
}

/// Reads the relation name and the parent id of a document.
pub(crate) fn read_join(node: &Node<'_>, field: &str) -> Result<(String, Option<String>)> {
    let fields = match &node.value {
        NodeValue::Text(name) => return Ok((name.to_string(), None)),
        NodeValue::Object(fields) => fields,
        _ => {
            return Err(Error::IllegalState {
                reason: format!(
                    "[null] expected START_OBJECT or VALUE_STRING but was: {}",
                    node.kind_name()
                ),
            });
        }
    };
    let mut name = None;
    let mut parent = None;
    for (key, value) in fields {
        match (key.as_ref(), &value.value) {
            ("name", NodeValue::Text(text)) => name = Some(text.to_string()),
            ("parent", NodeValue::Text(_) | NodeValue::Number(_)) => {
                parent = Some(java_value(&value.to_value()?))
            }
            (_, NodeValue::Text(_) | NodeValue::Number(_)) => {
                return Err(Error::illegal_argument(format!(
                    "unknown field name [{key}] in join field [{field}]"
                )));
            }
            _ => {}
        }
    }
    Ok((
        name.ok_or_else(|| {
            Error::illegal_argument(format!("[name] is missing for join field [{field}]"))
        })?,
        parent,
    ))
}
