//! Reads the fields of a request object by name, and rejects unknown ones.

use super::errors::{expect_object, failed_at, unknown_field, wrong_kind};
use crate::error::{Error, Result};
use crate::json::{Location, Node, NodeValue};
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// The tokens that a number may be written as.
const NUMBER: &[&str] = &["VALUE_NUMBER", "VALUE_STRING"];

/// A request object, such as the body of an aggregation. Reading a parameter marks it as known;
/// [`Params::finish`] rejects the rest.
pub struct Params<'n> {
    /// The name that the request gave it.
    pub name: &'n str,
    /// Its type, for error messages.
    pub kind: &'n str,
    /// The object.
    pub node: &'n Node<'n>,
    known: RefCell<Vec<&'static str>>,
    /// Where a streaming parser would have stopped at an error in an inner object. Enclosing errors
    /// report this location.
    reached: Rc<Cell<Option<Location>>>,
}

impl<'n> Params<'n> {
    /// Starts to read `node`.
    pub fn new(name: &'n str, kind: &'n str, node: &'n Node<'n>) -> Self {
        Params {
            name,
            kind,
            node,
            known: RefCell::default(),
            reached: Rc::default(),
        }
    }

    /// Returns the parameters of an inner object.
    ///
    /// # Errors
    /// `node` is not an object.
    pub fn inner<'i>(&'i self, kind: &'i str, node: &'i Node<'i>) -> Result<Params<'i>> {
        expect_object(kind, node).inspect_err(|_| self.reached.set(Some(node.location)))?;
        Ok(Params {
            name: self.name,
            kind,
            node,
            known: RefCell::default(),
            reached: Rc::clone(&self.reached),
        })
    }

    /// Returns the value of a parameter and marks it as known.
    pub fn get(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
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
    pub fn finish(self) -> Result<()> {
        self.check_known()
    }

    /// Like [`Params::finish`], but keeps `self` for further validation.
    ///
    /// # Errors
    /// An unknown parameter.
    pub fn check_known(&self) -> Result<()> {
        let Some((key, value)) = self.first_unknown()? else {
            return Ok(());
        };
        self.reached.set(Some(value.location));
        Err(unknown_field(self.kind, key, value, &self.known.borrow()))
    }

    /// Returns the first parameter that was never read.
    pub fn first_unknown(&self) -> Result<Option<(&'n str, &'n Node<'n>)>> {
        let known = self.known.borrow();
        self.node
            .fields()
            .find(|field| !field.as_ref().is_ok_and(|(key, _)| known.contains(key)))
            .transpose()
    }

    /// `[1:30] [terms] failed to parse field [size]`
    pub fn failed(&self, key: &str, value: &Node<'_>, cause: Error) -> Error {
        failed_at(
            self.kind,
            key,
            self.reached.get().unwrap_or(value.location),
            cause,
        )
    }

    /// Returns the error for parameters that parse but are invalid.
    pub fn not_built(&self, reason: impl Into<String>) -> Error {
        let cause = Some(Box::new(Error::illegal_argument(reason)));
        Error::XContentParse {
            reason: format!(
                "Failed to build [{}] after last required field arrived",
                self.kind
            ),
            cause,
        }
    }

    /// Like [`Params::failed`], for a value that parsed but is invalid.
    pub fn refused(&self, key: &'static str, cause: Error) -> Error {
        match self.get(key) {
            Ok(Some(value)) => {
                // A streaming parser would have stopped here.
                self.reached.set(Some(value.location));
                self.failed(key, value, cause)
            }
            _ => cause,
        }
    }

    /// Returns a value whose token is one of `kinds`.
    fn of_kind(&self, key: &'static str, kinds: &[&str]) -> Result<Option<&'n Node<'n>>> {
        match self.get(key)? {
            Some(value) if !kinds.contains(&value.kind_name()) => {
                Err(self.wrong_type_error(key, value))
            }
            value => Ok(value),
        }
    }

    fn read<T>(
        &self,
        key: &'static str,
        kinds: &[&str],
        read: impl FnOnce(&Node<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        self.of_kind(key, kinds)?
            .map(|value| read(value).map_err(|cause| self.failed(key, value, cause)))
            .transpose()
    }

    /// `[1:41] [terms] field doesn't support values of type: VALUE_NUMBER`
    fn wrong_type_error(&self, key: &str, value: &Node<'_>) -> Error {
        self.reached.set(Some(value.location));
        wrong_kind(self.kind, key, value)
    }

    /// Reads a string.
    pub fn text(&self, key: &'static str) -> Result<Option<String>> {
        self.read(key, &["VALUE_STRING"], text_of)
    }

    /// Like [`Params::text`], but treats `null` as absent.
    pub fn text_or_null(&self, key: &'static str) -> Result<Option<String>> {
        if self.get(key)?.is_some_and(Node::is_null) {
            Ok(None)
        } else {
            self.text(key)
        }
    }

    /// Reads the name of a constant, in lower case. Java clients write it in capitals.
    pub fn constant(&self, key: &'static str) -> Result<Option<String>> {
        Ok(self.text(key)?.map(|name| name.trim().to_lowercase()))
    }

    /// Reads a string or a number, as a string.
    pub fn text_or_number(&self, key: &'static str) -> Result<Option<String>> {
        self.read(key, NUMBER, text_of)
    }

    /// Reads a boolean.
    pub fn flag(&self, key: &'static str) -> Result<Option<bool>> {
        self.read(
            key,
            &["VALUE_BOOLEAN", "VALUE_NUMBER", "VALUE_STRING"],
            |value| value.flag(),
        )
    }

    /// Reads a number.
    pub fn double(&self, key: &'static str) -> Result<Option<f64>> {
        self.read(key, NUMBER, double_of)
    }

    /// Reads a 64-bit integer.
    pub fn long(&self, key: &'static str) -> Result<Option<i64>> {
        self.read(key, NUMBER, long_of)
    }

    /// Reads a 32-bit integer. A larger one is rejected.
    pub fn int(&self, key: &'static str) -> Result<Option<i32>> {
        self.read(key, NUMBER, |value| {
            let number = long_of(value)?;
            let reason = format!(
                "Numeric value ({number}) out of range of int ({} - {})",
                i32::MIN,
                i32::MAX
            );
            i32::try_from(number).map_err(|_| Error::InputCoercion { reason })
        })
    }

    /// Reads an array of numbers, or a single number.
    pub fn doubles(&self, key: &'static str) -> Result<Option<Vec<f64>>> {
        let Some(value) = self.get(key)? else {
            return Ok(None);
        };
        if value.is_object() || value.is_null() {
            return Err(self.wrong_type_error(key, value));
        }
        if !value.is_array() {
            return Ok(Some(vec![
                double_of(value).map_err(|cause| self.failed(key, value, cause))?,
            ]));
        }
        let items = value.items().map(|item| {
            item.and_then(|item| double_of(item).map_err(|cause| self.failed(key, item, cause)))
        });
        items.collect::<Result<_>>().map(Some)
    }

    /// Reads a string, number or boolean.
    pub fn value(&self, key: &'static str) -> Result<Option<Value>> {
        match self.get(key)? {
            Some(value) if value.is_null() => Err(self.failed(
                key,
                value,
                Error::illegal_argument(format!("[{key}] must not be null: [{}]", self.name)),
            )),
            Some(value) if value.is_array() || value.is_object() => {
                Err(self.wrong_type_error(key, value))
            }
            value => value.map(Node::to_value).transpose(),
        }
    }

    /// Like `value`, but treats `null` as absent.
    pub fn scalar_or_null(&self, key: &'static str) -> Result<Option<Value>> {
        if self.get(key)?.is_some_and(Node::is_null) {
            Ok(None)
        } else {
            self.value(key)
        }
    }

    /// Reads a string or an object, such as a script, with `read`. Errors have the location of the
    /// value's end.
    pub fn parsed<T>(
        &self,
        key: &'static str,
        read: impl FnOnce(&Node<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        let value = self.of_kind(key, &["VALUE_STRING", "START_OBJECT"])?;
        value
            .map(|value| read(value).map_err(|cause| failed_at(self.kind, key, value.close, cause)))
            .transpose()
    }

    /// Returns the error for those of `keys` that are absent.
    pub fn required(&self, keys: &[&str]) -> Error {
        let absent: Vec<&str> = keys
            .iter()
            .copied()
            .filter(|key| self.node.get(key).is_none())
            .collect();
        Error::illegal_argument(format!("Required [{}]", absent.join(", ")))
    }

    /// Reads an object.
    pub fn object(&self, key: &'static str) -> Result<Option<&'n Node<'n>>> {
        self.of_kind(key, &["START_OBJECT"])
    }

    /// Reads an array. A single value counts as an array of one.
    pub fn list(&self, key: &'static str) -> Result<Option<Vec<&'n Node<'n>>>> {
        match self.get(key)? {
            Some(value) if value.is_array() => value.items().collect::<Result<_>>().map(Some),
            value => Ok(value.map(|value| vec![value])),
        }
    }

    /// Returns the location of the closing brace, where missing parameters are reported.
    pub fn close(&self) -> Location {
        self.node.close
    }
}

/// Converts a scalar to a string.
pub fn text_of(node: &Node<'_>) -> Result<String> {
    Ok(match &node.value {
        NodeValue::Number(text) => (*text).to_owned(),
        NodeValue::Text(text) => text.to_string(),
        NodeValue::Bool(flag) => flag.to_string(),
        _ => node.to_value()?.to_string(),
    })
}

/// Parses a number.
pub fn double_of(node: &Node<'_>) -> Result<f64> {
    let text = text_of(node)?;
    text.parse()
        .map_err(|_| Error::NumberFormat { input: text })
}

/// Parses an integer, truncating any fraction.
pub fn long_of(node: &Node<'_>) -> Result<i64> {
    let text = text_of(node)?;
    if let Ok(number) = text.parse() {
        return Ok(number);
    }
    let number: f64 = text
        .parse()
        .map_err(|_| Error::NumberFormat { input: text })?;
    Ok(number.trunc() as i64)
}
