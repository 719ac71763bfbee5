//! The subset of Java's date patterns that field formats use: `yyyy-MM-dd HH:mm:ss`, `dd MMM yyyy`, `[.SSS]XXX`.

use super::civil::{DAY_MILLIS, civil_from_days, days_from_civil, weekday};
use super::date::{LENIENT_YEAR_DIGITS_MAX, Scanner};
use super::date_parts::{Parts, week_of, week_of_month};

/// The zone that a date is printed in.
pub(super) struct Zone<'z> {
    /// The offset from UTC at that instant.
    pub(super) offset_seconds: i32,
    /// The zone id, such as `Europe/Paris`; `None` for a fixed offset.
    pub(super) id: Option<&'z str>,
}

impl Zone<'_> {
    pub(super) const UTC: Zone<'static> = Zone { offset_seconds: 0, id: None };

    /// Formats the offset, such as `+01:00`, at the precision of `X`, `XX` or `XXX`.
    pub(super) fn offset(&self, count: usize) -> String {
        let (sign, size) = (if self.offset_seconds < 0 { '-' } else { '+' }, self.offset_seconds.unsigned_abs());
        let (hours, minutes, seconds) = (size / 3_600, size / 60 % 60, size % 60);
        match count {
            1 if minutes == 0 => format!("{sign}{hours:02}"),
            4 if seconds != 0 => format!("{sign}{hours:02}{minutes:02}{seconds:02}"),
            5 if seconds != 0 => format!("{sign}{hours:02}:{minutes:02}:{seconds:02}"),
            3 | 5 => format!("{sign}{hours:02}:{minutes:02}"),
            _ => format!("{sign}{hours:02}{minutes:02}"),
        }
    }

    /// `GMT+1` or `GMT+01:00`
    fn localized(&self, count: usize) -> String {
        let (hours, minutes) = (self.offset_seconds.unsigned_abs() / 3_600, self.offset_seconds.unsigned_abs() / 60 % 60);
        let sign = if self.offset_seconds < 0 { '-' } else { '+' };
        match count {
            _ if self.offset_seconds == 0 => "GMT".to_owned(),
            1 if minutes == 0 => format!("GMT{sign}{hours}"),
            1 => format!("GMT{sign}{hours}:{minutes:02}"),
            _ => format!("GMT{sign}{hours:02}:{minutes:02}"),
        }
    }

    fn name(&self) -> String {
        match self.id {
            Some(id) => id.to_owned(),
            None if self.offset_seconds == 0 => "Z".to_owned(),
            None => self.offset(3),
        }
    }
}

/// A parsed pattern.
#[derive(Clone, Debug)]
pub(super) struct Pattern {
    pieces: Vec<Piece>,
    strict: bool,
    /// Whether it implements a named format, which parses offsets and years more leniently.
    has_name: bool,
    /// Whether the pattern has a year of era but no era, as `yyyy` in a custom pattern does.
    is_of_era: bool,
}

#[derive(Clone, Debug)]
enum Piece {
    Literal(String),
    /// A pattern letter and its repeat count.
    Field(u8, usize),
    /// `ppd`: a field after spaces that pad it to this width.
    Padded(usize, u8, usize),
    /// `[…]`
    Optional(Vec<Piece>),
}

/// Java's root locale has only short names, even if the pattern asks for long ones.
const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// The common abbreviations that are no zone ids, by their offset in minutes. `CST` is that of America.
const ZONE_ABBREVIATIONS: [(i32, &str); 20] = [
    (-540, "AKST HDT"),
    (-480, "PST AKDT"),
    (-420, "PDT"),
    (-360, "CST MDT"),
    (-300, "CDT"),
    (-240, "EDT AST"),
    (-180, "ADT BRT ART"),
    (60, "BST WEST WAT"),
    (120, "CEST SAST CAT"),
    (180, "EEST MSK EAT"),
    (300, "PKT"),
    (420, "ICT WIB"),
    (480, "HKT SGT AWST"),
    (540, "JST KST"),
    (570, "ACST"),
    (600, "AEST"),
    (630, "ACDT"),
    (660, "AEDT"),
    (720, "NZST"),
    (780, "NZDT"),
];

/// The letters of Java's patterns.
const LETTERS: &str = "yuMLdDHkhKmsSnNAaBEecXxZzVOGQqYwWFp";

/// The letters that only the patterns of named formats use.
const OWN_LETTERS: &str = "fgRIiW";

impl Pattern {
    /// Parses a custom pattern. The error is the bare reason.
    pub(super) fn new(pattern: &str) -> Result<Pattern, String> {
        Self::read(pattern, true, LETTERS)
    }

    /// Parses the pattern of a named format.
    pub(super) fn named(pattern: &str, strict: bool) -> Result<Pattern, String> {
        let letters = format!("{LETTERS}{OWN_LETTERS}");
        Self::read(pattern, strict, &letters).map(|read| Pattern { has_name: true, is_of_era: false, ..read })
    }

    fn read(pattern: &str, strict: bool, known: &str) -> Result<Pattern, String> {
        let mut letters = pattern.chars().peekable();
        let mut open: Vec<Vec<Piece>> = vec![Vec::new()];
        while let Some(letter) = letters.next() {
            let piece = match letter {
                '\'' => Piece::Literal(
                    quoted(&mut letters).ok_or_else(|| format!("Pattern ends with an incomplete string literal: {pattern}"))?,
                ),
                '[' => {
                    open.push(Vec::new());
                    continue;
                }
                ']' => match (open.pop(), open.is_empty()) {
                    (Some(inner), false) => Piece::Optional(inner),
                    _ => return Err("Pattern invalid as it contains ] without previous [".to_owned()),
                },
                letter if letter.is_ascii_alphabetic() && known.contains(letter) => {
                    let count = run_length(&mut letters, letter);
                    match letters.next_if(|next| letter == 'p' && known.contains(*next)) {
                        Some(padded) => Piece::Padded(count, padded as u8, run_length(&mut letters, padded)),
                        None if letter == 'p' => return Err(format!("Pad letter 'p' must be followed by valid pad pattern: {pattern}")),
                        None => Piece::Field(letter as u8, count),
                    }
                }
                'A'..='Z' | 'a'..='z' => return Err(format!("Unknown pattern letter: {}", first_unknown(pattern).unwrap_or(letter))),
                other => Piece::Literal(other.to_string()),
            };
            if let Some(pieces) = open.last_mut() {
                pieces.push(piece);
            }
        }
        match (open.pop(), open.is_empty()) {
            (Some(pieces), true) => {
                let is_of_era = has_letter(&pieces, b'y') && !has_letter(&pieces, b'G');
                Ok(Pattern { pieces, strict, has_name: false, is_of_era })
            }
            _ => Err("Pattern invalid as it contains [ without ]".to_owned()),
        }
    }

    pub(super) fn parse(&self, text: &str) -> Option<Parts> {
        let mut scanner = Scanner { text, at: 0 };
        let mut parts = Parts { is_of_era: self.is_of_era, ..Parts::default() };
        read(&self.pieces, &mut scanner, &mut parts, (self.strict, self.has_name))?;
        scanner.done().then_some(parts)
    }

    /// Returns Java's message for the index at which a text stops matching.
    pub(super) fn refusal(&self, text: &str) -> String {
        let mut scanner = Scanner { text, at: 0 };
        let fits = read(&self.pieces, &mut scanner, &mut Parts::default(), (self.strict, self.has_name)).is_some();
        let digits = text.bytes().take_while(u8::is_ascii_digit).count();
        match self.pieces.first() {
            // A year of more digits than the pattern has needs a sign.
            Some(Piece::Field(b'y' | b'u', count)) if digits > *count && !matches!(self.pieces.get(1), Some(Piece::Field(..))) => {
                format!("Text '{text}' could not be parsed at index 0")
            }
            _ if fits && !scanner.done() => format!("Text '{text}' could not be parsed, unparsed text found at index {}", scanner.at),
            _ if fits => format!("Text '{text}' could not be parsed at index 0"),
            _ => format!("Text '{text}' could not be parsed at index {}", scanner.at),
        }
    }

    /// Formats epoch milliseconds and the remaining nanoseconds.
    pub(super) fn print(&self, millis: i64, nanos: u32, zone: &Zone<'_>) -> String {
        let mut out = String::new();
        let local = millis.saturating_add(i64::from(zone.offset_seconds) * 1_000);
        write(&self.pieces, (local, nanos), (self.has_name, zone), &mut out);
        out
    }
}

/// Consumes the repetitions of a letter that has just been read, and returns how often it stands.
fn run_length(letters: &mut std::iter::Peekable<std::str::Chars<'_>>, letter: char) -> usize {
    1 + std::iter::from_fn(|| letters.next_if_eq(&letter)).count()
}

fn has_letter(pieces: &[Piece], wanted: u8) -> bool {
    pieces.iter().any(|piece| match piece {
        Piece::Literal(_) => false,
        Piece::Field(letter, _) | Piece::Padded(_, letter, _) => *letter == wanted,
        Piece::Optional(inner) => has_letter(inner, wanted),
    })
}

fn quoted(letters: &mut std::iter::Peekable<std::str::Chars<'_>>) -> Option<String> {
    let mut text = String::new();
    if letters.next_if_eq(&'\'').is_some() {
        return Some("'".to_owned());
    }
    loop {
        match letters.next()? {
            '\'' if letters.next_if_eq(&'\'').is_some() => text.push('\''),
            '\'' => return Some(text),
            letter => text.push(letter),
        }
    }
}

/// Java reports the first unknown pattern letter.
fn first_unknown(pattern: &str) -> Option<char> {
    pattern.chars().find(|letter| letter.is_ascii_alphabetic() && !LETTERS.contains(*letter))
}

fn read(pieces: &[Piece], scanner: &mut Scanner<'_>, parts: &mut Parts, (strict, has_name): (bool, bool)) -> Option<()> {
    for (position, piece) in pieces.iter().enumerate() {
        match piece {
            Piece::Literal(text) => {
                if !scanner.rest().starts_with(text.as_str()) {
                    return None;
                }
                scanner.at += text.len();
            }
            Piece::Optional(inner) => {
                let (at, before) = (scanner.at, parts.clone());
                if read(inner, scanner, parts, (strict, has_name)).is_none() {
                    scanner.at = at;
                    *parts = before;
                }
            }
            Piece::Padded(width, letter, count) => {
                let end = scanner.at + width;
                let mut padded = Scanner { text: scanner.text.get(..end)?, at: scanner.at };
                while padded.take(b' ') {}
                read_field(*letter, *count, &mut padded, parts, (strict, has_name)).filter(|()| padded.done())?;
                scanner.at = end;
            }
            Piece::Field(letter, count) => {
                // A field that is directly followed by another has exactly the width in the pattern.
                let adjacent = matches!(pieces.get(position + 1), Some(Piece::Field(..)));
                read_field(*letter, *count, scanner, parts, (strict || adjacent, has_name))?;
            }
        }
    }
    Some(())
}

fn read_field(letter: u8, count: usize, scanner: &mut Scanner<'_>, parts: &mut Parts, (strict, has_name): (bool, bool)) -> Option<()> {
    let low = if strict { count } else { 1 };
    let two = |scanner: &mut Scanner<'_>| scanner.number(low.min(2), 2);
    match letter {
        b'y' | b'u' | b'Y' | b'R' => {
            let is_signed = !has_name && count != 2 && letter != b'y';
            let negative = (has_name || is_signed) && scanner.take(b'-');
            let year = match count {
                2 => 2000 + scanner.number(2, 2)?,
                // A year of more digits than the pattern has needs a sign.
                4.. if is_signed && !negative && scanner.take(b'+') => scanner.number(count + 1, 9)?,
                4 if strict => scanner.number(4, 4)?,
                4 if has_name => scanner.number(1, LENIENT_YEAR_DIGITS_MAX)?,
                _ if letter == b'R' => scanner.number(4, 9)?,
                _ => scanner.number(low, 9)?,
            };
            let year = Some(if negative { -year } else { year });
            match letter {
                b'Y' => parts.week.0 = year,
                b'R' => parts.iso_week.0 = year,
                _ => parts.year = year,
            }
        }
        b'w' => parts.week.1 = Some(two(scanner)?),
        b'I' => parts.iso_week.1 = Some(scanner.number(if strict { 2 } else { 1 }, 2)?),
        b'i' => parts.iso_week.2 = Some(scanner.number(1, 1)?),
        b'e' | b'c' if count <= 2 => parts.week.2 = Some(scanner.number(1, 1)?),
        b'Q' | b'q' if count >= 3 => {
            if !scanner.take(b'Q') {
                return None;
            }
            parts.quarter = Some(scanner.number(1, 1).filter(|quarter| (1..=4).contains(quarter))?);
        }
        b'Q' | b'q' => parts.quarter = Some(two(scanner)?),
        b'G' => {
            let era = ["BCE", "CE"].into_iter().find(|era| scanner.rest().starts_with(era))?;
            scanner.at += era.len();
            if era == "BCE" {
                parts.year = parts.year.map(|year| 1 - year);
            }
        }
        b'M' | b'L' if count >= 3 => parts.month = Some(name(&MONTHS, scanner)?),
        b'M' | b'L' => parts.month = Some(two(scanner)?),
        b'd' => parts.day = Some(two(scanner)?),
        b'D' => parts.day_of_year = Some(scanner.number(low.min(3), 3)?),
        b'H' => parts.hour = Some(two(scanner)?),
        // `k` and `h` count from 1, so midnight is 24 or 12 instead of 0.
        b'k' => parts.hour = Some(two(scanner).filter(|hour| (1..=24).contains(hour))? % 24),
        b'K' => parts.hour_of_half = Some(two(scanner).filter(|hour| *hour < 12).map(|hour| if hour == 0 { 12 } else { hour })?),
        b'h' => parts.hour_of_half = Some(two(scanner)?),
        b'm' => parts.minute = Some(two(scanner)?),
        b's' => parts.second = Some(two(scanner)?),
        b'S' => parts.nanos = Some(scanner.fraction(if strict { count.min(9) } else { 1 }, if strict { count.min(9) } else { 9 })?),
        b'f' => parts.nanos = Some(scanner.fraction(1, 9)?),
        b'g' => parts.nanos = Some(scanner.fraction(1, 3)?),
        b'n' => parts.nanos = Some(scanner.number(1, 9)?),
        b'A' | b'N' => {
            let whole = scanner.number(1, 18)?;
            let nanos = if letter == b'A' { whole.checked_mul(1_000_000)? } else { whole };
            parts.hour = Some(nanos / 3_600_000_000_000);
            parts.minute = Some(nanos / 60_000_000_000 % 60);
            parts.second = Some(nanos / 1_000_000_000 % 60);
            parts.nanos = Some(nanos % 1_000_000_000);
        }
        b'a' | b'B' => {
            let half = scanner.rest().get(..2)?;
            parts.afternoon = Some(match half {
                "AM" | "am" => false,
                "PM" | "pm" => true,
                _ => return None,
            });
            scanner.at += 2;
        }
        b'E' | b'e' | b'c' => parts.week.2 = Some(name(&WEEKDAYS, scanner)?),
        b'W' if has_name => parts.zone = Some(offset(b'X', 3, scanner)?),
        b'X' | b'x' | b'Z' if !has_name => parts.zone = Some(offset(letter, count, scanner)?),
        b'z' => parts.zone = Some(zone_abbreviation(scanner).or_else(|| scanner.offset())?),
        b'X' | b'x' | b'Z' | b'V' | b'O' => parts.zone = Some(scanner.offset()?),
        _ => return None,
    }
    Some(())
}

/// Parses one of [`ZONE_ABBREVIATIONS`].
fn zone_abbreviation(scanner: &mut Scanner<'_>) -> Option<jiff::tz::TimeZone> {
    let name = scanner.rest().split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '/').next()?;
    let (minutes, _) = ZONE_ABBREVIATIONS.iter().find(|(_, names)| names.split(' ').any(|known| known == name))?;
    scanner.at += name.len();
    jiff::tz::Offset::from_seconds(minutes * 60).ok().map(jiff::tz::TimeZone::fixed)
}

/// Parses an offset in exactly the form that the pattern requires.
fn offset(letter: u8, count: usize, scanner: &mut Scanner<'_>) -> Option<jiff::tz::TimeZone> {
    let takes_z = letter == b'X' || (letter == b'Z' && count == 5);
    let start = scanner.at;
    let zone = scanner.offset()?;
    let text = scanner.text.get(start..scanner.at)?;
    let is_right = match text.as_bytes() {
        [b'Z'] => takes_z,
        [b'+' | b'-', rest @ ..] => match (letter, count) {
            (b'X' | b'x', 1) => matches!(rest.len(), 2 | 4) && !rest.contains(&b':'),
            (b'X' | b'x', 3 | 5) | (b'Z', 5) => rest.contains(&b':'),
            _ => rest.len() == 4,
        },
        // A zone name is not accepted as an offset.
        _ => false,
    };
    is_right.then_some(zone)
}

/// Parses one of `names`, and returns its 1-based index.
fn name(names: &[&str], scanner: &mut Scanner<'_>) -> Option<i64> {
    let position = names.iter().position(|name| scanner.rest().starts_with(name))?;
    scanner.at += 3;
    i64::try_from(position + 1).ok()
}

fn write(pieces: &[Piece], (millis, nanos): (i64, u32), (has_name, zone): (bool, &Zone<'_>), out: &mut String) {
    use std::fmt::Write as _;
    let days = millis.div_euclid(DAY_MILLIS);
    let (year, month, day) = civil_from_days(days);
    let rest = millis.rem_euclid(DAY_MILLIS);
    let hour = rest / 3_600_000;
    for piece in pieces {
        // Writing to a string cannot fail.
        let _ = match piece {
            Piece::Literal(text) => out.write_str(text),
            Piece::Optional(inner) => {
                write(inner, (millis, nanos), (has_name, zone), out);
                Ok(())
            }
            Piece::Padded(width, letter, count) => {
                let mut field = String::new();
                write(&[Piece::Field(*letter, *count)], (millis, nanos), (has_name, zone), &mut field);
                write!(out, "{}{field}", " ".repeat(width.saturating_sub(field.len())))
            }
            Piece::Field(letter, count) => match letter {
                // Years of an era count from 1 in both directions.
                b'y' if year <= 0 && !has_name => write!(out, "{:0count$}", 1 - year),
                b'y' | b'u' if *count == 2 => write!(out, "{:02}", year.rem_euclid(100)),
                b'y' | b'u' => write_year(year, *count, out),
                b'Y' if *count == 2 => write!(out, "{:02}", week_of(days).0.rem_euclid(100)),
                b'Y' => write_year(week_of(days).0, *count, out),
                b'R' => write_year(week_of(days).0, 4, out),
                b'w' => write!(out, "{:0count$}", week_of(days).1),
                b'I' => write!(out, "{:02}", week_of(days).1),
                b'i' => write!(out, "{}", weekday(days)),
                b'e' | b'c' if *count <= 2 => write!(out, "{:0count$}", weekday(days)),
                b'W' if !has_name => write!(out, "{:0count$}", week_of_month(days, day)),
                b'F' => write!(out, "{:0count$}", (day + 6) / 7),
                b'Q' | b'q' if *count >= 3 => write!(out, "Q{}", (month + 2) / 3),
                b'Q' | b'q' => write!(out, "{:0count$}", (month + 2) / 3),
                b'G' => out.write_str(if year > 0 { "CE" } else { "BCE" }),
                b'M' | b'L' if *count == 3 || *count == 4 => write_name(&MONTHS, month, out),
                b'M' | b'L' if *count >= 5 => write!(out, "{month}"),
                b'M' | b'L' => write!(out, "{month:0count$}"),
                b'd' => write!(out, "{day:0count$}"),
                b'D' => write!(out, "{:0count$}", days - days_from_civil(year, 1, 1) + 1),
                b'H' => write!(out, "{hour:0count$}"),
                b'k' => write!(out, "{:0count$}", if hour == 0 { 24 } else { hour }),
                b'h' => write!(out, "{:0count$}", (hour + 11) % 12 + 1),
                b'K' => write!(out, "{:0count$}", hour % 12),
                b'm' => write!(out, "{:0count$}", rest / 60_000 % 60),
                b's' => write!(out, "{:0count$}", rest / 1_000 % 60),
                b'S' => out.write_str(format!("{:03}{nanos:06}", rest % 1_000).get(..(*count).min(9)).unwrap_or_default()),
                b'f' | b'g' if nanos != 0 => write!(out, "{:03}{nanos:06}", rest % 1_000),
                b'f' | b'g' => write!(out, "{:03}", rest % 1_000),
                b'n' => write!(out, "{}", rest % 1_000 * 1_000_000 + i64::from(nanos)),
                b'A' => write!(out, "{rest}"),
                b'N' => write!(out, "{}", rest * 1_000_000 + i64::from(nanos)),
                b'a' | b'B' => out.write_str(if hour < 12 { "AM" } else { "PM" }),
                b'E' | b'e' | b'c' if *count == 5 => {
                    out.write_str(WEEKDAYS.get(weekday(days) as usize - 1).and_then(|name| name.get(..1)).unwrap_or_default())
                }
                b'E' | b'e' | b'c' => write_name(&WEEKDAYS, weekday(days), out),
                b'Z' if *count <= 3 => out.write_str(&zone.offset(2)),
                b'Z' if *count == 4 => out.write_str(&zone.localized(4)),
                b'O' => out.write_str(&zone.localized(*count)),
                b'x' => out.write_str(&zone.offset(*count)),
                b'z' | b'V' => out.write_str(&zone.name()),
                _ if zone.offset_seconds == 0 => out.write_str("Z"),
                // A named format prints its offset with a colon.
                _ if has_name => out.write_str(&zone.offset(3)),
                _ => out.write_str(&zone.offset(*count)),
            },
        };
    }
}

/// Writes a year with at least `count` digits. It has a sign if it is negative, or above 9999 with a `count` of four or more.
fn write_year(year: i64, count: usize, out: &mut String) -> std::fmt::Result {
    use std::fmt::Write as _;
    let sign = if year < 0 {
        "-"
    } else if count >= 4 && year > 9_999 {
        "+"
    } else {
        ""
    };
    write!(out, "{sign}{:0count$}", year.abs())
}

fn write_name(names: &[&str], number: i64, out: &mut String) -> std::fmt::Result {
    use std::fmt::Write as _;
    out.write_str(usize::try_from(number - 1).ok().and_then(|position| names.get(position)).copied().unwrap_or_default())
}
