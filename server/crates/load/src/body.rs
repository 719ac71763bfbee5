//! Tells the rows of a table from what else its file has: titles, totals, notes and further tables.

use super::Question;
use super::account::Skip;
use super::csv;
use super::numbers::{self, DecimalMark};
use super::sample::Kind;
use super::table::Table;
use super::words::{self, TotalLabel};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

const NOTES: [&str; 14] = [
    "source",
    "sources",
    "note",
    "notes",
    "quelle",
    "hinweis",
    "stand",
    "fuente",
    "fonte",
    "nota",
    "bron",
    "źródło",
    "источник",
    "出典",
];
/// How many columns are added up to recognise totals.
const SUMS_MAX: usize = 4;
/// A number with this many digits, apart from zeros at its ends, is no sum by accident.
const TELLING_DIGITS: usize = 4;

/// What the rows so far have shown.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Body {
    /// Whether a blank line or a total stands between the last row and here.
    is_after_gap: bool,
    /// How many rows have followed another without a gap, less those with one.
    density: i64,
    /// The number of cells of the last row.
    width: usize,
    /// The line in which another table has begun.
    other_table: Option<u64>,
    sums: Vec<Sum>,
    /// The line of the first total or note since the last row.
    skipped: Option<u64>,
    /// The first such line that has rows above and below it, or that only its place shows to be a
    /// note.
    doubtful: Option<u64>,
    /// The first title whose cells would fit the columns.
    doubtful_title: Option<u64>,
    /// The last title of several cells above a header that has a name twice.
    upper_header: Option<u64>,
}

/// The numbers of a column so far, for each [`DecimalMark`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Sum {
    all: [f64; 2],
    since_total: [f64; 2],
}

/// A row of the file.
pub(crate) struct Candidate<'a> {
    pub(crate) line: u64,
    pub(crate) cells: &'a [Cow<'a, str>],
    /// Whether the file ends after it, or has a blank line.
    pub(crate) is_before_gap: bool,
    /// The line after it.
    pub(crate) next: &'a str,
}

impl Candidate<'_> {
    /// Whether the next line is plainly a row of the table.
    fn is_before_data(&self, table: &Table) -> bool {
        if self.is_before_gap {
            return false;
        }
        let mut cells = Vec::new();
        csv::split(self.next, table.delimiter(), true, &mut cells);
        let kinds = || {
            cells
                .iter()
                .map(|cell| Kind::of(cell))
                .zip(&table.kinds)
                .filter(|(kind, _)| *kind != Kind::Empty)
        };
        kinds().count() > 1
            && kinds().any(|(kind, usual)| {
                kind == *usual
                    && (kind.is_value() || !table.kinds.iter().any(|kind| kind.is_value()))
            })
    }
}

fn numbers_of(cell: &str) -> [Option<f64>; 2] {
    let read = |mark| {
        numbers::read(cell, mark)?
            .json
            .parse()
            .ok()
            .filter(|number: &f64| number.abs() < 1e18)
    };
    if cell.contains(['.', ',']) {
        DecimalMark::ALL.map(read)
    } else {
        [read(DecimalMark::Point); 2]
    }
}

fn count_words(text: &str) -> usize {
    text.split_whitespace()
        .filter(|word| word.contains(char::is_alphabetic))
        .count()
}

/// Whether a text begins like `Source:`.
fn is_labelled(text: &str) -> bool {
    text.split_once([':', '：'])
        .is_some_and(|(label, _)| NOTES.contains(&label.trim().to_lowercase().as_str()))
}

/// Whether a text begins as notes do.
fn is_marked(text: &str) -> bool {
    is_labelled(text)
        || text == "#"
        || (count_words(text) > 0 && ["# ", "* ", "©"].iter().any(|mark| text.starts_with(mark)))
}

/// Whether a line above a table has values, and each of its cells is of the kind of its column.
/// `Balance:` is a label.
fn fits_columns(table: &Table, cells: &[Cow<'_, str>]) -> bool {
    let kinds = || {
        cells
            .iter()
            .map(|cell| Kind::of(cell))
            .zip(&table.kinds)
            .filter(|(kind, _)| *kind != Kind::Empty)
    };
    cells
        .first()
        .is_some_and(|first| !first.is_empty() && !first.ends_with(':'))
        && kinds().count() > 1
        && kinds().all(|(kind, usual)| kind == *usual)
        && kinds().any(|(kind, _)| kind.is_value())
}

/// The cells of the columns that are added up.
fn summed<'a>(table: &'a Table, cells: &'a [Cow<'a, str>]) -> impl Iterator<Item = &'a str> {
    let columns = (0..table.kinds.len())
        .rev()
        .filter(|column| table.kinds[*column] == Kind::Number);
    columns
        .take(SUMS_MAX)
        .map(|column| cells.get(column).map_or("", AsRef::as_ref))
}

impl Body {
    /// Returns why a row is skipped, `None` for data, or why it is refused. With `takes_all`,
    /// nothing below the header is a total or a note.
    pub(crate) fn judge(
        &mut self,
        table: &Table,
        row: &Candidate<'_>,
        takes_all: bool,
    ) -> Result<Option<Skip>, String> {
        let cells = row.cells;
        let Some(last) = cells
            .iter()
            .rposition(|cell| !cell.is_empty() && cell != "\u{1a}")
        else {
            self.is_after_gap = true;
            return Ok(Some(Skip::Blank));
        };
        let names = cells.iter().map(|cell| cell.trim_start_matches('\u{feff}'));
        if row.line < table.first_line
            || (table.header.len() > 1 && names.eq(table.header.iter().map(String::as_str)))
        {
            (self.is_after_gap, self.other_table) = (false, None);
            return Ok(Some(match row.line {
                line if line == table.header_line || line >= table.first_line => Skip::Header,
                line if table.header_line > 0 && line > table.header_line => Skip::Units,
                line => {
                    self.doubtful_title = self
                        .doubtful_title
                        .or_else(|| fits_columns(table, cells).then_some(line));
                    if cells.iter().filter(|cell| !cell.is_empty()).count() > 1
                        && table.repeats_a_name()
                    {
                        self.upper_header = Some(line);
                    }
                    Skip::Title
                }
            }));
        }
        if !takes_all {
            if self.other_table.is_none() && self.is_total(table, row)? {
                self.sums
                    .iter_mut()
                    .for_each(|sum| sum.since_total = [0.0; 2]);
                self.skipped.get_or_insert(row.line);
                return Ok(Some(Skip::Total));
            }
            if self.is_note(table, row, last) {
                let is_doubtful = !self.is_after_gap
                    && self.skipped.is_none()
                    && !cells.iter().any(|cell| is_marked(cell));
                self.doubtful = self.doubtful.or(is_doubtful.then_some(row.line));
                self.skipped.get_or_insert(row.line);
                return Ok(Some(Skip::Note));
            }
            if self.is_after_gap
                && self.density > 0
                && !row.is_before_gap
                && self.names_columns(table, cells)
            {
                self.other_table = Some(row.line);
            }
        }
        if let Some(line) = self.other_table {
            self.is_after_gap = false;
            return Err(format!(
                "it belongs to another table, which --header-line {line} loads; --all-rows takes it for the same"
            ));
        }
        if last >= table.columns.len() {
            return Err(format!(
                "the table has {} columns, but the row {}",
                table.columns.len(),
                last + 1
            ));
        }
        // Bars at both ends of the lines make a last column without a name, into which a bar in a
        // cell would push the others.
        let is_framed =
            table.delimiter() == b'|' && table.header.last().is_some_and(String::is_empty);
        if is_framed && last + 1 == table.columns.len() && cells.len() > table.columns.len() {
            return Err("it has more bars than the header".to_owned());
        }
        self.doubtful = self.doubtful.or(self.skipped.take());
        // A single cell after a gap may be the title of another table, so the gap lasts.
        if last > 0 || !self.is_after_gap {
            self.density = self
                .density
                .saturating_add(if std::mem::take(&mut self.is_after_gap) {
                    -1
                } else {
                    1
                });
            self.width = cells.len();
        }
        self.sums.resize(SUMS_MAX, Sum::default());
        for (sum, cell) in self.sums.iter_mut().zip(summed(table, cells)) {
            for (mark, number) in numbers_of(cell).into_iter().enumerate() {
                sum.all[mark] += number.unwrap_or(0.0);
                sum.since_total[mark] += number.unwrap_or(0.0);
            }
        }
        Ok(None)
    }

    /// Notes a ruler or a count that is skipped, which is doubtful if rows stand above and below
    /// it.
    pub(crate) fn add_skipped(&mut self, line: u64) {
        self.skipped = self.skipped.or((self.width > 0).then_some(line));
    }

    pub(crate) fn title_warning(&self, file: &str) -> Option<Question> {
        let text = format!(
            "{file}: line {} is skipped as a title, but fits the columns and may be data",
            self.doubtful_title?
        );
        Some(Question::new(text, [("header-line", 0)]))
    }

    pub(crate) fn upper_header_warning(&self, file: &str) -> Option<Question> {
        let text = format!(
            "{file}: line {} is skipped as a title, but may be the upper row of the header, whose names repeat; \
             if so, join both rows in the file",
            self.upper_header?
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }

    /// Says so if a line is skipped that may be a row.
    pub(crate) fn warning(&self, file: &str) -> Option<Question> {
        let text = format!(
            "{file}: line {} is skipped as a total, a note or a ruler, but may be data; --all-rows loads such lines",
            self.doubtful?
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }

    /// A firm may be called Total, so the word alone does not decide.
    fn is_total(&self, table: &Table, row: &Candidate<'_>) -> Result<bool, String> {
        let Some(label) = row.cells.iter().position(|cell| !cell.is_empty()) else {
            return Ok(false);
        };
        let Some(wording) = words::total_label(&row.cells[label]) else {
            return Ok(false);
        };
        if row.cells[label + 1..]
            .iter()
            .any(|cell| !matches!(Kind::of(cell), Kind::Empty | Kind::Number))
        {
            return Ok(false);
        }
        let mut equal = 0;
        let mut unequal = 0;
        let mut larger = 0;
        let mut is_telling = false;
        for (sum, cell) in self
            .sums
            .iter()
            .zip(summed(table, row.cells))
            .filter(|(_, cell)| Kind::of(cell) == Kind::Number)
        {
            let pairs = || {
                numbers_of(cell)
                    .into_iter()
                    .enumerate()
                    .filter_map(|(mark, number)| Some((mark, number?)))
            };
            // The parts may be rounded.
            let is_near =
                |number: f64, sum: f64| number != 0.0 && (number - sum).abs() <= 0.001 * sum.abs();
            if pairs().any(|(mark, number)| {
                is_near(number, sum.all[mark]) || is_near(number, sum.since_total[mark])
            }) {
                equal += 1;
                is_telling |= cell
                    .replace(|letter: char| !letter.is_ascii_digit(), "")
                    .trim_matches('0')
                    .len()
                    >= TELLING_DIGITS;
            } else {
                unequal += 1;
                larger += usize::from(
                    pairs().any(|(mark, number)| number.abs() > 0.9 * sum.all[mark].abs()),
                );
            }
        }
        let is_misplaced = table.kinds.get(label).is_some_and(|kind| kind.is_value());
        if wording == TotalLabel::AmongOtherWords {
            return Ok(
                equal > 0 && (is_misplaced || (is_telling && unequal == 0 && self.density > 1))
            );
        }
        // One small sum in the middle of a table may be an accident.
        if equal == 1
            && !is_telling
            && !is_misplaced
            && row.cells[label].eq_ignore_ascii_case("total")
            && row.is_before_data(table)
        {
            return Ok(false);
        }
        let is_last = row.is_before_gap;
        match (equal > 0 && (self.density > 1 || is_last)) || (is_misplaced && unequal > 0) {
            false if is_last && larger > 0 => Err(
                "it looks like totals, but is not the sum of the rows above; --all-rows loads it"
                    .to_owned(),
            ),
            is_total => Ok(is_total),
        }
    }

    fn is_note(&self, table: &Table, row: &Candidate<'_>, last: usize) -> bool {
        let cells = row.cells;
        let first = cells
            .iter()
            .position(|cell| !cell.is_empty())
            .unwrap_or(last);
        let text = cells[first].as_ref();
        let is_short = cells.len() < table.columns.len();
        if table.columns.len() < 2
            || (first < last && !is_short && !self.is_after_gap && !text.starts_with("# "))
        {
            return false;
        }
        let is_misplaced = table.kinds.get(first).is_some_and(|kind| kind.is_value())
            && Kind::of(text) == Kind::Text;
        let is_labelled = is_labelled(text);
        let is_marked = is_marked(text);
        let words = count_words(text);
        if first < last {
            // The punctuation of a note may have split it.
            return is_marked
                && (is_misplaced
                    || (cells.len() != table.columns.len() && (is_labelled || words > 2)));
        }
        let is_sentence = words > 4 || (words > 2 && (text.ends_with('.') || text.contains(':')));
        let is_likely = is_marked
            || (is_misplaced && text.contains(' '))
            || (self.is_after_gap && self.density > 0 && (is_misplaced || is_sentence));
        // Between two rows, it takes a label, or a mark in a line without the delimiters of a row.
        is_likely
            && (self.is_after_gap
                || is_labelled
                || (is_marked && is_short)
                || !row.is_before_data(table))
    }

    /// Whether a row is all names, and has them where this table has values, or has another width.
    fn names_columns(&self, table: &Table, cells: &[Cow<'_, str>]) -> bool {
        let filled = || {
            cells
                .iter()
                .enumerate()
                .filter(|(_, cell)| !cell.is_empty())
        };
        let is_misplaced = |(column, cell): (usize, &Cow<'_, str>)| {
            table.kinds.get(column).is_none_or(|kind| kind.is_value())
                && !cell.starts_with(|first: char| first.is_ascii_digit())
        };
        let is_of_other_width = cells.len() != self.width && cells.len() != table.columns.len();
        filled().count() > 1
            && filled().all(|(_, cell)| Kind::of(cell) == Kind::Text)
            && (is_of_other_width || filled().any(is_misplaced))
    }
}
