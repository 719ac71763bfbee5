//! Reads under `refuse_stale_reads`, at the cluster that does not lead, and at a node that has lost
//! the cluster that does.
//!
//! While the other cluster is known to lead, a read that the local copy cannot answer in full is
//! forwarded, or gets 503. While no leader is known, the local copy is the best that there is, and
//! answers with a warning.

use super::calls::{self, Call, Reply};
use super::route::{PAUSE, is_readable, limit};
use super::{Purpose, Request, Response, Role};
use std::time::Duration;
use tandem_action::write::forward::leader_watch::LeaderStatus;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// How long a read waits to learn whether a silent leader lives.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(5);
/// For how long a node of the leader must be out of touch before it refuses reads. The election of
/// a cluster manager is shorter.
const ELECTION_TIME: Duration = Duration::from_secs(2);

/// Whether a read has run on the local copy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LocalRead {
    /// Not yet.
    Untried,
    /// It is running, and may be waiting for a shard that is gone.
    Running,
    /// It has, and shards were missing.
    Incomplete,
}

/// Runs a read in the leader if the local copy will not do. Returns `None` if that is to answer.
///
/// # Errors
/// The error of the request; 503 if the leader cannot run it.
#[tandem_common::boxed]
pub async fn forward_read(
    services: &CcrServices,
    context: &Context,
    purpose: &Purpose,
    request: &Request,
    local: LocalRead,
) -> Result<Option<Response>> {
    let until = clock::now() + VERDICT_TIMEOUT;
    loop {
        let state = services.cluster.state();
        let Some(group) = state.relaying_group() else {
            return Ok(None);
        };
        let role = Role::of(services, context, group);
        let out_of_touch_for = services.cluster.out_of_touch_for();
        if role == Role::Leads && out_of_touch_for.is_none() {
            return Ok(None);
        }

        let reach = Reach::new(&state, group, purpose);
        let now = clock::now();
        let evidence = *services.leader_watch.evidence();
        let is_left_behind = out_of_touch_for.is_some_and(|time| time >= ELECTION_TIME)
            && evidence.do_others_serve(now);
        let is_current = role == Role::Follows
            && local != LocalRead::Incomplete
            && evidence.is_in_sync(now)
            && out_of_touch_for.is_none()
            && (reach != Reach::Group || is_readable(&state, group, purpose));
        match evidence.status(now) {
            _ if reach == Reach::Outside => return Ok(None),
            LeaderStatus::Leading if is_current => return Ok(None),
            status if is_left_behind && status != LeaderStatus::Leading => {
                return Err(refusal_of_lost_node(services));
            }
            // As far as this node knows, its own cluster leads. So it does not wait for an answer
            // from the other.
            LeaderStatus::Unknown | LeaderStatus::Suspect if role == Role::Leads => {
                return Ok(answer_with_warning(&state, context));
            }
            // The missing shards may be of the other indices.
            _ if reach == Reach::Mixed && local != LocalRead::Untried => return Ok(None),
            LeaderStatus::Leading if reach == Reach::Mixed => {
                return Err(refusal(
                    group,
                    "the request also names indices outside the group",
                ));
            }
            LeaderStatus::Leading => match send(
                services,
                context,
                group,
                Call::run(services, purpose, request),
            )
            .await
            {
                Ok(Reply::Answered(response, _)) => return Ok(Some(response)),
                Ok(Reply::Failed(error)) => return Err(error),
                Err(error) if !error.is_retryable() || now >= until => {
                    return Err(refusal(group, &error.to_string()));
                }
                Ok(_) if now >= until => return Err(refusal(group, "the leader is changing")),
                Ok(_) | Err(_) => {}
            },
            LeaderStatus::Partitioned if !is_current => {
                return Err(refusal(group, "the leader is unreachable from here"));
            }
            // The other cluster has won the election, and may take writes before its next answer
            // arrives.
            LeaderStatus::NotLeading
                if role == Role::Between
                    && now < until
                    && state
                        .candidacy(&group.name)
                        .is_some_and(|candidacy| !candidacy.is_holder()) => {}
            LeaderStatus::Unknown | LeaderStatus::Suspect if !is_current && now < until => {}
            _ => return Ok(answer_with_warning(&state, context)),
        }
        clock::sleep(PAUSE).await;
    }
}

/// Whether the local copy may be stale or lack shards although the other cluster, or other nodes of
/// this one, could answer.
pub fn may_be_outdated(services: &CcrServices) -> bool {
    services.cluster.state().followed_standby_group().is_some()
        || services.cluster.out_of_touch_for().is_some()
}

fn answer_with_warning(state: &ClusterState, context: &Context) -> Option<Response> {
    let here = &state.cluster_name;
    context.warnings.extend([format!(
        "cluster [{here}] reaches no leader, so its answer may lack acknowledged writes"
    )]);
    None
}

/// Which indices a read names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reach {
    /// Only those of the group.
    Group,
    /// A wildcard that matches nothing here. The leader may have created an index since.
    Nothing,
    /// Those of the group and others, so it cannot be forwarded.
    Mixed,
    Outside,
}

impl Reach {
    fn new(state: &ClusterState, group: &Group, purpose: &Purpose) -> Self {
        if purpose.is_within(state, group) {
            return Self::Group;
        }
        let (members, others) = purpose.resolve(state, group);
        if !members.is_empty() {
            Self::Mixed
        } else if others.is_empty() && purpose.missing(state).is_empty() && !purpose.names_remote()
        {
            Self::Nothing
        } else {
            Self::Outside
        }
    }
}

/// A search may take long, so the call is given up only when the leader is in doubt.
async fn send(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    call: Call,
) -> Result<Reply> {
    let remote = calls::connection(services, group).await?;
    services
        .leader_watch
        .guard(
            clock::now(),
            calls::send(&remote, group, call, limit(context)),
        )
        .await
        .map_err(Error::unreachable)?
}

fn refusal_of_lost_node(services: &CcrServices) -> Error {
    Error::UnavailableShards {
        reason: format!(
            "node [{}] has lost its cluster, whose other nodes lead, so its copy may be stale or incomplete. Send the read to another node, \
             or add [preference=_local] to read this copy",
            services.cluster.local_node().name
        ),
    }
}

fn refusal(group: &Group, why: &str) -> Error {
    Error::UnavailableShards {
        reason: format!(
            "cluster [{}] leads, and the copy in this cluster may be stale or incomplete. The read was not forwarded: {why}. Send it to \
             the leader, or add [preference=_local] to read this copy",
            group.peer.name
        ),
    }
}
