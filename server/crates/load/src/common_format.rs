//! The date format that is given without a field. It is applied to fields of dates, and makes no
//! other field one: an order number may look like `20240305`.

use super::column::Column;
use super::tally::is_missing;
use super::{Options, Question, dates, shown};
use tandem_mapping::field_types::{DateFormat, Rounding};

/// Returns for a value of each sort in a column whether the given format reads it, and nothing else
/// does.
fn fits(column: &Column<'_>) -> Vec<bool> {
    let Some(format) = column
        .given_format
        .and_then(|format| DateFormat::new(format).ok())
    else {
        return Vec::new();
    };
    let is_read = |text: &str| {
        format
            .parse(text, Rounding::Down, None)
            .is_ok_and(|time| jiff::Timestamp::from_millisecond(time).is_ok())
    };
    let examples = column
        .tally
        .patterns
        .iter()
        .map(|pattern| pattern.example.1.as_str());
    examples
        .filter(|text| !text.is_empty() && !is_missing(text))
        .map(|text| dates::read(text).is_none() && is_read(text))
        .collect()
}

/// Whether a column has values such as `20240305`, which are dates only by the given format.
pub(crate) fn is_needed(column: &Column<'_>) -> bool {
    fits(column).contains(&true)
}

/// Says where the format is not applied. `columns` has each column with the type of its field, and
/// whether that is the load's choice.
pub(crate) fn warnings(options: &Options, columns: &[(&Column<'_>, &str, bool)]) -> Vec<Question> {
    let Some(format) = options.common_date_format() else {
        return Vec::new();
    };
    let mut warnings = Vec::new();
    let mut is_applied = false;
    for (column, field_type, is_chosen) in columns
        .iter()
        .filter(|(column, ..)| !options.has_date_format(column.name))
    {
        tandem_common::budget::spend(16);
        is_applied |= matches!(*field_type, "date" | "date_nanos");
        // Any number is a time since 1970.
        if *is_chosen
            && *field_type != "date"
            && !format.contains("epoch")
            && is_needed(column)
            && !fits(column).contains(&false)
        {
            let text = format!(
                "{}: {} fits the date format {}, but is {field_type}",
                column.survey.name,
                shown(column.name),
                shown(format)
            );
            warnings.push(Question::new(
                text,
                [("date-format", format!("{}={format}", column.name))],
            ));
        }
    }
    if warnings.is_empty() && !is_applied {
        let text = format!("the date format {} is applied to no field", shown(format));
        warnings.push(Question::new(
            text,
            [("date-format", format!("FIELD={format}"))],
        ));
    }
    warnings
}
