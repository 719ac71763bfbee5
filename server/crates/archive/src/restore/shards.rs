//! Rebuilds the primaries of restored indices for this node's recoveries. The shards of one restore
//! share what they read.

use super::mark_of;
use crate::format::{Key, TimelineStore};
use crate::read::logs::{Logs, whole_shards};
use crate::read::refusal;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, IndexUuid, Result, log, poll_until};
use tandem_indices::recovery::restore::{ArchiveReader, ArchivedShard};
use tandem_indices::{IndicesService, ShardKey};
use tandem_shard::{IncomingFiles, IndexShard, OpenShard};
use tandem_state::archive_restores::Replay;
use tandem_state::recovery_order::RestoreWave;
use tandem_state::{ClusterState, IndexOrigin};
use tokio::sync::OnceCell;

/// How long a shard waits for its repository in all. It then fails, and another node may have more
/// luck.
const OUTAGE_TIMEOUT: Duration = Duration::from_secs(600);
const OUTAGE_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often a node reads a shard that turns out damaged. The first time, the transfer may be at
/// fault.
const DAMAGED_ATTEMPTS_MAX: u32 = 2;
/// After this time it reads such a shard again, because an operator may have repaired it.
const DAMAGED_PAUSE: Duration = Duration::from_secs(600);

/// The running restores, by their ids.
#[derive(Default)]
struct Reader(Arc<Mutex<BTreeMap<String, Arc<LocalRestore>>>>);

/// The number of a mark, and a wave. Each wave has its own logs, so that the first does not wait
/// until the older indices are traced.
type LogsKey = (u64, Option<RestoreWave>);

/// What this node knows of one restore.
#[derive(Default)]
struct LocalRestore {
    logs: Mutex<BTreeMap<LogsKey, Arc<OnceCell<Logs>>>>,
    /// Whether this node has read the repository. One that never has may lack the mount or the
    /// credentials, and must not keep shards.
    has_access: AtomicBool,
    /// The shards that were found damaged. Without it, their retries would keep all other shards
    /// waiting.
    damaged: Mutex<BTreeMap<ShardKey, DamagedShard>>,
}

struct DamagedShard {
    attempts: u32,
    last_attempt: Instant,
    error: Error,
}

/// Lets a node recover shards from an archive. It must be called before the first recovery.
pub fn serve_recoveries(indices: &IndicesService) {
    indices.set_archive_reader(Box::new(Reader::default()));
}

#[tandem_common::boxed]
impl ArchiveReader for Reader {
    async fn rebuild(&self, wanted: ArchivedShard<'_>, open: OpenShard) -> Result<Arc<IndexShard>> {
        let local = self.local_restore(&wanted, &open);
        let key = (open.shard.index_uuid.clone(), open.shard.shard);
        if let Some(damaged) = local.damaged.lock().get(&key)
            && damaged.attempts >= DAMAGED_ATTEMPTS_MAX
            && clock::now() < damaged.last_attempt + DAMAGED_PAUSE
        {
            return Err(damaged.error.clone());
        }

        let repository = match wanted.replay.ignore_after_millis {
            Some(millis) => wanted.repository.as_of(millis)?,
            None => Arc::clone(&wanted.repository),
        };
        let store = TimelineStore {
            repository,
            timeline: wanted.replay.point.timeline.clone(),
        };
        // In a folder that is not mounted, every object looks missing. So only the mark tells an
        // outage from damage.
        let is_reachable = || async { store.mark(mark_of(&wanted.replay.point)).await.is_ok() };

        let mut patience = OUTAGE_TIMEOUT;
        loop {
            let error = match local.attempt(&store, &wanted, open.clone()).await {
                Ok(shard) => return Ok(shard),
                Err(error) => error,
            };
            if is_reachable().await {
                local.note_failure(key, &error);
                return Err(error);
            }
            if patience.is_zero() || !local.has_access.load(Ordering::Relaxed) {
                return Err(error);
            }

            // A failure would use up the attempts of every shard within seconds, and so fail the
            // restore.
            log::warn!(shard = %open.shard, %error, "a restore waits for its repository");
            let began = clock::now();
            if !poll_until(OUTAGE_POLL_INTERVAL, patience, is_reachable, |is_back| {
                *is_back
            })
            .await
            {
                local.has_access.store(false, Ordering::Relaxed);
                return Err(error);
            }
            patience = patience.saturating_sub((clock::now() - began).max(OUTAGE_POLL_INTERVAL));
            let folder = open.path.clone();
            blocking::run_in(Lane::Stores, move || IncomingFiles::clear_store(&folder)).await?;
        }
    }
}

impl Reader {
    /// Returns what this node knows of a restore. It is forgotten when the restore ends.
    fn local_restore(&self, wanted: &ArchivedShard<'_>, open: &OpenShard) -> Arc<LocalRestore> {
        let mut all = self.0.lock();
        if let Some(known) = all.get(wanted.restore) {
            return Arc::clone(known);
        }
        let kept = Arc::clone(&self.0);
        let mut states = wanted.states.clone();
        let id = wanted.restore.to_owned();
        open.tasks.spawn("archive-restore", async move {
            // An error means that the node is stopping.
            let _ = states
                .wait_for(|state| !state.snapshots.restores.contains_key(&id))
                .await;
            kept.lock().remove(&id);
        });
        Arc::clone(all.entry(wanted.restore.to_owned()).or_default())
    }
}

impl LocalRestore {
    #[tandem_common::boxed]
    async fn attempt(
        &self,
        store: &TimelineStore,
        wanted: &ArchivedShard<'_>,
        open: OpenShard,
    ) -> Result<Arc<IndexShard>> {
        let state = Arc::clone(&wanted.states.borrow());
        let wave = wave_of(&state, &open.shard.index_uuid);
        let shared = Arc::clone(
            self.logs
                .lock()
                .entry((wanted.replay.point.mark, wave))
                .or_default(),
        );
        let logs = shared
            .get_or_try_init(|| read(store, state, wanted.restore, wanted.replay, wave))
            .await?;
        self.has_access.store(true, Ordering::Relaxed);
        logs.rebuild(
            &(wanted.replay.index.clone(), open.shard.shard),
            None,
            open,
            wanted.progress,
        )
        .await
    }

    fn note_failure(&self, key: ShardKey, error: &Error) {
        if matches!(error, Error::Corrupt { .. }) {
            log::warn!(%error, "a restore has read a damaged shard");
            let mut damaged = self.damaged.lock();
            let attempts = damaged.get(&key).map_or(0, |shard| shard.attempts) + 1;
            damaged.insert(
                key,
                DamagedShard {
                    attempts,
                    last_attempt: clock::now(),
                    error: error.clone(),
                },
            );
        }
    }
}

fn wave_of(state: &ClusterState, index: &IndexUuid) -> Option<RestoreWave> {
    state.routing.get(index)?.rank()?.wave
}

/// Reads the way to the mark for all indices of a wave that a restore still fills from it.
#[tandem_common::boxed]
async fn read(
    store: &TimelineStore,
    state: Arc<ClusterState>,
    restore: &str,
    own: &Replay,
    wave: Option<RestoreWave>,
) -> Result<Logs> {
    let mut indices = BTreeSet::from([own.index.clone()]);
    for index in state.indices.values() {
        if let IndexOrigin::Snapshot(source) = &index.origin
            && let Some(replay) = source
                .replay
                .as_ref()
                .filter(|replay| source.restore == restore && replay.point == own.point)
            && wave_of(&state, &index.uuid) == wave
        {
            indices.insert(replay.index.clone());
        }
    }
    let id = mark_of(&own.point);
    let (_, catalogue) = store.open(id).await?;
    let shards = whole_shards(store, id, &catalogue, &indices)?;
    let recorded = state
        .snapshots
        .archive_restores
        .latest
        .iter()
        .find(|one| one.id == restore);
    let key = recorded
        .and_then(|one| one.key.as_ref())
        .map(|text| Key::parse(&text.0))
        .transpose()?;
    let key = decryption_key(store, &state, key).await?;
    Logs::read(store, id, &catalogue, &shards, key).await
}

/// Returns the key of a timeline if that is encrypted: the `given` one, or else that of this
/// cluster's own archive.
///
/// # Errors
/// It is not the timeline's.
#[tandem_common::boxed]
pub(super) async fn decryption_key(
    store: &TimelineStore,
    state: &ClusterState,
    given: Option<Key>,
) -> Result<Option<Key>> {
    let Some(record) = store.record().await?.filter(|record| record.is_encrypted) else {
        return Ok(None);
    };
    let needed = format!(
        "timeline [{}] is encrypted: give its [key], which has the id [{}]",
        record.id, record.key_id
    );
    match given.or_else(|| Key::parse(&state.archive.config.as_ref()?.key.0).ok()) {
        Some(key) if key.id() == record.key_id => Ok(Some(key)),
        Some(key) => Err(refusal(format!(
            "{needed}; the key [{}] does not open it",
            key.id()
        ))),
        None => Err(refusal(format!(
            "{needed}; no document can be restored without it"
        ))),
    }
}
