//! Finds the comments above JSON, with which it would pass for CSV.

use super::csv::line_length;
use super::json::{after_commas, begins_object, value_length};
use tandem_common::budget;

/// Returns the length of the comments with which a text begins; 0 unless JSON follows them.
pub(crate) fn length_above_json(text: &str) -> usize {
    let mut rest = text.trim_start();
    let mut has_comment = false;
    while let Some(length) = comment_length(rest) {
        budget::tick();
        rest = rest[length..].trim_start();
        has_comment = true;
    }
    if has_comment && begins_json(rest) {
        text.len() - rest.len()
    } else {
        0
    }
}

fn comment_length(text: &str) -> Option<usize> {
    if ["#", "//", "--"].iter().any(|mark| text.starts_with(mark)) {
        return line_length(text, false);
    }
    text.strip_prefix("/*")?
        .find("*/")
        .map(|inside| inside + "/**/".len())
}

/// Whether a text begins with an array of records.
pub(crate) fn begins_array(text: &str) -> bool {
    text.strip_prefix('[')
        .is_some_and(|inside| inside.trim_start().starts_with(['{', '[', ']', '"']))
}

/// The header of a table may begin with `#`, and its first cells may be JSON. Further cells then
/// follow in their line.
fn begins_json(text: &str) -> bool {
    let after = value_length(text, true)
        .and_then(|length| text.get(length..))
        .unwrap_or_default();
    let beside = after_commas(after.split(['\n', '\r']).next().unwrap_or_default());
    (begins_array(text) || begins_object(text))
        && (beside.is_empty() || beside.starts_with(['{', '[']))
}
