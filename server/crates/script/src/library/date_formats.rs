//! `DateTimeFormatter` and `SimpleDateFormat`.

use super::date_fields::supported;
use super::date_parsing::{self, Resolver};
use super::dates::{CLASSES, convert, time, zone};
use super::{Call, MEMOS_MAX, Members, Statics, enums, locales};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::value::family::{FORMATTER, SIMPLE_FORMAT, TEMPORAL};
use crate::value::{Object, Time, TimeKind, Value, Zone};
use jiff::Timestamp;
use parking_lot::Mutex;
use std::sync::Arc;
use tandem_common::locale::Locale;
use tandem_common::script_failure::Exception;
use tandem_mapping::field_types::{DatePattern, PrintedZone};

const PATTERN_BYTES_MAX: usize = 1_000;
const RFC_1123: &str = "[EEE, ]d MMM uuuu HH:mm[:ss] XX";

/// The constants of `DateTimeFormatter`, as patterns of a builder.
const NAMED: [(&str, &str); 15] = [
    ("ISO_INSTANT", "uuuu-MM-dd'T'HH:mm:ss[.{09]XXX"),
    (
        "ISO_DATE_TIME",
        "uuuu-MM-dd'T'HH:mm[:ss[.{09]][XXX]['['VV']']",
    ),
    (
        "ISO_ZONED_DATE_TIME",
        "uuuu-MM-dd'T'HH:mm[:ss[.{09]]XXX['['VV']']",
    ),
    ("ISO_OFFSET_DATE_TIME", "uuuu-MM-dd'T'HH:mm[:ss[.{09]]XXX"),
    ("ISO_LOCAL_DATE_TIME", "uuuu-MM-dd'T'HH:mm[:ss[.{09]]"),
    ("ISO_DATE", "uuuu-MM-dd[XXX]"),
    ("ISO_OFFSET_DATE", "uuuu-MM-ddXXX"),
    ("ISO_LOCAL_DATE", "uuuu-MM-dd"),
    ("ISO_TIME", "HH:mm[:ss[.{09]][XXX]"),
    ("ISO_OFFSET_TIME", "HH:mm[:ss[.{09]]XXX"),
    ("ISO_LOCAL_TIME", "HH:mm[:ss[.{09]]"),
    ("ISO_ORDINAL_DATE", "uuuu-DDD[XXX]"),
    ("ISO_WEEK_DATE", "R-'W'I-i[XXX]"),
    ("BASIC_ISO_DATE", "uuuuMMdd[XX]"),
    ("RFC_1123_DATE_TIME", RFC_1123),
];

/// The field that each pattern letter prints. The letters of zones are absent.
const LETTERS: [(&[u8], &str); 15] = [
    (b"y", "YEAR_OF_ERA"),
    (b"u", "YEAR"),
    (b"G", "ERA"),
    (b"ML", "MONTH_OF_YEAR"),
    (b"Qq", "QUARTER_OF_YEAR"),
    (b"dF", "DAY_OF_MONTH"),
    (b"D", "DAY_OF_YEAR"),
    (b"EecYwWRIi", "DAY_OF_WEEK"),
    (b"HkKAN", "HOUR_OF_DAY"),
    (b"h", "CLOCK_HOUR_OF_AMPM"),
    (b"aB", "AMPM_OF_DAY"),
    (b"m", "MINUTE_OF_HOUR"),
    (b"s", "SECOND_OF_MINUTE"),
    (b"Sn", "NANO_OF_SECOND"),
    (b"XxZO", "OFFSET_SECONDS"),
];

pub(super) const MEMBERS: Members = &[
    (TEMPORAL, "format/1", |call| {
        formatter(&call.args[0])?.print(time(call.this)?)
    }),
    (FORMATTER, "format/1", |call| {
        formatter(call.this)?.print(time(&call.args[0])?)
    }),
    (FORMATTER, "parse/1", |call| {
        date_parsing::parse(&formatter(call.this)?, call.text(0)?).map(Value::Time)
    }),
    (FORMATTER, "parse/2 parseBest/2", |call| {
        let parsed = Value::Time(date_parsing::parse(&formatter(call.this)?, call.text(0)?)?);
        let queries = if call.name == "parse" {
            vec![call.arg(1)]
        } else {
            call.args[1].held_elements()?
        };
        for query in queries {
            match call.machine.apply(&query, std::slice::from_ref(&parsed)) {
                Err(fault) if fault.class.is_a(Exception::DateTime) => {}
                result => return result,
            }
        }
        throw!(
            DateTimeParse,
            "Text '{}' could not be parsed: Unable to convert parsed text",
            call.text(0)?
        )
    }),
    (FORMATTER, "withZone/1", |call| {
        Object::Formatter(Formatter {
            zone: Some(zone(&call.args[0])?),
            ..formatter(call.this)?
        })
        .value()
    }),
    (FORMATTER, "withLocale/1", |call| {
        Object::Formatter(formatter(call.this)?.in_locale(locales::locale(&call.args[0])?)).value()
    }),
    (FORMATTER, "withResolverStyle/1", |call| {
        let resolver = [Resolver::Strict, Resolver::Smart, Resolver::Lenient]
            [enums::RESOLVER_STYLE.ordinal(&call.args[0])?];
        Object::Formatter(Formatter {
            resolver,
            ..formatter(call.this)?
        })
        .value()
    }),
    (FORMATTER, "getLocale/0", |call| {
        Object::Locale(formatter(call.this)?.locale).value()
    }),
    (
        FORMATTER | SIMPLE_FORMAT,
        "getZone/0 getTimeZone/0",
        |call| Ok(formatter(call.this)?.zone.map(Value::Zone).into()),
    ),
    (SIMPLE_FORMAT, "format/1", |call| {
        let millis = call.args[0]
            .as_i64()
            .map_or_else(|| time(&call.args[0])?.millis(), Ok)?;
        formatter(call.this)?.print(Time::of_millis(TimeKind::Instant, millis))
    }),
    (SIMPLE_FORMAT, "parse/1 parseObject/1", |call| {
        date_parsing::parse_date(&formatter(call.this)?, call.text(0)?).map(Value::Time)
    }),
    (SIMPLE_FORMAT, "toPattern/0", |call| {
        Value::new_text(&formatter(call.this)?.source)
    }),
    (SIMPLE_FORMAT, "isLenient/0", |call| {
        Ok((formatter(call.this)?.resolver == Resolver::Lenient).into())
    }),
    (
        SIMPLE_FORMAT,
        "setTimeZone/1 setLenient/1 applyPattern/1",
        |call| {
            let old = formatter(call.this)?;
            let new = match call.name {
                "setTimeZone" => Formatter {
                    zone: Some(zone(&call.args[0])?),
                    ..old
                },
                "setLenient" => Formatter {
                    resolver: if call.args[0].boolean()? {
                        Resolver::Lenient
                    } else {
                        Resolver::Strict
                    },
                    ..old
                },
                _ => Formatter {
                    zone: old.zone,
                    resolver: old.resolver,
                    ..Formatter::new(call.text(0)?, DatePattern::simple, old.locale)?
                },
            };
            if let Some(Object::SimpleDateFormat(formatter)) = call.this.as_object() {
                *formatter.lock() = new;
            }
            Ok(Value::Null)
        },
    ),
];

pub(super) const STATICS: Statics = &[
    ("DateTimeFormatter", "ofPattern/1 ofPattern/2", |call| {
        Object::Formatter(remembered(call, DatePattern::new)?).value()
    }),
    ("SimpleDateFormat", "new/1 new/2", |call| {
        let formatter = Formatter {
            zone: Some(Zone::named("UTC")?),
            resolver: Resolver::Lenient,
            ..remembered(call, DatePattern::simple)?
        };
        Object::SimpleDateFormat(Mutex::new(formatter)).value()
    }),
    (CLASSES, "parse/1 parse/2", |call| {
        let text = call.text(0)?;
        let formatter = call
            .args
            .get(1)
            .map_or_else(|| Ok(date_parsing::usual_formatter(call.class)), formatter)?;
        convert(date_parsing::parse(&formatter, text)?, call.class).map_err(|cause| {
            fault!(
                DateTimeParse,
                "Text '{text}' could not be parsed: {}",
                cause.reason
            )
        })
    }),
];

type Reader = fn(&str) -> Result<DatePattern, String>;

/// Prints and parses dates.
#[derive(Clone, Debug)]
pub struct Formatter {
    pub(super) source: Arc<str>,
    pub(super) pattern: Arc<DatePattern>,
    pub(super) locale: Locale,
    pub(super) zone: Option<Zone>,
    pub(super) resolver: Resolver,
    /// The values of the fields that a text lacks.
    pub(super) defaults: Vec<(&'static str, i64)>,
}

pub(super) fn formatter(value: &Value) -> Flow<Formatter> {
    match value.as_object() {
        Some(Object::Formatter(formatter)) => Ok(formatter.clone()),
        Some(Object::SimpleDateFormat(formatter)) => Ok(formatter.lock().clone()),
        _ => Err(value.class_cast_fault("java.time.format.DateTimeFormatter")),
    }
}

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    let (_, source) = NAMED
        .iter()
        .find(|(known, _)| class == "DateTimeFormatter" && *known == name)?;
    Some(Value::Object(Arc::new(Object::Formatter(
        Formatter::standard(source),
    ))))
}

/// The formatter of a pattern and a locale, which the runner keeps for the next document.
fn remembered(call: &mut Call<'_, '_>, reader: Reader) -> Flow<Formatter> {
    let source = call.text(0)?;
    let locale = locales::argument(call, 1)?;
    let class = call.class;
    let known = &mut call.machine.state.memos.formats;
    if let Some((_, formatter)) = known
        .iter()
        .find(|(of, known)| *of == class && *known.source == *source && known.locale == locale)
    {
        return Ok(formatter.clone());
    }
    let formatter = Formatter::new(source, reader, locale)?;
    known.truncate(MEMOS_MAX - 1);
    known.push((class, formatter.clone()));
    Ok(formatter)
}

impl Formatter {
    pub(super) fn new(source: &str, reader: Reader, locale: Locale) -> Flow<Formatter> {
        if source.len() > PATTERN_BYTES_MAX {
            throw!(
                IllegalArgument,
                "A date pattern has at most [{PATTERN_BYTES_MAX}] bytes."
            );
        }
        budget::steps(source.len() * 8)?;
        let pattern = reader(source).map_err(|reason| fault!(IllegalArgument, "{reason}"))?;
        Ok(Formatter::of(source, pattern, locale))
    }

    fn of(source: &str, pattern: DatePattern, locale: Locale) -> Formatter {
        let pattern = Arc::new(pattern.in_locale(&locale));
        Formatter {
            source: source.into(),
            pattern,
            locale,
            zone: None,
            resolver: Resolver::Smart,
            defaults: Vec::new(),
        }
    }

    /// A formatter of the standard library, from a pattern of ours.
    pub(super) fn standard(source: &str) -> Formatter {
        let pattern = DatePattern::built(source)
            .expect("the pattern is a constant")
            .ignoring_case();
        Formatter {
            resolver: Resolver::Strict,
            ..Formatter::of(source, pattern, Locale::default())
        }
    }

    pub(super) fn named(name: &str) -> Formatter {
        Formatter::standard(
            NAMED
                .iter()
                .find(|(known, _)| *known == name)
                .map_or("", |(_, source)| source),
        )
    }

    pub(super) fn is_rfc_1123(&self) -> bool {
        &*self.source == RFC_1123
    }

    fn in_locale(self, locale: Locale) -> Formatter {
        if self.is_rfc_1123() {
            return self;
        }
        Formatter {
            pattern: Arc::new(DatePattern::clone(&self.pattern).in_locale(&locale)),
            locale,
            ..self
        }
    }

    pub(crate) fn estimated_bytes(&self) -> usize {
        (self.source.len() + self.defaults.len()) * 32
    }

    pub(super) fn print(&self, time: Time) -> Flow<Value> {
        budget::steps(100 + self.source.len() * 8)?;
        let is_instant = matches!(time.kind, TimeKind::Zoned | TimeKind::Instant);
        if *self.source == *NAMED[0].1 {
            return supported(time.kind, "INSTANT_SECONDS")
                .and_then(|_| Value::new_text(&time.to_kind(TimeKind::Instant)?.text()?));
        }
        let time = match self.zone {
            Some(zone) if is_instant => time.in_zone(zone),
            _ => time,
        };
        let absent = self.absent_letters(time)?;
        let pruned = self
            .source
            .contains('[')
            .then(|| DatePattern::clone(&self.pattern).without_optional(&absent));
        let rules = time.zone.rules();
        let id = time.zone.region_id();
        let info = rules.to_offset_info(Timestamp::from_second(
            time.seconds.min(Timestamp::MAX.as_second()),
        )?);
        let abbreviation = id
            .map(|_| info.abbreviation())
            .filter(|name| !name.starts_with(['+', '-']));
        let zone = PrintedZone {
            offset_seconds: info.offset().seconds(),
            id,
            abbreviation,
        };
        let text = pruned.as_ref().unwrap_or(&self.pattern).print(
            time.millis()?,
            time.nanos as u32 % 1_000_000,
            &zone,
        );
        Value::new_text(&if self.is_rfc_1123() {
            text.replace(" Z", " GMT")
        } else {
            text
        })
    }

    /// The pattern letters that a value has no field for. It is an error if one of them is not
    /// optional.
    fn absent_letters(&self, time: Time) -> Flow<Vec<u8>> {
        if time.kind == TimeKind::Zoned {
            // The ISO forms name a zone only if it is a region.
            return Ok(
                if time.zone.region_id().is_none() && self.source.ends_with("['['VV']']") {
                    vec![b'V']
                } else {
                    Vec::new()
                },
            );
        }
        for (letter, _) in self.pattern.required_fields() {
            match LETTERS
                .iter()
                .find(|(letters, _)| letters.contains(&letter))
            {
                Some((_, field)) => {
                    supported(time.kind, field)?;
                }
                None => throw!(
                    DateTime,
                    "Unable to extract ZoneId from temporal {}",
                    time.text()?
                ),
            }
        }
        let absent = LETTERS
            .iter()
            .filter(|(_, field)| self.source.contains('[') && supported(time.kind, field).is_err());
        Ok(absent
            .flat_map(|(letters, _)| letters.iter().copied())
            .chain(*b"Vz")
            .collect())
    }
}
