//! `BigInteger`.

use super::{Call, Members, Statics, numbers};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::value::family::{BIG_DECIMAL, BIG_INTEGER};
use crate::value::{Cast, ListKind, Object, Type, Value};
use bigdecimal::num_bigint::BigInt;
use bigdecimal::num_traits::{Euclid, Signed, ToPrimitive, Zero};

/// The most digits of a big number, and the largest scale. Arithmetic takes quadratic time and
/// cannot be interrupted.
pub(super) const DIGITS_MAX: u64 = 10_000;

pub(super) const MEMBERS: Members = &[
    (
        BIG_INTEGER,
        "add/1 subtract/1 multiply/1 divide/1 remainder/1 mod/1 min/1 max/1 gcd/1 and/1 or/1 xor/1 andNot/1",
        |call| {
            big(&arithmetic(
                call.name,
                integer(call.this)?,
                integer(&call.args[0])?,
            )?)
        },
    ),
    (BIG_INTEGER, "divideAndRemainder/1", |call| {
        let part = |name: &str| {
            big(&arithmetic(
                name,
                integer(call.this)?,
                integer(&call.args[0])?,
            )?)
        };
        ListKind::Array(None).of(vec![part("divide")?, part("remainder")?])
    }),
    (BIG_INTEGER, "abs/0", |call| big(&integer(call.this)?.abs())),
    (BIG_INTEGER, "negate/0", |call| big(&-integer(call.this)?)),
    (BIG_INTEGER, "not/0", |call| big(&!integer(call.this)?)),
    (BIG_INTEGER, "pow/1", |call| {
        big(&power(&integer(call.this)?, call.int(0)?)?)
    }),
    (BIG_INTEGER, "modPow/2 modInverse/1", modular),
    (BIG_INTEGER, "shiftLeft/1 shiftRight/1", |call| {
        let number = integer(call.this)?;
        let count = call.int(0)?;
        if (call.name == "shiftLeft") != (count >= 0) {
            return big(&(number >> count.unsigned_abs()));
        }
        charge(u64::from(count.unsigned_abs()) / 4)
            .and_then(|()| big(&(number << count.unsigned_abs())))
    }),
    (
        BIG_INTEGER,
        "testBit/1 setBit/1 clearBit/1 flipBit/1",
        |call| {
            let mut number = integer(call.this)?;
            let bit = u64::try_from(call.int(0)?)
                .map_err(|_| fault!(Arithmetic, "Negative bit address"))?;
            let is_set = number.bit(bit);
            if call.name == "testBit" {
                return Ok(is_set.into());
            }
            charge(bit / 4)?;
            number.set_bit(
                bit,
                call.name == "setBit" || (call.name == "flipBit" && !is_set),
            );
            big(&number)
        },
    ),
    (BIG_INTEGER, "bitLength/0 bitCount/0", |call| {
        let number = integer(call.this)?;
        let bits = if number.is_negative() {
            !number
        } else {
            number
        };
        Ok(Value::Int(if call.name == "bitLength" {
            bits.bits()
        } else {
            bits.magnitude().count_ones()
        } as i32))
    }),
    (BIG_INTEGER, "getLowestSetBit/0", |call| {
        Ok(integer(call.this)?
            .trailing_zeros()
            .map_or(-1, |bit| bit as i32)
            .into())
    }),
    (BIG_INTEGER, "signum/0", |call| {
        Ok(integer(call.this)?.signum().to_i32().into())
    }),
    (BIG_INTEGER, "toString/1", |call| {
        Value::new_text(
            &integer(call.this)?.to_str_radix(numbers::radix(call.int(0)?).unwrap_or(10)),
        )
    }),
    (BIG_INTEGER, "toByteArray/0", |call| {
        super::encodings::byte_array(&integer(call.this)?.to_signed_bytes_be())
    }),
    (
        BIG_INTEGER | BIG_DECIMAL,
        "byteValueExact/0 shortValueExact/0 intValueExact/0 longValueExact/0",
        exact,
    ),
];

pub(super) const STATICS: Statics = &[
    ("BigInteger", "valueOf/1", |call| big(&call.long(0)?.into())),
    ("BigInteger", "new/1 new/2", |call| {
        charge(call.text(0)?.len() as u64)?;
        big(&numbers::parse_in_radix(
            call.text(0)?,
            call.int_or(1, 10)?,
            Some,
        )?)
    }),
];

/// Charges for arithmetic on a number of so many digits.
pub(super) fn charge(digits: u64) -> Flow<()> {
    if digits > DIGITS_MAX {
        throw!(Arithmetic, "A number has at most [{DIGITS_MAX}] digits.");
    }
    budget::steps((32 + digits + digits * digits / 256) as usize)
}

pub(super) fn digits_of(number: &BigInt) -> u64 {
    number.bits() * 3 / 10
}

pub(super) fn big(number: &BigInt) -> Flow<Value> {
    charge(digits_of(number))?;
    Object::BigInteger(number.to_string()).value()
}

pub(super) fn integer(value: &Value) -> Flow<BigInt> {
    let Some(Object::BigInteger(digits)) = value.as_object() else {
        return Err(value.class_cast_fault("java.math.BigInteger"));
    };
    charge(digits.len() as u64)?;
    digits
        .parse()
        .map_err(|_| fault!(NumberFormat, "For input string: \"{digits}\""))
}

pub(super) fn power(base: &BigInt, exponent: i32) -> Flow<BigInt> {
    let exponent = u32::try_from(exponent).map_err(|_| fault!(Arithmetic, "Negative exponent"))?;
    charge(base.bits().saturating_sub(1) * u64::from(exponent) * 3 / 10)?;
    Ok(base.pow(exponent))
}

fn arithmetic(name: &str, a: BigInt, b: BigInt) -> Flow<BigInt> {
    Ok(match name {
        "add" => a + b,
        "subtract" => a - b,
        "multiply" => a * b,
        "divide" | "remainder" if b.is_zero() => throw!(Arithmetic, "BigInteger divide by zero"),
        "divide" => a / b,
        "remainder" => a % b,
        "mod" if !b.is_positive() => throw!(Arithmetic, "BigInteger: modulus not positive"),
        "mod" => Euclid::rem_euclid(&a, &b),
        "min" => a.min(b),
        "max" => a.max(b),
        "and" => a & b,
        "or" => a | b,
        "xor" => a ^ b,
        "andNot" => a & !b,
        _ => {
            let mut a = a;
            let mut b = b;
            while !b.is_zero() {
                budget::steps(8 + b.bits() as usize / 64)?;
                let rest = &a % &b;
                (a, b) = (b, rest);
            }
            a.abs()
        }
    })
}

fn modular(call: &mut Call<'_, '_>) -> Flow<Value> {
    let modulus = integer(&call.args[call.args.len() - 1])?;
    let exponent = if call.name == "modPow" {
        integer(&call.args[0])?
    } else {
        BigInt::from(-1)
    };
    let mut base = arithmetic("mod", integer(call.this)?, modulus.clone())?;
    budget::steps(((exponent.bits() + 64) * (1 + modulus.bits() / 64).pow(2)) as usize)?;
    if exponent.is_negative() {
        base = base
            .modinv(&modulus)
            .ok_or_else(|| fault!(Arithmetic, "BigInteger not invertible."))?;
    }
    big(&base.modpow(&exponent.abs(), &modulus))
}

fn exact(call: &mut Call<'_, '_>) -> Flow<Value> {
    let target = numbers::primitive(call.name.trim_end_matches("Exact"));
    let is_decimal = call.this.is(BIG_DECIMAL);
    let whole = if is_decimal {
        super::decimals::exact_integer(call.this)?
    } else {
        integer(call.this)?
    };
    let narrowed = whole
        .to_i64()
        .and_then(|long| Value::Long(long).to_primitive(target, Cast::Explicit).ok());
    narrowed
        .filter(|narrowed| narrowed.as_i64() == whole.to_i64())
        .ok_or_else(|| match is_decimal {
            true => fault!(Arithmetic, "Overflow"),
            false => fault!(
                Arithmetic,
                "BigInteger out of {} range",
                Type::Primitive(target)
            ),
        })
}
