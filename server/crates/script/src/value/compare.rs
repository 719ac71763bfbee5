//! `equals`, `hashCode` and `compareTo`.

use super::{Object, Value, family};
use crate::budget;
use crate::fault::Flow;
use std::sync::Arc;
use tandem_common::float::canonical;
use tandem_common::hash::java_hash;

impl Value {
    /// Java's `equals`: numbers of different types differ.
    pub(crate) fn equals(&self, other: &Value) -> Flow<bool> {
        budget::steps(1)?;
        Ok(match (self, other) {
            (Value::Text(a), Value::Text(b)) => budget::steps(a.len() / 32).map(|()| a == b)?,
            _ if self.is_same(other) => true,
            (Value::Object(_), Value::Object(_)) => match (self.as_object(), other.as_object()) {
                (Some(Object::BigInteger(a)), Some(Object::BigInteger(b))) => a == b,
                (Some(Object::BigDecimal(a)), Some(Object::BigDecimal(b))) => {
                    a.as_bigint_and_scale() == b.as_bigint_and_scale()
                }
                (Some(Object::Locale(a)), Some(Object::Locale(b))) => a == b,
                (Some(Object::Bytes(a)), Some(Object::Bytes(b))) => a == b,
                _ => false,
            },
            (Value::List(_) | Value::Set(_) | Value::Map(_), _) => {
                self.length() == other.length() && self.has_contents_of(other)?
            }
            _ => false,
        })
    }

    fn has_contents_of(&self, other: &Value) -> Flow<bool> {
        let both = |families| self.is(families) && other.is(families);
        let differs = |outcome: &Flow<bool>| !matches!(outcome, Ok(true));
        let difference = if both(family::MAP) {
            let shares = |(key, value): &(Value, Value)| {
                other
                    .map()?
                    .get(key)?
                    .map_or(Ok(false), |found| found.equals(value))
            };
            self.map()?.entries()?.iter().map(shares).find(differs)
        } else if both(family::SET) {
            self.elements()?
                .iter()
                .map(|item| other.contains(item))
                .find(differs)
        } else if both(family::ANY_LIST)
            || both(family::ENTRY)
            || both(family::OPTIONAL)
            || both(family::PERIOD)
            || both(family::MATH_CONTEXT)
        {
            self.row()?
                .read()
                .iter()
                .zip(other.row()?.read().iter())
                .map(|(a, b)| a.equals(b))
                .find(differs)
        } else {
            return Ok(false);
        };
        difference.unwrap_or(Ok(true))
    }

    /// Whether both are the same object, or equal values of a type without identity.
    pub(crate) fn is_same(&self, other: &Value) -> bool {
        match (self, other) {
            (Value::Null, Value::Null) | (Value::Doc, Value::Doc) => true,
            (Value::Bool(a), Value::Bool(b)) => a == b,
            (Value::Byte(a), Value::Byte(b)) => a == b,
            (Value::Short(a), Value::Short(b)) => a == b,
            (Value::Char(a), Value::Char(b)) => a == b,
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::Long(a), Value::Long(b)) => a == b,
            (Value::Float(a), Value::Float(b)) => {
                compare_doubles(f64::from(*a), f64::from(*b)) == 0
            }
            (Value::Double(a), Value::Double(b)) => compare_doubles(*a, *b) == 0,
            (Value::Point(a, b), Value::Point(c, d)) => (a, b) == (c, d),
            (Value::Time(a), Value::Time(b)) => a == b,
            (Value::Zone(a), Value::Zone(b)) => a == b,
            (Value::Constant(a, b), Value::Constant(c, d)) => (a.class, b) == (c.class, d),
            (Value::Text(a), Value::Text(b)) => Arc::ptr_eq(a, b),
            (Value::List(a), Value::List(b)) => Arc::ptr_eq(a, b),
            (Value::Map(a), Value::Map(b)) | (Value::Set(a), Value::Set(b)) => Arc::ptr_eq(a, b),
            (Value::Object(a), Value::Object(b)) => Arc::ptr_eq(a, b),
            _ => false,
        }
    }

    /// Whether a collection has an equal element.
    pub fn contains(&self, item: &Value) -> Flow<bool> {
        if let Value::Set(set) = self {
            Ok(set.get(item)?.is_some())
        } else {
            Ok(item.position_in(&self.row()?.read())?.is_some())
        }
    }

    pub(crate) fn position_in(&self, items: &[Value]) -> Flow<Option<usize>> {
        for (position, item) in items.iter().enumerate() {
            if item.equals(self)? {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    pub(crate) fn hash_code(&self) -> Flow<i32> {
        let fold = |bits: u64| (bits ^ (bits >> 32)) as i32;
        let combine = |start: i32, factor: i32| -> Flow<i32> {
            self.elements()?.iter().try_fold(start, |hash, item| {
                Ok(hash.wrapping_mul(factor).wrapping_add(item.hash_code()?))
            })
        };
        budget::steps(4)?;
        Ok(match self {
            Value::Bool(true) => 1231,
            Value::Bool(false) => 1237,
            Value::Long(number) => fold(*number as u64),
            Value::Float(number) if number.is_nan() => f32::NAN.to_bits() as i32,
            Value::Float(number) => number.to_bits() as i32,
            Value::Double(number) | Value::Point(number, _) => fold(canonical(*number).to_bits()),
            Value::Text(text) => budget::steps(text.len() / 2).map(|()| java_hash(text))?,
            Value::Time(time) => {
                fold(time.seconds as u64).wrapping_add(time.nanos.wrapping_mul(51))
            }
            Value::Constant(_, ordinal) => *ordinal as i32,
            Value::Map(map) => {
                let add = |sum: i32, (key, value): &(Value, Value)| {
                    Flow::Ok(sum.wrapping_add(key.hash_code()? ^ value.hash_code()?))
                };
                map.entries()?.iter().try_fold(0, add)?
            }
            _ if self.is(family::SET) => combine(0, 1)?,
            _ if self.is(family::ENTRY) => {
                self.field(0)?.hash_code()? ^ self.field(1)?.hash_code()?
            }
            Value::List(_) => combine(1, 31)?,
            _ => self.as_i64().unwrap_or(0) as i32,
        })
    }

    /// The natural order, which exists only within one class.
    pub(crate) fn compare_to(&self, other: &Value) -> Flow<i32> {
        Ok(match (self, other) {
            (Value::Text(a), Value::Text(b)) => {
                budget::steps((a.len() + b.len()) / 4).map(|()| compare_text(a, b))?
            }
            (Value::Bool(a), Value::Bool(b)) => a.cmp(b) as i32,
            (Value::Int(a), Value::Int(b)) => a.cmp(b) as i32,
            (Value::Long(a), Value::Long(b)) => a.cmp(b) as i32,
            (Value::Null, _) => return Err(self.class_cast_fault("java.lang.Comparable")),
            _ if self.class_name() != other.class_name() => {
                return Err(other.class_cast_fault(self.class_name()));
            }
            (Value::Byte(_) | Value::Short(_) | Value::Char(_), _) => self.int()? - other.int()?,
            (Value::Time(a), Value::Time(b)) => a.compare_to(*b)?,
            (Value::Constant(_, a), Value::Constant(_, b)) => *a as i32 - *b as i32,
            _ => match (
                self.big_number()?.zip(other.big_number()?),
                self.as_f64().zip(other.as_f64()),
            ) {
                (Some((a, b)), _) => a.cmp(&b) as i32,
                (_, Some((a, b))) => compare_doubles(a, b),
                _ => return Err(self.class_cast_fault("java.lang.Comparable")),
            },
        })
    }
}

/// `Double.compare`: NaN is the greatest, whatever its sign.
fn compare_doubles(a: f64, b: f64) -> i32 {
    if a.is_nan() || b.is_nan() {
        a.is_nan().cmp(&b.is_nan()) as i32
    } else {
        a.total_cmp(&b) as i32
    }
}

/// The difference of the first differing UTF-16 units, or else of the lengths.
pub(crate) fn compare_text(a: &str, b: &str) -> i32 {
    match a.encode_utf16().zip(b.encode_utf16()).find(|(a, b)| a != b) {
        Some((a, b)) => i32::from(a) - i32::from(b),
        None => a.encode_utf16().count() as i32 - b.encode_utf16().count() as i32,
    }
}

/// Returns the positions `0..length` in stable order. The standard sorts cannot fail, and may panic
/// on a script's inconsistent order.
pub(crate) fn sorted(
    length: usize,
    is_greater: &mut dyn FnMut(usize, usize) -> Flow<bool>,
) -> Flow<Vec<usize>> {
    let mut runs: Vec<usize> = (0..length).collect();
    let mut merged = Vec::with_capacity(length);
    let mut width = 1;
    while width < length {
        budget::steps(length)?;
        for pair in runs.chunks(width * 2) {
            let (mut left, mut right) = pair.split_at(width.min(pair.len()));
            while let (Some(a), Some(b)) = (left.first(), right.first()) {
                let side = if is_greater(*a, *b)? {
                    &mut right
                } else {
                    &mut left
                };
                merged.extend(side.split_off_first());
            }
            merged.extend(left.iter().chain(right));
        }
        std::mem::swap(&mut runs, &mut merged);
        merged.clear();
        width *= 2;
    }
    Ok(runs)
}
