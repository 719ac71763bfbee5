//! Typed access to settings.

use super::{Definition, SettingKind, SettingValue, Settings, parse_bool};
use crate::units;
use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

/// Where settings are looked up: an index, the cluster state, the configuration of a node.
pub trait SettingSource {
    /// The value of a key, unless it is unset or null.
    fn setting(&self, key: &str) -> Option<&SettingValue>;
}

impl SettingSource for Settings {
    fn setting(&self, key: &str) -> Option<&SettingValue> {
        self.get(key)
    }
}

impl<S: SettingSource> SettingSource for Arc<S> {
    fn setting(&self, key: &str) -> Option<&SettingValue> {
        S::setting(self, key)
    }
}

/// The first source overrides the second.
impl<A: SettingSource, B: SettingSource> SettingSource for (A, B) {
    fn setting(&self, key: &str) -> Option<&SettingValue> {
        self.0.setting(key).or_else(|| self.1.setting(key))
    }
}

/// A setting whose values are of type `T`. It displays as its key.
#[derive(Debug)]
pub struct Setting<T> {
    definition: &'static Definition,
    value: PhantomData<fn() -> T>,
}

impl<T: SettingType> Setting<T> {
    pub(super) const fn new(definition: &'static Definition) -> Self {
        Self {
            definition,
            value: PhantomData,
        }
    }

    /// Returns the setting's definition.
    pub const fn definition(&self) -> &'static Definition {
        self.definition
    }

    /// The value, or the default.
    pub fn get(&self, source: &impl SettingSource) -> T {
        self.explicit(source)
            .unwrap_or_else(|| self.default_value())
    }

    /// Returns the value if it is set. An unparsable value counts as unset.
    pub fn explicit(&self, source: &impl SettingSource) -> Option<T> {
        T::of_value(self, source.setting(self.key)?)
    }

    /// As [`Self::explicit`], with `name` in place of the `*` in the key.
    pub fn explicit_for(&self, name: &str, source: &impl SettingSource) -> Option<T> {
        T::of_value(self, source.setting(&self.key_for(name))?)
    }

    /// The default.
    pub fn default_value(&self) -> T {
        T::of_text(self, self.default).unwrap_or_default()
    }

    /// The value or the default, unparsed.
    pub fn text<'s>(&self, source: &'s impl SettingSource) -> &'s str {
        self.explicit_text(source).unwrap_or(self.default)
    }

    /// The value if it is set, unparsed.
    pub fn explicit_text<'s>(&self, source: &'s impl SettingSource) -> Option<&'s str> {
        source.setting(self.key)?.text()
    }
}

impl<T> Deref for Setting<T> {
    type Target = Definition;

    fn deref(&self) -> &Definition {
        self.definition
    }
}

impl<T> fmt::Display for Setting<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.key)
    }
}

/// The value type of a setting. Raft commands and routing read settings, so the way a stored string
/// parses must never change.
pub trait SettingType: Default {
    /// Parses a string.
    fn of_text(definition: &Definition, text: &str) -> Option<Self>;

    /// Parses a string or a list.
    fn of_value(definition: &Definition, value: &SettingValue) -> Option<Self> {
        Self::of_text(definition, value.text()?)
    }
}

impl SettingType for bool {
    fn of_text(_: &Definition, text: &str) -> Option<Self> {
        parse_bool(text).ok()
    }
}

/// A number, or a size in bytes with -1 for no limit.
impl SettingType for i64 {
    fn of_text(definition: &Definition, text: &str) -> Option<Self> {
        match definition.kind {
            SettingKind::Bytes | SettingKind::BytesWithin(..) => {
                units::parse_bytes(text, definition.key).ok()
            }
            _ => text.parse().ok(),
        }
    }
}

impl SettingType for u32 {
    fn of_text(_: &Definition, text: &str) -> Option<Self> {
        text.parse().ok()
    }
}

impl SettingType for usize {
    fn of_text(_: &Definition, text: &str) -> Option<Self> {
        text.parse().ok()
    }
}

/// A duration, with `None` for -1.
impl SettingType for Option<Duration> {
    fn of_text(definition: &Definition, text: &str) -> Option<Self> {
        units::parse_time(text, definition.key).ok()
    }
}

/// A list is joined with commas.
impl SettingType for String {
    fn of_text(_: &Definition, text: &str) -> Option<Self> {
        Some(text.to_owned())
    }

    fn of_value(_: &Definition, value: &SettingValue) -> Option<Self> {
        value
            .text()
            .map(str::to_owned)
            .or_else(|| Some(value.list()?.join(",")))
    }
}

/// A string is split at commas.
impl SettingType for Vec<String> {
    fn of_text(_: &Definition, text: &str) -> Option<Self> {
        SettingValue::One(text.to_owned()).list()
    }

    fn of_value(_: &Definition, value: &SettingValue) -> Option<Self> {
        value.list()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::catalogue::{FLUSH_THRESHOLD, GC_DELETES, MAX_BUCKETS, REMOTE_SEEDS};
    use serde_json::{Value, json};

    fn settings(body: &Value) -> Settings {
        Settings::from_json(body).unwrap()
    }

    #[test]
    fn values_and_defaults_are_typed() {
        let set =
            settings(&json!({"index.gc_deletes": -1, "cluster.remote.east.seeds": "a:1, b:2"}));
        assert_eq!(
            (GC_DELETES.get(&set), GC_DELETES.default_value()),
            (None, Some(Duration::from_secs(60)))
        );
        assert_eq!(
            (FLUSH_THRESHOLD.get(&set), FLUSH_THRESHOLD.explicit(&set)),
            (512 << 20, None)
        );
        assert_eq!(
            REMOTE_SEEDS.explicit_for("east", &set).unwrap(),
            ["a:1", "b:2"]
        );
    }

    #[test]
    fn the_first_source_with_a_value_wins() {
        let buckets = |value: Value| settings(&json!({"search.max_buckets": value}));
        assert_eq!(MAX_BUCKETS.get(&(buckets(json!(1)), buckets(json!(2)))), 1);
        assert_eq!(
            MAX_BUCKETS.get(&(buckets(Value::Null), buckets(json!(2)))),
            2
        );
    }
}
