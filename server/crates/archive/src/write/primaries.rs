//! The work of a node for the archive: it holds its primaries for a consistent point, and writes
//! their packs and bases.

use super::requests::{BaseOrder, PackOrder, Packed, Place, Seen, SeenFork, Wanted};
use crate::format::pack::PackWriter;
use crate::format::{Key, ShardPosition, StoredBase, TimelineStore};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{
    Error, HistoryId, PrimaryTerm, Result, SeqNo, blocking, feature_level, log, planted,
};
use tandem_following::CcrServices;
use tandem_index::searcher::ShardSearcher;
use tandem_indices::ShardKey;
use tandem_repository::Progress;
use tandem_shard::{CheckpointHold, HOLD_MAX, HistoryState, IndexShard, LoggedOperation};
use tandem_state::{ClusterState, IndexState};

/// About how many bytes of operations are read at once.
const READ_BYTES: usize = 2 << 20;
/// How long a new primary may take to learn what was acknowledged, before its base is given up.
const READY_LIMIT: Duration = Duration::from_secs(30);
/// How long a shard with `async` durability may take to sync. After that it counts as not active.
const SYNC_LIMIT: Duration = Duration::from_secs(1);
/// How many forks a primary reports. It has more than one since the newest mark only if failovers
/// follow each other at once.
const FORKS_MAX: usize = 4;
/// How late the planted bug writes a pack.
const PLANTED_DELAY: Duration = Duration::from_secs(10);

/// The id of the consistent point that is being taken, and its holds. Holds that are never released
/// expire by themselves.
#[derive(Default)]
struct Holds(Mutex<(u64, Vec<(ShardKey, CheckpointHold)>)>);

#[tandem_common::boxed]
pub(super) async fn look(
    services: &CcrServices,
    shards: &[(ShardKey, ShardPosition)],
    hold: Option<u64>,
) -> Vec<Option<Seen>> {
    let keys = shards.iter().map(|(key, _)| key.clone()).collect();
    if let Err(error) = services.indices.commit_early_writes(keys, SYNC_LIMIT).await {
        log::debug!(%error, "a shard has acknowledged writes that the archive cannot read yet");
    }
    let state = services.cluster.state();
    let mut holds = Vec::new();
    let see = |(key, archived): &(ShardKey, ShardPosition)| {
        let (shard, primary_term) = services.indices.active_primary(key).ok()?;
        let held = hold.map(|_| shard.hold_checkpoint()).transpose().ok()?;
        let history = shard.history();
        let checkpoint = held
            .as_ref()
            .map_or(history.global_checkpoint, |held| held.checkpoint);
        if shard
            .acknowledged_unsynced()
            .is_some_and(|acknowledged| acknowledged > checkpoint)
        {
            return None;
        }
        holds.extend(held.map(|held| (key.clone(), held)));
        Some(Seen {
            checkpoint: position_of(&history, checkpoint),
            primary_term,
            continues: archived.seq_no <= history.max_seq_no
                && position_of(&history, archived.seq_no) == *archived
                && history.lowest_retained <= archived.seq_no.next(),
            has_whole_log: history.lowest_retained <= SeqNo(0) && history.lineage.forks.is_empty(),
            is_settled: is_closed(&state, key) && checkpoint == history.max_seq_no,
            forks: latest_forks(&history),
            deleted_documents: deleted_documents(&state, &shard.searcher(), checkpoint),
            history: history.history,
        })
    };
    let seen = shards.iter().map(see).collect();
    if let Some(id) = hold {
        *services.memory::<Holds>().0.lock() = (id, holds);
    }
    seen
}

/// Counts the deleted documents in the segments of a searcher, if it shows the shard as of
/// `checkpoint`.
fn deleted_documents(
    state: &ClusterState,
    searcher: &ShardSearcher,
    checkpoint: SeqNo,
) -> Option<u64> {
    if state.feature_level < feature_level::BASES_AFTER_MERGES || searcher.checkpoint != checkpoint
    {
        return None;
    }
    Some(
        searcher
            .searcher
            .segment_readers()
            .iter()
            .map(|segment| u64::from(segment.num_deleted_docs()))
            .sum(),
    )
}

fn position_of(history: &HistoryState, seq_no: SeqNo) -> ShardPosition {
    ShardPosition {
        seq_no,
        op_term: history.lineage.op_term_at(seq_no).unwrap_or(PrimaryTerm(0)),
    }
}

fn latest_forks(history: &HistoryState) -> Vec<SeenFork> {
    let forks = &history.lineage.forks;
    let latest = forks.iter().skip(forks.len().saturating_sub(FORKS_MAX));
    latest
        .map(|fork| SeenFork {
            parent: fork.parent.clone(),
            last_shared: position_of(history, fork.fork),
            is_retained: history.lowest_retained <= fork.fork.next(),
        })
        .collect()
}

fn is_closed(state: &ClusterState, key: &ShardKey) -> bool {
    state
        .index_by_uuid(&key.0)
        .is_some_and(|index| index.state == IndexState::Close)
}

/// A global checkpoint never moves back. So one that is not above its hold now has not been since,
/// even if the hold has expired.
pub(super) fn release(services: &CcrServices, id: u64) -> bool {
    let (held_for, holds) = std::mem::take(&mut *services.memory::<Holds>().0.lock());
    let has_stayed = |(key, hold): &(ShardKey, CheckpointHold)| {
        let primary = services
            .indices
            .active_primary(key)
            .ok()
            .filter(|(shard, _)| shard.primary_term() == Some(hold.primary_term));
        primary.is_some_and(|(shard, _)| shard.history().global_checkpoint <= hold.checkpoint)
    };
    held_for == id && holds.iter().all(has_stayed)
}

#[tandem_common::boxed]
pub(super) async fn write_pack(services: CcrServices, order: PackOrder) -> Result<Packed> {
    let PackOrder {
        place,
        key,
        bytes_max,
        wanted,
    } = order;
    let store = store_at(&services, &place).await?;
    let mut writer = PackWriter::new(encryption_key(&services, &place)?);
    let mut problem = None;
    let mut is_full = false;
    for one in &wanted {
        let mut next = one.first;
        while next <= one.last && !is_full {
            let operations = match read(&services, one, next).await {
                Ok(operations) => operations,
                Err(error) => {
                    problem = Some(error.to_string());
                    break;
                }
            };
            next = SeqNo(next.0 + operations.len() as i64);
            let (index, shard) = one.shard.clone();
            writer = blocking::run(move || {
                writer.add(&index, shard, &operations)?;
                Ok(writer)
            })
            .await?;
            is_full = writer.written_bytes() >= bytes_max;
        }
    }
    let (pack, bytes) = blocking::run(move || writer.finish(key)).await?;
    let packed = Packed {
        pack,
        is_full,
        problem,
    };
    if !packed.pack.blocks.is_empty() {
        planted!(MarkBeforePacks, {
            let key = packed.pack.key.clone();
            services.tasks.spawn("archive-late-pack", async move {
                clock::sleep(PLANTED_DELAY).await;
                store.repository.put(&key, bytes).await.ok();
            });
            return Ok(packed);
        });
        store.repository.put(&packed.pack.key, bytes).await?;
    }
    Ok(packed)
}

/// Reads at least one wanted operation, from `next` on.
async fn read(
    services: &CcrServices,
    wanted: &Wanted,
    next: SeqNo,
) -> Result<Vec<LoggedOperation>> {
    let shard = primary_in(services, &wanted.shard, &wanted.history)?;
    // The consistent point of a group may keep the global checkpoint below the archive's.
    shard
        .wait_global_checkpoint(wanted.last, 4 * HOLD_MAX)
        .await;
    let mut operations = shard.operations(next, READ_BYTES).await?;
    operations.retain(|operation| operation.seq_no <= wanted.last);
    if operations.is_empty()
        || !(next.0..)
            .zip(&operations)
            .all(|(seq_no, operation)| operation.seq_no.0 == seq_no)
    {
        return Err(Error::ShardNotReady {
            reason: format!("{} has not committed operation [{next}]", shard.shard_id()),
        });
    }
    Ok(operations)
}

#[tandem_common::boxed]
pub(super) async fn store_base(services: CcrServices, order: BaseOrder) -> Result<StoredBase> {
    let store = store_at(&services, &order.place).await?;
    let cipher = encryption_key(&services, &order.place)?.map(|key| key.data_cipher());
    let _turn = services.repositories.copy_turns.acquire().await;
    let former = match &order.former {
        Some(former) => match store.base(former).await {
            Err(error @ Error::Corrupt { .. }) => {
                log::warn!(%error, "the former base cannot be read; all files are copied");
                None
            }
            read => Some(read?),
        },
        None => None,
    };
    let shard = primary_in(&services, &order.shard, &order.history)?;
    // It is taken before the commit, so that a merge in between makes the count too high, and never
    // too low.
    let searcher = shard.searcher();
    let mut commit = shard
        .acquire_acknowledged_commit(clock::now() + READY_LIMIT)
        .await?;
    // A commit from before a fork does not know of it.
    commit.lineage = shard.history().lineage;
    commit.lineage.truncate(commit.checkpoint);
    if commit.lineage.history != order.history || commit.checkpoint < order.at_least {
        return Err(Error::ShardNotReady {
            reason: format!(
                "{} has changed since its base was asked for",
                shard.shard_id()
            ),
        });
    }
    let deleted_documents =
        deleted_documents(&services.cluster.state(), &searcher, commit.checkpoint);
    drop(searcher);
    let commit = Arc::new(commit);
    let progress = Progress::default();
    let record = store
        .repository
        .store_commit(
            &order.folder,
            &commit,
            former.as_ref(),
            cipher.as_ref(),
            &progress,
        )
        .await?;
    let bytes = record.files.iter().map(|file| file.length).sum();
    let base = StoredBase {
        record: format!("{}record", order.folder),
        checkpoint: record.checkpoint,
        bytes,
        deleted_documents,
    };
    store.write(&base.record, record).await?;
    Ok(base)
}

fn primary_in(
    services: &CcrServices,
    key: &ShardKey,
    history: &HistoryId,
) -> Result<Arc<IndexShard>> {
    let (shard, _) = services.indices.active_primary(key)?;
    if shard.history().history != *history {
        return Err(Error::ShardNotReady {
            reason: format!("{} is in another history now", shard.shard_id()),
        });
    }
    Ok(shard)
}

/// Returns the key of a timeline, if that is encrypted.
fn encryption_key(services: &CcrServices, place: &Place) -> Result<Option<Key>> {
    let Some(id) = &place.encrypted_with else {
        return Ok(None);
    };
    let state = services.cluster.state();
    let key = state
        .archive
        .config
        .as_ref()
        .map(|config| Key::parse(&config.key.0))
        .transpose()?;
    match key {
        Some(key) if key.id() == *id => Ok(Some(key)),
        _ => Err(Error::IllegalState {
            reason: "the key of the archive has changed".into(),
        }),
    }
}

pub(super) async fn store_at(services: &CcrServices, place: &Place) -> Result<TimelineStore> {
    let state = services.cluster.state();
    if **state.snapshots.repository(&place.repository)? != place.metadata {
        return Err(Error::IllegalState {
            reason: format!(
                "the settings of repository [{}] have changed",
                place.repository
            ),
        });
    }
    Ok(TimelineStore {
        repository: services.repositories.get(&state, &place.repository).await?,
        timeline: place.timeline.clone(),
    })
}
