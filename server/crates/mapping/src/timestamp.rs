//! `_data_stream_timestamp`: the date field of which every document of a backing index has exactly
//! one value.

use super::definition::{java_value, plain_bool};
use super::{FieldType, Mapping, ParsedDocument};
use serde_json::{Value, json};
use tandem_common::error::{Error, Result};

/// The key in a mapping.
pub(crate) const KEY: &str = "_data_stream_timestamp";

/// The timestamp field of a data stream whose template names none.
pub const TIMESTAMP_FIELD: &str = "@timestamp";

/// Returns two mappings for a data stream's template. The first has a lower precedence than the
/// template and gives the field its default type. The second has a higher precedence and enables
/// `_data_stream_timestamp`.
pub fn timestamp_layers(field: &str) -> (Value, Value) {
    (
        json!({"properties": {field: {"type": "date"}}}),
        json!({KEY: to_json(field)}),
    )
}

pub(crate) fn to_json(field: &str) -> Value {
    if field == TIMESTAMP_FIELD {
        json!({"enabled": true})
    } else {
        json!({"enabled": true, "timestamp_field": {"name": field}})
    }
}

/// Returns the timestamp field, or `None` if `_data_stream_timestamp` is not enabled.
pub(crate) fn parse(value: &Value) -> Result<Option<String>> {
    let Value::Object(parameters) = value else {
        return Err(Error::mapper_parsing(format!(
            "[{KEY}] must be an object, got [{}]",
            java_value(value)
        )));
    };
    let mut enabled = false;
    let mut field = TIMESTAMP_FIELD;
    for (name, value) in parameters {
        match (name.as_str(), value["name"].as_str()) {
            ("enabled", _) => enabled = plain_bool(value)?,
            ("timestamp_field", Some(named)) => field = named,
            _ => {
                return Err(Error::mapper_parsing(format!(
                    "unknown parameter [{name}] on mapper [{KEY}] of type [null]"
                )));
            }
        }
    }
    Ok(enabled.then(|| field.to_owned()))
}

impl Mapping {
    /// The timestamp field, if this is the mapping of a backing index.
    pub fn timestamp_field(&self) -> Option<&str> {
        self.options.timestamp_field.as_deref()
    }

    /// An update may only repeat the existing `_data_stream_timestamp`. If the mapping has none,
    /// any value is rejected, as it is on nodes that do not know the key.
    pub(crate) fn refuse_other_timestamp(&self, wanted: Option<&str>) -> Result<()> {
        let (parameter, before, after) = match (self.timestamp_field(), wanted) {
            (Some(own), Some(wanted)) if own == wanted => return Ok(()),
            (Some(own), Some(wanted)) => ("timestamp_field", own, wanted),
            (Some(_), None) => ("enabled", "true", "false"),
            (None, _) => {
                return Err(Error::mapper_parsing(format!(
                    "[{KEY}] can only be set when an index is created"
                )));
            }
        };
        Err(Error::illegal_argument(format!(
            "Mapper for [{KEY}] conflicts with existing mapper:\n\tCannot update parameter [{parameter}] from [{before}] to [{after}]"
        )))
    }

    pub(crate) fn check_timestamp(&self, document: &ParsedDocument) -> Result<()> {
        let Some(path) = self.timestamp_field() else {
            return Ok(());
        };
        let date = self
            .field(path)
            .filter(|(_, leaf)| matches!(leaf.field_type, FieldType::Date | FieldType::DateNanos));
        if date.is_some_and(|(number, _)| {
            document
                .values
                .iter()
                .filter(|(leaf, _)| *leaf == number)
                .count()
                == 1
        }) {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "documents must contain a single-valued timestamp field '{path}' of date type"
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::super::{MappingRules, ParseMode};
    use super::*;
    use tandem_common::settings::Settings;

    #[test]
    fn a_document_needs_exactly_one_timestamp_and_the_rule_never_changes() {
        let rules = MappingRules::from_settings(&Settings::new());
        let mapping = Mapping::parse(
            &json!({KEY: to_json("a.t"), "properties": {"a.t": {"type": "date"}}}),
            &rules,
        )
        .unwrap();
        for (source, is_taken) in [
            (r#"{"a":{"t":1},"new":1}"#, true),
            (r#"{"a.t":[1,2]}"#, false),
            (r#"{"a.t":null}"#, false),
            ("{}", false),
        ] {
            assert_eq!(
                mapping
                    .parse_document("1", source.as_bytes(), ParseMode::Strict)
                    .is_ok(),
                is_taken,
                "{source}"
            );
        }
        assert_eq!(
            mapping.merge(&mapping.to_json(), &rules),
            Ok(mapping.clone())
        );
        assert!(
            mapping
                .merge(&json!({KEY: {"enabled": false}}), &rules)
                .is_err()
        );
        assert!(
            Mapping::default()
                .merge(&json!({KEY: {"enabled": false}}), &rules)
                .is_err()
        );
    }
}
