//! Serves the failover calls of other clusters: votes, and requests from the other candidate.

use super::calls::{self, Call, Configuration};
use super::requests::{AcceptAnnouncement, RequestVote, ask_manager};
use super::{announcements, background, commit, configure, copies, leader_watch, reconnect_check};
use crate::election::replaced_leader;
use crate::{group, peers};
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::json::to_bytes;
use tandem_common::settings::catalogue::WITNESS_ALLOWED_CLUSTERS;
use tandem_common::wording::{PAIR_GROUP, named_group};
use tandem_common::{Context, Error, Result, Subject, log};
use tandem_following::{CcrServices, roles};
use tandem_indices::history::guard::{Follower, VALIDATE};
use tandem_state::ClusterState;
use tandem_state::groups::Peer;
use tandem_state::lead::{Change, Mode, Phase, Record};

/// Serves `Region.Renew` and `Region.Take`, and returns the reply.
///
/// # Errors
/// The caller is not a participant in the group; this cluster has no cluster manager; a
/// configuration that this cluster cannot apply.
#[tandem_common::boxed]
pub async fn answer(services: &CcrServices, context: &Context, call: &Bytes) -> Result<Bytes> {
    let Subject::RemoteCluster { uuid, name } = &context.subject else {
        return Err(Error::illegal_argument(
            "the leader, the follower and the witness of a group must be three different clusters",
        ));
    };
    let caller = Peer {
        uuid: uuid.clone(),
        name: name.clone(),
    };
    let state = services.cluster.state();

    let record = match calls::read::<Call>(call)? {
        Call::Voter(request) => {
            request.record.check()?;
            // This cluster acts as a witness if it has no data of the group, or does not know the
            // group yet.
            if state
                .groups
                .get(&request.record.group)
                .is_none_or(|group| group.peer.uuid != caller.uuid)
            {
                allow_as_witness(&state, &caller)?;
            }
            let limited = background(request.record.terms.call_limit());
            let reply = ask_manager(services, &limited, RequestVote(caller.uuid, request)).await?;
            return to_bytes(&reply);
        }
        Call::WatchPeer(group, known) => {
            require_peer(&state, &caller, &group)?;
            return to_bytes(&leader_watch::answer_as_peer(services, &caller, &group, known).await);
        }
        Call::WatchLeader(group, known) => {
            require_peer(&state, &caller, &group)?;
            replaced_leader::note_call_of_follower(services);
            return to_bytes(&leader_watch::answer_as_peer(services, &caller, &group, known).await);
        }
        Call::RenewalAge(id) => {
            return to_bytes(&leader_watch::answer_lost_node(services, caller, id).await?);
        }
        Call::WatchLease(id, was_in_sync) => {
            return to_bytes(
                &leader_watch::answer_as_witness(services, caller, id, was_in_sync).await?,
            );
        }
        Call::Announce(theirs) => {
            let accepted = ask_manager(
                services,
                &background(announcements::COMMIT_TIMEOUT),
                AcceptAnnouncement(caller, theirs),
            )
            .await;
            return to_bytes(&accepted.map_err(not_the_link)?);
        }
        Call::TryConnections(group) => {
            require_peer(&state, &caller, &group)?;
            return to_bytes(&reconnect_check::check_own(services, state.group(&group)?).await);
        }
        Call::Dismiss(id, ended) => super::dismissal::answer(services, &caller, &id, ended)
            .await
            .map(|()| None)?,
        Call::RevokeReplaced(id) => super::dismissal::answer_replaced(services, &caller, &id)
            .await
            .map(|()| None)?,
        Call::Probe => allow_as_witness(&state, &caller).map(|()| None)?,
        Call::Configure(asked) => configured(services, context, &caller, *asked).await?,
        Call::Yield(group) => Some(released(services, &caller, &group).await?),
    };
    to_bytes(&record)
}

/// Keeps the caller from mistaking a failure within this cluster for a failure of its connection,
/// which it may be unable to open again.
fn not_the_link(error: Error) -> Error {
    if error.is_unreachable_or_timeout() {
        Error::ClusterManagerNotDiscovered {
            reason: error.to_string(),
        }
    } else {
        error
    }
}

fn allow_as_witness(state: &ClusterState, caller: &Peer) -> Result<()> {
    let allowed = WITNESS_ALLOWED_CLUSTERS.get(state);
    if allowed.is_empty() || configure::is_among(caller, &allowed) {
        return Ok(());
    }
    let name = &caller.name;
    let uuid = &caller.uuid;
    let here = &state.cluster_name;
    Err(Error::Forbidden {
        reason: format!(
            "[FORBIDDEN] cluster [{name}/{uuid}] is not among [{WITNESS_ALLOWED_CLUSTERS}] of [{here}]"
        ),
    })
}

/// Refuses a caller that is not the other cluster of the group.
fn require_peer(state: &ClusterState, caller: &Peer, group: &str) -> Result<()> {
    if state
        .groups
        .get(group)
        .is_some_and(|group| group.peer.uuid == caller.uuid)
    {
        return Ok(());
    }
    let missing = if group == PAIR_GROUP {
        "pair".to_owned()
    } else {
        named_group(group)
    };
    let reason = format!(
        "cluster [{}] shares no {missing} with cluster [{}]",
        caller.name, state.cluster_name
    );
    Err(Error::named("security_exception", 403, reason))
}

async fn configured(
    services: &CcrServices,
    context: &Context,
    caller: &Peer,
    asked: Configuration,
) -> Result<Option<Arc<Record>>> {
    let Configuration {
        group,
        terms,
        user,
        is_dry_run,
        tries_rejoin,
    } = asked;
    let state = services.cluster.state();
    let own = background(configure::CHANGE_LIMIT);
    if !is_dry_run || tries_rejoin {
        require_peer(&state, caller, &group)?;
    }

    if terms.mode == Mode::Off {
        return if is_dry_run {
            Ok(None)
        } else {
            configure::as_holder(services, &own, &group, terms, None).await
        };
    }

    let leader_role = roles::leader_role(terms.roles.as_ref());
    let user = user.as_bytes();
    {
        let follower = Follower::of(&services.access, context, &leader_role, user)?;
        follower.require_listing()?;
        if !is_dry_run {
            follower.require(VALIDATE, &state.group(&group)?.rule.pattern)?;
        }
    }

    // After a failover this cluster follows under the other role, so the user must have that here
    // too.
    if terms.rejoin
        && let Some(both) = &terms.roles
    {
        Follower::of(&services.access, context, &both.follower, user)?;
    }

    let calling_back = async {
        if !tries_rejoin {
            return Ok(());
        }
        let remote = peers::connection_to(services, caller, configure::CHECK_LIMIT).await?;
        group::try_following(services, &own, &group, remote.alias(), terms.roles.clone()).await
    };
    let (witness_alias, called_back) = tokio::join!(
        configure::check_here(services, caller, &terms.witness),
        calling_back
    );
    let witness_alias = witness_alias?;
    called_back?;

    if is_dry_run {
        Ok(None)
    } else {
        configure::as_holder(services, &own, &group, terms, Some(witness_alias)).await
    }
}

/// Stops the writes of a group for a switchover, and returns the record that releases the leader
/// lease.
async fn released(services: &CcrServices, caller: &Peer, group: &str) -> Result<Arc<Record>> {
    let state = services.cluster.state();
    require_peer(&state, caller, group)?;
    let candidacy = state
        .candidacy(group)
        .ok_or_else(|| configure::no_failover(group))?;
    copies::refuse_cloned(candidacy.vote, &caller.uuid)?;

    let context = background(configure::CHANGE_LIMIT);
    let epoch = candidacy.record().epoch;
    if candidacy.is_holder() && candidacy.record().phase == Phase::Open {
        log::info!(
            group,
            to = caller.name,
            "handing over the leader lease of a replication group"
        );
        commit(services, &context, &candidacy.lead.id, Change::Yield(epoch)).await?;
    }

    let is_over = |record: &&Arc<Record>| {
        record.epoch > epoch || record.phase != Phase::Open || record.holder == caller.uuid
    };
    let record = services
        .cluster
        .wait_for(&context, |state| {
            state.leads.record(group).filter(is_over).cloned()
        })
        .await;
    record.ok_or_else(|| Error::Timeout {
        reason: format!(
            "the leader lease of {} was not released in time",
            named_group(group)
        ),
    })
}
