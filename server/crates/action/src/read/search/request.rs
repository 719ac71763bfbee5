//! A search request, and the validation of mutually exclusive options.

use std::time::Duration;
use tandem_common::{Error, Result};
use tandem_query::{SearchSource, TrackTotalHits};
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// The default of `batched_reduce_size`.
const BATCHED_REDUCE_SIZE: usize = 512;

/// Which term statistics score a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SearchType {
    /// Those of each shard.
    #[default]
    QueryThenFetch,
    /// Those of all searched shards.
    DfsQueryThenFetch,
}

/// A search request.
#[derive(Clone, Debug, Default)]
pub struct SearchRequest {
    /// The indices to search; `alias:index` for those of another cluster.
    pub indices: IndexNames,
    /// The body, merged with the URL parameters.
    pub source: SearchSource,
    /// Only the shards of these routing values (comma-separated).
    pub routing: Option<String>,
    /// The `preference` parameter, which selects shard copies.
    pub preference: Option<String>,
    /// Whether to return partial results when shards fail; `None` follows the cluster setting.
    pub allow_partial_results: Option<bool>,
    /// Which term statistics to use.
    pub search_type: SearchType,
    /// Begins a scroll with this keep-alive.
    pub scroll: Option<Duration>,
    /// The number of shards above which skipped ones are reported.
    pub pre_filter_shard_size: Option<usize>,
    /// The number of shard results in one of the reported reduce phases.
    pub batched_reduce_size: Option<usize>,
    /// The time after which the search is cancelled; `None` follows the cluster setting.
    pub cancel_after: Option<Duration>,
    /// The `search_pipeline` parameter.
    pub pipeline: Option<String>,
}

impl SearchRequest {
    /// Creates a request with default options.
    pub fn new(indices: IndexNames, source: SearchSource) -> Self {
        Self {
            indices,
            source,
            ..Self::default()
        }
    }

    /// Checks that the options fit together.
    ///
    /// # Errors
    /// Options that exclude each other.
    pub fn validate(&self) -> Result<()> {
        let source = &self.source;
        let scroll = self.scroll.is_some();
        let pit = source.pit.is_some();
        let is_inexact = source
            .track_total_hits
            .is_some_and(|track| track != TrackTotalHits::Exact);
        let conflicts = [
            (
                scroll && is_inexact,
                "disabling [track_total_hits] is not allowed in a scroll context",
            ),
            (
                scroll && source.from() > 0,
                "using [from] is not allowed in a scroll context",
            ),
            (
                scroll && source.size() == 0,
                "[size] cannot be [0] in a scroll context",
            ),
            (
                scroll && !source.rescore.is_empty(),
                "using [rescore] is not allowed in a scroll context",
            ),
            (
                scroll && source.request_cache == Some(true),
                "[request_cache] cannot be used in a scroll context",
            ),
            (
                scroll && source.mmr.is_some(),
                "using [mmr] is not allowed in a scroll context",
            ),
            (
                scroll && pit,
                "using [point in time] is not allowed in a scroll context",
            ),
            (
                pit && !self.indices.names.is_empty(),
                "[indices] cannot be used with point in time",
            ),
            (
                pit && self.indices.options != IndicesOptions::default(),
                "[indicesOptions] cannot be used with point in time",
            ),
            (
                pit && self.routing.is_some(),
                "[routing] cannot be used with point in time",
            ),
            (
                pit && self.preference.is_some(),
                "[preference] cannot be used with point in time",
            ),
            (
                pit && source.awaited.is_some(),
                "[wait_for_checkpoint] cannot be used with point in time",
            ),
        ];
        let reasons: Vec<String> = conflicts
            .iter()
            .filter(|(applies, _)| *applies)
            .map(|(_, reason)| (*reason).to_owned())
            .collect();
        if reasons.is_empty() {
            Ok(())
        } else {
            Err(Error::ActionRequestValidation { reasons })
        }
    }

    /// Returns the number of reduce phases for this many shard results. Each phase but the first
    /// also takes the result of the previous one.
    pub(super) fn reduce_phases(&self, results: usize) -> usize {
        let batch = self
            .batched_reduce_size
            .unwrap_or(BATCHED_REDUCE_SIZE)
            .max(2);
        1 + results.saturating_sub(batch).div_ceil(batch - 1)
    }
}
