//! What the cells of a row suggest, compared with the columns below them: that they are names, or
//! data.

use super::likeness::{begins_order, blends_in, is_like_column, is_sentence};
use super::sample::{Kind, Row, column_kinds, first_block};
use super::words;

/// How many cells of a row there are of each sort.
#[derive(Default)]
pub(crate) struct Votes {
    /// Text above values.
    pub(crate) names: usize,
    /// Values above their like.
    data: usize,
    /// Cells that resemble their column, or would be odd names.
    hints: usize,
    /// Words that columns are often called.
    usual_names: usize,
    /// Numbers that may be names, such as a year.
    doubts: usize,
    /// Text that begins with a capital where its column does not, or the reverse; and words above
    /// single letters.
    other_cases: usize,
    /// Cells that would fit into their columns although they may be names: text above text, and
    /// years above numbers.
    fitting: usize,
    /// Text that is written like other cells of its column.
    blending: usize,
    /// Years above their like.
    like_years: usize,
    filled: usize,
}

/// What a first row is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Header,
    LikelyHeader,
    Open,
    LikelyData,
    Data,
}

impl Votes {
    /// Counts the first of `rows`.
    pub(crate) fn of(rows: &[Row<'_>]) -> Votes {
        let Some((row, below)) = rows
            .split_first()
            .map(|(row, below)| (row, first_block(below)))
        else {
            return Votes::default();
        };
        let is_year = |cell: &str| {
            cell.parse()
                .is_ok_and(|year: u16| (1800..2200).contains(&year))
        };
        let mut votes = Votes {
            filled: row.filled(),
            ..Votes::default()
        };
        let mut years = 0;
        let mut other_values = 0;
        let mut gaps = 0;
        for (column, usual) in column_kinds(row.cells.len(), below).into_iter().enumerate() {
            let cell = row.cell(column);
            let kind = row.kind(column);
            let recurs = || {
                below
                    .iter()
                    .any(|other| other.cell(column) == cell && !repeats(row, other))
            };
            votes.usual_names +=
                usize::from(words::is_usual_name(cell) && kind == Kind::Text && !recurs());
            match (kind, usual) {
                // Pandas and R leave the first column without a name, and Pandas numbers the rows
                // from 0.
                (Kind::Empty, _)
                    if column == 0
                        && cell.is_empty()
                        && below.first().is_some_and(|next| next.cell(0) == "0") =>
                {
                    votes.usual_names += votes.filled + 1
                }
                (Kind::Empty, _) => {
                    gaps += usize::from(usual.is_value() && (column > 0 || !cell.is_empty()))
                }
                _ if is_year(cell) && !is_most(below, |other| is_year(other.cell(column))) => {
                    years += 1
                }
                (Kind::Text, _)
                    if row.cells.len() == 1 && !usual.is_value() && is_sentence(cell) =>
                {
                    votes.hints += 1
                }
                (Kind::Text, Kind::Text | Kind::Empty) => {
                    votes.fitting += 1;
                    votes.blending += usize::from(
                        blends_in(cell, column, below) && !ends_like_neighbour(row, column),
                    );
                    let is_capital = |cell: &str| cell.starts_with(char::is_uppercase);
                    votes.other_cases += usize::from(is_most(below, |other| {
                        is_capital(other.cell(column)) != is_capital(cell)
                    }));
                    let has_codes = || {
                        below.len() > 1 && below.iter().all(|other| other.cell(column).len() == 1)
                    };
                    votes.other_cases += usize::from(cell.len() > 3 && has_codes());
                    let is_odd = is_twin(row, column)
                        && (row.cells.len() == 2
                            || below.iter().any(|other| is_twin(other, column)));
                    let is_alike = || {
                        recurs()
                            || is_like_column(cell, column, below)
                            || begins_order(cell, column, below)
                    };
                    votes.hints += usize::from(
                        is_odd || (is_sentence(cell) && cell.ends_with('.')) || is_alike(),
                    );
                }
                (_, Kind::Text) => votes.hints += 1,
                (_, Kind::Empty) if !below.is_empty() => votes.hints += 1,
                _ if kind == usual || usual == Kind::Empty => {
                    votes.data += 1;
                    votes.like_years += usize::from(is_year(cell));
                }
                (Kind::Text, _)
                    if is_numeral(cell) || is_limit(cell) || words::is_placeholder(cell) =>
                {
                    votes.hints += 1
                }
                // The first name recurs in the headers of further tables.
                (Kind::Text, _) if recurs() && (column > 0 || votes.filled < 3) => votes.hints += 1,
                (Kind::Text, _) => votes.names += 1,
                _ => other_values += 1,
            }
        }
        // The numbers below `Product,2022,2023` may look like years too.
        let is_run = |row: &Row<'_>| counts_up(row, 2);
        if votes.usual_names > 0
            && votes.like_years == votes.data
            && is_run(row)
            && !below.iter().any(is_run)
        {
            years += std::mem::take(&mut votes.data);
        }
        votes.fitting += years;
        // Years and days may name columns of numbers.
        match votes.data {
            0 if years > 1 => votes.names += years + other_values,
            0 => (votes.names, votes.doubts) = (votes.names + other_values, years),
            _ => votes.doubts = years + other_values,
        }
        votes.hints += if votes.names == 0 { gaps } else { 0 };
        // Columns may be numbered.
        if votes.data > 2
            && counts_up(row, 3)
            && !below.first().is_some_and(|next| counts_up(next, 3))
        {
            (votes.doubts, votes.data) = (votes.data, 0);
        }
        votes
    }

    pub(crate) fn is_header(&self) -> bool {
        self.names > 0 && self.data == 0
    }

    /// Whether more than its place says that the row is a header.
    pub(crate) fn has_names(&self) -> bool {
        self.data == 0 && self.names + self.usual_names > 1
    }

    pub(crate) fn is_data(&self) -> bool {
        self.data > 0 && self.names == 0
    }

    pub(crate) fn verdict(&self) -> Verdict {
        match self {
            // One word above numbers may be a remark in a row like the others.
            Votes {
                names: 1,
                data: 0,
                usual_names: 0,
                other_cases: 0,
                filled: 2..,
                ..
            } => Verdict::LikelyHeader,
            Votes {
                names: 1,
                data: 0,
                usual_names: 0,
                hints: 1..,
                ..
            } => Verdict::LikelyHeader,
            // So may a few, as in `Ann,none yet,not paid`.
            Votes {
                names: 1..=4,
                data: 0,
                usual_names: 0,
                other_cases: 0,
                fitting: 1..,
                ..
            } => Verdict::LikelyHeader,
            _ if self.is_header() => Verdict::Header,
            _ if self.is_data()
                && self.like_years == self.data
                && (self.data > 1 || self.usual_names > 0) =>
            {
                Verdict::LikelyData
            }
            _ if self.is_data() => Verdict::Data,
            // As in `Country,2023`.
            Votes {
                data: 0,
                doubts: 1,
                usual_names: 1..,
                hints: 0,
                ..
            } => Verdict::LikelyHeader,
            _ if self.data + self.doubts > 0 => Verdict::Open,
            _ if self.usual_names == 0 && self.blending > 1 && 2 * self.blending > self.filled => {
                Verdict::LikelyData
            }
            _ if self.hints == 0 || self.usual_names > self.hints => Verdict::LikelyHeader,
            _ if self.usual_names < 2
                && self.hints > 2 * self.usual_names
                && 4 * self.hints >= self.filled =>
            {
                Verdict::LikelyData
            }
            _ => Verdict::Open,
        }
    }
}

/// Whether something holds for more than half of the rows.
fn is_most(rows: &[Row<'_>], holds: impl Fn(&Row<'_>) -> bool) -> bool {
    2 * rows.iter().filter(|row| holds(row)).count() > rows.len()
}

/// Whether another row is this one again, as a header is on each page. Joined files keep their byte
/// order marks.
pub(crate) fn repeats(row: &Row<'_>, other: &Row<'_>) -> bool {
    row.cells
        .iter()
        .zip(&other.cells)
        .all(|(cell, other)| cell == other.trim_start_matches('\u{feff}'))
}

/// Whether a cell is the same as the one before it, which names are not.
fn is_twin(row: &Row<'_>, column: usize) -> bool {
    column > 0 && !row.cell(column).is_empty() && row.cell(column) == row.cell(column - 1)
}

/// Whether a cell has the last word of the one before it, as `Away Team` after `Home Team`.
fn ends_like_neighbour(row: &Row<'_>, column: usize) -> bool {
    let last_word = |column: usize| {
        row.cell(column)
            .rsplit_once(' ')
            .map(|(_, word)| word)
            .filter(|word| word.len() > 2)
    };
    column > 0 && last_word(column).is_some() && last_word(column) == last_word(column - 1)
}

/// Whether a cell is a number with a letter, such as `12a`.
fn is_numeral(cell: &str) -> bool {
    cell.starts_with(|first: char| first.is_ascii_digit())
        && cell.chars().filter(|letter| letter.is_alphabetic()).count() < 2
}

/// Whether a cell is a measurement beyond the range of its instrument, such as `<0.5`.
fn is_limit(cell: &str) -> bool {
    cell.strip_prefix(['<', '>'])
        .is_some_and(|rest| rest.contains(['.', ',']) && Kind::of(rest.trim()) == Kind::Number)
}

fn counts_up(row: &Row<'_>, count_min: usize) -> bool {
    let numbers = (0..row.cells.len())
        .filter(|column| row.kind(*column).is_value())
        .map(|column| row.cell(column).parse::<u32>().ok());
    let numbers: Option<Vec<u32>> = numbers.collect();
    numbers.is_some_and(|numbers| {
        numbers.len() >= count_min
            && numbers
                .windows(2)
                .all(|pair| pair[0].checked_add(1) == Some(pair[1]))
    })
}
