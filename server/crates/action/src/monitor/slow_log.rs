//! The slow logs for search phases on a shard, for whole search requests, and for indexing.
//!
//! A disabled log costs one settings lookup. User input is truncated and escaped, so each entry is
//! one line.

use crate::Services;
use crate::read::search::{SearchRequest, SearchResponse};
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::{Setting, SettingSource, catalogue as known};
use tandem_common::units::format_time;
use tandem_common::{Context, Settings, ShardId, Subject};
use tandem_query::SearchSource;
use tandem_shard::{WriteKind, WriteOperation};
use tandem_state::IndexMetadata;
use tracing::Level;

/// The maximum number of characters of one value in an entry.
const TEXT_CHARS_MAX: usize = 100_000;

/// The levels of the thresholds, the most severe first.
const LEVELS: [Level; 4] = [Level::WARN, Level::INFO, Level::DEBUG, Level::TRACE];

/// The settings of one slow log.
struct SlowLog {
    thresholds: [Setting<Option<Duration>>; 4],
    most_verbose: Setting<String>,
}

const QUERY: SlowLog = SlowLog {
    thresholds: [
        known::SLOW_QUERY_WARN,
        known::SLOW_QUERY_INFO,
        known::SLOW_QUERY_DEBUG,
        known::SLOW_QUERY_TRACE,
    ],
    most_verbose: known::SLOW_SEARCH_LEVEL,
};
const FETCH: SlowLog = SlowLog {
    thresholds: [
        known::SLOW_FETCH_WARN,
        known::SLOW_FETCH_INFO,
        known::SLOW_FETCH_DEBUG,
        known::SLOW_FETCH_TRACE,
    ],
    most_verbose: known::SLOW_SEARCH_LEVEL,
};
const INDEXING: SlowLog = SlowLog {
    thresholds: [
        known::SLOW_INDEXING_WARN,
        known::SLOW_INDEXING_INFO,
        known::SLOW_INDEXING_DEBUG,
        known::SLOW_INDEXING_TRACE,
    ],
    most_verbose: known::SLOW_INDEXING_LEVEL,
};
const REQUEST: SlowLog = SlowLog {
    thresholds: [
        known::SLOW_REQUEST_WARN,
        known::SLOW_REQUEST_INFO,
        known::SLOW_REQUEST_DEBUG,
        known::SLOW_REQUEST_TRACE,
    ],
    most_verbose: known::SLOW_REQUEST_LEVEL,
};

/// The thresholds that are in force, the most severe first.
struct Thresholds(Vec<(Level, Duration)>);

impl SlowLog {
    /// Returns the thresholds; `None` if the log is off.
    fn thresholds(&self, settings: &impl SettingSource) -> Option<Thresholds> {
        let most_verbose: Level = self
            .most_verbose
            .text(settings)
            .parse()
            .unwrap_or(Level::TRACE);
        let each = LEVELS
            .into_iter()
            .zip(&self.thresholds)
            .filter(|(level, _)| *level <= most_verbose);
        let set: Vec<_> = each
            .filter_map(|(level, setting)| Some((level, setting.explicit(settings)??)))
            .collect();
        (!set.is_empty()).then_some(Thresholds(set))
    }
}

impl Thresholds {
    fn level(&self, took: Duration) -> Option<Level> {
        self.0
            .iter()
            .find(|(_, threshold)| took >= *threshold)
            .map(|(level, _)| *level)
    }
}

/// Logs at a level that is known only at run time.
macro_rules! entry {
    ($target:literal, $level:expr, $($fields:tt)*) => {
        match $level {
            Level::WARN => tracing::warn!(target: $target, $($fields)*),
            Level::INFO => tracing::info!(target: $target, $($fields)*),
            Level::DEBUG => tracing::debug!(target: $target, $($fields)*),
            _ => tracing::trace!(target: $target, $($fields)*),
        }
    };
}

/// Logs the query phase on a shard if it was slow.
pub fn query(
    shard: &ShardId,
    settings: &Settings,
    source: &SearchSource,
    took: Duration,
    total_hits: Option<u64>,
) {
    let Some(level) = level_of_phase(&QUERY, settings, took) else {
        return;
    };
    let index = shard.index.as_str();
    let shard = shard.shard;
    let (took, took_millis) = times(took);
    let (stats, source) = described(source);
    entry!("slowlog::search::query", level, index, shard, %took, took_millis, total_hits, %stats, %source, "slow query phase");
}

/// Logs the fetch phase on a shard if it was slow.
pub fn fetch(shard: &ShardId, settings: &Settings, source: &SearchSource, took: Duration) {
    let Some(level) = level_of_phase(&FETCH, settings, took) else {
        return;
    };
    let index = shard.index.as_str();
    let shard = shard.shard;
    let (took, took_millis) = times(took);
    let (stats, source) = described(source);
    entry!("slowlog::search::fetch", level, index, shard, %took, took_millis, %stats, %source, "slow fetch phase");
}

fn level_of_phase(log: &SlowLog, settings: &Settings, took: Duration) -> Option<Level> {
    if settings.has_below("index.search.slowlog") {
        log.thresholds(settings)?.level(took)
    } else {
        None
    }
}

/// A search request that is logged if it turns out to be slow.
pub struct SlowSearch {
    thresholds: Thresholds,
    indices: String,
    source: Box<SearchSource>,
}

impl SlowSearch {
    /// Starts timing a request. Returns `None` if the log is off.
    pub fn begin(services: &Services, request: &SearchRequest) -> Option<Self> {
        let state = services.cluster.state();
        let sources: [&Settings; 4] = [
            &state.transient,
            &state.persistent,
            &state.configured,
            &services.settings,
        ];
        if !sources
            .iter()
            .any(|settings| settings.has_below("cluster.search.request.slowlog"))
        {
            return None;
        }
        let thresholds = REQUEST.thresholds(&services.cluster_settings())?;
        Some(Self {
            thresholds,
            indices: request.indices.names.join(","),
            source: Box::new(request.source.clone()),
        })
    }

    /// Logs the request if it was slow.
    pub fn end(self, context: &Context, response: &SearchResponse) {
        let Some(level) = self.thresholds.level(response.took) else {
            return;
        };
        let indices = one_line(&self.indices);
        let (took, took_millis) = times(response.took);
        let (stats, source) = described(&self.source);
        let query_millis = times(response.phase_took.query).1;
        let fetch_millis = times(response.phase_took.fetch).1;
        let total_hits = response.total.map(|total| total.value);
        let shards = response.shards.total;
        let failed_shards = response.shards.failed;
        let user = if let Subject::User(user) = &context.subject {
            Some(one_line(&user.name))
        } else {
            None
        };
        let opaque_id = context.opaque_id.as_deref().map(one_line);
        let user = user.as_deref();
        let opaque_id = opaque_id.as_deref();
        entry!(
            "slowlog::request", level, took_millis, %took, %indices, query_millis, fetch_millis, total_hits, shards, failed_shards, user,
            opaque_id, %stats, %source, "slow search request"
        );
    }
}

/// Documents that are written together, and logged if they turn out to be slow.
pub struct SlowWrites {
    thresholds: Thresholds,
    index: Arc<IndexMetadata>,
    shard: u32,
    /// (id, routing, source).
    documents: Vec<(String, Option<String>, Bytes)>,
    began: Instant,
}

impl SlowWrites {
    /// Starts timing a batch of documents. Returns `None` if the log is off.
    pub fn begin(
        index: &Arc<IndexMetadata>,
        shard: u32,
        operations: &[WriteOperation],
    ) -> Option<Self> {
        if !index.settings.has_below("index.indexing.slowlog") {
            return None;
        }
        let thresholds = INDEXING.thresholds(&index.settings)?;
        let documents = operations
            .iter()
            .filter_map(|operation| match &operation.kind {
                WriteKind::Index { source }
                | WriteKind::Create { source }
                | WriteKind::IndexNew { source } => Some((
                    operation.id.clone(),
                    operation.routing.clone(),
                    source.clone(),
                )),
                WriteKind::Delete => None,
            });
        Some(Self {
            thresholds,
            index: Arc::clone(index),
            shard,
            documents: documents.collect(),
            began: clock::now(),
        })
    }

    /// Logs the slow documents. They were written together, so the time is divided among them in
    /// proportion to their size.
    pub fn end(self) {
        let together = clock::now().saturating_duration_since(self.began);
        let bytes = self
            .documents
            .iter()
            .map(|(_, _, source)| source.len())
            .sum::<usize>()
            .max(1);
        let index = self.index.name.as_str();
        let shard = self.shard;
        for (id, routing, source) in &self.documents {
            let took = together.mul_f64(source.len() as f64 / bytes as f64);
            let Some(level) = self.thresholds.level(took) else {
                continue;
            };
            let id = one_line(id);
            let routing = routing.as_deref().map(one_line);
            let source = excerpt(source, &self.index.settings);
            let (took, took_millis) = times(took);
            let routing = routing.as_deref();
            entry!("slowlog::index", level, index, shard, %took, took_millis, %id, routing, %source, "slow document");
        }
    }
}

/// Returns as much of a document as the settings allow.
fn excerpt(source: &[u8], settings: &Settings) -> String {
    let length = match known::SLOW_INDEXING_SOURCE.text(settings) {
        "true" => TEXT_CHARS_MAX,
        number => number.parse().unwrap_or(0),
    };
    let keeps_spaces = known::SLOW_INDEXING_REFORMAT.text(settings) == "false";
    let mut in_string = false;
    let mut escaped = false;
    let is_shown = |char: &char| {
        in_string ^= *char == '"' && !escaped;
        escaped = *char == '\\' && !escaped;
        keeps_spaces || in_string || !char.is_ascii_whitespace()
    };
    one_line(
        &String::from_utf8_lossy(source)
            .chars()
            .filter(is_shown)
            .take(length)
            .collect::<String>(),
    )
}

fn times(took: Duration) -> (String, u64) {
    (
        format_time(took),
        u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
    )
}

/// Returns the statistics groups and the body of a search.
fn described(source: &SearchSource) -> (String, String) {
    (
        one_line(&source.stats_groups.join(",")),
        one_line(&source.to_json().to_string()),
    )
}

fn one_line(text: &str) -> String {
    let mut line = String::new();
    for char in text.chars().take(TEXT_CHARS_MAX) {
        if char.is_control() || matches!(char, '\u{2028}' | '\u{2029}') {
            line.extend(char.escape_default())
        } else {
            line.push(char)
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn settings(values: Value) -> Settings {
        Settings::from_json(&values).unwrap()
    }

    #[test]
    fn the_most_severe_threshold_that_is_reached_gives_the_level() {
        let thresholds =
            json!({"query": {"warn": "1s", "info": "-1", "debug": "10ms", "trace": "0ms"}});
        let set =
            settings(json!({"index.search.slowlog": {"threshold": thresholds, "level": "debug"}}));
        let level = |millis| level_of_phase(&QUERY, &set, Duration::from_millis(millis));
        assert_eq!(
            [level(5), level(500), level(1000)],
            [None, Some(Level::DEBUG), Some(Level::WARN)]
        );
        assert_eq!(level_of_phase(&FETCH, &set, Duration::MAX), None);
    }

    #[test]
    fn a_document_is_logged_in_one_line_and_truncated_as_configured() {
        let shown = |values| {
            excerpt(
                b"{\n \"a\": \"b \\\" c\"\n}",
                &settings(json!({"index.indexing.slowlog": values})),
            )
        };
        assert_eq!(shown(json!({"source": true})), r#"{"a":"b \" c"}"#);
        assert_eq!(shown(json!({"source": 4, "reformat": false})), r#"{\n ""#);
        assert_eq!(shown(json!({"source": false})), "");
    }
}
