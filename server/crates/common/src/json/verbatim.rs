//! Serializes a tree to JSON, preserving the original text of every number.
//!
//! Code that rebuilds a document must use [`Node`], because `serde_json::Value` rounds numbers that
//! do not fit in 64 bits.

use super::Output;
use super::tree::{Node, NodeValue};
use crate::error::Error;
use bytes::Bytes;
use serde::ser::{Error as _, Serialize, Serializer};
use serde_json::value::RawValue;
use std::io::Write as _;

impl<'a> From<NodeValue<'a>> for Node<'a> {
    /// Creates a node that has no location in a text.
    fn from(value: NodeValue<'a>) -> Self {
        Node {
            value,
            start: 0,
            end: 0,
            location: (1, 1),
            close: (1, 1),
            key_location: (1, 1),
        }
    }
}

impl Node<'_> {
    /// Returns the same compact JSON as [`super::to_bytes`], without checking each number again.
    ///
    /// # Errors
    /// The tree contains a syntax error.
    pub fn to_bytes(&self) -> Result<Bytes, Error> {
        let mut output = Output::default();
        self.write_to(&mut output).map_err(Error::clone)?;
        Ok(output.0.into())
    }

    fn write_to(&self, output: &mut Output) -> Result<(), &Error> {
        match &self.value {
            NodeValue::Null => put(output, "null"),
            NodeValue::Bool(flag) => put(output, if *flag { "true" } else { "false" }),
            NodeValue::Number(text) => put(output, text),
            NodeValue::Text(text) => put_string(output, text),
            NodeValue::Array(items) => {
                put(output, "[");
                for (position, item) in items.iter().enumerate() {
                    if position > 0 {
                        put(output, ",");
                    }
                    item.write_to(output)?;
                }
                put(output, "]");
            }
            NodeValue::Object(fields) => {
                put(output, "{");
                for (position, (key, value)) in fields.iter().enumerate() {
                    if position > 0 {
                        put(output, ",");
                    }
                    put_string(output, key);
                    put(output, ":");
                    value.write_to(output)?;
                }
                put(output, "}");
            }
            NodeValue::Broken(error) => return Err(error.as_ref()),
        }
        Ok(())
    }
}

/// Whether a text has a character that a JSON string must escape.
pub fn needs_escapes(text: &str) -> bool {
    // Without an early exit, the loop is vectorized.
    text.bytes().fold(0, |found, byte| {
        found | u8::from(byte < b' ') | u8::from(byte == b'"') | u8::from(byte == b'\\')
    }) != 0
}

#[inline]
fn put(output: &mut Output, text: &str) {
    output
        .write_all(text.as_bytes())
        .expect("writing to memory does not fail");
}

fn put_string(output: &mut Output, text: &str) {
    if needs_escapes(text) {
        serde_json::to_writer(output, text).expect("writing to memory does not fail");
    } else {
        put(output, "\"");
        put(output, text);
        put(output, "\"");
    }
}

/// For `serde_json` only: no other format has raw values.
impl Serialize for Node<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.value {
            NodeValue::Null => serializer.serialize_unit(),
            NodeValue::Bool(flag) => serializer.serialize_bool(*flag),
            NodeValue::Number(text) => serialize_number(text, serializer),
            NodeValue::Text(text) => serializer.serialize_str(text),
            NodeValue::Array(items) => serializer.collect_seq(items),
            NodeValue::Object(fields) => {
                serializer.collect_map(fields.iter().map(|(key, value)| (key, value)))
            }
            NodeValue::Broken(error) => Err(S::Error::custom(error)),
        }
    }
}

fn serialize_number<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serde_json::from_str::<&RawValue>(text)
        .map_err(S::Error::custom)?
        .serialize(serializer)
}

#[cfg(test)]
mod tests {
    use crate::json::{DEPTH_MAX, parse_tree, to_bytes};

    #[test]
    fn a_tree_is_written_as_it_was_read() {
        let numbers = r#"{"a":[123456789012345678901234567890,1.10,1e2,-0,0.12345678901234567890123,1e999],"b":["\n",null,true]}"#;
        let deep = r#"{"a":"#.repeat(DEPTH_MAX) + "1" + &"}".repeat(DEPTH_MAX);
        for text in [
            numbers,
            &deep,
            r#"{"a\"b":["c\\d","é/",{},[],false,1234567,12345678,123456789]}"#,
        ] {
            assert_eq!(
                parse_tree(text.as_bytes()).unwrap().to_bytes().unwrap(),
                text
            );
            assert_eq!(
                to_bytes(&parse_tree(text.as_bytes()).unwrap()).unwrap(),
                text
            );
        }
    }
}
