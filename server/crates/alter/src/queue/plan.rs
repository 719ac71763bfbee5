//! The one plan of an alter of several indices.

use super::{has_definitions, reason_to_skip, templates};
use crate::control::{ALTER, check_rate};
use crate::plan::{self, SAMPLE_DOCUMENTS, require_permissions};
use crate::primaries::GetDiskSpace;
use crate::repeats::{self, EarlierRun, PIPELINE_HAS_RUN};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_api::alter::{AlterPlan, AlterRequest, SkippedIndex};
use tandem_common::settings::catalogue::DISK_THRESHOLD;
use tandem_common::units::format_bytes;
use tandem_common::{Context, Error, ErrorClass, Result, join_in_batches};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::allocation::watermarks::Watermarks;
use tandem_state::alter_queue::QueuedIndex;
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};
use tandem_state::{ClusterState, DiskLevel, IndexMetadata, index_names};

/// The names are kept in the cluster state, and each index is planned within the request.
const INDICES_MAX: usize = 1_000;
const PLANNED_AT_ONCE: usize = 8;
/// The indices share one sample, but each has at least this many documents in it.
const SAMPLE_DOCUMENTS_MIN: usize = 50;

enum Planned {
    Altered(AlterPlan),
    Skipped(String),
}

/// Returns the plan, and the indices to alter in the order of their turns.
#[tandem_common::boxed]
pub(super) async fn make(
    services: &CcrServices,
    context: &Context,
    expression: &str,
    request: &AlterRequest,
) -> Result<(AlterPlan, Vec<QueuedIndex>)> {
    check_rate(request.documents_per_second)?;
    let state = services.cluster.state();
    let indices = in_turn(&state, named(services, context, &state, expression, ALTER)?);
    if indices.len() > INDICES_MAX {
        let count = indices.len();
        return Err(Error::illegal_argument(format!(
            "[{expression}] names [{count}] indices; alter at most [{INDICES_MAX}] at a time"
        )));
    }
    for index in &indices {
        access::require_index(&services.access, context, &[ALTER], &index.name)?;
        require_permissions(services, context, &index.name, request)?;
    }

    let sample_documents = (SAMPLE_DOCUMENTS / indices.len().max(1)).max(SAMPLE_DOCUMENTS_MIN);
    let planning: Vec<_> = indices
        .iter()
        .map(|index| plan_one(services, context, index, request, sample_documents))
        .collect();
    let mut plans = Vec::new();
    let mut skipped = Vec::new();
    let mut queued = Vec::new();
    let mut copied_bytes = 0;
    for (index, planned) in indices
        .iter()
        .zip(join_in_batches(PLANNED_AT_ONCE, planning).await)
    {
        match planned? {
            Planned::Skipped(reason) => skipped.push(SkippedIndex {
                index: index.name.clone(),
                reason,
            }),
            Planned::Altered(plan) => {
                copied_bytes += plan.size_in_bytes
                    * u64::from(
                        state
                            .data_nodes()
                            .min(index.number_of_replicas().saturating_add(1)),
                    );
                plans.push(plan);
                queued.push(QueuedIndex {
                    name: index.name.clone(),
                    creation_date: index.creation_date,
                });
            }
        }
    }

    let mut whole = summed_up(expression, plans, skipped);
    whole
        .warnings
        .extend(templates::warnings(&state, &indices, request)?);
    if queued.len() > 1
        && would_reach_high_watermark(services, context, &state, copied_bytes).await?
    {
        whole.warnings.push(format!(
            "the old indices are kept beside the new ones, which need about {} together. A disk will reach the high watermark, at which \
             the oldest deleted indices are purged before their time, also those that were deleted otherwise",
            format_bytes(copied_bytes)
        ));
    }
    if state
        .alter_queues
        .get(expression)
        .is_some_and(|queue| queue.is_running())
    {
        whole.blockers = vec![format!("[{expression}] is being altered already")];
    }
    Ok((whole, queued))
}

/// Returns the indices that an expression stands for, for a caller who needs `action` on them.
pub(super) fn named(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    expression: &str,
    action: &str,
) -> Result<Vec<Arc<IndexMetadata>>> {
    let options = IndicesOptions {
        allow_no_indices: false,
        expand_closed: true,
        ..IndicesOptions::default()
    };
    let names = IndexNames {
        names: expression.split(',').map(str::to_owned).collect(),
        options,
    };
    let names = access::cut(&services.access, context, &[action], &names)?;
    resolve::indices(state, &names, Purpose::Metadata)
}

/// Whether a disk reaches the high watermark if the data nodes share `added_bytes` evenly.
#[tandem_common::boxed]
async fn would_reach_high_watermark(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    added_bytes: u64,
) -> Result<bool> {
    let share = added_bytes / u64::from(state.data_nodes().max(1));
    let watermarks = Watermarks::new(state);
    let data_nodes: Vec<_> = state
        .nodes
        .values()
        .filter(|node| node.is_data() && DISK_THRESHOLD.get(state))
        .collect();
    for node in data_nodes {
        let (total, available) =
            ask(services, context, &node.id, GetDiskSpace, STATS_TIMEOUT).await?;
        if watermarks.has_reached(
            DiskLevel::High,
            &state
                .disk_usage_with(&node.id, total, available)
                .after_adding(share),
        ) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[tandem_common::boxed]
async fn plan_one(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    request: &AlterRequest,
    sample_documents: usize,
) -> Result<Planned> {
    let state = services.cluster.state();
    let earlier = repeats::earlier_run(&state, index, request);
    if earlier == Some(EarlierRun::Same) && has_definitions(&state, index, request) {
        return Ok(Planned::Skipped(PIPELINE_HAS_RUN.to_owned()));
    }

    let planned = match reason_to_skip(services, index, request) {
        Ok(Some(reason)) => return Ok(Planned::Skipped(reason)),
        Ok(None) => plan::make(services, context, &index.name, request, sample_documents).await,
        Err(error) => Err(error),
    };
    match planned {
        Ok((mut plan, _)) => {
            plan.blockers
                .extend(earlier.map(|run| run.blocker(request)));
            Ok(Planned::Altered(plan))
        }
        Err(Error::IndexNotFound { .. }) => Ok(Planned::Skipped("it was deleted".to_owned())),
        // The request may fit some of the indices, as when only they have an analyzer. The plan
        // names the others.
        Err(error) if error.class() == ErrorClass::Invalid => Ok(Planned::Altered(AlterPlan {
            index: index.name.clone(),
            blockers: vec![error.to_string()],
            ..AlterPlan::default()
        })),
        Err(error) => Err(error),
    }
}

/// Puts the write indices first, so that new documents get the new types soon. The others follow,
/// the newest first. Pure.
fn in_turn(state: &ClusterState, mut indices: Vec<Arc<IndexMetadata>>) -> Vec<Arc<IndexMetadata>> {
    let groups: BTreeSet<&str> = indices
        .iter()
        .flat_map(|index| {
            index
                .aliases
                .keys()
                .map(String::as_str)
                .chain(index.backed_stream())
        })
        .collect();
    let written: BTreeSet<String> = groups
        .into_iter()
        .filter_map(|name| index_names::write_index(state, name).ok())
        .map(|index| index.name.clone())
        .collect();
    indices.sort_by_cached_key(|index| {
        Reverse((
            written.contains(&index.name),
            index.creation_date,
            index.name.clone(),
        ))
    });
    indices
}

/// Returns the plan of all indices. A sentence that several of them share stands once. Pure.
fn summed_up(expression: &str, plans: Vec<AlterPlan>, skipped: Vec<SkippedIndex>) -> AlterPlan {
    let with_indices = |sentences: fn(&AlterPlan) -> &Vec<String>| -> Vec<String> {
        let mut found: Vec<(&String, Vec<&str>)> = Vec::new();
        for plan in &plans {
            for sentence in sentences(plan) {
                match found.iter_mut().find(|(known, _)| *known == sentence) {
                    Some((_, indices)) => indices.push(&plan.index),
                    None => found.push((sentence, vec![&plan.index])),
                }
            }
        }
        let shown = found
            .into_iter()
            .map(|(sentence, indices)| match indices.as_slice() {
                [only] => format!("[{only}]: {sentence}"),
                several => format!(
                    "[{}] and {} more: {sentence}",
                    several[0],
                    several.len() - 1
                ),
            });
        shown.collect()
    };

    AlterPlan {
        index: expression.to_owned(),
        documents: plans.iter().map(|plan| plan.documents).sum(),
        size_in_bytes: plans.iter().map(|plan| plan.size_in_bytes).sum(),
        shards_before: plans.iter().map(|plan| plan.shards_before).sum(),
        shards_after: plans.iter().map(|plan| plan.shards_after).sum(),
        changes: with_indices(|plan| &plan.changes),
        sampled: plans.iter().map(|plan| plan.sampled).sum(),
        refused: Vec::new(),
        blockers: with_indices(|plan| &plan.blockers),
        warnings: with_indices(|plan| &plan.warnings),
        indices: Some(plans),
        skipped: Some(skipped),
    }
}
