//! The JSON parser. It is not recursive, so no input can overflow the stack.

use super::tree::{Location, Node, NodeValue, line_column, location};
use super::{DEPTH_MAX, too_deep};
use crate::budget;
use crate::error::{Error, Result};
use std::borrow::Cow;
use std::collections::HashSet;

/// Duplicate keys are found by linear search up to this many keys per object, then with a hash set.
const LINEAR_KEYS_MAX: usize = 24;

/// The capacity with which that set begins. Growing it hashes all keys again.
const HASHED_KEYS_EXPECTED: usize = 112;

/// The outermost object begins with room for one key in this many bytes of input, up to
/// `ROOT_KEYS_EXPECTED`.
const BYTES_PER_ROOT_KEY: usize = 32;
const ROOT_KEYS_EXPECTED: usize = 16;

/// Parses the first value and ignores trailing content, as OpenSearch does.
///
/// # Errors
/// Invalid JSON, with Jackson's message.
pub fn parse(source: &[u8]) -> Result<Node<'_>> {
    let mut reader = Reader::new(utf8(source)?);
    reader.skip_blanks();
    reader.value(&mut Vec::new())
}

/// Parses the first value and the one after it, if any, up to the first syntax error. The error is
/// stored in the tree as [`NodeValue::Broken`] at its position, so a caller that walks the tree
/// reports earlier errors first.
pub fn parse_partial(source: &[u8]) -> (Node<'_>, Option<Node<'_>>) {
    let mut reader = match utf8(source) {
        Ok(text) => Reader::new(text),
        Err(error) => return (Node::broken(error, (1, 1)), None),
    };
    reader.skip_blanks();
    let root = reader.open_value();
    // Nothing is parsed after a syntax error.
    let extra = if reader.broken.is_some() {
        None
    } else {
        reader.after(&root)
    };
    (root, extra)
}

/// Parses a document up to the first syntax error, and returns the tree and that error. Trailing
/// content is an error too.
pub fn parse_with_breaks(source: &[u8]) -> (Node<'_>, Option<Error>) {
    let mut reader = match utf8(source) {
        Ok(text) => Reader::new(text),
        Err(error) => return (Node::broken(error.clone(), (1, 1)), Some(error)),
    };
    reader.skip_blanks();
    let root = reader.open_value();
    if reader.broken.is_some() {
        return (root, reader.broken);
    }
    let error = reader.after(&root).map(|extra| match extra.unbroken() {
        // A valid trailing token is "extra data"; an invalid one reports its own error.
        Ok(extra) => Error::illegal_argument(format!(
            "Malformed content, found extra data after parsing: {}",
            extra.token_name()
        )),
        Err(error) => error,
    });
    (root, error)
}

fn utf8(source: &[u8]) -> Result<&str> {
    std::str::from_utf8(source).map_err(|error| Error::JsonParse {
        reason: format!(
            "Invalid UTF-8 byte\n at {}",
            location(source, error.valid_up_to() + 1)
        ),
    })
}

struct Reader<'a> {
    text: &'a str,
    bytes: &'a [u8],
    at: usize,
    line: u32,
    /// The byte offset of the current line.
    line_start: usize,
    /// The error that stopped parsing.
    broken: Option<Error>,
}

/// An array or object that is not closed yet.
enum Open<'a> {
    Array(OpenArray<'a>),
    Object(OpenObject<'a>),
}

struct OpenArray<'a> {
    start: usize,
    location: Location,
    items: Vec<Node<'a>>,
}

struct OpenObject<'a> {
    start: usize,
    location: Location,
    fields: Vec<(Cow<'a, str>, Node<'a>)>,
    /// The key of the value being read.
    key: Cow<'a, str>,
    key_location: Location,
    /// The keys seen so far; filled only beyond `LINEAR_KEYS_MAX` keys.
    seen: HashSet<Cow<'a, str>, foldhash::fast::RandomState>,
}

impl<'a> Node<'a> {
    fn broken(error: Error, location: Location) -> Self {
        Node {
            value: NodeValue::Broken(Box::new(error)),
            start: 0,
            end: 0,
            location,
            close: location,
            key_location: location,
        }
    }
}

impl<'a> Open<'a> {
    fn add(&mut self, node: Node<'a>) {
        match self {
            Open::Array(array) => array.items.push(node),
            Open::Object(object) => object.add(node),
        }
    }

    fn done(self, close: Location) -> Node<'a> {
        let (value, start, location) = match self {
            Open::Array(array) => (NodeValue::Array(array.items), array.start, array.location),
            Open::Object(object) => (
                NodeValue::Object(object.fields),
                object.start,
                object.location,
            ),
        };
        Node {
            value,
            start,
            end: start + 1,
            location,
            close,
            key_location: location,
        }
    }
}

impl<'a> OpenObject<'a> {
    fn add(&mut self, node: Node<'a>) {
        self.fields.push((
            std::mem::take(&mut self.key),
            Node {
                key_location: self.key_location,
                ..node
            },
        ));
    }

    fn key_was_seen(&mut self) -> bool {
        if self.fields.len() < LINEAR_KEYS_MAX {
            return self.fields.iter().any(|(known, _)| *known == self.key);
        }
        budget::tick();
        if self.seen.is_empty() {
            self.seen.reserve(HASHED_KEYS_EXPECTED);
            self.seen
                .extend(self.fields.iter().map(|(known, _)| known.clone()));
        }
        !self.seen.insert(self.key.clone())
    }
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        Reader {
            text,
            bytes: text.as_bytes(),
            at: 0,
            line: 1,
            line_start: 0,
            broken: None,
        }
    }

    fn skip_blanks(&mut self) {
        while let Some(byte @ (b' ' | b'\n' | b'\r' | b'\t')) = self.bytes.get(self.at) {
            self.at += 1;
            if *byte == b'\n' {
                // Raw newlines occur only in whitespace: strings must escape them.
                self.line = self.line.saturating_add(1);
                self.line_start = self.at;
            }
        }
    }

    /// Returns the line and column of the next byte.
    fn location(&self) -> Location {
        (
            self.line,
            u32::try_from(self.at - self.line_start + 1).unwrap_or(u32::MAX),
        )
    }

    /// Parses the content after the root value, if any.
    fn after(&mut self, root: &Node<'a>) -> Option<Node<'a>> {
        self.skip_blanks();
        let byte = *self.bytes.get(self.at)?;
        if !matches!(byte, b'}' | b']') {
            return Some(self.open_value());
        }
        let (line, _) = line_column(self.bytes, root.start);
        let root = format!(
            "[Source: REDACTED (`StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION` disabled); line: {line}]"
        );
        let other = if byte == b'}' { ']' } else { '}' };
        let what = format!(
            "Unexpected close marker '{}': expected '{other}' (for root starting at {root})",
            byte as char
        );
        Some(Node::broken(self.failure(&what, self.at), self.location()))
    }

    /// Parses one value. After a syntax error, returns the partial tree, ending in a `Broken` node.
    fn open_value(&mut self) -> Node<'a> {
        let mut open = Vec::new();
        match self.value(&mut open) {
            Ok(node) => node,
            Err(error) => {
                self.broken = Some(error.clone());
                let location = self.location();
                let mut node = Node::broken(error, location);
                while let Some(mut outer) = open.pop() {
                    outer.add(node);
                    node = outer.done(location);
                }
                node
            }
        }
    }

    fn failure(&self, what: &str, at: usize) -> Error {
        Error::JsonParse {
            reason: format!("{what}\n at {}", location(self.bytes, at)),
        }
    }

    fn fail<T>(&self, what: &str, at: usize) -> Result<T> {
        Err(self.failure(what, at))
    }

    fn unexpected<T>(&self, expected: &str) -> Result<T> {
        match self
            .text
            .get(self.at..)
            .and_then(|rest| rest.chars().next())
        {
            Some(found) => self.fail(
                &format!(
                    "Unexpected character ('{found}' (code {})): {expected}",
                    found as u32
                ),
                self.at,
            ),
            None => self.end_of_input(expected),
        }
    }

    fn end_of_input<T>(&self, expected: &str) -> Result<T> {
        let reason = format!(
            "Unexpected end-of-input: {expected}\n at {}",
            location(self.bytes, self.bytes.len())
        );
        Err(Error::JsonEof { reason })
    }

    /// Returns the error for a malformed number.
    fn bad_number<T>(&self, why: &str) -> Result<T> {
        match self
            .text
            .get(self.at..)
            .and_then(|rest| rest.chars().next())
        {
            Some(found) => self.fail(
                &format!(
                    "Unexpected character ('{found}' (code {})) in numeric value: {why}",
                    found as u32
                ),
                self.at,
            ),
            None => self.end_of_input(why),
        }
    }

    /// Returns the error for input that ends between entries. Jackson reports a syntax error after
    /// a comma, and EOF elsewhere.
    fn ends_within<T>(&self, what: &str, after_comma: bool) -> Result<T> {
        let reason = format!(
            "Unexpected end-of-input within/between {what} entries\n at {}",
            location(self.bytes, self.bytes.len())
        );
        Err(if after_comma {
            Error::JsonParse { reason }
        } else {
            Error::JsonEof { reason }
        })
    }

    fn unclosed<T>(&self, what: &str, start: usize) -> Result<T> {
        self.end_of_input(&format!(
            "expected close marker for {what} (start marker at {})",
            location(self.bytes, start)
        ))
    }

    /// Parses one value. Unclosed objects and arrays go on the explicit stack `open`, so depth
    /// costs no call frames. After an error, `open` holds the partial result.
    fn value(&mut self, open: &mut Vec<Open<'a>>) -> Result<Node<'a>> {
        'value: loop {
            let start = self.at;
            let location = self.location();
            let mut node = match self.bytes.get(self.at) {
                Some(b'{') => {
                    self.enter(open.len())?;
                    let key = Cow::Borrowed("");
                    let mut object = OpenObject {
                        start,
                        location,
                        fields: Vec::new(),
                        key,
                        key_location: location,
                        seen: HashSet::default(),
                    };
                    match self.closes(b'}') {
                        Some(close) => Open::Object(object).done(close),
                        None => {
                            if open.is_empty() {
                                object.fields.reserve(
                                    (self.bytes.len() / BYTES_PER_ROOT_KEY).min(ROOT_KEYS_EXPECTED),
                                );
                            }
                            let key = self.key(&mut object);
                            open.push(Open::Object(object));
                            key?;
                            continue 'value;
                        }
                    }
                }
                Some(b'[') => {
                    self.enter(open.len())?;
                    let array = Open::Array(OpenArray {
                        start,
                        location,
                        items: Vec::new(),
                    });
                    match self.closes(b']') {
                        Some(close) => array.done(close),
                        None => {
                            open.push(array);
                            if self.at >= self.bytes.len() {
                                return self.unclosed("Array", start);
                            }
                            continue 'value;
                        }
                    }
                }
                _ => self.scalar()?,
            };
            // A complete value may also complete its enclosing containers.
            loop {
                let Some(outer) = open.last_mut() else {
                    return Ok(node);
                };
                outer.add(node);
                if let Open::Array(array) = &mut *outer {
                    self.further_numbers(&mut array.items)?;
                }
                self.skip_blanks();
                let close = self.location();
                match (outer, self.bytes.get(self.at)) {
                    (Open::Array(_), Some(b',')) => {
                        budget::tick();
                        self.at += 1;
                        self.skip_blanks();
                        if self.at >= self.bytes.len() {
                            return self.ends_within("Array", true);
                        }
                        continue 'value;
                    }
                    (Open::Object(object), Some(b',')) => {
                        self.at += 1;
                        self.key(object)?;
                        continue 'value;
                    }
                    (Open::Array(_), Some(b']')) | (Open::Object(_), Some(b'}')) => self.at += 1,
                    (Open::Array(array), None) => return self.unclosed("Array", array.start),
                    (Open::Object(object), None) => return self.unclosed("Object", object.start),
                    (Open::Array(_), Some(_)) => {
                        return self.unexpected("was expecting comma to separate Array entries");
                    }
                    (Open::Object(_), Some(_)) => {
                        return self.unexpected("was expecting comma to separate Object entries");
                    }
                }
                let Some(done) = open.pop() else {
                    return self.unexpected("expected a value");
                };
                node = done.done(close);
            }
        }
    }

    /// Parses the numbers that follow an item of an array on the same line. It is a shortcut for
    /// vectors, which have hundreds.
    fn further_numbers(&mut self, items: &mut Vec<Node<'a>>) -> Result<()> {
        loop {
            let start = match self.bytes.get(self.at..) {
                Some([b',', b' ', ..]) => self.at + 2,
                Some([b',', ..]) => self.at + 1,
                _ => return Ok(()),
            };
            if !matches!(self.bytes.get(start), Some(b'-' | b'0'..=b'9')) {
                return Ok(());
            }
            budget::tick();
            self.at = start;
            let location = self.location();
            let value = NodeValue::Number(self.number()?);
            items.push(Node {
                value,
                start,
                end: self.at,
                location,
                close: location,
                key_location: location,
            });
        }
    }

    /// If the next token is the closing `byte`, consumes it and returns its location.
    fn closes(&mut self, byte: u8) -> Option<Location> {
        self.skip_blanks();
        let close = self.location();
        (self.bytes.get(self.at) == Some(&byte)).then(|| {
            self.at += 1;
            close
        })
    }

    fn enter(&mut self, depth: usize) -> Result<()> {
        budget::tick();
        self.at += 1;
        if depth < DEPTH_MAX {
            Ok(())
        } else {
            Err(too_deep(depth + 1))
        }
    }

    fn scalar(&mut self) -> Result<Node<'a>> {
        let start = self.at;
        let location = self.location();
        let value = match self.bytes.get(self.at) {
            Some(b'"') => NodeValue::Text(self.string()?),
            Some(b'-' | b'0'..=b'9') => NodeValue::Number(self.number()?),
            Some(b'a'..=b'z' | b'A'..=b'Z') => self.word()?,
            Some(b'}' | b']' | b',') => return self.unexpected("expected a value"),
            Some(b'+') => {
                let why = "JSON spec does not allow numbers to have plus signs: enable `JsonReadFeature.ALLOW_LEADING_PLUS_SIGN_FOR_NUMBERS` to allow";
                return self.fail(&format!("Unexpected character ('+' (code 43)) in numeric value: {why}"), start + 1);
            }
            _ => return self.unexpected("expected a valid value (JSON String, Number, Array, Object or token 'null', 'true' or 'false')"),
        };
        Ok(Node {
            value,
            start,
            end: self.at,
            location,
            close: location,
            key_location: location,
        })
    }

    /// Parses the next key and its colon.
    fn key(&mut self, object: &mut OpenObject<'a>) -> Result<()> {
        self.skip_blanks();
        object.key_location = self.location();
        match self.bytes.get(self.at) {
            Some(b'"') => {}
            None if object.fields.is_empty() => return self.unclosed("Object", object.start),
            None => return self.ends_within("Object", true),
            Some(_) => return self.unexpected("was expecting double-quote to start field name"),
        }
        object.key = self.string()?;
        if object.key_was_seen() {
            return self.fail(&format!("Duplicate field '{}'", object.key), self.at);
        }
        self.skip_blanks();
        match self.bytes.get(self.at) {
            Some(b':') => self.at += 1,
            None => return self.ends_within("Object", false),
            Some(_) => {
                return self.unexpected("was expecting a colon to separate field name and value");
            }
        }
        self.skip_blanks();
        if self.at >= self.bytes.len() {
            return self.ends_within("Object", false);
        }
        Ok(())
    }

    fn string(&mut self) -> Result<Cow<'a, str>> {
        let start = self.at + 1;
        self.at = start;
        let plain = self.plain_run();
        if self.bytes.get(self.at) == Some(&b'"') {
            self.at += 1;
            return Ok(Cow::Borrowed(plain));
        }
        let mut text = plain.to_owned();
        loop {
            match self.bytes.get(self.at) {
                Some(b'"') => {
                    self.at += 1;
                    return Ok(Cow::Owned(text));
                }
                Some(b'\\') => {
                    self.at += 1;
                    let character = self.escape()?;
                    text.push(character);
                    text.push_str(self.plain_run());
                }
                Some(byte) => return self.control_character(*byte),
                None => return self.unclosed_string(),
            }
        }
    }

    /// Consumes literal string content up to a quote, a backslash or a control character.
    fn plain_run(&mut self) -> &'a str {
        let start = self.at;
        let rest = self.bytes.get(self.at..).unwrap_or_default();
        let run = rest
            .get(..memchr::memchr2(b'"', b'\\', rest).unwrap_or(rest.len()))
            .unwrap_or_default();
        // Control characters are rare, so a full scan without an early exit is faster.
        let has_control = run.iter().fold(u8::MAX, |lowest, byte| lowest.min(*byte)) < b' ';
        let control = has_control
            .then(|| run.iter().position(|byte| *byte < b' '))
            .flatten();
        self.at += control.unwrap_or(run.len());
        self.text.get(start..self.at).unwrap_or_default()
    }

    fn unclosed_string<T>(&self) -> Result<T> {
        let reason = format!(
            "Unexpected end-of-input in VALUE_STRING\n at {}",
            location(self.bytes, self.bytes.len())
        );
        Err(Error::JsonEof { reason })
    }

    fn control_character<T>(&self, byte: u8) -> Result<T> {
        self.fail(
            &format!(
                "Illegal unquoted character ((CTRL-CHAR, code {byte})): has to be escaped using backslash to be included in string value"
            ),
            self.at,
        )
    }

    fn escape(&mut self) -> Result<char> {
        let byte = self.bytes.get(self.at).copied();
        self.at += 1;
        Ok(match byte {
            Some(b'"') => '"',
            Some(b'\\') => '\\',
            Some(b'/') => '/',
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(b'n') => '\n',
            Some(b'r') => '\r',
            Some(b't') => '\t',
            Some(b'u') => {
                let high = self.hex()?;
                if (0xD800..0xDC00).contains(&high)
                    && self.bytes.get(self.at..self.at + 2) == Some(b"\\u")
                {
                    let back = self.at;
                    self.at += 2;
                    let low = self.hex()?;
                    if (0xDC00..0xE000).contains(&low) {
                        let code = 0x10000 + ((high - 0xD800) << 10) + (low - 0xDC00);
                        return Ok(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER));
                    }
                    self.at = back;
                }
                // An unpaired surrogate becomes U+FFFD.
                char::from_u32(high).unwrap_or(char::REPLACEMENT_CHARACTER)
            }
            Some(found) => {
                return self.fail(
                    &format!(
                        "Unrecognized character escape '{}' (code {found})",
                        found as char
                    ),
                    self.at - 1,
                );
            }
            None => return self.end_of_input("in character escape sequence"),
        })
    }

    fn hex(&mut self) -> Result<u32> {
        let digits = self
            .text
            .get(self.at..self.at + 4)
            .filter(|text| text.bytes().all(|byte| byte.is_ascii_hexdigit()));
        match digits.and_then(|text| u32::from_str_radix(text, 16).ok()) {
            Some(code) => {
                self.at += 4;
                Ok(code)
            }
            None => {
                self.at += self
                    .bytes
                    .get(self.at..)
                    .unwrap_or_default()
                    .iter()
                    .take_while(|byte| byte.is_ascii_hexdigit())
                    .count();
                self.unexpected("expected a hex-digit for character escape sequence")
            }
        }
    }

    #[inline]
    fn digits(&mut self) -> usize {
        let start = self.at;
        // Eight bytes at a time, because a vector has hundreds of long numbers.
        while let Some(bytes) = self.bytes.get(self.at..).and_then(<[u8]>::first_chunk::<8>) {
            let values = u64::from_le_bytes(*bytes) ^ 0x3030_3030_3030_3030;
            // The high bit of each byte above 9. A carry reaches only the bytes after the first of
            // those.
            let others =
                (values.wrapping_add(0x7676_7676_7676_7676) | values) & 0x8080_8080_8080_8080;
            self.at += others.trailing_zeros() as usize / 8;
            if others != 0 {
                return self.at - start;
            }
        }
        while self.bytes.get(self.at).is_some_and(u8::is_ascii_digit) {
            self.at += 1;
        }
        self.at - start
    }

    #[inline(always)]
    fn number(&mut self) -> Result<&'a str> {
        let start = self.at;
        // No branch, because the signs in a vector cannot be predicted.
        self.at += usize::from(self.bytes.get(start) == Some(&b'-'));
        let first = self.bytes.get(self.at).copied();
        let count = self.digits();
        if count == 0 {
            return self
                .bad_number("expected digit (0-9) to follow minus sign, for valid numeric value");
        }
        if first == Some(b'0') && count > 1 {
            return self.fail(
                "Invalid numeric value: Leading zeroes not allowed",
                self.at - count + 1,
            );
        }
        if self.bytes.get(self.at) == Some(&b'.') {
            self.at += 1;
            if self.digits() == 0 {
                return self.bad_number("Decimal point not followed by a digit");
            }
        }
        if let Some(b'e' | b'E') = self.bytes.get(self.at) {
            self.at += 1;
            if let Some(b'+' | b'-') = self.bytes.get(self.at) {
                self.at += 1;
            }
            if self.digits() == 0 {
                return self.bad_number("Exponent indicator not followed by a digit");
            }
        }
        if let Some(byte) = self.bytes.get(self.at)
            && !matches!(byte, b' ' | b'\n' | b'\r' | b'\t' | b',' | b'}' | b']')
        {
            return self.unexpected("was expecting comma to separate Object entries");
        }
        Ok(self.text.get(start..self.at).unwrap_or_default())
    }

    fn word(&mut self) -> Result<NodeValue<'a>> {
        let start = self.at;
        while self
            .bytes
            .get(self.at)
            .is_some_and(|byte| byte.is_ascii_alphanumeric() || *byte == b'_')
        {
            self.at += 1;
        }
        match self.text.get(start..self.at).unwrap_or_default() {
            "null" => Ok(NodeValue::Null),
            "true" => Ok(NodeValue::Bool(true)),
            "false" => Ok(NodeValue::Bool(false)),
            word @ ("NaN" | "Infinity") => {
                self.fail(&format!("Non-standard token '{word}': enable `JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS` to allow"), self.at)
            }
            word => self.fail(
                &format!(
                    "Unrecognized token '{word}': was expecting (JSON String, Number, Array, Object or token 'null', 'true' or 'false')"
                ),
                (self.at + 1).min(self.bytes.len()),
            ),
        }
    }
}

#[cfg(test)]
#[path = "reader_tests.rs"]
mod tests;
