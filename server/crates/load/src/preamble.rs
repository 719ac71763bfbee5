//! Finds a table below so many lines of text that the file seems to have one column.

use super::delimiter::USUAL;
use super::sample::{Head, Row};
use super::votes::Votes;
use super::{Question, shown};

/// Fewer cells in a line may be punctuation.
const COLUMNS_MIN: usize = 3;

/// What stands below the text.
pub(crate) enum Below {
    /// A table with its header in this line. The text only describes it.
    Table(u64),
    /// The text may as well be the data.
    Doubt(Question),
}

pub(crate) fn find(head: Head<'_>) -> Option<Below> {
    USUAL.into_iter().find_map(|delimiter| {
        let rows = head.rows(delimiter, 0);
        let spaced = format!("{} ", char::from(delimiter));
        let is_split = |row: &Row<'_>| {
            row.filled() >= COLUMNS_MIN && row.text.matches(&spaced).count() + 1 < row.cells.len()
        };
        let is_in_table = |at: usize| {
            let is_beside =
                |upper: &[Row<'_>]| upper[0].touches(&upper[1]) && upper.iter().all(is_split);
            rows[at - 1..].windows(2).take(2).any(is_beside)
        };
        let start = (1..rows.len()).find(|at| {
            is_split(&rows[*at]) && is_in_table(*at) && Votes::of(&rows[*at..]).has_names()
        })?;
        let (above, table) = rows.split_at(start);
        let header = &table[0];
        let is_regular = table.len() > 1
            && table
                .iter()
                .all(|row| row.cells.len() == header.cells.len());
        let is_described =
            2 * above.iter().filter(|row| row.text.contains(": ")).count() > above.len();
        Some(
            if is_regular && is_described && !above[start - 1].touches(header) {
                Below::Table(header.line)
            } else {
                let text = format!(
                    "{} in line {} may name the columns of a table, or be one cell",
                    shown(header.text),
                    header.line
                );
                Below::Doubt(Question::new(
                    text,
                    [
                        ("header-line", header.line.to_string()),
                        ("delimiter", "none".to_owned()),
                    ],
                ))
            },
        )
    })
}
