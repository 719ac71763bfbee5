//! The enums of the library.

use super::{Call, Members, Statics, locales};
use crate::Value;
use crate::fault::{Flow, fault};
use crate::value::ListKind;
use crate::value::family::CONSTANT;
use tandem_common::locale::{Names, TextStyle};

/// An enum class.
#[derive(Debug)]
pub struct Enumeration {
    pub(crate) class: &'static str,
    /// Separated by spaces.
    names: &'static str,
}

pub(super) static DAY_OF_WEEK: Enumeration = Enumeration {
    class: "java.time.DayOfWeek",
    names: "MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY",
};
pub(super) static MONTH: Enumeration = Enumeration {
    class: "java.time.Month",
    names: "JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER",
};
pub(super) static UNIT: Enumeration = Enumeration {
    class: "java.time.temporal.ChronoUnit",
    names: "NANOS MICROS MILLIS SECONDS MINUTES HOURS HALF_DAYS DAYS WEEKS MONTHS YEARS DECADES CENTURIES MILLENNIA",
};
static FIELD: Enumeration = Enumeration {
    class: "java.time.temporal.ChronoField",
    names: "NANO_OF_SECOND MICRO_OF_SECOND MILLI_OF_SECOND MILLI_OF_DAY SECOND_OF_MINUTE SECOND_OF_DAY MINUTE_OF_HOUR MINUTE_OF_DAY \
        HOUR_OF_DAY DAY_OF_WEEK DAY_OF_MONTH DAY_OF_YEAR EPOCH_DAY ALIGNED_WEEK_OF_YEAR MONTH_OF_YEAR YEAR INSTANT_SECONDS \
        NANO_OF_DAY MICRO_OF_DAY HOUR_OF_AMPM CLOCK_HOUR_OF_AMPM CLOCK_HOUR_OF_DAY AMPM_OF_DAY ALIGNED_WEEK_OF_MONTH PROLEPTIC_MONTH \
        YEAR_OF_ERA ERA OFFSET_SECONDS ALIGNED_DAY_OF_WEEK_IN_MONTH ALIGNED_DAY_OF_WEEK_IN_YEAR",
};
static ISO_FIELD: Enumeration = Enumeration {
    class: "java.time.temporal.IsoFields",
    names: "QUARTER_OF_YEAR WEEK_OF_WEEK_BASED_YEAR WEEK_BASED_YEAR DAY_OF_QUARTER QUARTER_YEARS",
};
static TEXT_STYLE: Enumeration = Enumeration {
    class: "java.time.format.TextStyle",
    names: "FULL FULL_STANDALONE SHORT SHORT_STANDALONE NARROW NARROW_STANDALONE",
};
pub(super) static RESOLVER_STYLE: Enumeration = Enumeration {
    class: "java.time.format.ResolverStyle",
    names: "STRICT SMART LENIENT",
};
static SIGN_STYLE: Enumeration = Enumeration {
    class: "java.time.format.SignStyle",
    names: "NORMAL ALWAYS NEVER NOT_NEGATIVE EXCEEDS_PAD",
};
pub(super) static ROUNDING_MODE: Enumeration = Enumeration {
    class: "java.math.RoundingMode",
    names: "UP DOWN CEILING FLOOR HALF_UP HALF_DOWN HALF_EVEN UNNECESSARY",
};
pub(super) static NORMAL_FORM: Enumeration = Enumeration {
    class: "java.text.Normalizer.Form",
    names: "NFD NFC NFKD NFKC",
};

static ALL: [&Enumeration; 10] = [
    &DAY_OF_WEEK,
    &MONTH,
    &UNIT,
    &FIELD,
    &ISO_FIELD,
    &TEXT_STYLE,
    &RESOLVER_STYLE,
    &SIGN_STYLE,
    &ROUNDING_MODE,
    &NORMAL_FORM,
];

pub(super) const MEMBERS: Members = &[
    (CONSTANT, "name/0", |call| Value::new_text(name(call.this)?)),
    (CONSTANT, "ordinal/0", |call| {
        Ok(Value::size(parts(call.this)?.1))
    }),
    (CONSTANT, "getValue/0", |call| {
        Ok(Value::size(parts(call.this)?.1 + 1))
    }),
    (
        CONSTANT,
        "length/1 minLength/0 maxLength/0 firstDayOfYear/1",
        |call| {
            let is_leap = call
                .args
                .first()
                .map_or(Ok(call.name == "maxLength"), Value::boolean)?;
            let first = jiff::civil::Date::new(
                if is_leap { 2000 } else { 2001 },
                MONTH.ordinal(call.this)? as i8 + 1,
                1,
            )?;
            Ok(Value::Int(if call.name == "firstDayOfYear" {
                first.day_of_year().into()
            } else {
                first.days_in_month().into()
            }))
        },
    ),
    (CONSTANT, "firstMonthOfQuarter/0", |call| {
        Ok(Value::Constant(&MONTH, MONTH.ordinal(call.this)? / 3 * 3))
    }),
    (CONSTANT, "getDisplayName/2", display_name),
    (CONSTANT, "plus/1 minus/1", |call| {
        let (enumeration, ordinal) = parts(call.this)?;
        let count = enumeration.names.split(' ').count() as i64;
        let distance = call.long(0)? % count * if call.name == "plus" { 1 } else { -1 };
        Ok(Value::Constant(
            enumeration,
            (ordinal as i64 + distance).rem_euclid(count) as usize,
        ))
    }),
];

pub(super) const STATICS: Statics = &[
    (
        "DayOfWeek Month ChronoUnit RoundingMode TextStyle",
        "values/0",
        |call| {
            let all = named(call.class)
                .into_iter()
                .flat_map(|class| class.names.split(' ').filter_map(|name| class.value(name)));
            ListKind::Array(None).of(all.collect())
        },
    ),
    (
        "DayOfWeek Month ChronoUnit ChronoField RoundingMode TextStyle",
        "valueOf/1",
        |call| {
            call.text(0).and_then(|name| {
                constant(call.class, name).ok_or_else(|| {
                    fault!(IllegalArgument, "No enum constant {}.{name}", call.class)
                })
            })
        },
    ),
    ("DayOfWeek Month", "of/1", |call| {
        match (call.class, call.int(0)?) {
            ("DayOfWeek", number @ 1..=7) => Ok(Value::Constant(&DAY_OF_WEEK, number as usize - 1)),
            ("Month", number @ 1..=12) => Ok(Value::Constant(&MONTH, number as usize - 1)),
            (class, number) => Err(fault!(DateTime, "Invalid value for {class}: {number}")),
        }
    }),
];

impl Enumeration {
    fn name(&self, ordinal: usize) -> &'static str {
        self.names.split(' ').nth(ordinal).unwrap_or_default()
    }

    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.names.split(' ').position(|known| known == name)
    }

    pub(super) fn value(&'static self, name: &str) -> Option<Value> {
        Some(Value::Constant(self, self.position(name)?))
    }

    /// The ordinal of a constant of this class.
    pub(super) fn ordinal(&self, value: &Value) -> Flow<usize> {
        match value {
            Value::Constant(enumeration, ordinal) if enumeration.class == self.class => {
                Ok(*ordinal)
            }
            _ => Err(value.class_cast_fault(self.class)),
        }
    }

    /// Java's `toString`.
    pub(crate) fn text(&self, ordinal: usize) -> String {
        if self.class.starts_with("java.time.temporal") {
            camel_case(self.name(ordinal))
        } else {
            self.name(ordinal).to_owned()
        }
    }
}

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    named(class)?.value(name)
}

fn named(class: &str) -> Option<&'static Enumeration> {
    ALL.into_iter().find(|known| {
        known
            .class
            .trim_start_matches(|letter: char| !letter.is_ascii_uppercase())
            == class
    })
}

pub(super) fn parts(value: &Value) -> Flow<(&'static Enumeration, usize)> {
    if let Value::Constant(enumeration, ordinal) = value {
        Ok((enumeration, *ordinal))
    } else {
        Err(value.class_cast_fault("java.lang.Enum"))
    }
}

pub(super) fn name(value: &Value) -> Flow<&'static str> {
    parts(value).map(|(enumeration, ordinal)| enumeration.name(ordinal))
}

pub(super) fn camel_case(name: &str) -> String {
    name.split('_')
        .map(|word| word[..1].to_owned() + &word[1..].to_lowercase())
        .collect::<String>()
        .replace("Ampm", "AmPm")
}

pub(super) fn text_style(value: &Value) -> Flow<TextStyle> {
    TEXT_STYLE.ordinal(value).map(|ordinal| TextStyle {
        letters: [4, 3, 5][ordinal / 2],
        is_standalone: ordinal % 2 == 1,
    })
}

fn display_name(call: &mut Call<'_, '_>) -> Flow<Value> {
    let (list, class) = if MONTH.ordinal(call.this).is_ok() {
        (Names::Months, &MONTH)
    } else {
        (Names::Weekdays, &DAY_OF_WEEK)
    };
    let names = locales::locale(&call.args[1])?.names(list, text_style(&call.args[0])?);
    Value::new_text(
        names
            .get(class.ordinal(call.this)?)
            .copied()
            .unwrap_or_default(),
    )
}
