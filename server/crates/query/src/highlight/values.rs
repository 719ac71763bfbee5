//! Reads the values of a field from the source of a hit.

use std::borrow::Cow;
use std::cell::OnceCell;
use tandem_common::budget;
use tandem_common::json::{Node, NodeValue, parse_tree};
use tandem_mapping::{FieldValue, Mapping, ParseMode, ParsedDocument};

/// A hit, whose source is parsed when the first field needs it.
pub(super) struct Document<'d> {
    pub(super) id: &'d str,
    pub(super) doc: u32,
    source: &'d [u8],
    /// The source without what the mapping excludes from it.
    kept: &'d [u8],
    tree: OnceCell<Option<Node<'d>>>,
    indexed: OnceCell<ParsedDocument>,
}

impl<'d> Document<'d> {
    pub(super) fn new(id: &'d str, doc: u32, source: &'d [u8], kept: &'d [u8]) -> Self {
        Document {
            id,
            doc,
            source,
            kept,
            tree: OnceCell::new(),
            indexed: OnceCell::new(),
        }
    }

    /// Returns the scalars at `path`.
    pub(super) fn source_values(&self, path: &str) -> Vec<Cow<'_, str>> {
        let mut values = Vec::new();
        if let Some(root) = self.tree.get_or_init(|| parse_tree(self.kept).ok()) {
            collect(root, path, &mut values);
        }
        values
    }

    /// Returns the strings that a field stores in the root document, or in the nested one at
    /// `scope`. They include those of `copy_to`.
    pub(super) fn stored_values(
        &self,
        mapping: &Mapping,
        path: &str,
        scope: Option<&str>,
    ) -> Vec<Cow<'_, str>> {
        let Some((leaf, _)) = mapping.field(path) else {
            return Vec::new();
        };
        let parsed = self.indexed.get_or_init(|| {
            mapping
                .parse_document(self.id, self.source, ParseMode::Stored)
                .unwrap_or_default()
        });
        let values = parsed
            .nested
            .iter()
            .find(|nested| Some(&*nested.path) == scope)
            .map_or(&parsed.values, |nested| &nested.values);
        let texts = values.iter().filter_map(|(number, value)| match value {
            FieldValue::Text(text) if *number == leaf => Some(Cow::Borrowed(text.as_str())),
            _ => None,
        });
        texts.collect()
    }
}

fn collect<'n>(node: &'n Node<'n>, path: &str, into: &mut Vec<Cow<'n, str>>) {
    budget::tick();
    match &node.value {
        NodeValue::Array(items) => items.iter().for_each(|item| collect(item, path, into)),
        NodeValue::Object(fields) => {
            budget::spend(fields.len() / 4);
            // A key may contain dots.
            for (key, value) in fields {
                if let Some(rest) = path
                    .strip_prefix(&**key)
                    .filter(|rest| rest.is_empty() || rest.starts_with('.'))
                {
                    collect(value, rest.trim_start_matches('.'), into);
                }
            }
        }
        _ if !path.is_empty() => {}
        NodeValue::Text(text) => into.push(Cow::Borrowed(&**text)),
        NodeValue::Number(number) => into.push(number.to_string().into()),
        NodeValue::Bool(flag) => into.push(flag.to_string().into()),
        _ => {}
    }
}
