//! Finds the format of a file, and cuts its chunks into rows.

use super::account::Skip;
use super::body::{Body, Candidate};
use super::csv::{self, Split};
use super::decoder::{Decoder, MALFORMED};
use super::document::{Document, object};
use super::envelope::Records;
use super::export::{self, ExportHeader};
use super::remarks::Remarks;
use super::sample::Head;
use super::short_rows::ShortRows;
use super::stray_quotes::StrayQuotes;
use super::table::Table;
use super::{
    Options, Question, bulk, changes, comments, delimiter, json, logs, rulers, shown, workbook,
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::borrow::Cow;
use tandem_common::{Error, Result, budget};

/// The text from which the format is told.
const HEAD_BYTES: usize = 256 << 10;
/// The default of `http.max_content_length`.
const ROW_BYTES_MAX: usize = 100 << 20;

/// The kinds of files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Format {
    /// Cells with commas, semicolons, tabs or bars between them
    Csv,
    /// An array of objects, or objects one after the other
    Json,
    /// One object in each line
    Ndjson,
    /// The body of a bulk request
    Bulk,
    /// The log of a web server, in the common or the combined format
    AccessLog,
    /// Any text; each line becomes the field message
    Lines,
}

/// A part of a file that the account must have.
pub(crate) struct Row<'a> {
    pub(crate) line: u64,
    /// As it stands in the file.
    pub(crate) text: &'a str,
    /// Or why it is refused.
    pub(crate) content: Result<Content<'a>, String>,
    /// The numbers of a sheet that their formats show with more than digits, each after its column.
    pub(crate) as_shown: Vec<(usize, String)>,
}

pub(crate) enum Content<'a> {
    /// The names of the columns, and the cells, which may be fewer.
    Cells(&'a [String], &'a [Cow<'a, str>]),
    Document(Document<'a>),
    /// An action with its metadata, and the line after it, as text and parsed.
    Action(
        String,
        Map<String, Value>,
        Option<(&'a str, Map<String, Value>)>,
    ),
    Skipped(Skip),
}

/// The length of the next part of a text, and its content unless it is punctuation. `None` if it
/// goes on in the next chunk.
pub(crate) type Step<'a> = Option<(usize, Option<Result<Content<'a>, String>>)>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Reader {
    /// The fields of the index, which settle how a file is read.
    pub(crate) known: Vec<String>,
    decoder: Decoder,
    has_begun: bool,
    /// The bytes of a workbook so far.
    workbook: Vec<u8>,
    sheet: Option<String>,
    pub(crate) remarks: Remarks,
    /// The text that is not yet cut into rows.
    text: String,
    lines_read: u64,
    format: Option<Format>,
    pub(crate) table: Table,
    pub(crate) body: Body,
    pub(crate) stray_quotes: StrayQuotes,
    pub(crate) short_rows: ShortRows,
    pub(crate) records: Records,
    pub(crate) export: Option<ExportHeader>,
    /// Set if the layout is a guess.
    question: Option<Question>,
}

impl Reader {
    pub(crate) fn new(known: Vec<String>) -> Self {
        Self {
            known,
            ..Self::default()
        }
    }

    pub(crate) fn delimiter(&self) -> Option<u8> {
        (self.format == Some(Format::Csv)).then(|| self.table.delimiter())
    }

    pub(crate) fn is_workbook(&self) -> bool {
        self.sheet.is_some()
    }

    /// The sheet or the path of the records, of which a file may have several.
    pub(crate) fn part(&self) -> &str {
        self.sheet.as_deref().unwrap_or(&self.records.path)
    }

    /// What is not certain about the way in which the file is read.
    pub(crate) fn questions(&self) -> impl Iterator<Item = &Question> {
        self.decoder.question.iter().chain(&self.question)
    }

    /// Says which encoding is guessed, which columns are renamed, how short rows are read, and what
    /// a sheet hides.
    pub(crate) fn guesses(&self) -> impl Iterator<Item = String> {
        let names = [
            (&self.table.header, &self.table.columns),
            (&self.records.header, &self.records.columns),
        ];
        [self.decoder.describe_guess(), self.short_rows.describe()]
            .into_iter()
            .chain(names.map(|(header, fields)| changes::of_names(header, fields)))
            .flatten()
            .chain(self.remarks.notes.clone())
    }

    /// Says how the file is read.
    pub(crate) fn describe(&self) -> String {
        if let Some(sheet) = &self.sheet {
            let formats = if self.remarks.lacks_formats {
                " without the formats of its numbers"
            } else {
                ""
            };
            return format!(
                "the sheet {} of a workbook{formats}, {}",
                shown(sheet),
                self.table.describe()
            );
        }
        let format = match self.format {
            Some(Format::Csv) => format!(
                "CSV with {}, {}",
                delimiter::describe(self.table.delimiter()),
                self.table.describe()
            ),
            Some(Format::Json) if !self.records.path.is_empty() => {
                format!("JSON with records in {}", shown(&self.records.path))
            }
            Some(Format::Json) => "JSON".to_owned(),
            Some(Format::Ndjson) if self.export.is_some() => "an export of Tandem".to_owned(),
            Some(Format::Ndjson) => "JSON lines".to_owned(),
            Some(Format::Bulk) => "a bulk file".to_owned(),
            Some(Format::AccessLog) => "an access log, where [-] is no value".to_owned(),
            Some(Format::Lines) => "lines of text".to_owned(),
            None => "empty".to_owned(),
        };
        format!("{format}, {}", self.decoder.encoding())
    }

    /// Passes the rows that end in this chunk to `take`.
    pub(crate) fn read(
        &mut self,
        chunk: &[u8],
        is_last: bool,
        options: &Options,
        take: &mut dyn FnMut(Row<'_>),
    ) -> Result<()> {
        let text = self.text_of(chunk, is_last, options)?;
        let has_head = || {
            text.contains(['\n', '\r']) || (text.contains('{') && !text.starts_with(export::MARK))
        };
        let mut rest = text.as_str();
        if self.format.is_none() && (is_last || (text.len() >= HEAD_BYTES && has_head())) {
            rest = self.skip_comments(rest, options, take);
            self.detect(
                Head {
                    text: rest,
                    is_whole: is_last,
                    is_sheet: self.is_workbook(),
                },
                options,
            )?;
        }
        let mut cells = Vec::new();
        while !rest.is_empty()
            && let Some(format) = self.format
        {
            budget::spend(8);
            let line = self.lines_read.saturating_add(1);
            let step = match format {
                Format::Csv => table_row(
                    &self.table,
                    &mut self.body,
                    rest,
                    (line, is_last),
                    options,
                    &mut cells,
                ),
                Format::Json => self.records.step(rest, is_last),
                Format::Bulk => bulk::action(rest, is_last),
                Format::Ndjson | Format::AccessLog | Format::Lines => {
                    csv::line_length(rest, is_last).map(|length| {
                        (
                            length,
                            Some(line_content(
                                format,
                                &self.table,
                                &rest[..length],
                                &mut cells,
                            )),
                        )
                    })
                }
            };
            let Some((length, content)) = step else { break };
            let (row, after) = rest.split_at(length);
            if let Some(content) = content {
                let is_malformed =
                    row.contains(MALFORMED) && !matches!(content, Ok(Content::Skipped(_)));
                let malformed = || {
                    format!(
                        "it has bytes that are not {}; --encoding names another",
                        self.decoder.encoding()
                    )
                };
                let as_shown = if let Ok(Content::Cells(_, cells)) = &content {
                    self.remarks.count_row(line, cells)
                } else {
                    Vec::new()
                };
                if let (Format::Csv, Ok(Content::Cells(_, cells))) = (format, &content) {
                    self.remarks.count_unwrapped(
                        line,
                        cells,
                        csv::unwrapped(row, self.table.delimiter()),
                    );
                    self.short_rows.check(&self.table, row, line, cells.len());
                }
                take(Row {
                    line,
                    as_shown,
                    text: row.trim_end_matches(['\r', '\n']),
                    content: if is_malformed {
                        Err(malformed())
                    } else {
                        content
                    },
                });
            }
            if format == Format::Csv && self.sheet.is_none() {
                self.stray_quotes.check(
                    row,
                    line,
                    self.table.delimiter(),
                    self.table.columns.len(),
                );
            }
            let lines = if self.sheet.is_some() {
                1
            } else {
                csv::count_lines(row)
            };
            (rest, self.lines_read) = (after, self.lines_read.saturating_add(lines));
        }
        let line = self.lines_read.saturating_add(1);
        if let Some(what) = self.records.unclosed()
            && is_last
        {
            let content = Err(format!(
                "the {what} is not closed, so the file may be cut off"
            ));
            take(Row {
                line,
                text: "",
                content,
                as_shown: Vec::new(),
            });
        }
        if rest.len() + self.decoder.waiting_bytes() > ROW_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "the row in line {line} has more than [{ROW_BYTES_MAX}] bytes"
            )));
        }
        self.text = rest.to_owned();
        Ok(())
    }

    /// Passes the comments above JSON to `take`, and returns the text after them.
    fn skip_comments<'a>(
        &mut self,
        text: &'a str,
        options: &Options,
        take: &mut dyn FnMut(Row<'_>),
    ) -> &'a str {
        let is_table =
            self.is_workbook() || options.delimiter.is_some() || options.header_line.is_some();
        if is_table
            || matches!(
                options.format,
                Some(Format::Csv | Format::AccessLog | Format::Lines)
            )
        {
            return text;
        }
        let (mut above, json) = text.split_at(comments::length_above_json(text));
        while !above.trim_start_matches([' ', '\t']).is_empty() {
            budget::tick();
            let (line, after) =
                above.split_at(csv::line_length(above, true).unwrap_or(above.len()));
            let content = Ok(Content::Skipped(if line_of(line).is_some() {
                Skip::Title
            } else {
                Skip::Blank
            }));
            take(Row {
                line: self.lines_read.saturating_add(1),
                text: line.trim_end(),
                content,
                as_shown: Vec::new(),
            });
            self.lines_read = self.lines_read.saturating_add(csv::count_lines(line));
            above = after;
        }
        json
    }

    /// Returns the text that waits, with that of the chunk.
    fn text_of(&mut self, chunk: &[u8], is_last: bool, options: &Options) -> Result<String> {
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        if self.workbook.is_empty() && !(is_first && workbook::is_container(chunk)) {
            let mut text = std::mem::take(&mut self.text);
            return self
                .decoder
                .decode(chunk, is_last, options.encoding.as_deref(), &mut text)
                .map(|()| text);
        }
        self.workbook.extend_from_slice(chunk);
        if self.workbook.len() > workbook::BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "a workbook may have [{}] bytes; save it as CSV",
                workbook::BYTES_MAX
            )));
        }
        if !is_last {
            return Ok(String::new());
        }
        let sheet = workbook::read(&std::mem::take(&mut self.workbook), options, &self.known)?;
        (self.sheet, self.question, self.remarks) =
            (Some(sheet.name), sheet.question, sheet.remarks);
        Ok(sheet.csv)
    }

    fn detect(&mut self, head: Head<'_>, options: &Options) -> Result<()> {
        if head.is_whole && head.text.trim().is_empty() {
            return Err(Error::illegal_argument("the file is empty"));
        }
        self.export = if matches!(options.format, None | Some(Format::Json | Format::Ndjson)) {
            ExportHeader::read(head.text)
        } else {
            None
        };
        if self.export.is_some() {
            self.format = Some(Format::Ndjson);
            return Ok(());
        }
        let is_laid_out = options.delimiter.is_some() || options.header_line.is_some();
        let mut format = if head.is_sheet {
            Format::Csv
        } else {
            options
                .format
                .unwrap_or_else(|| format_of(head.text, is_laid_out))
        };
        let mut question = None;
        match format {
            Format::Csv => (self.table, question) = Table::detect(head, options, &self.known)?,
            Format::AccessLog => {
                self.table.columns = logs::ACCESS_COLUMNS.map(str::to_owned).into()
            }
            Format::Lines => {
                self.table.columns = vec![logs::LINE_COLUMN.to_owned()];
                let text = "it is a log of no known format, whose lines can only be loaded whole"
                    .to_owned();
                question = options
                    .format
                    .is_none()
                    .then(|| Question::new(text, [("format", "lines"), ("format", "csv")]));
            }
            Format::Json | Format::Ndjson => {
                let given = options
                    .records
                    .as_deref()
                    .map(|path| (Records::at(path), None));
                let may_detect = options.format != Some(Format::Ndjson);
                let found = given.or_else(|| {
                    if may_detect {
                        Records::detect(head.text, &self.known)
                    } else {
                        None
                    }
                });
                if let Some(found) = found {
                    ((self.records, question), format) = (found, Format::Json);
                }
            }
            Format::Bulk => {}
        }
        (self.format, self.question) = (Some(format), self.question.take().or(question));
        Ok(())
    }
}

/// `is_laid_out` says whether the user has spoken of delimiters or headers, so that a log is a
/// table too.
fn format_of(head: &str, is_laid_out: bool) -> Format {
    let head = head.trim_start();
    if comments::begins_array(head) {
        return Format::Json;
    }
    let lines: Vec<&str> = head
        .split(['\n', '\r'])
        .filter(|line| line_of(line).is_some())
        .take(20)
        .collect();
    let share = |fits: fn(&str) -> bool| {
        if is_laid_out {
            0
        } else {
            100 * lines.iter().filter(|line| fits(line)).count() / lines.len().max(1)
        }
    };
    // The first lines may be a comment, or damaged. Objects that take several lines are indented.
    match lines
        .iter()
        .take(3)
        .filter(|line| line.starts_with('{'))
        .find_map(|line| object(line).ok())
    {
        Some(first) if bulk::is_action(&first) => Format::Bulk,
        Some(_) if !lines[0].trim_end().ends_with("},") => Format::Ndjson,
        _ if json::begins_object(head) => Format::Json,
        _ if share(|line| logs::access_cells(line).is_some()) >= 50 => Format::AccessLog,
        _ if share(logs::is_log_line) >= 20 && logs::is_log_line(lines[0]) => Format::Lines,
        // The logs of IIS and of some gateways begin with comments. The first line of a table is
        // its header.
        _ if share(logs::is_request_line) >= 50
            && lines
                .iter()
                .find(|line| !line.starts_with('#'))
                .is_some_and(|line| logs::is_request_line(line)) =>
        {
            Format::Lines
        }
        _ => Format::Csv,
    }
}

/// Returns a line unless it is blank. Joined files have a byte order mark in the middle.
pub(crate) fn line_of(text: &str) -> Option<&str> {
    Some(text.trim_start_matches('\u{feff}').trim()).filter(|line| !line.is_empty())
}

fn line_content<'a: 'b, 'b>(
    format: Format,
    table: &'b Table,
    text: &'a str,
    cells: &'b mut Vec<Cow<'a, str>>,
) -> Result<Content<'b>, String> {
    let Some(line) = line_of(text) else {
        return Ok(Content::Skipped(Skip::Blank));
    };
    *cells = match format {
        Format::AccessLog => logs::access_cells(line)
            .ok_or("it is not a line of an access log; --format lines loads any line")?,
        Format::Lines => vec![Cow::Borrowed(text.trim_end())],
        _ if rulers::is_fence(line) => return Ok(Content::Skipped(Skip::Ruler)),
        _ if ExportHeader::read(line).is_some() => return Ok(Content::Skipped(Skip::Header)),
        _ => return Document::read(line).map(Content::Document),
    };
    Ok(Content::Cells(&table.columns, cells))
}

fn table_row<'a: 'b, 'b>(
    table: &'b Table,
    body: &mut Body,
    text: &'a str,
    (line, is_last): (u64, bool),
    options: &Options,
    cells: &'b mut Vec<Cow<'a, str>>,
) -> Step<'b> {
    let length = match csv::split(text, table.delimiter(), is_last, cells) {
        Split::Incomplete => return None,
        Split::Unclosed(length) if line < table.header_line => {
            return Some((length, Some(Ok(Content::Skipped(Skip::Title)))));
        }
        Split::Unclosed(length) => {
            return Some((length, Some(Err("a quote is not closed".to_owned()))));
        }
        Split::Row(length) => length,
    };
    if let Some(skip) = rulers::kind_of(&text[..length])
        && (!options.all_rows || line < table.first_line)
    {
        if skip == Skip::Note || cells.len() == table.columns.len() {
            body.add_skipped(line);
        }
        return Some((length, Some(Ok(Content::Skipped(skip)))));
    }
    let rest = &text[length..];
    let next =
        &rest[..memchr::memchr2(b'\r', b'\n', rest.as_bytes()).or(is_last.then_some(rest.len()))?];
    let is_before_gap = next
        .bytes()
        .all(|byte| byte == b' ' || byte == table.delimiter());
    let cells: &'b [Cow<'a, str>] = cells;
    let row = Candidate {
        line,
        cells,
        next,
        is_before_gap,
    };
    let verdict = body.judge(table, &row, options.all_rows);
    Some((
        length,
        Some(
            verdict
                .map(|skip| skip.map_or(Content::Cells(&table.columns, cells), Content::Skipped)),
        ),
    ))
}
