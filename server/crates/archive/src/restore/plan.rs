//! Plans a restore: reads all that leads to its marks, checks that the objects are there, and tries
//! its command on a copy of the state.

use super::definitions::{Changes, PlannedDefinition};
use super::estimate::time_of;
use super::indices::{Indices, PlannedIndex, Restored};
use super::selection::Selection;
use super::shards::decryption_key;
use super::{At, RestoreRequest, last_whole, point_of};
use crate::format::{Catalogue, Key, MarkId};
use crate::read::coverage::{Coverage, Patience};
use crate::read::logs::whole_shards;
use crate::read::refusal;
use crate::read::verify::{Depth, broken_bases, verify_logs};
use crate::write::flush;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::snapshots::restrictions;
use tandem_common::env::clock;
use tandem_common::ids::random_text_id;
use tandem_common::{Context, Error, IndexUuid, Result, blocking};
use tandem_following::CcrServices;
use tandem_repository::Repository;
use tandem_script::renaming::Renaming;
use tandem_security::access;
use tandem_state::archive_restores::{ArchivePoint, RestoreWork};
use tandem_state::command::snapshots::{FromArchive, SnapshotCommand, StartRestore, WholeCluster};
use tandem_state::command::{Command, Facts};
use tandem_state::recovery_order::RestoreWave;
use tandem_state::{AllocationAttempt, ClusterState, IndexState, resolve};

/// What the estimate adds for the commands, and for opening the shards.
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
    /// The first and the last time that can be restored, also in the timelines that failovers join
    /// to it without a gap.
    pub restorable_millis: (i64, i64),
    /// The indices, in the order in which they are restored.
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
pub(super) async fn make(
    services: &CcrServices,
    context: &Context,
    request: &RestoreRequest,
) -> Result<(Plan, StartRestore)> {
    check(&*services.cluster.read_index(context).await?, request)?;
    let renaming = Renaming::new(request.rename.as_ref())?;
    let coverage = await_coverage(services, context, request).await?;
    // The wait may have been long.
    let state = services.cluster.state();
    let mut repository = services
        .repositories
        .get(&state, &request.repository)
        .await?;
    if let Some(millis) = request.ignore_after_millis {
        repository = repository.as_of(millis)?;
    }
    match make_from(
        services,
        context,
        request,
        renaming,
        Arc::clone(&repository),
        coverage,
    )
    .await
    {
        Err(Error::Corrupt { reason }) if request.at != At::BeforeDeletion => {
            let advice = last_whole::advice(&state, repository, request).await;
            Err(Error::Corrupt {
                reason: format!("{reason}{advice}"),
            })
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
    let key = if has_documents {
        decryption_key(&selection.store, &state, request.key.clone()).await?
    } else {
        None
    };
    let mut changes = if request.is_whole() {
        selection.all_definitions().await?
    } else {
        selection.named_definitions(&renaming).await?
    };

    let mut indices = selection.indices(&id, &renaming).await?;
    if !request.is_whole() {
        indices
            .restored
            .iter()
            .try_for_each(|one| authorize_names(services, context, one))?;
    }
    let (work, tracing) = measure(&mut selection, &mut indices).await?;
    let Indices { restored, left_out } = indices;
    if restored.is_empty() && !request.indices.is_empty() && request.definitions.is_empty() {
        let reasons: String = left_out
            .iter()
            .map(|(name, reason)| format!("; [{name}]: {reason}"))
            .collect();
        return Err(refusal(format!("no index is left to restore{reasons}")));
    }

    selection
        .add_analysis_files(&restored, &mut changes)
        .await?;
    selection.warn_of_revoked_access(&changes);
    if !request.is_whole() {
        let compared = restored
            .iter()
            .map(|one| (Arc::clone(&one.archived), one.index.clone()))
            .collect();
        selection
            .warnings
            .extend(restrictions::lifted(services, context, compared, usize::MAX).await?);
    }

    let mut indices: Vec<PlannedIndex> = restored
        .iter()
        .map(|one| planned_index(one, &work[&one.index.name]))
        .collect();
    let newest = restored.iter().map(|one| one.asked).max().max(changes.mark);
    let point = point_of(&selection.store.timeline, newest.unwrap_or(selection.mark));
    let definitions = changes.planned.clone();
    let mut restore = command(id, request, point.clone(), restored, changes, key.as_ref());
    let first_wave = put_in_order(&state, request, &mut restore, &mut indices);
    let estimate = tracing + duration(&state, &work, &first_wave);

    let Selection {
        extent,
        restorable_millis,
        mut warnings,
        ..
    } = selection;
    let copy = ClusterState::clone(&state);
    let tried = restore.clone();
    warnings.extend(blocking::run(move || try_out(copy, &tried)).await?);
    let from_millis = extent.oldest.at_millis;
    let to_millis = extent.newest.at_millis;
    let is_whole = request.is_whole();
    Ok((
        Plan {
            point,
            is_whole,
            from_millis,
            to_millis,
            restorable_millis,
            indices,
            definitions,
            left_out,
            estimate,
            warnings,
        },
        restore,
    ))
}

fn authorize_names(
    services: &CcrServices,
    context: &Context,
    Restored {
        index, archived, ..
    }: &Restored,
) -> Result<()> {
    // Under another name, the saved objects of a tenant would be open to whoever has that name.
    access::refuse_private(
        &services.access,
        context,
        "indices:data/read/search",
        &archived.name,
    )?;
    access::refuse_private(
        &services.access,
        context,
        "indices:data/write/index",
        &index.name,
    )?;
    index.aliases.keys().try_for_each(|alias| {
        access::require_restore_as(&services.access, context, &archived.name, alias)
    })
}

/// Waits for the marks that a request is about. One that confirms a plan names its mark.
async fn await_coverage(
    services: &CcrServices,
    context: &Context,
    request: &RestoreRequest,
) -> Result<Coverage> {
    let (at_millis, patience) = match request.at {
        _ if request.mark.is_some() || request.ignore_after_millis.is_some() => {
            return Ok(Coverage::Unknown);
        }
        At::Latest => (None, Patience::Brief),
        At::Time(millis) => (Some(millis), Patience::Full),
        At::Now | At::BeforeDeletion => (None, Patience::Full),
    };
    if request.at == At::BeforeDeletion
        && services.cluster.state().kept_for_archive().next().is_some()
    {
        // The last writes of a deleted index take more than one mark. The plan finds out whether
        // they have arrived.
        flush::now(services).await;
    }
    Coverage::await_time(
        services,
        context,
        &request.repository,
        request.timeline.as_deref(),
        at_millis,
        patience,
    )
    .await
}

/// Refuses what is wrong whatever the archive holds.
fn check(state: &ClusterState, request: &RestoreRequest) -> Result<()> {
    resolve::refuse_read_only(state)?;
    if request.mark.is_some() && request.timeline.is_none() {
        return Err(Error::illegal_argument("[mark] needs its [timeline]"));
    }
    if !request.is_whole() {
        return Ok(());
    }
    if request.at == At::BeforeDeletion || request.rename.is_some() {
        return Err(Error::illegal_argument(
            "[before_deletion] and [rename_pattern] need [indices] or [definitions]",
        ));
    }
    let archive = || {
        state
            .archive
            .config
            .as_ref()
            .filter(|config| config.is_on)
            .map(|_| "a running archive".to_owned())
    };
    let Some(content) = state.first_content().or_else(archive) else {
        return Ok(());
    };
    let running = if state.snapshots.restores.is_empty() {
        ""
    } else {
        " A restore is running already."
    };
    let advice = "Name [indices] or [definitions] to restore some.";
    let is_unarchived = state.snapshots.archive_restores.restored_from.is_some()
        && state.written_archive().is_none();
    let writes = if is_unarchived {
        " This cluster was restored before, and the writes that it has taken since are not archived yet."
    } else {
        ""
    };
    Err(refusal(format!(
        "a whole cluster is restored only on empty nodes, and this one has {content}. {advice}{running}{writes}"
    )))
}

/// Follows every shard from its base to its mark. Returns the work for each shard by the new name
/// of its index, and how long the nodes take to do the same. An index with a base that lacks a file
/// is moved to `left_out`, if the request allows that.
#[tandem_common::boxed]
async fn measure(
    selection: &mut Selection<'_>,
    indices: &mut Indices,
) -> Result<(BTreeMap<String, Vec<RestoreWork>>, Duration)> {
    let mut by_mark: BTreeMap<MarkId, BTreeSet<IndexUuid>> = BTreeMap::new();
    for one in &indices.restored {
        by_mark
            .entry(one.mark)
            .or_default()
            .insert(one.archived.uuid.clone());
    }

    let mut work = BTreeMap::new();
    let mut requests = Duration::ZERO;
    for (mark, uuids) in by_mark {
        let catalogue = selection.catalogue(mark).await?;
        let began = clock::now();
        let wanted = whole_shards(&selection.store, mark, &catalogue, &uuids)?;
        verify_logs(&selection.store, mark, &catalogue, &wanted, Depth::Quick).await?;
        let broken = broken_bases(&selection.store, &catalogue, &wanted).await?;
        // Each node traces its shards again, and reads their packs.
        requests += clock::now().saturating_duration_since(began) * 2;

        for Restored {
            index, archived, ..
        } in indices.restored.iter().filter(|one| one.mark == mark)
        {
            let name = &archived.name;
            match broken.get(&archived.uuid) {
                None => _ = work.insert(index.name.clone(), shard_work(&catalogue, &archived.uuid)),
                Some(reason) if selection.request.partial => {
                    indices.left_out.push((name.clone(), reason.clone()))
                }
                Some(reason) => {
                    return Err(Error::Corrupt {
                        reason: format!("to go without [{name}], set [partial]: {reason}"),
                    });
                }
            }
        }
    }
    indices
        .restored
        .retain(|one| work.contains_key(&one.index.name));
    Ok((work, requests))
}

/// Returns the work for each shard of an index.
fn shard_work(catalogue: &Catalogue, index: &IndexUuid) -> Vec<RestoreWork> {
    let Some((logs, position)) = catalogue
        .logs
        .get(index)
        .zip(catalogue.positions.get(index))
    else {
        return Vec::new();
    };
    let work = logs
        .iter()
        .zip(&position.shards)
        .map(|(log, end)| RestoreWork {
            shards: 1,
            bytes: log.base.files().map_or(0, |base| base.bytes),
            operations: log
                .base
                .checkpoint()
                .map_or(0, |checkpoint| end.seq_no.0.abs_diff(checkpoint.0)),
        });
    work.collect()
}

fn planned_index(restored: &Restored, shards: &[RestoreWork]) -> PlannedIndex {
    PlannedIndex {
        name: restored.index.name.clone(),
        source: restored.archived.name.clone(),
        at_millis: restored.mark.at_millis,
        shards: restored.index.number_of_shards(),
        bytes: shards.iter().map(|shard| shard.bytes).sum(),
        operations: shards.iter().map(|shard| shard.operations).sum(),
    }
}

/// Sorts the indices of a plan as they will be restored, and adds to the command what its progress
/// needs. Returns the names of the first wave.
fn put_in_order(
    state: &ClusterState,
    request: &RestoreRequest,
    restore: &mut StartRestore,
    planned: &mut [PlannedIndex],
) -> BTreeSet<String> {
    let order = restore.order(state);
    let positions: BTreeMap<&String, usize> = order.iter().map(|(name, _)| name).zip(0..).collect();
    planned.sort_by_key(|index| positions[&index.name]);

    let uuids: BTreeMap<&String, &IndexUuid> = restore
        .indices
        .iter()
        .map(|index| (&index.name, &index.uuid))
        .collect();
    let work = |index: &PlannedIndex| RestoreWork {
        shards: index.shards,
        bytes: index.bytes,
        operations: index.operations,
    };
    if let Some(archive) = &mut restore.archive {
        archive.work = planned
            .iter()
            .map(|index| (uuids[&index.name].clone(), work(index)))
            .collect();
        archive.request_digest.clone_from(&request.digest);
    }
    order
        .into_iter()
        .filter(|(_, rank)| rank.wave == Some(RestoreWave::First))
        .map(|(name, _)| name)
        .collect()
}

/// Estimates the time for all shards. The others wait for those of the `first_wave`.
fn duration(
    state: &ClusterState,
    work: &BTreeMap<String, Vec<RestoreWork>>,
    first_wave: &BTreeSet<String>,
) -> Duration {
    let mut first = Vec::new();
    let mut rest = Vec::new();
    for (name, shards) in work {
        let wave = if first_wave.contains(name) {
            &mut first
        } else {
            &mut rest
        };
        wave.extend(shards.iter().copied());
    }
    let nodes = state.nodes.values().filter(|node| node.is_data()).count();
    FIXED_TIME + time_of(&first, nodes) + time_of(&rest, nodes)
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
    let closed = restored
        .iter()
        .filter(|one| is_whole && one.archived.state == IndexState::Close)
        .map(|one| one.index.name.clone())
        .collect();
    let managed_of = |one: &Restored| {
        one.managed
            .as_ref()
            .or_else(|| changes.managed.get(&one.archived.uuid))
            .cloned()
    };
    let managed = restored
        .iter()
        .filter_map(|one| Some((one.index.name.clone(), managed_of(one)?)))
        .collect();
    // Single indices get no policy: the one that has deleted them would do so again.
    let cluster = is_whole.then_some(WholeCluster {
        managed,
        settings: changes.own_settings,
    });
    StartRestore {
        id,
        repository: request.repository.clone(),
        snapshot: point.timeline.clone(),
        snapshot_uuid: point.mark.to_string(),
        indices: restored.into_iter().map(|one| one.index).collect(),
        keep_aliases: false,
        unarchived: BTreeSet::new(),
        global_state: None,
        key: None,
        archive: Some(Box::new(FromArchive {
            point,
            definitions: changes.changes,
            closed,
            cluster,
            key: key.map(Key::text),
            work: Vec::new(),
            request_digest: None,
        })),
    }
}

/// Applies the command to a copy of the state, so that a dry run meets its refusals. Returns
/// warnings of indices that no node takes.
fn try_out(mut state: ClusterState, restore: &StartRestore) -> Result<Vec<String>> {
    let command = Command::Snapshot(Box::new(SnapshotCommand::StartRestore(restore.clone())));
    command.apply(&mut state, &mut Facts::new(0, clock::wall_millis()))?;
    let is_refused = |uuid: &IndexUuid| {
        let why = state
            .primary(uuid, 0)
            .filter(|primary| !primary.is_assigned())
            .and_then(|primary| primary.unassigned.as_ref());
        why.is_some_and(|why| why.last_attempt == AllocationAttempt::Refused)
    };
    let refused = restore.indices.iter().filter(|index| {
        state
            .indices
            .get(&index.name)
            .is_some_and(|placed| is_refused(&placed.uuid))
    });
    let advice =
        "if its allocation filters name other nodes, drop them with [ignore_index_settings]";
    Ok(refused
        .map(|index| format!("no node accepts [{}] now; {advice}", index.name))
        .collect())
}
