//! Finds the row of a table that names its columns, or that it has none.

use super::sample::{Row, first_block, most_frequent};
use super::votes::{Verdict, Votes, repeats};
use super::{Question, shown, words};

/// How far below a full row the names may stand, if that row is a title or names groups of columns.
const LOOKAHEAD_ROWS: usize = 8;
/// As many digits as `03/25/24` has.
const TIME_DIGITS_MIN: usize = 6;

/// Where a table begins.
pub(crate) struct Start {
    /// Among the rows of the sample.
    pub(crate) position: usize,
    pub(crate) is_header: bool,
    /// Whether that is likely, but not certain.
    pub(crate) is_assumed: bool,
    pub(crate) question: Option<Question>,
}

/// `rows` is not empty. `known` has the fields of the index.
pub(crate) fn find(rows: &[Row<'_>], known: &[String]) -> Start {
    let count_known = |row: &Row<'_>| {
        row.cells
            .iter()
            .filter(|cell| known.iter().any(|name| name == *cell))
            .count()
    };
    let is_known = |row: &Row<'_>| 2 * count_known(row) > row.filled();
    let first = first_full_row(rows);
    let named = rows
        .iter()
        .take(first + 1)
        .position(|row| is_known(row) && row.filled() > 1);
    if let Some(position) = named
        .or(is_known(&rows[first]).then_some(first))
        .filter(|at| !Votes::of(&rows[*at..]).is_data())
    {
        return Start {
            position,
            is_header: true,
            is_assumed: false,
            question: None,
        };
    }
    let full = below_titles(rows, first);
    let verdict_at = |position: usize| Votes::of(&rows[position..]).verdict();
    let has_no_header = matches!(verdict_at(full), Verdict::Data | Verdict::LikelyData);
    let mut position = full;
    // Rows that fill fewer columns belong to the table too, unless names stand between them and it.
    while position > 0
        && rows[position - 1].touches(&rows[position])
        && !Votes::of(&rows[position..]).is_header()
    {
        let above = &rows[position - 1];
        let votes = Votes::of(&rows[position - 1..]);
        let is_remark = above.text.starts_with('#') || above.cell(0).ends_with(':');
        if is_remark
            || (above.filled() < 2 && !votes.is_data() && !(has_no_header && votes.names == 0))
        {
            break;
        }
        position -= 1;
    }
    let row = &rows[position];
    let votes = Votes::of(&rows[position..]);
    let has_numbered_fields =
        !known.is_empty() && known.iter().all(|name| name.starts_with("column_"));
    let verdict = match votes.verdict() {
        _ if has_numbered_fields && !votes.is_header() => Verdict::Data,
        // One cell does not name several columns.
        _ if position < full && row.filled() < 2 && !votes.is_data() => Verdict::LikelyData,
        Verdict::LikelyHeader
            if 2 * count_known(row) >= row.filled() || has_only_usual_names(row) =>
        {
            Verdict::Header
        }
        Verdict::LikelyHeader if names_times(row, first_block(&rows[position + 1..])) => {
            Verdict::Header
        }
        _ if recurs_as_header(row, &rows[position + 1..]) => Verdict::Header,
        verdict => verdict,
    };
    let is_header = !matches!(verdict, Verdict::Data | Verdict::LikelyData);
    let choices = |lines: [u64; 2]| lines.map(|line| ("header-line", line.to_string()));
    let question = if let Some(upper) = table_among(&rows[..position]) {
        let text = format!(
            "it has several tables, which begin in lines {} and {}",
            upper.line, row.line
        );
        Some(Question::new(text, choices([upper.line, row.line])))
    } else if verdict == Verdict::LikelyData
        && let Some(lower) = names_after_gap(&rows[position..])
    {
        let text = format!(
            "{} in line {} may name the columns, or be data",
            shown(lower.text),
            lower.line
        );
        Some(Question::new(text, choices([lower.line, 0])))
    } else if position < full && is_header && !votes.is_header() && !rows[full].has_values() {
        let text = format!(
            "{} in line {} may name the columns, or be a title",
            shown(row.text),
            row.line
        );
        Some(Question::new(text, choices([row.line, rows[full].line])))
    } else {
        let text = format!(
            "{} in line {} may name the columns, or be data",
            shown(row.text),
            row.line
        );
        (verdict == Verdict::Open).then(|| Question::new(text, choices([row.line, 0])))
    };
    Start {
        position,
        is_header,
        is_assumed: matches!(verdict, Verdict::LikelyHeader | Verdict::LikelyData)
            && question.is_none(),
        question,
    }
}

/// Whether a row is like `name,city`. With a space, a cell may be a value such as `Kansas City`.
fn has_only_usual_names(row: &Row<'_>) -> bool {
    row.filled() > 1
        && row
            .cells
            .iter()
            .all(|cell| cell.is_empty() || (words::is_usual_name(cell) && !cell.contains(' ')))
}

/// Whether a row of words comes again whole, and begins another file there or has only usual names.
fn recurs_as_header(row: &Row<'_>, below: &[Row<'_>]) -> bool {
    let mut copies = below
        .iter()
        .filter(|other| other.cells.len() == row.cells.len() && repeats(row, other));
    row.filled() > 1
        && !row.has_values()
        && copies.any(|copy| copy.text.starts_with('\u{feff}') || has_only_usual_names(row))
}

/// Whether a word such as `at` stands above cells full of digits. Another word, such as `never`,
/// may be a value.
fn names_times(row: &Row<'_>, below: &[Row<'_>]) -> bool {
    let is_above_digits = |column: usize| {
        let mut cells = below
            .iter()
            .map(|other| other.cell(column))
            .filter(|cell| !cell.is_empty())
            .peekable();
        cells.peek().is_some()
            && cells.all(|cell| cell.bytes().filter(u8::is_ascii_digit).count() >= TIME_DIGITS_MIN)
    };
    !row.has_values()
        && (0..row.cells.len())
            .any(|column| words::is_name_of_time(row.cell(column)) && is_above_digits(column))
}

/// Returns the row after the first blank line, if it has several usual names.
fn names_after_gap<'a, 'b>(rows: &'a [Row<'b>]) -> Option<&'a Row<'b>> {
    let row = rows
        .windows(2)
        .find(|pair| !pair[0].touches(&pair[1]))
        .map(|pair| &pair[1])?;
    (!row.has_values()
        && row
            .cells
            .iter()
            .filter(|cell| words::is_usual_name(cell))
            .count()
            > 1)
    .then_some(row)
}

/// Counts the lines with `#` that stand above a table. The sign may also begin a value, as in
/// `#ff0000`.
fn count_comments(rows: &[Row<'_>]) -> usize {
    let count =
        |is_comment: fn(&Row<'_>) -> bool| rows.iter().take_while(|row| is_comment(row)).count();
    let mut comments = count(|row| row.text.starts_with('#'));
    let values = rows[comments..]
        .iter()
        .filter(|row| row.text.starts_with('#') && !row.is_comment())
        .count();
    if 2 * values >= rows.len() - comments {
        comments = count(|row| row.is_comment());
    }
    let Some(width) = rows.get(comments).map(|row| row.cells.len()) else {
        return 0;
    };
    let is_row = |at: usize| {
        let row = &rows[at];
        row.cells.len() == width
            && 2 * row.filled() > width
            && row.touches(&rows[at + 1])
            && !Votes::of(&rows[at + 1..]).is_header()
            && ((width > 1 && !row.is_comment()) || Votes::of(&rows[at..]).is_data())
    };
    comments - (0..comments).rev().take_while(|at| is_row(*at)).count()
}

/// A spreadsheet pads a title with delimiters, so a table begins with a row that fills most
/// columns.
fn first_full_row(rows: &[Row<'_>]) -> usize {
    let comments = count_comments(rows);
    let (above, rest) = rows.split_at(comments);
    if let Some(last) = above
        .last()
        .filter(|last| last.cells.len() >= rest[0].cells.len().max(2) && !last.text.contains(", "))
        && !Votes::of(rest).is_header()
        && 2 * last.filled() > rest[0].filled()
    {
        return comments - 1;
    }
    let (_, width) = most_frequent(
        rest.iter()
            .filter(|row| !row.is_comment())
            .map(|row| row.cells.len()),
    )
    .unwrap_or_default();
    let used = (0..width)
        .filter(|column| rest.iter().any(|row| !row.cell(*column).is_empty()))
        .count();
    // Pandas and R leave the first column without a name.
    let filled = |row: &Row<'_>| {
        row.filled() + usize::from(row.cell(0).is_empty() && row.filled() + 1 == used)
    };
    comments
        + rest
            .iter()
            .position(|row| row.cells.len() + 1 >= width && 3 * filled(row) >= 2 * used)
            .unwrap_or(0)
}

/// Returns the position of a row soon after `first` that names the columns better, or else `first`.
fn below_titles(rows: &[Row<'_>], first: usize) -> usize {
    let upper = &rows[first];
    let upper_votes = Votes::of(&rows[first..]);
    let is_better = |position: &usize| {
        let row = &rows[*position];
        let is_fuller = rows[first..*position]
            .iter()
            .all(|above| above.filled() < row.filled());
        let is_apart = !rows[position - 1].touches(row)
            && rows.get(position + 1).is_some_and(|next| row.touches(next));
        let could_be = !row.has_values()
            && (is_fuller
                || (is_apart && !upper_votes.is_header() && row.filled() >= upper.filled()));
        could_be && {
            let votes = Votes::of(&rows[*position..]);
            votes.is_header()
                && (votes.names > 1
                    || is_apart
                    || upper.has_values()
                    || !upper_votes.is_header()
                    || upper.filled() < 2)
        }
    };
    (first + 1..rows.len().min(first + LOOKAHEAD_ROWS))
        .find(is_better)
        .unwrap_or(first)
}

/// Returns the first row of a table among the rows above a header. Labels with a value each, as
/// above a bank statement, are no table.
fn table_among<'a, 'b>(rows: &'a [Row<'b>]) -> Option<&'a Row<'b>> {
    let is_row = |row: &Row<'_>| {
        row.filled() > 1 && !row.text.starts_with('#') && !row.cell(0).ends_with(':')
    };
    let is_table = |block: &&[Row<'_>]| {
        let votes = Votes::of(block);
        let is_alike = block.iter().all(|row| {
            (0..row.cells.len()).all(|column| row.kind(column) == block[0].kind(column))
        });
        block.len() > 1
            && ((votes.is_header() && !block[0].has_values())
                || (is_alike && (block.len() > 2 || (votes.is_data() && block[0].filled() > 2)))
                || block.len() > LOOKAHEAD_ROWS)
    };
    rows.chunk_by(|row, next| is_row(row) && is_row(next) && row.touches(next))
        .find(is_table)
        .map(|block| &block[0])
}
