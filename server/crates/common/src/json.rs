//! Parses client JSON with OpenSearch's limits and error messages. No input can overflow the
//! parser's stack.

mod comments;
mod output;
mod reader;
mod request;
mod tree;
mod verbatim;

pub use comments::without_comments;
pub use output::Output;
pub use reader::parse_with_breaks;
pub use reader::{parse as parse_tree, parse_partial};
pub use request::*;
pub use tree::{
    Fields, Location, Node, NodeValue, is_whole, java_double, java_parse_double, line_column,
    location, location_text,
};
pub use verbatim::needs_escapes;

use crate::error::{Error, Result};
use bytes::Bytes;
use serde::Serialize;
use serde_json::Value;

/// The maximum nesting depth of a document or request body.
pub const DEPTH_MAX: usize = 1_000;

/// Parses `bytes` into a value.
///
/// # Errors
/// Jackson's errors for invalid syntax, a duplicate key, or more than [`DEPTH_MAX`] levels.
pub fn parse(bytes: &[u8]) -> Result<Value> {
    parse_tree(bytes)?.to_value()
}

/// Returns Jackson's error for an excessive nesting `depth`.
pub fn too_deep(depth: usize) -> Error {
    let source = "`StreamReadConstraints.getMaxNestingDepth()`";
    Error::StreamConstraints {
        reason: format!(
            "Document nesting depth ({depth}) exceeds the maximum allowed ({DEPTH_MAX}, from {source})"
        ),
    }
}

/// Serializes a value to JSON.
///
/// # Errors
/// The value has no JSON representation, such as a map with non-string keys.
pub fn to_bytes<T: Serialize + ?Sized>(value: &T) -> Result<Bytes> {
    let mut output = Output::default();
    serde_json::to_writer(&mut output, value)
        .map_err(|error| Error::internal(error.to_string()))?;
    Ok(output.0.into())
}

/// Returns OpenSearch's name for the first token of a value.
pub fn token_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "VALUE_NULL",
        Value::Bool(_) => "VALUE_BOOLEAN",
        Value::Number(_) => "VALUE_NUMBER",
        Value::String(_) => "VALUE_STRING",
        Value::Array(_) => "START_ARRAY",
        Value::Object(_) => "START_OBJECT",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nested(levels: usize) -> String {
        "{\"a\":".repeat(levels) + "1" + &"}".repeat(levels)
    }

    #[test]
    fn ten_thousand_levels_are_refused() {
        for text in [
            "[".repeat(10_000) + &"]".repeat(10_000),
            nested(10_000),
            nested(1_001),
        ] {
            assert!(matches!(
                parse(text.as_bytes()),
                Err(Error::StreamConstraints { .. })
            ));
        }
    }

    #[test]
    fn a_thousand_levels_fit_a_small_stack_to_read_to_write_and_to_drop() {
        let run = || {
            for text in [
                nested(DEPTH_MAX),
                "[".repeat(DEPTH_MAX) + &"]".repeat(DEPTH_MAX),
            ] {
                let value = parse(text.as_bytes()).unwrap();
                assert_eq!(value.to_string(), text);
                drop(value.clone());
            }
        };
        std::thread::Builder::new()
            .stack_size(2 * 1024 * 1024)
            .spawn(run)
            .unwrap()
            .join()
            .unwrap();
    }

    #[test]
    fn values_match_those_of_serde() {
        for text in [
            "{}",
            "[]",
            " 5 ",
            "-0.5e3",
            "18446744073709551615",
            r#"{"a":[1,{"b":[]},"x\n",null,true],"c":{},"d":[[],[2.5]]}"#,
        ] {
            assert_eq!(
                parse(text.as_bytes()).unwrap(),
                serde_json::from_str::<Value>(text).unwrap(),
                "{text}"
            );
        }
        assert_eq!(parse(b"1e999").unwrap(), "1e999");
    }
}
