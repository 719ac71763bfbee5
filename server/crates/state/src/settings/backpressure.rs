//! OpenSearch's bounds of the `search_backpressure.*` settings.
//!
//! They apply only to requests, so that a node whose configuration an earlier release accepted
//! still starts.

use tandem_common::settings::catalogue::find;
use tandem_common::{Error, Result, Settings};

/// Checks the search backpressure settings among `changes`. Unknown keys and malformed numbers are
/// left to the catalogue.
///
/// # Errors
/// An unknown mode, or a number out of bounds.
pub fn check_backpressure(changes: &Settings) -> Result<()> {
    for (key, value) in changes
        .iter()
        .filter(|(key, _)| key.starts_with("search_backpressure."))
    {
        let (Some(setting), Some(text)) = (find(key), changes.text(key)) else {
            continue;
        };
        let reason = match text.trim().parse() {
            _ if key.ends_with(".mode") => setting
                .check(key, value)
                .err()
                .map(|_| format!("Invalid SearchBackpressureMode: {text}")),
            Ok(number) => out_of_bounds(key, text, number),
            Err(_) => None,
        };
        if let Some(reason) = reason {
            return Err(Error::illegal_argument(reason));
        }
    }
    Ok(())
}

fn out_of_bounds(key: &str, text: &str, number: f64) -> Option<String> {
    let (min, max) = match key.rsplit('.').next()? {
        "cancellation_rate" | "cancellation_ratio" if number <= 0.0 => {
            return Some(format!("{key} must be > 0"));
        }
        "cancellation_ratio" if number > 1.0 => return Some(format!("{key} must be <= 1.0")),
        "cancellation_burst" => (1.0, f64::INFINITY),
        "heap_variance" => (0.0, f64::INFINITY),
        "cpu_threshold"
        | "heap_threshold"
        | "heap_percent_threshold"
        | "total_heap_percent_threshold" => (0.0, 1.0),
        _ => return None,
    };
    let rule = if number < min {
        format!(">= {min:?}")
    } else {
        (number > max).then(|| format!("<= {max:?}"))?
    };
    Some(format!(
        "Failed to parse value [{text}] for setting [{key}] must be {rule}"
    ))
}
