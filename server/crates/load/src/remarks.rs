//! What a file says about its cells beyond their text: the formats, formulas and merged cells of a
//! sheet, and the unusual quotes of CSV.

use super::Question;
use super::cell_format::CellFormat;
use super::changes::ChangeKind;
use super::numbers::{self, DecimalMark};
use super::tally::{Count, Tally, remember};
use indexmap::{IndexMap, IndexSet};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::cmp::Reverse;
use tandem_common::budget;

/// How much of a cell is kept as an example.
const EXAMPLE_BYTES_MAX: usize = 256;

/// What a cell is beyond its text.
#[derive(Clone, Debug)]
struct Fact {
    position: (u32, u32),
    kind: ChangeKind,
    /// Its number and the position of its format; `None` for a formula or a merged cell.
    formatted: Option<(f64, usize)>,
}

/// The cells of a column with one kind of fact, and the first of them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Remark {
    pub(crate) kind: ChangeKind,
    pub(crate) count: Count,
    pub(crate) line: u64,
    /// As the workbook has it, as the CSV has it, and as a field of text takes it if that differs.
    pub(crate) written: String,
    pub(crate) cell: String,
    pub(crate) shown: Option<String>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct ColumnRemarks {
    remarks: Vec<Remark>,
    /// The first unit that a format has.
    unit: Option<String>,
    /// The first number with a label or another unit.
    labelled: Option<String>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Remarks {
    /// For each column that has one, in their order, the last text that looks like a number, with
    /// its line. The first may be its name.
    texts: Vec<(u32, u64, String)>,
    /// The formulas without a value, and the line and the column of the first.
    formulas: Count,
    first_formula: Option<(u64, u64)>,
    /// Whether the formats of its numbers are unknown, as in XLS, XLSB and ODS.
    pub(crate) lacks_formats: bool,
    /// What is hidden in a sheet, or is not read.
    pub(crate) notes: Vec<String>,
    /// The facts of the rows that are not yet read. All rows of a sheet are read at once.
    #[serde(skip)]
    facts: Vec<Fact>,
    #[serde(skip)]
    formats: IndexSet<String>,
    /// What the rows of data have had.
    columns: Vec<ColumnRemarks>,
}

impl Remarks {
    pub(crate) fn add_text(&mut self, (row, column): (u32, u32), text: &str) {
        let text = text.trim();
        if DecimalMark::ALL
            .into_iter()
            .any(|mark| numbers::read(text, mark).is_some())
        {
            let entry = (column, u64::from(row) + 1, text.to_owned());
            match self
                .texts
                .binary_search_by_key(&column, |(column, ..)| *column)
            {
                Ok(at) => self.texts[at] = entry,
                Err(at) => self.texts.insert(at, entry),
            }
        }
    }

    pub(crate) fn add_format(
        &mut self,
        position: (u32, u32),
        kind: ChangeKind,
        number: f64,
        format: &str,
    ) {
        let format = self
            .formats
            .get_index_of(format)
            .unwrap_or_else(|| self.formats.insert_full(format.to_owned()).0);
        self.facts.push(Fact {
            position,
            kind,
            formatted: Some((number, format)),
        });
    }

    pub(crate) fn add_saved_value(&mut self, position: (u32, u32)) {
        self.facts.push(Fact {
            position,
            kind: ChangeKind::Formula,
            formatted: None,
        });
    }

    pub(crate) fn add_merged(&mut self, position: (u32, u32)) {
        self.facts.push(Fact {
            position,
            kind: ChangeKind::Merged,
            formatted: None,
        });
    }

    pub(crate) fn count_facts(&self) -> usize {
        self.facts.len()
    }

    /// Readies the facts for [`Self::count_row`], which takes them from the end.
    pub(crate) fn sort(&mut self) {
        self.facts.sort_by_key(|fact| Reverse(fact.position));
    }

    /// Counts the facts of a row of data. Returns the cells that a field of text takes in place of
    /// its own, each after its column.
    pub(crate) fn count_row(&mut self, line: u64, cells: &[Cow<'_, str>]) -> Vec<(usize, String)> {
        let mut as_shown = Vec::new();
        while let Some(Fact {
            position: (row, column),
            kind,
            formatted,
        }) = self.facts.pop_if(|fact| u64::from(fact.position.0) < line)
        {
            budget::spend(8);
            let column = column as usize;
            let Some(cell) = cells
                .get(column)
                .filter(|cell| u64::from(row) + 1 == line && !cell.is_empty())
            else {
                continue;
            };
            let formatted =
                formatted.map(|(number, format)| (number, self.formats[format].as_str()));
            let dropped = if kind == ChangeKind::FormatDropped {
                formatted
            } else {
                None
            };
            let look = dropped
                .and_then(|(number, format)| CellFormat::look(format, number))
                .unwrap_or_default();
            self.columns
                .resize_with(self.columns.len().max(column + 1), ColumnRemarks::default);
            let own = &mut self.columns[column];
            if let (Some(text), Some(unit)) = (&look.text, &look.unit) {
                let is_other_unit =
                    own.unit.get_or_insert_with(|| unit.clone()).as_str() != unit.as_str();
                if look.is_label || is_other_unit {
                    remember(&mut own.labelled, text, line);
                }
            }
            let is_alike = |remark: &Remark| {
                remark.kind == kind && remark.shown.is_some() == look.text.is_some()
            };
            let position = own
                .remarks
                .iter()
                .position(is_alike)
                .unwrap_or(own.remarks.len());
            if position == own.remarks.len() {
                let plain = if kind == ChangeKind::Merged {
                    ""
                } else {
                    "=…"
                };
                let written = formatted.map_or_else(
                    || plain.to_owned(),
                    |(number, format)| format!("{number} as {format}"),
                );
                own.remarks.push(Remark {
                    kind,
                    count: Count::default(),
                    line,
                    written,
                    cell: cell.to_string(),
                    shown: look.text.clone(),
                });
            }
            own.remarks[position].count += 1;
            as_shown.extend(look.text.map(|text| (column, text)));
        }
        as_shown
    }

    /// Counts the cells of a row of data that are `written` with more than plain quotes, each after
    /// its column.
    pub(crate) fn count_unwrapped(
        &mut self,
        line: u64,
        cells: &[Cow<'_, str>],
        written: Vec<(usize, &str)>,
    ) {
        let beginning = |text: &str| text[..text.floor_char_boundary(EXAMPLE_BYTES_MAX)].to_owned();
        for (column, written) in written {
            let Some(cell) = cells.get(column).filter(|cell| !cell.is_empty()) else {
                continue;
            };
            self.columns
                .resize_with(self.columns.len().max(column + 1), ColumnRemarks::default);
            let remarks = &mut self.columns[column].remarks;
            let kind = ChangeKind::Unwrapped;
            let position = remarks
                .iter()
                .position(|remark| remark.kind == kind)
                .unwrap_or(remarks.len());
            if position == remarks.len() {
                remarks.push(Remark {
                    kind,
                    count: Count::default(),
                    line,
                    written: beginning(written),
                    cell: beginning(cell),
                    shown: None,
                });
            }
            remarks[position].count += 1;
        }
    }

    pub(crate) fn of_column(&self, column: usize) -> &[Remark] {
        self.columns
            .get(column)
            .map_or(&[], |own| own.remarks.as_slice())
    }

    /// Notes a formula without a value.
    pub(crate) fn add_formula(&mut self, (row, column): (u32, u32)) {
        self.formulas += 1;
        self.first_formula
            .get_or_insert((u64::from(row) + 1, u64::from(column) + 1));
    }

    /// Tells the columns of a table, whose data begins in `first_line`, of their texts and labels.
    pub(crate) fn mark_texts(&self, columns: &mut IndexMap<String, Tally>, first_line: u64) {
        columns
            .values_mut()
            .zip(&self.columns)
            .for_each(|(tally, own)| tally.labelled.clone_from(&own.labelled));
        for (column, line, text) in self.texts.iter().filter(|(_, line, _)| *line >= first_line) {
            if let Some((_, tally)) = columns.get_index_mut(*column as usize) {
                remember(&mut tally.sheet_text, text, *line);
            }
        }
    }

    pub(crate) fn warning(&self, file: &str) -> Option<Question> {
        let (line, column) = self.first_formula?;
        let text = format!(
            "{file}: formulas without a saved value are left out, {} in all, the first in line {line}, column {column}; \
             open the workbook in a spreadsheet and save it",
            self.formulas
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }
}
