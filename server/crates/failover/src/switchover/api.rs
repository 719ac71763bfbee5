//! What clients do with operations: start, read and cancel them, and consent to one of another
//! cluster.

use super::plan::{self, OperationRequest, Submitted};
use super::{change, operator, submit};
use crate::group::standby;
use std::sync::Arc;
use tandem_action::workflow;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, ids, log};
use tandem_following::promote::PROMOTE;
use tandem_following::{CcrServices, names, roles};
use tandem_security::access;
use tandem_state::command::operations::{OperationCommand, Progress};
use tandem_state::operations::{Consent, Kind, Operation, Outcome, Scope, Step};
use tandem_state::{ClusterState, resolve};

/// How long a consent lasts, in milliseconds.
const CONSENT_MILLIS: i64 = 24 * 3_600_000;

/// Starts an operation, or returns the one that is running for the same request. Returns one
/// without an id for a dry run, and if nothing is left to do.
///
/// # Errors
/// A check in either cluster fails; another operation has the indices.
#[tandem_common::boxed]
pub async fn submit_request(
    services: &CcrServices,
    context: &Context,
    request: OperationRequest,
) -> Result<Submitted> {
    let stored = |operation| Submitted {
        operation,
        warning_types: Vec::new(),
    };
    let state = services.cluster.read_index(context).await?;
    resolve::refuse_read_only(&state)?;
    let operator = operator::context_for(services, context, &state, &request);
    let context = operator.as_ref().unwrap_or(context);
    if let Some(running) = attached(services, context, &state, &request)? {
        return Ok(stored(running));
    }

    let begun = async {
        let mut planned = plan::plan(services, context, &state, &request).await?;
        if operator.is_some() {
            operator::withhold_details(&mut planned);
        }
        if request.dry_run || planned.operation.steps.is_empty() {
            return Ok(planned);
        }
        let id = ids::random_text_id();
        let operation = Arc::new(Operation {
            id: id.clone(),
            ..Arc::unwrap_or_clone(planned.operation)
        });
        let state = submit(&services.cluster, OperationCommand::Begin(operation)).await?;
        state.operations.get(&id).cloned().map(stored)
    };

    match begun.await {
        // The same request may have been sent twice at once.
        Err(error) => attached(services, context, &services.cluster.state(), &request)?
            .map(stored)
            .ok_or(error),
        begun => begun,
    }
}

/// Returns the running operation that does what `request` asks for.
fn attached(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    request: &OperationRequest,
) -> Result<Option<Arc<Operation>>> {
    let leads = |kind| matches!(kind, Kind::Switchover | Kind::Failback);
    let is_same = |operation: &&Arc<Operation>| {
        leads(operation.kind) == leads(request.kind)
            && operation.outcome.is_none()
            && request.selection.is(&operation.scope)
            && request
                .leader_alias
                .as_ref()
                .is_none_or(|alias| *alias == operation.alias)
    };
    let Some(running) = state.operations.running().find(is_same) else {
        return Ok(None);
    };
    roles::require_each(services, context, roles::START, &running.scope.names())?;
    Ok(Some(Arc::clone(running)))
}

/// Returns the operations on indices that the caller may ask about, newest first.
pub fn list(services: &CcrServices, context: &Context) -> Vec<Arc<Operation>> {
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    state
        .operations
        .all
        .iter()
        .rev()
        .filter(|operation| operation.scope.names().iter().all(|name| is_shown(name)))
        .cloned()
        .collect()
}

/// Returns the names of the groups whose definitions followers have stored here, as far as the
/// caller may ask about them.
pub fn remembered_groups(services: &CcrServices, context: &Context) -> Vec<String> {
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let groups = state
        .operations
        .definitions
        .iter()
        .map(|(_, definition)| &definition.group);
    let mut names: Vec<String> = groups
        .filter(|group| is_shown(&group.rule.pattern))
        .map(|group| group.name.clone())
        .collect();
    names.sort_unstable();
    names.dedup();
    names
}

/// Returns an operation. With `waits`, once it has ended or the context's deadline has passed.
///
/// # Errors
/// It is unknown, or the caller lacks the permission of its request on the indices.
#[tandem_common::boxed]
pub async fn get(
    services: &CcrServices,
    context: &Context,
    id: &str,
    waits: bool,
) -> Result<Arc<Operation>> {
    let mut state = services.cluster.state();
    if state.operations.get(id).is_err() {
        // Another node may have just stored it.
        state = services.cluster.read_index(context).await?;
    }

    let mut seen = Arc::clone(state.operations.get(id)?);
    roles::require_each(services, context, context.action.0, &seen.scope.names())?;

    if waits {
        let has_ended = |state: &ClusterState| {
            seen = Arc::clone(state.operations.get(id).ok()?);
            seen.ended_millis
        };
        services.cluster.wait_for(context, has_ended).await;
    }
    Ok(seen)
}

/// Cancels an operation, and waits until it has ended. What its steps have done stays, except that
/// writes resume.
///
/// # Errors
/// As [`get`]; the promotion may be under way, and `force` is not set.
#[tandem_common::boxed]
pub async fn cancel(
    services: &CcrServices,
    context: &Context,
    id: &str,
    force: bool,
) -> Result<Arc<Operation>> {
    workflow::retry_on_conflict(context, || async {
        let operation = get(services, context, id, false).await?;
        if operation.outcome.is_some() {
            return Ok(());
        }
        if operation.is_committed() && !force {
            return Err(Error::illegal_argument(format!(
                "replication operation [{id}] cannot be cancelled, because its promotion may have happened. With [force=true] both this \
                 cluster and [{}] may take writes afterwards",
                operation.peer.name
            )));
        }
        if operation.is_committed() {
            log::warn!(id, "an operation is cancelled during its promotion, on request; two clusters may take writes");
        }
        change(services, &operation, Progress::Stop(Outcome::Cancelled)).await
    })
    .await?;
    get(services, context, id, true).await
}

/// Lets a cluster take these indices over once. The handover runs with the caller's permissions.
///
/// # Errors
/// The request is invalid; the caller may not make the indices followers.
#[tandem_common::boxed]
pub async fn allow(
    services: &CcrServices,
    context: &Context,
    cluster_uuid: String,
    patterns: Vec<String>,
) -> Result<()> {
    if cluster_uuid.is_empty() || patterns.is_empty() {
        return Err(Error::invalid_request(
            "cluster_uuid and indices are required",
        ));
    }
    if let Some(reason) = patterns
        .iter()
        .find_map(|pattern| names::bulk_pattern_violation(pattern))
    {
        return Err(Error::invalid_request(reason));
    }
    roles::require_each(services, context, roles::START, &patterns)?;
    let consent = Consent {
        patterns,
        subject: context.subject.clone(),
        until_millis: clock::wall_millis() + CONSENT_MILLIS,
    };
    submit(
        &services.cluster,
        OperationCommand::Allow(cluster_uuid, consent),
    )
    .await?;
    Ok(())
}

/// Requires what a cluster's user needs for the steps of `operation`, so that no step fails for a
/// missing permission after writes have stopped.
pub(super) fn require_steps(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
) -> Result<()> {
    let names = operation.scope.names();
    let use_roles = operation.scope.roles();
    roles::to_store(services, context, use_roles.cloned())?;
    names
        .iter()
        .try_for_each(|name| roles::require_start(services, context, use_roles, name))?;

    let (defines, has_failover) = match &operation.scope {
        Scope::Group(definition) => (true, definition.group.options.failover.is_some()),
        Scope::Indices(indices) => (indices.with_rules, false),
    };

    if let Scope::Group(definition) = &operation.scope
        && definition.group.options.standby
    {
        if operation.steps.contains(&Step::ReplacePeer) {
            standby::check_request(services, context, &definition.group)?;
        } else {
            standby::check_turn(services, context, &definition.group, &operation.peer)?;
        }
        standby::check_cluster(services, &services.cluster.state(), &operation.peer)?;
    }

    if defines {
        access::require_cluster(&services.access, context, &[super::DEFINE])?;
    }
    if has_failover || matches!(operation.kind, Kind::Switchover | Kind::Failback) {
        roles::require_each(services, context, PROMOTE, &names)?;
    }
    Ok(())
}
