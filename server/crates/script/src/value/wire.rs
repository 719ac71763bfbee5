//! Serializes values for transport between nodes. JSON would lose the types of numbers and keys.

use super::{ListKind, Map, Object, Order, Primitive, Time, TimeKind, Value, Zone, family};
use crate::budget::Budget;
use crate::fault::{Flow, throw};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::Result;

/// A serializable copy of a value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WireValue(Form);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Form {
    Null,
    Bool(bool),
    Int(i32),
    Long(i64),
    Float(f32),
    Double(f64),
    BigInteger(String),
    Text(Arc<str>),
    Point(f64, f64),
    /// The nanoseconds, and the id of the zone.
    Time(TimeKind, Box<(i128, String)>),
    List(Vec<Form>),
    Array(Option<Primitive>, Vec<Form>),
    Set(Order, Vec<Form>),
    Map(Order, Vec<(Form, Form)>),
}

impl WireValue {
    /// Copies a value.
    ///
    /// # Errors
    /// The value is too large, or holds an object that cannot be sent.
    pub fn of(value: &Value) -> Result<WireValue> {
        let _budget = Budget::open();
        value.charge()?;
        Ok(WireValue(Form::of(value)?))
    }

    /// Restores the value.
    ///
    /// # Errors
    /// The value is too large.
    pub fn into_value(self) -> Result<Value> {
        let _budget = Budget::open();
        Ok(self.0.value()?)
    }
}

impl Form {
    fn of(value: &Value) -> Flow<Form> {
        let items = || {
            value
                .elements()?
                .iter()
                .map(Form::of)
                .collect::<Flow<Vec<_>>>()
        };
        Ok(match value {
            Value::Null => Form::Null,
            Value::Bool(flag) => Form::Bool(*flag),
            Value::Byte(_) | Value::Short(_) | Value::Int(_) => Form::Int(value.int()?),
            Value::Long(number) => Form::Long(*number),
            Value::Float(number) => Form::Float(*number),
            Value::Double(number) => Form::Double(*number),
            Value::Text(text) => Form::Text(Arc::clone(text)),
            Value::Point(latitude, longitude) => Form::Point(*latitude, *longitude),
            Value::Time(time) => {
                Form::Time(time.kind, Box::new((time.total_nanos(), time.zone.id())))
            }
            Value::Set(set) => Form::Set(set.order, items()?),
            Value::Map(map) => Form::Map(
                map.order,
                map.entries()?
                    .iter()
                    .map(|(key, value)| Ok((Form::of(key)?, Form::of(value)?)))
                    .collect::<Flow<_>>()?,
            ),
            Value::List(list) if value.is(family::COLLECTION | family::ARRAY) => match list.kind {
                ListKind::Array(element) => Form::Array(element, items()?),
                ListKind::Keys => Form::Set(Order::Hash, items()?),
                _ => Form::List(items()?),
            },
            _ if value.is(family::BIG_INTEGER) => Form::BigInteger(value.string()?),
            _ => throw!(
                IllegalArgument,
                "can not write type [class {}]",
                value.class_name()
            ),
        })
    }

    fn value(self) -> Flow<Value> {
        let values =
            |items: Vec<Form>| items.into_iter().map(Form::value).collect::<Flow<Vec<_>>>();
        Ok(match self {
            Form::Null => Value::Null,
            Form::Bool(flag) => flag.into(),
            Form::Int(number) => number.into(),
            Form::Long(number) => number.into(),
            Form::Float(number) => number.into(),
            Form::Double(number) => number.into(),
            Form::BigInteger(digits) => Object::BigInteger(digits).value()?,
            Form::Text(text) => Value::Text(text),
            Form::Point(latitude, longitude) => Value::Point(latitude, longitude),
            Form::Time(kind, parts) => Time {
                zone: Zone::named(&parts.1)?,
                ..Time::of_nanos(kind, parts.0)?
            }
            .into(),
            Form::List(items) => ListKind::List.of(values(items)?)?,
            Form::Array(element, items) => ListKind::Array(element).of(values(items)?)?,
            Form::Set(order, items) => Map::set_of(order, values(items)?)?,
            Form::Map(order, entries) => Value::Map(Map::of(
                order,
                entries
                    .into_iter()
                    .map(|(key, value)| Ok((key.value()?, value.value()?)))
                    .collect::<Flow<_>>()?,
            )?),
        })
    }
}
