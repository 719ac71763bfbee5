//! Finds the row of a table that names its columns, or that it has none.

use super::sample::{Kind, Row, column_kinds, first_block, most_frequent};
use super::{Question, shown};

/// How far below a full row the names may stand, if that row is a title or names groups of columns.
const LOOKAHEAD_ROWS: usize = 8;

/// A longer first line of a file with one column may be a line like the others.
const NAME_WORDS_MAX: usize = 4;

/// From this many rows on, the order of a column is no accident.
const SORTED_ROWS_MIN: usize = 10;

/// Where a table begins.
pub(crate) struct Start {
    /// Among the rows of the sample.
    pub(crate) position: usize,
    pub(crate) is_header: bool,
    /// Whether it is the header only because nothing speaks against that.
    pub(crate) is_assumed: bool,
    pub(crate) question: Option<Question>,
}

/// What the cells of a row suggest, compared with the columns below them.
#[derive(Default)]
struct Votes {
    names: usize,
    data: usize,
    /// Cells that would be odd names, but prove nothing.
    hints: usize,
}

impl Votes {
    fn of(rows: &[Row<'_>]) -> Votes {
        let mut votes = Votes::default();
        let Some((row, below)) = rows.split_first().map(|(row, below)| (row, first_block(below))) else { return votes };
        let is_year = |cell: &str| cell.parse().is_ok_and(|year: u16| (1800..2200).contains(&year));
        let mut years = 0;
        for (column, usual) in column_kinds(row.cells.len(), below).into_iter().enumerate() {
            let (cell, kind) = (row.cell(column), row.kind(column));
            let recurs = || below.iter().any(|other| other.cell(column) == cell && other.cells != row.cells);
            match (kind, usual) {
                (Kind::Empty, _) => {}
                _ if is_year(cell) && 2 * below.iter().filter(|other| is_year(other.cell(column))).count() <= below.len() => years += 1,
                (Kind::Text, _) if row.cells.len() == 1 && !usual.is_value() && cell.split(' ').count() > NAME_WORDS_MAX => {
                    votes.hints += 1
                }
                (Kind::Text, Kind::Text | Kind::Empty) => {
                    votes.hints += usize::from(recurs() || is_like_column(cell, column, below) || begins_order(cell, column, below))
                }
                (_, Kind::Text) => votes.hints += 1,
                (_, Kind::Empty) if !below.is_empty() => votes.hints += 1,
                _ if kind == usual || usual == Kind::Empty => votes.data += 1,
                (Kind::Text, _) if recurs() || is_numeral(cell) => votes.hints += 1,
                _ => votes.names += 1,
            }
        }
        if years > 1 && votes.data == 0 {
            votes.names += years;
        } else {
            votes.hints += years;
        }
        // Columns may be numbered.
        if votes.data > 2 && counts_up(row) && !below.first().is_some_and(counts_up) {
            (votes.hints, votes.data) = (votes.data, 0);
        }
        votes
    }

    fn is_header(&self) -> bool {
        self.names > 0 && self.data == 0
    }

    fn is_data(&self) -> bool {
        self.data > 0 && self.names == 0
    }
}

/// Whether a cell is a number with a letter, such as `12a`.
fn is_numeral(cell: &str) -> bool {
    cell.starts_with(|first: char| first.is_ascii_digit()) && cell.chars().filter(|letter| letter.is_alphabetic()).count() < 2
}

/// Whether a cell has digits, at the places where most of its column has them, as `A-17` above `B-52`.
fn is_like_column(cell: &str, column: usize, below: &[Row<'_>]) -> bool {
    let digits = |cell: &str| cell.bytes().map(|byte| byte.is_ascii_digit()).collect::<Vec<_>>();
    let own = digits(cell);
    own.contains(&true) && 2 * below.iter().filter(|row| digits(row.cell(column)) == own).count() > below.len()
}

/// Whether a column is nearly sorted and a cell would be its first, as `Aachen` above `Aalen`.
fn begins_order(cell: &str, column: usize, below: &[Row<'_>]) -> bool {
    let precedes = |one: &str, other: &str| one.to_lowercase() < other.to_lowercase();
    let ascents = || below.windows(2).filter(|pair| precedes(pair[0].cell(column), pair[1].cell(column))).count();
    below.len() >= SORTED_ROWS_MIN
        && cell.chars().next() == below[0].cell(column).chars().next()
        && precedes(cell, below[0].cell(column))
        && 5 * ascents() >= 4 * below.len()
}

fn counts_up(row: &Row<'_>) -> bool {
    let numbers = (0..row.cells.len()).filter(|column| row.kind(*column).is_value()).map(|column| row.cell(column).parse::<u32>().ok());
    let numbers: Option<Vec<u32>> = numbers.collect();
    numbers.is_some_and(|numbers| numbers.len() > 2 && numbers.windows(2).all(|pair| pair[0].checked_add(1) == Some(pair[1])))
}

/// `rows` is not empty. `known` has the fields of the index.
pub(crate) fn find(rows: &[Row<'_>], known: &[String]) -> Start {
    let is_known = |row: &Row<'_>| 2 * row.cells.iter().filter(|cell| known.iter().any(|name| name == *cell)).count() > row.filled();
    let first = first_full_row(rows);
    let named = rows.iter().take(first + 1).position(|row| is_known(row) && row.filled() > 1);
    if let Some(position) = named.or(is_known(&rows[first]).then_some(first)).filter(|at| !Votes::of(&rows[*at..]).is_data()) {
        return Start { position, is_header: true, is_assumed: false, question: None };
    }
    let full = below_titles(rows, first);
    let mut position = full;
    // Rows that fill fewer columns belong to the table too, unless names stand between them and it.
    while position > 0 && rows[position - 1].touches(&rows[position]) && !Votes::of(&rows[position..]).is_header() {
        let above = &rows[position - 1];
        let is_remark = above.text.starts_with('#') || above.cell(0).ends_with(':');
        if is_remark || (above.filled() < 2 && !Votes::of(&rows[position - 1..]).is_data()) {
            break;
        }
        position -= 1;
    }
    let (row, votes) = (&rows[position], Votes::of(&rows[position..]));
    let has_numbered_fields = !known.is_empty() && known.iter().all(|name| name.starts_with("column_"));
    let is_header = !votes.is_data() && (votes.is_header() || !has_numbered_fields);
    let choices = |lines: [u64; 2]| lines.map(|line| ("header-line", line.to_string()));
    let question = if let Some(upper) = table_among(&rows[..position]) {
        let text = format!("it has several tables, which begin in lines {} and {}", upper.line, row.line);
        Some(Question::new(text, choices([upper.line, row.line])))
    } else if position < full && is_header && !votes.is_header() && !rows[full].has_values() {
        let text = format!("{} in line {} may name the columns, or be a title", shown(row.text), row.line);
        Some(Question::new(text, choices([row.line, rows[full].line])))
    } else {
        let text = format!("{} in line {} may name the columns, or be data", shown(row.text), row.line);
        (is_header && !votes.is_header() && votes.data + votes.hints > 0).then(|| Question::new(text, choices([row.line, 0])))
    };
    Start { position, is_header, is_assumed: is_header && !votes.is_header() && question.is_none(), question }
}

/// A spreadsheet pads a title with delimiters, so a table begins with a row that fills most columns.
fn first_full_row(rows: &[Row<'_>]) -> usize {
    let comments = rows.iter().take_while(|row| row.text.starts_with('#')).count();
    let comments =
        if 2 * rows[comments..].iter().filter(|row| row.text.starts_with('#')).count() < rows.len() - comments { comments } else { 0 };
    let (above, rest) = rows.split_at(comments);
    if let Some(last) = above.last().filter(|last| last.cells.len() >= rest[0].cells.len().max(2) && !last.text.contains(", "))
        && !Votes::of(rest).is_header()
        && 2 * last.filled() > rest[0].filled()
    {
        return comments - 1;
    }
    let (_, width) = most_frequent(rest.iter().map(|row| row.cells.len())).unwrap_or_default();
    let used = (0..width).filter(|column| rest.iter().any(|row| !row.cell(*column).is_empty())).count();
    // Pandas and R leave the first column without a name.
    let filled = |row: &Row<'_>| row.filled() + usize::from(row.cell(0).is_empty() && row.filled() + 1 == used);
    comments + rest.iter().position(|row| row.cells.len() + 1 >= width && 3 * filled(row) >= 2 * used).unwrap_or(0)
}

/// Returns the position of a row soon after `first` that names the columns better, or else `first`.
fn below_titles(rows: &[Row<'_>], first: usize) -> usize {
    let (upper, upper_votes) = (&rows[first], Votes::of(&rows[first..]));
    let is_better = |position: &usize| {
        let row = &rows[*position];
        let is_fuller = rows[first..*position].iter().all(|above| above.filled() < row.filled());
        let is_apart = !rows[position - 1].touches(row) && rows.get(position + 1).is_some_and(|next| row.touches(next));
        let could_be = !row.has_values() && (is_fuller || (is_apart && !upper_votes.is_header() && row.filled() >= upper.filled()));
        could_be && {
            let votes = Votes::of(&rows[*position..]);
            votes.is_header() && (votes.names > 1 || is_apart || upper.has_values() || !upper_votes.is_header() || upper.filled() < 2)
        }
    };
    (first + 1..rows.len().min(first + LOOKAHEAD_ROWS)).find(is_better).unwrap_or(first)
}

/// Returns the first row of a table among the rows above a header. Labels with a value each, as above a bank statement, are no table.
fn table_among<'a, 'b>(rows: &'a [Row<'b>]) -> Option<&'a Row<'b>> {
    let is_row = |row: &Row<'_>| row.filled() > 1 && !row.text.starts_with('#') && !row.cell(0).ends_with(':');
    let is_table = |block: &&[Row<'_>]| {
        let votes = Votes::of(block);
        let is_alike = block.iter().all(|row| (0..row.cells.len()).all(|column| row.kind(column) == block[0].kind(column)));
        block.len() > 1
            && ((votes.is_header() && !block[0].has_values())
                || (is_alike && (block.len() > 2 || (votes.is_data() && block[0].filled() > 2)))
                || block.len() > LOOKAHEAD_ROWS)
    };
    rows.chunk_by(|row, next| is_row(row) && is_row(next) && row.touches(next)).find(is_table).map(|block| &block[0])
}

/// Whether a row has text above columns of values, and nothing else.
pub(crate) fn is_units(row: &Row<'_>, data: &[Row<'_>]) -> bool {
    let kinds = column_kinds(row.cells.len(), first_block(data));
    let is_unit = |column: usize| kinds[column].is_value() && row.kind(column) == Kind::Text && !is_numeral(row.cell(column));
    row.cells.len() > 1 && (0..row.cells.len()).all(|column| row.cell(column).is_empty() || is_unit(column))
}
