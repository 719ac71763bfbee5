//! Java's `DecimalFormat` patterns: `0.00`, `#,##0.###`, `$0`, `0%`, `0.##E0`.

use tandem_common::{Error, Result, budget};

const NUMBER_BYTES_MAX: usize = 1_000;

/// A parsed pattern.
#[derive(Clone, Debug, PartialEq)]
pub struct DecimalFormat {
    positive: (String, String),
    /// The prefix and suffix of negative numbers, if the pattern has them.
    negative: Option<(String, String)>,
    /// The multiplier: 100 for percent, 1,000 for per mille.
    pub(crate) factor: f64,
    pub(crate) integers: (usize, usize),
    pub(crate) fractions: (usize, usize),
    /// The grouping size.
    pub(crate) group: Option<usize>,
    /// The minimum number of exponent digits.
    exponent: Option<usize>,
    shows_point: bool,
    /// The decimal separator and the grouping separator.
    pub(crate) separators: (char, char),
}

/// `format!` pads to no more.
const DIGITS_MAX: usize = u16::MAX as usize;

fn malformed(pattern: &str) -> Error {
    Error::illegal_argument(format!("Malformed pattern \"{pattern}\""))
}

impl DecimalFormat {
    /// Reads a pattern.
    ///
    /// # Errors
    /// The pattern is malformed.
    pub fn new(pattern: &str) -> Result<Self> {
        let (positive, negative) = split_unquoted(pattern);
        let (prefix, number, suffix, factor) = affixes(&positive);
        let mut format = (number.len() <= DIGITS_MAX)
            .then(|| Self::of_digits(&number))
            .flatten()
            .ok_or_else(|| malformed(pattern))?;
        format.factor = factor;
        format.positive = (prefix, suffix);
        format.negative = negative.map(|negative| {
            let (prefix, _, suffix, _) = affixes(&negative);
            (prefix, suffix)
        });
        Ok(format)
    }

    fn of_digits(number: &str) -> Option<Self> {
        let (mantissa, exponent) = match number.split_once('E') {
            Some((mantissa, exponent)) => (mantissa, Some(exponent)),
            None => (number, None),
        };
        let exponent = match exponent {
            Some(digits) if !digits.is_empty() && digits.bytes().all(|byte| byte == b'0') => {
                Some(digits.len())
            }
            Some(_) => return None,
            None => None,
        };
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        if fraction.contains(['.', ',']) || (whole.is_empty() && fraction.is_empty()) {
            return None;
        }
        let group = whole.rsplit_once(',').map(|(_, last)| last.len());
        if group == Some(0) {
            return None;
        }
        let digits: String = whole.replace(',', "");
        // Optional digits must be further from the decimal point than required ones.
        if digits.trim_start_matches('#').contains('#')
            || fraction.trim_start_matches('0').contains('0')
        {
            return None;
        }
        let mut required = digits.matches('0').count();
        let mut required_fraction = fraction.matches('0').count();
        // Java reads `#.##` as `0.##`, and `.##` as `.0#`.
        if required + required_fraction == 0 && mantissa.contains('.') {
            (required, required_fraction) = if digits.is_empty() { (0, 1) } else { (1, 0) };
        }
        Some(DecimalFormat {
            positive: Default::default(),
            negative: None,
            factor: 1.0,
            integers: (required, digits.len()),
            fractions: (required_fraction, fraction.len()),
            group,
            exponent,
            shows_point: mantissa.ends_with('.'),
            separators: ('.', ','),
        })
    }

    /// Parses a number in this format.
    ///
    /// # Errors
    /// The text is not a number in this format.
    pub fn read(&self, text: &str) -> Result<f64> {
        let inner = text.strip_prefix(self.positive.0.as_str()).unwrap_or(text);
        let inner = inner
            .strip_suffix(self.positive.1.as_str())
            .unwrap_or(inner)
            .replace(',', "");
        let number: f64 = inner.parse().map_err(|_| Error::NumberFormat {
            input: text.to_owned(),
        })?;
        Ok(number / self.factor)
    }

    /// Prints a number; halves are rounded to the even neighbour.
    pub fn print(&self, value: f64) -> String {
        budget::tick();
        if value.is_nan() {
            return "NaN".to_owned();
        }
        let size = value.abs() * self.factor;
        let digits = match (size.is_infinite(), self.exponent) {
            (true, _) => "\u{221e}".to_owned(),
            (false, Some(exponent)) => self.scientific(size, exponent),
            (false, None) => self.plain(size),
        };
        self.with_affixes(value, &digits)
    }

    pub(crate) fn is_scientific(&self) -> bool {
        self.exponent.is_some()
    }

    /// The number at the start of a text, without its affixes and in the separators of Rust.
    pub(crate) fn leading_number(&self, text: &str) -> Option<String> {
        let negative = self
            .negative
            .clone()
            .unwrap_or_else(|| (format!("-{}", self.positive.0), self.positive.1.clone()));
        [("", &self.positive), ("-", &negative)]
            .into_iter()
            .find_map(|(sign, (prefix, suffix))| {
                let mut digits = String::new();
                let mut rest = text.strip_prefix(prefix.as_str())?;
                while let Some(letter) = rest.chars().next() {
                    let after = &rest[letter.len_utf8()..];
                    let is_whole = !digits.contains(['.', 'E']);
                    let goes_on = after
                        .trim_start_matches('-')
                        .starts_with(|next: char| next.is_ascii_digit());
                    match letter {
                        '0'..='9' => digits.push(letter),
                        _ if letter == self.separators.0 && is_whole => digits.push('.'),
                        _ if letter == self.separators.1 && is_whole && self.group.is_some() => {}
                        'E' if goes_on && !digits.contains('E') => digits.push(letter),
                        '-' if digits.ends_with('E') => digits.push(letter),
                        _ => break,
                    }
                    rest = after;
                    if digits.len() > NUMBER_BYTES_MAX {
                        return None;
                    }
                }
                (rest.starts_with(suffix.as_str())
                    && digits.contains(|letter: char| letter.is_ascii_digit()))
                .then(|| format!("{sign}{digits}"))
            })
    }

    /// Puts the prefix and the suffix for the sign of `value` around its digits.
    pub(crate) fn with_affixes(&self, value: f64, digits: &str) -> String {
        let (prefix, suffix) = match (value.is_sign_negative(), &self.negative) {
            (true, Some(around)) => around.clone(),
            (true, None) => (format!("-{}", self.positive.0), self.positive.1.clone()),
            (false, _) => self.positive.clone(),
        };
        format!("{prefix}{digits}{suffix}")
    }

    fn plain(&self, size: f64) -> String {
        self.laid_out(&format!("{size:.*}", self.fractions.1))
    }

    /// Pads, trims and groups the digits of a number that is rounded to the most fraction digits.
    pub(crate) fn laid_out(&self, text: &str) -> String {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let whole = whole.trim_start_matches('0');
        let whole = format!("{whole:0>width$}", width = self.integers.0);
        let mut fraction = fraction;
        while fraction.len() > self.fractions.0 && fraction.ends_with('0') {
            fraction = fraction.get(..fraction.len() - 1).unwrap_or_default();
        }
        let whole = match self.group {
            Some(size) => grouped(&whole, size, self.separators.1),
            None => whole,
        };
        // A number always has a digit.
        let whole = if whole.is_empty() && fraction.is_empty() {
            "0".to_owned()
        } else {
            whole
        };
        if fraction.is_empty() && !self.shows_point {
            whole
        } else {
            format!("{whole}{}{fraction}", self.separators.0)
        }
    }

    fn scientific(&self, size: f64, exponent_digits: usize) -> String {
        let (least, most) = self.integers;
        let power = if size == 0.0 {
            0
        } else {
            size.log10().floor() as i32
        };
        // With more optional than required integer digits, the exponent is a multiple of the
        // maximum number of integer digits.
        let step = i32::try_from(most.max(1)).unwrap_or(1);
        let whole = i32::try_from(least.max(1)).unwrap_or(1);
        let exponent = if most > least && most > 1 {
            power.div_euclid(step) * step
        } else {
            power - (whole - 1)
        };
        let exponent = if size == 0.0 { 0 } else { exponent };
        let mantissa = size / 10_f64.powi(exponent);
        let plain = DecimalFormat {
            exponent: None,
            group: None,
            ..self.clone()
        };
        let sign = if exponent < 0 { "-" } else { "" };
        format!(
            "{}E{sign}{:0exponent_digits$}",
            plain.plain(mantissa),
            exponent.unsigned_abs()
        )
    }
}

fn grouped(whole: &str, size: usize, separator: char) -> String {
    let mut out = String::with_capacity(whole.len() * 4 / 3 + 1);
    for (at, digit) in whole.chars().enumerate() {
        if at > 0 && (whole.len() - at).is_multiple_of(size) {
            out.push(separator);
        }
        out.push(digit);
    }
    out
}

/// The patterns of positive and of negative numbers.
fn split_unquoted(pattern: &str) -> (String, Option<String>) {
    let mut quoted = false;
    for (at, letter) in pattern.char_indices() {
        match letter {
            '\'' => quoted = !quoted,
            ';' if !quoted => {
                return (pattern[..at].to_owned(), Some(pattern[at + 1..].to_owned()));
            }
            _ => {}
        }
    }
    (pattern.to_owned(), None)
}

/// Splits a pattern into prefix, digits and suffix, and returns the multiplier that a percent or
/// per mille sign implies.
fn affixes(pattern: &str) -> (String, String, String, f64) {
    let mut parts = [String::new(), String::new(), String::new()];
    let mut at = 0;
    let mut factor = 1.0;
    let mut quoted = false;
    let mut letters = pattern.chars().peekable();
    while let Some(letter) = letters.next() {
        let is_digit =
            !quoted && (matches!(letter, '0' | '#' | '.' | ',') || (letter == 'E' && at == 1));
        match letter {
            '\'' if letters.peek() == Some(&'\'') => {
                letters.next();
                at = if at == 1 { 2 } else { at };
                parts[at].push('\'');
            }
            '\'' => quoted = !quoted,
            _ if is_digit && at < 2 => {
                at = 1;
                parts[1].push(letter);
            }
            _ => {
                at = if at == 1 { 2 } else { at };
                if !quoted {
                    factor = match letter {
                        '%' => 100.0,
                        '\u{2030}' => 1_000.0,
                        _ => factor,
                    };
                }
                parts[at].push(letter);
            }
        }
    }
    let [prefix, number, suffix] = parts;
    (prefix, number, suffix, factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_of_too_many_digits_is_malformed() {
        assert_eq!(
            DecimalFormat::new(&"0".repeat(DIGITS_MAX))
                .unwrap()
                .print(1.0)
                .len(),
            DIGITS_MAX
        );
        assert!(DecimalFormat::new(&"0".repeat(DIGITS_MAX + 1)).is_err());
    }

    #[test]
    fn numbers_print_as_java_prints_them() {
        for (pattern, value, text) in [
            ("0.0", 3.25, "3.2"),
            ("0.00", 2.0, "2.00"),
            ("##0.0", 50.0, "50.0"),
            ("#,##0.###", 1_234_567.891_2, "1,234,567.891"),
            ("$0", 49.6, "$50"),
            ("$#,##0.00;(0)", -1_500.5, "(1,500.50)"),
            ("0%", 0.256, "26%"),
            ("#", 0.0, "0"),
            ("#.##", 0.5, "0.5"),
            ("#.00", 0.5, ".50"),
            ("0000", 42.0, "0042"),
            ("Value is 0.0", 8.0, "Value is 8.0"),
            ("0.##E0", 12_345.0, "1.23E4"),
            ("'#'0", 7.0, "#7"),
            ("0", -3.0, "-3"),
        ] {
            assert_eq!(
                DecimalFormat::new(pattern).unwrap().print(value),
                text,
                "{pattern} {value}"
            );
        }
        for pattern in ["0.0.0", "0,", "0#", "abc"] {
            assert!(DecimalFormat::new(pattern).is_err(), "{pattern}");
        }
    }
}
