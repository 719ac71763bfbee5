//! The subset of Java's date patterns that field formats use: `yyyy-MM-dd HH:mm:ss`, `dd MMM yyyy`,
//! `[.SSS]XXX`.

use super::date::{LENIENT_YEAR_DIGITS_MAX, Rounding, Scanner};
use super::date_lenient;
use super::date_parts::Parts;
use super::date_zones::{abbreviation, own_offset, short_offset, zone_name};
use jiff::tz::TimeZone;
use std::borrow::Cow;
use tandem_common::budget;
use tandem_common::locale::{Locale, Names, TextStyle};

/// A parsed pattern.
#[derive(Clone, Debug)]
pub struct Pattern {
    pub(super) pieces: Vec<Piece>,
    strict: bool,
    /// Whether it implements a named format, which parses offsets and years more leniently.
    pub(super) has_name: bool,
    /// Whether the pattern has a year of era but no era, as `yyyy` in a custom pattern does.
    is_of_era: bool,
    ignores_case: bool,
    pub(super) locale: Locale,
}

#[derive(Clone, Debug)]
pub(super) enum Piece {
    Literal(String),
    /// A pattern letter and its repeat count.
    Field(u8, usize),
    /// `ppd`: a field after spaces that pad it to this width.
    Padded(usize, u8, usize),
    /// A fraction of a second with its least and its most digits.
    Fraction(usize, usize),
    /// `[…]`
    Optional(Vec<Piece>),
}

impl Piece {
    pub(super) fn is_number(&self) -> bool {
        matches!(self, Piece::Field(letter, count) if b"yuYdDHkhKmsSnNAwjF".contains(letter) || (b"MLQqec".contains(letter) && *count <= 2))
    }
}

/// The letters of Java's patterns.
const LETTERS: &str = "yuMLdDHkhKmsSnNAaBEecXxZzVOGQqYwWFp";

/// The letters that only the patterns of named formats use.
const OWN_LETTERS: &str = "fgRIiW";

/// Nested sections are read by recursion.
const SECTIONS_MAX: usize = 500;
/// The most repetitions of a letter, which are the width that its field is printed in.
const RUN_MAX: usize = 1_000;

impl Pattern {
    /// Parses a pattern of `DateTimeFormatter`.
    ///
    /// # Errors
    /// The bare reason why the pattern is invalid.
    pub fn new(pattern: &str) -> Result<Pattern, String> {
        Self::read(pattern, true, LETTERS)
    }

    /// As [`Pattern::new`], for a `DateTimeFormatterBuilder`: `{39` is a fraction of three to nine
    /// digits.
    ///
    /// # Errors
    /// The bare reason why the pattern is invalid.
    pub fn built(pattern: &str) -> Result<Pattern, String> {
        Self::read(pattern, true, &format!("{LETTERS}{OWN_LETTERS}{{"))
    }

    /// Parses a pattern of `SimpleDateFormat`, in which `S` counts milliseconds, `u` is the
    /// weekday, and brackets are literal.
    ///
    /// # Errors
    /// The bare reason why the pattern is invalid.
    pub fn simple(pattern: &str) -> Result<Pattern, String> {
        let mut letters = pattern.chars().peekable();
        let mut pieces = Vec::new();
        while let Some(letter) = letters.next() {
            budget::tick();
            pieces.push(match letter {
                '\'' => Piece::Literal(quoted(&mut letters).ok_or("Unterminated quote")?),
                _ if !letter.is_ascii_alphabetic() => Piece::Literal(letter.to_string()),
                _ if !"GyMdkHmsSEDFwWahKzZYuXL".contains(letter) => {
                    return Err(format!("Illegal pattern character '{letter}'"));
                }
                _ => match (letter, bounded_run_length(&mut letters, letter)?) {
                    ('S', count) => Piece::Field(b'j', count),
                    ('u', count) => Piece::Field(b'i', count),
                    ('Z' | 'G', _) => Piece::Field(letter as u8, 1),
                    ('M' | 'L' | 'E', count) => Piece::Field(letter as u8, count.min(4)),
                    (_, count) => Piece::Field(letter as u8, count),
                },
            });
        }
        Ok(Pattern::of(pieces, false))
    }

    fn of(pieces: Vec<Piece>, strict: bool) -> Pattern {
        let is_of_era = has_letter(&pieces, b'y') && !has_letter(&pieces, b'G');
        Pattern {
            pieces,
            strict,
            has_name: false,
            is_of_era,
            ignores_case: false,
            locale: Locale::default(),
        }
    }

    /// The same pattern with the names and the weeks of a locale. A named format has neither.
    #[must_use]
    pub fn in_locale(self, locale: &Locale) -> Pattern {
        if self.has_name {
            self
        } else {
            Pattern {
                locale: locale.clone(),
                ..self
            }
        }
    }

    /// The same pattern, reading names and literals in any case.
    #[must_use]
    pub fn ignoring_case(self) -> Pattern {
        Pattern {
            ignores_case: true,
            ..self
        }
    }

    /// The letters outside of optional sections, each with its repeat count.
    pub fn required_fields(&self) -> impl Iterator<Item = (u8, usize)> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Field(letter, count) | Piece::Padded(_, letter, count) => {
                Some((*letter, *count))
            }
            _ => None,
        })
    }

    /// The same pattern without the optional sections that have one of these letters.
    #[must_use]
    pub fn without_optional(mut self, letters: &[u8]) -> Pattern {
        fn prune(pieces: &mut Vec<Piece>, letters: &[u8]) {
            pieces.retain_mut(|piece| {
                let Piece::Optional(inner) = piece else {
                    return true;
                };
                prune(inner, letters);
                !letters.iter().any(|letter| has_letter(inner, *letter))
            });
        }
        prune(&mut self.pieces, letters);
        self
    }

    /// Whether the locale decides how a text is read.
    pub(super) fn depends_on_locale(&self) -> bool {
        fn any(pieces: &[Piece]) -> bool {
            pieces.iter().any(|piece| match piece {
                Piece::Field(letter, count) | Piece::Padded(_, letter, count) => {
                    b"EaGYwWec".contains(letter) || (b"ML".contains(letter) && *count >= 3)
                }
                Piece::Optional(inner) => any(inner),
                Piece::Literal(_) | Piece::Fraction(..) => false,
            })
        }
        !self.has_name && any(&self.pieces)
    }

    /// Parses the pattern of a named format.
    pub(super) fn named(pattern: &str, strict: bool) -> Result<Pattern, String> {
        let letters = format!("{LETTERS}{OWN_LETTERS}");
        Self::read(pattern, strict, &letters).map(|read| Pattern {
            has_name: true,
            is_of_era: false,
            ..read
        })
    }

    fn read(pattern: &str, strict: bool, known: &str) -> Result<Pattern, String> {
        let mut letters = pattern.chars().peekable();
        let mut open: Vec<Vec<Piece>> = vec![Vec::new()];
        while let Some(letter) = letters.next() {
            budget::tick();
            let piece = match letter {
                '\'' => Piece::Literal(quoted(&mut letters).ok_or_else(|| {
                    format!("Pattern ends with an incomplete string literal: {pattern}")
                })?),
                '{' if known.contains('{') => {
                    let mut digit = || {
                        letters
                            .next()
                            .and_then(|digit| digit.to_digit(10))
                            .unwrap_or(0) as usize
                    };
                    Piece::Fraction(digit(), digit())
                }
                '[' => {
                    if open.len() > SECTIONS_MAX {
                        return Err(format!(
                            "Pattern has more than {SECTIONS_MAX} nested optional sections"
                        ));
                    }
                    open.push(Vec::new());
                    continue;
                }
                ']' => match (open.pop(), open.is_empty()) {
                    (Some(inner), false) => Piece::Optional(inner),
                    _ => {
                        return Err(
                            "Pattern invalid as it contains ] without previous [".to_owned()
                        );
                    }
                },
                letter if letter.is_ascii_alphabetic() && known.contains(letter) => {
                    let count = bounded_run_length(&mut letters, letter)?;
                    match letters.next_if(|next| {
                        letter == 'p' && next.is_ascii_alphabetic() && known.contains(*next)
                    }) {
                        Some(padded) => Piece::Padded(
                            count,
                            padded as u8,
                            run_length(&mut letters, padded).min(RUN_MAX),
                        ),
                        None if letter == 'p' => {
                            return Err(format!(
                                "Pad letter 'p' must be followed by valid pad pattern: {pattern}"
                            ));
                        }
                        None => Piece::Field(letter as u8, count),
                    }
                }
                'A'..='Z' | 'a'..='z' => {
                    return Err(format!(
                        "Unknown pattern letter: {}",
                        first_unknown(pattern).unwrap_or(letter)
                    ));
                }
                other => Piece::Literal(other.to_string()),
            };
            if let Some(pieces) = open.last_mut() {
                pieces.push(piece);
            }
        }
        // The end of the pattern closes its sections.
        let pieces = open.into_iter().rev().reduce(|inner, mut outer| {
            outer.push(Piece::Optional(inner));
            outer
        });
        Ok(Pattern::of(pieces.unwrap_or_default(), strict))
    }

    /// Returns the fields of a text that matches as a whole.
    pub fn parse(&self, text: &str) -> Option<Parts> {
        self.parse_into(text, Parts::default())
    }

    /// As [`Self::parse`], but an abbreviation that `zone` uses has its meaning there: `CST` is
    /// Chinese time in Shanghai.
    pub(super) fn parse_in(&self, text: &str, zone: &TimeZone) -> Option<Parts> {
        let mut parts = self.parse_into(
            text,
            Parts {
                defers_abbreviation: true,
                ..Parts::default()
            },
        )?;
        let Some(abbreviation) = parts.abbreviation.take() else {
            return Some(parts);
        };

        // An offset in the text decides by itself.
        let (offset_in_text, _) = parts.take_zone();
        let local = parts.resolve(Rounding::Down, None).ok();
        let Some(offset) = local.and_then(|local| own_offset(zone, &abbreviation, local.millis))
        else {
            return self.parse(text);
        };
        parts.offset = offset_in_text.or(Some(offset));
        parts.zone = Some(zone.clone());
        Some(parts)
    }

    fn parse_into(&self, text: &str, mut parts: Parts) -> Option<Parts> {
        let mut scanner = Scanner { text, at: 0 };
        parts.is_of_era = self.is_of_era;
        read(&self.pieces, &mut scanner, &mut parts, self)?;
        if parts.week.0.is_some() {
            parts.weeks = self.locale.week();
        }
        scanner.done().then_some(parts)
    }

    /// Parses the start of a text as `SimpleDateFormat` does. The fields may be out of their
    /// ranges.
    pub fn parse_leniently(&self, text: &str) -> Option<Parts> {
        date_lenient::parse(&self.pieces, &self.locale, text)
    }

    /// Returns Java's message for the index at which a text stops matching.
    pub fn refusal(&self, text: &str) -> String {
        let mut scanner = Scanner { text, at: 0 };
        let fits = read(&self.pieces, &mut scanner, &mut Parts::default(), self).is_some();
        let digits = text.bytes().take_while(u8::is_ascii_digit).count();
        match self.pieces.first() {
            // A year of more digits than the pattern has needs a sign.
            Some(Piece::Field(b'y' | b'u', count))
                if digits > *count && !matches!(self.pieces.get(1), Some(Piece::Field(..))) =>
            {
                format!("Text '{text}' could not be parsed at index 0")
            }
            _ if fits && !scanner.done() => format!(
                "Text '{text}' could not be parsed, unparsed text found at index {}",
                scanner.at
            ),
            _ if fits => format!("Text '{text}' could not be parsed at index 0"),
            _ => format!("Text '{text}' could not be parsed at index {}", scanner.at),
        }
    }

    fn is_same_text(&self, a: &str, b: &str) -> bool {
        a == b || (self.ignores_case && a.to_lowercase() == b.to_lowercase())
    }

    /// Parses a name, and returns its position from 1. The root locale's names are read in every
    /// locale: stored documents may have them.
    fn name(
        &self,
        list: Names,
        (letter, count): (u8, usize),
        scanner: &mut Scanner<'_>,
    ) -> Option<i64> {
        let style = TextStyle {
            letters: count,
            is_standalone: matches!(letter, b'L' | b'c'),
        };
        let lists = [
            self.locale.names(list, style),
            Locale::default().names(
                list,
                TextStyle {
                    letters: 3,
                    ..style
                },
            ),
        ];
        longest_name(&lists, scanner, |a, b| self.is_same_text(a, b))
    }
}

/// Consumes the repetitions of a letter that has just been read, and returns how often it stands.
fn run_length(letters: &mut std::iter::Peekable<std::str::Chars<'_>>, letter: char) -> usize {
    1 + std::iter::from_fn(|| letters.next_if_eq(&letter)).count()
}

fn bounded_run_length(
    letters: &mut std::iter::Peekable<std::str::Chars<'_>>,
    letter: char,
) -> Result<usize, String> {
    Some(run_length(letters, letter))
        .filter(|count| *count <= RUN_MAX)
        .ok_or_else(|| format!("Too many pattern letters: {letter}"))
}

fn has_letter(pieces: &[Piece], wanted: u8) -> bool {
    pieces.iter().any(|piece| match piece {
        Piece::Literal(_) => false,
        Piece::Fraction(..) => wanted == b'S',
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
    pattern
        .chars()
        .find(|letter| letter.is_ascii_alphabetic() && !LETTERS.contains(*letter))
}

fn read(
    pieces: &[Piece],
    scanner: &mut Scanner<'_>,
    parts: &mut Parts,
    pattern: &Pattern,
) -> Option<()> {
    for (position, piece) in pieces.iter().enumerate() {
        match piece {
            Piece::Literal(text) => {
                if !scanner
                    .rest()
                    .get(..text.len())
                    .is_some_and(|start| pattern.is_same_text(start, text))
                {
                    return None;
                }
                scanner.at += text.len();
            }
            Piece::Fraction(least, most) => {
                parts.nanos = Some(scanner.fraction((*least).max(1), *most)?)
            }
            Piece::Optional(inner) => {
                let at = scanner.at;
                let before = parts.clone();
                if read(inner, scanner, parts, pattern).is_none() {
                    scanner.at = at;
                    *parts = before;
                }
            }
            Piece::Padded(width, letter, count) => {
                let end = scanner.at + width;
                let mut padded = Scanner {
                    text: scanner.text.get(..end)?,
                    at: scanner.at,
                };
                while padded.take(b' ') {}
                read_field(
                    *letter,
                    *count,
                    &mut padded,
                    parts,
                    (pattern.strict, pattern),
                )
                .filter(|()| padded.done())?;
                scanner.at = end;
            }
            Piece::Field(letter, count) => {
                // A field that is directly followed by another has exactly the width in the
                // pattern.
                let adjacent = matches!(pieces.get(position + 1), Some(Piece::Field(..)));
                // A number of variable width leaves their digits to the numbers that follow it, as
                // in `Hmm`.
                let mut end = scanner.text.len();
                let has_sign = b"yuY".contains(letter) && scanner.rest().starts_with(['+', '-']);
                if (*count == 1 || has_sign) && adjacent && piece.is_number() {
                    let widths = pieces[position + 1..].iter().map_while(|next| match next {
                        Piece::Field(_, count @ 2..) if next.is_number() => Some(*count),
                        _ => None,
                    });
                    let digits = scanner
                        .rest()
                        .bytes()
                        .skip(has_sign.into())
                        .take_while(u8::is_ascii_digit)
                        .count();
                    end = scanner.at + usize::from(has_sign) + digits.saturating_sub(widths.sum());
                }
                let mut field = Scanner {
                    text: scanner.text.get(..end)?,
                    at: scanner.at,
                };
                read_field(
                    *letter,
                    *count,
                    &mut field,
                    parts,
                    (pattern.strict || adjacent, pattern),
                )?;
                scanner.at = field.at;
            }
        }
    }
    Some(())
}

fn read_field(
    letter: u8,
    count: usize,
    scanner: &mut Scanner<'_>,
    parts: &mut Parts,
    (strict, pattern): (bool, &Pattern),
) -> Option<()> {
    let has_name = pattern.has_name;
    let field = (letter, count);
    let low = if strict { count } else { 1 };
    let two = |scanner: &mut Scanner<'_>| scanner.number(low.min(2), 2);
    match letter {
        b'y' | b'u' | b'Y' | b'R' => {
            let is_signed = !has_name && count != 2 && letter != b'y';
            let negative = (has_name || is_signed) && scanner.take(b'-');
            let year = match count {
                2 => 2000 + scanner.number(2, 2)?,
                // A year of more digits than the pattern has needs a sign.
                4.. if !has_name && !negative && scanner.take(b'+') => {
                    scanner.number(count + 1, 9)?
                }
                4.. if is_signed && negative => scanner.number(count, 9)?,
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
            parts.quarter = Some(
                scanner
                    .number(1, 1)
                    .filter(|quarter| (1..=4).contains(quarter))?,
            );
        }
        b'Q' | b'q' => parts.quarter = Some(two(scanner)?),
        b'G' => {
            if pattern.name(Names::Eras, field, scanner)? == 1 {
                parts.year = parts.year.map(|year| 1 - year);
            }
        }
        b'M' | b'L' if count >= 3 => {
            parts.month = Some(pattern.name(Names::Months, field, scanner)?)
        }
        b'M' | b'L' => parts.month = Some(two(scanner)?),
        b'd' => parts.day = Some(two(scanner)?),
        b'D' => parts.day_of_year = Some(scanner.number(low.min(3), 3)?),
        b'H' => parts.hour = Some(two(scanner)?),
        // `k` and `h` count from 1, so midnight is 24 or 12 instead of 0.
        b'k' => parts.hour = Some(two(scanner).filter(|hour| (1..=24).contains(hour))? % 24),
        b'K' => {
            parts.hour_of_half = Some(
                two(scanner)
                    .filter(|hour| *hour < 12)
                    .map(|hour| if hour == 0 { 12 } else { hour })?,
            )
        }
        b'h' => parts.hour_of_half = Some(two(scanner)?),
        b'm' => parts.minute = Some(two(scanner)?),
        b's' => parts.second = Some(two(scanner)?),
        b'S' => {
            parts.nanos = Some(scanner.fraction(
                if strict { count.min(9) } else { 1 },
                if strict { count.min(9) } else { 9 },
            )?)
        }
        b'f' => parts.nanos = Some(scanner.fraction(1, 9)?),
        b'g' => parts.nanos = Some(scanner.fraction(1, 3)?),
        b'n' => parts.nanos = Some(scanner.number(1, 9)?),
        b'A' | b'N' => {
            let whole = scanner.number(1, 18)?;
            let nanos = if letter == b'A' {
                whole.checked_mul(1_000_000)?
            } else {
                whole
            };
            parts.hour = Some(nanos / 3_600_000_000_000);
            parts.minute = Some(nanos / 60_000_000_000 % 60);
            parts.second = Some(nanos / 1_000_000_000 % 60);
            parts.nanos = Some(nanos % 1_000_000_000);
        }
        b'a' | b'B' => {
            let half = pattern.name(Names::HalfDays, field, scanner);
            parts.afternoon = Some(
                half.or_else(|| {
                    longest_name(&[Cow::Borrowed(&["am", "pm"][..])], scanner, |a, b| a == b)
                })? == 2,
            );
        }
        b'E' | b'e' | b'c' => {
            parts.weekday = Some(pattern.name(Names::Weekdays, field, scanner)?)
        }
        b'W' if has_name => parts.zone = Some(offset(b'X', 3, scanner)?),
        b'O' if count == 1 => {
            parts.zone = Some(short_offset(scanner).or_else(|| scanner.offset())?)
        }
        b'Z' if count == 4 && scanner.rest().starts_with("GMT") => {
            parts.zone = Some(scanner.offset()?)
        }
        b'X' | b'x' | b'Z' if !has_name => parts.zone = Some(offset(letter, count, scanner)?),
        b'z' => {
            if parts.defers_abbreviation {
                parts.abbreviation = abbreviation(scanner);
            }
            if parts.abbreviation.is_none() {
                parts.offset = parts
                    .zone
                    .replace(zone_name(scanner).or_else(|| scanner.offset())?);
            }
        }
        b'V' => parts.offset = parts.zone.replace(scanner.offset()?),
        b'X' | b'x' | b'Z' | b'O' => parts.zone = Some(scanner.offset()?),
        _ => return None,
    }
    Some(())
}

/// Parses an offset in exactly the form that the pattern requires.
fn offset(letter: u8, count: usize, scanner: &mut Scanner<'_>) -> Option<TimeZone> {
    let takes_z = letter == b'X' || (letter == b'Z' && count == 5);
    let start = scanner.at;
    let zone = scanner.offset()?;
    let text = scanner.text.get(start..scanner.at)?;
    let is_right = match text.as_bytes() {
        [b'Z'] => takes_z,
        [b'+' | b'-', rest @ ..] => match (letter, count) {
            (b'X' | b'x', 1) => matches!(rest.len(), 2 | 4) && !rest.contains(&b':'),
            (b'X' | b'x', 3) => rest.len() == 5 && rest.contains(&b':'),
            (b'X' | b'x' | b'Z', 5) => rest.contains(&b':'),
            _ => rest.len() == 4,
        },
        // A zone name is not accepted as an offset.
        _ => false,
    };
    is_right.then_some(zone)
}

/// Parses the longest name that any of the lists has, and returns its position from 1.
pub(super) fn longest_name(
    lists: &[Cow<'static, [&'static str]>],
    scanner: &mut Scanner<'_>,
    is_same: impl Fn(&str, &str) -> bool,
) -> Option<i64> {
    let names = lists.iter().flat_map(|names| names.iter().zip(1_i64..));
    let found = names.filter(|(name, _)| {
        scanner
            .rest()
            .get(..name.len())
            .is_some_and(|start| is_same(start, name))
    });
    let (name, position) = found.min_by_key(|(name, _)| std::cmp::Reverse(name.len()))?;
    scanner.at += name.len();
    Some(position)
}
