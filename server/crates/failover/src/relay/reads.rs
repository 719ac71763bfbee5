//! Reads under `refuse_stale_reads`, at the cluster that does not lead.
//!
//! While the other cluster is known to lead, a read that the local copy cannot answer in full is forwarded, or gets 503. While no leader is
//! known, the local copy is the best that there is, and answers with a warning.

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
        let Some(group) = state.relaying_group() else { return Ok(None) };
        let role = Role::of(services, context, group);
        if role == Role::Leads {
            return Ok(None);
        }
        let reach = Reach::new(&state, group, purpose);
        let now = clock::now();
        let evidence = *services.leader_watch.evidence();
        let is_current = role == Role::Follows
            && local != LocalRead::Incomplete
            && evidence.is_in_sync(now)
            && services.cluster.check_lease().is_ok()
            && (reach != Reach::Group || is_readable(&state, group, purpose));
        match evidence.status(now) {
            _ if reach == Reach::Outside => return Ok(None),
            LeaderStatus::Leading if is_current => return Ok(None),
            // The missing shards may be of the other indices.
            _ if reach == Reach::Mixed && local != LocalRead::Untried => return Ok(None),
            LeaderStatus::Leading if reach == Reach::Mixed => {
                return Err(refusal(group, "the request also names indices outside the group"));
            }
            LeaderStatus::Leading => match send(services, context, group, Call::run(services, purpose, request)).await {
                Ok(Reply::Answered(response, _)) => return Ok(Some(response)),
                Ok(Reply::Failed(error)) => return Err(error),
                Err(error) if !error.is_retryable() || now >= until => return Err(refusal(group, &error.to_string())),
                Ok(_) if now >= until => return Err(refusal(group, "the leader is changing")),
                Ok(_) | Err(_) => {}
            },
            LeaderStatus::Partitioned if !is_current => return Err(refusal(group, "the leader is unreachable from here")),
            // The other cluster has won the election, and may take writes before its next answer arrives.
            LeaderStatus::NotLeading
                if role == Role::Between && now < until && state.seat(&group.name).is_some_and(|seat| !seat.is_holder()) => {}
            LeaderStatus::Unknown | LeaderStatus::Suspect if !is_current && now < until => {}
            _ => {
                if local == LocalRead::Untried {
                    let here = &state.cluster_name;
                    context.warnings.extend([format!("cluster [{here}] reaches no leader, so its answer may lack acknowledged writes")]);
                }
                return Ok(None);
            }
        }
        clock::sleep(PAUSE).await;
    }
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
        } else if others.is_empty() && purpose.missing(state).is_empty() && !purpose.names_remote() {
            Self::Nothing
        } else {
            Self::Outside
        }
    }
}

/// A search may take long, so the call is given up only when the leader is in doubt.
async fn send(services: &CcrServices, context: &Context, group: &Group, call: Call) -> Result<Reply> {
    let remote = calls::connection(services, group).await?;
    services.leader_watch.guard(clock::now(), calls::send(&remote, group, call, limit(context))).await.map_err(Error::unreachable)?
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
