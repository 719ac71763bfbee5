//! Reads the inputs of completion fields, with their contexts.

use super::Reader;
use crate::field_types::{read_completion, read_contexts};
use crate::{FieldType, FieldValue, LeafField, Mapping, Suggestion};
use tandem_common::budget;
use tandem_common::error::{Error, Result};
use tandem_common::json::Node as Json;

/// Each input is indexed once per context value. This bounds the product of the two.
const ENTRIES_MAX: usize = 100_000;

impl Reader<'_> {
    pub(super) fn completion(
        &mut self,
        number: u32,
        leaf: &LeafField,
        value: &Json<'_>,
        array_depth: usize,
    ) -> Result<()> {
        let inputs = read_completion(value, (array_depth == 0).then_some(&*leaf.path))?;
        let is_multi_field = || self.mapping.multi_field_parent(&leaf.path).is_some();
        // A multi-field need not have the contexts of its parent.
        let given = match value.get("contexts") {
            Some(_) if leaf.options().contexts.is_empty() && is_multi_field() => None,
            given => given,
        };
        let contexts = given
            .map(|given| read_contexts(given, leaf))
            .transpose()?
            .unwrap_or_default();
        check_entries(leaf, inputs.len() * contexts.len())?;
        for (input, weight) in inputs {
            budget::tick();
            let suggestion = Suggestion {
                input,
                weight,
                contexts: contexts.clone(),
                ..Suggestion::default()
            };
            self.out
                .values
                .push((number, FieldValue::Suggestion(Box::new(suggestion))));
        }
        Ok(())
    }

    /// Returns the part of a value that a multi-field of `parent` indexes. Under a completion
    /// field, multi-fields of other types get only the inputs.
    pub(super) fn multi_field_value<'v, 's>(
        &self,
        parent: &LeafField,
        sub: u32,
        value: &'v Json<'s>,
    ) -> &'v Json<'s> {
        let is_completion = |leaf: &LeafField| leaf.field_type == FieldType::Completion;
        if is_completion(parent) && !self.mapping.leaf(sub).is_some_and(is_completion) {
            value.get("input").unwrap_or(value)
        } else {
            value
        }
    }

    /// Adds the contexts that come from other fields, once all fields are read.
    pub(super) fn add_path_contexts(&mut self) -> Result<()> {
        // The field at `path` may not be mapped yet. In that case the document is parsed again.
        let mapping = self.mapping;
        let is_final = self.is_strict() && self.additions.is_empty();
        let mut documents = self
            .out
            .nested
            .iter_mut()
            .map(|nested| &mut nested.values)
            .chain([&mut self.out.values]);
        let added = documents.try_for_each(|values| add_path_contexts(mapping, values));
        if is_final { added } else { Ok(()) }
    }
}

fn add_path_contexts(mapping: &Mapping, values: &mut [(u32, FieldValue)]) -> Result<()> {
    let mut inputs: Vec<u32> = values
        .iter()
        .filter(|(_, value)| matches!(value, FieldValue::Suggestion(_)))
        .map(|(number, _)| *number)
        .collect();
    inputs.sort_unstable();
    for (&number, count) in inputs
        .chunk_by(u32::eq)
        .filter_map(|same| Some((same.first()?, same.len())))
    {
        let Some(leaf) = mapping
            .leaf(number)
            .filter(|leaf| !leaf.options().contexts.is_empty())
        else {
            continue;
        };
        let mut shared = Vec::new();
        for context in &leaf.options().contexts {
            let source = context
                .path
                .as_ref()
                .and_then(|path| mapping.field(path))
                .map(|(source, _)| source);
            shared.extend(
                values
                    .iter()
                    .filter(|(of, _)| Some(*of) == source)
                    .filter_map(|(_, value)| context.encode_field(value)),
            );
        }
        check_entries(leaf, count * shared.len())?;
        for (_, value) in values.iter_mut().filter(|(of, _)| *of == number) {
            let FieldValue::Suggestion(suggestion) = value else {
                continue;
            };
            budget::tick();
            suggestion.contexts.extend_from_slice(&shared);
            if suggestion.contexts.is_empty() {
                return Err(Error::illegal_argument(format!(
                    "Contexts are mandatory in context enabled completion field [{}]",
                    leaf.path
                )));
            }
        }
    }
    Ok(())
}

fn check_entries(leaf: &LeafField, entries: usize) -> Result<()> {
    if entries > ENTRIES_MAX {
        return Err(Error::illegal_argument(format!(
            "[{}] has more than [{ENTRIES_MAX}] pairs of an input and a context",
            leaf.path
        )));
    }
    Ok(())
}
