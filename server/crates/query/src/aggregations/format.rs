//! The formats of keys and values, which the shards derive from the mapping.

use super::partial::Key;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::json::java_double;
use tandem_mapping::field_types::{DateFormat, parse_zone, print_ip};
use tandem_script::DecimalFormat;

/// The type and format of values. Shards send it to the coordinating node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Format {
    /// The type is unknown.
    #[default]
    Unmapped,
    /// Strings.
    Text,
    /// Integers.
    Long,
    /// `unsigned_long` values.
    Unsigned,
    /// Floating-point numbers.
    Double,
    /// 0 or 1.
    Boolean,
    /// IP addresses.
    Ip,
    /// Numbers with a Java `DecimalFormat` pattern.
    Decimal {
        /// The pattern.
        pattern: String,
        /// Whether the values are integers.
        is_whole: bool,
    },
    /// Epoch milliseconds.
    Date {
        /// The format.
        format: String,
        /// The time zone that they are printed in.
        zone: Option<String>,
    },
    /// One format for each part of a compound key.
    Several(Vec<Format>),
}

impl Format {
    /// Returns the time zone for parsing and printing dates, if one was requested.
    pub(super) fn zone(&self) -> Option<&str> {
        if let Format::Date { zone, .. } = self {
            zone.as_deref()
        } else {
            None
        }
    }

    /// Returns the type prefix of a `terms` aggregation's name under `typed_keys`.
    pub(super) fn terms_type(&self) -> &'static str {
        match self {
            Format::Unmapped | Format::Text | Format::Ip | Format::Several(_) => "sterms",
            Format::Long
            | Format::Boolean
            | Format::Date { .. }
            | Format::Decimal { is_whole: true, .. } => "lterms",
            Format::Unsigned => "ulterms",
            Format::Double
            | Format::Decimal {
                is_whole: false, ..
            } => "dterms",
        }
    }

    /// Whether values of the two formats can be merged into one list.
    pub(super) fn fits(&self, other: &Format) -> bool {
        let is_text = |format: &Format| matches!(format, Format::Text | Format::Ip);
        matches!(self, Format::Unmapped)
            || matches!(other, Format::Unmapped)
            || is_text(self) == is_text(other)
    }

    /// Returns a printer for each of the `count` values of a key.
    pub(super) fn printers(&self, count: usize) -> Vec<Printer> {
        let each = if let Format::Several(each) = self {
            each.as_slice()
        } else {
            &[]
        };
        (0..count)
            .map(|at| each.get(at).map_or(Printer::Raw, Format::printer))
            .collect()
    }

    /// Returns the printer for this format.
    pub(super) fn printer(&self) -> Printer {
        match self {
            Format::Unmapped
            | Format::Text
            | Format::Long
            | Format::Double
            | Format::Ip
            | Format::Several(_) => Printer::Raw,
            Format::Unsigned => Printer::Unsigned,
            Format::Boolean => Printer::Boolean,
            // Both were already validated on the shard.
            Format::Decimal { pattern, .. } => {
                DecimalFormat::new(pattern).map_or(Printer::Raw, Printer::Decimal)
            }
            Format::Date { format, zone } => {
                let zone = zone.as_deref().and_then(|zone| parse_zone(zone).ok());
                DateFormat::with_locale(format).map_or(Printer::Raw, |format| {
                    Printer::Date(format, zone.unwrap_or(TimeZone::UTC))
                })
            }
        }
    }
}

/// Formats values that have a separate string form, such as dates.
pub(super) enum Printer {
    Raw,
    /// Metrics of such fields have a `value_as_string`, but keys have no `key_as_string`.
    Unsigned,
    Boolean,
    Decimal(DecimalFormat),
    Date(DateFormat, TimeZone),
}

impl Printer {
    /// Formats a number; `None` if it has no separate string form.
    pub(super) fn number(&self, value: f64) -> Option<String> {
        match self {
            Printer::Raw => None,
            Printer::Unsigned => Some(java_double(value)),
            Printer::Boolean => Some(if value == 0.0 { "false" } else { "true" }.to_owned()),
            Printer::Decimal(format) => Some(format.print(value)),
            Printer::Date(format, zone) => Some(format.print_in(value as i64, zone)),
        }
    }

    /// Formats a key; `None` if it has no separate string form.
    pub(super) fn key(&self, key: &Key) -> Option<String> {
        match (self, key) {
            (Printer::Date(format, zone), Key::Long(millis)) => {
                Some(format.print_in(*millis, zone))
            }
            (Printer::Unsigned, Key::Unsigned(_)) => None,
            _ => self.number(key.number()?),
        }
    }

    /// Formats a key, falling back to its plain value if it has no separate string form.
    pub(super) fn text(&self, key: &Key) -> String {
        self.key(key).unwrap_or_else(|| match key {
            Key::Null => "null".to_owned(),
            Key::Long(value) => value.to_string(),
            Key::Unsigned(value) => value.to_string(),
            Key::Double(value) => java_double(*value),
            Key::Text(text) => text.clone(),
            Key::Ip(address) => print_ip(*address),
            Key::Several(keys) => keys
                .iter()
                .map(|key| self.text(key))
                .collect::<Vec<_>>()
                .join("|"),
        })
    }
}

/// Converts a number to JSON. Values that JSON cannot represent, such as infinity, become strings.
pub(super) fn number(value: f64) -> Value {
    if value.is_finite() {
        value.into()
    } else {
        java_double(value).into()
    }
}

impl Key {
    /// The key itself, as JSON.
    pub(super) fn to_json(&self) -> Value {
        match self {
            Key::Null => Value::Null,
            Key::Long(value) => (*value).into(),
            Key::Unsigned(value) => (*value).into(),
            Key::Double(value) => number(*value),
            Key::Text(text) => text.as_str().into(),
            Key::Ip(address) => print_ip(*address).into(),
            Key::Several(keys) => keys.iter().map(Key::to_json).collect(),
        }
    }
}
