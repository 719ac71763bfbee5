//! Reads dates without knowing their format: `2024-03-05T10:15Z`, `3/5/24 10:15 AM`, `05.03.2024`,
//! `5 Mar 2024`, `March 5, 2024`.

use super::date_style::Style;
use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{Offset, TimeZone};
use serde::{Deserialize, Serialize};

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = [
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
];
/// Three numbers with another year may as well be a part number, or a day of another calendar.
const USUAL_YEARS: std::ops::Range<i16> = 1700..2200;

/// The order of day, month and year.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Order {
    Day,
    Month,
    Year,
}

impl Order {
    pub(crate) const ALL: [Order; 3] = [Order::Day, Order::Month, Order::Year];

    /// The order of a date format; `None` for one that has a name, or another order.
    pub(crate) fn of_format(format: &str) -> Option<Order> {
        let mut letters: Vec<u8> = format.to_ascii_lowercase().replace('u', "y").into_bytes();
        letters.retain(|letter| b"dmy".contains(letter));
        letters.dedup();
        let position = [b"dmy", b"mdy", b"ymd"]
            .iter()
            .position(|order| letters.starts_with(*order) && !format.contains('_'));
        position.map(|position| Order::ALL[position])
    }

    pub(crate) fn format(self) -> &'static str {
        ["dd/MM/yyyy", "MM/dd/yyyy", "yy/MM/dd"][self as usize]
    }
}

/// What a cell may mean.
#[derive(Debug, Default)]
pub(crate) struct Spelling {
    /// The date in each order in which there is one.
    dates: [Option<Date>; 3],
    time: Option<Time>,
    offset: Option<Offset>,
    /// Whether versions and codes are written so too, as `20.10.17`, `2024.1.15` and `31-10-45`.
    pub(crate) may_be_code: bool,
    /// Whether it is three numbers of which the year is unusual, as in `10-12-4711`.
    pub(crate) has_unusual_year: bool,
    /// Empty unless the day and the month may be swapped.
    pub(crate) style: Style,
    /// Where dots are usual, the day comes first.
    pub(crate) has_dots: bool,
    /// The three numbers of a date such as `10/20/30`, of which any may be the year.
    pub(crate) slashed: Option<[i8; 3]>,
    /// Whether the year has two digits.
    is_short: bool,
    /// Whether the year may come first without the user saying so.
    may_begin_with_year: bool,
}

impl Spelling {
    fn usual(&self, order: Order) -> Option<Date> {
        if order == Order::Year && !self.may_begin_with_year {
            return None;
        }
        self.dates[order as usize]
    }

    pub(crate) fn fits(&self, order: Order) -> bool {
        self.usual(order).is_some()
    }

    /// Whether it is a date in an order, if only in one that the user must ask for.
    pub(crate) fn can_be(&self, order: Order) -> bool {
        self.dates[order as usize].is_some()
    }

    /// The date in an order, if its century is a guess.
    pub(crate) fn with_short_year(&self, order: Order) -> Option<Date> {
        if !self.is_short {
            return None;
        }
        self.dates[order as usize]
    }

    pub(crate) fn may_be_ratio(&self) -> bool {
        self.slashed.is_some() && self.time.is_none()
    }

    pub(crate) fn is_ambiguous(&self) -> bool {
        let dates = Order::ALL.map(|order| self.usual(order));
        dates.iter().flatten().min() != dates.iter().flatten().max()
    }

    /// The time on the clock, unless its offset is known.
    pub(crate) fn local_time(&self, order: Order) -> Option<DateTime> {
        if self.offset.is_some() {
            return None;
        }
        Some(self.dates[order as usize]?.to_datetime(self.time?))
    }

    /// The milliseconds since 1970, rounded down. A zone does not apply to a date without a time.
    pub(crate) fn millis(&self, order: Order, zone: Option<&TimeZone>) -> Option<i64> {
        let local = self.dates[order as usize]?.to_datetime(self.time.unwrap_or(Time::midnight()));
        let moment = match (self.offset, zone) {
            (None, Some(zone)) if self.time.is_some() => zone.to_timestamp(local),
            (offset, _) => offset.unwrap_or(Offset::UTC).to_timestamp(local),
        };
        i64::try_from(moment.ok()?.as_nanosecond().div_euclid(1_000_000)).ok()
    }

    /// Writes it as ISO 8601; in UTC if its offset is known.
    pub(crate) fn iso(&self, order: Order, zone: Option<&TimeZone>) -> Option<String> {
        let date = self.dates[order as usize]?;
        let Some(local) = self.time.map(|time| date.to_datetime(time)) else {
            return Some(date.to_string());
        };
        Some(match (self.offset, zone) {
            (Some(offset), _) => offset.to_timestamp(local).ok()?.to_string(),
            (None, Some(zone)) => zone.to_timestamp(local).ok()?.to_string(),
            (None, None) => local.to_string(),
        })
    }
}

/// Reads the number of a day as spreadsheets count it, with the time as its fraction.
pub(crate) fn read_serial(days: f64) -> Option<Spelling> {
    if !(61.0..2_958_466.0).contains(&days) {
        return None;
    }
    let seconds = (days * 86_400.0).round() as i64;
    let local = jiff::civil::date(1899, 12, 30)
        .at(0, 0, 0, 0)
        .checked_add(SignedDuration::from_secs(seconds))
        .ok()?;
    let time = (seconds % 86_400 != 0).then(|| local.time());
    Some(Spelling {
        dates: [Some(local.date()); 3],
        time,
        may_begin_with_year: true,
        ..Spelling::default()
    })
}

pub(crate) fn read(cell: &str) -> Option<Spelling> {
    if !(6..=48).contains(&cell.len()) {
        return None;
    }
    let mut rest = cell;
    let mut first = part(&mut rest)?;
    if position_of(first, &WEEKDAYS).is_some() {
        separator(&mut rest)?;
        first = part(&mut rest)?;
    }
    let one = separator(&mut rest)?;
    let second = part(&mut rest)?;
    let other = separator(&mut rest)?;
    let third = part(&mut rest)?;
    let is_regular = (one == other && !one.starts_with([' ', ','])) || one == "年";
    let dates = match [first, second].map(|part| position_of(part, &MONTHS)) {
        [Some(month), _] => [date(third, month, second); 3],
        [_, Some(month)] if first.len() == 4 => [date(first, month, third); 3],
        [_, Some(month)] => [date(third, month, first); 3],
        _ if !is_regular => return None,
        _ if first.len() == 4 => [date(first, small(second)?, third); 3],
        _ => [
            date(third, small(second)?, first),
            date(third, small(first)?, second),
            date(first, small(second)?, third),
        ],
    };
    let any = *dates.iter().flatten().next()?;
    let (time, offset) = match rest.trim_start_matches('日') {
        "" => (None, None),
        time => {
            let is_iso = time.starts_with('T');
            let time = time
                .strip_prefix(['T', ' ', ',', ':'])?
                .trim_start_matches([' ', '@']);
            // What follows the minutes of `10:15.30` may be seconds, or a part of a minute.
            if time
                .split_once(['.', ','])
                .is_some_and(|(clock, _)| clock.matches(':').count() < 2)
            {
                return None;
            }
            let clock = read_time(time)
                .filter(|clock| clock.is_certain || (is_iso && clock.is_certain_in_iso))?;
            (Some(clock.time), clock.offset)
        }
    };
    let is_numeric = small(second).is_some() && first.parse::<u16>().is_ok();
    let has_dots = one.starts_with('.');
    let is_short = (first.len() < 4 || first.starts_with(char::is_alphabetic)) && third.len() < 4;
    let is_unpadded = first.len() == 4 && second.len() + third.len() < 4;
    let may_be_code =
        is_numeric && time.is_none() && ((is_short && one != "/") || (is_unpadded && one == "."));
    let may_begin_with_year = !is_numeric || first.len() == 4 || one == "-" || one == "/";
    let slashed = if one == "/" {
        small(first).zip(small(second)).zip(small(third))
    } else {
        None
    };
    let slashed = slashed.map(|((first, second), third)| [first, second, third]);
    let has_unusual_year =
        is_numeric && time.is_none() && !USUAL_YEARS.contains(&any.year()) && !is_sentinel(any);
    let style = if is_numeric && first.len() < 4 {
        Style::of(one, [first, second, third])
    } else {
        Style::default()
    };
    Some(Spelling {
        dates,
        time,
        offset,
        may_be_code,
        has_unusual_year,
        style,
        has_dots,
        slashed,
        is_short,
        may_begin_with_year,
    })
}

/// Whether databases write a date for "always" or "never", as `0001-01-01`, `2999-12-31` and
/// Oracle's `4712-12-31`.
fn is_sentinel(date: Date) -> bool {
    let is_round = matches!(date.year(), 1 | 4712) || matches!(date.year() % 1000, 0 | 999);
    date.year() == 9999 || (is_round && matches!((date.month(), date.day()), (1, 1) | (12, 31)))
}

/// Whether a cell is a time of day.
pub(crate) fn is_time(cell: &str) -> bool {
    read_time(cell).is_some()
}

fn take<'a>(rest: &mut &'a str, is_part: impl Fn(char) -> bool) -> Option<&'a str> {
    let (taken, after) = rest.split_at(rest.find(|letter| !is_part(letter)).unwrap_or(rest.len()));
    *rest = after;
    Some(taken).filter(|taken| !taken.is_empty())
}

fn digits<'a>(rest: &mut &'a str) -> Option<&'a str> {
    take(rest, |letter| letter.is_ascii_digit())
}

fn part<'a>(rest: &mut &'a str) -> Option<&'a str> {
    digits(rest).or_else(|| take(rest, |letter| letter.is_ascii_alphabetic()))
}

fn separator<'a>(rest: &mut &'a str) -> Option<&'a str> {
    take(rest, |letter| {
        matches!(letter, ' ' | '-' | '/' | '.' | ',' | '年' | '月')
    })
}

/// Returns the position, from 1, of the name that `word` abbreviates.
fn position_of(word: &str, names: &[&str]) -> Option<i8> {
    let is_short_for = |name: &str| {
        word.len() >= 3
            && name
                .get(..word.len())
                .is_some_and(|start| start.eq_ignore_ascii_case(word))
    };
    (1..)
        .zip(names)
        .find_map(|(position, name)| is_short_for(name).then_some(position))
}

fn small(digits: &str) -> Option<i8> {
    if digits.len() > 2 {
        return None;
    }
    digits.parse().ok()
}

/// Two digits are a year from 1930 to 2029, as in spreadsheets.
fn date(year: &str, month: i8, day: &str) -> Option<Date> {
    let year = match (year.len(), year.parse::<i16>().ok()?) {
        (2, year @ ..30) => 2000 + year,
        (2, year) => 1900 + year,
        (4, year) => year,
        _ => return None,
    };
    Date::new(year, month, small(day)?).ok()
}

/// A time of day.
struct Clock {
    time: Time,
    offset: Option<Offset>,
    /// Whether it can be nothing else, unlike the range `8:00-10:00`, the arrival on the next day
    /// `6:15+1`, and the score `3:1`.
    is_certain: bool,
    /// The same after the `T` of ISO 8601, where a minus begins no range.
    is_certain_in_iso: bool,
}

fn read_time(mut rest: &str) -> Option<Clock> {
    let mut hour = small(digits(&mut rest)?)?;
    let mut after = |marks: &[char]| {
        rest = rest.strip_prefix(marks)?;
        digits(&mut rest)
    };
    let minute = after(&[':'])?;
    let second = after(&[':']);
    let nanos =
        after(&['.', ',']).map_or(Some(0), |fraction| format!("{fraction:0<9.9}").parse().ok())?;
    let has_gap = rest.starts_with(' ');
    rest = rest.trim_start();
    if let Some(half) = ["am", "pm"].iter().position(|half| {
        rest.get(..2)
            .is_some_and(|word| word.eq_ignore_ascii_case(half))
    }) {
        hour = Some(hour).filter(|hour| (1..=12).contains(hour))? % 12
            + if half == 0 { 0 } else { 12 };
        rest = rest[2..].trim_start();
    }
    let time = Time::new(hour, small(minute)?, second.map_or(Some(0), small)?, nanos).ok()?;
    let mut is_certain_in_iso = minute.len() == 2 || second.is_some();
    let mut may_be_range = false;
    let offset = match rest.trim_start_matches("UTC").trim_start_matches("GMT") {
        _ if rest.is_empty() => None,
        "" | "Z" => Some(Offset::UTC),
        signed => {
            let number = signed.strip_prefix(['+', '-'])?.replace(':', "");
            let (hours, minutes) = number.split_at_checked(if number.len() > 2 {
                number.len() - 2
            } else {
                number.len()
            })?;
            let minutes = 60 * i32::from(small(hours)?)
                + if minutes.is_empty() {
                    0
                } else {
                    i32::from(small(minutes)?)
                };
            let is_named = signed.len() < rest.len();
            let is_west = signed.starts_with('-');
            let is_in_use = if is_west {
                minutes <= 12 * 60 && minutes % 30 == 0
            } else {
                minutes <= 14 * 60 && minutes % 15 == 0
            };
            // Zones have had other offsets in the past, which programs write with the seconds of
            // the time.
            is_certain_in_iso &= is_named
                || (hours.len() == 2 && (is_in_use || (second.is_some() && minutes <= 14 * 60)));
            let is_of_mail = has_gap && number.len() == 4 && !signed.contains(':');
            may_be_range = is_west && !is_named && !is_of_mail && second.is_none();
            Some(Offset::from_seconds(if is_west { -60 } else { 60 } * minutes).ok()?)
        }
    };
    Some(Clock {
        time,
        offset,
        is_certain: is_certain_in_iso && !may_be_range,
        is_certain_in_iso,
    })
}
