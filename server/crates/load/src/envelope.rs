//! Finds the records of a JSON file: its objects, those of its array, or those inside an envelope such as `{"results": […]}`.

use super::account::Skip;
use super::document::Document;
use super::json::{after_commas, member, value_length};
use super::reader::{Content, Step};
use super::{Question, shown};
use serde::{Deserialize, Serialize};

/// The path of records that are the file's own objects.
const WHOLE: &str = ".";
/// The last part of the path of records that are the members of an object, and have its keys as their ids.
const MEMBERS: &str = "*";
const DEPTH_MAX: usize = 4;
const CHOICES_MAX: usize = 8;
/// What APIs call their records, and what they put beside them.
const RECORDS: [&str; 10] = ["results", "data", "features", "hits", "records", "rows", "value", "docs", "documents", "result"];
const BESIDE: [&str; 18] = [
    "count",
    "total",
    "next",
    "previous",
    "page",
    "limit",
    "offset",
    "meta",
    "link",
    "status",
    "success",
    "ok",
    "kind",
    "version",
    "description",
    "source",
    "has_more",
    "pagination",
];
/// An array of this length, without a rival, is what its file is about.
const MANY: usize = 20;

/// The place in a file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Records {
    /// Of the records in their envelope; empty if there is none.
    pub(crate) path: String,
    /// The path of each open object of the envelope, with a dot at its end.
    open: Vec<String>,
    is_in_array: bool,
}

/// What an object at the beginning of a file holds.
#[derive(Default)]
struct Contents {
    /// The paths of arrays of objects, and their lengths up to [`MANY`].
    arrays: Vec<(String, usize)>,
    /// The paths of objects that have nothing but objects, and several.
    maps: Vec<String>,
    /// The paths of the other members.
    others: Vec<String>,
}

impl Contents {
    fn add(&mut self, object: &str, prefix: &str, depth: usize) {
        let (mut rest, mut objects, mut members) = (&object[1..], 0, 0);
        while let Some((name, value)) = member(after_commas(rest)) {
            let (path, length) = (format!("{prefix}{name}"), value_length(value, true).unwrap_or(value.len()));
            match value.strip_prefix('[').map(count_objects) {
                Some(count @ 1..) => self.arrays.push((path, count)),
                None if value.starts_with('{') && depth < DEPTH_MAX => self.add(&value[..length], &format!("{path}."), depth + 1),
                _ => self.others.push(path),
            }
            (rest, objects, members) = (&value[length..], objects + usize::from(value.starts_with('{')), members + 1);
        }
        if objects == members && members > 1 && depth < 2 {
            self.maps.insert(0, format!("{prefix}{MEMBERS}"));
        }
    }
}

fn count_objects(mut items: &str) -> usize {
    let next = || {
        let item = Some(after_commas(items)).filter(|item| item.starts_with('{'))?;
        items = &item[value_length(item, true)?..];
        Some(())
    };
    std::iter::from_fn(next).take(MANY).count()
}

impl Records {
    pub(crate) fn at(path: &str) -> Self {
        Self { path: path.trim_start_matches(WHOLE).to_owned(), ..Self::default() }
    }

    /// Looks into a file that is one object. Returns `None` for other files, and for one that is a plain document.
    pub(crate) fn detect(head: &str, known: &[String]) -> Option<(Records, Option<Question>)> {
        let head = Some(head.trim_start()).filter(|head| head.starts_with('{'))?;
        let mut lines = head.lines().map(str::trim_end);
        let is_damaged_line = !lines.next()?.ends_with(['[', ',', '{', ':']) && lines.next().is_some_and(|line| line.starts_with('{'));
        if is_damaged_line || !after_commas(&head[value_length(head, true)?..]).is_empty() {
            return None;
        }
        let mut contents = Contents::default();
        contents.add(head, "", 0);
        let Contents { arrays, maps, others } = contents;
        let paths: Vec<&str> =
            arrays.iter().map(|(path, _)| path.as_str()).take(CHOICES_MAX).chain(maps.iter().map(String::as_str).take(1)).collect();
        let top = |path: &str| path.split('.').next().unwrap_or_default().to_owned();
        if others.iter().any(|path| ["_id", "_source"].contains(&top(path).as_str())) || known.contains(&top(paths.first()?)) {
            return None;
        }
        let is_usual = |path: &&str| path.rsplit('.').next().is_some_and(|name| RECORDS.contains(&name.to_lowercase().as_str()));
        let is_beside = |path: &String| BESIDE.iter().any(|word| top(path).to_lowercase().trim_start_matches('_').starts_with(word));
        let usual: Vec<&str> = arrays.iter().map(|(path, _)| path.as_str()).filter(is_usual).collect();
        let certain = match (&arrays[..], &usual[..]) {
            ([(path, count)], _) if *count == MANY || !usual.is_empty() || others.iter().all(is_beside) => Some(path.as_str()),
            (_, [path]) if arrays.iter().all(|(other, _)| other == path || is_beside(other) || top(other) == "aggregations") => Some(*path),
            _ => None,
        };
        let question = certain.is_none().then(|| {
            let text = format!("it is one object, which may be a document or hold the documents in {}", shown(paths[0]));
            Question::new(text, paths.iter().chain(&[WHOLE]).map(|path| ("records", *path)))
        });
        Some((Records::at(certain.unwrap_or(WHOLE)), question))
    }

    /// Says what is still open at the end of the file.
    pub(crate) fn unclosed(&self) -> Option<&'static str> {
        if self.is_in_array { Some("array") } else { self.open.first().map(|_| "object") }
    }

    pub(crate) fn step<'a>(&mut self, text: &'a str, is_last: bool) -> Step<'a> {
        let blank = text.len() - after_commas(text).len();
        if blank > 0 {
            return (blank < text.len() || is_last).then_some((blank, None));
        }
        let has_envelope = !self.path.is_empty();
        match (text.as_bytes()[0], self.open.last()) {
            (b']', _) if self.is_in_array => self.is_in_array = false,
            _ if self.is_in_array => return record(text, 0, None, is_last),
            (b'[', None) if !has_envelope => self.is_in_array = true,
            // The pages of an answer may stand in an array.
            (b'[' | b']', None) if has_envelope => {}
            (b'{', None) if has_envelope => self.open.push(String::new()),
            (_, None) => return record(text, 0, None, is_last),
            (b'}', Some(_)) => drop(self.open.pop()),
            (_, Some(prefix)) => {
                let Some((name, value)) = member(text) else { return record(text, 0, None, is_last) };
                let (path, start) = (format!("{prefix}{name}"), text.len() - value.len());
                if self.path.strip_prefix(prefix.as_str()) == Some(MEMBERS) {
                    return record(text, start, Some(name), is_last);
                } else if path == self.path && value.starts_with('[') {
                    self.is_in_array = true;
                } else if path == self.path && value.starts_with('{') {
                    return record(text, start, None, is_last);
                } else if value.starts_with('{') && self.path.starts_with(&format!("{path}.")) {
                    self.open.push(format!("{path}."));
                } else {
                    return Some((start + value_length(value, is_last)?, Some(Ok(Content::Skipped(Skip::Envelope)))));
                }
                return Some((start + 1, None));
            }
        }
        Some((1, None))
    }
}

/// Reads the value from the byte `start` on.
fn record(text: &str, start: usize, key: Option<String>, is_last: bool) -> Step<'_> {
    let end = start + value_length(&text[start..], is_last)?;
    let document = Document::read(&text[start..end]).map(|document| Document { id: document.id.clone().or(key), ..document });
    Some((end, Some(document.map(Content::Document))))
}
