//! On every node of a pair's cluster that does not lead: asks the other cluster whether it leads,
//! and asks the voters while that cluster is silent. A node that is cut off from its own cluster
//! also learns from them whether the rest of its cluster leads.
//!
//! The requests are long polls, which end as soon as this cluster falls out of sync. They change
//! nothing, and no election depends on them.

use super::calls::{self, Call};
use super::overload::{self, PeerLoad};
use super::requests::{GetRenewalAge, GetWitnessView, ask_manager};
use super::{background, status};
use crate::peers;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::write::forward::leader_watch::{
    LeaderEvidence, PeerAnswer, Silence, WitnessedLease,
};
use tandem_cluster::lead::Fault;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Reconciler, Result};
use tandem_following::CcrServices;
use tandem_protection::faults::{self, NodeConditions};
use tandem_state::ClusterState;
use tandem_state::groups::{Group, Peer};
use tandem_state::lead::{Mode, Phase, Record};

/// How long the other cluster holds a long poll when it has no news.
const PEER_HOLD: Duration = Duration::from_millis(500);
/// The same for the witness.
const WITNESS_HOLD: Duration = Duration::from_millis(200);
/// The other cluster counts as silent when its answer is this late.
const GRACE: Duration = Duration::from_secs(1);
const OVERLOADED_GRACE: Duration = Duration::from_secs(3);
/// A call that fails sooner was refused.
const REFUSAL_TIME: Duration = Duration::from_millis(500);
/// After this long a call fails, and its connection is replaced.
const CALL_TIMEOUT: Duration = Duration::from_secs(4);
/// A node of the other cluster that lacks a cluster manager for this long is not just waiting for
/// an election.
const ELECTION_TIME: Duration = Duration::from_millis(2_500);

/// What a cluster of a pair says to the other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PeerView {
    is_overloaded: bool,
    /// Whether it has a reason not to lead.
    has_fault: bool,
    is_leading: bool,
    is_caller_in_sync: bool,
    /// Whether the node that answers is out of touch with its own cluster.
    #[serde(default)]
    lacks_manager: bool,
    /// Whether it hears from a healthy node of the caller's cluster that the caller's cluster
    /// leads.
    #[serde(default)]
    hears_caller_lead: bool,
}

/// What a witness says about a lease that it has granted to the caller's peer.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct WitnessView {
    renewal_age: Duration,
    is_caller_in_sync: bool,
}

impl WitnessView {
    /// Dates the view by when it was asked for.
    fn as_lease(&self, record: &Record, asked: Instant) -> Option<WitnessedLease> {
        let renewed = asked.checked_sub(self.renewal_age)?;
        Some(WitnessedLease {
            renewed,
            overdue: renewed + WITNESS_HOLD * 2 + record.terms.silence(),
            is_in_sync: self.is_caller_in_sync,
        })
    }
}

/// To whom and when this node has last granted a lease, by the id of the record.
#[derive(Default)]
struct Grants(Mutex<BTreeMap<String, (String, Instant)>>);

/// Records that this cluster manager has renewed the lease of the record's holder.
pub(super) fn record_grant(services: &CcrServices, record: &Record) {
    let state = services.cluster.state();
    let mut grants = services.memory::<Grants>().0.lock();
    grants.retain(|id, _| state.leads.votes.contains_key(id));
    grants.insert(record.id.clone(), (record.holder.clone(), clock::now()));
}

fn is_leading(services: &CcrServices, group: &str) -> bool {
    status::leader(services, &background(CALL_TIMEOUT), group, None)
        .refusal
        .is_none()
}

fn is_out_of_touch(services: &CcrServices) -> bool {
    services.cluster.out_of_touch_for().is_some()
}

/// Answers the other cluster of a group, once the answer differs from `known`.
pub(super) async fn answer_as_peer(
    services: &CcrServices,
    caller: &Peer,
    group: &str,
    known: Option<PeerView>,
) -> PeerView {
    let has_fault = || {
        let state = services.cluster.state();
        let led = state
            .groups
            .get(group)
            .filter(|group| !group.is_followed() && !is_leading(services, &group.name));
        services
            .cluster
            .faulty_disks()
            .values()
            .any(|disk| disk.fault.stops_writes())
            || led.is_some_and(|group| {
                faults::find(&state, group, &NodeConditions::new()).is_some_and(|(fault, _)| {
                    fault == Fault::DiskFull || !services.cluster.is_overloaded()
                })
            })
    };

    let view = || PeerView {
        is_overloaded: services.cluster.is_overloaded(),
        has_fault: has_fault(),
        is_leading: is_leading(services, group),
        is_caller_in_sync: services
            .cluster
            .state()
            .is_group_complete(group, &caller.uuid),
        lacks_manager: is_out_of_touch(services),
        hears_caller_lead: services.leader_watch.evidence().hears_leader(clock::now()),
    };

    // A change of these two fields alone does not end the wait.
    let news = |view: PeerView| PeerView {
        lacks_manager: false,
        hears_caller_lead: false,
        ..view
    };
    let mut states = services.cluster.watch();
    clock::timeout(PEER_HOLD, async {
        while Some(news(view())) == known.map(news) && states.changed().await.is_ok() {}
    })
    .await;
    view()
}

/// Answers a candidate of the record `id`, early if it leaves the in-sync set.
pub(super) async fn answer_as_witness(
    services: &CcrServices,
    caller: Peer,
    id: String,
    was_in_sync: bool,
) -> Result<Option<WitnessView>> {
    let has_left = |state: &ClusterState| {
        state
            .leads
            .votes
            .get(&id)
            .is_some_and(|vote| !vote.record.in_sync.contains(&caller.uuid))
    };
    services
        .cluster
        .wait_until(&background(WITNESS_HOLD), |state| {
            was_in_sync && has_left(state)
        })
        .await;
    ask_manager(
        services,
        &background(GRACE),
        GetWitnessView(caller.uuid, id),
    )
    .await
}

/// On the cluster manager of a witness: returns the lease of the caller's peer, if that has one.
pub(super) fn witness_view(services: &CcrServices, caller: &str, id: &str) -> Option<WitnessView> {
    let state = services.cluster.state();
    let record = &state.leads.votes.get(id)?.record;
    let (holder, granted) = services.memory::<Grants>().0.lock().get(id).cloned()?;
    let is_open = record.phase == Phase::Open && record.terms.mode != Mode::Off;
    if !is_open || !record.is_contender(caller) || holder != record.holder || holder == caller {
        return None;
    }
    Some(WitnessView {
        renewal_age: clock::now().saturating_duration_since(granted),
        is_caller_in_sync: record.in_sync.contains(caller),
    })
}

/// On the cluster manager of a witness: returns how long ago it has renewed the caller's own lease.
pub(super) fn renewal_age(services: &CcrServices, caller: &str, id: &str) -> Option<Duration> {
    let (holder, granted) = services.memory::<Grants>().0.lock().get(id).cloned()?;
    (holder == caller).then(|| clock::now().saturating_duration_since(granted))
}

/// Answers a node of the holder of the record `id` that has lost its cluster.
pub(super) async fn answer_lost_node(
    services: &CcrServices,
    caller: Peer,
    id: String,
) -> Result<Option<Duration>> {
    ask_manager(services, &background(GRACE), GetRenewalAge(caller.uuid, id)).await
}

/// Starts the task that watches the other cluster while this one is in a pair.
pub(super) fn start(services: &CcrServices) {
    let services = services.clone();
    let mut watchers = Reconciler::restarting(&services.tasks, "leader-watch");
    services.tasks.clone().spawn("leader-watches", async move {
        let reconcile = |state: &ClusterState| {
            let wanted = state
                .relaying_group()
                .map(|group| ((group.peer.uuid.clone(), group.promotions), ()));
            watchers.reconcile(wanted, |_, ()| watch(services.clone()));
            Duration::from_secs(3_600)
        };
        services.cluster.for_each_state(reconcile).await;
    });
}

async fn watch(services: CcrServices) {
    *services.leader_watch.evidence() = LeaderEvidence::default();
    tokio::join!(
        watch_peer(&services),
        watch_witness(&services),
        watch_own_voter(&services),
        watch_own_lease(&services)
    );
}

#[tandem_common::boxed]
async fn watch_peer(services: &CcrServices) {
    let mut known = None;
    let mut lacks_manager_since = None;
    loop {
        let group = services.cluster.state().relaying_group().cloned();
        match group.filter(|group| !is_leading(services, &group.name) || is_out_of_touch(services))
        {
            Some(group) => {
                known = poll_peer(services, &group, known, &mut lacks_manager_since).await
            }
            None => {
                known = None;
                *services.leader_watch.evidence() = LeaderEvidence::default();
            }
        }
        if known.is_none() {
            lacks_manager_since = None;
            clock::sleep(clock::until_tick()).await;
        }
    }
}

/// Asks once, and records the answer or the silence.
async fn poll_peer(
    services: &CcrServices,
    group: &Group,
    known: Option<PeerView>,
    lacks_manager_since: &mut Option<Instant>,
) -> Option<PeerView> {
    let asked = clock::now();
    let record_silence = || {
        let noticed = clock::now();
        let lacks_witness = services.cluster.state().leads.record(&group.name).is_none();
        let silence = Silence {
            began: noticed.min(asked + PEER_HOLD),
            noticed,
            lacks_witness,
            lease: None,
            own_lease: None,
        };
        services
            .leader_watch
            .evidence()
            .silence
            .get_or_insert(silence);
    };

    let mut call = std::pin::pin!(ask_peer(services, group, known, lacks_manager_since));
    // A late answer counts as silence at once, but the call goes on until its own timeout.
    let grace = if overload::extra_wait(services).is_zero() {
        GRACE
    } else {
        OVERLOADED_GRACE
    };
    let outcome = match clock::timeout(PEER_HOLD + grace, &mut call).await {
        Some(outcome) => outcome,
        None => {
            record_silence();
            overload::record(services, PeerLoad::Silent);
            call.await
        }
    };

    let load = match &outcome {
        Ok(view) if view.has_fault => Some(PeerLoad::Faulty),
        Ok(view) if view.is_overloaded => Some(PeerLoad::Overloaded),
        Ok(_) => Some(PeerLoad::Normal),
        // A node that has not joined its cluster yet.
        Err(Error::ShardNotReady { .. }) => Some(PeerLoad::Normal),
        Err(_) => (asked.elapsed() < REFUSAL_TIME).then_some(PeerLoad::Refused),
    };
    if let Some(load) = load {
        overload::record(services, load);
    }

    let view = outcome.inspect_err(|_| record_silence()).ok()?;
    let before = services
        .leader_watch
        .evidence()
        .answer
        .and_then(|answer| answer.leading_since);
    let leading_since = view.is_leading.then(|| before.unwrap_or_else(clock::now));
    let PeerView {
        is_leading,
        is_caller_in_sync: is_in_sync,
        ..
    } = view;
    let answer = PeerAnswer {
        asked,
        leading_since,
        is_leading,
        has_manager: !view.lacks_manager,
        is_in_sync,
    };

    let mut evidence = services.leader_watch.evidence();
    let others_served = evidence
        .others_served
        .max(view.hears_caller_lead.then_some(asked));
    *evidence = LeaderEvidence {
        answer: Some(answer),
        silence: None,
        others_served,
    };
    Some(view)
}

#[tandem_common::boxed]
async fn ask_peer(
    services: &CcrServices,
    group: &Group,
    known: Option<PeerView>,
    lacks_manager_since: &mut Option<Instant>,
) -> Result<PeerView> {
    let remote = peers::connection_for(services, group, CALL_TIMEOUT).await?;

    // A node that has lost its cluster may not know that the cluster was promoted.
    let follows = group.is_followed() && !is_out_of_touch(services);
    let call = if follows {
        Call::WatchLeader(group.name.clone(), known)
    } else {
        Call::WatchPeer(group.name.clone(), known)
    };
    let view: PeerView = calls::exchange(&remote, &call, CALL_TIMEOUT).await?;

    // The node that answers may be cut off while the rest of its cluster is healthy, so another
    // node is tried after a while.
    if !view.lacks_manager {
        *lacks_manager_since = None;
        remote.abandon_left_nodes();
    } else if lacks_manager_since.get_or_insert_with(clock::now).elapsed() >= ELECTION_TIME {
        *lacks_manager_since = None;
        remote.turn_to_another_node().await;
    }
    Ok(view)
}

#[tandem_common::boxed]
async fn watch_witness(services: &CcrServices) {
    let mut was_in_sync = true;
    loop {
        let state = services.cluster.state();
        let record = state
            .relaying_group()
            .and_then(|group| state.leads.record(&group.name));
        let is_silent = services.leader_watch.evidence().silence.is_some();
        if is_silent && let Some(record) = record {
            let outcome = ask_witness(services, record, was_in_sync).await;
            let lease = outcome.as_ref().ok().copied().flatten();
            if let Some(silence) = &mut services.leader_watch.evidence().silence {
                silence.lacks_witness = outcome.is_err();
                silence.lease = if outcome.is_ok() {
                    lease
                } else {
                    silence.lease
                };
            }
            if let Some(lease) = lease {
                was_in_sync = lease.is_in_sync;
                continue;
            }
        }
        was_in_sync = true;
        clock::sleep(clock::until_tick()).await;
    }
}

#[tandem_common::boxed]
async fn ask_witness(
    services: &CcrServices,
    record: &Record,
    was_in_sync: bool,
) -> Result<Option<WitnessedLease>> {
    let remote = peers::connection_to(services, &record.terms.witness, CALL_TIMEOUT).await?;
    let asked = clock::now();
    let view: Option<WitnessView> = calls::exchange(
        &remote,
        &Call::WatchLease(record.id.clone(), was_in_sync),
        CALL_TIMEOUT,
    )
    .await?;
    Ok(view.and_then(|view| view.as_lease(record, asked)))
}

/// While the other cluster is silent, asks this cluster's own voter whether it still gets renewals.
#[tandem_common::boxed]
async fn watch_own_voter(services: &CcrServices) {
    loop {
        clock::sleep(clock::until_tick()).await;
        let state = services.cluster.state();
        let Some(record) = state
            .relaying_group()
            .and_then(|group| state.leads.record(&group.name))
        else {
            continue;
        };
        if services.leader_watch.evidence().silence.is_none() {
            continue;
        }

        let asked = clock::now();
        let view = ask_manager(
            services,
            &background(GRACE),
            GetWitnessView(state.cluster_uuid.clone(), record.id.clone()),
        )
        .await;
        if let Ok(view) = view
            && let Some(silence) = &mut services.leader_watch.evidence().silence
        {
            silence.own_lease = view.and_then(|view| view.as_lease(record, asked));
        }
    }
}

/// While this node is out of touch with its cluster, asks the witness whether the cluster renews
/// the leader lease. Only a cluster manager with a quorum does.
#[tandem_common::boxed]
async fn watch_own_lease(services: &CcrServices) {
    loop {
        clock::sleep(clock::until_tick()).await;
        let state = services.cluster.state();
        let Some(record) = state
            .relaying_group()
            .and_then(|group| state.leads.record(&group.name))
        else {
            continue;
        };
        if !is_out_of_touch(services) || record.holder != state.cluster_uuid {
            continue;
        }

        let asked = clock::now();
        if let Ok(Some(age)) = ask_renewal_age(services, record).await
            && age < record.terms.silence()
        {
            services.leader_watch.evidence().others_served = Some(asked);
        }
    }
}

async fn ask_renewal_age(services: &CcrServices, record: &Record) -> Result<Option<Duration>> {
    let remote = peers::connection_to(services, &record.terms.witness, CALL_TIMEOUT).await?;
    calls::exchange(&remote, &Call::RenewalAge(record.id.clone()), CALL_TIMEOUT).await
}
