//! The links to the other clusters: trust, connections and allowlists. Existing ones are extended,
//! and outdated addresses and CAs replaced.

use super::{GROUP, Introduction, Request, Role, Share, definition};
use crate::admin::prerequisites::IDENTIFY_LIMIT;
use crate::election::announcements::{is_partner, replaces_cas};
use crate::forwarding::consents::{Consent, FORWARDER_ROLE, lacking_consents};
use crate::peers::revocation;
use crate::{election, peers, switchover};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::cluster_settings;
use tandem_action::certificates::trusted;
use tandem_cluster::transport::{RemoteCluster, RemoteMode, RemoteSettings};
use tandem_common::env::{clock, net};
use tandem_common::settings::catalogue::{
    DELETE_WITH_LEADER, KEEP_DELETED, REMOTE_FINGERPRINTS, REMOTE_PROXY_ADDRESS, REMOTE_SEEDS,
    REMOTE_TRUSTED, WITNESS_ALLOWED_CLUSTERS,
};
use tandem_common::units::format_time;
use tandem_common::{Context, ErrorClass, Result, Settings, join_all};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::revocation::Revocation;
use tandem_state::groups::Peer;
use tandem_state::trust::{DEFAULT_REMOTE_ROLE, trusted_clusters};

/// How long a transport port may take to accept a connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// How many addresses of a cluster are tried.
const PROBED_MAX: usize = 32;

/// A connection of this cluster.
pub(crate) struct Connection {
    pub(crate) alias: String,
    settings: RemoteSettings,
    /// The cluster that answers on it.
    pub(crate) reaches: Option<Peer>,
    /// The UUID of the cluster that has last announced itself on it.
    last_reached: Option<String>,
    /// Whether a new connection to its configured addresses gets an answer.
    seeds_answer: bool,
    /// Whether one of those addresses accepts TCP connections.
    has_open_port: bool,
}

/// Calls each connection.
#[tandem_common::boxed]
pub(crate) async fn survey(services: &CcrServices, state: &ClusterState) -> Vec<Connection> {
    let remotes = services.remotes.list(state);
    join_all(
        remotes
            .iter()
            .map(|remote| call_connection(services, state, remote)),
    )
    .await
}

#[tandem_common::boxed]
async fn call_connection(
    services: &CcrServices,
    state: &ClusterState,
    remote: &Arc<RemoteCluster>,
) -> Connection {
    let by_seeds = services.remotes.with_seeds_only(state, remote);
    let (reached, at_seeds) = tokio::join!(
        peers::identify(services, remote, IDENTIFY_LIMIT),
        clock::timeout(IDENTIFY_LIMIT, peers::describe(&by_seeds, IDENTIFY_LIMIT))
    );
    let reaches = reached.ok();
    let seeds_answer = at_seeds.is_some_and(|outcome| match outcome {
        Ok(described) => reaches
            .as_ref()
            .is_none_or(|peer| peer.uuid == described.cluster_uuid),
        Err(error) => error.class() == ErrorClass::Forbidden,
    });
    let has_open_port = seeds_answer
        || connect_failures(&remote.settings().addresses)
            .await
            .is_none();
    let last_reached = remote.known(state).map(|known| known.cluster_uuid.clone());
    Connection {
        alias: remote.alias().to_owned(),
        settings: remote.settings().clone(),
        reaches,
        last_reached,
        seeds_answer,
        has_open_port,
    }
}

/// Returns the alias that a new connection to a cluster gets, if it is free.
pub(crate) fn default_alias(cluster: &str) -> String {
    cluster.replace(['.', ':', ' '], "-")
}

/// Returns why each address fails, unless one accepts a connection.
async fn connect_failures(addresses: &[String]) -> Option<Vec<String>> {
    join_all(
        addresses
            .iter()
            .take(PROBED_MAX)
            .map(|address| connect_failure(address)),
    )
    .await
    .into_iter()
    .collect()
}

async fn connect_failure(address: &str) -> Option<String> {
    match clock::timeout(PROBE_TIMEOUT, net::connect(address)).await {
        Some(outcome) => outcome.err().map(|error| error.to_string()),
        None => Some(format!(
            "{address} does not answer in {}",
            format_time(PROBE_TIMEOUT)
        )),
    }
}

/// Whether a cluster is in the request, answers on a connection, or is a partner of this one.
fn is_present(
    state: &ClusterState,
    request: &Request,
    connections: &[Connection],
    uuid: &str,
) -> bool {
    request
        .clusters()
        .any(|(_, cluster)| cluster.cluster_uuid == uuid)
        || connections.iter().any(|connection| {
            connection
                .reaches
                .as_ref()
                .is_some_and(|peer| peer.uuid == uuid)
        })
        || revocation::is_active_partner(state, uuid)
}

/// The changes to make.
#[derive(Default)]
pub(super) struct Links {
    /// By cluster UUID.
    trust: Vec<(String, trusted::Change)>,
    revocations: Vec<Revocation>,
    settings: Map<String, Value>,
    /// The name of each cluster that no connection reaches yet, and the addresses to try.
    unreached: Vec<(String, Vec<String>)>,
    /// The connection to the other of leader and standby.
    pub(super) peer_alias: String,
    pub(super) witness_alias: Option<String>,
}

impl Links {
    /// Returns the changes, and adds their steps to `share`. Pure.
    pub(super) fn plan(
        state: &ClusterState,
        request: &Request,
        connections: &[Connection],
        share: &mut Share,
    ) -> Self {
        let mut links = Self::default();
        for (_, cluster) in request
            .clusters()
            .filter(|(_, cluster)| state.revoked_clusters.contains(&cluster.cluster_uuid))
        {
            share.steps.push(format!(
                "{} lifts its revocation of {}.",
                state.cluster_name, cluster.cluster_name
            ));
            links
                .revocations
                .push(Revocation::Lift(cluster.cluster_uuid.clone()));
        }

        let other = match share.role {
            Role::Leader => &request.standby,
            Role::Standby => &request.leader,
            Role::Witness => {
                links.plan_witness(state, request, share);
                return links;
            }
        };

        links.trust(state, other, &[DEFAULT_REMOTE_ROLE, FORWARDER_ROLE], share);
        links.peer_alias = links.connect(state, request, other, connections, share);
        // The witness calls nobody, so it needs no trust here: the connection is pinned to its CA.
        if let Some(witness) = &request.witness {
            links.witness_alias = Some(links.connect(state, request, witness, connections, share));
            links.revoke_lost_witness(state, request, connections, share);
        }

        for consent in lacking_consents(state, &other.peer(), &definition::whole_cluster().options)
        {
            links.consent(state, consent, &[request.id_of(other)], share);
        }

        links.replicate_deletions(state, share);
        links.revoke_former_standbys(state, request, connections, share);

        if share.role == Role::Leader
            && let Some(old) = request.replaced().map(|group| &group.peer)
        {
            let here = &state.cluster_name;
            let name = &old.name;
            if connections.iter().any(|connection| {
                connection
                    .reaches
                    .as_ref()
                    .is_some_and(|peer| peer.uuid == old.uuid)
            }) {
                share.obstacles.push(format!(
                    "{here} has a standby already, {name}, which answers."
                ));
            } else {
                share.warnings.push(format!("{here} gives up its former standby {name}. Make sure that it is gone, and was not promoted."));
                share.warnings.push(revocation::rotation_advice(
                    state,
                    &format!("the former {name}"),
                ));
            }
        }
        links
    }

    /// On the leader: revokes the standby that the request replaces, unless it may lead. That holds
    /// even if a later step fails.
    #[tandem_common::boxed]
    pub(super) async fn revoke_replaced(
        &mut self,
        services: &CcrServices,
        state: &ClusterState,
        request: &Request,
        share: &mut Share,
    ) {
        let Some(group) = state.groups.get(GROUP) else {
            return;
        };
        let Peer { uuid, name } = &group.peer;
        let is_replaced = share.role == Role::Leader
            && request.replaced().is_some_and(|old| old.peer.uuid == *uuid);
        if !is_replaced || !share.obstacles.is_empty() {
            return;
        }
        let here = &state.cluster_name;
        if let Some(blocker) = switchover::replacement_blocker(services, state, group).await {
            share.warnings.push(format!(
                "{here} cannot replace and revoke the former {name} yet: {blocker}."
            ));
        } else {
            share.steps.push(format!(
                "{here} revokes the former {name}, whose UUID is {uuid}."
            ));
            self.revocations.push(Revocation::Revoke(uuid.clone()));
        }
    }

    /// In data of release 0.11, a replaced cluster still has the trust, the roles and the allowlist
    /// entries of a standby.
    fn revoke_former_standbys(
        &mut self,
        state: &ClusterState,
        request: &Request,
        connections: &[Connection],
        share: &mut Share,
    ) {
        for (uuid, cluster) in trusted_clusters(state) {
            let name = &cluster.name;
            let is_allowed = state
                .check_standby_consent(&Peer {
                    uuid: uuid.clone(),
                    name: name.clone(),
                })
                .is_ok();
            if is_allowed
                && cluster.roles.contains(FORWARDER_ROLE)
                && !is_present(state, request, connections, uuid)
            {
                share.steps.push(format!(
                    "{} revokes the former {name}, whose UUID is {uuid}.",
                    state.cluster_name
                ));
                share.warnings.push(revocation::rotation_advice(
                    state,
                    &format!("the former {name}"),
                ));
                self.revocations.push(Revocation::Revoke(uuid.clone()));
            }
        }
    }

    /// A witness gets no trust here, but it may share this cluster's certificates. One that
    /// answers, or is trusted, may have other uses.
    fn revoke_lost_witness(
        &mut self,
        state: &ClusterState,
        request: &Request,
        connections: &[Connection],
        share: &mut Share,
    ) {
        let Some(Peer { uuid, name }) = state
            .leads
            .record(GROUP)
            .map(|record| &record.terms.witness)
        else {
            return;
        };
        let is_in_use = is_present(state, request, connections, uuid)
            || trusted_clusters(state).contains_key(uuid);
        if state.security.is_some() && !is_in_use && !state.revoked_clusters.contains(uuid) {
            share.steps.push(format!(
                "{} revokes its former witness {name}, whose UUID is {uuid}.",
                state.cluster_name
            ));
            self.revocations.push(Revocation::Revoke(uuid.clone()));
        }
    }

    /// Without this setting a standby keeps every index that its leader deletes. The leader needs
    /// it after a failover.
    fn replicate_deletions(&mut self, state: &ClusterState, share: &mut Share) {
        if DELETE_WITH_LEADER.get(state) && DELETE_WITH_LEADER.get(&state.persistent) {
            return;
        }
        let here = &state.cluster_name;
        let undo = KEEP_DELETED.get(state).map_or_else(
            || "until it is purged".to_owned(),
            |time| format!("for {}", format_time(time)),
        );
        share.steps.push(format!(
            "{here} sets {DELETE_WITH_LEADER}: as the standby it deletes what the leader deletes, and can restore it {undo}."
        ));
        let others: Vec<String> = state
            .replications
            .keys()
            .filter(|name| !state.is_standby_member(name))
            .cloned()
            .collect();
        if !others.is_empty() && !DELETE_WITH_LEADER.get(state) {
            share.warnings.push(format!(
                "The other followers in {here} are then deleted with their leader indices too: {}.",
                definition::listed(&others)
            ));
        }
        self.settings
            .insert(DELETE_WITH_LEADER.key.to_owned(), true.into());
    }

    /// Tries the transport ports of the new connections from this node, and returns a sentence for
    /// each that cannot work. The clusters need not trust each other yet, so a refused handshake is
    /// no failure.
    #[tandem_common::boxed]
    pub(super) async fn probe(
        &self,
        services: &CcrServices,
        state: &ClusterState,
    ) -> Result<Vec<String>> {
        let here = &state.cluster_name;
        let mut blockers = Vec::new();
        for (name, addresses) in &self.unreached {
            if let Some(failures) = connect_failures(addresses).await {
                blockers.push(format!(
                    "{here} cannot reach the transport port of {name}: {}. Open it, or give other seeds.",
                    failures.join("; ")
                ));
            }
        }

        let proposed = Settings::from_json(&self.settings.clone().into())?;
        if blockers.is_empty()
            && let Err(error) = services.remotes.test_changed(state, &proposed).await
        {
            blockers.push(format!("{here} {error}."));
        }
        Ok(blockers)
    }

    fn plan_witness(&mut self, state: &ClusterState, request: &Request, share: &mut Share) {
        let granted = WITNESS_ALLOWED_CLUSTERS.get(state);
        let mut refused = Vec::new();
        for cluster in [&request.leader, &request.standby] {
            // Voting needs no role.
            self.trust(state, cluster, &[], share);
            // While the setting is empty, it allows every cluster.
            if !granted.is_empty() && !election::is_among(&cluster.peer(), &granted) {
                refused.push(request.id_of(cluster));
            }
        }
        if !refused.is_empty() {
            self.consent(
                state,
                Consent {
                    key: WITNESS_ALLOWED_CLUSTERS.key,
                    granted,
                },
                &refused,
                share,
            );
        }
    }

    /// Trusts a cluster with at least these roles. Only the certificates of a partner are replaced:
    /// a newcomer names its own UUID, and must not take the place of another trusted cluster.
    fn trust(
        &mut self,
        state: &ClusterState,
        cluster: &Introduction,
        needed: &[&str],
        share: &mut Share,
    ) {
        let here = &state.cluster_name;
        let name = &cluster.cluster_name;
        let facts = &cluster.facts;
        let known = trusted_clusters(state).get(&cluster.cluster_uuid);
        let mut roles: BTreeSet<String> =
            known.map(|known| known.roles.clone()).unwrap_or_default();
        let added: Vec<&str> = needed
            .iter()
            .copied()
            .filter(|role| !roles.contains(*role))
            .collect();
        let partner = if is_partner(state, &cluster.cluster_uuid) {
            known
        } else {
            None
        };
        let has_new_cas = partner
            .is_some_and(|known| replaces_cas(&known.certificates.trusted_cas, &facts.trusted_cas));
        let has_new_subject = partner.is_some_and(|known| {
            !facts.subject.is_empty() && !trusted::allows_subject(known, &facts.subject)
        });
        if state.security.is_none()
            || (known.is_some() && added.is_empty() && !has_new_cas && !has_new_subject)
        {
            return;
        }

        roles.extend(added.iter().map(|role| (*role).to_owned()));
        let mut change = trusted::Change {
            roles: Some(roles),
            ..trusted::Change::default()
        };
        if known.is_none() {
            share
                .steps
                .push(format!("{here} trusts the certificates of {name}."));
            change.name = Some(name.clone());
            change.trusted_cas = Some(facts.trusted_cas.clone());
            change.nodes_dn = Some(facts.nodes_dn.clone());
        }
        if has_new_cas {
            share
                .steps
                .push(format!("{here} trusts the changed CAs of {name}."));
            change.trusted_cas = Some(facts.trusted_cas.clone());
        }
        if has_new_subject {
            share.steps.push(format!(
                "{here} trusts the changed certificate subjects of {name}."
            ));
            change.nodes_dn = Some(facts.nodes_dn.clone());
        }
        if !added.is_empty() {
            share.steps.push(format!(
                "{here} gives {name} the roles {}.",
                added.join(", ")
            ));
        }
        self.trust.push((cluster.cluster_uuid.clone(), change));
    }

    /// Returns the alias of a connection to a cluster: one that reaches it, one that was meant to,
    /// or a new one.
    fn connect(
        &mut self,
        state: &ClusterState,
        request: &Request,
        to: &Introduction,
        all: &[Connection],
        share: &mut Share,
    ) -> String {
        let in_use = state
            .groups
            .get(GROUP)
            .map(|group| &group.rule.leader_alias);
        let reaching = all.iter().filter(|one| {
            one.reaches
                .as_ref()
                .is_some_and(|peer| peer.uuid == to.cluster_uuid)
        });
        let broken = all.iter().find(|one| {
            one.reaches.is_none() && one.last_reached.as_ref() == Some(&to.cluster_uuid)
        });
        if let Some(found) = reaching
            .min_by_key(|one| Some(&one.alias) != in_use)
            .or(broken)
        {
            self.mend(state, to, found, share);
            return found.alias.clone();
        }

        let name = default_alias(request.id_of(to));
        let follows_another = |alias: &str| {
            state
                .replications
                .values()
                .any(|entry| entry.leader_alias == alias && entry.leader_cluster != to.cluster_uuid)
        };
        let is_meant = |one: &&Connection| {
            let fits = one.alias == name
                || one
                    .settings
                    .addresses
                    .iter()
                    .any(|address| to.seeds.contains(address));
            fits && one.reaches.is_none() && !follows_another(&one.alias)
        };
        let meant = all.iter().find(is_meant);

        let alias = meant.map_or_else(
            || self.free_alias(state, all, &name),
            |one| one.alias.clone(),
        );
        let addresses = match meant.filter(|one| one.settings.mode == RemoteMode::Proxy) {
            Some(proxy) => &proxy.settings.addresses,
            None => {
                self.settings
                    .insert(REMOTE_SEEDS.key_for(&alias), to.seeds.clone().into());
                &to.seeds
            }
        };

        if !to.facts.fingerprints.is_empty() {
            self.settings.insert(
                REMOTE_FINGERPRINTS.key_for(&alias),
                to.facts.fingerprints.clone().into(),
            );
            // A witness is no trusted cluster here, and a certificate from a file need not come
            // with the CA that is pinned.
            if request
                .witness
                .as_ref()
                .is_some_and(|witness| witness.cluster_uuid == to.cluster_uuid)
            {
                self.settings.insert(
                    REMOTE_TRUSTED.key_for(&alias),
                    to.facts.trusted_cas.clone().into(),
                );
            }
        }

        self.unreached
            .push((to.cluster_name.clone(), addresses.clone()));
        share.steps.push(format!(
            "{} connects to {} at {}, as {alias}.",
            state.cluster_name,
            to.cluster_name,
            addresses.join(", ")
        ));
        alias
    }

    /// Updates the CAs and the addresses of an existing connection. Addresses that work stay,
    /// unless the operator has given others.
    fn mend(
        &mut self,
        state: &ClusterState,
        to: &Introduction,
        connection: &Connection,
        share: &mut Share,
    ) {
        let Connection {
            alias, settings, ..
        } = connection;
        let here = &state.cluster_name;
        let name = &to.cluster_name;

        let mut pinned = trusted::ca_fingerprints(&settings.trusted_cas);
        pinned.extend(settings.fingerprints.iter().cloned());
        // While the connection works, the clusters exchange their CAs by themselves.
        let has_new_cas = !connection.seeds_answer
            && !pinned.is_empty()
            && to.facts.fingerprints.iter().any(|ca| !pinned.contains(ca));
        if has_new_cas {
            share.steps.push(format!(
                "{here} expects the changed CAs of {name} on its connection {alias}."
            ));
            self.settings.insert(
                REMOTE_FINGERPRINTS.key_for(alias),
                to.facts.fingerprints.clone().into(),
            );
            self.settings.insert(
                REMOTE_TRUSTED.key_for(alias),
                to.facts.trusted_cas.clone().into(),
            );
        }

        let seeds_work = connection.seeds_answer || (has_new_cas && connection.has_open_port);
        let mut addresses = settings.addresses.clone();
        match (settings.mode, to.seeds.first()) {
            (RemoteMode::Sniff, Some(_))
                if (to.has_given_seeds() || !seeds_work) && addresses != to.seeds =>
            {
                addresses.clone_from(&to.seeds);
                self.settings
                    .insert(REMOTE_SEEDS.key_for(alias), to.seeds.clone().into());
            }
            (RemoteMode::Proxy, Some(first))
                if to.has_given_seeds()
                    && !addresses.iter().any(|proxy| to.seeds.contains(proxy)) =>
            {
                addresses = vec![first.clone()];
                self.settings
                    .insert(REMOTE_PROXY_ADDRESS.key_for(alias), first.clone().into());
            }
            _ if seeds_work => return,
            _ => {}
        }

        if addresses != settings.addresses {
            share.steps.push(format!(
                "{here} connects to {name} at {}, as {alias}.",
                addresses.join(", ")
            ));
        }
        self.unreached.push((name.clone(), addresses));
    }

    /// Returns `name`, with a number after it if a connection has that alias.
    fn free_alias(&self, state: &ClusterState, all: &[Connection], name: &str) -> String {
        let settings = state.effective_settings();
        let is_taken = |alias: &str| {
            // A connection to a REST leader is only in the settings.
            let is_set = !settings
                .under(&format!("cluster.remote.{alias}."))
                .is_empty();
            is_set || alias == self.peer_alias || all.iter().any(|one| one.alias == alias)
        };
        let mut alias = name.to_owned();
        let mut number = 1;
        while is_taken(&alias) {
            number += 1;
            alias = format!("{name}-{number}");
        }
        alias
    }

    fn consent(
        &mut self,
        state: &ClusterState,
        Consent { key, mut granted }: Consent,
        ids: &[&str],
        share: &mut Share,
    ) {
        share.steps.push(format!(
            "{} adds {} to {key}.",
            state.cluster_name,
            ids.join(" and ")
        ));
        granted.extend(ids.iter().map(|id| (*id).to_owned()));
        self.settings.insert(key.to_owned(), granted.into());
    }

    #[tandem_common::boxed]
    pub(super) async fn apply(self, services: &CcrServices, context: &Context) -> Result<()> {
        for change in self.revocations {
            services
                .cluster
                .submit(context, Command::Revocation(change))
                .await?;
        }
        for (uuid, change) in self.trust {
            trusted::put(services, context, &uuid, change).await?;
        }

        if self.settings.is_empty() {
            return Ok(());
        }
        // A transient value would hide the new one.
        let state = services.cluster.state();
        let mut transient = self.settings.clone();
        transient.retain(|key, _| state.transient.get(key).is_some());
        let body = Value::from_iter([("persistent", self.settings), ("transient", transient)]);
        // A former standby stays read-only until it follows.
        cluster_settings::update_despite_block(services, context, body).await?;
        Ok(())
    }
}
