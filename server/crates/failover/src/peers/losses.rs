//! The step before the former leader of a pair follows: it hands its revocations to the new leader,
//! and learns whether the failover was lossless.
//!
//! The revocations go first, so that the definitions which it then takes have them already.

use super::calls::{CALL_LIMIT, ReportLosses, call};
use std::sync::Arc;
use tandem_common::{Action, Context, Result, feature_level, log};
use tandem_following::{CcrServices, roles};
use tandem_security::audit;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::groups::{GroupCommand, LossCommand};
use tandem_state::groups::Group;
use tandem_state::lossy_rejoins::FailoverLoss;
use tandem_state::lost_credentials::Revocation;
use tandem_state::operations::Kind;

const ACTION: Action = Action("internal:replication/rejoin/revoke");
/// How many revocations fit into one call.
const REVOCATIONS_PER_CALL: usize = 500;

/// Returns what the failover has cost, if `group` makes this cluster follow the other one of its
/// pair. `leader_level` is the feature level of that cluster.
///
/// # Errors
/// The new leader is unreachable or refuses.
#[tandem_common::boxed]
pub(crate) async fn settle_with_leader(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
    leader_level: u32,
) -> Result<Option<FailoverLoss>> {
    let is_rejoin = state.standby_group().is_some_and(|led| {
        led.name == group.name && !led.is_followed() && led.peer.uuid == group.peer.uuid
    });
    if !is_rejoin || !group.options.standby || state.feature_level < feature_level::TRACKED_LOSSES {
        return Ok(None);
    }
    let is_handover = state.operations.running().any(|operation| {
        operation.kind == Kind::Handover && operation.scope.group() == Some(&group.name)
    });
    // An earlier release cannot be asked, so only a switchover is known to have lost nothing.
    if leader_level < feature_level::TRACKED_LOSSES {
        return Ok(Some(if is_handover {
            FailoverLoss::Lossless
        } else {
            FailoverLoss::Lossy
        }));
    }

    let mut revocations = state.revocations();
    loop {
        let rest = revocations.split_off(revocations.len().min(REVOCATIONS_PER_CALL));
        let request = ReportLosses(roles::leader_role(group.rule.roles.as_ref()), revocations);
        let loss = call(
            services,
            (&group.rule.leader_alias, &group.peer),
            request,
            CALL_LIMIT,
        )
        .await?;
        if rest.is_empty() {
            // The voters did not know that this cluster was made to lead without them.
            let was_forced = !is_handover && state.leads.forced_off(&group.name).is_some();
            return Ok(Some(if was_forced {
                FailoverLoss::Lossy
            } else {
                loss
            }));
        }
        revocations = rest;
    }
}

/// On the leader of `group`: repeats the revocations of the cluster that it has replaced, and tells
/// what its promotion has cost. A standby that already follows can change nothing this way.
///
/// # Errors
/// The revocations cannot be committed.
#[tandem_common::boxed]
pub(crate) async fn answer_former_leader(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    revocations: Vec<Revocation>,
) -> Result<FailoverLoss> {
    let awaits_rejoin = state.promotions.splits_with(&group.peer).any(|(_, split)| {
        split.is_promoted_here && split.group() == Some(&group.name) && !split.has_ended(state)
    });
    if awaits_rejoin && let Some(before) = &state.security {
        let mut planned = state.clone();
        planned.revoke(&revocations);
        if let Some(after) = planned.security.filter(|after| !Arc::ptr_eq(before, after)) {
            let own = Context::background(ACTION).within(CALL_LIMIT);
            let command = GroupCommand::Loss(LossCommand::Revoke(revocations));
            services
                .cluster
                .submit(&own, Command::Group(Box::new(command)))
                .await?;
            let changes = before.changes_to(&after);
            log::info!(
                former_leader = group.peer.name,
                ?changes,
                "revocations that a failover had lost are repeated"
            );
            audit::security_changed(state, context, before, &changes);
        }
    }

    if tandem_protection::was_promoted_losslessly(state, group) {
        Ok(FailoverLoss::Lossless)
    } else {
        Ok(FailoverLoss::Lossy)
    }
}
