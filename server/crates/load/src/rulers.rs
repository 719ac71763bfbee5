//! The lines that psql, mysql, sqlcmd and Markdown draw around the rows of a table.

use super::account::Skip;
use super::numbers::is_digits;

const ROWS: [&str; 10] = [
    "row", "rows", "Zeile", "Zeilen", "ligne", "lignes", "fila", "filas", "riga", "righe",
];

/// Returns what a line is if it is a ruler, or a count such as `(2 rows)`. `-,-`, `--,--:--` and
/// `+++,---` are rows.
pub(crate) fn kind_of(line: &str) -> Option<Skip> {
    let line = line.trim();
    if is_fence(line) {
        return Some(Skip::Ruler);
    }
    let is_drawn = |letter: char| "-=+|:,; \t".contains(letter) || ('─'..='╿').contains(&letter);
    if line.chars().all(is_drawn) {
        let is_ruler = [
            "---", "===", "-+-", "|:-", "-:|", "|--|", ":--", "--:", "──", "══",
        ]
        .iter()
        .any(|stroke| line.contains(stroke));
        return (is_ruler && !line.contains("++") && !line.contains("-:-")).then_some(Skip::Ruler);
    }
    let (_, words) = line
        .strip_prefix('(')
        .unwrap_or(line)
        .split_once(' ')
        .filter(|(count, _)| !count.is_empty() && is_digits(count))?;
    let is_count = if line.starts_with('(') {
        words
            .strip_suffix(')')
            .is_some_and(|words| ROWS.contains(&words.trim_end_matches(" affected")))
    } else {
        words.split_once(' ').is_some_and(|(noun, rest)| {
            ROWS.contains(&noun) && (rest.starts_with("in set (") || rest == "selected.")
        })
    };
    is_count.then_some(Skip::Note)
}

/// Whether a line opens or closes a block of code in Markdown. The opening one may name the
/// language.
pub(crate) fn is_fence(line: &str) -> bool {
    ['`', '~'].into_iter().any(|mark| {
        let language = line.trim_start_matches(mark);
        line.len() - language.len() >= 3
            && language
                .trim_start()
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric())
    })
}
