//! The operators, with Java's promotion and overflow.

use super::{Cast, Object, Primitive, Type, Value, family};
use crate::fault::{Fault, Flow, fault, throw};
use crate::library::decimals;
use std::cmp::Ordering;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    And,
    Or,
    Xor,
    ShiftLeft,
    ShiftRight,
    ShiftUnsigned,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Same,
    NotSame,
    Less,
    AtMost,
    Greater,
    AtLeast,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unary {
    Plus,
    Minus,
    Complement,
}

impl Operator {
    const SYMBOLS: [(&str, Operator); 11] = [
        ("+", Operator::Add),
        ("-", Operator::Subtract),
        ("*", Operator::Multiply),
        ("/", Operator::Divide),
        ("%", Operator::Remainder),
        ("&", Operator::And),
        ("|", Operator::Or),
        ("^", Operator::Xor),
        ("<<", Operator::ShiftLeft),
        (">>", Operator::ShiftRight),
        (">>>", Operator::ShiftUnsigned),
    ];

    pub(crate) fn of(symbol: &str) -> Option<Operator> {
        Operator::SYMBOLS
            .iter()
            .find(|(known, _)| *known == symbol)
            .map(|(_, operator)| *operator)
    }

    /// The type of the result, if the operator applies to these types.
    #[inline]
    pub(crate) fn result(self, left: Primitive, right: Primitive) -> Option<Primitive> {
        let promoted = left.max(right).max(Primitive::Int);
        match self {
            Operator::And | Operator::Or | Operator::Xor
                if left.max(right) == Primitive::Boolean =>
            {
                Some(Primitive::Boolean)
            }
            _ if left.min(right) == Primitive::Boolean => None,
            Operator::Add
            | Operator::Subtract
            | Operator::Multiply
            | Operator::Divide
            | Operator::Remainder => Some(promoted),
            _ if promoted > Primitive::Long => None,
            Operator::And | Operator::Or | Operator::Xor => Some(promoted),
            Operator::ShiftLeft | Operator::ShiftRight | Operator::ShiftUnsigned => {
                Some(left.max(Primitive::Int))
            }
        }
    }

    pub(crate) fn apply(self, left: &Value, right: &Value) -> Flow<Value> {
        let result = left
            .operand()
            .zip(right.operand())
            .and_then(|(left, right)| self.result(left, right));
        let by_zero = || fault!(Arithmetic, "/ by zero");
        Ok(match result {
            Some(Primitive::Double) => {
                Value::Double(self.on_doubles(left.double()?, right.double()?))
            }
            // A double has enough digits for the result to round as if it were computed in floats.
            Some(Primitive::Float) => {
                Value::Float(self.on_doubles(left.float()?.into(), right.float()?.into()) as f32)
            }
            Some(Primitive::Long) => Value::Long(
                self.on_longs(left.long()?, right.long()?)
                    .ok_or_else(by_zero)?,
            ),
            Some(Primitive::Boolean) => Value::Bool(
                self.on_longs(left.boolean()?.into(), right.boolean()?.into()) == Some(1),
            ),
            Some(_) => Value::Int(
                self.on_ints(left.int()?, right.long()? as i32)
                    .ok_or_else(by_zero)?,
            ),
            None if self == Operator::Add
                && (left.as_str().is_some() || right.as_str().is_some()) =>
            {
                left.joined(right)?
            }
            None => {
                return Err(inapplicable(
                    Operator::SYMBOLS[self as usize].0,
                    left,
                    right,
                ));
            }
        })
    }

    /// For the five arithmetic operators.
    #[inline]
    pub(crate) fn on_doubles(self, a: f64, b: f64) -> f64 {
        match self {
            Operator::Add => a + b,
            Operator::Subtract => a - b,
            Operator::Multiply => a * b,
            Operator::Divide => a / b,
            _ => a % b,
        }
    }

    /// `None` for a division by zero.
    #[inline]
    pub(crate) fn on_longs(self, a: i64, b: i64) -> Option<i64> {
        Some(match self {
            Operator::Add => a.wrapping_add(b),
            Operator::Subtract => a.wrapping_sub(b),
            Operator::Multiply => a.wrapping_mul(b),
            Operator::Divide | Operator::Remainder if b == 0 => return None,
            Operator::Divide => a.wrapping_div(b),
            Operator::Remainder => a.wrapping_rem(b),
            Operator::And => a & b,
            Operator::Or => a | b,
            Operator::Xor => a ^ b,
            Operator::ShiftLeft => a.wrapping_shl(b as u32),
            Operator::ShiftRight => a.wrapping_shr(b as u32),
            Operator::ShiftUnsigned => (a as u64).wrapping_shr(b as u32) as i64,
        })
    }

    #[inline]
    pub(crate) fn on_ints(self, a: i32, b: i32) -> Option<i32> {
        let result = match self {
            Operator::ShiftLeft | Operator::ShiftRight => self.on_longs(a.into(), (b & 31).into()),
            Operator::ShiftUnsigned => self.on_longs((a as u32).into(), (b & 31).into()),
            _ => self.on_longs(a.into(), b.into()),
        };
        result.map(|long| long as i32)
    }
}

impl Comparison {
    const SYMBOLS: [(&str, Comparison); 8] = [
        ("==", Comparison::Equal),
        ("!=", Comparison::NotEqual),
        ("===", Comparison::Same),
        ("!==", Comparison::NotSame),
        ("<", Comparison::Less),
        ("<=", Comparison::AtMost),
        (">", Comparison::Greater),
        (">=", Comparison::AtLeast),
    ];

    pub(crate) fn of(symbol: &str) -> Option<Comparison> {
        Comparison::SYMBOLS
            .iter()
            .find(|(known, _)| *known == symbol)
            .map(|(_, comparison)| *comparison)
    }

    pub(crate) fn apply(self, left: &Value, right: &Value) -> Flow<bool> {
        let promoted = left
            .operand()
            .zip(right.operand())
            .and_then(|(left, right)| Operator::Add.result(left, right));
        Ok(match (promoted, self) {
            (Some(Primitive::Double), _) => {
                self.holds(left.double()?.partial_cmp(&right.double()?))
            }
            (Some(Primitive::Float), _) => self.holds(left.float()?.partial_cmp(&right.float()?)),
            (Some(_), _) => self.holds(left.long()?.partial_cmp(&right.long()?)),
            (None, Comparison::Equal) => left.equals(right)?,
            (None, Comparison::NotEqual) => !left.equals(right)?,
            (None, Comparison::Same) => left.is_same(right),
            (None, Comparison::NotSame) => !left.is_same(right),
            (None, _) => {
                return Err(inapplicable(
                    Comparison::SYMBOLS[self as usize].0,
                    left,
                    right,
                ));
            }
        })
    }

    /// `order` is `None` if a number is NaN.
    #[inline]
    pub(crate) fn holds(self, order: Option<Ordering>) -> bool {
        match self {
            Comparison::Equal | Comparison::Same => order.is_some_and(Ordering::is_eq),
            Comparison::NotEqual | Comparison::NotSame => order.is_none_or(Ordering::is_ne),
            Comparison::Less => order.is_some_and(Ordering::is_lt),
            Comparison::AtMost => order.is_some_and(Ordering::is_le),
            Comparison::Greater => order.is_some_and(Ordering::is_gt),
            Comparison::AtLeast => order.is_some_and(Ordering::is_ge),
        }
    }
}

impl Unary {
    /// The binary operation that gives the same result.
    pub(crate) fn as_binary(self) -> (Operator, i32) {
        match self {
            Unary::Plus => (Operator::Multiply, 1),
            Unary::Minus => (Operator::Multiply, -1),
            Unary::Complement => (Operator::Xor, -1),
        }
    }

    pub(crate) fn apply(self, value: &Value) -> Flow<Value> {
        let (operator, operand) = self.as_binary();
        let result = operator.apply(value, &Value::Int(operand));
        if result.is_err() && !value.is_null() {
            throw!(
                ClassCast,
                "Cannot apply [{}] operation to type [{}].",
                ["+", "-", "~"][self as usize],
                value.class_name()
            );
        }
        result
    }
}

#[cold]
fn inapplicable(symbol: &str, left: &Value, right: &Value) -> Box<Fault> {
    match (left, right) {
        (Value::Null, _) => Value::null_fault("left"),
        (_, Value::Null) => Value::null_fault("right"),
        _ => fault!(
            ClassCast,
            "Cannot apply [{symbol}] operation to types [{}] and [{}].",
            left.class_name(),
            right.class_name()
        ),
    }
}

impl Value {
    /// The `doubleValue()` of a number.
    #[inline]
    pub fn as_f64(&self) -> Option<f64> {
        match self {
            Value::Double(number) => Some(*number),
            Value::Float(number) => Some((*number).into()),
            Value::Object(_) => self.big_double(),
            _ => self.as_i64().map(|number| number as f64),
        }
    }

    /// The `longValue()` of a number.
    #[inline]
    pub fn as_i64(&self) -> Option<i64> {
        Some(match *self {
            Value::Byte(number) => number.into(),
            Value::Short(number) => number.into(),
            Value::Char(number) => number.into(),
            Value::Int(number) => number.into(),
            Value::Long(number) => number,
            Value::Float(number) => number as i64,
            Value::Double(number) => number as i64,
            _ => self.low_bits()?,
        })
    }

    fn digits(&self) -> Option<&str> {
        if let Object::BigInteger(digits) = self.as_object()? {
            Some(digits)
        } else {
            None
        }
    }

    #[inline(never)]
    fn big_double(&self) -> Option<f64> {
        if let Object::BigDecimal(number) = self.as_object()? {
            decimals::text(number).parse().ok()
        } else {
            self.digits()?.parse().ok()
        }
    }

    /// The lowest 64 bits of the whole part of a big number.
    #[inline(never)]
    fn low_bits(&self) -> Option<i64> {
        let low_bits = |digits: &str| {
            let size = digits
                .bytes()
                .filter(u8::is_ascii_digit)
                .fold(0_i64, |bits, digit| {
                    bits.wrapping_mul(10).wrapping_add((digit - b'0').into())
                });
            if digits.starts_with('-') {
                size.wrapping_neg()
            } else {
                size
            }
        };
        match self.as_object()? {
            Object::BigDecimal(number) => Some(low_bits(
                &number.with_scale(0).into_bigint_and_scale().0.to_string(),
            )),
            _ => self.digits().map(low_bits),
        }
    }

    /// The value of a `BigInteger` or a `BigDecimal`.
    pub(super) fn big_number(&self) -> Flow<Option<bigdecimal::BigDecimal>> {
        self.is(family::BIG_INTEGER | family::BIG_DECIMAL)
            .then(|| decimals::parse(&self.string()?))
            .transpose()
    }

    /// The type that the value has in an operation.
    #[inline]
    fn operand(&self) -> Option<Primitive> {
        self.primitive()
            .or_else(|| self.digits().map(|_| Primitive::Long))
    }

    #[inline]
    pub(crate) fn boolean(&self) -> Flow<bool> {
        self.as_bool()
            .ok_or_else(|| self.cannot_cast(Type::BOOLEAN, Cast::Implicit))
    }

    pub(crate) fn int(&self) -> Flow<i32> {
        let number = if self.operand() <= Some(Primitive::Int) {
            self.as_i64()
        } else {
            None
        };
        number
            .map(|number| number as i32)
            .ok_or_else(|| self.cannot_cast(Type::INT, Cast::Implicit))
    }

    pub(crate) fn long(&self) -> Flow<i64> {
        let number = if self.operand() <= Some(Primitive::Long) {
            self.as_i64()
        } else {
            None
        };
        number.ok_or_else(|| self.cannot_cast(Type::Primitive(Primitive::Long), Cast::Implicit))
    }

    fn float(&self) -> Flow<f32> {
        self.double().map(|number| number as f32)
    }

    pub(crate) fn double(&self) -> Flow<f64> {
        self.as_f64()
            .ok_or_else(|| self.cannot_cast(Type::DOUBLE, Cast::Implicit))
    }

    /// String concatenation.
    pub(crate) fn joined(&self, other: &Value) -> Flow<Value> {
        let mut text = String::with_capacity(
            self.as_str().map_or(24, str::len) + other.as_str().map_or(24, str::len),
        );
        self.print(&mut text)?;
        other.print(&mut text)?;
        Ok(text.into())
    }
}
