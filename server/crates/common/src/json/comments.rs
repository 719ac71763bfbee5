//! `//` and `/* */` in request bodies.

use super::tree::location;
use crate::error::{Error, Result};
use bytes::Bytes;

/// Replaces comments with spaces, so that errors still report the line and column in the original
/// text.
///
/// # Errors
/// A comment that is not closed.
pub fn without_comments(text: Bytes) -> Result<Bytes> {
    if memchr::memchr(b'/', &text).is_none() {
        return Ok(text);
    }
    let mut blanked: Option<Vec<u8>> = None;
    let mut at = 0;
    let mut in_string = false;
    while let Some(rest @ [_, ..]) = text.get(at..) {
        at += match rest {
            [b'"', ..] => {
                in_string = !in_string;
                1
            }
            [b'\\', ..] if in_string => 2,
            [b'/', b'/' | b'*', ..] if !in_string => {
                let length = comment_length(rest).ok_or_else(|| Error::JsonEof {
                    reason: format!(
                        "Unexpected end-of-input in a comment\n at {}",
                        location(&text, text.len())
                    ),
                })?;
                let comment = blanked
                    .get_or_insert_with(|| text.to_vec())
                    .iter_mut()
                    .skip(at)
                    .take(length);
                comment
                    .filter(|byte| **byte != b'\n')
                    .for_each(|byte| *byte = b' ');
                length
            }
            _ => 1,
        };
    }
    Ok(blanked.map_or(text, Bytes::from))
}

/// The length of the comment at the start of a text.
fn comment_length(text: &[u8]) -> Option<usize> {
    match text.strip_prefix(b"/*") {
        Some(inside) => memchr::memmem::find(inside, b"*/").map(|end| end + "/**/".len()),
        None => Some(memchr::memchr2(b'\n', b'\r', text).unwrap_or(text.len())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_become_blanks_and_strings_stay() {
        for (text, expected) in [
            ("1// \"a\r\n2//", "1     \r\n2  "),
            ("1/*/\n*/2/**/", "1   \n  2    "),
            (
                r#"["a\"//", "\\"/**/, "/*"]"#,
                r#"["a\"//", "\\"    , "/*"]"#,
            ),
            ("1 / \"\\", "1 / \"\\"),
        ] {
            assert_eq!(without_comments(text.into()).unwrap(), expected);
        }
        assert!(matches!(
            without_comments("{} /*/".into()),
            Err(Error::JsonEof { .. })
        ));
    }
}
