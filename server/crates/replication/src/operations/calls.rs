//! The calls of `Region.Operate`. They are sent as JSON, so the names must not change between releases.

use crate::{CcrServices, roles};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::REGION_UNSUPPORTED;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_proto::region as wire;
use tandem_state::command::standby::RestoreDefinition;
use tandem_state::groups::Peer;
use tandem_state::operations::{Definition, Operation, Outcome, Scope};
use tandem_state::{LeaderVersions, UseRoles};

/// The timeout of a call that waits for nothing but a commit.
pub(super) const CALL_LIMIT: Duration = Duration::from_secs(10);

/// A request from one cluster to another, each with the type of its reply.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Call {
    /// What the cluster knows of this group: [`GroupView`].
    Describe(String),
    /// Keeps the caller's definition of a group: `()`.
    Remember(Arc<Definition>),
    /// Puts the caller in the place of this group's lost follower: `()`.
    Replace { group: String, credentials: Credentials, is_dry_run: bool },
    /// Begins a handover to the caller, unless it has begun: [`Status`]. For a dry run `None`, or one whose `detail` is a warning.
    HandOver(Box<Handover>),
    /// The indices of this handover, whose writes have stopped: `Vec<`[`Stopped`]`>`.
    Stopped(String),
    /// Agrees to the promotion, unless this handover was given up: [`Status`].
    Release(String),
    /// Ends this handover, because no promotion will happen: `()`.
    Abandon(String),
    /// How far the operation with this id is: [`Status`].
    Status(String),
    /// The digests of the definitions, for a follower with this `leader_cluster_role`.
    Digests(String),
    /// The same for the standby of the called cluster, of all that it takes.
    StandbyDigests(String),
    /// Restores a deleted definition, for the standby with this `leader_cluster_role`: `()`.
    RestoreDefinition(String, RestoreDefinition),
}

/// The `leader_cluster_role` of a call, and the user who asks, as JSON. Both are empty without security.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Credentials {
    pub(super) role: String,
    pub(super) user: String,
}

impl Credentials {
    pub(super) fn of(context: &Context, use_roles: Option<&UseRoles>) -> Result<Self> {
        Ok(Self { role: roles::leader_role(use_roles), user: String::from_utf8_lossy(&roles::user_of(context)?).into_owned() })
    }
}

/// The body of [`Call::HandOver`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Handover {
    /// The id of the operation; empty for a dry run.
    pub(super) id: String,
    /// The indices, as the called cluster names them.
    pub(super) scope: Scope,
    /// Its connection to the caller, if the user has named one.
    pub(super) alias: Option<String>,
    pub(super) drain_timeout: Duration,
    pub(super) catch_up_timeout: Duration,
    pub(super) credentials: Credentials,
}

/// What a cluster knows of a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct GroupView {
    /// The cluster that it follows the group from, if it does.
    pub(super) leader: Option<Peer>,
    /// The follower that its writes depend on, if there is one.
    pub(super) bound_to: Option<Peer>,
    pub(super) promotions: u64,
    /// The definition for the caller.
    pub(super) definition: Option<Definition>,
}

/// An index of the leader after its last write.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Stopped {
    pub(super) name: String,
    pub(super) uuid: IndexUuid,
    /// The highest sequence number of each shard; `None` if its stores are closed.
    pub(super) max_seq_nos: Option<Vec<i64>>,
    pub(super) versions: LeaderVersions,
    pub(super) mapping_version: u64,
    /// The aliases that it is the write index of.
    pub(super) write_aliases: Vec<String>,
}

/// How far one cluster's half of a switch is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Status {
    pub(super) outcome: Option<Outcome>,
    pub(super) detail: String,
    /// For a handover: whether writes have stopped. For the other half: whether it is promoted.
    pub(super) is_ready: bool,
    /// Whether it has ended before any index was promoted.
    pub(super) is_abandoned: bool,
}

/// Calls the cluster `peer`, which must be the one that the connection reaches.
pub(crate) async fn call<T: DeserializeOwned>(
    services: &CcrServices,
    (alias, peer): (&str, &Peer),
    call: &Call,
    limit: Duration,
) -> Result<T> {
    let remote = services.remotes.get(&services.cluster.state(), alias)?;
    let request = wire::OperateRequest { cluster_uuid: peer.uuid.clone(), call: to_bytes(call)? };
    // All calls are idempotent, and only a call reveals that an idle connection is broken.
    let response = match remote.operate(request.clone(), limit).await {
        Err(Error::ConnectTransport { .. }) => remote.operate(request, limit).await,
        outcome => outcome,
    };
    let response = response.map_err(|error| match error.is_unsupported() {
        true => {
            Error::named(REGION_UNSUPPORTED, 400, format!("cluster [{}] runs a release that is too old for this; upgrade it", peer.name))
        }
        false => error,
    })?;
    serde_json::from_slice(&response.reply)
        .map_err(|_| Error::illegal_argument(format!("the reply of cluster [{}] cannot be read", peer.name)))
}

/// Calls the other cluster of an operation.
pub(super) async fn call_peer<T: DeserializeOwned>(services: &CcrServices, operation: &Operation, message: &Call) -> Result<T> {
    call(services, (&operation.alias, &operation.peer), message, CALL_LIMIT).await
}
