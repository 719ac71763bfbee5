//! A hash of the structure of a search request, which ignores the values that it searches for.

use foldhash::fast::FixedState;
use std::hash::{BuildHasher as _, Hasher as _};

/// Hashes the keys of a JSON text and the lengths of its numbers, but not its values. The searches
/// from one call site of a client mostly have the same hash.
pub(crate) fn shape_of(text: &[u8]) -> u64 {
    let mut shape = FixedState::default().build_hasher();
    let mut rest = text;
    while let Some((byte, after)) = rest.split_first() {
        rest = after;
        match byte {
            b'"' => {
                let (string, after) = split_string(rest);
                rest = after;
                if after.iter().find(|byte| !byte.is_ascii_whitespace()) == Some(&b':') {
                    shape.write(string);
                }
            }
            b'0'..=b'9' => {
                let more = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
                rest = rest.get(more..).unwrap_or_default();
                shape.write_usize(more + 1);
            }
            // The numbers of a vector differ in length from one search to the next.
            b'[' if matches!(rest.trim_ascii_start().first(), Some(b'-' | b'0'..=b'9')) => {
                let length = numbers_length(rest);
                rest = &rest[length..];
                shape.write_u32(length.leading_zeros());
            }
            _ => {}
        }
    }
    shape.finish()
}

/// Returns the number of bytes up to the end of an array, or up to its first string.
fn numbers_length(text: &[u8]) -> usize {
    let is_end = |byte: &u8| *byte == b']' || *byte == b'"';
    // Without an early exit, the test of a chunk is vectorized.
    let chunks = text.as_chunks::<32>().0.iter().take_while(|chunk| {
        chunk
            .iter()
            .fold(0, |found, byte| found | u8::from(is_end(byte)))
            == 0
    });
    let skipped = 32 * chunks.count();
    text[skipped..]
        .iter()
        .position(is_end)
        .map_or(text.len(), |more| skipped + more)
}

/// Splits the input at the closing quotation mark of a string, into the string and the rest.
fn split_string(text: &[u8]) -> (&[u8], &[u8]) {
    let mut is_escaped = false;
    let end = text.iter().position(|byte| {
        let ends = *byte == b'"' && !is_escaped;
        is_escaped = *byte == b'\\' && !is_escaped;
        ends
    });
    end.and_then(|end| Some((text.get(..end)?, text.get(end + 1..)?)))
        .unwrap_or((text, &[]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_do_not_affect_the_shape() {
        let shape = |text: &str| shape_of(text.as_bytes());
        let one = shape(r#"{"query": {"term": {"user": "kim"}}, "size": 10}"#);
        assert_eq!(
            one,
            shape(r#"{"query": {"term": {"user" : "a \"b\": c"}}, "size": 25}"#)
        );
        assert_eq!(
            shape(r#"{"vector": [0.125, -1.5], "k": 3}"#),
            shape(r#"{"vector": [-0.5, 0.25], "k": 5}"#)
        );
        for other in [
            r#"{"query": {"term": {"name": "kim"}}, "size": 10}"#,
            r#"{"query": {"term": {"user": "kim"}}, "size": 10000}"#,
            r#"{"query": {"term": {"user": "kim"}}}"#,
            r#"{"query": {"term": {"user": "kim"#,
        ] {
            assert_ne!(one, shape(other), "{other}");
        }
    }
}
