//! Opening and closing a copy: its folder, and crash recovery.

use super::directory::segments_of;
use super::files::META;
use super::folder_lock::FolderLock;
use super::generation;
use super::scrub::{self, Position, Scrub};
use crate::delta::Tombstone;
use crate::engine::{CommitPayload, Engine, Version, VersionMap};
use crate::operation::{LoggedKind, LoggedOperation};
use crate::replicate::copied_log;
use crate::request_cache::RequestCache;
use crate::seqno::{Lineage, ReplicationTracker, RetentionLease, RetentionLeases};
use crate::settings::ShardSettings;
use crate::stats::{Counters, Progress};
use crate::translog::Translog;
use crate::write::operation_ids::{OperationIds, Sequenced};
use crate::write::sequencer::Sequencer;
use crate::{IndexShard, Inner, OpenShard, Role, SELF, Work};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{CHECK_ON_STARTUP, LEADER_INDEX};
use tandem_common::sync_queue::SyncQueue;
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo, checked_file, planted};
use tandem_index::schema::ShardSchema;
use tokio::sync::watch;

/// How long `close` waits for in-flight work before it gives up on a clean shutdown.
const CLOSE_WAIT: Duration = Duration::from_secs(30);

pub(crate) fn index_folder(path: &Path) -> PathBuf {
    path.join("index")
}

pub(crate) fn log_folder(path: &Path) -> PathBuf {
    path.join("translog")
}

pub(crate) fn leases_file(path: &Path) -> PathBuf {
    path.join("retention_leases.json")
}

/// Returns the path of the file that holds the deletes of a delta resync or a branch, as
/// (checkpoint of the index, tombstones).
pub(crate) fn tombstones_file(path: &Path) -> PathBuf {
    path.join("tombstones.json")
}

/// Returns the number of segments in the durable commit of the copy at `path`, or 0 if it has no
/// index. The copy need not be open. Blocking.
///
/// # Errors
/// A file is corrupt or unreadable.
pub fn stored_segments(path: &Path) -> Result<u64> {
    let file = index_folder(&generation::store(path, generation::present(path)?)).join("meta.json");
    let Some(sealed) = fs::read_if_exists(&file)? else {
        return Ok(0);
    };
    Ok(segments_of(&checked_file::unseal(&file, &sealed)?)?.len() as u64)
}

/// Whether the folder at `path` has a store that could be opened, and not just the files of an
/// unfinished recovery. Blocking.
///
/// # Errors
/// The file that names the generation is corrupt or unreadable.
pub fn has_store(path: &Path) -> Result<bool> {
    Ok(Translog::exists(&log_folder(&generation::store(
        path,
        generation::present(path)?,
    ))))
}

/// The parts of an opened store, from which a shard is assembled.
pub(crate) struct OpenedStore {
    store: PathBuf,
    log: Translog,
    engine: Engine,
    sequencer: Sequencer,
    leases: Vec<RetentionLease>,
    lock: FolderLock,
}

/// The term of the first primary of a new store.
const FIRST_TERM: PrimaryTerm = PrimaryTerm(1);

impl OpenedStore {
    fn create(open: &OpenShard, history: HistoryId) -> Result<OpenedStore> {
        let lock = FolderLock::take(&open.path, &open.shard)?;
        if Translog::exists(&log_folder(&open.path)) {
            return Err(Error::IllegalState {
                reason: format!("{} has a store in [{}]", open.shard, open.path.display()),
            });
        }
        // A store exists only once its translog checkpoint does. Any files here are left over from
        // an interrupted creation.
        fs::remove_folder(&index_folder(&open.path))?;
        fs::remove_folder(&log_folder(&open.path))?;
        copied_log::discard(&open.path)?;
        fs::remove_file_if_exists(&leases_file(&open.path))?;
        let lineage = Lineage::new(history);
        let payload = CommitPayload::new(SeqNo::NONE, open.mapping.version, lineage.clone());
        let mut schema = ShardSchema::derive_with(Arc::clone(&open.mapping), None, &open.analysis);
        // Only the follower of a REST leader starts empty. Any other copies its leader's files.
        if open.settings.get(LEADER_INDEX.key).is_some() {
            schema = schema.with_origins();
        }
        let engine = Engine::create(
            &index_folder(&open.path),
            &open.shard,
            schema,
            &open.analysis,
            &payload,
        )?;
        // No primary has a lower term, and storing this one now saves a write on the first
        // activation.
        let log = Translog::create(&log_folder(&open.path), SeqNo(0), lineage, FIRST_TERM)?;
        fs::sync_folder(&open.path)?;
        let store = open.path.clone();
        Ok(OpenedStore {
            store,
            log,
            engine,
            sequencer: Sequencer::new(SeqNo::NONE, open.buffer.clone()),
            leases: Vec::new(),
            lock,
        })
    }

    /// Opens an index that was copied from another store. Uses the copied translog, if any, or
    /// starts an empty one after `checkpoint`.
    pub(crate) fn adopt(
        open: &OpenShard,
        checkpoint: SeqNo,
        lineage: &Lineage,
        verify: impl FnOnce() -> Result<()>,
    ) -> Result<OpenedStore> {
        let lock = FolderLock::take(&open.path, &open.shard)?;
        if Translog::exists(&log_folder(&open.path)) {
            return Err(Error::IllegalState {
                reason: format!("{} has a store in [{}]", open.shard, open.path.display()),
            });
        }
        verify()?;
        scrub::postpone(&open.path);
        fs::remove_folder(&log_folder(&open.path))?;
        fs::remove_file_if_exists(&leases_file(&open.path))?;
        if let Some(finished) = copied_log::finished(&open.path)? {
            let path = index_folder(&open.path).join(META);
            let payload = CommitPayload::of_meta(&checked_file::unseal(&path, &fs::read(&path)?)?)?;
            Self::check_copied(open, checkpoint, payload.checkpoint)?;
            finished.adopt(&open.path, &open.path, checkpoint, lineage)?;
            // The store is now complete, so open it as after a restart.
            return Self::open_locked(open, lock);
        }
        copied_log::discard(&open.path)?;
        let (engine, payload) = Engine::open(
            &index_folder(&open.path),
            &open.shard,
            &open.mapping,
            &open.analysis,
        )?;
        Self::check_copied(open, checkpoint, payload.checkpoint)?;
        let log = Translog::create(
            &log_folder(&open.path),
            checkpoint.next(),
            lineage.clone(),
            PrimaryTerm(0),
        )?;
        fs::sync_folder(&open.path)?;
        let mut sequencer = Sequencer::new(checkpoint, open.buffer.clone());
        sequencer.operation_ids = OperationIds::new(payload.operation_id_max);
        let store = open.path.clone();
        Ok(OpenedStore {
            store,
            log,
            engine,
            sequencer,
            leases: Vec::new(),
            lock,
        })
    }

    fn check_copied(open: &OpenShard, described: SeqNo, found: SeqNo) -> Result<()> {
        if found == described {
            return Ok(());
        }
        Err(Error::Corrupt {
            reason: format!(
                "{} copied an index up to [{found}], not [{described}]",
                open.shard
            ),
        })
    }

    fn open(open: &OpenShard) -> Result<OpenedStore> {
        let lock = FolderLock::take(&open.path, &open.shard)?;
        Self::open_locked(open, lock)
    }

    /// Opens the current generation. The caller has already locked the folder.
    pub(crate) fn open_locked(open: &OpenShard, lock: FolderLock) -> Result<OpenedStore> {
        let store = generation::store(&open.path, generation::present(&open.path)?);
        if !Translog::exists(&log_folder(&store)) {
            return Err(Error::Corrupt {
                reason: format!("{} has no store in [{}]", open.shard, store.display()),
            });
        }
        generation::clean(&open.path)?;
        copied_log::discard(&open.path)?;
        let (engine, payload) = Engine::open(
            &index_folder(&store),
            &open.shard,
            &open.mapping,
            &open.analysis,
        )?;
        if ["true", "checksum"].iter().any(|check| {
            CHECK_ON_STARTUP
                .text(&open.settings)
                .eq_ignore_ascii_case(check)
        }) {
            let mut scrub = Scrub::new(engine.directory(), Position::default());
            while scrub.step()? > 0 {}
        }
        let applied = payload.checkpoint;
        let mut versions = VersionMap::default();
        let mut operation_ids = OperationIds::new(payload.operation_id_max);
        let now = clock::now();
        let brought: Option<(SeqNo, Vec<Tombstone>)> =
            checked_file::read(&tombstones_file(&store))?;
        // Ignore the tombstones once the index has advanced past the delta: their documents may
        // have been indexed again.
        for tombstone in brought
            .into_iter()
            .filter(|(checkpoint, _)| *checkpoint == applied)
            .flat_map(|(_, tombstones)| tombstones)
        {
            let Tombstone {
                id,
                seq_no,
                op_term,
                version,
            } = tombstone;
            versions.remember(
                &id,
                Version {
                    seq_no,
                    op_term,
                    version,
                    deleted: true,
                },
                now,
            );
        }
        let note = |operation: LoggedOperation| {
            let mut is_held = open.ceiling.is_some() && operation.seq_no > applied;
            planted!(
                TombstoneLost,
                &open.path,
                is_held |= operation.kind == LoggedKind::Delete
            );
            if is_held {
                return;
            }
            operation_ids.put(
                operation.operation_id,
                Sequenced::read_back(&operation),
                now,
            );
            versions.put(&operation.id, Version::of(&operation));
        };
        let log = Translog::open(&log_folder(&store), applied, note)?;
        let mut sequencer = Sequencer::new(log.max_seq_no(), open.buffer.clone());
        sequencer.held_from =
            (open.ceiling.is_some() && log.max_seq_no() > applied).then(|| applied.next());
        sequencer.versions = versions;
        sequencer.operation_ids = operation_ids;
        // Drop the entries that the index covers. Deletes among them become tombstones, whose age
        // counts from now.
        sequencer.versions.prune(applied, now);
        let leases = checked_file::read(&leases_file(&store))?.unwrap_or_default();
        Ok(OpenedStore {
            store,
            log,
            engine,
            sequencer,
            leases,
            lock,
        })
    }

    pub(crate) fn assemble(self, open: OpenShard) -> Arc<IndexShard> {
        let OpenedStore {
            store,
            log,
            mut engine,
            mut sequencer,
            leases,
            lock,
        } = self;
        engine.limit_by(open.buffer.writers());
        sequencer.ceiling = open.ceiling;
        let applied = engine.applied();
        let leases = RetentionLeases::restore(leases, log.lowest(), clock::now());
        let end = log.max_seq_no();
        engine.replay_end = end;
        let global = log.global_checkpoint().max(applied);
        log.set_global_checkpoint(global);
        let mut tracker = ReplicationTracker::new(global);
        tracker.set_ceiling(open.ceiling);
        tracker.track(SELF, end);
        tracker.mark_in_sync(SELF);
        let progress = Progress {
            written: end,
            local: end,
            global,
            confirmed: global,
            copied: SeqNo::NONE,
            promoted: SeqNo::NONE,
            refreshed: applied,
            cuts: 0,
            closed: false,
            failed: None,
        };
        let searcher = engine.searcher();
        let merges = engine.merges();
        let inner = Inner {
            syncs: SyncQueue::of(&open.path),
            shard: open.shard,
            base: open.path,
            path: store,
            tasks: open.tasks,
            analysis: open.analysis,
            mapping: ArcSwap::new(open.mapping),
            settings: ArcSwap::from_pointee(ShardSettings::new(&open.settings)),
            buffer: open.buffer,
            directory: engine.directory(),
            log,
            sequencer: Mutex::new(sequencer),
            tracker: Mutex::new(tracker),
            leases: Mutex::new(leases),
            lease_turn: Arc::default(),
            engine: Arc::new(tokio::sync::Mutex::new(engine)),
            flush_turn: tokio::sync::Mutex::new(()),
            searcher: ArcSwap::from_pointee(searcher),
            segment_numbers: Mutex::default(),
            progress: watch::Sender::new(progress),
            durable: AtomicI64::new(applied.0),
            counters: Counters::default(),
            request_cache: RequestCache::default(),
            merges,
            work: Work::new(),
            folder_lock: Mutex::new(Some(lock)),
        };
        let inner = Arc::new(inner);
        let weak = Arc::downgrade(&inner);
        inner.directory.damage().listen(move |error| {
            if let Some(inner) = weak.upgrade() {
                inner.fail(error);
            }
        });
        Arc::new(IndexShard { inner })
    }
}

impl Version {
    /// Returns the version of a document after `operation`.
    pub(crate) fn of(operation: &LoggedOperation) -> Version {
        Version {
            seq_no: operation.seq_no,
            op_term: operation.op_term,
            version: operation.version,
            deleted: operation.kind == LoggedKind::Delete,
        }
    }
}

impl IndexShard {
    /// Creates an empty store with the given history.
    ///
    /// # Errors
    /// [`Error::IllegalState`] when there is a store already; [`Error::ShardNotReady`] when it is
    /// open elsewhere.
    #[tandem_common::boxed]
    pub async fn create(open: OpenShard, history: HistoryId) -> Result<Arc<IndexShard>> {
        blocking::run(move || Ok(OpenedStore::create(&open, history)?.assemble(open))).await
    }

    /// Opens a store at its last durable commit and replays the translog up to the global
    /// checkpoint. Later operations are not applied before the copy is activated.
    ///
    /// # Errors
    /// [`Error::Corrupt`] with file and offset when something is damaged; [`Error::ShardNotReady`]
    /// when it is open elsewhere.
    #[tandem_common::boxed]
    pub async fn open(open: OpenShard) -> Result<Arc<IndexShard>> {
        let shard = blocking::run_in(Lane::Stores, move || {
            Ok(OpenedStore::open(&open)?.assemble(open))
        })
        .await?;
        shard.unless_damaged(shard.inner.catch_up(shard.inner.global()).await)?;
        shard.unless_damaged(shard.inner.retry_set_aside().await)?;
        Ok(shard)
    }

    /// Syncs the translog, flushes the index and stops the background tasks. Idempotent.
    ///
    /// # Errors
    /// The error of the final flush. The shard is closed regardless.
    #[tandem_common::boxed]
    pub async fn close(&self) -> Result<()> {
        let inner = &self.inner;
        {
            let mut sequencer = inner.sequencer.lock();
            if sequencer.role == Role::Closed {
                return Ok(());
            }
            sequencer.role = Role::Closed;
        }
        inner.work.news.notify_waiters();
        let flushed = clock::timeout(CLOSE_WAIT, inner.flush_all()).await;
        inner.stop();
        // Set only after the flush, so that pending writes that it made durable still succeed.
        inner
            .progress
            .send_modify(|progress| progress.closed = true);
        let engine = inner.engine.clone().lock_owned().await;
        let owned = inner.clone();
        let stored = blocking::run(move || {
            let mut engine = engine;
            engine.close();
            // Leave the files of a failed shard untouched; the next open validates them.
            let failed = owned.progress.borrow().failed.clone();
            let stored = failed.map_or_else(|| owned.log.finish(), Err);
            owned.log.close();
            owned.folder_lock.lock().take();
            stored
        })
        .await;
        match flushed {
            Some(flushed) => flushed.and(stored),
            None => Err(Error::Timeout {
                reason: format!("{} did not close in time", inner.shard),
            }),
        }
    }
}
