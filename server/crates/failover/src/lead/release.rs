//! Releases the leader lease before a shutdown, so that the standby need not wait for it to expire.

use super::standby_fitness::HeardFitness;
use super::{commit, configure};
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
pub(super) async fn before_shutdown(services: &CcrServices, context: &Context, group: &str) -> Result<()> {
    let refuse = |reason: &str| Err(Error::IllegalState { reason: reason.to_owned() });
    let record = services.cluster.state().leads.record(group).cloned().ok_or_else(|| configure::no_failover(group))?;
    if record.terms.maintenance_until(clock::wall_millis()).is_some() {
        return refuse("automatic failover is suspended for maintenance");
    }
    // The standby may be stopped at the same time, so only its next request counts.
    let began = clock::lease_now();
    let fitness = || services.memory::<HeardFitness>().get(&record).filter(|(_, heard)| *heard > began).map(|(fitness, _)| fitness);
    wait_until(POLL_INTERVAL, record.terms.silence(), || fitness().is_some()).await;

    let state = services.cluster.state();
    let seat = state.seat(group).ok_or_else(|| configure::no_failover(group))?;
    // Another node may have asked first.
    if !seat.is_holder() || seat.lead.is_yielding || seat.record().phase == Phase::Released {
        return Ok(());
    }
    let is_in_sync = seat.record().heirs.contains(seat.other()) && state.is_group_complete(group, seat.other());
    if !is_in_sync || fitness().is_none_or(|fitness| fitness == StandbyFitness::Unfit) {
        return refuse("the standby is not ready to take over");
    }
    log::info!(group, to = record.name_of(seat.other()), "handing over, because this cluster shuts down");
    commit(services, context, &record.id, Change::Yield(record.epoch)).await.map(drop)
}
