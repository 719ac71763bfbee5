//! Source text to tokens.

use crate::Value;
use crate::fault::{Flow, fault, throw};

/// Longer symbols come before their prefixes.
const SYMBOLS: &str = ">>>= === !== ==~ >>> <<= >>= == != <= >= && || ++ -- += -= *= /= %= &= |= ^= << >> =~ ?. ?: :: -> \
    { } [ ] ( ) . , ; ! ~ * / % + - < > & ^ | ? : =";
const KEYWORDS: &str = "if in else while do for continue break return new try catch throw this instanceof true false null";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TokenKind {
    Name,
    /// An operator, punctuation or a keyword.
    Symbol,
    Number,
    Text,
    Regex,
    End,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Token<'s> {
    pub(super) kind: TokenKind,
    /// As written, with quotes. No literal therefore equals a symbol.
    pub(super) text: &'s str,
    /// The offset in characters.
    pub(super) at: usize,
}

/// The last token is `End`.
pub(super) fn tokens(source: &str) -> Flow<Vec<Token<'_>>> {
    let mut tokens = Vec::new();
    let mut rest = source;
    let mut at = 0;
    while !rest.is_empty() {
        let mut length = blank_length(rest);
        if length == 0 {
            let kind;
            (kind, length) = next(rest, tokens.last()).map_err(|fault| fault.at(at))?;
            tokens.push(Token {
                kind,
                text: &rest[..length],
                at,
            });
        }
        at += rest[..length].chars().count();
        rest = &rest[length..];
    }
    tokens.push(Token {
        kind: TokenKind::End,
        text: "",
        at,
    });
    Ok(tokens)
}

fn span(text: &str, accepts: fn(&u8) -> bool) -> usize {
    text.bytes().take_while(accepts).count()
}

/// The length of the white space or the comment at the start.
fn blank_length(rest: &str) -> usize {
    match rest.as_bytes() {
        [b'/', b'/', ..] => rest.find(['\n', '\r']).unwrap_or(rest.len()),
        [b'/', b'*', ..] => rest[2..].find("*/").map_or(0, |end| end + 4),
        _ => span(rest, u8::is_ascii_whitespace),
    }
}

fn next(rest: &str, previous: Option<&Token<'_>>) -> Flow<(TokenKind, usize)> {
    let follows_dot = previous.is_some_and(|token| matches!(token.text, "." | "?."));
    let follows_operand = previous.is_some_and(|token| {
        token.kind != TokenKind::Symbol || matches!(token.text, ")" | "]" | "++" | "--")
    });
    let word = span(rest, |byte| byte.is_ascii_alphanumeric() || *byte == b'_');
    Ok(match rest.chars().next().unwrap_or_default() {
        _ if word > 0 && follows_dot => (TokenKind::Name, word),
        '0'..='9' => (
            TokenKind::Number,
            if rest.starts_with("0x") || rest.starts_with("0X") {
                word
            } else {
                decimal_length(rest)
            },
        ),
        '.' if !follows_operand && span(&rest[1..], u8::is_ascii_digit) > 0 => {
            (TokenKind::Number, decimal_length(rest))
        }
        _ if word > 0 => (
            if KEYWORDS.split(' ').any(|keyword| keyword == &rest[..word]) {
                TokenKind::Symbol
            } else {
                TokenKind::Name
            },
            word,
        ),
        quote @ ('\'' | '"') => (TokenKind::Text, quoted_length(rest, quote)?),
        '/' if rest.starts_with("/*") => throw!(IllegalArgument, "unterminated comment."),
        '/' if !follows_operand => {
            let length = quoted_length(rest, '/')?;
            (
                TokenKind::Regex,
                length + span(&rest[length..], |flag| b"cilmsUux".contains(flag)),
            )
        }
        letter => match SYMBOLS.split(' ').find(|symbol| rest.starts_with(symbol)) {
            Some(symbol) => (TokenKind::Symbol, symbol.len()),
            None => throw!(IllegalArgument, "unexpected character [{letter}]."),
        },
    })
}

fn decimal_length(rest: &str) -> usize {
    let mut length = span(rest, u8::is_ascii_digit);
    for lead in [".", "e", "E", "e-", "E-", "e+", "E+", ".e", ".E"] {
        let digits = rest[length..]
            .strip_prefix(lead)
            .map_or(0, |after| span(after, u8::is_ascii_digit));
        if digits > 0 {
            length += lead.len() + digits;
        }
    }
    // Expressions allow `1.`, and the token filters of existing indices may have it.
    let after_dot = rest[length..]
        .strip_prefix('.')
        .map(|after| &after[..span(after, u8::is_ascii_alphanumeric)]);
    length += usize::from(matches!(after_dot, Some("" | "d" | "D")));
    length + usize::from(rest[length..].starts_with(['l', 'L', 'f', 'F', 'd', 'D']))
}

fn quoted_length(rest: &str, quote: char) -> Flow<usize> {
    let mut letters = rest.char_indices().skip(1);
    while let Some((position, letter)) = letters.next() {
        if letter == quote {
            return Ok(position + 1);
        }
        if letter == '\\'
            && let Some((position, escaped)) = letters.next()
            && quote != '/'
            && escaped != quote
            && escaped != '\\'
        {
            let advice = format!(
                "The only valid escape sequences in strings starting with [{quote}] are [\\\\] and [\\{quote}]."
            );
            throw!(
                IllegalArgument,
                "unexpected character [{}{escaped}]. {advice}",
                &rest[..position]
            );
        }
    }
    throw!(IllegalArgument, "unexpected character [{rest}].")
}

/// The value of a string literal.
pub(super) fn unquoted(literal: &str) -> String {
    let mut letters = literal[1..literal.len() - 1].chars();
    std::iter::from_fn(|| {
        letters.next().and_then(|letter| {
            if letter == '\\' {
                letters.next()
            } else {
                Some(letter)
            }
        })
    })
    .collect()
}

/// The value of a number literal. The sign is part of it, or the smallest `int` could not be
/// written.
pub(super) fn number(sign: &str, literal: &str) -> Flow<Value> {
    let lower = literal.to_ascii_lowercase();
    let invalid = |kind: &str| {
        fault!(
            IllegalArgument,
            "Invalid {kind} constant [{sign}{literal}]."
        )
    };
    if !lower.starts_with("0x") && lower.contains(['.', 'e', 'f', 'd']) {
        let digits = format!("{sign}{}", lower.trim_end_matches(['f', 'd']));
        let value = if lower.ends_with('f') {
            digits.parse().map(Value::Float)
        } else {
            digits.parse().map(Value::Double)
        };
        return value.map_err(|_| invalid("double"));
    }
    let (radix, digits) = lower.strip_prefix("0x").map_or(
        (if lower.starts_with('0') { 8 } else { 10 }, &*lower),
        |digits| (16, digits),
    );
    let long = i64::from_str_radix(&format!("{sign}{}", digits.trim_end_matches('l')), radix);
    if lower.ends_with('l') {
        return long.map(Value::Long).map_err(|_| invalid("long"));
    }
    i32::try_from(long.map_err(|_| invalid("int"))?).map(Value::Int).map_err(|_| {
        fault!(IllegalArgument, "Invalid int constant [{sign}{literal}]. If you want a long constant then change it to [{sign}{literal}L].")
    })
}
