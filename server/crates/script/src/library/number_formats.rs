//! `DecimalFormat`, `NumberFormat` and `DecimalFormatSymbols`.

use super::enums::ROUNDING_MODE;
use super::{Call, Members, Statics, characters, decimals, locales, void};
use crate::budget;
use crate::decimal_format::DecimalFormat;
use crate::fault::{Flow, fault, throw};
use crate::value::family::{BIG_DECIMAL, BIG_INTEGER, NUMBER, NUMBER_FORMAT, SYMBOLS};
use crate::value::{Class, Object, Value};
use bigdecimal::BigDecimal;
use bigdecimal::num_traits::ToPrimitive;
use parking_lot::{Mutex, MutexGuard};

const PATTERN_BYTES_MAX: usize = 1_000;
/// The most digits that a `double` has before or after its point, as in Java.
const DIGITS_MAX: i32 = 340;

/// The decimal separator and the grouping separator.
static SEPARATORS: Class = Class {
    name: "java.text.DecimalFormatSymbols",
    family: SYMBOLS,
    text: None,
};

pub(super) const MEMBERS: Members = &[
    (NUMBER_FORMAT, "format/1", |call| {
        state(call)?.print(&call.args[0])
    }),
    (NUMBER_FORMAT, "parse/1 parseObject/1", |call| {
        state(call)?.parse(call.text(0)?)
    }),
    (NUMBER_FORMAT, "applyPattern/1", |call| {
        let mut state = state(call)?;
        state.format = pattern(call.text(0)?, state.format.separators)?;
        Ok(Value::Null)
    }),
    (
        NUMBER_FORMAT,
        "setMinimumFractionDigits/1 setMaximumFractionDigits/1 setMinimumIntegerDigits/1",
        |call| {
            let mut state = state(call)?;
            let count = call.int(0)?.clamp(0, DIGITS_MAX) as usize;
            let bounds = if call.name.contains("Fraction") {
                &mut state.format.fractions
            } else {
                &mut state.format.integers
            };
            *bounds = if call.name.contains("Minimum") {
                (count, bounds.1.max(count))
            } else {
                (bounds.0.min(count), count)
            };
            Ok(Value::Null)
        },
    ),
    (NUMBER_FORMAT, "getMinimumFractionDigits/0", |call| {
        Ok(Value::size(state(call)?.format.fractions.0))
    }),
    (NUMBER_FORMAT, "getMaximumFractionDigits/0", |call| {
        Ok(Value::size(state(call)?.format.fractions.1))
    }),
    (NUMBER_FORMAT, "setGroupingUsed/1", |call| {
        let mut state = state(call)?;
        state.format.group = call.args[0]
            .boolean()?
            .then_some(state.format.group.unwrap_or(3));
        Ok(Value::Null)
    }),
    (NUMBER_FORMAT, "setGroupingSize/1", |call| {
        state(call)?.format.group = usize::try_from(call.int(0)?).ok().filter(|size| *size > 0);
        Ok(Value::Null)
    }),
    (NUMBER_FORMAT, "setRoundingMode/1", |call| {
        state(call)?.rounding = ROUNDING_MODE.ordinal(&call.args[0])?;
        Ok(Value::Null)
    }),
    (NUMBER_FORMAT, "getRoundingMode/0", |call| {
        Ok(Value::Constant(&ROUNDING_MODE, state(call)?.rounding))
    }),
    (NUMBER_FORMAT, "setParseBigDecimal/1", |call| {
        state(call)?.parses_decimals = call.args[0].boolean()?;
        Ok(Value::Null)
    }),
    (NUMBER_FORMAT, "setDecimalFormatSymbols/1", |call| {
        state(call)?.format.separators = separators(&call.args[0])?;
        Ok(Value::Null)
    }),
    (NUMBER_FORMAT, "getDecimalFormatSymbols/0", |call| {
        symbols(state(call)?.format.separators)
    }),
    (
        SYMBOLS,
        "getDecimalSeparator/0 getGroupingSeparator/0",
        |call| call.this.field(usize::from(call.name.contains("Grouping"))),
    ),
    (
        SYMBOLS,
        "setDecimalSeparator/1 setGroupingSeparator/1",
        |call| {
            void(call.this.set_field(
                usize::from(call.name.contains("Grouping")),
                Value::Char(characters::letter(&call.args[0])? as u16),
            ))
        },
    ),
];

pub(super) const STATICS: Statics = &[
    ("DecimalFormat", "new/0 new/1 new/2", |call| {
        let source = if call.args.is_empty() {
            "#,##0.###"
        } else {
            call.text(0)?
        };
        number_format(pattern(
            source,
            call.args.get(1).map_or(Ok(('.', ',')), separators)?,
        )?)
    }),
    (
        "NumberFormat",
        "getInstance/0 getInstance/1 getNumberInstance/0 getNumberInstance/1",
        |call| localized(call, "#,##0.###"),
    ),
    (
        "NumberFormat",
        "getIntegerInstance/0 getIntegerInstance/1",
        |call| localized(call, "#,##0"),
    ),
    ("NumberFormat", "getPercentInstance/0", |call| {
        localized(call, "#,##0%")
    }),
    ("NumberFormat", "getCurrencyInstance/0", |call| {
        localized(call, "$#,##0.00")
    }),
    (
        "DecimalFormatSymbols",
        "new/0 new/1 getInstance/0 getInstance/1",
        |call| symbols(locales::argument(call, 0)?.separators()),
    ),
];

/// Prints and parses numbers.
#[derive(Debug)]
pub struct NumberFormat {
    format: DecimalFormat,
    /// An ordinal of `RoundingMode`.
    rounding: usize,
    parses_decimals: bool,
}

fn pattern(source: &str, separators: (char, char)) -> Flow<DecimalFormat> {
    if source.len() > PATTERN_BYTES_MAX {
        throw!(
            IllegalArgument,
            "A number pattern has at most [{PATTERN_BYTES_MAX}] bytes."
        );
    }
    budget::bytes(source.len())?;
    let mut format = DecimalFormat::new(source)?;
    format.separators = separators;
    Ok(format)
}

fn number_format(format: DecimalFormat) -> Flow<Value> {
    let rounding = ROUNDING_MODE.position("HALF_EVEN").unwrap_or_default();
    Object::NumberFormat(Box::new(Mutex::new(NumberFormat {
        format,
        rounding,
        parses_decimals: false,
    })))
    .value()
}

fn localized(call: &Call<'_, '_>, source: &str) -> Flow<Value> {
    number_format(pattern(source, locales::argument(call, 0)?.separators())?)
}

fn state<'c>(call: &Call<'c, '_>) -> Flow<MutexGuard<'c, NumberFormat>> {
    let Some(Object::NumberFormat(format)) = call.this.as_object() else {
        return Err(call.this.class_cast_fault("java.text.NumberFormat"));
    };
    Ok(format.lock())
}

fn symbols((decimal, grouping): (char, char)) -> Flow<Value> {
    SEPARATORS.of(vec![
        Value::Char(decimal as u16),
        Value::Char(grouping as u16),
    ])
}

fn separators(symbols: &Value) -> Flow<(char, char)> {
    Ok((
        characters::letter(&SEPARATORS.cast(symbols)?.field(0)?)?,
        characters::letter(&symbols.field(1)?)?,
    ))
}

impl NumberFormat {
    fn print(&self, number: &Value) -> Flow<Value> {
        if !number.is(NUMBER | BIG_INTEGER | BIG_DECIMAL) {
            throw!(IllegalArgument, "Cannot format given Object as a Number");
        }
        budget::steps(200)?;
        let double = number.double()?;
        let places = self.format.fractions.1 as i64;
        if !double.is_finite() || self.format.is_scientific() {
            return Value::new_text(&self.format.print(double));
        }
        let exact = if matches!(number, Value::Float(_) | Value::Double(_)) {
            // The shortest digits are shown, but the binary value decides whether a last 5 is a
            // half.
            let scaled = double * self.format.factor;
            let shortest = decimals::parse(&format!("{scaled:e}"))?;
            let is_half = shortest.fractional_digit_count() == places + 1;
            if is_half {
                BigDecimal::try_from(scaled).unwrap_or(shortest)
            } else {
                shortest
            }
        } else {
            decimals::parse(&number.string()?)? * BigDecimal::from(self.format.factor as i64)
        };
        let rounded = decimals::rounded(
            &exact,
            places,
            decimals::rounding_mode(&Value::Constant(&ROUNDING_MODE, self.rounding))?,
        )?;
        Value::new_text(&self.format.with_affixes(
            double,
            &self.format.laid_out(&decimals::plain_text(&rounded.abs())),
        ))
    }

    fn parse(&self, text: &str) -> Flow<Value> {
        let digits = self
            .format
            .leading_number(text)
            .ok_or_else(|| fault!(Parse, "Unparseable number: \"{text}\""))?;
        let (digits, scale) = decimals::parse(&digits)?.into_bigint_and_scale();
        let number = BigDecimal::new(digits, scale + self.format.factor.log10().round() as i64);
        let whole = if number.is_integer() {
            number.to_i64()
        } else {
            None
        };
        match whole {
            _ if self.parses_decimals => decimals::value(number),
            Some(whole) => Ok(whole.into()),
            None => Ok(decimals::text(&number).parse::<f64>().ok().into()),
        }
    }
}
