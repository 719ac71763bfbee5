//! The health, colour and state word of followers and groups. They are the server's, from `tandem.protection`. Release 0.11 gives no
//! assessment, so there they follow from its status words. docs/reference/glossary.md lists the words.

use super::{Follower, Group, Overview};
use crate::output::Tone;
use tandem_api::protection::{Health, ProtectionState, ReplicaState};
use tandem_api::replication::{FollowerJson, GroupJson, LeadershipState, ReadinessJson, ReplicationState, SyncState};

/// What is printed where an assessment is missing.
pub(super) const NOT_ASSESSED: &str = "Not checked: lag and data loss. Release 0.11 gives no assessment, so this goes by its status words.";
const FOLLOWING: &str = "following";

/// Whether nothing needs a person.
pub(crate) fn is_healthy(overview: &Overview) -> bool {
    // Release 0.11 calls a follower paused that a group keeps on purpose.
    let followers = overview.followers.iter().filter(|follower| follower.own.protection.is_some() || !overview.is_held_deletion(follower));
    let followers = followers.filter(|follower| !follower.group().is_some_and(|name| is_decided_by_pair(overview, name)));
    let groups = overview.groups.iter().filter(|group| !is_decided_by_pair(overview, &group.name));
    let remote_followers = overview
        .leases()
        .filter(|(index, follower)| !overview.group_leading(index, follower).is_some_and(|group| is_decided_by_pair(overview, &group.name)))
        .map(|(_, follower)| remote_follower_health(follower));
    let mut all = followers.map(follower_health).chain(groups.map(group_health)).chain(remote_followers);
    overview.pair.as_ref().is_none_or(|pair| pair.state == ProtectionState::Protected || pair.awaits_upgrade())
        && overview.two_leaders.is_empty()
        && all.all(|health| matches!(health, Health::Ok | Health::Pending))
}

/// The status of a pair is the one verdict on its group, once both clusters can give it.
fn is_decided_by_pair(overview: &Overview, group: &str) -> bool {
    overview.pair.as_ref().is_some_and(|pair| pair.is_about(group) && !pair.awaits_upgrade())
}

/// Whether the server calls every standby ready. A group that is neither a standby nor fails over may lack things on purpose.
pub(crate) fn are_standbys_ready(overview: &Overview, readiness: &ReadinessJson) -> bool {
    let is_plain = |group: &GroupJson| group.definition.standby != Some(true) && group.definition.failover.is_none();
    let followed = readiness.leaders.iter().flat_map(|leader| &leader.groups).map(|group| (&group.group, group.findings.ready));
    let led = readiness.standbys.iter().flatten().map(|standby| (&standby.group, standby.ready));
    followed
        .chain(led)
        .filter(|(name, _)| !is_decided_by_pair(overview, name))
        .all(|(name, is_ready)| is_ready || overview.definitions.iter().any(|group| group.head.name == *name && is_plain(group)))
}

/// Whether the server has assessed every follower and group.
pub(super) fn is_assessed(overview: &Overview) -> bool {
    overview.followers.iter().all(|follower| follower.own.protection.is_some())
        && overview.groups.iter().all(|group| group.status.tandem.protection.is_some())
}

pub(super) fn tone(health: Health) -> Tone {
    match health {
        Health::Ok | Health::Pending => Tone::Plain,
        Health::Warning | Health::Unknown => Tone::Warning,
        Health::Critical => Tone::Bad,
    }
}

pub(super) fn follower_health(follower: &Follower) -> Health {
    match &follower.own.protection {
        Some(protection) => protection.health,
        None if follower.is_disconnected() => Health::Critical,
        None => match follower.state {
            ReplicationState::Syncing => Health::Ok,
            ReplicationState::Running | ReplicationState::Bootstrapping => Health::Pending,
            ReplicationState::Paused => Health::Warning,
            _ => Health::Critical,
        },
    }
}

pub(super) fn group_health(group: &Group) -> Health {
    let own = &group.status.tandem;
    if let Some(protection) = &own.protection {
        return protection.health;
    }
    // Release 0.11 says `LEADING` without a leader lease too, and `DEGRADED` for a deletion that a delay holds back.
    let lacks_lease = group.leadership().is_some_and(|lead| matches!(lead.state, LeadershipState::NoQuorum | LeadershipState::Deposed));
    let is_alone = own.synchronous.as_ref().is_some_and(|synchronous| synchronous.weakest.state == SyncState::Alone);
    if lacks_lease || is_alone || group.is_halted() || !group.not_followed().is_empty() || !group.clones().is_empty() {
        Health::Warning
    } else {
        Health::Ok
    }
}

/// An entry of `_followers` has no assessment in any release.
pub(super) fn remote_follower_health(follower: &FollowerJson) -> Health {
    if follower.is_away() || follower.sync_state() == Some(SyncState::Alone) { Health::Critical } else { Health::Ok }
}

pub(super) fn follower_word(follower: &Follower) -> String {
    match follower.own.protection.as_ref().map(|protection| protection.state) {
        Some(ReplicaState::InSync) => FOLLOWING.to_owned(),
        Some(ReplicaState::Bootstrapping) => "copying".to_owned(),
        Some(state) => hyphenated(state.as_str()),
        None if follower.is_halted() => status_word(follower.state),
        None if follower.is_resyncing() => "resyncing".to_owned(),
        None if follower.is_disconnected() => "disconnected".to_owned(),
        None if follower.sync_state() == Some(SyncState::Alone) => "alone".to_owned(),
        None => status_word(follower.state),
    }
}

/// A group is `following` only if all its members are.
pub(super) fn group_word(group: &Group) -> String {
    if !group.is_paused() && group.followers.iter().any(Follower::is_disconnected) {
        return "disconnected".to_owned();
    }
    match group.followers.iter().map(follower_word).find(|word| word != FOLLOWING) {
        Some(word) if group.status.status == ReplicationState::Syncing => word,
        _ => status_word(group.status.status),
    }
}

fn status_word(state: ReplicationState) -> String {
    match state {
        ReplicationState::Syncing => FOLLOWING.to_owned(),
        ReplicationState::Bootstrapping => "copying".to_owned(),
        ReplicationState::Running => "starting".to_owned(),
        other => hyphenated(other.as_str()),
    }
}

/// Returns a word of the API as a table shows it.
pub(super) fn hyphenated(word: &str) -> String {
    word.to_lowercase().replace('_', "-")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::follower::sample;
    use serde_json::json;

    #[test]
    fn the_assessment_wins_over_the_status_word() {
        let glossary = include_str!("../../../../../docs/reference/glossary.md");
        let loss = json!({"extent": "unknown", "description": ""});
        let assessed = |state: &str, health: &str| json!({"protection": {"state": state, "health": health, "data_loss": loss}});
        let lag = json!({"operations": 0, "bytes": 0, "seconds": 0.0});
        for (status, own, word, expected) in [
            ("SYNCING", assessed("in_sync", "ok"), "following", true),
            ("SYNCING", assessed("behind", "warning"), "behind", false),
            ("SYNCING", assessed("unknown", "unknown"), "unknown", false),
            ("PAUSED", assessed("leader_deleted", "pending"), "leader-deleted", true),
            ("SYNCING", json!({}), "following", true),
            ("SYNCING", json!({"leader": "unreachable", "lag": lag}), "disconnected", false),
            ("BOOTSTRAPPING", json!({"delta": {"state": "running", "shards": []}}), "resyncing", true),
            ("BOOTSTRAPPING", json!({}), "copying", true),
            ("RUNNING", json!({}), "starting", true),
            ("PAUSED", json!({}), "paused", false),
            ("FAILED", json!({}), "failed", false),
        ] {
            let overview = Overview { followers: vec![sample("a", status, &own)], ..Overview::default() };
            assert_eq!(follower_word(&overview.followers[0]), word);
            assert_eq!(is_healthy(&overview), expected, "{word}");
            assert_eq!(is_assessed(&overview), own.get("protection").is_some());
            assert!(glossary.contains(&format!("| {word} |")), "{word}");
        }
    }
}
