//! `BigDecimal` and `MathContext`. The scales of results are Java's.

use super::big_integers::{big, charge, digits_of, power};
use super::enums::ROUNDING_MODE;
use super::{Call, Members, Statics};
use crate::fault::{Flow, fault, throw};
use crate::value::family::{BIG_DECIMAL, MATH_CONTEXT};
use crate::value::{Class, ListKind, Object, Value};
use bigdecimal::num_bigint::BigInt;
use bigdecimal::num_traits::{Signed, ToPrimitive, Zero};
use bigdecimal::{BigDecimal, RoundingMode};
use std::sync::Arc;

/// The precision and the rounding mode.
static CONTEXT: Class = Class {
    name: "java.math.MathContext",
    family: MATH_CONTEXT,
    text: Some(|context| {
        Ok(format!(
            "precision={} roundingMode={}",
            context.field(0)?.int()?,
            context.field(1)?.string()?
        ))
    }),
};

pub(super) const MEMBERS: Members = &[
    (
        BIG_DECIMAL,
        "add/1 add/2 subtract/1 subtract/2 multiply/1 multiply/2 min/1 max/1",
        |call| {
            let a = decimal(call.this)?;
            let b = decimal(&call.args[0])?;
            let scale = scale(&a).max(scale(&b));
            let result = match call.name {
                "add" => (a + b).with_scale(scale),
                "subtract" => (a - b).with_scale(scale),
                "multiply" => product(&a, &b),
                name if a == b || (a < b) == (name == "min") => a,
                _ => b,
            };
            value(in_context(result, call.args.get(1))?)
        },
    ),
    (BIG_DECIMAL, "divide/1 divide/2", |call| {
        value(divide(
            &decimal(call.this)?,
            &decimal(&call.args[0])?,
            call.args.get(1),
        )?)
    }),
    (
        BIG_DECIMAL,
        "divideToIntegralValue/1 remainder/1 divideAndRemainder/1",
        |call| {
            let a = decimal(call.this)?;
            let b = decimal(&call.args[0])?;
            let whole = near_scale(&quotient(&a, &b, 0)?.0, scale(&a) - scale(&b));
            let taken = product(&whole, &b);
            let rest = (&a - &taken).with_scale(scale(&a).max(scale(&taken)));
            match call.name {
                "remainder" => value(rest),
                "divideToIntegralValue" => value(whole),
                _ => ListKind::Array(None).of(vec![value(whole)?, value(rest)?]),
            }
        },
    ),
    (BIG_DECIMAL, "abs/0 abs/1", |call| {
        value(in_context(decimal(call.this)?.abs(), call.args.first())?)
    }),
    (BIG_DECIMAL, "negate/0 negate/1", |call| {
        value(in_context(-decimal(call.this)?, call.args.first())?)
    }),
    (BIG_DECIMAL, "plus/0 plus/1 round/1", |call| {
        value(in_context(decimal(call.this)?, call.args.first())?)
    }),
    (BIG_DECIMAL, "pow/1 pow/2", |call| {
        let (digits, scale) = decimal(call.this)?.into_bigint_and_scale();
        let exponent = call.int(0)?;
        if exponent < 0 && call.args.len() == 1 {
            throw!(Arithmetic, "Invalid operation");
        }
        let result = checked(BigDecimal::new(
            power(&digits, exponent.saturating_abs())?,
            scale * i64::from(exponent).abs(),
        ))?;
        value(if exponent < 0 {
            divide(&1.into(), &result, call.args.get(1))?
        } else {
            in_context(result, call.args.get(1))?
        })
    }),
    (BIG_DECIMAL, "setScale/1 setScale/2", |call| {
        let mode = call.args.get(1).map_or(Ok(None), rounding_mode)?;
        value(rounded(&decimal(call.this)?, call.int(0)?.into(), mode)?)
    }),
    (
        BIG_DECIMAL,
        "movePointLeft/1 movePointRight/1 scaleByPowerOfTen/1",
        |call| {
            let (digits, old) = decimal(call.this)?.into_bigint_and_scale();
            let places = i64::from(call.int(0)?);
            let moved = checked(BigDecimal::new(
                digits,
                if call.name == "movePointLeft" {
                    old + places
                } else {
                    old - places
                },
            ))?;
            value(if call.name == "scaleByPowerOfTen" {
                moved
            } else {
                moved.with_scale(scale(&moved).max(0))
            })
        },
    ),
    (BIG_DECIMAL, "stripTrailingZeros/0", |call| {
        value(decimal(call.this)?.normalized())
    }),
    (BIG_DECIMAL, "ulp/0", |call| {
        value(BigDecimal::new(1.into(), scale(&decimal(call.this)?)))
    }),
    (BIG_DECIMAL, "scale/0", |call| {
        Ok(Value::Int(scale(&decimal(call.this)?) as i32))
    }),
    (BIG_DECIMAL, "precision/0", |call| {
        Ok(Value::Int(decimal(call.this)?.digits() as i32))
    }),
    (BIG_DECIMAL, "signum/0", |call| {
        Ok(decimal(call.this)?
            .into_bigint_and_scale()
            .0
            .signum()
            .to_i32()
            .into())
    }),
    (BIG_DECIMAL, "toPlainString/0", |call| {
        Value::new_text(&plain_text(&decimal(call.this)?))
    }),
    (BIG_DECIMAL, "toBigInteger/0", |call| {
        big(&decimal(call.this)?.with_scale(0).into_bigint_and_scale().0)
    }),
    (BIG_DECIMAL, "toBigIntegerExact/0", |call| {
        big(&exact_integer(call.this)?)
    }),
    (MATH_CONTEXT, "getPrecision/0", |call| call.this.field(0)),
    (MATH_CONTEXT, "getRoundingMode/0", |call| call.this.field(1)),
];

pub(super) const STATICS: Statics = &[
    ("BigDecimal", "new/1 new/2", |call| {
        value(in_context(parse(call.text(0)?)?, call.args.get(1))?)
    }),
    ("BigDecimal", "valueOf/1", |call| {
        value(parse(&Value::Double(call.double(0)?).string()?)?)
    }),
    ("MathContext", "new/1 new/2", context),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    let number = |number: i32| Value::Object(Arc::new(Object::BigDecimal(number.into())));
    let context = |precision: i32, mode: &str| {
        CONTEXT.constant(vec![precision.into(), ROUNDING_MODE.value(mode).into()])
    };
    Some(match (class, name) {
        ("BigDecimal", "ZERO") => number(0),
        ("BigDecimal", "ONE") => number(1),
        ("BigDecimal", "TEN") => number(10),
        ("MathContext", "UNLIMITED") => context(0, "HALF_UP"),
        ("MathContext", "DECIMAL32") => context(7, "HALF_EVEN"),
        ("MathContext", "DECIMAL64") => context(16, "HALF_EVEN"),
        ("MathContext", "DECIMAL128") => context(34, "HALF_EVEN"),
        _ => return None,
    })
}

fn context(call: &mut Call<'_, '_>) -> Flow<Value> {
    let mode = call
        .args
        .get(1)
        .cloned()
        .or_else(|| ROUNDING_MODE.value("HALF_UP"))
        .unwrap_or_default();
    rounding_mode(&mode)?;
    if call.int(0)? < 0 {
        throw!(IllegalArgument, "Digits < 0");
    }
    CONTEXT.of(vec![call.int(0)?.into(), mode])
}

/// `None` is `UNNECESSARY`.
pub(super) fn rounding_mode(value: &Value) -> Flow<Option<RoundingMode>> {
    use RoundingMode::{Ceiling, Down, Floor, HalfDown, HalfEven, HalfUp, Up};
    Ok([Up, Down, Ceiling, Floor, HalfUp, HalfDown, HalfEven]
        .get(ROUNDING_MODE.ordinal(value)?)
        .copied())
}

fn scale(number: &BigDecimal) -> i64 {
    number.fractional_digit_count()
}

fn checked(number: BigDecimal) -> Flow<BigDecimal> {
    charge(digits_of(&number.as_bigint_and_scale().0).max(scale(&number).unsigned_abs()))
        .map(|()| number)
}

pub(super) fn value(number: BigDecimal) -> Flow<Value> {
    Object::BigDecimal(checked(number)?).value()
}

fn decimal(value: &Value) -> Flow<BigDecimal> {
    let Some(Object::BigDecimal(number)) = value.as_object() else {
        return Err(value.class_cast_fault("java.math.BigDecimal"));
    };
    checked(number.clone())
}

pub(crate) fn parse(text: &str) -> Flow<BigDecimal> {
    charge(text.len() as u64)?;
    if let Some(letter) = text
        .chars()
        .find(|letter| !letter.is_ascii_digit() && !"+-.eE".contains(*letter))
    {
        throw!(
            NumberFormat,
            "Character {letter} is neither a decimal digit number, decimal point, nor \"e\" notation exponential mark."
        );
    }
    checked(
        text.parse()
            .map_err(|_| fault!(NumberFormat, "For input string: \"{text}\""))?,
    )
}

pub(super) fn exact_integer(value: &Value) -> Flow<BigInt> {
    Ok(rounded(&decimal(value)?, 0, None)?
        .into_bigint_and_scale()
        .0)
}

pub(super) fn rounded(
    number: &BigDecimal,
    scale: i64,
    mode: Option<RoundingMode>,
) -> Flow<BigDecimal> {
    charge(scale.unsigned_abs())?;
    let result = number.with_scale_round(scale, mode.unwrap_or(RoundingMode::Down));
    if mode.is_none() && result != *number {
        throw!(Arithmetic, "Rounding necessary");
    }
    Ok(result)
}

/// The precision and the rounding mode of a context; nothing if it does not round.
fn limits(context: Option<&Value>) -> Flow<Option<(i64, Option<RoundingMode>)>> {
    let Some(context) = context else {
        return Ok(None);
    };
    Ok(Some((
        CONTEXT.cast(context)?.field(0)?.long()?,
        rounding_mode(&context.field(1)?)?,
    ))
    .filter(|(precision, _)| *precision > 0))
}

fn in_context(mut number: BigDecimal, context: Option<&Value>) -> Flow<BigDecimal> {
    let Some((precision, mode)) = limits(context)? else {
        return Ok(number);
    };
    // Rounding 99.9 up adds a digit, which takes a second round.
    while number.digits() as i64 > precision {
        number = rounded(
            &number,
            scale(&number) - (number.digits() as i64 - precision),
            mode,
        )?;
    }
    Ok(number)
}

fn product(a: &BigDecimal, b: &BigDecimal) -> BigDecimal {
    BigDecimal::new(
        &*a.as_bigint_and_scale().0 * &*b.as_bigint_and_scale().0,
        scale(a) + scale(b),
    )
}

/// The same number with the scale that is nearest to the preferred one.
fn near_scale(number: &BigDecimal, preferred: i64) -> BigDecimal {
    number.with_scale(if number.is_zero() {
        preferred
    } else {
        scale(&number.normalized()).max(preferred)
    })
}

/// The quotient, cut off at a scale, and whether it is exact.
fn quotient(a: &BigDecimal, b: &BigDecimal, to_scale: i64) -> Flow<(BigDecimal, bool)> {
    if b.is_zero() {
        throw!(
            Arithmetic,
            "{}",
            if a.is_zero() {
                "Division undefined"
            } else {
                "Division by zero"
            }
        );
    }
    let shift = to_scale - scale(a) + scale(b);
    charge(shift.unsigned_abs())?;
    let widened = |number: &BigDecimal, places: i64| {
        number
            .with_scale(scale(number) + places.max(0))
            .into_bigint_and_scale()
            .0
    };
    let dividend = widened(a, shift);
    let divisor = widened(b, -shift);
    Ok((
        BigDecimal::new(&dividend / &divisor, to_scale),
        (dividend % divisor).is_zero(),
    ))
}

fn divide(a: &BigDecimal, b: &BigDecimal, context: Option<&Value>) -> Flow<BigDecimal> {
    let preferred = scale(a) - scale(b);
    let precision = limits(context)?.map(|(precision, _)| precision);
    // A quotient that ends does so within four places for each digit of the divisor.
    let places = precision.map_or(4 * b.digits() as i64, |precision| {
        precision + b.digits() as i64 + 1
    });
    match quotient(a, b, preferred + places)? {
        (exact, true) => in_context(near_scale(&exact, preferred), context),
        _ if precision.is_none() => throw!(
            Arithmetic,
            "Non-terminating decimal expansion; no exact representable decimal result."
        ),
        (cut, false) => {
            // A last digit stands for the rest, so that it is rounded as more than zero and never
            // as a half.
            let (digits, scale) = cut.into_bigint_and_scale();
            in_context(
                BigDecimal::new(&digits * 10 + digits.signum(), scale + 1),
                context,
            )
        }
    }
}

pub(super) fn plain_text(number: &BigDecimal) -> String {
    number.with_scale(scale(number).max(0)).to_plain_string()
}

/// Java's `toString`, which has an exponent if the scale is negative or the number is below a
/// millionth.
pub(crate) fn text(number: &BigDecimal) -> String {
    let exponent = number.digits() as i64 - 1 - scale(number);
    if scale(number) >= 0 && exponent >= -6 {
        return plain_text(number);
    }
    format!(
        "{}E{exponent:+}",
        plain_text(&BigDecimal::new(
            number.as_bigint_and_exponent().0,
            number.digits() as i64 - 1
        ))
    )
}
