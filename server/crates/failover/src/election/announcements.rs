//! The clusters of a group and its witness tell each other their addresses and CAs, so that they
//! still connect after a restart.
//!
//! A cluster speaks only for itself. Its call changes the trust in the UUID that the listener has
//! authenticated, and its reply changes only the connection that has verified it. Neither adds a
//! trusted cluster, a role or a subject, and neither pins an unpinned connection. Only cluster
//! managers announce, because the nodes of a cluster differ in the middle of a rotation.
//!
//! A clone has the UUID of its original, so a candidate stores only the calls of the incarnation
//! that it listens to.
//!
//! A standby also adopts the revocations of its leader, so that they hold after a failover.

use super::background;
use super::calls::{self, Call};
use crate::peers;
use crate::peers::revocation;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::certificates::trusted::{ca_fingerprints, check_cas};
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{REMOTE_FINGERPRINTS, REMOTE_TRUSTED};
use tandem_common::{Error, Reconciler, Result, Settings, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::known_remotes::UpdateRemotes;
use tandem_state::command::{Command, UpdateClusterSettings};
use tandem_state::groups::Peer;
use tandem_state::known_remotes::KnownRemote;
use tandem_state::lead::Known;
use tandem_state::trust::trusted_clusters;

const INTERVAL: Duration = Duration::from_secs(2);
/// The timeout of a commit. A call, which includes one, may take twice as long.
pub(super) const COMMIT_TIMEOUT: Duration = Duration::from_secs(3);
/// How many addresses of a cluster are stored, and how long each may be.
const ADDRESSES_MAX: usize = 16;
const ADDRESS_BYTES_MAX: usize = 300;
/// How many revocations are announced and adopted.
const REVOKED_MAX: usize = 512;

/// How a cluster is reached and recognized.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Announcement {
    cluster_uuid: String,
    /// The id of the sender's incarnation.
    #[serde(default)]
    incarnation: u64,
    addresses: Vec<String>,
    /// In PEM; empty without TLS, and if there are too many to store.
    trusted_cas: String,
    /// The fingerprints of the CAs that the sender accepts from the receiver.
    #[serde(default)]
    accepted_cas: BTreeSet<String>,
    /// For the other cluster of a pair: the UUIDs that the sender has revoked.
    #[serde(default)]
    revoked: Vec<String>,
}

/// The `accepted_cas` that each partner has last announced to this node, by its UUID.
#[derive(Default)]
struct AcceptedCas(Mutex<BTreeMap<String, BTreeSet<String>>>);

/// On the cluster manager: whether a cluster has said that it accepts a CA from this one.
pub(super) fn has_accepted(services: &CcrServices, uuid: &str, fingerprint: &str) -> bool {
    services
        .memory::<AcceptedCas>()
        .0
        .lock()
        .get(uuid)
        .is_some_and(|accepted| accepted.contains(fingerprint))
}

/// Returns the CAs of a cluster that both its trust entry and the pinned connections to it accept.
fn accepted_cas(services: &CcrServices, state: &ClusterState, uuid: &str) -> BTreeSet<String> {
    let remotes = services.remotes.list(state);
    let connections = remotes.iter().filter(|remote| {
        remote
            .known(state)
            .is_some_and(|known| known.cluster_uuid == uuid)
    });
    let pins = connections
        .map(|remote| pinned_cas(remote))
        .filter(|pinned| !pinned.is_empty());
    let trusted = trusted_clusters(state)
        .get(uuid)
        .map(|cluster| ca_fingerprints(&cluster.certificates.trusted_cas));
    pins.chain(trusted)
        .reduce(|one, other| &one & &other)
        .unwrap_or_default()
}

fn pinned_cas(remote: &RemoteCluster) -> BTreeSet<String> {
    let mut pinned = ca_fingerprints(&remote.settings().trusted_cas);
    pinned.extend(remote.settings().fingerprints.iter().cloned());
    pinned
}

fn own_announcement(services: &CcrServices, receiver: &Peer) -> Announcement {
    let state = services.cluster.state();
    let is_pair = state
        .standby_group()
        .is_some_and(|group| group.peer.uuid == receiver.uuid);
    Announcement {
        accepted_cas: accepted_cas(services, &state, &receiver.uuid),
        revoked: if is_pair {
            state
                .revoked_clusters
                .iter()
                .take(REVOKED_MAX)
                .cloned()
                .collect()
        } else {
            Vec::new()
        },
        cluster_uuid: state.cluster_uuid.clone(),
        incarnation: state.incarnations.current().id,
        addresses: state
            .nodes
            .values()
            .take(ADDRESSES_MAX)
            .map(|node| node.transport_address.clone())
            .collect(),
        trusted_cas: services
            .cluster
            .tls()
            .map(|tls| tls.own_certificates().trusted_cas)
            .filter(|cas| check_cas(cas).is_ok())
            .unwrap_or_default(),
    }
}

/// Whether a cluster shares a group with this one, or this one is its witness.
pub(crate) fn is_partner(state: &ClusterState, uuid: &str) -> bool {
    state.groups.values().any(|group| group.peer.uuid == uuid)
        || state
            .leads
            .votes
            .values()
            .any(|vote| vote.record.is_contender(uuid))
}

/// Whether this cluster, as a candidate, listens to another incarnation of the sender. The sender
/// is then a clone, or has just restarted and is heard at one of its next calls. Other votes do not
/// count, because they may outlive their group and then are never updated.
fn listens_to_another(state: &ClusterState, theirs: &Announcement) -> bool {
    let votes = state
        .leads
        .groups
        .values()
        .filter_map(|lead| state.leads.votes.get(&lead.id));
    let heard: Vec<u64> = votes
        .filter_map(|vote| vote.acquaintance.contenders.get(&theirs.cluster_uuid))
        .map(Known::id)
        .collect();
    !heard.is_empty() && !heard.contains(&theirs.incarnation)
}

/// Returns the clusters that this one calls for its groups, by UUID.
fn called_clusters(services: &CcrServices, state: &ClusterState) -> BTreeMap<String, Peer> {
    let mut found = Vec::new();
    for group in state.groups.values() {
        let record = state.leads.record(&group.name);
        let follows = group.is_followed()
            && services
                .source(&group.rule.leader_alias)
                .takes_part_in_groups();
        if follows || group.options.forward_requests || record.is_some() {
            found.push(&group.peer);
        }
        found.extend(record.map(|record| &record.terms.witness));
    }
    found
        .into_iter()
        .map(|peer| (peer.uuid.clone(), peer.clone()))
        .collect()
}

/// Starts the task that announces this cluster whenever this node is the cluster manager.
pub(super) fn start(services: &CcrServices) {
    let services = services.clone();
    let mut announcers = Reconciler::restarting(&services.tasks, "announcer");
    services.tasks.clone().spawn("announcers", async move {
        let reconcile = |state: &ClusterState| {
            announcers.reconcile(called_clusters(&services, state), |_, peer| {
                keep_announcing(services.clone(), peer)
            });
            Duration::from_secs(3_600)
        };
        services.cluster.for_each_state(reconcile).await;
    });
}

async fn keep_announcing(services: CcrServices, peer: Peer) {
    loop {
        let is_manager = services.cluster.manager_term().is_some();
        if is_manager && let Err(error) = announce(&services, &peer).await {
            log::debug!(cluster = peer.name, %error, "addresses and CAs were not exchanged");
        }
        clock::sleep(INTERVAL).await;
    }
}

#[tandem_common::boxed]
async fn announce(services: &CcrServices, peer: &Peer) -> Result<()> {
    let remote = match services
        .cluster
        .state()
        .groups
        .values()
        .find(|group| group.peer.uuid == peer.uuid)
    {
        Some(group) => peers::connection_for(services, group, COMMIT_TIMEOUT).await?,
        None => peers::connection_to(services, peer, COMMIT_TIMEOUT).await?,
    };

    let theirs = calls::exchange(
        &remote,
        &Call::Announce(own_announcement(services, peer)),
        COMMIT_TIMEOUT * 2,
    )
    .await?;
    let theirs = checked(services, &peer.uuid, theirs)?;

    let state = services.cluster.state();
    let mut update = UpdateRemotes::default();
    // An operator may have changed the connection meanwhile.
    if Arc::ptr_eq(&remote, &services.remotes.get(&state, remote.alias())?) {
        update_connection(&state, &remote, &theirs, &mut update);
    }

    let removed = state
        .known_remotes
        .keys()
        .filter(|alias| services.remotes.get(&state, alias).is_err());
    update
        .known
        .extend(removed.map(|alias| (alias.clone(), None)));

    services
        .memory::<AcceptedCas>()
        .0
        .lock()
        .insert(peer.uuid.clone(), theirs.accepted_cas);
    commit(services, peer, update).await?;

    if state
        .followed_standby_group()
        .is_some_and(|group| group.peer.uuid == peer.uuid)
    {
        adopt_revocations(services, &state, &theirs.revoked).await?;
    }
    Ok(())
}

/// Revokes the clusters that the leader has revoked, except those that an operator has connected
/// with this one.
async fn adopt_revocations(
    services: &CcrServices,
    state: &ClusterState,
    revoked: &[String],
) -> Result<()> {
    for uuid in revoked {
        let is_in_use = *uuid == state.cluster_uuid
            || trusted_clusters(state).contains_key(uuid)
            || revocation::is_active_partner(state, uuid);
        if !is_in_use
            && !state.revoked_clusters.contains(uuid)
            && state.revoked_clusters.len() < REVOKED_MAX
        {
            revocation::revoke(services, &background(COMMIT_TIMEOUT), uuid).await?;
        }
    }
    Ok(())
}

/// On the cluster manager: stores what the authenticated `caller` announces, and returns this
/// cluster's announcement.
#[tandem_common::boxed]
pub(super) async fn accept(
    services: &CcrServices,
    caller: &Peer,
    theirs: Announcement,
) -> Result<Announcement> {
    let theirs = checked(services, &caller.uuid, theirs)?;
    let state = services.cluster.state();
    if !is_partner(&state, &caller.uuid) || listens_to_another(&state, &theirs) {
        return Ok(own_announcement(services, caller));
    }

    let mut update = UpdateRemotes::default();
    for remote in services.remotes.list(&state) {
        if remote
            .known(&state)
            .is_some_and(|known| known.cluster_uuid == caller.uuid)
        {
            update_connection(&state, &remote, &theirs, &mut update);
        }
    }

    if trusted_clusters(&state)
        .get(&caller.uuid)
        .is_some_and(|known| replaces_cas(&known.certificates.trusted_cas, &theirs.trusted_cas))
    {
        update.trusted_cas = Some((caller.uuid.clone(), theirs.trusted_cas));
    }

    services
        .memory::<AcceptedCas>()
        .0
        .lock()
        .insert(caller.uuid.clone(), theirs.accepted_cas);
    commit(services, caller, update).await?;
    Ok(own_announcement(services, caller))
}

/// Whether the CAs of a trusted cluster have changed. One that has none stored is verified by this
/// cluster's own, and stays so.
pub(crate) fn replaces_cas(stored: &str, announced: &str) -> bool {
    stored != announced
        && !stored.is_empty()
        && !announced.is_empty()
        && ca_fingerprints(stored) != ca_fingerprints(announced)
}

fn checked(services: &CcrServices, sender: &str, mut theirs: Announcement) -> Result<Announcement> {
    if theirs.cluster_uuid != sender {
        return Err(Error::illegal_argument(format!(
            "cluster [{sender}] can announce only itself"
        )));
    }
    check_cas(&theirs.trusted_cas)?;
    // In dual mode a connection may be plain, and then proves nothing.
    if services.cluster.tls().is_none_or(|tls| tls.is_dual_mode()) {
        theirs.trusted_cas.clear();
    }
    theirs
        .addresses
        .retain(|address| address.len() <= ADDRESS_BYTES_MAX);
    theirs.addresses.truncate(ADDRESSES_MAX);
    theirs.revoked.truncate(REVOKED_MAX);
    Ok(theirs)
}

/// Adds what has changed for one connection to `update`.
fn update_connection(
    state: &ClusterState,
    remote: &RemoteCluster,
    theirs: &Announcement,
    update: &mut UpdateRemotes,
) {
    let alias = remote.alias();
    let settings = remote.settings();
    let before = remote
        .known(state)
        .filter(|known| known.cluster_uuid == theirs.cluster_uuid);
    let announced = ca_fingerprints(&theirs.trusted_cas);

    // A node that has left may only be restarting, so its address stays until newer ones displace
    // it.
    let mut addresses = before
        .map(|known| known.addresses.clone())
        .unwrap_or_default();
    if !theirs
        .addresses
        .iter()
        .all(|address| addresses.contains(address))
    {
        addresses.retain(|address| !theirs.addresses.contains(address));
        addresses = theirs
            .addresses
            .iter()
            .cloned()
            .chain(addresses)
            .take(ADDRESSES_MAX)
            .collect();
    }
    let known = KnownRemote {
        seeds: settings.addresses.clone(),
        cluster_uuid: theirs.cluster_uuid.clone(),
        addresses,
        ca_fingerprints: announced.iter().cloned().collect(),
    };

    let pinned = pinned_cas(remote);
    // Only a connection that pins one of the cluster's CAs follows their rotation.
    let pins_a_ca = announced
        .iter()
        .chain(before.iter().flat_map(|known| &known.ca_fingerprints))
        .any(|ca| pinned.contains(ca));
    if pins_a_ca && !settings.is_plain && !announced.is_empty() && pinned != announced {
        let pins = update.pins.get_or_insert_with(|| UpdateClusterSettings {
            persistent: Settings::new(),
            transient: Settings::new(),
        });
        for (key, value) in [
            (
                REMOTE_FINGERPRINTS.key_for(alias),
                SettingValue::List(known.ca_fingerprints.clone()),
            ),
            (
                REMOTE_TRUSTED.key_for(alias),
                SettingValue::One(theirs.trusted_cas.clone()),
            ),
        ] {
            pins.transient.insert(key.clone(), SettingValue::Null);
            pins.persistent.insert(key, value);
        }
    }

    if before.is_none_or(|before| **before != known) {
        update.known.insert(alias.to_owned(), Some(known));
    }
}

async fn commit(services: &CcrServices, peer: &Peer, update: UpdateRemotes) -> Result<()> {
    if update == UpdateRemotes::default() {
        return Ok(());
    }
    let changes_cas = update.pins.is_some() || update.trusted_cas.is_some();
    services
        .cluster
        .submit(
            &background(COMMIT_TIMEOUT),
            Command::UpdateRemotes(Box::new(update)),
        )
        .await?;
    if changes_cas {
        log::info!(
            cluster = peer.name,
            "another cluster has changed its CAs, which are trusted for it from now on"
        );
    }
    Ok(())
}
