//! `wrapper` and `template`, which resolve to the query inside them.

use super::{Query, parsing_at, text};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use tandem_common::json::{Node, parse_tree};
use tandem_common::{Error, Result};

pub(super) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut fields = body.fields();
    let (key, value) = fields
        .next()
        .ok_or_else(|| parsing_at(body.close, "[wrapper] query malformed"))??;
    if key != "query" {
        return Err(parsing_at(
            value.key_location,
            format!("[wrapper] query malformed, expected `query` but was {key}"),
        ));
    }
    if let Some(next) = fields.next() {
        return Err(parsing_at(
            next?.1.key_location,
            "[wrapper] malformed query, expected [END_OBJECT] but found [FIELD_NAME]",
        ));
    }
    let json = decode_base64(&text(value)?).map_err(|cause| Error::JsonParse {
        reason: format!("Failed to decode VALUE_STRING as base64: {cause}"),
    })?;
    match json.trim_ascii_start().first() {
        None => Err(Error::illegal_argument(
            "query source text cannot be null or empty",
        )),
        Some(b'{') => Query::parse_at(&parse_tree(&json)?, depth + 1),
        Some(_) => Err(Error::XContentParse {
            reason: "Failed to derive xcontent".to_owned(),
            cause: None,
        }),
    }
}

/// Only the processors of OpenSearch's machine learning plugin fill in the variables of a template.
pub(super) fn parse_template(body: &Node<'_>, depth: usize) -> Result<Query> {
    Query::parse_at(body, depth + 1)
}

/// Accepts line breaks and missing padding.
pub(super) fn decode_base64(text: &str) -> Result<Vec<u8>> {
    let compact: String = text.split_ascii_whitespace().collect();
    STANDARD_NO_PAD
        .decode(compact.trim_end_matches('='))
        .map_err(|cause| Error::illegal_argument(format!("Illegal base64 content: {cause}")))
}
