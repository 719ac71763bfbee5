//! `DateTimeFormatter` and `SimpleDateFormat`. Patterns are those of date fields.

use super::dates::{CLASSES, convert, time, zone};
use super::{Call, MEMOS_MAX, Members, Statics, enums};
use crate::script::budget;
use crate::script::fault::{Flow, fault, throw};
use crate::script::value::family::{FORMATTER, SIMPLE_FORMAT, TEMPORAL};
use crate::script::value::{Object, Time, TimeKind, Value, Zone};
use jiff::ToSpan as _;
use jiff::fmt::temporal::Pieces;
use parking_lot::Mutex;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::mapping::field_types::{DateFormat, Moment, Rounding};

const PATTERN_BYTES_MAX: usize = 1_000;
const ISO_NAMES: &str = "ISO_INSTANT ISO_DATE_TIME ISO_ZONED_DATE_TIME ISO_OFFSET_DATE_TIME ISO_LOCAL_DATE_TIME ISO_DATE ISO_OFFSET_DATE \
    ISO_LOCAL_DATE ISO_TIME ISO_OFFSET_TIME ISO_LOCAL_TIME";

/// Date field patterns support only short day and month names. A full name is printed as the short one plus a marker, then substituted.
const FULL_NAMES: [(&str, char, &str); 2] = [
    ("EEEE", '\u{1}', "Monday Tuesday Wednesday Thursday Friday Saturday Sunday"),
    ("MMMM", '\u{2}', "January February March April May June July August September October November December"),
];
const RFC_1123: &str = "EEE, d MMM yyyy HH:mm:ss Z";

pub(super) const MEMBERS: Members = &[
    (TEMPORAL, "format/1", |call| formatter(&call.args[0])?.print(time(call.this)?)),
    (FORMATTER, "format/1", |call| formatter(call.this)?.print(time(&call.args[0])?)),
    (FORMATTER, "parse/1", |call| formatter(call.this)?.parse(call.text(0)?).map(Value::Time)),
    (FORMATTER, "withZone/1", |call| Object::Formatter(Formatter { zone: Some(zone(&call.args[0])?), ..formatter(call.this)? }).value()),
    (FORMATTER, "withLocale/1", |call| Ok(call.this.clone())),
    (SIMPLE_FORMAT, "format/1", |call| {
        let millis = call.args[0].as_i64().map_or_else(|| time(&call.args[0])?.millis(), Ok)?;
        formatter(call.this)?.print(Time::of_millis(TimeKind::Instant, millis))
    }),
    (SIMPLE_FORMAT, "parse/1", |call| {
        let text = call.text(0)?;
        let formatter = formatter(call.this)?;
        let parsed = formatter.parse(text).map_err(|_| fault!(Parse, "Unparseable date: \"{text}\""))?;
        Ok(formatter.in_default_century(parsed)?.to_kind(TimeKind::Date)?.into())
    }),
    (SIMPLE_FORMAT, "setTimeZone/1", |call| {
        if let Some(Object::SimpleDateFormat(formatter)) = call.this.as_object() {
            formatter.lock().zone = Some(zone(&call.args[0])?);
        }
        Ok(Value::Null)
    }),
];

pub(super) const STATICS: Statics = &[
    ("DateTimeFormatter", "ofPattern/1 ofPattern/2", of_pattern),
    ("SimpleDateFormat", "new/1 new/2", |call| {
        Object::SimpleDateFormat(Mutex::new(Formatter { zone: Some(Zone::UTC), ..formatter(&of_pattern(call)?)? })).value()
    }),
    (CLASSES, "parse/1 parse/2", |call| {
        let text = call.text(0)?;
        let usual = Formatter { layout: Layout::Iso("ISO_DATE_TIME"), zone: None };
        let parsed = call.args.get(1).map_or(Ok(usual), formatter)?.parse(text)?;
        let fits = match call.class {
            "ZonedDateTime" | "OffsetDateTime" | "Instant" => parsed.kind == TimeKind::Zoned,
            class => call.args.len() == 2 || Value::Time(parsed).class_name().ends_with(class),
        };
        if !fits {
            throw!(DateTimeParse, "Text '{text}' could not be parsed: Unable to obtain {}", call.class);
        }
        convert(parsed, call.class)
    }),
];

/// Prints and parses dates.
#[derive(Clone, Debug)]
pub struct Formatter {
    layout: Layout,
    zone: Option<Zone>,
}

#[derive(Clone, Debug)]
enum Layout {
    /// One of [`ISO_NAMES`].
    Iso(&'static str),
    /// A pattern, with the substitutions to apply to its output.
    Pattern(Arc<DateFormat>, Arc<[(String, &'static str)]>),
}

fn formatter(value: &Value) -> Flow<Formatter> {
    match value.as_object() {
        Some(Object::Formatter(formatter)) => Ok(formatter.clone()),
        Some(Object::SimpleDateFormat(formatter)) => Ok(formatter.lock().clone()),
        _ => Err(value.class_cast_fault("java.time.format.DateTimeFormatter")),
    }
}

fn of_pattern(call: &mut Call<'_, '_>) -> Flow<Value> {
    let locale = call.args.get(1).map_or(Ok("US"), enums::name)?;
    let (pattern, known) = (call.text(0)?, &mut call.machine.state.memos.formats);
    if let Some((.., formatter)) = known.iter().find(|(text, language, _)| text.as_str() == Some(pattern) && *language == locale) {
        return Ok(formatter.clone());
    }
    if pattern.len() > PATTERN_BYTES_MAX {
        throw!(IllegalArgument, "A date pattern has at most [{PATTERN_BYTES_MAX}] bytes.");
    }
    let formatter = Object::Formatter(Formatter { layout: Layout::of(pattern, locale)?, zone: None }).value()?;
    known.truncate(MEMOS_MAX - 1);
    known.push((call.args[0].clone(), locale, formatter.clone()));
    Ok(formatter)
}

impl Layout {
    fn of(pattern: &str, locale: &str) -> Flow<Layout> {
        let (mut marked, mut words) = (pattern.to_owned(), Vec::new());
        for (letters, mark, names) in FULL_NAMES.into_iter().filter(|(letters, ..)| locale != "ROOT" && pattern.contains(letters)) {
            marked = marked.replace(letters, &format!("{}{mark}", &letters[1..]));
            words.extend(names.split(' ').map(|name| (format!("{}{mark}", &name[..3]), name)));
        }
        Ok(Layout::Pattern(Arc::new(DateFormat::new(&marked)?), words.into()))
    }
}

impl Formatter {
    pub(super) fn named(name: &str) -> Option<Formatter> {
        let layout = match name {
            "RFC_1123_DATE_TIME" => Layout::Pattern(Arc::new(DateFormat::new(RFC_1123).ok()?), [("+0000".to_owned(), "GMT")].into()),
            _ => Layout::Iso(ISO_NAMES.split(' ').find(|known| *known == name)?),
        };
        Some(Formatter { layout, zone: None })
    }

    pub(in crate::script) fn estimated_bytes(&self) -> usize {
        if let Layout::Pattern(format, _) = &self.layout { format.name().len() * 32 } else { 0 }
    }

    fn print(&self, time: Time) -> Flow<Value> {
        budget::steps(100)?;
        let time = self.zone.filter(|_| matches!(time.kind, TimeKind::Zoned | TimeKind::Instant)).map_or(time, |zone| time.in_zone(zone));
        let local = time.local()?;
        Value::new_text(&match &self.layout {
            Layout::Iso("ISO_INSTANT") => time.to_kind(TimeKind::Instant)?.text()?,
            _ if time.kind == TimeKind::Instant => throw!(UnsupportedTemporalType, "Unsupported field: YearOfEra"),
            Layout::Pattern(format, words) => {
                let text =
                    format.print_moment_in(Moment { millis: time.millis()?, nanos: time.nanos as u32 % 1_000_000 }, &time.zone.rules());
                words.iter().fold(text, |text, (printed, word)| text.replace(printed, word))
            }
            Layout::Iso(name) => {
                let offset = if time.kind == TimeKind::Zoned && !name.contains("LOCAL") { time.offset_zone()?.id() } else { String::new() };
                match *name {
                    "ISO_DATE_TIME" | "ISO_ZONED_DATE_TIME" => format!("{local}{offset}{}", time.zone.suffix()),
                    _ if name.ends_with("DATE_TIME") => format!("{local}{offset}"),
                    _ if name.ends_with("DATE") => format!("{}{offset}", local.date()),
                    _ => format!("{}{offset}", local.time()),
                }
            }
        })
    }

    /// Moves a year of two digits into the century that ends 20 years from now, as `SimpleDateFormat` does.
    fn in_default_century(&self, time: Time) -> Flow<Time> {
        let Layout::Pattern(format, _) = &self.layout else { return Ok(time) };
        let letters: String = format.name().split('\'').step_by(2).collect();
        if !letters.as_bytes().chunk_by(|a, b| a == b).any(|run| run == b"yy") {
            return Ok(time);
        }
        let (local, now) = (time.local()?, Time::of_millis(TimeKind::Instant, clock::wall_millis()).local()?);
        let is_late = now.checked_add(20.years()).is_ok_and(|end| local >= end);
        local.checked_sub(100.years()).ok().filter(|_| is_late).map_or(Ok(time), |local| Time::of_local(time.kind, local, time.zone))
    }

    /// The result is zoned if the text or the formatter has a zone.
    fn parse(&self, text: &str) -> Flow<Time> {
        budget::steps(100)?;
        let parsed = match &self.layout {
            Layout::Iso(_) => parse_iso(text),
            Layout::Pattern(format, words) => {
                parse_pattern(format, &words.iter().fold(text.to_owned(), |text, (printed, word)| text.replace(word, printed)))
            }
        };
        match (parsed.ok_or_else(|| fault!(DateTimeParse, "Text '{text}' could not be parsed"))?, self.zone) {
            (time, None) => Ok(time),
            (time, Some(zone)) if time.kind == TimeKind::Zoned => Ok(time.in_zone(zone)),
            (time, Some(zone)) => Time::of_local(TimeKind::Zoned, time.local()?, zone),
        }
    }
}

fn zone_of(rules: &jiff::tz::TimeZone) -> Option<Zone> {
    match rules.to_fixed_offset() {
        Ok(offset) => Zone::of_seconds(offset.seconds().into()).ok(),
        Err(_) => Zone::named(rules.iana_name()?).ok(),
    }
}

fn parse_iso(text: &str) -> Option<Time> {
    if text.get(2..3) == Some(":") {
        return parse_iso(&format!("1970-01-01T{text}"))?.to_kind(TimeKind::LocalTime).ok();
    }
    // jiff also takes a space for the `T`, and dates without hyphens.
    let pieces = Pieces::parse(text).ok().filter(|_| !text.contains(' ') && text.get(4..5) == Some("-"))?;
    let local = pieces.date().to_datetime(pieces.time().unwrap_or_default());
    let Some(offset) = pieces.to_numeric_offset() else {
        return Time::of_local(if pieces.time().is_some() { TimeKind::LocalDateTime } else { TimeKind::LocalDate }, local, Zone::UTC).ok();
    };
    let time = Time::of_local(TimeKind::Zoned, local, Zone::of_seconds(offset.seconds().into()).ok()?).ok()?;
    text.split_once('[').map_or(Some(time), |(_, region)| Some(time.in_zone(Zone::named(region.trim_end_matches(']')).ok()?)))
}

fn parse_pattern(format: &DateFormat, text: &str) -> Option<Time> {
    let moment = format.parse_moment(text, Rounding::Down, None).ok()?;
    let time = Time::of_nanos(TimeKind::LocalDateTime, i128::from(moment.millis) * 1_000_000 + i128::from(moment.nanos)).ok()?;
    format.zone_in(text).map_or(Some(time), |rules| Some(time.in_zone(zone_of(&rules)?)))
}
