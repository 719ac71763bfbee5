//! `String` and `StringBuilder`. Strings are stored as UTF-8, and positions count UTF-16 units.

use super::{Call, Members, Statics, characters, encodings, locales, printf};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::value::family::{BUILDER, STRING};
use crate::value::{ListKind, Object, Primitive, Value, compare_text, push};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use parking_lot::Mutex;

pub(super) const MEMBERS: Members = &[
    (STRING | BUILDER, "length/0", |call| {
        read(call, |text, _| Ok(Value::size(length(text)?)))
    }),
    (STRING | BUILDER, "charAt/1", |call| {
        read(call, |text, call| char_at(text, call.int(0)?))
    }),
    (
        STRING | BUILDER,
        "substring/1 substring/2 subSequence/2",
        |call| read(call, substring),
    ),
    (
        STRING | BUILDER,
        "indexOf/1 indexOf/2 lastIndexOf/1 lastIndexOf/2",
        |call| read(call, index_of),
    ),
    (STRING, "isEmpty/0", |call| {
        Ok(call.this.text()?.is_empty().into())
    }),
    (STRING, "contains/1", |call| {
        Ok(this(call)?.contains(&*call.args[0].characters()?).into())
    }),
    (STRING, "startsWith/1", |call| {
        Ok(call.this.text()?.starts_with(call.text(0)?).into())
    }),
    (STRING, "startsWith/2", |call| {
        let text = this(call)?;
        let from = call.int(1)?;
        Ok((from >= 0 && text[byte_at(text, from)..].starts_with(call.text(0)?)).into())
    }),
    (STRING, "endsWith/1", |call| {
        Ok(call.this.text()?.ends_with(call.text(0)?).into())
    }),
    (
        STRING,
        "toLowerCase/0 toLowerCase/1 toUpperCase/0 toUpperCase/1",
        |call| locales::change_case(call, this(call)?),
    ),
    (STRING, "regionMatches/4 regionMatches/5", |call| {
        let first = call.args.len() - 4;
        let ignores_case = first == 1 && call.args[0].boolean()?;
        let count = call.int(first + 3)?.max(0);
        let region = |text: &str, from: i32| {
            let region = &text[byte_range(text, from, from.saturating_add(count)).ok()?];
            Some(if ignores_case {
                region.to_uppercase().to_lowercase()
            } else {
                region.to_owned()
            })
        };
        let own = region(this(call)?, call.int(first)?);
        let other = region(call.text(first + 1)?, call.int(first + 2)?);
        Ok((own.is_some() && own == other).into())
    }),
    (STRING, "trim/0", |call| {
        Value::new_text(this(call)?.trim_matches(|letter| letter <= ' '))
    }),
    (STRING, "concat/1", |call| {
        call.text(0).and_then(|_| call.this.joined(&call.args[0]))
    }),
    (STRING, "contentEquals/1", |call| {
        Ok((this(call)? == call.args[0].string()?).into())
    }),
    (STRING, "equalsIgnoreCase/1", |call| {
        Ok(
            (!call.args[0].is_null() && this(call)?.to_lowercase() == call.text(0)?.to_lowercase())
                .into(),
        )
    }),
    (STRING, "compareToIgnoreCase/1", |call| {
        Ok(compare_text(&this(call)?.to_lowercase(), &call.text(0)?.to_lowercase()).into())
    }),
    (STRING, "replace/2", |call| {
        let text = this(call)?;
        let old = call.text(0)?;
        let new = call.text(1)?;
        budget::bytes(text.matches(old).count().saturating_mul(new.len()))?;
        Value::new_text(&text.replace(old, new))
    }),
    (STRING, "splitOnToken/1 splitOnToken/2", |call| {
        let token = call.text(0)?;
        let limit = usize::try_from(call.int_or(1, 0)?)
            .ok()
            .filter(|limit| *limit > 0);
        let parts = this(call)?.splitn(
            if token.is_empty() {
                1
            } else {
                limit.unwrap_or(usize::MAX)
            },
            token,
        );
        ListKind::Array(None).of(parts.map(Value::new_text).collect::<Flow<_>>()?)
    }),
    (STRING, "toCharArray/0", |call| {
        units(call, ListKind::Array(Some(Primitive::Char)), Value::Char)
    }),
    (STRING | BUILDER, "chars/0", |call| {
        units(call, ListKind::Stream(Some(Primitive::Int)), |unit| {
            Value::Int(unit.into())
        })
    }),
    (STRING, "encodeBase64/0", |call| {
        Value::new_text(&BASE64_STANDARD.encode(this(call)?))
    }),
    (STRING, "decodeBase64/0", |call| {
        Value::new_text(&String::from_utf8_lossy(&encodings::decode_base64(
            "getDecoder",
            this(call)?,
        )?))
    }),
    (STRING, "sha1/0", |call| {
        Value::new_text(&sha1_smol::Sha1::from(this(call)?).digest().to_string())
    }),
    (STRING, "sha256/0", |call| {
        Value::new_text(
            &hmac_sha256::Hash::hash(this(call)?.as_bytes())
                .map(|byte| format!("{byte:02x}"))
                .concat(),
        )
    }),
    (BUILDER, "append/1 append/3 appendCodePoint/1", |call| {
        let mut added = call.args[0].string()?;
        if call.name == "appendCodePoint" {
            added = characters::letter(&call.args[0])?.to_string();
        } else if call.args.len() == 3 {
            added = added[byte_range(&added, call.int(1)?, call.int(2)?)?].to_owned();
        }
        builder(call.this)?.lock().push_str(&added);
        Ok(call.this.clone())
    }),
    (BUILDER, "insert/2", |call| {
        splice(
            call.this,
            call.int(0)?,
            call.int(0)?,
            &call.args[1].string()?,
        )
    }),
    (BUILDER, "delete/2", |call| {
        splice(call.this, call.int(0)?, call.int(1)?, "")
    }),
    (BUILDER, "replace/3", |call| {
        splice(
            call.this,
            call.int(0)?,
            call.int(1)?,
            &call.args[2].string()?,
        )
    }),
    (BUILDER, "deleteCharAt/1 setCharAt/2", |call| {
        read(call, |text, call| char_at(text, call.int(0)?))?;
        splice(
            call.this,
            call.int(0)?,
            call.int(0)? + 1,
            &call.args.get(1).map_or(Ok(String::new()), Value::string)?,
        )
    }),
    (BUILDER, "setLength/1", |call| {
        let old = length(&builder(call.this)?.lock())? as i32;
        let new = call.int(0)?;
        let padding = new.saturating_sub(old).max(0) as usize;
        budget::bytes(padding)?;
        super::void(splice(call.this, old.min(new), old, &"\0".repeat(padding)))
    }),
    (BUILDER, "reverse/0", |call| {
        splice(
            call.this,
            0,
            i32::MAX,
            &call.this.string()?.chars().rev().collect::<String>(),
        )
    }),
];

pub(super) const STATICS: Statics = &[
    ("String", "new/0", |_| Value::new_text("")),
    ("String", "valueOf/1", |call| {
        Ok(call.args[0].string()?.into())
    }),
    ("String", "copyValueOf/1 copyValueOf/3", |call| {
        let units = call.args[0]
            .elements()?
            .iter()
            .map(|unit| unit.int().map(|unit| unit as u16))
            .collect::<Flow<Vec<_>>>()?;
        let text = String::from_utf16_lossy(&units);
        let from = call.int_or(1, 0)?;
        Value::new_text(
            &text[byte_range(
                &text,
                from,
                from.saturating_add(call.int_or(2, units.len() as i32)?),
            )?],
        )
    }),
    ("String", "join/2", |call| {
        Ok(join(&call.args[1].elements()?, call.text(0)?)?.into())
    }),
    ("String", "format/2", |call| {
        printf::format(
            call.text(0)?,
            &call.args[1].elements()?,
            &locales::default(),
        )
    }),
    ("String", "format/3", |call| {
        printf::format(
            call.text(1)?,
            &call.args[2].elements()?,
            &locales::locale(&call.args[0])?,
        )
    }),
    ("StringBuilder StringBuffer", "new/0 new/1", |call| {
        Object::Builder(Mutex::new(
            call.args.first().map_or(Ok(String::new()), Value::string)?,
        ))
        .value()
    }),
];

/// The receiver, charged as if it were read once.
fn this<'c>(call: &Call<'c, '_>) -> Flow<&'c str> {
    let text = call.this.text()?;
    budget::steps(text.len() / 4).map(|()| text)
}

fn builder(value: &Value) -> Flow<&Mutex<String>> {
    if let Some(Object::Builder(text)) = value.as_object() {
        Ok(text)
    } else {
        Err(value.class_cast_fault("java.lang.StringBuilder"))
    }
}

/// Runs a method on the text of a string or a builder.
fn read(call: &Call<'_, '_>, method: fn(&str, &Call<'_, '_>) -> Flow<Value>) -> Flow<Value> {
    if let Value::Text(text) = call.this {
        method(text, call)
    } else {
        method(&builder(call.this)?.lock(), call)
    }
}

pub(super) fn length(text: &str) -> Flow<usize> {
    if text.is_ascii() {
        return budget::steps(text.len() / 128).map(|()| text.len());
    }
    budget::steps(text.len() / 4).map(|()| text.encode_utf16().count())
}

/// The first character boundary at or after a position, within the text.
pub(super) fn byte_at(text: &str, position: i32) -> usize {
    let mut left = position.max(0) as usize;
    if text.is_ascii() {
        return left.min(text.len());
    }
    for (byte, letter) in text.char_indices() {
        if left == 0 {
            return byte;
        }
        left = left.saturating_sub(letter.len_utf16());
    }
    text.len()
}

pub(super) fn byte_range(text: &str, start: i32, end: i32) -> Flow<std::ops::Range<usize>> {
    let length = length(text)?;
    if start < 0 || start > end || end as usize > length {
        throw!(
            StringIndexOutOfBounds,
            "Range [{start}, {end}) out of bounds for length {length}"
        );
    }
    Ok(byte_at(text, start)..byte_at(text, end))
}

fn substring(text: &str, call: &Call<'_, '_>) -> Flow<Value> {
    Value::new_text(&text[byte_range(text, call.int(0)?, call.int_or(1, length(text)? as i32)?)?])
}

fn char_at(text: &str, index: i32) -> Flow<Value> {
    let length = length(text)?;
    let at = index as usize;
    let unit = if length == text.len() {
        text.as_bytes().get(at).copied().map(u16::from)
    } else {
        text.encode_utf16().nth(at)
    };
    unit.map(Value::Char).ok_or_else(|| {
        fault!(
            StringIndexOutOfBounds,
            "Index {index} out of bounds for length {length}"
        )
    })
}

fn index_of(text: &str, call: &Call<'_, '_>) -> Flow<Value> {
    budget::steps(text.len() / 4)?;
    let sought = call.text(0)?;
    let found = if call.name == "indexOf" {
        let from = byte_at(text, call.int_or(1, 0)?);
        text[from..].find(sought).map(|byte| from + byte)
    } else {
        let from = call.int_or(1, i32::MAX)?;
        if from >= 0 {
            text[..text.floor_char_boundary(byte_at(text, from) + sought.len())].rfind(sought)
        } else {
            None
        }
    };
    found.map_or(Ok(Value::Int(-1)), |byte| {
        length(&text[..byte]).map(Value::size)
    })
}

fn units(call: &Call<'_, '_>, kind: ListKind, value: fn(u16) -> Value) -> Flow<Value> {
    let text = call.this.characters()?;
    budget::values(text.len())?;
    kind.of(text.encode_utf16().map(value).collect())
}

/// Replaces a range of a builder. The new text must already be charged to the budget.
fn splice(this: &Value, start: i32, end: i32, new: &str) -> Flow<Value> {
    let mut text = builder(this)?.lock();
    let range = byte_range(&text, start, end.min(length(&text)? as i32))?;
    text.replace_range(range, new);
    Ok(this.clone())
}

pub(super) fn join(items: &[Value], separator: &str) -> Flow<String> {
    let mut text = String::new();
    for (position, item) in items.iter().enumerate() {
        push(&mut text, if position > 0 { separator } else { "" })?;
        item.print(&mut text)?;
    }
    Ok(text)
}
