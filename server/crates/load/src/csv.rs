//! Splits CSV into rows and cells. The crate `csv` reads an unclosed quote to the end of the file
//! without a word, and does not know a space before a quote; here the first costs one row, and the
//! second nothing.

use std::borrow::Cow;
use tandem_common::budget;

/// A quote that is not closed within this length counts as never closed.
const CELL_BYTES_MAX: usize = 8 << 20;
/// The delimiters of a file with one column, and of one whose columns are aligned with spaces. No
/// text has these characters.
pub(crate) const NO_DELIMITER: u8 = 0x1f;
pub(crate) const SPACES: u8 = 0x1e;

/// What stands at the beginning of a text. Lengths include the line end.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Split {
    Row(usize),
    /// A line with a quote that is not closed.
    Unclosed(usize),
    /// The row goes on in the next chunk.
    Incomplete,
}

/// Returns the length of the first line with its end; `None` if it may go on.
pub(crate) fn line_length(text: &str, is_last: bool) -> Option<usize> {
    match memchr::memchr2(b'\n', b'\r', text.as_bytes()).map(|at| (at, &text.as_bytes()[at..])) {
        Some((at, [b'\r', b'\n', ..])) => Some(at + 2),
        Some((_, b"\r")) | None => is_last.then_some(text.len()),
        Some((at, _)) => Some(at + 1),
    }
}

/// Counts the line ends of any system.
pub(crate) fn count_lines(text: &str) -> u64 {
    let bytes = text.as_bytes();
    memchr::memchr2_iter(b'\n', b'\r', bytes)
        .filter(|at| !bytes[*at..].starts_with(b"\r\n"))
        .count() as u64
}

/// Reads the first row of `text` into `cells`, trimmed. The delimiter is ASCII.
pub(crate) fn split<'a>(
    text: &'a str,
    delimiter: u8,
    is_last: bool,
    cells: &mut Vec<Cow<'a, str>>,
) -> Split {
    cells.clear();
    visit_cells(text, delimiter, is_last, |cell, _| cells.push(cell))
}

/// Returns the cells of a row that lose more than plain quotes, as `="007"` and `"a \"b\" c"` do:
/// each as it is written, after its column.
pub(crate) fn unwrapped(row: &str, delimiter: u8) -> Vec<(usize, &str)> {
    let mut found = Vec::new();
    let mut column = 0;
    if row.contains("=\"") || row.contains("\\\"") {
        let count_signs = |text: &str| text.matches(['=', '\\']).count();
        visit_cells(row, delimiter, true, |cell, written| {
            if count_signs(&cell) < count_signs(written) {
                found.push((column, written.trim()));
            }
            column += 1;
        });
    }
    found
}

/// Calls `visit` with each cell of the first row, as it is read and as it is written.
fn visit_cells<'a>(
    text: &'a str,
    delimiter: u8,
    is_last: bool,
    mut visit: impl FnMut(Cow<'a, str>, &'a str),
) -> Split {
    let mut rest = text;
    let is_aligned = delimiter == SPACES;
    let delimiter = if is_aligned { b' ' } else { delimiter };
    loop {
        budget::tick();
        rest = if is_aligned {
            rest.trim_start_matches(' ')
        } else {
            rest
        };
        let opened = after_blanks(rest, delimiter).strip_prefix('"');
        let (cell, after) = match opened.map(|inside| quoted(inside, delimiter, is_last)) {
            Some(Quoted::Cell(cell, after)) => (cell, after),
            Some(Quoted::Incomplete) => return Split::Incomplete,
            Some(Quoted::Unclosed) => {
                return line_length(text, is_last).map_or(Split::Incomplete, Split::Unclosed);
            }
            Some(Quoted::Literal) | None => {
                let (cell, after) = rest.split_at(
                    memchr::memchr3(delimiter, b'\n', b'\r', rest.as_bytes()).unwrap_or(rest.len()),
                );
                (Cow::Borrowed(trimmed(cell)), after)
            }
        };
        visit(cell, &rest[..rest.len() - after.len()]);
        match after.strip_prefix(char::from(delimiter)) {
            Some(next) => rest = next,
            None => {
                return line_length(after, is_last).map_or(Split::Incomplete, |end| {
                    Split::Row(text.len() - after.len() + end)
                });
            }
        }
    }
}

enum Quoted<'a> {
    /// The cell, and the text from its delimiter or line end on.
    Cell(Cow<'a, str>, &'a str),
    /// The quotes are part of the text, as in `"Big" Joe`.
    Literal,
    Unclosed,
    Incomplete,
}

fn quoted(inside: &str, delimiter: u8, is_last: bool) -> Quoted<'_> {
    let mut at = 0;
    let mut escapes = None;
    while let Some(quote) = inside[at..].find('"').map(|found| at + found) {
        budget::tick();
        let cell = &inside[..quote];
        let after = after_blanks(&inside[quote + 1..], delimiter);
        if escapes == Some("\\\"") && cell.ends_with('\\') && !cell.ends_with("\\\\") {
            // A cell that has one such escape does not end at another, whatever follows it.
            at = quote + 1;
        } else if inside[quote + 1..].starts_with('"') {
            (at, escapes) = (quote + 2, escapes.or(Some("\"\"")));
        } else if after.is_empty() && !is_last {
            return Quoted::Incomplete;
        } else if after
            .bytes()
            .next()
            .is_none_or(|next| [delimiter, b'\n', b'\r'].contains(&next))
        {
            if escapes.is_none() && !cell.contains('\r') {
                return Quoted::Cell(Cow::Borrowed(trimmed(cell)), after);
            }
            // A line break in a cell is the same whichever system has saved the file.
            let cell = cell
                .replace(escapes.unwrap_or("\"\""), "\"")
                .replace("\r\n", "\n")
                .replace('\r', "\n");
            return Quoted::Cell(Cow::Owned(trimmed(&cell).to_owned()), after);
        } else if cell.ends_with('\\') {
            (at, escapes) = (quote + 1, Some("\\\""));
        } else {
            return if cell.contains(['\n', '\r']) {
                Quoted::Unclosed
            } else {
                Quoted::Literal
            };
        }
    }
    if is_last || inside.len() > CELL_BYTES_MAX {
        Quoted::Unclosed
    } else {
        Quoted::Incomplete
    }
}

fn after_blanks(text: &str, delimiter: u8) -> &str {
    if delimiter == b' ' {
        text
    } else {
        text.trim_start_matches(' ')
    }
}

/// Also unwraps `="007"`, by which exports keep a spreadsheet from reading a number.
fn trimmed(cell: &str) -> &str {
    let cell = cell.trim_matches(|letter: char| letter.is_whitespace() || letter == '\0');
    cell.strip_prefix("=\"")
        .and_then(|inner| inner.strip_suffix('"'))
        .filter(|inner| !inner.contains('"'))
        .unwrap_or(cell)
}
