//! Tells a row of units below a header from the first row of data.

use super::sample::{Kind, Row, column_kinds, first_block};
use super::words;

/// What the row below a header is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SecondRow {
    Units,
    /// It has a unit and no value, but other words too.
    MaybeUnits,
    Data,
}

/// A row is skipped only if it has units above columns of values, and else at most a label such as
/// `Unit` and marks for having none.
pub(crate) fn judge(row: &Row<'_>, data: &[Row<'_>]) -> SecondRow {
    if row.cells.len() < 2 || row.has_values() {
        return SecondRow::Data;
    }
    let kinds = column_kinds(row.cells.len(), first_block(data));
    let has_label = words::is_unit_label(row.cell(0));
    let has_words = |column: &usize| {
        row.kind(*column) == Kind::Text && !matches!(row.cell(*column), "[-]" | "(-)" | "[]" | "()")
    };
    let columns: Vec<usize> = (usize::from(has_label)..row.cells.len())
        .filter(has_words)
        .collect();
    let cells: Vec<&str> = columns
        .iter()
        .filter(|column| kinds[**column].is_value())
        .map(|column| row.cell(*column))
        .collect();
    let is_announced = has_label && cells.iter().any(|cell| !words::is_placeholder(cell));
    if cells.len() == columns.len() && (is_announced || words::are_units(&cells)) {
        SecondRow::Units
    } else if is_announced || cells.iter().any(|cell| words::are_units(&[*cell])) {
        SecondRow::MaybeUnits
    } else {
        SecondRow::Data
    }
}
