//! Polls the statistics of a REST leader: one request for all the indices that a node follows over
//! a connection.
//!
//! It has no task of its own. The first shard that wants a newer poll makes it, and the others wait
//! for that one.

use super::leader::{VERSIONS, Versions, versions_of};
use super::sides::Poll;
use crate::{Connection, encode};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, IndexUuid, Result};
use tandem_following::CcrServices;
use tokio::sync::{Mutex, Semaphore};

const STATS: &str = "_stats/docs?level=shards&filter_path=indices.*.uuid,indices.*.shards.*.routing,indices.*.shards.*.seq_no,\
                     indices.*.shards.*.docs.count,indices.*.shards.*.commit.user_data.history_uuid";
/// The longest list of indices in one request. A leader takes request lines of 4 kB by default.
const NAMES_BYTES_MAX: usize = 3_000;
/// Every this many polls, the versions of the metadata are fetched too. Changes that come with
/// writes are noticed sooner.
const POLLS_PER_METADATA: u64 = 30;
/// How many shards of a node run a round on one connection at a time.
const ROUNDS_AT_ONCE: usize = 8;

/// The primaries of some indices.
#[derive(Debug, Default)]
pub(super) struct Stats(BTreeMap<String, (IndexUuid, BTreeMap<u32, Poll>)>);

impl Stats {
    fn add(&mut self, body: &Value) {
        for (name, index) in body["indices"].as_object().into_iter().flatten() {
            let Some(uuid) = index["uuid"].as_str() else {
                continue;
            };
            let shards = index["shards"].as_object().into_iter().flatten();
            let polls = shards.filter_map(|(number, copies)| {
                Some((
                    number.parse().ok()?,
                    copies.as_array()?.iter().find_map(poll_of)?,
                ))
            });
            self.0
                .insert(name.clone(), (IndexUuid(uuid.to_owned()), polls.collect()));
        }
    }

    /// # Errors
    /// The shard has no active primary, or another index has taken the name.
    pub(super) fn shard(&self, index: &str, uuid: &IndexUuid, number: u32) -> Result<Poll> {
        match self.0.get(index) {
            Some((found, _)) if found != uuid => Err(Error::IndexNotFound {
                index: index.to_owned(),
            }),
            found => found
                .and_then(|(_, polls)| polls.get(&number))
                .cloned()
                .ok_or_else(|| no_primary(index, number)),
        }
    }
}

fn poll_of(copy: &Value) -> Option<Poll> {
    if !is_active_primary(&copy["routing"]) {
        return None;
    }
    Some(Poll {
        node: copy["routing"]["node"].as_str()?.to_owned(),
        history: copy["commit"]["user_data"]["history_uuid"]
            .as_str()
            .unwrap_or_default()
            .to_owned(),
        checkpoint: copy["seq_no"]["global_checkpoint"].as_i64()?,
        max_seq_no: copy["seq_no"]["max_seq_no"].as_i64()?,
        documents: copy["docs"]["count"].as_u64().unwrap_or_default(),
    })
}

/// The target of a relocation calls itself the primary too.
pub(super) fn is_active_primary(routing: &Value) -> bool {
    routing["primary"] == true
        && (routing["state"] == "STARTED" || routing["state"] == "RELOCATING")
}

pub(super) fn no_primary(index: &str, number: u32) -> Error {
    Error::UnavailableShards {
        reason: format!("the leader's shard [{index}][{number}] has no active primary"),
    }
}

/// Polls one index.
///
/// # Errors
/// The leader does not answer. The index is missing, also if an alias or a data stream has taken
/// its name.
pub(super) async fn poll_index(connection: &Connection, index: &str) -> Result<Stats> {
    let mut stats = Stats::default();
    stats.add(
        &connection
            .fetch(&format!("/{}/{STATS}", encode(index)))
            .await?,
    );
    if !stats.0.is_empty() && !stats.0.contains_key(index) {
        return Err(Error::IndexNotFound {
            index: index.to_owned(),
        });
    }
    Ok(stats)
}

/// One poll of a connection.
#[derive(Debug)]
pub(super) struct Tick {
    pub(super) number: u64,
    pub(super) began: Instant,
    pub(super) stats: Result<Stats>,
    /// The versions of the indices, if this poll has fetched them.
    pub(super) versions: BTreeMap<String, Versions>,
}

/// What the shards that follow over one connection share.
pub(super) struct Poller {
    last: Mutex<Option<Arc<Tick>>>,
    /// Bounds the memory of pages, and the load on the leader.
    pub(super) turns: Semaphore,
}

impl Default for Poller {
    fn default() -> Self {
        Self {
            last: Mutex::new(None),
            turns: Semaphore::new(ROUNDS_AT_ONCE),
        }
    }
}

impl Poller {
    /// Waits for a poll with a number above `seen`.
    ///
    /// # Cancel safety
    /// The next caller makes the poll instead.
    pub(super) async fn next(
        &self,
        services: &CcrServices,
        connection: &Connection,
        seen: u64,
    ) -> Arc<Tick> {
        let mut last = self.last.lock().await;
        if let Some(tick) = last.as_ref() {
            if tick.number > seen {
                return Arc::clone(tick);
            }
            clock::sleep(
                (tick.began + connection.poll_interval()).saturating_duration_since(clock::now()),
            )
            .await;
        }
        let number = last.as_ref().map_or(1, |tick| tick.number + 1);
        let began = clock::now();
        let lists = lists(&followed(services, connection.alias()));
        let stats = poll(connection, &lists).await;
        let wants_versions = stats.is_ok() && number.is_multiple_of(POLLS_PER_METADATA);
        let versions = if wants_versions {
            versions(connection, &lists).await
        } else {
            BTreeMap::new()
        };
        Arc::clone(last.insert(Arc::new(Tick {
            number,
            began,
            stats,
            versions,
        })))
    }
}

/// The leader indices of the running followers that have a primary on this node.
fn followed(services: &CcrServices, alias: &str) -> BTreeSet<String> {
    let state = services.cluster.state();
    let here = &services.cluster.local_node().id;
    let running = state
        .replications
        .values()
        .filter(|entry| entry.leader_alias == alias && entry.is_running());
    let is_here = |uuid: &IndexUuid| {
        let mut copies = state
            .routing
            .get(uuid)
            .into_iter()
            .flat_map(|routing| routing.shards.iter().flatten());
        copies.any(|copy| copy.primary && copy.node.as_ref() == Some(here))
    };
    running
        .filter(|entry| is_here(&entry.follower_uuid))
        .map(|entry| entry.leader_index.clone())
        .collect()
}

/// Joins names into lists that fit a request line. Pure.
pub(crate) fn lists(names: &BTreeSet<String>) -> Vec<String> {
    let mut lists: Vec<String> = Vec::new();
    for name in names.iter().map(|name| encode(name)) {
        match lists
            .last_mut()
            .filter(|list| list.len() + name.len() < NAMES_BYTES_MAX)
        {
            Some(list) => list.extend([",", name.as_str()]),
            None => lists.push(name),
        }
    }
    lists
}

async fn poll(connection: &Connection, lists: &[String]) -> Result<Stats> {
    let mut stats = Stats::default();
    for list in lists {
        stats.add(
            &connection
                .fetch(&format!("/{list}/{STATS}&ignore_unavailable=true"))
                .await?,
        );
    }
    Ok(stats)
}

/// Leaves out what cannot be fetched now.
async fn versions(connection: &Connection, lists: &[String]) -> BTreeMap<String, Versions> {
    let mut versions = BTreeMap::new();
    for list in lists {
        let target = format!(
            "/_cluster/state/metadata/{list}?ignore_unavailable=true&filter_path={VERSIONS},metadata.indices.*.state"
        );
        let state = connection.fetch(&target).await.unwrap_or_default();
        let indices = state["metadata"]["indices"]
            .as_object()
            .into_iter()
            .flatten();
        versions.extend(indices.map(|(name, metadata)| (name.clone(), versions_of(metadata))));
    }
    versions
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_the_active_primary_of_the_followed_index_counts() {
        let copy = |node: &str, primary: bool, state: &str| json!({"routing": {"node": node, "primary": primary, "state": state}, "seq_no": {"global_checkpoint": 4, "max_seq_no": 5}});
        let shards = json!({
            "0": [copy("a", false, "STARTED"), copy("b", true, "INITIALIZING"), copy("c", true, "RELOCATING")],
            "1": [copy("a", false, "STARTED")],
        });
        let mut stats = Stats::default();
        stats.add(&json!({"indices": {"i": {"uuid": "u", "shards": shards}}}));
        let same = IndexUuid("u".into());
        let other = IndexUuid("v".into());
        assert_eq!(stats.shard("i", &same, 0).unwrap().node, "c");
        assert_eq!(stats.shard("i", &same, 1), Err(no_primary("i", 1)));
        assert_eq!(stats.shard("j", &same, 0), Err(no_primary("j", 0)));
        assert_eq!(
            stats.shard("i", &other, 0),
            Err(Error::IndexNotFound { index: "i".into() })
        );
    }

    #[test]
    fn many_names_are_split_over_request_lines() {
        let lists = lists(
            &(0..1_000)
                .map(|number| format!("logs-{number:04}"))
                .collect(),
        );
        assert_eq!(
            (lists.len(), lists.join(",").split(',').count()),
            (4, 1_000)
        );
        assert!(lists.iter().all(|list| list.len() <= NAMES_BYTES_MAX));
    }
}
