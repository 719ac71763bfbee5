//! Keeps the value of a `${…}` from being read as syntax, where a string of a DLS query has a
//! language of its own.

use serde_json::Value;
use std::collections::BTreeMap;

/// Surrounds the number of a placeholder while the places of the placeholders are looked up. It is
/// a private-use character.
const MARK: char = '\u{F8FF}';
/// The queries whose keys are names of fields, and whose strings are plain values.
const LITERAL_QUERIES: [&str; 7] = [
    "term",
    "terms",
    "match",
    "match_phrase",
    "range",
    "ids",
    "fuzzy",
];
const OPERATORS: [&str; 4] = ["AND", "OR", "NOT", "TO"];

/// The language of the string that a placeholder is in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Syntax {
    /// None: the string is a value.
    Literal,
    /// The beginning of a term. An empty one matches all.
    Prefix,
    /// A wildcard or a regular expression. In both, a backslash escapes.
    Pattern,
    /// That of `query_string` or `simple_query_string`.
    QueryString,
    /// The source of a script.
    Script,
    /// Between quotes, in a query string or a script.
    Quoted(char),
    /// An encoded query.
    Encoded,
}

/// Returns what stands for the placeholder with this number in the query that [`syntaxes`] takes.
pub(super) fn marker(number: usize) -> String {
    format!("{MARK}{number}{MARK}")
}

/// Returns the syntax of each [`marker`] in the strings of a query, by its number.
pub(super) fn syntaxes(query: &Value) -> BTreeMap<usize, Syntax> {
    let mut found = BTreeMap::new();
    // `None` until a key tells the language.
    let mut open: Vec<(&Value, Option<Syntax>)> = vec![(query, None)];
    while let Some((value, syntax)) = open.pop() {
        match value {
            Value::String(text) => {
                note_markers(text, syntax.unwrap_or(Syntax::Literal), &mut found)
            }
            Value::Array(items) => open.extend(items.iter().map(|item| (item, syntax))),
            Value::Object(fields) => open.extend(
                fields
                    .iter()
                    .map(|(key, inner)| (inner, syntax_below(key, syntax))),
            ),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
    found
}

fn syntax_below(key: &str, above: Option<Syntax>) -> Option<Syntax> {
    match (above, key) {
        (Some(Syntax::Script), "params") => Some(Syntax::Literal),
        (Some(known), _) => Some(known),
        (None, "prefix") => Some(Syntax::Prefix),
        (None, "wildcard" | "regexp") => Some(Syntax::Pattern),
        (None, "query_string" | "simple_query_string") => Some(Syntax::QueryString),
        (None, "script" | "minimum_should_match_script") => Some(Syntax::Script),
        (None, "wrapper") => Some(Syntax::Encoded),
        (None, _) if LITERAL_QUERIES.contains(&key) => Some(Syntax::Literal),
        (None, _) => None,
    }
}

fn note_markers(text: &str, syntax: Syntax, found: &mut BTreeMap<usize, Syntax>) {
    let quotes: &[char] = match syntax {
        Syntax::QueryString => &['"'],
        Syntax::Script => &['"', '\''],
        _ => &[],
    };
    let mut open_quote = None;
    let mut is_escaped = false;
    for (position, part) in text.split(MARK).enumerate() {
        let is_number = position % 2 == 1;
        if is_number && let Ok(number) = part.parse() {
            found.insert(number, open_quote.map_or(syntax, Syntax::Quoted));
            continue;
        }
        for letter in part.chars() {
            if !is_escaped && open_quote == Some(letter) {
                open_quote = None;
            } else if !is_escaped && open_quote.is_none() && quotes.contains(&letter) {
                open_quote = Some(letter);
            }
            is_escaped = letter == '\\' && !is_escaped;
        }
    }
}

impl Syntax {
    /// Returns the text that stands for exactly this value; `None` if there is none.
    /// `is_quoted_list` is for the lists of roles, whose items the node has quoted itself.
    pub(super) fn literal(self, value: &str, is_quoted_list: bool) -> Option<String> {
        let is_safe = match self {
            Syntax::Literal => true,
            Syntax::Script if is_quoted_list => true,
            _ if value.is_empty() => false,
            Syntax::Prefix => true,
            Syntax::Pattern => return Some(escape_pattern(value)),
            Syntax::QueryString => is_quoted_list || is_plain_word(value),
            Syntax::Script => value
                .bytes()
                .all(|byte| byte.is_ascii_digit() || byte == b'.'),
            Syntax::Quoted(quote) => !value.contains([quote, '\\']),
            Syntax::Encoded => false,
        };
        is_safe.then(|| value.to_owned())
    }
}

fn escape_pattern(value: &str) -> String {
    let mut escaped = String::with_capacity(value.len());
    for letter in value.chars() {
        if letter.is_ascii_punctuation() {
            escaped.push('\\');
        }
        escaped.push(letter);
    }
    escaped
}

/// A query string cannot escape all of its operators, so only words without any are let in.
fn is_plain_word(value: &str) -> bool {
    let is_plain = |letter: char| letter.is_alphanumeric() || "_-.@".contains(letter);
    value.chars().all(is_plain) && !value.starts_with('-') && !OPERATORS.contains(&value)
}
