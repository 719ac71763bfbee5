//! `cluster:admin/opensearch/snapshot_management/*`: policies that take snapshots on a schedule and
//! delete old ones.
//!
//! The cluster manager runs them, as jobs of `snapshots::jobs`. A standby has the policies of its
//! leader, and runs them once it is promoted.

mod definition;
mod notification;
mod retention;
mod run;
mod schedule;

pub(super) use definition::POLICY_KEY;
pub(super) use run::run;
pub use schedule::Schedule;

use super::create::{check_metadata, snapshot_name_fault};
use crate::Services;
use crate::admin::publish::publish;
use definition::Definition;
use serde_json::Value;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::security::User;
use tandem_common::{Context, Error, Result, Subject};
use tandem_security::access;
use tandem_state::ClusterState;
use tandem_state::archive_restores::Switch;
use tandem_state::command::Command;
use tandem_state::command::lifecycle::Expected;
use tandem_state::command::snapshots::{PolicyCommand, SnapshotCommand};
use tandem_state::snapshot_policies::{SnapshotPolicy, Workflow};

/// How often a workflow is tried again before it waits for its next time.
pub const RETRIES_MAX: u32 = 3;

const CREATE: &str = "cluster:admin/snapshot/create";
const DELETE: &str = "cluster:admin/snapshot/delete";

/// Stores a policy. Its repository need not exist yet.
///
/// # Errors
/// A malformed policy; a version conflict; the user may not take or delete snapshots.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    name: &str,
    body: &Value,
    expected: Expected,
) -> Result<Arc<SnapshotPolicy>> {
    let state = services.cluster.state();
    if let Some(fault) = snapshot_name_fault(name) {
        return Err(Error::illegal_argument(format!(
            "Policy name [{name}] {fault}"
        )));
    }
    let now = clock::wall_millis();
    let (definition, is_enabled) = definition::normalized(body, now)?;
    let parsed = Definition::parse(&definition)?;
    notification::Notification::of(&definition)?;
    if let Some(fault) = snapshot_name_fault(&parsed.snapshot_name(name, now)) {
        return Err(Error::illegal_argument(format!(
            "with this policy name and date_format, a snapshot name {fault}"
        )));
    }
    check_metadata(parsed.request(name, name, now)?.metadata.as_ref())?;
    let needed: Vec<&str> = parsed
        .creation
        .iter()
        .map(|_| CREATE)
        .chain(parsed.deletion.iter().map(|_| DELETE))
        .collect();
    access::require_cluster(&services.access, context, &needed)?;
    let user = if let Subject::User(user) = &context.subject {
        Some(User::clone(user))
    } else {
        None
    };
    let since = state
        .snapshots
        .policies
        .get(name)
        .and_then(|present| present.enabled_millis)
        .unwrap_or(now);
    let policy = SnapshotPolicy {
        version: 0,
        seq_no: 0,
        definition,
        updated_millis: now,
        enabled_millis: is_enabled.then_some(since),
        user,
    };
    change(
        services,
        context,
        name,
        PolicyCommand::Put(Box::new(policy), expected),
    )
    .await?;
    services.cluster.state().snapshots.policy(name).cloned()
}

/// Enables a policy.
///
/// # Errors
/// No such policy.
#[tandem_common::boxed]
pub async fn start(services: &Services, context: &Context, name: &str) -> Result<()> {
    switch(services, context, name, Some(clock::wall_millis())).await
}

/// Disables a policy. An execution that has begun goes on to its end.
///
/// # Errors
/// No such policy.
#[tandem_common::boxed]
pub async fn stop(services: &Services, context: &Context, name: &str) -> Result<()> {
    switch(services, context, name, None).await
}

async fn switch(
    services: &Services,
    context: &Context,
    name: &str,
    enabled_millis: Option<i64>,
) -> Result<()> {
    let state = services.cluster.read_index(context).await?;
    let present = state.snapshots.policy(name)?;
    if present.enabled_millis.is_some() == enabled_millis.is_some() {
        return Ok(());
    }
    let policy = SnapshotPolicy {
        updated_millis: clock::wall_millis(),
        enabled_millis,
        ..SnapshotPolicy::clone(present)
    };
    change(
        services,
        context,
        name,
        PolicyCommand::Put(Box::new(policy), Expected::Numbers(present.seq_no, 1)),
    )
    .await
}

/// Deletes a policy, and returns it. Its snapshots stay.
///
/// # Errors
/// No such policy.
#[tandem_common::boxed]
pub async fn delete(
    services: &Services,
    context: &Context,
    name: &str,
) -> Result<Arc<SnapshotPolicy>> {
    let present = Arc::clone(
        services
            .cluster
            .read_index(context)
            .await?
            .snapshots
            .policy(name)?,
    );
    change(services, context, name, PolicyCommand::Delete).await?;
    Ok(present)
}

async fn change(
    services: &Services,
    context: &Context,
    name: &str,
    command: PolicyCommand,
) -> Result<()> {
    publish(
        services,
        context,
        Command::Snapshot(Box::new(SnapshotCommand::Policy(name.to_owned(), command))),
    )
    .await?;
    Ok(())
}

/// Returns when a workflow of a policy is next due, in epoch milliseconds; `None` if the policy
/// lacks it. A time that was missed, as while the cluster was down, is made up for once.
pub fn next_time(state: &ClusterState, name: &str, workflow: Workflow) -> Option<i64> {
    let policy = state.snapshots.policies.get(name)?;
    let latest = state
        .snapshots
        .execution(name, workflow)
        .map(|latest| latest.end_millis.unwrap_or(latest.start_millis));
    Definition::parse(&policy.definition)
        .ok()?
        .timing(workflow)?
        .schedule
        .next(latest.unwrap_or(0).max(policy.updated_millis))
}

/// Returns the workflows that the cluster manager waits for or runs, each with the name and the
/// sequence number of its policy.
pub(super) fn active(state: &ClusterState) -> Vec<(String, u64, Workflow)> {
    if state.followed_standby_group().is_some() || state.keeps_off(Switch::Policies) {
        return Vec::new();
    }

    let mut active = Vec::new();
    for (name, policy) in &state.snapshots.policies {
        for (workflow, key) in [
            (Workflow::Creation, "creation"),
            (Workflow::Deletion, "deletion"),
        ] {
            let is_open = state
                .snapshots
                .execution(name, workflow)
                .is_some_and(|latest| latest.end_millis.is_none());
            if is_open || (policy.enabled_millis.is_some() && policy.definition.get(key).is_some())
            {
                active.push((name.clone(), policy.seq_no, workflow));
            }
        }
    }
    active
}
