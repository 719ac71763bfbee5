//! Finds the new fields that the dynamic templates of an index make numbers of. Their values are
//! read as for a field that is mapped: otherwise the server would take the `12.400` of a column
//! that stays text for 12.4.

use super::column::Column;
use super::mapping::{FRACTION_TYPES, WHOLE_TYPES, definition_of};
use super::{doubts, types};
use serde_json::Value;
use tandem_common::budget;
use tandem_mapping::{Mapping, MappingRules, ParseMode};

/// A field that the index would map as a number.
pub(crate) struct TemplatedField {
    pub(crate) definition: Value,
    /// Whether only a string gets this definition. The load sends numbers, so it has to add the
    /// field itself.
    pub(crate) needs_string: bool,
}

/// The rules of an index for new fields.
pub(crate) struct DynamicRules(Mapping);

impl DynamicRules {
    /// Returns `None` if the mapping has no dynamic templates, or is one that only another server
    /// can read.
    pub(crate) fn parse(mapping: &Value) -> Option<Self> {
        if mapping["dynamic_templates"][0].is_null() {
            return None;
        }
        let mut mapping = mapping.clone();
        // The documents that are tried have no timestamp.
        mapping
            .as_object_mut()?
            .shift_remove("_data_stream_timestamp");
        Mapping::parse(&mapping, &MappingRules::unlimited())
            .ok()
            .map(Self)
    }

    /// Returns what becomes of a field that is not mapped, if the templates make it a number
    /// whatever its first value is.
    pub(crate) fn numeric_field(
        &self,
        name: &str,
        columns: &[Column<'_>],
    ) -> Option<TemplatedField> {
        let example = &columns
            .iter()
            .find_map(|column| column.tally.patterns.first())?
            .example
            .1;
        let (own_type, _) = types::choose(name, columns);
        let stays_text = own_type == "text"
            || columns
                .iter()
                .any(|column| doubts::find(column, own_type).is_some());
        let of_whole = self.definition(name, 1.into());
        let of_fraction = self.definition(name, 1.5.into());

        let definition = match own_type {
            // A numeric field refuses an example such as `12,5`.
            _ if stays_text => self
                .definition(name, example.as_str().into())
                .or_else(|| self.definition(name, "1".into()))?,
            "long" | "double" if of_whole == of_fraction => of_whole.clone()?,
            _ => return None,
        };
        let field_type = definition["type"].as_str()?;
        if !WHOLE_TYPES.contains(&field_type) && !FRACTION_TYPES.contains(&field_type) {
            return None;
        }
        let needs_string = of_whole != of_fraction || of_whole.as_ref() != Some(&definition);
        Some(TemplatedField {
            definition,
            needs_string,
        })
    }

    /// Returns the definition that a field gets from this value.
    fn definition(&self, name: &str, value: Value) -> Option<Value> {
        budget::spend(256);
        let source = Value::from_iter([(name, value)]).to_string();
        let update = self
            .0
            .parse_document("", source.as_bytes(), ParseMode::Strict)
            .ok()?
            .dynamic_update?;
        Some(definition_of(&update, name).clone())
    }
}
