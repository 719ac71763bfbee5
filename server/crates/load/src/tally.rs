//! Counts in which ways the values of a field can be read.

use super::dates::{self, Order};
use super::numbers::{self, DecimalMark, Number};
use super::shown;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::net::IpAddr;

/// What exports write for a missing value, and spreadsheets for a calculation that has failed. In a field of text they are text.
const MISSING: [&str; 30] = [
    "na", "n/a", "n.a.", "n.a", "n. a.", "n.d.", "n/d", "k.a.", "k. a.", "null", "none", "nan", "<na>", "\\n", "-", "--", "–", "—", ".",
    "..", "...", ":", "?", "#n/a", "#div/0!", "#value!", "#ref!", "#name?", "#num!", "#null!",
];

pub(crate) type Count = std::num::Saturating<u64>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Tally {
    /// Without the marks for missing values.
    pub(crate) values: Count,
    pub(crate) missing: Count,
    pub(crate) booleans: Count,
    pub(crate) addresses: Count,
    /// The geometries of GeoJSON.
    pub(crate) shapes: Count,
    /// For each [`DecimalMark`].
    pub(crate) numbers: [Count; 2],
    pub(crate) has_fractions: [bool; 2],
    /// The numbers such as `1.234`, by the mark that they have.
    pub(crate) ambiguous: [Count; 2],
    /// Whether there is a number of up to three digits without a mark.
    pub(crate) has_small_numbers: bool,
    /// Whether a number is stored in another spelling.
    pub(crate) has_respellings: bool,
    pub(crate) currency: Option<char>,
    /// Whether the first number other than zero is a percentage.
    is_percentage: Option<bool>,
    /// For each whole part below 32, a bit that says whether it occurs with `.1`, and with `.10`, as in the numbers of sections.
    sections: [u32; 2],
    /// The numbers that could be recent days in a spreadsheet.
    pub(crate) serials: Count,
    pub(crate) dates: Count,
    /// The dates that may be versions or codes, and those with dots.
    pub(crate) doubtful_dates: Count,
    pub(crate) dotted_dates: Count,
    /// For each [`Order`].
    pub(crate) orders: [Count; 3],
    /// The first value of each kind, with its line.
    pub(crate) first: Option<String>,
    pub(crate) ambiguous_number: Option<String>,
    pub(crate) ambiguous_date: Option<String>,
    pub(crate) text: Option<String>,
    pub(crate) missing_mark: Option<String>,
    /// One that would lose something as a number: leading zeros, or which of several units it is in.
    pub(crate) code: Option<String>,
    /// One such as `12E3`, which is a code unless there are fractions beside it.
    pub(crate) bare_exponent: Option<String>,
}

pub(crate) fn is_missing(cell: &str) -> bool {
    cell.len() < 8 && !cell.starts_with(|first: char| first.is_ascii_digit()) && MISSING.iter().any(|word| word.eq_ignore_ascii_case(cell))
}

pub(crate) fn read_boolean(cell: &str) -> Option<bool> {
    ["false", "true"].iter().position(|word| word.eq_ignore_ascii_case(cell)).map(|position| position == 1)
}

fn remember(first: &mut Option<String>, value: &str, line: u64) {
    first.get_or_insert_with(|| format!("{} in line {line}", shown(value)));
}

impl Tally {
    pub(crate) fn add_cell(&mut self, cell: &str, line: u64) {
        if cell.is_empty() {
            return;
        }
        if is_missing(cell) {
            self.missing += 1;
            return remember(&mut self.missing_mark, cell, line);
        }
        let numbers = DecimalMark::ALL.map(|mark| numbers::read(cell, mark));
        let Some(number) = numbers.iter().flatten().next() else {
            return if read_boolean(cell).is_some() { self.add_json(&Value::Bool(true), line) } else { self.add_text(cell, line) };
        };
        self.values += 1;
        remember(&mut self.first, cell, line);
        self.addresses += u64::from(numbers[0].is_none() && cell.parse::<IpAddr>().is_ok());
        self.serials += u64::from(number.json.parse().is_ok_and(|days: f64| (25_000.0..55_000.0).contains(&days)));
        self.add_spelling(cell, number, line);
        for (mark, number) in numbers.iter().enumerate() {
            self.numbers[mark] += u64::from(number.is_some());
            self.has_fractions[mark] |= number.as_ref().is_some_and(|number| number.may_have_fraction);
        }
        if matches!(&numbers, [Some(one), Some(other)] if one.json != other.json) {
            self.ambiguous[usize::from(cell.contains(','))] += 1;
            remember(&mut self.ambiguous_number, cell, line);
        }
    }

    /// Notes what the spelling of a number says about its field.
    fn add_spelling(&mut self, cell: &str, number: &Number<'_>, line: u64) {
        self.has_respellings |= number.json != cell;
        self.has_small_numbers |= number.json.len() < 4 && !cell.contains(['.', ',']);
        if let Some((whole, fraction @ ("1" | "10"))) = cell.split_once('.') {
            self.sections[fraction.len() - 1] |= whole.parse().ok().and_then(|bit| 1_u32.checked_shl(bit)).unwrap_or(0);
        }
        let is_percentage = cell.ends_with('%');
        let has_other_unit = number.currency.is_some_and(|currency| currency != *self.currency.get_or_insert(currency))
            || (number.json != "0" && is_percentage != *self.is_percentage.get_or_insert(is_percentage));
        if has_other_unit || numbers::is_code(cell) || self.sections[0] & self.sections[1] != 0 {
            remember(&mut self.code, cell, line);
        }
        if cell.contains(['e', 'E']) && cell.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            remember(&mut self.bare_exponent, cell, line);
        }
    }

    /// An object is a geometry.
    pub(crate) fn add_json(&mut self, value: &Value, line: u64) {
        match value {
            Value::String(text) if text.is_empty() => return self.missing += 1,
            Value::String(text) => return self.add_text(text, line),
            Value::Bool(_) => self.booleans += 1,
            Value::Number(number) => {
                self.numbers.iter_mut().for_each(|count| *count += 1);
                self.has_fractions.iter_mut().for_each(|has| *has |= !number.is_i64());
            }
            Value::Object(_) => self.shapes += 1,
            Value::Null | Value::Array(_) => return,
        }
        self.values += 1;
    }

    fn add_text(&mut self, text: &str, line: u64) {
        self.values += 1;
        remember(&mut self.first, text, line);
        if let Some(spelling) = dates::read(text).filter(|spelling| Order::ALL.into_iter().any(|order| spelling.fits(order))) {
            self.dates += 1;
            self.doubtful_dates += u64::from(spelling.may_be_code);
            self.dotted_dates += u64::from(spelling.has_dots);
            Order::ALL.into_iter().filter(|order| spelling.fits(*order)).for_each(|order| self.orders[order as usize] += 1);
            if spelling.is_ambiguous() {
                remember(&mut self.ambiguous_date, text, line);
            }
        } else if text.parse::<IpAddr>().is_ok() {
            self.addresses += 1;
        } else {
            remember(&mut self.text, text, line);
        }
    }
}
