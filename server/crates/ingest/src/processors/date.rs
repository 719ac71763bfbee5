//! `date` and `date_index_name`: parse a date in one of several formats.

use super::{Change, because, change, convert, fail};
use crate::Document;
use crate::config::Config;
use crate::template::Template;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::borrow::Cow;
use tandem_common::env::clock;
use tandem_common::json::Options;
use tandem_common::locale::Locale;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::{DateFormat, Moment, Rounding, parse_zone};

const PATTERN_BYTES_MAX: usize = 1_000;

pub(super) fn date(config: &mut Config<'_>) -> Result<Change> {
    let field = config.text("field")?;
    let target = config.text_or("target_field", "@timestamp")?;
    let formats = config.texts("formats")?;
    let parser = Parser::new(config, &formats)?;
    let name = config.text_or("output_format", "yyyy-MM-dd'T'HH:mm:ss.SSSXXX")?;
    let output = date_format(&name)
        .map_err(|cause| because(format!("invalid output format [{name}]"), cause))?;
    change(move |document| {
        let Parsed {
            moment,
            zone,
            zone_in_text,
            ..
        } = parser.parse(document, &field)?;
        // As in OpenSearch, the result is in UTC if `timezone` is, and otherwise in the zone that
        // the text names.
        let zone = if is_utc(&zone) {
            zone
        } else {
            zone_in_text.unwrap_or(zone)
        };
        document.set(
            &target,
            if is_utc(&zone) {
                output.print_moment(moment)
            } else {
                output.print_moment_in(moment, &zone)
            }
            .into(),
        )
    })
}

pub(super) fn date_index_name(config: &mut Config<'_>) -> Result<Change> {
    let formats = config
        .optional_texts("date_formats")?
        .unwrap_or_else(|| vec!["yyyy-MM-dd'T'HH:mm:ss.SSSXX".to_owned()]);
    let parser = Parser::new(config, &formats)?;
    let field = config.text("field")?;
    let prefix = Template::new(&config.text_or("index_name_prefix", "")?)?;
    let rounding = config.template("date_rounding")?;
    let pattern = Template::new(&config.text_or("index_name_format", "yyyy-MM-dd")?)?;
    change(move |document| {
        let Parsed {
            moment,
            zone,
            zone_id,
            ..
        } = parser.parse(document, &field)?;
        let prefix = prefix.render(document)?;
        let rounding = rounding.render(document)?;
        let pattern = pattern.render(document)?;
        let day = date_format(&pattern)?.print_moment_in(moment, &zone);
        // Date math, which the write path resolves as it does in any index name.
        document.set(
            "_index",
            format!("<{prefix}{{{day}||/{rounding}{{{pattern}|{zone_id}}}}}>").into(),
        )
    })
}

fn date_format(pattern: &str) -> Result<DateFormat> {
    if pattern.len() > PATTERN_BYTES_MAX {
        return fail(format!(
            "a date pattern has at most [{PATTERN_BYTES_MAX}] bytes"
        ));
    }
    // A leading `8` is a legacy prefix that selected Java's patterns instead of Joda's.
    DateFormat::new(pattern.strip_prefix('8').unwrap_or(pattern))
}

fn is_utc(zone: &TimeZone) -> bool {
    zone.to_fixed_offset()
        .is_ok_and(|offset| offset.seconds() == 0)
        || zone.iana_name() == Some("UTC")
}

fn localized<'f>(format: &'f DateFormat, locale: &str) -> Result<Cow<'f, DateFormat>> {
    if locale.is_empty() || !format.depends_on_locale() {
        return Ok(Cow::Borrowed(format));
    }
    Ok(Cow::Owned(
        format.clone().in_locale(&Locale::parse(locale)?),
    ))
}

struct Parser {
    /// As in OpenSearch, an invalid format does not fail the definition, only the documents for
    /// which it is tried.
    formats: Vec<Result<Format>>,
    zone: Template,
    locale: Template,
}

struct Parsed {
    moment: Moment,
    /// The option `timezone`.
    zone: TimeZone,
    zone_id: String,
    zone_in_text: Option<TimeZone>,
}

enum Format {
    Unix,
    UnixMillis,
    Tai64n,
    Pattern {
        format: DateFormat,
        /// For a pattern without a year: the same pattern prefixed with a year, used to supply the
        /// current year.
        with_year: Option<DateFormat>,
        /// Whether it reads the id of a zone, rather than only an offset.
        reads_zone: bool,
    },
}

impl Parser {
    fn new(config: &mut Config<'_>, formats: &[String]) -> Result<Parser> {
        let zone = Template::new(&config.text_or("timezone", "UTC")?)?;
        let locale = Template::new(&config.text_or("locale", "")?)?;
        Ok(Parser {
            formats: formats.iter().map(|name| Format::new(name)).collect(),
            zone,
            locale,
        })
    }

    fn parse(&self, document: &Document, path: &str) -> Result<Parsed> {
        let value = document.get(path)?;
        let shown = value.to_text()?;
        let unable = |cause: Error| because(format!("unable to parse date [{shown}]"), cause);
        let zone_id = self.zone.render(document)?;
        let locale = self.locale.render(document)?;
        let zone = match zone_id.as_str() {
            "UTC" => TimeZone::UTC,
            id => parse_zone(id).map_err(|error| {
                unable(Error::named("zone_rules_exception", 400, error.to_string()))
            })?,
        };
        let mut errors = Vec::new();
        for format in &self.formats {
            let text = if value.is_null() { "" } else { shown.as_str() };
            match format
                .as_ref()
                .map_err(Error::clone)
                .and_then(|format| format.parse(text, &zone, &locale))
            {
                Ok(moment) if Timestamp::from_millisecond(moment.millis).is_ok() => {
                    let zone_in_text = match format {
                        Ok(Format::Pattern {
                            format,
                            reads_zone: true,
                            ..
                        }) if zone_id != "UTC" => format.zone_in(text, Some(&zone)),
                        _ => None,
                    };
                    return Ok(Parsed {
                        moment,
                        zone,
                        zone_id,
                        zone_in_text,
                    });
                }
                Ok(_) => errors.push(Error::DateTime {
                    reason: "the year is not between -9999 and 9999".to_owned(),
                }),
                Err(error) => errors.push(error),
            }
        }
        Err(unable(Error::all(errors).err().unwrap_or_else(|| {
            Error::illegal_argument("there is no format")
        })))
    }
}

impl Format {
    fn new(name: &str) -> Result<Format> {
        let pattern = match name {
            "UNIX" => return Ok(Format::Unix),
            "UNIX_MS" => return Ok(Format::UnixMillis),
            "TAI64N" => return Ok(Format::Tai64n),
            "ISO8601" => "iso8601",
            pattern => pattern,
        };
        let format = date_format(pattern)?;
        let is_named = pattern.contains('_')
            || matches!(
                pattern,
                "iso8601" | "date" | "time" | "hour" | "year" | "weekyear"
            );
        let letters: String = if is_named {
            String::new()
        } else {
            pattern.split('\'').step_by(2).collect()
        };
        let lacks_year = !is_named && !letters.contains(['y', 'u', 'Y']) && !letters.contains("||");
        let with_year = lacks_year
            .then(|| DateFormat::new(&format!("uuuu {}", format.name())).ok())
            .flatten();
        Ok(Format::Pattern {
            format,
            with_year,
            reads_zone: (is_named && name != "ISO8601") || letters.contains(['V', 'z']),
        })
    }

    fn parse(&self, text: &str, zone: &TimeZone, locale: &str) -> Result<Moment> {
        let millis = match self {
            Format::Unix => convert::double(text)
                .filter(|seconds| seconds.is_finite())
                .map(|seconds| (seconds * 1_000.0) as i64),
            Format::UnixMillis => text.parse().ok(),
            Format::Tai64n => tai64n(text.strip_prefix('@').unwrap_or(text)),
            Format::Pattern {
                format, with_year, ..
            } => {
                let format = localized(format, locale)?;
                let this_year = with_year.as_ref().and_then(|format| {
                    let year = TimeZone::UTC
                        .to_datetime(Timestamp::from_millisecond(clock::wall_millis()).ok()?)
                        .year();
                    localized(format, locale)
                        .ok()?
                        .parse_moment(&format!("{year} {text}"), Rounding::Down, Some(zone))
                        .ok()
                });
                return this_year
                    .map_or_else(|| format.parse_moment(text, Rounding::Down, Some(zone)), Ok);
            }
        };
        millis
            .map(|millis| Moment { millis, nanos: 0 })
            .ok_or_else(|| Error::NumberFormat {
                input: text.to_owned(),
            })
    }
}

/// Parses TAI64N: seconds and nanoseconds in hexadecimal digits. TAI was ten seconds ahead of UTC
/// in 1970.
fn tai64n(text: &str) -> Option<i64> {
    let seconds = i64::from_str_radix(text.get(1..16)?, 16).ok()?;
    let nanos = i64::from_str_radix(text.get(16..24)?, 16).ok()?;
    seconds
        .checked_mul(1_000)?
        .checked_add(nanos / 1_000_000 - 10_000)
}
