//! The events that the channels of `notifications.events.channels` are told of.
//!
//! Those of replication are read from the changes of the cluster state, so it does not matter which
//! node or request has caused them. Only the cluster manager sends.

use super::{Message, outbox};
use crate::Services;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::EVENT_CHANNELS;
use tandem_common::wording::named_group;
use tandem_common::{Action, units, wording};
use tandem_state::ClusterState;

pub(super) const ACTION: Action = Action("internal:notifications/event");
/// How many indices the text of one event names. Chats limit the size of a message.
const NAMES_MAX: usize = 10;

/// Something that an operator wants to know.
#[derive(Debug)]
pub struct Event {
    /// Its name, for programs.
    pub kind: &'static str,
    /// A few words for people.
    pub title: &'static str,
    /// What has happened, in sentences.
    pub text: String,
    /// An object with the names and reasons of the text.
    pub details: Value,
}

impl Event {
    /// The failure of a snapshot, which may also be that it lacks shards.
    pub(crate) fn snapshot_failed(repository: &str, snapshot: &str, reason: &str) -> Self {
        let text = format!("Snapshot [{repository}:{snapshot}] has failed: {reason}");
        let details = json!({"repository": repository, "snapshot": snapshot, "reason": reason});
        Self {
            kind: "snapshot_failed",
            title: "A snapshot has failed",
            text,
            details,
        }
    }

    /// Returns its message, which also says where and when.
    pub(crate) fn message(&self, services: &Services) -> Message {
        Message::Event(self.body(services))
    }

    fn body(&self, services: &Services) -> Value {
        let state = services.cluster.state();
        json!({
            "event": self.kind,
            "title": format!("[{}] {}", state.cluster_name, self.title),
            "message": wording::plain(&self.text),
            "cluster_name": state.cluster_name,
            "cluster_uuid": state.cluster_uuid,
            "time": units::iso_time(clock::wall_millis()),
            "details": self.details,
        })
    }

    /// Sends it to the channels of events, in the background.
    pub fn publish(&self, services: &Services) {
        for id in BTreeSet::from_iter(EVENT_CHANNELS.get(&services.cluster_settings())) {
            outbox::add(services, id, self.body(services));
        }
    }
}

/// Starts watching replication. Every node follows the states, so that a new cluster manager knows
/// the last one.
pub fn start(services: &Services) {
    outbox::start(services);

    let services = services.clone();
    services
        .tasks
        .clone()
        .spawn("notification-events", async move {
            let mut states = services.cluster.watch();
            let mut before = states.borrow_and_update().clone();
            while states.changed().await.is_ok() {
                let after = states.borrow_and_update().clone();
                if services.cluster.is_manager()
                    && !EVENT_CHANNELS.get(&services.cluster_settings()).is_empty()
                {
                    between(&before, &after)
                        .iter()
                        .for_each(|event| event.publish(&services));
                }
                before = after;
            }
        });
}

/// Returns the events of replication between two states. Indices with the same fate share one.
/// Pure.
fn between(before: &ClusterState, after: &ClusterState) -> Vec<Event> {
    let mut paused = BTreeMap::<&str, Vec<&str>>::new();
    let mut opened = Vec::new();
    for (name, entry) in after
        .replications
        .iter()
        .filter(|(_, entry)| !entry.is_running())
    {
        if before
            .replications
            .get(name)
            .is_none_or(|old| old.is_running())
        {
            paused.entry(&entry.reason).or_default().push(name);
        }
    }
    let promoted = |group: &str| {
        before
            .groups
            .get(group)
            .is_some_and(|old| old.is_followed())
            && after
                .groups
                .get(group)
                .is_some_and(|new| !new.is_followed())
    };
    for (name, entry) in before
        .replications
        .iter()
        .filter(|(name, _)| !after.replications.contains_key(*name))
    {
        let is_told = before
            .group_of_follower(name)
            .is_some_and(|group| promoted(&group.name));
        if !is_told
            && after
                .indices
                .get(name)
                .is_some_and(|index| entry.follows(index))
        {
            opened.push(name.as_str());
        }
    }
    let mut events = Vec::new();
    for (reason, indices) in paused {
        let has_failed = indices.iter().all(|name| {
            after
                .replications
                .get(*name)
                .is_some_and(|one| one.has_failed())
        });
        let (title, state) = if has_failed {
            ("A follower has failed", "has failed")
        } else {
            ("A follower is paused", "is paused")
        };
        let text = format!("Replication of {} {state}: {reason}", listed(&indices));
        events.push(Event {
            kind: "follower_paused",
            title,
            text,
            details: json!({"indices": indices, "reason": reason}),
        });
    }
    for group in before.groups.values().filter(|group| promoted(&group.name)) {
        let name = &group.name;
        let leader = &group.peer.name;
        let promotions = after
            .promotions
            .history
            .iter()
            .filter(|promotion| promotion.group.as_ref() == Some(name));
        let promotion = promotions.max_by_key(|promotion| promotion.number);
        let is_lossless = promotion
            .and_then(|promotion| promotion.cost)
            .is_some_and(|cost| cost.is_lossless);
        let loss = if is_lossless {
            "No acknowledged write was lost."
        } else {
            "Acknowledged writes may be missing; the former leader sets them aside when it rejoins."
        };
        let text = format!(
            "This cluster has taken over {} from [{leader}], and takes its writes. {loss}",
            named_group(name)
        );
        events.push(Event {
            kind: "takeover",
            title: "A group was taken over",
            text,
            details: json!({"group": name, "former_leader": leader, "lossless": is_lossless}),
        });
    }
    if !opened.is_empty() {
        let text = format!(
            "Replication of {} has ended by a promotion or a stop, and writes are taken here.",
            listed(&opened)
        );
        events.push(Event {
            kind: "takeover",
            title: "A follower was promoted",
            text,
            details: json!({"indices": opened}),
        });
    }
    events.extend(two_leaders(before, after));
    events.extend(paused_pushes(before, after));
    events
}

/// The `details` of `two_leaders`.
#[derive(Default, Serialize)]
struct TwoLeaders<'a> {
    other_cluster: &'a str,
    groups: Vec<&'a str>,
    indices: Vec<&'a str>,
}

/// Returns an event for each other cluster that turns out to take writes to the same groups or
/// indices. Pure.
fn two_leaders(before: &ClusterState, after: &ClusterState) -> Vec<Event> {
    let mut found = BTreeMap::<&str, TwoLeaders<'_>>::new();
    for (id, split) in after
        .promotions
        .splits
        .iter()
        .filter(|(_, split)| split.two_leaders_since().is_some())
    {
        if before
            .promotions
            .splits
            .get(id)
            .is_none_or(|old| old.two_leaders_since().is_none())
        {
            let details = found.entry(&split.peer.uuid).or_default();
            details.other_cluster = &split.peer.name;
            details.groups.extend(split.group());
            details
                .indices
                .extend(split.indices().map(|(here, _)| here.name.as_str()));
        }
    }
    let event = |details: &TwoLeaders<'_>| {
        let other = details.other_cluster;
        let names = listed(&[details.groups.as_slice(), details.indices.as_slice()].concat());
        let text = format!(
            "This cluster and [{other}] both take writes to {names}, and neither gets those of the other. Run tandem doctor."
        );
        Event {
            kind: "two_leaders",
            title: "Two clusters lead",
            text,
            details: serde_json::to_value(details).unwrap_or_default(),
        }
    };
    found.values().map(event).collect()
}

/// Returns an event for each reason for which pushes have paused. Pure.
fn paused_pushes(before: &ClusterState, after: &ClusterState) -> Vec<Event> {
    let mut paused = BTreeMap::<&str, Vec<&str>>::new();
    for (uuid, push) in after.pushes.iter().filter(|(uuid, _)| {
        before
            .pushes
            .get(*uuid)
            .is_some_and(|old| old.paused.is_none())
    }) {
        if let (Some(reason), Some(index)) = (&push.paused, after.index_by_uuid(uuid)) {
            paused.entry(reason).or_default().push(&index.name);
        }
    }
    let event = |(reason, indices): (&str, Vec<&str>)| Event {
        kind: "push_paused",
        title: "A push is paused",
        text: format!(
            "The push of {} is paused, and its target falls behind: {reason}",
            listed(&indices)
        ),
        details: Value::from_iter([
            ("indices", Value::from(indices)),
            ("reason", Value::from(reason)),
        ]),
    };
    paused.into_iter().map(event).collect()
}

fn listed(names: &[&str]) -> String {
    let (named, more) = names.split_at(names.len().min(NAMES_MAX));
    let rest = if more.is_empty() {
        String::new()
    } else {
        format!(" and {} more", more.len())
    };
    format!("[{}]{rest}", named.join(", "))
}
