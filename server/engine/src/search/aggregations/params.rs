//! Reads the parameters of an aggregation, and refuses those that it does not have.

use crate::search::query::{failed_at, unknown_field, wrong_kind};
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use tandem_common::json::{Location, Node, NodeValue};
use tandem_common::{Error, Result};

/// The body of an aggregation. Whatever is read of it is known; [`Params::finish`] refuses the rest.
pub(super) struct Params<'n> {
    /// What the request calls the aggregation.
    pub(super) name: &'n str,
    /// The aggregation as errors call it.
    pub(super) kind: &'n str,
    pub(super) node: &'n Node<'n>,
    known: RefCell<Vec<&'static str>>,
    /// How far a parser would have come that reads from the beginning to the end, where something inside was wrong.
    reached: Rc<Cell<Option<Location>>>,
}

impl<'n> Params<'n> {
    pub(super) fn new(name: &'n str, kind: &'n str, node: &'n Node<'n>) -> Self {
        Params { name, kind, node, known: RefCell::default(), reached: Rc::default() }
    }

    /// The parameters of an object that stands in these.
    ///
    /// # Errors
    /// Anything but an object.
    pub(super) fn inner<'i>(&'i self, kind: &'i str, node: &'i Node<'i>) -> Result<Params<'i>> {
        if !node.is_object() {
            let (line, column) = node.place;
            self.reached.set(Some(node.place));
            let reason = format!("[{line}:{column}] [{kind}] Expected START_OBJECT but was: {}", node.kind_name());
            return Err(Error::XContentParse { reason, cause: None });
        }
        Ok(Params { name: self.name, kind, node, known: RefCell::default(), reached: Rc::clone(&self.reached) })
    }

    /// The value of a parameter.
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

    /// Refuses what was not read, in the order of the text.
    ///
    /// # Errors
    /// `[1:30] [terms] unknown field [x]`
    pub(super) fn finish(self) -> Result<()> {
        self.check_known()
    }

    /// As [`Params::finish`], where parameters are still to be judged.
    ///
    /// # Errors
    /// The same.
    pub(super) fn check_known(&self) -> Result<()> {
        let known = self.known.borrow();
        for field in self.node.fields() {
            let (key, value) = field?;
            if !known.contains(&key) {
                self.reached.set(Some(value.place));
                return Err(unknown_field(self.kind, key, value, &known));
            }
        }
        Ok(())
    }

    /// `[1:30] [terms] failed to parse field [size]`
    pub(super) fn failed(&self, key: &str, value: &Node<'_>, cause: Error) -> Error {
        failed_at(self.kind, key, self.reached.get().unwrap_or(value.place), cause)
    }

    /// Refuses parameters that can be read and make no sense.
    pub(super) fn not_built(&self, reason: impl Into<String>) -> Error {
        let cause = Some(Box::new(Error::illegal_argument(reason)));
        Error::XContentParse { reason: format!("Failed to build [{}] after last required field arrived", self.kind), cause }
    }

    /// As [`Params::failed`], for a value that was read and cannot be used.
    pub(super) fn refused(&self, key: &'static str, cause: Error) -> Error {
        match self.get(key) {
            Ok(Some(value)) => {
                // A parser would have stopped here.
                self.reached.set(Some(value.place));
                self.failed(key, value, cause)
            }
            _ => cause,
        }
    }

    /// A value that is neither `null`, an object nor a list.
    fn scalar(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        match self.get(key)? {
            Some(value) if value.is_object() || value.is_array() || value.is_null() => Err(self.wrong(key, value)),
            value => Ok(value),
        }
    }

    /// `[1:41] [terms] field doesn't support values of type: VALUE_NUMBER`
    fn wrong(&self, key: &str, value: &Node<'_>) -> Error {
        self.reached.set(Some(value.place));
        wrong_kind(self.kind, key, value)
    }

    pub(super) fn text(&self, key: &'static str) -> Result<Option<String>> {
        match self.scalar(key)? {
            Some(value) if !matches!(value.value, NodeValue::Text(_)) => Err(self.wrong(key, value)),
            value => value.map(text_of).transpose(),
        }
    }

    /// A text, or a number as one.
    pub(super) fn text_or_number(&self, key: &'static str) -> Result<Option<String>> {
        match self.scalar(key)? {
            Some(value) if matches!(value.value, NodeValue::Bool(_)) => Err(self.wrong(key, value)),
            value => value.map(text_of).transpose(),
        }
    }

    fn number_node(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        match self.scalar(key)? {
            Some(value) if matches!(value.value, NodeValue::Bool(_)) => Err(self.wrong(key, value)),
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

    /// A whole number of 32 bits.
    pub(super) fn int(&self, key: &'static str) -> Result<Option<i32>> {
        let read = |value: &Node<'_>| {
            let number = long_of(value).map_err(|cause| self.failed(key, value, cause))?;
            let reason = format!("Numeric value ({number}) out of range of int ({} - {})", i32::MIN, i32::MAX);
            i32::try_from(number).map_err(|_| self.failed(key, value, Error::InputCoercion { reason }))
        };
        self.number_node(key)?.map(read).transpose()
    }

    /// A list of numbers.
    pub(super) fn doubles(&self, key: &'static str) -> Result<Option<Vec<f64>>> {
        let Some(value) = self.get(key)? else { return Ok(None) };
        if value.is_object() || value.is_null() {
            return Err(self.wrong(key, value));
        }
        if !value.is_array() {
            return Ok(Some(vec![double_of(value).map_err(|cause| self.failed(key, value, cause))?]));
        }
        let items = value.items().map(|item| item.and_then(|item| double_of(item).map_err(|cause| self.failed(key, item, cause))));
        items.collect::<Result<_>>().map(Some)
    }

    /// A text, a number or a boolean.
    pub(super) fn value(&self, key: &'static str) -> Result<Option<Value>> {
        match self.get(key)? {
            Some(value) if value.is_null() => {
                Err(self.failed(key, value, Error::illegal_argument(format!("[{key}] must not be null: [{}]", self.name))))
            }
            Some(value) if value.is_array() || value.is_object() => Err(self.wrong(key, value)),
            value => value.map(Node::to_value).transpose(),
        }
    }

    /// The same, and `null` for none.
    pub(super) fn scalar_or_null(&self, key: &'static str) -> Result<Option<Value>> {
        if self.get(key)?.is_some_and(Node::is_null) { Ok(None) } else { self.value(key) }
    }

    /// A value that is an object.
    pub(super) fn object(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        match self.get(key)? {
            Some(value) if !value.is_object() => Err(self.wrong(key, value)),
            value => Ok(value),
        }
    }

    /// An array, or one value in place of it.
    pub(super) fn list(&self, key: &'static str) -> Result<Option<Vec<&'n Node<'n>>>> {
        match self.get(key)? {
            Some(value) if value.is_array() => value.items().collect::<Result<_>>().map(Some),
            value => Ok(value.map(|value| vec![value])),
        }
    }

    /// Where the body closes, which is where what it lacks is noticed.
    pub(super) fn close(&self) -> Location {
        self.node.close
    }
}

/// A scalar as text.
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

/// A whole number, which may also be written with a point.
pub(super) fn long_of(node: &Node<'_>) -> Result<i64> {
    let text = text_of(node)?;
    if let Ok(number) = text.parse() {
        return Ok(number);
    }
    let number: f64 = text.parse().map_err(|_| Error::NumberFormat { input: text })?;
    Ok(number.trunc() as i64)
}
