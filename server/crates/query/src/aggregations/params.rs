//! Parses the parameters of an aggregation and rejects unknown ones.

use crate::query::{failed_at, unknown_field, wrong_kind};
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use tandem_common::json::{Location, Node, NodeValue};
use tandem_common::{Error, Result};
use tandem_script::Script;

/// The JSON body of an aggregation. Reading a parameter marks it as known; [`Params::finish`] rejects the rest.
pub(super) struct Params<'n> {
    /// The aggregation's name in the request.
    pub(super) name: &'n str,
    /// The aggregation's type, for error messages.
    pub(super) kind: &'n str,
    pub(super) node: &'n Node<'n>,
    known: RefCell<Vec<&'static str>>,
    /// Where a streaming parser would have stopped at an error in an inner object. Enclosing errors report this location.
    reached: Rc<Cell<Option<Location>>>,
}

impl<'n> Params<'n> {
    pub(super) fn new(name: &'n str, kind: &'n str, node: &'n Node<'n>) -> Self {
        Params { name, kind, node, known: RefCell::default(), reached: Rc::default() }
    }

    /// Returns the parameters of an inner object.
    ///
    /// # Errors
    /// `node` is not an object.
    pub(super) fn inner<'i>(&'i self, kind: &'i str, node: &'i Node<'i>) -> Result<Params<'i>> {
        if !node.is_object() {
            let (line, column) = node.place;
            self.reached.set(Some(node.place));
            let reason = format!("[{line}:{column}] [{kind}] Expected START_OBJECT but was: {}", node.kind_name());
            return Err(Error::XContentParse { reason, cause: None });
        }
        Ok(Params { name: self.name, kind, node, known: RefCell::default(), reached: Rc::clone(&self.reached) })
    }

    /// Returns the value of a parameter and marks it as known.
    pub(super) fn get(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        self.known.borrow_mut().push(key);
        for field in self.node.fields() {
            let (found, value) = field?;
            if found == key {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// Rejects the first parameter, in request order, that was never read.
    ///
    /// # Errors
    /// `[1:30] [terms] unknown field [x]`
    pub(super) fn finish(self) -> Result<()> {
        self.check_known()
    }

    /// Like [`Params::finish`], but keeps `self` for further validation.
    ///
    /// # Errors
    /// An unknown parameter.
    pub(super) fn check_known(&self) -> Result<()> {
        let Some((key, value)) = self.first_unknown()? else { return Ok(()) };
        self.reached.set(Some(value.place));
        Err(unknown_field(self.kind, key, value, &self.known.borrow()))
    }

    /// Returns the first parameter that was never read.
    pub(super) fn first_unknown(&self) -> Result<Option<(&'n str, &'n Node<'n>)>> {
        let known = self.known.borrow();
        self.node.fields().find(|field| !field.as_ref().is_ok_and(|(key, _)| known.contains(key))).transpose()
    }

    /// `[1:30] [terms] failed to parse field [size]`
    pub(super) fn failed(&self, key: &str, value: &Node<'_>, cause: Error) -> Error {
        failed_at(self.kind, key, self.reached.get().unwrap_or(value.place), cause)
    }

    /// Returns the error for parameters that parse but are invalid.
    pub(super) fn not_built(&self, reason: impl Into<String>) -> Error {
        let cause = Some(Box::new(Error::illegal_argument(reason)));
        Error::XContentParse { reason: format!("Failed to build [{}] after last required field arrived", self.kind), cause }
    }

    /// Like [`Params::failed`], for a value that parsed but is invalid.
    pub(super) fn refused(&self, key: &'static str, cause: Error) -> Error {
        match self.get(key) {
            Ok(Some(value)) => {
                // A streaming parser would have stopped here.
                self.reached.set(Some(value.place));
                self.failed(key, value, cause)
            }
            _ => cause,
        }
    }

    /// Reads a scalar. Rejects `null`, objects and arrays.
    fn scalar(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        match self.get(key)? {
            Some(value) if value.is_object() || value.is_array() || value.is_null() => Err(self.wrong_type_error(key, value)),
            value => Ok(value),
        }
    }

    /// `[1:41] [terms] field doesn't support values of type: VALUE_NUMBER`
    fn wrong_type_error(&self, key: &str, value: &Node<'_>) -> Error {
        self.reached.set(Some(value.place));
        wrong_kind(self.kind, key, value)
    }

    pub(super) fn text(&self, key: &'static str) -> Result<Option<String>> {
        match self.scalar(key)? {
            Some(value) if !matches!(value.value, NodeValue::Text(_)) => Err(self.wrong_type_error(key, value)),
            value => value.map(text_of).transpose(),
        }
    }

    /// Reads a string or a number, as a string.
    pub(super) fn text_or_number(&self, key: &'static str) -> Result<Option<String>> {
        match self.scalar(key)? {
            Some(value) if matches!(value.value, NodeValue::Bool(_)) => Err(self.wrong_type_error(key, value)),
            value => value.map(text_of).transpose(),
        }
    }

    fn number_node(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        match self.scalar(key)? {
            Some(value) if matches!(value.value, NodeValue::Bool(_)) => Err(self.wrong_type_error(key, value)),
            value => Ok(value),
        }
    }

    pub(super) fn flag(&self, key: &'static str) -> Result<Option<bool>> {
        let flag = |value: &Node<'_>| value.flag().map_err(|cause| self.failed(key, value, cause));
        self.scalar(key)?.map(flag).transpose()
    }

    pub(super) fn double(&self, key: &'static str) -> Result<Option<f64>> {
        let read = |value: &Node<'_>| double_of(value).map_err(|cause| self.failed(key, value, cause));
        self.number_node(key)?.map(read).transpose()
    }

    pub(super) fn long(&self, key: &'static str) -> Result<Option<i64>> {
        let read = |value: &Node<'_>| long_of(value).map_err(|cause| self.failed(key, value, cause));
        self.number_node(key)?.map(read).transpose()
    }

    /// Reads a 32-bit integer.
    pub(super) fn int(&self, key: &'static str) -> Result<Option<i32>> {
        let read = |value: &Node<'_>| {
            let number = long_of(value).map_err(|cause| self.failed(key, value, cause))?;
            let reason = format!("Numeric value ({number}) out of range of int ({} - {})", i32::MIN, i32::MAX);
            i32::try_from(number).map_err(|_| self.failed(key, value, Error::InputCoercion { reason }))
        };
        self.number_node(key)?.map(read).transpose()
    }

    /// Reads an array of numbers, or a single number.
    pub(super) fn doubles(&self, key: &'static str) -> Result<Option<Vec<f64>>> {
        let Some(value) = self.get(key)? else { return Ok(None) };
        if value.is_object() || value.is_null() {
            return Err(self.wrong_type_error(key, value));
        }
        if !value.is_array() {
            return Ok(Some(vec![double_of(value).map_err(|cause| self.failed(key, value, cause))?]));
        }
        let items = value.items().map(|item| item.and_then(|item| double_of(item).map_err(|cause| self.failed(key, item, cause))));
        items.collect::<Result<_>>().map(Some)
    }

    /// Reads a string, number or boolean.
    pub(super) fn value(&self, key: &'static str) -> Result<Option<Value>> {
        match self.get(key)? {
            Some(value) if value.is_null() => {
                Err(self.failed(key, value, Error::illegal_argument(format!("[{key}] must not be null: [{}]", self.name))))
            }
            Some(value) if value.is_array() || value.is_object() => Err(self.wrong_type_error(key, value)),
            value => value.map(Node::to_value).transpose(),
        }
    }

    /// Like `value`, but treats `null` as absent.
    pub(super) fn scalar_or_null(&self, key: &'static str) -> Result<Option<Value>> {
        if self.get(key)?.is_some_and(Node::is_null) { Ok(None) } else { self.value(key) }
    }

    /// Reads a script.
    pub(super) fn script(&self, key: &'static str) -> Result<Option<Script>> {
        match self.get(key)? {
            Some(value) if !value.is_object() && value.as_str().is_none() => Err(self.wrong_type_error(key, value)),
            value => value.map(|value| Script::parse(value).map_err(|cause| failed_at(self.kind, key, value.close, cause))).transpose(),
        }
    }

    /// Returns the error for those of `keys` that are absent.
    pub(super) fn required(&self, keys: &[&str]) -> Error {
        let absent: Vec<&str> = keys.iter().copied().filter(|key| self.node.get(key).is_none()).collect();
        Error::illegal_argument(format!("Required [{}]", absent.join(", ")))
    }

    /// Reads an object.
    pub(super) fn object(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        match self.get(key)? {
            Some(value) if !value.is_object() => Err(self.wrong_type_error(key, value)),
            value => Ok(value),
        }
    }

    /// Reads an array. A single value counts as an array of one.
    pub(super) fn list(&self, key: &'static str) -> Result<Option<Vec<&'n Node<'n>>>> {
        match self.get(key)? {
            Some(value) if value.is_array() => value.items().collect::<Result<_>>().map(Some),
            value => Ok(value.map(|value| vec![value])),
        }
    }

    /// Returns the location of the closing brace, where missing parameters are reported.
    pub(super) fn close(&self) -> Location {
        self.node.close
    }
}

/// Converts a scalar to a string.
pub(super) fn text_of(node: &Node<'_>) -> Result<String> {
    Ok(match &node.value {
        NodeValue::Number(text) => (*text).to_owned(),
        NodeValue::Text(text) => text.to_string(),
        NodeValue::Bool(flag) => flag.to_string(),
        _ => node.to_value()?.to_string(),
    })
}

pub(super) fn double_of(node: &Node<'_>) -> Result<f64> {
    let text = text_of(node)?;
    text.parse().map_err(|_| Error::NumberFormat { input: text })
}

/// Parses an integer, truncating any fraction.
pub(super) fn long_of(node: &Node<'_>) -> Result<i64> {
    let text = text_of(node)?;
    if let Ok(number) = text.parse() {
        return Ok(number);
    }
    let number: f64 = text.parse().map_err(|_| Error::NumberFormat { input: text })?;
    Ok(number.trunc() as i64)
}
