//! Chooses the type of a new field. A type is chosen only if every value has it, so that no cell
//! costs its row.

use super::column::Column;
use super::conversion::SERIAL;
use super::tally::{Count, Tally};
use super::traits::Trait;
use super::{names, numbers, shown};

/// Whether a field may have the day numbers of a spreadsheet, and is named like it.
pub(crate) fn is_serial(name: &str, columns: &[Column<'_>]) -> bool {
    names::is_date(name)
        && columns
            .iter()
            .all(|column| column.tally.serials == column.tally.values)
}

/// Returns the date format of a field whose numbers are all usual times since 1970, and which is
/// named like it, with the name of its unit.
pub(crate) fn epoch_format(
    name: &str,
    columns: &[Column<'_>],
) -> Option<(&'static str, &'static str)> {
    // A usual time in one unit is unusual in the other.
    let has = |kind: Trait| columns.iter().any(|column| column.tally.traits.has(kind));
    match (has(Trait::UnlikeMillis), has(Trait::UnlikeSeconds)) {
        _ if !names::is_instant(name) => None,
        (false, true) => Some(("epoch_millis", "milliseconds")),
        (true, false) => Some(("epoch_second", "seconds")),
        _ => None,
    }
}

/// Returns the type, and what the user should know about it.
pub(crate) fn choose(name: &str, columns: &[Column<'_>]) -> (&'static str, String) {
    let sum = |count: &dyn Fn(&Column<'_>) -> Count| {
        columns
            .iter()
            .map(count)
            .fold(Count::default(), |sum, count| sum + count)
            .0
    };
    let total = |count: fn(&Tally) -> Count| sum(&|column| count(column.tally));
    let example = |of: fn(&Tally) -> &Option<String>| {
        columns
            .iter()
            .find_map(|column| of(column.tally).as_deref())
    };
    let has_fractions = columns
        .iter()
        .any(|column| column.tally.has_fractions[column.mark().0 as usize]);
    // Programs write the price 12.00 as 12 in JSON.
    let is_json = |column: &Column<'_>| column.survey.reader.table.columns.is_empty();
    let is_price = names::is_money(name)
        && columns.iter().any(is_json)
        && !columns
            .iter()
            .any(|column| column.tally.traits.has(Trait::BeyondDouble));
    let kinds = [
        (
            if has_fractions || is_price {
                "double"
            } else {
                "long"
            },
            "numbers",
            sum(&|column| column.tally.numbers[column.mark().0 as usize]),
        ),
        ("boolean", "true or false", total(|tally| tally.booleans)),
        ("date", "dates", total(|tally| tally.dates)),
        ("ip", "IP addresses", total(|tally| tally.addresses)),
        ("geo_shape", "geometries", total(|tally| tally.shapes)),
    ];
    let values = total(|tally| tally.values);
    let (field_type, what, count) = kinds
        .into_iter()
        .max_by_key(|(.., count)| *count)
        .unwrap_or(("text", "", 0));
    if count < values {
        let mut written = columns
            .iter()
            .flat_map(|column| &column.tally.patterns)
            .map(|pattern| pattern.example.1.as_str());
        let misfit = example(|tally| &tally.text)
            .and_then(|text| Some((text, written.find(|value| text.starts_with(&shown(value)))?)));
        let misfit = if count > 0 && matches!(field_type, "long" | "double" | "ip") {
            misfit
        } else {
            None
        };
        match misfit {
            Some((text, value))
                if value.split('.').count() == 4
                    && value
                        .split('.')
                        .all(|part| part.len() < 4 && numbers::is_digits(part)) =>
            {
                return (
                    "text",
                    format!(
                        "{text} looks like an IP address, but has leading zeros or a part above 255"
                    ),
                );
            }
            Some((text, value))
                if field_type != "ip" && value.len() > 15 && value.parse::<f64>().is_ok() =>
            {
                return (
                    "text",
                    format!("{text} has more digits than the type {field_type} keeps"),
                );
            }
            _ => {}
        }
        let such_as =
            example(|tally| &tally.text).map_or(String::new(), |text| format!(", such as {text}"));
        let note = format!(
            "{} of {values} values are not {what}{such_as}; the type {field_type} would refuse their rows",
            values - count
        );
        return (
            "text",
            if count >= values / 2 && count > 0 {
                note
            } else {
                String::new()
            },
        );
    }
    let is_version = names::is_version(name);
    let is_day = names::is_day(name);
    let is_code = names::is_code(name);
    // What a phone has cost is no phone number.
    let is_code = is_code && !(names::is_phone(name) && total(|tally| tally.prices) == values);
    let first = example(|tally| &tally.first);
    let has_written_fractions = columns
        .iter()
        .any(|column| column.tally.has_written_fractions);
    let currency = columns.iter().find_map(|column| column.tally.currency);
    let in_other_currency = columns.iter().find(|column| {
        column
            .tally
            .currency
            .is_some_and(|own| Some(own) != currency)
    });
    let code = match field_type {
        "long" | "double" => {
            let is_dialled = !has_fractions
                && names::is_dialled(name)
                && columns.iter().any(|column| column.tally.has_dialling);
            let is_respelled_code =
                is_code && columns.iter().any(|column| column.tally.has_respellings);
            // Each example, and whether it counts for this field.
            let examples = [
                (example(|tally| &tally.code), true),
                (
                    in_other_currency.and_then(|column| column.tally.first.as_deref()),
                    true,
                ),
                (example(|tally| &tally.section), !names::is_amount(name)),
                (first, is_dialled),
                (example(|tally| &tally.rounded), names::is_identifier(name)),
                (
                    example(|tally| &tally.bare_exponent),
                    !has_fractions || !has_written_fractions,
                ),
                (first, is_respelled_code),
            ];
            examples
                .into_iter()
                .filter(|(_, counts)| *counts)
                .find_map(|(example, _)| example)
        }
        "date" => {
            let is_said = is_day
                || columns.iter().all(|column| {
                    column
                        .given_format
                        .is_some_and(|format| !format.to_lowercase().contains("yyyy"))
                });
            let is_doubtful = total(|tally| tally.doubtful_dates) == values;
            if is_version || (is_doubtful && (is_code || !is_said)) {
                first
            } else {
                None
            }
        }
        "ip" if is_code => first,
        _ => None,
    };
    let lacks_formats = columns
        .iter()
        .any(|column| column.survey.reader.remarks.lacks_formats);
    let note = match (code, example(|tally| &tally.missing_mark)) {
        (Some(code), _) if field_type == "date" => {
            return ("text", format!("{code} may be a version or a code; a date format makes it a date"));
        }
        (Some(code), _) => return ("text", format!("{code} may lose something as the type {field_type}")),
        _ if field_type == "long" && lacks_formats && (is_code || names::is_identifier(name)) => {
            "leading zeros that only the format of a cell shows are lost; save the workbook as XLSX to keep them".to_owned()
        }
        // The server takes an empty string of JSON for `false`, and for no address.
        (_, None) if matches!(field_type, "ip" | "boolean") && total(|tally| tally.missing) > 0 => return ("text", String::new()),
        _ if total(|tally| tally.serials) >= values => {
            format!("if these are a spreadsheet's dates, give the field the date format [{SERIAL}]")
        }
        _ => String::new(),
    };
    (field_type, note)
}
