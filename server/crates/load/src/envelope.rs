//! Finds the records of a JSON file: its objects, those of its array, or those inside an envelope
//! such as `{"results": […]}`.

use super::account::Skip;
use super::document::{Document, object};
use super::json::{after_commas, member, value_length};
use super::reader::{Content, Step};
use super::sample::Kind;
use super::table::field_names;
use super::{Question, by_columns, frame, shown, words};
use serde::{Deserialize, Serialize};

/// The path of records that are the file's own objects.
const WHOLE: &str = ".";
/// The last part of the path of records that are the members of an object, and have its keys as
/// their ids.
const MEMBERS: &str = "*";
const DEPTH_MAX: usize = 4;
const CHOICES_MAX: usize = 8;
/// How many objects of a file must be pages of an answer for all to be taken as such.
const PAGES_MAX: usize = 100;
/// What APIs call their records.
const RECORDS: [&str; 11] = [
    "results",
    "data",
    "features",
    "hits",
    "records",
    "rows",
    "value",
    "docs",
    "documents",
    "result",
    "items",
];
/// Those of them that an order or an invoice has too.
const PARTS: [&str; 2] = ["items", "rows"];
const BESIDE_FEATURES: [&str; 4] = ["type", "name", "crs", "bbox"];
const BESIDE_PAGE: [&str; 3] = ["from", "to", "path"];
/// The field of the documents that are made of an array of strings.
const VALUE: &str = "value";

/// The place in a file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Records {
    /// Of the records in their envelope; empty if there is none.
    pub(crate) path: String,
    /// The path of each open object of the envelope, with a dot at its end.
    open: Vec<String>,
    is_in_array: bool,
    /// Whether no array within that of the envelope has been read, so that the next may name the
    /// columns.
    is_at_first_row: bool,
    /// Whether the file is an array of strings.
    has_strings: bool,
    /// Whether the file is `[{paging}, [records]]`, and whether its inner array is open.
    has_paging: bool,
    is_in_page: bool,
    /// The names for the values of records that are arrays, as they are written and as fields.
    pub(crate) header: Vec<String>,
    pub(crate) columns: Vec<String>,
    /// Whether those names are a first row that may as well be data.
    is_header_assumed: bool,
    /// The path of the first other array of objects that is skipped. It may come too late in the
    /// file for a question.
    other_records: Option<String>,
}

/// What an object at the beginning of a file holds.
#[derive(Default)]
struct Contents {
    /// The paths of arrays of objects.
    arrays: Vec<String>,
    /// The paths of objects that have nothing but objects, and several.
    maps: Vec<String>,
    /// The paths of the other members.
    others: Vec<String>,
}

impl Contents {
    fn of(object: &str) -> Self {
        let mut contents = Self::default();
        contents.add(object, "", 0);
        contents
    }

    fn add(&mut self, object: &str, prefix: &str, depth: usize) {
        let mut rest = &object[1..];
        let mut objects = 0;
        let mut members = 0;
        while let Some((name, value)) = member(after_commas(rest)) {
            let path = format!("{prefix}{name}");
            let length = value_length(value, true).unwrap_or(value.len());
            match value
                .strip_prefix('[')
                .map(|items| items.trim_start().starts_with('{'))
            {
                Some(true) => self.arrays.push(path),
                None if value.starts_with('{') && depth < DEPTH_MAX => {
                    self.add(&value[..length], &format!("{path}."), depth + 1)
                }
                _ => self.others.push(path),
            }
            (rest, objects, members) = (
                &value[length..],
                objects + usize::from(value.starts_with('{')),
                members + 1,
            );
        }
        if objects == members && members > 1 && depth < 2 {
            self.maps.insert(0, format!("{prefix}{MEMBERS}"));
        }
    }

    /// Returns the path of the array beside which nothing else is data.
    fn records(&self) -> Option<&str> {
        let is_page = self.others.iter().any(|path| path.ends_with("_page"));
        let is_alone = |records: &&String| {
            let is_beside = |path: &String| {
                let fork = path
                    .split('.')
                    .zip(records.split('.'))
                    .find(|(own, other)| own != other);
                fork.is_none_or(|(name, other)| {
                    words::is_of_envelope(name)
                        || (is_page && BESIDE_PAGE.contains(&name))
                        || (other == "features" && BESIDE_FEATURES.contains(&name))
                })
            };
            let is_rival = |path: &String| {
                path != *records
                    && (!has_usual_name(records) || has_usual_name(path) || !is_beside(path))
            };
            self.others.iter().all(is_beside) && !self.arrays.iter().any(is_rival)
        };
        self.arrays
            .iter()
            .take(CHOICES_MAX)
            .find(is_alone)
            .map(String::as_str)
    }

    /// The paths of all that is left out if the documents are in `records`. The type of GeoJSON
    /// says nothing about them.
    fn beside<'a>(&'a self, records: &'a str) -> impl Iterator<Item = &'a String> {
        let is_of_format = move |path: &str| {
            records == "features" && (path == "type" || path == "bbox" || path.starts_with("crs."))
        };
        self.others
            .iter()
            .chain(&self.arrays)
            .filter(move |path| *path != records && !is_of_format(path))
    }

    /// Whether there is nothing but paging and counts beside the records.
    fn has_only_paging(&self, records: &str) -> bool {
        let has_pages = self.others.iter().any(|path| path.ends_with("_page"));
        let is_paging = |name: &str| {
            words::is_of_paging(name)
                || words::is_of_counts(name)
                || (has_pages && BESIDE_PAGE.contains(&name))
        };
        self.beside(records).all(|path| {
            path.strip_prefix("hits.")
                .unwrap_or(path)
                .split('.')
                .any(is_paging)
        })
    }

    /// Whether the records are named as only those of an answer are, or have nothing beside them
    /// but paging and what describes a list.
    fn is_envelope(&self, records: &str) -> bool {
        let is_of_parts = records
            .rsplit('.')
            .next()
            .is_some_and(|name| PARTS.contains(&name.to_lowercase().as_str()));
        let has_pages = self.beside(records).any(|path| words::is_of_paging(path));
        let is_paging = |name: &str| {
            words::is_of_paging(name) || words::is_of_counts(name) || BESIDE_PAGE.contains(&name)
        };
        (has_usual_name(records) && !is_of_parts)
            || self.beside(records).all(|path| {
                path.split('.')
                    .any(|name| words::is_of_list(name) || (has_pages && is_paging(name)))
            })
    }

    /// An order has a `total` and `items` too, so counts alone do not make a page.
    fn is_first_page(&self, records: &str) -> bool {
        self.has_only_paging(records)
            && (self.beside(records).next().is_none()
                || self.beside(records).any(|path| words::is_of_paging(path)))
    }
}

fn has_usual_name(path: &str) -> bool {
    path.rsplit('.')
        .next()
        .is_some_and(|name| RECORDS.contains(&name.to_lowercase().as_str()))
}

/// Whether the objects of a text, apart from one that is cut off, are envelopes with their records
/// at `path`.
fn are_pages(mut text: &str, path: &str) -> bool {
    let next = || {
        let (page, rest) = text.split_at_checked(value_length(text, false)?)?;
        text = after_commas(rest);
        Some(page)
    };
    let is_page = |page: &str| {
        let contents = Contents::of(page);
        // The last page may be empty.
        let is_empty =
            contents.arrays.is_empty() && contents.others.iter().any(|other| other == path);
        (is_empty || contents.records() == Some(path)) && contents.has_only_paging(path)
    };
    std::iter::from_fn(next)
        .take(PAGES_MAX)
        .all(|page| page.starts_with('{') && is_page(page))
}

/// Whether the items of an array begin with an object of paging and another array, as the answers
/// of the World Bank do.
fn begin_with_paging(items: &str) -> bool {
    let (first, rest) = items
        .split_at_checked(value_length(items, true).unwrap_or(0))
        .unwrap_or_default();
    first.starts_with('{') && after_commas(rest).starts_with('[') && {
        let contents = Contents::of(first);
        contents.arrays.is_empty() && contents.others.iter().any(|path| words::is_of_paging(path))
    }
}

impl Records {
    pub(crate) fn at(path: &str) -> Self {
        Self {
            path: path.trim_start_matches(WHOLE).to_owned(),
            ..Self::default()
        }
    }

    /// Looks into a file that is one object, the pages of an answer, or an array of strings.
    /// Returns `None` for plain documents.
    pub(crate) fn detect(head: &str, known: &[String]) -> Option<(Records, Option<Question>)> {
        let head = Some(head.trim_start()).filter(|head| head.starts_with(['{', '[']))?;
        let (first, rest) = head.split_at(value_length(head, true)?);
        let rest = after_commas(rest);
        if let Some(items) = first.strip_prefix('[') {
            let has_strings = rest.is_empty() && items.trim_start().starts_with('"');
            let has_paging = begin_with_paging(items.trim_start());
            return (has_strings || has_paging).then(|| {
                (
                    Records {
                        has_strings,
                        has_paging,
                        ..Records::default()
                    },
                    None,
                )
            });
        }
        let contents = Contents::of(first);
        let Contents {
            arrays,
            maps,
            others,
        } = &contents;
        let paths: Vec<&str> = arrays
            .iter()
            .take(CHOICES_MAX)
            .chain(maps.first())
            .map(String::as_str)
            .collect();
        let top = |path: &str| path.split('.').next().unwrap_or_default().to_owned();
        if others
            .iter()
            .any(|path| ["_id", "_source"].contains(&top(path).as_str()))
        {
            return None;
        }
        if let Some((rows, other)) =
            frame::find(first).filter(|(rows, _)| rest.is_empty() && !known.contains(rows))
        {
            let question = other.map(|other| {
                let text = format!(
                    "it is one object, which may be a document or a table in {}, without {}",
                    shown(&rows),
                    shown(&other)
                );
                Question::new(text, [("records", rows.as_str()), ("records", WHOLE)])
            });
            return Some((
                Records::at(if question.is_some() { WHOLE } else { &rows }),
                question,
            ));
        }
        let has_dimension = rest.is_empty() && others.iter().any(|path| path == frame::DIMENSION);
        if has_dimension
            && first.contains("\"COLUMNS\"")
            && !known.iter().any(|name| name == frame::DIMENSION)
        {
            let text = "it lists a sheet by columns, and can only be one document; for its rows, fetch it with majorDimension=ROWS";
            return Some((
                Records::at(WHOLE),
                Some(Question::new(text.to_owned(), [("records", WHOLE)])),
            ));
        }
        if let Some(question) = rest
            .is_empty()
            .then(|| by_columns::question(first))
            .flatten()
        {
            return Some((Records::at(WHOLE), Some(question)));
        }
        if known.contains(&top(paths.first()?)) {
            return None;
        }
        let certain = contents.records();
        if !rest.is_empty() {
            return certain
                .filter(|path| {
                    has_usual_name(path) && contents.is_first_page(path) && are_pages(rest, path)
                })
                .map(|path| (Records::at(path), None));
        }
        let mut lines = head.lines().map(str::trim_end);
        let is_damaged_line = !lines.next()?.ends_with(['[', ',', '{', ':'])
            && lines.next().is_some_and(|line| line.starts_with('{'));
        if is_damaged_line {
            return None;
        }
        let certain = certain.filter(|path| contents.is_envelope(path));
        let question = certain.is_none().then(|| {
            let text = format!(
                "it is one object, which may be a document or hold the documents in {}",
                shown(paths[0])
            );
            Question::new(
                text,
                paths.iter().chain(&[WHOLE]).map(|path| ("records", *path)),
            )
        });
        Some((Records::at(certain.unwrap_or(WHOLE)), question))
    }

    fn set_header(&mut self, header: Vec<String>) {
        (self.columns, self.header) = (field_names(&header), header);
    }

    pub(crate) fn header_warning(&self, file: &str) -> Option<Question> {
        if !self.is_header_assumed {
            return None;
        }
        let first = shown(self.header.first()?);
        let text = format!(
            "{file}: the row that begins with {first} is taken for the names of the columns; if it is data, add a row of names"
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }

    pub(crate) fn other_records_warning(&self, file: &str) -> Option<Question> {
        let path = self.other_records.as_deref()?;
        let text = format!("{file}: {} has objects too, and is left out", shown(path));
        Some(Question::new(text, [("records", path), ("records", WHOLE)]))
    }

    /// Says what is still open at the end of the file.
    pub(crate) fn unclosed(&self) -> Option<&'static str> {
        if self.is_in_array {
            Some("array")
        } else {
            self.open.first().map(|_| "object")
        }
    }

    pub(crate) fn step<'a>(&mut self, text: &'a str, is_last: bool) -> Step<'a> {
        let blank = text.len() - after_commas(text).len();
        if blank > 0 {
            return (blank < text.len() || is_last).then_some((blank, None));
        }
        let has_envelope = !self.path.is_empty();
        match (text.as_bytes()[0], self.open.last()) {
            (b']', _) if self.is_in_page => self.is_in_page = false,
            (b']', _) if self.is_in_array => self.is_in_array = false,
            (b'[', _) if self.is_in_array && self.has_paging && !self.is_in_page => {
                self.is_in_page = true
            }
            (b'{', _) if self.is_in_array && self.has_paging && !self.is_in_page => {
                return Some((
                    value_length(text, is_last)?,
                    Some(Ok(Content::Skipped(Skip::Envelope))),
                ));
            }
            (b'[', _) if self.is_in_array && self.is_at_first_row && self.columns.is_empty() => {
                return self.header_row(text, is_last);
            }
            (b'[', _) if self.is_in_array && !self.columns.is_empty() => {
                return frame::record(&self.columns, text, is_last);
            }
            (first, _) if self.is_in_array && self.has_strings && first != b'{' => {
                return value_record(text, is_last);
            }
            _ if self.is_in_array => return record(text, 0, None, is_last),
            (b'[', None) if !has_envelope => self.is_in_array = true,
            // The pages of an answer may stand in an array.
            (b'[' | b']', None) if has_envelope => {}
            (b'{', None) if has_envelope => self.open.push(String::new()),
            (_, None) => return record(text, 0, None, is_last),
            (b'}', Some(_)) => {
                self.open.pop();
            }
            (_, Some(prefix)) => {
                let Some((name, value)) = member(text) else {
                    return record(text, 0, None, is_last);
                };
                let path = format!("{prefix}{name}");
                let start = text.len() - value.len();
                if self.path.strip_prefix(prefix.as_str()) == Some(MEMBERS) {
                    return record(text, start, Some(name), is_last);
                } else if path == self.path && value.starts_with('[') {
                    (self.is_in_array, self.is_at_first_row) = (true, true);
                } else if path == self.path && value.starts_with('{') {
                    return record(text, start, None, is_last);
                } else if value.starts_with('{') && self.path.starts_with(&format!("{path}.")) {
                    self.open.push(format!("{path}."));
                } else {
                    let length = value_length(value, is_last)?;
                    if name == frame::COLUMNS && self.path.starts_with(prefix.as_str()) {
                        self.set_header(frame::names(&value[..length]).unwrap_or_default());
                    }
                    let has_objects = value
                        .strip_prefix('[')
                        .is_some_and(|items| items.trim_start().starts_with('{'));
                    if has_objects && (has_usual_name(&name) || !words::is_of_envelope(&name)) {
                        self.other_records.get_or_insert(path);
                    }
                    return Some((start + length, Some(Ok(Content::Skipped(Skip::Envelope)))));
                }
                return Some((start + 1, None));
            }
        }
        Some((1, None))
    }

    fn header_row<'a>(&mut self, text: &'a str, is_last: bool) -> Step<'a> {
        let length = value_length(text, is_last)?;
        self.is_at_first_row = false;
        let Some(header) = frame::header(&text[..length]) else {
            return record(text, 0, None, is_last);
        };
        self.is_header_assumed = header.iter().any(|name| Kind::of(name).is_value())
            || !header.iter().any(|name| words::is_usual_name(name));
        self.set_header(header);
        Some((length, Some(Ok(Content::Skipped(Skip::Header)))))
    }
}

/// Makes a document of a value that is no object.
fn value_record(text: &str, is_last: bool) -> Step<'_> {
    let length = value_length(text, is_last)?;
    let source = format!("{{\"{VALUE}\":{}}}", text[..length].trim_end());
    let document = object(&source).map(|fields| Document {
        source: source.into(),
        fields,
        ..Document::default()
    });
    Some((length, Some(document.map(Content::Document))))
}

/// Reads the value from the byte `start` on.
fn record(text: &str, start: usize, key: Option<String>, is_last: bool) -> Step<'_> {
    let end = start + value_length(&text[start..], is_last)?;
    let document = Document::read(&text[start..end]).map(|document| Document {
        id: document.id.clone().or(key),
        ..document
    });
    Some((end, Some(document.map(Content::Document))))
}
