//! `Object`, `Objects`, exceptions, `System`, `Debug` and `Processors`.

use super::{Call, Members, Statics};
use crate::budget;
use crate::fault::{Fault, Flow, fault, throw};
use crate::value::family::{ANY, BYTES, COMPARABLE, EXCEPTION};
use crate::value::{ListKind, Object, Type, Value};
use tandem_common::env::clock;
use tandem_common::script_failure::{Exception, ExplainedValue};
use tandem_common::{json, units};

pub(super) const MEMBERS: Members = &[
    (ANY, "toString/0", |call| Ok(call.this.string()?.into())),
    (ANY, "equals/1", |call| {
        Ok(call.this.equals(&call.args[0])?.into())
    }),
    (ANY, "hashCode/0", |call| Ok(call.this.hash_code()?.into())),
    (COMPARABLE, "compareTo/1", |call| {
        Ok(call.this.compare_to(&call.args[0])?.into())
    }),
    (
        EXCEPTION,
        "getMessage/0 getLocalizedMessage/0",
        |call| match call.this.as_object() {
            Some(Object::Exception(fault)) if !fault.reason.is_empty() => {
                Value::new_text(&fault.reason)
            }
            _ => Ok(Value::Null),
        },
    ),
    (BYTES, "utf8ToString/0", |call| {
        Value::new_text(&String::from_utf8_lossy(bytes(call.this)))
    }),
    (BYTES, "getLength/0", |call| {
        Ok(Value::size(bytes(call.this).len()))
    }),
];

pub(super) const STATICS: Statics = &[
    ("Objects", "equals/2", |call| {
        Ok(call.args[0].equals(&call.args[1])?.into())
    }),
    ("Objects", "hashCode/1", |call| {
        Ok(call.args[0].hash_code()?.into())
    }),
    ("Objects", "hash/1", |call| {
        Ok(ListKind::List
            .of(call.args[0].elements()?)?
            .hash_code()?
            .into())
    }),
    ("Objects Arrays", "deepEquals/2", |call| {
        Ok(as_lists(&call.args[0])?
            .equals(&as_lists(&call.args[1])?)?
            .into())
    }),
    ("Arrays", "deepHashCode/1", |call| {
        Ok(as_lists(&call.args[0])?.hash_code()?.into())
    }),
    ("Arrays", "deepToString/1", |call| {
        Ok(as_lists(&call.args[0])?.string()?.into())
    }),
    ("Objects", "compare/3", |call| {
        if call.args[0].is_same(&call.args[1]) {
            Ok(0.into())
        } else {
            call.apply(&call.args[..2])
        }
    }),
    ("Objects", "isNull/1 nonNull/1", |call| {
        Ok((call.args[0].is_null() == (call.name == "isNull")).into())
    }),
    ("Objects", "toString/1 toString/2", |call| {
        Ok(call
            .arg(usize::from(call.args[0].is_null()))
            .string()?
            .into())
    }),
    (
        "Objects",
        "requireNonNull/1 requireNonNull/2",
        |call| match call.arg(0) {
            Value::Null => throw!(NullPointer, "{}", call.arg(1).as_str().unwrap_or_default()),
            value => Ok(value),
        },
    ),
    ("Exception", "new/0 new/1", |call| {
        budget::steps(500)?;
        let class = if let Some(Type::Exception(class)) = Type::named(call.class) {
            class
        } else {
            Exception::Any
        };
        Object::Exception(Fault::new(
            class,
            format_args!("{}", call.arg(0).as_str().unwrap_or_default()),
        ))
        .value()
    }),
    ("System", "currentTimeMillis/0", |_| {
        Ok(clock::wall_millis().into())
    }),
    ("System", "nanoTime/0", |_| {
        Ok(clock::wall_millis().wrapping_mul(1_000_000).into())
    }),
    ("System", "arraycopy/5", |call| {
        let source = call.args[0].row()?;
        let from = call.int(1)?;
        let target = call.args[2].row()?;
        let to = call.int(3)?;
        let count = call.int(4)?;
        let copied = (0..count)
            .map(|offset| source.get(from.saturating_add(offset)))
            .collect::<Flow<Vec<_>>>()?;
        budget::steps(copied.len())?;
        if !call.args[2].is_array() {
            return Err(call.args[2].class_cast_fault("java.lang.Object[]"));
        }
        for (offset, item) in (0..count).zip(copied) {
            target.set(to.saturating_add(offset), item)?;
        }
        Ok(Value::Null)
    }),
    ("Debug", "explain/1", |call| {
        let mut fault = fault!(Explain, "");
        fault.explained = Some(ExplainedValue {
            class: call.args[0].class_name().to_owned(),
            text: call.args[0].string()?,
        });
        Err(fault)
    }),
    ("Processors", "lowercase/1", |call| {
        Value::new_text(&call.text(0)?.to_lowercase())
    }),
    ("Processors", "uppercase/1", |call| {
        Value::new_text(&call.text(0)?.to_uppercase())
    }),
    ("Processors", "bytes/1", |call| {
        Ok(units::parse_bytes(call.text(0)?, "Ingest Field")?.into())
    }),
    ("Processors", "urlDecode/1", url_decode),
    ("Processors", "json/1", |call| {
        let text = call.args[0].string()?;
        budget::values(text.len())?;
        Ok(Value::from_node(&json::parse_tree(text.as_bytes())?))
    }),
];

/// Turns nested arrays into lists, which compare and print by their contents.
fn as_lists(value: &Value) -> Flow<Value> {
    if value.is_array() {
        ListKind::List.of(value
            .elements()?
            .iter()
            .map(as_lists)
            .collect::<Flow<_>>()?)
    } else {
        Ok(value.clone())
    }
}

fn bytes(value: &Value) -> &[u8] {
    if let Some(Object::Bytes(bytes)) = value.as_object() {
        bytes
    } else {
        &[]
    }
}

fn url_decode(call: &mut Call<'_, '_>) -> Flow<Value> {
    let text = call.text(0)?.replace('+', " ");
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let Some(byte) = part
            .get(..2)
            .and_then(|digits| u8::from_str_radix(digits, 16).ok())
        else {
            throw!(
                IllegalArgument,
                "URLDecoder: Illegal hex characters in escape (%) pattern"
            );
        };
        bytes.push(byte);
        bytes.extend(part.bytes().skip(2));
    }
    Value::new_text(&String::from_utf8_lossy(&bytes))
}
