//! The leader and the failover status of a group, as this node knows them.

use super::background;
use super::requests::{GetReport, ask_manager};
use std::time::Duration;
use tandem_action::write::forward::leader_watch::LeaderStatus;
use tandem_cluster::lead::Standing;
use tandem_common::Context;
use tandem_common::env::clock::{self, Instant};
use tandem_common::poll_until;
use tandem_following::CcrServices;
use tandem_protection::election::{self, LeadStatus, Report};
use tandem_protection::leadership;
use tandem_protection::observations::NodeLease;
use tandem_security::access;
use tandem_state::lead::Blocked;

/// How long the status waits for the cluster manager's report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long it waits for a new answer of the witness, which is asked at least once a second.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Whether this cluster takes the writes of a group.
#[derive(Clone, Debug, Default)]
pub struct Leader {
    /// Why it does not; `None` if it does.
    pub refusal: Option<String>,
    /// The name of the cluster that was last known to lead; `None` if the group is not known here.
    pub name: Option<String>,
    /// The epoch, if the group has failover.
    pub epoch: Option<u64>,
}

/// Returns the status of a group that has failover.
#[tandem_common::boxed]
pub async fn status(services: &CcrServices, context: &Context, name: &str) -> Option<LeadStatus> {
    let report = report(services, name, None).await;
    let state = services.cluster.state();
    let mut status = election::assess(
        &state,
        state.groups.get(name)?,
        lease(services, name),
        report,
        clock::wall_millis(),
    )?;
    status
        .not_following
        .retain(|index| access::sees(&services.access, context, index));
    Some(status)
}

/// Returns the cluster manager's report; an empty one if it gives none.
///
/// A silent leader may just have removed this cluster from the in-sync set, and only the witness
/// can tell. With `since`, an in-sync report therefore counts only with an answer of the witness to
/// a request that was sent after that time.
#[tandem_common::boxed]
pub(crate) async fn report(services: &CcrServices, name: &str, since: Option<Instant>) -> Report {
    let Some(record) = services.cluster.state().leads.record(name).cloned() else {
        return Report::default();
    };
    let witness = &record.terms.witness.uuid;
    let ask = || async {
        let age_max = since.map(|since| clock::now().saturating_duration_since(since));
        let report = ask_manager(
            services,
            &background(REPORT_TIMEOUT),
            GetReport(record.id.clone()),
        )
        .await
        .ok()
        .flatten()
        .unwrap_or_default();
        let claims_sync =
            report.standing == Some(Standing::InSync) && report.voters.get(witness) == Some(&None);
        let is_outdated = claims_sync
            && report
                .witness_answer_age
                .zip(age_max)
                .is_some_and(|(age, age_max)| age > age_max);
        (report, is_outdated)
    };

    let (mut report, is_outdated) =
        poll_until(POLL_INTERVAL, WITNESS_TIMEOUT, ask, |(_, is_outdated)| {
            !is_outdated
        })
        .await;
    if is_outdated {
        report
            .voters
            .insert(witness.clone(), Some("no reply in time".to_owned()));
    }
    report
}

/// Reads the leases of this node for a group.
pub(crate) fn lease(services: &CcrServices, name: &str) -> NodeLease {
    let leader_lease = services
        .cluster
        .state()
        .candidacy(name)
        .map_or(Err(Blocked::Opening), |candidacy| {
            services.cluster.lead_left(candidacy)
        });
    NodeLease {
        has_cluster_manager: services.cluster.check_lease().is_ok(),
        leader_lease,
        is_cut_off_from_holder: services.leader_watch.status() == LeaderStatus::Partitioned,
    }
}

/// Returns whether this node may take the writes of a group. It asks no other node, so a load
/// balancer may call it often.
///
/// The original leader does not know a group that is neither synchronous nor has failover. In that
/// case `index` is checked instead.
pub fn leader(
    services: &CcrServices,
    context: &Context,
    name: &str,
    index: Option<&str>,
) -> Leader {
    let state = services.cluster.state();
    let without_manager = || {
        services
            .cluster
            .check_lease()
            .err()
            .map(|_| "this node has no cluster manager".to_owned())
    };
    let Some(group) = state.groups.get(name) else {
        let is_led = |index: &str| {
            state.indices.contains_key(index) && !state.replications.contains_key(index)
        };
        return match index
            .is_some_and(|index| is_led(index) && access::sees(&services.access, context, index))
        {
            true => Leader {
                refusal: without_manager(),
                name: Some(state.cluster_name.clone()),
                epoch: None,
            },
            false => Leader {
                refusal: Some(format!(
                    "replication group [{name}] is not known in this cluster"
                )),
                ..Leader::default()
            },
        };
    };
    let candidacy = state.candidacy(name);
    let enforced = candidacy.filter(|candidacy| state.enforces_lead(*candidacy));
    let is_here = enforced.map_or(!group.is_followed() && !group.is_replaced(), |candidacy| {
        candidacy.is_holder()
    });
    let refusal =
        leadership::refusal(&state, group, lease(services, name)).map(|(_, reason)| reason);
    let leader = if is_here {
        &state.cluster_name
    } else {
        &group.peer.name
    };
    Leader {
        refusal,
        name: Some(leader.clone()),
        epoch: candidacy.map(|candidacy| candidacy.record().epoch),
    }
}
