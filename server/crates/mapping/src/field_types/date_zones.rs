//! The names of time zones in dates: `EDT`, `Eastern Daylight Time`, `GMT-4`.

use super::date::{Scanner, to_utc, with_same_rules};
use jiff::tz::{Offset, TimeZone};
use tandem_common::civil::DAY_MILLIS;

/// The common abbreviations that are no zone ids, by their offset in minutes. `CST` is that of
/// America.
const ZONE_ABBREVIATIONS: [(i32, &str); 20] = [
    (-540, "AKST HDT"),
    (-480, "PST AKDT"),
    (-420, "PDT"),
    (-360, "CST MDT"),
    (-300, "CDT"),
    (-240, "EDT AST"),
    (-180, "ADT BRT ART"),
    (60, "BST WEST WAT"),
    (120, "CEST SAST CAT"),
    (180, "EEST MSK EAT"),
    (300, "PKT"),
    (420, "ICT WIB"),
    (480, "HKT SGT AWST"),
    (540, "JST KST"),
    (570, "ACST"),
    (600, "AEST"),
    (630, "ACDT"),
    (660, "AEDT"),
    (720, "NZST"),
    (780, "NZDT"),
];

/// What abbreviations mean in places for which the zone database has only a number, and in a zone
/// that is given as an offset.
const LOCAL_ABBREVIATIONS: [(i32, &str); 14] = [
    (-300, "ACT ECT"),
    (-240, "AMT"),
    (-180, "FKST WGT"),
    (120, "IST"),
    (180, "AST IDT"),
    (210, "IRST IST"),
    (240, "AMT GST"),
    (330, "IST"),
    (360, "BST"),
    (390, "MMT"),
    (480, "CST MST PST"),
    (600, "EST"),
    (660, "BST"),
    (720, "MHT"),
];

/// The days around a date on which a zone is asked for its abbreviations, so that those of both
/// summer and winter are met.
const PROBED_DAYS: [i64; 7] = [0, -91, 91, -182, 182, -273, 273];

/// The English names of the most common zones, with their offsets in minutes and their
/// abbreviations.
const LONG_NAMES: [(i32, &str, &str); 21] = [
    (-480, "PST", "Pacific Standard Time"),
    (-420, "PDT", "Pacific Daylight Time"),
    (-420, "MST", "Mountain Standard Time"),
    (-360, "MDT", "Mountain Daylight Time"),
    (-360, "CST", "Central Standard Time"),
    (-300, "CDT", "Central Daylight Time"),
    (-300, "EST", "Eastern Standard Time"),
    (-240, "EDT", "Eastern Daylight Time"),
    (0, "UTC", "Coordinated Universal Time"),
    (0, "GMT", "Greenwich Mean Time"),
    (60, "BST", "British Summer Time"),
    (60, "CET", "Central European Standard Time"),
    (120, "CEST", "Central European Summer Time"),
    (120, "EET", "Eastern European Standard Time"),
    (180, "EEST", "Eastern European Summer Time"),
    (330, "IST", "India Standard Time"),
    (480, "CST", "China Standard Time"),
    (540, "JST", "Japan Standard Time"),
    (540, "KST", "Korean Standard Time"),
    (600, "AEST", "Australian Eastern Standard Time"),
    (660, "AEDT", "Australian Eastern Daylight Time"),
];

pub(super) fn long_name(abbreviation: &str, offset_seconds: i32) -> Option<&'static str> {
    LONG_NAMES
        .iter()
        .find(|(minutes, short, _)| minutes * 60 == offset_seconds && *short == abbreviation)
        .map(|(.., name)| *name)
}

/// Parses one of [`LONG_NAMES`] or of [`ZONE_ABBREVIATIONS`].
pub(super) fn zone_name(scanner: &mut Scanner<'_>) -> Option<TimeZone> {
    let rest = scanner.rest();
    let long = LONG_NAMES
        .iter()
        .find(|(.., name)| rest.starts_with(name))
        .map(|(minutes, _, name)| (*minutes, name.len()));
    let (minutes, length) = long.or_else(|| {
        let word = rest
            .split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '/')
            .next()?;
        let (minutes, _) = ZONE_ABBREVIATIONS
            .iter()
            .find(|(_, names)| names.split(' ').any(|known| known == word))?;
        Some((*minutes, word.len()))
    })?;
    scanner.at += length;
    fixed(minutes.into())
}

/// Parses a word that may be the abbreviation of a zone, such as `CST` or `ChST`, but not the
/// beginning of `UTC+1` or `EST5EDT`.
pub(super) fn abbreviation(scanner: &mut Scanner<'_>) -> Option<String> {
    let word = scanner
        .rest()
        .split(|letter: char| !letter.is_ascii_alphanumeric() && !"/_+-".contains(letter))
        .next()?;
    let is_capital = |letter: char| letter.is_ascii_uppercase();
    let is_word =
        (3..=5).contains(&word.len()) && word.bytes().all(|letter| letter.is_ascii_alphabetic());
    if !is_word || !word.starts_with(is_capital) || !word.ends_with(is_capital) {
        return None;
    }

    let word = word.to_owned();
    scanner.at += word.len();
    Some(word)
}

/// Returns the offset that an abbreviation has in `zone` around a local time, if the zone uses it.
pub(super) fn own_offset(
    zone: &TimeZone,
    abbreviation: &str,
    local_millis: i64,
) -> Option<TimeZone> {
    let instant = to_utc(local_millis, Some(zone), None);
    for days in PROBED_DAYS {
        let info = zone.to_offset_info(with_same_rules(instant.saturating_add(days * DAY_MILLIS)));
        if info.abbreviation() == abbreviation {
            return Some(TimeZone::fixed(info.offset()));
        }
    }

    // A zone that has an abbreviation of its own does not go by another: `CST` is not Chinese time
    // in Perth.
    let info = zone.to_offset_info(with_same_rules(instant));
    if !info.abbreviation().starts_with(['+', '-']) {
        return None;
    }
    let (_, names) = LOCAL_ABBREVIATIONS
        .iter()
        .find(|(minutes, _)| minutes * 60 == info.offset().seconds())?;
    names
        .split(' ')
        .any(|name| name == abbreviation)
        .then(|| TimeZone::fixed(info.offset()))
}

/// Parses `GMT+1` or `GMT+5:30`.
pub(super) fn short_offset(scanner: &mut Scanner<'_>) -> Option<TimeZone> {
    let sign = [("GMT+", 1), ("GMT-", -1)]
        .into_iter()
        .find(|(start, _)| scanner.rest().starts_with(start))?
        .1;
    let mut ahead = Scanner {
        text: scanner.text,
        at: scanner.at + "GMT+".len(),
    };
    let hours = ahead
        .number(1, 2)
        .filter(|hours| *hours <= 18 && !ahead.peek().is_some_and(|next| next.is_ascii_digit()))?;
    let minutes = if ahead.take(b':') {
        ahead.number(2, 2).filter(|minutes| *minutes < 60)?
    } else {
        0
    };
    scanner.at = ahead.at;
    fixed(sign * (hours * 60 + minutes))
}

fn fixed(minutes: i64) -> Option<TimeZone> {
    Offset::from_seconds(i32::try_from(minutes * 60).ok()?)
        .ok()
        .map(TimeZone::fixed)
}
