//! The tokens of Lucene's classic query syntax. As there, the longest token wins, and among equally
//! long ones an operator.

use tandem_common::budget;

/// A token. Texts still have their backslashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token<'t> {
    And,
    Or,
    /// `NOT`, `!` or `-`
    Not,
    Plus,
    /// `+`, `-` or `!` before whitespace, which is a term.
    BareOperator(&'t str),
    Open,
    Close,
    Colon,
    Star,
    /// The number after `^`.
    Boost(&'t str),
    /// What follows `~`.
    Slop(&'t str),
    Term(&'t str),
    /// A term with `*` or `?`.
    Pattern(&'t str),
    /// Without the quotes.
    Quoted(&'t str),
    /// Without the slashes.
    Regexp(&'t str),
    /// `>`, `>=`, `<` or `<=`, and a bound that Lucene would not read as part of the same term.
    Comparison(&'t str, &'t str),
    /// `[` or `{`, and whether the bound is inclusive.
    RangeStart(bool),
    /// Unquoted text within a range.
    RangeText(&'t str),
    /// `]` or `}`, and whether the bound is inclusive.
    RangeEnd(bool),
}

/// Splits a query into tokens, each with its byte offset.
///
/// # Errors
/// The offset at which no token begins.
pub(super) fn tokens(text: &str) -> Result<Vec<(Token<'_>, usize)>, usize> {
    let mut found = Vec::new();
    let mut at = 0;
    let mut is_in_range = false;
    while let Some(first) = text[at..].chars().next() {
        budget::tick();
        if is_whitespace(first) {
            at += first.len_utf8();
            continue;
        }
        let rest = &text[at..];
        let is_value = matches!(found.last(), Some((Token::Colon, _)));
        let next = if is_in_range {
            Some(range_token(rest))
        } else {
            comparison(rest, is_value).or_else(|| token(rest, first))
        };
        let (token, length) = next.ok_or(at)?;
        is_in_range = matches!(token, Token::RangeStart(_))
            || (is_in_range && !matches!(token, Token::RangeEnd(_)));
        found.push((token, at));
        at += length;
    }
    Ok(found)
}

fn is_whitespace(letter: char) -> bool {
    matches!(letter, ' ' | '\t' | '\n' | '\r' | '\u{3000}')
}

/// Returns the token at the start of `text`, and its length.
fn token(text: &str, first: char) -> Option<(Token<'_>, usize)> {
    let rest = &text[first.len_utf8()..];
    let single = |token| Some((token, 1));
    match first {
        '+' | '-' | '!' if rest.starts_with(is_whitespace) => {
            single(Token::BareOperator(&text[..1]))
        }
        '+' => single(Token::Plus),
        '-' | '!' => single(Token::Not),
        '(' => single(Token::Open),
        ')' => single(Token::Close),
        ':' => single(Token::Colon),
        '[' | '{' => single(Token::RangeStart(first == '[')),
        '^' => Some(number_length(rest))
            .filter(|length| *length > 0)
            .map(|length| (Token::Boost(&rest[..length]), 1 + length)),
        '~' => {
            let (length, _) = term_length(rest, |letter| !matches!(letter, '*' | '?'));
            Some((Token::Slop(&rest[..length]), 1 + length))
        }
        '"' => {
            let mut is_escaped = false;
            let length = rest.find(|letter| {
                let ends = letter == '"' && !is_escaped;
                is_escaped = letter == '\\' && !is_escaped;
                ends
            })?;
            Some((Token::Quoted(&rest[..length]), length + 2))
        }
        '/' => closing(rest, '/').map(|length| (Token::Regexp(&rest[..length]), length + 2)),
        _ => {
            let (length, is_pattern) = term_length(text, |_| true);
            let token = match &text[..length] {
                "" => return None,
                "AND" | "&&" => Token::And,
                "OR" | "||" => Token::Or,
                "NOT" => Token::Not,
                "*" => Token::Star,
                pattern if is_pattern => Token::Pattern(pattern),
                term => Token::Term(term),
            };
            Some((token, length))
        }
    }
}

/// Reads `>2020-01-01T10:00`, `<2020/01/01`, `>"a b"` and `>= 5`, which Lucene would split into
/// clauses that nobody means. Unless it directly follows a field's colon (`is_value`), the bound
/// must look like a number or a date.
fn comparison(text: &str, is_value: bool) -> Option<(Token<'_>, usize)> {
    let operator = [">=", "<=", ">", "<"]
        .into_iter()
        .find(|operator| text.starts_with(operator))?;
    let rest = text[operator.len()..].trim_start_matches(is_whitespace);
    let start = text.len() - rest.len();
    let is_apart = start > operator.len();
    let unquoted = rest.trim_start_matches(['"', '-']);
    let is_number_or_date =
        unquoted.starts_with(|letter: char| letter.is_ascii_digit()) || unquoted.starts_with("now");
    if !(if is_apart {
        is_value && is_number_or_date
    } else {
        is_value || is_number_or_date
    }) {
        return None;
    }
    if rest.starts_with('"') {
        let (Token::Quoted(bound), length) = token(rest, '"')? else {
            return None;
        };
        return Some((Token::Comparison(operator, bound), start + length));
    }
    let term = term_length(rest, |_| true).0;
    let mut length = term;
    while rest[length..].starts_with([':', '/']) {
        budget::tick();
        length += 1 + term_length(&rest[length + 1..], |_| true).0;
    }
    (is_apart || length > term)
        .then(|| (Token::Comparison(operator, &rest[..length]), start + length))
}

fn range_token(text: &str) -> (Token<'_>, usize) {
    let length = text.find([' ', ']', '}']).unwrap_or(text.len());
    let quoted = text
        .strip_prefix('"')
        .and_then(|rest| closing(rest, '"'))
        .filter(|inner| *inner > 0 && inner + 2 >= length);
    match quoted {
        Some(inner) => (Token::Quoted(&text[1..=inner]), inner + 2),
        None if length == 0 => (Token::RangeEnd(text.starts_with(']')), 1),
        None => (Token::RangeText(&text[..length]), length),
    }
}

/// Finds the first `mark` that does not follow a backslash, or else the last one.
fn closing(text: &str, mark: char) -> Option<usize> {
    text.match_indices(mark)
        .map(|(at, _)| at)
        .find(|at| !text[..*at].ends_with('\\'))
        .or_else(|| text.rfind(mark))
}

/// Returns the length of the term at the start of `text`, and whether it has a wildcard. It ends at
/// a letter that is not `allowed`.
fn term_length(text: &str, allowed: fn(char) -> bool) -> (usize, bool) {
    let mut letters = text.char_indices();
    let mut is_pattern = false;
    while let Some((at, letter)) = letters.next() {
        budget::tick();
        let lacks_escaped = letter == '\\' && letters.next().is_none();
        if lacks_escaped
            || is_whitespace(letter)
            || "!():^[]\"{}~/".contains(letter)
            || !allowed(letter)
        {
            return (at, is_pattern);
        }
        is_pattern |= matches!(letter, '*' | '?');
    }
    (text.len(), is_pattern)
}

/// Returns the length of the `12` or `1.5` at the start of `text`.
fn number_length(text: &str) -> usize {
    let digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
    let whole = digits(text);
    match text[whole..].strip_prefix('.').map(digits) {
        Some(fraction) if whole > 0 && fraction > 0 => whole + 1 + fraction,
        _ => whole,
    }
}
