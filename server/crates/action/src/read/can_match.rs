//! Decides which shards count in `_shards.skipped`: those where the mapping or the range of a date field rules out every match.
//!
//! OpenSearch uses a separate round of requests for this. A query without matches is cheap here, so it runs anyway and is classified
//! afterwards.

use tandem_query::{Aggregations, SearchSource};

/// The default of `pre_filter_shard_size`, unless the search is sorted by a field.
const PRE_FILTER_SHARDS: usize = 128;

/// Whether a search of this many shards reports skipped ones.
pub(super) fn applies(source: &SearchSource, shards: usize, pre_filter_shard_size: Option<usize>) -> bool {
    let is_sorted = source.sort.first().is_some_and(|sort| !sort.field.starts_with('_'));
    shards > pre_filter_shard_size.unwrap_or(if is_sorted { 1 } else { PRE_FILTER_SHARDS })
        && source.suggest.is_empty()
        && source.resolved.statistics.is_none()
        && !source.aggregations.as_ref().is_some_and(Aggregations::sees_all_documents)
}
