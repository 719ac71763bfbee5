//! Compares two lists of hits: those of a search, of `top_hits`, of inner hits or of a completion.
//!
//! Hits that tie may come in any order. A tie at an edge of the page may go on beyond it, so any of
//! its documents may be shown. A sort key that cannot be compared, such as a score by term
//! statistics, orders nothing, and neither do the keys after it.

use super::part::{Kind, Part};
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use tandem_common::budget;

/// What makes a hit in one list the counterpart of a hit in the other.
type Identity<'a> = [&'a Value; 3];

/// `size` is the default of the request's `size`, and `total` the number of matches.
pub(super) fn differ(
    path: &str,
    old: &Value,
    new: &Value,
    part: Part<'_>,
    size: u64,
    total: Option<u64>,
) -> Option<String> {
    let (Some(theirs), Some(ours)) = (old.as_array(), new.as_array()) else {
        return super::differ(path, old, new, part.with(Kind::Exact));
    };
    if theirs.len() != ours.len() {
        return Some(format!(
            "{path}: [{}] there, [{}] here",
            theirs.len(),
            ours.len()
        ));
    }
    let request = part.request;
    let number = |key: &str| {
        request[key]
            .as_u64()
            .or_else(|| request[key].as_str()?.parse().ok())
    };
    let from = number("from").unwrap_or(0);
    let length = theirs.len() as u64;
    let has_more = length >= number("size").unwrap_or(size)
        && total.is_none_or(|total| total > from.saturating_add(length));

    let of_order = |(place, (old, new)): (usize, (&Value, &Value))| {
        in_rank(&format!("{path}[{place}]"), old, new, part)
    };
    let of_ties = || {
        let mut start = 0;
        theirs
            .chunk_by(|one, other| in_rank("", one, other, part).is_none())
            .find_map(|tie| {
                let range = start..start + tie.len();
                start = range.end;
                let is_cut =
                    (range.start == 0 && from > 0) || (range.end == theirs.len() && has_more);
                let are_others =
                    identities(tie, request) != identities(&ours[range.clone()], request);
                (!is_cut && are_others).then(|| format!("{path}[{}]: other documents", range.start))
            })
    };
    theirs
        .iter()
        .zip(ours)
        .enumerate()
        .find_map(of_order)
        .or_else(of_ties)
        .or_else(|| of_counterparts(path, theirs, ours, part))
}

/// The share of the old cluster's hits that are among ours, unless all are and they have the same
/// score.
pub(in crate::migrate) fn overlap(search: &Value, old: &Value, new: &Value) -> Option<f64> {
    let theirs = old["hits"]["hits"].as_array()?;
    let ours = new["hits"]["hits"].as_array()?;
    let is_ranked = theirs
        .windows(2)
        .any(|pair| pair[0]["_score"] != pair[1]["_score"]);
    let theirs = identities(theirs, search);
    let common = theirs.intersection(&identities(ours, search)).count();
    (is_ranked || common < theirs.len()).then(|| common as f64 / theirs.len() as f64)
}

/// Compares what gives two hits their places.
fn in_rank(path: &str, old: &Value, new: &Value, part: Part<'_>) -> Option<String> {
    let Some(values) = old["sort"].as_array() else {
        return super::differ(
            &format!("{path}._score"),
            &old["_score"],
            &new["_score"],
            part.score(),
        );
    };
    let keys = (0..values.len()).map(|place| (place, part.with(Kind::Sort).at(place)));
    keys.take_while(|(_, key)| key.kind != Kind::Ignored)
        .find_map(|(place, key)| {
            super::differ(
                &format!("{path}.sort[{place}]"),
                &values[place],
                &new["sort"][place],
                key,
            )
        })
}

/// Compares the hits that both lists have, in whole.
fn of_counterparts(path: &str, theirs: &[Value], ours: &[Value], part: Part<'_>) -> Option<String> {
    // Documents with different routings can share an id.
    let mut counterparts = HashMap::<Identity<'_>, Vec<&Value>>::new();
    for hit in ours {
        counterparts
            .entry(identity(hit, part.request))
            .or_default()
            .push(hit);
    }
    let hit = part.with(Kind::Hit);
    theirs.iter().enumerate().find_map(|(place, old)| {
        let path = old["_id"].as_str().map_or_else(
            || format!("{path}[{place}]"),
            |id| format!("{path}[_id={id}]"),
        );
        let mut first = None;
        for &new in counterparts.get(&identity(old, part.request))? {
            let difference = if document(old) == document(new) {
                super::differ(&path, old, new, hit)
            } else {
                // Another document of a tie stands for the same group.
                super::differ(
                    &format!("{path}.inner_hits"),
                    &old["inner_hits"],
                    &new["inner_hits"],
                    hit.with(Kind::InnerHitsByName),
                )
            };
            // One equal counterpart is enough.
            first.get_or_insert(difference?);
        }
        first
    })
}

fn identities<'a>(hits: &'a [Value], request: &Value) -> HashSet<Identity<'a>> {
    hits.iter().map(|hit| identity(hit, request)).collect()
}

/// A collapsed hit stands for its group, and a completion without duplicates for its text.
fn identity<'a>(hit: &'a Value, request: &Value) -> Identity<'a> {
    budget::tick();
    let group = request["collapse"]["field"]
        .as_str()
        .and_then(|field| hit["fields"].get(field));
    let text = if request["skip_duplicates"] == true {
        hit.get("text")
    } else {
        None
    };
    group
        .or(text)
        .map_or_else(|| document(hit), |group| [group; 3])
}

/// With `stored_fields: _none_`, a hit has no id.
fn document(hit: &Value) -> Identity<'_> {
    [
        &hit["_index"],
        hit.get("_id").unwrap_or(&hit["fields"]),
        &hit["_nested"],
    ]
}
