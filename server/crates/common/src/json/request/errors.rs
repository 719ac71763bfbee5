//! The errors of OpenSearch's `ObjectParser`. `parser` is the name that they give to the object.

use crate::error::{Error, Result};
use crate::json::{Location, Node};
use crate::settings::nearest;

/// `[1:30] [terms] what`
pub fn located(parser: &str, (line, column): Location, what: &str, cause: Option<Error>) -> Error {
    Error::XContentParse {
        reason: format!("[{line}:{column}] [{parser}] {what}"),
        cause: cause.map(Box::new),
    }
}

/// Rejects anything but an object.
pub fn expect_object(parser: &str, node: &Node<'_>) -> Result<()> {
    if node.is_object() {
        return Ok(());
    }
    Err(located(
        parser,
        node.location,
        &format!("Expected START_OBJECT but was: {}", node.kind_name()),
        None,
    ))
}

/// `[1:19] [bool] unknown field [mst] did you mean [must]?`, with the hint taken from `known`.
pub fn unknown_field(parser: &str, key: &str, value: &Node<'_>, known: &[&str]) -> Error {
    let hint = nearest(known.iter().copied(), key)
        .map(|near| format!(" did you mean [{near}]?"))
        .unwrap_or_default();
    located(
        parser,
        value.key_location,
        &format!("unknown field [{key}]{hint}"),
        None,
    )
}

/// `[1:26] [bool] must doesn't support values of type: VALUE_NUMBER`
pub fn wrong_kind(parser: &str, key: &str, value: &Node<'_>) -> Error {
    located(
        parser,
        value.location,
        &format!(
            "{key} doesn't support values of type: {}",
            value.kind_name()
        ),
        None,
    )
}

/// `[1:35] [bool] failed to parse field [must]`
pub fn failed_exactly_at(parser: &str, key: &str, location: Location, cause: Error) -> Error {
    located(
        parser,
        location,
        &format!("failed to parse field [{key}]"),
        Some(cause),
    )
}

/// As [`failed_exactly_at`], with the location of the cause if it has one.
pub fn failed_at(parser: &str, key: &str, location: Location, cause: Error) -> Error {
    let mut chain = std::iter::successors(Some(&cause), |error| error.cause());
    let named = chain.find_map(|error| {
        if let Error::Parsing { position, .. } = error {
            *position
        } else {
            None
        }
    });
    failed_exactly_at(parser, key, named.unwrap_or(location), cause)
}
