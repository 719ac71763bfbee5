//! Plans a restore: reads all that leads to its marks, checks that the objects are there, and tries its command on a copy of the state.

use super::definitions::{Changes, PlannedDefinition};
use super::indices::{Indices, PlannedIndex, Restored};
use super::selection::Selection;
use super::shards::decryption_key;
use super::{At, RestoreRequest, last_whole, point_of};
use crate::format::{Catalogue, Key, MarkId};
use crate::read::coverage::{Coverage, Patience};
use crate::read::logs::whole_shards;
use crate::read::refusal;
use crate::read::verify::{Depth, verify};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::snapshots::restrictions;
use tandem_common::env::clock;
use tandem_common::ids::random_text_id;
use tandem_common::{Context, Error, IndexUuid, Result, blocking, feature_level};
use tandem_following::CcrServices;
use tandem_repository::Repository;
use tandem_script::renaming::Renaming;
use tandem_security::access;
use tandem_state::archive_restores::ArchivePoint;
use tandem_state::command::snapshots::{FromArchive, SnapshotCommand, StartRestore, WholeCluster};
use tandem_state::command::{Command, Facts};
use tandem_state::{AllocationAttempt, ClusterState, IndexState, resolve};

/// What the estimate assumes: the bytes of bases that a node copies in a second, the operations that a shard replays in a second, and how
/// many shards of a node do so side by side.
const BYTES_PER_SECOND: u64 = 80 << 20;
const OPERATIONS_PER_SECOND: u64 = 10_000;
const SHARDS_PER_NODE: u64 = 2;
/// What it adds for the commands, and for opening the shards.
const FIXED_TIME: Duration = Duration::from_secs(1);

/// What a restore does.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The mark that it restores. If there are several, the newest.
    pub point: ArchivePoint,
    /// Whether it restores the whole cluster.
    pub is_whole: bool,
    /// The oldest time of the timeline, in epoch milliseconds.
    pub from_millis: i64,
    /// The newest one.
    pub to_millis: i64,
    /// The indices.
    pub indices: Vec<PlannedIndex>,
    /// The definitions.
    pub definitions: Vec<PlannedDefinition>,
    /// The indices that are not restored, each with the reason.
    pub left_out: Vec<(String, String)>,
    /// About how long it takes until the primaries serve.
    pub estimate: Duration,
    /// What the operator should know first.
    pub warnings: Vec<String>,
}

/// Returns the plan, and the command that carries it out.
#[tandem_common::boxed]
pub(super) async fn make(services: &CcrServices, context: &Context, request: &RestoreRequest) -> Result<(Plan, StartRestore)> {
    check(&*services.cluster.read_index(context).await?, request)?;
    let renaming = Renaming::new(request.rename.as_ref())?;
    let coverage = await_coverage(services, context, request).await?;
    // The wait may have been long.
    let state = services.cluster.state();
    let mut repository = services.repositories.get(&state, &request.repository).await?;
    if let Some(millis) = request.ignore_after_millis {
        state.require_feature_level(feature_level::RESTORE_IGNORE_AFTER, "[ignore_after]")?;
        repository = repository.as_of(millis)?;
    }
    match make_from(services, context, request, renaming, Arc::clone(&repository), coverage).await {
        Err(Error::Corrupt { reason }) if request.at != At::BeforeDeletion => {
            let advice = last_whole::advice(&state, repository, request).await;
            Err(Error::Corrupt { reason: format!("{reason}{advice}") })
        }
        planned => planned,
    }
}

#[tandem_common::boxed]
async fn make_from(
    services: &CcrServices,
    context: &Context,
    request: &RestoreRequest,
    renaming: Renaming,
    repository: Arc<Repository>,
    coverage: Coverage,
) -> Result<(Plan, StartRestore)> {
    let id = random_text_id();
    let state = services.cluster.state();
    let mut selection = Box::pin(Selection::of(&state, repository, request, &coverage)).await?;
    let has_documents = request.is_whole() || !request.indices.is_empty();
    let key = if has_documents { decryption_key(&selection.shelf, &state, request.key.clone()).await? } else { None };
    let mut changes = if request.is_whole() { selection.all_definitions().await? } else { selection.named_definitions(&renaming).await? };
    let Indices { restored, left_out } = selection.indices(&id, &renaming).await?;
    if restored.is_empty() && !request.indices.is_empty() && request.definitions.is_empty() {
        let reasons: String = left_out.iter().map(|(name, reason)| format!("; [{name}]: {reason}")).collect();
        return Err(refusal(format!("no index is left to restore{reasons}")));
    }
    for Restored { index, archived, .. } in restored.iter().filter(|_| !request.is_whole()) {
        // Under another name, the saved objects of a tenant would be open to whoever has that name.
        access::refuse_private(&services.access, context, "indices:data/read/search", &archived.name)?;
        access::refuse_private(&services.access, context, "indices:data/write/index", &index.name)?;
        for alias in index.aliases.keys() {
            access::require_restore_as(&services.access, context, &archived.name, alias)?;
        }
    }
    selection.add_analysis_files(&restored, &mut changes).await?;
    selection.warn_of_revoked_access(&changes).await;
    if !request.is_whole() {
        let compared = restored.iter().map(|one| (Arc::clone(&one.archived), one.index.clone())).collect();
        selection.warnings.extend(restrictions::lifted(services, context, compared, usize::MAX).await?);
    }
    let (indices, estimate) = measure(&mut selection, &restored).await?;
    let newest = restored.iter().map(|one| one.asked).max().max(changes.mark);
    let point = point_of(&selection.shelf.timeline, newest.unwrap_or(selection.mark));
    let definitions = changes.planned.clone();
    let restore = command(id, request, point.clone(), restored, changes, key.as_ref());
    let Selection { extent, mut warnings, .. } = selection;
    let (copy, tried) = (ClusterState::clone(&state), restore.clone());
    warnings.extend(blocking::run(move || try_out(copy, &tried)).await?);
    let (from_millis, to_millis, is_whole) = (extent.oldest.at_millis, extent.newest.at_millis, request.is_whole());
    Ok((Plan { point, is_whole, from_millis, to_millis, indices, definitions, left_out, estimate, warnings }, restore))
}

/// Waits for the marks that a request is about. One that confirms a plan names its mark.
async fn await_coverage(services: &CcrServices, context: &Context, request: &RestoreRequest) -> Result<Coverage> {
    let (at_millis, patience) = match request.at {
        _ if request.mark.is_some() || request.ignore_after_millis.is_some() => return Ok(Coverage::Unknown),
        At::Latest => (None, Patience::Brief),
        At::Time(millis) => (Some(millis), Patience::Full),
        At::Now | At::BeforeDeletion => (None, Patience::Full),
    };
    Coverage::await_time(services, context, &request.repository, request.timeline.as_deref(), at_millis, patience).await
}

/// Refuses what is wrong whatever the archive holds.
fn check(state: &ClusterState, request: &RestoreRequest) -> Result<()> {
    state.require_feature_level(feature_level::ARCHIVE, "the archive")?;
    resolve::refuse_read_only(state)?;
    if request.mark.is_some() && request.timeline.is_none() {
        return Err(Error::illegal_argument("[mark] needs its [timeline]"));
    }
    if !request.is_whole() {
        return Ok(());
    }
    if request.at == At::BeforeDeletion || request.rename.is_some() {
        return Err(Error::illegal_argument("[before_deletion] and [rename_pattern] need [indices] or [definitions]"));
    }
    let archive = || state.archive.config.as_ref().filter(|config| config.is_on).map(|_| "a running archive".to_owned());
    let Some(content) = state.first_content().or_else(archive) else { return Ok(()) };
    let running = if state.snapshots.restores.is_empty() { "" } else { " A restore is running already." };
    let advice = "Name [indices] or [definitions] to restore some.";
    Err(refusal(format!("a whole cluster is restored only on empty nodes, and this one has {content}. {advice}{running}")))
}

/// Follows every shard from its base to its mark. Returns the size of each index, and the estimate.
#[tandem_common::boxed]
async fn measure(selection: &mut Selection<'_>, restored: &[Restored]) -> Result<(Vec<PlannedIndex>, Duration)> {
    let mut by_mark: BTreeMap<MarkId, BTreeSet<IndexUuid>> = BTreeMap::new();
    for one in restored {
        by_mark.entry(one.mark).or_default().insert(one.archived.uuid.clone());
    }
    let (mut planned, mut shards, mut requests) = (Vec::new(), Vec::new(), Duration::ZERO);
    for (mark, uuids) in by_mark {
        let (catalogue, began) = (selection.catalogue(mark).await?, clock::now());
        let wanted = whole_shards(&selection.shelf, mark, &catalogue, &uuids)?;
        verify(&selection.shelf, mark, &catalogue, &wanted, Depth::Quick).await?;
        // Each node traces its shards again, and reads their packs.
        requests += clock::now().saturating_duration_since(began) * 2;
        for Restored { index, archived, .. } in restored.iter().filter(|one| one.mark == mark) {
            let work = shard_sizes(&catalogue, &archived.uuid);
            planned.push(PlannedIndex {
                name: index.name.clone(),
                source: archived.name.clone(),
                at_millis: mark.at_millis,
                shards: index.number_of_shards(),
                bytes: work.iter().map(|(bytes, _)| bytes).sum(),
                operations: work.iter().map(|(_, operations)| operations).sum(),
            });
            shards.extend(work);
        }
    }
    let nodes = selection.state.nodes.values().filter(|node| node.is_data()).count();
    Ok((planned, FIXED_TIME + requests + time_of(&shards, nodes as u64)))
}

/// Returns the shards of an index, each as the size of its base and the number of operations after it.
fn shard_sizes(catalogue: &Catalogue, index: &IndexUuid) -> Vec<(u64, u64)> {
    let Some((logs, position)) = catalogue.logs.get(index).zip(catalogue.positions.get(index)) else { return Vec::new() };
    let sizes = logs.iter().zip(&position.shards).map(|(log, end)| {
        let operations = log.base.checkpoint().map_or(0, |checkpoint| end.seq_no.0.abs_diff(checkpoint.0));
        (log.base.files().map_or(0, |base| base.bytes), operations)
    });
    sizes.collect()
}

/// Estimates how long shards take, each given as the size of its base and its operations. No shard is shared between nodes. Pure.
fn time_of(shards: &[(u64, u64)], nodes: u64) -> Duration {
    let millis = |amount: u64, per_second: u64| amount.saturating_mul(1_000) / per_second;
    let (mut all, mut longest) = (0u64, 0);
    for &(bytes, operations) in shards {
        let (copy, replay) = (millis(bytes, BYTES_PER_SECOND), millis(operations, OPERATIONS_PER_SECOND));
        all = all.saturating_add(copy + replay / SHARDS_PER_NODE);
        longest = (copy + replay).max(longest);
    }
    Duration::from_millis((all / nodes.max(1)).max(longest))
}

fn command(
    id: String,
    request: &RestoreRequest,
    point: ArchivePoint,
    restored: Vec<Restored>,
    changes: Changes,
    key: Option<&Key>,
) -> StartRestore {
    let is_whole = request.is_whole();
    let closed =
        restored.iter().filter(|one| is_whole && one.archived.state == IndexState::Close).map(|one| one.index.name.clone()).collect();
    let managed_of = |one: &Restored| one.managed.as_ref().or_else(|| changes.managed.get(&one.archived.uuid)).cloned();
    let managed = restored.iter().filter_map(|one| Some((one.index.name.clone(), managed_of(one)?))).collect();
    // Single indices get no policy: the one that has deleted them would do so again.
    let cluster = is_whole.then_some(WholeCluster { managed, settings: changes.own_settings });
    StartRestore {
        id,
        repository: request.repository.clone(),
        snapshot: point.timeline.clone(),
        snapshot_uuid: point.mark.to_string(),
        indices: restored.into_iter().map(|one| one.index).collect(),
        keep_aliases: false,
        global_state: None,
        archive: Some(Box::new(FromArchive { point, definitions: changes.changes, closed, cluster, key: key.map(Key::text) })),
    }
}

/// Applies the command to a copy of the state, so that a dry run meets its refusals. Returns warnings of indices that no node takes.
fn try_out(mut state: ClusterState, restore: &StartRestore) -> Result<Vec<String>> {
    let command = Command::Snapshot(Box::new(SnapshotCommand::StartRestore(restore.clone())));
    command.apply(&mut state, &mut Facts::new(0, clock::wall_millis()))?;
    let is_refused = |uuid: &IndexUuid| {
        let why = state.primary(uuid, 0).filter(|primary| !primary.is_assigned()).and_then(|primary| primary.unassigned.as_ref());
        why.is_some_and(|why| why.last_attempt == AllocationAttempt::Refused)
    };
    let refused = restore.indices.iter().filter(|index| state.indices.get(&index.name).is_some_and(|placed| is_refused(&placed.uuid)));
    let advice = "if its allocation filters name other nodes, drop them with [ignore_index_settings]";
    Ok(refused.map(|index| format!("no node accepts [{}] now; {advice}", index.name)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_nodes_help_only_as_far_as_there_are_shards() {
        let shard = (BYTES_PER_SECOND, 2 * OPERATIONS_PER_SECOND);
        for (shards, nodes, seconds) in [(0, 1, 0), (1, 3, 3), (6, 1, 12), (6, 3, 4), (6, 12, 3)] {
            assert_eq!(time_of(&vec![shard; shards], nodes), Duration::from_secs(seconds), "{shards} {nodes}");
        }
    }
}
