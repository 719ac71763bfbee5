//! Date formats: text to epoch milliseconds, and back.
//!
//! A format is a list of alternatives (`strict_date_optional_time||epoch_millis`), each a named
//! format or a Java pattern. A missing month or day is the first. Missing time fields take their
//! lowest value, or their highest when rounding up. So `lte: 2024-01-31` includes the whole day,
//! and `lte: 2024-01` includes only 1 January.

use super::date_parts::{InvalidDate, Parts};
use super::date_pattern::Pattern;
use super::date_printing::Zone;
use super::moment::{Moment, print_instant};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use tandem_common::budget;
use tandem_common::civil::{DAY_MILLIS, civil_from_days};
use tandem_common::error::{Error, Result};
use tandem_common::locale::Locale;

/// The default format of a date field.
pub const DATE_FORMAT_DEFAULT: &str = "strict_date_optional_time||epoch_millis";

const LOCALE_MARK: &str = "||'locale:";

/// A parsed format.
#[derive(Clone, Debug)]
pub struct DateFormat {
    name: String,
    alternatives: Vec<Alternative>,
    locale: Locale,
}

#[derive(Clone, Debug)]
enum Alternative {
    /// `nanos`: printed with all nine digits.
    OptionalTime {
        strict: bool,
        nanos: bool,
    },
    EpochMillis,
    EpochSecond,
    Pattern(Pattern),
}

/// Whether missing date and time fields take their lowest or their highest value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    /// `2024-01-31` is its first millisecond.
    Down,
    /// `2024-01-31` is its last millisecond.
    Up,
}

/// The named formats: the name, its pattern, and the pattern of its `strict_` form if there is one.
/// The patterns add letters to Java's: `f` and `g` are fractions of up to nine and three digits;
/// `R`, `I` and `i` are the ISO week-based year, week and weekday; `W` is an offset with a colon.
const NAMED: &[(&str, &str, &str)] = &[
    ("basic_date", "yyyyMMdd", ""),
    ("basic_date_time", "yyyyMMdd'T'HHmmss.fX", ""),
    ("basic_date_time_no_millis", "yyyyMMdd'T'HHmmssX", ""),
    ("basic_ordinal_date", "yyyyDDD", ""),
    ("basic_ordinal_date_time", "yyyyDDD'T'HHmmss.fX", ""),
    ("basic_ordinal_date_time_no_millis", "yyyyDDD'T'HHmmssX", ""),
    ("basic_time", "HHmmss.fX", ""),
    ("basic_time_no_millis", "HHmmssX", ""),
    ("basic_t_time", "'T'HHmmss.fX", ""),
    ("basic_t_time_no_millis", "'T'HHmmssX", ""),
    ("basic_week_date", "R'W'Ii", "R'W'Ii"),
    (
        "basic_week_date_time",
        "R'W'Ii'T'HHmmss.fX",
        "R'W'Ii'T'HHmmss.fX",
    ),
    (
        "basic_week_date_time_no_millis",
        "R'W'Ii'T'HHmmssX",
        "R'W'Ii'T'HHmmssX",
    ),
    ("date", "yyyy[-MM[-dd]]", "yyyy-MM-dd"),
    ("date_hour", "yyyy-MM-dd'T'HH", "yyyy-MM-dd'T'HH"),
    (
        "date_hour_minute",
        "yyyy-MM-dd'T'HH:mm",
        "yyyy-MM-dd'T'HH:mm",
    ),
    (
        "date_hour_minute_second",
        "yyyy-MM-dd'T'HH:mm:ss",
        "yyyy-MM-dd'T'HH:mm:ss",
    ),
    (
        "date_hour_minute_second_fraction",
        "yyyy-MM-dd'T'HH:mm:ss.f",
        "yyyy-MM-dd'T'HH:mm:ss.f",
    ),
    (
        "date_hour_minute_second_millis",
        "yyyy-MM-dd'T'HH:mm:ss.g",
        "yyyy-MM-dd'T'HH:mm:ss.f",
    ),
    (
        "date_time",
        "yyyy-MM-dd'T'HH:mm:ss.fX",
        "yyyy-MM-dd'T'HH:mm:ss[.f]X",
    ),
    (
        "date_time_no_millis",
        "yyyy-MM-dd'T'HH:mm[:ss][X]",
        "yyyy-MM-dd'T'HH:mm:ssX",
    ),
    ("hour", "HH", "HH"),
    ("hour_minute", "HH:mm", "HH:mm"),
    ("hour_minute_second", "HH:mm:ss", "HH:mm:ss"),
    ("hour_minute_second_fraction", "HH:mm:ss.f", "HH:mm:ss.f"),
    ("hour_minute_second_millis", "HH:mm:ss.g", "HH:mm:ss.f"),
    ("ordinal_date", "yyyy-DDD", "yyyy-DDD"),
    (
        "ordinal_date_time",
        "yyyy-DDD'T'HH:mm:ss.fX",
        "yyyy-DDD'T'HH:mm:ss.fX",
    ),
    (
        "ordinal_date_time_no_millis",
        "yyyy-DDD'T'HH:mm:ssX",
        "yyyy-DDD'T'HH:mm:ssX",
    ),
    ("rfc3339_lenient", "yyyy[-MM[-dd['T'HH:mm[:ss[.f]]W]]]", ""),
    ("time", "HH:mm:ss.fX", "HH:mm:ss.fX"),
    ("time_no_millis", "HH:mm:ssX", "HH:mm:ssX"),
    ("t_time", "'T'HH:mm:ss.fX", "'T'HH:mm:ss.fX"),
    ("t_time_no_millis", "'T'HH:mm:ssX", "'T'HH:mm:ssX"),
    ("week_date", "R-'W'I-i", "R-'W'I-i"),
    (
        "week_date_time",
        "R-'W'I-i'T'HH:mm:ss.fX",
        "R-'W'I-i'T'HH:mm:ss.fX",
    ),
    (
        "week_date_time_no_millis",
        "R-'W'I-i'T'HH:mm:ssX",
        "R-'W'I-i'T'HH:mm:ssX",
    ),
    ("weekyear", "R", "R"),
    ("weekyear_week", "R-'W'I", "R-'W'I"),
    ("weekyear_week_day", "R-'W'I-i", "R-'W'I-i"),
    ("year", "u", "yyyy"),
    ("year_month", "yyyy-MM", "yyyy-MM"),
    ("year_month_day", "yyyy-MM-dd", "yyyy[-MM[-dd]]"),
];

impl Default for DateFormat {
    fn default() -> Self {
        DateFormat {
            name: DATE_FORMAT_DEFAULT.to_owned(),
            alternatives: vec![
                Alternative::OptionalTime {
                    strict: true,
                    nanos: false,
                },
                Alternative::EpochMillis,
            ],
            locale: Locale::default(),
        }
    }
}

impl DateFormat {
    /// Reads a format.
    ///
    /// # Errors
    /// The format is neither a known name nor a valid pattern:
    /// `Invalid format: [x]: Unknown pattern letter: o`.
    pub fn new(format: &str) -> Result<Self> {
        let mut alternatives = Vec::new();
        for name in format.split("||") {
            budget::tick();
            let older = current_format_name(name);
            let name = older.as_deref().unwrap_or(name);
            let invalid = |reason: String| Error::IllegalArgument {
                reason: format!("Invalid format: [{name}]: {reason}"),
                cause: Some(Box::new(Error::illegal_argument(reason))),
            };
            let named = |bare: &str| NAMED.iter().find(|(known, ..)| *known == bare);
            alternatives.push(match name {
                "" => return Err(Error::illegal_argument("No date pattern provided")),
                "date_optional_time" => Alternative::OptionalTime {
                    strict: false,
                    nanos: false,
                },
                "strict_date_optional_time" | "iso8601" => Alternative::OptionalTime {
                    strict: true,
                    nanos: false,
                },
                "strict_date_optional_time_nanos" => Alternative::OptionalTime {
                    strict: true,
                    nanos: true,
                },
                "epoch_millis" => Alternative::EpochMillis,
                "epoch_second" => Alternative::EpochSecond,
                _ => match (named(name), name.strip_prefix("strict_").and_then(named)) {
                    // A format without separators has fixed field widths.
                    (Some((_, lenient, _)), _) => {
                        let is_strict = name.starts_with("basic_") || name == "rfc3339_lenient";
                        Alternative::Pattern(Pattern::named(lenient, is_strict).map_err(invalid)?)
                    }
                    (None, Some((.., strict))) if !strict.is_empty() => {
                        Alternative::Pattern(Pattern::named(strict, true).map_err(invalid)?)
                    }
                    _ => Alternative::Pattern(Pattern::new(name).map_err(invalid)?),
                },
            });
        }
        Ok(DateFormat {
            name: format.to_owned(),
            alternatives,
            locale: Locale::default(),
        })
    }

    /// The same format with the names and the weeks of a locale.
    #[must_use]
    pub fn in_locale(self, locale: &Locale) -> Self {
        let localized = |alternative| match alternative {
            Alternative::Pattern(pattern) => {
                Alternative::Pattern(Pattern::in_locale(pattern, locale))
            }
            other => other,
        };
        DateFormat {
            name: self.name,
            alternatives: self.alternatives.into_iter().map(localized).collect(),
            locale: locale.clone(),
        }
    }

    /// The format and its locale in one text, for another node. The locale is a last alternative of
    /// literal text, which a node that knows no locales accepts and never prints.
    pub fn name_with_locale(&self) -> String {
        if self.locale.is_root() {
            self.name.clone()
        } else {
            format!("{}{LOCALE_MARK}{}'", self.name, self.locale.tag())
        }
    }

    /// Reads the text of [`DateFormat::name_with_locale`].
    ///
    /// # Errors
    /// The format or the locale is invalid.
    pub fn with_locale(text: &str) -> Result<Self> {
        let (format, locale) = text.rsplit_once(LOCALE_MARK).unwrap_or((text, ""));
        Ok(DateFormat::new(format)?.in_locale(&Locale::parse(locale.trim_end_matches('\''))?))
    }

    /// The locale of its names and weeks.
    pub fn locale(&self) -> &Locale {
        &self.locale
    }

    /// Whether the locale decides how a text is read.
    pub fn depends_on_locale(&self) -> bool {
        self.alternatives.iter().any(|alternative| matches!(alternative, Alternative::Pattern(pattern) if pattern.depends_on_locale()))
    }

    /// The format as it was given.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Parses a text into epoch milliseconds. `zone` applies if the text has none.
    ///
    /// # Errors
    /// The text matches no alternative.
    pub fn parse(&self, text: &str, rounding: Rounding, zone: Option<&TimeZone>) -> Result<i64> {
        self.parse_moment(text, rounding, zone)
            .map(|moment| moment.millis)
    }

    /// As [`DateFormat::parse`], to the nanosecond.
    ///
    /// # Errors
    /// The text matches no alternative.
    pub fn parse_moment(
        &self,
        text: &str,
        rounding: Rounding,
        zone: Option<&TimeZone>,
    ) -> Result<Moment> {
        if text.is_empty() {
            return Err(Error::illegal_argument("cannot parse empty date"));
        }
        let mut last = None;
        for alternative in &self.alternatives {
            match alternative
                .parse(text, zone)
                .map(|parts| parts.resolve(rounding, zone))
            {
                Some(Ok(moment)) => return Ok(moment),
                Some(Err(InvalidDate::Late(reason))) => return Err(Error::DateTime { reason }),
                Some(Err(InvalidDate::Early(reason))) => last = Some(reason),
                None => {}
            }
        }
        let detail = match (self.alternatives.as_slice(), &last) {
            ([_], Some(reason)) => format!("Text '{text}' could not be parsed: {reason}"),
            ([Alternative::Pattern(pattern)], None) => pattern.refusal(text),
            ([Alternative::OptionalTime { .. }], None) => {
                format!("Text '{text}' could not be parsed at index 0")
            }
            _ => "Failed to parse with all enclosed parsers".to_owned(),
        };
        let behind = if self.alternatives.len() == 1 {
            last.map(|reason| Box::new(Error::DateTime { reason }))
        } else {
            None
        };
        Err(Error::IllegalArgument {
            reason: format!(
                "failed to parse date field [{text}] with format [{}]",
                self.name
            ),
            cause: Some(Box::new(Error::DateTimeParse {
                reason: detail,
                cause: behind,
            })),
        })
    }

    /// Returns the zone or offset in a text. An abbreviation that the `given` zone uses names that
    /// zone.
    pub fn zone_in(&self, text: &str, given: Option<&TimeZone>) -> Option<TimeZone> {
        self.alternatives
            .iter()
            .find_map(|alternative| alternative.parse(text, given))?
            .zone
    }

    /// As [`DateFormat::print_in`], but a pattern prints nanoseconds too.
    pub fn print_moment_in(&self, moment: Moment, zone: &TimeZone) -> String {
        let Some(Alternative::Pattern(pattern)) = self.alternatives.first() else {
            return self.print_in(moment.millis, zone);
        };
        let info = zone.to_offset_info(with_same_rules(moment.millis));
        let id = zone.iana_name().filter(|name| *name != "UTC");
        let abbreviation = id
            .map(|_| info.abbreviation())
            .filter(|name| !name.starts_with(['+', '-']));
        pattern.print(
            moment.millis,
            moment.nanos,
            &Zone {
                offset_seconds: info.offset().seconds(),
                id,
                abbreviation,
            },
        )
    }

    /// Formats a [`Moment`] with the first alternative, in UTC.
    pub fn print_moment(&self, moment: Moment) -> String {
        match self.alternatives.first() {
            Some(Alternative::OptionalTime { nanos: true, .. }) if moment.nanos != 0 => {
                print_instant(moment)
            }
            Some(Alternative::EpochMillis) if moment.nanos != 0 => {
                format!(
                    "{}.{}",
                    moment.millis,
                    format!("{:06}", moment.nanos).trim_end_matches('0')
                )
            }
            Some(Alternative::Pattern(pattern)) => {
                pattern.print(moment.millis, moment.nanos, &Zone::UTC)
            }
            _ => self.print(moment.millis),
        }
    }

    /// Formats epoch milliseconds with the first alternative, in UTC.
    pub fn print(&self, millis: i64) -> String {
        match self.alternatives.first() {
            Some(Alternative::EpochMillis) => millis.to_string(),
            Some(Alternative::EpochSecond) => {
                let sign = if millis < 0 { "-" } else { "" };
                let size = millis.unsigned_abs();
                let fraction = format!(".{:03}", size % 1_000);
                format!(
                    "{sign}{}{}",
                    size / 1_000,
                    fraction.trim_end_matches('0').trim_end_matches('.')
                )
            }
            Some(Alternative::Pattern(pattern)) => pattern.print(millis, 0, &Zone::UTC),
            Some(Alternative::OptionalTime { .. }) | None => print_optional_time(millis),
        }
    }

    /// As [`DateFormat::print`], in a time zone.
    pub fn print_in(&self, millis: i64, zone: &TimeZone) -> String {
        let offset_seconds = i32::try_from(offset_millis(millis, zone) / 1_000).unwrap_or(0);
        match self.alternatives.first() {
            Some(Alternative::Pattern(_)) => self.print_moment_in(Moment::of_millis(millis), zone),
            Some(Alternative::OptionalTime { .. }) | None if offset_seconds != 0 => {
                let local =
                    print_optional_time(millis.saturating_add(i64::from(offset_seconds) * 1_000));
                format!(
                    "{}{}",
                    local.trim_end_matches('Z'),
                    Zone {
                        offset_seconds,
                        ..Zone::UTC
                    }
                    .offset(5)
                )
            }
            _ => self.print(millis),
        }
    }
}

/// Returns the current name for an old camel-case one such as `dateOptionalTime`.
fn current_format_name(name: &str) -> Option<String> {
    if !name.starts_with(|letter: char| letter.is_ascii_lowercase())
        || !name.contains(|letter: char| letter.is_ascii_uppercase())
    {
        return None;
    }
    let mut snake = String::with_capacity(name.len() + 4);
    for letter in name.chars() {
        if letter.is_ascii_uppercase() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    let bare = snake.strip_prefix("strict_").unwrap_or(&snake);
    let apart = [
        "date_optional_time",
        "date_optional_time_nanos",
        "epoch_millis",
        "epoch_second",
    ];
    (apart.contains(&bare) || NAMED.iter().any(|(known, ..)| *known == bare)).then_some(snake)
}

/// `2024-01-02T03:04:05.678Z`
pub(super) fn print_optional_time(millis: i64) -> String {
    let (year, month, day) = civil_from_days(millis.div_euclid(DAY_MILLIS));
    let rest = millis.rem_euclid(DAY_MILLIS);
    let hour = rest / 3_600_000;
    let minute = rest / 60_000 % 60;
    let second = rest / 1_000 % 60;
    let mut text = String::with_capacity("2024-01-02T03:04:05.678Z".len());
    match year {
        0..=9_999 => push_digits(&mut text, year, 4),
        // Other years have a sign, and as many digits as they need.
        _ => text.push_str(&format!(
            "{}{:04}",
            if year < 0 { '-' } else { '+' },
            year.abs()
        )),
    }
    for (mark, number) in [
        ('-', month),
        ('-', day),
        ('T', hour),
        (':', minute),
        (':', second),
    ] {
        text.push(mark);
        push_digits(&mut text, number, 2);
    }
    text.push('.');
    push_digits(&mut text, rest % 1_000, 3);
    text.push('Z');
    text
}

/// Appends the last `digits` digits of a number one by one, because a response can have many dates
/// and `format!` is slow.
fn push_digits(text: &mut String, number: i64, digits: u32) {
    (0..digits)
        .rev()
        .for_each(|place| text.push(char::from(b'0' + (number / 10_i64.pow(place) % 10) as u8)));
}

impl Alternative {
    fn parse(&self, text: &str, zone: Option<&TimeZone>) -> Option<Parts> {
        match self {
            Alternative::OptionalTime { strict, nanos } => {
                // In the format with nanoseconds, a time must include seconds.
                parse_optional_time(text, *strict)
                    .filter(|parts| !nanos || parts.hour.is_none() || parts.second.is_some())
            }
            Alternative::EpochMillis => parse_epoch(text, 1),
            Alternative::EpochSecond => parse_epoch(text, 1_000),
            Alternative::Pattern(pattern) => match zone {
                Some(zone) => pattern.parse_in(text, zone),
                None => pattern.parse(text),
            },
        }
    }
}

fn parse_epoch(text: &str, scale: i64) -> Option<Parts> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = whole.strip_prefix('-').unwrap_or(whole);
    let plain = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    // Java rejects more than nineteen digits, and they would not fit the integer type either.
    if digits.is_empty()
        || digits.len() > 19
        || !plain(digits)
        || !plain(fraction)
        || fraction.len() > 9
    {
        return None;
    }
    let whole_millis = whole.parse::<i64>().ok()?.checked_mul(scale)?;
    // The fraction, in nanoseconds.
    let digits = if scale == 1_000 { 9 } else { 6 };
    let part = if fraction.is_empty() {
        0
    } else {
        format!("{fraction:0<digits$}")
            .get(..digits)?
            .parse::<i64>()
            .ok()?
    };
    let part = if whole.starts_with('-') { -part } else { part };
    let millis = whole_millis.checked_add(part.div_euclid(1_000_000))?;
    let nanos = u32::try_from(part.rem_euclid(1_000_000)).ok()?;
    Some(Parts {
        epoch: Some(Moment { millis, nanos }),
        ..Parts::default()
    })
}

/// The maximum number of year digits in a lenient format.
pub(super) const LENIENT_YEAR_DIGITS_MAX: usize = 5;

/// A reader over digits and separators.
pub(super) struct Scanner<'a> {
    pub(super) text: &'a str,
    pub(super) at: usize,
}

impl Scanner<'_> {
    pub(super) fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    pub(super) fn rest(&self) -> &str {
        self.text.get(self.at..).unwrap_or_default()
    }

    pub(super) fn take(&mut self, byte: u8) -> bool {
        let found = self.peek() == Some(byte);
        self.at += usize::from(found);
        found
    }

    pub(super) fn done(&self) -> bool {
        self.at >= self.text.len()
    }

    /// Parses a number of `min` to `max` digits.
    pub(super) fn number(&mut self, min: usize, max: usize) -> Option<i64> {
        let start = self.at;
        while self.at - start < max && self.peek().is_some_and(|byte| byte.is_ascii_digit()) {
            self.at += 1;
        }
        if self.at - start < min {
            self.at = start;
            return None;
        }
        self.text.get(start..self.at)?.parse().ok()
    }

    /// Up to nine digits after a point, as nanoseconds.
    pub(super) fn fraction(&mut self, min: usize, max: usize) -> Option<i64> {
        let start = self.at;
        let value = self.number(min, max)?;
        let digits = u32::try_from(self.at - start).ok()?;
        10_i64
            .checked_pow(9_u32.checked_sub(digits)?)?
            .checked_mul(value)
    }

    /// Parses `Z`, `+02`, `+0200`, `+02:00`, or a region id such as `Europe/Paris`.
    pub(super) fn offset(&mut self) -> Option<TimeZone> {
        if self.take(b'Z') {
            return Some(TimeZone::UTC);
        }
        let sign = match self.peek()? {
            b'+' => 1,
            b'-' => -1,
            _ => return self.zone_name(),
        };
        self.at += 1;
        let hours = self.number(2, 2)?;
        let has_minutes = self.take(b':') || self.peek().is_some_and(|byte| byte.is_ascii_digit());
        let minutes = if has_minutes { self.number(2, 2)? } else { 0 };
        let has_seconds = matches!(self.rest().as_bytes(), [b':', b'0'..=b'5', b'0'..=b'9', ..])
            && self.take(b':');
        let seconds = if has_seconds { self.number(2, 2)? } else { 0 };
        if hours > 18 || minutes > 59 {
            return None;
        }
        let seconds = i32::try_from(sign * (hours * 3_600 + minutes * 60 + seconds)).ok()?;
        Some(TimeZone::fixed(Offset::from_seconds(seconds).ok()?))
    }

    fn zone_name(&mut self) -> Option<TimeZone> {
        let precedes_offset = |prefix: &&str| {
            self.rest()
                .strip_prefix(*prefix)
                .is_some_and(|rest| rest.len() > 2 && rest.starts_with(['+', '-']))
        };
        if let Some(prefix) = ["UTC", "GMT", "UT"].into_iter().find(precedes_offset) {
            self.at += prefix.len();
            return self.offset();
        }
        let length = self
            .rest()
            .bytes()
            .take_while(|byte| {
                byte.is_ascii_alphanumeric() || matches!(byte, b'/' | b'_' | b'-' | b'+')
            })
            .count();
        let name = self.rest().get(..length).filter(|name| !name.is_empty())?;
        let zone = if matches!(name, "UTC" | "GMT" | "UT") {
            TimeZone::UTC
        } else {
            TimeZone::get(name).ok()?
        };
        self.at += length;
        Some(zone)
    }
}

/// `yyyy[-MM[-dd['T'[HH[:mm[:ss[.SSS]]][offset]]]]]`
fn parse_optional_time(text: &str, strict: bool) -> Option<Parts> {
    let mut scanner = Scanner { text, at: 0 };
    let mut parts = Parts::default();
    let width = if strict { 2 } else { 1 };
    let negative = scanner.take(b'-');
    let plus = !negative && scanner.take(b'+');
    let start = scanner.at;
    let year = if strict {
        scanner.number(4, 9)?
    } else {
        scanner.number(1, LENIENT_YEAR_DIGITS_MAX)?
    };
    // In a strict format, a year of more than four digits needs a sign.
    if (plus && scanner.at - start <= 4) || (strict && !plus && !negative && scanner.at - start > 4)
    {
        return None;
    }
    parts.year = Some(if negative { -year } else { year });
    if scanner.done() {
        return Some(parts);
    }
    if scanner.take(b'-') {
        parts.month = Some(scanner.number(width, 2)?);
        if scanner.take(b'-') {
            parts.day = Some(scanner.number(width, 2)?);
        }
    }
    if scanner.done() {
        return Some(parts);
    }
    if !scanner.take(b'T') || parts.day.is_none() {
        return None;
    }
    if scanner.done() {
        return Some(parts);
    }
    parts.hour = Some(scanner.number(width, 2)?);
    if scanner.take(b':') {
        parts.minute = Some(scanner.number(width, 2)?);
        if scanner.take(b':') {
            parts.second = Some(scanner.number(width, 2)?);
            if scanner.take(b'.') || scanner.take(b',') {
                parts.nanos = Some(scanner.fraction(1, 9)?);
            }
        }
    }
    if !scanner.done() {
        parts.zone = Some(scanner.offset()?);
    }
    scanner.done().then_some(parts)
}

/// Converts a local time in a zone to an instant, by Java's rules. A time in a gap moves forward by
/// the length of the gap. A time in an overlap keeps the offset of the instant `from` that it was
/// computed from, if that is one of the two, and otherwise takes the earlier instant.
pub(super) fn to_utc(local_millis: i64, zone: Option<&TimeZone>, from: Option<i64>) -> i64 {
    let Some(zone) = zone else {
        return local_millis;
    };
    let millis = |offset: Offset| i64::from(offset.seconds()) * 1_000;
    let local = Offset::UTC.to_datetime(with_same_rules(local_millis));
    let offset = match zone.to_ambiguous_timestamp(local).offset() {
        AmbiguousOffset::Unambiguous { offset } => offset,
        AmbiguousOffset::Fold { after, .. }
            if from.is_some_and(|from| offset_millis(from, zone) == millis(after)) =>
        {
            after
        }
        AmbiguousOffset::Fold { before, .. } | AmbiguousOffset::Gap { before, .. } => before,
    };
    local_millis.saturating_sub(millis(offset))
}

/// The offset of a zone from UTC at an instant.
pub(super) fn offset_millis(utc_millis: i64, zone: &TimeZone) -> i64 {
    i64::from(zone.to_offset(with_same_rules(utc_millis)).seconds()) * 1_000
}

/// Returns an instant at which zones have the same offset. jiff ends with the year 9999, and the
/// calendar repeats every 400 years.
pub(super) fn with_same_rules(millis: i64) -> jiff::Timestamp {
    const CYCLE_MILLIS: i64 = 146_097 * DAY_MILLIS;
    let folded = || {
        jiff::Timestamp::from_millisecond(
            millis % CYCLE_MILLIS + 10 * CYCLE_MILLIS * millis.signum(),
        )
    };
    jiff::Timestamp::from_millisecond(millis)
        .or_else(|_| folded())
        .unwrap_or(jiff::Timestamp::UNIX_EPOCH)
}

/// Parses the time zone of a query: `+01:00`, `+1`, `GMT+1`, `Z`, `Europe/Paris`.
///
/// # Errors
/// The zone is unknown.
pub fn parse_zone(text: &str) -> Result<TimeZone> {
    let padded = match text.split_at_checked(text.len().saturating_sub(1)) {
        Some((start, hour)) if start.ends_with(['+', '-']) && !start.contains('/') => {
            format!("{start}0{hour}")
        }
        _ => text.to_owned(),
    };
    let mut scanner = Scanner {
        text: &padded,
        at: 0,
    };
    match scanner.offset() {
        Some(zone) if scanner.done() => Ok(zone),
        _ => Err(Error::IllegalArgument {
            reason: format!("Unknown time-zone ID: {text}"),
            cause: None,
        }),
    }
}

#[cfg(test)]
#[path = "date_tests.rs"]
mod tests;
