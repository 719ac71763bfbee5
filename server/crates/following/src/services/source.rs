//! A kind of leader, and the way back to it. The node lists its sources, and all else asks one of
//! them rather than what a leader is.

use super::CcrServices;
use crate::drain::Drain;
use crate::reports::{Depth, Lag, Promoted, StatusDetails, SyncingDetails, VerifiedShard};
use crate::shard_loop::ShardWork;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::{Context, Error, NodeId, Result, Settings};
use tandem_indices::ShardKey;
use tandem_proto::history::{WatchIndicesRequest, WatchIndicesResponse};
use tandem_state::command::{ResumeReplication, StartReplication};
use tandem_state::{ClusterState, FollowRule, IndexMetadata, ReplicationEntry, UseRoles};

/// An `indices:admin/plugins/replication/index/start` request. The REST layer has checked the shape
/// of the body.
#[derive(Clone, Debug, Default)]
pub struct StartRequest {
    /// The follower index.
    pub follower_index: String,
    /// The connection alias; `None` when absent.
    pub leader_alias: Option<String>,
    /// The leader index; `None` when absent.
    pub leader_index: Option<String>,
    /// Whether `use_roles` has only one of its two roles.
    pub half_roles: bool,
    /// The roles of `use_roles`, if it has both.
    pub roles: Option<UseRoles>,
    /// Settings that override the leader's.
    pub settings: Settings,
    /// Whether to respond only after the bootstrap or delta resync completes.
    pub wait_for_restore: bool,
    /// The key of the auto-follow rule that made the request, if any.
    pub rule: Option<String>,
    /// Whether the index of a REST leader is followed even if its `_source` is filtered.
    pub accepts_filtered_source: bool,
}

impl StartRequest {
    /// Returns the connection alias and the leader index.
    ///
    /// # Errors
    /// One of them is missing.
    pub fn leader(&self) -> Result<(&str, &str)> {
        let missing = match (self.leader_alias.as_deref(), self.leader_index.as_deref()) {
            (Some(alias), Some(index)) => return Ok((alias, index)),
            (None, Some(_)) => "leader_alias",
            (Some(_), None) => "leader_index",
            (None, None) => "leader_alias, leader_index",
        };
        Err(Error::invalid_request(format!(
            "Mandatory params [{missing}] are missing for the request"
        )))
    }
}

/// A kind of leader.
#[tandem_common::boxed]
pub trait Source: Sync {
    /// The mode of its connections, as errors name it.
    fn mode(&self) -> &'static str;

    /// Whether the connection `alias` in the settings of this node leads to such a leader.
    fn serves_connection(&self, node: &Settings, alias: &str) -> bool;

    /// Whether this source has started a replication.
    fn serves_follower(&self, entry: &ReplicationEntry) -> bool;

    /// Whether the leader takes part in groups: it is told of them, and serves their consistent
    /// points and their metadata.
    fn takes_part_in_groups(&self) -> bool {
        false
    }

    /// Whether each node keeps a connection to the leader's cluster. If not, only the shards that
    /// follow know whether it answers.
    fn keeps_connection(&self) -> bool {
        false
    }

    /// Whether an error means that the leader's cluster does not answer.
    fn is_unheard(&self, error: &Error) -> bool {
        error.is_unreachable_or_timeout()
    }

    /// Whether an existing index can share history with the leader's, and so follow it after a
    /// delta resync. If not, the source sets [`StartReplication::own_history`], which tells the
    /// crates that know no sources.
    fn shares_history(&self) -> bool {
        false
    }

    /// Lists the leader's indices within `limit`. A request that names a `known` listing may wait
    /// for a change.
    async fn list(
        &self,
        services: &CcrServices,
        alias: &str,
        request: WatchIndicesRequest,
        limit: Duration,
    ) -> Result<WatchIndicesResponse>;

    /// Refuses a new rule that this source cannot carry out, or not for this caller.
    fn check_rule(
        &self,
        services: &CcrServices,
        context: &Context,
        rule: &FollowRule,
    ) -> Result<()>;

    /// Stores the definitions that a rule names, after the listing `there`. It is called again
    /// after the next listing from `due` on.
    async fn take_definitions(
        &self,
        services: &CcrServices,
        rule: &FollowRule,
        there: &WatchIndicesResponse,
        due: &mut Instant,
    ) -> Result<()>;

    /// Starts to follow an index. Returns `false` if the request waits for the first copy, and that
    /// takes too long.
    async fn start(
        &self,
        services: &CcrServices,
        context: &Context,
        request: &StartRequest,
    ) -> Result<bool>;

    /// Builds the command that creates a follower anew.
    async fn bootstrap_command(
        &self,
        services: &CcrServices,
        context: &Context,
        request: &StartRequest,
    ) -> Result<StartReplication>;

    /// Plans the resume of a follower that is paused in `state`; `None` if it needs a new
    /// bootstrap.
    async fn plan_resume(
        &self,
        services: &CcrServices,
        context: &Context,
        state: &ClusterState,
        index: &str,
        force: bool,
    ) -> Result<Option<ResumeReplication>>;

    /// Returns the work that follows a shard whose primary is on this node, during one epoch of its
    /// replication.
    fn follow(
        &self,
        services: &CcrServices,
        index: &str,
        shard: u32,
        epoch: u64,
    ) -> Box<dyn ShardWork>;

    /// Drops what this node keeps in memory about indices that no longer follow.
    fn prune(&self, _services: &CcrServices, _state: &ClusterState) {}

    /// Adds the shards of a running follower to its status, and returns whether it counts as
    /// bootstrapping whatever else they show.
    async fn add_shards(
        &self,
        services: &CcrServices,
        context: &Context,
        follower: &IndexMetadata,
        details: &mut StatusDetails,
    ) -> bool;

    /// How far a local shard has come in its leader's sequence numbers, if it numbers its
    /// operations itself.
    fn leader_numbers(
        &self,
        _services: &CcrServices,
        _key: &ShardKey,
    ) -> Option<(SyncingDetails, Lag)> {
        None
    }

    /// Lets a follower catch up for at most `limit`, and returns the report of its promotion so
    /// far.
    async fn drain(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
        limit: Duration,
    ) -> Promoted;

    /// Waits until a follower has what its leader has now, or can get no more of it. Returns
    /// `false` if the time of `drain` ends first.
    async fn catch_up(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
        drain: Drain,
    ) -> bool;

    /// Updates the checkpoints in the report of a promotion once the index is open. `before` is a
    /// cluster state in which it still followed.
    async fn complete_promotion(
        &self,
        services: &CcrServices,
        context: &Context,
        before: &ClusterState,
        promoted: &mut Promoted,
    );

    /// Has `node`, which holds the primary of a follower shard, compare it with the leader's.
    async fn verify_shard(
        &self,
        services: &CcrServices,
        context: &Context,
        node: &NodeId,
        index: &str,
        shard: u32,
        depth: Depth,
    ) -> Result<VerifiedShard>;

    /// Returns what keeps a former leader current after a promotion, unless that is to follow by
    /// itself.
    fn sink(&self) -> Result<&'static dyn Sink> {
        Err(Error::illegal_argument(
            "[push_back] needs a connection in [rest] mode; a Tandem cluster follows back with [_rejoin]",
        ))
    }
}

/// Pushes the writes of a promoted index back to its former leader.
#[tandem_common::boxed]
pub trait Sink: Sync {
    /// Puts the push of an index that follows in `before`. It retains every write from the
    /// promotion on, and waits for [`Self::begin`].
    async fn prepare(
        &self,
        services: &CcrServices,
        context: &Context,
        before: &ClusterState,
        index: &str,
        keeps_versions: bool,
    ) -> Result<()>;

    /// Lets the push of a promoted index begin. If that fails, the promotion stands and the
    /// response gets a warning.
    async fn begin(&self, services: &CcrServices, context: &Context, index: &str);

    /// Ends the push of an index, if it has one.
    async fn remove(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()>;
}
