//! The follower's own shard, as a round sees it.
//!
//! The leader's deletes have no known sequence number and the translog has no gaps, so the follower
//! numbers its operations itself, under its own history. Each document keeps the leader's version,
//! and the leader's number as its *origin*. Replicas and further followers see an ordinary
//! translog.

use super::describe;
use super::leader::{LeaderShard, Versions};
use super::limits::LIMITS;
use super::sides::{Buckets, Hit, Missing, Range, Store, add, cannot_follow, covers};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, PrimaryTerm, Result, SeqNo, blocking, planted, retry};
use tandem_following::follow_progress::FollowProgress;
use tandem_following::{CcrServices, roles};
use tandem_index::searcher::ShardSearcher;
use tandem_shard::{IndexShard, LoggedKind, LoggedOperation};
use tandem_state::document_routing::shard_of;
use tandem_state::{REPLICATION_BLOCK, ReplicationEntry, resolve};

/// How long storing a batch may take.
const APPLY_LIMIT: Duration = Duration::from_secs(60);
/// The wait while the shard has too much to index.
const BACKLOG_PAUSE: Duration = Duration::from_millis(20);
/// The most deletes in one batch.
const DELETES_MAX: usize = 10_000;

/// A follower shard whose primary is on this node.
pub(super) struct LocalShard {
    pub(super) services: CcrServices,
    pub(super) name: String,
    pub(super) entry: Arc<ReplicationEntry>,
    pub(super) shard: Arc<IndexShard>,
    pub(super) leader: LeaderShard,
    pub(super) progress: Arc<FollowProgress>,
    /// The term under which this copy was the primary when its position was read.
    term: PrimaryTerm,
    /// The versions of the leader's metadata that the follower is known to have.
    synced: Mutex<Versions>,
}

impl LocalShard {
    pub(super) fn open(services: &CcrServices, name: &str, number: u32) -> Result<Self> {
        let state = services.cluster.state();
        let entry = state
            .replications
            .get(name)
            .cloned()
            .ok_or_else(|| super::not_here(name))?;
        let key = (entry.follower_uuid.clone(), number);
        let follower = state
            .index_by_uuid(&key.0)
            .ok_or_else(|| super::not_here(name))?;
        let (shard, ..) = services
            .indices
            .active(&key)
            .ok_or_else(|| super::not_here(name))?;
        Ok(Self {
            services: services.clone(),
            name: name.to_owned(),
            leader: LeaderShard::new(services, &entry, follower, number)?,
            entry,
            term: shard.primary_term().ok_or_else(|| super::not_here(name))?,
            shard,
            progress: services.follow_progress(&key).unwrap_or_default(),
            synced: Mutex::new(None),
        })
    }

    /// Whether this copy is still the primary that it was.
    pub(super) fn is_current(&self) -> bool {
        self.shard.primary_term() == Some(self.term)
    }

    /// Returns a searcher with all that has been stored.
    pub(super) async fn searcher(&self) -> Result<ShardSearcher> {
        let end = self.shard.max_seq_no();
        if self.shard.searcher().checkpoint < end {
            self.shard.request_sync();
            self.shard
                .refresh_at(end, clock::now() + APPLY_LIMIT)
                .await?;
        }
        Ok(self.shard.searcher())
    }

    /// Returns the origins from which a cursor resumes.
    pub(super) async fn last_origins(&self) -> Result<BTreeSet<i64>> {
        let searcher = self.searcher().await?;
        blocking::run(move || {
            let mut top = -1;
            let mut origins = BTreeSet::new();
            searcher.visit_origins(&(0..=i64::MAX), &mut |origin| top = origin.seq_no.max(top))?;
            searcher.visit_origins(&(top - LIMITS.window..=top), &mut |origin| {
                _ = origins.insert(origin.seq_no)
            })?;
            Ok(origins)
        })
        .await
    }

    /// Takes the leader's metadata, unless the follower has these `versions` of it.
    pub(super) async fn sync_metadata(&self, versions: Versions) -> Result<()> {
        let synced = *self.synced.lock();
        if versions.is_none() || versions != synced {
            let versions = describe::sync(
                &self.services,
                &self.leader.connection,
                &self.name,
                &self.entry,
            )
            .await?;
            *self.synced.lock() = versions;
        }
        Ok(())
    }

    /// Numbers `operations` and stores them on all in-sync copies.
    async fn append(&self, mut operations: Vec<LoggedOperation>) -> Result<()> {
        let state = self.services.cluster.state();
        let index = state
            .index_by_uuid(&self.entry.follower_uuid)
            .ok_or_else(|| super::not_here(&self.name))?;
        roles::require_changes(&self.services, self.entry.roles.as_ref(), &self.name)?;
        let blocks = state
            .global_blocks()
            .into_iter()
            .chain(state.write_blocks(index))
            .filter(|block| block.id != REPLICATION_BLOCK);
        resolve::refuse_blocked(&self.name, blocks.collect())?;
        self.shard.set_mapping(Arc::clone(&index.mapping));
        let began = clock::now();
        let count = operations.len();
        // Only the task of this shard appends, and there is one at a time.
        for (seq_no, operation) in (self.shard.max_seq_no().0 + 1..).zip(&mut operations) {
            (operation.seq_no, operation.mapping_version) = (SeqNo(seq_no), index.mapping.version);
        }
        let append = || async {
            match self.is_current() {
                true => {
                    self.shard
                        .append_replicated(operations.clone(), began + APPLY_LIMIT)
                        .await
                }
                false => Err(super::not_here(&self.name)),
            }
        };
        let has_backlog = |error: &Error| {
            matches!(error, Error::Rejected { .. }) && clock::now() < began + APPLY_LIMIT
        };
        retry(Backoff::constant(BACKLOG_PAUSE), append, has_backlog)
            .await
            .inspect_err(|_| self.progress.count_failed_write())?;
        self.progress
            .count_written(count, clock::now().saturating_duration_since(began));
        Ok(())
    }
}

/// An operation that is not numbered yet.
fn operation(
    op_term: PrimaryTerm,
    (id, routing): (String, Option<String>),
    version: i64,
    kind: LoggedKind,
) -> LoggedOperation {
    LoggedOperation {
        seq_no: SeqNo::NONE,
        op_term,
        mapping_version: 0,
        operation_id: 0,
        version,
        id,
        routing,
        fresh: false,
        kind,
    }
}

fn hull(ranges: &[Range]) -> Option<Range> {
    Some(*ranges.first()?.start()..=*ranges.last()?.end())
}

impl Store for LocalShard {
    async fn histogram(&self, ranges: &[Range], interval: i64) -> Result<Buckets> {
        let Some(hull) = hull(ranges) else {
            return Ok(Buckets::new());
        };
        let searcher = self.searcher().await?;
        let ranges = ranges.to_vec();
        blocking::run(move || {
            let mut buckets = Buckets::new();
            searcher.visit_origins(&hull, &mut |origin| {
                if covers(&ranges, origin.seq_no) {
                    add(&mut buckets, interval, origin.seq_no);
                }
            })?;
            Ok(buckets)
        })
        .await
    }

    async fn index(&self, hits: &[Hit]) -> Result<()> {
        // The versions were fetched after the hits, so this mapping has all their fields.
        self.sync_metadata(self.leader.versions()).await?;
        if hits.is_empty() {
            return Ok(());
        }
        self.progress.count_read(hits.len());
        let state = self.services.cluster.state();
        let number = self.shard.shard_id().shard;
        let index = state
            .index_by_uuid(&self.entry.follower_uuid)
            .ok_or_else(|| super::not_here(&self.name))?;
        if let Some(hit) = hits
            .iter()
            .find(|hit| shard_of(index, &hit.id, hit.routing.as_deref()) != number)
        {
            return Err(cannot_follow(format!(
                "the leader has document [{}] in shard [{number}], to which its routing does not lead",
                hit.id
            )));
        }
        let mut operations = Vec::with_capacity(hits.len());
        for Hit {
            seq_no,
            id,
            routing,
            version,
            source,
        } in hits.iter().cloned()
        {
            // A document that is deleted and written again may have a lower version than before.
            planted!(VersionCompared, {
                if self
                    .searcher()
                    .await?
                    .find(&id)?
                    .is_some_and(|found| found.version >= version)
                {
                    continue;
                }
            });
            let write = operation(
                self.term,
                (id, routing),
                version,
                LoggedKind::Index { source },
            );
            operations.push(LoggedOperation {
                operation_id: LoggedOperation::id_of_origin(seq_no),
                ..write
            });
        }
        self.append(operations).await
    }

    async fn delete(&self, missing: &Missing) -> Result<()> {
        let Some(hull) = hull(&missing.ranges) else {
            return Ok(());
        };
        let searcher = self.searcher().await?;
        let ranges = missing.ranges.clone();
        let term = self.term;
        let scanned = searcher.clone();
        let except = Arc::new(missing.except.clone());
        let origins = blocking::run(move || {
            let mut origins = Vec::new();
            scanned.visit_origins(&hull, &mut |origin| {
                if covers(&ranges, origin.seq_no) {
                    origins.push(origin);
                }
            })?;
            Ok(origins)
        });
        for some in origins.await?.chunks(DELETES_MAX) {
            let searcher = searcher.clone();
            let some = some.to_vec();
            let except = Arc::clone(&except);
            let deletes = blocking::run(move || {
                let mut deletes = Vec::with_capacity(some.len());
                for origin in some {
                    let id = searcher.id_at(origin)?;
                    if let Some(document) = searcher.get(&id)?
                        && !except.contains(&id)
                    {
                        deletes.push(operation(
                            term,
                            (id, document.routing),
                            document.version.saturating_add(1),
                            LoggedKind::Delete,
                        ));
                    }
                }
                Ok(deletes)
            });
            self.append(deletes.await?).await?;
        }
        Ok(())
    }
}
