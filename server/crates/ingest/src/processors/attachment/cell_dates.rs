//! Writes the dates and times of an Excel workbook as their cells show them. Excel stores them as
//! numbers of days, and only the format of a cell tells that a number is one. The codes are those
//! of ECMA-376, part 1, 18.8.30 and 18.8.31.

use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use std::collections::HashMap;

/// Excel allows 255 characters.
const CODE_BYTES_MAX: usize = 1 << 10;
/// The day after 9999-12-31.
const DAYS_END: f64 = 2_958_466.0;
const MILLIS_PER_DAY: f64 = 86_400_000.0;

#[derive(Clone, Copy, PartialEq)]
enum Part {
    Literal(char),
    /// One of the letters `ymdhs`, or `n` for an `m` that stands for minutes, and how often it is
    /// repeated.
    Unit(char, usize),
    /// The same in brackets, which counts on beyond a day, an hour or a minute.
    Elapsed(char, usize),
    /// This many digits of a second.
    Fraction(usize),
    HalfOfDay,
}

/// The formats of the cells of one workbook.
#[derive(Default)]
pub(super) struct CellDates {
    /// Whether the days count from 1904, as on old Macs.
    pub(super) is_from_1904: bool,
    /// The formats by their numbers; `None` for one that shows no date or time.
    formats: HashMap<usize, Option<Vec<Part>>>,
    /// The number of the format of each style.
    styles: Vec<usize>,
}

impl CellDates {
    pub(super) fn add_format(&mut self, number: usize, code: &str) {
        self.formats.insert(number, parse(code));
    }

    /// Adds the next style. The workbook's own formats must have been added before.
    pub(super) fn add_style(&mut self, format: usize) {
        self.formats
            .entry(format)
            .or_insert_with(|| parse(built_in(format)?));
        self.styles.push(format);
    }

    /// Returns the text of a number in a cell of this style, if it is a date or a time.
    pub(super) fn shown(&self, style: usize, days: f64) -> Option<String> {
        if !(0.0..DAYS_END).contains(&days) {
            return None;
        }
        let parts = self.formats.get(self.styles.get(style)?)?.as_ref()?;
        let has_fraction = parts.iter().any(|part| matches!(part, Part::Fraction(_)));
        let step = if has_fraction { 1.0 } else { 1_000.0 };
        let elapsed =
            SignedDuration::from_millis(((days * MILLIS_PER_DAY / step).round() * step) as i64);

        // Excel takes 1900 for a leap year, so its days before that March count from a day later.
        let start = match self.is_from_1904 {
            true => date(1904, 1, 1),
            false if days < 61.0 => date(1899, 12, 31),
            false => date(1899, 12, 30),
        };
        let time = start.at(0, 0, 0, 0).checked_add(elapsed).ok()?;
        let has_halves = parts.contains(&Part::HalfOfDay);
        Some(
            parts
                .iter()
                .map(|part| print(*part, time, elapsed, has_halves))
                .collect(),
        )
    }
}

/// Returns the code of a format that a workbook names only by its number. Those that depend on the
/// region are as in the United States, or for East Asia as in ISO 8601.
fn built_in(number: usize) -> Option<&'static str> {
    Some(match number {
        14 => "m/d/yy",
        15 => "d-mmm-yy",
        16 => "d-mmm",
        17 => "mmm-yy",
        18 => "h:mm AM/PM",
        19 => "h:mm:ss AM/PM",
        20 => "h:mm",
        21 | 32 | 33 => "h:mm:ss",
        22 => "m/d/yy h:mm",
        45 => "mm:ss",
        46 => "[h]:mm:ss",
        47 => "mm:ss.0",
        27..=31 | 34..=36 | 50..=58 => "yyyy-mm-dd",
        _ => return None,
    })
}

/// Reads the section of a format for positive numbers. Returns `None` unless it shows a date or a
/// time.
fn parse(code: &str) -> Option<Vec<Part>> {
    let mut parts = Vec::new();
    let mut rest = Some(code).filter(|code| code.len() <= CODE_BYTES_MAX)?;
    while let Some(letter) = rest.chars().next() {
        let after = &rest[letter.len_utf8()..];
        let unit = letter.to_ascii_lowercase();
        let halves = ["am/pm", "a/p"].into_iter().find(|word| {
            rest.get(..word.len())
                .is_some_and(|start| start.eq_ignore_ascii_case(word))
        });
        rest = match (unit, halves) {
            (';', _) => break,
            (_, Some(word)) => {
                parts.push(Part::HalfOfDay);
                &rest[word.len()..]
            }
            ('"', _) => {
                let (text, behind) = after.split_once('"')?;
                parts.extend(text.chars().map(Part::Literal));
                behind
            }
            // After `_` and `*`, the next character only gives the width of a gap, or fills the
            // cell.
            ('\\' | '_' | '*', _) => {
                let mut letters = after.chars();
                if let Some(letter) = letters.next()
                    && unit == '\\'
                {
                    parts.push(Part::Literal(letter));
                }
                letters.as_str()
            }
            // Other brackets have a colour, a condition or a region.
            ('[', _) => {
                let (inside, behind) = after.split_once(']')?;
                let is_all = |unit: &char| {
                    !inside.is_empty()
                        && inside
                            .chars()
                            .all(|letter| letter.eq_ignore_ascii_case(unit))
                };
                parts.extend(
                    ['h', 'm', 's']
                        .into_iter()
                        .find(is_all)
                        .map(|unit| Part::Elapsed(unit, inside.len())),
                );
                behind
            }
            ('y' | 'm' | 'd' | 'h' | 's', _) => {
                let behind =
                    rest.trim_start_matches(|letter: char| letter.eq_ignore_ascii_case(&unit));
                parts.push(Part::Unit(unit, rest.len() - behind.len()));
                behind
            }
            ('.', _)
                if after.starts_with('0')
                    && matches!(
                        parts.last(),
                        Some(Part::Unit('s', _) | Part::Elapsed('s', _))
                    ) =>
            {
                let behind = after.trim_start_matches('0');
                parts.push(Part::Fraction(after.len() - behind.len()));
                behind
            }
            ('0' | '#' | '?' | '@', _) => return None,
            _ => {
                parts.push(Part::Literal(letter));
                after
            }
        };
    }

    // An `m` right after hours or before seconds stands for minutes.
    let unit_of = |(place, part): (usize, &Part)| {
        if let Part::Unit(unit, _) | Part::Elapsed(unit, _) = part {
            Some((place, *unit))
        } else {
            None
        }
    };
    let units: Vec<(usize, char)> = parts.iter().enumerate().filter_map(unit_of).collect();
    for pair in units.windows(2) {
        if let [(_, 'h'), (place, 'm')] | [(place, 'm'), (_, 's')] = pair
            && let Part::Unit(unit, 1 | 2) = &mut parts[*place]
        {
            *unit = 'n';
        }
    }
    (!units.is_empty()).then_some(parts)
}

fn print(part: Part, time: DateTime, elapsed: SignedDuration, has_halves: bool) -> String {
    let padded = |number: i64, width: usize| format!("{number:0width$}", width = width.min(2));
    match part {
        Part::Literal(letter) => letter.to_string(),
        Part::Unit('y', ..=2) => time.strftime("%y").to_string(),
        Part::Unit('y', _) => time.year().to_string(),
        Part::Unit('m', width @ ..=2) => padded(time.month().into(), width),
        Part::Unit('m', 4) => time.strftime("%B").to_string(),
        Part::Unit('m', _) => time.strftime("%b").to_string(),
        Part::Unit('d', width @ ..=2) => padded(time.day().into(), width),
        Part::Unit('d', 3) => time.strftime("%a").to_string(),
        Part::Unit('d', _) => time.strftime("%A").to_string(),
        Part::Unit('h', width) if has_halves => {
            padded((i64::from(time.hour()) + 11) % 12 + 1, width)
        }
        Part::Unit('h', width) => padded(time.hour().into(), width),
        Part::Unit('n', width) => padded(time.minute().into(), width),
        Part::Unit(_, width) => padded(time.second().into(), width),
        Part::Elapsed('h', width) => padded(elapsed.as_hours(), width),
        Part::Elapsed('m', width) => padded(elapsed.as_mins(), width),
        Part::Elapsed(_, width) => padded(elapsed.as_secs(), width),
        Part::Fraction(digits) => {
            format!(".{:03}", time.millisecond())[..=digits.min(3)].to_owned()
        }
        Part::HalfOfDay => time.strftime("%p").to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_shown_by_its_format_if_that_has_a_date_or_a_time() {
        for (code, days, text) in [
            ("yyyy-mm-dd", 45_356.0, Some("2024-03-05")),
            ("DD\\.MM\\.YYYY;@", 45_356.0, Some("05.03.2024")),
            (
                "yyyy-mm-dd h:mm:ss",
                45_356.604_166_666_66,
                Some("2024-03-05 14:30:00"),
            ),
            (
                "[$-F800]dddd\\,\\ mmmm\\ d\\,\\ yyyy",
                45_356.0,
                Some("Tuesday, March 5, 2024"),
            ),
            ("yyyy\"年\"m\"月\"", 45_356.0, Some("2024年3月")),
            ("h:mm AM/PM", 0.5, Some("12:00 PM")),
            ("[h]:mm", 1.5, Some("36:00")),
            ("mm:ss.0", 61.5 / 86_400.0, Some("01:01.5")),
            ("d-mmm-yy", 59.0, Some("28-Feb-00")),
            ("yyyy", -1.0, None),
            ("yyyy", f64::NAN, None),
            ("0.00", 45_356.0, None),
            ("0 \"days\"", 45_356.0, None),
            ("[Red]General", 45_356.0, None),
        ] {
            let mut dates = CellDates::default();
            dates.add_format(164, code);
            dates.add_style(164);
            assert_eq!(dates.shown(0, days).as_deref(), text, "{code}");
        }
    }
}
