//! Settings of reindex from remote, and the limits of `_cat` responses.

use super::int;
use crate::settings::SettingKind::{List, Text, Time};
use std::time::Duration;

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[OF_NODE, OF_CLUSTER];

settings! {
    OF_NODE in Node;
    /// The servers that _reindex may read from, as host:port with wildcards.
    REINDEX_ALLOWLIST: Vec<String> = "reindex.remote.allowlist", "", List;
    /// The old name of reindex.remote.allowlist.
    REINDEX_WHITELIST: Vec<String> = "reindex.remote.whitelist", "", List;
    /// PEM files with the CAs that _reindex trusts. Default: those of the operating system.
    REINDEX_AUTHORITIES: Vec<String> = "reindex.ssl.certificate_authorities", "", List;
    /// A PEM file with the client certificate that _reindex presents.
    REINDEX_CERTIFICATE: String = "reindex.ssl.certificate", "", Text;
    /// A PEM file with the unencrypted key of reindex.ssl.certificate.
    REINDEX_KEY: String = "reindex.ssl.key", "", Text;
    /// The certificate and the name of a remote server are always verified.
    REINDEX_VERIFICATION: String = "reindex.ssl.verification_mode", "full", Text, Refused;
}

settings! {
    OF_CLUSTER in ClusterDynamic;
    /// The first wait after a remote server refuses a request of _reindex. Later waits double.
    REINDEX_RETRY_BACKOFF: Option<Duration> = "reindex.remote.retry.initial_backoff", "500ms", Time;
    /// How often _reindex repeats a request that a remote server refuses.
    REINDEX_RETRY_COUNT: u32 = "reindex.remote.retry.max_count", "15", int(0);
    /// _cat/indices answers 429 for more indices than this; -1 for no limit.
    CAT_INDICES_LIMIT: i64 = "cat.indices.response.limit.number_of_indices", "-1", int(-1);
    /// _cat/segments answers 429 for more indices than this; -1 for no limit.
    CAT_SEGMENTS_LIMIT: i64 = "cat.segments.response.limit.number_of_indices", "-1", int(-1);
    /// _cat/shards answers 429 for more shards than this; -1 for no limit.
    CAT_SHARDS_LIMIT: i64 = "cat.shards.response.limit.number_of_shards", "-1", int(-1);
}
