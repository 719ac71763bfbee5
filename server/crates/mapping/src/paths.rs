//! Finds the node of the mapping tree that a dotted path names.

use super::definition::DEPTH_MAX;
use super::{FieldNode, Node, ObjectNode};

/// What a path names.
pub(crate) enum NodeRef<'m> {
    Object,
    Field(&'m FieldNode),
}

impl ObjectNode {
    pub(crate) fn find(&self, path: &str) -> Option<NodeRef<'_>> {
        let mut object = self;
        let mut rest = path;
        while !object.has_dotted_names() {
            let (name, below) = rest.split_at(rest.find('.').unwrap_or(rest.len()));
            match object.children.get(name)? {
                Node::Field(field) => return field.multi_field(below).map(NodeRef::Field),
                Node::Object(_) if below.is_empty() => return Some(NodeRef::Object),
                Node::Object(inner) => object = inner,
            }
            rest = &below[1..];
        }
        let mut ends = rest
            .match_indices('.')
            .map(|(at, _)| at)
            .take(DEPTH_MAX + 1)
            .chain([rest.len()]);
        ends.find_map(|end| match object.children.get(&rest[..end])? {
            Node::Field(field) => field.multi_field(&rest[end..]).map(NodeRef::Field),
            Node::Object(_) => None,
        })
    }
}

impl FieldNode {
    /// Follows `suffix`, which is empty or begins with a dot.
    fn multi_field(&self, suffix: &str) -> Option<&FieldNode> {
        suffix
            .split('.')
            .skip(1)
            .try_fold(self, |field, name| field.fields.get(name))
    }
}
