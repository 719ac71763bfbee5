//! Lets a leader whose standby has fallen silent in a switchover remain the leader, by winning a
//! later epoch.
//!
//! The standby may have been told to go ahead. A later epoch shows that it has not won, or that a
//! quorum has replaced it since.

use super::peer_condition::PeerConditions;
use super::{background, commit};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::Result;
use tandem_following::CcrServices;
use tandem_state::lead::{Candidacy, Change, Phase};

/// A standby calls at least once a second. This much silence is more than an election among its
/// nodes.
const SILENCE_MAX: Duration = Duration::from_secs(4);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(3);

/// On the cluster manager, for each group: its last switchover with a silent standby, and the epoch
/// when that was noticed.
#[derive(Default)]
struct SilentSince(Mutex<BTreeMap<String, (String, u64)>>);

/// The progress of reclaiming the leader lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reclaim {
    /// The other cluster is heard, or the group has no automatic failover.
    NotDue,
    Pending,
    Won,
}

/// On the cluster manager: whether the other cluster of a group with automatic failover has stopped
/// calling. One that this cluster manager has never heard counts as silent since `waited` ago.
pub(crate) fn is_peer_silent(
    services: &CcrServices,
    candidacy: Candidacy<'_>,
    waited: Duration,
) -> bool {
    let silence = services
        .memory::<PeerConditions>()
        .silence(candidacy.record());
    candidacy.record().is_automatic() && silence.unwrap_or(waited) >= SILENCE_MAX
}

/// Whether the standby is silent, while a switchover to it stops the writes of this cluster.
pub(super) fn is_switchover_deserted(
    services: &CcrServices,
    candidacy: Candidacy<'_>,
    waited: Duration,
) -> bool {
    let state = services.cluster.state();
    let group = candidacy.record().group.as_str();
    let is_fenced = state.operations.running().any(|operation| {
        operation.is_fence() && operation.scope.group().is_some_and(|name| name == group)
    });
    is_fenced && state.followed_group(group).is_err() && is_peer_silent(services, candidacy, waited)
}

/// Takes the next step towards a later epoch, if the standby of the switchover `id` is silent.
///
/// # Errors
/// A change cannot be committed.
#[tandem_common::boxed]
pub(crate) async fn reclaim(
    services: &CcrServices,
    group: &str,
    id: &str,
    waited: Duration,
) -> Result<Reclaim> {
    let state = services.cluster.state();
    let Some(candidacy) = state
        .candidacy(group)
        .filter(|candidacy| is_peer_silent(services, *candidacy, waited))
    else {
        return Ok(Reclaim::NotDue);
    };
    let record = candidacy.record();
    if services.cluster.lead_left(candidacy).is_ok()
        && record.epoch > first_silent_epoch(services, candidacy, id)
    {
        return Ok(Reclaim::Won);
    }

    let is_first_epoch = record.epoch == first_silent_epoch(services, candidacy, id);
    // A vote in a later epoch makes a holder stand again. The candidate stands by itself after a
    // release, and once the lease of a standby that had won has expired.
    let is_open =
        candidacy.is_holder() && record.phase == Phase::Open && !candidacy.lead.is_yielding;
    if is_open && is_first_epoch && candidacy.vote.epoch == record.epoch {
        commit(
            services,
            &background(COMMIT_TIMEOUT),
            &record.id,
            Change::Promise(record.epoch + 1, candidacy.me.to_owned()),
        )
        .await?;
    }
    Ok(Reclaim::Pending)
}

fn first_silent_epoch(services: &CcrServices, candidacy: Candidacy<'_>, id: &str) -> u64 {
    let record = candidacy.record();
    let mut noticed = services.memory::<SilentSince>().0.lock();
    let (noticed_in, epoch) = noticed.entry(record.group.clone()).or_default();
    if noticed_in != id {
        id.clone_into(noticed_in);
        *epoch = record.epoch;
    }
    *epoch
}

/// Drops the claim that a switchover may have left when its node died. It would let this cluster
/// win an epoch and then promote nothing.
#[tandem_common::boxed]
pub(crate) async fn drop_claim(services: &CcrServices, group: &str) -> Result<()> {
    let state = services.cluster.state();
    let Some(candidacy) = state
        .candidacy(group)
        .filter(|candidacy| candidacy.lead.is_claimed && state.followed_group(group).is_ok())
    else {
        return Ok(());
    };
    commit(
        services,
        &background(COMMIT_TIMEOUT),
        &candidacy.lead.id,
        Change::Claim(false),
    )
    .await?;
    Ok(())
}
