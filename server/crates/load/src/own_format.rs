//! Date fields that have a format of their own, which may read a date as another time than the file
//! means.

use super::column::Column;
use super::converter::Converter;
use super::dates::{self, Order};
use super::document::DEPTH_MAX;
use super::meanings::Findings;
use super::patterns::Pattern;
use super::tally::is_missing;
use super::{Question, shown};
use indexmap::IndexMap;
use jiff::tz::TimeZone;
use serde_json::Value;
use tandem_common::{Result, budget};
use tandem_mapping::field_types::{DateFormat, Rounding};

/// Returns the format of a field, unless it reads ISO 8601 as it is meant.
pub(crate) fn of(definition: &Value) -> Option<&str> {
    let takes_iso = |name: &str| {
        let reads = |format: OwnFormat| {
            ["2024-03-05", "2024-03-05T12:30:00"]
                .into_iter()
                .all(|text| format.read(text) == meant(text, Order::Year, None))
        };
        name.contains("date_optional_time") && OwnFormat::new(name).is_ok_and(reads)
    };
    definition["format"]
        .as_str()
        .filter(|name| !takes_iso(name))
}

/// Returns the formats of a mapping by the paths of their fields.
pub(crate) fn all(mapping: &Value, depth: usize) -> IndexMap<String, String> {
    let mut formats = IndexMap::new();
    if depth >= DEPTH_MAX {
        return formats;
    }
    for (name, definition) in mapping["properties"].as_object().into_iter().flatten() {
        budget::tick();
        formats.extend(of(definition).map(|format| (name.clone(), format.to_owned())));
        formats.extend(
            all(definition, depth + 1)
                .into_iter()
                .map(|(path, format)| (format!("{name}.{path}"), format)),
        );
    }
    formats
}

/// Returns the milliseconds since 1970 that a date means in an order.
pub(crate) fn meant(text: &str, order: Order, zone: Option<&TimeZone>) -> Option<i64> {
    dates::read(text)?.millis(order, zone)
}

pub(crate) struct OwnFormat {
    whole: DateFormat,
    alternatives: Vec<DateFormat>,
}

impl OwnFormat {
    pub(crate) fn new(name: &str) -> Result<Self> {
        Ok(Self {
            whole: DateFormat::new(name)?,
            alternatives: name
                .split("||")
                .map(DateFormat::new)
                .collect::<Result<_>>()?,
        })
    }

    /// Returns `None` too if the names of months and days are those of a locale, which a load does
    /// not compare.
    fn to_compare(definition: &Value) -> Option<Self> {
        Self::new(of(definition)?)
            .ok()
            .filter(|format| definition["locale"].is_null() || !format.whole.depends_on_locale())
    }

    /// Returns the time that the server indexes for a text.
    pub(crate) fn read(&self, text: &str) -> Option<i64> {
        self.whole.parse(text, Rounding::Down, None).ok()
    }

    /// Returns a text that the server reads as this very time.
    pub(crate) fn write(&self, millis: i64) -> Option<String> {
        self.alternatives
            .iter()
            .map(|format| format.print(millis))
            .find(|text| self.read(text) == Some(millis))
    }

    /// Writes as much of a time as the format holds.
    pub(crate) fn write_roughly(&self, millis: i64) -> String {
        self.whole.print(millis)
    }
}

/// Whether the dates of a column are certain, and not written in the format of their field. A text
/// that the format reads may be meant for it, even if it looks like ISO 8601; the date cells of a
/// workbook are spelled by us.
pub(crate) fn needs_rewriting(column: &Column<'_>, definition: &Value) -> bool {
    let (Some(format), Some(order)) = (OwnFormat::to_compare(definition), column.proven_order())
    else {
        return false;
    };
    let tally = column.tally;
    let texts = || {
        tally
            .patterns
            .iter()
            .map(|pattern| pattern.example.1.as_str())
    };
    let is_of_sheet = column.survey.reader.is_workbook() && !tally.has_respelled_dates;
    let is_foreign = |text: &str| {
        meant(text, order, None).is_some_and(|time| {
            format
                .read(text)
                .is_none_or(|read| is_of_sheet && read != time)
        })
    };
    // `2024-25-03` shows that `2024-05-03` beside it is in March.
    let is_native = |text: &str| {
        text.contains(['-', '/'])
            && meant(text, order, None).is_none()
            && format.read(text).is_some()
    };
    tally.doubtful_dates != tally.dates
        && tally.unusual_year.is_none()
        && texts().any(is_foreign)
        && !texts().any(is_native)
}

/// Counts the dates that are indexed as another time than they seem to mean, and those that the
/// format does not take.
pub(crate) fn findings(
    column: &Column<'_>,
    definition: &Value,
    converter: Option<&Converter<'_>>,
) -> Findings {
    let (Some(format), Some(format_name)) = (OwnFormat::to_compare(definition), of(definition))
    else {
        return Findings::default();
    };
    let name = column.name;
    let tally = column.tally;
    let settled = column.proven_order().or_else(|| column.borrowed_order());
    // Dates with dots may begin with the year if a format says so.
    let is_possible = |order: &Order| {
        settled.is_none_or(|settled| {
            settled == *order || (*order == Order::Year && tally.dotted_dates.0 > 0)
        })
    };
    let orders: Vec<Order> = Order::ALL.into_iter().filter(is_possible).collect();
    let is_said = column.given_format == Some(format_name);
    let mut misread = Vec::new();
    let mut untaken = Vec::new();
    for pattern in tally
        .patterns
        .iter()
        .filter(|pattern| !is_missing(&pattern.example.1))
    {
        budget::spend(16);
        let text = pattern.example.1.as_str();
        let times: Vec<i64> = match converter.and_then(|converter| converter.time(name, text)) {
            Some(time) => vec![time],
            None => orders
                .iter()
                .filter_map(|order| meant(text, *order, None))
                .collect(),
        };
        let Some(time) = times.first().copied() else {
            continue;
        };
        let sent = match converter {
            Some(converter) => converter
                .stored(name, text, pattern.origin)
                .map(|json| serde_json::from_str::<String>(&json).unwrap_or(json)),
            None => Some(text.to_owned()),
        };
        match sent.and_then(|sent| format.read(&sent)) {
            Some(indexed)
                if times.contains(&indexed) || (is_said && format.read(text) == Some(indexed)) => {}
            Some(indexed) => misread.push((
                pattern,
                format!(
                    "are indexed as {} where {} may be meant",
                    moment(indexed),
                    moment(time)
                ),
            )),
            None if times.len() == 1 => untaken.push((pattern, "do not fit it".to_owned())),
            None => untaken.push((
                pattern,
                "do not fit it, and can be read in several orders".to_owned(),
            )),
        }
    }
    let warning = |found: Vec<(&Pattern, String)>| {
        let count = found.iter().fold(0_u64, |sum, (pattern, _)| {
            sum.saturating_add(pattern.count.0)
        });
        let (
            Pattern {
                example: (line, example),
                ..
            },
            fate,
        ) = found.first()?;
        // No option helps where the format cannot hold a time.
        let is_held = |order: &Order| {
            meant(example, *order, None)
                .and_then(|time| format.write(time))
                .is_some()
        };
        let can_convert = converter.is_some()
            && definition["type"] != "date_range"
            && column.given_format.is_none();
        let helpful = orders
            .iter()
            .copied()
            .filter(|order| can_convert && is_held(order));
        let formats: indexmap::IndexSet<&str> = helpful
            .map(|order| {
                if tally.has_respelled_dates {
                    order.format()
                } else {
                    "yyyy-MM-dd"
                }
            })
            .collect();
        let advice = if formats.is_empty() {
            "; a new index, with a field of another format, takes them as they are meant"
        } else {
            ""
        };
        let file = &column.survey.name;
        let field = shown(name);
        let format_name = shown(format_name);
        let example = shown(example);
        let text = format!(
            "{file}: {field} has the format {format_name}, and dates such as {example} in line {line} {fate}, {count} in all{advice}"
        );
        Some(Question::new(
            text,
            formats
                .into_iter()
                .map(|format| ("date-format", format!("{name}={format}"))),
        ))
    };
    // The server refuses the rows that do not fit, so only the others can go unnoticed.
    Findings {
        changed_meanings: Vec::from_iter(warning(misread)),
        warnings: Vec::from_iter(warning(untaken)),
    }
}

fn moment(millis: i64) -> String {
    jiff::Timestamp::from_millisecond(millis)
        .map_or_else(|_| millis.to_string(), |moment| moment.to_string())
}
