//! `kv`: extracts fields from a text such as `a=1 b=2`.

use super::{Change, change, fail};
use crate::config::Config;
use crate::document::{Duplicates, STRING, cannot_cast};
use tandem_common::Result;
use tandem_common::json::Options;
use tandem_script::TextPattern;

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field = config.template("field")?;
    let target = config.optional_template("target_field")?;
    let between_pairs = config.pattern("field_split")?;
    let in_pair = config.pattern("value_split")?;
    let in_pair_text = config.text("value_split")?;
    let included = config.optional_texts("include_keys")?;
    let excluded = config.optional_texts("exclude_keys")?.unwrap_or_default();
    let key_ends = ends(config, "trim_key")?;
    let value_ends = ends(config, "trim_value")?;
    let prefix = config.text_or("prefix", "")?;
    let strips_brackets = config.flag("strip_brackets")?;
    let ignore_missing = config.flag("ignore_missing")?;
    change(move |document| {
        let path = field.render(document)?;
        let value = match document.find(&path) {
            Some(value) if !value.is_null() => value,
            _ if ignore_missing => return Ok(()),
            Some(_) => {
                return fail(format!(
                    "field [{path}] is null, cannot extract key-value pairs. "
                ));
            }
            None if path.is_empty() => {
                return fail("field path cannot be null nor empty".to_owned());
            }
            None => return fail(format!("field [{path}] doesn't exist")),
        };
        let text = value
            .as_str()
            .ok_or_else(|| cannot_cast(&path, &value, STRING))?;
        let parent = target
            .as_ref()
            .map(|target| target.render(document))
            .transpose()?
            .filter(|parent| !parent.is_empty());
        let start = parent.map_or_else(|| prefix.clone(), |parent| format!("{parent}.{prefix}"));
        for pair in between_pairs.split(text, 0)? {
            let [key, mut found] = in_pair.split(pair, 2)?[..] else {
                return fail(format!(
                    "field [{path}] does not contain value_split [{in_pair_text}]"
                ));
            };
            let key = trimmed(key_ends.as_ref(), key)?;
            if excluded.contains(&key)
                || included
                    .as_ref()
                    .is_some_and(|included| !included.contains(&key))
            {
                continue;
            }
            if strips_brackets {
                found = found
                    .strip_prefix(['(', '[', '<', '"', '\''])
                    .unwrap_or(found);
                found = found
                    .strip_suffix([')', ']', '>', '"', '\''])
                    .unwrap_or(found);
            }
            let name = format!("{start}{key}");
            let found = trimmed(value_ends.as_ref(), found)?;
            match document.find(&name) {
                Some(_) => document.append(&name, vec![found.into()], Duplicates::Keep)?,
                None => document.set(&name, found.into())?,
            }
        }
        Ok(())
    })
}

/// Parses an option that lists the characters to trim, in the syntax of a regex character class.
fn ends(config: &mut Config<'_>, name: &'static str) -> Result<Option<TextPattern>> {
    let Some(class) = config
        .optional_text(name)?
        .filter(|class| !class.is_empty())
    else {
        return Ok(None);
    };
    let pattern = TextPattern::new(&format!("^[{class}]+|[{class}]+$"));
    pattern
        .map(Some)
        .map_err(|error| config.refuse(name, &format!("Invalid regex pattern. {error}")))
}

fn trimmed(ends: Option<&TextPattern>, text: &str) -> Result<String> {
    ends.map_or_else(|| Ok(text.to_owned()), |ends| ends.replace_all(text, ""))
}
