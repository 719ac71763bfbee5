//! Resumes the followers that have paused for a missing connection, once it is back.
//!
//! It is an ordinary resume without force, so a connection that now reaches another cluster, or a
//! leader that no longer has the history, leaves the follower paused.

use super::verbs;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, log};
use tandem_following::{CcrServices, api};
use tandem_state::ClusterState;
use tandem_state::pause_cause::PauseCause;

const ACTION: Action = Action("indices:admin/plugins/replication/index/resume");
/// A script that adds the connection and then resumes would be refused if this came first.
const GRACE_PERIOD: Duration = Duration::from_secs(5);
/// The pause after an attempt that has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// What is resumed with one request.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Paused {
    Index(String),
    Group(String),
}

pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services
        .tasks
        .clone()
        .spawn("resume-reconnected", async move {
            let mut states = services.cluster.watch();
            loop {
                let state = states.borrow_and_update().clone();
                if !services.cluster.is_manager() || reconnected(&services, &state).is_empty() {
                    drop(state);
                    if states.changed().await.is_err() {
                        return;
                    }
                    continue;
                }

                clock::sleep(GRACE_PERIOD).await;
                if !resume_all(&services).await {
                    clock::sleep(RETRY_PAUSE).await;
                }
            }
        });
}

/// Returns whether all of them run again.
#[tandem_common::boxed]
async fn resume_all(services: &CcrServices) -> bool {
    let mut has_succeeded = true;
    for paused in reconnected(services, &services.cluster.state()) {
        let context = Context::background(ACTION);
        if !continues_in_place(services, &context, &paused).await {
            has_succeeded = false;
            continue;
        }
        // A person may have paused it meanwhile.
        if !reconnected(services, &services.cluster.state()).contains(&paused) {
            continue;
        }

        let resumed = match &paused {
            Paused::Index(name) => api::resume(services, &context, name, false)
                .await
                .map(|()| true),
            Paused::Group(name) => verbs::resume(services, &context, name, false)
                .await
                .map(|staying| staying.is_empty()),
        };
        match resumed {
            Ok(is_whole) => {
                log::info!(?paused, "replication resumes, since its connection is back");
                has_succeeded &= is_whole;
            }
            Err(error) => {
                log::warn!(?paused, %error, "replication does not resume although its connection is back");
                has_succeeded = false;
            }
        }
    }
    has_succeeded
}

/// Whether a resume would keep every copy. Only a person has one replaced.
async fn continues_in_place(services: &CcrServices, context: &Context, paused: &Paused) -> bool {
    let state = services.cluster.state();
    let mut indices = Vec::new();
    match paused {
        Paused::Index(name) => indices.push(name.clone()),
        Paused::Group(name) => {
            let Some(group) = state.groups.get(name) else {
                return false;
            };
            let members = state
                .followers_of(group)
                .into_iter()
                .filter(|(_, entry)| entry.is_paused());
            indices.extend(members.map(|(member, _)| member.clone()));
        }
    }

    for index in indices {
        let plan = api::plan_resume(services, context, &state, &index, false).await;
        if !matches!(plan, Ok(Some(_))) {
            return false;
        }
    }
    true
}

/// Returns what has paused for want of a connection that exists now.
fn reconnected(services: &CcrServices, state: &ClusterState) -> BTreeSet<Paused> {
    let lacked_connection =
        |cause: Option<PauseCause>| cause == Some(PauseCause::ConnectionMissing);
    let mut found = BTreeSet::new();
    for (name, entry) in state.replications.iter() {
        if !entry.is_paused()
            || !lacked_connection(entry.pause_cause())
            || services.remotes.get(state, &entry.leader_alias).is_err()
        {
            continue;
        }
        found.insert(match state.group_of_follower(name) {
            Some(group) => Paused::Group(group.name.clone()),
            None => Paused::Index(name.clone()),
        });
    }

    // A group resumes as a whole, which must not end a pause that somebody has asked for.
    found.retain(|paused| {
        let Paused::Group(name) = paused else {
            return true;
        };
        state
            .groups
            .get(name)
            .is_some_and(|group| !group.is_paused() || lacked_connection(group.pause_cause()))
    });
    found
}
