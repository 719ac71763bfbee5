//! Parses a time as operators type it, or paste it from a log.

use tandem_common::Result;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_mapping::field_types::{DateFormat, Rounding, parse_date_math};

/// Parses a date, epoch milliseconds, or date math such as `now-5m`. A date without a zone is in UTC.
pub(crate) fn parse_time(text: &str) -> Result<i64> {
    parse_date_math(&to_iso(text), &DateFormat::default(), clock::wall_millis(), Rounding::Down, None)
}

/// Returns a warning if the text is a date without a zone.
pub(super) fn zone_warning(text: &str) -> Option<String> {
    let iso = to_iso(text);
    let date = iso.split("||").next()?;
    if date.get(4..5) != Some("-") || DateFormat::default().zone_in(date).is_some() {
        return None;
    }
    Some(format!("[{text}] has no time zone, and is read as UTC: [{}]", iso_time(parse_time(text).ok()?)))
}

/// Rewrites a space for the `T`, a space before the zone, and `UTC`. Any other text stays as it is.
fn to_iso(text: &str) -> String {
    let upper = text.trim().to_ascii_uppercase();
    let Some((date, rest)) = upper.split_once([' ', 'T']) else { return text.trim().to_owned() };
    let rest = rest.trim_start();
    let (time, zone) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit() && !":.,".contains(letter)).unwrap_or(rest.len()));
    let zone = match zone.trim_start() {
        "" => "",
        "Z" | "UTC" | "GMT" | "+0000 UTC" => "Z",
        offset if offset.starts_with(['+', '-']) && !offset.contains('|') => offset,
        _ => return text.to_owned(),
    };
    format!("{date}T{}{zone}", if time.is_empty() { "00:00" } else { time })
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
            ("2027-01-01 18:29:09", true),
            ("2027-01-01T18:29:09", true),
        ] {
            assert_eq!(iso_time(parse_time(text).unwrap()), "2027-01-01T18:29:09.000Z", "{text}");
            assert_eq!(zone_warning(text).is_some(), lacks_zone, "{text}");
        }
        assert_eq!(zone_warning("now-5m"), None);
        // The first is what a URL makes of an unescaped plus sign.
        for text in ["2027-01-01T20:29:09 02", "2027-01-01 08:29:09 PM", "2027-01-01 20:29:09 IST", "é é"] {
            assert!(parse_time(text).is_err(), "{text}");
        }
    }
}
