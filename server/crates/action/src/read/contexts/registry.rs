//! The open reader contexts of this node, and their limits.

use super::cursor::Cursor;
use super::owner::ContextAuthorizer;
use crate::Services;
use crate::read::permission;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::rng;
use tandem_common::settings::catalogue::{
    MAX_KEEP_ALIVE, MAX_OPEN_PITS, MAX_OPEN_SCROLLS, PIT_MAX_KEEP_ALIVE,
};
use tandem_common::units::format_time;
use tandem_common::{Error, IndexUuid, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{Restriction, SearchSource};
use tandem_shard::{ContextCounter, IndexShard};

/// How long the context of a single search outlives a coordinating node that does not free it.
const SEARCH_KEEP_ALIVE: Duration = Duration::from_secs(60);
/// The maximum number of contexts of single searches.
const SEARCHES_MAX: usize = 10_000;
/// A context lives at least this long, to survive the pauses between the phases of one request.
const KEEP_ALIVE_MIN: Duration = Duration::from_secs(2);
/// How often expired contexts are freed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// What a context was opened for. It cannot be used for anything else.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    /// A single search.
    Search,
    /// A scroll.
    Scroll,
    /// A point in time.
    PointInTime,
}

impl Kind {
    /// Returns the permission required to open a context on an index.
    pub(in crate::read) fn action(self) -> &'static str {
        if self == Kind::PointInTime {
            "indices:data/read/point_in_time/create"
        } else {
            permission::SEARCH
        }
    }

    /// Fails if a request asks for a longer keep-alive than the cluster allows.
    pub fn check_keep_alive(self, services: &Services, keep_alive: Duration) -> Result<()> {
        let setting = if self == Kind::PointInTime {
            &PIT_MAX_KEEP_ALIVE
        } else {
            &MAX_KEEP_ALIVE
        };
        let Some(limit) = setting
            .get(&services.cluster_settings())
            .filter(|limit| keep_alive > *limit)
        else {
            return Ok(());
        };
        let asked = format_time(keep_alive);
        let limit = format_time(limit);
        let key = setting.definition().key;
        Err(Error::illegal_argument(format!(
            "Keep alive for request ({asked}) is too large. It must be less than ({limit}). \
             This limit can be set by changing the [{key}] cluster level setting."
        )))
    }

    /// Fails if no further context may be opened.
    fn check_count(self, services: &Services, open: usize) -> Result<()> {
        let (name, setting) = match self {
            Kind::Search => ("reader", None),
            Kind::Scroll => ("scroll", Some(&MAX_OPEN_SCROLLS)),
            Kind::PointInTime => ("Point In Time", Some(&MAX_OPEN_PITS)),
        };
        let limit = setting.map_or(SEARCHES_MAX, |setting| {
            setting.get(&services.cluster_settings())
        });
        if open < limit {
            return Ok(());
        }
        let hint = setting.map(|setting| {
            format!(
                " This limit can be set by changing the [{}] setting.",
                setting.definition().key
            )
        });
        let hint = hint.unwrap_or_default();
        Err(Error::Rejected {
            reason: format!(
                "Trying to create too many {name} contexts. Must be less than or equal to: [{limit}].{hint}"
            ),
        })
    }

    /// Returns the error for a missing context. A single search can restart, so its error is
    /// retryable.
    pub(super) fn missing(self, id: u64) -> Error {
        let reason = format!("No search context found for id [{id}]");
        if self == Kind::Search {
            Error::ShardNotReady { reason }
        } else {
            Error::named("search_context_missing_exception", 404, reason)
        }
    }

    fn counter(self, shard: &IndexShard) -> Option<&ContextCounter> {
        match self {
            Kind::Search => None,
            Kind::Scroll => Some(shard.scrolls()),
            Kind::PointInTime => Some(shard.points_in_time()),
        }
    }
}

/// A point in time, as it is listed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PitInfo {
    /// The id that clients use.
    pub id: Arc<str>,
    /// When it was created, in epoch milliseconds.
    pub creation_millis: i64,
    /// How long it lives after its last use.
    pub keep_alive: Duration,
}

/// A searcher, and the state that applies to every search on it.
pub(crate) struct ReaderContext {
    pub index: IndexUuid,
    pub shard: Arc<IndexShard>,
    pub searcher: ShardSearcher,
    /// Holds the alias filter and its resolved lookups.
    pub(super) alias: Option<Arc<SearchSource>>,
    /// The position of the shard among the searched shards of its index, and their number. Slices
    /// are assigned by it.
    pub(super) position: (u32, u32),
    /// Set by the first page of a scroll.
    pub(super) cursor: Mutex<Option<Cursor>>,
    /// The user who opened it; `None` without security.
    pub(super) owner: Option<String>,
    /// The user's last restriction with the restricted view of `searcher`; `None` if nothing was
    /// hidden.
    pub(super) restricted: Mutex<Option<(Arc<Restriction>, ShardSearcher)>>,
    /// The source of the query phase, if the fetch phase needs what its queries have expanded to.
    pub expanded: Option<Arc<SearchSource>>,
}

impl ReaderContext {
    pub(crate) fn new(index: IndexUuid, shard: Arc<IndexShard>, searcher: ShardSearcher) -> Self {
        Self {
            index,
            shard,
            searcher,
            alias: None,
            position: (0, 1),
            cursor: Mutex::default(),
            owner: None,
            restricted: Mutex::default(),
            expanded: None,
        }
    }
}

struct Entry {
    kind: Kind,
    context: Arc<ReaderContext>,
    opened: Instant,
    used: Instant,
    keep_alive: Duration,
    pit: Option<PitInfo>,
}

impl Drop for Entry {
    fn drop(&mut self) {
        if let Some(counter) = self.kind.counter(&self.context.shard) {
            counter.freed(clock::now().saturating_duration_since(self.opened));
        }
    }
}

/// The open reader contexts of this node.
#[derive(Default)]
pub struct ReaderContexts {
    /// One map per kind.
    open: [Mutex<BTreeMap<u64, Entry>>; 3],
}

impl ReaderContexts {
    fn of(&self, kind: Kind) -> parking_lot::MutexGuard<'_, BTreeMap<u64, Entry>> {
        self.open[kind as usize].lock()
    }

    /// Stores a context and returns its id.
    ///
    /// # Errors
    /// Too many contexts of this kind are open.
    pub(crate) fn insert(
        &self,
        services: &Services,
        kind: Kind,
        keep_alive: Option<Duration>,
        context: ReaderContext,
    ) -> Result<u64> {
        let mut open = self.of(kind);
        kind.check_count(services, open.len())?;
        if let Some(counter) = kind.counter(&context.shard) {
            counter.opened();
        }
        let id = rng::next_u64();
        let now = clock::now();
        let keep_alive = keep_alive.unwrap_or(SEARCH_KEEP_ALIVE);
        open.insert(
            id,
            Entry {
                kind,
                context: Arc::new(context),
                opened: now,
                used: now,
                keep_alive,
                pit: None,
            },
        );
        Ok(id)
    }

    /// Restarts the keep-alive of a context. As in OpenSearch, `keep_alive` can lengthen it but not
    /// shorten it.
    pub(super) fn keep_alive(&self, kind: Kind, id: u64, keep_alive: Option<Duration>) {
        if let Some(entry) = self.of(kind).get_mut(&id) {
            entry.used = clock::now();
            entry.keep_alive = entry.keep_alive.max(keep_alive.unwrap_or_default());
        }
    }

    /// Returns a context.
    pub(super) fn get(&self, kind: Kind, id: u64) -> Result<Arc<ReaderContext>> {
        self.of(kind)
            .get(&id)
            .map(|entry| Arc::clone(&entry.context))
            .ok_or_else(|| kind.missing(id))
    }

    /// Frees contexts, and returns how many there were. Frees none if `judge` refuses one.
    pub(super) fn free(
        &self,
        kind: Kind,
        ids: &[u64],
        judge: Option<&ContextAuthorizer<'_>>,
    ) -> Result<usize> {
        if let Some(judge) = judge {
            let found: Vec<_> = {
                let open = self.of(kind);
                ids.iter()
                    .filter_map(|id| open.get(id))
                    .map(|entry| (Arc::clone(&entry.context), entry.pit.is_some()))
                    .collect()
            };
            found
                .iter()
                .try_for_each(|(context, is_pit)| judge.require_free(context, *is_pit))?;
        }
        Ok(ids
            .iter()
            .filter(|id| self.take(kind, **id).is_ok())
            .count())
    }

    /// Removes a context and returns it.
    pub(crate) fn take(&self, kind: Kind, id: u64) -> Result<Arc<ReaderContext>> {
        self.of(kind)
            .remove(&id)
            .map(|entry| Arc::clone(&entry.context))
            .ok_or_else(|| kind.missing(id))
    }

    /// Frees all contexts of a kind that `judge` allows, and returns their number.
    pub(super) fn clear(&self, kind: Kind, judge: Option<&ContextAuthorizer<'_>>) -> usize {
        let mut open = self.of(kind);
        let before = open.len();
        open.retain(|_, entry| {
            judge.is_some_and(|judge| !judge.may_free(&entry.context, entry.pit.is_some()))
        });
        before - open.len()
    }

    /// Records which point in time these contexts belong to.
    pub(super) fn register(&self, ids: &[u64], pit: &PitInfo) {
        for id in ids {
            if let Some(entry) = self.of(Kind::PointInTime).get_mut(id) {
                entry.pit = Some(pit.clone());
            }
        }
    }

    /// Returns the points in time that have a context here, and that `judge` allows.
    pub(super) fn points_in_time(&self, judge: Option<&ContextAuthorizer<'_>>) -> Vec<PitInfo> {
        let open = self.of(Kind::PointInTime);
        let listed = open
            .values()
            .filter(|entry| judge.is_none_or(|judge| judge.may_list(&entry.context)));
        let each = listed.filter_map(|entry| {
            Some(PitInfo {
                keep_alive: entry.keep_alive,
                ..entry.pit.clone()?
            })
        });
        each.map(|pit| (Arc::clone(&pit.id), pit))
            .collect::<BTreeMap<_, _>>()
            .into_values()
            .collect()
    }

    /// Whether a context on this node reads an index.
    pub fn has_reader(&self, index: &IndexUuid) -> bool {
        self.open.iter().any(|open| {
            open.lock()
                .values()
                .any(|entry| entry.context.index == *index)
        })
    }

    fn sweep(&self, cluster: &ClusterService) {
        let now = clock::now();
        for open in &self.open {
            let mut open = open.lock();
            // The state is read under the lock, so it contains the index of every context.
            let state = cluster.state();
            open.retain(|_, entry| {
                let is_in_use = Arc::strong_count(&entry.context) > 1;
                if is_in_use {
                    entry.used = now;
                }
                now.saturating_duration_since(entry.used) <= entry.keep_alive.max(KEEP_ALIVE_MIN)
                    && state.index_of_reader(&entry.context.index).is_some()
            });
        }
    }
}

/// Starts the task that frees expired contexts, and those of deleted or closed indices.
pub fn start(services: &Services) {
    let contexts = Arc::clone(&services.contexts);
    let cluster = services.cluster.clone();
    services.tasks.spawn("reader-contexts", async move {
        let mut states = cluster.watch();
        while clock::timeout(SWEEP_INTERVAL, states.changed())
            .await
            .is_none_or(|changed| changed.is_ok())
        {
            contexts.sweep(&cluster);
        }
    });
}
