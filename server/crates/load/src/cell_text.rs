//! Writes the values of a workbook's cells in spellings that leave no doubt.

use super::cell_format::Shows;
use calamine::ExcelDateTime;
use jiff::SignedDuration;
use jiff::civil::date;

/// A larger number that is shown as a time of day has a date too, from 1927 on.
const DURATION_DAYS_MAX: f64 = 10_000.0;
/// The day after 9999-12-31.
const DAYS_END: f64 = 2_958_466.0;

/// Keeps all digits, and what the format says about the kind: `0.00` may have a fraction.
pub(crate) fn digits_of(number: f64, format: &str) -> String {
    if number != 0.0 && !(1e-20..1e18).contains(&number.abs()) {
        format!("{number:e}").replace('e', if number.abs() > 1.0 { "e+" } else { "e" })
    } else if number.fract() != 0.0 {
        number.to_string()
    } else if format.contains(".0") || format.contains('%') {
        format!("{number:.2}")
    } else {
        number.to_string()
    }
}

/// Returns `None` for a number that is no day from the year 1 to 9999.
pub(crate) fn moment_text(moment: &ExcelDateTime, shows: Shows) -> Option<String> {
    let days = moment.as_f64();
    let duration = SignedDuration::from_millis((days * 86_400_000.0).round() as i64);
    let is_duration = match shows {
        Shows::Calendar => (0.0..1.0).contains(&days),
        Shows::Clock => days < DURATION_DAYS_MAX,
        // Hours that run over a day are far more common than times in the year 1900.
        Shows::Unknown => days.abs() < 1.0 || (days.fract() != 0.0 && days.abs() < 366.0),
    };
    if moment.is_duration() || is_duration {
        return Some(duration_text(duration));
    }
    let (year, month, day, hour, minute, second, millis) = moment.to_ymd_hms_milli();
    if days < 0.0 {
        // The library gives the first day of the workbook's calendar for all days before it.
        let epoch = if year == 1904 {
            date(1904, 1, 1)
        } else {
            date(1899, 12, 30)
        };
        let local = epoch
            .at(0, 0, 0, 0)
            .checked_add(duration)
            .ok()
            .filter(|local| local.year() > 0)?;
        return Some(if days.fract() == 0.0 {
            local.date().to_string()
        } else {
            local.to_string()
        });
    }
    let date = (days < DAYS_END).then(|| format!("{year:04}-{month:02}-{day:02}"))?;
    Some(match (hour, minute, second, millis) {
        (0, 0, 0, 0) => date,
        _ => format!(
            "{date}T{hour:02}:{minute:02}:{second:02}{}",
            fraction_text(millis.into())
        ),
    })
}

pub(crate) fn duration_text(duration: SignedDuration) -> String {
    let sign = if duration.is_negative() { "-" } else { "" };
    let seconds = duration.as_secs().unsigned_abs();
    let fraction = fraction_text(duration.subsec_millis().unsigned_abs().into());
    format!(
        "{sign}{:02}:{:02}:{:02}{fraction}",
        seconds / 3_600,
        seconds / 60 % 60,
        seconds % 60
    )
}

fn fraction_text(millis: u64) -> String {
    if millis == 0 {
        String::new()
    } else {
        format!(".{millis:03}")
    }
}
