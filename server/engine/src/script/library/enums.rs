//! The enums of `java.time`, and the English locales.

use super::{Call, Members, Statics};
use crate::script::Value;
use crate::script::fault::{Flow, fault};
use crate::script::value::family::CONSTANT;

/// An enum class.
#[derive(Debug)]
pub struct Enumeration {
    pub(in crate::script) class: &'static str,
    /// Separated by spaces.
    names: &'static str,
}

pub(super) static DAY_OF_WEEK: Enumeration =
    Enumeration { class: "java.time.DayOfWeek", names: "MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY" };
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
        YEAR_OF_ERA ERA OFFSET_SECONDS",
};
static ISO_FIELD: Enumeration =
    Enumeration { class: "java.time.temporal.IsoFields", names: "QUARTER_OF_YEAR WEEK_OF_WEEK_BASED_YEAR WEEK_BASED_YEAR DAY_OF_QUARTER" };
/// The results of the methods of `TemporalAdjusters` that take no argument, by the names of those.
static ADJUSTER: Enumeration = Enumeration {
    class: "java.time.temporal.TemporalAdjusters",
    names: "firstDayOfMonth lastDayOfMonth firstDayOfNextMonth firstDayOfYear lastDayOfYear firstDayOfNextYear",
};
static TEXT_STYLE: Enumeration =
    Enumeration { class: "java.time.format.TextStyle", names: "FULL FULL_STANDALONE SHORT SHORT_STANDALONE NARROW NARROW_STANDALONE" };
static LOCALE: Enumeration = Enumeration { class: "java.util.Locale", names: "ROOT ENGLISH US UK" };

pub(super) const MEMBERS: Members = &[
    (CONSTANT, "name/0", |call| Value::new_text(name(call.this)?)),
    (CONSTANT, "ordinal/0", |call| Ok(Value::size(parts(call.this)?.1))),
    (CONSTANT, "getValue/0", |call| Ok(Value::size(parts(call.this)?.1 + 1))),
    (CONSTANT, "length/1", |call| {
        let (enumeration, ordinal) = parts(call.this)?;
        if enumeration.class != MONTH.class {
            return Err(call.this.class_cast_fault(MONTH.class));
        }
        let year = if call.args[0].as_bool() == Some(true) { 2000 } else { 2001 };
        Ok(Value::Int(jiff::civil::Date::new(year, ordinal as i8 + 1, 1)?.days_in_month().into()))
    }),
    (CONSTANT, "getDisplayName/2", display_name),
    (CONSTANT, "plus/1 minus/1", |call| {
        let (enumeration, ordinal) = parts(call.this)?;
        let count = enumeration.names.split(' ').count() as i64;
        let distance = call.long(0)? % count * if call.name == "plus" { 1 } else { -1 };
        Ok(Value::Constant(enumeration, (ordinal as i64 + distance).rem_euclid(count) as usize))
    }),
];

pub(super) const STATICS: Statics = &[
    ("DayOfWeek Month ChronoUnit", "valueOf/1", |call| {
        call.text(0)
            .and_then(|name| constant(call.class, name).ok_or_else(|| fault!(IllegalArgument, "No enum constant {}.{name}", call.class)))
    }),
    ("DayOfWeek Month", "of/1", |call| match (call.class, call.int(0)?) {
        ("DayOfWeek", number @ 1..=7) => Ok(Value::Constant(&DAY_OF_WEEK, number as usize - 1)),
        ("Month", number @ 1..=12) => Ok(Value::Constant(&MONTH, number as usize - 1)),
        (class, number) => Err(fault!(DateTime, "Invalid value for {class}: {number}")),
    }),
    (
        "TemporalAdjusters",
        "firstDayOfMonth/0 lastDayOfMonth/0 firstDayOfNextMonth/0 firstDayOfYear/0 lastDayOfYear/0 firstDayOfNextYear/0",
        |call| Ok(ADJUSTER.names.split(' ').position(|name| name == call.name).map(|ordinal| Value::Constant(&ADJUSTER, ordinal)).into()),
    ),
    ("Locale", "getDefault/0", |_| Ok(constant("Locale", "US").into())),
];

impl Enumeration {
    fn name(&self, ordinal: usize) -> &'static str {
        self.names.split(' ').nth(ordinal).unwrap_or_default()
    }

    /// Java's `toString`.
    pub(in crate::script) fn text(&self, ordinal: usize) -> String {
        if self.class.starts_with("java.time.temporal") { camel_case(self.name(ordinal)) } else { self.name(ordinal).to_owned() }
    }
}

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    let all = [&DAY_OF_WEEK, &MONTH, &UNIT, &FIELD, &ISO_FIELD, &TEXT_STYLE, &LOCALE];
    let enumeration = all.into_iter().find(|known| known.class.rsplit('.').next() == Some(class))?;
    Some(Value::Constant(enumeration, enumeration.names.split(' ').position(|known| known == name)?))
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

fn camel_case(name: &str) -> String {
    name.split('_').map(|word| word[..1].to_owned() + &word[1..].to_lowercase()).collect()
}

fn display_name(call: &mut Call<'_, '_>) -> Flow<Value> {
    let mut text = camel_case(name(call.this)?);
    match (name(&call.args[0])?.trim_end_matches("_STANDALONE"), name(&call.args[1])?) {
        ("NARROW", _) => text.truncate(1),
        // The root locale has only short names.
        ("SHORT", _) | (_, "ROOT") => text.truncate(3),
        _ => {}
    }
    Value::new_text(&text)
}
