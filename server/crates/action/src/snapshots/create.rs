//! `cluster:admin/snapshot/create` and `cluster:admin/snapshot/clone`: starts a snapshot.
//!
//! A marker file is written to the repository before the command is committed, so every running
//! snapshot in the cluster state has one.

use super::get::SnapshotInfo;
use super::repositories::name_fault;
use super::restore_plan::select;
use super::{completion, encryption, missing, submit};
use crate::Services;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::ids::random_text_id;
use tandem_common::{Context, Error, Result, feature_level, log};
use tandem_repository::layout::{self, Manifest, Marker};
use tandem_repository::{Key, Repository};
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};
use tandem_state::snapshots::{RunningIndex, RunningSnapshot, ShardOutcome, SnapshotHeader};
use tandem_state::{ClusterState, IndexMetadata};

/// The size limit of a snapshot's `metadata`, as JSON.
const METADATA_BYTES_MAX: usize = 1_024;

/// The indices that a snapshot includes unless its request says otherwise: the open ones, hidden or
/// not.
pub const DEFAULT_OPTIONS: IndicesOptions = IndicesOptions {
    ignore_unavailable: false,
    allow_no_indices: true,
    expand_open: true,
    expand_closed: false,
    expand_hidden: true,
};

/// A request to take a snapshot.
#[derive(Clone, Debug)]
pub struct CreateSnapshotRequest {
    /// The repository.
    pub repository: String,
    /// The name of the snapshot.
    pub snapshot: String,
    /// The indices and data streams.
    pub indices: IndexNames,
    /// Whether it holds the global state.
    pub include_global_state: bool,
    /// Whether it may succeed without some shards.
    pub partial: bool,
    /// User-defined metadata.
    pub metadata: Option<Value>,
    /// Whether to respond only after the snapshot has finished.
    pub wait_for_completion: bool,
}

/// Starts a snapshot. Returns the finished snapshot if the request waits for it.
///
/// # Errors
/// A bad or used name; no such repository or index; a shard without a primary; `snapshot_exception`
/// if the awaited snapshot fails.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: CreateSnapshotRequest,
) -> Result<Option<SnapshotInfo>> {
    let CreateSnapshotRequest {
        repository: name,
        snapshot,
        indices,
        include_global_state,
        partial,
        metadata,
        wait_for_completion,
    } = request;
    check_metadata(metadata.as_ref())?;
    let state = services.cluster.read_index(context).await?;
    let (repository, mut earlier) = prepare(services, &state, &name, &snapshot).await?;
    let key = encryption::key_for_new(&state, &name)?;
    let key_id = key.as_ref().map(Key::id);
    // A file can be shared only between snapshots with the same key.
    earlier.retain(|manifest| manifest.header.key_id == key_id);
    let header = SnapshotHeader {
        name: snapshot,
        uuid: random_text_id(),
        include_global_state,
        metadata,
        start_millis: clock::wall_millis(),
        key_id,
    };
    let key = key.as_ref().map(Key::text);
    let mut running = RunningSnapshot {
        repository: name,
        header,
        partial,
        indices: BTreeMap::new(),
        clone_of: None,
        stopped: None,
        key,
    };
    for index in resolve::indices(&state, &indices, Purpose::Metadata)? {
        let planned = RunningIndex {
            uuid: index.uuid.clone(),
            base: base_of(&earlier, &index),
            shards: first_outcomes(&state, &index),
        };
        running
            .indices
            .insert(index.name.clone(), Arc::new(planned));
    }
    let mut lacking: Vec<&str> = running
        .shards()
        .filter(|(_, _, outcome)| outcome.is_some())
        .map(|(index, _, _)| index)
        .collect();
    lacking.dedup();
    if !partial && !lacking.is_empty() {
        return Err(failed(
            &running.repository,
            &running.header,
            &format!("Indices don't have primary shards [{}]", lacking.join(", ")),
        ));
    }
    let name = running.repository.clone();
    let header = running.header.clone();
    begin(services, context, &repository, running).await?;
    if wait_for_completion {
        Ok(Some(
            finished(services, context, &repository, &name, &header).await?,
        ))
    } else {
        Ok(None)
    }
}

/// Starts a snapshot of one index, without the global state.
///
/// # Errors
/// As [`execute`].
#[tandem_common::boxed]
pub async fn start_for_index(
    services: &Services,
    context: &Context,
    repository: &str,
    snapshot: &str,
    index: &str,
) -> Result<()> {
    let request = CreateSnapshotRequest {
        repository: repository.to_owned(),
        snapshot: snapshot.to_owned(),
        indices: IndexNames {
            names: vec![index.to_owned()],
            options: DEFAULT_OPTIONS,
        },
        include_global_state: false,
        partial: false,
        metadata: None,
        wait_for_completion: false,
    };
    execute(services, context, request).await?;
    Ok(())
}

/// Clones some indices of the snapshot `source` into the snapshot `target`, and waits for
/// completion. No shard files are copied.
///
/// # Errors
/// A bad or used name; no such repository, snapshot or index.
#[tandem_common::boxed]
pub async fn clone(
    services: &Services,
    context: &Context,
    name: &str,
    source: &str,
    target: &str,
    indices: IndexNames,
) -> Result<()> {
    if indices.names.is_empty() {
        return Err(Error::invalid_request("indices patterns are empty"));
    }
    let state = services.cluster.read_index(context).await?;
    let (repository, earlier) = prepare(services, &state, name, target).await?;
    let original = earlier
        .iter()
        .rfind(|manifest| manifest.header.name == source)
        .ok_or_else(|| missing(name, source))?;
    if original.header.key_id.is_some() {
        state.require_feature_level(feature_level::ENCRYPTED_SNAPSHOTS, "an encrypted snapshot")?;
    }
    let mut chosen = BTreeMap::new();
    for selected in select(&Vec::from_iter(original.indices.keys()), &indices)? {
        let listed = original.indices[&selected.name].clone();
        chosen.insert(
            selected.name,
            Arc::new(RunningIndex {
                uuid: listed.uuid,
                base: Some(listed.record),
                shards: Vec::new(),
            }),
        );
    }
    if chosen.is_empty() {
        let uuid = &original.header.uuid;
        let patterns = indices.names.join(",");
        let detail = format!(
            "No indices in the source snapshot [{source}/{uuid}] matched requested pattern [{patterns}]"
        );
        return Err(failed(name, &original.header, &detail));
    }
    let mut header = SnapshotHeader {
        name: target.to_owned(),
        uuid: random_text_id(),
        start_millis: clock::wall_millis(),
        ..original.header.clone()
    };
    // A clone is made to be kept, so the retention of the original's policy must not count it.
    if let Some(metadata) = header
        .metadata
        .as_mut()
        .and_then(|metadata| metadata.as_object_mut())
    {
        metadata.shift_remove(super::policies::POLICY_KEY);
    }
    let clone_of = Some(original.header.uuid.clone());
    let running = RunningSnapshot {
        repository: name.to_owned(),
        header: header.clone(),
        partial: true,
        indices: chosen,
        clone_of,
        stopped: None,
        key: None,
    };
    begin(services, context, &repository, running).await?;
    finished(services, context, &repository, name, &header).await?;
    Ok(())
}

pub(super) fn check_metadata(metadata: Option<&Value>) -> Result<()> {
    let size = metadata.map_or(0, |metadata| metadata.to_string().len());
    if size > METADATA_BYTES_MAX {
        return Err(Error::invalid_request(format!(
            "metadata must be smaller than {METADATA_BYTES_MAX} bytes, but was [{size}]"
        )));
    }
    Ok(())
}

/// Returns why the name of a snapshot is invalid, if it is.
pub(super) fn snapshot_name_fault(snapshot: &str) -> Option<&'static str> {
    if snapshot.contains(char::is_whitespace) {
        Some("must not contain whitespace")
    } else if snapshot.contains(',') {
        Some("must not contain ','")
    } else if snapshot.starts_with('_') {
        Some("must not start with '_'")
    } else if snapshot.contains(char::is_uppercase) {
        Some("must be lowercase")
    } else {
        name_fault(snapshot)
    }
}

/// Checks that a snapshot of this name can be added, and returns the repository with its finished
/// snapshots.
async fn prepare(
    services: &Services,
    state: &ClusterState,
    name: &str,
    snapshot: &str,
) -> Result<(Arc<Repository>, Vec<Arc<Manifest>>)> {
    if let Some(detail) = snapshot_name_fault(snapshot) {
        return Err(invalid_name(name, snapshot, detail));
    }
    let repository = services.repositories.get(state, name).await?;
    state.refuse_on_standby(&format!("the snapshots of repository [{name}]"))?;
    repository.require_deletable("cannot create snapshot in a readonly repository")?;
    let mut earlier = repository.snapshots().await?;
    // A snapshot that has a manifest but is still running in the cluster state may yet be aborted.
    earlier.retain(|manifest| !state.snapshots.running.contains_key(&manifest.header.uuid));
    if earlier
        .iter()
        .any(|manifest| manifest.header.name == snapshot)
    {
        return Err(invalid_name(
            name,
            snapshot,
            "snapshot with the same name already exists",
        ));
    }
    Ok((repository, earlier))
}

/// Returns the index record from the latest snapshot of this index. Falls back to an index of the
/// same name, because a restored index shares files with the snapshot that it came from.
fn base_of(earlier: &[Arc<Manifest>], index: &IndexMetadata) -> Option<String> {
    let namesakes = || {
        earlier
            .iter()
            .rev()
            .filter_map(|manifest| manifest.indices.get(&index.name))
    };
    namesakes()
        .find(|listed| listed.uuid == index.uuid)
        .or_else(|| namesakes().next())
        .map(|listed| listed.record.clone())
}

/// Fails the shards whose data is not in the cluster now. A shard that is new or initializing is
/// waited for.
fn first_outcomes(state: &ClusterState, index: &IndexMetadata) -> Vec<Option<ShardOutcome>> {
    let outcome = |shard: u32| {
        let coming = state
            .primary(&index.uuid, shard)
            .is_some_and(|primary| primary.is_assigned() || primary.is_throttled());
        (!coming).then(|| ShardOutcome::Failed {
            node: None,
            reason: "primary shard is not allocated".to_owned(),
        })
    };
    (0..index.number_of_shards()).map(outcome).collect()
}

/// Writes the marker, drops references to base snapshots that were deleted meanwhile, and commits
/// the start of the snapshot.
async fn begin(
    services: &Services,
    context: &Context,
    repository: &Repository,
    running: RunningSnapshot,
) -> Result<()> {
    let uuid = running.header.uuid.clone();
    let bases = running
        .indices
        .values()
        .filter_map(|index| layout::owner_of(index.base.as_deref()?))
        .map(str::to_owned)
        .collect();
    let cluster_uuid = services.cluster.state().cluster_uuid.clone();
    let marker = Marker {
        name: running.header.name.clone(),
        cluster_uuid,
        bases,
        renewed_millis: clock::wall_millis(),
    };
    let (error, may_have_started) = match confirm(repository, &marker, running).await {
        Ok(running) => match submit(services, context, SnapshotCommand::Start(running)).await {
            Ok(_) => return Ok(()),
            Err(error) => {
                let undecided = error.is_retryable();
                (error, undecided)
            }
        },
        Err(error) => (error, false),
    };
    // A command that timed out may still be committed. If it is not, the marker expires.
    if !may_have_started && let Err(error) = repository.release(&uuid).await {
        log::warn!(%error, "the marker of a refused snapshot was not removed");
    }
    Err(error)
}

async fn confirm(
    repository: &Repository,
    marker: &Marker,
    mut running: RunningSnapshot,
) -> Result<RunningSnapshot> {
    let catalog = repository.begin(&running.header.uuid, marker).await?;
    if repository
        .is_reserved(&catalog, &marker.name, &marker.cluster_uuid)
        .await?
    {
        return Err(invalid_name(
            &running.repository,
            &marker.name,
            "snapshot with the same name is already in-progress in another cluster",
        ));
    }
    if let Some(source) = running
        .clone_of
        .as_ref()
        .filter(|source| !catalog.finished.contains(*source))
    {
        return Err(missing(&running.repository, source));
    }
    for index in running.indices.values_mut() {
        Arc::make_mut(index).base.take_if(|base| {
            layout::owner_of(base).is_none_or(|uuid| !catalog.finished.contains(uuid))
        });
    }
    Ok(running)
}

async fn finished(
    services: &Services,
    context: &Context,
    repository: &Repository,
    name: &str,
    header: &SnapshotHeader,
) -> Result<SnapshotInfo> {
    if let Some(reason) = completion(services, context, &header.uuid).await?.error {
        return Err(failed(name, header, &reason));
    }
    let manifest = repository
        .manifest(&header.uuid)
        .await?
        .ok_or_else(|| missing(name, &header.name))?;
    Ok(SnapshotInfo::finished(&manifest))
}

fn invalid_name(repository: &str, snapshot: &str, detail: &str) -> Error {
    Error::named(
        "invalid_snapshot_name_exception",
        400,
        format!("[{repository}:{snapshot}] Invalid snapshot name [{snapshot}], {detail}"),
    )
}

fn failed(repository: &str, header: &SnapshotHeader, detail: &str) -> Error {
    Error::named(
        "snapshot_exception",
        500,
        format!("[{repository}:{}/{}] {detail}", header.name, header.uuid),
    )
}
