//! The calls of `Region.Operate`. They are sent as JSON, so their names on the wire must not change
//! between releases.

use super::pair::PairCall;
use super::replay;
use super::retry_once;
use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::monitor::copy_stats::ForkStats;
use tandem_action::preflights::{Failing, Preflight};
use tandem_common::error::ShardFailure;
use tandem_common::json::to_bytes;
use tandem_common::security::User;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo};
use tandem_following::{CcrServices, roles};
use tandem_protection::site::{ReportPurpose, SiteReport};
use tandem_proto::region as wire;
use tandem_state::command::standby::RestoreDefinition;
use tandem_state::definitions::{Definitions, Digests};
use tandem_state::groups::{GroupOptions, Peer};
use tandem_state::lossy_rejoins::FailoverLoss;
use tandem_state::lost_credentials::Revocation;
use tandem_state::operations::{Definition, Operation, Outcome, Scope};
use tandem_state::promotions::Report;
use tandem_state::{LeaderVersions, UseRoles};

/// The timeout of a call that waits for nothing but a commit.
pub(crate) const CALL_LIMIT: Duration = Duration::from_secs(10);

/// A request from one cluster to another.
pub(crate) trait Request: Into<Call> {
    /// What the called cluster replies.
    type Reply: Serialize + DeserializeOwned;

    /// Encodes a reply.
    fn reply(reply: &Self::Reply) -> Result<Bytes> {
        to_bytes(reply)
    }
}

/// Makes a [`Request`] and a variant of [`Call`] of each row, which ends with its name on the wire.
macro_rules! calls {
    ($($(#[$doc:meta])* $name:ident($($field:ident: $kind:ty),+) -> $reply:ty, $wire:tt;)*) => {
        /// Any request, as it is sent.
        #[derive(Serialize, Deserialize)]
        pub(crate) enum Call {
            $(#[serde(rename = $wire)] $name($($kind),+),)*
        }

        $(
            $(#[$doc])*
            pub(crate) struct $name($(pub(crate) $kind),+);

            impl Request for $name {
                type Reply = $reply;
            }

            impl From<$name> for Call {
                fn from($name($($field),+): $name) -> Self {
                    Self::$name($($field),+)
                }
            }
        )*
    };
}

calls! {
    /// What the cluster knows of a group.
    Describe(group: String) -> GroupView, "Describe";
    /// What the cluster lacks to lead such a group for the caller, in sentences.
    GetMissing(wanted: Box<Wanted>) -> Vec<String>, "Missing";
    /// Keeps the caller's definition of a group.
    Remember(definition: Arc<Definition>) -> (), "Remember";
    /// Puts the caller in the place of a group's lost follower.
    Replace(asked: Replacement) -> (), "Replace";
    /// Begins a switchover to the caller, unless it has begun. A dry run gets `None`, or a status
    /// whose `detail` is a warning.
    BeginHandover(asked: Box<Handover>) -> Option<Status>, "HandOver";
    /// The indices of a switchover, whose writes have stopped.
    GetStopped(id: String) -> Vec<Stopped>, "Stopped";
    /// Agrees to the promotion, unless the switchover was given up.
    Release(id: String) -> Status, "Release";
    /// Ends a switchover, because no promotion will happen.
    Abandon(id: String) -> (), "Abandon";
    /// How far an operation is.
    GetStatus(id: String) -> Status, "Status";
    /// The caller is the standby of this group, and shuts down.
    StandbyStops(group: String) -> (), "StandbyStops";
    /// Exchanges what the two clusters know of their splits.
    CompareSplits(report: Report) -> Report, "CompareSplits";
    /// The digests of the definitions, for a follower with this `leader_cluster_role`.
    GetDigests(role: String) -> Digests, "Digests";
    /// The same for the standby of the called cluster, of all that it takes.
    GetStandbyDigests(role: String) -> Definitions, "StandbyDigests";
    /// The same for the templates without their filters that name nodes.
    GetTemplateDigests(role: String) -> Digests, "TemplateDigests";
    /// Why it cannot load these analysis files, for the standby with this `leader_cluster_role`.
    GetUnloadableFiles(role: String, paths: BTreeSet<String>) -> BTreeMap<String, String>, "UnloadableFiles";
    /// The preflight checks of its settings and connections, for the standby with this
    /// `leader_cluster_role`.
    GetNeeds(role: String) -> BTreeSet<Preflight>, "Needs";
    /// The outcomes of preflight checks, as far as that role may see them.
    RunPreflights(role: String, preflights: Vec<Preflight>) -> Vec<Option<Failing>>, "RunTrials";
    /// The readiness of the follower of a group, for its leader.
    GetReadiness(group: String) -> Verdict, "Readiness";
    /// Its half of the status of the pair; `None` if it is in no such pair with the caller.
    GetSiteReport(group: String, purpose: ReportPurpose) -> Option<Box<SiteReport>>, "SiteReport";
    /// Restores a deleted definition, for the standby with this `leader_cluster_role`. One that
    /// forwards requests names its user.
    RestoreOnLeader(role: String, command: RestoreDefinition, user: Option<Arc<User>>) -> (), "RestoreDefinition";
    /// Compares lost writes with the documents of the leader, and writes them.
    ReplayLost(batch: Box<replay::Batch>) -> Vec<replay::Outcome>, "ReplayLost";
    /// Does a task for an operator of the other cluster of the pair. The task decides the type of
    /// the reply.
    OperatePair(call: Box<PairCall>) -> serde_json::Value, "OperatePair";
    /// Repeats a force merge of the caller, which is the leader.
    MergeOnStandby(merge: StandbyMerge) -> Vec<ShardFailure>, "ForceMerge";
    /// Where the shards of a group have forked from those of the caller, which this cluster has
    /// replaced.
    GetForks(group: String) -> Forks, "Forks";
    /// Repeats the revocations of the former leader, which is about to follow with this
    /// `leader_cluster_role`, and tells what the failover has cost. Needs feature level 14.
    ReportLosses(role: String, revocations: Vec<Revocation>) -> FailoverLoss, "ReportLosses";
}

/// The body of [`MergeOnStandby`].
#[derive(Serialize, Deserialize)]
pub(crate) struct StandbyMerge {
    /// The name of the index, and its UUID in the leader.
    pub(crate) index: String,
    pub(crate) uuid: IndexUuid,
    /// The last operation that each shard must have before it merges.
    pub(crate) checkpoints: Vec<(u32, SeqNo)>,
    pub(crate) max_segments: Option<usize>,
    pub(crate) only_primaries: bool,
}

/// The reply to [`GetReadiness`].
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Verdict {
    /// The kind and the reason of each problem.
    pub(crate) problems: Vec<(String, String)>,
    pub(crate) only_in_standby: Vec<String>,
}

/// The body of [`Replace`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Replacement {
    pub(crate) group: String,
    pub(crate) credentials: Credentials,
    pub(crate) is_dry_run: bool,
}

/// The body of [`GetMissing`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Wanted {
    pub(crate) options: GroupOptions,
    /// The witness of the failover, if the caller reaches it.
    pub(crate) witness: Option<Peer>,
}

/// The `leader_cluster_role` of a call, and the user who asks, as JSON. Both are empty without
/// security.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Credentials {
    pub(crate) role: String,
    pub(crate) user: String,
}

impl Credentials {
    pub(crate) fn of(context: &Context, use_roles: Option<&UseRoles>) -> Result<Self> {
        Ok(Self {
            role: roles::leader_role(use_roles),
            user: String::from_utf8_lossy(&roles::user_of(context)?).into_owned(),
        })
    }
}

/// The body of [`BeginHandover`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Handover {
    /// The id of the operation; empty for a dry run.
    pub(crate) id: String,
    /// The indices, as the called cluster names them.
    pub(crate) scope: Scope,
    /// Its connection to the caller, if the user has named one.
    pub(crate) alias: Option<String>,
    pub(crate) drain_timeout: Duration,
    pub(crate) catch_up_timeout: Duration,
    pub(crate) credentials: Credentials,
}

/// By index name, the last fork of each shard. A closed index is left out.
pub(crate) type Forks = BTreeMap<String, Vec<Option<ForkStats>>>;

/// What a cluster knows of a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct GroupView {
    /// The cluster that it follows the group from, if it does.
    pub(crate) leader: Option<Peer>,
    /// The follower that its writes depend on, if there is one.
    pub(crate) bound_to: Option<Peer>,
    pub(crate) promotions: u64,
    /// The definition for the caller.
    pub(crate) definition: Option<Definition>,
}

/// An index of the leader after its last write.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Stopped {
    pub(crate) name: String,
    pub(crate) uuid: IndexUuid,
    /// The highest sequence number of each shard; `None` if its stores are closed.
    pub(crate) max_seq_nos: Option<Vec<i64>>,
    pub(crate) versions: LeaderVersions,
    pub(crate) mapping_version: u64,
    /// The aliases that it is the write index of.
    pub(crate) write_aliases: Vec<String>,
}

/// How far one cluster's half of a switch is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) outcome: Option<Outcome>,
    pub(crate) detail: String,
    /// For the old leader's half: whether writes have stopped. For the other half: whether it is
    /// promoted.
    pub(crate) is_ready: bool,
    /// Whether it has ended before any index was promoted.
    pub(crate) is_abandoned: bool,
    /// Whether the old leader had a full disk when it stopped its writes.
    #[serde(default)]
    pub(crate) is_leader_full: bool,
}

/// Calls the cluster `peer`, which must be the one that the connection reaches. All calls are
/// idempotent.
pub(crate) async fn call<R: Request>(
    services: &CcrServices,
    (alias, peer): (&str, &Peer),
    request: R,
    limit: Duration,
) -> Result<R::Reply> {
    let remote = services.remotes.get(&services.cluster.state(), alias)?;
    let request = wire::OperateRequest {
        cluster_uuid: peer.uuid.clone(),
        call: to_bytes::<Call>(&request.into())?,
    };
    let response = retry_once(|| remote.operate(request.clone(), limit)).await?;
    serde_json::from_slice(&response.reply).map_err(|_| {
        Error::illegal_argument(format!(
            "the reply of cluster [{}] cannot be read",
            peer.name
        ))
    })
}

/// Calls the other cluster of an operation.
pub(crate) async fn call_peer<R: Request>(
    services: &CcrServices,
    operation: &Operation,
    request: R,
) -> Result<R::Reply> {
    call(
        services,
        (&operation.alias, &operation.peer),
        request,
        CALL_LIMIT,
    )
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_keep_their_form_on_the_wire() {
        let replacement = Replacement {
            group: "shop".into(),
            credentials: Credentials::default(),
            is_dry_run: true,
        };
        let replace =
            r#"{"Replace":{"group":"shop","credentials":{"role":"","user":""},"is_dry_run":true}}"#;
        assert_eq!(
            serde_json::to_string(&Call::from(Replace(replacement))).unwrap(),
            replace
        );
        assert_eq!(
            serde_json::to_string(&Call::from(GetStatus("7".into()))).unwrap(),
            r#"{"Status":"7"}"#
        );
    }
}
