//! Reads numbers as spreadsheets show them: `1,234.50`, `1.234,5 €`, `(12)`, `12%`, `1.2E+3`.

use serde::{Deserialize, Serialize};
use std::borrow::Cow;

pub(crate) const CURRENCIES: [char; 6] = ['$', '€', '£', '¥', '₹', '₩'];
pub(crate) const MINUS: [char; 2] = ['-', '−'];
/// What may group thousands beside either decimal mark.
const SPACERS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];
const BYTES_MAX: usize = 64;

/// What stands before the fraction of a number. The other mark may group its thousands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DecimalMark {
    /// 1,234.5
    Point,
    /// 1.234,5
    Comma,
}

impl DecimalMark {
    pub(crate) const ALL: [DecimalMark; 2] = [DecimalMark::Point, DecimalMark::Comma];

    pub(crate) fn word(self) -> &'static str {
        ["point", "comma"][self as usize]
    }

    pub(crate) fn other(self) -> DecimalMark {
        Self::ALL[1 - self as usize]
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Number<'a> {
    /// The shortest JSON for it, so that `12.0` and `12` give the same document.
    pub(crate) json: Cow<'a, str>,
    pub(crate) is_whole: bool,
    /// Whether it is written as numbers with fractions are, as `12.00`, `$12` and `100%`.
    pub(crate) may_have_fraction: bool,
    pub(crate) currency: Option<char>,
}

pub(crate) fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a cell has digits that would be lost in a number, as `01234`, `01.10`, the ordinal `1.`
/// and a phone number have.
pub(crate) fn is_code(cell: &str) -> bool {
    let is_phone = cell
        .strip_prefix('+')
        .map(|rest| rest.replace(' ', ""))
        .is_some_and(|digits| digits.len() > 8 && is_digits(&digits));
    let after_zero = cell
        .trim_start_matches(['+', '-'])
        .strip_prefix(['0', '０']);
    let has_leading_zero = after_zero.is_some_and(|rest| rest.starts_with(char::is_numeric));
    is_phone
        || has_leading_zero
        || cell.ends_with('.')
        || (is_digits(cell) && cell.parse::<i64>().is_err())
}

pub(crate) fn read(cell: &str, mark: DecimalMark) -> Option<Number<'_>> {
    let digits = cell.strip_prefix('-').unwrap_or(cell);
    if (1..19).contains(&digits.len()) && is_digits(digits) && !digits.starts_with('0') {
        return Some(Number {
            json: Cow::Borrowed(cell),
            is_whole: true,
            may_have_fraction: false,
            currency: None,
        });
    }
    if cell.len() > BYTES_MAX || cell.starts_with(char::is_alphabetic) {
        return None;
    }
    if cell.contains(is_full_width) {
        let narrow = |letter: char| {
            if is_full_width(letter) {
                char::from((u32::from(letter) - 0xfee0) as u8)
            } else {
                letter
            }
        };
        let narrow: String = cell.chars().map(narrow).collect();
        return read(&narrow, mark).map(|number| Number {
            json: Cow::Owned(number.json.into_owned()),
            ..number
        });
    }
    let currency = cell.chars().find(|letter| CURRENCIES.contains(letter));
    let (is_negative, text) = unsigned(without_currency(cell));
    let text = without_currency(text);
    let (text, shift) = text
        .strip_suffix('%')
        .map_or((text, 0), |text| (text.trim_end(), -2));
    let (text, exponent) = text
        .split_once(['e', 'E'])
        .map_or(Some((text, 0)), |(text, power)| {
            Some((text, power.parse::<i16>().ok()?))
        })?;
    let (point, group) = if mark == DecimalMark::Point {
        ('.', ',')
    } else {
        (',', '.')
    };
    let (whole, fraction) = text.split_once(point).unwrap_or((text, ""));
    let mut groups = whole.split(|letter: char| letter == group || SPACERS.contains(&letter));
    let first = groups.next()?;
    let is_grouped = first.len() < whole.len();
    let is_valid = is_digits(first)
        && is_digits(fraction)
        && whole.len() + fraction.len() > 0
        // The point of `3.141 592` groups nothing.
        && !(whole.contains(group) && whole.contains(SPACERS))
        && (!is_grouped || ((1..=3).contains(&first.len()) && !first.starts_with('0')))
        && (groups.all(|group| group.len() == 3 && is_digits(group)) || (currency.is_some() && group == ',' && is_in_lakhs(whole)));
    if !is_valid {
        return None;
    }
    let mut json = String::with_capacity(text.len() + 2);
    if is_negative {
        json.push('-');
    }
    json.extend(
        whole
            .chars()
            .filter(char::is_ascii_digit)
            .skip_while(|digit| *digit == '0'),
    );
    if json.len() == usize::from(is_negative) {
        json.push('0');
    }
    let fraction = fraction.trim_end_matches('0');
    if !fraction.is_empty() {
        json.extend([".", fraction]);
    }
    let exponent = i32::from(exponent) + shift;
    if exponent != 0 {
        json = scaled(&json, exponent)?;
    }
    let is_whole = json.parse::<i64>().is_ok();
    let may_have_fraction = !is_whole || text.contains(point) || currency.is_some() || shift != 0;
    Some(Number {
        json: if json == "-0" {
            Cow::Borrowed("0")
        } else {
            Cow::Owned(json)
        },
        is_whole,
        may_have_fraction,
        currency,
    })
}

/// Multiplies a decimal number by a power of ten without rounding it; `None` if a `double` would
/// make it zero or infinite.
fn scaled(json: &str, exponent: i32) -> Option<String> {
    let (sign, magnitude) = json.split_at(usize::from(json.starts_with('-')));
    let (whole, fraction) = magnitude.split_once('.').unwrap_or((magnitude, ""));
    let all = [whole, fraction].concat();
    let significant = all.trim_start_matches('0');
    if significant.is_empty() {
        return Some("0".to_owned());
    }
    format!("{json}e{exponent}")
        .parse::<f64>()
        .ok()
        .filter(|number| number.is_finite() && *number != 0.0)?;
    let whole_digits = significant.len() as i32 - fraction.len() as i32 + exponent;
    let digits = significant.trim_end_matches('0');
    let places = whole_digits.unsigned_abs() as usize;
    Some(match digits.split_at_checked(places) {
        _ if whole_digits <= 0 => format!("{sign}0.{}{digits}", "0".repeat(places)),
        Some((before, after)) if !after.is_empty() => format!("{sign}{before}.{after}"),
        _ => format!("{sign}{digits:0<places$}"),
    })
}

/// Whether digits are grouped as in India: `12,50,000`.
fn is_in_lakhs(whole: &str) -> bool {
    let Some((upper, last)) = whole.rsplit_once(',') else {
        return false;
    };
    last.len() == 3
        && whole.split(',').all(is_digits)
        && upper.split(',').skip(1).all(|group| group.len() == 2)
}

/// The forms of digits and marks that East Asian keyboards type.
fn is_full_width(letter: char) -> bool {
    ('！'..='９').contains(&letter)
}

pub(crate) fn without_currency(text: &str) -> &str {
    text.strip_prefix(CURRENCIES)
        .or_else(|| text.strip_suffix(CURRENCIES))
        .map_or(text, str::trim)
}

/// Returns whether a number is negative, and the number without its sign. Accountants write `(12)`
/// and `12-`.
fn unsigned(text: &str) -> (bool, &str) {
    let negative = text
        .strip_prefix(MINUS)
        .or_else(|| text.strip_suffix(MINUS))
        .or_else(|| text.strip_prefix('(')?.strip_suffix(')'));
    negative.map_or_else(
        || (false, text.strip_prefix('+').unwrap_or(text)),
        |text| (true, text),
    )
}
