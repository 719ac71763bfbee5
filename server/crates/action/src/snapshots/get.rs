//! `cluster:admin/snapshot/get`: the snapshots of a repository, from its manifests and from the
//! cluster state.

use super::missing;
use crate::Services;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Context, Result, pattern};
use tandem_repository::layout::{Manifest, MissingShard};
use tandem_state::ClusterState;
use tandem_state::snapshots::{FailedSnapshot, RunningSnapshot, ShardOutcome, SnapshotHeader};
use tandem_state::streams::split_backing_name;

/// The name that stands for the snapshots in progress.
const CURRENT: &str = "_current";

/// The state of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotState {
    /// It is being written.
    InProgress,
    /// It holds all its shards.
    Success,
    /// It lacks some shards.
    Partial,
    /// It holds nothing.
    Failed,
}

impl SnapshotState {
    /// OpenSearch's name for it.
    pub fn as_str(self) -> &'static str {
        match self {
            SnapshotState::InProgress => "IN_PROGRESS",
            SnapshotState::Success => "SUCCESS",
            SnapshotState::Partial => "PARTIAL",
            SnapshotState::Failed => "FAILED",
        }
    }
}

/// The description of a snapshot.
#[derive(Clone, Debug)]
pub struct SnapshotInfo {
    /// The parameters that it was requested with.
    pub header: SnapshotHeader,
    /// Its state.
    pub state: SnapshotState,
    /// Why it failed as a whole.
    pub reason: Option<String>,
    /// The names of its indices, sorted.
    pub indices: Vec<String>,
    /// When it ended, in epoch milliseconds.
    pub end_millis: Option<i64>,
    /// The number of its shards.
    pub shards: u32,
    /// How many of them are in the repository.
    pub successful_shards: u32,
    /// The shards that it lacks.
    pub failures: Vec<MissingShard>,
}

impl SnapshotInfo {
    pub(super) fn finished(manifest: &Manifest) -> Self {
        let shards = manifest
            .indices
            .values()
            .fold(0u32, |sum, index| sum.saturating_add(index.shards));
        Self {
            header: manifest.header.clone(),
            state: if manifest.failures.is_empty() {
                SnapshotState::Success
            } else {
                SnapshotState::Partial
            },
            reason: None,
            indices: manifest.indices.keys().cloned().collect(),
            end_millis: Some(manifest.end_millis),
            shards,
            successful_shards: shards.saturating_sub(count(manifest.failures.len())),
            failures: manifest.failures.clone(),
        }
    }

    pub(super) fn running(snapshot: &RunningSnapshot) -> Self {
        Self {
            header: snapshot.header.clone(),
            state: SnapshotState::InProgress,
            reason: None,
            indices: snapshot.indices.keys().cloned().collect(),
            end_millis: None,
            shards: count(snapshot.shards().count()),
            successful_shards: count(
                snapshot
                    .shards()
                    .filter(|(_, _, outcome)| matches!(outcome, Some(ShardOutcome::Done { .. })))
                    .count(),
            ),
            failures: Vec::new(),
        }
    }

    fn failed(snapshot: &FailedSnapshot) -> Self {
        Self {
            header: snapshot.header.clone(),
            state: SnapshotState::Failed,
            reason: Some(snapshot.reason.clone()),
            indices: snapshot.indices.clone(),
            end_millis: Some(snapshot.end_millis),
            shards: snapshot.shards,
            successful_shards: 0,
            failures: Vec::new(),
        }
    }

    /// Returns the data streams that have a backing index in the snapshot.
    pub fn data_streams(&self) -> BTreeSet<&str> {
        self.indices
            .iter()
            .filter_map(|index| split_backing_name(index))
            .map(|(stream, _)| stream)
            .collect()
    }

    /// Returns the number of failed shards.
    pub fn failed_shards(&self) -> u32 {
        if self.state == SnapshotState::InProgress {
            0
        } else {
            self.shards.saturating_sub(self.successful_shards)
        }
    }
}

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Returns the snapshots that match the names, oldest first. The names may be patterns, `_all` and
/// `_current`.
///
/// # Errors
/// No such repository; `snapshot_missing_exception` for a name or pattern that matches nothing,
/// unless `ignore_unavailable`.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    repository: &str,
    names: &[String],
    ignore_unavailable: bool,
) -> Result<Vec<SnapshotInfo>> {
    let state = services.cluster.read_index(context).await?;
    if names == [CURRENT] {
        state.snapshots.repository(repository)?;
        return Ok(merged(&state, repository, &[]));
    }
    let mut found = all(services, &state, repository).await?;
    if names.is_empty() || names == ["_all"] || names == ["*"] {
        return Ok(found);
    }
    let fits = |name: &String, info: &SnapshotInfo| match name.as_str() {
        CURRENT => info.state == SnapshotState::InProgress,
        wanted => pattern::matches(wanted, &info.header.name),
    };
    found.retain(|info| names.iter().any(|name| fits(name, info)));
    let is_absent = |name: &&String| {
        *name != CURRENT
            && (found.is_empty() || !name.contains('*'))
            && !found.iter().any(|info| fits(name, info))
    };
    match names.iter().find(is_absent) {
        Some(name) if !ignore_unavailable => Err(missing(repository, name)),
        _ => Ok(found),
    }
}

/// Returns the state of the snapshot with this name.
///
/// # Errors
/// No such repository; `snapshot_missing_exception`.
#[tandem_common::boxed]
pub async fn state_of(
    services: &Services,
    context: &Context,
    repository: &str,
    snapshot: &str,
) -> Result<SnapshotState> {
    let state = services.cluster.read_index(context).await?;
    if state
        .snapshots
        .running_in(repository)
        .any(|running| running.header.name == snapshot)
    {
        return Ok(SnapshotState::InProgress);
    }
    let found = all(services, &state, repository).await?;
    found
        .iter()
        .rfind(|info| info.header.name == snapshot)
        .map(|info| info.state)
        .ok_or_else(|| missing(repository, snapshot))
}

/// Returns all snapshots of a repository, oldest first. `state` is read before the repository, so a
/// snapshot that finishes in between is not missed.
pub(super) async fn all(
    services: &Services,
    state: &ClusterState,
    repository: &str,
) -> Result<Vec<SnapshotInfo>> {
    let manifests = services
        .repositories
        .get(state, repository)
        .await?
        .snapshots()
        .await?;
    let mut found = merged(state, repository, &manifests);
    let unlisted = |failed: &&Arc<FailedSnapshot>| {
        manifests
            .iter()
            .all(|manifest| manifest.header.uuid != failed.header.uuid)
    };
    let failed = state
        .snapshots
        .failed
        .iter()
        .filter(|failed| failed.repository == repository)
        .filter(unlisted);
    found.extend(failed.map(|failed| SnapshotInfo::failed(failed)));
    found.sort_by_key(|info| info.header.start_millis);
    Ok(found)
}

/// Returns the finished and the running snapshots. A snapshot that the cluster state lists counts
/// as running, even if it has a manifest.
fn merged(
    state: &ClusterState,
    repository: &str,
    manifests: &[Arc<Manifest>],
) -> Vec<SnapshotInfo> {
    let finished = manifests
        .iter()
        .filter(|manifest| !state.snapshots.running.contains_key(&manifest.header.uuid));
    let running = state
        .snapshots
        .running_in(repository)
        .map(|snapshot| SnapshotInfo::running(snapshot));
    let mut found: Vec<SnapshotInfo> = finished
        .map(|manifest| SnapshotInfo::finished(manifest))
        .chain(running)
        .collect();
    found.sort_by_key(|info| info.header.start_millis);
    found
}
