//! Finds the reasons to doubt the type of a new field although all its values can be read as
//! numbers, as dates, or as addresses.

use super::column::Column;
use super::dates::Order;
use super::numbers::DecimalMark;
use super::{Question, names};

const LAST_ZERO: &str = "whose last zero may count, as in a version or a code";

/// Returns the reason, with the options that give the field its type after all.
pub(crate) fn find(column: &Column<'_>, field_type: &str) -> Option<Question> {
    match field_type {
        "long" | "double" => of_numbers(column, field_type),
        "date" => of_dates(column),
        "ip" => of_addresses(column),
        _ => None,
    }
}

/// Returns a doubt that is too weak to keep a field as text: `9.30` is likely to be an amount, but
/// nothing shows that it is.
pub(crate) fn of_last_zero(column: &Column<'_>) -> Option<Question> {
    let tally = column.tally;
    let is_amount = tally.has_signs
        || tally.has_zero_cents
        || tally.has_varied_fractions()
        || names::is_amount(column.name)
        || column.survey.reader.is_workbook();
    if is_amount {
        return None;
    }
    let example = tally.padded.as_ref()?;
    Some(column.question(
        &format!("{example}, {LAST_ZERO}, but is read as a number"),
        [("type", format!("{}=double", column.name))],
    ))
}

fn of_numbers(column: &Column<'_>, field_type: &str) -> Option<Question> {
    let tally = column.tally;
    let is_whole = field_type == "long";
    // A program writes all fractions equally long, or each as short as it can be. The numbers of a
    // sheet are written by us.
    let is_uneven = tally.has_tenths
        && !tally.has_measures
        && !column.survey.reader.is_workbook()
        && !names::is_amount(column.name);
    let is_money = tally.currency.is_some() || names::is_amount(column.name);
    let is_counted = tally.counters == tally.values
        && !tally.has_signs
        && !is_money
        && !column.survey.reader.is_workbook();
    let is_listed = tally.lists[0] == tally.values
        && tally.lists[1].0 > 1
        && column.has_commas()
        && column.given_mark.is_none();
    let reasons = [
        (&tally.sheet_text, true, "which is text in the workbook"),
        (
            &tally.labelled,
            true,
            "whose cell format adds a label, or another unit than those above it have",
        ),
        (&tally.padded, is_uneven || is_counted, LAST_ZERO),
        (&tally.list, is_listed && !is_money, "which may be a list"),
        (
            &tally.padded,
            tally.months == tally.values && !is_money && !column.survey.reader.is_workbook(),
            "which may be a year and a month",
        ),
        (
            &tally.open_range,
            is_whole || !is_money,
            "which may be a range, a grade or a negative number",
        ),
        (
            &tally.first,
            tally.dialling_codes == tally.values && !is_money,
            "whose plus may count, as in a dialling code",
        ),
        (
            &tally.first,
            is_whole && tally.bracketed == tally.values,
            "which may be a label or a negative number",
        ),
    ];
    let mut applying = reasons.into_iter().filter(|(_, applies, _)| *applies);
    let reason = applying.find_map(|(example, _, why)| Some((example.as_ref()?, why)));
    let Some((example, why)) = reason else {
        return column.mark().1;
    };
    Some(column.question(
        &format!("{example}, {why}"),
        [("type", format!("{}={field_type}", column.name))],
    ))
}

fn of_addresses(column: &Column<'_>) -> Option<Question> {
    let tally = column.tally;
    let name = column.name;
    let may_group = matches!(column.survey.reader.delimiter(), Some(b';' | b'\t'))
        || column.given_mark == Some(DecimalMark::Comma);
    let are_numbers = tally.numbers[DecimalMark::Comma as usize] == tally.values;
    let is_doubtful =
        are_numbers && (may_group || names::is_amount(name)) && !names::is_address(name);
    if !is_doubtful {
        return None;
    }
    let first = tally.first.as_ref()?;
    let choices = ["long", "ip"].map(|field_type| ("type", format!("{name}={field_type}")));
    Some(column.question(
        &format!("{first}, which may be a number or an IP address"),
        choices,
    ))
}

fn of_dates(column: &Column<'_>) -> Option<Question> {
    let tally = column.tally;
    let name = column.name;
    let is_named = names::is_day(name) || names::is_event(name);
    // The name does not say of which calendar `25/12/2567` is, so it counts only where nothing is
    // rewritten.
    if let Some(date) = &tally.unusual_year
        && (!is_named || tally.has_respelled_dates)
    {
        return Some(column.question(
            &format!("{date}, which may be a code or of another calendar"),
            [("type", format!("{name}=date"))],
        ));
    }
    // Many different ratios would not all be days of the calendar.
    let is_said = column.given_format.is_some() || is_named;
    if !is_said && tally.ratios == tally.values && !tally.has_varied_dates() {
        let choices = tally
            .fitting_orders()
            .into_iter()
            .map(Order::format)
            .map(|format| ("date-format", format!("{name}={format}")));
        return Some(column.question(
            &format!(
                "{}, which may be a date, a ratio or a code",
                tally.first.as_ref()?
            ),
            choices,
        ));
    }
    if !is_said && tally.calendar_versions == tally.values {
        return Some(column.question(
            &format!("{}, which may be a version", tally.first.as_ref()?),
            [("type", format!("{name}=date"))],
        ));
    }
    // People write dates in many ways, but programs in ISO 8601.
    if !is_said
        && tally.calendar_paths == tally.values
        && (names::is_path(name) || column.survey.reader.table.columns.is_empty())
    {
        return Some(column.question(
            &format!("{}, which may be a path", tally.first.as_ref()?),
            [("type", format!("{name}=date"))],
        ));
    }
    let order = match column.order() {
        Ok(order) => order,
        Err(doubt) => return column.may_begin_with_year().then_some(doubt),
    };
    // What expires in `31` is unlikely to have done so in 1931.
    match column.doubtful_century(order) {
        Some(date) if column.given_format.is_none() && names::is_deadline(name) => {
            Some(column.question(
                &format!("{date}, whose year would be before 1970"),
                [("type", format!("{name}=date"))],
            ))
        }
        _ => column.reversed_dots(),
    }
}
