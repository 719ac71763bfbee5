//! OpenSearch's placeholders: `${NAME}` and `${NAME:default}`. A name is that of a variable or of
//! another setting.

use tandem_common::settings::SettingValue;

/// Placeholders that nest deeper than this refer to each other.
const DEPTH_MAX: usize = 8;

/// Finds the text for a name.
pub(crate) type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Replaces the placeholders of a value.
///
/// # Errors
/// The reason why one has no value.
pub(crate) fn resolve(value: &SettingValue, lookup: Lookup<'_>) -> Result<SettingValue, String> {
    Ok(match value {
        SettingValue::One(text) => SettingValue::One(replace(text, lookup, 0)?),
        SettingValue::List(items) => SettingValue::List(
            items
                .iter()
                .map(|item| replace(item, lookup, 0))
                .collect::<Result<_, _>>()?,
        ),
        SettingValue::Null => SettingValue::Null,
    })
}

fn replace(mut text: &str, lookup: Lookup<'_>, depth: usize) -> Result<String, String> {
    let mut replaced = String::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some(end) = closing_brace(rest)
    {
        let inner = &rest[..end];
        let (name, default) = inner
            .split_once(':')
            .map_or((inner, None), |(name, default)| (name, Some(default)));
        if depth >= DEPTH_MAX {
            return Err(format!("Circular placeholder reference '{name}'"));
        }
        let name = replace(name, lookup, depth + 1)?;
        let found = lookup(&name).or_else(|| default.map(str::to_owned));
        let found = found.ok_or_else(|| format!("Could not resolve placeholder '{name}'"))?;
        replaced.push_str(before);
        replaced.push_str(&replace(&found, lookup, depth + 1)?);
        text = &rest[end + 1..];
    }
    Ok(replaced + text)
}

/// Returns the position of the brace that ends the placeholder whose inside `text` begins with.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 0usize;
    for (at, character) in text.char_indices() {
        match character {
            '{' if text[..at].ends_with('$') => open += 1,
            '}' if open == 0 => return Some(at),
            '}' => open -= 1,
            _ => {}
        }
    }
    None
}
