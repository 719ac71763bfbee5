//! `cluster:admin/opensearch/insights/top_queries`: the slowest searches of each window of time.
//!
//! A search that is not among them costs two atomic reads. Query texts are sensitive, so they stay
//! in memory.

use super::nodes::{self, NodeDescription};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use crate::read::search::{SearchRequest, SearchResponse, SearchType};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;
use tandem_common::env::{clock, rng, simulation};
use tandem_common::settings::catalogue::{
    TOP_QUERIES_ENABLED, TOP_QUERIES_SIZE, TOP_QUERIES_WINDOW,
};
use tandem_common::{Context, Result, Subject, budget};
use tandem_query::SearchSource;

const SOURCE_BYTES_MAX: usize = 8 << 10;
/// The limit on each other text of a query.
const TEXT_CHARS_MAX: usize = 512;
/// The limit on the queries of all windows that have ended.
const PAST_BYTES_MAX: usize = 4 << 20;
const RETENTION_MILLIS: i64 = 24 * 3_600_000;
/// How many queries a node returns: two windows of the largest size.
const RETURNED_MAX: usize = 200;

/// One recorded search.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TopQuery {
    /// A random id.
    pub id: String,
    /// When it ended, in epoch milliseconds.
    pub timestamp: i64,
    /// How long its phases took together.
    pub took: Duration,
    /// How long the query, fetch and expand phases took.
    pub phases: [Duration; 3],
    /// The index expression, with commas.
    pub indices: String,
    /// The body as JSON, which may be cut off.
    pub source: String,
    /// Whether it used the term statistics of all shards.
    pub is_dfs: bool,
    /// The number of shards.
    pub total_shards: u32,
    /// Who searched.
    pub user: Option<String>,
    /// The header `X-Opaque-Id`.
    pub opaque_id: Option<String>,
}

impl TopQuery {
    fn bytes(&self) -> usize {
        let texts = [&self.id, &self.indices, &self.source]
            .into_iter()
            .chain(&self.user)
            .chain(&self.opaque_id);
        size_of::<Self>() + texts.map(String::capacity).sum::<usize>()
    }
}

/// Which queries to return.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TopQueriesFilter {
    /// The earliest time, in epoch milliseconds. Without any time, the current and the previous
    /// window are returned.
    pub from: Option<i64>,
    /// The latest time.
    pub to: Option<i64>,
    /// Only the query with this id.
    pub id: Option<String>,
}

/// The slowest searches that this node has coordinated.
#[derive(Debug, Default)]
pub struct TopQueries {
    /// A search must take longer than this to be recorded, until `threshold_end_millis`.
    threshold_nanos: AtomicU64,
    threshold_end_millis: AtomicI64,
    windows: Mutex<Windows>,
}

#[derive(Debug, Default)]
struct Windows {
    /// How many queries a window keeps; 0 if recording is off.
    size: usize,
    length_millis: i64,
    end_millis: i64,
    /// The slowest first.
    current: Vec<Arc<TopQuery>>,
    /// The oldest window first.
    past: VecDeque<Arc<TopQuery>>,
}

impl Windows {
    /// Begins a new window if the current one has ended.
    fn advance(&mut self, now_millis: i64) {
        if now_millis < self.end_millis {
            return;
        }
        self.end_millis = now_millis - now_millis % self.length_millis.max(1) + self.length_millis;
        self.past.extend(self.current.drain(..));
        self.past
            .retain(|query| query.timestamp > now_millis - RETENTION_MILLIS);
        let mut bytes: usize = self.past.iter().map(|query| query.bytes()).sum();
        while bytes > PAST_BYTES_MAX {
            bytes -= self.past.pop_front().map_or(bytes, |query| query.bytes());
        }
    }
}

/// Joins as many whole names as fit into [`TEXT_CHARS_MAX`].
fn first_names(names: &[String]) -> String {
    let mut joined = String::new();
    for name in names {
        if joined.chars().count() + name.chars().count() > TEXT_CHARS_MAX {
            break;
        }
        joined.push_str(name);
        joined.push(',');
    }
    joined.pop();
    joined
}

impl TopQueries {
    /// Records a search if it is among the slowest of its window.
    pub(crate) fn record(
        &self,
        context: &Context,
        request: &SearchRequest,
        source: &SearchSource,
        response: &SearchResponse,
    ) {
        let phases = [
            response.phase_took.query,
            response.phase_took.fetch,
            response.phase_took.expand,
        ];
        let took: Duration = phases.iter().sum();
        let timestamp = clock::wall_millis();
        if simulation::is_active() || !self.admits(took, timestamp) {
            return;
        }
        let shortened = |text: &str| text.chars().take(TEXT_CHARS_MAX).collect::<String>();
        self.insert(TopQuery {
            id: format!("{:016x}", rng::next_u64()),
            timestamp,
            took,
            phases,
            indices: first_names(&request.indices.names),
            // The search has succeeded, and must not exceed its budget because it is recorded.
            source: budget::unstoppable(|| excerpt(&source.to_json())),
            is_dfs: request.search_type == SearchType::DfsQueryThenFetch,
            total_shards: response.shards.total,
            user: if let Subject::User(user) = &context.subject {
                Some(shortened(&user.name))
            } else {
                None
            },
            opaque_id: context.opaque_id.as_deref().map(shortened),
        });
    }

    fn admits(&self, took: Duration, now_millis: i64) -> bool {
        took > Duration::from_nanos(self.threshold_nanos.load(Ordering::Relaxed))
            || now_millis >= self.threshold_end_millis.load(Ordering::Relaxed)
    }

    fn insert(&self, query: TopQuery) {
        let mut windows = self.windows.lock();
        windows.advance(query.timestamp);
        let position = windows
            .current
            .partition_point(|other| other.took >= query.took);
        windows.current.insert(position, Arc::new(query));
        self.apply_size(&mut windows);
    }

    fn configure(&self, size: usize, length_millis: i64) {
        let mut windows = self.windows.lock();
        if length_millis != windows.length_millis {
            windows.length_millis = length_millis;
            windows.end_millis = 0;
        }
        if size == 0 {
            windows.past.clear();
        }
        windows.size = size;
        self.apply_size(&mut windows);
    }

    /// Drops what the current window has no room for, and publishes its threshold.
    fn apply_size(&self, windows: &mut Windows) {
        windows.current.truncate(windows.size);
        let (nanos, end_millis) = match windows.size.checked_sub(1) {
            Some(last) => (
                windows
                    .current
                    .get(last)
                    .map_or(0, |query| query.took.as_nanos() as u64),
                windows.end_millis,
            ),
            None => (u64::MAX, i64::MAX),
        };
        self.threshold_nanos.store(nanos, Ordering::Relaxed);
        self.threshold_end_millis
            .store(end_millis, Ordering::Relaxed);
    }

    /// Returns the slowest queries that match, the slowest first.
    pub(crate) fn find(&self, filter: &TopQueriesFilter, now_millis: i64) -> Vec<Arc<TopQuery>> {
        let mut windows = self.windows.lock();
        windows.advance(now_millis);
        let default_from = if filter.to.is_some() {
            0
        } else {
            windows.end_millis - 2 * windows.length_millis
        };
        let mut found: Vec<Arc<TopQuery>> = windows
            .past
            .iter()
            .chain(&windows.current)
            .cloned()
            .collect();
        drop(windows);
        let times = filter.from.unwrap_or(default_from)..=filter.to.unwrap_or(i64::MAX);
        found.retain(|query| {
            times.contains(&query.timestamp) && filter.id.as_ref().is_none_or(|id| *id == query.id)
        });
        found.sort_by_key(|query| Reverse(query.took));
        found.truncate(RETURNED_MAX);
        found
    }
}

/// Returns as much of the JSON text as is kept.
fn excerpt(source: &serde_json::Value) -> String {
    let mut buffer = vec![0_u8; SOURCE_BYTES_MAX];
    let mut room = buffer.as_mut_slice();
    // Writing fails when the buffer is full.
    let _ = serde_json::to_writer(&mut room, source);
    let length = SOURCE_BYTES_MAX - room.len();
    buffer[..length]
        .utf8_chunks()
        .next()
        .map_or("", |chunk| chunk.valid())
        .to_owned()
}

/// Starts following the settings, so that no search has to read them.
pub fn start(services: &Services) {
    if simulation::is_active() {
        return;
    }
    let services = services.clone();
    let mut states = services.cluster.watch();
    apply_settings(&services);
    services.tasks.clone().spawn("top-queries", async move {
        while states.changed().await.is_ok() {
            apply_settings(&services);
        }
    });
}

fn apply_settings(services: &Services) {
    let settings = services.cluster_settings();
    let size = if TOP_QUERIES_ENABLED.get(&settings) {
        TOP_QUERIES_SIZE.get(&settings)
    } else {
        0
    };
    services.top_queries.configure(
        size,
        TOP_QUERIES_WINDOW
            .get(&settings)
            .unwrap_or_default()
            .as_millis() as i64,
    );
}

/// A node with its queries, or the error from fetching them.
pub type NodeQueries = (NodeDescription, Result<Vec<Arc<TopQuery>>>);

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The node's slowest searches.
    GetTopQueries(filter: TopQueriesFilter) -> Vec<Arc<TopQuery>>, "TopQueries" => "TopQueries" {
        Ok(services.top_queries.find(&filter, clock::wall_millis()))
    }
}

/// Returns the queries of the nodes that match `node_filter`.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    node_filter: &str,
    filter: &TopQueriesFilter,
) -> Vec<NodeQueries> {
    let nodes = nodes::pick(&services.cluster, node_filter);
    let mut asked = Vec::new();
    for node in &nodes {
        asked.push(ask(
            services,
            context,
            &node.id,
            GetTopQueries(filter.clone()),
            STATS_TIMEOUT,
        ));
    }
    let answers = tandem_common::join_all(asked).await;
    nodes.iter().cloned().zip(answers).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(timestamp: i64, seconds: u64) -> TopQuery {
        TopQuery {
            timestamp,
            took: Duration::from_secs(seconds),
            ..TopQuery::default()
        }
    }

    fn seconds(top: &TopQueries, from: Option<i64>, now_millis: i64) -> Vec<u64> {
        top.find(
            &TopQueriesFilter {
                from,
                to: None,
                id: None,
            },
            now_millis,
        )
        .iter()
        .map(|query| query.took.as_secs())
        .collect()
    }

    #[test]
    fn a_long_list_of_indices_ends_with_a_whole_name() {
        let names = ["a".repeat(255), "b".repeat(255), "logs".to_owned()];
        assert_eq!(first_names(&names), names[..2].join(","));
    }

    #[test]
    fn each_window_keeps_its_slowest_queries_for_a_day() {
        let top = TopQueries::default();
        top.configure(2, 100);
        for took in [5, 9, 7] {
            top.insert(query(10, took));
        }
        let admitted = [(7, 99), (8, 99), (1, 100)]
            .map(|(took, now)| top.admits(Duration::from_secs(took), now));
        assert_eq!(admitted, [false, true, true]);
        top.insert(query(100, 1));
        assert_eq!(seconds(&top, None, 199), [9, 7, 1]);
        assert_eq!(seconds(&top, None, 200), [1]);
        assert_eq!(seconds(&top, Some(0), 200), [9, 7, 1]);
        assert_eq!(seconds(&top, Some(0), RETENTION_MILLIS + 50), [1]);
        top.configure(0, 100);
        assert!(seconds(&top, Some(0), 200).is_empty());
        assert!(!top.admits(Duration::from_secs(99), 2 * RETENTION_MILLIS));
    }

    #[test]
    fn the_bytes_of_one_query_and_of_all_are_bounded() {
        let source = excerpt(&"é".repeat(SOURCE_BYTES_MAX).into());
        assert_eq!(source.len(), SOURCE_BYTES_MAX - 1);
        let top = TopQueries::default();
        top.configure(1, 1);
        for timestamp in 0..600 {
            top.insert(TopQuery {
                source: source.clone(),
                ..query(timestamp, 1)
            });
        }
        assert!(top.windows.lock().past.len() <= PAST_BYTES_MAX / SOURCE_BYTES_MAX);
    }
}
