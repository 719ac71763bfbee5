//! Counts the values that some type would index with another meaning. A survey does not know the
//! types, so it counts for all of them.

use super::numbers::{self, DecimalMark};
use super::patterns::Origin;
use super::tally::Count;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// No number or point is longer.
const BYTES_MAX: usize = 64;
/// No useful scaling factor keeps as many.
const DECIMALS_MAX: usize = 19;
/// The seconds since 1970 of the years 1980 to 2099.
const USUAL_SECONDS: Range<f64> = 315_532_800.0..4_102_444_800.0;
/// An error from which on cents are wrong. Smaller ones are what floating point is chosen for.
const ERROR_MIN: f64 = 0.005;
/// The share of a small number from which on its error counts too.
const RELATIVE_ERROR_MIN: f64 = 0.01;
const GEOHASH: &str = "0123456789bcdefghjkmnpqrstuvwxyz";

/// What may be misread in a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Trait {
    Empty,
    /// A number with this many digits after its point.
    Decimals(usize),
    /// A whole number other than zero.
    Whole,
    /// A percentage that is such a number, as `200%`.
    WholePercent,
    /// A number that is neither a year nor a usual time in this unit.
    UnlikeMillis,
    UnlikeSeconds,
    /// A number that this type rounds noticeably.
    BeyondHalfFloat,
    BeyondFloat,
    BeyondDouble,
    /// Two numbers with a comma between them, as `52.5,13.4` and as `52,5`.
    Pair,
    WholePair,
    Geohash,
    /// A time with digits below a millisecond.
    BelowMillis,
}

/// The values of a field that have one trait.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Sighting {
    pub(crate) kind: Trait,
    pub(crate) origin: Origin,
    pub(crate) count: Count,
    /// The first of them.
    pub(crate) line: u64,
    pub(crate) written: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Traits {
    /// In the order of their lines.
    pub(crate) sightings: Vec<Sighting>,
    /// The length of the longest value in UTF-16, as `ignore_above` counts, and its line.
    pub(crate) longest: (usize, u64),
}

impl Traits {
    pub(crate) fn add(&mut self, text: &str, origin: Origin, line: u64) {
        if text.len() > self.longest.0 {
            self.longest = std::cmp::max_by_key(
                (text.encode_utf16().count(), line),
                self.longest,
                |(length, _)| *length,
            );
        }
        visit(text, &mut |kind| match self
            .sightings
            .iter()
            .position(|seen| seen.kind == kind && seen.origin == origin)
        {
            Some(position) => self.sightings[position].count += 1,
            None => self.sightings.push(Sighting {
                kind,
                origin,
                count: std::num::Saturating(1),
                line,
                written: text.to_owned(),
            }),
        });
    }

    pub(crate) fn has(&self, kind: Trait) -> bool {
        self.sightings.iter().any(|seen| seen.kind == kind)
    }
}

fn is_below_millis(text: &str) -> bool {
    let fraction = text
        .split_once(':')
        .and_then(|(_, rest)| rest.split_once(['.', ',']))
        .map_or("", |(_, fraction)| fraction);
    fraction
        .bytes()
        .take_while(u8::is_ascii_digit)
        .skip(3)
        .any(|digit| digit != b'0')
}

/// Rounds a number as a half float does: to 10 of the 52 bits of the fraction, and to a multiple of
/// 2^-24.
fn as_half_float(value: f64) -> f64 {
    let step = 2_f64.powi(-24);
    if value.abs() < 1024.0 * step {
        (value / step).round() * step
    } else {
        f64::from_bits(((value.to_bits() + (1 << 41)) >> 42) << 42)
    }
}

/// Calls `found` with each trait of a value.
pub(crate) fn visit(text: &str, found: &mut dyn FnMut(Trait)) {
    if text.is_empty() {
        return found(Trait::Empty);
    }
    if text.len() > BYTES_MAX {
        return;
    }
    if text.len() <= 12
        && text
            .chars()
            .all(|letter| GEOHASH.contains(letter.to_ascii_lowercase()))
    {
        found(Trait::Geohash);
    }
    if text.split_once(',').is_some_and(|(one, other)| {
        [one, other]
            .iter()
            .all(|part| part.trim().parse::<f64>().is_ok())
    }) {
        found(if text.contains('.') {
            Trait::Pair
        } else {
            Trait::WholePair
        });
    }
    if is_below_millis(text) {
        found(Trait::BelowMillis);
    }
    let digits = text.strip_prefix('-').unwrap_or(text);
    let is_beyond_long =
        digits.len() > 18 && numbers::is_digits(digits) && digits.parse::<i64>().is_err();
    if is_beyond_long
        && digits
            .parse::<f64>()
            .is_ok_and(|value| format!("{value:.0}") != digits)
    {
        found(Trait::BeyondDouble);
    }
    let Some(number) = DecimalMark::ALL
        .into_iter()
        .find_map(|mark| numbers::read(text, mark))
    else {
        return;
    };
    let Ok(value) = number.json.parse::<f64>() else {
        return;
    };
    let decimals = number
        .json
        .split_once('.')
        .map_or(0, |(_, fraction)| fraction.len().min(DECIMALS_MAX));
    let may_be_time = value != 0.0 && !(text.len() == 4 && numbers::is_digits(text));
    let is_whole = number.is_whole && value != 0.0;
    let is_far = |kept: f64| {
        value != 0.0 && (kept - value).abs() >= ERROR_MIN.min(RELATIVE_ERROR_MIN * value.abs())
    };
    let traits = [
        (Trait::Decimals(decimals), decimals > 0),
        (Trait::Whole, is_whole),
        (Trait::WholePercent, is_whole && text.contains(['%', '％'])),
        (
            Trait::UnlikeMillis,
            may_be_time && !USUAL_SECONDS.contains(&(value / 1000.0)),
        ),
        (
            Trait::UnlikeSeconds,
            may_be_time && !USUAL_SECONDS.contains(&value),
        ),
        (Trait::BeyondHalfFloat, is_far(as_half_float(value))),
        (Trait::BeyondFloat, is_far(f64::from(value as f32))),
        (
            Trait::BeyondDouble,
            number
                .json
                .parse::<i64>()
                .is_ok_and(|whole| i128::from(whole) != value as i128),
        ),
    ];
    traits
        .into_iter()
        .filter(|(_, applies)| *applies)
        .for_each(|(kind, _)| found(kind));
}
