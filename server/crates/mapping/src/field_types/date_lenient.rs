//! Parses as `SimpleDateFormat` does: numbers have any width, names any case and length, and the
//! text may go on after the date.

use super::date::Scanner;
use super::date_parts::Parts;
use super::date_pattern::{Piece, longest_name};
use super::date_zones::{short_offset, zone_name};
use tandem_common::locale::{Locale, Names, TextStyle};

/// Returns the fields, which may be out of their ranges.
pub(super) fn parse(pieces: &[Piece], locale: &Locale, text: &str) -> Option<Parts> {
    let mut scanner = Scanner { text, at: 0 };
    let mut parts = Parts {
        weeks: locale.week(),
        ..Parts::default()
    };
    for (position, piece) in pieces.iter().enumerate() {
        match piece {
            Piece::Literal(literal) if scanner.rest().starts_with(literal.as_str()) => {
                scanner.at += literal.len()
            }
            Piece::Field(letter, count) => {
                while scanner.take(b' ') || scanner.take(b'\t') {}
                let abuts = pieces.get(position + 1).is_some_and(Piece::is_number);
                read_field(
                    (*letter, *count),
                    if abuts { *count } else { 9 },
                    locale,
                    &mut scanner,
                    &mut parts,
                )?;
            }
            _ => return None,
        }
    }
    Some(parts)
}

fn read_field(
    (letter, count): (u8, usize),
    width: usize,
    locale: &Locale,
    scanner: &mut Scanner<'_>,
    parts: &mut Parts,
) -> Option<()> {
    let name = |list: Names, scanner: &mut Scanner<'_>| {
        let styles =
            [(4, false), (3, false), (4, true), (3, true)].map(|(letters, is_standalone)| {
                TextStyle {
                    letters,
                    is_standalone,
                }
            });
        longest_name(
            &styles.map(|style| locale.names(list, style)),
            scanner,
            |a, b| a.to_lowercase() == b.to_lowercase(),
        )
    };
    match letter {
        b'M' | b'L' if count >= 3 => parts.month = Some(name(Names::Months, scanner)?),
        b'E' => {
            name(Names::Weekdays, scanner)?;
        }
        b'G' => {
            name(Names::Eras, scanner)?;
        }
        b'a' => parts.afternoon = Some(name(Names::HalfDays, scanner)? == 2),
        b'X' | b'Z' | b'z' => {
            parts.zone = Some(
                zone_name(scanner)
                    .or_else(|| short_offset(scanner))
                    .or_else(|| scanner.offset())?,
            )
        }
        _ => {
            let start = scanner.at;
            let number = scanner.number(1, width.min(9))?;
            match letter {
                b'y' | b'Y' => {
                    (parts.year, parts.has_short_year) =
                        (Some(number), count <= 2 && scanner.at - start == 2)
                }
                b'M' | b'L' => parts.month = Some(number),
                b'd' => parts.day = Some(number),
                b'D' => parts.day_of_year = Some(number),
                b'w' => parts.week.1 = Some(number),
                b'H' => parts.hour = Some(number),
                b'k' => parts.hour = Some(if number == 24 { 0 } else { number }),
                b'K' => parts.hour_of_half = Some(number),
                b'h' => parts.hour_of_half = Some(if number == 12 { 0 } else { number }),
                b'm' => parts.minute = Some(number),
                b's' => parts.second = Some(number),
                b'j' => parts.nanos = Some(number * 1_000_000),
                _ => {}
            }
        }
    }
    Some(())
}
