//! Finds the end of a JSON value without parsing it, so that a damaged value costs no more than itself.

/// Returns the length of the value at the beginning of `text`; `None` if it may go on.
pub(crate) fn value_length(text: &str, is_last: bool) -> Option<usize> {
    let (mut depth, mut is_in_string, mut is_escaped) = (0_usize, false, false);
    tandem_common::budget::tick();
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            _ if std::mem::take(&mut is_escaped) => {}
            b'\\' if is_in_string => is_escaped = true,
            b'"' => is_in_string = !is_in_string,
            // No string has a line end, so a quote is missing.
            b'\n' => is_in_string = false,
            _ if is_in_string => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' | b',' if depth == 0 => return Some(at.max(1)),
            b'}' | b']' if depth == 1 => return Some(at + 1),
            b'}' | b']' => depth -= 1,
            _ => {}
        }
    }
    is_last.then_some(text.len())
}
