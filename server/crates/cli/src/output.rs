//! What a command prints, as text or as JSON, and its exit code.
//!
//! Names and reasons come from the server, and may have been chosen by any of its users. Control
//! characters in them are shown as escapes, so that they cannot move the cursor, forge a line or
//! send commands to the terminal.

use tandem_common::escape::escaped;
use tandem_common::wording::plain;

use comfy_table::{CellAlignment, presets};
use serde::Serialize;
use serde_json::Value;
use std::io::{IsTerminal as _, Write as _};
use std::process::ExitCode;

/// The exit code of a check that ran and found a problem.
const TROUBLE: u8 = 3;
/// The exit code of a command whose plan was not confirmed.
pub(crate) const NOT_CONFIRMED: u8 = 4;

/// Exit code 3 or 0.
pub(crate) fn trouble_if(is_wrong: bool) -> ExitCode {
    if is_wrong {
        ExitCode::from(TROUBLE)
    } else {
        ExitCode::SUCCESS
    }
}

/// Exit code 1 or 0.
pub(crate) fn failure_if(has_failed: bool) -> ExitCode {
    if has_failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    }
}

/// Writes to standard output without escaping. Returns `false` if the reader has closed it.
pub(crate) fn write(bytes: &[u8]) -> bool {
    let mut out = std::io::stdout().lock();
    out.write_all(bytes).and_then(|()| out.flush()).is_ok()
}

/// The output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Output {
    /// For people.
    Text,
    /// One JSON value; on one line unless a terminal shows it.
    Json,
}

impl Output {
    /// Prints a result in this format.
    pub(crate) fn print(self, json: &impl Serialize, page: &Page) {
        match self {
            Output::Text => page.print(),
            Output::Json => print_json(&to_json(json)),
        }
    }

    /// Prints a result whose text is one line.
    pub(crate) fn print_line(self, json: &impl Serialize, line: &str) {
        let mut page = Page::default();
        page.line(line);
        self.print(json, &page);
    }

    /// Prints text that precedes a result. Nothing is printed in JSON format.
    pub(crate) fn tell(self, page: &Page) {
        if self == Output::Text {
            page.print();
        }
    }
}

/// Converts a struct of strings, numbers and lists, which cannot fail.
pub(crate) fn to_json(value: &impl Serialize) -> Value {
    serde_json::to_value(value).unwrap_or(Value::Null)
}

/// Prints one JSON value.
pub(crate) fn print_json(json: &Value) {
    let text = if std::io::stdout().is_terminal() {
        format!("{json:#}\n")
    } else {
        format!("{json}\n")
    };
    super::say(text.as_bytes());
}

/// The colour of a line. It never carries information that the text lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tone {
    Plain,
    Heading,
    Good,
    Warning,
    Bad,
}

impl Tone {
    /// The tone of a health status.
    pub(crate) fn of_health(status: &str) -> Self {
        match status {
            "green" => Tone::Good,
            "yellow" => Tone::Warning,
            _ => Tone::Bad,
        }
    }

    /// Colours `text` if standard output shows colours.
    fn paint(self, text: &str) -> String {
        let style = console::style(text);
        match self {
            Tone::Plain => text.to_owned(),
            Tone::Heading => style.bold().to_string(),
            Tone::Good => style.green().to_string(),
            Tone::Warning => style.yellow().to_string(),
            Tone::Bad => style.red().to_string(),
        }
    }
}

/// Lines of text for people.
#[derive(Clone, Debug, Default)]
pub(crate) struct Page {
    lines: Vec<(Tone, String)>,
}

impl Page {
    /// Adds a line.
    pub(crate) fn line(&mut self, text: &str) {
        self.toned(Tone::Plain, text);
    }

    /// Adds a line in a colour.
    pub(crate) fn toned(&mut self, tone: Tone, text: &str) {
        self.lines.push((tone, escaped(&plain(text), &[])));
    }

    /// Begins a paragraph, unless the page or a paragraph has just begun.
    pub(crate) fn gap(&mut self) {
        if self.lines.last().is_some_and(|(_, line)| !line.is_empty()) {
            self.line("");
        }
    }

    /// Adds the lines of another page.
    pub(crate) fn append(&mut self, other: &Page) {
        self.lines.extend_from_slice(&other.lines);
    }

    /// Adds a table as a paragraph, with one line for each row, so that `grep` and `awk` work on
    /// it. A heading that begins with `>` marks a right-aligned column. A table without rows adds
    /// nothing.
    pub(crate) fn table(&mut self, headings: &[&str], rows: &[(Tone, Vec<String>)]) {
        if rows.is_empty() {
            return;
        }
        let mut table = comfy_table::Table::new();
        table.load_style(presets::NOTHING);
        table.set_header(
            headings
                .iter()
                .map(|heading| escaped(heading.trim_start_matches('>'), &[]))
                .collect::<Vec<String>>(),
        );
        for (_, cells) in rows {
            table.add_row(
                cells
                    .iter()
                    .map(|cell| {
                        if cell.is_empty() {
                            "-".to_owned()
                        } else {
                            escaped(&plain(cell), &[])
                        }
                    })
                    .collect::<Vec<String>>(),
            );
        }
        for (column, heading) in table.column_iter_mut().zip(headings) {
            column.set_padding((0, 2));
            if heading.starts_with('>') {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
        self.gap();
        let tones = [Tone::Heading]
            .into_iter()
            .chain(rows.iter().map(|(tone, _)| *tone))
            .chain(std::iter::repeat(Tone::Plain));
        self.lines.extend(
            tones
                .zip(table.lines())
                .map(|(tone, line)| (tone, line.trim_end().to_owned())),
        );
    }

    /// The text without colours.
    pub(crate) fn plain(&self) -> String {
        self.lines
            .iter()
            .map(|(_, line)| format!("{line}\n"))
            .collect()
    }

    /// Prints the page.
    pub(crate) fn print(&self) {
        let text: String = self
            .lines
            .iter()
            .map(|(tone, line)| tone.paint(line) + "\n")
            .collect();
        write(text.as_bytes());
    }

    /// Returns the coloured lines, truncated to fit the screen without wrapping or scrolling, so
    /// that they can be redrawn in place.
    pub(crate) fn fitted(&self, height: usize, width: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for (tone, line) in &self.lines {
            let letters: Vec<char> = line.chars().collect();
            if letters.is_empty() {
                lines.push(String::new());
            }
            lines.extend(
                letters
                    .chunks(width.max(1))
                    .map(|part| tone.paint(&part.iter().collect::<String>())),
            );
        }
        let room = height.saturating_sub(2).max(1);
        if lines.len() > room + 1 {
            let more = lines.len() - room;
            lines.truncate(room);
            lines.push(format!("({more} more lines)"));
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_the_server_cannot_control_a_terminal() {
        assert_eq!(
            escaped("a\u{1b}[2J\u{9b}\u{202e}é\n", &[]),
            "a\\u001b[2J\\u009b\\u202eé\\u000a"
        );
        assert_eq!(escaped("a\r\n\tb", &['\n', '\t']), "a\\u000d\n\tb");
    }

    #[test]
    fn a_row_is_one_line_with_right_aligned_numbers() {
        let mut page = Page::default();
        let row = |name: &str, count: &str| (Tone::Plain, vec![name.to_owned(), count.to_owned()]);
        page.table(&["NAME", ">COUNT"], &[row("a\nb", "1"), row("", "20")]);
        assert_eq!(
            page.plain(),
            "NAME      COUNT\na\\u000ab      1\n-            20\n"
        );
    }

    #[test]
    fn a_page_is_cut_to_the_screen() {
        let mut page = Page::default();
        page.line("abcdefgh");
        page.gap();
        page.line("i");
        assert_eq!(page.fitted(10, 5), ["abcde", "fgh", "", "i"]);
        assert_eq!(page.fitted(4, 5), ["abcde", "fgh", "(2 more lines)"]);
    }
}
