//! The values of `java.time`. They are `Copy`, so that reading a date field allocates nothing.

use crate::fault::{Fault, Flow, fault, throw};
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};
use std::sync::{LazyLock, OnceLock};

/// The nanoseconds of a second.
pub(crate) const NANOS: i64 = 1_000_000_000;
const DAY_SECONDS: i64 = 86_400;
const OFFSET_MINUTES_MAX: i16 = 18 * 60;
const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);

/// The region time zones by name. Their rules are loaded on first use.
static REGIONS: LazyLock<Vec<(String, OnceLock<TimeZone>)>> = LazyLock::new(|| {
    let mut names: Vec<String> = jiff::tz::db()
        .available()
        .map(|name| name.as_str().to_owned())
        .collect();
    names.sort();
    names
        .into_iter()
        .map(|name| (name, OnceLock::new()))
        .collect()
});

/// An offset in minutes or, above the largest offset, a position in [`REGIONS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Zone(i16);

impl Zone {
    pub(crate) const UTC: Zone = Zone(0);

    pub fn named(name: &str) -> Flow<Zone> {
        if let Ok(position) = REGIONS.binary_search_by(|(known, _)| known.as_str().cmp(name)) {
            return Ok(Zone(OFFSET_MINUTES_MAX + 1 + position as i16));
        }
        match tandem_mapping::field_types::parse_zone(name)
            .ok()
            .and_then(|zone| zone.to_fixed_offset().ok())
        {
            Some(offset) => Zone::of_seconds(offset.seconds().into()),
            None => throw!(ZoneRules, "Unknown time-zone ID: {name}"),
        }
    }

    pub(crate) fn of_seconds(seconds: i64) -> Flow<Zone> {
        let minutes = i16::try_from(seconds / 60)
            .ok()
            .filter(|minutes| (-OFFSET_MINUTES_MAX..=OFFSET_MINUTES_MAX).contains(minutes));
        minutes
            .map(Zone)
            .ok_or_else(|| fault!(DateTime, "Zone offset not in valid range: -18:00 to +18:00"))
    }

    fn region(self) -> Option<&'static (String, OnceLock<TimeZone>)> {
        usize::try_from(self.0 - OFFSET_MINUTES_MAX - 1)
            .ok()
            .and_then(|position| REGIONS.get(position))
    }

    pub(crate) fn region_id(self) -> Option<&'static str> {
        self.region().map(|(name, _)| name.as_str())
    }

    pub(crate) fn region_ids() -> impl Iterator<Item = &'static str> {
        REGIONS.iter().map(|(name, _)| name.as_str())
    }

    pub fn rules(self) -> TimeZone {
        match self.region() {
            Some((name, rules)) => rules
                .get_or_init(|| TimeZone::get(name).unwrap_or(TimeZone::UTC))
                .clone(),
            None => {
                TimeZone::fixed(Offset::from_seconds(i32::from(self.0) * 60).unwrap_or(Offset::UTC))
            }
        }
    }

    pub fn id(self) -> String {
        match self.region() {
            Some((name, _)) => name.clone(),
            None if self == Zone::UTC => "Z".to_owned(),
            None => format!(
                "{}{:02}:{:02}",
                if self.0 < 0 { '-' } else { '+' },
                self.0.abs() / 60,
                self.0.abs() % 60
            ),
        }
    }

    /// `[Europe/Paris]`, or nothing for an offset.
    pub(crate) fn suffix(self) -> String {
        self.region()
            .map(|(name, _)| format!("[{name}]"))
            .unwrap_or_default()
    }
}

/// The Java class of a [`Time`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum TimeKind {
    /// `ZonedDateTime` and `OffsetDateTime`.
    Zoned,
    Instant,
    LocalDateTime,
    LocalDate,
    LocalTime,
    /// `java.util.Date`.
    Date,
    Duration,
    Year,
    YearMonth,
    /// A day of the leap year 2000.
    MonthDay,
}

/// A time since 1970, or a duration. All kinds but `Zoned` count as UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Time {
    pub(crate) seconds: i64,
    /// Never negative.
    pub nanos: i32,
    pub zone: Zone,
    pub kind: TimeKind,
}

impl From<jiff::Error> for Box<Fault> {
    fn from(error: jiff::Error) -> Self {
        fault!(DateTime, "{error}")
    }
}

impl Time {
    /// Creates a time, dropping the components that `kind` does not have.
    pub(crate) fn new(kind: TimeKind, seconds: i64, nanos: i32) -> Time {
        let (seconds, nanos) = match kind {
            TimeKind::LocalDate => (seconds.saturating_sub(seconds.rem_euclid(DAY_SECONDS)), 0),
            TimeKind::LocalTime => (seconds.rem_euclid(DAY_SECONDS), nanos),
            _ => (seconds, nanos),
        };
        Time {
            seconds,
            nanos,
            zone: Zone::UTC,
            kind,
        }
    }

    pub(crate) fn of_millis(kind: TimeKind, millis: i64) -> Time {
        Time::new(
            kind,
            millis.div_euclid(1_000),
            millis.rem_euclid(1_000) as i32 * 1_000_000,
        )
    }

    pub(crate) fn of_nanos(kind: TimeKind, nanos: i128) -> Flow<Time> {
        let seconds = i64::try_from(nanos.div_euclid(NANOS.into()))
            .map_err(|_| fault!(Arithmetic, "long overflow"))?;
        Ok(Time::new(
            kind,
            seconds,
            nanos.rem_euclid(NANOS.into()) as i32,
        ))
    }

    /// A local time in a gap moves forward, and one in an overlap takes the earlier offset.
    pub(crate) fn of_local(kind: TimeKind, local: DateTime, zone: Zone) -> Flow<Time> {
        let local = match kind {
            TimeKind::Year => local.first_of_year().start_of_day(),
            TimeKind::YearMonth => local.first_of_month().start_of_day(),
            TimeKind::MonthDay => local.with().year(2000).build()?.start_of_day(),
            _ => local,
        };
        let offset = match zone.rules().to_ambiguous_timestamp(local).offset() {
            AmbiguousOffset::Unambiguous { offset } => offset,
            AmbiguousOffset::Gap { before, .. } | AmbiguousOffset::Fold { before, .. } => before,
        };
        let nanos = local.duration_since(EPOCH).as_nanos()
            - i128::from(offset.seconds()) * i128::from(NANOS);
        Ok(Time {
            zone,
            ..Time::of_nanos(kind, nanos)?
        })
    }

    /// Moves to another local time, keeping the offset in an overlap.
    pub(crate) fn with_local(self, local: DateTime) -> Flow<Time> {
        match self.zone.rules().to_ambiguous_timestamp(local).offset() {
            AmbiguousOffset::Fold { after, .. } if after == self.offset()? => {
                self.with_nanos(after.to_timestamp(local)?.as_nanosecond())
            }
            _ => Time::of_local(self.kind, local, self.zone),
        }
    }

    pub(crate) fn with_nanos(self, nanos: i128) -> Flow<Time> {
        Ok(Time {
            zone: self.zone,
            ..Time::of_nanos(self.kind, nanos)?
        })
    }

    pub(crate) fn in_zone(self, zone: Zone) -> Time {
        Time {
            zone,
            kind: TimeKind::Zoned,
            ..self
        }
    }

    /// The same instant, or for a local kind the same local time.
    pub(crate) fn to_kind(self, kind: TimeKind) -> Flow<Time> {
        match kind {
            TimeKind::Zoned => Ok(self.in_zone(self.zone)),
            TimeKind::Instant | TimeKind::Date | TimeKind::Duration => {
                Ok(Time::new(kind, self.seconds, self.nanos))
            }
            _ => Time::of_local(kind, self.local()?, Zone::UTC),
        }
    }

    pub(crate) fn total_nanos(self) -> i128 {
        i128::from(self.seconds) * i128::from(NANOS) + i128::from(self.nanos)
    }

    pub fn millis(self) -> Flow<i64> {
        i64::try_from(i128::from(self.seconds) * 1_000 + i128::from(self.nanos / 1_000_000))
            .map_err(|_| fault!(Arithmetic, "long overflow"))
    }

    pub fn offset(self) -> Flow<Offset> {
        let seconds = self.seconds.min(Timestamp::MAX.as_second());
        Ok(if self.zone == Zone::UTC {
            Offset::UTC
        } else {
            self.zone
                .rules()
                .to_offset(Timestamp::from_second(seconds)?)
        })
    }

    pub(crate) fn offset_zone(self) -> Flow<Zone> {
        Zone::of_seconds(self.offset()?.seconds().into())
    }

    pub fn local(self) -> Flow<DateTime> {
        let offset = self.offset()?;
        Ok(match Timestamp::new(self.seconds, self.nanos) {
            Ok(timestamp) => offset.to_datetime(timestamp),
            // A `Timestamp` ends before 9999-12-31, which documents use for "never".
            Err(_) => EPOCH.checked_add(SignedDuration::new(
                self.seconds.saturating_add(i64::from(offset.seconds())),
                self.nanos,
            ))?,
        })
    }

    /// Java's `compareTo`, which is often the difference of the first field that differs, and tells
    /// zones apart.
    pub(super) fn compare_to(self, other: Time) -> Flow<i32> {
        let seconds = self.seconds.cmp(&other.seconds) as i32;
        let nanos = self.nanos - other.nanos;
        let differences = match self.kind {
            TimeKind::Instant | TimeKind::Duration => vec![seconds, nanos],
            TimeKind::Date | TimeKind::LocalTime => vec![seconds, nanos.signum()],
            TimeKind::Zoned if seconds != 0 || self.zone == other.zone => vec![seconds, nanos],
            _ => {
                let a = self.local()?;
                let b = other.local()?;
                let date = [
                    i32::from(a.year() - b.year()),
                    i32::from(a.month() - b.month()),
                    i32::from(a.day() - b.day()),
                ];
                let rest = [
                    a.time().cmp(&b.time()) as i32,
                    super::compare_text(&self.zone.id(), &other.zone.id()),
                ];
                (self.kind == TimeKind::Zoned)
                    .then_some(nanos)
                    .into_iter()
                    .chain(date)
                    .chain(rest)
                    .collect()
            }
        };
        Ok(differences
            .into_iter()
            .find(|difference| *difference != 0)
            .unwrap_or(0))
    }

    /// Java's `toString`.
    pub fn text(self) -> Flow<String> {
        if self.kind == TimeKind::Duration {
            return Ok(self.duration_text());
        }
        let local = self.local()?;
        let digits = [(NANOS, 0), (1_000_000, 3), (1_000, 6)]
            .into_iter()
            .find(|(unit, _)| i64::from(self.nanos) % unit == 0);
        let date = local.date();
        let full = format!(
            "{:.*}",
            digits.map_or(9, |(_, digits)| digits),
            local.time()
        );
        let short = full.strip_suffix(":00").unwrap_or(&full);
        Ok(match self.kind {
            TimeKind::Zoned => format!(
                "{date}T{short}{}{}",
                self.offset_zone()?.id(),
                self.zone.suffix()
            ),
            TimeKind::LocalDateTime => format!("{date}T{short}"),
            TimeKind::LocalDate => date.to_string(),
            TimeKind::Year => date.year().to_string(),
            TimeKind::YearMonth => date.strftime("%Y-%m").to_string(),
            TimeKind::MonthDay => date.strftime("--%m-%d").to_string(),
            TimeKind::LocalTime => short.to_owned(),
            TimeKind::Date => local.strftime("%a %b %d %H:%M:%S UTC %Y").to_string(),
            TimeKind::Instant | TimeKind::Duration => format!("{date}T{full}Z"),
        })
    }

    fn duration_text(self) -> String {
        let sign = if self.seconds < 0 { "-" } else { "" };
        let size = self.total_nanos().abs();
        let seconds = size / i128::from(NANOS);
        let nanos = size % i128::from(NANOS);
        let rest = format!("{}.{nanos:09}", seconds % 60)
            .trim_end_matches('0')
            .trim_end_matches('.')
            .to_owned();
        let parts = [
            ((seconds / 3_600).to_string(), 'H'),
            ((seconds / 60 % 60).to_string(), 'M'),
            (rest, 'S'),
        ];
        let parts: Vec<_> = parts
            .iter()
            .filter(|(count, _)| count != "0")
            .map(|(count, unit)| format!("{sign}{count}{unit}"))
            .collect();
        if parts.is_empty() {
            "PT0S".to_owned()
        } else {
            format!("PT{}", parts.concat())
        }
    }

    /// The form in a response or a `_source`.
    pub(super) fn json_text(self) -> Flow<String> {
        match self.kind {
            TimeKind::LocalDate
            | TimeKind::Duration
            | TimeKind::Year
            | TimeKind::YearMonth
            | TimeKind::MonthDay => self.text(),
            TimeKind::LocalTime => Ok(format!("{:.3}", self.local()?.time())),
            _ if self.nanos % 1_000_000 == 0 => {
                Ok(format!("{:.3}{}", self.local()?, self.offset_zone()?.id()))
            }
            _ => Ok(format!("{}{}", self.local()?, self.offset_zone()?.id())),
        }
    }
}
