//! Sorts the values of a field, so that a plan can try one of each sort instead of reading the file
//! once more.
//!
//! Every value is counted here, whatever it may be read as. The values of a sort have the same
//! signs, and each reader of numbers and dates makes the same of them. So all are refused, all are
//! changed in one way, or all are kept.

use super::Options;
use super::changes::{self, ChangeKind};
use super::conversion::SERIAL;
use super::dates::{self, Order};
use super::mapping::prefixes;
use super::numbers::{self, DecimalMark};
use super::own_format::OwnFormat;
use super::tally::{Count, is_missing};
use indexmap::IndexMap;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use tandem_mapping::field_types::{DateFormat, Rounding, parse_zone};

/// Further patterns are told apart by their [`Outcomes`] alone, of which there are few.
const PATTERNS_MAX: usize = 32;
/// No number or date is longer.
const BYTES_MAX: usize = 64;
const SIGNS: &[u8] = b".,-+:/%( Z";

/// What a value is in its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Origin {
    Cell,
    JsonString,
    JsonNumber,
}

/// What the readers make of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Outcomes {
    /// For each [`DecimalMark`] with which it is a number: whether that is whole, and how its
    /// spelling changes.
    numbers: [Option<(bool, Option<ChangeKind>)>; 2],
    /// A bit for each way in which it is a date or missing, and for whether such a date stays as it
    /// is.
    traits: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Pattern {
    outcomes: Outcomes,
    signs: u32,
    pub(crate) origin: Origin,
    pub(crate) count: Count,
    /// The first value, with its line.
    pub(crate) example: (u64, String),
}

/// Sorts the values of one chunk.
pub(crate) struct Sorter<'a> {
    options: &'a Options,
    /// The date formats that the user has given, as far as they were needed.
    formats: IndexMap<&'a str, Option<DateFormat>>,
    /// The formats that fields have in the index.
    own_formats: IndexMap<String, OwnFormat>,
    zone: Option<TimeZone>,
}

/// Whether a text begins as `2024-03-05` does.
pub(crate) fn begins_like_iso(text: &str) -> bool {
    matches!(text.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, ..])
}

/// Returns a bit for each sort of character in a value, and for each trait of its digits.
fn signs_of(text: &str) -> u32 {
    let bytes = text.strip_prefix('-').unwrap_or(text).as_bytes();
    if text.len() > BYTES_MAX || !text.contains(char::is_numeric) {
        return 0;
    }
    let digits = |byte: &&u8| byte.is_ascii_digit();
    let leading = bytes.iter().take_while(digits).count();
    let trailing = bytes.iter().rev().take_while(digits).count();
    let has_fraction = bytes
        .iter()
        .rev()
        .nth(trailing)
        .is_some_and(|mark| b".,".contains(mark));
    let traits = [
        true,
        leading == 0,
        trailing == 0,
        leading > 1 && bytes[0] == b'0',
        leading == 4 && matches!(bytes.get(4), Some(b'-' | b'/' | b'.')),
        has_fraction && trailing == 3,
        has_fraction && bytes.ends_with(b"0"),
        begins_like_iso(text),
        bytes.get(13) == Some(&b':'),
        bytes
            .iter()
            .any(|byte| byte.is_ascii_alphabetic() && !b"TZ".contains(byte)),
        bytes
            .iter()
            .any(|byte| !byte.is_ascii_alphanumeric() && !SIGNS.contains(byte)),
    ];
    bits(
        traits
            .into_iter()
            .chain(SIGNS.iter().map(|sign| bytes.contains(sign))),
    )
}

fn bits(traits: impl IntoIterator<Item = bool>) -> u32 {
    traits
        .into_iter()
        .fold(0, |bits, is_set| (bits << 1) | u32::from(is_set))
}

impl<'a> Sorter<'a> {
    pub(crate) fn new(options: &'a Options, own_formats: &IndexMap<String, String>) -> Self {
        let own_formats = own_formats
            .iter()
            .filter_map(|(path, name)| Some((path.clone(), OwnFormat::new(name).ok()?)))
            .collect();
        let zone = options
            .time_zone
            .as_deref()
            .and_then(|name| parse_zone(name).ok());
        Self {
            options,
            formats: IndexMap::new(),
            own_formats,
            zone,
        }
    }

    /// Counts a value of the field `name`.
    pub(crate) fn add(
        &mut self,
        patterns: &mut Vec<Pattern>,
        name: &str,
        text: &str,
        origin: Origin,
        line: u64,
    ) {
        let outcomes = self.outcomes(name, text);
        let own = signs_of(text);
        let find = |signs: u32| {
            patterns.iter().position(|seen| {
                seen.signs == signs && seen.outcomes == outcomes && seen.origin == origin
            })
        };
        let signs = if patterns.len() < PATTERNS_MAX || find(own).is_some() {
            own
        } else {
            u32::MAX
        };
        let position = find(signs).unwrap_or(patterns.len());
        if position == patterns.len() {
            // What is left of a long text must be too long for a number, too.
            let example = (
                line,
                text[..text.floor_char_boundary(BYTES_MAX + 4)].to_owned(),
            );
            patterns.push(Pattern {
                outcomes,
                signs,
                origin,
                count: Count::default(),
                example,
            });
        }
        patterns[position].count += 1;
    }

    fn outcomes(&mut self, name: &str, text: &str) -> Outcomes {
        let numbers = DecimalMark::ALL.map(|mark| {
            let number = numbers::read(text, mark)?;
            Some((
                number.is_whole,
                (number.json != text).then(|| changes::of_number(text, &number.json)),
            ))
        });
        let date = dates::read(text);
        let orders = Order::ALL.map(|order| date.as_ref().is_some_and(|date| date.can_be(order)));
        let is_local = date
            .as_ref()
            .is_some_and(|date| date.local_time(Order::Year).is_some());
        let iso = if begins_like_iso(text) {
            date.and_then(|date| date.iso(Order::Year, None))
        } else {
            None
        };
        let is_kept = iso.is_some_and(|iso| changes::is_harmless(text, &iso));
        let others = [
            is_local,
            is_kept,
            text.is_empty() || is_missing(text),
            self.fits_given_format(name, text),
        ];
        Outcomes {
            numbers,
            traits: (self.in_own_format(name, text).unwrap_or(0) << 8)
                | bits(orders.into_iter().chain(others)),
        }
    }

    /// Returns a bit for whether the format of the field reads a value, and for each time that it
    /// may mean, whether the format reads it so and can hold it.
    fn in_own_format(&self, name: &str, text: &str) -> Option<u32> {
        if self.own_formats.is_empty() || text.len() > BYTES_MAX {
            return None;
        }
        let own = prefixes(name).find_map(|path| self.own_formats.get(path))?;
        let (read, date, zone) = (own.read(text), dates::read(text), self.zone.as_ref());
        let given = self
            .options
            .date_format_for(name)
            .and_then(|given| self.formats.get(given)?.as_ref());
        let in_orders = Order::ALL.map(|order| date.as_ref()?.millis(order, zone));
        let times = in_orders
            .into_iter()
            .chain([given.and_then(|format| format.parse(text, Rounding::Down, zone).ok())]);
        let fits = times.flat_map(|time| {
            [
                time == read,
                time.is_some_and(|time| own.write(time).is_some()),
            ]
        });
        Some(bits(fits.chain([read.is_some()])))
    }

    fn fits_given_format(&mut self, name: &str, text: &str) -> bool {
        let options = self.options;
        match options.date_format_for(name) {
            Some(SERIAL) => {
                let days = |mark: DecimalMark| numbers::read(text, mark)?.json.parse::<f64>().ok();
                DecimalMark::ALL
                    .into_iter()
                    .filter_map(days)
                    .any(|days| dates::read_serial(days).is_some())
            }
            Some(given)
                if options.has_date_format(name)
                    || Order::of_format(given).is_none()
                    || !given.contains(['/', '.', '-']) =>
            {
                let format = self
                    .formats
                    .entry(given)
                    .or_insert_with(|| DateFormat::new(given).ok());
                format
                    .as_ref()
                    .is_some_and(|format| format.parse(text, Rounding::Down, None).is_ok())
            }
            _ => false,
        }
    }
}
