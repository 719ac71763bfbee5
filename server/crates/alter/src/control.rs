//! The requests of clients. Each takes an index, or a pattern, an alias or a data stream.

use crate::plan::{self, SAMPLE_DOCUMENTS};
use crate::queue::{self, is_expression};
use crate::{repeats, submit};
use std::sync::Arc;
use std::time::Duration;
use tandem_api::alter::{
    AlterList, AlterPlan, AlterRequest, AlterStatus, RefusedDocument, ThrottleRequest,
};
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_security::access::{self, Caller};
use tandem_state::alter::{Alter, AlterStep, Refusal};
use tandem_state::command::alter::{AlterChange, AlterCommand, QueueCommand, StartAlter};

/// The permission to plan, start, throttle and cancel.
pub const ALTER: &str = "indices:admin/alter";
/// The permission to see the status.
pub const MONITOR: &str = "indices:monitor/alter";
pub(crate) const SEARCH: &str = "indices:data/read/search";
const HOLD_MAX: Duration = Duration::from_secs(30);
const REFUSALS_SHOWN_MAX: usize = 100;

/// Returns what a start would do, and what stands in its way.
///
/// # Errors
/// No such index; a bad mapping or setting; a missing permission.
#[tandem_common::boxed]
pub async fn dry_run(
    services: &CcrServices,
    context: &Context,
    index: &str,
    request: &AlterRequest,
) -> Result<AlterPlan> {
    if is_expression(&services.cluster.state(), index) {
        return queue::control::dry_run(services, context, index, request).await;
    }
    Ok(plan_one(services, context, index, request).await?.0)
}

async fn plan_one(
    services: &CcrServices,
    context: &Context,
    index: &str,
    request: &AlterRequest,
) -> Result<(AlterPlan, Box<StartAlter>)> {
    let (mut plan, start) = plan::make(services, context, index, request, SAMPLE_DOCUMENTS).await?;
    let state = services.cluster.state();
    let earlier = repeats::earlier_run(&state, state.index(index)?, request);
    plan.blockers
        .extend(earlier.map(|run| run.blocker(request)));
    Ok((plan, start))
}

/// Starts an online reindex.
///
/// # Errors
/// As [`dry_run`]; the plan has a blocker.
#[tandem_common::boxed]
pub async fn start(
    services: &CcrServices,
    context: &Context,
    index: &str,
    request: &AlterRequest,
) -> Result<AlterStatus> {
    if is_expression(&services.cluster.state(), index) {
        return queue::control::start(services, context, index, request).await;
    }
    let (plan, start) = plan_one(services, context, index, request).await?;
    refuse_blocked(&plan)?;
    submit(services, context, AlterCommand::Start(start)).await?;
    context.warnings.extend(plan.warnings);
    status(services, context, index)
}

pub(crate) fn refuse_blocked(plan: &AlterPlan) -> Result<()> {
    if plan.blockers.is_empty() {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "[{}] cannot be altered: {}",
        plan.index,
        plan.blockers.join("; ")
    )))
}

/// Limits the rate of the copy, or removes the limit. Without a `request` the rate stays.
/// `max_hold` sets how long an attempt to switch may hold writes.
///
/// # Errors
/// The index is not being altered; the rate is zero.
#[tandem_common::boxed]
pub async fn throttle(
    services: &CcrServices,
    context: &Context,
    index: &str,
    request: Option<ThrottleRequest>,
    max_hold: Option<Duration>,
) -> Result<AlterStatus> {
    check_rate(request.and_then(|request| request.documents_per_second))?;
    if max_hold.is_some_and(|hold| hold.is_zero() || hold > HOLD_MAX) {
        return Err(Error::illegal_argument(format!(
            "[max_hold] must be above [0] and at most [{}s]",
            HOLD_MAX.as_secs()
        )));
    }

    let rate_or = |present| request.map_or(present, |request| request.documents_per_second);
    if is_expression(&services.cluster.state(), index) {
        let rate =
            rate_or(queue::control::find(services, context, index, ALTER)?.documents_per_second);
        return queue::control::change(
            services,
            context,
            index,
            QueueCommand::Throttle(rate, max_hold),
        )
        .await;
    }
    let rate = rate_or(find(services, index)?.options.documents_per_second);
    change(
        services,
        context,
        index,
        AlterChange::Throttle(rate, max_hold),
    )
    .await
}

/// Gives a run up.
///
/// # Errors
/// The index is not being altered.
#[tandem_common::boxed]
pub async fn cancel(services: &CcrServices, context: &Context, index: &str) -> Result<AlterStatus> {
    if is_expression(&services.cluster.state(), index) {
        return queue::control::change(services, context, index, QueueCommand::Cancel).await;
    }
    change(services, context, index, AlterChange::Cancel).await
}

async fn change(
    services: &CcrServices,
    context: &Context,
    index: &str,
    change: AlterChange,
) -> Result<AlterStatus> {
    let target = find(services, index)?.target.clone();
    submit(
        services,
        context,
        AlterCommand::Change {
            target,
            revision: None,
            change,
        },
    )
    .await?;
    status(services, context, index)
}

pub(crate) fn check_rate(rate: Option<u32>) -> Result<()> {
    if rate == Some(0) {
        Err(Error::illegal_argument(
            "[documents_per_second] must be at least [1], or null for no limit",
        ))
    } else {
        Ok(())
    }
}

fn find(services: &CcrServices, index: &str) -> Result<Arc<Alter>> {
    let missing = || Error::ResourceNotFound {
        reason: format!("[{index}] has not been altered in this cluster"),
    };
    let state = services.cluster.state();
    let alter = state.alters.get(index).ok_or_else(missing)?;
    let is_namesake = state
        .indices
        .get(index)
        .is_some_and(|now| now.uuid != alter.source && now.uuid != alter.target);
    if is_namesake && !alter.is_running() {
        Err(missing())
    } else {
        Ok(Arc::clone(alter))
    }
}

/// Returns the runs on the indices that the caller may monitor.
pub fn list(services: &CcrServices, context: &Context) -> AlterList {
    let state = services.cluster.state();
    let is_visible =
        |name: &&String| access::allows_index(&services.access, context, &[MONITOR], name);
    let queues = state
        .alter_queues
        .keys()
        .filter(is_visible)
        .map(|name| queue::control::status(services, context, name));
    let runs = state
        .alters
        .keys()
        .filter(is_visible)
        .map(|index| run_status(services, context, index));
    AlterList {
        alters: queues.chain(runs).filter_map(Result::ok).collect(),
    }
}

/// Returns the running or last run on an index.
///
/// # Errors
/// There is none.
pub fn status(services: &CcrServices, context: &Context, index: &str) -> Result<AlterStatus> {
    if is_expression(&services.cluster.state(), index) {
        return queue::control::status(services, context, index);
    }
    run_status(services, context, index)
}

pub(crate) fn run_status(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Result<AlterStatus> {
    let alter = find(services, index)?;
    let cluster = services.cluster.state();
    let state = match (alter.step, &alter.failure) {
        _ if alter.is_running() => "running",
        (AlterStep::Retreat, Some(_)) => "failed",
        (AlterStep::Retreat, None) => "cancelled",
        _ => "done",
    };
    let step = match alter.step {
        AlterStep::Prepare => "prepare",
        AlterStep::Copy => "copy",
        AlterStep::Verify => "verify",
        AlterStep::Switch => "switch",
        AlterStep::Retreat => "retreat",
    };
    let old = cluster
        .retired
        .get(&alter.source)
        .filter(|old| old.switch.is_some());
    // The rules that name an alias of the index no longer apply once it is deleted.
    let shows_refusals =
        cluster.live_index(&alter.source).is_some() && reads_all(services, context, index);
    Ok(AlterStatus {
        id: alter.target.to_string(),
        index: index.to_owned(),
        state: state.to_owned(),
        step: alter.is_running().then(|| step.to_owned()),
        waiting_for: (!alter.detail.is_empty()).then(|| alter.detail.clone()),
        waiting_seconds: waiting_seconds(alter.waiting_since_millis),
        reason: alter.failure.clone(),
        started_at: iso_time(alter.started_millis),
        ended_at: alter.ended_millis.map(iso_time),
        documents: alter.progress.documents,
        copied: alter.progress.copied,
        changes_applied: alter.progress.changes,
        documents_per_second: alter.options.documents_per_second,
        refused_count: alter.progress.refused.len() as u64,
        refused: if shows_refusals {
            shown(&alter.progress.refused)
        } else {
            Vec::new()
        },
        switch_attempts: alter.switch_attempts,
        old_index_id: old.map(|_| alter.source.to_string()),
        old_index_expires_at: old
            .and_then(|old| cluster.expiry_of(old.at_millis))
            .map(iso_time),
        queue: None,
    })
}

pub(crate) fn waiting_seconds(since_millis: Option<i64>) -> Option<u64> {
    since_millis.map(|since| clock::wall_since(since).as_secs())
}

/// Whether the caller may see every document and field. A refusal quotes ids and values.
pub(crate) fn reads_all(services: &CcrServices, context: &Context, index: &str) -> bool {
    Caller::of(&services.access, context).is_none_or(|caller| {
        caller.grants.allows(&caller.state, SEARCH, index)
            && !caller.grants.restricts(&caller.state, index)
    })
}

pub(crate) fn shown(refusals: &[Refusal]) -> Vec<RefusedDocument> {
    let first = refusals.iter().take(REFUSALS_SHOWN_MAX).cloned();
    first
        .map(
            |Refusal {
                 id,
                 routing,
                 reason,
                 ..
             }| RefusedDocument {
                id,
                routing,
                reason,
            },
        )
        .collect()
}
