//! Formats and parses numbers, lists and names for the command line.

use std::time::Duration;
use tandem_common::units;

pub(crate) use tandem_api::text::{counted, grouped, listed, millis, quoted, seconds};

/// The maximum duration that an option accepts. It keeps deadlines from overflowing.
const TIME_MAX: Duration = Duration::from_secs(365 * 24 * 3600);

/// Parses the value of an option such as `--timeout 30s`.
pub(crate) fn parse_time(text: &str) -> Result<Duration, String> {
    let time = units::parse_time(text, "").ok().flatten();
    time.filter(|time| *time <= TIME_MAX)
        .ok_or_else(|| "expected a time such as 500ms, 30s or 2h, of at most 365d".to_owned())
}

/// Parses a name that becomes a path segment. An empty name is rejected, because it would address
/// the parent resource.
pub(crate) fn parse_name(text: &str) -> Result<String, String> {
    if text.trim_matches(['.', ',', ' ']).is_empty() {
        Err("expected a name".to_owned())
    } else {
        Ok(text.to_owned())
    }
}

/// Parses the value of `--setting`.
pub(crate) fn parse_setting(text: &str) -> Result<(String, String), String> {
    text.split_once('=')
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .ok_or_else(|| "expected KEY=VALUE".to_owned())
}
