//! A mapping without some of its fields, as a user under field-level security sees it.

use super::{FieldNode, FieldType, LeafField, Mapping, Node, ObjectNode, merge};
use std::collections::BTreeMap;

impl Mapping {
    /// Returns the mapping with only the leaves that `keeps_leaf` accepts, renumbered. Removing a
    /// field also removes its multi-fields and aliases. An object is kept if a field below it is
    /// kept, or if `keeps_object` accepts its path.
    pub fn narrowed(
        &self,
        keeps_leaf: &dyn Fn(&LeafField) -> bool,
        keeps_object: &dyn Fn(&str) -> bool,
    ) -> Mapping {
        let mut kept = vec![false; self.leaves.len()];
        let mut pending: Vec<&ObjectNode> = vec![&self.root];
        while let Some(object) = pending.pop() {
            for node in object.children.values() {
                match node {
                    Node::Object(inner) => pending.push(inner),
                    Node::Field(field) => self.mark(field, keeps_leaf, &mut kept),
                }
            }
        }
        let is_kept = |found: Option<(u32, &LeafField)>| {
            found.is_some_and(|(number, _)| kept.get(number as usize) == Some(&true))
        };
        let mut leaves = Vec::new();
        let mut numbers = BTreeMap::new();
        for (number, leaf) in (0..).zip(&self.leaves) {
            let stays = match leaf.alias_target() {
                Some(target) => is_kept(Some((number, leaf))) && is_kept(self.field(target)),
                // The parent ids of a join field are leaves outside the tree.
                None if leaf.path.contains('#') && self.resolve_in_tree(&leaf.path).is_none() => {
                    is_kept(self.join_field())
                }
                None => is_kept(Some((number, leaf))),
            };
            if stays {
                let mut leaf = leaf.clone();
                leaf.copy_to.retain(|target| is_kept(self.field(target)));
                numbers.insert(number, leaves.len() as u32);
                leaves.push(leaf);
            }
        }
        let root = narrowed_object(&self.root, "", &numbers, keeps_object);
        Mapping {
            leaves,
            root,
            ..self.clone()
        }
    }

    fn mark(&self, field: &FieldNode, keeps: &dyn Fn(&LeafField) -> bool, kept: &mut [bool]) {
        if let Some(mark) = kept.get_mut(field.leaf as usize)
            && self.leaf(field.leaf).is_some_and(keeps)
        {
            *mark = true;
            field
                .fields
                .values()
                .for_each(|inner| self.mark(inner, keeps, kept));
        }
    }

    /// Returns the paths of the other fields whose values are indexed in a leaf: by `copy_to`, or
    /// as contexts of its completions.
    pub fn origins<'m>(&'m self, leaf: &'m LeafField) -> Vec<&'m str> {
        let contexts = if leaf.field_type == FieldType::Completion {
            leaf.options().contexts.as_slice()
        } else {
            &[]
        };
        let mut origins: Vec<&str> = contexts
            .iter()
            .filter_map(|context| context.path.as_deref())
            .collect();
        let is_fed = |target: &String| {
            target
                .strip_prefix(&*leaf.path)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
                || origins.contains(&target.as_str())
        };
        let copied: Vec<&str> = self
            .leaves
            .iter()
            .filter(|other| other.copy_to.iter().any(is_fed))
            .map(|other| &*other.path)
            .collect();
        origins.extend(copied);
        origins
    }
}

fn narrowed_object(
    object: &ObjectNode,
    path: &str,
    numbers: &BTreeMap<u32, u32>,
    keeps: &dyn Fn(&str) -> bool,
) -> ObjectNode {
    let child = |(name, node): (&String, &Node)| {
        let node = match node {
            Node::Field(field) => Node::Field(narrowed_field(field, numbers)?),
            Node::Object(inner) => {
                let path = merge::join(path, name);
                let inner = narrowed_object(inner, &path, numbers, keeps);
                (!inner.children.is_empty() || keeps(&path)).then_some(Node::Object(inner))?
            }
        };
        Some((name.clone(), node))
    };
    ObjectNode {
        children: object.children.iter().filter_map(child).collect(),
        ..*object
    }
}

fn narrowed_field(field: &FieldNode, numbers: &BTreeMap<u32, u32>) -> Option<FieldNode> {
    let fields = field
        .fields
        .iter()
        .filter_map(|(name, inner)| Some((name.clone(), narrowed_field(inner, numbers)?)));
    Some(FieldNode {
        leaf: *numbers.get(&field.leaf)?,
        fields: fields.collect(),
    })
}
