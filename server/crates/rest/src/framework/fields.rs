//! The fields of a JSON object with their locations, for parsers whose errors name the line and column.

use serde_json::Value;
use serde_json::value::RawValue;
use tandem_common::json::token_name;
use tandem_common::{Error, Result, budget, json};

/// One field of the outermost object.
#[derive(Debug)]
pub(crate) struct Field {
    /// Its name.
    pub(crate) name: String,
    /// Its value.
    pub(crate) value: Value,
    /// Line and column of the name, from 1.
    pub(crate) name_at: (u32, u32),
    /// Line and column of the value, from 1.
    pub(crate) value_at: (u32, u32),
    /// The byte offset of the value in the body.
    start: usize,
}

/// Returns the fields of the object in `body`, in order. `parser` is the parser name for error messages.
///
/// # Errors
/// The text is not JSON, or the value is not an object.
pub(crate) fn of_object(body: &[u8], parser: &str) -> Result<Vec<Field>> {
    let whole = json::parse(body)?;
    let start = body.iter().position(|byte| !byte.is_ascii_whitespace()).unwrap_or(0);
    if !whole.is_object() {
        let (line, column) = Places::new(body).of(start);
        let reason = format!("[{line}:{column}] [{parser}] Expected START_OBJECT but was: {}", token_name(&whole));
        return Err(Error::XContentParse { reason, cause: None });
    }
    fields_at(body, start)
}

/// Returns the fields of the object at a byte offset of a body. The body is known to be valid JSON, so no step can fail.
fn fields_at(body: &[u8], start: usize) -> Result<Vec<Field>> {
    let mut fields = Vec::new();
    let (mut at, mut places) = (start + 1, Places::new(body));
    loop {
        at = skip(body, at, |byte| byte.is_ascii_whitespace() || byte == b',');
        let Some((name, after)) = read_value::<String>(body, at) else { return Ok(fields) };
        let value_start = skip(body, after, |byte| byte.is_ascii_whitespace() || byte == b':');
        let Some((raw, end)) = read_value::<&RawValue>(body, value_start) else { return Ok(fields) };
        let value = json::parse(raw.get().as_bytes())?;
        fields.push(Field { name, value, name_at: places.of(at), value_at: places.of(value_start), start: value_start });
        at = end;
    }
}

fn skip(body: &[u8], from: usize, unwanted: impl Fn(u8) -> bool) -> usize {
    from + body.get(from..).unwrap_or_default().iter().take_while(|byte| unwanted(**byte)).count()
}

/// Reads one JSON value and returns it with its end offset.
fn read_value<'a, T: serde::Deserialize<'a>>(body: &'a [u8], from: usize) -> Option<(T, usize)> {
    let mut values = serde_json::Deserializer::from_slice(body.get(from..)?).into_iter::<T>();
    let value = values.next()?.ok()?;
    Some((value, from + values.byte_offset()))
}

/// Finds the lines and columns of ascending byte offsets, in one pass over a body.
struct Places<'b> {
    body: &'b [u8],
    at: usize,
    place: (u32, u32),
}

impl<'b> Places<'b> {
    fn new(body: &'b [u8]) -> Self {
        Self { body, at: 0, place: (1, 1) }
    }

    /// Returns the line and column of an offset, counted from 1.
    fn of(&mut self, at: usize) -> (u32, u32) {
        let passed = self.body.get(std::mem::replace(&mut self.at, at)..at).unwrap_or_default();
        budget::spend(1 + passed.len() / 64);
        for byte in passed {
            let (line, column) = self.place;
            self.place = if *byte == b'\n' { (line.saturating_add(1), 1) } else { (line, column.saturating_add(1)) };
        }
        self.place
    }
}

impl Field {
    /// Returns the fields of this value, which must be an object in `body`.
    ///
    /// # Errors
    /// Never for a value that was read from `body`.
    pub(crate) fn inside(&self, body: &[u8]) -> Result<Vec<Field>> {
        fields_at(body, self.start)
    }

    /// The error for a value that is invalid at `place`.
    pub(crate) fn failed(&self, parser: &str, place: (u32, u32), cause: Error) -> Error {
        let reason = format!("[{}:{}] [{parser}] failed to parse field [{}]", place.0, place.1, self.name);
        Error::XContentParse { reason, cause: Some(Box::new(cause)) }
    }

    /// Returns the error for a field that the parser does not know.
    pub(crate) fn unknown(&self, parser: &str) -> Error {
        let (line, column) = self.name_at;
        Error::XContentParse { reason: format!("[{line}:{column}] [{parser}] unknown field [{}]", self.name), cause: None }
    }

    /// Returns the error for a value of the wrong type.
    pub(crate) fn wrong_kind(&self, parser: &str) -> Error {
        let ((line, column), name, token) = (self.value_at, &self.name, token_name(&self.value));
        let reason = format!("[{line}:{column}] [{parser}] {name} doesn't support values of type: {token}");
        Error::XContentParse { reason, cause: None }
    }

    /// Returns the value as a string.
    ///
    /// # Errors
    /// The value has another type.
    pub(crate) fn text(&self, parser: &str) -> Result<String> {
        self.value.as_str().map(str::to_owned).ok_or_else(|| self.wrong_kind(parser))
    }

    /// The value as a boolean, which may also be written as text.
    ///
    /// # Errors
    /// The value has another type.
    pub(crate) fn bool(&self, parser: &str) -> Result<bool> {
        match &self.value {
            Value::Bool(value) => Ok(*value),
            Value::String(text) => tandem_common::settings::parse_bool(text).map_err(|cause| self.failed(parser, self.value_at, cause)),
            _ => Err(self.wrong_kind(parser)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_have_their_line_and_column() {
        let fields = of_object(b" {\"a\": 5,\n  \"b\":{\"c\":[1]}, \"d\" : \"x\"}", "P").unwrap();
        let places: Vec<_> = fields.iter().map(|f| (f.name.as_str(), f.name_at, f.value_at)).collect();
        assert_eq!(places, [("a", (1, 3), (1, 8)), ("b", (2, 3), (2, 7)), ("d", (2, 18), (2, 24))]);
        assert_eq!(fields[0].unknown("P").to_string(), "[1:3] [P] unknown field [a]");
        assert_eq!(fields[2].bool("P").unwrap_err().to_string(), "[2:24] [P] failed to parse field [d]");
        assert_eq!(fields[0].wrong_kind("P").to_string(), "[1:8] [P] a doesn't support values of type: VALUE_NUMBER");
        let inner = fields[1].inside(b" {\"a\": 5,\n  \"b\":{\"c\":[1]}, \"d\" : \"x\"}").unwrap();
        assert_eq!((inner.len(), inner[0].unknown("Q").to_string()), (1, "[2:8] [Q] unknown field [c]".into()));
    }

    #[test]
    fn a_body_that_is_not_an_object_is_rejected() {
        assert_eq!(of_object(b"[]", "P").unwrap_err().to_string(), "[1:1] [P] Expected START_OBJECT but was: START_ARRAY");
        assert!(matches!(of_object(b"{\"a\":", "P"), Err(Error::JsonEof { .. })));
        assert!(of_object(b"{}", "P").unwrap().is_empty());
    }
}
