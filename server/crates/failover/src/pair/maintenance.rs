//! Begins and ends the maintenance window of a pair. Only the leader writes the lead record, so the
//! standby relays the request.

use super::peer::ReachedPeer;
use super::{RunMode, current_state, permitted_group};
use crate::election;
use crate::peers::pair::PairTask;
use std::time::Duration;
use tandem_api::pair_operations::{PairOperation, PairOperationState};
use tandem_common::env::clock;
use tandem_common::units::{format_time, iso_time};
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;

const DURATION_MIN: Duration = Duration::from_secs(1);
/// A window that is forgotten ends within this time.
const DURATION_MAX: Duration = Duration::from_secs(7 * 24 * 3_600);
/// How long the standby waits to learn the change, which the leader and the witness may have stored
/// first.
const LEARN_TIMEOUT: Duration = Duration::from_secs(2);

/// Begins a window of `duration` from now, or ends the window.
#[tandem_common::boxed]
pub(super) async fn change(
    services: &CcrServices,
    context: &Context,
    duration: Option<Duration>,
    mode: RunMode,
) -> Result<PairOperation> {
    let state = current_state(services, context).await?;
    let group = permitted_group(services, context, &state)?;
    if state
        .candidacy(&group.name)
        .is_none_or(|candidacy| candidacy.is_holder())
    {
        return change_here(services, context, duration, mode).await;
    }

    let leader = ReachedPeer::connect(services, &group.peer).await.map_err(|error| {
        let name = &group.peer.name;
        Error::unreachable(format!(
            "only the leader [{name}] changes the maintenance window: {error}. If it is lost, run `tandem dr failover`"
        ))
    })?;
    let outcome: PairOperation = leader
        .run(context, PairTask::Maintenance(duration, mode))
        .await?;

    if mode == RunMode::Apply {
        let is_known = |now: &ClusterState| {
            now.maintenance_until(&group.name, clock::wall_millis())
                .map(iso_time)
                == outcome.maintenance_until
        };
        services
            .cluster
            .wait_until(&context.within(LEARN_TIMEOUT), is_known)
            .await;
    }
    Ok(outcome)
}

/// As [`change`], on the leader.
#[tandem_common::boxed]
pub(super) async fn change_here(
    services: &CcrServices,
    context: &Context,
    duration: Option<Duration>,
    mode: RunMode,
) -> Result<PairOperation> {
    if duration.is_some_and(|duration| !(DURATION_MIN..=DURATION_MAX).contains(&duration)) {
        return Err(Error::invalid_request(format!(
            "duration must be between [{}] and [{}]",
            format_time(DURATION_MIN),
            format_time(DURATION_MAX)
        )));
    }

    let state = services.cluster.state();
    let group = permitted_group(services, context, &state)?;
    let Some(candidacy) = state
        .candidacy(&group.name)
        .filter(|candidacy| candidacy.record().is_automatic())
    else {
        return Ok(PairOperation::new(
            PairOperationState::Done,
            "The pair has no automatic failover, so it needs no maintenance window.".into(),
        ));
    };

    if let Err(blocked) = candidacy.open_epoch() {
        return Err(Error::UnavailableShards {
            reason: format!(
                "the maintenance window was not changed: {}",
                candidacy.explain(blocked)
            ),
        });
    }

    let until_millis = duration.map(|duration| clock::wall_millis() + duration.as_millis() as i64);
    let until = until_millis.map(iso_time);
    let effect = until.as_ref().map_or_else(
        || "on".to_owned(),
        |until| format!("suspended until {until}; replication and fencing go on"),
    );

    if mode == RunMode::Apply {
        election::maintenance::store(services, context, candidacy, until_millis).await?;
        return Ok(PairOperation {
            maintenance_until: until,
            ..PairOperation::new(
                PairOperationState::Done,
                format!("Automatic failover is {effect}."),
            )
        });
    }

    let mut plan = PairOperation::new(
        PairOperationState::Planned,
        format!("Automatic failover will be {effect}."),
    );
    if until.is_some() {
        plan.steps
            .push("The voters store the maintenance window.".to_owned());
        plan.warnings.push(format!(
            "If {} is lost meanwhile, writes stop until the window ends or you fail over.",
            state.cluster_name
        ));
    } else {
        let Some(end) = state.maintenance_until(&group.name, clock::wall_millis()) else {
            return Ok(PairOperation::new(
                PairOperationState::Done,
                "There is no maintenance window.".into(),
            ));
        };
        plan.steps.push(format!(
            "The voters drop the maintenance window, which would end at {}.",
            iso_time(end)
        ));
    }
    Ok(PairOperation {
        maintenance_until: until,
        ..plan
    })
}
