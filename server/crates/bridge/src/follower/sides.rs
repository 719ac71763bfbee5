//! What a round needs of the leader shard and of the follower's own. The tests put a model in the
//! place of both.

use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;
use tandem_common::{Error, ErrorKind, Result};

/// Sequence numbers of the leader.
pub(super) type Range = RangeInclusive<i64>;

/// The statistics of the leader's primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Poll {
    pub(super) node: String,
    /// The `history_uuid`.
    pub(super) history: String,
    /// The global checkpoint.
    pub(super) checkpoint: i64,
    pub(super) max_seq_no: i64,
    /// The number of documents, nested ones included.
    pub(super) documents: u64,
}

/// The leader's primary, as its cluster manager names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Primary {
    pub(super) node: String,
    pub(super) term: u64,
}

/// A document of the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Hit {
    pub(super) seq_no: i64,
    pub(super) id: String,
    pub(super) routing: Option<String>,
    pub(super) version: i64,
    pub(super) source: Bytes,
}

/// The number of some documents, and the sum of their sequence numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) count: u64,
    pub(super) sum: i128,
}

/// A histogram without its empty buckets, by the first number of each.
pub(super) type Buckets = BTreeMap<i64, Tally>;

/// The result of a search.
#[derive(Debug)]
pub(super) struct Answer<T> {
    pub(super) value: T,
    /// Whether exactly one shard answered, and in full. A search that reaches none succeeds with no
    /// hits.
    pub(super) is_complete: bool,
    pub(super) took: Duration,
}

impl<T> Answer<T> {
    /// Returns the result, unless it is partial.
    pub(super) fn complete(self) -> Result<T> {
        tandem_common::planted!(EmptyAnswerTrusted, return Ok(self.value));
        if self.is_complete {
            Ok(self.value)
        } else {
            Err(Error::NoShardAvailable {
                reason: "the leader answered a search in part".into(),
            })
        }
    }
}

/// The follower's documents that the leader no longer has under their number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Missing {
    /// Their origins, in disjoint ranges.
    pub(super) ranges: Vec<Range>,
    /// The ids in those ranges that the leader does have, where documents share a number.
    pub(super) except: BTreeSet<String>,
}

/// One shard of the leader. A search goes to the copy on `node`; without one, to any.
pub(super) trait Leader {
    async fn poll(&self) -> Result<Poll>;
    async fn primary(&self) -> Result<Primary>;
    /// The barrier: refreshes the copy on `node`.
    async fn refresh(&self, node: &str) -> Result<()>;
    /// Returns the first `size` documents in `ranges`, in ascending order.
    async fn read(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        size: usize,
    ) -> Result<Answer<Vec<Hit>>>;
    async fn count(&self, node: Option<&str>, range: Range) -> Result<Answer<u64>>;
    async fn histogram(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        interval: i64,
    ) -> Result<Answer<Buckets>>;
    /// Waits before the global checkpoint is polled again.
    async fn pause(&self, attempt: u32);
}

/// The follower's shard. Each call sees the effects of those before it. A write that fails may have
/// stored the first of its documents.
pub(super) trait Store {
    /// Counts the documents whose origins are in the ascending `ranges`.
    async fn histogram(&self, ranges: &[Range], interval: i64) -> Result<Buckets>;
    async fn index(&self, hits: &[Hit]) -> Result<()>;
    async fn delete(&self, missing: &Missing) -> Result<()>;
}

/// Whether `number` is in one of the ascending `ranges`.
pub(super) fn covers(ranges: &[Range], number: i64) -> bool {
    ranges
        .get(ranges.partition_point(|range| *range.end() < number))
        .is_some_and(|range| range.contains(&number))
}

/// Counts `number` in its bucket.
pub(super) fn add(buckets: &mut Buckets, interval: i64, number: i64) {
    let tally = buckets.entry(number - number % interval).or_default();
    tally.count += 1;
    tally.sum += i128::from(number);
}

/// The error for a leader that no retry will make followable. It pauses the index.
pub(super) fn cannot_follow(reason: impl Into<String>) -> Error {
    ErrorKind::CannotFollow.because(reason)
}
