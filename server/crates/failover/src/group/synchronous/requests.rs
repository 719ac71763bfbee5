//! Collects the confirmed checkpoints of followers from the primaries.

use super::stalls;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_common::env::clock;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, IndexUuid, NodeId, Result, SeqNo, Subject, log};
use tandem_following::CcrServices;
use tandem_indices::history::confirmations::{Awaited, Link, WaitStats};
use tandem_state::ClusterState;
use tandem_state::groups::Peer;
use tandem_state::synchronous::{FollowerIndex, PartState};

/// How long a primary waits for its followers to confirm all its operations.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);
/// How long it waits for their next message.
const ANSWER_WAIT: Duration = Duration::from_secs(3);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Reports on the active local primaries of these indices, once the node has applied this
    /// version of the cluster state.
    GetReports(version: u64, goals: Vec<(IndexUuid, Goal)>) -> Vec<ShardReport>, "Synchronous/Report" => "Synchronous/Reports" {
        local_reports(services, version, &goals).await
    }
    /// The standby of this group shuts down.
    RecordShutdown(group: String) -> (), "Synchronous/Shutdown" => "Synchronous/Shutdown" {
        stalls::record_shutdown(services, group);
        Ok(())
    }
}

/// Tells the nodes that `caller`, the standby of a group, shuts down. It stays in sync until a
/// write would wait for it. A node that misses this waits as usual.
///
/// # Errors
/// The caller is not the standby.
#[tandem_common::boxed]
pub(crate) async fn announce_shutdown(
    services: &CcrServices,
    state: &ClusterState,
    caller: &Peer,
    group: &str,
) -> Result<()> {
    if !state
        .groups
        .get(group)
        .is_some_and(|group| !group.is_followed() && group.peer.uuid == caller.uuid)
    {
        return Err(Error::illegal_argument(format!(
            "cluster [{}] is not the standby of {}",
            caller.name,
            named_group(group)
        )));
    }
    log::info!(group, standby = caller.name, "the standby shuts down");
    let context = Context::background(super::ACTION);
    tandem_common::join_all(state.nodes.keys().map(|node| {
        ask(
            services,
            &context,
            node,
            RecordShutdown(group.to_owned()),
            CATCH_UP_WAIT,
        )
    }))
    .await;
    Ok(())
}

/// The kind of report, from the cheapest to the slowest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Goal {
    /// Only shards with unconfirmed writes report.
    Stalls,
    /// All primaries report immediately.
    Look,
    /// The primaries first wait for out-of-sync followers to catch up.
    CatchUp,
    /// The primaries also wait for a new message from each follower.
    Answer,
}

/// What a primary knows of its followers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShardReport {
    pub(super) index: IndexUuid,
    pub(super) shard: u32,
    /// The end of the translog when the report was begun.
    pub(super) max_seq_no: SeqNo,
    pub(super) links: Vec<LinkReport>,
    /// By the key of a sync state: for how long a write has been unconfirmed.
    pub(super) stalls: BTreeMap<String, Duration>,
    pub(super) waits: WaitStats,
}

/// What a primary knows of one follower index.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct LinkReport {
    pub(super) follower: FollowerIndex,
    pub(super) confirmed: SeqNo,
    pub(super) is_connected: bool,
    /// Whether it has sent a message since the report was begun.
    pub(super) has_answered: bool,
}

/// The reports by index, each sorted by shard. A primary that is not active or does not respond has
/// none.
pub(super) type Reports = BTreeMap<IndexUuid, Vec<ShardReport>>;

/// Asks the primaries that `state` names.
#[tandem_common::boxed]
pub(super) async fn reports(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    goals: &[(IndexUuid, Goal)],
) -> Reports {
    let mut by_node: BTreeMap<&NodeId, Vec<(IndexUuid, Goal)>> = BTreeMap::new();
    for goal in goals {
        for node in (0..state.shards(&goal.0).len() as u32)
            .filter_map(|shard| state.primary_node(&goal.0, shard))
        {
            let asked = by_node.entry(node).or_default();
            if asked.last() != Some(goal) {
                asked.push(goal.clone());
            }
        }
    }

    let asked = by_node.iter().map(|(node, goals)| {
        ask(
            services,
            context,
            node,
            GetReports(state.version, goals.clone()),
            STATS_TIMEOUT,
        )
    });
    let responses = tandem_common::join_all(asked).await;

    let mut found = Reports::new();
    for (node, response) in by_node.into_keys().zip(responses) {
        let Ok(reports) = response else { continue };
        for report in reports
            .into_iter()
            .filter(|report| state.primary_node(&report.index, report.shard) == Some(node))
        {
            found.entry(report.index.clone()).or_default().push(report);
        }
    }
    found
        .values_mut()
        .for_each(|reports| reports.sort_by_key(|report| report.shard));
    found
}

#[tandem_common::boxed]
async fn local_reports(
    services: &CcrServices,
    version: u64,
    goals: &[(IndexUuid, Goal)],
) -> Result<Vec<ShardReport>> {
    let context = Context::with_timeout(Subject::Node, super::ACTION, CATCH_UP_WAIT);
    let is_applied = services
        .cluster
        .wait_until(&context, |state| state.version >= version)
        .await;
    if !is_applied {
        return Err(Error::Timeout {
            reason: format!("version [{version}] of the cluster state has not arrived"),
        });
    }

    let state = services.cluster.state();
    let mut running = Vec::new();
    for (uuid, goal) in goals {
        for shard in 0..state.shards(uuid).len() as u32 {
            running.push(report(services, &state, uuid, shard, *goal));
        }
    }
    let mut reports: Vec<ShardReport> = tandem_common::join_all(running)
        .await
        .into_iter()
        .flatten()
        .collect();

    // The follower is not to blame for time during which this node's own disk failed.
    if reports.iter().any(|report| !report.stalls.is_empty()) {
        let longest = stalls::since_own_fault(services).await;
        reports
            .iter_mut()
            .flat_map(|report| report.stalls.values_mut())
            .for_each(|stall| *stall = longest.min(*stall));
    }
    Ok(reports)
}

/// A write reads the synchronous followers after it is sequenced. So every write that did not wait
/// as `state` requires is at or below `max_seq_no`.
#[tandem_common::boxed]
async fn report(
    services: &CcrServices,
    state: &ClusterState,
    uuid: &IndexUuid,
    number: u32,
    goal: Goal,
) -> Option<ShardReport> {
    let (shard, primary_term) = services
        .indices
        .active_primary(&(uuid.clone(), number))
        .ok()?;
    let index = state.index_by_uuid(uuid)?;
    if index.shards.get(number as usize)?.primary_term != primary_term {
        return None;
    }

    let followers = services.history.confirmations.of(&shard);
    let max_seq_no = shard.max_seq_no();
    let began = clock::now();
    let mut links = followers.watch();
    if goal >= Goal::CatchUp {
        if shard.confirmed_checkpoint() < max_seq_no {
            shard.request_sync();
        }
        let is_late = |link: &Link| {
            state
                .synchronous
                .parts_of(uuid)
                .filter(|(key, part)| link.is_open && Awaited::Part(key, part).counts(link))
                .any(|(_, part)| {
                    if part.state == PartState::Complete {
                        goal == Goal::Answer && link.heard <= began
                    } else {
                        link.confirmed < max_seq_no
                    }
                })
        };
        if goal == Goal::Answer {
            links.borrow().iter().for_each(Link::ask_for_message);
        }
        let limit = if goal == Goal::Answer {
            ANSWER_WAIT
        } else {
            CATCH_UP_WAIT
        };
        clock::timeout(limit, links.wait_for(|links| !links.iter().any(is_late))).await;
    }

    let links = links.borrow().clone();
    let stalls = state
        .synchronous
        .parts_of(uuid)
        .filter(|(_, part)| part.state.holds_writes())
        .filter_map(|(key, part)| {
            Some((
                key.clone(),
                followers.unconfirmed_for(key, Awaited::Part(key, part).confirmed(&links))?,
            ))
        });
    let mut stalls: BTreeMap<String, Duration> = stalls.collect();
    for (key, stall) in &mut stalls {
        *stall = stalls::after_shutdown(services, state, index, key, &links)
            .unwrap_or_default()
            .max(*stall);
    }

    let link = |link: Link| LinkReport {
        has_answered: link.heard > began,
        confirmed: link.confirmed,
        is_connected: link.is_heard(),
        follower: link.follower,
    };
    (goal != Goal::Stalls || !stalls.is_empty()).then(|| ShardReport {
        index: uuid.clone(),
        shard: number,
        max_seq_no,
        links: links.into_iter().map(link).collect(),
        stalls,
        waits: followers.stats(),
    })
}
