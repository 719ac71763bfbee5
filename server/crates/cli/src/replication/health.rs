//! The health, colour and state word of followers and groups. They are the server's, from
//! `tandem.protection`. docs/reference/glossary.md lists the words.

use super::{Follower, Group, Overview};
use crate::output::Tone;
use tandem_api::protection::{Health, ProtectionState, ReplicaState};
use tandem_api::replication::{
    FollowerJson, GroupJson, ReadinessJson, ReplicationState, SyncState,
};

const FOLLOWING: &str = "following";

/// Whether nothing needs a person. The status of a pair is the one verdict on its group.
pub(crate) fn is_healthy(overview: &Overview) -> bool {
    let followers = overview.followers.iter().filter(|follower| {
        !follower
            .group()
            .is_some_and(|name| overview.is_pair_group(name))
    });
    let groups = overview
        .groups
        .iter()
        .filter(|group| !overview.is_pair_group(&group.name));
    let remote_followers = overview
        .leases()
        .filter(|(index, follower)| {
            !overview
                .group_leading(index, follower)
                .is_some_and(|group| overview.is_pair_group(&group.name))
        })
        .map(|(_, follower)| remote_follower_health(follower));
    let mut all = followers
        .map(follower_health)
        .chain(groups.map(group_health))
        .chain(remote_followers);
    overview
        .pair
        .as_ref()
        .is_none_or(|pair| pair.state == ProtectionState::Protected)
        && overview.two_leaders.is_empty()
        && all.all(|health| matches!(health, Health::Ok | Health::Pending))
}

/// Whether the server calls every standby ready. A group that is neither a standby nor fails over
/// may lack things on purpose.
pub(crate) fn are_standbys_ready(overview: &Overview, readiness: &ReadinessJson) -> bool {
    let is_plain = |group: &GroupJson| {
        group.definition.standby != Some(true) && group.definition.failover.is_none()
    };
    let followed = readiness
        .leaders
        .iter()
        .flat_map(|leader| &leader.groups)
        .map(|group| (&group.group, group.findings.ready));
    let led = readiness
        .standbys
        .iter()
        .flatten()
        .map(|standby| (&standby.group, standby.ready));
    followed
        .chain(led)
        .filter(|(name, _)| !overview.is_pair_group(name))
        .all(|(name, is_ready)| {
            is_ready
                || overview
                    .definitions
                    .iter()
                    .any(|group| group.head.name == *name && is_plain(group))
        })
}

pub(super) fn tone(health: Health) -> Tone {
    match health {
        Health::Ok | Health::Pending => Tone::Plain,
        Health::Warning | Health::Unknown => Tone::Warning,
        Health::Critical => Tone::Bad,
    }
}

pub(super) fn follower_health(follower: &Follower) -> Health {
    follower
        .own
        .protection
        .as_ref()
        .map_or(Health::Unknown, |protection| protection.health)
}

pub(super) fn group_health(group: &Group) -> Health {
    group
        .status
        .tandem
        .protection
        .as_ref()
        .map_or(Health::Unknown, |protection| protection.health)
}

/// An entry of `_followers` has no assessment.
pub(super) fn remote_follower_health(follower: &FollowerJson) -> Health {
    if follower.is_away() || follower.sync_state() == Some(SyncState::Alone) {
        Health::Critical
    } else {
        Health::Ok
    }
}

pub(super) fn follower_word(follower: &Follower) -> String {
    match follower
        .own
        .protection
        .as_ref()
        .map(|protection| protection.state)
    {
        Some(ReplicaState::InSync) => FOLLOWING.to_owned(),
        Some(ReplicaState::Bootstrapping) => "copying".to_owned(),
        Some(state) => hyphenated(state.as_str()),
        None => status_word(follower.state),
    }
}

/// A group is `following` only if all its members are.
pub(super) fn group_word(group: &Group) -> String {
    if !group.is_paused() && group.followers.iter().any(Follower::is_disconnected) {
        return "disconnected".to_owned();
    }
    match group
        .followers
        .iter()
        .map(follower_word)
        .find(|word| word != FOLLOWING)
    {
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
        for (status, own, word, expected) in [
            ("SYNCING", assessed("in_sync", "ok"), "following", true),
            ("SYNCING", assessed("behind", "warning"), "behind", false),
            ("SYNCING", assessed("unknown", "unknown"), "unknown", false),
            (
                "BOOTSTRAPPING",
                assessed("bootstrapping", "pending"),
                "copying",
                true,
            ),
            (
                "PAUSED",
                assessed("leader_deleted", "pending"),
                "leader-deleted",
                true,
            ),
        ] {
            let overview = Overview {
                followers: vec![sample("a", status, &own)],
                ..Overview::default()
            };
            assert_eq!(follower_word(&overview.followers[0]), word);
            assert_eq!(is_healthy(&overview), expected, "{word}");
            assert!(glossary.contains(&format!("| {word} |")), "{word}");
        }
    }
}
