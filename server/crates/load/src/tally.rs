//! Counts in which ways the values of a field can be read.

use super::date_style::Style;
use super::dates::{self, Order, Spelling};
use super::numbers::{self, DecimalMark, Number};
use super::patterns::{Pattern, begins_like_iso};
use super::shown;
use super::traits::Traits;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::net::IpAddr;

/// What exports write for a missing value, and spreadsheets for a calculation that has failed. In a
/// field of text they are text.
const MISSING: [&str; 30] = [
    "na", "n/a", "n.a.", "n.a", "n. a.", "n.d.", "n/d", "k.a.", "k. a.", "null", "none", "nan",
    "<na>", "\\n", "-", "--", "–", "—", ".", "..", "...", ":", "?", "#n/a", "#div/0!", "#value!",
    "#ref!", "#name?", "#num!", "#null!",
];

/// With this many different numbers in one place, dates such as `25/03/24` show a pattern.
const VARIED_MIN: u32 = 5;

pub(crate) type Count = std::num::Saturating<u64>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Tally {
    /// Without the marks for missing values.
    pub(crate) values: Count,
    pub(crate) missing: Count,
    /// All values, with those marks.
    pub(crate) patterns: Vec<Pattern>,
    pub(crate) traits: Traits,
    pub(crate) booleans: Count,
    pub(crate) addresses: Count,
    /// The geometries of GeoJSON.
    pub(crate) shapes: Count,
    /// For each [`DecimalMark`].
    pub(crate) numbers: [Count; 2],
    pub(crate) has_fractions: [bool; 2],
    /// Whether a cell shows that it may have a fraction, which `1234e56` does not although no
    /// `long` holds it.
    pub(crate) has_written_fractions: bool,
    /// The numbers such as `1.234`, by the mark that they have.
    pub(crate) ambiguous: [Count; 2],
    /// Whether one of them is not whole if its mark is the decimal one, unlike `12.000`.
    pub(crate) has_ambiguous_fractions: bool,
    /// Whether there is a number such as `3.9`.
    pub(crate) has_tenths: bool,
    /// Whether there is a number that no version or code looks like: with a sign, a unit, a comma
    /// or more than two decimals.
    pub(crate) has_measures: bool,
    /// Whether there is one that is more than digits and a point.
    pub(crate) has_signs: bool,
    /// Whether there is one such as `7.00`, which no counter is written as.
    pub(crate) has_zero_cents: bool,
    /// A bit for each digit that occurs right after a point.
    first_decimals: u32,
    /// The numbers that may be two small counters, as `1.12` and `22.04` may, unlike `7.00` and
    /// `12.50`.
    pub(crate) counters: Count,
    /// The numbers that may be lists of choices, such as `2` and `1,3`, and how many of them have a
    /// comma.
    pub(crate) lists: [Count; 2],
    /// Whether there is a number that is written as phones and accounts are, with a plus or with
    /// spaces.
    pub(crate) has_dialling: bool,
    /// Whether there is a whole number such as `1500`, whose thousands are not grouped.
    pub(crate) has_ungrouped: bool,
    /// The numbers such as `25.50` and `$25`.
    pub(crate) prices: Count,
    /// The numbers such as `2023.10`, which may be a year and a month.
    pub(crate) months: Count,
    /// The numbers such as `(1)`.
    pub(crate) bracketed: Count,
    /// Whether a number is stored in another spelling.
    pub(crate) has_respellings: bool,
    pub(crate) currency: Option<char>,
    /// Whether the first number other than zero is a percentage.
    is_percentage: Option<bool>,
    /// For each whole part below 32, a bit that says whether it occurs with `.1`, and with `.10`,
    /// as in the numbers of sections.
    sections: [u32; 2],
    /// The numbers that could be recent days in a spreadsheet.
    pub(crate) serials: Count,
    pub(crate) dates: Count,
    /// The dates that may be versions or codes, and those with dots.
    pub(crate) doubtful_dates: Count,
    pub(crate) dotted_dates: Count,
    /// The dates such as `2024.03.05`, which builds are named after.
    pub(crate) calendar_versions: Count,
    /// The dates such as `2024/03/05`, which folders are named after.
    pub(crate) calendar_paths: Count,
    /// The numbers such as `+44`.
    pub(crate) dialling_codes: Count,
    /// The dates such as `10/20/30` without a time.
    pub(crate) ratios: Count,
    /// For each place of such dates, with a time too, a bit for each number that occurs there,
    /// modulo 32.
    pub(crate) slashed: [u32; 3],
    /// For each [`Order`].
    pub(crate) orders: [Count; 3],
    /// How the dates are written that show their order, and those that can be read in several.
    pub(crate) telling_style: Style,
    pub(crate) ambiguous_style: Style,
    /// Whether there is a date that does not begin as `2024-03-05` does.
    pub(crate) has_respelled_dates: bool,
    /// For each [`Order`], the times that the time zone has twice or never, and the first of them.
    pub(crate) unclear_times: [Count; 3],
    pub(crate) unclear_time: [Option<String>; 3],
    /// The dates such as `24.03.05` that may begin with the year, and a bit for each number in
    /// their first and their last place.
    reversible_dates: Count,
    reversible: [u32; 2],
    /// For each [`Order`], the first date whose year has two digits from 30 to 69, and from 20
    /// to 29.
    pub(crate) distant_year: [Option<String>; 3],
    pub(crate) recent_year: [Option<String>; 3],
    /// The first value of each kind, with its line.
    pub(crate) first: Option<String>,
    pub(crate) ambiguous_number: Option<String>,
    pub(crate) ambiguous_date: Option<String>,
    pub(crate) text: Option<String>,
    pub(crate) missing_mark: Option<String>,
    /// One that would lose something as a number: leading zeros, or which of several units it is
    /// in.
    pub(crate) code: Option<String>,
    /// One such as `12E3`, which is a code unless there are fractions beside it.
    pub(crate) bare_exponent: Option<String>,
    /// One such as `1.23457E+15`, which is what a spreadsheet leaves of a long number.
    pub(crate) rounded: Option<String>,
    /// One such as `10-12-4711`.
    pub(crate) unusual_year: Option<String>,
    /// One such as `3.10`.
    pub(crate) padded: Option<String>,
    /// One such as `1.10`, where there is `1.1` too.
    pub(crate) section: Option<String>,
    /// One such as `1,3`.
    pub(crate) list: Option<String>,
    /// One such as `65-`.
    pub(crate) open_range: Option<String>,
    /// One that looks like a number, but is text in its workbook.
    pub(crate) sheet_text: Option<String>,
    /// One that the format of its cell shows with a label, or with another unit than those above
    /// it.
    pub(crate) labelled: Option<String>,
}

pub(crate) fn is_missing(cell: &str) -> bool {
    // The accounting format of spreadsheets writes `$-`.
    let is_listed = || {
        MISSING.iter().any(|word| word.eq_ignore_ascii_case(cell))
            || numbers::without_currency(cell) == "-"
    };
    cell.len() < 8 && !cell.starts_with(|first: char| first.is_ascii_digit()) && is_listed()
}

pub(crate) fn read_boolean(cell: &str) -> Option<bool> {
    ["false", "true"]
        .iter()
        .position(|word| word.eq_ignore_ascii_case(cell))
        .map(|position| position == 1)
}

pub(crate) fn remember(first: &mut Option<String>, value: &str, line: u64) {
    first.get_or_insert_with(|| format!("{} in line {line}", shown(value)));
}

/// Whether a cell is whole numbers of one length in ascending order, with commas between them.
fn is_list(cell: &str) -> bool {
    let is_item = |item: &str| {
        (1..4).contains(&item.len()) && numbers::is_digits(item) && !item.starts_with('0')
    };
    cell.split(',').all(is_item)
        && cell
            .split(',')
            .is_sorted_by(|item, next| item.len() == next.len() && item < next)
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
            return if read_boolean(cell).is_some() {
                self.add_json(&Value::Bool(true), line)
            } else {
                self.add_text(cell, line)
            };
        };
        self.values += 1;
        remember(&mut self.first, cell, line);
        self.addresses += u64::from(numbers[0].is_none() && cell.parse::<IpAddr>().is_ok());
        self.serials += u64::from(
            number
                .json
                .parse()
                .is_ok_and(|days: f64| (25_000.0..55_000.0).contains(&days)),
        );
        self.add_spelling(cell, number, line);
        for (mark, number) in numbers.iter().enumerate() {
            self.numbers[mark] += u64::from(number.is_some());
            self.has_fractions[mark] |= number
                .as_ref()
                .is_some_and(|number| number.may_have_fraction);
        }
        if matches!(&numbers, [Some(one), Some(other)] if one.json != other.json) {
            self.ambiguous[usize::from(cell.contains(','))] += 1;
            self.has_ambiguous_fractions |= numbers.iter().flatten().any(|number| !number.is_whole);
            remember(&mut self.ambiguous_number, cell, line);
        }
    }

    /// Notes what the spelling of a number says about its field.
    fn add_spelling(&mut self, cell: &str, number: &Number<'_>, line: u64) {
        self.has_respellings |= number.json != cell;
        let (whole, fraction) = cell.split_once('.').unwrap_or((cell, ""));
        self.has_signs |= !numbers::is_digits(whole) || !numbers::is_digits(fraction);
        self.has_measures |= fraction.len() > 2 || self.has_signs;
        self.has_dialling |= cell.starts_with('+') || cell.contains(' ');
        self.dialling_codes += u64::from(cell.strip_prefix('+').is_some_and(numbers::is_digits));
        self.first_decimals |= fraction
            .chars()
            .next()
            .and_then(|digit| digit.to_digit(10))
            .map_or(0, |digit| 1 << digit);
        self.has_ungrouped |= cell.len() > 3 && numbers::is_digits(cell);
        let has_cents = cell
            .split_once(['.', ','])
            .is_some_and(|(units, cents)| units.len() < 5 && cents.len() == 2);
        self.prices += u64::from(has_cents || number.currency.is_some());
        let is_within = |digits: &str, range: std::ops::Range<u16>| {
            digits.parse().is_ok_and(|number| range.contains(&number))
        };
        self.months += u64::from(is_within(whole, 1900..2100) && is_within(fraction, 1..13));
        self.counters += u64::from(
            is_within(whole, 0..100) && fraction.len() == 2 && is_within(fraction, 1..40),
        );
        if is_list(cell) {
            self.lists[0] += 1;
            if cell.contains(',') {
                self.lists[1] += 1;
                remember(&mut self.list, cell, line);
            }
        }
        self.has_zero_cents |= fraction == "00";
        self.has_tenths |= fraction.len() == 1;
        self.bracketed += u64::from(
            cell.strip_prefix('(')
                .and_then(|rest| rest.strip_suffix(')'))
                .is_some_and(numbers::is_digits),
        );
        if fraction.len() == 2 && fraction.ends_with('0') {
            remember(&mut self.padded, cell, line);
        }
        if cell
            .strip_suffix(numbers::MINUS)
            .is_some_and(numbers::is_digits)
        {
            remember(&mut self.open_range, cell, line);
        }
        if matches!(fraction, "1" | "10") {
            self.sections[fraction.len() - 1] |= whole
                .parse()
                .ok()
                .and_then(|bit| 1_u32.checked_shl(bit))
                .unwrap_or(0);
        }
        let is_percentage = cell.ends_with('%');
        let has_other_unit = number
            .currency
            .is_some_and(|currency| currency != *self.currency.get_or_insert(currency))
            || (number.json != "0"
                && is_percentage != *self.is_percentage.get_or_insert(is_percentage));
        if self.sections[0] & self.sections[1] != 0 {
            remember(&mut self.section, cell, line);
        }
        if has_other_unit || numbers::is_code(cell) {
            remember(&mut self.code, cell, line);
        }
        if cell.contains("E+") {
            remember(&mut self.rounded, cell, line);
        }
        if cell.contains(['e', 'E']) && cell.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            remember(&mut self.bare_exponent, cell, line);
        } else {
            self.has_written_fractions |= number.may_have_fraction;
        }
    }

    /// Whether its fractions are spread as those of measurements are. The minutes of a clock begin
    /// with six digits only.
    pub(crate) fn has_varied_fractions(&self) -> bool {
        self.first_decimals.count_ones() > 6
    }

    pub(crate) fn has_varied_dates(&self) -> bool {
        self.slashed
            .iter()
            .any(|seen| seen.count_ones() >= VARIED_MIN)
    }

    /// The orders in which all its dates can be read. Many days of a few years are not taken for a
    /// few days of many years, unless those would be the first or the last of a month.
    pub(crate) fn fitting_orders(&self) -> Vec<Order> {
        const ENDS_OF_MONTHS: u32 = (1 << 1) | (1 << 30) | (1 << 31);
        let [first, _, last] = self.slashed.map(u32::count_ones);
        let fits = |order: Order| self.orders[order as usize] == self.dates;
        let ends_with_year = fits(Order::Day)
            && first >= VARIED_MIN
            && first > 2 * last
            && self.slashed[2] & !ENDS_OF_MONTHS != 0;
        Order::ALL
            .into_iter()
            .filter(|order| fits(*order) && !(ends_with_year && *order == Order::Year))
            .collect()
    }

    /// Whether its dates are like `24.03.05` and `24.03.06`, which with the day first would have
    /// more years than days.
    pub(crate) fn has_reversed_dots(&self) -> bool {
        self.reversible_dates == self.dates
            && self.reversible[1].count_ones() > self.reversible[0].count_ones()
    }

    fn add_short_year(&mut self, spelling: &Spelling, text: &str, line: u64) {
        for order in Order::ALL {
            match spelling.with_short_year(order).map(|date| date.year()) {
                Some(..1970) => remember(&mut self.distant_year[order as usize], text, line),
                Some(2020..) => remember(&mut self.recent_year[order as usize], text, line),
                _ => {}
            }
        }
        let reversed = if spelling.has_dots && !spelling.fits(Order::Year) {
            spelling.with_short_year(Order::Year)
        } else {
            None
        };
        if let Some(date) = reversed {
            self.reversible_dates += 1;
            self.reversible[0] |= 1_u32 << (date.year() % 100 % 32);
            self.reversible[1] |= 1_u32 << date.day();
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
                self.has_fractions
                    .iter_mut()
                    .for_each(|has| *has |= !number.is_i64());
            }
            Value::Object(_) => self.shapes += 1,
            Value::Null | Value::Array(_) => return,
        }
        self.values += 1;
    }

    fn add_text(&mut self, text: &str, line: u64) {
        self.values += 1;
        remember(&mut self.first, text, line);
        if let Some(spelling) = dates::read(text)
            .filter(|spelling| Order::ALL.into_iter().any(|order| spelling.fits(order)))
        {
            self.dates += 1;
            self.add_short_year(&spelling, text, line);
            self.doubtful_dates += u64::from(spelling.may_be_code);
            self.dotted_dates += u64::from(spelling.has_dots);
            self.calendar_versions += u64::from(text.len() == 10 && text.find('.') == Some(4));
            self.calendar_paths += u64::from(text.len() <= 10 && text.find('/') == Some(4));
            self.ratios += u64::from(spelling.may_be_ratio());
            for (seen, part) in self
                .slashed
                .iter_mut()
                .zip(spelling.slashed.into_iter().flatten())
            {
                *seen |= 1_u32 << (part.unsigned_abs() % 32);
            }
            Order::ALL
                .into_iter()
                .filter(|order| spelling.fits(*order))
                .for_each(|order| self.orders[order as usize] += 1);
            if spelling.is_ambiguous() {
                remember(&mut self.ambiguous_date, text, line);
                self.ambiguous_style = self.ambiguous_style.with(spelling.style);
            } else if !(spelling.fits(Order::Day) && spelling.fits(Order::Month)) {
                self.telling_style = self.telling_style.with(spelling.style);
            }
            self.has_respelled_dates |= !begins_like_iso(text);
            if spelling.has_unusual_year {
                remember(&mut self.unusual_year, text, line);
            }
        } else if text.parse::<IpAddr>().is_ok() {
            self.addresses += 1;
        } else {
            remember(&mut self.text, text, line);
        }
    }
}
