//! The leader lease before a shutdown: it is released if the cluster goes down, and kept if only
//! its cluster manager changes.

use super::peer_condition::PeerConditions;
use super::{commit, configure};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_cluster::lead::StandbyFitness;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, log, wait_until};
use tandem_following::CcrServices;
use tandem_state::lead::{Change, Phase};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// On the cluster manager: stops the writes of a group, after which its task releases the lease.
///
/// # Errors
/// The standby would not take over.
#[tandem_common::boxed]
pub(super) async fn before_shutdown(
    services: &CcrServices,
    context: &Context,
    group: &str,
) -> Result<()> {
    let refuse = |reason: &str| {
        Err(Error::IllegalState {
            reason: reason.to_owned(),
        })
    };

    let record = services
        .cluster
        .state()
        .leads
        .record(group)
        .cloned()
        .ok_or_else(|| configure::no_failover(group))?;
    if record
        .terms
        .maintenance_until(clock::wall_millis())
        .is_some()
    {
        return refuse("automatic failover is suspended for maintenance");
    }

    // The standby may be stopped at the same time, so only its next request counts.
    let began = clock::lease_now();
    let fitness = || {
        services
            .memory::<PeerConditions>()
            .fitness(&record)
            .filter(|(_, heard)| *heard > began)
            .map(|(fitness, _)| fitness)
    };
    wait_until(POLL_INTERVAL, record.terms.silence(), || {
        fitness().is_some()
    })
    .await;

    let state = services.cluster.state();
    let candidacy = state
        .candidacy(group)
        .ok_or_else(|| configure::no_failover(group))?;
    // Another node may have asked first.
    if !candidacy.is_holder()
        || candidacy.lead.is_yielding
        || candidacy.record().phase == Phase::Released
    {
        return Ok(());
    }
    let is_in_sync = candidacy.record().in_sync.contains(candidacy.other())
        && state.is_group_complete(group, candidacy.other());
    if !is_in_sync || fitness().is_none_or(|fitness| fitness == StandbyFitness::Unfit) {
        return refuse("the standby is not ready to take over");
    }

    log::info!(
        group,
        to = record.name_of(candidacy.other()),
        "handing over, because this cluster shuts down"
    );
    commit(services, context, &record.id, Change::Yield(record.epoch)).await?;
    Ok(())
}

/// The planned resignation of this cluster manager.
#[derive(Default)]
pub(super) struct Resignation {
    pub(super) is_planned: AtomicBool,
    /// Whether a standby has answered a renewal that said so.
    pub(super) is_announced: AtomicBool,
}

/// Lets the next renewals tell the standby that this cluster manager resigns. Waits at most for
/// `limit`.
pub(crate) async fn announce_resignation(services: &CcrServices, limit: Duration) {
    let resignation = services.memory::<Resignation>();
    resignation.is_planned.store(true, Ordering::Relaxed);
    wait_until(POLL_INTERVAL, limit, || {
        !services.cluster.is_manager() || resignation.is_announced.load(Ordering::Relaxed)
    })
    .await;
}
