//! The loop on the cluster manager: attaches policies by their templates, and runs each managed
//! index when it is due or has changed.

use super::run::{RunEnd, Runner, runs_policy};
use super::templates::Templates;
use super::{MANAGE, context_of, submit};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{
    ISM_CHECK_INTERVAL, ISM_ENABLED, ISM_JOB_INTERVAL, OLD_ISM_ENABLED, OLD_ISM_JOB_INTERVAL,
};
use tandem_common::{Context, IndexUuid, log};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::ClusterState;
use tandem_state::archive_restores::Switch;
use tandem_state::command::lifecycle::LifecycleCommand;
use tandem_state::lifecycle::ManagedIndex;

/// How many indices run at a time.
const RUNS_MAX: usize = 16;
/// How many check intervals an index must have had its policy before that deletes it.
const CHECKS_BEFORE_DELETE: u32 = 30;
/// The minimum time between two passes over all indices.
const PASS_PAUSE: Duration = Duration::from_millis(50);

/// Starts the loop. It idles unless this node is the cluster manager.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("lifecycle", async move {
        let mut states = services.cluster.watch();
        while states
            .wait_for(|state| is_active(&services, state))
            .await
            .is_ok()
        {
            futures::future::join(attach_while_active(&services), run_while_active(&services))
                .await;
        }
    });
}

fn is_active(services: &CcrServices, state: &ClusterState) -> bool {
    if (state.lifecycle.policies.is_empty() && state.lifecycle.managed.is_empty())
        || state.keeps_off(Switch::Policies)
    {
        return false;
    }
    let settings = services.cluster_settings();
    services.cluster.is_manager()
        && ISM_ENABLED
            .explicit(&settings)
            .unwrap_or_else(|| OLD_ISM_ENABLED.get(&settings))
}

fn job_interval(services: &CcrServices) -> Duration {
    let settings = services.cluster_settings();
    let minutes = ISM_JOB_INTERVAL
        .explicit(&settings)
        .unwrap_or_else(|| OLD_ISM_JOB_INTERVAL.get(&settings));
    Duration::from_secs(u64::from(minutes) * 60)
}

fn check_interval(services: &CcrServices) -> Duration {
    ISM_CHECK_INTERVAL
        .get(&services.cluster_settings())
        .unwrap_or(Duration::MAX)
        .min(job_interval(services))
}

/// How long a new policy deletes nothing, so that a policy on the wrong index can be removed. By
/// default it is the time between two of OpenSearch's steps.
pub(super) fn delete_grace(services: &CcrServices) -> Duration {
    check_interval(services)
        .saturating_mul(CHECKS_BEFORE_DELETE)
        .min(job_interval(services))
}

async fn attach_while_active(services: &CcrServices) {
    let mut states = services.cluster.watch();
    loop {
        let state = states.borrow_and_update().clone();
        if !is_active(services, &state) {
            return;
        }
        for command in attachments(services, &state) {
            if let Err(error) = submit(services, &Context::background(MANAGE), command).await {
                log::debug!(%error, "a lifecycle policy is attached later");
            }
        }
        clock::sleep(PASS_PAUSE).await;
        clock::timeout(check_interval(services), states.changed()).await;
    }
}

/// Returns the commands for the unmanaged indices that inherit a policy, or that a template
/// matches.
fn attachments(services: &CcrServices, state: &ClusterState) -> Vec<LifecycleCommand> {
    let lifecycle = &state.lifecycle;
    let templates = Templates::of(&state.lifecycle);
    let mut inherited = Vec::new();
    let mut by_policy = BTreeMap::new();
    let unmanaged = state.indices.values().filter(|index| {
        !lifecycle.managed.contains_key(&index.uuid) && !lifecycle.removed.contains(&index.uuid)
    });
    // A restored index has its old creation date, so the policy that has deleted it would do so
    // again at once.
    for index in unmanaged.filter(|index| {
        !state.is_standby_member(&index.name)
            && !index.is_restored()
            && !index.is_branch()
            && !index.is_staged()
    }) {
        if let Some(before) = predecessor(state, &index.name).filter(|before| before.is_inherited) {
            let (policy, user) = before
                .change
                .as_ref()
                .map_or((&before.policy, &before.user), |change| {
                    (&change.policy, &change.user)
                });
            if lifecycle.policies.contains_key(&policy.id) {
                let indices = vec![index.uuid.clone()];
                let policy = policy.id.clone();
                inherited.push(LifecycleCommand::Attach {
                    indices,
                    policy,
                    user: user.clone(),
                    is_inherited: true,
                });
                continue;
            }
        }
        let mut older = templates
            .matching(state, index)
            .filter_map(|(policy, is_older)| is_older.then_some(policy));
        if let Some(policy) = older.find(|policy| {
            access::allows_index(
                &services.access,
                &context_of(policy.user.as_ref()),
                &[MANAGE.0],
                &index.name,
            )
        }) {
            by_policy
                .entry(&policy.id)
                .or_insert((policy, Vec::new()))
                .1
                .push(index.uuid.clone());
        }
    }
    let by_template = by_policy
        .into_values()
        .map(|(policy, indices)| LifecycleCommand::Attach {
            indices,
            policy: policy.id.clone(),
            user: policy.user.clone(),
            is_inherited: false,
        });
    inherited.into_iter().chain(by_template).collect()
}

/// Returns the entry of the backing index before `index` in its data stream.
fn predecessor<'a>(state: &'a ClusterState, index: &str) -> Option<&'a ManagedIndex> {
    let (_, stream) = state.data_stream_of(index)?;
    let before = stream
        .indices
        .iter()
        .take_while(|name| *name != index)
        .last()?;
    state
        .lifecycle
        .managed
        .get(&state.indices.get(before)?.uuid)
        .map(|managed| &**managed)
}

async fn run_while_active(services: &CcrServices) {
    let runner = Runner::new(services);
    let mut states = services.cluster.watch();
    let mut resting: BTreeMap<IndexUuid, RunEnd> = BTreeMap::new();
    let mut running = BTreeSet::new();
    let mut runs = FuturesUnordered::new();
    loop {
        let state = states.borrow_and_update().clone();
        if !is_active(services, &state) {
            return;
        }
        let now = clock::now();
        let interval = check_interval(services);
        let runs_here = |uuid: &IndexUuid| {
            state
                .index_by_uuid(uuid)
                .is_some_and(|index| runs_policy(&state, index))
        };
        resting.retain(|uuid, _| state.lifecycle.managed.contains_key(uuid) && runs_here(uuid));
        let mut next = now + interval;
        for (uuid, managed) in state
            .lifecycle
            .managed
            .iter()
            .filter(|(uuid, _)| runs_here(uuid))
        {
            match resting
                .get(uuid)
                .map_or(Some(now), |rest| due(rest, managed.revision, interval))
            {
                Some(due) if due > now => next = next.min(due),
                Some(_) if runs.len() < RUNS_MAX && running.insert(uuid.clone()) => {
                    let (runner, uuid, before) = (&runner, uuid.clone(), resting.remove(uuid));
                    runs.push(async move { (runner.run(&uuid, before).await, uuid) });
                }
                _ => {}
            }
        }
        let changed = async {
            clock::sleep(PASS_PAUSE).await;
            clock::timeout(
                next.saturating_duration_since(clock::now()),
                states.changed(),
            )
            .await
        };
        tokio::select! {
            biased;
            Some((rest, uuid)) = runs.next() => {
                running.remove(&uuid);
                resting.insert(uuid, rest);
            }
            _ = changed => {}
        }
    }
}

/// Returns when a waiting index runs again; `None` if it waits for its entry to change.
fn due(rest: &RunEnd, revision: u64, interval: Duration) -> Option<Instant> {
    if rest.revision != revision {
        Some(rest.since)
    } else {
        rest.at_most.map(|wait| rest.since + wait.min(interval))
    }
}
