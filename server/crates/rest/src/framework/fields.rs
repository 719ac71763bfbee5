//! The fields of a request body, for handlers that pass their values on as `Value`s.

use serde_json::Value;
use tandem_common::json::{self, Location, Node, NodeValue, ObjectField};
use tandem_common::{Error, Result};

/// An [`ObjectField`] that owns its part of the parsed body.
pub(crate) struct Field<'b> {
    parser: &'static str,
    pub(crate) name: String,
    pub(crate) value: Value,
    pub(crate) node: Node<'b>,
}

/// Returns the fields of the object in `body`, in order. `parser` is the parser name for error
/// messages.
pub(crate) fn of_object<'b>(body: &'b [u8], parser: &'static str) -> Result<Vec<Field<'b>>> {
    of_node(json::parse_tree(body)?, parser)
}

fn of_node<'b>(node: Node<'b>, parser: &'static str) -> Result<Vec<Field<'b>>> {
    json::expect_object(parser, &node)?;
    let NodeValue::Object(fields) = node.value else {
        return Ok(Vec::new());
    };
    fields
        .into_iter()
        .map(|(name, node)| {
            Ok(Field {
                parser,
                name: name.into_owned(),
                value: node.to_value()?,
                node,
            })
        })
        .collect()
}

impl<'b> Field<'b> {
    fn reader(&self) -> ObjectField<'_> {
        ObjectField {
            object: self.parser,
            key: &self.name,
            node: &self.node,
        }
    }

    /// Returns the fields of this value, which must be an object.
    pub(crate) fn inside(self, parser: &'static str) -> Result<Vec<Field<'b>>> {
        of_node(self.node, parser)
    }

    /// The error for a value that is invalid at `location`.
    pub(crate) fn failed(&self, location: Location, cause: Error) -> Error {
        json::failed_exactly_at(self.parser, &self.name, location, cause)
    }

    pub(crate) fn unknown(&self) -> Error {
        self.reader().unknown()
    }

    pub(crate) fn wrong_kind(&self) -> Error {
        self.reader().wrong_kind()
    }

    pub(crate) fn text(&self) -> Result<String> {
        self.value
            .as_str()
            .map(str::to_owned)
            .ok_or_else(|| self.wrong_kind())
    }

    pub(crate) fn bool(&self) -> Result<bool> {
        self.reader().flag()
    }
}
