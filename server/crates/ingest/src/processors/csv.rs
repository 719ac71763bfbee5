//! `csv`: extracts fields from one line of separated values.

use super::{Change, Field, change, fail};
use crate::config::Config;
use tandem_common::Result;
use tandem_common::json::Options;
use tandem_script::Value;

struct Dialect {
    separator: char,
    quote: char,
    trims: bool,
}

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let quote = character(
        config,
        "quote",
        "\"",
        "quote has to be single character like \" or '",
    )?;
    let separator = character(
        config,
        "separator",
        ",",
        "separator has to be single character like , or ;",
    )?;
    let dialect = Dialect {
        separator,
        quote,
        trims: config.flag("trim")?,
    };
    let empty = config.get("empty_value").cloned();
    let targets = config.texts("target_fields")?;
    if targets.is_empty() {
        return Err(config.refuse("target_fields", "target fields list can't be empty"));
    }
    change(move |document| {
        let Some(line) = field.text(document, "process it")? else {
            return Ok(());
        };
        for (target, text) in targets.iter().zip(dialect.values(&line, targets.len())?) {
            match &empty {
                _ if !text.is_empty() => document.set(target, text.into())?,
                Some(empty) => document.set(target, Value::from_json(empty))?,
                None => {}
            }
        }
        Ok(())
    })
}

fn character(
    config: &mut Config<'_>,
    name: &'static str,
    default: &str,
    rule: &str,
) -> Result<char> {
    config
        .text_or(name, default)?
        .parse()
        .map_err(|_| config.refuse(name, rule))
}

impl Dialect {
    /// Parses the first `count` values. A trailing separator does not add an empty value.
    fn values(&self, line: &str, count: usize) -> Result<Vec<String>> {
        let is_blank = |letter: char| (letter == ' ' || letter == '\t') && letter != self.separator;
        let offset = |rest: &str| line[..line.len() - rest.len()].encode_utf16().count();
        let mut values = Vec::new();
        let mut rest = line;
        while values.len() < count {
            let start = rest.trim_start_matches(is_blank);
            if start.is_empty() {
                break;
            }
            if let Some(quoted) = start.strip_prefix(self.quote) {
                let (value, after) = self.quoted(quoted)?;
                values.push(value);
                rest = after.trim_start_matches(is_blank);
                if let Some(letter) = rest
                    .chars()
                    .next()
                    .filter(|letter| *letter != self.separator)
                {
                    return fail(format!(
                        "character '{letter}' after quoted field at {}",
                        offset(rest)
                    ));
                }
            } else {
                let (value, after) = rest.split_at(
                    rest.find([self.separator, self.quote, '\n', '\r'])
                        .unwrap_or(rest.len()),
                );
                if !after.is_empty() && !after.starts_with(self.separator) {
                    return fail(format!(
                        "Illegal character inside unquoted field at {}",
                        offset(after)
                    ));
                }
                let bare = value.trim_matches(is_blank);
                values.push(
                    if self.trims || bare.is_empty() {
                        bare
                    } else {
                        value
                    }
                    .to_owned(),
                );
                rest = after;
            }
            rest = rest.strip_prefix(self.separator).unwrap_or(rest);
        }
        Ok(values)
    }

    /// Reads up to the closing quote, and also returns the text after it. A doubled quote is an
    /// escaped quote.
    fn quoted<'t>(&self, mut rest: &'t str) -> Result<(String, &'t str)> {
        let mut value = String::new();
        while let Some((part, after)) = rest.split_once(self.quote) {
            value.push_str(part);
            let Some(further) = after.strip_prefix(self.quote) else {
                return Ok((value, after));
            };
            value.push(self.quote);
            rest = further;
        }
        fail("Unmatched quote".to_owned())
    }
}
