//! Finds the text of the vectors in a source.

use std::ops::Range;
use tandem_common::json::{Node, NodeValue, parse_tree};
use tandem_mapping::Mapping;
use tandem_mapping::field_types::{VectorDataType, VectorOptions};

/// A vector below more objects and arrays than this stays in the source.
const DEPTH_MAX: usize = 40;

/// An array at the path of a vector field that has as many numbers as the field has elements.
pub(super) struct VectorArray<'s> {
    /// The number of the field in the mapping.
    pub(super) leaf: u32,
    pub(super) data_type: VectorDataType,
    /// From the start of the first number to the end of the last.
    pub(super) range: Range<usize>,
    pub(super) numbers: Vec<&'s str>,
    /// Where each number ends in the source.
    pub(super) ends: Vec<usize>,
}

impl<'s> VectorArray<'s> {
    fn read(leaf: u32, options: &VectorOptions, node: &Node<'s>) -> Option<Self> {
        let NodeValue::Array(items) = &node.value else {
            return None;
        };
        if items.len() != options.elements() {
            return None;
        }
        let mut numbers = Vec::with_capacity(items.len());
        for item in items {
            let NodeValue::Number(number) = item.value else {
                return None;
            };
            numbers.push(number);
        }
        let range = items.first()?.start..items.last()?.end;
        Some(VectorArray {
            leaf,
            data_type: options.data_type,
            range,
            numbers,
            ends: items.iter().map(|item| item.end).collect(),
        })
    }

    /// Returns the elements, unless one is too large for a float.
    pub(super) fn parse(&self) -> Option<Vec<f32>> {
        self.numbers
            .iter()
            .map(|number| number.parse::<f32>().ok().filter(|float| float.is_finite()))
            .collect()
    }
}

/// Returns the vectors in the order of the source. A source that is not JSON has none.
pub(super) fn find<'s>(mapping: &Mapping, source: &'s [u8]) -> Vec<VectorArray<'s>> {
    let mut found = Vec::new();
    if !mapping.has_vectors() {
        return found;
    }
    let Ok(root) = parse_tree(source) else {
        return found;
    };
    for (number, leaf) in (0..).zip(mapping.leaves()) {
        if let Some(options) = &leaf.options().vector {
            visit(&root, &leaf.path, 0, &mut |node| {
                found.extend(VectorArray::read(number, options, node))
            });
        }
    }
    found.sort_by_key(|array| array.range.start);
    found
}

/// Visits the values at `path` below `node`. A key may hold several parts of the path.
fn visit<'s>(node: &Node<'s>, path: &str, depth: usize, visitor: &mut dyn FnMut(&Node<'s>)) {
    match &node.value {
        _ if depth > DEPTH_MAX => {}
        NodeValue::Array(items) => items
            .iter()
            .for_each(|item| visit(item, path, depth + 1, visitor)),
        NodeValue::Object(fields) => {
            for (key, value) in fields {
                let Some(rest) = path.strip_prefix(&**key) else {
                    continue;
                };
                if rest.is_empty() {
                    visitor(value);
                } else if let Some(below) = rest.strip_prefix('.') {
                    visit(value, below, depth + 1, visitor);
                }
            }
        }
        _ => {}
    }
}
