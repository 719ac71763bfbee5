//! The formats that are ZIP archives of XML: Office Open XML, OpenDocument and EPUB.

use super::cell_dates::CellDates;
use super::extracted::{Extracted, Metered, Unpacked, encrypted, unreadable};
use super::html;
use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};
use std::io::{BufReader, Cursor, Read as _};
use std::ops::ControlFlow::{self, Break, Continue};
use tandem_common::Result;
use zip::ZipArchive;

const OFFICE: &str = "application/vnd.openxmlformats-officedocument";
/// The parts of a Word document that have text, by the start of their names.
const WORD_PARTS: [&str; 6] = [
    "word/header",
    "word/document",
    "word/footnotes",
    "word/endnotes",
    "word/comments",
    "word/footer",
];
/// The elements whose text repeats other text, or was deleted.
const SKIPPED: [&[u8]; 4] = [b"Fallback", b"rPh", b"moveFrom", b"tracked-changes"];

/// What a walk through an XML part meets. Names are without their prefix.
enum Xml<'a> {
    Open(&'a [u8], &'a BytesStart<'a>),
    Close(&'a [u8]),
    Text(&'a str),
}

struct Package<'a> {
    archive: ZipArchive<Metered<'a, Cursor<&'a [u8]>>>,
    names: Vec<String>,
    unpacked: &'a Unpacked,
}

pub(super) fn read(bytes: &[u8], out: &mut Extracted) -> Result<()> {
    let packed = Unpacked::default();
    let unpacked = out.unpacked.clone();
    let archive = ZipArchive::new(Metered(Cursor::new(bytes), &packed)).map_err(unreadable)?;
    let mut names: Vec<String> = archive
        .file_names()
        .filter_map(|name| Some(name.ok()?.into_owned()))
        .collect();
    // This puts `slide2` before `slide10`.
    names.sort_unstable_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
    let mut package = Package {
        archive,
        names,
        unpacked: &unpacked,
    };
    let has = |start: &str| package.names.iter().any(|name| name.starts_with(start));
    let is_word = has("word/document");
    let is_slides = has("ppt/presentation");
    let is_workbook = has("xl/workbook.xml");
    if is_word {
        out.content_type = format!("{OFFICE}.wordprocessingml.document");
        WORD_PARTS
            .iter()
            .try_for_each(|start| package.paragraphs(start, out))?;
    } else if is_slides {
        out.content_type = format!("{OFFICE}.presentationml.presentation");
        ["ppt/slides/slide", "ppt/notesSlides/notesSlide"]
            .iter()
            .try_for_each(|start| package.paragraphs(start, out))?;
    } else if is_workbook {
        out.content_type = format!("{OFFICE}.spreadsheetml.sheet");
        package.workbook(out)?;
    } else {
        return package.by_mime_type(out);
    }
    package.properties("docProps/core.xml", out)
}

impl Package<'_> {
    fn named(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
        self.names
            .iter()
            .filter(|name| is_wanted(name))
            .cloned()
            .collect()
    }

    /// Returns a part as text; nothing if it is missing.
    fn text(&mut self, name: &str) -> Result<String> {
        let mut bytes = Vec::new();
        if self.archive.index_for_name(name).is_some() {
            Metered(
                self.archive.by_name(name).map_err(unreadable)?,
                self.unpacked,
            )
            .read_to_end(&mut bytes)
            .map_err(unreadable)?;
        }
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Walks through the XML parts whose names begin with `start`.
    fn walk(
        &mut self,
        start: &str,
        mut visit: impl FnMut(Xml<'_>) -> ControlFlow<()>,
    ) -> Result<()> {
        for name in
            self.named(|name| name.starts_with(start) && (name == start || name.ends_with(".xml")))
        {
            let damaged = |error: &dyn std::fmt::Display| unreadable(format!("[{name}]: {error}"));
            let part = self
                .archive
                .by_name(&name)
                .map_err(|error| damaged(&error))?;
            let mut reader = Reader::from_reader(BufReader::new(Metered(part, self.unpacked)));
            reader.config_mut().expand_empty_elements = true;
            let mut buffer = Vec::new();
            let mut skipped_depth = 0_usize;
            loop {
                buffer.clear();
                let flow = match reader
                    .read_event_into(&mut buffer)
                    .map_err(|error| damaged(&error))?
                {
                    Event::Eof => break,
                    Event::Start(element)
                        if skipped_depth > 0
                            || SKIPPED.contains(&element.local_name().into_inner()) =>
                    {
                        skipped_depth += 1;
                        continue;
                    }
                    Event::End(_) if skipped_depth > 0 => {
                        skipped_depth -= 1;
                        continue;
                    }
                    _ if skipped_depth > 0 => continue,
                    Event::Start(element) => {
                        visit(Xml::Open(element.local_name().into_inner(), &element))
                    }
                    Event::End(element) => visit(Xml::Close(element.local_name().into_inner())),
                    Event::Text(text) => visit(Xml::Text(&String::from_utf8_lossy(&text))),
                    Event::CData(text) => visit(Xml::Text(&String::from_utf8_lossy(&text))),
                    Event::GeneralRef(name) => visit(Xml::Text(&unescaped(&format!(
                        "&{};",
                        String::from_utf8_lossy(&name)
                    )))),
                    _ => continue,
                };
                if flow.is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// The text of Word and PowerPoint.
    fn paragraphs(&mut self, start: &str, out: &mut Extracted) -> Result<()> {
        let mut is_in_text = false;
        self.walk(start, |met| {
            match met {
                Xml::Open(b"t", _) => is_in_text = true,
                Xml::Close(b"t") => is_in_text = false,
                Xml::Text(text) if is_in_text => out.push(text),
                Xml::Open(b"tab", _) => out.separate('\t'),
                Xml::Open(b"noBreakHyphen", _) => out.push_char('-'),
                Xml::Open(b"br" | b"cr" | b"p", _) | Xml::Close(b"p") => out.separate('\n'),
                _ => {}
            }
            until_full(out)
        })
    }

    fn workbook(&mut self, out: &mut Extracted) -> Result<()> {
        let mut dates = self.cell_dates()?;
        self.walk("xl/workbook.xml", |met| {
            match met {
                Xml::Open(b"sheet", element) => {
                    out.push(&attribute(element, "name"));
                    out.separate('\n');
                }
                Xml::Open(b"workbookPr", element) => {
                    dates.is_from_1904 |=
                        matches!(attribute(element, "date1904").as_str(), "1" | "true")
                }
                _ => {}
            }
            Continue(())
        })?;

        let mut shared = Vec::<String>::new();
        let mut is_in_text = false;
        self.walk("xl/sharedStrings.xml", |met| {
            match met {
                Xml::Open(b"si", _) => shared.push(String::new()),
                Xml::Open(b"t", _) => is_in_text = true,
                Xml::Close(b"t") => is_in_text = false,
                Xml::Text(text) if is_in_text => shared
                    .last_mut()
                    .into_iter()
                    .for_each(|last| last.push_str(text)),
                _ => {}
            }
            Continue(())
        })?;

        let mut is_shared = false;
        // The style of a cell that has a number.
        let mut style = None;
        self.walk("xl/worksheets/sheet", |met| {
            match met {
                Xml::Open(b"c", element) => {
                    let kind = attribute(element, "t");
                    is_shared = kind == "s";
                    style = matches!(kind.as_str(), "" | "n")
                        .then(|| attribute(element, "s").parse().unwrap_or(0));
                }
                Xml::Open(b"v" | b"t", _) => is_in_text = true,
                Xml::Close(b"v" | b"t") => is_in_text = false,
                Xml::Text(text) if is_in_text && is_shared => {
                    out.push(
                        text.trim()
                            .parse()
                            .ok()
                            .and_then(|number: usize| shared.get(number))
                            .map_or("", String::as_str),
                    );
                }
                Xml::Text(text) if is_in_text => {
                    let date =
                        style.and_then(|style| dates.shown(style, text.trim().parse().ok()?));
                    out.push(date.as_deref().unwrap_or(text));
                }
                Xml::Close(b"c") => out.separate('\t'),
                Xml::Close(b"row") => out.separate('\n'),
                _ => {}
            }
            until_full(out)
        })
    }

    fn cell_dates(&mut self) -> Result<CellDates> {
        let mut dates = CellDates::default();
        // Named styles and conditional formats have elements of the same names.
        let mut is_in_list = false;
        self.walk("xl/styles.xml", |met| {
            let format_of =
                |element: &BytesStart<'_>| attribute(element, "numFmtId").parse().unwrap_or(0);
            match met {
                Xml::Open(b"numFmts" | b"cellXfs", _) => is_in_list = true,
                Xml::Close(b"numFmts" | b"cellXfs") => is_in_list = false,
                Xml::Open(b"numFmt", element) if is_in_list => {
                    dates.add_format(format_of(element), &attribute(element, "formatCode"))
                }
                Xml::Open(b"xf", element) if is_in_list => dates.add_style(format_of(element)),
                _ => {}
            }
            Continue(())
        })?;
        Ok(dates)
    }

    /// OpenDocument and EPUB name their type in a part of its own.
    fn by_mime_type(&mut self, out: &mut Extracted) -> Result<()> {
        self.text("mimetype")?
            .trim()
            .clone_into(&mut out.content_type);
        if out
            .content_type
            .starts_with("application/vnd.oasis.opendocument.")
        {
            if self
                .text("META-INF/manifest.xml")?
                .contains("encryption-data")
            {
                return Err(encrypted());
            }
            self.open_document(out)?;
            return self.properties("meta.xml", out);
        }
        if out.content_type != "application/epub+zip" {
            "application/zip".clone_into(&mut out.content_type);
            return Ok(());
        }
        for page in self.named(|name| {
            [".xhtml", ".html", ".htm"]
                .iter()
                .any(|end| name.ends_with(end))
        }) {
            if !out.is_full() {
                html::read(&self.text(&page)?, out);
            }
        }
        out.title.clear();
        self.named(|name| name.ends_with(".opf"))
            .first()
            .map_or(Ok(()), |name| self.properties(name, out))
    }

    fn open_document(&mut self, out: &mut Extracted) -> Result<()> {
        let mut paragraph_depth = 0_usize;
        self.walk("content.xml", |met| {
            match met {
                Xml::Open(b"p" | b"h", _) => {
                    paragraph_depth += 1;
                    out.separate('\n');
                }
                Xml::Close(b"p" | b"h") => {
                    paragraph_depth = paragraph_depth.saturating_sub(1);
                    out.separate('\n');
                }
                Xml::Text(text) if paragraph_depth > 0 => out.push(text),
                Xml::Open(b"s" | b"note", _) => out.separate(' '),
                Xml::Open(b"tab", _) => out.separate('\t'),
                Xml::Open(b"line-break", _) => out.separate('\n'),
                _ => {}
            }
            until_full(out)
        })
    }

    /// All three formats use the names of Dublin Core, more or less. The first of several values
    /// counts, except for keywords.
    fn properties(&mut self, part: &str, out: &mut Extracted) -> Result<()> {
        let mut value = String::new();
        self.walk(part, |met| {
            match met {
                Xml::Open(..) => value.clear(),
                Xml::Text(text) => value.push_str(text),
                Xml::Close(b"title") if out.title.is_empty() => out.title.clone_from(&value),
                Xml::Close(b"creator") if out.author.is_empty() => out.author.clone_from(&value),
                Xml::Close(b"initial-creator") => out.author.clone_from(&value),
                Xml::Close(b"created" | b"creation-date") => out.date.clone_from(&value),
                Xml::Close(b"keywords" | b"keyword") => {
                    out.keywords
                        .push_str(if out.keywords.is_empty() { "" } else { ", " });
                    out.keywords.push_str(&value);
                }
                Xml::Close(_) => {}
            }
            Continue(())
        })
    }
}

fn until_full(out: &Extracted) -> ControlFlow<()> {
    if out.is_full() {
        Break(())
    } else {
        Continue(())
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> String {
    let found = element.try_get_attribute(name).ok().flatten();
    found
        .map(|attribute| unescaped(&String::from_utf8_lossy(&attribute.value)))
        .unwrap_or_default()
}

/// Only the entities of XML itself are known, so a file cannot define one that expands.
fn unescaped(text: &str) -> String {
    quick_xml::escape::unescape(text)
        .map(std::borrow::Cow::into_owned)
        .unwrap_or_default()
}
