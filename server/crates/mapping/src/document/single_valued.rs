//! The field types of which a document has at most one value: vectors, relations, rank features and
//! stored queries.

use super::{Reader, failed_to_parse};
use crate::field_types::{pack_vector, parent_id_path, read_join, read_vector};
use crate::{FieldType, FieldValue, LeafField, ParsedDocument};
use tandem_common::error::{Error, Result};
use tandem_common::json::Node as Json;

impl ParsedDocument {
    /// Checks that a child document has a routing value, which routes it to its parent's shard.
    ///
    /// # Errors
    /// The routing value is missing.
    pub fn check_routing(&self, routing: Option<&str>) -> Result<()> {
        match (&self.child_in, routing) {
            (Some(field), None) => Err(failed_to_parse(Error::illegal_argument(format!(
                "[routing] is missing for join field [{field}]"
            )))),
            _ => Ok(()),
        }
    }
}

impl Reader<'_> {
    /// Fails if the current document already has a value in the leaf.
    pub(super) fn check_first_value(&self, number: u32, leaf: &LeafField) -> Result<()> {
        if self.out.values.iter().all(|(known, _)| *known != number) {
            return Ok(());
        }
        let name = leaf.field_type.name();
        let path = &leaf.path;
        Err(Error::illegal_argument(match leaf.field_type {
            FieldType::Percolator => "a document can only contain one percolator query".to_owned(),
            _ => format!(
                "[{name}] fields do not support indexing multiple values for the same field [{path}] in the same document"
            ),
        }))
    }

    pub(super) fn vector(&self, leaf: &LeafField, value: &Json<'_>) -> Result<Option<FieldValue>> {
        let Some(options) = &leaf.options().vector else {
            return Ok(None);
        };
        let vector = read_vector(value, self.source)?;
        if self.mapping.value_defaults.knn {
            options.check(&vector)?;
        } else {
            options.check_elements(&vector)?;
        }
        Ok(Some(FieldValue::Packed(pack_vector(&vector))))
    }

    /// Adds the ids that join the document with its parent and its children, and returns the name
    /// of its relation.
    pub(super) fn relation(&mut self, leaf: &LeafField, value: &Json<'_>) -> Result<FieldValue> {
        let path = &leaf.path;
        let relations = &leaf.options().relations;
        let (name, parent_id) = read_join(value, path)?;
        if let Some(parent) = relations.parent_of(&name) {
            let id = parent_id.ok_or_else(|| {
                Error::illegal_argument(format!("[parent] is missing for join field [{path}]"))
            })?;
            self.add_parent_id(leaf, parent, id);
            self.out.child_in = Some(path.clone());
        } else if !relations.is_parent(&name) {
            return Err(Error::illegal_argument(format!(
                "unknown join name [{name}] for field [{path}]"
            )));
        }
        if relations.is_parent(&name) {
            self.add_parent_id(leaf, &name, self.id.to_owned());
        }
        Ok(FieldValue::Text(name))
    }

    fn add_parent_id(&mut self, leaf: &LeafField, parent: &str, id: String) {
        if let Some((number, _)) = self.mapping.field(&parent_id_path(&leaf.path, parent)) {
            self.out.values.push((number, FieldValue::Text(id)));
        }
    }
}
