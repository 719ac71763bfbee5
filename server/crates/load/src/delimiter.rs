//! Finds what stands between the cells of a table.

use super::csv::{NO_DELIMITER, SPACES};
use super::numbers::{self, DecimalMark};
use super::sample::{Head, Kind, Row, most_frequent};
use super::{Question, shown};
use tandem_common::{Error, Result};

/// The last of equally good ones is chosen, so the comma, which also stands in numbers and in
/// prose, comes first.
pub(crate) const USUAL: [u8; 4] = [b',', b'|', b';', b'\t'];
/// These stand in values so often that they are only offered.
const UNUSUAL: [u8; 5] = [SPACES, b':', b'#', b'^', b'~'];
/// Those of them that no prose has.
const SIGNS: [u8; 3] = [b'#', b'^', b'~'];
/// How many titles may stand above a table that has spaces between its cells.
const TITLES_MAX: usize = 4;
const WORDS: [(&str, u8); 4] = [
    ("tab", b'\t'),
    ("\\t", b'\t'),
    ("spaces", SPACES),
    ("none", NO_DELIMITER),
];

/// Reads the value of the option.
pub(crate) fn parse(given: &str) -> Result<u8> {
    match (
        WORDS.iter().find(|(word, _)| *word == given),
        given.as_bytes(),
    ) {
        (Some(&(_, byte)), _) => Ok(byte),
        (None, &[byte]) if !b"\"\r\n".contains(&byte) => Ok(byte),
        _ => Err(Error::illegal_argument(
            "the delimiter must be one ASCII character, or one of the words tab, spaces and none",
        )),
    }
}

fn word_for(delimiter: u8) -> String {
    WORDS
        .iter()
        .find(|(_, byte)| *byte == delimiter)
        .map_or_else(
            || char::from(delimiter).to_string(),
            |(word, _)| (*word).to_owned(),
        )
}

pub(crate) fn describe(delimiter: u8) -> String {
    match delimiter {
        b',' => "commas".to_owned(),
        b';' => "semicolons".to_owned(),
        b'\t' => "tabs".to_owned(),
        SPACES => "spaces".to_owned(),
        NO_DELIMITER => "one column".to_owned(),
        other => format!("[{}] between cells", char::from(other)),
    }
}

/// Returns the likeliest delimiter, with a question unless it is certain.
pub(crate) fn detect(head: Head<'_>, skipped_lines: u64) -> (u8, Option<Question>) {
    let rows_of = |delimiter: u8| {
        let mut rows = head.rows(delimiter, skipped_lines);
        if rows.iter().any(|row| !row.text.starts_with('#')) {
            rows.retain(|row| {
                !row.text.starts_with('#')
                    || (row.cells.len() > 1 && !(row.is_comment() && row.text.contains(", ")))
            });
        }
        rows
    };
    let ask = |row: &Row<'_>, delimiter: u8| Some(one_or_several(row, [delimiter, NO_DELIMITER]));
    let scored = USUAL
        .into_iter()
        .filter_map(|delimiter| Some((score(&rows_of(delimiter))?, delimiter)));
    let best = scored
        .max_by_key(|(score, _)| *score)
        .map(|(_, delimiter)| delimiter);
    if let Some(header) = header_with_spaces(&rows_of(SPACES)) {
        let other = best.unwrap_or(NO_DELIMITER);
        return (other, Some(one_or_several(header, [SPACES, other])));
    }
    let first_row_with = |delimiter: u8| {
        let rows = rows_of(delimiter);
        let (count, width) = most_frequent(rows.iter().map(|row| row.cells.len()))?;
        // R writes no cell above the names of the rows, which it quotes or counts.
        let is_named =
            |row: &Row<'_>| row.text.starts_with('"') || (width > 2 && row.cell(0) == "1");
        let is_of_r = rows[0].cells.len() + 1 == width && rows.get(1).is_some_and(is_named);
        let count = count + usize::from(is_of_r);
        let is_regular = count > 1
            && width > 1
            && (rows[0].cells.len() == width || is_of_r)
            && 10 * count >= 9 * rows.len();
        let is_table = is_of_r || width > 2 || rows.iter().any(Row::has_values);
        rows.into_iter()
            .next()
            .filter(|first| is_regular && is_table && !Kind::of(first.text).is_value())
    };
    if let Some(sign) = SIGNS
        .into_iter()
        .find(|sign| first_row_with(*sign).is_some() && is_proven_by_quotes(&rows_of(*sign), *sign))
    {
        return (sign, None);
    }
    let Some(best) = best else {
        return (
            NO_DELIMITER,
            UNUSUAL
                .into_iter()
                .find_map(|delimiter| ask(&first_row_with(delimiter)?, delimiter)),
        );
    };
    // The cells may be lists, as in `1,a|b|c` below `id,tags`. Punctuation in the first line makes
    // it more likely a title.
    if rows_of(best)
        .first()
        .is_some_and(|first| first.cells.len() == 1)
    {
        for rival in USUAL {
            if let [first, below @ ..] = &rows_of(rival)[..]
                && let Some(second) = below.first()
                && first.cells.len() > 1
                && below.iter().all(|row| row.cells.len() == first.cells.len())
            {
                let choices = if first.text.contains(&format!("{} ", char::from(rival))) {
                    [best, rival]
                } else {
                    [rival, best]
                };
                return (choices[0], Some(one_or_several(second, choices)));
            }
        }
    }
    // A sign that no prose has may split the rows into more cells than the usual delimiter does.
    let width = most_frequent(rows_of(best).iter().map(|row| row.cells.len()))
        .map_or(0, |(_, width)| width);
    for sign in SIGNS {
        if let Some(first) =
            first_row_with(sign).filter(|first| first.filled() > width && first.has_values())
        {
            return (best, Some(one_or_several(&first, [sign, best])));
        }
    }
    let rows = rows_of(best);
    let Some((first, below)) = rows.split_first() else {
        return (best, None);
    };
    // No header tells which delimiter of `1,a|b|c` belongs to a cell. A tab hardly ever does.
    for rival in USUAL {
        if best != b'\t'
            && rival != best
            && stands_bare_in_most(&rows, rival)
            && is_table_around(&rows_of(rival), best)
        {
            return (best, Some(one_or_several(first, [best, rival])));
        }
    }
    if best != b',' {
        return (best, None);
    }
    // A single column may have commas in its numbers, or as punctuation.
    let is_number = |row: &Row<'_>| {
        DecimalMark::ALL
            .into_iter()
            .any(|mark| numbers::read(row.text, mark).is_some())
    };
    let is_prose = |row: &Row<'_>| {
        !row.text.starts_with('"')
            && row.text.matches(',').count() == row.text.matches(", ").count()
    };
    match below.iter().find(|row| row.cells.len() > 1) {
        Some(_) if first.cells.len() == 1 && below.iter().all(is_number) => (NO_DELIMITER, None),
        Some(row)
            if first.cells.len() == 1 && first.touches(&below[0]) && below.iter().all(is_prose) =>
        {
            (NO_DELIMITER, ask(row, best))
        }
        _ if rows.iter().all(is_number) => (best, ask(first, best)),
        _ => (best, None),
    }
}

/// Whether most rows have this sign in a cell where nothing explains it: not in quotes, a number or
/// a date, and not as punctuation.
fn stands_bare_in_most(rows: &[Row<'_>], sign: u8) -> bool {
    let is_bare = |around: &[u8]| {
        let is_in_number = sign == b',' && around[0].is_ascii_digit() && around[2].is_ascii_digit();
        around[1] == sign && around[2] != b' ' && !is_in_number
    };
    let has_it = |row: &&Row<'_>| {
        let cell = row
            .cells
            .iter()
            .find(|cell| cell.as_bytes().windows(3).any(is_bare) && Kind::of(cell) != Kind::Date);
        cell.is_some_and(|cell| {
            !row.text
                .contains(&format!("{}\"", cell.replace('"', "\"\"")))
        })
    };
    2 * rows.iter().filter(has_it).count() > rows.len()
}

/// Whether all rows are split alike, and each has a cell without the `other` delimiter.
fn is_table_around(rows: &[Row<'_>], other: u8) -> bool {
    let width = rows.first().map_or(0, |first| first.cells.len());
    width > 1
        && rows.iter().all(|row| {
            row.cells.len() == width
                && row
                    .cells
                    .iter()
                    .any(|cell| !cell.contains(char::from(other)))
        })
}

/// Whether most rows have quoted cells with this sign around them, and no row has a usual delimiter
/// outside of quotes.
fn is_proven_by_quotes(rows: &[Row<'_>], sign: u8) -> bool {
    let is_framed = |row: &Row<'_>| {
        let framed = format!("{0}{1}{0}", char::from(sign), row.text);
        let is_between_cells = |part: &[u8]| {
            part.is_empty()
                || (part.starts_with(&[sign])
                    && part.ends_with(&[sign])
                    && !part.iter().any(|byte| USUAL.contains(byte)))
        };
        framed
            .split('"')
            .step_by(2)
            .map(str::as_bytes)
            .all(is_between_cells)
    };
    2 * rows.iter().filter(|row| row.text.contains('"')).count() > rows.len()
        && rows.iter().all(is_framed)
}

fn one_or_several(row: &Row<'_>, delimiters: [u8; 2]) -> Question {
    let text = format!(
        "{} in line {} may be one cell or several",
        shown(row.text),
        row.line
    );
    Question::new(
        text,
        delimiters.map(|choice| ("delimiter", word_for(choice))),
    )
}

/// Returns a row of names without a usual delimiter, if spaces split it and most of the file into a
/// table with values. The commas of its numbers and dates would otherwise pass for delimiters.
fn header_with_spaces<'a, 'b>(rows: &'a [Row<'b>]) -> Option<&'a Row<'b>> {
    (0..rows.len().min(TITLES_MAX + 1)).find_map(|start| {
        let block = rows[start..]
            .chunk_by(|row, next| row.touches(next))
            .next()?;
        let (header, below) = block.split_first()?;
        let width = header.cells.len();
        let fits = |row: &&Row<'_>| {
            row.cells.len().abs_diff(width) < 2
                && (0..width)
                    .filter(|column| row.kind(*column).is_value())
                    .nth(1)
                    .is_some()
        };
        let has_names = width > 2
            && !header.text.bytes().any(|byte| USUAL.contains(&byte))
            && !header.has_values();
        let is_most = !below.is_empty() && 2 * block.len() >= rows.len();
        (has_names && is_most && 10 * below.iter().filter(fits).count() >= 9 * below.len())
            .then_some(header)
    })
}

/// Rates how many rows are split, into the same number of cells, and without leaving another
/// delimiter or a quote in a cell.
fn score(rows: &[Row<'_>]) -> Option<usize> {
    let split = || rows.iter().filter(|row| row.cells.len() > 1);
    let (regular, _) = most_frequent(split().map(|row| row.cells.len()))?;
    let is_clean = |cell: &str| {
        let has_tight_comma = cell.matches(',').count() > cell.matches(", ").count();
        !(has_tight_comma || cell.contains(['|', ';', '\t']) || cell.ends_with('"'))
            || Kind::of(cell).is_value()
    };
    let mut cells = 0;
    let mut clean = 0;
    for row in split() {
        let is_quoted = |cell: &str| {
            row.text
                .split(cell)
                .nth(1)
                .is_some_and(|after| after.starts_with('"'))
        };
        cells += row.cells.len();
        // Looking for quotes takes the time of the whole row for each cell.
        clean += row
            .cells
            .iter()
            .filter(|cell| is_clean(cell) || (row.text.len() < 4_096 && is_quoted(cell)))
            .count();
    }
    let is_plausible =
        3 * split().count() > rows.len() || (rows[0].cells.len() > 1 && rows[0].filled() > 2);
    is_plausible
        .then(|| (500 * (split().count() + regular) / rows.len()) * (500 + 500 * clean / cells))
}
