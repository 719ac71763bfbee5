//! Prints a date in a pattern.

use super::date_pattern::{Pattern, Piece};
use super::date_zones::long_name;
use tandem_common::budget;
use tandem_common::civil::{DAY_MILLIS, civil_from_days, days_from_civil, weekday};
use tandem_common::locale::{Names, TextStyle, Week};

/// The zone that a date is printed in.
#[derive(Debug)]
pub struct Zone<'z> {
    /// The offset from UTC at that instant.
    pub offset_seconds: i32,
    /// The zone id, such as `Europe/Paris`; `None` for a fixed offset.
    pub id: Option<&'z str>,
    /// The short name at that instant, such as `CEST`.
    pub abbreviation: Option<&'z str>,
}

impl Zone<'_> {
    pub(super) const UTC: Zone<'static> = Zone {
        offset_seconds: 0,
        id: None,
        abbreviation: None,
    };

    /// Formats the offset, such as `+01:00`, at the precision of `X`, `XX` or `XXX`.
    pub(super) fn offset(&self, count: usize) -> String {
        let sign = if self.offset_seconds < 0 { '-' } else { '+' };
        let size = self.offset_seconds.unsigned_abs();
        let hours = size / 3_600;
        let minutes = size / 60 % 60;
        let seconds = size % 60;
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
        let hours = self.offset_seconds.unsigned_abs() / 3_600;
        let minutes = self.offset_seconds.unsigned_abs() / 60 % 60;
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
            None => self.offset(5),
        }
    }
}

impl Pattern {
    /// Formats epoch milliseconds and the remaining nanoseconds.
    pub fn print(&self, millis: i64, nanos: u32, zone: &Zone<'_>) -> String {
        budget::spend(self.pieces.len());
        let mut out = String::new();
        let local = millis.saturating_add(i64::from(zone.offset_seconds) * 1_000);
        write(&self.pieces, (local, nanos), (self, zone), &mut out);
        out
    }
}

fn write(
    pieces: &[Piece],
    (millis, nanos): (i64, u32),
    (pattern, zone): (&Pattern, &Zone<'_>),
    out: &mut String,
) {
    use std::fmt::Write as _;
    let days = millis.div_euclid(DAY_MILLIS);
    let (year, month, day) = civil_from_days(days);
    let rest = millis.rem_euclid(DAY_MILLIS);
    let hour = rest / 3_600_000;
    let has_name = pattern.has_name;
    let weeks = || pattern.locale.week();
    let name = |list: Names, letter: u8, letters: usize, number: i64| {
        let names = pattern.locale.names(
            list,
            TextStyle {
                letters,
                is_standalone: matches!(letter, b'L' | b'c'),
            },
        );
        usize::try_from(number - 1)
            .ok()
            .and_then(|position| names.get(position).copied())
            .unwrap_or_default()
    };
    for piece in pieces {
        // Writing to a string cannot fail.
        let _ = match piece {
            Piece::Literal(text) => out.write_str(text),
            Piece::Optional(inner) => {
                write(inner, (millis, nanos), (pattern, zone), out);
                Ok(())
            }
            Piece::Fraction(least, most) => {
                let digits = format!("{:03}{nanos:06}", rest % 1_000);
                let digits = digits
                    .get(..*most)
                    .unwrap_or_default()
                    .trim_end_matches('0');
                if digits.is_empty() && *least == 0 && out.ends_with('.') {
                    out.pop();
                }
                write!(out, "{digits:0<least$}")
            }
            Piece::Padded(width, letter, count) => {
                let mut field = String::new();
                write(
                    &[Piece::Field(*letter, *count)],
                    (millis, nanos),
                    (pattern, zone),
                    &mut field,
                );
                write!(
                    out,
                    "{}{field}",
                    " ".repeat(width.saturating_sub(field.len()))
                )
            }
            Piece::Field(letter, count) => match letter {
                // Years of an era count from 1 in both directions.
                b'y' if year <= 0 && !has_name => write!(out, "{:0count$}", 1 - year),
                b'y' | b'u' if *count == 2 => write!(out, "{:02}", year.rem_euclid(100)),
                b'y' | b'u' => write_year(year, *count, out),
                b'Y' if *count == 2 => write!(out, "{:02}", weeks().of(days).0.rem_euclid(100)),
                b'Y' => write_year(weeks().of(days).0, *count, out),
                b'R' => write_year(Week::ISO.of(days).0, 4, out),
                b'w' => write!(out, "{:0count$}", weeks().of(days).1),
                b'I' => write!(out, "{:02}", Week::ISO.of(days).1),
                b'i' => write!(out, "{:0count$}", weekday(days)),
                b'e' | b'c' if *count <= 2 => write!(out, "{:0count$}", weeks().of(days).2),
                b'W' if !has_name => {
                    write!(out, "{:0count$}", weeks().within(days, days - day + 1))
                }
                b'F' => write!(out, "{:0count$}", (day + 6) / 7),
                b'Q' | b'q' if *count >= 3 => write!(out, "Q{}", (month + 2) / 3),
                b'Q' | b'q' => write!(out, "{:0count$}", (month + 2) / 3),
                b'G' => out.write_str(name(Names::Eras, *letter, *count, 1 + i64::from(year > 0))),
                b'M' | b'L' if *count >= 3 => {
                    out.write_str(name(Names::Months, *letter, (*count).min(5), month))
                }
                b'M' | b'L' => write!(out, "{month:0count$}"),
                b'd' => write!(out, "{day:0count$}"),
                b'D' => write!(out, "{:0count$}", days - days_from_civil(year, 1, 1) + 1),
                b'H' => write!(out, "{hour:0count$}"),
                b'k' => write!(out, "{:0count$}", if hour == 0 { 24 } else { hour }),
                b'h' => write!(out, "{:0count$}", (hour + 11) % 12 + 1),
                b'K' => write!(out, "{:0count$}", hour % 12),
                b'm' => write!(out, "{:0count$}", rest / 60_000 % 60),
                b's' => write!(out, "{:0count$}", rest / 1_000 % 60),
                b'S' => out.write_str(
                    format!("{:03}{nanos:06}", rest % 1_000)
                        .get(..(*count).min(9))
                        .unwrap_or_default(),
                ),
                b'f' | b'g' if nanos != 0 => write!(out, "{:03}{nanos:06}", rest % 1_000),
                b'f' | b'g' => write!(out, "{:03}", rest % 1_000),
                b'j' => write!(out, "{:0count$}", rest % 1_000),
                b'n' => write!(out, "{}", rest % 1_000 * 1_000_000 + i64::from(nanos)),
                b'A' => write!(out, "{rest}"),
                b'N' => write!(out, "{}", rest * 1_000_000 + i64::from(nanos)),
                b'a' | b'B' => out.write_str(name(Names::HalfDays, *letter, *count, hour / 12 + 1)),
                b'E' | b'e' | b'c' => {
                    out.write_str(name(Names::Weekdays, *letter, *count, weekday(days)))
                }
                b'Z' if *count <= 3 => out.write_str(&zone.offset(2)),
                b'Z' if *count == 4 => out.write_str(&zone.localized(4)),
                b'O' => out.write_str(&zone.localized(*count)),
                b'x' => out.write_str(&zone.offset(*count)),
                b'z' if *count < 4 && zone.abbreviation.is_some() => {
                    out.write_str(zone.abbreviation.unwrap_or_default())
                }
                b'z' if pattern.locale.language() == "en"
                    && let Some(name) = zone
                        .abbreviation
                        .and_then(|short| long_name(short, zone.offset_seconds)) =>
                {
                    out.write_str(name)
                }
                b'z' | b'V' => out.write_str(&zone.name()),
                _ if zone.offset_seconds == 0 => out.write_str("Z"),
                // A named format prints its offset with a colon.
                _ if has_name => out.write_str(&zone.offset(3)),
                _ => out.write_str(&zone.offset(*count)),
            },
        };
    }
}

/// Writes a year with at least `count` digits. It has a sign if it is negative, or above 9999 with
/// a `count` of four or more.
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
