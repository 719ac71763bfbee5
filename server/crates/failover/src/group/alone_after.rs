//! Sets the option `alone_after` of a group, and keeps it the same in both clusters.
//!
//! A follower's value reaches the leader when it announces its group, and again with each request
//! for the metadata, in case that failed. The leader's comes with each response, so a follower that
//! was away has it before it counts again.

use super::leader_calls::{Purpose, tell};
use super::{UPDATE, publish, require_whole, submit};
use crate::group::synchronous;
use bytes::Bytes;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::wording::named_group;
use tandem_common::{Action, Context, Error, Result, Subject, log};
use tandem_following::CcrServices;
use tandem_proto::region::TakeMomentResponse;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::FenceRelease;
use tandem_state::command::groups::{GroupCommand, SetAloneAfter};
use tandem_state::groups::{AloneAfter, Group};

const ACTION: Action = Action("internal:replication/group/alone_after");
/// How long a change on the leader waits for the follower to have it.
const CONFIRM_WAIT: Duration = Duration::from_secs(3);

/// Sets the option for a client, on either side. `None` makes the group strict. The leader does not
/// need its follower for it.
///
/// # Errors
/// The group is unknown or not synchronous. On the follower: the leader does not answer. The group
/// is strict, `accept_data_loss` is not set, and the follower has promoted a member or does not
/// answer.
#[tandem_common::boxed]
pub async fn set_alone_after(
    services: &CcrServices,
    context: &Context,
    name: &str,
    limit: Option<Duration>,
    accept_data_loss: bool,
) -> Result<()> {
    let state = services.cluster.read_index(context).await?;
    let mut group = Group::clone(state.group(name)?);
    require_whole(services, context, &state, &group, UPDATE)?;
    if !group.options.synchronous {
        return Err(Error::illegal_argument(format!(
            "{} is not synchronous, so no write waits for its follower",
            named_group(name)
        )));
    }

    let stored = group.options.alone_after;
    let mut release = accept_data_loss.then_some(FenceRelease::DataLossAccepted);
    if group.is_followed() {
        let leader = tell(services, context, &group, Purpose::Check).await?;
        take(services, name, &leader.alone_after).await?;
        group.options.alone_after = with_limit(stored.or_later(read(&leader.alone_after)?), limit);
        Command::Group(Box::new(command(name, group.options.alone_after, release)))
            .check_fences(&services.cluster.state())?;
    } else {
        // An equal limit gets a new timestamp too, because the follower may have another that has
        // not arrived.
        group.options.alone_after = stored.changed_to(limit, clock::wall_millis());
        if limit.is_some() && stored.limit.is_none() {
            let change = Command::Group(Box::new(command(name, group.options.alone_after, None)));
            release = Some(
                synchronous::settings::release_group(
                    services,
                    context,
                    &group,
                    &change,
                    accept_data_loss,
                )
                .await?,
            );
        }
    }

    log::info!(
        group = name,
        ?limit,
        "setting alone_after of a replication group"
    );
    publish(
        services,
        context,
        command(name, group.options.alone_after, release),
    )
    .await?;

    if group.is_followed() {
        tell(services, context, &group, Purpose::Announce).await?;
        return Ok(());
    }

    // Give the follower a short time to confirm the new value. It is already stored here, so a
    // timeout is only a warning.
    let changed = services
        .cluster
        .state()
        .group(name)?
        .awaited_metadata()
        .map_or(0, |part| part.last_change());
    let has_it = |now: &ClusterState| {
        let part = now
            .groups
            .get(name)
            .and_then(|group| group.awaited_metadata());
        part.is_some_and(|part| part.has_confirmed(changed))
    };
    let waiting = Context::with_timeout(
        Subject::Node,
        ACTION,
        if accept_data_loss {
            Duration::ZERO
        } else {
            CONFIRM_WAIT
        },
    );
    if !services.cluster.wait_until(&waiting, has_it).await {
        context.warnings.extend([format!(
            "[{}] has not confirmed [alone_after] yet; it takes it at its next contact",
            group.peer.name
        )]);
    }
    Ok(())
}

fn command(group: &str, alone_after: AloneAfter, release: Option<FenceRelease>) -> GroupCommand {
    GroupCommand::SetAloneAfter(SetAloneAfter {
        group: group.to_owned(),
        alone_after,
        release,
    })
}

/// Returns the value with this limit that replaces `latest`, the later one of both clusters. An
/// equal limit is no change.
fn with_limit(latest: AloneAfter, limit: Option<Duration>) -> AloneAfter {
    if latest.limit == limit {
        latest
    } else {
        latest.changed_to(limit, clock::wall_millis())
    }
}

/// Reads what the leader has [`offered`].
fn read(offered: &[u8]) -> Result<AloneAfter> {
    if offered.is_empty() {
        return Ok(AloneAfter::default());
    }
    serde_json::from_slice(offered)
        .map_err(|_| Error::illegal_argument("[alone_after] of the leader cannot be read"))
}

/// Returns the value for a group that is put with the `requested` limit, or that keeps its value if
/// the request omits it.
///
/// # Errors
/// The request repeats a limit that the leader has changed since; its value is stored here then.
pub(crate) async fn of_definition(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
    requested: Option<AloneAfter>,
    leader: &TakeMomentResponse,
) -> Result<AloneAfter> {
    let name = &group.name;
    let stored = state
        .groups
        .get(name)
        .map(|stored| stored.options.alone_after)
        .unwrap_or_default();
    let latest = stored.or_later(read(&leader.alone_after)?);
    take(services, name, &leader.alone_after).await?;
    let Some(requested) = requested.filter(|requested| requested.limit != latest.limit) else {
        return Ok(latest);
    };
    // An edit of another field sends back the outdated limit that it has read here. That looks the
    // same as a request to undo the change.
    if requested.limit == stored.limit
        && group.options.synchronous
        && state.followed_group(name).is_ok()
    {
        return Err(Error::illegal_argument(format!(
            "[alone_after] of {} was changed in cluster [{}], and this cluster has only now taken it; read the \
             group again, and repeat the request",
            named_group(name),
            leader.cluster_name
        )));
    }

    let wanted = with_limit(latest, requested.limit);
    if state.followed_group(name).is_ok() {
        Command::Group(Box::new(command(name, wanted, None)))
            .check_fences(&services.cluster.state())?;
    }
    Ok(wanted)
}

/// On the leader: returns its value for the follower of `asked`.
pub(super) fn offered(state: &ClusterState, asked: &Group) -> Result<Bytes> {
    let own = state
        .groups
        .get(&asked.name)
        .filter(|own| own.peer.uuid == asked.peer.uuid)
        .map(|own| own.options.alone_after);
    let own = own.filter(|own| !own.is_unset());
    own.map_or(Ok(Bytes::new()), |own| to_bytes(&own))
}

/// On the leader: stores the value that the follower has sent in `asked`, if that is later than its
/// own.
pub(super) async fn take_from_follower(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    asked: &Group,
) -> Result<()> {
    let own = state
        .groups
        .get(&asked.name)
        .filter(|own| !own.is_followed() && own.peer.uuid == asked.peer.uuid);
    let Some(own) = own.map(|own| own.options.alone_after) else {
        return Ok(());
    };
    let sent = asked.options.alone_after;
    if own.or_later(sent) != own {
        submit(
            services,
            context,
            command(&asked.name, sent, Some(FenceRelease::PeerDecided)),
        )
        .await?;
    }
    Ok(())
}

/// On the follower: stores what the leader has [`offered`], if that is later than its own value.
pub(super) async fn take(services: &CcrServices, name: &str, offered: &[u8]) -> Result<()> {
    let state = services.cluster.state();
    let Ok(own) = state
        .followed_group(name)
        .map(|group| group.options.alone_after)
    else {
        return Ok(());
    };
    let offered = read(offered)?;
    if own.or_later(offered) != own {
        submit(
            services,
            &Context::background(ACTION),
            command(name, offered, Some(FenceRelease::PeerDecided)),
        )
        .await?;
    }
    Ok(())
}
