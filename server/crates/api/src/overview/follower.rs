//! A follower index, as `_status` reports it.

use super::API;
use crate::Named;
use crate::client::{Client, read, unreadable};
use crate::replication::{
    DetailsJson, FollowerJson, LagJson, OwnStatusJson, Reachability, ReplicationState, ResyncState,
    RetainedJson, StatusJson, StatusesJson, SyncState,
};
use tandem_common::Result;

/// One entry of `_status`.
#[derive(Clone, Debug)]
pub struct Follower {
    pub index: String,
    pub state: ReplicationState,
    pub details: DetailsJson,
    /// Its `tandem` object. The server leaves out an empty one.
    pub own: OwnStatusJson,
    /// The entry as a whole.
    pub status: StatusJson,
}

impl Follower {
    /// Fetches the followers of a cluster.
    ///
    /// # Errors
    /// The request fails, or as [`Self::list`].
    pub async fn all(client: &dyn Client) -> Result<Vec<Self>> {
        let response: StatusesJson = read(client, &format!("{API}/_status")).await?;
        Self::list(&response.indices)
    }

    /// Returns the followers among the `indices` of a status.
    ///
    /// # Errors
    /// One of them does not name its leader.
    pub fn list(indices: &Named<StatusJson>) -> Result<Vec<Self>> {
        let follower = |(index, status): (&String, &StatusJson)| {
            let details = status.details.clone().ok_or_else(|| {
                unreadable(&format!("the status of [{index}] lacks `leader_alias`"))
            })?;
            Ok(Self {
                index: index.clone(),
                state: status.status,
                details,
                own: status.tandem.clone().unwrap_or_default(),
                status: status.clone(),
            })
        };
        indices
            .iter()
            .filter(|(_, status)| status.status != ReplicationState::NotInProgress)
            .map(follower)
            .collect()
    }

    /// The connection to its leader.
    pub fn alias(&self) -> &str {
        &self.details.leader_alias
    }

    /// The replication group that it belongs to.
    pub fn group(&self) -> Option<&str> {
        self.own.group.as_ref().map(|group| group.name.as_str())
    }

    /// Whether it is paused or has failed, so that an operator must resume it.
    pub fn is_halted(&self) -> bool {
        matches!(
            self.state,
            ReplicationState::Paused | ReplicationState::Failed
        )
    }

    /// Whether its leader is unreachable.
    pub fn is_disconnected(&self) -> bool {
        self.own
            .contact
            .as_ref()
            .is_some_and(|contact| contact.leader == Reachability::Unreachable)
    }

    /// Whether a delta resync is running.
    pub fn is_resyncing(&self) -> bool {
        self.own
            .delta
            .as_ref()
            .is_some_and(|delta| delta.state == ResyncState::Running)
    }

    /// Whether the bootstrap or delta resync of every shard that has reported is complete.
    pub fn is_syncing(&self) -> bool {
        let is_copying = self
            .details
            .shard_replication_details
            .iter()
            .flatten()
            .any(|shard| shard.bootstrap_task_details.is_some());
        self.state == ReplicationState::Syncing && !self.is_resyncing() && !is_copying
    }

    /// The error that currently interrupts replication. `ContactJson` has the same key, but a
    /// reader finds it here.
    pub fn failure(&self) -> Option<String> {
        self.own
            .last_failure
            .as_ref()
            .map(|failure| failure.error.reason())
    }

    /// Why no node can take one of its primaries.
    pub fn unplaced(&self) -> Option<String> {
        let copy = self
            .own
            .unplaced
            .iter()
            .flatten()
            .find(|copy| copy.primary)?;
        Some(format!(
            "shard {} cannot be placed: {}",
            copy.shard, copy.reason
        ))
    }

    /// Its lag, if it is syncing.
    pub fn lag(&self) -> Option<&LagJson> {
        self.own.contact.as_ref().map(|contact| &contact.lag)
    }

    /// Its cached sync state, if it is synchronous.
    pub fn sync_state(&self) -> Option<SyncState> {
        self.own
            .synchronous
            .as_ref()
            .map(|confirmed| confirmed.state.state)
    }
}

impl FollowerJson {
    /// Its sync state at the leader, if it is synchronous.
    pub fn sync_state(&self) -> Option<SyncState> {
        self.tandem
            .as_ref()
            .map(|own| own.synchronous.confirmed.state.state)
    }

    /// Whether the leader refuses writes because this follower is disconnected.
    pub fn is_away(&self) -> bool {
        self.sync_state() == Some(SyncState::Complete)
            && self.tandem.as_ref().is_some_and(|own| {
                !own.synchronous.connected && own.synchronous.alone_after == "-1"
            })
    }

    /// Its sync state in the words of the glossary.
    pub fn sync_word(&self) -> Option<&'static str> {
        if self.is_away() {
            Some("away")
        } else {
            self.sync_state().map(SyncState::as_str)
        }
    }

    /// The retention lease that expires first. A synchronous follower is listed before it has one.
    pub fn first_lease(&self) -> Option<&RetainedJson> {
        self.shards
            .iter()
            .min_by_key(|shard| shard.expires_in_millis)
    }
}
