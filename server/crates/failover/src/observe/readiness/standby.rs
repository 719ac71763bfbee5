//! A leader asks the cluster that is to take its place whether that is ready.

use super::{ACTION, ASK_LIMIT, LAG_MAX, of_group};
use crate::peers::{self, calls, calls::GetReadiness, calls::Verdict};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result};
use tandem_following::{CcrServices, roles};
use tandem_security::access;
use tandem_state::groups::{Group, Peer};

/// How long the leader waits in all. The standby calls it back, and may wait for its preflight
/// checks.
const ANSWER_LIMIT: Duration = Duration::from_secs(9);

/// What the follower of a led group says of itself.
#[derive(Clone, Debug)]
pub struct StandbyReadiness {
    /// The group.
    pub group: String,
    /// The name of the follower.
    pub cluster_name: String,
    /// Why it could not be asked.
    pub error: Option<String>,
    /// The kind and the reason of each of its problems.
    pub problems: Vec<(String, String)>,
    /// The indices that exist only there.
    pub only_in_standby: Vec<String>,
}

/// Asks the follower of each led group that is a standby or has failover, and that the caller may
/// see.
#[tandem_common::boxed]
pub async fn of_standbys(services: &CcrServices, context: &Context) -> Vec<StandbyReadiness> {
    let state = services.cluster.state();
    let mut asked = Vec::new();
    for group in state.groups.values() {
        let has_standby =
            !group.is_followed() && (group.options.standby || group.options.failover.is_some());
        if has_standby && roles::shown(services, context)(&group.local_pattern()) {
            asked.push(of_standby(services, context, group));
        }
    }
    tandem_common::join_all(asked).await
}

#[tandem_common::boxed]
async fn of_standby(services: &CcrServices, context: &Context, group: &Group) -> StandbyReadiness {
    let answered = clock::timeout(ANSWER_LIMIT, ask(services, group)).await;
    let answered = answered.unwrap_or_else(|| {
        Err(Error::unreachable(format!(
            "[{}] does not answer in time",
            group.peer.name
        )))
    });
    let error = answered.as_ref().err().map(ToString::to_string);
    let Verdict {
        mut problems,
        mut only_in_standby,
    } = answered.unwrap_or_default();
    if !access::is_unlimited(&services.access, context) {
        let is_shown = roles::shown(services, context);
        only_in_standby.retain(|index| is_shown(index));
        for (kind, reason) in &mut problems {
            *reason = format!(
                "there is a problem of the kind [{kind}], whose reason only an administrator sees"
            );
        }
    }
    StandbyReadiness {
        group: group.name.clone(),
        cluster_name: group.peer.name.clone(),
        error,
        problems,
        only_in_standby,
    }
}

#[tandem_common::boxed]
async fn ask(services: &CcrServices, group: &Group) -> Result<Verdict> {
    let remote = peers::connection_to(services, &group.peer, ASK_LIMIT).await?;
    // A standby that is down fails here, sooner than the call would.
    peers::identify(services, &remote, ASK_LIMIT).await?;
    calls::call(
        services,
        (remote.alias(), &group.peer),
        GetReadiness(group.name.clone()),
        ANSWER_LIMIT,
    )
    .await
}

/// Serves the question of `caller`, which must be the leader of the group.
#[tandem_common::boxed]
pub(crate) async fn answer_leader(
    services: &CcrServices,
    caller: &Peer,
    name: &str,
) -> Result<Verdict> {
    let state = services.cluster.state();
    if !state
        .followed_group(name)
        .is_ok_and(|group| group.peer.uuid == caller.uuid)
    {
        let here = &state.cluster_name;
        let there = &caller.name;
        return Err(Error::illegal_argument(format!(
            "cluster [{here}] does not follow {} of [{there}]",
            named_group(name)
        )));
    }
    let found = of_group(services, &Context::background(ACTION), name, LAG_MAX).await?;
    let problems = found
        .findings
        .problems
        .into_iter()
        .map(|problem| (problem.kind.readiness_word().to_owned(), problem.reason));
    Ok(Verdict {
        problems: problems.collect(),
        only_in_standby: found.only_in_standby,
    })
}
