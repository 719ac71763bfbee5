//! Compares a cell of text with the column below it. A name differs from its column, and a value
//! does not.

use super::sample::Row;

/// A cell with more words is a sentence.
const NAME_WORDS_MAX: usize = 4;
/// From this many rows on, the order of a column is no accident.
const SORTED_ROWS_MIN: usize = 10;
/// The signs that names have as often as values do.
const SIGNS_OF_NAMES: &str = " _-./,()[]#%?'&";

/// Returns `A-0` for `Gate-17` and `G-4`, and `AU a` for `IBAN of`. Letters without case become
/// `x`.
fn shape(cell: &str) -> Vec<char> {
    let mut shape = Vec::new();
    for letter in cell.chars() {
        let is_in_word = matches!(shape.last(), Some('A' | 'U' | 'a'));
        shape.push(match letter {
            _ if letter.is_lowercase() && is_in_word => continue,
            _ if letter.is_lowercase() => 'a',
            _ if letter.is_uppercase() && is_in_word => 'U',
            _ if letter.is_uppercase() => 'A',
            _ if letter.is_alphabetic() => 'x',
            _ if letter.is_ascii_digit() => '0',
            _ => letter,
        });
    }
    shape.dedup();
    shape
}

/// Whether a cell is more than a word, and is written as others of its column are: with their words
/// and capitals, as `Ann Lee` above `Bo Fox`, or with one of their signs, as `Alt+F` above
/// `Ctrl+Z`.
pub(crate) fn blends_in(cell: &str, column: usize, below: &[Row<'_>]) -> bool {
    let own = shape(cell);
    let others = || below.iter().map(|row| row.cell(column));
    let is_phrase = own
        .iter()
        .any(|class| !class.is_alphanumeric() && *class != '_');
    let sign = cell
        .chars()
        .find(|sign| sign.is_ascii_punctuation() && !SIGNS_OF_NAMES.contains(*sign));
    (is_phrase && 8 * others().filter(|other| shape(other) == own).count() > below.len())
        || sign.is_some_and(|sign| others().any(|other| other.contains(sign)))
}

/// Questions are left out, since they name the columns of a survey.
pub(crate) fn is_sentence(cell: &str) -> bool {
    cell.split_whitespace().nth(NAME_WORDS_MAX).is_some() && !cell.ends_with('?')
}

/// Whether a cell is made like most of its column: with digits as `A-17` above `B-152`, with a
/// prefix as `db_host` above `db_port`, or as a sentence above sentences.
pub(crate) fn is_like_column<'a>(cell: &'a str, column: usize, below: &'a [Row<'_>]) -> bool {
    let digits = |cell: &str| {
        cell.bytes()
            .map(|byte| byte.is_ascii_digit())
            .collect::<Vec<_>>()
    };
    let pattern = |cell: &str| {
        let mut pattern: Vec<char> = shape(cell)
            .into_iter()
            .map(|class| if class.is_alphabetic() { 'a' } else { class })
            .collect();
        pattern.dedup();
        pattern
    };
    let prefix = |cell: &'a str| {
        cell.split_once(['_', '-', '.', '/', ':'])
            .map(|(prefix, _)| prefix)
            .filter(|prefix| prefix.len() > 1)
    };
    let own_digits = digits(cell);
    let own_pattern = pattern(cell);
    let others = below.iter().map(|row| row.cell(column));
    let is_alike = |other: &&'a str| {
        (own_digits.contains(&true)
            && (digits(other) == own_digits
                || (own_pattern.len() > 2 && pattern(other) == own_pattern)))
            || (prefix(cell).is_some() && prefix(other) == prefix(cell))
            || (is_sentence(cell) && is_sentence(other))
    };
    2 * others.filter(is_alike).count() > below.len()
        || (below.is_empty() && (is_sentence(cell) || cell.contains('=')))
}

/// Whether a column is nearly sorted and a cell would be its first, as `Aachen` above `Aalen`.
pub(crate) fn begins_order(cell: &str, column: usize, below: &[Row<'_>]) -> bool {
    let precedes = |one: &str, other: &str| one.to_lowercase() < other.to_lowercase();
    let ascents = || {
        below
            .windows(2)
            .filter(|pair| precedes(pair[0].cell(column), pair[1].cell(column)))
            .count()
    };
    below.len() >= SORTED_ROWS_MIN
        && cell.chars().next() == below[0].cell(column).chars().next()
        && precedes(cell, below[0].cell(column))
        && 5 * ascents() >= 4 * below.len()
}
