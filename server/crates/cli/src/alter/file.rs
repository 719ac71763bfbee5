//! Reads the files of `--mapping` and `--settings`, as editors and shells save them.

use serde_json::{Map, Value};
use std::path::Path;
use tandem_common::env::fs;
use tandem_common::{Error, Result, charset, json};

/// Returns the object in a file. It may stand alone, under the key `section`, or as in the response
/// of `GET /INDEX/_mapping`.
pub(super) fn read(path: &Path, section: &str) -> Result<Map<String, Value>> {
    parse(&fs::read(path)?, section)
        .map_err(|error| Error::illegal_argument(format!("{}: {error}", path.display())))
}

fn parse(bytes: &[u8], section: &str) -> Result<Map<String, Value>> {
    let text = decode(bytes)?;
    if text.trim().is_empty() {
        return Err(Error::illegal_argument("the file is empty"));
    }
    let whole = json::parse(text.as_bytes())?;
    let content = match only_entry(&whole) {
        Some((key, inner)) if key == section => inner,
        // Under these two, the key is the user's own.
        Some(("properties" | "_meta", _)) | None => &whole,
        Some((_, index)) => only_entry(index)
            .filter(|(key, _)| *key == section)
            .map_or(&whole, |(_, inner)| inner),
    };
    content
        .as_object()
        .cloned()
        .ok_or_else(|| Error::illegal_argument("expected a JSON object"))
}

fn only_entry(value: &Value) -> Option<(&str, &Value)> {
    let (key, inner) = value
        .as_object()
        .filter(|object| object.len() == 1)?
        .iter()
        .next()?;
    Some((key.as_str(), inner))
}

fn decode(bytes: &[u8]) -> Result<String> {
    let marked = charset::of_head(bytes);
    let Some(encoding) = marked.or_else(|| charset::guess(bytes)) else {
        return Ok(String::from_utf8_lossy(bytes).into_owned());
    };
    let (text, is_damaged) = encoding.decode_with_bom_removal(bytes);
    if is_damaged {
        return Err(Error::illegal_argument(format!(
            "the file is not valid {}; save it as UTF-8",
            encoding.name()
        )));
    }
    // A wrong guess would silently change field names and stop words.
    if marked.is_none() && encoding.name() != "UTF-8" {
        let sample = text
            .split('"')
            .find(|part| !part.is_ascii())
            .unwrap_or_default();
        crate::complain(&format!(
            "a file is read as {}; if \"{sample}\" is wrong, save it as UTF-8",
            encoding.name()
        ));
    }
    Ok(text.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAPPING: &str = r#"{"properties":{"größe":null}}"#;

    fn parsed(bytes: &[u8]) -> String {
        parse(bytes, "mappings").map_or_else(
            |error| error.to_string(),
            |object| Value::Object(object).to_string(),
        )
    }

    #[test]
    fn the_usual_encodings_give_the_same_object() {
        let marked = format!("\u{feff}{MAPPING}\r\n");
        let files: [Vec<u8>; 5] = [
            MAPPING.into(),
            marked.as_str().into(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            MAPPING
                .chars()
                .map(|letter| u8::try_from(letter).unwrap())
                .collect(),
        ];
        for bytes in files {
            assert_eq!(parsed(&bytes), MAPPING);
        }
    }

    #[test]
    fn a_wrapper_is_removed_but_not_a_field_of_its_name() {
        assert_eq!(
            parsed(format!(r#"{{"mappings":{MAPPING}}}"#).as_bytes()),
            MAPPING
        );
        assert_eq!(
            parsed(format!(r#"{{"orders":{{"mappings":{MAPPING}}}}}"#).as_bytes()),
            MAPPING
        );
        let field = r#"{"properties":{"mappings":{"type":"text"}}}"#;
        assert_eq!(parsed(field.as_bytes()), field);
        assert_eq!(parsed(b"[]"), "expected a JSON object");
        assert_eq!(parsed(b"\n"), "the file is empty");
    }
}
