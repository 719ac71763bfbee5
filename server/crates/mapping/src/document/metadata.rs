//! The metadata fields of a document, whose names begin with an underscore.

use super::Reader;
use crate::definition::METADATA_FIELDS;
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node as Json, NodeValue, is_whole};

/// The field that sets how many documents this one represents in aggregations.
const DOCUMENT_COUNT: &str = "_doc_count";

impl Reader<'_> {
    /// Whether a top-level field is a metadata field rather than a field of the mapping.
    ///
    /// # Errors
    /// A document cannot set this metadata field, or not to this value.
    pub(super) fn is_metadata(&mut self, key: &str, value: &Json<'_>) -> Result<bool> {
        if key == DOCUMENT_COUNT {
            self.check_document_count(value)?;
            return Ok(true);
        }
        if !METADATA_FIELDS.contains(&key) {
            return Ok(false);
        }
        self.refuse(|| {
            let reason =
                format!("Field [{key}] is a metadata field and cannot be added inside a document. Use the index API request parameters.");
            self.does_not_fit(key, key, value, Error::mapper_parsing(reason))
        })?;
        Ok(true)
    }

    fn check_document_count(&mut self, value: &Json<'_>) -> Result<()> {
        let cause = match &value.value {
            NodeValue::Array(items) => {
                return items
                    .iter()
                    .try_for_each(|item| self.check_document_count(item));
            }
            NodeValue::Number(text) if !is_whole(text) => Error::illegal_argument(format!(
                "{text} cannot be converted to Long without data loss"
            )),
            NodeValue::Number(text) if text.starts_with('-') || text.parse::<i64>() == Ok(0) => {
                Error::illegal_argument(format!(
                    "Field [{DOCUMENT_COUNT}] must be a positive integer."
                ))
            }
            NodeValue::Number(text) => {
                self.out.doc_count = text.parse().ok();
                return Ok(());
            }
            _ => {
                let found = value.kind_name();
                let reason = format!(
                    "Failed to parse object: expecting token of type [VALUE_NUMBER] but found [{found}]"
                );
                Error::Parsing {
                    reason,
                    position: Some(value.location),
                    cause: None,
                }
            }
        };
        self.refuse(|| self.does_not_fit(DOCUMENT_COUNT, DOCUMENT_COUNT, value, cause))
    }
}
