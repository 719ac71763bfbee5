//! Decides in which cluster a client's request runs, and sends it there.
//!
//! The official clients repeat a request at their next address after 502, 503 and 504, and after
//! nothing else. So a request that finds no leader waits for one and then gets 503, and one that
//! must not be repeated gets none of the three.

use super::calls::{self, Call, Reply};
use super::{Kind, LocalRead, Purpose, Request, Response, Role, catch_up, forward_read, serve};
use std::time::Duration;
use tandem_action::admin::broadcast::FORCE_MERGE_LIMIT;
use tandem_action::write::forward::CLIENT_PATIENCE;
use tandem_action::write::forward::leader_watch::LeaderStatus;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::ALLOWED_REQUEST_FORWARDERS;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::view::SyncState;

/// The poll interval while waiting for a leader.
pub(super) const PAUSE: Duration = Duration::from_millis(100);
/// A call lasts this much longer than its request, so that the other cluster's own error still
/// reaches the client.
const ANSWER_MARGIN: Duration = Duration::from_secs(2);

/// Runs a request in the other cluster, if that is where it belongs. Returns `None` if it is to run
/// here.
///
/// # Errors
/// The error of the request; the other cluster refuses this one, or cannot be reached.
#[tandem_common::boxed]
pub async fn forward(
    services: &CcrServices,
    context: &Context,
    purpose: &Purpose,
    request: &Request,
) -> Result<Option<Response>> {
    let state = services.cluster.state();
    let Some(group) = state.relaying_group() else {
        return Ok(None);
    };
    match purpose.kind {
        Kind::Change | Kind::Deletion => change(services, context, purpose, request).await,
        Kind::Context => {
            use_context(
                services,
                context,
                group,
                Call::run(services, purpose, request),
            )
            .await
        }
        Kind::Read if state.refuses_stale_reads() => {
            forward_read(services, context, purpose, request, LocalRead::Untried).await
        }
        Kind::Refresh | Kind::Read => {
            let is_due = match Role::of(services, context, group) {
                Role::Leads => false,
                Role::Follows => {
                    purpose.kind == Kind::Refresh || !is_readable(&state, group, purpose)
                }
                Role::Between => true,
            };
            if !is_due || !purpose.is_within(&state, group) {
                return Ok(None);
            }
            // Without a leader, what this cluster has is the best that there is.
            match calls::send_if_there(services, group, Call::run(services, purpose, request)).await
            {
                Ok(reply) => finish(services, context, group, reply).await,
                Err(error) => {
                    let leader = &group.peer.name;
                    let is_refresh = purpose.kind == Kind::Refresh;
                    if is_refresh {
                        context
                            .warnings
                            .extend([format!("cluster [{leader}] was not refreshed: {error}")]);
                    }
                    Ok(None)
                }
            }
        }
    }
}

/// Whether a standby can answer a read as its leader would. An index that it lacks may only be
/// late. Pure.
pub(super) fn is_readable(state: &ClusterState, group: &Group, purpose: &Purpose) -> bool {
    let (members, _) = purpose.resolve(state, group);
    let has_caught_up = |index: &str| {
        state
            .replications
            .get(index)
            .is_some_and(|entry| entry.contact.own == state.incarnations.current().id)
    };
    let is_current = |index: &str| {
        !group.options.synchronous
            || (state.sync_state(index) == Some(SyncState::InSync) && has_caught_up(index))
    };
    // A name with date math only seems to be missing.
    let has_all = purpose
        .missing(state)
        .iter()
        .all(|name| name.starts_with('<'));
    has_all
        && !members.is_empty()
        && members
            .iter()
            .all(|index| catch_up::has_all_copies(state, index) && is_current(&index.name))
}

/// Runs a change in the cluster that leads, and waits while none does.
#[tandem_common::boxed]
async fn change(
    services: &CcrServices,
    context: &Context,
    purpose: &Purpose,
    request: &Request,
) -> Result<Option<Response>> {
    let until = clock::now() + CLIENT_PATIENCE.min(context.remaining());
    let call = Call::run(services, purpose, request);
    let mut was_between = false;
    loop {
        let state = services.cluster.state();
        let Some(group) = state
            .relaying_group()
            .filter(|group| purpose.is_within(&state, group))
        else {
            return Ok(None);
        };
        let blocker = match Role::of(services, context, group) {
            Role::Leads => return Ok(None),
            // In the end the handler refuses with the state of the leader lease. But it would let a
            // former leader delete its own copy, and tell the client that an index is gone which
            // the leader still has.
            Role::Between => {
                was_between = true;
                (purpose.kind == Kind::Deletion && serve::consents_to(&state, &group.peer)).then(|| {
                    format!("this cluster neither leads nor follows; to delete its own copy, empty its [{ALLOWED_REQUEST_FORWARDERS}]")
                })
            }
            // An operator may have meant the stale copy of a former leader.
            Role::Follows if was_between && purpose.kind == Kind::Deletion => {
                return Err(not_done(
                    group,
                    "this cluster has only just begun to follow it",
                ));
            }
            Role::Follows => match services
                .leader_watch
                .guard(until, calls::reach(services, group))
                .await
            {
                Ok(Ok(remote)) => {
                    refuse_during_drill(&services.cluster.state(), group, purpose)?;
                    match send_change(services, context, (&remote, group), call.clone(), until)
                        .await?
                    {
                        Reply::NotLeading => Some("it does not hold the leader lease".to_owned()),
                        reply => return finish(services, context, group, reply).await,
                    }
                }
                Ok(Err(error)) => Some(error.to_string()),
                Err(why) => Some(why.to_owned()),
            },
        };

        let watch = &services.leader_watch;
        let is_stranded = !group.is_followed()
            && (watch.has_handed_over() || watch.is_rejoin_overdue(&services.cluster));
        if clock::now() + PAUSE >= until
            || is_stranded
            || watch.status() == LeaderStatus::Partitioned
        {
            return blocker.map_or(Ok(None), |why| Err(not_done(group, &why)));
        }
        clock::sleep(PAUSE).await;
    }
}

/// Refuses to forward a change of a definition that may come from the application of a drill. The
/// real application repeats it at the leader's address. Pure.
fn refuse_during_drill(state: &ClusterState, group: &Group, purpose: &Purpose) -> Result<()> {
    if purpose.indices.is_some() {
        return Ok(());
    }
    let Some(drill) = state.drills.without_test_users() else {
        return Ok(());
    };
    let id = &drill.id;
    let leader = &group.peer.name;
    Err(Error::UnavailableShards {
        reason: format!(
            "drill [{id}] runs in this cluster and names no test users, so no change of a definition is forwarded; nothing was done. \
             If it is meant for production, send it to the leader [{leader}]"
        ),
    })
}

/// A call to a lost leader may hang, so it is given up as soon as this cluster is promoted.
async fn send_change(
    services: &CcrServices,
    context: &Context,
    (remote, group): (&RemoteCluster, &Group),
    call: Call,
    hold_until: clock::Instant,
) -> Result<Reply> {
    let is_followed = |state: &ClusterState| state.followed_group(&group.name).is_ok();
    let promoted = || Error::unreachable("this cluster has taken over");
    let sending = services.cluster.while_holds(
        calls::send(remote, group, call, limit(context)),
        is_followed,
        promoted,
    );
    let given_up = |why| Error::UnavailableShards {
        reason: unanswered(group, &Error::unreachable(why)),
    };
    let sent = services
        .leader_watch
        .guard(hold_until, sending)
        .await
        .map_err(given_up)?;
    sent.map_err(|error| {
        if error.is_unreachable_or_timeout() {
            Error::Timeout {
                reason: unanswered(group, &error),
            }
        } else {
            error
        }
    })
}

async fn use_context(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    call: Call,
) -> Result<Option<Response>> {
    let remote = calls::reach(services, group)
        .await
        .map_err(|error| not_done(group, &error.to_string()))?;
    match calls::send(&remote, group, call, limit(context)).await {
        Ok(reply) => finish(services, context, group, reply).await,
        // A scroll may have moved past the lost page, and a client that repeats the request would
        // not notice.
        Err(error) if error.is_unreachable_or_timeout() => Err(Error::named(
            "transport_exception",
            500,
            unanswered(group, &error),
        )),
        Err(error) => Err(error),
    }
}

/// Returns the outcome that a reply has, once this cluster shows it.
async fn finish(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    reply: Reply,
) -> Result<Option<Response>> {
    match reply {
        Reply::Answered(response, wanted) => {
            if group.is_followed()
                && let Some(wanted) = wanted
                && let Err(error) = wanted.reach(services, &group.name).await
            {
                context.warnings.extend([error.to_string()]);
            }
            Ok(Some(response))
        }
        Reply::Failed(error) => Err(error),
        Reply::NotLeading | Reply::CaughtUp => Ok(None),
    }
}

/// The `timeout` of a search is not that of its call, and a force merge has none.
pub(super) fn limit(context: &Context) -> Duration {
    let least = if context.action.0 == "indices:admin/forcemerge" {
        FORCE_MERGE_LIMIT
    } else {
        DEFAULT_TIMEOUT
    };
    context.timeout.max(least) + ANSWER_MARGIN
}

fn not_done(group: &Group, why: &str) -> Error {
    let other = &group.peer.name;
    let name = &group.name;
    Error::UnavailableShards {
        reason: format!(
            "the request belongs to cluster [{other}] of {}, and nothing was done: {why}",
            named_group(name)
        ),
    }
}

fn unanswered(group: &Group, why: &Error) -> String {
    format!(
        "the request was forwarded to cluster [{}] and may have been carried out, but no answer came: {why}",
        group.peer.name
    )
}
