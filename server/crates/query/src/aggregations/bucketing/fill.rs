//! The bounds of histograms, and the empty buckets between those that have documents.

use crate::aggregations::partial::{Bucket, Key, Partial};
use crate::aggregations::tree::{Reducing, Tree};
use serde_json::Value;
use tandem_common::json::{Params, java_double};
use tandem_common::{Error, Result};

/// `extended_bounds` or `hard_bounds`, as they were given.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Bounds {
    pub(super) min: Option<Value>,
    pub(super) max: Option<Value>,
}

impl Bounds {
    /// # Errors
    /// There is a key other than `min` and `max`.
    pub(super) fn read(params: &Params<'_>, key: &'static str) -> Result<Option<Self>> {
        let Some(node) = params.object(key)? else {
            return Ok(None);
        };
        let mut bounds = Bounds::default();
        let inner = params.inner("bounds", node)?;
        let mut read = || -> Result<()> {
            bounds = Bounds {
                min: inner.scalar_or_null("min")?,
                max: inner.scalar_or_null("max")?,
            };
            inner.check_known()
        };
        read().map_err(|cause| params.failed(key, node, cause))?;
        Ok(Some(bounds))
    }

    /// Turns the ends that are numbers in quotes into numbers.
    pub(super) fn unquoted(self) -> Self {
        let number = |end: Value| {
            end.as_str()
                .and_then(|text| text.parse::<serde_json::Number>().ok())
                .map_or(end, Value::Number)
        };
        Bounds {
            min: self.min.map(number),
            max: self.max.map(number),
        }
    }
}

/// The error for extended bounds that exceed the hard bounds.
pub(super) fn outside(hard: &Bounds, extended: &Bounds) -> Error {
    let shown = |bounds: &Bounds| {
        let end = |end: &Option<Value>| match end {
            Some(Value::Number(number)) => java_double(number.as_f64().unwrap_or_default()),
            Some(Value::String(text)) => text.clone(),
            other => other
                .as_ref()
                .map_or_else(|| "null".to_owned(), Value::to_string),
        };
        format!("{}--{}", end(&bounds.min), end(&bounds.max))
    };
    let reason = "Extended bounds have to be inside hard bounds, hard bounds";
    Error::illegal_argument(format!(
        "{reason}: [{}], extended bounds: [{}]",
        shown(hard),
        shown(extended)
    ))
}

/// Adds the missing empty buckets between `first` and `last`, and between the existing buckets.
///
/// # Errors
/// More buckets than are allowed.
pub(super) fn fill(
    list: Vec<Bucket>,
    (first, last): (Option<Key>, Option<Key>),
    next: impl Fn(&Key) -> Key,
    subs: &Tree,
    reducing: &Reducing,
) -> Result<Vec<Bucket>> {
    // Derive the sub-aggregation results of an empty bucket from an existing bucket, so that their
    // types match.
    let nothing: Vec<Partial> = match list.first() {
        Some(bucket) => bucket.subs.iter().map(Partial::emptied).collect(),
        None => subs.nothing(),
    };
    let empty = |key: Key| Bucket {
        key,
        doc_count: 0,
        known_error: 0,
        subs: nothing.clone(),
    };
    let mut filled: Vec<Bucket> = Vec::with_capacity(list.len());
    let mut expected = first;
    for bucket in list {
        while let Some(key) = expected.take_if(|key| *key < bucket.key) {
            expected = Some(next(&key));
            reducing.check_buckets(filled.len() + 1)?;
            filled.push(empty(key));
        }
        expected = Some(next(&bucket.key));
        filled.push(bucket);
    }
    while let Some(key) = expected
        .take()
        .filter(|key| last.as_ref().is_some_and(|last| key <= last))
    {
        expected = Some(next(&key));
        reducing.check_buckets(filled.len() + 1)?;
        filled.push(empty(key));
    }
    Ok(filled)
}
