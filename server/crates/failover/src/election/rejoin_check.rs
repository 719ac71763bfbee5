//! Checks, before a failover, that the leader could follow this cluster afterwards. Nothing uses
//! that direction until then.

use super::calls::{self, Call, Configuration};
use super::configure::{check_consent, is_among};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::ALLOWED_FOLLOWERS;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// Passes for a followed group whose leader would rejoin, or is not meant to rejoin by itself.
///
/// # Errors
/// One of the two clusters lacks a connection, a consent or a role; the leader does not answer
/// within `limit`.
#[tandem_common::boxed]
pub(crate) async fn check_rejoin(
    services: &CcrServices,
    group: &Group,
    limit: Duration,
) -> Result<()> {
    let state = services.cluster.state();
    let record = state
        .leads
        .record(&group.name)
        .filter(|record| record.is_automatic() && record.terms.rejoin);
    let Some(terms) = record.map(|record| record.terms.clone()) else {
        return Ok(());
    };
    check_own_consents(&state, group)?;
    // In a dry run of the present terms, the leader checks its consent, its connections to this
    // cluster and the witness, and the roles. It also calls this cluster as a rejoin would. The
    // answer to that makes no further call.
    let dry_run = Configuration {
        group: group.name.clone(),
        terms,
        user: String::new(),
        is_dry_run: true,
        tries_rejoin: true,
    };
    let asked = Call::Configure(Box::new(dry_run));
    let remote = services.remotes.get(&state, &group.rule.leader_alias)?;
    let Some(answer) = clock::timeout(limit, calls::call(&remote, &asked, limit)).await else {
        return Err(Error::unreachable(format!(
            "cluster [{}] has not confirmed its connections in time",
            group.peer.name
        )));
    };
    answer?;
    Ok(())
}

fn check_own_consents(state: &ClusterState, group: &Group) -> Result<()> {
    let allowed = ALLOWED_FOLLOWERS.get(state);
    if !allowed.is_empty() && !is_among(&group.peer, &allowed) {
        let name = &group.peer.name;
        let here = &state.cluster_name;
        return Err(Error::Forbidden {
            reason: format!(
                "[FORBIDDEN] cluster [{name}] is not among [{ALLOWED_FOLLOWERS}] of [{here}]"
            ),
        });
    }
    if group.options.standby {
        state.check_standby_consent(&group.peer)?;
    }
    check_consent(state, &group.peer)
}
