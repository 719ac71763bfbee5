//! The events of the history. Every node reads them from the changes of the cluster state, so they
//! outlive the loss of one.

use super::NodeHistory;
use crate::Services;
use serde::{Deserialize, Serialize};
use tandem_common::env::clock;
use tandem_state::ClusterState;

const NAMES_MAX: usize = 5;

/// Something that has happened to nodes, groups or indices.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HistoryEvent {
    /// When this node saw it, in epoch milliseconds.
    pub time_millis: i64,
    /// What has happened. It begins with `index_` if the names are those of indices.
    pub kind: String,
    /// The first few names.
    pub names: Vec<String>,
    /// The number of all names.
    pub count: usize,
}

pub(super) async fn record(services: Services) {
    add(
        &services,
        "node_started",
        &[services.cluster.local_node().name.as_str()],
    );
    let mut states = services.cluster.watch();
    // What a node applies before it has joined may have happened long ago.
    while !services.cluster.is_member() {
        if states.changed().await.is_err() {
            return;
        }
    }
    let mut before = states.borrow_and_update().clone();
    while states.changed().await.is_ok() {
        let after = states.borrow_and_update().clone();
        for (kind, names) in between(&before, &after) {
            add(&services, kind, &names);
        }
        before = after;
    }
}

fn add(services: &Services, kind: &str, all: &[&str]) {
    if all.is_empty() {
        return;
    }
    let names = all
        .iter()
        .take(NAMES_MAX)
        .map(|name| (*name).to_owned())
        .collect();
    let event = HistoryEvent {
        time_millis: clock::wall_millis(),
        kind: kind.to_owned(),
        names,
        count: all.len(),
    };
    services.metric_history.add(NodeHistory {
        events: vec![event],
        ..NodeHistory::default()
    });
}

/// Returns each kind of event with the names that it has happened to. Pure.
fn between<'a>(
    before: &'a ClusterState,
    after: &ClusterState,
) -> [(&'static str, Vec<&'a str>); 6] {
    let left = before
        .nodes
        .values()
        .filter(|node| !after.nodes.contains_key(&node.id));
    let mut deleted = Vec::new();
    let mut altered = Vec::new();
    // To users, staged and retired indices do not exist. A new index may already have taken the
    // name of a deleted one.
    for index in before
        .indices
        .values()
        .filter(|index| !index.is_staged() && !before.is_retired(index))
    {
        if after.is_altered(&index.uuid) {
            altered.push(index.name.as_str());
        } else if after
            .indices
            .get(index.name.as_str())
            .is_none_or(|new| new.uuid != index.uuid)
        {
            deleted.push(index.name.as_str());
        }
    }
    let mut promoted = Vec::new();
    let mut demoted = Vec::new();
    for group in before.groups.values() {
        match after
            .groups
            .get(group.name.as_str())
            .map(|new| (group.is_followed(), new.is_followed()))
        {
            Some((true, false)) => promoted.push(group.name.as_str()),
            Some((false, true)) => demoted.push(group.name.as_str()),
            _ => {}
        }
    }
    let mut writable = Vec::new();
    for (name, entry) in before
        .replications
        .iter()
        .filter(|(name, _)| !after.replications.contains_key(*name))
    {
        let is_told = before
            .group_of_follower(name)
            .is_some_and(|group| promoted.contains(&group.name.as_str()));
        if !is_told
            && after
                .indices
                .get(name)
                .is_some_and(|index| entry.follows(index))
        {
            writable.push(name.as_str());
        }
    }
    [
        ("node_left", left.map(|node| node.name.as_str()).collect()),
        ("index_deleted", deleted),
        ("index_altered", altered),
        ("index_promoted", writable),
        ("group_promoted", promoted),
        ("group_demoted", demoted),
    ]
}
