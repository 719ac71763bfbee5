//! Finds the first difference between parts of two responses to a search.

use serde_json::Value;
use tandem_common::budget;

/// The relative difference up to which two computed fractions are equal. Sums depend on the order of their terms.
const TOLERANCE: f64 = 1e-6;
/// Below this, a sum of whole numbers is not rounded.
const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;
/// What differs between any two copies. None is an object, as an aggregation of the same name is.
const IGNORED: [&str; 6] = ["_score", "max_score", "_type", "_seq_no", "_primary_term", "doc_count_error_upper_bound"];
/// The parts of a response, and the types of aggregations, whose values are taken from documents.
const STORED: [&str; 7] = ["_source", "highlight", "key", "after_key", "meta", "min", "max"];
/// The most characters of a value that a difference shows.
const SHOWN_CHARS_MAX: usize = 80;

/// What a value is, and so how it is compared.
#[derive(Clone, Copy)]
pub(super) enum Part<'a> {
    /// It is taken from documents.
    Exact,
    /// Its fractions may be rounded.
    Computed,
    /// It answers this search or aggregation. Its fractions may be rounded, and it may have [`IGNORED`] keys.
    Answer(&'a Value),
}

impl Part<'_> {
    fn below(self, key: &str) -> Self {
        let Self::Answer(request) = self else { return self };
        match ["aggs", "aggregations"].into_iter().find_map(|name| request[name].get(key)) {
            Some(inner) if STORED.iter().any(|kind| *kind != "meta" && inner.get(*kind).is_some()) => Self::Exact,
            Some(inner) => Self::Answer(inner),
            None if STORED.contains(&key) => Self::Exact,
            None if key == "fields" => Self::Computed,
            None => self,
        }
    }
}

fn is_rounded(old: f64, new: f64) -> bool {
    let is_whole = |number: f64| number.fract() == 0.0 && number.abs() < WHOLE_MAX;
    !(is_whole(old) && is_whole(new)) && (old - new).abs() <= TOLERANCE * old.abs()
}

/// Returns the first difference between two values. It recurses as deep as parsed JSON can be.
pub(super) fn differ(path: &str, old: &Value, new: &Value, part: Part<'_>) -> Option<String> {
    budget::tick();
    let fractions = old.as_f64().zip(new.as_f64()).filter(|_| old.is_f64() || new.is_f64());
    match (old, new) {
        (Value::Object(theirs), Value::Object(ours)) => {
            let is_ignored =
                |key: &str| matches!(part, Part::Answer(_)) && IGNORED.contains(&key) && !old[key].is_object() && !new[key].is_object();
            let only_ours = ours.keys().filter(|key| !theirs.contains_key(*key));
            let mut keys = theirs.keys().chain(only_ours).filter(|key| !is_ignored(key.as_str()));
            keys.find_map(|key| differ(&format!("{path}.{key}"), &old[key], &new[key], part.below(key)))
        }
        (Value::Array(theirs), Value::Array(ours)) if theirs.len() == ours.len() => {
            theirs.iter().zip(ours).enumerate().find_map(|(place, (old, new))| differ(&format!("{path}[{place}]"), old, new, part))
        }
        _ if old == new => None,
        _ if fractions.is_some_and(|(a, b)| (a - b).abs() <= 0.0 || (!matches!(part, Part::Exact) && is_rounded(a, b))) => None,
        _ => {
            let shown = |value: &Value| value.to_string().chars().take(SHOWN_CHARS_MAX).collect::<String>();
            Some(format!("{path}: [{}] there, [{}] here", shown(old), shown(new)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_computed_fractions_and_the_metadata_of_a_copy_may_differ() {
        for (name, kind, pointer, old, new, is_same) in [
            ("a", "sum", "value", 0.300_000_01, 0.3, true),
            ("a", "sum", "value", 100_000_090.0, 100_000_000.0, false),
            ("a", "max", "value", 100_000_090.5, 100_000_000.5, false),
            ("a", "stats", "min", 0.300_000_01, 0.3, false),
            ("max", "avg", "value", 0.300_000_01, 0.3, true),
            ("max_score", "avg", "value", 99.0, 2.0, false),
            ("a", "top_hits", "hits/max_score", 99.0, 2.0, true),
            ("a", "top_hits", "hits/_source/_score", 99.0, 2.0, false),
            ("a", "composite", "after_key/_type", 99.0, 2.0, false),
        ] {
            let answer = |number: f64| pointer.rsplit('/').chain([name]).fold(json!(number), |inner, key| json!({key: inner}));
            let found = differ("", &answer(old), &answer(new), Part::Answer(&json!({"aggs": {name: {kind: {}}}})));
            assert_eq!(found.is_none(), is_same, "{name}, {kind}, {pointer}: {found:?}");
        }
    }
}
