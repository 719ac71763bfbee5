//! Tries a mapping before it is proposed. Once it is in the cluster state, every copy and follower
//! must open with it.

use super::ShardSchema;
use std::sync::Arc;
use tandem_common::{Error, Result, blocking};
use tandem_mapping::Mapping;
use tantivy::tokenizer::MAX_TOKEN_LEN;

impl ShardSchema {
    /// Checks that a shard could index the fields that `mapping` adds to `known`.
    ///
    /// # Errors
    /// Two fields have one name, the path of a nested object is too long for a term, or no schema
    /// can be derived.
    pub fn check(mapping: &Mapping, known: &Mapping) -> Result<()> {
        let schema = blocking::here(|| Ok(ShardSchema::derive(Arc::new(mapping.clone()), None)))
            .map_err(|_| {
                Error::mapper_parsing("the index cannot hold the fields of this mapping")
            })?;
        let mut added = (0..).zip(mapping.leaves()).skip(known.leaves().len());
        if let Some((_, leaf)) =
            added.find(|(number, leaf)| leaf.is_in_index() && schema.leaf_field(*number).is_none())
        {
            return Err(Error::mapper_parsing(format!(
                "Field [{}] is defined more than once",
                leaf.path
            )));
        }
        if mapping
            .nested_paths()
            .iter()
            .any(|path| path.len() > MAX_TOKEN_LEN && !known.is_nested(path))
        {
            return Err(Error::illegal_argument(format!(
                "the path of a nested object is longer than [{MAX_TOKEN_LEN}] bytes"
            )));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_mapping::MappingRules;

    #[test]
    fn a_name_that_is_taken_is_refused_but_an_index_that_has_one_opens() {
        let keyword = json!({"type": "keyword"});
        for properties in [
            json!({"_doc_count": keyword}),
            json!({"a": {"type": "search_as_you_type", "fields": {"_2gram": keyword}}}),
            json!({"a": {"type": "completion", "fields": {"": {"type": "keyword", "fields": {"suggestions": keyword}}}}}),
            json!({"a".repeat(40_000): {"properties": {"b".repeat(40_000): {"type": "nested"}}}}),
        ] {
            let mapping =
                Mapping::parse(&json!({"properties": properties}), &MappingRules::default())
                    .unwrap();
            assert_eq!(
                ShardSchema::check(&mapping, &Mapping::default())
                    .unwrap_err()
                    .status(),
                400
            );
            assert_eq!(ShardSchema::check(&mapping, &mapping), Ok(()));
        }
    }
}
