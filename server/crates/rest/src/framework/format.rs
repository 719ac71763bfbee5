//! Body formats other than JSON. A request body is converted to JSON before it is parsed, and a
//! response is converted last.

mod transcode;
mod yaml_depth;

use super::render;
use bytes::Bytes;
use tandem_action::memory::Permit;
use tandem_common::json::{Node, to_bytes};
use tandem_common::{Error, Result, budget};
use transcode::{Binary, Decoded};

/// The optional self-described CBOR tag (RFC 8949, 3.4.6).
const CBOR_MARK: &[u8] = &[0xd9, 0xd9, 0xf7];

/// The maximum memory that the decoded values take per byte of a body.
const VALUE_BYTES: u64 = 32;

/// The format of a body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Format {
    /// JSON, or lines of it.
    #[default]
    Json,
    /// The first document of a YAML text.
    Yaml,
    /// RFC 8949.
    Cbor,
    /// Jackson's binary JSON.
    Smile,
}

impl Format {
    /// Returns the format of a media type; `None` if it is unsupported.
    pub(crate) fn of_type(kind: &str) -> Option<Self> {
        let name = kind
            .split(';')
            .next()
            .unwrap_or_default()
            .trim()
            .to_ascii_lowercase();
        Some(match name.as_str() {
            "application/json"
            | "application/x-ndjson"
            | "application/vnd.opensearch+json"
            | "application/vnd.opensearch+x-ndjson"
            | "application/vnd.elasticsearch+json" => Self::Json,
            "application/yaml" => Self::Yaml,
            "application/cbor" => Self::Cbor,
            "application/smile" => Self::Smile,
            _ => return None,
        })
    }

    /// The format that the parameter `format` names.
    pub(crate) fn of_name(name: &str) -> Option<Self> {
        Self::of_type(&format!("application/{name}"))
    }

    /// The media type of a response.
    pub(crate) fn content_type(self) -> &'static str {
        match self {
            Self::Json => "application/json; charset=UTF-8",
            Self::Yaml => "application/yaml",
            Self::Cbor => "application/cbor",
            Self::Smile => "application/smile",
        }
    }

    /// Converts a body to JSON. The decoded values are charged to `permit` during the conversion.
    ///
    /// # Errors
    /// The body is malformed or has a value that JSON cannot represent, or the in-flight memory
    /// limit is exceeded.
    pub(crate) fn to_json(self, body: Bytes, permit: &mut Permit) -> Result<Bytes> {
        let read = match self {
            Self::Json => return Ok(body),
            Self::Yaml => read_yaml,
            Self::Cbor => read_cbor,
            Self::Smile => {
                |body: &[u8]| serde_smile::from_slice(body).map_err(|error| refused(&error))
            }
        };
        let room = body.len() as u64 * VALUE_BYTES;
        permit.grow(room)?;
        let json = Bytes::from(budget::guarded(|| {
            render::json(&read(&body)?).map_err(|error| refused(&error))
        })?);
        permit.shrink(room);
        Ok(json)
    }

    /// Serializes a response.
    ///
    /// # Errors
    /// Never for a value that came from JSON.
    pub(crate) fn write(self, value: &Node<'_>) -> Result<Vec<u8>> {
        Ok(match self {
            Self::Json => to_bytes(value)?.into(),
            Self::Yaml => render::yaml(value),
            Self::Cbor => {
                let mut bytes = Vec::new();
                ciborium::into_writer(&Binary(value), &mut bytes)
                    .map_err(|error| Error::internal(error.to_string()))?;
                bytes
            }
            Self::Smile => serde_smile::to_vec(&Binary(value))
                .map_err(|error| Error::internal(error.to_string()))?,
        })
    }
}

fn read_yaml(body: &[u8]) -> Result<Decoded> {
    yaml_depth::check(body)?;
    serde_norway::from_slice(body).map_err(|error| refused(&error))
}

fn read_cbor(body: &[u8]) -> Result<Decoded> {
    let mut rest = body.strip_prefix(CBOR_MARK).unwrap_or(body);
    let value = ciborium::from_reader(&mut rest).map_err(|error| refused(&error))?;
    if rest.is_empty() {
        Ok(value)
    } else {
        Err(refused(&"something follows the value"))
    }
}

fn refused(error: &dyn std::fmt::Display) -> Error {
    Error::JsonParse {
        reason: error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use tandem_action::memory::RequestMemory;
    use tandem_common::{Action, Settings};

    fn read(format: Format, body: impl Into<Bytes>) -> Result<Value> {
        let mut permit = RequestMemory::new(&Settings::new())
            .unwrap()
            .enter(Action("test"), None);
        let json = format.to_json(body.into(), &mut permit)?;
        assert_eq!(permit.bytes(), 0);
        tandem_common::json::parse(&json)
    }

    #[test]
    fn every_format_round_trips() {
        let wide = format!("[{},{},{}]", u64::MAX, i128::MIN, u128::MAX);
        let text =
            format!(r#"{{"a":[1,-2,2.5,"x: \"é\"\n",null,true,{{"b":{wide}}}],"c":{{}},"d":[]}}"#);
        let root = tandem_common::json::parse_tree(text.as_bytes()).unwrap();
        let mut permit = RequestMemory::new(&Settings::new())
            .unwrap()
            .enter(Action("test"), None);
        for format in [Format::Json, Format::Yaml, Format::Cbor, Format::Smile] {
            assert_eq!(
                format
                    .to_json(format.write(&root).unwrap().into(), &mut permit)
                    .unwrap(),
                text,
                "{format:?}"
            );
            assert_eq!(Format::of_type(format.content_type()), Some(format));
        }
    }

    #[test]
    fn bodies_that_cannot_become_json_are_rejected() {
        assert_eq!(
            read(Format::Cbor, [CBOR_MARK, b"\xa1\x61a\x01"].concat()).unwrap(),
            json!({"a": 1})
        );
        assert!(
            read(Format::Cbor, "\u{1}\u{1}").is_err()
                && read(Format::Cbor, &b"\xa1\x61a\x41\x01"[..]).is_err()
        );
        assert!(read(Format::Yaml, "a: [").is_err() && read(Format::Smile, "{}").is_err());
        // Each nesting level takes only one byte, so the recursion depth must be bounded.
        let deep = |start: &[u8], level: u8| [start, &[level; 1_000_000]].concat();
        assert!(
            read(Format::Cbor, deep(b"", 0x81)).is_err()
                && read(Format::Smile, deep(b":)\n\0", 0xf8)).is_err()
        );
        assert!(matches!(
            read(Format::Yaml, deep(b"", b'[')),
            Err(Error::StreamConstraints { .. })
        ));
    }

    #[test]
    fn only_the_true_depth_of_yaml_counts() {
        for level in [r#"["]","#, "{']': ", "[ # ]\n", "[ # ]\u{85}", r#"["\"]","#] {
            let refused = read(
                Format::Yaml,
                format!("a: {}1{}", level.repeat(200_000), "]".repeat(200_000)),
            );
            assert!(
                matches!(refused, Err(Error::StreamConstraints { .. })),
                "{level}"
            );
        }

        let brackets = "[{".repeat(2_000);
        for (text, value) in [
            ("'B'", "B"),
            ("\"B\"", "B"),
            ("xB", "xB"),
            ("x # B", "x"),
            ("|-\n  B", "B"),
        ] {
            let found = read(Format::Yaml, format!("a: {text}").replace('B', &brackets));
            assert_eq!(found.unwrap(), json!({"a": value.replace('B', &brackets)}));
        }
        assert!(read(Format::Yaml, format!("a: [{}]", "[1],".repeat(2_000))).is_ok());
        assert!(
            read(
                Format::Yaml,
                format!("{}{}", "[".repeat(128), "]".repeat(128))
            )
            .is_ok()
        );
    }
}
