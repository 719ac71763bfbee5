//! The values of Painless, with Java's rules for casts, equality and text.

mod compare;
mod edit;
mod json;
mod list;
mod map;
mod nesting;
mod numbers;
mod record;
mod text;
mod time;
mod types;
mod view;
mod wire;

pub(crate) use compare::{compare_text, sorted};
pub(crate) use list::{List, ListKind};
pub(crate) use map::{Key, Map, Order};
pub(crate) use nesting::ReadOnly;
pub(crate) use numbers::{Comparison, Operator, Unary};
pub(crate) use record::Class;
pub(crate) use text::push;
pub(crate) use time::{NANOS, Time, TimeKind, Zone};
pub(crate) use types::{Cast, Families, Primitive, Type, family};
pub use wire::WireValue;

use super::budget::{self, Budget};
use super::fault::{Fault, Flow};
use super::library::{Enumeration, Formatter, Matcher, NumberFormat, Pattern, Random};
use bigdecimal::BigDecimal;
use parking_lot::Mutex;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::locale::Locale;

/// The estimated overhead of an allocation.
const HEADER_BYTES: usize = 32;

/// A value. Lists, maps and objects are shared references, as in Java.
#[derive(Clone, Debug, Default)]
// A tag as wide as the payload's alignment lets a value move as whole words.
#[repr(u64)]
pub enum Value {
    /// `null`
    #[default]
    Null,
    /// `boolean`
    Bool(bool),
    /// `byte`
    Byte(i8),
    /// `short`
    Short(i16),
    /// `char`
    Char(u16),
    /// `int`
    Int(i32),
    /// `long`
    Long(i64),
    /// `float`
    Float(f32),
    /// `double`
    Double(f64),
    /// A `GeoPoint`: latitude and longitude.
    Point(f64, f64),
    /// A date, a time or a duration.
    Time(Time),
    /// A `ZoneId`.
    Zone(Zone),
    /// A constant of an enum, by its ordinal.
    Constant(&'static Enumeration, usize),
    /// The variable `doc`.
    Doc,
    /// The variable `explanation`.
    Explanation,
    /// A `String`.
    Text(Arc<str>),
    /// A list, an array, or another sequence of values.
    List(Arc<List>),
    /// A map.
    Map(Arc<Map>),
    /// A set: the keys of a map.
    Set(Arc<Map>),
    /// An object that holds no values.
    Object(Arc<Object>),
}

/// The rarer objects.
#[derive(Debug)]
pub enum Object {
    /// The decimal digits of a `BigInteger`.
    BigInteger(String),
    BigDecimal(BigDecimal),
    Locale(Locale),
    NumberFormat(Box<Mutex<NumberFormat>>),
    Bytes(Vec<u8>),
    Builder(Mutex<String>),
    Pattern(Arc<Pattern>),
    Matcher(Mutex<Matcher>),
    Formatter(Formatter),
    SimpleDateFormat(Mutex<Formatter>),
    Random(Mutex<Random>),
    Exception(Box<Fault>),
}

impl Value {
    /// The doc value of a `date` field.
    pub fn date_millis(millis: i64) -> Value {
        Value::Time(Time::of_millis(TimeKind::Zoned, millis))
    }

    /// The doc value of a `date_nanos` field.
    pub fn date_nanos(nanos: i64) -> Value {
        Value::Time(Time::new(
            TimeKind::Zoned,
            nanos.div_euclid(NANOS),
            nanos.rem_euclid(NANOS) as i32,
        ))
    }

    /// The doc value of an `unsigned_long` field.
    pub fn unsigned(number: u64) -> Value {
        Value::Object(Arc::new(Object::BigInteger(number.to_string())))
    }

    /// The doc value of a `binary` field.
    pub fn bytes(bytes: &[u8]) -> Value {
        Value::Object(Arc::new(Object::Bytes(bytes.to_vec())))
    }

    /// A `HashMap`.
    ///
    /// # Errors
    /// The values are nested too deeply.
    pub fn object<'a>(entries: impl IntoIterator<Item = (&'a str, Value)>) -> Result<Value> {
        let _budget = Budget::open();
        Ok(Value::Map(Map::of(
            Order::Hash,
            entries
                .into_iter()
                .map(|(key, value)| (key.into(), value))
                .collect(),
        )?))
    }

    /// An `ArrayList`.
    ///
    /// # Errors
    /// The values are nested too deeply.
    pub fn list(items: Vec<Value>) -> Result<Value> {
        let _budget = Budget::open();
        Ok(ListKind::List.of(items)?)
    }

    /// A `double[]`.
    pub fn doubles(numbers: &[f64]) -> Value {
        List::at_depth(
            ListKind::Array(Some(Primitive::Double)),
            0,
            numbers.iter().copied().map(Value::Double).collect(),
        )
    }

    /// An entry of a map.
    pub fn get(&self, key: &str) -> Option<Value> {
        let _budget = Budget::open();
        self.map().ok()?.get(&key.into()).ok()?
    }

    /// The keys of a map.
    pub fn keys(&self) -> Vec<String> {
        let _budget = Budget::open();
        self.map()
            .and_then(|map| map.keys())
            .unwrap_or_default()
            .iter()
            .filter_map(|key| key.string().ok())
            .collect()
    }

    /// The elements of a collection or an array.
    pub fn items(&self) -> Option<Vec<Value>> {
        let _budget = Budget::open();
        if self.is(family::COLLECTION | family::ARRAY) {
            self.elements().ok()
        } else {
            None
        }
    }

    /// Whether this is a map.
    pub fn is_map(&self) -> bool {
        matches!(self, Value::Map(_))
    }

    /// Whether this is an array, as opposed to a collection.
    pub fn is_array(&self) -> bool {
        self.is(family::ARRAY)
    }

    /// Whether this is `null`.
    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }

    /// The value of a string.
    pub fn as_str(&self) -> Option<&str> {
        if let Value::Text(text) = self {
            Some(text)
        } else {
            None
        }
    }

    /// The value of a boolean.
    pub fn as_bool(&self) -> Option<bool> {
        if let Value::Bool(flag) = self {
            Some(*flag)
        } else {
            None
        }
    }

    /// The epoch milliseconds of a `ZonedDateTime`.
    pub fn as_date_millis(&self) -> Option<i64> {
        match self {
            Value::Time(time) if time.kind == TimeKind::Zoned => time.millis().ok(),
            _ => None,
        }
    }

    /// The estimated memory of the value and all that it holds.
    ///
    /// # Errors
    /// It is more than a script may keep.
    pub fn estimated_bytes(&self) -> Result<usize> {
        let budget = Budget::open();
        self.charge()?;
        Ok(budget.allocated())
    }

    /// Charges the budget for the value and all that it holds.
    pub(crate) fn charge(&self) -> Flow<()> {
        budget::values(1)?;
        match self {
            Value::Text(text) => budget::bytes(HEADER_BYTES + text.len()),
            Value::List(list) => budget::bytes(size_of::<List>())
                .and_then(|()| list.read().iter().try_for_each(Value::charge)),
            Value::Map(map) | Value::Set(map) => {
                budget::bytes(size_of::<Map>()).and_then(|()| map.visit(&mut Value::charge))
            }
            Value::Object(object) => budget::bytes(object.estimated_bytes()),
            _ => Ok(()),
        }
    }

    /// A new string, charged to the budget.
    pub(crate) fn new_text(text: &str) -> Flow<Value> {
        budget::bytes(HEADER_BYTES + text.len())?;
        Ok(text.into())
    }

    /// A length or a position as an `int`.
    pub(crate) fn size(size: usize) -> Value {
        Value::Int(i32::try_from(size).unwrap_or(i32::MAX))
    }

    pub(crate) fn as_object(&self) -> Option<&Object> {
        if let Value::Object(object) = self {
            Some(object)
        } else {
            None
        }
    }

    pub(crate) fn text(&self) -> Flow<&str> {
        self.as_str()
            .ok_or_else(|| self.class_cast_fault("java.lang.String"))
    }

    /// The text of a `CharSequence`.
    pub(crate) fn characters(&self) -> Flow<Arc<str>> {
        match self {
            Value::Text(text) => Ok(Arc::clone(text)),
            _ if self.is(family::BUILDER) => Ok(self.string()?.into()),
            _ => Err(self.class_cast_fault("java.lang.CharSequence")),
        }
    }

    pub(crate) fn map(&self) -> Flow<&Arc<Map>> {
        if let Value::Map(map) = self {
            Ok(map)
        } else {
            Err(self.class_cast_fault("java.util.Map"))
        }
    }

    pub(crate) fn row(&self) -> Flow<&List> {
        if let Value::List(list) = self {
            Ok(list)
        } else {
            Err(self.class_cast_fault("java.util.List"))
        }
    }

    /// Returns a snapshot of the elements, which script code cannot change.
    pub(crate) fn elements(&self) -> Flow<Vec<Value>> {
        match self {
            Value::List(list) => budget::steps(list.len()).map(|()| list.read().clone()),
            Value::Set(set) => set.keys(),
            _ => Err(self.class_cast_fault("java.util.Collection")),
        }
    }

    /// Like [`Value::elements`], but charged to the budget. Use it if script code runs while the
    /// copy is held: recursion could pile up copies.
    pub(crate) fn held_elements(&self) -> Flow<Vec<Value>> {
        budget::values(self.length())?;
        self.elements()
    }

    /// The number of elements or entries.
    pub(crate) fn length(&self) -> usize {
        match self {
            Value::List(list) => list.len(),
            Value::Map(map) | Value::Set(map) => map.len(),
            _ => 0,
        }
    }
}

impl Object {
    /// Makes a value, charged to the budget.
    pub(crate) fn value(self) -> Flow<Value> {
        budget::bytes(self.estimated_bytes())?;
        Ok(Value::Object(Arc::new(self)))
    }

    fn estimated_bytes(&self) -> usize {
        let held = match self {
            Object::BigInteger(digits) => digits.len(),
            Object::Bytes(bytes) => bytes.len(),
            Object::Builder(text) => text.lock().len(),
            Object::Matcher(matcher) => matcher.lock().estimated_bytes(),
            Object::Exception(fault) => fault.reason.len(),
            Object::Formatter(formatter) => formatter.estimated_bytes(),
            Object::SimpleDateFormat(formatter) => formatter.lock().estimated_bytes(),
            Object::BigDecimal(number) => number.as_bigint_and_scale().0.bits() as usize / 8,
            Object::NumberFormat(_) => size_of::<NumberFormat>(),
            Object::Pattern(_) | Object::Random(_) | Object::Locale(_) => 0,
        };
        size_of::<Object>() + held
    }
}

macro_rules! conversions {
    ($($source:ty => $variant:ident),*) => {$(
        impl From<$source> for Value {
            fn from(value: $source) -> Value {
                Value::$variant(value.into())
            }
        }
    )*};
}

conversions!(bool => Bool, i32 => Int, i64 => Long, f32 => Float, f64 => Double, &str => Text, String => Text, Time => Time);

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Value {
        value.map_or(Value::Null, Into::into)
    }
}
