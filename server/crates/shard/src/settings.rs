//! The index settings that apply to a shard.

use crate::store::codec::Codec;
use std::time::Duration;
use tandem_common::settings::catalogue::{
    FLUSH_THRESHOLD, GC_DELETES, GENERATION_THRESHOLD, INDEX_KNN, KNN_APPROXIMATE_THRESHOLD,
    KNN_DERIVED_SOURCE, MAX_MERGED_SEGMENT, REFRESH_INTERVAL, RETENTION_LEASE_PERIOD,
    RETENTION_MAX_BYTES, SEARCH_IDLE_AFTER, TRANSLOG_DURABILITY, TRANSLOG_SYNC_INTERVAL,
};
use tandem_common::{Setting, Settings};
use tandem_mapping::DocumentLimits;

/// When a shard refreshes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RefreshInterval {
    /// As soon as a refresh is cheap.
    Adaptive,
    /// Only on request.
    Never,
    /// This long after the previous refresh.
    Every(Duration),
}

/// The settings, parsed.
#[derive(Clone, Debug)]
pub(crate) struct ShardSettings {
    pub(crate) asynchronous: bool,
    pub(crate) sync_interval: Duration,
    pub(crate) flush_threshold_bytes: u64,
    pub(crate) generation_threshold_bytes: u64,
    pub(crate) refresh_interval: RefreshInterval,
    pub(crate) search_idle_after: Duration,
    pub(crate) gc_deletes: Duration,
    pub(crate) document_limits: DocumentLimits,
    pub(crate) lease_period: Option<Duration>,
    pub(crate) retention_bytes_max: u64,
    /// The minimum number of vectors for which a segment gets an HNSW graph.
    pub(crate) graph_threshold: usize,
    /// Whether the vectors of a new document are rounded to 32-bit floats in its source.
    pub(crate) rounds_vectors: bool,
    pub(crate) codec: Codec,
    pub(crate) merged_segment_bytes_max: u64,
}

impl ShardSettings {
    /// Treats unparsable values as unset; values are validated when they are set.
    pub(crate) fn new(settings: &Settings) -> Self {
        let bytes = |setting: Setting<i64>| {
            u64::try_from(setting.get(settings))
                .unwrap_or(u64::MAX)
                .max(1)
        };
        let refresh_interval = match REFRESH_INTERVAL.explicit(settings) {
            None => RefreshInterval::Adaptive,
            Some(interval) => interval.map_or(RefreshInterval::Never, RefreshInterval::Every),
        };
        Self {
            asynchronous: TRANSLOG_DURABILITY
                .text(settings)
                .eq_ignore_ascii_case("async"),
            sync_interval: TRANSLOG_SYNC_INTERVAL
                .get(settings)
                .or_else(|| TRANSLOG_SYNC_INTERVAL.default_value())
                .unwrap_or_default(),
            flush_threshold_bytes: bytes(FLUSH_THRESHOLD),
            generation_threshold_bytes: bytes(GENERATION_THRESHOLD),
            refresh_interval,
            search_idle_after: SEARCH_IDLE_AFTER.get(settings).unwrap_or_default(),
            gc_deletes: GC_DELETES.get(settings).unwrap_or_default(),
            document_limits: DocumentLimits::from_settings(settings),
            graph_threshold: if INDEX_KNN.get(settings) {
                usize::try_from(KNN_APPROXIMATE_THRESHOLD.get(settings)).unwrap_or(usize::MAX)
            } else {
                usize::MAX
            },
            rounds_vectors: KNN_DERIVED_SOURCE.get(settings),
            codec: Codec::of(settings),
            merged_segment_bytes_max: bytes(MAX_MERGED_SEGMENT),
            lease_period: RETENTION_LEASE_PERIOD.get(settings),
            retention_bytes_max: u64::try_from(RETENTION_MAX_BYTES.get(settings))
                .unwrap_or(u64::MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pairs: &[(&str, &str)]) -> ShardSettings {
        let mut settings = Settings::new();
        for (key, value) in pairs {
            settings.set(*key, *value);
        }
        ShardSettings::new(&settings)
    }

    #[test]
    fn unset_settings_have_their_documented_defaults() {
        let settings = read(&[]);
        assert!(!settings.asynchronous);
        assert_eq!(settings.flush_threshold_bytes, 512 << 20);
        assert_eq!(settings.refresh_interval, RefreshInterval::Adaptive);
        assert_eq!(settings.lease_period, Some(Duration::from_secs(12 * 3600)));
        assert_eq!(settings.retention_bytes_max, u64::MAX);
    }

    #[test]
    fn a_refresh_interval_of_minus_one_means_never() {
        assert_eq!(
            read(&[("index.refresh_interval", "-1")]).refresh_interval,
            RefreshInterval::Never
        );
        assert_eq!(
            read(&[("index.refresh_interval", "1s")]).refresh_interval,
            RefreshInterval::Every(Duration::from_secs(1))
        );
    }
}
