//! Reads the actions of a bulk file.

use super::csv;
use super::document::object;
use super::reader::{Content, Step, line_of};
use serde_json::{Map, Value};

const ACTIONS: [&str; 4] = ["create", "delete", "index", "update"];

pub(crate) fn is_action(line: &Map<String, Value>) -> bool {
    line.len() == 1
        && line
            .iter()
            .all(|(name, metadata)| ACTIONS.contains(&name.as_str()) && metadata.is_object())
}

pub(crate) fn action(text: &str, is_last: bool) -> Step<'_> {
    let length = csv::line_length(text, is_last)?;
    let Some(line) = line_of(&text[..length]) else {
        return Some((length, None));
    };
    let first = object(line).map(|line| {
        Some(line)
            .filter(is_action)
            .and_then(|line| line.into_iter().next())
    });
    let (name, metadata) = match first {
        Ok(Some((name, Value::Object(metadata)))) => (name, metadata),
        Ok(_) => {
            return Some((
                length,
                Some(Err(
                    "it is not an action, and none stands before it".to_owned()
                )),
            ));
        }
        Err(reason) => return Some((length, Some(Err(reason)))),
    };
    if name == "delete" {
        return Some((length, Some(Ok(Content::Action(name, metadata, None)))));
    }
    let start = text.len() - text[length..].trim_start().len();
    let end = start + csv::line_length(&text[start..], is_last)?;
    let source = text[start..end].trim_end();
    match object(source) {
        Ok(fields) if !is_action(&fields) => Some((
            end,
            Some(Ok(Content::Action(name, metadata, Some((source, fields))))),
        )),
        Err(reason) if !source.is_empty() => Some((end, Some(Err(reason)))),
        _ => Some((
            length,
            Some(Err(
                "the action has no document; --format ndjson loads such lines as documents"
                    .to_owned(),
            )),
        )),
    }
}
