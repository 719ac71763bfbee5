//! What a sheet knows about its cells, and its CSV cannot say.

use super::Question;
use super::numbers::{self, DecimalMark};
use super::tally::{Count, Tally, remember};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Remarks {
    /// For each column that has one, in their order, the last text that looks like a number, with its line. The first may be its name.
    texts: Vec<(u32, u64, String)>,
    /// The formulas without a value, and the line and the column of the first.
    formulas: Count,
    first_formula: Option<(u64, u64)>,
    /// Whether the formats of its numbers are unknown, as in XLS, XLSB and ODS.
    pub(crate) lacks_formats: bool,
}

impl Remarks {
    pub(crate) fn add_text(&mut self, (row, column): (u32, u32), text: &str) {
        let text = text.trim();
        if DecimalMark::ALL.into_iter().any(|mark| numbers::read(text, mark).is_some()) {
            let entry = (column, u64::from(row) + 1, text.to_owned());
            match self.texts.binary_search_by_key(&column, |(column, ..)| *column) {
                Ok(at) => self.texts[at] = entry,
                Err(at) => self.texts.insert(at, entry),
            }
        }
    }

    pub(crate) fn add_formula(&mut self, (row, column): (u32, u32)) {
        self.formulas += 1;
        self.first_formula.get_or_insert((u64::from(row) + 1, u64::from(column) + 1));
    }

    /// Tells the columns of a table, whose data begins in `first_line`, of their texts.
    pub(crate) fn mark_texts(&self, columns: &mut IndexMap<String, Tally>, first_line: u64) {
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
        Some(Question { text, choices: Vec::new() })
    }
}
