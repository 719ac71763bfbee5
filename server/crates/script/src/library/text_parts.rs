//! `StringJoiner` and `StringTokenizer`.

use super::{Call, Members, Statics, strings};
use crate::budget;
use crate::fault::{Flow, fault};
use crate::value::family::{JOINER, TOKENIZER};
use crate::value::{Class, Value};

/// The separator, the prefix, the suffix, the text for no parts, and then the parts.
static JOINER_CLASS: Class = Class {
    name: "java.util.StringJoiner",
    family: JOINER,
    text: Some(joined),
};
const FIRST_PART: usize = 4;
/// The text, the byte at which it goes on, the delimiters, and whether those are tokens.
static TOKENIZER_CLASS: Class = Class {
    name: "java.util.StringTokenizer",
    family: TOKENIZER,
    text: None,
};

pub(super) const MEMBERS: Members = &[
    (JOINER, "add/1", |call| {
        call.this
            .row()?
            .push(call.args[0].string()?.into())
            .map(|()| call.this.clone())
    }),
    (JOINER, "merge/1", |call| {
        let other = JOINER_CLASS.cast(&call.args[0])?.elements()?;
        if other.len() > FIRST_PART {
            call.this
                .row()?
                .push(strings::join(&other[FIRST_PART..], other[0].text()?)?.into())?;
        }
        Ok(call.this.clone())
    }),
    (JOINER, "setEmptyValue/1", |call| {
        call.this
            .set_field(3, call.args[0].string()?.into())
            .map(|()| call.this.clone())
    }),
    (JOINER, "length/0", |call| {
        strings::length(&joined(call.this)?).map(Value::size)
    }),
    (TOKENIZER, "hasMoreTokens/0 hasMoreElements/0", |call| {
        Ok(next_token(call, call.this.field(1)?.int()? as usize)?
            .is_some()
            .into())
    }),
    (TOKENIZER, "nextToken/0 nextToken/1 nextElement/0", |call| {
        if let Some(delimiters) = call.args.first() {
            call.this.set_field(2, delimiters.clone())?;
        }
        let (start, end) = next_token(call, call.this.field(1)?.int()? as usize)?
            .ok_or_else(|| fault!(NoSuchElement, ""))?;
        call.this.set_field(1, Value::size(end))?;
        Value::new_text(&call.this.field(0)?.text()?[start..end])
    }),
    (TOKENIZER, "countTokens/0", |call| {
        let mut from = call.this.field(1)?.int()? as usize;
        let mut count = 0;
        while let Some((_, end)) = next_token(call, from)? {
            (from, count) = (end, count + 1);
        }
        Ok(Value::Int(count))
    }),
];

pub(super) const STATICS: Statics = &[
    ("StringJoiner", "new/1 new/3", |call| {
        let [separator, prefix, suffix] = [0, 1, 2].map(|index| {
            call.args
                .get(index)
                .map_or_else(|| Ok("".into()), Value::characters)
        });
        JOINER_CLASS.of(vec![
            Value::Text(separator?),
            Value::Text(prefix?),
            Value::Text(suffix?),
            Value::Null,
        ])
    }),
    ("StringTokenizer", "new/1 new/2 new/3", |call| {
        call.args[0].text()?;
        let delimiters = call
            .args
            .get(1)
            .cloned()
            .unwrap_or_else(|| " \t\n\r\x0c".into());
        TOKENIZER_CLASS.of(vec![
            call.arg(0),
            Value::Int(0),
            delimiters,
            call.args.get(2).map_or(Ok(false), Value::boolean)?.into(),
        ])
    }),
];

fn joined(joiner: &Value) -> Flow<String> {
    match joiner.elements()?.as_slice() {
        [_, _, _, empty @ Value::Text(_)] => empty.string(),
        [separator, prefix, suffix, _, parts @ ..] => Ok([
            prefix.text()?,
            &strings::join(parts, separator.text()?)?,
            suffix.text()?,
        ]
        .concat()),
        _ => Ok(String::new()),
    }
}

/// The bytes of the first token from a byte on.
fn next_token(call: &Call<'_, '_>, from: usize) -> Flow<Option<(usize, usize)>> {
    let text = call.this.field(0)?;
    let delimiters = call.this.field(2)?;
    let keeps_delimiters = call.this.field(3)?.boolean()?;
    let text = text.text()?;
    let delimiters = delimiters.text()?;
    let mut start = None;
    for (at, letter) in text.get(from..).unwrap_or_default().char_indices() {
        budget::steps(1 + delimiters.len() / 16)?;
        match (delimiters.contains(letter), start) {
            (true, Some(start)) => return Ok(Some((start, from + at))),
            (true, None) if keeps_delimiters => {
                return Ok(Some((from + at, from + at + letter.len_utf8())));
            }
            (false, None) => start = Some(from + at),
            _ => {}
        }
    }
    Ok(start.map(|start| (start, text.len())))
}
