//! The connections, allowlist entries and trust that a cluster gives up with its pair. What other
//! replication uses stays. All pure.

use crate::forwarding::consents::FORWARDER_ROLE;
use crate::pair::protect::links::{Connection, default_alias};
use crate::peers::allowlists;
use std::collections::BTreeSet;
use tandem_common::Settings;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{
    ALLOWED_FOLLOWERS, ALLOWED_FORWARDERS, ALLOWED_REQUEST_FORWARDERS, DELETE_WITH_LEADER,
    MAY_HOLD_WRITES, STANDBY_ALLOWED_CLUSTERS,
};
use tandem_state::ClusterState;
use tandem_state::command::UpdateClusterSettings;
use tandem_state::command::groups::RemovePair;
use tandem_state::command::trust::TrustCommand;
use tandem_state::groups::{Group, Peer};
use tandem_state::pair_removal::PairRemoval;
use tandem_state::trust::{DEFAULT_REMOTE_ROLE, trusted_clusters};

/// Returns the record for the removal of a pair. It keeps what an interrupted attempt has found,
/// since failover may be off by now.
pub(super) fn find_links(
    state: &ClusterState,
    group: &Group,
    connections: &[Connection],
) -> PairRemoval {
    let earlier = state
        .pair_removal
        .as_deref()
        .filter(|earlier| earlier.peer.uuid == group.peer.uuid);
    let mut removal = PairRemoval {
        peer: group.peer.clone(),
        is_standby: group.is_followed(),
        are_both_detached: false,
        ..earlier.cloned().unwrap_or_default()
    };
    let leader_alias = group.is_followed().then_some(&group.rule.leader_alias);
    removal
        .peer_aliases
        .extend(aliases_for(connections, &group.peer, leader_alias));
    removal.keeps_link = has_other_use(state, &group.peer, &removal.peer_aliases);

    if let Some(record) = state.leads.record(&group.name) {
        let witness = &record.terms.witness;
        let aliases = aliases_for(
            connections,
            witness,
            group
                .options
                .failover
                .as_ref()
                .and_then(|failover| failover.witnesses.first()),
        );
        removal.witness_aliases = if has_other_use(state, witness, &aliases) {
            BTreeSet::new()
        } else {
            aliases
        };
        removal.lead_id = Some(record.id.clone());
        removal.is_forced = false;
    }
    removal
}

/// Returns the connections that reach a cluster, and the silent ones that were meant to.
fn aliases_for(
    connections: &[Connection],
    cluster: &Peer,
    stored: Option<&String>,
) -> BTreeSet<String> {
    let is_meant = |connection: &&Connection| match &connection.reaches {
        Some(reached) => reached.uuid == cluster.uuid,
        None => {
            Some(&connection.alias) == stored
                || [&cluster.name, &cluster.uuid]
                    .iter()
                    .any(|id| connection.alias == default_alias(id))
        }
    };
    connections
        .iter()
        .filter(is_meant)
        .map(|connection| connection.alias.clone())
        .collect()
}

/// Iterates over the connections of the followers, rules and groups outside the pair.
fn other_leader_aliases(state: &ClusterState) -> impl Iterator<Item = &String> {
    let followers = state
        .replications
        .iter()
        .filter(|(name, _)| !state.is_standby_member(name))
        .map(|(_, entry)| &entry.leader_alias);
    let groups = state
        .groups
        .values()
        .filter(|group| group.is_followed() && !group.options.standby)
        .map(|group| &group.rule);
    followers.chain(
        state
            .follow_rules
            .values()
            .chain(groups)
            .map(|rule| &rule.leader_alias),
    )
}

fn has_other_use(state: &ClusterState, cluster: &Peer, aliases: &BTreeSet<String>) -> bool {
    let is_voter = |group: &Group| {
        state
            .leads
            .record(&group.name)
            .is_some_and(|record| record.voters().any(|voter| voter.uuid == cluster.uuid))
    };
    state
        .groups
        .values()
        .any(|group| !group.options.standby && (group.peer.uuid == cluster.uuid || is_voter(group)))
        || other_leader_aliases(state).any(|alias| aliases.contains(alias))
}

/// Returns the command that removes the links, and a sentence for each of its changes.
pub(super) fn plan(state: &ClusterState, removal: &PairRemoval) -> (RemovePair, Vec<String>) {
    let here = &state.cluster_name;
    let other = &removal.peer.name;
    let mut steps = Vec::new();
    let mut update = UpdateClusterSettings {
        persistent: Settings::new(),
        transient: Settings::new(),
    };
    let mut allowlists = vec![&STANDBY_ALLOWED_CLUSTERS, &ALLOWED_REQUEST_FORWARDERS];
    let mut aliases: Vec<&String> = removal.witness_aliases.iter().collect();
    let mut trust = None;

    if removal.keeps_link {
        steps.push(format!("{here} keeps its connection to {other} and its trust, because other replication between the two needs them."));
    } else {
        allowlists.extend([&MAY_HOLD_WRITES, &ALLOWED_FORWARDERS, &ALLOWED_FOLLOWERS]);
        aliases.extend(&removal.peer_aliases);
        trust = withdraw_trust(state, &removal.peer, &mut steps);
    }

    allowlists.retain(|list| allowlists::withdraw(state, list, &[&removal.peer], &mut update));
    if !allowlists.is_empty() {
        steps.push(format!(
            "{here} takes {other} out of its allowlists for replication."
        ));
    }

    for alias in aliases {
        if reset(state, &format!("cluster.remote.{alias}."), &mut update) {
            steps.push(format!("{here} removes its connection {alias}."));
        }
    }

    if other_leader_aliases(state).next().is_none()
        && reset(state, DELETE_WITH_LEADER.key, &mut update)
    {
        steps.push(format!("{here} resets {DELETE_WITH_LEADER}."));
    }
    if removal.is_standby && other_leader_aliases(state).next().is_some() {
        steps.push(format!(
            "The other followers in {here} take no operations while it is read-only."
        ));
    }
    (RemovePair::Unlink(update, trust), steps)
}

/// Whether a leader that leaves its pair alone revokes the standby, which would otherwise go on
/// following when it returns.
pub(super) fn revokes_peer(state: &ClusterState, removal: &PairRemoval) -> bool {
    let keeps_roles = matches!(
        withdraw_trust(state, &removal.peer, &mut Vec::new()),
        Some(TrustCommand::Put { .. })
    );
    !(removal.is_standby || removal.are_both_detached || removal.keeps_link || keeps_roles)
}

/// Takes back the roles of the set-up. A cluster that an operator has given another role stays
/// trusted with that.
fn withdraw_trust(
    state: &ClusterState,
    peer: &Peer,
    steps: &mut Vec<String>,
) -> Option<TrustCommand> {
    let here = &state.cluster_name;
    let mut cluster = trusted_clusters(state).get(&peer.uuid)?.clone();
    cluster
        .roles
        .retain(|role| ![DEFAULT_REMOTE_ROLE, FORWARDER_ROLE].contains(&role.as_str()));
    if cluster.roles.is_empty() {
        steps.push(format!("{here} stops trusting {}.", peer.name));
        return Some(TrustCommand::Remove {
            uuid: peer.uuid.clone(),
        });
    }
    steps.push(format!(
        "{here} leaves {} only the roles {}.",
        peer.name,
        Vec::from_iter(cluster.roles.clone()).join(", ")
    ));
    Some(TrustCommand::Put {
        uuid: peer.uuid.clone(),
        cluster,
    })
}

/// Resets the settings whose keys begin with `prefix`. Returns whether there are any.
fn reset(state: &ClusterState, prefix: &str, update: &mut UpdateClusterSettings) -> bool {
    let mut is_changed = false;
    for (present, changes) in [
        (&state.persistent, &mut update.persistent),
        (&state.transient, &mut update.transient),
    ] {
        for (key, _) in present.iter().filter(|(key, _)| key.starts_with(prefix)) {
            changes.insert(key, SettingValue::Null);
            is_changed = true;
        }
    }
    is_changed
}
