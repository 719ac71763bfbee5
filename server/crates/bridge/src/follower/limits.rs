//! How much a follower asks of its leader at once.

/// The limits of one follower shard. The model test has low ones, so that a few hundred operations
/// reach them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// No hit is applied that lies further above the sealed numbers. So the documents of a shard
    /// tell its position, which is stored nowhere.
    pub(super) window: i64,
    /// The most ranges in one query. A leader allows 1,024 clauses by default.
    pub(super) ranges_max: usize,
    /// The hits of the first page.
    pub(super) page_first: usize,
    /// By how much a page may exceed the one before.
    pub(super) page_growth: usize,
    /// The hits of the largest page.
    pub(super) page_max: usize,
    /// The buckets of the largest histogram.
    pub(super) buckets_max: usize,
}

pub(super) const LIMITS: Limits = Limits {
    window: 50_000,
    ranges_max: 500,
    page_first: 4,
    page_growth: 4,
    page_max: 4_000,
    buckets_max: 2_048,
};
