//! The requests of clients about an alter of several indices.

use super::plan;
use crate::control::{self, ALTER, MONITOR, reads_all, waiting_seconds};
use crate::submit;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_api::alter::{AlterPlan, AlterRequest, AlterStatus, QueueStatus, SkippedIndex};
use tandem_common::units::iso_time;
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::IndexMetadata;
use tandem_state::alter_queue::{AlterQueue, QueueStop};
use tandem_state::command::alter::{AlterCommand, QueueCommand};

const WARNINGS_MAX: usize = 10;

pub(crate) async fn dry_run(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &AlterRequest,
) -> Result<AlterPlan> {
    Ok(plan::make(services, context, name, request).await?.0)
}

#[tandem_common::boxed]
pub(crate) async fn start(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &AlterRequest,
) -> Result<AlterStatus> {
    let (plan, queued) = plan::make(services, context, name, request).await?;
    control::refuse_blocked(&plan)?;
    // Earlier releases refuse a request with this field.
    let again = request.again
        && services.cluster.state().feature_level
            >= tandem_common::feature_level::RECORDED_PIPELINES;
    let stored = AlterRequest {
        again,
        ..request.clone()
    };
    let queue = AlterQueue {
        id: IndexUuid::random().to_string(),
        request: serde_json::to_string(&stored)
            .map_err(|error| Error::internal(error.to_string()))?,
        documents_per_second: request.documents_per_second,
        pending: queued.into(),
        skipped: plan
            .skipped
            .into_iter()
            .flatten()
            .map(|skipped| (skipped.index, skipped.reason))
            .collect(),
        ..AlterQueue::default()
    };
    submit(
        services,
        context,
        AlterCommand::Queue(name.to_owned(), QueueCommand::Start(Box::new(queue))),
    )
    .await?;
    // Each warning is a header. The dry run has all of them, and those about templates are the
    // last.
    context
        .warnings
        .extend(plan.warnings.into_iter().rev().take(WARNINGS_MAX));
    shown(
        services,
        context,
        name,
        &*find(services, context, name, ALTER)?,
    )
}

#[tandem_common::boxed]
pub(crate) async fn change(
    services: &CcrServices,
    context: &Context,
    name: &str,
    command: QueueCommand,
) -> Result<AlterStatus> {
    find(services, context, name, ALTER)?;
    submit(
        services,
        context,
        AlterCommand::Queue(name.to_owned(), command),
    )
    .await?;
    shown(
        services,
        context,
        name,
        &*find(services, context, name, ALTER)?,
    )
}

/// Returns a queue, if the caller has `action` on all its indices. They may no longer be those that
/// its name stands for.
pub(crate) fn find(
    services: &CcrServices,
    context: &Context,
    name: &str,
    action: &str,
) -> Result<Arc<AlterQueue>> {
    let state = services.cluster.state();
    // The rights that an alias gives end with the index, so a deleted one does not count.
    let is_allowed = |index: &str| {
        !state.indices.contains_key(index)
            || access::allows_index(&services.access, context, &[action], index)
    };
    let found = state
        .alter_queues
        .get(name)
        .filter(|queue| queue.indices().all(is_allowed));
    found.cloned().ok_or_else(|| Error::ResourceNotFound {
        reason: format!("[{name}] has not been altered in this cluster"),
    })
}

pub(crate) fn status(services: &CcrServices, context: &Context, name: &str) -> Result<AlterStatus> {
    shown(
        services,
        context,
        name,
        &*find(services, context, name, MONITOR)?,
    )
}

/// Returns the indices that `name` has come to stand for since the queue began, as by a rollover,
/// as far as the caller may see them.
fn appeared(
    services: &CcrServices,
    context: &Context,
    name: &str,
    queue: &AlterQueue,
) -> Vec<String> {
    let known: BTreeSet<&str> = queue.indices().collect();
    let now = plan::named(services, context, &services.cluster.state(), name, MONITOR)
        .unwrap_or_default();
    let is_new = |index: &&Arc<IndexMetadata>| {
        index.creation_date >= queue.started_millis && !known.contains(index.name.as_str())
    };
    now.iter()
        .filter(is_new)
        .map(|index| index.name.clone())
        .collect()
}

fn shown(
    services: &CcrServices,
    context: &Context,
    name: &str,
    queue: &AlterQueue,
) -> Result<AlterStatus> {
    let current = queue.current.as_ref().map(|(index, _)| index.clone());
    let run = current
        .as_ref()
        .map(|index| control::run_status(services, context, index))
        .transpose()?
        .unwrap_or_default();
    let state = match &queue.stop {
        _ if queue.is_running() => "running",
        Some(QueueStop::Failed { .. }) => "failed",
        Some(QueueStop::Cancelled) => "cancelled",
        None => "done",
    };

    // The cause may quote a document of the sample.
    let with_cause =
        |index: &str, what: &str, cause: &str| match reads_all(services, context, index) {
            true => format!("[{index}] {what}: {cause}"),
            false => format!("[{index}] {what}"),
        };
    let blocked = if queue.detail.is_empty() {
        None
    } else {
        queue
            .pending
            .front()
            .map(|next| with_cause(&next.name, "cannot start", &queue.detail))
    };
    let reason = match &queue.stop {
        Some(QueueStop::Failed { index, reason }) => {
            Some(with_cause(index, "could not be altered", reason))
        }
        Some(QueueStop::Cancelled) | None => None,
    };

    let progress = QueueStatus {
        current,
        pipeline: serde_json::from_str::<AlterRequest>(&queue.request)
            .ok()
            .and_then(|request| request.pipeline),
        appeared: if queue.is_running() {
            Vec::new()
        } else {
            appeared(services, context, name, queue)
        },
        altered: queue.altered.clone(),
        skipped: queue
            .skipped
            .iter()
            .cloned()
            .map(|(index, reason)| SkippedIndex { index, reason })
            .collect(),
        pending: queue
            .pending
            .iter()
            .map(|index| index.name.clone())
            .collect(),
    };
    Ok(AlterStatus {
        id: queue.id.clone(),
        index: name.to_owned(),
        state: state.to_owned(),
        waiting_for: blocked.or(run.waiting_for),
        waiting_seconds: waiting_seconds(queue.waiting_since_millis).or(run.waiting_seconds),
        reason,
        started_at: iso_time(queue.started_millis),
        ended_at: queue.ended_millis.map(iso_time),
        documents_per_second: if queue.current.is_some() {
            run.documents_per_second
        } else {
            queue.documents_per_second
        },
        old_index_id: None,
        old_index_expires_at: None,
        queue: Some(progress),
        ..run
    })
}
