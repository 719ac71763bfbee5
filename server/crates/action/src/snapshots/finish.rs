//! The jobs of the cluster manager: completing a snapshot, discarding one, and deleting snapshots.
//!
//! A deposed cluster manager may still be running these jobs. That is harmless: it writes the same
//! data as its successor, and it removes a snapshot only after the removal is committed to the
//! cluster state.

use super::jobs::{commit, context};
use super::{encryption, with_time};
use crate::Services;
use crate::admin::publish::AwaitApplied;
use crate::ask::ask;
use crate::notifications::events::Event;
use futures::stream::{self, StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, Settings, log};
use tandem_mapping::Mapping;
use tandem_repository::Repository;
use tandem_repository::layout::{
    self, IndexRecord, ListedIndex, Manifest, MissingShard, ShardRecord,
};
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::snapshots::{FileCount, RunningIndex, RunningSnapshot, ShardOutcome, Stop};
use tandem_state::{ClusterState, IndexMetadata};

/// How long a shard may be without a primary before it fails. Long enough for a node to restart.
const PRIMARY_WAIT: Duration = Duration::from_secs(60);
/// How often the marker is renewed.
const RENEW_INTERVAL: Duration = Duration::from_secs(60);
/// How often the shards are checked if the cluster state does not change.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// How long the nodes get to stop copying before the files of a discarded snapshot are removed.
const STOP_WAIT: Duration = Duration::from_secs(2);
/// How many indices are recorded at once.
const INDICES_IN_FLIGHT: usize = 8;

/// Waits for the shards of a snapshot, then writes its records and its manifest.
pub(super) async fn complete(services: &Services, uuid: &str) -> Result<()> {
    watch_shards(services, uuid).await?;
    let state = services.cluster.state();
    let Some(snapshot) = state
        .snapshots
        .running
        .get(uuid)
        .filter(|snapshot| snapshot.stopped.is_none())
    else {
        return Ok(());
    };
    let repository = &snapshot.repository;
    let name = &snapshot.header.name;
    match write(services, &state, snapshot).await {
        Ok(()) => {
            log::info!(repository, snapshot = name, "snapshot is written");
            let lacking = snapshot
                .shards()
                .filter(|(_, _, outcome)| matches!(outcome, Some(ShardOutcome::Failed { .. })))
                .count();
            if lacking > 0 {
                Event::snapshot_failed(
                    repository,
                    name,
                    &format!("it is partial, and lacks [{lacking}] shards"),
                )
                .publish(services);
            }
            commit(services, SnapshotCommand::Succeed(uuid.to_owned())).await
        }
        Err(error) => {
            commit(
                services,
                SnapshotCommand::Stop(uuid.to_owned(), error.to_string()),
            )
            .await
        }
    }
}

/// Returns once every shard has an outcome. Meanwhile it renews the marker and fails the shards
/// that have lost their data.
async fn watch_shards(services: &Services, uuid: &str) -> Result<()> {
    let mut states = services.cluster.watch();
    let mut lost_since: BTreeMap<(String, u32), Instant> = BTreeMap::new();
    let mut renewed = clock::now();
    loop {
        let state = states.borrow_and_update().clone();
        let Some(snapshot) = state.snapshots.running.get(uuid) else {
            return Ok(());
        };
        if snapshot.shards().all(|(_, _, outcome)| outcome.is_some()) {
            return Ok(());
        }
        let now = clock::now();
        for (index, shard) in overdue_shards(&mut lost_since, &state, snapshot, now) {
            let outcome = ShardOutcome::Failed {
                node: None,
                reason: "primary shard is not allocated".to_owned(),
            };
            commit(
                services,
                SnapshotCommand::FinishShard {
                    snapshot: uuid.to_owned(),
                    index,
                    shard,
                    outcome,
                },
            )
            .await?;
        }
        if now.saturating_duration_since(renewed) >= RENEW_INTERVAL {
            renewed = now;
            // Not fatal yet: the marker is checked again before the manifest is written.
            if let Err(error) = services
                .repositories
                .get(&state, &snapshot.repository)
                .await?
                .renew(uuid)
                .await
            {
                log::warn!(snapshot = snapshot.header.name, %error, "the marker of a snapshot was not renewed");
            }
        }
        if let Some(Err(_)) = clock::timeout(LOOK_INTERVAL, states.changed()).await {
            return Err(Error::internal("the node is stopping"));
        }
    }
}

/// Updates since when each shard has lacked its primary, and returns those that have lacked it for
/// too long.
fn overdue_shards(
    lost_since: &mut BTreeMap<(String, u32), Instant>,
    state: &ClusterState,
    snapshot: &RunningSnapshot,
    now: Instant,
) -> Vec<(String, u32)> {
    // A failed primary is retried every few seconds, and looks like one that is coming each time.
    // So only its start ends the wait.
    let has_started = |index: &str, shard: u32| {
        snapshot
            .indices
            .get(index)
            .is_some_and(|index| state.is_primary_started(&index.uuid, shard))
    };
    lost_since.retain(|(index, shard), _| !has_started(index, *shard));

    let mut lost = lost_shards(state, snapshot);
    lost.retain(|shard| {
        now.saturating_duration_since(*lost_since.entry(shard.clone()).or_insert(now))
            >= PRIMARY_WAIT
    });
    lost
}

/// Returns the pending shards whose primary is neither started nor about to start.
fn lost_shards(state: &ClusterState, snapshot: &RunningSnapshot) -> Vec<(String, u32)> {
    let is_coming = |index: &str, shard: u32| {
        let primary = snapshot
            .indices
            .get(index)
            .and_then(|running| state.primary(&running.uuid, shard));
        primary.is_some_and(|primary| {
            let keeps_failing = primary
                .unassigned
                .as_ref()
                .is_some_and(|why| why.failed_attempts > 1);
            primary.is_started()
                || ((primary.is_assigned() || primary.is_throttled()) && !keeps_failing)
        })
    };
    let lost = snapshot
        .shards()
        .filter(|(index, shard, outcome)| outcome.is_none() && !is_coming(index, *shard));
    lost.map(|(index, shard, _)| (index.to_owned(), shard))
        .collect()
}

async fn write(
    services: &Services,
    state: &ClusterState,
    snapshot: &RunningSnapshot,
) -> Result<()> {
    let repository = services
        .repositories
        .get(state, &snapshot.repository)
        .await?;
    let uuid = &snapshot.header.uuid;
    // An earlier cluster manager may have got this far.
    if !repository.catalog().await?.finished.contains(uuid) {
        let manifest = write_records(&repository, state, snapshot).await?;
        repository.renew(uuid).await?;
        let others = repository.snapshots().await?;
        if others
            .iter()
            .any(|other| other.header.name == snapshot.header.name && other.header.uuid != *uuid)
        {
            return Err(Error::illegal_argument(
                "snapshot with the same name already exists",
            ));
        }
        repository.commit(&manifest).await?;
        if !repository.catalog().await?.finished.contains(uuid) {
            return Err(Error::internal(
                "the snapshot was removed from the repository while it was written",
            ));
        }
    }
    repository.release(uuid).await?;
    repository.publish().await
}

/// Writes the records that the manifest refers to, and returns the manifest.
async fn write_records(
    repository: &Repository,
    state: &ClusterState,
    snapshot: &RunningSnapshot,
) -> Result<Manifest> {
    let uuid = &snapshot.header.uuid;
    let mut writes = Vec::new();
    for (position, index) in snapshot.indices.values().enumerate() {
        writes.push(write_index(
            repository,
            state,
            snapshot,
            index,
            layout::data_key(uuid, &format!("index-{position}")),
        ));
    }
    let written: Vec<WrittenIndex> = stream::iter(writes)
        .buffered(INDICES_IN_FLIGHT)
        .try_collect()
        .await?;
    let mut keys = BTreeSet::from([layout::keys_key(uuid)]);
    let mut indices = BTreeMap::new();
    let mut failures = Vec::new();
    for (name, index) in snapshot.indices.keys().zip(written) {
        for (shard, outcome) in (0u32..).zip(index.shards) {
            if let ShardOutcome::Failed { node, reason } = outcome {
                failures.push(MissingShard {
                    index: name.clone(),
                    shard,
                    node,
                    reason,
                });
            }
        }
        keys.extend(index.keys);
        indices.insert(name.clone(), index.listed);
    }
    if snapshot.header.include_global_state {
        encryption::write_global_state(repository, state, snapshot).await?;
        keys.insert(layout::global_key(uuid));
    }
    repository
        .put(&layout::keys_key(uuid), layout::encode(&keys)?)
        .await?;
    repository.confirm_written(uuid, &keys).await?;
    Ok(Manifest {
        header: snapshot.header.clone(),
        cluster_uuid: state.cluster_uuid.clone(),
        feature_level: state.feature_level,
        end_millis: clock::wall_millis().max(snapshot.header.start_millis),
        indices,
        failures,
    })
}

/// An index whose record is in the repository.
struct WrittenIndex {
    listed: ListedIndex,
    shards: Vec<ShardOutcome>,
    /// The keys of all files that the index needs.
    keys: Vec<String>,
}

async fn write_index(
    repository: &Repository,
    state: &ClusterState,
    snapshot: &RunningSnapshot,
    index: &RunningIndex,
    key: String,
) -> Result<WrittenIndex> {
    let record = match (&snapshot.clone_of, &index.base) {
        (Some(_), Some(source)) => cloned(repository.require(source).await?),
        _ => record_of(
            state
                .index_by_uuid(&index.uuid)
                .ok_or_else(|| Error::IndexNotFound {
                    index: index.uuid.to_string(),
                })?,
            index,
        ),
    };
    let mut keys = vec![key.clone()];
    for outcome in &record.shards {
        if let ShardOutcome::Done { list, .. } = outcome {
            let shard: ShardRecord = repository.require(list).await?;
            if snapshot.clone_of.is_some() {
                repository
                    .require_reusable(&snapshot.header, &shard)
                    .await?;
            }
            keys.extend(shard.files.into_iter().map(|file| file.key));
            keys.push(list.clone());
        }
    }

    repository.put(&key, layout::encode(&record)?).await?;
    let listed = ListedIndex {
        uuid: index.uuid.clone(),
        shards: u32::try_from(record.shards.len()).unwrap_or(u32::MAX),
        record: key,
    };
    Ok(WrittenIndex {
        listed,
        shards: record.shards,
        keys,
    })
}

fn record_of(metadata: &IndexMetadata, index: &RunningIndex) -> IndexRecord {
    IndexRecord {
        creation_date: metadata.creation_date,
        settings: Settings::clone(&metadata.settings),
        mapping: Mapping::clone(&metadata.mapping),
        aliases: metadata.aliases.clone(),
        rollover_info: metadata.rollover_info.clone(),
        shards: index.shards.iter().flatten().cloned().collect(),
    }
}

/// Returns the record of an index for a clone, which copies no files.
fn cloned(mut record: IndexRecord) -> IndexRecord {
    for outcome in &mut record.shards {
        if let ShardOutcome::Done { stats, .. } = outcome {
            (stats.incremental, stats.processed, stats.millis) =
                (FileCount::default(), FileCount::default(), 0);
        }
    }
    record
}

/// Removes a stopped snapshot from the repository (best effort) and from the cluster state.
pub(super) async fn discard(services: &Services, uuid: &str) -> Result<()> {
    let state = services.cluster.state();
    let Some(snapshot) = state.snapshots.running.get(uuid) else {
        return Ok(());
    };
    let repository = &snapshot.repository;
    let name = &snapshot.header.name;
    log::warn!(repository, snapshot = name, why = ?snapshot.stopped, "snapshot is discarded");
    let waiting = with_time(&context(), STOP_WAIT);
    let asked: Vec<_> = state
        .nodes
        .keys()
        .map(|node| {
            ask(
                services,
                &waiting,
                node,
                AwaitApplied(state.version),
                STOP_WAIT,
            )
        })
        .collect();
    tandem_common::join_all(asked).await;
    if let Err(error) = remove(
        services,
        &state,
        repository,
        &BTreeSet::from([uuid.to_owned()]),
    )
    .await
    {
        log::warn!(repository, snapshot = name, %error, "the files of a discarded snapshot stay until a later cleanup");
    }
    // The commit cancels this job, so nothing may follow it.
    if let Some(Stop::Failed(reason)) = &snapshot.stopped {
        Event::snapshot_failed(repository, name, reason).publish(services);
    }
    commit(services, SnapshotCommand::Discard(uuid.to_owned())).await
}

/// Carries out a deletion.
pub(super) async fn delete(services: &Services, id: &str) -> Result<()> {
    let state = services.cluster.state();
    let Some(deletion) = state.snapshots.deletions.get(id) else {
        return Ok(());
    };
    let removed = remove(services, &state, &deletion.repository, &deletion.snapshots).await;
    commit(
        services,
        SnapshotCommand::EndDeletion(id.to_owned(), removed.err().map(|error| error.to_string())),
    )
    .await
}

async fn remove(
    services: &Services,
    state: &ClusterState,
    name: &str,
    snapshots: &BTreeSet<String>,
) -> Result<()> {
    let repository = services.repositories.get(state, name).await?;
    for uuid in snapshots {
        repository.write_tombstone(uuid).await?;
    }
    repository.publish().await?;
    // The snapshots count as deleted even if their files cannot be removed.
    if let Err(error) = repository.sweep().await {
        log::warn!(repository = name, %error, "the files of deleted snapshots stay until a later cleanup");
    }
    Ok(())
}
