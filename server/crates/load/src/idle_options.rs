//! Warns of options that have no effect on a load.

use super::column::Column;
use super::survey::Survey;
use super::{Options, Question};

/// `is_zone_used` says whether a time is read in the time zone.
pub(crate) fn warnings<'a>(
    options: &Options,
    surveys: &[Survey],
    mut columns: impl Iterator<Item = &'a Column<'a>>,
    is_zone_used: bool,
) -> Vec<Question> {
    let is_table = |survey: &Survey| !survey.reader.table.columns.is_empty();
    let workbooks = surveys
        .iter()
        .filter(|survey| survey.reader.is_workbook())
        .count();
    let tables = surveys.iter().filter(|survey| is_table(survey)).count();
    let takes_mark = |column: &Column<'_>| {
        column.given_mark.is_some()
            && is_table(column.survey)
            && column.tally.numbers.iter().any(|count| count.0 > 0)
    };
    let options = [
        (
            "time-zone",
            options.time_zone.is_some() && !is_zone_used,
            "times without an offset in date fields, and not to dates without a time",
        ),
        (
            "decimal",
            options.speaks_of_decimals() && !columns.any(takes_mark),
            "numbers in tables",
        ),
        (
            "sheet",
            options.sheet.is_some() && workbooks == 0,
            "workbooks",
        ),
        (
            "encoding",
            options.encoding.is_some() && workbooks == surveys.len(),
            "files of text",
        ),
        (
            "delimiter",
            options.delimiter.is_some() && tables <= workbooks,
            "CSV",
        ),
        (
            "header-line",
            options.header_line.is_some() && tables == 0,
            "tables",
        ),
        ("all-rows", options.all_rows && tables == 0, "tables"),
        (
            "records",
            options.records.is_some() && tables == surveys.len(),
            "JSON",
        ),
    ];
    let idle = options.into_iter().filter(|(_, is_idle, _)| *is_idle);
    idle.map(|(name, _, scope)| Question {
        text: format!("--{name} has no effect: it applies to {scope}"),
        choices: Vec::new(),
    })
    .collect()
}
