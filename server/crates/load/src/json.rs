//! Finds the parts of JSON without parsing them, so that a damaged value costs no more than itself.

/// Returns the length of the value at the beginning of `text`; `None` if it may go on.
pub(crate) fn value_length(text: &str, is_last: bool) -> Option<usize> {
    let mut depth = 0_usize;
    let mut is_in_string = false;
    let mut is_escaped = false;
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

/// Returns the name of the member at the beginning of `text`, and the text from its value on.
pub(crate) fn member(text: &str) -> Option<(String, &str)> {
    let mut names = serde_json::Deserializer::from_str(text).into_iter::<String>();
    let name = names.next()?.ok()?;
    let value = text[names.byte_offset()..]
        .trim_start()
        .strip_prefix(':')?
        .trim_start();
    (!value.is_empty()).then_some((name, value))
}

/// Whether a text begins like an object, if only like one of JavaScript. Templates and GUIDs begin
/// with a brace too.
pub(crate) fn begins_object(text: &str) -> bool {
    text.strip_prefix('{')
        .map(str::trim_start)
        .is_some_and(|inside| {
            let after_name = inside.trim_start_matches(|letter: char| {
                letter.is_alphanumeric() || "_$ ".contains(letter)
            });
            inside.is_empty()
                || inside.starts_with(['"', '\'', '}', '/'])
                || after_name.starts_with(':')
        })
}

/// Says why a text is not valid JSON, given what a parser has said. Python and JavaScript write
/// numbers that JSON lacks.
pub(crate) fn fault(text: &str, of_parser: &str) -> String {
    let unescaped = text.replace("\\\\", "").replace("\\\"", "");
    let is_bare = |word: &&str| {
        unescaped
            .split('"')
            .step_by(2)
            .any(|outside| outside.contains(*word))
    };
    match ["NaN", "Infinity"].into_iter().find(is_bare) {
        Some(word) => format!(
            "it is not valid JSON: {word} is not a number in JSON; write null instead, or leave the field out"
        ),
        None => format!("it is not valid JSON: {of_parser}"),
    }
}

pub(crate) fn after_commas(text: &str) -> &str {
    text.trim_start_matches(|letter: char| {
        letter.is_whitespace() || letter == ',' || letter == '\u{feff}'
    })
}
