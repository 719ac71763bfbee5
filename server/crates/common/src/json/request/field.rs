//! Typed access to one field of a request object, with the errors of OpenSearch's `ObjectParser`.

use super::errors::{expect_object, failed_at, unknown_field, wrong_kind};
use crate::error::{Error, Result};
use crate::json::{Node, NodeValue, java_parse_double};

/// One field of a request object.
#[derive(Clone, Copy)]
pub struct ObjectField<'n> {
    /// The name of the object in errors.
    pub object: &'n str,
    /// The name of the field.
    pub key: &'n str,
    /// Its value.
    pub node: &'n Node<'n>,
}

impl<'n> ObjectField<'n> {
    /// Returns the fields of `node`, which must be an object.
    pub fn all(object: &'n str, node: &'n Node<'n>) -> Result<Vec<Self>> {
        expect_object(object, node)?;
        node.fields()
            .map(|field| field.map(|(key, node)| ObjectField { object, key, node }))
            .collect()
    }

    /// Reads a string.
    pub fn text(self) -> Result<&'n str> {
        self.node.as_str().ok_or_else(|| self.wrong_kind())
    }

    /// Reads an array of strings, or one string.
    pub fn texts(self) -> Result<Vec<String>> {
        if !self.node.is_array() {
            return Ok(vec![self.text()?.to_owned()]);
        }
        self.node
            .items()
            .map(|item| {
                Ok(ObjectField {
                    node: item?,
                    ..self
                }
                .text()?
                .to_owned())
            })
            .collect()
    }

    /// Reads a number, which may be written as a string.
    pub fn number(self) -> Result<f64> {
        let text = if let NodeValue::Number(text) = self.node.value {
            text
        } else {
            self.text()?
        };
        java_parse_double(text).ok_or_else(|| {
            self.failed(Error::NumberFormat {
                input: text.to_owned(),
            })
        })
    }

    /// Reads an integer. One beyond 32 bits is clamped.
    pub fn integer(self) -> Result<i32> {
        Ok(self.number()? as i32)
    }

    /// Reads an integer; `None` if it is negative.
    pub fn size(self) -> Result<Option<usize>> {
        Ok(usize::try_from(self.integer()?).ok())
    }

    /// Reads a boolean, which may be written as a string.
    pub fn flag(self) -> Result<bool> {
        match self.node.value {
            NodeValue::Bool(_) | NodeValue::Text(_) => {
                self.node.flag().map_err(|cause| self.failed(cause))
            }
            _ => Err(self.wrong_kind()),
        }
    }

    /// Reads an object with `read`.
    pub fn object<T>(self, read: impl FnOnce(&Node<'_>) -> Result<T>) -> Result<T> {
        if self.node.is_object() {
            read(self.node).map_err(|cause| self.failed(cause))
        } else {
            Err(self.wrong_kind())
        }
    }

    /// Returns the error for a value that could not be read.
    pub fn failed(self, cause: Error) -> Error {
        failed_at(self.object, self.key, self.node.location, cause)
    }

    /// Returns the error for a value that is not allowed.
    pub fn invalid(self, reason: impl Into<String>) -> Error {
        self.failed(Error::illegal_argument(reason.into()))
    }

    /// Returns the error for a field that the parser does not know.
    pub fn unknown(self) -> Error {
        unknown_field(self.object, self.key, self.node, &[])
    }

    /// Returns the error for a value of the wrong type.
    pub fn wrong_kind(self) -> Error {
        wrong_kind(self.object, self.key, self.node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::parse_tree;

    #[test]
    fn errors_have_the_line_and_column_of_their_field() {
        let body = parse_tree(b" {\"a\": 5,\n  \"b\":{\"c\":[1]}, \"d\" : \"x\"}").unwrap();
        let fields = ObjectField::all("P", &body).unwrap();
        assert_eq!(
            fields[0].unknown().to_string(),
            "[1:3] [P] unknown field [a]"
        );
        assert_eq!(
            fields[0].text().unwrap_err().to_string(),
            "[1:8] [P] a doesn't support values of type: VALUE_NUMBER"
        );
        assert_eq!(
            fields[2].flag().unwrap_err().to_string(),
            "[2:24] [P] failed to parse field [d]"
        );
        assert_eq!(
            ObjectField::all("Q", fields[1].node).unwrap()[0]
                .unknown()
                .to_string(),
            "[2:8] [Q] unknown field [c]"
        );
        let refusal = ObjectField::all("Q", fields[0].node).err().unwrap();
        assert_eq!(
            refusal.to_string(),
            "[1:8] [Q] Expected START_OBJECT but was: VALUE_NUMBER"
        );
    }
}
