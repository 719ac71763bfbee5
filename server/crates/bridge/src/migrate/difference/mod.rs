//! Finds the first difference between two responses to a search.
//!
//! Everything must be equal, also what this code has never heard of. `part` lists the exceptions,
//! and `hits` allows for ties.

mod hits;
mod part;
#[cfg(test)]
mod tests;

use crate::connection::exact_total;
use part::{ESTIMATE, Kind, Part};
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_common::budget;

pub(super) use hits::overlap;

/// Below this, a sum of whole numbers is not rounded.
const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;
/// The most characters of a value that a difference shows.
const SHOWN_CHARS_MAX: usize = 80;

/// Returns the first difference between the responses to `search`. Only `followers` are known to
/// have the old cluster's versions.
pub(super) fn first_difference(
    search: &Value,
    followers: &BTreeSet<String>,
    old: &Value,
    new: &Value,
) -> Option<String> {
    differ("", old, new, Part::response(search, followers))
}

/// For responses without such a difference: returns the first estimate that is close, but not the
/// same.
pub(super) fn first_unequal_estimate(
    search: &Value,
    followers: &BTreeSet<String>,
    old: &Value,
    new: &Value,
) -> Option<String> {
    differ(
        "",
        old,
        new,
        Part::response(search, followers).with_equal_estimates(),
    )
}

/// Recurses as deep as parsed JSON can be.
fn differ(path: &str, old: &Value, new: &Value, part: Part<'_>) -> Option<String> {
    budget::tick();
    let is_equal = match (part.kind, old, new) {
        (Kind::Ignored, ..) => true,
        (Kind::Total, ..) => match exact_total(old).zip(exact_total(new)) {
            Some((old, new)) => {
                return (old != new).then(|| format!("{path}: [{old}] there, [{new}] here"));
            }
            None => old == new,
        },
        (Kind::Names, ..) => {
            old == new || names(old).is_some_and(|theirs| Some(theirs) == names(new))
        }
        (Kind::Page { size }, Value::Object(_), Value::Object(_)) => {
            let total = exact_total(&old["total"]);
            let of_hits = || {
                hits::differ(
                    &format!("{path}.hits"),
                    &old["hits"],
                    &new["hits"],
                    part,
                    size,
                    total,
                )
            };
            return of_members(path, old, new, part).or_else(of_hits);
        }
        (Kind::Completions { size }, ..) => return hits::differ(path, old, new, part, size, None),
        (_, Value::Object(_), Value::Object(_)) => return of_members(path, old, new, part),
        (_, Value::Array(theirs), Value::Array(ours)) if theirs.len() == ours.len() => {
            let mut pairs = theirs.iter().zip(ours).enumerate();
            return pairs.find_map(|(place, (old, new))| {
                differ(&format!("{path}[{place}]"), old, new, part.at(place))
            });
        }
        (Kind::Rounded(tolerance), ..) => old == new || is_close(old, new, tolerance),
        (Kind::Estimate, ..) => {
            old == new
                || old
                    .as_f64()
                    .zip(new.as_f64())
                    .is_some_and(|(old, new)| (old - new).abs() <= ESTIMATE * old.abs())
        }
        _ => old == new || is_close(old, new, 0.0),
    };
    (!is_equal).then(|| describe(path, Some(old), Some(new)))
}

/// Compares two objects. A key that only one of them has is a difference, even if its value is
/// null.
fn of_members(path: &str, old: &Value, new: &Value, part: Part<'_>) -> Option<String> {
    let theirs = old.as_object()?;
    let ours = new.as_object()?;
    theirs
        .keys()
        .chain(ours.keys().filter(|key| !theirs.contains_key(*key)))
        .find_map(|key| {
            let path = if path.is_empty() {
                key.clone()
            } else {
                format!("{path}.{key}")
            };
            let below = part.below(key, old, new);
            match (theirs.get(key), ours.get(key)) {
                (Some(old), Some(new)) => differ(&path, old, new, below),
                (old, new) => (below.kind != Kind::Ignored).then(|| describe(&path, old, new)),
            }
        })
}

/// Whether both are numbers, one of them written with a fraction, that differ by at most the share
/// `tolerance`. Whole ones must be equal.
fn is_close(old: &Value, new: &Value, tolerance: f64) -> bool {
    let is_whole = |number: f64| number.fract() == 0.0 && number.abs() < WHOLE_MAX;
    if !old.is_f64() && !new.is_f64() {
        return false;
    }
    let numbers = old.as_f64().zip(new.as_f64());
    numbers.is_some_and(|(old, new)| {
        (old - new).abs()
            <= if is_whole(old) && is_whole(new) {
                0.0
            } else {
                tolerance * old.abs()
            }
    })
}

/// Reads a list of names, or the keys of an object that gives each a score.
fn names(value: &Value) -> Option<BTreeSet<&str>> {
    match value {
        Value::Array(names) => names.iter().map(Value::as_str).collect(),
        Value::Object(scores) => Some(scores.keys().map(String::as_str).collect()),
        _ => None,
    }
}

fn describe(path: &str, old: Option<&Value>, new: Option<&Value>) -> String {
    let shown = |value: Option<&Value>| match value {
        Some(value) => format!(
            "[{}]",
            value
                .to_string()
                .chars()
                .take(SHOWN_CHARS_MAX)
                .collect::<String>()
        ),
        None => "nothing".to_owned(),
    };
    format!("{path}: {} there, {} here", shown(old), shown(new))
}
