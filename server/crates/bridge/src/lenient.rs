//! Reads answers that quote sources which are not JSON.
//!
//! OpenSearch takes a document with comments, a byte order mark, or UTF-8 as Java writes it, and
//! copies its bytes into each answer. Such an answer is repaired here. A source that is JSON keeps
//! its bytes, and another is repaired alike in every answer.

use serde::de::DeserializeOwned;

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();
const ID: &[u8] = br#""_id":"#;
const SOURCE: &[u8] = br#""_source":"#;
/// What a server writes after a source. A `//` comment at the end of a source has no line break
/// that would end it.
const AFTER_SOURCE: [&[u8]; 3] = [br#","sort":["#, br#"},{"_index":"#, b"}]}"];

/// Parses an answer. The error names the document whose source is beyond repair.
pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    match serde_json::from_slice(body) {
        Err(error) if !error.is_data() => {}
        parsed => return parsed.map_err(|error| error.to_string()),
    }
    let repaired = Repaired::of(body);
    serde_json::from_slice(&repaired.text).map_err(|error| match repaired.id_before(&error) {
        Some(id) => format!("the source of the document [{id}] cannot be read; write it again there, as JSON in UTF-8: {error}"),
        None => error.to_string(),
    })
}

struct Repaired {
    text: Vec<u8>,
    /// Where the ids of its documents begin.
    ids: Vec<usize>,
}

impl Repaired {
    fn of(body: &[u8]) -> Self {
        let mut text = Vec::with_capacity(body.len());
        let mut ids = Vec::new();
        let mut rest = body;
        // The second is the depth of the object whose `_source` is being read.
        let mut depth = 0_usize;
        let mut owner = None::<usize>;
        while let Some(first) = rest.first() {
            let length = match rest {
                [b'"', ..] => {
                    if owner.is_none_or(|owner| depth <= owner) {
                        if rest.starts_with(ID) {
                            ids.push(text.len() + ID.len());
                        }
                        owner = rest.starts_with(SOURCE).then_some(depth);
                    }
                    copy_string(rest, &mut text)
                }
                [b'/', b'*' | b'/', ..] => {
                    text.push(b' ');
                    comment_length(
                        rest,
                        if owner == Some(depth) {
                            AFTER_SOURCE.as_slice()
                        } else {
                            &[]
                        },
                    )
                }
                _ if rest.starts_with(BYTE_ORDER_MARK) => BYTE_ORDER_MARK.len(),
                _ => {
                    depth = (depth + usize::from(matches!(first, b'{' | b'[')))
                        .saturating_sub(usize::from(matches!(first, b'}' | b']')));
                    text.push(*first);
                    1
                }
            };
            rest = rest.get(length..).unwrap_or_default();
        }
        Self { text, ids }
    }

    fn id_before(&self, error: &serde_json::Error) -> Option<String> {
        let lines = self
            .text
            .split_inclusive(|byte| *byte == b'\n')
            .take(error.line().saturating_sub(1));
        let offset = lines.map(<[u8]>::len).sum::<usize>() + error.column();
        let start = self
            .ids
            .iter()
            .rfind(|start| error.is_syntax() && **start < offset)?;
        serde_json::Deserializer::from_slice(self.text.get(*start..)?)
            .into_iter::<String>()
            .next()?
            .ok()
    }
}

/// Returns the length of the comment at the start of `text`. One of a line also ends before each of
/// `ends`, and before the last brace.
fn comment_length(text: &[u8], ends: &[&[u8]]) -> usize {
    if text.starts_with(b"/*") {
        return (2..text.len())
            .find(|at| text[*at..].starts_with(b"*/"))
            .map_or(text.len(), |at| at + 2);
    }
    let is_end = |at: &usize| {
        matches!(text[*at], b'\n' | b'\r') || ends.iter().any(|end| text[*at..].starts_with(end))
    };
    (2..text.len())
        .find(is_end)
        .or_else(|| text.iter().rposition(|byte| *byte == b'}'))
        .unwrap_or(text.len())
}

/// Appends the string at the start of `text` in valid UTF-8, and returns its length there.
fn copy_string(text: &[u8], out: &mut Vec<u8>) -> usize {
    out.push(b'"');
    let mut at = 1;
    while let Some(rest @ [first, ..]) = text.get(at..) {
        if let Some((letter, length)) = java_char(rest) {
            if letter.is_ascii() {
                out.extend_from_slice(format!("\\u{:04x}", u32::from(letter)).as_bytes());
            } else {
                out.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
            }
            at += length;
            continue;
        }
        let length = if *first == b'\\' {
            rest.len().min(2)
        } else {
            1
        };
        out.extend_from_slice(&rest[..length]);
        at += length;
        if *first == b'"' {
            break;
        }
    }
    at
}

/// Decodes a character of several bytes as Java's parsers do: it may be longer than it has to be,
/// or a pair of surrogates.
fn java_char(text: &[u8]) -> Option<(char, usize)> {
    let (mut code, mut length) = code_point(text)?;
    if let (0xD800..=0xDBFF, Some((low @ 0xDC00..=0xDFFF, more))) =
        (code, code_point(&text[length..]))
    {
        (code, length) = (
            0x1_0000 + ((code - 0xD800) << 10) + (low - 0xDC00),
            length + more,
        );
    }
    Some((
        char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER),
        length,
    ))
}

fn code_point(text: &[u8]) -> Option<(u32, usize)> {
    let first = *text.first()?;
    let length = Some(first.leading_ones() as usize).filter(|length| (2..=4).contains(length))?;
    let add = |code: u32, byte: &u8| {
        (byte.leading_ones() == 1).then_some((code << 6) | u32::from(byte & 0x3F))
    };
    Some((
        text.get(1..length)?
            .iter()
            .try_fold(u32::from(first & (0x7F >> length)), add)?,
        length,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;
    use serde_json::value::RawValue;
    use std::collections::BTreeMap;

    type Document = BTreeMap<String, Box<RawValue>>;

    const TIDY: &str = r#"{"url": "http://a/*é😀", "q": "\"//", "n": 1.10, "o": {"_id":"inner"}}"#;

    /// Returns the sources of an answer in which `source` is between two tidy ones.
    fn read(source: &[u8]) -> Result<Vec<String>, String> {
        let hit = |id: &str, source: &[u8]| {
            [
                format!(r#"{{"_index":"a","_id":"{id}","_source":"#).as_bytes(),
                source,
                br#","sort":[1]}"#.as_slice(),
            ]
            .concat()
        };
        let hits = [
            hit("1", TIDY.as_bytes()),
            hit("odd", source),
            hit("3", TIDY.as_bytes()),
        ]
        .join(&b',');
        let answer: BTreeMap<String, Vec<Document>> = parse(
            &[
                br#"{"hits":["#.as_slice(),
                hits.as_slice(),
                b"]}".as_slice(),
            ]
            .concat(),
        )?;
        Ok(answer["hits"]
            .iter()
            .map(|hit| hit["_source"].get().to_owned())
            .collect())
    }

    #[test]
    fn what_opensearch_accepts_becomes_json_and_other_sources_keep_their_bytes() {
        let cases: [(&[u8], &str); 8] = [
            (b"{/* \"} */\"a\":1}", r#"{ "a":1}"#),
            (b"{\"a\":1 // }]} \"\n}", "{\"a\":1  \n}"),
            (b"{\"a\":1} // the end", r#"{"a":1}"#),
            (
                b"\xEF\xBB\xBF{\"a\":\"\xEF\xBB\xBF\"}",
                "{\"a\":\"\u{feff}\"}",
            ),
            (b"{\"a\":\"x\xC0\x80y\"}", r#"{"a":"x\u0000y"}"#),
            (b"{\"a\":\"\xC0\xA2\"}", r#"{"a":"\u0022"}"#),
            (b"{\"a\":\"\xED\xA0\xBD\xED\xB8\x80\"}", r#"{"a":"😀"}"#),
            (b"{\"a\":\"\xED\xA0\xBD\"}", "{\"a\":\"\u{fffd}\"}"),
        ];
        for (source, expected) in cases {
            assert_eq!(read(source).unwrap(), [TIDY, expected, TIDY]);
        }
        assert_eq!(
            parse::<Value>(br#"{"_id":"1","_source":{"a":1} // the end}"#).unwrap()["_source"]["a"],
            1
        );
    }

    #[test]
    fn a_source_beyond_repair_is_named_by_its_id() {
        for source in [
            b"{\0\"\0a\0\"\0:\x001\0}\0".as_slice(),
            b"{\"o\":{\"_id\":\"inner\"},\n\"a\":\"\xFF\"}".as_slice(),
        ] {
            let error = read(source).unwrap_err();
            assert!(error.contains("the document [odd]"), "{error}");
        }
        assert!(
            !parse::<Value>(br#"{"_id":"1","_source":{"a""#)
                .unwrap_err()
                .contains("document")
        );
    }
}
