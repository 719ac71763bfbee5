//! The boxes of the primitive types.

use super::{Call, Members, Statics};
use crate::fault::{Flow, fault, throw};
use crate::value::family::{ANY_NUMBER, BOOLEAN, NUMBER};
use crate::value::{Cast, Operator, Primitive, Value};
use bigdecimal::num_bigint::BigInt;
use bigdecimal::num_traits::{Num, ToPrimitive};

const BOXES: &str = "Boolean Byte Short Character Integer Long Float Double";

pub(super) const MEMBERS: Members = &[
    (
        ANY_NUMBER,
        "byteValue/0 shortValue/0 intValue/0 longValue/0 floatValue/0 doubleValue/0",
        |call| call.this.to_primitive(primitive(call.name), Cast::Explicit),
    ),
    (BOOLEAN, "booleanValue/0", |call| Ok(call.this.clone())),
    (NUMBER, "isNaN/0", |call| {
        Ok(call.this.double()?.is_nan().into())
    }),
    (NUMBER, "isInfinite/0", |call| {
        Ok(call.this.double()?.is_infinite().into())
    }),
    (NUMBER, "compareTo/1", |call| {
        Ok(call
            .this
            .compare_to(&call.args[0].to_primitive(
                call.this.primitive().unwrap_or(Primitive::Double),
                Cast::Implicit,
            )?)?
            .into())
    }),
];

pub(super) const STATICS: Statics = &[
    (BOXES, "valueOf/1", |call| typed(call, 0)),
    (BOXES, "toString/1", |call| {
        Ok(typed(call, 0)?.string()?.into())
    }),
    (BOXES, "hashCode/1", |call| {
        Ok(typed(call, 0)?.hash_code()?.into())
    }),
    (BOXES, "compare/2", |call| {
        Ok(typed(call, 0)?.compare_to(&typed(call, 1)?)?.into())
    }),
    ("Integer Long Float Double", "sum/2", |call| {
        Operator::Add.apply(&typed(call, 0)?, &typed(call, 1)?)
    }),
    ("Integer Long Float Double", "max/2 min/2", |call| {
        let a = typed(call, 0)?;
        let b = typed(call, 1)?;
        Ok(if (a.compare_to(&b)? >= 0) == (call.name == "max") {
            a
        } else {
            b
        })
    }),
    ("Boolean", "parseBoolean/1", |call| {
        Ok((!call.args[0].is_null() && call.text(0)?.eq_ignore_ascii_case("true")).into())
    }),
    ("Boolean", "logicalAnd/2 logicalOr/2 logicalXor/2", |call| {
        let [a, b] = [typed(call, 0)?, typed(call, 1)?].map(|flag| flag.as_bool() == Some(true));
        Ok(Value::Bool(match call.name {
            "logicalAnd" => a && b,
            "logicalOr" => a || b,
            _ => a != b,
        }))
    }),
    ("Byte Short Integer Long", "valueOf/2", parse_integer),
    ("Byte", "parseByte/1 parseByte/2", parse_integer),
    ("Short", "parseShort/1 parseShort/2", parse_integer),
    ("Integer", "parseInt/1 parseInt/2", parse_integer),
    ("Long", "parseLong/1 parseLong/2", parse_integer),
    ("Float", "parseFloat/1", parse_decimal),
    ("Double", "parseDouble/1", parse_decimal),
    ("Float Double", "isNaN/1", |call| {
        Ok(call.double(0)?.is_nan().into())
    }),
    ("Float Double", "isFinite/1", |call| {
        Ok(call.double(0)?.is_finite().into())
    }),
    ("Float Double", "isInfinite/1", |call| {
        Ok(call.double(0)?.is_infinite().into())
    }),
    ("Integer Long", "signum/1", |call| {
        Ok(Value::Int(call.long(0)?.signum() as i32))
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    Some(match (class, name) {
        ("Math" | "StrictMath", "PI") => std::f64::consts::PI.into(),
        ("Math" | "StrictMath", "E") => std::f64::consts::E.into(),
        ("Boolean", "TRUE" | "FALSE") => (name == "TRUE").into(),
        ("Byte", "MAX_VALUE") => Value::Byte(i8::MAX),
        ("Byte", "MIN_VALUE") => Value::Byte(i8::MIN),
        ("Short", "MAX_VALUE") => Value::Short(i16::MAX),
        ("Short", "MIN_VALUE") => Value::Short(i16::MIN),
        ("Integer", "MAX_VALUE") => i32::MAX.into(),
        ("Integer", "MIN_VALUE") => i32::MIN.into(),
        ("Long", "MAX_VALUE") => i64::MAX.into(),
        ("Long", "MIN_VALUE") => i64::MIN.into(),
        ("Float", "MAX_VALUE") => f32::MAX.into(),
        ("Float", "MIN_VALUE") => f32::from_bits(1).into(),
        ("Float", "MIN_NORMAL") => f32::MIN_POSITIVE.into(),
        ("Double", "MIN_NORMAL") => f64::MIN_POSITIVE.into(),
        ("Character", "MIN_VALUE") => Value::Char(0),
        ("Character", "MAX_VALUE") => Value::Char(u16::MAX),
        ("Character", "MIN_RADIX") => Value::Int(2),
        ("Character", "MAX_RADIX") => Value::Int(36),
        ("Float", _) => Value::Float(constant("Double", name)?.as_f64()? as f32),
        ("Double", "MAX_VALUE") => f64::MAX.into(),
        ("Double", "MIN_VALUE") => f64::from_bits(1).into(),
        ("Double", "NaN") => f64::NAN.into(),
        ("Double", "POSITIVE_INFINITY") => f64::INFINITY.into(),
        ("Double", "NEGATIVE_INFINITY") => f64::NEG_INFINITY.into(),
        ("BigInteger", "ZERO") => Value::unsigned(0),
        ("BigInteger", "ONE") => Value::unsigned(1),
        ("BigInteger", "TEN") => Value::unsigned(10),
        _ => return None,
    })
}

/// The type that a class or a conversion is named after.
pub(super) fn primitive(name: &str) -> Primitive {
    match name {
        "Boolean" => Primitive::Boolean,
        "Character" => Primitive::Char,
        "Byte" | "byteValue" => Primitive::Byte,
        "Short" | "shortValue" => Primitive::Short,
        "Integer" | "intValue" => Primitive::Int,
        "Long" | "longValue" => Primitive::Long,
        "Float" | "floatValue" => Primitive::Float,
        _ => Primitive::Double,
    }
}

/// An argument as the type of the class.
fn typed(call: &Call<'_, '_>, index: usize) -> Flow<Value> {
    let value = &call.args[index];
    let target = primitive(call.class);
    // An `int` that fits is narrowed, as a constant is.
    let narrowed = matches!(value, Value::Int(_))
        .then(|| value.to_primitive(target, Cast::Explicit).ok())
        .flatten();
    narrowed
        .filter(|narrowed| narrowed.as_i64() == value.as_i64())
        .map_or_else(|| value.to_primitive(target, Cast::Implicit), Ok)
}

fn parse_integer(call: &mut Call<'_, '_>) -> Flow<Value> {
    if call.args[0].is_null() {
        throw!(NumberFormat, "Cannot parse null string");
    }
    parse_boxed(call.class, call.text(0)?, call.int_or(1, 10)?)
}

/// Reads an integer of the type that `class` boxes.
pub(super) fn parse_boxed(class: &str, text: &str, radix: i32) -> Flow<Value> {
    parse_in_radix(text, radix, |number| {
        let narrowed = Value::Long(number.to_i64()?)
            .to_primitive(primitive(class), Cast::Explicit)
            .ok();
        narrowed.filter(|narrowed| narrowed.as_i64() == number.to_i64())
    })
}

/// A radix that has digits.
pub(super) fn radix(radix: i32) -> Option<u32> {
    (2..=36).contains(&radix).then_some(radix as u32)
}

/// Reads an integer, which must be one that `narrow` takes.
pub(super) fn parse_in_radix<T>(
    text: &str,
    base: i32,
    narrow: impl FnOnce(BigInt) -> Option<T>,
) -> Flow<T> {
    // The library also reads underscores, and takes quadratic time.
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    let is_plain = digits.len() as u64 <= super::big_integers::DIGITS_MAX
        && digits.bytes().all(|digit| digit.is_ascii_alphanumeric());
    let number = if is_plain {
        radix(base).and_then(|radix| BigInt::from_str_radix(text, radix).ok())
    } else {
        None
    };
    number.and_then(narrow).ok_or_else(|| match base {
        10 => fault!(NumberFormat, "For input string: \"{text}\""),
        _ => fault!(
            NumberFormat,
            "For input string: \"{text}\" under radix {base}"
        ),
    })
}

fn parse_decimal(call: &mut Call<'_, '_>) -> Flow<Value> {
    let text = call.text(0)?.trim();
    let digits = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
    // Rust also reads `inf` and `nan`.
    let is_java =
        !digits.contains(['n', 'N']) || digits.ends_with("NaN") || digits.ends_with("Infinity");
    match if call.class == "Float" {
        digits.parse().map(Value::Float)
    } else {
        digits.parse().map(Value::Double)
    } {
        Ok(number) if is_java => Ok(number),
        _ if text.is_empty() => throw!(NumberFormat, "empty String"),
        _ => throw!(NumberFormat, "For input string: \"{text}\""),
    }
}
