//! The sizes at which a search changes from one method to another. They affect its speed, and never
//! its hits.

/// The thresholds of one searcher. A test gives its small segments low ones, so that it reaches
/// every method.
#[derive(Clone, Copy, Debug)]
pub struct Thresholds {
    /// If a sorted search has not ended this many blocks after it had enough top docs, the block
    /// bounds are too loose to help. The remaining blocks are visited in doc id order, which is the
    /// order of the postings.
    pub best_first_blocks: usize,
    /// Below this number of documents, a second thread for scoring costs more than it saves.
    pub parallel_documents_min: u32,
    /// With at least this many hits, a second thread loads half of them.
    pub parallel_hits_min: usize,
    /// Results of aggregations over smaller segments are not cached.
    pub cached_documents_min: u32,
    /// A slice of an aggregation has at least about this many matches.
    pub slice_matches_min: u64,
    /// The most slices or partitions of an aggregation. Without it, the processors decide.
    pub slices_max: Option<usize>,
    /// The blocks that a slice takes in a row.
    pub stripe_blocks: usize,
    /// If its fields may have this many combinations, `multi_terms` hashes each as a whole instead
    /// of looking it up field by field.
    pub hashed_combinations_min: u64,
    /// From this many keys on, buckets that are ordered by a metric are pruned before they get
    /// results, and the other metrics wait.
    pub ranked_keys_min: u64,
    /// From this many keys on, `terms` of numbers or addresses divides them into partitions.
    pub partitioned_keys_min: u64,
    /// With more look-ups of terms for a background set than this, the doc values are counted
    /// instead.
    pub background_lookups_max: usize,
    /// Looking up a number in the term dictionary costs about as much as scanning this many doc
    /// values.
    pub documents_per_lookup: usize,
}

impl Thresholds {
    /// Those of every shard.
    pub const DEFAULT: Self = Self {
        best_first_blocks: 64,
        parallel_documents_min: 200_000,
        parallel_hits_min: 500,
        cached_documents_min: 10_000,
        slice_matches_min: 100_000,
        slices_max: None,
        stripe_blocks: 32,
        hashed_combinations_min: 1 << 18,
        ranked_keys_min: 1_000,
        partitioned_keys_min: 20_000,
        background_lookups_max: 500,
        documents_per_lookup: 32,
    };
}
