//! Integers as bits: radix forms, unsigned arithmetic and bit operations.

use super::numbers::{self, parse_boxed, parse_in_radix};
use super::{Call, Statics};
use crate::fault::{Flow, fault, throw};
use crate::value::Value;
use bigdecimal::num_bigint::BigInt;
use bigdecimal::num_traits::ToPrimitive;
use tandem_common::float::canonical;

pub(super) const STATICS: Statics = &[
    ("Integer Long", "toString/2", |call| {
        Value::new_text(&in_radix(signed(call, 0)?.into(), call.int(1)?))
    }),
    ("Integer Long", "toHexString/1", |call| {
        Value::new_text(&in_radix(bits(call, 0)?.into(), 16))
    }),
    ("Integer Long", "toOctalString/1", |call| {
        Value::new_text(&in_radix(bits(call, 0)?.into(), 8))
    }),
    ("Integer Long", "toBinaryString/1", |call| {
        Value::new_text(&in_radix(bits(call, 0)?.into(), 2))
    }),
    (
        "Integer Long",
        "toUnsignedString/1 toUnsignedString/2",
        |call| Value::new_text(&in_radix(bits(call, 0)?.into(), call.int_or(1, 10)?)),
    ),
    (
        "Integer",
        "parseUnsignedInt/1 parseUnsignedInt/2",
        parse_unsigned,
    ),
    (
        "Long",
        "parseUnsignedLong/1 parseUnsignedLong/2",
        parse_unsigned,
    ),
    ("Byte Short Integer Long", "decode/1", decode),
    ("Byte Short", "toUnsignedInt/1", |call| {
        Ok(Value::Int(bits(call, 0)? as i32))
    }),
    ("Byte Short Integer", "toUnsignedLong/1", |call| {
        Ok(Value::Long(bits(call, 0)? as i64))
    }),
    ("Integer Long", "compareUnsigned/2", |call| {
        Ok(Value::Int(bits(call, 0)?.cmp(&bits(call, 1)?) as i32))
    }),
    (
        "Integer Long",
        "divideUnsigned/2 remainderUnsigned/2",
        |call| {
            let a = bits(call, 0)?;
            let b = bits(call, 1)?;
            let result = if call.name == "divideUnsigned" {
                a.checked_div(b)
            } else {
                a.checked_rem(b)
            };
            Ok(of_bits(
                call,
                result.ok_or_else(|| fault!(Arithmetic, "/ by zero"))?,
            ))
        },
    ),
    ("Integer Long", "bitCount/1", |call| {
        Ok(Value::Int(bits(call, 0)?.count_ones() as i32))
    }),
    ("Integer Long", "numberOfLeadingZeros/1", |call| {
        Ok(Value::Int(
            (bits(call, 0)?.leading_zeros() - unused(call)) as i32,
        ))
    }),
    ("Integer Long", "numberOfTrailingZeros/1", |call| {
        Ok(Value::Int(
            bits(call, 0)?.trailing_zeros().min(width(call.class)) as i32,
        ))
    }),
    ("Integer Long", "highestOneBit/1", |call| {
        Ok(of_bits(
            call,
            bits(call, 0)?.checked_ilog2().map_or(0, |place| 1 << place),
        ))
    }),
    ("Integer Long", "lowestOneBit/1", |call| {
        bits(call, 0).map(|bits| of_bits(call, bits & bits.wrapping_neg()))
    }),
    ("Integer Long", "reverse/1", |call| {
        Ok(of_bits(call, bits(call, 0)?.reverse_bits() >> unused(call)))
    }),
    ("Integer Long", "reverseBytes/1", |call| {
        Ok(of_bits(call, bits(call, 0)?.swap_bytes() >> unused(call)))
    }),
    ("Integer Long", "rotateLeft/2 rotateRight/2", |call| {
        let bits = bits(call, 0)?;
        let distance = call.int(1)?;
        let left = if call.name == "rotateLeft" {
            distance
        } else {
            distance.wrapping_neg()
        } as u32;
        Ok(of_bits(
            call,
            if call.class == "Long" {
                bits.rotate_left(left)
            } else {
                (bits as u32).rotate_left(left).into()
            },
        ))
    }),
    (
        "Double",
        "doubleToLongBits/1 doubleToRawLongBits/1",
        |call| Ok(Value::Long(canonical(call.double(0)?).to_bits() as i64)),
    ),
    ("Float", "floatToIntBits/1 floatToRawIntBits/1", |call| {
        let number = call.double(0)? as f32;
        Ok(Value::Int(
            if number.is_nan() { f32::NAN } else { number }.to_bits() as i32,
        ))
    }),
    ("Double", "longBitsToDouble/1", |call| {
        Ok(Value::Double(f64::from_bits(call.long(0)? as u64)))
    }),
    ("Float", "intBitsToFloat/1", |call| {
        Ok(Value::Float(f32::from_bits(call.int(0)? as u32)))
    }),
];

/// The fields `SIZE` and `BYTES`.
pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    let size = Some(width(class) as i32).filter(|size| *size > 0)?;
    match name {
        "SIZE" => Some(size.into()),
        "BYTES" => Some((size / 8).into()),
        _ => None,
    }
}

/// Writes a number. As in Java, a radix outside 2 to 36 stands for 10.
fn in_radix(number: i128, radix: i32) -> String {
    BigInt::from(number).to_str_radix(numbers::radix(radix).unwrap_or(10))
}

/// The bits of a box; 0 for any other class.
fn width(class: &str) -> u32 {
    match class {
        "Byte" => 8,
        "Short" | "Character" => 16,
        "Integer" | "Float" => 32,
        "Long" | "Double" => 64,
        _ => 0,
    }
}

/// How many of 64 bits the class does not have.
fn unused(call: &Call<'_, '_>) -> u32 {
    u64::BITS - width(call.class)
}

fn signed(call: &Call<'_, '_>, index: usize) -> Flow<i64> {
    if call.class == "Long" {
        call.long(index)
    } else {
        call.int(index).map(i64::from)
    }
}

fn bits(call: &Call<'_, '_>, index: usize) -> Flow<u64> {
    Ok(signed(call, index)? as u64 & (u64::MAX >> unused(call)))
}

fn of_bits(call: &Call<'_, '_>, bits: u64) -> Value {
    if call.class == "Long" {
        Value::Long(bits as i64)
    } else {
        Value::Int(bits as i32)
    }
}

fn parse_unsigned(call: &mut Call<'_, '_>) -> Flow<Value> {
    let text = call.text(0)?;
    let radix = call.int_or(1, 10)?;
    if text.starts_with('-') {
        throw!(
            NumberFormat,
            "Illegal leading minus sign on unsigned string {text}."
        );
    }
    parse_in_radix(text, radix, |number| {
        number
            .to_u64()
            .filter(|bits| bits.leading_zeros() >= unused(call))
    })
    .map(|bits| of_bits(call, bits))
}

/// Reads a decimal, hexadecimal or octal literal.
fn decode(call: &mut Call<'_, '_>) -> Flow<Value> {
    let text = call.text(0)?;
    let (sign, literal) = text.split_at(usize::from(text.starts_with(['-', '+'])));
    let mut prefixes = [("0x", 16), ("0X", 16), ("#", 16), ("0", 8)].into_iter();
    let prefixed = if literal == "0" {
        None
    } else {
        prefixes.find_map(|(prefix, radix)| Some((literal.strip_prefix(prefix)?, radix)))
    };
    let (digits, radix) = prefixed.unwrap_or((literal, 10));
    if digits.starts_with(['-', '+']) {
        throw!(NumberFormat, "Sign character in wrong position");
    }
    parse_boxed(call.class, &format!("{sign}{digits}"), radix)
}
