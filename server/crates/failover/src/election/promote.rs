//! Manual promotion of a group with automatic failover. It acquires the leader lease first, which
//! proves that the old leader has stopped.

use super::calls::{self, Call};
use super::configure::CHANGE_LIMIT;
use super::{background, commit, copies, status};
use crate::group::GroupPromotion;
use crate::peers;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result, log, wait_until};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::lead::{Change, Phase, Record};

/// How long a promoted group may take to get its lease.
const OPEN_LIMIT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A request's claim on the leader lease. If it is dropped before the group is promoted, leadership
/// returns to the old leader.
pub(crate) struct Claim {
    services: CcrServices,
    id: String,
    is_automatic: bool,
}

impl Drop for Claim {
    fn drop(&mut self) {
        let services = self.services.clone();
        let id = std::mem::take(&mut self.id);
        if !self.is_automatic {
            return;
        }
        self.services.tasks.spawn("lead-claim", async move {
            // If this fails, the claim expires.
            let _ = commit(
                &services,
                &background(CHANGE_LIMIT),
                &id,
                Change::Claim(false),
            )
            .await;
        });
    }
}

/// Returns once this cluster has won the group's next epoch; `None` if the group has no failover. A
/// leader that can be reached releases its lease; otherwise the lease has to expire. With
/// `accept_two_leaders` no voter is asked.
///
/// # Errors
/// The group is being promoted already; 503 if there is no quorum.
#[tandem_common::boxed]
pub(crate) async fn claim(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &GroupPromotion,
) -> Result<Option<Claim>> {
    let state = services.cluster.state();
    let Some(candidacy) = state.candidacy(name) else {
        return Ok(None);
    };
    state.followed_group(name)?;
    let record = candidacy.record();
    let id = &candidacy.lead.id;
    if candidacy.lead.is_claimed && !request.accept_two_leaders && !request.takes_up_claim {
        return Err(Error::AlreadyExists {
            reason: format!("{} is being promoted already", named_group(name)),
        });
    }

    let claim = Claim {
        services: services.clone(),
        id: id.clone(),
        is_automatic: record.is_automatic(),
    };
    if !claim.is_automatic {
        return Ok(Some(claim));
    }

    if request.accept_two_leaders {
        log::warn!(
            group = name,
            "the leader lease is taken without the voters, on request; two clusters may take writes"
        );
        commit(services, context, id, Change::Force).await?;
        return Ok(Some(claim));
    }

    let clones = status(services, context, name)
        .await
        .map(|status| status.report.clones)
        .unwrap_or_default();
    if let Some(clones) = clones.iter().find(|clones| clones.cluster == candidacy.me) {
        return Err(copies::cloned(record, clones));
    }

    commit(services, context, id, Change::Claim(true)).await?;
    let waiting = background(record.terms.binding() * 2 + ClusterService::STALE_NODE_LIMIT);
    let is_won = |state: &ClusterState| {
        let candidacy = state.candidacy(name)?;
        // A leader that has won a later epoch may have given the switchover up, and taken writes
        // since.
        if request.takes_up_claim
            && !candidacy.is_holder()
            && candidacy.record().epoch > record.epoch
        {
            return Some(false);
        }
        (candidacy.is_holder()
            && candidacy.is_settled()
            && candidacy.record().phase != Phase::Released)
            .then_some(true)
    };

    // Asking the leader only saves the wait for its lease to expire. The election decides, so this
    // future never completes.
    let ask_to_yield = async {
        if let Err(error) = ask_to_yield(services, &waiting, record, candidacy.me).await {
            log::info!(group = name, %error, "the leader has not released its lease, so the lease has to expire");
        }
        std::future::pending::<Option<bool>>().await
    };
    let won = tokio::select! {
        won = services.cluster.wait_for(&waiting, is_won) => won,
        never = ask_to_yield => never,
    };

    let leader = record.name_of(candidacy.other());
    let witness = &record.terms.witness.name;
    let reason = format!(
        "{} was not promoted: it needs the vote of cluster [{leader}] or of the witness [{witness}], and a witness \
         does not vote while it hears the leader. If you are sure that [{leader}] takes no writes, use [accept_two_leaders]",
        named_group(name)
    );
    if won == Some(true) {
        Ok(Some(claim))
    } else {
        Err(Error::named("no_quorum_exception", 503, reason))
    }
}

async fn ask_to_yield(
    services: &CcrServices,
    context: &Context,
    record: &Record,
    me: &str,
) -> Result<()> {
    let leader = peers::connection_to(services, record.other(me), record.terms.lease).await?;
    let released = calls::call(
        &leader,
        &Call::Yield(record.group.clone()),
        context.remaining(),
    )
    .await?;
    if let Some(released) = released.filter(|released| released.continues(record)) {
        commit(services, context, &record.id, Change::Learn(released)).await?;
    }
    Ok(())
}

/// Returns when this cluster holds the leader lease of a group that it has promoted under `claim`.
#[tandem_common::boxed]
pub(crate) async fn confirm(claim: Claim, name: &str) -> Result<()> {
    let services = &claim.services;
    let context = background(OPEN_LIMIT);
    if !claim.is_automatic {
        // Failover was only observing, so the old leader was not stopped. The leader lease is
        // meaningless now, so switch failover off.
        commit(services, &context, &claim.id, Change::ForceOff).await?;
        return Ok(());
    }
    let is_confirmed = || {
        services
            .cluster
            .state()
            .candidacy(name)
            .is_none_or(|candidacy| services.cluster.lead_left(candidacy).is_ok())
    };
    if !wait_until(POLL_INTERVAL, context.remaining(), is_confirmed).await {
        let reason = format!(
            "{} was promoted, but the voters have not confirmed its leader lease in time",
            named_group(name)
        );
        return Err(Error::Timeout { reason });
    }
    Ok(())
}
