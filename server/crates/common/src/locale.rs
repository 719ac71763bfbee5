//! Java's `Locale`, and what it decides in dates and numbers. The data is the Unicode CLDR's, as in
//! Java.

use crate::civil::{civil_from_days, days_from_civil, weekday};
use crate::error::{Error, Result};
use icu_calendar::week::WeekInformation;
use icu_datetime::provider::names::{
    DatetimeNamesDayperiodV1, DatetimeNamesMonthGregorianV1, DatetimeNamesWeekdayV1,
    DatetimeNamesYearGregorianV1, MonthNames, YearNames,
};
use icu_datetime::provider::semantic_skeletons::marker_attrs;
use icu_decimal::provider::DecimalSymbolsV1;
use icu_locale_core::LanguageIdentifier;
use icu_provider::{
    DataIdentifierBorrowed, DataLocale, DataMarker, DataMarkerAttributes, DataPayload,
    DataProvider, DataRequest,
};
use std::borrow::Cow;
use std::fmt;

/// Java's root locale has only short names, even if long ones are asked for.
const ROOT_MONTHS: &[&str] = &[
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];
const ROOT_WEEKDAYS: &[&str] = &["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// The regions whose first week has at least four days of the year. ICU4X does not carry this part
/// of the CLDR.
const FOUR_DAY_REGIONS: &str = "AD AN AT AX BE BG CH CZ DE DK EE ES FI FJ FO FR GB GF GG GI GP GR HU IE IM IS IT JE LI LT LU MC MQ NL NO \
    PL PT RE RU SE SJ SK SM VA";

/// A language, with an optional script and region. The default is the root locale.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Locale(LanguageIdentifier);

/// A list of names in dates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Names {
    /// From January.
    Months,
    /// From Monday.
    Weekdays,
    /// AM and PM.
    HalfDays,
    /// Before and since the year 1.
    Eras,
}

/// The form of a name. Some languages inflect a name within a date, but not when it stands alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TextStyle {
    /// As many as a pattern has letters: 4 is full, 5 is narrow, any other is short.
    pub letters: usize,
    /// Whether the name stands alone.
    pub is_standalone: bool,
}

/// How weeks are numbered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Week {
    /// From 1 for Monday to 7 for Sunday.
    pub first_day: i64,
    /// The days of a year or a month that its first week has at least.
    pub minimal_days: i64,
}

impl Week {
    /// The weeks of ISO 8601.
    pub const ISO: Week = Week {
        first_day: 1,
        minimal_days: 4,
    };
    /// The weeks of the United States.
    pub const SUNDAY_START: Week = Week {
        first_day: 7,
        minimal_days: 1,
    };
}

impl Default for Week {
    fn default() -> Week {
        Week::ISO
    }
}

impl Default for Locale {
    fn default() -> Locale {
        Locale(LanguageIdentifier::UNKNOWN)
    }
}

impl Locale {
    /// Reads `de`, `de-CH` or `de_CH`. The empty text and `ROOT` are the root locale.
    ///
    /// # Errors
    /// The text is no language tag.
    pub fn parse(text: &str) -> Result<Locale> {
        if text.is_empty() || text.eq_ignore_ascii_case("root") {
            return Ok(Locale::default());
        }
        // The documentation of the date processor gives `ENGLISH` as its default.
        let tag = if text.eq_ignore_ascii_case("english") {
            "en".to_owned()
        } else {
            text.replace('_', "-")
        };
        tag.parse()
            .map(Locale)
            .map_err(|_| Error::illegal_argument(format!("Unknown language: {text}")))
    }

    /// Whether this is the root locale.
    pub fn is_root(&self) -> bool {
        self.0 == LanguageIdentifier::UNKNOWN
    }

    /// The code of the language, or nothing.
    pub fn language(&self) -> &str {
        Some(self.0.language.as_str())
            .filter(|code| *code != "und")
            .unwrap_or_default()
    }

    /// The code of the region, or nothing.
    pub fn country(&self) -> &str {
        self.0.region.as_ref().map_or("", |region| region.as_str())
    }

    /// The language tag: `de-CH`.
    pub fn tag(&self) -> String {
        self.0.to_string()
    }

    /// A list of names. A language without data has those of the root locale.
    pub fn names(&self, list: Names, style: TextStyle) -> Cow<'static, [&'static str]> {
        if let Some(names) = (!self.is_root())
            .then(|| self.localized(list, style))
            .flatten()
        {
            return names.into();
        }
        let names: &'static [&'static str] = match (list, style.letters) {
            (Names::Months, 5) => &[
                "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12",
            ],
            (Names::Months, _) => ROOT_MONTHS,
            (Names::Weekdays, 5) => &["M", "T", "W", "T", "F", "S", "S"],
            (Names::Weekdays, _) => ROOT_WEEKDAYS,
            (Names::HalfDays, _) => &["AM", "PM"],
            (Names::Eras, _) => &["BCE", "CE"],
        };
        Cow::Borrowed(names)
    }

    fn localized(&self, list: Names, style: TextStyle) -> Option<Vec<&'static str>> {
        let form = match (style.letters, style.is_standalone) {
            (4, false) => marker_attrs::WIDE,
            (4, true) => marker_attrs::WIDE_STANDALONE,
            (5, false) => marker_attrs::NARROW,
            (5, true) => marker_attrs::NARROW_STANDALONE,
            (_, false) => marker_attrs::ABBR,
            (_, true) => marker_attrs::ABBR_STANDALONE,
        };
        let data = &icu_datetime::provider::Baked;
        match list {
            Names::Months => match self
                .load::<DatetimeNamesMonthGregorianV1>(data, form)?
                .get_static()?
            {
                // The root of the CLDR has placeholders.
                MonthNames::Linear(names) if names.get(0) != Some("M01") => {
                    Some(names.iter().collect())
                }
                _ => None,
            },
            Names::Weekdays => {
                let from_sunday = &self
                    .load::<DatetimeNamesWeekdayV1>(data, form)?
                    .get_static()?
                    .names;
                (1..=7).map(|day| from_sunday.get(day % 7)).collect()
            }
            Names::HalfDays => Some(
                self.load::<DatetimeNamesDayperiodV1>(data, marker_attrs::ABBR)?
                    .get_static()?
                    .names
                    .iter()
                    .take(2)
                    .collect(),
            ),
            Names::Eras => match self
                .load::<DatetimeNamesYearGregorianV1>(data, form)?
                .get_static()?
            {
                YearNames::FixedEras(names) => Some(names.iter().collect()),
                YearNames::Cyclic(_) => None,
            },
        }
    }

    fn load<M: DataMarker>(
        &self,
        data: &impl DataProvider<M>,
        form: &DataMarkerAttributes,
    ) -> Option<DataPayload<M>> {
        let locale = DataLocale::from(&self.0);
        let id = DataIdentifierBorrowed::for_marker_attributes_and_locale(form, &locale);
        data.load(DataRequest {
            id,
            ..DataRequest::default()
        })
        .ok()
        .map(|response| response.payload)
    }

    /// OpenSearch gives the root locale the weeks of ISO 8601, and Java a language without a region
    /// those of the United States.
    pub fn week(&self) -> Week {
        match self.country() {
            "" if self.is_root() => Week::ISO,
            "" => Week::SUNDAY_START,
            region => Week {
                first_day: WeekInformation::try_new((&self.0).into())
                    .map_or(1, |week| week.first_weekday as i64),
                minimal_days: if FOUR_DAY_REGIONS.split(' ').any(|known| known == region) {
                    4
                } else {
                    1
                },
            },
        }
    }

    /// The decimal separator and the grouping separator.
    pub fn separators(&self) -> (char, char) {
        let symbols = self
            .load::<DecimalSymbolsV1>(&icu_decimal::provider::Baked, DataMarkerAttributes::empty());
        let symbols = symbols.and_then(|payload| payload.get_static());
        let first = |text: &str| text.chars().next();
        symbols
            .and_then(|symbols| {
                first(symbols.decimal_separator()).zip(first(symbols.grouping_separator()))
            })
            .unwrap_or(('.', ','))
    }
}

/// Java's `toString`: `de_CH`.
impl fmt::Display for Locale {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{}{}{}",
            self.language(),
            if self.country().is_empty() { "" } else { "_" },
            self.country()
        )
    }
}

/// Days are counted from the epoch.
impl Week {
    /// The first day of the first week of the year or the month that begins on `start`.
    fn first_from(self, start: i64) -> i64 {
        let into = (weekday(start) - self.first_day).rem_euclid(7);
        if 7 - into >= self.minimal_days {
            start - into
        } else {
            start - into + 7
        }
    }

    /// The first day of the first week of a year.
    pub fn first_of_year(self, year: i64) -> i64 {
        self.first_from(days_from_civil(year, 1, 1))
    }

    /// The week-based year of a day, its week, and its position in the week from 1.
    pub fn of(self, days: i64) -> (i64, i64, i64) {
        let (year, ..) = civil_from_days(days);
        let year = [year + 1, year]
            .into_iter()
            .find(|year| self.first_of_year(*year) <= days)
            .unwrap_or(year - 1);
        let into = days - self.first_of_year(year);
        (year, into / 7 + 1, into % 7 + 1)
    }

    /// The week of a day within the year or the month that begins on `start`; 0 before its first
    /// week.
    pub fn within(self, days: i64, start: i64) -> i64 {
        (days - self.first_from(start)).div_euclid(7) + 1
    }
}
