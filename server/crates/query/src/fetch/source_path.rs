//! Finds the values of a field in a source, where objects may be in arrays and keys may contain
//! dots.

use tandem_common::json::{Node, NodeValue};

/// Returns the values at a dotted path, in source order. Values that are arrays are not flattened.
pub(crate) fn values_at<'n, 't>(root: &'n Node<'t>, path: &str) -> Vec<&'n Node<'t>> {
    let mut found = Vec::new();
    find(root, path, &mut found);
    found
}

fn find<'n, 't>(node: &'n Node<'t>, path: &str, found: &mut Vec<&'n Node<'t>>) {
    match &node.value {
        NodeValue::Array(items) => items.iter().for_each(|item| find(item, path, found)),
        NodeValue::Object(fields) => {
            for (key, value) in fields {
                match path.strip_prefix(&**key) {
                    Some("") => found.push(value),
                    Some(rest) => rest
                        .strip_prefix('.')
                        .into_iter()
                        .for_each(|rest| find(value, rest, found)),
                    None => {}
                }
            }
        }
        _ => {}
    }
}

/// Replaces arrays by their items, at any depth, except those that `is_value` accepts.
pub(crate) fn flattened<'n, 't>(
    mut pending: Vec<&'n Node<'t>>,
    is_value: impl Fn(&[Node<'_>]) -> bool,
) -> Vec<&'n Node<'t>> {
    let mut flat = Vec::with_capacity(pending.len());
    while let Some(node) = pending.pop() {
        match &node.value {
            NodeValue::Array(items) if !is_value(items) => pending.extend(items),
            _ => flat.push(node),
        }
    }
    flat.reverse();
    flat
}

/// Returns the objects at a path, in source order.
pub(super) fn objects_at<'n, 't>(
    root: &'n Node<'t>,
    path: &str,
) -> impl Iterator<Item = &'n Node<'t>> + use<'n, 't> {
    flattened(values_at(root, path), |_| false)
        .into_iter()
        .filter(|node| node.is_object())
}
