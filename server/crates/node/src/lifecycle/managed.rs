//! `cluster:admin/opendistro/ism/managedindex/*`: attaches, changes and removes the policies of
//! indices, retries and explains them.

use super::plan::{enter, message, with_status};
use super::policy::Policy;
use super::templates::Templates;
use super::{MANAGE, submit, user_of};
use std::sync::Arc;
use tandem_action::Services;
use tandem_common::env::clock;
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_security::access;
use tandem_state::command::lifecycle::LifecycleCommand;
use tandem_state::lifecycle::{
    ActionProgress, ManagedIndex, PolicyChange, Progress, StepStatus, StoredPolicy,
};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState};

const CLOSED: &str = "This index is closed";

/// What a request did to its indices.
#[derive(Debug, Default)]
pub struct Updated {
    /// The indices that it changed.
    pub updated: Vec<IndexUuid>,
    /// The indices that it did not change, each with the reason.
    pub failed: Vec<(Arc<IndexMetadata>, String)>,
}

impl Updated {
    /// Resolves an index expression, and partitions the indices into updated and failed.
    /// `objection` returns the reason for a failure.
    fn of(
        services: &Services,
        context: &Context,
        names: &IndexNames,
        objection: impl Fn(&IndexMetadata, Option<&ManagedIndex>) -> Option<&'static str>,
    ) -> Result<Self> {
        access::require_all(&services.access, context, &[MANAGE.0], names)?;
        let state = services.cluster.state();
        resolve::refuse_read_only(&state)?;
        let mut sorted = Self::default();
        for index in resolve::indices(&state, names, Purpose::Metadata)? {
            match objection(
                &index,
                state.lifecycle.managed.get(&index.uuid).map(Arc::as_ref),
            ) {
                Some(reason) => sorted.failed.push((index, reason.to_owned())),
                None => sorted.updated.push(index.uuid.clone()),
            }
        }
        Ok(sorted)
    }

    async fn commit(
        self,
        services: &Services,
        context: &Context,
        command: impl FnOnce(Vec<IndexUuid>) -> LifecycleCommand,
    ) -> Result<Self> {
        if !self.updated.is_empty() {
            submit(services, context, command(self.updated.clone())).await?;
        }
        Ok(self)
    }
}

fn policy_of(state: &ClusterState, id: &str) -> Result<Arc<StoredPolicy>> {
    state.lifecycle.policies.get(id).cloned().ok_or_else(|| {
        Error::named(
            "status_exception",
            404,
            format!("Could not find policy={id}"),
        )
    })
}

/// Attaches a policy to the indices that have none.
///
/// # Errors
/// No such policy; no permission.
#[tandem_common::boxed]
pub async fn add(
    services: &Services,
    context: &Context,
    names: &IndexNames,
    policy: &str,
) -> Result<Updated> {
    let sorted = Updated::of(services, context, names, |index, managed| match managed {
        _ if index.state == IndexState::Close => Some(CLOSED),
        Some(_) => Some(
            "This index already has a policy, use the update policy API to update index policies",
        ),
        None => None,
    })?;
    let state = services.cluster.state();
    let policy = policy_of(&state, policy)?.id.clone();
    // Hidden backing indices match only through their data stream, or by a name that begins with a
    // dot.
    let is_inherited = !names.names.iter().any(|name| name.starts_with('.'));
    sorted
        .commit(services, context, |indices| LifecycleCommand::Attach {
            indices,
            policy,
            user: user_of(context),
            is_inherited,
        })
        .await
}

/// Removes the policies of indices.
///
/// # Errors
/// No such index; no permission.
#[tandem_common::boxed]
pub async fn remove(services: &Services, context: &Context, names: &IndexNames) -> Result<Updated> {
    let sorted = Updated::of(services, context, names, |index, managed| match managed {
        _ if index.state == IndexState::Close => Some(CLOSED),
        None => Some("This index does not have a policy to remove"),
        Some(_) => None,
    })?;
    sorted
        .commit(services, context, LifecycleCommand::Detach)
        .await
}

/// The body of `change_policy`.
#[derive(Debug)]
pub struct ChangeRequest {
    /// The new policy.
    pub policy: String,
    /// The state to enter.
    pub state: Option<String>,
    /// Only indices in these states change. Empty: all.
    pub include: Vec<String>,
}

/// Requests a change of policy, which takes effect as soon as it is safe.
///
/// # Errors
/// No such index, policy or state; no permission.
#[tandem_common::boxed]
pub async fn change(
    services: &Services,
    context: &Context,
    names: &IndexNames,
    request: ChangeRequest,
) -> Result<Updated> {
    let mut sorted = Updated::of(services, context, names, |_, managed| {
        managed
            .is_none()
            .then_some("This index is not being managed")
    })?;
    let state = services.cluster.state();
    let policy = policy_of(&state, &request.policy)?;
    check_state(&policy, request.state.as_deref())?;
    let current = |uuid: &IndexUuid| state.lifecycle.managed.get(uuid)?.progress.state.as_ref();
    sorted.updated.retain(|uuid| {
        request.include.is_empty()
            || current(uuid).is_some_and(|(name, _)| request.include.contains(name))
    });
    let change = PolicyChange {
        policy,
        state: request.state,
        user: user_of(context),
    };
    sorted
        .commit(services, context, |indices| {
            LifecycleCommand::ChangePolicy(indices, change)
        })
        .await
}

fn check_state(policy: &StoredPolicy, state: Option<&str>) -> Result<()> {
    match state {
        Some(state) if Policy::parse(&policy.definition)?.state(state).is_none() => {
            Err(Error::illegal_argument(format!(
                "Failed to find state={state} in policy={}",
                policy.id
            )))
        }
        _ => Ok(()),
    }
}

/// Restarts the failed action of each index, or its policy at `start`.
///
/// # Errors
/// No such index; no permission.
#[tandem_common::boxed]
pub async fn retry(
    services: &Services,
    context: &Context,
    names: &IndexNames,
    start: Option<&str>,
) -> Result<Updated> {
    let state = services.cluster.state();
    let Updated {
        updated: failed_before,
        failed,
    } = Updated::of(services, context, names, |_, managed| match managed {
        None => Some("This index is not being managed."),
        Some(managed) => {
            (!managed.progress.has_failed()).then_some("This index is not in failed state.")
        }
    })?;
    let mut outcome = Updated {
        updated: Vec::new(),
        failed,
    };
    for uuid in failed_before {
        let Some((index, managed)) = state
            .index_by_uuid(&uuid)
            .zip(state.lifecycle.managed.get(&uuid))
        else {
            continue;
        };
        let retried = async {
            check_state(&managed.policy, start)?;
            let progress = restarted(&managed.progress, start, clock::wall_millis());
            submit(
                services,
                context,
                LifecycleCommand::Advance {
                    index: uuid.clone(),
                    revision: managed.revision,
                    progress,
                    changes_policy: false,
                },
            )
            .await
        };
        match retried.await {
            Ok(_) => outcome.updated.push(uuid),
            Err(error) => outcome.failed.push((Arc::clone(index), error.to_string())),
        }
    }
    Ok(outcome)
}

fn restarted(progress: &Progress, start: Option<&str>, now: i64) -> Progress {
    const TEXT: &str = "Pending retry of failed managed index";
    if let Some(state) = start {
        return enter(progress, state, TEXT.into(), now);
    }
    let again = |ActionProgress { name, position, .. }| ActionProgress {
        name,
        position,
        start_time: now,
        ..ActionProgress::default()
    };
    Progress {
        action: progress.action.clone().map(again),
        ..with_status(progress, StepStatus::Starting, message(TEXT))
    }
}

/// An index in the explain API.
#[derive(Debug)]
pub struct Explained {
    /// The index.
    pub index: Arc<IndexMetadata>,
    /// Its policy and progress.
    pub managed: Option<Arc<ManagedIndex>>,
    /// Whether the stored policy has changed since the index got its copy.
    pub is_outdated: bool,
    /// For an unmanaged index, the policy whose template matches its name.
    pub matching_policy: Option<String>,
}

/// Explains the indices of an expression, in the order of their names.
///
/// # Errors
/// No permission.
pub fn explain(
    services: &Services,
    context: &Context,
    names: &IndexNames,
) -> Result<Vec<Explained>> {
    let names = access::cut(&services.access, context, &[MANAGE.0], names)?;
    let state = services.cluster.state();
    let templates = Templates::of(&state.lifecycle);
    let explain = |index: Arc<IndexMetadata>| {
        let managed = state.lifecycle.managed.get(&index.uuid).cloned();
        let is_outdated = |copy: &StoredPolicy| {
            state
                .lifecycle
                .policies
                .get(&copy.id)
                .is_some_and(|stored| stored.seq_no != copy.seq_no)
        };
        let matching_policy = if managed.is_none() {
            templates
                .matching(&state, &index)
                .next()
                .map(|(policy, _)| policy.id.clone())
        } else {
            None
        };
        Explained {
            is_outdated: managed
                .as_ref()
                .is_some_and(|managed| is_outdated(&managed.policy)),
            index,
            managed,
            matching_policy,
        }
    };
    Ok(resolve::indices(&state, &names, Purpose::Metadata)?
        .into_iter()
        .map(explain)
        .collect())
}
