//! Lets the timeline of a new leader begin with the bases and operations of its parent, so that a
//! failover uploads nothing twice.
//!
//! The logs of the parent's newest mark are matched to the indices by name. They are provisional
//! until the lineage of each primary shows how much it shares with them. A shard that shares too
//! little gets a new base.

use super::commit;
use super::consistent_point::{self, archived};
use super::draft::Draft;
use crate::format::{
    Catalogue, InheritedLog, Lack, MarkId, Position, ShardLog, ShardPosition, Timeline,
    TimelineStore,
};
use crate::read::verify::{Depth, verify};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, IndexUuid, Result, feature_level, log};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::archive::Succession;
use tandem_state::command::archive::ArchiveCommand;
use tandem_state::{ClusterState, IndexMetadata};

/// How long the first mark waits for proof that the parent's objects are there. The first check of
/// the timeline looks for all of them.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(1);
/// How long it waits for the promoted primaries, without which it would lack their indices.
const PRIMARIES_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// How many timelines without marks may lie between a timeline and the one that it continues.
const UNWRITTEN_ANCESTORS_MAX: usize = 1_000;

/// Returns the provisional logs that the new timeline `record` can take from its parent; `None` if
/// it must stand alone.
#[tandem_common::boxed]
pub(super) async fn find(
    state: &ClusterState,
    store: &TimelineStore,
    record: &Timeline,
) -> Result<Option<Catalogue>> {
    match read_parent(state, store, record).await {
        Err(error @ Error::Corrupt { .. }) => {
            log::warn!(%error, "the former leader's timeline is damaged, so all shards are archived anew");
            Ok(None)
        }
        found => found,
    }
}

async fn read_parent(
    state: &ClusterState,
    store: &TimelineStore,
    record: &Timeline,
) -> Result<Option<Catalogue>> {
    let Some(parent) = record
        .parent
        .as_ref()
        .filter(|parent| parent.cause != Succession::Copy)
    else {
        return Ok(None);
    };
    let Some((source, id)) = last_written(store.sibling(&parent.timeline)).await? else {
        return Ok(None);
    };
    // A cluster leaves its own timeline for a reason, unless its cluster manager has only changed
    // before the first mark.
    let is_abandoned = parent.cause == Succession::Renewal && source.id == parent.timeline;
    if is_abandoned || source.key_id != record.key_id || source.is_encrypted != record.is_encrypted
    {
        return Ok(None);
    }
    let store = store.sibling(&source.id);
    let (mark, catalogue) = store.open(id).await?;
    // A timeline that was written before format 2 is not continued.
    if mark.feature_level < feature_level::ARCHIVE_FORMAT_2 {
        return Ok(None);
    }
    let based: BTreeSet<ShardKey> = catalogue
        .shards()
        .filter(|(_, _, log, _)| log.base.checkpoint().is_some())
        .map(|(uuid, shard, ..)| (uuid.clone(), shard))
        .collect();
    clock::timeout(
        VERIFY_TIMEOUT,
        verify(&store, id, &catalogue, &based, Depth::Quick),
    )
    .await
    .transpose()?;
    Ok(Some(inherit(state, &source.id, id, &catalogue)))
}

/// Returns the newest mark of a timeline or, if it has none yet, of the one that it was to
/// continue.
async fn last_written(mut store: TimelineStore) -> Result<Option<(Timeline, MarkId)>> {
    for _ in 0..UNWRITTEN_ANCESTORS_MAX {
        let Some(record) = store.find().await? else {
            break;
        };
        if store.is_removed().await? {
            break;
        }
        if let Some(id) = store.newest().await? {
            return Ok(Some((record, id)));
        }
        let Some(parent) = record.parent.filter(|parent| parent.is_continued) else {
            break;
        };
        store = store.sibling(&parent.timeline);
    }
    Ok(None)
}

/// Returns the logs of `parent`, the catalogue of `mark` in `timeline`, under the UUIDs that the
/// indices have in `state`. Pure.
pub(super) fn inherit(
    state: &ClusterState,
    timeline: &str,
    mark: MarkId,
    parent: &Catalogue,
) -> Catalogue {
    let by_name: BTreeMap<&String, &Arc<IndexMetadata>> = parent
        .indices
        .values()
        .map(|index| (&index.name, index))
        .collect();
    let mut catalogue = Catalogue::default();
    for index in archived(state) {
        let Some(former) = by_name
            .get(&index.name)
            .filter(|former| can_open(index, former))
        else {
            continue;
        };
        let Some((logs, position)) = parent
            .logs
            .get(&former.uuid)
            .zip(parent.positions.get(&former.uuid))
        else {
            continue;
        };
        let inherit_log = |(log, end): (&ShardLog, &ShardPosition)| {
            let mut inherited = log.inherited.clone();
            let reached = inherited
                .last()
                .map(|part| part.last)
                .or(log.base.checkpoint());
            if reached.is_some_and(|reached| reached < end.seq_no) {
                let timeline = timeline.to_owned();
                inherited.push(InheritedLog {
                    timeline,
                    index: former.uuid.clone(),
                    since: log.since,
                    mark,
                    last: end.seq_no,
                });
            }
            ShardLog {
                since: 1,
                inherited,
                is_provisional: true,
                ..log.clone()
            }
        };
        catalogue.logs.insert(
            index.uuid.clone(),
            Arc::new(logs.iter().zip(&position.shards).map(inherit_log).collect()),
        );
        catalogue
            .positions
            .insert(index.uuid.clone(), unwritten(position));
        catalogue
            .indices
            .insert(index.uuid.clone(), Arc::clone(index));
    }
    catalogue
}

/// Whether `index` can open the bases of `former`. A field that was lost in the failover would stay
/// in their schema.
fn can_open(index: &IndexMetadata, former: &IndexMetadata) -> bool {
    index.number_of_shards() == former.number_of_shards()
        && index.mapping.version >= former.mapping.version
        && index.mapping.leaves().starts_with(former.mapping.leaves())
}

/// Returns a position that no mark of this timeline has yet.
fn unwritten(position: &Position) -> Arc<Position> {
    let lack = Lack {
        reason: "the timeline has no restore point yet".to_owned(),
        whole_at: None,
    };
    Arc::new(Position {
        shards: position.shards.clone(),
        lacks: Some(lack),
        closed: None,
    })
}

/// Compares the provisional logs with their primaries, and briefly waits for those that are not
/// active yet. The rounds do the rest.
#[tandem_common::boxed]
pub(super) async fn await_primaries(services: &CcrServices, mut catalogue: Catalogue) -> Catalogue {
    let deadline = clock::now() + PRIMARIES_TIMEOUT;
    let state = services.cluster.state();
    let closed: BTreeSet<IndexUuid> = archived(&state)
        .filter(|index| !state.is_replicable(index))
        .map(|index| index.uuid.clone())
        .collect();
    if !closed.is_empty()
        && let Err(error) = commit(services, ArchiveCommand::KeepOpen(closed)).await
    {
        log::debug!(%error, "the closed indices were not opened for the archive");
    }
    loop {
        let view = consistent_point::survey(services, &catalogue).await;
        catalogue = Draft::new(&catalogue, None, &view).finish(&[], &BTreeMap::new());
        catalogue
            .positions
            .values_mut()
            .for_each(|position| *position = unwritten(position));
        let is_confirmed = catalogue.shards().all(|(_, _, log, _)| !log.is_provisional);
        if is_confirmed || clock::now() >= deadline {
            return catalogue;
        }
        clock::sleep(POLL_INTERVAL).await;
    }
}
