//! The order of buckets: `order` of `terms`, histograms and others.

use super::partial::{Bucket, Partial};
use super::tree::Tree;
use crate::query::{parsing_at, wrong_kind};
use std::cmp::Ordering;
use tandem_common::json::{Node, Params, text_of};
use tandem_common::{Error, Result};

/// The values of a bucket's sub-aggregations that it is ordered by.
pub(super) type Numbers = smallvec::SmallVec<[f64; 1]>;

/// What buckets are ordered by.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum By {
    Count,
    Key,
    /// A value of a sub-aggregation.
    Path(String),
}

/// The criteria in order, each with whether it is descending.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Order(Vec<(By, bool)>);

impl Order {
    /// By descending doc count, then by key.
    pub(super) fn count_desc() -> Self {
        Order(vec![(By::Count, true), (By::Key, false)])
    }

    pub(super) fn key_asc() -> Self {
        Order(vec![(By::Key, false)])
    }

    /// Reads `order`: an object or a list of them.
    ///
    /// # Errors
    /// A direction is invalid.
    pub(super) fn read(params: &Params<'_>) -> Result<Option<Self>> {
        let Some(node) = params.get("order")? else {
            return Ok(None);
        };
        if !node.is_object() && !node.is_array() {
            return Err(wrong_kind(params.kind, "order", node));
        }
        let mut order = Vec::new();
        if node.is_array() && node.items().next().is_none() {
            return Err(params.failed(
                "order",
                node,
                Error::illegal_argument("Index 0 out of bounds for length 0"),
            ));
        }
        for part in params.list("order")?.unwrap_or_default() {
            order.push(read_one(part).map_err(|cause| params.failed("order", part, cause))?);
        }
        // Ties are broken by key.
        if !order.iter().any(|(by, _)| *by == By::Key) {
            order.push((By::Key, false));
        }
        Ok(Some(Order(order)))
    }

    pub(super) fn is_key(&self) -> bool {
        matches!(self.0.first(), Some((By::Key, _)))
    }

    /// Whether the keys are in ascending order, as partial results are.
    pub(super) fn is_key_asc(&self) -> bool {
        matches!(self.0.first(), Some((By::Key, false)))
    }

    fn is_count_desc(&self) -> bool {
        matches!(self.0.first(), Some((By::Count, true)))
    }

    /// Whether the order depends on the values of sub-aggregations.
    pub(super) fn has_paths(&self) -> bool {
        self.0.iter().any(|(by, _)| matches!(by, By::Path(_)))
    }

    /// Returns the paths of the sub-aggregations that the order depends on.
    pub(super) fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|(by, _)| {
            if let By::Path(path) = by {
                Some(path.as_str())
            } else {
                None
            }
        })
    }

    /// Checks that each path leads to a numeric value of an existing sub-aggregation.
    ///
    /// # Errors
    /// A path is invalid.
    pub(super) fn check(&self, subs: &Tree) -> Result<()> {
        self.paths().try_for_each(|path| subs.check_path(path))
    }

    /// The upper bound on the doc count of a key that a shard left out; `None` if it is unknown.
    pub(super) fn error_of(&self, list: &[Bucket], is_whole: bool) -> Option<u64> {
        match () {
            () if is_whole || self.is_key() => Some(0),
            () if self.is_count_desc() => list.iter().map(|bucket| bucket.doc_count).min(),
            () => None,
        }
    }

    /// The numbers that a bucket is ordered by, in the order of the paths.
    pub(super) fn numbers(&self, partials: &[Partial], subs: &Tree) -> Numbers {
        self.paths()
            .map(|path| subs.number(partials, path).unwrap_or(f64::NAN))
            .collect()
    }

    /// Compares two buckets by their doc counts and the numbers of the paths; their keys are
    /// compared by `keys`.
    #[inline]
    pub(super) fn compare(
        &self,
        (a, a_numbers): (u64, &[f64]),
        (b, b_numbers): (u64, &[f64]),
        keys: impl Fn() -> Ordering,
    ) -> Ordering {
        let mut numbers = a_numbers.iter().zip(b_numbers);
        for (by, descending) in &self.0 {
            let ordering = match by {
                By::Count => a.cmp(&b),
                By::Key => keys(),
                By::Path(_) => match numbers.next() {
                    // NaN sorts last in both directions.
                    Some((a, b)) if a.is_nan() || b.is_nan() => match a.is_nan().cmp(&b.is_nan()) {
                        Ordering::Equal => Ordering::Equal,
                        decided => return decided,
                    },
                    Some((a, b)) => a.total_cmp(b),
                    None => Ordering::Equal,
                },
            };
            if ordering.is_ne() {
                return if *descending {
                    ordering.reverse()
                } else {
                    ordering
                };
            }
        }
        Ordering::Equal
    }

    /// Sorts the buckets and keeps the first `keep`. Returns the doc count of the others.
    pub(super) fn apply(&self, buckets: &mut Vec<Bucket>, keep: usize, subs: &Tree) -> u64 {
        if !(self.is_key_asc() && buckets.is_sorted_by(|a, b| a.key <= b.key)) {
            let mut ranked: Vec<(Numbers, Bucket)> = std::mem::take(buckets)
                .into_iter()
                .map(|bucket| (self.numbers(&bucket.subs, subs), bucket))
                .collect();
            ranked.sort_by(|(a_numbers, a), (b_numbers, b)| {
                self.compare((a.doc_count, a_numbers), (b.doc_count, b_numbers), || {
                    a.key.cmp(&b.key)
                })
            });
            buckets.extend(ranked.into_iter().map(|(_, bucket)| bucket));
        }
        let others = buckets
            .iter()
            .skip(keep)
            .map(|bucket| bucket.doc_count)
            .sum();
        buckets.truncate(keep);
        others
    }
}

fn read_one(node: &Node<'_>) -> Result<(By, bool)> {
    let mut found = None;
    for field in node.fields() {
        let (key, value) = field?;
        let direction = text_of(value)?;
        let descending = match direction.to_lowercase().as_str() {
            "asc" => false,
            "desc" => true,
            _ => {
                return Err(parsing_at(
                    value.location,
                    format!("Unknown order direction [{direction}]"),
                ));
            }
        };
        let by = match key {
            "_count" => By::Count,
            "_key" | "_term" | "_time" => By::Key,
            path => By::Path(path.to_owned()),
        };
        found = Some((by, descending));
    }
    found.ok_or_else(|| parsing_at(node.close, "Must specify at least one field for [order]"))
}

/// Sorts buckets by their keys, as partial results have them.
pub(super) fn by_key(buckets: &mut [Bucket]) {
    buckets.sort_by(|a, b| a.key.cmp(&b.key));
}

/// The error for an invalid order path.
pub(super) fn invalid_path(path: &str, reason: &str) -> Error {
    let cause = Error::illegal_argument(reason);
    Error::AggregationExecution {
        reason: format!("Invalid aggregation order path [{path}]. {reason}"),
        cause: Some(Box::new(cause)),
    }
}
