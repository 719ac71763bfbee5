//! How far a followed group is, as its task on the cluster manager has observed it.

use super::requests::GetProgress;
use super::{list, take};
use crate::group::delay::{Contact, Target};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_state::groups::Group;

/// The timeout for asking the cluster manager. Without its response, ages are computed from the
/// timestamps of the consistent points.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// How long a request for a recent time waits for the next consistent point, and for the operations
/// of that point.
const POINT_WAIT: Duration = Duration::from_secs(5);
/// How often it asks the cluster manager meanwhile.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The progress of a followed group, as the cluster manager has observed it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupProgress {
    /// How long ago the leader was last known to be at the common checkpoint. It stays small while
    /// the leader is idle.
    pub age: Option<Duration>,
    /// The leader indices that hold the common checkpoint back.
    pub waiting_for: Vec<String>,
    /// Why the last consistent point was not taken, and when, in epoch milliseconds.
    pub failure: Option<(Error, i64)>,
    /// The follower indices that could not be started, each with the error.
    pub not_followed: BTreeMap<String, Error>,
    /// The last time at which the leader was known to be at the newest consistent point, in epoch
    /// milliseconds of its clock, and how long ago that is.
    pub heard: Option<(i64, Duration)>,
}

/// Returns the age of the common checkpoint of each followed group that has one and that the caller
/// may see.
#[tandem_common::boxed]
pub async fn point_ages(services: &CcrServices, context: &Context) -> Vec<(String, Duration)> {
    let groups = list(services, context);
    let all = progress(services).await;
    groups
        .iter()
        .filter_map(|(group, _)| Some((group.name.clone(), age(group, all.get(&group.name))?)))
        .collect()
}

/// Returns the age in milliseconds of a followed group's consistent point with the timestamp
/// `at_millis`.
pub(super) async fn age_millis(services: &CcrServices, name: &str, at_millis: i64) -> u64 {
    let seen = progress(services)
        .await
        .remove(name)
        .and_then(|progress| progress.age);
    let state = services.cluster.state();
    let is_common = state
        .groups
        .get(name)
        .and_then(|group| group.points.common())
        .is_some_and(|common| common.at_millis == at_millis);
    let age = match seen {
        Some(age) if is_common => age,
        _ => clock::wall_since(at_millis),
    };
    u64::try_from(age.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the age of a group's common checkpoint, if it has one.
pub(crate) fn age(group: &Group, progress: Option<&GroupProgress>) -> Option<Duration> {
    let common = group.points.common()?;
    Some(
        progress
            .and_then(|progress| progress.age)
            .unwrap_or_else(|| clock::wall_since(common.at_millis)),
    )
}

/// Asks the cluster manager for the progress of the followed groups.
pub(crate) async fn progress(services: &CcrServices) -> BTreeMap<String, GroupProgress> {
    let follows_any = services
        .cluster
        .state()
        .groups
        .values()
        .any(|group| group.is_followed());
    let Some(manager) = services.cluster.manager() else {
        return BTreeMap::new();
    };
    if !follows_any {
        return BTreeMap::new();
    }

    ask(
        services,
        &take::context(),
        &manager.id,
        GetProgress,
        ASK_LIMIT,
    )
    .await
    .unwrap_or_default()
}

/// Returns what is known of the leader around the time of a target, if it has one. Waits until the
/// group has heard its leader after that time and has received the consistent point for it, unless
/// that cannot happen soon.
pub(super) async fn contact_for(
    services: &CcrServices,
    context: &Context,
    name: &str,
    target: &Target,
) -> Result<Contact> {
    let Target::At(mut wanted_millis) = *target else {
        return Ok(Contact::default());
    };
    let deadline = clock::now() + POINT_WAIT;
    loop {
        let GroupProgress { heard, failure, .. } =
            progress(services).await.remove(name).unwrap_or_default();
        if let Some((until_millis, ago)) = heard {
            wanted_millis = wanted_millis.min(
                until_millis.saturating_add(i64::try_from(ago.as_millis()).unwrap_or(i64::MAX)),
            );
        }
        let contact = Contact {
            wanted_millis,
            heard_millis: heard.map(|(until, _)| until),
            failure: failure.map(|(error, _)| error),
        };
        let is_awaited = services
            .cluster
            .state()
            .groups
            .get(name)
            .is_some_and(|group| contact.is_awaited(group));
        if !is_awaited || clock::now() >= deadline {
            // The cluster manager may have stored a consistent point that this node has not applied
            // yet.
            return services.cluster.read_index(context).await.map(|_| contact);
        }
        clock::sleep(POLL_INTERVAL).await;
    }
}
