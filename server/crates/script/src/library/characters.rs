//! `Character`, and the code points of strings.

use super::strings::{byte_range, length};
use super::{Call, Members, Statics, numbers};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::value::family::{BUILDER, CHARACTER, STRING};
use crate::value::{ListKind, Primitive, Value};
use regex::Regex;
use std::sync::LazyLock;

/// The tests of `Character` that a class of Unicode properties decides.
static TESTS: LazyLock<Vec<(&str, Regex)>> = LazyLock::new(|| {
    let classes = [
        ("isDigit", r"\p{Nd}"),
        ("isLetter", r"\p{L}"),
        ("isLetterOrDigit", r"[\p{L}\p{Nd}]"),
        (
            "isWhitespace",
            r"[\p{Z}\t-\r\x1c-\x1f--[\xa0\x{2007}\x{202f}]]",
        ),
        ("isSpaceChar", r"\p{Z}"),
        ("isTitleCase", r"\p{Lt}"),
        ("isIdeographic", r"\p{Ideographic}"),
        ("isDefined", r"\P{Cn}"),
        ("isJavaIdentifierStart", r"[\p{L}\p{Nl}\p{Sc}\p{Pc}]"),
        (
            "isJavaIdentifierPart",
            r"[\p{L}\p{Nl}\p{Sc}\p{Pc}\p{Nd}\p{Mc}\p{Mn}]",
        ),
    ];
    classes
        .into_iter()
        .map(|(name, class)| (name, Regex::new(class).expect("the pattern is a constant")))
        .collect()
});

pub(super) const MEMBERS: Members = &[
    (CHARACTER, "charValue/0", |call| Ok(call.this.clone())),
    (
        STRING | BUILDER,
        "codePointAt/1 codePointBefore/1",
        |call| code_point(call.name, call.this, call.int(0)?),
    ),
    (STRING | BUILDER, "codePointCount/2", |call| {
        let text = call.this.characters()?;
        Ok(Value::size(
            text[byte_range(&text, call.int(0)?, call.int(1)?)?]
                .chars()
                .count(),
        ))
    }),
    (STRING | BUILDER, "offsetByCodePoints/2", |call| {
        let text = call.this.characters()?;
        let from = call.int(0)?;
        let count = call.int(1)?;
        let (before, after) = text.split_at(byte_range(&text, 0, from)?.end);
        let passed: String = if count < 0 {
            before
                .chars()
                .rev()
                .take(count.unsigned_abs() as usize)
                .collect()
        } else {
            after.chars().take(count as usize).collect()
        };
        budget::steps(passed.len())?;
        if passed.chars().count() < count.unsigned_abs() as usize {
            throw!(IndexOutOfBounds, "");
        }
        Ok((from + count.signum() * length(&passed)? as i32).into())
    }),
    (STRING | BUILDER, "codePoints/0", |call| {
        let text = call.this.characters()?;
        budget::values(text.len())?;
        ListKind::Stream(Some(Primitive::Int)).of(text
            .chars()
            .map(|letter| Value::Int(letter as i32))
            .collect())
    }),
];

pub(super) const STATICS: Statics = &[
    (
        "Character",
        "isDigit/1 isLetter/1 isLetterOrDigit/1 isWhitespace/1 isSpaceChar/1 isTitleCase/1 isIdeographic/1 isDefined/1",
        test,
    ),
    (
        "Character",
        "isJavaIdentifierStart/1 isJavaIdentifierPart/1",
        test,
    ),
    ("Character", "isAlphabetic/1", |call| {
        Ok(letter(&call.args[0])?.is_alphabetic().into())
    }),
    ("Character", "isUpperCase/1", |call| {
        Ok(letter(&call.args[0])?.is_uppercase().into())
    }),
    ("Character", "isLowerCase/1", |call| {
        Ok(letter(&call.args[0])?.is_lowercase().into())
    }),
    ("Character", "isISOControl/1", |call| {
        Ok(letter(&call.args[0])?.is_control().into())
    }),
    ("Character", "isSurrogate/1", |call| {
        Ok((0xd800..0xe000).contains(&call.int(0)?).into())
    }),
    ("Character", "isHighSurrogate/1", |call| {
        Ok((0xd800..0xdc00).contains(&call.int(0)?).into())
    }),
    ("Character", "isLowSurrogate/1", |call| {
        Ok((0xdc00..0xe000).contains(&call.int(0)?).into())
    }),
    ("Character", "isBmpCodePoint/1", |call| {
        Ok((0..0x1_0000).contains(&call.int(0)?).into())
    }),
    ("Character", "isSupplementaryCodePoint/1", |call| {
        Ok((0x1_0000..0x11_0000).contains(&call.int(0)?).into())
    }),
    ("Character", "isValidCodePoint/1", |call| {
        Ok((0..0x11_0000).contains(&call.int(0)?).into())
    }),
    ("Character", "charCount/1", |call| {
        Ok(Value::Int(1 + i32::from(call.int(0)? >= 0x1_0000)))
    }),
    ("Character", "codePointAt/2 codePointBefore/2", |call| {
        code_point(call.name, &call.args[0], call.int(1)?)
    }),
    ("Character", "toChars/1", |call| {
        let units = letter(&call.args[0])?
            .encode_utf16(&mut [0; 2])
            .iter()
            .copied()
            .map(Value::Char)
            .collect();
        ListKind::Array(Some(Primitive::Char)).of(units)
    }),
    ("Character", "digit/2", |call| {
        let letter = letter(&call.args[0])?;
        Ok(numbers::radix(call.int(1)?)
            .and_then(|radix| letter.to_digit(radix))
            .map_or(-1, |digit| digit as i32)
            .into())
    }),
    ("Character", "forDigit/2", |call| {
        let digit = call.int(0)? as u32;
        Ok(Value::Char(
            numbers::radix(call.int(1)?)
                .and_then(|radix| char::from_digit(digit, radix))
                .map_or(0, |letter| letter as u16),
        ))
    }),
    ("Character", "getNumericValue/1", |call| {
        Ok(letter(&call.args[0])?
            .to_digit(36)
            .map_or(-1, |digit| digit as i32)
            .into())
    }),
    (
        "Character",
        "toUpperCase/1 toTitleCase/1 toLowerCase/1",
        |call| {
            let old = letter(&call.args[0])?;
            let new: String = if call.name == "toLowerCase" {
                old.to_lowercase().collect()
            } else {
                old.to_uppercase().collect()
            };
            Ok(Value::Char(new.parse().unwrap_or(old) as u16))
        },
    ),
];

pub(super) fn letter(value: &Value) -> Flow<char> {
    Ok(char::from_u32(value.int()? as u32).unwrap_or(char::REPLACEMENT_CHARACTER))
}

fn test(call: &mut Call<'_, '_>) -> Flow<Value> {
    let letter = letter(&call.args[0])?;
    let mut bytes = [0; 4];
    let text = letter.encode_utf8(&mut bytes);
    Ok(TESTS
        .iter()
        .any(|(name, class)| *name == call.name && class.is_match(text))
        .into())
}

fn code_point(method: &str, text: &Value, index: i32) -> Flow<Value> {
    let text = text.characters()?;
    let is_before = method == "codePointBefore";
    let length = length(&text)?;
    let at = i64::from(index) - i64::from(is_before);
    let unit = |at: i64| {
        usize::try_from(at).ok().and_then(|at| {
            if length == text.len() {
                text.as_bytes().get(at).copied().map(u16::from)
            } else {
                text.encode_utf16().nth(at)
            }
        })
    };
    let own = unit(at).ok_or_else(|| {
        fault!(
            StringIndexOutOfBounds,
            "Index {at} out of bounds for length {length}"
        )
    })?;
    let pair = if is_before {
        [unit(at - 1), Some(own)]
    } else {
        [Some(own), unit(at + 1)]
    };
    let joined = char::decode_utf16(pair.into_iter().flatten())
        .next()
        .and_then(Result::ok)
        .filter(|letter| letter.len_utf16() == 2);
    Ok(Value::Int(
        joined.map_or(own.into(), |letter| letter as i32),
    ))
}
