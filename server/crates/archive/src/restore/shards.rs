//! Rebuilds the primaries of restored indices for this node's recoveries. The shards of one restore share what they read.

use super::mark_of;
use crate::format::{Key, Shelf};
use crate::read::logs::{Logs, whole_shards};
use crate::read::refusal;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::Result;
use tandem_indices::IndicesService;
use tandem_indices::recovery::restore::{ArchiveReader, ArchivedShard};
use tandem_shard::{IndexShard, OpenShard};
use tandem_state::archive_restores::Replay;
use tandem_state::{ClusterState, IndexOrigin};
use tokio::sync::OnceCell;

/// What the running restores have read, by their id and the number of a mark.
type Shared = Arc<Mutex<BTreeMap<(String, u64), Arc<OnceCell<Logs>>>>>;

#[derive(Default)]
struct Reader(Shared);

/// Lets a node recover shards from an archive. It must be called before the first recovery.
pub fn serve_recoveries(indices: &IndicesService) {
    indices.set_archive_reader(Box::new(Reader::default()));
}

#[tandem_common::boxed]
impl ArchiveReader for Reader {
    async fn rebuild(&self, wanted: ArchivedShard<'_>, open: OpenShard) -> Result<Arc<IndexShard>> {
        let (shared, state) = (self.shared(&wanted, &open), Arc::clone(&wanted.states.borrow()));
        let ArchivedShard { repository, restore, replay, progress, .. } = wanted;
        let repository = match replay.ignore_after_millis {
            Some(millis) => repository.as_of(millis)?,
            None => repository,
        };
        let shelf = Shelf { repository, timeline: replay.point.timeline.clone() };
        let logs = shared.get_or_try_init(|| read(&shelf, state, restore, replay)).await?;
        logs.rebuild(&(replay.index.clone(), open.shard.shard), None, open, progress).await
    }
}

impl Reader {
    /// Returns the place for what a restore reads. It is given up when the restore ends.
    fn shared(&self, wanted: &ArchivedShard<'_>, open: &OpenShard) -> Arc<OnceCell<Logs>> {
        let key = (wanted.restore.to_owned(), wanted.replay.point.mark);
        let mut all = self.0.lock();
        if let Some(known) = all.get(&key) {
            return Arc::clone(known);
        }
        let (kept, mut states, ended) = (Arc::clone(&self.0), wanted.states.clone(), key.clone());
        open.tasks.spawn("archive-restore", async move {
            // An error means that the node is stopping.
            let _ = states.wait_for(|state| !state.snapshots.restores.contains_key(&ended.0)).await.map(drop);
            kept.lock().remove(&ended);
        });
        Arc::clone(all.entry(key).or_default())
    }
}

/// Reads the way to the mark for all indices that a restore still fills from it.
#[tandem_common::boxed]
async fn read(shelf: &Shelf, state: Arc<ClusterState>, restore: &str, own: &Replay) -> Result<Logs> {
    let mut indices = BTreeSet::from([own.index.clone()]);
    for index in state.indices.values() {
        if let IndexOrigin::Snapshot(source) = &index.origin
            && let Some(replay) = source.replay.as_ref().filter(|replay| source.restore == restore && replay.point == own.point)
        {
            indices.insert(replay.index.clone());
        }
    }
    let id = mark_of(&own.point);
    let (_, catalogue) = shelf.open(id).await?;
    let shards = whole_shards(shelf, id, &catalogue, &indices)?;
    let recorded = state.snapshots.archive_restores.latest.iter().find(|one| one.id == restore);
    let key = recorded.and_then(|one| one.key.as_ref()).map(|text| Key::parse(&text.0)).transpose()?;
    let key = decryption_key(shelf, &state, key).await?;
    Logs::read(shelf, id, &catalogue, &shards, key).await
}

/// Returns the key of a timeline if that is encrypted: the `given` one, or else that of this cluster's own archive.
///
/// # Errors
/// It is not the timeline's.
#[tandem_common::boxed]
pub(super) async fn decryption_key(shelf: &Shelf, state: &ClusterState, given: Option<Key>) -> Result<Option<Key>> {
    let Some(record) = shelf.record().await?.filter(|record| record.is_encrypted) else { return Ok(None) };
    let needed = format!("timeline [{}] is encrypted: give its [key], which has the id [{}]", record.id, record.key_id);
    match given.or_else(|| Key::parse(&state.archive.config.as_ref()?.key.0).ok()) {
        Some(key) if key.id() == record.key_id => Ok(Some(key)),
        Some(key) => Err(refusal(format!("{needed}; the key [{}] does not open it", key.id()))),
        None => Err(refusal(format!("{needed}; no document can be restored without it"))),
    }
}
