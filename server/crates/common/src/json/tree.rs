//! A JSON tree that keeps the location of each value and the original text of each number.
//!
//! serde's `Value` loses both, and responses depend on them: errors give line and column, a keyword
//! keeps `1.0` as sent, and duplicate keys are rejected.

use crate::budget;
use crate::error::{Error, Result};
use serde_json::{Map, Number, Value};
use std::borrow::Cow;
use std::fmt::Write as _;

/// Line and column, from 1; columns count bytes.
pub type Location = (u32, u32);

/// The fields of an object, in source order.
pub type Fields<'a> = Vec<(Cow<'a, str>, Node<'a>)>;

/// A JSON value with its source location.
#[derive(Clone, Debug, PartialEq)]
pub struct Node<'a> {
    /// The value.
    pub value: NodeValue<'a>,
    /// The start byte offset.
    pub start: usize,
    /// The exclusive end byte offset. For objects and arrays, the offset after the opening bracket.
    pub end: usize,
    /// The line and column of the first byte.
    pub location: Location,
    /// The location of the closing bracket. For scalars, the same as `location`.
    pub close: Location,
    /// The location of the key, if this is the value of a field.
    pub key_location: Location,
}

/// The kinds of JSON value.
#[derive(Clone, Debug, PartialEq)]
pub enum NodeValue<'a> {
    /// `null`
    Null,
    /// `true`, `false`
    Bool(bool),
    /// A number as it was written.
    Number(&'a str),
    /// A string, unquoted and unescaped.
    Text(Cow<'a, str>),
    /// `[…]`
    Array(Vec<Node<'a>>),
    /// `{…}`, in source order.
    Object(Fields<'a>),
    /// A syntax error. Always the last node that [`super::parse_partial`] produces.
    Broken(Box<Error>),
}

impl Node<'_> {
    /// Jackson's name of the token.
    pub fn token_name(&self) -> &'static str {
        match &self.value {
            NodeValue::Null => "VALUE_NULL",
            NodeValue::Bool(true) => "VALUE_TRUE",
            NodeValue::Bool(false) => "VALUE_FALSE",
            NodeValue::Number(text) if is_whole(text) => "VALUE_NUMBER_INT",
            NodeValue::Number(_) => "VALUE_NUMBER_FLOAT",
            NodeValue::Text(_) => "VALUE_STRING",
            NodeValue::Array(_) => "START_ARRAY",
            NodeValue::Object(_) => "START_OBJECT",
            NodeValue::Broken(_) => "null",
        }
    }

    /// Returns the token name used by OpenSearch's request parsers, which have one boolean and one
    /// number token.
    pub fn kind_name(&self) -> &'static str {
        match &self.value {
            NodeValue::Bool(_) => "VALUE_BOOLEAN",
            NodeValue::Number(_) => "VALUE_NUMBER",
            _ => self.token_name(),
        }
    }

    /// Whether the value is an object.
    pub fn is_object(&self) -> bool {
        matches!(self.value, NodeValue::Object(_))
    }

    /// Whether the value is an array.
    pub fn is_array(&self) -> bool {
        matches!(self.value, NodeValue::Array(_))
    }

    /// Whether the node is `null` or a syntax error.
    pub fn is_absent(&self) -> bool {
        matches!(self.value, NodeValue::Null | NodeValue::Broken(_))
    }

    /// Whether the value is `null`.
    pub fn is_null(&self) -> bool {
        self.value == NodeValue::Null
    }

    /// Returns the value if it is a string.
    pub fn as_str(&self) -> Option<&str> {
        match &self.value {
            NodeValue::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Iterates over an object's fields, yielding `Err` at a syntax error. Empty for other values.
    pub fn fields(&self) -> impl Iterator<Item = Result<(&str, &Node<'_>)>> {
        let fields: &[_] = if let NodeValue::Object(fields) = &self.value {
            fields
        } else {
            &[]
        };
        fields
            .iter()
            .inspect(|_| budget::tick())
            .map(|(key, node)| node.unbroken().map(|node| (&**key, node)))
    }

    /// The value of an object's field.
    pub fn get(&self, key: &str) -> Option<&Self> {
        let NodeValue::Object(fields) = &self.value else {
            return None;
        };
        fields
            .iter()
            .find(|(name, _)| name == key)
            .map(|(_, value)| value)
    }

    /// Iterates over an array's items, yielding `Err` at a syntax error. Empty for other values.
    pub fn items(&self) -> impl Iterator<Item = Result<&Node<'_>>> {
        let items: &[_] = if let NodeValue::Array(items) = &self.value {
            items
        } else {
            &[]
        };
        items.iter().inspect(|_| budget::tick()).map(Node::unbroken)
    }

    /// Returns the node, or its syntax error if it is `Broken`.
    pub(super) fn unbroken(&self) -> Result<&Self> {
        if let NodeValue::Broken(error) = &self.value {
            Err((**error).clone())
        } else {
            Ok(self)
        }
    }

    /// Returns the value as a boolean. Also accepts the strings `"true"` and `"false"`.
    ///
    /// # Errors
    /// Any other value. Non-strings get Jackson's message.
    pub fn flag(&self) -> Result<bool> {
        match &self.value {
            NodeValue::Bool(flag) => Ok(*flag),
            NodeValue::Text(text) => match text.as_ref() {
                "true" => Ok(true),
                "false" => Ok(false),
                text => Err(Error::illegal_argument(format!(
                    "Failed to parse value [{text}] as only [true] or [false] are allowed."
                ))),
            },
            _ => {
                let token = self.token_name();
                let (line, column) = self.after();
                let location = location_text(line, column);
                Err(Error::JsonParse {
                    reason: format!("Current token ({token}) not of boolean type\n at {location}"),
                })
            }
        }
    }

    /// Returns the location after the value. For objects and arrays, the location after the opening
    /// bracket.
    pub fn after(&self) -> Location {
        let length = u32::try_from(self.end.saturating_sub(self.start)).unwrap_or(u32::MAX);
        (self.location.0, self.location.1.saturating_add(length))
    }

    /// Converts to a serde `Value`, dropping the locations.
    ///
    /// # Errors
    /// The tree contains a syntax error.
    pub fn to_value(&self) -> Result<Value> {
        // An explicit stack avoids recursion, as in the parser.
        let mut open: Vec<Building<'_, '_>> = Vec::new();
        let mut node = self;
        loop {
            budget::tick();
            let mut value = match &node.unbroken()?.value {
                NodeValue::Null | NodeValue::Broken(_) => Value::Null,
                NodeValue::Bool(flag) => Value::Bool(*flag),
                NodeValue::Number(text) => number_value(text),
                NodeValue::Text(text) => Value::String(text.to_string()),
                NodeValue::Array(items) => match items.split_first() {
                    None => Value::Array(Vec::new()),
                    Some((first, rest)) => {
                        open.push(Building::Array(Vec::with_capacity(items.len()), rest));
                        node = first;
                        continue;
                    }
                },
                NodeValue::Object(fields) => match fields.split_first() {
                    None => Value::Object(Map::new()),
                    Some(((key, first), rest)) => {
                        open.push(Building::Object(
                            Map::with_capacity(fields.len()),
                            key,
                            rest,
                        ));
                        node = first;
                        continue;
                    }
                },
            };
            loop {
                match open.pop() {
                    None => return Ok(value),
                    Some(Building::Array(mut values, rest)) => {
                        values.push(value);
                        if let Some((next, rest)) = rest.split_first() {
                            open.push(Building::Array(values, rest));
                            node = next;
                            break;
                        }
                        value = Value::Array(values);
                    }
                    Some(Building::Object(mut values, key, rest)) => {
                        values.insert(key.to_owned(), value);
                        if let Some(((key, next), rest)) = rest.split_first() {
                            open.push(Building::Object(values, key, rest));
                            node = next;
                            break;
                        }
                        value = Value::Object(values);
                    }
                }
            }
        }
    }

    /// The value as Java prints it (`{a=[1, b]}`), for the preview in errors.
    pub fn preview(&self) -> String {
        let mut text = String::new();
        self.write_preview(&mut text);
        text
    }

    fn write_preview(&self, out: &mut String) {
        match &self.value {
            NodeValue::Null | NodeValue::Broken(_) => out.push_str("null"),
            NodeValue::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
            NodeValue::Number(text) => out.push_str(&java_number(text)),
            NodeValue::Text(text) => out.push_str(text),
            NodeValue::Array(items) => {
                out.push('[');
                for (position, item) in items.iter().enumerate() {
                    if position > 0 {
                        out.push_str(", ");
                    }
                    item.write_preview(out);
                }
                out.push(']');
            }
            NodeValue::Object(fields) => {
                out.push('{');
                for (position, (key, value)) in fields.iter().enumerate() {
                    if position > 0 {
                        out.push_str(", ");
                    }
                    let _ = write!(out, "{key}=");
                    value.write_preview(out);
                }
                out.push('}');
            }
        }
    }
}

/// A partly converted array or object, with its remaining children.
enum Building<'n, 'a> {
    Array(Vec<Value>, &'n [Node<'a>]),
    Object(Map<String, Value>, &'n str, &'n [(Cow<'a, str>, Node<'a>)]),
}

/// Converts a number. Integers beyond 64 bits and values beyond `f64` become strings, which are
/// accepted as numbers anyway.
fn number_value(text: &str) -> Value {
    // The standard library is faster than serde with long fractions.
    if !is_whole(text)
        && let Some(number) = text.parse().ok().and_then(Number::from_f64)
    {
        return Value::Number(number);
    }
    match text.parse::<Number>() {
        Ok(number) if !number.is_f64() || !is_whole(text) || text == "-0" => Value::Number(number),
        _ => Value::String(text.to_owned()),
    }
}

/// Whether a JSON number has neither fraction nor exponent.
pub fn is_whole(text: &str) -> bool {
    !text.bytes().any(|byte| matches!(byte, b'.' | b'e' | b'E'))
}

/// A JSON number as `Double.toString` or `BigInteger.toString` prints it.
fn java_number(text: &str) -> String {
    if is_whole(text) {
        text.to_owned()
    } else {
        text.parse().map_or_else(|_| text.to_owned(), java_double)
    }
}

/// A double as Java prints it: `5.5`, `1.0E30`, `Infinity`.
pub fn java_double(value: f64) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    let size = value.abs();
    if size == 0.0 || (1e-3..1e7).contains(&size) {
        let text = format!("{value}");
        let Some((_, decimals)) = text.split_once('.') else {
            return format!("{text}.0");
        };
        // On a tie, Java rounds the last digit to even, as Rust's formatting with a precision does.
        let even = format!("{value:.*}", decimals.len());
        return if even.parse() == Ok(value) {
            even
        } else {
            text
        };
    }
    let text = format!("{value:e}");
    match text.split_once('e') {
        Some((digits, exponent)) if digits.contains('.') => format!("{digits}E{exponent}"),
        Some((digits, exponent)) => format!("{digits}.0E{exponent}"),
        None => text,
    }
}

/// Parses a text as `Double.parseDouble` does, which accepts surrounding whitespace, `5f`, `1d`,
/// `0x1p3`, `NaN` and `Infinity`.
pub fn java_parse_double(text: &str) -> Option<f64> {
    let text = text.trim_matches(|letter: char| letter <= ' ');
    let (sign, digits) = match text.as_bytes().first() {
        Some(b'-') => (-1.0, text.get(1..)?),
        Some(b'+') => (1.0, text.get(1..)?),
        _ => (1.0, text),
    };
    match digits {
        "NaN" => return Some(f64::NAN),
        "Infinity" => return Some(sign * f64::INFINITY),
        _ => {}
    }
    if let Some(hex) = digits
        .strip_prefix("0x")
        .or_else(|| digits.strip_prefix("0X"))
    {
        let (mantissa, exponent) = hex.split_once(['p', 'P'])?;
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let mut value = 0.0;
        for digit in whole.chars().chain(fraction.chars()) {
            value = value * 16.0 + f64::from(digit.to_digit(16)?);
        }
        let shift = exponent
            .parse::<i32>()
            .ok()?
            .checked_sub(4 * i32::try_from(fraction.len()).ok()?)?;
        return (!mantissa.is_empty()).then_some(sign * value * f64::from(shift).exp2());
    }
    let digits = digits.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(digits);
    // Rust accepts spellings that Java rejects, such as `inf`.
    if !digits
        .bytes()
        .next()
        .is_some_and(|byte| byte.is_ascii_digit() || byte == b'.')
    {
        return None;
    }
    digits.parse::<f64>().ok().map(|value| sign * value)
}

/// Formats the location of a byte offset as Jackson does.
pub fn location(source: &[u8], at: usize) -> String {
    let (line, column) = line_column(source, at);
    location_text(line, column)
}

/// Like [`location`], for a line and a column.
pub fn location_text(line: impl std::fmt::Display, column: impl std::fmt::Display) -> String {
    format!(
        "[Source: REDACTED (`StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION` disabled); line: {line}, column: {column}]"
    )
}

/// Line and column of a byte, from 1.
pub fn line_column(source: &[u8], at: usize) -> (usize, usize) {
    let before = source.get(..at).unwrap_or(source);
    let line = before.iter().filter(|&&byte| byte == b'\n').count() + 1;
    let column = before
        .iter()
        .rev()
        .take_while(|&&byte| byte != b'\n')
        .count()
        + 1;
    (line, column)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doubles_print_as_java_prints_them() {
        for (value, text) in [
            (5.0, "5.0"),
            (5.5, "5.5"),
            (1e30, "1.0E30"),
            (9.3e18, "9.3E18"),
            (2147483648.5, "2.1474836485E9"),
            (1e-4, "1.0E-4"),
        ] {
            assert_eq!(java_double(value), text);
        }
    }
}
