//! Undoes a delete by query in the live indices: the documents that were deleted while it ran come
//! back, unless their ids were written or deleted since.
//!
//! It stores no progress, and needs none. A document that has come back was written since its
//! deletion, so a repeated restore skips it.

mod candidates;
mod deletion;
mod elsewhere;
mod shard;

pub(crate) use shard::HANDLERS;
pub use shard::ShardOrder;

use super::deletions::require_archived;
use super::{At, RestoreRequest};
use crate::format::{Catalogue, Key};
use crate::read::coverage::{Coverage, Patience};
use crate::read::refusal;
use crate::read::timelines::{Period, Survey, own_timeline};
use crate::scratch::detached;
use deletion::IndexDeletion;
use elsewhere::LaterWrites;
use serde::{Deserialize, Serialize};
use shard::RestoreDocuments;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::broadcast::{self, BroadcastAction};
use tandem_action::ask::ask;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{
    Action, Context, Error, HistoryId, IndexUuid, NodeId, Result, SeqNo, Subject, feature_level,
    join_all, log,
};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::by_query::{ByQueryStage, ByQueryTask};
use tandem_state::{ClusterState, IndexMetadata, IndexState, resolve};

const ACTION: Action = Action("internal:archive/restore_documents");
const WRITE: &str = "indices:data/write/index";
const PUT_MAPPING: &str = "indices:admin/mapping/put";
/// How long one shard may take.
const SHARD_TIMEOUT: Duration = Duration::from_secs(24 * 3_600);

/// Which deleted documents to restore.
#[derive(Clone)]
pub struct DocumentsRequest {
    /// Its repository, indices and key count, and its time, after which the first delete by query
    /// is undone.
    pub selection: RestoreRequest,
    /// The id of the delete by query that a plan has shown. Unless it is among the latest, the time
    /// must lead to it.
    pub task: Option<String>,
    /// Whether it only counts.
    pub is_dry_run: bool,
}

/// What has become of deleted documents, or would.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentCounts {
    /// Those that are back. A dry run also counts deletes that found no document.
    pub restored: u64,
    /// Those whose ids were written or deleted since.
    pub skipped: u64,
    /// Those that the index refuses now.
    pub failed: u64,
    /// The type of the first such refusal.
    pub failure_type: Option<String>,
}

/// The outcome for one index.
#[derive(Clone, Debug)]
pub struct IndexReport {
    /// Its name.
    pub name: String,
    /// The sums of the shards that have finished.
    pub counts: DocumentCounts,
    /// Why a shard has not.
    pub error: Option<Error>,
}

/// What a restore of documents has done, or would do.
#[derive(Clone, Debug)]
pub struct DocumentsReport {
    /// The delete by query.
    pub task: ByQueryTask,
    /// The time that selects it, if any does.
    pub at_millis: Option<i64>,
    /// The restore points between which all deletes are undone.
    pub from_millis: i64,
    /// See `from_millis`.
    pub to_millis: i64,
    /// Its indices.
    pub indices: Vec<IndexReport>,
    /// What the operator should know first.
    pub warnings: Vec<String>,
}

/// Restores the documents, or counts them. Once a restore has begun, it goes on without its caller.
///
/// # Errors
/// `archive_restore_exception` with the reason; `security_exception`; an index takes no writes. A
/// shard that fails is an error only in a dry run.
#[tandem_common::boxed]
pub async fn execute(
    services: &CcrServices,
    context: &Context,
    request: &DocumentsRequest,
) -> Result<DocumentsReport> {
    access::require_restorer(&services.access, context)?;
    let selection = &request.selection;
    let state = services.cluster.read_index(context).await?;
    resolve::refuse_read_only(&state)?;

    let mut warnings = selection.warnings.clone();
    let periods = open_periods(services, context, selection).await?;
    let state = services.cluster.state();
    let listed = deletion::list(&state, &periods, selection, &mut warnings).await?;
    let deletions = deletion::choose(&listed, selection, request.task.as_deref())?;
    let at_millis = deletions
        .first()
        .and_then(|first| deletion::selecting_millis(&listed, first));

    let mut undone = Vec::new();
    let mut orders = Vec::new();
    let mut to_millis = i64::MIN;
    for deletion in &deletions {
        authorize(services, context, &deletion.name)?;
        let Some(index) = state.indices.get(&deletion.name) else {
            warnings.push(format!(
                "[{}] no longer exists, so its documents do not come back",
                deletion.name
            ));
            continue;
        };
        check(&state, index, deletion)?;
        let may_add_fields =
            access::allows_index(&services.access, context, &[PUT_MAPPING], &index.name);
        let (end_millis, after) = deletion.catalogue_after(&periods).await?;
        to_millis = to_millis.max(end_millis);
        warnings.extend(deletion::other_requests(&listed, deletion, end_millis));
        let siblings = elsewhere::siblings(&state, index);
        warnings.extend(rewritten_elsewhere(&state, index, &siblings, request));
        let later = later_writes(services, context, &periods, deletion, &siblings).await?;
        for order in shard_orders(request, &periods, index, deletion, &after).await? {
            orders.push((
                undone.len(),
                ShardOrder {
                    may_add_fields,
                    elsewhere: later.clone(),
                    ..order
                },
            ));
        }
        undone.push(deletion);
    }
    let Some(first) = undone.first() else {
        return Err(refusal(warnings.join("; ")));
    };

    let reports = undone
        .iter()
        .map(|one| IndexReport {
            name: one.name.clone(),
            counts: DocumentCounts::default(),
            error: None,
        })
        .collect();
    let work = run_orders(services.clone(), orders, reports);
    let indices = if request.is_dry_run {
        work.await?
    } else {
        detached(services, "archive-documents", work).await?
    };
    if request.is_dry_run {
        indices
            .iter()
            .find_map(|index| index.error.clone())
            .map_or(Ok(()), Err)?;
    } else {
        let documents: u64 = indices.iter().map(|index| index.counts.restored).sum();
        log::info!(
            names = first.by_query.task.target,
            documents,
            "deleted documents were restored from the archive"
        );
    }
    warnings.extend(
        undone
            .iter()
            .zip(&indices)
            .filter_map(|(deletion, report)| other_deletes(deletion, &report.counts)),
    );
    Ok(DocumentsReport {
        task: first.by_query.task.clone(),
        at_millis,
        from_millis: first.before.at_millis,
        to_millis,
        indices,
        warnings,
    })
}

/// Waits until the archive has the present, and returns the timelines of this cluster's past,
/// oldest first.
#[tandem_common::boxed]
async fn open_periods(
    services: &CcrServices,
    context: &Context,
    request: &RestoreRequest,
) -> Result<Vec<Period>> {
    let coverage = Coverage::await_time(
        services,
        context,
        &request.repository,
        None,
        None,
        Patience::Full,
    )
    .await?;
    let state = services.cluster.state();
    let repository = services
        .repositories
        .get(&state, &request.repository)
        .await?;
    let survey = Survey::of(&repository).await?;
    let (newest, mut periods) = survey
        .open(repository, None, None, own_timeline(&state))
        .await?;
    if request.at == At::BeforeDeletion {
        require_archived(&state, request, &newest, &coverage).await?;
    }
    periods.reverse();
    periods.push(newest);
    Ok(periods)
}

/// The documents return to their own index, where the rules for its readers apply to them as
/// before.
fn authorize(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    context.audit.add_indices([&index.to_owned()]);
    access::require_restore_as(&services.access, context, index, index)?;
    access::refuse_private(&services.access, context, WRITE, index)?;
    access::require_index(&services.access, context, &[WRITE], index)
}

fn check(state: &ClusterState, index: &IndexMetadata, deletion: &IndexDeletion) -> Result<()> {
    let name = &index.name;
    if index.state == IndexState::Close {
        return Err(Error::IndexClosed {
            index: name.clone(),
            uuid: index.uuid.clone(),
        });
    }
    resolve::refuse_blocked(name, state.write_blocks(index))?;

    let task = &deletion.by_query.task;
    if !deletion.by_query.has_start {
        let time = iso_time(task.started_millis);
        return Err(refusal(format!(
            "the archive lacks the start of the delete by query on [{name}]. Restore it under another name, and give [at] as [{time}]"
        )));
    }
    let now_millis = clock::wall_millis();
    if state
        .by_query
        .records
        .iter()
        .any(|record| record.report.task.id == task.id && record.is_active(now_millis))
    {
        return Err(refusal(format!(
            "the delete by query on [{}] still runs, or has died within two minutes. Cancel its task, or wait for its end",
            task.target
        )));
    }
    let mut records = state
        .by_query
        .records
        .iter()
        .filter(|record| record.report.task.id == task.id && record.index == index.uuid);
    if !deletion.by_query.has_end
        && records.any(|record| matches!(record.report.stage, ByQueryStage::Ended(_)))
    {
        return Err(refusal(format!(
            "the archive lacks the end of the delete by query on [{name}]. Try again once it has caught up, or restore under another name"
        )));
    }
    Ok(())
}

/// Returns a warning if a deleted id may have been written again where the restore, or its dry run,
/// does not look.
fn rewritten_elsewhere(
    state: &ClusterState,
    index: &IndexMetadata,
    siblings: &[Arc<IndexMetadata>],
    request: &DocumentsRequest,
) -> Option<String> {
    let name = &index.name;
    if !siblings.is_empty() && state.feature_level < feature_level::IDS_REWRITTEN_ELSEWHERE {
        return Some(format!(
            "[{name}] is not a write index: an id that was written since to another index is not skipped, and then exists twice"
        ));
    }
    if index.mapping.routing_required() {
        return Some(format!(
            "[{name}] requires routing: an id that was written since to another shard is not skipped, and then exists twice"
        ));
    }
    if !siblings.is_empty() && request.is_dry_run {
        return Some(format!(
            "[{name}] is not a write index: the ids that were written since to another index are counted, but will be skipped"
        ));
    }
    None
}

/// Returns the writes to `siblings` since the restore point of a deletion, and makes them
/// searchable.
#[tandem_common::boxed]
async fn later_writes(
    services: &CcrServices,
    context: &Context,
    periods: &[Period],
    deletion: &IndexDeletion,
    siblings: &[Arc<IndexMetadata>],
) -> Result<Vec<LaterWrites>> {
    let state = services.cluster.state();
    let Some(newest) = periods.last() else {
        return Ok(Vec::new());
    };
    if siblings.is_empty() || state.feature_level < feature_level::IDS_REWRITTEN_ELSEWHERE {
        return Ok(Vec::new());
    }

    let (_, before) = periods[deletion.period].store.open(deletion.before).await?;
    let (_, now) = newest.store.open(newest.extent.newest).await?;
    let refreshed = broadcast::run_unchecked(
        services,
        context,
        &state,
        siblings,
        BroadcastAction::Refresh,
    )
    .await;
    if let Some(failure) = refreshed.failures.into_iter().next() {
        return Err(*failure.reason);
    }
    Ok(elsewhere::later_writes(siblings, &before, &now))
}

/// Returns an order for each shard that has had operations during the request.
#[tandem_common::boxed]
async fn shard_orders(
    request: &DocumentsRequest,
    periods: &[Period],
    index: &IndexMetadata,
    deletion: &IndexDeletion,
    after: &Catalogue,
) -> Result<Vec<ShardOrder>> {
    let name = &index.name;
    let (_, before) = periods[deletion.period].store.open(deletion.before).await?;
    if before
        .positions
        .get(&deletion.uuid)
        .is_none_or(|position| position.lacks.is_some())
    {
        return Err(refusal(format!(
            "the archive did not have all of [{name}] when the delete by query began"
        )));
    }
    let starts = shard_positions(&before, &deletion.uuid);
    let ends = after
        .indices
        .values()
        .find(|index| index.name == *name)
        .map(|index| shard_positions(after, &index.uuid));
    let ends = ends
        .filter(|ends| ends.len() == starts.len() && ends.len() == index.shards.len())
        .ok_or_else(|| replaced(name))?;

    let changed = (0u32..)
        .zip(starts.into_iter().zip(ends))
        .filter(|(_, (start, end))| start != end);
    let order = |(shard, (start, end))| ShardOrder {
        shard: (index.uuid.clone(), shard),
        repository: request.selection.repository.clone(),
        timelines: periods[deletion.period..]
            .iter()
            .map(|period| period.store.timeline.clone())
            .collect(),
        before: deletion.before,
        archived_index: deletion.uuid.clone(),
        start,
        end,
        key: request.selection.key.as_ref().map(Key::text),
        elsewhere: Vec::new(),
        may_add_fields: false,
        is_dry_run: request.is_dry_run,
    };
    Ok(changed.map(order).collect())
}

fn shard_positions(catalogue: &Catalogue, index: &IndexUuid) -> Vec<(HistoryId, SeqNo)> {
    catalogue
        .shards()
        .filter(|(uuid, ..)| *uuid == index)
        .map(|(_, _, log, end)| (log.history.clone(), end.seq_no))
        .collect()
}

/// Sends each order, which comes with the position of its report, to its primary. Each node takes
/// one at a time.
#[tandem_common::boxed]
async fn run_orders(
    services: CcrServices,
    orders: Vec<(usize, ShardOrder)>,
    mut reports: Vec<IndexReport>,
) -> Result<Vec<IndexReport>> {
    let state = services.cluster.state();
    let mut by_node = BTreeMap::<Option<NodeId>, Vec<_>>::new();
    for (position, order) in orders {
        by_node
            .entry(state.primary_node(&order.shard.0, order.shard.1).cloned())
            .or_default()
            .push((position, order));
    }
    let nodes: Vec<_> = by_node
        .into_values()
        .map(|orders| run_in_turn(&services, orders))
        .collect();

    for (position, outcome) in join_all(nodes).await.into_iter().flatten() {
        let IndexReport {
            counts: sum,
            error: first_error,
            ..
        } = &mut reports[position];
        match outcome {
            Ok(counts) => {
                sum.restored += counts.restored;
                sum.skipped += counts.skipped;
                sum.failed += counts.failed;
                sum.failure_type = sum.failure_type.take().or(counts.failure_type);
            }
            Err(error) => _ = first_error.get_or_insert(error),
        }
    }
    Ok(reports)
}

#[tandem_common::boxed]
async fn run_in_turn(
    services: &CcrServices,
    orders: Vec<(usize, ShardOrder)>,
) -> Vec<(usize, Result<DocumentCounts>)> {
    let mut outcomes = Vec::new();
    for (position, order) in orders {
        let context = Context::with_timeout(Subject::Node, ACTION, SHARD_TIMEOUT);
        let node = services
            .cluster
            .state()
            .primary_node(&order.shard.0, order.shard.1)
            .cloned();
        let outcome = match node {
            Some(node) => {
                ask(
                    services,
                    &context,
                    &node,
                    RestoreDocuments(order),
                    SHARD_TIMEOUT,
                )
                .await
            }
            None => Err(Error::UnavailableShards {
                reason: "primary shard is not active".into(),
            }),
        };
        outcomes.push((position, outcome));
    }
    outcomes
}

/// Returns a warning if the counts show that the request was not alone in deleting, or cannot rule
/// it out.
fn other_deletes(deletion: &IndexDeletion, counts: &DocumentCounts) -> Option<String> {
    let name = &deletion.name;
    if !deletion.by_query.has_end {
        return Some(format!(
            "the request has never reported its end, so all deletes in [{name}] until about then are undone"
        ));
    }
    let others =
        (counts.restored + counts.skipped + counts.failed).saturating_sub(deletion.documents);
    (others > 0).then(|| {
        format!(
            "other requests deleted about {others} of these documents in [{name}] at the same time"
        )
    })
}

fn replaced(index: &str) -> Error {
    refusal(format!(
        "[{index}] was altered or created anew since the deletion. Restore the former index under another name"
    ))
}
