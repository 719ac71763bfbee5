//! `cluster:admin/snapshot/status`: the progress of each shard of a snapshot, in files and bytes.

use super::get::{SnapshotInfo, SnapshotState, all};
use super::{GetProgress, missing};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use std::collections::BTreeMap;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::MAX_SNAPSHOT_STATUS_SHARDS;
use tandem_common::{Context, Error, NodeId, Result};
use tandem_repository::layout::IndexRecord;
use tandem_state::ClusterState;
use tandem_state::snapshots::{RunningSnapshot, ShardOutcome, ShardSnapshotStats, Stop};

/// A request for the status of snapshots.
#[derive(Clone, Debug, Default)]
pub struct StatusRequest {
    /// The repository; `None` for all.
    pub repository: Option<String>,
    /// The snapshots; empty for those that are running.
    pub snapshots: Vec<String>,
    /// The indices to report, if a single snapshot is requested; empty for all.
    pub indices: Vec<String>,
    /// Whether missing snapshots and indices are left out.
    pub ignore_unavailable: bool,
}

/// The status of one snapshot.
#[derive(Clone, Debug)]
pub struct SnapshotStatus {
    /// The repository.
    pub repository: String,
    /// The snapshot.
    pub info: SnapshotInfo,
    /// OpenSearch's name for its state in this API.
    pub state: &'static str,
    /// The shards of each index.
    pub indices: BTreeMap<String, Vec<ShardStatus>>,
}

/// The status of one shard.
#[derive(Clone, Debug)]
pub struct ShardStatus {
    /// Its stage.
    pub stage: Stage,
    /// Its statistics.
    pub stats: ShardSnapshotStats,
    /// The node that copies it, or that failed to.
    pub node: Option<NodeId>,
    /// Why it failed.
    pub reason: Option<String>,
}

/// The stage of a shard snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// It is waiting for its primary, or is queued.
    Init,
    /// It is being copied.
    Started,
    /// It is in the repository.
    Done,
    /// It has failed.
    Failure,
}

/// The shard snapshots running in the cluster, by snapshot UUID, index name and shard.
type Copies = BTreeMap<(String, String, u32), (NodeId, ShardSnapshotStats)>;

impl ShardStatus {
    fn of(outcome: &ShardOutcome) -> Self {
        match outcome {
            ShardOutcome::Done { stats, .. } => Self {
                stage: Stage::Done,
                stats: *stats,
                node: None,
                reason: None,
            },
            ShardOutcome::Failed { node, reason } => Self {
                stage: Stage::Failure,
                stats: ShardSnapshotStats::default(),
                node: node.clone(),
                reason: Some(reason.clone()),
            },
        }
    }
}

/// Returns the status of the named snapshots, or of the running ones.
///
/// # Errors
/// No such repository, snapshot or index; more shards than
/// `snapshot.max_shards_allowed_in_status_api`.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: StatusRequest,
) -> Result<Vec<SnapshotStatus>> {
    if !request.indices.is_empty() && request.snapshots.len() != 1 {
        return Err(Error::invalid_request(format!(
            "index list filter is supported only when a single 'snapshot' is passed, but found 'snapshot' param = [[{}]]",
            request.snapshots.join(", ")
        )));
    }
    let state = services.cluster.read_index(context).await?;
    let mut chosen = choose(services, &state, &request).await?;
    if !request.indices.is_empty() {
        for (repository, info) in &mut chosen {
            keep_indices(repository, info, &request)?;
        }
    }
    let any_runs = chosen
        .iter()
        .any(|(_, info)| info.state == SnapshotState::InProgress);
    let copies = if any_runs {
        copies(services, context, &state).await
    } else {
        Copies::new()
    };
    let mut found = Vec::new();
    let mut shards = 0;
    for (repository, info) in chosen {
        let status = match state.snapshots.running.get(&info.header.uuid) {
            Some(running) => of_running(running, info, &copies),
            None => of_ended(services, &state, repository, info).await?,
        };
        shards += status.indices.values().map(Vec::len).sum::<usize>();
        let limit = MAX_SNAPSHOT_STATUS_SHARDS.get(&state);
        if shards > limit {
            let reason = format!(
                "[{}:{}] Total shard count is more than the maximum allowed value of shard count [{limit}] for snapshot status request. Try \
                 narrowing down the request by using a snapshot list or an index list for a singular snapshot.",
                status.repository, status.info.header.name
            );
            return Err(Error::named("circuit_breaking_exception", 429, reason));
        }
        found.push(status);
    }
    Ok(found)
}

/// Returns the requested snapshots, each with the name of its repository.
async fn choose(
    services: &Services,
    state: &ClusterState,
    request: &StatusRequest,
) -> Result<Vec<(String, SnapshotInfo)>> {
    let repository = request.repository.as_deref().filter(|name| *name != "_all");
    let mut running = Vec::new();
    for snapshot in state
        .snapshots
        .running
        .values()
        .filter(|snapshot| repository.is_none_or(|name| name == snapshot.repository))
    {
        running.push((snapshot.repository.clone(), SnapshotInfo::running(snapshot)));
    }
    running.sort_by_key(|(_, info)| info.header.start_millis);
    let repository = if request.snapshots.is_empty() {
        None
    } else {
        repository
    };
    let Some(repository) = repository else {
        running.retain(|(_, info)| {
            request.snapshots.is_empty() || request.snapshots.contains(&info.header.name)
        });
        return Ok(running);
    };
    let all_run = request
        .snapshots
        .iter()
        .all(|name| running.iter().any(|(_, info)| info.header.name == *name));
    let known = if all_run {
        running.into_iter().map(|(_, info)| info).collect()
    } else {
        all(services, state, repository).await?
    };
    let mut chosen = Vec::new();
    for name in &request.snapshots {
        match known.iter().rfind(|info| info.header.name == *name) {
            Some(info) => chosen.push((repository.to_owned(), info.clone())),
            None if request.ignore_unavailable => {}
            None => return Err(missing(repository, name)),
        }
    }
    Ok(chosen)
}

fn keep_indices(repository: &str, info: &mut SnapshotInfo, request: &StatusRequest) -> Result<()> {
    if let Some(absent) = request
        .indices
        .iter()
        .find(|name| !request.ignore_unavailable && !info.indices.contains(name))
    {
        let index = format!("{absent} and possibly more indices");
        let detail = format!(
            "indices [{index}] missing in snapshot [{}] of repository [{repository}]",
            info.header.name
        );
        return Err(Error::Named {
            name: "index_not_found_exception".into(),
            status: 404,
            reason: format!("no such index [{index}]"),
            cause: Some(Box::new(Error::illegal_argument(detail))),
        });
    }
    info.indices.retain(|name| request.indices.contains(name));
    Ok(())
}

/// Asks the data nodes for their running shard snapshots. Omits nodes that do not respond.
async fn copies(services: &Services, context: &Context, state: &ClusterState) -> Copies {
    let nodes: Vec<&NodeId> = state
        .nodes
        .values()
        .filter(|node| node.is_data())
        .map(|node| &node.id)
        .collect();
    let asked: Vec<_> = nodes
        .iter()
        .map(|node| ask(services, context, node, GetProgress, STATS_TIMEOUT))
        .collect();
    let responses = tandem_common::join_all(asked).await;
    let mut found = Copies::new();
    for (node, response) in nodes.into_iter().zip(responses) {
        if let Ok(copies) = response {
            found.extend(
                copies
                    .into_iter()
                    .map(|(shard, stats)| (shard, (node.clone(), stats))),
            );
        }
    }
    found
}

fn of_running(running: &RunningSnapshot, info: SnapshotInfo, copies: &Copies) -> SnapshotStatus {
    let mut indices: BTreeMap<String, Vec<ShardStatus>> = BTreeMap::new();
    for (index, shard, outcome) in running.shards().filter(|(index, _, _)| {
        info.indices
            .binary_search_by(|name| name.as_str().cmp(index))
            .is_ok()
    }) {
        let status = match (
            outcome,
            copies.get(&(running.header.uuid.clone(), index.to_owned(), shard)),
        ) {
            (Some(outcome), _) => ShardStatus::of(outcome),
            (None, Some((node, stats))) => {
                let stats = ShardSnapshotStats {
                    millis: clock::wall_millis()
                        .saturating_sub(stats.start_millis)
                        .max(0),
                    ..*stats
                };
                ShardStatus {
                    stage: Stage::Started,
                    stats,
                    node: Some(node.clone()),
                    reason: None,
                }
            }
            (None, None) => ShardStatus {
                stage: Stage::Init,
                stats: ShardSnapshotStats::default(),
                node: None,
                reason: None,
            },
        };
        indices.entry(index.to_owned()).or_default().push(status);
    }
    let state = match running.stopped {
        None => "STARTED",
        Some(Stop::Aborted) => "ABORTED",
        Some(Stop::Failed(_)) => "FAILED",
    };
    SnapshotStatus {
        repository: running.repository.clone(),
        info,
        state,
        indices,
    }
}

async fn of_ended(
    services: &Services,
    state: &ClusterState,
    name: String,
    info: SnapshotInfo,
) -> Result<SnapshotStatus> {
    let mut indices = BTreeMap::new();
    if info.state != SnapshotState::Failed {
        let repository = services.repositories.get(state, &name).await?;
        let manifest = repository
            .manifest(&info.header.uuid)
            .await?
            .ok_or_else(|| missing(&name, &info.header.name))?;
        for index in &info.indices {
            let Some(listed) = manifest.indices.get(index) else {
                continue;
            };
            let record: IndexRecord = repository.require(&listed.record).await?;
            indices.insert(
                index.clone(),
                record.shards.iter().map(ShardStatus::of).collect(),
            );
        }
    }
    Ok(SnapshotStatus {
        repository: name,
        state: info.state.as_str(),
        info,
        indices,
    })
}
