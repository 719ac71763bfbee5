//! The account of the values that are not stored as they are written.
//!
//! It knows no rule of the conversion. It hands values to the [`Converter`] and compares what comes
//! back, so a new rule is reported without a change here. Only the spellings in [`is_harmless`]
//! pass without a word.

use super::conversion::Reading;
use super::converter::Converter;
use super::dates::Order;
use super::mapping::definition_of;
use super::numbers::CURRENCIES;
use super::patterns::{Origin, begins_like_iso};
use super::shown;
use super::survey::Survey;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::budget;

/// How many fields a line names.
const FIELDS_SHOWN: usize = 20;

/// What happens to a value. One with several changes counts for the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ChangeKind {
    Missing,
    DayFirst,
    MonthFirst,
    TimeZone,
    Date,
    Percent,
    Currency,
    Sign,
    Exponent,
    Zeros,
    Marks,
    Other,
    FormatApplied,
    FormatDropped,
    Formula,
    Unwrapped,
    Merged,
}

impl ChangeKind {
    fn words(self) -> &'static str {
        match self {
            Self::Missing => "marks for a missing value left out",
            Self::DayFirst => "dates read with the day first",
            Self::MonthFirst => "dates read with the month first",
            Self::TimeZone => "times converted to UTC",
            Self::Date => "dates rewritten",
            Self::Percent => "percentages divided by 100",
            Self::Currency => "currencies dropped",
            Self::Sign => "signs rewritten",
            Self::Exponent => "exponents written out",
            Self::Zeros => "zeros at the ends of numbers changed",
            Self::Marks => "decimal or grouping marks changed",
            Self::Other => "values rewritten",
            Self::FormatApplied => "cell formats applied",
            Self::FormatDropped => "cell formats dropped",
            Self::Formula => "formulas replaced by their saved values",
            Self::Unwrapped => "equals signs or backslashes before quotes dropped",
            Self::Merged => "merged cells filled down",
        }
    }
}

/// The values of one field that are changed in one way.
#[derive(Debug, Serialize)]
pub struct Change {
    field: String,
    kind: ChangeKind,
    /// How many there are, with those in rows that are refused.
    pub count: u64,
    /// One of them.
    line: u64,
    written: String,
    /// `None` if it is left out.
    stored: Option<String>,
    /// What keeps them as they are written, unless the index has the field.
    option: Option<String>,
}

/// Whether two texts are the same, the same truth value, or the same time in ISO 8601 with more or
/// fewer zeros at its end.
pub(crate) fn is_harmless(written: &str, stored: &str) -> bool {
    let time = |text: &str| {
        text.trim_end_matches('Z')
            .trim_end_matches(['0', ':', '.'])
            .replacen(' ', "T", 1)
    };
    written == stored
        || (matches!(stored, "true" | "false") && written.eq_ignore_ascii_case(stored))
        || (begins_like_iso(written)
            && written.ends_with('Z') == stored.ends_with('Z')
            && time(written) == time(stored))
}

fn without_zeros(number: &str) -> &str {
    let digits = number.trim_start_matches(['-', '0']);
    if digits.contains('.') {
        digits.trim_end_matches('0').trim_end_matches('.')
    } else {
        digits
    }
}

/// Names the difference between two texts; `None` if it is harmless.
fn compare(written: &str, stored: Option<&str>, reading: &Reading) -> Option<ChangeKind> {
    let Some(stored) = stored else {
        return Some(ChangeKind::Missing);
    };
    let has_order = written.bytes().take_while(u8::is_ascii_digit).count() < 3
        && !written.chars().take(6).any(char::is_alphabetic);
    Some(match reading {
        _ if is_harmless(written, stored) => return None,
        Reading::Date(Order::Day, _) if has_order => ChangeKind::DayFirst,
        Reading::Date(Order::Month, _) if has_order => ChangeKind::MonthFirst,
        Reading::Date(_, None) if begins_like_iso(written) && stored.ends_with('Z') => {
            ChangeKind::TimeZone
        }
        Reading::Date(..) | Reading::Serial(_) => ChangeKind::Date,
        _ => of_number(written, stored),
    })
}

/// Names the difference between two spellings of a number.
pub(crate) fn of_number(written: &str, stored: &str) -> ChangeKind {
    match written {
        _ if written.contains('%') => ChangeKind::Percent,
        _ if written.contains(CURRENCIES) => ChangeKind::Currency,
        _ if written.starts_with('+') || written.starts_with('-') != stored.starts_with('-') => {
            ChangeKind::Sign
        }
        _ if written.contains(['e', 'E']) => ChangeKind::Exponent,
        _ if without_zeros(written) == without_zeros(stored) => ChangeKind::Zeros,
        _ if written.contains(|letter: char| !letter.is_numeric()) => ChangeKind::Marks,
        _ => ChangeKind::Other,
    }
}

/// Returns a string without its quotes, and any other value but `null` as it is.
fn text_of(json: String) -> Option<String> {
    (json != "null").then(|| serde_json::from_str::<String>(&json).unwrap_or(json))
}

/// Returns the changes of a file, in the order of its fields.
pub(crate) fn find(
    survey: &Survey,
    readings: &IndexMap<String, Reading>,
    converter: &Converter<'_>,
) -> Vec<Change> {
    let mut changes = IndexMap::<(usize, ChangeKind), Change>::new();
    for (column, (name, tally)) in survey.fields.iter().enumerate() {
        // What becomes of metadata is said elsewhere.
        let Some(reading) = readings
            .get(name)
            .filter(|reading| **reading != Reading::Metadata)
        else {
            continue;
        };
        let mut add = |kind: ChangeKind,
                       count: u64,
                       (line, written): (u64, &str),
                       stored: Option<String>,
                       can_be_kept: bool| {
            let option = can_be_kept.then(|| format!("--type {name}=text"));
            let first = Change {
                field: name.clone(),
                kind,
                count: 0,
                line,
                written: written.to_owned(),
                stored,
                option,
            };
            let change = changes.entry((column, kind)).or_insert(first);
            change.count = change.count.saturating_add(count);
        };
        // The numbers of a sheet are spelled by us.
        let is_ours = survey.reader.is_workbook() && tally.sheet_text.is_none();
        for pattern in &tally.patterns {
            budget::spend(16);
            let line = pattern.example.0;
            let written = pattern.example.1.as_str();
            let Some(stored) = converter.stored(name, written, pattern.origin).map(text_of) else {
                continue;
            };
            match compare(written, stored.as_deref(), reading) {
                Some(ChangeKind::Zeros | ChangeKind::Marks | ChangeKind::Exponent) if is_ours => {}
                Some(kind) => add(kind, pattern.count.0, (line, written), stored, true),
                None => {}
            }
        }
        for remark in survey.reader.remarks.of_column(column) {
            let example = (remark.line, remark.written.as_str());
            if *reading == Reading::Text && remark.shown.is_some() {
                add(
                    ChangeKind::FormatApplied,
                    remark.count.0,
                    example,
                    remark.shown.clone(),
                    false,
                );
            } else {
                let stored = converter
                    .stored(name, &remark.cell, Origin::Cell)
                    .map_or_else(|| Some(remark.cell.clone()), text_of);
                add(
                    remark.kind,
                    remark.count.0,
                    example,
                    stored,
                    remark.shown.is_some(),
                );
            }
        }
    }
    changes.into_values().collect()
}

/// Returns a line for each kind of change. `mapping` is that of the index.
pub(crate) fn describe(changes: &[Change], mapping: &Value) -> Vec<String> {
    let mut kinds = IndexMap::<ChangeKind, Vec<&Change>>::new();
    changes
        .iter()
        .for_each(|change| kinds.entry(change.kind).or_default().push(change));
    let words = |all: &Vec<&Change>| {
        let Change {
            kind,
            line,
            written,
            stored,
            ..
        } = all[0];
        let named = all
            .iter()
            .take(FIELDS_SHOWN)
            .map(|change| format!("{} ({})", shown(&change.field), change.count));
        let fields: Vec<String> = named
            .chain((all.len() > FIELDS_SHOWN).then(|| format!("{} more", all.len() - FIELDS_SHOWN)))
            .collect();
        let is_in_index = all
            .iter()
            .any(|change| !definition_of(mapping, &change.field)["type"].is_null());
        let option = match (
            all.iter().any(|change| change.option.is_some()),
            is_in_index,
        ) {
            (false, _) => "",
            (true, false) => "; --type FIELD=text keeps them",
            (true, true) => "; in a new index, --type FIELD=text keeps them",
        };
        let stored = stored
            .as_deref()
            .map_or_else(|| "nothing".to_owned(), shown);
        format!(
            "{} in {}, such as {} -> {stored} in line {line}{option}",
            kind.words(),
            fields.join(", "),
            shown(written)
        )
    };
    kinds.values().map(words).collect()
}

/// Says which fields have other names than the last cells of their header.
pub(crate) fn of_names(header: &[String], fields: &[String]) -> Option<String> {
    let is_renamed = |(cell, field): &(&String, &String)| {
        !cell.is_empty() && !cell.split_whitespace().eq(field.split_whitespace())
    };
    let renamed: Vec<_> = header
        .iter()
        .zip(&fields[fields.len().saturating_sub(header.len())..])
        .filter(is_renamed)
        .collect();
    let pairs: Vec<String> = renamed
        .iter()
        .take(FIELDS_SHOWN)
        .map(|(cell, field)| format!("{} -> {}", shown(cell), shown(field)))
        .collect();
    (!pairs.is_empty()).then(|| {
        format!(
            "columns renamed: {}{}",
            pairs.join(", "),
            if renamed.len() > pairs.len() {
                ", …"
            } else {
                ""
            }
        )
    })
}
