//! The boxes of the primitive types, and `BigInteger` up to 128 bits.

use super::bits::in_radix;
use super::{Call, Members, Statics};
use crate::script::fault::{Flow, fault, throw};
use crate::script::value::family::{BIG_INTEGER, BOOLEAN, NUMBER};
use crate::script::value::{Cast, Object, Operator, Primitive, Value};

const BOXES: &str = "Boolean Byte Short Character Integer Long Float Double";

pub(super) const MEMBERS: Members = &[
    (NUMBER | BIG_INTEGER, "byteValue/0 shortValue/0 intValue/0 longValue/0 floatValue/0 doubleValue/0", |call| {
        call.this.to_primitive(primitive(call.name), Cast::Explicit)
    }),
    (BOOLEAN, "booleanValue/0", |call| Ok(call.this.clone())),
    (NUMBER, "isNaN/0", |call| Ok(call.this.double()?.is_nan().into())),
    (NUMBER, "isInfinite/0", |call| Ok(call.this.double()?.is_infinite().into())),
    (NUMBER, "compareTo/1", |call| {
        Ok(call.this.compare_to(&call.args[0].to_primitive(call.this.primitive().unwrap_or(Primitive::Double), Cast::Implicit)?)?.into())
    }),
    (BIG_INTEGER, "add/1 subtract/1 multiply/1 divide/1 remainder/1 mod/1 min/1 max/1 gcd/1 and/1 or/1 xor/1", big_arithmetic),
    (BIG_INTEGER, "abs/0 negate/0 pow/1 shiftLeft/1 shiftRight/1", |call| {
        let (number, count) = (exact(call.this.big_integer())?, call.int_or(0, 0)?);
        let factor = || 2_i128.checked_pow(count.unsigned_abs());
        big(exact(match call.name {
            "abs" => number.checked_abs(),
            "negate" => number.checked_neg(),
            "pow" => number.checked_pow(u32::try_from(count).map_err(|_| fault!(Arithmetic, "Negative exponent"))?),
            name if (name == "shiftLeft") == (count >= 0) => factor().and_then(|factor| number.checked_mul(factor)),
            _ => Some(number >> count.unsigned_abs().min(i128::BITS - 1)),
        })?)
    }),
    (BIG_INTEGER, "signum/0", |call| Ok(Value::Int(exact(call.this.big_integer())?.signum() as i32))),
    (BIG_INTEGER, "toString/1", |call| Value::new_text(&in_radix(exact(call.this.big_integer())?, call.int(0)?))),
];

pub(super) const STATICS: Statics = &[
    (BOXES, "valueOf/1", |call| typed(call, 0)),
    (BOXES, "toString/1", |call| Ok(typed(call, 0)?.string()?.into())),
    (BOXES, "hashCode/1", |call| Ok(typed(call, 0)?.hash_code()?.into())),
    (BOXES, "compare/2", |call| Ok(typed(call, 0)?.compare_to(&typed(call, 1)?)?.into())),
    ("Integer Long Float Double", "sum/2", |call| Operator::Add.apply(&typed(call, 0)?, &typed(call, 1)?)),
    ("Integer Long Float Double", "max/2 min/2", |call| {
        let (a, b) = (typed(call, 0)?, typed(call, 1)?);
        Ok(if (a.compare_to(&b)? >= 0) == (call.name == "max") { a } else { b })
    }),
    ("Boolean", "parseBoolean/1", |call| Ok((!call.args[0].is_null() && call.text(0)?.eq_ignore_ascii_case("true")).into())),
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
    ("Float Double", "isNaN/1", |call| Ok(call.double(0)?.is_nan().into())),
    ("Float Double", "isFinite/1", |call| Ok(call.double(0)?.is_finite().into())),
    ("Float Double", "isInfinite/1", |call| Ok(call.double(0)?.is_infinite().into())),
    ("Integer Long", "signum/1", |call| Ok(Value::Int(call.long(0)?.signum() as i32))),
    ("BigInteger", "valueOf/1", |call| big(call.long(0)?.into())),
    ("BigInteger", "new/1 new/2", |call| {
        let (text, radix) = (call.text(0)?, call.int_or(1, 10)?);
        let number = (2..=36).contains(&radix).then(|| i128::from_str_radix(text, radix as u32).ok()).flatten();
        big(number.ok_or_else(|| fault!(NumberFormat, "For input string: \"{text}\""))?)
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    Some(match (class, name) {
        ("Math", "PI") => std::f64::consts::PI.into(),
        ("Math", "E") => std::f64::consts::E.into(),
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
fn primitive(name: &str) -> Primitive {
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
    call.args[index].to_primitive(primitive(call.class), Cast::Implicit)
}

fn parse_integer(call: &mut Call<'_, '_>) -> Flow<Value> {
    if call.args[0].is_null() {
        throw!(NumberFormat, "Cannot parse null string");
    }
    parse_in_radix(call.class, call.text(0)?, call.int_or(1, 10)?)
}

/// Reads an integer of the type that `class` boxes.
pub(super) fn parse_in_radix(class: &str, text: &str, radix: i32) -> Flow<Value> {
    let number = (2..=36).contains(&radix).then(|| i64::from_str_radix(text, radix as u32).ok()).flatten();
    let narrowed = number.and_then(|number| Value::Long(number).to_primitive(primitive(class), Cast::Explicit).ok());
    narrowed.filter(|narrowed| narrowed.as_i64() == number).ok_or_else(|| match radix {
        10 => fault!(NumberFormat, "For input string: \"{text}\""),
        _ => fault!(NumberFormat, "For input string: \"{text}\" under radix {radix}"),
    })
}

fn parse_decimal(call: &mut Call<'_, '_>) -> Flow<Value> {
    let text = call.text(0)?.trim();
    let digits = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
    // Rust also reads `inf` and `nan`.
    let is_java = !digits.contains(['n', 'N']) || digits.ends_with("NaN") || digits.ends_with("Infinity");
    match if call.class == "Float" { digits.parse().map(Value::Float) } else { digits.parse().map(Value::Double) } {
        Ok(number) if is_java => Ok(number),
        _ if text.is_empty() => throw!(NumberFormat, "empty String"),
        _ => throw!(NumberFormat, "For input string: \"{text}\""),
    }
}

fn big(number: i128) -> Flow<Value> {
    Object::BigInteger(number.to_string()).value()
}

fn big_arithmetic(call: &mut Call<'_, '_>) -> Flow<Value> {
    if !call.args[0].is(BIG_INTEGER) {
        return Err(call.args[0].class_cast_fault("java.math.BigInteger"));
    }
    let result = call.this.big_integer().zip(call.args[0].big_integer()).and_then(|(a, b)| match call.name {
        "add" => a.checked_add(b),
        "subtract" => a.checked_sub(b),
        "multiply" => a.checked_mul(b),
        "divide" => a.checked_div(b),
        "remainder" => a.checked_rem(b),
        "min" => Some(a.min(b)),
        "max" => Some(a.max(b)),
        "and" => Some(a & b),
        "or" => Some(a | b),
        "xor" => Some(a ^ b),
        "gcd" => std::iter::successors(Some((a, b)), |(a, b)| (*b != 0).then(|| (*b, a.wrapping_rem(*b)))).last()?.0.checked_abs(),
        _ => a.checked_rem_euclid(b),
    });
    big(exact(result)?)
}

fn exact(result: Option<i128>) -> Flow<i128> {
    result.ok_or_else(|| fault!(Arithmetic, "BigInteger divide by zero, or a number of more than 128 bits"))
}
