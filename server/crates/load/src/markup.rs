//! Reads from the XML of a sheet what the library does not tell: hidden rows and columns, comments,
//! links, and the merged cells of ODS.

use calamine::Dimensions;
use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};
use std::collections::BTreeSet;
use std::io::{BufReader, Read, Seek};
use std::ops::Range;
use tandem_common::budget;
use zip::ZipArchive;

const XML_BYTES_MAX: u64 = 1 << 30;

/// Rows and columns count from 0.
#[derive(Default)]
pub(crate) struct Markup {
    pub(crate) merged: Vec<Dimensions>,
    hidden_rows: Vec<Range<u32>>,
    hidden_columns: Vec<Range<u32>>,
    has_comments: bool,
    has_links: bool,
}

/// Calls `visit` with the name, without its prefix, of each element of a part, up to any damage.
fn visit_elements(
    archive: &mut ZipArchive<impl Read + Seek>,
    path: &str,
    visit: &mut dyn FnMut(&[u8], &BytesStart<'_>),
) {
    let Ok(part) = archive.by_name(path) else {
        return;
    };
    let mut reader = Reader::from_reader(BufReader::new(part.take(XML_BYTES_MAX)));
    let mut buffer = Vec::new();
    loop {
        budget::tick();
        match reader.read_event_into(&mut buffer) {
            Ok(Event::Start(element) | Event::Empty(element)) => {
                visit(element.local_name().into_inner(), &element)
            }
            Ok(Event::Eof) | Err(_) => return,
            Ok(_) => {}
        }
        buffer.clear();
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = element
        .attributes()
        .map_while(Result::ok)
        .find(|found| found.key.local_name().into_inner() == name.as_bytes())?;
    let escaped = String::from_utf8_lossy(&found.value);
    quick_xml::escape::unescape(&escaped)
        .ok()
        .map(std::borrow::Cow::into_owned)
}

fn number(element: &BytesStart<'_>, name: &str) -> Option<u32> {
    attribute(element, name)?.parse().ok()
}

/// Returns the rows or columns that an element of ODS stands for, and moves `next` past them.
fn advance(next: &mut u32, element: &BytesStart<'_>, repeats: &str) -> Range<u32> {
    let start = *next;
    *next = start.saturating_add(number(element, repeats).unwrap_or(1));
    start..*next
}

/// Returns the path of a sheet in an XLSX.
fn path_of(archive: &mut ZipArchive<impl Read + Seek>, sheet: &str) -> Option<String> {
    let mut id = None;
    let mut target = None;
    visit_elements(archive, "xl/workbook.xml", &mut |name, element| {
        if name == b"sheet" && attribute(element, "name").as_deref() == Some(sheet) {
            id = attribute(element, "id");
        }
    });
    visit_elements(archive, "xl/_rels/workbook.xml.rels", &mut |_, element| {
        if id.is_some() && attribute(element, "Id") == id {
            target = attribute(element, "Target");
        }
    });
    target.map(|target| {
        target
            .strip_prefix('/')
            .map_or_else(|| format!("xl/{target}"), str::to_owned)
    })
}

impl Markup {
    pub(crate) fn of_xlsx(file: impl Read + Seek, sheet: &str) -> Option<Self> {
        let mut archive = ZipArchive::new(file).ok()?;
        let path = path_of(&mut archive, sheet)?;
        let mut markup = Self::default();
        let mut line = 0_u32;
        let is_hidden = |element: &BytesStart<'_>| {
            matches!(attribute(element, "hidden").as_deref(), Some("1" | "true"))
        };
        visit_elements(&mut archive, &path, &mut |name, element| match name {
            b"row" => {
                line = number(element, "r").unwrap_or(line.saturating_add(1));
                if is_hidden(element) {
                    markup.hidden_rows.push(line.saturating_sub(1)..line);
                }
            }
            b"col" if is_hidden(element) => {
                let ends = number(element, "min").zip(number(element, "max"));
                markup
                    .hidden_columns
                    .extend(ends.map(|(first, last)| first.saturating_sub(1)..last.max(first)));
            }
            b"hyperlink" => markup.has_links = true,
            _ => {}
        });
        let (folder, part) = path.rsplit_once('/').unwrap_or_default();
        visit_elements(
            &mut archive,
            &format!("{folder}/_rels/{part}.rels"),
            &mut |_, element| {
                markup.has_comments |=
                    attribute(element, "Type").is_some_and(|kind| kind.ends_with("/comments"));
            },
        );
        Some(markup)
    }

    pub(crate) fn of_ods(file: impl Read + Seek, sheet: &str) -> Option<Self> {
        let mut archive = ZipArchive::new(file).ok()?;
        let mut markup = Self::default();
        let mut is_inside = false;
        let mut next_row = 0_u32;
        let mut next_column = 0_u32;
        let mut next_cell = 0_u32;
        let is_hidden = |element: &BytesStart<'_>| {
            attribute(element, "visibility").is_some_and(|visibility| visibility != "visible")
        };
        visit_elements(
            &mut archive,
            "content.xml",
            &mut |name, element| match name {
                b"table" => is_inside = attribute(element, "name").as_deref() == Some(sheet),
                _ if !is_inside => {}
                b"table-column" => {
                    let columns = advance(&mut next_column, element, "number-columns-repeated");
                    if is_hidden(element) {
                        markup.hidden_columns.push(columns);
                    }
                }
                b"table-row" => {
                    let rows = advance(&mut next_row, element, "number-rows-repeated");
                    if is_hidden(element) {
                        markup.hidden_rows.push(rows);
                    }
                    next_cell = 0;
                }
                b"table-cell" | b"covered-table-cell" => {
                    let row = next_row.saturating_sub(1);
                    let column = advance(&mut next_cell, element, "number-columns-repeated").start;
                    if let Some(rows @ 2..) = number(element, "number-rows-spanned") {
                        markup.merged.push(Dimensions {
                            start: (row, column),
                            end: (row.saturating_add(rows - 1), column),
                        });
                    }
                }
                b"annotation" => markup.has_comments = true,
                b"a" => markup.has_links = true,
                _ => {}
            },
        );
        Some(markup)
    }

    /// Says how a sheet with these `filled` cells is loaded otherwise than it looks.
    pub(crate) fn notes(&self, filled: impl Iterator<Item = (u32, u32)>) -> Vec<String> {
        let (rows, columns): (BTreeSet<u32>, BTreeSet<u32>) = filled.unzip();
        let note = |what: &str, hidden: &[Range<u32>], filled: &BTreeSet<u32>| {
            let mut all = hidden
                .iter()
                .flat_map(|range| filled.range(range.clone()))
                .inspect(|_| budget::tick());
            let first = u64::from(*all.next()?) + 1;
            Some(format!(
                "hidden {what}s are read like the others, {} in all, the first is {what} {first}",
                all.count() + 1
            ))
        };
        let notes = [
            note("row", &self.hidden_rows, &rows),
            note("column", &self.hidden_columns, &columns),
            self.has_comments
                .then(|| "the comments on cells are left out".to_owned()),
            self.has_links
                .then(|| "links give their text, and their addresses are left out".to_owned()),
        ];
        notes.into_iter().flatten().collect()
    }
}
