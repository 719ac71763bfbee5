//! The definition of a setting, and the validation of values against it.

use super::{SettingValue, parse_bool};
use crate::error::{Error, Result};
use crate::units;

/// Where a setting applies and when it may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingScope {
    /// Read once at start, from file, environment or command line.
    Node,
    /// In the cluster state; changed by `_cluster/settings`.
    ClusterDynamic,
    /// An index setting that can change at any time.
    IndexDynamic,
    /// An index setting, set at creation or while the index is closed.
    IndexStatic,
    /// An index setting, set only at creation.
    IndexFinal,
    /// An index setting, set only by the system.
    IndexPrivate,
}

impl SettingScope {
    /// Whether this is an index scope.
    pub fn is_index(self) -> bool {
        !matches!(self, Self::Node | Self::ClusterDynamic)
    }
}

/// How a non-default value is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The value takes effect.
    Obeyed,
    /// The value is rejected.
    Refused,
    /// The value is stored but ignored, and the response carries a warning.
    Warned,
    /// The value is stored, but Tandem has nothing for it to control. No warning, because strict
    /// clients treat warnings as failures.
    NoEffect,
}

/// The values that a setting takes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum SettingKind {
    /// Any string.
    Text,
    /// A list of strings.
    List,
    /// `true` or `false`.
    Bool,
    /// A bounded integer.
    Int {
        /// The inclusive minimum.
        min: i64,
        /// The inclusive maximum.
        max: i64,
    },
    /// A floating-point number.
    Float,
    /// A duration with a unit.
    Time,
    /// A size with a unit.
    Bytes,
    /// A duration between a minimum and a maximum, all written with units.
    TimeWithin(&'static str, &'static str),
    /// A byte size between a minimum and a maximum, all written with units.
    BytesWithin(&'static str, &'static str),
    /// A size with a unit, or a percentage of the memory such as `10%`.
    Memory,
    /// `false`, or a range of replica counts such as `0-1` or `0-all`.
    Replicas,
    /// One of the listed strings.
    OneOf(&'static [&'static str]),
    /// One of the listed strings. Any other is stored with a warning, and counts as the default.
    LenientOneOf(&'static [&'static str]),
}

/// One known setting. A `*` in the key matches one dot-separated part or, at the end, any suffix.
#[derive(Clone, Copy, Debug)]
pub struct Definition {
    /// The key.
    pub key: &'static str,
    /// The default as it is shown; empty when there is none.
    pub default: &'static str,
    /// Where the setting applies and when it may change.
    pub scope: SettingScope,
    /// The accepted values.
    pub kind: SettingKind,
    /// How a non-default value is handled.
    pub effect: Effect,
    /// User documentation: what the setting means, or why it is ignored.
    pub doc: &'static str,
}

impl Definition {
    /// The key up to its `*`.
    pub fn prefix(&self) -> &'static str {
        self.key
            .split_once('*')
            .map_or(self.key, |(prefix, _)| prefix)
    }

    /// The key with `name` in place of its `*`.
    pub fn key_for(&self, name: &str) -> String {
        self.key.replace('*', name)
    }

    /// Whether `key` is this setting.
    pub fn matches(&self, key: &str) -> bool {
        // The whole catalogue is asked about each key, so most answers must be quick.
        let common = self
            .key
            .bytes()
            .zip(key.bytes())
            .take_while(|(expected, found)| expected == found)
            .count();
        if self.key.as_bytes().get(common) != Some(&b'*')
            && !self.key.as_bytes()[..common].contains(&b'*')
        {
            return common == self.key.len() && common == key.len();
        }
        let mut parts = key.split('.');
        let mut pattern = self.key.split('.').peekable();
        while let Some(expected) = pattern.next() {
            match (expected, parts.next()) {
                ("*", Some(_)) if pattern.peek().is_none() => return true,
                ("*", Some(_)) => {}
                (word, Some(part)) if word == part => {}
                _ => return false,
            }
        }
        parts.next().is_none()
    }

    /// Validates a value for this setting.
    pub fn check(&self, key: &str, value: &SettingValue) -> Result<()> {
        self.check_kind(key, value)?;
        super::origins::check(key, value)?;
        if self.effect == Effect::Refused && !self.is_default(value) {
            return Err(Error::illegal_argument(format!(
                "setting [{key}] supports only its default [{}]. {}",
                self.default, self.doc
            )));
        }
        Ok(())
    }

    /// Returns the warning for this value, if any. The warning contains no user input, so it is
    /// safe in a header.
    pub fn warning(&self, value: &SettingValue) -> Option<String> {
        let is_padded = matches!(self.kind, SettingKind::Int { .. })
            && value.text().is_some_and(|text| text != text.trim());
        let is_listed = |word: &&str| {
            value
                .text()
                .is_some_and(|text| word.eq_ignore_ascii_case(text))
        };
        let is_unknown = matches!(self.kind, SettingKind::LenientOneOf(words) if !words.iter().any(is_listed) && !self.is_default(value));
        let reason = match self.effect {
            Effect::Warned if !self.is_default(value) => self.doc,
            Effect::Obeyed if is_padded => "Its number has spaces around it.",
            Effect::Obeyed if is_unknown => "Its value is unknown, so the default applies.",
            _ => return None,
        };
        Some(format!("setting [{}] has no effect. {reason}", self.key))
    }

    /// Returns the warning for this value in a node's configuration. No client reads it, so every
    /// setting without effect gets one.
    pub fn warning_at_start(&self, key: &str, value: &SettingValue) -> Option<String> {
        match self.effect {
            Effect::Warned | Effect::NoEffect => (!self.is_default(value))
                .then(|| format!("setting [{key}] has no effect. {}", self.doc)),
            Effect::Obeyed | Effect::Refused => self.warning(value),
        }
    }

    fn is_default(&self, value: &SettingValue) -> bool {
        match value {
            SettingValue::One(text) => text.eq_ignore_ascii_case(self.default),
            SettingValue::List(items) => items.join(",") == self.default,
            SettingValue::Null => true,
        }
    }

    /// The error messages match OpenSearch's.
    fn check_kind(&self, key: &str, value: &SettingValue) -> Result<()> {
        let text = match (value, self.kind) {
            (SettingValue::Null, _)
            | (
                SettingValue::List(_),
                SettingKind::List | SettingKind::Text | SettingKind::LenientOneOf(_),
            ) => {
                return Ok(());
            }
            (SettingValue::List(items), _) => {
                return Err(Error::illegal_argument(format!(
                    "Failed to parse value {items:?} for setting [{key}]"
                )));
            }
            (SettingValue::One(text), _) => text,
        };
        match self.kind {
            SettingKind::Text | SettingKind::List | SettingKind::LenientOneOf(_) => Ok(()),
            SettingKind::Bool => parse_bool(text).map(|_| ()).map_err(|_| {
                Error::illegal_argument(format!(
                    "Failed to parse value [{text}] as only [true] or [false] are allowed."
                ))
            }),
            SettingKind::Int { min, max } => {
                let number: i64 = text.trim().parse().map_err(|_| Error::IllegalArgument {
                    reason: format!("Failed to parse value [{text}] for setting [{key}]"),
                    cause: Some(Box::new(Error::NumberFormat {
                        input: text.clone(),
                    })),
                })?;
                if number < min {
                    return Err(Error::illegal_argument(format!(
                        "Failed to parse value [{text}] for setting [{key}] must be >= {min}"
                    )));
                }
                if number > max {
                    return Err(Error::illegal_argument(format!(
                        "Failed to parse value [{text}] for setting [{key}] must be <= {max}"
                    )));
                }
                Ok(())
            }
            SettingKind::Float => text.trim().parse::<f64>().map(|_| ()).map_err(|_| {
                Error::illegal_argument(format!(
                    "Failed to parse value [{text}] for setting [{key}]"
                ))
            }),
            SettingKind::Time => units::parse_time(text, key).map(|_| ()),
            SettingKind::Bytes => units::parse_bytes(text, key).map(|_| ()),
            SettingKind::TimeWithin(min, max) => {
                let value = units::parse_time(text, key)?;
                within(
                    key,
                    text,
                    value,
                    (min, units::parse_time(min, key)?),
                    (max, units::parse_time(max, key)?),
                )
            }
            SettingKind::BytesWithin(min, max) => {
                let value = units::parse_bytes(text, key)?;
                within(
                    key,
                    text,
                    value,
                    (min, units::parse_bytes(min, key)?),
                    (max, units::parse_bytes(max, key)?),
                )
            }
            SettingKind::Memory => units::parse_memory(text, key, 0).map(|_| ()),
            SettingKind::Replicas => {
                replicas(key, text)?;
                Ok(())
            }
            SettingKind::OneOf(allowed) => {
                if allowed.iter().any(|word| word.eq_ignore_ascii_case(text)) {
                    Ok(())
                } else {
                    Err(Error::illegal_argument(format!(
                        "unknown value for [{key}] must be one of {allowed:?} but was: {text}"
                    )))
                }
            }
        }
    }
}

/// Parses `0-1` or `0-all` into the minimum and maximum replica count. Returns `None` for `false`.
///
/// # Errors
/// The value is neither a valid range nor `false`. The message matches OpenSearch's.
pub fn replicas(key: &str, text: &str) -> Result<Option<(u32, u32)>> {
    if text == "false" {
        return Ok(None);
    }
    let wrong = || {
        let dash = text
            .find('-')
            .map_or_else(|| "-1".to_owned(), |at| at.to_string());
        Error::illegal_argument(format!(
            "failed to parse [{key}] from value: [{text}] at index {dash}"
        ))
    };
    let (min, max) = text.split_once('-').ok_or_else(wrong)?;
    let min = min.parse().map_err(|_| wrong())?;
    let max = if max == "all" {
        u32::MAX
    } else {
        max.parse().map_err(|_| wrong())?
    };
    if min > max {
        let reason = format!("[{key}] minReplicas must be =< maxReplicas but wasn't {min} > {max}");
        return Err(Error::illegal_argument(reason));
    }
    Ok(Some((min, max)))
}

/// Rejects an out-of-bounds duration or size with OpenSearch's message.
fn within<T: PartialOrd>(
    key: &str,
    text: &str,
    value: T,
    (min, lowest): (&str, T),
    (max, highest): (&str, T),
) -> Result<()> {
    let refused = |rule: &str| {
        Err(Error::illegal_argument(format!(
            "failed to parse value [{text}] for setting [{key}], must be {rule}"
        )))
    };
    if value < lowest {
        return refused(&format!(">= [{min}]"));
    }
    if value > highest {
        refused(&format!("<= [{max}]"))
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::settings::catalogue::{INDEX_ANALYSIS, REMOTE_SEEDS};

    #[test]
    fn a_pattern_names_a_family_of_settings() {
        assert!(REMOTE_SEEDS.matches("cluster.remote.leader.seeds"));
        assert!(!REMOTE_SEEDS.matches("cluster.remote.seeds"));
        assert!(INDEX_ANALYSIS.matches("index.analysis.analyzer.a.type"));
    }
}
