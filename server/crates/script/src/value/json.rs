//! Values from and to JSON.

use super::text::shortest_double;
use super::{Key, List, ListKind, Map, Object, Order, Value, family, push};
use crate::budget::{self, Budget};
use crate::fault::{Flow, throw};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value as Json, json};
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::json::{Node, NodeValue, is_whole, needs_escapes};

/// The initial depth of a converted value. It leaves room for wrappers such as `ctx`, so that
/// inserting it needs no depth update.
const ROOT_DEPTH: usize = 4;

impl Value {
    /// Converts JSON. Objects keep their key order.
    pub fn from_json(json: &Json) -> Value {
        of_json(json, Order::Insertion, ROOT_DEPTH)
    }

    /// Converts JSON. Objects become `HashMap`s.
    pub fn from_json_unordered(json: &Json) -> Value {
        of_json(json, Order::Hash, ROOT_DEPTH)
    }

    /// Converts JSON. Objects keep their key order, and integers keep all their digits.
    pub fn from_node(node: &Node<'_>) -> Value {
        of_node(node, ROOT_DEPTH)
    }

    /// Converts to JSON.
    ///
    /// # Errors
    /// The value is too large, or holds an object without a JSON form.
    pub fn to_json(&self) -> Result<Json> {
        let _budget = Budget::open();
        Ok(self.json()?)
    }

    /// Writes JSON. A number that equals the one at the same path in `original` keeps the text that
    /// it has there.
    ///
    /// # Errors
    /// The value is too large, or holds an object without a JSON form.
    pub fn to_source(&self, original: Option<&Node<'_>>) -> Result<Vec<u8>> {
        let _budget = Budget::open();
        let mut out = String::new();
        self.write_source(original.map(|node| &node.value), &mut out)?;
        Ok(out.into_bytes())
    }

    fn json(&self) -> Flow<Json> {
        budget::bytes(size_of::<Json>() + self.as_str().map_or(0, str::len))?;
        if let Value::Map(map) = self {
            map.entries()?
                .iter()
                .map(|(key, value)| Ok((key.string()?, value.json()?)))
                .collect()
        } else if self.is(family::COLLECTION | family::ARRAY) {
            self.elements()?.iter().map(Value::json).collect()
        } else {
            self.scalar_json()
        }
    }

    fn scalar_json(&self) -> Flow<Json> {
        Ok(match self {
            Value::Null => Json::Null,
            Value::Bool(flag) => (*flag).into(),
            Value::Text(text) => (**text).into(),
            Value::Byte(_) | Value::Short(_) | Value::Int(_) | Value::Long(_) => {
                self.long()?.into()
            }
            Value::Float(number) if number.is_finite() => shortest_double(*number).into(),
            Value::Double(number) if number.is_finite() => (*number).into(),
            Value::Float(_) | Value::Double(_) | Value::Zone(_) | Value::Constant(..) => {
                self.string()?.into()
            }
            Value::Point(latitude, longitude) => json!({"lat": latitude, "lon": longitude}),
            Value::Time(time) => time.json_text()?.into(),
            _ if self.is(family::PERIOD | family::LOCALE) => self.string()?.into(),
            _ => match self.as_object() {
                Some(Object::BigDecimal(_)) => self.double()?.into(),
                Some(Object::BigInteger(digits)) => digits
                    .parse()
                    .map_or_else(|_| digits.as_str().into(), Json::Number),
                Some(Object::Bytes(bytes)) => budget::bytes(bytes.len())
                    .map(|()| BASE64_STANDARD.encode(bytes))?
                    .into(),
                _ => throw!(
                    IllegalArgument,
                    "cannot write xcontent for unknown value of type class {}",
                    self.class_name()
                ),
            },
        })
    }

    fn write_source(&self, original: Option<&NodeValue<'_>>, out: &mut String) -> Flow<()> {
        budget::steps(8)?;
        match (self, original) {
            (Value::Map(map), _) => write_object(map, original, out),
            (Value::Text(text), _) => write_string(text, out),
            _ if self.is(family::COLLECTION | family::ARRAY) => {
                let before: &[_] = if let Some(NodeValue::Array(items)) = original {
                    items
                } else {
                    &[]
                };
                push(out, "[")?;
                for (position, item) in self.elements()?.iter().enumerate() {
                    push(out, if position > 0 { "," } else { "" })?;
                    item.write_source(before.get(position).map(|node| &node.value), out)?;
                }
                push(out, "]")
            }
            (_, Some(NodeValue::Number(text))) if of_number(text).is_same(self) => push(out, text),
            _ if self.is(family::BIG_INTEGER | family::BIG_DECIMAL)
                || (self.is(family::NUMBER) && self.double()?.is_finite()) =>
            {
                self.print(out)
            }
            _ => push(out, &self.scalar_json()?.to_string()),
        }
    }
}

fn write_string(text: &str, out: &mut String) -> Flow<()> {
    if needs_escapes(text) {
        return push(out, &Json::from(text).to_string());
    }
    ["\"", text, "\""]
        .into_iter()
        .try_for_each(|part| push(out, part))
}

fn write_object(map: &Map, original: Option<&NodeValue<'_>>, out: &mut String) -> Flow<()> {
    let fields: &[_] = if let Some(NodeValue::Object(fields)) = original {
        fields
    } else {
        &[]
    };
    let before: HashMap<&str, _, foldhash::fast::RandomState> = fields
        .iter()
        .map(|(key, node)| (&**key, &node.value))
        .collect();
    push(out, "{")?;
    for (position, (key, value)) in map.entries()?.iter().enumerate() {
        let key = key.text()?;
        push(out, if position > 0 { "," } else { "" })?;
        write_string(key, out)?;
        push(out, ":")?;
        value.write_source(before.get(key).copied(), out)?;
    }
    push(out, "}")
}

impl Map {
    pub(crate) fn of_json(
        fields: &serde_json::Map<String, Json>,
        order: Order,
        depth: usize,
    ) -> Arc<Map> {
        Map::at_depth(
            order,
            depth,
            fields
                .iter()
                .map(|(key, value)| (Key::named(key), of_json(value, order, depth + 1)))
                .collect(),
        )
    }
}

fn of_json(json: &Json, order: Order, depth: usize) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(flag) => Value::Bool(*flag),
        Json::Number(number) => number
            .as_i64()
            .map(of_integer)
            .or_else(|| number.as_u64().map(Value::unsigned))
            .unwrap_or_else(|| number.as_f64().into()),
        Json::String(text) => text.as_str().into(),
        Json::Array(items) => List::at_depth(
            ListKind::List,
            depth,
            items
                .iter()
                .map(|item| of_json(item, order, depth + 1))
                .collect(),
        ),
        Json::Object(fields) => Value::Map(Map::of_json(fields, order, depth)),
    }
}

fn of_node(node: &Node<'_>, depth: usize) -> Value {
    match &node.value {
        NodeValue::Null | NodeValue::Broken(_) => Value::Null,
        NodeValue::Bool(flag) => Value::Bool(*flag),
        NodeValue::Number(text) => of_number(text),
        NodeValue::Text(text) => (**text).into(),
        NodeValue::Array(items) => List::at_depth(
            ListKind::List,
            depth,
            items.iter().map(|item| of_node(item, depth + 1)).collect(),
        ),
        NodeValue::Object(fields) => {
            let entries = fields
                .iter()
                .map(|(key, value)| (Key::named(key), of_node(value, depth + 1)));
            Value::Map(Map::at_depth(Order::Insertion, depth, entries.collect()))
        }
    }
}

fn of_number(text: &str) -> Value {
    if !is_whole(text) {
        return text.parse::<f64>().ok().into();
    }
    text.parse().map_or_else(
        |_| Value::Object(Arc::new(Object::BigInteger(text.to_owned()))),
        of_integer,
    )
}

fn of_integer(number: i64) -> Value {
    i32::try_from(number).map_or(Value::Long(number), Value::Int)
}
