//! Compares a stored schema with a mapping. They differ once the mapping is replaced by one that is
//! not its successor, as in a rejoin.

use super::ShardSchema;
use super::fields::type_of;
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_mapping::Mapping;
use tantivy::schema::{Field, FieldType, Type};

impl ShardSchema {
    /// Returns the schema of a new index with `mapping`, if this one cannot grow into it: it has a
    /// field that the mapping lacks, or that is indexed in another way. A field that is left over
    /// would force its type on the next one of its name.
    pub fn replacement_for(
        &self,
        mapping: &Arc<Mapping>,
        analysis: &AnalyzerRegistry,
    ) -> Option<ShardSchema> {
        let fresh = Self::derive_with(Arc::clone(mapping), None, analysis);
        let fresh = if self.origin.is_some() {
            fresh.with_origins()
        } else {
            fresh
        };
        let grown = Self::derive_with(Arc::clone(mapping), Some(&self.schema), analysis);
        let types = |schema: &ShardSchema, leaf: u32| {
            let fields = [schema.leaf_field(leaf), schema.second_field(leaf)];
            fields.map(|field| field.map(|field| schema.type_of_field(field).clone()))
        };
        let has_leftovers = grown.schema.num_fields() > fresh.schema.num_fields();
        let is_retyped = (0..)
            .zip(mapping.leaves())
            .any(|(leaf, _)| types(&grown, leaf) != types(&fresh, leaf));
        (has_leftovers || is_retyped).then_some(fresh)
    }

    /// Returns the path of a leaf whose field holds another kind of value, or other tokens, than
    /// its mapping says.
    pub fn mistyped_leaf(&self) -> Option<&str> {
        (0..).zip(self.mapping.leaves()).find_map(|(number, leaf)| {
            let stored = self.type_of_field(self.leaf_field(number)?);
            let mapped = type_of(leaf, true, AnalyzerRegistry::built_in())?;
            (essence(stored) != essence(&mapped)).then_some(&*leaf.path)
        })
    }

    fn type_of_field(&self, field: Field) -> &FieldType {
        self.schema.get_field_entry(field).field_type()
    }
}

/// Returns the kind of value and the tokenizer. No update of a mapping changes these.
fn essence(field_type: &FieldType) -> (Type, Option<&str>) {
    let indexing = match field_type {
        FieldType::Str(options) => options.get_indexing_options(),
        _ => None,
    };
    (
        field_type.value_type(),
        indexing.map(|indexing| indexing.tokenizer()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use tandem_mapping::MappingRules;

    #[test]
    fn a_schema_is_replaced_if_a_field_is_dropped_or_retyped() {
        let mapping = |properties: &Value| {
            Arc::new(
                Mapping::parse(&json!({"properties": properties}), &MappingRules::default())
                    .unwrap(),
            )
        };
        let keyword = json!({"type": "keyword"});
        let long = json!({"type": "long"});
        let stored = ShardSchema::derive(mapping(&json!({"a": keyword})), None).with_origins();
        for (properties, is_replaced, mistyped) in [
            (json!({"a": keyword}), false, None),
            (
                json!({"a": keyword, "b": {"type": "nested", "properties": {"c": long}}}),
                false,
                None,
            ),
            (json!({"b": keyword}), true, None),
            (json!({"a": long}), true, Some("a")),
            (json!({"a": {"type": "text"}}), true, Some("a")),
        ] {
            let mapping = mapping(&properties);
            assert_eq!(
                stored
                    .replacement_for(&mapping, AnalyzerRegistry::built_in())
                    .is_some(),
                is_replaced,
                "{properties}"
            );
            assert_eq!(
                ShardSchema::derive(mapping, Some(stored.tantivy())).mistyped_leaf(),
                mistyped,
                "{properties}"
            );
        }
    }
}
