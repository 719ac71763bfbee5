//! The processors that change, split and join strings.

use super::{Change, Field, change, fail};
use crate::config::Config;
use crate::document::{STRING, cannot_cast, class_of};
use tandem_analysis::strip_html;
use tandem_common::json::Options;
use tandem_common::{Error, Result, units};
use tandem_script::Value;

type Transform = Box<dyn Fn(&str) -> Result<Value> + Send + Sync>;

/// A processor that changes a string, or each string of a list.
fn each(config: &mut Config<'_>, transform: Transform) -> Result<Change> {
    let field = Field::read(config)?;
    let target = field.target(config)?;
    change(move |document| {
        let Some(value) = field.value(document, "process it")? else {
            return Ok(());
        };
        let Some(mut items) = value.items() else {
            let text = value
                .as_str()
                .ok_or_else(|| cannot_cast(&field.path, &value, STRING))?;
            return document.set(&target, transform(text)?);
        };
        for item in &mut items {
            let Some(text) = item.as_str() else {
                let shown = item.to_text()?;
                let class = class_of(item);
                let path = &field.path;
                return fail(format!(
                    "value [{shown}] of type [{class}] in list field [{path}] cannot be cast to [{STRING}]"
                ));
            };
            *item = transform(text)?;
            document.charge(item.estimated_bytes()?)?;
        }
        document.put(&target, Value::list(items)?)
    })
}

pub(super) fn lowercase(config: &mut Config<'_>) -> Result<Change> {
    each(config, Box::new(|text| Ok(text.to_lowercase().into())))
}

pub(super) fn uppercase(config: &mut Config<'_>) -> Result<Change> {
    each(config, Box::new(|text| Ok(text.to_uppercase().into())))
}

pub(super) fn trim(config: &mut Config<'_>) -> Result<Change> {
    each(
        config,
        Box::new(|text| Ok(text.trim_matches(|letter| letter <= ' ').into())),
    )
}

pub(super) fn html_strip(config: &mut Config<'_>) -> Result<Change> {
    each(
        config,
        Box::new(|text| {
            Ok(if text.contains('<') && text.contains('>') {
                strip_html(text).into()
            } else {
                text.into()
            })
        }),
    )
}

pub(super) fn gsub(config: &mut Config<'_>) -> Result<Change> {
    let pattern = config.pattern("pattern")?;
    let replacement = config.text("replacement")?;
    each(
        config,
        Box::new(move |text| pattern.replace_all(text, &replacement).map(Value::from)),
    )
}

pub(super) fn bytes(config: &mut Config<'_>) -> Result<Change> {
    each(config, Box::new(size))
}

fn size(text: &str) -> Result<Value> {
    let bytes = units::parse_bytes(text, "Ingest Field")?;
    let number = text
        .trim()
        .trim_end_matches(|letter: char| letter.is_ascii_alphabetic())
        .trim_end();
    match number.parse::<i64>() {
        Ok(-1..) => Ok(bytes.into()),
        Ok(_) => Err(Error::parse(format!(
            "failed to parse setting [Ingest Field] with value [{text}] as a size in bytes"
        ))),
        Err(_) => Err(Error::Parse {
            reason: format!(
                "Failed to parse bytes value [{text}]. Fractional bytes values have been deprecated since Legacy 6.2. Use non-fractional \
                 bytes values instead: found for setting [Ingest Field]"
            ),
            cause: Some(Box::new(Error::NumberFormat {
                input: number.to_owned(),
            })),
        }),
    }
}

pub(super) fn urldecode(config: &mut Config<'_>) -> Result<Change> {
    each(config, Box::new(decoded))
}

fn decoded(text: &str) -> Result<Value> {
    for (at, _) in text.match_indices('%') {
        let digits: Vec<char> = text[at + 1..].chars().take(2).collect();
        if digits.len() < 2 {
            return fail("URLDecoder: Incomplete trailing escape (%) pattern".to_owned());
        }
        if let Some(wrong) = digits.into_iter().find(|digit| !digit.is_ascii_hexdigit()) {
            let code = u32::from(wrong);
            return fail(format!(
                "URLDecoder: Illegal hex characters in escape (%) pattern - not a hexadecimal digit: \"{wrong}\" = {code}"
            ));
        }
    }
    let spaced = text.replace('+', " ");
    Ok(percent_encoding::percent_decode_str(&spaced)
        .decode_utf8_lossy()
        .into_owned()
        .into())
}

pub(super) fn split(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let target = field.target(config)?;
    let separator = config.pattern("separator")?;
    let limit = if config.flag("preserve_trailing")? {
        -1
    } else {
        0
    };
    change(move |document| {
        let Some(text) = field.text(document, "split")? else {
            return Ok(());
        };
        document.set(
            &target,
            Value::list(
                separator
                    .split(&text, limit)?
                    .into_iter()
                    .map(Value::from)
                    .collect(),
            )?,
        )
    })
}

pub(super) fn join(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::required(config)?;
    let target = field.target(config)?;
    let separator = config.text("separator")?;
    change(move |document| {
        let mut parts = Vec::new();
        for item in field
            .list(document, "join")?
            .and_then(|list| list.items())
            .unwrap_or_default()
        {
            let part = item.to_hashed_text()?;
            document.charge(part.len() + separator.len())?;
            parts.push(part);
        }
        document.put(&target, parts.join(separator.as_str()).into())
    })
}
