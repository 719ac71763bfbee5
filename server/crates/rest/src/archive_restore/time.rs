//! Parses a time as operators type it, or paste it from a log.

use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::{DateFormat, Rounding, parse_date_math};

/// The most digits that a number of epoch seconds has. As milliseconds it would be in 1970.
const SECONDS_DIGITS_MAX: usize = 10;
/// The words for the units of date math.
const UNITS: [(&[&str], char); 5] = [
    (&["s", "sec", "secs", "second", "seconds"], 's'),
    (&["m", "min", "mins", "minute", "minutes"], 'm'),
    (&["h", "hr", "hrs", "hour", "hours"], 'h'),
    (&["d", "day", "days"], 'd'),
    (&["w", "week", "weeks"], 'w'),
];

/// Parses a date, epoch seconds or milliseconds, `10 minutes ago`, or date math such as `now-5m`. A
/// date without a zone is in UTC.
pub(crate) fn parse_time(text: &str) -> Result<i64> {
    let date_math = from_epoch_seconds(text)
        .or_else(|| from_time_ago(text))
        .unwrap_or_else(|| to_iso(text));
    parse_date_math(
        &date_math,
        &DateFormat::default(),
        clock::wall_millis(),
        Rounding::Down,
        None,
    )
    .map_err(|error| {
        let examples =
            "[2026-05-04T14:04:59Z], [2026-05-04 16:04:59+02], [10 minutes ago] or [1777903499]";
        Error::named(
            error.type_name(),
            error.status(),
            format!("[{text}] is no time; write it as {examples}"),
        )
    })
}

/// Four digits stay a year.
fn from_epoch_seconds(text: &str) -> Option<String> {
    let digits = text.trim();
    ((5..=SECONDS_DIGITS_MAX).contains(&digits.len())
        && digits.bytes().all(|byte| byte.is_ascii_digit()))
    .then(|| format!("{digits}000"))
}

fn from_time_ago(text: &str) -> Option<String> {
    let text = text.trim().to_ascii_lowercase();
    let span = text.strip_suffix(" ago")?;
    let (count, word) = match span.strip_prefix("a ").or_else(|| span.strip_prefix("an ")) {
        Some(word) => ("1", word),
        None => span.split_at(
            span.find(|letter: char| !letter.is_ascii_digit())
                .filter(|digits| *digits > 0)?,
        ),
    };
    let (_, unit) = UNITS
        .iter()
        .find(|(words, _)| words.contains(&word.trim()))?;
    Some(format!("now-{count}{unit}"))
}

/// Returns a warning if the text is a date without a zone.
pub(super) fn zone_warning(text: &str) -> Option<String> {
    let iso = to_iso(text);
    let date = iso.split("||").next()?;
    if date.get(4..5) != Some("-") || DateFormat::default().zone_in(date, None).is_some() {
        return None;
    }
    Some(format!(
        "[{text}] has no time zone, and is read as UTC: [{}]",
        iso_time(parse_time(text).ok()?)
    ))
}

/// Rewrites a space for the `T`, a space before the zone, and `UTC`. Any other text stays as it is.
fn to_iso(text: &str) -> String {
    let upper = text.trim().to_ascii_uppercase();
    let Some((date, rest)) = upper.split_once([' ', 'T']) else {
        return text.trim().to_owned();
    };
    let rest = rest.trim_start();
    let (time, zone) = rest.split_at(
        rest.find(|letter: char| !letter.is_ascii_digit() && !":.,".contains(letter))
            .unwrap_or(rest.len()),
    );
    let zone = match zone.trim_start() {
        "" => "",
        "Z" | "UTC" | "GMT" | "+0000 UTC" => "Z",
        offset if offset.starts_with(['+', '-']) && !offset.contains('|') => offset,
        _ => return text.to_owned(),
    };
    format!(
        "{date}T{}{zone}",
        if time.is_empty() { "00:00" } else { time }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_may_have_a_space_a_short_offset_or_utc() {
        for (text, lacks_zone) in [
            ("2027-01-01 20:29:09+02", false),
            ("2027-01-01T20:29:09+02:00", false),
            ("2027-01-01 13:29:09 -0500", false),
            ("2027-01-01 18:29:09 UTC", false),
            (" 2027-01-01t18:29:09.000utc", false),
            ("2027-01-01T18:34:09Z||-5m", false),
            ("1798828149000", false),
            ("1798828149", false),
            ("2027-01-01 18:29:09", true),
            ("2027-01-01T18:29:09", true),
        ] {
            assert_eq!(
                iso_time(parse_time(text).unwrap()),
                "2027-01-01T18:29:09.000Z",
                "{text}"
            );
            assert_eq!(zone_warning(text).is_some(), lacks_zone, "{text}");
        }
        assert_eq!(zone_warning("now-5m"), None);
        // The first is what a URL makes of an unescaped plus sign.
        for text in [
            "2027-01-01T20:29:09 02",
            "2027-01-01 08:29:09 PM",
            "2027-01-01 20:29:09 IST",
            "é é",
            "minutes ago",
            "1.5 hours ago",
        ] {
            assert!(
                parse_time(text)
                    .unwrap_err()
                    .to_string()
                    .contains("[10 minutes ago]"),
                "{text}"
            );
        }
    }

    #[test]
    fn a_time_may_be_some_time_ago() {
        for (text, seconds) in [
            ("10 minutes ago", 600),
            ("90s ago", 90),
            ("An hour ago", 3_600),
            (" 2  days ago ", 172_800),
        ] {
            let before = clock::wall_millis();
            let now = parse_time(text).unwrap() + seconds * 1_000;
            assert!((before..=clock::wall_millis()).contains(&now), "{text}");
            assert_eq!(zone_warning(text), None);
        }
    }
}
