//! Counts the local times that a time zone has twice or never, since its clocks are changed.

use super::column::Column;
use super::conversion::{Reading, SERIAL};
use super::dates::{self, Order};
use super::numbers::{self, DecimalMark};
use super::tally::{Tally, remember};
use super::{Options, Question};
use indexmap::IndexMap;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{Offset, TimeZone};
use tandem_mapping::field_types::{DateFormat, Rounding, parse_zone};

pub(crate) struct ClockChanges<'a> {
    zone: TimeZone,
    options: &'a Options,
    /// The formats that the user has given, as far as they were needed.
    formats: IndexMap<&'a str, Option<DateFormat>>,
}

impl<'a> ClockChanges<'a> {
    /// Returns `None` without a time zone. The plan refuses one that is unknown.
    pub(crate) fn new(options: &'a Options) -> Option<Self> {
        Some(Self {
            zone: parse_zone(options.time_zone.as_deref()?).ok()?,
            options,
            formats: IndexMap::new(),
        })
    }

    pub(crate) fn count(&mut self, name: &str, text: &str, line: u64, tally: &mut Tally) {
        for (order, local) in self
            .local_times(name, text)
            .unwrap_or_default()
            .into_iter()
            .enumerate()
        {
            if local.is_some_and(|local| self.zone.to_ambiguous_timestamp(local).is_ambiguous()) {
                tally.unclear_times[order] += 1;
                remember(&mut tally.unclear_time[order], text, line);
            }
        }
    }

    /// For each [`Order`], the time that a text means, unless it has an offset.
    fn local_times(&mut self, name: &str, text: &str) -> Option<[Option<DateTime>; 3]> {
        let given = self.options.date_format_for(name);
        let serial = || {
            let days = DecimalMark::ALL
                .into_iter()
                .find_map(|mark| numbers::read(text, mark))?;
            dates::read_serial(days.json.parse().ok()?)
        };
        if let Some(spelling) = dates::read(text).or_else(|| {
            given
                .filter(|format| *format == SERIAL)
                .and_then(|_| serial())
        }) {
            return Some(Order::ALL.map(|order| spelling.local_time(order)));
        }
        let given = given?;
        let format = self
            .formats
            .entry(given)
            .or_insert_with(|| DateFormat::new(given).ok())
            .as_ref()?;
        let in_zone = |hours: i8| {
            format
                .parse(
                    text,
                    Rounding::Down,
                    Some(&TimeZone::fixed(Offset::constant(hours))),
                )
                .ok()
        };
        // A time with an offset is the same in every zone.
        let millis = in_zone(0).filter(|millis| in_zone(1) != Some(*millis))?;
        Some([Some(Offset::UTC.to_datetime(Timestamp::from_millisecond(millis).ok()?)); 3])
    }
}

/// Says how many such times a column has, and what they are taken for.
pub(crate) fn warning(column: &Column<'_>, reading: &Reading) -> Option<Question> {
    let order = match reading {
        Reading::Date(order, _) => *order as usize,
        Reading::Serial(_) => Order::Year as usize,
        _ => return None,
    };
    let count = column.tally.unclear_times[order];
    let first = column.tally.unclear_time[order].as_ref()?;
    let what = format!(
        "times that occur twice or never since the clocks are changed, {count} in all, the first {first}; \
         they are read with the offset from before the change"
    );
    Some(column.question::<&str>(&what, []))
}
