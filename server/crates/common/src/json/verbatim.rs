//! Serializes a tree to JSON, preserving the original text of every number.
//!
//! Code that rebuilds a document must use [`Node`], because `serde_json::Value` rounds numbers that do not fit in 64 bits.

use super::tree::{Node, NodeValue};
use serde::ser::{Error as _, Serialize, Serializer};
use serde_json::value::RawValue;

impl<'a> From<NodeValue<'a>> for Node<'a> {
    /// Creates a node that has no location in a text.
    fn from(value: NodeValue<'a>) -> Self {
        Node { value, start: 0, end: 0, location: (1, 1), close: (1, 1), key_location: (1, 1) }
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
            NodeValue::Object(fields) => serializer.collect_map(fields.iter().map(|(key, value)| (key, value))),
            NodeValue::Broken(error) => Err(S::Error::custom(error)),
        }
    }
}

fn serialize_number<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serde_json::from_str::<&RawValue>(text).map_err(S::Error::custom)?.serialize(serializer)
}

#[cfg(test)]
mod tests {
    use crate::json::{DEPTH_MAX, parse_tree, to_bytes};

    #[test]
    fn a_tree_is_written_as_it_was_read() {
        let numbers = r#"{"a":[123456789012345678901234567890,1.10,1e2,-0,0.12345678901234567890123,1e999],"b":["\n",null,true]}"#;
        let deep = r#"{"a":"#.repeat(DEPTH_MAX) + "1" + &"}".repeat(DEPTH_MAX);
        for text in [numbers, &deep] {
            assert_eq!(to_bytes(&parse_tree(text.as_bytes()).unwrap()).unwrap(), text);
        }
    }
}
