//! `dissect`: extracts fields by splitting a text at the delimiters between the keys of a pattern.

use super::{Change, Field, change};
use crate::config::Config;
use indexmap::IndexMap;
use tandem_common::json::Options;
use tandem_common::{Error, Result};

/// The maximum number of keys in a pattern.
const KEYS_MAX: usize = 1_000;

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let text = config.text("pattern")?;
    let separator = config.text_or("append_separator", "")?;
    let pattern = Pattern::parse(&text)?;
    change(move |document| {
        let Some(line) = field.text(document, "process it")? else {
            return Ok(());
        };
        let mismatch = || {
            Error::named(
                "find_match",
                500,
                format!("Unable to find match for dissect pattern: {text} against source: {line}"),
            )
        };
        let values = pattern.cut(&line).ok_or_else(mismatch)?;
        document.charge(separator.len() * values.len())?;
        pattern
            .fields(&values, &separator)
            .into_iter()
            .try_for_each(|(name, value)| document.set(name, value.into()))
    })
}

struct Pattern {
    /// The text before the first key.
    lead: String,
    keys: Vec<Key>,
}

/// `%{…}`, and the delimiter after it.
struct Key {
    name: String,
    role: Role,
    /// `->`: repetitions of the delimiter count as one.
    skips_padding: bool,
    delimiter: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Plain,
    /// `?name`, or no name.
    Skip,
    /// `+name/order`.
    Append(u32),
    /// `*name`: the name of a field.
    Name,
    /// `&name`: the value of that field.
    Value,
}

impl Pattern {
    fn parse(text: &str) -> Result<Pattern> {
        let invalid = |reason: &str| {
            Error::named(
                "pattern_parse",
                400,
                format!("Unable to parse pattern: {text} Reason: {reason}"),
            )
        };
        let (lead, mut rest) = text.split_at(text.find("%{").unwrap_or(text.len()));
        let mut keys = Vec::new();
        while let Some((inner, after)) = rest
            .strip_prefix("%{")
            .and_then(|rest| rest.split_once('}'))
        {
            let (delimiter, further) = after.split_at(after.find("%{").unwrap_or(after.len()));
            if keys.len() == KEYS_MAX {
                return Err(invalid(&format!("It has more than [{KEYS_MAX}] keys.")));
            }
            keys.push(Key::parse(inner, delimiter)?);
            rest = further;
        }
        if keys.is_empty() {
            return Err(invalid("Unable to find any keys or delimiters."));
        }
        let count = |role: Role, name: &str| {
            keys.iter()
                .filter(|key| key.role == role && key.name == name)
                .count()
        };
        let is_unpaired =
            |key: &&Key| count(Role::Name, &key.name) != 1 || count(Role::Value, &key.name) != 1;
        if let Some(key) = keys
            .iter()
            .filter(|key| matches!(key.role, Role::Name | Role::Value))
            .find(is_unpaired)
        {
            let advice = "Please ensure each '*<key>' is matched with a matching '&<key>";
            return Err(invalid(&format!(
                "Found invalid key/reference associations: '{}' {advice}",
                key.name
            )));
        }
        // If other keys append to a plain key's name, the plain key supplies the first part.
        let appended: Vec<String> = keys
            .iter()
            .filter(|key| matches!(key.role, Role::Append(_)))
            .map(|key| key.name.clone())
            .collect();
        keys.iter_mut()
            .filter(|key| key.role == Role::Plain && appended.contains(&key.name))
            .for_each(|key| key.role = Role::Append(0));
        Ok(Pattern {
            lead: lead.to_owned(),
            keys,
        })
    }

    /// Returns one value for each key.
    fn cut<'t>(&self, line: &'t str) -> Option<Vec<&'t str>> {
        let mut rest = line
            .strip_prefix(self.lead.as_str())
            .filter(|rest| !rest.is_empty())?;
        let mut values = Vec::with_capacity(self.keys.len());
        while let Some(key) = self.keys.get(values.len()) {
            let delimiter = key.delimiter.as_str();
            if delimiter.is_empty() {
                values.push(rest);
                break;
            }
            let (value, after) = rest.split_once(delimiter)?;
            values.push(value);
            rest = after;
            // As in OpenSearch, each repetition of the delimiter gives the next key an empty value,
            // regardless of that key's own delimiter.
            while values.len() < self.keys.len()
                && let Some(after) = rest.strip_prefix(delimiter)
            {
                rest = after;
                if !self.keys[values.len() - 1].skips_padding {
                    values.push("");
                }
            }
        }
        (values.len() == self.keys.len()).then_some(values)
    }

    fn fields<'a>(&'a self, values: &[&'a str], separator: &str) -> IndexMap<&'a str, String> {
        let mut fields: IndexMap<&str, String> = IndexMap::new();
        let pairs = || self.keys.iter().zip(values.iter().copied());
        for (key, value) in pairs() {
            let namesakes = pairs().filter(|(other, _)| other.name == key.name);
            match key.role {
                Role::Plain => fields.extend([(key.name.as_str(), value.to_owned())]),
                Role::Append(_) if !fields.contains_key(key.name.as_str()) => {
                    let ordered = |(other, part): (&Key, &'a str)| {
                        if let Role::Append(order) = other.role {
                            Some((order, part))
                        } else {
                            None
                        }
                    };
                    let mut parts: Vec<(u32, &str)> = namesakes.filter_map(ordered).collect();
                    parts.sort_by_key(|(order, _)| *order);
                    fields.insert(
                        &key.name,
                        parts
                            .into_iter()
                            .map(|(_, part)| part)
                            .collect::<Vec<_>>()
                            .join(separator),
                    );
                }
                Role::Name => fields.extend(
                    namesakes
                        .filter(|(other, _)| other.role == Role::Value)
                        .map(|(_, found)| (value, found.to_owned())),
                ),
                Role::Append(_) | Role::Skip | Role::Value => {}
            }
        }
        fields
    }
}

impl Key {
    fn parse(text: &str, delimiter: &str) -> Result<Key> {
        let invalid = |reason: &str| {
            Error::named(
                "key_parse",
                400,
                format!("Unable to parse key: {text} Reason: {reason}"),
            )
        };
        let (body, skips_padding) = text
            .strip_suffix("->")
            .map_or((text, false), |body| (body, true));
        let bare = body.get(1..).unwrap_or_default();
        let (role, name) = match body.chars().next() {
            None => (Role::Skip, ""),
            Some('?') => (Role::Skip, bare),
            Some('*') => (Role::Name, bare),
            Some('&') => (Role::Value, bare),
            Some('+') => match bare.split_once('/') {
                Some((name, order)) => (
                    Role::Append(
                        order
                            .parse()
                            .map_err(|_| invalid("the order is not a number."))?,
                    ),
                    name,
                ),
                None => (Role::Append(0), bare),
            },
            Some(_) => (Role::Plain, body),
        };
        if role != Role::Plain && name.starts_with(['?', '*', '&', '+']) {
            return Err(invalid("multiple modifiers are not allowed."));
        }
        if name.is_empty() && role != Role::Skip {
            return Err(invalid("The key name could be determined"));
        }
        Ok(Key {
            name: name.to_owned(),
            role,
            skips_padding,
            delimiter: delimiter.to_owned(),
        })
    }
}
