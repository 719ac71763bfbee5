//! The processors that convert or sort a value: `convert`, `json` and `sort`.

use super::{Change, Field, because, change, fail};
use crate::config::Config;
use std::net::IpAddr;
use tandem_common::json::Options;
use tandem_common::{Error, Result, json};
use tandem_script::Value;

/// The estimated memory of parsed JSON, per byte of its text.
const PARSED_BYTES_PER_BYTE: usize = 8;

type Conversion = fn(&Value) -> Result<Value>;

pub(super) fn convert(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let target = field.target(config)?;
    let given = config.text("type")?;
    let name = given.to_lowercase();
    let conversion: Conversion = match name.as_str() {
        "integer" => |value| {
            number(value, "integer", |text| {
                i32::try_from(parse_integer(text)?).ok().map(Value::Int)
            })
        },
        "long" => |value| number(value, "long", |text| parse_integer(text).map(Value::Long)),
        "float" => |value| number(value, "float", |text| float(text).map(Value::Float)),
        "double" => |value| number(value, "double", |text| double(text).map(Value::Double)),
        "boolean" => to_boolean,
        "string" => |value| value.to_hashed_text().map(Value::from),
        "ip" => to_address,
        "auto" => |value| {
            Ok(value
                .as_str()
                .and_then(auto_convert)
                .unwrap_or_else(|| value.clone()))
        },
        _ => {
            return Err(config.refuse(
                "type",
                &format!("type [{given}] not supported, cannot convert field."),
            ));
        }
    };
    change(move |document| {
        if !field.ignore_missing && document.get(&field.path)?.is_null() {
            return fail(format!(
                "Field [{}] is null, cannot be converted to type [{name}]",
                field.path
            ));
        }
        let Some(value) = field.value(document, "convert")? else {
            return Ok(());
        };
        let Some(mut items) = value.items() else {
            return document.set(&target, conversion(&value)?.deep_copy()?);
        };
        for item in &mut items {
            *item = conversion(item)?.deep_copy()?;
            document.charge(item.estimated_bytes()?)?;
        }
        document.put(&target, Value::list(items)?)
    })
}

fn number(value: &Value, name: &str, parse: fn(&str) -> Option<Value>) -> Result<Value> {
    let text = value.to_text()?;
    parse(&text).ok_or_else(|| {
        because(
            format!("unable to convert [{text}] to {name}"),
            Error::NumberFormat {
                input: text.clone(),
            },
        )
    })
}

/// Parses a decimal or hexadecimal integer.
fn parse_integer(text: &str) -> Option<i64> {
    let (sign, digits) = text
        .strip_prefix('-')
        .map_or(("", text), |digits| ("-", digits));
    match digits.strip_prefix("0x") {
        Some(digits) if digits.starts_with(['+', '-']) => None,
        Some(digits) => i64::from_str_radix(&format!("{sign}{digits}"), 16).ok(),
        None => text.parse().ok(),
    }
}

/// Returns the part of a text that Java would parse as a decimal number. Unlike Java, Rust accepts
/// more spellings of infinity and NaN, and no type suffix.
fn decimal(text: &str) -> Option<&str> {
    let text = text.trim_matches(|letter| letter <= ' ');
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if matches!(unsigned, "NaN" | "Infinity") {
        return Some(text);
    }
    unsigned
        .starts_with(|letter: char| letter.is_ascii_digit() || letter == '.')
        .then(|| text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text))
}

/// `Float.parseFloat`.
pub(super) fn float(text: &str) -> Option<f32> {
    decimal(text)?.parse().ok()
}

/// `Double.parseDouble`.
pub(super) fn double(text: &str) -> Option<f64> {
    decimal(text)?.parse().ok()
}

fn boolean(text: &str) -> Option<Value> {
    [true, false]
        .into_iter()
        .find(|flag| text.eq_ignore_ascii_case(if *flag { "true" } else { "false" }))
        .map(Value::Bool)
}

fn to_boolean(value: &Value) -> Result<Value> {
    let text = value.to_text()?;
    boolean(&text).ok_or_else(|| {
        Error::illegal_argument(format!(
            "[{text}] is not a boolean value, cannot convert to boolean"
        ))
    })
}

fn to_address(value: &Value) -> Result<Value> {
    if value
        .as_str()
        .is_some_and(|text| text.parse::<IpAddr>().is_ok())
    {
        return Ok(value.clone());
    }
    fail(format!(
        "[{}] is not a valid ipv4/ipv6 address",
        value.to_text()?
    ))
}

fn auto_convert(text: &str) -> Option<Value> {
    let integer = || {
        parse_integer(text)
            .map(|number| i32::try_from(number).map_or(Value::Long(number), Value::Int))
    };
    boolean(text)
        .or_else(integer)
        .or_else(|| float(text).map(Value::Float))
}

pub(super) fn json(config: &mut Config<'_>) -> Result<Change> {
    let field = config.text("field")?;
    let target = config.optional_text("target_field")?;
    let to_root = config.flag("add_to_root")?;
    if to_root && target.is_some() {
        return Err(config.refuse(
            "target_field",
            "Cannot set a target field while also setting `add_to_root` to true",
        ));
    }
    let target = target.unwrap_or(&field).to_owned();
    change(move |document| {
        let text = document.get(&field)?.to_hashed_text()?;
        document.charge(text.len().saturating_mul(PARSED_BYTES_PER_BYTE))?;
        let value = if text.trim_ascii().is_empty() {
            Value::Null
        } else {
            let tree = json::parse_tree(text.as_bytes())
                .map_err(|cause| because(cause.to_string(), cause))?;
            // Text that only begins with a number, such as `404 not found`, is not JSON.
            if !tree.is_object()
                && !tree.is_array()
                && serde_json::from_str::<serde::de::IgnoredAny>(&text).is_err()
            {
                return fail(format!("field [{field}] has text after its JSON value"));
            }
            Value::from_node(&tree)
        };
        if !to_root {
            return document.put(&target, value);
        }
        if !value.is_map() {
            return fail("cannot add non-map fields to root of document".to_owned());
        }
        value.keys().iter().try_for_each(|key| {
            document
                .fields
                .set_entry(key, value.get(key).unwrap_or_default())
        })
    })
}

pub(super) fn sort(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::required(config)?;
    let target = field.target(config)?;
    let order = config.text_or("order", "asc")?;
    if order != "asc" && order != "desc" {
        return Err(config.refuse(
            "order",
            &format!("Sort direction [{order}] not recognized. Valid values are: [asc, desc]"),
        ));
    }
    change(move |document| {
        let Some(list) = field.list(document, "sort")? else {
            return Ok(());
        };
        let mut items = list.sorted_items()?;
        if order == "desc" {
            items.reverse();
        }
        document.set(&target, Value::list(items)?)
    })
}
