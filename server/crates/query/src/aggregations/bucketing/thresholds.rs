//! `size`, `shard_size` and the minimum doc counts of `terms` and `multi_terms`, and the buckets
//! that a shard keeps under them.

use crate::aggregations::buckets::Counted;
use crate::aggregations::order::{Numbers, Order, by_key};
use crate::aggregations::partial::{Buckets, Key, Partial};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::Tree;
use std::cmp::Ordering;
use tandem_common::json::Params;
use tandem_common::{Error, Result, budget};

/// Limits on the number of buckets and on their doc counts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Thresholds {
    pub(super) size: usize,
    /// How many buckets a shard returns. The default is usually enough to include the global top
    /// `size`.
    pub(super) shard_size: usize,
    pub(super) min_doc_count: u64,
    pub(super) shard_min_doc_count: u64,
}

/// The buckets of a shard that are candidates for its result.
struct Selected {
    found: Vec<Counted>,
    /// The doc count of the other buckets.
    others: u64,
    /// Whether there were fewer than `shard_size`.
    is_whole: bool,
}

impl Thresholds {
    /// Parses `size`, `shard_size`, `min_doc_count` and `shard_min_doc_count`.
    ///
    /// # Errors
    /// A size that is not positive, or a negative count.
    pub(super) fn read(
        name: &str,
        params: &Params<'_>,
        (size, min_doc_count): (i32, i64),
        by_key: bool,
    ) -> Result<Self> {
        let positive = |key: &'static str| -> Result<Option<i32>> {
            let Some(number) = params.int(key)? else {
                return Ok(None);
            };
            if number > 0 {
                return Ok(Some(number));
            }
            let cause = Error::illegal_argument(format!(
                "[{}] must be greater than 0. Found [{number}] in [{name}]",
                camel(key)
            ));
            Err(params.refused(key, cause))
        };
        let not_negative = |key: &'static str| -> Result<Option<i64>> {
            let Some(number) = params.long(key)? else {
                return Ok(None);
            };
            if number >= 0 {
                return Ok(Some(number));
            }
            let reason = format!(
                "[{}] must be greater than or equal to 0. Found [{number}] in [{name}]",
                camel(key)
            );
            let cause = Error::illegal_argument(reason);
            Err(params.refused(key, cause))
        };
        let size = positive("size")?.unwrap_or(size) as usize;
        let shard_size = positive("shard_size")?.map(|size| size as usize);
        let min_doc_count = not_negative("min_doc_count")?.unwrap_or(min_doc_count) as u64;
        let shard_min_doc_count = not_negative("shard_min_doc_count")?.unwrap_or(0) as u64;
        let usual = if by_key { size } else { size + size / 2 + 10 };
        Ok(Thresholds {
            size,
            shard_size: shard_size.unwrap_or(usual).max(size),
            min_doc_count,
            shard_min_doc_count: shard_min_doc_count.min(min_doc_count),
        })
    }

    /// Whether a shard leaves out most buckets if there are this many values.
    pub(super) fn prunes_most_of(&self, values: Option<u64>) -> bool {
        values.is_some_and(|values| values / 2 > self.shard_size as u64)
    }

    /// Selects the buckets that a shard returns, as far as counts and keys decide it.
    fn select(
        &self,
        mut found: Vec<Counted>,
        order: &Order,
        compare_keys: impl Fn(u64, u64) -> Ordering,
    ) -> Selected {
        found.retain(|(_, _, count)| *count >= self.shard_min_doc_count);
        let is_whole = found.len() < self.shard_size;
        let mut others = 0;
        if found.len() > self.shard_size && !order.has_paths() {
            found.select_nth_unstable_by(self.shard_size, |a, b| {
                order.compare((a.2, &[]), (b.2, &[]), || compare_keys(a.0, b.0))
            });
            others = found
                .drain(self.shard_size..)
                .map(|(_, _, count)| count)
                .sum();
        }
        Selected {
            found,
            others,
            is_whole,
        }
    }

    /// Builds the result of a shard. Of buckets that are ordered by a sub-aggregation, only the
    /// best get a key.
    ///
    /// # Errors
    /// The memory limit is exceeded, or a sub-aggregation fails.
    pub(super) fn build(
        &self,
        found: Vec<Counted>,
        (order, tree, subs): (&Order, &Tree, &mut Subs<'_>),
        key_of: impl Fn(u64) -> Key,
        compare_keys: impl Fn(u64, u64) -> Ordering,
    ) -> Result<Buckets> {
        let Selected {
            found,
            mut others,
            is_whole,
        } = self.select(found, order, &compare_keys);
        type Ranked = (u64, u64, Numbers, Vec<Partial>);
        let compare = |a: &Ranked, b: &Ranked| {
            order.compare((a.1, &a.2), (b.1, &b.2), || compare_keys(a.0, b.0))
        };
        let mut best = Vec::<Ranked>::new();
        let mut has_worst = false;
        let last = found.len().saturating_sub(1);
        for (at, (code, ordinal, count)) in found.into_iter().enumerate() {
            let partials = subs.take(ordinal)?;
            let ranked = (code, count, order.numbers(&partials, tree), partials);
            budget::spend(4);
            if has_worst && compare(&ranked, &best[self.shard_size - 1]).is_gt() {
                others += count;
            } else {
                best.push(ranked);
            }
            if best.len() > self.shard_size && (at == last || best.len() / 2 > self.shard_size) {
                best.select_nth_unstable_by(self.shard_size - 1, compare);
                others += best
                    .drain(self.shard_size..)
                    .map(|(_, count, ..)| count)
                    .sum::<u64>();
                has_worst = true;
            }
        }
        let list = best
            .into_iter()
            .map(|(code, count, _, partials)| subs.bucket_of(key_of(code), count, partials));
        let mut buckets = Buckets {
            list: list.collect::<Result<_>>()?,
            others,
            ..Buckets::default()
        };
        self.truncate(&mut buckets, is_whole, order, tree);
        Ok(buckets)
    }

    /// Keeps the top `shard_size` buckets, in the order of their keys, and sets the error bounds.
    pub(super) fn truncate(
        &self,
        buckets: &mut Buckets,
        is_whole: bool,
        order: &Order,
        subs: &Tree,
    ) {
        if buckets.list.len() > self.shard_size {
            buckets.others += order.apply(&mut buckets.list, self.shard_size, subs);
        }
        buckets.error = order.error_of(&buckets.list, is_whole);
        buckets
            .list
            .iter_mut()
            .for_each(|bucket| bucket.known_error = buckets.error.unwrap_or(0));
        by_key(&mut buckets.list);
    }
}

/// Converts a parameter name to the camel case of OpenSearch's error messages: `min_doc_count`
/// becomes `minDocCount`.
fn camel(key: &str) -> String {
    let mut parts = key.split('_');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |name, part| {
        name + &part[..1].to_uppercase() + &part[1..]
    })
}
