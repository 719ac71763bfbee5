//! Typed access to one field of a request object, with the errors of OpenSearch's `ObjectParser`.

use super::query::{failed_at, unknown_field, wrong_kind};
use tandem_common::json::{Node, NodeValue};
use tandem_common::{Error, Result};
use tandem_mapping::field_types::number_of_query;

#[derive(Clone, Copy)]
pub(crate) struct ObjectField<'n> {
    /// The name of the object in errors.
    object: &'static str,
    pub(crate) key: &'n str,
    pub(crate) node: &'n Node<'n>,
}

impl<'n> ObjectField<'n> {
    /// Returns the fields of `node`, which must be an object.
    pub(crate) fn all(object: &'static str, node: &'n Node<'n>) -> Result<Vec<Self>> {
        if !node.is_object() {
            let ((line, column), kind) = (node.place, node.kind_name());
            let reason = format!("[{line}:{column}] [{object}] Expected START_OBJECT but was: {kind}");
            return Err(Error::XContentParse { reason, cause: None });
        }
        node.fields().map(|field| field.map(|(key, node)| ObjectField { object, key, node })).collect()
    }

    pub(crate) fn text(self) -> Result<&'n str> {
        self.node.as_str().ok_or_else(|| self.wrong_kind())
    }

    /// Reads an array of strings, or one string.
    pub(crate) fn texts(self) -> Result<Vec<String>> {
        if !self.node.is_array() {
            return Ok(vec![self.text()?.to_owned()]);
        }
        self.node.items().map(|item| Ok(ObjectField { node: item?, ..self }.text()?.to_owned())).collect()
    }

    pub(crate) fn number(self) -> Result<f64> {
        match &self.node.value {
            NodeValue::Number(text) => number_of_query(text).map_err(|cause| self.failed(cause)),
            NodeValue::Text(text) => number_of_query(text).map_err(|cause| self.failed(cause)),
            _ => Err(self.wrong_kind()),
        }
    }

    pub(crate) fn integer(self) -> Result<i32> {
        Ok(self.number()? as i32)
    }

    /// Reads an integer; `None` if it is negative.
    pub(crate) fn size(self) -> Result<Option<usize>> {
        Ok(usize::try_from(self.integer()?).ok())
    }

    pub(crate) fn flag(self) -> Result<bool> {
        match self.node.value {
            NodeValue::Bool(_) | NodeValue::Text(_) => self.node.flag().map_err(|cause| self.failed(cause)),
            _ => Err(self.wrong_kind()),
        }
    }

    /// Reads an object with `read`.
    pub(crate) fn object<T>(self, read: impl FnOnce(&Node<'_>) -> Result<T>) -> Result<T> {
        if self.node.is_object() { read(self.node).map_err(|cause| self.failed(cause)) } else { Err(self.wrong_kind()) }
    }

    pub(crate) fn failed(self, cause: Error) -> Error {
        failed_at(self.object, self.key, self.node.place, cause)
    }

    pub(crate) fn invalid(self, reason: impl Into<String>) -> Error {
        self.failed(Error::illegal_argument(reason.into()))
    }

    pub(crate) fn unknown(self) -> Error {
        unknown_field(self.object, self.key, self.node, &[])
    }

    pub(crate) fn wrong_kind(self) -> Error {
        wrong_kind(self.object, self.key, self.node)
    }
}
